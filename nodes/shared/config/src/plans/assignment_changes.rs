//! Plans the changes that supervisors make to their agents' queues and skills (ADR 0119).
//!
//! A permanent change edits the fields of the Agent document, as an admin would. A temporary
//! change leaves them alone and adds a [`TemporaryAssignment`], so ending it restores nothing.

use std::{collections::BTreeSet, sync::Arc};

use api_types::v1::{
    Agent, ChangeAssignmentsRequest, Document, DocumentError, EndTemporaryAssignmentsRequest,
    Membership, SkillLevel, TemporaryAssignment, document::Kind,
};

use super::{ConfigChangePlan, apply_planner};
use crate::checks::config_submitter::ConfigSubmitter;
use crate::limits;
use crate::model::{
    document_kinds,
    document_references::assignment_subject,
    document_store::{DocumentStore, is_draining},
    effective_config::{effective_agent, inherited_routing, permanent_agent},
    parsed_document::{ParsedDocument, SourceLocation},
};

const TIER_MAX: u32 = 9;
const WEIGHT_MAX: u32 = 100;
/// The largest number of agents whose expired assignments end in one configuration change.
const EXPIRED_AGENTS_MAX: usize = 1_000;

type PlanResult = Result<ConfigChangePlan, Vec<DocumentError>>;

/// Plans a change to the queues and skills of a tenant's agents.
///
/// # Errors
///
/// Fails if the request is invalid, or if an agent would exceed a limit.
pub fn plan_assignments(
    stored: &DocumentStore,
    tenant: &str,
    request: &ChangeAssignmentsRequest,
    now_ms: u64,
) -> PlanResult {
    check_request(stored, tenant, request)?;
    let plan = edit_agents(stored, tenant, &request.agents, |agent| {
        for target in targets(stored, tenant, agent, request) {
            agent
                .temporary_assignments
                .retain(|known| assignment_subject(known) != assignment_subject(&target));
            if request.minutes == 0 {
                assign_permanently(agent, inherited_routing(stored, tenant, agent), target);
            } else if !is_met(&permanent_agent(stored, tenant, agent), &target) {
                let until_ms = now_ms + u64::from(request.minutes) * 60_000;
                let (since_ms, by) = (now_ms, request.by.clone());
                let assignment = TemporaryAssignment { since_ms, until_ms, by, ..target };
                agent.temporary_assignments.push(assignment);
            }
        }
    })?;

    if let Some(errors) = plan.upserts.iter().find_map(limit_error) {
        return Err(errors);
    }

    // The checks of `cordctl apply` find a tier that a permanent change leaves without an agent.
    let source = SourceLocation { file: "".into(), first_line: 0, field_lines: Vec::new() };
    let parsed = plan.upserts.iter().filter_map(|document| {
        let key = document_kinds::key(document)?;
        Some(ParsedDocument { document: Arc::new(document.clone()), key, source: source.clone() })
    });
    if request.minutes == 0 {
        apply_planner::plan(stored, parsed.collect(), Vec::new(), &ConfigSubmitter::Cluster)?;
    }
    Ok(plan)
}

/// Plans the early end of temporary assignments. An assignment that has already ended is no error.
///
/// # Errors
///
/// Fails if an agent, the queue or the skill does not exist.
pub fn plan_early_end(
    stored: &DocumentStore,
    tenant: &str,
    request: &EndTemporaryAssignmentsRequest,
) -> PlanResult {
    let named = [("Queue", request.queue.as_str()), ("Skill", request.skill.as_str())];
    let named: Vec<_> = named.into_iter().filter(|(_, name)| !name.is_empty()).collect();
    for (kind, name) in &named {
        find(stored, kind, tenant, name)?;
    }

    edit_agents(stored, tenant, &request.agents, |agent| {
        let is_named =
            |it: &&TemporaryAssignment| named.is_empty() || named.contains(&assignment_subject(it));
        let chosen = agent.temporary_assignments.iter().filter(is_named);
        let changes: BTreeSet<u64> = chosen.map(|it| it.since_ms).collect();
        agent.temporary_assignments.retain(|it| !changes.contains(&it.since_ms));
    })
}

/// Plans the end of the temporary assignments of all tenants that have expired.
#[must_use]
pub fn plan_expiry(stored: &DocumentStore, now_ms: u64) -> ConfigChangePlan {
    let expired = stored.assignments().expired(now_ms).take(EXPIRED_AGENTS_MAX);
    let upserts = expired.filter_map(|(tenant, name)| {
        let document = stored.find("Agent", tenant, name)?;
        edited(document, |agent| agent.temporary_assignments.retain(|it| it.until_ms > now_ms))
    });
    ConfigChangePlan { upserts: upserts.collect(), ..ConfigChangePlan::default() }
}

fn edit_agents(
    stored: &DocumentStore,
    tenant: &str,
    names: &[String],
    edit: impl Fn(&mut Agent),
) -> PlanResult {
    if !(1..=limits::ASSIGNED_AGENTS_MAX).contains(&names.len()) {
        let allowed = format!("1 to {} agents", limits::ASSIGNED_AGENTS_MAX);
        return Err(error("agents", format!("the request names {}", names.len()), allowed));
    }

    let mut plan = ConfigChangePlan::default();
    for name in names.iter().collect::<BTreeSet<_>>() {
        let document = find(stored, "Agent", tenant, name)?;
        plan.upserts.extend(edited(document, &edit));
    }
    Ok(plan)
}

/// Returns an Agent document after an edit, or `None` if the edit changes nothing.
fn edited(document: &Document, edit: impl Fn(&mut Agent)) -> Option<Document> {
    let mut changed = document.clone();
    if let Some(Kind::Agent(agent)) = &mut changed.kind {
        edit(agent);
    }
    (changed != *document).then_some(changed)
}

fn check_request(
    stored: &DocumentStore,
    tenant: &str,
    request: &ChangeAssignmentsRequest,
) -> Result<(), Vec<DocumentError>> {
    let queues = request.add_queues.iter().map(|it| &it.queue).chain(&request.remove_queues);
    let skills = request.set_skills.iter().map(|it| &it.skill).chain(&request.remove_skills);
    let mut named = BTreeSet::new();
    for (kind, name) in queues.map(|it| ("Queue", it)).chain(skills.map(|it| ("Skill", it))) {
        find(stored, kind, tenant, name)?;
        if !named.insert((kind, name)) {
            let allowed = "each queue and skill once".to_owned();
            return Err(error("", format!("the request names {kind} {name} twice"), allowed));
        }
    }
    if named.is_empty() {
        let allowed = "add_queues, remove_queues, set_skills or remove_skills".to_owned();
        return Err(error("", "the request names no queue and no skill".to_owned(), allowed));
    }

    for name in &request.agents {
        let kind = &find(stored, "Agent", tenant, name)?.kind;
        if matches!(kind, Some(Kind::Agent(agent)) if agent.deactivated) {
            let message =
                format!("the user {name} is deactivated; an admin must reactivate them first");
            return Err(error("", message, String::new()));
        }
    }

    let check_range = |field: &str, value: u32, least: u32, most: u32| {
        if (least..=most).contains(&value) {
            return Ok(());
        }
        Err(error(field, format!("{value} is out of range"), format!("1 to {most}")))
    };
    for Membership { queue, tier, weight } in &request.add_queues {
        if is_draining(find(stored, "Queue", tenant, queue)?) {
            return Err(error("", format!("the queue {queue} is being deleted"), String::new()));
        }
        check_range("tier", *tier, 0, TIER_MAX)?;
        check_range("weight", *weight, 0, WEIGHT_MAX)?;
    }
    for skill in &request.set_skills {
        check_range("level", skill.level, 1, *limits::SKILL_LEVEL.end())?;
    }
    check_range("minutes", request.minutes, 0, limits::ASSIGNMENT_MINUTES_MAX)
}

/// Returns the state that a request asks for, for each queue and skill of one agent.
fn targets(
    stored: &DocumentStore,
    tenant: &str,
    agent: &Agent,
    request: &ChangeAssignmentsRequest,
) -> Vec<TemporaryAssignment> {
    let (now, usual) =
        (effective_agent(stored, tenant, agent), permanent_agent(stored, tenant, agent));
    let queue = |name: &String| TemporaryAssignment { queue: name.clone(), ..Default::default() };
    let skill = |name: &String| TemporaryAssignment { skill: name.clone(), ..Default::default() };

    let left =
        request.remove_queues.iter().map(queue).chain(request.remove_skills.iter().map(skill));
    let mut targets: Vec<_> = left.map(|it| TemporaryAssignment { removed: true, ..it }).collect();
    let levels = request.set_skills.iter();
    targets.extend(levels.map(|it| TemporaryAssignment { level: it.level, ..skill(&it.skill) }));

    for added in &request.add_queues {
        // An agent who returns to a queue gets their usual tier, or else their team's.
        let shared = inherited_routing(stored, tenant, agent).0;
        let mut known = now.queues.iter().chain(&usual.queues).chain(shared);
        let known = known.find(|it| it.queue == added.queue);
        let (tier, weight) = known.map_or((0, 0), |known| (known.tier, known.weight));
        let tier = if added.tier == 0 { tier } else { added.tier };
        let weight = if added.weight == 0 { weight } else { added.weight };
        targets.push(TemporaryAssignment { tier, weight, ..queue(&added.queue) });
    }

    // A granted skill must last as long as the membership, so a temporary level is not enough.
    let granted = request.add_queues.iter().filter(|_| request.grant_required_skills);
    for required in granted.flat_map(|it| required_skills(stored, tenant, &it.queue)) {
        let level_of = |agent: &Agent| {
            agent.skills.iter().find(|it| it.skill == required.skill).map_or(0, |it| it.level)
        };
        match targets.iter_mut().find(|it| it.skill == required.skill) {
            Some(target) => {
                (target.removed, target.level) = (false, target.level.max(required.level))
            }
            None if level_of(&now).min(level_of(&usual)) < required.level => {
                let level = required.level.max(level_of(&usual));
                targets.push(TemporaryAssignment { level, ..skill(&required.skill) });
            }
            None => {}
        }
    }
    targets
}

/// Returns the skill levels that an agent needs for every call of a queue.
#[must_use]
pub fn required_skills(stored: &DocumentStore, tenant: &str, queue: &str) -> Vec<SkillLevel> {
    let kind = stored.find("Queue", tenant, queue).and_then(|document| document.kind.as_ref());
    let Some(Kind::Queue(queue)) = kind else { return Vec::new() };
    let required = queue.skills.iter();
    required.map(|it| SkillLevel { skill: it.skill.clone(), level: it.level.max(1) }).collect()
}

/// Returns whether an agent's queues and skills are already as `target` asks.
fn is_met(agent: &Agent, target: &TemporaryAssignment) -> bool {
    if target.queue.is_empty() {
        let known = agent.skills.iter().find(|it| it.skill == target.skill);
        return known.map(|it| it.level) == (!target.removed).then_some(target.level);
    }
    let known = agent.queues.iter().find(|it| it.queue == target.queue);
    known.map(|it| (it.tier.max(1), it.weight.max(1)))
        == (!target.removed).then_some((target.tier.max(1), target.weight.max(1)))
}

/// Edits an agent's own fields. It adds no entry for what the agent inherits, so that the agent
/// keeps following the team or the routing profile.
fn assign_permanently(
    agent: &mut Agent,
    (queues, skills): (&[Membership], &[SkillLevel]),
    target: TemporaryAssignment,
) {
    let inherited = Agent { queues: queues.to_vec(), skills: skills.to_vec(), ..Agent::default() };
    let (is_inherited, is_own) = (is_met(&inherited, &target), is_met(agent, &target));
    let TemporaryAssignment { queue, skill, removed, tier, weight, level, .. } = target;

    let (excluded, name) = match queue.is_empty() {
        true => (&mut agent.excluded_skills, &skill),
        false => (&mut agent.excluded_queues, &queue),
    };
    if !removed {
        excluded.retain(|known| known != name);
    } else if !is_inherited && !excluded.contains(name) {
        excluded.push(name.clone());
    }
    if is_own {
        return;
    }

    let needs_entry = !removed && !is_inherited;
    if queue.is_empty() {
        agent.skills.retain(|known| known.skill != skill);
        agent.skills.extend(needs_entry.then_some(SkillLevel { skill, level }));
        // The YAML parser sorts skills, so the printed document applies without a change.
        agent.skills.sort_by(|left, right| left.skill.cmp(&right.skill));
    } else {
        agent.queues.retain(|known| known.queue != queue);
        agent.queues.extend(needs_entry.then_some(Membership { queue, tier, weight }));
    }
}

fn limit_error(document: &Document) -> Option<Vec<DocumentError>> {
    let Some(Kind::Agent(agent)) = &document.kind else { return None };
    let counts = [
        ("queues", agent.queues.len(), limits::AGENT_QUEUES_MAX),
        ("excluded queues", agent.excluded_queues.len(), limits::AGENT_QUEUES_MAX),
        ("skills", agent.skills.len(), limits::SKILL_LEVELS_MAX),
        ("excluded skills", agent.excluded_skills.len(), limits::SKILL_LEVELS_MAX),
        ("temporary assignments", agent.temporary_assignments.len(), limits::ASSIGNMENTS_MAX),
    ];
    let (what, _, most) = counts.into_iter().find(|(_, count, most)| count > most)?;
    let message = format!("the agent {} would have too many {what}", agent.name);
    Some(error("", message, format!("up to {most}")))
}

fn find<'a>(
    stored: &'a DocumentStore,
    kind: &str,
    tenant: &str,
    name: &str,
) -> Result<&'a Document, Vec<DocumentError>> {
    stored.find(kind, tenant, name).ok_or_else(|| {
        let (noun, name) = (kind.to_lowercase(), name.chars().take(64).collect::<String>());
        let message =
            format!("there is no {noun} {name:?}; run `cordctl get {noun}s` to list them");
        error("", message, String::new())
    })
}

fn error(field: &str, message: String, allowed: String) -> Vec<DocumentError> {
    vec![DocumentError { field: field.to_owned(), message, allowed, ..Default::default() }]
}

#[cfg(test)]
mod tests;
