//! The periodic poll of a tenant's outbox, which prepares messages and hands out sessions.

use std::collections::{BTreeSet, HashMap};

use api_types::{
    sms::{RecipientError, count_segments, recipient_problem, render},
    v1::{ContactPurpose, SmsPoll, SmsProvider, SmsProviderConfig, SmsStatus},
};

use super::{
    Session, SmsScope, SmsTransaction,
    sessions::{EXPIRED, LEASE_MS},
};
use crate::{Database, Error, Value, columns, row::Time, value::random_id};

/// How long a session continues after the last poll. It covers a failover of the nodes.
const WANTED_MS: u64 = 10_000;
/// The maximum number of messages that each step of a poll changes.
const BATCH_ROWS: usize = 1_000;

sql_row! {
    struct StateCount { state: String, messages: u64 }

    struct BlockedNumber {
        number: Option<String>,
        state: String,
        error: String as OrDefault,
    }

    struct ExpiredMessage { position: i64, error: String as OrDefault }

    struct NewMessage {
        position: i64,
        template: String as OrDefault,
        provider: String as OrDefault,
        number: String as OrDefault,
        variables: HashMap<String, String> as OrDefault<JsonText>,
    }
}

impl Database {
    /// Runs a poll. The caller must start the returned sessions, whose leases it now holds.
    #[async_macros::boxed]
    pub async fn poll_sms(
        &self,
        scope: &SmsScope,
        poll: &SmsPoll,
        now_ms: u64,
    ) -> Result<(SmsStatus, Vec<Session>), Error> {
        let providers = self.sms_providers(scope, now_ms).await?;
        let mut sms = SmsTransaction::begin(self, scope, now_ms).await?;
        let mut sessions = Vec::new();
        for config in &poll.providers {
            sessions.extend(sms.offer_session(config).await?);
        }
        sms.give_up_lost_messages().await?;
        sms.expire_queued().await?;
        let templates_needed = sms.prepare(poll).await?;
        sms.retry_early_receipts().await?;
        sms.flush_incomplete_messages(poll).await?;

        let tenant = [sms.tenant()];
        let sql = "DELETE FROM sms_counts WHERE tenant = $1 RETURNING @columns";
        let counts: Vec<StateCount> = sms.tx.fetch_all(sql, &tenant).await?;
        let sql = "UPDATE sms_messages SET due_at = NULL
            WHERE tenant = $1 AND state IN ('opt-out', 'blocked') AND due_at IS NOT NULL
            RETURNING @columns";
        let mut opted_out: Vec<BlockedNumber> = sms.tx.fetch_all(sql, &tenant).await?;
        opted_out.retain(|row| {
            row.state == "opt-out"
                || RecipientError::of(&row.error) == Some(RecipientError::OptedOut)
        });
        sms.commit().await?;
        let status = SmsStatus {
            providers,
            templates_needed,
            counts: counts.into_iter().map(|row| (row.state, row.messages)).collect(),
            opted_out: opted_out.into_iter().filter_map(|row| row.number).collect(),
        };
        Ok((status, sessions))
    }
}

impl SmsTransaction<'_> {
    /// Tells a provider's session which settings are wanted, and returns a new session if it has none.
    async fn offer_session(
        &mut self,
        config: &SmsProviderConfig,
    ) -> Result<Option<Session>, Error> {
        let Some(SmsProvider { name, .. }) = &config.document else { return Ok(None) };
        let is_usable = config.error.is_empty();
        let sql = "INSERT INTO sms_sessions
                (tenant, provider, session_id, leased_until, revision, wanted_until, state)
            VALUES ($1, $2, 0, $3, $4, $5, 'connecting')
            ON CONFLICT (tenant, provider)
                DO UPDATE SET revision = excluded.revision, wanted_until = excluded.wanted_until
            RETURNING leased_until";
        let params = [
            self.tenant(),
            name.as_str().into(),
            Value::Time(0),
            config.revision.cast_signed().into(),
            Value::Time(if is_usable { self.now_ms + WANTED_MS } else { 0 }),
        ];
        let Time(leased_until_ms) = self.tx.fetch_one(sql, &params).await?;
        if leased_until_ms > self.now_ms {
            return Ok(None);
        }
        let id = random_id()?.cast_signed();
        let sql =
            "UPDATE sms_sessions SET session_id = $3, leased_until = $4, state = $5, error = $6
            WHERE tenant = $1 AND provider = $2";
        let (until_ms, state) =
            if is_usable { (self.now_ms + LEASE_MS, "connecting") } else { (0, "failing") };
        let params = [
            self.tenant(),
            name.as_str().into(),
            id.into(),
            Value::Time(until_ms),
            state.into(),
            columns::name(&config.error),
        ];
        self.tx.execute(sql, &params).await?;
        Ok(is_usable.then(|| Session { provider: name.clone(), revision: config.revision, id }))
    }

    /// Reports the messages whose session ended without an outcome for them.
    async fn give_up_lost_messages(&mut self) -> Result<(), Error> {
        let sql = "SELECT position FROM sms_messages m
            WHERE tenant = $1 AND state = 'sending' AND NOT EXISTS (
                SELECT 1 FROM sms_sessions s
                WHERE s.tenant = $1 AND s.session_id = m.session_id AND s.leased_until > $2)";
        let params = [self.tenant(), Value::Time(self.now_ms)];
        for position in self.tx.fetch_all(sql, &params).await? {
            let error = "the worker stopped while it was sending the message";
            self.set_state(position, "unknown", error).await?;
        }
        Ok(())
    }

    async fn expire_queued(&mut self) -> Result<(), Error> {
        let sql = format!(
            "SELECT @columns FROM sms_messages
             WHERE tenant = $1 AND state = 'queued' AND expires_at <= $2 LIMIT {BATCH_ROWS}"
        );
        let params = [self.tenant(), Value::Time(self.now_ms)];
        for row in self.tx.fetch_all::<ExpiredMessage>(&sql, &params).await? {
            let error = match row.error.as_str() {
                "" => EXPIRED.to_owned(),
                cause => format!("{EXPIRED}: {cause}"),
            };
            self.set_state(row.position, "failed", &error).await?;
        }
        Ok(())
    }

    /// Fills in the templates of new messages. Returns the names of the templates that they use, so
    /// that the next poll brings them.
    async fn prepare(&mut self, poll: &SmsPoll) -> Result<Vec<String>, Error> {
        let sql = format!(
            "SELECT @columns FROM sms_messages
             WHERE tenant = $1 AND state = 'new' LIMIT {BATCH_ROWS}"
        );
        let (tenant, mut needed) = ([self.tenant()], BTreeSet::new());
        for row in self.tx.fetch_all::<NewMessage>(&sql, &tenant).await? {
            needed.insert(row.template.clone());
            let Some(template) = poll.templates.iter().find(|it| it.name == row.template) else {
                continue;
            };
            match compose(poll, &template.text, &row) {
                Ok((provider, text, segments)) => {
                    let sql = "UPDATE sms_messages SET state = 'queued', variables = NULL,
                            provider = $2, local_number = $3, text = $4, segments = $5, due_at = $6
                        WHERE position = $1";
                    let params = [
                        row.position.into(),
                        provider.name.as_str().into(),
                        provider.sender.as_str().into(),
                        text.into(),
                        i64::from(segments).into(),
                        Value::Time(self.now_ms),
                    ];
                    self.tx.execute(sql, &params).await?;
                    if template.purpose() == ContactPurpose::Service
                        && self.tx.has_conversation_turns()
                    {
                        let sql = "UPDATE sms_messages SET purpose = 'service'
                            WHERE position = $1 AND attempt_id IS NULL";
                        self.tx.execute(sql, &params[..1]).await?;
                    }
                }
                Err(error) => self.set_state(row.position, "failed", &error).await?,
            }
        }
        Ok(needed.into_iter().collect())
    }
}

/// Returns the provider, the text and the number of segments of a new message.
fn compose<'a>(
    poll: &'a SmsPoll,
    template: &str,
    row: &NewMessage,
) -> Result<(&'a SmsProvider, String, u32), String> {
    if let Some(problem) = recipient_problem(&row.number) {
        return Err(problem.to_owned());
    }
    if template.is_empty() {
        return Err(format!("the SmsTemplate {} does not exist", row.template));
    }
    let mut providers = poll.providers.iter().filter_map(|config| config.document.as_ref());
    let provider = match row.provider.as_str() {
        "" => providers.next().ok_or_else(|| "the tenant has no SmsProvider".to_owned())?,
        name => providers
            .find(|provider| provider.name == name)
            .ok_or_else(|| format!("the SmsProvider {name} does not exist"))?,
    };
    let text = render(template, |name| row.variables.get(name).cloned())?;
    let segments = count_segments(&text)?;
    Ok((provider, text, segments))
}
