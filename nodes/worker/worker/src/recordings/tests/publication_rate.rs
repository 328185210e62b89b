//! Measures how many recordings one tenant publishes a second with a distant database.
#![allow(clippy::print_stdout, reason = "this measurement prints its results")]

use std::time::{Duration, Instant};

use futures::future::join_all;
use proto::v1::{AddDoNotCallRequest, CampaignTask, DoNotCallImportRow, campaign_task};
use tokio::time::sleep;

use super::*;

const RECORDINGS: u64 = 1_500;
const WORKERS: usize = 2;
const TIME_MAX: Duration = Duration::from_secs(900);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "make nightly runs it"]
async fn recordings_are_published_quickly_with_a_distant_database() {
    for latency_ms in [2, 10] {
        let engine = TestDatabase::postgres_with(&TestDatabase::PROFILE_SETTINGS);
        let open = || engine.open_through_proxy(Duration::from_millis(latency_ms));
        let mut tenant = Tenant::new(&engine.open(), 1);
        let calls: Vec<Call> = (1..=RECORDINGS).map(|id| tenant.call(id)).collect();
        calls.iter().for_each(|call| tenant.upload(call, &[0, 1, 2]));
        tenant.report_all(calls.into_iter().map(|call| call.end).collect(), false).await;
        tenant.now_ms += MINUTE_MS;

        let (mut workers, mut proxies, own) = (Vec::new(), Vec::new(), tenant.db.clone());
        for (db, proxy) in (0..WORKERS).map(|_| open()) {
            tenant.db = db;
            workers.push(tenant.worker());
            proxies.push(proxy);
        }
        let distant = std::mem::replace(&mut tenant.db, own);

        engine.reset_profile();
        let (started, cpu_before) = (Instant::now(), engine.server_cpu_time());
        let processing = join_all(workers.iter().map(async |worker| {
            while started.elapsed() < TIME_MAX {
                tenant.run(worker, Operation::Process(true)).await;
            }
        }));
        let opt_out = tokio::select! {
            _ = processing => panic!("the recordings were not published in time"),
            slowest = opt_out_until_published(&tenant, &distant) => slowest,
        };

        let per_recording = |total: f64| total / RECORDINGS as f64;
        let round_trips: u64 = proxies.iter().map(|proxy| proxy.round_trips()).sum();
        let cpu = engine.server_cpu_time().saturating_sub(cpu_before);
        println!(
            "{latency_ms} ms: {:.0} recordings a second, each with {:.1} round trips and {:.1} ms of \
             PostgreSQL's CPU; the slowest opt-out took {opt_out:.2?}",
            1.0 / per_recording(started.elapsed().as_secs_f64()),
            per_recording(round_trips as f64),
            per_recording(cpu.as_secs_f64() * 1e3),
        );
        engine.costliest_statements(RECORDINGS).iter().take(12).for_each(|it| println!("    {it}"));
        assert!(round_trips < 10 * RECORDINGS, "the recordings share their round trips");
        assert_eq!(tenant.ready_events().await, RECORDINGS.cast_signed());
    }
}

/// Adds an opt-out twice a second, and returns the longest time that one took.
async fn opt_out_until_published(tenant: &Tenant, db: &Database) -> Duration {
    let (mut slowest, mut number) = (Duration::ZERO, 4_930_555_000_u64);
    while tenant.count("recording_files").await < RECORDINGS.cast_signed() {
        sleep(Duration::from_millis(500)).await;
        number += 1;
        let row = DoNotCallImportRow { number: format!("+{number}"), ..Default::default() };
        let request = AddDoNotCallRequest { entries: vec![row], ..Default::default() };
        let operation = Some(campaign_task::Operation::AddDoNotCall(request));
        let task = CampaignTask { tenant: tenant.name(), operation, ..Default::default() };

        let started = Instant::now();
        db.run_campaign_task(&task).await.expect("the opt-out is stored");
        slowest = slowest.max(started.elapsed());
    }
    assert!(tenant.count("do_not_call").await > 0);
    slowest
}
