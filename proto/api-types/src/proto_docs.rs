//! Makes the comments in the `.proto` files available at run time, for generating
//! `docs/reference/configuration-reference.md`, `docs/reference/records.md` and the OpenAPI document.

/// The encoded `FileDescriptorSet` of all `.proto` files with their comments. It is several times
/// as large as [`crate::DESCRIPTORS`].
pub static COMMENTED_DESCRIPTORS: &[u8] =
    include_bytes!(concat!(env!("OUT_DIR"), "/commented_descriptors.bin"));

/// The name, comment and members of a protobuf message or enum.
#[derive(Debug)]
pub struct Definition {
    /// The name in the `.proto` file.
    pub name: &'static str,
    /// True for an enum, false for a message.
    pub is_enum: bool,
    /// The comment on this message or enum in the `.proto` file, joined into one line.
    pub comment: &'static str,
    /// The fields of a message, or the values of an enum. An enum's `UNSPECIFIED` value is left
    /// out.
    pub members: &'static [Member],
}

/// A field of a message, or a value of an enum.
#[derive(Debug)]
pub struct Member {
    /// The protobuf field's name, or the enum value as YAML and JSON spell it, such as
    /// `longest-idle`.
    pub name: &'static str,
    /// The field's type: `string`, `bytes`, `bool`, `fixed64`, `integer`, or the name of a
    /// [`Definition`]. It is empty for an enum value.
    pub type_name: &'static str,
    /// True for a repeated field.
    pub is_list: bool,
    /// The comment on this field or enum value in the `.proto` file, joined into one line.
    pub comment: &'static str,
}

static ALL: &[Definition] = include!(concat!(env!("OUT_DIR"), "/definitions.rs"));

/// Returns the protobuf message or enum with this name, if it is used in a configuration `Document`
/// or in a call or event `Record`.
#[must_use]
pub fn find(name: &str) -> Option<&'static Definition> {
    ALL.iter().find(|definition| definition.name == name)
}
