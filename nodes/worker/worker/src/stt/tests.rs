//! Tests the STT engines against stand-in services on loopback and against shell scripts.

mod service_variants;

use axum::{
    Router,
    body::Bytes,
    http::{HeaderMap, StatusCode},
    response::{IntoResponse as _, Response},
    routing::post,
};
use proto::v1::{GrammarIntent, RecognitionOutcome, RecognizeRequest, SpeechGrammar};
use serde_json::json;
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

use super::{
    SttPriority::{Background, Live},
    *,
};
use crate::test_servers::{direct_transport, serve};

const SAMPLES: [i16; 8_000] = [0x4141; 8_000];
/// A time limit that no test reaches.
const LONG: Duration = Duration::from_secs(600);
/// How long a test watches for a request that must not arrive.
const QUIET: Duration = Duration::from_millis(150);

/// A service whose every response the test writes.
struct StandIn {
    url: String,
    requests: mpsc::Receiver<Received>,
}

struct Received {
    headers: HeaderMap,
    body: String,
    reply: oneshot::Sender<Response>,
}

impl StandIn {
    async fn start() -> Self {
        Self::at("/v1/audio/transcriptions").await
    }

    /// Starts a service that answers 404 on every other path.
    async fn at(path: &str) -> Self {
        let (sender, requests) = mpsc::channel(16);
        let handler = move |headers: HeaderMap, body: Bytes| async move {
            let ((reply, response), body) = (oneshot::channel(), String::from_utf8_lossy(&body));
            let _ = sender.send(Received { headers, body: body.into_owned(), reply }).await;
            response.await.unwrap_or_default()
        };
        let address = serve(Router::new().route(path, post(handler))).await;
        Self { url: format!("http://{address}"), requests }
    }

    fn transport(&self) -> Transport {
        let client = direct_transport().unrestricted_client().expect("the client is built");
        let engine = HttpEngine::new(client, &self.url, "base", None);
        Transport::Http(Box::new(engine.expect("the URL is valid")))
    }

    fn engine(&self, fallback: Option<&Self>, live_timeout: Duration) -> SttEngine {
        let fallback = fallback.map(Self::transport);
        SttEngine::new(
            self.transport(),
            fallback,
            None,
            live_timeout,
            Concurrency::default(),
            SttMetrics::default(),
        )
    }

    async fn next(&mut self) -> Received {
        let request = timeout(Duration::from_secs(30), self.requests.recv()).await;
        request.ok().flatten().expect("a request arrives")
    }

    async fn is_quiet(&mut self) -> bool {
        timeout(QUIET, self.requests.recv()).await.is_err()
    }
}

impl Received {
    fn field(&self, name: &str) -> Option<&str> {
        self.body.split_once(&format!("name=\"{name}\"\r\n\r\n"))?.1.split("\r\n").next()
    }

    fn respond(self, response: impl axum::response::IntoResponse) {
        let _ = self.reply.send(response.into_response());
    }

    fn say(self, text: &str) {
        self.respond(json!({ "text": text }).to_string());
    }

    fn rate_limit(self, seconds: &str) {
        self.respond((StatusCode::TOO_MANY_REQUESTS, [("retry-after", seconds)]).into_response());
    }
}

fn start(engine: &SttEngine, priority: SttPriority) -> JoinHandle<Result<String, SttError>> {
    let engine = engine.clone();
    tokio::spawn(async move {
        let request = SttRequest { samples: &SAMPLES, language: "de-AT", hints: "a\nb", priority };
        Ok(engine.transcribe(request).await?.text)
    })
}

fn configured(config: &SttConfig) -> anyhow::Result<SttEngine> {
    let engine = config.engine(&direct_transport(), SttMetrics::default())?;
    engine.ok_or_else(|| anyhow::anyhow!("no engine is selected"))
}

#[tokio::test]
async fn request_is_a_form_with_audio_language_hints_and_key() -> anyhow::Result<()> {
    let (mut service, key) = (StandIn::start().await, tempfile::NamedTempFile::new()?);
    std::fs::write(&key, "secret\n")?;
    let engine = configured(&SttConfig {
        stt_url: Some(format!("{}/v1/", service.url)),
        stt_model: "base".into(),
        stt_key_file: Some(key.path().into()),
        ..SttConfig::default()
    })?;
    let result = start(&engine, Live);
    let request = service.next().await;
    let fields = ["model", "language", "prompt", "response_format"].map(|it| request.field(it));
    assert_eq!(fields, ["base", "de", "a b", "verbose_json"].map(Some));
    assert!(request.body.contains("\r\n\r\nRIFF") && request.body.contains(&"A".repeat(16_000)));
    assert_eq!(request.headers["authorization"], "Bearer secret");
    assert!(!request.headers.contains_key("priority"));
    request.say(" Rechnung ");
    assert_eq!(result.await??, "Rechnung");
    Ok(())
}

#[test]
fn url_may_be_a_base_or_the_full_path() -> anyhow::Result<()> {
    let endpoint = |url: &str| http_engine::endpoint(url, "/audio/transcriptions");
    for path in ["", "/", "/v1", "/v1/audio/transcriptions/"] {
        let url = endpoint(&format!("http://127.0.0.1/stt{path}"))?;
        assert_eq!(url.as_str(), "http://127.0.0.1/stt/v1/audio/transcriptions");
    }
    let full = "https://127.0.0.1/deployments/a/audio/transcriptions?api-version=1";
    assert_eq!(endpoint(full)?.as_str(), full);
    Ok(())
}

#[test]
fn invalid_flags_are_named() {
    let (url, default) = (|| Some("http://127.0.0.1".to_owned()), SttConfig::default);
    let command = |text: &str| Some(text.to_owned());
    let missing_file = Some("/no/such/key".into());
    for (config, expected) in [
        (SttConfig { stt_url: command("localhost:80"), ..default() }, "invalid --stt-url"),
        (SttConfig { stt_command: command("/no/such"), ..default() }, "invalid --stt-command"),
        (SttConfig { stt_url: url(), stt_command: command("sh"), ..default() }, "combined"),
        (SttConfig { stt_url: url(), stt_key_file: missing_file, ..default() }, "--stt-key-file"),
        (SttConfig { stt_fallback_url: url(), ..default() }, "needs a primary"),
        (SttConfig { stt_url: command(""), ..default() }, "no engine"),
    ] {
        let error = configured(&config).err().map(|error| error.to_string()).unwrap_or_default();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[tokio::test]
async fn refusal_of_verbose_json_is_remembered() -> anyhow::Result<()> {
    let mut service = StandIn::start().await;
    let engine = service.engine(None, LONG);
    for is_first in [true, false] {
        let result = start(&engine, Live);
        if is_first {
            service.next().await.respond(StatusCode::BAD_REQUEST);
        }
        let request = service.next().await;
        assert_eq!(request.field("response_format"), Some("json"));
        request.say("hello");
        assert_eq!(result.await??, "hello");
    }
    Ok(())
}

#[tokio::test]
async fn bad_responses_are_errors() -> anyhow::Result<()> {
    let mut service = StandIn::start().await;
    let engine = service.engine(None, LONG);
    let wrong_key = json!({ "error": { "message": "wrong key" } }).to_string();
    for (status, body, expected) in [
        (200, "<html>".to_owned(), "not JSON"),
        (200, " ".repeat(RESPONSE_BYTES_MAX + 1), "larger than"),
        (401, wrong_key, "401 Unauthorized: wrong key"),
        (413, "too long".to_owned(), "too long"),
    ] {
        let result = start(&engine, Live);
        service.next().await.respond((StatusCode::from_u16(status)?, body));
        let error = result.await?.expect_err("the response is bad");
        assert!(error.to_string().contains(expected), "{error}");
    }
    Ok(())
}

#[tokio::test]
async fn live_request_is_repeated_once_after_a_temporary_failure() -> anyhow::Result<()> {
    let mut service = StandIn::start().await;
    let engine = service.engine(None, LONG);
    let broken_body = futures::stream::iter([Err::<Bytes, _>(std::io::Error::other("reset"))]);
    for failure in [
        StatusCode::TOO_MANY_REQUESTS.into_response(),
        StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        axum::body::Body::from_stream(broken_body).into_response(),
    ] {
        let result = start(&engine, Live);
        service.next().await.respond(failure);
        service.next().await.say("billing");
        assert_eq!(result.await??, "billing");
    }

    let result = start(&engine, Live);
    for _ in 0..2 {
        service.next().await.respond(StatusCode::BAD_GATEWAY);
    }
    assert!(matches!(result.await?, Err(SttError::Status(StatusCode::BAD_GATEWAY, _))));

    // The caller does not wait for a retry that would come too late.
    let result = start(&engine, Live);
    service.next().await.rate_limit("590");
    assert_eq!(result.await?, Err(SttError::RateLimited(Duration::from_secs(590))));
    Ok(())
}

#[tokio::test]
async fn hung_engine_times_out_and_is_counted() -> anyhow::Result<()> {
    let service = StandIn::start().await;
    let engine = service.engine(None, QUIET);
    assert_eq!(start(&engine, Live).await?, Err(SttError::Timeout(QUIET)));
    let labels = [("engine", "primary"), ("priority", "live")];
    assert_eq!(engine.0.metrics.requests_of(labels, "unanswered").get(), 1);
    Ok(())
}

#[tokio::test]
async fn fallback_is_used_only_when_the_primary_fails() -> anyhow::Result<()> {
    let (mut primary, mut fallback) = (StandIn::start().await, StandIn::start().await);
    let engine = primary.engine(Some(&fallback), LONG);
    let result = start(&engine, Live);
    let request = primary.next().await;
    assert!(fallback.is_quiet().await);
    request.say("first");
    assert_eq!(result.await??, "first");

    let result = start(&engine, Live);
    primary.next().await.rate_limit("1");
    fallback.next().await.say("second");
    assert_eq!(result.await??, "second");

    let result = start(&engine, Live);
    primary.next().await.respond(StatusCode::INTERNAL_SERVER_ERROR);
    fallback.next().await.respond(StatusCode::PAYLOAD_TOO_LARGE);
    assert!(result.await?.is_err_and(|error| matches!(error, SttError::BothFailed(..))));
    Ok(())
}

#[tokio::test]
async fn slow_primary_races_with_the_fallback() -> anyhow::Result<()> {
    let (mut primary, mut fallback) = (StandIn::start().await, StandIn::start().await);
    let engine = primary.engine(Some(&fallback), Duration::from_secs(4));
    let results = [start(&engine, Live), start(&engine, Live)];
    let waiting = [primary.next().await, primary.next().await];
    fallback.next().await.respond(StatusCode::PAYLOAD_TOO_LARGE);
    fallback.next().await.say("second");
    // Once the fallback has answered one request, the primary engine answers the other.
    let (first, _, rest) = futures::future::select_all(results).await;
    assert_eq!(first??, "second");
    waiting.into_iter().for_each(|request| request.say("first"));
    for result in rest {
        assert_eq!(result.await??, "first");
    }
    Ok(())
}

#[tokio::test]
async fn no_priority_waits_for_another() -> anyhow::Result<()> {
    let priorities = [(Live, None), (SttPriority::Turn, Some("u=5")), (Background, Some("u=7"))];
    for (priority, urgency) in priorities {
        let mut service = StandIn::start().await;
        let engine = configured(&SttConfig {
            stt_url: Some(service.url.clone()),
            stt_concurrency: NonZeroU16::new(3),
            stt_turn_concurrency: NonZeroU16::new(3),
            stt_backlog_concurrency: NonZeroU16::new(3),
            ..SttConfig::default()
        })?;
        let others = priorities.iter().filter(|(other, _)| *other != priority);
        let _waiting: Vec<_> =
            others.flat_map(|it| [it.0; 10]).map(|it| start(&engine, it)).collect();
        let mut running = Vec::new();
        for _ in 0..6 {
            running.push(service.next().await);
        }
        assert!(service.is_quiet().await, "a priority has exceeded its limit");

        let result = start(&engine, priority);
        let request = service.next().await;
        assert_eq!(request.headers.get("priority").and_then(|it| it.to_str().ok()), urgency);
        request.say("billing");
        assert_eq!(result.await??, "billing");
    }
    Ok(())
}

#[tokio::test]
async fn busy_tenant_leaves_room_in_the_engine_for_another() -> anyhow::Result<()> {
    for priority in [Live, Background] {
        let mut service = StandIn::start().await;
        let (stt_url, stt_concurrency) = (Some(service.url.clone()), NonZeroU16::new(2));
        let engine = configured(&SttConfig { stt_url, stt_concurrency, ..SttConfig::default() })?;
        let start_for = |tenant: &'static str| {
            let request = SttRequest { samples: &SAMPLES, language: "", hints: tenant, priority };
            let engine = engine.clone();
            let transcribing = async move { engine.transcribe(request).await };
            tokio::spawn(fair_share::on_behalf_of(tenant, transcribing))
        };
        let _backlog = [(); 10].map(|()| start_for("busy"));
        let _held = [service.next().await, service.next().await];

        let quiet = start_for("quiet");
        let request = service.next().await;
        assert_eq!(request.field("prompt"), Some("quiet"));
        request.say("billing");
        assert_eq!(quiet.await??.text, "billing");
    }
    Ok(())
}

#[tokio::test]
async fn background_requests_respect_retry_after() -> anyhow::Result<()> {
    let mut service = StandIn::start().await;
    let engine = service.engine(None, LONG);
    let (result, started) = (start(&engine, Background), Instant::now());
    service.next().await.rate_limit("1");
    service.next().await.say("later");
    assert_eq!(result.await??, "later");
    assert!(started.elapsed() >= Duration::from_secs(1));

    let result = start(&engine, Background);
    service.next().await.rate_limit(&u64::MAX.to_string());
    for result in [result.await?, start(&engine, Background).await?] {
        assert!(matches!(result, Err(SttError::RateLimited(delay)) if delay <= SUSPENSION_MAX));
    }
    let result = start(&engine, Live);
    service.next().await.say("callers still get through");
    assert!(result.await?.is_ok());
    Ok(())
}

#[tokio::test]
async fn command_reads_a_wav_file_and_writes_text_or_json() -> anyhow::Result<()> {
    let script = tempfile::NamedTempFile::new()?;
    let stt_command = Some(format!("sh {}", script.path().display()));
    let engine = configured(&SttConfig { stt_command, ..SttConfig::default() })?;
    for (lines, expected) in [
        (
            "wc -c; echo $CORDBOARD_LANGUAGE $CORDBOARD_HINTS $CORDBOARD_PRIORITY",
            "16044 de a b live",
        ),
        ("echo '{\"text\": \"hello\"}'", "hello"),
    ] {
        std::fs::write(&script, lines)?;
        assert_eq!(start(&engine, Live).await??, expected);
    }
    std::fs::write(&script, "yes")?;
    assert_eq!(start(&engine, Live).await?, Err(SttError::ResponseTooLarge));
    std::fs::write(&script, "echo my password >&2; exit 3")?;
    let error = start(&engine, Live).await?.expect_err("the command fails").to_string();
    assert!(error.contains("status: 3") && !error.contains("password"), "{error}");
    Ok(())
}

#[tokio::test]
async fn recognition_matches_speech_but_not_invented_text() -> anyhow::Result<()> {
    let mut service = StandIn::start().await;
    let engine = service.engine(None, LONG);
    let phrases = ["invoice", "refund", "payment", "charge"].map(String::from).into();
    let intents = vec![GrammarIntent { name: "billing".into(), phrases }];
    let grammar = SpeechGrammar { language: "en".into(), intents, ..SpeechGrammar::default() };
    for (text, outcome) in [
        ("I have a question about my invoice.".to_owned(), RecognitionOutcome::Match),
        (String::new(), RecognitionOutcome::NoSpeech),
        (speech_text::hints(&grammar), RecognitionOutcome::NoSpeech),
    ] {
        let request = RecognizeRequest {
            samples: vec![1; 1_600].into(),
            grammar: Some(grammar.clone()),
            tenant_number: 1,
        };
        let answer = async {
            let request = service.next().await;
            assert!(request.field("prompt").is_some_and(|hints| hints.contains("refund")));
            request.say(&text);
        };
        let (result, ()) = tokio::join!(engine.recognize(request), answer);
        assert_eq!(result.map(|result| result.outcome()), Ok(outcome), "{text}");
    }
    Ok(())
}
