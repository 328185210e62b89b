//! Describes the user of a tab, and which rows that user may see.

use std::sync::Arc;

use crate::row::{Row, Topic};

/// How much of a row a user may see.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Visibility {
    /// Nothing, not even that the row exists.
    Hidden,
    /// Only an agent's name, title, team and availability.
    Colleague,
    /// The whole row.
    Full,
}

/// The permissions of a tab's user.
pub trait Access {
    /// Returns where the user's rows are found.
    fn viewer(&self) -> &Viewer;

    /// Decides how much of a row the user may see. Every row passes this check before it is
    /// searched, sorted, counted or sent.
    fn visibility(&self, row: &Row) -> Visibility;
}

/// The user of a tab.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Viewer {
    /// The user's agent name.
    pub name: String,
    /// The user's own queues, and those of the teams that the user supervises.
    pub queues: Vec<String>,
    /// The queues of the user's business units, whose calls are theirs whoever handles them.
    pub owned_queues: Vec<String>,
    /// The part of the tenant that the user's views can show.
    pub scope: Scope,
}

/// The part of a tenant that a user's views can show.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Scope {
    /// Every row. All such users share their views.
    Tenant,
    /// Every agent and queue. All wallboard links share their views.
    Wallboard,
    /// The user's own rows, and every agent as a colleague. All agents share their views of agents.
    Agent,
    /// The user's own rows, and the agents, calls and voicemails of these teams.
    Teams(Vec<String>),
}

impl Viewer {
    /// Returns the topics of the user's own rows.
    pub(crate) fn own_topics(&self) -> impl Iterator<Item = Topic> {
        let queues = self.queues.iter().cloned().map(Topic::Queue);
        queues.chain([Topic::Agent(self.name.clone())])
    }
}

impl Visibility {
    /// Returns the part of a row that may be seen.
    pub fn apply(self, row: &Arc<Row>) -> Option<&Arc<Row>> {
        match self {
            Self::Hidden => None,
            Self::Colleague => row.as_colleague(),
            Self::Full => Some(row),
        }
    }
}
