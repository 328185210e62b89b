//! Stores the agents, teams and queues that took part in a contact before the last ones, which the
//! contact's own row names, so that searches and supervisors find transfers and consultations.

use std::collections::BTreeSet;

use api_types::v1::{CallSegment, SegmentKind};

use crate::{
    Error, Transaction, Value,
    columns::stored_name,
    contacts::{
        NewContact,
        handling_agents::{agent_parts, last_agent},
    },
};

pub(super) async fn insert(tx: &mut Transaction, contacts: &[NewContact<'_>]) -> Result<(), Error> {
    let mut rows = Vec::new();
    for contact in contacts {
        let mut participants = other_participants(contact);
        // The migration to schema version 2 adds the teams of the contacts before it.
        if tx.has_journal_tables() {
            participants.extend(contact.earlier_teams.iter().map(|team| ("team", team.clone())));
        }
        for (kind, name) in participants {
            rows.push(vec![
                ("contact_id", contact.contact_id.into()),
                ("started_at", Value::Time(contact.call.offered_ms)),
                ("tenant", contact.tenant.as_ref().into()),
                ("kind", kind.into()),
                ("name", name.into()),
            ]);
        }
    }
    tx.insert("contact_participants", rows, "").await
}

/// Returns the kind and name of each agent and queue that the contact's own row does not name.
fn other_participants(contact: &NewContact<'_>) -> BTreeSet<(&'static str, String)> {
    let (call, agent) = (contact.call, last_agent(contact.call));
    let mut others = BTreeSet::new();
    let mut add = |kind: &'static str, name: &str, last: &str| {
        if !name.is_empty() && name != last {
            others.insert((kind, stored_name(name)));
        }
    };
    add("agent", &call.made_by, agent);
    for part in agent_parts(call) {
        add("agent", &part.agent, agent);
        add("queue", &part.queue, &call.queue);
    }
    for name in consulted_agents(&contact.segments) {
        add("agent", name, agent);
    }
    for stay in contact.segments.iter().filter(|segment| segment.kind() == SegmentKind::Queue) {
        add("queue", &stay.queue, &call.queue);
    }
    others
}

/// Returns the agents who answered a consultation. Unless the transfer was completed, the call has no
/// part for them.
fn consulted_agents(segments: &[CallSegment]) -> impl Iterator<Item = &str> {
    let of_kind = move |kind| segments.iter().filter(move |segment| segment.kind() == kind);
    let answers = of_kind(SegmentKind::Ring).filter(|ring| ring.result == "answered");
    let agents = answers.map(|ring| ring.agent.as_str());
    agents.filter(move |agent| of_kind(SegmentKind::Consult).any(|it| it.target == *agent))
}
