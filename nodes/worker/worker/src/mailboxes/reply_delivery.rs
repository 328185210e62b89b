//! Sends an inbox's replies, each at most once.
//!
//! A reply is claimed only when the server has accepted the login, and the claim is journalled before
//! the reply is submitted. It returns to the queue only if the server has certainly not accepted it.

use std::time::Duration;

use history_db::conversations::ClaimedReply;
use mail::{Attachment, Quote, Reply};
use proto::v1::{
    ConversationMessage, ConversationMessageKind as Kind, DeliveryChange, EmailDetails,
    EmailSettings, MessageDeliveryState as State,
};
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};

use super::{
    Mailbox, MailboxError,
    import_cursor::DAY_MS,
    smtp_session::{SmtpSession, SubmitOutcome},
};
use crate::history_tasks::now_ms;

/// How often the database is asked for due replies.
const POLL_INTERVAL: Duration = Duration::from_millis(400);
/// How often the login is tried while there is nothing to send, so that an expired password shows.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// The range of the pause before a deferred reply is tried again.
const RETRY_MIN_MS: u64 = 2_000;
const RETRY_MAX_MS: u64 = 900_000;
/// The age at which a deferred reply fails.
const AGE_MAX_MS: u64 = 3 * DAY_MS;
/// How often a worker tries to store an outcome, which would otherwise become unknown.
const FINISH_ATTEMPTS: u32 = 20;
/// The placeholder for the agent's display name in a signature.
const AGENT_PLACEHOLDER: &str = "{agent}";

/// The delivery of one inbox's replies.
#[derive(Default)]
pub(super) struct ReplySender {
    /// When the login has last worked.
    checked_at: Option<Instant>,
}

impl ReplySender {
    /// Sends the due replies or waits for one, until the task's deadline.
    pub(super) async fn step(&mut self, mailbox: &mut Mailbox<'_>) -> Result<(), MailboxError> {
        let tenant = mailbox.tenant;
        let inbox = mailbox.operation.inbox.clone();
        let is_checked = self.checked_at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL);
        while is_checked && !mailbox.store.has_due_replies(tenant, &inbox).await? {
            sleep(POLL_INTERVAL).await;
            if Instant::now() >= mailbox.deadline {
                return Ok(());
            }
        }

        self.checked_at = None;
        let mut session = SmtpSession::open(mailbox).await?;
        self.checked_at = Some(Instant::now());
        mailbox.result.is_working = true;
        let mut is_idle = true;
        // One claim at a time leaves at most one outcome unknown if the worker dies.
        while let Some(claimed) = mailbox.store.claim_replies(tenant, &inbox, 1).await?.pop() {
            is_idle = false;
            let is_sent = Box::pin(send(mailbox, &mut session, claimed)).await?;
            if !is_sent || Instant::now() >= mailbox.deadline {
                break;
            }
        }
        session.quit().await;
        if is_idle {
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

/// Submits a reply, stores its outcome, and returns whether it was sent.
async fn send(
    mailbox: &mut Mailbox<'_>,
    session: &mut SmtpSession,
    claimed: ClaimedReply,
) -> Result<bool, MailboxError> {
    let (conversation, number, stored_ms) =
        (claimed.conversation.id, claimed.reply.number, claimed.reply.sent_ms);
    let reply = to_reply(&mailbox.settings, claimed);
    let outcome = match spawn_blocking(move || reply.compose()).await {
        Ok(Ok(email)) => Box::pin(session.submit(email)).await,
        Ok(Err(error)) => SubmitOutcome::Failed(error.to_string()),
        Err(_) => SubmitOutcome::Deferred("the worker is stopping".to_owned()),
    };
    if let SubmitOutcome::SenderRefused(code, _) = &outcome {
        mailbox.result.error = format!(
            "the SMTP server refused the sender or relaying with {code}; the reply shows its reason"
        );
    }

    let (change, label) = delivery_change(outcome, stored_ms, now_ms());
    let change = DeliveryChange { conversation, number, ..change };
    mailbox.count(label);
    let mut attempts = 1;
    while let Err(error) = mailbox.store.finish_reply(mailbox.tenant, change.clone()).await {
        if attempts == FINISH_ATTEMPTS {
            return Err(error.into());
        }
        attempts += 1;
        sleep(Duration::from_secs(1)).await;
    }
    Ok(change.state() == State::Sent)
}

/// Returns a reply's new state, and the outcome's label in the metrics.
fn delivery_change(
    outcome: SubmitOutcome,
    stored_ms: u64,
    now_ms: u64,
) -> (DeliveryChange, &'static str) {
    let age_ms = now_ms.saturating_sub(stored_ms);
    let (state, label, error) = match outcome {
        SubmitOutcome::Sent => (State::Sent, "sent", String::new()),
        SubmitOutcome::Unknown(error) => (State::Unknown, "unknown", error),
        SubmitOutcome::Deferred(error) | SubmitOutcome::SenderRefused(_, error)
            if age_ms < AGE_MAX_MS =>
        {
            (State::Queued, "deferred", error)
        }
        SubmitOutcome::Deferred(error)
        | SubmitOutcome::SenderRefused(_, error)
        | SubmitOutcome::Failed(error) => (State::Failed, "failed", error),
    };
    let pause_ms = (age_ms / 2).clamp(RETRY_MIN_MS, RETRY_MAX_MS);
    let retry_at_ms = if state == State::Queued { now_ms + pause_ms } else { 0 };
    (DeliveryChange { state: state.into(), error, retry_at_ms, ..DeliveryChange::default() }, label)
}

fn to_reply(settings: &EmailSettings, claimed: ClaimedReply) -> Reply {
    let ClaimedReply { conversation, reply, id_left, earlier } = claimed;
    let customer = conversation.customer.unwrap_or_default();
    let answered =
        earlier.into_iter().rfind(|message| message.kind() == Kind::Customer).unwrap_or_default();
    let EmailDetails { mut references, message_id, subject, .. } =
        answered.email.unwrap_or_default();
    references.push(message_id);

    // An acknowledgement quotes nothing, because its recipient's address may be forged.
    let is_automatic = reply.kind() == Kind::AutoReply;
    let signature = signature(settings, &reply);
    let attachments = reply.attachments.into_iter().map(|file| Attachment {
        name: file.name,
        content_type: file.content_type,
        content_id: String::new(),
        data: file.data,
    });
    Reply {
        id_left,
        from: settings.address.clone(),
        from_name: settings.sender_name.clone(),
        to: customer.address,
        to_name: customer.name,
        subject: if subject.is_empty() { conversation.subject } else { subject },
        references,
        text: reply.text,
        signature,
        quote: (!is_automatic).then_some(Quote { at_ms: answered.sent_ms, text: answered.text }),
        attachments: attachments.collect(),
        is_automatic,
    }
}

/// Returns the signature of a reply. An acknowledgement has none.
pub(super) fn signature(settings: &EmailSettings, reply: &ConversationMessage) -> String {
    match reply.kind() {
        // An API client has no display name, and neither has an agent without a title.
        Kind::Reply if reply.author_title.is_empty() => {
            let lines = settings.signature.lines().filter_map(|line| {
                let Some((before, after)) = line.split_once(AGENT_PLACEHOLDER) else {
                    return Some(line.to_owned());
                };
                let rest = format!("{before}{after}").replace(AGENT_PLACEHOLDER, "");
                Some(rest.trim_matches([' ', ',', '|']).to_owned()).filter(|rest| !rest.is_empty())
            });
            lines.collect::<Vec<_>>().join("\n")
        }
        Kind::Reply => settings.signature.replace(AGENT_PLACEHOLDER, &reply.author_title),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signature_has_no_gap_if_the_author_has_no_display_name() {
        let settings = EmailSettings {
            signature: "Regards\n{agent}\n{agent}, Example".into(),
            ..Default::default()
        };
        let reply = ConversationMessage { kind: Kind::Reply.into(), ..Default::default() };
        assert_eq!(signature(&settings, &reply), "Regards\nExample");
    }

    #[test]
    fn deferred_reply_is_retried_ever_more_slowly_for_three_days() {
        let change =
            |age_ms| delivery_change(SubmitOutcome::Deferred("451 later".into()), 0, age_ms).0;
        for (age_ms, pause_ms) in [(0, 2_000), (60_000, 30_000), (DAY_MS, 900_000)] {
            assert_eq!(
                (change(age_ms).state(), change(age_ms).retry_at_ms),
                (State::Queued, age_ms + pause_ms)
            );
        }
        assert_eq!(change(AGE_MAX_MS).state(), State::Failed);
    }
}
