//! Executes the commands that a caller can give at any question that listens: "agent", "repeat"
//! and "wait".

use std::borrow::Cow;

use core_types::v1::{Question, SpeechCommand};

use super::computed_steps::resolve_action;
use super::dtmf_input::handle_invalid_input;
use super::flow_lookahead::{fallback_destination, is_destination};
use super::flow_steps::execute_flow_action;
use super::speech_input::reject_utterance;
use super::sub_flows::{calling_steps, unwind_to};
use super::{IvrHooks, end_flow, flow_of};
use crate::config_document::{self, Action, action};
use crate::context::Context;
use crate::slab_table::CallKey;

/// The key that reaches the operator by convention.
const OPERATOR_KEY: &str = "0";

pub(super) fn execute_command(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    question: &Question,
    command: SpeechCommand,
) {
    match command {
        SpeechCommand::Agent => request_agent(cx, key, question),
        SpeechCommand::Wait if cx.calls.use_repeat(key) => {
            cx.calls.speech_mut(key).is_waiting = true
        }
        SpeechCommand::Wait => handle_invalid_input(cx, key, question),
        SpeechCommand::Repeat | SpeechCommand::Unspecified => ask_again(cx, key, question),
    }
}

/// Plays the question or the confirmation again. This uses no attempt while repeats are left.
pub(super) fn ask_again(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    if cx.calls.use_repeat(key) {
        cx.calls.set_reading_back(key, true);
    } else {
        handle_invalid_input(cx, key, question);
    }
}

fn request_agent(cx: &mut Context<impl IvrHooks>, key: CallKey, question: &Question) {
    let flow = flow_of(cx, key);
    let flow = flow.as_deref().and_then(config_document::flow);
    if let Some(action) = flow.and_then(|flow| action(&flow.agent_request)) {
        return execute_flow_action(cx, key, action);
    }
    // A sub-flow inherits the action of the nearest calling flow, whose labels it may name.
    for (depth, (flow, _)) in calling_steps(cx, key).iter().enumerate().rev() {
        if let Some(action) = config_document::flow(flow).and_then(|it| action(&it.agent_request)) {
            unwind_to(cx, key, depth);
            return execute_flow_action(cx, key, action);
        }
    }
    if cx.calls.is_queued(key) {
        // The caller is already waiting for an agent, and only wants no more questions.
        return end_flow(cx, key);
    }

    let operator = question.keys.iter().find(|option| option.key == OPERATOR_KEY);
    let operator = operator.and_then(|option| action(&option.action));
    let operator = operator.and_then(|action| resolve_action(cx, key, action).ok());
    let operator = operator.filter(|action| is_destination(action)).map(Cow::into_owned);
    let destination = operator.or_else(|| fallback_destination(cx, key));
    match destination.or_else(|| first_queue(question)) {
        Some(action) => execute_flow_action(cx, key, &action),
        None => reject_utterance(cx, key, question),
    }
}

/// Returns the first option of a menu that leads to a queue. Any agent is better than none.
fn first_queue(question: &Question) -> Option<Action> {
    let keys = question.keys.iter().map(|option| &option.action);
    let options = keys.chain(question.intents.iter().map(|intent| &intent.action));
    options.filter_map(action).find(|action| matches!(action, Action::MoveTo(_))).cloned()
}
