//! Brings forward the leases and retries that were set while the cluster's time was ahead (ADR 0156).
//!
//! The journal does not record this. After a rewind, `cordctl clock repair` does it again.

use crate::{Database, Error, Value, columns, value::DAY_MS};

/// No lease lasts this long, so a later deadline belongs to no work in progress.
const LEASE_MS_MAX: u64 = 15 * 60_000;

/// Each statement moves times to `$1`. It selects the rows that were written after `$2`, or if a table
/// does not say when, those that are due after it. An early retry does no harm there.
const DUE_NOW: [&str; 9] = [
    // A START lifts only an earlier STOP.
    "UPDATE stored_do_not_call SET sms_opt_out_at = $1 WHERE sms_opt_out_at > $2",
    // After a restore, no message from before this time is sent.
    "UPDATE submitted_sms SET submitted_at = $1 WHERE submitted_at > $2",
    "UPDATE sms_sessions SET leased_until = $1 WHERE leased_until > $2",
    "UPDATE sms_messages SET due_at = $1 WHERE state = 'queued' AND due_at > $2 AND updated_at > $2",
    "UPDATE email_outbox SET due_at = $1 WHERE due_at > $2",
    "UPDATE webhooks SET paused_until = $1 WHERE paused_until > $2",
    "UPDATE webhooks SET last_success_at = $1 WHERE last_success_at > $2",
    "UPDATE webhook_deliveries SET due_at = $1, queued_at = $1
        WHERE state IN ('blocked', 'pending', 'sending', 'retrying') AND due_at > $2
            AND (queued_at > $2 OR last_attempt_at > $2 OR state = 'sending')",
    "UPDATE stored_campaign_contacts SET due_at = $1
        WHERE state = 'pending' AND priority = 2 AND due_at > $2 AND updated_at > $2",
];
/// The same for the tables that have milliseconds.
const JOBS_DUE_NOW: [&str; 3] = [
    // After a rewind, campaigns wait until the lost dial permits have expired.
    "UPDATE journal_positions SET awaited_ms = $2 WHERE awaited_ms > $2 AND awaited_ms > $1",
    "UPDATE transcript_jobs SET due_ms = $1 WHERE due_ms > $2",
    // The deletion of a file waits for the assembly that is writing it.
    "UPDATE recording_jobs SET due_ms = $1 WHERE due_ms > $2 AND kind <> 'delete_file'",
];
/// A contact who has just been called must not be called again at once.
const DUE_TOMORROW: &str = "UPDATE stored_campaign_contacts SET due_at = $1
    WHERE state = 'pending' AND priority = 1 AND due_at > $1 AND updated_at > $2";

impl Database {
    /// Makes the work due that would wait for a wrong time. Repeating it does no harm.
    #[async_macros::boxed]
    pub async fn repair_deadlines(&self, now_ms: u64) -> Result<(), Error> {
        let limit_ms = now_ms + LEASE_MS_MAX;
        let mut statements = vec![(DUE_TOMORROW, [now_ms + DAY_MS, limit_ms].map(Value::Time))];
        statements.extend(DUE_NOW.map(|sql| (sql, [now_ms, limit_ms].map(Value::Time))));
        statements.extend(JOBS_DUE_NOW.map(|sql| (sql, [now_ms, limit_ms].map(columns::duration))));

        for (sql, params) in statements {
            let mut tx = self.begin().await?;
            tx.execute(sql, &params).await?;
            tx.commit().await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestDatabase;

    const NOW_MS: u64 = 20_000 * DAY_MS;

    #[tokio::test]
    async fn repair_or_another_restore_lets_messages_pass_a_restore_in_the_future()
    -> Result<(), Error> {
        for test in TestDatabase::both() {
            let db = test.open();
            let restore = async |at_ms| {
                let mut tx = db.begin().await?;
                crate::sms::give_up_unsent(&mut tx, api_types::TenantName::DEFAULT, at_ms).await?;
                tx.commit().await
            };
            for is_repair in [true, false] {
                restore(crate::clock::now_ms() + DAY_MS).await?;
                if is_repair {
                    db.repair_deadlines(NOW_MS).await?
                } else {
                    restore(NOW_MS).await?
                }
                let sql = "SELECT tenant FROM submitted_sms WHERE submitted_at = $1";
                assert_eq!(db.fetch_all::<String>(sql, &[Value::Time(NOW_MS)]).await?, ["main"]);
            }
        }
        Ok(())
    }

    #[tokio::test]
    async fn lease_from_the_future_ends_and_a_current_one_stays() -> Result<(), Error> {
        for test in TestDatabase::both() {
            let db = test.open();
            let mut tx = db.begin().await?;
            let sql = "INSERT INTO sms_sessions
                    (tenant, provider, session_id, leased_until, revision, wanted_until, state)
                VALUES ('main', $1, 0, $2, 0, $2, 'ready')";
            for (provider, until_ms) in [("wrong", NOW_MS + DAY_MS), ("right", NOW_MS + 15_000)] {
                tx.execute(sql, &[provider.into(), Value::Time(until_ms)]).await?;
            }
            tx.commit().await?;

            db.repair_deadlines(NOW_MS).await?;
            let sql = "SELECT provider FROM sms_sessions WHERE leased_until > $1";
            assert_eq!(db.fetch_all::<String>(sql, &[Value::Time(NOW_MS)]).await?, ["right"]);
        }
        Ok(())
    }
}
