//! Predicts a service level by playing a day many times with random arrivals.
//!
//! No formula covers agents with different queues, interruptions between channels, and a backlog that
//! lasts into later intervals. The routing code does, but is too slow for twelve weeks. This model
//! keeps only the router's order of contacts and its default choice of agents.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque},
    ops::Range,
};

use api_types::v1::Channel;
use fastrand::Rng;

use super::{
    RING_SECONDS, Rating,
    linked::LinkedQueues,
    roster::{self, Duty},
    workload::{Contact, Traffic},
};
use crate::{
    calendar::QUARTER_MS,
    centre::{ALL_CHANNELS, CHANNELS, Interruptions, PlannedAgent, urgency},
};

/// A day is played until it has taken about this [`Effort`], within the limits of [`RUNS`].
const EFFORT_WANTED: f64 = 600_000.0;
const RUNS: Range<u32> = 24..200;
const RING_MS: u64 = RING_SECONDS as u64 * 1_000;

/// The cost of playing some linked queues, in units of one contact in a simple centre.
#[derive(Clone, Copy)]
pub(crate) struct Effort {
    per_contact: f64,
    /// The logins and the quarter hours, which even a day without contacts has.
    per_run: f64,
}

/// One day of linked queues, ready to be played.
pub(crate) struct Sampler {
    day: Range<u64>,
    observed: usize,
    threshold_ms: u64,
    short_abandon_ms: u64,
    short_abandon: Rating,
    presence: f64,
    interruptions: Interruptions,
    queues: Vec<QueueModel>,
    /// The memberships that the agents of each group have in common.
    groups: Vec<Vec<Membership>>,
    agents: Vec<AgentModel>,
}

/// The observed queue's contacts of one quarter hour.
#[derive(Clone, Copy, Default)]
pub(crate) struct Outcomes {
    /// Those that count in the service level.
    rated: f64,
    in_time: f64,
}

struct QueueModel {
    channel: Channel,
    priority: u32,
    ageing_permille: u64,
    wait_ms_max: u64,
    traffic: Traffic,
    /// The groups that serve the queue, with their membership.
    groups: Vec<(usize, Membership)>,
    /// The waiting times at which further tiers open.
    tier_delays_ms: Vec<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Membership {
    queue: usize,
    tier: u32,
    /// How long a contact waits before this tier may take it.
    delay_ms: u64,
    weight: u32,
}

struct AgentModel {
    group: usize,
    /// It is 0 in the channels that the agent has no queue of.
    capacity: [u32; CHANNELS],
    periods: Vec<Range<u64>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    LogOut { agent: u32 },
    Opening { queue: u32, is_open: bool },
    LogIn { agent: u32 },
    Finish { agent: u32, contact: u32 },
    Arrival { queue: u32 },
    TierOpens { queue: u32 },
}

/// One play of the day.
struct Run<'a> {
    model: &'a Sampler,
    rng: Rng,
    now_ms: u64,
    events: BinaryHeap<Reverse<(u64, Event)>>,
    queues: Vec<QueueState>,
    agents: Vec<AgentState>,
    /// Each group's available agents, by channel. An entry is void once its agent has changed.
    available: Vec<[BinaryHeap<Reverse<Rank>>; CHANNELS]>,
    /// Counts the offers and the changes of agents, and so orders them.
    sequence: u32,
    outcomes: &'a mut [Outcomes],
}

struct QueueState {
    is_open: bool,
    coming: VecDeque<Contact>,
    waiting: VecDeque<Waiting>,
}

#[derive(Clone, Copy)]
struct Waiting {
    arrival_ms: u64,
    handle_ms: u64,
    leave_ms: u64,
    /// True if an agent has had it, and has logged out.
    is_returned: bool,
}

#[derive(Clone, Default)]
struct AgentState {
    is_working: bool,
    counts: [u32; CHANNELS],
    contacts: Vec<OpenContact>,
    changed_at: u32,
}

#[derive(Clone, Copy)]
struct OpenContact {
    id: u32,
    queue: usize,
    arrival_ms: u64,
    end_ms: u64,
}

/// An available agent. The lowest rank gets the next contact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    contacts: u32,
    changed_at: u32,
    agent: u32,
}

impl Effort {
    pub(crate) fn new(linked: &LinkedQueues) -> Self {
        let agents: Vec<&PlannedAgent> = linked.agents().collect();
        let groups = agents.iter().map(|agent| {
            Vec::from_iter(agent.document.queues.iter().map(|it| (&it.queue, it.tier, it.weight)))
        });
        let groups = BTreeSet::from_iter(groups);
        let queues = linked.queues().len() as f64;

        // An arrival looks at each group of its queue, and a free agent at each of their queues.
        let memberships = groups.iter().map(Vec::len).sum::<usize>() as f64;
        let looks = memberships / queues + memberships / groups.len().max(1) as f64;
        Self { per_contact: 1.0 + looks / 50.0, per_run: 2.0 * agents.len() as f64 + 10.0 * queues }
    }

    /// Returns how often a day with some contacts is played.
    pub(crate) fn runs(self, contacts: f64) -> u32 {
        self.runs_per_step(contacts).clamp(RUNS.start, RUNS.end)
    }

    /// Returns how many runs take as long as all runs of an ordinary day.
    pub(crate) fn runs_per_step(self, contacts: f64) -> u32 {
        ((EFFORT_WANTED / self.of_run(contacts)) as u32).max(1)
    }

    pub(crate) fn of_day(self, contacts: f64) -> f64 {
        f64::from(self.runs(contacts)) * self.of_run(contacts)
    }

    fn of_run(self, contacts: f64) -> f64 {
        self.per_run + contacts * self.per_contact
    }
}

impl Outcomes {
    pub(crate) fn add(&mut self, other: &Self) {
        self.rated += other.rated;
        self.in_time += other.in_time;
    }

    /// Returns the service level of some quarter hours, unless no contact arrived in them.
    pub(crate) fn service_level(quarters: &[Self]) -> Option<f64> {
        let mut total = Self::default();
        quarters.iter().for_each(|outcomes| total.add(outcomes));
        crate::ratio(total.in_time, total.rated)
    }
}

impl Sampler {
    /// Prepares a day for the queue at the position `observed`. `concurrency` replaces the agents'
    /// capacity in its channel.
    pub(crate) fn new(
        linked: &LinkedQueues,
        observed: usize,
        day: Range<u64>,
        duties: &[Duty<'_>],
        concurrency: Option<u32>,
    ) -> Self {
        let centre = linked.centre();
        let rules = linked.rules(observed);
        let traffic = linked.queues().iter().zip(linked.traffic(observed, &day));
        let queues = traffic.map(|(&queue, traffic)| {
            let document = &centre.queues[queue].document;
            let wait_ms_max = u64::from(document.wait_seconds_max) * 1_000;
            let delays = document.tiers.iter().map(|tier| u64::from(tier.after_seconds) * 1_000);
            QueueModel {
                channel: document.channel(),
                priority: centre.common_priority(queue),
                ageing_permille: document.ageing_permille.into(),
                wait_ms_max: if wait_ms_max == 0 { u64::MAX } else { wait_ms_max },
                traffic,
                groups: Vec::new(),
                tier_delays_ms: delays.collect(),
            }
        });
        let mut this = Self {
            observed,
            threshold_ms: u64::from(rules.assumptions.service_level_seconds) * 1_000,
            short_abandon_ms: u64::from(rules.short_abandon_seconds) * 1_000,
            short_abandon: rules.short_abandon,
            presence: rules.presence(),
            interruptions: centre.interruptions,
            queues: queues.collect(),
            groups: Vec::new(),
            agents: Vec::new(),
            day,
        };

        let mut groups = BTreeMap::new();
        let end_ms = this.end_ms();
        for duty in duties.iter().filter(|duty| duty.periods[0].start < end_ms) {
            let memberships = memberships(linked, duty);
            let mut capacity = [0; CHANNELS];
            for channel in memberships.iter().map(|it| this.queues[it.queue].channel) {
                let requested = concurrency.filter(|_| channel == rules.channel);
                let own = duty.agent.document.channel_capacity(channel);
                capacity[channel as usize] = requested.unwrap_or(own);
            }
            let group = *groups.entry(memberships).or_insert_with_key(|it| this.add_group(it));
            this.agents.push(AgentModel { group, capacity, periods: duty.periods.clone() });
        }
        this
    }

    /// Returns the outcomes of some runs by the quarter hour of arrival. The seeds are fixed.
    pub(crate) fn play(&self, runs: Range<u32>) -> Vec<Outcomes> {
        let quarters = (self.day.end - self.day.start) / QUARTER_MS;
        let mut outcomes = vec![Outcomes::default(); quarters as usize];
        for number in runs {
            // The simulator has other seeds, so that it remains an independent check.
            let rng = Rng::with_seed(!(self.day.start + u64::from(number)));
            Run::new(self, rng, &mut outcomes).finish();
        }
        outcomes
    }

    /// Returns the time after which none of the day's contacts can be answered in time.
    const fn end_ms(&self) -> u64 {
        self.day.end + self.threshold_ms
    }

    /// Returns how a contact counts if nobody answers it.
    const fn unanswered(&self, patience_ms: u64) -> Rating {
        match patience_ms <= self.short_abandon_ms {
            true => self.short_abandon,
            false => Rating { rated: 1.0, met: 0.0 },
        }
    }

    fn add_group(&mut self, memberships: &[Membership]) -> usize {
        let group = self.groups.len();
        memberships.iter().for_each(|it| self.queues[it.queue].groups.push((group, *it)));
        self.groups.push(memberships.to_vec());
        group
    }
}

fn memberships(linked: &LinkedQueues, duty: &Duty<'_>) -> Vec<Membership> {
    let centre = linked.centre();
    let memberships = duty.agent.document.queues.iter().filter_map(|membership| {
        let queue = centre.find(&membership.queue)?;
        duty.queues.binary_search(&queue).ok()?;
        let tiers = centre.queues[queue].document.tiers.iter();
        let delays = tiers.filter(|it| it.tier <= membership.tier).map(|it| it.after_seconds);
        Some(Membership {
            queue: linked.position(queue),
            tier: membership.tier.max(1),
            delay_ms: u64::from(delays.max().unwrap_or(0)) * 1_000,
            weight: membership.weight.max(1),
        })
    });
    let mut memberships: Vec<Membership> = memberships.collect();
    memberships.sort_unstable();
    memberships
}

impl<'a> Run<'a> {
    fn new(model: &'a Sampler, mut rng: Rng, outcomes: &'a mut [Outcomes]) -> Self {
        let mut events = Vec::new();
        for (agent, shifts) in roster::present((0..).zip(&model.agents), model.presence, &mut rng) {
            for period in &shifts.periods {
                events.push((period.start, Event::LogIn { agent }));
                events.push((period.end, Event::LogOut { agent }));
            }
        }

        let mut queues = Vec::new();
        for (queue, settings) in (0..).zip(&model.queues) {
            let coming = VecDeque::from(settings.traffic.draw(&mut rng));
            events.extend(coming.front().map(|it| (it.arrival_ms, Event::Arrival { queue })));
            // Calls that wait when their queue closes are still answered.
            let mut was_open = true;
            for (start_ms, quarter) in settings.traffic.starts() {
                let is_open = quarter.is_open || settings.channel == Channel::Voice;
                if std::mem::replace(&mut was_open, is_open) != is_open {
                    events.push((start_ms, Event::Opening { queue, is_open }));
                }
            }
            queues.push(QueueState { is_open: true, coming, waiting: VecDeque::new() });
        }

        Self {
            model,
            rng,
            now_ms: 0,
            events: events.into_iter().map(Reverse).collect(),
            queues,
            agents: vec![AgentState::default(); model.agents.len()],
            available: model.groups.iter().map(|_| Default::default()).collect(),
            sequence: 0,
            outcomes,
        }
    }

    fn finish(mut self) {
        let end_ms = self.model.end_ms();
        while let Some(Reverse((at_ms, event))) = self.events.pop().filter(|it| it.0.0 <= end_ms) {
            self.now_ms = at_ms;
            match event {
                Event::Arrival { queue } => self.arrive(queue),
                Event::TierOpens { queue } => self.serve_queue(queue as usize),
                Event::Opening { queue, is_open } => {
                    self.queues[queue as usize].is_open = is_open;
                    self.serve_queue(queue as usize);
                }
                Event::LogIn { agent } => {
                    self.agents[agent as usize].is_working = true;
                    self.occupy_agent(agent as usize);
                }
                Event::LogOut { agent } => self.log_out(agent as usize),
                Event::Finish { agent, contact } => {
                    if self.release(agent as usize, |it| it.id == contact).is_some() {
                        self.occupy_agent(agent as usize);
                    }
                }
            }
        }
    }

    fn arrive(&mut self, number: u32) {
        let queue = number as usize;
        let model = &self.model.queues[queue];
        let Some(contact) = self.queues[queue].coming.pop_front() else { return };
        if let Some(next) = self.queues[queue].coming.front() {
            self.events.push(Reverse((next.arrival_ms, Event::Arrival { queue: number })));
        }

        let Contact { arrival_ms, handle_ms, patience_ms } = contact;
        let patience_ms = patience_ms.unwrap_or(u64::MAX).min(model.wait_ms_max);
        let expected = self.model.unanswered(patience_ms);
        if let Some(outcomes) = self.outcomes_of(queue, arrival_ms) {
            outcomes.rated += expected.rated;
            outcomes.in_time += expected.met;
        }

        let leave_ms = arrival_ms.saturating_add(patience_ms);
        let waiting = Waiting { arrival_ms, handle_ms, leave_ms, is_returned: false };
        self.queues[queue].waiting.push_back(waiting);
        self.serve_queue(queue);
        if !self.queues[queue].waiting.is_empty() {
            let event = |ms: &u64| Reverse((arrival_ms + ms, Event::TierOpens { queue: number }));
            self.events.extend(model.tier_delays_ms.iter().map(event));
        }
    }

    /// An agent finishes their call, but their conversations return to their queues.
    fn log_out(&mut self, agent: usize) {
        self.agents[agent].is_working = false;
        self.list_agent(agent);

        let model = self.model;
        let is_text = |it: &OpenContact| model.queues[it.queue].channel != Channel::Voice;
        while let Some(OpenContact { queue, arrival_ms, end_ms, .. }) = self.release(agent, is_text)
        {
            let handle_ms = end_ms - self.now_ms;
            let returned = Waiting { arrival_ms, handle_ms, leave_ms: u64::MAX, is_returned: true };
            self.queues[queue].waiting.push_front(returned);
            self.serve_queue(queue);
        }
    }

    /// Gives a queue's waiting contacts to its best available agents.
    fn serve_queue(&mut self, queue: usize) {
        let model = &self.model.queues[queue];
        while let Some(waited_ms) = self.longest_wait_ms(queue) {
            let mut best = None;
            for &(group, membership) in &model.groups {
                let Some(rank) = self.first_available(group, model.channel) else { continue };
                if membership.delay_ms <= waited_ms
                    && best.is_none_or(|best| (membership.tier, rank) < best)
                    && !self.is_held_back(group, model.channel)
                {
                    best = Some((membership.tier, rank));
                }
            }
            let Some((_, Rank { agent, .. })) = best else { return };
            self.offer(queue, agent as usize);
            self.list_agent(agent as usize);
        }
    }

    /// Gives an agent the best waiting contacts that they can take.
    fn occupy_agent(&mut self, agent: usize) {
        let model = self.model;
        let group = model.agents[agent].group;
        loop {
            let is_available = ALL_CHANNELS.map(|channel| self.is_available(agent, channel));
            let mut best = None;
            for &Membership { queue, delay_ms, weight, .. } in &model.groups[group] {
                let QueueModel { channel, priority, ageing_permille, .. } = model.queues[queue];
                let Some(waited_ms) = self.longest_wait_ms(queue) else { continue };
                let score = Reverse(waited_ms * ageing_permille);
                let rank = (urgency(channel), Reverse(weight), priority, score, queue);
                if is_available[channel as usize]
                    && delay_ms <= waited_ms
                    && best.is_none_or(|best| rank < best)
                    && !self.is_held_back(group, channel)
                {
                    best = Some(rank);
                }
            }
            let Some((.., queue)) = best else { break };
            self.offer(queue, agent);
        }
        self.list_agent(agent);
    }

    /// Gives a queue's first contact to an agent, and counts its outcome.
    fn offer(&mut self, queue: usize, agent: usize) {
        let model = self.model;
        let Some(contact) = self.queues[queue].waiting.pop_front() else { return };
        let Waiting { arrival_ms, handle_ms, leave_ms, is_returned } = contact;
        let answer_ms = self.now_ms + self.rng.u64(RING_MS / 3..=RING_MS * 5 / 3);
        let is_answered = answer_ms < leave_ms;
        let outcomes = self.outcomes_of(queue, arrival_ms);
        if let Some(outcomes) = outcomes.filter(|_| is_answered && !is_returned) {
            // On arrival, this customer was counted as if nobody would answer.
            let expected = model.unanswered(leave_ms - arrival_ms);
            let is_in_time = answer_ms - arrival_ms <= model.threshold_ms;
            outcomes.in_time += f64::from(is_in_time) - expected.met;
            outcomes.rated += 1.0 - expected.rated;
        }

        self.sequence += 1;
        let end_ms = if is_answered { answer_ms.saturating_add(handle_ms) } else { leave_ms };
        let state = &mut self.agents[agent];
        state.counts[model.queues[queue].channel as usize] += 1;
        state.contacts.push(OpenContact { id: self.sequence, queue, arrival_ms, end_ms });
        let finish = Event::Finish { agent: agent as u32, contact: self.sequence };
        self.events.push(Reverse((end_ms, finish)));
    }

    /// Takes one of an agent's contacts from them.
    fn release(
        &mut self,
        agent: usize,
        which: impl Fn(&OpenContact) -> bool,
    ) -> Option<OpenContact> {
        let state = &mut self.agents[agent];
        let contact = state.contacts.swap_remove(state.contacts.iter().position(which)?);
        state.counts[self.model.queues[contact.queue].channel as usize] -= 1;
        Some(contact)
    }

    /// Replaces an agent's entries among the available agents.
    fn list_agent(&mut self, agent: usize) {
        self.sequence += 1;
        self.agents[agent].changed_at = self.sequence;
        let contacts = self.agents[agent].contacts.len() as u32;
        let rank = Rank { contacts, changed_at: self.sequence, agent: agent as u32 };
        for channel in ALL_CHANNELS {
            if self.is_available(agent, channel) {
                self.available[self.model.agents[agent].group][channel as usize]
                    .push(Reverse(rank));
            }
        }
    }

    fn first_available(&mut self, group: usize, channel: Channel) -> Option<Rank> {
        let ranks = &mut self.available[group][channel as usize];
        loop {
            let Reverse(rank) = *ranks.peek()?;
            if self.agents[rank.agent as usize].changed_at == rank.changed_at {
                return Some(rank);
            }
            ranks.pop();
        }
    }

    fn is_available(&self, agent: usize, channel: Channel) -> bool {
        let AgentState { is_working, counts, .. } = &self.agents[agent];
        let allows = |other: Channel| {
            counts[other as usize] == 0 || self.model.interruptions.allow(other, channel)
        };
        *is_working
            && counts[channel as usize] < self.model.agents[agent].capacity[channel as usize]
            && ALL_CHANNELS.into_iter().all(allows)
    }

    /// Returns true if a more urgent contact waits for a group, and may not interrupt the channel.
    fn is_held_back(&mut self, group: usize, channel: Channel) -> bool {
        let model = self.model;
        let is_delayed = |other: Channel| {
            urgency(other) < urgency(channel) && !model.interruptions.allow(channel, other)
        };
        ALL_CHANNELS.into_iter().any(is_delayed)
            && model.groups[group].iter().any(|membership| {
                is_delayed(model.queues[membership.queue].channel)
                    && self.longest_wait_ms(membership.queue) >= Some(membership.delay_ms)
            })
    }

    /// Returns how long an open queue's first contact has waited, after removing those who have left.
    fn longest_wait_ms(&mut self, queue: usize) -> Option<u64> {
        let QueueState { is_open, waiting, .. } = &mut self.queues[queue];
        while waiting.front()?.leave_ms <= self.now_ms {
            waiting.pop_front();
        }
        waiting.front().filter(|_| *is_open).map(|first| self.now_ms - first.arrival_ms)
    }

    fn outcomes_of(&mut self, queue: usize, arrival_ms: u64) -> Option<&mut Outcomes> {
        let quarter = arrival_ms.checked_sub(self.model.day.start)? / QUARTER_MS;
        self.outcomes.get_mut(quarter as usize).filter(|_| queue == self.model.observed)
    }
}
