//! Keeps a rehearsal out of the PostgreSQL database of a running cluster (ADR 0161).
//!
//! A copy has the same contents as the original, including its ID, but not its sessions. Each worker of
//! a real cluster therefore holds a shared advisory lock, and a rehearsal's worker looks for it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::{Dialect, Error, connection::Connection};

/// The two halves of the lock's key: "cord" and "live" in ASCII.
const KEY: [i32; 2] = [0x636f_7264, 0x6c69_7665];

/// Clones share the state.
#[derive(Clone, Default)]
pub(super) struct RehearsalGuard(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// `None` until a node has said it.
    is_rehearsal: Option<bool>,
    /// This lasts, because the real cluster's workers hold no lock while they or the server restart.
    has_seen_real_cluster: bool,
}

impl RehearsalGuard {
    pub(super) fn set(&self, is_rehearsal: bool) {
        self.state().is_rehearsal = Some(is_rehearsal);
    }

    fn is(&self, is_rehearsal: bool, connection: &Connection) -> bool {
        self.state().is_rehearsal == Some(is_rehearsal) && connection.dialect() == Dialect::Postgres
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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

    /// Fails in a rehearsal once a real cluster has been seen to use the database.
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
        let is_locked = !connection.query(&sql, &[]).await?.is_empty();

        let mut state = self.state();
        state.has_seen_real_cluster |= is_locked;
        if !state.has_seen_real_cluster {
            return Ok(());
        }
        let why = "a real cluster uses it, and this one is a rehearsal; restart the worker with a copy as --database";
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
        assert!(rehearsal.begin().await.is_err(), "the real cluster may only be restarting");
        assert!(real.begin().await.is_ok());
    }
}
