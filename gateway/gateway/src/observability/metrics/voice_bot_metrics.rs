//! Voice bot metrics: active sessions, end reasons and dropped audio frames.

use std::sync::atomic::AtomicI64;

use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};

use crate::voice_bot_result::VoiceBotEndReason;

pub(crate) struct VoiceBotMetrics {
    active_sessions: Gauge<i64, AtomicI64>,
    ended: [Counter; VoiceBotEndReason::ALL.len()],
    frames_lost: Counter,
}

impl VoiceBotMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let (active_sessions, frames_lost) = (Gauge::default(), Counter::default());
        registry.register("robots", "Active voice bot sessions", active_sessions.clone());
        let help =
            "Audio frames (20 ms) dropped because a voice bot read the caller's audio too slowly";
        registry.register("robot_frames_lost", help, frames_lost.clone());
        let help = "Voice bot sessions that have ended, by the `reason` label. The reason `decided` means that the \
                    voice bot returned a decision, and `closed` means that the bot disconnected without a decision. \
                    The reason `silent` means that the voice bot stopped responding, and `late` \
                    means that the session reached its time limit. The reason `slow` means that the voice bot stopped \
                    reading audio, and `too-much` means that the bot sent too much data. The reason `unreachable` \
                    means that the connection to the voice bot failed. The reason `refused` means that the voice \
                    bot's address is not allowed or that the bot rejected the connection. The reason `full` means \
                    that the limit on voice bot sessions was reached. The reason `left` means that the caller hung up \
                    or the call moved on from the voice bot";
        let ended = super::counters(
            registry,
            "robots_ended",
            help,
            "reason",
            &VoiceBotEndReason::ALL.map(VoiceBotEndReason::as_str),
        );
        Self { active_sessions, ended, frames_lost }
    }

    /// Adjusts the gauge of active sessions by `change`.
    pub(crate) fn add_sessions(&self, change: i64) {
        self.active_sessions.inc_by(change);
    }

    pub(crate) fn ended(&self, reason: VoiceBotEndReason) {
        if let Some(position) = VoiceBotEndReason::ALL.iter().position(|other| *other == reason) {
            self.ended[position].inc();
        }
    }

    pub(crate) fn frames_lost(&self, frames: u64) {
        self.frames_lost.inc_by(frames);
    }
}
