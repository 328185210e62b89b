//! Combines the chunks of a tenant's captures into shared objects (ADR 0110). This module performs no
//! I/O.
//!
//! The captures of an upload group cut their chunks at the same moment, so no chunk waits for another.
//! A capture's chunks go into shared objects only after the store has confirmed its slice key. Workers
//! rely on that: they delete a shared object when none of its recordings has a folder of chunks.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use media::RecordingId;
use proto::v1::RecordingSlice;
use recording::{CHUNK_MS, SharedObjectBuilder, SharedObjectName, SliceKey, SliceKeyName};

use super::chunk_queue::EncryptedChunk;

/// The most captures in a group. Their shared object has about 5.5 MB with G.711.
const MEMBERS_MAX: usize = 200;
/// The fewest captures that share objects. A capture that is alone would gain nothing from a key.
const MEMBERS_MIN: usize = 2;

/// Identifies a capture. A recording that leaves this gateway and returns gets a new number.
pub(super) type CaptureId = (RecordingId, u64);

/// The upload groups of all tenants.
#[derive(Default)]
pub(super) struct UploadGroups {
    /// Each tenant's groups, oldest first.
    groups: HashMap<u32, Vec<UploadGroup>>,
    members: HashMap<CaptureId, Member>,
    /// The objects that are being filled, by the ID of their group.
    open: HashMap<u64, OpenObject>,
    full: Vec<OpenObject>,
}

/// A shared object on its way to the store, with its chunks in the form that the spool takes.
pub(super) struct SharedObject {
    pub(super) name: SharedObjectName,
    pub(super) object: Bytes,
    pub(super) chunks: Vec<(CaptureId, EncryptedChunk)>,
}

struct UploadGroup {
    next_object: SharedObjectName,
    /// One of the times at which the members cut their chunks.
    cut_ms: u64,
    members: HashSet<CaptureId>,
}

struct Member {
    group: u64,
    key: Option<(SliceKeyName, SliceKey)>,
    state: KeyState,
    /// The capture's slices, including those whose upload has failed or is in progress.
    slices: Vec<RecordingSlice>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyState {
    Unwritten { due_ms: u64 },
    Writing,
    Stored,
}

struct OpenObject {
    builder: SharedObjectBuilder,
    chunks: Vec<(CaptureId, EncryptedChunk)>,
}

impl UploadGroups {
    /// Adds a capture to its tenant's oldest group with room, so that newer groups empty when the
    /// load falls. `cut_ms` is the capture's next cut. Returns a time at which the group cuts, or
    /// `None` if the capture has joined before.
    pub(super) fn join(&mut self, id: CaptureId, cut_ms: u64) -> Option<u64> {
        if self.members.contains_key(&id) {
            return None;
        }

        let tenant = id.0.tenant;
        let groups = self.groups.entry(tenant).or_default();
        if groups.iter().all(|group| group.members.len() >= MEMBERS_MAX) {
            // Without random bytes, no chunk can be encrypted either, and that is logged.
            let next_object = SharedObjectName { tenant, group: getrandom::u64().ok()?, number: 0 };
            groups.push(UploadGroup { next_object, cut_ms, members: HashSet::new() });
        }
        let group = groups.iter_mut().find(|group| group.members.len() < MEMBERS_MAX)?;
        group.members.insert(id);

        let state = KeyState::Unwritten { due_ms: 0 };
        let member =
            Member { group: group.next_object.group, key: None, state, slices: Vec::new() };
        self.members.insert(id, member);
        Some(group.cut_ms)
    }

    /// Forgets a capture that has nothing more to send.
    pub(super) fn remove(&mut self, id: CaptureId) {
        self.members.remove(&id);
        self.free_place(id);
    }

    /// Returns the name and the contents of a capture's slice key, if it should be written now.
    /// `capture` is the ID in the names of its chunks. The outcome must be passed to
    /// [`Self::on_key_upload`].
    pub(super) fn key_to_upload(
        &mut self,
        id: CaptureId,
        capture: u64,
        now_ms: u64,
    ) -> Option<(SliceKeyName, Bytes)> {
        let member = self.members.get_mut(&id)?;
        if !matches!(member.state, KeyState::Unwritten { due_ms } if due_ms <= now_ms) {
            return None;
        }
        let next_object = sharing_group(&mut self.groups, id, member.group)?.next_object;
        let first_object = self.open.get(&member.group).map_or(next_object, |it| it.builder.name());

        // A retry writes the same key, because the failed request may still take effect.
        if member.key.is_none() {
            let name = SliceKeyName { recording: id.0.recording, capture, first_object };
            member.key = Some((name, SliceKey::generate().ok()?));
        }
        member.state = KeyState::Writing;
        member.key.as_ref().map(|(name, key)| (*name, Bytes::copy_from_slice(key.as_bytes())))
    }

    pub(super) fn on_key_upload(&mut self, id: CaptureId, is_stored: bool, now_ms: u64) {
        let Some(member) = self.members.get_mut(&id) else { return };
        debug_assert!(member.state == KeyState::Writing);
        member.state = match is_stored {
            true => KeyState::Stored,
            false => KeyState::Unwritten { due_ms: now_ms + CHUNK_MS },
        };
    }

    /// Returns the slices that a capture's last chunk must list.
    pub(super) fn slices(&self, id: CaptureId) -> &[RecordingSlice] {
        self.members.get(&id).map_or(&[], |member| &member.slices)
    }

    /// Puts a chunk into its group's object, or returns it if it needs an object of its own. The last
    /// chunk always does, because workers find the slices through it.
    pub(super) fn add(&mut self, id: CaptureId, chunk: EncryptedChunk) -> Option<EncryptedChunk> {
        let Some(Member { group, key: Some((key_name, key)), state: KeyState::Stored, slices }) =
            self.members.get_mut(&id)
        else {
            return Some(chunk);
        };
        let Some(group) = sharing_group(&mut self.groups, id, *group).filter(|_| !chunk.is_last)
        else {
            return Some(chunk);
        };
        let group_id = group.next_object.group;

        if self.open.get(&group_id).is_some_and(|it| !it.builder.has_room_for(&chunk.object)) {
            self.full.extend(self.open.remove(&group_id));
        }
        let name = self.open.get(&group_id).map_or(group.next_object, |it| it.builder.name());
        if !key_name.covers(&name) {
            self.free_place(id);
            return Some(chunk);
        }

        let object = self.open.entry(group_id).or_insert_with(|| {
            group.next_object.number += 1;
            OpenObject { builder: SharedObjectBuilder::new(name), chunks: Vec::new() }
        });
        slices.push(object.builder.push(key, &chunk.name, &chunk.object));
        object.chunks.push((id, chunk));
        None
    }

    /// Finishes the objects that have received chunks since the previous call.
    pub(super) fn take_objects(&mut self) -> Vec<SharedObject> {
        let objects = self.full.drain(..).chain(self.open.drain().map(|(_, object)| object));
        let finish = |OpenObject { builder, chunks }| SharedObject {
            name: builder.name(),
            object: builder.finish().into(),
            chunks,
        };
        objects.map(finish).collect()
    }

    fn free_place(&mut self, id: CaptureId) {
        let Some(groups) = self.groups.get_mut(&id.0.tenant) else { return };
        groups.retain_mut(|group| {
            group.members.remove(&id);
            !group.members.is_empty()
        });
    }
}

/// Returns a capture's group, if the capture still has its place and others to share objects with.
fn sharing_group(
    groups: &mut HashMap<u32, Vec<UploadGroup>>,
    id: CaptureId,
    group: u64,
) -> Option<&mut UploadGroup> {
    let group =
        groups.get_mut(&id.0.tenant)?.iter_mut().find(|it| it.next_object.group == group)?;
    (group.members.len() >= MEMBERS_MIN && group.members.contains(&id)).then_some(group)
}

#[cfg(test)]
mod tests {
    use recording::{ChunkName, SHARED_OBJECT_BYTES_MAX, parse_slice_table};

    use super::*;

    fn id(tenant: u32, recording: u64) -> CaptureId {
        (RecordingId { tenant, recording }, 0)
    }

    fn chunk(id: CaptureId, sequence: u32, bytes: usize) -> EncryptedChunk {
        let RecordingId { tenant, recording } = id.0;
        let name = ChunkName { tenant, recording, from_ms: 0, capture: 0, sequence };
        let object = vec![0; bytes].into();
        EncryptedChunk { name, object, until_ms: 1, is_last: false, dropped: Vec::new() }
    }

    /// Stores a capture's key if it asks for that, and returns the number of writes.
    fn store_key(groups: &mut UploadGroups, id: CaptureId) -> usize {
        let key = groups.key_to_upload(id, 0, 0);
        key.map_or(0, |_| {
            groups.on_key_upload(id, true, 0);
            1
        })
    }

    fn groups_with(ids: &[CaptureId]) -> UploadGroups {
        let mut groups = UploadGroups::default();
        ids.iter().for_each(|id| assert!(groups.join(*id, 0).is_some()));
        ids.iter().for_each(|id| assert_eq!(store_key(&mut groups, *id), 1));
        groups
    }

    #[test]
    fn capture_shares_only_within_its_tenant_and_after_its_key_is_stored() {
        let (mut groups, first, second) = (UploadGroups::default(), id(1, 1), id(1, 2));
        assert_eq!((groups.join(first, 10), groups.join(id(2, 1), 20)), (Some(10), Some(20)));
        assert!(groups.key_to_upload(first, 0, 0).is_none());
        assert_eq!((groups.join(second, 30), groups.join(second, 30)), (Some(10), None));

        let key = groups.key_to_upload(first, 0, 0).unwrap();
        assert!(groups.add(first, chunk(first, 0, 9)).is_some());
        groups.on_key_upload(first, false, 0);
        assert!(groups.add(first, chunk(first, 1, 9)).is_some());
        assert!(groups.key_to_upload(first, 0, CHUNK_MS - 1).is_none());
        assert_eq!(groups.key_to_upload(first, 0, CHUNK_MS), Some(key));
        groups.on_key_upload(first, true, CHUNK_MS);
        assert!(groups.add(first, chunk(first, 2, 9)).is_none());
        assert!(
            groups.add(first, EncryptedChunk { is_last: true, ..chunk(first, 3, 9) }).is_some()
        );

        let [shared] = &groups.take_objects()[..] else { panic!("there is one object") };
        assert_eq!(parse_slice_table(&shared.name, &shared.object).unwrap(), groups.slices(first));
        [first, second, id(2, 1)].into_iter().for_each(|id| groups.remove(id));
        assert!(groups.members.is_empty() && groups.groups.values().all(Vec::is_empty));
    }

    #[test]
    fn large_chunks_are_spread_over_several_objects() {
        let ids = [id(1, 1), id(1, 2), id(1, 3)];
        let mut groups = groups_with(&ids);
        assert!(ids.iter().all(|id| groups.add(*id, chunk(*id, 0, 3 << 20)).is_none()));

        let objects = groups.take_objects();
        let contents: Vec<_> = objects.iter().map(|it| (it.name.number, it.chunks.len())).collect();
        assert_eq!(contents, [(0, 2), (1, 1)]);
        assert!(objects.iter().all(|it| it.object.len() <= SHARED_OBJECT_BYTES_MAX));
    }

    #[test]
    fn long_call_stops_sharing_after_an_hour_and_still_lists_its_slices() {
        let long = id(1, 1);
        let mut groups = groups_with(&[long, id(1, 2)]);
        let hour = (3_600_000 / CHUNK_MS) as u32;
        for sequence in 0..hour + 2 {
            assert_eq!(groups.add(long, chunk(long, sequence, 9)).is_none(), sequence < hour);
            groups.take_objects();
        }
        assert_eq!(groups.slices(long).len(), hour as usize);
    }

    #[test]
    fn four_hundred_calls_write_fewer_than_two_objects_per_call_and_minute() {
        const CHUNKS: u32 = (180_000 / CHUNK_MS) as u32;
        let (mut groups, mut rng) = (UploadGroups::default(), fastrand::Rng::with_seed(1));
        // Each line starts a new call when one ends. The first calls have begun at random times.
        let mut lines: Vec<_> = (0..400).map(|n| (id(1, n), rng.u32(..CHUNKS))).collect();
        let mut writes = 0;
        for step in 0..2 * CHUNKS {
            writes = if step == CHUNKS { 0 } else { writes };
            for (call, sequence) in &mut lines {
                groups.join(*call, 0);
                writes += store_key(&mut groups, *call);
                let is_last = *sequence + 1 == CHUNKS;
                let next = EncryptedChunk { is_last, ..chunk(*call, *sequence, 9) };
                writes += usize::from(groups.add(*call, next).is_some());
                *sequence = (*sequence + 1) % CHUNKS;
                if is_last {
                    // A worker writes the file and its manifest.
                    writes += 2;
                    groups.remove(*call);
                    call.0.recording += 400;
                }
            }
            writes += groups.take_objects().len();
        }
        assert_eq!(writes, 400 * 4 + 2 * CHUNKS as usize);
        assert!(writes <= 2 * 400 * 3);
    }
}
