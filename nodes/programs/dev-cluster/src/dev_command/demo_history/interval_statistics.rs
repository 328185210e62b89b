//! Counts the generated records in 15-minute intervals, as a node counts real calls, and loads the
//! result into the cluster's statistics.

use std::collections::BTreeMap;

use anyhow::Context as _;
use mtls::{ClusterTls, ExpectedServerIdentity};
use proto::{
    call_statistics::{AGENT_STATES, INTERVAL_MS},
    v1::{
        AddStatisticsRequest, AgentRecord, CallRecord, CallSegment, Counts, IntervalRecord, Record,
        SegmentKind, Work, WorkCounts, admin_client::AdminClient, record::Kind,
    },
};
use tonic::transport::Endpoint;

use super::agent_shifts::AGENTS;

/// The number of rows in one `AddStatistics` request. With many more, an unoptimised node on a busy
/// machine misses its pings.
const CHUNK_ROWS: usize = 250;

/// The counters by the start of their interval, their subject and their name.
#[derive(Default)]
struct Intervals(BTreeMap<(u64, &'static str, String), Counts>);

/// Returns the statistics of the records, oldest first.
pub(super) fn count(records: &[Record]) -> Vec<IntervalRecord> {
    let mut intervals = Intervals::default();
    for record in records {
        match &record.kind {
            Some(Kind::Call(call)) if call.made_by.is_empty() => intervals.count_inbound(call),
            Some(Kind::Call(call)) => intervals.count_outbound(call),
            Some(Kind::Agent(change)) => intervals.count_state(record.at_ms, change),
            _ => {}
        }
    }
    let to_row = |((from_ms, subject, name), counts): ((u64, &str, String), Counts)| {
        let agent = AGENTS.iter().find(|agent| subject == "agent" && agent.name == name);
        IntervalRecord {
            subject: subject.to_owned(),
            team: agent.map(|agent| agent.team.to_owned()).unwrap_or_default(),
            name,
            from_ms,
            until_ms: from_ms + INTERVAL_MS,
            counts: Some(counts),
            ..IntervalRecord::default()
        }
    };
    intervals.0.into_iter().map(to_row).collect()
}

/// Adds generated statistics to those of the tenant `main`.
pub(in crate::dev_command) async fn import(
    tls: &ClusterTls,
    node: &str,
    rows: &[IntervalRecord],
) -> anyhow::Result<()> {
    let Some(last) = rows.last() else { return Ok(()) };
    let endpoint = Endpoint::from_shared(format!("http://{node}"))?;
    let channel = tls.connect(&endpoint, ExpectedServerIdentity::AnyNode).await?;
    let mut admin = AdminClient::new(channel);
    for (chunk, rows) in (0..).zip(rows.chunks(CHUNK_ROWS)) {
        let request =
            AddStatisticsRequest { import_id: last.until_ms, chunk, intervals: rows.to_vec() };
        admin.add_statistics(request).await.context("cannot load the demo's statistics")?;
    }
    Ok(())
}

impl Intervals {
    fn at(&mut self, at_ms: u64, subject: &'static str, name: &str) -> &mut Counts {
        let key = (at_ms - at_ms % INTERVAL_MS, subject, name.to_owned());
        self.0.entry(key).or_insert_with(|| Counts {
            visits: Some(Box::default()),
            work: Some(Box::default()),
            ..Counts::default()
        })
    }

    fn count_work(&mut self, work: &Work, count: fn(&mut WorkCounts, &Work)) {
        let subjects = [("queue", &work.queue), ("agent", &work.agent)];
        for (subject, name) in subjects.into_iter().filter(|(_, name)| !name.is_empty()) {
            count(self.at(work.until_ms, subject, name).work.get_or_insert_default(), work);
        }
    }

    fn count_inbound(&mut self, call: &CallRecord) {
        self.at(call.offered_ms, "number", &call.number).offered += 1;
        for visit in call.segments.iter().filter(|it| it.kind() == SegmentKind::Queue) {
            self.at(visit.from_ms, "queue", &visit.queue).offered += 1;
            count_end_of_wait(self.at(visit.until_ms, "queue", &visit.queue), visit);
            count_end_of_wait(self.at(visit.until_ms, "number", &call.number), visit);
            for (subject, name) in [("queue", &visit.queue), ("number", &call.number)] {
                let counts = self.at(visit.from_ms, subject, name).visits.get_or_insert_default();
                counts.count(&visit.visit.unwrap_or_default());
            }
        }
        call.work.iter().for_each(|work| self.count_work(work, WorkCounts::count));

        for part in &call.parts {
            self.at(part.from_ms - part.ring_ms, "agent", &part.agent).offered += 1;
            let counts = self.at(part.from_ms, "agent", &part.agent);
            counts.answered += 1;
            counts.ring_ms += part.ring_ms;
            for (subject, name) in [("queue", &part.queue), ("agent", &part.agent)] {
                let counts = self.at(part.until_ms, subject, name);
                counts.talk_ms += part.until_ms - part.from_ms - part.hold_ms;
                counts.hold_ms += part.hold_ms;
            }
        }
        for transfer in call.segments.iter().filter(|it| it.kind() == SegmentKind::Transfer) {
            self.at(transfer.from_ms, "queue", &transfer.queue).transferred_out += 1;
            self.at(transfer.from_ms, "agent", &transfer.agent).transferred_out += 1;
            self.at(transfer.until_ms, "agent", &transfer.target).transferred_in += 1;
        }

        for survey in &call.surveys {
            self.at(survey.at_ms, "queue", &survey.queue).add_csat_score(survey.score);
            self.at(survey.at_ms, "agent", &survey.agent).add_csat_score(survey.score);
        }
    }

    fn count_outbound(&mut self, call: &CallRecord) {
        self.at(call.offered_ms, "agent", &call.made_by).calls_made += 1;
        self.at(call.ended_ms, "agent", &call.made_by).made_ms += call.ended_ms - call.answered_ms;
        call.work.iter().for_each(|work| self.count_work(work, WorkCounts::count));
    }

    /// Counts the state that an agent left at `at_ms`.
    fn count_state(&mut self, at_ms: u64, change: &AgentRecord) {
        change.wrap_up.iter().for_each(|work| self.count_work(work, WorkCounts::count_time));
        if !change.wrap_up_queue.is_empty() {
            self.at(at_ms, "queue", &change.wrap_up_queue).wrap_up_ms += change.spent_ms;
        }

        let Some(state) = AGENT_STATES.iter().position(|it| *it == change.from) else { return };
        let mut from_ms = at_ms - change.spent_ms;
        while from_ms < at_ms {
            let until_ms = at_ms.min((from_ms + 1).next_multiple_of(INTERVAL_MS));
            let counts = self.at(from_ms, "agent", &change.agent);
            counts.add_time(state, until_ms - from_ms);
            if change.from == "wrap-up" {
                counts.wrap_up_ms += until_ms - from_ms;
            }
            from_ms = until_ms;
        }
    }
}

fn count_end_of_wait(counts: &mut Counts, visit: &CallSegment) {
    if visit.result == "answered" {
        counts.answered += 1;
        counts.within_threshold += u64::from(visit.within_threshold);
        counts.wait_ms += visit.wait_ms;
        counts.waits.get_or_insert_default().add(visit.wait_ms);
    } else {
        counts.abandoned += 1;
        counts.abandoned_short += u64::from(visit.short_abandon);
        counts.abandon_ms += visit.wait_ms;
    }
}
