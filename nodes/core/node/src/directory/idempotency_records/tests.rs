use api_types::TenantName;
use proto::v1::{
    CommitIdempotentChange, FinishIdempotentRequest, ReleaseIdempotencyKey,
    ResumeIdempotentRequest, Tombstone,
};

use super::*;
use crate::directory::{
    DirectoryStateMachine,
    tests::{at_cluster_version, number, put},
};

/// The number of the tenant `main`.
const MAIN: u32 = 1;
const OTHER: u32 = 7;
const FIRST: u64 = 1;
const SECOND: u64 = 2;

const fn id(tenant: u32, key: u64) -> IdempotencyRecordId {
    IdempotencyRecordId { tenant, high: 0, low: key }
}

fn entry(at_ms: u64, id: IdempotencyRecordId, attempt: u64, change: Change) -> DirectoryEntry {
    let change = ChangeIdempotencyRecord { id: Some(id), attempt, change: Some(change) };
    DirectoryEntry { at_ms, id: None, kind: Some(Kind::ChangeIdempotencyRecord(change)) }
}

fn begin() -> Change {
    Change::Begin(IdempotencyRecord::default())
}

const fn resume() -> Change {
    Change::Resume(ResumeIdempotentRequest { interrupted: FIRST, node: 2 })
}

fn commit(result: &[u8]) -> Change {
    let entry = put(1, vec![number("5")]).encode_to_vec();
    Change::Commit(CommitIdempotentChange { entry, result: result.to_vec() })
}

fn finish(response: &[u8]) -> Change {
    Change::Finish(FinishIdempotentRequest {
        response: response.to_vec(),
        is_erasure_report: false,
    })
}

/// Applies the changes of one request, and returns which of them were accepted.
fn accepted(directory: &mut Directory, changes: Vec<(u64, Change)>) -> Vec<bool> {
    let apply = |(attempt, change)| directory.apply(entry(5, id(MAIN, 1), attempt, change)).is_ok();
    changes.into_iter().map(apply).collect()
}

fn run(directory: &mut Directory, at_ms: u64, id: IdempotencyRecordId, response: &[u8]) -> bool {
    directory.apply(entry(at_ms, id, FIRST, begin())).is_ok()
        && directory.apply(entry(at_ms, id, FIRST, finish(response))).is_ok()
}

fn response(directory: &Directory, id: IdempotencyRecordId) -> Option<Vec<u8>> {
    directory.idempotency_record(id).map(|record| record.result)
}

#[test]
fn keys_wait_for_cluster_version_15() {
    assert!(!run(&mut at_cluster_version(14), 5, id(MAIN, 1), b"ok"));
}

#[test]
fn replaced_attempt_can_no_longer_have_an_effect() {
    let mut directory = at_cluster_version(15);
    let changes = vec![
        (FIRST, begin()),
        (SECOND, begin()),
        (SECOND, resume()),
        (FIRST, commit(b"first")),
        (FIRST, Change::SendTask(true)),
        (FIRST, finish(b"first")),
        (3, resume()),
    ];
    assert_eq!(accepted(&mut directory, changes), [true, false, true, false, false, false, false]);
    assert_eq!(directory.documents().count(), 0);
}

#[test]
fn request_is_resumed_only_if_that_repeats_no_effect() {
    let release = || Change::Release(ReleaseIdempotencyKey { delete: false });
    for (effects, is_resumed) in [
        (vec![], true),
        (vec![commit(b"result")], true),
        (vec![commit(b"")], false),
        (vec![Change::SendTask(true)], false),
        (vec![Change::SendTask(true), release()], true),
        (vec![commit(b""), release()], false),
        (vec![finish(b"ok")], false),
    ] {
        let mut directory = at_cluster_version(15);
        let changes = [begin()].into_iter().chain(effects.clone()).map(|change| (FIRST, change));
        assert!(accepted(&mut directory, changes.collect()).into_iter().all(|it| it));
        assert_eq!(accepted(&mut directory, vec![(SECOND, resume())]), [is_resumed], "{effects:?}");
    }
}

#[test]
fn staged_change_is_stored_together_with_its_result() {
    let mut direct = at_cluster_version(15);
    accepted(&mut direct, vec![(FIRST, begin())]);
    let mut staged = DirectoryStateMachine::default();
    staged.restore(&direct.save()).expect("the snapshot is valid");
    let change = || entry(5, id(MAIN, 1), FIRST, commit(b"result"));

    direct.apply(change()).expect("the change is accepted");
    while !staged.prepare(9, change) {}
    assert_eq!(staged.apply(9, change).1, Ok(()));
    assert_eq!(staged.state().save(), direct.save());
    assert_eq!(direct.documents().count(), 1);
    assert_eq!(response(&direct, id(MAIN, 1)), Some(b"result".to_vec()));
}

#[test]
fn keys_expire_after_a_day_and_survive_snapshots_but_not_backups() {
    let mut directory = at_cluster_version(15);
    assert!(
        run(&mut directory, 5, id(MAIN, 1), b"ok") && run(&mut directory, 6, id(OTHER, 1), b"")
    );
    let restore = |bytes: &[u8]| Directory::restore(bytes).expect("the snapshot is valid");
    assert_eq!(restore(&directory.save()).idempotency, directory.idempotency);
    let backup = directory.begin_backup(|_| String::new()).finish();
    assert_eq!(restore(&backup).idempotency, IdempotencyRecords::default());

    assert!(!run(&mut directory, LIFETIME_MS + 4, id(MAIN, 1), b"again"));
    assert!(run(&mut directory, LIFETIME_MS + 5, id(MAIN, 1), b"again"));
    assert!(directory.idempotency_record(id(OTHER, 1)).is_some_and(|it| it.is_response_on_node));
}

#[test]
fn busy_tenant_takes_neither_keys_nor_responses_from_a_quiet_one() {
    let mut directory = at_cluster_version(15);
    assert!(run(&mut directory, 5, id(OTHER, 0), b"quiet"));
    let admitted = (0..200).filter(|key| run(&mut directory, 6, id(MAIN, *key), &[1; 500])).count();
    assert_eq!(admitted, KEYS_MAX - 1);
    assert_eq!(response(&directory, id(MAIN, 0)), Some(Vec::new()), "only the response is evicted");
    assert_eq!(response(&directory, id(MAIN, 98)), Some(vec![1; 500]));
    assert!(run(&mut directory, 7, id(OTHER, 1), b"quiet"));

    assert!(run(&mut directory, 6 + LIFETIME_MS_MIN, id(MAIN, 200), b"later"));
    assert_eq!(response(&directory, id(MAIN, 0)), None);
    assert_eq!(response(&directory, id(OTHER, 0)), Some(b"quiet".to_vec()));
}

#[test]
fn erasure_drops_the_responses_of_its_tenant_and_keeps_the_keys() {
    let mut directory = at_cluster_version(15);
    assert_eq!(directory.tenant_number(TenantName::DEFAULT), Some(MAIN));
    assert!(
        run(&mut directory, 5, id(MAIN, 2), b"+49") && run(&mut directory, 5, id(MAIN, 3), b"")
    );
    assert!(run(&mut directory, 5, id(OTHER, 2), b"+49"));
    accepted(&mut directory, vec![(FIRST, begin())]);

    let kind = Some(Kind::AddTombstone(Tombstone::default()));
    directory.apply(DirectoryEntry { at_ms: 6, id: None, kind }).expect("the entry is accepted");
    assert_eq!(accepted(&mut directory, vec![(FIRST, finish(b"+49"))]), [true]);
    for key in 1..=3 {
        let record = directory.idempotency_record(id(MAIN, key)).expect("the key is kept");
        assert!(record.is_finished && record.result.is_empty() && !record.is_response_on_node);
    }
    assert_eq!(response(&directory, id(OTHER, 2)), Some(b"+49".to_vec()));
    assert!(run(&mut directory, 7, id(MAIN, 4), b"later"));
    assert_eq!(response(&directory, id(MAIN, 4)), Some(b"later".to_vec()));
}
