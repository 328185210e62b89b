//! Connects contacts with the categories and conversation metrics of their transcripts.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{ContactRecord, ConversationMetrics},
};

use super::transcript_rows::with_talk_share;
use crate::{
    Database, Error, Transaction, Value,
    columns::signed,
    statement::{id_list, sums_of},
};

/// The condition that the row `k` of `contact_categories` belongs to the contact `c`.
pub(crate) const IS_CONTACT_CATEGORY: &str =
    "k.tenant = c.tenant AND k.call_id = c.call_id AND k.started_at = c.started_at";

/// The condition that the contact `c` has a recording whose transcript may still come.
pub(crate) const AWAITS_TRANSCRIPT: &str = "EXISTS (SELECT 1 FROM stored_recordings r
    LEFT JOIN stored_transcripts t ON t.tenant = r.tenant AND t.recording_id = r.recording_id
    WHERE r.tenant = c.tenant AND r.call_id = c.call_id AND r.call_started_at = c.started_at
        AND NOT r.is_discarded AND (r.state <> 'ready' OR t.state = 'pending') LIMIT 1 OFFSET 0)";

sql_row! {
    struct ContactCategory {
        contact_id: i64 = "c.contact_id",
        category: String = "k.category",
    }
}

/// Fills in the categories of contacts.
pub(crate) async fn add_categories(
    db: &Database,
    contacts: &mut [ContactRecord],
) -> Result<(), Error> {
    let ids: Vec<i64> = contacts.iter().map(|contact| signed(contact.contact_id)).collect();
    if !ids.is_empty() {
        let mut categories = by_contact(db.fetch_all(&select_categories(&ids), &[]).await?);
        for (contact, id) in contacts.iter_mut().zip(&ids) {
            contact.categories = categories.remove(id).unwrap_or_default();
        }
    }
    Ok(())
}

/// Returns the categories of those contacts that have any.
pub(crate) async fn categories(
    tx: &mut Transaction,
    contact_ids: &[i64],
) -> Result<BTreeMap<i64, Vec<String>>, Error> {
    if contact_ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    Ok(by_contact(tx.fetch_all(&select_categories(contact_ids), &[]).await?))
}

/// Returns the sums of the metrics of a contact's transcripts, if it has any.
pub(crate) async fn conversation(
    db: &Database,
    contact: &ContactRecord,
) -> Result<Option<ConversationMetrics>, Error> {
    let sql = format!(
        "SELECT {} FROM stored_transcripts t
        WHERE t.tenant = $1 AND t.call_id = $2 AND t.call_started_at = $3",
        sums_of::<ConversationMetrics>("t")
    );
    let key = [
        TenantName::new(&contact.tenant).into(),
        contact.call_id.as_str().into(),
        Value::Time(contact.started_at_ms),
    ];
    Ok(db.fetch_one::<Option<_>>(&sql, &key).await?.map(with_talk_share))
}

fn select_categories(contact_ids: &[i64]) -> String {
    format!(
        "SELECT DISTINCT @columns FROM stored_contacts c CROSS JOIN contact_categories k
         WHERE c.contact_id IN {} AND {IS_CONTACT_CATEGORY} ORDER BY contact_id, category",
        id_list(contact_ids)
    )
}

fn by_contact(rows: Vec<ContactCategory>) -> BTreeMap<i64, Vec<String>> {
    let mut categories = BTreeMap::<_, Vec<_>>::new();
    for row in rows {
        categories.entry(row.contact_id).or_default().push(row.category);
    }
    categories
}
