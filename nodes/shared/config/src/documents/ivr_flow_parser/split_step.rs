//! Parses the `split` step of an IVR flow.

use api_types::v1::{Split, SplitBranch};

use super::FLOW_ACTIONS;
use crate::documents::routing_rules::take_action;
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics, yaml_field_reader::YamlFieldReader, yaml_tree::YamlNode,
    yaml_value_readers::read_items,
};

const ALLOWED: &str =
    "branches such as { percent: 20, queue: NAME }, with up to 100 percent in all";

pub(super) fn parse_split(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Split {
    let line = node.line;
    let errors = diagnostics.errors.len();
    let mut branches = Vec::new();
    for (path, item) in read_items(node, path, limits::SPLIT_BRANCHES_MAX, diagnostics) {
        let Some(mut fields) = YamlFieldReader::new(item, &path, diagnostics) else { continue };
        fields.check_required("percent", ALLOWED, diagnostics);
        let percent = fields.integer("percent", &limits::SPLIT_PERCENT, diagnostics);
        let action = take_action(&mut fields, &FLOW_ACTIONS, diagnostics);
        fields.finish(diagnostics);
        branches.push(SplitBranch { percent, action });
    }

    let percent: u32 = branches.iter().map(|branch| branch.percent).sum();
    if !limits::SPLIT_PERCENT.contains(&percent) && diagnostics.errors.len() == errors {
        diagnostics.report(
            line,
            path,
            format!("the branches add up to {percent} percent"),
            ALLOWED,
        );
    }
    Split { branches }
}
