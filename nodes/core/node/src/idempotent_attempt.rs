//! Keeps a request with an idempotency key from having an effect twice (ADR 0129).
//!
//! An **attempt** is one run of the request's handler. It is a task-local value, which the three ways
//! to have an effect consult, so that a handler needs no code of its own:
//!
//! - A **shard command** gets the same ID in every attempt, so the shard applies it once.
//! - A **directory entry** is committed together with a note in the idempotency record. A later
//!   attempt runs only if the handler has also saved its result, with [`save_result`].
//! - A **worker task** is noted in the record before it is sent, and no later attempt runs.
//!
//! A handler that spawns a task for one of these must wrap the task in [`inherit`]. Without an
//! attempt, every function here does nothing.

mod result_cipher;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use acd::tenant_limits::SENDER_IDLE_MS;
use futures::future::BoxFuture;
use prost::Message;
use proto::v1::{
    ChangeIdempotencyRecord, CommandId, CommitIdempotentChange, DirectoryEntry, IdempotencyRecord,
    change_idempotency_record::Change, command, directory_entry,
};
use tonic::Status;

pub use self::result_cipher::ResultCipher;
use crate::monotonic_clock::now_ms;

/// The size of the largest encrypted result or response that the directory stores.
pub const RESULT_BYTES_MAX: usize = 8 << 10;
/// How long after the first attempt a shard is certain to recognise a repeated command. The margin
/// allows for the difference between the nodes' clocks.
const COMMAND_WINDOW_MS: u64 = SENDER_IDLE_MS - 600_000;

tokio::task_local! {
    static CURRENT: Option<Arc<Attempt>>;
}

/// Commits [`Change::SendTask`] for an attempt.
pub(crate) type TaskRecorder =
    Box<dyn Fn() -> BoxFuture<'static, Result<(), Status>> + Send + Sync>;

/// One run of a request's handler.
pub struct Attempt {
    /// The record as it was when the attempt began.
    record: IdempotencyRecord,
    cipher: Arc<ResultCipher>,
    record_task: TaskRecorder,
    progress: Mutex<Progress>,
}

/// What an attempt has done so far.
#[derive(Debug, Default, Clone)]
pub struct Progress {
    /// The number of commands, entries and tasks that have not certainly been rejected.
    pub possible_effects: usize,
    /// True if a shard has answered a command, which also reveals the outcome of earlier attempts.
    pub has_command_outcome: bool,
    /// True if a command was not submitted, because the shard may have forgotten an earlier attempt.
    pub is_too_late: bool,
    has_recorded_task: bool,
    /// The number of submitted commands of each kind.
    commands: BTreeMap<&'static str, u64>,
    /// The encrypted result for the next directory entry.
    result: Vec<u8>,
}

impl Progress {
    /// Returns the progress to assume for a handler that recognises a repetition by its `request_id`.
    pub fn untracked() -> Self {
        Self { possible_effects: 1, has_command_outcome: true, ..Self::default() }
    }
}

impl Attempt {
    /// Starts an attempt on behalf of the request that `record` describes.
    pub fn new(
        record: IdempotencyRecord,
        cipher: Arc<ResultCipher>,
        record_task: TaskRecorder,
    ) -> Self {
        Self { record, cipher, record_task, progress: Mutex::default() }
    }

    /// Runs a handler as this attempt.
    pub async fn run<T>(self, handler: impl Future<Output = T>) -> (T, Progress) {
        let attempt = Arc::new(self);
        let output = CURRENT.scope(Some(Arc::clone(&attempt)), handler).await;
        let progress = attempt.progress().clone();
        (output, progress)
    }

    fn derive_id(&self, purpose: &str) -> u64 {
        self.cipher.hash(format!("{purpose}/{}", self.record.seed).as_bytes()).max(1)
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether an earlier attempt has run the request. The first attempt's ID is the seed.
pub const fn is_resumed(record: &IdempotencyRecord) -> bool {
    record.attempt != record.seed
}

/// Returns the sender ID for the commands of a request that begins now. All requests of one minute
/// share it, because a shard has room for few senders and forgets each after an idle hour.
pub fn command_sender() -> u64 {
    (1 << 63) | (now_ms() / 60_000)
}

/// Makes a future part of the current attempt, also when it is spawned.
pub fn inherit<T>(work: impl Future<Output = T>) -> impl Future<Output = T> {
    CURRENT.scope(current(), work)
}

/// Runs work that every attempt may repeat, because it only reads or recognises its own repetition.
pub async fn repeatable<T>(work: impl Future<Output = T>) -> T {
    note_possible_effect();
    CURRENT.scope(None, work).await
}

/// Returns a pseudorandom ID that is the same in every attempt.
pub fn stable_id() -> Option<u64> {
    Some(current()?.derive_id("id"))
}

/// Stores a result with the handler's next directory entry, unless it is too large. The handler must
/// return [`saved_result`] instead of proposing that entry again.
pub fn save_result<T: Message>(result: &T) -> bool {
    let Some(attempt) = current() else { return true };
    let encrypted = attempt.cipher.encrypt(result).filter(|it| it.len() <= RESULT_BYTES_MAX);
    let is_saved = encrypted.is_some();
    attempt.progress().result = encrypted.unwrap_or_default();
    is_saved
}

/// Returns the result that an interrupted attempt has committed.
pub fn saved_result<T: Message + Default>() -> Result<Option<T>, Status> {
    let Some(attempt) = current().filter(|attempt| attempt.record.has_committed) else {
        return Ok(None);
    };
    let lost = || Status::failed_precondition("the change was made, but its result is lost");
    attempt.cipher.decrypt(&attempt.record.result).map(Some).ok_or_else(lost)
}

/// Returns the ID that a shard command has in every attempt.
///
/// # Errors
///
/// Fails if the shard might no longer recognise the command of an earlier attempt.
pub(crate) fn command_id(kind: &command::Kind) -> Result<Option<CommandId>, &'static str> {
    let Some(attempt) = current() else { return Ok(None) };
    let (record, mut progress) = (&attempt.record, attempt.progress());
    if is_resumed(record) && now_ms().saturating_sub(record.created_at_ms) > COMMAND_WINDOW_MS {
        progress.is_too_late = true;
        return Err("the first attempt of this request is too long ago");
    }

    progress.possible_effects += 1;
    let count = progress.commands.entry(kind.field()).or_default();
    *count += 1;
    let number = attempt.derive_id(&format!("{}/{count}", kind.field()));
    Ok(Some(CommandId { sender: record.command_sender, number }))
}

/// Notes a shard's answer to a command that had its ID from [`command_id`].
pub(crate) fn note_command_outcome(is_accepted: bool) {
    let Some(attempt) = current() else { return };
    let mut progress = attempt.progress();
    progress.has_command_outcome = true;
    progress.possible_effects -= usize::from(!is_accepted);
}

/// Wraps a directory entry, so that the idempotency record notes it when it is applied.
pub(crate) fn wrap_entry(kind: directory_entry::Kind) -> directory_entry::Kind {
    use directory_entry::Kind;
    let is_wrapped = matches!(kind, Kind::ChangeIdempotencyRecord(_));
    let Some(attempt) = current().filter(|_| !is_wrapped) else { return kind };

    let entry = DirectoryEntry { kind: Some(kind), ..DirectoryEntry::default() }.encode_to_vec();
    // The entry is no possible effect: the record notes it, or rejects it after a release.
    let result = std::mem::take(&mut attempt.progress().result);
    Kind::ChangeIdempotencyRecord(ChangeIdempotencyRecord {
        id: attempt.record.id,
        attempt: attempt.record.attempt,
        change: Some(Change::Commit(CommitIdempotentChange { entry, result })),
    })
}

/// Notes in the idempotency record that a task is about to be sent to a worker.
///
/// # Errors
///
/// Fails if that cannot be committed, and the task must then not be sent.
pub(crate) async fn record_task() -> Result<(), Status> {
    let Some(attempt) = current() else { return Ok(()) };
    let is_recorded = attempt.progress().has_recorded_task;
    if !is_recorded {
        (attempt.record_task)().await?;
    }
    let mut progress = attempt.progress();
    progress.has_recorded_task = true;
    progress.possible_effects += 1;
    Ok(())
}

/// Notes that the attempt may have an effect that this node does not see, as on the directory's leader.
pub(crate) fn note_possible_effect() {
    if let Some(attempt) = current() {
        attempt.progress().possible_effects += 1;
    }
}

fn current() -> Option<Arc<Attempt>> {
    CURRENT.try_with(Clone::clone).ok().flatten()
}

#[cfg(test)]
mod tests {
    use proto::v1::{ClearCall, LogOutAgent};

    use super::*;

    fn attempt(id: u64, seed: u64, age_ms: u64) -> Attempt {
        let created_at_ms = now_ms() - age_ms;
        let record = IdempotencyRecord { attempt: id, seed, created_at_ms, ..Default::default() };
        let cipher = Arc::new(ResultCipher::new(b"token", &[]));
        Attempt::new(record, cipher, Box::new(|| Box::pin(async { Ok(()) })))
    }

    async fn ids(attempt: Attempt) -> Result<Vec<Option<CommandId>>, &'static str> {
        let clear = command::Kind::ClearCall(ClearCall::default());
        let log_out = command::Kind::LogOutAgent(LogOutAgent::default());
        let submit =
            async move { [&clear, &log_out, &clear].into_iter().map(command_id).collect() };
        let spawning = async { tokio::spawn(inherit(submit)).await.expect("the task finishes") };
        attempt.run(spawning).await.0
    }

    #[tokio::test]
    async fn attempts_repeat_command_ids_only_while_the_shard_remembers_them() {
        let first = ids(attempt(1, 1, 0)).await.expect("the first attempt may submit");
        assert!(first[0].is_some() && first[0] != first[1] && first[0] != first[2], "{first:?}");
        assert_eq!(ids(attempt(2, 1, 60_000)).await, Ok(first.clone()));
        assert_ne!(ids(attempt(3, 3, 0)).await, Ok(first));
        ids(attempt(2, 1, SENDER_IDLE_MS)).await.expect_err("the shard may have forgotten");
    }
}
