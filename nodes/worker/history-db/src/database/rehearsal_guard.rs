//! Keeps a rehearsal out of the PostgreSQL database of a running cluster (ADR 0161).
//!
//! A copy has the same contents as the original, including its ID, but not its sessions. Each worker of
//! a real cluster therefore holds a shared advisory lock, and a rehearsal's worker looks for it. For the
//! time in which all those workers are down, they also note which running server has their calls.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::{
    Dialect, Error, Transaction,
    connection::Connection,
    migrations::{self, LIVE_SERVER_SCHEMA},
};

/// The two halves of the lock's key: "cord" and "live" in ASCII.
const KEY: [i32; 2] = [0x636f_7264, 0x6c69_7665];
/// Differs in a copy on another server, and in one on the same server. It needs no privilege.
const THIS_SERVER: &str = "(SELECT extract(epoch FROM pg_postmaster_start_time()) || '/' || oid
    FROM pg_database WHERE datname = current_database())";

/// Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct RehearsalGuard(Arc<Mutex<State>>);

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

    fn is(&self, is_rehearsal: bool, dialect: Dialect) -> bool {
        self.state().is_rehearsal == Some(is_rehearsal) && dialect == Dialect::Postgres
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes or releases the lock on a connection that stays open.
    pub(super) async fn announce(&self, connection: &mut Connection) -> Result<(), Error> {
        let is_live = self.is(false, connection.dialect());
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

    /// Notes the server in a transaction that stores calls. The empty cluster that later becomes a
    /// rehearsal has none.
    pub(crate) async fn note_calls(&self, tx: &mut Transaction) -> Result<(), Error> {
        if !self.is(false, tx.dialect()) || tx.schema_version() < LIVE_SERVER_SCHEMA {
            return Ok(());
        }
        let sql = format!(
            "UPDATE database_identity SET live_server = {THIS_SERVER}
            WHERE live_server IS DISTINCT FROM {THIS_SERVER}"
        );
        tx.defer(&sql, &[]).await
    }

    /// Fails in a rehearsal once a real cluster has been seen to use the database.
    pub(super) async fn check(&self, connection: &mut Connection) -> Result<(), Error> {
        if !self.is(true, connection.dialect()) {
            return Ok(());
        }
        let [high, low] = KEY;
        let sql = format!(
            "SELECT 1 FROM pg_locks l JOIN pg_database d ON d.oid = l.database
            WHERE d.datname = current_database() AND l.locktype = 'advisory'
                AND l.classid = {high} AND l.objid = {low} AND l.objsubid = 2"
        );
        let mut is_used = !connection.query(&sql, &[]).await?.is_empty();
        if migrations::check_version(connection).await? >= LIVE_SERVER_SCHEMA {
            let sql = format!("SELECT 1 FROM database_identity WHERE live_server = {THIS_SERVER}");
            is_used |= !connection.query(&sql, &[]).await?.is_empty();
        }

        let mut state = self.state();
        state.has_seen_real_cluster |= is_used;
        if !state.has_seen_real_cluster {
            return Ok(());
        }
        let why = "a real cluster uses it, and this one is a rehearsal; restart the worker with a copy as --database";
        Err(Error::Misconfigured(why.to_owned()))
    }
}
