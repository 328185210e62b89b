//! Sends an inbox's replies, each at most once.
//!
//! A reply is claimed only when the server has accepted the login, and the claim is journalled before
//! the reply is submitted. It returns to the queue only if the server has certainly not accepted it.

use std::time::Duration;

use history_db::conversations::ClaimedReply;
use mail::{Attachment, Quote, Reply, Topic};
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
/// How long an unused session stays open. Providers limit the number of logins.
const SESSION_IDLE_MAX: Duration = Duration::from_secs(240);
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
    /// The open session, and when it has last sent a reply.
    session: Option<(SmtpSession, Instant)>,
}

impl ReplySender {
    /// Sends the due replies or waits for one, until the task's deadline.
    pub(super) async fn step(&mut self, mailbox: &mut Mailbox<'_>) -> Result<(), MailboxError> {
        let tenant = mailbox.tenant;
        let inbox = mailbox.operation.inbox.clone();
        if let Some((session, _)) = self.session.take_if(|(_, at)| at.elapsed() > SESSION_IDLE_MAX)
        {
            session.quit().await;
        }
        let is_checked = self.checked_at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL);
        while is_checked && !mailbox.store.has_due_replies(tenant, &inbox).await? {
            sleep(POLL_INTERVAL).await;
            if Instant::now() >= mailbox.deadline {
                return Ok(());
            }
        }

        let mut session = Box::pin(self.session(mailbox)).await?;
        mailbox.result.is_working = true;
        let mut is_sent = None;
        // One claim at a time leaves at most one outcome unknown if the worker dies.
        while let Some(claimed) = mailbox.store.claim_replies(tenant, &inbox, 1).await?.pop() {
            is_sent = Some(Box::pin(send(mailbox, &mut session, claimed)).await?);
            if is_sent == Some(false) || Instant::now() >= mailbox.deadline {
                break;
            }
        }

        match is_sent {
            Some(true) => self.session = Some((session, Instant::now())),
            Some(false) => session.quit().await,
            None => {
                session.quit().await;
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Returns the open session if the server still has it, and otherwise logs in.
    async fn session(&mut self, mailbox: &Mailbox<'_>) -> Result<SmtpSession, String> {
        self.checked_at = None;
        let mut kept = self.session.take().map(|(session, _)| session);
        if let Some(session) = &mut kept
            && !session.is_alive().await
        {
            kept = None;
        }
        let session = match kept {
            Some(session) => session,
            None => SmtpSession::open(mailbox).await?,
        };
        self.checked_at = Some(Instant::now());
        Ok(session)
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
        SubmitOutcome::Sent(server_id) => {
            let state = State::Sent.into();
            return (DeliveryChange { state, server_id, ..DeliveryChange::default() }, "sent");
        }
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
    let ClaimedReply { conversation, mut reply, id_left, earlier, forwarded } = claimed;
    let customer = conversation.customer.unwrap_or_default();
    let EmailDetails { mut to, cc, .. } = reply.email.take().unwrap_or_default();
    if to.is_empty() {
        to.push(customer.address.clone());
    }
    let is_automatic = reply.kind() == Kind::AutoReply;
    let signature = signature(settings, &reply);
    let topic = match reply.kind() {
        Kind::Forward if forwarded.is_some() => Topic::Forward,
        _ if reply.number == 1 => Topic::New,
        _ => Topic::Answer,
    };

    // What a third party has written must not reach the customer in a quotation.
    let mut received = earlier.into_iter().filter(|message| message.kind() == Kind::Customer);
    let from = received.clone().rev().find_map(|message| written_to(settings, &message));
    let may_quote = |message: &ConversationMessage| {
        let Some(email) = &message.email else { return false };
        let writers = [&email.from, &email.reply_to];
        let has_seen = |it| writers.contains(&it) || email.to.contains(it) || email.cc.contains(it);
        let mut recipients = to.iter().chain(&cc);
        recipients.clone().any(|it| writers.contains(&it))
            && (writers.contains(&&customer.address) || recipients.all(has_seen))
    };
    let quoted = forwarded.or_else(|| received.rfind(may_quote)).unwrap_or_default();
    let mut email = quoted.email.unwrap_or_default();
    email.references.push(email.message_id);

    let mut text = quoted.text;
    if topic == Topic::Forward {
        text = format!("{text}\n\n{}", email.quoted_text).trim().to_owned();
        reply.attachments.extend(quoted.attachments);
    }
    let author = [email.reply_to, email.from].into_iter().find(|it| !it.is_empty());
    let author = author.unwrap_or_else(|| settings.address.clone());
    let attachments = reply.attachments.into_iter().map(|file| Attachment {
        name: file.name,
        content_type: file.content_type,
        content_id: String::new(),
        data: file.data,
    });
    Reply {
        id_left,
        from: from.unwrap_or_else(|| settings.address.clone()),
        from_name: settings.sender_name.clone(),
        to_name: if to[0] == customer.address { customer.name } else { String::new() },
        to,
        cc,
        subject: if email.subject.is_empty() { conversation.subject } else { email.subject },
        topic,
        references: email.references,
        text: reply.text,
        signature,
        // An acknowledgement quotes nothing, because its recipient's address may be forged.
        quote: (!is_automatic).then_some(Quote { from: author, at_ms: quoted.sent_ms, text }),
        attachments: attachments.collect(),
        is_automatic,
    }
}

/// Returns the mailbox's address to which an e-mail was sent, if it names one.
fn written_to(settings: &EmailSettings, message: &ConversationMessage) -> Option<String> {
    let email = message.email.as_ref()?;
    let own = || [&settings.address].into_iter().chain(&settings.aliases);
    let mut recipients = email.to.iter().chain(&email.cc);
    recipients.find_map(|it| own().find(|own| own.eq_ignore_ascii_case(it)).cloned())
}

/// Returns the signature of a reply. An acknowledgement has none.
pub(super) fn signature(settings: &EmailSettings, reply: &ConversationMessage) -> String {
    match reply.kind() {
        // An API client has no display name, and neither has an agent without a title.
        Kind::Reply | Kind::Forward if reply.author_title.is_empty() => {
            let lines = settings.signature.lines().filter_map(|line| {
                let Some((before, after)) = line.split_once(AGENT_PLACEHOLDER) else {
                    return Some(line.to_owned());
                };
                let rest = format!("{before}{after}").replace(AGENT_PLACEHOLDER, "");
                Some(rest.trim_matches([' ', ',', '|']).to_owned()).filter(|rest| !rest.is_empty())
            });
            lines.collect::<Vec<_>>().join("\n")
        }
        Kind::Reply | Kind::Forward => {
            settings.signature.replace(AGENT_PLACEHOLDER, &reply.author_title)
        }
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
