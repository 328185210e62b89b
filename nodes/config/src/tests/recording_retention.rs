//! Tests the retention periods of call recordings.

use std::collections::BTreeMap;

use proto::v1::Document;

use super::{check_text, format_error};
use crate::{DocumentKind, DocumentStore, plan_removal, recording_retention};

const QUEUES: &str = "{ kind: Queue, name: trades, recording_retention_days: 1825 }\n---\n\
                      { kind: Queue, name: support }\n";

fn centre(fields: &str) -> String {
    format!("{{ kind: Centre, name: main, {fields} }}\n")
}

fn documents(text: &str) -> Vec<Document> {
    check_text(&[], text).expect("the configuration is valid").upserts
}

fn store(text: &str) -> DocumentStore {
    documents(text).into_iter().collect()
}

#[test]
fn queue_without_a_period_counts_with_the_default() {
    for (fields, default_days) in [
        ("recording_retention_days: 90", 90),
        ("recording_retention_days: 90, history_retention_days: 2000", 90),
        ("history_retention_days: 2000", 2_000),
        ("zone: UTC", 0),
    ] {
        let expiry =
            recording_retention(&store(&format!("{}---\n{QUEUES}", centre(fields))), "main");
        assert_eq!(expiry.default_days, default_days, "{fields}");
        let by_queue: BTreeMap<_, _> = expiry.days_by_queue.into_iter().collect();
        assert_eq!(by_queue, [("support".into(), default_days), ("trades".into(), 1_825)].into());
    }
    assert_eq!(recording_retention(&store(QUEUES), "acme"), Default::default());
}

#[test]
fn recordings_cannot_outlive_the_history_of_their_calls() {
    let short_history = centre("history_retention_days: 30");
    for (stored, text, expected) in [
        (
            Vec::new(),
            centre("history_retention_days: 30, recording_retention_days: 31"),
            "Centre main: recording_retention_days: recordings would be kept for 31 days, but the \
             Centre's history_retention_days deletes the history of their calls after 30 (allowed: \
             at most 30; or raise history_retention_days)",
        ),
        (documents(&short_history), QUEUES.to_owned(), "Queue trades: recording_retention_days: "),
        (Vec::new(), format!("{short_history}---\n{QUEUES}"), "Queue trades: "),
        (
            documents(QUEUES),
            short_history,
            "Centre main: history_retention_days: queue trades keeps recordings for 1825 days",
        ),
    ] {
        let errors = check_text(&stored, &text).expect_err(&text);
        assert!(errors.contains(expected) && errors.lines().count() == 1, "{errors}");
    }
}

#[test]
fn deleting_a_queue_cannot_shorten_the_retention_of_its_recordings() {
    let kind = DocumentKind::from_name("Queue").expect("the Queue kind exists");
    let delete = |days: u32| {
        let centre = centre(&format!("recording_retention_days: {days}"));
        let names = ["trades".to_owned(), "support".to_owned()];
        plan_removal(&store(&format!("{centre}---\n{QUEUES}")), kind, "", &names)
    };
    let errors: Vec<_> = delete(90).expect_err("90 is shorter").iter().map(format_error).collect();
    assert!(errors.len() == 1 && errors[0].contains("from 1825 to 90 days"), "{errors:?}");
    assert!(delete(1_825).is_ok() && delete(0).is_ok());
}
