use api_types::TenantName;
use prost::Message as _;
use proto::v1::{
    Centre, CommandId, CreateShard, DocumentKey, MoveStep, MoveTenant, NodeDesiredState, NodeRow,
    Number, Queue, RegisterNode, SetNode, TenantRow, Trunk, TrunkHost,
};

use proto::v1::document;

use super::*;

pub(super) fn bootstrap_entry() -> DirectoryEntry {
    DirectoryEntry {
        at_ms: 1,
        id: None,
        kind: Some(directory_entry::Kind::Found(BootstrapCluster {
            cluster: "c".into(),
            secret: vec![7; 32],
            realm: "cordboard".into(),
            shards: vec![1],
            rules: 0,
        })),
    }
}

pub(super) fn put(base_version: u64, upserts: Vec<Document>) -> DirectoryEntry {
    let put = PutDocuments { base_version, upserts, ..PutDocuments::default() };
    DirectoryEntry { at_ms: 2, id: None, kind: Some(directory_entry::Kind::PutDocuments(put)) }
}

pub(super) fn number(name: &str) -> Document {
    let number = Number { name: name.into(), queue: "support".into(), ..Number::default() };
    Document { kind: Some(document::Kind::Number(number)), ..Document::default() }
}

#[test]
fn cluster_is_bootstrapped_only_once() {
    let mut directory = Directory::default();
    assert!(directory.view(&[]).is_none());
    directory.apply(bootstrap_entry()).expect("the first bootstrap succeeds");
    let again = directory.apply(bootstrap_entry()).expect_err("a second bootstrap is rejected");
    assert_eq!(again.code(), RejectionCode::WrongState);
}

#[test]
fn stale_base_version_changes_nothing() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    directory
        .apply(put(1, vec![number("5000")]))
        .expect("a change based on the current version is accepted");
    let before = directory.clone();
    let refused = directory
        .apply(put(1, vec![number("5001")]))
        .expect_err("a change based on an older version is rejected");
    assert_eq!(refused.code(), RejectionCode::Stale);
    assert_eq!(directory, before);
}

#[test]
fn gateway_view_includes_trunks_and_egress_settings() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    let host = TrunkHost { host: "sip.example.net".into(), ..TrunkHost::default() };
    let outbound =
        Trunk { name: "out".into(), hosts: vec![host], calls_max: 7, ..Trunk::default() };
    let inbound =
        Trunk { name: "in".into(), addresses: vec!["192.0.2.1".into()], ..Trunk::default() };
    let centre = Centre {
        name: "main".into(),
        egress_deny: vec!["10.0.0.0/8".into()],
        egress_allow: vec!["10.1.0.0/16".into(), "*.example.net".into()],
        emergency: vec!["112".into()],
        ..Centre::default()
    };
    let kinds = [
        document::Kind::Trunk(outbound.into()),
        document::Kind::Trunk(inbound.into()),
        document::Kind::Centre(centre.into()),
    ];
    let documents = kinds.map(|kind| Document { kind: Some(kind), ..Document::default() }).to_vec();
    directory.apply(put(1, documents)).expect("the write is accepted");
    let view = directory.view(&[]).expect("the cluster is bootstrapped");
    let access: Vec<_> =
        view.trunks.iter().map(|trunk| (trunk.name.as_str(), trunk.addresses.len())).collect();
    assert_eq!(access, [("in", 1), ("out", 0)]);
    let routes: Vec<_> = view.routes.iter().flat_map(|route| &route.trunk).collect();
    // A trunk without hosts only receives calls, but its call limits still apply.
    assert_eq!(
        routes.iter().map(|trunk| (trunk.hosts.len(), trunk.calls_max)).collect::<Vec<_>>(),
        [(0, 0), (1, 7)]
    );
    assert_eq!(
        (view.egress_deny, view.egress_allow),
        (vec!["10.0.0.0/8".into()], vec!["10.1.0.0/16".into()])
    );
    assert_eq!(view.emergency, ["112"]);
}

#[test]
fn a_snapshot_restores_the_whole_directory() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    let queue = Document {
        kind: Some(document::Kind::Queue(Queue { name: "5000".into(), ..Queue::default() }.into())),
        ..Document::default()
    };
    directory.apply(put(1, vec![number("5000"), queue])).expect("the write is accepted");
    assert_eq!(Directory::restore(&directory.save()).expect("the snapshot is restored"), directory);
    let removal = PutDocuments {
        base_version: 2,
        removals: vec![DocumentKey {
            kind: "Number".into(),
            name: "5000".into(),
            ..DocumentKey::default()
        }],
        ..PutDocuments::default()
    };
    let kind = Some(directory_entry::Kind::PutDocuments(removal));
    directory.apply(DirectoryEntry { at_ms: 3, id: None, kind }).expect("the removal succeeds");
    assert_eq!(
        directory.documents().filter_map(config::key).map(|key| key.kind.name).collect::<Vec<_>>(),
        ["Queue"]
    );
}

#[test]
fn document_snapshot_is_unaffected_by_later_changes() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    directory.apply(put(1, vec![number("5000")])).expect("the write is accepted");
    let snapshot = Arc::clone(directory.document_store());
    directory.apply(put(2, vec![number("5001")])).expect("the write is accepted");
    assert_eq!((snapshot.len(), directory.document_store().len()), (1, 2));
}

#[test]
fn diff_lists_each_change_once_per_tenant() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    directory.apply(put(1, vec![number("5000"), number("5001")])).expect("the write is accepted");
    directory.apply(put(2, vec![number("5001")])).expect("the repeated request succeeds");
    let removals =
        vec![DocumentKey { kind: "Number".into(), name: "5000".into(), ..DocumentKey::default() }];
    let of_acme = Document { tenant: "acme".into(), ..number("5001") };
    let put = PutDocuments {
        base_version: 3,
        removals,
        upserts: vec![of_acme],
        ..PutDocuments::default()
    };
    apply(&mut directory, directory_entry::Kind::PutDocuments(put))
        .expect("one number is removed and the other moves to acme");

    let diff = |version| {
        let changes = directory
            .configs_since(version)
            .expect("the configuration changes are cached")
            .changes()
            .into_iter();
        changes
            .map(|change| (change.key.name, change.tenant, change.document.is_some()))
            .collect::<Vec<_>>()
    };
    let change = |name: &str, tenant: &str, exists| {
        (name.to_owned(), TenantName::new(tenant).into_owned(), exists)
    };
    let last = [
        change("5000", "main", false),
        change("5001", "acme", true),
        change("5001", "main", false),
    ];
    assert_eq!((diff(1), diff(3), diff(4)), (last.to_vec(), last.to_vec(), Vec::new()));
    let restored = Directory::restore(&directory.save()).expect("the snapshot is restored");
    assert_eq!(
        (
            restored.configs_since(3).is_none(),
            restored.configs_since(4).map(|since| since.changes())
        ),
        (true, Some(Vec::new()))
    );
}

#[test]
fn large_change_stays_cached_for_a_few_versions() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    directory
        .apply(put(1, (0..30_000).map(|name| number(&name.to_string())).collect()))
        .expect("the write is accepted");
    directory.apply(put(2, vec![number("new")])).expect("the write is accepted");
    let diff = |directory: &Directory, version| {
        directory.configs_since(version).map(|since| since.changes().len())
    };
    assert_eq!(
        (diff(&directory, 1), diff(&directory, 2), diff(&directory, 3)),
        (Some(30_001), Some(1), Some(0))
    );
    for version in 3..10 {
        directory
            .apply(put(version, vec![number(&format!("new{version}"))]))
            .expect("the write is accepted");
    }
    assert_eq!((diff(&directory, 1), diff(&directory, 9)), (None, Some(1)));
}

#[test]
fn diff_includes_reverted_changes() {
    let mut directory = Directory::default();
    directory.apply(bootstrap_entry()).expect("the cluster is bootstrapped");
    let one = |queue: &str| {
        let number = Number { name: "5000".into(), queue: queue.into(), ..Number::default() };
        Document { kind: Some(document::Kind::Number(number)), ..Document::default() }
    };
    for (version, queue) in (1..).zip(["support", "sales", "support"]) {
        directory.apply(put(version, vec![one(queue)])).expect("the write is accepted");
    }
    let changes =
        directory.configs_since(2).expect("the configuration changes are cached").changes();
    assert_eq!(
        changes.iter().map(|change| change.document.as_deref()).collect::<Vec<_>>(),
        [Some(&one("support"))]
    );
}

pub(super) fn apply(
    directory: &mut Directory,
    kind: directory_entry::Kind,
) -> Result<(), Rejection> {
    directory.apply(DirectoryEntry { at_ms: 5, id: None, kind: Some(kind) })
}

pub(super) fn at_cluster_version(cluster_version: u32) -> Directory {
    let mut directory = Directory::default();
    let mut entry = bootstrap_entry();
    if let Some(directory_entry::Kind::Found(found)) = &mut entry.kind {
        found.rules = cluster_version;
    }
    directory.apply(entry).expect("the cluster is bootstrapped");
    directory
}

pub(super) fn register_node_entry(
    number: u64,
    disk_id: u64,
    boot_count: u64,
    empty: bool,
) -> directory_entry::Kind {
    let (id, endpoint) = (format!("n{number}"), "h:1".into());
    let node = Some(NodeRow {
        number,
        id,
        endpoint,
        seal: disk_id,
        life: boot_count,
        ..NodeRow::default()
    });
    directory_entry::Kind::Announce(RegisterNode { node, empty })
}

fn node_request(number: u64, desired_state: NodeDesiredState) -> directory_entry::Kind {
    directory_entry::Kind::SetNode(SetNode {
        id: format!("n{number}"),
        wish: desired_state.into(),
        ..SetNode::default()
    })
}

#[test]
fn node_registration_requires_a_supporting_cluster_version() {
    let mut directory = at_cluster_version(0);
    let refused = apply(&mut directory, register_node_entry(1, 7, 1, true))
        .expect_err("the entry is rejected at an older cluster version");
    assert_eq!(refused.code(), RejectionCode::WrongState);
    assert_eq!(directory.nodes().count(), 0);
}

#[test]
fn disk_is_identified_by_id_and_boot_count() {
    let mut directory = at_cluster_version(4);
    apply(&mut directory, register_node_entry(1, 7, 3, true)).expect("the new node registers");
    apply(&mut directory, register_node_entry(1, 7, 3, false))
        .expect("a repeated registration is accepted");
    apply(&mut directory, register_node_entry(1, 7, 4, false))
        .expect("a higher boot count is accepted");
    let stale = apply(&mut directory, register_node_entry(1, 7, 3, false))
        .expect_err("an old copy of the disk is rejected");
    assert!(stale.detail.contains("old copy"), "{stale:?}");
    let other = apply(&mut directory, register_node_entry(1, 8, 9, false))
        .expect_err("a different, non-empty disk is rejected");
    assert!(other.detail.contains("not empty"), "{other:?}");
    apply(&mut directory, register_node_entry(1, 8, 1, true))
        .expect("a new, empty disk is accepted");
    apply(&mut directory, node_request(1, NodeDesiredState::Removed))
        .expect("the removal succeeds");
    let gone = apply(&mut directory, register_node_entry(1, 9, 1, true))
        .expect_err("a removed node cannot register again");
    assert!(gone.detail.contains("another ID"), "{gone:?}");
    apply(&mut directory, node_request(1, NodeDesiredState::Unspecified))
        .expect_err("a node's removal cannot be undone");
    assert_eq!(Directory::restore(&directory.save()).expect("the snapshot is restored"), directory);
}

#[test]
fn operator_request_survives_a_node_restart() {
    let mut directory = at_cluster_version(4);
    apply(&mut directory, node_request(4, NodeDesiredState::Added))
        .expect("the request to add the node is accepted");
    apply(&mut directory, register_node_entry(4, 7, 1, true)).expect("the node is registered");
    let row =
        |directory: &Directory| directory.nodes().next().expect("the node is registered").clone();
    assert_eq!(row(&directory).wish(), NodeDesiredState::Unspecified);
    apply(&mut directory, node_request(4, NodeDesiredState::Drained))
        .expect("the drain request is accepted");
    apply(&mut directory, register_node_entry(4, 7, 2, false))
        .expect("the restarted node registers");
    assert_eq!(row(&directory).wish(), NodeDesiredState::Drained);
    apply(&mut directory, node_request(4, NodeDesiredState::Unspecified))
        .expect("the node request is cancelled");
    assert_eq!((row(&directory).wish(), row(&directory).life), (NodeDesiredState::Unspecified, 2));
}

#[test]
fn duplicate_proposal_returns_the_original_result() {
    let mut directory = at_cluster_version(4);
    let id = |number| Some(CommandId { sender: 3, number });
    let entry = |number, kind| DirectoryEntry { at_ms: 6, id: id(number), kind: Some(kind) };
    let put =
        PutDocuments { base_version: 1, upserts: vec![number("5000")], ..PutDocuments::default() };
    let put = directory_entry::Kind::PutDocuments(put);
    directory.apply(entry(1, put.clone())).expect("the write is accepted");
    let before = directory.clone();
    directory
        .apply(entry(1, put.clone()))
        .expect("a duplicate proposal returns the original result");
    assert_eq!(directory, before);
    directory
        .apply(entry(2, put.clone()))
        .expect_err("a new proposal based on an old version is rejected");
    let mut restored = Directory::restore(&directory.save()).expect("the snapshot is restored");
    restored.apply(entry(1, put)).expect("proposal results survive a snapshot");
    // Earlier releases do not deduplicate entries, so no replica may do so at their cluster
    // version.
    let mut early = at_cluster_version(0);
    early
        .apply(entry(1, bootstrap_entry().kind.expect("the bootstrap entry has a kind")))
        .expect_err("a second bootstrap is rejected");
    assert_eq!(early.proposal_results, proposal_deduplication::ProposalResults::default());
}

#[test]
fn shard_is_created_only_once() {
    let mut directory = at_cluster_version(4);
    let create = |shard, initial_voters: &[u64]| {
        directory_entry::Kind::CreateShard(CreateShard {
            shard,
            born_with: initial_voters.to_vec(),
        })
    };
    apply(&mut directory, create(1, &[1]))
        .expect_err("a shard that was created at bootstrap cannot be created again");
    apply(&mut directory, create(2, &[]))
        .expect_err("an unknown shard cannot be marked as started");
    apply(&mut directory, create(2, &[1, 2, 3])).expect("the operation starts");
    apply(&mut directory, create(2, &[1, 2, 3]))
        .expect("repeating the same CreateShard is accepted");
    apply(&mut directory, create(2, &[1, 2]))
        .expect_err("the same shard number with other voters is rejected");
    apply(&mut directory, create(2, &[])).expect("the operation starts");
    apply(&mut directory, create(2, &[1, 2, 3]))
        .expect_err("a started shard cannot be created again");
    assert_eq!(directory.identity().expect("the cluster is bootstrapped").shards, [1, 2]);
    assert_eq!(Directory::restore(&directory.save()).expect("the snapshot is restored"), directory);
}

#[test]
fn new_shard_cannot_reuse_a_tenant_number() {
    // Build a state in which tenant 2 is on shard 1 and shard 2 does not exist. No release produces
    // it, but a restore or repair might.
    let row = |number, name: &str, shard| TenantRow {
        number,
        name: name.into(),
        shard,
        ..TenantRow::default()
    };
    let saved = proto::v1::DirectorySnapshot {
        cluster: "c".into(),
        shards: vec![1],
        rules: 4,
        tenants: vec![row(1, "main", 1), row(2, "acme", 1), row(3, "globex", 3)],
        ..Default::default()
    };
    let mut directory =
        Directory::restore(&saved.encode_to_vec()).expect("the snapshot is restored");
    let create = |shard, initial_voters: &[u64]| {
        directory_entry::Kind::CreateShard(CreateShard {
            shard,
            born_with: initial_voters.to_vec(),
        })
    };
    let before = directory.clone();
    for (shard, why) in [(2, "tenant acme (number 2) is on shard 1"), (1 << 16, "below 65536")] {
        let refused = apply(&mut directory, create(shard, &[1, 2, 3]))
            .expect_err("a shard number reserved for a tenant is rejected");
        assert_eq!(
            refused.code(),
            RejectionCode::Invalid,
            "the rejection is permanent, so that the client does not retry"
        );
        assert!(refused.detail.contains(why), "{}", refused.detail);
        assert_eq!(directory.identity(), before.identity());
    }
    assert_eq!(
        crate::placement_scheduler::next_shard(&crate::membership_view::MembershipView::of(
            &directory
        )),
        3,
        "the next shard number skips tenant number 2"
    );
    apply(&mut directory, create(3, &[1, 2, 3]))
        .expect("a shard can have the number of a tenant that it hosts");
    apply(&mut directory, create(3, &[])).expect("the operation starts");
    apply(&mut directory, create(4, &[1, 2, 3])).expect("an unused shard number is accepted");
}

pub(super) fn tenant(name: &str, placement: &str) -> Document {
    let tenant = proto::v1::Tenant { name: name.into(), placement: placement.into() };
    Document { kind: Some(document::Kind::TenantItself(tenant)), ..Document::default() }
}

pub(super) fn in_tenant(tenant: &str, document: Document) -> Document {
    Document { tenant: tenant.into(), ..document }
}

/// Returns a bootstrapped directory with this many shards, at a cluster version that supports
/// tenants.
fn with_shards(shards: u32) -> Directory {
    let mut directory = Directory::default();
    let found = BootstrapCluster {
        cluster: "c".into(),
        shards: (1..=shards).collect(),
        rules: 4,
        ..BootstrapCluster::default()
    };
    let kind = Some(directory_entry::Kind::Found(found));
    directory
        .apply(DirectoryEntry { at_ms: 1, id: None, kind })
        .expect("the cluster is bootstrapped");
    directory
}

fn step(
    directory: &mut Directory,
    number: u32,
    moved: u64,
    step: MoveStep,
    to: u32,
) -> Result<(), RejectionCode> {
    let step = MoveTenant {
        tenant: number,
        to,
        r#move: moved,
        step: step.into(),
        ..MoveTenant::default()
    };
    let kind = Some(directory_entry::Kind::MoveTenant(step));
    directory
        .apply(DirectoryEntry { at_ms: 3, id: None, kind })
        .map_err(|rejection| rejection.code())
}

fn placement_of(directory: &Directory, name: &str) -> (u32, u32) {
    let row = directory.tenants().find(|row| row.name == name).expect("the tenant exists");
    (row.number, row.shard)
}

#[test]
fn tenants_get_the_emptiest_shards_and_stable_numbers() {
    let mut directory = with_shards(3);
    assert_eq!(placement_of(&directory, "main"), (1, 1));
    let version = directory.version();
    directory
        .apply(put(version, vec![tenant("a", ""), tenant("solo", "own"), tenant("b", "")]))
        .expect("the write is accepted");
    // Tenants `a` and `solo` get the two empty shards. No empty shard is left for `b`, so it shares
    // shard 1 with `main`.
    assert_eq!((placement_of(&directory, "a"), placement_of(&directory, "solo")), ((2, 2), (3, 3)));
    assert_eq!(placement_of(&directory, "b"), (1 << 16, 1));
    let documents =
        vec![in_tenant("a", number("5000")), in_tenant("b", number("6000")), number("7000")];
    directory.apply(put(version + 1, documents)).expect("the write is accepted");
    let view = directory.view(&[]).expect("the cluster is bootstrapped");
    let routes: Vec<_> =
        view.numbers.iter().map(|route| (route.number.as_str(), route.shard)).collect();
    assert_eq!(routes, [("5000", 2), ("6000", 1 << 16), ("7000", 1)]);
    let places: Vec<_> = view.shards.iter().map(|place| place.shard).collect();
    assert_eq!(
        places,
        [1, 2, 3, 1 << 16],
        "the gateway view lists tenant numbers instead of shard numbers"
    );
    let config_versions: Vec<_> = directory.tenants().map(|row| row.documents).collect();
    assert_eq!(
        config_versions,
        [version + 2, version + 2, version + 1, version + 2],
        "the unchanged tenant solo keeps its configuration version"
    );
    assert_eq!(Directory::restore(&directory.save()).expect("the snapshot is restored"), directory);
}

#[test]
fn move_either_arrives_or_fails_never_both() {
    use MoveStep::{Arrived, Begin, Done, Failed};
    let mut directory = with_shards(3);
    assert_eq!(
        step(&mut directory, 1, 0, Begin, 9),
        Err(RejectionCode::WrongState),
        "a move to an unknown shard is rejected"
    );
    assert_eq!(
        step(&mut directory, 1, 0, Begin, 1),
        Err(RejectionCode::WrongState),
        "a move to the tenant's current shard is rejected"
    );
    step(&mut directory, 1, 0, Begin, 2).expect("the operation starts");
    assert_eq!(
        step(&mut directory, 1, 0, Begin, 3),
        Err(RejectionCode::WrongState),
        "a second move is rejected while one is in progress"
    );
    assert_eq!(
        placement_of(&directory, "main"),
        (1, 1),
        "the tenant stays on its source shard until it has arrived"
    );
    step(&mut directory, 1, 1, Arrived, 0).expect("the Arrived step is applied");
    step(&mut directory, 1, 1, Arrived, 0).expect("repeating the Arrived step is accepted");
    assert_eq!(
        step(&mut directory, 1, 1, Failed, 0),
        Err(RejectionCode::WrongState),
        "a move cannot fail after the tenant has arrived"
    );
    assert_eq!(placement_of(&directory, "main"), (1, 2));
    assert_eq!(
        step(&mut directory, 1, 0, Begin, 3),
        Err(RejectionCode::WrongState),
        "a new move is rejected until the previous one is done"
    );
    step(&mut directory, 1, 1, Done, 0).expect("the operation completes");
    step(&mut directory, 1, 0, Begin, 3).expect("the operation starts");
    assert_eq!(
        step(&mut directory, 1, 1, Arrived, 0),
        Err(RejectionCode::Stale),
        "a step of an earlier move is rejected as stale"
    );
    step(&mut directory, 1, 2, Failed, 0).expect("the Failed step is applied");
    assert_eq!(
        step(&mut directory, 1, 2, Arrived, 0),
        Err(RejectionCode::WrongState),
        "a tenant cannot arrive after its move has failed"
    );
    step(&mut directory, 1, 2, Done, 0).expect("the operation completes");
    assert_eq!(placement_of(&directory, "main"), (1, 2));
    assert_eq!(Directory::restore(&directory.save()).expect("the snapshot is restored"), directory);
}

#[test]
fn tenant_cannot_move_onto_a_dedicated_shard() {
    let mut directory = with_shards(3);
    let version = directory.version();
    directory.apply(put(version, vec![tenant("solo", "own")])).expect("the write is accepted");
    let (_, dedicated_shard) = placement_of(&directory, "solo");
    assert_eq!(
        step(&mut directory, 1, 0, MoveStep::Begin, dedicated_shard),
        Err(RejectionCode::WrongState)
    );
}
