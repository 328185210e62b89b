//! Runs a node on its own runtime within the test process, so that its connections close when it
//! stops, as with a real process.

use std::{sync::Arc, time::Duration};

use node::NodeConfig;
use tempfile::TempDir;
use tokio::{
    sync::oneshot,
    task::JoinHandle,
    time::{sleep, timeout},
};

/// Timeout for anything that a test expects to happen.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Time for which a node's runtime waits for its remaining tasks at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct InProcessNode {
    stop: oneshot::Sender<()>,
    ended: JoinHandle<anyhow::Result<()>>,
}

impl InProcessNode {
    pub(crate) fn start(config: NodeConfig) -> Self {
        Self::spawn(config, None)
    }

    /// Starts a node that keeps `dir` until it has stopped. A node whose data disappears exits the
    /// process, which would fail a test that has already passed.
    pub(crate) fn start_in(config: NodeConfig, dir: &Arc<TempDir>) -> Self {
        Self::spawn(config, Some(Arc::clone(dir)))
    }

    fn spawn(config: NodeConfig, dir: Option<Arc<TempDir>>) -> Self {
        let (stop, stopped) = oneshot::channel();
        let ended = tokio::task::spawn_blocking(move || {
            let runtime =
                tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
            let runtime = runtime.expect("the Tokio runtime starts");
            let ended = runtime.block_on(async {
                let (_, embedded_worker) = worker::embed(&worker::TaskExecutorConfig::default())?;
                let stop = async {
                    let _ = stopped.await;
                };
                node_server::run(config, embedded_worker, Box::pin(stop)).await
            });
            runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
            drop(dir);
            ended
        });
        Self { stop, ended }
    }

    pub(crate) async fn stop(self) {
        let _ = self.stop.send(());
        let ended = timeout(TEST_TIMEOUT, self.ended)
            .await
            .expect("the node stops in time")
            .expect("the node does not panic");
        ended.expect("the node stops without an error");
    }

    /// Waits for the node to exit because the cluster rejected it, and returns the error message.
    pub(crate) async fn wait_for_rejection(self) -> String {
        let Self { ended, stop: _not_asked } = self;
        let ended = timeout(TEST_TIMEOUT, ended)
            .await
            .expect("the rejected node exits before the timeout")
            .expect("the node does not panic");
        let error = ended.expect_err("the cluster rejects the node");
        assert!(node::is_refusal(&error), "{error:#}");
        format!("{error:#}")
    }
}

/// Returns `count` free loopback addresses.
pub(crate) fn free_addresses(count: usize) -> Vec<String> {
    (0..count).map(|_| test_loopback::unused_address().to_string()).collect()
}

pub(crate) async fn wait_until<T>(what: &str, mut check: impl AsyncFnMut() -> Option<T>) -> T {
    let found = timeout(TEST_TIMEOUT, async {
        let mut pause = Duration::from_millis(20);
        loop {
            if let Some(found) = check().await {
                return found;
            }
            // Most checks open a connection, so constant polling would cost more than the nodes do.
            sleep(pause).await;
            pause = (pause * 3 / 2).min(Duration::from_millis(200));
        }
    });
    found.await.unwrap_or_else(|_| panic!("timed out waiting until {what}"))
}
