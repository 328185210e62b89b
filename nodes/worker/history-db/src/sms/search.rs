//! Reads messages and the state of providers.

use api_types::{
    TenantName,
    v1::{HistoryVisibility, ListSmsRequest, SmsMessage, SmsMessageList, SmsProviderStatus},
};

use super::{SmsScope, message_columns};
use crate::{
    Database, Error, Value, columns, statement::Statement, visibility::is_contact_visible,
};

const PAGE_SIZE_DEFAULT: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

sql_row! {
    struct ListedMessage { message: SmsMessage, position: i64 }

    impl SmsProviderStatus {
        name: String = "provider",
        state: String =
            "CASE WHEN state = 'ready' AND leased_until <= $2 THEN 'connecting' ELSE state END",
        error: String as OrDefault,
        queued: u64 = "(SELECT COUNT(*) FROM sms_messages m
            WHERE m.tenant = $1 AND m.state = 'queued' AND m.provider = s.provider)",
        ..Self::default()
    }
}

impl Database {
    /// Returns one page of a tenant's messages, newest first.
    #[async_macros::boxed]
    pub async fn list_sms(
        &self,
        scope: &SmsScope,
        request: &ListSmsRequest,
        visibility: Option<&HistoryVisibility>,
    ) -> Result<SmsMessageList, Error> {
        let has_intents = self.has_journal_tables().await?;
        if !has_intents && !request.review.is_empty() {
            return Ok(SmsMessageList::default());
        }
        let selected = message_columns(has_intents);
        let mut statement = Statement::new(self, scope.tenant.as_ref());
        let mut conditions = vec![is_visible(&mut statement, visibility)];
        let is_queued = request.state == "queued";
        let call_id = (request.call_id != 0).then(|| columns::call_id(request.call_id));
        for (column, value) in [
            ("number", request.number.as_str()),
            ("direction", request.direction.as_str()),
            ("state", if is_queued { "" } else { request.state.as_str() }),
            ("review", request.review.as_str()),
            ("campaign", request.campaign.as_str()),
            ("call_id", call_id.as_deref().unwrap_or_default()),
        ] {
            if !value.is_empty() {
                conditions.push(format!("{column} = {}", statement.bind(value)));
            }
        }
        conditions.extend(is_queued.then(|| "state IN ('new', 'queued')".to_owned()));
        if !request.page_token.is_empty() {
            let invalid = |_| Error::InvalidRequest("the page token is invalid".into());
            let before: i64 = request.page_token.parse().map_err(invalid)?;
            conditions.push(format!("position < {before}"));
        }
        let size = match request.page_size as usize {
            0 => PAGE_SIZE_DEFAULT,
            size => size.min(PAGE_SIZE_MAX),
        };
        let sql = format!(
            "SELECT {selected} FROM sms_messages m WHERE {}
             ORDER BY position DESC LIMIT {}",
            conditions.join(" AND "),
            size + 1
        );
        let rows: Vec<ListedMessage> = statement.fetch_all(&sql).await?;
        let last = rows.get(size - 1).filter(|_| rows.len() > size);
        Ok(SmsMessageList {
            next_page_token: last.map(|row| row.position.to_string()).unwrap_or_default(),
            messages: rows.into_iter().take(size).map(|row| row.message).collect(),
        })
    }

    /// Returns the tenant's message with this ID, if the user may see it.
    #[async_macros::boxed]
    pub async fn get_sms(
        &self,
        scope: &SmsScope,
        id: u64,
        visibility: Option<&HistoryVisibility>,
    ) -> Result<Option<SmsMessage>, Error> {
        let selected = message_columns(self.has_journal_tables().await?);
        let mut statement = Statement::new(self, scope.tenant.as_ref());
        let visible = is_visible(&mut statement, visibility);
        let id = statement.bind(columns::call_id(id));
        let sql =
            format!("SELECT {selected} FROM sms_messages m WHERE {visible} AND message_id = {id}");
        Ok(statement.fetch_all(&sql).await?.pop())
    }

    /// Returns the state and the backlog of each provider that has ever been polled.
    #[async_macros::boxed]
    pub async fn sms_providers(
        &self,
        scope: &SmsScope,
        now_ms: u64,
    ) -> Result<Vec<SmsProviderStatus>, Error> {
        let sql = "SELECT @columns FROM sms_sessions s WHERE tenant = $1 ORDER BY provider";
        self.fetch_status(sql, &[scope.tenant.as_ref().into(), Value::Time(now_ms)]).await
    }
}

/// Returns the condition that the user may see the message `m`. A user with limited visibility sees the
/// messages that their agents sent, the replies to these, and the messages of visible contacts.
fn is_visible(statement: &mut Statement<'_>, visibility: Option<&HistoryVisibility>) -> String {
    let Some((visible, contact)) = visibility.zip(is_contact_visible(statement, visibility)) else {
        return "m.tenant = $1".to_owned();
    };
    let agents = statement.bind_list(&visible.agents);
    format!(
        "m.tenant = $1 AND (m.sent_by IN {agents} OR m.reply_to_user IN {agents} OR EXISTS (
            SELECT 1 FROM stored_contacts c
            WHERE c.tenant = $1 AND c.call_id = m.call_id AND {contact}))"
    )
}

/// Returns the first messages of a call, oldest first.
pub(crate) async fn messages_of_call(
    db: &Database,
    tenant: TenantName<&str>,
    call_id: &str,
) -> Result<Vec<SmsMessage>, Error> {
    let selected = message_columns(db.has_journal_tables().await?);
    let sql = format!(
        "SELECT {selected} FROM sms_messages WHERE tenant = $1 AND call_id = $2
         ORDER BY position LIMIT {PAGE_SIZE_DEFAULT}"
    );
    db.fetch_all(&sql, &[tenant.into(), call_id.into()]).await
}
