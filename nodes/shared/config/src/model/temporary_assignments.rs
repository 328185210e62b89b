//! Handles the changes to an agent's queues and skills that end at a set time (ADR 0119), and the state of a
//! switch.
//!
//! They are stored in their documents but are not part of the YAML, so everything that compares
//! or replaces documents on behalf of a user ignores or keeps them.

use std::{borrow::Cow, sync::Arc};

use api_types::v1::{
    Agent, Document, Membership, SkillLevel, SwitchActivation, TemporaryAssignment, document::Kind,
};

use super::{
    document_references::assignment_subject, document_store::DocumentStore,
    parsed_document::ParsedDocument,
};

/// Returns the temporary assignments of an Agent document, and none for other kinds.
pub(crate) fn of(document: &Document) -> &[TemporaryAssignment] {
    match &document.kind {
        Some(Kind::Agent(agent)) => &agent.temporary_assignments,
        _ => &[],
    }
}

/// Moves an agent's temporary assignments into the agent's queues and skills.
pub(crate) fn merge(mut agent: Agent) -> Agent {
    for assignment in std::mem::take(&mut agent.temporary_assignments) {
        let TemporaryAssignment { queue, skill, removed, tier, weight, level, .. } = assignment;
        if queue.is_empty() {
            agent.skills.retain(|known| known.skill != skill);
            agent.skills.extend((!removed).then_some(SkillLevel { skill, level }));
        } else {
            agent.queues.retain(|known| known.queue != queue);
            agent.queues.extend((!removed).then_some(Membership { queue, tier, weight }));
        }
    }
    agent
}

fn activation(document: &Document) -> Option<&SwitchActivation> {
    if let Some(Kind::Switch(switch)) = &document.kind { switch.activation.as_ref() } else { None }
}

/// Returns a document without its temporary assignments, or a switch that is off.
pub(crate) fn without(document: &Document) -> Cow<'_, Document> {
    let mut document = Cow::Borrowed(document);
    if !of(&document).is_empty() || activation(&document).is_some() {
        set(document.to_mut(), Vec::new(), None);
    }
    document
}

/// Returns whether two versions of a document differ in their temporary assignments or the state of a
/// switch, and in nothing else.
#[must_use]
pub fn is_temporary_change(before: &Document, after: &Document) -> bool {
    (of(before), activation(before)) != (of(after), activation(after))
        && without(before) == without(after)
}

/// Gives a submitted document the temporary assignments of the stored one, except those whose
/// queue or skill is no longer in `stored`. A switch stays on or off.
pub(crate) fn keep(stored: &DocumentStore, submitted: &mut ParsedDocument) {
    let tenant = &submitted.document.tenant;
    let before = stored.get(&submitted.key).filter(|before| before.tenant == *tenant);
    let exists = |assignment: &&TemporaryAssignment| {
        let (kind, name) = assignment_subject(assignment);
        stored.find(kind, tenant, name).is_some()
    };
    let kept = before.into_iter().flat_map(|before| of(before)).filter(exists);
    let kept: Vec<TemporaryAssignment> = kept.cloned().collect();
    let state = before.and_then(|before| activation(before));
    if kept != of(&submitted.document) || state != activation(&submitted.document) {
        set(Arc::make_mut(&mut submitted.document), kept, state.cloned());
    }
}

fn set(
    document: &mut Document,
    assignments: Vec<TemporaryAssignment>,
    state: Option<SwitchActivation>,
) {
    match &mut document.kind {
        Some(Kind::Agent(agent)) => agent.temporary_assignments = assignments,
        Some(Kind::Switch(switch)) => switch.activation = state,
        _ => {}
    }
}
