//! Converts between JSON and protobuf messages, using the protobuf descriptors.

use std::io;

use anyhow::Context as _;
use bytes::Bytes;
use prost::Message as _;
use prost_reflect::{
    DescriptorPool, DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions,
};
use serde_json::{Deserializer, Serializer, ser::Formatter};

/// The protobuf package of Cordboard's API.
pub(crate) const PACKAGE: &str = "cordboard.v1";
/// JavaScript's `Number.MAX_SAFE_INTEGER` (ECMA-262 21.1.2.6).
const SAFE_INTEGER_MAX: u64 = (1 << 53) - 1;

/// Descriptors of all protobuf messages and services.
pub(crate) struct ProtoDescriptors(DescriptorPool);

impl ProtoDescriptors {
    /// Loads the descriptors that are built into this release.
    pub(crate) fn new() -> anyhow::Result<Self> {
        DescriptorPool::decode(proto::DESCRIPTORS)
            .map(Self)
            .context("cannot decode the built-in protobuf descriptors")
    }

    /// Looks up a message by its name in the `.proto` files.
    pub(crate) fn message(&self, name: &str) -> Option<MessageDescriptor> {
        self.0.get_message_by_name(&format!("{PACKAGE}.{name}"))
    }

    /// Looks up a method by service name and method name.
    pub(crate) fn method(&self, service: &str, method: &str) -> Option<MethodDescriptor> {
        let service = self.0.get_service_by_name(&format!("{PACKAGE}.{service}"))?;
        service.methods().find(|known| known.name() == method)
    }
}

/// Encodes JSON as a protobuf message. Empty input is an empty message.
pub(crate) fn to_protobuf(
    descriptor: MessageDescriptor,
    json: &[u8],
) -> Result<Bytes, serde_json::Error> {
    if json.trim_ascii().is_empty() {
        return Ok(Bytes::new());
    }
    let mut text = Deserializer::from_slice(json);
    let message = DynamicMessage::deserialize(descriptor, &mut text)?;
    text.end()?;
    Ok(message.encode_to_vec().into())
}

/// Decodes a protobuf message to JSON with the `.proto` field names, including fields that have
/// default values.
pub(crate) fn from_protobuf(
    descriptor: MessageDescriptor,
    message: Bytes,
) -> anyhow::Result<Vec<u8>> {
    let message = DynamicMessage::decode(descriptor, message)?;
    let options = SerializeOptions::new()
        .stringify_64_bit_integers(false)
        .use_proto_field_name(true)
        .skip_default_fields(false);
    let mut text = Serializer::with_formatter(Vec::new(), SafeIntegerFormatter);
    message.serialize_with_options(&mut text, &options)?;
    Ok(text.into_inner())
}

/// A JSON formatter that writes integers as strings if JavaScript would round them.
struct SafeIntegerFormatter;

impl Formatter for SafeIntegerFormatter {
    fn write_u64<W: ?Sized + io::Write>(&mut self, writer: &mut W, value: u64) -> io::Result<()> {
        if value <= SAFE_INTEGER_MAX {
            write!(writer, "{value}")
        } else {
            write!(writer, "\"{value}\"")
        }
    }

    fn write_i64<W: ?Sized + io::Write>(&mut self, writer: &mut W, value: i64) -> io::Result<()> {
        if value.unsigned_abs() <= SAFE_INTEGER_MAX {
            write!(writer, "{value}")
        } else {
            write!(writer, "\"{value}\"")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_trip(method: &str, json: &str) -> Result<String, String> {
        let descriptors =
            ProtoDescriptors::new().expect("the built-in protobuf descriptors are valid");
        let descriptor =
            descriptors.method("Admin", method).expect("the Admin service has this method").input();
        let bytes =
            to_protobuf(descriptor.clone(), json.as_bytes()).map_err(|error| error.to_string())?;
        Ok(String::from_utf8(
            from_protobuf(descriptor, bytes).expect("the protobuf message converts to JSON"),
        )
        .expect("the text is valid UTF-8"))
    }

    #[test]
    fn only_unsafe_integers_are_written_as_strings() {
        let call = |call: &str| {
            round_trip("ActOnCall", &format!(r#"{{"pull":{{"call":{call},"agent":"anna"}}}}"#))
        };
        let large = r#"{"pull":{"call":"9862313185139163175","agent":"anna","by":""}}"#;
        assert_eq!(call(r#""9862313185139163175""#).as_deref(), Ok(large));
        let small = r#"{"pull":{"call":9007199254740991,"agent":"anna","by":""}}"#;
        assert_eq!(call("9007199254740991").as_deref(), Ok(small));
    }

    #[test]
    fn proto_field_names_are_used_and_unknown_fields_rejected() {
        let result = round_trip("GetQueue", r#"{"name":"support","limit":7}"#);
        assert_eq!(result.as_deref(), Ok(r#"{"name":"support","limit":7}"#));
        assert_eq!(round_trip("GetQueue", "").as_deref(), Ok(r#"{"name":"","limit":0}"#));
        assert!(round_trip("ListCalls", r#"{"queu":"support"}"#).is_err());
        assert!(round_trip("ListCalls", "[]").is_err());
        assert!(round_trip("ListCalls", "").is_ok());
    }
}
