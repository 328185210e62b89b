//! Applies configuration changes to a running tenant. Waiting callers keep their queue positions.
//!
//! A change lists upserted and removed documents (YAML resources such as queues and agents). Only
//! the affected objects are updated, so changing one of 100,000 agents is cheap. Up to cluster
//! version 4, every change carries the whole configuration and updates every object.

mod agent_config;
mod config_references;
mod config_removals;
mod config_validation;
mod live_call_updates;
mod queue_config;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cluster_version::Feature;
use core_types::v1::{ChangeDocuments, Channel, DocumentKey, UserRole};
use router::Interruptions;

use crate::business_hours::OpeningHours;
use crate::commands::{CommandAccepted, CommandRejection, CommandReply, stale};
use crate::config_document::{self, Document, DocumentId, Documents, key, key_of};
use crate::context::Context;
use crate::parts::Parts;
use crate::phone_numbers::PhoneNumberStore;
use crate::router_state::routing_channel;
use crate::slab_table::QueueKey;
use crate::{
    call_recording, conversations, legacy_json_config, queues, statistics, voicemail, waiting_calls,
};
use agent_config::{
    agent_policy, has_agent_document, remove_agents, routing_config, update_agents,
};
use config_references::ConfigReferenceChecker;
use config_removals::{
    deactivate_agent, remove_queues, replace_queue_channels, unregister_ended_phones,
};
use config_validation::check_partial_change;
use live_call_updates::{capture_previous_config, reconcile_calls, reconcile_legs};
use queue_config::{refresh_changed_queues, set_queue_policy, update_queues, update_sticky_window};

/// The documents that a configuration change upserts and removes.
pub(crate) struct ConfigChange {
    upserts: Documents,
    removals: BTreeSet<DocumentId>,
    /// The previous versions of the replaced and removed documents.
    replaced: Vec<Arc<Document>>,
    /// True if every queue and agent is updated, whether or not its configuration changed.
    is_full_update: bool,
}

impl ConfigChange {
    /// Builds a configuration change, skipping the upserts that are identical to the current
    /// `documents`. If `is_full_update` is true, none are skipped.
    fn new(
        mut upserts: Documents,
        removals: BTreeSet<DocumentId>,
        is_full_update: bool,
        documents: &Documents,
    ) -> Self {
        let mut replaced = Vec::new();
        upserts.retain(|key, document| {
            let existing = documents.get(key);
            let is_changed = is_full_update || existing != Some(document);
            replaced.extend(existing.filter(|_| is_changed).cloned());
            is_changed
        });
        replaced.extend(removals.iter().filter_map(|key| documents.get(key)).cloned());
        ConfigChange { upserts, removals, replaced, is_full_update }
    }

    /// Returns the configuration documents of one kind, such as queues, that this change creates or
    /// updates.
    fn upserted<'a, T: 'a>(
        &'a self,
        select: impl Fn(&'a Document) -> Option<&'a T>,
    ) -> impl Iterator<Item = &'a T> {
        self.upserts.values().filter_map(move |document| select(document))
    }

    fn affects_kind(&self, kind: &str) -> bool {
        let is =
            |key: &DocumentId| key_of(kind, "").is_some_and(|(kind_index, _)| kind_index == key.0);
        self.is_full_update || self.upserts.keys().chain(&self.removals).any(is)
    }
}

/// Replaces the whole configuration with the given version.
pub(crate) fn configure(
    cx: &mut Context<Parts>,
    version: u64,
    documents: Vec<Document>,
) -> CommandReply {
    if version < cx.config_version {
        return stale("a newer configuration version is already applied");
    }
    if version == cx.config_version {
        return Ok(CommandAccepted);
    }
    let documents: Vec<Document> =
        documents.into_iter().map(|document| normalise_document(cx, document)).collect();
    ConfigReferenceChecker::validate(&documents, &cx.limits)?;
    let upserts = by_key(documents);
    let removals = cx.documents.keys().filter(|key| !upserts.contains_key(*key)).cloned().collect();
    let is_full_update = !Feature::IncrementalConfig.is_enabled(cx.cluster_version);
    apply_config_change(cx, &ConfigChange::new(upserts, removals, is_full_update, &cx.documents));
    if is_full_update {
        cx.documents_as_json = legacy_json_config::write(&cx.documents).into();
    }
    cx.config_version = version;
    Ok(CommandAccepted)
}

/// Applies an incremental configuration change. A large change is split over several commands,
/// and only the last of them sets the new configuration version.
pub(crate) fn change_documents(cx: &mut Context<Parts>, change: ChangeDocuments) -> CommandReply {
    let ChangeDocuments { from_version, version, upserts, removals } = change;
    if version == cx.config_version && from_version != version {
        return Ok(CommandAccepted);
    }
    if from_version != cx.config_version || version < from_version {
        return stale(
            "the change is not based on the current configuration version; send the full configuration",
        );
    }
    let documents = upserts
        .into_iter()
        .filter_map(|document| document.kind)
        .map(|document| normalise_document(cx, document));
    let upserted = by_key(documents);
    let document_id = |DocumentKey { kind, name, .. }: &DocumentKey| key_of(kind, name);
    let removed = removals.iter().filter_map(document_id);
    let removed = removed
        .filter(|key| cx.documents.contains_key(key) && !upserted.contains_key(key))
        .collect();
    check_partial_change(cx, &upserted, &removed)?;
    apply_config_change(cx, &ConfigChange::new(upserted, removed, false, &cx.documents));
    cx.config_version = version;
    Ok(CommandAccepted)
}

fn apply_config_change(cx: &mut Context<Parts>, change: &ConfigChange) {
    if Feature::PinnedFlowVersions.is_enabled(cx.cluster_version) {
        cx.parts.ivr.retire_flows(&change.replaced, &mut cx.calls);
    }

    let previous = capture_previous_config(cx, change);
    let changed_schedules = update_documents(cx, change);
    if change.affects_kind("Centre") {
        cx.router.set_interruptions(interruption_rules(&cx.centre));
    }
    let queues = update_queues(cx, change, &changed_schedules);
    replace_queue_channels(cx, &queues);
    let agents = update_agents(cx, change, &previous);

    if change.is_full_update {
        cx.router.rebuild_all_queues();
        for call in cx.calls.keys() {
            waiting_calls::restore_position(cx, call);
        }
    } else {
        cx.router.apply_agent_changes(&agents, cx.now);
        refresh_changed_queues(cx, &queues, &previous);
    }
    cx.router.credit_new_members(&agents, cx.now, |it| has_agent_document(&cx.documents, it));

    reconcile_calls(cx, &previous);
    reconcile_legs(cx, &previous);

    for document in change.upserted(config_document::agent).filter(|agent| agent.deactivated) {
        deactivate_agent(cx, &document.name);
    }
    unregister_ended_phones(cx, change);

    // Removals come last, so that calls and agents have already moved to what replaces them.
    remove_agents(cx, change, &agents);
    remove_queues(cx, change);
    conversations::route_unrouted(cx);

    let mut documents = change.replaced.iter().chain(change.upserts.values());
    let has_safeguards = cx.has_recording_safeguards();
    if documents.any(|document| {
        document.recording_policies().next().is_some()
            || has_safeguards && matches!(**document, Document::Centre(_))
    }) {
        call_recording::mark_all_for_recording_update(cx);
    }

    let mut affected_queues: BTreeSet<QueueKey> = if change.is_full_update {
        cx.router.queues().keys().into_iter().collect()
    } else {
        queues
    };
    affected_queues.retain(|key| cx.router.queues().get(*key).is_some());
    if Feature::AgentCalls.is_enabled(cx.cluster_version) {
        affected_queues.iter().for_each(|key| queues::defer_callbacks(cx, *key));
    }
    // New hours may open a queue sooner than its callbacks expect.
    if queues::has_scheduled_callbacks(cx) {
        affected_queues.iter().for_each(|key| queues::resume_callbacks(cx, *key));
    }
    affected_queues.into_iter().for_each(|key| cx.router.schedule_queue_review(key));
}

/// Loads the configuration documents of a Raft snapshot. This restores queue and agent settings
/// without affecting calls or agent states.
///
/// # Errors
/// Rejects an invalid document. References between documents are not checked, because the
/// snapshot may have been taken halfway through a multi-part change.
pub(crate) fn restore_documents(
    cx: &mut Context<Parts>,
    documents: Vec<Document>,
) -> Result<(), CommandRejection> {
    documents.iter().try_for_each(|document| config_validation::check(document, &cx.limits))?;
    let change = ConfigChange {
        upserts: by_key(documents),
        removals: BTreeSet::new(),
        replaced: Vec::new(),
        is_full_update: true,
    };
    update_documents(cx, &change);

    for document in change.upserted(config_document::queue) {
        if let Some(key) = cx.router.queues().find(&document.name) {
            set_queue_policy(cx, key, document);
        }
    }

    let documents = Arc::clone(&cx.documents);
    for key in cx.router.agents().keys() {
        let id = key_of("Agent", cx.router[key].name()).filter(|_| !cx.router[key].is_retired());
        let document = id.and_then(|id| config_document::agent(documents.get(&id)?));
        if let Some(document) = document {
            cx.router[key].policy = agent_policy(cx, document);
        }
        let config = routing_config(cx, key, document);
        cx.router.restore_agent_config(key, config);
    }

    cx.router.restore_interruptions(interruption_rules(&cx.centre));
    update_sticky_window(cx);
    Ok(())
}

/// Returns which channels may interrupt an agent's work in each channel.
fn interruption_rules(centre: &config_document::Centre) -> Interruptions {
    let mut rules = Interruptions::default();
    for &channel in Channel::ALL {
        if let Some(interrupting) = centre.interrupting_channels(channel) {
            rules.set(routing_channel(channel), interrupting.into_iter().map(routing_channel));
        }
    }
    rules
}

/// Stores a configuration change and applies it to skills, schedules, phone numbers and other
/// tenant-wide settings. Queues and agents are updated separately. Returns the names of the
/// business hours schedules that changed.
fn update_documents(cx: &mut Context<Parts>, change: &ConfigChange) -> BTreeSet<String> {
    unindex_documents(cx, change);
    let documents = Arc::make_mut(&mut cx.documents);
    if change.is_full_update {
        documents.clear();
    }
    change.removals.iter().for_each(|key| drop(documents.remove(key)));
    documents
        .extend(change.upserts.iter().map(|(key, document)| (key.clone(), Arc::clone(document))));

    // Skills come first, because queues and agents refer to them by key.
    for skill in change.upserted(config_document::skill) {
        cx.router.add_skill(&skill.name);
    }
    change.upserted(config_document::caller).for_each(|caller| cx.callers.add(caller));
    if change.affects_kind("Region") {
        let regions = cx.documents.range(config_document::keys_of("Region"));
        cx.callers.index_regions(regions.map(|(_, document)| &**document));
    }
    change.upserts.values().for_each(|document| cx.agent_directory.index_document(document));

    let changed_schedules = update_schedules(cx, change);
    update_centre(cx, change);
    cx.numbers.update_numbers(change);

    if change.affects_kind("Campaign") {
        let campaigns = cx.documents.range(config_document::keys_of("Campaign"));
        cx.parts.campaigns.configure(campaigns.filter_map(|(_, it)| config_document::campaign(it)));
    }
    changed_schedules
}

/// Removes replaced and deleted configuration documents from the indexes of caller IDs,
/// extensions and call forwarding rules.
fn unindex_documents(cx: &mut Context, change: &ConfigChange) {
    if change.is_full_update {
        cx.callers.remove_all_callers();
        cx.agent_directory.unindex_all_documents();
        return;
    }
    for previous in &change.replaced {
        match &**previous {
            Document::Caller(previous) => cx.callers.remove(previous),
            previous => cx.agent_directory.unindex_document(previous),
        }
    }
}

fn update_schedules(cx: &mut Context, change: &ConfigChange) -> BTreeSet<String> {
    if !["Schedule", "Zone", "Calendar"].into_iter().any(|kind| change.affects_kind(kind)) {
        return BTreeSet::new();
    }
    compile_schedules(cx)
}

/// Applies the rules of a new cluster version to the opening hours.
pub(crate) fn reload_schedules(cx: &mut Context) {
    let changed = compile_schedules(cx);
    let nothing = ConfigChange::new(Documents::new(), BTreeSet::new(), false, &cx.documents);
    for queue in update_queues(cx, &nothing, &changed) {
        queues::defer_callbacks(cx, queue);
    }
}

fn compile_schedules(cx: &mut Context) -> BTreeSet<String> {
    let zones = cx.documents_of("Zone").filter_map(config_document::zone);
    let zones: BTreeMap<&str, Arc<config_document::Zone>> =
        zones.map(|zone| (zone.name.as_str(), Arc::new(zone.clone()))).collect();
    let schedules = cx.documents_of("Schedule").filter_map(config_document::schedule);
    let opening_hours: BTreeMap<String, OpeningHours> = schedules
        .map(|schedule| {
            let zone = zones.get(schedule.zone.as_str()).cloned();
            let mut hours = OpeningHours::new(schedule, calendars_of(cx, schedule), zone);
            hours.opens_half_days = !Feature::YearlyHalfDays.is_enabled(cx.cluster_version);
            (schedule.name.clone(), hours)
        })
        .collect();
    cx.schedules.replace_all(opening_hours)
}

/// Returns the dates of the calendars that a schedule references, in the schedule's order.
fn calendars_of<'a>(
    cx: &'a Context,
    schedule: &'a config_document::Schedule,
) -> impl Iterator<Item = &'a [config_document::DateHours]> {
    let documents = schedule.calendars.iter().filter_map(|name| cx.document("Calendar", name));
    documents.filter_map(|document| match document {
        Document::Calendar(shared) => Some(shared.dates.as_slice()),
        _ => None,
    })
}

fn update_centre(cx: &mut Context<Parts>, change: &ConfigChange) {
    if !(change.affects_kind("Centre") || change.affects_kind("Zone")) {
        return;
    }
    let mut centre = cx.documents_of("Centre").find_map(config_document::centre).cloned();
    let centre = centre.get_or_insert_default();
    core_types::fill_defaults(centre);
    let zone = cx.document("Zone", &centre.zone).and_then(config_document::zone).cloned();
    if zone != cx.zone {
        cx.zone = zone;
        if cx.statistics.interval_ends() > 0 {
            statistics::begin_day(cx);
        }
    }
    cx.centre = centre.clone();
    voicemail::set_voicemail_timer(cx);
}

impl PhoneNumberStore {
    fn update_numbers(&mut self, change: &ConfigChange) {
        if change.is_full_update {
            return self.replace_all(change.upserted(config_document::number));
        }
        for name in live_call_updates::names_of_kind(change.removals.iter(), "Number") {
            self.remove(name);
        }
        change.upserted(config_document::number).for_each(|number| self.upsert(number));
    }
}

/// Indexes configuration documents by kind and name, dropping the kinds that the call routing state
/// machine does not use.
fn by_key(documents: impl IntoIterator<Item = Document>) -> Documents {
    documents
        .into_iter()
        .filter_map(|document| Some((key(&document)?, Arc::new(document))))
        .collect()
}

/// Returns the canonical form of a configuration document, in which a user who may monitor calls
/// keeps their role and teams, and the Centre its emergency numbers. Earlier cluster versions
/// drop them.
fn normalise_document(cx: &Context, document: Document) -> Document {
    let access: Option<(UserRole, Vec<String>)> = config_document::agent(&document)
        .filter(|user| user.role().may_monitor())
        .filter(|_| Feature::CallRecording.is_enabled(cx.cluster_version))
        .map(|user| (user.role(), user.leads.clone()));
    let emergency = match &document {
        Document::Centre(centre) if Feature::TransferPermissions.is_enabled(cx.cluster_version) => {
            centre.emergency.clone()
        }
        _ => Vec::new(),
    };

    let mut document = config_document::normalise(document);
    if let Document::Centre(centre) = &mut document {
        centre.emergency = emergency;
    }
    if let (Document::Agent(user), Some((role, leads))) = (&mut document, access) {
        (user.role, user.leads) = (role.into(), leads);
    }
    document
}
