//! The days that managers have excluded from a queue's history, or whose forecast they have adjusted.

use api_types::v1::{ForecastOverride, ForecastOverrideList, journal_total::Kind};
use jiff::{Timestamp, tz::Offset};

use super::{Day, PlanningStore};
use crate::{Error, row};

const SECONDS_PER_DAY: i64 = 86_400;
const OVERRIDES_MAX: u64 = 3_660;
const OF_QUEUE: &str = "forecast_overrides WHERE tenant = $1 AND queue = $2";

sql_row! {
    /// A manager's exclusion or adjustment of one day.
    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct DayOverride: Encode {
        /// The day.
        pub day: Day,
        /// True if the day is excluded from the history.
        pub is_excluded: bool,
        /// The change to the expected calls.
        pub calls_percent: i64,
        /// The change to the expected handle time.
        pub aht_percent: i64,
        /// The reason.
        pub note: String,
    }
}

impl DayOverride {
    /// Returns the override as the API shows it.
    #[must_use]
    pub fn to_message(&self) -> ForecastOverride {
        let midnight = Timestamp::from_second(self.day.max(0).saturating_mul(SECONDS_PER_DAY));
        ForecastOverride {
            date: Offset::UTC.to_datetime(midnight.unwrap_or_default()).date().to_string(),
            excluded: self.is_excluded,
            calls_percent: self.calls_percent as i32,
            aht_percent: self.aht_percent as i32,
            note: self.note.clone(),
        }
    }
}

impl PlanningStore {
    /// Returns a queue's overrides in order.
    #[async_macros::boxed]
    pub async fn overrides(&self, queue: &str) -> Result<Vec<DayOverride>, Error> {
        let sql = format!("SELECT @columns FROM {OF_QUEUE} ORDER BY day");
        self.db.fetch_all(&sql, &[self.tenant.as_ref().into(), queue.into()]).await
    }

    /// Returns a queue's overrides as the API shows them.
    pub async fn override_list(&self, queue: &str) -> Result<ForecastOverrideList, Error> {
        let overrides = self.overrides(queue).await?.iter().map(DayOverride::to_message).collect();
        Ok(ForecastOverrideList { overrides })
    }

    /// Replaces a day's override. One without any effect only removes the stored one.
    #[async_macros::boxed]
    pub async fn set_override(&self, queue: &str, change: &DayOverride) -> Result<(), Error> {
        let tenant = self.tenant.as_ref();
        let params = [tenant.into(), queue.into(), change.day.into()];
        let mut tx = self.db.begin_for(tenant).await?;
        tx.execute(&format!("DELETE FROM {OF_QUEUE} AND day = $3"), &params).await?;

        if change.is_excluded || change.calls_percent != 0 || change.aht_percent != 0 {
            let count = format!("SELECT COUNT(*) FROM {OF_QUEUE}");
            if tx.fetch_one::<u64>(&count, &params[..2]).await? >= OVERRIDES_MAX {
                tx.rollback().await?;
                return Err(Error::InvalidRequest(format!(
                    "queue {queue} already has {OVERRIDES_MAX} overrides; reset some old days first"
                )));
            }
            let values = row::encode(change, [("tenant", tenant.into()), ("queue", queue.into())]);
            tx.insert("forecast_overrides", vec![values], "").await?;
        }
        tx.count(tenant, Kind::ForecastChanges, queue, 1);
        tx.commit().await
    }
}
