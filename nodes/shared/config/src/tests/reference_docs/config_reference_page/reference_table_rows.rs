//! Builds the table rows of `docs/reference/configuration-reference.md`. Each row documents one YAML key,
//! using the comment and options of the corresponding protobuf field.

use std::ops::RangeInclusive;

use api_types::{
    Field, Form, Value,
    proto_docs::{Definition, Member},
};

use super::{
    definition,
    value_types::{ValueType, formatted, limited_text, mapping, one_or_more, words},
};
use crate::{limits, values::time_syntax::DisplayDuration, yaml::yaml_key_aliases::standard_key};

/// The `says` fields that name other documents, with the kind of those documents.
const REFERENCES: [(&str, &str); 53] = [
    ("Agent.custom_role", "Role"),
    ("Agent.excluded_queues", "Queue"),
    ("Agent.excluded_skills", "Skill"),
    ("Agent.leads", "Team"),
    ("Agent.role_units", "Unit"),
    ("Agent.routing_profile", "RoutingProfile"),
    ("Agent.site", "Site"),
    ("Agent.team", "Team"),
    ("Centre.site", "Site"),
    ("Site.callback_number", "Number"),
    ("Report.for_agent", "Agent"),
    ("Report.for_queue", "Queue"),
    ("Report.for_team", "Team"),
    ("Caller.agent", "Agent"),
    ("Caller.language", "Skill"),
    ("Caller.queue", "Queue"),
    ("Campaign.abandon_prompt", "Prompt"),
    ("Campaign.flow", "Flow"),
    ("Campaign.holidays", "Calendar"),
    ("Campaign.machine_prompt", "Prompt"),
    ("Campaign.queue", "Queue"),
    ("Campaign.return_abandoned", "Queue"),
    ("Campaign.sms_provider", "SmsProvider"),
    ("Campaign.sms_template", "SmsTemplate"),
    ("Category.queues", "Queue"),
    ("Centre.transfer_prompt", "Prompt"),
    ("Centre.recording_announcement", "Prompt"),
    ("Group.custom_role", "Role"),
    ("Group.leads", "Team"),
    ("Group.role_units", "Unit"),
    ("Group.team", "Team"),
    ("ChatSettings.after_hours_inbox", "Inbox"),
    ("Inbox.provider", "SmsProvider"),
    ("InboxRoute.flow", "Flow"),
    ("InboxRoute.queue", "Queue"),
    ("SavedReply.queues", "Queue"),
    ("Queue.after_talk", "Flow"),
    ("Queue.greeting", "Prompt"),
    ("Queue.music", "Prompt"),
    ("Queue.voicemail_inbox", "Inbox"),
    ("Queue.whisper", "Prompt"),
    ("Queue.schedule", "Schedule"),
    ("Queue.staffing_teams", "Team"),
    ("Queue.while_waiting", "Flow"),
    ("SamplingRule.agents", "Agent"),
    ("SamplingRule.categories", "Category"),
    ("SamplingRule.evaluators", "Agent"),
    ("SamplingRule.queues", "Queue"),
    ("SamplingRule.teams", "Team"),
    ("Schedule.calendars", "Calendar"),
    ("SmsStep.provider", "SmsProvider"),
    ("SmsStep.template", "SmsTemplate"),
    ("Webhook.queues", "Queue"),
];

/// The table row that documents one YAML key.
#[derive(Clone)]
pub(super) struct ReferenceTableRow {
    pub(super) key: String,
    pub(super) value: ValueType,
    pub(super) is_required: bool,
    /// The default, as it is written in YAML.
    pub(super) default: Option<String>,
    pub(super) description: String,
    /// The cluster version that introduced the key.
    pub(super) since: u32,
    /// The field's protobuf enum, if any, whose values are described below the Markdown table.
    pub(super) values: Option<&'static Definition>,
}

impl ReferenceTableRow {
    pub(super) fn with_default(self, default: &str) -> Self {
        Self { default: Some(default.to_owned()), ..self }
    }

    pub(super) fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    pub(super) fn with_values(self, name: &str) -> Self {
        Self { values: Some(definition(name)), ..self }
    }
}

/// Returns the `.proto` comment and options of the protobuf field `source`, which is written as
/// `Message.field`.
pub(super) fn lookup(source: &str) -> (&'static Member, &'static Field) {
    let (message, name) = source.split_once('.').expect("the source has the form Message.field");
    let member = definition(message).members.iter().find(|member| member.name == name);
    let field = fields_of(message).iter().find(|field| field.name == name);
    member.zip(field).unwrap_or_else(|| panic!("{source} is not defined"))
}

fn fields_of(message: &str) -> &'static [Field] {
    let found = api_types::messages().into_iter().find(|(name, _)| *name == message);
    found.unwrap_or_else(|| panic!("{message} is not defined")).1
}

/// Returns the sentence that the configuration reference adds to a field that needs cluster version
/// `since`. Returns an empty string if every supported release has the field.
pub(super) fn requirement(since: u32) -> String {
    if since > cluster_version::BASE_VERSION {
        format!(
            " This feature is available once the cluster has been upgraded to cluster version {since} or later."
        )
    } else {
        String::new()
    }
}

/// Builds the documentation table row for the YAML key `key`. Its description is the `.proto`
/// comment of the field `source`, which is written as `Message.field`.
pub(super) fn row(key: &str, source: &str, value: ValueType) -> ReferenceTableRow {
    let (member, field) = lookup(source);
    assert!(!member.comment.is_empty(), "{source} needs a comment");
    ReferenceTableRow { since: field.since, ..described(key, value, member.comment) }
}

/// Returns a reference table row with an explicit description, for a YAML key that has no protobuf
/// field of its own.
pub(super) fn described(key: &str, value: ValueType, description: &str) -> ReferenceTableRow {
    ReferenceTableRow {
        key: key.to_owned(),
        value,
        is_required: false,
        default: None,
        description: description.to_owned(),
        since: 0,
        values: None,
    }
}

pub(super) fn integer(key: &str, source: &str, range: &RangeInclusive<u32>) -> ReferenceTableRow {
    let found = row(key, source, ValueType::Integer(range.clone()));
    match lookup(source).1.default_number {
        0 => found,
        default => found.with_default(&default.to_string()),
    }
}

pub(super) fn duration(key: &str, source: &str, range: &RangeInclusive<u32>) -> ReferenceTableRow {
    let found = row(key, source, ValueType::Seconds(range.clone()));
    match lookup(source).1.default_number {
        0 => found,
        default => found.with_default(&DisplayDuration(default).to_string()),
    }
}

/// Returns the reference table row for a YAML key whose value is a protobuf enum.
pub(super) fn choice(key: &str, source: &str) -> ReferenceTableRow {
    let (member, field) = lookup(source);
    row(key, source, words(field.words.iter().map(|enum_value| enum_value.word)))
        .with_values(member.type_name)
}

/// Returns the reference table rows for a protobuf message's scalar fields, whose range and default
/// come from their `says` option in the `.proto` file.
pub(super) fn scalar_rows(message: &str) -> Vec<ReferenceTableRow> {
    fields_of(message).iter().filter_map(|field| scalar_row(message, field)).collect()
}

fn scalar_row(message: &str, field: &Field) -> Option<ReferenceTableRow> {
    let source = format!("{message}.{}", field.name);
    let reference = REFERENCES.iter().find(|(known, _)| *known == source);
    let reference = reference.map(|(_, kind)| ValueType::Reference(kind));
    let value = match &field.form {
        Form::Number(range) => ValueType::Integer(range.clone()),
        Form::Bool => ValueType::Boolean,
        Form::Enum(enum_values) => words(enum_values.iter().map(|enum_value| enum_value.word)),
        Form::Text(format) => reference.unwrap_or_else(|| (*format).into()),
        Form::List { format, max_items, .. } => {
            one_or_more(reference.unwrap_or_else(|| (*format).into()), *max_items)
        }
        Form::Custom => return None,
    };
    let mut found = row(standard_key(field.name), &source, value);
    if ["Category.phrases", "Report.mail_to", "SamplingRule.evaluators"].contains(&source.as_str())
    {
        found = found.required();
    }
    let required = [
        "Site.street",
        "Site.city",
        "Site.callback_number",
        "EmailSettings.address",
        "Inbox.type",
        "InboxRoute.queue",
        "MailServer.host",
        "Role.base",
        "SavedReply.text",
        "SmppSettings.host",
        "SmppSettings.secret",
        "SmppSettings.system_id",
        "SmsCallbackSettings.secret",
        "SmsStep.template",
        "SmsTemplate.text",
    ];
    found.is_required |= required.contains(&source.as_str());
    if matches!(field.form, Form::Enum(_)) {
        found = found.with_values(lookup(&source).0.type_name);
    }
    let default = match field.default_value() {
        Value::Number(number) if number > 0 || field.allows_zero() => number.to_string(),
        Value::Bool(flag) => flag.to_string(),
        Value::Enum(value) => field
            .words
            .iter()
            .find(|enum_value| enum_value.value == value)
            .map_or("", |enum_value| enum_value.word)
            .to_owned(),
        Value::Text(text) => text.to_owned(),
        _ => String::new(),
    };
    Some(if default.is_empty() { found } else { found.with_default(&default) })
}

pub(super) fn skills(source: &str) -> ReferenceTableRow {
    let level = ValueType::Integer(limits::SKILL_LEVEL);
    let phrase = format!("level ({})", level.phrase());
    let levels =
        mapping(ValueType::Reference("Skill"), level.worded(&phrase), limits::SKILL_LEVELS_MAX);
    row("skills", source, levels)
}

pub(super) fn credentials(message: &str, purpose: &str) -> Vec<ReferenceTableRow> {
    let description =
        format!("{purpose} Only hashes of the password are stored, not the password itself.");
    vec![
        described("password", limited_text("password", limits::PASSWORD_CHARS_MAX), &description),
        row("ha1_md5", &format!("{message}.ha1_md5"), formatted("hex", "32 hex digits")),
        row("ha1_sha256", &format!("{message}.ha1_sha256"), formatted("hex", "64 hex digits")),
    ]
}
