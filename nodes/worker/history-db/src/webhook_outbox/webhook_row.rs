//! Reads, locks and writes a webhook's row, which holds its counters and its endpoint's health.

use std::ops::RangeInclusive;

use api_types::TenantName;
use api_types::v1::WebhookSubscription;

use super::retry_policy::EndpointHealth;
use crate::{Dialect, Error, Transaction, Value, row};

/// The number of low bits in a delivery's ID that hold its number within the webhook. The other bits
/// hold the webhook's ID.
const NUMBER_BITS: u32 = 40;
const NUMBER_MAX: i64 = (1 << NUMBER_BITS) - 1;

const SELECT: &str = "SELECT @columns FROM webhooks";
const IDENTITY: &str = "tenant = $1 AND name = $2 AND created_ms = $3";

sql_row! {
    /// A webhook's row in the table `webhooks`.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub(super) struct WebhookRow: Encode {
        pub(super) id: i64 = "webhook_id",
        last_number: i64,
        /// The number of deliveries that are neither delivered nor failed.
        pub(super) backlog: i64,
        pub(super) health: EndpointHealth,
    }
}

impl WebhookRow {
    /// Reads a webhook's row without locking it. A webhook has a row from its first event on.
    pub(super) async fn read(
        database: &crate::Database,
        webhook: &WebhookSubscription,
    ) -> Result<Option<Self>, Error> {
        database.fetch_optional(&format!("{SELECT} WHERE {IDENTITY}"), &identity(webhook)).await
    }

    /// Locks a webhook's row until the transaction ends.
    pub(super) async fn lock(
        transaction: &mut Transaction,
        webhook: &WebhookSubscription,
    ) -> Result<Option<Self>, Error> {
        Self::lock_where(transaction, IDENTITY, &identity(webhook)).await
    }

    pub(super) async fn lock_by_id(
        transaction: &mut Transaction,
        id: i64,
    ) -> Result<Option<Self>, Error> {
        Self::lock_where(transaction, "webhook_id = $1", &[id.into()]).await
    }

    pub(super) async fn lock_or_create(
        transaction: &mut Transaction,
        webhook: &WebhookSubscription,
    ) -> Result<Self, Error> {
        // The insertion does nothing only if another transaction has just committed the same ID.
        loop {
            if let Some(row) = Self::lock(transaction, webhook).await? {
                return Ok(row);
            }
            let sql = "INSERT INTO webhooks (webhook_id, tenant, name, created_ms, concurrency)
                VALUES ((SELECT COALESCE(MAX(webhook_id), 0) + 1 FROM webhooks), $1, $2, $3, $4)
                ON CONFLICT DO NOTHING";
            let mut params = identity(webhook).to_vec();
            params.push(i64::from(EndpointHealth::default().concurrency).into());
            transaction.execute(sql, &params).await?;
        }
    }

    pub(super) async fn save(&self, transaction: &mut Transaction) -> Result<(), Error> {
        transaction.update("webhooks", "webhook_id", row::encode(self, [])).await
    }

    /// Counts a new delivery, and returns its ID.
    pub(super) const fn add_delivery(&mut self) -> i64 {
        self.backlog += 1;
        self.last_number += 1;
        self.delivery_id(self.last_number)
    }

    /// Changes the backlog after deliveries were replayed or finished.
    pub(super) fn change_backlog(&mut self, added: usize, removed: usize) {
        let count = |count| i64::try_from(count).unwrap_or_default();
        self.backlog += count(added) - count(removed);
        debug_assert!(self.backlog >= 0, "only unfinished deliveries leave the backlog");
    }

    /// Returns the ID of this webhook's delivery with this number.
    pub(super) const fn delivery_id(&self, number: i64) -> i64 {
        (self.id << NUMBER_BITS) | (number & NUMBER_MAX)
    }

    /// Returns a delivery's number within its webhook.
    pub(super) const fn number_of(delivery_id: i64) -> i64 {
        delivery_id & NUMBER_MAX
    }

    /// Returns the range that contains the IDs of this webhook's deliveries and no others.
    pub(super) const fn delivery_ids(&self) -> RangeInclusive<i64> {
        self.delivery_id(0)..=self.delivery_id(self.last_number)
    }

    /// Returns the key that this webhook's events about one call or agent share.
    pub(super) fn ordering_key(&self, subject: &str) -> String {
        format!("{}/{subject}", self.id)
    }

    async fn lock_where(
        transaction: &mut Transaction,
        condition: &str,
        params: &[Value],
    ) -> Result<Option<Self>, Error> {
        // A SQLite transaction has already locked the whole database.
        let lock = if transaction.dialect() == Dialect::Postgres { "FOR UPDATE" } else { "" };
        transaction.fetch_optional(&format!("{SELECT} WHERE {condition} {lock}"), params).await
    }
}

fn identity(webhook: &WebhookSubscription) -> [Value; 3] {
    let created_ms = webhook.created_ms.cast_signed();
    [TenantName::new(&webhook.tenant).into(), webhook.name.as_str().into(), created_ms.into()]
}
