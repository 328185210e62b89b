//! Parses and prints the answer fields of a queue's call script.

use std::collections::BTreeSet;

use api_types::v1::{AnswerFormat, ScriptField};

use super::evaluation_forms::NamedList;
use crate::limits::SCRIPT_FIELDS_MAX;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
};

const SCRIPT_FIELDS: NamedList = NamedList {
    field: "script_fields",
    max_items: SCRIPT_FIELDS_MAX,
    example: "{ name: order, label: Order number, format: number }",
};

pub(super) fn parse_script_fields(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<ScriptField> {
    if !fields.has(SCRIPT_FIELDS.field) {
        // Asking for the field lists it in the error for an unknown one.
        fields.take(SCRIPT_FIELDS.field, diagnostics);
        return Vec::new();
    }
    SCRIPT_FIELDS.parse(fields, &mut BTreeSet::new(), diagnostics, parse_field)
}

fn parse_field(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> ScriptField {
    let (mut field, errors) =
        (ScriptField { name, ..ScriptField::default() }, diagnostics.errors.len());
    fields.scalar_fields(&mut field, diagnostics);

    let (problem, allowed) =
        match (field.format() == AnswerFormat::Choice, field.choices.is_empty()) {
            _ if diagnostics.errors.len() > errors => return field,
            (true, true) => ("the field has no choices", "a list such as [red, green]"),
            (false, false) => {
                ("has no effect because the answer is not a choice", "only with format: choice")
            }
            (true, false) | (false, true) => return field,
        };
    diagnostics.report(fields.line(), &fields.path_of("choices"), problem, allowed);
    field
}

pub(super) fn print_script_field(field: &ScriptField) -> YamlOutput {
    YamlMappingBuilder::default().text("name", &field.name).scalar_fields(field).build()
}
