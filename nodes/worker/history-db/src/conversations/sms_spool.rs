//! The objects of the SMS spool, one for each callback (ADR 0154). Nothing here uses the database.

use api_types::{TenantName, v1::SpooledSms};
use futures::future::try_join_all;
use prost::Message as _;

use super::MessageStore;
use crate::Error;

const FOLDER: &str = "sms-spool";
/// The most requests that one operation sends to the store at once.
const REQUESTS_MAX: usize = 25;

/// Names a spooled callback. Keys sort in the order of arrival.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpoolKey {
    /// When a node received the callback.
    pub received_at_ms: u64,
    /// The callback's random ID.
    pub id: u64,
}

impl SpoolKey {
    fn name(self) -> String {
        format!("{FOLDER}/{:016}-{:016x}", self.received_at_ms, self.id)
    }

    fn parse(name: &str) -> Option<Self> {
        let (time, id) = name.rsplit('/').next()?.split_once('-')?;
        Some(Self { received_at_ms: time.parse().ok()?, id: u64::from_str_radix(id, 16).ok()? })
    }
}

impl MessageStore {
    /// Adds a callback to the spool, unless it is there.
    #[async_macros::boxed]
    pub async fn spool_sms(
        &self,
        tenant: TenantName<&str>,
        callback: &SpooledSms,
    ) -> Result<(), Error> {
        let key = SpoolKey { received_at_ms: callback.received_at_ms, id: callback.id };
        self.objects.create(tenant, key.name(), callback.encode_to_vec()).await.map(drop)
    }

    /// Returns whether anything waits in the spool. It is quick, however much does.
    #[async_macros::boxed]
    pub async fn has_spooled_sms(&self, tenant: TenantName<&str>) -> Result<bool, Error> {
        self.objects.has_objects(tenant, FOLDER.to_owned()).await
    }

    /// Lists the spool, oldest first.
    #[async_macros::boxed]
    pub async fn list_spooled_sms(&self, tenant: TenantName<&str>) -> Result<Vec<SpoolKey>, Error> {
        // A whole listing would wait much longer for a store that hangs.
        if !self.has_spooled_sms(tenant).await? {
            return Ok(Vec::new());
        }
        let names = self.objects.list_objects(tenant, FOLDER.to_owned()).await?;
        Ok(names.iter().filter_map(|name| SpoolKey::parse(name)).collect())
    }

    /// Reads callbacks in this order, without those that have been deleted.
    #[async_macros::boxed]
    pub async fn read_spooled_sms(
        &self,
        tenant: TenantName<&str>,
        keys: &[SpoolKey],
    ) -> Result<Vec<SpooledSms>, Error> {
        let mut callbacks = Vec::new();
        for keys in keys.chunks(REQUESTS_MAX) {
            let reads: Vec<_> = keys.iter().map(|key| self.read_callback(tenant, *key)).collect();
            callbacks.extend(try_join_all(reads).await?.into_iter().flatten());
        }
        Ok(callbacks)
    }

    /// Removes callbacks from the spool.
    #[async_macros::boxed]
    pub async fn delete_spooled_sms(
        &self,
        tenant: TenantName<&str>,
        keys: &[SpoolKey],
    ) -> Result<(), Error> {
        for keys in keys.chunks(REQUESTS_MAX) {
            let deletions: Vec<_> =
                keys.iter().map(|key| self.delete_callback(tenant, *key)).collect();
            try_join_all(deletions).await?;
        }
        Ok(())
    }

    async fn read_callback(
        &self,
        tenant: TenantName<&str>,
        key: SpoolKey,
    ) -> Result<Option<SpooledSms>, Error> {
        let Some(data) = self.objects.read(tenant, key.name()).await? else { return Ok(None) };
        let callback = SpooledSms::decode(data.as_slice()).ok().filter(|it| it.kind.is_some());
        callback.map(Some).ok_or_else(|| {
            Error::RecordingStore(format!("{} cannot be decoded; upgrade this worker", key.name()))
        })
    }

    async fn delete_callback(&self, tenant: TenantName<&str>, key: SpoolKey) -> Result<(), Error> {
        if self.objects.delete(tenant, key.name()).await? {
            return Ok(());
        }
        tracing::warn!(
            tenant = tenant.display_name(),
            object = key.name(),
            "Object Lock keeps an encrypted copy of an SMS; add a chunk store"
        );
        self.objects.hide(tenant, key.name()).await
    }
}
