//! Keeps the parts of an inbox's long messages in the recording store until all have arrived.
//!
//! Each part is acknowledged alone, so the database, which can go back in time, must not have its
//! only copy. A part's name is `PROVIDER/MESSAGE/PART`, of which the first two are hashes.
//!
//! Only an 8-bit reference links the parts, and some senders use the same one for every message. A part
//! that is already stored can therefore be left from an earlier message.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    sms::{InboundPart, REASSEMBLY_MS, join_parts},
};
use history_db::{Error, conversations::MessageStore};
use proto::v1::{SmsInbound, SmsProvider};
use sha2::{Digest as _, Sha256};

/// A part that arrived this much earlier than part 1 may be a repetition from the previous message.
const REORDERING_MS_MAX: u64 = 2_000;
/// How long a message with such a part waits for another one to take its place.
const REPLACEMENT_WAIT_MS: u64 = 30_000;

/// A stored part: its ID, its time, the sender, the recipient, its number, the number of parts, and
/// its text in UTF-16.
type StoredPart = (u64, u64, String, String, u8, u8, Vec<u16>);

/// A message that has been assembled from its parts.
pub(super) struct LongMessage {
    pub(super) message: SmsInbound,
    /// The names of the parts in the store.
    names: Vec<String>,
    /// When the message stops waiting for parts, or 0 if it is certainly complete.
    due_ms: u64,
}

impl LongMessage {
    /// Deletes the parts of a stored message. Parts that remain become overdue, and their message is
    /// then recognised by its ID.
    pub(super) async fn delete(
        self,
        store: &MessageStore,
        tenant: TenantName<&str>,
    ) -> Result<(), Error> {
        // The first part has the ID, so it goes last.
        for name in self.names.iter().rev() {
            store.delete_fragment(tenant, name).await?;
        }
        Ok(())
    }
}

/// Returns the earlier message that has other text in a part's place. It must be stored and deleted
/// before the part is added.
pub(super) async fn displaced_by(
    store: &MessageStore,
    tenant: TenantName<&str>,
    message: &SmsInbound,
    part: &InboundPart,
) -> Result<Option<LongMessage>, Error> {
    let mut objects = store.fragments(tenant, &folder_of(message, part)).await?;
    let stored =
        |number| objects.iter().filter_map(|(_, bytes)| parse(bytes)).find(|it| it.4 == number);
    let Some((_, old_ms, ..)) = stored(part.number).filter(|old| old.6 != part.units) else {
        return Ok(None);
    };

    // If part 1 has arrived since, the new message began with it.
    if let Some((_, first_ms, ..)) = stored(1).filter(|first| first.1 > old_ms) {
        objects.retain(|(_, bytes)| parse(bytes).is_none_or(|(_, at_ms, ..)| at_ms < first_ms));
    }
    Ok(assemble(&message.provider.clone().unwrap_or_default(), objects))
}

/// Stores a part, and returns its message if that is now complete.
pub(super) async fn add(
    store: &MessageStore,
    tenant: TenantName<&str>,
    message: &SmsInbound,
    part: &InboundPart,
    now_ms: u64,
) -> Result<Option<LongMessage>, Error> {
    let provider = message.provider.clone().unwrap_or_default();
    let InboundPart { total, number, units, .. } = part;
    let folder = folder_of(message, part);

    let stored = (message.id, now_ms, &message.from, &message.to, number, total, units);
    let bytes = serde_json::to_vec(&stored).unwrap_or_default();
    store.put_fragment(tenant, &format!("{folder}/{number:02x}"), &bytes).await?;

    let parts = store.fragments(tenant, &folder).await?;
    Ok(assemble(&provider, parts).filter(|long| long.due_ms == 0))
}

/// Returns a provider's messages whose parts have waited too long, or with `is_all` every message.
pub(super) async fn overdue(
    store: &MessageStore,
    tenant: TenantName<&str>,
    provider: &SmsProvider,
    is_all: bool,
    now_ms: u64,
) -> Result<Vec<LongMessage>, Error> {
    let mut by_message = BTreeMap::<String, Vec<_>>::new();
    for (name, bytes) in store.fragments(tenant, &hash(&provider.name)).await? {
        let folder = name.rsplit_once('/').map_or("", |(folder, _)| folder).to_owned();
        by_message.entry(folder).or_default().push((name, bytes));
    }
    let messages = by_message.into_values().filter_map(|parts| assemble(provider, parts));
    Ok(messages.filter(|long| is_all || long.due_ms <= now_ms).collect())
}

fn assemble(provider: &SmsProvider, mut objects: Vec<(String, Vec<u8>)>) -> Option<LongMessage> {
    objects.sort();
    let parts: Vec<StoredPart> = objects.iter().filter_map(|(_, bytes)| parse(bytes)).collect();
    let (id, received_at_ms, from, to, _, total, _) = parts.first()?.clone();
    let units_of = |number| parts.iter().find(|part| part.4 == number).map(|part| part.6.clone());

    let message = SmsInbound {
        provider: Some(provider.clone()),
        id,
        received_at_ms,
        from,
        to,
        text: join_parts(total, units_of),
        ..SmsInbound::default()
    };
    let names = objects.into_iter().map(|(name, _)| name).collect();
    let due_ms = if parts.len() < usize::from(total) {
        received_at_ms + REASSEMBLY_MS
    } else if parts.iter().any(|(_, at_ms, ..)| at_ms + REORDERING_MS_MAX < received_at_ms) {
        received_at_ms + REPLACEMENT_WAIT_MS
    } else {
        0
    };
    Some(LongMessage { message, names, due_ms })
}

fn folder_of(message: &SmsInbound, InboundPart { reference, total, .. }: &InboundPart) -> String {
    let provider = message.provider.as_ref().map_or("", |provider| &provider.name);
    format!("{}/{}", hash(provider), hash(&format!("{}/{reference}/{total}", message.from)))
}

fn parse(bytes: &[u8]) -> Option<StoredPart> {
    serde_json::from_slice(bytes).ok()
}

fn hash(text: &str) -> String {
    Sha256::digest(text)[..12].iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use history_db::testing::{MemoryObjects, TestDatabase};

    use super::*;

    #[tokio::test]
    async fn reused_reference_neither_loses_nor_mixes_text() -> Result<(), Error> {
        let database = TestDatabase::sqlite();
        let store = MessageStore::new(database.open(), Arc::new(MemoryObjects::default()));
        let message = SmsInbound::default();
        for (parts, gap_ms, expected) in [
            ("A1 A1 A2 B2 B1", 100, "A1A2 B1B2"),
            ("A1 B1 B2", 100, "A1… B1B2"),
            ("A2 B2 B1", 100, "…A2 B1B2"),
            ("A1 A2 A2 B1 B2", 3_000, "A1A2 …A2 B1B2"),
            ("A2 A1", 3_000, "A1A2"),
        ] {
            let tenant = TenantName::DEFAULT;
            let (mut texts, mut now_ms) = (Vec::new(), 0);
            let mut route = async |long: Option<LongMessage>| {
                let Some(long) = long else { return Ok(()) };
                texts.push(long.message.text.clone());
                long.delete(&store, tenant).await
            };
            for text in parts.split(' ') {
                let (number, units) = (text.as_bytes()[1] - b'0', text.encode_utf16().collect());
                let part = InboundPart { reference: 7, total: 2, number, units };
                now_ms += gap_ms;
                route(displaced_by(&store, tenant, &message, &part).await?).await?;
                route(add(&store, tenant, &message, &part, now_ms).await?).await?;
            }
            let later_ms = now_ms + REPLACEMENT_WAIT_MS;
            route(overdue(&store, tenant, &SmsProvider::default(), false, later_ms).await?.pop())
                .await?;
            assert_eq!(texts.join(" "), expected, "{parts}");
        }
        Ok(())
    }
}
