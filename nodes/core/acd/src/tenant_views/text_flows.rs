//! Runs the steps of a conversation's flow until it waits or ends (ADR 0180).
//!
//! This only reads the tenant, so it may see what the customer has written. The result names a position or a
//! queue, and contains none of that text.

use core_types::v1::flow_step::Kind as StepKind;
use core_types::v1::text_flow_advance::Outcome;
use core_types::v1::{
    CallVariable, Channel, ComputedTarget, ComputedTargetKind, Flow, FlowKey, FlowSet, FlowStep,
    InboxType, PromptTranslation, Question, SpeechPart, TextFlowAdvance, TextFlowPosition,
    TextFlowState,
};
use core_types::{CHAT_LANGUAGE_FIELD, SUB_FLOW_DEPTH_MAX, language_tags};
use expressions::{Error, MessageFacts};

use crate::config_document::{self, Action, Target};
use crate::context::Context;
use crate::conversation_store::OpenConversation;
use crate::conversations::{TextSubject, destination_queue};
use crate::ivr::{fill_text, split_branch, with_results};
use crate::tenant_state_machine::Tenant;

/// The most steps of one run. A flow that needs more is in a loop.
const STEPS_MAX: usize = 1_000;
/// The most messages of one run.
const MESSAGES_MAX: usize = 10;
/// The most runs of one flow, after which a customer who goes round in menus gets an agent.
const TURNS_MAX: u32 = 50;
/// The last message that can start a flow which writes. Another system's automatic replies would restart it for ever.
const RESTARTING_MESSAGE_MAX: u32 = 100;
const VARIABLES_MAX: usize = 64;

/// A flow that waits to be run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DueFlow {
    /// The conversation's ID.
    pub conversation: u64,
    /// The number of the message that has opened or reopened it.
    pub first_message: u32,
    /// The number of the customer's last message.
    pub last_customer_message: u32,
}

/// What the customer of a [`DueFlow`] has written.
#[derive(Clone, Debug)]
pub struct TextFlowInput {
    /// The flow.
    pub due: DueFlow,
    /// The first message.
    pub first: MessageFacts,
    /// The text of the last message, which may answer a menu.
    pub last_text: String,
}

/// The result of running a flow. Its messages must be stored before `advance` is committed.
#[derive(Clone, Debug, Default)]
pub struct TextFlowRun {
    /// What the customer is told.
    pub messages: Vec<FlowMessage>,
    /// The command for the shard.
    pub advance: TextFlowAdvance,
    /// The flow and the index of each step that has run.
    pub steps: Vec<(String, u32)>,
}

/// A message from a flow to the customer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FlowMessage {
    /// The text.
    pub text: String,
    /// In a chat, the options of a menu.
    pub buttons: Vec<String>,
    /// For each of the text's parts, the name of its prompt, or else the part itself.
    pub parts: Vec<String>,
}

/// `None` means that the flow goes on at its new position.
type StepResult = Result<Option<Outcome>, Error>;

struct Runner<'a> {
    cx: &'a Context,
    row: &'a OpenConversation,
    input: &'a TextFlowInput,
    /// False in an inbox in which a flow cannot write. An automatic e-mail could start a loop.
    can_write: bool,
    state: TextFlowState,
    run: TextFlowRun,
}

impl Tenant {
    /// Returns the flows that wait to be run, oldest first.
    pub fn due_text_flows(&self, limit: usize) -> Vec<DueFlow> {
        let due = |row: &OpenConversation| DueFlow {
            conversation: row.id,
            first_message: row.contact.first_message,
            last_customer_message: row.last_customer_message,
        };
        self.cx.conversations.due_flows().take(limit).map(due).collect()
    }

    /// Runs a conversation's flow, unless it no longer waits for that.
    pub fn run_text_flow(&self, input: &TextFlowInput) -> Option<TextFlowRun> {
        let cx: &Context = &self.cx;
        let row = &cx.conversations[cx.conversations.find(input.due.conversation)?];
        let mut state = row.rules.as_ref().filter(|it| it.is_flow_due)?.flow.clone();
        if state.language.is_empty() {
            let field = input.first.form.iter().find(|(name, _)| name == CHAT_LANGUAGE_FIELD);
            state.language =
                field.and_then(|(_, tag)| language_tags::normalise(tag)).unwrap_or_default();
        }

        let inbox = cx.document("Inbox", &row.inbox).and_then(config_document::inbox);
        let can_write =
            inbox.is_some_and(|it| matches!(it.r#type(), InboxType::Chat | InboxType::Sms));

        let mut runner = Runner { cx, row, input, can_write, state, run: TextFlowRun::default() };
        let outcome = runner.run();
        let Runner { state, mut run, .. } = runner;
        run.advance.conversation = row.id;
        (run.advance.state, run.advance.outcome) = (Some(state), Some(outcome));
        Some(run)
    }
}

impl<'a> Runner<'a> {
    fn run(&mut self) -> Outcome {
        let may_be_echo = self.row.contact.first_message > RESTARTING_MESSAGE_MAX;
        for _ in 0..STEPS_MAX {
            if self.run.messages.len() >= MESSAGES_MAX || self.state.turn >= TURNS_MAX {
                break;
            }
            let position = self.position().clone();
            let step =
                self.flow(&position.flow).and_then(|it| it.steps.get(position.step as usize));
            let outcome = match step {
                Some(step) => self.run_step(step).unwrap_or_else(|error| self.fail(step, &error)),
                None => self.return_to_caller(),
            };
            if may_be_echo && !self.run.messages.is_empty() {
                self.run.messages.clear();
                break;
            }
            if let Some(outcome) = outcome {
                return outcome;
            }
        }
        let notice =
            format!("flow {} was left, because it seems to be in a loop", self.position().flow);
        self.run.advance.notices.push(notice);
        Outcome::Queue(String::new())
    }

    fn run_step(&mut self, step: &'a FlowStep) -> StepResult {
        let asked_after = std::mem::take(&mut self.state.asked_after);
        if let Some(StepKind::Ask(menu)) = step.kind.as_ref().filter(|_| asked_after > 0) {
            return self.take_answer(step, menu, asked_after);
        }
        if !self.subject().satisfies(self.cx, None, step.when.as_ref())? {
            return self.next();
        }

        let TextFlowPosition { flow, step: index } = self.position().clone();
        self.run.steps.push((flow.clone(), index));
        match &step.kind {
            Some(StepKind::Say(speech)) => self.say(&speech.parts, &[]).and_then(|()| self.next()),
            Some(StepKind::Ask(menu)) if !menu.keys.is_empty() && self.can_write => {
                self.ask(step, menu)
            }
            Some(StepKind::Ask(_)) => self.fall_back(step),
            Some(StepKind::Set(set)) => self.set(set).and_then(|()| self.next()),
            Some(StepKind::WaitSeconds(seconds)) => {
                self.next().map(|_| Some(Outcome::WaitMs(u64::from(*seconds) * 1000)))
            }
            Some(StepKind::Act(action)) => self.act(action.kind.as_ref(), Some(step)),
            Some(StepKind::Split(split)) => {
                self.act(split_branch(split, self.row.id, &flow, index as usize), Some(step))
            }
            Some(StepKind::LookUp(_) | StepKind::Robot(_) | StepKind::Sms(_)) | None => {
                Err(only_calls())
            }
        }
    }

    fn ask(&mut self, step: &'a FlowStep, menu: &Question) -> StepResult {
        self.say(step.speech_parts(), &menu.keys)?;
        self.state.asked_after = self.input.due.last_customer_message;
        Ok(Some(Outcome::WaitMs(self.cx.router[self.row.item.queue].policy.customer_idle_ms())))
    }

    /// A customer who writes something else is asked again, but one who writes nothing is not.
    fn take_answer(
        &mut self,
        step: &'a FlowStep,
        menu: &'a Question,
        asked_after: u32,
    ) -> StepResult {
        if self.input.due.last_customer_message <= asked_after {
            return self.fall_back(step);
        }
        let answer = self.input.last_text.trim().trim_end_matches(['.', '!']).to_lowercase();
        let is_chosen = |key: &&FlowKey| {
            key.key == answer
                || self.button(key).trim_end_matches(['.', '!']).to_lowercase() == answer
        };

        match menu.keys.iter().find(is_chosen) {
            Some(key) if key.again => self.ask(step, menu),
            Some(key) => self.act(config_document::action(&key.action), Some(step)),
            None if self.state.tries + 1 < menu.tries => {
                self.state.tries += 1;
                self.ask(step, menu)
            }
            None => self.fall_back(step),
        }
    }

    /// Executes an action. If its destination does not take the conversation, `step` has the fallback.
    fn act(&mut self, action: Option<&Action>, step: Option<&'a FlowStep>) -> StepResult {
        let Some(action) = action else { return self.next() };
        match action {
            Action::MoveTo(queue) if destination_queue(self.cx, self.row, queue).is_some() => {
                Ok(Some(Outcome::Queue(queue.clone())))
            }
            // A flow that also serves calls names a queue for each channel.
            Action::MoveTo(_) => match step {
                Some(step) => self.fall_back(step),
                None => self.next(),
            },
            Action::Forward(target) => self.forward(target.kind.as_ref()),
            Action::Computed(target) => {
                self.resolve(target).and_then(|it| self.act(Some(&it), step))
            }
            Action::HangUp(last) => {
                let part = SpeechPart { prompt: last.prompt.clone(), ..SpeechPart::default() };
                if !last.prompt.is_empty() {
                    self.say(&[part], &[])?;
                }
                Ok(Some(Outcome::ClosedAfter(self.input.due.last_customer_message)))
            }

            Action::Jump(label) => {
                let steps = self.flow(&self.position().flow).map_or(&[][..], |it| &it.steps);
                let index = steps.iter().position(|it| it.label == *label).unwrap_or(steps.len());
                self.go_to(index as u32)
            }
            Action::Call(_) if self.state.stack.len() > SUB_FLOW_DEPTH_MAX => {
                Err(Error::new("the sub-flows are nested too deeply"))
            }
            Action::Call(flow) => {
                self.state.stack.push(TextFlowPosition { flow: flow.clone(), step: 0 });
                self.go_to(0)
            }
            Action::ReturnToFlow(_) => Ok(self.return_to_caller()),
            Action::Recording(_) => self.next(),
            _ => Err(only_calls()),
        }
    }

    fn forward(&mut self, target: Option<&Target>) -> StepResult {
        match target {
            Some(Target::Flow(flow)) => {
                self.state.stack = vec![TextFlowPosition { flow: flow.clone(), step: 0 }];
                self.go_to(0)
            }
            Some(Target::Agent(agent)) => {
                self.run.advance.agent.clone_from(agent);
                Ok(Some(Outcome::Queue(String::new())))
            }
            _ => Err(only_calls()),
        }
    }

    /// The result leaves the leader only if it is the name of a document.
    fn resolve(&self, target: &ComputedTarget) -> Result<Action, Error> {
        let name = self.subject().evaluate(self.cx, &target.expr)?.to_string();
        match target.kind() {
            ComputedTargetKind::Queue if destination_queue(self.cx, self.row, &name).is_some() => {
                Ok(Action::MoveTo(name))
            }
            ComputedTargetKind::Agent if self.cx.active_agent_key(&name).is_ok() => {
                Ok(Action::Forward(Target::Agent(name).into()))
            }
            ComputedTargetKind::Flow if self.flow(&name).is_some() => {
                Ok(Action::Forward(Target::Flow(name).into()))
            }
            kind => Err(Error::new(format!("the result names no {} of this channel", kind.word()))),
        }
    }

    fn set(&mut self, step: &FlowSet) -> Result<(), Error> {
        // Variables are replicated, so their expressions do not get the message.
        let stored = TextSubject::new(self.cx, self.row, Some(&self.state), None);
        let variables = FlowSet { computed_data: step.computed_data.clone(), ..FlowSet::default() };
        let variables = with_results(&variables, &|it| stored.evaluate(self.cx, it))?.computed_data;
        let subject = self.subject();
        let set = FlowSet { computed_data: Vec::new(), ..step.clone() };
        let set = with_results(&set, &|it| subject.evaluate(self.cx, it))?;

        let state = &mut self.state;
        state.priority = if set.priority > 0 { set.priority } else { state.priority };
        state.boost_seconds = state.boost_seconds.saturating_add(set.boost_seconds);
        if !set.language.is_empty() {
            state.language = set.language;
        }
        for required in set.skills {
            state.skills.retain(|other| other.skill != required.skill);
            state.skills.push(required);
        }
        for CallVariable { name, value } in set.data.into_iter().chain(variables) {
            state.variables.retain(|other| other.name != name);
            if state.variables.len() >= VARIABLES_MAX {
                return Err(Error::new("the conversation would have too many variables"));
            }
            state.variables.push(CallVariable { name, value });
        }
        Ok(())
    }

    fn say(&mut self, parts: &[SpeechPart], keys: &[FlowKey]) -> Result<(), Error> {
        if !self.can_write {
            return Ok(());
        }
        let texts = parts.iter().map(|part| self.text_of(part)).collect::<Result<Vec<_>, _>>()?;
        let name = |(part, text): (&SpeechPart, &String)| {
            if part.prompt.is_empty() { text } else { &part.prompt }.clone()
        };
        let parts = parts.iter().zip(&texts).map(name).collect();
        let mut message = FlowMessage { text: texts.join(" "), buttons: Vec::new(), parts };

        for key in keys {
            match self.row.channel {
                Channel::Chat => message.buttons.push(self.button(key).to_owned()),
                _ if key.button.is_empty() => {}
                _ => message.text += &format!("\n{}: {}", key.key, self.button(key)),
            }
        }
        self.run.messages.push(message);
        Ok(())
    }

    fn text_of(&self, part: &SpeechPart) -> Result<String, Error> {
        let value_of = |name: &str| {
            let variable = self.state.variables.iter().find(|it| it.name == name);
            variable.map(|it| it.value.as_str()).or(match name {
                "caller" => Some(&self.input.first.from),
                "number" => Some(&self.row.inbox),
                _ => None,
            })
        };
        if !part.text.is_empty() {
            return fill_text(&part.text, self.languages(), &value_of);
        }

        let prompt = self.cx.document("Prompt", &part.prompt).and_then(config_document::prompt);
        let text = match part.prompt.is_empty() {
            true => value_of(&part.value),
            false => prompt.and_then(|it| self.translation(&it.wordings)),
        };
        let name = [&part.prompt, &part.value].map(String::as_str).concat();
        text.map(str::to_owned).ok_or_else(|| Error::new(format!("{name} has no text")))
    }

    fn button<'k>(&self, key: &'k FlowKey) -> &'k str {
        self.translation(&key.button).unwrap_or(&key.key)
    }

    fn translation<'t>(&self, texts: &'t [PromptTranslation]) -> Option<&'t str> {
        let chosen = language_tags::choose(texts, |it| &it.language, self.languages())?;
        Some(chosen.text.as_str()).filter(|text| !text.is_empty())
    }

    fn fail(&mut self, step: &'a FlowStep, error: &Error) -> Option<Outcome> {
        let TextFlowPosition { flow, step: index } = self.position();
        let notice = format!("flow {flow}: step {} failed: {error}", index + 1);
        self.run.advance.notices.push(notice);
        self.fall_back(step).or_else(|_| self.next()).unwrap_or_default()
    }

    fn fall_back(&mut self, step: &'a FlowStep) -> StepResult {
        self.act(step.fallback().and_then(|it| it.kind.as_ref()), None)
    }

    /// A flow that ends without a destination leaves the conversation to its inbox's queue.
    fn return_to_caller(&mut self) -> Option<Outcome> {
        if self.state.stack.len() == 1 {
            return Some(Outcome::Queue(String::new()));
        }
        self.state.stack.pop();
        self.next().unwrap_or_default()
    }

    fn next(&mut self) -> StepResult {
        self.go_to(self.position().step + 1)
    }

    fn go_to(&mut self, step: u32) -> StepResult {
        self.state.tries = 0;
        self.state.stack.last_mut().into_iter().for_each(|position| position.step = step);
        Ok(None)
    }

    fn position(&self) -> &TextFlowPosition {
        self.state.stack.last().expect("a flow that is due has a position")
    }

    fn flow(&self, name: &str) -> Option<&'a Flow> {
        config_document::flow(self.cx.document("Flow", name)?)
    }

    fn languages(&self) -> [&str; 2] {
        [&self.state.language, &self.cx.centre.language]
    }

    fn subject(&self) -> TextSubject<'_> {
        TextSubject::new(self.cx, self.row, Some(&self.state), Some(&self.input.first))
    }
}

fn only_calls() -> Error {
    Error::new("it works only for calls")
}
