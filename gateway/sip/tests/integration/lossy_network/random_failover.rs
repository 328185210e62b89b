//! A gateway fails at a random time on a lossy network, and another one takes over its call legs
//! from the last saved dialog state. Both sides of each call must finally agree on whether it is
//! active.

use std::collections::{BTreeMap, BTreeSet};

use sip::{
    Endpoint, EndpointConfig, EndpointEffect, FailoverLegState, InviteParams, LegId, LocalMedia,
    TimestampMs, Transport, TransportFlow,
};

use super::{AllowAllLookup, MEDIA, make_flow};

/// Index in `endpoints` of the gateway that fails during the test.
const FAILING: usize = 0;
const REMOTE: usize = 1;
const REPLACEMENT: usize = 2;

/// Idle time that lets all transactions finish.
const QUIET_MS: u64 = 200_000;
/// Calls that the gateway hung up within this many milliseconds before it failed are not checked,
/// because their BYE may have been lost and never retransmitted.
const BYE_LOSS_WINDOW_MS: u64 = 40_000;

#[derive(Default)]
struct CallLegPair {
    gateway_leg: Option<LegId>,
    remote_leg: Option<LegId>,
}

#[derive(Clone, Copy, Default)]
struct RequestedLegActions {
    answer: bool,
    end: bool,
}

struct FailoverSimulation {
    endpoints: Vec<Endpoint>,
    before_failure: bool,
    in_flight: BTreeMap<(u64, u64), (usize, usize, Vec<u8>)>,
    sequence: u64,
    rng: fastrand::Rng,
    loss: f64,
    /// Whether the remote party sends re-INVITEs in this run. If so, calls may legitimately drop,
    /// because a re-INVITE to the failed gateway times out and ends the call (RFC 3261 14.1).
    remote_sends_reinvites: bool,
    /// The saved dialog state that the cluster would store for each leg.
    dialog_states: BTreeMap<LegId, Vec<u8>>,
    requested: BTreeMap<LegId, RequestedLegActions>,
    invites: BTreeMap<LegId, InviteParams>,
    ended: BTreeMap<LegId, u64>,
    calls: BTreeMap<String, CallLegPair>,
    started: u64,
    adopted: BTreeSet<LegId>,
    survived: u32,
}

fn call_of(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    text.lines().find_map(|line| line.strip_prefix("Call-ID: ")).unwrap_or_default().to_owned()
}

fn address(end: usize) -> TransportFlow {
    make_flow(&format!("127.0.0.1:{}", 5060 + end), Transport::Udp)
}

fn media(end: usize) -> LocalMedia {
    LocalMedia { port: 20_000 + 1_000 * u16::try_from(end).unwrap(), ..MEDIA }
}

impl FailoverSimulation {
    fn new(seed: u64) -> Self {
        let end = |port: u16, secret: u8| {
            let mut config = EndpointConfig::new([secret; 32], "cordboard", "127.0.0.1", port);
            config.provisional_timeout_ms = 32_000;
            config.setup_timeout_ms = 60_000;
            Endpoint::new(config)
        };
        Self {
            endpoints: vec![end(5060, 0), end(5061, 1), end(5062, 0)],
            before_failure: true,
            in_flight: BTreeMap::new(),
            sequence: 0,
            rng: fastrand::Rng::with_seed(seed),
            remote_sends_reinvites: seed % 2 == 1,
            loss: [0.0, 0.05, 0.1][usize::try_from(seed % 3).unwrap()],
            dialog_states: BTreeMap::new(),
            requested: BTreeMap::new(),
            invites: BTreeMap::new(),
            ended: BTreeMap::new(),
            calls: BTreeMap::new(),
            started: 0,
            adopted: BTreeSet::new(),
            survived: 0,
        }
    }

    /// Processes all pending effects of `endpoints[end]`, such as messages to send. `call` is the
    /// SIP Call-ID of the message that the endpoint has just handled.
    fn drain(&mut self, end: usize, now: u64, call: &str) {
        while let Some(effect) = self.endpoints[end].poll() {
            match effect {
                EndpointEffect::Send { flow, bytes } => self.send(end, now, flow, &bytes),
                EndpointEffect::Offered { leg, dialog_state, .. } => {
                    self.record_leg(call, end, leg);
                    if end != REMOTE {
                        self.dialog_states.insert(leg, dialog_state);
                    }
                }
                EndpointEffect::Answered { leg, dialog_state, .. }
                | EndpointEffect::Confirmed { leg, dialog_state }
                    if end != REMOTE =>
                {
                    self.dialog_states.insert(leg, dialog_state);
                }
                EndpointEffect::Ended { leg, .. } if end != REMOTE => {
                    self.dialog_states.remove(&leg);
                    assert!(self.ended.insert(leg, now).is_none(), "{leg:?} ended twice");
                }
                EndpointEffect::Stray { flow, bytes, .. } => {
                    self.endpoints[end].reject_stray(TimestampMs(now), flow, &bytes)
                }
                _ => {}
            }
        }
    }

    fn send(&mut self, end: usize, now: u64, to: TransportFlow, bytes: &[u8]) {
        let to = usize::from(to.remote.port() - 5060);
        for _ in 0..if self.rng.f64() < self.loss { 2 } else { 1 } {
            if self.rng.f64() >= self.loss {
                self.sequence += 1;
                let delay_ms = self.rng.u64(1..200);
                self.in_flight.insert((now + delay_ms, self.sequence), (end, to, bytes.to_vec()));
            }
        }
    }

    fn record_leg(&mut self, call: &str, end: usize, leg: LegId) {
        let call = self.calls.entry(call.to_owned()).or_default();
        *(if end == REMOTE { &mut call.remote_leg } else { &mut call.gateway_leg }) = Some(leg);
    }

    /// Starts a call in a random direction.
    fn start_call(&mut self, now: u64) {
        self.started += 1;
        let gateway = if self.before_failure { FAILING } else { REPLACEMENT };
        let (from, to) = if self.rng.bool() { (gateway, REMOTE) } else { (REMOTE, gateway) };
        let leg = LegId { tenant: 1, call: self.started, leg: 2 };
        let target = format!("sip:5000@127.0.0.1:{}", 5060 + to);
        let invite = InviteParams { caller: "1".into(), ..InviteParams::to(&target, media(from)) };
        if from != REMOTE {
            self.invites.insert(leg, invite.clone());
        }
        self.endpoints[from].invite(TimestampMs(now), leg, invite);
        let mut call_id = None;
        while let Some(effect) = self.endpoints[from].poll() {
            if let EndpointEffect::Send { flow, bytes } = effect {
                call_id = Some(call_of(&bytes));
                self.send(from, now, flow, &bytes);
            }
        }
        self.record_leg(&call_id.unwrap(), from, leg);
    }

    /// Rings, answers, re-INVITEs or ends a random call leg at the gateway or at the remote party.
    fn random_action(&mut self, now: u64, adopting: bool) {
        let gateway = if self.before_failure { FAILING } else { REPLACEMENT };
        let end = if self.rng.bool() { REMOTE } else { gateway };
        if end != REMOTE && adopting {
            return;
        }
        let legs: Vec<LegId> = self.endpoints[end].legs().collect();
        let Some(leg) = legs.get(self.rng.usize(0..legs.len().max(1))).copied() else { return };
        let at = TimestampMs(now);
        let endpoint = &mut self.endpoints[end];
        let actions = self.requested.entry(leg).or_default();
        match self.rng.u32(0..20) {
            0..=5 => endpoint.alert(at, leg).unwrap(),
            6..=13 => {
                actions.answer |= end != REMOTE;
                endpoint.answer(at, leg, media(end)).unwrap();
            }
            14..=17 if end != REMOTE || self.remote_sends_reinvites => {
                let port = self.rng.u16(2_000..3_000) * 2;
                let _ = endpoint.reoffer(at, leg, LocalMedia { port, ..MEDIA });
            }
            _ if self.rng.u32(0..4) > 0 => {}
            _ => {
                actions.end = true;
                endpoint.end(at, leg, 486, "enough").unwrap();
            }
        }
        self.drain(end, now, "");
    }

    /// Makes the replacement gateway adopt or cancel all legs of the failed one.
    fn fail_over(&mut self, now: u64) {
        let at = TimestampMs(now);
        for leg in self.endpoints[FAILING].legs().collect::<Vec<_>>() {
            let actions = self.requested.get(&leg).copied().unwrap_or_default();
            let next = &mut self.endpoints[REPLACEMENT];
            match self.dialog_states.get(&leg) {
                Some(dialog_state) => {
                    let adopted = next.adopt(at, leg, dialog_state).unwrap();
                    self.adopted.insert(leg);
                    match adopted {
                        _ if actions.end => next.end(at, leg, 0, "").unwrap(),
                        FailoverLegState::Established => {
                            next.reoffer(at, leg, media(REPLACEMENT)).unwrap()
                        }
                        FailoverLegState::Incoming if actions.answer => {
                            next.answer(at, leg, media(REPLACEMENT)).unwrap()
                        }
                        FailoverLegState::Incoming => next.alert(at, leg).unwrap(),
                    }
                }
                None => next.cancel_foreign_invite(
                    at,
                    leg,
                    self.invites[&leg].clone(),
                    "127.0.0.1:5060",
                    (0, "taken over"),
                ),
            }
            self.drain(REPLACEMENT, now, "");
        }
    }

    /// Advances the simulation to `until`.
    fn advance(&mut self, now: &mut u64, until: u64) {
        loop {
            let is_alive = |end: &usize| *end != FAILING || self.before_failure;
            let ends: Vec<usize> = (0..3).filter(is_alive).collect();
            let timers = ends
                .iter()
                .filter_map(|end| self.endpoints[*end].next_timeout())
                .map(|at| at.0)
                .min();
            let arrival = self.in_flight.keys().next().map(|(at, _)| *at);
            let Some(next) =
                [timers, arrival].into_iter().flatten().min().filter(|at| *at <= until)
            else {
                break;
            };
            *now = next.max(*now);
            while let Some(entry) =
                self.in_flight.first_entry().filter(|entry| entry.key().0 <= *now)
            {
                let (from, to, bytes) = entry.remove();
                if to != FAILING || self.before_failure {
                    self.endpoints[to].receive(
                        TimestampMs(*now),
                        address(from),
                        &bytes,
                        &AllowAllLookup,
                    );
                    self.drain(to, *now, &call_of(&bytes));
                }
            }
            for end in ends {
                if self.endpoints[end].next_timeout().is_some_and(|at| at.0 <= *now) {
                    self.endpoints[end].timeout(TimestampMs(*now));
                    self.drain(end, *now, "");
                }
            }
        }
        *now = until.max(*now);
    }

    fn run(&mut self, seed: u64) {
        let mut now = 1_700_000_000_000;
        let fails_at = now + self.rng.u64(2_000..40_000);
        let adopts_at = fails_at + self.rng.u64(0..6_000);
        let quiet = adopts_at + self.rng.u64(100..30_000);
        let mut adopting = false;
        while now < quiet {
            let step = now + self.rng.u64(1..400);
            self.advance(&mut now, step);
            if self.before_failure && now >= fails_at {
                self.before_failure = false;
                adopting = true;
            }
            if adopting && now >= adopts_at {
                adopting = false;
                self.fail_over(now);
            }
            if self.started < 12 && self.rng.u32(0..4) == 0 && !adopting {
                self.start_call(now);
            }
            self.random_action(now, adopting);
        }
        if adopting {
            self.fail_over(now);
        }
        for end in [REMOTE, REPLACEMENT] {
            for leg in self.endpoints[end].legs().collect::<Vec<_>>() {
                let _ = self.endpoints[end].answer(TimestampMs(now), leg, media(end));
            }
            self.drain(end, now, "");
        }
        let until = now + QUIET_MS;
        self.advance(&mut now, until);
        self.assert_sides_agree(seed, fails_at);
        for end in [REMOTE, REPLACEMENT] {
            for leg in self.endpoints[end].legs().collect::<Vec<_>>() {
                let _ = self.endpoints[end].end(TimestampMs(now), leg, 0, "closing time");
            }
            self.drain(end, now, "");
        }
        let until = now + QUIET_MS;
        self.advance(&mut now, until);
        for end in [REMOTE, REPLACEMENT] {
            let leaked =
                (self.endpoints[end].legs().count(), self.endpoints[end].transaction_count());
            assert_eq!(
                leaked,
                (0, 0),
                "endpoint {end} leaked legs or transactions with seed {seed}"
            );
        }
    }

    fn assert_sides_agree(&mut self, seed: u64, fails_at: u64) {
        let [gateway_legs, remote_legs] =
            [REPLACEMENT, REMOTE].map(|end| self.endpoints[end].legs().collect::<BTreeSet<_>>());
        for (name, call) in &self.calls {
            let lost = call.gateway_leg.and_then(|leg| self.ended.get(&leg));
            if lost.is_some_and(|at| *at <= fails_at && *at + BYE_LOSS_WINDOW_MS > fails_at) {
                continue;
            }
            let [active_at_gateway, active_at_remote] =
                [(call.gateway_leg, &gateway_legs), (call.remote_leg, &remote_legs)]
                    .map(|(leg, set)| leg.is_some_and(|leg| set.contains(&leg)));
            let adopted = call.gateway_leg.is_some_and(|leg| self.adopted.contains(&leg));
            let mut legs = [call.gateway_leg, call.remote_leg].into_iter().flatten();
            let was_hung_up =
                legs.any(|leg| self.requested.get(&leg).is_some_and(|actions| actions.end));
            // A call must survive the failover. The exceptions are calls that were hung up, and
            // runs in which the remote party may have sent a re-INVITE to the failed gateway.
            assert!(
                active_at_gateway || !adopted || was_hung_up || self.remote_sends_reinvites,
                "seed {seed}, call {name}: leg {:?} was dropped after the failover",
                call.gateway_leg
            );
            assert_eq!(
                active_at_gateway, active_at_remote,
                "seed {seed}, call {name}: gateway leg {:?} and remote leg {:?} disagree",
                call.gateway_leg, call.remote_leg
            );
            self.survived += u32::from(active_at_gateway && adopted);
        }
    }
}

#[test]
fn both_sides_agree_after_failover_at_any_time() {
    run_seeds(100);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn both_sides_agree_after_failover_at_any_time_for_more_seeds() {
    run_seeds(400);
}

fn run_seeds(seed_count: u64) {
    let (mut adopted, mut survived) = (0, 0);
    for seed in 0..seed_count {
        let mut simulation = FailoverSimulation::new(seed);
        simulation.run(seed);
        adopted += simulation.adopted.len();
        survived += simulation.survived;
    }
    assert!(
        adopted as u64 > seed_count && u64::from(survived) > seed_count,
        "too few failovers: {adopted} legs were taken over and {survived} survived"
    );
}
