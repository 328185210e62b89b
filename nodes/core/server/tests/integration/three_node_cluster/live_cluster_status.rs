//! Tests of the `WatchStatus` gRPC stream: clients share status updates (frames), can page through
//! the queues, and are limited in number.

use proto::v1::{ListQueuesRequest, StatusFrame, WatchStatusRequest};
use tokio::time::Instant;
use tonic::{Code, Status, Streaming};

use super::*;

const QUEUES: usize = 150;

struct ClusterStatusWatcher {
    requests: mpsc::Sender<WatchStatusRequest>,
    frames: Streaming<StatusFrame>,
}

impl ClusterStatusWatcher {
    async fn open(
        admin: &mut AdminClient<Channel>,
        queues_first: u32,
        queues_max: u32,
    ) -> Result<Self, Status> {
        let (requests, receiver) = mpsc::channel(4);
        requests
            .send(WatchStatusRequest { queues_first, queues_max })
            .await
            .expect("the stream is open");
        let frames = admin.watch_status(ReceiverStream::new(receiver)).await?.into_inner();
        Ok(Self { requests, frames })
    }

    /// Returns the next complete cluster status update. It skips updates that report an error,
    /// which can occur during a leader election.
    async fn frame(&mut self) -> StatusFrame {
        loop {
            let frame = timeout(TEST_TIMEOUT, self.frames.next())
                .await
                .expect("a status frame arrives before the timeout")
                .expect("the stream is open")
                .expect("the status stream returns no error");
            if frame.fault.is_empty() {
                return frame;
            }
        }
    }
}

fn names(queues: &[proto::v1::QueueInfo]) -> Vec<&str> {
    queues.iter().map(|queue| queue.name.as_str()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watchers_share_frames_and_page_through_queues() {
    let mut cluster = ThreeNodeCluster::start().await;
    let queues: Vec<String> =
        (0..QUEUES).map(|number| format!("kind: Queue\nname: q{number}\n")).collect();
    apply(&cluster, &queues.join("---\n")).await;
    let mut admin = cluster.admin(2).await.expect("the node is reachable");
    let all = admin
        .list_queues(ListQueuesRequest::default())
        .await
        .expect("the list request succeeds")
        .into_inner()
        .queues;
    assert_eq!(all.len(), QUEUES);

    let mut one =
        ClusterStatusWatcher::open(&mut admin, 0, 10).await.expect("the status stream opens");
    let first = one.frame().await;
    assert_eq!((names(&first.queues), first.queues_total), (names(&all[..10]), QUEUES as u32));
    assert_eq!((first.nodes.len(), first.shards.len()), (3, 2));
    let mut other =
        ClusterStatusWatcher::open(&mut admin, 60, 10).await.expect("the status stream opens");
    let seen = other.frame().await;
    assert_eq!(
        (names(&seen.queues), seen.queues_first),
        (names(&all[60..70]), 60),
        "a range of queues can span two pages"
    );

    // Request several pages of the queue list. A page beyond the end is empty, and a newly
    // requested page is sent immediately rather than with the next update.
    for (first, max) in [(QUEUES - 5, 40), (QUEUES, 40), (0, QUEUES)] {
        let request = WatchStatusRequest { queues_first: first as u32, queues_max: max as u32 };
        one.requests.send(request).await.expect("the stream is open");
        let wanted = names(&all[first..QUEUES.min(first + max)]);
        loop {
            let frame = one.frame().await;
            if frame.queues_first == first as u32 && frame.queues.len() == wanted.len() {
                assert_eq!(names(&frame.queues), wanted);
                break;
            }
        }
    }
    // The node collects the status once for all watchers, so both receive a frame with the same
    // timestamp.
    let mut timestamps = [Vec::new(), Vec::new()];
    let began = Instant::now();
    while !timestamps[0].iter().any(|at| timestamps[1].contains(at)) {
        assert!(began.elapsed() < TEST_TIMEOUT, "{timestamps:?}");
        for (watcher, timestamps) in [&mut one, &mut other].into_iter().zip(&mut timestamps) {
            timestamps.push(watcher.frame().await.status.expect("every frame has a status").at_ms);
        }
    }
    for index in 0..3 {
        cluster.stop(index).await;
    }
    assert!(
        timeout(TEST_TIMEOUT, async { while let Some(Ok(_)) = one.frames.next().await {} })
            .await
            .is_ok(),
        "the status stream ends when the nodes stop"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watcher_limit_applies_per_node() {
    const WATCHERS_MAX: usize = 256;
    let mut cluster = ThreeNodeCluster::start().await;
    let mut admin = cluster.admin(0).await.expect("the node is reachable");
    let mut watchers = Vec::new();
    for _ in 0..WATCHERS_MAX {
        watchers.push(
            ClusterStatusWatcher::open(&mut admin, 0, 1)
                .await
                .expect("a status stream within the limit opens"),
        );
    }
    let refused =
        ClusterStatusWatcher::open(&mut admin, 0, 1).await.err().expect("the request is rejected");
    assert_eq!(refused.code(), Code::ResourceExhausted);
    assert!(refused.message().contains("live status streams; try another node"), "{refused}");
    let mut elsewhere = cluster.admin(1).await.expect("the node is reachable");
    ClusterStatusWatcher::open(&mut elsewhere, 0, 1)
        .await
        .expect("another node accepts a status stream")
        .frame()
        .await;
    watchers.pop();
    wait_until("a new status stream opens after another one closes", async || {
        ClusterStatusWatcher::open(&mut admin, 0, 1).await.ok()
    })
    .await;
    for watcher in watchers.iter_mut().take(3) {
        watcher.frame().await;
    }
    for index in 0..3 {
        cluster.stop(index).await;
    }
}
