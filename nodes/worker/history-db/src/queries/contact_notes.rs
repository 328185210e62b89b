//! Adds the agents' notes to a page of contacts, for exports.

use std::collections::BTreeMap;

use api_types::v1::ContactRecord;

use crate::{Database, Error, columns::signed, statement::id_list};

sql_row! {
    struct NoteRow {
        contact_id: i64 = "c.contact_id",
        note: String = "d.note",
    }
}

/// Fills in the `notes` of contacts.
pub(super) async fn add_notes(db: &Database, contacts: &mut [ContactRecord]) -> Result<(), Error> {
    let ids: Vec<i64> = contacts.iter().map(|contact| signed(contact.contact_id)).collect();
    // The desk saves a note while it is typed, so only each agent's last entry counts. The entries of
    // a later contact with the same call ID are left out.
    let belongs_to_contact = |entry: &str| {
        format!(
            "{entry}.tenant = c.tenant AND {entry}.call_id = c.call_id AND {entry}.set_at >= c.started_at
            AND NOT EXISTS (SELECT 1 FROM stored_contacts later
                WHERE later.tenant = c.tenant AND later.call_id = c.call_id
                    AND later.started_at > c.started_at AND later.started_at <= {entry}.set_at)"
        )
    };
    let sql = format!(
        "SELECT @columns FROM stored_contacts c CROSS JOIN stored_dispositions d
        WHERE c.contact_id IN {} AND {} AND d.note <> '' AND NOT EXISTS (
            SELECT 1 FROM stored_dispositions newer
            WHERE {} AND newer.agent = d.agent AND newer.set_at > d.set_at)
        ORDER BY d.set_at, d.agent",
        id_list(&ids),
        belongs_to_contact("d"),
        belongs_to_contact("newer"),
    );

    let mut notes = BTreeMap::<i64, Vec<String>>::new();
    let rows: Vec<NoteRow> = db.fetch_all(&sql, &[]).await?;
    for NoteRow { contact_id, note } in rows {
        notes.entry(contact_id).or_default().push(note);
    }
    for (contact, id) in contacts.iter_mut().zip(&ids) {
        contact.notes = notes.remove(id).unwrap_or_default().join("\n");
    }
    Ok(())
}
