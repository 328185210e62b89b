//! What a tenant stores in the router's agents and queues, and how both are saved in snapshots.

mod agent_directory;
pub(crate) mod agent_snapshot_format;
mod channels;
mod queue_policy;
pub(crate) mod queue_snapshot_format;
mod static_contact;
mod sticky_agents;
mod voice_agent;
mod voice_queue;

pub(crate) use agent_directory::AgentDirectory;
pub(crate) use channels::{channel_of, is_text_queue, occupying_channel, routing_channel};
pub(crate) use queue_policy::{QueuePolicy, resolve_skills};
pub(crate) use static_contact::StaticContact;
pub(crate) use sticky_agents::StickyAgentHistory;
pub(crate) use voice_agent::{
    Agent, AgentSettings, AwaitedDisposition, ForwardingRule, RecentCall, SipContact, TextClient,
    VoiceAgent, is_browser_uri, is_free, state_name,
};
pub(crate) use voice_queue::{Queue, VoiceQueue};

/// A tenant's agents, queues and queued calls.
pub(crate) type Router = router::Router<VoiceAgent, VoiceQueue>;

/// The router's channel for calls.
pub(crate) const VOICE: router::Channel = router::Channel::VOICE;
