//! Tells the agents of a call from its external parties. A CDR's `agent` fields hold a phone number
//! or SIP address when the connected party was external, as in an outbound call.

use std::collections::{BTreeMap, BTreeSet};

use api_types::v1::{CallPart, CallRecord, Record, record::Kind};

use super::{columns, reconstructed_timeline};
use crate::{Error, Transaction, Value};

const SELECT_TEAM: &str = "SELECT tenant, agent, $3 AS placed_at, team FROM stored_agent_states
    WHERE tenant = $1 AND agent = $2 AND started_at <= $3 ORDER BY started_at DESC LIMIT 1";

/// The teams of agents who placed calls, which CDRs lack, by tenant, agent and the call's start.
pub(super) struct PlacingTeams(BTreeMap<(String, String, u64), String>);

/// Returns the parts of a call that agents handled.
pub(crate) fn agent_parts(call: &CallRecord) -> Vec<&CallPart> {
    let agents: BTreeSet<&str> = call.segments.iter().map(|it| it.agent.as_str()).collect();
    let is_agent = |part: &&CallPart| match call.segments.is_empty() {
        true => !reconstructed_timeline::is_external_part(part),
        false => !part.team.is_empty() || agents.contains(part.agent.as_str()),
    };
    call.parts.iter().filter(|part| !part.agent.is_empty()).filter(is_agent).collect()
}

/// Returns the value of the column `agent`: the last agent who talked to the caller, or else the
/// agent who placed the call.
pub(crate) fn last_agent(call: &CallRecord) -> &str {
    match agent_parts(call).pop() {
        Some(part) => &part.agent,
        None if call.parts.is_empty() && call.made_by.is_empty() => &call.agent,
        None => &call.made_by,
    }
}

impl PlacingTeams {
    /// Reads the teams from the agent states, which must have been stored already.
    pub(super) async fn read(tx: &mut Transaction, records: &[Record]) -> Result<Self, Error> {
        let mut keys = Vec::new();
        for record in records {
            if let Some(Kind::Call(call)) = &record.kind
                && !call.made_by.is_empty()
            {
                let (tenant, agent) = (columns::tenant(record), columns::name(&call.made_by));
                keys.push(vec![tenant.into(), agent, Value::Time(call.offered_ms)]);
            }
        }
        let mut teams = BTreeMap::new();
        for row in tx.query_each(SELECT_TEAM, keys).await? {
            let text = |column| row.text(column).to_owned();
            teams.insert((text(0), text(1), row.time(2)), text(3));
        }
        Ok(Self(teams))
    }

    /// Returns the team of the call's [`last_agent`].
    pub(super) fn last_team<'a>(&'a self, tenant: &str, call: &'a CallRecord) -> &'a str {
        if let Some(part) = agent_parts(call).pop() {
            return &part.team;
        }
        let (agent, at_ms) =
            (columns::stored_name(&call.made_by), columns::stored_ms(call.offered_ms));
        self.0.get(&(tenant.to_owned(), agent, at_ms)).unwrap_or(&call.team)
    }
}
