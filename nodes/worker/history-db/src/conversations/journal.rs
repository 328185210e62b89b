//! Commits each transaction together with its entry in the message journal, and replays the entries
//! that the database lacks.
//!
//! An entry is created only if its object does not exist, so a database that is behind cannot write.
//! Readers write nothing, so they compare positions and look for the next entry from time to time.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use api_types::{TenantName, v1::MessageJournalEntry};
use futures::future::{BoxFuture, try_join_all};
use prost::Message as _;
use tokio::time::{Instant, timeout};

use super::{MessageStore, apply, delivery, objects::entry_name};
use crate::{
    Error, Transaction,
    value::{random_id, system_time_ms, to_hex},
};

/// How often a writer starts again after a replay.
pub(super) const ATTEMPTS_MAX: usize = 3;
/// The longest that a reader sees a rewound database, if nothing else reveals the rewind.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);
/// A store that does not answer must not keep readers from the database.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the journal is listed, which finds the entries that follow expired ones. An entry is
/// kept for at least a day, so no gap can follow a position that was the head within this time.
const LISTING_INTERVAL: Duration = Duration::from_secs(3_600);
/// The most entries that one transaction replays. They are read at the same time.
const REPLAY_ENTRIES_MAX: u64 = 32;

sql_row! { struct PositionRow { position: u64, fingerprint_key: Vec<u8> as Hex } }

/// What this worker knows about each tenant's journal.
#[derive(Clone, Default)]
pub(super) struct JournalChecks(Arc<Mutex<HashMap<TenantName, LastCheck>>>);

#[derive(Clone, Copy, Default)]
struct LastCheck {
    /// A position that the journal has reached.
    position: u64,
    probed_at: Option<Instant>,
    listed_at: Option<Instant>,
}

/// How certain a caller must be that the database has every entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Freshness {
    /// The check may be [`PROBE_INTERVAL`] old.
    Recent,
    /// The journal is asked now.
    Current,
}

/// Which locks a transaction takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lock {
    /// Only the position's row, so that new messages wait neither for ingest nor for the directory.
    Messages,
    /// First the tenant's lock, for a transaction that also changes the tables of other features.
    Tenant,
    /// The same locks without a request to the directory, only to wait for their writers.
    TenantUnchecked,
}

/// A transaction that has locked a tenant's position.
pub(super) struct JournalTransaction<'a> {
    pub(super) tx: Transaction,
    pub(super) tenant: TenantName<&'a str>,
    pub(super) position: u64,
    pub(super) fingerprint_key: Vec<u8>,
    pub(super) now_ms: u64,
}

impl JournalChecks {
    fn update<T>(&self, tenant: TenantName<&str>, change: impl FnOnce(&mut LastCheck) -> T) -> T {
        let mut checks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        change(checks.entry(tenant.into_owned()).or_default())
    }

    fn record_head(&self, tenant: TenantName<&str>, position: u64) {
        self.update(tenant, |it| (it.position, it.probed_at) = (position, Some(Instant::now())));
    }
}

impl MessageStore {
    /// Replays the entries that the database lacks, and returns its position. A shard has seen the
    /// position `at_least`.
    pub(super) fn ensure_current<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        at_least: u64,
        freshness: Freshness,
    ) -> BoxFuture<'a, Result<u64, Error>> {
        Box::pin(async move {
            // The database is read second, so that a concurrent commit cannot look like a rewind.
            let last = self.checks.update(tenant, |it| *it);
            let is_older = |at: Option<Instant>, age| at.is_none_or(|at| at.elapsed() >= age);
            let must_list = is_older(last.listed_at, LISTING_INTERVAL);
            if must_list && !self.db.has_journal_tables().await? {
                let reason = "conversations need cluster version 15; run `cordctl upgrade finish`";
                return Err(Error::InvalidRequest(reason.into()));
            }
            let position = self.position(tenant).await?;

            let is_behind = if position < last.position.max(at_least) {
                true
            } else if must_list {
                self.next_entry(tenant, position).await?.is_some()
            } else if freshness == Freshness::Current {
                self.has_entry(tenant, position + 1).await?
            } else if is_older(last.probed_at, PROBE_INTERVAL) {
                self.checks.update(tenant, |it| it.probed_at = Some(Instant::now()));
                let probe = timeout(PROBE_TIMEOUT, self.has_entry(tenant, position + 1));
                matches!(probe.await, Ok(Ok(true)))
            } else {
                false
            };
            let position = if is_behind { self.replay(tenant, at_least).await? } else { position };

            self.checks.update(tenant, |it| {
                it.position = it.position.max(position);
                if must_list {
                    it.listed_at = Some(Instant::now());
                }
            });
            Ok(position)
        })
    }

    /// Returns the database's position, without a check.
    pub(super) async fn position(&self, tenant: TenantName<&str>) -> Result<u64, Error> {
        let sql = "SELECT position FROM message_positions WHERE tenant = $1";
        Ok(self.db.fetch_by_key(sql, &[tenant.into()]).await?.pop().unwrap_or(0))
    }

    /// Starts a transaction, and waits for the tenant's other writers.
    pub(super) async fn begin<'a>(
        &self,
        tenant: TenantName<&'a str>,
        lock: Lock,
    ) -> Result<JournalTransaction<'a>, Error> {
        let mut tx = match lock {
            Lock::Messages | Lock::TenantUnchecked => Box::pin(self.db.begin()).await?,
            Lock::Tenant => self.db.begin_for(tenant).await?,
        };
        if lock == Lock::TenantUnchecked {
            tx.lock_tenants(&[tenant]).await?;
        }
        let sql =
            "INSERT INTO message_positions (tenant, position, fingerprint_key) VALUES ($1, 0, '')
            ON CONFLICT (tenant) DO UPDATE SET position = message_positions.position
            RETURNING @columns";
        let PositionRow { position, mut fingerprint_key } =
            crate::row::only(tx.fetch_by_key(sql, &[tenant.into()]).await?)?;
        while fingerprint_key.len() < 32 {
            fingerprint_key.extend(random_id()?.to_be_bytes());
        }
        Ok(JournalTransaction { tx, tenant, position, fingerprint_key, now_ms: system_time_ms() })
    }

    /// Applies an entry, journals it and commits. Returns false if the database was behind. It is
    /// then up to date, and the caller must plan again.
    pub(super) fn commit<'a>(
        &'a self,
        journal: JournalTransaction<'a>,
        entry: MessageJournalEntry,
    ) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async move {
            let tenant = journal.tenant;
            // A refusal or an empty search is no less wrong on a rewound database than a write.
            let is_current = if entry == MessageJournalEntry::default() {
                let is_current = self.is_current(&journal).await?;
                journal.tx.rollback().await?;
                is_current
            } else {
                self.write_entry(journal, entry).await?
            };
            if !is_current {
                self.replay(tenant, 0).await?;
            }
            Ok(is_current)
        })
    }

    /// Returns true if no entry follows the transaction's position.
    pub(super) fn is_current<'a>(
        &'a self,
        journal: &JournalTransaction<'a>,
    ) -> BoxFuture<'a, Result<bool, Error>> {
        let (tenant, next) = (journal.tenant, journal.position + 1);
        Box::pin(async move { Ok(!self.has_entry(tenant, next).await?) })
    }

    /// Writes an entry like [`Self::commit`], even an empty one, but replays nothing.
    pub(super) async fn write_entry(
        &self,
        mut journal: JournalTransaction<'_>,
        mut entry: MessageJournalEntry,
    ) -> Result<bool, Error> {
        entry.position = journal.position + 1;
        entry.at_ms = journal.now_ms;
        entry.fingerprint_key.clone_from(&journal.fingerprint_key);

        // The rows come first, so that an entry which the database rejects is never replayed.
        Box::pin(apply::apply(&mut journal.tx, journal.tenant, &entry, false)).await?;
        journal.position = entry.position;
        journal.save_position().await?;
        for change in &mut entry.deliveries {
            (change.error, change.server_id) = Default::default();
        }

        // A cancelled task must not stop between the entry and the commit.
        let store = self.clone();
        let tenant = journal.tenant.into_owned();
        let tx = journal.tx;
        let committing = Box::pin(async move {
            let name = entry_name(entry.position);
            if !store.objects.create(tenant.as_ref(), name, entry.encode_to_vec()).await? {
                return tx.rollback().await.map(|()| false);
            }
            let committed = tx.commit().await;
            store.checks.record_head(tenant.as_ref(), entry.position);
            committed.map(|()| true)
        });
        let committing = tokio::spawn(spans::Span::current().scope(committing));
        committing.await.map_err(|_| Error::stopping())?
    }

    async fn has_entry(&self, tenant: TenantName<&str>, position: u64) -> Result<bool, Error> {
        Ok(self.objects.read(tenant, entry_name(position)).await?.is_some())
    }

    /// Applies all missing entries, and returns the new position. Each step commits, so a caller
    /// that runs out of time loses no progress.
    fn replay<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        at_least: u64,
    ) -> BoxFuture<'a, Result<u64, Error>> {
        Box::pin(async move {
            let (mut replayed, mut has_erased) = (0_u64, false);
            let position = loop {
                let mut journal = self.begin(tenant, Lock::Tenant).await?;
                let count = (replayed + 1).min(REPLAY_ENTRIES_MAX);
                let entries = self.read_entries(tenant, journal.position, count).await?;
                if entries.is_empty() {
                    match Box::pin(self.pass_gap(journal, at_least)).await? {
                        Some(head) => break head,
                        None => continue,
                    }
                }

                // From now on, this worker's readers wait for the replay.
                self.checks.record_head(tenant, u64::MAX);
                for entry in entries {
                    Box::pin(apply::apply(&mut journal.tx, tenant, &entry, true)).await?;
                    has_erased |= !entry.erased.is_empty() || !entry.removals.is_empty();
                    journal.position = entry.position;
                    journal.fingerprint_key = entry.fingerprint_key;
                    replayed += 1;
                }
                journal.save_position().await?;
                journal.tx.commit().await?;
            };
            self.checks.record_head(tenant, position);

            if replayed > 0 {
                tracing::warn!(
                    tenant = tenant.display_name(),
                    entries = replayed,
                    "restored messages from the message journal, because the history database had \
                     gone back in time or a worker had stopped before its commit"
                );
            }
            if has_erased && let Err(error) = self.db.vacuum().await {
                tracing::warn!(%error, "cannot rebuild the SQLite file after repeating an erasure");
            }
            Ok(position)
        })
    }

    /// Returns up to `count` consecutive entries after a position.
    async fn read_entries(
        &self,
        tenant: TenantName<&str>,
        after: u64,
        count: u64,
    ) -> Result<Vec<MessageJournalEntry>, Error> {
        let mut reads = Vec::new();
        for position in after + 1..=after + count {
            reads.push(self.read_entry(tenant, position));
        }
        Ok(try_join_all(reads).await?.into_iter().map_while(|entry| entry).collect())
    }

    /// Handles a position that has no next entry. Returns it if it is the journal's head. Otherwise,
    /// entries have expired or the store has lost them, and the position moves past them.
    async fn pass_gap(
        &self,
        mut journal: JournalTransaction<'_>,
        at_least: u64,
    ) -> Result<Option<u64>, Error> {
        let (tenant, position) = (journal.tenant, journal.position);
        let next = self.next_entry(tenant, position).await?;
        let Some(resumed) = next.or((position < at_least).then_some(at_least)) else {
            return journal.tx.rollback().await.map(|()| Some(position));
        };
        // The entry of a worker that gave up on its request may have arrived since it was missed.
        if next == Some(position + 1) {
            return journal.tx.rollback().await.map(|()| None);
        }

        tracing::error!(
            tenant = tenant.display_name(),
            from = position + 1,
            until = resumed,
            "the history database lacks messages that the message journal does not have either; \
             restore a newer backup of the database if you have one"
        );
        delivery::give_up_unsent(&mut journal.tx, tenant).await?;
        journal.position = resumed - 1;
        if next.is_some() {
            journal.save_position().await?;
            journal.tx.commit().await?;
        } else {
            self.write_entry(journal, MessageJournalEntry::default()).await?;
        }
        Ok(None)
    }
}

impl JournalTransaction<'_> {
    async fn save_position(&mut self) -> Result<(), Error> {
        let row = vec![
            ("tenant", self.tenant.into()),
            ("position", crate::columns::signed(self.position).into()),
            ("fingerprint_key", to_hex(&self.fingerprint_key).into()),
        ];
        self.tx.update("message_positions", "tenant", row).await
    }
}

/// Returns the error of a writer whose attempts have all found the database behind.
pub(super) fn keeps_rewinding() -> Error {
    Error::Unavailable(
        "it keeps falling behind the message journal; check that all workers use the same \
         database, and that no other cluster uses the recording store"
            .into(),
    )
}
