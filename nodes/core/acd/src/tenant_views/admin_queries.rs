//! Read-only queries that build admin API responses from a tenant's queues, agents, calls and
//! gateways.

use cluster_version::Feature;
use core_types::v1::{
    AgentInfo, CallDetail, CallInfo, GatewayInfo, LegInfo, ListCallsRequest, QueueDetail,
    QueueInfo, SkillLevel, Totals, WaitingCall,
};
use router::{AgentAvailability, AgentPresence, AgentState, NextPresence};

use super::{GatewayLoad, TenantView, describe_order};
use crate::call_store::{Call, CallState, ConsultationStage};
use crate::context::Context;
use crate::gateway_store::Gateway;
use crate::parts::Parts;
use crate::router_state::{Agent, Queue, VOICE, channel_of, is_text_queue, state_name};
use crate::slab_table::{AgentKey, GatewayKey, QueueKey};
use crate::state_machine_output::{CallOutcome, id_to_hex};
use crate::tenant_state_machine::Tenant;
use crate::wait_calibration::WaitEstimate;
use crate::{CallId, Name, Timestamp, agents, campaigns, leg_orders, monitoring, queues};

impl Tenant {
    /// Returns the state machine's clock, which is the latest timestamp of any applied command.
    pub fn now(&self) -> Timestamp {
        self.cx.now
    }

    /// Returns the active configuration version, or 0 before the first configuration.
    pub fn config_version(&self) -> u64 {
        self.cx.config_version
    }

    /// Returns the active cluster version.
    pub fn cluster_version(&self) -> u32 {
        self.cx.cluster_version
    }

    /// Returns the configuration version, the cluster version and the state machine's clock,
    /// without computing any totals.
    pub fn versions(&self) -> Totals {
        Totals {
            config_version: self.cx.config_version,
            at_ms: self.cx.now,
            rules: self.cx.cluster_version,
            skipped_ms: self.cx.time_jump.skipped_ms,
            ..Totals::default()
        }
    }

    /// Returns the tenant's totals. Scans all queues and agents, but no calls.
    pub fn totals(&self) -> Totals {
        let mut totals = Totals {
            agents_total: self.cx.router.agents().iter().count() as u32,
            queues: Some(0),
            ..self.versions()
        };
        for (_, queue) in self.cx.router.queues().iter().filter(|(_, it)| !is_text_queue(it)) {
            totals.calls_waiting += queue.queued_count() as u32;
            totals.calls_talking += queue.talking;
            *totals.queues.get_or_insert_default() += u32::from(!queue.removed);
        }
        let ready = self.cx.router.agents().iter().filter(|(_, agent)| {
            agent.state() == AgentState::Ready && agent.reachable() && !agent.status().is_monitoring
        });
        totals.agents_ready = ready.count() as u32;
        totals
    }

    /// Returns the ID and SIP address of the gateway that owns a call, or `None` while that gateway
    /// is lost.
    pub fn owning_gateway(&self, id: CallId) -> Option<(String, String)> {
        let moved = || self.cx.calls.joined_call(id);
        let gateway =
            &self.cx.gateways[self.cx.calls[self.cx.calls.find(id).or_else(moved)?].gateway()];
        gateway.up.then(|| (gateway.id().to_string(), gateway.sip.clone()))
    }

    /// Returns the ID and the incarnation of every connected gateway. The incarnation identifies
    /// the gateway's process and changes on every restart.
    pub fn attached_gateways(&self) -> Vec<(String, u64)> {
        let attached =
            self.cx.gateways.in_id_order().map(|(_, gateway)| gateway).filter(|gateway| gateway.up);
        attached.map(|gateway| (gateway.id().to_string(), gateway.incarnation)).collect()
    }

    /// Returns the sorted SIP addresses of the connected gateways.
    pub fn gateway_addresses(&self) -> Vec<String> {
        let up =
            self.cx.gateways.iter().filter(|(_, gateway)| gateway.up && !gateway.sip.is_empty());
        let mut addresses: Vec<String> = up.map(|(_, gateway)| gateway.sip.clone()).collect();
        addresses.sort_unstable();
        addresses
    }

    /// Returns a gateway's load, or `None` for an unknown gateway.
    pub fn gateway_load(&self, gateway: &str) -> Option<GatewayLoad> {
        let own = self.cx.gateways.find(gateway)?;
        let row = &self.cx.gateways[own];
        let can_take_over =
            |(key, other): &(GatewayKey, &Gateway)| *key != own && other.up && !other.draining;
        let failover_targets = self.cx.gateways.iter().filter(can_take_over).count() as u32;
        let calls = self.cx.calls.calls_on(own).len() as u32;

        let mut peers = self.cx.gateways.iter().filter(can_take_over);
        let has_healthier_peer =
            peers.any(|(_, other)| !other.overloaded && other.fault < row.fault);
        let knows_health = Feature::GatewayHealth.is_enabled(self.cx.cluster_version);
        Some(GatewayLoad {
            incarnation: row.incarnation,
            calls,
            draining: row.draining,
            failover_targets,
            has_healthier_peer: knows_health.then_some(has_healthier_peer),
            since_ms: knows_health.then_some(row.since),
        })
    }
}

pub(super) fn queue_name_of<'a>(cx: &'a Context<Parts>, call: &'a Call) -> &'a str {
    match (&call.state, call.queue_entry()) {
        (CallState::Ended { record }, _) => &record.queue,
        (_, Some(enqueued)) => cx.router[enqueued.queue].name(),
        (_, None) => {
            campaigns::settings_queue(cx, call).map_or("", |queue| cx.router[queue].name())
        }
    }
}

impl TenantView<'_> {
    /// Returns the queues of all channels, sorted by name.
    pub fn queues(&self) -> Vec<QueueInfo> {
        self.page_of_queues(0, usize::MAX, |_| true)
    }

    /// Returns up to `count` queues for calls in name order, starting at index `first`.
    pub fn queue_page(&self, first: usize, count: usize) -> Vec<QueueInfo> {
        self.page_of_queues(first, count, |queue| !is_text_queue(queue))
    }

    fn page_of_queues(
        &self,
        first: usize,
        count: usize,
        is_listed: fn(&Queue) -> bool,
    ) -> Vec<QueueInfo> {
        let queues = self.cx.router.queues().iter().filter(|(_, it)| !it.removed && is_listed(it));
        let mut queues: Vec<(&str, QueueKey)> =
            queues.map(|(key, queue)| (&**queue.name(), key)).collect();
        let end = first.saturating_add(count).min(queues.len());
        if first >= end {
            return Vec::new();
        }
        // Select the queues of the requested page first, so that only those need to be sorted.
        queues.select_nth_unstable(end - 1);
        queues.truncate(end);
        queues.select_nth_unstable(first);
        let mut page = queues.split_off(first);
        page.sort_unstable();
        page.into_iter().map(|(_, key)| self.queue_info(key, &self.cx.router[key])).collect()
    }

    /// Returns a queue's details with up to `limit` queued calls. A limit of 0 returns all of them.
    pub fn queue(&self, name: &str, limit: u32) -> Option<QueueDetail> {
        let key = self.cx.router.queues().find(name)?;
        let queue = &self.cx.router[key];
        if queue.removed {
            return None;
        }
        Some(QueueDetail {
            info: Some(self.queue_info(key, queue)),
            waiting: self.waiting_calls(key, queue, limit),
            agents: self.agents(name),
        })
    }

    /// Returns the members of a queue, or all agents if `queue` is empty, sorted by name.
    pub fn agents(&self, queue: &str) -> Vec<AgentInfo> {
        let key = self.cx.router.queues().find(queue);
        let member = |agent: &Agent| {
            queue.is_empty() || key.is_some_and(|key| agent.membership(key).is_some())
        };
        let agents = self.cx.router.agents().iter().filter(|(_, agent)| member(agent));
        let mut agents: Vec<AgentInfo> = agents.map(|(_, agent)| self.agent_info(agent)).collect();
        agents.sort_by(|one, other| one.name.cmp(&other.name));
        agents
    }

    /// Returns an agent. A removed agent remains visible until their current call ends.
    pub fn agent(&self, name: &str) -> Option<AgentInfo> {
        self.cx.router.agents().find(name).map(|key| self.agent_info(&self.cx.router[key]))
    }

    /// Returns the active calls, oldest first. If `filter.ended` is set, returns the ended calls
    /// that still have legs instead, newest first. A limit of 0 means no limit.
    pub fn calls(&self, filter: &ListCallsRequest) -> Vec<CallInfo> {
        let of_queue =
            |call: &Call| filter.queue.is_empty() || queue_name_of(self.cx, call) == filter.queue;
        let calls = self.cx.calls.iter().map(|(_, call)| call);
        let mut calls: Vec<&Call> =
            calls.filter(|call| call.is_ended() == filter.ended && of_queue(call)).collect();
        calls.sort_by_key(|call| (call.arrived_at, call.id()));
        if filter.ended {
            calls.reverse();
        }
        let limit = if filter.limit == 0 { usize::MAX } else { filter.limit as usize };
        calls.into_iter().take(limit).map(|call| self.call_info(call)).collect()
    }

    /// Returns the details of a call. An ended call can still be found until the gateway confirms
    /// that all its legs have ended.
    pub fn call(&self, id: CallId) -> Option<CallDetail> {
        let call = &self.cx.calls[self.cx.calls.find(id)?];
        let record = match &call.state {
            CallState::Ended { record } => Some(call.with_timeline(record)),
            _ => None,
        };
        let legs = call.legs().iter().map(|leg| LegInfo {
            leg: leg.number(),
            party: leg.party.as_deref().unwrap_or("caller").to_owned(),
            monitor: leg.is_monitor,
            state: match (leg.is_ending(), leg.answered) {
                (true, _) => "ending",
                (false, true) => "answered",
                (false, false) => "offered",
            }
            .to_owned(),
            wanted: describe_order(call.id(), &leg_orders::build_order(self.cx, call, leg, false)),
            revision: leg.revision(),
        });
        Some(CallDetail {
            info: Some(self.call_info(call)),
            legs: legs.collect(),
            traceparent: call.trace.as_deref().unwrap_or_default().to_owned(),
            record,
            hands: call
                .assigned_agents()
                .map(|agent| self.cx.router[agent].name().to_string())
                .collect(),
            monitors: monitoring::monitors_of(self.cx, call),
            callback: call.awaits_callback(),
            steps: call.attributes.as_deref().map(|it| it.steps.clone()).unwrap_or_default(),
            recording_state: call.recording_state_name().to_owned(),
            recording_id: call.recording_id().map(id_to_hex).unwrap_or_default(),
            kept: call
                .attributes
                .as_deref()
                .map(|attributes| attributes.to_call_record().kept)
                .unwrap_or_default(),
        })
    }

    /// Returns all gateways, sorted by ID.
    pub fn gateways(&self) -> Vec<GatewayInfo> {
        let gateways = self
            .cx
            .gateways
            .in_id_order()
            .map(|(key, gateway)| (gateway, self.cx.calls.calls_on(key)));
        gateways
            .map(|(gateway, calls)| GatewayInfo {
                id: gateway.id().to_string(),
                sip: gateway.sip.clone(),
                up: gateway.up,
                legs: calls.iter().map(|call| self.cx.calls[*call].legs().len() as u32).sum(),
                calls: calls.len() as u32,
                draining: gateway.draining,
                overloaded: gateway.overloaded,
                fault: gateway.fault.into(),
                since_ms: gateway.since,
                spool_bytes: None,
                calls_kept: calls
                    .iter()
                    .filter(|it| gateway.keeps(self.cx.calls[**it].id()))
                    .count() as u32,
            })
            .collect()
    }

    fn queue_info(&self, key: QueueKey, queue: &Queue) -> QueueInfo {
        let joined = queue.oldest_join_time();
        let (estimate_low_ms, estimate_high_ms) =
            estimate_bounds(queues::estimate_new_call(self.cx, key));
        QueueInfo {
            name: queue.name().to_string(),
            waiting: queue.waiting_count() as u32,
            offered: queue.held_count() as u32,
            talking: queue.talking + self.cx.conversations.active_count(key),
            channel: channel_of(queue).into(),
            agents_ready: queue.count(AgentAvailability::Ready),
            agents_logged_in: queue.logged_in(),
            agents_total: queue.members().len() as u32,
            longest_wait_ms: joined.map_or(0, |joined| self.now - joined),
            calls_offered: queue.totals.offered,
            calls_answered: queue.totals.answered,
            calls_abandoned: queue.totals.abandoned,
            strategy: queue.policy.document.strategy().word().to_owned(),
            estimate_low_ms,
            estimate_high_ms,
            wait_accuracy: queue.wait_accuracy.as_deref().copied(),
            callbacks: queue.callbacks.len() as u32,
            open: queue.open && !queue.policy.document.going,
            closed_until_ms: queue.closed_until,
            now: Some(self.queue_counts(key)),
            ..QueueInfo::default()
        }
    }

    fn waiting_calls(&self, key: QueueKey, queue: &Queue, limit: u32) -> Vec<WaitingCall> {
        if is_text_queue(queue) {
            return Vec::new();
        }
        let limit = if limit == 0 { usize::MAX } else { limit as usize };
        // The scheduled callbacks come last, and have no position yet.
        let queued =
            queue.items_in_order().into_iter().take(limit.min(queue.queued_count())).zip(1..);
        queued
            .map(|((_, call), position)| {
                let estimate =
                    queues::estimate_queued_call(self.cx, call, key, position as usize - 1);
                let call = &self.cx.calls[call];
                let enqueued = call.queue_entry().expect("a queued call has a queue entry");
                let preferred_name = enqueued
                    .preferred_agent
                    .map(|filter| self.cx.router[filter.agent].name().to_string());
                let (estimate_low_ms, estimate_high_ms) = estimate_bounds(estimate);
                WaitingCall {
                    call: id_to_hex(call.id()),
                    caller: call.caller().to_string(),
                    waited_ms: self.now - enqueued.joined_at,
                    position,
                    offered: call.state != CallState::Waiting,
                    priority: u32::from(enqueued.sort_key.priority),
                    skills: self.cx.router.skills().text(enqueued.requirements).to_owned(),
                    tier: u32::from(queue.open_tier(enqueued.tier)),
                    waits_for: preferred_name.unwrap_or_default(),
                    callback: enqueued.callback.is_some(),
                    estimate_low_ms,
                    estimate_high_ms,
                }
            })
            .collect()
    }

    fn agent_info(&self, agent: &Agent) -> AgentInfo {
        let reason = not_ready_reason(self.cx, agent);
        let mut contacts: Vec<String> =
            agent.contacts.iter().map(|contact| contact.uri.to_string()).collect();
        contacts
            .extend((!agent.policy.contact.is_empty()).then(|| agent.policy.contact.to_string()));
        let calls: Vec<String> = agent
            .assigned()
            .iter()
            .map(|assigned| id_to_hex(self.cx.calls[assigned.item].id()))
            .collect();
        let skill = |(skill, level): &(u16, u8)| SkillLevel {
            skill: self.cx.router.skills().names()[usize::from(*skill)].to_string(),
            level: u32::from(*level),
        };
        let disposition_calls = agents::disposition_calls(self.cx, agent);
        AgentInfo {
            name: agent.name().to_string(),
            state: state_name(agent.state()).to_owned(),
            reason: reason.to_owned(),
            in_state_ms: self.now - agent.status().since,
            call: calls.last().cloned().unwrap_or_default(),
            queues: agent
                .memberships()
                .iter()
                .map(|member| self.cx.router[member.queue].name().to_string())
                .collect(),
            contacts,
            calls_answered: agent.answered,
            deactivated: agent.policy.is_deactivated,
            skills: agent.config().skills.iter().map(skill).collect(),
            state_ms: agent.state_times(self.now).to_vec(),
            capacity: u32::from(agent.config().capacity[VOICE.index()]),
            monitoring: monitoring::monitor_info(self.cx, agent.name()),
            calls,
            disposition_revision: agent.disposition_revision,
            disposition_queues: disposition_calls
                .iter()
                .map(|call| agent.queue_of_recent_call(*call).to_owned())
                .collect(),
            disposition_calls: disposition_calls.into_iter().map(id_to_hex).collect(),
            ..AgentInfo::default()
        }
    }

    fn call_info(&self, call: &Call) -> CallInfo {
        let waited_until = match &call.state {
            CallState::Waiting if call.queue_entry().is_some_and(|it| it.is_scheduled()) => {
                call.arrived_at
            }
            CallState::Waiting
            | CallState::ExternalRouting { .. }
            | CallState::Offered(_)
            | CallState::CallingBack { .. }
            | CallState::Transferring(_) => self.now,
            CallState::Talking(conversation) => {
                call.parts.first().map_or(conversation.since, |part| part.from_ms)
            }
            CallState::InFlow | CallState::Dialling(_) | CallState::Originating(_) => {
                call.arrived_at
            }
            // The caller is only hearing a final prompt before the hang-up, so the reported wait
            // time should not grow with the wall clock. Use the time of the last applied command
            // instead.
            CallState::FinalPrompt { .. } => self.cx.now,
            CallState::Ended { record } if record.answered_ms > 0 => record.answered_ms,
            CallState::Ended { record } => record.ended_ms,
        };
        let (ended, outcome) = match &call.state {
            CallState::Ended { record } => (
                record.ended_ms,
                CallOutcome::from_number(record.outcome).map_or("", CallOutcome::name),
            ),
            _ => (self.now, ""),
        };
        CallInfo {
            call: id_to_hex(call.id()),
            state: call_state_name(call).to_owned(),
            number: call.number.to_string(),
            caller: call.caller().to_string(),
            queue: queue_name_of(self.cx, call).to_owned(),
            agent: current_party_name(self.cx, call).to_string(),
            age_ms: ended.saturating_sub(call.arrived_at),
            waited_ms: waited_until.saturating_sub(call.arrived_at),
            gateway: self.cx.gateways[call.gateway()].id().to_string(),
            outcome: outcome.to_owned(),
            caller_normal: call.caller_e164.as_deref().unwrap_or_default().to_owned(),
            direction: super::direction_name(call.direction()).to_owned(),
            ..CallInfo::default()
        }
    }
}

/// Returns the reason why an agent is not taking calls, or an empty string.
pub(super) fn not_ready_reason<'a>(cx: &Context, agent: &'a Agent) -> &'a str {
    // An agent who serves only chat, SMS or e-mail needs no phone.
    let needs_phone = || agent.memberships().is_empty() || cx.voice_queues_of(agent).count() > 0;
    match (agent.presence(), agent.next_presence()) {
        (_, NextPresence::NotReady { reason }) => reason,
        (_, NextPresence::LoggedOut) => "logged-out",
        (AgentPresence::NotReady { reason, .. }, NextPresence::Ready) => reason,
        (AgentPresence::Ready, NextPresence::Ready) if agent.status().is_monitoring => "monitoring",
        (AgentPresence::Ready, NextPresence::Ready)
            if agent.assigned().is_empty() && !agent.reachable() && needs_phone() =>
        {
            "unreachable"
        }
        (
            AgentPresence::Ready | AgentPresence::LoggedOut | AgentPresence::WrapUp { .. },
            NextPresence::Ready,
        ) => "",
    }
}

/// Returns the name of a call's state.
pub(super) fn call_state_name(call: &Call) -> &'static str {
    match &call.state {
        CallState::InFlow => "in-flow",
        CallState::Waiting => "waiting",
        CallState::ExternalRouting { .. } => "asking",
        CallState::Offered(_) => "offered",
        CallState::CallingBack { .. } | CallState::Dialling(_) | CallState::Originating(_) => {
            "calling"
        }
        CallState::Transferring(_) => "moving",
        CallState::Talking(conversation) => {
            match conversation.consultation.as_ref().map(|consultation| consultation.stage) {
                None if conversation.held_since.is_some() => "held",
                None => "talking",
                Some(ConsultationStage::Conference) => "conference",
                Some(_) => "consulting",
            }
        }
        CallState::FinalPrompt { .. } => "leaving",
        CallState::Ended { .. } => "ended",
    }
}

/// Returns the name of the connected or first ringing party, or an empty name if there is none.
pub(super) fn current_party_name(cx: &Context, call: &Call) -> Name {
    let name = |key: AgentKey| cx.router[key].name().clone();
    let first = match &call.state {
        CallState::Offered(offer) => offer.ringing.first().map(|ringing| name(ringing.agent)),
        CallState::CallingBack { agent, .. } => Some(name(*agent)),
        CallState::Dialling(dialling) => dialling.agent.map(name),
        CallState::Originating(_) => call.calling_agent.map(name),
        CallState::Transferring(transfer) => {
            transfer.ringing.first().map(|(ringing, _)| cx.party_name(ringing))
        }
        CallState::Talking(conversation) => Some(cx.party_name(&conversation.party)),
        CallState::Ended { record } => Some(record.agent.as_str().into()),
        CallState::InFlow
        | CallState::Waiting
        | CallState::ExternalRouting { .. }
        | CallState::FinalPrompt { .. } => None,
    };
    first.unwrap_or_else(|| cx.empty_name.clone())
}

/// Returns the bounds of a wait estimate in milliseconds, or (0, 0) if there is no estimate.
fn estimate_bounds(estimate: Option<WaitEstimate>) -> (u64, u64) {
    estimate.map_or((0, 0), |estimate| (estimate.low_ms, estimate.high_ms))
}
