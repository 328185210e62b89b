//! Runs exporters on real record stores against a database in memory.

use std::{
    cell::{Cell, RefCell},
    ops::RangeInclusive,
};

use cluster::{CdrOutbox, CdrOutboxLimits};
use proto::v1::{CallRecord, IntervalRecord};
use tempfile::TempDir;

use super::*;

const SHARD: u32 = 1;

/// What happens to the next batch.
#[derive(Clone, Copy, Default)]
enum Fault {
    #[default]
    None,
    /// The database is down, also for reading.
    Down,
    /// The batch commits, but the reply is lost.
    LostReply,
}

#[derive(Default)]
struct World {
    /// The database: its cursor and the call IDs in the order in which they were written.
    database: RefCell<(ExportCursor, Vec<u64>)>,
    commits: Cell<u32>,
    fault: Cell<Fault>,
    peer: Option<RecordStore>,
    is_node_down: Cell<bool>,
    /// The applied index that a quorum confirms.
    confirmed: Cell<Option<u64>>,
    losses: RefCell<Vec<DataLoss>>,
    is_directory_down: Cell<bool>,
    rewinds: RefCell<Vec<DatabaseRewind>>,
    /// The number of committed batches that reported a gap.
    batches_after_gap: Cell<u32>,
}

impl ExportEnvironment for World {
    async fn store(
        &self,
        previous: ExportCursor,
        cursor: ExportCursor,
        records: Vec<Record>,
        follows_gap: bool,
    ) -> Result<ExportCursor, String> {
        if matches!(self.fault.get(), Fault::Down) {
            return Err("down".into());
        }
        let mut database = self.database.borrow_mut();
        if cursor != ExportCursor::default() && previous == database.0 {
            database.0 = cursor;
            database.1.extend(records.iter().map(|record| match &record.kind {
                Some(Kind::Call(call)) => call.call,
                other => panic!("{other:?} was exported"),
            }));
            self.batches_after_gap.set(self.batches_after_gap.get() + u32::from(follows_gap));
            self.commits.set(self.commits.get() + 1);
            if matches!(self.fault.take(), Fault::LostReply) {
                return Err("timed out".into());
            }
        }
        Ok(database.0)
    }

    async fn fetch(&self, after: u64, until: u64) -> PeerRecords {
        let is_node_down = self.is_node_down.get();
        let peer = self.peer.as_ref().filter(|_| !is_node_down);
        let chunk = peer.map(|peer| peer.read_chunk(SHARD, after, until).expect("the peer reads"));
        PeerRecords { chunk: chunk.filter(|chunk| chunk.through > chunk.from), is_node_down }
    }

    async fn confirmed_applied_index(&self) -> Option<u64> {
        self.confirmed.get()
    }

    async fn report_rewind(&self, rewind: DatabaseRewind) {
        self.rewinds.borrow_mut().push(rewind);
    }

    async fn report_loss(&self, loss: DataLoss) -> Result<(), String> {
        if self.is_directory_down.get() {
            return Err("no quorum".into());
        }
        self.losses.borrow_mut().push(loss);
        Ok(())
    }
}

impl World {
    fn calls(&self) -> Vec<u64> {
        self.database.borrow().1.clone()
    }
}

/// A node's record store and its exporter.
struct Node {
    exporter: ShardExporter,
    store: RecordStore,
    _dir: TempDir,
}

impl Node {
    fn new(capacity: u64) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        let limits = CdrOutboxLimits { records_per_shard_max: capacity, ..Default::default() };
        let outbox = CdrOutbox::open(&dir.path().join("outbox"), limits).expect("the outbox opens");
        let store = RecordStore::start(outbox, &[SHARD], |error| panic!("{error}"), || ())
            .expect("the record store starts");
        Self { exporter: ShardExporter::new(SHARD, store.clone()), store, _dir: dir }
    }

    /// Applies log entries that each end one call. The call's ID and its time are the index plus
    /// `offset`.
    fn apply(&self, indexes: RangeInclusive<u64>, offset: u64) {
        for index in indexes {
            let at_ms = index + offset;
            let kind = Some(Kind::Call(CallRecord { call: at_ms, ..CallRecord::default() }));
            self.store.put(SHARD, index, vec![Record { at_ms, kind, ..Record::default() }]);
        }
        self.store.flush();
    }

    async fn lead(&mut self, world: &World, applied: u64) -> ExportProgress {
        self.run(world, ReplicaRole::Leader { applied }).await
    }

    async fn run(&mut self, world: &World, role: ReplicaRole) -> ExportProgress {
        self.exporter.run(world, role).await;
        self.exporter.progress().borrow().clone()
    }
}

fn ids(range: RangeInclusive<u64>) -> Vec<u64> {
    range.collect()
}

#[tokio::test]
async fn records_are_batched_and_an_idle_shard_causes_no_work() {
    let (world, mut node) = (World::default(), Node::new(1_000));
    node.apply(1..=50, 0);
    let interval = Some(Kind::Interval(IntervalRecord::default()));
    node.store.put(SHARD, 51, vec![Record { at_ms: 51, kind: interval, ..Record::default() }]);
    let progress = node.lead(&world, 60).await;
    assert_eq!((world.calls(), world.commits.get()), (ids(1..=50), 1));
    assert_eq!((progress.backlog.records, progress.backlog.oldest_ms), (0, None));
    assert!(!node.exporter.is_due(ReplicaRole::Leader { applied: 70 }));
    node.apply(71..=71, 0);
    assert!(node.exporter.is_due(ReplicaRole::Leader { applied: 71 }));
}

#[tokio::test]
async fn a_backlog_is_exported_in_batches_of_three_mebibytes() {
    let (world, mut node) = (World::default(), Node::new(1_000));
    for call in 1..=90 {
        // Two such records fill a chunk.
        let caller = "5".repeat(100 << 10);
        let kind = Some(Kind::Call(CallRecord { call, caller, ..CallRecord::default() }));
        node.store.put(SHARD, call, vec![Record { at_ms: call, kind, ..Record::default() }]);
    }
    node.lead(&world, 90).await;
    assert_eq!(world.calls(), ids(1..=90));
    assert!((3..=4).contains(&world.commits.get()), "{} commits", world.commits.get());
}

#[tokio::test]
async fn random_faults_and_leader_changes_export_each_record_once() {
    let mut nodes = [Node::new(10_000), Node::new(10_000)];
    let (world, mut rng) = (World::default(), fastrand::Rng::with_seed(42));
    let (mut applied, mut leader, mut committed) = ([0, 0], 0, 0);
    let mut backup = world.database.borrow().clone();
    for _ in 0..300 {
        match rng.u8(..20) {
            0..=1 => leader = 1 - leader,
            2 => backup = world.database.borrow().clone(),
            3 => *world.database.borrow_mut() = backup.clone(),
            _ => committed += rng.u64(..3),
        }
        nodes[leader].apply(applied[leader] + 1..=committed, 0);
        applied[leader] = committed;
        world
            .fault
            .set([Fault::Down, Fault::LostReply].get(rng.usize(..6)).copied().unwrap_or_default());
        // The other node runs too, as a deposed leader that has not noticed yet.
        let at = if rng.u8(..4) == 0 { 1 - leader } else { leader };
        world.confirmed.set((at == leader).then_some(committed));
        nodes[at].lead(&world, applied[at]).await;
        let calls = world.calls();
        assert_eq!(calls, ids(1..=calls.len() as u64));
    }
    world.fault.set(Fault::None);
    nodes[leader].exporter.expire_cursor();
    nodes[leader].lead(&world, committed).await;
    assert_eq!((world.calls(), world.losses.borrow().len()), (ids(1..=committed), 0));
    let rewinds = world.rewinds.borrow();
    assert!(!rewinds.is_empty() && rewinds.iter().all(|it| it.lost.is_empty()), "{rewinds:?}");
}

#[tokio::test]
async fn leader_fetches_missing_records_and_waits_for_a_node_that_is_down() {
    let (peer, mut node) = (Node::new(1_000), Node::new(1_000));
    peer.apply(1..=20, 0);
    node.apply(1..=5, 0);
    node.store.on_snapshot_restored(SHARD, 15, 15);
    node.apply(16..=20, 0);
    let world = World { peer: Some(peer.store.clone()), ..World::default() };
    world.is_node_down.set(true);
    let error = node.lead(&world, 20).await.error.expect("the export waits");
    assert!(error.contains("start the nodes that are down"), "{error}");
    assert_eq!(world.calls(), ids(1..=5));
    world.is_node_down.set(false);
    assert_eq!(node.lead(&world, 20).await.error, None);
    assert_eq!((world.calls(), world.losses.borrow().len()), (ids(1..=20), 0));
}

#[tokio::test(start_paused = true)]
async fn records_that_no_node_has_are_skipped_and_counted_after_a_timeout() {
    let (world, mut node) = (World::default(), Node::new(1_000));
    node.apply(1..=5, 0);
    node.store.on_snapshot_restored(SHARD, 15, 15);
    node.apply(16..=20, 0);
    world.is_node_down.set(true);
    for wait in [GAP_TIMEOUT, GAP_TIMEOUT_WITH_NODE_DOWN] {
        node.lead(&world, 20).await;
        assert_eq!(world.calls(), ids(1..=5));
        tokio::time::advance(wait).await;
    }
    node.lead(&world, 20).await;
    assert_eq!(
        (world.calls(), world.losses.borrow().len()),
        ([ids(1..=5), ids(16..=20)].concat(), 1)
    );
    node.apply(21..=22, 0);
    node.lead(&world, 22).await;
    assert_eq!((world.calls().last(), world.batches_after_gap.get()), (Some(&22), 1));
}

#[tokio::test]
async fn first_export_starts_at_the_oldest_record_and_a_full_buffer_is_reported() {
    let (world, mut node) = (World::default(), Node::new(10));
    node.apply(1..=30, 0);
    node.lead(&world, 30).await;
    assert_eq!((world.calls(), world.losses.borrow().len()), (ids(21..=30), 0));

    // The node becomes the leader only during the outage.
    node.run(&world, ReplicaRole::Follower).await;
    world.fault.set(Fault::Down);
    node.apply(31..=36, 0);
    let progress = node.lead(&world, 36).await;
    assert_eq!((progress.backlog.records, progress.backlog.oldest_ms), (6, Some(31)));
    assert_eq!(progress.error.as_deref(), Some("down"));
    node.apply(37..=43, 0);
    assert_eq!(node.lead(&world, 43).await.backlog.records, 13);

    world.fault.set(Fault::None);
    world.confirmed.set(Some(43));
    world.is_directory_down.set(true);
    node.lead(&world, 43).await;
    assert_eq!(world.calls(), ids(21..=30), "the export does not pass an unreported loss");
    world.is_directory_down.set(false);
    assert_eq!(node.lead(&world, 43).await.backlog.records, 0);
    assert_eq!(
        (world.calls(), world.losses.borrow().len()),
        ([ids(21..=30), ids(34..=43)].concat(), 1)
    );
    let loss = world.losses.take().remove(0);
    assert_eq!(
        (loss.amount, &*loss.what, loss.from_ms, loss.until_ms),
        (3, "CDRs and events", 30, 34)
    );
}

#[tokio::test]
async fn an_outage_beyond_the_record_limit_loses_nothing_on_a_leader_or_a_follower() {
    for role in [ReplicaRole::Leader { applied: 5 }, ReplicaRole::Follower] {
        let (world, mut first, mut node) = (World::default(), Node::new(10), Node::new(10));
        node.store.expect_export(true);
        first.apply(1..=5, 0);
        first.lead(&world, 5).await;
        node.apply(1..=5, 0);
        node.run(&world, role).await;

        world.fault.set(Fault::Down);
        node.apply(6..=100, 0);
        assert_eq!(node.lead(&world, 100).await.backlog.records, 95);
        assert_eq!(node.store.stored(SHARD), 96, "only the newest exported record is kept");

        world.fault.set(Fault::None);
        world.confirmed.set(Some(100));
        node.lead(&world, 100).await;
        assert_eq!((world.calls(), world.losses.borrow().len()), (ids(1..=100), 0));
        node.apply(101..=101, 0);
        assert_eq!(node.store.stored(SHARD), 10);
    }
}

#[tokio::test]
async fn entries_without_records_at_the_start_of_an_outage_are_no_loss() {
    // The entries 6 to 9 have no records. The export has passed none, some or all of them.
    let leaders = (5..=9).map(|applied| ReplicaRole::Leader { applied });
    for role in leaders.chain([ReplicaRole::Follower]) {
        for is_restarted in [false, true] {
            let (world, mut first, mut node) = (World::default(), Node::new(10), Node::new(10));
            node.store.expect_export(true);
            first.apply(1..=5, 0);
            first.lead(&world, 5).await;
            node.apply(1..=5, 0);
            node.run(&world, role).await;

            world.fault.set(Fault::Down);
            node.apply(10..=12, 0);
            node.run(&world, role).await;
            node.apply(13..=40, 0);
            if is_restarted {
                node.exporter = ShardExporter::new(SHARD, node.store.clone());
            }

            world.fault.set(Fault::None);
            world.confirmed.set(Some(40));
            node.lead(&world, 40).await;
            assert_eq!(world.calls(), [ids(1..=5), ids(10..=40)].concat());
            assert_eq!(
                (world.losses.take(), world.batches_after_gap.get()),
                (vec![], 0),
                "{role:?}"
            );
        }
    }
}

#[tokio::test]
async fn records_after_a_quorum_recovery_are_exported_although_their_indexes_are_reused() {
    // The survivor's new log ends before, at or after the cursor of the lost leader.
    for applied in [13, 20, 25] {
        let (world, mut lost, mut survivor) = (World::default(), Node::new(100), Node::new(100));
        lost.apply(1..=20, 0);
        lost.lead(&world, 20).await;
        survivor.apply(1..=10, 0);
        survivor.apply(11..=applied, 1_000);
        world.confirmed.set(Some(applied));
        assert_eq!(survivor.lead(&world, applied).await.error, None);
        assert_eq!(world.calls(), [ids(1..=20), ids(1_011..=1_000 + applied)].concat());
    }
}

#[tokio::test]
async fn a_loss_of_records_that_were_not_all_counted_is_given_in_log_entries() {
    // The database may fail before it has any record of the shard.
    for exported in [0, 5] {
        let world = World::default();
        let mut node = Node::new(10);
        node.apply(1..=exported, 0);
        node.lead(&world, exported).await;
        world.fault.set(Fault::Down);
        node.apply(exported + 1..=8, 0);
        node.lead(&world, 8).await;
        node.apply(9..=40, 0);
        node.lead(&world, 40).await;

        world.fault.set(Fault::None);
        node.lead(&world, 40).await;
        let loss = world.losses.take().remove(0);
        assert_eq!((loss.amount, loss.from_ms, loss.until_ms), (30 - exported, exported, 31));
        assert!(loss.what.starts_with("Raft log entries"), "{loss:?}");
    }
}
