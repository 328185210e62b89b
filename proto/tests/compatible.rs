//! Checks that this release stays compatible with the previous release's nodes, gateways, clients,
//! logs and snapshots. No entry of `baseline.txt` may be removed or changed, but additions are
//! allowed.
//!
//! The baseline describes the last release's protocol. After a release, regenerate it with
//! `UPDATE_BASELINE=1`, which also rejects incompatible changes.

#[path = "compatible/unary_rpcs.rs"]
mod unary_rpcs;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use prost::Message as _;
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorSet};

const BASELINE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/baseline.txt");

/// Maps each element of the protocol (message, field, enum value or RPC) to its definition. For
/// example, field `cordboard.v1.Batch 2` maps to `commands: repeated message cordboard.v1.Logged`.
type ProtocolSchema = BTreeMap<String, String>;

fn schema_of(descriptors: &[u8]) -> ProtocolSchema {
    let set = FileDescriptorSet::decode(descriptors)
        .expect("this build's protobuf descriptors are valid");
    let mut schema = ProtocolSchema::new();
    for file in set.file.iter().filter(|file| file.package().starts_with("cordboard")) {
        for message in &file.message_type {
            add_message(&mut schema, file.package(), message);
        }
        for choice in &file.enum_type {
            add_enum(&mut schema, file.package(), choice);
        }
        for service in &file.service {
            for method in &service.method {
                let stream = |is: bool| if is { "stream " } else { "" };
                let (from, to) =
                    (stream(method.client_streaming()), stream(method.server_streaming()));
                let definition = format!(
                    "{from}{} -> {to}{}",
                    short(method.input_type()),
                    short(method.output_type())
                );
                schema.insert(
                    format!("{}.{}/{}", file.package(), service.name(), method.name()),
                    definition,
                );
            }
        }
    }
    // Stored configuration omits fields that have their default value, so changing a default would
    // change what it means. The defaults are therefore checked for compatibility too.
    for (message, fields) in ::api_types::messages() {
        for field in
            fields.iter().filter(|field| field.default_number > 0 || !field.default_text.is_empty())
        {
            let default = if field.default_number > 0 {
                field.default_number.to_string()
            } else {
                field.default_text.to_owned()
            };
            schema.insert(format!("cordboard.v1.{message} {} usually", field.name), default);
        }
    }
    schema
}

fn add_message(schema: &mut ProtocolSchema, scope: &str, message: &DescriptorProto) {
    let name = format!("{scope}.{}", message.name());
    schema.insert(name.clone(), "message".into());
    for field in &message.field {
        let choice = field.oneof_index.filter(|_| !field.proto3_optional());
        let choice = choice
            .and_then(|index| message.oneof_decl.get(index as usize))
            .map(|choice| choice.name());
        schema.insert(format!("{name} {}", field.number()), describe(field, choice));
    }
    message.nested_type.iter().for_each(|nested| add_message(schema, &name, nested));
    message.enum_type.iter().for_each(|nested| add_enum(schema, &name, nested));
}

fn describe(field: &FieldDescriptorProto, choice: Option<&str>) -> String {
    let mut definition = format!("{}: ", field.name());
    match field.label() {
        Label::Repeated => definition.push_str("repeated "),
        _ if field.proto3_optional() => definition.push_str("optional "),
        _ => {}
    }
    let kind = format!("{:?}", field.r#type()).to_lowercase();
    definition.push_str(&kind);
    if matches!(field.r#type(), Type::Message | Type::Enum) {
        let _ = write!(definition, " {}", short(field.type_name()));
    }
    if let Some(choice) = choice {
        let _ = write!(definition, " in {choice}");
    }
    definition
}

fn add_enum(schema: &mut ProtocolSchema, scope: &str, choice: &EnumDescriptorProto) {
    let name = format!("{scope}.{}", choice.name());
    schema.insert(name.clone(), "enum".into());
    for value in &choice.value {
        schema.insert(format!("{name} {}", value.number()), value.name().to_owned());
    }
}

fn short(name: &str) -> &str {
    name.trim_start_matches('.')
}

/// Describes each change that is incompatible with the previous release.
fn breaking_changes(before: &ProtocolSchema, now: &ProtocolSchema) -> Vec<String> {
    let differs = |(name, was): (&String, &String)| match now.get(name) {
        None => Some(format!("{name} ({was}) was removed; keep it and leave it unset")),
        Some(is) if is != was => {
            Some(format!("{name} was `{was}` and is now `{is}`; use a new field number instead"))
        }
        Some(_) => None,
    };
    before.iter().filter_map(differs).collect()
}

fn parse(text: &str) -> ProtocolSchema {
    text.lines()
        .filter_map(|line| line.split_once(" = "))
        .map(|(name, definition)| (name.into(), definition.into()))
        .collect()
}

#[test]
fn protocol_is_compatible_with_the_previous_release() {
    let before = parse(&fs::read_to_string(BASELINE).unwrap_or_default());
    let now = schema_of(proto::DESCRIPTORS);
    let changes = breaking_changes(&before, &now);
    assert!(
        changes.is_empty(),
        "the protocol is incompatible with the previous release:\n{}",
        changes.join("\n")
    );
    if std::env::var_os("UPDATE_BASELINE").is_some() {
        let lines: Vec<_> =
            now.iter().map(|(name, definition)| format!("{name} = {definition}\n")).collect();
        fs::write(BASELINE, lines.concat()).expect("the baseline is written");
        return;
    }
    assert!(before.len() > 300, "the baseline is incomplete: it has only {} entries", before.len());
}

#[test]
fn every_breaking_change_is_reported() {
    let now = schema_of(proto::DESCRIPTORS);
    let first_field = |kind: &str| {
        now.iter()
            .find(|(name, definition)| name.contains(' ') && definition.contains(kind))
            .expect(kind)
            .0
    };
    let change = |name: &str, definition: Option<&str>| {
        let mut later = now.clone();
        match definition {
            Some(definition) => later.insert(name.to_owned(), definition.to_owned()),
            None => later.remove(name),
        };
        breaking_changes(&now, &later)
    };
    for name in [
        first_field("uint64"),
        first_field("repeated"),
        first_field("message"),
        "cordboard.v1.Shard/Submit",
    ] {
        for definition in [None, Some("something: else")] {
            let changes = change(name, definition);
            assert!(changes.len() == 1 && changes[0].starts_with(name), "{name}: {changes:?}");
        }
    }
    assert_eq!(
        change("cordboard.v1.New 1", Some("field: uint64")),
        Vec::<String>::new(),
        "adding a field is not a breaking change"
    );
}

#[test]
fn every_file_has_the_same_go_and_java_package() {
    let set = FileDescriptorSet::decode(proto::DESCRIPTORS)
        .expect("this build's protobuf descriptors are valid");
    for file in set.file.iter().filter(|file| file.package().starts_with("cordboard")) {
        let packages = file.options.as_ref().map(|it| (it.go_package(), it.java_package()));
        assert_eq!(packages, Some(("cordboard/v1;cordboardv1", "cordboard.v1")), "{}", file.name());
    }
}

#[test]
fn released_rust_names_are_the_same_types_as_the_standard_names() {
    use proto::v1;

    assert_eq!(v1::Kept::default(), v1::CallVariable::default());
    assert_eq!(v1::DeedKind::default(), v1::CallSpanKind::default());
    assert_eq!(v1::hear::Robot::default(), v1::hear_audio::VoiceBotStream::default());
    assert_eq!(
        v1::order::Want::Meet(v1::Meet::default()),
        v1::order::LegInstruction::Meet(v1::JoinConference::default())
    );
}
