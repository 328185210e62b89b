//! Tests admission control with single scenarios and with a simulated server of known capacity.

use std::collections::VecDeque;

use proto::v1;
use sip::MessageHead;

use super::*;

const SECOND_US: u64 = 1_000_000;

fn view(trunk: v1::Trunk) -> Arc<ClusterConfigView> {
    let routes = vec![v1::TrunkRoute { trunk: Some(trunk) }];
    let view = v1::DirectoryView {
        secret: vec![7; 32],
        realm: "r".into(),
        routes,
        emergency: vec!["112".into()],
        ..Default::default()
    };
    Arc::new(ClusterConfigView::updated(None, view).unwrap().unwrap())
}

/// Creates admission control with 10.0.0.0/8 as a trunk.
fn admission(limits: AdmissionLimits) -> AdmissionControl {
    let mut admission = AdmissionControl::new(limits, 7, 0);
    let addresses = vec!["10.0.0.0/8".to_owned()];
    admission.set_view(&view(v1::Trunk { name: "t".into(), addresses, ..Default::default() }));
    admission
}

fn request(method: &str, number: &str, call: u64, tag: &str) -> Vec<u8> {
    format!(
        "{method} sip:{number}@h SIP/2.0\r\nTo: <sip:{number}@h>{tag}\r\nCall-ID: {call}\r\n\r\n"
    )
    .into_bytes()
}

fn invite(call: u64) -> Vec<u8> {
    request("INVITE", "5000", call, "")
}

fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn refused(verdict: AdmissionVerdict) -> bool {
    matches!(verdict, AdmissionVerdict::Refuse { .. })
}

#[test]
fn delayed_new_requests_are_refused_but_in_dialog_requests_pass() {
    let mut admission = admission(AdmissionLimits::default());
    let late = AdmissionLimits::default().delay_us_max;
    assert!(refused(admission.decide(0, ip("10.0.0.1"), &MessageHead::read(&invite(1)), 0, late)));
    for in_dialog in [
        request("ACK", "5000", 1, ""),
        request("BYE", "5000", 2, ""),
        request("CANCEL", "5000", 3, ""),
        request("INVITE", "5000", 4, ";tag=x"),
        b"SIP/2.0 200 OK\r\n\r\n".to_vec(),
    ] {
        assert_eq!(
            admission.decide(0, ip("192.0.2.1"), &MessageHead::read(&in_dialog), 9_999, late * 9),
            AdmissionVerdict::Pass
        );
    }
    assert!(
        refused(admission.decide(1, ip("10.0.0.1"), &MessageHead::read(&invite(5)), 9_999, 0)),
        "a call is refused while too many commands are pending"
    );
    assert_eq!(
        admission.decide(1, ip("10.0.0.1"), &MessageHead::read(&invite(6)), 10, 10),
        AdmissionVerdict::Pass
    );
    let counts = admission.stats();
    assert_eq!(
        (counts.refused_delay, counts.refused_pending, counts.passed_new, counts.passed_in_dialog),
        (1, 1, 1, 5)
    );
}

#[test]
fn retransmissions_get_the_same_decision() {
    let mut admission = admission(AdmissionLimits::default());
    let late = AdmissionLimits::default().delay_us_max;
    assert_eq!(
        admission.decide(0, ip("10.0.0.1"), &MessageHead::read(&invite(1)), 0, 0),
        AdmissionVerdict::Pass
    );
    assert_eq!(
        admission.decide(500_000, ip("10.0.0.1"), &MessageHead::read(&invite(1)), 9_999, late),
        AdmissionVerdict::Pass
    );
    let first = admission.decide(500_000, ip("10.0.0.1"), &MessageHead::read(&invite(2)), 0, late);
    assert!(refused(first));
    assert_eq!(
        admission.decide(600_000, ip("10.0.0.1"), &MessageHead::read(&invite(2)), 0, 0),
        first,
        "a retransmission gets the same refusal"
    );
    assert_eq!(
        admission.decide(2_000_000, ip("10.0.0.1"), &MessageHead::read(&invite(2)), 0, 0),
        AdmissionVerdict::Pass,
        "a later retry is admitted"
    );
    let passed = (0..100).filter(|_| {
        admission.decide(2_000_000, ip("10.0.0.1"), &MessageHead::read(&invite(1)), 9_999, 0)
            == AdmissionVerdict::Pass
    });
    assert!(passed.count() < 40, "an admitted Call-ID cannot bypass the limits indefinitely");
}

#[test]
fn retry_after_values_are_spread_evenly() {
    let mut admission = admission(AdmissionLimits::default());
    let mut seconds = [0; 6];
    for call in 0..5_000_u64 {
        let source = ip(&format!("192.0.{}.{}", call / 250, call % 250));
        match admission.decide(0, source, &MessageHead::read(&invite(call)), 0, u64::MAX / 2) {
            AdmissionVerdict::Refuse { retry_after_seconds, .. } => {
                seconds[retry_after_seconds as usize] += 1
            }
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(seconds[0], 0);
    assert!(seconds[1..].iter().all(|count| (800..1_200).contains(count)), "{seconds:?}");
}

#[test]
fn emergency_calls_bypass_overload_up_to_their_own_limit() {
    let mut admission = admission(AdmissionLimits::default());
    let late = u64::MAX / 2;
    let passed = |admission: &mut AdmissionControl, uri: &str, from: u64| {
        (from..from + 1_000)
            .filter(|call| {
                let bytes =
                    format!("INVITE {uri} SIP/2.0\r\nTo: <{uri}>\r\nCall-ID: {call}\r\n\r\n");
                admission.decide(
                    0,
                    ip("192.0.2.1"),
                    &MessageHead::read(bytes.as_bytes()),
                    9_999,
                    late,
                ) == AdmissionVerdict::Pass
            })
            .count()
    };
    assert_eq!(passed(&mut admission, "sip:112@h", 0), 50);
    let mut admission = self::admission(AdmissionLimits::default());
    assert_eq!(passed(&mut admission, "urn:service:sos.fire", 0), 50);
    assert_eq!(passed(&mut admission, "sip:1112@h", 5_000), 0);
    let options = admission.decide(
        0,
        ip("192.0.2.1"),
        &MessageHead::read(&request("OPTIONS", "112", 9_999, "")),
        9_999,
        late,
    );
    assert_ne!(options, AdmissionVerdict::Pass, "only an INVITE counts as an emergency call");
}

#[test]
fn rate_limit_applies_per_ipv4_address_and_ipv6_network() {
    let mut admission = admission(AdmissionLimits {
        source_rate: 10,
        source_burst: 20,
        ..AdmissionLimits::default()
    });
    let passed = |admission: &mut AdmissionControl, source: &dyn Fn(u64) -> IpAddr, from: u64| {
        (from..from + 100)
            .filter(|call| {
                admission.decide(0, source(*call), &MessageHead::read(&invite(*call)), 0, 0)
                    == AdmissionVerdict::Pass
            })
            .count()
    };
    assert_eq!(passed(&mut admission, &|_| ip("192.0.2.1"), 0), 20);
    assert_eq!(passed(&mut admission, &|_| ip("::ffff:192.0.2.1"), 1_000), 0);
    assert_eq!(passed(&mut admission, &|call| ip(&format!("2001:db8::{call:x}")), 2_000), 20);
    assert_eq!(passed(&mut admission, &|_| ip("2001:db8:0:1::1"), 3_000), 20);
    assert_eq!(
        passed(&mut admission, &|_| ip("10.0.0.1"), 4_000),
        100,
        "a trunk without a configured limit has no per-source limit"
    );
}

#[test]
fn trunk_rate_limit_is_divided_among_workers() {
    let mut admission =
        AdmissionControl::new(AdmissionLimits { workers: 2, ..AdmissionLimits::default() }, 7, 0);
    let addresses = vec!["10.0.0.0/8".to_owned()];
    let trunk =
        v1::Trunk { name: "t".into(), addresses, calls_per_second_max: 20, ..Default::default() };
    admission.set_view(&view(trunk));
    let passed = (0..100).filter(|call| {
        let source = ip(&format!("10.0.0.{call}"));
        admission.decide(0, source, &MessageHead::read(&invite(*call)), 0, 0)
            == AdmissionVerdict::Pass
    });
    assert_eq!(passed.count(), 20);
}

#[test]
fn flooding_source_is_dropped_without_response() {
    let mut admission = admission(AdmissionLimits::default());
    let mut dropped = 0;
    for call in 0..5_000 {
        dropped += u32::from(
            admission.decide(0, ip("192.0.2.1"), &MessageHead::read(&invite(call)), 0, 0)
                == AdmissionVerdict::Drop,
        );
    }
    assert_eq!(dropped, 5_000 - 400 - 500);
    assert_eq!(
        admission.decide(0, ip("192.0.2.1"), &MessageHead::read(b"GET / HTTP/1.1\r\n\r\n"), 0, 0),
        AdmissionVerdict::Drop
    );
}

#[test]
fn unknown_sources_cannot_starve_a_trunk() {
    let limits = AdmissionLimits { rate_max: 1_000, ..AdmissionLimits::default() };
    let mut admission = admission(limits);
    let (mut trunk, mut unknown_sources) = (0, 0);
    // Simulate one second with 300 trunk calls among 30,000 calls from unknown sources.
    for call in 0..30_000_u64 {
        let now_us = call * SECOND_US / 30_000;
        let source = ip(&format!("192.{}.{}.1", call / 250 % 250, call % 250));
        unknown_sources += u32::from(
            admission.decide(now_us, source, &MessageHead::read(&invite(call)), 0, 0)
                == AdmissionVerdict::Pass,
        );
        if call % 100 == 0 {
            trunk += u32::from(
                admission.decide(
                    now_us,
                    ip("10.0.0.1"),
                    &MessageHead::read(&invite(call + 50_000)),
                    0,
                    0,
                ) == AdmissionVerdict::Pass,
            );
        }
    }
    assert_eq!(trunk, 300);
    assert!((600..=800).contains(&unknown_sources), "{unknown_sources}");
}

#[test]
fn source_and_call_id_tables_stay_bounded() {
    let limits =
        AdmissionLimits { sources_max: 100, recent_max: 100, ..AdmissionLimits::default() };
    let mut admission = admission(limits);
    for call in 0..20_000_u64 {
        let source = IpAddr::from(u32::try_from(0xC000_0000 + call).unwrap().to_be_bytes());
        admission.decide(call * 1_000, source, &MessageHead::read(&invite(call)), 0, 0);
    }
    assert!(admission.sources.len() <= 200);
    assert!(admission.recent.len() <= 200);
}

/// The component that limits call throughput in the simulation.
#[derive(Clone, Copy)]
enum SimulatedBottleneck {
    /// The SIP worker is the bottleneck, so messages queue up.
    Worker,
    /// The Raft shard that commits the calls is the bottleneck, so commands queue up.
    Shard,
}

/// A simulation of a SIP worker and the Raft shard that it submits calls to, for testing admission
/// control under load.
struct OverloadSimulation {
    admission: AdmissionControl,
    bottleneck: SimulatedBottleneck,
    /// Processing time of one call at the bottleneck in microseconds.
    call_us: u64,
    now_us: u64,
    calls: u64,
    inbox: VecDeque<(u64, Vec<u8>)>,
    next_call_us: u64,
    next_in_dialog_us: u64,
    /// Times at which the simulated shard will answer each pending command, in order.
    pending_commands: VecDeque<u64>,
    shard_free_us: u64,
    rng_state: u64,
    stats: OverloadRunStats,
}

/// Statistics of one simulation run.
#[derive(Default, Debug)]
struct OverloadRunStats {
    served: u64,
    refused: u64,
    /// Longest time from the arrival of a call to its outcome.
    worst_call_us: u64,
    /// Longest time from the arrival of an in-dialog request to its handling.
    worst_in_dialog_us: u64,
    in_dialog_refused: u64,
}

const IN_DIALOG_INTERVAL_US: u64 = 5_000;
const IN_DIALOG_US: u64 = 50;
/// The simulated time in microseconds that the SIP worker needs to decide whether to admit a
/// request.
const DECISION_US: u64 = 2;
const REFUSE_US: u64 = 4;
/// Simulated time in microseconds that the SIP worker spends on a call when the shard is the
/// bottleneck.
const WORKER_CALL_US: u64 = 20;

impl OverloadSimulation {
    fn new(bottleneck: SimulatedBottleneck, call_us: u64) -> Self {
        Self {
            admission: admission(AdmissionLimits::default()),
            bottleneck,
            call_us,
            now_us: 0,
            calls: 0,
            inbox: VecDeque::new(),
            next_call_us: 0,
            next_in_dialog_us: 0,
            pending_commands: VecDeque::new(),
            shard_free_us: 0,
            rng_state: 1,
            stats: OverloadRunStats::default(),
        }
    }

    /// Returns the number of calls per second that the model can serve.
    fn capacity(&self) -> u64 {
        let left_permille = 1_000 - IN_DIALOG_US * 1_000 / IN_DIALOG_INTERVAL_US;
        match self.bottleneck {
            SimulatedBottleneck::Worker => {
                SECOND_US / (self.call_us + DECISION_US) * left_permille / 1_000
            }
            SimulatedBottleneck::Shard => SECOND_US / self.call_us,
        }
    }

    /// Runs the simulation for `seconds` at `rate` calls per second.
    fn run(&mut self, seconds: u64, rate: u64) -> OverloadRunStats {
        self.stats = OverloadRunStats::default();
        let until_us = self.now_us + seconds * SECOND_US;
        self.next_call_us = self.next_call_us.max(self.now_us);
        while self.now_us < until_us {
            self.arrive(rate);
            match self.inbox.pop_front() {
                Some((arrived_us, bytes)) => self.handle(arrived_us, &bytes),
                None => {
                    self.now_us = self.next_call_us.min(self.next_in_dialog_us).max(self.now_us + 1)
                }
            }
        }
        std::mem::take(&mut self.stats)
    }

    fn arrive(&mut self, rate: u64) {
        while self.next_call_us.min(self.next_in_dialog_us) <= self.now_us {
            if self.next_in_dialog_us <= self.next_call_us {
                self.inbox.push_back((self.next_in_dialog_us, request("BYE", "5000", 0, ";tag=x")));
                self.next_in_dialog_us += IN_DIALOG_INTERVAL_US;
            } else {
                self.calls += 1;
                self.inbox.push_back((self.next_call_us, invite(self.calls)));
                self.rng_state = self
                    .rng_state
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1_442_695_040_888_963_407);
                // The gap between calls is uniform between zero and twice the mean.
                self.next_call_us += (self.rng_state >> 33) % (2 * SECOND_US / rate + 1);
            }
        }
    }

    fn handle(&mut self, arrived_us: u64, bytes: &[u8]) {
        while self.pending_commands.front().is_some_and(|done_us| *done_us <= self.now_us) {
            self.pending_commands.pop_front();
        }
        let delay_us = self.now_us - arrived_us;
        let verdict = self.admission.decide(
            self.now_us,
            ip("10.0.0.1"),
            &MessageHead::read(bytes),
            self.pending_commands.len(),
            delay_us,
        );
        let in_dialog = bytes.starts_with(b"BYE");
        self.now_us += DECISION_US;
        match verdict {
            AdmissionVerdict::Pass if in_dialog => {
                self.now_us += IN_DIALOG_US;
                self.stats.worst_in_dialog_us =
                    self.stats.worst_in_dialog_us.max(self.now_us - arrived_us);
            }
            AdmissionVerdict::Pass => self.serve(arrived_us),
            AdmissionVerdict::Refuse { .. } | AdmissionVerdict::Drop => {
                self.stats.in_dialog_refused += u64::from(in_dialog);
                self.stats.refused += 1;
                self.now_us += if verdict == AdmissionVerdict::Drop { 0 } else { REFUSE_US };
            }
        }
    }

    fn serve(&mut self, arrived_us: u64) {
        let done_us = match self.bottleneck {
            SimulatedBottleneck::Worker => {
                self.now_us += self.call_us;
                self.now_us
            }
            SimulatedBottleneck::Shard => {
                self.now_us += WORKER_CALL_US;
                self.shard_free_us = self.shard_free_us.max(self.now_us) + self.call_us;
                self.pending_commands.push_back(self.shard_free_us);
                self.shard_free_us
            }
        };
        self.stats.served += 1;
        self.stats.worst_call_us = self.stats.worst_call_us.max(done_us - arrived_us);
    }
}

fn percent(served: u64, seconds: u64, capacity: u64) -> u64 {
    served * 100 / (seconds * capacity)
}

#[test]
fn tenfold_worker_overload_keeps_ninety_percent_throughput() {
    for call_us in [500, 1_000, 4_000] {
        let mut model = OverloadSimulation::new(SimulatedBottleneck::Worker, call_us);
        let capacity = model.capacity();
        model.run(1, capacity / 2);
        let overload = model.run(20, capacity * 10);
        assert!(percent(overload.served, 20, capacity) >= 90, "{call_us}: {capacity} {overload:?}");
        assert!(overload.worst_call_us < 250_000, "{call_us}: {overload:?}");
        assert!(
            overload.worst_in_dialog_us < 250_000 && overload.in_dialog_refused == 0,
            "{call_us}: {overload:?}"
        );
    }
}

#[test]
fn tenfold_shard_overload_keeps_ninety_percent_throughput() {
    for call_us in [200, 500] {
        let mut model = OverloadSimulation::new(SimulatedBottleneck::Shard, call_us);
        let capacity = model.capacity();
        model.run(1, capacity / 2);
        let overload = model.run(20, capacity * 10);
        assert!(percent(overload.served, 20, capacity) >= 90, "{call_us}: {capacity} {overload:?}");
        assert!(overload.worst_call_us < 250_000, "{call_us}: {overload:?}");
        assert!(
            overload.worst_in_dialog_us < 50_000 && overload.in_dialog_refused == 0,
            "{call_us}: {overload:?}"
        );
    }
}

#[test]
fn nothing_is_refused_below_capacity_or_after_overload_ends() {
    for bottleneck in [SimulatedBottleneck::Worker, SimulatedBottleneck::Shard] {
        let mut model = OverloadSimulation::new(bottleneck, 400);
        let capacity = model.capacity();
        assert_eq!(model.run(10, capacity * 8 / 10).refused, 0);
        model.run(10, capacity * 10);
        model.run(2, capacity * 8 / 10);
        let after = model.run(10, capacity * 8 / 10);
        assert_eq!(after.refused, 0, "{after:?}");
    }
}

#[test]
fn rate_recovers_within_seconds_after_a_shard_stall() {
    let mut model = OverloadSimulation::new(SimulatedBottleneck::Shard, 400);
    let capacity = model.capacity();
    model.run(5, capacity * 8 / 10);
    model.shard_free_us = model.now_us + 3 * SECOND_US;
    let stalled = model.run(3, capacity * 8 / 10);
    assert!(stalled.refused > 0, "{stalled:?}");
    model.run(3, capacity * 8 / 10);
    let after = model.run(5, capacity * 8 / 10);
    assert_eq!(after.refused, 0, "{after:?} {}", model.admission.rate());
}

#[test]
fn blf_subscriptions_do_not_consume_the_call_rate_limit() {
    let mut admission = admission(AdmissionLimits::default());
    let office = ip("192.0.2.7");
    let mut subscriptions = (1..).map(|call| request("SUBSCRIBE", "201", call, ""));
    while !refused(admission.decide(
        0,
        office,
        &MessageHead::read(&subscriptions.next().unwrap()),
        0,
        0,
    )) {}
    assert_eq!(
        admission.decide(0, office, &MessageHead::read(&invite(9_999_999)), 0, 0),
        AdmissionVerdict::Pass
    );
}
