//! Prints queues, routing conditions, actions and destinations as YAML.

use api_types::v1::{
    Action, AnnouncementKind, Condition, HangUp, JoinRule, Queue, RecordingAction, RequiredSkill,
    Target, VariableCondition, Window, action, target,
};

use super::{
    expression_yaml::{print_computed_target, print_scheduled_callback},
    voicemail,
};
use crate::yaml::{
    scalar_fields::enum_name,
    yaml_builder::{YamlMappingBuilder, YamlOutput, print_duration, print_texts},
    yaml_value_readers::BOOLEAN_VALUES,
};

pub(crate) fn print_queue(queue: &Queue) -> YamlMappingBuilder {
    let mut mapping = YamlMappingBuilder::document("Queue", &queue.name)
        .with_if("channel", queue.channel != 0, || YamlOutput::text(queue.channel().word()))
        .scalar_fields(queue);
    mapping = match queue.window() {
        Window::Unspecified => mapping,
        Window::Shift => mapping.with("window", YamlOutput::text("shift")),
        Window::Day => mapping.with("window", YamlOutput::text("day")),
        Window::Minutes => {
            mapping.with("window", YamlOutput::Text(format!("{}m", queue.window_minutes)))
        }
    };
    let steps = queue.steps.iter().map(|step| {
        YamlMappingBuilder::default()
            .with("agents", YamlOutput::Number(step.agents))
            .with("for", print_duration(step.seconds))
            .build()
    });
    mapping = mapping.list("steps", steps);
    if let Some(router) = &queue.chooser {
        mapping = mapping.with(
            "chooser",
            YamlMappingBuilder::default()
                .text("endpoint", &router.endpoint)
                .scalar_fields(router)
                .build(),
        );
    }
    mapping = mapping
        .map(
            "tiers",
            queue
                .tiers
                .iter()
                .map(|tier| (tier.tier.to_string(), print_duration(tier.after_seconds))),
        )
        .map("skills", print_skill_requirements(&queue.skills))
        .field_group(1, queue)
        .list(
            "script_fields",
            queue.script_fields.iter().map(super::script_fields::print_script_field),
        )
        .list(
            "disposition_examples",
            queue.disposition_examples.iter().map(super::disposition_examples::print),
        );
    if let Some(sticky) = &queue.sticky {
        mapping = mapping.with("sticky", print_optional_feature(sticky.on, sticky));
    }
    if let Some(callback) = &queue.callback {
        mapping = mapping.with("callback", print_optional_feature(callback.on, callback));
    }
    mapping = mapping.alerts(queue.alerts.as_ref());
    print_routing_rules(mapping, queue).list("announcements", print_announcements(queue))
}

/// Prints an optional queue feature, such as `callback`, as YAML. The result is `false` if the
/// feature is off, `true` if it is on with the default settings, and otherwise a mapping of its
/// settings.
fn print_optional_feature(on: bool, settings: &dyn api_types::Fields) -> YamlOutput {
    match YamlMappingBuilder::default().scalar_fields(settings).build() {
        YamlOutput::Map(fields) if on && !fields.is_empty() => YamlOutput::Map(fields),
        _ => YamlOutput::Bool(on),
    }
}

fn print_routing_rules(mut mapping: YamlMappingBuilder, queue: &Queue) -> YamlMappingBuilder {
    let steps = queue.overflow.iter().map(|step| {
        let mapping =
            YamlMappingBuilder::default().with("after", print_duration(step.after_seconds));
        print_rule(mapping, step.when.as_ref(), step.action.as_ref())
    });
    let rules = queue.join.iter().map(|join| {
        print_rule(YamlMappingBuilder::default(), join.when.as_ref(), join.action.as_ref())
    });
    mapping = mapping.list("overflow", steps).list("join", rules);
    if queue.leave.is_some() {
        mapping = mapping.with(
            "leave",
            print_rule(
                YamlMappingBuilder::default(),
                queue.leave.as_ref(),
                queue.leave_action.as_ref(),
            ),
        );
    }
    if let Some(closed) = &queue.closed {
        mapping = mapping.with("closed", print_action(closed));
    }
    let keys = queue
        .keys
        .iter()
        .filter_map(|key| Some((key.key.clone(), print_action(key.action.as_ref()?))));
    mapping.map("keys", keys)
}

fn print_announcements(queue: &Queue) -> impl Iterator<Item = YamlOutput> {
    queue.announcements.iter().map(|announcement| {
        let mapping = match announcement.kind() {
            AnnouncementKind::Prompt => YamlMappingBuilder::default(),
            kind => YamlMappingBuilder::default()
                .with("say", YamlOutput::text(enum_name(AnnouncementKind::WORDS, kind.into()))),
        };
        mapping
            .text("prompt", &announcement.prompt)
            .duration("after", announcement.after_seconds)
            .duration("every", announcement.every_seconds)
            .build()
    })
}

/// Prints a phone number's conditional route as one YAML mapping with its conditions and
/// destination.
pub(crate) fn print_conditional_route(case: &JoinRule) -> YamlOutput {
    let mapping = case.when.as_ref().map(condition_fields).unwrap_or_default();
    match case.action.as_ref().map(print_action) {
        Some(YamlOutput::Map(fields)) => fields
            .into_iter()
            .fold(mapping, |mapping, (keyword, value)| mapping.with(&keyword, value)),
        Some(YamlOutput::Text(keyword)) => mapping.boolean(&keyword, true),
        _ => mapping,
    }
    .build()
}

/// Prints the `refuse` setting of a blocked caller.
pub(crate) fn print_refusal(refuse: &HangUp) -> YamlOutput {
    match (refuse.prompt.as_str(), refuse.sip_status) {
        ("", 0) => YamlOutput::Bool(true),
        (prompt, 0) if BOOLEAN_VALUES.iter().all(|known| known.word != prompt) => {
            YamlOutput::text(prompt)
        }
        (prompt, status) => YamlMappingBuilder::default()
            .text("prompt", prompt)
            .number("sip_status", status)
            .build(),
    }
}

fn print_rule(
    mut mapping: YamlMappingBuilder,
    when: Option<&Condition>,
    rule_action: Option<&Action>,
) -> YamlOutput {
    if let Some(when) = when {
        mapping = mapping.with("when", print_condition(when));
    }
    if let Some(rule_action) = rule_action {
        mapping = mapping.with("do", print_action(rule_action));
    }
    mapping.build()
}

pub(crate) fn print_condition(when: &Condition) -> YamlOutput {
    condition_fields(when).build()
}

fn condition_fields(when: &Condition) -> YamlMappingBuilder {
    let mut mapping = YamlMappingBuilder::default()
        .number("waiting-over", when.waiting_over)
        .boolean("some-wait", when.some_wait)
        .duration("estimate-over", when.estimate_over_seconds);
    if when.waiting_per_agent_over_percent != 0 {
        mapping = mapping
            .with("waiting-per-agent-over", YamlOutput::Ratio(when.waiting_per_agent_over_percent));
    }
    if let Some(staff) = &when.nobody {
        let states = [
            ("ready", staff.ready),
            ("not-ready", staff.not_ready),
            ("wrap-up", staff.wrap_up),
            ("ringing", staff.ringing),
            ("talking", staff.talking),
            ("unreachable", staff.unreachable),
        ];
        let set = states
            .into_iter()
            .filter(|(_, set)| *set)
            .map(|(keyword, _)| YamlOutput::text(keyword));
        mapping = mapping.list("nobody", set);
    }

    let print_values = |variable: &VariableCondition| match variable.values.as_slice() {
        [only] => YamlOutput::text(only),
        values => YamlOutput::List(values.iter().map(|value| YamlOutput::text(value)).collect()),
    };
    mapping
        .text("closed", &when.closed)
        .text("open", &when.open)
        .text("holiday", &when.holiday)
        .text("switch", &when.switch)
        .text("region", &when.region)
        .text("caller", &when.caller)
        .list("forwarded-from", print_texts(&when.forwarded_from))
        .text("of", &when.queue)
        .map(
            "kept",
            when.kept.iter().map(|variable| (variable.name.clone(), print_values(variable))),
        )
        .text("expr", &when.expr)
}

pub(crate) fn print_action(action: &Action) -> YamlOutput {
    let (keyword, value) = match &action.kind {
        Some(action::Kind::OpenTier(tier)) => ("open-tier", YamlOutput::Number(*tier)),
        Some(action::Kind::Relax(RequiredSkill { skill, level })) => {
            ("relax", YamlOutput::UserMap(vec![(skill.clone(), YamlOutput::Number(*level))]))
        }
        Some(action::Kind::AddQueue(queue)) => ("add-queue", YamlOutput::text(queue)),
        Some(action::Kind::MoveTo(queue)) => ("move-to", YamlOutput::text(queue)),
        Some(action::Kind::Priority(class)) => ("priority", YamlOutput::Number(*class)),
        Some(action::Kind::BoostSeconds(seconds)) => ("boost", print_duration(*seconds)),
        Some(action::Kind::OfferCallback(_)) => return YamlOutput::text("offer-callback"),
        Some(action::Kind::Forward(target)) => ("forward", self::print_target(target).build()),
        Some(action::Kind::Go(target)) => return self::print_target(target).build(),
        Some(action::Kind::HangUp(hang_up)) => {
            let mapping = YamlMappingBuilder::default()
                .text("prompt", &hang_up.prompt)
                .number("sip_status", hang_up.sip_status);
            match mapping.build() {
                YamlOutput::Map(fields) if !fields.is_empty() => {
                    ("hang-up", YamlOutput::Map(fields))
                }
                _ => return YamlOutput::text("hang-up"),
            }
        }
        Some(action::Kind::Announce(prompt)) => ("announce", YamlOutput::text(prompt)),
        Some(action::Kind::TakeCallback(_)) => return YamlOutput::text("take-callback"),
        Some(action::Kind::DoNotCall(_)) => return YamlOutput::text("do-not-call"),
        Some(action::Kind::Jump(label)) => ("jump", YamlOutput::text(label)),
        Some(action::Kind::Call(flow)) => ("call", YamlOutput::text(flow)),
        Some(action::Kind::ReturnToFlow(_)) => return YamlOutput::text("return"),
        Some(action::Kind::Computed(target)) => {
            (target.kind().word(), print_computed_target(target))
        }
        Some(action::Kind::CallBack(queue)) => ("callback", YamlOutput::text(queue)),
        Some(action::Kind::ScheduledCallback(it)) => ("callback", print_scheduled_callback(it)),
        Some(action::Kind::Recording(action)) => {
            ("recording", YamlOutput::text(enum_name(RecordingAction::WORDS, *action)))
        }
        None => return YamlOutput::text("nothing"),
    };
    YamlOutput::Map(vec![(keyword.to_owned(), value)])
}

/// Prints a destination as a mapping to which more keys can be added.
pub(crate) fn print_target(target: &Target) -> YamlMappingBuilder {
    match &target.kind {
        Some(target::Kind::Agent(name)) => YamlMappingBuilder::default().text("agent", name),
        Some(target::Kind::Queue(name)) => YamlMappingBuilder::default().text("queue", name),
        Some(target::Kind::Number(number)) => YamlMappingBuilder::default().text("number", number),
        Some(target::Kind::Sip(uri)) => YamlMappingBuilder::default().text("sip", uri),
        Some(target::Kind::Flow(name)) => YamlMappingBuilder::default().text("flow", name),
        Some(target::Kind::Message(mailbox)) => {
            YamlMappingBuilder::default().with("voicemail", voicemail::print_mailbox(mailbox))
        }
        None => YamlMappingBuilder::default(),
    }
}

/// Prints skill requirements as pairs of skill and level.
pub(crate) fn print_skill_requirements(
    requirements: &[RequiredSkill],
) -> impl Iterator<Item = (String, YamlOutput)> {
    requirements
        .iter()
        .map(|requirement| (requirement.skill.clone(), YamlOutput::Number(requirement.level)))
}
