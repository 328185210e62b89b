//! Describes CDRs and events as human-readable lines of text.

use std::collections::BTreeSet;

use api_types::erasure::is_external_party;
use proto::v1::{
    AgentRecord, Audit, AuditRecord, CallEventKind, CallEventRecord, CallPart, CallRecord,
    CampaignAttemptRecord, Candidate, DecisionRecord, DispositionRecord, DoNotCallRecord,
    IntervalRecord, MailRecord, RecognitionOutcome, Record, RecordingRecord, StepRecord,
    TransferRecord, Utterance, VoicemailRecord, record::Kind,
};

use super::{
    attempt_outcome, call_outcome_name,
    conversation_records::{describe_conversation_contact, describe_conversation_event},
    recognition_outcome_name, stage_name, variables, word_or_unknown,
};
use crate::{
    call_statistics::{counts_or_zero, summarize_counts},
    json_output::format_id,
    output_rendering::{format_duration, non_empty, non_zero, time_of_day},
    time_zone::format_timestamp,
};

/// Counts the different parties of a call that had several conversations.
fn describe_parties(call: &CallRecord, last: &str) -> String {
    let parties: BTreeSet<&str> = call.parts.iter().map(|part| part.agent.as_str()).collect();
    let noun = if parties.iter().any(|it| is_external_party(it)) { "parties" } else { "agents" };
    match parties.len() {
        1 => format!("{last} {} times", call.parts.len()),
        several => format!("{several} {noun}, last to {last}"),
    }
}

/// Describes a record. The first line says what happened, and the other lines give details.
pub(crate) fn describe_record(record: &Record) -> Vec<String> {
    let Some(kind) = &record.kind else {
        return vec!["unknown record type; upgrade cordctl to read it".to_owned()];
    };
    let line = match kind {
        Kind::Decision(decision) => return describe_decision(decision),
        Kind::Call(call) => return describe_call(call),
        Kind::Sound(quality) => return super::leg_descriptions::describe_leg(quality),
        Kind::ConversationEvent(event) => return describe_conversation_event(event),
        Kind::ConversationContact(contact) => return describe_conversation_contact(contact),
        Kind::Agent(change) => describe_agent_state(change),
        Kind::CallEvent(event) => describe_call_event(event),
        Kind::Recording(recording) => describe_recording(recording),
        Kind::Transfer(transfer) => describe_transfer(transfer),
        Kind::Result(DispositionRecord { agent, answers_only: true, .. }) => {
            format!("{agent} saved the script answers")
        }
        Kind::Result(DispositionRecord { agent, result, note, .. }) => {
            let details: Vec<_> =
                [result.as_str(), note].into_iter().filter_map(non_empty).collect();
            format!("{agent} set the disposition: {}", details.join(", "))
        }
        Kind::Message(voicemail) => describe_voicemail(voicemail),
        Kind::Mail(email) => describe_email(email),
        Kind::SmsRequest(sms) => format!("requested the SMS {}", sms.template),
        Kind::CampaignAttempt(attempt) => describe_attempt(attempt),
        Kind::DoNotCall(DoNotCallRecord { number, source, .. }) => {
            format!("{number} was added to the do-not-call list by a {source}")
        }
        Kind::Alert(alert) => format!(
            "alert {} for {}{}: {}, {}",
            alert.event().word(),
            alert.queue,
            alert.agent,
            alert.metric().word(),
            alert.severity().word()
        ),
        Kind::PermitWatermark(_) => "unused dial permits expired".to_owned(),
        Kind::Interval(interval) => describe_interval(interval),
        Kind::Audit(entry) => describe_audit_entry(entry),
    };
    vec![line]
}

/// Describes the IVR steps of a CDR at which the caller spoke.
pub(crate) fn describe_spoken_steps(record: &Record) -> Vec<String> {
    let Some(Kind::Call(call)) = &record.kind else { return Vec::new() };
    let spoken = call.steps.iter().filter(|step| !step.utterances.is_empty());
    spoken.map(describe_step).collect()
}

fn describe_voicemail(voicemail: &VoicemailRecord) -> String {
    let VoicemailRecord { message, queue, agent, .. } = voicemail;
    let mailbox = if queue.is_empty() { agent } else { queue };
    let by = non_empty(&voicemail.taken_by).map(|agent| format!(" by {agent}")).unwrap_or_default();
    match word_or_unknown(voicemail.state().word()) {
        "new" => format!(
            "new voicemail {message} for {mailbox}, length {}",
            format_duration(voicemail.length_ms)
        ),
        state => format!("voicemail {message} for {mailbox}: {state}{by}"),
    }
}

fn describe_email(email: &MailRecord) -> String {
    let MailRecord { message, to, .. } = email;
    let state = email.state().word();
    let why = non_empty(&email.why).map(|why| format!(", {why}")).unwrap_or_default();
    format!("e-mail for voicemail {message} to {to}: {state}{why}")
}

pub(super) fn describe_decision(decision: &DecisionRecord) -> Vec<String> {
    let DecisionRecord { queue, position, .. } = decision;
    let place =
        format!("position {position} in {queue}, waited {}", format_duration(decision.waited_ms));
    let mut lines = vec![match non_empty(&decision.chosen) {
        Some(agent) => format!("offered to {agent}{} ({place})", describe_cause(decision)),
        None => format!("not offered to any agent ({place})"),
    }];
    if !decision.also.is_empty() {
        lines.push(format!("also rang: {}", decision.also.join(", ")));
    }

    let required_skills =
        non_empty(&decision.skills).map(|skills| format!("required skills {skills}"));
    let tier = non_zero(decision.tier).map(|tier| format!("tier {tier}"));
    let cluster_version =
        (decision.rules > 0).then(|| format!("cluster version {}", decision.rules));
    let attributes: Vec<String> =
        [required_skills, tier, cluster_version].into_iter().flatten().collect();
    if !attributes.is_empty() {
        lines.push(attributes.join(", "));
    }

    if !decision.candidates.is_empty() {
        let ranked: Vec<_> = decision
            .candidates
            .iter()
            .map(|candidate| describe_candidate(decision, candidate))
            .collect();
        let shown = u32::try_from(ranked.len()).unwrap_or(u32::MAX);
        let more = match decision.candidates_total.saturating_sub(shown) {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        lines.push(format!("candidates, best first: {}{more}", ranked.join(", ")));
    }
    if let Some(tie_break) = non_empty(&decision.tie_break) {
        lines.push(format!("tie broken by: {tie_break}"));
    }
    if !decision.exclusions.is_empty() {
        let excluded: Vec<_> = decision
            .exclusions
            .iter()
            .map(|it| format!("{} {}", it.agents, exclusion_label(&it.reason)))
            .collect();
        lines.push(format!("excluded agents: {}", excluded.join(", ")));
    }
    lines
}

fn describe_cause(decision: &DecisionRecord) -> String {
    match non_empty(decision.cause.as_str()) {
        None => format!(" by {}", decision.strategy),
        Some("sticky") => " by sticky routing".to_owned(),
        Some("direct") => " as a direct call".to_owned(),
        Some("previous-agent") => " as the conversation's previous agent".to_owned(),
        Some("transfer") => " as the target of a transfer".to_owned(),
        Some("pull") => " by manual assignment".to_owned(),
        Some("chooser") => " by the external routing service".to_owned(),
        Some("callback") => " as a callback".to_owned(),
        Some(other) => format!(" because of {other}"),
    }
}

fn describe_candidate(decision: &DecisionRecord, candidate: &Candidate) -> String {
    let Candidate { agent, figure } = candidate;
    match decision.strategy.as_str() {
        "longest-idle" => format!("{agent} (idle {})", format_duration(*figure)),
        _ => format!("{agent} ({figure})"),
    }
}

/// Converts the code for why an agent was not eligible for a call into readable text, such as
/// "without the required skills" for `skills`.
fn exclusion_label(reason: &str) -> &str {
    match reason {
        "not-wanted" => "not the requested agent",
        "sent-it-on" => "who transferred this call",
        "tier-closed" => "in a tier that is not open yet",
        "held-back" => "kept free for a more urgent channel",
        "at-capacity" => "without free capacity",
        "skills" => "without the required skills",
        other => other,
    }
}

fn describe_agent_state(change: &AgentRecord) -> String {
    let AgentRecord { agent, from, to, .. } = change;
    let reason = non_empty(&change.reason).map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("{agent}: {from} -> {to}{reason}, after {}", format_duration(change.spent_ms))
}

/// Describes how the call ended, its IVR steps and the period that each agent spent on it.
pub(crate) fn describe_call(call: &CallRecord) -> Vec<String> {
    let by = match non_empty(call.ended_by.as_str()) {
        None => String::new(),
        Some("system") => " automatically".to_owned(),
        Some(by) => format!(" by {by}"),
    };
    let offers = match call.offers {
        0 if !call.made_by.is_empty() => String::new(),
        0 => ", not offered to any agent".to_owned(),
        1 => ", offered once".to_owned(),
        offers => format!(", offered {offers} times"),
    };

    let talked = non_zero(call.answered_ms).map(|answered| {
        let agent = non_empty(call.agent.as_str()).unwrap_or("an agent");
        // Show the talk time only if a single agent handled the call. With several agents, each
        // one's talk time is listed on its own line instead.
        match call.parts.len() {
            0 | 1 => format!(
                ", talked to {agent} for {}",
                format_duration(call.ended_ms.saturating_sub(answered))
            ),
            _ => format!(", talked to {}", describe_parties(call, agent)),
        }
    });
    let mut lines = vec![format!(
        "ended{by}: {}{offers}{}",
        call_outcome_name(call.outcome()),
        talked.unwrap_or_default()
    )];

    lines.extend(non_empty(call.drop_cause().word()).map(|cause| format!("dropped: {cause}")));
    lines.extend(call.notices.iter().cloned());

    let waited =
        non_zero(call.waited_ms).map(|ms| format!("waited {} in queue", format_duration(ms)));
    let priority = (call.priority > 0).then(|| format!("priority {}", call.priority));
    let required_skills = non_empty(&call.skills).map(|skills| format!("required skills {skills}"));
    let callback_label = call.callback.then(|| "callback".to_owned());
    let placed_by = non_empty(&call.made_by).map(|agent| format!("placed by {agent}"));
    let requested_by =
        non_empty(&call.requested_by).map(|name| format!("requested through the API by {name}"));
    let closed =
        non_empty(&call.closed_by).map(|schedule| format!("queue closed by schedule {schedule}"));
    let region = non_empty(&call.region).map(|region| format!("region {region}"));
    let attributes: Vec<String> = [
        region,
        waited,
        priority,
        required_skills,
        callback_label,
        placed_by,
        requested_by,
        closed,
    ]
    .into_iter()
    .flatten()
    .collect();
    if !attributes.is_empty() {
        lines.push(attributes.join(", "));
    }

    lines.extend(call.steps.iter().map(describe_step));
    if !call.kept.is_empty() {
        let pairs: Vec<String> =
            variables(&call.kept).iter().map(|(name, value)| format!("{name}: {value}")).collect();
        lines.push(format!("IVR variables: {}", pairs.join(", ")));
    }
    lines.extend(call.parts.iter().map(describe_part));
    lines
}

fn describe_step(step: &StepRecord) -> String {
    let said: String =
        step.utterances.iter().map(|it| format!(", {}", describe_utterance(it))).collect();
    let verb = if said.is_empty() { "pressed" } else { "chose" };
    let pressed =
        non_empty(&step.pressed).map(|keys| format!(", {verb} {keys}")).unwrap_or_default();
    let error = non_empty(&step.speech_error).map(|why| format!(", {why}")).unwrap_or_default();
    format!(
        "flow {}, step {}: {}{said}{pressed}{error}",
        step.flow,
        step.step,
        time_of_day(step.from_ms)
    )
}

fn describe_part(part: &CallPart) -> String {
    let span = |what: &str, ms: u64| {
        if ms > 0 { format!(", {what} {}", format_duration(ms)) } else { String::new() }
    };
    let queue = non_empty(&part.queue).map(|queue| format!(" (queue {queue})")).unwrap_or_default();
    let from = time_of_day(part.from_ms);
    let until = time_of_day(part.until_ms);
    let lasted = format_duration(part.until_ms.saturating_sub(part.from_ms));
    let rang = span("rang", part.ring_ms);
    let held = span("on hold", part.hold_ms);
    format!("{}{queue}: {from} to {until}, {lasted}{rang}{held}", part.agent)
}

fn describe_transfer(transfer: &TransferRecord) -> String {
    let TransferRecord { kind, target, result, .. } = transfer;
    let by = non_empty(&transfer.agent).map(|agent| format!("{agent}: ")).unwrap_or_default();
    let kind = match kind.as_str() {
        "blind" => "blind transfer",
        "consult" => "consultation",
        other => other,
    };
    format!("{by}{kind} to {target}: {result}")
}

fn describe_attempt(attempt: &CampaignAttemptRecord) -> String {
    let CampaignAttemptRecord { campaign, number, .. } = attempt;
    let stage = stage_name(attempt.stage());
    let outcome =
        attempt_outcome(attempt).map(|outcome| format!(": {outcome}")).unwrap_or_default();
    let reason =
        non_empty(&attempt.reason).map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("campaign {campaign}: attempt to call {number} {stage}{outcome}{reason}")
}

fn describe_call_event(event: &CallEventRecord) -> String {
    let CallEventRecord { caller, number, .. } = event;
    let direction = event.direction().word();
    let agent = non_empty(event.agent.as_str()).unwrap_or("an agent");
    let queue = non_empty(&event.queue).map(|it| format!(" (queue {it})")).unwrap_or_default();
    match event.kind() {
        CallEventKind::Offered if caller.is_empty() => {
            format!("new {direction} call to {number}{queue}")
        }
        CallEventKind::Offered => format!("new {direction} call from {caller} to {number}{queue}"),
        CallEventKind::Ringing => format!("ringing {agent}{queue}"),
        CallEventKind::Answered => format!("connected to {agent}{queue}"),
        CallEventKind::Unspecified => "unknown call event; upgrade cordctl to read it".to_owned(),
    }
}

/// Returns a description such as `said "my invoice" (match: billing)`.
fn describe_utterance(utterance: &Utterance) -> String {
    let text = &utterance.text;
    let outcome = recognition_outcome_name(utterance.outcome());
    let verb = if utterance.is_confirmation { "answered" } else { "said" };
    match non_empty(&utterance.intent) {
        _ if outcome == recognition_outcome_name(RecognitionOutcome::EngineFailed) => {
            "the STT engine failed or timed out (the nodes and workers log why)".to_owned()
        }
        _ if text.is_empty() => format!("nothing was recognised ({outcome})"),
        Some(intent) => format!("{verb} \"{text}\" ({outcome}: {intent})"),
        None => format!("{verb} \"{text}\" ({outcome})"),
    }
}

fn describe_recording(record: &RecordingRecord) -> String {
    let recording = format_id(record.recording);
    match record.ended_at_ms {
        0 => format!("recording {recording} started (trigger: {})", record.trigger),
        _ if record.discard => {
            format!("recording {recording} discarded, because the caller refused consent")
        }
        ended_at_ms => {
            let length = format_duration(ended_at_ms.saturating_sub(record.started_at_ms));
            format!("recording {recording} ended after {length}")
        }
    }
}

fn describe_audit_entry(record: &AuditRecord) -> String {
    let Audit { who, role, method, subject, outcome, of, .. } =
        record.what.clone().unwrap_or_default();
    let number = record.number;
    if outcome.is_empty() {
        return format!("audit {number}: {who} ({role}) requested {method}, {subject}");
    }
    let request = non_zero(of).map(|of| format!(" (result of entry {of})")).unwrap_or_default();
    format!("audit {number}: {method} by {who} ({role}), {subject}: {outcome}{request}")
}

fn describe_interval(interval: &IntervalRecord) -> String {
    let [from, until] = [interval.from_ms, interval.until_ms].map(format_timestamp);
    let counts = summarize_counts(counts_or_zero(&interval.counts));
    format!("{} {}, {from} to {until}: {counts}", interval.subject, interval.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn step_lists_its_utterances_in_order() {
        let utterance = |text: &str, outcome: RecognitionOutcome, intent: &str| Utterance {
            text: text.to_owned(),
            outcome: outcome.into(),
            intent: intent.to_owned(),
            is_confirmation: intent == "yes",
        };
        let utterances = vec![
            utterance("", RecognitionOutcome::NoSpeech, ""),
            utterance("building", RecognitionOutcome::Uncertain, "billing"),
            utterance("yeah", RecognitionOutcome::Match, "yes"),
        ];
        let step = StepRecord { pressed: "billing".to_owned(), utterances, ..Default::default() };
        let line = describe_step(&step);
        let expected = ", nothing was recognised (no-speech), said \"building\" (uncertain: \
                        billing), answered \"yeah\" (match: yes), chose billing";
        assert!(line.ends_with(expected), "{line}");
    }
}
