//! What-if analysis: runs simulated callers and agents against one tenant's ACD state machine in
//! virtual time, without a network or Raft.
//!
//! The same configuration, simulation plan and seed give an identical [`SimulationReport`]. The
//! callers do not depend on the routing configuration, so [`compare`] shows only the effect of
//! changing it.

mod acd_commands;
mod caller_patience;
mod cdr_replay;
mod conversation_replay;
mod ivr_flow_simulation;
mod report_comparison;
mod service_level_thresholds;
mod simulated_customers;
mod simulation_report;
mod statistics_collector;
mod what_if_runner;

/// Re-exports of the `acd` types in this module's interface, so that callers need not depend on
/// `acd`.
pub use acd::{
    CallOutcome, CommandRejection, Document, FlowProgress, FlowWait, MessageFacts, question_grammar,
};
pub use caller_patience::kaplan_meier;
pub use cdr_replay::{
    CdrReplayPlan, REDIAL_WINDOW_MS, RecordedAgentStateChange, ReplayCallRecord, from_all_records,
    from_records,
};
pub use conversation_replay::{ReplayConversationRecord, ReplaySegment};
pub use ivr_flow_simulation::{
    FlowTest, FlowTestResult, IvrTestCall, IvrTraceEntry, IvrTraceEvent, IvrWalk, QueueStaffing,
    SENTENCE_CHARS_MAX, TestInput, TestStart, add_test_number, match_by_phrases, run_flow_test,
    simulate_flow, walk_flow,
};
pub use report_comparison::{ReportComparisonRow, ReportComparisonTable, compare};
pub use service_level_thresholds::ServiceLevelThresholds;
pub use simulation_report::{AgentStatistics, CallStatistics, SimulationReport};
pub use what_if_runner::{run, run_with_observer};
