//! Pauses a recording as soon as an agent dials the pause code, and plays the confirmation tones
//! and the recording announcement (ADR 0088).
//!
//! The gateway does not wait for the shard, which may have no quorum. It pauses the legs that the
//! agent's order lists, and reports the code. The legs stay paused until an order acknowledges the
//! report, and for as long as that order has a pause.

use std::collections::HashMap;

use media::{CONFIRMATION_TONE, ERROR_TONE, MediaLegId, PAUSE_TONE, PauseCause, PauseEffect};
use proto::UNCOMMITTED_PAUSE_TONE_MS;
use proto::v1::{self, LegRecordingControl, RecordingControl, command::Kind};

use super::{
    LegReconciler,
    recording_code_entry::{KeyPress, RecordingCodeEntry},
};
use crate::shard_messages::{CommandReplyTag, CommandUrgency};

/// The time after a failover at which an agent is reminded of a pause. It lets the phone answer the
/// re-INVITE first.
const REMINDER_DELAY_MS: u64 = 1_000;

/// The legs whose order has a recording control.
#[derive(Default)]
pub(super) struct RecordingControls {
    legs: HashMap<MediaLegId, ControlledLeg>,
    /// When each agent hears the pause tone, unless an order brings a tone first.
    pause_tones_due_ms: HashMap<MediaLegId, u64>,
}

#[derive(Default)]
struct ControlledLeg {
    order: LegRecordingControl,
    entry: RecordingCodeEntry,
    /// The number of the latest report, until an order acknowledges it.
    pending_report: Option<u32>,
    /// True if the agent's latest unacknowledged pause has not been followed by a resume.
    is_pause_pending: bool,
    /// The legs that are paused in the media plane for this agent.
    paused_legs: Vec<(MediaLegId, PauseEffect)>,
    /// The number of the order's announcement that was last played.
    played_number: u32,
    /// The tone that the agent has heard ahead of the order that brings it.
    early_tone: Option<&'static str>,
}

impl RecordingControls {
    pub(super) fn due_ms(&self) -> Option<u64> {
        self.pause_tones_due_ms.values().min().copied()
    }

    pub(super) fn on_key_held(&mut self, now_ms: u64, key: MediaLegId) {
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.entry.hold(now_ms);
        }
    }
}

impl ControlledLeg {
    fn is_paused(&self) -> bool {
        self.is_pause_pending || self.ordered_effect().is_some()
    }

    fn ordered_effect(&self) -> Option<PauseEffect> {
        media_effect(self.order.pause())
    }
}

impl LegReconciler {
    /// Applies the recording control of a leg's order, or forgets it if `order` is `None`. Call it
    /// before the leg's audio sources are set, so that a new listener never hears unmasked DTMF.
    pub(super) fn update_recording_control(
        &mut self,
        key: MediaLegId,
        order: Option<Box<LegRecordingControl>>,
    ) {
        if order.is_none() && !self.recording_controls.legs.contains_key(&key) {
            return;
        }
        let is_removed = order.is_none();
        let leg = self.recording_controls.legs.entry(key).or_default();
        let effect_before = leg.ordered_effect();
        leg.order = order.map(|order| *order).unwrap_or_default();
        if is_removed || leg.pending_report == Some(leg.order.last_report) {
            leg.pending_report = None;
            leg.is_pause_pending = false;
        }

        let effect = leg.ordered_effect();
        if effect != effect_before && self.legs.get(&key).is_some_and(|leg| leg.port.is_some()) {
            self.media.pause(key, PauseCause::Order, effect);
        }
        self.update_paused_legs(key);
        if is_removed {
            self.recording_controls.legs.remove(&key);
            self.recording_controls.pause_tones_due_ms.remove(&key);
        }
    }

    /// Applies the recording control of a leg that has failed over to this gateway. Its announcement
    /// is not repeated, but an agent is reminded of a pause.
    pub(super) fn adopt_recording_control(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        order: Option<Box<LegRecordingControl>>,
    ) {
        self.update_recording_control(key, order);
        let Some(leg) = self.recording_controls.legs.get_mut(&key) else { return };
        leg.entry = RecordingCodeEntry::after_failover(now_ms);
        leg.played_number = leg.order.announcement.as_ref().map_or(0, |it| it.number);
        if leg.ordered_effect() == Some(PauseEffect::Agent) {
            self.recording_controls.pause_tones_due_ms.insert(key, now_ms + REMINDER_DELAY_MS);
        }
    }

    /// Pauses a leg whose RTP port has just been opened, if its order says so.
    pub(super) fn start_ordered_pause(&self, key: MediaLegId) {
        let leg = self.recording_controls.legs.get(&key);
        if let Some(effect) = leg.and_then(ControlledLeg::ordered_effect) {
            self.media.pause(key, PauseCause::Order, Some(effect));
        }
    }

    /// Plays the order's tone or announcement if it is new. Call it after the rest of the order is
    /// applied, because that may open the leg's RTP port.
    pub(super) fn play_recording_announcement(&mut self, key: MediaLegId, tenant: u32) {
        let Some(leg) = self.recording_controls.legs.get(&key) else { return };
        let Some(announcement) = &leg.order.announcement else { return };
        // While a report is pending, the tone describes a state that the agent has already left.
        if announcement.number == leg.played_number || leg.pending_report.is_some() {
            return;
        }

        let (language, parts) = (&announcement.language, &announcement.parts);
        let parts = self.config.prompts.resolve_parts(&self.view, tenant, language, parts);
        if parts.iter().any(|part| self.config.prompts.is_loading(part)) {
            return;
        }

        let announcement = announcement.clone();
        let Some(leg) = self.recording_controls.legs.get_mut(&key) else { return };
        leg.played_number = announcement.number;
        self.recording_controls.pause_tones_due_ms.remove(&key);
        if leg.early_tone.take().is_some_and(|tone| announcement.parts == [tone]) {
            return;
        }
        self.media.play(key, &parts);
        if parts.iter().any(|part| !self.config.prompts.can_play(part)) {
            self.report_missing_notice(key);
        }
    }

    /// Adds a key press to an agent's star code. Returns true if the key must not be reported. That
    /// holds for the last key of a recording code, and for data that is keyed during a pause, which
    /// would otherwise reach the Raft log.
    pub(super) fn collect_recording_code(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        digit: char,
    ) -> bool {
        let leg = self.recording_controls.legs.get_mut(&key);
        let Some(leg) = leg.filter(|leg| !leg.order.code.is_empty()) else { return false };
        let control = match leg.entry.press(&leg.order.code, digit, now_ms) {
            KeyPress::Code(control) => control,
            KeyPress::EmbeddedResume if leg.is_paused() => {
                self.media.play(key, &[ERROR_TONE.to_owned()]);
                return true;
            }
            KeyPress::Data => return leg.is_paused(),
            KeyPress::EmbeddedResume | KeyPress::Prefixed => return false,
        };

        let number = leg.pending_report.unwrap_or(leg.order.last_report).wrapping_add(1);
        // The gateway ends only its own pause. An ordered one may be another user's.
        let has_resumed = control == RecordingControl::Resume
            && leg.is_pause_pending
            && leg.ordered_effect().is_none();

        let is_submitted = self.submit_recording_code(now_ms, key, control, number, has_resumed);
        let Some(leg) = self.recording_controls.legs.get_mut(&key) else { return true };
        if !is_submitted {
            self.media.play(key, &[ERROR_TONE.to_owned()]);
            return true;
        }
        leg.pending_report = Some(number);
        leg.early_tone = has_resumed.then_some(CONFIRMATION_TONE);
        let tones_due_ms = &mut self.recording_controls.pause_tones_due_ms;
        match control {
            RecordingControl::Pause => {
                leg.is_pause_pending = true;
                tones_due_ms.insert(key, now_ms + UNCOMMITTED_PAUSE_TONE_MS);
            }
            RecordingControl::Resume => {
                leg.is_pause_pending = false;
                tones_due_ms.remove(&key);
            }
            RecordingControl::Start | RecordingControl::Stop | RecordingControl::Unspecified => {}
        }

        self.update_paused_legs(key);
        if has_resumed {
            self.media.play(key, &[CONFIRMATION_TONE.to_owned()]);
        }
        true
    }

    /// Plays the pause tones that are due.
    pub(super) fn play_due_pause_tones(&mut self, now_ms: u64) {
        let RecordingControls { legs, pause_tones_due_ms } = &mut self.recording_controls;
        for (key, _) in pause_tones_due_ms.extract_if(|_, due_ms| *due_ms <= now_ms) {
            let is_active = self.legs.get(&key).is_some_and(|leg| leg.is_active());
            if let Some(leg) = legs.get_mut(&key).filter(|leg| is_active && leg.is_paused()) {
                leg.early_tone = leg.pending_report.and(Some(PAUSE_TONE));
                self.media.play(key, &[PAUSE_TONE.to_owned()]);
            }
        }
    }

    /// Returns false if the command queue is full.
    fn submit_recording_code(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        control: RecordingControl,
        number: u32,
        has_resumed: bool,
    ) -> bool {
        self.flush_dtmf_batch(key);
        let Some(leg) = self.legs.get(&key) else { return false };
        let report = v1::ReportRecordingCode {
            call: key.call,
            leg: key.leg,
            tenure: leg.owner_epoch,
            control: control.into(),
            number,
            delay_ms: 0,
            has_resumed,
        };
        let ticket = Some(CommandReplyTag::RecordingCode { pressed_at_ms: now_ms });
        self.submit(leg.tenant, Kind::ReportRecordingCode(report), CommandUrgency::Urgent, ticket)
    }

    /// Pauses or resumes the legs that an agent's order lists. They can belong to other SIP workers,
    /// which may not have applied their own orders yet.
    fn update_paused_legs(&mut self, key: MediaLegId) {
        let Some(agent) = self.recording_controls.legs.get_mut(&key) else { return };
        let listed = agent.order.legs.iter().filter(|_| agent.is_paused());
        let with_effect = |it: &v1::LegToPause| {
            Some((MediaLegId { call: it.call, leg: it.leg }, media_effect(it.effect())?))
        };
        let wanted: Vec<_> = listed.filter_map(with_effect).collect();

        for (leg, _) in &agent.paused_legs {
            if wanted.iter().all(|(other, _)| other != leg) {
                self.media.pause(*leg, PauseCause::Agent, None);
            }
        }
        for (leg, effect) in wanted.iter().filter(|it| !agent.paused_legs.contains(it)) {
            self.media.pause(*leg, PauseCause::Agent, Some(*effect));
        }
        agent.paused_legs = wanted;
    }
}

fn media_effect(effect: v1::PauseEffect) -> Option<PauseEffect> {
    match effect {
        v1::PauseEffect::Unspecified => None,
        v1::PauseEffect::Agent => Some(PauseEffect::Agent),
        v1::PauseEffect::Customer => Some(PauseEffect::Customer),
        v1::PauseEffect::MaskedCustomer => Some(PauseEffect::MaskedCustomer),
        v1::PauseEffect::Supervisor => Some(PauseEffect::Supervisor),
    }
}
