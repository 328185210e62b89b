//! The formats in which columns store the fields of rows.

use std::collections::HashMap;

use api_types::TenantName;
use prost::Message;

use super::{Column, Decode, Encode, NamedValues, RowReader};
use crate::{
    Error, Value, columns,
    value::{from_hex, parse_time, to_hex},
};

/// The default format: text, an integer, a boolean or a tenant's display name.
#[derive(Debug)]
pub struct Plain;

/// Another format in a nullable column, where NULL stands for zero, false or an empty value.
#[derive(Debug)]
pub struct OrDefault<Format = Plain>(Format);

/// A time in Unix milliseconds. As a value, it reads a statement's only column.
#[derive(Debug, Clone, Copy)]
pub struct Time(pub u64);

/// A time or a duration in an integer column, which is cut like a time.
#[derive(Debug)]
pub struct Millis;

/// An ID or bytes in hexadecimal.
#[derive(Debug)]
pub struct Hex;

/// A protobuf message in hexadecimal.
#[derive(Debug)]
pub struct Protobuf;

/// An unsigned integer that is stored as the signed integer with the same bits.
#[derive(Debug)]
pub struct Wrapping;

/// A name, number or ID, which is cut to the length that every index accepts.
#[derive(Debug)]
pub struct Name;

/// Free text, which is cut to its maximum length.
#[derive(Debug)]
pub struct Text;

/// A list that is separated by spaces.
#[derive(Debug)]
pub struct Words;

/// A JSON array or object of strings.
#[derive(Debug)]
pub struct JsonText;

/// The source of a field that `@columns` leaves out, because the statement itself selects it.
pub(crate) const COMPUTED: &str = "";

const UNSIGNED: &str = "an unsigned integer";

column_type! { bool as Plain, read("a boolean", boolean), encode(|it| (*it).into()) }
column_type! { i64 as Plain, read("an integer", integer), encode(|it| (*it).into()) }
column_type! { u32 as Plain, read("a 32-bit count", integer), encode(|it| i64::from(*it).into()) }
column_type! { u64 as Plain, read(UNSIGNED, integer), encode(|it| columns::signed(*it).into()) }
column_type! { usize as Plain, read(UNSIGNED, integer), encode(|it| Value::Int(*it as i64)) }
column_type! { String as Plain, read("text", text), encode(|it| it.as_str().into()) }
column_type! { String as Name, read("text", text), encode(|it| columns::stored_name(it).into()) }
column_type! { String as Text, read("text", text), encode(|it| columns::stored_text(it).into()) }
column_type! { u64 as Time, read("a time", time), encode(|ms| Value::Time(*ms)) }
column_type! { u64 as Millis, read(UNSIGNED, integer), encode(|ms| columns::duration(*ms)) }
column_type! { Time as Plain, read("a time", |value| time(value).map(Time)) }
column_type! { Value as Plain, read("any value", |value| Some(value.clone())) }
column_type! { Vec<String> as JsonText, parse("a JSON array", |it| serde_json::from_str(it).ok()) }
column_type! {
    HashMap<String, String> as JsonText,
    parse("a JSON object", |json| serde_json::from_str(json).ok())
}
column_type! {
    TenantName as Plain,
    parse("text", |name| Some(TenantName::new(name).into_owned())),
    encode(|tenant| tenant.into())
}
column_type! {
    u64 as Wrapping,
    read("an integer", |value| integer(value).map(i64::cast_unsigned)),
    encode(|number| number.cast_signed().into())
}
column_type! {
    u64 as Hex,
    parse("a hexadecimal ID", |hex| u64::from_str_radix(hex, 16).ok()),
    encode(|id| columns::call_id(*id).into())
}
column_type! {
    Vec<u8> as Hex,
    parse("hexadecimal text", from_hex),
    encode(|bytes| to_hex(bytes).into())
}
column_type! {
    Vec<String> as Words,
    parse("text", |words| Some(words.split(' ').map(str::to_owned).collect())),
    encode(|words| words.join(" ").into())
}

impl<M: Message + Default> Decode<Protobuf> for M {
    fn decode(reader: &mut RowReader<'_>) -> Result<Self, Error> {
        reader.parse("a protobuf message", |hex| {
            <M as Message>::decode(from_hex(hex)?.as_slice()).ok()
        })
    }
}

impl<M: Message> Encode<Protobuf> for M {
    fn encode(&self, column: &'static str, values: &mut NamedValues) {
        values.push((column, to_hex(&self.encode_to_vec()).into()));
    }
}

impl<T: Decode> Decode for Option<T> {
    const COLUMNS: &'static [Column] = T::COLUMNS;

    fn decode(reader: &mut RowReader<'_>) -> Result<Self, Error> {
        if reader.skip_null(T::COLUMNS) { Ok(None) } else { T::decode(reader).map(Some) }
    }
}

impl Decode<Time> for Option<u64> {
    fn decode(reader: &mut RowReader<'_>) -> Result<Self, Error> {
        Ok(<Option<Time> as Decode>::decode(reader)?.map(|Time(ms)| ms))
    }
}

impl Encode<Time> for Option<u64> {
    fn encode(&self, column: &'static str, values: &mut NamedValues) {
        values.push((column, self.map(Value::Time).into()));
    }
}

impl<T: Decode + Encode> Encode for Option<T> {
    fn encode(&self, column: &'static str, values: &mut NamedValues) {
        match (self, T::COLUMNS) {
            (Some(value), _) => value.encode(column, values),
            (None, []) => values.push((column, Value::Null)),
            (None, row) => {
                values.extend(super::flatten(row).iter().map(|it| (it.source, Value::Null)))
            }
        }
    }
}

impl<Format, T: Decode<Format> + Default> Decode<OrDefault<Format>> for T {
    const COLUMNS: &'static [Column] = <T as Decode<Format>>::COLUMNS;

    fn decode(reader: &mut RowReader<'_>) -> Result<Self, Error> {
        match reader.skip_null(<T as Decode<Format>>::COLUMNS) {
            true => Ok(T::default()),
            false => <T as Decode<Format>>::decode(reader),
        }
    }
}

impl<Format, T: Encode<Format> + Default + PartialEq> Encode<OrDefault<Format>> for T {
    fn encode(&self, column: &'static str, values: &mut NamedValues) {
        match *self == T::default() {
            true => values.push((column, Value::Null)),
            false => <T as Encode<Format>>::encode(self, column, values),
        }
    }
}

fn text(value: &mut Value) -> Option<String> {
    if let Value::Text(text) = value { Some(std::mem::take(text)) } else { None }
}

fn integer<T: TryFrom<i64>>(value: &mut Value) -> Option<T> {
    if let Value::Int(number) = *value { number.try_into().ok() } else { None }
}

/// SQLite has no boolean type, and stores 0 or 1.
fn boolean(value: &mut Value) -> Option<bool> {
    match *value {
        Value::Bool(value) => Some(value),
        Value::Int(number @ (0 | 1)) => Some(number == 1),
        _ => None,
    }
}

/// SQLite has no time type, and stores text.
fn time(value: &mut Value) -> Option<u64> {
    match value {
        Value::Time(ms) => Some(*ms),
        Value::Text(text) => parse_time(text),
        _ => None,
    }
}
