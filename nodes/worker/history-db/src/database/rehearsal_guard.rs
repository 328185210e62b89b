//! Keeps a rehearsal out of the PostgreSQL database of a running cluster (ADR 0161).
//!
//! A copy has the same contents as the original, including its ID, but not its sessions. Each worker of
//! a real cluster therefore holds a shared advisory lock, and a rehearsal's worker looks for it.

use std::sync::{Arc, Mutex, PoisonError};

use crate::{Dialect, Error, connection::Connection};

/// The two halves of the lock's key: "cord" and "live" in ASCII.
const KEY: [i32; 2] = [0x636f_7264, 0x6c69_7665];

/// Whether this worker serves a rehearsal, once a node has said so. Clones share it.
#[derive(Clone, Default)]
pub(super) struct RehearsalGuard(Arc<Mutex<Option<bool>>>);

impl RehearsalGuard {
    pub(super) fn set(&self, is_rehearsal: bool) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(is_rehearsal);
    }

    fn is(&self, is_rehearsal: bool, connection: &Connection) -> bool {
        let known = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known == Some(is_rehearsal) && connection.dialect() == Dialect::Postgres
    }

    /// Takes or releases the lock on a connection that stays open.
    pub(super) async fn announce(&self, connection: &mut Connection) -> Result<(), Error> {
        let is_live = self.is(false, connection);
        if is_live != connection.holds_live_lock {
            let action = if is_live { "lock" } else { "unlock" };
            let [high, low] = KEY;
            connection
                .script(&format!("SELECT pg_advisory_{action}_shared({high}, {low})"))
                .await?;
            connection.holds_live_lock = is_live;
        }
        Ok(())
    }

    /// Fails in a rehearsal if a real cluster uses the database.
    pub(super) async fn check(&self, connection: &mut Connection) -> Result<(), Error> {
        if !self.is(true, connection) {
            return Ok(());
        }
        let [high, low] = KEY;
        let sql = format!(
            "SELECT 1 FROM pg_locks l JOIN pg_database d ON d.oid = l.database
            WHERE d.datname = current_database() AND l.locktype = 'advisory'
                AND l.classid = {high} AND l.objid = {low} AND l.objsubid = 2"
        );
        if connection.query(&sql, &[]).await?.is_empty() {
            return Ok(());
        }
        let why =
            "a real cluster is using it, and this one is a rehearsal; set --database to a copy";
        Err(Error::Misconfigured(why.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::TestDatabase;

    #[tokio::test]
    async fn rehearsal_changes_nothing_while_a_real_cluster_uses_the_database() {
        let test = TestDatabase::postgres();
        let real = test.open_before_upgrade();
        real.set_rehearsal(false);
        real.id().await.expect("the database works");

        let rehearsal = test.open();
        rehearsal.set_rehearsal(true);
        for error in [
            rehearsal.has_journal_tables().await.err(),
            rehearsal.begin().await.err(),
            rehearsal.check_write().await.err(),
            rehearsal.id().await.err(),
        ] {
            assert!(format!("{error:?}").contains("is a rehearsal"), "{error:?}");
        }
        assert_eq!(real.has_journal_tables().await, Ok(false), "the schema was not migrated");

        // A node's own worker serves the empty cluster that then becomes a rehearsal.
        real.set_rehearsal(true);
        real.id().await.expect("it has released its lock");
        assert_eq!(rehearsal.has_journal_tables().await, Ok(true));
    }
}
