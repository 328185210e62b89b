//! The test phone's dialog logic, a simple subset of RFC 3261 over UDP. It performs no I/O and
//! queues outgoing messages in `outbox`.

use std::{collections::BTreeMap, net::SocketAddr, time::Instant};

use super::{
    CallAnswerPolicy, CallEndReason, TestCallState, TestPhoneCall, digest_auth,
    sip_outbox::SipOutbox,
    sip_parsing::{self, ParsedSipMessage},
    sip_registrar::DigestRegistrar,
};
use crate::audio::test_tones::G711Law;

#[derive(Debug)]
pub(super) struct SipUserAgent {
    pub(super) policy: CallAnswerPolicy,
    /// Whether the phone's SDP includes telephone-event.
    pub(super) telephone_events: bool,
    /// Whether dialogs keep a route set, and a re-INVITE needs a known dialog.
    pub(super) has_strict_dialogs: bool,
    /// The status code for responses to OPTIONS.
    pub(super) options_status: u16,
    /// The status code for responses to REFER.
    pub(super) refer_status: u16,
    /// Decides which new INVITE requests get 403.
    pub(super) is_acceptable: fn(&str) -> bool,
    /// Header lines for the response that accepts a registration.
    pub(super) registration_headers: String,
    /// Number of OPTIONS requests received.
    pub(super) options_received: u32,
    /// If set, incoming calls and registrations must authenticate.
    pub(super) registrar: Option<DigestRegistrar>,
    /// Passwords by user name.
    passwords: BTreeMap<String, String>,
    local_address: SocketAddr,
    media: SocketAddr,
    /// The local RTP address to advertise for particular SIP users, keyed by user name. Other users
    /// get the phone's default address.
    user_media: BTreeMap<String, SocketAddr>,
    /// The remote RTP address of each user's latest call. It is tracked only for users who have an
    /// entry in `user_media`.
    remote_media: BTreeMap<String, SocketAddr>,
    laws: Vec<G711Law>,
    calls: BTreeMap<String, Dialog>,
    calls_started: u64,
    counter: u64,
    pub(super) outbox: SipOutbox,
}

/// A call together with its SIP dialog state.
#[derive(Debug)]
struct Dialog {
    call: TestPhoneCall,
    /// This phone's SIP URI and tag in the dialog, as sent in the From header of its requests.
    local: String,
    remote: String,
    /// The dialog's remote target, which is the Request-URI of the requests that this phone sends.
    target: String,
    /// The route set, which is empty unless the phone is behind a proxy.
    routes: Vec<String>,
    to: SocketAddr,
    cseq: u32,
    invite: String,
    /// CSeq of the current or most recent outgoing INVITE.
    invite_cseq: u32,
    /// The incoming INVITE, which is needed to build its final response.
    incoming: Option<String>,
    remote_cseq: u32,
    last_response: String,
    direction: String,
    sdp_version: u32,
    media: SocketAddr,
    cancel_pending: bool,
    bye_sent_at: Option<Instant>,
    /// The Authorization header line for the next INVITE.
    authorization: String,
    /// Extra SIP header lines of the dialog's first request, kept so that they can be sent again
    /// after a digest challenge.
    extra_headers: String,
}

impl SipUserAgent {
    pub(super) fn new(
        local: SocketAddr,
        media: SocketAddr,
        laws: Vec<G711Law>,
        policy: CallAnswerPolicy,
    ) -> Self {
        let (calls, user_media, remote_media) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let (options_status, options_received, registrar, calls_started, counter) =
            (200, 0, None, 0, 0);
        Self {
            policy,
            telephone_events: true,
            has_strict_dialogs: false,
            options_status,
            refer_status: 202,
            is_acceptable: |_| true,
            registration_headers: String::new(),
            options_received,
            registrar,
            passwords: BTreeMap::new(),
            local_address: local,
            media,
            user_media,
            remote_media,
            laws,
            calls,
            calls_started,
            counter,
            outbox: SipOutbox::default(),
        }
    }

    /// Sends an INVITE with extra header lines and returns the Call-ID.
    pub(super) fn call(
        &mut self,
        gateway: SocketAddr,
        number: &str,
        caller: &str,
        extra_headers: &str,
    ) -> String {
        let id = self.new_dialog(gateway, number, caller, extra_headers);
        self.invite(&id);
        id
    }

    pub(super) fn call_from(&mut self, gateway: SocketAddr, number: &str, uri: &str) -> String {
        let id = self.new_dialog(gateway, number, sip_parsing::user(uri), "");
        if let Some(dialog) = self.calls.get_mut(&id) {
            dialog.local = format!("<{uri}>;tag=t{}", dialog.call.order);
        }
        self.invite(&id);
        id
    }

    pub(super) fn register(&mut self, gateway: SocketAddr, user: &str, password: &str) -> String {
        self.passwords.insert(user.to_owned(), password.to_owned());
        // A browser phone's user name has its expiry after the agent's name.
        let agent = user.split('~').next().unwrap_or(user);
        let id = self.new_dialog(gateway, agent, user, "Expires: 300\r\n");
        if let Some(dialog) = self.calls.get_mut(&id) {
            dialog.target = format!("sip:{gateway}");
        }
        self.send_initial_request(&id, "REGISTER", "");
        id
    }

    pub(super) fn subscribe_blf(
        &mut self,
        gateway: SocketAddr,
        colleague: &str,
        user: &str,
    ) -> String {
        let id = self.new_dialog(gateway, colleague, user, "Event: dialog\r\nExpires: 60\r\n");
        self.send_initial_request(&id, "SUBSCRIBE", "");
        id
    }

    /// Sends an initial REGISTER or SUBSCRIBE request.
    fn send_initial_request(&mut self, id: &str, method: &str, authorization: &str) {
        let extra_headers =
            self.calls.get(id).map(|dialog| dialog.extra_headers.clone()).unwrap_or_default();
        self.send_request_with(id, method, &(extra_headers + authorization), "", "");
    }

    /// Builds the Refer-To URI for an attended transfer. It points to the remote party of the call
    /// `id` and has a Replaces header that identifies that call.
    pub(super) fn replaces_uri(&self, id: &str) -> String {
        let Some(dialog) = self.calls.get(id) else { return String::new() };
        let tag = |value: &str| {
            value.rsplit_once(";tag=").map(|(_, tag)| tag.to_owned()).unwrap_or_default()
        };
        let (remote_tag, local_tag, to) =
            (tag(&dialog.remote), tag(&dialog.local), sip_parsing::uri(&dialog.remote));
        let id = id.replace('@', "%40").replace(':', "%3A");
        format!("{to}?Replaces={id}%3Bto-tag%3D{remote_tag}%3Bfrom-tag%3D{local_tag}")
    }

    fn new_dialog(
        &mut self,
        gateway: SocketAddr,
        number: &str,
        caller: &str,
        extra_headers: &str,
    ) -> String {
        let order = self.next_order();
        let (local, id) =
            (self.local_address, format!("{order}.{}@{}", self.unique_id(), self.local_address));
        let dialog = Dialog {
            call: TestPhoneCall {
                id: id.clone(),
                order,
                outgoing: true,
                local_user: caller.to_owned(),
                remote_user: number.to_owned(),
                state: TestCallState::Calling,
                media: None,
                sdp: String::new(),
                responses: Vec::new(),
                requests: Vec::new(),
                notifications: Vec::new(),
                infos: Vec::new(),
                referrals: Vec::new(),
                acknowledged_infos: 0,
                text: String::new(),
                target: gateway,
                moved_at: None,
                bye_latency: None,
            },
            local: format!("<sip:{caller}@{local}>;tag=t{order}"),
            remote: format!("<sip:{number}@{gateway}>"),
            target: format!("sip:{number}@{gateway}"),
            routes: Vec::new(),
            to: gateway,
            cseq: 0,
            invite: String::new(),
            invite_cseq: 0,
            incoming: None,
            remote_cseq: 0,
            last_response: String::new(),
            direction: "sendrecv".to_owned(),
            sdp_version: 0,
            media: self.user_media.get(caller).copied().unwrap_or(self.media),
            cancel_pending: false,
            bye_sent_at: None,
            authorization: String::new(),
            extra_headers: extra_headers.to_owned(),
        };
        self.calls.insert(id.clone(), dialog);
        id
    }

    pub(super) fn answer(&mut self, id: &str) {
        let laws = self.laws.clone();
        let local = self.local_address;
        let Some(dialog) = self.calls.get_mut(id) else { return };
        let Some(invite) = dialog.incoming.clone() else { return };
        let Some(message) = ParsedSipMessage::parse(&invite) else { return };
        dialog.call.state = TestCallState::Up;
        dialog.sdp_version += 1;
        let sdp = sip_parsing::sdp(
            dialog.media,
            &laws,
            self.telephone_events,
            "sendrecv",
            dialog.sdp_version,
        );
        let header_lines = message.response_headers(&format!("u{}", dialog.call.order))
            + &dialog.route_lines("Record-Route")
            + &contact(&dialog.call.local_user, local);
        let text = sip_parsing::message("SIP/2.0 200 OK", &header_lines, "application/sdp", &sdp);
        dialog.last_response.clone_from(&text);
        let to = dialog.to;
        self.outbox.send_reliably(format!("{id} ACK"), to, text);
    }

    pub(super) fn hang_up(&mut self, id: &str, headers: &str) {
        let Some(dialog) =
            self.calls.get_mut(id).filter(|dialog| dialog.call.state == TestCallState::Up)
        else {
            return;
        };
        dialog.call.state = TestCallState::Ended(CallEndReason::LocalBye);
        dialog.bye_sent_at = Some(Instant::now());
        self.send_request_with(id, "BYE", headers, "", "");
    }

    pub(super) fn cancel(&mut self, id: &str) {
        let Some(dialog) =
            self.calls.get_mut(id).filter(|dialog| dialog.call.state == TestCallState::Calling)
        else {
            return;
        };
        // RFC 3261 section 9.1 forbids CANCEL before a provisional response.
        if dialog.call.responses.is_empty() {
            dialog.cancel_pending = true;
            return;
        }
        let header_lines =
            dialog.headers(self.local_address, &dialog.invite, dialog.invite_cseq, "CANCEL");
        let text = sip_parsing::message(
            &format!("CANCEL {} SIP/2.0", dialog.target),
            &header_lines,
            "",
            "",
        );
        let to = dialog.to;
        self.outbox.send_reliably(format!("{id} CANCEL"), to, text);
    }

    pub(super) fn reinvite(&mut self, id: &str, direction: &str, media: SocketAddr) {
        let Some(dialog) = self.calls.get_mut(id) else { return };
        direction.clone_into(&mut dialog.direction);
        dialog.media = media;
        self.invite(id);
    }

    pub(super) fn send_request(&mut self, id: &str, method: &str, body: &str, content_type: &str) {
        self.send_request_with(id, method, "", body, content_type);
    }

    /// Sends a request with extra header lines.
    pub(super) fn send_request_with(
        &mut self,
        id: &str,
        method: &str,
        extra_headers: &str,
        body: &str,
        content_type: &str,
    ) {
        let branch = self.branch();
        let Some(dialog) = self.calls.get_mut(id) else { return };
        dialog.cseq += 1;
        let header_lines =
            dialog.headers(self.local_address, &branch, dialog.cseq, method) + extra_headers;
        let text = sip_parsing::message(
            &format!("{method} {} SIP/2.0", dialog.target),
            &header_lines,
            content_type,
            body,
        );
        let to = dialog.to;
        self.outbox.send_reliably(format!("{id} {method}"), to, text);
    }

    fn invite(&mut self, id: &str) {
        let branch = self.branch();
        let Some(dialog) = self.calls.get_mut(id) else { return };
        dialog.cseq += 1;
        dialog.sdp_version += 1;
        (dialog.invite, dialog.invite_cseq) = (branch, dialog.cseq);
        let sdp = sip_parsing::sdp(
            dialog.media,
            &self.laws,
            self.telephone_events,
            &dialog.direction,
            dialog.sdp_version,
        );
        let extra_headers = std::mem::take(&mut dialog.authorization) + &dialog.extra_headers;
        let header_lines =
            dialog.headers(self.local_address, &dialog.invite, dialog.cseq, "INVITE")
                + &extra_headers;
        let text = sip_parsing::message(
            &format!("INVITE {} SIP/2.0", dialog.target),
            &header_lines,
            "application/sdp",
            &sdp,
        );
        let to = dialog.to;
        self.outbox.send_reliably(format!("{id} INVITE"), to, text);
    }

    pub(super) fn handle_message(&mut self, text: &str, from: SocketAddr) {
        let Some(message) = ParsedSipMessage::parse(text) else { return };
        let id = message.header("Call-ID").to_owned();
        match message.status() {
            Some(status) => self.handle_response(&id, status, &message, text),
            None if matches!(message.method(), "INVITE" | "REGISTER")
                && self.challenge_if_needed(&message, from) => {}
            None if message.method() == "INVITE"
                && !self.calls.contains_key(&id)
                && !(self.is_acceptable)(text) =>
            {
                let headers = message.response_headers("door");
                self.outbox.send(from, sip_parsing::message("SIP/2.0 403 No", &headers, "", ""));
            }
            None if message.method() == "REGISTER" => self.handle_register(&message, from),
            None if message.method() == "INVITE"
                && !self.calls.contains_key(&id)
                && !(self.has_strict_dialogs && message.header("To").contains(";tag=")) =>
            {
                self.handle_invite(&id, &message, from, text);
            }
            None => self.handle_request(&id, &message, from),
        }
        if !self.user_media.is_empty() && text.contains("m=audio") {
            self.note_media(&id);
        }
    }

    /// Sends a digest authentication challenge if the SIP request lacks the required credentials.
    /// Returns true if the request was challenged.
    fn challenge_if_needed(&mut self, message: &ParsedSipMessage<'_>, from: SocketAddr) -> bool {
        // Requests within an existing dialog are already authenticated.
        if self.calls.contains_key(message.header("Call-ID")) {
            return false;
        }
        let Some(registrar) = &mut self.registrar else { return false };
        let Some(challenge) =
            registrar.challenge(message.method(), message.header("Authorization"))
        else {
            return false;
        };
        let header_lines = message.response_headers("door") + &challenge;
        self.outbox
            .send(from, sip_parsing::message("SIP/2.0 401 Unauthorized", &header_lines, "", ""));
        true
    }

    fn handle_register(&mut self, message: &ParsedSipMessage<'_>, from: SocketAddr) {
        let (contact, expires) = (message.header("Contact"), message.header("Expires"));
        if let Some(registrar) = &mut self.registrar {
            registrar.bind(contact, expires);
        }
        let header_lines = message.response_headers("door")
            + &format!("Contact: {contact}\r\nExpires: {expires}\r\n")
            + &self.registration_headers;
        self.outbox.send(from, sip_parsing::message("SIP/2.0 200 OK", &header_lines, "", ""));
    }

    fn handle_invite(
        &mut self,
        id: &str,
        message: &ParsedSipMessage<'_>,
        from: SocketAddr,
        text: &str,
    ) {
        let order = self.next_order();
        let local =
            sip_parsing::user(message.start.split(' ').nth(1).unwrap_or_default()).to_owned();
        let contact_uri = sip_parsing::uri(message.header("Contact")).to_owned();
        let routes = if self.has_strict_dialogs { message.record_routes() } else { Vec::new() };
        let to = sip_parsing::host(&contact_uri).filter(|_| routes.is_empty()).unwrap_or(from);
        let dialog = Dialog {
            call: TestPhoneCall {
                id: id.to_owned(),
                order,
                outgoing: false,
                local_user: local.clone(),
                remote_user: sip_parsing::user(sip_parsing::uri(message.header("From"))).to_owned(),
                state: TestCallState::Ringing,
                media: sip_parsing::rtp_address(message.body),
                sdp: message.body.to_owned(),
                responses: Vec::new(),
                requests: vec!["INVITE".to_owned()],
                notifications: Vec::new(),
                infos: Vec::new(),
                referrals: Vec::new(),
                acknowledged_infos: 0,
                text: text.to_owned(),
                target: to,
                moved_at: None,
                bye_latency: None,
            },
            local: format!("{};tag=u{order}", message.header("To")),
            remote: message.header("From").to_owned(),
            routes,
            to,
            target: contact_uri,
            cseq: 0,
            invite: String::new(),
            invite_cseq: 0,
            incoming: Some(text.to_owned()),
            remote_cseq: message.cseq().0,
            last_response: String::new(),
            direction: "sendrecv".to_owned(),
            sdp_version: 0,
            media: self.user_media.get(&local).copied().unwrap_or(self.media),
            cancel_pending: false,
            bye_sent_at: None,
            authorization: String::new(),
            extra_headers: String::new(),
        };
        self.calls.insert(id.to_owned(), dialog);
        let header_lines = message.response_headers(&format!("u{order}"));
        match self.policy {
            CallAnswerPolicy::Reject(status) => {
                self.reject(id, status, CallEndReason::Refused(status), "")
            }
            CallAnswerPolicy::Redirect(to) => {
                self.reject(
                    id,
                    302,
                    CallEndReason::Refused(302),
                    &format!("Contact: <{}>\r\n", to.uri()),
                );
            }
            CallAnswerPolicy::Ring | CallAnswerPolicy::Answer => {
                let ringing = sip_parsing::message(
                    "SIP/2.0 180 Ringing",
                    &(header_lines + &contact(&local, self.local_address)),
                    "",
                    "",
                );
                self.outbox.send(from, ringing);
                let is_auto_answer = message.header("Call-Info").contains(";answer-after=0");
                if self.policy == CallAnswerPolicy::Answer || is_auto_answer {
                    self.answer(id);
                }
            }
        }
    }

    pub(super) fn reject(
        &mut self,
        id: &str,
        status: u16,
        end: CallEndReason,
        extra_headers: &str,
    ) {
        let Some(dialog) = self.calls.get_mut(id) else { return };
        let Some(invite) = dialog.incoming.clone() else { return };
        let Some(message) = ParsedSipMessage::parse(&invite) else { return };
        dialog.call.state = TestCallState::Ended(end);
        let header_lines =
            message.response_headers(&format!("u{}", dialog.call.order)) + extra_headers;
        let text =
            sip_parsing::message(&format!("SIP/2.0 {status} Refused"), &header_lines, "", "");
        dialog.last_response.clone_from(&text);
        let to = dialog.to;
        self.outbox.send_reliably(format!("{id} ACK"), to, text);
    }

    fn handle_request(&mut self, id: &str, message: &ParsedSipMessage<'_>, from: SocketAddr) {
        let method = message.method();
        if method == "ACK" {
            self.outbox.acknowledge(&format!("{id} ACK"));
            return;
        }
        let Some(dialog) = self.calls.get_mut(id) else {
            if method != "ACK" {
                let status = if method == "OPTIONS" { self.options_status } else { 481 };
                self.options_received += u32::from(method == "OPTIONS");
                let text = sip_parsing::message(
                    &format!("SIP/2.0 {status} So"),
                    &message.response_headers("nobody"),
                    "",
                    "",
                );
                self.outbox.send(from, text);
            }
            return;
        };
        let (cseq, _) = message.cseq();
        let is_retransmission = cseq <= dialog.remote_cseq && method != "CANCEL";
        dialog.remote_cseq = dialog.remote_cseq.max(cseq);
        if !is_retransmission {
            dialog.call.requests.push(method.to_owned());
            if method == "NOTIFY" {
                dialog.call.notifications.push(message.body.trim().to_owned());
            } else if method == "INFO" {
                dialog.call.infos.push(message.body.trim().to_owned());
            } else if method == "REFER" {
                dialog.call.referrals.push(message.header("Refer-To").to_owned());
            }
        }
        let header_lines = message.response_headers(&format!("u{}", dialog.call.order));
        let plain = sip_parsing::message("SIP/2.0 200 OK", &header_lines, "", "");
        match method {
            "INVITE" if is_retransmission && !dialog.last_response.is_empty() => {
                let text = dialog.last_response.clone();
                self.outbox.send(from, text);
            }
            "INVITE" if is_retransmission => {}
            "INVITE" if matches!(dialog.call.state, TestCallState::Ended(_)) => {
                let text = sip_parsing::message("SIP/2.0 481 Over", &header_lines, "", "");
                self.outbox.send(from, text);
            }
            "INVITE" => {
                // A re-INVITE may change the remote target (RFC 3261 section 12.2.2).
                let target = sip_parsing::uri(message.header("Contact"));
                if !dialog.routes.is_empty() {
                    target.clone_into(&mut dialog.target);
                } else if let Some(to) = sip_parsing::host(target) {
                    if to != dialog.to {
                        dialog.call.moved_at = Some(Instant::now());
                    }
                    (dialog.target, dialog.to, dialog.call.target) = (target.to_owned(), to, to);
                }
                dialog.call.sdp = message.body.to_owned();
                dialog.call.media = sip_parsing::rtp_address(message.body).or(dialog.call.media);
                dialog.sdp_version += 1;
                let sdp = sip_parsing::sdp(
                    dialog.media,
                    &self.laws,
                    self.telephone_events,
                    "sendrecv",
                    dialog.sdp_version,
                );
                let header_lines =
                    header_lines + &contact(&dialog.call.local_user, self.local_address);
                let text =
                    sip_parsing::message("SIP/2.0 200 OK", &header_lines, "application/sdp", &sdp);
                dialog.last_response.clone_from(&text);
                self.outbox.send_reliably(format!("{id} ACK"), from, text);
            }
            "CANCEL" => {
                self.outbox.send(from, plain);
                if self
                    .calls
                    .get(id)
                    .is_some_and(|dialog| dialog.call.state == TestCallState::Ringing)
                {
                    self.reject(id, 487, CallEndReason::Cancelled, "");
                }
            }
            "BYE" => {
                if !matches!(dialog.call.state, TestCallState::Ended(_)) {
                    dialog.call.state = TestCallState::Ended(CallEndReason::RemoteBye);
                }
                self.outbox.send(from, plain);
                self.outbox.cancel_call(id);
            }
            "REFER" => {
                let start = format!("SIP/2.0 {} So", self.refer_status);
                self.outbox.send(from, sip_parsing::message(&start, &header_lines, "", ""));
            }
            _ => self.outbox.send(from, plain),
        }
    }

    fn handle_response(
        &mut self,
        id: &str,
        status: u16,
        message: &ParsedSipMessage<'_>,
        text: &str,
    ) {
        let (cseq, method) = message.cseq();
        if status >= 200 || method == "INVITE" {
            self.outbox.acknowledge(&format!("{id} {method}"));
        }
        let Some(dialog) = self.calls.get_mut(id) else { return };
        if status == 401
            && let Some(password) = self.passwords.get(&dialog.call.local_user)
            && dialog.call.responses.last().is_none_or(|(_, status)| *status != 401)
            && let Some(authorization) = digest_auth::authorization_header(
                message,
                &dialog.call.local_user,
                password,
                &dialog.target,
            )
        {
            dialog.call.responses.push((method.to_owned(), status));
            return self.retry_with_credentials(id, method, cseq, authorization, message);
        }
        let call = &mut dialog.call;
        if method == "BYE" && status >= 200 && call.bye_latency.is_none() {
            call.bye_latency = dialog.bye_sent_at.map(|sent_at| sent_at.elapsed());
        }
        if call.responses.last() != Some(&(method.to_owned(), status)) {
            call.responses.push((method.to_owned(), status));
        }
        call.acknowledged_infos += u32::from(method == "INFO" && status == 200);
        if status >= 200 {
            text.clone_into(&mut call.text);
        }
        if method == "INVITE" {
            self.handle_invite_response(id, status, cseq, message);
        }
    }

    /// Resends a challenged request with credentials.
    fn retry_with_credentials(
        &mut self,
        id: &str,
        method: &str,
        cseq: u32,
        authorization: String,
        message: &ParsedSipMessage<'_>,
    ) {
        if method != "INVITE" {
            return self.send_initial_request(id, method, &authorization);
        }
        let Some(dialog) = self.calls.get_mut(id) else { return };
        let remote = std::mem::replace(&mut dialog.remote, message.header("To").to_owned());
        let header_lines = dialog.headers(self.local_address, &dialog.invite, cseq, "ACK");
        let text =
            sip_parsing::message(&format!("ACK {} SIP/2.0", dialog.target), &header_lines, "", "");
        (dialog.remote, dialog.authorization) = (remote, authorization);
        self.outbox.send(dialog.to, text);
        self.invite(id);
    }

    fn handle_invite_response(
        &mut self,
        id: &str,
        status: u16,
        cseq: u32,
        message: &ParsedSipMessage<'_>,
    ) {
        let branch = self.branch();
        let Some(dialog) = self.calls.get_mut(id) else { return };
        match status {
            100..200 => {
                if std::mem::take(&mut dialog.cancel_pending) {
                    self.cancel(id);
                }
            }
            200..300 => {
                dialog.remote = message.header("To").to_owned();
                dialog.extra_headers.clear();
                dialog.target = sip_parsing::uri(message.header("Contact")).to_owned();
                if self.has_strict_dialogs && dialog.call.state == TestCallState::Calling {
                    dialog.routes = message.record_routes().into_iter().rev().collect();
                }
                if dialog.routes.is_empty() {
                    dialog.to = sip_parsing::host(&dialog.target).unwrap_or(dialog.to);
                }
                dialog.call.target = dialog.to;
                dialog.call.sdp = message.body.to_owned();
                dialog.call.media = sip_parsing::rtp_address(message.body).or(dialog.call.media);
                if dialog.call.state == TestCallState::Calling {
                    dialog.call.state = TestCallState::Up;
                }
                // The ACK for a 2xx is a separate transaction and is sent for every 2xx (RFC 3261
                // section 13.2.2.4).
                let header_lines = dialog.headers(self.local_address, &branch, cseq, "ACK");
                let text = sip_parsing::message(
                    &format!("ACK {} SIP/2.0", dialog.target),
                    &header_lines,
                    "",
                    "",
                );
                self.outbox.send(dialog.to, text);
            }
            _ => {
                if dialog.call.state == TestCallState::Calling {
                    let end = if status == 487 {
                        CallEndReason::Cancelled
                    } else {
                        CallEndReason::Refused(status)
                    };
                    dialog.call.state = TestCallState::Ended(end);
                    dialog.remote = message.header("To").to_owned();
                }
                let remote = std::mem::replace(&mut dialog.remote, message.header("To").to_owned());
                let header_lines = dialog.headers(self.local_address, &dialog.invite, cseq, "ACK");
                let text = sip_parsing::message(
                    &format!("ACK {} SIP/2.0", dialog.target),
                    &header_lines,
                    "",
                    "",
                );
                dialog.remote = remote;
                self.outbox.send(dialog.to, text);
            }
        }
    }

    pub(super) fn set_user_media(&mut self, user: &str, media: SocketAddr) {
        self.user_media.insert(user.to_owned(), media);
    }

    pub(super) fn remote_media_of(&self, user: &str) -> Option<SocketAddr> {
        self.remote_media.get(user).copied()
    }

    fn note_media(&mut self, id: &str) {
        let Some(call) = self.calls.get(id).map(|dialog| &dialog.call) else { return };
        if let Some(media) = call.media.filter(|_| self.user_media.contains_key(&call.local_user)) {
            self.remote_media.insert(call.local_user.clone(), media);
        }
    }

    pub(super) fn remove_call(&mut self, id: &str) {
        self.calls.remove(id);
        self.outbox.cancel_call(id);
    }

    pub(super) fn calls(&self) -> Vec<TestPhoneCall> {
        let mut calls: Vec<TestPhoneCall> =
            self.calls.values().map(|dialog| dialog.call.clone()).collect();
        calls.sort_by_key(|call| call.order);
        calls
    }

    pub(super) fn get_call(&self, id: &str) -> Option<TestPhoneCall> {
        self.calls.get(id).map(|dialog| dialog.call.clone())
    }

    pub(super) fn count(&self, predicate: impl Fn(&TestPhoneCall) -> bool) -> usize {
        self.calls.values().filter(|dialog| predicate(&dialog.call)).count()
    }

    fn next_order(&mut self) -> u64 {
        self.calls_started += 1;
        self.calls_started
    }

    fn unique_id(&mut self) -> u64 {
        self.counter += 1;
        let since = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        (since.as_micros() as u64) << 16 | (self.counter & 0xffff)
    }

    fn branch(&mut self) -> String {
        format!("z9hG4bK-{:x}", self.unique_id())
    }
}

impl Dialog {
    fn headers(&self, own: SocketAddr, branch: &str, cseq: u32, method: &str) -> String {
        let Self { local, remote, call, .. } = self;
        format!(
            "Via: SIP/2.0/UDP {own};rport;branch={branch}\r\nMax-Forwards: 70\r\nFrom: {local}\r\nTo: {remote}\r\n\
             Call-ID: {}\r\nCSeq: {cseq} {method}\r\n{}{}",
            call.id,
            self.route_lines("Route"),
            contact(&call.local_user, own)
        )
    }

    fn route_lines(&self, header: &str) -> String {
        self.routes.iter().map(|route| format!("{header}: {route}\r\n")).collect()
    }
}

fn contact(user: &str, local: SocketAddr) -> String {
    format!("Contact: <sip:{user}@{local}>\r\n")
}
