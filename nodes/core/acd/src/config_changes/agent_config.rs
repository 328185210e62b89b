//! Applies `Agent` and `Forwarding` configuration documents: creates, updates and removes agents
//! and their queue memberships.

use std::collections::BTreeSet;

use cluster_version::Feature;
use core_types::v1::{Channel, ForwardWhen, MobileWhen};
use router::{AgentChanges, AgentConfig, AgentPresence, Membership};

use super::ConfigChange;
use super::config_removals::remove_agent;
use super::live_call_updates::{PreviousConfig, names_of_kind};
use crate::agents::{self, ABSENT_STATE};
use crate::call_store::{CallState, ReleaseReason};
use crate::config_document::{self, Documents, StartState, key_of};
use crate::context::Context;
use crate::parts::{self, Parts};
use crate::router_state::{
    Agent, AgentSettings, ForwardingRule, TextClient, VOICE, VoiceAgent, channel_of,
    routing_channel, state_name,
};
use crate::slab_table::{AgentKey, QueueKey};
use crate::statistics;
use crate::tenant_limits::CAPACITY_MAX;

pub(super) fn agent_policy(cx: &Context, document: &config_document::Agent) -> AgentSettings {
    AgentSettings {
        contact: document.contact.as_str().into(),
        ring_all_contacts: document.ring_all_contacts,
        srtp: document.srtp(),
        number: document.number.clone(),
        phone: document.phone.clone(),
        keep_connected_seconds: document.keep_connected_seconds,
        auto_answer: document.auto_answer,
        team: document.team.as_str().into(),
        supervised_teams: crate::monitoring::supervised_teams(document),
        recording: core_types::RecordingPolicy::parse(&document.recording),
        forwarding_rules: forwarding_rules_of(cx, &document.name),
        is_deactivated: document.deactivated,
    }
}

/// Returns the settings that the router needs. `document` is `None` for an agent who was deleted
/// from the configuration.
pub(super) fn routing_config(
    cx: &Context,
    key: AgentKey,
    document: Option<&config_document::Agent>,
) -> AgentConfig {
    let mut config = AgentConfig::default();
    config.reachable[VOICE.index()] = cx.router[key].reachable();
    config.capacity[VOICE.index()] =
        document.map_or(1, |it| it.capacity.clamp(1, u32::from(CAPACITY_MAX)) as u8);
    let Some(document) = document else { return config };

    // An agent needs no phone for text. The router ignores the channels of which they have no queue.
    let has_client = cx.router[key].text_client != TextClient::Disconnected;
    for channel in text_channels_of(cx, document) {
        config.reachable[routing_channel(channel).index()] = has_client;
    }
    for channel in [Channel::Chat, Channel::Sms, Channel::Email] {
        let capacity = u8::try_from(document.channel_capacity(channel)).unwrap_or(u8::MAX);
        config.capacity[routing_channel(channel).index()] = capacity;
    }

    let to_level = |skill: &config_document::SkillLevel| {
        Some((cx.router.skills().find(&skill.skill)?, skill.level.clamp(1, 100) as u8))
    };
    config.skills = document.skills.iter().filter_map(to_level).collect();
    config.skills.sort_unstable();
    config.wrap_up_ms = Some(u64::from(document.wrap_up_seconds) * 1000).filter(|ms| *ms > 0);
    config
}

fn text_channels_of(cx: &Context, agent: &config_document::Agent) -> impl Iterator<Item = Channel> {
    let queues = agent.queues.iter().filter_map(|member| cx.router.queues().find(&member.queue));
    queues.map(|queue| channel_of(&cx.router[queue])).filter(|channel| *channel != Channel::Voice)
}

/// Tells the router which text channels an agent serves, after one of their queues has changed its
/// channel.
pub(super) fn update_text_channels(cx: &mut Context, key: AgentKey) {
    let reachable = routing_config(cx, key, cx.agent_document(key)).reachable;
    for channel in router::Channel::all().filter(|channel| channel.is_text()) {
        cx.router.set_reachable(key, channel, reachable[channel.index()]);
    }
}

/// Returns the agent's forwarding rules. Those for the agent's mobile come first.
fn forwarding_rules_of(cx: &Context, agent: &str) -> Vec<ForwardingRule> {
    let names = cx.agent_directory.forwarding_documents(agent);
    let documents =
        names.filter_map(|name| config_document::forwarding(cx.document("Forwarding", name)?));
    let timed_target = |to: &config_document::ForwardTarget| {
        Some((config_document::target(&to.target)?.clone(), u64::from(to.seconds) * 1000))
    };

    let mut rules = Vec::new();
    for forwarding in documents {
        rules.extend(mobile_rules(forwarding));
        rules.extend(forwarding.rules.iter().map(|rule| ForwardingRule {
            when: rule.when(),
            after_ms: u64::from(rule.after_seconds) * 1000,
            targets: rule.targets.iter().filter_map(timed_target).collect(),
            is_ring_group: rule.group,
            is_mobile: false,
        }));
    }
    rules
}

fn mobile_rules(forwarding: &config_document::Forwarding) -> Vec<ForwardingRule> {
    use ForwardWhen::{Always, Busy, NoAnswer, Unreachable};

    let cases: &[ForwardWhen] = match forwarding.mobile_when() {
        _ if forwarding.mobile.is_empty() => &[],
        MobileWhen::Unspecified | MobileWhen::Always => &[Always],
        MobileWhen::Unanswered => &[Busy, NoAnswer, Unreachable],
        MobileWhen::Unreachable => &[Unreachable],
    };
    let rule = |when: &ForwardWhen| ForwardingRule {
        when: *when,
        after_ms: u64::from(forwarding.mobile_after_seconds) * 1000,
        targets: vec![(config_document::Target::Number(forwarding.mobile.clone()), 0)],
        is_ring_group: false,
        is_mobile: true,
    };
    cases.iter().map(rule).collect()
}

/// Creates and updates agents after a configuration change, including agents for whom only the
/// call forwarding rules changed.
pub(super) fn update_agents(
    cx: &mut Context,
    change: &ConfigChange,
    previous: &PreviousConfig,
) -> AgentChanges {
    let mut changes = AgentChanges::default();
    for document in change.upserted(config_document::agent) {
        let key = match cx.router.agents().find(&document.name) {
            Some(key) => {
                close_team_statistics(cx, key, &document.team);
                key
            }
            None => new_agent(cx, document),
        };

        // The policy comes first, because its phones decide whether the agent is reachable.
        cx.router[key].policy = agent_policy(cx, document);
        let config = routing_config(cx, key, Some(document));
        let membership = |it: &config_document::Membership| {
            Some(Membership::new(cx.router.queues().find(&it.queue)?, it.tier, it.weight))
        };
        let memberships = document.queues.iter().filter_map(membership).collect();
        cx.router.configure_agent(key, config, memberships, &mut changes);
    }

    for agent in &previous.forwarding_changed {
        if let Ok(key) = cx.agent_key(agent) {
            cx.router[key].policy.forwarding_rules = forwarding_rules_of(cx, agent);
        }
    }
    changes
}

/// Writes an agent's statistics for their old team, if the agent moves to another one.
fn close_team_statistics(cx: &mut Context, key: AgentKey, new_team: &str) {
    // An agent who was deleted from the configuration but is still on a call counts as having no
    // team. Snapshots do not store that agent's team, so using it here would make restored
    // replicas diverge.
    let agent = &cx.router[key];
    let team = if agent.is_retired() { "" } else { &*agent.policy.team };
    if team != new_team {
        statistics::flush_team_statistics(cx, key);
    }
}

fn new_agent(cx: &mut Context, document: &config_document::Agent) -> AgentKey {
    let presence = match document.start() {
        StartState::Unspecified | StartState::LoggedOut => AgentPresence::LoggedOut,
        StartState::NotReady => {
            AgentPresence::NotReady { reason: cx.empty_name.clone(), until: None }
        }
        StartState::Ready => AgentPresence::Ready,
    };
    let name = document.name.as_str();
    let key = cx.router.add_agent(name.into(), presence, VoiceAgent::default(), cx.now);

    let has_teams = Feature::GroupStatistics.is_enabled(cx.cluster_version);
    let team = if has_teams { document.team.clone() } else { String::new() };
    let states = (ABSENT_STATE, state_name(cx.router[key].state()));
    agents::write_agent_config_record(cx, name, team, states, 0, 0);
    key
}

/// Returns true if the agent is defined in this configuration.
pub(super) fn has_agent_document(documents: &Documents, agent: &Agent) -> bool {
    key_of("Agent", agent.name()).is_some_and(|key| documents.contains_key(&key))
}

/// Removes the agents who were deleted from the configuration, and withdraws offers from queues
/// that an agent has left.
pub(super) fn remove_agents(
    cx: &mut Context<Parts>,
    change: &ConfigChange,
    changes: &AgentChanges,
) {
    let removed = names_of_kind(change.removals.iter(), "Agent").into_iter();
    let removed: BTreeSet<AgentKey> =
        removed.filter_map(|name| cx.router.agents().find(name)).collect();
    let keys: BTreeSet<AgentKey> = match change.is_full_update {
        true => cx.router.agents().keys().into_iter().collect(),
        false => removed.iter().copied().chain(changes.agents()).collect(),
    };

    let mut affected_queues: BTreeSet<QueueKey> = BTreeSet::new();
    for key in keys {
        let is_retained = match change.is_full_update {
            true => has_agent_document(&cx.documents, &cx.router[key]),
            false => !removed.contains(&key),
        };
        if is_retained {
            withdraw_non_member_offer(cx, key);
            cx.conversations.schedule_agent_review(key);
        } else {
            affected_queues.extend(cx.router[key].memberships().iter().map(|member| member.queue));
            remove_agent(cx, key);
        }
    }

    if change.is_full_update {
        return cx.router.rebuild_member_lists();
    }
    for queue in affected_queues {
        cx.router.review_members(queue, cx.now);
    }
}

/// Stops ringing the agent if the offered call comes from a queue that the agent no longer
/// belongs to. The agent keeps their place in the longest-idle order.
fn withdraw_non_member_offer(cx: &mut Context<Parts>, key: AgentKey) {
    let agent = &cx.router[key];
    let Some(call) = agent.reserved_item() else { return };
    let (queue, preferred) = match &cx.calls[call].state {
        CallState::Offered(offer) => (
            offer.terms.queue,
            cx.calls[call].queue_entry().and_then(|entry| entry.preferred_agent),
        ),
        CallState::CallingBack { queue, .. } => (*queue, None),
        _ => return,
    };
    if agent.membership(queue).is_none() && preferred.is_none_or(|preferred| preferred.agent != key)
    {
        parts::stop_ringing_agent(cx, call, key, ReleaseReason::Withdrawn);
        agents::unassign_call(cx, key, call, "no longer a member");
    }
}
