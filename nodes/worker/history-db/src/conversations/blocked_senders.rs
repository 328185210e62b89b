//! The addresses whose messages are stored without being routed.

use api_types::{
    TenantName,
    v1::{BlockedSender, BlockedSenderSearch, MessageJournalEntry},
};

use super::{
    MessageStore,
    journal::{ATTEMPTS_MAX, Freshness, Lock, keeps_rewinding},
};
use crate::{Error, Transaction, Value, columns::stored_name, row, statement::Statement};

const PAGE_ROWS: usize = 1_000;
const ONE_SENDER: &str = "blocked_senders WHERE tenant = $1 AND inbox = $2 AND address = $3";

sql_row! {
    impl BlockedSender: Encode {
        inbox: String,
        address: String,
        blocked_by: String as OrDefault,
        blocked_ms: u64 as Time = "blocked_at",
    }
}

impl MessageStore {
    pub(super) async fn blocked_senders(
        &self,
        tenant: TenantName<&str>,
        search: &BlockedSenderSearch,
    ) -> Result<Vec<BlockedSender>, Error> {
        self.ensure_current(tenant, 0, Freshness::Recent).await?;
        let mut statement = Statement::new(&self.db, tenant);
        let sql = format!(
            "SELECT @columns FROM blocked_senders WHERE tenant = $1 AND inbox IN {}
            ORDER BY inbox, address LIMIT {PAGE_ROWS} OFFSET {}",
            statement.bind_list(&search.inboxes),
            search.offset
        );
        statement.fetch_all(&sql).await
    }

    pub(super) async fn unblock(
        &self,
        tenant: TenantName<&str>,
        sender: BlockedSender,
    ) -> Result<(), Error> {
        self.ensure_current(tenant, 0, Freshness::Recent).await?;
        for _ in 0..ATTEMPTS_MAX {
            let mut journal = self.begin(tenant, Lock::Messages).await?;
            let mut entry = MessageJournalEntry::default();
            let one = vec![(sender.inbox.clone(), sender.address.clone())];
            if !blocked_among(&mut journal.tx, tenant, one).await?.is_empty() {
                entry.unblocked.push(sender.clone());
            }
            if self.commit(journal, entry).await? {
                return Ok(());
            }
        }
        Err(keeps_rewinding())
    }
}

/// Returns those of the senders, each an inbox and an address, who are blocked.
pub(super) async fn blocked_among(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    senders: Vec<(String, String)>,
) -> Result<Vec<(String, String)>, Error> {
    if !tx.has_conversation_turns() {
        return Ok(Vec::new());
    }
    let keys = senders.iter().map(|(inbox, address)| key(tenant, inbox, address).into()).collect();
    let sql = format!("SELECT @columns FROM {ONE_SENDER}");
    let rows: Vec<BlockedSender> = tx.fetch_each(&sql, keys).await?;
    Ok(rows.into_iter().map(|row| (row.inbox, row.address)).collect())
}

/// Applies the changes of a journal entry.
pub(super) async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entry: &MessageJournalEntry,
) -> Result<(), Error> {
    let rows = entry.blocked.iter().map(|it| row::encode(it, [("tenant", tenant.into())]));
    tx.insert("blocked_senders", rows.collect(), "ON CONFLICT DO NOTHING").await?;
    for BlockedSender { inbox, address, .. } in &entry.unblocked {
        tx.execute(&format!("DELETE FROM {ONE_SENDER}"), &key(tenant, inbox, address)).await?;
    }
    Ok(())
}

fn key(tenant: TenantName<&str>, inbox: &str, address: &str) -> [Value; 3] {
    [tenant.into(), stored_name(inbox).into(), stored_name(address).into()]
}
