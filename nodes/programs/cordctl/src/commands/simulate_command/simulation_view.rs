//! Renders the result of `cordctl simulate`: its assumptions, followed by the metrics of the
//! original and proposed configurations side by side.

use serde::Serialize;
use simulator::what_if_analysis::{
    self, AgentStatistics, CallStatistics, SimulationReport, compare,
};

use super::{SimulationInput, SimulationResult};
use crate::{
    cli_error::pluralize,
    output_rendering::{TextOutputBuffer, number_cell, text_cell},
};

#[derive(Serialize)]
pub(super) struct SimulationView<'a> {
    seed: u64,
    recorded_calls: usize,
    recorded_changes: usize,
    recorded_conversations: usize,
    assumed: &'a [String],
    before: SimulationRunView<'a>,
    after: SimulationRunView<'a>,
    /// The rows of the comparison table.
    figures: Vec<MetricComparisonRow>,
}

#[derive(Serialize)]
struct SimulationRunView<'a> {
    from_ms: u64,
    until_ms: u64,
    whole: SimulatedCallStatistics,
    conversations: SimulatedCallStatistics,
    occupancy_permille: Option<u64>,
    /// Gini coefficient of agent workload, in thousandths. 0 means that all agents are equally
    /// busy.
    gini_permille: Option<u64>,
    places_lost: u64,
    queues: Vec<SimulatedQueueView<'a>>,
    agents: Vec<SimulatedAgentView<'a>>,
}

#[derive(Serialize)]
struct SimulatedQueueView<'a> {
    name: &'a str,
    #[serde(flatten)]
    counted: SimulatedCallStatistics,
    occupancy_permille: Option<u64>,
    gini_permille: Option<u64>,
}

#[derive(Serialize)]
struct SimulatedCallStatistics {
    offered: u64,
    answered: u64,
    within_threshold: u64,
    abandoned: u64,
    abandoned_short: u64,
    refused: u64,
    failed: u64,
    unfinished: u64,
    wait_ms: u64,
    abandon_ms: u64,
    talk_ms: u64,
    longest_wait_ms: u64,
    service_level_permille: Option<u64>,
    asa_ms: Option<u64>,
    average_talk_ms: Option<u64>,
    abandonment_permille: Option<u64>,
}

#[derive(Serialize)]
struct SimulatedAgentView<'a> {
    name: &'a str,
    answered: u64,
    signed_in_ms: u64,
    talk_ms: u64,
    wrap_up_ms: u64,
    ring_ms: u64,
    ready_ms: u64,
    not_ready_ms: u64,
    conversation_ms: u64,
    occupancy_permille: Option<u64>,
}

#[derive(Serialize)]
struct MetricComparisonRow {
    subject: String,
    figure: &'static str,
    before: Option<String>,
    after: Option<String>,
}

impl<'a> SimulationView<'a> {
    pub(super) fn new(
        outcome: &'a SimulationResult,
        recorded: &SimulationInput,
        seed: u64,
    ) -> Self {
        let non_dash = |text: String| Some(text).filter(|text| text != "-");
        let rows = compare(&outcome.before, &outcome.after).rows.into_iter();
        let statistics = rows.map(
            |what_if_analysis::ReportComparisonRow {
                 subject,
                 statistic: figure,
                 before,
                 after,
             }| {
                MetricComparisonRow {
                    subject,
                    figure,
                    before: non_dash(before),
                    after: non_dash(after),
                }
            },
        );
        Self {
            seed,
            recorded_calls: recorded.calls.len(),
            recorded_changes: recorded.changes.len(),
            recorded_conversations: recorded.conversations.len(),
            assumed: &outcome.assumptions,
            before: SimulationRunView::new(&outcome.before),
            after: SimulationRunView::new(&outcome.after),
            figures: statistics.collect(),
        }
    }
}

pub(super) fn draw(
    page: &mut TextOutputBuffer,
    outcome: &SimulationResult,
    recorded: &SimulationInput,
    seed: u64,
) {
    let mut contacts = pluralize(recorded.calls.len(), "call");
    if !recorded.conversations.is_empty() {
        contacts += &format!(" and {}", pluralize(recorded.conversations.len(), "conversation"));
    }
    page.line(format_args!("Simulated {contacts} with seed {seed}. Assumptions:"));
    for assumption in &outcome.assumptions {
        page.line(format_args!("  - {assumption}"));
    }
    page.line("");
    let rows = compare(&outcome.before, &outcome.after).rows;
    page.table(
        ["QUEUE", "METRIC", "BEFORE", "AFTER"],
        rows.into_iter().map(|row| {
            [
                text_cell(row.subject),
                text_cell(metric_label(row.statistic)),
                number_cell(row.before),
                number_cell(row.after),
            ]
        }),
    );
}

/// Converts a simulation metric's JSON name into its table label, such as "agents logged in" for
/// `agents signed in`.
fn metric_label(name: &str) -> &str {
    match name {
        "places lost" => "times a caller moved back in the queue",
        "of these short" => "short abandons (included in abandoned)",
        "moved on" => "overflowed, or went to voicemail or a callback",
        "refused" => "rejected",
        "closed" => "outside business hours (not offered)",
        "unfinished" => "still active at the end",
        "agents signed in" => "agents logged in",
        "average talk, s" => "average talk time, s",
        "occupancy of its agents, %" => "occupancy of the queue's agents, %",
        "fairness among its agents" => "fairness among the queue's agents (Gini)",
        other => other,
    }
}

impl<'a> SimulationRunView<'a> {
    fn new(report: &'a SimulationReport) -> Self {
        let queues = report.queues.iter().map(|(name, statistics)| SimulatedQueueView {
            name,
            counted: SimulatedCallStatistics::new(statistics),
            occupancy_permille: report.queue_occupancy_permille(name),
            gini_permille: report.queue_gini_permille(name),
        });
        Self {
            from_ms: report.from_ms,
            until_ms: report.until_ms,
            whole: SimulatedCallStatistics::new(&report.total),
            conversations: SimulatedCallStatistics::new(&report.conversations),
            occupancy_permille: report.occupancy_permille(),
            gini_permille: report.gini_permille(),
            places_lost: report.positions_lost,
            queues: queues.collect(),
            agents: report.agents.iter().map(SimulatedAgentView::new).collect(),
        }
    }
}

impl SimulatedCallStatistics {
    fn new(statistics: &CallStatistics) -> Self {
        let counts = &statistics.counts;
        Self {
            offered: counts.offered,
            answered: counts.answered,
            within_threshold: counts.within_threshold,
            abandoned: counts.abandoned,
            abandoned_short: counts.abandoned_short,
            refused: counts.refused,
            failed: statistics.failed,
            unfinished: statistics.unfinished,
            wait_ms: counts.wait_ms,
            abandon_ms: counts.abandon_ms,
            talk_ms: counts.talk_ms,
            longest_wait_ms: statistics.longest_wait_ms,
            service_level_permille: counts.service_level_permille(),
            asa_ms: counts.asa_ms(),
            average_talk_ms: statistics.average_talk_ms(),
            abandonment_permille: counts.abandonment_permille(),
        }
    }
}

impl<'a> SimulatedAgentView<'a> {
    fn new(agent: &'a AgentStatistics) -> Self {
        let counts = &agent.counts;
        Self {
            name: &agent.name,
            answered: counts.answered,
            signed_in_ms: counts.signed_in_ms(),
            talk_ms: counts.time_in_ms(&["talking", "held", "consulting"]),
            wrap_up_ms: counts.time_in_ms(&["wrap-up"]),
            ring_ms: counts.time_in_ms(&["reserved"]),
            ready_ms: counts.time_in_ms(&["ready"]),
            not_ready_ms: counts.time_in_ms(&["not-ready"]),
            conversation_ms: counts.conversation_ms,
            occupancy_permille: counts.occupancy_permille(),
        }
    }
}
