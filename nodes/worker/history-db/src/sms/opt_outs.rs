//! Carries out opt-outs, opt-ins and requests for help, and queues their automatic replies.

use api_types::{
    sms::{RecipientError, count_segments, recipient_problem},
    v1::{DoNotCallEntry, SmsIntent, SmsMessage, SmsProvider},
};

use super::{SmsTransaction, optional_id, outbox::LIFETIME_MS};
use crate::{
    Error, Value, columns,
    do_not_call::{self, LiftOutcome, SMS_SOURCE},
    value::{DAY_MS, random_id},
    webhook_outbox::short_hash,
};

/// A later confirmation is not presumed to have consent (47 CFR 64.1200(a)(12)), so none is sent.
const CONFIRMATION_WINDOW_MS: u64 = 5 * 60_000;
/// The most automatic replies of one kind that a number gets in a day. The limit ends a loop with
/// another automatic sender.
const REPLIES_PER_DAY_MAX: i64 = 5;

/// Returns true for an automatic reply that may go to a number on the do-not-call list.
pub(super) fn passes_do_not_call(intent: &str) -> bool {
    intent == SmsIntent::OptOut.name() || intent == SmsIntent::Help.name()
}

impl SmsTransaction<'_> {
    /// Does what a new inbound message asks for. `provider` sends the automatic reply, if it is set.
    pub(super) async fn act_on_intent(
        &mut self,
        message: &SmsMessage,
        intent: SmsIntent,
        provider: Option<&SmsProvider>,
    ) -> Result<(), Error> {
        let (number, at_ms) = (message.number.as_str(), message.created_at_ms);
        let needs_reply = match intent {
            SmsIntent::OptOut => self.opt_out(number, at_ms, "", "").await?,
            SmsIntent::OptIn => {
                let tenant = self.scope.tenant.as_ref();
                let outcome = do_not_call::lift_sms_opt_out(&mut self.tx, tenant, number, at_ms);
                outcome.await? == LiftOutcome::Lifted
            }
            SmsIntent::Help => true,
            SmsIntent::PossibleOptOut | SmsIntent::Unspecified => false,
        };
        match provider.filter(|_| needs_reply) {
            Some(provider) => self.queue_reply(message, intent, provider).await,
            None => Ok(()),
        }
    }

    /// Puts a number on the do-not-call list, which also settles its entries in the review list.
    /// Returns true if the number was not listed before.
    pub(super) async fn opt_out(
        &mut self,
        number: &str,
        at_ms: u64,
        reason: &str,
        user: &str,
    ) -> Result<bool, Error> {
        let tenant = self.scope.tenant.as_ref();
        let was_listed = do_not_call::contains(&mut self.tx, tenant, number).await?;
        let entry = DoNotCallEntry {
            number: number.to_owned(),
            source: SMS_SOURCE.to_owned(),
            reason: reason.to_owned(),
            added_by: user.to_owned(),
            added_at_ms: at_ms,
        };
        let added = do_not_call::add(&mut self.tx, tenant, &[entry]).await?;

        if self.tx.has_journal_tables() {
            let sql = "UPDATE sms_messages SET review = 'opted-out', reviewed_by = $3
                WHERE tenant = $1 AND number = $2 AND review = 'pending'";
            let params = [self.tenant(), columns::name(number), columns::name(user)];
            self.tx.execute(sql, &params).await?;
        }
        Ok(added > 0 && !was_listed)
    }

    /// Ends a message that its provider has refused or not delivered, in `state`. If the error says
    /// that the recipient has opted out, the message is blocked instead and the number is listed.
    pub(super) async fn end_with_error(
        &mut self,
        position: i64,
        state: &str,
        error: &str,
    ) -> Result<(), Error> {
        if RecipientError::of(error) != Some(RecipientError::OptedOut) {
            return self.set_state(position, state, error).await;
        }
        self.set_state(position, "blocked", error).await?;

        let sql = "SELECT number FROM sms_messages WHERE position = $1";
        let number: Option<String> = self.tx.fetch_one(sql, &[position.into()]).await?;
        let reason = "the SMS provider reported an opt-out";
        self.opt_out(&number.unwrap_or_default(), self.now_ms, reason, "").await.map(drop)
    }

    /// Queues the provider's reply to an intent, if it has one and the reply is still in time.
    pub(super) async fn queue_reply(
        &mut self,
        message: &SmsMessage,
        intent: SmsIntent,
        provider: &SmsProvider,
    ) -> Result<(), Error> {
        let (text, lifetime_ms) = match intent {
            SmsIntent::OptOut => (&provider.opt_out_reply, CONFIRMATION_WINDOW_MS),
            SmsIntent::OptIn => (&provider.opt_in_reply, LIFETIME_MS),
            SmsIntent::Help => (&provider.help_reply, LIFETIME_MS),
            SmsIntent::PossibleOptOut | SmsIntent::Unspecified => return Ok(()),
        };
        let expires_ms = message.created_at_ms + lifetime_ms;
        let is_possible = !text.is_empty()
            && expires_ms > self.now_ms
            && recipient_problem(&message.number).is_none()
            && self.tx.has_journal_tables();
        let Some(segments) = count_segments(text).ok().filter(|_| is_possible) else {
            return Ok(());
        };

        let sql = "SELECT COUNT(*) FROM sms_messages WHERE tenant = $1 AND number = $2
            AND direction = 'outbound' AND intent = $3 AND created_at > $4";
        let day_ago = Value::Time(self.now_ms.saturating_sub(DAY_MS));
        let params = [self.tenant(), columns::name(&message.number), intent.name().into(), day_ago];
        let recent: i64 = self.tx.fetch_one(sql, &params).await?;
        if recent >= REPLIES_PER_DAY_MAX {
            return Ok(());
        }

        let row = vec![
            ("tenant", self.tenant()),
            ("message_id", columns::call_id(random_id()?).into()),
            ("direction", "outbound".into()),
            ("state", "queued".into()),
            ("intent", intent.name().into()),
            ("number", columns::name(&message.number)),
            ("local_number", columns::name(&provider.sender)),
            ("text", columns::text(text)),
            ("provider", columns::name(&provider.name)),
            ("segments", i64::from(segments).into()),
            ("call_id", optional_id(message.call_id)),
            ("request_key", short_hash(&format!("reply/{}", message.id)).into()),
            ("created_at", Value::Time(self.now_ms)),
            ("updated_at", Value::Time(self.now_ms)),
            // The reply goes ahead of every message that is waiting.
            ("due_at", Value::Time(self.now_ms.saturating_sub(LIFETIME_MS))),
            ("expires_at", Value::Time(expires_ms)),
        ];
        self.insert_row(row).await.map(drop)
    }
}
