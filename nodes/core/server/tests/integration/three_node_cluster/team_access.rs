//! Tests that a supervisor keeps the calls of an agent who is moved or deleted, that the new team's
//! supervisor does not get them, and that refusals are audited.

use proto::v1::{
    DeleteRequest, GetCallRequest, GetContactRequest, GetRecordingAudioRequest,
    GetRecordingRequest, GetRecordingTranscriptRequest, ListAuditRequest, ListCallsRequest,
    ListEvaluationsRequest, ListMissedRecordingsRequest, ListRecordingsRequest,
    StartEvaluationRequest, audit_trail_client::AuditTrailClient, history_client::HistoryClient,
    quality_client::QualityClient, recordings_client::RecordingsClient,
    transcripts_client::TranscriptsClient,
};
use tonic::Code;

use super::{
    agent_desktop_api::{apply_and_sync, with_session},
    recordings::{CONFIG, TestWorker, code, log_in, record_two_calls},
    *,
};

const SOUTH: &str = "\
--- { kind: Team, name: south, queues: [support] }
--- { kind: Agent, name: sam, password: secret, role: supervisor, leads: [south] }
--- { kind: EvaluationForm, name: basics, sections: [{ name: all, questions: [{ name: polite }] }] }
";
const UNKNOWN_RECORDING: u64 = 0xabc;

fn download(id: u64) -> GetRecordingAudioRequest {
    GetRecordingAudioRequest { id, length: 1_000, starts_download: true, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn access_follows_the_team_of_the_call_and_refusals_are_audited() {
    let cluster = ThreeNodeCluster::start().await;
    let worker = TestWorker::start(&cluster, &["master.key"]).await;
    let config = [CONFIG, SOUTH].concat();
    apply_and_sync(&cluster, &config, "created").await;
    let [annas, _] = Box::pin(record_two_calls(&cluster)).await;
    let endpoint = Channel::from_shared(format!("http://{}", cluster.nodes[0].endpoint));
    let node = endpoint.expect("the address is valid").connect().await.expect("the node is up");
    let (id, call_id) = (annas.id, format!("{:016x}", annas.call_id));
    let kim = log_in(&cluster, "kim").await;
    wait_until("the call can be evaluated", async || {
        let (call_id, form) = (call_id.clone(), "basics".into());
        let start =
            with_session(&kim, StartEvaluationRequest { call_id, form, ..Default::default() });
        QualityClient::new(node.clone()).start_evaluation(start).await.ok()
    })
    .await;

    let moved = config.replace("team: north, start", "team: south, start");
    assert_ne!(moved, config);
    apply_and_sync(&cluster, &moved, "moved").await;
    Box::pin(check_access(&cluster, &node, id, &call_id)).await;
    Box::pin(check_refusals(&cluster, &node, id)).await;

    let delete =
        DeleteRequest { kind: "Agent".into(), names: vec!["anna".into()], ..Default::default() };
    let mut admin = cluster.admin(0).await.expect("the node is running");
    assert_eq!(admin.delete(delete).await.expect("the node answers").into_inner().errors, []);
    apply_and_sync(&cluster, "", "deleted").await;
    Box::pin(check_access(&cluster, &node, id, &call_id)).await;
    worker.stop().await;
}

/// Checks that Kim, who led Anna's team during the call, has access to it, and that Sam has none.
async fn check_access(cluster: &ThreeNodeCluster, node: &Channel, id: u64, call_id: &str) {
    let (mut recordings, mut history) =
        (RecordingsClient::new(node.clone()), HistoryClient::new(node.clone()));
    for (user, expected, count) in [("kim", Code::Ok, 1), ("sam", Code::NotFound, 0)] {
        let session = log_in(cluster, user).await;
        let show = with_session(&session, GetRecordingRequest { id, original: false });
        assert_eq!(code(recordings.get_recording(show).await), expected, "{user}");
        let audio = recordings.get_recording_audio(with_session(&session, download(id))).await;
        assert_eq!(code(audio), expected, "{user}");
        let read = with_session(&session, GetRecordingTranscriptRequest { id });
        let transcript = TranscriptsClient::new(node.clone()).get_recording_transcript(read).await;
        assert_eq!(code(transcript), expected, "{user}");
        let contact = GetContactRequest { call_id: call_id.into(), contact_id: 0 };
        let contact = history.get_contact(with_session(&session, contact)).await;
        assert_eq!(code(contact), expected, "{user}");

        // The nodes also have the records of recent calls.
        let mut admin = cluster.admin(0).await.expect("the node is running");
        let ended = ListCallsRequest { ended: true, ..ListCallsRequest::default() };
        let ended = admin.list_calls(with_session(&session, ended)).await;
        assert_eq!(ended.expect("it succeeds").get_ref().calls.len(), count, "{user}");
        let call = admin.get_call(with_session(&session, GetCallRequest { call: call_id.into() }));
        assert_eq!(call.await.is_ok(), expected == Code::Ok, "{user}");

        let search = ListRecordingsRequest { agent: "anna".into(), ..Default::default() };
        let listed = recordings.list_recordings(with_session(&session, search)).await;
        assert_eq!(listed.expect("it succeeds").get_ref().recordings.len(), count, "{user}");
        let search = ListEvaluationsRequest { agent: "anna".into(), ..Default::default() };
        let mut quality = QualityClient::new(node.clone());
        let listed = quality.list_evaluations(with_session(&session, search)).await;
        assert_eq!(listed.map_or(0, |page| page.get_ref().evaluations.len()), count, "{user}");
        // The mock gateway uploads no audio.
        let report =
            ListMissedRecordingsRequest { reason: "no-audio".into(), ..Default::default() };
        let missed = history.list_missed_recordings(with_session(&session, report)).await;
        assert_eq!(missed.expect("it succeeds").get_ref().calls.len(), count, "{user}");
    }
}

async fn check_refusals(cluster: &ThreeNodeCluster, node: &Channel, id: u64) {
    let mut recordings = RecordingsClient::new(node.clone());
    let sam = log_in(cluster, "sam").await;
    let mut messages = Vec::new();
    for id in [id, UNKNOWN_RECORDING] {
        let refused = recordings.get_recording_audio(with_session(&sam, download(id))).await;
        let refused = refused.expect_err("Sam has no access");
        messages.push((refused.code(), refused.message().replace(&format!("{id:016x}"), "ID")));
    }
    assert_eq!(messages[0], messages[1], "a refusal does not reveal that the recording exists");

    let (otto, anna) = (log_in(cluster, "otto").await, log_in(cluster, "anna").await);
    let play = GetRecordingAudioRequest { starts_download: false, ..download(id) };
    let played = recordings.get_recording_audio(with_session(&otto, play)).await;
    let exported =
        recordings.list_recordings(with_session(&anna, ListRecordingsRequest::default()));
    assert_eq!([code(played), code(exported.await)], [Code::PermissionDenied; 2]);

    let (known, unknown) = (format!("{id:016x}"), format!("{UNKNOWN_RECORDING:016x}"));
    let (role, team) = ("the role does not allow it", "the call is outside the user's teams");
    let mut expected = [
        format!("anna, tenant main: search or export recordings, {role}"),
        format!("otto, tenant main, recording {known}: play, {role}"),
        format!("sam, tenant main, recording {known}: download, {team}"),
        format!("sam, tenant main, recording {known}: read, {team}"),
        format!("sam, tenant main, recording {known}: show, {team}"),
        format!(
            "sam, tenant main, recording {unknown}: download, the tenant has no such recording"
        ),
    ];
    let mut refusals = wait_until("the refusals are in the audit log", async || {
        let list = AuditTrailClient::new(node.clone()).list(ListAuditRequest::default()).await;
        let lines = list.ok()?.into_inner().lines.into_iter().filter_map(|line| {
            let cause = line.outcome.strip_prefix("refused: ")?;
            Some(format!("{}, {}, {cause}", line.who, line.subject))
        });
        Some(lines.collect::<Vec<_>>()).filter(|lines| lines.len() >= expected.len())
    })
    .await;
    refusals.sort();
    expected.sort();
    assert_eq!(refusals, expected);
}
