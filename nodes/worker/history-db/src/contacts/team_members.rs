//! The table `team_members`, which lists every agent whose stored states or contacts name a team.
//!
//! Reports of a team read only these agents' rows. They still check each row's own team, so a former
//! member changes no result. The table exists from schema version 2.

use std::collections::BTreeSet;

use api_types::TenantName;

use crate::{Error, Transaction, row, statement::key_equals};

sql_row! {
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    pub(crate) struct TeamMember: Encode {
        pub(crate) tenant: TenantName,
        pub(crate) team: String,
        pub(crate) agent: String,
    }
}

/// Adds the members that are not listed yet. It ignores an empty team or agent.
pub(crate) async fn insert(
    tx: &mut Transaction,
    members: BTreeSet<TeamMember>,
) -> Result<(), Error> {
    if !tx.has_journal_tables() {
        return Ok(());
    }
    let named = members.iter().filter(|it| !it.team.is_empty() && !it.agent.is_empty());
    let rows = named.map(|member| row::encode(member, [])).collect();
    tx.insert("team_members", rows, "ON CONFLICT DO NOTHING").await
}

/// Deletes the agents who have no states and no contacts left. The tenant must be locked.
pub(crate) async fn expire(tx: &mut Transaction, tenant: TenantName<&str>) -> Result<(), Error> {
    if !tx.has_journal_tables() {
        return Ok(());
    }
    let sql = "SELECT @columns FROM team_members WHERE tenant = $1";
    let mut members: Vec<TeamMember> = tx.fetch_all(sql, &[tenant.into()]).await?;

    let agent = key_equals(tx.dialect(), "agent", "$2");
    for table in ["stored_agent_states", "stored_contacts"] {
        let sql = format!(
            "SELECT agent FROM {table} WHERE tenant = $1 AND {agent} ORDER BY agent LIMIT 1"
        );
        let keys = members.iter().map(|it| vec![tenant.into(), it.agent.as_str().into()]).collect();
        let with_rows = BTreeSet::<String>::from_iter(tx.fetch_each(&sql, keys).await?);
        members.retain(|member| !with_rows.contains(&member.agent));
    }

    let sql = "DELETE FROM team_members WHERE tenant = $1 AND team = $2 AND agent = $3";
    for TeamMember { tenant, team, agent } in members {
        tx.execute(sql, &[tenant.into(), team.into(), agent.into()]).await?;
    }
    Ok(())
}
