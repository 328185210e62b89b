use proto::v1::{
    DirectoryEntry, DocumentKey, PutDocuments, SetLoginPassword, UserRole, directory_entry::Kind,
};

use super::*;
use crate::directory::tests::{at_cluster_version, put};

const ADDRESS: &str = "anna@example.com";
const START_MS: u64 = 1_000_000;

fn anna() -> Agent {
    Agent { name: "anna".into(), email: ADDRESS.into(), ..Agent::default() }
}

fn put_user(directory: &mut Directory, user: Agent) {
    let user = Document { kind: Some(document::Kind::Agent(user)), ..Document::default() };
    directory.apply(put(directory.version(), vec![user])).expect("the write is accepted");
}

fn with_user(user: Agent) -> Directory {
    let mut directory = at_cluster_version(Feature::UserAccounts.since());
    put_user(&mut directory, user);
    directory
}

fn apply(directory: &mut Directory, at_ms: u64, kind: Kind) -> Result<(), RejectionCode> {
    let entry = DirectoryEntry { at_ms, id: None, kind: Some(kind) };
    directory.apply(entry).map_err(|rejection| rejection.code())
}

fn invitation(hash: u8) -> CreatePasswordLink {
    CreatePasswordLink { agent: "anna".into(), sha256: vec![hash], ..Default::default() }
}

fn reset(hash: u8) -> CreatePasswordLink {
    CreatePasswordLink { is_reset: true, email: ADDRESS.into(), ..invitation(hash) }
}

fn create(directory: &mut Directory, link: CreatePasswordLink) -> Result<(), RejectionCode> {
    apply(directory, START_MS, Kind::CreatePasswordLink(link))
}

fn use_link(directory: &mut Directory, at_ms: u64, hash: u8) -> Result<(), RejectionCode> {
    let set = SetLoginPassword {
        agent: "anna".into(),
        hash: "new".into(),
        link_sha256: vec![hash],
        ..SetLoginPassword::default()
    };
    apply(directory, at_ms, Kind::SetLoginPassword(set))
}

#[test]
fn only_the_latest_link_works_and_only_once() {
    let mut directory = with_user(anna());
    assert_eq!(create(&mut directory, invitation(1)), Ok(()));
    assert_eq!(create(&mut directory, invitation(2)), Ok(()));
    assert_eq!(Directory::restore(&directory.save()).ok().as_ref(), Some(&directory));

    assert_eq!(use_link(&mut directory, START_MS, 1), Err(RejectionCode::WrongState));
    assert_eq!(use_link(&mut directory, START_MS, 2), Ok(()));
    assert_eq!(use_link(&mut directory, START_MS, 2), Err(RejectionCode::WrongState));
}

#[test]
fn links_expire() {
    for (link, lifetime_ms) in [(invitation(1), 7 * 24 * HOUR_MS), (reset(1), HOUR_MS)] {
        let mut directory = with_user(Agent { ha1_md5: vec![1; 16], ..anna() });
        assert_eq!(create(&mut directory, link), Ok(()));
        assert_eq!(use_link(&mut directory.clone(), START_MS + lifetime_ms - 1, 1), Ok(()));
        assert!(use_link(&mut directory, START_MS + lifetime_ms, 1).is_err());
    }
}

#[test]
fn link_ends_with_a_change_of_role_address_or_status_and_with_deletion() {
    let promoted = Agent { role: UserRole::Admin.into(), ..anna() };
    let moved = Agent { email: "other@example.com".into(), ..anna() };
    let deactivated = Agent { deactivated: true, ..anna() };
    let renumbered = Agent { extension: "21".into(), ..anna() };
    for (changed, stays_valid) in
        [(promoted, false), (moved, false), (deactivated, false), (renumbered, true)]
    {
        let mut directory = with_user(anna());
        assert_eq!(create(&mut directory, invitation(1)), Ok(()));
        put_user(&mut directory, changed);
        put_user(&mut directory, anna());
        assert_eq!(use_link(&mut directory, START_MS, 1).is_ok(), stays_valid);
    }

    let mut directory = with_user(anna());
    assert_eq!(create(&mut directory, invitation(1)), Ok(()));
    let key = DocumentKey { kind: "Agent".into(), name: "anna".into(), tenant: String::new() };
    let base_version = directory.version();
    let removal = PutDocuments { base_version, removals: vec![key], ..PutDocuments::default() };
    assert_eq!(apply(&mut directory, START_MS, Kind::PutDocuments(removal)), Ok(()));
    put_user(&mut directory, anna());
    assert!(use_link(&mut directory, START_MS, 1).is_err());
}

#[test]
fn reactivation_does_not_revive_sessions() {
    let mut directory = with_user(anna());
    let epoch = directory.revoked_sessions.epoch("anna");
    put_user(&mut directory, Agent { deactivated: true, ..anna() });
    assert_eq!(create(&mut directory, invitation(1)), Err(RejectionCode::WrongState));
    put_user(&mut directory, anna());
    assert!(directory.revoked_sessions.is_revoked("anna", epoch, 7));
}

#[test]
fn link_is_refused_for_the_wrong_tenant_role_address_or_cluster_version() {
    let mut directory = with_user(Agent { role: UserRole::Supervisor.into(), ..anna() });
    for (link, code) in [
        (
            CreatePasswordLink { tenant: "acme".into(), ..invitation(1) },
            RejectionCode::UnknownAgent,
        ),
        (CreatePasswordLink { by_operator: true, ..invitation(1) }, RejectionCode::Invalid),
        (CreatePasswordLink { email: "x@example.com".into(), ..reset(1) }, RejectionCode::Stale),
        // The user has no password that could be reset.
        (reset(1), RejectionCode::WrongState),
    ] {
        assert_eq!(create(&mut directory, link), Err(code));
    }

    let mut old = at_cluster_version(Feature::UserAccounts.since() - 1);
    assert_eq!(create(&mut old, invitation(1)), Err(RejectionCode::WrongState));
}

#[test]
fn emails_are_limited_per_hour_and_a_refusal_keeps_the_previous_link() {
    let mut directory = with_user(Agent { ha1_md5: vec![1; 16], ..anna() });
    for hash in 1..=3 {
        assert_eq!(create(&mut directory, reset(hash)), Ok(()));
    }
    assert_eq!(create(&mut directory, reset(4)), Err(RejectionCode::LimitReached));
    assert!(directory.link_owner("anna", &[3], START_MS).is_some());

    // A copied link is not limited, and does not lift the limit.
    assert_eq!(create(&mut directory, invitation(5)), Ok(()));
    assert_eq!(create(&mut directory, reset(6)), Err(RejectionCode::LimitReached));
    let later = Kind::CreatePasswordLink(reset(7));
    assert_eq!(apply(&mut directory, START_MS + HOUR_MS, later), Ok(()));
}
