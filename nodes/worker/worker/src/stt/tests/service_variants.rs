//! Tests the ways in which Azure OpenAI and whisper.cpp differ from OpenAI's own service.

use axum::http::{HeaderName, StatusCode};

use super::{Live, StandIn, configured, start};
use crate::{stt::SttConfig, test_servers::direct_transport, tts_engine::TtsConfig};

const AZURE_HEADER: HeaderName = HeaderName::from_static("api-key");

/// Starts a deployment of Azure OpenAI, and returns it with its full URL.
async fn deployment(resource: &str) -> (StandIn, Option<String>) {
    let path = format!("/openai/deployments/model/{resource}");
    let service = StandIn::at(&path).await;
    let url = format!("{}{path}?api-version=2024-10-21", service.url);
    (service, Some(url))
}

/// Checks that the next request has the key only in Azure's header, and refuses it.
async fn expect_key(service: &mut StandIn) {
    let request = service.next().await;
    assert_eq!(request.headers["api-key"], "secret");
    assert!(!request.headers.contains_key("authorization"));
    request.respond(StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn each_service_gets_its_key_in_the_configured_header() -> anyhow::Result<()> {
    let key = tempfile::NamedTempFile::new()?;
    std::fs::write(&key, "secret\n")?;
    let (mut primary, stt_url) = deployment("audio/transcriptions").await;
    let (mut fallback, stt_fallback_url) = deployment("audio/transcriptions").await;
    let (mut embeddings, stt_embeddings_url) = deployment("embeddings").await;
    let config = SttConfig {
        stt_url,
        stt_key_file: Some(key.path().into()),
        stt_key_header: Some(AZURE_HEADER),
        stt_fallback_url,
        stt_fallback_key_file: Some(key.path().into()),
        stt_fallback_key_header: Some(AZURE_HEADER),
        stt_embeddings_url,
        stt_embeddings_key_file: Some(key.path().into()),
        stt_embeddings_key_header: Some(AZURE_HEADER),
        ..SttConfig::default()
    };
    let engine = configured(&config)?;
    let matcher = config.embeddings(&direct_transport())?.expect("the flags select a service");
    let services = async {
        for service in [&mut primary, &mut fallback, &mut embeddings] {
            expect_key(service).await;
        }
    };
    tokio::join!(Box::pin(engine.check()), Box::pin(matcher.check()), services);

    let (mut voice, speech_url) = deployment("audio/speech").await;
    let config = TtsConfig {
        speech_url,
        speech_key_file: Some(key.path().into()),
        speech_key_header: Some(AZURE_HEADER),
        speech_voices: vec!["en=alloy".into()],
        ..TtsConfig::default()
    };
    let engine = config.engine(&direct_transport()).expect("the flags select an engine");
    let (result, ()) = tokio::join!(engine.synthesize("Hello", "en"), expect_key(&mut voice));
    assert!(result.is_err_and(|error| error.to_string().contains("403")));
    Ok(())
}

#[tokio::test]
async fn inference_is_the_path_of_whisper_cpp_or_a_base_url() -> anyhow::Result<()> {
    for (path, split_on_word) in
        [("/inference", Some("true")), ("/inference/v1/audio/transcriptions", None)]
    {
        let mut service = StandIn::at(path).await;
        let stt_url = Some(format!("{}/inference", service.url));
        let engine = configured(&SttConfig { stt_url, ..SttConfig::default() })?;
        for _ in 0..2 {
            let result = start(&engine, Live);
            let request = service.next().await;
            assert_eq!(request.field("split_on_word"), split_on_word);
            request.say("billing");
            assert_eq!(result.await??, "billing");
        }
    }
    Ok(())
}
