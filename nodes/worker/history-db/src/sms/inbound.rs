//! Stores what providers deliver: replies, the parts of long replies, opt-outs and receipts.

use api_types::{
    sms::{
        Delivery, InboundPart, REASSEMBLY_MS, classify, is_answered_by_provider, join_parts, split,
    },
    v1::{SmsInbound, SmsIntent, SmsMessage, SmsPoll, SmsProvider, journal_total},
};

use super::{SmsScope, SmsTransaction};
use crate::{
    Database, Error, Value, columns, erased_calls::stored_erasures, row::NamedValues,
    value::random_id, webhook_outbox::short_hash,
};

/// A reply belongs to the customer's latest message or call within this time.
pub(super) const CONVERSATION_MS: u64 = 7 * 24 * 3_600_000;
/// Selects the parts of one message.
const SAME_MESSAGE: &str = "tenant = $1 AND provider = $2 AND number = $3 AND reference = $4";

sql_row! {
    /// What a reply belongs to. Each field may be empty.
    #[derive(Default)]
    struct Conversation {
        call_id: String as OrDefault,
        campaign: String as OrDefault,
        /// The user who sent the latest message to the customer.
        user: String as OrDefault = "sent_by",
    }

    struct IncompleteMessage { provider: String, number: String, reference: i64 }

    struct StoredPart {
        part: i64,
        units: String,
        number: String,
        local_number: String as OrDefault,
        reference: i64,
    }
}

impl Database {
    /// Stores deliveries in one transaction. A provider may be acknowledged once it has committed.
    #[async_macros::boxed]
    pub async fn receive_sms(
        &self,
        scope: &SmsScope,
        deliveries: &[Delivery],
        now_ms: u64,
    ) -> Result<(), Error> {
        let mut sms = SmsTransaction::begin(self, scope, now_ms).await?;
        for delivery in deliveries {
            match delivery {
                Delivery::Message(message) => sms.store_message(message).await?,
                Delivery::Part(message, part) => sms.store_part(message, part).await?,
                Delivery::Receipt(receipt) => sms.store_receipt(receipt).await?,
            }
        }
        sms.commit().await
    }
}

impl SmsTransaction<'_> {
    async fn store_message(&mut self, message: &SmsInbound) -> Result<(), Error> {
        let provider = message.provider.clone().unwrap_or_default();
        let intent = match message.intent() {
            SmsIntent::Unspecified => classify(&message.text, &provider),
            intent => intent,
        };
        let received_ms = match message.received_at_ms {
            0 => self.now_ms,
            received_ms => columns::stored_ms(received_ms),
        };

        // An erasure can overtake a reply on its way from the directory's buffer. It keeps opt-outs.
        let erasures = stored_erasures(&mut self.tx, [message.id].into()).await?;
        let mut erasures = erasures.iter().filter(|(tenant, _)| *tenant == self.scope.tenant);
        let erased = erasures.next().filter(|_| message.id != 0).map(|(_, call)| *call);
        if erased.is_some_and(|call| call.caller) {
            if intent == SmsIntent::OptOut {
                self.opt_out(&message.from, received_ms, "", "").await?;
            }
            return Ok(());
        }

        let text = if erased.is_some() { "" } else { &message.text };
        let Some(stored) = self.insert_message(message, text, intent, received_ms).await? else {
            return Ok(());
        };
        let is_answered = message.is_answered || is_answered_by_provider(text, &provider);
        self.act_on_intent(&stored, intent, (!is_answered).then_some(&provider)).await?;
        self.changed.push(stored);
        Ok(())
    }

    /// Inserts an inbound message and returns it, unless it is a repetition.
    async fn insert_message(
        &mut self,
        message: &SmsInbound,
        text: &str,
        intent: SmsIntent,
        received_ms: u64,
    ) -> Result<Option<SmsMessage>, Error> {
        let provider = message.provider.as_ref().map_or("", |provider| &provider.name);
        let text = columns::stored_text(text);
        let Conversation { call_id, campaign, user } = self.conversation(&message.from).await?;
        let id = if message.id == 0 { random_id()? } else { message.id };
        let key = (!message.provider_message_id.is_empty())
            .then(|| short_hash(&format!("inbound/{provider}/{}", message.provider_message_id)));

        let mut row: NamedValues = vec![
            ("tenant", self.tenant()),
            ("message_id", columns::call_id(id).into()),
            ("direction", "inbound".into()),
            ("state", if intent == SmsIntent::OptOut { "opt-out" } else { "received" }.into()),
            ("number", columns::name(&message.from)),
            ("local_number", columns::name(&message.to)),
            ("text", columns::text(&text)),
            ("provider", columns::name(provider)),
            ("segments", (split(&text).1.len() as i64).into()),
            ("call_id", columns::name(&call_id)),
            ("campaign", columns::name(&campaign)),
            ("request_key", key.into()),
            ("created_at", Value::Time(received_ms)),
            ("updated_at", Value::Time(self.now_ms)),
            ("due_at", Value::Time(self.now_ms)),
            ("reply_to_user", columns::name(&user)),
        ];
        if self.tx.has_journal_tables() {
            let review = if intent == SmsIntent::PossibleOptOut { "pending" } else { "" };
            row.push(("intent", columns::name(intent.name())));
            row.push(("review", columns::name(review)));
        }

        let inserted = self.insert_row(row).await?;
        let count = usize::from(inserted.is_some() && !message.is_in_conversation);
        self.tx.count(self.scope.tenant.as_ref(), journal_total::Kind::ReceivedSms, "", count);
        Ok(inserted)
    }

    /// Inserts a message by column, and returns it unless its ID or its request key exists.
    pub(super) async fn insert_row(
        &mut self,
        row: NamedValues,
    ) -> Result<Option<SmsMessage>, Error> {
        let suffix = format!("ON CONFLICT DO NOTHING RETURNING {}", self.columns());
        Ok(self.tx.insert_returning("sms_messages", vec![row], &suffix).await?.pop())
    }

    /// Returns what a reply from this number belongs to.
    async fn conversation(&mut self, number: &str) -> Result<Conversation, Error> {
        let since = Value::Time(self.now_ms.saturating_sub(CONVERSATION_MS));
        let params = [self.tenant(), columns::stored_name(number).into(), since];
        // An automatic reply does not start a new conversation.
        let is_not_automatic = if self.tx.has_journal_tables() { "intent IS NULL" } else { "TRUE" };
        let sql = format!(
            "SELECT @columns FROM sms_messages
             WHERE tenant = $1 AND number = $2 AND created_at >= $3 AND direction = 'outbound'
                 AND state IN ('sending', 'sent', 'delivered', 'unknown') AND {is_not_automatic}
             ORDER BY position DESC LIMIT 1"
        );
        let mut conversation: Conversation =
            self.tx.fetch_optional(&sql, &params).await?.unwrap_or_default();
        if conversation.call_id.is_empty() && conversation.campaign.is_empty() {
            let sql = "SELECT call_id FROM (SELECT call_id, started_at FROM stored_contacts
                WHERE tenant = $1 AND caller_key = $2 AND started_at >= $3
                UNION ALL SELECT call_id, started_at FROM stored_contacts
                WHERE tenant = $1 AND number_key = $2 AND started_at >= $3
                    AND direction = 'outbound'
                ORDER BY started_at DESC LIMIT 1) latest";
            conversation.call_id = self.tx.fetch_optional(sql, &params).await?.unwrap_or_default();
        }
        Ok(conversation)
    }

    async fn store_part(&mut self, message: &SmsInbound, part: &InboundPart) -> Result<(), Error> {
        let provider = message.provider.clone().unwrap_or_default();
        let key = [
            self.tenant(),
            provider.name.as_str().into(),
            columns::stored_name(&message.from).into(),
            (i64::from(part.reference) * 256 + i64::from(part.total)).into(),
        ];
        let units: String = part.units.iter().map(|unit| format!("{unit:04x}")).collect();
        let mut row: NamedValues =
            ["tenant", "provider", "number", "reference"].into_iter().zip(key.clone()).collect();
        row.extend([
            ("part", i64::from(part.number).into()),
            ("local_number", columns::name(&message.to)),
            ("units", units.into()),
            ("received_at", Value::Time(self.now_ms)),
        ]);
        self.tx.insert("sms_inbound_parts", vec![row], "ON CONFLICT DO NOTHING").await?;

        let sql = format!("SELECT part FROM sms_inbound_parts WHERE {SAME_MESSAGE}");
        if self.tx.query(&sql, &key).await?.len() >= usize::from(part.total) {
            self.assemble(provider, &key).await?;
        }
        Ok(())
    }

    /// Stores the messages whose missing parts are overdue.
    pub(super) async fn flush_incomplete_messages(&mut self, poll: &SmsPoll) -> Result<(), Error> {
        let sql = "SELECT DISTINCT @columns FROM sms_inbound_parts
            WHERE tenant = $1 AND received_at <= $2 LIMIT 100";
        let params = [self.tenant(), Value::Time(self.now_ms.saturating_sub(REASSEMBLY_MS))];
        for row in self.tx.fetch_all(sql, &params).await? {
            let IncompleteMessage { provider: name, number, reference } = row;
            let key = [self.tenant(), name.as_str().into(), number.into(), reference.into()];
            let mut providers = poll.providers.iter().filter_map(|it| it.document.as_ref());
            let provider = providers.find(|provider| provider.name == name).cloned();
            let provider = provider.unwrap_or(SmsProvider { name, ..SmsProvider::default() });
            self.assemble(provider, &key).await?;
        }
        Ok(())
    }

    /// Replaces the parts of a message with the message.
    async fn assemble(&mut self, provider: SmsProvider, key: &[Value]) -> Result<(), Error> {
        let sql = format!("DELETE FROM sms_inbound_parts WHERE {SAME_MESSAGE} RETURNING @columns");
        let parts: Vec<StoredPart> = self.tx.fetch_all(&sql, key).await?;
        let Some(first) = parts.first() else { return Ok(()) };
        let units_of = |number: u8| {
            let part = parts.iter().find(|part| part.part == i64::from(number));
            part.map(|part| parse_units(&part.units))
        };
        let message = SmsInbound {
            provider: Some(provider),
            from: first.number.clone(),
            to: first.local_number.clone(),
            text: join_parts((first.reference % 256) as u8, units_of),
            ..SmsInbound::default()
        };
        self.store_message(&message).await
    }
}

fn parse_units(hex: &str) -> Vec<u16> {
    let unit = |at: usize| u16::from_str_radix(hex.get(at..at + 4)?, 16).ok();
    (0..hex.len()).step_by(4).filter_map(unit).collect()
}
