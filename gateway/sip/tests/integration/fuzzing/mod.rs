//! A deterministic mutation fuzzer for the SIP code that reads network input, including the
//! message, URI, SDP and digest parsers and TCP framing. A smoke test runs it with its own
//! mutations, and `tests/fuzz` with those of libFuzzer.
#![allow(dead_code, missing_docs, unreachable_pub, clippy::unwrap_used, clippy::expect_used)]

mod message_mutation;

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

use cluster_version::LATEST_VERSION;
use sip::stream_framing::StreamFramer;
use sip::{
    CallerIdOptions, ClientCredentials, DidAndAuthLookup, DigestHa1, Endpoint, EndpointConfig,
    EndpointEffect, InviteParams, LegId, LocalMedia, OptionsPingId, OutboundRegistrationId,
    OutboundRegistrationParams, RegisterOutcome, RegisteredAgent, SipLimits, TimestampMs,
    Transport, TransportFlow,
};

/// The headers that the endpoint is expected to send. Any other header in its output indicates a
/// header injection bug.
const ALLOWED_HEADERS: &[&str] = &[
    "Via",
    "From",
    "To",
    "Call-ID",
    "CSeq",
    "Max-Forwards",
    "Contact",
    "Route",
    "Record-Route",
    "Allow",
    "Supported",
    "Unsupported",
    "Require",
    "Accept",
    "Server",
    "User-Agent",
    "Reason",
    "Retry-After",
    "Session-Expires",
    "Min-SE",
    "Min-Expires",
    "WWW-Authenticate",
    "Authorization",
    "Proxy-Authorization",
    "Expires",
    "Content-Type",
    "Content-Length",
    "Event",
    "Subscription-State",
    "Refer-Sub",
    "RSeq",
    "RAck",
    "P-Asserted-Identity",
    "Privacy",
    "History-Info",
    "Diversion",
    "Replaces",
    "Referred-By",
    "Path",
];
const LEGS_MAX: usize = 40;
const TRANSACTIONS_MAX: usize = 200;
/// Maximum number of messages from the endpoint that the fuzzer stores in order to generate replies
/// to them.
const RECENT_MESSAGES_MAX: usize = 32;
const REALM: &str = "cordboard";

pub struct AllowAllLookup;

impl DidAndAuthLookup for AllowAllLookup {
    fn tenant_of_number(&self, _: &str) -> Option<u32> {
        Some(1)
    }
    fn trunk_allows(&self, _: IpAddr) -> bool {
        true
    }
    fn credential(&self, agent: &str) -> Option<DigestHa1> {
        (agent != "nobody").then_some(DigestHa1 { md5: [1; 16], sha256: [2; 32], tenant: 1 })
    }
    fn trusts_identity(&self, _: IpAddr) -> bool {
        true
    }
    fn phone_owner(&self, flow: TransportFlow) -> Option<RegisteredAgent> {
        (flow.transport == Transport::Wss)
            .then(|| RegisteredAgent { agent: "alice".to_owned(), tenant: 1 })
    }
    fn is_emergency(&self, number: &str) -> bool {
        number.len().is_multiple_of(2)
    }
}

/// State of one fuzzing run.
pub struct Fuzzer {
    rng: fastrand::Rng,
    corpus: Vec<Vec<u8>>,
    /// The last headers and the body of the next generated message, if libFuzzer has chosen them.
    guided_tail: Option<Vec<u8>>,
    limits: SipLimits,
    endpoint: Endpoint,
    now: TimestampMs,
    /// Messages that the endpoint sent recently. The fuzzer uses them to build matching responses
    /// and in-dialog requests.
    recent_messages: VecDeque<String>,
    calls: u64,
    /// The most recently saved dialog state, for simulating a failover.
    dialog_state: Option<(LegId, Vec<u8>)>,
    pub sent: u64,
    pub effects: u64,
    /// How often the endpoint has emitted each kind of effect. The counts show which behaviour the
    /// fuzzer has exercised.
    pub reached: BTreeMap<String, u64>,
}

impl Fuzzer {
    pub fn new(seed: u64, corpus: Vec<Vec<u8>>) -> Self {
        let limits = SipLimits {
            legs_max: LEGS_MAX,
            transactions_max: TRANSACTIONS_MAX,
            registers_max: 20,
            failures_max: 50,
            bindings_max: 4,
            pings_max: 4,
            ..SipLimits::default()
        };
        let mut config = EndpointConfig::new([3; 32], REALM, "192.0.2.1", 5060);
        config.limits = limits;
        config.cluster_version = if seed.is_multiple_of(2) { LATEST_VERSION } else { 0 };
        Self {
            rng: fastrand::Rng::with_seed(seed),
            corpus,
            guided_tail: None,
            limits,
            endpoint: Endpoint::new(config),
            now: TimestampMs(1_700_000_000_000),
            recent_messages: VecDeque::new(),
            calls: 0,
            dialog_state: None,
            sent: 0,
            effects: 0,
            reached: BTreeMap::new(),
        }
    }

    /// Feeds one input to the endpoint and checks all resulting effects.
    pub fn round(&mut self) {
        let message = match self.rng.u32(0..10) {
            0..=3 => self.corpus_message(),
            4..=6 => self.response(),
            7 | 8 => self.in_dialog(),
            _ => {
                self.call_random_method();
                Vec::new()
            }
        };
        self.deliver(&message);
    }

    /// Feeds one input that libFuzzer has chosen. `bytes` is a whole message, or the end of a message
    /// within a dialog, whose tags and branches a fuzzer could not guess.
    pub fn guided_round(&mut self, action: u8, seed: u8, bytes: &[u8]) {
        self.rng = fastrand::Rng::with_seed(seed.into());
        self.guided_tail = Some(bytes.to_vec());
        let message = match action % 4 {
            0 => bytes.to_vec(),
            1 => self.response(),
            2 => self.in_dialog(),
            _ => {
                self.call_random_method();
                Vec::new()
            }
        };
        self.deliver(&message);
    }

    fn deliver(&mut self, message: &[u8]) {
        let transport = *self
            .rng
            .choice(&[Transport::Udp, Transport::Udp, Transport::Tcp, Transport::Wss])
            .unwrap();
        let flow =
            TransportFlow { transport, remote: "192.0.2.50:5070".parse().unwrap(), connection: 1 };
        let _ = sip::peek(&sip::leg_tag::ClusterSecretKeys::new(&[3; 32]), message);
        self.feed_framer(message);
        self.endpoint.receive(self.now, flow, message, &AllowAllLookup);
        self.drain(message.len());
        self.now = self.now.plus(self.rng.u64(0..400));
        for _ in 0..4 {
            if self.endpoint.next_timeout().is_some_and(|at| at <= self.now) {
                self.endpoint.timeout(self.now);
                self.drain(0);
            }
        }
        assert!(self.endpoint.legs().count() <= LEGS_MAX, "the leg count stays within its limit");
        assert!(
            self.endpoint.transaction_count() <= TRANSACTIONS_MAX * 2,
            "the transaction count stays within its limit"
        );
    }

    /// Ends all calls and registrations, runs all timers and checks that no state remains.
    pub fn close(&mut self) {
        for id in 0..4 {
            self.endpoint.unbind(self.now, OutboundRegistrationId(id));
        }
        for leg in self.endpoint.legs().collect::<Vec<_>>() {
            let _ = self.endpoint.end(self.now, leg, 480, "");
        }
        self.drain(0);
        for _ in 0..100_000 {
            let Some(at) = self.endpoint.next_timeout() else { break };
            self.now = self.now.max(at);
            self.endpoint.timeout(self.now);
            self.drain(0);
        }
        assert_eq!(
            (self.endpoint.legs().count(), self.endpoint.transaction_count()),
            (0, 0),
            "no legs or transactions are leaked"
        );
    }

    fn corpus_message(&mut self) -> Vec<u8> {
        let Some(mut message) = self.rng.choice(&self.corpus).cloned() else { return Vec::new() };
        if self.rng.bool() {
            // Use a new Call-ID, because most inputs would otherwise be retransmissions.
            self.calls += 1;
            let text = String::from_utf8_lossy(&message)
                .replace("Call-ID: ", &format!("Call-ID: {}-", self.calls));
            message = text.into_bytes();
        }
        self.mutate(&mut message);
        message
    }

    /// Generates a response with unusual headers to a request that the endpoint sent.
    fn response(&mut self) -> Vec<u8> {
        // Respond to an INVITE two times out of three, because INVITE responses exercise the most
        // code.
        let calls = self.rng.u32(0..3) > 0;
        let is_candidate = |text: &str| {
            if calls { text.starts_with("INVITE") } else { !text.starts_with("SIP/2.0") }
        };
        let Some(request) = self.pick_recent(is_candidate) else { return self.corpus_message() };
        let status = *self
            .rng
            .choice(&[
                100u16, 180, 183, 183, 200, 200, 202, 302, 401, 407, 422, 423, 481, 486, 491, 503,
            ])
            .unwrap();
        let to = field(&request, "To");
        let to =
            if to.contains(";tag=") { to } else { format!("{to};tag=t{}", self.rng.u32(0..3)) };
        let mut text = format!("SIP/2.0 {status} X\r\n");
        for (name, value) in
            [("Via", field(&request, "Via")), ("From", field(&request, "From")), ("To", to)]
        {
            text += &format!("{name}: {value}\r\n");
        }
        text += &format!(
            "Call-ID: {}\r\nCSeq: {}\r\n",
            field(&request, "Call-ID"),
            field(&request, "CSeq")
        );
        text += "Contact: <sip:bob@192.0.2.50:5070>;q=0.3;expires=300\r\n";
        text += &self.random_headers();
        self.finish(text)
    }

    /// Generates a request within one of the endpoint's dialogs.
    fn in_dialog(&mut self) -> Vec<u8> {
        let Some(known) = self
            .pick_recent(|text| field(text, "To").contains(";tag=") || text.starts_with("INVITE"))
        else {
            return self.corpus_message();
        };
        let method = *self
            .rng
            .choice(&[
                "BYE", "INVITE", "UPDATE", "INFO", "INFO", "REFER", "REFER", "PRACK", "OPTIONS",
                "NOTIFY", "ACK", "CANCEL",
            ])
            .unwrap();
        let is_response = known.starts_with("SIP/2.0");
        let (from, to) = if is_response { ("From", "To") } else { ("To", "From") };
        let mut remote = field(&known, from);
        if !remote.contains(";tag=") {
            remote += ";tag=t0";
        }
        self.calls += 1;
        let cseq = if self.rng.bool() { self.calls + 1_000 } else { self.rng.u64(0..5) };
        let mut text = format!(
            "{method} sip:x@192.0.2.1 SIP/2.0\r\nVia: SIP/2.0/UDP 192.0.2.50:5070;branch=z9hG4bKf{}\r\nFrom: {remote}\r\n\
             To: {}\r\nCall-ID: {}\r\nCSeq: {cseq} {method}\r\nContact: <sip:bob@192.0.2.50:5070>\r\n",
            self.calls,
            field(&known, to),
            field(&known, "Call-ID"),
        );
        if method == "REFER" && self.rng.u32(0..4) > 0 {
            text +=
                "Refer-To: <sip:5001@192.0.2.1;x=y?Replaces=a%40b%3Bto-tag%3Dc%3Bfrom-tag%3Dd>\r\n";
        }
        text += &self.random_headers();
        self.finish(text)
    }

    fn pick_recent(&mut self, predicate: impl Fn(&str) -> bool) -> Option<String> {
        let candidates: Vec<&String> =
            self.recent_messages.iter().filter(|text| predicate(text)).collect();
        (!candidates.is_empty()).then(|| candidates[self.rng.usize(0..candidates.len())].clone())
    }

    fn random_headers(&mut self) -> String {
        const LINES: &[&str] = &[
            "WWW-Authenticate: Digest realm=\"cordboard\", nonce=\"n\", qop=\"auth\", algorithm=SHA-256, opaque=\"o\"",
            "Proxy-Authenticate: Digest realm=\"cordboard\", nonce=\"n,\\\"x\", stale=true",
            "Require: 100rel\r\nRSeq: 1",
            "RAck: 1 1 INVITE",
            "Session-Expires: 90;refresher=uac",
            "Session-Expires: 4294967295",
            "Min-SE: 2000",
            "Min-Expires: 7200",
            "Supported: timer, 100rel",
            "Refer-To: <sip:5001@192.0.2.1?Replaces=a%40b%3Bto-tag%3Dc%3Bfrom-tag%3Dd>",
            "Refer-To: <sip:x%0d%0aEvil:1@y>",
            "Refer-Sub: false",
            "Replaces: a@b;to-tag=cb1.1.2.3.4;from-tag=d;early-only",
            "Referred-By: <sip:a@b>",
            "Record-Route: <sip:192.0.2.60;lr>, <sip:192.0.2.61>",
            "Contact: <sip:c%0d%0aEvil@x>;q=0.5, \"a\\\"b\" <tel:+49>",
            "P-Asserted-Identity: \"\u{202e}x\" <sip:1@2>",
            "Privacy: id",
            "Expires: 0",
            "Allow: INVITE, UPDATE",
        ];
        let mut text = String::new();
        for _ in 0..self.rng.usize(0..5) {
            text += self.rng.choice(LINES).unwrap();
            text += "\r\n";
        }
        text
    }

    fn finish(&mut self, mut text: String) -> Vec<u8> {
        const SDP: &str = "v=0\r\no=a 1 1 IN IP4 192.0.2.50\r\ns=-\r\nc=IN IP4 192.0.2.50\r\nt=0 0\r\n\
                           m=audio 7000 RTP/AVP 0 101\r\na=rtpmap:101 telephone-event/8000\r\n";
        if let Some(tail) = self.guided_tail.take() {
            return [text.into_bytes(), tail].concat();
        }
        let (kind, body) = match self.rng.u32(0..5) {
            0 => ("", String::new()),
            1 => (
                "multipart/mixed;boundary=b",
                format!(
                    "--b\r\nContent-Type: application/sdp\r\n\r\n{SDP}--b\r\n\r\nx\r\n--b--\r\n"
                ),
            ),
            2 => ("application/dtmf-relay", "Signal=5\r\nDuration=100\r\n".to_owned()),
            _ => ("application/sdp", SDP.to_owned()),
        };
        if !kind.is_empty() {
            text += &format!("Content-Type: {kind}\r\n");
        }
        text += &format!("Content-Length: {}\r\n\r\n{body}", body.len());
        let mut message = text.into_bytes();
        if self.rng.bool() {
            self.mutate(&mut message);
        }
        message
    }

    /// Calls a random endpoint method, as a gateway would.
    fn call_random_method(&mut self) {
        let now = self.now;
        let legs: Vec<LegId> = self.endpoint.legs().collect();
        let random_leg = (!legs.is_empty()).then(|| legs[self.rng.usize(0..legs.len())]);
        let flow = TransportFlow {
            transport: Transport::Udp,
            remote: "192.0.2.50:5070".parse().unwrap(),
            connection: 0,
        };
        match (self.rng.u32(0..13), random_leg) {
            (0 | 1, _) => self.call_out("sip:+4930123@192.0.2.50:5070"),
            (2, _) => self.call_out("sip:+4930123@phone.example"),
            (3, _) if self.rng.bool() => {
                let login = Some(client_credentials());
                let bind = OutboundRegistrationParams {
                    aor: "sip:49@x.example".into(),
                    registrar: flow,
                    expires_seconds: 300,
                    login,
                };
                self.endpoint.bind(now, OutboundRegistrationId(self.rng.u64(0..4)), bind);
            }
            (3, _) => self.endpoint.ping(now, OptionsPingId(self.rng.u64(0..4)), flow, "x.example"),
            (4, Some(leg)) => drop(self.endpoint.alert(now, leg)),
            (5, Some(leg)) => drop(self.endpoint.alert_with_early_media(now, leg, media(20_000))),
            (6 | 7, Some(leg)) => drop(self.endpoint.answer(now, leg, media(20_000))),
            (8, Some(leg)) => {
                let _ = self.endpoint.reoffer(now, leg, media(self.rng.u16(100..200) * 2));
            }
            (9, Some(leg)) => drop(self.endpoint.finish_refer(now, leg, self.rng.u16(0..800))),
            (10, _) => self.endpoint.flow_failed(now, flow),
            (11, _) => {
                // Simulate a failover by adopting the leg on the same endpoint.
                if let Some((leg, dialog_state)) = self.dialog_state.take() {
                    self.endpoint.forget_leg(leg);
                    let adopted = self.endpoint.adopt(now, leg, &dialog_state);
                    assert!(
                        adopted.is_ok(),
                        "{adopted:?}: {}",
                        String::from_utf8_lossy(&dialog_state)
                    );
                }
            }
            (_, Some(leg)) => drop(self.endpoint.end(now, leg, self.rng.u16(0..800), "re\r\nason")),
            (_, None) => {}
        }
        self.drain(0);
    }

    fn call_out(&mut self, target: &str) {
        self.calls += 1;
        let leg = LegId { tenant: 1, call: self.calls, leg: 2 };
        let invite = InviteParams {
            caller: "49\r\nEvil: 1".into(),
            caller_name: "A\"\\\r\nEvil: 1".into(),
            headers: vec![
                ("X\r\nEvil".into(), "1".into()),
                ("Referred-By".into(), "<sip:a@b>\r\nEvil: 1".into()),
            ],
            identity: CallerIdOptions { asserted: self.rng.bool(), withheld: self.rng.bool() },
            history: vec!["5000".into(), "sip:a@b>;\r\nEvil: 1".into(), target.to_owned()],
            diversion: true,
            replaces: "a;to-tag=b;from-tag=c".into(),
            login: Some(client_credentials()),
            domain: if self.rng.bool() { "x.example".into() } else { "x\r\nEvil: 1".into() },
            ..InviteParams::to(target, media(20_000))
        };
        self.endpoint.invite(self.now, leg, invite);
    }

    fn drain(&mut self, bytes_in: usize) {
        let mut count = 0;
        let mut bytes_out = 0;
        let mut next: Vec<EndpointEffect> = Vec::new();
        while let Some(effect) = self.endpoint.poll() {
            count += 1;
            match effect {
                EndpointEffect::Send { bytes, .. } => {
                    bytes_out += bytes.len();
                    self.sent += 1;
                    self.check(&bytes);
                }
                other => next.push(other),
            }
        }
        self.effects += count;
        if bytes_in > 0 {
            // One incoming message must cause only a limited amount of output, so that the endpoint
            // cannot be used for traffic amplification attacks.
            assert!(count <= 24, "one message caused {count} effects");
            assert!(
                bytes_out <= 6 * bytes_in + 24 * 1_024,
                "the endpoint sent {bytes_out} bytes in response to {bytes_in} bytes"
            );
        }
        for effect in next {
            self.on_effect(effect);
        }
    }

    fn on_effect(&mut self, effect: EndpointEffect) {
        let kind =
            format!("{effect:?}").split([' ', '{', '(']).next().unwrap_or_default().to_owned();
        *self.reached.entry(kind).or_default() += 1;
        let clean = |text: &str| {
            assert!(
                !text.chars().any(char::is_control),
                "an effect contains control characters: {text:?}"
            )
        };
        match effect {
            EndpointEffect::Offered {
                leg,
                number,
                agent,
                caller,
                caller_name,
                dialog_state,
                ..
            } => {
                if agent.is_some() {
                    *self.reached.entry("Offered by a phone".to_owned()).or_default() += 1;
                }
                self.dialog_state = Some((leg, dialog_state));
                [number, caller, caller_name].iter().for_each(|text| clean(text));
                match self.rng.u32(0..5) {
                    0 => drop(self.endpoint.alert(self.now, leg)),
                    4 => drop(self.endpoint.alert_with_early_media(self.now, leg, media(20_000))),
                    1 | 2 => drop(self.endpoint.answer(self.now, leg, media(20_000))),
                    _ => drop(self.endpoint.end(self.now, leg, 486, "busy")),
                }
                self.drain(0);
            }
            EndpointEffect::Referred { leg, to, user, replaces, .. } => {
                [&to, &user, &replaces].into_iter().for_each(|text| clean(text));
                clean(self.endpoint.referred_by(leg));
                let status = self.rng.u16(0..700);
                let _ = self.endpoint.answer_refer(self.now, leg, status);
                self.call_out(&to);
                self.drain(0);
            }
            EndpointEffect::Redirected { contacts, .. } => {
                for contact in contacts {
                    clean(&contact);
                    self.call_out(&contact);
                }
                self.drain(0);
            }
            EndpointEffect::Register { id, agent, contact, .. } => {
                clean(&contact);
                clean(&agent);
                let outcome = if self.rng.bool() {
                    RegisterOutcome::Accepted(Vec::new())
                } else {
                    RegisterOutcome::Refused
                };
                self.endpoint.answer_register(self.now, id, outcome);
                self.drain(0);
            }
            EndpointEffect::Resolve { leg, host, .. } => {
                clean(&host);
                let addresses =
                    ["192.0.2.50:5070", "192.0.2.51:5070"].map(|address| address.parse().unwrap());
                self.endpoint.resolved(self.now, leg, &addresses[..self.rng.usize(0..3)]);
                self.drain(0);
            }
            EndpointEffect::Digit { digit, .. } => clean(&digit.to_string()),
            EndpointEffect::Answered { leg, dialog_state, .. }
            | EndpointEffect::Confirmed { leg, dialog_state } => {
                self.dialog_state = Some((leg, dialog_state));
            }
            _ => {}
        }
    }

    /// Checks that a sent message has valid line endings, has no injected headers and can be parsed
    /// again.
    fn check(&mut self, bytes: &[u8]) {
        let end = bytes
            .windows(4)
            .position(|w| w == b"\r\n\r\n")
            .expect("the headers end with a blank line")
            + 4;
        let (head, body) = bytes.split_at(end);
        let text = String::from_utf8_lossy(head).into_owned();
        let mut length = None;
        for line in text.split("\r\n").skip(1).filter(|line| !line.is_empty()) {
            assert!(!line.contains(['\r', '\n']), "header line {line:?} contains a bare CR or LF");
            let (name, value) = line
                .split_once(": ")
                .unwrap_or_else(|| panic!("{line:?} is not a valid header in\n{text}"));
            assert!(ALLOWED_HEADERS.contains(&name), "header {line:?} was injected into\n{text}");
            if name == "Content-Length" {
                assert!(
                    length
                        .replace(value.parse::<usize>().expect("Content-Length is a number"))
                        .is_none(),
                    "the message has only one Content-Length header"
                );
            }
        }
        assert_eq!(length, Some(body.len()), "Content-Length does not match the body of\n{text}");
        let mut framer = StreamFramer::new(self.limits);
        framer.push(bytes);
        assert!(
            matches!(framer.next_frame(), Ok(Some(_))),
            "the sent message cannot be framed:\n{text}"
        );
        if !text.starts_with("SIP/2.0") {
            self.check_parseable(bytes, &text);
            self.remember(text);
        } else if field(&text, "CSeq").ends_with("INVITE")
            && field(&text, "To").contains(";tag=cb1.")
        {
            self.remember(text);
        }
    }

    /// Checks that another endpoint does not reject a sent request as malformed.
    fn check_parseable(&self, bytes: &[u8], text: &str) {
        let mut other = Endpoint::new(EndpointConfig::new([4; 32], REALM, "192.0.2.2", 5060));
        let flow = TransportFlow {
            transport: Transport::Udp,
            remote: "192.0.2.1:5060".parse().unwrap(),
            connection: 0,
        };
        other.receive(self.now, flow, bytes, &AllowAllLookup);
        while let Some(effect) = other.poll() {
            if let EndpointEffect::Send { bytes, .. } = effect {
                let response = String::from_utf8_lossy(&bytes).into_owned();
                let is_rejected = ["SIP/2.0 400", "SIP/2.0 513", "SIP/2.0 505"]
                    .iter()
                    .any(|bad| response.starts_with(bad));
                assert!(!is_rejected, "another endpoint rejected\n{text}\nwith\n{response}");
            }
        }
    }

    fn remember(&mut self, text: String) {
        self.recent_messages.push_back(text);
        if self.recent_messages.len() > RECENT_MESSAGES_MAX {
            self.recent_messages.pop_front();
        }
    }

    fn feed_framer(&mut self, message: &[u8]) {
        let mut framer = StreamFramer::new(self.limits);
        let mut rest = message;
        while !rest.is_empty() {
            let (part, after) = rest.split_at(self.rng.usize(1..=rest.len().min(300)));
            rest = after;
            framer.push(part);
            while let Ok(Some(_)) = framer.next_frame() {}
            assert!(
                framer.pending() <= self.limits.message_bytes_max + 300,
                "the framer's buffer stays within the message size limit"
            );
        }
    }
}

fn client_credentials() -> ClientCredentials {
    ClientCredentials {
        user: "u\"\r\nEvil: 1".into(),
        realm: REALM.into(),
        md5: [1; 16],
        sha256: [2; 32],
    }
}

fn media(port: u16) -> LocalMedia {
    LocalMedia { address: IpAddr::from([192, 0, 2, 1]), port, crypto: None }
}

fn field(text: &str, name: &str) -> String {
    let start = format!("{name}: ");
    text.lines().find_map(|line| line.strip_prefix(&start)).unwrap_or_default().trim().to_owned()
}
