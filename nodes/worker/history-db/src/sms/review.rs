//! Stores a user's decision about a reply that may be an opt-out.

use api_types::v1::{SmsIntent, SmsMessage, SmsReview};

use super::{SmsScope, SmsTransaction};
use crate::{Database, Error, Value, columns};

impl Database {
    /// Decides about an inbound message, and returns it if it exists. The inner error says why the
    /// decision is refused. Repeating a decision is harmless.
    #[async_macros::boxed]
    pub async fn review_sms(
        &self,
        scope: &SmsScope,
        review: &SmsReview,
        now_ms: u64,
    ) -> Result<Result<Option<SmsMessage>, String>, Error> {
        let mut sms = SmsTransaction::begin(self, scope, now_ms).await?;
        let result = Box::pin(sms.review(review)).await?;
        sms.commit().await.map(|()| result)
    }
}

impl SmsTransaction<'_> {
    async fn review(
        &mut self,
        review: &SmsReview,
    ) -> Result<Result<Option<SmsMessage>, String>, Error> {
        if !self.tx.has_journal_tables() {
            return Ok(Err("the review list needs `cordctl upgrade finish`".to_owned()));
        }
        let selected = self.columns();
        let key = [self.tenant(), columns::call_id(review.id).into()];
        let sql =
            format!("SELECT {selected} FROM sms_messages WHERE tenant = $1 AND message_id = $2");
        let Some(message) = self.tx.fetch_optional::<SmsMessage>(&sql, &key).await? else {
            return Ok(Ok(None));
        };
        if let Some(problem) = problem(&message, review) {
            return Ok(Err(problem.to_owned()));
        }

        if review.is_opt_out {
            let is_new = self.opt_out(&message.number, self.now_ms, "", &review.user).await?;
            let provider = review.providers.iter().find(|it| it.name == message.provider);
            if let Some(provider) = provider.filter(|_| is_new) {
                self.queue_reply(&message, SmsIntent::OptOut, provider).await?;
            }
        }

        // `due_at` makes the next poll revoke the number's dial permits.
        let (state, decision) =
            if review.is_opt_out { ("opt-out", "opted-out") } else { ("received", "dismissed") };
        let sql = format!(
            "UPDATE sms_messages
             SET state = $3, review = $4, reviewed_by = $5, updated_at = $6, due_at = $6
             WHERE tenant = $1 AND message_id = $2 RETURNING {selected}"
        );
        let values =
            [state.into(), decision.into(), columns::name(&review.user), Value::Time(self.now_ms)];
        let params = [key.as_slice(), &values].concat();
        let reviewed: Option<SmsMessage> = self.tx.fetch_optional(&sql, &params).await?;
        self.changed.extend(reviewed.clone().filter(|it| it.state != message.state));
        Ok(Ok(reviewed))
    }
}

/// Returns why a decision does not fit a message. Any reply can be an opt-out, because a user may
/// understand what the classification has missed.
fn problem(message: &SmsMessage, review: &SmsReview) -> Option<&'static str> {
    if message.direction != "inbound" {
        Some("only an inbound message can be reviewed")
    } else if review.is_opt_out {
        message.number.is_empty().then_some("the sender's number has been erased")
    } else if message.state == "opt-out" || message.review == "opted-out" {
        Some("the sender has opted out; to undo that, remove the number from the do-not-call list")
    } else {
        message.review.is_empty().then_some("the message is not on the review list")
    }
}
