//! Waits for the children of a killed `cordboard dev` to exit, because they still hold the data
//! directories and ports.

use std::{fs, path::Path, time::Duration};

use anyhow::bail;
use serde::Deserialize;
use tokio::time::{Instant, sleep};

/// Time to wait for the child processes of an earlier `cordboard dev` to exit. It exceeds a
/// gateway's drain time.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The fields of a `dev.json` entry that identify a process.
#[derive(Debug, Deserialize)]
struct ListedProcess {
    id: String,
    pid: u32,
    http: String,
}

impl ListedProcess {
    /// Returns true if this process from `dev.json` is still running. Its PID may have been reused
    /// by another program, so the check also requires the recorded HTTP address to appear in the
    /// command line.
    fn is_running(&self) -> bool {
        let line = fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default();
        line.split(|byte| *byte == 0).any(|argument| argument == self.http.as_bytes())
    }
}

/// Waits until all processes in `dev.json` have exited.
pub(super) async fn wait_for_exit(dir: &Path) -> anyhow::Result<()> {
    let text = fs::read(dir.join("dev.json")).unwrap_or_default();
    // Treat a missing or invalid `dev.json` as an empty process list.
    let mut rows: Vec<ListedProcess> = serde_json::from_slice(&text).unwrap_or_default();
    let deadline = Instant::now() + EXIT_TIMEOUT;
    loop {
        rows.retain(ListedProcess::is_running);
        let Some(ListedProcess { id, pid, .. }) = rows.first() else { return Ok(()) };
        if Instant::now() > deadline {
            bail!(
                "{id} (pid {pid}) of an earlier `cordboard dev` is still running in {}; stop it first",
                dir.display()
            );
        }
        sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[tokio::test]
    async fn orphan_is_awaited_but_a_reused_pid_is_not() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        wait_for_exit(dir.path()).await.expect("there is nothing to wait for without dev.json");
        // Simulate an orphaned child process with a shell that runs until its stdin is closed.
        let mut shell = Command::new("sh");
        let mut child = shell
            .args(["-c", "read line; :", "127.0.0.1:1"])
            .stdin(Stdio::piped())
            .spawn()
            .expect("the child process starts");
        let row = |http: &str| ListedProcess {
            id: "n1".to_owned(),
            pid: child.id(),
            http: http.to_owned(),
        };
        let write_list = |row: &ListedProcess| {
            let rows =
                format!("[{{\"id\": \"n1\", \"pid\": {}, \"http\": \"{}\"}}]", row.pid, row.http);
            fs::write(dir.path().join("dev.json"), rows).expect("the write succeeds");
        };
        let (own, unrelated) = (row("127.0.0.1:1"), row("127.0.0.1:2"));
        // Wait until the child is recognised as running, because its command line is not visible
        // immediately after it is spawned.
        while !own.is_running() {
            sleep(POLL_INTERVAL / 10).await;
        }
        write_list(&unrelated);
        wait_for_exit(dir.path()).await.expect("an unrelated process with the same PID is ignored");
        write_list(&own);
        let mut end = Box::pin(wait_for_exit(dir.path()));
        tokio::select! {
            biased;
            _ = &mut end => panic!("the wait ended while the orphaned process was still running"),
            () = std::future::ready(()) => {}
        }
        drop(child.stdin.take());
        end.await.expect("the wait ends when the orphaned process exits");
        assert!(!own.is_running());
        child.wait().expect("the child process has exited");
    }
}
