//! Works out how long a tenant keeps its call recordings, and rejects rules that contradict each
//! other.

use std::collections::BTreeSet;

use proto::v1::{Centre, Document, DocumentError, Queue, RecordingExpiry, document};

use super::{
    DocumentKind, MAIN_TENANT,
    apply_planner::{PendingConfigChange, field_error},
    document_deletion::RemovedDocuments,
    document_store::DocumentStore,
    effective_config::tenant_settings,
};

const FIELD: &str = "recording_retention_days";

/// Returns the retention periods of a tenant's recordings.
#[must_use]
pub fn recording_retention(store: &DocumentStore, tenant: &str) -> RecordingExpiry {
    let tenant = if tenant == MAIN_TENANT { "" } else { tenant };
    let default_days = default_days(store, tenant);
    let mut expiry = RecordingExpiry { default_days, ..RecordingExpiry::default() };
    // A queue without a period of its own counts with the default. Otherwise a call that also
    // passed through a queue with a shorter period would be deleted early.
    if queues(store, tenant).any(|queue| queue.recording_retention_days > 0) {
        let period = |queue: &Queue| match queue.recording_retention_days {
            0 => (queue.name.clone(), default_days),
            days => (queue.name.clone(), days),
        };
        expiry.days_by_queue = queues(store, tenant).map(period).collect();
    }
    expiry
}

/// Reports periods that would keep recordings for longer than the history of their calls.
pub(super) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut errors = Vec::new();
    for sourced in change.incoming {
        let (days, tenant) =
            (recording_retention_days(&sourced.document), sourced.document.tenant.as_str());
        let history_days = || history_days(&change.after, tenant);
        if days > 0 && exceeds(days, history_days()) {
            let limit = history_days();
            let message = format!(
                "recordings would be kept for {days} days, but the Centre's \
                 history_retention_days deletes the history of their calls after {limit}"
            );
            let allowed = format!("at most {limit}; or raise history_retention_days");
            errors.push(field_error(sourced, FIELD, message, allowed));
        }
        let Some(document::Kind::Centre(centre)) = &sourced.document.kind else { continue };
        // The submitted queues have their own errors.
        let submitted: BTreeSet<&str> = (change.incoming_by_key.keys())
            .filter(|key| key.kind.name == "Queue" && key.tenant == tenant)
            .map(|key| key.name.as_str())
            .collect();
        let longest = queues(&change.after, tenant)
            .filter(|queue| !submitted.contains(queue.name.as_str()))
            .max_by_key(|queue| queue.recording_retention_days);
        if let Some(Queue { name, recording_retention_days: days, .. }) = longest
            && exceeds(*days, centre.history_retention_days)
        {
            let message = format!(
                "queue {name} keeps recordings for {days} days, so they would outlive the history \
                 of their calls"
            );
            let allowed = format!("at least {days}; or lower the queue's {FIELD}");
            errors.push(field_error(sourced, "history_retention_days", message, allowed));
        }
    }
    errors
}

/// Reports queues whose deletion would shorten the retention of their recordings.
pub(super) fn deletion_errors(
    removed: &RemovedDocuments,
    remaining: &DocumentStore,
) -> Vec<DocumentError> {
    let queues = removed.iter().filter(|(key, _)| key.kind.name == "Queue");
    let errors = queues.filter_map(|(key, queue)| {
        let (days, default_days) =
            (recording_retention_days(queue), default_days(remaining, &queue.tenant));
        exceeds(days, default_days).then(|| DocumentError {
            document: format!("Queue {}", key.name),
            field: FIELD.to_owned(),
            message: format!(
                "deleting the queue would shorten the retention of its recordings from {days} to \
                 {default_days} days; keep the queue, or remove this field first"
            ),
            ..DocumentError::default()
        })
    });
    errors.collect()
}

/// Returns the `recording_retention_days` of a Centre or a Queue, and 0 for any other document.
#[must_use]
pub fn recording_retention_days(document: &Document) -> u32 {
    match &document.kind {
        Some(document::Kind::Centre(centre)) => centre.recording_retention_days,
        Some(document::Kind::Queue(queue)) => queue.recording_retention_days,
        _ => 0,
    }
}

/// Returns whether `days` is above a limit, where a limit of 0 means none.
const fn exceeds(days: u32, limit: u32) -> bool {
    limit > 0 && days > limit
}

fn default_days(store: &DocumentStore, tenant: &str) -> u32 {
    match tenant_settings(store, tenant) {
        None => 0,
        Some(Centre { recording_retention_days: 0, history_retention_days: days, .. })
        | Some(Centre { recording_retention_days: days, .. }) => *days,
    }
}

fn history_days(store: &DocumentStore, tenant: &str) -> u32 {
    tenant_settings(store, tenant).map_or(0, |centre| centre.history_retention_days)
}

fn queues<'a>(store: &'a DocumentStore, tenant: &'a str) -> impl Iterator<Item = &'a Queue> {
    let kind = DocumentKind::from_name("Queue").into_iter();
    kind.flat_map(move |kind| store.of_tenant(kind, tenant)).filter_map(|(_, document)| {
        match &document.kind {
            Some(document::Kind::Queue(queue)) => Some(&**queue),
            _ => None,
        }
    })
}
