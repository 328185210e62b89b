//! What planning needs from a tenant's configuration: its queues, their hours, and who serves them.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use acd::{Agent, DateHours, Document, OpeningHours, Queue, Schedule};
use api_types::v1::{Channel, ShortAbandonRule};
use history_db::planning::Activity;

/// A queue's position in [`Centre::queues`].
pub(crate) type QueueIndex = usize;

/// The channels in the order of their numbers, which is also that of their urgency.
pub(crate) const ALL_CHANNELS: [Channel; CHANNELS] =
    [Channel::Voice, Channel::Chat, Channel::Sms, Channel::Email];
pub(crate) const CHANNELS: usize = 4;

pub(crate) struct Centre {
    pub(crate) queues: Vec<PlannedQueue>,
    /// The agents who serve a queue, by name.
    pub(crate) agents: BTreeMap<String, PlannedAgent>,
    /// The documents other than queues and agents.
    pub(crate) other_documents: Vec<Document>,
    pub(crate) interruptions: Interruptions,
    /// For each queue, the queues that it is linked with, in order and including itself.
    links: Vec<Arc<[QueueIndex]>>,
}

/// For each channel that an agent works in, the channels that they may be offered beside it.
#[derive(Clone, Copy)]
pub(crate) struct Interruptions([[bool; CHANNELS]; CHANNELS]);

pub(crate) struct PlannedQueue {
    /// The queue's document, with its defaults filled in.
    pub(crate) document: Queue,
    pub(crate) hours: QueueHours,
}

pub(crate) struct PlannedAgent {
    pub(crate) document: Agent,
    /// The queues that the agent belongs to and has the skills for, in order.
    pub(crate) queues: Vec<QueueIndex>,
}

/// A queue's business hours and holidays.
#[derive(Clone)]
pub(crate) struct QueueHours {
    schedule: Arc<OpeningHours>,
    is_always_open: bool,
}

impl QueueHours {
    pub(crate) fn is_open(&self, at_ms: u64) -> bool {
        self.is_always_open || self.schedule.is_open(at_ms)
    }

    pub(crate) fn is_holiday(&self, at_ms: u64) -> bool {
        self.schedule.is_special_date(at_ms)
    }
}

impl Interruptions {
    fn new(documents: &[Document]) -> Self {
        let rule = |working: Channel| {
            let listed = documents.iter().find_map(|document| match document {
                Document::Centre(centre) => centre.interrupting_channels(working),
                _ => None,
            });
            ALL_CHANNELS.map(|offered| match &listed {
                Some(listed) => offered == working || listed.contains(&offered),
                None => urgency(offered) <= urgency(working),
            })
        };
        Self(ALL_CHANNELS.map(rule))
    }

    pub(crate) const fn allow(&self, working: Channel, offered: Channel) -> bool {
        self.0[working as usize][offered as usize]
    }
}

/// Returns the order in which the router serves channels, from 0 for the first.
pub(crate) const fn urgency(channel: Channel) -> u8 {
    match channel {
        Channel::Voice => 0,
        Channel::Chat | Channel::Sms => 1,
        Channel::Email => 2,
    }
}

impl Centre {
    pub(crate) fn new(documents: impl IntoIterator<Item = Document>, zone: &str) -> Self {
        let (mut queues, mut agents, mut other_documents) = (Vec::new(), Vec::new(), Vec::new());
        for document in documents {
            match document {
                Document::Queue(queue) => queues.push(*queue),
                Document::Agent(agent) => agents.push(agent),
                other => other_documents.push(other),
            }
        }
        queues.sort_by(|a, b| a.name.cmp(&b.name));

        let mut schedules = BTreeMap::new();
        let queues = queues.into_iter().map(|mut document| {
            api_types::fill_defaults(&mut document);
            let hours = schedules.entry(document.schedule.clone());
            let hours = hours.or_insert_with_key(|name| queue_hours(&other_documents, name, zone));
            PlannedQueue { document, hours: hours.clone() }
        });
        let queues = queues.collect();

        let interruptions = Interruptions::new(&other_documents);
        let mut centre = Self {
            queues,
            agents: BTreeMap::new(),
            other_documents,
            interruptions,
            links: Vec::new(),
        };
        for document in agents {
            let queues = centre.queues_of(&document);
            if !queues.is_empty() {
                centre.agents.insert(document.name.clone(), PlannedAgent { document, queues });
            }
        }
        centre.links = centre.find_links();
        centre
    }

    pub(crate) fn short_abandon_rule(&self) -> ShortAbandonRule {
        let rule = self.other_documents.iter().find_map(|document| match document {
            Document::Centre(centre) => Some(centre.service_level_short_abandons()),
            _ => None,
        });
        rule.unwrap_or_default()
    }

    pub(crate) fn find(&self, queue: &str) -> Option<QueueIndex> {
        self.queues.binary_search_by(|it| it.document.name.as_str().cmp(queue)).ok()
    }

    pub(crate) fn members(&self, queue: QueueIndex) -> impl Iterator<Item = &PlannedAgent> {
        self.agents.values().filter(move |agent| agent.queues.contains(&queue))
    }

    /// Returns the mean number of a queue's contacts that its agents handle at once.
    pub(crate) fn concurrency(&self, queue: QueueIndex) -> f64 {
        let channel = self.queues[queue].document.channel();
        let capacities = self.members(queue).map(|agent| agent.document.channel_capacity(channel));
        let capacities: Vec<f64> = capacities.map(f64::from).collect();
        crate::ratio(capacities.iter().sum(), capacities.len() as f64).unwrap_or(1.0)
    }

    /// Returns the queues that an agent serves during an activity, in order.
    pub(crate) fn queues_during<'a>(
        &self,
        agent: &'a PlannedAgent,
        activity: &Activity,
    ) -> Cow<'a, [QueueIndex]> {
        if !activity.is_limited() {
            return Cow::Borrowed(if activity.is_work() { &agent.queues } else { &[] });
        }
        let is_served = |queue: &QueueIndex| {
            let document = &self.queues[*queue].document;
            activity.serves(&document.name, document.channel())
        };
        agent.queues.iter().copied().filter(is_served).collect()
    }

    /// Returns a queue and all that share agents with it, directly or through other queues, in order.
    pub(crate) fn linked_queues(&self, queue: QueueIndex) -> &[QueueIndex] {
        &self.links[queue]
    }

    /// Returns the priority that all of a queue's own DIDs or inboxes have, or else the default.
    pub(crate) fn common_priority(&self, queue: QueueIndex) -> u32 {
        const DEFAULT: u32 = 5;
        let name = &self.queues[queue].document.name;
        let priorities = self.other_documents.iter().filter_map(|document| match document {
            Document::Number(number) => (number.queue == *name).then_some(number.priority),
            Document::Inbox(inbox) => {
                (inbox.route.as_ref()?.queue == *name).then_some(inbox.priority)
            }
            _ => None,
        });
        let priorities: BTreeSet<u32> = priorities.collect();
        let common = priorities.first().copied().filter(|it| priorities.len() == 1 && *it > 0);
        common.unwrap_or(DEFAULT)
    }

    fn find_links(&self) -> Vec<Arc<[QueueIndex]>> {
        let mut neighbours = vec![Vec::new(); self.queues.len()];
        for pair in self.agents.values().flat_map(|agent| agent.queues.windows(2)) {
            neighbours[pair[0]].push(pair[1]);
            neighbours[pair[1]].push(pair[0]);
        }

        let mut links: Vec<Arc<[QueueIndex]>> = vec![Arc::default(); self.queues.len()];
        for first in 0..links.len() {
            if !links[first].is_empty() {
                continue;
            }
            let mut linked = BTreeSet::new();
            let mut pending = vec![first];
            while let Some(queue) = pending.pop() {
                if linked.insert(queue) {
                    pending.append(&mut neighbours[queue]);
                }
            }
            let linked: Arc<[QueueIndex]> = linked.into_iter().collect();
            linked.iter().for_each(|queue| links[*queue] = Arc::clone(&linked));
        }
        links
    }

    fn queues_of(&self, agent: &Agent) -> Vec<QueueIndex> {
        let is_skilled = |queue: &QueueIndex| {
            self.queues[*queue].document.skills.iter().all(|needed| {
                agent
                    .skills
                    .iter()
                    .any(|has| has.skill == needed.skill && has.level >= needed.level)
            })
        };
        let queues = agent.queues.iter().filter_map(|membership| self.find(&membership.queue));
        queues.filter(is_skilled).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// Compiles the schedule with this name. A queue without one has the holidays of all calendars.
fn queue_hours(documents: &[Document], name: &str, tenant_zone: &str) -> QueueHours {
    let mut calendars: BTreeMap<&str, &[DateHours]> = BTreeMap::new();
    let (mut zones, mut own) = (BTreeMap::new(), None);
    for document in documents {
        match document {
            Document::Calendar(calendar) => _ = calendars.insert(&calendar.name, &calendar.dates),
            Document::Zone(zone) => _ = zones.insert(zone.name.as_str(), zone),
            Document::Schedule(schedule) if schedule.name == name => own = Some(schedule),
            _ => {}
        }
    }

    let all_calendars = Schedule {
        zone: tenant_zone.to_owned(),
        calendars: calendars.keys().map(|name| (*name).to_owned()).collect(),
        ..Schedule::default()
    };
    let schedule = own.unwrap_or(&all_calendars);
    let dates = schedule.calendars.iter().filter_map(|name| calendars.get(name.as_str()).copied());
    let zone = zones.get(schedule.zone.as_str()).map(|&zone| Arc::new(zone.clone()));
    let schedule = Arc::new(OpeningHours::new(schedule, dates, zone));
    QueueHours { schedule, is_always_open: own.is_none() }
}
