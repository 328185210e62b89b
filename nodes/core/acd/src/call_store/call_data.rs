//! The stored data of a call.

use cluster_version::Feature;
use core_types::v1::play_audio::Announcement;

use super::desk_details::DeskDetails;
use super::warm_transfer::WarmTransfer;
use super::{
    CALLER_LEG, CallAttributes, CallLeg, CallRecordingState, CallState, CallTimeline,
    CampaignAttempt, ConnectedParty, Consultation, FlowExecution, QueueEntry,
};
use crate::commands::DiversionInfo;
use crate::slab_table::{AgentKey, GatewayKey, QueueKey};
use crate::state_machine_output::{CallPart, CallRecord};
use crate::{CallId, Name, Timestamp};

#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(super) id: CallId,
    /// The gateway that handles all legs of the call. While the call waits for a failover, this is
    /// still the lost gateway.
    pub(super) gateway: GatewayKey,
    /// A fencing counter that starts at 1 and increases whenever the call moves to another gateway.
    /// Gateway reports with another value are rejected as stale.
    pub(super) owner_epoch: u32,
    /// The time since which the call has had no gateway. Its other deadlines are suspended
    /// meanwhile.
    pub(crate) orphaned_since: Option<Timestamp>,
    /// When an orphaned call fails over, unless its own gateway has returned by then.
    pub(crate) adopted_at: Option<Timestamp>,
    pub(crate) number: Name,
    pub(super) caller: Name,
    /// The caller ID in E.164 form, if the gateway could normalise it.
    pub(crate) caller_e164: Option<Name>,
    pub(crate) caller_name: Name,
    pub(crate) trace: Option<Name>,
    pub(crate) arrived_at: Timestamp,
    /// The number of times that the call was offered to agents.
    pub(crate) offer_count: u32,
    pub(super) legs_created: u32,
    /// The leg number of the caller. It is normally 1, but differs if, for example, the caller was
    /// called back on a new leg.
    pub(crate) caller_leg: u32,
    /// The call's legs, sorted by number.
    pub(super) legs: Vec<CallLeg>,
    pub(crate) state: CallState,
    /// The call's current or most recent queue entry, or `None` if it never joined a queue.
    pub(super) queue_entry: Option<Box<QueueEntry>>,
    /// The warm transfer to a queue that is in progress, if any.
    pub(crate) warm_transfer: Option<Box<WarmTransfer>>,
    /// The finished conversations of the call.
    pub(crate) parts: Vec<CallPart>,
    /// The number of forwards and transfers so far.
    pub(crate) hops: u8,
    /// The agents or numbers from which the call has been forwarded. The list is sent as the
    /// diversion history when the next target is rung.
    pub(crate) history: Box<[String]>,
    /// The reason for the most recent diversion.
    pub(crate) diverted: DiversionInfo,
    /// True if the last diversion led to an agent's mobile, which counts towards their outbound limits.
    pub(crate) is_forwarded_to_mobile: bool,
    /// The milliseconds waited in earlier queues.
    pub(crate) waited_ms: u64,
    /// The most recent announcement for the caller. Its sequence number is 0 if there was none.
    pub(crate) announcement: Announcement,
    pub(crate) called_back: bool,
    /// If the call arrived outside business hours, the name of the schedule according to which the
    /// queue was closed.
    pub(crate) closed_by: Option<Name>,
    /// The caller's region.
    pub(crate) region: Option<Name>,
    /// The agent who placed the call, or `None` for a customer's call.
    pub(crate) placed_by: Option<Name>,
    /// True if the gateway may have dialled this emergency call alone. It would then ignore all orders,
    /// so the call must stay on it (ADR 0157).
    pub(crate) may_be_standalone: bool,
    /// True if a test caller placed the call, which otherwise counts as a customer's.
    pub(crate) is_test_call: bool,
    /// The agent who is in the caller's role, if an agent placed this call from their phone.
    pub(crate) calling_agent: Option<AgentKey>,
    /// The agent whose static SIP contact sent this call over a trunk. That agent is busy, but the
    /// call has none of their permissions, because it was not authenticated.
    pub(crate) static_contact_agent: Option<AgentKey>,
    /// The call's position in an IVR flow, which may be a queue's `while_waiting` flow.
    pub(crate) execution: Option<Box<FlowExecution>>,
    /// The attributes and variables that IVR flows have set.
    pub(crate) attributes: Option<Box<CallAttributes>>,
    /// The segments and other data for the CDR. It is `None` if the call began before cluster
    /// version 14.
    pub(crate) timeline: Option<Box<CallTimeline>>,
    /// The call recording, and what flows and users have asked of it.
    pub(crate) recording: Option<Box<CallRecordingState>>,
    pub(crate) desk_details: Option<Box<DeskDetails>>,
    /// The attempt, if an outbound campaign placed the call.
    pub(crate) campaign: Option<Box<CampaignAttempt>>,
    /// The deadline of the call's pending timer.
    pub(crate) timer: Option<Timestamp>,
}

impl Call {
    /// Creates a call that has no legs yet.
    pub(crate) fn new(
        id: CallId,
        gateway: GatewayKey,
        identity: NewCallDetails,
        now: Timestamp,
    ) -> Self {
        let NewCallDetails { number, caller, caller_e164, caller_name, trace } = identity;
        Call {
            id,
            gateway,
            owner_epoch: 1,
            orphaned_since: None,
            adopted_at: None,
            number,
            caller,
            caller_e164,
            caller_name,
            trace,
            arrived_at: now,
            offer_count: 0,
            legs_created: 0,
            caller_leg: CALLER_LEG,
            legs: Vec::new(),
            state: CallState::Waiting,
            queue_entry: None,
            warm_transfer: None,
            parts: Vec::new(),
            hops: 0,
            history: Box::default(),
            diverted: DiversionInfo::Unspecified,
            is_forwarded_to_mobile: false,
            waited_ms: 0,
            announcement: Announcement::default(),
            called_back: false,
            closed_by: None,
            region: None,
            placed_by: None,
            may_be_standalone: false,
            is_test_call: false,
            calling_agent: None,
            static_contact_agent: None,
            execution: None,
            attributes: None,
            timeline: None,
            recording: None,
            desk_details: None,
            campaign: None,
            timer: None,
        }
    }

    /// Leaves leg number 1 unused in a new call that does not begin with an incoming INVITE, because
    /// that number always means the leg on which a call arrived.
    pub(crate) fn skip_caller_leg_number(&mut self) {
        debug_assert_eq!(self.legs_created, 0);
        self.legs_created = CALLER_LEG;
    }

    pub(crate) fn id(&self) -> CallId {
        self.id
    }

    pub(crate) fn gateway(&self) -> GatewayKey {
        self.gateway
    }

    pub(crate) fn owner_epoch(&self) -> u32 {
        self.owner_epoch
    }

    pub(crate) fn caller(&self) -> &Name {
        &self.caller
    }

    pub(crate) fn legs(&self) -> &[CallLeg] {
        &self.legs
    }

    #[cfg(test)]
    pub(crate) fn legs_capacity(&self) -> usize {
        self.legs.capacity()
    }

    pub(crate) fn legs_created(&self) -> u32 {
        self.legs_created
    }

    /// Returns the leg that should hear the early media of the ringing `leg`: the caller during a
    /// transfer, or the agent during a consultation or a campaign call. Otherwise returns `None`.
    pub(crate) fn early_media_listener(&self, leg: u32) -> Option<u32> {
        match &self.state {
            CallState::Transferring(_) => Some(self.caller_leg),
            CallState::Dialling(dialling) if leg == self.caller_leg => dialling.agent_leg,
            CallState::Talking(conversation) if self.is_consulted_on(leg) => Some(conversation.leg),
            _ => None,
        }
    }

    /// Returns true if this leg rings an agent rather than an external party.
    pub(crate) fn rings_an_agent(&self, leg: u32) -> bool {
        match &self.state {
            CallState::Offered(offer) => offer.ringing.iter().any(|ringing| ringing.leg == leg),
            CallState::Dialling(dialling) => dialling.rings_agent_on(leg),
            CallState::Originating(origination) => origination.legs.contains(&leg),
            CallState::Transferring(transfer) => transfer.ringing.iter().any(|(party, ringing)| {
                *ringing == leg && matches!(party, ConnectedParty::Agent(_))
            }),
            _ => self
                .consultation()
                .is_some_and(|it| it.legs.contains(&leg) && it.party.agent().is_some()),
        }
    }

    /// Returns true if the person who answers this external leg must press a key to accept the
    /// call, so that an answering machine cannot take it. This applies to an agent's external phone
    /// and when an IVR flow requests it.
    pub(crate) fn requires_confirmation(&self, leg: u32) -> bool {
        self.rings_an_agent(leg)
            || self.execution.as_deref().is_some_and(|execution| execution.requires_confirmation)
    }

    /// Adds a diversion to the call's history.
    pub(crate) fn divert(&mut self, from: String, reason: DiversionInfo, cluster_version: u32) {
        self.history = std::mem::take(&mut self.history).into_iter().chain([from]).collect();
        if Feature::DiversionReasons.is_enabled(cluster_version) {
            self.diverted = reason;
        }
    }

    /// Returns the name of the agent to whose mobile the call is forwarded.
    pub(crate) fn mobile_owner(&self) -> Option<&str> {
        self.history.last().filter(|_| self.is_forwarded_to_mobile).map(String::as_str)
    }

    pub(crate) fn leg(&self, number: u32) -> Option<&CallLeg> {
        self.legs.iter().find(|leg| leg.number == number)
    }

    pub(crate) fn leg_mut(&mut self, number: u32) -> Option<&mut CallLeg> {
        self.legs.iter_mut().find(|leg| leg.number == number)
    }

    pub(crate) fn caller_leg(&self) -> Option<&CallLeg> {
        self.leg(self.caller_leg)
    }

    pub(crate) fn queue_entry(&self) -> Option<&QueueEntry> {
        self.queue_entry.as_deref()
    }

    /// Returns the call's current or most recent queue.
    pub(crate) fn queue(&self) -> Option<QueueKey> {
        self.queue_entry().map(|entry| entry.queue)
    }

    /// Returns the queue entry if the call is currently queued.
    pub(crate) fn active_queue_entry(&self) -> Option<&QueueEntry> {
        self.queue_entry().filter(|_| self.state.is_queued())
    }

    /// Returns true if the caller has hung up and holds a queue position as a callback.
    pub(crate) fn awaits_callback(&self) -> bool {
        self.active_queue_entry().is_some_and(|entry| entry.callback.is_some())
    }

    /// Returns the (call ID, leg number, owner epoch) that identifies a leg in messages to and from
    /// its gateway. A leg that was moved here from another call keeps the identity that it had in
    /// that call.
    pub(crate) fn gateway_leg_id(&self, leg: &CallLeg) -> (CallId, u32, u32) {
        match &leg.origin {
            None => (self.id, leg.number, self.owner_epoch),
            Some(origin) => (
                origin.call,
                origin.leg,
                self.owner_epoch.saturating_add_signed(origin.epoch_offset),
            ),
        }
    }

    /// Returns the agents who are ringing, reserved or connected for this call.
    pub(crate) fn assigned_agents(&self) -> impl Iterator<Item = AgentKey> {
        let (mut ringing, mut targets, mut called, mut conversation) =
            (&[][..], &[][..], None, None);
        match &self.state {
            CallState::Offered(offer) => ringing = &offer.ringing,
            CallState::CallingBack { agent, .. } => called = Some(*agent),
            CallState::Dialling(dialling) => called = dialling.agent,
            CallState::Transferring(transfer) => targets = &transfer.ringing,
            CallState::Talking(talking) => conversation = Some(talking),
            CallState::InFlow
            | CallState::Waiting
            | CallState::ExternalRouting { .. }
            | CallState::Originating(_)
            | CallState::FinalPrompt { .. }
            | CallState::Ended { .. } => {}
        }
        let consulted = conversation.and_then(|it| it.consultation.as_deref());
        let parties = targets
            .iter()
            .map(|(party, _)| party)
            .chain(conversation.map(|conversation| &conversation.party))
            .chain(consulted.into_iter().flat_map(Consultation::parties));
        let agents = parties.filter_map(ConnectedParty::agent);
        let calling = self.calling_agent.into_iter().chain(self.static_contact_agent);
        let first = calling.filter(|_| !self.is_ended()).chain(called).chain(self.waiting_agent());
        first.chain(ringing.iter().map(|ringing| ringing.agent)).chain(agents)
    }

    /// Returns true if this agent is on the caller's side of the call.
    pub(crate) fn is_from(&self, agent: AgentKey) -> bool {
        self.calling_agent == Some(agent) || self.static_contact_agent == Some(agent)
    }

    /// Returns true if the agent cannot answer the call, because they are on its calling side.
    pub(crate) fn has_as_caller(&self, agent: AgentKey) -> bool {
        self.is_from(agent) || self.waiting_agent() == Some(agent)
    }

    /// Returns the complete CDR, given the one that the call's `Ended` state holds.
    pub(crate) fn with_timeline(&self, record: &CallRecord) -> CallRecord {
        let mut record = record.clone();
        if let Some(timeline) = &self.timeline {
            timeline.add_to(&mut record);
        }
        record
    }

    pub(crate) fn is_ended(&self) -> bool {
        matches!(self.state, CallState::Ended { .. })
    }
}

/// The dialled number, caller ID and trace context of a new call.
#[derive(Clone)]
pub(crate) struct NewCallDetails {
    pub(crate) number: Name,
    pub(crate) caller: Name,
    pub(crate) caller_e164: Option<Name>,
    pub(crate) caller_name: Name,
    pub(crate) trace: Option<Name>,
}
