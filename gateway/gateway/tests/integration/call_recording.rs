//! Tests the chunks that a gateway writes for recorded calls. The recording store is a folder.

use std::{collections::BTreeMap, fs, net::SocketAddr, path::PathBuf, time::SystemTime};

use gateway::{Gateway, GatewayConfig};
use proto::v1::{
    BridgeLeg, DirectoryView, RecordLeg, RecordingChannel, RecordingChunk, RecordingEventKind,
    RecordingGapCause, RecordingKey, ReleaseLeg, YieldLeg, order::LegInstruction,
};
use recording::{ChunkDecryptor, ChunkName, MasterKey, MasterKeys, TenantKeys};
use tempfile::TempDir;
use tokio::time::timeout;

use crate::{
    TIMEOUT,
    basic_calls::{connect_call, rtp},
    config,
    failover::{accept_reinvite, dialog_state, wait_for_confirmation},
    mock_cluster::MockCluster,
    monitoring_and_lifecycle::{http_get, wait_for_metric},
    ready_gateway,
    test_sip_peer::SipPeer,
    wait_until,
};

pub const TENANT: u32 = 1;
pub const RECORDING: u64 = 77;
pub const PCMU: u8 = 0;
const PCMA: u8 = 8;

/// A mock cluster with a recording key, and a folder for the store and the spools.
pub struct RecordingCluster {
    pub cluster: MockCluster,
    folder: TempDir,
    key: RecordingKey,
    pub keys: TenantKeys,
}

/// A connected call whose caller sends audio.
pub struct TestCall {
    cluster: MockCluster,
    pub id: u64,
    caller: SipPeer,
    agent: SipPeer,
    /// The gateway's RTP address for the caller.
    rtp_address: SocketAddr,
    sequence: u16,
    barrier_leg: u32,
}

impl RecordingCluster {
    pub async fn start() -> Self {
        let master = MasterKeys::new([MasterKey::generate().unwrap()]).unwrap();
        let key = master.create_tenant_key(TENANT, 1, 0).unwrap();
        let keys = TenantKeys::new(&master, TENANT, std::slice::from_ref(&key));
        let cluster = MockCluster::start(1).await;
        cluster.edit_config(|view| view.recording_keys.extend(key.public.clone()));
        Self { cluster, folder: tempfile::tempdir().unwrap(), key, keys }
    }

    pub fn store(&self) -> PathBuf {
        self.folder.path().join("store")
    }

    pub fn config(&self, id: &str) -> GatewayConfig {
        GatewayConfig {
            id: id.to_owned(),
            recording_store: Some(self.store().display().to_string()),
            recording_spool: Some(self.folder.path().join(id)),
            recording_spool_mib: 1,
            ..config(&self.cluster)
        }
    }

    /// Makes every write to the store fail, by putting a file in the place of its folder.
    fn break_store(&self) {
        fs::write(self.store(), "").unwrap();
    }

    fn repair_store(&self) {
        fs::remove_file(self.store()).unwrap();
    }

    /// Decrypts a recording's stored chunks, and returns them in order.
    pub fn chunks(&self, recording: u64) -> Vec<RecordingChunk> {
        let prefix = ChunkName::recording_prefix(TENANT, recording);
        let files = fs::read_dir(self.store().join(&prefix)).into_iter().flatten().flatten();
        let objects: BTreeMap<ChunkName, PathBuf> = files
            .filter_map(|file| {
                let name = ChunkName::parse(&format!("{prefix}/{}", file.file_name().display()))?;
                Some((name, file.path()))
            })
            .collect();
        let mut decryptor = ChunkDecryptor::new(&self.keys);
        let decrypt = |(name, path)| decryptor.decrypt(&name, &fs::read(path).unwrap()).unwrap();
        objects.into_iter().map(decrypt).collect()
    }

    /// Waits until the store has a gateway's whole capture, which must have begun by `began_ms`, and
    /// returns its chunks.
    async fn capture(&self, gateway: &str, recording: u64, began_ms: u64) -> Vec<RecordingChunk> {
        wait_until("a capture without holes", || {
            let mut chunks = self.chunks(recording);
            chunks.retain(|chunk| chunk.gateway == gateway);
            let is_contiguous = chunks.windows(2).all(|pair| pair[0].until_ms == pair[1].from_ms);
            let has_ends = chunks.first()?.from_ms <= began_ms + 2 && chunks.last()?.is_last;
            (is_contiguous && has_ends).then_some(chunks)
        })
        .await
    }
}

impl TestCall {
    pub async fn connect(cluster: &MockCluster, gateway: &Gateway) -> Self {
        let (caller, agent, id) = connect_call(cluster, gateway.sip(), "recorded").await;
        let port = caller.last_ok.as_ref().unwrap().audio_port();
        let (cluster, rtp_address) = (cluster.clone(), SocketAddr::new(gateway.sip().ip(), port));
        Self { cluster, id, caller, agent, rtp_address, sequence: 0, barrier_leg: 100 }
    }

    /// Orders both legs to be recorded or not. Returns a time at which the gateway has done so.
    async fn record(&mut self, recording: Option<u64>, paused: bool) -> u64 {
        for (leg, channel) in [(1, RecordingChannel::Customer), (2, RecordingChannel::Agent)] {
            let order =
                recording.map(|recording| RecordLeg { recording, channel: channel.into(), paused });
            self.cluster.order_recording(self.id, leg, order);
        }
        self.wait_until_orders_apply().await
    }

    /// Orders a leg that does not exist. The gateway reports it as lost after all earlier orders.
    pub async fn wait_until_orders_apply(&mut self) -> u64 {
        self.barrier_leg += 1;
        self.cluster.order(self.id, self.barrier_leg, LegInstruction::Join(BridgeLeg { leg: 1 }));
        self.cluster.wait_for_end(self.id, self.barrier_leg).await;
        self.cluster.remove_order(self.id, self.barrier_leg);
        unix_ms()
    }

    /// Sends a packet that is filled with `octet`, and waits until the agent has received it.
    pub async fn speak(&mut self, payload_type: u8, octet: u8) {
        self.sequence += 1;
        let mut packet = rtp(self.sequence, octet);
        packet[1] = payload_type;
        self.caller.rtp.send_to(&packet, self.rtp_address).await.unwrap();
        let heard = timeout(TIMEOUT, async {
            let mut buffer = [0; 400];
            // Skip RTP keep-alives, which hold silence.
            while self.agent.rtp.recv(&mut buffer).await.unwrap() != packet.len()
                || matches!(buffer[12], 0xD5 | 0xFF)
            {}
        });
        heard.await.expect("the agent hears the caller");
    }
}

pub fn unix_ms() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis().try_into().unwrap()
}

/// Returns the codec and the first octet of each packet.
pub fn audio(chunks: &[RecordingChunk]) -> Vec<(&str, u8)> {
    let tracks = chunks.iter().flat_map(|chunk| &chunk.tracks);
    let packets = tracks.flat_map(|track| {
        assert_eq!((track.channel(), track.leg), (RecordingChannel::Customer, 1));
        track.payloads.chunks(160).map(|payload| (track.codec.as_str(), payload[0]))
    });
    packets.collect()
}

async fn wait_for_spooled_chunk(gateway: &Gateway) {
    let name = "cordboard_gateway_recording_chunks_spooled_total";
    wait_for_metric(gateway.http().unwrap(), name, |count| count > 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn chunks_cover_the_call_and_hold_all_audio_outside_the_pause() {
    let setup = RecordingCluster::start().await;
    let gateway = ready_gateway(setup.config("g1")).await;
    let mut call = TestCall::connect(&setup.cluster, &gateway).await;
    call.wait_until_orders_apply().await;
    call.speak(PCMU, 1).await;
    let began_ms = call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 2).await;
    let heard_ms = unix_ms();
    call.record(Some(RECORDING), true).await;
    call.speak(PCMU, 3).await;
    wait_until("two chunks during the call", || (setup.chunks(RECORDING).len() >= 2).then_some(()))
        .await;
    call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 4).await;
    call.speak(PCMA, 5).await;

    let ok = call.caller.last_ok.clone().unwrap();
    let hung_up_ms = unix_ms();
    call.caller.send(&call.caller.in_dialog("BYE", 2, "recorded", &ok)).await;
    setup.cluster.order(call.id, 2, LegInstruction::Gone(ReleaseLeg::default()));
    let bye = call.agent.expect("BYE").await;
    call.agent.send(&bye.response("200 OK", "", "")).await;
    let chunks = setup.capture("g1", RECORDING, began_ms).await;
    assert_eq!(audio(&chunks), [("PCMU", 2), ("PCMU", 4), ("PCMA", 5)]);
    assert_eq!(chunks[1].until_ms - chunks[1].from_ms, recording::CHUNK_MS);
    assert!(chunks.last().unwrap().until_ms + 2 >= hung_up_ms);
    assert!(chunks.iter().all(|chunk| chunk.dropped.is_empty()));
    let first = chunks.iter().find(|chunk| !chunk.tracks.is_empty()).unwrap();
    let track = &first.tracks[0];
    assert_eq!((track.ssrc, track.sequence_numbers[0], track.rtp_timestamps[0]), (9, 2, 320));
    let arrived_ms = first.from_ms + u64::from(track.arrivals_ms[0]);
    assert!((began_ms - 50..=heard_ms + 50).contains(&arrived_ms), "{arrived_ms} {began_ms}");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn chunks_use_the_shards_clock_and_go_to_the_chunk_store() {
    for skew_ms in [-3_000, 3_000] {
        let setup = RecordingCluster::start().await;
        setup.cluster.set_clock_skew(skew_ms);
        let unused_store = setup.folder.path().join("locked");
        let config = GatewayConfig {
            recording_store: Some(unused_store.display().to_string()),
            recording_chunk_store: Some(setup.store().display().to_string()),
            ..setup.config("g1")
        };
        let gateway = ready_gateway(config).await;
        let mut call = TestCall::connect(&setup.cluster, &gateway).await;
        call.record(Some(RECORDING), false).await;
        let sent_ms = unix_ms();
        call.speak(PCMU, 2).await;
        let heard_ms = unix_ms();

        let chunks = wait_until("a chunk reports that the caller's RTP has stopped", || {
            let chunks = setup.chunks(RECORDING);
            let has_event = chunks.iter().flat_map(|it| &it.events).any(|event| event.leg == 1);
            (has_event && !audio(&chunks).is_empty()).then_some(chunks)
        })
        .await;
        let chunk = chunks.iter().find(|chunk| !chunk.tracks.is_empty()).unwrap();
        let arrived_ms = chunk.from_ms + u64::from(chunk.tracks[0].arrivals_ms[0]);
        let system_ms = arrived_ms.saturating_add_signed(-skew_ms);
        assert!((sent_ms - 500..heard_ms + 500).contains(&system_ms), "{system_ms} {sent_ms}");
        let event = chunks.iter().flat_map(|it| &it.events).rfind(|event| event.leg == 1).unwrap();
        assert_eq!(event.kind(), RecordingEventKind::MissingRtp);
        assert!(event.from_ms.abs_diff(arrived_ms) < 500, "{event:?} {arrived_ms}");
        assert!(!unused_store.exists());
        gateway.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn legs_that_change_their_recording_wait_for_a_late_key() {
    let setup = RecordingCluster::start().await;
    let mut update = DirectoryView::default();
    setup.cluster.edit_config(|view| {
        view.recording_keys.clear();
        update = view.clone();
    });
    let gateway = ready_gateway(setup.config("g1")).await;
    let mut call = TestCall::connect(&setup.cluster, &gateway).await;
    let first_ms = call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 1).await;
    let second_ms = call.record(Some(RECORDING + 1), false).await;
    call.speak(PCMU, 2).await;
    let active = "cordboard_gateway_recordings ";
    wait_for_metric(gateway.http().unwrap(), active, |count| count > 0).await;
    call.record(None, false).await;
    wait_for_metric(gateway.http().unwrap(), active, |count| count == 0).await;
    assert!(!setup.store().exists());
    update.version += 1;
    update.recording_keys.extend(setup.key.public.clone());
    setup.cluster.send_config_update(&update);
    assert_eq!(audio(&setup.capture("g1", RECORDING, first_ms).await), [("PCMU", 1)]);
    assert_eq!(audio(&setup.capture("g1", RECORDING + 1, second_ms).await), [("PCMU", 2)]);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn spool_survives_a_restart_during_an_outage() {
    let setup = RecordingCluster::start().await;
    setup.break_store();
    let gateway = ready_gateway(setup.config("g1")).await;
    let mut call = TestCall::connect(&setup.cluster, &gateway).await;
    let began_ms = call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 1).await;
    wait_for_spooled_chunk(&gateway).await;
    call.speak(PCMU, 2).await;
    gateway.stop().await;
    let report = setup.cluster.spool().unwrap();
    assert!(report.bytes > 0 && report.abandoned_recordings == 1, "{report:?}");

    let gateway = ready_gateway(setup.config("g1")).await;
    let http = gateway.http().unwrap();
    wait_for_metric(http, "cordboard_gateway_recording_upload_errors_total", |count| count > 0)
        .await;
    setup.repair_store();
    assert_eq!(audio(&setup.capture("g1", RECORDING, began_ms).await), [("PCMU", 1), ("PCMU", 2)]);
    wait_for_metric(http, "cordboard_gateway_recording_spool_bytes", |bytes| bytes == 0).await;
    assert_eq!(fs::read_dir(setup.folder.path().join("g1")).unwrap().count(), 0);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_gateway_waits_for_the_store_and_uploads_its_spool() {
    let setup = RecordingCluster::start().await;
    setup.break_store();
    let gateway = ready_gateway(GatewayConfig { drain_ms: 60_000, ..setup.config("g1") }).await;
    let mut call = TestCall::connect(&setup.cluster, &gateway).await;
    let began_ms = call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 1).await;
    let spooled = || setup.cluster.spool().filter(|report| report.bytes > 0);
    wait_until("a report of spooled audio", spooled).await;
    call.speak(PCMU, 2).await;

    // The store is repaired only when the gateway has closed its ports and has nothing else to do.
    let http = gateway.http().unwrap();
    let stopping = tokio::spawn(gateway.stop());
    wait_until("closed ports", || std::net::TcpStream::connect(http).err()).await;
    let closed_ms = unix_ms();
    wait_until("a report from the stopping gateway", || {
        spooled().filter(|it| it.at_ms > closed_ms + 500)
    })
    .await;
    assert!(!stopping.is_finished());
    setup.repair_store();
    stopping.await.unwrap();

    let report = setup.cluster.spool().unwrap();
    assert_eq!((report.bytes, report.abandoned_recordings), (0, 0));
    assert_eq!(fs::read_dir(setup.folder.path().join("g1")).unwrap().count(), 0);
    assert_eq!(audio(&setup.capture("g1", RECORDING, began_ms).await), [("PCMU", 1), ("PCMU", 2)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_spool_becomes_a_reported_gap_and_the_call_continues() {
    let setup = RecordingCluster::start().await;
    setup.break_store();
    let spool = setup.folder.path().join("g1");
    let backlog = ChunkName { tenant: TENANT, recording: 1, from_ms: 1, capture: 1, sequence: 0 };
    fs::create_dir(&spool).unwrap();
    fs::write(spool.join(backlog.to_string().replace('/', "_")), vec![0; 992 << 10]).unwrap();
    let gateway = ready_gateway(setup.config("g1")).await;
    let mut call = TestCall::connect(&setup.cluster, &gateway).await;
    let began_ms = call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 1).await;
    let spoke_ms = unix_ms();
    call.record(None, false).await;
    // Only the report of the gap fits into the spool's reserve.
    wait_for_spooled_chunk(&gateway).await;
    call.speak(PCMU, 2).await;
    let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
    let series = "cordboard_gateway_recording_dropped_seconds_total{cause=\"spool_full\"} ";
    let seconds = metrics.lines().find_map(|line| line.strip_prefix(series)?.parse::<f64>().ok());

    setup.repair_store();
    let chunks = setup.capture("g1", RECORDING, u64::MAX / 2).await;
    let [RecordingChunk { dropped, tracks, .. }] = &chunks[..] else { panic!("{chunks:?}") };
    let [gap] = &dropped[..] else { panic!("{dropped:?}") };
    assert_eq!((gap.cause(), tracks.len()), (RecordingGapCause::SpoolFull, 0));
    assert!(gap.from_ms <= began_ms + 2 && gap.until_ms + 2 >= spoke_ms, "{gap:?}");
    assert_eq!((seconds.unwrap() * 1_000.0).round() as u64, gap.until_ms - gap.from_ms);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_gateway_continues_the_recording_and_keeps_its_pause() {
    let setup = RecordingCluster::start().await;
    let cluster = &setup.cluster;
    let first = ready_gateway(setup.config("g1")).await;
    let mut call = TestCall::connect(cluster, &first).await;
    let began_ms = call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 1).await;
    call.record(Some(RECORDING), true).await;
    let second = ready_gateway(setup.config("g2")).await;
    let dialog_states = [1, 2].map(|leg| (leg, dialog_state(cluster, call.id, leg)));
    cluster.fail_over(call.id, "g2", &first.sip().to_string(), &dialog_states);
    for leg in [1, 2] {
        cluster.order_on_gateway("g1", call.id, leg, LegInstruction::Yield(YieldLeg::default()));
    }
    call.rtp_address.set_port(accept_reinvite(&mut call.caller, second.sip()).await.audio_port());
    accept_reinvite(&mut call.agent, second.sip()).await;
    for leg in [1, 2] {
        wait_for_confirmation(cluster, call.id, leg, 2).await;
    }
    let moved_ms = unix_ms();
    call.speak(PCMU, 2).await;
    call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 3).await;
    tokio::join!(first.stop(), second.stop());
    let old = setup.capture("g1", RECORDING, began_ms).await;
    let new = setup.capture("g2", RECORDING, moved_ms).await;
    assert_eq!((audio(&old), audio(&new)), (vec![("PCMU", 1)], vec![("PCMU", 3)]));
    assert!(new[0].from_ms <= old.last().unwrap().until_ms);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_without_a_store_connects_the_call_and_counts_the_orders() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    let mut call = TestCall::connect(&cluster, &gateway).await;
    call.record(Some(RECORDING), false).await;
    call.speak(PCMU, 1).await;
    let name = "cordboard_gateway_recordings_without_store_total";
    wait_for_metric(gateway.http().unwrap(), name, |count| count >= 2).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unusable_store_or_spool_is_refused_with_the_flags_name() {
    let setup = RecordingCluster::start().await;
    setup.break_store();
    let store = Some("ftp://127.0.0.1/recordings".to_owned());
    for (config, flag) in [
        (GatewayConfig { recording_store: store, ..setup.config("g1") }, "--recording-store"),
        (setup.config("store"), "--recording-spool"),
    ] {
        let error = Gateway::start(config).await.err().expect("the gateway does not start");
        assert!(error.to_string().contains(flag), "{error}");
    }
}
