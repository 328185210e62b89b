//! Adds the call variables to a page of contacts.

use std::collections::{BTreeMap, HashMap};

use api_types::v1::ContactRecord;

use crate::{Database, Error, columns::signed};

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
    let keys = contacts.iter().map(|contact| vec![signed(contact.contact_id).into()]).collect();
    let sql = "SELECT @columns FROM stored_contacts WHERE contact_id = $1";
    let rows: Vec<VariablesRow> = db.fetch_each(sql, keys).await?;

    let mut variables: BTreeMap<_, _> =
        rows.into_iter().map(|row| (row.contact_id, row.variables)).collect();
    for contact in contacts {
        contact.variables = variables.remove(&contact.contact_id).unwrap_or_default();
    }
    Ok(())
}
