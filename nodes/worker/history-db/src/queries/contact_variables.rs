//! Adds the call variables to a page of contacts.

use std::collections::{BTreeMap, HashMap};

use api_types::v1::ContactRecord;

use crate::{Database, Error, columns::signed, statement::id_list};

sql_row! {
    struct VariablesRow {
        contact_id: u64,
        variables: HashMap<String, String> as OrDefault<JsonText>,
    }
}

/// Fills in the `variables` of contacts.
pub(super) async fn add_variables(
    db: &Database,
    contacts: &mut [ContactRecord],
) -> Result<(), Error> {
    let ids: Vec<i64> = contacts.iter().map(|contact| signed(contact.contact_id)).collect();
    let sql = format!("SELECT @columns FROM stored_contacts WHERE contact_id IN {}", id_list(&ids));
    let rows: Vec<VariablesRow> = db.fetch_all(&sql, &[]).await?;

    let mut variables: BTreeMap<_, _> =
        rows.into_iter().map(|row| (row.contact_id, row.variables)).collect();
    for contact in contacts {
        contact.variables = variables.remove(&contact.contact_id).unwrap_or_default();
    }
    Ok(())
}
