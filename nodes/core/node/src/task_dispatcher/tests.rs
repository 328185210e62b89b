//! Tests the task dispatcher with mock workers and a paused clock.

mod fair_shares;
mod reconnecting_workers;

use std::time::Duration;

use api_types::worker_tasks::{
    BeginSso, DecodeAudio, HttpLookup, StoreHistory, SynthesizeSpeech, VoicemailEmail, history,
    quality, transcription,
};
use proto::v1::{
    DatabaseStatus, LookupValues, NodeMessage, QualityRefusal, QualityResult, TaskFailure,
    TaskPriority::{Background, Live},
    WorkerCapability::{Basic, Smtp},
    WorkerHello, WorkerMessage,
    quality_refusal::Cause,
    quality_result,
    task::Kind,
    task_failure::Reason,
    task_result::Output,
    worker_message,
};
use tokio::{
    sync::mpsc,
    {task::JoinHandle, time::sleep},
};
use tonic::Code;

use super::{errors::ERROR_CHARS_MAX, *};

const TIME_LIMIT: Duration = Duration::from_secs(5);
const BACKGROUND_TASKS_MAX: usize = Budget::Background.limits().tenant_max;
const DONE: Output = Output::Done(true);

struct MockWorker {
    stream: WorkerStreamHandle,
    messages: mpsc::Receiver<NodeMessage>,
}

fn hello(priority: TaskPriority, capabilities: &[WorkerCapability]) -> WorkerHello {
    let capabilities = capabilities.iter().copied().map(i32::from).collect();
    WorkerHello { id: "w1".into(), priority: priority.into(), capabilities, ..Default::default() }
}

impl MockWorker {
    fn separate(dispatcher: &TaskDispatcher, priority: TaskPriority) -> Self {
        let (stream, messages) =
            dispatcher.attach(&hello(priority, &[Basic, Smtp])).expect("the stream is attached");
        Self { stream, messages }
    }

    fn embedded(dispatcher: &TaskDispatcher, priority: TaskPriority) -> Self {
        let (sender, messages) = mpsc::channel(8);
        let stream = dispatcher.insert_stream(&hello(priority, &[Basic]), sender, true);
        Self { stream: stream.expect("the stream is attached"), messages }
    }

    /// Yields to the other Tokio tasks, then returns the next message that the dispatcher has sent
    /// to this mock worker, if any.
    async fn next(&mut self) -> Option<node_message::Kind> {
        sleep(Duration::from_millis(1)).await;
        self.messages.try_recv().ok()?.kind
    }

    async fn next_task(&mut self) -> Task {
        match self.next().await {
            Some(node_message::Kind::Task(task)) => task,
            other => panic!("expected a task, got {other:?}"),
        }
    }

    fn reply(&self, task: &Task, output: Output) {
        let result = TaskResult { id: task.id, output: Some(output) };
        self.stream.receive(WorkerMessage { kind: Some(worker_message::Kind::Result(result)) });
    }
}

fn dispatcher() -> TaskDispatcher {
    TaskDispatcher::new(Gauge::default(), None)
}

fn lookup() -> TaskRequest<HttpLookup> {
    HttpLookup(Default::default()).into()
}

fn email() -> TaskRequest<VoicemailEmail> {
    VoicemailEmail(Default::default()).into()
}

fn start<T: WorkerTask>(
    dispatcher: &TaskDispatcher,
    task: impl Into<TaskRequest<T>>,
) -> JoinHandle<Result<T::Output, WorkerTaskError>> {
    let dispatcher = dispatcher.clone();
    let request = task.into().with_timeout(TIME_LIMIT);
    tokio::spawn(async move { dispatcher.run(request).await })
}

#[tokio::test(start_paused = true)]
async fn output_of_another_task_or_of_a_later_release_is_invalid() {
    let dispatcher = dispatcher();
    let mut live = MockWorker::separate(&dispatcher, Live);
    let result = start(&dispatcher, BeginSso(Default::default()));
    let task = live.next_task().await;
    live.reply(&task, DONE);
    assert_eq!(result.await.expect("the task does not panic"), Err(WorkerTaskError::InvalidResult));

    // An e-mail has an empty output, but a failure with an unknown reason does not count as sent.
    let mut background = MockWorker::separate(&dispatcher, Background);
    let result = start(&dispatcher, email());
    let task = background.next_task().await;
    background.reply(&task, Output::Failure(TaskFailure::default()));
    assert_eq!(result.await.expect("the task does not panic"), Err(WorkerTaskError::InvalidResult));
}

#[tokio::test(start_paused = true)]
async fn refusal_becomes_an_error_with_its_status_code() {
    let dispatcher = dispatcher();
    dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
    let mut worker = database_worker(&dispatcher, database("a", false, 1));
    let result = start(&dispatcher, quality::Get(7).with_context(Default::default()));
    let task = worker.next_task().await;

    let refusal = QualityRefusal { cause: Cause::NotFound.into(), message: "no such ID".into() };
    let reply = Some(quality_result::Reply::Refusal(refusal));
    worker.reply(&task, Output::QualityResult(Box::new(QualityResult { reply, next: None })));
    let refused = WorkerTaskError::Refused(Code::NotFound, "no such ID".into());
    assert_eq!(result.await.expect("the task does not panic"), Err(refused));
}

#[tokio::test(start_paused = true)]
async fn task_fails_at_once_without_a_capable_worker() {
    let (dispatcher, started) = (dispatcher(), Instant::now());
    assert_eq!(dispatcher.run(lookup()).await, Err(WorkerTaskError::NoWorker));
    let _worker = MockWorker::embedded(&dispatcher, Background);
    let error = dispatcher
        .run(email())
        .await
        .expect_err("an e-mail task fails without an SMTP-capable worker");
    assert!(error.to_string().starts_with("no SMTP server is configured"), "{error}");
    assert_eq!(started.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn live_task_does_not_wait_for_background_tasks() {
    let dispatcher = dispatcher();
    let mut background = MockWorker::separate(&dispatcher, Background);
    let mut live = MockWorker::separate(&dispatcher, Live);
    for _ in 0..=BACKGROUND_TASKS_MAX {
        start(&dispatcher, email());
    }
    let result = start(&dispatcher, lookup());
    let task = live.next_task().await;
    live.reply(&task, Output::Values(LookupValues::default()));
    assert_eq!(result.await.expect("the task does not panic"), Ok(LookupValues::default()));
    assert_eq!(
        background.messages.len(),
        BACKGROUND_TASKS_MAX,
        "the last e-mail waits for a free background slot"
    );
    let first = background.next_task().await;
    background.reply(&first, DONE);
    background.next_task().await;
    assert_eq!(background.messages.len(), BACKGROUND_TASKS_MAX - 1, "the last e-mail was sent");
}

#[tokio::test(start_paused = true)]
async fn lookup_moves_to_another_separate_worker_but_never_to_the_embedded_one() {
    let dispatcher = dispatcher();
    let mut embedded = MockWorker::embedded(&dispatcher, Live);
    let [mut first, mut second] = [(); 2].map(|()| MockWorker::separate(&dispatcher, Live));
    let result = start(&dispatcher, lookup());
    let original = first.next_task().await;
    sleep(Duration::from_secs(1)).await;
    drop(first);
    let repeated = second.next_task().await;
    assert_eq!(repeated.kind, original.kind);
    assert!(repeated.timeout_ms <= original.timeout_ms - 1_000, "the deadline stays the same");
    drop(second);
    assert_eq!(result.await.expect("the task does not panic"), Err(WorkerTaskError::WorkerLost));
    assert_eq!(embedded.next().await, None);
}

#[tokio::test(start_paused = true)]
async fn email_is_not_repeated_when_its_worker_dies() {
    let dispatcher = dispatcher();
    let [mut first, mut second] = [(); 2].map(|()| MockWorker::separate(&dispatcher, Background));
    let result = start(&dispatcher, email());
    first.next_task().await;
    drop(first);
    assert_eq!(result.await.expect("the task does not panic"), Err(WorkerTaskError::WorkerLost));
    assert_eq!(second.next().await, None);
}

#[tokio::test(start_paused = true)]
async fn upload_that_may_have_crashed_a_worker_never_reaches_the_embedded_one() {
    let dispatcher = dispatcher();
    let mut embedded = MockWorker::embedded(&dispatcher, Background);
    let mut separate = MockWorker::separate(&dispatcher, Background);
    let result = start(&dispatcher, DecodeAudio(Default::default()));
    separate.next_task().await;
    drop(separate);
    assert_eq!(result.await.expect("the task does not panic"), Err(WorkerTaskError::WorkerLost));
    assert_eq!(embedded.next().await, None);
}

#[tokio::test(start_paused = true)]
async fn task_is_cancelled_at_its_deadline_and_a_late_result_is_ignored() {
    let (dispatcher, started) = (dispatcher(), Instant::now());
    let mut worker = MockWorker::separate(&dispatcher, Live);
    let result = start(&dispatcher, lookup());
    let task = worker.next_task().await;
    assert_eq!(result.await.expect("the task does not panic"), Err(WorkerTaskError::TimedOut));
    assert_eq!(started.elapsed().as_secs(), TIME_LIMIT.as_secs());
    assert_eq!(worker.next().await, Some(node_message::Kind::Cancel(task.id)));
    worker.reply(&task, DONE);
    assert!(worker.stream.is_attached());
}

#[tokio::test(start_paused = true)]
async fn draining_worker_gets_no_tasks_and_is_detached_after_its_last_result() {
    let dispatcher = dispatcher();
    let mut worker = MockWorker::separate(&dispatcher, Background);
    let result = start(&dispatcher, email());
    let task = worker.next_task().await;
    worker.stream.receive(WorkerMessage { kind: Some(worker_message::Kind::Draining(true)) });
    assert_eq!(dispatcher.run(email()).await, Err(WorkerTaskError::NoWorker));
    assert!(worker.stream.is_attached());
    worker.reply(&task, DONE);
    assert_eq!(result.await.expect("the task does not panic"), Ok(()));
    assert_eq!(worker.messages.recv().await, None, "the stream has ended");
}

#[tokio::test(start_paused = true)]
async fn worker_can_answer_only_its_own_tasks_and_with_bounded_errors() {
    let dispatcher = dispatcher();
    let [mut holder, other] = [(); 2].map(|()| MockWorker::separate(&dispatcher, Live));
    let result = start(&dispatcher, lookup());
    let task = holder.next_task().await;
    other.reply(&task, DONE);
    let reason = Reason::Temporary("é".repeat(10 * ERROR_CHARS_MAX));
    holder.reply(&task, Output::Failure(TaskFailure::from(reason)));
    let truncated = WorkerTaskError::Temporary("é".repeat(ERROR_CHARS_MAX));
    assert_eq!(result.await.expect("the task does not panic"), Err(truncated));
}

#[test]
fn only_the_nodes_own_object_store_is_used() {
    let store = WorkerCapability::ObjectStore;
    for (own, workers, is_used) in [
        (Some("s3://a/"), "s3://a", true),
        (Some("s3://a/"), "s3://b/", false),
        (None, "s3://a/", false),
    ] {
        let dispatcher = TaskDispatcher::new(Gauge::default(), own);
        assert_eq!(
            dispatcher.uses_object_store(),
            own.is_some(),
            "the object store setting is known before any worker attaches"
        );
        let voicemail_store_hash = audio::store_hash(workers);
        let hello = WorkerHello { voicemail_store_hash, ..hello(Background, &[Basic, store]) };
        let _stream = dispatcher.attach(&hello);
        assert_eq!(dispatcher.check(store, Background).is_ok(), is_used, "{own:?}, {workers}");
        assert_eq!(dispatcher.uses_object_store(), own.is_some());
    }
}

#[tokio::test]
async fn tts_languages_are_those_of_the_workers_that_get_the_tasks() {
    let dispatcher = dispatcher();
    assert_eq!(dispatcher.tts_languages(), TtsLanguages::Unknown);
    let _without_engine = dispatcher.attach(&hello(Background, &[Basic]));
    assert_eq!(dispatcher.tts_languages(), TtsLanguages::NoEngine);

    let command = hello(Background, &[Basic, WorkerCapability::Tts]);
    let _espeak = dispatcher.attach(&WorkerHello { uses_default_tts: true, ..command.clone() });
    assert_eq!(dispatcher.tts_languages(), TtsLanguages::Unknown);
    let service = WorkerHello { tts_languages: vec!["de".to_owned()], ..command.clone() };
    let _service = dispatcher.attach(&service);
    assert_eq!(dispatcher.tts_languages(), TtsLanguages::Only(["de".to_owned()].into()));
    let _command = dispatcher.attach(&command);
    assert_eq!(dispatcher.tts_languages(), TtsLanguages::Unknown);
}

#[tokio::test(start_paused = true)]
async fn configured_tts_engine_is_preferred_even_on_the_embedded_worker() {
    let dispatcher = dispatcher();
    let configured = hello(Background, &[Basic, WorkerCapability::Tts]);
    let espeak = WorkerHello { uses_default_tts: true, ..configured.clone() };
    let (stream, messages) = dispatcher.attach(&espeak).expect("the stream is attached");
    let mut separate = MockWorker { stream, messages };
    let (sender, messages) = mpsc::channel(8);
    let embedded = dispatcher.insert_stream(&configured, sender, true);
    for _ in 0..3 {
        start(&dispatcher, SynthesizeSpeech(Default::default()));
    }
    assert_eq!(separate.next().await, None);
    assert_eq!(messages.len(), 3);
    drop(embedded);
    separate.next_task().await;
}

fn database_worker(dispatcher: &TaskDispatcher, status: DatabaseStatus) -> MockWorker {
    let hello = hello(Background, &[Basic, Smtp, WorkerCapability::Database]);
    let hello = WorkerHello { database: Some(status), ..hello };
    let (stream, messages) = dispatcher.attach(&hello).expect("the stream is attached");
    MockWorker { stream, messages }
}

fn database(id: &str, is_sqlite: bool, started_us: u64) -> DatabaseStatus {
    DatabaseStatus { id: id.into(), is_sqlite, started_us, ..DatabaseStatus::default() }
}

fn store_history() -> StoreHistory {
    StoreHistory(Default::default())
}

#[tokio::test(start_paused = true)]
async fn only_the_attached_database_gets_tasks() {
    let dispatcher = dispatcher();
    let error = || {
        let checked = dispatcher.check(WorkerCapability::Database, Background);
        checked.expect_err("no worker is usable").to_string()
    };
    dispatcher.set_database(DatabaseAttachment::Detached);
    assert!(error().contains("start a worker with --database") && !dispatcher.has_database());
    dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
    assert!(error().contains("no worker with --database") && dispatcher.has_database());

    let mut other = database_worker(&dispatcher, database("b", false, 1));
    assert!(error().contains("is not the database"));
    let down = DatabaseStatus { error: "connection refused".into(), ..database("", false, 2) };
    let mut own = database_worker(&dispatcher, down);
    assert_eq!(error(), "connection refused");

    let up = worker_message::Kind::DatabaseStatus(database("a", false, 2));
    own.stream.receive(WorkerMessage { kind: Some(up) });
    for _ in 0..2 {
        start(&dispatcher, store_history());
        own.next_task().await;
    }
    assert_eq!(other.next().await, None);
    assert_eq!(own.stream.database_refusal(), None);
    assert!(other.stream.database_refusal().is_some_and(|refusal| !refusal.must_exit));
    assert_eq!(dispatcher.refused_database_workers(), 1);
}

#[tokio::test(start_paused = true)]
async fn second_sqlite_worker_must_exit_even_if_it_connects_first() {
    // The second worker has either a file of its own or a copy of the first worker's file.
    for id in ["b", "a"] {
        let dispatcher = dispatcher();
        dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
        let mut second = database_worker(&dispatcher, database(id, true, 2));
        let mut first = database_worker(&dispatcher, database("a", true, 1));
        assert!(second.stream.database_refusal().is_some_and(|refusal| refusal.must_exit));
        assert_eq!(first.stream.database_refusal(), None);
        start(&dispatcher, store_history());
        first.next_task().await;
        assert_eq!(second.next().await, None);
    }
}

#[tokio::test(start_paused = true)]
async fn emails_and_queries_do_not_delay_the_export() {
    let dispatcher = dispatcher();
    dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
    let mut worker = database_worker(&dispatcher, database("a", false, 1));
    for _ in 0..BACKGROUND_TASKS_MAX + 1 {
        start(&dispatcher, email());
        start(&dispatcher, history::Search(Default::default()).with_context(Default::default()));
    }
    for _ in 0..BACKGROUND_TASKS_MAX + Budget::Query.limits().tenant_max {
        worker.next_task().await;
    }
    assert_eq!(worker.next().await, None);
    start(&dispatcher, store_history());
    assert_eq!(worker.next_task().await.kind, Some(Kind::StoreHistory(Default::default())));
}

#[tokio::test(start_paused = true)]
async fn transcription_needs_an_engine_and_the_recording_store_if_there_is_one() {
    use WorkerCapability::{Database, Recordings, Transcription};
    let dispatcher = dispatcher();
    dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
    let attach = |capabilities: &[WorkerCapability]| {
        let database = Some(database("a", false, 1));
        let hello = WorkerHello { database, ..hello(Background, capabilities) };
        let (stream, messages) = dispatcher.attach(&hello).expect("the stream is attached");
        MockWorker { stream, messages }
    };
    let check = || dispatcher.check(Transcription, Background);
    let _without_engine = attach(&[Database]);
    assert_eq!(check(), Err(WorkerTaskError::NotConfigured(Transcription)));
    let mut without_store = attach(&[Database, Transcription]);
    assert_eq!(check(), Ok(()));
    let _recorder = attach(&[Database, Recordings]);
    assert!(matches!(check(), Err(WorkerTaskError::Temporary(_))));

    let mut complete = attach(&[Database, Recordings, Transcription]);
    start(&dispatcher, transcription::TranscribeRecordings(true).with_context(Default::default()));
    complete.next_task().await;
    assert_eq!(without_store.next().await, None);
    assert_eq!(dispatcher.transcription_workers(), 1);
}

#[test]
fn embedded_worker_gets_only_the_jobs_that_no_separate_worker_can_run() {
    use WorkerCapability::{Database, Recordings};
    use proto::v1::{
        JobSchedule, ScheduledJob,
        ScheduledJobKind::{HistoryRetention, RecordingRetention, Transcription},
    };

    let dispatcher = dispatcher();
    dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
    let separate = database_worker(&dispatcher, database("a", false, 1));
    let database = Some(database("a", false, 2));
    let hello = WorkerHello { database, ..hello(Background, &[Database, Recordings]) };
    let (sender, _messages) = mpsc::channel(8);
    let embedded = dispatcher.insert_stream(&hello, sender, true).expect("the stream is attached");

    let jobs = [HistoryRetention, RecordingRetention, Transcription]
        .map(|kind| ScheduledJob { kind: kind.into(), ..ScheduledJob::default() });
    let schedule = JobSchedule { jobs: jobs.into(), ..JobSchedule::default() };
    let kinds = |stream: Option<u64>| {
        let jobs = dispatcher.runnable_jobs(&schedule, stream).jobs;
        jobs.iter().map(ScheduledJob::kind).collect::<Vec<_>>()
    };
    assert_eq!(kinds(Some(separate.stream.id)), [HistoryRetention]);
    assert_eq!(kinds(Some(embedded.id)), [RecordingRetention]);
    assert_eq!(kinds(None), [HistoryRetention, RecordingRetention]);
}
