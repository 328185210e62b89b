//! Agents' shifts, with one row for each agent and day.

use std::ops::Range;

use api_types::{TenantName, v1::journal_total::Kind};

use super::{Activity, ActivityCatalog, Day, PlanningStore, ROWS_PER_INSERT};
use crate::{
    Dialect, Error, Transaction, Value,
    columns::signed,
    database::transaction::ROWS_PER_STEP,
    row::NamedValues,
    statement::{id_list, json_list},
    value::DAY_MS,
};

/// The shift that an agent starts on a day. It ends before the end of the next day.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shift {
    /// The day on which it starts.
    pub day: Day,
    /// The agent's name.
    pub agent: String,
    /// The activities in order, without overlaps. In an import, a day off has none.
    pub activities: Vec<Activity>,
}

sql_row! {
    /// Two shifts of one agent that overlap.
    #[derive(Debug, PartialEq)]
    pub struct ShiftOverlap {
        /// The agent's name.
        pub agent: String,
        /// The day of the first shift. The second is that of the next day.
        pub day: Day,
    }

    struct ShiftRow { day: Day, agent: String, activities: String }
}

impl PlanningStore {
    /// Returns the shifts that all agents start on a day.
    #[async_macros::boxed]
    pub async fn shifts_on(&self, day: Day) -> Result<Vec<Shift>, Error> {
        let sql = "SELECT @columns FROM stored_shifts WHERE tenant = $1 AND day = $2";
        let rows = self.db.fetch_all(sql, &[self.tenant.as_ref().into(), day.into()]).await?;
        self.with_meanings(rows).await
    }

    /// Returns the agents who start a shift on a day.
    #[async_macros::boxed]
    pub async fn agents_with_shifts(&self, day: Day) -> Result<Vec<String>, Error> {
        let sql = "SELECT agent FROM stored_shifts WHERE tenant = $1 AND day = $2";
        self.db.fetch_all(sql, &[self.tenant.as_ref().into(), day.into()]).await
    }

    /// Returns the shifts that some agents start on some days, by agent and day.
    #[async_macros::boxed]
    pub async fn shifts(&self, agents: &[&str], days: Range<Day>) -> Result<Vec<Shift>, Error> {
        let condition = selection(self.db.dialect(), days);
        let sql =
            format!("SELECT @columns FROM stored_shifts WHERE {condition} ORDER BY agent, day");
        self.with_meanings(self.db.fetch_all(&sql, &self.agent_params(agents)).await?).await
    }

    /// Stores shifts, which must be sorted by day, and returns how many they replace. Nothing is stored
    /// in a dry run, or if one overlaps a stored shift of a neighbouring day.
    #[async_macros::boxed]
    pub async fn import_shifts(
        &self,
        shifts: &[Shift],
        is_dry_run: bool,
    ) -> Result<Result<u64, ShiftOverlap>, Error> {
        let tenant = self.tenant.as_ref();
        let batches =
            || shifts.chunk_by(|a, b| a.day == b.day).flat_map(|day| day.chunks(ROWS_PER_INSERT));
        let batches: Vec<&[Shift]> = batches().collect();
        let mut tx = self.db.begin_for(tenant).await?;

        let mut replaced = 0;
        for batch in &batches {
            let day = batch[0].day;
            replaced += self.delete(&mut tx, &agents_of(batch), day..day + 1).await?;
            let rows = batch.iter().filter_map(|shift| encode(tenant, shift)).collect();
            tx.insert("stored_shifts", rows, "").await?;
        }

        for batch in &batches {
            let day = batch[0].day;
            let sql = format!(
                "SELECT @columns FROM stored_shifts a WHERE {} AND end_ms > (
                    SELECT b.start_ms FROM stored_shifts b
                    WHERE b.tenant = a.tenant AND b.day = a.day + 1 AND b.agent = a.agent)
                LIMIT 1",
                selection(tx.dialect(), day - 1..day + 1)
            );
            let params = self.agent_params(&agents_of(batch));
            if let Some(overlap) = tx.fetch_optional(&sql, &params).await? {
                tx.rollback().await?;
                return Ok(Err(overlap));
            }
        }

        if is_dry_run {
            tx.rollback().await?;
        } else {
            tx.count(tenant, Kind::ShiftChanges, "", shifts.len());
            tx.commit().await?;
        }
        Ok(Ok(replaced))
    }

    /// Deletes the shifts that some agents start on some days, and returns their number.
    #[async_macros::boxed]
    pub async fn delete_shifts(&self, agents: &[&str], days: Range<Day>) -> Result<u64, Error> {
        let mut tx = self.db.begin_for(self.tenant.as_ref()).await?;
        let mut deleted = 0;
        for day in days {
            deleted += self.delete(&mut tx, agents, day..day + 1).await?;
        }
        tx.count(self.tenant.as_ref(), Kind::ShiftChanges, "", deleted as usize);
        tx.commit().await?;
        Ok(deleted)
    }

    async fn with_meanings(&self, rows: Vec<ShiftRow>) -> Result<Vec<Shift>, Error> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        decode(rows, &self.activity_catalog().await?)
    }

    async fn delete(
        &self,
        tx: &mut Transaction,
        agents: &[&str],
        days: Range<Day>,
    ) -> Result<u64, Error> {
        let sql = format!("DELETE FROM stored_shifts WHERE {}", selection(tx.dialect(), days));
        tx.execute(&sql, &self.agent_params(agents)).await
    }

    /// Returns the parameters of [`selection`].
    fn agent_params(&self, agents: &[&str]) -> [Value; 4] {
        let [first, last] =
            [agents.iter().min(), agents.iter().max()].map(|it| it.copied().unwrap_or_default());
        let list = serde_json::Value::from(agents).to_string();
        [self.tenant.as_ref().into(), first.into(), last.into(), list.into()]
    }
}

/// Deletes some of the shifts whose agent states have begun to expire, and returns their number.
pub(crate) async fn expire(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    before_ms: u64,
) -> Result<u64, Error> {
    let last_day = signed(before_ms / DAY_MS + 1);
    let params = [tenant.into(), last_day.into(), signed(before_ms).into()];
    let old = "tenant = $1 AND day <= $2 AND start_ms < $3 ORDER BY day";
    tx.delete_some("stored_shifts", old, &params, ROWS_PER_STEP).await
}

/// Returns the condition for some agents and days. With a list of days and a range of names, the
/// primary key finds one agent's shifts without reading those of the others.
fn selection(dialect: Dialect, days: Range<Day>) -> String {
    let (days, agents) = (id_list(&Vec::from_iter(days)), json_list(dialect, "$4"));
    // Without statistics, PostgreSQL could join the list by reading it once for each row. A condition
    // that ends with IS TRUE is no join, but a lookup in a hash table.
    format!(
        "tenant = $1 AND day IN {days} AND agent BETWEEN $2 AND $3 AND (agent IN {agents}) IS TRUE"
    )
}

fn agents_of(shifts: &[Shift]) -> Vec<&str> {
    shifts.iter().map(|shift| shift.agent.as_str()).collect()
}

/// Returns a shift's row, or `None` for a day off.
fn encode(tenant: TenantName<&str>, shift: &Shift) -> Option<NamedValues> {
    let activities = shift.activities.iter();
    let activities =
        activities.map(|it| serde_json::json!([it.period.start, it.period.end, it.name]));
    Some(vec![
        ("tenant", tenant.into()),
        ("day", shift.day.into()),
        ("agent", shift.agent.as_str().into()),
        ("start_ms", signed(shift.activities.first()?.period.start).into()),
        ("end_ms", signed(shift.activities.last()?.period.end).into()),
        ("activities", serde_json::Value::from_iter(activities).to_string().into()),
    ])
}

fn decode(rows: Vec<ShiftRow>, catalog: &ActivityCatalog) -> Result<Vec<Shift>, Error> {
    let shift = |ShiftRow { day, agent, activities }| {
        let stored: Vec<(u64, u64, String)> = serde_json::from_str(&activities).map_err(|_| {
            Error::Statement("a row of stored_shifts has invalid activities".into())
        })?;
        let activity = |(start, end, name): (u64, u64, String)| catalog.activity(start..end, &name);
        Ok(Shift { day, agent, activities: stored.into_iter().map(activity).collect() })
    };
    rows.into_iter().map(shift).collect()
}
