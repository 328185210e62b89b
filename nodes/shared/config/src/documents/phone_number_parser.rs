//! Parses the YAML documents about phone numbers: `Number` (a DID and its route), `Caller` (rules
//! for specific caller IDs) and `Region` (a group of caller IDs). It also parses the skill
//! requirements of calls.

use api_types::v1::{Caller, JoinRule, Number, Region, RequiredSkill, TimedRoute};

use super::number_patterns::parse_number_patterns;
use super::routing_rules::{self, parse_skill_levels};
use crate::limits::{self, NUMBER_ALLOWED};
use crate::values::country_dial_plans::find_country;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::YamlNode,
    yaml_value_readers::read_items,
};

pub(crate) fn parse_number(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Number {
    let mut number = Number { name, ..Number::default() };
    let route = fields.require("route", "{ queue: NAME }", diagnostics);
    let example = "{ queue: NAME } or { flow: NAME }";
    if let Some(mut route) =
        route.and_then(|node| YamlFieldReader::with_example(node, "route", example, diagnostics))
    {
        number.flow = route.name("flow", diagnostics);
        number.queue = match number.flow.is_empty() {
            true => route.required_name(
                "queue",
                "the name of a queue; or set flow instead",
                diagnostics,
            ),
            false => route.name("queue", diagnostics),
        };
        number.agent = route.name("agent", diagnostics);
        if route.has("direct_seconds") && number.agent.is_empty() {
            reject_ineffective(
                &route,
                "direct_seconds",
                "the route has no agent",
                "only with route.agent",
                diagnostics,
            );
        }
        number.direct_seconds =
            route.integer("direct_seconds", &limits::DURATION_SECONDS, diagnostics);
        number.first = route
            .take("first", diagnostics)
            .map(|node| parse_conditional_routes(node, diagnostics))
            .unwrap_or_default();
        number.routes = route
            .take("timed", diagnostics)
            .map(|node| parse_timed_routes(node, diagnostics))
            .unwrap_or_default();
        route.finish(diagnostics);
    }
    fields.scalar_fields(&mut number, diagnostics);
    number.skills = parse_skill_requirements(fields, diagnostics);
    number
}

fn parse_timed_routes(node: YamlNode, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<TimedRoute> {
    let mut routes = Vec::new();
    for (path, item) in read_items(node, "route.timed", limits::ROUTES_MAX, diagnostics) {
        let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
        let schedule = fields.required_name("schedule", "the name of a schedule", diagnostics);
        let queue = fields.required_name("queue", "the name of a queue", diagnostics);
        fields.finish(diagnostics);
        routes.push(TimedRoute { schedule, queue });
    }
    routes
}

/// Parses the conditional routes of a number. The first route that matches applies.
fn parse_conditional_routes(
    node: YamlNode,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<JoinRule> {
    let items = read_items(node, "route.first", limits::CONDITIONAL_ROUTES_MAX, diagnostics);
    items
        .into_iter()
        .filter_map(|(path, item)| routing_rules::parse_conditional_route(item, &path, diagnostics))
        .collect()
}

pub(crate) fn parse_caller(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Caller {
    let numbers = parse_caller_ids(limits::CALLER_NUMBERS_MAX, fields, diagnostics);
    let refuse = fields
        .take("refuse", diagnostics)
        .and_then(|node| routing_rules::parse_refusal(node, "refuse", diagnostics));
    if refuse.is_some() {
        for field in ["queue", "agent", "priority", "boost_seconds"] {
            reject_ineffective(
                fields,
                field,
                "the caller is blocked by refuse",
                "only without refuse",
                diagnostics,
            );
        }
    }
    let mut caller = Caller { name, numbers, refuse, ..Caller::default() };
    fields.scalar_fields(&mut caller, diagnostics);
    caller
}

pub(crate) fn parse_region(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Region {
    Region { name, numbers: parse_caller_ids(limits::REGION_NUMBERS_MAX, fields, diagnostics) }
}

/// Parses caller ID patterns: numbers, prefixes (`030*`) or `withheld`.
fn parse_caller_ids(
    max_count: usize,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let Some(node) = fields.require("numbers", NUMBER_ALLOWED, diagnostics) else {
        return Vec::new();
    };
    parse_number_patterns(node, "numbers", max_count, diagnostics)
}

/// Parses skill requirements such as `skills: { english: 50 }`.
pub(crate) fn parse_skill_requirements(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<RequiredSkill> {
    let requirement = |(skill, level)| RequiredSkill { skill, level };
    let Some(node) = fields.take("skills", diagnostics) else { return Vec::new() };
    parse_skill_levels(node, "skills", &limits::SKILL_LEVEL, diagnostics)
        .into_iter()
        .map(requirement)
        .collect()
}

/// The country code format, as shown in errors.
const COUNTRY_ALLOWED: &str = "two letters (ISO 3166), such as DE, US or RU";

/// Parses the `country` field. Returns an empty string if the field is absent.
pub(crate) fn parse_country(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some((country, line)) = fields.text("country", diagnostics) else { return String::new() };
    let name = country.to_ascii_uppercase();
    if find_country(&name).is_none() {
        diagnostics.report_input(
            line,
            "country",
            &country,
            "is not a known country code",
            COUNTRY_ALLOWED,
        );
    }
    name
}
