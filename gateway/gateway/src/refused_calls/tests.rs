//! Tests what the refused call log keeps, and that floods cannot push other entries out.

use std::net::Ipv4Addr;

use proto::{REFUSAL_RETENTION_MS, v1};

use super::{
    refusal_table::{GROUP_ENTRIES_MAX, NUMBERS_PER_SOURCE_MAX},
    *,
};

fn refusal<'a>(tenant: u32, trunk: &'a str, source: u32, number: &'a str) -> Refusal<'a> {
    Refusal {
        tenant,
        trunk,
        source: Ipv4Addr::from(source).into(),
        number,
        status: 503,
        reason: RefusalReason::OVERLOAD,
        has_cdr: false,
    }
}

fn count(rows: &[RefusedCall], matches: impl Fn(&RefusedCall) -> bool) -> usize {
    rows.iter().filter(|row| matches(row)).count()
}

#[test]
fn identical_refusals_share_one_entry() {
    let log = RefusedCallLog::default();
    for (at_ms, number) in [(5, "4930"), (7, "4930"), (8, "4931"), (9, "4930")] {
        log.record(at_ms, refusal(1, "carrier", 1, number));
    }

    let rows = log.entries(9);
    let seen: Vec<_> = rows
        .iter()
        .map(|row| (row.number.as_str(), row.times, row.first_ms, row.last_ms))
        .collect();
    assert_eq!(seen, [("4931", 1, 8, 8), ("4930", 3, 5, 9)]);
    assert_eq!(
        log.take_unlogged().into_values().collect::<Vec<_>>(),
        [4],
        "the summary groups refusals by trunk and reason"
    );
    assert!(log.take_unlogged().is_empty(), "each refusal is logged only once");
}

#[test]
fn number_scan_does_not_evict_other_sources() {
    let log = RefusedCallLog::default();
    for number in 0..GROUP_ENTRIES_MAX {
        log.record(1, refusal(1, "carrier", 1, &number.to_string()));
    }
    log.record(2, refusal(1, "", 2, "4930"));
    for number in 0..5_000 {
        log.record(3, refusal(1, "", 3, &number.to_string()));
    }

    let rows = log.entries(3);
    assert_eq!(count(&rows, |row| row.trunk == "carrier"), GROUP_ENTRIES_MAX);
    assert!(rows.iter().any(|row| row.source == "0.0.0.2"));
    let others = rows.iter().find(|row| row.number == OTHER_NUMBERS);
    let others = others.expect("the excess numbers share one entry");
    assert_eq!(others.times as usize, 5_000 - NUMBERS_PER_SOURCE_MAX);
}

#[test]
fn floods_evict_neither_other_tenants_nor_other_causes() {
    let log = RefusedCallLog::default();
    let blocked = RefusalReason::of_routing("blocked-caller");
    for tenant in 0..40 {
        log.record(1, Refusal { reason: blocked, ..refusal(tenant, "carrier", 1, "5000") });
    }
    for tenant in 20..40 {
        log.record(1, refusal(tenant, "carrier", 1, "5000"));
    }

    // One flood fills only its group, and twenty in turn fill the table.
    for tenant in 0..20_u32 {
        for number in 0..500 {
            let at_ms = u64::from(2 + tenant * 500 + number);
            log.record(at_ms, refusal(tenant, "carrier", 1, &number.to_string()));
        }
        if tenant == 0 {
            assert_eq!(log.entries(0).len(), 60 + GROUP_ENTRIES_MAX);
        }
    }

    let rows = log.entries(0);
    assert_eq!(rows.len(), TRUNK_ENTRIES_MAX);
    assert_eq!(count(&rows, |row| row.last_ms == 1), 60);
    for tenant in 0..20 {
        let share = count(&rows, |row| row.tenant_number == tenant);
        assert!((35..=36).contains(&share), "tenant {tenant} has {share} entries");
    }
}

#[test]
fn entry_count_never_exceeds_the_limit() {
    let log = RefusedCallLog::default();
    for call in 0..1_000_u32 {
        log.record(call.into(), refusal(call, "carrier", 1, "5000"));
        log.record(call.into(), refusal(call, "", call, "5000"));
    }

    let rows = log.entries(0);
    assert_eq!(count(&rows, |row| row.trunk.is_empty()), OTHER_SOURCE_ENTRIES_MAX);
    assert_eq!(count(&rows, |row| !row.trunk.is_empty()), TRUNK_ENTRIES_MAX);
    assert!(rows.iter().all(|row| row.last_ms >= 250), "the oldest entries are evicted");
}

#[test]
fn entries_expire_after_their_latest_call() {
    let log = RefusedCallLog::default();
    for (at_ms, number) in [(1, "once"), (1, "again"), (2, "again")] {
        log.record(at_ms, refusal(1, "carrier", 1, number));
    }

    let lengths = [1, 2, 3].map(|after_ms| log.entries(REFUSAL_RETENTION_MS + after_ms).len());
    assert_eq!(lengths, [2, 1, 0]);
}

#[test]
fn invite_is_listed_for_its_tenant_without_personal_data() {
    const TRUNK: &str = "192.0.2.1";
    const STRANGER: &str = "198.51.100.1";
    const CUSTOMER: &str = "+493012345";
    let update = v1::DirectoryView {
        version: 1,
        secret: vec![7; 32],
        numbers: vec![v1::NumberRoute { number: "5000".into(), shard: 2 }],
        trunks: vec![v1::TrunkAccess { name: "carrier".into(), addresses: vec![TRUNK.into()] }],
        passwordless_agents: vec![v1::Credential {
            agent: "anna".into(),
            shard: 3,
            ..v1::Credential::default()
        }],
        ..v1::DirectoryView::default()
    };
    let view = ClusterConfigView::updated(None, update).expect("the configuration is valid");
    let long_number = "ü".repeat(100);

    for (source, from, to, status, expected) in [
        (TRUNK, CUSTOMER, "5000", 488, (2, "5000", "media")),
        (TRUNK, CUSTOMER, "5000", 503, (2, "5000", "overload")),
        (TRUNK, CUSTOMER, "4711", 404, (0, "4711", "unknown-number")),
        (TRUNK, "anna", "4711", 404, (0, "4711", "unknown-number")),
        (TRUNK, CUSTOMER, &long_number[..], 404, (0, &long_number[..64], "unknown-number")),
        (STRANGER, CUSTOMER, "5000", 403, (2, "5000", "unknown-source")),
        // These may be an agent's calls to a customer.
        (TRUNK, "anna", CUSTOMER, 488, (0, OTHER_NUMBERS, "media")),
        (STRANGER, "nobody", CUSTOMER, 403, (0, OTHER_NUMBERS, "unknown-source")),
        (STRANGER, "anna", CUSTOMER, 403, (3, OTHER_NUMBERS, "forbidden")),
    ] {
        let invite = format!("INVITE sip:{to}@h SIP/2.0\r\nFrom: <sip:{from}@h>;tag=1\r\n\r\n");
        let refused = RefusedInvite {
            source: source.parse().expect("the address is valid"),
            head: &MessageHead::read(invite.as_bytes()),
            status,
            reason: None,
            tenant: None,
        };
        let log = RefusedCallLog::default();
        log.record_invite(1, view.as_ref(), &refused);

        let rows = log.entries(1);
        let [row] = &rows[..] else { panic!("{invite} has no entry") };
        assert_eq!((row.tenant_number, row.number.as_str(), row.cause.as_str()), expected);
        assert!(!format!("{row:?}").contains(CUSTOMER), "{row:?}");
    }
}
