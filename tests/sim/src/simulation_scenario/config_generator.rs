//! Generates the simulated contact centre's configuration and the changes made to it during a run.

use fastrand::Rng;
use proto::v1::{
    Agent, AnswerMode, Document, IdleSince, Membership, Number, ProgressiveStep, Queue, Strategy,
    Tier, document::Kind,
};

use super::{OUTBOUND_AGENT, ivr_flow_generator};

/// Returns the initial configuration and its number of queues. IVR flows are generated from the
/// separate `flow_rng`.
pub(super) fn initial_config(
    rng: &mut Rng,
    flow_rng: &mut Rng,
    agents: usize,
) -> (Vec<Document>, usize) {
    let queues = rng.usize(1..4);
    let mut documents = Vec::new();
    for index in 0..queues {
        documents.push(Kind::Queue(queue(rng, index).into()));
        documents.push(Kind::Number(Number {
            name: format!("500{index}"),
            queue: queue_name(index),
            priority: if rng.u8(0..3) == 0 { rng.u32(1..9) } else { 0 },
            boost_seconds: if rng.u8(0..3) == 0 { rng.u32(1..20) } else { 0 },
            ..Number::default()
        }));
    }
    for index in 0..agents {
        documents.push(Kind::Agent(agent(rng, index, queues)));
    }
    let (name, calls_out) = (OUTBOUND_AGENT.to_owned(), vec!["all".to_owned()]);
    documents.push(Kind::Agent(Agent { name, calls_out, calls_out_max: 10, ..Agent::default() }));
    let mut documents: Vec<_> = documents
        .into_iter()
        .map(|kind| Document { kind: Some(kind), ..Document::default() })
        .collect();
    let names: Vec<String> = (0..queues).map(queue_name).collect();
    let agents: Vec<String> = (0..agents).map(|index| format!("a{}", index + 1)).collect();
    ivr_flow_generator::add(flow_rng, &mut documents, &names, &agents);
    (documents, queues)
}

/// Lets most calls be recorded, and every call be recorded on demand unless its agent forbids it.
pub(super) fn add_recording_policies(rng: &mut Rng, documents: &mut [Document]) {
    let mut choose = |policies: &[&str]| policies[rng.usize(0..policies.len())].to_owned();
    for document in documents {
        match &mut document.kind {
            Some(Kind::Queue(queue)) => queue.recording = choose(&["always", "always", "75%"]),
            Some(Kind::Number(number)) => number.recording = choose(&["on-demand", "50%"]),
            Some(Kind::Agent(agent)) => {
                agent.recording = choose(&["", "", "always", "always", "never"])
            }
            _ => {}
        }
    }
}

/// Returns a copy of the configuration with one random change. `number` is the random seed that
/// selects the change.
pub(crate) fn changed_config(documents: &[Document], number: u64) -> Vec<Document> {
    let mut rng = Rng::with_seed(number);
    let mut documents = documents.to_vec();
    let queues: Vec<usize> = (0..documents.len())
        .filter(|index| matches!(documents[*index].kind, Some(Kind::Queue(_))))
        .collect();
    let agents: Vec<usize> = (0..documents.len())
        .filter(|index| matches!(&documents[*index].kind, Some(Kind::Agent(agent)) if agent.name != OUTBOUND_AGENT))
        .collect();
    let index = queues[rng.usize(0..queues.len())];
    match rng.u8(0..5) {
        0 | 1 => {
            if let Some(Kind::Queue(row)) = &mut documents[index].kind {
                let previous = std::mem::take(&mut **row);
                let Queue { name, while_waiting, after_talk, announcements, .. } = previous;
                **row =
                    Queue { name, while_waiting, after_talk, announcements, ..queue(&mut rng, 0) };
            }
        }
        2 if queues.len() > 1 => {
            let Some(Kind::Queue(removed)) = documents[index].kind.clone() else {
                return documents;
            };
            documents.retain(|document| match &document.kind {
                Some(Kind::Queue(queue)) => queue.name != removed.name,
                Some(Kind::Number(number)) => number.queue != removed.name,
                Some(Kind::Campaign(campaign)) => campaign.queue != removed.name,
                _ => true,
            });
            let remaining_queue = documents.iter().find_map(|document| match &document.kind {
                Some(Kind::Queue(queue)) => Some(queue.name.clone()),
                _ => None,
            });
            ivr_flow_generator::redirect_queue(
                &mut documents,
                &removed.name,
                &remaining_queue.unwrap_or_default(),
            );
            for document in &mut documents {
                if let Some(Kind::Agent(agent)) = &mut document.kind {
                    agent.queues.retain(|member| member.queue != removed.name);
                }
            }
        }
        3 if agents.len() > 2 => {
            documents.remove(agents[rng.usize(0..agents.len())]);
        }
        _ => {
            let names: Vec<String> = queues
                .iter()
                .filter_map(|index| match &documents[*index].kind {
                    Some(Kind::Queue(queue)) => Some(queue.name.clone()),
                    _ => None,
                })
                .collect();
            // Reassign one or two agents to random queues. Moving two at once tests that agents who
            // join a queue together do not affect each other's initial workload ranking.
            for _ in 0..rng.usize(1..3) {
                let index = agents[rng.usize(0..agents.len())];
                if let Some(Kind::Agent(agent)) = &mut documents[index].kind {
                    agent.queues = memberships(&mut rng, &names);
                }
            }
        }
    }
    documents
}

fn queue_name(index: usize) -> String {
    format!("q{}", index + 1)
}

/// The routing strategies that rank individual agents, as opposed to those that ring several at
/// once.
const RANKING_STRATEGIES: [Strategy; 9] = [
    Strategy::LongestIdle,
    Strategy::RoundRobin,
    Strategy::Linear,
    Strategy::FewestCalls,
    Strategy::LeastTalk,
    Strategy::LeastOccupied,
    Strategy::MostSkilled,
    Strategy::Random,
    Strategy::WeightedRandom,
];

fn steps(rng: &mut Rng) -> Vec<ProgressiveStep> {
    (0..rng.usize(1..4))
        .map(|_| ProgressiveStep { agents: rng.u32(1..3), seconds: rng.u32(1..5) })
        .collect()
}

fn queue(rng: &mut Rng, index: usize) -> Queue {
    let strategy = match rng.usize(0..RANKING_STRATEGIES.len() + 2) {
        index if index < RANKING_STRATEGIES.len() => RANKING_STRATEGIES[index],
        index if index == RANKING_STRATEGIES.len() => Strategy::RingAll,
        _ => Strategy::Progressive,
    };
    Queue {
        name: queue_name(index),
        strategy: strategy.into(),
        order: RANKING_STRATEGIES[rng.usize(0..RANKING_STRATEGIES.len())].into(),
        steps: if strategy == Strategy::Progressive { steps(rng) } else { Vec::new() },
        ring_max: rng.u32(0..4),
        ring_one_tier: rng.bool(),
        idle_since: if rng.bool() { IdleSince::Ready.into() } else { IdleSince::LastCall.into() },
        ageing_permille: [0, 500, 2_000][rng.usize(0..3)],
        tiers: if rng.bool() {
            vec![Tier { tier: 2, after_seconds: rng.u32(1..10) }]
        } else {
            Vec::new()
        },
        answer: if rng.bool() { AnswerMode::OnEntry.into() } else { AnswerMode::OnAgent.into() },
        ring_seconds: rng.u32(2..8),
        wrap_up_seconds: rng.u32(0..4),
        waiting_max: if rng.u8(0..4) == 0 { rng.u32(3..12) } else { 0 },
        wait_seconds_max: if rng.u8(0..3) == 0 { rng.u32(5..40) } else { 0 },
        busy_delay_seconds: rng.u32(1..4),
        unreachable_delay_seconds: rng.u32(1..4),
        ..Queue::default()
    }
}

fn agent(rng: &mut Rng, index: usize, queues: usize) -> Agent {
    let names: Vec<String> = (0..queues).map(queue_name).collect();
    Agent {
        name: format!("a{}", index + 1),
        contact: format!("sip:a{}@phones", index + 1),
        queues: memberships(rng, &names),
        ..Agent::default()
    }
}

fn memberships(rng: &mut Rng, names: &[String]) -> Vec<Membership> {
    let mut names = names.to_vec();
    rng.shuffle(&mut names);
    names.truncate(rng.usize(1..=names.len()));
    names
        .into_iter()
        .map(|queue| Membership { queue, tier: rng.u32(1..3), weight: rng.u32(1..3) })
        .collect()
}
