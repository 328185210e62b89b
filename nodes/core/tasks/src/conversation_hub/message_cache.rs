//! The latest messages of the active conversations, from which nearly all long polls are answered.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use prost::Message as _;
use proto::v1::{
    ApplyConversationUpdates, Conversation, ConversationMessage, ConversationNoteEvent,
    ConversationUpdateKind, MessageDelivery, MessageDeliveryState,
};
use tokio::time::Instant;

/// The number of messages that are kept of each conversation.
pub(super) const RECENT_MESSAGES: u32 = 10;
const BYTES_MAX: usize = 32 << 20;
/// How long a conversation stays after its last change. Retention does not tell the hub what it deletes.
const LIFETIME: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct MessageCache {
    entries: HashMap<u64, Entry>,
    oldest_first: BTreeSet<(Instant, u64)>,
    bytes: usize,
    /// The position in the message journal up to which the cache has seen every change.
    position: Option<u64>,
    /// Counts the erasures and resets, which make the database reads that are in progress unusable.
    generation: u64,
}

struct Entry {
    /// The conversation without its messages.
    header: Conversation,
    messages: BTreeMap<u32, ConversationMessage>,
    changed_at: Instant,
}

impl MessageCache {
    /// Applies a range of the journal. Returns false if it had to be emptied first, because another
    /// leader has applied a range in between.
    pub(super) fn apply(
        &mut self,
        range: &ApplyConversationUpdates,
        changed: Vec<Conversation>,
    ) -> bool {
        let is_complete = self.position.is_none_or(|position| range.after <= position);
        if !is_complete {
            *self = Self { generation: self.generation + 1, ..Self::default() };
        }
        self.position = Some(range.position);

        for conversation in changed {
            let is_removal =
                |it: &ConversationMessage| it.event() == ConversationNoteEvent::ContentRemoved;
            if conversation.messages.iter().any(is_removal) {
                self.remove(conversation.id);
                self.generation += 1;
            }
            self.merge(conversation, true);
        }
        for update in &range.updates {
            if update.kind() == ConversationUpdateKind::Erased {
                self.remove(update.conversation);
                self.generation += 1;
            }
        }
        self.evict();
        is_complete
    }

    /// Returns the value to pass to [`Self::fill`]. Take it before the database is read.
    pub(super) const fn generation(&self) -> u64 {
        self.generation
    }

    /// Adds what has been read from the database, unless an erasure may have overtaken the read.
    pub(super) fn fill(&mut self, generation: u64, conversation: Conversation) {
        if generation == self.generation {
            self.merge(conversation, false);
            self.evict();
        }
    }

    /// Returns a conversation with all its messages after a number, if the cache has them all. The
    /// conversation is known to have at least `last` messages.
    pub(super) fn read(&self, id: u64, after: u32, last: u32) -> Option<Conversation> {
        let entry = self.entries.get(&id)?;
        let last = last.max(entry.header.last_message);
        let messages = (after..last).map(|before| entry.messages.get(&(before + 1)).cloned());
        Some(Conversation { messages: messages.collect::<Option<_>>()?, ..entry.header.clone() })
    }

    /// Returns the delivery states of a conversation's recent replies.
    pub(super) fn deliveries(&self, id: u64) -> Vec<MessageDelivery> {
        let messages = self.entries.get(&id).into_iter().flat_map(|entry| entry.messages.values());
        let sent = messages.filter(|it| it.delivery() != MessageDeliveryState::Unspecified);
        sent.map(|message| MessageDelivery {
            number: message.number,
            delivery: message.delivery,
            delivery_error: message.delivery_error.clone(),
        })
        .collect()
    }

    /// A change from the journal replaces a cached message. A database read may be older, so it does not.
    fn merge(&mut self, mut conversation: Conversation, is_change: bool) {
        let (id, added) = (conversation.id, std::mem::take(&mut conversation.messages));
        let (header, mut messages) = match self.remove(id) {
            Some(old) if old.header.last_message > conversation.last_message => {
                (old.header, old.messages)
            }
            Some(old) => (conversation, old.messages),
            None => (conversation, BTreeMap::new()),
        };
        for message in added {
            if is_change || !messages.contains_key(&message.number) {
                messages.insert(message.number, message);
            }
        }
        messages.retain(|number, _| header.last_message.saturating_sub(*number) < RECENT_MESSAGES);

        let entry = Entry { header, messages, changed_at: Instant::now() };
        self.bytes += entry.bytes();
        self.oldest_first.insert((entry.changed_at, id));
        self.entries.insert(id, entry);
    }

    fn remove(&mut self, id: u64) -> Option<Entry> {
        let entry = self.entries.remove(&id)?;
        self.bytes -= entry.bytes();
        self.oldest_first.remove(&(entry.changed_at, id));
        Some(entry)
    }

    fn evict(&mut self) {
        while let Some(&(changed_at, id)) = self.oldest_first.first()
            && (self.bytes > BYTES_MAX || changed_at.elapsed() >= LIFETIME)
        {
            self.remove(id);
        }
    }
}

impl Entry {
    fn bytes(&self) -> usize {
        let message =
            |it: &ConversationMessage| size_of::<ConversationMessage>() + it.encoded_len();
        size_of::<Self>()
            + self.header.encoded_len()
            + self.messages.values().map(message).sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use proto::v1::ConversationUpdate;

    use super::*;

    fn conversation(id: u64, numbers: RangeInclusive<u32>) -> Conversation {
        let last_message = *numbers.end();
        let message = |number| ConversationMessage { number, ..ConversationMessage::default() };
        let messages = numbers.map(message).collect();
        Conversation { id, last_message, messages, ..Conversation::default() }
    }

    fn range(after: u64) -> ApplyConversationUpdates {
        ApplyConversationUpdates { after, position: after + 1, updates: Vec::new() }
    }

    fn numbers(cache: &MessageCache, after: u32, last: u32) -> Option<Vec<u32>> {
        Some(cache.read(1, after, last)?.messages.iter().map(|it| it.number).collect())
    }

    #[test]
    fn reader_gets_every_message_or_must_ask_the_database() {
        let mut cache = MessageCache::default();
        assert_eq!(numbers(&cache, 0, 0), None);
        cache.apply(&range(0), vec![conversation(1, 5..=6)]);
        assert_eq!(numbers(&cache, 4, 6), Some(vec![5, 6]));
        assert_eq!(numbers(&cache, 6, 6), Some(vec![]));
        assert_eq!(numbers(&cache, u32::MAX, 6), Some(vec![]));
        assert_eq!(numbers(&cache, 3, 6), None);
        assert_eq!(numbers(&cache, 6, 7), None);

        // A slow read of the database does not take the conversation back in time.
        cache.fill(cache.generation(), conversation(1, 1..=4));
        assert_eq!(numbers(&cache, 2, 0), Some(vec![3, 4, 5, 6]));

        cache.apply(&range(1), vec![conversation(1, 7..=13)]);
        assert_eq!(numbers(&cache, 2, 0), None);
        assert_eq!(numbers(&cache, 3, 0), Some((4..=13).collect()));
    }

    #[test]
    fn slow_read_does_not_undo_a_delivery() {
        let (mut cache, mut sent) = (MessageCache::default(), conversation(1, 1..=1));
        let mut queued = sent.clone();
        queued.messages[0].set_delivery(MessageDeliveryState::Queued);
        sent.messages[0].set_delivery(MessageDeliveryState::Sent);
        cache.apply(&range(0), vec![queued.clone()]);
        cache.apply(&range(1), vec![sent]);
        cache.fill(cache.generation(), queued);
        assert_eq!(cache.deliveries(1)[0].delivery(), MessageDeliveryState::Sent);
    }

    #[test]
    fn erased_conversation_does_not_return_with_a_slow_read() {
        let mut cache = MessageCache::default();
        cache.apply(&range(0), vec![conversation(1, 1..=2)]);
        let (generation, mut erasure) = (cache.generation(), range(1));
        let kind = ConversationUpdateKind::Erased.into();
        erasure.updates.push(ConversationUpdate { conversation: 1, kind, ..Default::default() });
        cache.apply(&erasure, Vec::new());
        cache.fill(generation, conversation(1, 1..=2));
        assert_eq!((numbers(&cache, 0, 0), cache.bytes), (None, 0));
    }

    #[test]
    fn missed_range_empties_the_cache() {
        let mut cache = MessageCache::default();
        assert!(cache.apply(&range(7), vec![conversation(1, 1..=2)]));
        assert!(cache.apply(&range(7), Vec::new()), "the shard has not taken the range yet");
        assert!(!cache.apply(&range(9), Vec::new()));
        assert_eq!(numbers(&cache, 0, 0), None);
    }

    #[tokio::test(start_paused = true)]
    async fn cache_is_bounded_in_size_and_age() {
        let mut cache = MessageCache::default();
        for id in 1..=40 {
            let mut large = conversation(id, 1..=1);
            large.messages[0].text = "x".repeat(1 << 20);
            cache.apply(&range(id), vec![large]);
        }
        assert_eq!((cache.entries.len(), numbers(&cache, 0, 0)), (31, None));

        tokio::time::advance(LIFETIME).await;
        cache.apply(&range(41), Vec::new());
        assert_eq!((cache.entries.len(), cache.oldest_first.len(), cache.bytes), (0, 0, 0));
    }
}
