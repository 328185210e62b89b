//! Handles the time between a WebRTC phone's answer and the connection of its media.
//!
//! The gateway reports the answer with `ConfirmLeg`, and sends `AnswerLeg` only when the media has
//! connected. Until then the leg counts as ringing, so a call whose media never connects keeps its
//! place in the queue and is not counted as answered.

use core_types::MEDIA_CONNECT_TIMEOUT_MS;

use crate::call_store::{CallLeg, CallState, ConsultationStage, DialStage};
use crate::context::Context;
use crate::parts::Parts;
use crate::slab_table::CallKey;
use crate::{call_legs, call_timers};

/// The time allowed for the gateway's report to be committed after its own timeout has expired.
const REPORT_DELAY_MS: u64 = 2_000;

/// Extends the ring timeout if the leg awaits its media, so that an agent who answered at the
/// last moment does not miss the call.
pub(super) fn wait_for_media(cx: &mut Context<Parts>, key: CallKey, leg: u32) {
    if !call_legs::awaits_media(cx, key, leg) {
        return;
    }
    let earliest = cx.now.saturating_add(MEDIA_CONNECT_TIMEOUT_MS + REPORT_DELAY_MS);
    if let Some(CallLeg { is_monitor: true, party: Some(name), .. }) = cx.calls[key].leg(leg) {
        return cx.parts.monitoring.ring_at_least_until(name, earliest);
    }
    let until = match &mut cx.calls[key].state {
        CallState::Offered(offer) => &mut offer.terms.until,
        CallState::Transferring(transfer) => &mut transfer.until,
        CallState::Originating(origination) => &mut origination.until,
        CallState::Dialling(dialling) if dialling.stage == DialStage::ConnectingAgent => {
            &mut dialling.until
        }
        CallState::Talking(conversation) => {
            match conversation.consultation.as_mut().map(|consultation| &mut consultation.stage) {
                Some(ConsultationStage::Ringing { until }) => until,
                Some(_) | None => return,
            }
        }
        CallState::InFlow
        | CallState::Waiting
        | CallState::ExternalRouting { .. }
        | CallState::CallingBack { .. }
        | CallState::Dialling(_)
        | CallState::FinalPrompt { .. }
        | CallState::Ended { .. } => return,
    };
    *until = earliest.max(*until);
    call_timers::set_call_timer(cx, key);
}
