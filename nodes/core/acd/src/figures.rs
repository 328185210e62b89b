//! Decides the two facts behind every figure: the outcome of each visit to a queue, and each piece of
//! an agent's work (ADR 0170). `statistics` keeps the released counters.

mod visits;
mod work;

pub(crate) use visits::{
    VisitEnd, begin_visit, continue_visit, count_callback, count_conversation_visit, end_visit,
    waiting_since,
};
pub(crate) use work::{
    count_call_part, count_consultation, count_conversation_work, count_wrap_up, note_briefing,
};

use cluster_version::Feature;
use core_types::v1::EndLeg;

use crate::Timestamp;
use crate::context::Context;

/// A report that is sent within this time has only waited for its batch.
const DELAY_MS_MIN: u64 = 250;

/// Returns for how long the report of a leg's end has waited for a leader. That is neither talk time nor
/// waiting time.
pub(crate) fn report_delay_ms(cx: &Context, end: &EndLeg) -> u64 {
    let delay_ms = end.report.as_ref().map_or(0, |report| report.delay_ms);
    let counts = delay_ms >= DELAY_MS_MIN && Feature::VisitsAndWork.is_enabled(cx.cluster_version);
    if counts { delay_ms } else { 0 }
}

/// Returns whether a contact that began at this time is counted. The released counters stand for the
/// ones from before cluster version 16.
pub(crate) fn counts_contact(cx: &Context, began_at: Timestamp) -> bool {
    Feature::VisitsAndWork.is_enabled(cx.cluster_version) && began_at >= cx.figures.since()
}
