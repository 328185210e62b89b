//! Evaluates conditions and expressions for a conversation.

use core_types::v1::{Condition, TextFlowState, VariableCondition};
use expressions::{CallField, Error, Expression, MessageFacts, Value};
use router::{SkillLevel, merge_requirements};

use super::queueing::own_skills;
use crate::Timestamp;
use crate::conditions::{self, Subject, evaluate_for, matches_pattern, seconds_since};
use crate::context::Context;
use crate::conversation_store::OpenConversation;
use crate::router_state::Router;
use crate::slab_table::QueueKey;

/// A conversation as its conditions see it.
pub(crate) struct TextSubject<'a> {
    row: &'a OpenConversation,
    flow: Option<&'a TextFlowState>,
    /// Only the leader has the message, outside the state machine.
    message: Option<&'a MessageFacts>,
    language: &'a str,
    skills: Vec<SkillLevel>,
}

impl<'a> TextSubject<'a> {
    /// Returns the conversation as the rules of queues see it.
    pub(super) fn of(cx: &'a Context, row: &'a OpenConversation) -> Self {
        Self::new(cx, row, row.rules.as_ref().map(|rules| &rules.flow), None)
    }

    pub(crate) fn new(
        cx: &'a Context,
        row: &'a OpenConversation,
        flow: Option<&'a TextFlowState>,
        message: Option<&'a MessageFacts>,
    ) -> Self {
        let languages = [flow.map_or("", |it| &it.language), &cx.centre.language];
        let language = languages.into_iter().find(|it| !it.is_empty()).unwrap_or("en");
        let skills = own_skills(cx, &row.inbox, flow.map_or(&[], |it| &it.skills));
        Self { row, flow, message, language, skills }
    }

    pub(crate) fn evaluate(&self, cx: &Context, source: &str) -> Result<Value, Error> {
        evaluate_for(cx, self, &*Expression::cached(source)?)
    }

    /// Evaluates a condition. `queue` is the one whose load it tests, unless it names another. What only a
    /// call has, such as a region or an estimated wait, never matches.
    pub(crate) fn satisfies(
        &self,
        cx: &Context,
        queue: Option<QueueKey>,
        when: Option<&Condition>,
    ) -> Result<bool, Error> {
        let Some(when) = when else { return Ok(true) };
        let load_holds =
            |tested| conditions::load_holds(cx, tested, when, &self.skills_in(&cx.router, tested));
        let variable_matches = |test: &VariableCondition| {
            self.variable(&test.name).is_some_and(|value| {
                test.values.is_empty() || test.values.iter().any(|it| matches_pattern(value, it))
            })
        };

        let others_hold = !when.tests_only_calls()
            && cx.router.queues().find(&when.queue).or(queue).is_none_or(load_holds)
            && when.kept.iter().all(variable_matches)
            && conditions::calendar_holds(cx, when);
        Ok(others_hold && conditions::expression_holds(when, |source| self.evaluate(cx, source))?)
    }
}

impl Subject for TextSubject<'_> {
    fn field(&self, field: CallField, router: &Router, now: Timestamp) -> Option<Value> {
        let item = self.row.state.is_in_queue().then_some(&self.row.item);
        Some(Value::Text(match field {
            CallField::Caller => self.message?.from.clone(),
            CallField::Number => self.row.inbox.to_string(),
            CallField::CallId => format!("{:016x}", self.row.contact_id()),
            CallField::Channel => self.row.channel.word().to_owned(),
            CallField::Language => self.language.to_owned(),
            CallField::Queue => {
                item.map(|it| router[it.queue].name().to_string()).unwrap_or_default()
            }
            CallField::WaitedSeconds => {
                return Some(Value::Integer(seconds_since(now, item.map(|it| it.joined_at))));
            }
        }))
    }

    fn variable(&self, name: &str) -> Option<&str> {
        Some(&self.flow?.variables.iter().find(|it| it.name == name)?.value)
    }

    fn skills_in(&self, router: &Router, queue: QueueKey) -> Vec<SkillLevel> {
        match self.row.state.is_in_queue() && self.row.item.queue == queue {
            true => router.skills().levels(self.row.item.requirements).to_vec(),
            false => merge_requirements(&router[queue].policy.skills, &self.skills),
        }
    }

    fn message(&self) -> Option<&MessageFacts> {
        self.message
    }
}
