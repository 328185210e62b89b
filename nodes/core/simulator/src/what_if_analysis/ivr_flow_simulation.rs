//! Simulates one caller's path through an IVR flow and reports the prompts, the caller's input and the
//! destination. Phones that the flow rings never answer, so its no-answer branches are followed.

mod flow_tests;

use std::collections::VecDeque;

use acd::{
    Command, CommandEntry, CommandId, CommandRejection, Document, EndCause, FlowProgress, FlowWait,
    LegInstruction, StateMachineOutput, Tenant,
};
use core_types::v1::{
    AdvanceClock, AttachGateway, CloseQueue, CloseSchedule, ConfirmLeg, EndAnnouncement, EndLeg,
    EndRecording, EndVoiceBot, FlowTestInput, HearAudio, IntentExplanation, MatchSentencesRequest,
    MatchSentencesResponse, MeaningStatus, Number, OfferCall, PressDigits, RecognitionResult,
    RecognizeSpeech, RecordingEnd, ReportHttpLookup, ReportSpeech, SentenceMatch,
    SetClusterVersion, command::Kind, play_audio::Announcement,
};

use super::acd_commands::{GATEWAY, INCARNATION};
use crate::Timestamp;

pub use flow_tests::{
    FlowTest, FlowTestResult, QueueStaffing, TestInput, TestStart, run_flow_test,
};

/// Maximum length of a sentence that the simulated caller says.
pub const SENTENCE_CHARS_MAX: usize = 500;

const CALL: u64 = 1;
const CALLER: u32 = 1;
const SENDER: u64 = 1;
/// Maximum number of simulation steps, which stops an IVR flow that loops forever.
const STEPS_MAX: usize = 1_000;
/// Maximum simulated duration of the call.
const CALL_DURATION_MS_MAX: u64 = 600_000;
/// Length of a simulated voicemail.
const VOICEMAIL_LENGTH_MS: u64 = 10_000;
/// A placeholder phone number that routes to the flow under test.
const TEST_NUMBER: &str = "flow-try";

/// The test call for an IVR flow simulation.
#[derive(Debug, Clone, Default)]
pub struct IvrTestCall {
    /// The number as it is dialled.
    pub number: String,
    /// The caller ID as the gateway would report it.
    pub caller: String,
    /// The caller ID in international format, if it is known.
    pub caller_normal: String,
    /// The number that forwarded the call, in international format if that is known, or empty.
    pub forwarded_from: String,
    /// Start of the call in Unix milliseconds.
    pub at: Timestamp,
    /// The results of the `pending_match` requests of earlier runs of this call.
    pub matches: Vec<(MatchSentencesRequest, SentenceMatch)>,
    /// The schedules that have been closed manually.
    pub closed_schedules: Vec<String>,
    /// The queues that have been closed manually.
    pub closed_queues: Vec<String>,
}

/// The state of a test call that is advanced one input at a time.
#[derive(Debug, Clone, PartialEq)]
pub struct IvrWalk {
    /// What has happened so far.
    pub trace: Vec<IvrTraceEntry>,
    /// The steps that the call has reached, and the input that it waits for.
    pub progress: FlowProgress,
    /// True if the step that waits for DTMF also listens for speech.
    pub accepts_speech: bool,
}

/// One event in the trace of a simulated IVR call, with its time.
#[derive(Debug, Clone, PartialEq)]
pub struct IvrTraceEntry {
    /// Milliseconds since the start of the call.
    pub after_ms: u64,
    /// What happened in this step.
    pub event: IvrTraceEvent,
    /// For a sentence that was compared with intents, the reasons for the result.
    pub explanation: Option<IntentExplanation>,
    /// Set if a sentence was matched only by phrases, although its meaning may matter. To get what a
    /// real call would, add the request's result to [`IvrTestCall::matches`] and run the call again.
    pub pending_match: Option<MatchSentencesRequest>,
}

/// The kind of a [`IvrTraceEntry`].
#[derive(Debug, Clone, PartialEq)]
pub enum IvrTraceEvent {
    /// The caller hears these prompts.
    PromptsPlayed {
        /// The prompt names, and the values that are read aloud as `=FORMAT:VALUE`.
        parts: Vec<String>,
        /// The language, which is empty for the tenant's default.
        language: String,
    },
    /// The caller sends these DTMF digits.
    DigitsSent(String),
    /// The caller says a sentence.
    Said {
        /// The sentence.
        text: String,
        /// What it matched, or `None` if the step does not listen for speech.
        recognition: Option<RecognitionResult>,
    },
    /// The caller records a voicemail.
    VoicemailRecorded,
    /// The caller gives no input until the timeout.
    InputTimeout,
    /// A `wait` step ends.
    Waited,
    /// An HTTP lookup ends.
    LookupEnded {
        /// Whether it returned any values.
        ok: bool,
    },
    /// A voice bot session ends.
    BotEnded {
        /// The bot's intent, which is empty if the bot failed.
        intent: String,
    },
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
    steps_left: usize,
    announcement: Option<Announcement>,
    /// The number of the last announcement that was played. Like a gateway, the simulation does not
    /// play it again when an order repeats it.
    played_number: u32,
    /// True if the caller has heard a prompt since their last DTMF input. Until then they send
    /// nothing more, so that a pause can end their previous entry.
    is_prompted: bool,
    /// The sequence number of a requested voicemail recording, if any. The recording starts when
    /// the current prompts have finished.
    recording: Option<u32>,
    /// The utterance that the flow listens for, if any.
    recognition: Option<Box<RecognizeSpeech>>,
    matches: Vec<(MatchSentencesRequest, SentenceMatch)>,
    ringing: Vec<(u32, String)>,
    /// Whether the dialled number rings a specific agent before its queue.
    direct: bool,
    end_reason: Option<String>,
    /// The queue or the agent for whom a voicemail has been left.
    mailbox: Option<String>,
    /// The legs of other calls that ring an agent.
    other_rings: Vec<(u64, u32)>,
    trace: Vec<IvrTraceEntry>,
}

/// Adds a phone number that routes to an IVR flow, so that a test call has something to dial.
/// `number` may name it. Returns the number, or `None` if `documents` has no such flow.
pub fn add_test_number(documents: &mut Vec<Document>, flow: &str, number: &str) -> Option<String> {
    documents.iter().find(|document| matches!(document, Document::Flow(it) if it.name == flow))?;
    let name = if number.is_empty() { TEST_NUMBER } else { number }.to_owned();
    documents.retain(|document| !matches!(document, Document::Number(it) if it.name == name));
    let number = Number { name: name.clone(), flow: flow.to_owned(), ..Number::default() };
    documents.push(Document::Number(number));
    Some(name)
}

/// Simulates the test call until it enters a queue or ends. `inputs` has the keys or the sentence
/// for each question. Once they are used up, the caller is silent.
///
/// # Errors
///
/// Returns the ACD's rejection if the configuration in `documents` is invalid.
pub fn simulate_flow(
    documents: Vec<Document>,
    test_call: IvrTestCall,
    mut inputs: VecDeque<FlowTestInput>,
) -> Result<Vec<IvrTraceEntry>, CommandRejection> {
    let mut simulation = IvrFlowSimulator::start(documents, test_call)?;
    while let Some(due) = simulation.run_until_waiting() {
        let input = if simulation.is_prompted { inputs.pop_front() } else { None };
        simulation.provide_input(FlowWait::Dtmf, input.unwrap_or_default(), due);
    }
    Ok(simulation.trace)
}

/// Simulates the test call until it enters a queue, ends, or waits for more than the given inputs.
///
/// # Errors
///
/// Returns the ACD's rejection if the configuration in `documents` is invalid.
pub fn walk_flow(
    documents: Vec<Document>,
    test_call: IvrTestCall,
    inputs: Vec<FlowTestInput>,
) -> Result<IvrWalk, CommandRejection> {
    let mut simulation = IvrFlowSimulator::start(documents, test_call)?;
    let mut inputs = inputs.into_iter();
    while let Some(due) = simulation.run_until_waiting() {
        let progress = simulation.tenant.flow_progress(CALL);
        let wait = progress.waiting.as_ref().map_or(FlowWait::Timer, |(wait, _)| *wait);
        let input =
            if wait == FlowWait::Timer { Some(FlowTestInput::default()) } else { inputs.next() };
        match input {
            Some(input) => simulation.provide_input(wait, input, due),
            None => {
                let accepts_speech = simulation.recognition.is_some();
                return Ok(IvrWalk { trace: simulation.trace, progress, accepts_speech });
            }
        }
    }
    let progress = FlowProgress { waiting: None, ..simulation.tenant.flow_progress(CALL) };
    Ok(IvrWalk { trace: simulation.trace, progress, accepts_speech: false })
}

/// Matches sentences without an embeddings service. `status` and `error` say why there is none.
pub fn match_by_phrases(
    request: &MatchSentencesRequest,
    status: MeaningStatus,
    error: &str,
) -> MatchSentencesResponse {
    let matches = request.grammar.iter().flat_map(|grammar| {
        let sentences = request.sentences.iter();
        sentences.map(move |it| speech_text::match_sentence(grammar, it, Err((status, error))))
    });
    MatchSentencesResponse { matches: matches.collect() }
}

/// The result of one step of the simulation.
enum StepOutcome {
    Advanced,
    /// The flow waits for an input, at most until this time.
    Waiting(Timestamp),
    Finished,
}

impl IvrFlowSimulator {
    fn start(documents: Vec<Document>, test_call: IvrTestCall) -> Result<Self, CommandRejection> {
        let mut simulation = Self::new(test_call.at)?;
        simulation.configure(1, documents, &test_call)?;
        simulation.offer(test_call)?;
        Ok(simulation)
    }

    fn new(at: Timestamp) -> Result<Self, CommandRejection> {
        let mut simulation = Self {
            steps_left: STEPS_MAX,
            tenant: Tenant::new(),
            out: StateMachineOutput::default(),
            started_at: at,
            now: at,
            last_command_number: 0,
            announcement: None,
            played_number: 0,
            is_prompted: true,
            recording: None,
            recognition: None,
            matches: Vec::new(),
            ringing: Vec::new(),
            direct: false,
            end_reason: None,
            mailbox: None,
            other_rings: Vec::new(),
            trace: Vec::new(),
        };
        simulation.apply(Kind::SetRules(SetClusterVersion { version: acd::LATEST_VERSION }))?;
        simulation.apply(Kind::AttachGateway(AttachGateway {
            gateway: GATEWAY.to_owned(),
            incarnation: INCARNATION,
            sip: GATEWAY.to_owned(),
        }))?;
        Ok(simulation)
    }

    fn configure(
        &mut self,
        version: u64,
        documents: Vec<Document>,
        call: &IvrTestCall,
    ) -> Result<(), CommandRejection> {
        let rings_agent = |it: &Document| matches!(it, Document::Number(it) if it.name == call.number && !it.agent.is_empty());
        self.direct = documents.iter().any(rings_agent);
        self.apply(acd::configuration(
            version,
            documents.into_iter().map(with_ready_agent).collect(),
        ))?;

        let until_ms = self.now + 2 * CALL_DURATION_MS_MAX;
        for schedule in call.closed_schedules.iter().cloned() {
            self.apply(Kind::CloseSchedule(CloseSchedule {
                schedule,
                until_ms,
                by: String::new(),
            }))?;
        }
        for queue in call.closed_queues.iter().cloned() {
            self.apply(Kind::CloseQueue(CloseQueue { queue, until_ms, by: String::new() }))?;
        }
        Ok(())
    }

    fn offer(&mut self, test_call: IvrTestCall) -> Result<(), CommandRejection> {
        let IvrTestCall { number, caller, caller_normal, forwarded_from, matches, .. } = test_call;
        self.matches = matches;
        self.apply(Kind::OfferCall(OfferCall {
            call: CALL,
            gateway: GATEWAY.to_owned(),
            incarnation: INCARNATION,
            number,
            caller,
            caller_normal,
            forwarded_from,
            ..OfferCall::default()
        }))?;
        // Confirm the caller's leg, as a gateway would. The ACD rejects this if the IVR flow has
        // already ended the call, which is harmless.
        let _ = self.apply(Kind::ConfirmLeg(ConfirmLeg {
            call: CALL,
            leg: CALLER,
            ..ConfirmLeg::default()
        }));
        Ok(())
    }

    /// Runs the call until its flow waits for an input, and returns when that wait times out.
    /// Returns `None` if the simulation is over.
    fn run_until_waiting(&mut self) -> Option<Timestamp> {
        loop {
            self.steps_left = self.steps_left.checked_sub(1)?;
            match self.step() {
                StepOutcome::Advanced => {}
                StepOutcome::Waiting(due) => return Some(due),
                StepOutcome::Finished => return None,
            }
        }
    }

    /// Simulates the next prompt, recording or ring of the IVR call.
    fn step(&mut self) -> StepOutcome {
        if let Some(reason) = self.end_reason.take() {
            self.add_trace_entry(IvrTraceEvent::Ended(reason));
            return StepOutcome::Finished;
        }
        if let Some(Announcement { parts, language, number, .. }) = self.announcement.take() {
            self.played_number = number;
            // An empty announcement only asks the gateway to confirm a pause.
            if !parts.is_empty() {
                self.is_prompted = true;
                self.add_trace_entry(IvrTraceEvent::PromptsPlayed { parts, language });
            }
            let end =
                EndAnnouncement { call: CALL, leg: CALLER, number, ..EndAnnouncement::default() };
            let _ = self.apply(Kind::EndSpeech(end));
            return StepOutcome::Advanced;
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
            return StepOutcome::Advanced;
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
            return StepOutcome::Advanced;
        }
        let Some(call) = info else { return StepOutcome::Finished };
        if call.state != "in-flow" {
            self.add_trace_entry(IvrTraceEvent::Queued(call.queue));
            return StepOutcome::Finished;
        }
        // A voice bot's time limit may exceed the call's, but the bot usually decides earlier.
        let is_at_bot =
            || matches!(self.tenant.flow_progress(CALL).waiting, Some((FlowWait::Bot { .. }, _)));
        let is_in_time = |due: &Timestamp| *due < self.started_at + CALL_DURATION_MS_MAX;
        let due = self.tenant.next_deadline().filter(|due| is_in_time(due) || is_at_bot());
        due.map_or(StepOutcome::Finished, StepOutcome::Waiting)
    }

    /// Gives the flow what it waits for. `due` is when the wait times out.
    fn provide_input(&mut self, wait: FlowWait, input: FlowTestInput, due: Timestamp) {
        let FlowTestInput { dtmf, variables: values, intent, say } = input;
        match wait {
            FlowWait::Dtmf if !say.is_empty() => self.say(say),
            FlowWait::Dtmf => self.press_or_time_out(dtmf, due),
            FlowWait::Timer => self.advance_clock(due, IvrTraceEvent::Waited),
            FlowWait::Lookup { request } => {
                let ok = !values.is_empty();
                self.add_trace_entry(IvrTraceEvent::LookupEnded { ok });
                let answer = ReportHttpLookup { call: CALL, ask: request, ok, values };
                let _ = self.apply(Kind::AnswerLookUp(answer));
            }
            FlowWait::Bot { session: number } => {
                self.add_trace_entry(IvrTraceEvent::BotEnded { intent: intent.clone() });
                let end = EndVoiceBot {
                    call: CALL,
                    leg: CALLER,
                    number,
                    intent,
                    values,
                    ..EndVoiceBot::default()
                };
                let _ = self.apply(Kind::EndRobot(end));
            }
        }
    }

    /// Reports a sentence as if an engine had recognised it without errors. As in a real call,
    /// speech has no effect on a step that does not listen for it.
    fn say(&mut self, text: String) {
        let Some(order) = self.recognition.take() else {
            return self.add_trace_entry(IvrTraceEvent::Said { text, recognition: None });
        };
        let grammar = order.grammar.unwrap_or_default();
        let has_meaning = speech_text::meaning_input(&grammar, &text).is_some();
        let request =
            MatchSentencesRequest { grammar: Some(grammar), sentences: vec![text.clone()] };
        let known = self.matches.iter().find(|(it, _)| *it == request).map(|(_, it)| it.clone());
        let is_pending = has_meaning && known.is_none();
        let by_phrases =
            || match_by_phrases(&request, MeaningStatus::NotConfigured, "").matches.pop();
        let SentenceMatch { recognition: result, explanation } =
            known.or_else(by_phrases).unwrap_or_default();

        self.trace.push(IvrTraceEntry {
            after_ms: self.now - self.started_at,
            event: IvrTraceEvent::Said { text, recognition: result.clone() },
            explanation,
            pending_match: is_pending.then_some(request),
        });
        let report =
            ReportSpeech { call: CALL, leg: CALLER, owner_epoch: 0, number: order.number, result };
        let _ = self.apply(Kind::ReportSpeech(report));
    }

    /// Sends DTMF digits or, if there are none, stays silent until `due`.
    fn press_or_time_out(&mut self, digits: String, due: Timestamp) {
        if digits.is_empty() {
            return self.advance_clock(due, IvrTraceEvent::InputTimeout);
        }
        self.is_prompted = false;
        self.add_trace_entry(IvrTraceEvent::DigitsSent(digits.clone()));
        let press = PressDigits { call: CALL, leg: CALLER, digits, tenure: 0 };
        let _ = self.apply(Kind::PressDigits(press));
    }

    fn advance_clock(&mut self, due: Timestamp, event: IvrTraceEvent) {
        self.now = self.now.max(due);
        self.add_trace_entry(event);
        let _ = self.apply(Kind::AdvanceClock(AdvanceClock {}));
    }

    fn add_trace_entry(&mut self, event: IvrTraceEvent) {
        let after_ms = self.now - self.started_at;
        self.trace.push(IvrTraceEntry { after_ms, event, explanation: None, pending_match: None });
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
            if order.call != CALL {
                self.other_rings.extend(
                    matches!(want, LegInstruction::Ring(_)).then_some((order.call, order.leg)),
                );
                continue;
            }
            if let Some(HearAudio { announcement, record, recognize, .. }) = want.audio_sources() {
                if order.leg == CALLER {
                    self.recognition = recognize;
                }
                self.recording = record.map(|record| record.number);
                self.announcement = announcement
                    .filter(|it| order.leg == CALLER && it.tell && it.number != self.played_number)
                    .or(self.announcement.take());
                continue;
            }
            match want {
                LegInstruction::Ring(ring) => self.ringing.push((order.leg, ring.agent)),
                LegInstruction::Dial(dial) => self.ringing.push((order.leg, dial.target)),
                LegInstruction::Gone(gone) if order.leg == CALLER => {
                    self.end_reason = Some(gone.reason)
                }
                LegInstruction::Gone(_) => self.ringing.retain(|(leg, _)| *leg != order.leg),
                _ => {}
            }
        }

        for record in self.out.records.drain(..) {
            if let Some(acd::RecordKind::Message(it)) =
                record.kind.filter(|_| self.mailbox.is_none())
            {
                self.mailbox = (it.call == CALL).then(|| [it.queue, it.agent].concat());
            }
        }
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
mod tests;
