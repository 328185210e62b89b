//! Adds the agents' notes to a page of contacts, for exports and the change feed.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{TenantName, v1::ContactRecord};

use crate::{Database, Error, Value, statement::key_equals};

sql_row! {
    struct NoteRow {
        tenant: TenantName,
        call_id: String,
        set_ms: u64 as Time = "set_at",
        agent: String,
        note: Option<String>,
    }

    struct StartRow {
        tenant: TenantName,
        call_id: String,
        started_ms: u64 as Time = "started_at",
    }
}

/// A tenant and a call ID.
type CallKey = (TenantName, String);

/// Fills in the `notes` of contacts.
pub(super) async fn add_notes(db: &Database, contacts: &mut [ContactRecord]) -> Result<(), Error> {
    let call_of = |contact: &ContactRecord| {
        (TenantName::new(&contact.tenant).into_owned(), contact.call_id.clone())
    };
    let select_from = |table: &str| {
        let is_call = key_equals(db.dialect(), "call_id", "$2");
        format!("SELECT @columns FROM {table} WHERE tenant = $1 AND {is_call} ORDER BY call_id")
    };

    let calls: BTreeSet<CallKey> = contacts.iter().map(call_of).collect();
    let mut rows: Vec<NoteRow> =
        db.fetch_each(&select_from("stored_dispositions"), parameters(calls.iter())).await?;
    rows.sort_by(|a, b| (a.set_ms, &a.agent).cmp(&(b.set_ms, &b.agent)));
    let mut entries = BTreeMap::<CallKey, Vec<NoteRow>>::new();
    for row in rows {
        entries.entry((row.tenant.clone(), row.call_id.clone())).or_default().push(row);
    }

    let rows: Vec<StartRow> =
        db.fetch_each(&select_from("stored_contacts"), parameters(entries.keys())).await?;
    let mut starts = BTreeMap::<CallKey, Vec<u64>>::new();
    for StartRow { tenant, call_id, started_ms } in rows {
        starts.entry((tenant, call_id)).or_default().push(started_ms);
    }

    for contact in contacts {
        // The entries of a later contact with the same call ID are left out.
        let (call, from_ms) = (call_of(contact), contact.started_at_ms);
        let later = starts.get(&call).into_iter().flatten().copied().filter(|ms| *ms > from_ms);
        let period = from_ms..later.min().unwrap_or(u64::MAX);
        let own = entries.get(&call).into_iter().flatten().filter(|it| period.contains(&it.set_ms));

        // The desk saves a note while it is typed, so only each agent's last entry counts.
        let mut agents = BTreeSet::new();
        let last = own.rev().filter(|it| agents.insert(it.agent.as_str()));
        let mut notes: Vec<&str> =
            last.filter_map(|it| it.note.as_deref()).filter(|note| !note.is_empty()).collect();
        notes.reverse();
        contact.notes = notes.join("\n");
    }
    Ok(())
}

fn parameters<'a>(calls: impl Iterator<Item = &'a CallKey>) -> Vec<Vec<Value>> {
    calls.map(|(tenant, call_id)| vec![tenant.into(), call_id.as_str().into()]).collect()
}
