//! The numbered invariants that the simulation checks, and the report of a violation.

use crate::simulation_scenario::Micros;

/// A property that must hold in every simulation run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// A call that received a final response ends with exactly one CDR.
    OneCdrPerCall = 1,
    /// Two agents are never bridged to the same call.
    OneAgentPerCall = 2,
    /// An agent never has more calls or conversations than their capacity.
    AgentCapacity = 3,
    /// Calls of equal priority are served in arrival order, and a queue position never worsens
    /// without a cause.
    QueueOrder = 4,
    /// An agent never stays reserved for a call, ringing or in wrap-up after that state's timeout,
    /// regardless of which faults occur.
    TimersOnTime = 5,
    /// An agent is not rung after a not-ready or logout command has been acknowledged.
    NoRingWhenNotReady = 6,
    /// An acknowledged command is never lost.
    Durability = 7,
    /// A call can be controlled and ended through any gateway.
    CallControl = 8,
    /// A retransmitted SIP request gets the same response as the original and does not create a
    /// second call leg.
    Idempotency = 9,
    /// Replicas with the same applied index have the same state hash.
    ReplicaConsistency = 10,
    /// A node without a quorum rejects requests instead of answering them.
    QuorumRequired = 11,
    /// The ACD state machine's own consistency check, `acd::Tenant::check`, passes.
    StateConsistency = 12,
    /// Every routing decision matches the reference model.
    ReferenceModel = 13,
    /// After all faults are healed, every call is served or ended and no state is left over.
    Recovery = 14,
    /// Every fault in the scenario was actually injected. A run that skipped a fault would pass
    /// without testing it.
    FaultsInjected = 15,
    /// No code panics.
    NoPanic = 16,
    /// No call is lost when a gateway crashes, is drained or pauses.
    GatewayFailover = 17,
    /// A tenant is active on at most one shard, and moving it to another shard does not change its
    /// state.
    TenantPlacement = 18,
    /// A read reflects everything that was applied before the read started.
    LinearizableReads = 19,
    /// When a node's clock jumps or its process pauses, ring timeouts are extended by the skipped
    /// time, so that they do not expire early.
    ClockJumps = 20,
    /// The gateway that owns a call plays each IVR prompt to its end, and no caller is left in
    /// silence.
    PromptPlayback = 21,
    /// A caller follows an IVR flow's steps according to prompts, DTMF digits and timeouts, and is
    /// never in a flow and a queue at once.
    IvrSteps = 22,
    /// The DTMF digits that an IVR flow stores are the digits that the caller entered.
    DtmfDigits = 23,
    /// A voicemail exists if the caller was told that it is saved.
    VoicemailSaved = 24,
    /// A disposition is recorded for the call that the agent specified, even if the agent is
    /// already on another call.
    DispositionTarget = 25,
    /// The Raft log contains no DTMF digit from an IVR input marked as secret.
    NoSecretsInLog = 26,
    /// A call recording that has started ends exactly once.
    RecordingEnds = 27,
    /// Every moment of a call recording is stored, paused or in a gap that a fault has caused.
    RecordingCoverage = 28,
    /// No audio is captured during a pause or a secret question.
    RecordingPause = 29,
    /// A campaign dials a contact again only if a retry rule allows it, and reports every call.
    ContactDialledOnce = 30,
    /// A campaign dials a contact only within the contact's calling hours.
    CallingHours = 31,
    /// Once a do-not-call entry is acknowledged, no call to the number reaches the carrier.
    DoNotCall = 32,
    /// Once a campaign is stopped, no further call of it is dialled.
    CampaignStopped = 33,
    /// Each stored message of a customer belongs to exactly one contact.
    MessageRoutedOnce = 34,
    /// A leader whose disk is stalled steps down.
    StalledLeader = 35,
    /// One wrong clock moves no log time ahead, and no node follows it while the others can be reached.
    TrueTime = 36,
}

impl Invariant {
    /// Returns a one-sentence description of the invariant.
    #[must_use]
    pub const fn description(self) -> &'static str {
        match self {
            Self::OneCdrPerCall => {
                "a call that received a final response ends with exactly one CDR"
            }
            Self::OneAgentPerCall => "two agents are never bridged to the same call",
            Self::AgentCapacity => "an agent never has more calls than their capacity",
            Self::QueueOrder => {
                "calls of equal priority are served in arrival order and keep their queue position"
            }
            Self::TimersOnTime => "ring, wrap-up and lease timers expire on time despite failures",
            Self::NoRingWhenNotReady => {
                "an agent is not rung after a not-ready or logout command is acknowledged"
            }
            Self::Durability => {
                "an acknowledged command survives node crashes and a power failure of all nodes"
            }
            Self::CallControl => {
                "an established call can be controlled and ended through any gateway"
            }
            Self::Idempotency => {
                "a retransmission gets the same response and creates no second leg"
            }
            Self::ReplicaConsistency => {
                "replicas with the same applied index have the same state hash"
            }
            Self::QuorumRequired => "a node without a quorum rejects requests",
            Self::StateConsistency => "the state machine's consistency check passes",
            Self::ReferenceModel => "every routing decision matches the reference model",
            Self::Recovery => {
                "after the faults end, the cluster recovers, every call ends and no state is left over"
            }
            Self::FaultsInjected => "every scheduled fault takes effect",
            Self::NoPanic => "no code panics",
            Self::GatewayFailover => "no call is lost when a gateway crashes, is drained or pauses",
            Self::TenantPlacement => {
                "a tenant is active on at most one shard, and a move preserves its state"
            }
            Self::LinearizableReads => {
                "a read reflects everything that was applied before it started"
            }
            Self::ClockJumps => {
                "ring timeouts are extended by the time skipped in a clock jump or process pause"
            }
            Self::PromptPlayback => "IVR prompts play to the end, and no caller is left in silence",
            Self::DtmfDigits => "an IVR flow stores the DTMF digits that the caller entered",
            Self::VoicemailSaved => "a voicemail exists if the caller was told that it is saved",
            Self::DispositionTarget => {
                "a disposition is recorded for the call that the agent specified"
            }
            Self::NoSecretsInLog => "the Raft log contains no secret DTMF digit",
            Self::RecordingEnds => "a call recording that has started ends exactly once",
            Self::RecordingCoverage => "only a fault causes a gap in a call recording",
            Self::RecordingPause => "no audio is captured during a pause or a secret question",
            Self::ContactDialledOnce => "no contact is dialled twice, and every call is reported",
            Self::CallingHours => "no contact is dialled outside the calling hours",
            Self::DoNotCall => "no number is dialled after its acknowledged do-not-call entry",
            Self::CampaignStopped => "a stopped campaign dials nobody",
            Self::StalledLeader => "a leader whose disk is stalled steps down",
            Self::TrueTime => "one wrong clock does not change the cluster's time",
            Self::MessageRoutedOnce => "each stored message belongs to exactly one contact",
            Self::IvrSteps => {
                "IVR steps follow from prompts, DTMF digits and timeouts, and a call is in only one flow or queue"
            }
        }
    }
}

/// An invariant violation found during a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvariantViolation {
    /// The violated invariant.
    pub invariant: Invariant,
    /// The virtual time of the violation.
    pub at_us: Micros,
    /// A description of what was observed.
    pub detail: String,
}

impl std::fmt::Display for InvariantViolation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let seconds = self.at_us as f64 / 1e6;
        let number = self.invariant as u8;
        write!(
            f,
            "at {seconds:.3} s: invariant {number} ({}): {}",
            self.invariant.description(),
            self.detail
        )
    }
}

/// The result of an invariant check, with the violated invariant and a message as the error. The
/// simulation loop adds the time.
pub(crate) type InvariantCheckResult = Result<(), (Invariant, String)>;

/// Returns a violation of the named invariant, with a formatted message, unless the condition is
/// true.
macro_rules! ensure_invariant {
    ($holds:expr, $invariant:ident, $($what:tt)*) => {
        if !$holds {
            return Err(($crate::invariants::Invariant::$invariant, format!($($what)*)));
        }
    };
}
pub(crate) use ensure_invariant;
