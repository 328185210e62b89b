//! Parses the routing actions and destinations that several kinds of document share.

use api_types::v1::{
    Action, Condition, HangUp, JoinRule, RecordingAction, RequiredSkill, Target, action, target,
};

use super::expression_yaml::{
    computed_kind, is_computed, parse_computed_target, parse_scheduled_callback,
};
use super::{routing_conditions::take_conditions, voicemail::parse_mailbox};
use crate::values::address_syntax::SIP_TARGET_ALLOWED;
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    yaml_field_reader::YamlFieldReader,
    yaml_key_aliases::{former_key, standard_key},
    yaml_tree::{YamlEntry, YamlNode, YamlValue},
    yaml_value_readers::{
        BOOLEAN_VALUES, read_duration, read_entries, read_enum, read_integer, read_name,
        read_phone_number, read_single_entry, read_text,
    },
};
use crate::{
    limits::{self, NAME_ALLOWED},
    values::address_syntax,
    yaml::yaml_key_aliases,
};

/// The YAML keys that name a call destination. They are the same in queue rules, IVR steps and call
/// forwarding.
pub(crate) const DESTINATION_KEYS: [&str; 6] =
    ["queue", "agent", "number", "sip", "flow", "voicemail"];
/// The actions that an overflow rule may use.
pub(crate) const OVERFLOW_ACTIONS: [&str; 16] = [
    "queue",
    "agent",
    "number",
    "sip",
    "flow",
    "voicemail",
    "open-tier",
    "relax",
    "add-queue",
    "move-to",
    "priority",
    "boost",
    "offer-callback",
    "forward",
    "hang-up",
    "announce",
];
/// The routing actions allowed in a queue's `join` rules, which act on a call as it enters the
/// queue.
pub(crate) const JOIN_ACTIONS: [&str; 16] = OVERFLOW_ACTIONS;
/// The routing actions that take a call out of a queue, which are the only ones allowed in its
/// `leave` and `closed` fields.
pub(crate) const EXIT_ACTIONS: [&str; 9] =
    ["queue", "agent", "number", "sip", "flow", "voicemail", "move-to", "forward", "hang-up"];
/// The actions that a waiting caller may select by DTMF.
pub(crate) const DTMF_ACTIONS: [&str; 15] = [
    "queue",
    "agent",
    "number",
    "sip",
    "flow",
    "voicemail",
    "take-callback",
    "move-to",
    "forward",
    "hang-up",
    "add-queue",
    "open-tier",
    "relax",
    "priority",
    "announce",
];

/// Parses an action, which must be one of `allowed`.
pub(crate) fn parse_action(
    node: YamlNode,
    path: &str,
    allowed: &[&str],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Action> {
    if let YamlValue::Map(entries) = &node.value
        && entries.iter().any(|entry| entry.key == "voicemail")
        && let Some(former) = entries.iter().find(|entry| entry.key == former_key("voicemail"))
    {
        yaml_key_aliases::reject_both_names(
            "voicemail",
            former.line,
            &format!("{path}.{}", former.key),
            diagnostics,
        );
        return None;
    }
    let (path, YamlEntry { key: written_key, line, node }) =
        read_single_entry(node, path, &allowed.join(", "), diagnostics)?;
    let key = standard_key(&written_key);
    if !allowed.contains(&key) {
        let message =
            if ["take-callback", "callback", "jump", "recording", "do-not-call", "call", "return"]
                .contains(&key)
                || OVERFLOW_ACTIONS.contains(&key)
            {
                format!("the action {} cannot be used here", QuotedInput(&written_key))
            } else {
                format!("unknown action {}", QuotedInput(&written_key))
            };
        diagnostics.report(line, &path, message, allowed.join(", "));
        return None;
    }
    diagnostics.standard_keys |= former_key(&written_key) != written_key;
    let bare = matches!(node.value, YamlValue::Null);
    if bare
        && !["offer-callback", "take-callback", "hang-up", "do-not-call", "return"].contains(&key)
    {
        diagnostics.report(
            line,
            &path,
            "the routing action needs a value after its name",
            format_args!("{{ {key}: ... }}"),
        );
        return None;
    }

    // Only a flow has an `otherwise` action for an expression that fails.
    let is_in_flow = allowed.contains(&"call");
    if let Some(kind) = computed_kind(key).filter(|_| is_in_flow && is_computed(&node)) {
        let target = parse_computed_target(kind, node, &path, diagnostics)?;
        return Some(action::Kind::Computed(target).into());
    }

    let kind = match key {
        "open-tier" => {
            action::Kind::OpenTier(read_integer(node, &path, &limits::DELAYED_TIER, diagnostics)?)
        }
        "relax" => action::Kind::Relax(parse_relaxed_skill(node, &path, diagnostics)?),
        "add-queue" => action::Kind::AddQueue(read_name(node, &path, diagnostics)?),
        "move-to" => action::Kind::MoveTo(read_name(node, &path, diagnostics)?),
        "priority" => {
            action::Kind::Priority(read_integer(node, &path, &limits::PRIORITY, diagnostics)?)
        }
        "boost" => action::Kind::BoostSeconds(read_duration(
            node,
            &path,
            &limits::POSITIVE_DURATION_SECONDS,
            diagnostics,
        )?),
        "forward" => action::Kind::Forward(parse_target(node, &path, diagnostics)?),
        "hang-up" => action::Kind::HangUp(parse_hang_up(node, &path, diagnostics)?),
        "announce" => action::Kind::Announce(read_name(node, &path, diagnostics)?),
        destination_key if DESTINATION_KEYS.contains(&destination_key) => {
            action::Kind::Go(parse_target_value(destination_key, node, &path, diagnostics)?)
        }
        "jump" => action::Kind::Jump(read_name(node, &path, diagnostics)?),
        "call" => action::Kind::Call(read_name(node, &path, diagnostics)?),
        "return" => action::Kind::ReturnToFlow(parse_flag_action(node, &path, diagnostics)?),
        "callback" if is_computed(&node) => parse_scheduled_callback(node, &path, diagnostics)?,
        "callback" => action::Kind::CallBack(read_name(node, &path, diagnostics)?),
        "recording" => {
            action::Kind::Recording(read_enum(node, &path, RecordingAction::WORDS, diagnostics)?)
        }
        "do-not-call" => action::Kind::DoNotCall(parse_flag_action(node, &path, diagnostics)?),
        "offer-callback" => {
            action::Kind::OfferCallback(parse_flag_action(node, &path, diagnostics)?)
        }
        _ => action::Kind::TakeCallback(parse_flag_action(node, &path, diagnostics)?),
    };
    Some(Action { kind: Some(kind) })
}

/// Removes the routing action from a YAML mapping and parses it, leaving the other fields in place.
/// For example, in the IVR step `{ label: top, queue: sales }` the action is `queue: sales`. It is
/// an error if there are several actions.
pub(crate) fn take_action(
    fields: &mut YamlFieldReader,
    allowed: &[&'static str],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Action> {
    let (line, mapping_path) = (fields.line(), fields.path().to_owned());
    let mut found: Vec<YamlEntry> = Vec::new();
    for keyword in allowed {
        if let Some(node) = fields.take(keyword, diagnostics) {
            found.push(YamlEntry {
                key: fields.written_name(keyword).to_owned(),
                line: node.line,
                node,
            });
        }
    }
    if found.len() > 1 {
        diagnostics.report(
            line,
            &mapping_path,
            format_args!("expected one action, found {}", found.len()),
            allowed.join(", "),
        );
        return None;
    }
    parse_action(
        YamlNode { line, value: YamlValue::Map(found) },
        &mapping_path,
        allowed,
        diagnostics,
    )
}

/// Parses an action without an argument, written as a bare word or with the value `true`.
fn parse_flag_action(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<bool> {
    if matches!(node.value, YamlValue::Null) {
        return Some(true);
    }
    let (text, line) = read_text(node, path, diagnostics)?;
    if text != "true" {
        diagnostics.report_unknown_value(line, path, &text, "true, or the action without a value");
    }
    Some(true)
}

fn parse_relaxed_skill(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<RequiredSkill> {
    let (line, errors) = (node.line, diagnostics.errors.len());
    let mut skills = parse_skill_levels(node, path, &limits::RELAXED_LEVEL, diagnostics);
    if diagnostics.errors.len() == errors && skills.len() != 1 {
        let message = format_args!("expected one skill, found {}", skills.len()).to_string();
        diagnostics.report(
            line,
            path,
            message,
            "one skill per `relax` action; use a separate rule for each skill",
        );
    }
    let (skill, level) = skills.pop()?;
    Some(RequiredSkill { skill, level })
}

/// Parses the setting that says whether and how to reject a call. Its value is a boolean, the name
/// of a prompt to play first, or a mapping with `prompt` and `sip_status`.
pub(crate) fn parse_refusal(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<HangUp> {
    let YamlValue::Text(keyword) = &node.value else {
        return parse_hang_up(node, path, diagnostics);
    };
    match BOOLEAN_VALUES.iter().find(|known| known.word == *keyword) {
        Some(flag) => (flag.value == 1).then(HangUp::default),
        None => {
            read_name(node, path, diagnostics).map(|prompt| HangUp { prompt, ..HangUp::default() })
        }
    }
}

fn parse_hang_up(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<HangUp> {
    match node.value {
        YamlValue::Null => return Some(HangUp::default()),
        YamlValue::Text(_) => return parse_refusal(node, path, diagnostics),
        YamlValue::List(_) | YamlValue::Map(_) | YamlValue::Invalid => {}
    }
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let prompt = fields.name("prompt", diagnostics);
    let sip_status = fields.integer("sip_status", &limits::SIP_STATUS, diagnostics);
    fields.finish(diagnostics);
    Some(HangUp { prompt, sip_status })
}

/// The forms of a destination, as shown in errors.
pub(crate) const TARGET_ALLOWED: &str = "{ agent: NAME }, { queue: NAME }, { number: NUMBER }, { sip: URI }, \
    { flow: NAME } or { voicemail: { queue: NAME } }";

/// Parses a mapping that contains only a destination.
pub(crate) fn parse_target(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Target> {
    let mut fields = YamlFieldReader::with_example(node, path, TARGET_ALLOWED, diagnostics)?;
    let target = take_target(&mut fields, diagnostics);
    fields.finish(diagnostics);
    target
}

/// Removes the call destination from a YAML mapping and parses it, leaving the other fields in
/// place. For example, in `{ agent: anna, for: 20s }` the destination is `agent: anna`.
pub(crate) fn take_target(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Target> {
    let (line, mapping_path) = (fields.line(), fields.path().to_owned());
    let mut found = Vec::new();
    for destination_key in DESTINATION_KEYS {
        if let Some(node) = fields.take(destination_key, diagnostics) {
            found.push((destination_key, fields.path_of(destination_key), node));
        }
    }
    if found.len() != 1 {
        diagnostics.report(
            line,
            &mapping_path,
            format_args!("expected one destination, found {}", found.len()),
            TARGET_ALLOWED,
        );
        return None;
    }
    let (destination_key, path, node) = found.pop()?;
    parse_target_value(destination_key, node, &path, diagnostics)
}

fn parse_target_value(
    destination_key: &str,
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Target> {
    if let YamlValue::Map(entries) = &node.value
        && entries.iter().any(|entry| entry.key == "expr")
    {
        let allowed = "a constant; only a flow can compute its queue, agent, number or next flow";
        diagnostics.report(node.line, path, "an expression cannot be used here", allowed);
        return None;
    }

    let kind = match destination_key {
        "agent" => target::Kind::Agent(read_name(node, path, diagnostics)?),
        "queue" => target::Kind::Queue(read_name(node, path, diagnostics)?),
        "number" => target::Kind::Number(read_phone_number(node, path, diagnostics)?),
        "flow" => target::Kind::Flow(read_name(node, path, diagnostics)?),
        "voicemail" => target::Kind::Message(parse_mailbox(node, path, diagnostics)?),
        _ => {
            let (uri, line) = read_text(node, path, diagnostics)?;
            if let Err(problem) = address_syntax::check_sip_target(&uri) {
                diagnostics.report_input(line, path, &uri, problem, SIP_TARGET_ALLOWED);
            }
            target::Kind::Sip(uri)
        }
    };
    Some(Target { kind: Some(kind) })
}

/// Returns whether a destination rings a phone.
pub(crate) fn rings_a_phone(target: &Target) -> bool {
    matches!(
        target.kind,
        Some(target::Kind::Agent(_) | target::Kind::Number(_) | target::Kind::Sip(_))
    )
}

/// Parses one of a phone number's conditional routes, such as `{ closed: office, queue: night }`: a
/// mapping with conditions and a destination.
pub(crate) fn parse_conditional_route(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<JoinRule> {
    const CASE_ALLOWED: &str =
        "a condition and a destination, such as { closed: SCHEDULE, queue: NAME }";
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let (line, errors) = (fields.line(), diagnostics.errors.len());
    let when = take_conditions(&mut fields, diagnostics);
    if diagnostics.errors.len() == errors && when == Condition::default() {
        diagnostics.report(line, path, "a conditional route needs a condition", CASE_ALLOWED);
    }
    let hang_up = fields
        .take("hang-up", diagnostics)
        .map(|node| parse_hang_up(node, &format!("{path}.hang-up"), diagnostics));
    let action = match hang_up {
        Some(hang_up) => action::Kind::HangUp(hang_up?),
        None => action::Kind::Go(take_target(&mut fields, diagnostics)?),
    };
    fields.finish(diagnostics);
    Some(JoinRule { when: Some(when), action: Some(Action { kind: Some(action) }) })
}

/// Parses a routing rule's required action, the `do` field, which must be one of `allowed`.
pub(crate) fn take_do(
    fields: &mut YamlFieldReader,
    allowed: &[&str],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Action> {
    let path = fields.path_of("do");
    fields
        .require("do", allowed.join(", "), diagnostics)
        .and_then(|node| parse_action(node, &path, allowed, diagnostics))
}

/// Parses the DTMF menu of a queue, sorted by key.
pub(crate) fn parse_dtmf_menu(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<api_types::v1::KeyAction> {
    const ALLOWED: &str = "one of 0123456789*#";
    let mut keys = Vec::new();
    for (path, YamlEntry { key, line, node }) in
        read_entries(node, "keys", ALLOWED.len(), diagnostics)
    {
        if key.len() != 1 || !key.bytes().all(|byte| byte.is_ascii_digit() || b"*#".contains(&byte))
        {
            diagnostics.report_input(line, &path, &key, "is not a DTMF key", ALLOWED);
            continue;
        }
        let action = parse_action(node, &path, &DTMF_ACTIONS, diagnostics);
        keys.push(api_types::v1::KeyAction { key, action });
    }
    keys.sort_by(|left, right| left.key.cmp(&right.key));
    keys
}

/// Parses a mapping of skills to levels and sorts it by name, since its order has no meaning.
pub(crate) fn parse_skill_levels(
    node: YamlNode,
    path: &str,
    range: &std::ops::RangeInclusive<u32>,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<(String, u32)> {
    let mut levels = Vec::new();
    for (path, entry) in read_entries(node, path, limits::SKILL_LEVELS_MAX, diagnostics) {
        if !limits::is_name(&entry.key) {
            diagnostics.report_input(
                entry.line,
                &path,
                &entry.key,
                "is not a valid name",
                NAME_ALLOWED,
            );
        } else if let Some(level) = read_integer(entry.node, &path, range, diagnostics) {
            levels.push((entry.key, level));
        }
    }
    levels.sort();
    levels
}
