//! Generates the table behind `api_types::methods` from the `policy` option of every RPC.

use std::fmt::Write as _;

use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor, Value};

use crate::reflection_codegen::{GeneratedCode, camel_case, enum_option, option_value};

/// Generates the Rust source for the `METHODS` table, which holds each RPC's access and audit
/// policy, and for the `AuditedRequest` enum.
pub(crate) fn generate(pool: &DescriptorPool) -> GeneratedCode {
    let extension = pool
        .get_extension_by_name("cordboard.v1.policy")
        .ok_or("the option cordboard.v1.policy is not defined")?;
    let (mut rows, mut variants) = (String::new(), String::new());
    for service in pool.services() {
        for method in service.methods() {
            let options = method.options();
            let policy = options.get_extension(&extension);
            let row = policy
                .as_message()
                .filter(|_| options.has_extension(&extension))
                .ok_or_else(|| "add `option (policy)`, as described in policy.proto".into())
                .and_then(|policy| method_entry(&method, policy, &mut variants))
                .map_err(|error| format!("{}: {error}", method.full_name()))?;
            writeln!(rows, "    {row},")?;
        }
    }
    Ok(format!(
        "/// Every RPC of Cordboard's own services.
pub static METHODS: &[Method] = &[\n{rows}];
/// The decoded request of an audited RPC. Each RPC with `audit: CUSTOM` has its own variant.
#[derive(Debug)]
pub enum AuditedRequest {{
    /// A request with `dry_run` set, which changes nothing.
    DryRun,
    /// The request of an RPC with `audit: SUMMARY`.
    Summary {{
        /// The summary from the RPC's policy, which may contain any user input.
        text: String,
        /// The request's `by` field, if it has one: the user name that the client claims.
        by: String,
    }},
{variants}}}\n"
    ))
}

/// Generates the Rust source of one RPC's entry in the `METHODS` table. If the RPC needs a variant
/// in the `AuditedRequest` enum, that variant is appended to `variants`.
fn method_entry(
    method: &MethodDescriptor,
    policy: &DynamicMessage,
    variants: &mut String,
) -> GeneratedCode {
    let (service, name) = (method.parent_service().name().to_owned(), method.name());
    let (audit, summaries) = (enum_option(policy, "audit").concat(), list(policy, "summary"));
    let audit = match (audit.as_str(), summaries.is_empty(), method.is_client_streaming()) {
        ("NONE" | "IN_HANDLER", true, _) => "Audit::None".to_owned(),
        ("METHOD_ONLY", true, _) => "Audit::MethodOnly".to_owned(),
        ("SUMMARY", false, false) => decoder(method, &summary_code(method, &summaries)?),
        ("CUSTOM", true, false) => {
            let request = method.input().name().to_owned();
            writeln!(variants, "    /// The request of `{service}.{name}`.")?;
            writeln!(variants, "    {service}{name}(v1::{request}),")?;
            decoder(method, &format!("AuditedRequest::{service}{name}(request)"))
        }
        _ => {
            return Err("the policy needs `audit`; only SUMMARY takes a `summary` and it needs \
                        one; a client stream allows only NONE and METHOD_ONLY"
                .into());
        }
    };
    let role = |name: &String| format!("Role::{}", camel_case(&name.to_lowercase()));
    let roles: Vec<String> = enum_option(policy, "roles").iter().map(role).collect();
    let scopes: Vec<String> =
        list(policy, "scopes").iter().filter_map(Value::as_str).map(scope_variant).collect();
    let flag = |name| option_value(policy, name).as_bool() == Some(true);
    Ok(format!(
        "Method {{ name: \"{service}/{name}\", roles: &[{}], scopes: &[{}], cluster_wide: {}, certificate_only: {}, wallboard: {}, returns_credentials: {}, units: {}, self_service: {}, lists_personal_data: {:?}, audit: {audit} }}",
        roles.join(", "),
        scopes.join(", "),
        flag("cluster_wide"),
        flag("certificate_only"),
        flag("wallboard"),
        flag("returns_credentials"),
        flag("units"),
        flag("self_service"),
        option_value(policy, "lists_personal_data").as_str().unwrap_or_default(),
    ))
}

/// Converts `calls:read` to `Scope::CallsRead`, so that an unknown scope is a compile error.
fn scope_variant(name: &str) -> String {
    format!("Scope::{}", camel_case(&name.replace(':', "_")))
}

/// Generates the Rust source of a closure that decodes an RPC's request for the audit log. `result`
/// is the source of the expression that the closure returns, unless the request is a dry run.
fn decoder(method: &MethodDescriptor, result: &str) -> String {
    let input = method.input();
    let skip_dry_run = match input.get_field_by_name("dry_run") {
        Some(_) => "if request.dry_run { return Ok(AuditedRequest::DryRun); } ",
        None => "",
    };
    format!(
        "Audit::Request(|bytes| {{ let request = v1::{}::decode(bytes)?; {skip_dry_run}Ok({result}) }})",
        input.name()
    )
}

/// Generates the Rust expression that summarises an RPC's request for the audit log. Each summary
/// template becomes a `format!` string, so a reference to an unknown field is a compile error.
fn summary_code(method: &MethodDescriptor, summaries: &[Value]) -> GeneratedCode {
    let input = method.input();
    let mut text = String::new();
    for (index, summary) in summaries.iter().filter_map(Value::as_message).enumerate() {
        let is_set = |field: &Value| format!("is_set({})", field.as_str().unwrap_or_default());
        let conditions: Vec<String> = list(summary, "if_set").iter().map(is_set).collect();
        if conditions.is_empty() != (index + 1 == summaries.len()) {
            return Err(
                "every summary except the last needs `if_set`, and the last has none".into()
            );
        }
        let template = option_value(summary, "text");
        let block = format!("{{ format!({:?}) }}", template.as_str().unwrap_or_default());
        if conditions.is_empty() {
            text.push_str(&block);
        } else {
            write!(text, "if {} {block} else ", conditions.join(" || "))?;
        }
    }
    let fields = input.fields().filter(|field| field.containing_oneof().is_none());
    let fields: Vec<String> = fields.map(|field| format!("r#{}, ", field.name())).collect();
    let by = if input.get_field_by_name("by").is_some() { "by.clone()" } else { "String::new()" };
    Ok(format!(
        "{{ let v1::{} {{ {}.. }} = &request; let text = {text}; AuditedRequest::Summary {{ text, by: {by} }} }}",
        input.name(),
        fields.concat(),
    ))
}

pub(crate) fn list(option: &DynamicMessage, name: &str) -> Vec<Value> {
    option_value(option, name).as_list().unwrap_or_default().to_vec()
}
