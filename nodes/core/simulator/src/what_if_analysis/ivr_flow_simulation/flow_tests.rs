//! Runs one test of `cordctl flow check` in the state machine that routes real contacts.

mod staffing;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use acd::{Document, FlowWait, MessageFacts, TextFlowInput};
use core_types::v1::{
    AdvanceTextFlows, ApplyConversationUpdates, CallVariable, ConversationUpdate,
    ConversationUpdateKind, EndCause, FlowTestInput, command::Kind,
};

use super::{CALL, CALLER, IvrFlowSimulator, IvrTestCall, IvrTraceEvent, StepOutcome};
use crate::what_if_analysis::acd_commands::end_leg;

pub use staffing::QueueStaffing;

/// The situation that a test describes.
#[derive(Debug, Clone, Default)]
pub struct FlowTest {
    /// The time and the closures, and for a call its numbers.
    pub call: IvrTestCall,
    /// Whether the customer calls or writes.
    pub start: TestStart,
    /// The staff and the load of each queue. A queue that is not listed has one ready agent.
    pub staffing: BTreeMap<String, QueueStaffing>,
    /// What the customer and the other systems do, in order.
    pub inputs: VecDeque<TestInput>,
}

/// How a test's contact begins.
#[derive(Debug, Clone, Default)]
pub enum TestStart {
    /// With a call.
    #[default]
    Call,
    /// With a message to an inbox.
    Message(String, MessageFacts),
}

/// An answer to whatever a flow waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TestInput {
    /// DTMF keys. None means silence until the timeout.
    Keys(String),
    /// A spoken sentence, or a written answer.
    Words(String),
    /// The variables from an HTTP lookup. Without any, it has failed.
    Lookup(Vec<CallVariable>),
    /// The intent with which a voice bot ends.
    Bot(String),
    /// A phone that the flow rings is not answered.
    NoAnswer,
}

/// What has happened in a test.
#[derive(Debug, Clone, Default)]
pub struct FlowTestResult {
    /// The prompts and texts that the customer got, and values as `FORMAT:VALUE`.
    pub prompts: Vec<String>,
    /// Such as `queue support`, `callback support` or `hang-up`.
    pub destination: String,
    /// The variables at the end.
    pub variables: Vec<CallVariable>,
    /// The steps that have failed, and why.
    pub notices: Vec<String>,
    /// The flow and the index of each step that has run.
    pub steps: BTreeSet<(String, u32)>,
}

/// Runs a test until its contact has a destination.
///
/// # Errors
///
/// Fails if the test does not fit the documents, or its inputs do not fit the flow.
pub fn run_flow_test(documents: &[Document], test: FlowTest) -> Result<FlowTestResult, String> {
    let FlowTest { call, start, staffing, mut inputs } = test;
    let mut simulation = IvrFlowSimulator::new(call.at).map_err(|it| it.to_string())?;
    simulation.set_up(documents, &staffing, &call)?;

    let result = match start {
        TestStart::Call => simulation.test_call(call, &mut inputs)?,
        TestStart::Message(inbox, first) => {
            simulation.test_conversation(&inbox, &first, &mut inputs)?
        }
    };
    match inputs.len() {
        0 => Ok(result),
        left => Err(format!(
            "the flow ended with `{}` before its last {left} inputs",
            result.destination
        )),
    }
}

impl IvrFlowSimulator {
    fn test_call(
        &mut self,
        call: IvrTestCall,
        inputs: &mut VecDeque<TestInput>,
    ) -> Result<FlowTestResult, String> {
        self.out.executed_steps = Some(BTreeSet::new());
        self.offer(call).map_err(|it| it.to_string())?;
        let phone_or_queue = self.find_destination(inputs)?;
        let progress = self.tenant.flow_progress(CALL);
        let destination = phone_or_queue.unwrap_or_else(|| self.finish_voicemail());

        let played = self.trace.iter().flat_map(|entry| match &entry.event {
            IvrTraceEvent::PromptsPlayed { parts, .. } => &parts[..],
            _ => &[],
        });
        let written =
            |part: &String| part.trim_start_matches("=say:").trim_start_matches('=').to_owned();
        Ok(FlowTestResult {
            prompts: played.map(written).collect(),
            destination,
            variables: progress.variables,
            notices: progress.notices,
            steps: self.out.executed_steps.take().unwrap_or_default(),
        })
    }

    /// Hangs up, which stores the voicemail and so reveals its box.
    fn finish_voicemail(&mut self) -> String {
        let _ = self.apply(end_leg(CALL, CALLER, EndCause::Hangup, 0));
        format!("voicemail {}", self.mailbox.take().unwrap_or_default())
    }

    /// Returns `None` if the caller is leaving a voicemail.
    fn find_destination(
        &mut self,
        inputs: &mut VecDeque<TestInput>,
    ) -> Result<Option<String>, String> {
        for _ in 0..super::STEPS_MAX {
            let rung = self.ringing.last().map(|(_, it)| it.clone()).unwrap_or_default();
            let traced = self.trace.len();
            // What follows an unanswered ring must not count as tested.
            let steps = self.out.executed_steps.clone();
            let outcome = self.step();

            match (self.trace.get(traced).map(|it| it.event.clone()), outcome) {
                (Some(IvrTraceEvent::TargetRang(_)), _)
                    if inputs.front() == Some(&TestInput::NoAnswer) =>
                {
                    _ = inputs.pop_front()
                }
                (Some(IvrTraceEvent::TargetRang(_)), _) => {
                    self.out.executed_steps = steps;
                    return Ok(Some(self.describe_phone(&rung)));
                }
                (Some(IvrTraceEvent::VoicemailRecorded), _) if inputs.is_empty() => {
                    return Ok(None);
                }
                (Some(IvrTraceEvent::Ended(_) | IvrTraceEvent::Queued(_)), _) => {
                    return Ok(Some(self.describe_end()));
                }
                (_, StepOutcome::Advanced) => {}
                (_, StepOutcome::Waiting(due)) => self.answer_wait(inputs, due)?,
                (_, StepOutcome::Finished) => break,
            }
        }
        Err("the caller is still in the flow after 10 minutes or 1,000 events".to_owned())
    }

    fn answer_wait(&mut self, inputs: &mut VecDeque<TestInput>, due: u64) -> Result<(), String> {
        let waiting = self.tenant.flow_progress(CALL).waiting;
        let (wait, step) = waiting.unwrap_or((FlowWait::Timer, Default::default()));
        let takes_input = wait != FlowWait::Timer && (wait != FlowWait::Dtmf || self.is_prompted);

        let mut input = FlowTestInput::default();
        match (wait, takes_input.then(|| inputs.pop_front()).flatten()) {
            (FlowWait::Timer | FlowWait::Dtmf, None) => {}
            (FlowWait::Dtmf, Some(TestInput::Keys(keys))) => input.dtmf = keys,
            (FlowWait::Dtmf, Some(TestInput::Words(words))) => input.say = words,
            (FlowWait::Lookup { .. }, Some(TestInput::Lookup(values))) => input.variables = values,
            (FlowWait::Bot { .. }, Some(TestInput::Bot(intent))) => input.intent = intent,
            (wait, _) => {
                let wanted = match wait {
                    FlowWait::Lookup { .. } => "`lookup`",
                    FlowWait::Bot { .. } => "`bot`",
                    FlowWait::Dtmf | FlowWait::Timer => "`dtmf`, `say` or `silence`",
                };
                return Err(format!(
                    "step {} of flow {} needs {wanted} as the next input",
                    step.step, step.flow
                ));
            }
        }
        self.provide_input(wait, input, due);
        Ok(())
    }

    fn describe_phone(&self, target: &str) -> String {
        let is_agent = self.tenant.view_at(self.now).agent(target).is_some();
        let kind = if is_agent {
            "agent"
        } else if target.contains('@') {
            "sip"
        } else {
            "number"
        };
        format!("{kind} {target}")
    }

    fn describe_end(&self) -> String {
        let detail = self.tenant.view_at(self.now).call(CALL).unwrap_or_default();
        match detail.info.filter(|it| it.state != "ended") {
            Some(call) if detail.callback => format!("callback {}", call.queue),
            Some(call) => format!("queue {}", call.queue),
            None => "hang-up".to_owned(),
        }
    }

    fn test_conversation(
        &mut self,
        inbox: &str,
        first: &MessageFacts,
        inputs: &mut VecDeque<TestInput>,
    ) -> Result<FlowTestResult, String> {
        let mut result = FlowTestResult::default();
        let mut last_text = first.text.clone();
        self.write_message(inbox)?;

        for _ in 0..super::STEPS_MAX {
            let live = self.tenant.view_at(self.now).conversation(CALL);
            let Some(live) =
                live.filter(|it| it.state() != core_types::v1::ConversationState::Closed)
            else {
                return Ok(FlowTestResult { destination: "hang-up".to_owned(), ..result });
            };
            if live.flow.is_empty() {
                return Ok(FlowTestResult {
                    destination: format!("queue {}", live.queue),
                    ..result
                });
            }

            let due = self.tenant.due_text_flows(1).pop();
            let input = due.map(|due| TextFlowInput {
                due,
                first: first.clone(),
                last_text: last_text.clone(),
            });
            let Some(run) = input.and_then(|it| self.tenant.run_text_flow(&it)) else {
                self.advance_clock(live.until_ms, IvrTraceEvent::Waited);
                continue;
            };
            let state = run.advance.state.clone().unwrap_or_default();
            result.prompts.extend(run.messages.into_iter().flat_map(|it| it.parts));
            result.steps.extend(run.steps);
            result.notices.extend(run.advance.notices.iter().cloned());
            result.variables = state.variables;
            self.apply(Kind::AdvanceTextFlows(AdvanceTextFlows { flows: vec![run.advance] }))
                .map_err(|it| it.to_string())?;

            match (state.asked_after > 0).then(|| inputs.pop_front()).flatten() {
                Some(TestInput::Keys(text) | TestInput::Words(text)) if !text.is_empty() => {
                    last_text = text;
                    self.write_message(inbox)?;
                }
                Some(TestInput::Keys(_)) | None => {}
                Some(_) => {
                    return Err("a menu needs `reply` or `silence` as the next input".to_owned());
                }
            }
        }
        Err("the conversation is still in the flow after 1,000 events".to_owned())
    }

    fn write_message(&mut self, inbox: &str) -> Result<(), String> {
        let after = self.tenant.conversation_position();
        let update = ConversationUpdate {
            conversation: CALL,
            inbox: inbox.to_owned(),
            number: after as u32 + 1,
            kind: ConversationUpdateKind::CustomerMessage.into(),
            at_ms: self.now,
            started_ms: self.started_at,
            ..ConversationUpdate::default()
        };
        let updates =
            ApplyConversationUpdates { after, position: after + 1, updates: vec![update] };
        self.apply(Kind::ApplyConversationUpdates(updates)).map_err(|it| it.to_string())
    }
}
