//! Parses the lists of phone numbers and prefixes with which a call's numbers are compared.

use std::collections::BTreeSet;

use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_one_or_more, read_phone_number},
};

/// Parses one or more numbers or prefixes such as `030*`, each of which may occur once.
pub(crate) fn parse_number_patterns(
    node: YamlNode,
    path: &str,
    max_count: usize,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let (line, is_invalid) = (node.line, matches!(node.value, YamlValue::Invalid));
    let items = read_one_or_more(node, path, max_count, diagnostics);
    if items.is_empty() && !is_invalid {
        diagnostics.report(
            line,
            path,
            "the list of numbers is empty",
            format!("1 to {max_count} numbers"),
        );
    }
    let (mut numbers, mut seen) = (Vec::new(), BTreeSet::new());
    for (path, item) in items {
        let line = item.line;
        let Some(number) = read_phone_number(item, &path, diagnostics) else { continue };
        if !seen.insert(number.clone()) {
            diagnostics.report_input(line, &path, &number, "is listed twice", "each number once");
        }
        numbers.push(number);
    }
    numbers
}
