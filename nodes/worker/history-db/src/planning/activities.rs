//! The periods of a shift, and what their names mean.
//!
//! A shift stores only names. They get their meaning when it is read, so a mapping also corrects the
//! shifts that were imported before it.

use std::{collections::HashMap, ops::Range};

use api_types::v1::{ActivityMapping, Channel};

/// What scheduling tools commonly call each kind of activity, in the form of [`fold_name`].
const BUILT_IN: [(ActivityKind, &str); 4] = [
    (
        ActivityKind::Work,
        "work,working,shift,on queue,on-queue,open,open time,available,ready,overtime,phone,phones,\
         call,calls,voice,inbound,chat,sms,email,e-mail,arbeit,schicht,dienst,telefon,работа,смена,линия",
    ),
    (ActivityKind::OtherWork, "training,meeting,coaching,schulung,besprechung,обучение,совещание"),
    (
        ActivityKind::Break,
        "break,break 1,break 2,break 3,lunch,meal,pause,mittagspause,обед,перерыв",
    ),
    (
        ActivityKind::Absence,
        "vacation,holiday,leave,pto,time off,sick,absent,absence,urlaub,krank,abwesend,отпуск,больничный",
    ),
];

/// A period of a shift.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Activity {
    /// The start and the end in Unix milliseconds.
    pub period: Range<u64>,
    /// [`Self::WORK`], or the name that the import gave.
    pub name: String,
    /// What the name means.
    pub kind: ActivityKind,
    /// With `channels`, the limits of work. See [`Self::serves`].
    pub queues: Vec<String>,
    /// With `queues`, the limits of work.
    pub channels: Vec<Channel>,
}

/// What an agent should do. An activity may interrupt one of an earlier kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ActivityKind {
    /// The agent handles contacts.
    Work,
    /// The agent works away from the queues. So does an activity without a meaning.
    OtherWork,
    /// The agent rests.
    Break,
    /// The agent is not expected, and the time is left out of adherence.
    Absence,
}

/// A tenant's activities: those that it has mapped, and the built-in ones.
pub struct ActivityCatalog {
    mapped: HashMap<String, ActivityMapping>,
    built_in: HashMap<&'static str, ActivityKind>,
}

impl Activity {
    /// The activity in which an agent handles the contacts of all their queues.
    pub const WORK: &str = "work";

    /// Returns true if the agent should handle contacts.
    #[must_use]
    pub fn is_work(&self) -> bool {
        self.kind == ActivityKind::Work
    }

    /// Returns true if the work is limited to some queues or channels.
    #[must_use]
    pub const fn is_limited(&self) -> bool {
        !self.queues.is_empty() || !self.channels.is_empty()
    }

    /// Returns true if the agent should handle the contacts of this one of their queues.
    #[must_use]
    pub fn serves(&self, queue: &str, channel: Channel) -> bool {
        let is_named = self.channels.contains(&channel) || self.queues.iter().any(|it| it == queue);
        self.is_work() && (is_named || !self.is_limited())
    }
}

impl ActivityKind {
    /// Returns the kind's name in the API.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Work => "work",
            Self::OtherWork => "other-work",
            Self::Break => "break",
            Self::Absence => "absence",
        }
    }

    /// Returns the kind with this name in the API.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        BUILT_IN.iter().map(|(kind, _)| *kind).find(|kind| kind.word() == word)
    }
}

impl ActivityCatalog {
    /// Of two mappings with one name, the later applies.
    pub fn new(mappings: impl IntoIterator<Item = ActivityMapping>) -> Self {
        let mapped = mappings.into_iter().map(|it| (fold_name(&it.name), it)).collect();
        Self { mapped, built_in: built_in_names().collect() }
    }

    /// Lists the activities that have a meaning without being mapped.
    #[must_use]
    pub fn built_in() -> Vec<ActivityMapping> {
        let mappings = built_in_names().map(|(name, kind)| ActivityMapping {
            name: name.to_owned(),
            kind: kind.word().to_owned(),
            ..ActivityMapping::default()
        });
        mappings.collect()
    }

    /// Returns true if the tenant has mapped this name.
    #[must_use]
    pub fn is_mapped(&self, name: &str) -> bool {
        self.mapped.contains_key(&fold_name(name))
    }

    /// Returns true if this name is mapped or built in.
    #[must_use]
    pub fn has_meaning(&self, name: &str) -> bool {
        self.is_mapped(name) || self.built_in.contains_key(fold_name(name).as_str())
    }

    /// Gives a period its meaning. An empty name and the built-in names of work become `work`.
    #[must_use]
    pub fn activity(&self, period: Range<u64>, name: &str) -> Activity {
        let folded = fold_name(name);
        let mapping = self.mapped.get(&folded);
        let kind = match mapping {
            Some(mapping) => ActivityKind::from_word(&mapping.kind),
            None if folded.is_empty() => Some(ActivityKind::Work),
            None => self.built_in.get(folded.as_str()).copied(),
        };
        let kind = kind.unwrap_or(ActivityKind::OtherWork);
        let is_plain_work = mapping.is_none() && kind == ActivityKind::Work;
        Activity {
            period,
            name: if is_plain_work { Activity::WORK } else { name }.to_owned(),
            kind,
            queues: mapping.map(|it| it.queues.clone()).unwrap_or_default(),
            channels: mapping.map(|it| it.channels().collect()).unwrap_or_default(),
        }
    }
}

/// Returns the form in which the names of mappings are compared.
#[must_use]
pub fn fold_name(name: &str) -> String {
    name.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

fn built_in_names() -> impl Iterator<Item = (&'static str, ActivityKind)> {
    BUILT_IN.into_iter().flat_map(|(kind, names)| names.split(',').map(move |name| (name, kind)))
}
