//! Stores the gateways' reports of rejected calls (ADR 0117).
//!
//! The reports are kept only in memory, so that outside callers cannot fill the Raft log. A gateway
//! sends its report to two nodes and repeats it, so the reports need not be replicated.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use api_types::REFUSAL_RETENTION_MS;
use proto::v1::{GatewayRefusals, RefusedCall};

/// Maximum number of stored reports.
const REPORTS_MAX: usize = 256;
/// Maximum number of stored reports of one gateway, each from another run of its process. A gateway
/// that keeps restarting therefore cannot evict the reports of others.
const RUNS_MAX: usize = 3;
/// Maximum number of rows in a report, which equals the number that a gateway itself keeps.
const REPORT_ROWS_MAX: usize = 1_000;
/// Maximum number of rows in all stored reports.
const ROWS_MAX: usize = 50_000;
/// The size of a message that can hold `ROWS_MAX` rows.
pub const REPORTS_BYTES_MAX: usize = 32 << 20;

/// The latest report from each run of each gateway, in the order of arrival, newest first. Clones
/// share the state.
#[derive(Debug, Clone, Default)]
pub struct RefusedCallReports {
    reports: Arc<Mutex<Vec<GatewayRefusals>>>,
}

impl RefusedCallReports {
    /// Stores a report in place of the same run's previous one. Beyond the limits, the reports that
    /// arrived first are evicted.
    pub fn store(&self, mut report: GatewayRefusals) {
        report.refused.truncate(REPORT_ROWS_MAX);
        let gateway = report.gateway.clone();
        let mut reports = self.lock();
        reports.retain(|known| known.gateway != gateway || known.incarnation != report.incarnation);
        reports.insert(0, report);

        let mut runs = 0;
        reports.retain(|known| {
            runs += usize::from(known.gateway == gateway);
            known.gateway != gateway || runs <= RUNS_MAX
        });

        let mut rows = 0;
        reports.truncate(REPORTS_MAX);
        reports.retain(|known| {
            rows += known.refused.len();
            rows <= ROWS_MAX
        });
    }

    /// Drops the expired rows, and returns all reports.
    #[must_use]
    pub fn all(&self, now_ms: u64) -> Vec<GatewayRefusals> {
        let oldest_ms = now_ms.saturating_sub(REFUSAL_RETENTION_MS);
        let mut reports = self.lock();
        for report in reports.iter_mut() {
            report.refused.retain(|row| row.last_ms >= oldest_ms);
        }
        reports.clone()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<GatewayRefusals>> {
        self.reports.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Merges the reports from several nodes into one list, newest first. Only the latest report of each
/// run of a gateway counts.
#[must_use]
pub fn merge_reports(reports: impl Iterator<Item = GatewayRefusals>) -> Vec<RefusedCall> {
    let mut reports: Vec<_> = reports.collect();
    reports.sort_by_key(|report| (Reverse(report.at_ms), report.incarnation == 0));

    let mut merged: BTreeMap<String, BTreeSet<u64>> = BTreeMap::new();
    let mut rows = Vec::new();
    for GatewayRefusals { gateway, incarnation, refused, .. } in reports {
        // A node of an earlier release drops the incarnation, so its copy may be of any run.
        let runs = merged.entry(gateway.clone()).or_default();
        let is_superseded = incarnation == 0 && !runs.is_empty();
        if !is_superseded && runs.insert(incarnation) {
            let with_gateway = |row| RefusedCall { gateway: gateway.clone(), ..row };
            rows.extend(refused.into_iter().map(with_gateway));
        }
    }

    rows.sort_by(|one, other| {
        other.last_ms.cmp(&one.last_ms).then_with(|| one.number.cmp(&other.number))
    });
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(gateway: &str, at_ms: u64, numbers: &[(&str, u64)]) -> GatewayRefusals {
        let row = |(number, last_ms): &(&str, u64)| RefusedCall {
            number: (*number).to_owned(),
            last_ms: *last_ms,
            ..RefusedCall::default()
        };
        GatewayRefusals {
            gateway: gateway.to_owned(),
            at_ms,
            refused: numbers.iter().map(row).collect(),
            incarnation: 1,
        }
    }

    #[test]
    fn latest_report_of_a_gateway_wins_across_nodes() {
        let before = report("g1", 5, &[("1", 1)]);
        let after = report("g1", 9, &[("1", 8), ("2", 9)]);
        let other = report("g2", 1, &[("3", 8)]);
        for all in [[before.clone(), after.clone(), other.clone()], [after, other, before]] {
            let rows = merge_reports(all.into_iter());
            let seen: Vec<_> =
                rows.iter().map(|row| (row.gateway.as_str(), row.number.as_str())).collect();
            assert_eq!(seen, [("g1", "2"), ("g1", "1"), ("g2", "3")]);
        }
    }

    #[test]
    fn calls_of_an_earlier_run_are_listed_once() {
        let first_run = report("g1", 5, &[("1", 1)]);
        let second_run = GatewayRefusals { incarnation: 2, ..report("g1", 9, &[("2", 9)]) };
        let from_older_node = GatewayRefusals { incarnation: 0, ..second_run.clone() };

        let all = [from_older_node, first_run.clone(), second_run, first_run];
        let rows = merge_reports(all.into_iter());
        assert_eq!(rows.iter().map(|row| row.number.as_str()).collect::<Vec<_>>(), ["2", "1"]);
    }

    #[test]
    fn restarting_gateway_evicts_only_its_own_reports() {
        let refused = RefusedCallReports::default();
        refused.store(report("g1", 1, &[("1", 1)]));
        for incarnation in 1..=300 {
            refused.store(GatewayRefusals { incarnation, ..report("g2", 2, &[("2", 2)]) });
        }

        let runs: Vec<_> = refused.all(2).iter().map(|report| report.incarnation).collect();
        assert_eq!(runs, [300, 299, 298, 1]);
    }

    #[test]
    fn rows_of_a_stopped_gateway_expire() {
        let refused = RefusedCallReports::default();
        refused.store(report("g1", 9, &[("1", 1), ("2", 9)]));

        assert_eq!(refused.all(REFUSAL_RETENTION_MS + 5), [report("g1", 9, &[("2", 9)])]);
    }

    #[test]
    fn stored_reports_are_bounded() {
        let refused = RefusedCallReports::default();
        for at in 0..REPORTS_MAX + 5 {
            refused.store(report(&format!("g{at}"), at as u64, &[]));
        }
        let all = refused.all(0);
        assert_eq!(all.len(), REPORTS_MAX);
        assert!(all.iter().all(|report| report.at_ms >= 5));

        let many = vec![("1", 1); REPORT_ROWS_MAX + 5];
        for at in 0..ROWS_MAX / REPORT_ROWS_MAX + 5 {
            refused.store(report(&format!("g{at}"), 0, &many));
        }
        let lengths: Vec<_> = refused.all(0).iter().map(|report| report.refused.len()).collect();
        assert_eq!(lengths, [REPORT_ROWS_MAX; ROWS_MAX / REPORT_ROWS_MAX]);
    }
}
