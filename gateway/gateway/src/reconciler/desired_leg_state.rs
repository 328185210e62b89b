//! Applies leg orders, in which the cluster states the desired state of a call leg, such as
//! ringing, hearing a prompt or hung up. Each order is compared with the leg's actual state, so
//! applying it twice has no further effect.

use std::sync::Arc;

use media::{AudioSources, MediaLegId};
use proto::v1::{self, Order, order::LegInstruction};
use sip::{Codec, InviteParams, LegId, LocalMedia, TimestampMs};

use crate::trunk_config::srtp_mode;

use super::{
    CallLegPhase, GatewayDrainState, LegAcceptanceStatus, LegReconciler,
    call_leg::{CallLeg, DesiredLegState, LegAnnouncement},
    outbound_calls::auto_answer_headers,
};

/// SIP header that names the queue of a call that is offered to an agent.
const QUEUE_HEADER: &str = "X-Cordboard-Queue";
/// The reason that the cluster gives when it hangs up a leg whose transfer it has accepted.
const TRANSFERRED: &str = "transferred";
/// The reason that the cluster gives when it hangs up a leg because another phone took the call.
const ANSWERED_ELSEWHERE: &str = "answered elsewhere";
/// The reason that the cluster gives when it rejects a call because the agent exceeded the outbound
/// call limit.
const OUTBOUND_LIMIT_REACHED: &str = "the agent has too many calls out";
/// Number of the caller's leg, which is the first leg of every call.
pub(super) const CALLER_LEG: u32 = 1;

impl LegReconciler {
    /// Starts a full resync, in which the shard leader resends the desired state of all of the
    /// tenant's legs on this gateway.
    pub(crate) fn on_sync_started(&mut self, tenant: u32) {
        *self.sync_epochs.entry(tenant).or_insert(0) += 1;
    }

    pub(crate) fn apply_orders(&mut self, now_ms: u64, tenant: u32, orders: Vec<Order>) {
        self.now_ms = now_ms;
        for order in orders {
            self.config.metrics.orders.inc();
            self.config.sip_trace.record_order(&order);
            self.apply_order(now_ms, tenant, order);
        }
        self.process_effects(now_ms);
    }

    /// Called when the shard leader has finished resending the desired state of all of a tenant's
    /// legs. Any local leg that it left out is reported as lost, because the cluster has either
    /// forgotten the leg or given it to another gateway.
    pub(crate) fn on_sync_completed(&mut self, now_ms: u64, tenant: u32) {
        let epoch = self.sync_epoch(tenant);
        let lost: Vec<_> = self
            .legs
            .iter()
            .filter(|(_, leg)| leg.tenant == tenant && leg.sync_epoch != epoch && leg.is_active())
            .filter(|(_, leg)| leg.acceptance != LegAcceptanceStatus::Pending)
            .map(|(key, _)| *key)
            .collect();
        for key in lost {
            self.report_lost(key);
        }
        self.process_effects(now_ms);
    }

    fn apply_order(&mut self, now_ms: u64, tenant: u32, order: Order) {
        let key = MediaLegId { call: order.call, leg: order.leg };
        if self.overrules_order(now_ms, tenant, &order) {
            return;
        }

        // A failover is queued, so that adopting many legs does not delay other calls.
        if self.is_failover_order(&order) {
            return self.queue_failover(tenant, order);
        }

        // Record that the cluster still knows the leg, even if this order is ignored below.
        let id = LegId { tenant, call: key.call, leg: key.leg };
        let epoch = self.sync_epoch(tenant);
        let Some(leg) = self.legs.get_mut(&key) else {
            return self.apply_order_for_unknown_leg(now_ms, tenant, order);
        };
        leg.sync_epoch = epoch;

        // Ignore an instruction that comes from another tenant or is older than the one already
        // applied.
        if leg.tenant != tenant || order.revision < leg.revision {
            return;
        }

        // The leg has ended, so ignore its desired state. Still take the latest addresses of the
        // agent's phone, because a BYE may be waiting to be delivered to it.
        if !leg.is_active() {
            if matches!(order.want, Some(LegInstruction::Yield(it)) if it.is_reached) {
                self.stop_generating_audio(key);
            }
            return self.set_phone_routes(now_ms, id, order.ways);
        }

        // An order proves that the call is committed, even if the reply to `OfferCall` is still on
        // its way.
        if leg.acceptance == LegAcceptanceStatus::Pending {
            self.endpoint.mark_committed(id);
        }
        leg.revision = order.revision;
        leg.is_agent_phone |= !order.ways.is_empty();
        leg.acceptance = LegAcceptanceStatus::Accepted;

        // Another gateway owns the leg now, so the rest of the order is not for this one.
        if matches!(order.want, Some(LegInstruction::Yield(_))) {
            return self.yield_leg(now_ms, key);
        }

        leg.owner_epoch = leg.owner_epoch.max(order.tenure);
        self.log_routing_refusal(key, &order);
        self.update_call_recording(key, tenant, order.call_recording);
        self.update_recording_control(key, order.recording_control);
        self.set_phone_routes(now_ms, id, order.ways);
        if let Some(LegInstruction::Dial(dial)) = &order.want {
            self.set_early_media_listener(now_ms, id, dial.heard_by);
        }
        if let Some(desired) = &order.want {
            self.update_bot(key, desired);
            self.update_recognition(key, desired);
            self.update_machine_detection(key, desired);
            self.update_media_timeout(key, desired);
        }

        // Store the desired state, because the leg may reach it only after a later SIP or media
        // event.
        let (Some(leg), Some(desired)) = (self.legs.get_mut(&key), order.want) else { return };
        let resolve_prompts = |language: &str, parts: &[String]| {
            self.config.prompts.resolve_parts(&self.view, tenant, language, parts)
        };
        leg.desired = Some(desired_state(key.call, desired, resolve_prompts));
        self.reconcile(now_ms, key);
        self.play_recording_announcement(key, tenant);
    }

    /// Handles a desired state for a call leg that this gateway does not have. If the cluster wants
    /// to ring an agent or dial a number, the leg is created. A leg that should already exist, but
    /// was lost in a restart for example, is reported to the cluster as lost.
    pub(super) fn apply_order_for_unknown_leg(&mut self, now_ms: u64, tenant: u32, order: Order) {
        let key = MediaLegId { call: order.call, leg: order.leg };
        match order.want {
            Some(LegInstruction::Ring(ring)) => {
                self.insert_outgoing_leg(key, tenant, order.revision, order.tenure);
                self.update_call_recording(key, tenant, order.call_recording);
                self.ring(now_ms, key, tenant, ring);
            }

            Some(LegInstruction::Dial(mut dial)) => {
                if self.view.replace_foreign_caller_id(&mut dial, tenant) {
                    tracing::warn!(
                        call = format!("{:016x}", key.call),
                        tenant,
                        "the call does not present its caller ID, which is another tenant's number"
                    );
                }
                self.insert_outgoing_leg(key, tenant, order.revision, order.tenure);
                self.update_call_recording(key, tenant, order.call_recording);
                self.dial(now_ms, key, tenant, &dial);
            }

            // The cluster hands this call leg to another gateway, but the leg does not exist here,
            // so there is nothing to release.
            Some(LegInstruction::Yield(_)) | None => {}

            // Insert the lost leg only to end it, which reports it in the same way as any other
            // leg.
            Some(_) => {
                self.config.metrics.legs_lost.inc();
                let leg = self.insert_leg(
                    key,
                    tenant,
                    LegAcceptanceStatus::Accepted,
                    CallLegPhase::Answered,
                );
                leg.revision = order.revision;
                leg.owner_epoch = order.tenure;
                self.on_leg_ended(key, v1::EndCause::Lost, 0);
            }
        }
    }

    /// Creates a leg for which this gateway is about to send an INVITE.
    fn insert_outgoing_leg(
        &mut self,
        key: MediaLegId,
        tenant: u32,
        revision: u64,
        owner_epoch: u32,
    ) {
        let leg =
            self.insert_leg(key, tenant, LegAcceptanceStatus::Accepted, CallLegPhase::Ringing);
        leg.revision = revision;
        leg.owner_epoch = owner_epoch;
        leg.desired = Some(DesiredLegState::Ring);
    }

    fn ring(&mut self, now_ms: u64, key: MediaLegId, tenant: u32, ring: v1::RingPhone) {
        if ring.reserve_trunk_channel && !self.reserve_trunk_channel(now_ms, key, &ring.number) {
            return;
        }
        if !self.may_ring(key, false) {
            return;
        }
        let id = LegId { tenant, call: key.call, leg: key.leg };
        let Some(media) = self.open_rtp_port(key) else {
            return self.on_leg_ended(key, v1::EndCause::Media, 0);
        };
        let mut invite = self.ring_invite(ring, media);
        let caller = self.endpoint.remote_media(LegId { leg: CALLER_LEG, ..id });
        invite.bridged_codec = caller.map(|media| media.codec);
        invite.codecs = codecs_for(invite.bridged_codec);
        self.endpoint.invite(TimestampMs(now_ms), id, invite);
    }

    /// Returns true if an outbound leg may ring. Otherwise ends the leg.
    pub(super) fn may_ring(&mut self, key: MediaLegId, emergency: bool) -> bool {
        // A caller who cannot leave a draining gateway yet must still be able to reach an agent.
        let caller = self.legs.get(&MediaLegId { leg: CALLER_LEG, ..key });
        let has_caller = key.leg != CALLER_LEG && caller.is_some_and(CallLeg::is_active);
        let is_closed = self.drain_state != GatewayDrainState::Serving && !has_caller;
        if (is_closed || self.legs.len() > self.config.legs_max) && !emergency {
            self.on_leg_ended(key, v1::EndCause::Unreachable, 503);
            return false;
        }
        // Do not ring a phone for a caller who has already hung up. The cluster may not know that
        // yet, for example during a leader election. A first leg that ended because of a transfer,
        // or at the cluster's request, does not count as a hang-up.
        let has_hung_up = |caller: &CallLeg| {
            !caller.is_active()
                && !caller.referring
                && !matches!(caller.desired, Some(DesiredLegState::Gone { .. }))
        };
        let ended = self.legs.get(&MediaLegId { leg: CALLER_LEG, ..key }).is_some_and(has_hung_up);
        if ended {
            // The order shows that the shard has accepted the call. It must learn of the caller's end first,
            // or it would pause the agent as unreachable.
            self.settle_refused_offer(MediaLegId { leg: CALLER_LEG, ..key }, true);
            self.on_leg_ended(key, v1::EndCause::Ordered, 0);
        }
        !ended
    }

    /// Builds the INVITE that rings an agent's phone.
    pub(super) fn ring_invite(&self, ring: v1::RingPhone, media: LocalMedia) -> InviteParams {
        let srtp = srtp_mode(ring.srtp());
        let mut headers = vec![(QUEUE_HEADER.to_owned(), ring.queue)];
        headers.extend(auto_answer_headers(ring.auto_answer));
        InviteParams {
            srtp,
            caller: ring.caller,
            caller_name: ring.caller_name,
            number: ring.number,
            headers,
            route: split_path(&ring.path),
            replaces: ring.replaces,
            history: ring.history,
            ..InviteParams::to(&ring.contact, media)
        }
    }

    /// Moves one leg towards its desired state as far as is currently possible.
    pub(super) fn reconcile(&mut self, now_ms: u64, key: MediaLegId) {
        let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { return };
        let is_new = leg.cause.is_none();
        let tenant = leg.tenant;

        match leg.desired.clone() {
            // The INVITE was sent when the leg was created, so a ringing leg only waits.
            None | Some(DesiredLegState::Ring) => {}
            Some(DesiredLegState::Alert(prompt)) => self.alert(now_ms, key, prompt.as_ref()),

            Some(DesiredLegState::Hear(sources, announcement)) => {
                // Audio needs an answered leg. Otherwise a later event reconciles it again.
                if !self.ensure_answered(now_ms, key) {
                    return;
                }

                self.watch_audio(key);
                self.start_recognition(key, tenant);
                self.start_machine_detection(key);
                self.apply_audio_sources(key, &sources);
                self.align_webrtc_codec(key);

                if let Some(announcement) = &announcement
                    && let Some(parts) = self.playable_parts(key, announcement)
                {
                    self.media.announce(key, announcement.number, &parts, announcement.report_end);
                }
                self.apply_recording(key, announcement.as_ref().and_then(|it| it.record.as_ref()));

                // The media plane reports no end for an announcement that has nothing to play.
                if let Some(announcement) = announcement.filter(|it| it.parts.is_empty()) {
                    self.start_silence_timer(key);
                    if announcement.report_end && announcement.record.is_none() {
                        // The report follows any earlier DTMF digits, which tells the cluster that
                        // it has received them all.
                        self.on_announcement_ended(key, announcement.number, false);
                    }
                }
                self.start_bot(key);
            }

            Some(DesiredLegState::Gone { status, reason }) => {
                self.complete_refer(now_ms, key, &reason);
                // Orders are repeated, but the refusal is counted once.
                if is_new && &*reason == OUTBOUND_LIMIT_REACHED {
                    self.config.metrics.calls_out_refused.inc();
                }

                // This reason keeps a phone from listing a call that another agent took as missed
                // (RFC 3326).
                let (status, reason) = match self.is_completed_elsewhere(key) {
                    true => sip::COMPLETED_ELSEWHERE,
                    false => (status, &*reason),
                };
                self.end_leg(now_ms, key, v1::EndCause::Ordered, status, reason);
            }
        }
    }

    /// Returns true if a called leg is being hung up because another phone took the call, inside or
    /// outside this cluster.
    pub(super) fn is_completed_elsewhere(&self, key: MediaLegId) -> bool {
        let desired = self.legs.get(&key).and_then(|leg| leg.desired.as_ref());
        let caller = self.legs.get(&MediaLegId { leg: CALLER_LEG, ..key });
        matches!(desired, Some(DesiredLegState::Gone { reason, .. }) if &**reason == ANSWERED_ELSEWHERE)
            || caller.is_some_and(|caller| caller.completed_elsewhere)
    }

    /// Makes a call leg hear the audio that the cluster has requested, with two exceptions. Early
    /// media from a ringing party continues until the leg is bridged. If all the parties that the
    /// leg is bridged with are unreachable, it hears music instead of silence.
    fn apply_audio_sources(&mut self, key: MediaLegId, sources: &Arc<AudioSources>) {
        if sources.legs.is_empty() && self.hears_early_media(key) {
            return;
        }
        let is_unreachable =
            |other: &MediaLegId| self.legs.get(other).is_some_and(|leg| leg.unreachable);
        let phase = match &**sources {
            AudioSources { legs, .. } if !legs.is_empty() && legs.iter().all(is_unreachable) => {
                self.set_audio_sources(key, &Arc::new(looped_prompt(media::MUSIC)));
                Some(CallLegPhase::Listening)
            }
            AudioSources { prompt, legs, .. } => {
                self.set_audio_sources(key, sources);
                let heard = if prompt.is_some() { Some(CallLegPhase::Listening) } else { None };
                if legs.is_empty() { heard } else { Some(CallLegPhase::Joined) }
            }
        };
        phase.into_iter().for_each(|phase| self.set_phase(key, phase));
    }

    /// Sets a leg's audio sources in the media plane if they have changed.
    pub(super) fn set_audio_sources(&mut self, key: MediaLegId, sources: &Arc<AudioSources>) {
        if sources.prompt.as_deref().is_some_and(|prompt| self.config.prompts.is_loading(prompt)) {
            let meanwhile =
                AudioSources { legs: sources.legs.clone(), ..looped_prompt(media::MUSIC) };
            return self.set_audio_sources(key, &meanwhile.into());
        }
        if let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.audio_sources != *sources) {
            leg.audio_sources = Arc::clone(sources);
            self.media.set_sources(key, sources);
        }
    }

    /// Notifies the transferring phone that its REFER succeeded, before its leg is hung up.
    fn complete_refer(&mut self, now_ms: u64, key: MediaLegId, reason: &str) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.referring) else { return };
        leg.referring = false;
        // If the leg is being hung up because its transfer succeeded, tell the phone now. The
        // cluster's reply to the REFER uses another gRPC stream and may arrive too late.
        if reason == TRANSFERRED {
            let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
            // Ignore errors: the phone may have just hung up, or the REFER may already be answered.
            let _ = self.endpoint.answer_refer(TimestampMs(now_ms), id, 202);
            let _ = self.endpoint.finish_refer(TimestampMs(now_ms), id, 200);
        }
    }

    /// Answers the caller's leg if necessary, and returns true if the leg is answered. Outbound
    /// legs are answered by the remote party.
    fn ensure_answered(&mut self, now_ms: u64, key: MediaLegId) -> bool {
        let Some(leg) = self.legs.get(&key) else { return false };
        if leg.answered || key.leg != 1 {
            return leg.answered;
        }
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        let Some(media) = self.open_rtp_port(key) else {
            self.refuse_without_rtp_port(now_ms, key);
            return false;
        };
        if self.endpoint.answer(TimestampMs(now_ms), id, media).is_err() {
            self.on_leg_ended(key, v1::EndCause::Lost, 0);
            return false;
        }
        if let Some(leg) = self.legs.get_mut(&key) {
            (leg.answered, leg.answered_ms) = (true, now_ms);
        }
        if let Some(media) = self.endpoint.remote_media(id).cloned() {
            self.connect_media(id, &media);
        }
        self.set_phase(key, CallLegPhase::Answered);
        self.await_webrtc(now_ms, id);
        true
    }

    /// Opens an RTP port for a leg.
    pub(super) fn open_rtp_port(&mut self, key: MediaLegId) -> Option<LocalMedia> {
        match self.media.open(key) {
            Ok(port) => {
                let leg = self.legs.get_mut(&key)?;
                leg.port = Some(port);
                self.start_capture(key);
                self.start_ordered_pause(key);
                let crypto = self.config.srtp.then(|| self.io.generate_srtp_key()).flatten();
                Some(LocalMedia { address: self.config.rtp_ip, port, crypto })
            }
            Err(error) => {
                tracing::warn!(%error, "cannot open an RTP port for a call leg");
                self.config.metrics.media_ports_missing.inc();
                None
            }
        }
    }
}

/// Returns the codecs to offer to an agent, with the caller's codec first to avoid transcoding.
fn codecs_for(caller: Option<Codec>) -> Vec<Codec> {
    match caller {
        // An empty list selects the default SDP offer, which has both PCMU and PCMA.
        None | Some(Codec::Pcmu | Codec::Pcma) => Vec::new(),
        Some(codec) => vec![codec, Codec::Pcmu, Codec::Pcma],
    }
}

/// Splits a Path header into its values, first hop first.
pub(super) fn split_path(path: &str) -> Vec<String> {
    path.split(',').map(str::trim).filter(|hop| !hop.is_empty()).map(str::to_owned).collect()
}

/// Converts the state that the cluster has requested for a leg from protobuf to a
/// `DesiredLegState`. `resolve_prompts` takes a language and the parts of an announcement, and
/// returns the names of the audio clips to play.
pub(super) fn desired_state(
    call: u64,
    ordered: LegInstruction,
    resolve_prompts: impl Fn(&str, &[String]) -> Vec<String>,
) -> DesiredLegState {
    let resolve_prompt =
        |name: &str| resolve_prompts("", &[name.to_owned()]).pop().unwrap_or_default();
    if let Some(v1::HearAudio { prompt: looped, legs, announcement, record, .. }) =
        ordered.audio_sources()
    {
        let other = |heard: v1::SourceLeg| MediaLegId {
            call: if heard.call == 0 { call } else { heard.call },
            leg: heard.leg,
        };
        let key_sources = legs.iter().copied().filter(|it| it.passes_keys).map(other).collect();
        let legs = legs.into_iter().map(other).collect();
        let sources = AudioSources {
            legs,
            key_sources,
            ..if looped.is_empty() {
                AudioSources::default()
            } else {
                looped_prompt(&resolve_prompt(&looped))
            }
        };
        let leg_announcement = announcement.map(|announcement_order| {
            let parts = resolve_prompts(&announcement_order.language, &announcement_order.parts);
            Arc::new(LegAnnouncement {
                number: announcement_order.number,
                parts,
                report_end: announcement_order.tell,
                record,
            })
        });
        return DesiredLegState::Hear(sources.into(), leg_announcement);
    }
    match ordered {
        LegInstruction::Alert(alert) => DesiredLegState::Alert(
            Some(alert.prompt)
                .filter(|prompt| !prompt.is_empty())
                .map(|name| resolve_prompt(&name).into()),
        ),
        LegInstruction::Gone(ended) => {
            // Accept only a SIP error status (400 to 699), because it may be used to reject an
            // INVITE. Anything else becomes 480.
            let status =
                u16::try_from(ended.sip_status).ok().filter(|status| (400..700).contains(status));
            DesiredLegState::Gone { status: status.unwrap_or(480), reason: ended.reason.into() }
        }
        _ => DesiredLegState::Ring,
    }
}

/// Returns audio sources that loop one prompt.
pub(super) fn looped_prompt(name: &str) -> AudioSources {
    AudioSources { prompt: Some(name.into()), ..AudioSources::default() }
}
