//! Moves calls between gateways during a failover. It takes over (adopts) call legs from another
//! gateway, releases (yields) legs that have a new owner, and asks the cluster about legs whose
//! owner is unclear.
//!
//! The tenant's Raft shard decides which gateway owns each call. It increments the call's
//! `owner_epoch` on every move, so that commands from a previous owner are rejected.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};

use media::{AudioSources, MediaLegId};
use proto::v1::{
    self, Order, PhoneRoute, RejectionCode, command::Kind, leg_failover::PendingInvite,
};
use sip::{FailoverLegState, LegId, LocalMedia, TimestampMs};

use super::{
    CallLegPhase, LegAcceptanceStatus, LegReconciler,
    call_leg::{CallLeg, DesiredLegState},
    desired_leg_state::{desired_state, split_path},
};
use crate::shard_messages::{CommandOutcome, CommandReplyTag, CommandUrgency};

/// Number of call legs that are taken over at a time, so that a mass failover does not delay other
/// calls.
const LEGS_PER_BATCH: usize = 48;
/// Interval in milliseconds between batches of call legs that are taken over in a failover.
const BATCH_INTERVAL_MS: u64 = 10;
/// How long a phone may take to respond after its call has failed over to this gateway. After that,
/// the other parties hear music instead of silence until it responds.
const UNREACHABLE_AFTER_MS: u64 = 1_000;
/// The time for which this gateway keeps relaying a leg's audio after the leg has moved to another
/// gateway. The remote party sends its RTP here until it receives the new gateway's re-INVITE.
const YIELD_GRACE_MS: u64 = 3_000;

/// Calls that wait to fail over to this gateway, in arrival order, with the desired state of their
/// legs.
#[derive(Default)]
pub(super) struct FailoverQueue {
    calls: VecDeque<u64>,
    orders: HashMap<u64, (u32, Vec<Order>)>,
    next_ms: u64,
}

impl FailoverQueue {
    /// Adds a leg to the queue of legs to take over. If the leg is already queued, `order` replaces
    /// its desired state, but the SIP dialog state that came with the earlier order is kept.
    fn push(&mut self, tenant: u32, mut order: Order) {
        let (_, orders) = self.orders.entry(order.call).or_insert_with(|| {
            self.calls.push_back(order.call);
            (tenant, Vec::new())
        });
        match orders.iter_mut().find(|known| known.leg == order.leg) {
            Some(known) if known.revision > order.revision => {}
            Some(known) => {
                order.takeover = order.takeover.or_else(|| known.takeover.take());
                *known = order;
            }
            None => orders.push(order),
        }
    }

    pub(super) fn contains(&self, call: u64) -> bool {
        self.orders.contains_key(&call)
    }

    pub(super) fn due_ms(&self) -> Option<u64> {
        (!self.calls.is_empty()).then_some(self.next_ms)
    }

    /// Removes and returns the next batch of legs to take over. A batch holds whole calls, because
    /// their legs must move together.
    fn next_batch(&mut self, now_ms: u64) -> Vec<(u32, Order)> {
        let mut batch = Vec::new();
        if self.next_ms > now_ms {
            return batch;
        }
        while batch.len() < LEGS_PER_BATCH
            && let Some(call) = self.calls.pop_front()
        {
            let (tenant, mut orders) = self.orders.remove(&call).unwrap_or_default();
            // In a drain, registered phones come first, because the other legs wait for a browser.
            orders.sort_by_key(|order| {
                order.ways.is_empty() || !order.takeover.as_ref().is_some_and(|it| it.may_return)
            });
            batch.extend(orders.into_iter().map(|order| (tenant, order)));
        }
        self.next_ms = now_ms + BATCH_INTERVAL_MS;
        batch
    }
}

impl LegReconciler {
    /// Returns true if this instruction from the cluster is for a leg that must be taken over from
    /// another gateway.
    pub(super) fn is_failover_order(&self, order: &Order) -> bool {
        let key = MediaLegId { call: order.call, leg: order.leg };
        let is_local = self
            .legs
            .get(&key)
            .is_some_and(|leg| leg.is_active() || leg.owner_epoch >= order.tenure);
        !is_local && (order.takeover.is_some() || self.failover_queue.contains(order.call))
    }

    pub(super) fn queue_failover(&mut self, tenant: u32, order: Order) {
        self.failover_queue.push(tenant, order);
    }

    /// Takes over the next batch of calls from the failover queue, if one is due.
    pub(super) fn adopt_next_batch(&mut self, now_ms: u64) {
        for (tenant, order) in self.failover_queue.next_batch(now_ms) {
            match order.takeover {
                Some(_) => self.adopt_leg(now_ms, tenant, order),
                None => self.apply_order_for_unknown_leg(now_ms, tenant, order),
            }
        }
    }

    fn adopt_leg(&mut self, now_ms: u64, tenant: u32, order: Order) {
        let key = MediaLegId { call: order.call, leg: order.leg };
        let id = LegId { tenant, call: key.call, leg: key.leg };
        let Order {
            revision,
            tenure: owner_epoch,
            want: Some(desired),
            takeover: Some(takeover),
            ways: routes,
            call_recording,
            recording_control,
            ..
        } = order
        else {
            return;
        };

        // Rebuild the leg from the order alone, because the previous gateway cannot be asked.
        self.config.metrics.failovers.inc();
        let own_flow = self.returns.take_yielded_flow(key);
        let phase =
            if takeover.rang.is_some() { CallLegPhase::Ringing } else { CallLegPhase::Answered };
        let leg = self.insert_leg(key, tenant, LegAcceptanceStatus::Accepted, phase);
        leg.revision = revision;
        leg.owner_epoch = owner_epoch;
        leg.is_agent_phone = !routes.is_empty();
        self.update_call_recording(key, tenant, call_recording);
        self.adopt_recording_control(now_ms, key, recording_control);
        self.update_bot(key, &desired);
        self.update_recognition(key, &desired);
        self.update_machine_detection(key, &desired);
        self.update_media_timeout(key, &desired);

        let resolve_prompts = |language: &str, parts: &[String]| {
            self.config.prompts.resolve_parts(&self.view, tenant, language, parts)
        };
        let desired = desired_state(key.call, desired, resolve_prompts);
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.desired = Some(desired);
        }

        let suppression = takeover.silence_suppression();
        // A leg that was still ringing has no saved dialog. Rebuild its INVITE only to cancel it.
        // That INVITE is never sent, so its SDP names the discard port.
        if let Some(rang) = takeover.rang {
            let placeholder_media =
                LocalMedia { address: self.config.rtp_ip, port: 9, crypto: None };
            let invite = match rang {
                PendingInvite::Ring(ring) => self.ring_invite(ring, placeholder_media),
                PendingInvite::Dial(mut dial) => {
                    self.view.replace_foreign_caller_id(&mut dial, tenant);
                    self.first_route_invite(now_ms, key, tenant, &dial, placeholder_media)
                }
            };
            let reason = match self.is_completed_elsewhere(key) {
                true => sip::COMPLETED_ELSEWHERE,
                false => (0, "taken over"),
            };
            return self.endpoint.cancel_foreign_invite(
                TimestampMs(now_ms),
                id,
                invite,
                &takeover.former_sip,
                reason,
            );
        }

        let adopted = self.endpoint.adopt(TimestampMs(now_ms), id, &takeover.passport);
        if adopted.is_ok() {
            self.adopt_trunk(now_ms, id);
        }
        match adopted {
            Ok(FailoverLegState::Incoming) => self.set_phase(key, CallLegPhase::Offered),
            // The other party still sends its RTP to the previous gateway, until a re-INVITE moves
            // it.
            Ok(FailoverLegState::Established) => {
                if let Some(flow) = own_flow {
                    self.endpoint.resume_flow(id, flow);
                }
                if takeover.may_return {
                    self.return_unless_reached(now_ms, id);
                }
                self.anchor_media(now_ms, key, id, takeover.may_return);
                self.resume_audio_checks(key, suppression);
                self.set_phone_routes(now_ms, id, routes);
                self.reachability_deadlines.push_back((now_ms + UNREACHABLE_AFTER_MS, key));
            }
            Err(error) => {
                tracing::warn!(call = format!("{:016x}", key.call), leg = key.leg, %error, "call leg failover failed");
                self.config.metrics.legs_lost.inc();
                return self.on_leg_ended(key, v1::EndCause::Lost, 0);
            }
        }

        self.reconcile(now_ms, key);
    }

    /// Tells the SIP endpoint where an agent's phone is currently registered, so that it can try
    /// those addresses for requests on this leg. Each route is a Contact URI and a Path header.
    pub(super) fn set_phone_routes(&mut self, now_ms: u64, id: LegId, routes: Vec<PhoneRoute>) {
        if !routes.is_empty() {
            let routes: Vec<_> =
                routes.into_iter().map(|route| (route.contact, split_path(&route.path))).collect();
            self.endpoint.offer_contacts(TimestampMs(now_ms), id, &routes);
        }
    }

    /// Plays music to the parties who are bridged with a leg that has not responded in time after a
    /// failover.
    pub(super) fn mark_unreachable_legs(&mut self, now_ms: u64) {
        while let Some(&(until_ms, key)) = self.reachability_deadlines.front()
            && until_ms <= now_ms
        {
            self.reachability_deadlines.pop_front();
            let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active() && !leg.reached)
            else {
                continue;
            };
            leg.unreachable = true;

            let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
            if let Some((trunk, flow)) = self.endpoint.trunk(id).zip(self.endpoint.flow(id)) {
                tracing::warn!(
                    call = format!("{:016x}", key.call),
                    trunk = &**trunk,
                    address = %flow.remote,
                    transport = flow.transport.via_name(),
                    "the trunk has not accepted the re-INVITE of a call that failed over; still trying"
                );
            }
            self.reconcile_bridged_legs(now_ms, key);
        }
    }

    /// Marks a leg's remote party as reachable and restores the audio of the other parties.
    pub(super) fn mark_reachable(&mut self, now_ms: u64, key: MediaLegId) {
        let Some(leg) = self.legs.get_mut(&key) else { return };
        leg.reached = true;
        let was_awaited = leg.details.as_mut().is_some_and(|it| std::mem::take(&mut it.is_awaited));
        if std::mem::take(&mut leg.unreachable) {
            self.reconcile_bridged_legs(now_ms, key);
        }
        if was_awaited {
            self.watch_audio(key);
        }
    }

    /// Marks a WebRTC leg as unreachable after an RTP timeout. A browser sends RTP for as long as
    /// its page is open, so the timeout means that it is gone. The other parties hear music until
    /// it reconnects.
    pub(super) fn mark_browser_unreachable(&mut self, now_ms: u64, id: LegId) {
        let is_browser = self.endpoint.remote_media(id).is_some_and(|media| media.webrtc.is_some());
        let key = MediaLegId { call: id.call, leg: id.leg };
        if let Some(leg) = self.legs.get_mut(&key).filter(|leg| is_browser && !leg.unreachable) {
            leg.unreachable = true;
            self.reconcile_bridged_legs(now_ms, key);
        }
    }

    /// Reconciles the legs that are bridged with this leg, after its reachability has changed.
    fn reconcile_bridged_legs(&mut self, now_ms: u64, key: MediaLegId) {
        let sources =
            self.legs.get(&key).map(|leg| Arc::clone(&leg.audio_sources)).unwrap_or_default();
        sources.legs.iter().for_each(|other| self.reconcile(now_ms, *other));
    }

    /// Redirects the RTP of a leg to this gateway after a failover, by sending a re-INVITE. Audio
    /// towards the remote party starts immediately, because its address is known from the saved SIP
    /// dialog state.
    pub(super) fn anchor_media(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        id: LegId,
        may_return: bool,
    ) {
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.answered = true;
            if matches!(leg.desired, Some(DesiredLegState::Gone { .. })) {
                return;
            }
        }
        let Some(media) = self.open_rtp_port(key) else {
            if may_return {
                return self.return_without_port(now_ms, id);
            }
            return self.end_leg(now_ms, key, v1::EndCause::Media, 503, "");
        };
        if may_return {
            return self.redirect_after_browser(now_ms, id, media);
        }
        self.redirect_media(now_ms, id, media);
    }

    pub(super) fn redirect_media(&mut self, now_ms: u64, id: LegId, media: LocalMedia) {
        if let Some(media) = self.endpoint.remote_media(id).cloned() {
            self.connect_media(id, &media);
        }
        // A browser may first have to reconnect its WebSocket.
        self.await_webrtc(now_ms + sip::RECONNECT_TIMEOUT_MS, id);
        if self.endpoint.reoffer(TimestampMs(now_ms), id, media).is_err() {
            self.on_leg_ended(super::sip_events::key(id), v1::EndCause::Lost, 0);
        }
    }

    /// Releases a leg that another gateway now owns. Only its audio continues, for a short time.
    pub(super) fn yield_leg(&mut self, now_ms: u64, key: MediaLegId) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active()) else { return };
        let (tenant, generation) = (leg.tenant, leg.generation);
        let id = LegId { tenant, call: key.call, leg: key.leg };
        if let Some(flow) = self.endpoint.flow(id).filter(|flow| flow.connection != 0) {
            self.returns.keep_yielded_flow(key, flow);
        }
        self.endpoint.forget_leg(id);
        self.stop_bot(key);
        self.stop_recognition(key);
        self.machine_detections.remove(&key);
        self.set_phase(key, CallLegPhase::Ended);
        self.apply_recording(key, None);
        self.config.metrics.legs_yielded.inc();
        self.yielded.push_back((now_ms + YIELD_GRACE_MS, key, generation));
    }

    /// Stops the prompts and the mix of a yielded leg that the new gateway has reached, because a party
    /// that gets two streams may keep the wrong one. A relay continues: it ends when its source moves.
    pub(super) fn stop_generating_audio(&mut self, key: MediaLegId) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.port.is_some()) else { return };
        let relay = match leg.audio_sources.legs.len() {
            1 => AudioSources { prompt: None, ..AudioSources::clone(&leg.audio_sources) },
            _ => AudioSources::default(),
        };
        self.set_audio_sources(key, &Arc::new(relay));
        self.media.announce(key, u32::MAX, &[], false);
    }

    /// Closes the legs that moved to another gateway more than `YIELD_GRACE_MS` ago.
    pub(super) fn close_yielded(&mut self, now_ms: u64) {
        while let Some(&(until_ms, key, generation)) = self.yielded.front()
            && until_ms <= now_ms
        {
            self.yielded.pop_front();
            if self.legs.get(&key).is_some_and(|leg| leg.generation == generation) {
                self.remove_leg(key);
            }
        }
    }

    /// Tells the cluster that a leg is lost, because the gateway has the leg but has received no
    /// desired state for it. The cluster's reply shows whether another gateway has taken the leg
    /// over.
    pub(super) fn report_lost(&mut self, key: MediaLegId) {
        if self.dial_standalone(self.now_ms, key.call)
            || self.emergency_calls.is_standalone(key.call)
        {
            return;
        }
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { return };
        let (tenant, owner_epoch, generation) = (leg.tenant, leg.owner_epoch, leg.generation);
        let end = v1::EndLeg {
            call: key.call,
            leg: key.leg,
            cause: v1::EndCause::Lost.into(),
            tenure: owner_epoch,
            ..v1::EndLeg::default()
        };
        let ticket = CommandReplyTag::Lost { call: key.call, leg: key.leg, generation };
        self.submit(tenant, Kind::EndLeg(end), CommandUrgency::Urgent, Some(ticket));
    }

    /// Handles the cluster's reply to `report_lost`: releases the leg if another gateway owns it,
    /// and hangs it up otherwise.
    pub(super) fn on_lost_outcome(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        generation: u32,
        outcome: &CommandOutcome,
    ) {
        if !self.legs.get(&key).is_some_and(|leg| leg.generation == generation && leg.is_active()) {
            return;
        }
        if *outcome == CommandOutcome::Rejected(RejectionCode::Stale) {
            return self.yield_leg(now_ms, key);
        }
        tracing::warn!(
            call = format!("{:016x}", key.call),
            leg = key.leg,
            "ending a call leg that the cluster has no record of"
        );
        self.config.metrics.legs_lost.inc();
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.acceptance = LegAcceptanceStatus::Unknown;
        }
        self.end_leg(now_ms, key, v1::EndCause::Lost, 503, "Unknown leg");
    }

    /// Reports as lost the calls that the cluster accepted but has sent no instruction for within
    /// `first_order_timeout_ms`.
    pub(super) fn check_first_order_deadlines(&mut self, now_ms: u64) {
        while let Some(&(until_ms, key, generation)) = self.first_order_deadlines.front()
            && until_ms <= now_ms
        {
            self.first_order_deadlines.pop_front();
            let has_no_order = |leg: &&CallLeg| {
                leg.generation == generation && leg.revision == 0 && leg.is_active()
            };
            let Some(tenant) = self.legs.get(&key).filter(has_no_order).map(|leg| leg.tenant)
            else {
                continue;
            };
            if self.uncertain_leases.contains(&tenant) {
                // The shard leader is unreachable, so it cannot have sent an instruction for the
                // call yet. Wait longer.
                self.first_order_deadlines.push_back((
                    now_ms + self.config.first_order_timeout_ms,
                    key,
                    generation,
                ));
            } else {
                self.report_lost(key);
            }
        }
    }

    /// Pauses or resumes the sending of new SIP requests in a tenant's dialogs. `uncertain` is true
    /// when this gateway has lost contact with the shard leader, because another gateway may then
    /// have taken over the calls.
    pub(crate) fn set_lease_uncertain(&mut self, tenant: u32, uncertain: bool) {
        if uncertain != self.uncertain_leases.contains(&tenant) {
            self.endpoint.set_fenced(tenant, uncertain);
            match uncertain {
                true => self.uncertain_leases.insert(tenant),
                false => self.uncertain_leases.remove(&tenant),
            };
        }
    }
}
