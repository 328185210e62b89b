//! Tests who may read transcripts, and what the audit log says about it. The worker has no
//! speech-to-text engine, so the transcripts stay pending.

use proto::v1::{
    GetRecordingTranscriptRequest, GetVoicemailTranscriptRequest, ListAuditRequest,
    SearchTranscriptsRequest, audit_trail_client::AuditTrailClient,
    transcripts_client::TranscriptsClient,
};
use tonic::Code;

use super::{
    agent_desktop_api::{apply_and_sync, with_session},
    recordings::{CONFIG, TestWorker, code, log_in, record_two_calls},
    *,
};

const AUDITOR: &str = "--- { kind: Agent, name: audrey, password: secret, role: auditor }\n";

fn search(query: &str, source: &str) -> SearchTranscriptsRequest {
    SearchTranscriptsRequest { query: query.into(), source: source.into(), ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transcripts_have_the_access_rules_of_their_audio() {
    let cluster = ThreeNodeCluster::start().await;
    let endpoint = format!("http://{}", cluster.nodes[0].endpoint);
    let mut client = TranscriptsClient::connect(endpoint.clone()).await.expect("the node is up");
    wait_until("the node says that it needs a database", async || {
        let refused = client.search_transcripts(search("cancel", "")).await.err()?;
        (refused.code() == Code::FailedPrecondition && refused.message().contains("--database"))
            .then_some(())
    })
    .await;

    let worker = TestWorker::start(&cluster, &["master.key"]).await;
    apply_and_sync(&cluster, &[CONFIG, AUDITOR].concat(), "marker").await;
    let [annas, bens] = Box::pin(record_two_calls(&cluster)).await.map(|recording| recording.id);
    for (user, id, expected) in [
        ("anna", annas, Code::PermissionDenied),
        ("vera", annas, Code::PermissionDenied),
        ("otto", annas, Code::PermissionDenied),
        ("rival@acme", annas, Code::NotFound),
        ("kim", bens, Code::NotFound),
        ("kim", annas, Code::Ok),
        ("audrey", bens, Code::Ok),
    ] {
        let request =
            with_session(&log_in(&cluster, user).await, GetRecordingTranscriptRequest { id });
        assert_eq!(code(client.get_recording_transcript(request).await), expected, "{user}");
    }
    for (user, request, expected) in [
        ("otto", search("cancel", ""), Code::PermissionDenied),
        ("audrey", search("cancel", "voicemail"), Code::PermissionDenied),
        ("kim", search("\"cancel", ""), Code::InvalidArgument),
        ("kim", search("cancel", "voicemail"), Code::Ok),
    ] {
        let request = with_session(&log_in(&cluster, user).await, request);
        assert_eq!(code(client.search_transcripts(request).await), expected, "{user}");
    }
    let missing = client.get_voicemail_transcript(GetVoicemailTranscriptRequest { id: 1 }).await;
    assert_eq!(code(missing), Code::NotFound);

    let mut audit = AuditTrailClient::connect(endpoint).await.expect("the node is up");
    let list = audit.list(ListAuditRequest::default()).await.expect("the audit log is readable");
    let lines = list.into_inner().lines;
    let read =
        lines.iter().filter(|it| it.method.starts_with("Transcripts.") && it.outcome == "done");
    assert_eq!(
        read.map(|it| format!("{}: {}", it.who, it.subject)).collect::<Vec<_>>(),
        [
            format!("kim: tenant main, recording {annas:016x}: read"),
            format!("audrey: tenant main, recording {bens:016x}: read"),
            "kim: tenant main: search, 0 transcripts found".to_owned(),
        ]
    );
    assert!(!format!("{lines:?}").contains("cancel"));
    worker.stop().await;
}
