//! Assigns calls to evaluators by sampling rules, exactly once.
//!
//! Each rule has a cursor over the contacts' IDs, which commits together with the evaluations that
//! it has led to. Ingest holds the tenant's lock too, so a contact that is stored later, however old
//! its call is, always has an ID beyond the cursor. A round can therefore be repeated, or run on
//! several workers at once.

mod assignment;
mod quotas;
mod selection;

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{EvaluationForm, QualityUser, SamplingRound, SamplingRule},
};

use super::handled_calls;
use crate::{
    Database, Error, Transaction, Value, row,
    transcript_queries::contact_speech::{self, AWAITS_TRANSCRIPT},
};

/// The most contacts that one transaction considers or assigns, since ingest waits for it.
const CONTACTS_PER_STEP: usize = if cfg!(test) { 7 } else { 500 };
/// The most contacts of all tenants among which one transaction looks for them.
const IDS_PER_STEP: i64 = if cfg!(test) { 10 } else { 50_000 };
/// The time that an agent has to set a disposition, and that the last calls of a period have to
/// reach the database.
const SETTLE_MS: u64 = 15 * 60_000;
/// How long after a call a rule with categories waits for its transcript.
const TRANSCRIPT_WAIT_MS: u64 = 24 * 3_600_000;

const LAST_CONTACT: &str = "SELECT COALESCE(MAX(contact_id), 0) FROM stored_contacts";

sql_row! {
    /// One agent's part in a call.
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    struct AgentCall {
        contact_id: i64,
        agent: String,
    }
}

/// One rule in one round.
struct Sampler<'a> {
    tenant: TenantName<&'a str>,
    now_ms: u64,
    rule: &'a SamplingRule,
    form: &'a EvaluationForm,
    evaluators: &'a [QualityUser],
    period_starts_ms: &'a [u64],
}

sql_row! {
    /// A rule's row in `sampling_cursors`.
    struct Cursor: Encode {
        contact_id: i64,
        from_ms: u64,
        turns: Vec<String> as Turns,
    }
}

/// The format of a list of evaluators, which commas separate.
struct Turns;

column_type! {
    Vec<String> as Turns,
    parse("text", |turns| Some(turns.split(',').map(str::to_owned).collect())),
    encode(|turns| turns.join(",").into())
}

sql_row! {
    struct RuleProgress { rule: String, contact_id: i64 }

    struct NextContact {
        contact_id: i64,
        ended_ms: u64 as Time = "ended_at",
        awaits_transcript: bool = COMPUTED,
    }
}

/// Takes one bounded step for each rule that has work. Returns true if the round must be repeated.
pub(super) async fn run(
    db: &Database,
    tenant: TenantName<&str>,
    now_ms: u64,
    round: &SamplingRound,
) -> Result<bool, Error> {
    // These reads keep an idle rule from taking the tenant's lock.
    let last_id: i64 = db.fetch_one(LAST_CONTACT, &[]).await?;
    let sql = "SELECT @columns FROM sampling_cursors WHERE tenant = $1";
    let rows: Vec<RuleProgress> = db.fetch_all(sql, &[tenant.into()]).await?;
    let mut cursors: BTreeMap<&str, i64> =
        rows.iter().map(|it| (it.rule.as_str(), it.contact_id)).collect();
    let due = quotas::rules_with_due_calls(db, tenant, now_ms).await?;

    let mut has_more = false;
    for scheduled in &round.rules {
        let Some(rule) = &scheduled.rule else { continue };
        let is_idle = cursors.remove(rule.name.as_str()).is_some_and(|cursor| cursor >= last_id)
            && !due.contains(&rule.name);
        let form = round.forms.iter().find(|form| form.name == rule.form);
        let Some(form) = form.filter(|_| !is_idle) else { continue };
        let (evaluators, period_starts_ms) = (&round.evaluators, &scheduled.period_starts_ms);
        let sampler = Sampler { tenant, now_ms, rule, form, evaluators, period_starts_ms };
        let mut tx = db.begin_for(tenant).await?;
        has_more |= sampler.step(&mut tx).await?;
        tx.commit().await?;
    }
    for deleted in cursors.into_keys() {
        let mut tx = db.begin_for(tenant).await?;
        for table in ["sampling_cursors", "sampled_calls"] {
            let sql = format!("DELETE FROM {table} WHERE tenant = $1 AND rule = $2");
            tx.execute(&sql, &[tenant.into(), deleted.into()]).await?;
        }
        tx.commit().await?;
    }
    Ok(has_more)
}

impl Sampler<'_> {
    /// Considers the next contacts and assigns what is due. Returns true if more work remains.
    async fn step(&self, tx: &mut Transaction) -> Result<bool, Error> {
        let last_id = tx.fetch_one(LAST_CONTACT, &[]).await?;
        let mut cursor = self.read_cursor(tx, last_id).await?;
        let (ids, mut has_more) = self.advance(tx, &mut cursor, last_id).await?;
        let mut calls = handled_calls::read(tx, &ids).await?;
        calls.retain(|call| {
            call.ended_at_ms >= cursor.from_ms
                && self.period_of(call.ended_at_ms).is_some()
                && selection::matches(self.rule, call)
        });
        if !self.rule.categories.is_empty() {
            let categories = contact_speech::categories(tx, &ids).await?;
            calls.retain(|call| {
                let mut of_call = categories.get(&call.contact_id).into_iter().flatten();
                of_call.any(|category| self.rule.categories.contains(category))
            });
        }
        let seed = selection::seed(tx, self.tenant, &self.rule.name).await?;
        if self.rule.percent > 0 {
            calls.retain(|call| selection::is_within_percent(&seed, call, self.rule.percent));
            self.assign(tx, &mut cursor.turns, &calls).await?;
        } else {
            self.keep_lowest_ranks(tx, &seed, &calls).await?;
        }
        // A period's selection is final only when the cursor has caught up.
        if !has_more {
            has_more = self.assign_ended_periods(tx, &mut cursor.turns).await?;
        }

        let key = [("tenant", self.tenant.into()), ("rule", self.rule.name.as_str().into())];
        let rows = vec![row::encode(&cursor, key)];
        tx.upsert("sampling_cursors", &["tenant", "rule"], &["from_ms"], rows).await?;
        Ok(has_more)
    }

    /// Reads the rule's cursor. That of a new rule points to the start of the current period.
    async fn read_cursor(&self, tx: &mut Transaction, last_id: i64) -> Result<Cursor, Error> {
        let sql = "SELECT @columns FROM sampling_cursors WHERE tenant = $1 AND rule = $2";
        if let Some(cursor) = tx.fetch_optional(sql, &self.key_and([])).await? {
            return Ok(cursor);
        }
        let from_ms = self.period_of(self.now_ms).map_or(self.now_ms, |(start_ms, _)| start_ms);
        // `+ 0` keeps the planner from reading all contacts in the order of their IDs.
        let sql = "SELECT MIN(contact_id + 0) FROM stored_contacts
            WHERE tenant = $1 AND started_at >= $2";
        let params = [self.tenant.into(), Value::Time(from_ms)];
        let first_id: Option<i64> = tx.fetch_one(sql, &params).await?;
        let contact_id = first_id.map_or(last_id, |id| id - 1);
        Ok(Cursor { contact_id, from_ms, turns: Vec::new() })
    }

    /// Moves the cursor, and returns the IDs of the tenant's contacts that it has passed and whether
    /// it could move further at once.
    async fn advance(
        &self,
        tx: &mut Transaction,
        cursor: &mut Cursor,
        last_id: i64,
    ) -> Result<(Vec<i64>, bool), Error> {
        let until_id = last_id.min(cursor.contact_id + IDS_PER_STEP).max(cursor.contact_id);
        let awaits_transcript =
            if self.rule.categories.is_empty() { "FALSE" } else { AWAITS_TRANSCRIPT };
        // `tenant || ''` keeps the planner from preferring a tenant's index to the range of IDs.
        let sql = format!(
            "SELECT @columns, {awaits_transcript} AS awaits_transcript FROM stored_contacts c
             WHERE contact_id > $2 AND contact_id <= $3 AND tenant || '' = $1
             ORDER BY contact_id LIMIT {CONTACTS_PER_STEP}"
        );
        let range = [self.tenant.into(), cursor.contact_id.into(), until_id.into()];
        let rows: Vec<NextContact> = tx.fetch_all(&sql, &range).await?;
        // A call that ended far in the future, because of a wrong clock, must not hold up the rest.
        let is_settled = |row: &NextContact| {
            let age_ms = self.now_ms.abs_diff(row.ended_ms);
            (self.rule.dispositions.is_empty() || age_ms >= SETTLE_MS)
                && (!row.awaits_transcript || age_ms >= TRANSCRIPT_WAIT_MS)
        };
        let settled = rows.iter().take_while(|row| is_settled(row));
        let ids: Vec<i64> = settled.map(|row| row.contact_id).collect();
        let must_wait = ids.len() < rows.len();
        cursor.contact_id = match must_wait || ids.len() == CONTACTS_PER_STEP {
            true => ids.last().copied().unwrap_or(cursor.contact_id),
            false => until_id,
        };
        Ok((ids, !must_wait && cursor.contact_id < last_id))
    }

    /// Returns the start and the end of the period that contains a time.
    fn period_of(&self, at_ms: u64) -> Option<(u64, u64)> {
        let next = self.period_starts_ms.partition_point(|start_ms| *start_ms <= at_ms);
        Some((*self.period_starts_ms.get(next.checked_sub(1)?)?, *self.period_starts_ms.get(next)?))
    }

    /// Returns the parameters of a statement in which `$1` is the tenant and `$2` is the rule.
    fn key_and<const N: usize>(&self, values: [Value; N]) -> Vec<Value> {
        [self.tenant.into(), self.rule.name.as_str().into()].into_iter().chain(values).collect()
    }
}
