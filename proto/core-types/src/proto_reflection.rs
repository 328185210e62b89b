//! Reflection for protobuf messages: the allowed values of each configuration field, and generic
//! access to fields by index.

use std::ops::RangeInclusive;

/// The metadata of a message field, from its `.proto` definition.
#[derive(Debug, PartialEq, Eq)]
pub struct Field {
    /// The field's name in the `.proto` file and in YAML.
    pub name: &'static str,
    /// The syntax of the field's value.
    pub form: Form,
    /// For an enum field, every value that the enum type defines. [`Form::Enum`] lists the subset
    /// that this field accepts.
    pub words: &'static [EnumValue],
    /// The default value of an integer field. For an enum field, this is the protobuf number of the
    /// default variant.
    pub default_number: u32,
    /// The default of a text field.
    pub default_text: &'static str,
    /// Whether the field appears in printed YAML configuration even if the user did not set it.
    pub always: bool,
    /// Controls where this field appears in printed YAML and in the list of validation errors.
    /// Fields with the same group number are parsed and printed together. Most fields are in
    /// group 0.
    pub group: u32,
    /// The minimum cluster version for setting the field, or 0 if every version supports it.
    pub since: u32,
    /// The field's description for users.
    pub description: &'static str,
}

impl Field {
    /// Returns the value that applies if the field is unset.
    #[must_use]
    pub fn default_value(&self) -> Value<'static> {
        match self.form {
            Form::Number(_) => Value::Number(u64::from(self.default_number)),
            Form::Bool => Value::Bool(false),
            Form::Enum(_) => Value::Enum(self.default_number.cast_signed()),
            Form::Text(_) => Value::Text(self.default_text),
            Form::List { .. } | Form::Custom => Value::Nothing,
        }
    }

    /// Returns whether this is an integer field whose valid range includes 0. In other integer
    /// fields, 0 means that the field is unset.
    #[must_use]
    pub fn allows_zero(&self) -> bool {
        matches!(&self.form, Form::Number(range) if range.contains(&0))
    }
}

/// The syntax of a configuration field's value.
#[derive(Debug, PartialEq, Eq)]
pub enum Form {
    /// An integer within a range.
    Number(RangeInclusive<u32>),
    /// A boolean.
    Bool,
    /// The field accepts one of the listed enum values.
    Enum(&'static [EnumValue]),
    /// The field accepts a string in the given format.
    Text(TextFormat),
    /// A list of strings.
    List {
        /// The format of each item.
        format: TextFormat,
        /// The maximum number of items.
        max_items: usize,
        /// Whether duplicate items in the list are rejected.
        unique: bool,
    },
    /// A value that has a hand-written parser, because the field's `.proto` definition does not
    /// declare its syntax.
    Custom,
}

/// The format of a string in a configuration field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextFormat {
    /// The name of a configuration document, such as a queue, or of an audio prompt.
    Name,
    /// A dialled phone number or a caller ID.
    PhoneNumber,
    /// A star code: a star followed by digits.
    StarCode,
    /// Free text, which may span several lines.
    Free {
        /// The maximum length in characters.
        max_chars: usize,
    },
    /// One line of 1 to 64 characters in any language, such as a disposition.
    Label,
    /// An HTTP or HTTPS URL, which may contain placeholders in braces.
    Url,
    /// A web origin, such as `https://crm.example.com`.
    Origin,
    /// An email address.
    Email,
    /// A host name or an IP address.
    Host,
    /// A domain name or an IPv4 address.
    Domain,
    /// An IP address or a CIDR block.
    Network,
    /// An IP address, a CIDR block, or a host name that may start with `*.`.
    NetworkOrHost,
    /// A call recording policy, such as `always` or `25%`.
    RecordingPolicy,
}

/// One value of a protobuf enum.
#[derive(Debug, PartialEq, Eq)]
pub struct EnumValue {
    /// The value's name in YAML and JSON.
    pub word: &'static str,
    /// The value's number on the wire.
    pub value: i32,
    /// The minimum cluster version for using the value, or 0 if every version supports it.
    pub since: u32,
}

/// The dynamically typed value of a message field.
#[derive(Debug, Clone)]
pub enum Value<'a> {
    /// The field has no value: it is a nested message that is not set, or a oneof member that is
    /// not selected.
    Nothing,
    /// A `uint32` or `uint64` value.
    Number(u64),
    /// A `sint32` or `sint64` value.
    Signed(i64),
    /// A `bool` value.
    Bool(bool),
    /// The number of an enum value.
    Enum(i32),
    /// A `string` value.
    Text(&'a str),
    /// A `bytes` value.
    Bytes(&'a [u8]),
    /// A repeated `uint32` field.
    Numbers(&'a [u32]),
    /// A repeated `uint64` field.
    Longs(&'a [u64]),
    /// A repeated `string` field.
    Texts(&'a [String]),
    /// A nested message.
    One(&'a dyn Fields),
    /// A repeated message field.
    Many(Vec<&'a dyn Fields>),
}

impl Value<'_> {
    /// Returns whether the value is the protobuf default, which the wire format omits.
    #[must_use]
    pub fn is_unset(&self) -> bool {
        match self {
            Self::Nothing => true,
            Self::Number(number) => *number == 0,
            Self::Signed(number) => *number == 0,
            Self::Bool(flag) => !flag,
            Self::Enum(enum_value) => *enum_value == 0,
            Self::Text(text) => text.is_empty(),
            Self::Bytes(bytes) => bytes.is_empty(),
            Self::Numbers(numbers) => numbers.is_empty(),
            Self::Longs(numbers) => numbers.is_empty(),
            Self::Texts(texts) => texts.is_empty(),
            Self::One(_) => false,
            Self::Many(messages) => messages.is_empty(),
        }
    }
}

/// Generic access to a message's fields by their index in `.proto` order.
pub trait Fields: std::fmt::Debug {
    /// Returns the name of the message type.
    fn message(&self) -> &'static str;
    /// Returns the metadata of the message's fields.
    fn fields(&self) -> &'static [Field];
    /// Returns the value of the field at this index.
    fn get(&self, field: usize) -> Value<'_>;
    /// Sets a scalar field, or appends to a repeated one. A value of the wrong type is ignored.
    fn set(&mut self, field: usize, value: Value<'_>);
    /// Returns a mutable reference to the nested message in the field at this index. For a repeated
    /// field, it appends a new message. For a oneof member, it selects that member.
    fn make(&mut self, field: usize) -> Option<&mut dyn Fields>;
    /// Calls `visit` for every directly nested message.
    fn each(&mut self, visit: &mut dyn FnMut(&mut dyn Fields));

    /// Returns the value of the named field, or `Value::Nothing` if there is no such field.
    fn get_by_name(&self, name: &str) -> Value<'_> {
        self.fields()
            .iter()
            .position(|field| field.name == name)
            .map_or(Value::Nothing, |at| self.get(at))
    }
    /// Sets the named field, if it exists.
    fn set_by_name(&mut self, name: &str, value: Value<'_>) {
        if let Some(at) = self.fields().iter().position(|field| field.name == name) {
            self.set(at, value);
        }
    }
}

impl<T: Fields> Fields for Box<T> {
    fn message(&self) -> &'static str {
        (**self).message()
    }

    fn fields(&self) -> &'static [Field] {
        (**self).fields()
    }

    fn get(&self, field: usize) -> Value<'_> {
        (**self).get(field)
    }

    fn set(&mut self, field: usize, value: Value<'_>) {
        (**self).set(field, value);
    }

    fn make(&mut self, field: usize) -> Option<&mut dyn Fields> {
        (**self).make(field)
    }

    fn each(&mut self, visit: &mut dyn FnMut(&mut dyn Fields)) {
        (**self).each(visit);
    }
}

/// Recursively sets every unset scalar field to its default. Fields for which 0 is valid keep
/// their 0.
pub fn fill_defaults(message: &mut dyn Fields) {
    for (at, field) in message.fields().iter().enumerate() {
        if field.form != Form::Custom && !field.allows_zero() && message.get(at).is_unset() {
            message.set(at, field.default_value());
        }
    }
    message.each(&mut |inner| fill_defaults(inner));
}

/// Returns the lowest cluster version that supports every field set in `message`, and the path of
/// the field that requires it, such as `queue.callback.ring_seconds`.
#[must_use]
pub fn required_version(message: &dyn Fields) -> (u32, String) {
    let all = unsupported_fields(message, 0).into_iter().map(|(path, since)| (since, path));
    all.reduce(|newest, other| if other.0 > newest.0 { other } else { newest }).unwrap_or_default()
}

/// Returns the path and required version of every set field that `cluster_version` does not support
/// yet. Fields nested in such a field are not listed.
#[must_use]
pub fn unsupported_fields(message: &dyn Fields, cluster_version: u32) -> Vec<(String, u32)> {
    let mut found = Vec::new();
    for (at, field) in message.fields().iter().enumerate() {
        let value = message.get(at);
        if value.is_unset() {
            continue;
        }
        if field.since > cluster_version {
            found.push((field.name.to_owned(), field.since));
            continue;
        }
        let inner = |prefix: String, inner: &dyn Fields| {
            unsupported_fields(inner, cluster_version)
                .into_iter()
                .map(move |(path, since)| (format!("{prefix}.{path}"), since))
        };
        match (value, &field.form) {
            (Value::One(one), _) => found.extend(inner(field.name.to_owned(), one)),
            (Value::Many(many), _) => {
                for (index, one) in many.into_iter().enumerate() {
                    found.extend(inner(format!("{}[{index}]", field.name), one));
                }
            }
            (Value::Enum(value), Form::Enum(enum_values)) => {
                let enum_value = enum_values.iter().find(|enum_value| {
                    enum_value.value == value && enum_value.since > cluster_version
                });
                found
                    .extend(enum_value.map(|enum_value| (field.name.to_owned(), enum_value.since)));
            }
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::{
        Action, Callback, Document, HangUp, OverflowStep, Queue, Strategy, action, document,
    };

    fn queue(queue: Queue) -> Document {
        Document { kind: Some(document::Kind::Queue(queue.into())), ..Document::default() }
    }

    #[test]
    fn unset_fields_get_defaults_and_valid_zeros_stay() {
        let callback = Callback { on: true, retry_seconds: 7, ..Callback::default() };
        let mut config =
            queue(Queue { name: "support".into(), callback: Some(callback), ..Queue::default() });
        fill_defaults(&mut config);
        let Some(document::Kind::Queue(queue)) = config.kind else {
            panic!("expected a queue document")
        };
        assert_eq!(
            (queue.ring_seconds, queue.strategy(), queue.music.as_str()),
            (15, Strategy::LongestIdle, "music")
        );
        assert_eq!(queue.busy_delay_seconds, 0, "a field for which 0 is valid stays 0");
        let callback = queue.callback.expect("the callback settings are kept");
        assert_eq!((callback.attempts_max, callback.retry_seconds), (3, 7));
    }

    #[test]
    fn fields_of_later_cluster_versions_are_found() {
        let queue = queue(Queue { name: "support".into(), ..Queue::default() });
        assert_eq!(
            (required_version(&queue), unsupported_fields(&queue, 0)),
            ((0, String::new()), Vec::new())
        );
        let of_tenant = Document { tenant: "acme".into(), ..queue };
        assert_eq!(required_version(&of_tenant), (4, "tenant".to_owned()));
        assert_eq!(unsupported_fields(&of_tenant, 3), [("tenant".to_owned(), 4)]);
        assert_eq!(unsupported_fields(&of_tenant, 4), []);
    }

    #[test]
    fn fields_are_accessible_by_index() {
        let step = OverflowStep {
            after_seconds: 5,
            action: Some(Action {
                kind: Some(action::Kind::HangUp(HangUp { prompt: "bye".into(), sip_status: 0 })),
            }),
            ..OverflowStep::default()
        };
        let config = queue(Queue {
            name: "support".into(),
            overflow: vec![step],
            reorder: true,
            ..Queue::default()
        });
        let mut found = Vec::new();
        collect(&config, "", &mut found);
        let expected = [
            "queue.name",
            "queue.overflow.after_seconds",
            "queue.overflow.action.hang_up.prompt",
            "queue.reorder",
        ];
        assert_eq!(found, expected);
    }

    fn collect(message: &dyn Fields, path: &str, found: &mut Vec<String>) {
        for (at, field) in message.fields().iter().enumerate() {
            let value = message.get(at);
            let path = if path.is_empty() {
                field.name.to_owned()
            } else {
                format!("{path}.{}", field.name)
            };
            match value {
                Value::One(inner) => collect(inner, &path, found),
                Value::Many(inner) => {
                    inner.into_iter().for_each(|inner| collect(inner, &path, found))
                }
                value if value.is_unset() => {}
                _ => found.push(path),
            }
        }
    }

    #[test]
    fn every_scalar_field_has_a_description() {
        for message in [
            &Queue::default() as &dyn Fields,
            &crate::v1::Agent::default(),
            &crate::v1::Centre::default(),
        ] {
            for field in message.fields().iter().filter(|field| field.form != Form::Custom) {
                assert!(
                    field.description.ends_with('.'),
                    "{}.{}: {:?}",
                    message.message(),
                    field.name,
                    field.description
                );
            }
        }
    }
}
