//! Decides what happens to a contact and its campaign when an attempt ends or gets a disposition.

use api_types::{
    WebhookEventType,
    v1::{AttemptOutcome, DoNotCallEntry, RetryAction},
};
use serde_json::{Value as Json, json};

use super::{
    MINUTE_MS,
    attempt_row::{Attempt, Stage},
    campaign_row::{CampaignRow, CampaignState},
    contact_row::{CALLBACK_PRIORITY, Contact, ContactState, RETRY_PRIORITY},
    working_set::WorkingSet,
};
use crate::{columns, do_not_call::UNWANTED_SOURCE, value::time_text, webhook_outbox::WorkerEvent};

/// A campaign is paused after this many carrier failures in a row.
const CARRIER_FAILURES_MAX: i64 = 10;
/// A carrier that does not understand the number format reports every number as invalid.
const INVALID_NUMBERS_MAX: i64 = 50;
/// A contact is given up after this many carrier failures that did not follow another failure.
const ISOLATED_FAILURES_MAX: i64 = 3;
const CARRIER_RETRY_MS: u64 = 5 * MINUTE_MS;
/// The reasons for which the shard would refuse the same contact again if it were offered at once.
const LASTING_REFUSALS: [&str; 3] = ["do-not-call", "duplicate-number", "invalid"];
/// The reasons after which a contact is not tried again, whatever the retry rules say.
const FINAL_REASONS: [&str; 3] = [UNWANTED, BLOCKED, "missing-value"];
/// The reason of a call that the person rejected with 607 Unwanted (RFC 8197).
const UNWANTED: &str = "unwanted";
/// The reason of a call that an intermediary blocked with 608 Rejected (RFC 8688).
const BLOCKED: &str = "blocked";

impl WorkingSet<'_> {
    /// Ends an attempt, or corrects its presumed outcome. Any other ended attempt is unchanged.
    pub(super) fn end_attempt(
        &mut self,
        id: u64,
        outcome: AttemptOutcome,
        reason: &str,
        at_ms: u64,
    ) {
        let Some(attempt) = self.attempts.current.get_mut(&id) else { return };
        let presumed = (attempt.stage == Stage::Ended).then_some(attempt.outcome);
        if presumed.is_some() && !attempt.is_outcome_presumed() {
            return;
        }
        (attempt.stage, attempt.outcome, attempt.ended_ms) = (Stage::Ended, outcome, at_ms);
        attempt.reason = columns::stored_name(reason);
        let attempt = attempt.clone();
        self.announce(&attempt);
        // A blocked call says nothing about the carrier's health.
        let is_isolated_failure = attempt.reason != BLOCKED && self.count_failure(&attempt);
        if attempt.reason == UNWANTED {
            self.opt_out(&attempt, UNWANTED_SOURCE);
        }

        let Some(contact) = self.contacts.current.get_mut(&attempt.contact) else { return };
        if let Some(presumed) = presumed {
            let is_superseded = contact.state == ContactState::InProgress
                || presumed == AttemptOutcome::Unknown && contact.last_attempt != id;
            if is_superseded || contact.state == ContactState::DoNotCall {
                return;
            }
            contact.attempts -= i64::from(presumed == AttemptOutcome::Unknown);
        }
        contact.updated_ms = at_ms;
        if outcome == AttemptOutcome::NotDialled {
            release(contact, &attempt);
        } else {
            record_attempt(contact, &attempt, is_isolated_failure);
            self.apply_retry_rule(&attempt);
        }
        self.resume_if_pending(&attempt, at_ms);
    }

    /// Stores a disposition. If its attempt has ended and is the contact's latest, the retry rules
    /// are applied again.
    pub(super) fn set_disposition(&mut self, id: u64, disposition: &str, at_ms: u64) {
        let disposition = columns::stored_name(disposition);
        let attempt = self.attempts.current.get_mut(&id);
        let Some(attempt) = attempt.filter(|it| it.disposition != disposition) else { return };
        attempt.disposition = disposition;
        let attempt = attempt.clone();
        let is_latest = self.contacts.current.get(&attempt.contact).is_some_and(|contact| {
            contact.last_attempt == id
                && matches!(contact.state, ContactState::Pending | ContactState::Done)
        });
        if is_latest {
            self.apply_retry_rule(&attempt);
            self.resume_if_pending(&attempt, at_ms);
        } else if attempt.stage == Stage::Ended && self.has_opt_out_disposition(&attempt) {
            self.opt_out(&attempt, "disposition");
        }
    }

    /// Returns true if the tenant or the campaign treats the attempt's disposition as an opt-out.
    fn has_opt_out_disposition(&self, attempt: &Attempt) -> bool {
        self.campaigns.current.get(&attempt.contact.0).is_some_and(|campaign| {
            let rule = campaign.document.retry_rule(attempt.outcome, &attempt.disposition);
            campaign.centre.opt_out_dispositions.contains(&attempt.disposition)
                || rule.action() == RetryAction::DoNotCall && !rule.disposition.is_empty()
        })
    }

    /// Adds the number of an ended attempt to the do-not-call list.
    fn opt_out(&mut self, attempt: &Attempt, source: &str) {
        let Some(campaign) = self.campaigns.current.get(&attempt.contact.0) else { return };
        self.opt_outs.push(DoNotCallEntry {
            number: attempt.number.clone(),
            source: source.to_owned(),
            reason: format!("campaign {}", campaign.name),
            added_by: if source == UNWANTED_SOURCE { String::new() } else { attempt.agent.clone() },
            added_at_ms: attempt.ended_ms,
        });
    }

    fn resume_if_pending(&mut self, attempt: &Attempt, at_ms: u64) {
        let contact = self.contacts.current.get(&attempt.contact);
        if contact.is_some_and(|contact| contact.state == ContactState::Pending) {
            self.resume_if_finished(attempt.contact.0, at_ms);
        }
    }

    /// Schedules the next attempt of a contact after its latest one, or closes the contact.
    fn apply_retry_rule(&mut self, attempt: &Attempt) {
        let is_opt_out = self.has_opt_out_disposition(attempt);
        let campaign = self.campaigns.current.get(&attempt.contact.0);
        let contact = self.contacts.current.get_mut(&attempt.contact);
        let (Some(campaign), Some(contact)) = (campaign, contact) else { return };
        // A call that was cancelled while it rang is retried like one that nobody answered.
        let outcome = match attempt.outcome {
            AttemptOutcome::Cancelled => AttemptOutcome::NoAnswer,
            other => other,
        };
        let rule = campaign.document.retry_rule(outcome, &attempt.disposition);
        if is_opt_out || rule.action() == RetryAction::DoNotCall {
            contact.close(ContactState::DoNotCall);
            return self.opt_out(attempt, "disposition");
        }
        // A callback that is still owed takes precedence over the rules and the attempt limit.
        if contact.callback_ms != 0 {
            let due_ms = match outcome {
                AttemptOutcome::CarrierFailure => attempt.ended_ms.saturating_add(CARRIER_RETRY_MS),
                _ => 0,
            };
            return contact.schedule(CALLBACK_PRIORITY, due_ms.max(contact.callback_ms));
        }
        let matches_rule = |other: &&Attempt| {
            other.contact == attempt.contact
                && match rule.disposition.as_str() {
                    "" => other.outcome == attempt.outcome,
                    disposition => other.disposition == disposition,
                }
        };
        let is_rule_used_up = rule.attempts_max != 0
            && self.attempts.current.values().filter(matches_rule).count()
                >= rule.attempts_max as usize;
        let delay_ms = match outcome {
            _ if FINAL_REASONS.contains(&attempt.reason.as_str()) => None,
            AttemptOutcome::InvalidNumber => Some(0),
            AttemptOutcome::CarrierFailure => Some(CARRIER_RETRY_MS),
            _ if rule.action() == RetryAction::Done || is_rule_used_up => None,
            _ => Some(u64::from(rule.delay_minutes) * MINUTE_MS),
        };
        let may_retry = contact.attempts < i64::from(campaign.document.attempts_max)
            && contact.carrier_failures < ISOLATED_FAILURES_MAX
            && contact.number_to_dial().is_some();
        match delay_ms.filter(|_| may_retry) {
            Some(ms) => contact.schedule(RETRY_PRIORITY, attempt.ended_ms.saturating_add(ms)),
            None => contact.close(ContactState::Done),
        }
    }

    /// Counts the failures in a row, and pauses the campaign if there are too many. Returns true
    /// for a carrier failure that follows a success, which suggests that the number is the cause.
    fn count_failure(&mut self, attempt: &Attempt) -> bool {
        let id = attempt.contact.0;
        let campaign = self.campaigns.current.get_mut(&id);
        // After a rewind, old failures arrive again and must not undo a later start.
        let is_current = |it: &&mut CampaignRow| {
            it.state == CampaignState::Running && it.state_changed_ms <= attempt.ended_ms
        };
        let Some(campaign) = campaign.filter(is_current) else { return false };
        let is_isolated =
            attempt.outcome == AttemptOutcome::CarrierFailure && campaign.carrier_failures == 0;
        match attempt.outcome {
            AttemptOutcome::CarrierFailure => campaign.carrier_failures += 1,
            // The phone may have rung, so the attempt counts for the contact, but the carrier failed.
            AttemptOutcome::Unknown | AttemptOutcome::NoAnswer if attempt.reason == "carrier" => {
                campaign.carrier_failures += 1;
            }
            AttemptOutcome::InvalidNumber => campaign.invalid_numbers += 1,
            AttemptOutcome::Answered
            | AttemptOutcome::Abandoned
            | AttemptOutcome::NoAnswer
            | AttemptOutcome::Busy
            | AttemptOutcome::Machine
            | AttemptOutcome::Sent => {
                (campaign.carrier_failures, campaign.invalid_numbers) = (0, 0);
            }
            AttemptOutcome::Unspecified
            | AttemptOutcome::Skipped
            | AttemptOutcome::NotDialled
            | AttemptOutcome::Unknown
            | AttemptOutcome::Cancelled => {}
        }
        let problem = if campaign.carrier_failures >= CARRIER_FAILURES_MAX {
            let status = match attempt.sip_status {
                0 => String::new(),
                status => format!(" (last SIP status: {status})"),
            };
            format!(
                "the carrier refused or failed {CARRIER_FAILURES_MAX} attempts in a row{status}; \
                 check the trunk or the SMS provider"
            )
        } else if campaign.invalid_numbers >= INVALID_NUMBERS_MAX {
            format!(
                "the carrier reported {INVALID_NUMBERS_MAX} invalid numbers in a row; check the \
                 list and the trunk's number format"
            )
        } else {
            return is_isolated;
        };
        let reason = format!("{problem}, then start the campaign again");
        let tenant = self.tenant.display_name();
        tracing::warn!(tenant, campaign = campaign.name, reason, "paused a campaign");
        self.set_state(id, CampaignState::Paused, &reason, attempt.ended_ms);
        false
    }

    /// Queues the webhook event of an ended attempt, unless it was not dialled.
    fn announce(&mut self, attempt: &Attempt) {
        let campaign = self.campaigns.current.get(&attempt.contact.0);
        let Some(campaign) = campaign.filter(|_| attempt.outcome != AttemptOutcome::NotDialled)
        else {
            return;
        };
        let time = |ms: u64| (ms != 0).then(|| time_text(ms));
        let answers: Json = serde_json::from_str(&attempt.answers).unwrap_or_else(|_| json!({}));
        self.events.push(WorkerEvent {
            event_type: WebhookEventType::CampaignAttemptEnded,
            subject: columns::call_id(attempt.id),
            at_ms: attempt.ended_ms,
            data: json!({
                "call_id": columns::call_id(attempt.id),
                "campaign": campaign.name,
                "contact_id": attempt.contact.1.to_string(),
                "number": attempt.number,
                "outcome": attempt.outcome.word(),
                "agent": attempt.agent,
                "sip_status": (attempt.sip_status != 0).then_some(attempt.sip_status),
                "dialled_at": time(attempt.dialled_ms),
                "answered_at": time(attempt.answered_ms),
                "variables": answers,
            }),
        });
    }
}

/// Returns a contact that was not dialled to its place in the list.
fn release(contact: &mut Contact, attempt: &Attempt) {
    let priority = if contact.callback_ms == 0 { contact.priority } else { CALLBACK_PRIORITY };
    let mut due_ms = if contact.callback_ms == 0 { contact.due_ms } else { contact.callback_ms };
    if LASTING_REFUSALS.contains(&attempt.reason.as_str()) {
        due_ms = due_ms.max(attempt.ended_ms.saturating_add(MINUTE_MS));
    }
    contact.schedule(priority, due_ms);
}

/// Updates a contact's counters and its next number after an attempt.
fn record_attempt(contact: &mut Contact, attempt: &Attempt, is_isolated_failure: bool) {
    let outcome = attempt.outcome;
    contact.last_attempt = attempt.id;
    let is_carrier_failure = outcome == AttemptOutcome::CarrierFailure && attempt.reason != BLOCKED;
    contact.attempts += i64::from(!is_carrier_failure);
    contact.carrier_failures += i64::from(is_isolated_failure);
    contact.agent_guaranteed |= outcome == AttemptOutcome::Abandoned;
    // A callback that was scheduled during this attempt is still owed.
    let is_given_up = contact.carrier_failures >= ISOLATED_FAILURES_MAX;
    let was_tried = !is_carrier_failure || is_given_up;
    if was_tried && contact.callback_ms <= attempt.started_ms {
        contact.callback_ms = 0;
        if matches!(outcome, AttemptOutcome::Answered | AttemptOutcome::Skipped) {
            contact.callback_agent.clear();
        }
    }
    if let Some(position) = contact.numbers.iter().position(|it| *it == attempt.number) {
        contact.invalid_numbers |= i64::from(outcome == AttemptOutcome::InvalidNumber) << position;
        let keeps_number = matches!(
            outcome,
            AttemptOutcome::Answered | AttemptOutcome::Abandoned | AttemptOutcome::Skipped
        ) || outcome == AttemptOutcome::CarrierFailure && !is_isolated_failure;
        contact.next_number = position + usize::from(!keeps_number);
    }
}
