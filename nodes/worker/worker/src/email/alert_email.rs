//! Composes the e-mail that lists raised, escalated and resolved alerts.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use config::TimeZone;
use lettre::{Address, Message, message::SinglePart};
use proto::v1::{AlertEmailTask, AlertEvent, AlertMetric, AlertRecord, AlertSeverity};

use super::{translations::Texts, voicemail_email::common_headers};

/// Composes the e-mail. Its subject is the most serious event, and counts the others.
pub(super) fn compose(from: &Address, task: &AlertEmailTask) -> Result<Message, String> {
    let digest = task.email.as_ref().ok_or("the task contains no e-mail")?;
    let texts = Texts::of_emails(&task.language);
    let zone = TimeZone::from_name(&task.zone).unwrap_or_else(TimeZone::utc);

    let mut text = String::new();
    let mut most_serious: Option<((bool, AlertSeverity), String)> = None;
    for (line, title) in digest.lines.iter().zip(&task.titles) {
        let Some(record) = &line.record else { continue };
        let description = describe(record, title, texts);
        let at_ms = record.emergency_call.as_ref().map_or(line.at_ms, |call| call.dialled_at_ms);
        let offset = i32::try_from(zone.offset((at_ms / 1_000).cast_signed())).unwrap_or_default();
        text += &format!("{}  {description}\r\n", config::format_local_minute(at_ms, offset));

        let severity = (record.emergency_call.is_some(), current_severity(record));
        if most_serious.as_ref().is_none_or(|(highest, _)| severity > *highest) {
            most_serious = Some((severity, description));
        }
    }
    if digest.omitted > 0 {
        text += &format!("{}: {}\r\n", texts.get(&["alert", "omitted"]), digest.omitted);
    }
    text += &format!("\r\n{}: {}\r\n", texts.get(&["alert", "zone"]), zone.name());
    if !task.public_url.is_empty() {
        text += &format!("{}/#supervisor?show=alerts\r\n", task.public_url.trim_end_matches('/'));
    }

    let (_, mut subject) = most_serious.ok_or("the e-mail contains no alert")?;
    let others = digest.lines.len() - 1 + digest.omitted as usize;
    if others > 0 {
        subject += &format!(" (+{others})");
    }

    // Every attempt has the same Message-ID, so mail clients can detect duplicates.
    let mut hasher = DefaultHasher::new();
    (&task.cluster, &task.tenant, &digest.to).hash(&mut hasher);
    let id = format!("<alert.{}.{:016x}@{}>", digest.created_at_ms, hasher.finish(), from.domain());
    let headers = common_headers(from, &digest.to, subject, id)?;
    headers.singlepart(SinglePart::plain(text)).map_err(|error| error.to_string())
}

fn current_severity(record: &AlertRecord) -> AlertSeverity {
    match record.event() {
        AlertEvent::Resolved => AlertSeverity::Unspecified,
        _ => record.severity(),
    }
}

/// Describes an event, such as `Warning: Billing, longest wait 1:02 (threshold 1:00)`.
fn describe(record: &AlertRecord, title: &str, texts: Texts) -> String {
    let text = |key| texts.get(&["alert", key]);
    let title: String = title.chars().filter(|letter| !letter.is_control()).collect();
    if let Some(call) = &record.emergency_call {
        let location = if call.location.is_empty() { text("no_location") } else { &call.location };
        let callback = format!("{} {}", text("callback_number"), call.callback_number);
        return format!(
            "{} {}: {title}, {location} ({callback})",
            text("emergency_call"),
            call.number
        );
    }

    let metric = record.metric();
    let name = texts.get(&["alert_metrics", metric.word()]);
    let label = match current_severity(record) {
        AlertSeverity::Unspecified => return format!("{}: {title}, {name}", text("resolved")),
        AlertSeverity::Warning => text("warning"),
        AlertSeverity::Critical => text("critical"),
    };
    if let Some(found) = &record.category_match {
        return format!("{label}: {title}, {name} {}", found.categories.join(", "));
    }

    let [value, threshold] = [record.value, record.threshold].map(|value| match metric {
        AlertMetric::WaitingCalls | AlertMetric::ReadyAgents => value.to_string(),
        AlertMetric::ServiceLevel => format!("{value}%"),
        _ if value < 3_600 => format!("{}:{:02}", value / 60, value % 60),
        _ => format!("{}:{:02}:{:02}", value / 3_600, value / 60 % 60, value % 60),
    });
    format!("{label}: {title}, {name} {value} ({} {threshold})", text("threshold"))
}

#[cfg(test)]
mod tests {
    use proto::v1::{AlertDigest, AlertDigestLine};

    use super::*;

    #[test]
    fn every_metric_has_a_name() {
        for metric in AlertMetric::all() {
            assert_ne!(
                Texts::of_emails("en").get(&["alert_metrics", metric.word()]),
                "",
                "{metric:?}"
            );
        }
    }

    #[test]
    fn subject_names_the_most_serious_event_and_titles_stay_text() {
        let line = |event: AlertEvent, metric: AlertMetric, value, threshold| AlertDigestLine {
            at_ms: 1_798_100_042_000,
            record: Some(AlertRecord {
                event: event.into(),
                metric: metric.into(),
                severity: AlertSeverity::Warning.into(),
                value,
                threshold,
                ..AlertRecord::default()
            }),
        };
        let lines = vec![
            line(AlertEvent::Resolved, AlertMetric::WaitingCalls, 6, 5),
            line(AlertEvent::Raised, AlertMetric::LongestWait, 62, 60),
        ];
        let digest =
            AlertDigest { to: "kim@example.com".into(), created_at_ms: 7, lines, omitted: 3 };
        let task = AlertEmailTask {
            email: Some(digest),
            zone: "Europe/Berlin".into(),
            titles: vec!["Sales\r\nBcc: x".into(), "Billing".into()],
            ..AlertEmailTask::default()
        };
        let from = "cordboard@example.com".parse().expect("the sender address is valid");
        let email = compose(&from, &task).expect("the e-mail is composed");
        let text = String::from_utf8(email.formatted()).expect("the text is ASCII");
        for expected in [
            "Subject: Warning: Billing, longest wait 1:02 (threshold 1:00) (+4)\r\n",
            "Message-ID: <alert.7.",
            "2026-12-24 09:14  Resolved: SalesBcc: x, waiting calls\r\n",
            "Further events: 3\r\n",
            "Time zone: Europe/Berlin\r\n",
        ] {
            assert!(text.contains(expected), "{expected}\n{text}");
        }
    }
}
