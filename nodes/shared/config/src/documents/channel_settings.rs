//! Parses the settings of text channels in Queue, Agent, Team and Centre documents.

use api_types::v1::{
    Channel, ChannelCapacity, Document, InterruptionRules, Queue, Strategy, Target, action,
    document::Kind, target,
};
use api_types::{Fields as _, NO_INTERRUPTIONS, Value};
use cluster_version::Feature;

use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::YamlMappingBuilder,
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_key_aliases::standard_key,
    yaml_tree::YamlNode,
    yaml_value_readers::{read_one_or_more, read_text},
};

/// The fields that only text queues have.
const TEXT_FIELDS: [&str; 5] = [
    "disable_picking",
    "customer_idle_seconds",
    "auto_close_seconds",
    "preferred_agent_seconds",
    "agent_idle_seconds",
];

/// The fields that queues of all channels have. Every other field applies only to calls.
const COMMON_FIELDS: [&str; 33] = [
    "name",
    "channel",
    "strategy",
    "window",
    "window_minutes",
    "ring_seconds",
    "wrap_up_seconds",
    "wrap_up_max_seconds",
    "waiting_max",
    "short_abandon_seconds",
    "busy_delay_seconds",
    "rona",
    "rona_delay_seconds",
    "rona_max",
    "ageing_permille",
    "tiers",
    "join",
    "overflow",
    "skills",
    "staffing_teams",
    "customer_history",
    "schedule",
    "service_level_seconds",
    "service_level_goal_percent",
    "shrinkage_percent",
    "occupancy_max_percent",
    "patience_seconds",
    "alerts",
    "going",
    "script",
    "dispositions",
    "require_disposition",
    "disposition_examples",
];

/// The strategies that neither ring several agents nor compare figures of calls.
const TEXT_STRATEGIES: [Strategy; 7] = [
    Strategy::LongestIdle,
    Strategy::RoundRobin,
    Strategy::Linear,
    Strategy::LeastOccupied,
    Strategy::MostSkilled,
    Strategy::Random,
    Strategy::WeightedRandom,
];

/// Returns true if a text queue has a field.
fn applies_to_text(field: &str) -> bool {
    COMMON_FIELDS.contains(&field) || TEXT_FIELDS.contains(&field)
}

/// Rejects the settings that have no effect in a parsed queue's channel, and fills in the defaults
/// that depend on the channel.
pub(super) fn apply_channel(
    queue: &mut Queue,
    fields: &YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let channel = queue.channel();
    let (ring_seconds, service_level_seconds) = match channel {
        Channel::Chat => (30, 60),
        Channel::Sms => (30, 300),
        Channel::Email => (60, 14_400),
        Channel::Voice => {
            let allowed = "only with channel: chat, sms or email";
            for field in TEXT_FIELDS {
                reject_ineffective(fields, field, "the queue holds calls", allowed, diagnostics);
            }
            return;
        }
    };
    if !fields.has("ring_seconds") {
        queue.ring_seconds = ring_seconds;
    }
    if !fields.has("service_level_seconds") {
        queue.service_level_seconds = service_level_seconds;
    }

    if !TEXT_STRATEGIES.contains(&queue.strategy()) {
        let line = fields.line_of("strategy").unwrap_or(fields.line());
        let allowed = TEXT_STRATEGIES.map(Strategy::word).join(", ");
        let strategy = queue.strategy().word();
        diagnostics.report_input(line, "strategy", strategy, "routes only calls", allowed);
    }

    let reason = format!("the queue's channel is {}", channel.word());
    for (at, field) in queue.fields().iter().enumerate() {
        // A voice queue is printed with these defaults, and may have been the template for this one.
        let is_printed_default = field.always && is_equal(&queue.get(at), &field.default_value());
        if !applies_to_text(field.name) && !is_printed_default {
            let key = standard_key(field.name);
            reject_ineffective(fields, key, &reason, "only with channel: voice", diagnostics);
        }
    }
    check_text_rules(queue, diagnostics);
}

/// Refuses the conditions and actions that only calls have.
fn check_text_rules(queue: &Queue, diagnostics: &mut ParseDiagnostics<'_>) {
    use action::Kind::{AddQueue, BoostSeconds, Go, MoveTo, OpenTier, Priority, Relax};

    let overflow = queue
        .overflow
        .iter()
        .enumerate()
        .map(|(at, it)| (format!("overflow[{at}]"), &it.when, &it.action));
    let join =
        queue.join.iter().enumerate().map(|(at, it)| (format!("join[{at}]"), &it.when, &it.action));
    for (path, when, action) in overflow.chain(join) {
        let mut report = |field: &str, message: &str, allowed: &str| {
            let path = format!("{path}.{field}");
            diagnostics.report(diagnostics.line_of(&path), &path, message, allowed);
        };
        if when.as_ref().is_some_and(|it| it.tests_only_calls()) {
            let allowed = "any condition except caller, region, forwarded-from and estimate-over";
            report("when", "the condition applies only to calls", allowed);
        }
        match action.as_ref().and_then(|it| it.kind.as_ref()) {
            Some(
                AddQueue(_) | BoostSeconds(_) | MoveTo(_) | OpenTier(_) | Priority(_) | Relax(_),
            )
            | Some(Go(Target { kind: Some(target::Kind::Queue(_)) }))
            | None => {}
            Some(_) => {
                let allowed = "queue, move-to, add-queue, open-tier, relax, priority, boost";
                report("do", "the action applies only to calls", allowed);
            }
        }
    }
}

/// Returns the rules of a text queue, if the cluster version does not support them.
pub(crate) fn unsupported_rules(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(Kind::Queue(queue)) = &document.kind else { return None };
    let rules = [("overflow", queue.overflow.len()), ("join", queue.join.len())];
    let (field, _) = rules.into_iter().find(|(_, count)| *count > 0)?;
    (queue.channel() != Channel::Voice && !Feature::TextRouting.is_enabled(cluster_version))
        .then(|| (field.to_owned(), Feature::TextRouting.since()))
}

fn is_equal(one: &Value<'_>, other: &Value<'_>) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => one == other,
        (Value::Enum(one), Value::Enum(other)) => one == other,
        (Value::Text(one), Value::Text(other)) => one == other,
        _ => false,
    }
}

/// Removes the defaults that only calls have from the YAML of a text queue.
pub(super) fn without_voice_fields(mapping: YamlMappingBuilder, kind: &Kind) -> YamlMappingBuilder {
    match kind {
        Kind::Queue(queue) if queue.channel() != Channel::Voice => {
            mapping.retain(|key| key == "kind" || applies_to_text(key))
        }
        _ => mapping,
    }
}

/// Parses the field `channels` of an agent or a team.
pub(super) fn parse_capacity(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<ChannelCapacity> {
    let capacity = fields.settings("channels", "{ chat: 3, email: 2 }", diagnostics, |_, _, _| {});
    capacity.filter(|capacity| *capacity != ChannelCapacity::default())
}

/// Parses the field `interrupted_by` of a Centre document.
pub(super) fn parse_interruptions(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<InterruptionRules> {
    let node = fields.take("interrupted_by", diagnostics)?;
    let example = "{ chat: [sms], email: none }";
    let mut fields = YamlFieldReader::with_example(node, "interrupted_by", example, diagnostics)?;

    let mut rules = InterruptionRules::default();
    for channel in Channel::ALL {
        let key = channel.word();
        let Some(node) = fields.take(key, diagnostics) else { continue };
        for word in parse_rule(node, &fields.path_of(key), *channel, diagnostics) {
            rules.set_by_name(key, Value::Text(&word));
        }
    }
    fields.finish(diagnostics);
    (rules != InterruptionRules::default()).then_some(rules)
}

/// Parses the channels that may interrupt `channel`.
fn parse_rule(
    node: YamlNode,
    path: &str,
    channel: Channel,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let others = Channel::ALL.iter().filter(|other| **other != channel);
    let others: Vec<&str> = others.map(|other| other.word()).collect();
    let allowed = format!("{NO_INTERRUPTIONS}, or a list of {}", others.join(", "));
    let items = read_one_or_more(node, path, others.len(), diagnostics);
    let is_single = items.len() == 1;

    let mut words = Vec::new();
    for (path, item) in items {
        let Some((word, line)) = read_text(item, &path, diagnostics) else { continue };
        let is_valid = others.contains(&word.as_str()) || (is_single && word == NO_INTERRUPTIONS);
        if !is_valid {
            diagnostics.report_input(line, &path, &word, "is not another channel", &allowed);
        } else if !words.contains(&word) {
            words.push(word);
        }
    }

    // An empty list would be stored like an omitted one, which selects the default.
    if words.is_empty() { vec![NO_INTERRUPTIONS.to_owned()] } else { words }
}
