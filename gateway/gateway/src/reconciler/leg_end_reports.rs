//! Reports the end of a call leg to the cluster. A report waits briefly for the leg's media quality
//! statistics and, if this gateway hung up, for the response to its BYE.

use std::collections::hash_map::Entry;

use cluster_version::Feature;
use media::{MediaLegId, QualityReport};
use proto::v1::{self, command::Kind};
use sip::{HangupFault, LegId};

use super::{
    LegReconciler,
    call_leg::{CallLeg, LegAcceptanceStatus},
    desired_leg_state::CALLER_LEG,
};
use crate::shard_messages::{CommandReplyTag, CommandUrgency};

/// Maximum time in milliseconds for which reporting the end of a leg waits for its media quality
/// statistics.
const STATISTICS_WAIT_MS_MAX: u64 = 50;
/// Minimum number of RTP packets (about one second of audio) for meaningful media quality
/// statistics.
const PACKETS_MIN: u64 = 50;

/// The end of a call leg that is to be reported to the cluster.
pub(super) struct LegEndReport {
    pub(super) tenant: u32,
    pub(super) generation: u32,
    pub(super) end: v1::EndLeg,
}

/// A queued report that a call leg has ended. It is sent to the cluster once the leg's media
/// quality statistics have arrived and the call's earlier reports have been sent.
pub(super) struct QueuedLegEndReport {
    /// Deadline for the media statistics in Unix milliseconds.
    pub(super) until_ms: u64,
    awaits_statistics: bool,
    report: LegEndReport,
}

impl LegEndReport {
    fn is_ordered(&self) -> bool {
        self.end.cause() == v1::EndCause::Ordered
    }

    fn key(&self) -> MediaLegId {
        MediaLegId { call: self.end.call, leg: self.end.leg }
    }
}

impl LegReconciler {
    /// Reports to the cluster that an announcement has finished playing on a leg.
    pub(super) fn on_announcement_ended(
        &mut self,
        key: MediaLegId,
        number: u32,
        is_incomplete: bool,
    ) {
        let is_incomplete =
            is_incomplete && Feature::MissingAudioReports.is_enabled(self.view.cluster_version);
        self.report_announcement(
            key,
            v1::EndAnnouncement { number, is_incomplete, ..Default::default() },
        );
    }

    /// Tells the cluster that a customer has not heard the recording announcement.
    pub(super) fn report_missing_notice(&mut self, key: MediaLegId) {
        if Feature::MissingAudioReports.is_enabled(self.view.cluster_version) {
            let end = v1::EndAnnouncement {
                is_incomplete: true,
                is_recording_notice: true,
                ..Default::default()
            };
            self.report_announcement(key, end);
        }
    }

    fn report_announcement(&mut self, key: MediaLegId, end: v1::EndAnnouncement) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { return };
        let tenant = leg.tenant;
        let end =
            v1::EndAnnouncement { call: key.call, leg: key.leg, tenure: leg.owner_epoch, ..end };
        // Send this report with low urgency, so that it can be batched with other commands. The
        // next announcement then starts slightly later, which the caller hears as a natural pause.
        self.submit(tenant, Kind::EndSpeech(end), CommandUrgency::Deferred, None);
    }

    /// Returns the gateway's part of the record of a leg that has just ended. A leg that rang until
    /// it was no longer needed has none.
    pub(super) fn take_leg_report(
        &mut self,
        key: MediaLegId,
        cause: v1::EndCause,
    ) -> Option<Box<v1::LegReport>> {
        let leg = self.legs.get_mut(&key)?;
        let details = leg.details.take().unwrap_or_default();
        let fault = self.inbound.as_ref().and_then(|inbound| inbound.hangup_fault);
        let drop_cause = match fault.filter(|_| cause == v1::EndCause::Hangup) {
            Some(HangupFault::MediaTimeout) => v1::DropCause::MediaTimeout,
            Some(HangupFault::Network) => v1::DropCause::NetworkError,
            None => details.drop_cause,
        };
        let is_faulty = cause.is_fault() || drop_cause != v1::DropCause::Unspecified;
        let trunk = details.trunk.as_deref().unwrap_or_default();
        if leg.answered {
            self.config.metrics.call_legs.count_end(trunk, is_faulty);
        }

        let was_cancelled =
            cause == v1::EndCause::Ordered && !leg.answered && key.leg != CALLER_LEG;
        let keeps_ladder = is_faulty || cause == v1::EndCause::Rejected;
        let report = v1::LegReport {
            trunk: trunk.to_owned(),
            codec: String::new(),
            drop_cause: drop_cause.into(),
            sip_messages: if keeps_ladder { details.ladder.to_steps() } else { Vec::new() },
            delay_ms: 0,
        };
        let is_stored = Feature::LegRecords.is_enabled(self.view.cluster_version) && !was_cancelled;
        is_stored.then(|| Box::new(report))
    }

    /// Queues the end of a leg for reporting to the cluster. It is submitted once its media
    /// statistics are known and the legs of the same call that ended earlier have been reported.
    pub(super) fn queue_end_report(&mut self, report: LegEndReport, had_audio: bool) {
        let call = report.end.call;
        let awaits_statistics =
            had_audio && Feature::MediaQuality.is_enabled(self.view.cluster_version);
        self.queued_ends.push_back(QueuedLegEndReport {
            until_ms: self.now_ms + STATISTICS_WAIT_MS_MAX,
            awaits_statistics,
            report,
        });
        self.release_ends(call);
    }

    /// Adds the media statistics of a closed leg to its end report.
    pub(super) fn on_media_quality(&mut self, key: MediaLegId, quality: QualityReport) {
        let statistics = self.media_quality(&quality);
        let Some(queued) = self.queued_ends.iter_mut().find(|queued| queued.report.key() == key)
        else {
            return;
        };
        let has_enough_packets = quality.packets_received + quality.packets_sent >= PACKETS_MIN;
        let end = &mut queued.report.end;
        end.sound = (has_enough_packets || statistics.is_poor()).then_some(statistics);
        if let Some(report) = &mut end.report {
            report.codec = quality.codec.map_or("", media::Codec::name).to_owned();
            self.config.metrics.call_legs.record_quality(&report.trunk, &statistics);
        }
        queued.awaits_statistics = false;
        self.release_ends(key.call);
    }

    /// Submits the end reports whose media statistics did not arrive in time.
    pub(super) fn expire_queued_ends(&mut self, now_ms: u64) {
        while let Some(first) =
            self.queued_ends.front_mut().filter(|first| first.until_ms <= now_ms)
        {
            first.awaits_statistics = false;
            let call = first.report.end.call;
            self.release_ends(call);
        }
    }

    /// Stops waiting for media statistics and reports a call's ended legs now. Call this before
    /// reporting another event of the call, so that the cluster sees the events in order.
    pub(super) fn flush_ends(&mut self, call: u64) {
        let earlier = self.queued_ends.iter_mut().filter(|queued| queued.report.end.call == call);
        earlier
            .filter(|queued| !queued.report.is_ordered())
            .for_each(|queued| queued.awaits_statistics = false);
        self.release_ends(call);
    }

    /// Sends a call's queued reports of ended legs to the cluster, oldest first. A report that is
    /// still waiting for media statistics holds back the later ones, unless the cluster itself
    /// requested that hangup.
    fn release_ends(&mut self, call: u64) {
        let is_next = |queued: &QueuedLegEndReport| {
            queued.report.end.call == call
                && !(queued.awaits_statistics && queued.report.is_ordered())
        };
        while let Some(at) = self
            .queued_ends
            .iter()
            .position(is_next)
            .filter(|at| !self.queued_ends[*at].awaits_statistics)
            && let Some(queued) = self.queued_ends.remove(at)
        {
            self.submit_or_hold_end(queued.report);
        }
    }

    /// Reports the end of a leg. If the cluster requested the hangup and the BYE has no response
    /// yet, the report is held until it has one. So is that of a refused call until its offer has a reply.
    fn submit_or_hold_end(&mut self, report: LegEndReport) {
        let ordered =
            report.is_ordered() && Feature::MediaQuality.is_enabled(self.view.cluster_version);
        let MediaLegId { call, leg } = report.key();
        let is_pending = |leg: &CallLeg| leg.acceptance == LegAcceptanceStatus::Pending;
        let is_refused =
            report.end.sip_status == 503 && self.legs.get(&report.key()).is_some_and(is_pending);
        if is_refused
            || ordered && self.endpoint.has_pending_bye(LegId { tenant: report.tenant, call, leg })
        {
            self.unconfirmed_ends.insert(report.key(), report);
        } else {
            self.submit_end(report);
        }
    }

    /// Reports the end of a leg that was held back until its BYE was answered or timed out.
    pub(super) fn on_hangup_completed(&mut self, key: MediaLegId, confirmed: bool) {
        let Some(mut report) = self.unconfirmed_ends.remove(&key) else { return };
        if !confirmed {
            report.end.sound.get_or_insert_default().unreached = true;
        }
        self.submit_end(report);
    }

    /// Reports the end of a call that was refused before its offer had a reply, if the cluster has
    /// accepted it. Otherwise, a call with its ID belongs to the gateway that the carrier tried next.
    pub(super) fn settle_refused_offer(&mut self, key: MediaLegId, is_accepted: bool) {
        let Entry::Occupied(held) = self.unconfirmed_ends.entry(key) else { return };
        if held.get().end.sip_status != 503 {
            return;
        }
        let report = held.remove();
        match is_accepted {
            true => self.submit_end(report),
            false => self.remove_leg(key),
        }
    }

    fn submit_end(&mut self, report: LegEndReport) {
        let (key, LegEndReport { tenant, generation, end }) = (report.key(), report);
        // The cluster already knows about a hangup that it requested, so that report is not urgent.
        let urgency = if end.cause() == v1::EndCause::Ordered {
            CommandUrgency::Deferred
        } else {
            CommandUrgency::Urgent
        };
        let ended_at_ms = self.now_ms;
        let ticket = CommandReplyTag::End { call: key.call, leg: key.leg, generation, ended_at_ms };
        let reported = self.submit(tenant, Kind::EndLeg(end), urgency, Some(ticket));
        if !reported && self.legs.get(&key).is_some_and(|leg| leg.generation == generation) {
            self.remove_leg(key);
        }
    }
}
