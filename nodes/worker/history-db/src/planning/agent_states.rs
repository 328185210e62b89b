//! Reads agents' states, which adherence compares with their shifts.

use std::{collections::HashSet, ops::Range};

use super::PlanningStore;
use crate::{Error, Value, statement::key_equals};

/// The state of an agent who is not logged in.
pub const LOGGED_OUT: &str = "logged-out";
/// The state of an agent on a break.
pub const NOT_READY: &str = "not-ready";

const LATEST: &str = "ORDER BY agent DESC, started_at DESC LIMIT 1";

sql_row! {
    /// A period that an agent spent in one state.
    #[derive(Clone, Debug, Default)]
    pub struct AgentState {
        /// The agent's name.
        pub agent: String,
        /// The start.
        pub started_ms: u64 as Time = "started_at",
        /// The end, which the current state does not have.
        pub ended_ms: Option<u64> as Time = "ended_at",
        /// The state. An agent who did not exist was logged out.
        pub state: String = "REPLACE(state, 'absent', 'logged-out')",
        /// The reason of a not-ready state.
        pub reason: String as OrDefault,
        /// The agent's team at the time.
        pub team: String as OrDefault,
    }
}

impl AgentState {
    /// Returns true if the agent is handling a contact or waiting for one.
    #[must_use]
    pub fn is_working(&self) -> bool {
        self.state != LOGGED_OUT && self.state != NOT_READY
    }
}

impl PlanningStore {
    /// Returns the state that each agent was in at a time. An agent who had never had one is missing.
    #[async_macros::boxed]
    pub async fn states_at(&self, agents: &[&str], at_ms: u64) -> Result<Vec<AgentState>, Error> {
        self.each_agent(agents, &format!("started_at <= $3 {LATEST}"), &[at_ms]).await
    }

    /// Returns each agent's state at the start of a period and up to `limit` later ones in it, by agent
    /// and time.
    #[async_macros::boxed]
    pub async fn states_in(
        &self,
        agents: &[&str],
        period: &Range<u64>,
        limit: usize,
    ) -> Result<Vec<AgentState>, Error> {
        let mut states = self.states_at(agents, period.start).await?;
        let lasts = |state: &&AgentState| state.ended_ms.is_none_or(|ms| ms >= period.end);
        let unchanged: HashSet<&str> = states.iter().filter(lasts).map(|it| &*it.agent).collect();
        let changed = Vec::from_iter(agents.iter().copied().filter(|it| !unchanged.contains(it)));

        let later =
            format!("started_at > $3 AND started_at < $4 ORDER BY agent, started_at LIMIT {limit}");
        states.extend(self.each_agent(&changed, &later, &[period.start, period.end]).await?);
        states.sort_by(|a, b| (&a.agent, a.started_ms).cmp(&(&b.agent, b.started_ms)));
        Ok(states)
    }

    /// Returns each agent's last working state, or last other state, among those that began in a period.
    #[async_macros::boxed]
    pub async fn last_states(
        &self,
        agents: &[&str],
        is_working: bool,
        period: &Range<u64>,
    ) -> Result<Vec<AgentState>, Error> {
        let not = if is_working { "NOT" } else { "" };
        let clauses = format!(
            "started_at > $3 AND started_at <= $4
            AND state {not} IN ('{LOGGED_OUT}', '{NOT_READY}', 'absent') {LATEST}"
        );
        self.each_agent(agents, &clauses, &[period.start, period.end]).await
    }

    /// Runs a statement for each agent. Its parameters from `$3` on are times.
    async fn each_agent(
        &self,
        agents: &[&str],
        clauses: &str,
        times_ms: &[u64],
    ) -> Result<Vec<AgentState>, Error> {
        let agent = key_equals(self.db.dialect(), "agent", "$2");
        let sql = format!(
            "SELECT @columns FROM stored_agent_states WHERE tenant = $1 AND {agent} AND {clauses}"
        );
        let params = agents.iter().map(|&agent| {
            let key = [self.tenant.as_ref().into(), agent.into()];
            key.into_iter().chain(times_ms.iter().copied().map(Value::Time)).collect()
        });
        let params: Vec<Vec<Value>> = params.collect();
        self.db.fetch_each(&sql, params).await
    }
}
