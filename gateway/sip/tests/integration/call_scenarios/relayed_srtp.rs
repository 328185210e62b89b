//! SRTP with a phone that is connected to another gateway than its call.

use sip::stateless_proxy::StatelessProxy;
use sip::{
    EndpointConfig, EndpointEffect, InviteParams, LegId, MessageHead, SrtpPolicy, TransportFlow,
};

use super::srtp::{LOCAL_KEY, REMOTE_KEY, WITH_KEY, over_tls, remote_crypto_line, tls, with_srtp};
use super::stateless_proxy::{
    edge_address, expect_forward, expect_response, owner_address, phone_request, phone_response,
    register_at,
};
use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };
const PHONE: &str = "198.51.100.20:41000";
const CONTACT: &str = "sip:alice@198.51.100.20:5070;transport=tcp";
const WRAPPING_VERSION: u32 = 16;

/// The gateway that has the call, and the proxy of the gateway at which the phone is registered.
struct Gateways {
    owner: EndpointHarness,
    edge: StatelessProxy,
    path: String,
    /// Everything that has passed between the two.
    relayed: String,
}

impl Gateways {
    fn new(phone: TransportFlow, cluster_version: u32) -> Self {
        let mut config = EndpointConfig::new(SECRET, "cordboard", "192.0.2.2", 5060);
        config.cluster_version = cluster_version;
        let edge = StatelessProxy::new(&config);
        let path = register_at(&mut harness_with(|it| *it = config), phone, CONTACT);
        let owner = harness_with(|config| config.cluster_version = cluster_version);
        Self { owner, edge, path, relayed: String::new() }
    }

    /// Returns the INVITE that reaches the phone.
    fn call(&mut self, srtp: SrtpPolicy) -> String {
        let route = vec![self.path.clone()];
        let invite = InviteParams { route, media: WITH_KEY, srtp, ..invite_to(CONTACT) };
        self.owner.endpoint.invite(self.owner.now, LEG, invite);
        self.owner.drain();
        self.relay_request()
    }

    /// Returns the owner's next request as it reaches the phone.
    fn relay_request(&mut self) -> String {
        let request = self.owner.expect_sent("");
        self.relayed += &request;
        let head = MessageHead::read(request.as_bytes());
        expect_forward(self.edge.classify(owner_address(), &head)).1
    }

    fn accept(&mut self, request: &str) {
        let sdp = with_srtp(ANSWER, &remote_crypto_line(1));
        let response = phone_response(request, "200 OK", &sdp);
        let head = MessageHead::read(response.as_bytes());
        let (_, response) = expect_response(self.edge.classify(tls(PHONE), &head));
        self.relayed += &response;
        self.owner.receive_from(edge_address(), &response);
        assert!(self.relay_request().starts_with("ACK "));
    }

    /// Has the phone put the call on hold, and returns the response that reaches it.
    fn hold(&mut self, invite: &str) -> String {
        let request = over_tls(&phone_request("INVITE", 1, invite).replace("/TCP", "/UDP"));
        let head = request.split("Content-Length").next().unwrap().replace("\r\n", "\n");
        let sdp = with_srtp(ANSWER, &remote_crypto_line(1)) + "a=sendonly\n";
        let request = with_body(&head, "application/sdp", &sdp);
        let action = self.edge.forward(request.as_bytes(), tls(PHONE), owner_address());
        let (_, request) = expect_forward(action);
        self.owner.receive_from(edge_address(), &request);
        let response = self.owner.expect_sent("SIP/2.0 ");
        self.relayed += &(request + &response);
        let head = MessageHead::read(response.as_bytes());
        expect_response(self.edge.classify(owner_address(), &head)).1
    }
}

#[test]
fn connection_of_the_phone_decides_the_offer() {
    for (phone, srtp, has_key) in [
        (tls(PHONE), SrtpPolicy::Default, true),
        (tls(PHONE), SrtpPolicy::Optional, true),
        (tls(PHONE), SrtpPolicy::Required, true),
        (tls(PHONE), SrtpPolicy::Disabled, false),
        (tcp(PHONE, 3), SrtpPolicy::Default, false),
        (tcp(PHONE, 3), SrtpPolicy::Optional, false),
    ] {
        let invite = Gateways::new(phone, WRAPPING_VERSION).call(srtp);
        assert_eq!(invite.contains(" RTP/SAVP "), has_key, "{srtp:?}: {invite}");
        assert_eq!(invite.contains(LOCAL_KEY), has_key, "{srtp:?}: {invite}");
    }
}

#[test]
fn keys_of_a_call_a_hold_and_a_failover_are_hidden_between_gateways() {
    for version in [WRAPPING_VERSION - 1, WRAPPING_VERSION] {
        let mut gateways = Gateways::new(tls(PHONE), version);
        let invite = gateways.call(SrtpPolicy::Required);
        gateways.accept(&invite);
        let EndpointEffect::Answered { media, dialog_state, .. } = gateways.owner.next_effect()
        else {
            panic!()
        };
        assert_eq!(media.crypto, Some([2; 30]));

        let held = gateways.hold(&invite);
        assert!(held.starts_with("SIP/2.0 200 ") && held.contains(LOCAL_KEY), "{held}");

        gateways.owner = harness_with(|config| config.cluster_version = version);
        let successor = &mut gateways.owner;
        successor.endpoint.adopt(successor.now, LEG, &dialog_state).unwrap();
        successor.endpoint.reoffer(successor.now, LEG, WITH_KEY).unwrap();
        successor.drain();
        let reinvite = gateways.relay_request();
        assert!(reinvite.contains(LOCAL_KEY), "{reinvite}");
        gateways.accept(&reinvite);

        // A gateway of the previous release could not unwrap a key.
        for key in [LOCAL_KEY, REMOTE_KEY] {
            assert_eq!(gateways.relayed.contains(key), version < WRAPPING_VERSION);
        }
    }
}
