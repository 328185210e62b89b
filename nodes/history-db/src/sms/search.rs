//! Reads messages and the state of providers.

use api_types::v1::{ListSmsRequest, SmsMessage, SmsMessageList, SmsProviderStatus};

use super::{COLUMN_COUNT, COLUMNS, SmsScope, message_from};
use crate::{Database, Error, Row, Value, ingest::columns};

const PAGE_SIZE_DEFAULT: usize = 100;
const PAGE_SIZE_MAX: usize = 1_000;

impl Database {
    /// Returns one page of a tenant's messages, newest first.
    pub async fn list_sms(
        &self,
        scope: &SmsScope,
        request: &ListSmsRequest,
    ) -> Result<SmsMessageList, Error> {
        let mut params: Vec<Value> = vec![scope.tenant.as_str().into()];
        let mut conditions = vec!["tenant = $1".to_owned()];
        let is_queued = request.state == "queued";
        let call_id = (request.call_id != 0).then(|| columns::call_id(request.call_id));
        for (column, value) in [
            ("number", request.number.as_str()),
            ("direction", request.direction.as_str()),
            ("state", if is_queued { "" } else { request.state.as_str() }),
            ("campaign", request.campaign.as_str()),
            ("call_id", call_id.as_deref().unwrap_or_default()),
        ] {
            if !value.is_empty() {
                params.push(value.into());
                conditions.push(format!("{column} = ${}", params.len()));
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
            "SELECT {COLUMNS}, position FROM sms_messages WHERE {} ORDER BY position DESC LIMIT {}",
            conditions.join(" AND "),
            size + 1
        );
        let rows = self.query(&sql, &params).await?;
        let last = rows.get(size - 1).filter(|_| rows.len() > size);
        Ok(SmsMessageList {
            messages: rows.iter().take(size).map(message_from).collect(),
            next_page_token: last.map(|row| row.int(COLUMN_COUNT).to_string()).unwrap_or_default(),
        })
    }

    /// Returns the tenant's message with this ID.
    pub async fn get_sms(&self, scope: &SmsScope, id: u64) -> Result<Option<SmsMessage>, Error> {
        let sql =
            format!("SELECT {COLUMNS} FROM sms_messages WHERE tenant = $1 AND message_id = $2");
        let params = [scope.tenant.as_str().into(), columns::call_id(id).into()];
        Ok(self.query(&sql, &params).await?.first().map(message_from))
    }

    /// Returns the state and the backlog of each provider that has ever been polled.
    pub async fn sms_providers(
        &self,
        scope: &SmsScope,
        now_ms: u64,
    ) -> Result<Vec<SmsProviderStatus>, Error> {
        let sql = "SELECT provider, state, error, leased_until, (
                SELECT COUNT(*) FROM sms_messages m
                WHERE m.tenant = $1 AND m.state = 'queued' AND m.provider = s.provider)
            FROM sms_sessions s WHERE tenant = $1 ORDER BY provider";
        let status = |row: &Row| {
            let is_lost = row.text(1) == "ready" && row.time(3) <= now_ms;
            SmsProviderStatus {
                name: row.text(0).to_owned(),
                protocol: String::new(),
                state: if is_lost { "connecting" } else { row.text(1) }.to_owned(),
                error: row.text(2).to_owned(),
                queued: row.int(4).cast_unsigned(),
            }
        };
        let rows = self.query_status(sql, &[scope.tenant.as_str().into()]).await?;
        Ok(rows.iter().map(status).collect())
    }
}

/// Returns the first messages of a call, oldest first.
pub(crate) async fn messages_of_call(
    db: &Database,
    tenant: &str,
    call_id: &str,
) -> Result<Vec<SmsMessage>, Error> {
    let sql = format!(
        "SELECT {COLUMNS} FROM sms_messages WHERE tenant = $1 AND call_id = $2
         ORDER BY position LIMIT {PAGE_SIZE_DEFAULT}"
    );
    Ok(db.query(&sql, &[tenant.into(), call_id.into()]).await?.iter().map(message_from).collect())
}
