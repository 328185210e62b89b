//! The scenario that a random seed generates: configuration, callers, agents and scheduled faults.
//! It is plain data, so a failing scenario can be minimised by removing items.

mod campaign_generator;
mod config_generator;
pub(crate) mod conversation_generator;
pub(crate) mod ivr_flow_generator;
mod machine_fault_generator;
mod scenario_generator;

use std::ops::Range;

use proto::v1::{Document, document::Kind};

pub(crate) use config_generator::changed_config;

/// Virtual time in microseconds since the start of the run.
pub type Micros = u64;
/// One second in microseconds.
pub(crate) const SECOND: Micros = 1_000_000;
/// One millisecond in microseconds.
pub(crate) const MILLI: Micros = 1_000;
/// The Unix time in microseconds at which every run starts.
pub(crate) const START_UNIX_US: u64 = 1_700_000_000_000_000;

/// Converts a virtual time to Unix milliseconds.
pub(crate) const fn unix_ms(at_us: Micros) -> u64 {
    START_UNIX_US.saturating_add(at_us) / MILLI
}

/// The duration and size of a simulation run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SimulationLength {
    /// About one virtual minute of faults, for everyday test runs.
    Short,
    /// About ten virtual minutes of faults, for nightly runs.
    Long,
}

/// The complete input of one simulation run.
#[derive(Debug, Clone)]
pub struct SimulationScenario {
    /// The seed for all random number generators.
    pub seed: u64,
    /// Number of nodes.
    pub nodes: usize,
    /// Number of gateways.
    pub gateways: usize,
    /// The virtual time at which injected faults end and the system is left to recover.
    pub heal_us: Micros,
    /// The contact centre's initial configuration: queues, agents, phone numbers and IVR flows.
    pub documents: Vec<Document>,
    /// The simulated callers.
    pub callers: Vec<CallerBehaviour>,
    /// The simulated agents.
    pub agents: Vec<AgentBehaviour>,
    /// The contacts of the outbound campaigns, if the scenario has any.
    pub contacts: Vec<ContactBehaviour>,
    /// The faults to inject.
    pub faults: Vec<ScheduledFault>,
}

/// The behaviour of one simulated caller, who may call more than once.
#[derive(Debug, Clone)]
pub struct CallerBehaviour {
    /// The caller's name, which is unique within the run.
    pub name: String,
    /// Time of the first call.
    pub arrives_us: Micros,
    /// The dialled number.
    pub number: String,
    /// Time after which the caller abandons an unanswered call.
    pub abandon_after_us: Micros,
    /// Talk time after which the caller hangs up.
    pub talk_us: Micros,
    /// Number of redials after calls that did not reach an agent.
    pub redials: u32,
    /// Pause before each redial.
    pub redial_us: Micros,
}

/// A contact of an outbound campaign.
#[derive(Debug, Clone)]
pub struct ContactBehaviour {
    /// The campaign's name.
    pub campaign: String,
    /// The phone number, which is unique within the run.
    pub number: String,
    /// The period in which the contact may be called.
    pub calling_hours_us: Range<Micros>,
}

/// The behaviour of one simulated agent.
#[derive(Debug, Clone)]
pub struct AgentBehaviour {
    /// The agent's name in the configuration.
    pub name: String,
    /// Time at which the agent logs in and becomes ready.
    pub login_us: Micros,
    /// Time at which the agent logs out.
    pub logout_us: Micros,
    /// The start and end time of each break.
    pub breaks: Vec<(Micros, Micros)>,
    /// Percentage of calls that the agent fails to answer while their phone rings.
    pub ignore_percent: u32,
    /// Percentage of calls that the agent rejects.
    pub reject_percent: u32,
    /// Talk time after which the agent hangs up.
    pub talk_us: Micros,
}

/// A fault with its start time and duration.
#[derive(Debug, Clone)]
pub struct ScheduledFault {
    /// The time at which the fault starts.
    pub at_us: Micros,
    /// The fault's duration, or 0 for an instantaneous fault.
    pub duration_us: Micros,
    /// The kind of fault.
    pub kind: FaultKind,
}

/// A kind of fault. Node and gateway indexes start at 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FaultKind {
    /// A node crashes, loses its unsynced writes and restarts.
    Crash(usize),
    /// All nodes crash at once.
    PowerCut,
    /// A node is paused while time continues.
    Pause(usize),
    /// A node is partitioned from all other processes.
    Isolate(usize),
    /// A node's incoming messages are dropped.
    BlockInbound(usize),
    /// A node's outgoing messages are dropped.
    BlockOutbound(usize),
    /// A gateway is partitioned from all nodes.
    IsolateGateway(usize),
    /// Messages from the nodes to a gateway are dropped.
    BlockGatewayInbound(usize),
    /// The network between nodes drops the given percentage of messages, and delays or duplicates
    /// some of the rest.
    PacketLoss(u32),
    /// The time that a node works with jumps by this many milliseconds.
    SetClock(usize, i64),
    /// A node's disk syncs are slow.
    SlowDisk(usize),
    /// A node's disk finishes no sync.
    StallDisk(usize),
    /// The system clock of one node's machine is off by this many milliseconds, also if the node restarts.
    WrongClock(usize, i64),
    /// A gateway crashes and restarts with no memory of its calls.
    CrashGateway(usize),
    /// All gateways crash at once, which leaves every call without a gateway until they restart.
    CrashAllGateways,
    /// A gateway is paused and resumes later.
    PauseGateway(usize),
    /// A gateway is drained temporarily.
    Drain(usize),
    /// All of a gateway's gRPC streams to the nodes break.
    BreakStreams(usize),
    /// A Raft leader hands its leadership to another node without crashing.
    TransferLeadership,
    /// The configuration changes while calls are queued. The value seeds the choice of change.
    Configure(u64),
    /// A supervisor ends a call through any available gateway.
    ClearCall,
    /// The tenant moves to the other shard while calls are in progress. The value is a random seed
    /// that determines the move's timeout and when the task performing the move is killed.
    MoveTenant(u64),
}

impl FaultKind {
    /// Maximum time that a simulated power failure is delayed while waiting for a moment when most
    /// nodes have unsynced writes.
    pub(crate) const POWER_CUT_WAIT_US: Micros = SECOND;

    /// Returns whether the fault leaves the nodes and their network unaffected.
    pub(crate) const fn spares_nodes(&self) -> bool {
        matches!(
            self,
            Self::IsolateGateway(_)
                | Self::BlockGatewayInbound(_)
                | Self::CrashGateway(_)
                | Self::CrashAllGateways
                | Self::PauseGateway(_)
                | Self::Drain(_)
                | Self::BreakStreams(_)
                | Self::Configure(_)
                | Self::ClearCall
                | Self::MoveTenant(_)
        )
    }

    /// Returns the name under which this kind of fault is counted in a run's statistics.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Crash(_) => "crash",
            Self::PowerCut => "power failure",
            Self::Pause(_) => "pause",
            Self::Isolate(_) => "partition",
            Self::BlockInbound(_) => "inbound partition",
            Self::BlockOutbound(_) => "outbound partition",
            Self::IsolateGateway(_) => "gateway partition",
            Self::BlockGatewayInbound(_) => "gateway inbound partition",
            Self::PacketLoss(_) => "packet loss",
            Self::SetClock(..) => "clock jump",
            Self::SlowDisk(_) => "slow disk",
            Self::StallDisk(_) => "stalled disk",
            Self::WrongClock(..) => "wrong clock",
            Self::CrashGateway(_) => "gateway crash",
            Self::CrashAllGateways => "crash of all gateways",
            Self::PauseGateway(_) => "gateway pause",
            Self::Drain(_) => "gateway drain",
            Self::BreakStreams(_) => "broken streams",
            Self::TransferLeadership => "leadership transfer",
            Self::Configure(_) => "configuration change",
            Self::ClearCall => "supervisor hang-up",
            Self::MoveTenant(_) => "tenant move",
        }
    }
}

impl std::fmt::Display for ScheduledFault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} for {} ms", self.kind, self.duration_us / MILLI)
    }
}

impl SimulationScenario {
    /// Returns whether the initial configuration lets calls be recorded.
    #[must_use]
    pub fn records_calls(&self) -> bool {
        let mut documents = self.documents.iter().filter_map(|document| document.kind.as_ref());
        documents.any(|document| document.field_that_records().is_some())
    }

    /// Generates the scenario for a seed.
    #[must_use]
    pub fn generate(seed: u64, length: SimulationLength) -> Self {
        scenario_generator::scenario(seed, length)
    }

    /// Adds outbound campaigns, which take the place of most inbound callers.
    #[must_use]
    pub fn with_campaigns(mut self) -> Self {
        campaign_generator::add_campaigns(&mut self);
        self
    }

    /// Adds chat, SMS and e-mail conversations, which take the place of most callers.
    #[must_use]
    pub fn with_conversations(mut self) -> Self {
        conversation_generator::add_conversations(&mut self);
        self
    }

    /// Lets disks stall, and gives one machine a wrong clock. The nodes then compare their clocks.
    #[must_use]
    pub fn with_faulty_machines(mut self) -> Self {
        machine_fault_generator::add_machine_faults(&mut self);
        self
    }

    /// Returns whether a system clock is ever wrong.
    pub(crate) fn has_wrong_clock(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault.kind, FaultKind::WrongClock(..)))
    }

    /// Returns whether the configuration has inboxes.
    pub(crate) fn has_inboxes(&self) -> bool {
        self.documents.iter().any(|document| matches!(document.kind, Some(Kind::Inbox(_))))
    }

    /// Returns whether the configuration has outbound campaigns.
    pub(crate) fn has_campaigns(&self) -> bool {
        self.documents.iter().any(|document| matches!(document.kind, Some(Kind::Campaign(_))))
    }
}

/// The name of the simulated agent who belongs to no queue and makes outbound calls to
/// `OUTSIDE_NUMBER`.
pub(crate) const OUTBOUND_AGENT: &str = "o1";
pub(crate) const OUTSIDE_NUMBER: &str = "+493055500";
