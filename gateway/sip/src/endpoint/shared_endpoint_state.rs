//! State shared by all legs: configuration, transactions, timers and pending effects. It holds no
//! legs, so a leg and this state can be borrowed together.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use crate::call_leg::CallLeg;
use crate::dialog::Dialog;
use crate::digest_client;
use crate::endpoint_config::EndpointConfig;
use crate::flow_token::{self, FlowTokenCodec};
use crate::key_wrap::KeyWrap;
use crate::leg_tag::ClusterSecretKeys;
use crate::message_parser::{Method, Request};
use crate::public_types::{
    ClientCredentials, Codec, EndpointEffect, LegId, SrtpPolicy, TimestampMs, Transport,
    TransportFlow,
};
use crate::response_template::ResponseTemplate;
use crate::sdp::AcceptableMediaTypes;
use crate::timer_heap::{LegTimer, SipTimerId, TimerHeap};
use crate::transaction::{
    ClientTransaction, ClientTransactionState, OutgoingRequestPurpose, PrehashedMap,
    SentInviteFields, ServerTransaction, ServerTransactionState,
};
use crate::{message_writer, saved_dialog_state, stateless_proxy};

pub(crate) struct SharedEndpointState {
    pub(crate) config: EndpointConfig,
    pub(crate) keys: ClusterSecretKeys,
    /// `host:port` for the local Via and Contact headers.
    pub(crate) host_port: String,
    /// Encodes and verifies this gateway's flow tokens (RFC 5626), which identify a phone's
    /// connection or NAT binding.
    pub(crate) flow_tokens: FlowTokenCodec,
    pub(crate) key_wrap: KeyWrap,
    pub(crate) timers: TimerHeap,
    pub(crate) server_transactions: PrehashedMap<ServerTransaction>,
    /// Client transactions by key. The map is ordered so that `flow_failed` iterates over it
    /// deterministically.
    pub(crate) client_transactions: BTreeMap<u64, ClientTransaction>,
    /// Active INVITE transactions, indexed by a hash of Call-ID, From tag and CSeq. The index
    /// detects a forked INVITE that arrives twice by different paths (a merged request, RFC 3261
    /// 8.2.2.2).
    pub(crate) merge_keys: PrehashedMap<u64>,
    /// Credentials with which each leg answers digest challenges.
    pub(crate) credentials: BTreeMap<LegId, Arc<ClientCredentials>>,
    pub(crate) effects: VecDeque<EndpointEffect>,
    /// The tenants whose Raft leader this gateway cannot reach. Another gateway may have taken over
    /// their calls, so timers must not send new SIP requests for those calls.
    pub(crate) fenced_tenants: BTreeSet<u32>,
    /// The calls that are exempt from the fencing of their tenant.
    pub(crate) unfenced_calls: BTreeSet<u64>,
}

impl SharedEndpointState {
    pub(crate) fn new(config: EndpointConfig) -> Self {
        Self {
            keys: ClusterSecretKeys::new(&config.secret)
                .for_cluster_version(config.cluster_version),
            host_port: message_writer::host_port(&config),
            flow_tokens: stateless_proxy::flow_token_codec(&config),
            key_wrap: KeyWrap::new(&config.secret),
            config,
            timers: TimerHeap::default(),
            server_transactions: PrehashedMap::default(),
            client_transactions: BTreeMap::new(),
            merge_keys: PrehashedMap::default(),
            credentials: BTreeMap::new(),
            effects: VecDeque::new(),
            fenced_tenants: BTreeSet::new(),
            unfenced_calls: BTreeSet::new(),
        }
    }

    pub(crate) fn send(&mut self, flow: TransportFlow, bytes: Bytes) {
        // A message with keys takes an unencrypted flow only on its way to another gateway.
        let must_wrap = !flow.transport.is_secure() && self.config.wraps_srtp_keys();
        let bytes = must_wrap.then(|| self.key_wrap.wrap(&bytes)).flatten().unwrap_or(bytes);
        self.effects.push_back(EndpointEffect::Send { flow, bytes });
    }

    pub(crate) fn emit(&mut self, effect: EndpointEffect) {
        self.effects.push_back(effect);
    }

    /// Returns the hash that identifies a request's server transaction (RFC 3261 17.2.3). Pass
    /// `Method::Invite` to find the INVITE that an ACK or CANCEL refers to.
    ///
    /// The hash covers the Call-ID, From tag and CSeq as well as the top Via, because some senders
    /// reuse Via branches.
    pub(crate) fn server_key(&self, request: &Request, method: Method) -> u64 {
        let method = if method == Method::Ack { Method::Invite } else { method };
        let cseq = request.cseq.to_le_bytes();
        let parts: [&[u8]; 6] = [
            &request.branch,
            request.sent_by.as_bytes(),
            &request.call_id,
            &request.from.tag,
            &cseq,
            &[method as u8],
        ];
        self.keys.keyed_hash(b'S', &parts)
    }

    pub(crate) fn merge_key(&self, request: &Request) -> u64 {
        self.merge_key_of(&request.call_id, &request.from.tag, request.cseq)
    }

    pub(crate) fn merge_key_of(&self, call_id: &[u8], from_tag: &[u8], cseq: u32) -> u64 {
        self.keys.keyed_hash(b'M', &[call_id, from_tag, &cseq.to_le_bytes()])
    }

    /// Responds to a request without creating a server transaction (RFC 3261 8.2.7). The To tag is
    /// derived from the request, so a retransmitted request gets an identical response.
    pub(crate) fn respond_stateless(
        &mut self,
        template: &ResponseTemplate,
        status: u16,
        extra_headers: &[(&str, &str)],
    ) {
        let tag = format!("{:016x}", self.keys.keyed_hash(b'T', &[template.identity()]));
        let mut out = template.response(status, &tag);
        for (name, value) in extra_headers {
            message_writer::field(&mut out, name, value);
        }
        self.write_status_headers(&mut out, status);
        self.send(template.flow, message_writer::finish(out));
    }

    /// Appends the Server header to a response, along with any header that its status code
    /// requires, such as Allow for 405 or Retry-After for 503.
    pub(crate) fn write_status_headers(&self, out: &mut Vec<u8>, status: u16) {
        match status {
            405 | 501 => message_writer::field(out, "Allow", message_writer::ALLOW),
            415 => message_writer::field(out, "Accept", "application/sdp"),
            503 => message_writer::field(
                out,
                "Retry-After",
                &self.config.retry_after_seconds.to_string(),
            ),
            _ => {}
        }
        message_writer::field(out, "Server", &self.config.user_agent);
    }

    /// Sends the response to a non-INVITE request and stores it for retransmissions.
    pub(crate) fn reply(
        &mut self,
        now: TimestampMs,
        key: u64,
        flow: TransportFlow,
        response: Bytes,
    ) {
        self.send(flow, response.clone());
        // RFC 3261 17.2.2: timer J is zero over reliable transports.
        if flow.transport.is_reliable() {
            self.server_transactions.remove(&key);
            return;
        }
        let due = now.plus(self.config.timers.transaction_timeout_ms());
        let tx = ServerTransaction {
            state: ServerTransactionState::Answered,
            flow,
            response,
            due,
            merge_key: 0,
            leg: None,
        };
        self.insert_server_transaction(key, tx);
    }

    pub(crate) fn insert_server_transaction(&mut self, key: u64, tx: ServerTransaction) {
        if tx.due > TimestampMs(0) {
            self.timers.arm(tx.due, SipTimerId::Server(key));
        }
        if tx.merge_key != 0 {
            self.merge_keys.insert(tx.merge_key, key);
        }
        self.server_transactions.insert(key, tx);
    }

    pub(crate) fn rearm_server_timer(&mut self, key: u64) {
        if let Some(tx) = self.server_transactions.get(&key) {
            self.timers.arm(tx.due, SipTimerId::Server(key));
        }
    }

    pub(crate) fn remove_server_transaction(&mut self, key: u64) {
        if let Some(tx) = self.server_transactions.remove(&key)
            && tx.merge_key != 0
            && self.merge_keys.get(&tx.merge_key) == Some(&key)
        {
            self.merge_keys.remove(&tx.merge_key);
        }
    }

    /// Returns the total number of client and server transactions.
    pub(crate) fn transaction_count(&self) -> usize {
        self.server_transactions.len() + self.client_transactions.len()
    }

    /// Returns the Via branch for an outgoing request. The branch is a hash of the arguments, so
    /// another gateway can compute the same value after a failover.
    pub(crate) fn branch(&self, leg: LegId, method: &str, cseq: u32, salt: &[u8]) -> String {
        let parts: [&[u8]; 6] = [
            &leg.tenant.to_le_bytes(),
            &leg.call.to_le_bytes(),
            &leg.leg.to_le_bytes(),
            method.as_bytes(),
            &cseq.to_le_bytes(),
            salt,
        ];
        format!("z9hG4bK{:016x}", self.keys.keyed_hash(b'B', &parts))
    }

    pub(crate) fn client_key(&self, branch: &[u8], method: Method) -> u64 {
        self.keys.keyed_hash(b'C', &[branch, &[method as u8]])
    }

    /// Sends a request and starts its client transaction.
    pub(crate) fn send_request(&mut self, now: TimestampMs, key: u64, request: OutgoingRequest) {
        let t1 = self.config.timers.t1_ms;
        let until = now.plus(request.timeout_ms);
        let first_ms =
            if request.flow.transport.is_reliable() { self.config.timers.t2_ms } else { t1 };
        let due = now.plus(first_ms).min(until);
        self.send(request.flow, request.bytes.clone());
        self.timers.arm(due, SipTimerId::Client(key));
        let state = ClientTransactionState::Trying { interval_ms: t1, until };
        let OutgoingRequest { purpose, leg, flow, bytes, invite_parts, .. } = request;
        let login = self.credentials.get(&leg).cloned();
        self.client_transactions.insert(
            key,
            ClientTransaction {
                purpose,
                leg,
                flow,
                state,
                bytes,
                due,
                invite_parts,
                credentials: login,
                retries: 0,
            },
        );
    }

    /// Sends BYE with a Reason header. The BYE transaction continues even if the leg is then
    /// removed.
    pub(crate) fn hang_up(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        dialog: &mut Dialog,
        status: u16,
        reason: &str,
    ) {
        // These say why a call was not answered, and a carrier would count the call as failed.
        let status = if matches!(status, 480 | 487) { 0 } else { status };
        self.send_bye(now, leg, dialog, |out| message_writer::reason(out, status, reason));
    }

    /// Sends BYE with the Reason header that `write_reason` writes.
    pub(crate) fn send_bye(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        dialog: &mut Dialog,
        write_reason: impl FnOnce(&mut Vec<u8>),
    ) {
        dialog.local_cseq += 1;
        let salt = dialog.remote_tag.clone();
        let branch = self.branch(leg, "BYE", dialog.local_cseq, &salt);
        let key = self.client_key(branch.as_bytes(), Method::Bye);
        if self.client_transactions.contains_key(&key) {
            return;
        }
        let mut out = dialog.request("BYE", dialog.local_cseq, &self.host_port, &branch);
        write_reason(&mut out);
        message_writer::field(&mut out, "User-Agent", &self.config.user_agent);
        let timeout_ms = self.config.timers.transaction_timeout_ms();
        let request = OutgoingRequest {
            purpose: OutgoingRequestPurpose::Bye,
            leg,
            flow: dialog.flow,
            bytes: message_writer::finish(out),
            invite_parts: None,
            timeout_ms,
        };
        self.send_request(now, key, request);
    }

    /// Sends the ACK for a 2xx, which is a separate in-dialog transaction (RFC 3261 13.2.2.4).
    pub(crate) fn ack(&mut self, leg: LegId, dialog: &Dialog, cseq: u32) -> Bytes {
        self.ack_with_credentials(leg, dialog, cseq, b"")
    }

    /// Sends the ACK for a 2xx with the credentials of its INVITE, as RFC 3261 22.1 requires.
    pub(crate) fn ack_with_credentials(
        &mut self,
        leg: LegId,
        dialog: &Dialog,
        cseq: u32,
        invite: &[u8],
    ) -> Bytes {
        let branch = self.branch(leg, "ACK", cseq, &dialog.remote_tag);
        let mut out = dialog.request("ACK", cseq, &self.host_port, &branch);
        digest_client::copy_credentials(&mut out, invite);
        let bytes = message_writer::finish(out);
        self.send(dialog.flow, bytes.clone());
        bytes
    }

    /// Writes the local Contact header for use outside a dialog.
    pub(crate) fn write_contact(&self, out: &mut Vec<u8>, token: &str, transport: Transport) {
        self.write_contact_with_scheme("sip:", out, token, transport);
    }

    /// Writes the local Contact header for a dialog, with `sips` if the remote target or first
    /// route uses it (RFC 3261 8.1.1.8, 12.1.1).
    pub(crate) fn write_dialog_contact(
        &self,
        dialog: &Dialog,
        out: &mut Vec<u8>,
        token: &str,
        transport: Transport,
    ) {
        self.write_contact_with_scheme(
            if dialog.is_sips() { "sips:" } else { "sip:" },
            out,
            token,
            transport,
        );
    }

    fn write_contact_with_scheme(
        &self,
        scheme: &str,
        out: &mut Vec<u8>,
        token: &str,
        transport: Transport,
    ) {
        out.extend_from_slice(b"Contact: <");
        out.extend_from_slice(scheme.as_bytes());
        out.extend_from_slice(token.as_bytes());
        out.push(b'@');
        if transport == Transport::Tls {
            out.extend_from_slice(message_writer::secure_host_port(&self.config).as_bytes());
        } else {
            out.extend_from_slice(self.host_port.as_bytes());
        }
        if transport.is_reliable() {
            out.extend_from_slice(b";transport=");
            out.extend_from_slice(transport.uri_name().as_bytes());
        }
        out.extend_from_slice(b">\r\n");
    }

    /// Returns whether SDP on this flow and route may carry SRTP keys. If another gateway relays the
    /// messages, its connection to the phone decides.
    pub(crate) fn route_allows_srtp_keys(
        &self,
        flow: TransportFlow,
        route: &[impl AsRef<[u8]>],
    ) -> bool {
        self.config.allows_srtp_keys(flow)
            || route.first().is_some_and(|first| flow_token::leads_to_secure_flow(first.as_ref()))
    }

    /// Returns the media types (plain RTP, SDES-SRTP or WebRTC) and codecs that may be accepted
    /// from an SDP offer, given the SRTP policy and whether the route may carry keys.
    pub(crate) fn accepted_media<'a>(
        &self,
        allows_keys: bool,
        srtp: SrtpPolicy,
        codecs: &'a [Codec],
    ) -> AcceptableMediaTypes<'a> {
        let keys = srtp != SrtpPolicy::Disabled && allows_keys;
        let (plain, webrtc) = (srtp != SrtpPolicy::Required, self.config.supports_webrtc());
        AcceptableMediaTypes {
            plain,
            sdes: keys,
            webrtc,
            codecs,
            webrtc_offer_policy: Some(self.config.webrtc_opus),
            extended_media: self.config.supports_extended_media(),
        }
    }

    /// Serializes the dialog state that another gateway needs to take over a leg in a failover.
    pub(crate) fn dialog_state(&self, leg: &CallLeg) -> Option<Vec<u8>> {
        saved_dialog_state::serialize(
            leg,
            self.credentials.get(&leg.id).map(|login| &**login),
            self.config.supports_extended_media(),
        )
    }

    /// Sets one of a leg's timers, replacing its previous deadline.
    pub(crate) fn set_leg_timer(&mut self, leg: &mut CallLeg, timer: LegTimer, at: TimestampMs) {
        leg.deadlines[timer as usize] = at;
        self.timers.arm(at, SipTimerId::Leg(leg.id, timer));
    }
}

/// A request to send in a new client transaction.
pub(crate) struct OutgoingRequest {
    pub(crate) purpose: OutgoingRequestPurpose,
    pub(crate) leg: LegId,
    pub(crate) flow: TransportFlow,
    pub(crate) bytes: Bytes,
    pub(crate) invite_parts: Option<Box<SentInviteFields>>,
    pub(crate) timeout_ms: u64,
}
