//! A test harness for the SIP endpoint. Tests act as the remote party by passing in SIP messages as
//! text, and advance the clock manually.
#![allow(dead_code, clippy::unwrap_used, missing_docs, unreachable_pub)]

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use sip::{
    DidAndAuthLookup, DigestHa1, Endpoint, EndpointConfig, EndpointEffect, InviteParams,
    LegEndCause, LegId, LocalMedia, RegisteredAgent, SrtpPolicy, TemporarySipLogin, TimestampMs,
    Transport, TransportFlow,
};

pub const SECRET: [u8; 32] = *b"0123456789abcdef0123456789ABCDEF";

/// Default cluster version of the tests. Tests that need another version set it explicitly.
pub const CLUSTER_VERSION: u32 = 7;

/// Address of the trunk whose P-Asserted-Identity is trusted.
pub const TRUSTED: &str = "192.0.2.88:5060";

/// Address from which Bob's phone has registered.
pub const PHONE: &str = "198.51.100.30:5062";

/// An address that belongs to no trunk.
pub const UNKNOWN_SOURCE: &str = "203.0.113.66:5060";

pub struct MockDidAndAuthLookup;

impl DidAndAuthLookup for MockDidAndAuthLookup {
    fn tenant_of_number(&self, number: &str) -> Option<u32> {
        (number == "5000").then_some(1)
    }
    fn is_trunk_account(&self, user: &str, source: IpAddr) -> bool {
        user == "account7" && source == address(TRUSTED).ip()
    }
    fn trunk_allows(&self, ip: IpAddr) -> bool {
        ip != IpAddr::from([203, 0, 113, 66])
    }
    fn trusts_identity(&self, ip: IpAddr) -> bool {
        ip == address(TRUSTED).ip()
    }
    fn phone_owner(&self, flow: TransportFlow) -> Option<RegisteredAgent> {
        (flow == udp(PHONE) || flow.connection == 9)
            .then(|| RegisteredAgent { agent: "bob".to_owned(), tenant: 2 })
    }
    fn is_emergency(&self, number: &str) -> bool {
        number == "112"
    }
    fn default_emergency_number(&self) -> Option<String> {
        Some("112".to_owned())
    }
    fn srtp(&self, source: IpAddr, caller: &str) -> SrtpPolicy {
        match source {
            _ if caller == "alice" => SrtpPolicy::Required,
            IpAddr::V4(ip) if ip.octets() == [192, 0, 2, 101] => SrtpPolicy::Disabled,
            IpAddr::V4(ip) if ip.octets() == [192, 0, 2, 102] => SrtpPolicy::Optional,
            _ => SrtpPolicy::Default,
        }
    }
    fn credential(&self, agent: &str) -> Option<DigestHa1> {
        let tenant = match agent {
            "alice" => 1,
            "bob" => 2,
            _ => return None,
        };
        Some(DigestHa1 { md5: md5_ha1(agent), sha256: sha256_ha1(agent), tenant })
    }
    /// Provides two temporary logins for the agent Alice: `alice~9` is valid, and `alice~1` has
    /// expired.
    fn temporary_login(&self, user: &str) -> Option<TemporarySipLogin> {
        let until = match user {
            "alice~9" => TimestampMs(u64::MAX),
            "alice~1" => TimestampMs(1),
            _ => return None,
        };
        Some(TemporarySipLogin {
            agent: "alice".to_owned(),
            expires_at: until,
            ha1: DigestHa1::from_password(user, "cordboard", "counted", 4),
        })
    }
}

pub fn udp(address: &str) -> TransportFlow {
    TransportFlow { transport: Transport::Udp, remote: address.parse().unwrap(), connection: 0 }
}

pub fn tcp(address: &str, connection: u64) -> TransportFlow {
    TransportFlow { transport: Transport::Tcp, remote: address.parse().unwrap(), connection }
}

pub struct EndpointHarness {
    pub endpoint: Endpoint,
    pub now: TimestampMs,
    pub sent: VecDeque<(TransportFlow, String)>,
    pub effects: VecDeque<EndpointEffect>,
    pub from: TransportFlow,
    /// Whether the harness calls `mark_committed` for each incoming call, as if the cluster had
    /// stored the call immediately.
    pub commits: bool,
}

pub fn new_harness() -> EndpointHarness {
    harness_with(|_| {})
}

pub fn harness_with(change: impl FnOnce(&mut EndpointConfig)) -> EndpointHarness {
    let mut config = EndpointConfig::new(SECRET, "cordboard", "192.0.2.1", 5060);
    config.cluster_version = CLUSTER_VERSION;
    change(&mut config);
    EndpointHarness {
        endpoint: Endpoint::new(config),
        now: TimestampMs(1_700_000_000_000),
        sent: VecDeque::new(),
        effects: VecDeque::new(),
        from: udp("192.0.2.77:5060"),
        commits: true,
    }
}

pub const MEDIA: LocalMedia = LocalMedia {
    address: IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 1)),
    port: 20_000,
    crypto: None,
};

pub fn invite_to(target: &str) -> InviteParams {
    InviteParams {
        caller: "491234".to_owned(),
        caller_name: "Ann \"A\" \\ B".to_owned(),
        number: "5000".to_owned(),
        headers: vec![
            ("X-Queue".to_owned(), "support".to_owned()),
            ("X-Bad".to_owned(), "a\r\nEvil: 1".to_owned()),
        ],
        ..InviteParams::to(target, MEDIA)
    }
}

impl EndpointHarness {
    pub fn receive(&mut self, text: &str) {
        let from = self.from;
        self.receive_from(from, text);
    }

    pub fn receive_from(&mut self, from: TransportFlow, text: &str) {
        self.endpoint.receive(self.now, from, crlf(text).as_bytes(), &MockDidAndAuthLookup);
        self.drain();
    }

    pub fn receive_bytes(&mut self, bytes: &[u8]) {
        self.endpoint.receive(self.now, self.from, bytes, &MockDidAndAuthLookup);
        self.drain();
    }

    pub fn drain(&mut self) {
        while let Some(effect) = self.endpoint.poll() {
            match effect {
                EndpointEffect::Send { flow, bytes } => {
                    let text = String::from_utf8(bytes.to_vec()).unwrap();
                    assert_well_formed(&text);
                    self.sent.push_back((flow, text));
                }
                EndpointEffect::Offered { leg, .. } if self.commits => {
                    self.endpoint.mark_committed(leg);
                    self.effects.push_back(effect);
                }
                other => self.effects.push_back(other),
            }
        }
    }

    /// Advances the clock, firing each timer at its deadline.
    pub fn advance(&mut self, ms: u64) {
        let end = self.now.plus(ms);
        while let Some(at) = self.endpoint.next_timeout().filter(|at| *at <= end) {
            self.now = self.now.max(at);
            self.endpoint.timeout(self.now);
            self.drain();
        }
        self.now = end;
    }

    /// Returns the next sent message and asserts that it begins with `start`.
    #[track_caller]
    pub fn expect_sent(&mut self, start: &str) -> String {
        self.expect_sent_with_flow(start).1
    }

    #[track_caller]
    pub fn expect_sent_with_flow(&mut self, start: &str) -> (TransportFlow, String) {
        let Some((flow, text)) = self.sent.pop_front() else {
            panic!("expected {start}, but nothing was sent")
        };
        assert!(text.starts_with(start), "expected {start}, got\n{text}");
        (flow, text)
    }

    #[track_caller]
    pub fn expect_nothing_sent(&mut self) {
        assert!(self.sent.is_empty(), "unexpected messages were sent: {:?}", self.sent);
    }

    #[track_caller]
    pub fn next_effect(&mut self) -> EndpointEffect {
        self.effects.pop_front().expect("the endpoint emitted an effect")
    }

    #[track_caller]
    pub fn expect_no_effect(&mut self) {
        assert!(self.effects.is_empty(), "unexpected effects were emitted: {:?}", self.effects);
    }

    #[track_caller]
    pub fn expect_ended(&mut self, leg: LegId, cause: LegEndCause, status: u16) {
        assert_eq!(self.next_effect(), EndpointEffect::Ended { leg, cause, status });
        self.expect_no_effect();
    }

    /// Asserts that 100 Trying was sent and a call was offered, and returns its leg.
    #[track_caller]
    pub fn expect_offered(&mut self) -> LegId {
        self.expect_sent("SIP/2.0 100 Trying\r\n");
        match self.next_effect() {
            EndpointEffect::Offered { leg, .. } => leg,
            other => panic!("expected an Offered effect, got {other:?}"),
        }
    }

    /// Establishes an incoming call, including the ACK, and returns its leg and the 200.
    #[track_caller]
    pub fn establish_incoming(&mut self) -> (LegId, String) {
        self.establish_incoming_with_id("call-1")
    }

    /// Establishes an incoming call with the given Call-ID.
    #[track_caller]
    pub fn establish_incoming_with_id(&mut self, call: &str) -> (LegId, String) {
        self.receive(&invite().replace("call-1", call));
        let leg = self.expect_offered();
        self.endpoint.answer(self.now, leg, MEDIA).unwrap();
        self.drain();
        let ok = self.expect_sent("SIP/2.0 200 OK\r\n");
        self.receive(&in_dialog("ACK", 1, &ok, ""));
        assert!(matches!(self.next_effect(), EndpointEffect::Confirmed { .. }));
        self.expect_nothing_sent();
        (leg, ok)
    }

    /// Establishes an outgoing call to an agent and returns its leg and the INVITE.
    #[track_caller]
    pub fn establish_outgoing(&mut self) -> (LegId, String) {
        let leg = LegId { tenant: 1, call: 77, leg: 2 };
        self.endpoint.invite(self.now, leg, invite_to("sip:bob@192.0.2.50:5070"));
        self.drain();
        let (flow, invite) =
            self.expect_sent_with_flow("INVITE sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
        self.receive_from(flow, &response(&invite, "200 OK", "b1", ANSWER));
        self.expect_sent("ACK sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
        assert!(matches!(self.next_effect(), EndpointEffect::Answered { .. }));
        (leg, invite)
    }

    /// Runs all timers and asserts that no legs or transactions remain.
    #[track_caller]
    pub fn expect_no_leaks(&mut self) {
        self.advance(200_000);
        assert_eq!(self.endpoint.legs().count(), 0);
        assert_eq!(self.endpoint.transaction_count(), 0);
    }
}

/// Asserts the basic syntax that every sent message must have.
pub fn assert_well_formed(text: &str) {
    let (head, body) = text.split_once("\r\n\r\n").expect("the headers end with a blank line");
    assert!(
        !head.replace("\r\n", "").contains(['\r', '\n']),
        "the headers contain a bare CR or LF: {head:?}"
    );
    for name in ["Via", "From", "To", "Call-ID", "CSeq", "Content-Length"] {
        assert!(
            head.contains(&format!("\r\n{name}: ")) || head.contains("SIP/2.0 4"),
            "the {name} header is missing from\n{head}"
        );
    }
    let length = field(text, "Content-Length");
    assert_eq!(
        length.parse::<usize>().unwrap(),
        body.len(),
        "Content-Length does not match the body of\n{text}"
    );
}

/// Converts the LF line endings of a literal message to CRLF.
pub fn crlf(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\n', "\r\n")
}

/// Returns the first value of a header.
#[track_caller]
pub fn field(text: &str, name: &str) -> String {
    let start = format!("{name}: ");
    let line = text
        .lines()
        .take_while(|line| !line.trim().is_empty())
        .find(|line| line.starts_with(&start));
    line.map(|line| line[start.len()..].trim().to_owned()).unwrap_or_default()
}

pub fn body(text: &str) -> &str {
    text.split_once("\r\n\r\n").map_or("", |(_, body)| body)
}

pub const OFFER: &str = "v=0
o=ann 1 1 IN IP4 192.0.2.77
s=-
c=IN IP4 192.0.2.77
t=0 0
m=audio 6000 RTP/AVP 8 0 101
a=rtpmap:101 telephone-event/8000
a=sendrecv
";

pub const ANSWER: &str = "v=0
o=bob 1 1 IN IP4 192.0.2.50
s=-
c=IN IP4 192.0.2.50
t=0 0
m=audio 7000 RTP/AVP 0 101
a=rtpmap:101 telephone-event/8000
";

pub fn with_body(head: &str, content_type: &str, text: &str) -> String {
    let text = crlf(text);
    if text.is_empty() {
        return crlf(&format!("{head}Content-Length: 0\n\n"));
    }
    crlf(&format!("{head}Content-Type: {content_type}\nContent-Length: {}\n\n{text}", text.len()))
}

/// Returns a caller's INVITE with the default SDP offer.
pub fn invite() -> String {
    invite_with("", OFFER)
}

pub fn invite_with(extra_headers: &str, sdp: &str) -> String {
    let head = format!(
        "INVITE sip:5000@192.0.2.1 SIP/2.0
Via: SIP/2.0/UDP 192.0.2.77:5060;branch=z9hG4bKa1;rport
Max-Forwards: 70
From: \"Ann\" <sip:491234@192.0.2.77>;tag=a1
To: <sip:5000@192.0.2.1>
Call-ID: call-1@192.0.2.77
CSeq: 1 INVITE
Contact: <sip:491234@192.0.2.77:5060>
{extra_headers}"
    );
    with_body(&head, "application/sdp", sdp)
}

/// Builds a caller's request in the dialog that the 2xx `ok` created.
pub fn in_dialog(method: &str, cseq: u32, ok: &str, extra_headers: &str) -> String {
    in_dialog_with(method, cseq, ok, extra_headers, "", "")
}

pub fn in_dialog_with(
    method: &str,
    cseq: u32,
    ok: &str,
    extra_headers: &str,
    content_type: &str,
    text: &str,
) -> String {
    let contact = field(ok, "Contact");
    let target = contact.trim_matches(['<', '>']);
    let (from, to, call) = (field(ok, "From"), field(ok, "To"), field(ok, "Call-ID"));
    let head = format!(
        "{method} {target} SIP/2.0
Via: SIP/2.0/UDP 192.0.2.77:5060;branch=z9hG4bK{method}{cseq};rport
Max-Forwards: 70
From: {from}
To: {to}
Call-ID: {call}
CSeq: {cseq} {method}
Contact: <sip:491234@192.0.2.77:5060>
{extra_headers}"
    );
    with_body(&head, content_type, text)
}

/// Builds an agent's request in the dialog of an outgoing INVITE, with From and To swapped.
pub fn agent_request(method: &str, cseq: u32, invite: &str, tag: &str) -> String {
    let contact = field(invite, "Contact");
    let target = contact.trim_matches(['<', '>']);
    let (from, to, call) = (field(invite, "To"), field(invite, "From"), field(invite, "Call-ID"));
    let head = format!(
        "{method} {target} SIP/2.0
Via: SIP/2.0/UDP 192.0.2.50:5070;branch=z9hG4bKagent{method}{cseq}
Max-Forwards: 70
From: {from};tag={tag}
To: {to}
Call-ID: {call}
CSeq: {cseq} {method}
Contact: <sip:bob@192.0.2.50:5070>
"
    );
    with_body(&head, "", "")
}

/// Builds the remote party's response to a sent request.
pub fn response(request: &str, status: &str, tag: &str, sdp: &str) -> String {
    response_with(request, status, tag, "Contact: <sip:bob@192.0.2.50:5070>\n", sdp)
}

pub fn response_with(
    request: &str,
    status: &str,
    tag: &str,
    extra_headers: &str,
    sdp: &str,
) -> String {
    let to = field(request, "To");
    let to = if to.contains("tag=") || tag.is_empty() { to } else { format!("{to};tag={tag}") };
    let head = format!(
        "SIP/2.0 {status}
Via: {}
From: {}
To: {to}
Call-ID: {}
CSeq: {}
{extra_headers}",
        field(request, "Via"),
        field(request, "From"),
        field(request, "Call-ID"),
        field(request, "CSeq"),
    );
    with_body(&head, "application/sdp", sdp)
}

pub fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

pub fn md5_ha1(agent: &str) -> [u8; 16] {
    use md5::Digest;
    md5::Md5::digest(format!("{agent}:cordboard:secret")).into()
}

pub fn sha256_ha1(agent: &str) -> [u8; 32] {
    use sha2::Digest;
    sha2::Sha256::digest(format!("{agent}:cordboard:secret")).into()
}
