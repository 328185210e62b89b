//! A stand-in speech-to-text (STT) engine for `POST /v1/audio/transcriptions`. It records each
//! request and sends the replies and faults that the test has scripted. It also serves
//! `POST /v1/embeddings` and `POST /v1/chat/completions` with models that the test provides.

use std::{
    collections::BTreeMap,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use crate::condition_polling::DEFAULT_TIMEOUT;

const PATH: &str = "/v1/audio/transcriptions";
const EMBEDDINGS_PATH: &str = "/v1/embeddings";
const CHAT_PATH: &str = "/v1/chat/completions";
/// The length of the text in [`SttReply::Oversized`].
const OVERSIZED_BYTES: usize = 32 << 20;

/// A request that the engine has received.
#[derive(Clone, Debug)]
pub struct SttRequest {
    /// The text fields of the form, such as `language` and `prompt`.
    pub fields: BTreeMap<String, String>,
    /// The samples of the uploaded WAV file.
    pub samples: Vec<i16>,
    /// The sample rate of the uploaded WAV file.
    pub rate_hz: u32,
    /// When the request began to arrive.
    pub received: Instant,
    content_type: String,
    body: Vec<u8>,
}

/// How the engine answers a request.
#[derive(Clone, Debug)]
pub enum SttReply {
    /// Status 200 with this JSON document.
    Json(Value),
    /// An error with this HTTP status.
    Status(u16),
    /// Status 200 with this text, repeated until it fills 32 MiB.
    Oversized(String),
    /// No response until the client closes the connection.
    Hang,
    /// The connection is closed without a response, as if the engine had crashed.
    Disconnect,
}

type Script = Arc<dyn Fn(&SttRequest) -> SttReply + Send + Sync>;

/// Returns the embedding of a text.
pub type EmbeddingsModel = fn(&str) -> Vec<f32>;

struct HttpRequest {
    path: String,
    content_type: String,
    body: Vec<u8>,
    received: Instant,
}

struct ServerState {
    script: Script,
    embeddings_model: Option<EmbeddingsModel>,
    requests: Vec<SttRequest>,
    chat_reply: SttReply,
    chat_requests: Vec<Value>,
}

/// A stand-in engine on loopback, which stops on drop. It serves requests concurrently.
pub struct SttServer {
    address: SocketAddr,
    state: Arc<Mutex<ServerState>>,
}

impl SttRequest {
    /// Returns a text field of the form, or an empty string if it is missing.
    #[must_use]
    pub fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    /// Returns the length of the audio.
    #[must_use]
    pub fn duration(&self) -> Duration {
        Duration::from_secs_f64(self.samples.len() as f64 / f64::from(self.rate_hz.max(1)))
    }

    /// Sends the unchanged request to a real engine and returns its JSON response.
    pub fn forward(&self, engine: SocketAddr) -> anyhow::Result<Value> {
        let mut stream = TcpStream::connect(engine)?;
        stream.set_read_timeout(Some(DEFAULT_TIMEOUT))?;
        let head = format!(
            "POST {PATH} HTTP/1.0\r\nHost: {engine}\r\nContent-Type: {}\r\nContent-Length: {}\r\n\r\n",
            self.content_type,
            self.body.len()
        );
        stream.write_all(&[head.as_bytes(), &self.body].concat())?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        let (head, body) = response.split_once("\r\n\r\n").context("the response is truncated")?;
        ensure!(head.split(' ').nth(1) == Some("200"), "the engine responded with {response}");
        Ok(serde_json::from_str(body)?)
    }

    /// Returns a request with the same form fields and another WAV file.
    pub fn with_audio(&self, wav: &[u8]) -> anyhow::Result<Self> {
        let delimiter = delimiter(&self.content_type)?;
        let mut body = Vec::new();
        for (name, value) in &self.fields {
            let disposition = format!("Content-Disposition: form-data; name=\"{name}\"");
            write!(body, "{delimiter}\r\n{disposition}\r\n\r\n{value}\r\n")?;
        }
        let disposition = "Content-Disposition: form-data; name=\"file\"; filename=\"audio.wav\"";
        write!(body, "{delimiter}\r\n{disposition}\r\nContent-Type: audio/wav\r\n\r\n")?;
        body.extend_from_slice(wav);
        write!(body, "\r\n{delimiter}--\r\n")?;
        parse_form(self.content_type.clone(), body, Instant::now())
    }
}

impl SttReply {
    /// Returns a successful reply with this transcript.
    #[must_use]
    pub fn text(text: &str) -> Self {
        Self::Json(json!({ "text": text }))
    }
}

impl SttServer {
    /// Starts the engine on a free port. Until it is scripted, it returns empty transcripts.
    pub fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let server = Self { address: listener.local_addr()?, state: initial_state() };
        let state = Arc::downgrade(&server.state);
        std::thread::spawn(move || serve(&listener, &state));
        Ok(server)
    }

    /// Returns the value for `--stt-url`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://{}{PATH}", self.address)
    }

    /// Returns the value for `--stt-embeddings-url` and `--llm-url`.
    #[must_use]
    pub fn embeddings_url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Answers requests for embeddings with this model, or without one with status 500.
    pub fn embed_with(&self, model: Option<EmbeddingsModel>) {
        lock(&self.state).embeddings_model = model;
    }

    /// Answers all further requests for a chat completion with this reply.
    pub fn reply_to_chat(&self, reply: SttReply) {
        lock(&self.state).chat_reply = reply;
    }

    /// Returns the bodies of the requests for a chat completion.
    #[must_use]
    pub fn chat_requests(&self) -> Vec<Value> {
        lock(&self.state).chat_requests.clone()
    }

    /// Answers all further requests with this reply.
    pub fn reply(&self, reply: SttReply) {
        self.reply_with(move |_| reply.clone());
    }

    /// Answers all further requests with the result of `script`, which may block.
    pub fn reply_with(&self, script: impl Fn(&SttRequest) -> SttReply + Send + Sync + 'static) {
        lock(&self.state).script = Arc::new(script);
    }

    /// Returns the requests so far, including those that have not been answered yet.
    #[must_use]
    pub fn requests(&self) -> Vec<SttRequest> {
        lock(&self.state).requests.clone()
    }

    /// Returns the first request that satisfies the predicate.
    pub fn find_request(&self, predicate: impl Fn(&SttRequest) -> bool) -> Option<SttRequest> {
        lock(&self.state).requests.iter().find(|request| predicate(request)).cloned()
    }

    /// Returns the requests so far and forgets them.
    pub fn take_requests(&self) -> Vec<SttRequest> {
        std::mem::take(&mut lock(&self.state).requests)
    }
}

impl std::fmt::Debug for SttServer {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "SttServer({})", self.address)
    }
}

impl Drop for SttServer {
    fn drop(&mut self) {
        // Dropping the shared state tells the server thread to exit. Connecting once wakes the
        // thread from its blocking `accept`.
        self.state = initial_state();
        let _ = TcpStream::connect(self.address);
    }
}

/// Returns the sample rate and the samples of a mono WAV file with 16-bit linear PCM.
pub fn parse_wav(wav: &[u8]) -> anyhow::Result<(u32, Vec<i16>)> {
    let format = find(wav, b"fmt ").and_then(|at| wav.get(at + 8..at + 24));
    let format = format.context("the audio is not a WAV file")?;
    ensure!(format[..4] == [1, 0, 1, 0] && format[14] == 16, "the audio is not 16-bit mono PCM");
    let data = find(wav, b"data").and_then(|at| wav.get(at + 8..));
    let (pairs, _) = data.context("the WAV file has no samples")?.as_chunks();
    let samples = pairs.iter().copied().map(i16::from_le_bytes).collect();
    Ok((u32::from_le_bytes(format[4..8].try_into()?), samples))
}

fn initial_state() -> Arc<Mutex<ServerState>> {
    let script: Script = Arc::new(|_| SttReply::text(""));
    Arc::new(Mutex::new(ServerState {
        script,
        embeddings_model: None,
        requests: Vec::new(),
        chat_reply: SttReply::Status(404),
        chat_requests: Vec::new(),
    }))
}

fn serve(listener: &TcpListener, state: &Weak<Mutex<ServerState>>) {
    for stream in listener.incoming().flatten() {
        if state.strong_count() == 0 {
            return;
        }
        let state = Weak::clone(state);
        std::thread::spawn(move || {
            if let Err(error) = answer(stream, &state) {
                eprintln!("the stand-in STT engine could not answer a request: {error:#}");
            }
        });
    }
}

fn answer(mut stream: TcpStream, state: &Weak<Mutex<ServerState>>) -> anyhow::Result<()> {
    stream.set_read_timeout(Some(DEFAULT_TIMEOUT * 4))?;
    stream.set_nodelay(true)?;
    let HttpRequest { path, content_type, body, received } = read_request(&stream)?;
    let state = state.upgrade().context("the engine has stopped")?;
    let reply = if path == EMBEDDINGS_PATH {
        let model = lock(&state).embeddings_model;
        drop(state);
        model.map_or(Ok(SttReply::Status(500)), |model| embed(model, &body))?
    } else if path == CHAT_PATH {
        lock(&state).chat_requests.push(serde_json::from_slice(&body)?);
        lock(&state).chat_reply.clone()
    } else {
        ensure!(path == PATH, "unexpected request for {path}");
        let request = parse_form(content_type, body, received)?;
        lock(&state).requests.push(request.clone());
        let script = Arc::clone(&lock(&state).script);
        drop(state);
        script(&request)
    };
    let (status, body) = match reply {
        SttReply::Json(body) => (200, body.to_string()),
        SttReply::Status(status) => {
            (status, json!({ "error": { "message": "scripted failure" } }).to_string())
        }
        SttReply::Oversized(text) => {
            let text = text.repeat(OVERSIZED_BYTES / text.len().max(1));
            (200, format!("{{\"text\":\"{text}\"}}"))
        }
        SttReply::Hang => return Ok(stream.read_to_end(&mut Vec::new()).map(drop)?),
        SttReply::Disconnect => return Ok(()),
    };
    let response = format!(
        "HTTP/1.1 {status} \r\nConnection: close\r\nContent-Type: application/json\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    Ok(stream.write_all(response.as_bytes())?)
}

fn embed(model: EmbeddingsModel, body: &[u8]) -> anyhow::Result<SttReply> {
    let request: Value = serde_json::from_slice(body)?;
    let texts = request["input"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let data: Vec<Value> = texts.map(|text| json!({ "embedding": model(text) })).collect();
    Ok(SttReply::Json(json!({ "data": data })))
}

fn read_request(stream: &TcpStream) -> anyhow::Result<HttpRequest> {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let received = Instant::now();
    let start = head.first().context("the request is empty")?;
    let path = start.strip_prefix("POST ").and_then(|rest| rest.split(' ').next());
    let path = path.with_context(|| format!("unexpected request: {start}"))?.to_owned();
    let header = |wanted: &str| {
        let mut headers = head.iter().filter_map(|line| line.split_once(':'));
        let found = headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted));
        found.map(|(_, value)| value.trim()).with_context(|| format!("{wanted} is missing"))
    };
    let mut body = vec![0; header("Content-Length")?.parse()?];
    reader.read_exact(&mut body)?;
    Ok(HttpRequest { path, content_type: header("Content-Type")?.to_owned(), body, received })
}

/// Parses a `multipart/form-data` body (RFC 7578).
fn parse_form(
    content_type: String,
    body: Vec<u8>,
    received: Instant,
) -> anyhow::Result<SttRequest> {
    let end_of_part = format!("\r\n{}", delimiter(&content_type)?);
    let (mut fields, mut audio, mut rest) = (BTreeMap::new(), None, body.as_slice());
    while let Some(end) = find(rest, end_of_part.as_bytes()) {
        let blank_line = find(&rest[..end], b"\r\n\r\n").context("a part has no headers")?;
        let (head, value) =
            (String::from_utf8_lossy(&rest[..blank_line]), &rest[blank_line + 4..end]);
        let name = head.split(" name=\"").nth(1).and_then(|name| name.split('"').next());
        match name.context("a part has no name")? {
            "file" => audio = Some(parse_wav(value)?),
            name => drop(fields.insert(name.to_owned(), String::from_utf8(value.to_vec())?)),
        }
        rest = &rest[end + end_of_part.len()..];
    }
    let (rate_hz, samples) = audio.context("the form has no file")?;
    Ok(SttRequest { fields, samples, rate_hz, received, content_type, body })
}

fn delimiter(content_type: &str) -> anyhow::Result<String> {
    let (_, boundary) = content_type.split_once("boundary=").context("the body is not a form")?;
    Ok(format!("--{}", boundary.trim_matches('"')))
}

fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|window| window == wanted)
}

fn lock(state: &Mutex<ServerState>) -> MutexGuard<'_, ServerState> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}
