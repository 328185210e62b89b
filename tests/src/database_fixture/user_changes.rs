//! The changes of users and customers that no fault may undo.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, ensure};

use super::{DatabaseFixture, Source, rows};

/// The recordings that exist before a backup: one each to hold, release, delete and erase.
const EARLIER_RECORDINGS: usize = 4;
pub(super) const HOLD_REASON: &str = "dispute";

/// The changes that the cluster has acknowledged.
#[derive(Debug, Default)]
pub(super) struct UserChanges {
    /// The people who opted out before their campaign reached them, by source and index.
    pub(super) opt_outs: Vec<(Source, usize)>,
    /// The numbers that were removed from the do-not-call list.
    pub(super) removed_numbers: Vec<String>,
    /// The progress of `offers` after it was stopped.
    pub(super) offers_stopped_at: Option<usize>,
    /// The ID of the recording that has a legal hold.
    pub(super) held: Option<String>,
    /// The caller of each deleted or erased recording, by its ID.
    pub(super) deleted: BTreeMap<String, String>,
    pub(super) erased_callers: BTreeSet<String>,
}

/// What [`DatabaseFixture::prepare_changes`] has set up before a backup.
#[derive(Debug)]
pub struct PreparedChanges {
    recordings: [Recording; EARLIER_RECORDINGS],
    listed_number: String,
}

#[derive(Clone, Debug)]
struct Recording {
    id: String,
    caller: String,
}

impl UserChanges {
    /// Returns the index after that of the last person of a source who has opted out.
    pub(super) fn opt_outs_end(&self, source: Source) -> usize {
        let own = self.opt_outs.iter().filter(|(of, _)| *of == source);
        own.map(|(_, index)| index + 1).max().unwrap_or_default()
    }
}

impl DatabaseFixture {
    /// Sets up the recordings, the legal hold and the do-not-call entry that later changes refer to.
    pub fn prepare_changes(&mut self) -> anyhow::Result<PreparedChanges> {
        let recordings: [Recording; EARLIER_RECORDINGS] = self
            .wait("enough recordings are ready", || {
                self.ready_recordings()?.first_chunk().cloned().context("too few are ready")
            })?;
        self.cordctl(&["recording", "hold", &recordings[0].id, "--reason", "settled soon"])?;
        let listed_number = "+4930999000".to_owned();
        self.cordctl(&["do-not-call", "add", &listed_number])?;
        self.play_recordings()?;
        Ok(PreparedChanges { recordings, listed_number })
    }

    /// Makes one change of each kind that the journal protects, and lets the traffic continue.
    pub fn make_changes(&mut self, prepared: PreparedChanges) -> anyhow::Result<()> {
        let PreparedChanges { recordings: [released, held, deleted, erased], listed_number } =
            prepared;
        let earlier_callers: Vec<_> =
            self.traffic.inbound_calls().into_iter().map(|call| call.caller).collect();
        self.cordctl(&["campaign", "stop", "offers"])?;

        let index = self.upcoming_contact(Source::Renewals)?;
        self.cordctl(&["do-not-call", "add", &Source::Renewals.number(index)])?;
        self.note_opt_out(Source::Renewals, index)?;
        let index = self.upcoming_contact(Source::Reminders)?;
        self.smsc.reply(&Source::Reminders.number(index), &["STOP"])?;
        self.note_opt_out(Source::Reminders, index)?;
        self.cordctl(&["do-not-call", "remove", &listed_number])?;
        self.changes.removed_numbers.push(listed_number);

        self.cordctl(&["recording", "release", &released.id])?;
        self.cordctl(&["recording", "hold", &held.id, "--reason", HOLD_REASON])?;
        self.changes.held = Some(held.id);
        self.delete_recording(deleted)?;
        self.cordctl(&["forget", &erased.caller, "--yes"])?;
        self.changes.erased_callers.insert(erased.caller.clone());
        self.changes.deleted.insert(erased.id, erased.caller);

        // A rewound database has never heard of the newer recordings. One is deleted, and one stays.
        let newer = self.wait("two newer recordings are ready", || {
            let mut ready = self.ready_recordings()?;
            ready.retain(|recording| !earlier_callers.contains(&recording.caller));
            ensure!(ready.len() >= 2, "{ready:?}");
            Ok(ready.remove(1))
        })?;
        self.delete_recording(newer)?;
        self.play_recordings()?;
        self.changes.offers_stopped_at = Some(self.progress(Source::Offers)?);
        Ok(())
    }

    /// Starts `offers` and releases the legal hold, so that the changes can be made a second time.
    pub fn undo_changes(&mut self) -> anyhow::Result<()> {
        if let Some(id) = self.changes.held.take() {
            self.cordctl(&["recording", "release", &id])?;
        }
        self.changes.offers_stopped_at = None;
        self.cordctl(&["campaign", "start", "offers"]).map(drop)
    }

    /// Returns the index of a contact whom the campaign will reach in a few seconds.
    pub fn upcoming_contact(&self, source: Source) -> anyhow::Result<usize> {
        let next = self.progress(source)?.max(self.changes.opt_outs_end(source));
        Ok(next + if source == Source::Reminders { 10 } else { 4 })
    }

    /// Notes that the cluster has acknowledged a contact's opt-out.
    pub fn note_opt_out(&mut self, source: Source, index: usize) -> anyhow::Result<()> {
        let number = source.number(index);
        ensure!(!self.contacted()?.contains_key(&number), "{number} was reached before opting out");
        self.changes.opt_outs.push((source, index));
        Ok(())
    }

    fn delete_recording(&mut self, recording: Recording) -> anyhow::Result<()> {
        self.cordctl(&["recording", "delete", &recording.id, "--yes"])?;
        self.changes.deleted.insert(recording.id, recording.caller);
        Ok(())
    }

    /// Returns the recordings that can be played, oldest first.
    fn ready_recordings(&self) -> anyhow::Result<Vec<Recording>> {
        let list = self.cordctl(&["recording", "list", "--all"])?;
        let ready = rows(&list).filter(|row| row["state"] == "ready").filter_map(|row| {
            Some(Recording {
                id: row["id"].as_str()?.into(),
                caller: row["caller"].as_str()?.into(),
            })
        });
        let mut ready: Vec<_> = ready.collect();
        ready.reverse();
        Ok(ready)
    }
}
