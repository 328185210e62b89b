//! Writes manifests into the index in batches (ADR 0159), because a reindex does so for every
//! recording of a period.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    v1::{RecordingManifest, RecordingRecord, WebhookSubscription},
};
use futures::future::BoxFuture;

use super::{
    AssembledFile, FileContents, FileKey, IndexedRecording, JobKind, LegalHold, StoredFile,
    adoption::{has_end, misses_erasure, read_all},
    callbacks,
    deletion::{delete_if_unwanted, remove_external_parties},
    files::{self, CallSummary},
    ingest::{self, RecordingWrite},
    jobs::{self, NewJob},
    legal_holds, teams,
};
use crate::{
    Database, Error, Transaction, columns::stored_name, database::batches::Batched,
    erased_calls::stored_erasures, statement::with_key, transcripts, value::system_time_ms,
    webhook_outbox,
};

/// A request of [`Database::adopt_manifest`].
pub(super) struct Adoption {
    pub(super) seen: IndexedRecording,
    pub(super) manifest: RecordingManifest,
    pub(super) webhooks: Vec<WebhookSubscription>,
    pub(super) now_ms: u64,
}

impl Batched for Adoption {
    type Output = bool;

    fn run_all<'a>(
        db: &'a Database,
        tenant: TenantName<&'a str>,
        adoptions: &'a [Self],
    ) -> BoxFuture<'a, Result<Vec<bool>, Error>> {
        Box::pin(async move {
            let mut tx = db.begin_for(tenant).await?.with_cached_plans();
            let ids: Vec<u64> = adoptions.iter().map(|adoption| adoption.seen.id).collect();
            let current = read_all(&mut tx, tenant, &ids).await?;

            // A second request for one recording has not seen what the first does.
            let mut taken = BTreeSet::new();
            let is_current =
                |(it, current): (&Self, _)| it.seen == current && taken.insert(it.seen.id);
            let results: Vec<bool> = adoptions.iter().zip(current).map(is_current).collect();
            let accepted = adoptions.iter().zip(&results).filter(|(_, is_current)| **is_current);
            let accepted: Vec<&Self> = accepted.map(|(adoption, _)| adoption).collect();

            write_records(&mut tx, tenant, &accepted).await?;
            write_files(&mut tx, tenant, &accepted).await?;
            apply_erasures(&mut tx, tenant, &accepted).await?;
            for adoption in accepted {
                adoption.announce_new_audio(&mut tx, tenant).await?;
            }
            tx.commit().await.map(|()| results)
        })
    }
}

impl Adoption {
    /// Returns the manifest's record, unless the index has a better one.
    fn missing_record(&self) -> Option<RecordingRecord> {
        // A record that was exported again lacks the numbers that a legal hold kept from an erasure.
        let is_worse = |stored: &RecordingManifest| {
            has_end(&self.manifest) && (!has_end(stored) || stored.file.is_empty())
        };
        self.seen.stored().is_none_or(is_worse).then(|| RecordingRecord {
            recording: self.seen.id,
            ..self.manifest.record.clone().unwrap_or_default()
        })
    }

    /// Returns the records of the manifest and of the index.
    fn records(&self) -> impl Iterator<Item = &RecordingRecord> {
        [&self.manifest].into_iter().chain(self.seen.stored()).flat_map(|it| &it.record)
    }

    fn has_same_file(&self) -> bool {
        self.seen.stored().is_some_and(|stored| stored.file == self.manifest.file)
    }

    fn assembled(&self) -> AssembledFile {
        assembled_from(self.seen.id, &self.manifest)
    }

    async fn announce_new_audio(
        &self,
        tx: &mut Transaction,
        tenant: TenantName<&str>,
    ) -> Result<(), Error> {
        let id = self.seen.id;
        if self.seen.stored().is_some_and(|stored| stored.sha256 != self.manifest.sha256)
            && let Some(call) = CallSummary::read(tx, tenant, id).await?
        {
            let event = call.ready_event(&self.assembled(), self.now_ms);
            webhook_outbox::enqueue_worker_events(tx, &self.webhooks, tenant, vec![event]).await?;
            transcripts::delete_for_recordings(tx, tenant, &[id]).await?;
            transcripts::queue_recording(tx, tenant, id, self.now_ms).await?;
        }
        Ok(())
    }
}

/// Writes the rows that the shard's records would have written, and the legal holds.
async fn write_records(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    adoptions: &[&Adoption],
) -> Result<(), Error> {
    let mut assemblies = Vec::new();
    for Adoption { seen, manifest, .. } in adoptions.iter().filter(|it| it.seen.stored().is_none())
    {
        let sql = "DELETE FROM deleted_recordings WHERE tenant = $1 AND recording_id = $2";
        tx.defer(sql, &with_key(tenant, seen.id, [])).await?;
        // Without this job, chunks that could complete the recording would be deleted as strays.
        if !manifest.gaps.is_empty() || !has_end(manifest) {
            assemblies.push(NewJob::for_chunks(seen.id, JobKind::Assemble, 0));
        }
    }

    let records: Vec<_> = adoptions.iter().filter_map(|it| it.missing_record()).collect();
    let write = |record| RecordingWrite { record, teams: BTreeSet::new(), may_exist: true };
    ingest::write_rows(tx, tenant, &records.iter().map(write).collect::<Vec<_>>()).await?;
    jobs::replace(tx, tenant, assemblies).await?;

    for Adoption { seen, manifest, .. } in adoptions {
        if !manifest.callback_number.is_empty() {
            callbacks::store(tx, tenant, seen.id, &manifest.callback_number).await?;
        }
        let hold = LegalHold::of(manifest).max(seen.hold.clone());
        legal_holds::store(tx, tenant, seen.id, &hold).await?;
    }

    let teams_of = |it: &&Adoption| {
        (it.seen.id, it.manifest.teams.iter().map(|team| stored_name(team)).collect())
    };
    teams::add(tx, tenant, adoptions.iter().map(teams_of).collect()).await
}

async fn write_files(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    adoptions: &[&Adoption],
) -> Result<(), Error> {
    let mut replaced = Vec::new();
    for adoption in adoptions.iter().filter(|it| !it.has_same_file()) {
        let Adoption { seen, manifest, .. } = adoption;
        let cancel = &format!("DELETE FROM recording_jobs WHERE {}", super::jobs::JOB_KEY);
        tx.defer(cancel, &with_key(tenant, seen.id, [manifest.file.as_str().into()])).await?;
        replaced.extend(seen.stored().map(|_| seen.id));
    }
    if !replaced.is_empty() {
        files::remove(tx, tenant, &replaced).await?;
    }

    for adoption in adoptions {
        let assembled = adoption.assembled();
        match adoption.has_same_file() {
            true => files::replace_key(tx, tenant, &assembled.file.object).await?,
            false => files::insert(tx, tenant, &assembled).await?,
        }
    }
    Ok(())
}

/// Applies the erasures and refusals of consent that either side has missed.
async fn apply_erasures(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    adoptions: &[&Adoption],
) -> Result<(), Error> {
    let calls = adoptions.iter().flat_map(|it| it.records()).map(|record| record.call).collect();
    let erasures = stored_erasures(tx, calls).await?;
    let erased: BTreeSet<u64> = erasures.iter().map(|(_, erased)| erased.call).collect();

    for adoption in adoptions {
        let Adoption { seen, manifest, .. } = adoption;
        if seen.stored().is_some_and(|stored| misses_erasure(stored, manifest)) {
            remove_external_parties(tx, tenant, seen.id).await?;
        }
        if adoption.records().any(|record| record.discard || erased.contains(&record.call)) {
            delete_if_unwanted(tx, tenant, seen.id, system_time_ms()).await?;
        }
    }
    Ok(())
}

fn assembled_from(recording: u64, manifest: &RecordingManifest) -> AssembledFile {
    let manifest = manifest.clone();
    let object =
        FileKey { recording, name: manifest.file, key: manifest.data_key.unwrap_or_default() };
    AssembledFile {
        file: StoredFile { object, size_bytes: manifest.size_bytes, sha256: manifest.sha256 },
        ended_at_ms: manifest.ended_at_ms,
        contents: FileContents {
            duration_ms: manifest.duration_ms,
            gaps: manifest.gaps,
            error: manifest.error,
        },
        timeline: manifest.speech,
    }
}
