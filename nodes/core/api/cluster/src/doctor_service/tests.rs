//! Tests how the coordinator judges what the processes report.

use std::time::Duration;

use node::cluster_members::ClusterMember;
use proto::v1::{
    CheckResult,
    CheckStatus::{self, Failed, Skipped, Warning},
    ConnectedProcess, DoctorResult, GatewayInfo,
    ProcessRole::{self, EmbeddedWorker, Gateway, Node, Worker},
    StoreProbe,
};
use tonic::Status;

use super::{
    check_run::CheckedProcess,
    cluster_checks::check_gateways,
    comparisons::{
        ClockOffset, StoreUser, compare_clocks, compare_master_keys, compare_recording_stores,
    },
    processes::{Discovery, Process},
};

fn connected(role: ProcessRole, id: &str) -> ConnectedProcess {
    ConnectedProcess {
        role: role.into(),
        id: id.into(),
        supports_checks: true,
        ..Default::default()
    }
}

fn process(role: ProcessRole, id: &str) -> Process {
    Process { connected: connected(role, id), node_endpoint: String::new() }
}

/// Returns the process and the status of every result that is not a success.
fn findings(results: &[CheckResult]) -> Vec<(&str, CheckStatus)> {
    let found = results.iter().filter(|result| result.status() != CheckStatus::Ok);
    found.map(|result| (result.process.as_str(), result.status())).collect()
}

/// Compares processes that use the given stores. Their IDs are their positions.
fn compare_stores(stores: &[(ProcessRole, u8)]) -> Vec<CheckResult> {
    let processes: Vec<_> =
        stores.iter().enumerate().map(|(id, (role, _))| process(*role, &id.to_string())).collect();
    let probe = |id: usize| StoreProbe {
        created_s: 1,
        id: id as u64,
        is_from_gateway: stores[id].0 == Gateway,
    };
    let users = stores.iter().enumerate().map(|(id, (role, store))| {
        let found = (0..stores.len()).filter(|other| stores[*other].1 == *store).map(probe);
        let found = (*role == Worker).then(|| found.collect());
        StoreUser { process: &processes[id], probe: probe(id), found }
    });
    compare_recording_stores(&users.collect::<Vec<_>>())
}

#[test]
fn stores_fail_exactly_if_any_two_processes_differ() {
    let mut rng = fastrand::Rng::with_seed(64);
    for _ in 0..2_000 {
        let mut stores = vec![(Worker, 0)];
        for _ in 0..rng.usize(..6) {
            let role = if rng.bool() { Worker } else { Gateway };
            stores.push((role, rng.u8(..6).saturating_sub(3)));
        }

        let results = compare_stores(&stores);
        let is_shared = stores.iter().all(|(_, store)| *store == 0);
        assert_eq!(results.len(), stores.len(), "{stores:?}");
        assert_eq!(findings(&results).is_empty(), is_shared, "{stores:?}: {results:?}");
    }
}

#[test]
fn only_the_process_with_another_store_is_blamed() {
    let results = compare_stores(&[(Worker, 0), (Gateway, 0), (Gateway, 1)]);
    assert_eq!(findings(&results), [("gateway 2", Failed)]);

    let results = compare_stores(&[(Worker, 0), (Worker, 1), (Gateway, 0)]);
    assert_eq!(findings(&results), [("worker 1", Failed)]);
}

#[test]
fn measured_offset_is_within_its_error_however_slow_the_check_is() {
    let mut rng = fastrand::Rng::with_seed(64);
    for _ in 0..1_000 {
        let ahead_us = rng.i64(-60_000_000..60_000_000);
        let [there_us, back_us] = [(); 2].map(|()| rng.u64(..2_000_000));
        let working_us = rng.u64(..10_000_000);

        let sent_us = 1_000_000_000_000_u64;
        let received_us = (sent_us + there_us).saturating_add_signed(ahead_us);
        let result = DoctorResult {
            received_us,
            replied_us: received_us + working_us,
            ..Default::default()
        };
        let round_trip = Duration::from_micros(there_us + working_us + back_us);
        let offset = ClockOffset::measure(sent_us, round_trip, &result);

        assert_eq!(offset.error_us, (there_us + back_us) / 2);
        assert!(offset.ahead_us.abs_diff(ahead_us) <= offset.error_us + 1, "{offset:?}");
    }
}

#[test]
fn wrong_clock_of_the_coordinator_blames_no_other_process() {
    let clocks = [
        (process(Node, "n1"), 0, 0),
        (process(EmbeddedWorker, "n1"), 0, 0),
        (process(Node, "n2"), 30_000, 1),
        (process(Node, "n3"), 30_002, 1),
        (process(Gateway, "late"), 29_000, 1),
        (process(Worker, "distant"), 31_000, 900),
    ];
    let checked = clocks.iter().map(|(process, ahead_ms, error_ms)| CheckedProcess {
        process,
        result: DoctorResult::default(),
        clock: ClockOffset { ahead_us: ahead_ms * 1_000, error_us: error_ms * 1_000 },
    });

    let results = compare_clocks(&checked.collect::<Vec<_>>());
    assert_eq!(findings(&results), [("node n1", Failed), ("gateway late", Warning)]);
    assert_eq!(results[0].message, "30000 ms (±1) behind the nodes' median");
}

#[test]
fn master_keys_may_differ_only_as_during_a_rotation() {
    let workers = [process(Worker, "w1"), process(Worker, "w2")];
    let compare = |keys: [&str; 2]| {
        let checked = workers.iter().zip(keys).map(|(process, keys)| {
            let master_keys = keys.split_whitespace().map(str::to_owned).collect();
            let result = DoctorResult { master_keys, ..Default::default() };
            CheckedProcess { process, result, clock: ClockOffset::default() }
        });
        compare_master_keys(&checked.collect::<Vec<_>>())
    };

    for keys in [["old", "old new"], ["old new", "new old"], ["new old", "new"], ["new", ""]] {
        assert_eq!(compare(keys), [], "{keys:?}");
    }
    assert_eq!(findings(&compare(["old", "new old"])), [("worker w1", Failed)]);
}

#[test]
fn each_process_is_checked_once_and_earlier_releases_only_warn() {
    let node = |id: &str| ClusterMember { id: id.into(), endpoint: id.into(), disk_id: 0 };
    let old = ConnectedProcess { supports_checks: false, ..connected(Worker, "old") };
    let (twin, partial) = (connected(Worker, "twin"), connected(Worker, "partial"));
    let discovery = Discovery::merge(&[
        (node("n1"), Ok(vec![twin.clone(), twin.clone(), old.clone()])),
        (node("n2"), Ok(vec![twin.clone(), twin, old, partial])),
        (node("n3"), Err(Status::permission_denied("allowed roles: none"))),
        (node("n4"), Err(Status::unimplemented(""))),
        (node("n5"), Err(Status::deadline_exceeded("the request timed out"))),
    ]);

    let routes =
        discovery.processes.iter().map(|it| format!("{} {}", it.connected.id, it.node_endpoint));
    assert_eq!(routes.collect::<Vec<_>>(), ["twin n1", "twin n1", "old n1", "partial n2"]);
    let expected = [
        ("node n3", Warning),
        ("node n4", Warning),
        ("node n5", Failed),
        ("worker old", Warning),
        ("worker partial", Warning),
    ];
    assert_eq!(findings(&discovery.results), expected);
}

#[test]
fn retired_gateway_does_not_fail_the_checks_for_ever() {
    let now_ms = 10 * 3_600_000;
    let gateway = |id: &str, up, draining, since_ms| GatewayInfo {
        id: id.into(),
        up,
        draining,
        since_ms,
        ..GatewayInfo::default()
    };
    let gateways = [
        gateway("checked", true, false, 0),
        gateway("old", true, false, 0),
        gateway("crashed", false, false, now_ms - 1_000),
        gateway("drained", false, true, now_ms - 1_000),
        gateway("retired", false, false, 0),
    ];

    let results = check_gateways(&gateways, &[process(Gateway, "checked")], now_ms);
    let expected = [
        ("gateway old", Warning),
        ("gateway crashed", Failed),
        ("gateway drained", Skipped),
        ("gateway retired", Warning),
    ];
    assert_eq!(findings(&results), expected);
    assert_eq!(findings(&check_gateways(&[], &[], now_ms)), [("", Failed)]);
}
