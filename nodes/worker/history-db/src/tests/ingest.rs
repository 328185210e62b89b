//! The rows that records become, and their deletion.

use std::time::Instant;

use api_types::v1::{Audit, AuditRecord, CallVariable, ExpireHistoryTask, StepRecord};

use super::*;
use crate::{database::transaction::ROWS_PER_STEP, testing::TestDatabase};

#[tokio::test]
async fn sqlite_stores_and_expires_records() {
    let test = TestDatabase::sqlite();
    stores_and_expires_records(&test.open()).await;
}

#[tokio::test]
async fn postgres_stores_and_expires_records() {
    let test = TestDatabase::postgres();
    stores_and_expires_records(&test.open()).await;
}

async fn stores_and_expires_records(db: &Database) {
    every_view_shows_its_record_once(db).await;
    dispositions_reach_their_contact_in_any_order(db).await;
    older_cdrs_get_a_direction_and_segments(db).await;
    external_parties_are_not_taken_for_agents(db).await;
    agent_intervals_do_not_depend_on_the_order_of_batches(db).await;
    agent_intervals_never_overlap_after_a_restore(db).await;
    hostile_records_are_stored(db).await;
    retention_deletes_only_expired_rows_in_steps(db).await;
}

fn audit(number: u64, what: Audit) -> Record {
    let (at_ms, what) = (START_MS, Some(what));
    let entry =
        AuditRecord { number, at_ms, what, before: vec![1], hash: vec![0xab, number as u8] };
    record("", at_ms, Kind::Audit(entry))
}

async fn every_view_shows_its_record_once(db: &Database) {
    let kept =
        vec![CallVariable { name: "order".into(), value: "'); DROP TABLE \"x\"; --".into() }];
    let records = vec![
        state_change("", "agent1", ("ready", START_MS), ("talking", START_MS + 10_000)),
        cdr("", CallRecord { kept, ..answered_call(0xbeef, START_MS) }),
        disposition("", 0xbeef, START_MS + 61_000, "sale"),
        audit(2, Audit { who: "admin".into(), outcome: "done".into(), of: 1, ..Audit::default() }),
    ];
    append(db, "first", records.clone()).await;
    // After a restore or a tenant move, the same records arrive under another cursor.
    append(db, "restored", [records.clone(), records].concat()).await;

    assert_eq!(
        select(db, "SELECT * FROM contacts").await,
        [concat!(
            "1|000000000000beef|main|inbound|030 555|+4930555|+4930100|support|agent1|day|completed|",
            "caller|2026-01-31T09:00:00.000Z|2026-01-31T09:00:10.000Z|2026-01-31T09:01:00.000Z|",
            r#"60000|10000|45000|5000|0|0|-|48879@carrier|{"order":"'); DROP TABLE \"x\"; --"}|sale|-|answered|-"#,
        )]
    );
    let segments = "SELECT contact_id, position, kind, duration_ms, result, within_threshold
        FROM contact_segments ORDER BY position";
    assert_eq!(
        select(db, segments).await,
        [
            "1|1|queue|10000|answered|1",
            "1|2|ring|2000|answered|-",
            "1|3|talk|50000|completed|-",
            "1|4|hold|5000|completed|-"
        ]
    );
    assert_eq!(
        select(db, "SELECT * FROM surveys").await,
        ["1|000000000000beef|main|support|agent1|4|2026-01-31T09:01:00.000Z"]
    );
    assert_eq!(
        select(db, "SELECT * FROM dispositions").await,
        ["1|main|000000000000beef|agent1|-|sale|-|2026-01-31T09:01:01.000Z"]
    );
    assert_eq!(
        select(db, "SELECT * FROM agent_states ORDER BY started_at").await,
        [
            "main|agent1|-|ready|-|2026-01-31T09:00:00.000Z|2026-01-31T09:00:10.000Z|10000|-|-",
            "main|agent1|-|talking|to-talking|2026-01-31T09:00:10.000Z|-|-|-|-"
        ]
    );
    assert_eq!(
        select(db, "SELECT * FROM audit_log").await,
        ["first|2|2026-01-31T09:00:00.000Z|admin|-|-|-|done|1|-|ab02|01"]
    );
}

/// Three calls share one call ID, and another tenant has a fourth.
async fn dispositions_reach_their_contact_in_any_order(db: &Database) {
    let hour = |hours: u64| START_MS + hours * 3_600_000;
    append(db, "first", vec![cdr("bystander", answered_call(7, hour(0)))]).await;
    for seed in 0..6 {
        let tenant = format!("dispositions{seed}");
        let mut records = vec![
            cdr(&tenant, answered_call(7, hour(0))),
            disposition(&tenant, 7, hour(0) + 61_000, "mistake"),
            disposition(&tenant, 7, hour(0) + 62_000, "sale"),
            cdr(&tenant, answered_call(7, hour(1))),
            disposition(&tenant, 7, hour(2) + 30_000, "during-call"),
            cdr(&tenant, answered_call(7, hour(2))),
        ];
        fastrand::Rng::with_seed(seed).shuffle(&mut records);
        for records in records.chunks(seed as usize + 1) {
            append(db, "first", records.to_vec()).await;
        }
        let sql = format!(
            "SELECT disposition, (SELECT COUNT(*) FROM dispositions d WHERE d.contact_id = c.contact_id)
            FROM contacts c WHERE tenant = '{tenant}' ORDER BY started_at"
        );
        assert_eq!(select(db, &sql).await, ["sale|2", "-|0", "during-call|1"], "seed {seed}");
    }
    assert_eq!(
        select(db, "SELECT disposition FROM contacts WHERE tenant = 'bystander'").await,
        ["-"]
    );
}

async fn older_cdrs_get_a_direction_and_segments(db: &Database) {
    let older =
        |call| CallRecord { direction: 0, segments: vec![], ..answered_call(call, START_MS) };
    let step = |flow: &str, after_ms| StepRecord {
        flow: flow.into(),
        from_ms: START_MS + after_ms,
        ..StepRecord::default()
    };
    let steps = vec![step("welcome", 0), step("welcome", 500), step("menu", 1_000)];
    let dialled = |call, number: &str| CallRecord {
        made_by: "agent1".into(),
        number: number.into(),
        queue: String::new(),
        parts: Vec::new(),
        ..older(call)
    };
    let calls = [
        CallRecord { steps, waited_ms: 6_000, ..older(1) },
        dialled(2, "0305550100"),
        dialled(3, "21"),
    ];
    append(db, "first", calls.map(|call| cdr("older", call)).to_vec()).await;

    let directions = "SELECT direction FROM contacts WHERE tenant = 'older' ORDER BY call_id";
    assert_eq!(select(db, directions).await, ["inbound", "outbound", "internal"]);
    let segments = "SELECT kind, target, duration_ms, result, within_threshold
        FROM contact_segments WHERE tenant = 'older' ORDER BY position";
    assert_eq!(
        select(db, segments).await,
        [
            "ivr|welcome|1000|completed|-",
            "ivr|menu|3000|completed|-",
            "queue|-|6000|answered|-",
            "ring|-|2000|answered|-",
            "talk|-|50000|completed|-"
        ]
    );
}

async fn external_parties_are_not_taken_for_agents(db: &Database) {
    let external = CallPart { agent: "+49305550100".into(), ..CallPart::default() };
    let with_parts = |call, parts| CallRecord {
        agent: external.agent.clone(),
        team: String::new(),
        parts,
        ..answered_call(call, START_MS)
    };
    let transferred =
        with_parts(1, vec![answered_call(1, START_MS).parts.remove(0), external.clone()]);
    let outbound = CallRecord { made_by: "agent2".into(), ..with_parts(2, vec![external.clone()]) };
    let older = CallRecord { call: 3, direction: 0, segments: Vec::new(), ..outbound.clone() };
    let dialling = AgentRecord {
        agent: "agent2".into(),
        to: "talking".into(),
        team: "sales".into(),
        ..AgentRecord::default()
    };
    let mut records = vec![record("external", START_MS, Kind::Agent(dialling))];
    records.extend([transferred, outbound, older].map(|call| cdr("external", call)));
    append(db, "first", records).await;

    let contacts = "SELECT agent, team FROM contacts WHERE tenant = 'external' ORDER BY call_id";
    assert_eq!(select(db, contacts).await, ["agent1|day", "agent2|sales", "agent2|sales"]);
    let older_talk = "SELECT agent, target FROM contact_segments
        WHERE tenant = 'external' AND call_id = '0000000000000003'";
    assert_eq!(select(db, older_talk).await, ["agent2|+49305550100"]);
}

async fn intervals(db: &Database, tenant: &str, agent: &str) -> Vec<String> {
    let sql = format!(
        "SELECT state, reason, duration_ms FROM agent_states
        WHERE tenant = '{tenant}' AND agent = '{agent}' ORDER BY started_at"
    );
    select(db, &sql).await
}

/// Twenty agents have random histories, whose changes arrive shuffled and partly twice.
async fn agent_intervals_do_not_depend_on_the_order_of_batches(db: &Database) {
    let mut random = fastrand::Rng::with_seed(42);
    let (mut records, mut expected) = (Vec::new(), Vec::new());
    for agent in 0..20 {
        let (mut previous, mut rows) = (("absent", START_MS), Vec::new());
        let mut at_ms = START_MS;
        for remaining in (0..8).rev() {
            let state = ["ready", "talking", "not-ready"][random.usize(..3)];
            records.push(state_change("states", &agent.to_string(), previous, (state, at_ms)));
            previous = (state, at_ms);
            let duration_ms = random.u64(1..5_000);
            at_ms += duration_ms;
            let duration = if remaining == 0 { "-".to_owned() } else { duration_ms.to_string() };
            rows.push(format!("{state}|to-{state}|{duration}"));
        }
        expected.push(rows);
    }
    records.extend_from_within(..50);
    random.shuffle(&mut records);
    for records in records.chunks(30) {
        append(db, "first", records.to_vec()).await;
    }
    for (agent, rows) in expected.iter().enumerate() {
        assert_eq!(&intervals(db, "states", &agent.to_string()).await, rows, "agent {agent}");
    }
}

async fn agent_intervals_never_overlap_after_a_restore(db: &Database) {
    let change = |from: (&str, u64), to: (&str, u64)| {
        state_change("restore", "agent1", (from.0, START_MS + from.1), (to.0, START_MS + to.1))
    };
    append(db, "first", vec![change(("logged-out", 0), ("not-ready", 10))]).await;
    append(db, "first", vec![change(("not-ready", 10), ("ready", 10))]).await;
    // The restored cluster believes that the agent has been logged out all along.
    let restored = vec![
        change(("logged-out", 0), ("not-ready", 50)),
        change(("not-ready", 50), ("absent", 70)),
    ];
    append(db, "restored", restored).await;
    assert_eq!(
        intervals(db, "restore", "agent1").await,
        ["logged-out|-|10", "ready|to-ready|40", "not-ready|to-not-ready|20"]
    );
}

async fn hostile_records_are_stored(db: &Database) {
    // Random text does not compress, so PostgreSQL could not index it uncut.
    let mut random = fastrand::Rng::with_seed(1);
    let long: String = (0..8_000).map(|_| random.char('\u{4e00}'..'\u{9fff}')).collect();
    for (text, ms) in [("a\0b", 0), (long.as_str(), u64::MAX), ("", i64::MAX as u64)] {
        let text = || text.to_owned();
        let part = CallPart {
            agent: text(),
            queue: text(),
            until_ms: u64::MAX,
            hold_ms: ms,
            ring_ms: ms,
            ..CallPart::default()
        };
        let older = CallRecord {
            call: u64::MAX,
            caller: text(),
            number: text(),
            queue: text(),
            agent: text(),
            team: text(),
            sip_call_id: text(),
            offered_ms: ms,
            answered_ms: ms,
            ended_ms: u64::MAX - ms,
            waited_ms: ms,
            outcome: 99,
            parts: vec![part.clone(), part],
            steps: vec![StepRecord { flow: text(), from_ms: ms, ..StepRecord::default() }],
            kept: vec![CallVariable { name: text(), value: text() }],
            surveys: vec![SurveyAnswer {
                queue: text(),
                agent: text(),
                score: u32::MAX,
                at_ms: ms,
            }],
            ..CallRecord::default()
        };
        let segment = |kind| CallSegment {
            kind,
            from_ms: ms,
            until_ms: u64::MAX - ms,
            queue: text(),
            agent: text(),
            result: text(),
            ..CallSegment::default()
        };
        let segments = vec![segment(99), segment(SegmentKind::Queue as i32)];
        let newer = CallRecord { call: 0, direction: 99, segments, ..older.clone() };
        let (agent, from, to) = (text(), text(), text());
        let change = AgentRecord { agent, from, to, spent_ms: u64::MAX, ..AgentRecord::default() };
        let set = DispositionRecord {
            call: 0,
            agent: text(),
            result: text(),
            team: text(),
            note: text(),
            ..DispositionRecord::default()
        };
        let kinds = [Kind::Call(older), Kind::Call(newer), Kind::Agent(change), Kind::Result(set)];
        let mut records =
            kinds.map(|kind| record(&format!("hostile{}", text()), ms, kind)).to_vec();
        records.push(audit(u64::MAX, Audit { who: text(), of: u64::MAX, ..Audit::default() }));
        records.push(Record::default());
        append(db, "first", records.clone()).await;
        append(db, "first", records).await;
    }
    let sql = "SELECT length(caller), started_at FROM contacts
        WHERE tenant LIKE 'hostile%' AND call_id = 'ffffffffffffffff' ORDER BY tenant";
    assert_eq!(
        select(db, sql).await,
        [
            "-|9999-01-01T00:00:00.000Z",
            "3|1970-01-01T00:00:00.000Z",
            "170|9999-01-01T00:00:00.000Z"
        ]
    );
    let found = db
        .fetch_all::<String>("SELECT caller FROM contacts WHERE caller = $1", &["a\0b".into()])
        .await;
    assert_eq!(found.expect("the search succeeds")[0], "a\u{fffd}b");
}

async fn retention_deletes_only_expired_rows_in_steps(db: &Database) {
    let limit_ms = START_MS + 3_600_000;
    for tenant in ["expiring", "keeping"] {
        let records = vec![
            cdr(tenant, answered_call(1, START_MS)),
            disposition(tenant, 1, START_MS + 61_000, "expired"),
            // This call started before the limit but ended after it.
            cdr(tenant, answered_call(2, limit_ms - 1)),
            disposition(tenant, 2, limit_ms + 61_000, "kept"),
            state_change(tenant, "current", ("ready", START_MS), ("logged-out", START_MS + 1)),
            state_change(tenant, "deleted", ("ready", START_MS), ("absent", START_MS + 1)),
        ];
        append(db, "first", records).await;
    }
    let short_call =
        |call| CallRecord { call, offered_ms: 1, ended_ms: 2, ..CallRecord::default() };
    let many = (0..ROWS_PER_STEP).map(|call| cdr("expiring", short_call(call))).collect();
    append(db, "first", many).await;

    let task = ExpireHistoryTask {
        before_ms_by_tenant: [("expiring".into(), limit_ms)].into(),
        audit_before_ms: 0,
    };
    assert_eq!(db.expire(&task).await, Ok(true));
    assert_eq!(row_counts(db, "expiring").await, "2|8|2|1|1");
    assert_eq!(db.expire(&task).await, Ok(false));
    assert_eq!(row_counts(db, "expiring").await, "1|4|1|1|1");
    assert_eq!(row_counts(db, "keeping").await, "2|8|2|2|3");
    let agents = "SELECT agent FROM stored_agent_states WHERE tenant = 'expiring'";
    assert_eq!(select(db, agents).await, ["current"]);
}

/// Stores a backlog in which 2,000 agents take the calls in turn, and prints the rate.
#[tokio::test]
#[ignore = "it stores 100,000 contacts in each engine"]
async fn a_large_backlog_is_stored_completely() {
    const CALLS: u64 = 100_000;
    for test in TestDatabase::both() {
        let (db, started) = (test.open(), Instant::now());
        let mut random = fastrand::Rng::with_seed(1);
        let mut records = Vec::new();
        for index in 0..CALLS {
            let (call, at_ms) = (random.u64(..), START_MS + index * 50);
            let agent = format!("agent{}", index % 2_000);
            let states = [
                ("ready", at_ms - 30_000),
                ("reserved", at_ms + 8_000),
                ("talking", at_ms + 10_000),
                ("wrap-up", at_ms + 60_000),
                ("ready", at_ms + 70_000),
            ];
            records
                .extend(states.windows(2).map(|pair| state_change("", &agent, pair[0], pair[1])));
            let caller_normal = format!("+4930{}", random.u32(1_000_000..9_000_000));
            records
                .push(cdr("", CallRecord { agent, caller_normal, ..answered_call(call, at_ms) }));
            records.push(disposition("", call, at_ms + 65_000, "sale"));
            if index % 500 == 499 {
                append(&db, "first", std::mem::take(&mut records)).await;
            }
        }
        let rate = CALLS as f64 / started.elapsed().as_secs_f64();
        eprintln!("{:?}: {rate:.0} contacts per second", db.dialect());
        assert_eq!(row_counts(&db, "main").await, "100000|400000|100000|100000|402000");
    }
}

/// Another order could deadlock with the workers of an earlier release.
#[tokio::test]
async fn tenants_are_locked_in_the_order_of_their_stored_names() {
    let test = TestDatabase::postgres();
    let db = test.open();
    let mut tx = db.begin().await.expect("a transaction starts");
    let tenants = ["zenith", "main", "acme", ""].map(TenantName::new);
    tx.lock_tenants(&tenants).await.expect("the tenants are locked");

    // The rows of a new table are in the order of their insertion.
    let sql = "SELECT tenant FROM tenant_locks ORDER BY ctid";
    let locked: Vec<String> = tx.fetch_all(sql, &[]).await.expect("the query succeeds");
    assert_eq!(locked, ["acme", "main", "zenith"]);
}
