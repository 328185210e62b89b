//! [`CallStore`] owns a tenant's calls and their legs, and indexes them by call ID and gateway. It
//! also tracks the legs that were moved between calls, and those whose desired state must be sent
//! to a gateway. It keeps an ended call until its last leg is gone.
//!
//! A [`Call`] also carries what the IVR, campaigns and call recording store about it, so those
//! types are defined here. Their rules are in the parts.

mod call_data;
mod call_leg;
mod call_queries;
pub(crate) mod call_snapshot_format;
mod call_state;
mod call_timeline;
mod campaign_attempt;
mod consultation;
mod desk_details;
mod flow_execution;
mod ivr_snapshot_format;
mod queue_entry;
mod recording_state;
mod release_reason;
mod warm_transfer;

pub(crate) use call_data::{Call, NewCallDetails};
pub(crate) use call_leg::{
    AgentConnection, AudioMix, CALLER_LEG, CallLeg, DesiredLegState, DialDetails, PhoneRingTarget,
    PromptKind,
};
pub(crate) use call_state::{
    CallState, ConnectedParty, Conversation, Origination, PendingTransfer, RingingLeg, TransferKind,
};
#[cfg(test)]
pub(crate) use call_timeline::SEGMENTS_MAX;
pub(crate) use call_timeline::{CallTimeline, Segment, SegmentResult};
pub(crate) use campaign_attempt::{CampaignAttempt, DialStage, Dialling, campaign_name};
pub(crate) use consultation::{Consultation, ConsultationStage, ConsultedParty};
pub(crate) use desk_details::AgentNote;
pub(crate) use flow_execution::{
    CallAttributes, CallingStep, Confirmation, DialogueContext, FlowExecution, FlowVariable,
    IvrStepStage, MaskedSecret, SpeechInput, SpokenAnswer,
};
pub(crate) use queue_entry::{CallbackRequest, QueueEntry};
pub(crate) use recording_state::{
    ActiveRecording, CallRecordingState, LegControl, ManualPause, OpenSpan, RecordingRequest,
    RecordingRequirement,
};
pub(crate) use release_reason::{ReleaseReason, ending_party, miss_reason};

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::commands::{CommandRejection, RejectionCode, stale, wrong_state};
use crate::deterministic_hashers::BuildCallIdHasher;
use crate::invariants::ensure;
use crate::slab_table::{CallKey, GatewayKey, SlabKey, SlabTable, row_access};
use crate::{CallId, Name, Timestamp};
use call_leg::MovedLegOrigin;

/// All calls of a tenant, including ended calls whose legs are still being released.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallStore {
    rows: SlabTable<CallKey, Call>,
    by_id: HashMap<CallId, CallKey, BuildCallIdHasher>,
    /// The calls that each gateway handles, indexed by the gateway's position in the gateway table.
    by_gateway: Vec<BTreeSet<CallKey>>,
    /// The calls that agents have placed, by the agent's name.
    by_placer: BTreeSet<(Name, CallKey)>,
    /// Locates legs that a transfer or call pickup moved to another call. It maps the original
    /// (call ID, leg number), which the gateway still uses, to the leg's current call and number.
    moved_legs: BTreeMap<(CallId, u32), (CallKey, u32)>,
    /// Where each agent's connection last became idle, by the agent's name. An entry may be outdated.
    idle_connections: BTreeMap<Name, (CallKey, u32)>,
    /// A counter that numbers the instructions sent to gateways, so that a newer instruction for a
    /// leg can be told from an older one.
    revision: u64,
    /// The legs whose desired state must be sent to their gateways. It is empty between commands.
    changed_legs: Vec<ChangedLeg>,
    /// The call whose sides `take_control` has swapped for the current command, and its called party.
    pub(crate) swapped_for_control: Option<(CallKey, ConnectedParty)>,
}

row_access!(CallStore, CallKey, Call);

/// A call leg whose desired state must be sent to its gateway once the current command has been
/// applied.
#[derive(Clone, Copy, Debug)]
struct ChangedLeg {
    revision: u64,
    call: CallKey,
    leg: u32,
    /// True if the leg's desired state is unchanged and is only being sent to the gateway again.
    is_resend: bool,
}

impl CallStore {
    /// Builds the store from the calls in a Raft snapshot and rebuilds their indexes.
    pub(crate) fn restore(rows: SlabTable<CallKey, Call>, revision: u64) -> Self {
        let mut restored = CallStore { rows, revision, ..CallStore::default() };
        restored.rows.keys().into_iter().for_each(|key| restored.index_row(key));
        restored
    }

    pub(crate) fn get_mut(&mut self, key: CallKey) -> Option<&mut Call> {
        self.rows.get_mut(key)
    }

    pub(crate) fn begin_freeze(&mut self) {
        self.rows.begin_freeze();
    }

    pub(crate) fn read_frozen(&mut self, max: usize, write: impl FnMut(u32, &Call)) -> bool {
        self.rows.read_frozen(max, write)
    }

    pub(crate) fn insert(&mut self, call: Call) -> CallKey {
        debug_assert!(self.find(call.id).is_none(), "call IDs must be unique");
        let key = self.rows.insert(call);
        self.index_row(key);
        key
    }

    fn index_row(&mut self, key: CallKey) {
        let call = &self.rows[key];
        self.by_id.insert(call.id, key);
        self.by_placer.extend(call.placed_by.clone().map(|name| (name, key)));
        self.moved_legs.extend(moved_legs_of(key, call));
        for leg in call.legs.iter().filter(|leg| leg.idle_until().is_some()) {
            self.idle_connections.extend(leg.party.clone().map(|name| (name, (key, leg.number))));
        }
        self.calls_on_mut(call.gateway).insert(key);
    }

    /// Returns the call and the leg that keep an agent's phone connected between calls.
    pub(crate) fn idle_connection(&self, agent: &Name) -> Option<(CallKey, u32)> {
        let (key, number) = *self.idle_connections.get(agent)?;
        let leg = self.rows.get(key)?.leg(number)?;
        (leg.idle_until().is_some() && leg.party.as_ref() == Some(agent)).then_some((key, number))
    }

    /// Makes an agent's connection idle until a time, or ends its idle time.
    pub(crate) fn set_idle(&mut self, key: CallKey, number: u32, until: Option<Timestamp>) {
        let leg = self.rows[key].leg_mut(number).expect("the connection's leg exists");
        let (Some(connection), Some(agent)) = (&mut leg.connection, &leg.party) else { return };
        connection.idle_until = until;
        match until {
            Some(_) => self.idle_connections.insert(agent.clone(), (key, number)),
            None => self.idle_connections.remove(agent),
        };
    }

    /// Notes that an agent has placed a new call.
    pub(crate) fn set_placed_by(&mut self, key: CallKey, agent: Name) {
        self.by_placer.insert((agent.clone(), key));
        self.rows[key].placed_by = Some(agent);
    }

    /// Returns the calls that an agent has placed, whoever has them now.
    pub(crate) fn placed_by<'a>(&'a self, agent: &'a Name) -> impl Iterator<Item = CallKey> + 'a {
        let from = self.by_placer.range((agent.clone(), CallKey::from_slot(0))..);
        from.take_while(move |(name, _)| name == agent).map(|(_, key)| *key)
    }

    /// Removes an ended call from the state.
    pub(crate) fn remove(&mut self, key: CallKey) {
        let call = self.rows.remove(key);
        assert!(call.is_ended(), "only an ended call may be removed");
        for origin in call.legs.iter().filter_map(|leg| leg.origin.as_deref()) {
            self.moved_legs.remove(&(origin.call, origin.leg));
        }
        if let Some(agent) = call.placed_by.clone() {
            self.by_placer.remove(&(agent, key));
        }
        let indexed = self.by_id.remove(&call.id);
        debug_assert_eq!(indexed, Some(key));
        self.calls_on_mut(call.gateway).remove(&key);
    }

    /// Returns the key of the call with this ID, even if the call has ended.
    pub(crate) fn find(&self, id: CallId) -> Option<CallKey> {
        self.by_id.get(&id).copied()
    }

    pub(crate) fn call_key(&self, id: CallId) -> Result<CallKey, CommandRejection> {
        let unknown = || {
            CommandRejection::new(
                RejectionCode::UnknownCall,
                "the call does not exist or has ended",
            )
        };
        self.find(id).ok_or_else(unknown)
    }

    /// Returns the key of a call that has not ended.
    pub(crate) fn live_call_key(&self, id: CallId) -> Result<CallKey, CommandRejection> {
        let key = self.call_key(id)?;
        if self.rows[key].is_ended() {
            return wrong_state("the call has ended");
        }
        Ok(key)
    }

    /// Returns the calls that a gateway handles.
    pub(crate) fn calls_on(&self, gateway: GatewayKey) -> &BTreeSet<CallKey> {
        static NO_CALLS: BTreeSet<CallKey> = BTreeSet::new();
        self.by_gateway.get(gateway.slot() as usize).unwrap_or(&NO_CALLS)
    }

    fn calls_on_mut(&mut self, gateway: GatewayKey) -> &mut BTreeSet<CallKey> {
        let slot = gateway.slot() as usize;
        if slot >= self.by_gateway.len() {
            self.by_gateway.resize_with(slot + 1, BTreeSet::new);
        }
        &mut self.by_gateway[slot]
    }

    /// Assigns a call to a gateway without changing the call's `owner_epoch`. For a failover, use
    /// `assign_gateway`, which also makes reports from the previous gateway stale.
    pub(crate) fn set_gateway(&mut self, key: CallKey, to: GatewayKey) {
        let from = std::mem::replace(&mut self.rows[key].gateway, to);
        self.calls_on_mut(from).remove(&key);
        self.calls_on_mut(to).insert(key);
    }

    /// Assigns a call to a gateway and raises its owner epoch, which makes reports from the
    /// previous gateway stale.
    pub(crate) fn assign_gateway(&mut self, key: CallKey, to: GatewayKey) {
        let call = &mut self.rows[key];
        call.owner_epoch = call.owner_epoch.saturating_add(1);
        self.set_gateway(key, to);
    }

    /// Empties a gateway's set of calls at the start of a failover and returns those calls. They no
    /// longer count towards its load, so a restarted gateway can be chosen to take some of them
    /// back.
    ///
    /// The caller must assign each returned call to a gateway or remove it.
    pub(crate) fn begin_failover(&mut self, gateway: GatewayKey) -> BTreeSet<CallKey> {
        std::mem::take(self.calls_on_mut(gateway))
    }

    /// Adds a leg to a call and returns its number. The gateway learns of the leg only when its
    /// desired state is set.
    pub(crate) fn add_leg(&mut self, key: CallKey, party: Option<Name>, legs_max: usize) -> u32 {
        let leg = CallLeg {
            number: 0,
            party,
            answered: false,
            is_monitor: false,
            desired: DesiredLegState::Alert,
            revision: 0,
            dialog_state: Box::default(),
            previous_gateway: None,
            cancelled_invite: None,
            origin: None,
            dialled_by: None,
            connection: None,
            failovers: 0,
            quality: None,
        };
        self.insert_leg(key, leg, legs_max)
    }

    /// Adds a leg to a call and returns the leg number assigned to it. If the call already has
    /// `legs_max` legs, the oldest leg that is being hung up is removed to make room.
    fn insert_leg(&mut self, key: CallKey, mut leg: CallLeg, legs_max: usize) -> u32 {
        let legs = &self.rows[key].legs;
        if legs.len() >= legs_max
            && let Some(index) = legs.iter().position(CallLeg::is_ending)
        {
            self.remove_leg(key, index);
        }
        let call = &mut self.rows[key];
        call.legs_created += 1;
        leg.number = call.legs_created;
        debug_assert!(
            call.legs.last().is_none_or(|last| last.number < leg.number),
            "leg numbers must ascend"
        );
        if let Some(origin) = &leg.origin {
            self.moved_legs.insert((origin.call, origin.leg), (key, leg.number));
        }
        // Most calls wait with one leg, and talk with two.
        call.legs.reserve_exact(1);
        call.legs.push(leg);
        call.legs_created
    }

    /// Moves a leg to another call and returns its leg number there. If that call has another
    /// gateway, the leg must be handed over, and the previous gateway's reports become stale.
    pub(crate) fn move_leg(
        &mut self,
        from: CallKey,
        number: u32,
        to: CallKey,
        legs_max: usize,
    ) -> u32 {
        debug_assert_ne!(from, to);
        let changes_gateway = self.rows[from].gateway != self.rows[to].gateway;
        let call = &mut self.rows[from];
        let (id, owner_epoch) = (call.id, call.owner_epoch.saturating_add(changes_gateway.into()));
        let at =
            call.legs.iter().position(|leg| leg.number == number).expect("the leg to move exists");
        let mut leg = call.legs.remove(at);
        let epoch_offset = owner_epoch.cast_signed() - self.rows[to].owner_epoch.cast_signed();
        let origin = match leg.origin.take() {
            Some(origin) => {
                MovedLegOrigin { epoch_offset: origin.epoch_offset + epoch_offset, ..*origin }
            }
            None => MovedLegOrigin { call: id, leg: number, epoch_offset },
        };
        leg.origin = Some(Box::new(origin));
        self.insert_leg(to, leg, legs_max)
    }

    /// Removes a leg from its call.
    pub(crate) fn remove_leg(&mut self, key: CallKey, index: usize) -> CallLeg {
        let leg = self.rows[key].legs.remove(index);
        if let Some(origin) = &leg.origin {
            self.moved_legs.remove(&(origin.call, origin.leg));
        }
        leg
    }

    /// Removes all legs of a call whose gateway is lost.
    pub(crate) fn remove_all_legs(&mut self, key: CallKey) {
        while !self.rows[key].legs.is_empty() {
            self.remove_leg(key, 0);
        }
    }

    /// Returns the current call and leg number of a moved leg, given the ID that its gateway uses.
    pub(crate) fn moved_leg(&self, id: CallId, leg: u32) -> Option<(CallKey, u32)> {
        self.moved_legs.get(&(id, leg)).copied()
    }

    /// If a transfer or call pickup moved a leg out of the call `id`, returns the call that now
    /// holds that leg.
    pub(crate) fn joined_call(&self, id: CallId) -> Option<CallKey> {
        self.moved_legs.range((id, 0)..=(id, u32::MAX)).next().map(|(_, (key, _))| *key)
    }

    /// Sets the desired state of a leg. Only the final state is sent to the gateway, once the
    /// current command has been applied.
    pub(crate) fn set_leg_state(
        &mut self,
        key: CallKey,
        number: u32,
        desired: DesiredLegState,
        save_for_cancel: bool,
    ) {
        let leg = self.rows[key].leg_mut(number).expect("the leg whose state is set exists");
        let was_ringing = leg.is_ringing() && matches!(desired, DesiredLegState::Released { .. });
        let previous = std::mem::replace(&mut leg.desired, desired);
        if save_for_cancel && was_ringing && !leg.answered {
            leg.cancelled_invite = Some(Box::new(previous));
        }
        self.mark_changed(key, number, false);
    }

    /// Sends a leg's unchanged desired state to its gateway again, together with the current routes
    /// to the remote party.
    pub(crate) fn resend_order(&mut self, key: CallKey, number: u32) {
        self.mark_changed(key, number, true);
    }

    fn mark_changed(&mut self, call: CallKey, leg: u32, is_resend: bool) {
        let revision = self.next_revision();
        self.rows[call].leg_mut(leg).expect("the changed leg exists").revision = revision;
        self.changed_legs.push(ChangedLeg { revision, call, leg, is_resend });
    }

    /// Returns the legs whose desired state must be sent to a gateway after the current command, in
    /// the order of their last change. The boolean is true if the state is unchanged and is only
    /// being resent.
    pub(crate) fn changed_legs(&self) -> impl Iterator<Item = (&Call, &CallLeg, bool)> {
        debug_assert!(self.changed_legs.is_sorted_by_key(|changed| changed.revision));
        self.changed_legs.iter().filter_map(|changed| {
            let call = self.rows.get(changed.call)?;
            // Skip outdated entries. The revision no longer matches if the leg has changed again or
            // has been replaced by another leg.
            let leg = call.leg(changed.leg).filter(|leg| leg.revision == changed.revision)?;
            Some((call, leg, changed.is_resend))
        })
    }

    /// Returns the calls with a leg that the current command has changed. A call can appear several
    /// times, and may have been removed.
    pub(crate) fn calls_with_changed_legs(&self) -> impl Iterator<Item = CallKey> {
        self.changed_legs.iter().map(|changed| changed.call)
    }

    pub(crate) fn clear_changed_legs(&mut self) {
        self.changed_legs.clear();
    }

    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    pub(crate) fn next_revision(&mut self) -> u64 {
        self.revision += 1;
        self.revision
    }

    /// Verifies that the indexes by call ID, gateway and moved leg match the stored calls.
    pub(crate) fn check_indexes(&self) -> Result<(), String> {
        ensure!(self.changed_legs.is_empty(), "the scratch buffer is not empty");
        ensure!(self.by_id.len() == self.rows.len(), "the call ID index has the wrong size");
        let moved_legs = self.rows.iter().flat_map(|(key, call)| moved_legs_of(key, call));
        ensure!(
            self.moved_legs == moved_legs.collect(),
            "the index of legs moved from other calls is wrong"
        );
        let placed =
            self.rows.iter().filter_map(|(key, call)| Some((call.placed_by.clone()?, key)));
        ensure!(self.by_placer == placed.collect(), "the index of placed calls is wrong");
        for (key, call) in self.rows.iter() {
            let id = call.id;
            ensure!(self.find(id) == Some(key), "call {id}: the ID index entry is wrong");
            for leg in call.legs.iter().filter(|leg| leg.idle_until().is_some()) {
                let indexed = leg.party.as_ref().and_then(|agent| self.idle_connection(agent));
                let is_right = leg.is_released() && indexed == Some((key, leg.number));
                ensure!(is_right, "call {id}: an idle connection is in use or not indexed");
            }
            ensure!(
                self.calls_on(call.gateway).contains(&key),
                "call {id}: missing from its gateway's call list"
            );
        }
        let listed: usize = self.by_gateway.iter().map(BTreeSet::len).sum();
        ensure!(listed == self.rows.len(), "gateways list {listed} calls");
        Ok(())
    }

    /// Finds the leg that a gateway refers to by call ID and leg number, even if it has since moved
    /// to another call. Returns a stale error if `owner_epoch` shows that another gateway has taken
    /// over the call.
    pub(crate) fn resolve_leg(
        &self,
        id: CallId,
        leg: u32,
        owner_epoch: u32,
    ) -> Result<(CallKey, u32), CommandRejection> {
        let (key, leg) = match self.moved_leg(id, leg) {
            Some(moved) => moved,
            None => (self.call_key(id)?, leg),
        };
        let call = &self[key];
        let current_epoch =
            call.leg(leg).map_or(call.owner_epoch(), |leg| call.gateway_leg_id(leg).2);
        if owner_epoch != 0 && owner_epoch != current_epoch {
            return stale("another gateway has taken over the call");
        }
        call.leg(leg).ok_or_else(unknown_leg)?;
        Ok((key, leg))
    }

    pub(crate) fn drop_call_without_legs(&mut self, key: CallKey) {
        if self.get(key).is_some_and(|call| call.legs().is_empty() && call.is_ended()) {
            self.remove(key);
        }
    }
}

/// Returns a call's entries in the index of moved legs.
fn moved_legs_of(
    key: CallKey,
    call: &Call,
) -> impl Iterator<Item = ((CallId, u32), (CallKey, u32))> {
    call.legs.iter().filter_map(move |leg| {
        let origin = leg.origin.as_deref()?;
        Some(((origin.call, origin.leg), (key, leg.number)))
    })
}

pub(crate) fn unknown_leg() -> CommandRejection {
    CommandRejection::new(RejectionCode::UnknownLeg, "the call leg does not exist or has ended")
}
