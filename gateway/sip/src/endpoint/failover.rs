//! Takes over a call leg after a gateway failover, using the dialog state that the previous gateway
//! saved.
//!
//! The takeover (`adopt`) sends no SIP messages. To continue the call, the gateway must then call
//! `alert`, `answer`, `reoffer` or `end`.

use std::sync::Arc;

use bytes::Bytes;

use super::shared_endpoint_state::SharedEndpointState;
use super::{Endpoint, NO_TIMERS, incoming_call, provisional_responses, session_timer};
use crate::call_leg::{CallLeg, EstablishedLeg, IncomingInvite, LegState};
use crate::dialog::Dialog;
use crate::leg_tag;
use crate::media_session::MediaSession;
use crate::message_parser::Request;
use crate::message_writer;
use crate::public_types::{DidAndAuthLookup, FailoverLegState, LegId, TimestampMs, TransportFlow};
use crate::saved_dialog_state::{self, DialogStateError};
use crate::sdp::SdpOrigin;
use crate::stateless_proxy;
use crate::timer_heap::LegTimer;
use crate::transaction::{ServerTransaction, ServerTransactionState};

/// Minimum increase of the local CSeq when a leg is taken over, because the previous gateway may
/// have used more numbers since it saved the dialog state. RFC 3261 12.2.1.1 allows gaps.
const CSEQ_GAP: u32 = 10_000;

/// Time after a gateway failover for which the remote party may be unreachable before its call leg
/// is ended.
pub const RECONNECT_TIMEOUT_MS: u64 = 25_000;
/// The Unix time from which CSeq numbers are derived after a failover. A gateway that takes over a
/// dialog raises its CSeq to at least the number of `CSEQ_STEP_MS` intervals since this time.
///
/// Two gateways that take over the same saved dialog in turn therefore use different CSeq numbers.
const CSEQ_EPOCH_MS: u64 = 1_700_000_000_000;
const CSEQ_STEP_MS: u64 = 250;
/// The most requests that a failed gateway can have sent in a dialog since it last saved the
/// dialog's state. The number is small because the state is saved after every successful request.
const UNSAVED_REQUESTS_MAX: u32 = 3;
/// Highest CSeq after a failover. It is below 2^31 (RFC 3261 8.1.1.5) and leaves room for further
/// requests.
const CSEQ_MAX: u32 = 0x7fff_0000;

impl Endpoint {
    /// Takes over a leg from the dialog state that another gateway saved. The saved local tag must
    /// match the one derived for `leg` from the cluster secret.
    pub fn adopt(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        dialog_state: &[u8],
    ) -> Result<FailoverLegState, DialogStateError> {
        let restored = saved_dialog_state::deserialize(dialog_state)?;
        if restored.token != leg_tag::encode(&self.core.keys, leg) {
            return Err(DialogStateError::WrongLeg);
        }

        // A WebRTC leg needs a new DTLS handshake, for which this gateway needs a certificate.
        let lacks_webrtc =
            restored.audio.webrtc.is_some() && self.core.config.fingerprint.is_none();
        if self.legs.contains_key(&leg) || !self.has_room_for_leg() || lacks_webrtc {
            return Err(DialogStateError::CannotAdopt);
        }

        // The previous gateway may have sent requests that it never saved, so skip ahead in the
        // CSeq.
        let mut dialog = restored.dialog;
        let before = dialog.local_cseq;
        dialog.local_cseq = cseq_after_failover(now, before);

        let (state, audio, adopted) = match restored.early {
            // An unanswered call continues its INVITE transaction, and has sent no final SDP yet.
            Some(incoming) => {
                self.restore_invite_transaction(
                    &dialog.call_id,
                    &dialog.remote_tag,
                    leg,
                    &incoming,
                );
                let MediaSession { remote, codecs, srtp, webrtc, .. } = restored.audio;
                let audio = MediaSession {
                    remote,
                    webrtc,
                    ..MediaSession::new(leg, self.core.config.usable_codecs(&codecs), srtp)
                };
                (LegState::Incoming(incoming), audio, FailoverLegState::Incoming)
            }

            // An established call is marked stale, so that a re-INVITE moves its media here.
            None => {
                let SdpOrigin { id, version } = restored.audio.origin;
                // Skip ahead in the SDP version by the same amount as in the CSeq. The previous
                // gateway may have sent versions that it never saved, and a changed SDP must have a
                // higher one (RFC 3264 8).
                let origin = SdpOrigin {
                    id,
                    version: version.saturating_add(u64::from(dialog.local_cseq - before)),
                };
                let reconnect_deadline = now.plus(RECONNECT_TIMEOUT_MS);
                let refer = restored.refer;
                let established = EstablishedLeg {
                    confirmed: true,
                    media_stale: true,
                    adopted_cseq: before,
                    reconnect_deadline,
                    refer,
                    ..EstablishedLeg::default()
                };
                let codecs = self.core.config.usable_codecs(&restored.audio.codecs);
                (
                    LegState::Established(established),
                    MediaSession { origin, codecs, ..restored.audio },
                    FailoverLegState::Established,
                )
            }
        };

        // Timers are not saved, so they start again.
        let mut call_leg = Box::new(CallLeg {
            id: leg,
            token: restored.token,
            state,
            dialog,
            audio,
            session_timer: restored.session,
            max_forwards: None,
            deadlines: NO_TIMERS,
        });
        match adopted {
            FailoverLegState::Established => {
                session_timer::start(&mut self.core, now, &mut call_leg)
            }
            FailoverLegState::Incoming => {
                self.core.set_leg_timer(
                    &mut call_leg,
                    LegTimer::Setup,
                    now.plus(self.core.config.setup_timeout_ms),
                );
            }
        }

        self.legs.insert(leg, call_leg);
        if let Some(login) = restored.login {
            self.core.credentials.insert(leg, Arc::new(login));
        }

        // The connection to the peer has stayed with the previous gateway.
        self.begin_peer_search(now, leg);
        Ok(adopted)
    }

    /// Says that the previous gateway can take back a leg that was just adopted. A rejection of its
    /// re-INVITE then does not hang up, because the remote party may only distrust this gateway.
    pub fn allow_return(&mut self, leg: LegId) {
        if let Some(LegState::Established(established)) =
            self.legs.get_mut(&leg).map(|it| &mut it.state)
        {
            established.may_return = true;
        }
    }

    /// Handles an INVITE that a caller resends to this gateway because its original gateway has
    /// failed (RFC 3263 4.3). The existing unanswered call continues on the new transaction.
    /// Returns whether the request was such a retry.
    pub(super) fn accept_retried_invite(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> bool {
        let merge_key = self.core.merge_key(request);
        if !self.core.merge_keys.contains_key(&merge_key) {
            return false;
        }
        let limits = self.core.config.limits;
        let call = self.core.keys.call_id(&request.call_id, &request.from.tag, request.cseq);
        // The caller may have retried at another gateway, which relayed the request.
        let relayed = stateless_proxy::original_source(&self.core.keys, request);
        let source = relayed.unwrap_or(flow);
        let tenant = match self.identify_agent(now, source, request, access) {
            Ok(Some(phone)) => Some(phone.tenant),
            Ok(None) => incoming_call::dialled_number(
                request,
                source.remote.ip(),
                limits.name_bytes_max,
                access,
            )
            .map(|call_leg| call_leg.1),
            Err(_) => None,
        };
        let Some(tenant) = tenant else { return false };
        let id = LegId { tenant, call, leg: 1 };
        let Some(leg) = self.legs.get_mut(&id) else { return false };
        let LegState::Incoming(incoming) = &mut leg.state else { return false };
        if !(incoming.adopted || relayed.is_some()) {
            return false;
        }
        let Some(dialog) = Dialog::from_request(request, flow, &leg.token, limits.routes_max)
        else {
            return false;
        };
        let before = std::mem::replace(&mut incoming.key, key);
        incoming.template = request.template.clone();
        leg.dialog =
            Dialog { local_cseq: leg.dialog.local_cseq, trunk: leg.dialog.trunk.take(), ..dialog };
        let response = message_writer::finish(incoming.template.response(100, ""));
        let alerted = incoming.alerted;
        self.core.remove_server_transaction(before);
        let (state, flow) = (ServerTransactionState::Proceeding, request.template.flow);
        self.core.send(flow, response.clone());
        self.core.insert_server_transaction(
            key,
            ServerTransaction {
                state,
                flow,
                response,
                due: TimestampMs(0),
                merge_key,
                leg: Some(id),
            },
        );
        if alerted {
            provisional_responses::alert(&mut self.core, now, leg);
        }
        true
    }

    /// Restores the INVITE server transaction, so that retransmissions, CANCEL and ACK match it.
    fn restore_invite_transaction(
        &mut self,
        call_id: &Bytes,
        from_tag: &Bytes,
        leg: LegId,
        incoming: &IncomingInvite,
    ) {
        let response = message_writer::finish(incoming.template.response(100, ""));
        let merge_key = self.core.merge_key_of(call_id, from_tag, incoming.cseq);
        let (state, flow) = (ServerTransactionState::Proceeding, incoming.template.flow);
        self.core.insert_server_transaction(
            incoming.key,
            ServerTransaction {
                state,
                flow,
                response,
                due: TimestampMs(0),
                merge_key,
                leg: Some(leg),
            },
        );
    }
}

/// Sends any ACK that the previous gateway may have failed to send before a failover. The CSeq of
/// its last INVITE is unknown, so one ACK is sent for each possible number. The remote party
/// ignores those that match nothing.
pub(super) fn ack_for_previous_gateway(core: &mut SharedEndpointState, leg: &CallLeg) {
    let LegState::Established(established) = &leg.state else { return };
    for cseq in established.adopted_cseq.max(1)
        ..=established.adopted_cseq.saturating_add(UNSAVED_REQUESTS_MAX)
    {
        core.send_stateless(leg.id, &leg.dialog, "ACK", cseq);
    }
}

fn cseq_after_failover(now: TimestampMs, cseq: u32) -> u32 {
    let by_time = now.0.saturating_sub(CSEQ_EPOCH_MS) / CSEQ_STEP_MS;
    let by_time = u32::try_from(by_time).unwrap_or(CSEQ_MAX).min(CSEQ_MAX - CSEQ_GAP);
    cseq.saturating_add(CSEQ_GAP).max(by_time).max(cseq).min(CSEQ_MAX.max(cseq))
}
