//! Early media in both directions: audio played to an unanswered caller, and audio received from a
//! party that is still ringing.

use std::sync::Arc;

use media::{AudioSources, MediaLegId};
use sip::{LegId, MessageHead, RemoteMedia, TimestampMs};

use super::{
    CallLegPhase, LegReconciler, call_leg::DesiredLegState, desired_leg_state::looped_prompt,
    sip_events::key,
};

/// Decides whether the gateway plays ringback for a party that has offered early media (RFC 3960 3.2).
#[derive(Clone, Copy, Default)]
pub(super) struct Ringback {
    /// True once a 180 Ringing has arrived.
    is_ringing: bool,
    is_media_arriving: bool,
    is_media_forbidden: bool,
}

impl Ringback {
    const fn is_local(self) -> bool {
        self.is_ringing && (!self.is_media_arriving || self.is_media_forbidden)
    }
}

impl LegReconciler {
    /// Sends ringing (180) or an early media prompt (183) to a caller without answering the call.
    pub(super) fn alert(&mut self, now_ms: u64, key: MediaLegId, prompt: Option<&Arc<str>>) {
        if let Some(prompt) = prompt {
            if self.ensure_early_media(now_ms, key) && !self.hears_early_media(key) {
                self.set_audio_sources(
                    key,
                    &super::desired_leg_state::looped_prompt(prompt).into(),
                );
            }
            return;
        }
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.phase == CallLegPhase::Offered) else {
            return;
        };
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        if self.endpoint.alert(TimestampMs(now_ms), id).is_ok() {
            self.set_phase(key, CallLegPhase::Alerting);
        }
    }

    /// Bridges early media, such as an announcement or ringback, from a ringing outbound leg to the
    /// party who is waiting for it. If several legs ring at once, the first one is heard.
    pub(super) fn on_early_media(&mut self, now_ms: u64, id: LegId, media: &RemoteMedia) {
        let (key, early) =
            (key(id), self.legs.get(&key(id)).filter(|leg| leg.is_active() && !leg.answered));
        let Some(listener_leg) = early.map(|leg| leg.early_media_listener).filter(|leg| *leg != 0)
        else {
            return;
        };
        let listener = MediaLegId { leg: listener_leg, ..key };
        let Some(leg) = self.legs.get(&listener).filter(|leg| leg.is_active()) else { return };
        let (answered, others) =
            (leg.answered, leg.audio_sources.legs.iter().any(|other| *other != key));
        if !others && (answered || self.ensure_early_media(now_ms, listener)) {
            self.connect_media(id, media);
            for (one, other) in [(listener, key), (key, listener)] {
                self.set_audio_sources(
                    one,
                    &Arc::new(AudioSources { legs: [other].into(), ..AudioSources::default() }),
                );
            }
            self.update_ringback(key, |_| ());
        }
    }

    /// Notes what a provisional response says about ringing and early media.
    pub(super) fn on_provisional_response(&mut self, key: MediaLegId, head: &MessageHead<'_>) {
        self.update_ringback(key, |ringback| {
            ringback.is_ringing |= head.start.status() == Some(180);
            ringback.is_media_forbidden =
                head.forbids_early_media().unwrap_or(ringback.is_media_forbidden);
        });
    }

    pub(super) fn on_early_rtp(&mut self, key: MediaLegId, is_arriving: bool) {
        self.update_ringback(key, |ringback| ringback.is_media_arriving = is_arriving);
    }

    /// Adds ringback to a ringing leg's early media, or removes it.
    fn update_ringback(&mut self, key: MediaLegId, change: impl FnOnce(&mut Ringback)) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| !leg.answered) else { return };
        let ringback = &mut leg.details.get_or_insert_default().ringback;
        change(ringback);
        let prompt = ringback.is_local().then(|| media::RINGING.into());

        let listener = MediaLegId { leg: leg.early_media_listener, ..key };
        if self.legs.get(&listener).is_some_and(|it| *it.audio_sources.legs == [key]) {
            let sources = AudioSources { prompt, legs: [key].into(), ..AudioSources::default() };
            self.set_audio_sources(listener, &Arc::new(sources));
        }
    }

    /// Plays the early media of the ringing leg `id` to the leg numbered `listener` instead of to
    /// its current listener. This is needed when the current listener leaves the call.
    pub(super) fn set_early_media_listener(&mut self, now_ms: u64, id: LegId, listener: u32) {
        let key = key(id);
        if !self.legs.get(&key).is_some_and(|leg| {
            leg.is_active() && !leg.answered && leg.early_media_listener != listener
        }) {
            return;
        }
        self.stop_early_media(key);
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.early_media_listener = listener;
        }
        if let Some(media) = self.endpoint.early_media(id).copied() {
            self.on_early_media(now_ms, id, &media);
        }
    }

    /// Returns true if the leg currently hears the early media of an unanswered leg.
    pub(super) fn hears_early_media(&self, key: MediaLegId) -> bool {
        let audio_sources =
            self.legs.get(&key).into_iter().flat_map(|leg| leg.audio_sources.legs.iter());
        let early = |other: &MediaLegId| {
            self.legs
                .get(other)
                .is_some_and(|leg| !leg.answered && leg.early_media_listener == key.leg)
        };
        audio_sources.filter(|other| other.call == key.call).any(early)
    }

    /// Stops bridging a ringing leg's early media, and gives the party who heard it the audio that
    /// the cluster last specified.
    pub(super) fn stop_early_media(&mut self, key: MediaLegId) {
        let Some(listener_leg) =
            self.legs.get(&key).filter(|leg| !leg.answered).map(|leg| leg.early_media_listener)
        else {
            return;
        };
        let listener = MediaLegId { leg: listener_leg, ..key };
        if !self
            .legs
            .get(&listener)
            .is_some_and(|leg| leg.is_active() && *leg.audio_sources.legs == [key])
        {
            return;
        }
        let audio_sources = match self.legs.get(&listener).and_then(|leg| leg.desired.clone()) {
            Some(DesiredLegState::Hear(sources, _)) => sources,
            Some(DesiredLegState::Alert(prompt_name)) => {
                looped_prompt(prompt_name.as_deref().unwrap_or(media::RINGING)).into()
            }
            _ => Arc::default(),
        };
        self.set_audio_sources(listener, &audio_sources);
        self.set_audio_sources(key, &Arc::default());
    }

    /// Starts early media towards the caller if necessary. Returns true if early media is
    /// available.
    fn ensure_early_media(&mut self, now_ms: u64, key: MediaLegId) -> bool {
        let Some(leg) = self.legs.get(&key) else { return false };
        if !matches!(leg.phase, CallLegPhase::Offered | CallLegPhase::Alerting) {
            return false;
        }
        let (id, needs_port) =
            (LegId { tenant: leg.tenant, call: key.call, leg: key.leg }, leg.port.is_none());
        if needs_port {
            let Some(media) = self.open_rtp_port(key) else {
                self.refuse_without_rtp_port(now_ms, key);
                return false;
            };
            if self.endpoint.alert_with_early_media(TimestampMs(now_ms), id, media).is_err() {
                return false;
            }
            self.set_phase(key, CallLegPhase::Alerting);
            if let Some(media) = self.endpoint.remote_media(id).copied() {
                self.connect_media(id, &media);
            }
        }
        self.endpoint.local_media(id).is_some()
    }
}
