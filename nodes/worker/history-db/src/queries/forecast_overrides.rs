//! Lists a queue's excluded and adjusted days by date.

use api_types::v1::{ForecastOverrideList, HistoryQueryTask, ListForecastOverridesRequest};

use super::tenant_of;
use crate::{Database, Error};

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    request: &ListForecastOverridesRequest,
) -> Result<ForecastOverrideList, Error> {
    // No override can be stored before the migration.
    if !db.has_journal_tables().await? {
        return Ok(ForecastOverrideList::default());
    }
    db.planning(tenant_of(task)).override_list(&request.queue).await
}
