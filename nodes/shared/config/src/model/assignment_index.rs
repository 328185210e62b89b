//! Finds the queues that a team's agents serve, and the temporary assignments that are due to end,
//! without scanning all agents.

use std::borrow::Cow;

use api_types::v1::{Agent, Document, document::Kind};
use imbl::{OrdMap, OrdSet};

use super::{document_kinds::agent_in, unit_fields::recorded_team};

/// The indexes of the queue memberships in Agent documents.
#[derive(Debug, Default, Clone)]
pub struct AssignmentIndex {
    /// The number of agents of a team whose own documents name a queue.
    team_queues: OrdMap<TeamQueue, usize>,
    /// The number of agents who have each tenant, team and routing profile.
    team_profiles: OrdMap<(String, String, String), usize>,
    /// The earliest end of a temporary assignment, with the tenant and the name of each such agent.
    ends: OrdSet<(u64, String, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct TeamQueue {
    tenant: String,
    team: String,
    queue: String,
    is_temporary: bool,
}

impl AssignmentIndex {
    /// Returns the queues that agents of a team serve through their own documents, each with true
    /// if that membership is temporary. A queue with both kinds of member appears twice.
    pub fn queues_of_team<'a>(
        &'a self,
        tenant: &'a str,
        team: &'a str,
    ) -> impl Iterator<Item = (&'a str, bool)> {
        let first = TeamQueue {
            tenant: tenant.to_owned(),
            team: team.to_owned(),
            queue: String::new(),
            is_temporary: false,
        };
        let entries = self.team_queues.range(first..).map(|(entry, _)| entry);
        entries
            .take_while(move |entry| entry.tenant == tenant && entry.team == team)
            .map(|entry| (entry.queue.as_str(), entry.is_temporary))
    }

    /// Returns the routing profiles of a team's agents.
    pub fn profiles_of_team<'a>(
        &'a self,
        tenant: &'a str,
        team: &'a str,
    ) -> impl Iterator<Item = &'a str> {
        let first = (tenant.to_owned(), team.to_owned(), String::new());
        let entries = self.team_profiles.range(first..).map(|(entry, _)| entry);
        entries.take_while(move |it| it.0 == tenant && it.1 == team).map(|it| it.2.as_str())
    }

    /// Returns the tenant and the name of each agent with a temporary assignment that has expired.
    pub fn expired(&self, now_ms: u64) -> impl Iterator<Item = (&str, &str)> {
        let expired = self.ends.iter().take_while(move |(until_ms, ..)| *until_ms <= now_ms);
        expired.map(|(_, tenant, agent)| (tenant.as_str(), agent.as_str()))
    }

    pub(super) fn add(&mut self, document: &Document) {
        for entry in team_queues(document) {
            *self.team_queues.entry(entry).or_default() += 1;
        }
        if let Some(entry) = team_profile(document) {
            *self.team_profiles.entry(entry).or_default() += 1;
        }
        self.ends.extend(earliest_end(document));
    }

    pub(super) fn remove(&mut self, document: &Document) {
        for entry in team_queues(document) {
            decrement(&mut self.team_queues, &entry);
        }
        if let Some(entry) = team_profile(document) {
            decrement(&mut self.team_profiles, &entry);
        }
        if let Some(end) = earliest_end(document) {
            self.ends.remove(&end);
        }
    }
}

fn decrement<K: Ord + Clone>(counts: &mut OrdMap<K, usize>, key: &K) {
    match counts.get_mut(key) {
        Some(count) if *count > 1 => *count -= 1,
        _ => drop(counts.remove(key)),
    }
}

/// Returns an active agent who is in a team, with that team.
fn team_member(document: &Document) -> Option<(&Agent, Cow<'_, str>)> {
    let agent = agent_in(document).filter(|agent| !agent.deactivated)?;
    Some((agent, recorded_team(document, agent))).filter(|(_, team)| !team.is_empty())
}

fn team_profile(document: &Document) -> Option<(String, String, String)> {
    let (agent, team) = team_member(document).filter(|it| !it.0.routing_profile.is_empty())?;
    Some((document.tenant.clone(), team.into_owned(), agent.routing_profile.clone()))
}

fn team_queues(document: &Document) -> Vec<TeamQueue> {
    let Some((agent, team)) = team_member(document) else { return Vec::new() };
    let permanent = agent.queues.iter().map(|member| (&member.queue, false));
    let joined =
        agent.temporary_assignments.iter().filter(|it| !it.queue.is_empty() && !it.removed);
    let entry = |(queue, is_temporary): (&String, bool)| TeamQueue {
        tenant: document.tenant.clone(),
        team: team.to_string(),
        queue: queue.clone(),
        is_temporary,
    };
    permanent.chain(joined.map(|it| (&it.queue, true))).map(entry).collect()
}

fn earliest_end(document: &Document) -> Option<(u64, String, String)> {
    let Some(Kind::Agent(agent)) = &document.kind else { return None };
    let until_ms = agent.temporary_assignments.iter().map(|it| it.until_ms).min()?;
    Some((until_ms, document.tenant.clone(), agent.name.clone()))
}
