//! Translates the SIP endpoint's events, such as an incoming INVITE or REGISTER, into commands for
//! the cluster and calls to the media plane.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use cluster_version::Feature;
use media::{InfoDigit, MediaLegId, RtpEndpoint, SdesKeys, WebrtcParameters};
use proto::v1::{self, command::Kind};
use sip::{
    DidAndAuthLookup as _, EndpointEffect, ForwardingParty, LegEndCause, LegId, LocalMedia,
    PendingRegisterId, RegisterOutcome, RegisteredAgent, RemoteMedia, StartLine, TimestampMs,
    TransportFlow,
};

use super::{
    CallLegPhase, GatewayDrainState, LegAcceptanceStatus, LegReconciler, StraySipMessage,
    WebrtcState, desired_leg_state::CALLER_LEG,
};
use crate::{
    dns::SipHost,
    refused_calls::RefusalReason,
    shard_messages::{CommandReplyTag, CommandUrgency},
    trunk_headers::Converted,
};

/// An incoming INVITE as reported by the SIP endpoint.
struct IncomingInvite {
    id: LegId,
    sip_call_id: String,
    number: String,
    /// The agent whose phone sent the INVITE; empty for external callers.
    agent: String,
    caller: String,
    /// The caller ID in E.164 form, if its `phone-context` determines it.
    caller_in_context: Option<String>,
    caller_name: String,
    forwarded_by: Option<Box<ForwardingParty>>,
    dialog_state: Vec<u8>,
    /// The leg that the INVITE's Replaces header identifies, when a phone picks up a call.
    replaced_leg: Option<LegId>,
    /// True if the egress policy blocks the media address in the SDP.
    media_blocked: bool,
}

/// An incoming REFER as reported by the SIP endpoint.
struct IncomingRefer {
    to: String,
    user: String,
    is_local: bool,
    /// In an attended transfer, the transferring phone's consultation call, as identified by the
    /// Replaces parameter of the REFER.
    replaces_leg: Option<LegId>,
    replaces: String,
}

/// An incoming REGISTER as reported by the SIP endpoint.
struct IncomingRegister {
    id: PendingRegisterId,
    tenant: u32,
    binding: v1::RegisterContact,
    /// True if the phone is behind NAT and is reached at the request's source address.
    behind_nat: bool,
    /// True if the source address is a proxy that other clients also use.
    proxied: bool,
}

impl LegReconciler {
    /// Handles all pending events (effects) of the SIP endpoint in order, including those that
    /// handling them causes.
    pub(super) fn process_effects(&mut self, now_ms: u64) {
        self.now_ms = now_ms;
        while let Some(effect) = self.endpoint.poll() {
            match effect {
                EndpointEffect::Send { flow, bytes } => self.send_message(now_ms, flow, bytes),

                // A new call from a trunk or a phone.
                EndpointEffect::Offered {
                    leg,
                    mut sip_call_id,
                    number,
                    agent,
                    caller,
                    caller_in_context,
                    caller_name,
                    withheld,
                    forwarded_by,
                    replaces_leg,
                    media,
                    dialog_state,
                } => {
                    // A caller who requests privacy (RFC 3323) is anonymous to agents, screens and
                    // records.
                    if withheld && reveals_number(&sip_call_id, &caller) {
                        sip_call_id.clear();
                    }
                    let (caller, caller_in_context, caller_name) = if withheld {
                        Default::default()
                    } else {
                        (caller, caller_in_context, caller_name)
                    };

                    let media_blocked =
                        media.is_some_and(|media| !self.allows_media_to(leg, &media));
                    let agent = agent.unwrap_or_default();
                    let offered = IncomingInvite {
                        id: leg,
                        sip_call_id,
                        number,
                        agent,
                        caller,
                        caller_in_context,
                        caller_name,
                        forwarded_by,
                        dialog_state,
                        media_blocked,
                        replaced_leg: replaces_leg,
                    };
                    self.on_invite(now_ms, offered);
                }

                // The progress of a leg's INVITE, and changes within its dialog.
                EndpointEffect::Resolve { leg, host, port, transport } => {
                    self.io.resolve(leg, SipHost { host, port, transport })
                }
                EndpointEffect::ExpectServer { address, host, trunk } => {
                    self.expect_server(address, host, trunk.as_deref())
                }
                EndpointEffect::EarlyMedia { leg, media } => {
                    self.on_early_media(now_ms, leg, &media)
                }
                EndpointEffect::Ringing { leg } => self.on_outbound_ringing(key(leg)),
                EndpointEffect::Answered { leg, media, dialog_state } => {
                    self.on_answered(now_ms, leg, &media, dialog_state)
                }
                EndpointEffect::Confirmed { leg, dialog_state } => {
                    self.on_confirmed(now_ms, leg, dialog_state)
                }
                EndpointEffect::MediaChanged { leg, media } => self.on_media_changed(leg, &media),
                EndpointEffect::Referred { leg, to, user, is_local, replaces_leg, replaces } => {
                    let refer = IncomingRefer { to, user, is_local, replaces_leg, replaces };
                    self.on_refer(now_ms, leg, refer);
                }
                EndpointEffect::ReferProgressed { leg, progress } => {
                    self.on_refer_progress(now_ms, leg, progress)
                }
                EndpointEffect::Redirected { leg, mut contacts } => {
                    // Drop the redirect targets that the egress policy forbids. A target without a
                    // URI scheme needs no check, because it is a number or name within this
                    // cluster.
                    contacts
                        .retain(|contact| !contact.contains(':') || self.allows_call_to(contact));
                    if let Some(leg) = self.legs.get_mut(&key(leg)) {
                        leg.redirect_contacts = Some(Box::new(contacts));
                    }
                }

                // Responses to the gateway's own REGISTER and OPTIONS requests to trunks.
                EndpointEffect::Bound { id, status, expires_seconds } => {
                    self.on_register_response(now_ms, id, status, expires_seconds)
                }
                EndpointEffect::Pinged { id, status } => {
                    self.on_options_response(now_ms, id, status)
                }

                // A message for a call that another gateway may own.
                EndpointEffect::Stray { tenant, call, flow, bytes } => {
                    self.locate_stray(StraySipMessage { tenant, call, flow, bytes })
                }

                // BLF and MWI subscriptions.
                EndpointEffect::PresenceSubscribed { id, resource } => {
                    self.io.watch_blf(id, resource)
                }
                EndpointEffect::MwiPhoneChanged { id, phone } => {
                    self.io.update_mwi_target(id, phone)
                }
                EndpointEffect::PresenceUnsubscribed { id, resource } => {
                    self.io.unwatch_blf(id, &resource)
                }

                // Other events of an existing leg.
                EndpointEffect::FlowLost { leg } => self.on_flow_lost(now_ms, leg),
                EndpointEffect::ByeFinished { leg, delivered } => {
                    self.on_hangup_completed(key(leg), delivered)
                }
                EndpointEffect::Digit { leg, digit, duration_ms, has_ended } => {
                    self.on_info_digit(
                        now_ms,
                        key(leg),
                        InfoDigit { digit, duration_ms, has_ended },
                    );
                }
                EndpointEffect::Ended { leg, cause, status } => {
                    self.on_dialog_ended(now_ms, key(leg), cause, status)
                }

                // A phone's REGISTER, which is answered when the cluster has stored the binding.
                EndpointEffect::Register {
                    id,
                    agent,
                    tenant,
                    contact,
                    legacy_contact,
                    expires_seconds,
                    path,
                    behind_nat,
                    connection_only,
                    reg_id,
                    proxied,
                } => {
                    let gateway = self.config.gateway.clone();
                    let binding = v1::RegisterContact {
                        agent,
                        contact,
                        expires_seconds,
                        gateway,
                        path,
                        flow: connection_only,
                        formerly: legacy_contact,
                        is_restored: false,
                        reg_id,
                    };
                    self.on_register(
                        now_ms,
                        IncomingRegister { id, tenant, binding, behind_nat, proxied },
                    );
                }
            }
        }
    }

    /// Ends a leg whose SIP dialog has ended, unless another trunk route can take the call.
    fn on_dialog_ended(&mut self, now_ms: u64, key: MediaLegId, cause: LegEndCause, status: u16) {
        if self.inbound.as_ref().is_some_and(|inbound| inbound.is_completed_elsewhere)
            && let Some(cancelled) = self.legs.get_mut(&key)
        {
            cancelled.completed_elsewhere = true;
        }

        self.settle_hand_back(key, cause);
        if status == 503 {
            self.log_offer_timeout(key);
        }

        // Build the report first, because trying the next route consumes the current attempt.
        let (reported_cause, reported_status) =
            self.end_to_report(key, proto_end_cause(cause), status);
        if !self.retry_on_next_route(now_ms, key, cause, status) {
            self.on_leg_ended(key, reported_cause, reported_status);
        }
    }

    /// Submits an incoming call to the cluster for routing, or rejects it if a limit or the egress
    /// policy forbids it.
    fn on_invite(&mut self, now_ms: u64, offered: IncomingInvite) {
        let IncomingInvite {
            id,
            sip_call_id,
            number,
            agent,
            caller,
            caller_in_context,
            caller_name,
            forwarded_by,
            dialog_state,
            media_blocked,
            replaced_leg,
        } = offered;
        let key = key(id);

        // An agent's phone never counts against a trunk's limits, even if it calls from the trunk's
        // address.
        let slot = if agent.is_empty() { self.reserve_inbound_slot(now_ms) } else { Ok(None) };
        let trunk_error = slot.as_ref().err().copied();

        // An emergency call is admitted even while the gateway is full or draining.
        let emergency = !agent.is_empty() && self.view.is_emergency(&number);
        let is_full = self.legs.len() >= self.config.legs_max;
        let has_capacity = self.drain_state == GatewayDrainState::Serving
            && !is_full
            && self.io.has_capacity(id.tenant);
        let is_left_to_peer = agent.is_empty()
            && self.io.has_healthier_peer()
            && self
                .inbound
                .as_ref()
                .is_some_and(|it| self.view.tries_other_gateways(it.flow.remote.ip()))
            && !self.view.is_emergency(&number);
        let admitted =
            !is_left_to_peer && !media_blocked && slot.is_ok() && (has_capacity || emergency);

        // A refused call gets a leg too, so that it is rejected and cleaned up like any other.
        let acceptance =
            if admitted { LegAcceptanceStatus::Pending } else { LegAcceptanceStatus::Unknown };
        let leg = self.insert_leg(key, id.tenant, acceptance, CallLegPhase::Offered);
        leg.trunk_slot = slot.ok().flatten();
        leg.is_agent_phone = !agent.is_empty();
        leg.details.get_or_insert_default().ladder.push(now_ms, false, "INVITE", 0);
        let generation = leg.generation;
        self.apply_trunk_dtmf_mode(id);
        self.sample_trunk_peer(now_ms, id);

        // Add the E.164 form of the external party's number, by the country of the trunk or the
        // tenant.
        let trunk_flow = self.inbound.as_ref().filter(|_| agent.is_empty()).map(|it| it.flow);
        let (number, caller_e164, dialled_e164) = if agent.is_empty() {
            let trunk = trunk_flow.and_then(|flow| self.view.trunk_of(flow.remote.ip()));
            (number, caller_in_context.or_else(|| trunk?.caller_to_e164(&caller)), None)
        } else {
            let country = self.view.countries.of_tenant(id.tenant);
            let dialled = country.and_then(|country| country.to_e164(&number));
            let did = self.view.internal_number(&number, id.tenant).filter(|_| !emergency);
            (did.unwrap_or(number), None, dialled)
        };

        let forwarded_from_withheld = forwarded_by.as_ref().is_some_and(|party| party.withheld);
        let forwarded_from = forwarded_by.map(|party| {
            let ForwardingParty { number, number_in_context, .. } = *party;
            let trunk = trunk_flow.and_then(|flow| self.view.trunk_of(flow.remote.ip()));
            number_in_context
                .or_else(|| trunk?.caller_to_e164(&number))
                .or_else(|| self.view.countries.of_tenant(id.tenant)?.to_e164(&number))
                .unwrap_or(number)
        });

        let variables =
            if agent.is_empty() { self.invite_variables() } else { Converted::default() };
        let invite = self.inbound.as_ref().and_then(|inbound| inbound.invite.as_ref());
        let is_emergency_callback =
            agent.is_empty() && invite.is_some_and(|it| sip::call_data::is_emergency_callback(it));
        if emergency && admitted {
            self.await_emergency_order(id.call, agent.clone(), number.clone());
        }

        let command = Kind::OfferCall(v1::OfferCall {
            call: id.call,
            gateway: self.config.gateway.clone(),
            incarnation: self.config.incarnation,
            number,
            caller,
            caller_name,
            passport: dialog_state,
            agent,
            emergency,
            instead_call: replaced_leg.map_or(0, |leg| leg.call),
            instead_leg: replaced_leg.map_or(0, |leg| leg.leg),
            caller_normal: caller_e164.unwrap_or_default(),
            dialled_normal: dialled_e164.unwrap_or_default(),
            source_address: trunk_flow.map(source_address).unwrap_or_default(),
            sip_call_id,
            forwarded_from: forwarded_from.unwrap_or_default(),
            forwarded_from_withheld,
            variables: variables.kept,
            is_emergency_callback,
        });

        // Keep the INVITE until the reply arrives, which may say that another gateway owns the
        // call.
        let refused_at_ms = (!emergency).then(|| now_ms + self.config.setup_wait_ms);
        let ticket = CommandReplyTag::Offer { call: id.call, generation, refused_at_ms };
        if admitted && self.submit(id.tenant, command, CommandUrgency::Urgent, Some(ticket)) {
            self.config.metrics.calls_offered.inc();
            let inbound = self
                .inbound
                .as_mut()
                .and_then(|inbound| Some((inbound.flow, inbound.invite.take()?)));
            self.pending_invites.extend(inbound.map(|invite| (key, invite)));
            return self.report_dropped_headers(id, variables.dropped);
        }

        // The call was not admitted or could not be submitted, so the cluster will never hear of
        // it.
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.acceptance = LegAcceptanceStatus::Unknown;
        }
        if self.dial_standalone(now_ms, id.call) {
            return;
        }

        self.config.metrics.calls_refused.inc_by(u64::from(!is_left_to_peer));
        let has_prompts = self.config.metrics.faults.has_prompts.load(Ordering::Relaxed);
        let reason = match trunk_error {
            _ if media_blocked => RefusalReason::MEDIA_ADDRESS,
            Some(error) => RefusalReason::of_trunk_limit(error),
            None if self.drain_state != GatewayDrainState::Serving => RefusalReason::DRAINING,
            None if is_left_to_peer && !has_prompts => RefusalReason::STARTING,
            None if is_left_to_peer => RefusalReason::FAULTY,
            None if is_full => RefusalReason::GATEWAY_FULL,
            None => RefusalReason::CLUSTER_UNAVAILABLE,
        };
        if let Some(inbound) = &mut self.inbound {
            inbound.refusal_reason = Some(reason);
        }
        let (cause, status) =
            if media_blocked { (v1::EndCause::Media, 488) } else { (v1::EndCause::Failed, 503) };
        self.end_leg(now_ms, key, cause, status, "");
    }

    /// Sends a SIP message. The egress policy applies to requests, unless they use an existing
    /// connection.
    fn send_message(&mut self, now_ms: u64, flow: TransportFlow, bytes: Bytes) {
        let start = StartLine::read(&bytes);
        if flow.connection == 0 && start.status().is_none() && !self.egress.allows(flow.remote) {
            self.config.metrics.egress_refused.inc();
            tracing::debug!("blocked a SIP request to a destination that is not allowed");
            return self.endpoint.flow_failed(TimestampMs(now_ms), flow);
        }
        self.config.metrics.sip_out(start);
        if let Some(status) = start.status().filter(|status| *status >= 400) {
            self.log_error_response(status);
        }
        self.on_message_sent(flow, &bytes);
        self.note_sip_message(true, &bytes);
        self.io.send(flow, bytes);
    }

    /// Returns true if the egress policy allows a call to a URI that a remote party supplied.
    fn allows_call_to(&self, uri: &str) -> bool {
        let allowed = is_tel(uri) || self.egress.allows_uri(uri);
        if !allowed {
            self.config.metrics.egress_refused.inc();
        }
        allowed
    }

    /// Returns true if the egress policy accepts the address in a leg's SDP.
    fn allows_media_to(&self, id: LegId, media: &RemoteMedia) -> bool {
        // The SDP address of a WebRTC peer is not checked, because its media only goes to an
        // address that ICE has verified.
        let source = self.endpoint.flow(id).map(|flow| flow.remote);
        let allowed = media.webrtc.is_some() || self.egress.allows_media(media.address, source);
        if !allowed {
            self.config.metrics.egress_refused.inc();
        }
        allowed
    }

    /// Sends the leg's audio to the remote party's SDP address if the egress policy allows it.
    pub(super) fn connect_media(&mut self, id: LegId, media: &RemoteMedia) {
        if self.allows_media_to(id, media) {
            self.media.connect(key(id), self.remote_with_webrtc(id, media), self.egress.clone());
            self.watch_audio(key(id));
        }
    }

    /// Builds the media plane's description of a leg's remote party, including its WebRTC
    /// parameters, its DTMF mode and the source of its SIP messages.
    fn remote_with_webrtc(&self, id: LegId, media: &RemoteMedia) -> RtpEndpoint {
        let webrtc =
            media.webrtc.zip(self.endpoint.ice(id)).map(|(theirs, ours)| WebrtcParameters {
                user: ours.user,
                password: ours.password,
                fingerprint: theirs.fingerprint,
                is_dtls_client: theirs.is_passive,
            });
        let dtmf_mode = self.legs.get(&key(id)).map(|leg| leg.dtmf_mode).unwrap_or_default();
        let signalling_ip = self.endpoint.flow(id).map(|flow| flow.remote.ip());
        RtpEndpoint {
            webrtc,
            dtmf_mode,
            signalling_ip,
            ..remote(media, self.endpoint.local_media(id))
        }
    }

    /// Handles the answer of an outbound leg.
    fn on_answered(&mut self, now_ms: u64, id: LegId, media: &RemoteMedia, dialog_state: Vec<u8>) {
        let key = key(id);
        if !self.allows_media_to(id, media) {
            return self.end_leg(now_ms, key, v1::EndCause::Media, 488, "");
        }
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active()) else { return };
        (leg.answered, leg.answered_ms) = (true, now_ms);
        self.on_outbound_answered(key);
        self.set_phase(key, CallLegPhase::Answered);
        self.connect_media(id, media);
        if self.await_webrtc(now_ms, id) {
            if let Some(leg) = self.legs.get_mut(&key) {
                leg.webrtc = WebrtcState::AnswerHeld;
            }
            self.submit_dialog_state(id, dialog_state, CommandUrgency::Urgent);
        } else {
            self.submit_answer(id, dialog_state);
        }
        self.connect_if_standalone(now_ms, id.call);
        self.reconcile(now_ms, key);
    }

    /// Reports to the cluster that an outbound leg has been answered.
    pub(super) fn submit_answer(&mut self, id: LegId, dialog_state: Vec<u8>) {
        let Some(leg) = self.legs.get(&key(id)) else { return };
        let (generation, owner_epoch) = (leg.generation, leg.owner_epoch);
        let command = Kind::AnswerLeg(v1::AnswerLeg {
            call: id.call,
            leg: id.leg,
            passport: dialog_state,
            tenure: owner_epoch,
            connected_ms: 0,
        });
        let connected_at_ms = self.emergency_calls.is_standalone(id.call).then_some(self.now_ms);
        let ticket =
            CommandReplyTag::Answer { call: id.call, leg: id.leg, generation, connected_at_ms };
        self.submit(id.tenant, command, CommandUrgency::Urgent, Some(ticket));
    }

    /// Sends a leg's updated SIP dialog state to the cluster, which stores it for failover. This is
    /// not urgent, so the command may be batched.
    fn on_confirmed(&mut self, now_ms: u64, id: LegId, dialog_state: Vec<u8>) {
        self.mark_reachable(now_ms, key(id));
        self.submit_dialog_state(id, dialog_state, CommandUrgency::Deferred);
        self.resume_hand_back(now_ms, id);
    }

    fn submit_dialog_state(&mut self, id: LegId, dialog_state: Vec<u8>, urgency: CommandUrgency) {
        let Some(leg) = self.legs.get(&key(id)).filter(|leg| leg.is_active()) else { return };
        let owner_epoch = leg.owner_epoch;
        let command = Kind::ConfirmLeg(v1::ConfirmLeg {
            call: id.call,
            leg: id.leg,
            passport: dialog_state,
            tenure: owner_epoch,
        });
        self.submit(id.tenant, command, urgency, None);
    }

    /// Applies a changed SDP. Reports hold and resume by an agent's phone to the cluster, which
    /// decides what the other party hears.
    fn on_media_changed(&mut self, id: LegId, media: &RemoteMedia) {
        let Some(leg) =
            self.legs.get_mut(&key(id)).filter(|leg| leg.is_active() && leg.port.is_some())
        else {
            return;
        };
        let held = matches!(
            media.direction,
            sip::MediaDirection::SendOnly | sip::MediaDirection::Inactive
        );
        let may_be_agent =
            id.leg != CALLER_LEG || Feature::AgentCalls.is_enabled(self.view.cluster_version);
        let (hold_changed, owner_epoch) =
            (held != leg.held && leg.answered && may_be_agent, leg.owner_epoch);
        leg.held = held;
        self.connect_media(id, media);
        self.align_webrtc_codec(key(id));
        if hold_changed {
            let command = Kind::HoldLeg(v1::HoldLeg {
                call: id.call,
                leg: id.leg,
                tenure: owner_epoch,
                held,
            });
            self.submit(id.tenant, command, CommandUrgency::Urgent, None);
        }
    }

    /// Submits a transfer request (REFER) from an agent's phone to the cluster.
    fn on_refer(&mut self, now_ms: u64, id: LegId, referred: IncomingRefer) {
        let IncomingRefer { to, user, is_local: ours, replaces_leg: replaced_leg, replaces } =
            referred;
        let is_forbidden = replaced_leg.is_none()
            && (self.egress.is_own(&to) || !(ours || self.allows_call_to(&to)));
        if is_forbidden || self.emergency_calls.is_standalone(id.call) {
            // Decline the transfer to a forbidden destination. This cannot fail, because the leg
            // has just sent the REFER.
            let _ = self.endpoint.answer_refer(TimestampMs(now_ms), id, 603);
            return;
        }

        let variables = self.refer_variables(id);
        self.report_dropped_headers(id, variables.dropped);
        let trunk_target = self.trunk_target(id, &user).unwrap_or_default();
        let kind = match ours || is_tel(&to) {
            true => v1::target::Kind::Number(
                self.view.internal_number(&user, id.tenant).unwrap_or(user),
            ),
            false => v1::target::Kind::Sip(to),
        };
        let Some(leg) = self.legs.get(&key(id)).filter(|leg| leg.is_active()) else { return };
        let (owner_epoch, generation) = (leg.owner_epoch, leg.generation);
        let target = Some(v1::Target { kind: Some(kind) });
        let (with_call, with_leg) = replaced_leg.map(|leg| (leg.call, leg.leg)).unwrap_or_default();
        let refer = v1::ReferLeg {
            call: id.call,
            leg: id.leg,
            tenure: owner_epoch,
            target,
            replaces,
            with_call,
            with_leg,
            variables: variables.kept,
            trunk_target,
        };

        let command = Kind::ReferLeg(refer);
        let ticket = CommandReplyTag::Refer {
            call: id.call,
            leg: id.leg,
            generation,
            requested_at_ms: self.now_ms,
        };
        let submitted = self.io.has_capacity(id.tenant)
            && self.submit(id.tenant, command, CommandUrgency::Urgent, Some(ticket));
        if let Some(leg) = self.legs.get_mut(&key(id)) {
            leg.referring = submitted;
        }
        if !submitted {
            // Rejecting the REFER cannot fail, because the leg has just sent it and still exists.
            let _ = self.endpoint.answer_refer(TimestampMs(now_ms), id, 503);
        }
    }

    fn on_register(&mut self, now_ms: u64, registering: IncomingRegister) {
        let IncomingRegister { id, tenant, binding, behind_nat: hidden, proxied } = registering;
        self.config.metrics.registrations.inc();
        let allowed = match &self.inbound {
            // Skip the egress policy check if the gateway will never connect to this contact. That
            // is the case for an unregistration, and for a phone that is called only over its own
            // connection.
            _ if binding.flow || binding.expires_seconds == 0 => true,
            Some(inbound) if hidden => self.egress.allows(inbound.flow.remote),
            _ => self.allows_call_to(first_hop(&binding)),
        };
        if !allowed {
            return self.endpoint.answer_register(
                TimestampMs(now_ms),
                id,
                RegisterOutcome::Refused,
            );
        }
        self.track_connection_registration(now_ms, tenant, &binding);
        if let Some(inbound) = self.inbound.as_ref().filter(|_| !proxied) {
            let until_ms = now_ms + u64::from(binding.expires_seconds) * 1_000;
            let phone = RegisteredAgent { agent: binding.agent.clone(), tenant };
            self.config.phones.update(now_ms, inbound.flow, (until_ms, &binding.contact), phone);
        }
        if hidden && !binding.flow {
            self.track_nat_registration(now_ms, &binding);
        }
        let submitted = self.io.has_capacity(tenant)
            && self.submit(
                tenant,
                Kind::RegisterContact(binding),
                CommandUrgency::Urgent,
                Some(CommandReplyTag::Register(id)),
            );
        if !submitted {
            self.endpoint.answer_register(TimestampMs(now_ms), id, RegisterOutcome::Unavailable);
        }
    }
}

/// Returns the URI to which requests for a registered phone are sent first. This is the first proxy
/// in its Path header (RFC 3327), or its Contact if there is no Path.
fn first_hop(binding: &v1::RegisterContact) -> &str {
    match binding.path.split(',').next() {
        Some(hop) if !hop.trim().is_empty() => hop.trim(),
        _ => &binding.contact,
    }
}

/// Formats the address from which a request came. The source port of a connection is left out,
/// because it says nothing about the sender.
fn source_address(flow: TransportFlow) -> String {
    let ip = flow.remote.ip().to_canonical();
    match flow.connection {
        0 => std::net::SocketAddr::new(ip, flow.remote.port()).to_string(),
        _ => ip.to_string(),
    }
}

fn is_tel(uri: &str) -> bool {
    uri.get(..4).is_some_and(|scheme| scheme.eq_ignore_ascii_case("tel:"))
}

pub(super) fn key(id: LegId) -> MediaLegId {
    MediaLegId { call: id.call, leg: id.leg }
}

/// Converts a negotiated SDP into the media plane's description of the remote party.
fn remote(media: &RemoteMedia, local: Option<&LocalMedia>) -> RtpEndpoint {
    let codec = match media.codec {
        sip::Codec::Pcmu => media::Codec::Pcmu,
        sip::Codec::Pcma => media::Codec::Pcma,
        sip::Codec::G722 => media::Codec::G722,
        sip::Codec::Opus => media::Codec::Opus,
        sip::Codec::G729 => media::Codec::G729,
    };
    RtpEndpoint {
        dtmf_payload: media.dtmf_payload,
        dtmf_clock_factor: if media.dtmf_is_48khz { 6 } else { 1 },
        srtp: media.crypto.zip(local.and_then(|local| local.crypto)).map(|(theirs, ours)| {
            SdesKeys { local: ours, remote: theirs, mki_bytes: media.mki_bytes }
        }),
        direction: match media.direction {
            sip::MediaDirection::SendRecv => media::MediaDirection::SendRecv,
            sip::MediaDirection::SendOnly => media::MediaDirection::SendOnly,
            sip::MediaDirection::RecvOnly => media::MediaDirection::RecvOnly,
            sip::MediaDirection::Inactive => media::MediaDirection::Inactive,
        },
        rtcp: media.rtcp,
        comfort_noise: media.comfort_noise,
        payload_type: media.payload,
        ptime_ms: media.ptime_ms,
        ..RtpEndpoint::new(media.address, codec)
    }
}

fn proto_end_cause(cause: LegEndCause) -> v1::EndCause {
    match cause {
        LegEndCause::Hangup => v1::EndCause::Hangup,
        LegEndCause::Cancelled => v1::EndCause::Cancelled,
        LegEndCause::Busy => v1::EndCause::Busy,
        LegEndCause::Rejected => v1::EndCause::Rejected,
        LegEndCause::NoAnswer => v1::EndCause::NoAnswer,
        LegEndCause::Unreachable => v1::EndCause::Unreachable,
        LegEndCause::Media => v1::EndCause::Media,
        LegEndCause::Ordered => v1::EndCause::Ordered,
        LegEndCause::Failed => v1::EndCause::Failed,
        LegEndCause::Moved => v1::EndCause::Moved,
    }
}

/// Returns true if a Call-ID contains the end of a phone number. Some devices build their Call-IDs
/// from the caller's number, with any prefix.
fn reveals_number(sip_call_id: &str, number: &str) -> bool {
    const DIGITS_COMPARED: usize = 7;
    let digits: String = number.chars().filter(char::is_ascii_digit).collect();
    !digits.is_empty()
        && sip_call_id.contains(&digits[digits.len().saturating_sub(DIGITS_COMPARED)..])
}

#[cfg(test)]
mod tests {
    use super::reveals_number;

    #[test]
    fn call_id_reveals_a_number_with_any_prefix() {
        assert!(reveals_number("17-0305550123@pbx", "+49 30 555-0123"));
        assert!(!reveals_number("a84b4c76e66710@pbx", "+49305550123"));
        assert!(!reveals_number("a84b4c76e66710@pbx", "anonymous"));
    }
}
