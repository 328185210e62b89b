//! Computes the agents whom linked queues need in one interval, and divides the planned ones.
//!
//! Agents with the same queues are a **group**. The queues' work is first divided among the groups so
//! that they are as equally busy as their queues allow. A queue's **pool** is then all groups that serve
//! it, with all the work that keeps them from it, and Erlang A says how many agents that pool needs for
//! the queue's goal. A group needs as many as its most demanding pool asks of it.
//!
//! This is exact if queues share all their agents or none. In between, it agrees with the finding of
//! Wallace and Whitt (2005) that a little overlap brings most of the benefit.

use api_types::v1::Channel;

use super::{RING_SECONDS, StaffingRules, erlang::ErlangA, share, whole, workload::Demand};
use crate::{
    centre::{ALL_CHANNELS, CHANNELS, Interruptions, urgency},
    ratio,
};

/// The division of the work only sizes the pools, so it can be rougher than that of the agents.
const WORK_ROUNDS: usize = 8;
const AGENT_ROUNDS: usize = 30;
/// A strict goal also raises the need of queues that are this many shared groups away. With fewer, the
/// needs of random centres are too low on average, and with more too high.
const MARGIN_ROUNDS: usize = 3;
/// Balancing ends when no queue's agents change by more than this share.
const PRECISION: f64 = 1e-4;
/// A queue without work gets only the agents whose queues all have none, and a closed queue only those
/// whose queues are all closed. Balancing cannot reach such low weights.
const IDLE_WEIGHT: f64 = 1e-200;
const CLOSED_WEIGHT: f64 = 1e-250;
/// The share of their time that agents work when they are staffed for usual goals.
const USUAL_OCCUPANCY: f64 = 0.9;

/// Some agents who serve the same queues. A queue is identified by its position among the linked ones.
#[derive(Clone, Copy)]
pub(super) struct Group<'a> {
    pub(super) queues: &'a [usize],
    pub(super) agents: f64,
}

/// One queue in one interval.
pub(super) struct QueueState<'a> {
    pub(super) rules: &'a StaffingRules,
    pub(super) demand: Option<Demand>,
    pub(super) is_open: bool,
}

/// The pools of all queues, with one mix of groups.
pub(super) struct Pools<'a> {
    queues: &'a [QueueState<'a>],
    groups: &'a [Group<'a>],
    weights: Vec<f64>,
    /// The agents whom the weights give each queue.
    staff: Vec<f64>,
    group_work: Vec<GroupWork>,
    /// Each queue's pool: its work, and its agents.
    pools: Vec<(Work, f64)>,
}

/// Work that can be added up across queues.
#[derive(Clone, Copy, Default)]
struct Work {
    /// The agents whom it keeps fully busy.
    agents: f64,
    /// The variance of that number, which is lower if an agent has several contacts at once.
    variance: f64,
    calls_per_second: f64,
    /// The calls per second, each weighted by its abandon rate.
    impatience: f64,
}

/// The work of one group, by channel.
struct GroupWork {
    /// The share of a handle time in which the agent has no more urgent work.
    attention: [f64; CHANNELS],
    /// The work that a contact competes with, including that of its own channel.
    competing: [Work; CHANNELS],
}

impl<'a> Pools<'a> {
    pub(super) fn new(
        queues: &'a [QueueState<'a>],
        groups: &'a [Group<'a>],
        interruptions: &Interruptions,
    ) -> Self {
        let work: Vec<Work> = queues.iter().map(Work::of).collect();
        let loads: Vec<f64> = work.iter().map(|work| work.agents).collect();
        let (weights, staff) = balance(queues, groups, &loads, WORK_ROUNDS);
        let pools = vec![(Work::default(), 0.0); queues.len()];
        let mut this = Self { queues, groups, weights, staff, group_work: Vec::new(), pools };

        for group in groups {
            let mut by_channel = [Work::default(); CHANNELS];
            for (queue, part) in this.parts(group) {
                by_channel[queues[queue].channel()].add(&work[queue], part);
            }
            let group_work = GroupWork::new(&by_channel, interruptions);
            for &queue in group.queues {
                let (pool, agents) = &mut this.pools[queue];
                pool.add(&group_work.competing[queues[queue].channel()], 1.0);
                *agents += group.agents;
            }
            this.group_work.push(group_work);
        }
        this
    }

    /// Returns the agents to plan for each queue, or `None` if it has work but no group.
    pub(super) fn needs(&self) -> Vec<Option<f64>> {
        let margins: Vec<f64> = (0..self.queues.len()).map(|it| self.margin(it)).collect();
        let margins = (0..MARGIN_ROUNDS).fold(margins, |it, _| self.with_shared_margins(&it));
        let loads: Vec<f64> = self.queues.iter().map(|queue| Work::of(queue).agents).collect();

        let mut needs = vec![0.0; self.queues.len()];
        for (group, work) in self.groups.iter().zip(&self.group_work) {
            let asked = |&queue: &usize| {
                margins[queue] * work.competing[self.queues[queue].channel()].agents
            };
            let agents = group.queues.iter().map(asked).fold(0.0, f64::max);

            let times = self.parts(group).map(|(queue, part)| {
                (queue, part * loads[queue] * work.attention[self.queues[queue].channel()])
            });
            let total: f64 = times.clone().map(|(_, time)| time).sum();
            times.for_each(|(queue, time)| {
                needs[queue] += agents * ratio(time, total).unwrap_or(0.0)
            });
        }

        let queues = self.queues.iter().zip(&self.pools).zip(needs);
        let needs = queues.map(|((queue, (_, agents)), need)| {
            (queue.demand.is_none() || *agents > 0.0).then(|| need / queue.rules.presence())
        });
        needs.collect()
    }

    /// Returns the service level that Erlang A gives a queue's pool, if the queue has work.
    pub(super) fn service_level(&self, queue: usize) -> Option<f64> {
        self.queues[queue].demand?;
        let Some((model, concurrency)) = self.model(queue) else { return Some(0.0) };
        let agents = self.pools[queue].1 * self.queues[queue].rules.presence();
        Some(model.interpolated_service_level(agents * concurrency))
    }

    /// Returns the agents that a queue's pool needs for each agent whom its work keeps fully busy.
    fn margin(&self, queue: usize) -> f64 {
        let Some((model, concurrency)) = self.model(queue) else { return 0.0 };
        let settings = &self.queues[queue].rules.assumptions;
        let load = self.pools[queue].0.agents * concurrency;
        let least = (load / share(settings.occupancy_max_percent)).max(1.0);
        let servers = model.servers_for(share(settings.service_level_goal_percent), least);
        // Pools overlap, so rounding each of them up would add too many agents.
        (if self.queues.len() == 1 { whole(servers) } else { servers }) / load
    }

    /// Raises each queue's margin to the mean of its groups' highest ones. Routing prefers the agents
    /// who are idle longest, so a queue with a smaller margin would use up that of the agents it shares.
    fn with_shared_margins(&self, margins: &[f64]) -> Vec<f64> {
        let mut shared = vec![0.0; margins.len()];
        for group in self.groups {
            let mut highest = [0.0; CHANNELS];
            for &queue in group.queues {
                let highest = &mut highest[self.queues[queue].channel()];
                *highest = margins[queue].max(*highest);
            }
            for (queue, part) in self.parts(group).filter(|(queue, _)| margins[*queue] > 0.0) {
                shared[queue] += part * highest[self.queues[queue].channel()];
            }
        }
        shared
    }

    /// Returns the model of a queue's pool, and its servers per agent.
    fn model(&self, queue: usize) -> Option<(ErlangA, f64)> {
        let QueueState { rules, demand, .. } = &self.queues[queue];
        let (work, _) = demand.map(|_| self.pools[queue])?;
        let concurrency = ratio(work.agents, work.variance)?;
        let model = ErlangA {
            arrival_rate: work.calls_per_second,
            handle_seconds: work.agents * concurrency / work.calls_per_second,
            abandon_rate: work.impatience / work.calls_per_second,
            ring_seconds: RING_SECONDS,
            threshold_seconds: rules.assumptions.service_level_seconds.into(),
            short_abandon_seconds: rules.short_abandon_seconds.into(),
            short_abandon: rules.short_abandon,
        };
        Some((model, concurrency))
    }

    /// Returns the share of each of its queues' work that a group does.
    fn parts(&self, group: &Group<'a>) -> impl Iterator<Item = (usize, f64)> + Clone {
        let total: f64 = group.queues.iter().map(|queue| self.weights[*queue]).sum();
        let agents = group.agents;
        group.queues.iter().map(move |&queue| {
            let own = agents * (self.weights[queue] / total);
            (queue, ratio(own, self.staff[queue]).unwrap_or(0.0))
        })
    }
}

impl QueueState<'_> {
    const fn channel(&self) -> usize {
        self.rules.channel as usize
    }
}

impl Work {
    fn of(queue: &QueueState<'_>) -> Self {
        let Some(Demand { calls_per_second, aht_seconds }) = queue.demand else {
            return Self::default();
        };
        let settings = &queue.rules.assumptions;
        let agents = calls_per_second * aht_seconds / settings.concurrency;
        let impatience = ratio(calls_per_second, settings.patience_seconds.into()).unwrap_or(0.0);
        Self { agents, variance: agents / settings.concurrency, calls_per_second, impatience }
    }

    fn add(&mut self, other: &Self, part: f64) {
        self.agents += part * other.agents;
        self.variance += part * other.variance;
        self.calls_per_second += part * other.calls_per_second;
        self.impatience += part * other.impatience;
    }

    /// Returns the same contacts with their handle times multiplied.
    fn stretched(self, factor: f64) -> Self {
        Self { agents: factor * self.agents, variance: factor * self.variance, ..self }
    }

    /// Returns the work as other channels meet it. One chat keeps an agent from e-mail as well as three
    /// do, and routing spreads the chats over the agents.
    fn as_obstacle(self) -> Self {
        self.stretched(ratio(self.agents, self.variance).map_or(1.0, f64::sqrt))
    }

    fn handle_seconds(&self) -> f64 {
        self.agents * (self.agents / self.variance) / self.calls_per_second
    }
}

impl GroupWork {
    fn new(by_channel: &[Work; CHANNELS], interruptions: &Interruptions) -> Self {
        let mut this = Self { attention: [1.0; CHANNELS], competing: *by_channel };
        let used = || ALL_CHANNELS.into_iter().filter(|it| by_channel[*it as usize].variance > 0.0);
        if used().count() < 2 {
            return this;
        }

        // More urgent channels come first, so their attention is known when it is needed.
        let obstacle = |channel: Channel, attention: &[f64; CHANNELS]| {
            by_channel[channel as usize].as_obstacle().stretched(attention[channel as usize])
        };
        for channel in used() {
            let mut urgent = Work::default();
            for other in used().filter(|it| urgency(*it) < urgency(channel)) {
                if interruptions.allow(channel, other) {
                    urgent.add(&obstacle(other, &this.attention), 1.0);
                }
            }
            this.attention[channel as usize] = attention(&by_channel[channel as usize], &urgent);
        }

        for channel in used() {
            let own = by_channel[channel as usize].stretched(this.attention[channel as usize]);
            this.competing[channel as usize] = own;
            for other in used().filter(|it| !interruptions.allow(*it, channel)) {
                this.competing[channel as usize].add(&obstacle(other, &this.attention), 1.0);
            }
        }
        this
    }
}

/// Returns the share of a conversation's handle time in which its agent has no `urgent` work. A handle
/// time includes such interruptions, and begins outside them.
fn attention(own: &Work, urgent: &Work) -> f64 {
    if urgent.variance == 0.0 {
        return 1.0;
    }
    let length = own.handle_seconds() / urgent.handle_seconds();
    // The agents depend on the result, and a few rounds settle both.
    (0..3).fold(1.0, |attention, _| {
        let busy = USUAL_OCCUPANCY * urgent.agents / (urgent.agents + attention * own.agents);
        1.0 - busy + busy / (1.0 + length / (1.0 - busy))
    })
}

/// Divides the groups' agents so that each queue gets the same share of its need, as far as they can.
pub(super) fn divide(queues: &[QueueState<'_>], groups: &[Group<'_>], needs: &[f64]) -> Vec<f64> {
    balance(queues, groups, needs, AGENT_ROUNDS).1
}

/// Finds weights by iterative proportional fitting, and returns them with the agents of each queue if
/// every group is divided in proportion to them.
fn balance(
    queues: &[QueueState<'_>],
    groups: &[Group<'_>],
    targets: &[f64],
    rounds: usize,
) -> (Vec<f64>, Vec<f64>) {
    let first_weight = |(queue, &target): (&QueueState<'_>, &f64)| match queue.is_open {
        _ if target > 0.0 => target.max(1e-6),
        true => IDLE_WEIGHT,
        false => CLOSED_WEIGHT,
    };
    let mut weights: Vec<f64> = queues.iter().zip(targets).map(first_weight).collect();
    let mut staff = staff_by_weight(groups, &weights);

    for _ in 0..rounds {
        for ((weight, target), staff) in weights.iter_mut().zip(targets).zip(&staff) {
            // Only the ratios between the weights matter. The bounds keep the products finite.
            if *target > 0.0 {
                *weight *= (target / staff.max(1e-9)).clamp(1e-4, 1e4);
            }
        }
        let before = std::mem::replace(&mut staff, staff_by_weight(groups, &weights));
        if before.iter().zip(&staff).all(|(old, new)| (old - new).abs() <= PRECISION * new + 1e-9) {
            break;
        }
    }
    (weights, staff)
}

fn staff_by_weight(groups: &[Group<'_>], weights: &[f64]) -> Vec<f64> {
    let mut staff = vec![0.0; weights.len()];
    for Group { queues, agents } in groups {
        let total: f64 = queues.iter().map(|queue| weights[*queue]).sum();
        let per_weight = agents / total;
        queues.iter().for_each(|queue| staff[*queue] += per_weight * weights[*queue]);
    }
    staff
}
