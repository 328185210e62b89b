//! Adds callers who abandoned a queue to the campaigns that return their calls.

use api_types::{
    dial_policy,
    v1::{CallDirection, CallOutcome, CallRecord, ContactImportRow},
};

use super::{
    DAY_MS,
    campaign_row::{CampaignRow, CampaignState},
    contact_row::{CALLBACK_PRIORITY, Contact, ContactKey, ContactState},
    import::CONTACTS_MAX,
    validation::to_contact,
    working_set::WorkingSet,
};
use crate::{Error, Transaction, columns::number_key, contacts::NewContact};

/// The data field of a contact that was added for a return call.
const QUEUE_FIELD: &str = "abandoned_queue";

/// Handles the calls that a batch has stored for the first time.
pub(super) async fn apply(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    new_calls: &[NewContact<'_>],
) -> Result<(), Error> {
    let mut campaigns: Vec<CampaignRow> = set.campaigns.current.values().cloned().collect();
    campaigns.retain(|it| {
        it.state != CampaignState::Stopped && !it.document.return_abandoned.is_empty()
    });
    for campaign in &campaigns {
        let own =
            new_calls.iter().filter(|new| new.tenant.as_ref() == set.tenant).map(|new| new.call);
        let mut calls: Vec<&CallRecord> = own.filter(|call| concerns(campaign, call)).collect();
        calls.sort_by_key(|call| call.ended_ms);
        let numbers: Vec<&str> = calls.iter().map(|call| call.caller_normal.as_str()).collect();
        let mut ids = Contact::ids_by_number(tx, campaign.id, &numbers).await?;
        set.load_contacts(tx, ids.values().map(|id| (campaign.id, *id)).collect()).await?;

        let mut added = Vec::new();
        for call in calls {
            let number = number_key(&call.caller_normal);
            let is_abandoned = is_returnable(campaign, call);
            if is_abandoned && !ids.contains_key(&number) {
                let id = campaign.last_contact_id + added.len() as i64 + 1;
                let Some(mut contact) =
                    new_contact(&call.caller_normal, &call.queue, call.ended_ms)
                        .filter(|_| id <= CONTACTS_MAX)
                else {
                    continue;
                };
                contact.key = (campaign.id, id);
                ids.insert(number, id);
                added.push(contact.clone());
                set.contacts.current.insert(contact.key, contact);
            }
            let key = ids.get(&number).map(|id| (campaign.id, *id));
            let Some(contact) = key.and_then(|key| set.contacts.current.get_mut(&key)) else {
                continue;
            };
            if contact.state == ContactState::InProgress || contact.callback_ms != 0 {
                continue;
            }
            if is_abandoned {
                (contact.attempts, contact.carrier_failures, contact.invalid_numbers) = (0, 0, 0);
                let position = contact.numbers.iter().position(|it| *it == call.caller_normal);
                (contact.next_number, contact.updated_ms) = (position.unwrap_or(0), call.ended_ms);
                contact.schedule(CALLBACK_PRIORITY, call.ended_ms);
                set.resume_if_finished(campaign.id, call.ended_ms);
            } else if call.answered_ms != 0
                && contact.state == ContactState::Pending
                && contact.data().contains_key(QUEUE_FIELD)
            {
                // The caller has reached an agent in the meantime. Imported contacts stay pending.
                contact.updated_ms = call.ended_ms;
                contact.close(ContactState::Done);
            }
        }
        Contact::insert(tx, set.tenant, &added).await?;
        let row = set.campaigns.current.entry(campaign.id);
        row.and_modify(|row| row.last_contact_id += added.len() as i64);
    }
    Ok(())
}

/// Adds a contact that a campaign has called back before a rewind, although the repeated record of
/// the abandoned call has not added it. The campaign may have been stopped since.
pub(super) async fn add_called(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    campaign: &CampaignRow,
    number: &str,
    at_ms: u64,
) -> Result<Option<ContactKey>, Error> {
    let queue = campaign.document.return_abandoned.first().map_or("", String::as_str);
    let Some(mut contact) = new_contact(number, queue, at_ms) else { return Ok(None) };
    let key = (campaign.id, campaign.last_contact_id + 1);
    contact.key = key;
    Contact::insert(tx, set.tenant, &[contact]).await?;
    set.campaigns.current.entry(campaign.id).and_modify(|row| row.last_contact_id += 1);
    Ok(Some(key))
}

/// Returns true for a recent inbound call in one of the campaign's queues. A campaign that no node
/// has confirmed for a week has been deleted.
fn concerns(campaign: &CampaignRow, call: &CallRecord) -> bool {
    let recent = campaign.confirmed_ms.saturating_sub(DAY_MS)..campaign.confirmed_ms + 7 * DAY_MS;
    call.direction() == CallDirection::Inbound
        && call.caller_normal.starts_with('+')
        && campaign.document.return_abandoned.contains(&call.queue)
        && recent.contains(&call.ended_ms)
}

/// A caller ID can be forged, so return calls obey the tenant's rules for callback numbers.
fn is_returnable(campaign: &CampaignRow, call: &CallRecord) -> bool {
    let number = call.caller_normal.as_str();
    call.outcome() == CallOutcome::Abandoned
        && !call.callback
        && dial_policy::rejection_reason(&campaign.centre, number, Some(number)).is_none()
}

fn new_contact(number: &str, queue: &str, at_ms: u64) -> Option<Contact> {
    let row = ContactImportRow {
        numbers: vec![number.to_owned()],
        data: [(QUEUE_FIELD.to_owned(), queue.to_owned())].into(),
        ..ContactImportRow::default()
    };
    let contact = to_contact(1, &row, None, at_ms).ok();
    contact.filter(|contact| contact.numbers == row.numbers)
}
