//! Sends voicemails by e-mail: schedules the delivery attempts for each recipient and records their
//! results.
//!
//! The Raft leader's node does the sending. After a leader change, an attempt in progress is
//! retried only once it has timed out, because the previous leader may still report its result.

use cluster_version::Feature;
use core_types::v1::{
    ExternalServiceRequest, MailRecord, MailState, Mailbox, ReportEmailResult, VoicemailEmailOrder,
    VoicemailEmailStatus, VoicemailState,
};

use super::{HasVoicemail, set_voicemail_timer, write_voicemail_record};
use crate::business_hours::offset;
use crate::caller_details;
use crate::caller_id_lookup::CALLER_NAME;
use crate::commands::{CommandAccepted, CommandReply, stale, wrong_state};
use crate::config_document::{agent, queue};
use crate::context::Context;
use crate::slab_table::CallKey;
use crate::state_machine_output::RecordKind;
use crate::tenant_limits::{
    EMAIL_ATTEMPT_MS, EMAIL_ERROR_CHARS_MAX, EMAIL_RETRY_PERIOD_MS, email_backoff_ms,
};

/// Marks the recipient that is an inbox, which gets its voicemails with the retries of an e-mail.
const INBOX_PREFIX: &str = "inbox ";

/// Returns one pending e-mail for each recipient of the mailbox.
pub(super) fn emails_for(cx: &Context, mailbox: &Mailbox) -> Vec<VoicemailEmailStatus> {
    if !Feature::VoicemailEmail.is_enabled(cx.cluster_version) {
        return Vec::new();
    }

    let to = match mailbox.agent.as_str() {
        "" => cx.document("Queue", &mailbox.queue).and_then(queue).map(|queue| &queue.mail_to),
        name => cx.document("Agent", name).and_then(agent).map(|agent| &agent.mail_to),
    };
    let state = MailState::Waiting.into();
    let due_ms = cx.now;
    let email = |to: &String| VoicemailEmailStatus {
        to: to.clone(),
        state,
        due_ms,
        ..VoicemailEmailStatus::default()
    };
    let owner = cx.document("Queue", &mailbox.queue).and_then(queue);
    let inbox = owner.map(|it| &it.voicemail_inbox).filter(|it| !it.is_empty());
    let inbox = inbox.map(|name| format!("{INBOX_PREFIX}{name}"));
    to.into_iter().flatten().chain(&inbox).map(email).collect()
}

/// Returns the name that a voicemail e-mail shows for a known caller, or an empty string. The
/// SIP display name is not used, because callers can choose it freely.
pub(super) fn voicemail_caller_name(cx: &Context, key: CallKey) -> String {
    let name = caller_details::variable_value(cx, &cx.calls[key], CALLER_NAME);
    let name = name.filter(|_| Feature::VoicemailCallerName.is_enabled(cx.cluster_version));
    name.unwrap_or_default().to_owned()
}

/// Queues the e-mails that were refused or given up again, with a new retry period. The
/// voicemail ID 0 selects all voicemails.
pub(crate) fn resend_emails(
    cx: &mut Context<impl HasVoicemail>,
    voicemail_id: u64,
) -> CommandReply {
    let ids = if voicemail_id == 0 { 0..=u64::MAX } else { voicemail_id..=voicemail_id };
    let mut failed = Vec::new();
    for (id, voicemail) in cx.parts.voicemail().rows().range(ids) {
        let emails = voicemail.emails.iter().enumerate();
        let emails = emails.filter(|(_, email)| email.state().is_failed());
        failed.extend(emails.map(|(index, _)| (*id, index)));
    }
    if failed.is_empty() {
        return wrong_state("there is no e-mail to resend: none was refused or given up");
    }
    let now = cx.now;
    for (id, index) in failed {
        cx.parts.voicemail_mut().update_email(id, index, |email| {
            email.set_state(MailState::Waiting);
            (email.tries, email.due_ms, email.resent_ms) = (0, now, now);
        });
    }
    send_emails(cx);
    set_voicemail_timer(cx);
    Ok(CommandAccepted)
}

/// Reschedules the attempts that have timed out and starts those that are due.
pub(super) fn send_emails(cx: &mut Context<impl HasVoicemail>) {
    let now = cx.now;
    while let Some((id, index)) = cx.parts.voicemail().timed_out_email(now) {
        retry_email_later(cx, id, index, "no node has told what came of it");
    }
    while let Some((due, id, index)) =
        cx.parts.voicemail().next_email(cx.limits.emails_in_flight_max)
        && due <= now
    {
        cx.last_request_id += 1;
        let request_id = cx.last_request_id;
        cx.parts.voicemail_mut().update_email(id, index, |email| {
            (email.ask, email.tries, email.due_ms) =
                (request_id, email.tries.saturating_add(1), now + EMAIL_ATTEMPT_MS);
        });
        cx.out.requests.extend(email_request(cx, id, index));
    }
}

fn email_request(
    cx: &Context<impl HasVoicemail>,
    id: u64,
    index: usize,
) -> Option<ExternalServiceRequest> {
    let voicemail = cx.parts.voicemail().rows().get(&id)?;
    let email = voicemail.emails.get(index)?;
    let payload = VoicemailEmailOrder {
        message: id,
        to: email.to.clone(),
        agent: voicemail.mailbox.agent.clone(),
        left_ms: voicemail.left_at,
        offset_seconds: offset(cx.zone.as_ref(), (voicemail.left_at / 1_000) as i64) as i32,
        zone: cx.zone.as_ref().map(|zone| zone.name.clone()).unwrap_or_default(),
        length_ms: voicemail.length_ms,
        language: cx.centre.language.clone(),
        sounds: voicemail.audio_files.clone(),
        caller_name: voicemail.caller_name.clone(),
        call_language: voicemail.language.clone(),
        inbox: email.to.strip_prefix(INBOX_PREFIX).unwrap_or_default().to_owned(),
    };
    Some(ExternalServiceRequest {
        ask: email.ask,
        call: voicemail.call,
        queue: voicemail.mailbox.queue.clone(),
        caller: voicemail.caller.to_string(),
        deadline_ms: EMAIL_ATTEMPT_MS as u32,
        mail: Some(payload),
        ..ExternalServiceRequest::default()
    })
}

pub(crate) fn handle_email_result(
    cx: &mut Context<impl HasVoicemail>,
    payload: &ReportEmailResult,
) -> CommandReply {
    let emails =
        cx.parts.voicemail().rows().get(&payload.message).map(|voicemail| &voicemail.emails);
    let found = emails
        .and_then(|emails| emails.iter().enumerate().find(|(_, email)| email.to == payload.to));
    let Some((index, email)) = found.filter(|(_, email)| email.state() == MailState::Waiting)
    else {
        return wrong_state(
            "cannot save the delivery status: this voicemail e-mail is not waiting to be sent",
        );
    };
    // Reject the result of an earlier delivery attempt, unless that attempt succeeded.
    // Accepting a late success prevents the e-mail from being sent twice.
    if email.ask != payload.ask && payload.state() != MailState::Sent {
        return stale(
            "the e-mail delivery status was ignored because it belongs to a different delivery attempt",
        );
    }
    match payload.state() {
        MailState::Waiting => retry_email_later(cx, payload.message, index, &payload.why),
        state => finish_email(cx, payload.message, index, state, &payload.why),
    }

    // The conversation is now the work, so the mailbox must not ask for it too.
    let is_new = cx.parts.voicemail().rows()[&payload.message].state == VoicemailState::New;
    if is_new && payload.state() == MailState::Sent && payload.to.starts_with(INBOX_PREFIX) {
        let done = cx.parts.voicemail_mut().change_state(
            payload.message,
            VoicemailState::Done,
            String::new(),
        );
        done?.iter().for_each(|it| write_voicemail_record(cx, payload.message, it, &payload.to));
    }
    send_emails(cx);
    set_voicemail_timer(cx);
    Ok(CommandAccepted)
}

/// Schedules another delivery attempt, or gives up if the retry period is over.
fn retry_email_later(cx: &mut Context<impl HasVoicemail>, id: u64, index: usize, error: &str) {
    let Some(voicemail) = cx.parts.voicemail().rows().get(&id) else { return };
    let Some(email) = voicemail.emails.get(index) else { return };
    let due_ms = cx.now + email_backoff_ms(email.tries);
    if due_ms > voicemail.left_at.max(email.resent_ms) + EMAIL_RETRY_PERIOD_MS {
        return finish_email(cx, id, index, MailState::GivenUp, error);
    }
    cx.parts.voicemail_mut().update_email(id, index, |email| {
        (email.ask, email.due_ms, email.why) = (0, due_ms, sanitise_email_error(error))
    });
}

fn finish_email(
    cx: &mut Context<impl HasVoicemail>,
    id: u64,
    index: usize,
    state: MailState,
    error: &str,
) {
    let error = if state == MailState::Sent { String::new() } else { sanitise_email_error(error) };
    cx.parts.voicemail_mut().update_email(id, index, |email| {
        (email.ask, email.due_ms, email.state, email.why) = (0, 0, state.into(), error);
    });
    let voicemail = &cx.parts.voicemail().rows()[&id];
    let VoicemailEmailStatus { to, state, tries, why: error, .. } = voicemail.emails[index].clone();
    cx.write_record(RecordKind::Mail(MailRecord {
        message: id,
        call: voicemail.call,
        to,
        state,
        tries,
        why: error,
    }));
}

/// Postpones the timeout of every e-mail that is being sent by `ms`, the length of a period
/// without a Raft leader.
pub(crate) fn extend_email_deadlines(cx: &mut Context<impl HasVoicemail>, ms: u64) {
    cx.parts.voicemail_mut().extend_email_attempts(ms);
    set_voicemail_timer(cx);
}

/// Truncates a delivery error and removes its control characters, because the text comes from
/// external servers.
#[must_use]
pub fn sanitise_email_error(error: &str) -> String {
    error.chars().filter(|character| !character.is_control()).take(EMAIL_ERROR_CHARS_MAX).collect()
}
