//! Plays random days in a real cluster, and requires every source of figures to agree: the live data,
//! the statistics, the performance report, the contact report, the contact search and the SQL views.
//!
//! The seed selects the actions, and libfaketime moves the clocks across a daylight saving change.
//! Timing differs between runs, so a seed that fails may need several runs to fail again.

mod comparisons;
mod fake_gateways;
mod random_calls;

use anyhow::Context as _;
use history_db::testing::TestDatabase;
use tests::{
    condition_polling::{unix_ms, wait_for_command},
    history_sql::query,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions},
        fake_clock::FakeClock,
    },
};

use self::{comparisons::Sources, fake_gateways::FakeGateways, random_calls::RandomCalls};

/// Nobody serves `billing`, so its callers overflow, request callbacks or give up.
const CONFIG: &str = "
--- { kind: Centre, name: main, zone: Europe/Berlin, country: DE }
--- { kind: Team, name: north }
--- { kind: Team, name: south }
--- { kind: Queue, name: sales, wrap_up_seconds: 1, rona: stay-ready, callback: true, after_talk: survey,
      keys: { 1: take-callback, 2: { move-to: support }, 3: { voicemail: { queue: sales } } } }
--- { kind: Queue, name: support, wrap_up_seconds: 30, rona: stay-ready, callback: true, after_talk: survey,
      service_level_seconds: 1, keys: { 1: take-callback, 4: { forward: { number: '+493099999' } } } }
--- { kind: Queue, name: billing, waiting_max: 3, callback: true, short_abandon_seconds: 1,
      overflow: [{ after: 1s, do: { move-to: support } }], keys: { 1: take-callback } }
--- { kind: Flow, name: menu, steps: [{ ask: welcome, keys: { 1: { queue: sales }, 2: { queue: billing },
      3: { voicemail: { queue: support } }, 4: { agent: anna } } }] }
--- { kind: Flow, name: survey, steps: [{ ask: welcome, csat: 5 }] }
--- { kind: Number, name: '5000', route: { flow: menu } }
--- { kind: Number, name: '5001', route: { queue: sales } }
--- { kind: Number, name: '5002', route: { queue: support } }
--- { kind: Number, name: '5003', route: { queue: billing } }
--- { kind: Agent, name: anna, team: north, contact: 'sip:anna@127.0.0.1', queues: [sales], start: ready }
--- { kind: Agent, name: boris, team: north, contact: 'sip:boris@127.0.0.1:5062', queues: [sales, support], start: ready }
--- { kind: Agent, name: clara, team: south, contact: 'sip:clara@127.0.0.1:5064', queues: [support], start: ready }
--- { kind: Agent, name: david, team: south, contact: 'sip:david@127.0.0.1:5066', start: ready }
--- { kind: Agent, name: root, role: admin, password: root-secret }
";
const QUEUES: [&str; 3] = ["sales", "support", "billing"];
const AGENTS: [&str; 4] = ["anna", "boris", "clara", "david"];

/// The days around each daylight saving change of 2030, with 06:00 UTC on the first one in Unix
/// seconds. The calls end before the last day.
const CALENDARS: [([&str; 5], i64); 2] = [
    (["2030-03-30", "2030-03-31", "2030-04-01", "2030-04-02", "2030-04-03"], 1_901_080_800),
    (["2030-10-26", "2030-10-27", "2030-10-28", "2030-10-29", "2030-10-30"], 1_919_224_800),
];
/// The clocks jump between two rounds.
const ROUNDS: u32 = 24;
const ACTIONS_PER_ROUND: u32 = 40;

#[test]
fn all_sources_agree_on_random_days() -> anyhow::Result<()> {
    play(1, &TestDatabase::sqlite())
}

#[test]
#[ignore = "plays 20 seeds, or as many as SEEDS says, on both databases"]
fn all_sources_agree_with_more_seeds() -> anyhow::Result<()> {
    let seeds: u64 = std::env::var("SEEDS").map_or(Ok(20), |seeds| seeds.parse())?;
    for seed in 2..seeds + 2 {
        let database = if seed % 4 < 2 { TestDatabase::sqlite() } else { TestDatabase::postgres() };
        play(seed, &database).with_context(|| format!("seed {seed}"))?;
    }
    Ok(())
}

fn play(seed: u64, database: &TestDatabase) -> anyhow::Result<()> {
    let (days, start_seconds) = CALENDARS[seed as usize % CALENDARS.len()];
    let folder = tempfile::tempdir()?;
    let clock = FakeClock::new(folder.path().join("clock"))?;
    let mut offset_seconds = start_seconds - i64::try_from(unix_ms() / 1_000)?;
    clock.set_offset(offset_seconds)?;
    let mut cluster = DevCluster::start(DevClusterOptions {
        dev_flags: vec!["--open".to_owned(), format!("--database={}", database.url())],
        environment: clock.environment().to_vec(),
        ..DevClusterOptions::with_config(CONFIG)
    })?;
    // Only the fake gateways may carry calls, so no phone is ever dialled.
    cluster.kill("g1")?;
    let nodes = cluster.processes()?.into_iter().filter(|process| process.role == "node");
    let gateways = FakeGateways::attach(nodes.map(|node| node.grpc).collect())?;

    let mut rng = fastrand::Rng::with_seed(seed);
    let mut calls = RandomCalls::new(rng.fork(), gateways);
    let failover_round = rng.u32(4..ROUNDS - 4);
    for round in 0..ROUNDS {
        // A node's clock follows a step at once only if it is longer than five minutes.
        offset_seconds += 60 * if rng.bool() { rng.i64(6..20) } else { rng.i64(120..320) };
        clock.set_offset(offset_seconds)?;
        wait_until_nodes_follow_their_clocks(&mut cluster)?;
        if round == failover_round {
            let leader = cluster.leader(1)?;
            cluster.kill(&leader)?;
        }
        if round % 8 == 5 {
            calls.gateways.restart(rng.usize(..2));
        }
        (0..ACTIONS_PER_ROUND).try_for_each(|_| calls.act())?;
    }

    let ended = format!("{}|0", calls.finish()?);
    let stored = "SELECT COUNT(*), (SELECT COUNT(*) FROM agent_states
        WHERE ended_at IS NULL AND state <> 'logged-out') FROM contacts";
    wait_for_command("the database has every call and logout", || {
        (query(database, stored).ok()? == [ended.as_str()]).then_some(())
    })
    .with_context(|| format!("it has {:?} instead of {ended}", query(database, stored)))?;

    let sources = Sources { cluster: &cluster, database, days };
    sources.compare_live_data(&calls.gateways.live_queues()?)?;
    sources.compare_intervals()?;
    sources.compare_days()?;
    sources.compare_sql_views()?;
    sources.compare_searches(QUEUES[rng.usize(..2)])?;
    sources.compare_numbers()?;
    sources.check_coverage()
}

/// Waits until each running node has learned from the others that the jump of its clock is right.
fn wait_until_nodes_follow_their_clocks(cluster: &mut DevCluster) -> anyhow::Result<()> {
    for node in ["n1", "n2", "n3"] {
        tests::condition_polling::wait_for(&format!("{node} follows the clocks"), || {
            let offset = cluster.metric(node, "cordboard_node_clock_offset_seconds");
            offset.map_or(Some(()), |seconds| (seconds.abs() < 5.0).then_some(()))
        })?;
    }
    Ok(())
}
