//! Generates a scenario from a seed. Each caller and agent has a separate RNG, so removing one does
//! not change the others.

use fastrand::Rng;

use super::{
    AgentBehaviour, CallerBehaviour, FaultKind, MILLI, Micros, SECOND, ScheduledFault,
    SimulationLength, SimulationScenario, config_generator, ivr_flow_generator,
};

/// A call fails after it has had no gateway for this long.
const ORPHAN_TIMEOUT_US: Micros = 60 * SECOND;

pub(super) fn scenario(seed: u64, length: SimulationLength) -> SimulationScenario {
    let mut rng = Rng::with_seed(seed);
    let (nodes, gateways) = (3, 2);
    let (heal_us, callers) = match length {
        SimulationLength::Short => (60 * SECOND, rng.usize(40..100)),
        SimulationLength::Long => (600 * SECOND, rng.usize(300..700)),
    };
    let agents = rng.usize(3..12);
    let (mut documents, queues) =
        config_generator::initial_config(&mut rng, &mut derived_rng(seed, 4, 0), agents);
    // One seed in five records calls. The others show that calls work without recording.
    if matches!(seed % 10, 0 | 9) {
        config_generator::add_recording_policies(&mut derived_rng(seed, 6, 0), &mut documents);
    }
    SimulationScenario {
        seed,
        nodes,
        gateways,
        heal_us,
        documents,
        callers: (0..callers).map(|index| caller(seed, index, heal_us, queues)).collect(),
        agents: (0..agents).map(|index| agent(seed, index, heal_us)).collect(),
        contacts: Vec::new(),
        faults: [faults(&mut rng, length, nodes, gateways, heal_us), moves(seed, length, heal_us)]
            .concat(),
    }
}

/// Generates moves of the tenant between shards, which may overlap any other fault.
fn moves(seed: u64, length: SimulationLength, heal_us: Micros) -> Vec<ScheduledFault> {
    let mut rng = derived_rng(seed, 3, 0);
    let count = match length {
        SimulationLength::Short => rng.usize(0..4),
        SimulationLength::Long => rng.usize(5..20),
    };
    let one = |_| {
        let at_us = between(&mut rng, 5 * SECOND, heal_us - 4 * SECOND);
        ScheduledFault { at_us, duration_us: 0, kind: FaultKind::MoveTenant(rng.u64(..)) }
    };
    (0..count).map(one).collect()
}

/// Returns the start and end of a period without new calls, which lets the shard's Raft group go
/// idle. Only one seed in three has such a period; the others get `(0, 0)`.
fn quiet_period(seed: u64, heal_us: Micros) -> (Micros, Micros) {
    if seed.is_multiple_of(3) { (heal_us * 2 / 5, heal_us * 13 / 20) } else { (0, 0) }
}

fn derived_rng(seed: u64, kind: u64, index: usize) -> Rng {
    Rng::with_seed(seed ^ (kind << 56) ^ ((index as u64 + 1) << 32))
}

fn between(rng: &mut Rng, from: Micros, to: Micros) -> Micros {
    rng.u64(from..to)
}

fn caller(seed: u64, index: usize, heal_us: Micros, queues: usize) -> CallerBehaviour {
    let mut rng = derived_rng(seed, 1, index);
    // Most callers arrive in two peaks.
    let peak = if rng.bool() { heal_us / 4 } else { heal_us * 2 / 3 };
    let spread = heal_us / 5;
    let near = (0..3).map(|_| between(&mut rng, 0, 2 * spread / 3)).sum::<Micros>();
    let arrives_us = if rng.u8(0..5) == 0 {
        between(&mut rng, 3 * SECOND, heal_us)
    } else {
        peak + near - spread
    };
    let long = rng.u8(0..4) > 0;
    let (from_us, to_us) = quiet_period(seed, heal_us);
    let arrives_us = if (from_us..to_us).contains(&arrives_us) {
        arrives_us + to_us - from_us
    } else {
        arrives_us
    };
    // Half of the callers dial an IVR menu. The choice uses a separate RNG so that it does not
    // affect the other values that a seed generates.
    let menu = (derived_rng(seed, 5, index).u8(0..2) == 0)
        .then(|| ivr_flow_generator::number(index % ivr_flow_generator::MENUS));
    let queue = format!("500{}", rng.usize(0..queues));
    // One in eight simulated calls is an agent's outbound call to an external number instead of an
    // inbound call.
    let queue = if derived_rng(seed, 15, index).u8(0..8) == 0 {
        super::OUTSIDE_NUMBER.to_owned()
    } else {
        queue
    };
    CallerBehaviour {
        name: format!("c{}", index + 1),
        arrives_us: arrives_us.max(2 * SECOND),
        number: menu.unwrap_or(queue),
        abandon_after_us: if long {
            between(&mut rng, 10 * SECOND, 60 * SECOND)
        } else {
            between(&mut rng, MILLI, 6 * SECOND)
        },
        talk_us: between(&mut rng, 200 * MILLI, 12 * SECOND),
        redials: rng.u32(0..3),
        redial_us: between(&mut rng, 500 * MILLI, 8 * SECOND),
    }
}

fn agent(seed: u64, index: usize, heal_us: Micros) -> AgentBehaviour {
    let mut rng = derived_rng(seed, 2, index);
    let login_us = between(&mut rng, 1_500 * MILLI, 8 * SECOND);
    let breaks = (0..rng.usize(0..3)).map(|_| {
        let from = between(&mut rng, login_us, heal_us);
        (from, from + between(&mut rng, 500 * MILLI, 10 * SECOND))
    });
    let mut breaks: Vec<_> = breaks.collect();
    breaks.sort_unstable();
    let early = rng.u8(0..4) == 0;
    AgentBehaviour {
        name: format!("a{}", index + 1),
        login_us,
        logout_us: if early {
            between(&mut rng, heal_us / 2, heal_us)
        } else {
            heal_us + 60 * SECOND
        },
        breaks,
        ignore_percent: rng.u32(0..25),
        reject_percent: rng.u32(0..15),
        talk_us: between(&mut rng, 2 * SECOND, 15 * SECOND),
    }
}

/// Generates the schedule of faults to inject. Faults on the same node never overlap, because one
/// could hide the effect of the other.
fn faults(
    rng: &mut Rng,
    length: SimulationLength,
    nodes: usize,
    gateways: usize,
    heal_us: Micros,
) -> Vec<ScheduledFault> {
    let count = match length {
        SimulationLength::Short => rng.usize(8..20),
        SimulationLength::Long => rng.usize(40..100),
    };
    let mut starts: Vec<Micros> =
        (0..count).map(|_| between(rng, 4 * SECOND, heal_us - 4 * SECOND)).collect();
    starts.sort_unstable();
    let mut busy = vec![0; nodes + gateways];
    let mut faults = Vec::new();
    for at_us in starts {
        let kind = kind(rng, nodes, gateways);
        let duration_us = match kind {
            FaultKind::Pause(_) => between(rng, 300 * MILLI, 6 * SECOND),
            FaultKind::Isolate(_) | FaultKind::BlockInbound(_) | FaultKind::BlockOutbound(_) => {
                between(rng, 800 * MILLI, 8 * SECOND)
            }
            FaultKind::IsolateGateway(_) | FaultKind::BlockGatewayInbound(_) => {
                between(rng, 2 * SECOND, 9 * SECOND)
            }
            FaultKind::Crash(_) | FaultKind::PowerCut => between(rng, 50 * MILLI, 5 * SECOND),
            FaultKind::CrashGateway(_) => between(rng, 50 * MILLI, 12 * SECOND),
            FaultKind::PauseGateway(_) | FaultKind::Drain(_) | FaultKind::CrashAllGateways => 0,
            FaultKind::PacketLoss(_) | FaultKind::SlowDisk(_) => between(rng, SECOND, 10 * SECOND),
            FaultKind::SetClock(..)
            | FaultKind::StallDisk(_)
            | FaultKind::WrongClock(..)
            | FaultKind::BreakStreams(_)
            | FaultKind::TransferLeadership
            | FaultKind::Configure(_)
            | FaultKind::ClearCall
            | FaultKind::MoveTenant(_) => 0,
        };
        let (kind, duration_us) = fault_variant(kind, at_us, duration_us);
        let affected = affected_processes(&kind, nodes, gateways);
        // Do not cut a gateway off from the nodes while every node already has a fault of its own,
        // because the partition might then make no difference.
        let all_nodes_down =
            matches!(kind, FaultKind::IsolateGateway(_) | FaultKind::BlockGatewayInbound(_))
                && busy[..nodes].iter().all(|busy_us| *busy_us > at_us);
        if all_nodes_down || affected.iter().any(|index| busy[*index] > at_us) {
            continue;
        }
        affected.iter().for_each(|index| busy[*index] = at_us + duration_us + 2 * SECOND);
        faults.push(ScheduledFault { at_us, duration_us, kind });
    }
    faults
}

/// Adds variety to the generated faults. Some gateway crashes become pauses, drains or crashes of
/// all gateways, and some clock jumps get larger.
///
/// The choice depends on the fault's start time instead of the RNG, so it does not change the rest
/// of the scenario.
fn fault_variant(kind: FaultKind, at_us: Micros, duration_us: Micros) -> (FaultKind, Micros) {
    match (kind, at_us % 12) {
        (FaultKind::CrashGateway(gateway), 0 | 3 | 6 | 9) => {
            (FaultKind::PauseGateway(gateway), duration_us)
        }
        (FaultKind::CrashGateway(gateway), 1 | 4 | 7 | 10) => {
            (FaultKind::Drain(gateway), duration_us)
        }
        (FaultKind::CrashGateway(_), 2) => (FaultKind::CrashAllGateways, duration_us),
        // This outage of all gateways lasts longer than a call can survive without a gateway, so
        // the calls must fail.
        (FaultKind::CrashGateway(_), 5) => {
            (FaultKind::CrashAllGateways, ORPHAN_TIMEOUT_US + duration_us)
        }
        // The clock jump is enlarged so that the node adopts the new time at once instead of
        // slewing towards it.
        (FaultKind::SetClock(node, by_ms @ 6_000..), _) => {
            (FaultKind::SetClock(node, by_ms * 100), duration_us)
        }
        (kind, _) => (kind, duration_us),
    }
}

fn kind(rng: &mut Rng, nodes: usize, gateways: usize) -> FaultKind {
    let (node, gateway) = (rng.usize(0..nodes), rng.usize(0..gateways));
    match rng.u8(0..28) {
        0..=3 => FaultKind::Crash(node),
        4 | 26 => FaultKind::PowerCut,
        5..=7 => FaultKind::Pause(node),
        8..=10 => FaultKind::Isolate(node),
        11 => FaultKind::BlockInbound(node),
        12 => FaultKind::BlockOutbound(node),
        13 => FaultKind::IsolateGateway(gateway),
        14 => FaultKind::BlockGatewayInbound(gateway),
        15..=16 => FaultKind::PacketLoss(rng.u32(5..40)),
        17 => FaultKind::SetClock(node, rng.i64(100..8_000)),
        18 => FaultKind::SetClock(node, -rng.i64(100..8_000)),
        19 => FaultKind::SlowDisk(node),
        20 | 27 => FaultKind::CrashGateway(gateway),
        21 => FaultKind::BreakStreams(gateway),
        22 => FaultKind::TransferLeadership,
        23 => FaultKind::ClearCall,
        _ => FaultKind::Configure(rng.u64(..)),
    }
}

/// Returns the indexes of the nodes and gateways that must have no other fault during this one.
/// Nodes are numbered first, then gateways.
fn affected_processes(kind: &FaultKind, nodes: usize, gateways: usize) -> Vec<usize> {
    match kind {
        FaultKind::Crash(node)
        | FaultKind::Pause(node)
        | FaultKind::Isolate(node)
        | FaultKind::BlockInbound(node)
        | FaultKind::BlockOutbound(node)
        | FaultKind::SlowDisk(node)
        | FaultKind::StallDisk(node)
        | FaultKind::SetClock(node, _) => vec![*node],
        FaultKind::PowerCut => (0..nodes).collect(),
        FaultKind::IsolateGateway(gateway)
        | FaultKind::BlockGatewayInbound(gateway)
        | FaultKind::CrashGateway(gateway)
        | FaultKind::PauseGateway(gateway)
        | FaultKind::Drain(gateway)
        | FaultKind::BreakStreams(gateway) => vec![nodes + gateway],
        FaultKind::CrashAllGateways => (nodes..nodes + gateways).collect(),
        // Packet loss and leadership transfers count as affecting every node. No other node fault
        // can then overlap them and hide their effect.
        FaultKind::PacketLoss(_) | FaultKind::TransferLeadership => (0..nodes).collect(),
        FaultKind::Configure(_) | FaultKind::ClearCall => vec![nodes + gateways - 1],
        FaultKind::MoveTenant(_) | FaultKind::WrongClock(..) => Vec::new(),
    }
}
