//! Plays a campaign's abandonment message or answering machine message, notes in the attempt's
//! reason how much of it the contact heard, and handles the opt-out key.

use cluster_version::Feature;
use core_types::v1::{AttemptOutcome, MachineDetection};

use super::dialling::machine_detection;
use super::{HasCampaigns, campaign_of, opt_out_in_flow};
use crate::call_store::{CallState, CallStore, ReleaseReason};
use crate::context::Context;
use crate::ivr::{self, IvrHooks};
use crate::slab_table::CallKey;
use crate::state_machine_output::CallOutcome;
use crate::{announcements, calls};

/// The built-in prompt for an abandoned call if the campaign has none.
const DEFAULT_ABANDON_PROMPT: &str = "all-busy";
/// How long the opt-out key still works after a message, whose last words may announce it.
const OPT_OUT_WAIT_MS: u64 = 5_000;
/// The reason of an attempt while its message is playing.
const MESSAGE_INTERRUPTED: &str = "message-interrupted";
const NO_MESSAGE: &str = "no-message";

pub(super) fn play_abandon_message(cx: &mut Context<impl HasCampaigns>, key: CallKey) {
    let campaign = campaign_of(cx.parts.campaigns(), &cx.calls[key]);
    let prompt = campaign.map(|it| it.settings.abandon_prompt.clone());
    let prompt = prompt.filter(|prompt| !prompt.is_empty());
    play_message(cx, key, prompt.as_deref().unwrap_or(DEFAULT_ABANDON_PROMPT), false);
}

pub(super) fn play_machine_message(cx: &mut Context<impl HasCampaigns>, key: CallKey) {
    let campaign = campaign_of(cx.parts.campaigns(), &cx.calls[key]);
    let prompt = campaign.map(|it| it.settings.machine_prompt.clone());
    play_message(cx, key, &prompt.unwrap_or_default(), true);
}

/// Handles the end of any call's final prompt. Returns how long the call must stay connected.
pub(crate) fn campaign_message_ended(
    cx: &mut Context<impl HasCampaigns>,
    key: CallKey,
    was_heard: bool,
) -> u64 {
    let attempt = cx.calls[key].campaign.as_deref();
    let Some(attempt) = attempt.filter(|it| it.reason == MESSAGE_INTERRUPTED) else { return 0 };
    if !was_heard {
        set_reason(&mut cx.calls, cx.cluster_version, key, NO_MESSAGE);
        return 0;
    }

    let is_voicemail = attempt.outcome == AttemptOutcome::Machine
        && machine_detection(cx.parts.campaigns(), &cx.calls, key) == MachineDetection::Message;
    let reason = if is_voicemail { "message-left" } else { "message-played" };
    set_reason(&mut cx.calls, cx.cluster_version, key, reason);
    if opt_out_key(cx, key).is_some() { OPT_OUT_WAIT_MS } else { 0 }
}

/// Notes that an abandoned call or a machine heard nothing, unless the attempt has a reason.
pub(super) fn note_missing_message(calls: &mut CallStore, cluster_version: u32, key: CallKey) {
    let heard_nothing = calls[key].campaign.as_ref().is_some_and(|attempt| {
        matches!(attempt.outcome, AttemptOutcome::Abandoned | AttemptOutcome::Machine)
            && attempt.reason.is_empty()
    });
    if heard_nothing {
        set_reason(calls, cluster_version, key, NO_MESSAGE);
    }
}

/// Returns the campaign's opt-out key while the contact hears a recorded message or an IVR flow,
/// and has not talked to an agent.
pub(crate) fn opt_out_key(cx: &Context<impl HasCampaigns>, key: CallKey) -> Option<char> {
    let call = &cx.calls[key];
    let digit = campaign_of(cx.parts.campaigns(), call)?.settings.opt_out_key;
    let is_automated = matches!(call.state, CallState::FinalPrompt { .. } | CallState::InFlow)
        && call.parts.is_empty()
        && !IvrHooks::is_in_voicemail(cx, key);
    char::from_digit(digit, 10).filter(|_| digit != 0 && is_automated)
}

/// Lists the contact's number and ends the call if `digit` is the opt-out key, as 47 CFR
/// 64.1200(a)(7)(i)(B) and (b)(3) require. Returns false for any other key, and for a key that
/// answers the flow's current question.
pub(crate) fn opt_out_by_key(
    cx: &mut Context<impl HasCampaigns>,
    key: CallKey,
    digit: char,
) -> bool {
    if opt_out_key(cx, key) != Some(digit) {
        return false;
    }
    if ivr::is_at_question(cx, key) && !ivr::question_rejects(cx, key, digit) {
        return false;
    }

    opt_out_in_flow(cx, key);
    set_reason(&mut cx.calls, cx.cluster_version, key, "opt-out");
    calls::end_call(cx, key, CallOutcome::Completed, "system", ReleaseReason::Done);
    true
}

fn play_message(
    cx: &mut Context<impl HasCampaigns>,
    key: CallKey,
    prompt: &str,
    is_completed: bool,
) {
    set_reason(&mut cx.calls, cx.cluster_version, key, MESSAGE_INTERRUPTED);
    announcements::play_final_prompt(cx, key, prompt, is_completed);
    cx.parts.campaigns_mut().index_call(&cx.calls[key]);
}

fn set_reason(calls: &mut CallStore, cluster_version: u32, key: CallKey, reason: &str) {
    if Feature::CampaignCallProgress.is_enabled(cluster_version)
        && let Some(attempt) = &mut calls[key].campaign
    {
        reason.clone_into(&mut attempt.reason);
    }
}
