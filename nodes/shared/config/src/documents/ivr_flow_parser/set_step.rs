//! Parses and prints the `set` step of an IVR flow.

use std::collections::BTreeMap;

use api_types::v1::{CallVariable, FlowSet, RequiredSkill};
use expressions::Purpose;

use crate::documents::{
    audio_prompt_yaml::parse_language,
    expression_yaml::{is_computed, parse_computed_value, print_computed_value},
    routing_rules::parse_skill_levels,
    routing_yaml::print_skill_requirements,
};
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::YamlNode,
    yaml_value_readers::{read_entries, read_integer, read_text},
};

pub(super) fn parse_set_step(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<FlowSet> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let errors = diagnostics.errors.len();
    let mut set = FlowSet::default();

    if let Some(node) = fields.take("priority", diagnostics) {
        let path = fields.path_of("priority");
        if is_computed(&node) {
            set.priority_expr = parse_computed_value(node, &path, Purpose::Integer, diagnostics);
        } else {
            set.priority =
                read_integer(node, &path, &limits::PRIORITY, diagnostics).unwrap_or_default();
        }
    }
    let boost = fields.duration("boost", &limits::POSITIVE_DURATION_SECONDS, diagnostics);
    set.boost_seconds = boost.unwrap_or_default();

    if let Some(node) = fields.take("language", diagnostics) {
        let path = fields.path_of("language");
        if is_computed(&node) {
            set.language_expr = parse_computed_value(node, &path, Purpose::Name, diagnostics);
        } else if let Some((language, line)) = read_text(node, &path, diagnostics) {
            set.language = parse_language(&language, &path, line, diagnostics);
        }
    }

    if let Some(node) = fields.take("skills", diagnostics) {
        let path = fields.path_of("skills");
        let levels = parse_skill_levels(node, &path, &limits::SKILL_LEVEL, diagnostics);
        set.skills =
            levels.into_iter().map(|(skill, level)| RequiredSkill { skill, level }).collect();
    }
    if let Some(node) = fields.take("data", diagnostics) {
        parse_variables(node, &fields.path_of("data"), &mut set, diagnostics);
    }

    if set == FlowSet::default() && diagnostics.errors.len() == errors {
        let message = "the IVR flow's `set` step does not set any call attribute";
        diagnostics.report(fields.line(), path, message, "priority, boost, skills, language, data");
    }
    fields.finish(diagnostics);
    Some(set)
}

fn parse_variables(
    node: YamlNode,
    path: &str,
    set: &mut FlowSet,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    for (path, entry) in read_entries(node, path, limits::CALL_VARIABLES_MAX, diagnostics) {
        if is_computed(&entry.node) {
            let value = parse_computed_value(entry.node, &path, Purpose::Value, diagnostics);
            set.computed_data.push(CallVariable { name: entry.key, value });
        } else if let Some((value, _)) = read_text(entry.node, &path, diagnostics) {
            set.data.push(CallVariable { name: entry.key, value });
        }
    }
    set.data.sort_by(|one, other| one.name.cmp(&other.name));
    set.computed_data.sort_by(|one, other| one.name.cmp(&other.name));
}

pub(super) fn print_set_step(set: &FlowSet) -> YamlOutput {
    let constants = set.data.iter().map(|it| (it.name.clone(), YamlOutput::text(&it.value)));
    let computed =
        set.computed_data.iter().map(|it| (it.name.clone(), print_computed_value(&it.value)));
    let variables: BTreeMap<String, YamlOutput> = constants.chain(computed).collect();

    YamlMappingBuilder::default()
        .number("priority", set.priority)
        .with_if("priority", !set.priority_expr.is_empty(), || {
            print_computed_value(&set.priority_expr)
        })
        .duration("boost", set.boost_seconds)
        .map("skills", print_skill_requirements(&set.skills))
        .text("language", &set.language)
        .with_if("language", !set.language_expr.is_empty(), || {
            print_computed_value(&set.language_expr)
        })
        .map("data", variables.into_iter())
        .build()
}
