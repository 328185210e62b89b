//! Acts on the media plane's reports about a leg's incoming audio: it ends a leg whose audio has died,
//! and saves the statistics of one whose audio is impaired.

use cluster_version::Feature;
use media::{AudioRating, AudioWatch, MediaLegId, QualityReport, SilenceSuppression};
use proto::v1::{self, command::Kind, order::LegInstruction};

use super::LegReconciler;
use crate::shard_messages::CommandUrgency;

/// The cause and text of the BYE's Reason header. The desk's phone recognises the text.
const MEDIA_TIMEOUT_REASON: (u16, &str) = (408, "media timeout");

impl LegReconciler {
    /// Stores the media timeout of a leg order.
    pub(super) fn update_media_timeout(&mut self, key: MediaLegId, desired: &LegInstruction) {
        if let (Some(leg), LegInstruction::Hear(hear)) = (self.legs.get_mut(&key), desired) {
            leg.details.get_or_insert_default().media_timeout_ms =
                hear.media_timeout_seconds.saturating_mul(1_000);
        }
    }

    /// Passes on what the previous gateway has seen of a leg that this one has just taken over.
    pub(super) fn resume_audio_checks(&mut self, key: MediaLegId, seen: v1::SilenceSuppression) {
        let Some(leg) = self.legs.get_mut(&key) else { return };
        leg.details.get_or_insert_default().is_awaited = true;
        let suppression = match seen {
            v1::SilenceSuppression::Unspecified => SilenceSuppression::Unseen,
            v1::SilenceSuppression::WithoutRtcp => SilenceSuppression::WithoutRtcp,
            v1::SilenceSuppression::WithRtcp => SilenceSuppression::WithRtcp,
        };
        self.media.resume(key, suppression);
    }

    /// Tells the media plane what to watch for in the leg's current state.
    pub(super) fn watch_audio(&mut self, key: MediaLegId) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.port.is_some()) else { return };
        let details = leg.details.get_or_insert_default();
        let watch = match details.media_timeout_ms {
            _ if !leg.answered => AudioWatch::EarlyMedia,
            _ if details.is_awaited => AudioWatch::Nothing,
            0 => AudioWatch::Nothing,
            timeout_ms => AudioWatch::MediaTimeout { timeout_ms },
        };
        if std::mem::replace(&mut details.watch, watch) != watch {
            self.media.watch(key, watch);
        }
    }

    pub(super) fn on_media_timeout(&mut self, now_ms: u64, key: MediaLegId) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active()) else { return };
        let details = leg.details.get_or_insert_default();
        // Without a lease, the audio may have stopped because another gateway has the call.
        if details.media_timeout_ms == 0 || self.uncertain_leases.contains(&leg.tenant) {
            return;
        }

        details.drop_cause = v1::DropCause::MediaTimeout;
        tracing::warn!(
            call = format!("{:016x}", key.call),
            leg = key.leg,
            "ending an agent's call leg and returning the caller to the queue: the media timeout has expired"
        );
        let (status, reason) = MEDIA_TIMEOUT_REASON;
        self.end_leg(now_ms, key, v1::EndCause::NoMedia, status, reason);
        self.process_effects(now_ms);
    }

    /// Sends a leg's statistics to the shard, which keeps them if this gateway fails.
    pub(super) fn on_impaired_audio(&mut self, key: MediaLegId, quality: &QualityReport) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active() && leg.answered) else {
            return;
        };
        let tenant = leg.tenant;
        if !Feature::LegRecords.is_enabled(self.view.cluster_version)
            || self.uncertain_leases.contains(&tenant)
            || !self.io.has_capacity(tenant)
        {
            return;
        }

        let suppression = match quality.silence_suppression {
            SilenceSuppression::Unseen => v1::SilenceSuppression::Unspecified,
            SilenceSuppression::WithoutRtcp => v1::SilenceSuppression::WithoutRtcp,
            SilenceSuppression::WithRtcp => v1::SilenceSuppression::WithRtcp,
        };
        let report = v1::ReportLegQuality {
            call: key.call,
            leg: key.leg,
            owner_epoch: leg.owner_epoch,
            quality: Some(self.media_quality(quality)),
            silence_suppression: suppression.into(),
        };
        self.submit(tenant, Kind::ReportLegQuality(report), CommandUrgency::Deferred, None);
    }

    /// Converts a leg's statistics, without the fields that the cluster version does not have.
    pub(super) fn media_quality(&self, quality: &QualityReport) -> v1::LegMediaQuality {
        let is_rated = Feature::LegRecords.is_enabled(self.view.cluster_version);
        let direction =
            |packets, lost: Option<u64>, jitter_ms: Option<u32>, rating: AudioRating| {
                let rating = if is_rated { rating } else { AudioRating::default() };
                v1::RtpStatistics {
                    packets,
                    told: lost.is_some(),
                    lost: lost.unwrap_or_default(),
                    jitter_ms: jitter_ms.unwrap_or_default(),
                    late: 0,
                    mos_x100: rating.mos_x100.into(),
                    worst_mos_x100: rating.worst_mos_x100.into(),
                    worst_at_ms: rating.worst_at_ms,
                    no_audio_ms: rating.no_audio_ms,
                }
            };

        let QualityReport { packets_sent, remote_packets_lost, remote_jitter_ms, .. } = *quality;
        let all = quality.packets_received + quality.packets_lost;
        let lost = (all > 0).then_some(quality.packets_lost);
        v1::LegMediaQuality {
            received: Some(v1::RtpStatistics {
                late: if is_rated { quality.packets_late } else { 0 },
                ..direction(all, lost, quality.jitter_ms, quality.received)
            }),
            sent: Some(direction(
                packets_sent,
                remote_packets_lost,
                remote_jitter_ms,
                quality.sent,
            )),
            // Report a measured round-trip time as at least 1 ms, because 0 means unknown.
            round_trip_ms: quality.round_trip_ms.map_or(0, |ms| ms.max(1)),
            unreached: false,
            measured_ms: if is_rated { quality.measured_ms } else { 0 },
        }
    }
}
