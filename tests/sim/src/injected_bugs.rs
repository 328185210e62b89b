//! Defines deliberate bugs (mutants) that the simulation can inject to prove that its invariant
//! checker detects them. The faulty code itself is in the affected simulated component, such as the
//! gateway or the Raft log store.

use crate::invariants::Invariant;

/// A deliberate bug that the simulation can inject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mutant {
    /// The Raft log store reports a write as durable before it is synced.
    AckBeforeFsync,
    /// The Raft log store skips every fifth fsync but reports it as complete.
    SkippedFsync,
    /// A node acknowledges commands before they are committed.
    AckBeforeCommit,
    /// A node serves reads without confirming that it is still the leader.
    StaleRead,
    /// The state machine ignores Raft entries that only advance the clock, so timers do not fire on
    /// an idle tenant.
    IgnoredClockAdvance,
    /// The state machine does not deduplicate commands, so a retry is applied again.
    NoDeduplication,
    /// The state machine accepts an agent's not-ready command but ignores it.
    IgnoredNotReady,
    /// The state machine treats a gateway as alive even after the gateway's lease has expired.
    IgnoredLeaseExpiry,
    /// One replica adds 1 ms to the timestamp of each Raft entry, so its state diverges from the
    /// other replicas.
    DivergentTimestamp,
    /// Restoring a Raft snapshot wrongly logs out agent `a1`.
    BadSnapshotRestore,
    /// The state machine bridges an agent's call leg to the caller when it should hang that leg up.
    BridgeInsteadOfHangUp,
    /// The state machine writes each CDR twice.
    DuplicateCdr,
    /// The state machine ends wrap-up immediately.
    SkippedWrapUp,
    /// The state machine rings a second agent whenever it offers a call to one.
    ExtraAgentRung,
    /// The gateway creates a new call for a retransmitted INVITE.
    DuplicateCall,
    /// The gateway does not report a caller's hangup.
    UnreportedHangUp,
    /// The gateway ignores every seventh batch of instructions (such as ring or hang up) that the
    /// state machine sends it.
    DroppedLegOrders,
    /// The gateway discards unacknowledged commands instead of resending them when its stream to
    /// the leader breaks.
    NoCommandResend,
    /// A gateway that resumes after a pause hangs up call legs that other gateways now own.
    StaleGatewayHangUp,
    /// The state machine accepts commands for a call leg from a gateway that no longer owns it.
    IgnoredOwnerEpoch,
    /// After a Raft leader change, the state machine does not extend its timers to make up for the
    /// time without a leader.
    TimersNotExtended,
    /// A tenant that is moving to another shard keeps accepting commands on its old shard, where it
    /// should be frozen.
    TenantNotFrozen,
    /// When the last chunk of a moved tenant's state arrives a second time, the state machine
    /// installs that state again and loses all later changes.
    DuplicateChunkApplied,
    /// When a tenant moves to another shard, its state is copied before the old shard stops
    /// accepting its commands, so the copy can be stale.
    CopyBeforeFreeze,
    /// A tenant move deletes the tenant from the source shard before the copy has reached the
    /// target shard.
    DeleteBeforeCopy,
    /// A slow tenant move is rolled back even though the copy has already reached the target shard.
    RollbackAfterCopy,
    /// The leader of an idle (quiesced) Raft group serves reads without waking the group to confirm
    /// its leadership.
    QuiescedStaleRead,
    /// A node fails to detect that its clock has jumped, and timestamps Raft entries as if that
    /// time had really passed.
    UnhandledClockJump,
    /// After a gateway failover, the state machine does not tell the new gateway to replay the
    /// current announcement.
    NoPromptAfterFailover,
    /// The state machine counts each DTMF digit twice.
    DuplicateDtmf,
    /// After a gateway failover, the IVR keeps collecting a caller's DTMF digits although some were
    /// lost. The bug is injected by running cluster version 13, which behaves this way.
    DtmfLostInFailover,
    /// When an agent sets the disposition (outcome code) of an earlier call, the state machine
    /// stores it on the agent's current call instead.
    DispositionOnWrongCall,
    /// The state machine confirms that a voicemail is saved instead of playing the review menu.
    EarlyVoicemailConfirmation,
    /// The state machine does not report the end of a call recording.
    RecordingEndNotReported,
    /// After a gateway failover, the state machine does not tell the new gateway to record.
    RecordingLostInFailover,
    /// The state machine does not tell gateways that a recording is paused.
    PauseNotOrdered,
    /// The database leases a contact again after an attempt whose outcome is unknown.
    UnknownAttemptRetried,
    /// The database issues a permit that can be dialled after the calling hours have ended.
    PermitOutlivesHours,
    /// The state machine accepts the revocation of dial permits but ignores it.
    PermitsNotRevoked,
    /// A rewind of the database loses do-not-call entries, as it does in cluster version 14.
    DoNotCallLostInRewind,
    /// A rewind of the database restarts a stopped campaign, as it does in cluster version 14.
    StopLostInRewind,
    /// After a rewind, the database leases contacts before the records of their earlier calls are
    /// stored again, as it does in cluster version 14.
    AttemptsLostInRewind,
    /// A leader never notices that its disk is stalled.
    StalledLeaderStays,
    /// A node follows its own machine's clock, whatever the other nodes say.
    OwnClockTrusted,
}

impl Mutant {
    /// The deliberate bugs that show only in a scenario with faulty machines.
    pub const MACHINE: [Self; 2] = [Self::StalledLeaderStays, Self::OwnClockTrusted];

    /// The deliberate bugs that show only in a scenario with campaigns.
    pub const CAMPAIGN: [Self; 6] = [
        Self::UnknownAttemptRetried,
        Self::PermitOutlivesHours,
        Self::PermitsNotRevoked,
        Self::DoNotCallLostInRewind,
        Self::StopLostInRewind,
        Self::AttemptsLostInRewind,
    ];

    /// The deliberate bugs that show only in a scenario that records calls.
    pub const RECORDING: [Self; 3] =
        [Self::RecordingEndNotReported, Self::RecordingLostInFailover, Self::PauseNotOrdered];

    /// All other deliberate bugs that the simulation can inject.
    pub const ALL: [Self; 33] = [
        Self::StaleGatewayHangUp,
        Self::IgnoredOwnerEpoch,
        Self::AckBeforeFsync,
        Self::SkippedFsync,
        Self::AckBeforeCommit,
        Self::StaleRead,
        Self::IgnoredClockAdvance,
        Self::NoDeduplication,
        Self::IgnoredNotReady,
        Self::IgnoredLeaseExpiry,
        Self::DivergentTimestamp,
        Self::BadSnapshotRestore,
        Self::BridgeInsteadOfHangUp,
        Self::DuplicateCdr,
        Self::SkippedWrapUp,
        Self::ExtraAgentRung,
        Self::DuplicateCall,
        Self::UnreportedHangUp,
        Self::DroppedLegOrders,
        Self::NoCommandResend,
        Self::TimersNotExtended,
        Self::TenantNotFrozen,
        Self::DuplicateChunkApplied,
        Self::CopyBeforeFreeze,
        Self::DeleteBeforeCopy,
        Self::RollbackAfterCopy,
        Self::QuiescedStaleRead,
        Self::UnhandledClockJump,
        Self::NoPromptAfterFailover,
        Self::DuplicateDtmf,
        Self::DtmfLostInFailover,
        Self::DispositionOnWrongCall,
        Self::EarlyVoicemailConfirmation,
    ];

    /// Returns the invariant that this injected bug is meant to violate, or `None` if a violation
    /// of any invariant counts as detecting it.
    #[must_use]
    pub const fn target_invariant(self) -> Option<Invariant> {
        match self {
            Self::BridgeInsteadOfHangUp => Some(Invariant::OneAgentPerCall),
            Self::StaleGatewayHangUp | Self::IgnoredOwnerEpoch => Some(Invariant::GatewayFailover),
            Self::TenantNotFrozen | Self::RollbackAfterCopy => Some(Invariant::TenantPlacement),
            Self::NoPromptAfterFailover => Some(Invariant::PromptPlayback),
            Self::DuplicateDtmf => Some(Invariant::IvrSteps),
            Self::DtmfLostInFailover => Some(Invariant::DtmfDigits),
            Self::DispositionOnWrongCall => Some(Invariant::DispositionTarget),
            Self::EarlyVoicemailConfirmation => Some(Invariant::VoicemailSaved),
            Self::RecordingEndNotReported => Some(Invariant::RecordingEnds),
            Self::RecordingLostInFailover => Some(Invariant::RecordingCoverage),
            Self::PauseNotOrdered => Some(Invariant::RecordingPause),
            Self::UnknownAttemptRetried | Self::AttemptsLostInRewind => {
                Some(Invariant::ContactDialledOnce)
            }
            Self::PermitOutlivesHours => Some(Invariant::CallingHours),
            Self::PermitsNotRevoked | Self::DoNotCallLostInRewind => Some(Invariant::DoNotCall),
            Self::StopLostInRewind => Some(Invariant::CampaignStopped),
            Self::StalledLeaderStays => Some(Invariant::StalledLeader),
            Self::OwnClockTrusted => Some(Invariant::TrueTime),
            _ => None,
        }
    }

    /// Looks up a mutant by its variant name, ignoring case.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        let mut all =
            Self::ALL.into_iter().chain(Self::RECORDING).chain(Self::CAMPAIGN).chain(Self::MACHINE);
        all.find(|mutant| format!("{mutant:?}").eq_ignore_ascii_case(name))
    }
}
