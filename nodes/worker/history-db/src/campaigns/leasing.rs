//! Selects the contacts to reach next, and stores an attempt for each.

use std::collections::BTreeSet;

use api_types::v1::{
    AttemptOutcome, CallVariable, CampaignLease, CampaignLeaseResult, CampaignMode, CampaignTask,
    DialPermit, JournalTotal, journal_total,
};

use super::{
    DAY_MS, MINUTE_MS,
    attempt_row::{Attempt, OFFER_WINDOW_MS, RECORDS_LOST, Stage, shard_key},
    callbacks,
    calling_hours::CallingHours,
    campaign_row::{CampaignRow, CampaignState},
    contact_row::{
        CALLBACK_PRIORITY, Contact, ContactKey, ContactState, NEW_PRIORITY, agent_list, zones_list,
    },
    number_records::{Clearance, NumberHistories},
    replay, sms_attempts, tenant_of, time_zones,
    working_set::WorkingSet,
};
use crate::{
    Database, Error, Transaction, Value, do_not_call::campaign_contacts, value::random_id,
};

const PERMITS_MAX: usize = 500;
/// The permits of one lease become one Raft log entry, so their data is limited.
const PERMIT_BYTES_MAX: usize = 512 << 10;
/// The contacts that are read beyond those that are wanted, because some may be on the do-not-call
/// list, or have to wait. The second amount is read only if the first is not enough.
const SPARE_CANDIDATES: [usize; 2] = [16, 2_000];
/// A search for candidates reads about this many rows at most, however many time zones are open.
const CANDIDATE_ROWS_MAX: usize = 20_000;
/// The time for connecting an agent, after the preview if there is one.
const DIAL_WINDOW_MS: u64 = MINUTE_MS;
/// How long an agent can preview a contact if the campaign sets no limit.
const PREVIEW_MS_MAX: u64 = 10 * MINUTE_MS;
/// How long a permit that was issued to the tenant's previous shard waits for its records.
const PREVIOUS_SHARD_TIMEOUT_MS: u64 = 10 * MINUTE_MS;

sql_row! {
    /// A contact that may be dialled. The most urgent one sorts first.
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    struct DueContact {
        priority: i64,
        due_ms: u64 as Time = "due_at",
        campaign_contact_id: i64,
        zones: String,
    }
}

/// What one campaign may lease.
pub(super) struct Quota<'a> {
    pub(super) contacts: usize,
    /// The agents whose scheduled callbacks may be dialled.
    pub(super) free_agents: &'a [String],
    /// The limit for the contacts' names and data. The last contact may exceed it.
    pub(super) bytes: usize,
    pub(super) now_ms: u64,
    /// The calling hours must last until this time.
    pub(super) until_ms: u64,
    pub(super) shard: &'a str,
    pub(super) stage: Stage,
}

pub(super) async fn run(
    db: &Database,
    task: &CampaignTask,
    lease: &CampaignLease,
) -> Result<CampaignLeaseResult, Error> {
    let (tenant, now_ms) = (tenant_of(task), task.now_ms);
    let shard = shard_key(&lease.cluster, lease.shard);
    let mut tx = db.begin_for(tenant).await?;
    let mut set = WorkingSet::load(&mut tx, tenant).await?;
    set.holidays = &task.holidays;
    let ids = confirm_documents(&mut tx, &mut set, task).await?;
    if tx.awaited_records(tenant).is_some_and(|awaited| awaited.shard != shard) {
        tx.suspend(tenant, replay::OTHER_SHARD.to_owned());
        tx.stop_awaiting_records(tenant).await?;
    }
    // The shard's watermark follows the records of all permits that the database has lost.
    let awaits_records = tx.awaited_records(tenant).is_some();
    let needs_confirmation =
        awaits_records || end_lost_attempts(&mut tx, &mut set, &shard, now_ms).await?;
    let may_lease = !awaits_records && tx.may_contact(tenant);
    sms_attempts::withdraw_outdated(&mut tx, &set, now_ms).await?;
    sms_attempts::collect_outcomes(&mut tx, &mut set, now_ms).await?;
    set.save_contacts(&mut tx).await?;

    let mut result = CampaignLeaseResult { needs_confirmation, ..Default::default() };
    result.opted_out_numbers = campaign_contacts::numbers_to_revoke(&mut tx, tenant).await?;
    for id in ids {
        let Some(campaign) = set.campaigns.current.get(&id).cloned() else { continue };
        if campaign.state == CampaignState::Paused && !campaign.pause_reason.is_empty() {
            result.paused_automatically.push(campaign.name.clone());
        }
        if campaign.state != CampaignState::Running {
            continue;
        }
        if !may_lease {
            result.running.push(campaign.name);
            continue;
        }
        if is_finished(&mut tx, &campaign).await? {
            set.set_state(id, CampaignState::Finished, "", now_ms);
            continue;
        }
        if campaign.document.mode() == CampaignMode::Sms {
            sms_attempts::queue(&mut tx, &mut set, &campaign, &shard, now_ms).await?;
        } else if let Some(demand) = lease.demand.iter().find(|it| it.campaign == campaign.name) {
            let used_bytes: usize = result.permits.iter().map(prost::Message::encoded_len).sum();
            let quota = Quota {
                contacts: (demand.permits as usize).min(PERMITS_MAX - result.permits.len()),
                free_agents: &demand.free_agents,
                bytes: PERMIT_BYTES_MAX.saturating_sub(used_bytes),
                now_ms,
                until_ms: now_ms + dial_window_ms(&campaign),
                shard: &shard,
                stage: Stage::Leased,
            };
            for (attempt, contact) in lease_contacts(&mut tx, &mut set, &campaign, &quota).await? {
                result.permits.push(to_permit(&campaign, attempt, contact, quota.until_ms));
            }
        }
        result.running.push(campaign.name);
    }
    let permits = JournalTotal {
        kind: journal_total::Kind::DialPermits.into(),
        subject: shard,
        total: result.permits.len() as u64,
        valid_until_ms: now_ms + OFFER_WINDOW_MS,
        ..JournalTotal::default()
    };
    tx.add_to_total(tenant, permits);
    set.save(&mut tx, &task.subscriptions).await?;
    tx.commit().await.map(|()| result)
}

/// Starts attempts for the due contacts that may be reached now, most urgent first.
pub(super) async fn lease_contacts(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    campaign: &CampaignRow,
    quota: &Quota<'_>,
) -> Result<Vec<(Attempt, Contact)>, Error> {
    if quota.contacts == 0 {
        return Ok(Vec::new());
    }
    let holidays = set.holidays_of(campaign);
    let mut hours = CallingHours::new(campaign, holidays, quota.now_ms, quota.until_ms);
    let mut candidates = Vec::new();
    for limit in SPARE_CANDIDATES.map(|spare| quota.contacts + spare) {
        let mut due = find_candidates(tx, campaign.id, quota, limit, &mut hours).await?;
        let has_more = due.len() == limit;
        set.load_contacts(tx, due.iter().copied().collect()).await?;
        set.apply_do_not_call(tx).await?;
        resolve_time_zones(tx, set, &due).await?;
        due.retain(|key| {
            let Some(contact) = set.contacts.current.get_mut(key) else { return false };
            close_if_exhausted(contact, campaign);
            contact.state == ContactState::Pending && hours.allow(&contact.zones)
        });
        candidates = check_number_records(tx, set, campaign, due, quota.now_ms).await?;
        if !has_more || candidates.len() >= quota.contacts {
            break;
        }
    }

    let (mut leased, mut bytes, mut busy_agents) = (Vec::new(), 0, BTreeSet::new());
    for (key, needs_agent) in candidates {
        if leased.len() >= quota.contacts || bytes >= quota.bytes {
            break;
        }
        let Some(contact) = set.contacts.current.get_mut(&key) else { continue };
        let Some(number) = contact.number_to_dial().map(str::to_owned) else { continue };
        // The shard would refuse this contact until an agent can be reserved.
        let is_predictive = campaign.document.mode() == CampaignMode::Predictive;
        let agent_guaranteed = contact.agent_guaranteed || needs_agent;
        if is_predictive && agent_guaranteed && quota.free_agents.is_empty() {
            continue;
        }
        let agent = &contact.callback_agent;
        if !agent.is_empty() && !busy_agents.insert(agent.clone()) {
            continue;
        }
        let attempt = Attempt {
            id: random_id()?,
            contact: key,
            shard: quota.shard.to_owned(),
            started_ms: quota.now_ms,
            number,
            stage: quota.stage,
            ..Attempt::default()
        };
        (contact.state, contact.updated_ms) = (ContactState::InProgress, quota.now_ms);
        bytes += contact.name.len() + contact.data.len();
        set.attempts.current.insert(attempt.id, attempt.clone());
        leased.push((attempt, Contact { agent_guaranteed, ..contact.clone() }));
    }
    Ok(leased)
}

/// Corrects the time zones of contacts that an earlier release imported. That moves each of them to
/// another due list, so it happens once.
async fn resolve_time_zones(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    keys: &[ContactKey],
) -> Result<(), Error> {
    let mut lists = BTreeSet::new();
    for key in keys {
        if let Some(contact) = set.contacts.current.get_mut(key)
            && time_zones::is_unresolved(&contact.zones)
        {
            contact.zones = time_zones::of_contact(&contact.zones, &contact.numbers);
            lists.insert((key.0, contact.zones.clone()));
        }
    }
    Contact::add_zone_lists(tx, lists).await
}

/// Returns the contacts whose next numbers may be tried now, each with whether it needs a guaranteed
/// agent. The others get a later due time, so that the next lease does not read them again.
async fn check_number_records(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    campaign: &CampaignRow,
    keys: Vec<ContactKey>,
    now_ms: u64,
) -> Result<Vec<(ContactKey, bool)>, Error> {
    let numbers = keys.iter().filter_map(|key| set.contacts.current.get(key)?.number_to_dial());
    let numbers: BTreeSet<String> = numbers.map(str::to_owned).collect();
    let histories = NumberHistories::load(tx, set, &campaign.centre, &numbers, now_ms).await?;

    let mut allowed = Vec::new();
    for key in keys {
        let Some(contact) = set.contacts.current.get_mut(&key) else { continue };
        match histories.clearance(contact, campaign.document.mode(), now_ms) {
            Clearance::Allowed => allowed.push((key, false)),
            Clearance::WithGuaranteedAgent => allowed.push((key, true)),
            Clearance::PostponedUntil(due_ms) => contact.due_ms = due_ms,
        }
    }
    Ok(allowed)
}

/// Closes a pending contact that cannot be tried again. The attempt limit may have been lowered
/// since its retry was scheduled.
fn close_if_exhausted(contact: &mut Contact, campaign: &CampaignRow) {
    let may_try =
        contact.callback_ms != 0 || contact.attempts < i64::from(campaign.document.attempts_max);
    if contact.state == ContactState::Pending && (!may_try || contact.number_to_dial().is_none()) {
        contact.close(ContactState::Done);
    }
}

/// Returns the first due contacts of the free agents and of the time zones that may be called.
async fn find_candidates(
    tx: &mut Transaction,
    campaign: i64,
    quota: &Quota<'_>,
    limit: usize,
    hours: &mut CallingHours<'_>,
) -> Result<Vec<ContactKey>, Error> {
    let mut open = Contact::zone_lists(tx, campaign).await?;
    open.retain(|zones| hours.may_allow(zones));
    let agents: BTreeSet<String> = quota.free_agents.iter().map(|it| agent_list(it)).collect();
    let list_limit = limit.min((CANDIDATE_ROWS_MAX / open.len().max(1)).max(1));
    let key = |list: String| vec![campaign.into(), list.into(), Value::Time(quota.now_ms)];
    let due = "SELECT @columns FROM stored_campaign_contacts
        WHERE campaign_id = $1 AND due_list = $2 AND due_at <= $3";

    // Each priority is searched separately, which skips the many retries that are not due yet.
    let mut keys: Vec<Vec<Value>> = Vec::new();
    for priority in CALLBACK_PRIORITY..=NEW_PRIORITY {
        keys.extend(open.iter().map(|it| [key(zones_list(it)), vec![priority.into()]].concat()));
    }
    let sql =
        format!("{due} AND priority = $4 ORDER BY due_at, campaign_contact_id LIMIT {list_limit}");
    let mut found: Vec<DueContact> = tx.fetch_each(&sql, keys).await?;
    let sql = format!("{due} ORDER BY priority, due_at, campaign_contact_id LIMIT {limit}");
    found.extend(tx.fetch_each::<DueContact>(&sql, agents.into_iter().map(key).collect()).await?);
    // An agent's list has contacts in any time zone.
    found.retain(|contact| hours.may_allow(&contact.zones));
    found.sort_unstable();
    Ok(found
        .into_iter()
        .take(limit)
        .map(|contact| (campaign, contact.campaign_contact_id))
        .collect())
}

/// Stores the current documents, stops the campaigns whose document was deleted, and returns the IDs
/// of the others.
async fn confirm_documents(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    task: &CampaignTask,
) -> Result<Vec<i64>, Error> {
    let mut ids = Vec::new();
    for document in &task.campaigns {
        let before_ms = set.campaign_named(&document.name).map(|it| it.confirmed_ms);
        let campaign = set.confirm(tx, document, task).await?;
        if before_ms != Some(campaign.confirmed_ms) {
            callbacks::release_overdue(tx, &campaign, task.now_ms).await?;
        }
        ids.push(campaign.id);
    }
    // A campaign that was confirmed recently may just be newer than this task's documents.
    let is_deleted = |campaign: &&CampaignRow| {
        !ids.contains(&campaign.id)
            && campaign.deleted_ms == 0
            && campaign.confirmed_ms + 2 * MINUTE_MS < task.now_ms
    };
    let deleted: Vec<i64> =
        set.campaigns.current.values().filter(is_deleted).map(|it| it.id).collect();
    for id in deleted {
        set.stop(tx, id, task.now_ms).await?;
        set.campaigns.current.entry(id).and_modify(|it| it.deleted_ms = task.now_ms);
    }
    Ok(ids)
}

/// Ends the attempts whose records can no longer be expected. Returns true if others are waiting
/// for the shard's watermark.
async fn end_lost_attempts(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    shard: &str,
    now_ms: u64,
) -> Result<bool, Error> {
    let expired_ms = now_ms.saturating_sub(OFFER_WINDOW_MS);
    let mut lost = Attempt::load_unfinished(tx, set.tenant, &[Stage::Leased], expired_ms).await?;
    let needs_confirmation = lost.iter().any(|attempt| attempt.shard == shard);
    lost.retain(|it| it.shard != shard && it.started_ms + PREVIOUS_SHARD_TIMEOUT_MS < now_ms);
    let (stages, day_ago_ms) = ([Stage::Accepted, Stage::Dialled], now_ms.saturating_sub(DAY_MS));
    lost.extend(Attempt::load_unfinished(tx, set.tenant, &stages, day_ago_ms).await?);
    let ids: Vec<u64> = lost.iter().map(|attempt| attempt.id).collect();
    set.add_attempts(tx, lost).await?;
    for id in ids {
        set.end_attempt(id, AttemptOutcome::Unknown, RECORDS_LOST, now_ms);
    }
    Ok(needs_confirmation)
}

/// Returns true if all contacts are done. A campaign that has had no contacts yet, or that returns
/// abandoned calls, waits for more.
async fn is_finished(tx: &mut Transaction, campaign: &CampaignRow) -> Result<bool, Error> {
    if campaign.last_contact_id == 0 || !campaign.document.return_abandoned.is_empty() {
        return Ok(false);
    }
    // Sorting by the index's columns keeps PostgreSQL from scanning the table for a first match.
    let sql = "SELECT 1 FROM stored_campaign_contacts
        WHERE campaign_id = $1 AND state BETWEEN 'in-progress' AND 'pending'
        ORDER BY state, campaign_contact_id LIMIT 1";
    Ok(tx.query(sql, &[campaign.id.into()]).await?.is_empty())
}

fn dial_window_ms(campaign: &CampaignRow) -> u64 {
    match (campaign.document.mode(), campaign.document.preview_seconds) {
        (CampaignMode::Preview, 0) => PREVIEW_MS_MAX,
        (CampaignMode::Preview, seconds) => u64::from(seconds) * 1_000 + DIAL_WINDOW_MS,
        _ => DIAL_WINDOW_MS,
    }
}

fn to_permit(
    campaign: &CampaignRow,
    attempt: Attempt,
    contact: Contact,
    dial_by_ms: u64,
) -> DialPermit {
    DialPermit {
        attempt: attempt.id,
        campaign: campaign.name.clone(),
        contact: contact.key.1.cast_unsigned(),
        number: attempt.number,
        data: contact
            .data()
            .into_iter()
            .map(|(name, value)| CallVariable { name, value })
            .collect(),
        name: contact.name,
        agent: contact.callback_agent,
        offer_by_ms: attempt.started_ms + OFFER_WINDOW_MS,
        dial_by_ms,
        agent_guaranteed: contact.agent_guaranteed,
    }
}
