//! Generates `docs/reference/records.md` from the comments in `log.proto`, with the field names of `cordctl
//! records -o json`.

use std::fmt::Write as _;

use api_types::proto_docs::{self, Member};

use super::{definition, list_values, quoted, table_row};

const INTRODUCTION: &str = "\
# Call detail records (CDRs) and events

This page is generated; regenerate it with `UPDATE_GOLDEN=1 cargo test -p config reference`.

This reference lists every kind of record that `cordctl records -o json` prints and that the gRPC method
`Admin.StreamRecords` returns. The [Integrations](../guides/integrators/integrate.md) guide explains how to consume the records. The tables
use the JSON field names, and give the gRPC name where it differs.

- The records of conversations are returned only to a client that names their kinds.
- Points in time are Unix time in milliseconds, and durations are in milliseconds.
- A call ID is 16 hexadecimal digits in JSON, and a 64-bit integer in gRPC.
- An empty value is usually `null` in JSON. In gRPC, an empty value is an empty string or 0.

## Common fields

| Field | Type | Description |
|---|---|---|
| `type` | string | The kind of record, as listed below. `cordctl` prints the type `unknown` if the \
record is of a kind that was added in a newer release. In gRPC, the record type is given by the `kind` field of the \
`Record` message. |
| `at_ms` | integer | When the record was written. |
| `tenant` | string | The tenant that the record belongs to. The field is omitted for the default tenant, `main`. |
| `cursor` | string | The position to pass to `cordctl records --cursor` to resume reading after this record. \
Records are delivered in batches, and only the last record of each batch has a cursor. In gRPC, the cursor is a \
field of the `RecordBatch` message. |
| `after_gap` | boolean | True if the client missed some records, because the cluster deleted them before the \
client read them. The `after_gap` field is omitted if the client missed no records. In gRPC, missed records are \
reported by the `pruned` field of the `RecordBatch` message. |
";

/// The section title in `docs/reference/records.md` for each record type.
const TITLES: [(&str, &str); 19] = [
    ("call", "Call detail record"),
    ("agent", "Agent state change"),
    ("decision", "Routing decision"),
    ("interval", "Interval statistics"),
    ("transfer", "Transfer"),
    ("audit", "Audit log entry"),
    ("sound", "Media quality"),
    ("result", "Disposition"),
    ("message", "Voicemail"),
    ("mail", "Voicemail email"),
    ("call_event", "Call event"),
    ("recording", "Call recording"),
    ("sms_request", "SMS request"),
    ("campaign_attempt", "Campaign attempt"),
    ("permit_watermark", "Dial permit watermark"),
    ("do_not_call", "Do-not-call request"),
    ("alert", "Alert"),
    ("conversation_event", "Conversation event"),
    ("conversation_contact", "Conversation contact"),
];

/// The record fields whose name in JSON output differs from their protobuf name. Each entry pairs
/// the protobuf field with its JSON name.
const RENAMED: [(&str, &str); 11] = [
    ("CallRecord.offered_ms", "offered_at_ms"),
    ("CallRecord.answered_ms", "answered_at_ms"),
    ("CallRecord.ended_ms", "ended_at_ms"),
    ("CampaignAttemptRecord.attempt", "call"),
    ("CampaignAttemptRecord.accepted_ms", "accepted_at_ms"),
    ("CampaignAttemptRecord.dialled_ms", "dialled_at_ms"),
    ("CampaignAttemptRecord.answered_ms", "answered_at_ms"),
    ("CampaignAttemptRecord.connected_ms", "connected_at_ms"),
    ("CampaignAttemptRecord.ended_ms", "ended_at_ms"),
    ("ConversationContactRecord.first_reply_ms", "first_reply_at_ms"),
    ("MessageRecord.left_ms", "left_at_ms"),
];

/// The nested protobuf messages whose fields appear at the top level of a record in JSON output.
const FLATTENED: [&str; 3] = ["IntervalRecord.counts", "AuditRecord.what", "SoundRecord.sound"];

/// The record fields that `docs/reference/records.md` labels as gRPC only. In JSON output, each of them is
/// either left out or replaced by one of the fields common to all records.
const GRPC_ONLY: [&str; 7] = [
    "IntervalRecord.tenant",
    "AuditRecord.at_ms",
    "Audit.name",
    "Audit.of_name",
    "SoundWay.told",
    "SmsRequestRecord.variables",
    "PermitWatermarkRecord.at_ms",
];

/// Fields whose JSON type does not follow from their proto type.
const JSON_TYPES: [(&str, &str); 13] = [
    ("CampaignAttemptRecord.attempt", "call ID"),
    ("CampaignAttemptRecord.answers", "object of name to value"),
    ("SmsRequestRecord.variables", "list of names and values"),
    ("CallRecord.kept", "object of name to value"),
    ("CallEventRecord.variables", "object of name to value"),
    ("ConversationEventRecord.contact", "16 hexadecimal digits"),
    ("ConversationEventRecord.decision", "[routing decision](#routing-decision-decision)"),
    ("ConversationContactRecord.contact", "[call detail record](#call-detail-record-call)"),
    ("ConversationContactRecord.dispositions", "list of [dispositions](#disposition-result)"),
    ("ConversationContactRecord.wrap_ups", "list of objects like a CDR's `parts`"),
    ("Counts.state_ms", "object of state to integer"),
    ("Counts.waits", "list of integers"),
    ("Counts.handles", "list of integers"),
];

const DERIVED: &str = "
In JSON, interval records also contain the calculated metrics below, whose formulas are in [Statistics](../concepts/statistics.md).

- `service_level_permille`, `abandonment_permille` and `occupancy_permille` are the service level, the abandonment rate
  and the agent occupancy, in thousandths.
- `asa_ms` is the average speed of answer (ASA), and `aht_ms` is the average handle time (AHT).
- `mean_mark_hundredths` is the average customer satisfaction (CSAT) score multiplied by 100.
- `wait_p50` and `wait_p95` are the 50th and 95th percentiles of the waiting time. Each waiting time percentile is given
  as a range, with the lower bound `at_least_ms` and the upper bound `below_ms`.
";

pub(super) fn page() -> String {
    let mut page = INTRODUCTION.to_owned();
    for kind in definition("Record").members {
        let Some(message) = proto_docs::find(kind.type_name) else { continue };
        let title = find(&TITLES, kind.name)
            .unwrap_or_else(|| panic!("the record kind {} needs a title", kind.name));
        let _ = write!(page, "\n## {title} (`{}`)\n\n{}\n\n", kind.name, message.comment);
        page.push_str("| Field | Type | Description |\n|---|---|---|\n");
        let mut values = String::new();
        rows(message.name, ["", ""], &mut page, &mut values);
        page.push_str(&values);
        if kind.name == "interval" {
            let buckets = definition("Histogram").members[0].comment;
            let _ = write!(page, "\nA histogram is a list of {buckets}\n{DERIVED}");
        }
    }
    page
}

fn find(table: &[(&str, &'static str)], key: &str) -> Option<&'static str> {
    table.iter().find(|(known, _)| *known == key).map(|(_, value)| *value)
}

/// Appends a Markdown table row for each field of a protobuf message to `page`, and the
/// descriptions of its enum values to `values`.
fn rows(
    message: &str,
    [json_prefix, grpc_prefix]: [&str; 2],
    page: &mut String,
    values: &mut String,
) {
    for field in definition(message).members {
        let source = format!("{message}.{}", field.name);
        let comment = match (field.comment, field.name) {
            ("", "call") => "The call ID.",
            ("", _) => panic!("{source} needs a comment"),
            (comment, _) => comment,
        };
        let json = format!("{json_prefix}{}", find(&RENAMED, &source).unwrap_or(field.name));
        let grpc = format!("{grpc_prefix}{}", field.name);
        if FLATTENED.contains(&source.as_str()) {
            rows(field.type_name, [json_prefix, &format!("{grpc}.")], page, values);
            continue;
        }
        let special_type = find(&JSON_TYPES, &source);
        let name = if GRPC_ONLY.contains(&source.as_str()) {
            format!("`{grpc}` (gRPC only)")
        } else if json == grpc {
            format!("`{json}`")
        } else {
            format!("`{json}` (gRPC: `{grpc}`)")
        };
        let json_type = special_type.map_or_else(|| type_of(field), str::to_owned);
        page.push_str(&table_row(&[&name, &json_type, comment]));
        match proto_docs::find(field.type_name) {
            Some(inner) if inner.is_enum => values.push_str(&list_values(&json, inner)),
            Some(inner) if special_type.is_none() => {
                let separator = if field.is_list { "[]." } else { "." };
                rows(
                    inner.name,
                    [&format!("{json}{separator}"), &format!("{grpc}{separator}")],
                    page,
                    values,
                );
            }
            _ => {}
        }
    }
}

fn type_of(field: &Member) -> String {
    let one = match (field.type_name, proto_docs::find(field.type_name)) {
        (_, Some(inner)) if inner.is_enum => {
            return quoted(inner.members.iter().map(|value| value.name));
        }
        (_, Some(_)) => "object",
        ("fixed64", _) if field.name == "call" => "call ID",
        ("fixed64", _) if ["recording", "conversation"].contains(&field.name) => {
            "16 hexadecimal digits"
        }
        ("fixed64", _) => "integer",
        ("bytes", _) => "hex string",
        ("bool", _) => "boolean",
        (scalar, _) => scalar,
    };
    if field.is_list { format!("list of {one}s") } else { one.to_owned() }
}
