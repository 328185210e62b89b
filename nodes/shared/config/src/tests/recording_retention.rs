//! Tests the retention periods of call recordings.

use std::collections::BTreeMap;

use api_types::v1::{Document, RecordingExpiry, RetentionImpact};

use super::{check_text, format_error};
use crate::{
    DocumentKind, DocumentStore, ShortenedRetention, plan_removal, plan_rollback, recording_expiry,
    retention_policy,
};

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

fn recording_retention(store: &DocumentStore, tenant: &str) -> RecordingExpiry {
    recording_expiry(store, tenant, &retention_policy(store, tenant))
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

#[test]
fn every_route_to_a_shorter_period_is_described() {
    let ninety_days = centre("recording_retention_days: 90");
    let text = format!("{ninety_days}---\n{QUEUES}");
    let (documents, stored) = (documents(&text), store(&text));
    let apply = |text: &str| check_text(&documents, text).expect("the change is valid");
    let earlier = store(&ninety_days.replace("90", "2000"));
    let short_queue = store(&text.replace("1825", "30"));
    let trades = "queue trades: from 1825 to 90 days";
    for (plan, expected) in [
        (apply("{ kind: Queue, name: trades, wrap_up_seconds: 5 }"), Some(trades)),
        (apply(&centre("recording_retention_days: 30")), Some("Centre: from 90 to 30 days")),
        (
            apply("{ kind: Queue, name: new, recording_retention_days: 1 }"),
            Some("queue new: from 90 to 1 day"),
        ),
        (
            plan_rollback(&stored, &short_queue, 1).expect("the rollback is valid"),
            Some("queue trades: from 1825 to 30 days"),
        ),
        (plan_rollback(&stored, &earlier, 1).expect("the rollback is valid"), None),
        (apply(&centre("zone: UTC")), None),
        (apply("{ kind: Queue, name: support, wrap_up_seconds: 5 }"), None),
    ] {
        let shortened = ShortenedRetention::by_plan(&stored, &plan);
        let warnings: Vec<_> =
            shortened.iter().map(|it| it.warning(Err("no worker".into()), 0).message).collect();
        assert_eq!(warnings.len(), usize::from(expected.is_some()), "{warnings:?}");
        assert!(expected.is_none_or(|it| warnings[0].contains(&format!("({it})"))), "{warnings:?}");
    }
}

#[test]
fn warning_is_the_one_in_the_manual() {
    let before = format!("{}---\n{QUEUES}", centre("recording_retention_days: 90"));
    let after = before.replace(", recording_retention_days: 1825", "");
    let shortened = ShortenedRetention::between(&store(&before), &store(&after), "main");
    let impact = RetentionImpact { affected_recordings: 5_120, expiring_recordings: 4_310 };
    let warning = shortened.expect("it is shorter").warning(Ok(impact), 1_777_885_200_000);
    let manual = include_str!("../../../../../docs/guides/compliance/recording-retention.md")
        .replace('\n', " ");
    assert!(manual.contains(&format_error(&warning)), "{}", format_error(&warning));
}

#[test]
fn change_cannot_shorten_its_own_grace_period() {
    let before =
        centre("recording_minimum_retention_days: 365, recording_retention_grace_days: 30");
    let after = centre("recording_retention_grace_days: 1");
    let shortened = ShortenedRetention::between(&store(&before), &store(&after), "");
    let warning = shortened.expect("it is shorter").warning(Ok(RetentionImpact::default()), 0);
    assert_eq!(warning.field, "recording_minimum_retention_days");
    assert!(warning.message.contains("(Centre: minimum from 365 to 0 days)"), "{warning:?}");
    assert!(warning.message.contains("30 days, on 1970-01-31 00:00 UTC"), "{warning:?}");
}

#[test]
fn minimum_cannot_exceed_the_retention_period() {
    let queue = |fields: &str| format!("{{ kind: Queue, name: trades, {fields} }}\n");
    let (period, minimum) =
        ("recording_retention_days: 90", "recording_minimum_retention_days: 91");
    for (stored, text) in [
        (Vec::new(), centre(&format!("{period}, {minimum}"))),
        (Vec::new(), centre(&format!("history_retention_days: 90, {minimum}"))),
        (documents(&centre(period)), queue(minimum)),
        (documents(&centre(minimum)), queue(period)),
        (documents(&queue(minimum)), centre(period)),
        (documents(&queue(period)), centre(minimum)),
    ] {
        let errors = check_text(&stored, &text).expect_err(&text);
        assert!(errors.contains("kept for 91 days, but would be deleted after 90"), "{errors}");
    }

    let kind = DocumentKind::from_name("Queue").expect("the Queue kind exists");
    let errors = plan_removal(&store(&queue(minimum)), kind, "", &["trades".to_owned()]);
    assert!(errors.expect_err("the minimum would end")[0].message.contains("from 91 to 0 days"));
}
