//! Simulates one caller's path through an IVR flow and reports the prompts, the DTMF input and the
//! destination. Phones that the flow rings never answer, so its no-answer branches are followed.

use std::collections::VecDeque;

use acd::{
    Command, CommandEntry, CommandId, CommandRejection, Document, EndCause, StateMachineOutput,
    Tenant, Want,
};
use api_types::v1::{
    AdvanceClock, AttachGateway, ConfirmLeg, EndLeg, EndRecording, EndSpeech, Hear, OfferCall,
    PressDigits, RecordingEnd, SetRules, command::Kind, listen::Announcement,
};

use super::acd_commands::{GATEWAY, INCARNATION};
use crate::Timestamp;

const CALL: u64 = 1;
const CALLER: u32 = 1;
const SENDER: u64 = 1;
/// Maximum number of simulation steps, which stops an IVR flow that loops forever.
const STEPS_MAX: usize = 1_000;
/// Maximum simulated duration of the call.
const CALL_DURATION_MS_MAX: u64 = 600_000;
/// Length of a simulated voicemail.
const VOICEMAIL_LENGTH_MS: u64 = 10_000;

/// The test call for an IVR flow simulation.
#[derive(Debug, Clone, Default)]
pub struct IvrTestCall {
    /// The number as it is dialled.
    pub number: String,
    /// The caller ID as the gateway would report it.
    pub caller: String,
    /// The caller ID in international format, if it is known.
    pub caller_normal: String,
    /// Start of the call in Unix milliseconds.
    pub at: Timestamp,
    /// The DTMF digits to send, one entry for each menu or input step.
    pub dtmf_inputs: VecDeque<String>,
}

/// One event in the trace of a simulated IVR call, with its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IvrTraceEntry {
    /// Milliseconds since the start of the call.
    pub after_ms: u64,
    /// What happened in this step.
    pub event: IvrTraceEvent,
}

/// The kind of a [`IvrTraceEntry`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IvrTraceEvent {
    /// The caller hears these prompts.
    PromptsPlayed(Vec<String>),
    /// The caller sends these DTMF digits.
    DigitsSent(String),
    /// The caller records a voicemail.
    VoicemailRecorded,
    /// The caller gives no input until the timeout.
    InputTimeout,
    /// This target is called and does not answer.
    TargetRang(String),
    /// The caller enters this queue.
    Queued(String),
    /// The call ends for this reason.
    Ended(String),
}

struct IvrFlowSimulator {
    tenant: Tenant,
    out: StateMachineOutput,
    started_at: Timestamp,
    now: Timestamp,
    last_command_number: u64,
    announcement: Option<Announcement>,
    /// True if the caller has heard a prompt since their last DTMF input. Until then they send
    /// nothing more, so that a pause can end their previous entry.
    is_prompted: bool,
    /// The sequence number of a requested voicemail recording, if any. The recording starts when
    /// the current prompts have finished.
    recording: Option<u32>,
    ringing: Vec<(u32, String)>,
    /// Whether the dialled number rings a specific agent before its queue.
    direct: bool,
    end_reason: Option<String>,
    trace: Vec<IvrTraceEntry>,
}

/// Simulates the test call until it enters a queue or ends.
///
/// # Errors
///
/// Returns the ACD's rejection if the configuration in `documents` is invalid.
pub fn simulate_flow(
    documents: Vec<Document>,
    test_call: IvrTestCall,
) -> Result<Vec<IvrTraceEntry>, CommandRejection> {
    let IvrTestCall { number, caller, caller_normal, at, mut dtmf_inputs } = test_call;
    let direct = documents
        .iter()
        .any(|document| matches!(document, Document::Number(it) if it.name == number && !it.agent.is_empty()));
    let mut simulation = IvrFlowSimulator {
        tenant: Tenant::new(),
        out: StateMachineOutput::default(),
        started_at: at,
        now: at,
        last_command_number: 0,
        announcement: None,
        is_prompted: true,
        recording: None,
        ringing: Vec::new(),
        direct,
        end_reason: None,
        trace: Vec::new(),
    };
    simulation.apply(Kind::SetRules(SetRules { version: acd::LATEST_VERSION }))?;
    simulation.apply(Kind::AttachGateway(AttachGateway {
        gateway: GATEWAY.to_owned(),
        incarnation: INCARNATION,
        sip: GATEWAY.to_owned(),
    }))?;
    simulation
        .apply(acd::configuration(1, documents.into_iter().map(with_ready_agent).collect()))?;
    simulation.apply(Kind::OfferCall(OfferCall {
        call: CALL,
        gateway: GATEWAY.to_owned(),
        incarnation: INCARNATION,
        number,
        caller,
        caller_normal,
        ..OfferCall::default()
    }))?;
    // Confirm the caller's leg, as a gateway would. The ACD rejects this if the IVR flow has
    // already ended the call, which is harmless.
    let _ = simulation.apply(Kind::ConfirmLeg(ConfirmLeg {
        call: CALL,
        leg: CALLER,
        ..ConfirmLeg::default()
    }));
    for _ in 0..STEPS_MAX {
        if !simulation.step(&mut dtmf_inputs) {
            break;
        }
    }
    Ok(simulation.trace)
}

impl IvrFlowSimulator {
    /// Simulates the next prompt, recording, ring or DTMF input of the IVR call, and returns
    /// whether the call continues.
    fn step(&mut self, dtmf_inputs: &mut VecDeque<String>) -> bool {
        if let Some(reason) = self.end_reason.take() {
            self.add_trace_entry(IvrTraceEvent::Ended(reason));
            return false;
        }
        if let Some(played) = self.announcement.take() {
            // An empty announcement only asks the gateway to confirm a pause.
            if !played.parts.is_empty() {
                self.is_prompted = true;
                self.add_trace_entry(IvrTraceEvent::PromptsPlayed(played.parts));
            }
            let end = EndSpeech { call: CALL, leg: CALLER, tenure: 0, number: played.number };
            let _ = self.apply(Kind::EndSpeech(end));
            return true;
        }
        if let Some(number) = self.recording.take() {
            self.add_trace_entry(IvrTraceEvent::VoicemailRecorded);
            self.now += VOICEMAIL_LENGTH_MS;
            let (sound, reason) = ("sound".to_owned(), RecordingEnd::Silence.into());
            let end = EndRecording {
                call: CALL,
                leg: CALLER,
                tenure: 0,
                number,
                sound,
                length_ms: VOICEMAIL_LENGTH_MS,
                why: reason,
            };
            let _ = self.apply(Kind::EndRecording(end));
            return true;
        }
        let info = self.tenant.view_at(self.now).call(CALL).and_then(|detail| detail.info);
        // Do not report an agent whom a queue rings. The queue's choice depends on live agent
        // states, which this simulation does not have.
        let is_offered_by_queue =
            !self.direct && info.as_ref().is_some_and(|call| call.state == "offered");
        if !is_offered_by_queue && let Some((leg, target)) = self.ringing.pop() {
            self.add_trace_entry(IvrTraceEvent::TargetRang(target));
            let cause = EndCause::NoAnswer.into();
            let _ =
                self.apply(Kind::EndLeg(EndLeg { call: CALL, leg, cause, ..EndLeg::default() }));
            return true;
        }
        let Some(call) = info else { return false };
        if call.state != "in-flow" {
            self.add_trace_entry(IvrTraceEvent::Queued(call.queue));
            return false;
        }
        let due =
            self.tenant.next_deadline().filter(|due| *due < self.started_at + CALL_DURATION_MS_MAX);
        let Some(due) = due else { return false };
        let input = if self.is_prompted { dtmf_inputs.pop_front() } else { None };
        match input.filter(|digits| !digits.is_empty()) {
            Some(digits) => {
                self.is_prompted = false;
                self.add_trace_entry(IvrTraceEvent::DigitsSent(digits.clone()));
                let _ = self.apply(Kind::PressDigits(PressDigits {
                    call: CALL,
                    leg: CALLER,
                    digits,
                    tenure: 0,
                }));
            }
            None => {
                self.now = self.now.max(due);
                self.add_trace_entry(IvrTraceEvent::InputTimeout);
                let _ = self.apply(Kind::AdvanceClock(AdvanceClock {}));
            }
        }
        true
    }

    fn add_trace_entry(&mut self, event: IvrTraceEvent) {
        self.trace.push(IvrTraceEntry { after_ms: self.now - self.started_at, event });
    }

    fn apply(&mut self, command: Command) -> Result<(), CommandRejection> {
        let is_system_command =
            matches!(command, Kind::AdvanceClock(_) | Kind::Configure(_) | Kind::SetRules(_));
        self.last_command_number += u64::from(!is_system_command);
        let id = if is_system_command {
            CommandId::default()
        } else {
            CommandId { sender: SENDER, number: self.last_command_number }
        };
        let entry =
            CommandEntry { at: self.now, id, acknowledged_below: id.number, trace: None, command };
        let reply = self.tenant.apply(entry, &mut self.out).map(drop);
        for (_, order) in std::mem::take(&mut self.out.orders) {
            let Some(want) = order.want else { continue };
            if let Some(Hear { announcement, record, .. }) = want.audio_sources() {
                self.recording = record.map(|record| record.number);
                self.announcement = announcement
                    .filter(|played| order.leg == CALLER && played.tell)
                    .or(self.announcement.take());
                continue;
            }
            match want {
                Want::Ring(ring) => self.ringing.push((order.leg, ring.agent)),
                Want::Dial(dial) => self.ringing.push((order.leg, dial.target)),
                Want::Gone(gone) if order.leg == CALLER => self.end_reason = Some(gone.reason),
                Want::Gone(_) => self.ringing.retain(|(leg, _)| *leg != order.leg),
                _ => {}
            }
        }
        self.out.records.clear();
        self.out.requests.clear();
        reply
    }
}

/// If the document configures an agent, makes that agent start as ready and with a SIP contact, so
/// that the simulated IVR flow can ring them. Other documents are returned unchanged.
fn with_ready_agent(document: Document) -> Document {
    match document {
        Document::Agent(mut agent) => {
            agent.start = acd::StartState::Ready.into();
            if agent.contact.is_empty() {
                agent.contact = format!("sip:{}@whatif.invalid", agent.name);
            }
            Document::Agent(agent)
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use api_types::v1::{
        Flow, FlowStep, Number, Question, Speech, SpeechPart, SpokenAs, flow_step,
    };

    use super::*;

    #[test]
    fn each_input_answers_its_own_question() {
        let step = |kind| FlowStep { kind: Some(kind), ..FlowStep::default() };
        let ask = |name: &str| {
            let parts = vec![SpeechPart { prompt: name.to_owned(), ..SpeechPart::default() }];
            let (prompt, keep) = (Some(Speech { parts }), name.to_owned());
            let question = Question { prompt, keep, digits_max: 6, ..Question::default() };
            step(flow_step::Kind::Ask(question))
        };
        let read_back = ["account", "pin"].map(|name| SpeechPart {
            spoken: SpokenAs::Digits.into(),
            value: name.to_owned(),
            ..SpeechPart::default()
        });
        let read_back = step(flow_step::Kind::Say(Speech { parts: read_back.into() }));
        let steps = vec![ask("account"), ask("pin"), read_back];
        let documents = vec![
            Document::Flow(Flow { name: "f".to_owned(), steps }),
            Document::Number(Number { name: "1".into(), flow: "f".into(), ..Number::default() }),
        ];
        let call = IvrTestCall {
            number: "1".to_owned(),
            at: 1_000_000,
            dtmf_inputs: ["123".to_owned(), "45".to_owned()].into(),
            ..IvrTestCall::default()
        };
        let trace = simulate_flow(documents, call).expect("the configuration is valid");
        let heard = IvrTraceEvent::PromptsPlayed(vec!["=digits:123".into(), "=digits:45".into()]);
        assert!(trace.iter().any(|entry| entry.event == heard), "{trace:?}");
    }
}
