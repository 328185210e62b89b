//! The state of one call leg. It is kept small, because tens of thousands of calls can wait at
//! once.

use std::sync::Arc;

use media::{AudioSources, AudioWatch, DtmfMode};
use proto::v1;

use super::{
    early_media::Ringback, outbound_calls::OutboundCallAttempt, sip_ladder::SipLadder,
    webrtc_connection::WebrtcState,
};
use crate::{observability::metrics::CallLegPhase, trunks::TrunkCallSlot};

/// The `owner_epoch` of a call that is still on the gateway that first received it and has never
/// failed over.
const FIRST_OWNER_EPOCH: u32 = 1;

/// Whether the tenant's Raft shard has accepted a call leg.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LegAcceptanceStatus {
    /// The leg was never submitted to the cluster, or the cluster rejected it.
    Unknown,
    /// The leg was submitted to the cluster, which has not replied yet.
    Pending,
    /// The cluster has accepted the leg.
    Accepted,
}

/// The state that the cluster wants a call leg to be in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum DesiredLegState {
    /// The leg stays unanswered and hears ringing, or this prompt as early media.
    Alert(Option<Arc<str>>),
    Ring,
    /// The leg is answered and hears the given audio sources, such as music or other legs. The
    /// optional announcement is played once.
    Hear(Arc<AudioSources>, Option<Arc<LegAnnouncement>>),
    Gone {
        status: u16,
        reason: Box<str>,
    },
}

/// An announcement that is played once on a leg.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct LegAnnouncement {
    pub(super) number: u32,
    /// The prompts to play in order, by the names under which the media plane caches them.
    pub(super) parts: Vec<String>,
    pub(super) report_end: bool,
    /// The voicemail recording that starts after the announcement.
    pub(super) record: Option<v1::Recording>,
}

/// What a leg collects for its record, and how its audio is watched.
#[derive(Default)]
pub(super) struct LegDetails {
    pub(super) ladder: SipLadder,
    pub(super) trunk: Option<Arc<str>>,
    /// Set if the end cause alone will not show why the leg was dropped.
    pub(super) drop_cause: v1::DropCause,
    pub(super) media_timeout_ms: u32,
    /// True from a failover until the party responds. Its media timeout starts only then.
    pub(super) is_awaited: bool,
    /// What the media plane was last told to watch for.
    pub(super) watch: AudioWatch,
    pub(super) ringback: Ringback,
}

/// The actual and the desired state of one call leg.
pub(super) struct CallLeg {
    pub(super) tenant: u32,
    /// Distinguishes successive legs with the same call ID and leg number, so that the cluster's
    /// reply about an earlier leg cannot affect a later one.
    pub(super) generation: u32,
    /// The tenant's resync counter at the time that this leg was last updated. In a resync, the
    /// shard leader resends all legs that belong to this gateway. A leg that still has an older
    /// value afterwards is no longer one of them.
    pub(super) sync_epoch: u32,
    pub(super) revision: u64,
    /// A fencing token that starts at 1 and increases each time that the call moves to another
    /// gateway. The cluster accepts only commands that carry the current value.
    pub(super) owner_epoch: u32,
    pub(super) phase: CallLegPhase,
    pub(super) acceptance: LegAcceptanceStatus,
    pub(super) answered: bool,
    /// Answer time in Unix milliseconds, or 0 if the leg was answered on another gateway.
    pub(super) answered_ms: u64,
    /// True if the remote party has put the call on hold and the cluster has been notified.
    pub(super) held: bool,
    /// True while a transfer (REFER) from the leg's phone is in progress.
    pub(super) referring: bool,
    /// True if the remote party is an agent's phone. If such a phone stops responding, the gateway
    /// asks the cluster whether it has registered again at another address.
    pub(super) is_agent_phone: bool,
    /// True once the cluster has acknowledged the end of the leg.
    pub(super) tombstoned: bool,
    /// True if the remote party has not responded in time after a failover, or its browser page has
    /// closed.
    pub(super) unreachable: bool,
    /// True once the remote party has responded to this gateway.
    pub(super) reached: bool,
    /// True if the caller cancelled the call because it was answered outside this cluster.
    pub(super) completed_elsewhere: bool,
    /// True if the leg was not dialled, because the caller's trunk has taken the call back.
    pub(super) is_handed_back: bool,
    pub(super) desired: Option<DesiredLegState>,
    /// The audio sources that were last set in the media plane.
    pub(super) audio_sources: Arc<AudioSources>,
    pub(super) port: Option<u16>,
    pub(super) webrtc: WebrtcState,
    /// The number of the leg, within the same call, to which this leg's early media is played. It
    /// is 0 if there is none.
    pub(super) early_media_listener: u32,
    /// End cause to report to the cluster instead of the one that the SIP endpoint gives.
    pub(super) cause: Option<v1::EndCause>,
    /// Contacts from a redirect (3xx) response.
    #[expect(clippy::box_collection, reason = "a leg is small, and this is rare")]
    pub(super) redirect_contacts: Option<Box<Vec<String>>>,
    /// The current and the remaining trunk routes while an outbound leg is ringing.
    pub(super) outbound: Option<Box<OutboundCallAttempt>>,
    /// The leg's slot in its trunk's concurrent call limit.
    pub(super) trunk_slot: Option<TrunkCallSlot>,
    /// The DTMF mode of the leg's trunk, or the default if the leg uses no trunk.
    pub(super) dtmf_mode: DtmfMode,
    pub(super) details: Option<Box<LegDetails>>,
}

impl CallLeg {
    pub(super) fn new(
        tenant: u32,
        generation: u32,
        sync_epoch: u32,
        acceptance: LegAcceptanceStatus,
        phase: CallLegPhase,
    ) -> Self {
        Self {
            tenant,
            generation,
            sync_epoch,
            revision: 0,
            owner_epoch: FIRST_OWNER_EPOCH,
            phase,
            acceptance,
            answered: false,
            answered_ms: 0,
            held: false,
            referring: false,
            is_agent_phone: false,
            tombstoned: false,
            unreachable: false,
            reached: false,
            completed_elsewhere: false,
            is_handed_back: false,
            desired: None,
            audio_sources: Arc::default(),
            port: None,
            webrtc: WebrtcState::Disconnected,
            early_media_listener: 0,
            cause: None,
            redirect_contacts: None,
            outbound: None,
            trunk_slot: None,
            dtmf_mode: DtmfMode::Auto,
            details: None,
        }
    }

    /// Returns true if the leg has not ended.
    pub(super) fn is_active(&self) -> bool {
        self.phase != CallLegPhase::Ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_leg_fits_in_160_bytes() {
        assert!(size_of::<CallLeg>() <= 160, "a call leg takes {} bytes", size_of::<CallLeg>());
    }
}
