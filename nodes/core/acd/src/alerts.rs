//! Raises, escalates and resolves the alerts about queues and agents (ADR 0122).
//!
//! Only emergency calls and categories raise their alerts themselves, so alerts cost other calls nothing. Once a second,
//! the leader compares the tenant with its thresholds (`tenant_views::alert_evaluation`), and submits
//! `UpdateAlerts` only if something differs or is due. Each notification follows from a committed
//! change, so a new leader neither repeats nor loses one.

mod alert_outbox;
mod alert_store;

use core_types::v1::{
    AlertDigestLine, AlertEvent, AlertRecord, CategoryMatch, EmergencyCall, ExternalServiceRequest,
    ReportAlertEmail, UpdateAlerts,
};

pub(crate) use self::alert_store::AlertStore;
use crate::commands::{CommandAccepted, CommandReply, limit_reached, stale};
use crate::config_document;
use crate::context::Context;
use crate::state_machine_output::RecordKind;
use crate::tenant_limits::{ALERT_MEASUREMENTS_MAX, EMAIL_ATTEMPT_MS};

/// Gives access to the alerts.
pub(crate) trait HasAlerts: 'static {
    fn alerts_mut(&mut self) -> &mut AlertStore;
}

/// Stores the leader's measurements, and does what has become due.
pub(crate) fn update_alerts(
    cx: &mut Context<impl HasAlerts>,
    update: UpdateAlerts,
) -> CommandReply {
    if update.measurements.len() > ALERT_MEASUREMENTS_MAX {
        return limit_reached("the command has too many alert measurements");
    }
    for measurement in &update.measurements {
        cx.check_name("the subject of an alert", &measurement.subject)?;
    }
    let (now, resolve_ms) = (cx.now, resolve_delay_ms(cx));
    let store = cx.parts.alerts_mut();
    // A previous leader's command can arrive late, and must not undo a newer measurement.
    if !store.advance_revision(update.revision) {
        return stale("the alerts have changed since they were measured");
    }

    let measurements = update.measurements.into_iter();
    let mut records: Vec<_> = measurements.filter_map(|it| store.measure(it, now)).collect();
    records.extend(store.resolve_due(now, resolve_ms));
    announce(cx, records);
    Ok(CommandAccepted)
}

/// Alerts the supervisors of a call's agent to the categories that its live transcript matches.
pub(crate) fn report_category_match(
    cx: &mut Context<impl HasAlerts>,
    found: CategoryMatch,
) -> CommandReply {
    for name in &found.categories {
        cx.check_name("a category", name)?;
    }
    let key = cx.calls.live_call_key(found.call)?;
    let Some(agent) = cx.calls[key].connected_agents().next() else {
        return stale("the call has no agent");
    };

    let agent = cx.router[agent].name().to_string();
    let now = cx.now;
    let records = cx.parts.alerts_mut().raise_category(agent, found, now);
    announce(cx, records);
    Ok(CommandAccepted)
}

fn announce(cx: &mut Context<impl HasAlerts>, records: Vec<AlertRecord>) {
    for record in records {
        // The end of an alert about a call says nothing about its cause.
        let is_about_call = record.emergency_call.is_some() || record.category_match.is_some();
        if !is_about_call || record.event() != AlertEvent::Resolved {
            queue_emails(cx, &record, Vec::new());
        }
        cx.write_record(RecordKind::Alert(record));
    }
    begin_due_emails(cx);
}

/// Announces an agent's emergency call, unless that has been done. `notify` lists further recipients.
pub(crate) fn raise_emergency_alert(
    cx: &mut Context<impl HasAlerts>,
    agent: String,
    call: EmergencyCall,
    notify: Vec<String>,
) {
    let now = cx.now;
    if let Some(record) = cx.parts.alerts_mut().raise_emergency(agent, call, now) {
        queue_emails(cx, &record, notify);
        cx.write_record(RecordKind::Alert(record));
        begin_due_emails(cx);
    }
}

fn begin_due_emails(cx: &mut Context<impl HasAlerts>) {
    let now = cx.now;
    let outboxes = cx.parts.alerts_mut().outboxes_mut();
    for (ask, digest) in outboxes.begin_due_attempts(now, &mut cx.last_request_id) {
        cx.out.requests.push(ExternalServiceRequest {
            ask,
            deadline_ms: EMAIL_ATTEMPT_MS as u32,
            alert_email: Some(Box::new(digest)),
            ..ExternalServiceRequest::default()
        });
    }
}

/// Ends an attempt to send an alert e-mail.
pub(crate) fn report_alert_email(
    cx: &mut Context<impl HasAlerts>,
    report: &ReportAlertEmail,
) -> CommandReply {
    let interval_ms = u64::from(cx.centre.alert_mail_interval_seconds) * 1_000;
    if cx.parts.alerts_mut().outboxes_mut().end_attempt(report, cx.now, interval_ms) {
        Ok(CommandAccepted)
    } else {
        stale("the attempt to send the alert e-mail has timed out or has already ended")
    }
}

/// Returns how long a value must stay normal before its alert is resolved.
pub(crate) fn resolve_delay_ms<P: ?Sized>(cx: &Context<P>) -> u64 {
    u64::from(cx.centre.alert_resolve_seconds) * 1_000
}

/// Adds an event to the next e-mail of the tenant's recipients, the queue's and `recipients`.
fn queue_emails(
    cx: &mut Context<impl HasAlerts>,
    record: &AlertRecord,
    mut recipients: Vec<String>,
) {
    let queue = cx.document("Queue", &record.queue).and_then(config_document::queue);
    let settings = [cx.centre.alerts.as_ref(), queue.and_then(|queue| queue.alerts.as_ref())];
    recipients.extend(settings.into_iter().flatten().flat_map(|it| it.mail_to.iter().cloned()));
    recipients.sort_unstable();
    recipients.dedup();

    for to in recipients {
        let line = AlertDigestLine { at_ms: cx.now, record: Some(record.clone()) };
        cx.parts.alerts_mut().outboxes_mut().add(to, line);
    }
}
