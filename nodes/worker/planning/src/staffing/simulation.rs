//! Runs a day's forecasts and shifts through the real routing code.
//!
//! A forecast counts each visit to a queue, including transferred and overflowed ones. So contacts enter
//! their queue directly, and no rule moves them on.

use std::{collections::BTreeSet, ops::Range};

use acd::{Agent, Document, Number, Queue, Record, RecordKind};
use api_types::v1::{Channel, Inbox, InboxRoute, SegmentKind, VisitCounts};
use fastrand::Rng;
use simulator::{
    AgentBehaviour, AgentShift, CallArrival, CallArrivalProcess, CallerBehaviour, DidTraffic,
    DurationDistribution, InboxTraffic, SimulatedAgentPlan, SimulationPlan, what_if_analysis,
};

use super::{
    linked::LinkedQueues,
    roster::{self, Duty},
    workload::Traffic,
};
use crate::{
    calendar::{HOUR_MS, QUARTER_MS},
    centre::{Centre, QueueIndex},
};

/// The day is repeated until about this many contacts and logins have been simulated.
const EVENTS_WANTED: f64 = 200_000.0;
const RUNS_MAX: u32 = 40;

/// One day of the queues that share agents.
pub(crate) struct Simulation {
    day: Range<u64>,
    presence: f64,
    /// The time by which the day's last contacts have ended, or have missed their threshold.
    horizon_ms: u64,
    documents: Vec<Document>,
    /// The linked queues, which are in the order of their names.
    queues: Vec<SimulatedQueue>,
    agents: Vec<SimulatedAgentPlan>,
    /// The number of people who work on the day.
    agent_count: usize,
}

struct SimulatedQueue {
    name: String,
    /// The name of the DID or the inbox through which its contacts arrive.
    entry: String,
    is_voice: bool,
    traffic: Traffic,
}

impl Simulation {
    /// Prepares a day. The queue at the position `observed` decides its length and its shrinkage.
    pub(crate) fn new(
        linked: &LinkedQueues,
        observed: usize,
        day: Range<u64>,
        duties: &[Duty<'_>],
    ) -> Self {
        let centre = linked.centre();
        let rules = linked.rules(observed);
        let threshold_ms = u64::from(rules.assumptions.service_level_seconds) * 1_000;
        let mut documents = settings(centre, linked.queues());

        let mut queues = Vec::new();
        for (&queue, traffic) in linked.queues().iter().zip(linked.traffic(observed, &day)) {
            let document = &centre.queues[queue].document;
            let simulated = SimulatedQueue {
                name: document.name.clone(),
                entry: (100_000 + queue).to_string(),
                is_voice: document.channel() == Channel::Voice,
                traffic,
            };
            documents.push(routing_only(document));
            documents.push(simulated.entry_document(centre.common_priority(queue)));
            queues.push(simulated);
        }

        // A person who changes their queues during the day is simulated as several agents. These are
        // numbered in the order of the people's names, which the `linear` strategy depends on.
        let mut by_name: Vec<usize> = (0..duties.len()).collect();
        by_name.sort_by_key(|index| &duties[*index].agent.document.name);
        let mut names = vec![String::new(); duties.len()];
        for (number, index) in by_name.into_iter().enumerate() {
            let Duty { agent, queues, .. } = &duties[index];
            names[index] = format!("a{number:07}");
            let mut document = Agent { name: names[index].clone(), ..agent.document.clone() };
            document
                .queues
                .retain(|it| centre.find(&it.queue).is_some_and(|it| queues.contains(&it)));
            documents.push(Document::Agent(document));
        }
        let agents = names.into_iter().zip(duties).map(|(name, duty)| {
            let shift =
                |it: &Range<u64>| AgentShift { from: it.start, until: it.end, breaks: vec![] };
            let shifts = duty.periods.iter().map(shift).collect();
            SimulatedAgentPlan { name, shifts, pace: 1.0, behaviour: AgentBehaviour::default() }
        });

        let on_the_day = duties.iter().filter(|duty| duty.periods[0].start < day.end);
        Self {
            agent_count: BTreeSet::from_iter(on_the_day.map(|it| &it.agent.document.name)).len(),
            presence: rules.presence(),
            horizon_ms: day.end + threshold_ms + 2 * HOUR_MS,
            day,
            documents,
            queues,
            agents: agents.collect(),
        }
    }

    pub(crate) const fn agent_count(&self) -> usize {
        self.agent_count
    }

    /// Returns the expected contacts of all queues.
    pub(crate) fn contacts(&self) -> f64 {
        self.queues.iter().map(|queue| queue.traffic.contacts()).sum()
    }

    /// Returns how many runs give a steady result in a few seconds.
    pub(crate) fn runs(&self) -> u32 {
        let shifts = self.agents.iter().flat_map(|agent| &agent.shifts);
        let logins = shifts.filter(|shift| shift.from < self.horizon_ms).count();
        ((EVENTS_WANTED / (self.contacts() + logins as f64 + 1.0)) as u32).clamp(1, RUNS_MAX)
    }

    /// Simulates the day once. Returns each queue's outcomes by the quarter hour of arrival.
    pub(crate) fn run(&self, number: u32) -> Result<Vec<Vec<VisitCounts>>, String> {
        // With the same seeds, every day would be lucky or unlucky at the same hours.
        let seed = self.day.start + u64::from(number);
        let mut rng = Rng::with_seed(seed);
        let quarter_of = |at_ms: u64| {
            let quarter = (at_ms.saturating_sub(self.day.start) / QUARTER_MS) as usize;
            self.day.contains(&at_ms).then_some(quarter)
        };
        let quarters = ((self.day.end - self.day.start) / QUARTER_MS) as usize;
        let mut outcomes = vec![vec![VisitCounts::default(); quarters]; self.queues.len()];
        let mut unfinished = vec![vec![0; quarters]; self.queues.len()];

        let agents = roster::present(&self.agents, self.presence, &mut rng).cloned().collect();
        let mut plan = SimulationPlan { agents, ..Default::default() };
        for (queue, unfinished) in self.queues.iter().zip(&mut unfinished) {
            let arrivals = queue.draw_arrivals(&mut rng);
            let quarters = arrivals.iter().filter_map(|arrival| quarter_of(arrival.at));
            quarters.for_each(|quarter| unfinished[quarter] += 1);
            queue.add_to(&mut plan, CallArrivalProcess::Recorded(arrivals));
        }

        let mut count = |record: &Record| {
            let contact = match &record.kind {
                Some(RecordKind::Call(call)) => Some(&call.segments),
                Some(RecordKind::ConversationContact(text)) => {
                    text.contact.as_ref().map(|it| &it.segments)
                }
                _ => None,
            };
            let segments = || contact.into_iter().flatten();
            let first = segments().find(|it| it.kind() == SegmentKind::Queue);
            let Some((first, visit)) = first.zip(segments().find_map(|it| it.visit)) else {
                return;
            };
            let queue = self.queues.binary_search_by(|it| it.name.cmp(&first.queue));
            let (Ok(queue), Some(quarter)) = (queue, quarter_of(first.from_ms)) else { return };
            outcomes[queue][quarter].count(&visit);
            unfinished[queue][quarter] = u64::saturating_sub(unfinished[queue][quarter], 1);
        };
        let documents = self.documents.clone();
        what_if_analysis::run_with_observer(documents, plan, seed, self.horizon_ms, &mut count)
            .map_err(|rejection| format!("the configuration cannot be simulated: {rejection}"))?;

        // A contact without a record is late, unless it came after the closing and is due on another day.
        for ((queue, outcomes), unfinished) in self.queues.iter().zip(&mut outcomes).zip(unfinished)
        {
            let open = queue.traffic.starts().filter(|(_, quarter)| quarter.is_open);
            let last_open = open.filter_map(|(start_ms, _)| quarter_of(start_ms)).last();
            for (quarter, (outcomes, contacts)) in outcomes.iter_mut().zip(unfinished).enumerate() {
                outcomes.count_waiting(contacts, Some(quarter) <= last_open);
            }
        }
        Ok(outcomes)
    }
}

impl SimulatedQueue {
    fn entry_document(&self, priority: u32) -> Document {
        let name = self.entry.clone();
        let queue = self.name.clone();
        if self.is_voice {
            Document::Number(Number { name, queue, priority, ..Number::default() })
        } else {
            let route = Some(InboxRoute { queue, flow: String::new() });
            Document::Inbox(Inbox { name, route, priority, ..Inbox::default() }.into())
        }
    }

    fn draw_arrivals(&self, rng: &mut Rng) -> Vec<CallArrival> {
        let arrivals = self.traffic.draw(rng).into_iter().map(|contact| CallArrival {
            at: contact.arrival_ms,
            talk_ms: Some(contact.handle_ms),
            patience_ms: contact.patience_ms,
            ..CallArrival::default()
        });
        arrivals.collect()
    }

    /// Adds arrivals, each of which has its own handle time and patience.
    fn add_to(&self, plan: &mut SimulationPlan, arrivals: CallArrivalProcess) {
        let entry = self.entry.clone();
        if self.is_voice {
            let behaviour = CallerBehaviour::default();
            plan.traffic.push(DidTraffic { number: entry, arrivals, behaviour });
        } else {
            plan.inboxes.push(InboxTraffic {
                inbox: entry,
                arrivals,
                patience: DurationDistribution::Never,
                handle_time: DurationDistribution::Never,
                follow_ups: Vec::new(),
            });
        }
    }
}

/// Returns the documents that some queues and their agents depend on.
fn settings(centre: &Centre, queues: &[QueueIndex]) -> Vec<Document> {
    let queues = queues.iter().map(|queue| text_schedule(&centre.queues[*queue].document));
    let schedules: BTreeSet<&str> = queues.filter(|name| !name.is_empty()).collect();
    let settings = centre.other_documents.iter().filter(|document| match document {
        Document::Skill(_) | Document::Centre(_) => true,
        Document::Schedule(schedule) => schedules.contains(schedule.name.as_str()),
        Document::Calendar(_) | Document::Zone(_) => !schedules.is_empty(),
        _ => false,
    });
    settings.cloned().collect()
}

/// Returns the schedule outside which a queue's messages wait. Calls are forecast only within theirs.
fn text_schedule(queue: &Queue) -> &str {
    if queue.channel() == Channel::Voice { "" } else { &queue.schedule }
}

/// Keeps the settings that decide who gets a contact. Wrap-up is already part of the handle time.
fn routing_only(queue: &Queue) -> Document {
    let schedule = text_schedule(queue).to_owned();
    let queue = queue.clone();
    Document::Queue(Box::new(Queue {
        name: queue.name,
        channel: queue.channel,
        schedule,
        strategy: queue.strategy,
        order: queue.order,
        chooser: queue.chooser,
        steps: queue.steps,
        progressive: queue.progressive,
        ring_max: queue.ring_max,
        ring_one_tier: queue.ring_one_tier,
        idle_since: queue.idle_since,
        window: queue.window,
        window_minutes: queue.window_minutes,
        ageing_permille: queue.ageing_permille,
        tiers: queue.tiers,
        skills: queue.skills,
        waiting_max: queue.waiting_max,
        wait_seconds_max: queue.wait_seconds_max,
        service_level_seconds: queue.service_level_seconds,
        short_abandon_seconds: queue.short_abandon_seconds,
        ..Queue::default()
    }))
}
