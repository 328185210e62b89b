//! Parses the fields that all documents have, and passes the others to the parser of the kind.

use api_types::EnumValue;
use api_types::TenantName;
use api_types::v1::{Document, Skill, Tenant, document::Kind};

use super::{
    agent_parser, audio_prompt_yaml, business_hours, campaigns, categories, evaluation_forms,
    inboxes, ivr_flow_parser, phone_number_parser, queue_parser, sampling_rules,
    scheduled_report_yaml, sms, tenant_settings_parser, trunks, webhooks,
    yaml_printer::print_document,
};
use crate::limits::NAME_ALLOWED;
use crate::model::{
    document_kinds::{ConfigKey, DocumentKind, DocumentScope},
    parsed_document::{ParsedDocument, SourceLocation},
};
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    yaml_field_reader::{YamlFieldReader, parse_title},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_name, read_text},
};

/// The values of a tenant's `placement` field, which says whether the tenant shares a Raft shard
/// with others or gets its own.
const PLACEMENTS: &[EnumValue] = &[
    EnumValue { word: "shared", value: 0, since: 0 },
    EnumValue { word: "own", value: 1, since: 0 },
];

/// Parses one YAML document. Returns `None` if its kind or name is missing or invalid.
///
/// A document with other errors is still returned, so that references to it do not cause follow-on
/// errors. Its own errors go to `diagnostics` and prevent it from being applied.
pub(crate) fn parse_document(
    node: YamlNode,
    default_tenant: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<ParsedDocument> {
    let allowed =
        || DocumentKind::user_kinds().map(|kind| kind.name).collect::<Vec<_>>().join(", ");
    let mut fields = YamlFieldReader::new(node, "", diagnostics)?;
    let line = fields.line();
    let Some(node) = fields.take("kind", diagnostics) else {
        diagnostics.report(line, "kind", "required field is missing", allowed());
        return None;
    };
    let (kind_name, at) = read_text(node, "kind", diagnostics)?;
    let Some(kind) = DocumentKind::from_name(&kind_name).filter(|kind| kind.is_user_kind()) else {
        diagnostics.report(
            at,
            "kind",
            format_args!("unknown kind {}", QuotedInput(&kind_name)),
            allowed(),
        );
        return None;
    };

    kind.name.clone_into(&mut diagnostics.document);
    let name = parse_name(kind, &mut fields, diagnostics);
    if !name.is_empty() {
        diagnostics.document = format!("{} {name}", kind.name);
    }
    let title = parse_title(&mut fields, diagnostics);
    let named = (kind.scope != DocumentScope::Cluster).then(|| fields.name("tenant", diagnostics));
    let tenant = match named.as_deref() {
        None => String::new(),
        Some("") => default_tenant.to_owned(),
        Some(tenant) => TenantName::new(tenant).wire_name().to_owned(),
    };

    let unit = if kind.can_join_unit() { fields.name("unit", diagnostics) } else { String::new() };

    let mut body = parse_kind(kind, name.clone(), &mut fields, diagnostics)?;
    // Parse the remaining simple fields (numbers, text and booleans) generically, so that each
    // document kind's parser need not list them.
    fields.scalar_fields(body.inner_mut(), diagnostics);
    fields.finish(diagnostics);

    let lines = std::mem::take(&mut diagnostics.lines);
    if name.is_empty() {
        return None;
    }
    let source =
        SourceLocation { file: diagnostics.file.clone(), first_line: line, field_lines: lines };
    let key = ConfigKey::new(kind, &tenant, name);
    let mut document = Document { kind: Some(body), tenant, title, unit, standard_keys: false };
    // Some YAML keys have an old and a new name. Set the flag for the new names only if it changes
    // how this document is printed. Otherwise the flag would be lost when the printed YAML is
    // applied again, which would be reported as a change.
    document.standard_keys = diagnostics.standard_keys
        && print_document(&document, true) != print_document(&document, false);
    Some(ParsedDocument { key, document: document.into(), source })
}

/// Parses the fields that are specific to a kind. Returns `None` for a generated kind.
fn parse_kind(
    kind: DocumentKind,
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Kind> {
    Some(match kind.name {
        "Number" => Kind::Number(phone_number_parser::parse_number(name, fields, diagnostics)),
        "Queue" => Kind::Queue(queue_parser::parse_queue(name, fields, diagnostics).into()),
        "Agent" => Kind::Agent(agent_parser::parse_agent(name, fields, diagnostics)),
        "Trunk" => Kind::Trunk(trunks::parse_trunk(name, fields, diagnostics).into()),
        "Skill" => Kind::Skill(Skill { name }),
        "Schedule" => Kind::Schedule(business_hours::parse_schedule(name, fields, diagnostics)),
        "Caller" => Kind::Caller(phone_number_parser::parse_caller(name, fields, diagnostics)),
        "Forwarding" => Kind::Forwarding(agent_parser::parse_forwarding(name, fields, diagnostics)),
        "Centre" => {
            Kind::Centre(tenant_settings_parser::parse_centre(name, fields, diagnostics).into())
        }
        "Tenant" => Kind::TenantItself(parse_tenant(name, fields, diagnostics)),
        "Calendar" => Kind::Calendar(business_hours::parse_calendar(name, fields, diagnostics)),
        "Region" => Kind::Region(phone_number_parser::parse_region(name, fields, diagnostics)),
        "Team" => Kind::Team(agent_parser::parse_team(name, fields, diagnostics)),
        "Group" => Kind::Group(agent_parser::parse_group(name, fields, diagnostics)),
        "Prompt" => Kind::Prompt(audio_prompt_yaml::parse_prompt(name, fields, diagnostics)),
        "Flow" => Kind::Flow(ivr_flow_parser::parse_flow(name, fields, diagnostics)),
        "Report" => Kind::Report(scheduled_report_yaml::parse_report(name, fields, diagnostics)),
        "Webhook" => Kind::Webhook(webhooks::parse_webhook(name, fields, diagnostics)),
        "EvaluationForm" => {
            Kind::EvaluationForm(evaluation_forms::parse_form(name, fields, diagnostics))
        }
        "SamplingRule" => Kind::SamplingRule(sampling_rules::parse_rule(name, fields, diagnostics)),
        "Category" => Kind::Category(categories::parse_category(name, fields, diagnostics)),
        "Campaign" => Kind::Campaign(campaigns::parse_campaign(name, fields, diagnostics).into()),
        "SmsProvider" => Kind::SmsProvider(sms::parse_provider(name, fields, diagnostics).into()),
        "SmsTemplate" => Kind::SmsTemplate(sms::parse_template(name, fields, diagnostics)),
        "Inbox" => Kind::Inbox(inboxes::parse_inbox(name, fields, diagnostics).into()),
        "SavedReply" => Kind::SavedReply(inboxes::parse_saved_reply(name, fields, diagnostics)),
        "Site" => Kind::Site(super::sites::parse_site(name, fields, diagnostics).into()),
        "Destination" => {
            Kind::Destination(super::destinations::parse_destination(name, fields, diagnostics))
        }

        "Table" => Kind::Table(super::tables::parse_table(name, fields, diagnostics)),
        "Switch" => Kind::Switch(api_types::v1::Switch { name, activation: None }),
        "Unit" => Kind::UnitItself(super::business_units::parse_unit(name, fields, diagnostics)),
        "Role" => Kind::Role(super::business_units::parse_role(name, fields, diagnostics)),
        "RoutingProfile" => {
            Kind::RoutingProfile(agent_parser::parse_routing_profile(name, fields, diagnostics))
        }
        _ => return None,
    })
}

/// Parses the document's name. The name of a `Number` document is a phone number, so formatting
/// such as spaces is removed from it.
fn parse_name(
    kind: DocumentKind,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    if kind.name != "Number" {
        return fields.required_name("name", NAME_ALLOWED, diagnostics);
    }
    let Some(node) = fields.require("name", NAME_ALLOWED, diagnostics) else {
        return String::new();
    };
    let node = match node.value {
        YamlValue::Text(text) => {
            YamlNode { value: YamlValue::Text(api_types::strip_formatting(&text)), ..node }
        }
        _ => node,
    };
    read_name(node, "name", diagnostics).unwrap_or_default()
}

fn parse_tenant(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Tenant {
    let own = fields.enum_value("placement", PLACEMENTS, diagnostics) == Some(1);
    Tenant { name, placement: if own { "own".to_owned() } else { String::new() } }
}
