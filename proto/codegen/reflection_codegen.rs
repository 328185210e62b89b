//! Generates reflection code for the protobuf messages of the configuration. The code gives access
//! to each field by index, and to the field's custom options, which `says.proto` defines.

use std::{collections::BTreeSet, error::Error, fmt::Write as _};

use prost_reflect::{
    Cardinality, DescriptorPool, DynamicMessage, EnumDescriptor, EnumValueDescriptor,
    ExtensionDescriptor, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor,
    ReflectMessage as _, Value,
};

/// The protobuf messages for which reflection code is generated, together with every message and
/// enum that they contain.
const ROOTS: [&str; 3] = ["cordboard.v1.Document", "cordboard.v1.Counts", "cordboard.v1.Command"];
/// The enums outside those messages whose values get names too.
const NAMED_ENUMS: [&str; 12] = [
    "cordboard.v1.ServiceLevelResult",
    "cordboard.v1.VisitOutcome",
    "cordboard.v1.WorkKind",
    "cordboard.v1.AlertEvent",
    "cordboard.v1.CallDirection",
    "cordboard.v1.CallEventKind",
    "cordboard.v1.ConversationState",
    "cordboard.v1.LegRole",
    "cordboard.v1.RecordingChannel",
    "cordboard.v1.RecordingGapCause",
    "cordboard.v1.RecordingSpanKind",
    "cordboard.v1.SegmentKind",
];
/// The same for the enums of `api-types`.
const NAMED_API_ENUMS: [&str; 7] = [
    "cordboard.v1.ConversationMessageKind",
    "cordboard.v1.ConversationNoteEvent",
    "cordboard.v1.MessageDeliveryState",
    "cordboard.v1.RecordingKeyState",
    "cordboard.v1.RecordingState",
    "cordboard.v1.WebhookDeliveryState",
    "cordboard.v1.WebhookState",
];
/// The zero values that have a meaning of their own, and therefore a name.
const NAMED_ZERO_VALUES: [&str; 1] = ["CHANNEL_VOICE"];
/// The protobuf messages whose oneof gets generated accessor methods. These return the current
/// variant's name, its minimum cluster version and its content.
const ONEOF_MESSAGES: [&str; 2] = ["cordboard.v1.Document", "cordboard.v1.Command"];

pub(crate) type GeneratedCode = Result<String, Box<dyn Error>>;

struct CustomProtoOptions {
    says: ExtensionDescriptor,
    since: ExtensionDescriptor,
    value_since: ExtensionDescriptor,
    user_command: ExtensionDescriptor,
}

impl CustomProtoOptions {
    fn find(pool: &DescriptorPool) -> Result<Self, String> {
        let extension = |name: &str| {
            pool.get_extension_by_name(name)
                .ok_or_else(|| format!("the option {name} is not defined"))
        };
        Ok(Self {
            says: extension("cordboard.v1.says")?,
            since: extension("cordboard.v1.since")?,
            value_since: extension("cordboard.v1.word_since")?,
            user_command: extension("cordboard.v1.by_people")?,
        })
    }
}

/// Generates the value names of [`NAMED_API_ENUMS`].
pub(crate) fn generate_api_enums(pool: &DescriptorPool) -> GeneratedCode {
    let options = CustomProtoOptions::find(pool)?;
    NAMED_API_ENUMS.iter().map(|name| enum_impl(&find_enum(pool, name)?, &options)).collect()
}

fn find_enum(pool: &DescriptorPool, name: &str) -> Result<EnumDescriptor, String> {
    pool.get_enum_by_name(name).ok_or_else(|| format!("the enum {name} is not defined"))
}

/// Generates the reflection code of `core-types`.
pub(crate) fn generate(pool: &DescriptorPool) -> GeneratedCode {
    let options = CustomProtoOptions::find(pool)?;
    let message = |name: &str| {
        pool.get_message_by_name(name).ok_or_else(|| format!("the message {name} is not defined"))
    };
    let (mut messages, mut enums) = (Vec::new(), Vec::new());
    for root in ROOTS {
        collect(&message(root)?, &mut messages, &mut enums);
    }
    for name in NAMED_ENUMS {
        enums.push(find_enum(pool, name)?);
    }
    let mut out = String::new();
    let mut all = String::new();
    for message in &messages {
        out.push_str(&fields_impl(message, &options)?);
        let name = message.name();
        writeln!(all, "    ({name:?}, crate::Fields::fields(&v1::{name}::default())),")?;
    }
    write!(
        out,
        "pub(crate) fn messages() -> Vec<(&'static str, &'static [crate::Field])> {{ vec![\n{all}] }}\n"
    )?;
    for enumeration in &enums {
        out.push_str(&enum_impl(enumeration, &options)?);
    }
    for name in ONEOF_MESSAGES {
        out.push_str(&oneof_impls(&message(name)?, &options)?);
    }
    Ok(out)
}

pub(crate) fn collect(
    message: &MessageDescriptor,
    messages: &mut Vec<MessageDescriptor>,
    enums: &mut Vec<EnumDescriptor>,
) {
    if messages.contains(message) {
        return;
    }
    messages.push(message.clone());
    for field in message.fields() {
        match field.kind() {
            Kind::Message(inner) => collect(&inner, messages, enums),
            Kind::Enum(inner) if !enums.contains(&inner) => enums.push(inner),
            _ => {}
        }
    }
}

fn fields_impl(message: &MessageDescriptor, options: &CustomProtoOptions) -> GeneratedCode {
    let name = message.name();
    let (mut table, mut get, mut set, mut each, mut make) =
        <(String, String, String, String, String)>::default();
    for (index, field) in message.fields().enumerate() {
        let location = ProtoFieldLocation::of(message, &field);
        writeln!(table, "    {},", field_entry(&field, options)?)?;
        writeln!(get, "            {index} => {},", location.get_code(&field)?)?;
        if let Kind::Message(_) = field.kind() {
            writeln!(each, "        {}", location.visit_code(&field))?;
            writeln!(make, "            {index} => {},", location.make_code(&field))?;
        } else {
            writeln!(set, "            ({index}, {}", location.set_code(&field)?)?;
        }
    }
    Ok(format!(
        "impl crate::Fields for v1::{name} {{
    fn message(&self) -> &'static str {{ {name:?} }}
    fn fields(&self) -> &'static [crate::Field] {{ const FIELDS: &[crate::Field] = &[\n{table}    ]; FIELDS }}
    fn get(&self, field: usize) -> crate::Value<'_> {{
        match field {{\n{get}            _ => crate::Value::Nothing,\n        }}
    }}
    fn set(&mut self, field: usize, value: crate::Value<'_>) {{
        match (field, value) {{\n{set}            _ => {{}}\n        }}
    }}
    fn make(&mut self, field: usize) -> Option<&mut dyn crate::Fields> {{
        match field {{\n{make}            _ => None,\n        }}
    }}
    fn each(&mut self, visit: &mut dyn FnMut(&mut dyn crate::Fields)) {{\n{each}        let _ = visit;\n    }}
}}\n"
    ))
}

/// Generates the Rust code of the `Field` value that describes one protobuf field, using the
/// field's custom options in the `.proto` file.
fn field_entry(field: &FieldDescriptor, options: &CustomProtoOptions) -> GeneratedCode {
    let field_options = field.options();
    let says = field_options.get_extension(&options.says);
    let says = says.as_message().ok_or("the `says` option must be a message")?;
    let form = if field_options.has_extension(&options.says) {
        form_code(field, says).map_err(|error| format!("{}: {error}", field.full_name()))?
    } else {
        "Custom".to_owned()
    };
    let values = match field.kind() {
        Kind::Enum(enumeration) => format!("v1::{}::WORDS", enumeration.name()),
        _ => "&[]".to_owned(),
    };
    let always = option_value(says, "always").as_bool() == Some(true);
    let since = field_options.get_extension(&options.since).as_u32().unwrap_or(0);
    if always && since > 0 {
        // Reject a field that has both options. `always` stores the field in every configuration
        // document, but `since` means that older releases cannot read it.
        return Err(
            format!("{}: `always` cannot be combined with `since`", field.full_name()).into()
        );
    }
    Ok(format!(
        "crate::Field {{ name: {:?}, form: crate::Form::{form}, words: {values}, default_number: {}, default_text: {:?}, always: {always}, group: {}, since: {since}, description: {:?} }}",
        field.name(),
        integer_option(says, "usual"),
        option_value(says, "usual_text").as_str().unwrap_or_default(),
        integer_option(says, "group"),
        comment(&field.parent_file(), field.path()),
    ))
}

/// Generates the Rust code for a configuration field's `Form`, which describes its type and allowed
/// values. The limits come from the field's custom protobuf option `says`.
fn form_code(field: &FieldDescriptor, says: &DynamicMessage) -> GeneratedCode {
    let (min, max) = (integer_option(says, "least"), integer_option(says, "most"));
    let max_items = integer_option(says, "max_items");
    if field.is_list() != (max_items > 0) || field.is_list() && field.kind() != Kind::String {
        return Err("a list must hold strings and needs `max_items`; other fields have none".into());
    }
    Ok(match field.kind() {
        Kind::Uint32 if max > 0 => format!("Number({min}..={max})"),
        Kind::Bool => "Bool".to_owned(),
        Kind::Enum(enumeration) if max > 0 => {
            let count = enum_values(&enumeration)
                .take_while(|value| value.number().cast_unsigned() <= max)
                .count();
            format!("Enum(v1::{}::WORDS.split_at({count}).0)", enumeration.name())
        }
        Kind::Enum(enumeration) => format!("Enum(v1::{}::WORDS)", enumeration.name()),
        Kind::String => {
            let format = match enum_option(says, "as").concat().as_str() {
                "AS_NAME" => "Name",
                "AS_DIALLED" => "PhoneNumber",
                "AS_CODE" => "StarCode",
                "AS_TEXT" if max > 0 => &format!("Free {{ max_chars: {max} }}"),
                "AS_LABEL" => "Label",
                "AS_URL" => "Url",
                "AS_ORIGIN" => "Origin",
                "AS_EMAIL" => "Email",
                "AS_HOST" => "Host",
                "AS_DOMAIN" => "Domain",
                "AS_NETWORK" => "Network",
                "AS_NETWORK_OR_HOST" => "NetworkOrHost",
                "AS_RECORDING_POLICY" => "RecordingPolicy",
                _ => return Err("a string needs `as`, and AS_TEXT also needs `most`".into()),
            };
            let format = format!("crate::TextFormat::{format}");
            if field.is_list() {
                let unique = option_value(says, "unique").as_bool() == Some(true);
                format!("List {{ format: {format}, max_items: {max_items}, unique: {unique} }}")
            } else {
                format!("Text({format})")
            }
        }
        _ => return Err("`says` needs a bool, an enum, a string, or a uint32 with `most`".into()),
    })
}

fn integer_option(option: &DynamicMessage, name: &str) -> u32 {
    option_value(option, name).as_u32().unwrap_or(0)
}

/// Returns one field of a custom option, or its default if the option does not set it.
pub(crate) fn option_value(option: &DynamicMessage, name: &str) -> Value {
    option.get_field_by_name(name).expect("the option has this field").into_owned()
}

/// Returns the names of the values in a singular or repeated enum field of a custom option.
pub(crate) fn enum_option(option: &DynamicMessage, name: &str) -> Vec<String> {
    let kind = option.descriptor().get_field_by_name(name).map(|field| field.kind());
    let value_name = |value: &Value| {
        Some(kind.as_ref()?.as_enum()?.get_value(value.as_enum_number()?)?.name().to_owned())
    };
    let value = option_value(option, name);
    value.as_list().unwrap_or(std::slice::from_ref(&value)).iter().filter_map(value_name).collect()
}

/// Returns the trailing comment of the element at `path`, or else its leading comment, as one line.
pub(crate) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let locations =
        file.file_descriptor_proto().source_code_info.iter().flat_map(|info| &info.location);
    let location = locations.into_iter().find(|location| location.path == path);
    let text = location.map(|location| {
        if location.trailing_comments().is_empty() {
            location.leading_comments()
        } else {
            location.trailing_comments()
        }
    });
    text.unwrap_or_default().lines().map(str::trim).collect::<Vec<_>>().join(" ").trim().to_owned()
}

/// The location of a protobuf field in the generated Rust type.
enum ProtoFieldLocation {
    Field(String),
    /// The field is a variant of a oneof. The strings are the name of the oneof's Rust field and
    /// the Rust path of the variant.
    Oneof(String, String),
}

impl ProtoFieldLocation {
    fn of(message: &MessageDescriptor, field: &FieldDescriptor) -> Self {
        let oneof = field.containing_oneof().filter(|oneof| !oneof.is_synthetic());
        match oneof {
            None if field.name() == "type" => Self::Field("r#type".to_owned()),
            None => Self::Field(field.name().to_owned()),
            Some(oneof) => {
                let enum_path =
                    format!("v1::{}::{}", snake_case(message.name()), camel_case(oneof.name()));
                Self::Oneof(
                    oneof.name().to_owned(),
                    format!("{enum_path}::{}", camel_case(field.name())),
                )
            }
        }
    }

    fn get_code(&self, field: &FieldDescriptor) -> GeneratedCode {
        let is_repeated = field.cardinality() == Cardinality::Repeated;
        Ok(match self {
            Self::Oneof(oneof, variant) => {
                let value = value_code(field, "inner", true)?;
                format!(
                    "match &self.{oneof} {{ Some({variant}(inner)) => {value}, _ => crate::Value::Nothing }}"
                )
            }
            Self::Field(name) if is_repeated => match field.kind() {
                Kind::Message(_) => {
                    format!(
                        "crate::Value::Many(self.{name}.iter().map(|inner| inner as &dyn crate::Fields).collect())"
                    )
                }
                Kind::String => format!("crate::Value::Texts(&self.{name})"),
                Kind::Uint32 => format!("crate::Value::Numbers(&self.{name})"),
                Kind::Uint64 => format!("crate::Value::Longs(&self.{name})"),
                other => {
                    return Err(format!(
                        "{}: repeated {other:?} is not supported",
                        field.full_name()
                    )
                    .into());
                }
            },
            Self::Field(name) => match field.kind() {
                Kind::Message(_) => {
                    format!(
                        "self.{name}.as_ref().map_or(crate::Value::Nothing, |inner| crate::Value::One(inner))"
                    )
                }
                _ => value_code(field, &format!("self.{name}"), false)?,
            },
        })
    }

    fn set_code(&self, field: &FieldDescriptor) -> GeneratedCode {
        let (pattern, value) = match field.kind() {
            Kind::Uint32 => ("Number(value)", "u32::try_from(value).unwrap_or(u32::MAX)"),
            Kind::Uint64 | Kind::Fixed64 => ("Number(value)", "value"),
            Kind::Sint32 | Kind::Int32 => {
                ("Signed(value)", "i32::try_from(value).unwrap_or_default()")
            }
            Kind::Sint64 | Kind::Int64 => ("Signed(value)", "value"),
            Kind::Bool => ("Bool(value)", "value"),
            Kind::Enum(_) => ("Enum(value)", "value"),
            Kind::String => ("Text(value)", "value.to_owned()"),
            Kind::Bytes => ("Bytes(value)", "value.to_vec()"),
            other => {
                return Err(
                    format!("{}: the type {other:?} is not supported", field.full_name()).into()
                );
            }
        };
        let is_repeated = field.cardinality() == Cardinality::Repeated;
        Ok(match self {
            Self::Oneof(oneof, variant) => {
                format!("crate::Value::{pattern}) => self.{oneof} = Some({variant}({value})),")
            }
            Self::Field(name) if is_repeated => {
                format!("crate::Value::{pattern}) => self.{name}.push({value}),")
            }
            Self::Field(name) => format!("crate::Value::{pattern}) => self.{name} = {value},"),
        })
    }

    fn make_code(&self, field: &FieldDescriptor) -> String {
        match self {
            Self::Oneof(oneof, variant) => {
                let chosen = format!("self.{oneof} = Some({variant}(Default::default()))");
                format!(
                    "{{ {chosen}; match &mut self.{oneof} {{ Some({variant}(inner)) => Some(inner), _ => None }} }}"
                )
            }
            Self::Field(name) if field.cardinality() == Cardinality::Repeated => {
                let last =
                    format!("self.{name}.last_mut().map(|inner| inner as &mut dyn crate::Fields)");
                format!("{{ self.{name}.push(Default::default()); {last} }}")
            }
            Self::Field(name) => format!("Some(self.{name}.get_or_insert_default())"),
        }
    }

    fn visit_code(&self, field: &FieldDescriptor) -> String {
        match self {
            Self::Oneof(oneof, variant) => {
                format!("if let Some({variant}(inner)) = &mut self.{oneof} {{ visit(inner); }}")
            }
            Self::Field(name) if field.cardinality() == Cardinality::Repeated => {
                format!("self.{name}.iter_mut().for_each(|inner| visit(inner));")
            }
            Self::Field(name) => {
                format!("if let Some(inner) = &mut self.{name} {{ visit(inner); }}")
            }
        }
    }
}

fn value_code(field: &FieldDescriptor, place: &str, by_reference: bool) -> GeneratedCode {
    let copied = if by_reference { format!("*{place}") } else { place.to_owned() };
    let borrowed = if by_reference { place.to_owned() } else { format!("&{place}") };
    Ok(match field.kind() {
        Kind::Uint32 => format!("crate::Value::Number(u64::from({copied}))"),
        Kind::Uint64 | Kind::Fixed64 => format!("crate::Value::Number({copied})"),
        Kind::Sint32 | Kind::Int32 => format!("crate::Value::Signed(i64::from({copied}))"),
        Kind::Sint64 | Kind::Int64 => format!("crate::Value::Signed({copied})"),
        Kind::Bool => format!("crate::Value::Bool({copied})"),
        Kind::String => format!("crate::Value::Text({borrowed})"),
        Kind::Bytes => format!("crate::Value::Bytes({borrowed})"),
        Kind::Enum(_) => format!("crate::Value::Enum({copied})"),
        Kind::Message(_) => format!("crate::Value::One({borrowed})"),
        other => {
            return Err(
                format!("{}: the type {other:?} is not supported", field.full_name()).into()
            );
        }
    })
}

/// Returns an enum's values in `.proto` order, without the unspecified value.
pub(crate) fn enum_values(
    enumeration: &EnumDescriptor,
) -> impl Iterator<Item = EnumValueDescriptor> + '_ {
    let values = enumeration.enum_descriptor_proto().value.iter();
    values
        .filter_map(|value| enumeration.get_value_by_name(value.name()))
        .filter(|value| value.number() != 0 || NAMED_ZERO_VALUES.contains(&value.name()))
}

/// Generates the table of a protobuf enum's YAML names, such as `longest-idle` for
/// `STRATEGY_LONGEST_IDLE`. The zero value means unspecified and is left out.
fn enum_impl(enumeration: &EnumDescriptor, options: &CustomProtoOptions) -> GeneratedCode {
    let name = enumeration.name();
    let prefix = format!("{}_", snake_case(name).to_uppercase());
    let (mut rows, mut all, mut seen) = (String::new(), String::new(), BTreeSet::new());
    for value in enum_values(enumeration) {
        let word = value
            .name()
            .strip_prefix(&prefix)
            .ok_or_else(|| format!("{} must start with {prefix}", value.name()))?;
        write!(all, "Self::{}, ", camel_case(&word.to_lowercase()))?;
        let word = word.to_lowercase().replace('_', "-");
        let since = value.options().get_extension(&options.value_since).as_u32().unwrap_or(0);
        assert!(seen.insert(word.clone()), "the enum value {word} is defined twice");
        write!(
            rows,
            "crate::EnumValue {{ word: {word:?}, value: {}, since: {since} }}, ",
            value.number()
        )?;
    }
    Ok(format!(
        "impl v1::{name} {{
    /// The values with their YAML and JSON names, without the unspecified value.
    pub const WORDS: &'static [crate::EnumValue] = &[{rows}];
    /// All values except the unspecified one.
    pub const ALL: &'static [Self] = &[{all}];
    /// Returns the value's YAML and JSON name, or an empty string if it is unspecified.
    #[must_use]
    pub fn word(self) -> &'static str {{
        Self::WORDS.iter().find(|word| word.value == self as i32).map_or(\"\", |word| word.word)
    }}
}}\n"
    ))
}

/// Generates the accessors of a message's oneofs, including each variant's name and minimum cluster
/// version.
fn oneof_impls(message: &MessageDescriptor, options: &CustomProtoOptions) -> GeneratedCode {
    let mut out = String::new();
    for oneof in message.oneofs() {
        let enum_path = format!("v1::{}::{}", snake_case(message.name()), camel_case(oneof.name()));
        let (mut names, mut since, mut inner, mut field_names) =
            <(String, String, String, String)>::default();
        let (mut user_commands, mut call_arms) = (Vec::new(), String::new());
        for field in oneof.fields() {
            let variant = camel_case(field.name());
            writeln!(names, "            Self::{variant}(_) => {variant:?},")?;
            writeln!(field_names, "            Self::{variant}(_) => {:?},", field.name())?;
            writeln!(inner, "            Self::{variant}(inner) => inner,")?;
            if let Kind::Message(inner) = field.kind()
                && inner
                    .get_field_by_name("call")
                    .is_some_and(|call| matches!(call.kind(), Kind::Fixed64))
            {
                writeln!(call_arms, "            Self::{variant}(inner) => Some(inner.call),")?;
            }
            if field.options().get_extension(&options.user_command).as_bool() == Some(true) {
                user_commands.push(format!("Self::{variant}(_)"));
            }
            match field.options().get_extension(&options.since).as_u32().unwrap_or(0) {
                0 => {}
                cluster_version => {
                    writeln!(since, "            Self::{variant}(_) => {cluster_version},")?
                }
            }
        }
        write!(
            out,
            "impl {enum_path} {{
    /// Returns the variant's Rust name.
    #[must_use]
    pub const fn name(&self) -> &'static str {{\n        match self {{\n{names}        }}\n    }}
    /// Returns the variant's protobuf field name, which spans, metrics and records use.
    #[must_use]
    pub const fn field(&self) -> &'static str {{\n        match self {{\n{field_names}        }}\n    }}
    /// Returns the cluster version that introduced the variant, or 0 if every version has it.
    #[must_use]
    pub const fn since(&self) -> u32 {{\n        match self {{\n{since}            _ => 0,\n        }}\n    }}
    /// Returns the variant's message.
    #[must_use]
    pub fn inner(&self) -> &dyn crate::Fields {{\n        match self {{\n{inner}        }}\n    }}
    /// Returns the variant's message for modification.
    pub fn inner_mut(&mut self) -> &mut dyn crate::Fields {{\n        match self {{\n{inner}        }}\n    }}
}}\n"
        )?;
        if !call_arms.is_empty() {
            write!(
                out,
                "impl {enum_path} {{
    /// Returns the ID of the call that the variant refers to, if it has one.
    #[must_use]
    pub fn call(&self) -> Option<u64> {{\n        match self {{\n{call_arms}            _ => None,\n        }}\n    }}
}}\n"
            )?;
        }
        if !user_commands.is_empty() {
            let any = user_commands.join(" | ");
            write!(
                out,
                "impl {enum_path} {{
    /// Returns whether agents and supervisors may send this command through the `Admin` service.
    #[must_use]
    pub const fn by_people(&self) -> bool {{\n        matches!(self, {any})\n    }}
}}\n"
            )?;
        }
    }
    Ok(out)
}

pub(crate) fn snake_case(name: &str) -> String {
    let mut text = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !text.is_empty() {
            text.push('_');
        }
        text.extend(letter.to_lowercase());
    }
    text
}

pub(crate) fn camel_case(name: &str) -> String {
    let capital = |word: &str| word[..1].to_uppercase() + &word[1..];
    name.split('_').map(capital).collect()
}
