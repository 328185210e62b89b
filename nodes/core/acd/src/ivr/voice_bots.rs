//! Voice bots in IVR flows: passes parameters to the bot and routes the call by the returned
//! intent. The gateway connects to the bot.

use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{CallVariable, EndVoiceBot, VoiceBotStep, hear_audio};

use super::flow_steps::follow_branch;
use super::{IvrHooks, IvrStore, TRIES_EXHAUSTED, await_stage, continue_flow, flow_definition};
use crate::call_store::{Call, CallLeg, CallStore, IvrStepStage};
use crate::commands::{CommandAccepted, CommandReply};
use crate::config_document::{Documents, action};
use crate::context::Context;
use crate::slab_table::CallKey;
use crate::{announcements, caller_details};

/// The extra time in milliseconds, beyond a voice bot's maximum session length, that the gateway
/// has to connect to the bot and report the result.
const GRACE_MS: u64 = 10_000;
/// The maximum number of characters of a voice bot's error that are stored in the CDR.
const ERROR_CHARS_MAX: usize = 32;

/// Connects the caller to a voice bot and discards any type-ahead digits.
pub(super) fn connect_bot(cx: &mut Context, key: CallKey, bot: &VoiceBotStep) {
    cx.calls.execution_mut(key).type_ahead.clear();
    let call = &cx.calls[key];
    let session = hear_audio::VoiceBotStream {
        number: 0,
        url: bot.url.clone(),
        parameters: bot_parameters(cx, call, &bot.send),
        wait_seconds: bot.wait_seconds,
        at_most_seconds: bot.at_most_seconds,
        keep: bot.keep.clone(),
        resumed: false,
    };
    start_bot_session(cx, key, session);
    let timeout_ms = u64::from(bot.at_most_seconds) * 1000 + GRACE_MS;
    await_stage(cx, key, IvrStepStage::AwaitingBot, timeout_ms);
}

/// Reconnects the caller to their voice bot after the call has moved to another gateway. The
/// time limit of the bot session does not restart.
pub(super) fn reconnect_bot(cx: &mut Context, key: CallKey) {
    let bot =
        cx.calls[key].execution.as_deref().and_then(|execution| execution.bot.as_deref()).cloned();
    if let Some(bot) = bot {
        start_bot_session(cx, key, hear_audio::VoiceBotStream { resumed: true, ..bot });
    }
}

/// Tells the gateway to connect the caller to a voice bot. Bot sessions and announcements are
/// numbered from the same per-call counter, which gives each session a unique ID.
fn start_bot_session(cx: &mut Context, key: CallKey, bot: hear_audio::VoiceBotStream) {
    announcements::set_announcement(cx, key, Vec::new(), false);
    let number = cx.calls[key].announcement.number;
    cx.calls.execution_mut(key).bot = Some(Box::new(hear_audio::VoiceBotStream { number, ..bot }));
    cx.calls.resend_caller_order(key);
}

/// Returns the parameters to pass to a voice bot: the language, the dialled number, the caller
/// ID, and the IVR variables listed in `send`.
fn bot_parameters(cx: &Context, call: &Call, send: &[CallVariable]) -> Vec<CallVariable> {
    let variable = |name: &str| caller_details::variable_value(cx, call, name).unwrap_or_default();
    let built_in = [
        ("language", caller_details::language_of(cx, call)),
        ("number", call.number.to_string()),
        ("caller", call.caller().to_string()),
    ];
    let built_in =
        built_in.into_iter().map(|(name, value)| CallVariable { name: name.to_owned(), value });
    built_in
        .chain(send.iter().map(|sent| CallVariable {
            name: sent.name.clone(),
            value: variable(&sent.value).to_owned(),
        }))
        .collect()
}

/// Handles a gateway's report that a voice bot session has ended.
pub(crate) fn end_bot_session(
    cx: &mut Context<impl IvrHooks>,
    report: &EndVoiceBot,
) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(report.call, report.leg, report.tenure)?;
    let call = &cx.calls[key];
    let is_current = bot_session(call).is_some_and(|bot| bot.number == report.number);
    if leg == call.caller_leg && is_current && call.is_in_flow() {
        route_after_bot(cx, key, Some(report), &report.fault);
        continue_flow(cx, key);
    }
    Ok(CommandAccepted)
}

/// Continues the IVR flow after a voice bot session, using the action configured for the intent
/// that the bot recognised. If no intent matches, the step's `otherwise` action runs.
pub(super) fn route_after_bot(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    decision: Option<&EndVoiceBot>,
    error: &str,
) {
    let bot = current_bot_step(cx.parts.ivr(), &cx.documents, &cx.calls[key]).cloned();
    cx.calls.disconnect_bot(key);
    let Some(bot) = bot else { return cx.calls.next_step(key) };
    let values = decision.iter().flat_map(|decision| &decision.values);
    for value in values.filter(|value| bot.keep.contains(&value.name)) {
        cx.calls.attributes_mut(key).set_variable(&value.name, &value.value, false);
    }
    let intent = decision
        .and_then(|decision| bot.intents.iter().find(|intent| intent.name == decision.intent));
    cx.calls.record_intent(key, intent.map(|intent| intent.name.as_str()), error);
    if intent.is_none() {
        cx.calls.execution_mut(key).tries = TRIES_EXHAUSTED;
    }
    follow_branch(cx, key, action(intent.map_or(&bot.otherwise, |intent| &intent.action)));
}

/// Returns the voice bot configuration of the current step.
fn current_bot_step<'a>(
    ivr: &'a IvrStore,
    documents: &'a Documents,
    call: &Call,
) -> Option<&'a VoiceBotStep> {
    let execution = call.execution.as_deref()?;
    let flow = flow_definition(ivr, documents, &execution.flow, execution.retired_flow)?;
    match super::steps(flow)?.get(usize::from(execution.step))?.kind.as_ref()? {
        ActionKind::Robot(bot) => Some(bot),
        _ => None,
    }
}

impl CallStore {
    fn record_intent(&mut self, key: CallKey, intent: Option<&str>, error: &str) {
        let error = if error.is_empty() { "unknown" } else { error };
        let error: String = error.chars().take(ERROR_CHARS_MAX).collect();
        if let Some(step) = self.attributes_mut(key).steps.last_mut() {
            step.pressed = intent.map_or_else(|| format!("({error})"), str::to_owned);
        }
    }
}

/// Returns the call's active voice bot session.
fn bot_session(call: &Call) -> Option<&hear_audio::VoiceBotStream> {
    call.execution.as_deref()?.bot.as_deref()
}

/// Returns the voice bot session to which the gateway must connect this leg. Only the caller's leg
/// has one.
pub(crate) fn bot_for_leg(call: &Call, leg: &CallLeg) -> Option<hear_audio::VoiceBotStream> {
    bot_session(call).filter(|_| leg.number() == call.caller_leg).cloned()
}
