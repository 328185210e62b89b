//! One agent, queue, call or voicemail, with what is derived from it once for all tabs.

use std::sync::{Arc, OnceLock};

use api_types::v1::{
    DeskAgent, DeskCall, DeskQueue, DeskUpdate, ViewTable, VoicemailInfo, VoicemailState,
};
use prost::Message as _;

use crate::fold_for_search;

/// The width to which numbers in titles are padded, so that "Agent 9" sorts before "Agent 10".
const NUMBER_WIDTH: usize = 10;

/// The content of a row.
#[derive(Debug, Clone, PartialEq)]
pub enum RowData {
    /// An agent.
    Agent(Box<DeskAgent>),
    /// A queue.
    Queue(Box<DeskQueue>),
    /// A call.
    Call(Box<DeskCall>),
    /// A voicemail.
    Voicemail(Box<VoicemailInfo>),
}

/// An immutable row. A change replaces it.
#[derive(Debug)]
pub struct Row {
    data: RowData,
    key: String,
    topics: Vec<Topic>,
    encoded: OnceLock<Vec<u8>>,
    colleague: OnceLock<Arc<Row>>,
    sort_title: OnceLock<String>,
    search_text: OnceLock<String>,
}

/// A group of rows, by which the rows of a user are found without scanning a table.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Topic {
    /// An agent, with their calls and their personal voicemails.
    Agent(String),
    /// A queue, with its waiting callbacks and its voicemails.
    Queue(String),
    /// The agents of a team.
    Team(String),
    /// The agents of a queue.
    QueueMembers(String),
    /// The calls of a queue that no agent handles.
    UnassignedCalls(String),
    /// The other calls of a queue.
    AssignedCalls(String),
}

impl PartialEq for Row {
    fn eq(&self, other: &Self) -> bool {
        self.data == other.data
    }
}

impl Row {
    pub(crate) fn new(data: RowData) -> Arc<Self> {
        let key = match &data {
            RowData::Agent(agent) => agent.name.clone(),
            RowData::Queue(queue) => queue.name.clone(),
            RowData::Call(call) => call.call.clone(),
            RowData::Voicemail(voicemail) => voicemail.id.to_string(),
        };
        Arc::new(Self {
            topics: topics_of(&data),
            data,
            key,
            encoded: OnceLock::new(),
            colleague: OnceLock::new(),
            sort_title: OnceLock::new(),
            search_text: OnceLock::new(),
        })
    }

    /// Returns the row's content.
    pub const fn data(&self) -> &RowData {
        &self.data
    }

    /// Returns the row as an encoded `DeskUpdate`. Protobuf merges concatenated messages, so an
    /// update of several rows is built by joining these bytes.
    pub fn encoded(&self) -> &[u8] {
        self.encoded.get_or_init(|| {
            let mut update = DeskUpdate::default();
            match self.data.clone() {
                RowData::Agent(agent) => update.agents.push(*agent),
                RowData::Queue(queue) => update.queues.push(*queue),
                RowData::Call(call) => update.calls.push(*call),
                RowData::Voicemail(voicemail) => update.messages.push(*voicemail),
            }
            update.encode_to_vec()
        })
    }

    /// Returns an encoded `DeskUpdate` that removes the row.
    pub fn encode_removal(&self) -> Vec<u8> {
        let mut update = DeskUpdate::default();
        match &self.data {
            RowData::Agent(_) => update.agents_gone.push(self.key.clone()),
            RowData::Queue(_) => update.queues_gone.push(self.key.clone()),
            RowData::Call(_) => update.calls_gone.push(self.key.clone()),
            RowData::Voicemail(voicemail) => update.messages_gone.push(voicemail.id),
        }
        update.encode_to_vec()
    }

    pub(crate) fn key(&self) -> &str {
        &self.key
    }

    pub(crate) const fn table(&self) -> ViewTable {
        match self.data {
            RowData::Agent(_) => ViewTable::Agents,
            RowData::Queue(_) => ViewTable::Queues,
            RowData::Call(_) => ViewTable::Calls,
            RowData::Voicemail(_) => ViewTable::Voicemails,
        }
    }

    pub(crate) fn topics(&self) -> &[Topic] {
        &self.topics
    }

    /// Returns an agent's row with only the fields that colleagues may see.
    pub(crate) fn as_colleague(&self) -> Option<&Arc<Self>> {
        let RowData::Agent(agent) = &self.data else { return None };
        Some(self.colleague.get_or_init(|| {
            let DeskAgent { name, title, team, state, reachable, channels, deactivated, .. } =
                (**agent).clone();
            let agent = DeskAgent {
                name,
                title,
                team,
                state,
                reachable,
                channels,
                deactivated,
                ..DeskAgent::default()
            };
            Self::new(RowData::Agent(Box::new(agent)))
        }))
    }

    /// Returns the display name of an agent or queue, or the other party of a call or voicemail.
    pub(crate) fn title(&self) -> &str {
        match &self.data {
            RowData::Agent(agent) => first_set([&agent.title, &agent.name]),
            RowData::Queue(queue) => first_set([&queue.title, &queue.name]),
            RowData::Call(call) if call.campaign.is_some() || !placed_by(call).is_empty() => {
                let contact = call.campaign.as_ref().map_or("", |card| &card.name);
                first_set([contact, &call.number_title, &call.number])
            }
            RowData::Call(call) => first_set([&call.caller_title, &call.caller]),
            RowData::Voicemail(voicemail) => &voicemail.caller,
        }
    }

    /// Returns a text that sorts as people expect the title to.
    pub(crate) fn sort_title(&self) -> &str {
        self.sort_title.get_or_init(|| {
            let lowercase = self.title().to_lowercase();
            let mut rest = lowercase.as_str();
            let mut padded = String::new();
            while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
                let (text, tail) = rest.split_at(start);
                let digits = tail.bytes().take_while(u8::is_ascii_digit).count();
                let (number, tail) = tail.split_at(digits);
                padded += &format!("{text}{number:0>NUMBER_WIDTH$}");
                rest = tail;
            }
            padded + rest
        })
    }

    /// Returns the row's own searchable values in lower case and without accents.
    pub(crate) fn search_text(&self) -> &str {
        self.search_text.get_or_init(|| {
            let others: &[&str] = match &self.data {
                RowData::Agent(agent) => &[&agent.name, &agent.team, &agent.reason],
                RowData::Queue(queue) => &[&queue.name],
                RowData::Call(call) => &[&call.caller],
                RowData::Voicemail(_) => &[],
            };
            fold_for_search(&format!("{}\n{}", self.title(), others.join("\n")))
        })
    }

    /// Returns true for a voicemail that has been dealt with, which no page shows.
    pub(crate) fn is_done(&self) -> bool {
        matches!(&self.data, RowData::Voicemail(it) if it.state() == VoicemailState::Done)
    }
}

/// Returns the agent who placed a call, or an empty string.
pub(crate) fn placed_by(call: &DeskCall) -> &str {
    first_set([&call.placed_by, &call.calling])
}

fn first_set<const N: usize>(texts: [&str; N]) -> &str {
    texts.into_iter().find(|text| !text.is_empty()).unwrap_or_default()
}

fn topics_of(data: &RowData) -> Vec<Topic> {
    match data {
        RowData::Agent(agent) => {
            let team = (!agent.team.is_empty()).then(|| Topic::Team(agent.team.clone()));
            let queues = agent.queues.iter().cloned().map(Topic::QueueMembers);
            team.into_iter().chain([Topic::Agent(agent.name.clone())]).chain(queues).collect()
        }
        RowData::Queue(queue) => vec![Topic::Queue(queue.name.clone())],
        RowData::Call(call) => {
            let agents = call.hands.iter().cloned().map(Topic::Agent);
            let callback = call.callback.then(|| Topic::Queue(call.queue.clone()));
            let of_queue =
                if call.hands.is_empty() { Topic::UnassignedCalls } else { Topic::AssignedCalls };
            agents.chain(callback).chain([of_queue(call.queue.clone())]).collect()
        }
        RowData::Voicemail(voicemail) if voicemail.state() == VoicemailState::Done => Vec::new(),
        RowData::Voicemail(voicemail) if voicemail.agent.is_empty() => {
            vec![Topic::Queue(voicemail.queue.clone())]
        }
        RowData::Voicemail(voicemail) => vec![Topic::Agent(voicemail.agent.clone())],
    }
}
