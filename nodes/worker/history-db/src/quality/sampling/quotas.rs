//! Selects a number of calls for each agent and period.
//!
//! While a period lasts, `sampled_calls` holds each agent's calls with the lowest random ranks, so
//! every call has the same chance. They are assigned when the period has ended. A call that reaches
//! the database after that is assigned only if the agent has had too few.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;

use super::{AgentCall, CONTACTS_PER_STEP, SETTLE_MS, Sampler, selection};
use crate::{
    Database, Error, Transaction, Value,
    columns::signed,
    quality::handled_calls::{self, HandledCall},
    statement::id_list,
};

/// The condition on the rows of one rule, period and agent.
const OF_AGENT: &str = "tenant = $1 AND rule = $2 AND period_end_ms = $3 AND agent = $4";

sql_row! {
    /// A call that competes for a place in an agent's sample. The lowest ones win.
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    struct Candidate {
        /// This comes first, so that an assigned call keeps its place.
        is_waiting: bool = "NOT is_assigned",
        rank: i64 = "random_rank",
        contact_id: i64,
        is_new: bool = "FALSE",
    }

    struct SampledCall { period_end_ms: i64, agent: String, candidate: Candidate }
}

/// Returns the names of a tenant's rules that have selected calls in a period that has ended.
pub(super) async fn rules_with_due_calls(
    db: &Database,
    tenant: TenantName<&str>,
    now_ms: u64,
) -> Result<BTreeSet<String>, Error> {
    let sql = "SELECT DISTINCT rule FROM sampled_calls
        WHERE tenant = $1 AND period_end_ms <= $2 AND NOT is_assigned";
    db.fetch_all(sql, &[tenant.into(), settled_ms(now_ms)]).await.map(BTreeSet::from_iter)
}

impl Sampler<'_> {
    /// Lets new calls replace those with a higher rank in their agents' samples.
    pub(super) async fn keep_lowest_ranks(
        &self,
        tx: &mut Transaction,
        seed: &str,
        calls: &[HandledCall],
    ) -> Result<(), Error> {
        let mut samples = BTreeMap::<(i64, String), Vec<Candidate>>::new();
        for call in calls {
            let Some((_, end_ms)) = self.period_of(call.ended_at_ms) else { continue };
            let (rank, contact_id) = (selection::rank(seed, call), call.contact_id);
            let sample = samples.entry((signed(end_ms), call.agent.clone())).or_default();
            sample.push(Candidate { is_waiting: true, rank, contact_id, is_new: true });
        }
        let key = |(end_ms, agent): &(i64, String)| {
            self.key_and([(*end_ms).into(), agent.as_str().into()])
        };
        let sql = format!("SELECT @columns FROM sampled_calls WHERE {OF_AGENT}");
        for row in tx.fetch_each::<SampledCall>(&sql, samples.keys().map(key).collect()).await? {
            samples.entry((row.period_end_ms, row.agent)).or_default().push(row.candidate);
        }

        let mut rows = Vec::new();
        for (group, mut sample) in samples {
            sample.sort_unstable();
            let losers = sample.split_off(sample.len().min(self.rule.calls_per_agent as usize));
            for winner in sample.iter().filter(|winner| winner.is_new) {
                rows.push(vec![
                    ("tenant", self.tenant.into()),
                    ("rule", self.rule.name.as_str().into()),
                    ("period_end_ms", group.0.into()),
                    ("agent", group.1.as_str().into()),
                    ("contact_id", winner.contact_id.into()),
                    ("random_rank", winner.rank.into()),
                    ("is_assigned", false.into()),
                ]);
            }
            let replaced = losers.iter().filter(|loser| loser.is_waiting && !loser.is_new);
            let replaced: Vec<i64> = replaced.map(|loser| loser.contact_id).collect();
            if !replaced.is_empty() {
                let ids = id_list(&replaced);
                let sql =
                    format!("DELETE FROM sampled_calls WHERE {OF_AGENT} AND contact_id IN {ids}");
                tx.execute(&sql, &key(&group)).await?;
            }
        }
        tx.insert("sampled_calls", rows, "").await
    }

    /// Assigns some of the selected calls whose period has ended. Returns true if more remain.
    pub(super) async fn assign_ended_periods(
        &self,
        tx: &mut Transaction,
        turns: &mut Vec<String>,
    ) -> Result<bool, Error> {
        let is_due = "tenant = $1 AND rule = $2 AND period_end_ms <= $3 AND NOT is_assigned";
        let sql = format!(
            "UPDATE sampled_calls SET is_assigned = TRUE
            WHERE tenant = $1 AND rule = $2 AND (period_end_ms, agent, contact_id) IN (
                SELECT period_end_ms, agent, contact_id FROM sampled_calls WHERE {is_due}
                ORDER BY period_end_ms, agent, contact_id LIMIT {CONTACTS_PER_STEP})
            RETURNING @columns"
        );
        let rows: Vec<AgentCall> =
            tx.fetch_all(&sql, &self.key_and([settled_ms(self.now_ms)])).await?;
        if rows.is_empty() {
            return Ok(false);
        }
        let due: BTreeSet<_> =
            rows.iter().map(|row| (row.contact_id, row.agent.as_str())).collect();
        let ids: Vec<i64> = due.iter().map(|(contact_id, _)| *contact_id).collect();
        let mut calls = handled_calls::read(tx, &ids).await?;
        calls.retain(|call| due.contains(&(call.contact_id, call.agent.as_str())));
        // In this order, each agent's calls go to different evaluators.
        calls.sort_by(|one, other| one.agent.cmp(&other.agent));
        self.assign(tx, turns, &calls).await?;

        // Calls from before the earliest period are ignored, so those samples have served their purpose.
        let earliest_ms = signed(self.period_starts_ms.first().copied().unwrap_or(0));
        let sql = "DELETE FROM sampled_calls
            WHERE tenant = $1 AND rule = $2 AND period_end_ms <= $3 AND is_assigned";
        tx.execute(sql, &self.key_and([earliest_ms.into()])).await?;
        Ok(rows.len() == CONTACTS_PER_STEP)
    }
}

/// Returns the latest end of a period whose calls are due for assignment.
fn settled_ms(now_ms: u64) -> Value {
    signed(now_ms.saturating_sub(SETTLE_MS)).into()
}
