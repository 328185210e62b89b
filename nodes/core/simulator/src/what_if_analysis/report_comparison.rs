//! Formats two simulation reports side by side.

use std::fmt;

use core_types::v1::VisitCounts;

use super::simulation_report::{CallStatistics, SimulationReport};

/// A side-by-side comparison of two reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReportComparisonTable {
    /// The rows in display order.
    pub rows: Vec<ReportComparisonRow>,
}

/// One statistic from both reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportComparisonRow {
    /// The queue's name, or `all` or `all conversations` for the totals.
    pub subject: String,
    /// Name and unit of the statistic.
    pub statistic: &'static str,
    /// The value in the first report, or `-` if there is none.
    pub before: String,
    /// The value in the second report, or `-` if there is none.
    pub after: String,
}

/// Compares two reports: first the totals, then each queue that appears in either.
pub fn compare(before: &SimulationReport, after: &SimulationReport) -> ReportComparisonTable {
    let mut table = ReportComparisonTable::default();
    table.add_call_statistics("all", Some(&before.total), Some(&after.total));
    let mut put = |statistic, of: fn(&SimulationReport) -> Option<u64>, show: fn(u64) -> String| {
        table.add_row("all", statistic, of(before).map(show), of(after).map(show));
    };
    put("occupancy, %", SimulationReport::occupancy_permille, tenths);
    put("agents signed in", |report| Some(report.agents.len() as u64), |count| count.to_string());
    put("calls per agent", SimulationReport::calls_per_agent_permille, thousandths);
    put("fairness, Gini of occupancy (0 is even)", SimulationReport::gini_permille, thousandths);
    put("places lost", |report| Some(report.positions_lost), |count| count.to_string());
    if [before, after].iter().any(|report| report.conversations != CallStatistics::default()) {
        let (before, after) = (Some(&before.conversations), Some(&after.conversations));
        table.add_call_statistics("all conversations", before, after);
    }
    let mut names: Vec<&String> =
        before.queues.iter().chain(&after.queues).map(|(name, _)| name).collect();
    names.sort_unstable();
    names.dedup();
    for name in names {
        table.add_call_statistics(
            name,
            queue_statistics(before, name),
            queue_statistics(after, name),
        );
        let mut put = |statistic,
                       of: fn(&SimulationReport, &str) -> Option<u64>,
                       show: fn(u64) -> String| {
            table.add_row(name, statistic, of(before, name).map(show), of(after, name).map(show));
        };
        put("occupancy of its agents, %", SimulationReport::queue_occupancy_permille, tenths);
        put("fairness among its agents", SimulationReport::queue_gini_permille, thousandths);
    }
    table
}

/// Returns the visits whose caller went on to another queue or destination.
const fn moved_on(visits: &VisitCounts) -> u64 {
    visits.moved + visits.overflowed + visits.voicemail + visits.callbacks + visits.forwarded
}

fn queue_statistics<'a>(report: &'a SimulationReport, queue: &str) -> Option<&'a CallStatistics> {
    report.queues.iter().find(|(name, _)| name == queue).map(|(_, statistics)| statistics)
}

impl ReportComparisonTable {
    fn add_row(
        &mut self,
        subject: &str,
        statistic: &'static str,
        before: Option<String>,
        after: Option<String>,
    ) {
        let text = |value: Option<String>| value.unwrap_or_else(|| "-".to_owned());
        self.rows.push(ReportComparisonRow {
            subject: subject.to_owned(),
            statistic,
            before: text(before),
            after: text(after),
        });
    }

    fn add_call_statistics(
        &mut self,
        subject: &str,
        before: Option<&CallStatistics>,
        after: Option<&CallStatistics>,
    ) {
        let mut put =
            |statistic, of: fn(&CallStatistics) -> Option<u64>, show: fn(u64) -> String| {
                self.add_row(
                    subject,
                    statistic,
                    before.and_then(of).map(show),
                    after.and_then(of).map(show),
                );
            };
        let count = |count: u64| count.to_string();
        put("offered", |statistics| Some(statistics.counts.visits().offered), count);
        put("answered", |statistics| Some(statistics.counts.visits().answered), count);
        put("abandoned", |statistics| Some(statistics.counts.visits().abandoned), count);
        put("of these short", |statistics| Some(statistics.counts.visits().abandoned_short), count);
        put("moved on", |statistics| Some(moved_on(&statistics.counts.visits())), count);
        put("refused", |statistics| Some(statistics.counts.visits().refused), count);
        put("failed", |statistics| Some(statistics.failed), count);
        put("closed", |statistics| Some(statistics.counts.visits().closed), count);
        put("unfinished", |statistics| Some(statistics.unfinished), count);
        put("service level, %", |statistics| statistics.counts.service_level_permille(), tenths);
        put("average speed of answer, s", |statistics| statistics.counts.asa_ms(), seconds);
        put("longest wait, s", |statistics| Some(statistics.longest_wait_ms), seconds);
        put("abandonment, %", |statistics| statistics.counts.abandonment_permille(), tenths);
        put("average talk, s", CallStatistics::average_talk_ms, seconds);
    }
}

impl fmt::Display for ReportComparisonTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let widest = |of: fn(&ReportComparisonRow) -> &str| {
            self.rows.iter().map(|row| of(row).chars().count()).max().unwrap_or(0)
        };
        let subject = widest(|row| &row.subject).max("queue".len());
        let statistic = widest(|row| row.statistic).max("figure".len());
        let before = widest(|row| &row.before).max("before".len());
        let after = widest(|row| &row.after).max("after".len());
        writeln!(
            f,
            "{:subject$}  {:statistic$}  {:>before$}  {:>after$}",
            "queue", "figure", "before", "after"
        )?;
        for row in &self.rows {
            writeln!(
                f,
                "{:subject$}  {:statistic$}  {:>before$}  {:>after$}",
                row.subject, row.statistic, row.before, row.after
            )?;
        }
        Ok(())
    }
}

fn tenths(permille: u64) -> String {
    format!("{}.{}", permille / 10, permille % 10)
}

fn thousandths(permille: u64) -> String {
    format!("{}.{:03}", permille / 1000, permille % 1000)
}

fn seconds(ms: u64) -> String {
    tenths((ms + 50) / 100)
}
