//! Defines the JSON form of the call detail records (CDRs) and events that `cordctl records`
//! prints. `record_descriptions` has their text form.

mod conversation_records;
mod leg_descriptions;
mod record_descriptions;

use std::collections::BTreeMap;

use proto::mos;
use proto::v1::{
    AgentRecord, AlertRecord, AttemptStage, AuditRecord, CallEventRecord, CallLegRecord,
    CallOutcome, CallPart, CallRecord, CallSegment, CallVariable, CampaignAttemptRecord, Candidate,
    CategoryMatch, DecisionRecord, DispositionRecord, DoNotCallRecord, EmergencyCall, Exclusion,
    IntervalRecord, MailRecord, MediaQualityRecord, RecognitionOutcome, Record, RecordingRecord,
    RecordingSpan, RtpStatistics, SipLadderStep, SmsRequestRecord, StepRecord, SurveyAnswer,
    TransferRecord, Utterance, Visit, VoicemailRecord, Work, record::Kind,
};

use crate::{
    call_statistics::counts_or_zero,
    json_output::{Json, ToJson, impl_to_json, json_object},
    output_rendering::{non_empty, non_zero},
};
pub(crate) use record_descriptions::{describe_call, describe_record, describe_spoken_steps};

impl_to_json! { Record as it => at_ms, body: Flatten = record_body(it) }

impl_to_json! { DecisionRecord =>
    call: Hex, queue, strategy, chosen: Nullable, also, candidates, candidates_total, exclusions,
    waited_ms, position, tie_break: Nullable, tier: Nullable, skills: Nullable, cause: Nullable,
    rules,
}

impl_to_json! { Candidate => agent, figure }

impl_to_json! { Exclusion => reason, agents }

impl_to_json! { AgentRecord as it =>
    agent, from, to, reason: Nullable, call: NullableHex, spent_ms, team: Nullable,
    wrap_up: OmitEmpty = it.wrap_up.as_deref(),
}

impl_to_json! { CallRecord as it =>
    call: NullableHex, number, caller, caller_normal: Nullable, queue: Nullable, agent: Nullable,
    offered_at_ms: Nullable = it.offered_ms, answered_at_ms: Nullable = it.answered_ms,
    ended_at_ms = it.ended_ms, outcome = call_outcome_name(it.outcome()), ended_by: Nullable,
    offers, gateway: Nullable, waited_ms, priority, callback, made_by: Nullable,
    closed_by: Nullable, team: Nullable, region: Nullable, skills: Nullable, parts, steps,
    kept = variables(&it.kept), language: Nullable, sip_call_id: Nullable,
    direction: Nullable = it.direction().word(), segments, segments_omitted,
    recording_missed_reason: Nullable, surveys, requested_by: OmitEmpty, notices: OmitEmpty,
    drop_cause: OmitEmpty = it.drop_cause().word(), work: OmitEmpty,
}

impl_to_json! { Work as it =>
    kind = it.kind().word(), agent, team: Nullable, queue: Nullable, until_ms, talk_ms, hold_ms,
    consult_ms, wrap_up_ms,
}

impl_to_json! { Visit as it =>
    outcome = it.outcome().word(), wait_ms, service_level: Nullable = it.service_level().word(),
    short_abandon, callback_wait_ms,
}

impl_to_json! { StepRecord =>
    flow, step, from_ms, pressed: Nullable, speech_error: OmitEmpty, utterances: OmitEmpty,
}

impl_to_json! { Utterance as it =>
    text, outcome = recognition_outcome_name(it.outcome()), intent: Nullable, is_confirmation,
}

impl_to_json! { CallPart =>
    agent, queue: Nullable, from_ms, until_ms, hold_ms, ring_ms, team: Nullable,
}

impl_to_json! { CallSegment as it =>
    kind = it.kind().word(), from_ms, until_ms, queue: Nullable, agent: Nullable, target: Nullable,
    result, within_threshold, short_abandon, requeued,
    announced_wait_ms: Nullable,
    announced_after_ms = (it.announced_wait_ms > 0).then_some(it.announced_after_ms),
    visit: OmitEmpty, offer_team: OmitEmpty,
}

impl_to_json! { SurveyAnswer => queue: Nullable, agent: Nullable, score, at_ms }

impl_to_json! { CallEventRecord as it =>
    call: Hex, kind = it.kind().word(), caller, caller_normal: Nullable, number, queue: Nullable,
    agent: Nullable, direction = it.direction().word(), sip_call_id: Nullable,
    variables = variables(&it.variables),
}

impl_to_json! { RecordingRecord =>
    recording: Hex, call: Hex, call_started_at_ms, started_at_ms, ended_at_ms: Nullable, trigger,
    direction, caller, caller_normal: Nullable, number, queues, agents, timeline, discard,
    spans_omitted,
}

impl_to_json! { RecordingSpan as it =>
    kind = it.kind().as_str_name().trim_start_matches("RECORDING_SPAN_KIND_").to_lowercase(),
    from_ms, until_ms, party: Nullable, channel: Nullable = it.channel().word(), leg: Nullable,
    detail: Nullable,
}

impl_to_json! { TransferRecord => call: Hex, agent: Nullable, kind, target, result }

impl_to_json! { DispositionRecord => call: Hex, agent, result, team: Nullable, note: Nullable }

impl_to_json! { VoicemailRecord as it =>
    message, call: Hex, queue: Nullable, agent: Nullable, caller, left_at_ms = it.left_ms,
    length_ms, state = word_or_unknown(it.state().word()), taken_by: Nullable, by: Nullable,
}

impl_to_json! { MailRecord as it =>
    message, call: Hex, to, state = it.state().word(), tries, why: Nullable,
}

impl_to_json! { SmsRequestRecord => call: Hex, to, template, provider, campaign }

impl_to_json! { CampaignAttemptRecord as it =>
    call: Hex = it.attempt, campaign, contact, number, stage = stage_name(it.stage()),
    outcome = attempt_outcome(it), reason: Nullable, agent: Nullable,
    accepted_at_ms: Nullable = it.accepted_ms, dialled_at_ms: Nullable = it.dialled_ms,
    answered_at_ms: Nullable = it.answered_ms, connected_at_ms: Nullable = it.connected_ms,
    ended_at_ms: Nullable = it.ended_ms, sip_status: Nullable, answers = variables(&it.answers),
    caller_id: Nullable,
}

impl_to_json! { DoNotCallRecord => call: Hex, number, source, campaign: Nullable, agent: Nullable }

impl_to_json! { AlertRecord as it =>
    event = it.event().word(), metric = it.metric().word(), severity = it.severity().word(),
    queue: Nullable, agent: Nullable, value, threshold, raised_at_ms,
    emergency_call: OmitEmpty = it.emergency_call.as_deref(),
    category_match: OmitEmpty = it.category_match.as_deref(),
}

impl_to_json! { CategoryMatch => call: Hex, categories }

impl_to_json! { EmergencyCall => call, number, location: Nullable, callback_number, dialled_at_ms }

impl_to_json! { RtpStatistics as it =>
    packets, lost = it.told.then_some(it.lost), jitter_ms = it.told.then_some(it.jitter_ms),
    late: OmitEmpty, mos: OmitEmpty = mos(it.mos_x100), worst_mos: OmitEmpty = mos(it.worst_mos_x100),
    worst_at_ms: OmitEmpty, no_audio_ms: OmitEmpty,
}

impl_to_json! { CallLegRecord as it =>
    number, role = it.role().word(), agent: Nullable, team: Nullable, trunk: Nullable,
    codec: Nullable, answered, ended_by = it.ended_by(), end_cause = it.end_cause().word(),
    sip_status: Nullable, q850_cause: Nullable, drop_cause: Nullable = it.drop_cause().word(),
    failovers, sip_messages, ended_at_ms,
}

impl_to_json! { SipLadderStep => at_ms, sent, method, status: Nullable, times }

impl ToJson for MediaQualityRecord {
    fn to_json(&self) -> Json {
        let quality = self.sound.unwrap_or_default();
        json_object! { quality =>
            call: Hex = self.call, party: Nullable = self.party,
            received = quality.received.unwrap_or_default(),
            sent = quality.sent.unwrap_or_default(), round_trip_ms: Nullable, unreached,
            measured_ms: OmitEmpty, leg: OmitEmpty = self.leg.as_deref(),
        }
    }
}

impl ToJson for AuditRecord {
    fn to_json(&self) -> Json {
        let entry = self.what.clone().unwrap_or_default();
        json_object! { entry =>
            number = self.number, who, role, method, subject, outcome: Nullable, of: Nullable, from,
            before = hex(&self.before), hash = hex(&self.hash),
        }
    }
}

impl_to_json! { IntervalRecord as it =>
    subject, name, from_ms, until_ms, team: Nullable, channel: OmitEmpty = if it.channel == 0 { "" } else { it.channel().word() },
    late: OmitEmpty, counts: Flatten = counts_or_zero(&it.counts),
}

/// Returns a record's `type` and the fields of that type.
pub(crate) fn record_body(record: &Record) -> Json {
    let no_fields = Json::Object(Vec::new());
    let (name, fields): (&str, &dyn ToJson) = match &record.kind {
        Some(Kind::Decision(it)) => ("decision", it),
        Some(Kind::Agent(it)) => ("agent", it),
        Some(Kind::Call(it)) => ("call", it),
        Some(Kind::CallEvent(it)) => ("call_event", it),
        Some(Kind::Recording(it)) => ("recording", it),
        Some(Kind::Transfer(it)) => ("transfer", it),
        Some(Kind::Sound(it)) => ("sound", it),
        Some(Kind::Result(it)) => ("result", it),
        Some(Kind::Message(it)) => ("message", it),
        Some(Kind::Mail(it)) => ("mail", it),
        Some(Kind::SmsRequest(it)) => ("sms_request", it),
        Some(Kind::CampaignAttempt(it)) => ("campaign_attempt", it),
        Some(Kind::DoNotCall(it)) => ("do_not_call", it),
        Some(Kind::Alert(it)) => ("alert", it),
        Some(Kind::ConversationEvent(it)) => ("conversation_event", &**it),
        Some(Kind::ConversationContact(it)) => ("conversation_contact", &**it),
        Some(Kind::Interval(it)) => ("interval", it),
        Some(Kind::Audit(it)) => ("audit", it),
        Some(Kind::PermitWatermark(_)) => ("permit_watermark", &no_fields),
        // A node of a newer release can send a type that this release does not know.
        None => ("unknown", &no_fields),
    };
    json_object! { record => type = name, fields: Flatten = fields }
}

/// Returns the ID of the call that a record belongs to.
pub(crate) fn record_call_id(record: &Record) -> Option<u64> {
    match record.kind.as_ref()? {
        Kind::Agent(AgentRecord { call, .. }) | Kind::Call(CallRecord { call, .. }) => {
            non_zero(*call)
        }
        Kind::Decision(DecisionRecord { call, .. })
        | Kind::CallEvent(CallEventRecord { call, .. })
        | Kind::Recording(RecordingRecord { call, .. })
        | Kind::Transfer(TransferRecord { call, .. })
        | Kind::Sound(MediaQualityRecord { call, .. })
        | Kind::Result(DispositionRecord { call, .. })
        | Kind::Message(VoicemailRecord { call, .. })
        | Kind::Mail(MailRecord { call, .. })
        | Kind::SmsRequest(SmsRequestRecord { call, .. })
        | Kind::CampaignAttempt(CampaignAttemptRecord { attempt: call, .. })
        | Kind::DoNotCall(DoNotCallRecord { call, .. }) => Some(*call),
        Kind::ConversationEvent(event) => Some(event.conversation),
        Kind::ConversationContact(contact) => Some(contact.conversation),
        Kind::PermitWatermark(_) | Kind::Interval(_) | Kind::Audit(_) | Kind::Alert(_) => None,
    }
}

/// Formats bytes as lowercase hex.
pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the name of an enum value, or `unknown` for one that is unset or from a newer release.
pub(crate) fn word_or_unknown(word: &'static str) -> &'static str {
    non_empty(word).unwrap_or("unknown")
}

/// Returns the name of an outcome in JSON and text output.
pub(crate) fn recognition_outcome_name(outcome: RecognitionOutcome) -> &'static str {
    non_empty(outcome.word()).unwrap_or(RecognitionOutcome::EngineFailed.word())
}

const fn call_outcome_name(outcome: CallOutcome) -> &'static str {
    match outcome {
        CallOutcome::Completed => "completed",
        CallOutcome::Abandoned => "abandoned",
        CallOutcome::Refused => "refused",
        CallOutcome::Failed => "failed",
        CallOutcome::Unspecified => "unknown",
    }
}

const fn stage_name(stage: AttemptStage) -> &'static str {
    match stage {
        AttemptStage::Unspecified => "",
        AttemptStage::Accepted => "accepted",
        AttemptStage::Dialled => "dialled",
        AttemptStage::Ended => "ended",
    }
}

/// Returns the outcome of a campaign attempt, which it has only once it has ended.
fn attempt_outcome(attempt: &CampaignAttemptRecord) -> Option<&'static str> {
    (attempt.stage() == AttemptStage::Ended).then(|| attempt.outcome().word())
}

/// Returns call variables sorted by name.
pub(crate) fn variables(variables: &[CallVariable]) -> BTreeMap<&str, &str> {
    variables.iter().map(|it| (it.name.as_str(), it.value.as_str())).collect()
}
