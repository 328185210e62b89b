//! Defines which record becomes which event, and each event's body. Receivers depend on these
//! fields, so they may only be added. A test compares them with `docs/guides/integrators/webhooks.md`.

use api_types::TenantName;
use api_types::audit_subject;
use api_types::{
    WebhookEventType,
    v1::{
        AlertEvent, CallDirection, CallEventKind, CallEventRecord, CallRecord, Record,
        VoicemailState, WebhookSubscription, record::Kind,
    },
};
use serde_json::{Value as Json, json};

use super::message_id::short_hash;
use crate::{
    Value,
    columns::call_id,
    contacts::{call_result::call_result, contact_row, timeline},
    value::time_text,
};

/// The columns of a contact that `call.ended` leaves out.
const OMITTED_COLUMNS: [&str; 5] =
    ["tenant", "caller_key", "number_key", "language", "disposition"];

/// An event that is ready to be queued.
#[derive(Debug)]
pub(super) struct Event {
    pub(super) event_type: WebhookEventType,
    /// The call ID, or a hash of the agent's name. Events with the same subject are sent in order.
    pub(super) subject: String,
    pub(super) occurred_ms: u64,
    pub(super) body: String,
    /// What the `webhook-id` is derived from, if that is not the body.
    identity: Option<String>,
}

impl Event {
    /// Returns a record's event, if it has one whose type is in `subscribed`.
    pub(super) fn of(record: &Record, subscribed: &[String]) -> Option<Self> {
        let event_type =
            type_of(record).filter(|it| subscribed.iter().any(|name| name == it.name()))?;
        let (subject, data) = match record.kind.as_ref()? {
            Kind::CallEvent(event) => (call_id(event.call), call_event_data(event)),
            Kind::Call(call) => (call_id(call.call), contact_data(call)),
            Kind::Agent(change) => {
                let data = json!({
                    "agent": change.agent,
                    "team": change.team,
                    "state": change.to,
                    "previous_state": change.from,
                    "reason": change.reason,
                    "call_id": (change.call != 0).then(|| call_id(change.call)),
                });
                (short_hash(&change.agent), data)
            }
            Kind::Result(set) => {
                let given = set.answers.iter().filter(|answer| !answer.value.is_empty());
                let answers: serde_json::Map<String, Json> =
                    given.map(|it| (it.field.clone(), it.value.as_str().into())).collect();
                let data = json!({
                    "call_id": call_id(set.call),
                    "agent": set.agent,
                    "team": set.team,
                    "disposition": set.result,
                    "note": set.note,
                    "answers": answers,
                });
                (call_id(set.call), data)
            }
            Kind::Message(voicemail) => {
                let data = json!({
                    "call_id": call_id(voicemail.call),
                    "caller": voicemail.caller,
                    "voicemail_id": voicemail.message.to_string(),
                    "queue": voicemail.queue,
                    "agent": voicemail.agent,
                    "duration_ms": voicemail.length_ms,
                    "state": voicemail.state().word(),
                    "claimed_by": voicemail.taken_by,
                });
                (call_id(voicemail.call), data)
            }
            Kind::ConversationEvent(change) => {
                let data = json!({
                    "call_id": null,
                    "conversation_id": call_id(change.conversation),
                    "inbox": change.inbox,
                    "channel": change.channel().word(),
                    "state": change.state().word(),
                    "previous_state": change.previous_state().word(),
                    "reason": change.reason,
                    "queue": change.queue,
                    "agent": change.agent,
                    "team": change.team,
                });
                (call_id(change.conversation), data)
            }
            Kind::Alert(alert) => {
                let emergency = alert.emergency_call.as_deref();
                let found = alert.category_match.as_deref();
                let data = json!({
                    "call_id": emergency.map(|it| it.call.clone()).or(found.map(|it| call_id(it.call))),
                    "categories": found.map(|it| &it.categories),
                    "emergency_number": emergency.map(|it| &it.number),
                    "location": emergency.map(|it| &it.location),
                    "callback_number": emergency.map(|it| &it.callback_number),
                    "queue": alert.queue,
                    "agent": alert.agent,
                    "metric": alert.metric().word(),
                    "severity": alert.severity().word(),
                    "value": alert.value,
                    "threshold": alert.threshold,
                    "raised_at": time_text(alert.raised_at_ms),
                });
                (short_hash(&format!("alert/{}/{}", alert.queue, alert.agent)), data)
            }
            // The records are numbered, so they need not wait for each other.
            Kind::Audit(audit) => {
                (short_hash(&format!("audit/{}", audit.number)), audit_data(audit)?)
            }
            _ => return None,
        };
        let body = body(event_type.name(), record.at_ms, audit_subject::tenant_of(record)?, data);
        Some(Self { event_type, subject, occurred_ms: record.at_ms, body, identity: None })
    }

    /// Returns an event that comes from a worker instead of a record.
    pub(super) fn from_worker(
        event_type: WebhookEventType,
        tenant: TenantName<&str>,
        call_id: &str,
        data: Json,
        at_ms: u64,
    ) -> Self {
        // After a restore, a worker announces the same file again at another time.
        let is_file = event_type == WebhookEventType::RecordingReady;
        let identity = is_file.then(|| format!("{}/{}", data["recording_id"], data["sha256"]));
        let body = body(event_type.name(), at_ms, tenant, data);
        Self { event_type, subject: call_id.to_owned(), occurred_ms: at_ms, body, identity }
    }

    /// Returns a text that is the same whenever this event is queued again.
    pub(super) fn identity(&self) -> &str {
        self.identity.as_ref().unwrap_or(&self.body)
    }

    /// Returns the ID of the event's call, if it concerns one.
    pub(super) fn call_id(&self) -> Option<&str> {
        let without_call = [
            WebhookEventType::AgentStateChanged,
            WebhookEventType::ConversationMessageReceived,
            WebhookEventType::ConversationReplyCreated,
            WebhookEventType::ConversationStateChanged,
            WebhookEventType::CampaignStateChanged,
            WebhookEventType::AlertRaised,
            WebhookEventType::AlertEscalated,
            WebhookEventType::AlertResolved,
            WebhookEventType::AuditRecorded,
        ];
        (!without_call.contains(&self.event_type)).then_some(self.subject.as_str())
    }
}

/// Returns the body of a `webhook.test` event, which looks like `call.offered` for a made-up call.
pub(super) fn test_body(webhook: &WebhookSubscription, now_ms: u64) -> String {
    let call = CallEventRecord {
        caller: "+12025550100".into(),
        caller_normal: "+12025550100".into(),
        number: "+12025550199".into(),
        direction: CallDirection::Inbound.into(),
        ..CallEventRecord::default()
    };
    body("webhook.test", now_ms, TenantName::new(&webhook.tenant), call_event_data(&call))
}

fn type_of(record: &Record) -> Option<WebhookEventType> {
    Some(match record.kind.as_ref().filter(|_| !record.imported)? {
        Kind::CallEvent(event) => match event.kind() {
            CallEventKind::Offered => WebhookEventType::CallOffered,
            CallEventKind::Ringing => WebhookEventType::CallRinging,
            CallEventKind::Answered => WebhookEventType::CallAnswered,
            CallEventKind::Unspecified => return None,
        },
        Kind::Call(_) => WebhookEventType::CallEnded,
        Kind::Agent(_) => WebhookEventType::AgentStateChanged,
        Kind::Result(_) => WebhookEventType::DispositionSet,
        // A voicemail also becomes new again when an agent gives it back.
        Kind::Message(it) if it.state() == VoicemailState::New && it.left_ms == record.at_ms => {
            WebhookEventType::VoicemailCreated
        }
        Kind::Message(_) => WebhookEventType::VoicemailUpdated,
        Kind::ConversationEvent(_) => WebhookEventType::ConversationStateChanged,
        Kind::Audit(_) => WebhookEventType::AuditRecorded,
        Kind::Alert(alert) => match alert.event() {
            AlertEvent::Raised => WebhookEventType::AlertRaised,
            AlertEvent::Escalated => WebhookEventType::AlertEscalated,
            AlertEvent::Resolved => WebhookEventType::AlertResolved,
            AlertEvent::Unspecified => return None,
        },
        _ => return None,
    })
}

fn audit_data(record: &api_types::v1::AuditRecord) -> Option<Json> {
    let audit = record.what.as_ref()?;
    Some(json!({
        "call_id": null,
        "number": record.number,
        "user": audit.who,
        "role": audit.role,
        "method": audit.method,
        "subject": audit_subject::split_subject(&audit.subject).1,
        "outcome": audit.outcome,
        "request_number": (audit.of != 0).then_some(audit.of),
        "client_address": audit.from,
    }))
}

fn call_event_data(event: &CallEventRecord) -> Json {
    let variables: serde_json::Map<String, Json> =
        event.variables.iter().map(|it| (it.name.clone(), it.value.as_str().into())).collect();
    json!({
        "call_id": call_id(event.call),
        "direction": event.direction().word(),
        "caller": event.caller,
        "caller_e164": event.caller_normal,
        "number": event.number,
        "queue": event.queue,
        "agent": event.agent,
        "sip_call_id": event.sip_call_id,
        "variables": variables,
    })
}

/// Returns a CDR's fields with the same values as its row in the view `contacts`.
fn contact_data(call: &CallRecord) -> Json {
    let result = ("result", Value::from(call_result(call, &timeline(call)).name()));
    let drop_cause = ("drop_cause", Value::from(call.drop_cause().word()));
    // The tenant and the disposition are placeholders, because their columns are omitted.
    let columns = contact_row(TenantName::DEFAULT, call, &call.team, "")
        .into_iter()
        .chain([result, drop_cause]);
    let fields =
        columns.filter(|(name, _)| !OMITTED_COLUMNS.contains(name)).map(|(name, value)| {
            let value = match value {
                Value::Text(text) if name == "variables" => {
                    serde_json::from_str(&text).unwrap_or_default()
                }
                Value::Null if name == "variables" => json!({}),
                Value::Null => Json::Null,
                Value::Bool(value) => value.into(),
                Value::Int(value) => value.into(),
                Value::Float(value) => value.into(),
                Value::Text(text) => text.into(),
                Value::Time(ms) => time_text(ms).into(),
            };
            (name.to_owned(), value)
        });
    Json::Object(fields.collect())
}

/// Wraps an event's data. Empty text becomes `null`, as it does in the database.
fn body(event_type: &str, at_ms: u64, tenant: TenantName<&str>, mut data: Json) -> String {
    let fields = data.as_object_mut().into_iter().flat_map(|fields| fields.values_mut());
    fields.filter(|value| value.as_str() == Some("")).for_each(|value| *value = Json::Null);
    data["tenant"] = tenant.display_name().into();
    format!(r#"{{"type":"{event_type}","timestamp":"{}","data":{data}}}"#, time_text(at_ms))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use api_types::v1::{AgentRecord, CallVariable, DispositionRecord, VoicemailRecord};

    use super::*;

    fn event(kind: Kind) -> Json {
        let all = WebhookEventType::ALL.map(|event_type| event_type.name().to_owned());
        let record = Record { at_ms: 1_500, kind: Some(kind), ..Record::default() };
        let event = Event::of(&record, &all).expect("the record has an event");
        serde_json::from_str(&event.body).expect("the body is JSON")
    }

    fn call_event(kind: CallEventKind) -> Kind {
        Kind::CallEvent(CallEventRecord { kind: kind.into(), ..CallEventRecord::default() })
    }

    fn voicemail(left_ms: u64) -> Kind {
        let state = VoicemailState::New.into();
        Kind::Message(VoicemailRecord { left_ms, state, ..VoicemailRecord::default() })
    }

    #[test]
    fn manual_lists_every_event_with_its_fields() {
        let manual = include_str!("../../../../../docs/guides/integrators/webhooks.md");
        // The fields are in a row's last cell, which may refer to another event's row.
        let fields_of = |event_type: &str| -> BTreeSet<&str> {
            let cells = manual.lines().filter_map(|row| {
                let cells: Vec<_> = row.split('|').collect();
                cells.get(1)?.contains(&format!("`{event_type}`")).then(|| cells[3])
            });
            cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect()
        };
        let kinds = [
            call_event(CallEventKind::Offered),
            call_event(CallEventKind::Ringing),
            call_event(CallEventKind::Answered),
            Kind::Call(CallRecord::default()),
            Kind::Agent(AgentRecord::default()),
            Kind::Result(DispositionRecord::default()),
            voicemail(1_500),
            voicemail(1_000),
        ];
        // The tests of recordings and transcripts cover the last types, which have no record.
        let from_workers = [WebhookEventType::RecordingReady, WebhookEventType::TranscriptReady];
        assert_eq!(WebhookEventType::ALL[kinds.len()..][..2], from_workers);
        for (event, event_type) in kinds.map(event).iter().zip(WebhookEventType::ALL) {
            assert_eq!(event["type"], event_type.name());
            let (others, mut documented): (BTreeSet<_>, BTreeSet<_>) =
                fields_of(event_type.name()).into_iter().partition(|name| name.contains('.'));
            documented.extend(others.into_iter().flat_map(fields_of).chain(["tenant", "call_id"]));
            let data = event["data"].as_object().expect("the data is an object");
            assert_eq!(data.keys().map(String::as_str).collect::<BTreeSet<_>>(), documented);
        }
    }

    #[test]
    fn text_from_a_caller_stays_text() {
        let caller = "\"},\"type\":\"x\\\n";
        let kept = vec![CallVariable { name: "order".into(), value: caller.into() }];
        let call = CallRecord { call: 0xab, caller: caller.into(), kept, ..CallRecord::default() };
        let event = event(Kind::Call(call));
        assert_eq!(event["type"], "call.ended");
        assert_eq!(event["timestamp"], "1970-01-01T00:00:01.500Z");
        let fields = ["call_id", "tenant", "caller", "queue", "variables"];
        assert_eq!(
            json!(fields.map(|name| &event["data"][name])),
            json!(["00000000000000ab", "main", caller, null, { "order": caller }])
        );
    }
}
