//! Finds the business unit of a document, and what a unit has (ADR 0168).
//!
//! Calls and their history know nothing about units. For them, a unit is its teams and its queues.

use api_types::v1::{CustomerHistoryAudience, Document, document::Kind};

use super::{
    document_index::IndexTerm,
    document_kinds::DocumentKind,
    document_store::DocumentStore,
    unit_fields::{history_audience, team_without_document},
};

/// The kinds of document by whose names the history is found. A deleted one keeps its unit.
pub(crate) const KINDS_IN_HISTORY: [&str; 4] = ["Queue", "Team", "Number", "Campaign"];

/// Returns the name of the RetiredName document for a deleted document.
pub(crate) fn retired_name(kind: &str, name: &str) -> String {
    format!("{kind}/{name}")
}

impl DocumentStore {
    /// Returns the unit of a document, or an empty string. A user follows their team, and a
    /// Forwarding its agent.
    #[must_use]
    pub fn unit_of<'a>(&'a self, document: &'a Document) -> &'a str {
        match &document.kind {
            Some(Kind::Agent(agent)) if !agent.team.is_empty() => {
                self.unit_named("Team", &document.tenant, &agent.team)
            }
            Some(Kind::Forwarding(it)) => self.unit_named("Agent", &document.tenant, &it.agent),
            _ => &document.unit,
        }
    }

    /// Returns the unit of a tenant's document, or an empty string if it has none or is missing.
    #[must_use]
    pub fn unit_named(&self, kind: &str, tenant: &str, name: &str) -> &str {
        self.find(kind, tenant, name).map_or("", |document| self.unit_of(document))
    }

    /// Returns whether a tenant has business units.
    #[must_use]
    pub fn has_units(&self, tenant: &str) -> bool {
        DocumentKind::from_name("Unit").is_some_and(|kind| self.count(kind, tenant) > 0)
    }

    /// Returns the names of the queues, teams, numbers or campaigns of some units, with those of the
    /// deleted ones.
    #[must_use]
    pub fn names_in_units(
        &self,
        kind: &'static str,
        tenant: &str,
        units: &[String],
    ) -> Vec<String> {
        let of_kind = |kind: &'static str| {
            let term = move |unit: &String| IndexTerm::UnitMember {
                tenant: tenant.to_owned(),
                unit: unit.clone(),
                kind,
            };
            units.iter().map(term).flat_map(|term| self.indexed(term)).map(|(key, _)| &key.name)
        };

        let prefix = retired_name(kind, "");
        let retired = of_kind("RetiredName").filter_map(|name| name.strip_prefix(&prefix));
        let retired = retired.filter(|name| self.find(kind, tenant, name).is_none());
        of_kind(kind).map(String::as_str).chain(retired).map(str::to_owned).collect()
    }

    /// Returns the teams under which the calls of some units' agents are recorded.
    #[must_use]
    pub fn teams_of_units(&self, tenant: &str, units: &[String]) -> Vec<String> {
        let mut teams = self.names_in_units("Team", tenant, units);
        teams.extend(units.iter().map(|unit| team_without_document(unit)));
        teams
    }

    /// Returns the queues that keep their contacts out of some agents' customer history, each with
    /// the unit whose agents may see them, if any.
    pub fn queues_with_private_history<'a>(
        &'a self,
        tenant: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let found = self.indexed(IndexTerm::PrivateHistory(tenant.to_owned()));
        found.filter_map(move |(key, document)| {
            let (name, audience) = history_audience(document)?;
            let is_current = key.kind.name == "Queue" || self.find("Queue", tenant, name).is_none();
            let unit = if audience == CustomerHistoryAudience::Unit { &*document.unit } else { "" };
            is_current.then_some((name, unit))
        })
    }

    /// Returns the names of a tenant's units.
    pub fn units<'a>(&'a self, tenant: &'a str) -> impl Iterator<Item = &'a str> {
        DocumentKind::from_name("Unit").into_iter().flat_map(move |kind| self.names(kind, tenant))
    }
}
