//! Derives the spans `ivr`, `waiting`, `ringing`, `talking` and `recording` from a call's CDR and
//! events.
//!
//! Every replica stores those records, so the spans are complete even if the call's gateway or the
//! Raft leader failed during the call. They cost nothing while the call is in progress.

use proto::v1::{CallOutcome, CallPart, CallRecord, DecisionRecord, Record, record::Kind};
use telemetry::{SpanAttributeValue, TraceSpan};

/// The agent states that follow ringing if the agent answers.
const ANSWERED_STATES: [&str; 3] = ["talking", "consulting", "held"];

/// A period of a call, in Unix milliseconds.
struct CallPhase {
    name: &'static str,
    from_ms: u64,
    until_ms: u64,
    attributes: Vec<(&'static str, SpanAttributeValue)>,
}

impl CallPhase {
    const fn new(name: &'static str, from_ms: u64, until_ms: u64) -> Self {
        Self { name, from_ms, until_ms, attributes: Vec::new() }
    }

    /// Adds an attribute, unless `text` is empty.
    fn with_text(mut self, key: &'static str, text: &str) -> Self {
        if !text.is_empty() {
            self.attributes.push((key, SpanAttributeValue::Text(text.to_owned())));
        }
        self
    }

    fn with_number(mut self, key: &'static str, number: u64) -> Self {
        self.attributes.push((key, SpanAttributeValue::Number(number)));
        self
    }
}

/// Returns the spans of a call's phases, in the order in which they start. `events` are the call's
/// other records, oldest first. As in the statistics, a caller waits until an agent answers, so
/// `ringing` overlaps `waiting`.
pub(super) fn phase_spans(call: &CallRecord, events: &[Record]) -> Vec<TraceSpan> {
    let mut phases = ringing(call, events);
    phases.extend(call.parts.iter().map(|part| {
        CallPhase::new("talking", part.from_ms, part.until_ms)
            .with_text("cordboard.queue", &part.queue)
            .with_number("cordboard.hold_ms", part.hold_ms)
    }));
    phases.extend(waiting(call, events));
    phases.extend(ivr_steps(call, &phases));
    phases.extend(events.iter().filter_map(recording));
    phases.sort_by_key(|phase| (phase.from_ms, std::cmp::Reverse(phase.until_ms)));
    let span = |phase: CallPhase| TraceSpan {
        name: phase.name.to_owned(),
        parent: call.call,
        start_us: phase.from_ms * 1_000,
        end_us: phase.until_ms * 1_000,
        attributes: phase.attributes,
        ..TraceSpan::default()
    };
    phases.into_iter().map(span).collect()
}

/// Returns the phase of the recording that an event ends, if it ends one.
fn recording(event: &Record) -> Option<CallPhase> {
    let Some(Kind::Recording(recording)) = &event.kind else { return None };
    (recording.ended_at_ms != 0).then(|| {
        CallPhase::new("recording", recording.started_at_ms, recording.ended_at_ms)
            .with_text("cordboard.recording", &format!("{:016x}", recording.recording))
    })
}

/// Returns one phase for each time that an agent's phone rang, answered or not, and one for each
/// other party who answered.
fn ringing(call: &CallRecord, events: &[Record]) -> Vec<CallPhase> {
    let phase = |until_ms: u64, ring_ms: u64, result: &str| {
        CallPhase::new("ringing", until_ms.saturating_sub(ring_ms), until_ms)
            .with_text("cordboard.result", result)
    };
    let (mut phases, mut answered_ms) = (Vec::new(), Vec::new());
    for event in events {
        let Some(Kind::Agent(change)) = &event.kind else { continue };
        if change.from == "reserved" {
            let answered = ANSWERED_STATES.contains(&change.to.as_str());
            answered_ms.extend(answered.then_some(event.at_ms));
            let result = if answered { "answered" } else { change.reason.as_str() };
            phases.push(phase(event.at_ms, change.spent_ms, result));
        }
    }
    let others =
        call.parts.iter().filter(|part| part.ring_ms > 0 && !answered_ms.contains(&part.from_ms));
    phases.extend(others.map(|part| phase(part.from_ms, part.ring_ms, "answered")));
    phases
}

/// Returns one phase for each wait that ended with an answer, and one for the rest of the CDR's
/// waiting time.
fn waiting(call: &CallRecord, events: &[Record]) -> Vec<CallPhase> {
    let decisions: Vec<(u64, &DecisionRecord)> = events
        .iter()
        .filter_map(|event| match &event.kind {
            Some(Kind::Decision(decision)) => Some((event.at_ms, decision)),
            _ => None,
        })
        .collect();
    let phase = |from_ms, until_ms, queue: &str| {
        CallPhase::new("waiting", from_ms, until_ms).with_text("cordboard.queue", queue)
    };
    let (mut phases, mut rest_ms, mut earliest_ms) = (Vec::new(), call.waited_ms, call.offered_ms);
    for part in &call.parts {
        let offer = decisions.iter().rfind(|(at_ms, decision)| {
            (earliest_ms..=part.from_ms).contains(at_ms) && is_offer_to(decision, part)
        });
        if let Some((at_ms, decision)) = offer {
            let joined_ms = at_ms.saturating_sub(decision.waited_ms);
            rest_ms = rest_ms.saturating_sub(part.from_ms - joined_ms);
            // A caller who returns to the queue keeps the time of joining it.
            phases.push(phase(joined_ms.max(earliest_ms), part.from_ms, &decision.queue));
        }
        earliest_ms = part.until_ms;
    }
    if rest_ms > 0 {
        let (from_ms, until_ms) = locate_unanswered_wait(call, &phases, rest_ms);
        phases.push(phase(from_ms, until_ms, &call.queue));
    }
    phases
}

fn is_offer_to(decision: &DecisionRecord, part: &CallPart) -> bool {
    decision.chosen == part.agent || decision.also.contains(&part.agent)
}

/// Returns the start and end of a wait that the caller abandoned or that overflowed. Only its
/// length is recorded, so it is fitted into a gap between the times that are known.
fn locate_unanswered_wait(
    call: &CallRecord,
    answered_waits: &[CallPhase],
    waited_ms: u64,
) -> (u64, u64) {
    let conversations =
        call.parts.iter().map(|part| (part.from_ms.saturating_sub(part.ring_ms), part.until_ms));
    let mut known: Vec<(u64, u64)> = conversations
        .chain(answered_waits.iter().map(|wait| (wait.from_ms, wait.until_ms)))
        .chain(call.steps.iter().map(|step| (step.from_ms, step.from_ms)))
        .chain([(call.ended_ms, call.ended_ms)])
        .collect();
    known.sort_unstable();
    let (mut gaps, mut covered_ms) = (Vec::new(), call.offered_ms);
    for (from_ms, until_ms) in known {
        if from_ms >= covered_ms + waited_ms {
            gaps.push((covered_ms, from_ms));
        }
        covered_ms = covered_ms.max(until_ms);
    }
    let exact = gaps.iter().rfind(|(from_ms, until_ms)| until_ms - from_ms == waited_ms);
    let Some(&(from_ms, until_ms)) = exact.or(gaps.last()) else {
        return (call.ended_ms.saturating_sub(waited_ms).max(call.offered_ms), call.ended_ms);
    };
    // An IVR menu comes before the wait, whereas a voicemail comes after it.
    let starts_in_ivr = call.steps.iter().any(|step| step.from_ms == from_ms);
    if starts_in_ivr && call.outcome() != CallOutcome::Completed {
        (until_ms - waited_ms, until_ms)
    } else {
        (from_ms, from_ms + waited_ms)
    }
}

/// Returns one phase for each IVR step that took time. A step lasts until the next step or one of
/// the `others` begins.
fn ivr_steps(call: &CallRecord, others: &[CallPhase]) -> Vec<CallPhase> {
    let next_steps = call.steps.iter().skip(1).map(|next| next.from_ms).chain([call.ended_ms]);
    let phases = call.steps.iter().zip(next_steps).map(|(step, next_ms)| {
        let later = others.iter().map(|other| other.from_ms).filter(|ms| *ms >= step.from_ms);
        CallPhase::new("ivr", step.from_ms, later.fold(next_ms, u64::min))
            .with_text("cordboard.flow", &step.flow)
            .with_number("cordboard.step", step.step.into())
    });
    phases.filter(|phase| phase.until_ms > phase.from_ms).collect()
}

#[cfg(test)]
mod tests {
    use proto::v1::{AgentRecord, StepRecord};

    use super::*;

    /// Returns the CDR of a call that arrives at 100 ms and ends at 200 ms.
    fn cdr(outcome: CallOutcome, waited_ms: u64, steps_ms: &[u64]) -> CallRecord {
        let step = |from_ms: &u64| StepRecord {
            from_ms: *from_ms,
            pressed: "4711".into(),
            ..StepRecord::default()
        };
        CallRecord {
            offered_ms: 100,
            ended_ms: 200,
            outcome: outcome.into(),
            waited_ms,
            steps: steps_ms.iter().map(step).collect(),
            ..CallRecord::default()
        }
    }

    fn part(agent: &str, ring_ms: u64, from_ms: u64, until_ms: u64) -> CallPart {
        CallPart { agent: agent.into(), ring_ms, from_ms, until_ms, ..CallPart::default() }
    }

    fn offer(at_ms: u64, agent: &str, waited_ms: u64) -> Record {
        let decision =
            DecisionRecord { chosen: agent.into(), waited_ms, ..DecisionRecord::default() };
        Record { at_ms, kind: Some(Kind::Decision(decision)), ..Record::default() }
    }

    fn stops_ringing(at_ms: u64, spent_ms: u64, to: &str) -> Record {
        let change = AgentRecord {
            agent: "anna".into(),
            from: "reserved".into(),
            to: to.into(),
            spent_ms,
            ..AgentRecord::default()
        };
        Record { at_ms, kind: Some(Kind::Agent(change)), ..Record::default() }
    }

    fn timeline(call: &CallRecord, events: &[Record]) -> String {
        let spans = phase_spans(call, events);
        let text = format!("{spans:?}");
        assert!(!text.contains("anna") && !text.contains("4711"), "{text}");
        let describe = |span: &TraceSpan| {
            format!("{} {}-{}", span.name, span.start_us / 1_000, span.end_us / 1_000)
        };
        spans.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn answered_call_shows_every_offer_and_conversation() {
        let call = CallRecord {
            parts: vec![part("ben", 5, 140, 160), part("anna", 4, 170, 200)],
            ..cdr(CallOutcome::Completed, 30 + 10, &[100])
        };
        let events = [
            offer(115, "anna", 5),
            stops_ringing(130, 15, "not-ready"),
            offer(135, "ben", 25),
            stops_ringing(140, 5, "talking"),
            offer(166, "anna", 6),
            stops_ringing(170, 4, "talking"),
        ];
        assert_eq!(
            timeline(&call, &events),
            "ivr 100-110, waiting 110-140, ringing 115-130, ringing 135-140, talking 140-160, \
             waiting 160-170, ringing 166-170, talking 170-200"
        );
    }

    #[test]
    fn requeued_caller_does_not_wait_while_talking() {
        let call = CallRecord {
            parts: vec![part("ben", 5, 110, 150), part("anna", 5, 160, 200)],
            ..cdr(CallOutcome::Completed, 10 + 60, &[])
        };
        assert_eq!(
            timeline(&call, &[offer(105, "ben", 5), offer(155, "anna", 55)]),
            "waiting 100-110, ringing 105-110, talking 110-150, waiting 150-160, ringing 155-160, \
             talking 160-200"
        );
    }

    #[test]
    fn unanswered_wait_is_placed_between_the_other_phases() {
        use CallOutcome::{Abandoned, Completed, Refused};
        for (call, expected) in [
            (cdr(Refused, 0, &[]), ""),
            (cdr(Abandoned, 100, &[]), "waiting 100-200"),
            (cdr(Abandoned, 20, &[100, 150]), "ivr 100-150, ivr 150-180, waiting 180-200"),
            // The queue overflows to voicemail, and then to an IVR flow.
            (cdr(Completed, 30, &[]), "waiting 100-130"),
            (cdr(Abandoned, 30, &[130]), "waiting 100-130, ivr 130-200"),
            // A callback inherits waiting time from before the call.
            (cdr(Abandoned, 150, &[]), "waiting 100-200"),
        ] {
            assert_eq!(timeline(&call, &[]), expected);
        }
        let forwarded =
            CallRecord { parts: vec![part("+4930", 10, 140, 200)], ..cdr(Completed, 30, &[]) };
        assert_eq!(
            timeline(&forwarded, &[offer(105, "anna", 5), stops_ringing(120, 15, "not-ready")]),
            "waiting 100-130, ringing 105-120, ringing 130-140, talking 140-200"
        );
    }
}
