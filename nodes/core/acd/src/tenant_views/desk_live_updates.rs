//! Computes incremental updates of agents, queues, calls and voicemails for the desk, the web
//! application for agents and supervisors. Times are absolute, so a row does not change merely
//! because time passes.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use core_types::v1::{
    AlertMetric, DeskAgent, DeskCall, DeskNote, DeskQueue, DeskUpdate, VoicemailInfo,
};
use router::{AgentAvailability, AssignmentStage};

use super::admin_queries::{call_state_name, current_party_name, not_ready_reason, queue_name_of};
use super::alert_evaluation::alert_times;
use super::call_parties::{desk_parties, visit_parties};
use super::conversation_queries::{channels_of, conversations_of};
use super::direction_name;
use super::interval_queries::visits_of_today;
use crate::call_statistics::Counts;
use crate::call_store::{Call, CallStore};
use crate::caller_id_lookup::CALLER_NAME;
use crate::context::Context;
use crate::parts::Parts;
use crate::router_state::{Agent, Queue, channel_of, state_name};
use crate::slab_table::{AgentKey, CallKey, QueueKey, SlabKey, SlabTable};
use crate::state_machine_output::id_to_hex;
use crate::tenant_state_machine::Tenant;
use crate::voicemail::VoicemailStore;
use crate::{Name, agents, call_recording, caller_details, config_document, monitoring, queues};

/// Remembers which agents, queues, calls and voicemails one subscriber to live updates has already
/// received. A new cursor receives everything.
#[derive(Debug, Default)]
pub struct LiveUpdateCursor {
    agents: RowContentHashes,
    queues: RowContentHashes,
    calls: RowContentHashes,
    voicemails: Vec<(u64, i32, String)>,
    /// The position at which the scan for changes resumes: a table (agents, queues or calls) and a
    /// row index in that table.
    next: (ChangeScanTable, u32),
    skips_unwritten_rows: bool,
}

impl LiveUpdateCursor {
    /// Chooses whether the next scans skip the agents and calls whose own rows have not been written.
    /// Such a scan is cheap in a tenant of any size. It finds offers and changes of state, but only
    /// a complete scan finds a change that comes from elsewhere, such as from monitoring.
    pub fn skip_unwritten_rows(&mut self, skips: bool) {
        self.skips_unwritten_rows = skips;
    }
}

/// The name and content hash of each agent, queue or call as of the previous scan, indexed by table
/// slot. A different hash in the next scan means that the item has changed.
#[derive(Debug, Default)]
struct RowContentHashes {
    hashes: Vec<Option<(Name, u64)>>,
    /// The revision of each slot when it was hashed.
    revisions: Vec<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ChangeScanTable {
    #[default]
    Agents,
    Queues,
    Calls,
}

/// The agents, queues, calls and voicemails that changed since the previous scan, as live updates
/// for the desk web application.
#[derive(Debug, Default)]
pub struct LiveUpdateChanges {
    /// The changed and removed items. Their display names are not filled in yet.
    pub updates: DeskUpdate,
    /// For each changed call, the configuration resource that identifies the caller, if any. It is
    /// given as a kind (`Agent` or `Caller`) and a name.
    pub callers: Vec<Option<(&'static str, String)>>,
}

impl Tenant {
    /// Checks up to `rows_max` more agents, queues or calls for changes to send to the desk web
    /// application. Returns false when the scan is complete; calling it again starts a new scan.
    pub fn scan_desk_changes(
        &self,
        cursor: &mut LiveUpdateCursor,
        rows_max: u32,
        changes: &mut LiveUpdateChanges,
    ) -> bool {
        let LiveUpdateChanges { updates, callers } = changes;
        let (rows, from) = cursor.next;
        let skips = cursor.skips_unwritten_rows;
        let (end, after) = match rows {
            ChangeScanTable::Agents => {
                let fingerprint =
                    |key, row: &Agent| Some((row.name().clone(), hash_agent(&self.cx, key, row)));
                let emit = |key, row: &Agent| updates.agents.push(desk_agent(&self.cx, key, row));
                let end = scan_table(
                    self.cx.router.agents(),
                    &mut cursor.agents,
                    (from, rows_max, skips),
                    fingerprint,
                    emit,
                    &mut updates.agents_gone,
                );
                (end, ChangeScanTable::Queues)
            }
            ChangeScanTable::Queues => {
                let fingerprint = |key, row: &Queue| {
                    (!row.removed).then(|| (row.name().clone(), hash_queue(&self.cx, key, row)))
                };
                let emit = |key, row: &Queue| updates.queues.push(desk_queue(&self.cx, key, row));
                let end = scan_table(
                    self.cx.router.queues(),
                    &mut cursor.queues,
                    (from, rows_max, false),
                    fingerprint,
                    emit,
                    &mut updates.queues_gone,
                );
                (end, ChangeScanTable::Calls)
            }
            ChangeScanTable::Calls => {
                let fingerprint = |_: CallKey, row: &Call| {
                    (!row.is_ended())
                        .then(|| (id_to_hex(row.id()).into(), hash_call(&self.cx, row)))
                };
                let emit = |_: CallKey, row: &Call| {
                    updates.calls.push(desk_call(&self.cx, row));
                    callers.push(caller_document_key(&self.cx, row));
                };
                let end = scan_table(
                    &self.cx.calls,
                    &mut cursor.calls,
                    (from, rows_max, skips),
                    fingerprint,
                    emit,
                    &mut updates.calls_gone,
                );
                (end, ChangeScanTable::Agents)
            }
        };
        cursor.next = end.map_or((after, 0), |from| (rows, from));
        let is_more = cursor.next != (ChangeScanTable::Agents, 0);
        if !is_more {
            self.cx.parts.voicemail.scan_voicemail_changes(&mut cursor.voicemails, updates);
            // Do not report an agent, queue or call as removed if it is also reported as changed.
            // That happens when it has only moved to another slot in its table.
            updates
                .agents_gone
                .retain(|removed| updates.agents.iter().all(|row| row.name != *removed));
            updates
                .queues_gone
                .retain(|removed| updates.queues.iter().all(|row| row.name != *removed));
            updates
                .calls_gone
                .retain(|removed| updates.calls.iter().all(|row| row.call != *removed));
        }
        is_more
    }
}

fn hash_agent(cx: &Context<Parts>, key: AgentKey, agent: &Agent) -> u64 {
    let mut fingerprint = DefaultHasher::new();
    let assigned = agent.assigned().iter().map(|assigned| cx.calls[assigned.item].id());
    (agent.state() as u8, agent.status().since, agent.until(), agent.reachable())
        .hash(&mut fingerprint);
    (&agent.policy.team, not_ready_reason(cx, agent), answered_today(&cx.calls, key, agent))
        .hash(&mut fingerprint);
    agent.policy.is_deactivated.hash(&mut fingerprint);
    active_browser_phone(cx, agent).hash(&mut fingerprint);
    assigned.for_each(|call| call.hash(&mut fingerprint));
    monitoring::monitor_info(cx, agent.name()).hash(&mut fingerprint);
    (agents::disposition_due(cx, agent), agent.disposition_revision).hash(&mut fingerprint);
    cx.parts.alerts.active_of(&AlertMetric::OF_AGENT, agent.name()).hash(&mut fingerprint);
    agent.memberships().iter().for_each(|member| member.queue.slot().hash(&mut fingerprint));
    if serves_text(agent) || !agent.conversations().is_empty() {
        (channels_of(cx, agent), conversations_of(cx, agent)).hash(&mut fingerprint);
    }
    fingerprint.finish()
}

fn desk_agent(cx: &Context<Parts>, key: AgentKey, agent: &Agent) -> DeskAgent {
    DeskAgent {
        name: agent.name().to_string(),
        title: String::new(),
        team: agent.policy.team.to_string(),
        state: state_name(agent.state()).to_owned(),
        reason: not_ready_reason(cx, agent).to_owned(),
        since_ms: agent.status().since,
        until_ms: agent.until().unwrap_or_default(),
        calls: agent
            .assigned()
            .iter()
            .map(|assigned| id_to_hex(cx.calls[assigned.item].id()))
            .collect(),
        queues: agent
            .memberships()
            .iter()
            .map(|member| cx.router[member.queue].name().to_string())
            .collect(),
        answered: answered_today(&cx.calls, key, agent),
        reachable: agent.reachable(),
        active_browser_phone: active_browser_phone(cx, agent).to_owned(),
        deactivated: agent.policy.is_deactivated,
        alerts: cx.parts.alerts.active_of(&AlertMetric::OF_AGENT, agent.name()),
        disposition_due: agents::disposition_due(cx, agent).map(id_to_hex).unwrap_or_default(),
        monitoring: monitoring::monitor_info(cx, agent.name()),
        disposition_revision: agent.disposition_revision,
        conversations: conversations_of(cx, agent),
        channels: channels_of(cx, agent),
    }
}

fn serves_text(agent: &Agent) -> bool {
    agent.text_client != crate::router_state::TextClient::Unknown
        || router::Channel::all().any(|it| it.is_text() && agent.config().reachable[it.index()])
}

fn active_browser_phone<'a>(cx: &Context<Parts>, agent: &'a Agent) -> &'a str {
    agent.active_browser_phone(cx.cluster_version).map_or("", |contact| &*contact.uri)
}

/// Hashes a queue's live statistics to detect changes. The wait estimate is left out, because
/// activity in other queues changes it constantly.
fn hash_queue(cx: &Context<Parts>, key: QueueKey, queue: &Queue) -> u64 {
    let live = live_queue_statistics(cx, key, queue);
    let mut fingerprint = DefaultHasher::new();
    (live.waiting, live.offered, live.talking, live.longest_since_ms).hash(&mut fingerprint);
    (live.agents_ready, live.agents_logged_in, live.open).hash(&mut fingerprint);
    (queue.callbacks.len() as u32, queue.closed_until).hash(&mut fingerprint);
    cx.parts.alerts.active_of(&AlertMetric::OF_QUEUE, queue.name()).hash(&mut fingerprint);
    let Counts { offered, answered, abandoned, within_threshold, .. } = *queue.today;
    (offered, answered, abandoned, within_threshold).hash(&mut fingerprint);
    queue.wait_accuracy.hash(&mut fingerprint);
    (live.channel, queue.policy.document.service_level_goal_percent).hash(&mut fingerprint);
    (cx.cluster_version, visits_of_today(cx, key, cx.now)).hash(&mut fingerprint);
    fingerprint.finish()
}

fn desk_queue(cx: &Context<Parts>, key: QueueKey, queue: &Queue) -> DeskQueue {
    let today = |count: u64| u32::try_from(count).unwrap_or(u32::MAX);
    let estimate = queues::estimate_new_call(cx, key);
    let (visits, overdue_at_ms) = visits_of_today(cx, key, cx.now);
    DeskQueue {
        name: queue.name().to_string(),
        callbacks: queue.callbacks.len() as u32,
        alerts: cx.parts.alerts.active_of(&AlertMetric::OF_QUEUE, queue.name()),
        came: today(queue.today.offered),
        answered: today(queue.today.answered),
        abandoned: today(queue.today.abandoned),
        service_level: visits.service_level_permille().map_or(0, |permille| today(permille * 10)),
        answered_in_time: today(visits.service_level_met),
        service_level_calls: today(visits.service_level_calls()),
        visits: cluster_version::Feature::VisitsAndWork
            .is_enabled(cx.cluster_version)
            .then_some(visits),
        service_level_goal_percent: match queue.policy.document.service_level_goal_percent {
            0 => core_types::call_statistics::SERVICE_LEVEL_GOAL_PERCENT,
            percent => percent,
        },
        overdue_at_ms,
        wait_accuracy: queue.wait_accuracy.as_deref().copied(),
        estimate_ms: estimate.map_or(0, |estimate| estimate.median_ms / 1_000 * 1_000),
        ..live_queue_statistics(cx, key, queue)
    }
}

fn hash_call(cx: &Context<Parts>, call: &Call) -> u64 {
    let mut fingerprint = DefaultHasher::new();
    let conversation = call.conversation();
    let enqueued = call
        .queue_entry()
        .map(|enqueued| (enqueued.queue.slot(), enqueued.joined_at, enqueued.sort_key.priority));
    (
        call_state_name(call),
        enqueued,
        call.active_queue_entry().is_some(),
        call.parts.len(),
        call.region.as_deref(),
    )
        .hash(&mut fingerprint);
    (call.arrived_at, call.awaits_callback(), call.calling_agent.is_some()).hash(&mut fingerprint);
    alert_times(cx, call).hash(&mut fingerprint);
    (call.recording_state_name(), call_recording::can_start_recording(cx, call))
        .hash(&mut fingerprint);
    (call.campaign_card_stage(), queue_name_of(cx, call)).hash(&mut fingerprint);
    (call.notes(), caller_details::called_party_title(cx, call)).hash(&mut fingerprint);
    visit_parties(cx, call, |party| party.hash(&mut fingerprint));
    (
        conversation.map(|conversation| (conversation.since, conversation.held_since)),
        current_party_name(cx, call),
    )
        .hash(&mut fingerprint);
    call.assigned_agents().for_each(|agent| cx.router[agent].name().hash(&mut fingerprint));
    monitoring::monitors_shown_to_agents(cx, call).hash(&mut fingerprint);
    if let Some(known) = call.attributes.as_deref() {
        known
            .variables
            .iter()
            .for_each(|variable| (&variable.name, &variable.value).hash(&mut fingerprint));
        known
            .steps
            .iter()
            .for_each(|step| (&step.flow, step.step, &step.pressed).hash(&mut fingerprint));
    }
    fingerprint.finish()
}

fn desk_call(cx: &Context<Parts>, call: &Call) -> DeskCall {
    let conversation = call.conversation();
    let known = call.attributes.as_deref();
    let joined_at = call.active_queue_entry().map(|enqueued| enqueued.joined_at);
    let agent = current_party_name(cx, call);
    let waiting_agent = call.waiting_agent().map(|key| cx.router[key].name().clone());
    let callback = call.active_queue_entry().and_then(|entry| entry.callback.as_deref());

    DeskCall {
        call: id_to_hex(call.id()),
        state: call_state_name(call).to_owned(),
        number: call.number.to_string(),
        number_title: caller_details::called_party_title(cx, call).unwrap_or_default().to_owned(),
        caller: call.caller().to_string(),
        caller_name: call.caller_name.to_string(),
        waiting_agent: waiting_agent.as_deref().unwrap_or_default().to_owned(),
        caller_title: known
            .and_then(|known| known.value(CALLER_NAME))
            .unwrap_or_default()
            .to_owned(),
        region: call.region.as_deref().unwrap_or_default().to_owned(),
        queue: queue_name_of(cx, call).to_owned(),
        held: if conversation.is_some_and(|conversation| conversation.held_since.is_some()) {
            waiting_agent.as_ref().unwrap_or(&agent).to_string()
        } else {
            String::new()
        },
        recording_state: call.recording_state_name().to_owned(),
        agent: agent.to_string(),
        since_ms: call.arrived_at,
        waits_since_ms: joined_at.unwrap_or_default(),
        callback_number: callback.map(|it| it.number.clone()).unwrap_or_default(),
        callback_due_ms: callback
            .and_then(|it| it.scheduled_for.and(it.deferred_until))
            .unwrap_or_default(),
        alert_times: alert_times(cx, call),
        talks_since_ms: conversation.map_or(0, |conversation| conversation.since),
        priority: call.queue_entry().map_or(0, |enqueued| u32::from(enqueued.sort_key.priority)),
        kept: known
            .into_iter()
            .flat_map(|known| &known.variables)
            .map(|it| format!("{}={}", it.name, it.display_value()))
            .collect(),
        steps: known
            .into_iter()
            .flat_map(|known| &known.steps)
            .map(|step| describe_step(cx, step))
            .collect(),
        hands: call.assigned_agents().map(|agent| cx.router[agent].name().to_string()).collect(),
        monitors: monitoring::monitors_shown_to_agents(cx, call),
        callback: call.awaits_callback(),
        direction: direction_name(call.direction()).to_owned(),
        placed_by: call.placed_by.as_deref().unwrap_or_default().to_owned(),
        parties: desk_parties(cx, call),
        notes: call
            .notes()
            .iter()
            .map(|note| DeskNote {
                agent: note.agent.to_string(),
                title: String::new(),
                text: note.text.clone(),
            })
            .collect(),
        can_record: call_recording::can_start_recording(cx, call),
        campaign: call.campaign_card(),
        calling: call
            .calling_agent
            .and_then(|key| cx.router.agents().get(key))
            .map(|agent| agent.name().to_string())
            .unwrap_or_default(),
    }
}

/// Describes a flow step by its label, or by its number if it has none.
fn describe_step(cx: &Context, step: &core_types::v1::StepRecord) -> String {
    let flow = cx.document("Flow", &step.flow).and_then(config_document::flow);
    let at = (step.step as usize).wrapping_sub(1);
    let label = flow.and_then(|flow| flow.steps.get(at)).map_or("", |step| &step.label);
    let step_name = if label.is_empty() { format!("step {}", step.step) } else { label.to_owned() };
    let pressed =
        if step.pressed.is_empty() { String::new() } else { format!(": {}", step.pressed) };
    format!("{}, {step_name}{pressed}", step.flow)
}

/// Returns the kind and name of the configuration document that identifies the caller: the
/// `Agent` who placed the call, or else the matching `Caller`.
fn caller_document_key(cx: &Context, call: &Call) -> Option<(&'static str, String)> {
    let calling_agent = call.placed_by.as_ref().map(|agent| ("Agent", agent.to_string()));
    calling_agent.or_else(|| {
        caller_details::caller_document(cx, call).map(|caller| ("Caller", caller.name.clone()))
    })
}

/// Returns the number of customer calls that the agent has answered today, including the
/// current one.
fn answered_today(calls: &CallStore, key: AgentKey, agent: &Agent) -> u32 {
    let is_connected =
        |call: &Call| call.conversation().is_some_and(|it| it.party.agent() == Some(key));
    let assigned = agent
        .assigned()
        .iter()
        .filter(|assigned| assigned.stage != AssignmentStage::Reserved)
        .map(|assigned| &calls[assigned.item]);
    agent.status().day.items
        + assigned.filter(|call| !call.is_internal() && is_connected(call)).count() as u32
}

fn live_queue_statistics(cx: &Context, key: QueueKey, queue: &Queue) -> DeskQueue {
    DeskQueue {
        waiting: queue.waiting_count() as u32,
        offered: queue.held_count() as u32,
        talking: queue.talking + cx.conversations.active_count(key),
        channel: channel_of(queue).into(),
        longest_since_ms: queue.oldest_join_time().unwrap_or_default(),
        agents_ready: queue.count(AgentAvailability::Ready),
        agents_logged_in: queue.logged_in(),
        open: queue.open && !queue.policy.document.going,
        closed_until_ms: queue.closed_until,
        ..DeskQueue::default()
    }
}

impl VoicemailStore {
    fn scan_voicemail_changes(
        &self,
        cursor: &mut Vec<(u64, i32, String)>,
        updates: &mut DeskUpdate,
    ) {
        let rows = || self.rows().iter();
        let is_same =
            |((id, row), known): ((&u64, &crate::voicemail::Voicemail), &(u64, i32, String))| {
                (*id, row.state as i32, row.taken_by.as_str())
                    == (known.0, known.1, known.2.as_str())
            };
        if rows().len() == cursor.len() && rows().zip(&*cursor).all(is_same) {
            return;
        }
        let before = std::mem::take(cursor);
        let known =
            |id: u64| before.binary_search_by_key(&id, |(id, ..)| *id).ok().map(|at| &before[at]);
        updates
            .messages_gone
            .extend(before.iter().map(|(id, ..)| *id).filter(|id| !self.rows().contains_key(id)));
        for (id, row) in rows() {
            let now = (*id, row.state as i32, row.taken_by.clone());
            if known(*id) != Some(&now) {
                // Leave out the voicemail's e-mail recipients, which the desk web application does
                // not receive.
                let (mails, caller_name) = Default::default();
                updates.messages.push(VoicemailInfo { mails, caller_name, ..row.to_info(*id) });
            }
            cursor.push(now);
        }
    }
}

/// Scans a range of slots in a table of agents, queues or calls, and reports the entries that
/// changed or were removed. Returns the next slot, or `None` at the end of the table.
fn scan_table<K: SlabKey, T>(
    table: &SlabTable<K, T>,
    cursor: &mut RowContentHashes,
    (from, rows_max, skips_unwritten): (u32, u32, bool),
    fingerprint: impl Fn(K, &T) -> Option<(Name, u64)>,
    mut emit: impl FnMut(K, &T),
    removed: &mut Vec<String>,
) -> Option<u32> {
    let end = table.slots();
    let slots = cursor.hashes.len().max(end as usize);
    cursor.hashes.resize(slots, None);
    cursor.revisions.resize(slots, 0);

    let mut rows_left = rows_max.max(1);
    for slot in from..end {
        let revision = table.revision(slot);
        if skips_unwritten && cursor.revisions[slot as usize] == revision {
            continue;
        }
        if rows_left == 0 {
            return Some(slot);
        }
        rows_left -= 1;
        cursor.revisions[slot as usize] = revision;

        let key = K::from_slot(slot);
        let row = table.get(key);
        let now = row.and_then(|row| fingerprint(key, row));
        let known = &mut cursor.hashes[slot as usize];
        if *known == now {
            continue;
        }
        let before = std::mem::replace(known, now);
        let name = known.as_ref().map(|(name, _)| name);
        removed.extend(
            before.filter(|(before, _)| Some(before) != name).map(|(before, _)| before.to_string()),
        );
        if let (Some(row), Some(_)) = (row, name) {
            emit(key, row);
        }
    }
    None
}
