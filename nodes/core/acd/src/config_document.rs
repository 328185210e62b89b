//! Re-exports the types of configuration documents (YAML resources such as `Queue` and `Agent`),
//! and orders and normalises documents before they take effect.

pub(crate) use core_types::v1::{
    AnswerMode, ClosingPolicy, MovableHoliday, Presentation, ProgressiveMode, RonaPolicy, Srtp,
    StarCode, StarCodeAction,
};

pub use core_types::v1::{
    Agent, AgentStateSet, Announcement, AnnouncementKind, Callback, Caller, Centre, Condition,
    DateHours, ExternalRouterSettings, ForwardRule, ForwardTarget, ForwardWhen, Forwarding, HangUp,
    Hours, IdleSince, JoinRule, KeyAction, Membership, Number, OverflowStep, ProgressiveStep,
    Queue, RequiredSkill, Schedule, Season, Skill, SkillLevel, StartState, Sticky, Strategy, Tier,
    TimedRoute, Trunk, Window, Zone, ZoneChange, action::Kind as Action,
    document::Kind as Document, target::Kind as Target,
};

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use core_types::v1::{Campaign, Destination, Flow, Inbox, Prompt, Site, Switch, Table, flow_step};
use core_types::{Fields, Value};

/// The kinds of configuration document that the ACD state machine uses, in the order in which they
/// are applied.
const KINDS: [&str; 19] = [
    "Skill",
    "Zone",
    "Calendar",
    "Schedule",
    "Centre",
    "Table",
    "Switch",
    "Caller",
    "Queue",
    "Agent",
    "Forwarding",
    "Number",
    "Region",
    "Prompt",
    "Flow",
    "Campaign",
    "Inbox",
    "Site",
    "Destination",
];

/// The identity of a configuration document: the index of its kind in `KINDS`, and its name.
pub(crate) type DocumentId = (u8, String);

/// Returns the ID of a configuration document, or `None` for a kind that the ACD state machine does
/// not use.
pub(crate) fn key(document: &Document) -> Option<DocumentId> {
    let Value::Text(name) = document.inner().get(0) else { return None };
    key_of(document.name(), name)
}

/// Returns the position of the document's kind in the order in which configuration is applied, or
/// `None` for a kind that the ACD state machine does not use.
#[must_use]
pub fn order_of(document: &Document) -> Option<u8> {
    key(document).map(|(order, _)| order)
}

/// Returns the ID of the configuration document with this kind, such as `Queue`, and name.
pub(crate) fn key_of(kind: &str, name: &str) -> Option<DocumentId> {
    kind_index(kind).map(|index| (index, name.to_owned()))
}

/// Returns the ID range of all configuration documents of one kind. The range is empty for a kind
/// that the ACD state machine does not use.
pub(crate) fn keys_of(kind: &str) -> Range<DocumentId> {
    let index = kind_index(kind);
    let from = index.unwrap_or_default();
    (from, String::new())..(from + u8::from(index.is_some()), String::new())
}

fn kind_index(kind: &str) -> Option<u8> {
    KINDS.iter().position(|known| *known == kind).map(|index| index as u8)
}

macro_rules! of_kind {
    ($($name:ident $kind:ident),*) => {
        $(pub(crate) fn $name(document: &Document) -> Option<&$kind> {
            if let Document::$kind(inner) = document { Some(inner) } else { None }
        })*
    };
}

of_kind!(
    skill Skill, zone Zone, schedule Schedule, centre Centre, caller Caller, queue Queue, agent Agent,
    forwarding Forwarding, number Number, flow Flow, campaign Campaign, inbox Inbox,
    site Site, destination Destination, table Table, switch Switch, prompt Prompt
);

/// Unwraps an optional protobuf action to the variant of its `oneof` field.
pub(crate) fn action(action: &Option<core_types::v1::Action>) -> Option<&Action> {
    action.as_ref()?.kind.as_ref()
}

/// Unwraps an optional protobuf routing target to the variant of its `oneof` field.
pub(crate) fn target(target: &Option<core_types::v1::Target>) -> Option<&Target> {
    target.as_ref()?.kind.as_ref()
}

/// Returns true if the routing strategy sorts agents by itself, as longest-idle does. The ring-all,
/// progressive and external strategies do not, and rely on a second strategy in the queue's `order`
/// setting.
#[must_use]
pub fn ranks_individual_agents(strategy: Strategy) -> bool {
    !matches!(strategy, Strategy::RingAll | Strategy::Progressive | Strategy::External)
}

/// Returns the canonical form of a configuration document. It drops empty rules and the fields that
/// call routing does not use, and sets default enum values.
pub(crate) fn normalise(mut document: Document) -> Document {
    if let Document::Forwarding(forwarding) = &mut document {
        forwarding.rules.retain(|rule| rule.when() != ForwardWhen::Unspecified);
    }
    set_default_enums(document.inner_mut());
    for action in actions(&mut document) {
        *action = action.take().map(normalise_action);
    }
    match &mut document {
        Document::Flow(flow) => {
            for step in &mut flow.steps {
                if let Some(flow_step::Kind::Act(act)) = &mut step.kind {
                    *act = normalise_action(std::mem::take(act));
                }
            }
            core_types::fill_defaults(flow);
        }
        Document::Queue(queue) => {
            if queue.window() != Window::Minutes {
                queue.window_minutes = 0;
            }
            if action(&queue.closed).is_none() {
                queue.closed = None;
            }
            queue.overflow.retain(|step| action(&step.action).is_some());
            queue.join.retain(|rule| action(&rule.action).is_some());
            queue.keys.retain(|key| !key.key.is_empty() && action(&key.action).is_some());
            match action(&queue.leave_action) {
                Some(_) => _ = queue.leave.get_or_insert_default(),
                None => (queue.leave, queue.leave_action) = (None, None),
            }
            queue.overflow.iter_mut().for_each(|step| _ = step.when.get_or_insert_default());
            queue.join.iter_mut().for_each(|rule| _ = rule.when.get_or_insert_default());
            queue
                .keys
                .iter_mut()
                .for_each(|key| key.key.truncate(key.key.chars().next().map_or(0, char::len_utf8)));
            // Only the agents' web application uses the call script and screen pop, so keep them
            // out of the routing state.
            (queue.script, queue.screen_pop) = Default::default();
            queue.sticky = queue.sticky.filter(|sticky| sticky.on);
            queue.callback = queue.callback.filter(|callback| callback.on);
        }
        Document::Agent(agent) => {
            (agent.ha1_md5, agent.ha1_sha256) = Default::default();
            agent.ended_credentials.iter_mut().for_each(|ended| ended.sip_passwords.clear());
            (agent.role, agent.leads) = Default::default();
        }
        Document::Forwarding(forwarding) => {
            for rule in &mut forwarding.rules {
                rule.targets.retain(|to| target(&to.target).is_some());
            }
        }
        Document::Inbox(inbox) => {
            (inbox.origins, inbox.provider, inbox.email) = Default::default();
            let seconds = inbox.chat.take().map(|chat| chat.abandon_seconds).filter(|it| *it > 0);
            seconds
                .into_iter()
                .for_each(|it| inbox.chat.get_or_insert_default().abandon_seconds = it);
        }
        Document::Centre(centre) => {
            (centre.egress_deny, centre.egress_allow) = Default::default();
            (centre.emergency, centre.names, centre.screen_pop) = Default::default();
            centre.log_in = None;
            if target(&centre.transfer_failed).is_none() {
                centre.transfer_failed = None;
            }
        }
        _ => {}
    }
    document
}

/// Returns all routing actions in a queue, DID or IVR flow document.
fn actions(document: &mut Document) -> Vec<&mut Option<core_types::v1::Action>> {
    match document {
        Document::Queue(queue) => {
            let steps = queue.overflow.iter_mut().map(|step| &mut step.action);
            let rules = queue.join.iter_mut().map(|rule| &mut rule.action);
            let keys = queue.keys.iter_mut().map(|key| &mut key.action);
            steps
                .chain(rules)
                .chain(keys)
                .chain([&mut queue.closed, &mut queue.leave_action])
                .collect()
        }
        Document::Number(number) => number.first.iter_mut().map(|case| &mut case.action).collect(),
        Document::Flow(flow) => {
            let steps = flow.steps.iter_mut().flat_map(step_actions);
            steps.chain([&mut flow.agent_request]).collect()
        }
        _ => Vec::new(),
    }
}

fn step_actions(step: &mut core_types::v1::FlowStep) -> Vec<&mut Option<core_types::v1::Action>> {
    let Some(kind) = &mut step.kind else { return Vec::new() };
    let mut actions = match kind {
        flow_step::Kind::Split(split) => {
            split.branches.iter_mut().map(|it| &mut it.action).collect()
        }
        flow_step::Kind::Ask(ask) => {
            let keys = ask.keys.iter_mut().map(|key| &mut key.action);
            let intents = ask.intents.iter_mut().map(|intent| &mut intent.action);
            keys.chain(intents).chain([&mut ask.otherwise]).collect()
        }
        flow_step::Kind::LookUp(look_up) => vec![&mut look_up.otherwise],
        flow_step::Kind::Robot(robot) => robot
            .intents
            .iter_mut()
            .map(|intent| &mut intent.action)
            .chain([&mut robot.otherwise])
            .collect(),
        _ => Vec::new(),
    };
    actions.push(&mut step.otherwise);
    actions
}

fn normalise_action(action: core_types::v1::Action) -> core_types::v1::Action {
    core_types::v1::Action { kind: action.kind.map(expand_go_action) }
}

/// Converts the generic `Go` routing action, which cluster version 9 introduced, to the `MoveTo` or
/// `Forward` action that the routing code handles.
fn expand_go_action(action: Action) -> Action {
    match action {
        Action::Go(core_types::v1::Target { kind: Some(Target::Queue(queue)) }) => {
            Action::MoveTo(queue)
        }
        Action::Go(target) => Action::Forward(target),
        other => other,
    }
}

/// Sets each unset enum field of a configuration document to its default, the first enum value.
/// Fields that were added in a later cluster version are skipped, because replicas on an older
/// release could not set them and would diverge.
fn set_default_enums(message: &mut dyn Fields) {
    for (at, field) in message.fields().iter().enumerate() {
        if !field.words.is_empty() && field.since == 0 && message.get(at).is_unset() {
            message.set(at, Value::Enum(1));
        }
    }
    message.each(&mut |inner| set_default_enums(inner));
}

/// A tenant's configuration documents by kind and name.
pub(crate) type Documents = BTreeMap<DocumentId, Arc<Document>>;
