//! Keeps the callbacks of HTTP providers in the recording store until the database takes them
//! (ADR 0154).
//!
//! A callback is deleted only after it has been stored, and the database recognises a repetition by
//! its ID. Every delivery starts with the oldest callback, so two that overlap keep the order too.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use api_types::{TenantName, erasure::PersonNumber};
use history_db::{
    Error,
    conversations::{MessageStore, SpoolKey},
    sms::Delivery,
};
use proto::v1::{
    ErasedCall, FoundCalls, NumberSearch, SmsInbound, SmsSpoolDelivery, SmsSpoolSize, SpooledSms,
    TaskFailure, spooled_sms::Kind,
};
use tokio::{task::JoinHandle, time::timeout};

use super::receiver::{Receiver, temporary};
use crate::history_tasks::{database_failure, now_ms};

pub(super) const HAS_BACKLOG: &str = "earlier SMS are waiting in the spool";
/// The most callbacks in one tenant's spool, which keeps a listing within its time limit.
const CALLBACKS_MAX: u64 = if cfg!(test) { 120 } else { 100_000 };
/// The most callbacks in one transaction, which holds the tenant's lock.
const BATCH_CALLBACKS_MAX: usize = 50;
/// How long one task starts new batches.
const DELIVERY_TIME: Duration = Duration::from_secs(30);
/// A callback that is further in the future has its time from a wrong clock, and does not wait for it.
const FUTURE_MS_MAX: u64 = 120_000;
/// How often a worker that adds callbacks lists the spool, to learn what the others have added.
const LISTING_INTERVAL: Duration = Duration::from_secs(30);
/// How long a count waits for its listing, before it returns the last known size.
const COUNT_TIMEOUT: Duration = Duration::from_millis(700);
/// The period over which the rate of callbacks is averaged.
const RATE_WINDOW_MS: u64 = 600_000;
const MINUTE_MS: u64 = 60_000;

/// What this worker knows about the size of each tenant's spool.
#[derive(Clone, Default)]
pub(super) struct SpoolSizes(Arc<Mutex<HashMap<TenantName, SpoolSize>>>);

#[derive(Clone, Copy, Default)]
struct SpoolSize {
    callbacks: u64,
    left_ms: Option<u64>,
    listed_at: Option<Instant>,
    is_listing: bool,
}

impl SpoolSizes {
    /// Adds a callback, unless the spool is full.
    pub(super) async fn add(
        &self,
        store: &MessageStore,
        tenant: &TenantName,
        callback: &SpooledSms,
    ) -> Result<(), Error> {
        let known = self.update(tenant, |size| *size);
        let is_fresh = known.listed_at.is_some_and(|at| at.elapsed() < LISTING_INTERVAL);
        let callbacks =
            if is_fresh { known.callbacks } else { self.count(store, tenant).await.callbacks };
        if callbacks >= CALLBACKS_MAX {
            return Err(Error::RecordingStore(format!(
                "the SMS spool is full with {CALLBACKS_MAX} callbacks; restore the history database"
            )));
        }

        store.spool_sms(tenant.as_ref(), callback).await?;
        self.update(tenant, |size| size.callbacks += 1);
        Ok(())
    }

    /// Returns the size of a spool. That of a large one comes from the previous listing.
    pub(super) async fn count(&self, store: &MessageStore, tenant: &TenantName) -> SmsSpoolSize {
        let was_listing = self.update(tenant, |size| std::mem::replace(&mut size.is_listing, true));
        if !was_listing {
            let _ = timeout(COUNT_TIMEOUT, self.start_listing(store.clone(), tenant.clone())).await;
        }
        self.update(tenant, |size| SmsSpoolSize {
            callbacks: size.callbacks,
            left_ms: size.left_ms,
        })
    }

    fn start_listing(&self, store: MessageStore, tenant: TenantName) -> JoinHandle<()> {
        let sizes = self.clone();
        tokio::spawn(async move {
            let keys = store.list_spooled_sms(tenant.as_ref()).await;
            sizes.update(&tenant, |size| {
                if let Ok(keys) = keys {
                    size.callbacks = keys.len() as u64;
                    size.left_ms = time_left_ms(&keys, now_ms());
                }
                size.listed_at = Some(Instant::now());
                size.is_listing = false;
            });
        })
    }

    fn update<T>(&self, tenant: &TenantName, change: impl FnOnce(&mut SpoolSize) -> T) -> T {
        let mut sizes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        change(sizes.entry(tenant.clone()).or_default())
    }
}

/// Returns how long a spool has room. As in the alert, a slower rate counts as one callback a minute.
fn time_left_ms(keys: &[SpoolKey], now_ms: u64) -> Option<u64> {
    let age_ms = |key: &SpoolKey| now_ms.saturating_sub(key.received_at_ms);
    let window_ms = age_ms(keys.first()?).clamp(MINUTE_MS, RATE_WINDOW_MS);
    let recent = keys.iter().filter(|key| age_ms(key) <= window_ms).count() as u64;
    let room = CALLBACKS_MAX.saturating_sub(keys.len() as u64);
    Some(room * window_ms / recent.max(window_ms / MINUTE_MS))
}

/// Closes a receiver's inboxes unless the spool is known to be empty, so that no message overtakes
/// those in it. Returns true if the spool is known to have some.
pub(super) async fn hold_back_inboxes(receiver: &mut Receiver) -> bool {
    let has_backlog = receiver.probe_spool().await;
    match &has_backlog {
        Ok(false) => {}
        Ok(true) => receiver.store = Err(temporary(HAS_BACKLOG)),
        Err(failure) => receiver.store = Err(failure.clone()),
    }
    has_backlog.unwrap_or(false)
}

/// Stores the spooled and the buffered callbacks in their order. Returns true if some are left.
pub(super) async fn deliver(
    receiver: &Receiver,
    SmsSpoolDelivery { buffered, until_ms }: SmsSpoolDelivery,
) -> Result<bool, TaskFailure> {
    let store = receiver.store()?;
    let tenant = receiver.scope.tenant.as_ref();
    let mut keys = store.list_spooled_sms(tenant).await.map_err(database_failure)?;
    // Of two objects that are written during a listing, it may have only the second.
    keys.retain(|key| !(1..FUTURE_MS_MAX).contains(&key.received_at_ms.saturating_sub(until_ms)));

    let mut buffered: BTreeMap<_, _> = buffered.into_iter().map(|it| (key_of(&it), it)).collect();
    keys.extend(buffered.keys());
    keys.sort_unstable();
    keys.dedup();

    let started = Instant::now();
    for batch in keys.chunks(BATCH_CALLBACKS_MAX) {
        if started.elapsed() >= DELIVERY_TIME {
            return Ok(true);
        }

        // The spool's copy replaces the buffer's, whose text may have been cut.
        let mut messages: BTreeMap<_, _> =
            batch.iter().filter_map(|key| buffered.remove_entry(key)).collect();
        let mut receipts = Vec::new();
        for callback in store.read_spooled_sms(tenant, batch).await.map_err(database_failure)? {
            match callback.kind {
                Some(Kind::Message(message)) => drop(messages.insert(key_of(&message), message)),
                Some(Kind::Receipt(receipt)) => receipts.push(Delivery::Receipt(receipt)),
                None => {}
            }
        }

        receiver.store_in_database(&receipts).await?;
        receiver.store_whole_messages(store, messages.into_values().collect()).await?;
        store.delete_spooled_sms(tenant, batch).await.map_err(database_failure)?;
    }
    Ok(false)
}

/// Finds the messages that a person has sent, or that mention them.
pub(super) async fn search(
    store: &MessageStore,
    tenant: &TenantName,
    search: &NumberSearch,
) -> Result<FoundCalls, Error> {
    let person = PersonNumber::new(search);
    let mut found = FoundCalls::default();
    for batch in store.list_spooled_sms(tenant.as_ref()).await?.chunks(BATCH_CALLBACKS_MAX) {
        for callback in store.read_spooled_sms(tenant.as_ref(), batch).await? {
            let Some(Kind::Message(message)) = callback.kind else { continue };
            let call = ErasedCall {
                call: message.id,
                from_ms: message.received_at_ms,
                until_ms: message.received_at_ms,
                caller: person.is(&message.from),
                variables: person.occurs_in(&message.text),
                ..ErasedCall::default()
            };
            found.calls.extend((call.caller || call.variables).then_some(call));
        }
    }
    Ok(found)
}

/// Deletes the person's own messages. An opt-out survives in the directory's buffer, and the database
/// applies the erasure to a mention when it stores that.
pub(super) async fn erase(
    store: &MessageStore,
    tenant: &TenantName,
    found: &FoundCalls,
) -> Result<(), Error> {
    let own = found.calls.iter().filter(|call| call.caller);
    let keys: Vec<_> = own.map(|it| SpoolKey { received_at_ms: it.from_ms, id: it.call }).collect();
    store.delete_spooled_sms(tenant.as_ref(), &keys).await
}

const fn key_of(message: &SmsInbound) -> SpoolKey {
    SpoolKey { received_at_ms: message.received_at_ms, id: message.id }
}

#[cfg(test)]
mod tests {
    use history_db::{
        sms::SmsScope,
        testing::{MemoryObjects, StoreFault, TestDatabase},
    };
    use proto::v1::{Inbox, SmsProvider};

    use super::*;

    fn callback(id: u64) -> SpooledSms {
        let received_at_ms = 1_700_000_000_000 + id * 240_000;
        let message = SmsInbound {
            provider: Some(SmsProvider { name: "web".into(), ..SmsProvider::default() }),
            from: "+4915112340001".into(),
            text: id.to_string(),
            id,
            received_at_ms,
            ..SmsInbound::default()
        };
        SpooledSms { id, received_at_ms, kind: Some(Kind::Message(message)) }
    }

    #[test]
    fn forecast_follows_the_recent_rate() {
        let keys: Vec<_> = (0..100).map(|id| SpoolKey { received_at_ms: id * 2_000, id }).collect();
        assert_eq!(time_left_ms(&keys, 200_000), Some(20 * 2_000));
        assert_eq!(time_left_ms(&keys, 60 * MINUTE_MS), Some(20 * MINUTE_MS));
    }

    #[tokio::test]
    async fn full_spool_of_eight_hours_is_delivered_once_despite_faults_and_locks() {
        let file = TestDatabase::sqlite();
        let database = file.open();
        assert!(database.has_journal_tables().await.expect("the schema is migrated"));
        let objects = MemoryObjects::default();
        let store = MessageStore::new(database.clone(), Arc::new(objects.clone()));
        let tenant = TenantName::DEFAULT.into_owned();
        let sizes = SpoolSizes::default();
        for id in (1..=CALLBACKS_MAX).rev() {
            sizes.add(&store, &tenant, &callback(id)).await.expect("the spool has room");
        }
        assert!(sizes.add(&store, &tenant, &callback(999)).await.is_err());

        let receiver = Receiver {
            database: database.clone(),
            scope: SmsScope { tenant: tenant.clone(), webhooks: Vec::new() },
            inboxes: [("web".into(), Inbox { name: "texts".into(), ..Inbox::default() })].into(),
            store: Ok(store.clone()),
            refused: Default::default(),
            media: None,
        };
        objects.state().is_locked = true;
        for successes in 0..200 {
            let faults = std::iter::repeat_n(None, successes);
            objects.state().faults = faults.chain([Some(StoreFault::ResponseLost)]).collect();
            let _ = Box::pin(deliver(&receiver, SmsSpoolDelivery::default())).await;
        }

        assert_eq!(Box::pin(deliver(&receiver, SmsSpoolDelivery::default())).await, Ok(false));
        assert_eq!(sizes.count(&store, &tenant).await, SmsSpoolSize::default());
        let expected: Vec<String> = (1..=CALLBACKS_MAX).map(|id| id.to_string()).collect();
        for sql in [
            "SELECT text FROM sms_messages ORDER BY position",
            "SELECT text FROM stored_conversation_messages ORDER BY number",
        ] {
            assert_eq!(database.fetch_all::<String>(sql, &[]).await.expect("it runs"), expected);
        }
    }
}
