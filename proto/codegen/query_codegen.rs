//! Generates `api_types::queries` from the RPCs that have the option `query` (ADR 0151).

use std::{error::Error, fmt::Write as _};

use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor,
    Value,
};

use crate::{
    reflection_codegen::{GeneratedCode, camel_case, comment, enum_option, option_value},
    rpc_policy_codegen::list,
};

const TIMEOUT_SECONDS_DEFAULT: u32 = 15;

/// The generated source, with one entry for each query in every part.
#[derive(Default)]
struct Parts {
    table: String,
    variants: String,
    decoding: String,
    lists: String,
}

/// Generates the table `QUERIES`, the workers' enum `Request` and the macro `with_query_lists`.
pub(crate) fn generate(pool: &DescriptorPool) -> GeneratedCode {
    let mut parts = Parts::default();
    for service in pool.services() {
        for method in service.methods() {
            let Some(declaration) = option(&method.options(), "query") else { continue };
            add_query(&mut parts, &method, &declaration)
                .map_err(|error| format!("{}: {error}; see query.proto", method.full_name()))?;
        }
    }

    let Parts { table, variants, decoding, lists } = parts;
    Ok(format!(
        "/// Every plain query.
        pub static QUERIES: &[Query] = &[{table}];

        /// A plain query that a worker has received, with the responder for its RPC.
        #[allow(missing_docs)]
        pub enum Request {{ {variants} }}

        impl Request {{
            /// Returns `None` if this release does not have the query, or its request is malformed.
            pub fn decode(query: &v1::PlainQuery) -> Option<Self> {{
                let bytes = query.request.as_slice();
                match query.method.as_str() {{ {decoding} _ => None }}
            }}
        }}

        /// Passes each query's command, example, response and fields of a row to another macro.
        #[macro_export]
        macro_rules! with_query_lists {{ ($receiver:ident) => {{ $receiver! {{ {lists} }} }}; }}"
    ))
}

fn add_query(
    parts: &mut Parts,
    method: &MethodDescriptor,
    declaration: &DynamicMessage,
) -> Result<(), Box<dyn Error>> {
    let name = method.name();
    let path = path_of(method);
    let request = format!("v1::{}", method.input().name());
    let response = method.output();
    let reply = response.name();

    writeln!(parts.table, "{},", table_entry(method, declaration)?)?;
    writeln!(parts.variants, "{name}({request}, Responder<v1::{reply}>),")?;
    writeln!(
        parts.decoding,
        "{path:?} => Some(Self::{name}({request}::decode(bytes).ok()?, Responder(PhantomData))),"
    )?;

    let rows = rows_field(method)?;
    let Kind::Message(row) = rows.kind() else { return Err("a row must be a message".into()) };
    let token = response.get_field_by_name("next_page_token").map_or("", |_| "next_page_token");
    writeln!(
        parts.lists,
        "{name} {:?} {:?} {reply} {} [{token}] {} {{ {} }}",
        text(declaration, "command"),
        text(declaration, "example"),
        rows.name(),
        row.name(),
        row_fields(&row)?,
    )?;
    Ok(())
}

fn table_entry(method: &MethodDescriptor, declaration: &DynamicMessage) -> GeneratedCode {
    let request = method.input();
    let response = method.output();
    let is_paged = request.get_field_by_name("page_token").is_some();
    if is_paged != response.get_field_by_name("next_page_token").is_some() {
        return Err("`page_token` and `next_page_token` need each other".into());
    }
    if text(declaration, "command").is_empty() {
        return Err("the query needs a `command`".into());
    }

    let mut parameters = String::new();
    let mut reads = String::new();
    let mut writes = String::new();
    for field in request.fields() {
        let name = field.name();
        let (kind, read, write) = match field.kind() {
            _ if field.is_list() || field.supports_presence() => {
                return Err(format!("the parameter {name} must be a single value").into());
            }
            Kind::String => ("Text", "", "text(NAME).to_owned()"),
            Kind::Bool => ("Flag", " as u64", "number(NAME) != 0"),
            Kind::Uint32 | Kind::Uint64 => {
                ("Number", " as u64", "number(NAME).try_into().unwrap_or(!0)")
            }
            Kind::Enum(values) if name == "channel" && values.name() == "ChannelFilter" => {
                ("Number", " as u64", "channel().into()")
            }
            _ => return Err(format!("the parameter {name} has an unsupported type").into()),
        };
        write!(parameters, "{},", parameter(&field, kind))?;
        write!(reads, "arguments.set({name:?}, request.r#{name}{read});")?;
        write!(writes, "r#{name}: arguments.{},", write.replace("NAME", &format!("{name:?}")))?;
    }

    let flag = |name| option_value(declaration, name).as_bool() == Some(true);
    let number = |name| option_value(declaration, name).as_u32().filter(|value| *value > 0);
    let title = Some(text(declaration, "title")).filter(|title| !title.is_empty());
    let token = if is_paged { "next_page_token," } else { "" };
    Ok(format!(
        "Query {{
            method: {:?}, command: {:?}, title: {:?}, description: {:?}, since: {},
            has_team_access: {}, is_report: {}, starts_today: {}, timeout_seconds: {},
            parameters: &[{parameters}],
            decode_request: |bytes| {{
                let request = v1::{input}::decode(bytes)?;
                let mut arguments = Arguments::default();
                {reads}
                Ok(arguments)
            }},
            encode_request: |arguments| v1::{input} {{ {writes} }}.encode_to_vec(),
            encode_page_token: |next_page_token| v1::{output} {{ {token} ..Default::default() }}.encode_to_vec(),
        }}",
        path_of(method),
        text(declaration, "command"),
        title.unwrap_or_else(|| method.name().to_owned()),
        comment(&method.parent_file(), method.path()),
        number("since").unwrap_or(0),
        flag("team_access"),
        flag("report"),
        flag("starts_today"),
        number("timeout_seconds").unwrap_or(TIMEOUT_SECONDS_DEFAULT),
        input = request.name(),
        output = response.name(),
    ))
}

fn parameter(field: &FieldDescriptor, kind: &str) -> String {
    let checks = option(&field.options(), "parameter");
    let choices = checks.as_ref().map(|checks| list(checks, "choices")).unwrap_or_default();
    let choices: Vec<&str> = choices.iter().filter_map(Value::as_str).collect();
    let check = checks.map(|checks| enum_option(&checks, "check").concat());
    let check = check.as_deref().unwrap_or("UNSPECIFIED").trim_start_matches("CHECK_");
    format!(
        "Parameter {{ name: {:?}, flag: {:?}, description: {:?}, kind: ParameterKind::{kind}, \
         check: Check::{}, choices: &{choices:?} }}",
        field.name(),
        field.name().replace('_', "-"),
        comment(&field.parent_file(), field.path()),
        camel_case(&check.to_lowercase()),
    )
}

/// Returns the response's field that the REST route names as its list.
fn rows_field(method: &MethodDescriptor) -> Result<FieldDescriptor, &'static str> {
    let route = option(&method.options(), "rest_route");
    let field = route.and_then(|route| method.output().get_field_by_name(&text(&route, "list")));
    field.filter(FieldDescriptor::is_list).ok_or("the query needs a `rest_route` with a `list`")
}

/// Describes each field as `name "COLUMN" Kind { the fields of a nested message }`.
fn row_fields(row: &MessageDescriptor) -> GeneratedCode {
    let mut fields = String::new();
    for field in row.fields() {
        let name = field.name();
        let is_plain = !field.is_list() && !field.supports_presence();
        let mut nested = String::new();
        let kind = match field.kind() {
            Kind::Enum(_) | Kind::Bytes => return Err(unsupported(&field)),
            _ if field.is_map() => return Err(unsupported(&field)),
            Kind::Message(inner) => {
                nested = row_fields(&inner)?;
                if field.is_list() { "Objects" } else { "Object" }
            }
            Kind::Fixed64 if is_plain => "Id",
            Kind::Int32 | Kind::Int64 if is_plain => "Signed",
            Kind::Uint64 if is_plain && is_time(name) => "Time",
            Kind::Uint32 | Kind::Uint64 if is_plain && name.ends_with("_ms") => "Duration",
            Kind::Uint32 | Kind::Uint64 if is_plain => "Count",
            Kind::String | Kind::Bool | Kind::Double | Kind::Uint32 | Kind::Uint64 => "Text",
            _ => return Err(unsupported(&field)),
        };

        let column = name.trim_end_matches("_ms").trim_end_matches("_at").replace('_', " ");
        write!(fields, "{name} {:?} {kind} {{ {nested} }} ", column.to_uppercase())?;
    }
    Ok(fields)
}

fn unsupported(field: &FieldDescriptor) -> Box<dyn Error> {
    format!("`cordctl list` cannot print the type of {}", field.full_name()).into()
}

/// Follows the rule of `rest.proto` for the names of times.
fn is_time(name: &str) -> bool {
    let last_word = name.strip_suffix("_ms").and_then(|words| words.rsplit('_').next());
    matches!(last_word, Some("at" | "from" | "since" | "until"))
}

fn path_of(method: &MethodDescriptor) -> String {
    format!("{}/{}", method.parent_service().name(), method.name())
}

/// Returns one of our options if it is set. Of a repeated option, it returns the first value.
fn option(options: &DynamicMessage, name: &str) -> Option<DynamicMessage> {
    let (_, value) = options.extensions().find(|(extension, _)| extension.name() == name)?;
    let value = value.as_list().map_or(Some(value), <[Value]>::first)?;
    value.as_message().cloned()
}

fn text(option: &DynamicMessage, name: &str) -> String {
    option_value(option, name).as_str().unwrap_or_default().to_owned()
}
