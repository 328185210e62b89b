//! What the message store needs from the recording store, and the names of its objects.

use api_types::{
    TenantName,
    v1::{AttachmentObject, MessageJournalEntry},
};
use futures::future::BoxFuture;
use prost::Message as _;

use super::MessageStore;
use crate::Error;

const JOURNAL_FOLDER: &str = "journal";
const FRAGMENT_FOLDER: &str = "fragments";
/// Subfolders keep a search for the next entry short, also in a file system.
const ENTRIES_PER_FOLDER: u64 = 10_000;

/// A request to the recording store.
pub type StoreFuture<'a, T> = BoxFuture<'a, Result<T, Error>>;

/// The objects of each tenant's conversations. An implementation encrypts them, and returns from a
/// write only when it is durable. Names are relative to the tenant's folder.
pub trait MessageObjects: Send + Sync {
    /// Writes an object unless it exists, and returns whether it did.
    fn create<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
        data: Vec<u8>,
    ) -> StoreFuture<'a, bool>;

    /// Creates or replaces an object atomically.
    fn write<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
        data: Vec<u8>,
    ) -> StoreFuture<'a, ()>;

    /// Reads an object, or returns `None` if it is missing.
    fn read<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
    ) -> StoreFuture<'a, Option<Vec<u8>>>;

    /// Deletes an object with all of its versions. Returns false if a lock keeps one.
    fn delete<'a>(&'a self, tenant: TenantName<&'a str>, name: String) -> StoreFuture<'a, bool>;

    /// Deletes an object's earlier contents. Returns false if a lock keeps them.
    fn delete_old_versions<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        name: String,
    ) -> StoreFuture<'a, bool>;

    /// Returns the names of a folder's subfolders, in order.
    fn list_folders<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        folder: String,
    ) -> StoreFuture<'a, Vec<String>>;

    /// Returns the names of all objects below a folder, in order.
    fn list_objects<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        folder: String,
    ) -> StoreFuture<'a, Vec<String>>;

    /// Returns whether a folder has an object, without listing all of them.
    fn has_objects<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        folder: String,
    ) -> StoreFuture<'a, bool>;

    /// Makes an object count as missing, although a lock keeps its versions.
    fn hide<'a>(&'a self, tenant: TenantName<&'a str>, name: String) -> StoreFuture<'a, ()>;

    /// Encrypts an attachment with a key of its own, and writes it.
    fn write_attachment<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        id: u64,
        data: Vec<u8>,
    ) -> StoreFuture<'a, AttachmentObject>;

    /// Reads an attachment, or returns `None` if it is missing.
    fn read_attachment<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        object: &'a AttachmentObject,
    ) -> StoreFuture<'a, Option<Vec<u8>>>;

    /// Deletes an attachment like [`Self::delete`].
    fn delete_attachment<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        id: u64,
    ) -> StoreFuture<'a, bool>;

    /// Makes sure that the store has the tenant's key, encrypted with the current master key.
    fn refresh_key<'a>(&'a self, tenant: TenantName<&'a str>) -> StoreFuture<'a, ()>;
}

impl MessageStore {
    /// Keeps a part of a message that must be acknowledged before the message is complete. The name
    /// consists of hexadecimal digits and slashes.
    #[async_macros::boxed]
    pub async fn put_fragment(
        &self,
        tenant: TenantName<&str>,
        name: &str,
        data: &[u8],
    ) -> Result<(), Error> {
        self.objects.write(tenant, fragment_name(name), data.to_vec()).await
    }

    /// Returns the whole names and the contents of the fragments in a folder, or with `""` of all.
    #[async_macros::boxed]
    pub async fn fragments(
        &self,
        tenant: TenantName<&str>,
        folder: &str,
    ) -> Result<Vec<(String, Vec<u8>)>, Error> {
        let mut fragments = Vec::new();
        for name in self.objects.list_objects(tenant, fragment_name(folder)).await? {
            let relative = name.get(FRAGMENT_FOLDER.len() + 1..).unwrap_or_default().to_owned();
            fragments.extend(self.objects.read(tenant, name).await?.map(|data| (relative, data)));
        }
        Ok(fragments)
    }

    /// Deletes a fragment if it exists.
    #[async_macros::boxed]
    pub async fn delete_fragment(&self, tenant: TenantName<&str>, name: &str) -> Result<(), Error> {
        self.objects.delete(tenant, fragment_name(name)).await.map(drop)
    }

    pub(super) async fn read_entry(
        &self,
        tenant: TenantName<&str>,
        position: u64,
    ) -> Result<Option<MessageJournalEntry>, Error> {
        let Some(data) = self.objects.read(tenant, entry_name(position)).await? else {
            return Ok(None);
        };
        MessageJournalEntry::decode(data.as_slice()).map(Some).map_err(|_| {
            Error::RecordingStore(format!(
                "entry {position} of the message journal cannot be decoded; upgrade this worker"
            ))
        })
    }

    /// Returns the position of the first entry after `position`, even if there is a gap before it.
    pub(super) async fn next_entry(
        &self,
        tenant: TenantName<&str>,
        position: u64,
    ) -> Result<Option<u64>, Error> {
        let number = |name: &String| name.rsplit('/').next()?.parse::<u64>().ok();
        for folder in self.objects.list_folders(tenant, JOURNAL_FOLDER.to_owned()).await? {
            if number(&folder).is_none_or(|it| it < (position + 1) / ENTRIES_PER_FOLDER) {
                continue;
            }
            let names = self.objects.list_objects(tenant, folder).await?;
            if let Some(next) = names.iter().filter_map(number).find(|it| *it > position) {
                return Ok(Some(next));
            }
        }
        Ok(None)
    }
}

/// Returns the name of a journal entry. The names sort by position.
pub(super) fn entry_name(position: u64) -> String {
    format!("{JOURNAL_FOLDER}/{:012}/{position:016}", position / ENTRIES_PER_FOLDER)
}

fn fragment_name(name: &str) -> String {
    format!("{FRAGMENT_FOLDER}/{name}").trim_end_matches('/').to_owned()
}
