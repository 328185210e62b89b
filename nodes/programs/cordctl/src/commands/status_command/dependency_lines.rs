//! Describes the health of the cluster's dependencies, with one line for each kind.

use health::{DependencyKind, state_name};
use proto::v1::{DependencyState, DependencyStatus};

use crate::json_output::impl_to_json;

/// The most failing dependencies of one kind that get a line of their own.
const FAILURES_SHOWN_MAX: usize = 10;

impl_to_json! { DependencyStatus as it =>
    kind, tenant: Nullable = it.tenant_name, name: Nullable, state = state_name(it.state()),
    error: Nullable, processes, failing_since_ms: Nullable, used_at_ms: Nullable,
}

/// Returns a label and a text for each line. `now_ms` is the time by the node's clock.
pub(super) fn lines(dependencies: &[DependencyStatus], now_ms: u64) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    for declaration in DependencyKind::ALL.iter().map(|kind| kind.declaration()) {
        let of_kind = dependencies.iter().filter(|it| it.kind == declaration.label);
        let (failing, others): (Vec<_>, Vec<_>) =
            of_kind.partition(|it| it.state() >= DependencyState::Degraded);

        let shown = failing.iter().take(FAILURES_SHOWN_MAX);
        lines.extend(shown.map(|it| (declaration.title, describe(it, now_ms))));
        if failing.len() > FAILURES_SHOWN_MAX {
            let hidden = failing.len() - FAILURES_SHOWN_MAX;
            lines.push((declaration.title, format!("{hidden} more are failing; use -o json")));
        }
        if !failing.is_empty() {
            lines.push(("  what to do", declaration.remedy.to_owned()));
        }

        match others.as_slice() {
            [] => {}
            [only] => lines.push((declaration.title, describe(only, now_ms))),
            several => lines.push((declaration.title, count_states(several))),
        }
    }
    lines
}

/// Returns a text such as "crm of tenant acme is down for 75 s: connection refused".
fn describe(status: &DependencyStatus, now_ms: u64) -> String {
    let state = state_name(status.state());
    let mut text = match (status.name.as_str(), status.tenant_name.as_str()) {
        ("", _) => state.to_owned(),
        (name, "" | "main") => format!("{name} is {state}"),
        (name, tenant) => format!("{name} of tenant {tenant} is {state}"),
    };

    if status.state() == DependencyState::Unknown {
        let reason = match status.used_at_ms {
            0 if status.kind == DependencyKind::Trunk.declaration().label => {
                "not checked yet, or without hosts to check".to_owned()
            }
            0 => "not used yet".to_owned(),
            used_at_ms => format!("not used since a failure {} ago", age(used_at_ms, now_ms)),
        };
        text = format!("{text} ({reason})");
    }
    if status.failing_since_ms != 0 {
        text = format!("{text} for {}", age(status.failing_since_ms, now_ms));
    }
    if !status.processes.is_empty() {
        text = format!("{text} on {}", status.processes.join(", "));
    }
    if !status.error.is_empty() {
        text = format!("{text}: {}", status.error);
    }
    text
}

/// Counts dependencies that are not failing.
fn count_states(dependencies: &[&DependencyStatus]) -> String {
    let up = dependencies.iter().filter(|it| it.state() == DependencyState::Up).count();
    match dependencies.len() - up {
        0 => format!("{up} up"),
        unknown => format!("{up} up, {unknown} unknown"),
    }
}

fn age(at_ms: u64, now_ms: u64) -> String {
    match now_ms.saturating_sub(at_ms) / 1_000 {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_named_with_their_remedy_and_the_rest_is_counted() {
        let status = |kind: &str, name: &str, state: DependencyState| DependencyStatus {
            kind: kind.to_owned(),
            name: name.to_owned(),
            state: state.into(),
            ..DependencyStatus::default()
        };
        let failing = DependencyStatus {
            tenant_name: "acme".to_owned(),
            error: "refused".to_owned(),
            failing_since_ms: 25_000,
            ..status("webhook", "crm", DependencyState::Down)
        };
        let dependencies = [
            failing,
            status("smtp", "", DependencyState::Unknown),
            status("webhook", "erp", DependencyState::Up),
            status("webhook", "new", DependencyState::Unknown),
        ];

        let expected = [
            ("SMTP server", "unknown (not used yet)"),
            ("webhook", "crm of tenant acme is down for 75 s: refused"),
            ("  what to do", DependencyKind::Webhook.declaration().remedy),
            ("webhook", "1 up, 1 unknown"),
        ];
        assert_eq!(
            lines(&dependencies, 100_000),
            expected.map(|(label, it)| (label, it.to_owned()))
        );
    }
}
