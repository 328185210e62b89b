//! Builds the call detail record (CDR), disposition and agent states of one generated call.

use fastrand::Rng;
use proto::v1::{
    CallDirection, CallOutcome, CallPart, CallRecord, CallSegment, CallVariable, DispositionRecord,
    Record, SegmentKind, ServiceLevelResult, SurveyAnswer, Visit, VisitOutcome, Work, WorkKind,
    record::Kind,
};

use super::{MINUTE_MS, SECOND_MS, agent_shifts::Shift};

/// The host in the SIP Call-ID of every generated call. The web application recognises it.
const SIP_HOST: &str = "generated.invalid";
const SERVICE_LEVEL_MS: u64 = 20 * SECOND_MS;
const SHORT_ABANDON_MS: u64 = 5 * SECOND_MS;

/// A call that is built from its start to its end. Its `ended_ms` is the time reached so far.
pub(super) struct GeneratedCall(CallRecord);

impl GeneratedCall {
    fn new(rng: &mut Rng, at_ms: u64, direction: CallDirection) -> Self {
        let call = rng.u64(1..);
        Self(CallRecord {
            call,
            sip_call_id: format!("{call:016x}@{SIP_HOST}"),
            direction: direction.into(),
            offered_ms: at_ms,
            ended_ms: at_ms,
            kept: vec![CallVariable { name: "generated".into(), value: "true".into() }],
            ..CallRecord::default()
        })
    }

    /// Starts a customer's call, which then waits in a queue.
    pub(super) fn inbound(rng: &mut Rng, at_ms: u64, caller: &str, queue: &str) -> Self {
        let mut call = Self::new(rng, at_ms, CallDirection::Inbound);
        (call.0.caller, call.0.caller_normal) = (caller.into(), caller.into());
        let number = match queue {
            "support" if rng.bool() => "5000",
            "sales" if rng.bool() => "5001",
            _ => "5002",
        };
        if number == "5002" {
            call.0.ended_ms += rng.u64(7 * SECOND_MS..22 * SECOND_MS);
            call.add_segment(SegmentKind::Ivr, at_ms, "", "completed").target = "front".into();
        }
        (call.0.number, call.0.queue) = (number.into(), queue.into());
        call
    }

    /// Starts an agent's call to a customer, and adds their conversation.
    pub(super) fn outbound(rng: &mut Rng, at_ms: u64, number: &str, shift: &mut Shift) -> Self {
        let mut call = Self::new(rng, at_ms, CallDirection::Outbound);
        let agent = shift.agent.name;
        (call.0.caller, call.0.made_by, call.0.number) =
            (agent.into(), agent.into(), number.into());
        shift.change(at_ms, "talking", "", call.0.call);
        let from_ms = at_ms + rng.u64(4 * SECOND_MS..15 * SECOND_MS);
        (call.0.answered_ms, call.0.ended_ms) = (from_ms, from_ms);
        call.add_segment(SegmentKind::Ring, at_ms, "", "answered").target = number.into();
        let until_ms = from_ms + rng.u64(MINUTE_MS..4 * MINUTE_MS);
        call.0.ended_ms = until_ms;
        call.add_segment(SegmentKind::Talk, from_ms, agent, "completed").target = number.into();
        let part = CallPart { agent: number.into(), from_ms, until_ms, ..CallPart::default() };
        call.0.parts.push(part);
        call.add_work(shift, WorkKind::Outbound, until_ms - from_ms, 0);
        call
    }

    pub(super) const fn now_ms(&self) -> u64 {
        self.0.ended_ms
    }

    /// Ends the call in its queue, and returns the CDR.
    pub(super) fn abandon(mut self, at_ms: u64) -> Record {
        let queued_ms = std::mem::replace(&mut self.0.ended_ms, at_ms);
        self.0.waited_ms = at_ms - queued_ms;
        let wait = self.add_segment(SegmentKind::Queue, queued_ms, "", "abandoned");
        wait.wait_ms = at_ms - queued_ms;
        wait.short_abandon = wait.wait_ms <= SHORT_ABANDON_MS;
        wait.visit = Some(visit_of(wait, VisitOutcome::Abandoned));
        self.into_record(CallOutcome::Abandoned, "caller")
    }

    /// Offers the waiting call to an agent at `offered_ms`, and adds their conversation.
    pub(super) fn answer(&mut self, rng: &mut Rng, shift: &mut Shift, offered_ms: u64) {
        let answered_ms = offered_ms + rng.u64(2 * SECOND_MS..9 * SECOND_MS);
        let queued_ms = std::mem::replace(&mut self.0.ended_ms, answered_ms);
        (self.0.answered_ms, self.0.waited_ms) = (answered_ms, answered_ms - queued_ms);
        let wait = self.add_segment(SegmentKind::Queue, queued_ms, shift.agent.name, "answered");
        wait.wait_ms = answered_ms - queued_ms;
        wait.within_threshold = wait.wait_ms <= SERVICE_LEVEL_MS;
        wait.visit = Some(visit_of(wait, VisitOutcome::Answered));
        self.talk(rng, shift, offered_ms);
    }

    /// Ends an agent's conversation with a blind transfer to a colleague, whose phone then rings.
    pub(super) fn transfer(&mut self, rng: &mut Rng, shift: &mut Shift, target: &str) {
        let from_ms = self.now_ms();
        let mut segments = self.0.segments.iter_mut();
        if let Some(talk) = segments.rfind(|segment| segment.kind() == SegmentKind::Talk) {
            talk.result = "transferred".into();
        }
        self.wrap_up(rng, shift);
        self.0.ended_ms += rng.u64(2 * SECOND_MS..9 * SECOND_MS);
        self.add_segment(SegmentKind::Transfer, from_ms, shift.agent.name, "completed").target =
            target.into();
    }

    pub(super) fn answer_transfer(&mut self, rng: &mut Rng, shift: &mut Shift) {
        let offered_ms = self.0.segments.last().map_or(self.now_ms(), |it| it.from_ms);
        self.talk(rng, shift, offered_ms);
    }

    /// Ends the conversation, adds the call's records, and returns its disposition, if any.
    pub(super) fn complete(
        mut self,
        rng: &mut Rng,
        shift: &mut Shift,
        records: &mut Vec<Record>,
    ) -> &'static str {
        let (agent, team) = (shift.agent.name.to_owned(), shift.agent.team.to_owned());
        let (disposition, note) = choose_disposition(rng, self.0.made_by.is_empty());
        let at_ms = self.wrap_up(rng, shift) - SECOND_MS;
        if self.0.made_by.is_empty() && rng.u8(..100) < 25 {
            let is_satisfied = disposition != "Complaint" && rng.f64() < shift.agent.quality;
            let score = if is_satisfied { rng.u32(4..=5) } else { rng.u32(1..=3) };
            let (queue, at_ms) = (self.0.queue.clone(), self.now_ms());
            self.0.surveys.push(SurveyAnswer { queue, agent: agent.clone(), score, at_ms });
        }
        let (call, result, note) = (self.0.call, disposition.into(), note.into());
        let ended_by =
            if rng.u8(..3) == 0 || !self.0.made_by.is_empty() { "agent" } else { "caller" };
        records.push(self.into_record(CallOutcome::Completed, ended_by));
        if !disposition.is_empty() {
            let kind = Some(Kind::Result(DispositionRecord {
                call,
                agent,
                result,
                team,
                note,
                ..Default::default()
            }));
            records.push(Record { at_ms, kind, ..Record::default() });
        }
        disposition
    }

    /// Adds the ringing from `offered_ms` until now, and a conversation that may include a hold.
    fn talk(&mut self, rng: &mut Rng, shift: &mut Shift, offered_ms: u64) {
        let (agent, from_ms, call) = (shift.agent.name, self.now_ms(), self.0.call);
        self.add_segment(SegmentKind::Ring, offered_ms, agent, "answered");
        shift.change(offered_ms, "reserved", "", call);
        shift.change(from_ms, "talking", "", call);
        let talk_ms = MINUTE_MS + rng.u64(..3 * MINUTE_MS) + rng.u64(..170).pow(2) * 15;
        let hold_ms = if rng.u8(..5) == 0 { rng.u64(15 * SECOND_MS..90 * SECOND_MS) } else { 0 };
        let until_ms = from_ms + talk_ms + hold_ms;
        self.0.ended_ms = until_ms;
        self.add_segment(SegmentKind::Talk, from_ms, agent, "completed");
        if hold_ms > 0 {
            let held_ms = from_ms + talk_ms / 2;
            self.add_segment(SegmentKind::Hold, held_ms, agent, "completed").until_ms =
                held_ms + hold_ms;
            shift.change(held_ms, "held", "", call);
            shift.change(held_ms + hold_ms, "talking", "", call);
        }
        (self.0.agent, self.0.team) = (agent.into(), shift.agent.team.into());
        self.0.offers += 1;
        self.0.parts.push(CallPart {
            agent: agent.into(),
            team: shift.agent.team.into(),
            queue: self.0.queue.clone(),
            from_ms,
            until_ms,
            hold_ms,
            ring_ms: from_ms - offered_ms,
        });
        self.add_work(shift, WorkKind::Customer, talk_ms, hold_ms);
    }

    /// Adds a piece of work that ends now.
    fn add_work(&mut self, shift: &Shift, kind: WorkKind, talk_ms: u64, hold_ms: u64) {
        self.0.work.push(Work {
            kind: kind.into(),
            agent: shift.agent.name.into(),
            team: shift.agent.team.into(),
            queue: self.0.queue.clone(),
            until_ms: self.now_ms(),
            talk_ms,
            hold_ms,
            ..Work::default()
        });
    }

    /// Adds the agent's wrap-up, and returns its end.
    fn wrap_up(&self, rng: &mut Rng, shift: &mut Shift) -> u64 {
        let until_ms = self.now_ms() + rng.u64(10 * SECOND_MS..MINUTE_MS);
        shift.change(self.now_ms(), "wrap-up", "", self.0.call);
        shift.end_wrap_up(until_ms, self.0.work.last().cloned().unwrap_or_default());
        until_ms
    }

    /// Adds a segment that ends now.
    fn add_segment(
        &mut self,
        kind: SegmentKind,
        from_ms: u64,
        agent: &str,
        result: &str,
    ) -> &mut CallSegment {
        let index = self.0.segments.len();
        self.0.segments.push(CallSegment {
            kind: kind.into(),
            from_ms,
            until_ms: self.0.ended_ms,
            queue: self.0.queue.clone(),
            agent: agent.into(),
            result: result.into(),
            ..CallSegment::default()
        });
        &mut self.0.segments[index]
    }

    fn into_record(self, outcome: CallOutcome, ended_by: &str) -> Record {
        let call = CallRecord { outcome: outcome.into(), ended_by: ended_by.into(), ..self.0 };
        Record { at_ms: call.ended_ms, kind: Some(Kind::Call(call)), ..Record::default() }
    }
}

/// Judges a wait by the default rules of the service level.
fn visit_of(wait: &CallSegment, outcome: VisitOutcome) -> Visit {
    let service_level = match (wait.within_threshold, wait.short_abandon) {
        (true, _) => ServiceLevelResult::Met,
        (false, true) => ServiceLevelResult::Excluded,
        (false, false) => ServiceLevelResult::Missed,
    };
    Visit {
        outcome: outcome.into(),
        wait_ms: wait.wait_ms,
        service_level: service_level.into(),
        short_abandon: wait.short_abandon,
        callback_wait_ms: None,
    }
}

/// Returns one of the demo centre's dispositions with a note. Both may be empty.
fn choose_disposition(rng: &mut Rng, is_inbound: bool) -> (&'static str, &'static str) {
    match rng.u8(..100) {
        _ if !is_inbound => ("Solved", "Called back as promised."),
        0..50 => ("Solved", ""),
        50..60 => ("Solved", "Explained the invoice."),
        60..70 => ("Solved", "Changed the delivery address."),
        70..81 => ("Call back", "Checking with the warehouse."),
        81..86 => ("Complaint", "The order is a week late."),
        86..90 => ("Complaint", "Charged twice; refund requested."),
        90..94 => ("Wrong number", ""),
        _ => ("", ""),
    }
}
