//! Tests each kind of TTS engine, including engines that fail.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use speech::AudioClip;
use speech::audio_file;
use speech::tts::{TTS_TIMEOUT, TtsEngine, TtsError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

/// Returns a WAV file with half a second of a loud square wave.
fn wav_file() -> Vec<u8> {
    audio_file::encode_wav(&AudioClip::from(
        (0..4_000).map(|n| if n % 20 < 10 { 3_000 } else { -3_000 }).collect::<Vec<i16>>(),
    ))
}

/// Returns an engine that runs a shell script. `$0` in the script is a directory that contains
/// `sound.wav`.
fn script_engine(folder: &Path, lines: &str) -> TtsEngine {
    std::fs::write(folder.join("sound.wav"), wav_file()).expect("the WAV file should be written");
    let args = ["-c".to_owned(), lines.to_owned(), folder.display().to_string()];
    TtsEngine::Command { program: "sh".to_owned(), args: args.to_vec() }
}

#[tokio::test]
async fn program_receives_sanitised_text_and_the_language() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let engine = script_engine(
        folder.path(),
        r#"cat >"$0/text"; echo "$CORDBOARD_LANGUAGE" >"$0/language"; cat "$0/sound.wav""#,
    );
    let clip = engine.synthesize("--help $(date) <b>\u{1}\nGrüße", "de-AT").await?;
    assert_eq!(clip.seconds(), 0.5);
    assert_eq!(std::fs::read_to_string(folder.path().join("text"))?, "--help $(date) <b> Grüße\n");
    assert_eq!(std::fs::read_to_string(folder.path().join("language"))?, "de-AT\n");
    Ok(())
}

#[tokio::test]
async fn program_failure_quotes_its_error() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let error = async |lines: &str| {
        script_engine(folder.path(), lines)
            .synthesize("Hello", "en")
            .await
            .expect_err("synthesis should fail")
            .to_string()
    };
    let quoted = error("echo loading >&2; echo 'no such voice' >&2; echo >&2; exit 3").await;
    assert_eq!(quoted, "the text-to-speech engine failed: no such voice");
    assert!(error("exit 3").await.ends_with("exit status: 3"));
    assert_eq!(
        error("echo Hello").await,
        "the output of the text-to-speech engine is a text file, not an audio file"
    );
    let missing = TtsEngine::Command { program: "/no/such/engine".to_owned(), args: Vec::new() };
    assert!(
        missing
            .synthesize("Hello", "en")
            .await
            .expect_err("synthesis should fail when the program is missing")
            .to_string()
            .contains("cannot start the text-to-speech engine /no/such/engine")
    );
    Ok(())
}

#[tokio::test]
async fn program_with_endless_output_is_stopped() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let endless = script_engine(folder.path(), "cat /dev/zero").synthesize("Hello", "en").await;
    assert!(matches!(endless, Err(TtsError::OutputTooLarge)), "{endless:?}");
    Ok(())
}

#[tokio::test]
async fn cancellation_kills_the_program_and_its_children() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let engine = script_engine(
        folder.path(),
        r#"sleep 600 & echo "$$ $!" >"$0/new"; mv "$0/new" "$0/ids"; wait"#,
    );
    let ids = folder.path().join("ids");
    tokio::select! {
        result = engine.synthesize("Hello", "en") => anyhow::bail!("{result:?}"),
        () = wait_until(|| ids.exists()) => {}
    }
    for id in std::fs::read_to_string(ids)?.split_whitespace() {
        wait_until(|| !is_running(id)).await;
    }
    Ok(())
}

/// Returns true if a process exists and is not a zombie.
fn is_running(id: &str) -> bool {
    let state = std::fs::read_to_string(PathBuf::from("/proc").join(id).join("stat"));
    state.is_ok_and(|state| !state.contains(") Z "))
}

async fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn slow_program_times_out() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let started = tokio::time::Instant::now();
    let slow = script_engine(folder.path(), "sleep 600").synthesize("Hello", "en").await;
    assert!(matches!(slow, Err(TtsError::Timeout)), "{slow:?}");
    assert!(started.elapsed() >= TTS_TIMEOUT && started.elapsed() < TTS_TIMEOUT * 2);
    Ok(())
}

#[tokio::test]
async fn empty_text_and_invalid_language_are_rejected() {
    for text in ["", " \n", "..."] {
        assert!(matches!(TtsEngine::Espeak.synthesize(text, "en").await, Err(TtsError::EmptyText)));
    }
    for language in ["", "-m", "../de", "de;ls"] {
        assert!(matches!(
            TtsEngine::Espeak.synthesize("Hello", language).await,
            Err(TtsError::InvalidLanguage(_))
        ));
    }
}

/// Starts a mock TTS service that answers one request. Its task returns that request.
async fn mock_service(
    status: &'static str,
    response: Vec<u8>,
) -> anyhow::Result<(TtsEngine, tokio::task::JoinHandle<String>)> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    // This fails harmlessly if another test has installed the crypto provider.
    #[expect(deprecated, reason = "`ring` builds without cmake")]
    let _ = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
    let engine = TtsEngine::Http {
        client: reqwest::Client::builder().no_proxy().build()?,
        url: format!("http://{}", listener.local_addr()?),
        key: Some(speech::api_key::ApiKey::new("secret".to_owned(), None)),
        model: "tts-1".to_owned(),
        voices: BTreeMap::from([("de".to_owned(), "anna".to_owned())]),
    };
    let server = tokio::spawn(async move {
        let (mut stream, _) =
            listener.accept().await.expect("the mock service accepts a connection");
        let mut request = Vec::new();
        while !request.ends_with(b"}") {
            stream.read_buf(&mut request).await.expect("the mock service reads the request");
        }
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
            response.len()
        );
        stream
            .write_all(&[head.as_bytes(), &response].concat())
            .await
            .expect("the mock service writes the response");
        String::from_utf8(request).expect("the request should be UTF-8")
    });
    Ok((engine, server))
}

#[tokio::test]
async fn service_receives_an_openai_compatible_request() -> anyhow::Result<()> {
    let (engine, server) = mock_service("200 OK", wav_file()).await?;
    assert_eq!(engine.synthesize("Guten \"Tag\"", "de-AT").await?.seconds(), 0.5);
    let request = server.await?;
    assert!(request.starts_with("POST /v1/audio/speech HTTP/1.1\r\n"), "{request}");
    assert!(request.to_lowercase().contains("\r\nauthorization: bearer secret\r\n"), "{request}");
    let body: serde_json::Value =
        serde_json::from_str(request.split("\r\n\r\n").nth(1).unwrap_or_default())?;
    let expected = serde_json::json!(
        { "model": "tts-1", "input": "Guten \"Tag\"", "voice": "anna", "response_format": "wav" });
    assert_eq!(body, expected);
    Ok(())
}

#[tokio::test]
async fn service_failure_quotes_its_error() -> anyhow::Result<()> {
    let (engine, _) =
        mock_service("401 Unauthorized", br#"{"error":{"message":"wrong key"}}"#.to_vec()).await?;
    let refused = engine
        .synthesize("Hallo", "de")
        .await
        .expect_err("the TTS server should reject the request");
    assert_eq!(
        refused.to_string(),
        "the text-to-speech engine failed: 401 Unauthorized: wrong key"
    );
    assert!(matches!(engine.synthesize("Bonjour", "fr").await, Err(TtsError::NoVoice(_))));
    let connection_error = engine
        .synthesize("Hallo", "de")
        .await
        .expect_err("the request fails after the mock service has stopped")
        .to_string();
    assert!(connection_error.contains("refused"), "{connection_error}");
    Ok(())
}

/// Checks that the eSpeak engine needs no configuration. If eSpeak is not installed, the test
/// passes without synthesising anything.
#[tokio::test]
async fn espeak_works_without_configuration() {
    match TtsEngine::Espeak.synthesize("Twenty-one [[h'aI]]", "en").await {
        Ok(clip) => assert!((0.5..5.0).contains(&clip.seconds()), "{} s", clip.seconds()),
        Err(TtsError::Start { reason, .. }) => {
            assert_eq!(reason.kind(), std::io::ErrorKind::NotFound)
        }
        Err(error) => panic!("{error}"),
    }
}
