//! One tenant's rows for all who watch at this node. What its leader tells is compared once with what there was; each row is encoded
//! once, and each message once for all who see the same of it.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::{Bytes, BytesMut};
use prost::Message as _;
use proto::v1::{DeskAgent, DeskNews};
use tokio::sync::{broadcast, watch};

use super::sight::{Part, Sight};

/// Changes that wait for one who watches; whoever is further behind is told the present state.
const EDITIONS_MAX: usize = 64;

/// What names a row.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Id {
    Agent(String),
    Queue(String),
    Call(String),
    Message(u64),
}

/// What says who may see a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum About {
    Agent(String),
    Queue(String),
    Call { hands: Vec<String>, queue: String, callback: bool },
    Message { queue: String, agent: String },
}

/// A row as a message of its own: several of them, one after the other, are one message.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Row {
    about: About,
    whole: Bytes,
    /// What colleagues see of an agent.
    colleague: Bytes,
}

impl Row {
    fn as_told(&self, part: Part) -> &[u8] {
        match part {
            Part::Whole => &self.whole,
            Part::Colleague => &self.colleague,
            Part::Nothing | Part::Gone => &[],
        }
    }
}

/// Several rows that are others since the edition before.
pub(super) struct Edition {
    pub(super) number: u64,
    at_ms: u64,
    changes: Vec<(Id, Option<Row>, Option<Row>)>,
    /// By what is seen of each change.
    told: Mutex<HashMap<Vec<Part>, Bytes>>,
}

#[derive(Default)]
struct Present {
    number: u64,
    at_ms: u64,
    rows: BTreeMap<Id, Row>,
}

/// See above.
pub(super) struct Feed {
    present: Mutex<Present>,
    editions: broadcast::Sender<Arc<Edition>>,
    /// When the leader was heard last, Unix milliseconds; 0 = not yet.
    heard: watch::Sender<u64>,
}

impl Feed {
    pub(super) fn new() -> Self {
        Self { present: Mutex::default(), editions: broadcast::Sender::new(EDITIONS_MAX), heard: watch::Sender::new(0) }
    }

    pub(super) fn editions(&self) -> broadcast::Receiver<Arc<Edition>> {
        self.editions.subscribe()
    }

    pub(super) fn heard(&self) -> watch::Receiver<u64> {
        self.heard.subscribe()
    }

    /// What the leader says.
    pub(super) fn take(&self, news: DeskNews) {
        let (whole, at_ms) = (news.whole, news.at_ms);
        let mut coming = rows(news);
        let mut present = self.lock();
        if whole {
            let named: BTreeSet<&Id> = coming.iter().map(|(id, _)| id).collect();
            let gone: Vec<Id> = present.rows.keys().filter(|id| !named.contains(id)).cloned().collect();
            coming.extend(gone.into_iter().map(|id| (id, None)));
        }
        let mut changes = Vec::new();
        for (id, row) in coming {
            let before = match &row {
                Some(row) => present.rows.insert(id.clone(), row.clone()),
                None => present.rows.remove(&id),
            };
            if before != row {
                changes.push((id, before, row));
            }
        }
        present.at_ms = at_ms;
        if !changes.is_empty() {
            present.number += 1;
            let edition = Edition { number: present.number, at_ms, changes, told: Mutex::default() };
            // Nobody may be there just now.
            let _ = self.editions.send(Arc::new(edition));
        }
        drop(present);
        self.heard.send_replace(at_ms);
    }

    /// Everything there is to be seen, and the number of its edition.
    pub(super) fn whole(&self, sight: &Sight) -> (u64, Bytes) {
        let present = self.lock();
        let mut message = begin(true, present.at_ms);
        for row in present.rows.values() {
            message.extend_from_slice(row.as_told(sight.part(&row.about)));
        }
        (present.number, message.freeze())
    }

    fn lock(&self) -> MutexGuard<'_, Present> {
        self.present.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Edition {
    /// Whether it may be told later, in one message with what follows. What is gone may not: it could be back by then.
    pub(super) fn can_wait(&self, sight: &Sight) -> bool {
        self.changes.iter().all(|(_, before, now)| {
            now.as_ref().is_some_and(|row| sight.is_aside(&row.about))
                || before.iter().chain(now).all(|row| sight.part(&row.about) == Part::Nothing)
        })
    }

    /// What one who watches is told of it; None: nothing.
    pub(super) fn told(&self, sight: &Sight) -> Option<Bytes> {
        let seen = |row: &Option<Row>| row.as_ref().map_or(Part::Nothing, |row| sight.part(&row.about));
        let part = |(_, before, now): &(Id, Option<Row>, Option<Row>)| match (seen(before), seen(now)) {
            (Part::Nothing, Part::Nothing) => Part::Nothing,
            (_, Part::Nothing) => Part::Gone,
            // Of a colleague it may be something else that is another.
            (known, part) if known == part && as_told(before, part) == as_told(now, part) => Part::Nothing,
            (_, part) => part,
        };
        let parts: Vec<Part> = self.changes.iter().map(part).collect();
        if parts.iter().all(|part| *part == Part::Nothing) {
            return None;
        }
        let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(message) = told.get(&parts) {
            return Some(message.clone());
        }
        let mut message = begin(false, self.at_ms);
        let mut gone = DeskNews::default();
        for ((id, _, now), part) in self.changes.iter().zip(&parts) {
            match (part, id) {
                (Part::Gone, Id::Agent(name)) => gone.agents_gone.push(name.clone()),
                (Part::Gone, Id::Queue(name)) => gone.queues_gone.push(name.clone()),
                (Part::Gone, Id::Call(call)) => gone.calls_gone.push(call.clone()),
                (Part::Gone, Id::Message(id)) => gone.messages_gone.push(*id),
                _ => message.extend_from_slice(as_told(now, *part)),
            }
        }
        message.extend_from_slice(&gone.encode_to_vec());
        let message = message.freeze();
        told.insert(parts, message.clone());
        Some(message)
    }
}

fn as_told(row: &Option<Row>, part: Part) -> &[u8] {
    row.as_ref().map_or(&[], |row| row.as_told(part))
}

/// The beginning of each message, to which rows are added.
pub(super) fn begin(whole: bool, at_ms: u64) -> BytesMut {
    BytesMut::from(DeskNews { whole, at_ms, ..DeskNews::default() }.encode_to_vec().as_slice())
}

/// Each row by itself; None: it is gone.
fn rows(news: DeskNews) -> Vec<(Id, Option<Row>)> {
    let one = |news: DeskNews| Bytes::from(news.encode_to_vec());
    let mut rows: Vec<(Id, Option<Row>)> = Vec::new();
    rows.extend(news.agents_gone.into_iter().map(|name| (Id::Agent(name), None)));
    rows.extend(news.queues_gone.into_iter().map(|name| (Id::Queue(name), None)));
    rows.extend(news.calls_gone.into_iter().map(|call| (Id::Call(call), None)));
    rows.extend(news.messages_gone.into_iter().map(|id| (Id::Message(id), None)));
    for agent in news.agents {
        let about = About::Agent(agent.name.clone());
        let DeskAgent { name, title, team, state, reachable, .. } = agent.clone();
        let colleague = DeskAgent { name, title, team, state, reachable, ..DeskAgent::default() };
        let colleague = one(DeskNews { agents: vec![colleague], ..DeskNews::default() });
        let whole = one(DeskNews { agents: vec![agent.clone()], ..DeskNews::default() });
        rows.push((Id::Agent(agent.name), Some(Row { about, whole, colleague })));
    }
    let plain = |about, news| Some(Row { about, whole: one(news), colleague: Bytes::new() });
    for queue in news.queues {
        let (id, about) = (Id::Queue(queue.name.clone()), About::Queue(queue.name.clone()));
        rows.push((id, plain(about, DeskNews { queues: vec![queue], ..DeskNews::default() })));
    }
    for call in news.calls {
        let about = About::Call { hands: call.hands.clone(), queue: call.queue.clone(), callback: call.callback };
        let id = Id::Call(call.call.clone());
        rows.push((id, plain(about, DeskNews { calls: vec![call], ..DeskNews::default() })));
    }
    for message in news.messages {
        let about = About::Message { queue: message.queue.clone(), agent: message.agent.clone() };
        let id = Id::Message(message.id);
        rows.push((id, plain(about, DeskNews { messages: vec![message], ..DeskNews::default() })));
    }
    rows
}
