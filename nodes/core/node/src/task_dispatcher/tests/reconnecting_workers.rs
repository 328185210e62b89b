//! Tests how speech recognition waits for a worker that has lost its connection.

use api_types::worker_tasks::Recognize;
use proto::v1::{RecognitionResult, WorkerCapability::Stt};

use super::{super::stt_workers::RECONNECT_PERIOD, *};

type Recognition = JoinHandle<Result<RecognitionResult, WorkerTaskError>>;

fn stt_worker(dispatcher: &TaskDispatcher, is_embedded: bool) -> MockWorker {
    let (sender, messages) = mpsc::channel(8);
    let stream = dispatcher.insert_stream(&hello(Live, &[Stt]), sender, is_embedded);
    MockWorker { stream: stream.expect("the stream is attached"), messages }
}

fn recognize(dispatcher: &TaskDispatcher) -> Recognition {
    start(dispatcher, Recognize(Default::default()))
}

async fn error_of(recognition: Recognition) -> Option<WorkerTaskError> {
    recognition.await.expect("the task does not panic").err()
}

#[tokio::test(start_paused = true)]
async fn running_and_new_recognitions_wait_for_the_worker_to_reconnect() {
    let dispatcher = dispatcher();
    let mut worker = stt_worker(&dispatcher, false);
    let running = recognize(&dispatcher);
    worker.next_task().await;

    drop(worker);
    let new = recognize(&dispatcher);
    sleep(RECONNECT_PERIOD / 2).await;

    let mut worker = stt_worker(&dispatcher, false);
    sleep(RECONNECT_PERIOD / 10).await;
    for _ in 0..2 {
        let task = worker.next_task().await;
        worker.reply(&task, Output::Recognition(RecognitionResult::default()));
    }
    assert_eq!([error_of(running).await, error_of(new).await], [None, None]);
}

#[tokio::test(start_paused = true)]
async fn utterance_that_stops_workers_reaches_three_of_them_and_never_the_embedded_one() {
    let dispatcher = dispatcher();
    let mut embedded = stt_worker(&dispatcher, true);
    let mut worker = stt_worker(&dispatcher, false);
    let recognition = recognize(&dispatcher);

    for _ in 0..ATTEMPTS_MAX {
        worker.next_task().await;
        drop(worker);
        sleep(RECONNECT_PERIOD / 10).await;
        worker = stt_worker(&dispatcher, false);
        sleep(RECONNECT_PERIOD / 10).await;
    }

    assert_eq!(error_of(recognition).await, Some(WorkerTaskError::WorkerLost));
    assert_eq!([worker.next().await, embedded.next().await], [None, None]);
}

#[tokio::test(start_paused = true)]
async fn only_a_worker_that_has_just_gone_unannounced_is_waited_for() {
    let dispatcher = dispatcher();
    let waited = async || {
        let started = Instant::now();
        assert_eq!(error_of(recognize(&dispatcher)).await, Some(WorkerTaskError::NoWorker));
        started.elapsed().as_secs()
    };

    let draining = WorkerMessage { kind: Some(worker_message::Kind::Draining(Default::default())) };
    stt_worker(&dispatcher, false).stream.receive(draining);
    assert_eq!(waited().await, 0);

    drop(stt_worker(&dispatcher, false));
    assert_eq!(waited().await, RECONNECT_PERIOD.as_secs());
    assert_eq!(waited().await, 0);
}
