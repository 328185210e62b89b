//! Describes the requests that webhooks send. The crate `history-db` builds their bodies, and the
//! end-to-end test of the REST API checks real deliveries against this description.

use anyhow::Context as _;
use api_types::WebhookEventType;
use serde_json::{Map, Value, json};

use super::{
    content,
    schemas::{Schemas, described, map, nullable, object, pascal_case, tagged_union},
};
use crate::rest_api::{RestApi, http_input::JSON};

/// The `data` of an event, besides `tenant`.
struct Payload {
    /// The name of its schema.
    name: &'static str,
    /// Each property, with the protobuf field that has its type and its description. The name of a
    /// property that can be null ends in `?`.
    properties: &'static [(&'static str, &'static str)],
}

const CALL: Payload = Payload {
    name: "CallEventData",
    properties: &[
        ("call_id", "CallEventRecord.call"),
        ("direction?", "CallEventRecord.direction"),
        ("caller?", "CallEventRecord.caller"),
        ("caller_e164?", "CallEventRecord.caller_normal"),
        ("number?", "CallEventRecord.number"),
        ("queue?", "CallEventRecord.queue"),
        ("agent?", "CallEventRecord.agent"),
        ("sip_call_id?", "CallEventRecord.sip_call_id"),
        ("variables", "ContactRecord.variables"),
    ],
};

const ENDED_CALL: Payload = Payload {
    name: "CallEndedEventData",
    properties: &[
        ("call_id", "ContactRecord.call_id"),
        ("direction", "ContactRecord.direction"),
        ("caller?", "ContactRecord.caller"),
        ("caller_e164?", "ContactRecord.caller_e164"),
        ("number?", "ContactRecord.number"),
        ("queue?", "ContactRecord.queue"),
        ("agent?", "ContactRecord.agent"),
        ("team?", "ContactRecord.team"),
        ("sip_call_id?", "ContactRecord.sip_call_id"),
        ("outcome", "ContactRecord.outcome"),
        ("result", "ContactRecord.result"),
        ("ended_by?", "CallRecord.ended_by"),
        ("drop_cause?", "ContactRecord.drop_cause"),
        ("started_at", "ContactRecord.started_at_ms"),
        ("answered_at?", "ContactRecord.answered_at_ms"),
        ("ended_at", "ContactRecord.ended_at_ms"),
        ("duration_ms", "ContactRecord.duration_ms"),
        ("wait_ms", "ContactRecord.wait_ms"),
        ("talk_ms", "ContactRecord.talk_ms"),
        ("hold_ms", "ContactRecord.hold_ms"),
        ("transfers", "ContactRecord.transfers"),
        ("callback", "ContactRecord.callback"),
        ("variables", "ContactRecord.variables"),
    ],
};

const AGENT_STATE: Payload = Payload {
    name: "AgentStateEventData",
    properties: &[
        ("call_id?", "AgentRecord.call"),
        ("agent", "AgentRecord.agent"),
        ("team?", "AgentRecord.team"),
        ("state", "AgentRecord.to"),
        ("previous_state", "AgentRecord.from"),
        ("reason?", "AgentRecord.reason"),
    ],
};

const DISPOSITION: Payload = Payload {
    name: "DispositionEventData",
    properties: &[
        ("call_id", "ResultRecord.call"),
        ("agent", "ResultRecord.agent"),
        ("team?", "ResultRecord.team"),
        ("disposition?", "ResultRecord.result"),
        ("note?", "ResultRecord.note"),
        ("answers", "UpdatedDisposition.answers"),
    ],
};

const VOICEMAIL: Payload = Payload {
    name: "VoicemailEventData",
    properties: &[
        ("call_id", "MessageRecord.call"),
        ("voicemail_id", "MessageInfo.id"),
        ("caller?", "MessageRecord.caller"),
        ("queue?", "MessageRecord.queue"),
        ("agent?", "MessageRecord.agent"),
        ("duration_ms", "MessageRecord.length_ms"),
        ("state", "MessageRecord.state"),
        ("claimed_by?", "MessageRecord.taken_by"),
    ],
};

const RECORDING: Payload = Payload {
    name: "RecordingEventData",
    properties: &[
        ("call_id", "CallRecording.call_id"),
        ("recording_id", "CallRecording.id"),
        ("direction?", "CallRecording.direction"),
        ("queue?", "Transcript.queue"),
        ("agent?", "ContactRecord.agent"),
        ("started_at", "CallRecording.started_at_ms"),
        ("duration_ms", "CallRecording.duration_ms"),
        ("gap_ms", "MissedRecording.gap_ms"),
        ("format", "CallRecording.format"),
        ("size_bytes", "CallRecording.size_bytes"),
        ("sha256", "CallRecording.sha256"),
    ],
};

const TRANSCRIPT: Payload = Payload {
    name: "TranscriptEventData",
    properties: &[
        ("call_id", "Transcript.call_id"),
        ("source", "Transcript.source"),
        ("recording_id?", "Transcript.recording_id"),
        ("voicemail_id?", "Transcript.voicemail_id"),
        ("queue?", "Transcript.queue"),
        ("agent?", "Transcript.agent"),
        ("started_at", "Transcript.started_at_ms"),
        ("language?", "Transcript.language"),
        ("categories", "Transcript.categories"),
    ],
};

const SMS: Payload = Payload {
    name: "SmsEventData",
    properties: &[
        ("call_id?", "SmsMessage.call_id"),
        ("message_id", "SmsMessage.id"),
        ("number?", "SmsMessage.number"),
        ("local_number?", "SmsMessage.local_number"),
        ("text?", "SmsMessage.text"),
        ("state", "SmsMessage.state"),
        ("intent?", "SmsMessage.intent"),
        ("error?", "SmsMessage.error"),
        ("provider?", "SmsMessage.provider"),
        ("campaign?", "SmsMessage.campaign"),
    ],
};

const CONVERSATION_MESSAGE: Payload = Payload {
    name: "ConversationMessageEventData",
    properties: &[
        ("conversation_id", "Conversation.id"),
        ("inbox", "Conversation.inbox"),
        ("channel", "Conversation.channel"),
        ("queue?", "Conversation.queue"),
        ("customer", "Conversation.customer"),
        ("subject?", "Conversation.subject"),
        ("number", "ConversationMessage.number"),
        ("message_id", "ConversationMessage.id"),
        ("author?", "ConversationMessage.author"),
        ("text?", "ConversationMessage.text"),
        ("attachments", "ConversationMessage.attachments"),
    ],
};

const CONVERSATION_STATE: Payload = Payload {
    name: "ConversationStateEventData",
    properties: &[
        ("conversation_id", "ConversationEventRecord.conversation"),
        ("inbox", "ConversationEventRecord.inbox"),
        ("channel", "ConversationEventRecord.channel"),
        ("state", "ConversationEventRecord.state"),
        ("previous_state?", "ConversationEventRecord.previous_state"),
        ("reason?", "ConversationEventRecord.reason"),
        ("queue?", "ConversationEventRecord.queue"),
        ("agent?", "ConversationEventRecord.agent"),
        ("team?", "ConversationEventRecord.team"),
    ],
};

const CAMPAIGN_STATE: Payload = Payload {
    name: "CampaignStateEventData",
    properties: &[
        ("campaign", "CampaignInfo.name"),
        ("state", "CampaignInfo.state"),
        ("previous_state", "CampaignInfo.state"),
        ("reason?", "CampaignInfo.pause_reason"),
    ],
};

const CAMPAIGN_ATTEMPT: Payload = Payload {
    name: "CampaignAttemptEventData",
    properties: &[
        ("call_id", "CampaignAttemptInfo.call_id"),
        ("campaign", "CampaignAttemptInfo.campaign"),
        ("contact_id", "CampaignAttemptInfo.contact_id"),
        ("number?", "CampaignAttemptInfo.number"),
        ("outcome", "CampaignAttemptInfo.outcome"),
        ("agent?", "CampaignAttemptInfo.agent"),
        ("sip_status?", "CampaignAttemptInfo.sip_status"),
        ("dialled_at?", "CampaignAttemptInfo.dialled_at_ms"),
        ("answered_at?", "CampaignAttemptInfo.answered_at_ms"),
        ("variables", "CampaignAttemptInfo.answers"),
    ],
};

const ALERT: Payload = Payload {
    name: "AlertEventData",
    properties: &[
        ("queue?", "AlertRecord.queue"),
        ("agent?", "AlertRecord.agent"),
        ("metric", "AlertRecord.metric"),
        ("severity", "AlertRecord.severity"),
        ("value", "AlertRecord.value"),
        ("threshold", "AlertRecord.threshold"),
        ("raised_at", "AlertRecord.raised_at_ms"),
        ("call_id?", "EmergencyCall.call"),
        ("categories?", "CategoryMatch.categories"),
        ("emergency_number?", "EmergencyCall.number"),
        ("location?", "EmergencyCall.location"),
        ("callback_number?", "EmergencyCall.callback_number"),
    ],
};

const AUDIT: Payload = Payload {
    name: "AuditEventData",
    properties: &[
        ("number", "AuditEntry.number"),
        ("user?", "AuditEntry.user"),
        ("role?", "AuditEntry.role"),
        ("method", "AuditEntry.method"),
        ("subject?", "AuditEntry.subject"),
        ("outcome?", "AuditEntry.outcome"),
        ("request_number?", "Audit.of"),
        ("client_address?", "AuditEntry.client_address"),
    ],
};

/// The event that `POST /webhooks/{name}/test` sends, and that no webhook subscribes to.
const TEST_EVENT: (&str, (&str, Payload)) =
    ("webhook.test", ("An admin tested the webhook. The call is made up.", CALL));

/// The request headers, each with whether it is always present.
const HEADERS: [(&str, bool, &str); 5] = [
    ("webhook-id", true, "The event's ID. A repeated delivery has the same ID, so skip known IDs."),
    ("webhook-timestamp", true, "The time of this attempt, in seconds since 1970."),
    (
        "webhook-signature",
        true,
        "`v1,` and the HMAC-SHA256 of `ID.TIMESTAMP.BODY` in Base64, as Standard Webhooks defines \
         it. While a key is rotated, there is one signature for each key, separated by spaces.",
    ),
    ("Authorization", false, "The value that was set for the webhook, if any."),
    ("traceparent", false, "The W3C trace context, if the worker exports traces."),
];

/// Returns when an event is sent, and its payload.
const fn definition(event_type: WebhookEventType) -> (&'static str, Payload) {
    use WebhookEventType as Type;

    match event_type {
        Type::CallOffered => ("A call arrived, or an agent placed it.", CALL),
        Type::CallRinging => ("An agent's phone started ringing.", CALL),
        Type::CallAnswered => ("An agent was connected.", CALL),
        Type::CallEnded => ("A call ended.", ENDED_CALL),
        Type::AgentStateChanged => ("An agent's state changed.", AGENT_STATE),
        Type::DispositionSet => {
            ("An agent saved a disposition, a note or script answers.", DISPOSITION)
        }
        Type::VoicemailCreated => ("A caller left a voicemail.", VOICEMAIL),
        Type::VoicemailUpdated => ("A voicemail was claimed, completed or deleted.", VOICEMAIL),
        Type::RecordingReady => {
            ("A call recording can be played, or late audio was added to it.", RECORDING)
        }
        Type::TranscriptReady => ("A call recording or a voicemail was transcribed.", TRANSCRIPT),
        Type::SmsReceived => ("A customer sent a text message.", SMS),
        Type::SmsUpdated => ("An outbound text message was sent, was delivered or failed.", SMS),
        Type::ConversationMessageReceived => {
            ("A customer wrote in a conversation.", CONVERSATION_MESSAGE)
        }
        Type::ConversationReplyCreated => (
            "An agent or an API client replied. For an API inbox, send the reply to the customer.",
            CONVERSATION_MESSAGE,
        ),
        Type::ConversationStateChanged => {
            ("A conversation's state, queue or agent changed.", CONVERSATION_STATE)
        }
        Type::CampaignStateChanged => {
            ("A campaign was started, paused or stopped, or it finished.", CAMPAIGN_STATE)
        }
        Type::CampaignAttemptEnded => {
            ("A campaign's attempt to reach a contact ended.", CAMPAIGN_ATTEMPT)
        }
        Type::AlertRaised => (
            "A value of a queue or an agent reached its threshold, an agent dialled an emergency number, or a live transcript matched a category.",
            ALERT,
        ),
        Type::AlertEscalated => ("A warning became critical.", ALERT),
        Type::AlertResolved => ("The value of an alert returned to normal.", ALERT),
        Type::AuditRecorded => ("A record was written to the tenant's audit log.", AUDIT),
    }
}

/// Returns the `webhooks` of the OpenAPI document. It defines `WebhookEvent`, and the schema of each
/// type of event, such as `CallEndedEvent`.
pub(super) fn describe(api: &RestApi, schemas: &mut Schemas<'_>) -> anyhow::Result<Value> {
    let (mut webhooks, mut variants) = (json!({}), Vec::new());
    let events =
        WebhookEventType::ALL.map(|event_type| (event_type.name(), definition(event_type)));
    for (event_type, (summary, payload)) in events.into_iter().chain([TEST_EVENT]) {
        let data = data_schema(api, schemas, &payload)?;
        let data = schemas.define(payload.name, data);
        let name = format!("{}Event", pascal_case(event_type));
        let body = schemas.define(&name, described(envelope(event_type, data), summary));
        webhooks[event_type]["post"] = operation(event_type, summary, body);
        variants.push((event_type, name));
    }
    let text =
        "The body of a webhook request. A webhook receives only the types that it subscribes to.";
    schemas.define("WebhookEvent", described(tagged_union("type", &variants), text));
    Ok(webhooks)
}

fn data_schema(
    api: &RestApi,
    schemas: &mut Schemas<'_>,
    payload: &Payload,
) -> anyhow::Result<Value> {
    let no_call = "Always null, because the event concerns no call.";
    let mut properties: Map<String, Value> = map([
        ("tenant", json!({ "type": "string", "description": "The tenant's name." })),
        ("call_id", json!({ "type": "null", "description": no_call })),
    ]);
    for (name, source) in payload.properties {
        let field = api.field(source).with_context(|| format!("{source} is not defined"))?;
        let schema = schemas.output(field);
        let (name, schema) = match name.strip_suffix('?') {
            Some(name) => (name, with_null_for_empty(schema)),
            None => (*name, schema),
        };
        properties.insert(name.to_owned(), schema);
    }
    Ok(object(properties))
}

/// Allows null, which events have where the REST API has an empty string or 0.
fn with_null_for_empty(schema: Value) -> Value {
    let text = schema["description"].as_str().unwrap_or_default();
    let text = text.replace("is empty", "is null").replace("or 0", "or null");
    described(nullable(schema), &text)
}

fn envelope(event_type: &str, data: Value) -> Value {
    let text = "The type of the event.";
    let time = "When the event occurred.";
    let mut schema = object(map([
        ("type", json!({ "type": "string", "const": event_type, "description": text })),
        ("timestamp", json!({ "type": "string", "format": "date-time", "description": time })),
        ("data", data),
    ]));
    let text = "The ID of the OpenTelemetry trace. It is present if the worker exports traces.";
    schema["properties"]["trace_id"] = json!({ "type": "string", "description": text });
    schema
}

fn operation(event_type: &str, summary: &str, body: Value) -> Value {
    let headers = HEADERS.map(|(name, is_required, text)| {
        let schema = json!({ "type": "string" });
        json!({ "name": name, "in": "header", "required": is_required, "description": text, "schema": schema })
    });
    json!({
        "operationId": format!("on_{}", event_type.replace('.', "_")),
        "summary": summary,
        "tags": ["webhook-events"],
        "security": [],
        "parameters": headers,
        "requestBody": { "required": true, "content": content(JSON, body) },
        "responses": {
            "2XX": { "description": "The event was delivered." },
            "410": { "description": "The webhook is suspended until it is enabled again." },
            "default": { "description": "The event is retried for three days, and `Retry-After` is honoured." },
        },
    })
}
