//! Matches queued work items with agents, as a deterministic state machine without I/O or clocks.
//!
//! The [`Router`] knows queues, skills, priorities, strategies, offers, capacity and wrap-up. It
//! does not know what an item is or how an offer reaches an agent. Its [`Client`] does:
//!
//! | The client reports | The router decides |
//! |---|---|
//! | Items that wait ([`Router::enqueue`]) | Their order, and who gets which ([`distribute`]) |
//! | Logins, breaks and reachability | Who is available in which [`Channel`] |
//! | Offers that time out or are missed | The next step, and the agent's pause or logout |
//! | Items that are accepted and finished | The agent's wrap-up and next presence |
//!
//! The client also keeps the timers. It wakes the router at [`Router::agent_timeout`],
//! [`Offer::until`] and [`Router::next_tier_at`].
//!
//! # Routing order
//! 1. A queued item has a [`QueueSortKey`]: priority, join time minus boost, and sequence number,
//!    lowest first. It keeps this key despite failed offers and configuration changes. The boost is
//!    divided by the queue's ageing factor, so the key sorts by *score* = time waited × ageing +
//!    boost.
//! 2. An agent with free capacity takes the first eligible item, ordered by: urgency, meant for this
//!    agent, the agent's weight in the queue, priority, score, and sequence number. This is a total
//!    order across all queues.
//! 3. An idle agent has an [`AgentRank`] for each queue and set of skill requirements: tier, the key
//!    of the [`Strategy`], idle since, and sequence number, lowest first. A new item goes to the
//!    first agent whose tier is open to it. Round robin continues after the last agent instead. An
//!    agent keeps their idle time if an offer is withdrawn through no action of theirs.
//! 4. Agents who became available together are matched in the order in which they became ready.
//!    Items that became routable follow in sort key order. An item that is in several queues tries
//!    its own first.
//!
//! # Channels and capacity
//! Each queue serves one channel, and an agent has a capacity in each. Calls are the most urgent,
//! then chat and SMS equally, and then e-mail. [`Interruptions`] says which channels may be offered
//! beside an agent's work. An agent has at most one open offer in each channel, and gets no offer
//! while a call rings. An agent gets no item that would delay a more urgent one that waits for them
//! ([`Router::is_held_back`]).
//!
//! Calls decide the [`AgentState`], and an agent wraps up after their last call. Conversations are
//! assigned separately ([`Router::assign_conversation`]), and each has its own wrap-up.
//!
//! # Example
//! ```
//! use router::*;
//!
//! struct Desk {
//!     router: Router<(), ()>,
//!     offers: Vec<(ItemKey, AgentKey)>,
//! }
//!
//! impl Client for Desk {
//!     type Agent = ();
//!     type Queue = ();
//!
//!     fn router(&mut self) -> &mut Router<(), ()> {
//!         &mut self.router
//!     }
//!
//!     fn offer(&mut self, assignment: Assignment) {
//!         let Assignment { item, agent, .. } = assignment;
//!         self.router.open_offer(&assignment, 0);
//!         let stage = AssignmentStage::Reserved;
//!         self.router.assign(agent, AssignedItem { item, stage, is_outbound: false }, 0);
//!         self.offers.push((item, agent));
//!     }
//! }
//!
//! let mut router = Router::new(Counters::default());
//! let support = router.add_queue("support".into(), Channel::VOICE, QueueConfig::default(), ());
//!
//! let anna = router.add_agent("anna".into(), AgentPresence::Ready, (), 0);
//! let config =
//!     AgentConfig { capacity: [1; CHANNELS], reachable: [true; CHANNELS], ..Default::default() };
//! let mut changes = AgentChanges::default();
//! router.configure_agent(anna, config, vec![Membership::new(support, 1, 1)], &mut changes);
//! router.apply_agent_changes(&changes, 0);
//!
//! // The second item has the higher priority.
//! for (slot, priority) in [(0, 5), (1, 1)] {
//!     let item = router.new_item(support, priority, 0);
//!     router.enqueue(ItemKey::new(Channel::VOICE, slot), item, ItemState::Waiting);
//! }
//!
//! let mut desk = Desk { router, offers: Vec::new() };
//! distribute(&mut desk, 0);
//! assert_eq!(desk.offers, [(ItemKey::new(Channel::VOICE, 1), anna)]);
//! ```

mod agent;
mod agent_pools;
mod agent_states;
mod config;
mod conversations;
mod explanation;
mod interruptions;
mod invariants;
mod keys;
mod matching;
mod memberships;
mod named_table;
mod offers;
mod queue;
mod rng;
mod router;
mod skills;
pub mod slab_table;
mod waiting_list;
mod work_items;
mod workload;

pub use agent::{
    Agent, AgentAvailability, AgentPresence, AgentState, AgentStatus, AssignedItem,
    AssignmentStage, NextPresence, ReadyOrder,
};
pub use agent_pools::{AgentRank, PoolEntry};
pub use agent_states::{StateChange, StateChangeCause};
pub use config::{
    AgentConfig, LegacyRules, MissedOfferPolicy, OfferMode, OfferStep, QueueConfig, Strategy,
    TIERS, WorkloadWindow,
};
pub use conversations::{AssignedConversation, ConversationStage};
pub use explanation::{Candidate, Explanation, TieBreak};
pub use interruptions::Interruptions;
pub use keys::{AgentKey, CHANNELS, Channel, ItemKey, QueueKey};
pub use matching::{Client, distribute};
pub use memberships::{AgentChanges, Membership};
pub use named_table::{NameMap, NamedTable};
pub use offers::{Assignment, AssignmentCause, MissedOffer, MissedOfferReason, NextStep, Offer};
pub use queue::{AvailabilityCounts, Queue, QueueStatus};
pub use rng::Rng;
pub use router::{Counters, Router};
pub use skills::{RequirementsId, SkillLevel, Skills, merge_requirements};
pub use work_items::{AgentPreference, ItemState, PreferredAgent, QueueSortKey, WorkItem};
pub use workload::{Load, Workload};

/// Milliseconds since the Unix epoch.
pub type Timestamp = u64;
/// The name of an agent, a queue or a skill. It is reference-counted, so copies are cheap.
pub type Name = std::sync::Arc<str>;
