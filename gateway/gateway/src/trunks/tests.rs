//! Tests trunk routing, health checks, call limits and registrations.

use std::collections::BTreeMap;

use proto::v1;
use sip::{InviteParams, LocalMedia, Transport};

use super::*;

pub(super) fn host(host: &str, port: u32, priority: u32, weight: u32) -> v1::TrunkHost {
    v1::TrunkHost { host: host.into(), port, priority, weight, ..Default::default() }
}

pub(super) fn trunk(name: &str, hosts: Vec<v1::TrunkHost>) -> v1::Trunk {
    v1::Trunk { name: name.into(), hosts, ..Default::default() }
}

fn config_view(trunks: Vec<v1::Trunk>) -> Arc<ClusterConfigView> {
    let routes = trunks.into_iter().map(|trunk| v1::TrunkRoute { trunk: Some(trunk) }).collect();
    let view =
        v1::DirectoryView { secret: vec![7; 32], realm: "r".into(), routes, ..Default::default() };
    Arc::new(ClusterConfigView::updated(None, view).unwrap().unwrap())
}

pub(super) fn trunks(trunks: Vec<v1::Trunk>) -> TrunkTable {
    TrunkTable::new(0, &config_view(trunks))
}

pub(super) fn udp(address: &str) -> TransportFlow {
    TransportFlow { transport: Transport::Udp, remote: address.parse().unwrap(), connection: 0 }
}

/// Returns the destination addresses of a number's routes, in order.
fn route_addresses(trunks: &TrunkTable, now_ms: u64, number: &str, seed: u64) -> Vec<String> {
    trunks
        .routes_for(now_ms, number, seed)
        .iter()
        .map(|route| route.destination.remote.to_string())
        .collect()
}

pub(super) fn options_requests(
    requests: Vec<TrunkMaintenanceRequest>,
) -> BTreeMap<TransportFlow, u64> {
    requests
        .into_iter()
        .filter_map(|requests| match requests {
            TrunkMaintenanceRequest::Options { id, flow, .. } => Some((flow, id)),
            TrunkMaintenanceRequest::Register { .. }
            | TrunkMaintenanceRequest::Unregister { .. } => None,
        })
        .collect()
}

pub(super) fn register_requests(
    requests: Vec<TrunkMaintenanceRequest>,
) -> Vec<(u64, TransportFlow)> {
    requests
        .into_iter()
        .filter_map(|requests| match requests {
            TrunkMaintenanceRequest::Register { id, bind: params } => Some((id, params.registrar)),
            TrunkMaintenanceRequest::Options { .. }
            | TrunkMaintenanceRequest::Unregister { .. } => None,
        })
        .collect()
}

#[test]
fn routes_follow_prefix_match_and_priority() {
    let of = |name: &str, ip: &str, priority, prefixes: &[&str]| v1::Trunk {
        priority,
        prefixes: prefixes.iter().map(ToString::to_string).collect(),
        ..trunk(name, vec![host(ip, 0, 0, 0)])
    };
    let trunks = trunks(vec![
        of("any", "192.0.2.3", 20, &[]),
        of("berlin", "192.0.2.1", 5, &["+4930", "030"]),
        of("germany", "192.0.2.2", 0, &["+49"]),
        v1::Trunk { addresses: vec!["192.0.2.4".into()], ..trunk("inward", vec![]) },
    ]);
    assert_eq!(
        route_addresses(&trunks, 0, "+49301", 1),
        ["192.0.2.1:5060", "192.0.2.2:5060", "192.0.2.3:5060"]
    );
    assert_eq!(route_addresses(&trunks, 0, "+4940", 1), ["192.0.2.2:5060", "192.0.2.3:5060"]);
    assert_eq!(route_addresses(&trunks, 0, "0043", 1), ["192.0.2.3:5060"]);
}

#[test]
fn equal_priorities_share_calls_by_weight() {
    let of =
        |name: &str, ip: &str, weight| v1::Trunk { weight, ..trunk(name, vec![host(ip, 0, 0, 0)]) };
    let trunks = trunks(vec![of("a", "192.0.2.1", 3), of("b", "192.0.2.2", 1)]);
    let first = (0..10_000_u64)
        .filter(|seed| route_addresses(&trunks, 0, "1", *seed)[0] == "192.0.2.1:5060")
        .count();
    assert!((7_200..7_800).contains(&first), "{first}");
    let hosts =
        vec![host("192.0.2.1", 0, 1, 1), host("192.0.2.2", 0, 1, 1), host("192.0.2.3", 0, 2, 9)];
    let trunks = self::trunks(vec![trunk("a", hosts)]);
    let orders: Vec<_> =
        (0..10_000_u64).map(|seed| route_addresses(&trunks, 0, "1", seed)).collect();
    assert!(orders.iter().all(|order| order[2] == "192.0.2.3:5060"));
    let first = orders.iter().filter(|order| order[0] == "192.0.2.1:5060").count();
    assert!((4_700..5_300).contains(&first), "{first}");
}

#[test]
fn zero_weight_still_has_a_small_chance() {
    let hops = |weights: [u16; 3]| {
        weights
            .map(|weight| ResolvedAddress {
                address: "192.0.2.1:1".parse().unwrap(),
                priority: 1,
                weight,
            })
            .to_vec()
    };
    let first = |hops: &[ResolvedAddress], seed| {
        let order = order_by_priority_and_weight(hops, &mut SplitMix64::new(seed), |hop| {
            (hop.priority.into(), hop.weight.into())
        });
        order[0].weight
    };
    let zero = hops([0, 50, 50]);
    let light = (0..10_000).filter(|seed| first(&zero, *seed) == 0).count();
    assert!(
        (20..300).contains(&light),
        "a zero weight has a very small chance (RFC 2782): {light}"
    );
    assert_eq!(
        order_by_priority_and_weight(&hops([0, 0, 0]), &mut SplitMix64::new(1), |_| (0, 0)).len(),
        3
    );
}

#[test]
fn request_uri_uses_the_trunk_domain_or_host() {
    let tls =
        v1::TrunkHost { transport: v1::SipTransport::Tls.into(), ..host("2001:db8::7", 0, 0, 0) };
    let tcp =
        v1::TrunkHost { transport: v1::SipTransport::Tcp.into(), ..host("192.0.2.7", 5070, 2, 0) };
    let target =
        |trunk: v1::Trunk, number: &str| trunks(vec![trunk]).routes_for(0, number, 0)[0].clone();
    let route = target(trunk("t", vec![tls, tcp]), "*8#");
    assert_eq!(route.target, "sip:*8%23@[2001:db8::7];transport=tls");
    assert_eq!(
        (route.destination.transport, route.destination.remote.port()),
        (Transport::Tls, 5061)
    );
    let route = target(
        v1::Trunk {
            domain: "example.net".into(),
            ..trunk("t", vec![host("192.0.2.1", 5070, 0, 0)])
        },
        "+49",
    );
    assert_eq!(
        (route.target.as_str(), route.destination.remote.port()),
        ("sip:+49@example.net", 5070)
    );
}

#[test]
fn route_applies_trunk_settings_to_an_invite() {
    let login = v1::TrunkLogin {
        user: "u".into(),
        realm: "r".into(),
        ha1_md5: vec![1; 16],
        ha1_sha256: vec![2; 32],
    };
    let trunks = trunks(vec![v1::Trunk {
        login: Some(login),
        assert_identity: true,
        diversion: true,
        codecs: vec!["pcma".into(), "later".into()],
        ..trunk("t", vec![host("192.0.2.1", 0, 0, 0)])
    }]);
    let route = trunks.routes_for(0, "1", 0).remove(0);
    let mut invite = InviteParams::to(
        "",
        LocalMedia { address: "192.0.2.9".parse().unwrap(), port: 4_000, crypto: None },
    );
    invite.identity.withheld = true;
    let call = OutboundCall { invite, variables: Vec::new(), is_caller_unverified: false };
    let (invite, _) = route.invite(&call);
    assert_eq!(
        (invite.target.as_str(), invite.destination),
        ("sip:1@192.0.2.1", Some(udp("192.0.2.1:5060")))
    );
    assert!(invite.identity.withheld && invite.identity.asserted && invite.diversion);
    assert_eq!(invite.login.unwrap().md5, [1; 16]);
    assert_eq!(route.trunk.codecs, [sip::Codec::Pcma]);
}

#[test]
fn two_failures_mark_down_and_one_response_marks_up() {
    let mut trunks =
        trunks(vec![trunk("t", vec![host("192.0.2.1", 0, 1, 0), host("192.0.2.2", 0, 2, 0)])]);
    let first = options_requests(trunks.poll_requests(0));
    assert_eq!(first.len(), 2, "both addresses get an OPTIONS request at once");
    assert!(
        trunks.poll_requests(1).is_empty(),
        "OPTIONS is not repeated while a response is pending"
    );
    let id = first[&udp("192.0.2.1:5060")];
    trunks.on_options_response(1_000, id, 0, 0);
    assert_eq!(
        route_addresses(&trunks, 1_000, "1", 0)[0],
        "192.0.2.1:5060",
        "one failure does not mark an address as down"
    );
    trunks.on_options_response(2_000, id, 503, 0);
    assert_eq!(
        route_addresses(&trunks, 2_000, "1", 0),
        ["192.0.2.2:5060", "192.0.2.1:5060"],
        "an address that is down is still tried last"
    );
    assert_eq!((trunks.statuses(2_000)[0].up, trunks.statuses(2_000)[0].down), (1, 1));
    assert!(
        options_requests(trunks.poll_requests(12_000)).contains_key(&udp("192.0.2.1:5060")),
        "an address that is down is checked more often"
    );
    trunks.on_options_response(12_100, id, 405, 0);
    assert_eq!(
        route_addresses(&trunks, 12_100, "1", 0)[0],
        "192.0.2.1:5060",
        "an address that rejects OPTIONS counts as up"
    );
    trunks.on_options_response(13_000, 9_999, 0, 0);
}

#[test]
fn failed_trunk_is_tried_after_healthy_trunks() {
    let worse = v1::Trunk { priority: 20, ..trunk("b", vec![host("192.0.2.2", 0, 0, 0)]) };
    let mut trunks = trunks(vec![trunk("a", vec![host("192.0.2.1", 0, 0, 0)]), worse]);
    for _ in 0..2 {
        trunks.on_call_failed(5, udp("192.0.2.1:5060"), 0, 0);
    }
    assert_eq!(route_addresses(&trunks, 5, "1", 0), ["192.0.2.2:5060", "192.0.2.1:5060"]);
    assert!(
        options_requests(trunks.poll_requests(6)).contains_key(&udp("192.0.2.1:5060")),
        "a failed call triggers an immediate health check"
    );
    trunks.on_call_succeeded(udp("192.0.2.1:5060"));
    assert_eq!(route_addresses(&trunks, 6, "1", 0)[0], "192.0.2.1:5060");
    trunks.on_call_failed(7, udp("192.0.2.1:5060"), 407, 0);
    trunks.on_call_failed(7, udp("192.0.2.1:5060"), 407, 0);
    assert_eq!(
        route_addresses(&trunks, 7, "1", 0)[0],
        "192.0.2.1:5060",
        "rejected credentials do not mark an address as down"
    );
}

#[test]
fn retry_after_is_honoured() {
    let mut trunks =
        trunks(vec![trunk("t", vec![host("192.0.2.1", 0, 1, 0), host("192.0.2.2", 0, 2, 0)])]);
    options_requests(trunks.poll_requests(0));
    trunks.on_call_failed(0, udp("192.0.2.1:5060"), 503, 20);
    assert_eq!(route_addresses(&trunks, 19_999, "1", 0)[0], "192.0.2.2:5060");
    assert!(!options_requests(trunks.poll_requests(19_999)).contains_key(&udp("192.0.2.1:5060")));
    assert_eq!(
        route_addresses(&trunks, 20_000, "1", 0)[0],
        "192.0.2.1:5060",
        "the address is used again after Retry-After expires"
    );
    assert!(options_requests(trunks.poll_requests(40_000)).contains_key(&udp("192.0.2.1:5060")));
    trunks.on_call_failed(50_000, udp("192.0.2.1:5060"), 503, u32::MAX);
    trunks.on_options_response(1_000_000, 1, 200, 0);
    assert_eq!(
        route_addresses(&trunks, 1_000_000, "1", 0)[0],
        "192.0.2.1:5060",
        "a huge Retry-After does not disable an address for ever"
    );
}

#[test]
fn resolved_addresses_are_ordered_by_srv_priority() {
    let mut trunks = trunks(vec![trunk(
        "t",
        vec![host("Sip.Example.net", 0, 0, 0), host("192.0.2.9", 0, 2, 0)],
    )]);
    assert_eq!(
        route_addresses(&trunks, 0, "1", 0),
        ["192.0.2.9:5060"],
        "an unresolved host name yields no route"
    );
    let names = trunks.dns_hosts();
    assert_eq!(
        names.iter().map(|name| name.host.as_str()).collect::<Vec<_>>(),
        ["sip.example.net"]
    );
    let hop = |address: &str, priority| ResolvedAddress {
        address: address.parse().unwrap(),
        priority,
        weight: 0,
    };
    let hops = vec![hop("192.0.2.2:5070", 20), hop("192.0.2.1:5080", 10)];
    trunks.set_resolved(0, names[0].clone(), hops);
    assert_eq!(
        route_addresses(&trunks, 0, "1", 0),
        ["192.0.2.1:5080", "192.0.2.2:5070", "192.0.2.9:5060"]
    );
    assert_eq!(trunks.routes_for(0, "1", 0)[0].target, "sip:1@sip.example.net");
    trunks.set_resolved(0, names[0].clone(), vec![hop("192.0.2.3:5060", 0)]);
    assert_eq!(route_addresses(&trunks, 0, "1", 0), ["192.0.2.3:5060", "192.0.2.9:5060"]);
}

#[test]
fn trunk_enforces_concurrent_call_and_rate_limits() {
    let mut all = trunks(vec![v1::Trunk { calls_max: 2, ..trunk("t", vec![]) }]);
    let trunk_t = all.trunks[0].clone();
    let first = all.reserve_slot(0, &trunk_t).unwrap();
    let second = all.reserve_slot(0, &trunk_t).unwrap();
    assert_eq!(all.reserve_slot(0, &trunk_t).unwrap_err(), TrunkLimitError::Calls);
    drop(first);
    let third = all.reserve_slot(0, &trunk_t).unwrap();
    let failed_over = all.force_slot("t").unwrap();
    assert_eq!(all.calls("t"), 3, "a call that has failed over is counted even above the limit");
    drop((second, third, failed_over));
    assert_eq!(all.calls("t"), 0);

    let mut all = trunks(vec![v1::Trunk { calls_per_second_max: 5, ..trunk("t", vec![]) }]);
    let trunk_t = all.trunks[0].clone();
    let admitted = |all: &mut TrunkTable, now_ms| {
        (0..10).filter(|_| all.reserve_slot(now_ms, &trunk_t).is_ok()).count()
    };
    assert_eq!(
        (admitted(&mut all, 1_000), admitted(&mut all, 1_100), admitted(&mut all, 2_000)),
        (5, 0, 5)
    );
}

#[test]
fn campaign_calls_leave_a_share_of_each_limit_for_other_calls() {
    let limits = |calls_max, calls_per_second_max, campaign_percent| v1::Trunk {
        calls_max,
        calls_per_second_max,
        campaign_percent,
        ..trunk("t", vec![])
    };
    for (settings, expected) in [
        (limits(10, 0, 0), (8, 2)),
        (limits(10, 0, 100), (10, 0)),
        (limits(1, 0, 50), (1, 0)),
        (limits(0, 10, 30), (3, 7)),
        (limits(0, 0, 10), (20, 20)),
    ] {
        let mut all = trunks(vec![settings]);
        let trunk_t = all.trunks[0].clone();
        let campaign: Vec<_> =
            (0..20).filter_map(|_| all.reserve_campaign_slot(0, &trunk_t).ok()).collect();
        let others: Vec<_> = (0..20).filter_map(|_| all.reserve_slot(0, &trunk_t).ok()).collect();
        assert_eq!((campaign.len(), others.len()), expected, "{trunk_t:?}");
    }
}

#[test]
fn configuration_change_keeps_the_slots_of_active_calls() {
    let of = |calls_max| v1::Trunk { calls_max, ..trunk("t", vec![]) };
    let mut trunks = trunks(vec![of(9)]);
    let old = trunks.trunks[0].clone();
    let slot = trunks.reserve_slot(0, &old).unwrap();
    trunks.apply_config(1, &config_view(vec![of(1)]));
    let new = trunks.trunks[0].clone();
    assert_eq!(trunks.reserve_slot(1, &new).unwrap_err(), TrunkLimitError::Calls);
    trunks.apply_config(2, &config_view(vec![]));
    assert_eq!(trunks.calls("t"), 1);
    drop(slot);
    trunks.apply_config(3, &config_view(vec![]));
    assert_eq!(trunks.reserve_slot(3, &new).unwrap_err(), TrunkLimitError::Removed);
}

#[test]
fn source_matches_the_most_specific_trunk() {
    let of = |name: &str, address: &str| v1::Trunk {
        addresses: vec![address.into()],
        ..trunk(name, vec![])
    };
    let trunks =
        trunks(vec![of("all", "0.0.0.0/0"), of("one", "192.0.2.7"), of("same", "192.0.2.7/32")]);
    let of = |ip: &str| trunks.trunk_of(ip.parse().unwrap()).map(|trunk| trunk.name.clone());
    assert_eq!(
        of("192.0.2.7").as_deref(),
        Some("one"),
        "of two equally specific trunks, the first by name is chosen"
    );
    assert_eq!(of("192.0.2.8").as_deref(), Some("all"));
    assert_eq!(of("2001:db8::1"), None);
}

fn registering_trunk(expires_seconds: u32, hosts: Vec<v1::TrunkHost>) -> v1::Trunk {
    let registration = v1::TrunkRegistration { aor: "sip:u@example.net".into(), expires_seconds };
    v1::Trunk { registration: Some(registration), ..trunk("t", hosts) }
}

#[test]
fn registration_is_requested_only_once() {
    let mut trunks = trunks(vec![registering_trunk(0, vec![host("192.0.2.1", 0, 0, 0)])]);
    assert_eq!(trunks.next_due_ms(), Some(0));
    let requests = trunks.poll_requests(0);
    let Some(TrunkMaintenanceRequest::Register { id, bind: params }) = requests
        .iter()
        .find(|requests| matches!(requests, TrunkMaintenanceRequest::Register { .. }))
    else {
        panic!("{requests:?}")
    };
    let requested = (params.aor.as_str(), params.expires_seconds, params.registrar);
    assert_eq!(requested, ("sip:u@example.net", 300, udp("192.0.2.1:5060")));
    assert_eq!(trunks.statuses(0)[0].registered, Some(false));
    trunks.on_register_response(1_000, *id, 200, 100);
    assert_eq!(trunks.statuses(1_000)[0].registered, Some(true));
    assert!(register_requests(trunks.poll_requests(1_000_000)).is_empty());
    trunks.on_register_response(2_000, *id, 403, 0);
    assert_eq!(trunks.statuses(2_000)[0].registered, Some(false));
    assert!(
        register_requests(trunks.poll_requests(2_000_000)).is_empty(),
        "a rejected registration does not move to another registrar"
    );
}

#[test]
fn registration_fails_over_to_a_healthy_registrar() {
    let hosts = vec![host("192.0.2.1", 0, 1, 0), host("192.0.2.2", 0, 2, 0)];
    let mut trunks = trunks(vec![registering_trunk(3_600, hosts)]);
    let requests = trunks.poll_requests(0);
    let id = register_requests(requests.clone())[0].0;
    let ping = options_requests(requests)[&udp("192.0.2.1:5060")];
    trunks.on_register_response(100, id, 200, 3_600);
    trunks.on_options_response(1_000, ping, 0, 0);
    trunks.on_register_response(2_000, id, 408, 0);
    assert_eq!(trunks.next_due_ms(), Some(0));
    assert_eq!(register_requests(trunks.poll_requests(2_000)), [(id, udp("192.0.2.2:5060"))]);
    trunks.on_options_response(3_000, ping, 200, 0);
    assert!(
        register_requests(trunks.poll_requests(3_000)).is_empty(),
        "the registration does not move back when the first registrar recovers"
    );
}

#[test]
fn registration_waits_for_dns_resolution() {
    let mut trunks = trunks(vec![registering_trunk(0, vec![host("sip.example.net", 0, 0, 0)])]);
    assert!(trunks.poll_requests(0).is_empty());
    let name = trunks.dns_hosts().remove(0);
    let hop =
        ResolvedAddress { address: "192.0.2.1:5060".parse().unwrap(), priority: 0, weight: 0 };
    trunks.set_resolved(5, name.clone(), vec![hop]);
    let id = register_requests(trunks.poll_requests(5))[0].0;
    let hop =
        ResolvedAddress { address: "192.0.2.2:5060".parse().unwrap(), priority: 0, weight: 0 };
    trunks.set_resolved(6, name, vec![hop]);
    assert_eq!(
        register_requests(trunks.poll_requests(6)),
        [(id, udp("192.0.2.2:5060"))],
        "the registration moves to the new address"
    );
}

#[test]
fn obsolete_registration_is_removed() {
    let hosts = || vec![host("192.0.2.1", 0, 0, 0)];
    let mut trunks = trunks(vec![registering_trunk(0, hosts())]);
    let id = register_requests(trunks.poll_requests(0))[0].0;
    trunks.on_register_response(1, id, 200, 300);
    trunks.apply_config(2, &config_view(vec![registering_trunk(0, hosts())]));
    assert!(trunks.poll_requests(2).is_empty(), "an unchanged registration is kept");
    trunks.apply_config(3, &config_view(vec![registering_trunk(600, hosts())]));
    let requests = trunks.poll_requests(3);
    assert!(requests.contains(&TrunkMaintenanceRequest::Unregister { id }), "{requests:?}");
    let other = register_requests(requests)[0].0;
    assert_ne!(id, other);
    assert_eq!(trunks.unregister_all(), [TrunkMaintenanceRequest::Unregister { id: other }]);
    assert!(
        trunks
            .poll_requests(1_000_000)
            .iter()
            .all(|requests| matches!(requests, TrunkMaintenanceRequest::Options { .. }))
    );
}

#[test]
fn next_due_time_follows_the_options_interval() {
    let mut trunks = trunks(vec![v1::Trunk {
        options_seconds: 60,
        ..trunk("t", vec![host("192.0.2.1", 0, 0, 0)])
    }]);
    assert_eq!(trunks.next_due_ms(), Some(0));
    let id = *options_requests(trunks.poll_requests(0)).values().next().unwrap();
    trunks.on_options_response(500, id, 200, 0);
    assert_eq!(trunks.next_due_ms(), Some(60_500));
    assert_eq!(self::trunks(vec![]).next_due_ms(), None);
}

#[test]
fn probe_counts_only_fresh_responses_and_respects_retry_after() {
    use v1::CheckStatus::{Failed, Ok, Skipped, Warning};

    let hosts = vec![host("192.0.2.1", 5060, 0, 0), host("192.0.2.2", 5060, 0, 0)];
    let mut table = trunks(vec![trunk("carrier", hosts), trunk("inbound", Vec::new())]);
    let ids: Vec<u64> = options_requests(table.poll_requests(0)).into_values().collect();
    ids.iter().for_each(|id| table.on_options_response(1, *id, 200, 0));

    let mut probe = |now_ms: u64, responses: &[(u16, u32)]| {
        table.probe_now(now_ms);
        let sent = options_requests(table.poll_requests(now_ms));
        assert!(!table.probe_results(now_ms).1, "an earlier response was counted");
        assert_eq!(sent.len(), responses.len());
        for (id, (status, retry_after_seconds)) in sent.into_values().zip(responses) {
            table.on_options_response(now_ms + 1, id, *status, *retry_after_seconds);
        }

        let (results, is_complete) = table.probe_results(now_ms);
        assert!(is_complete);
        assert_eq!((results[1].target.as_str(), results[1].status()), ("inbound", Skipped));
        results[0].status()
    };
    assert_eq!(probe(1_000, &[(200, 0), (405, 0)]), Ok);
    assert_eq!(probe(2_000, &[(200, 0), (503, 60)]), Warning);
    assert_eq!(probe(3_000, &[(0, 0)]), Failed);
}

#[test]
fn probe_reports_a_refused_registration_and_an_unknown_host() {
    let registration =
        v1::TrunkRegistration { aor: "sip:a@example.com".into(), ..Default::default() };
    let registering = v1::Trunk {
        registration: Some(registration),
        ..trunk("a", vec![host("192.0.2.1", 5060, 0, 0)])
    };
    let mut table = trunks(vec![registering, trunk("b", vec![host("sip.example", 0, 0, 0)])]);
    let requests = table.poll_requests(0);
    let (id, _) = register_requests(requests.clone())[0];
    options_requests(requests).values().for_each(|id| table.on_options_response(1, *id, 200, 0));

    table.on_register_response(1, id, 403, 0);
    let (results, is_complete) = table.probe_results(0);
    assert!(!is_complete, "DNS may still answer");
    assert_eq!(results[0].message, "REGISTER failed with the status 403");
    assert!(results[0].remedy.contains("`login`"), "{results:?}");
    assert!(results[1].message.ends_with("DNS has no address for sip.example"), "{results:?}");
    assert!(results.iter().all(|result| result.status() == v1::CheckStatus::Failed));

    table.on_register_response(2, id, 200, 300);
    assert_eq!(table.probe_results(0).0[0].status(), v1::CheckStatus::Ok);
}
