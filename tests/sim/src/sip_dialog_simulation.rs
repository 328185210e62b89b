//! Simulates SIP dialogs between the real `sip::Endpoint` and the real ACD state machine. The
//! network drops, duplicates and reorders packets while gateways crash, pause and drain. A failover
//! must never lose an established dialog, and both sides of each dialog must agree at the end.
//!
//! Unlike the full simulation, this one has no Raft, and the connections between gateways and the
//! state machine are lossless. The state machine stores SIP dialog state without modifying it.

mod dialog_sim_gateway;
mod remote_sip_parties;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use acd::{
    Command, CommandEntry, CommandId, Document, LegInstruction, Order, RejectionCode,
    StateMachineOutput, Tenant,
};
use fastrand::Rng;
use proto::v1::{AdvanceClock, DrainGateway, ListCallsRequest, SetClusterVersion, command::Kind};
use sip::{
    DidAndAuthLookup, DigestHa1, Endpoint, EndpointConfig, EndpointEffect, LegId, LocalMedia,
    TimestampMs, Transport, TransportFlow,
};

use dialog_sim_gateway::DialogSimGateway;

/// The numeric ID of the tenant that all simulated calls belong to.
const TENANT: u32 = 1;
const GATEWAYS: usize = 2;
const CALLERS: usize = 2;
const PHONES: usize = 3;
const ENDPOINTS: usize = 4;
const AGENTS: usize = 4;
const START_MS: u64 = 1_700_000_000_000;
/// Duration of the first phase of a run, in which faults are injected and new calls start.
const BUSY_MS: u64 = 90_000;
/// Duration of the second phase of a run, in which no faults or calls start and existing calls
/// continue.
const QUIET_MS: u64 = 60_000;
/// Time allowed for in-flight SIP messages to arrive after callers and agents stop answering and
/// hanging up.
const SETTLE_MS: u64 = 20_000;
/// Time allowed after the final hang-ups for all SIP timers to expire, before the run checks for
/// leftover state.
const CLOSING_MS: u64 = 120_000;
/// Time from a gateway's crash until the state machine declares it dead and fails its calls over.
const DEAD_MS: u64 = 700;
const SILENT_MS: u64 = 1_600;

/// Statistics of one dialog simulation run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DialogSimulationStats {
    /// Number of dialogs that were established.
    pub established: u64,
    /// Number of legs that another gateway adopted.
    pub adopted: u64,
    /// Number of ringing agent call legs that were cancelled by a gateway other than the one that
    /// sent the INVITE.
    pub cancelled_rings: u64,
    /// Number of established dialogs that moved to another gateway and were still connected at the
    /// end of the run.
    pub survived: u64,
}

/// Pairs the two ends of one SIP dialog: the call leg on the gateway, and the call leg on the
/// caller's or agent's phone.
#[derive(Debug, Clone, Copy, Default)]
struct SipDialogLegs {
    gateway_leg: Option<LegId>,
    remote_leg: Option<(usize, LegId)>,
    established: bool,
    /// Whether the remote party has hung up.
    remote_hung_up: bool,
}

#[derive(Debug)]
enum DialogSimulationEvent {
    Datagram {
        from: usize,
        to: usize,
        bytes: Vec<u8>,
    },
    Command {
        at: usize,
        incarnation: u64,
        command: Box<Kind>,
    },
    CommandResult {
        at: usize,
        incarnation: u64,
        command: Box<Kind>,
        verdict: Result<(), RejectionCode>,
    },
    Orders {
        at: usize,
        stream: u64,
        orders: Vec<Order>,
        is_full_sync: bool,
    },
    Dial,
    Fault,
    ExpireLease {
        at: usize,
        incarnation: u64,
        stream: u64,
    },
    Start {
        at: usize,
    },
    Resume {
        at: usize,
    },
    Drained {
        at: usize,
        undo: bool,
    },
    /// A simulated agent's phone answers a ringing call.
    Answer {
        endpoint: usize,
        leg: LegId,
    },
    HangUp {
        endpoint: usize,
        leg: LegId,
    },
    Clock,
}

struct AllowAllDirectory;

impl DidAndAuthLookup for AllowAllDirectory {
    fn tenant_of_number(&self, _: &str) -> Option<u32> {
        Some(TENANT)
    }
    fn trunk_allows(&self, _: IpAddr) -> bool {
        true
    }
    fn credential(&self, _: &str) -> Option<DigestHa1> {
        None
    }
}

struct SipDialogSimulation {
    now: u64,
    events: BTreeMap<(u64, u64), DialogSimulationEvent>,
    sequence: u64,
    rng: Rng,
    loss: f64,
    tenant: Tenant,
    commands: u64,
    endpoints: Vec<Endpoint>,
    gateways: Vec<DialogSimGateway>,
    dialogs: BTreeMap<String, SipDialogLegs>,
    /// All call legs that the state machine has told a gateway to hang up. Ending one of these does
    /// not count as losing a dialog.
    ended_legs: BTreeSet<LegId>,
    dialled: u64,
    busy: bool,
    /// Whether the simulated callers and agents have been told to stop answering and hanging up, so
    /// that the run can settle.
    users_idle: bool,
    stats: DialogSimulationStats,
    violation: Option<String>,
    /// The event trace, which is printed on failure.
    trace: Vec<String>,
}

fn media(endpoint: usize) -> LocalMedia {
    LocalMedia {
        address: IpAddr::V4(Ipv4Addr::LOCALHOST),
        port: 20_000 + 1_000 * endpoint as u16,
        crypto: None,
    }
}

fn config(endpoint: usize) -> EndpointConfig {
    let secret = if endpoint < GATEWAYS { 0 } else { endpoint as u8 };
    let mut config =
        EndpointConfig::new([secret; 32], "cordboard", "127.0.0.1", 5060 + endpoint as u16);
    config.provisional_timeout_ms = 32_000;
    config.setup_timeout_ms = 60_000;
    config
}

fn transport_flow(endpoint: usize) -> TransportFlow {
    let remote = (Ipv4Addr::LOCALHOST, 5060 + endpoint as u16).into();
    TransportFlow { transport: Transport::Udp, remote, connection: 0 }
}

fn endpoint_index(flow: TransportFlow) -> Option<usize> {
    usize::from(flow.remote.port()).checked_sub(5060).filter(|endpoint| *endpoint < ENDPOINTS)
}

fn call_id_of(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    text.lines().find_map(|line| line.strip_prefix("Call-ID: ")).unwrap_or_default().to_owned()
}

/// Runs the dialog simulation for one seed. An error describes the violation and includes the event
/// trace.
pub fn run(seed: u64) -> Result<DialogSimulationStats, String> {
    let mut simulation = SipDialogSimulation::new(seed);
    let message = simulation.run();
    message
        .map_err(|message| format!("seed {seed}: {message}\n{}", simulation.trace.join("\n")))?;
    Ok(simulation.stats)
}

impl SipDialogSimulation {
    fn new(seed: u64) -> Self {
        Self {
            now: START_MS,
            events: BTreeMap::new(),
            sequence: 0,
            rng: Rng::with_seed(seed),
            loss: [0.0, 0.03, 0.08][(seed % 3) as usize],
            tenant: Tenant::default(),
            commands: 0,
            endpoints: (0..ENDPOINTS).map(|endpoint| Endpoint::new(config(endpoint))).collect(),
            gateways: (0..GATEWAYS).map(DialogSimGateway::new).collect(),
            dialogs: BTreeMap::new(),
            ended_legs: BTreeSet::new(),
            dialled: 0,
            busy: true,
            users_idle: false,
            stats: DialogSimulationStats::default(),
            violation: None,
            trace: Vec::new(),
        }
    }

    fn run(&mut self) -> Result<(), String> {
        self.initialize();
        self.advance(BUSY_MS)?;
        self.busy = false;
        self.advance(QUIET_MS)?;
        self.users_idle = true;
        self.advance(SETTLE_MS)?;
        self.check_both_sides_agree()?;
        for endpoint in [CALLERS, PHONES] {
            for leg in self.endpoints[endpoint].legs().collect::<Vec<_>>() {
                self.hang_up(endpoint, leg);
            }
        }
        self.advance(CLOSING_MS)?;
        self.check_no_leftovers()
    }

    fn initialize(&mut self) {
        let _ = self.apply(Kind::SetRules(SetClusterVersion { version: acd::LATEST_VERSION }));
        let queue = acd::Queue { name: "q".into(), ring_seconds: 6, ..acd::Queue::default() };
        let number =
            acd::Number { name: "5000".into(), queue: "q".into(), ..acd::Number::default() };
        let mut documents = vec![Document::Queue(Box::new(queue)), Document::Number(number)];
        for agent in 1..=AGENTS {
            documents.push(Document::Agent(acd::Agent {
                name: format!("a{agent}"),
                contact: format!("sip:a{agent}@127.0.0.1:{}", 5060 + PHONES),
                queues: vec![acd::Membership { queue: "q".into(), tier: 1, weight: 1 }],
                start: acd::StartState::Ready.into(),
                ..acd::Agent::default()
            }));
        }
        let _ = self.apply(acd::configuration(1, documents));
        (0..GATEWAYS).for_each(|at| self.start(at));
        self.schedule(500, DialogSimulationEvent::Dial);
        self.schedule(3_000, DialogSimulationEvent::Fault);
        self.schedule(100, DialogSimulationEvent::Clock);
    }

    fn schedule(&mut self, delay: u64, event: DialogSimulationEvent) {
        self.sequence += 1;
        self.events.insert((self.now + delay, self.sequence), event);
    }

    fn log(&mut self, message: &str) {
        self.trace.push(format!("{:>8.3} {message}", (self.now - START_MS) as f64 / 1e3));
    }

    /// Advances virtual time by `ms` milliseconds, processing events and timers.
    fn advance(&mut self, ms: u64) -> Result<(), String> {
        let until = self.now + ms;
        loop {
            let timers = (0..ENDPOINTS)
                .filter(|endpoint| self.is_running(*endpoint))
                .filter_map(|endpoint| self.endpoints[endpoint].next_timeout());
            let timer = timers.map(|at| at.0.max(self.now)).min().unwrap_or(u64::MAX);
            let event = self.events.keys().next().map_or(u64::MAX, |(at, _)| *at);
            if timer.min(event) > until {
                break;
            }
            self.now = timer.min(event).max(self.now);
            if event <= timer {
                if let Some((_, event)) = self.events.pop_first() {
                    self.handle(event);
                }
            } else {
                for endpoint in
                    (0..ENDPOINTS).filter(|endpoint| self.is_running(*endpoint)).collect::<Vec<_>>()
                {
                    if self.endpoints[endpoint].next_timeout().is_some_and(|at| at.0 <= self.now) {
                        self.endpoints[endpoint].timeout(TimestampMs(self.now));
                        self.drain(endpoint, "");
                    }
                }
            }
            if let Some(problem) = self.violation.take() {
                return Err(problem);
            }
        }
        self.now = until;
        Ok(())
    }

    fn is_running(&self, endpoint: usize) -> bool {
        self.gateways.get(endpoint).is_none_or(DialogSimGateway::is_running)
    }

    fn handle(&mut self, event: DialogSimulationEvent) {
        match event {
            DialogSimulationEvent::Datagram { from, to, bytes } => self.deliver(from, to, bytes),
            DialogSimulationEvent::Command { at, incarnation: life, command } => {
                self.receive_command(at, life, command)
            }
            DialogSimulationEvent::CommandResult { at, incarnation: life, command, verdict } => {
                self.handle_result(at, life, *command, verdict)
            }
            DialogSimulationEvent::Orders { at, stream, orders, is_full_sync } => {
                self.handle_orders(at, stream, orders, is_full_sync)
            }
            DialogSimulationEvent::Dial => self.dial(),
            DialogSimulationEvent::Fault => self.inject_fault(),
            DialogSimulationEvent::ExpireLease { at, incarnation: life, stream } => {
                self.expire_lease(at, life, stream)
            }
            DialogSimulationEvent::Start { at } => self.start(at),
            DialogSimulationEvent::Resume { at } => self.resume(at),
            DialogSimulationEvent::Drained { at, undo } => {
                let (gateway, incarnation) =
                    (DialogSimGateway::name(at), self.gateways[at].incarnation);
                let state = if undo { "back in service" } else { "drained" };
                self.log(&format!("-- g{} is {state}", at + 1));
                let _ = self.apply(Kind::DrainGateway(DrainGateway {
                    gateway,
                    incarnation,
                    undo,
                    by: "boss".into(),
                    force: false,
                }));
            }
            DialogSimulationEvent::Answer { .. } | DialogSimulationEvent::HangUp { .. }
                if self.users_idle => {}
            DialogSimulationEvent::Answer { endpoint, leg } => self.answer(endpoint, leg),
            DialogSimulationEvent::HangUp { endpoint, leg } => self.hang_up(endpoint, leg),
            DialogSimulationEvent::Clock => {
                let _ = self.apply(Kind::AdvanceClock(AdvanceClock {}));
                self.schedule(100, DialogSimulationEvent::Clock);
            }
        }
    }

    /// Applies a command to the ACD state machine and sends the resulting call leg instructions
    /// (`Order`) to the gateways.
    fn apply(&mut self, command: impl Into<Command>) -> Result<(), RejectionCode> {
        self.commands += 1;
        let id = CommandId { sender: 1, number: self.commands };
        let entry = CommandEntry {
            at: self.now,
            id,
            acknowledged_below: self.commands,
            trace: None,
            command: command.into(),
        };
        let mut out = StateMachineOutput::default();
        let verdict =
            self.tenant.apply(entry, &mut out).map(|_| ()).map_err(|rejection| rejection.code);
        let mut orders: BTreeMap<usize, Vec<Order>> = BTreeMap::new();
        for (gateway, order) in out.orders {
            if matches!(order.want, Some(LegInstruction::Gone(_))) {
                self.ended_legs.insert(LegId { tenant: TENANT, call: order.call, leg: order.leg });
            }
            let at = (0..GATEWAYS)
                .find(|at| *gateway == *DialogSimGateway::name(*at))
                .expect("an order should name a simulated gateway");
            orders.entry(at).or_default().push(order);
        }
        for (at, orders) in orders {
            let stream = self.gateways[at].stream;
            self.send_orders(at, stream, orders, false);
        }
        verdict
    }

    /// Sends a SIP message, which the network may drop or duplicate.
    fn send(&mut self, from: usize, to: TransportFlow, bytes: &[u8]) {
        let Some(to) = endpoint_index(to) else { return };
        for _ in 0..if self.rng.f64() < self.loss { 2 } else { 1 } {
            let delay_ms = self.rng.u64(1..150);
            if self.rng.f64() >= self.loss {
                self.schedule(
                    delay_ms,
                    DialogSimulationEvent::Datagram { from, to, bytes: bytes.to_vec() },
                );
            }
        }
    }

    fn deliver(&mut self, from: usize, to: usize, bytes: Vec<u8>) {
        if to < GATEWAYS {
            return self.deliver_to_gateway(from, to, bytes);
        }
        self.endpoints[to].receive(
            TimestampMs(self.now),
            transport_flow(from),
            &bytes,
            &AllowAllDirectory,
        );
        self.drain(to, &call_id_of(&bytes));
    }

    /// Carries out a SIP endpoint's pending effects, such as sending messages. `call` is the
    /// Call-ID of the message that caused them.
    fn drain(&mut self, endpoint: usize, call: &str) {
        while let Some(effect) = self.endpoints[endpoint].poll() {
            if let EndpointEffect::Send { flow, bytes } = &effect {
                self.send(endpoint, *flow, bytes);
            } else if endpoint < GATEWAYS {
                self.handle_gateway_effect(endpoint, effect, call);
            } else {
                self.handle_remote_effect(endpoint, effect, call);
            }
        }
    }

    /// Sends an INVITE from an endpoint and records the dialog under its Call-ID.
    fn invite(&mut self, endpoint: usize, leg: LegId, invite: sip::InviteParams) {
        self.endpoints[endpoint].invite(TimestampMs(self.now), leg, invite);
        let mut name = None;
        while let Some(effect) = self.endpoints[endpoint].poll() {
            if let EndpointEffect::Send { flow, bytes } = &effect {
                name = Some(call_id_of(bytes));
                self.send(endpoint, *flow, bytes);
            }
        }
        let dialog = self.dialogs.entry(name.unwrap_or_default()).or_default();
        if endpoint < GATEWAYS {
            dialog.gateway_leg = Some(leg)
        } else {
            dialog.remote_leg = Some((endpoint, leg))
        }
    }

    fn find_dialog(
        &mut self,
        wanted: impl Fn(&SipDialogLegs) -> bool,
    ) -> Option<&mut SipDialogLegs> {
        self.dialogs.values_mut().find(|dialog| wanted(dialog))
    }

    /// Checks that each dialog exists both on the gateway that owns the call and at the remote
    /// party.
    fn check_both_sides_agree(&mut self) -> Result<(), String> {
        for (name, dialog) in &self.dialogs {
            let (Some(gateway_leg), Some((endpoint, remote_leg))) =
                (dialog.gateway_leg, dialog.remote_leg)
            else {
                continue;
            };
            let owner = self.tenant.owning_gateway(gateway_leg.call).map(|(gateway, _)| gateway);
            let at =
                (0..GATEWAYS).find(|at| owner.as_deref() == Some(&DialogSimGateway::name(*at)));
            let at_gateway =
                at.is_some_and(|at| self.endpoints[at].legs().any(|leg| leg == gateway_leg));
            let at_remote_party = self.endpoints[endpoint].legs().any(|leg| leg == remote_leg);
            // Tolerate a one-sided SIP dialog if the state machine has already ended the call. The
            // gateway may have crashed before its BYE was delivered, which leaves the dialog open
            // on the phone.
            let was_ended = self.ended_legs.contains(&gateway_leg)
                || self.tenant.view_at(0).call(gateway_leg.call).is_none();
            if at_gateway != at_remote_party && !was_ended && dialog.established {
                return Err(format!(
                    "dialog {name} of {gateway_leg:?} exists on only one side (gateway: {at_gateway}, remote party: {at_remote_party})"
                ));
            }
            let moved = self
                .tenant
                .view_at(0)
                .call(gateway_leg.call)
                .is_some_and(|call| call.legs.iter().any(|leg| leg.leg == gateway_leg.leg));
            self.stats.survived += u64::from(
                at_gateway
                    && at_remote_party
                    && moved
                    && dialog.established
                    && self.gateways.iter().any(|gateway| gateway.adopted.contains(&gateway_leg)),
            );
        }
        Ok(())
    }

    fn check_no_leftovers(&mut self) -> Result<(), String> {
        let calls = self.tenant.view_at(0).calls(&ListCallsRequest::default());
        if !calls.is_empty() {
            return Err(format!("the tenant still has calls at the end of the run: {calls:?}"));
        }
        for (endpoint, state) in self.endpoints.iter().enumerate() {
            let legs: Vec<_> = state.legs().collect();
            let transactions = state.transaction_count();
            if !legs.is_empty() || transactions > 0 {
                return Err(format!(
                    "endpoint {endpoint} still has legs {legs:?} and {transactions} transactions at the end of the run"
                ));
            }
        }
        Ok(())
    }
}
