//! Tests which imported visits enter a queue's figures of today.

use core_types::v1::command::Kind;
use core_types::v1::{AdvanceClock, ImportStatistics, ImportedVisits, VisitCounts};

use super::script_runner::GoldenScriptRunner;
use crate::*;

const HOUR_MS: u64 = 3_600_000;
/// A midnight after the start of the script runner's clock.
const MIDNIGHT_MS: u64 = 12 * 24 * HOUR_MS;

/// Imports the same chunk twice at noon, and returns the visits of today that each queue then has.
fn offered_after_import(cluster_version: u32) -> [u64; 2] {
    let mut script = GoldenScriptRunner::with_cluster_version(cluster_version);
    script.run_line("queue support");
    script.run_line("configure");

    let row = |queue: &str, from_ms, offered| ImportedVisits {
        queue: queue.to_owned(),
        from_ms,
        visits: Some(VisitCounts { offered, answered: offered, ..Default::default() }),
    };
    let recent = vec![
        row("support", MIDNIGHT_MS - HOUR_MS / 4, 100),
        row("support", MIDNIGHT_MS, 1),
        row("support", MIDNIGHT_MS + 9 * HOUR_MS, 2),
        row("deleted", MIDNIGHT_MS, 10),
    ];
    let import =
        Kind::ImportStatistics(ImportStatistics { backup_ms: 1, recent, ..Default::default() });
    for (number, command) in
        (1..).zip([Kind::AdvanceClock(AdvanceClock {}), import.clone(), import])
    {
        let id = CommandId { sender: 77, number };
        let at = MIDNIGHT_MS + 12 * HOUR_MS;
        let entry = CommandEntry { at, id, acknowledged_below: number, trace: None, command };
        let reply = script.tenant.apply(entry, &mut StateMachineOutput::default());
        reply.expect("the command is valid");
    }
    ["support", "deleted"].map(|queue| script.tenant.cx.figures.today(queue).offered)
}

#[test]
fn imported_visits_of_today_count_once() {
    assert_eq!(offered_after_import(LATEST_VERSION), [3, 0]);
}

#[test]
fn imported_visits_wait_for_cluster_version_16() {
    assert_eq!(offered_after_import(15), [0, 0]);
}
