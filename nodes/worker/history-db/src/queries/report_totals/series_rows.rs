//! Stores which contacts are first contacts and repeat calls, so that a search can list the calls
//! behind first-contact resolution (FCR).

use std::collections::BTreeMap;

use api_types::TenantName;

use super::Counters;
use crate::{
    Error, Transaction, Value, columns::name, contacts::NewContact, row::NamedValues,
    statement::key_equals,
};

sql_row! { struct ContactKey { contact_id: i64, tenant: TenantName } }

/// The changes that one batch makes to `stored_contact_series`.
#[derive(Default)]
pub(super) struct SeriesRows {
    added: Vec<NamedValues>,
    /// The tenant, the phone number and the start of each first contact that another call followed.
    unresolved: Vec<Vec<Value>>,
}

impl SeriesRows {
    /// Adds a contact that has been counted as `counts`.
    pub(super) fn add(&mut self, contact: &NewContact<'_>, queue: &str, counts: &Counters) {
        let (is_first_contact, is_repeat) = (counts.first_contacts > 0, counts.repeat_calls > 0);
        if is_first_contact || is_repeat {
            let tenant = contact.tenant.as_ref();
            self.added.push(row(contact.contact_id, tenant, queue, is_first_contact, is_repeat));
        }
    }

    pub(super) fn mark_unresolved(
        &mut self,
        (tenant, number): &(TenantName, String),
        started_ms: u64,
    ) {
        let key = vec![tenant.into(), number.as_str().into(), Value::Time(started_ms)];
        self.unresolved.push(key);
    }

    pub(super) async fn write(self, tx: &mut Transaction) -> Result<(), Error> {
        tx.insert("stored_contact_series", self.added, "").await?;

        let sql = format!(
            "SELECT @columns FROM stored_contacts WHERE tenant = $1 AND {} AND started_at = $3
            ORDER BY caller_key",
            key_equals(tx.dialect(), "caller_key", "$2")
        );
        let found: Vec<ContactKey> = tx.fetch_each(&sql, self.unresolved).await?;
        let found: BTreeMap<i64, TenantName> =
            found.into_iter().map(|it| (it.contact_id, it.tenant)).collect();

        // Unlike an UPDATE statement, a conflict uses the primary key whatever the statistics say.
        let rows =
            found.iter().map(|(id, tenant)| row(*id, tenant.as_ref(), "", false, false)).collect();
        let update = "ON CONFLICT (contact_id) DO UPDATE SET is_resolved = FALSE";
        tx.insert("stored_contact_series", rows, update).await
    }
}

fn row(
    id: i64,
    tenant: TenantName<&str>,
    queue: &str,
    is_first_contact: bool,
    is_repeat: bool,
) -> NamedValues {
    vec![
        ("contact_id", id.into()),
        ("tenant", tenant.into()),
        ("queue", name(queue)),
        ("is_first_contact", is_first_contact.into()),
        ("is_resolved", is_first_contact.into()),
        ("is_repeat", is_repeat.into()),
    ]
}
