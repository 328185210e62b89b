//! Keeps large requests, such as imports and backups, from stalling the node's I/O thread.
//!
//! That thread also carries Raft's messages and the gateways' commands, and answers keepalive pings.

use std::{future::poll_fn, pin::pin};

use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
};

/// A request of this size has thousands of rows.
const LARGE_BYTES: usize = 256 << 10;

/// Does one step of the work for a request. If the request is large, another thread takes over the
/// runtime's other tasks first.
pub fn step<T>(request_bytes: usize, work: impl FnOnce() -> T) -> T {
    let can_hand_over = || Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
    if request_bytes >= LARGE_BYTES && can_hand_over() { block_in_place(work) } else { work() }
}

/// Runs a request's handler, which decodes, copies and frees the message, in such steps.
pub async fn run<T>(request_bytes: usize, handler: impl Future<Output = T>) -> T {
    let mut handler = pin!(handler);
    poll_fn(|cx| step(request_bytes, || handler.as_mut().poll(cx))).await
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, time::Duration};

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_the_handler_of_a_large_request_is_busy() {
        let handler = async {
            tokio::task::yield_now().await;
            let (sender, receiver) = mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            receiver.recv_timeout(Duration::from_secs(30))
        };
        assert_eq!(tokio::spawn(run(LARGE_BYTES, handler)).await.ok(), Some(Ok(())));
    }

    #[tokio::test]
    async fn large_request_runs_on_a_runtime_with_a_single_thread() {
        assert_eq!(run(LARGE_BYTES, async { 7 }).await, 7);
    }
}
