//! SDP offers and answers. An input is a settings byte and a sequence of bodies. The first is the
//! offer of an incoming call, and the others are offers in its re-INVITEs. Each also answers an
//! outgoing call.

use sip::{
    Endpoint, EndpointConfig, EndpointEffect, InviteParams, LegId, LocalMedia, TimestampMs,
    Transport, TransportFlow,
};

use crate::{join, sip_simulation::AllowAllLookup, split};

const NOW: TimestampMs = TimestampMs(1_700_000_000_000);
const TRANSPORTS: [Transport; 3] = [Transport::Udp, Transport::Tls, Transport::Wss];
const CONTACT: &str = "Contact: <sip:1@192.0.2.50:5070>\r\n";

const SESSION: &str = "v=0\no=- 1 1 IN IP4 192.0.2.50\ns=-\nc=IN IP4 192.0.2.50\nt=0 0\n";
const PLAIN: &str = "m=audio 7000 RTP/AVP 9 18 8 0 13 101\na=rtpmap:101 telephone-event/8000\n\
    a=fmtp:101 0-16\na=fmtp:18 annexb=no\na=ptime:30\na=rtcp:7003 IN IP6 2001:db8::1\na=sendonly\n\
    m=video 7002 RTP/AVP 31\n";
const SDES: &str = "m=audio 7000 RTP/SAVP 0\na=crypto:1 AES_CM_128_HMAC_SHA1_80 \
    inline:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwd|2^31|1:4\n";
const WEBRTC: &str = "a=group:BUNDLE 0\nm=audio 9 UDP/TLS/RTP/SAVPF 111 0 110\na=ice-ufrag:aBcD\n\
    a=ice-pwd:0123456789012345678901ab\na=fingerprint:sha-256 00:01:02:03:04:05:06:07:08:09:0A:0B:\
    0C:0D:0E:0F:10:11:12:13:14:15:16:17:18:19:1A:1B:1C:1D:1E:1F\na=setup:actpass\na=mid:0\n\
    a=candidate:1 1 udp 2113937151 192.0.2.50 50000 typ host\na=rtcp-mux\n\
    a=rtpmap:111 opus/48000/2\na=rtpmap:110 telephone-event/48000\n";

/// A gateway's SIP endpoint and the remote party's view of it.
struct Negotiation {
    endpoint: Endpoint,
    flow: TransportFlow,
    /// The last message that the endpoint has sent.
    sent: String,
    has_accepted_offer: bool,
}

pub(crate) fn run(input: &[u8]) -> bool {
    let [settings, bodies @ ..] = input else { return false };
    let mut negotiation = Negotiation::new(TRANSPORTS[usize::from(*settings) % TRANSPORTS.len()]);
    let mut to = "To: <sip:5000@192.0.2.1>\r\n".to_owned();
    for (number, body) in (1..).zip(split(bodies)) {
        negotiation.request("INVITE", number, &to, body);
        if negotiation.sent.starts_with("SIP/2.0 200") {
            to = negotiation.sent_headers(&["To"]);
            negotiation.request("ACK", number, &to, b"");
        }
        negotiation.answer_outgoing_call(number, body);
    }

    // A gateway that takes a call over must be able to use whatever was negotiated.
    let mut other = endpoint();
    for leg in negotiation.endpoint.legs() {
        let Some(state) = negotiation.endpoint.dialog_state(leg) else { continue };
        other.adopt(NOW, leg, &state).expect("the saved dialog state can be restored");
        let _ = other.reoffer(NOW, leg, local_media());
    }
    negotiation.has_accepted_offer
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seed = |(media, transport): (&str, u8)| {
        let first = format!("{SESSION}{media}").replace('\n', "\r\n");
        let second = first.replace("o=- 1 1", "o=- 1 2").replace("actpass", "active");
        join(&[transport], &[first.into_bytes(), second.into_bytes()])
    };
    [PLAIN, SDES, WEBRTC].into_iter().zip(0..).map(seed).collect()
}

impl Negotiation {
    fn new(transport: Transport) -> Self {
        let connection = u64::from(transport != Transport::Udp);
        let flow = TransportFlow { transport, remote: ([192, 0, 2, 50], 5_070).into(), connection };
        Self { endpoint: endpoint(), flow, sent: String::new(), has_accepted_offer: false }
    }

    fn request(&mut self, method: &str, number: u64, to: &str, body: &[u8]) {
        let head = format!(
            "{method} sip:5000@192.0.2.1 SIP/2.0\r\n\
             Via: SIP/2.0/UDP 192.0.2.50:5070;branch=z9hG4bK{method}{number}\r\n\
             From: <sip:1@192.0.2.50>;tag=a\r\n{to}Call-ID: sdp\r\nCSeq: {number} {method}\r\n"
        );
        self.receive(&head, body);
    }

    fn answer_outgoing_call(&mut self, call: u64, body: &[u8]) {
        let invite = InviteParams {
            destination: Some(self.flow),
            ..InviteParams::to("sip:1@192.0.2.50:5070", local_media())
        };
        self.endpoint.invite(NOW, LegId { tenant: 1, call, leg: 2 }, invite);
        self.drain();
        let headers = self.sent_headers(&["Via", "From", "Call-ID", "CSeq"]);
        self.receive(&format!("SIP/2.0 200 OK\r\n{headers}To: <sip:1@192.0.2.50>;tag=b\r\n"), body);
    }

    fn receive(&mut self, head: &str, body: &[u8]) {
        let length = body.len();
        let head = format!(
            "{head}{CONTACT}Content-Type: application/sdp\r\nContent-Length: {length}\r\n\r\n"
        );
        self.endpoint.receive(NOW, self.flow, &[head.as_bytes(), body].concat(), &AllowAllLookup);
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(effect) = self.endpoint.poll() {
            match effect {
                EndpointEffect::Send { bytes, .. } => {
                    self.sent = String::from_utf8_lossy(&bytes).into_owned();
                }
                EndpointEffect::Offered { leg, .. } => {
                    self.has_accepted_offer |=
                        self.endpoint.answer(NOW, leg, local_media()).is_ok();
                }
                _ => {}
            }
        }
    }

    fn sent_headers(&self, names: &[&str]) -> String {
        let is_wanted = |line: &&str| line.split_once(':').is_some_and(|it| names.contains(&it.0));
        self.sent.split_inclusive("\r\n").filter(is_wanted).collect()
    }
}

fn endpoint() -> Endpoint {
    let mut config = EndpointConfig::new([3; 32], "cordboard", "192.0.2.1", 5_060);
    config.cluster_version = cluster_version::LATEST_VERSION;
    config.fingerprint = Some([0xAB; 32]);
    Endpoint::new(config)
}

fn local_media() -> LocalMedia {
    LocalMedia { address: [192, 0, 2, 1].into(), port: 20_000, crypto: Some([7; 30]) }
}
