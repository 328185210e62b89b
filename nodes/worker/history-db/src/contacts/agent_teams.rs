//! Finds the team that each agent was in during a call, which decides who has access to the call.
//!
//! A CDR names the team of each agent who talked to the caller. It lacks the team of an agent who
//! placed the call, was only consulted, or was deleted during the call, and a recording names no
//! team. Those teams come from the agent states, because every change of state carries the team.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    v1::{CallPart, CallRecord, Record, RecordingRecord, RecordingSpanKind, record::Kind},
};

use super::handling_agents::agent_parts;
use crate::{
    Error, Transaction, Value,
    columns::{self, stored_ms, stored_name},
    statement::key_equals,
};

sql_row! {
    struct TeamRow {
        tenant: TenantName,
        agent: String,
        asked_ms: u64 as Time = "$3",
        team: String as OrDefault,
    }
}

/// The tenant, the agent and a time.
type StateKey = (TenantName, String, u64);

/// The teams of the agents in one batch of records.
#[derive(Default)]
pub(crate) struct AgentTeams<'a> {
    from_states: BTreeMap<StateKey, String>,
    /// The batch's CDRs by tenant, call ID and start.
    calls: BTreeMap<(TenantName, u64, u64), &'a CallRecord>,
}

impl<'a> AgentTeams<'a> {
    /// Reads the teams that the batch's CDRs lack. Its agent states must have been stored already.
    pub(crate) async fn read(tx: &mut Transaction, records: &'a [Record]) -> Result<Self, Error> {
        let mut teams = Self::default();
        let mut keys = BTreeSet::new();
        for record in records {
            let Some(Kind::Call(call)) = &record.kind else { continue };
            let tenant = columns::tenant(record);
            if !call.made_by.is_empty() {
                keys.insert(state_key(tenant.as_ref(), &call.made_by, call.offered_ms));
            }
            for part in agent_parts(call).into_iter().filter(|part| part.team.is_empty()) {
                keys.insert(state_key(tenant.as_ref(), &part.agent, part.from_ms));
            }
            teams.calls.insert((tenant, call.call, call.offered_ms), call);
        }
        for record in records {
            let Some(Kind::Recording(recording)) = &record.kind else { continue };
            let tenant = columns::tenant(record);
            for agent in &recording.agents {
                if teams.in_cdr(tenant.as_ref(), recording, agent).is_none() {
                    keys.insert(state_key(tenant.as_ref(), agent, joined_at_ms(recording, agent)));
                }
            }
        }

        let params = |(tenant, agent, at_ms): StateKey| -> Vec<Value> {
            vec![tenant.into(), agent.into(), Value::Time(at_ms)]
        };
        let keys = keys.into_iter().map(params).collect();
        let sql = format!(
            "SELECT @columns FROM stored_agent_states WHERE tenant = $1 AND {} AND started_at <= $3
            ORDER BY agent DESC, started_at DESC LIMIT 1",
            key_equals(tx.dialect(), "agent", "$2")
        );
        for row in tx.fetch_each::<TeamRow>(&sql, keys).await? {
            teams.from_states.insert((row.tenant, row.agent, row.asked_ms), row.team);
        }
        Ok(teams)
    }

    /// Returns the team of the call's [last agent](super::handling_agents::last_agent).
    pub(super) fn of_last_agent(
        &'a self,
        tenant: TenantName<&str>,
        call: &'a CallRecord,
    ) -> &'a str {
        match agent_parts(call).pop() {
            Some(part) => self.of_part(tenant, part),
            None => self.at(tenant, &call.made_by, call.offered_ms).unwrap_or(&call.team),
        }
    }

    /// Returns the teams of a call's agents, except the team of the last agent.
    pub(super) fn of_earlier_agents(
        &self,
        tenant: TenantName<&str>,
        call: &CallRecord,
    ) -> BTreeSet<String> {
        let last = self.of_last_agent(tenant, call);
        let talked = agent_parts(call).into_iter().map(|part| self.of_part(tenant, part));
        let placed = self.at(tenant, &call.made_by, call.offered_ms);
        let all = talked.chain(placed);
        all.filter(|team| !team.is_empty() && *team != last).map(stored_name).collect()
    }

    /// Returns the teams of a recording's agents.
    pub(crate) fn of_recording(
        &self,
        tenant: TenantName<&str>,
        recording: &RecordingRecord,
    ) -> BTreeSet<String> {
        let team = |agent: &String| {
            self.in_cdr(tenant, recording, agent)
                .or_else(|| self.at(tenant, agent, joined_at_ms(recording, agent)))
        };
        let all = recording.agents.iter().filter_map(team);
        all.filter(|team| !team.is_empty()).map(stored_name).collect()
    }

    fn of_part(&'a self, tenant: TenantName<&str>, part: &'a CallPart) -> &'a str {
        match part.team.as_str() {
            "" => self.at(tenant, &part.agent, part.from_ms).unwrap_or_default(),
            team => team,
        }
    }

    /// Returns the team that the CDR of a recording's call names for an agent. It is preferred to
    /// the agent's state, which does not change when an agent takes a second call.
    fn in_cdr(
        &self,
        tenant: TenantName<&str>,
        recording: &RecordingRecord,
        agent: &str,
    ) -> Option<&'a str> {
        let key = (tenant.into_owned(), recording.call, recording.call_started_at_ms);
        let mut parts = self.calls.get(&key)?.parts.iter();
        let part = parts.rfind(|part| part.agent == agent && !part.team.is_empty())?;
        Some(&part.team)
    }

    fn at(&self, tenant: TenantName<&str>, agent: &str, at_ms: u64) -> Option<&str> {
        self.from_states.get(&state_key(tenant, agent, at_ms)).map(String::as_str)
    }
}

fn state_key(tenant: TenantName<&str>, agent: &str, at_ms: u64) -> StateKey {
    (tenant.into_owned(), stored_name(agent), stored_ms(at_ms))
}

/// Returns when an agent joined a recording. A full timeline may not list the agent.
fn joined_at_ms(recording: &RecordingRecord, agent: &str) -> u64 {
    let spans = recording.timeline.iter();
    let own = spans.filter(|span| span.kind() == RecordingSpanKind::Party && span.party == agent);
    let joined = own.map(|span| span.from_ms).min();
    joined.unwrap_or_else(|| recording.ended_at_ms.max(recording.started_at_ms))
}
