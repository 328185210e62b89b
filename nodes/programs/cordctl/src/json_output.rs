//! Converts API messages to the JSON that `-o json` and `-o yaml` print (ADR 0103).
//!
//! [`impl_to_json`] lists the fields of a message that cordctl prints, in order. Their types come
//! from the schema, and an entry says only how the output differs from the message:
//!
//! | Entry | Output |
//! |---|---|
//! | `agent` | The message's field of that name |
//! | `team: Nullable` | The field in a [`FieldFormat`] |
//! | `left_at_ms = it.left_ms` | A renamed or computed field, which can also have a format |
//!
//! A field that is not listed is not printed, so a new protobuf field never changes the output.

use std::{
    collections::{BTreeMap, HashMap},
    path::PathBuf,
};

use api_types::TenantName;
use serde::{Serialize, Serializer};
use serde_json::Value;

/// A JSON value. Unlike in [`Value`], the fields of an object keep their order.
#[derive(Debug, Clone)]
pub enum Json {
    /// A scalar, or a map whose keys are data and are sorted.
    Value(Value),
    /// An array.
    Array(Vec<Self>),
    /// An object with fixed field names.
    Object(Vec<(&'static str, Self)>),
}

/// A value that cordctl can print as JSON or YAML.
pub trait ToJson {
    /// Returns the value in the form that cordctl prints.
    fn to_json(&self) -> Json;
}

/// How a field is printed. Protobuf has no null, so an unset field has an empty value: zero, false,
/// or an empty string or list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FieldFormat {
    /// The value is printed as it is.
    Plain,
    /// An empty value is printed as null.
    Nullable,
    /// An empty value is omitted together with its name.
    OmitEmpty,
    /// An ID is printed as 16 hex digits.
    Hex,
    /// An ID is printed as 16 hex digits, or as null if it is zero.
    NullableHex,
    /// An empty tenant name is printed as the name of the default tenant.
    Tenant,
    /// The fields of an object are printed in place of the object.
    Flatten,
}

/// Builds a [`Json`] object from a list of fields of `$source`. See the module documentation.
macro_rules! json_object {
    (@value $source:expr, $name:ident) => { $source.$name };
    (@value $source:expr, $name:ident, $value:expr) => { $value };
    (@format) => { $crate::json_output::FieldFormat::Plain };
    (@format $format:ident) => { $crate::json_output::FieldFormat::$format };
    ($source:expr => $($name:ident $(: $format:ident)? $(= $value:expr)?),+ $(,)?) => {
        $crate::json_output::Json::object(&[$((
            stringify!($name),
            $crate::json_output::json_object!(@format $($format)?),
            &$crate::json_output::json_object!(@value $source, $name $(, $value)?),
        )),+])
    };
}

/// Implements [`ToJson`] with [`json_object`]. `as it` names the value for computed fields.
macro_rules! impl_to_json {
    ($message:ty => $($fields:tt)+) => { impl_to_json! { $message as it => $($fields)+ } };
    ($message:ty as $it:ident => $($fields:tt)+) => {
        impl $crate::json_output::ToJson for $message {
            fn to_json(&self) -> $crate::json_output::Json {
                let $it = self;
                $crate::json_output::json_object! { $it => $($fields)+ }
            }
        }
    };
}

pub(crate) use {impl_to_json, json_object};

impl Json {
    const NULL: Self = Self::Value(Value::Null);

    /// Builds an object from the name, format and value of each field.
    pub(crate) fn object(fields: &[(&'static str, FieldFormat, &dyn ToJson)]) -> Self {
        let mut object = Vec::with_capacity(fields.len());
        for (name, format, value) in fields {
            let value = value.to_json();
            let value = match (format, value) {
                (FieldFormat::OmitEmpty, value) if value.is_empty() => continue,
                (FieldFormat::Nullable | FieldFormat::NullableHex, value) if value.is_empty() => {
                    Self::NULL
                }
                (FieldFormat::Hex | FieldFormat::NullableHex, Self::Value(id)) => {
                    debug_assert!(id.is_u64(), "the field {name} is not an ID");
                    id.as_u64().map(format_id).to_json()
                }
                (FieldFormat::Tenant, value) if value.is_empty() => {
                    TenantName::DEFAULT.display_name().to_json()
                }
                (FieldFormat::Flatten, Self::Object(inner)) => {
                    object.extend(inner);
                    continue;
                }
                (_, value) => value,
            };
            debug_assert!(*format != FieldFormat::Flatten, "the field {name} is not an object");
            object.push((*name, value));
        }
        Self::Object(object)
    }

    fn is_empty(&self) -> bool {
        match self {
            Self::Value(value) => value.is_null() || value == 0 || value == false || value == "",
            Self::Array(items) => items.is_empty(),
            Self::Object(_) => false,
        }
    }
}

/// Formats the ID of a call, a recording, a legal hold or an SMS as 16 hex digits.
pub(crate) fn format_id(id: u64) -> String {
    format!("{id:016x}")
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Value(value) => value.serialize(serializer),
            Self::Array(items) => serializer.collect_seq(items),
            Self::Object(fields) => serializer.collect_map(fields.iter().map(|it| (it.0, &it.1))),
        }
    }
}

/// Converts the value only if it is serialized, so that a long table or CSV export does not pay for
/// JSON.
impl Serialize for dyn ToJson + '_ {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_json().serialize(serializer)
    }
}

/// Implements [`ToJson`] for types that serde prints correctly. `i32` is not among them, so that a
/// protobuf enum cannot be printed as its number by mistake.
macro_rules! impl_to_json_with_serde {
    ($($type:ty),+) => {$(
        impl ToJson for $type {
            fn to_json(&self) -> Json {
                Json::Value(serde_json::to_value(self).unwrap_or_default())
            }
        }
    )+};
}

impl_to_json_with_serde! {
    bool, u32, u64, i64, f64, str, String, PathBuf, Value, HashMap<String, String>,
    BTreeMap<&str, &str>, BTreeMap<&str, u32>, BTreeMap<&str, u64>
}

impl ToJson for Json {
    fn to_json(&self) -> Json {
        self.clone()
    }
}

impl<T: ToJson + ?Sized> ToJson for &T {
    fn to_json(&self) -> Json {
        T::to_json(self)
    }
}

impl<T: ToJson> ToJson for Option<T> {
    fn to_json(&self) -> Json {
        self.as_ref().map_or(Json::NULL, T::to_json)
    }
}

impl<T: ToJson> ToJson for Vec<T> {
    fn to_json(&self) -> Json {
        Json::Array(self.iter().map(T::to_json).collect())
    }
}
