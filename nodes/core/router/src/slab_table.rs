//! A slab that stores rows under dense integer keys. The router keeps its agents and queues in
//! slabs, and a client can keep its work items in one. A replica restored from a snapshot allocates
//! keys in the same order as the others.
//!
//! A table can be frozen for an incremental snapshot: its rows at that moment can be read in
//! batches while the table keeps changing. A row is copied only if it is modified before it has
//! been read.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::ops::{Index, IndexMut};

/// A typed index into a [`SlabTable`], such as the key of an agent.
pub trait SlabKey: Copy {
    /// Returns the key of the row in this slot.
    fn from_slot(slot: u32) -> Self;
    /// Returns the row's position in its table.
    fn slot(self) -> u32;
}

/// A slab of rows. Inserts always take the lowest free slot, so keys are a deterministic part of
/// the state.
#[derive(Clone, Debug)]
pub struct SlabTable<K, T> {
    rows: Vec<Option<T>>,
    free: BTreeSet<u32>,
    /// Counts the writes to each slot. It is not replicated state, so no decision may depend on it.
    revisions: Vec<u32>,
    freeze: Option<Box<CopyOnWriteView<T>>>,
    key: PhantomData<K>,
}

/// The copy-on-write state that lets a snapshot read a table in batches, as it was when the
/// snapshot began.
#[derive(Clone, Debug)]
struct CopyOnWriteView<T> {
    /// The next table slot that the snapshot will read. The snapshot stops at `end`, because later
    /// slots were added after it began.
    next: u32,
    end: u32,
    /// The original contents of the slots that were modified before the snapshot read them. `None`
    /// marks a slot that was empty.
    originals: BTreeMap<u32, Option<T>>,
}

impl<K: SlabKey, T> Default for SlabTable<K, T> {
    fn default() -> Self {
        SlabTable {
            rows: Vec::new(),
            free: BTreeSet::new(),
            revisions: Vec::new(),
            freeze: None,
            key: PhantomData,
        }
    }
}

impl<K: SlabKey, T> SlabTable<K, T> {
    /// Returns the number of rows.
    pub fn len(&self) -> usize {
        self.rows.len() - self.free.len()
    }

    /// Returns true if the table has no rows.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the number of slots, which is an exclusive upper bound for keys.
    pub fn slots(&self) -> u32 {
        self.rows.len() as u32
    }

    /// Returns a row, or `None` if its slot is empty.
    pub fn get(&self, key: K) -> Option<&T> {
        self.rows.get(key.slot() as usize)?.as_ref()
    }

    /// Returns a number that changes whenever a slot may have been written. Readers that look for
    /// changes use it to skip rows. It differs between replicas, and starts again after a restore.
    pub fn revision(&self, slot: u32) -> u32 {
        self.revisions.get(slot as usize).copied().unwrap_or_default()
    }

    /// Returns the rows in key order.
    pub fn iter(&self) -> impl Iterator<Item = (K, &T)> {
        self.rows
            .iter()
            .enumerate()
            .filter_map(|(slot, row)| Some((K::from_slot(slot as u32), row.as_ref()?)))
    }

    /// Returns a copy of the keys in order, so that a loop over them can change the table.
    pub fn keys(&self) -> Vec<K> {
        self.iter().map(|(key, _)| key).collect()
    }

    /// Builds a table from restored rows. Returns `None` unless their slots are ascending and below
    /// `slots_max`.
    pub fn from_rows(rows: impl IntoIterator<Item = (u32, T)>, slots_max: u32) -> Option<Self> {
        let mut table = Self::default();
        for (slot, row) in rows {
            if slot >= slots_max || (slot as usize) < table.rows.len() {
                return None;
            }
            while table.rows.len() < slot as usize {
                table.free.insert(table.rows.len() as u32);
                table.rows.push(None);
            }
            table.rows.push(Some(row));
        }
        table.revisions.resize(table.rows.len(), 0);
        Some(table)
    }
}

impl<K: SlabKey, T: Clone> SlabTable<K, T> {
    /// Returns a row for modification, or `None` if its slot is empty.
    pub fn get_mut(&mut self, key: K) -> Option<&mut T> {
        self.before_write(key.slot());
        self.rows.get_mut(key.slot() as usize)?.as_mut()
    }

    /// Stores a row in the lowest free slot.
    pub fn insert(&mut self, row: T) -> K {
        match self.free.pop_first() {
            Some(slot) => {
                self.before_write(slot);
                debug_assert!(self.rows[slot as usize].is_none(), "a free slot must be empty");
                self.rows[slot as usize] = Some(row);
                K::from_slot(slot)
            }
            None => {
                self.rows.push(Some(row));
                self.revisions.push(1);
                K::from_slot(self.rows.len() as u32 - 1)
            }
        }
    }

    /// Removes a row, which must exist.
    pub fn remove(&mut self, key: K) -> T {
        self.before_write(key.slot());
        let row = self.rows[key.slot() as usize].take().expect("the row to remove exists");
        self.free.insert(key.slot());
        row
    }

    /// Starts a copy-on-write snapshot of the table's rows, replacing any earlier one. Use
    /// [`SlabTable::read_frozen`] to read it in batches while the table keeps changing.
    pub fn begin_freeze(&mut self) {
        self.freeze = Some(Box::new(CopyOnWriteView {
            next: 0,
            end: self.rows.len() as u32,
            originals: BTreeMap::new(),
        }));
    }

    /// Reads the next batch of the snapshot that [`SlabTable::begin_freeze`] started, and passes
    /// each row to `write` in slot order. A batch covers between 1 and `slots_max` slots, including
    /// empty ones.
    ///
    /// Returns true if more slots remain. Otherwise the snapshot is released.
    pub fn read_frozen(&mut self, slots_max: usize, mut write: impl FnMut(u32, &T)) -> bool {
        let Some(freeze) = &mut self.freeze else { return false };
        let until = freeze
            .end
            .min(freeze.next.saturating_add(u32::try_from(slots_max.max(1)).unwrap_or(u32::MAX)));
        for slot in freeze.next..until {
            let original = freeze.originals.remove(&slot);
            if let Some(row) = original.as_ref().unwrap_or(&self.rows[slot as usize]) {
                write(slot, row);
            }
        }
        freeze.next = until;
        let more = until < freeze.end;
        if !more {
            self.freeze = None;
        }
        more
    }

    /// Counts a write, and copies the slot's row if a snapshot in progress has not read it yet. It
    /// must be called before the slot is modified.
    #[inline]
    fn before_write(&mut self, slot: u32) {
        if let Some(revision) = self.revisions.get_mut(slot as usize) {
            *revision = revision.wrapping_add(1);
        }
        if self.freeze.is_some() {
            self.preserve_row(slot);
        }
    }

    #[cold]
    fn preserve_row(&mut self, slot: u32) {
        let Some(freeze) = &mut self.freeze else { return };
        if (freeze.next..freeze.end).contains(&slot) {
            freeze.originals.entry(slot).or_insert_with(|| self.rows[slot as usize].clone());
        }
    }
}

impl<K: SlabKey, T> Index<K> for SlabTable<K, T> {
    type Output = T;
    fn index(&self, key: K) -> &T {
        self.get(key).expect("the key refers to an existing row")
    }
}

impl<K: SlabKey, T: Clone> IndexMut<K> for SlabTable<K, T> {
    fn index_mut(&mut self, key: K) -> &mut T {
        self.get_mut(key).expect("the key refers to an existing row")
    }
}

#[cfg(test)]
mod tests;
