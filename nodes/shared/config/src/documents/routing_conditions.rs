//! Parses the conditions of flow steps, queue rules and conditional routes.

use api_types::v1::{AgentStateSet, Condition, VariableCondition};
use expressions::{Expression, Purpose};

use super::{expression_yaml::take_expression, number_patterns::parse_number_patterns};
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_entries, read_one_or_more, read_text},
};

/// Parses a condition. An empty condition is rejected, because omitting it has the same effect.
pub(crate) fn parse_condition(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Condition> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    if fields.is_empty() {
        diagnostics.report(
            fields.line(),
            path,
            "the routing condition is empty",
            "at least one condition",
        );
    }
    let condition = take_conditions(&mut fields, diagnostics);
    fields.finish(diagnostics);
    Some(condition)
}

/// Parses the condition of an IVR step. A call in an IVR flow is not in any queue, so a condition
/// that tests a queue's calls or agents must name that queue with `of`.
pub(crate) fn parse_flow_condition(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Condition> {
    let line = node.line;
    let when = parse_condition(node, path, diagnostics)?;
    let Condition {
        closed, open, holiday, switch, region, caller, kept, forwarded_from, expr, ..
    } = when.clone();
    let call_conditions = Condition {
        closed,
        open,
        holiday,
        switch,
        region,
        caller,
        kept,
        forwarded_from,
        expr,
        ..Condition::default()
    };
    if when.queue.is_empty() && when != call_conditions {
        diagnostics.report(
            line,
            path,
            "the condition checks a queue's calls or agents, but does not name the queue in `of`",
            "the same condition with of: QUEUE",
        );
    }
    Some(when)
}

/// Parses conditions that test call variables. For example, `kept: { account: 77* }` tests whether
/// the variable `account` starts with 77. Each variable can be given one pattern or a list of
/// patterns.
fn parse_variable_conditions(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<VariableCondition> {
    let mut all = Vec::new();
    for (path, entry) in read_entries(node, path, limits::CALL_VARIABLES_MAX, diagnostics) {
        let values = read_one_or_more(entry.node, &path, limits::CALL_VARIABLES_MAX, diagnostics)
            .into_iter();
        let values = values
            .filter_map(|(path, node)| Some(read_text(node, &path, diagnostics)?.0))
            .collect();
        all.push(VariableCondition { name: entry.key, values });
    }
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

pub(super) fn take_conditions(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Condition {
    let mut condition = Condition {
        waiting_over: fields.integer("waiting-over", &limits::WAITING_OVER, diagnostics),
        some_wait: fields.boolean("some-wait", diagnostics),
        estimate_over_seconds: fields
            .duration("estimate-over", &limits::POSITIVE_DURATION_SECONDS, diagnostics)
            .unwrap_or_default(),
        waiting_per_agent_over_percent: parse_ratio_percent(
            "waiting-per-agent-over",
            fields,
            diagnostics,
        ),
        ..Condition::default()
    };
    let nobody = fields.path_of("nobody");
    condition.nobody = fields
        .take("nobody", diagnostics)
        .map(|node| parse_agent_states(node, &nobody, diagnostics));
    let line = fields.line_of("open");
    condition.closed = fields.name("closed", diagnostics);
    condition.open = fields.name("open", diagnostics);
    if let Some(line) =
        line.filter(|_| !condition.open.is_empty() && condition.open == condition.closed)
    {
        let path = fields.path_of("open");
        diagnostics.report(
            line,
            &path,
            format_args!("schedule {} cannot be both open and closed", condition.open),
            "either open or closed",
        );
    }

    condition.holiday = fields.name("holiday", diagnostics);
    condition.switch = fields.name("switch", diagnostics);
    condition.region = fields.name("region", diagnostics);
    condition.caller = fields.name("caller", diagnostics);
    let path = fields.path_of("forwarded-from");
    condition.forwarded_from = fields
        .take("forwarded-from", diagnostics)
        .map(|node| parse_number_patterns(node, &path, limits::FORWARDING_NUMBERS_MAX, diagnostics))
        .unwrap_or_default();
    condition.queue = fields.name("of", diagnostics);
    let path = fields.path_of("kept");
    condition.kept = fields
        .take("kept", diagnostics)
        .map(|node| parse_variable_conditions(node, &path, diagnostics))
        .unwrap_or_default();

    condition.expr = take_expression(fields, Purpose::Condition, diagnostics);
    condition
}

/// Refuses an expression that reads a call in a `leave` rule, which is checked for the whole queue.
pub(crate) fn check_leave_condition(
    when: &Condition,
    line: u32,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let reads_call =
        |it: Expression| !(it.reads().call.is_empty() && it.reads().variables.is_empty());
    if !when.expr.is_empty() && Expression::parse(&when.expr).is_ok_and(reads_call) {
        let message =
            "a leave rule applies to all waiting calls, so it cannot read one call's data";
        diagnostics.report(
            line,
            "leave.when.expr",
            message,
            "the same condition in an overflow rule",
        );
    }
}

fn parse_agent_states(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> AgentStateSet {
    const STATES: &str = "ready, not-ready, wrap-up, ringing, talking, unreachable";
    let mut staff = AgentStateSet::default();
    let (line, is_invalid) = (node.line, matches!(node.value, YamlValue::Invalid));
    let items = read_one_or_more(node, path, limits::AGENT_STATES_MAX, diagnostics);
    if items.is_empty() && !is_invalid {
        diagnostics.report(line, path, "the list of agent states is empty", STATES);
    }
    for (path, item) in items {
        let Some((keyword, line)) = read_text(item, &path, diagnostics) else { continue };
        let state = match keyword.as_str() {
            "ready" => &mut staff.ready,
            "not-ready" => &mut staff.not_ready,
            "wrap-up" => &mut staff.wrap_up,
            "ringing" => &mut staff.ringing,
            "talking" => &mut staff.talking,
            "unreachable" => &mut staff.unreachable,
            _ => {
                diagnostics.report_unknown_value(line, &path, &keyword, STATES);
                continue;
            }
        };
        *state = true;
    }
    staff
}

/// Parses a decimal ratio as a percentage, so that `1.5` becomes 150.
fn parse_ratio_percent(
    field: &'static str,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> u32 {
    let Some((text, line)) = fields.text(field, diagnostics) else { return 0 };
    let (whole, part) = text.split_once('.').unwrap_or((&text, "0"));
    let is_digits = |text: &str| {
        !text.is_empty() && text.len() <= 4 && text.bytes().all(|byte| byte.is_ascii_digit())
    };
    let percent = (is_digits(whole) && is_digits(part) && part.len() <= 2)
        .then(|| {
            Some(whole.parse::<u32>().ok()? * 100 + format!("{part:0<2}").parse::<u32>().ok()?)
        })
        .flatten()
        .filter(|percent| *percent > 0);
    if percent.is_none() {
        diagnostics.report_input(
            line,
            &fields.path_of(field),
            &text,
            "is not a valid ratio",
            "a number of waiting calls per agent from 0.01 to 9999.99, such as 1.5",
        );
    }
    percent.unwrap_or_default()
}

/// Parses a routing rule's optional condition, the `when` field.
pub(crate) fn take_when(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<Condition> {
    let path = fields.path_of("when");
    fields.take("when", diagnostics).and_then(|node| parse_condition(node, &path, diagnostics))
}
