//! Applies the `queues` of a webhook to its events. `docs/guides/integrators/webhooks.md` explains the rules.

use api_types::{
    TenantName, WebhookEventType,
    v1::{Record, WebhookSubscription, record::Kind},
};

use super::WorkerEvent;
use crate::{Error, Transaction};

/// Returns whether a record's event passes the webhook's queue filter.
pub(super) fn accepts_record(webhook: &WebhookSubscription, record: &Record) -> bool {
    if webhook.queues.is_empty() {
        return true;
    }
    let is_listed = |queue: &String| webhook.queues.contains(queue);
    match &record.kind {
        Some(Kind::CallEvent(event)) => is_listed(&event.queue),
        // A receiver that has seen a call ring must also see it end, wherever it was transferred.
        Some(Kind::Call(call)) => {
            is_listed(&call.queue)
                || call.segments.iter().any(|segment| is_listed(&segment.queue))
                || call.parts.iter().any(|part| is_listed(&part.queue))
        }
        Some(Kind::Result(disposition)) => is_listed(&disposition.queue),
        Some(Kind::Message(voicemail)) => is_listed(&voicemail.queue),
        Some(Kind::ConversationEvent(change)) => is_listed(&change.queue),
        // An alert without a queue concerns an agent.
        Some(Kind::Alert(alert)) => alert.queue.is_empty() || is_listed(&alert.queue),
        _ => true,
    }
}

/// Returns those of the events that no record causes which pass the webhook's queue filter.
pub(super) async fn accepted_events<'a>(
    transaction: &mut Transaction,
    webhook: &WebhookSubscription,
    mut events: Vec<&'a WorkerEvent>,
) -> Result<Vec<&'a WorkerEvent>, Error> {
    let is_listed = |queue: &str| webhook.queues.iter().any(|listed| listed == queue);
    let passes = |event: &WorkerEvent| {
        let has_queue = matches!(
            event.event_type,
            WebhookEventType::RecordingReady
                | WebhookEventType::TranscriptReady
                | WebhookEventType::ConversationMessageReceived
                | WebhookEventType::ConversationReplyCreated
        );
        webhook.queues.is_empty()
            || !has_queue
            || event.data["queue"].as_str().is_some_and(is_listed)
    };

    // An event names only one of the queues that a recording covers.
    let recording = |event: &'a WorkerEvent| event.data["recording_id"].as_str();
    let undecided: Vec<&str> =
        events.iter().filter(|event| !passes(event)).filter_map(|it| recording(it)).collect();
    let sql = "SELECT name FROM recording_participants
        WHERE tenant = $1 AND recording_id = $2 AND kind = 'queue'";
    let tenant = TenantName::new(&webhook.tenant);
    let keys: Vec<_> = undecided.iter().map(|id| vec![tenant.into(), (*id).into()]).collect();
    let queues: Vec<Vec<String>> = transaction.fetch_pipelined(sql, keys).await?;

    let covering = undecided.into_iter().zip(queues);
    let covering = covering.filter(|(_, queues)| queues.iter().any(|queue| is_listed(queue)));
    let accepted: Vec<&str> = covering.map(|(id, _)| id).collect();
    events
        .retain(|event| passes(event) || recording(event).is_some_and(|id| accepted.contains(&id)));
    Ok(events)
}

#[cfg(test)]
mod tests {
    use api_types::v1::{
        AgentRecord, AlertRecord, CallEventRecord, CallRecord, CallSegment, DispositionRecord,
        VoicemailRecord,
    };

    use super::*;

    #[test]
    fn events_of_other_queues_and_of_calls_without_a_queue_are_left_out() {
        let accepts = |queues: &[&str], kind: Kind| {
            let queues = queues.iter().map(|queue| (*queue).to_owned()).collect();
            let webhook = WebhookSubscription { queues, ..WebhookSubscription::default() };
            accepts_record(&webhook, &Record { kind: Some(kind), ..Record::default() })
        };
        for (queue, is_sent) in [("sales", true), ("support", false), ("", false)] {
            let queue = || queue.to_owned();
            let segments = vec![CallSegment { queue: queue(), ..CallSegment::default() }];
            let transferred =
                CallRecord { queue: "billing".into(), segments, ..CallRecord::default() };
            for kind in [
                Kind::CallEvent(CallEventRecord { queue: queue(), ..CallEventRecord::default() }),
                Kind::Call(transferred),
                Kind::Result(DispositionRecord { queue: queue(), ..DispositionRecord::default() }),
                Kind::Message(VoicemailRecord { queue: queue(), ..VoicemailRecord::default() }),
            ] {
                assert_eq!(accepts(&["sales"], kind.clone()), is_sent, "{kind:?}");
                assert!(accepts(&[], kind));
            }
        }

        let alert = |queue: &str| {
            Kind::Alert(AlertRecord { queue: queue.into(), ..AlertRecord::default() })
        };
        assert!(accepts(&["sales"], alert("")) && !accepts(&["sales"], alert("support")));
        assert!(accepts(&["sales"], Kind::Agent(AgentRecord::default())));
    }
}
