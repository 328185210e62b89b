//! Combines the events of alerts into e-mails, and schedules their delivery attempts.
//!
//! A recipient's first event is sent at once. Later ones are collected until the interval between
//! two e-mails has passed. After a leader change, an attempt in progress is repeated only once it has
//! timed out, because the previous leader may still report its result.

use std::collections::BTreeMap;

use core_types::v1::{AlertDigest, AlertDigestLine, AlertOutbox, ReportAlertEmail};

use crate::Timestamp;
use crate::tenant_limits::{
    ALERT_EMAIL_ATTEMPTS_MAX, ALERT_EMAIL_LINES_MAX, ALERT_RECIPIENTS_MAX, EMAIL_ATTEMPT_MS,
    email_backoff_ms,
};

/// The outboxes by recipient. Each has `next`, `sending` or a `due_ms` that delays the next e-mail.
#[derive(Clone, Debug, Default)]
pub(super) struct AlertOutboxes(BTreeMap<String, AlertOutbox>);

impl AlertOutboxes {
    pub(super) fn is_any_due(&self, now: Timestamp) -> bool {
        self.0.values().any(|outbox| outbox.due_ms <= now)
    }

    /// Adds an event to a recipient's next e-mail.
    pub(super) fn add(&mut self, to: String, line: AlertDigestLine) {
        if self.0.len() >= ALERT_RECIPIENTS_MAX && !self.0.contains_key(&to) {
            return;
        }
        let outbox = self.0.entry(to).or_default();
        if is_urgent(&line) {
            // An earlier e-mail that has failed goes first, so its pauses start again.
            outbox.attempts = outbox.attempts.min(1);
            if outbox.ask == 0 {
                outbox.due_ms = line.at_ms;
            }
        }
        let next = outbox.next.get_or_insert_default();
        next.lines.push(line);
        if next.lines.len() > ALERT_EMAIL_LINES_MAX {
            // Many long breaks must not crowd out a queue in trouble.
            let is_of_agent = |line: &AlertDigestLine| {
                !is_urgent(line) && line.record.as_ref().is_some_and(|it| it.queue.is_empty())
            };
            let lines = || next.lines.iter();
            let dropped =
                lines().rposition(is_of_agent).or_else(|| lines().rposition(|it| !is_urgent(it)));
            next.lines.remove(dropped.unwrap_or(ALERT_EMAIL_LINES_MAX));
            next.omitted = next.omitted.saturating_add(1);
        }
    }

    /// Begins the attempts that are due, and returns the request ID and the e-mail of each.
    pub(super) fn begin_due_attempts(
        &mut self,
        now: Timestamp,
        last_request_id: &mut u64,
    ) -> Vec<(u64, AlertDigest)> {
        let mut attempts = Vec::new();
        self.0.retain(|to, outbox| {
            if outbox.due_ms > now {
                return true;
            }
            if outbox.sending.is_none() || outbox.attempts >= ALERT_EMAIL_ATTEMPTS_MAX {
                let begin = |next| AlertDigest { to: to.clone(), created_at_ms: now, ..next };
                (outbox.sending, outbox.attempts) = (outbox.next.take().map(begin), 0);
            }
            let Some(digest) = &outbox.sending else { return false };

            *last_request_id += 1;
            attempts.push((*last_request_id, digest.clone()));
            outbox.ask = *last_request_id;
            outbox.attempts += 1;
            outbox.due_ms = now + EMAIL_ATTEMPT_MS;
            true
        });
        attempts
    }

    /// Ends the attempt in progress. Returns false if the report is about another attempt.
    pub(super) fn end_attempt(
        &mut self,
        report: &ReportAlertEmail,
        now: Timestamp,
        interval_ms: u64,
    ) -> bool {
        let outbox = self.0.get_mut(&report.to);
        let Some(outbox) = outbox.filter(|it| it.ask == report.ask && it.ask != 0) else {
            return false;
        };
        outbox.ask = 0;
        if report.retry && outbox.attempts < ALERT_EMAIL_ATTEMPTS_MAX {
            outbox.due_ms = now + email_backoff_ms(outbox.attempts);
        } else {
            let is_urgent = outbox.next.iter().flat_map(|next| &next.lines).any(is_urgent);
            outbox.sending = None;
            outbox.due_ms = if is_urgent { now } else { now + interval_ms };
        }
        true
    }

    pub(super) fn save(&self) -> Vec<AlertOutbox> {
        self.0.iter().map(|(to, outbox)| AlertOutbox { to: to.clone(), ..outbox.clone() }).collect()
    }

    pub(super) fn restore(saved: Vec<AlertOutbox>) -> Self {
        Self(saved.into_iter().map(|mut outbox| (std::mem::take(&mut outbox.to), outbox)).collect())
    }
}

/// An emergency call does not wait for the interval between two e-mails.
fn is_urgent(line: &AlertDigestLine) -> bool {
    line.record.as_ref().is_some_and(|record| record.emergency_call.is_some())
}
