//! Defines [`Context`], the state that the rules for calls share.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use cluster_version::Feature;
use core_types::v1::CallRefusal;
use router::{Counters, LegacyRules};

use crate::business_hours::ScheduleStore;
use crate::call_store::{CallStore, ConnectedParty};
use crate::caller_id_lookup::CallerIdLookup;
use crate::commands::{CommandRejection, RejectionCode, invalid};
use crate::config_document::{self, Document, Documents};
use crate::conversation_store::ConversationStore;
use crate::figure_store::FigureStore;
use crate::gateway_store::GatewayStore;
use crate::phone_numbers::PhoneNumberStore;
use crate::recent_requests::RecentRequests;
use crate::router_state::{Agent, AgentDirectory, Router, StickyAgentHistory, is_text_queue};
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::state_machine_output::{Record, RecordKind, StateMachineOutput};
use crate::statistics_store::StatisticsStore;
use crate::tenant_limits::TenantLimits;
use crate::timer_queue::TimerQueue;
use crate::{CallId, Name, Timestamp, dtmf_rules};

/// The state that the rules for calls share: the clock, the settings, calls, agents and queues.
///
/// `P` holds the stores of the parts and implements the hooks. A function that takes a plain
/// `Context` can use neither, and one that needs them names a trait, as in `Context<impl CallHooks>`.
#[derive(Clone, Debug)]
pub(crate) struct Context<P: ?Sized = dyn Any> {
    pub(crate) limits: TenantLimits,
    /// The active cluster version.
    pub(crate) cluster_version: u32,
    /// The state machine's clock, which is the latest leader timestamp in any applied Raft log
    /// entry.
    pub(crate) now: Timestamp,
    /// The skipped time, which the retention of voicemails does not count.
    pub(crate) time_jump: core_types::v1::TimeJump,
    pub(crate) config_version: u64,
    /// The tenant's active configuration, with one document per queue, agent, DID and so on.
    pub(crate) documents: Arc<Documents>,
    /// The configuration as JSON, for snapshots up to cluster version 4. It is empty in later
    /// versions.
    pub(crate) documents_as_json: Arc<[u8]>,
    /// The ID of the most recent external routing request, HTTP lookup or e-mail delivery attempt.
    pub(crate) last_request_id: u64,
    /// The tenant's general settings, such as its country and time zone, with defaults filled in.
    pub(crate) centre: config_document::Centre,
    /// The tenant's time zone.
    pub(crate) zone: Option<config_document::Zone>,

    pub(crate) router: Router,
    pub(crate) agent_directory: AgentDirectory,
    pub(crate) calls: CallStore,
    pub(crate) conversations: ConversationStore,
    pub(crate) gateways: GatewayStore,
    pub(crate) numbers: PhoneNumberStore,
    pub(crate) callers: CallerIdLookup,
    pub(crate) schedules: ScheduleStore,
    pub(crate) statistics: StatisticsStore,
    pub(crate) figures: FigureStore,
    /// The last agent of each caller, for sticky-agent routing.
    pub(crate) sticky_agents: StickyAgentHistory,
    pub(crate) recent_requests: RecentRequests,

    pub(crate) timers: TimerQueue,
    /// An empty `Name` that is cloned wherever one is needed, to avoid allocating a new string each
    /// time.
    pub(crate) empty_name: Name,
    /// The calls whose recording may need an update. It is empty between commands.
    pub(crate) recording_worklist: Vec<CallKey>,
    /// The calls whose wait is estimated after distribution. It is empty between commands.
    pub(crate) wait_sample_worklist: Vec<CallKey>,
    /// Why the current command turns calls away, by call and the caller's leg. It is empty between
    /// commands.
    pub(crate) refusals: BTreeMap<(CallId, u32), CallRefusal>,
    /// How long ago the hang-up happened that is being applied. It is 0 at any other time.
    pub(crate) hang_up_delay_ms: u64,
    /// The outputs of the current command. It is empty between commands.
    pub(crate) out: StateMachineOutput,

    pub(crate) parts: P,
}

impl<P> Context<P> {
    pub(crate) fn new(limits: TenantLimits, parts: P) -> Self {
        let mut router = Router::new(Counters::default());
        router.set_legacy_rules(legacy_rules(1));

        Context {
            limits,
            cluster_version: 1,
            now: 0,
            time_jump: Default::default(),
            config_version: 0,
            documents: Default::default(),
            documents_as_json: Default::default(),
            last_request_id: 0,
            centre: default_centre(),
            zone: None,
            router,
            agent_directory: AgentDirectory::default(),
            calls: CallStore::default(),
            conversations: ConversationStore::default(),
            gateways: GatewayStore::default(),
            numbers: PhoneNumberStore::default(),
            callers: CallerIdLookup::default(),
            schedules: ScheduleStore::default(),
            statistics: StatisticsStore::default(),
            figures: FigureStore::default(),
            sticky_agents: StickyAgentHistory::default(),
            recent_requests: RecentRequests::default(),
            timers: TimerQueue::default(),
            empty_name: "".into(),
            recording_worklist: Vec::new(),
            wait_sample_worklist: Vec::new(),
            refusals: BTreeMap::new(),
            hang_up_delay_ms: 0,
            out: StateMachineOutput::default(),
            parts,
        }
    }
}

fn legacy_rules(cluster_version: u32) -> LegacyRules {
    LegacyRules {
        break_skips_wrap_up: !Feature::StrictAgentStates.is_enabled(cluster_version),
        timeout_cancels_request: !Feature::AgentCalls.is_enabled(cluster_version),
        new_members_are_peers: !Feature::StableBaselines.is_enabled(cluster_version),
    }
}

fn default_centre() -> config_document::Centre {
    let mut centre = config_document::Centre::default();
    core_types::fill_defaults(&mut centre);
    centre
}

impl<P: ?Sized> Context<P> {
    /// Sets the cluster version, and the routing rules that depend on it.
    pub(crate) fn set_cluster_version(&mut self, version: u32) {
        self.cluster_version = version;
        self.router.set_legacy_rules(legacy_rules(version));
    }

    /// Returns the key of an agent who is in the configuration.
    pub(crate) fn agent_key(&self, name: &str) -> Result<AgentKey, CommandRejection> {
        let key = self.router.agents().find(name).filter(|key| !self.router[*key].is_retired());
        key.ok_or_else(|| {
            CommandRejection::new(RejectionCode::UnknownAgent, "there is no such agent")
        })
    }

    /// Returns the key of an agent who is in the configuration and is not deactivated.
    pub(crate) fn active_agent_key(&self, name: &str) -> Result<AgentKey, CommandRejection> {
        let key = self.agent_key(name)?;
        if self.router[key].policy.is_deactivated {
            let detail = "the user is deactivated; reactivate the user first";
            return Err(CommandRejection::new(RejectionCode::WrongState, detail));
        }
        Ok(key)
    }

    /// Returns the key of a queue for calls that is in the configuration.
    pub(crate) fn queue_key(&self, name: &str) -> Result<QueueKey, CommandRejection> {
        let key = self.any_queue_key(name)?;
        if is_text_queue(&self.router[key]) {
            return invalid("the queue takes no calls; choose a queue whose channel is voice");
        }
        Ok(key)
    }

    /// Finds a queue for calls, which may have been deleted from the configuration.
    pub(crate) fn find_voice_queue(&self, name: &str) -> Option<QueueKey> {
        self.router.queues().find(name).filter(|key| !is_text_queue(&self.router[*key]))
    }

    /// Returns an agent's queues for calls.
    pub(crate) fn voice_queues_of(&self, agent: &Agent) -> impl Iterator<Item = QueueKey> {
        let queues = agent.memberships().iter().map(|member| member.queue);
        queues.filter(|key| !is_text_queue(&self.router[*key]))
    }

    /// Returns the key of a queue of any channel that is in the configuration.
    pub(crate) fn any_queue_key(&self, name: &str) -> Result<QueueKey, CommandRejection> {
        let key = self.router.queues().find(name).filter(|key| !self.router[*key].removed);
        key.ok_or_else(|| CommandRejection::new(RejectionCode::Invalid, "there is no such queue"))
    }

    pub(crate) fn party_name(&self, party: &ConnectedParty) -> Name {
        match party {
            ConnectedParty::Agent(agent) => self.router[*agent].name().clone(),
            ConnectedParty::External(name) => name.clone(),
        }
    }

    pub(crate) fn write_record(&mut self, kind: RecordKind) {
        self.out.records.push(Record { at_ms: self.now, kind: Some(kind), ..Record::default() });
    }

    pub(crate) fn check_name(&self, field: &str, value: &str) -> Result<(), CommandRejection> {
        if value.len() > self.limits.name_bytes_max {
            return invalid(&format!("{field} is too long"));
        }
        Ok(())
    }

    pub(crate) fn check_digits(&self, digits: &str) -> Result<(), CommandRejection> {
        if digits.chars().count() > self.limits.name_bytes_max {
            return invalid("too many DTMF digits in one request; send fewer digits");
        }
        let is_masked = |digit| {
            Feature::SecretDigits.is_enabled(self.cluster_version)
                && dtmf_rules::is_placeholder(digit)
        };
        if !digits
            .chars()
            .all(|digit| matches!(digit, '0'..='9' | '*' | '#' | 'A'..='D') || is_masked(digit))
        {
            return invalid("DTMF digits must be 0-9, *, # or A-D");
        }
        Ok(())
    }

    /// Has the recording of a call updated at the end of the current command. This is needed only
    /// for changes that give no leg a new order.
    pub(crate) fn mark_for_recording_update(&mut self, key: CallKey) {
        if self.calls[key].recording.is_some() {
            self.recording_worklist.push(key);
        }
    }

    pub(crate) fn has_dtmf_rules(&self) -> bool {
        Feature::DtmfRules.is_enabled(self.cluster_version)
    }

    pub(crate) fn has_recording_safeguards(&self) -> bool {
        Feature::RecordingSafeguards.is_enabled(self.cluster_version)
    }

    /// Returns the configuration document of this kind, such as `Queue`, with this name.
    pub(crate) fn document(&self, kind: &str, name: &str) -> Option<&Document> {
        self.documents.get(&config_document::key_of(kind, name)?).map(|document| &**document)
    }

    /// Returns the agent's configuration, unless the agent has been deleted.
    pub(crate) fn agent_document(&self, agent: AgentKey) -> Option<&config_document::Agent> {
        config_document::agent(self.document("Agent", self.router[agent].name())?)
    }

    /// Returns the configuration documents of one kind, such as `Queue`, in name order, without
    /// scanning other kinds.
    pub(crate) fn documents_of(&self, kind: &str) -> impl Iterator<Item = &Document> + use<'_, P> {
        self.documents.range(config_document::keys_of(kind)).map(|(_, document)| &**document)
    }
}
