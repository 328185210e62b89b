//! Formats call statistics for cordctl's output.
//!
//! Nodes send raw counts, which can be added together. Ratios such as the service level are
//! calculated from those counts by `api_types::counts`.

use std::{collections::BTreeMap, sync::LazyLock};

use api_types::{Fields, Value, call_statistics::AGENT_STATES};
use proto::v1::{Counts, Histogram, VisitCounts, WorkCounts};

use crate::{
    json_output::{Json, ToJson, impl_to_json, json_object},
    output_rendering::TextOutputBuffer,
};

/// The definitions that `cordctl stats --help` prints.
pub const DEFINITIONS: &str = "\
Definitions:
  short abandon   Call abandoned within the queue's `short_abandon_seconds`.
  visit           A call's stay in a queue, with one outcome. It counts in the interval in which it began. Calls to
                  a closed queue are counted apart.
  service level   Visits answered within the queue's threshold / visits that the centre's rules count. Shown as SL.
  ASA             Average speed of answer: total wait time of answered visits / answered visits.
  AHT             Average handle time: (talk + hold + consultation + wrap-up time) / handled pieces of work.
  abandonment     Abandonment rate: abandoned visits / visits of waiting customers, both without short abandons.
  occupancy       Time spent talking, on hold, consulting or in wrap-up / logged-in time excluding breaks.
  RONA            Ring no answer: the number of times that an agent did not answer an offered call.
  CSAT            Average customer satisfaction score from post-call surveys.
  p50, p95 wait   Range that contains the median or the 95th percentile wait time of answered calls.
The columns OFFERED, ANSWERED and ABANDONED count events when they happen. `-o wide` also shows the visits and the work.
A ratio with no calls to calculate it from is shown as `-` (null in JSON).";

/// The columns that statistics of calls alone do not have.
pub(crate) const MESSAGE_COLUMNS: [&str; 3] = ["FIRST REPLY", "MESSAGES IN", "MESSAGES OUT"];

/// A percentile of call wait times, such as the median. It is a range rather than an exact time,
/// because wait times are stored in histogram buckets.
struct QuantileRange {
    at_least_ms: u64,
    /// Exclusive upper bound in milliseconds. `None` if the range is unbounded.
    below_ms: Option<u64>,
}

impl_to_json! { QuantileRange => at_least_ms, below_ms }

/// Statistics are printed with every counter of the message, followed by the derived metrics.
impl ToJson for Counts {
    fn to_json(&self) -> Json {
        let range = |(at_least_ms, below_ms)| QuantileRange { at_least_ms, below_ms };

        json_object! { self =>
            counters: Flatten = counters(self),
            visits = self.visits(),
            work = self.work(),
            state_ms = times_by_state(&self.state_ms),
            waits = buckets(self.waits.as_ref()),
            handles = buckets(self.handles.as_ref()),
            service_level_permille = self.service_level_permille(),
            asa_ms = self.asa_ms(),
            aht_ms = self.aht_ms(),
            abandonment_permille = self.abandonment_permille(),
            occupancy_permille = self.occupancy_permille(),
            mean_mark_hundredths = self.mean_csat_hundredths(),
            wait_p50 = wait_quantile(self, 500).map(range),
            wait_p95 = wait_quantile(self, 950).map(range),
        }
    }
}

impl ToJson for VisitCounts {
    fn to_json(&self) -> Json {
        counters(self)
    }
}

impl ToJson for WorkCounts {
    fn to_json(&self) -> Json {
        counters(self)
    }
}

fn counters(message: &dyn Fields) -> Json {
    let fields = message.fields().iter().enumerate();
    let counters = fields.filter_map(|(at, field)| match message.get(at) {
        Value::Number(count) => Some((field.name, count.to_json())),
        _ => None,
    });
    Json::Object(counters.collect())
}

/// Declares a table's columns, followed by those of the visits and the work. The row type needs the
/// methods of [`FigureRow`].
macro_rules! with_figure_columns {
    ($($column:expr),* $(,)?) => {
        &[
            $($column,)*
            TableColumn::<Self>::count("VISITS", |it| Some(it.visits()?.offered)).wide(),
            TableColumn::<Self>::count("VISITS ANSWERED", |it| Some(it.visits()?.answered)).wide(),
            TableColumn::<Self>::count("VISITS ABANDONED", |it| Some(it.visits()?.abandoned)).wide(),
            TableColumn::<Self>::count("VISITS MOVED", |it| Some(it.visits()?.moved)).wide(),
            TableColumn::<Self>::count("VISITS OVERFLOWED", |it| Some(it.visits()?.overflowed)).wide(),
            TableColumn::<Self>::count("VISITS VOICEMAIL", |it| Some(it.visits()?.voicemail)).wide(),
            TableColumn::<Self>::count("VISITS CALLBACK", |it| Some(it.visits()?.callbacks)).wide(),
            TableColumn::<Self>::count("VISITS FORWARDED", |it| Some(it.visits()?.forwarded)).wide(),
            TableColumn::<Self>::count("VISITS CONSULTED", |it| Some(it.visits()?.consulted)).wide(),
            TableColumn::<Self>::count("VISITS CANCELLED", |it| Some(it.visits()?.cancelled)).wide(),
            TableColumn::<Self>::count("VISITS REFUSED", |it| Some(it.visits()?.refused)).wide(),
            TableColumn::<Self>::count("VISITS FAILED", |it| Some(it.visits()?.failed)).wide(),
            TableColumn::<Self>::count("VISITS WAITING", |it| Some(it.visits()?.waiting)).wide(),
            TableColumn::<Self>::count("VISITS CLOSED", |it| Some(it.visits()?.closed)).wide(),
            TableColumn::<Self>::duration("CALLBACK WAIT", |it| it.visits()?.mean_callback_wait_ms()).wide(),
            TableColumn::<Self>::count("HANDLED", |it| Some(it.work()?.handled)).wide(),
            TableColumn::<Self>::duration("CONSULTATION TIME", |it| Some(it.work()?.consult_ms)).wide(),
            TableColumn::<Self>::count("OUTBOUND", |it| Some(it.work()?.outbound)).wide(),
            TableColumn::<Self>::duration("OUTBOUND TIME", |it| {
                it.work().map(|work| work.outbound_ms.saturating_add(work.outbound_wrap_up_ms))
            })
            .wide(),
        ]
    };
}
pub(crate) use with_figure_columns;

/// A table row with the figures of a queue, an agent or another subject.
pub(crate) trait FigureRow {
    /// Returns `None` for an agent or a team.
    fn visits(&self) -> Option<VisitCounts>;
    /// Returns `None` for a number or a region.
    fn work(&self) -> Option<WorkCounts>;

    /// Returns the event counters of offered, answered and abandoned calls.
    fn events(&self) -> [u64; 3];

    /// Returns false for a column of [`with_figure_columns`] that this kind of row never has.
    fn has_figure(&self, header: &str) -> bool {
        match header {
            "HANDLED" | "CONSULTATION TIME" => self.work().is_some(),
            "OUTBOUND" | "OUTBOUND TIME" => self.visits().is_none(),
            _ if header.starts_with("VISITS") || header == "CALLBACK WAIT" => {
                self.visits().is_some()
            }
            _ => true,
        }
    }
}

/// Says so if a table's event counters differ from the visits, which its rates and the pages use.
pub(crate) fn note_differing_visits(page: &TextOutputBuffer, rows: &[impl FigureRow]) {
    let differs = |row: &dyn FigureRow| {
        row.visits().is_some_and(|it| [it.offered, it.answered, it.abandoned] != row.events())
    };
    if !page.is_wide && rows.iter().any(|row| differs(row)) {
        eprintln!(
            "note: OFFERED, ANSWERED and ABANDONED count events, such as calls to a closed queue; \
             -o wide adds the visits, which the rates and the web application use"
        );
    }
}

/// Returns the counters of a message, which are all zero if the message has none.
pub(crate) fn counts_or_zero(counts: &Option<Counts>) -> &Counts {
    static ZERO: LazyLock<Counts> = LazyLock::new(Counts::default);
    counts.as_ref().unwrap_or(&ZERO)
}

fn buckets(histogram: Option<&Histogram>) -> Vec<u32> {
    histogram.map(|histogram| histogram.buckets.clone()).unwrap_or_default()
}

/// Returns a percentile of the answered calls' wait times as lower and upper bounds in
/// milliseconds. For example, a `permille` of 950 selects the 95th percentile.
pub(crate) fn wait_quantile(counts: &Counts, permille: u64) -> Option<(u64, Option<u64>)> {
    counts.waits.as_ref()?.quantile_ms(permille)
}

/// Summarises the offered, answered and abandoned calls in one line.
pub(crate) fn summarize_counts(counts: &Counts) -> String {
    let Counts { offered, answered, abandoned, .. } = counts;
    format!("offered {offered}, answered {answered}, abandoned {abandoned}")
}

/// Returns the milliseconds spent in each agent state, omitting states with no time.
pub fn times_by_state(state_ms: &[u64]) -> BTreeMap<&'static str, u64> {
    let mut times = BTreeMap::new();
    for (at, ms) in state_ms.iter().enumerate().filter(|(_, ms)| **ms > 0) {
        let state = AGENT_STATES.get(at).or(AGENT_STATES.last()).copied().unwrap_or_default();
        let time: &mut u64 = times.entry(state).or_default();
        *time = time.saturating_add(*ms);
    }
    times
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_has_all_counters_and_derived_metrics() {
        let mut counts =
            Counts { offered: 25, answered: 20, within_threshold: 18, ..Counts::default() };
        counts.state_ms = vec![9_000, 0, 2_000, 0, 4_000, 0, 0, 0, 0, 5];
        [5, 5, 3].into_iter().for_each(|score| counts.add_csat_score(score));
        (0..20).for_each(|_| counts.waits.get_or_insert_default().add(4_000));
        let json = serde_json::to_value(counts.to_json()).expect("the counts serialize to JSON");
        let missing: Vec<_> =
            counts.fields().iter().filter(|field| json.get(field.name).is_none()).collect();
        assert!(missing.is_empty(), "{missing:?}");
        assert_eq!((json["offered"].as_u64(), json["refused"].as_u64()), (Some(25), Some(0)));
        assert_eq!(json["service_level_permille"], 720);
        assert_eq!(
            json["state_ms"].to_string(),
            r#"{"logged-out":9000,"other":5,"ready":2000,"talking":4000}"#
        );
        assert_eq!(
            json["mean_mark_hundredths"], 433,
            "the mean of the CSAT scores 5, 5 and 3 is 4.33"
        );
        assert_eq!(json["wait_p95"].to_string(), r#"{"at_least_ms":3000,"below_ms":5000}"#);
        assert_eq!(
            (json["waits"][4].as_u64(), json["handles"].as_array().map(Vec::len)),
            (Some(20), Some(0))
        );
    }

    #[test]
    fn metrics_without_calls_are_null() {
        let json = serde_json::to_value(Counts::default().to_json())
            .expect("the counts serialize to JSON");
        let ratios = ["service_level_permille", "abandonment_permille", "occupancy_permille"];
        for metric in ratios.into_iter().chain(["asa_ms", "aht_ms", "mean_mark_hundredths"]) {
            assert!(json.get(metric).is_some_and(serde_json::Value::is_null), "{metric}");
        }
        assert!(json["wait_p50"].is_null() && json["wait_p95"].is_null());
    }
}
