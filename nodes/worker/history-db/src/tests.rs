//! Tests against real databases. Starting PostgreSQL is slow, so each test makes several checks.

mod agent_report;
mod announced_waits;
mod audit_entries;
mod call_legs;
mod campaigns;
mod change_feed;
mod conversations;
mod copy;
mod failures;
mod fair_shares;
mod ingest;
mod job_queue;
mod libpq;
mod manual;
mod online_migration;
mod performance;
mod plain_queries;
mod postgres_tls;
mod quality;
mod query_plans;
mod recordings;
mod rehearsal;
mod script_answers;
mod standby;
mod tenant_deletion;
mod text_contacts;
mod transcript_search;

use api_types::{
    TenantName,
    v1::{
        AgentRecord, CallDirection, CallOutcome, CallPart, CallRecord, CallSegment,
        DispositionRecord, Record, SegmentKind, StoreHistoryTask, SurveyAnswer, record::Kind,
    },
};

use crate::{Database, Value, value::time_text};

/// 2026-01-31T09:00:00Z.
const START_MS: u64 = 1_769_850_000_000;

const MAIN: TenantName<&str> = TenantName::DEFAULT;

fn record(tenant: &str, at_ms: u64, kind: Kind) -> Record {
    Record { at_ms, tenant: tenant.into(), kind: Some(kind), ..Record::default() }
}

/// Returns the CDR of a call that waited 10 s, and was with an agent for 50 s, 5 s of them on hold.
fn answered_call(call: u64, start_ms: u64) -> CallRecord {
    let segment = |kind: SegmentKind, from_s: u64, until_s: u64, result: &str| CallSegment {
        kind: kind as i32,
        from_ms: start_ms + from_s * 1000,
        until_ms: start_ms + until_s * 1000,
        queue: "support".into(),
        agent: "agent1".into(),
        result: result.into(),
        within_threshold: kind == SegmentKind::Queue,
        ..CallSegment::default()
    };
    let (answered_ms, ended_ms) = (start_ms + 10_000, start_ms + 60_000);
    CallRecord {
        call,
        number: "+4930100".into(),
        caller: "030 555".into(),
        caller_normal: "+4930555".into(),
        queue: "support".into(),
        agent: "agent1".into(),
        team: "day".into(),
        offered_ms: start_ms,
        answered_ms,
        ended_ms,
        waited_ms: 10_000,
        outcome: CallOutcome::Completed as i32,
        ended_by: "caller".into(),
        direction: CallDirection::Inbound as i32,
        sip_call_id: format!("{call}@carrier"),
        parts: vec![CallPart {
            agent: "agent1".into(),
            queue: "support".into(),
            from_ms: answered_ms,
            until_ms: ended_ms,
            hold_ms: 5_000,
            ring_ms: 2_000,
            team: "day".into(),
        }],
        segments: vec![
            segment(SegmentKind::Queue, 0, 10, "answered"),
            segment(SegmentKind::Ring, 8, 10, "answered"),
            segment(SegmentKind::Talk, 10, 60, "completed"),
            segment(SegmentKind::Hold, 20, 25, "completed"),
        ],
        surveys: vec![SurveyAnswer {
            queue: "support".into(),
            agent: "agent1".into(),
            score: 4,
            at_ms: ended_ms,
        }],
        ..CallRecord::default()
    }
}

fn cdr(tenant: &str, call: CallRecord) -> Record {
    record(tenant, call.ended_ms, Kind::Call(call))
}

fn disposition(tenant: &str, call: u64, at_ms: u64, code: &str) -> Record {
    let (agent, result) = ("agent1".into(), code.into());
    record(
        tenant,
        at_ms,
        Kind::Result(DispositionRecord { call, agent, result, ..Default::default() }),
    )
}

/// Returns an agent's change from one state to another, each with the time at which it began.
fn state_change(tenant: &str, agent: &str, from: (&str, u64), to: (&str, u64)) -> Record {
    let change = AgentRecord {
        agent: agent.into(),
        from: from.0.into(),
        to: to.0.into(),
        reason: format!("to-{}", to.0),
        spent_ms: to.1 - from.1,
        ..AgentRecord::default()
    };
    record(tenant, to.1, Kind::Agent(change))
}

fn batch(cluster: &str, previous: &str, cursor: &str, records: Vec<Record>) -> StoreHistoryTask {
    StoreHistoryTask {
        cluster: cluster.into(),
        shard: 1,
        previous_cursor: previous.into(),
        cursor: cursor.into(),
        records,
        ..StoreHistoryTask::default()
    }
}

/// Stores records after whatever a cluster has stored so far.
async fn append(db: &Database, cluster: &str, records: Vec<Record>) {
    let previous = db.store(&batch(cluster, "", "", Vec::new())).await.expect("the cursor is read");
    let next = (previous.parse().unwrap_or(0_u64) + 1).to_string();
    assert_eq!(db.store(&batch(cluster, &previous, &next, records)).await, Ok(next));
}

/// Returns each row as text that is the same for both engines, with `-` for NULL.
async fn select(db: &Database, sql: &str) -> Vec<String> {
    let format = |value: &Value| match value {
        Value::Null => "-".to_owned(),
        Value::Bool(value) => u8::from(*value).to_string(),
        Value::Int(value) => value.to_string(),
        Value::Float(value) => value.to_string(),
        Value::Text(text) => text.clone(),
        Value::Time(ms) => time_text(*ms),
    };
    let rows = db.query(sql, &[]).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
    rows.iter().map(|row| row.iter().map(format).collect::<Vec<_>>().join("|")).collect()
}

/// Returns the numbers of a tenant's contacts, segments, surveys, dispositions and agent states.
async fn row_counts(db: &Database, tenant: &str) -> String {
    let counts = ["contacts", "contact_segments", "surveys", "dispositions", "agent_states"]
        .map(|view| format!("(SELECT COUNT(*) FROM {view} WHERE tenant = '{tenant}')"));
    select(db, &format!("SELECT {}", counts.join(", "))).await.concat()
}
