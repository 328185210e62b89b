//! Adapts the cluster directory (shard 0) to Raft's state machine interface. Large log entries and
//! snapshots are processed in small batches, so that they do not block the actor.

use proto::v1::{DirectoryEntry, Rejection, directory_entry};

use super::{
    Directory,
    directory_snapshot::DirectorySnapshotWriter,
    staged_config_change::{DOCUMENTS_PER_SLICE, StagedConfigChange},
};

/// The cluster directory as a Raft state machine, together with any large log entry or snapshot
/// that is being processed in batches.
#[derive(Debug, Default)]
pub struct DirectoryStateMachine {
    state: Directory,
    /// The next log entry to apply, with its index and, for a configuration change, the partly
    /// computed result.
    next: Option<(u64, DirectoryEntry, Option<StagedConfigChange>)>,
    snapshot_writer: Option<DirectorySnapshotWriter>,
}

impl DirectoryStateMachine {
    /// Returns the directory's replicated state.
    #[must_use]
    pub const fn state(&self) -> &Directory {
        &self.state
    }

    /// Performs one bounded step of the work needed to apply the log entry at `index`, without
    /// changing the directory. Call it until it returns true, and then apply the entry. `decode` is
    /// called only in the first step.
    pub(crate) fn prepare(&mut self, index: u64, decode: impl FnOnce() -> DirectoryEntry) -> bool {
        let next = match self.next.take().filter(|(known, ..)| *known == index) {
            Some(next) => next,
            None => {
                let mut entry = decode();
                let staged = match &mut entry.kind {
                    Some(directory_entry::Kind::PutDocuments(put)) => {
                        self.state.stage_change(entry.id.as_ref(), put)
                    }
                    Some(directory_entry::Kind::ChangeIdempotencyRecord(change)) => {
                        self.state.stage_idempotent_change(entry.id.as_ref(), change)
                    }
                    _ => None,
                };
                (index, entry, staged)
            }
        };
        let (.., staged) = self.next.insert(next);
        staged.as_mut().is_none_or(|staged| staged.advance(DOCUMENTS_PER_SLICE))
    }

    /// Applies a log entry, using the work that `prepare` has already done for it, if any.
    pub(crate) fn apply(
        &mut self,
        index: u64,
        decode: impl FnOnce() -> DirectoryEntry,
    ) -> (u64, Result<(), Rejection>) {
        let (_, entry, staged) = self
            .next
            .take()
            .filter(|(known, ..)| *known == index)
            .unwrap_or_else(|| (index, decode(), None));
        let id = entry.id.as_ref().map_or(0, |id| id.number);
        (id, self.state.apply_staged(entry, staged))
    }

    pub(crate) fn begin_save(&mut self) {
        self.snapshot_writer = Some(self.state.begin_save());
    }

    pub(crate) fn save_slice(&mut self) -> Option<Vec<u8>> {
        let saved = self.snapshot_writer.as_mut()?.write_slice()?;
        self.snapshot_writer = None;
        Some(saved)
    }

    pub(crate) fn restore(&mut self, data: &[u8]) -> Result<(), prost::DecodeError> {
        *self = Self { state: Directory::restore(data)?, ..Self::default() };
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{CommandId, Document, DocumentKey, PutDocuments};

    use super::*;
    use crate::directory::tests::{at_cluster_version, in_tenant, number, put, tenant};

    const MANY: usize = 3 * DOCUMENTS_PER_SLICE + 7;

    fn bootstrapped() -> DirectoryStateMachine {
        let mut machine = DirectoryStateMachine {
            state: at_cluster_version(4),
            ..DirectoryStateMachine::default()
        };
        machine
            .apply(2, || put(1, vec![number("old"), number("5"), tenant("acme", "")]))
            .1
            .expect("the write is accepted");
        machine
    }

    /// Returns a large change that adds, replaces and removes documents of several tenants.
    fn large_change() -> DirectoryEntry {
        let upserts = (0..MANY).map(|name| match name % 1_000 {
            77 => in_tenant("acme", number(&name.to_string())),
            78 => tenant(&format!("t{name}"), ""),
            _ => number(&name.to_string()),
        });
        let removals = vec![DocumentKey {
            kind: "Number".into(),
            name: "old".into(),
            ..DocumentKey::default()
        }];
        let put = PutDocuments {
            base_version: 2,
            upserts: upserts.collect(),
            removals,
            ..PutDocuments::default()
        };
        let id = Some(CommandId { sender: 3, number: 9 });
        DirectoryEntry { at_ms: 9, id, kind: Some(directory_entry::Kind::PutDocuments(put)) }
    }

    #[test]
    fn sliced_change_is_atomic_and_matches_direct_apply() {
        let (mut direct, mut sliced) = (bootstrapped(), bootstrapped());
        assert_eq!(direct.apply(3, large_change), (9, Ok(())));
        let mut slices = 1;
        while !sliced.prepare(3, large_change) {
            assert_eq!(sliced.state, bootstrapped().state);
            slices += 1;
        }
        assert_eq!(slices, MANY.div_ceil(DOCUMENTS_PER_SLICE));
        assert_eq!(
            sliced.apply(3, || unreachable!("a prepared entry is not decoded again")),
            (9, Ok(()))
        );
        assert_eq!(sliced.state, direct.state);
        assert_eq!(sliced.state.save(), direct.state.save());
        assert_eq!(sliced.state.view(&[]), direct.state.view(&[]));
        assert_eq!(sliced.state.revision(), direct.state.revision());
    }

    #[test]
    fn rejected_change_is_not_staged_and_restore_discards_staging() {
        let mut machine = bootstrapped();
        assert!(machine.prepare(3, || put(1, Vec::new())), "a stale change needs no preparation");
        machine
            .apply(3, || unreachable!("a prepared entry is not decoded again"))
            .1
            .expect_err("the stale entry is rejected");
        assert!(!machine.prepare(4, large_change));
        let saved = bootstrapped().state.save();
        machine.restore(&saved).expect("the snapshot is restored");
        let other = || put(2, vec![number("6")]);
        machine.apply(4, other).1.expect("the write is accepted");
        let mut expected = bootstrapped();
        expected.apply(4, other).1.expect("the write is accepted");
        assert_eq!(machine.state, expected.state);
    }

    #[test]
    fn sliced_snapshot_captures_the_state_at_its_start() {
        let mut machine = bootstrapped();
        machine.apply(3, large_change).1.expect("the write is accepted");
        let before: Vec<Document> = machine.state.documents().cloned().collect();
        machine.begin_save();
        let (mut slices, mut saved) = (0, None);
        while saved.is_none() {
            saved = machine.save_slice();
            slices += 1;
            machine
                .apply(3 + slices, || put(2 + slices, vec![number(&format!("later{slices}"))]))
                .1
                .expect("the write is accepted");
        }
        assert!(slices > 3, "{slices}");
        let restored = Directory::restore(&saved.expect("the data is complete and valid"))
            .expect("the snapshot is restored");
        assert_eq!(
            (restored.version(), restored.documents().cloned().collect::<Vec<_>>()),
            (3, before)
        );
        assert_eq!(machine.save_slice(), None, "no snapshot is in progress after the last batch");
    }
}
