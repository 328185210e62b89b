//! Parses the YAML documents of kind `Agent`, `Team`, `Group` and `Forwarding` (call forwarding),
//! without checking references to other documents. Passwords are hashed and never stored.

use api_types::v1::{
    Agent, ForwardRule, ForwardTarget, ForwardWhen, Forwarding, Group, Membership, RoutingProfile,
    SkillLevel, Team, UserRole,
};

use super::{
    channel_settings::parse_capacity,
    routing_rules::{self, parse_skill_levels},
    sip_credentials,
};
use crate::model::effective_config::NO_CALLS_OUT;
use crate::values::address_syntax::{CONTACT_ALLOWED, REALM};
use crate::values::login_names::check_login_name;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_items, read_name, read_one_or_more, read_phone_number},
};
use crate::{limits, values::address_syntax};

/// The allowed values of an agent's `calls_out` field (outbound dialling permission), as shown in
/// error messages.
const CALLS_OUT_ALLOWED: &str = "no, national, all, or number prefixes such as [\"0\", \"+41\"]";

pub(crate) fn parse_agent(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Agent {
    let contact = fields.text("contact", diagnostics).map(|(contact, line)| {
        if let Err(problem) = address_syntax::check_contact(&contact) {
            diagnostics.report_input(line, "contact", &contact, problem, CONTACT_ALLOWED);
        }
        contact
    });
    let queues = fields
        .take("queues", diagnostics)
        .map(|node| parse_memberships(node, diagnostics))
        .unwrap_or_default();
    let (ha1_md5, ha1_sha256) = sip_credentials::parse_digests(&name, REALM, fields, diagnostics);
    let skill = |(skill, level)| SkillLevel { skill, level };
    let skills = fields
        .take("skills", diagnostics)
        .map(|node| parse_skill_levels(node, "skills", &limits::SKILL_LEVEL, diagnostics));
    let mut agent = Agent {
        name,
        contact: contact.unwrap_or_default(),
        queues,
        ha1_md5,
        ha1_sha256,
        skills: skills.unwrap_or_default().into_iter().map(skill).collect(),
        calls_out: fields
            .take("calls_out", diagnostics)
            .map(|node| parse_calls_out(node, diagnostics))
            .unwrap_or_default(),
        ..Agent::default()
    };
    fields.field_group(1, &mut agent, diagnostics);
    fields.field_group(2, &mut agent, diagnostics);
    agent.login_name = parse_login_name(fields, diagnostics);
    agent.sso_name = parse_sso_name(fields, diagnostics);
    fields.scalar_fields(&mut agent, diagnostics);
    agent.channels = parse_capacity(fields, diagnostics);
    reject_leads_unless_supervisor(agent.role(), fields, diagnostics);
    if agent.team.is_empty() {
        agent.calls_out.retain(|prefix| prefix != NO_CALLS_OUT);
    }
    agent
}

fn parse_login_name(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some((name, line)) = fields.text("login_name", diagnostics) else { return String::new() };
    if !name.is_empty()
        && let Err(problem) = check_login_name(&name)
    {
        let allowed = "a username such as anna@example.com";
        diagnostics.report_input(line, "login_name", &name, &problem, allowed);
    }
    name
}

fn parse_sso_name(fields: &mut YamlFieldReader, diagnostics: &mut ParseDiagnostics<'_>) -> String {
    const BYTES_MAX: usize = 320;
    let Some((name, line)) = fields.text("sso_name", diagnostics) else { return String::new() };
    if name.len() > BYTES_MAX || name.trim() != name || name.contains(char::is_control) {
        let allowed = "the value of the provider's claim, such as anna@example.com";
        diagnostics.report_input(
            line,
            "sso_name",
            &name,
            "is not a valid SSO claim value",
            allowed,
        );
    }
    name
}

fn reject_leads_unless_supervisor(
    role: UserRole,
    fields: &YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    // A custom role brings its base role later, when the references are resolved.
    if role != UserRole::Supervisor && !fields.has("custom_role") {
        reject_ineffective(
            fields,
            "leads",
            "only supervisors are limited to teams",
            "only with role: supervisor",
            diagnostics,
        );
    }
}

/// Parses a Group document, which maps an identity provider's group to a team and a role.
pub(crate) fn parse_group(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Group {
    let mut group = Group { name, ..Group::default() };
    fields.scalar_fields(&mut group, diagnostics);
    reject_leads_unless_supervisor(group.role(), fields, diagnostics);
    group
}

/// Parses a RoutingProfile document, whose fields a team has too.
pub(crate) fn parse_routing_profile(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> RoutingProfile {
    let queues = fields.take("queues", diagnostics).map(|it| parse_memberships(it, diagnostics));
    let skills = fields
        .take("skills", diagnostics)
        .map(|node| parse_skill_levels(node, "skills", &limits::SKILL_LEVEL, diagnostics));
    let skills = skills.into_iter().flatten().map(|(skill, level)| SkillLevel { skill, level });
    RoutingProfile { name, queues: queues.unwrap_or_default(), skills: skills.collect() }
}

/// Parses a Team document, which holds settings that its agents inherit.
pub(crate) fn parse_team(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Team {
    let RoutingProfile { name, queues, skills } = parse_routing_profile(name, fields, diagnostics);
    let mut team = Team {
        name,
        queues,
        skills,
        calls_out: fields
            .take("calls_out", diagnostics)
            .map(|node| parse_calls_out(node, diagnostics))
            .unwrap_or_default(),
        ..Team::default()
    };
    fields.scalar_fields(&mut team, diagnostics);
    team.channels = parse_capacity(fields, diagnostics);
    team.calls_out.retain(|prefix| prefix != NO_CALLS_OUT);
    team
}

/// Parses `calls_out`, which says what numbers an agent may dial: `no`, `national`, `all`, or a
/// list of number prefixes.
fn parse_calls_out(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<String> {
    match &node.value {
        YamlValue::Text(word) if [NO_CALLS_OUT, "all", "national"].contains(&word.as_str()) => {
            return vec![word.clone()];
        }
        _ => {}
    }
    let items = read_one_or_more(node, "calls_out", limits::CALLS_OUT_MAX, diagnostics);
    let mut prefixes = Vec::new();
    for (path, item) in items {
        let line = item.line;
        match read_phone_number(item, &path, diagnostics) {
            Some(prefix)
                if prefix.starts_with(|first: char| first.is_ascii_digit() || first == '+') =>
            {
                prefixes.push(prefix)
            }
            Some(prefix) => diagnostics.report_input(
                line,
                &path,
                &prefix,
                "is not a valid phone number prefix",
                CALLS_OUT_ALLOWED,
            ),
            None => {}
        }
    }
    prefixes
}

fn parse_memberships(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<Membership> {
    let mut queues: Vec<Membership> = Vec::new();
    for (path, item) in read_items(node, "queues", limits::AGENT_QUEUES_MAX, diagnostics) {
        let line = item.line;
        let (path, membership) = if let YamlValue::Text(_) = item.value {
            let queue = read_name(item, &path, diagnostics).unwrap_or_default();
            (path, Membership { queue, ..Membership::default() })
        } else {
            let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
            let queue = fields.required_name("name", "the name of a queue", diagnostics);
            let mut membership = Membership { queue, ..Membership::default() };
            fields.scalar_fields(&mut membership, diagnostics);
            let path = fields.path_of("name");
            fields.finish(diagnostics);
            (path, membership)
        };
        // Report a queue that is listed twice. An entry with an invalid queue name has an empty
        // name here and is not compared. It is still added to the list, so that errors about later
        // entries show the right position.
        let queue = &membership.queue;
        if !queue.is_empty() && queues.iter().any(|existing| existing.queue == *queue) {
            diagnostics.report_input(line, &path, queue, "is listed twice", "each queue once");
        }
        queues.push(membership);
    }
    queues
}

/// Parses an agent's call forwarding rules. A rule is rejected if it could never apply, because an
/// earlier rule has the same `when` condition or has `when: always`.
pub(crate) fn parse_forwarding(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Forwarding {
    let agent = fields.required_name("agent", "the name of an agent", diagnostics);
    let mut rules: Vec<ForwardRule> = Vec::new();
    let node = match fields.has("mobile") {
        true => fields.take("rules", diagnostics),
        false => fields.require("rules", "a list of { when, to }", diagnostics),
    };
    let Some(node) = node else {
        return Forwarding { name, agent, rules, ..Forwarding::default() };
    };
    let (line, is_invalid) = (node.line, matches!(node.value, YamlValue::Invalid));
    let items = read_items(node, "rules", limits::FORWARD_RULES_MAX, diagnostics);
    if items.is_empty() && !is_invalid {
        diagnostics.report(line, "rules", "the list of rules is empty", "a list of { when, to }");
    }
    for (path, item) in items {
        let line = item.line;
        let Some(rule) = parse_forward_rule(item, &path, diagnostics) else { continue };
        let is_shadowed = |existing: &ForwardRule| {
            existing.when() == ForwardWhen::Always || existing.when() == rule.when()
        };
        if rule.when() != ForwardWhen::Unspecified && rules.iter().any(is_shadowed) {
            let message = "the rule is never reached because an earlier rule covers the same case";
            diagnostics.report(
                line,
                &path,
                message,
                "at most one rule for each `when` value, with `when: always` last",
            );
        }
        rules.push(rule);
    }
    Forwarding { name, agent, rules, ..Forwarding::default() }
}

fn parse_forward_rule(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<ForwardRule> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let when = fields.enum_value("when", ForwardWhen::WORDS, diagnostics).unwrap_or_default();
    if !fields.has("when") {
        let words: Vec<_> = ForwardWhen::WORDS.iter().map(|existing| existing.word).collect();
        diagnostics.report(
            fields.line(),
            &fields.path_of("when"),
            "required field is missing",
            words.join(", "),
        );
    }
    if when != i32::from(ForwardWhen::NoAnswer) {
        reject_ineffective(
            &fields,
            "after",
            "the rule does not wait for an answer",
            "only with when: no-answer",
            diagnostics,
        );
    }
    let after_seconds =
        fields.duration("after", &limits::RING_SECONDS, diagnostics).unwrap_or_default();
    let group = fields.boolean("group", diagnostics);
    let mut targets = Vec::new();
    let to = fields.path_of("to");
    if let Some(node) = fields.require("to", routing_rules::TARGET_ALLOWED, diagnostics) {
        let (line, is_invalid) = (node.line, matches!(node.value, YamlValue::Invalid));
        let items = read_one_or_more(node, &to, limits::FORWARD_TARGETS_MAX, diagnostics);
        if items.is_empty() && !is_invalid {
            diagnostics.report(
                line,
                &to,
                "the list of destinations is empty",
                routing_rules::TARGET_ALLOWED,
            );
        }
        targets.extend(
            items
                .into_iter()
                .filter_map(|(path, item)| parse_forward_target(item, &path, diagnostics)),
        );
    }
    fields.finish(diagnostics);
    Some(ForwardRule { when, after_seconds, targets, group })
}

fn parse_forward_target(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<ForwardTarget> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let target = routing_rules::take_target(&mut fields, diagnostics);
    let seconds = fields.duration("for", &limits::RING_SECONDS, diagnostics).unwrap_or_default();
    fields.finish(diagnostics);
    Some(ForwardTarget { target: Some(target?), seconds })
}
