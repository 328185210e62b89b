//! Tests of three in-process nodes with real disks, real time and gRPC over loopback.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use crate::threaded_node::{NodeAddresses, cpu_time, runtime, three_addresses};
use cluster::peer_transport::PeerService;
use cluster::{
    NodeIdentity, PeerMessage, RaftDiskConfig, RaftDiskStore, RaftGroupStatus, RaftHost,
    RaftHostConfig, RaftStore as _, SnapshotRestoreError, StateMachine,
};

const SHARD: u32 = 1;

/// A state machine that records the IDs of applied commands.
#[derive(Default)]
struct CommandIdStateMachine {
    ids: BTreeSet<u64>,
    applied: u64,
}

impl StateMachine for CommandIdStateMachine {
    type Output = u64;

    fn apply(&mut self, _: u64, data: &[u8]) -> u64 {
        let id = u64::from_be_bytes(data[..8].try_into().expect("the slice has eight bytes"));
        self.ids.insert(id);
        self.applied += 1;
        id
    }

    fn begin_save(&mut self) {}

    fn save_slice(&mut self) -> Option<Vec<u8>> {
        Some([self.applied].iter().chain(&self.ids).flat_map(|value| value.to_be_bytes()).collect())
    }

    fn restore(&mut self, data: &[u8]) -> Result<(), SnapshotRestoreError> {
        let mut values = data.as_chunks::<8>().0.iter().map(|value| u64::from_be_bytes(*value));
        self.applied = values.next().ok_or_else(|| SnapshotRestoreError("empty".into()))?;
        self.ids = values.collect();
        Ok(())
    }
}

#[derive(Debug)]
struct ObservedReplicaState {
    status: RaftGroupStatus,
    ids: BTreeSet<u64>,
    applied: u64,
}

type LoopbackNode = crate::threaded_node::ThreadedNode<CommandIdStateMachine>;

fn start(
    folder: &Path,
    number: u64,
    addresses: &NodeAddresses,
    done: &Sender<u64>,
) -> LoopbackNode {
    let identity = NodeIdentity { cluster: "loopback".into(), node: number };
    let mut store =
        RaftDiskStore::open(folder, &identity, RaftDiskConfig::default()).expect("the store opens");
    let voters: Vec<u64> = addresses.keys().copied().collect();
    let recovered = store.recover(SHARD).expect("the shard is recovered").or_bootstrap(&voters);
    let mut host = RaftHost::new(RaftHostConfig {
        snapshot_entries: 3_000,
        entries_kept: 500,
        ..RaftHostConfig::new(number)
    });
    host.add(SHARD, CommandIdStateMachine::default(), recovered)
        .expect("the state machine restores its snapshot");
    let done = done.clone();
    LoopbackNode::start(number, addresses, store, vec![host], move |id| {
        let _ = done.send(id);
    })
}

fn view(node: &LoopbackNode) -> ObservedReplicaState {
    let mut views = node.query_hosts(|host| {
        let machine = host.machine(SHARD).expect("the replica has a state machine");
        let (ids, applied) = (machine.ids.clone(), machine.applied);
        ObservedReplicaState {
            status: host.status(SHARD).expect("the node has a replica"),
            ids,
            applied,
        }
    });
    views.next().expect("the node has one Raft host")
}

fn propose(node: &LoopbackNode, id: u64) {
    let mut data = id.to_be_bytes().to_vec();
    data.resize(256, 7);
    node.run_on_host(0, move |host| {
        let _ = host.propose(SHARD, data);
    });
}

fn leader(nodes: &BTreeMap<u64, LoopbackNode>) -> u64 {
    let began = Instant::now();
    loop {
        for (number, node) in nodes {
            if view(node).status.established {
                return *number;
            }
        }
        assert!(began.elapsed() < Duration::from_secs(10), "no leader was elected");
        thread::sleep(Duration::from_millis(5));
    }
}

/// Proposes one command for each of `ids`, with at most `in_flight_max` outstanding, and waits
/// until each is applied on some node.
fn commit(
    nodes: &BTreeMap<u64, LoopbackNode>,
    in_flight_max: usize,
    ids: std::ops::Range<u64>,
    done: &Receiver<u64>,
) {
    let leader_id = leader(nodes);
    let mut open = BTreeSet::new();
    let mut next = ids;
    let began = Instant::now();
    loop {
        while open.len() < in_flight_max
            && let Some(id) = next.next()
        {
            open.insert(id);
            propose(&nodes[&leader_id], id);
        }
        if open.is_empty() {
            return;
        }
        assert!(
            began.elapsed() < Duration::from_secs(60),
            "{} commands are not committed",
            open.len()
        );
        let applied = done.recv_timeout(Duration::from_secs(30)).expect("commands are applied");
        open.remove(&applied);
    }
}

#[test]
fn commands_survive_leader_crash_and_restart() {
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let path = |node: u64| -> PathBuf { folder.path().join(format!("n{node}")) };
    let addresses = three_addresses();
    let (done, applied) = channel();
    let begin = |node: u64| (node, start(&path(node), node, &addresses, &done));
    let mut nodes: BTreeMap<u64, LoopbackNode> = (1..=3).map(begin).collect();

    leader(&nodes);
    for (in_flight_max, ids) in [(1, 1..501), (64, 501..5_001), (256, 5_001..10_001)] {
        let (began, cpu, count) = (Instant::now(), cpu_time::used(), ids.end - ids.start);
        commit(&nodes, in_flight_max, ids, &applied);
        let (elapsed, cpu) =
            (began.elapsed(), (cpu_time::used() - cpu).as_micros() / u128::from(count));
        eprintln!(
            "{count} commands, {in_flight_max} in flight: {elapsed:?}, {cpu} CPU-us each over three nodes"
        );
    }

    let first = leader(&nodes);
    let killed = Instant::now();
    nodes.remove(&first).expect("the leader node is running").kill();
    let second = leader(&nodes);
    eprintln!("a new leader after {:?}", killed.elapsed());
    assert_ne!(first, second);
    commit(&nodes, 256, 10_001..15_001, &applied);

    nodes.extend([begin(first)]);
    commit(&nodes, 256, 15_001..15_101, &applied);
    let began = Instant::now();
    let wanted: BTreeSet<u64> = (1..15_101).collect();
    loop {
        let views: Vec<ObservedReplicaState> = nodes.values().map(view).collect();
        if views.iter().all(|view| view.ids == wanted && view.applied == 15_100) {
            break;
        }
        let status: Vec<_> =
            views.iter().map(|view| (view.ids.len(), view.applied, &view.status)).collect();
        assert!(
            began.elapsed() < Duration::from_secs(20),
            "the replicas have not converged: {status:?}"
        );
        thread::sleep(Duration::from_millis(20));
    }
    nodes.into_values().for_each(LoopbackNode::kill);
}

#[test]
fn mismatched_peer_is_rejected_with_reason() {
    let runtime = runtime();
    let service = PeerService::new(
        "ours".into(),
        2,
        |_, _| panic!("no message may be delivered"),
        |_| Some(7),
    );
    runtime.block_on(async {
        let listener =
            tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a loopback port is bound");
        let address = listener.local_addr().expect("the listener has an address");
        let incoming = tokio_stream::wrappers::TcpListenerStream::new(listener);
        tokio::spawn(
            tonic::transport::Server::builder()
                .add_service(service.into_server())
                .serve_with_incoming(incoming),
        );
        let mut stub = proto::v1::peer_client::PeerClient::connect(format!("http://{address}"))
            .await
            .expect("the client connects");
        for (cluster, from, to, disk_id, value) in [
            ("theirs", 1, 2, 7, "belongs to cluster \"ours\""),
            ("ours", 1, 3, 7, "a message for node n3 reached node n2"),
            ("ours", 2, 2, 7, "another node also uses the ID n2"),
            ("ours", 1, 2, 8, "the disk ID of n1 differs"),
        ] {
            let messages = vec![PeerMessage {
                shard: 1,
                raft: vec![1, 2, 3].into(),
                ..PeerMessage::default()
            }];
            let batch =
                proto::v1::PeerBatch { cluster: cluster.into(), from, to, messages, seal: disk_id };
            let rejection = stub
                .exchange(tokio_stream::iter([batch]))
                .await
                .expect_err("the batch is rejected");
            assert!(rejection.message().contains(value), "{rejection}");
        }
    });
}
