//! Adds messages to the outbox, for flows, campaigns, agents and the REST API.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    sms::recipient_problem,
    v1::{ContactPurpose, Record, SmsEnqueue, SmsMessage, journal_total, record::Kind},
};

use super::{SmsScope, message_columns, optional_id};
use crate::{
    Database, Error, Transaction, Value, columns, do_not_call, row, value::random_id,
    webhook_outbox::short_hash,
};

/// How long a message waits for its provider before it fails.
pub(super) const LIFETIME_MS: u64 = 24 * 3_600_000;
/// The API refuses messages while a tenant has this many waiting.
const QUEUED_MAX: i64 = 100_000;

/// A message from a template, which is filled in shortly before the message is sent.
#[derive(Debug, Clone, Default)]
pub struct NewSms {
    /// The tenant's name.
    pub tenant: TenantName,
    /// The recipient in E.164 format.
    pub number: String,
    /// The name of the `SmsTemplate`.
    pub template: String,
    /// The name of the `SmsProvider`. Empty means the default provider.
    pub provider: String,
    /// The values for the template's placeholders.
    pub variables: BTreeMap<String, String>,
    /// The campaign's name, if the message belongs to one.
    pub campaign: String,
    /// The campaign attempt that the message is, or 0. `sms_messages.attempt_id` has it in hex.
    pub attempt_id: u64,
    /// The call that the message belongs to, or 0.
    pub call_id: u64,
    /// When the message was requested.
    pub created_ms: u64,
    /// The message fails if it is still unsent at this time, such as the end of the calling hours. It
    /// never waits longer than a day, which is also the meaning of 0.
    pub expires_ms: u64,
    /// The campaign's purpose. Any other message gets that of its template.
    pub purpose: ContactPurpose,
}

/// Queues messages. The transaction must hold their tenants' locks. A message that equals an earlier
/// one in its attempt, call, time and template is ignored.
#[async_macros::boxed]
pub async fn enqueue(tx: &mut Transaction, messages: &[NewSms]) -> Result<(), Error> {
    let (mut rows, mut seen) = (Vec::new(), BTreeMap::<String, u32>::new());
    for message in messages {
        let NewSms { attempt_id, call_id, created_ms, template, .. } = message;
        let request = format!("template/{attempt_id}/{call_id}/{created_ms}/{template}");
        // One flow can send a template to several numbers in the same millisecond.
        let repeats = *seen.entry(request.clone()).and_modify(|count| *count += 1).or_default();
        let latest_ms = created_ms.saturating_add(LIFETIME_MS);
        let expires_ms = match message.expires_ms {
            0 => latest_ms,
            expires_ms => expires_ms.min(latest_ms),
        };
        let mut row = vec![
            ("tenant", message.tenant.as_ref().into()),
            ("message_id", columns::call_id(random_id()?).into()),
            ("direction", "outbound".into()),
            ("state", "new".into()),
            ("number", columns::name(&message.number)),
            ("variables", serde_json::to_string(&message.variables).unwrap_or_default().into()),
            ("template", columns::name(template)),
            ("provider", columns::name(&message.provider)),
            ("call_id", optional_id(*call_id)),
            ("campaign", columns::name(&message.campaign)),
            ("attempt_id", optional_id(*attempt_id)),
            ("request_key", short_hash(&format!("{request}/{repeats}")).into()),
            ("created_at", Value::Time(*created_ms)),
            ("updated_at", Value::Time(*created_ms)),
            ("expires_at", Value::Time(expires_ms)),
        ];
        if tx.has_conversation_turns() {
            let is_service = message.purpose == ContactPurpose::Service;
            row.push(("purpose", is_service.then(|| message.purpose.word()).into()));
        }
        rows.push(row);
    }
    tx.insert("sms_messages", rows, "ON CONFLICT DO NOTHING").await
}

/// Returns how many of a campaign's messages have no outcome yet, so that the campaign can keep pace
/// with its provider.
#[async_macros::boxed]
pub async fn unsent_count(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    campaign: &str,
) -> Result<u64, Error> {
    let sql = "SELECT COUNT(*) FROM sms_messages
        WHERE tenant = $1 AND campaign = $2 AND state IN ('new', 'queued', 'sending')";
    tx.fetch_one(sql, &[tenant.into(), campaign.into()]).await
}

/// Queues the messages that IVR flows requested in a batch of records.
pub(crate) async fn store_requests(tx: &mut Transaction, records: &[Record]) -> Result<(), Error> {
    let requests = records.iter().filter(|record| !record.imported).filter_map(|record| {
        let Some(Kind::SmsRequest(request)) = &record.kind else { return None };
        let variables = request.variables.iter().map(|it| (it.name.clone(), it.value.clone()));
        Some(NewSms {
            tenant: columns::tenant(record),
            number: request.to.clone(),
            template: request.template.clone(),
            provider: request.provider.clone(),
            variables: variables.collect(),
            campaign: request.campaign.clone(),
            call_id: request.call,
            created_ms: record.at_ms,
            ..NewSms::default()
        })
    });
    let messages: Vec<NewSms> = requests.collect();
    enqueue(tx, &messages).await
}

impl Database {
    /// Queues a message whose text and provider are known. The inner error says why it is refused.
    #[async_macros::boxed]
    pub async fn send_sms(
        &self,
        scope: &SmsScope,
        request: &SmsEnqueue,
        now_ms: u64,
    ) -> Result<Result<SmsMessage, String>, Error> {
        let mut tx = self.begin_for(scope.tenant.as_ref()).await?;
        let result = insert(&mut tx, scope.tenant.as_ref(), request, now_ms).await?;
        tx.commit().await.map(|()| result)
    }
}

async fn insert(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    request: &SmsEnqueue,
    now_ms: u64,
) -> Result<Result<SmsMessage, String>, Error> {
    let message = request.message.clone().unwrap_or_default();
    // The ID makes a repeated task harmless if the client gave no key.
    let key = short_hash(&match request.idempotency_key.as_str() {
        "" => format!("id/{}", message.id),
        key => format!("key/{}/{key}", message.sent_by),
    });
    let selected = message_columns(tx.has_journal_tables());
    let sql = format!("SELECT {selected} FROM sms_messages WHERE tenant = $1 AND request_key = $2");
    if let Some(first) =
        tx.fetch_optional::<SmsMessage>(&sql, &[tenant.into(), key.as_str().into()]).await?
    {
        let is_same = first.number == message.number && first.text == message.text;
        let conflict = "the idempotency key was already used for another message";
        return Ok(if is_same { Ok(first) } else { Err(conflict.to_owned()) });
    }
    if let Some(problem) = recipient_problem(&message.number) {
        return Ok(Err(problem.to_owned()));
    }
    let number = [message.number.as_str()];
    let purpose = request.purpose();
    if !do_not_call::scopes::blocked_among(tx, tenant, &number, purpose).await?.is_empty() {
        return Ok(Err("the recipient is on the do-not-call list".to_owned()));
    }
    let sql = "SELECT COUNT(*) FROM sms_messages WHERE tenant = $1 AND state = 'queued'";
    if tx.fetch_one::<i64>(sql, &[tenant.into()]).await? >= QUEUED_MAX {
        return Ok(Err(format!("{QUEUED_MAX} messages are waiting; see `cordctl sms providers`")));
    }

    let mut values = vec![
        ("tenant", tenant.into()),
        ("message_id", columns::call_id(message.id).into()),
        ("direction", "outbound".into()),
        ("state", "queued".into()),
        ("number", columns::name(&message.number)),
        ("local_number", columns::name(&message.local_number)),
        ("text", columns::text(&message.text)),
        ("template", columns::name(&message.template)),
        ("provider", columns::name(&message.provider)),
        ("segments", i64::from(message.segments).into()),
        ("sent_by", columns::name(&message.sent_by)),
        ("call_id", optional_id(message.call_id)),
        ("request_key", key.into()),
        ("created_at", Value::Time(now_ms)),
        ("updated_at", Value::Time(now_ms)),
        ("due_at", Value::Time(now_ms)),
        ("expires_at", Value::Time(now_ms.saturating_add(LIFETIME_MS))),
    ];
    if purpose == ContactPurpose::Service && tx.has_conversation_turns() {
        values.push(("purpose", purpose.word().into()));
    }
    tx.count(tenant, journal_total::Kind::QueuedSms, "", 1);
    let suffix = format!("RETURNING {selected}");
    row::only(tx.insert_returning("sms_messages", vec![values], &suffix).await?).map(Ok)
}
