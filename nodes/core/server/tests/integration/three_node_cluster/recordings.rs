//! Tests stored recordings with a real worker: keys, roles, teams, tenants and the audit log. The
//! mock gateway uploads no audio, so each recording is silence with one gap.

use clap::Parser;
use proto::v1::{
    CallRecording, DeleteRecordingRequest, FollowRequest, GetRecordingAudioRequest,
    GetRecordingRequest, ListAuditRequest, ListRecordingKeysRequest, ListRecordingsRequest,
    LogInRequest, RecordingKeyInfo, RecordingKeyState, RecordingState,
    ReencryptRecordingKeysRequest, ReleaseLegalHoldRequest, RotateRecordingKeyRequest, Session,
    SetLegalHoldRequest, audit_trail_client::AuditTrailClient, recordings_client::RecordingsClient,
};
use tokio::{sync::oneshot, task::JoinHandle, time::sleep};
use tonic::{Code, Response, Status};

use super::{
    agent_desktop_api::{apply_and_sync, desk, with_session},
    *,
};

pub(super) const CONFIG: &str = "\
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: support, recording: always }
--- { kind: Queue, name: sales, recording: always }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Number, name: '5001', route: { queue: sales } }
--- { kind: Team, name: north, queues: [support] }
--- { kind: Agent, name: anna, password: secret, contact: 'sip:anna@127.0.0.1:15080', team: north, start: ready }
--- { kind: Agent, name: ben, contact: 'sip:ben@127.0.0.1:15081', queues: [sales], start: ready }
--- { kind: Agent, name: kim, password: secret, role: supervisor, leads: [north] }
--- { kind: Agent, name: vera, password: secret, role: viewer }
--- { kind: Agent, name: otto, password: secret, role: operator }
--- { kind: Agent, name: rival, password: secret, role: admin, tenant: acme }
";

#[derive(Parser)]
struct WorkerArgs {
    #[command(flatten)]
    config: worker::WorkerConfig,
}

/// A separate worker with a SQLite database and a folder as its store.
pub(super) struct TestWorker {
    stop: oneshot::Sender<()>,
    ended: JoinHandle<anyhow::Result<()>>,
}

impl TestWorker {
    /// Starts a worker with these master keys, and waits until every running node can use it.
    pub(super) async fn start(cluster: &ThreeNodeCluster, master_keys: &[&str]) -> Self {
        let path = |name: &str| cluster.dir.path().join(name);
        std::fs::create_dir_all(path("store")).expect("the store is created");
        let running = || (0..3).filter(|index| cluster.nodes[*index].running.is_some());
        let mut line = vec!["worker".to_owned(), "--id=w1".to_owned()];
        line.extend(running().map(|index| format!("--nodes={}", cluster.nodes[index].endpoint)));
        line.push(format!("--database={}", path("history.db").display()));
        line.push(format!("--recording-store={}", path("store").display()));
        for key in master_keys.iter().map(|name| path(name)) {
            if !key.exists() {
                worker::create_master_key_file(&key).expect("the master key is created");
            }
            line.push(format!("--recording-master-key={}", key.display()));
        }
        let config = WorkerArgs::try_parse_from(line).expect("the flags are valid").config;
        let (stop, stopped) = oneshot::channel();
        let ended = tokio::task::spawn_blocking(move || {
            // With its own runtime, the worker's tasks end with it and release the database.
            let runtime = tokio::runtime::Runtime::new()?;
            let stop = async {
                let _ = stopped.await;
            };
            runtime.block_on(worker::run(config, Box::pin(stop)))
        });
        for index in running() {
            wait_until("the node has the worker", async || {
                let mut client = client(cluster, index).await;
                client.list_recordings(ListRecordingsRequest::default()).await.ok()
            })
            .await;
        }
        Self { stop, ended }
    }

    pub(super) async fn stop(self) {
        let _ = self.stop.send(());
        self.ended.await.expect("the worker does not panic").expect("the worker stops cleanly");
    }
}

async fn client(cluster: &ThreeNodeCluster, index: usize) -> RecordingsClient<Channel> {
    let endpoint = format!("http://{}", cluster.nodes[index].endpoint);
    RecordingsClient::connect(endpoint).await.expect("the node is running")
}

pub(super) fn code<T>(result: Result<Response<T>, Status>) -> Code {
    result.err().map_or(Code::Ok, |status| status.code())
}

fn audio(id: u64, offset: u64) -> GetRecordingAudioRequest {
    GetRecordingAudioRequest { id, offset, length: 1 << 20, ..Default::default() }
}

pub(super) async fn log_in(cluster: &ThreeNodeCluster, name: &str) -> Session {
    let request =
        LogInRequest { name: name.into(), password: "secret".into(), ..LogInRequest::default() };
    desk(cluster, 0).await.log_in(request).await.expect("the login succeeds").into_inner()
}

async fn keys(client: &mut RecordingsClient<Channel>) -> Option<Vec<RecordingKeyInfo>> {
    Some(client.list_recording_keys(ListRecordingKeysRequest {}).await.ok()?.into_inner().keys)
}

/// Records a call with Anna and then one with Ben, and returns their recordings in that order.
pub(super) async fn record_two_calls(cluster: &ThreeNodeCluster) -> [CallRecording; 2] {
    let leader = cluster.leader(&[0, 1, 2]).await;
    let attached = MockGateway::attach(&cluster.nodes[leader].endpoint, 0).await;
    let (mut gateway, _) = attached.expect("the stream is attached");
    for (call, number) in [(1, "5000"), (2, "5001")] {
        gateway.submit_accepted(offer_to(number, call)).await;
        gateway.next_order(call, 2).await;
        let answer = AnswerLeg { call, leg: 2, passport: vec![1], ..AnswerLeg::default() };
        gateway.submit_accepted(command::Kind::AnswerLeg(answer)).await;
        // This is the length of the conversation.
        sleep(Duration::from_millis(200)).await;
        gateway.submit_accepted(end(call, 1, EndCause::Hangup)).await;
        gateway.submit_accepted(end(call, 2, EndCause::Ordered)).await;
    }
    let mut client = client(cluster, 0).await;
    wait_until("both recordings are ready", async || {
        let page = client.list_recordings(ListRecordingsRequest::default()).await.ok()?;
        let [second, first] = page.into_inner().recordings.try_into().ok()?;
        let both: [CallRecording; 2] = [first, second];
        both.iter().all(|it| it.state() == RecordingState::Ready).then_some(both)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recordings_are_protected_by_access_rules_and_keys() {
    let mut cluster = ThreeNodeCluster::start().await;
    let file = SourceFile { name: "centre.yaml".into(), text: CONFIG.into() };
    let mut admin = cluster.admin(0).await.expect("the node is running");
    let refused = admin.apply(ApplyRequest { files: vec![file], ..ApplyRequest::default() }).await;
    let errors = refused.expect("the node answers").into_inner().errors;
    assert_eq!(errors.iter().map(|it| &*it.field).collect::<Vec<_>>(), ["recording"; 2]);
    assert!(errors[0].message.contains("--recording-master-key"), "{errors:?}");

    let worker = TestWorker::start(&cluster, &["old.key"]).await;
    apply_and_sync(&cluster, CONFIG, "marker").await;
    let [annas, bens] = Box::pin(record_two_calls(&cluster)).await;
    assert_eq!((&*annas.agents, &*bens.agents), (&["anna".into()][..], &["ben".into()][..]));
    Box::pin(check_roles_teams_and_tenants(&cluster, annas.id, bens.id)).await;
    Box::pin(check_legal_hold(&cluster, bens.id)).await;
    Box::pin(check_audit_log(&cluster, annas.id, bens.id)).await;
    let node = Box::pin(rotate_during_a_failover(&mut cluster)).await;
    Box::pin(change_the_master_key(&cluster, node, worker, &annas)).await;
}

async fn check_roles_teams_and_tenants(cluster: &ThreeNodeCluster, annas: u64, bens: u64) {
    let mut client = client(cluster, 0).await;
    for (user, id, may_get, may_play) in [
        ("anna", annas, Code::PermissionDenied, Code::PermissionDenied),
        ("vera", annas, Code::PermissionDenied, Code::PermissionDenied),
        ("otto", annas, Code::Ok, Code::PermissionDenied),
        ("rival@acme", annas, Code::NotFound, Code::NotFound),
        ("kim", bens, Code::NotFound, Code::NotFound),
        ("kim", annas, Code::Ok, Code::Ok),
    ] {
        let session = log_in(cluster, user).await;
        let get = client
            .get_recording(with_session(&session, GetRecordingRequest { id, original: false }))
            .await;
        assert_eq!(code(get), may_get, "{user}");
        // A player requests several ranges.
        for offset in [0, 10, 20] {
            let play = client.get_recording_audio(with_session(&session, audio(id, offset))).await;
            assert_eq!(code(play), may_play, "{user}");
        }
    }
    let (kim, rival) = (log_in(cluster, "kim").await, log_in(cluster, "rival@acme").await);
    for (session, expected) in [(&kim, vec![annas]), (&rival, Vec::new())] {
        let page = client.list_recordings(with_session(session, ListRecordingsRequest::default()));
        let recordings = page.await.expect("the search succeeds").into_inner().recordings;
        assert_eq!(recordings.iter().map(|it| it.id).collect::<Vec<_>>(), expected);
    }
    for (session, expected) in [(&kim, Code::PermissionDenied), (&rival, Code::NotFound)] {
        let delete = with_session(session, DeleteRecordingRequest { id: annas });
        assert_eq!(code(client.delete_recording(delete).await), expected);
    }
    let own_keys = client.list_recording_keys(with_session(&rival, ListRecordingKeysRequest {}));
    assert_eq!(own_keys.await.expect("an admin may list keys").into_inner().keys, []);
    let reencrypt = with_session(&rival, ReencryptRecordingKeysRequest {});
    assert_eq!(code(client.reencrypt_recording_keys(reencrypt).await), Code::PermissionDenied);
}

async fn check_legal_hold(cluster: &ThreeNodeCluster, id: u64) {
    let mut client = client(cluster, 1).await;
    let hold = |reason: &str| SetLegalHoldRequest { id, reason: reason.into() };
    assert_eq!(code(client.set_legal_hold(hold(" ")).await), Code::InvalidArgument);
    assert_eq!(code(client.set_legal_hold(hold("case 7")).await), Code::Ok);
    let delete = DeleteRecordingRequest { id };
    assert_eq!(code(client.delete_recording(delete).await), Code::FailedPrecondition);
    let release = ReleaseLegalHoldRequest { id, ..ReleaseLegalHoldRequest::default() };
    assert_eq!(code(client.release_legal_hold(release).await), Code::Ok);
    assert_eq!(code(client.delete_recording(delete).await), Code::Ok);
    assert_eq!(code(client.get_recording_audio(audio(id, 0)).await), Code::NotFound);
}

async fn check_audit_log(cluster: &ThreeNodeCluster, annas: u64, bens: u64) {
    let (mut client, kim) = (client(cluster, 0).await, log_in(cluster, "kim").await);
    for _ in 0..2 {
        let download = GetRecordingAudioRequest { starts_download: true, ..audio(annas, 0) };
        assert_eq!(code(client.get_recording_audio(with_session(&kim, download)).await), Code::Ok);
    }
    let audit = AuditTrailClient::connect(format!("http://{}", cluster.nodes[0].endpoint)).await;
    let list = audit.expect("the node is running").list(ListAuditRequest::default()).await;
    let lines = list.expect("the audit log is readable").into_inner().lines;
    let played = lines.iter().filter(|line| line.method == "Recordings.GetRecordingAudio");
    let played = played.filter(|line| line.outcome == "done");
    let expected = ["play", "download", "download"]
        .map(|action| format!("kim: tenant main, recording {annas:016x}: {action}"));
    assert_eq!(
        played.map(|it| format!("{}: {}", it.who, it.subject)).collect::<Vec<_>>(),
        expected
    );
    for (action, outcome) in [
        ("set legal hold: case 7", "done: held for: case 7"),
        ("release legal hold", "done: released the hold for: case 7"),
        ("delete", "done"),
    ] {
        let subject = format!("recording {bens:016x}: {action}");
        assert!(lines.iter().any(|it| it.subject == subject && it.outcome == outcome), "{action}");
    }
}

/// Stops the directory's leader as soon as it has accepted a rotation. Returns a running node.
async fn rotate_during_a_failover(cluster: &mut ThreeNodeCluster) -> usize {
    let mut admin = cluster.admin(0).await.expect("the node is running");
    let shards = admin.list_shards(ListShardsRequest {}).await.expect("the node answers");
    let leader = &shards.get_ref().shards.iter().find(|it| it.id == 0).expect("shard 0").leader;
    let leader = (0..3).find(|index| *leader == format!("n{}", index + 1)).expect("a node leads");
    let other = (leader + 1) % 3;
    let mut client = client(cluster, other).await;
    let rotated = client.rotate_recording_key(RotateRecordingKeyRequest::default()).await;
    assert_eq!(rotated.expect("a follower forwards the request").into_inner().version, 2);
    cluster.stop(leader).await;
    wait_until("the new leader has finished the rotation", async || {
        let states: Vec<_> = keys(&mut client).await?.iter().map(RecordingKeyInfo::state).collect();
        (states == [RecordingKeyState::Retired, RecordingKeyState::Active]).then_some(())
    })
    .await;
    let endpoint = format!("http://{}", cluster.nodes[other].endpoint);
    let mut shard = ShardClient::connect(endpoint).await.expect("the node is running");
    wait_until("gateways get the new public key of the one tenant that records", async || {
        let follow = FollowRequest { gateway: "g1".into(), ..FollowRequest::default() };
        let view = shard.follow(follow).await.ok()?.into_inner().message().await.ok()??;
        matches!(&view.recording_keys[..], [key] if key.version == 2).then_some(())
    })
    .await;
    other
}

async fn change_the_master_key(
    cluster: &ThreeNodeCluster,
    node: usize,
    mut worker: TestWorker,
    recording: &CallRecording,
) {
    let mut client = client(cluster, node).await;
    let old_keys = keys(&mut client).await.expect("the keys are listed");
    let before = client.get_recording_audio(audio(recording.id, 0)).await;
    let before = before.expect("the recording plays after the rotation").into_inner();
    assert!(before.data.starts_with(b"OggS") && before.sha256 == recording.sha256);

    worker.stop().await;
    worker = TestWorker::start(cluster, &["new.key"]).await;
    let error = client.get_recording_audio(audio(recording.id, 0)).await;
    let error = error.expect_err("the worker lacks the master key");
    assert_eq!(error.code(), Code::FailedPrecondition);
    assert!(error.message().contains(&old_keys[0].master_key_id), "{error}");
    let rotated = client.rotate_recording_key(RotateRecordingKeyRequest::default()).await;
    assert!(rotated.expect_err("the master key is wrong").message().contains("--force"));
    let reencrypted = client.reencrypt_recording_keys(ReencryptRecordingKeysRequest {}).await;
    assert_eq!(code(reencrypted), Code::FailedPrecondition);

    worker.stop().await;
    worker = TestWorker::start(cluster, &["new.key", "old.key"]).await;
    let new_keys = client.reencrypt_recording_keys(ReencryptRecordingKeysRequest {}).await;
    let new_keys = new_keys.expect("the worker has both master keys").into_inner().keys;
    assert!(
        new_keys.len() == 2
            && new_keys.iter().all(|it| it.master_key_id != old_keys[0].master_key_id)
    );

    worker.stop().await;
    worker = TestWorker::start(cluster, &["new.key"]).await;
    let after = wait_until("the recording plays without the old master key", async || {
        client.get_recording_audio(audio(recording.id, 0)).await.ok()
    });
    assert_eq!(after.await.into_inner(), before);

    // After the loss of the master key, recording can continue and the old versions are kept.
    worker.stop().await;
    worker = TestWorker::start(cluster, &["replacement.key"]).await;
    let forced = client.rotate_recording_key(RotateRecordingKeyRequest { force: true }).await;
    let forced = forced.expect("the rotation is forced").into_inner();
    let all = client.reencrypt_recording_keys(ReencryptRecordingKeysRequest {}).await;
    let all = all.expect("lost versions are skipped").into_inner().keys;
    let lost = &new_keys[0].master_key_id;
    let master_keys: Vec<_> = all.iter().map(|it| &it.master_key_id).collect();
    assert_eq!(master_keys, [lost, lost, &forced.master_key_id]);
    worker.stop().await;
}
