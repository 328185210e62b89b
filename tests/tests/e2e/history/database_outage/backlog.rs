//! Checks that the chart's production values hold the records of 8 hours at 29 recorded calls a
//! second, and that the export then brings each call to PostgreSQL once.
//!
//! `CORDBOARD_OPTIMISED` names the `cordboard` executable to measure. `CALLS` sets a smaller size,
//! from which the disk space is extrapolated.
#![allow(clippy::print_stdout, reason = "the test reports its measurements")]

use std::{
    env, fs,
    path::Path,
    process::{Child, Command},
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use cluster::{CdrOutboxLimits, DiskSpace};
use history_db::testing::TestDatabase;
use tests::{
    condition_polling::wait_for,
    history_sql::query,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions, binary},
};

use super::bulk_calls::{self, BulkCalls};

const CALLS_PER_SECOND: usize = 29;
const TARGET_CALLS: usize = 8 * 3_600 * CALLS_PER_SECOND;
/// The chart's values, in the order of their precedence.
const VALUES: [&str; 2] = [
    include_str!("../../../../../k8s/chart/values-production.yaml"),
    include_str!("../../../../../k8s/chart/values.yaml"),
];

/// A worker without a recording store, because the calls have no audio to assemble.
struct DatabaseWorker(Child);

impl Drop for DatabaseWorker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "makes 835,200 calls; `make nightly` runs it"]
fn the_production_volume_holds_eight_hours_and_each_call_arrives_once() -> anyhow::Result<()> {
    let calls = env::var("CALLS")
        .map_or(Ok(TARGET_CALLS), |text| text.parse())?
        .max(1)
        .next_multiple_of(bulk_calls::AGENTS);
    let program = env::var_os("CORDBOARD_OPTIMISED")
        .map_or_else(|| binary("cordboard"), |path| Ok(path.into()))?;
    let mut database = TestDatabase::postgres_with(&["shared_buffers=1GB", "max_wal_size=4GB"]);
    let database_flag = format!("--database={}", database.url());
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut cluster = DevCluster::start_on(
        Arc::clone(&ports),
        DevClusterOptions {
            program: Some(program.clone()),
            dev_flags: vec!["--open".into(), database_flag.clone()],
            ..DevClusterOptions::one_node(&bulk_calls::config(ports.next_port()?))
        },
    )?;
    wait_for("the worker can store recordings", || {
        cluster.apply(&bulk_calls::queue("recording: always")).ok()
    })?;
    cluster.query_until(&["recording", "key", "list"], |keys| keys[0].is_object())?;
    cluster.kill("g1")?;
    cluster.kill("w1")?;

    let node = cluster.process("n1")?;
    let http = format!("--http=127.0.0.1:{}", ports.next_port()?);
    let mut worker = Command::new(program);
    worker.args(["worker", "--id=w2", &format!("--nodes={}", node.grpc), &http, &database_flag]);
    let _worker =
        DatabaseWorker(worker.stderr(fs::File::create(cluster.dir().join("w2.log"))?).spawn()?);
    let mut bulk = BulkCalls::attach(node.grpc)?;
    bulk.make(bulk_calls::AGENTS)?;
    bulk.wait_for_export(&database, Duration::from_secs(60))?;

    database.stop();
    let outbox = cluster.dir().join("n1/outbox");
    let bytes_before = disk_usage(&outbox)?;
    let began = Instant::now();
    bulk.make(calls)?;
    let bytes = disk_usage(&outbox)?.saturating_sub(bytes_before);
    let other_bytes = disk_usage(&cluster.dir().join("n1"))?.saturating_sub(bytes);
    let needed = bytes * TARGET_CALLS as u64 / calls as u64 + other_bytes;
    let size = node_gibibytes("size: ")? << 30;
    let room = DiskSpace { size, free: size }.spare();
    println!(
        "{calls} calls in {:.0?}: {} bytes each, {} MiB of other files",
        began.elapsed(),
        bytes / calls as u64,
        other_bytes >> 20
    );
    println!("8 hours need {} MiB, and the volume has room for {} MiB", needed >> 20, room >> 20);

    // An export that is slower than the calls arrive would never catch up.
    database.start();
    let began = Instant::now();
    bulk.wait_for_export(&database, Duration::from_secs(60 + (calls / CALLS_PER_SECOND) as u64))?;
    let seconds = began.elapsed().as_secs_f64();
    check_rows(&database, bulk.made)?;
    let records = cluster.metric("n1", "cordboard_node_history_records_total")? / bulk.made as f64;
    let memory = peak_memory(node.pid)?;
    println!(
        "replayed in {seconds:.0} s: {:.0} calls a second, with {records:.1} records each",
        calls as f64 / seconds
    );
    println!("the node used at most {} MiB of memory", memory >> 20);

    ensure!(records >= 13.0, "the calls must write as many records as real ones");
    ensure!(needed <= room, "nodes.storage.size is too small");
    let memory_bytes = node_gibibytes("limits: { memory: ")? << 30;
    let allowed = CdrOutboxLimits { memory_bytes, ..Default::default() }.records_in_memory_max();
    ensure!(records * TARGET_CALLS as f64 <= allowed as f64, "the nodes' memory limit is too low");
    ensure!(memory <= memory_bytes / 2, "the records take more memory than a node allows for them");
    ensure!(cluster.query(&["status"])?["losses"].is_null());
    Ok(())
}

/// Compares the contacts and the recordings with the calls that were made.
fn check_rows(database: &TestDatabase, calls: usize) -> anyhow::Result<()> {
    let row =
        |number| format!("{:016x}|{}", bulk_calls::call_id(number), bulk_calls::caller(number));
    let mut expected: Vec<String> = (0..calls).map(row).collect();
    expected.sort_unstable();
    for view in ["contacts", "recordings"] {
        let found =
            query(database, &format!("SELECT call_id, caller FROM {view} ORDER BY call_id"))?;
        ensure!(found == expected, "the {} {view} are not those of the {calls} calls", found.len());
    }
    Ok(())
}

/// Returns the quantity after `key` in the values of the nodes.
fn node_gibibytes(key: &str) -> anyhow::Result<u64> {
    let mut lines = VALUES.iter().flat_map(|values| {
        let section = values.lines().skip_while(|line| *line != "nodes:").skip(1);
        section.take_while(|line| line.is_empty() || line.starts_with(' '))
    });
    let value = lines.find_map(|line| line.trim_start().strip_prefix(key));
    let (number, _) = value
        .and_then(|it| it.split_once("Gi"))
        .with_context(|| format!("the nodes have no `{key}` in Gi"))?;
    Ok(number.parse()?)
}

fn disk_usage(folder: &Path) -> anyhow::Result<u64> {
    let output = Command::new("du").args(["--summarize", "--block-size=1"]).arg(folder).output()?;
    Ok(String::from_utf8(output.stdout)?.split('\t').next().unwrap_or_default().parse()?)
}

fn peak_memory(pid: i32) -> anyhow::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let kibibytes = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
    Ok(kibibytes.context("the node has exited")?.trim().parse::<u64>()? << 10)
}
