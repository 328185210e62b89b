//! Compares the CPU time of lists and live views in two tenants, of which one has 50 business units.
//!
//! They share a shard, because the place of its leader changes the cost by more than units do. A unit's
//! supervisor is compared with a supervisor who leads the same teams.

use std::{
    fmt::Write as _,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, SystemTime},
};

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use history_db::Database;
use proto::v1::{
    CallDirection, CallOutcome, CallPart, CallRecord, CallSegment, Record, RecordingRecord,
    SegmentKind, StoreHistoryTask, record::Kind,
};
use serde_json::{Map, Value, json};
use tests::benchmark_statistics::{median, ratio, round};

use super::{
    centre_config::PASSWORD,
    simulated_tabs::{Crowd, Page, Tab},
};
use crate::{
    LoadTestOptions,
    desk_client::{Credentials, DeskClient, with_retries},
    load_test_cluster::{CallAnswerTiming, LoadTestCluster},
    measurements::poll_until,
    postgres_server::PostgresServer,
    role_usage::RoleMeter,
};

const UNITS: usize = 50;
const TEAMS_PER_UNIT: usize = 4;
const AGENTS_PER_TEAM: usize = 50;
const PAIRS: usize = 15;
/// Each tenant has this many recorded calls from the last week.
const CALLS: u64 = 50_000;
/// Each list's method, and how often each supervisor requests it in one measurement.
const LISTS: [(&str, usize); 4] = [
    ("Admin/ListAgents", 1),
    ("Admin/ListQueues", 12),
    ("History/SearchContacts", 2),
    ("Recordings/ListRecordings", 2),
];
/// In one measurement of live views, an agent of each unit changes state this many times.
const STATE_CHANGES: usize = 16;
const STATE_CHANGE_INTERVAL: Duration = Duration::from_millis(250);
/// The names of the supervisors begin with these. There is one of each kind for each unit.
const SUPERVISORS: [&str; 2] = ["unit", "tenant"];

struct Centre {
    desk: DeskClient,
    meter: RoleMeter,
    crowd: Arc<Crowd>,
    /// The sessions of each kind of [`SUPERVISORS`].
    sessions: [Vec<Credentials>; 2],
    tenant: &'static str,
}

pub(crate) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let postgres = PostgresServer::start()?;
    runtime.block_on(Box::pin(store_calls(postgres.url())))?;
    let url = Some(postgres.url());
    let (cluster, _) =
        LoadTestCluster::with_database(options, CallAnswerTiming::OnAgent, 0, 1, url)?;
    let start = |tenant, has_units| {
        cluster.apply_documents(&config_yaml(tenant, has_units)?)?;
        let mut centre = runtime.block_on(Centre::log_in(&cluster, tenant))?;
        centre.meter.add_tree("postgres", postgres.pid);
        anyhow::Ok(centre)
    };
    let centres = [start("plain", false)?, start("units", true)?];
    runtime.block_on(measure(&centres))
}

async fn measure(centres: &[Centre; 2]) -> anyhow::Result<Value> {
    let mut report = Map::new();
    for (kind, name) in SUPERVISORS.into_iter().enumerate() {
        for (method, times) in LISTS {
            let [plain, units] = [0, 1].map(|index| centres[index].rows(kind, method));
            let (plain, units) = (plain.await?, units.await?);
            ensure!(plain > 0 && units > 0, "{method} lists {plain} and {units} rows");
            let list = async |centre: &Centre| centre.list(kind, method, times).await;
            report.insert(format!("{name}_supervisor {method}"), compare(centres, list).await?);
        }
    }

    // The tabs of the units stay open when those of the whole tenant are added.
    for (kind, name) in SUPERVISORS.into_iter().enumerate() {
        try_join_all(centres.iter().map(|centre| centre.open_tabs(kind))).await?;
        let views = compare(centres, async |centre: &Centre| centre.change_states().await);
        report.insert(format!("{name}_supervisor live views"), views.await?);
    }
    Ok(report.into())
}

/// Does the same work in both centres in turn, after one round to warm up.
async fn compare(
    centres: &[Centre; 2],
    work: impl AsyncFn(&Centre) -> anyhow::Result<()>,
) -> anyhow::Result<Value> {
    let mut pairs = Vec::new();
    for pair in 0..=PAIRS {
        let mut seconds = [0.0; 2];
        for index in [pair % 2, 1 - pair % 2] {
            let before = centres[index].meter.sample()?;
            work(&centres[index]).await?;
            seconds[index] = centres[index].meter.since(&before)?.of_product();
        }
        pairs.extend((pair > 0).then_some((seconds[0], seconds[1])));
        // This lets the sessions' rate limits recover.
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    let without_units = round(median(pairs.iter().map(|pair| pair.0).collect()));
    Ok(json!({ "cpu_s_without_units": without_units, "ratio": ratio(&pairs) }))
}

impl Centre {
    async fn log_in(cluster: &LoadTestCluster, tenant: &'static str) -> anyhow::Result<Self> {
        let desk = DeskClient::new(cluster.desk.context("dev.json lists no desk server")?)?;
        let mut sessions = [Vec::new(), Vec::new()];
        for (kind, sessions) in SUPERVISORS.iter().zip(&mut sessions) {
            for name in (0..UNITS).map(|unit| format!("{tenant}-{kind}{unit}@{tenant}")) {
                sessions.push(with_retries(async || desk.log_in(&name, PASSWORD).await).await?);
            }
        }
        let crowd = Arc::new(Crowd { desks: vec![desk.clone()].into(), ..Crowd::default() });
        Ok(Self { desk, meter: RoleMeter::of_cluster(cluster), crowd, sessions, tenant })
    }

    /// Returns the length of the longest list in a response.
    async fn rows(&self, kind: usize, method: &str) -> anyhow::Result<usize> {
        let response = self.desk.rpc(&self.sessions[kind][0], method, &json!({})).await?;
        let fields = response.as_object().into_iter().flat_map(Map::values);
        Ok(fields.filter_map(Value::as_array).map(Vec::len).max().unwrap_or(0))
    }

    async fn list(&self, kind: usize, method: &str, times: usize) -> anyhow::Result<()> {
        for session in self.sessions[kind].iter().cycle().take(UNITS * times) {
            self.desk.rpc_bytes(session, method, &json!({})).await?;
        }
        Ok(())
    }

    async fn open_tabs(&self, kind: usize) -> anyhow::Result<()> {
        for (number, session) in (kind * UNITS..).zip(&self.sessions[kind]) {
            Tab::open(&self.crowd, number, Page::Supervisor, session.clone());
        }
        let are_live = async || Ok(self.crowd.live.load(Relaxed) == (kind + 1) * UNITS);
        let are_live = poll_until(Duration::from_secs(60), STATE_CHANGE_INTERVAL, are_live).await?;
        ensure!(are_live, "tabs get no data: {:?}", self.crowd.errors.take());
        Ok(())
    }

    async fn change_states(&self) -> anyhow::Result<()> {
        for step in 0..STATE_CHANGES {
            let change = ["AGENT_CHANGE_NOT_READY", "AGENT_CHANGE_READY"][step % 2];
            let changes = self.sessions[1].iter().enumerate().map(async |(unit, session)| {
                let request =
                    json!({ "name": format!("{}{unit}-0-{}", self.tenant, step / 2), "change": change });
                self.desk.rpc(session, "Admin/ChangeAgent", &request).await
            });
            let (changed, ()) =
                tokio::join!(try_join_all(changes), tokio::time::sleep(STATE_CHANGE_INTERVAL));
            changed?;
        }
        Ok(())
    }
}

fn config_yaml(tenant: &str, has_units: bool) -> anyhow::Result<String> {
    let mut text = format!("{{ kind: Tenant, name: {tenant} }}\n");
    let mut add = |fields: String| writeln!(text, "--- {{ tenant: {tenant}, {fields} }}");
    for unit in 0..UNITS {
        let field = if has_units { format!(", unit: u{unit}") } else { String::new() };
        let teams: Vec<String> = (0..TEAMS_PER_UNIT).map(|team| format!("{unit}-{team}")).collect();
        for team in &teams {
            add(format!("kind: Queue, name: q{team}{field}"))?;
            add(format!("kind: Team, name: t{team}, queues: [q{team}]{field}"))?;
            for agent in 0..AGENTS_PER_TEAM {
                let phone = "contact: 'sip:agent@127.0.0.1:9', start: ready";
                add(format!("kind: Agent, name: {tenant}{team}-{agent}, team: t{team}, {phone}"))?;
            }
        }

        let supervisor = format!("kind: Agent, role: supervisor, password: {PASSWORD}");
        add(format!("{supervisor}, name: {tenant}-tenant{unit}"))?;
        if has_units {
            add(format!("kind: Unit, name: u{unit}"))?;
            add(format!("{supervisor}, name: {tenant}-unit{unit}, role_units: u{unit}"))?;
        } else {
            add(format!(
                "{supervisor}, name: {tenant}-unit{unit}, leads: [t{}]",
                teams.join(", t")
            ))?;
        }
    }
    Ok(text)
}

/// Fills the database with the same calls for both tenants.
async fn store_calls(url: &str) -> anyhow::Result<()> {
    const BATCH: u64 = 2_000;
    const WEEK_MS: u64 = 7 * 24 * 3_600_000;

    let database = Database::open(&url.parse()?)?;
    let mut task = StoreHistoryTask { cluster: "units-benchmark".into(), ..Default::default() };
    database.store(&task).await?;
    database.set_cluster_version(u32::MAX);
    database.finish_migration().await?;

    let first_ms = u64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_millis())? - WEEK_MS;
    for first in (0..2 * CALLS).step_by(BATCH as usize) {
        let call = |id: u64| {
            let at_ms = first_ms + id / 2 * (WEEK_MS - 600_000) / CALLS;
            recorded_call(["plain", "units"][id as usize % 2], id + 1, at_ms)
        };
        task.records = (first..first + BATCH).flat_map(call).collect();
        task.previous_cursor = std::mem::replace(&mut task.cursor, first.to_string());
        database.store(&task).await?;
    }

    // There is no audio that a worker could encode.
    let finish =
        ["UPDATE stored_recordings SET state = 'ready'", "DELETE FROM recording_jobs", "ANALYZE"];
    for statement in finish {
        database.query(statement, &[]).await?;
    }
    Ok(())
}

/// Returns the records of a call. The teams take turns.
fn recorded_call(tenant: &str, call: u64, from_ms: u64) -> [Record; 2] {
    let turn = (call as usize - 1) / 2;
    let team = format!("{}-{}", turn % UNITS, turn / UNITS % TEAMS_PER_UNIT);
    let agent = format!("{tenant}{team}-{}", turn / (UNITS * TEAMS_PER_UNIT) % AGENTS_PER_TEAM);
    let (queue, team) = (format!("q{team}"), format!("t{team}"));
    let until_ms = from_ms + 180_000;

    let recording = RecordingRecord {
        recording: call,
        call,
        call_started_at_ms: from_ms,
        started_at_ms: from_ms,
        ended_at_ms: until_ms,
        direction: "inbound".into(),
        queues: vec![queue.clone()],
        agents: vec![agent.clone()],
        ..Default::default()
    };
    let segment = |kind: SegmentKind, until_ms, result: &str| CallSegment {
        kind: kind.into(),
        from_ms,
        until_ms,
        queue: queue.clone(),
        agent: agent.clone(),
        result: result.into(),
        ..Default::default()
    };
    let segments = vec![
        segment(SegmentKind::Queue, from_ms, "answered"),
        segment(SegmentKind::Talk, until_ms, "completed"),
    ];
    let part = CallPart { agent, team, queue, from_ms, until_ms, ..Default::default() };
    let contact = CallRecord {
        call,
        direction: CallDirection::Inbound.into(),
        outcome: CallOutcome::Completed.into(),
        caller: format!("+44113496{:04}", turn % 1_000),
        offered_ms: from_ms,
        answered_ms: from_ms,
        ended_ms: until_ms,
        queue: part.queue.clone(),
        agent: part.agent.clone(),
        team: part.team.clone(),
        segments,
        parts: vec![part],
        ..Default::default()
    };
    [Kind::Call(contact), Kind::Recording(recording)].map(|kind| Record {
        at_ms: until_ms,
        tenant: tenant.into(),
        kind: Some(kind),
        ..Default::default()
    })
}
