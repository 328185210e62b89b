//! The control socket through which `cordboard dev restart ID` reaches the running `cordboard dev`.
//! A request is one line on a Unix socket.

use std::{fs, path::Path, time::Duration};

use anyhow::{Context as _, bail};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{UnixListener, UnixStream},
    sync::{mpsc, oneshot},
};

/// Maximum length of a request line in bytes.
const LINE_BYTES_MAX: u64 = 64;
/// Timeout of a restart request, applied by both the client and the server.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of queued requests.
const REQUESTS_MAX: usize = 16;

/// A request to restart a child process.
#[derive(Debug)]
pub(crate) struct RestartRequest {
    pub(crate) id: String,
    reply: oneshot::Sender<String>,
}

impl RestartRequest {
    /// Sends the result to the client.
    pub(crate) fn reply(self, outcome: anyhow::Result<()>) {
        let line = outcome.map_or_else(|error| format!("error: {error:#}"), |()| "ok".to_owned());
        let _ = self.reply.send(line);
    }
}

/// Listens on the control socket and returns the channel of incoming requests.
pub(crate) fn listen(dir: &Path) -> anyhow::Result<mpsc::Receiver<RestartRequest>> {
    let path = dir.join("dev.sock");
    let _ = fs::remove_file(&path);
    let listener = UnixListener::bind(&path).with_context(|| {
        format!(
            "cannot listen on {} (if the path is too long, use a shorter --dir)",
            path.display()
        )
    })?;
    let (requests, receiver) = mpsc::channel(REQUESTS_MAX);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let requests = requests.clone();
            tokio::spawn(async move {
                let _ = tokio::time::timeout(REQUEST_TIMEOUT, serve(stream, requests)).await;
            });
        }
    });
    Ok(receiver)
}

async fn serve(stream: UnixStream, requests: mpsc::Sender<RestartRequest>) -> anyhow::Result<()> {
    let (read, mut write) = stream.into_split();
    let mut line = String::new();
    BufReader::new(read.take(LINE_BYTES_MAX)).read_line(&mut line).await?;
    let (reply, replied) = oneshot::channel();
    requests.send(RestartRequest { id: line.trim().to_owned(), reply }).await?;
    write.write_all(replied.await?.as_bytes()).await?;
    Ok(())
}

/// Sends a restart request and waits for its result.
pub(crate) async fn request_restart(dir: &Path, id: &str) -> anyhow::Result<()> {
    let path = dir.join("dev.sock");
    let exchange = async {
        let mut stream = UnixStream::connect(&path)
            .await
            .with_context(|| format!("`cordboard dev` is not running in {}", dir.display()))?;
        stream.write_all(format!("{id}\n").as_bytes()).await?;
        let mut reply = String::new();
        stream.read_to_string(&mut reply).await?;
        match reply.strip_prefix("error: ") {
            None if reply == "ok" => Ok(()),
            Some(error) => bail!("{error}"),
            None => bail!("`cordboard dev` exited before it replied"),
        }
    };
    tokio::time::timeout(REQUEST_TIMEOUT, exchange)
        .await
        .context("timed out waiting for `cordboard dev`")?
}
