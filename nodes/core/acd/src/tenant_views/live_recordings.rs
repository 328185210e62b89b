//! Lists the recordings in progress that get a live transcript (ADR 0182).

use cluster_version::Feature;
use core_types::v1::{LiveRecording, LiveRecordingList, LiveRecordingQuery, RecordingRecord};

use super::TenantView;
use crate::call_store::{ActiveRecording, Call};
use crate::{caller_details, config_document};

impl TenantView<'_> {
    /// Returns the selected recordings, or the gateways that have any if the query selects nothing.
    pub fn live_recordings(&self, query: &LiveRecordingQuery) -> LiveRecordingList {
        let cx = self.cx;
        let mut list =
            LiveRecordingList { known_until_ms: self.now, ..LiveRecordingList::default() };
        let calls_on = |gateway| cx.calls.calls_on(gateway).iter().map(|key| &cx.calls[*key]);

        if query.call != 0 {
            let call = cx.calls.find(query.call).map(|key| &cx.calls[key]);
            list.recordings.extend(call.and_then(|call| self.live_recording(call)));
        } else if query.gateway.is_empty() {
            let gateways = cx.gateways.in_id_order();
            let busy =
                gateways.filter(|(key, _)| calls_on(*key).any(|it| self.followed(it).is_some()));
            list.gateways.extend(busy.map(|(_, gateway)| gateway.id().to_string()));
        } else if let Some(gateway) = cx.gateways.find(&query.gateway) {
            list.recordings.extend(calls_on(gateway).filter_map(|call| self.live_recording(call)));
        }
        list
    }

    /// Returns the call's recording, if the Centre or one of the call's queues wants it transcribed.
    fn followed<'c>(&self, call: &'c Call) -> Option<&'c ActiveRecording> {
        let cx = self.cx;
        let is_enabled = Feature::AgentAssist.is_enabled(cx.cluster_version)
            && cx.centre.transcription().covers_recordings();
        let wants_it = |name: &String| {
            cx.document("Queue", name)
                .and_then(config_document::queue)
                .is_some_and(|it| it.live_transcripts)
        };
        let active = call.active_recording().filter(|_| is_enabled)?;
        (cx.centre.live_transcripts || active.record.queues.iter().any(wants_it)).then_some(active)
    }

    fn live_recording(&self, call: &Call) -> Option<LiveRecording> {
        let ActiveRecording { record, open } = self.followed(call)?;
        let spans = record.timeline.iter().chain(open.iter().map(|open| &open.span));
        let mut timeline: Vec<_> = spans.cloned().collect();
        for span in
            timeline.iter_mut().filter(|it| core_types::erasure::is_external_party(&it.party))
        {
            span.party.clear();
        }

        let agent = call.connected_agents().next().map(|agent| self.cx.router[agent].name());
        let alerted = agent.and_then(|agent| self.cx.parts.alerts.category_match(agent, call.id()));
        Some(LiveRecording {
            record: Some(RecordingRecord {
                recording: record.recording,
                // An attended transfer can have moved the recording to this call.
                call: call.id(),
                started_at_ms: record.started_at_ms,
                queues: record.queues.clone(),
                agents: record.agents.clone(),
                timeline,
                spans_omitted: record.spans_omitted,
                language: caller_details::language_of(self.cx, call),
                ..RecordingRecord::default()
            }),
            has_agent: agent.is_some(),
            alerted_categories: alerted.map(|it| it.categories.clone()).unwrap_or_default(),
        })
    }
}
