//! Parses the YAML documents that define ACD queues and rejects settings that would have no effect.
//! References to other documents are checked elsewhere.

use api_types::v1::{
    Action, Announcement, AnnouncementKind, Callback, Condition, Document, ExternalRouterSettings,
    JoinRule, OverflowStep, ProgressiveStep, Queue, RonaPolicy, Sticky, Strategy, Tier, Window,
    action, document,
};
use cluster_version::Feature;

use super::{
    alert_settings::parse_alerts,
    channel_settings,
    phone_number_parser::parse_skill_requirements,
    routing_conditions,
    routing_rules::{self, EXIT_ACTIONS, JOIN_ACTIONS, OVERFLOW_ACTIONS},
};
use crate::values::address_syntax::ENDPOINT_ALLOWED;
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, path_segment},
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_duration, read_entries, read_items},
};
use crate::{
    limits,
    values::{address_syntax, time_syntax},
};

pub(crate) fn parse_queue(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Queue {
    let mut queue = Queue { name, ..Queue::default() };
    fields.scalar_fields(&mut queue, diagnostics);
    parse_strategy_settings(&mut queue, fields, diagnostics);
    if queue.rona() != RonaPolicy::StayReady {
        reject_ineffective(
            fields,
            "rona_delay_seconds",
            "an agent who misses a call is set to not ready",
            "only with rona: stay-ready",
            diagnostics,
        );
    }
    queue.tiers = fields
        .take("tiers", diagnostics)
        .map(|node| parse_tiers(node, diagnostics))
        .unwrap_or_default();
    queue.skills = parse_skill_requirements(fields, diagnostics);
    fields.field_group(1, &mut queue, diagnostics);
    queue.script_fields = super::script_fields::parse_script_fields(fields, diagnostics);
    queue.disposition_examples = super::disposition_examples::parse(fields, diagnostics);
    queue.sticky =
        fields.take("sticky", diagnostics).and_then(|node| parse_sticky(node, diagnostics));
    queue.callback =
        fields.take("callback", diagnostics).and_then(|node| parse_callback(node, diagnostics));
    parse_routing_rules(&mut queue, fields, diagnostics);
    queue.announcements = fields
        .take("announcements", diagnostics)
        .map(|node| parse_announcements(node, diagnostics))
        .unwrap_or_default();
    queue.alerts = parse_alerts(fields, false, diagnostics);
    channel_settings::apply_channel(&mut queue, fields, diagnostics);
    queue
}

/// Parses the settings of the routing strategy, rejecting those that the strategy does not use.
fn parse_strategy_settings(
    queue: &mut Queue,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let strategy = queue.strategy();
    reject_unused_ranking_settings(queue, fields, diagnostics);
    parse_window(queue, fields, diagnostics);

    if strategy != Strategy::RingAll {
        for field in ["ring_max", "ring_one_tier"] {
            reject_ineffective(
                fields,
                field,
                "the strategy is not ring-all",
                "only with strategy: ring-all",
                diagnostics,
            );
        }
    }

    // The progressive and external strategies each require a field that no other may have.
    if strategy != Strategy::Progressive {
        let allowed = "only with strategy: progressive";
        for field in ["steps", "progressive"] {
            reject_ineffective(
                fields,
                field,
                "the strategy is not progressive",
                allowed,
                diagnostics,
            );
        }
    } else if !fields.has("steps") {
        let allowed = "a list of { agents, for }";
        diagnostics.report(fields.line(), "steps", "required field is missing", allowed);
    }
    queue.steps = fields
        .take("steps", diagnostics)
        .map(|node| parse_progressive_steps(node, diagnostics))
        .unwrap_or_default();

    if strategy != Strategy::External {
        let allowed = "only with strategy: external";
        reject_ineffective(fields, "chooser", "the strategy is not external", allowed, diagnostics);
    } else if !fields.has("chooser") {
        let allowed = "{ endpoint: http://HOST:PORT }";
        diagnostics.report(fields.line(), "chooser", "required field is missing", allowed);
    }
    queue.chooser = fields
        .take("chooser", diagnostics)
        .and_then(|node| parse_external_router(node, diagnostics));
}

/// Rejects the settings that have no effect on how the queue ranks its agents.
fn reject_unused_ranking_settings(
    queue: &Queue,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let mut reject =
        |field, why, allowed| reject_ineffective(fields, field, why, allowed, diagnostics);

    // These strategies have no ranking of their own, so `order` ranks the agents.
    let ranking = match (queue.strategy(), queue.order()) {
        (Strategy::RingAll | Strategy::Progressive | Strategy::External, order) => {
            if order == Strategy::Unspecified { Strategy::LongestIdle } else { order }
        }
        (strategy, _) => {
            let allowed = "only with ring-all, progressive or external";
            reject("order", "the strategy ranks agents itself", allowed);
            strategy
        }
    };

    if [Strategy::RoundRobin, Strategy::Linear, Strategy::Random, Strategy::WeightedRandom]
        .contains(&ranking)
    {
        let allowed = "only with strategies that compare idle times";
        reject("idle_since", "the strategy ignores idle time", allowed);
    }
    if ![Strategy::FewestCalls, Strategy::LeastTalk, Strategy::LeastOccupied].contains(&ranking) {
        let allowed = "only with fewest-calls, least-talk or least-occupied";
        reject("window", "the strategy does not use a window", allowed);
    }
}

fn parse_window(
    queue: &mut Queue,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let Some((text, line)) = fields.text("window", diagnostics) else { return };
    let minutes = time_syntax::parse_duration(&text).filter(|seconds| {
        seconds.is_multiple_of(60) && limits::WINDOW_MINUTES.contains(&(seconds / 60))
    });
    match (text.as_str(), minutes) {
        ("shift", _) => queue.window = Window::Shift.into(),
        ("day", _) => queue.window = Window::Day.into(),
        (_, Some(seconds)) => {
            queue.window = Window::Minutes.into();
            queue.window_minutes = seconds / 60;
        }
        _ => {
            diagnostics.report_unknown_value(
                line,
                "window",
                &text,
                "shift, day, or whole minutes from 1m to 24h",
            );
        }
    }
}

fn parse_progressive_steps(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<ProgressiveStep> {
    let mut steps = Vec::new();
    let (line, broken) = (node.line, matches!(node.value, YamlValue::Invalid));
    let items = read_items(node, "steps", limits::PROGRESSIVE_STEPS_MAX, diagnostics);
    if items.is_empty() && !broken {
        diagnostics.report(
            line,
            "steps",
            "the list of steps is empty",
            "a list of { agents, for }",
        );
    }
    for (path, item) in items {
        let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
        for field in ["agents", "for"] {
            if !fields.has(field) {
                diagnostics.report(
                    fields.line(),
                    &fields.path_of(field),
                    "required field is missing",
                    "{ agents: 2, for: 10s }",
                );
            }
        }
        let agents = fields.integer("agents", &limits::STEP_AGENTS, diagnostics);
        let seconds =
            fields.duration("for", &limits::RING_SECONDS, diagnostics).unwrap_or_default();
        fields.finish(diagnostics);
        steps.push(ProgressiveStep { agents, seconds });
    }
    steps
}

fn parse_external_router(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<ExternalRouterSettings> {
    let mut fields = YamlFieldReader::new(node, "chooser", diagnostics)?;
    let given = fields.line_of("endpoint");
    let endpoint = fields.text("endpoint", diagnostics).map(|(endpoint, line)| {
        if !address_syntax::is_endpoint(&endpoint) {
            diagnostics.report_input(
                line,
                "chooser.endpoint",
                &endpoint,
                "is not a valid gRPC endpoint",
                ENDPOINT_ALLOWED,
            );
        }
        endpoint
    });
    if given.is_none() {
        diagnostics.report(
            fields.line(),
            "chooser.endpoint",
            "required field is missing",
            ENDPOINT_ALLOWED,
        );
    }
    let mut router = ExternalRouterSettings {
        endpoint: endpoint.unwrap_or_default(),
        ..ExternalRouterSettings::default()
    };
    fields.scalar_fields(&mut router, diagnostics);
    fields.finish(diagnostics);
    Some(router)
}

/// Returns the path and the required cluster version of an HTTPS external routing endpoint, if
/// `cluster_version` does not support HTTPS there yet.
pub(crate) fn unsupported_field(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(document::Kind::Queue(queue)) = &document.kind else { return None };
    let feature = Feature::ExternalRoutingTls;
    let uses_tls = queue.chooser.as_ref()?.endpoint.starts_with("https:");
    (uses_tls && !feature.is_enabled(cluster_version))
        .then(|| ("chooser.endpoint".to_owned(), feature.since()))
}

/// Parses a queue's `tiers` setting, such as `{ 2: 30s, 3: 60s }`. It says how long a call must
/// wait before the agents in each priority tier may take it. A higher tier must have a longer
/// delay.
fn parse_tiers(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<Tier> {
    let mut tiers: Vec<(Tier, u32, String)> = Vec::new();
    for (path, entry) in read_entries(node, "tiers", usize::MAX, diagnostics) {
        let tier = entry.key.parse::<u32>().ok().filter(|tier| limits::DELAYED_TIER.contains(tier));
        let after = read_duration(entry.node, &path, &limits::DURATION_SECONDS, diagnostics);
        let Some(tier) = tier.filter(|tier| tier.to_string() == entry.key) else {
            diagnostics.report_input(
                entry.line,
                &path,
                &entry.key,
                "is not an agent tier that can be given a delay",
                "2 to 9",
            );
            continue;
        };
        tiers.extend(after.map(|after_seconds| (Tier { tier, after_seconds }, entry.line, path)));
    }
    tiers.sort_by_key(|(tier, ..)| tier.tier);
    for pair in tiers.windows(2) {
        let [(before, ..), (tier, line, path)] = pair else { continue };
        if tier.after_seconds <= before.after_seconds {
            let after = time_syntax::DisplayDuration(before.after_seconds);
            let message =
                format_args!("tier {} must open later than tier {}", tier.tier, before.tier)
                    .to_string();
            diagnostics.report(*line, path, message, format_args!("more than {after}"));
        }
    }
    tiers.into_iter().map(|(tier, ..)| tier).collect()
}

/// Parses an optional queue feature, such as `callback`, whose YAML value is `true`, `false` or a
/// mapping of settings. The result is:
///
/// - `None` if the feature is off.
/// - `Some(None)` if it is on with the default settings.
/// - `Some(Some(..))` if settings are given.
fn parse_optional_feature(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Option<YamlFieldReader>> {
    match &node.value {
        YamlValue::Text(word) if word == "true" => Some(None),
        YamlValue::Text(word) if word == "false" => None,
        YamlValue::Text(word) => {
            diagnostics.report_unknown_value(
                node.line,
                path,
                word,
                "true, false or a mapping of settings",
            );
            None
        }
        YamlValue::Null | YamlValue::List(_) | YamlValue::Map(_) | YamlValue::Invalid => {
            YamlFieldReader::new(node, path, diagnostics).map(Some)
        }
    }
}

fn parse_sticky(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Option<Sticky> {
    let mut sticky = Sticky { on: true, ..Sticky::default() };
    if let Some(mut fields) = parse_optional_feature(node, "sticky", diagnostics)? {
        fields.scalar_fields(&mut sticky, diagnostics);
        fields.finish(diagnostics);
    }
    Some(sticky)
}

fn parse_callback(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Option<Callback> {
    let mut callback = Callback { on: true, ..Callback::default() };
    if let Some(mut fields) = parse_optional_feature(node, "callback", diagnostics)? {
        fields.scalar_fields(&mut callback, diagnostics);
        fields.finish(diagnostics);
    }
    Some(callback)
}

/// Parses the rules by which calls enter and leave the queue: `overflow`, `join`, `leave`, `closed`
/// and `keys`.
fn parse_routing_rules(
    queue: &mut Queue,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    queue.overflow = fields
        .take("overflow", diagnostics)
        .map(|node| parse_overflow_rules(node, diagnostics))
        .unwrap_or_default();
    queue.join = fields
        .take("join", diagnostics)
        .map(|node| parse_join_rules(node, diagnostics))
        .unwrap_or_default();
    if let Some((when, leave_action)) =
        fields.take("leave", diagnostics).and_then(|node| parse_leave_rule(node, diagnostics))
    {
        (queue.leave, queue.leave_action) = (Some(when), Some(leave_action));
    }
    if !fields.has("schedule") {
        for field in ["closed", "closing"] {
            reject_ineffective(
                fields,
                field,
                "the queue has no schedule",
                "only with schedule",
                diagnostics,
            );
        }
    }
    queue.closed = fields
        .take("closed", diagnostics)
        .and_then(|node| routing_rules::parse_action(node, "closed", &EXIT_ACTIONS, diagnostics));
    queue.keys = fields
        .take("keys", diagnostics)
        .map(|node| routing_rules::parse_dtmf_menu(node, diagnostics))
        .unwrap_or_default();
    check_callback_actions(queue, diagnostics);
}

fn parse_overflow_rules(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<OverflowStep> {
    let mut steps: Vec<OverflowStep> = Vec::new();
    for (path, item) in read_items(node, "overflow", limits::OVERFLOW_STEPS_MAX, diagnostics) {
        let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
        let line = fields.line_of("after").unwrap_or_else(|| fields.line());
        if !fields.has("after") {
            diagnostics.report(
                line,
                &fields.path_of("after"),
                "required field is missing",
                "a duration such as 60s",
            );
        }
        let after = fields.duration("after", &limits::DURATION_SECONDS, diagnostics);
        let when = routing_conditions::take_when(&mut fields, diagnostics);
        let action = routing_rules::take_do(&mut fields, &OVERFLOW_ACTIONS, diagnostics);
        let before = steps.last().map_or(0, |step| step.after_seconds);
        if after.is_some_and(|after| after < before) {
            let allowed = format!("at least {}", time_syntax::DisplayDuration(before));
            diagnostics.report(
                line,
                &fields.path_of("after"),
                "overflow rules must be in order of increasing waiting time",
                allowed,
            );
        }
        fields.finish(diagnostics);
        // Add the overflow rule even if it is invalid, so that errors about later rules show their
        // correct position in the list.
        steps.push(OverflowStep { after_seconds: after.unwrap_or(before), when, action });
    }
    steps
}

fn parse_join_rules(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<JoinRule> {
    let mut rules: Vec<JoinRule> = Vec::new();
    for (path, item) in read_items(node, "join", limits::JOIN_RULES_MAX, diagnostics) {
        let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
        if rules.last().is_some_and(|rule| rule.when.is_none() && rule.action.is_some()) {
            diagnostics.report(
                fields.line(),
                &path,
                "the rule is never reached because the previous rule has no condition",
                "a when condition on every rule except the last",
            );
        }
        let broken = fields.has("when");
        let mut when = routing_conditions::take_when(&mut fields, diagnostics);
        if broken && when.is_none() {
            when = Some(Condition::default());
        }
        let action = routing_rules::take_do(&mut fields, &JOIN_ACTIONS, diagnostics);
        fields.finish(diagnostics);
        rules.push(JoinRule { when, action });
    }
    rules
}

fn parse_leave_rule(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<(Condition, Action)> {
    let mut fields = YamlFieldReader::new(node, "leave", diagnostics)?;
    if !fields.has("when") {
        diagnostics.report(
            fields.line(),
            "leave.when",
            "required field is missing",
            "a condition, because without one every call would leave immediately",
        );
    }
    let when = routing_conditions::take_when(&mut fields, diagnostics);
    when.iter()
        .for_each(|it| routing_conditions::check_leave_condition(it, fields.line(), diagnostics));
    let action = routing_rules::take_do(&mut fields, &EXIT_ACTIONS, diagnostics);
    fields.finish(diagnostics);
    Some((when?, action?))
}

fn parse_announcements(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<Announcement> {
    let mut announcements = Vec::new();
    for (path, item) in read_items(node, "announcements", limits::ANNOUNCEMENTS_MAX, diagnostics) {
        let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
        let kind = fields
            .enum_value("say", AnnouncementKind::WORDS, diagnostics)
            .unwrap_or(AnnouncementKind::Prompt.into());
        if kind == i32::from(AnnouncementKind::Prompt) && !fields.has("prompt") {
            diagnostics.report(
                fields.line(),
                &fields.path_of("prompt"),
                "required field is missing",
                "the name of a prompt",
            );
        }
        let prompt = fields.name("prompt", diagnostics);
        let after_seconds =
            fields.duration("after", &limits::DURATION_SECONDS, diagnostics).unwrap_or_default();
        let every_seconds = fields
            .duration("every", &limits::POSITIVE_DURATION_SECONDS, diagnostics)
            .unwrap_or_default();
        fields.finish(diagnostics);
        announcements.push(Announcement { kind, prompt, after_seconds, every_seconds });
    }
    announcements
}

/// Checks that a queue's callback settings are consistent. A queue that uses a callback action must
/// have callbacks enabled. A queue that offers callers a callback must also define a DTMF key for
/// accepting it.
fn check_callback_actions(queue: &Queue, diagnostics: &mut ParseDiagnostics<'_>) {
    let action_matches = |action: &Option<Action>, wanted: fn(&action::Kind) -> bool| {
        action.as_ref().and_then(|action| action.kind.as_ref()).is_some_and(wanted)
    };
    let taken = |kind: &action::Kind| matches!(kind, action::Kind::TakeCallback(_));
    let offered = |kind: &action::Kind| matches!(kind, action::Kind::OfferCallback(_));
    let keys: Vec<_> = queue.keys.iter().filter(|key| action_matches(&key.action, taken)).collect();
    let steps = queue.overflow.iter().map(|step| &step.action).enumerate();
    let rules = queue.join.iter().map(|rule| &rule.action).enumerate();
    let offers: Vec<String> = steps
        .map(|(index, action)| (format!("overflow[{index}].do.offer-callback"), action))
        .chain(rules.map(|(index, action)| (format!("join[{index}].do.offer-callback"), action)))
        .filter_map(|(path, action)| action_matches(action, offered).then_some(path))
        .collect();
    let takes = keys.iter().map(|key| format!("keys.{}.take-callback", path_segment(&key.key)));
    if queue.callback.is_none() {
        for path in offers.into_iter().chain(takes) {
            diagnostics.report(
                diagnostics.line_of(&path),
                &path,
                "callbacks are not enabled for this queue",
                "only with callback: true or callback settings",
            );
        }
    } else if keys.is_empty() {
        for path in offers {
            diagnostics.report(
                diagnostics.line_of(&path),
                &path,
                "the queue offers a callback but has no DTMF key to request it",
                "keys: { 1: take-callback }",
            );
        }
    }
}
