//! Combines the recording policies of a call's number, queue, agents and direction.

use core_types::RecordingPolicy;
use core_types::v1::CallDirection;

use crate::agents::AgentHooks;
use crate::call_store::{Call, CallState, ConnectedParty, Consultation, RecordingRequirement};
use crate::context::Context;
use crate::monitoring::{self, HasMonitoring};
use crate::slab_table::AgentKey;
use router::Rng;

/// What the policies say about a call in its current state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RecordingDecision {
    /// A policy is `never`, or the customer has refused consent.
    Forbidden,
    /// Only a flow can start a recording.
    NoPolicy,
    /// A flow or a user can start a recording.
    OnDemand,
    /// The call is recorded. `trigger` names the kind of policy that selected it.
    Record { trigger: &'static str },
}

/// The policies of a call that do not depend on its agents.
struct CallPolicies {
    number: Option<RecordingPolicy>,
    queue: Option<RecordingPolicy>,
    direction: Option<RecordingPolicy>,
}

/// Applies the precedence rules: a refusal or any `never` forbids recording. Otherwise the call
/// is recorded if its queue, its number or one of its agents selects it. The direction's policy
/// counts only if none of those has a policy, or if it is `mandatory`.
pub(super) fn recording_decision(
    cx: &Context<impl HasMonitoring>,
    call: &Call,
) -> RecordingDecision {
    let policies = call_policies(cx, call);
    if is_forbidden(call, &policies) {
        return RecordingDecision::Forbidden;
    }
    let mut decision = RecordingDecision::NoPolicy;
    for (trigger, policy) in specific_policies(cx, call, &policies) {
        match (decide(call, policy, trigger), decision) {
            (RecordingDecision::Forbidden, _) => return RecordingDecision::Forbidden,
            (RecordingDecision::NoPolicy, _) | (_, RecordingDecision::Record { .. }) => {}
            (stronger, _) => decision = stronger,
        }
    }
    match decision {
        RecordingDecision::NoPolicy => decide(call, policies.direction, "direction"),
        RecordingDecision::OnDemand if policies.direction == Some(RecordingPolicy::Mandatory) => {
            decide(call, policies.direction, "direction")
        }
        _ => decision,
    }
}

/// Returns how strictly the call's current policies demand a recording, ignoring any `never`.
pub(super) fn recording_requirement(
    cx: &Context<impl HasMonitoring>,
    call: &Call,
) -> RecordingRequirement {
    let requirement = |policy| match policy {
        RecordingPolicy::Mandatory => RecordingRequirement::Mandatory,
        RecordingPolicy::Always => RecordingRequirement::Always,
        RecordingPolicy::Never | RecordingPolicy::OnDemand | RecordingPolicy::Percent(_) => {
            RecordingRequirement::None
        }
    };
    let policies = call_policies(cx, call);
    let specific = specific_policies(cx, call, &policies).filter_map(|(_, policy)| policy);
    let specific = specific.filter(|it| *it != RecordingPolicy::Never).map(requirement).max();
    match policies.direction.map(requirement).unwrap_or_default() {
        RecordingRequirement::Mandatory => RecordingRequirement::Mandatory,
        direction => specific.unwrap_or(direction),
    }
}

/// Returns the policies of the call's queue, number and agents, each with its `trigger`.
fn specific_policies<'a>(
    cx: &'a Context<impl HasMonitoring>,
    call: &'a Call,
    policies: &CallPolicies,
) -> impl Iterator<Item = (&'static str, Option<RecordingPolicy>)> {
    // An agent who dials a star code, for example to hear voicemail, is not assigned to the call.
    let caller = call.caller_leg().and_then(|leg| leg.party.as_ref());
    let caller = caller.filter(|name| call.placed_by.as_ref() == Some(*name));
    let caller = caller.and_then(|name| cx.router.agents().find(name));
    let barging = monitoring::connected_monitors(cx, call).filter(|monitor| monitor.is_barging());
    let barging = barging.filter_map(|monitor| cx.router.agents().find(monitor.supervisor));
    let agents = call.connected_agents().chain(caller).chain(barging);
    let agents = agents.map(|agent| &cx.router[agent]);
    // The settings of a deleted agent, queue or number are not part of a snapshot.
    let agents =
        agents.filter(|agent| !agent.is_retired()).map(|it| ("agent", it.policy.recording));
    [("queue", policies.queue), ("number", policies.number)].into_iter().chain(agents)
}

/// Returns true if the call must not be recorded because its last agent has left the customer
/// with an external party. A call that was forwarded without any agent is not affected.
pub(super) fn is_left_with_external_party(cx: &Context, call: &Call) -> bool {
    cx.has_recording_safeguards()
        && !cx.centre.recording_after_external_transfer
        && matches!(call.state, CallState::Talking(_))
        && call.connected_agents().next().is_none()
        && (call.placed_by.is_some() || call.timeline.iter().any(|it| it.has_agent_talked()))
}

/// Returns true if the call must not be recorded, whichever agents take part in it.
pub(super) fn is_customer_exempt_from_recording(
    cx: &Context<impl AgentHooks>,
    call: &Call,
) -> bool {
    is_forbidden(call, &call_policies(cx, call))
}

fn call_policies(cx: &Context<impl AgentHooks>, call: &Call) -> CallPolicies {
    let number = cx.numbers.get(&*call.number).filter(|number| !number.removed);
    let policy_of = |queue| {
        let queue = cx.router.queues().get(queue).filter(|queue| !queue.removed)?;
        RecordingPolicy::parse(&queue.policy.document.recording)
    };
    // The members of a queue with `never` are not recorded during a warm transfer either.
    let never = call.other_queue().and_then(policy_of).filter(|it| *it == RecordingPolicy::Never);
    let direction = cx.centre.recording.as_ref().and_then(|defaults| {
        RecordingPolicy::parse(match call.recording_direction() {
            CallDirection::Inbound | CallDirection::Unspecified => &defaults.inbound,
            CallDirection::Outbound => &defaults.outbound,
            CallDirection::Internal => &defaults.internal,
        })
    });
    CallPolicies {
        number: number.and_then(|number| RecordingPolicy::parse(&number.policy.recording)),
        queue: never.or_else(|| AgentHooks::settings_queue(cx, call).and_then(policy_of)),
        direction,
    }
}

impl Call {
    /// Returns the direction whose policy applies. An internal call counts as outbound once it has
    /// been transferred to an external party.
    pub(super) fn recording_direction(&self) -> CallDirection {
        let has_external_party = match &self.state {
            CallState::Talking(conversation) => {
                self.calling_agent.is_none()
                    || matches!(conversation.party, ConnectedParty::External(_))
            }
            _ => self.calling_agent.is_none() && !self.parts.is_empty(),
        };
        match self.timeline.as_ref().map(|timeline| timeline.direction()).unwrap_or_default() {
            CallDirection::Internal if has_external_party => CallDirection::Outbound,
            direction => direction,
        }
    }

    /// Returns the parties that have answered the call, with their legs: the party of the
    /// conversation, and the consulted parties.
    pub(super) fn answered_parties(&self) -> impl Iterator<Item = (&ConnectedParty, u32)> {
        let consulted = self.consultation().into_iter().flat_map(Consultation::answered_legs);
        self.conversation().map(|it| (&it.party, it.leg)).into_iter().chain(consulted)
    }

    /// Returns the agents who talk in the call, with their legs. They may dial recording star codes.
    pub(super) fn agent_legs(&self) -> impl Iterator<Item = (AgentKey, u32)> {
        let answered =
            self.answered_parties().filter_map(|(party, leg)| Some((party.agent()?, leg)));
        let calling = self.calling_agent.filter(|_| self.conversation().is_some());
        answered.chain(calling.map(|agent| (agent, self.caller_leg)))
    }

    /// Returns the agents who can be heard in the call, which excludes those who are only ringing.
    pub(crate) fn connected_agents(&self) -> impl Iterator<Item = AgentKey> {
        let answered = self.answered_parties().filter_map(|(party, _)| party.agent());
        answered.chain(self.calling_agent).chain(self.static_contact_agent)
    }
}

fn is_forbidden(call: &Call, policies: &CallPolicies) -> bool {
    // A call without a timeline began before the cluster could record, so nobody asked for consent.
    call.timeline.is_none()
        || call.recording.as_ref().is_some_and(|state| state.is_refused || state.inherits_never)
        || [policies.number, policies.queue, policies.direction]
            .contains(&Some(RecordingPolicy::Never))
}

fn decide(
    call: &Call,
    policy: Option<RecordingPolicy>,
    trigger: &'static str,
) -> RecordingDecision {
    match policy {
        None => RecordingDecision::NoPolicy,
        Some(RecordingPolicy::Never) => RecordingDecision::Forbidden,
        Some(RecordingPolicy::Always | RecordingPolicy::Mandatory) => {
            RecordingDecision::Record { trigger }
        }
        Some(RecordingPolicy::Percent(percent)) if sample_of(call) < u64::from(percent) => {
            RecordingDecision::Record { trigger }
        }
        Some(RecordingPolicy::Percent(_) | RecordingPolicy::OnDemand) => {
            RecordingDecision::OnDemand
        }
    }
}

/// Returns a number from 0 to 99 that is fixed for the call. All percentages are compared with the
/// same number, so a call that passes several of them gets no second chance.
fn sample_of(call: &Call) -> u64 {
    Rng(Rng(call.id()).next_u64() ^ call.arrived_at).next_u64() % 100
}
