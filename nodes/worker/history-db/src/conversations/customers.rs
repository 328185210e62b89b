//! Finds one person's conversations in all channels, by their addresses.

use api_types::{
    TenantName,
    v1::{CustomerAddresses, InboxType, JournalConversation},
};

use super::{MessageStore, rows::ConversationRow, validation::email_key};
use crate::{Error, columns::stored_name, statement::key_equals};

/// An address by which conversations are found.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CustomerKey {
    Email(String),
    Phone(String),
    ExternalId(String),
    /// The `from` of any API inbox.
    ApiSender(String),
    /// An address within an inbox, or within any inbox if that name is empty.
    Sender {
        inbox: String,
        address: String,
    },
}

impl CustomerKey {
    /// Returns the keys that a user has asked for.
    pub(super) fn requested(addresses: &CustomerAddresses) -> Vec<Self> {
        let mut keys = Vec::new();
        keys.extend(addresses.emails.iter().map(|email| Self::Email(email_key(email))));
        keys.extend(addresses.phones.iter().map(|phone| Self::Phone(stored_name(phone))));
        for id in &addresses.external_ids {
            keys.extend([Self::ExternalId(stored_name(id)), Self::ApiSender(stored_name(id))]);
        }
        keys.retain(|key| !key.lookup().1.is_empty());
        keys
    }

    /// Returns the keys that certainly belong to a conversation's customer. Anybody can type
    /// another person's e-mail address, but not their visitor ID.
    pub(super) fn verified(stored: &JournalConversation) -> Vec<Self> {
        let conversation = stored.conversation.clone().unwrap_or_default();
        let customer = conversation.customer.unwrap_or_default();
        let mut keys = Vec::new();
        if customer.verified || stored.inbox_type() == InboxType::Chat {
            keys.push(Self::Sender { inbox: conversation.inbox, address: customer.address });
        }
        if customer.verified {
            keys.push(Self::Email(customer.email));
            keys.push(Self::Phone(customer.phone));
            keys.push(Self::ExternalId(customer.external_id));
        }
        keys.retain(|key| !key.lookup().1.is_empty());
        keys
    }

    /// Returns true if a conversation that this key has found is certainly that person's.
    pub(super) fn is_verified_in(&self, stored: &JournalConversation) -> bool {
        let customer = stored.conversation.as_ref().and_then(|it| it.customer.as_ref());
        customer.is_some_and(|customer| customer.verified)
            || matches!(self, Self::Sender { .. }) && stored.inbox_type() == InboxType::Chat
    }

    /// Returns the indexed column and its value.
    fn lookup(&self) -> (&'static str, &str) {
        match self {
            Self::Email(email) => ("email", email),
            Self::Phone(phone) => ("phone", phone),
            Self::ExternalId(id) => ("external_id", id),
            Self::ApiSender(address) | Self::Sender { address, .. } => ("address", address),
        }
    }
}

impl MessageStore {
    /// Returns the latest conversations that have a key, without their states.
    pub(super) async fn conversations_with(
        &self,
        tenant: TenantName<&str>,
        key: &CustomerKey,
        limit: usize,
    ) -> Result<Vec<JournalConversation>, Error> {
        let (column, value) = key.lookup();
        let mut params = vec![tenant.into(), value.into()];
        let scope = match key {
            CustomerKey::ApiSender(_) => {
                params.push(InboxType::Api.word().into());
                "AND inbox_type = $3"
            }
            CustomerKey::Sender { inbox, .. } if !inbox.is_empty() => {
                params.push(inbox.as_str().into());
                "AND inbox || '' = $3"
            }
            _ => "",
        };
        let sql = format!(
            "SELECT @columns FROM stored_conversations WHERE tenant || '' = $1 AND {} {scope}
            ORDER BY {column} DESC, started_at DESC LIMIT {limit}",
            key_equals(self.db.dialect(), column, "$2")
        );
        let rows: Vec<ConversationRow> = self.db.fetch_each(&sql, vec![params]).await?;
        Ok(rows.into_iter().map(JournalConversation::from).collect())
    }

    /// Returns a conversation without its state.
    pub(super) async fn stored_conversation(
        &self,
        tenant: TenantName<&str>,
        id: u64,
    ) -> Result<Option<JournalConversation>, Error> {
        let sql = "SELECT @columns FROM stored_conversations
            WHERE conversation_id = $2 AND tenant || '' = $1";
        let params = [tenant.into(), crate::columns::call_id(id).into()];
        let row: Option<ConversationRow> = self.db.fetch_optional(sql, &params).await?;
        Ok(row.map(JournalConversation::from))
    }
}

pub(super) fn id_of(stored: &JournalConversation) -> u64 {
    stored.conversation.as_ref().map_or(0, |conversation| conversation.id)
}
