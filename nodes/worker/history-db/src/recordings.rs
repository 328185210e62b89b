//! The index of call recordings, and the jobs that keep the recording store in step with it.
//!
//! ```text
//! record of the start ──> recording ──> processing ──> ready ──> deleted
//!                     record of the end ──┘  a worker's file ──┘
//! ```
//!
//! The database and the store cannot change in one transaction. The database therefore changes
//! first, and the same transaction queues a [`Job`] for whatever must then happen in the store.
//! Every transaction that changes more than one row holds the tenant's lock.
//!
//! From schema version 2, each file has a manifest in the store. A database that has gone back in
//! time adopts what the manifests say (ADR 0084).

mod adoption;
mod adoption_batches;
mod callbacks;
mod deferred_erasures;
mod deletion;
mod durations;
mod files;
mod ingest;
mod job_updates;
mod jobs;
mod json_columns;
mod legal_holds;
mod locked_objects;
mod lost_periods;
mod manifest_jobs;
mod participants;
pub(crate) mod protection;
mod quarantine;
mod retention;
mod scoped_holds;
mod search;
mod store_folders;
mod teams;

pub use self::{
    adoption::{IndexEntry, IndexedRecording},
    files::{AssembledFile, AssemblyInput, FileContents, FileKey, StoredFile},
    jobs::{DueJobs, Job, JobKind, JobOutcome, JobState},
    legal_holds::LegalHold,
};
pub(crate) use self::{
    callbacks::store_callbacks,
    deletion::{delete, erase, preview_erasure, recordings_of_call},
    ingest::store,
    legal_holds::replay_legal_hold,
    lost_periods::{reindex_gap, reindex_until},
    quarantine::release,
    scoped_holds::{insert_scoped_hold, mark_scoped_hold_released},
};
