//! The transactions of a session, which is the one worker task that may use a provider.

use std::collections::HashMap;

use api_types::sms::RecipientError;
use api_types::v1::ContactPurpose;

use super::{
    SmsScope, SmsTransaction, conversations::IS_NEXT_IN_CONVERSATION, opt_outs::passes_do_not_call,
    receipts::normalise_id, replay,
};
use crate::{
    Database, Error, Value, columns,
    do_not_call::{campaign_contacts::messages_to_listed_contacts, scopes},
};

/// How long a session keeps its provider without renewing its lease.
pub(super) const LEASE_MS: u64 = 15_000;
/// How long a message waits after its provider has certainly not accepted it.
const RETRY_DELAY_MS: u64 = 2_000;
pub(super) const EXPIRED: &str = "the message could not be sent in time";

/// Identifies a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// The provider's name.
    pub provider: String,
    /// The revision of the settings with which the session started.
    pub revision: u64,
    pub(super) id: i64,
}

/// What a message is for: `reply`, `service`, or NULL for marketing.
const PURPOSE: &str = "CASE WHEN conversation_id IS NULL THEN purpose ELSE 'reply' END";

/// The state of a session's connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SessionState {
    /// The first connection is being opened.
    Connecting,
    /// The provider accepts messages.
    Ready,
    /// The provider cannot be used, for this reason.
    Failing(String),
}

sql_row! {
    /// A message that is marked as `sending`.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ClaimedSms {
        /// Identifies the message in [`SessionUpdate::outcomes`]. It increases with each message.
        pub position: i64,
        /// The message's public ID in hex.
        pub id: String = "message_id",
        /// The recipient in E.164 format.
        pub number: String as OrDefault,
        /// For an agent's reply, the number to which the customer wrote.
        pub local_number: String as OrDefault,
        /// The text.
        pub text: String as OrDefault,
        /// The number of segments.
        pub segments: u32,
        /// The ID of the call that the message was sent for, or 0.
        pub call_id: u64 as OrDefault<Hex>,
        /// The campaign that sends the message, if any.
        pub campaign: String as OrDefault,
    }
}

/// What became of a claimed message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SubmitOutcome {
    /// The provider accepted the whole message, and returned these IDs.
    Sent(Vec<String>),
    /// The provider certainly accepted nothing, and may accept the message later.
    Retry(String),
    /// The provider refused the message. The error may end with a [`RecipientError`].
    Failed(String),
    /// The provider may have accepted the message or a part of it.
    Unknown(String),
}

/// What a session reports and asks for in one transaction.
#[derive(Debug, Clone, Copy)]
pub struct SessionUpdate<'a> {
    /// The state of the connection.
    pub state: &'a SessionState,
    /// The outcomes by position. Reporting one again changes nothing.
    pub outcomes: &'a [(i64, SubmitOutcome)],
    /// The maximum number of messages to claim.
    pub claim_max: usize,
}

sql_row! {
    struct DueSms {
        message: ClaimedSms,
        expires_ms: u64 as OrDefault<Time> = "expires_at",
        intent: String as OrDefault = COMPUTED,
        purpose: String as OrDefault = COMPUTED,
    }

    struct WantedSession {
        revision: u64 as Wrapping,
        wanted_until_ms: u64 as Time = "wanted_until",
    }

    struct Submission { state: String, is_erased: bool = "text IS NULL" }
}

impl Database {
    /// Returns true if a provider has a message to send now. It takes no lock.
    #[async_macros::boxed]
    pub async fn has_due_sms(
        &self,
        scope: &SmsScope,
        provider: &str,
        now_ms: u64,
    ) -> Result<bool, Error> {
        let sql = "SELECT 1 FROM sms_messages
            WHERE tenant = $1 AND state = 'queued' AND provider = $2 AND due_at <= $3 LIMIT 1";
        let params = [scope.tenant.as_ref().into(), provider.into(), Value::Time(now_ms)];
        Ok(!self.fetch_status::<i64>(sql, &params).await?.is_empty())
    }

    /// Records outcomes, renews the session's lease and claims messages. Returns `None` if the session
    /// must end, because it has been replaced or its settings are no longer wanted.
    #[async_macros::boxed]
    pub async fn update_sms_session(
        &self,
        scope: &SmsScope,
        session: &Session,
        update: SessionUpdate<'_>,
        now_ms: u64,
    ) -> Result<Option<Vec<ClaimedSms>>, Error> {
        let has_opt_out = update.outcomes.iter().any(|(_, outcome)| {
            matches!(outcome, SubmitOutcome::Failed(error)
                if RecipientError::of(error) == Some(RecipientError::OptedOut))
        });
        let mut sms = match update.claim_max {
            0 if !has_opt_out => SmsTransaction::begin_unchecked(self, scope, now_ms).await?,
            // A stopping worker cannot reach the journal. The provider still has the opt-out then.
            0 => match SmsTransaction::begin(self, scope, now_ms).await {
                Err(Error::Journal(_)) => {
                    SmsTransaction::begin_unchecked(self, scope, now_ms).await?
                }
                sms => sms?,
            },
            _ => SmsTransaction::begin(self, scope, now_ms).await?,
        };
        for (position, outcome) in update.outcomes {
            sms.record_outcome(session, *position, outcome).await?;
        }
        let claimed = match sms.renew(session, update.state).await? {
            true => Some(sms.claim(session, update.claim_max).await?),
            false => None,
        };
        sms.commit().await.map(|()| claimed)
    }

    /// Releases a session's lease, so that its successor can start at once.
    #[async_macros::boxed]
    pub async fn end_sms_session(&self, scope: &SmsScope, session: &Session) -> Result<(), Error> {
        let mut tx = SmsTransaction::begin_unchecked(self, scope, 0).await?.tx;
        let sql = "UPDATE sms_sessions SET leased_until = $3 WHERE tenant = $1 AND session_id = $2";
        tx.execute(sql, &[scope.tenant.as_ref().into(), session.id.into(), Value::Time(0)]).await?;
        tx.commit().await
    }
}

impl SmsTransaction<'_> {
    /// Renews a lease, and returns whether the session is still wanted.
    async fn renew(&mut self, session: &Session, state: &SessionState) -> Result<bool, Error> {
        let (state, error) = match state {
            SessionState::Connecting => ("connecting", ""),
            SessionState::Ready => ("ready", ""),
            SessionState::Failing(error) => ("failing", error.as_str()),
        };
        let sql = "UPDATE sms_sessions SET leased_until = $3, state = $4, error = $5
            WHERE tenant = $1 AND session_id = $2 RETURNING @columns";
        let until = Value::Time(self.now_ms + LEASE_MS);
        let params = [self.tenant(), session.id.into(), until, state.into(), columns::name(error)];
        let wanted: Option<WantedSession> = self.tx.fetch_optional(sql, &params).await?;
        Ok(wanted
            .is_some_and(|it| it.revision == session.revision && it.wanted_until_ms > self.now_ms))
    }

    async fn claim(&mut self, session: &Session, count: usize) -> Result<Vec<ClaimedSms>, Error> {
        if count == 0 || !self.tx.may_contact(self.scope.tenant.as_ref()) {
            return Ok(Vec::new());
        }
        // A campaign keeps only a short backlog here, and its messages go last.
        let (intent, is_next) = match self.tx.has_journal_tables() {
            true => ("intent", IS_NEXT_IN_CONVERSATION),
            false => ("''", "TRUE"),
        };
        let purpose = if self.tx.has_conversation_turns() { PURPOSE } else { "''" };
        let sql = format!(
            "SELECT @columns, {intent} AS intent, {purpose} AS purpose FROM (
                SELECT * FROM sms_messages
                WHERE tenant = $1 AND state = 'queued' AND provider = $2 AND due_at <= $3
                ORDER BY due_at LIMIT 1000) AS due
             WHERE {is_next}
             ORDER BY campaign IS NOT NULL AND call_id IS NULL, due_at, position LIMIT {count}"
        );
        let params = [self.tenant(), session.provider.as_str().into(), Value::Time(self.now_ms)];
        let rows: Vec<DueSms> = self.tx.fetch_all(&sql, &params).await?;
        let tenant = self.scope.tenant.as_ref();
        let positions: Vec<i64> = rows.iter().map(|row| row.message.position).collect();
        let submitted = replay::submitted_among(&mut self.tx, tenant, &positions).await?;
        let blocked = self.blocked_among(&rows).await?;
        let mut claimed = Vec::new();
        for DueSms { message, expires_ms, .. } in rows {
            if submitted.contains(&message.position) {
                self.set_state(message.position, "unknown", replay::MAY_HAVE_BEEN_SENT).await?;
            } else if let Some(reason) = blocked.get(&message.position) {
                self.set_state(message.position, "blocked", reason).await?;
            } else if expires_ms <= self.now_ms {
                self.set_state(message.position, "failed", EXPIRED).await?;
            } else {
                claimed.push(message);
            }
        }
        if !claimed.is_empty() {
            let positions: Vec<String> = claimed.iter().map(|it| it.position.to_string()).collect();
            let positions = positions.join(", ");
            replay::record_submissions(&mut self.tx, tenant, &positions).await?;
            let sql = format!(
                "UPDATE sms_messages SET state = 'sending', session_id = $1, updated_at = $2
                 WHERE position IN ({positions})"
            );
            self.tx.execute(&sql, &[session.id.into(), Value::Time(self.now_ms)]).await?;
        }
        Ok(claimed)
    }

    /// Returns why the do-not-call list stops each of the messages that it stops, by position.
    async fn blocked_among(&mut self, due: &[DueSms]) -> Result<HashMap<i64, &'static str>, Error> {
        const LISTED: &str = "the recipient is on the do-not-call list";
        let tx = &mut self.tx;
        let tenant = self.scope.tenant.as_ref();
        let mut blocked = HashMap::new();
        for (word, purpose) in
            [("", ContactPurpose::Marketing), ("service", ContactPurpose::Service)]
        {
            let rows: Vec<_> = due.iter().filter(|row| row.purpose == word).collect();
            let positions: Vec<i64> = rows.iter().map(|row| row.message.position).collect();
            for position in messages_to_listed_contacts(tx, tenant, &positions, purpose).await? {
                blocked
                    .insert(position, "another number of the contact is on the do-not-call list");
            }

            let numbers: Vec<&str> = rows.iter().map(|row| row.message.number.as_str()).collect();
            let listed = scopes::blocked_among(tx, tenant, &numbers, purpose).await?;
            for DueSms { message, intent, .. } in rows {
                if listed.contains(&message.number) && !passes_do_not_call(intent) {
                    blocked.insert(message.position, LISTED);
                }
            }
        }
        for DueSms { message, .. } in due.iter().filter(|row| row.purpose == "reply") {
            if !scopes::may_reply(tx, tenant, &message.number).await? {
                blocked.insert(message.position, LISTED);
            }
        }
        Ok(blocked)
    }

    async fn record_outcome(
        &mut self,
        session: &Session,
        position: i64,
        outcome: &SubmitOutcome,
    ) -> Result<(), Error> {
        let sql = "SELECT @columns FROM sms_messages WHERE position = $1 AND session_id = $2";
        let key = [position.into(), session.id.into()];
        let Some(row) = self.tx.fetch_optional::<Submission>(sql, &key).await? else {
            return Ok(());
        };
        match (row.state.as_str(), outcome) {
            // A session that stalled for longer than its lease can still resolve the doubt.
            ("sending" | "unknown", SubmitOutcome::Sent(ids)) => {
                self.insert_segments(session, position, ids).await?;
                self.set_state(position, "sent", "").await
            }
            ("sending", SubmitOutcome::Retry(_)) if row.is_erased => {
                self.set_state(position, "failed", "the message was erased").await
            }
            ("sending", SubmitOutcome::Retry(error)) => {
                let sql = "UPDATE sms_messages
                    SET state = 'queued', session_id = NULL, error = $2, due_at = $3
                    WHERE position = $1";
                let due = Value::Time(self.now_ms + RETRY_DELAY_MS);
                self.tx.execute(sql, &[position.into(), columns::name(error), due]).await.map(drop)
            }
            ("sending", SubmitOutcome::Failed(error)) => {
                self.end_with_error(position, "failed", error).await
            }
            ("sending", SubmitOutcome::Unknown(error)) => {
                self.set_state(position, "unknown", error).await
            }
            _ => Ok(()),
        }
    }

    async fn insert_segments(
        &mut self,
        session: &Session,
        position: i64,
        ids: &[String],
    ) -> Result<(), Error> {
        let row = |(id, segment): (&String, i64)| {
            vec![
                ("position", position.into()),
                ("segment", segment.into()),
                ("tenant", self.tenant()),
                ("provider", session.provider.as_str().into()),
                ("provider_id", normalise_id(id).into()),
            ]
        };
        let rows = ids.iter().filter(|id| !id.is_empty()).zip(1_i64..).map(row).collect();
        self.tx.insert("sms_segments", rows, "").await
    }
}
