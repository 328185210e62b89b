//! One tenant's entries and totals, and the marks that say how far back they are complete.

mod reach;

use std::{ops::Bound, sync::Arc};

use api_types::v1::{
    DatabaseRewind, DatabaseSuspension, JournalChange, JournalEntry, JournalHead, JournalTotal,
    ScopedLegalHold, journal_change::Kind,
};

use crate::{REASONS_MAX, position_after_loss};

/// The most changes that are kept. An erasure counts once for each of its calls.
pub(crate) const CHANGES_MAX: usize = if cfg!(test) { 20 } else { 200_000 };
/// The most text messages that are kept. They have their own limit, so that a large SMS campaign
/// does not push out an opt-out.
pub(crate) const MESSAGES_MAX: usize = if cfg!(test) { 10 } else { 100_000 };
/// A page of entries ends when it has this many items.
const PAGE_ITEMS: usize = if cfg!(test) { 3 } else { 1_000 };
/// All tenants together keep at most this many times a tenant's limit, so that the directory's
/// snapshots and backups stay small.
const TENANTS_AT_LIMIT_MAX: usize = 2;
/// A tenant keeps this part of its limit whatever the others use.
const GUARANTEED_PART: usize = if cfg!(test) { 5 } else { 100 };

/// The numbers of items that count towards the two limits.
#[derive(Clone, Copy, Default)]
pub(crate) struct Size {
    changes: usize,
    messages: usize,
}

impl Size {
    pub(crate) const fn plus(self, other: Self) -> Self {
        Self { changes: self.changes + other.changes, messages: self.messages + other.messages }
    }
}

#[derive(Debug, Default, Clone, PartialEq)]
pub(crate) struct TenantJournal {
    head: JournalHead,
    /// The entries that have changes or text messages, by position.
    entries: imbl::OrdMap<u64, Arc<JournalEntry>>,
    changes: EntryQueue,
    messages: EntryQueue,
    /// The hash and the position of each do-not-call change that still has its number.
    numbers: imbl::OrdSet<(Vec<u8>, u64)>,
    totals: imbl::OrdMap<(i32, String), JournalTotal>,
    /// The scoped legal holds that have not been released, by ID. They outlast their entries,
    /// because a database of any age must have them before it repeats an erasure.
    legal_holds: imbl::OrdMap<u64, ScopedLegalHold>,
}

/// The positions of the entries that share a limit, oldest first.
#[derive(Debug, Default, Clone, PartialEq)]
struct EntryQueue {
    positions: imbl::Vector<u64>,
    items: usize,
}

impl TenantJournal {
    pub(crate) const fn head(&self) -> &JournalHead {
        &self.head
    }

    pub(crate) fn totals(&self) -> impl Iterator<Item = &JournalTotal> {
        self.totals.values()
    }

    pub(crate) fn legal_holds(&self) -> Vec<ScopedLegalHold> {
        self.legal_holds.values().cloned().collect()
    }

    pub(crate) fn page_after(&self, after: u64) -> Vec<JournalEntry> {
        let mut page = Vec::new();
        let mut page_items = 0;
        for (_, entry) in self.entries.range((Bound::Excluded(after), Bound::Unbounded)) {
            if page_items >= PAGE_ITEMS {
                break;
            }
            page_items += items(entry);
            page.push(JournalEntry::clone(entry));
        }
        page
    }

    pub(crate) fn append(&mut self, mut entry: JournalEntry) {
        debug_assert_eq!(entry.position, self.head.position + 1);
        // The sender's database had the previous position, so that transaction has committed.
        self.head.confirmed = self.head.position;
        self.head.position = entry.position;
        self.head.entry_id = entry.id;
        if self.head.number_key.is_empty() {
            self.head.number_key = std::mem::take(&mut entry.number_key);
        }
        if entry.has_earlier_data {
            self.mark_incomplete(entry.at_ms);
        }

        for total in std::mem::take(&mut entry.totals) {
            let previous = self.totals.get(&(total.kind, total.subject.clone()));
            let valid_until_ms =
                previous.map_or(0, |it| it.valid_until_ms).max(total.valid_until_ms);
            let (position, at_ms) = (entry.position, entry.at_ms);
            self.insert_total(JournalTotal { position, at_ms, valid_until_ms, ..total });
        }

        for change in &entry.changes {
            match &change.kind {
                Some(Kind::Erasure(erasure)) => {
                    erasure.number_hashes.iter().for_each(|hash| self.erase_number(hash));
                }
                Some(Kind::ScopedHoldCreated(hold)) => {
                    self.legal_holds.insert(hold.id, hold.clone());
                }
                Some(Kind::ScopedHoldReleased(id)) => drop(self.legal_holds.remove(id)),
                _ => {}
            }
        }
        self.insert_entry(entry);
    }

    pub(crate) const fn size(&self) -> Size {
        Size { changes: self.changes.items, messages: self.messages.items }
    }

    /// Returns how much the tenant may keep, given the size of all journals together.
    fn limits(&self, in_cluster: Size) -> Size {
        let limit = |own: usize, all: usize, own_max: usize| {
            (own_max * TENANTS_AT_LIMIT_MAX)
                .saturating_sub(all - own)
                .clamp(own_max / GUARANTEED_PART, own_max)
        };
        Size {
            changes: limit(self.changes.items, in_cluster.changes, CHANGES_MAX),
            messages: limit(self.messages.items, in_cluster.messages, MESSAGES_MAX),
        }
    }

    /// Drops the oldest entries beyond the limits.
    pub(crate) fn trim(&mut self, in_cluster: Size) {
        let limits = self.limits(in_cluster);
        while self.changes.items > limits.changes {
            self.drop_oldest(|journal| &mut journal.changes);
        }
        while self.messages.items > limits.messages {
            self.drop_oldest(|journal| &mut journal.messages);
        }
    }

    pub(crate) fn confirm(&mut self, position: u64) {
        self.head.confirmed = self.head.confirmed.max(position.min(self.head.position));
    }

    /// Moves the head to the position of a database that is ahead of it, which happens when the
    /// cluster has lost its own state.
    pub(crate) fn adopt(&mut self, position: u64, number_key: Vec<u8>, now_ms: u64) {
        if self.head.number_key.is_empty() {
            self.head.number_key = number_key;
        }
        if position > self.head.position {
            self.jump_to(position, now_ms);
        }
    }

    pub(crate) fn continue_after_restore(&mut self, now_ms: u64) {
        self.jump_to(position_after_loss(now_ms).max(self.head.position + 1), now_ms);
    }

    pub(crate) fn suspend(&mut self, rewind: &DatabaseRewind) {
        for reason in &rewind.suspension_reasons {
            let suspension = self.head.suspension.get_or_insert_with(|| DatabaseSuspension {
                tenant: rewind.tenant.clone(),
                since_ms: rewind.at_ms,
                reasons: Vec::new(),
            });
            if suspension.reasons.len() < REASONS_MAX && !suspension.reasons.contains(reason) {
                suspension.reasons.push(reason.clone());
            }
        }
    }

    pub(crate) fn resume(&mut self) {
        self.head.suspension = None;
    }

    /// Drops the entries and the totals from before a time.
    pub(crate) fn expire(&mut self, before_ms: u64) {
        while let Some((position, entry)) = self.entries.get_min()
            && entry.at_ms < before_ms
        {
            if self.changes.positions.front() == Some(position) {
                self.drop_oldest(|journal| &mut journal.changes);
            } else {
                self.drop_oldest(|journal| &mut journal.messages);
            }
        }

        let old = self.totals.iter().filter(|(_, total)| total.at_ms < before_ms);
        let old: Vec<_> = old.map(|(key, total)| (key.clone(), total.position)).collect();
        for (key, position) in old {
            self.totals.remove(&key);
            self.head.changes_complete_after = self.head.changes_complete_after.max(position);
        }
    }

    /// Adds a part of a snapshot.
    pub(crate) fn restore(
        &mut self,
        head: Option<JournalHead>,
        totals: Vec<JournalTotal>,
        legal_holds: Vec<ScopedLegalHold>,
        entries: Vec<JournalEntry>,
    ) {
        if let Some(head) = head {
            self.head = head;
        }
        totals.into_iter().for_each(|total| self.insert_total(total));
        self.legal_holds.extend(legal_holds.into_iter().map(|hold| (hold.id, hold)));
        entries.into_iter().for_each(|entry| self.insert_entry(entry));
    }

    fn jump_to(&mut self, position: u64, now_ms: u64) {
        self.head.position = position;
        self.head.confirmed = position;
        self.head.entry_id = 0;
        self.head.restored_position = position;
        self.mark_incomplete(now_ms);
    }

    /// Records that the journal lacks some of what has happened up to its head.
    fn mark_incomplete(&mut self, now_ms: u64) {
        self.head.changes_complete_after = self.head.position;
        self.head.messages_complete_after = self.head.position;
        self.head.messages_unknown_until_ms = now_ms;
    }

    fn insert_total(&mut self, total: JournalTotal) {
        self.totals.insert((total.kind, total.subject.clone()), total);
    }

    fn insert_entry(&mut self, entry: JournalEntry) {
        let queue = match (entry.changes.is_empty(), entry.messages.is_empty()) {
            (true, true) => return,
            (true, false) => &mut self.messages,
            (false, _) => &mut self.changes,
        };
        queue.positions.push_back(entry.position);
        queue.items += items(&entry);
        self.numbers.extend(number_keys(&entry));
        self.entries.insert(entry.position, Arc::new(entry));
    }

    fn drop_oldest(&mut self, queue: fn(&mut Self) -> &mut EntryQueue) {
        let position = queue(self).positions.pop_front().expect("the queue has an entry");
        let entry = self.entries.remove(&position).expect("each queued position has its entry");
        queue(self).items -= items(&entry);
        for key in number_keys(&entry) {
            self.numbers.remove(&key);
        }

        let head = &mut self.head;
        if !entry.changes.is_empty() {
            head.changes_complete_after = head.changes_complete_after.max(position);
        }
        if !entry.messages.is_empty() {
            head.messages_complete_after = head.messages_complete_after.max(position);
            head.messages_unknown_until_ms = head.messages_unknown_until_ms.max(entry.at_ms);
        }
    }

    /// Leaves only the hash of a number in its do-not-call changes.
    fn erase_number(&mut self, hash: &[u8]) {
        let range = (hash.to_vec(), 0)..=(hash.to_vec(), u64::MAX);
        for key in self.numbers.range(range).cloned().collect::<Vec<_>>() {
            self.numbers.remove(&key);
            let Some(entry) = self.entries.get_mut(&key.1) else { continue };
            for change in &mut Arc::make_mut(entry).changes {
                if let Some(Kind::DoNotCall(listing)) = &mut change.kind
                    && listing.number_hash == hash
                {
                    listing.number.clear();
                    listing.reason.clear();
                }
            }
        }
    }
}

/// Returns how much of a limit an entry uses.
fn items(entry: &JournalEntry) -> usize {
    let weight = |change: &JournalChange| match &change.kind {
        Some(Kind::Erasure(erasure)) => (erasure.calls.len() + erasure.mentions.len()).max(1),
        _ => 1,
    };
    entry.changes.iter().map(weight).sum::<usize>() + entry.messages.len()
}

/// Returns an entry's keys in `TenantJournal::numbers`.
fn number_keys(entry: &JournalEntry) -> impl Iterator<Item = (Vec<u8>, u64)> {
    entry.changes.iter().filter_map(|change| match &change.kind {
        Some(Kind::DoNotCall(listing)) if !listing.number.is_empty() => {
            Some((listing.number_hash.clone(), entry.position))
        }
        _ => None,
    })
}
