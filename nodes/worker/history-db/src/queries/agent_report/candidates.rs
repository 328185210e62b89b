//! Lists the agents who may have a row in an agent report, in the order of their names.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    v1::{GetAgentReportRequest, HistoryQueryTask},
};

use crate::{Database, Error, queries::tenant_of};

/// Where the names come from.
pub(super) enum Candidates {
    /// The request or the user's access limits the report to these agents.
    Listed(BTreeSet<String>),
    /// Every agent who has a state or a contact.
    All,
}

impl Candidates {
    pub(super) async fn of(
        db: &Database,
        task: &HistoryQueryTask,
        filter: &GetAgentReportRequest,
        has_team_members: bool,
    ) -> Result<Self, Error> {
        let requested = if !filter.agent.is_empty() {
            Some(BTreeSet::from([filter.agent.clone()]))
        } else if !filter.team.is_empty() && has_team_members {
            let sql = "SELECT agent FROM team_members WHERE tenant = $1 AND team = $2";
            let key = [tenant_of(task).into(), filter.team.as_str().into()];
            Some(BTreeSet::from_iter(db.fetch_all(sql, &key).await?))
        } else {
            None
        };
        let visible = task.visibility.as_ref().map(|it| it.agents.iter().cloned().collect());

        Ok(match (requested, visible) {
            (Some(requested), Some(visible)) => Self::Listed(&requested & &visible),
            (Some(names), None) | (None, Some(names)) => Self::Listed(names),
            (None, None) => Self::All,
        })
    }

    /// Returns the first `count` names that follow `after`.
    pub(super) async fn next(
        &self,
        db: &Database,
        tenant: TenantName<&str>,
        after: &str,
        count: usize,
    ) -> Result<Vec<String>, Error> {
        match self {
            Self::Listed(names) => {
                Ok(names.iter().filter(|name| name.as_str() > after).take(count).cloned().collect())
            }
            Self::All => {
                let mut names = BTreeSet::new();
                for table in ["stored_agent_states", "stored_contacts"] {
                    let key = vec![tenant.into(), after.into()];
                    let sql = select_names(table, count);
                    names.extend(db.fetch_each::<String>(&sql, vec![key]).await?);
                }
                Ok(names.into_iter().take(count).collect())
            }
        }
    }
}

/// Returns the statement for a table's first agents after `$2`. It skips from agent to agent in the
/// index, where `DISTINCT` would read all of their rows.
fn select_names(table: &str, count: usize) -> String {
    let next = |after: &str| {
        format!(
            "(SELECT agent FROM {table} WHERE tenant = $1 AND agent > {after} ORDER BY agent LIMIT 1)"
        )
    };
    format!(
        "WITH RECURSIVE names (name, position) AS (SELECT {}, 1 UNION ALL
            SELECT {}, position + 1 FROM names WHERE name IS NOT NULL AND position < {count})
        SELECT name FROM names WHERE name IS NOT NULL",
        next("$2"),
        next("names.name")
    )
}
