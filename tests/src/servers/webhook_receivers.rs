//! HTTP endpoints on loopback that receive webhook events.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use anyhow::Context as _;
use serde_json::Value;

use crate::{
    condition_polling::{DEFAULT_TIMEOUT, wait_for},
    processes::doc_command_runner::first_block,
};

/// A received event: the value of its `webhook-id` header, and its body.
pub type ReceivedEvent = (String, Value);

/// The receiver from `docs/guides/integrators/webhooks.md`, which verifies signatures with PyPI's `standardwebhooks`.
#[derive(Debug)]
pub struct DocumentedReceiver {
    child: Child,
    output: PathBuf,
    /// The URL at which it listens.
    pub url: String,
}

impl DocumentedReceiver {
    /// Starts the receiver with its files in `folder`, and waits until it listens.
    pub fn start(folder: &Path, key: &str, port: u16) -> anyhow::Result<Self> {
        let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
        let [script, key_file, output] =
            ["py", "key", "out"].map(|suffix| folder.join(format!("receiver-{port}.{suffix}")));
        let page = fs::read_to_string(tests.join("../docs/guides/integrators/webhooks.md"))?;
        fs::write(&script, first_block(&page, "python")?)?;
        fs::write(&key_file, format!("{key}\n"))?;
        let mut python = Command::new(tests.join("python.sh"));
        python.arg("servers").stdin(Stdio::null());
        // The first run installs the dependencies, which takes longer than the wait below.
        anyhow::ensure!(python.status()?.success(), "cannot install the test servers");
        python.args([script, key_file]).arg(port.to_string()).stdout(fs::File::create(&output)?);
        let url = format!("http://127.0.0.1:{port}/");
        let receiver = Self { child: python.spawn()?, output, url };
        wait_for("the receiver listens", || TcpStream::connect(("127.0.0.1", port)).ok())?;
        Ok(receiver)
    }

    /// Returns the events whose signatures were valid, in order of arrival.
    #[must_use]
    pub fn events(&self) -> Vec<ReceivedEvent> {
        let event = |line: &str| {
            let (id, body) = line.split_once(' ')?;
            Some((id.to_owned(), serde_json::from_str(body).ok()?))
        };
        fs::read_to_string(&self.output).unwrap_or_default().lines().filter_map(event).collect()
    }
}

impl Drop for DocumentedReceiver {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// An endpoint whose requests hang until the test answers them.
#[derive(Debug)]
pub struct ManualEndpoint {
    listener: TcpListener,
    /// The URL at which it listens.
    pub url: String,
}

/// A request that has not been answered yet.
#[derive(Debug)]
pub struct PendingRequest {
    stream: TcpStream,
    /// The request's event.
    pub event: ReceivedEvent,
    /// The value of the request's `Authorization` header.
    pub authorization: Option<String>,
}

impl ManualEndpoint {
    /// Listens on a free port.
    pub fn open() -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        Ok(Self { url: format!("http://{}/", listener.local_addr()?), listener })
    }

    /// Returns whether a client has connected since the last request was taken.
    #[must_use]
    pub fn was_contacted(&self) -> bool {
        self.listener.accept().is_ok()
    }

    /// Waits for the next complete request.
    pub fn next_request(&self) -> anyhow::Result<PendingRequest> {
        wait_for("the endpoint receives an event", || {
            read_request(self.listener.accept().ok()?.0).ok()
        })
    }
}

impl PendingRequest {
    /// Answers with this HTTP status, and returns the event. The sender may have gone already.
    pub fn respond(mut self, status: u16) -> ReceivedEvent {
        let head = format!("HTTP/1.1 {status} \r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
        let _ = self.stream.write_all(head.as_bytes());
        self.event
    }

    /// Answers with a redirect that asks for the same request at `url`.
    pub fn redirect(mut self, url: &str) {
        let head = format!("HTTP/1.1 307 \r\nLocation: {url}\r\nContent-Length: 0\r\n\r\n");
        let _ = self.stream.write_all(head.as_bytes());
    }
}

fn read_request(stream: TcpStream) -> anyhow::Result<PendingRequest> {
    stream.set_nonblocking(false)?;
    stream.set_read_timeout(Some(DEFAULT_TIMEOUT))?;
    let mut reader = BufReader::new(&stream);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let header = |name: &str| {
        head.iter().find_map(|line| line.strip_prefix(name)).context("a header is missing")
    };
    let mut body = vec![0; header("content-length: ")?.parse()?];
    reader.read_exact(&mut body)?;
    let event = (header("webhook-id: ")?.to_owned(), serde_json::from_slice(&body)?);
    let authorization = header("authorization: ").ok().map(str::to_owned);
    Ok(PendingRequest { stream, event, authorization })
}
