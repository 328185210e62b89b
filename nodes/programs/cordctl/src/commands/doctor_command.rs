//! Implements `cordctl doctor`, which checks an installation actively (ADR 0116).

use std::{cell::Cell, collections::BTreeMap, time::Duration};

use api_types::TenantName;
use clap::Args;
use health::{DependencyKind, checks::Check, state_name};
use proto::v1::{
    CheckResult, CheckStatus, DependencyState, DependencyStatus, GetDocumentsRequest,
    RunChecksRequest, admin_client::AdminClient, doctor_client::DoctorClient, document::Kind,
};
use tokio::time::timeout;
use tokio_stream::StreamExt as _;
use tonic::{Code, Request, Status, transport::Channel};

use super::status_command;
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::{ClusterConnection, root_cause},
    json_output::{impl_to_json, json_object},
    output_rendering::{OutputRenderer, TextOutputBuffer, state_cell, text_cell},
};

/// Check that every node, gateway and worker can use what it is configured for.
///
/// The processes write to and read from the stores, and try the database, the master key, the speech
/// engines, the SMTP server and the trunks. Their clocks and certificates are checked too, and the
/// failures that `cordctl status` shows are repeated. No call is placed and no message is sent. The
/// checks take at most 35 seconds; --timeout limits only the search for a node.
/// cordctl exits with code 1 if a check fails.
///
/// JSON output is an object with these fields:
///
/// - `ok`: True if cordctl exits with code 0.
///
/// - `failures`, `warnings`: The number of checks that failed, and that gave a warning.
///
/// - `checks`: The results. Each has the name of the `check`, its `target` and its `process` or
///   `null`, the `status` (`ok`, `skipped`, `warning` or `failed`), a `message`, and a `remedy`
///   for a warning or a failure.
#[derive(Debug, Args)]
pub(crate) struct DoctorArgs {
    /// Also exit with code 1 if a check gives a warning.
    #[arg(long)]
    strict: bool,
}

pub(crate) const EXAMPLES: &str = "\
cordctl doctor
cordctl doctor --strict -o json                         # in a deployment pipeline
";

const CHECKS_IN_MANUAL: &str =
    "For each check, see docs/guides/sres/troubleshooting.md#what-is-checked";
/// The time for the results. It exceeds the sum of the node's own time limits.
const RESULTS_TIMEOUT: Duration = Duration::from_secs(45);
/// A dependency that has not been used for this long may have been repaired since it failed.
const RECENT_USE_MS: u64 = 60_000;

impl_to_json! { CheckResult as it =>
    check, target: Nullable, process: Nullable, status = status_name(it.status()), message,
    remedy: Nullable,
}

pub(crate) async fn run(
    args: &DoctorArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let mut checks = fetch(cluster).await?;
    let mut desk_url = None;
    // If the cluster cannot report its status, the checks already say why.
    if let Ok(status) = status_command::fetch(cluster).await {
        let known = status.dependencies.iter().filter_map(|it| known_failure(it, status.at_ms));
        let missed: Vec<_> = known.filter(|failure| !is_reported(failure, &checks)).collect();
        checks.extend(missed);
        desk_url = fetch_desk_url(cluster).await;
    }
    for check in &mut checks {
        check.remedy = link_to_manual(&check.remedy, desk_url.as_deref());
    }

    let count = |status| checks.iter().filter(|check| check.status() == status).count();
    let (failures, warnings) = (count(CheckStatus::Failed), count(CheckStatus::Warning));
    let is_ok = failures == 0 && (warnings == 0 || !args.strict);
    let summary = format!(
        "{}, {}, {}",
        pluralize(checks.len() - count(CheckStatus::Skipped), "check"),
        pluralize(failures, "failure"),
        pluralize(warnings, "warning")
    );

    let json = json_object! { () =>
        ok = is_ok, failures = failures as u64, warnings = warnings as u64, checks = checks,
    };
    let data = output.show(&json, |page| {
        draw(page, &checks, desk_url.as_deref());
        if is_ok {
            page.line("");
            page.line(&summary);
        }
    })?;
    if is_ok { Ok(data) } else { Err(CliError::ChecksFailed { summary, data }) }
}

/// Runs the checks on the first node that responds and has them.
async fn fetch(cluster: &mut ClusterConnection) -> Result<Vec<CheckResult>, CliError> {
    const WHAT: &str = "doctor";

    let has_old_node = Cell::new(false);
    let start = async |client: &mut DoctorClient<Channel>, request: Request<RunChecksRequest>| {
        client.run_checks(request).await.map_err(|status| {
            if !is_unknown_method(&status) {
                return status;
            }
            has_old_node.set(true);
            Status::unavailable("the node runs an earlier release")
        })
    };
    let results = match cluster.open_service_stream(WHAT, RunChecksRequest {}, start).await {
        // Trying again would not help, so this must not look like an outage.
        Err(CliError::Unreachable { tried, .. }) if has_old_node.get() => {
            let left = format!("upgrade a node first; none has the checks\n{}", tried.join("\n"));
            return Err(CliError::Incomplete { what: WHAT.to_owned(), left });
        }
        opened => opened?,
    };

    let why = match timeout(RESULTS_TIMEOUT, results.collect::<Result<Vec<_>, _>>()).await {
        Ok(Ok(checks)) if !checks.is_empty() => return Ok(checks),
        Ok(Ok(_)) => "it sent no result".to_owned(),
        Ok(Err(status)) => root_cause(&status),
        Err(_) => format!("it sent no result within {} s", RESULTS_TIMEOUT.as_secs()),
    };
    let tried = vec![format!("  the node failed during the checks: {why}")];
    Err(CliError::Unreachable { what: WHAT.to_owned(), tried, answered: true })
}

/// Returns the `public_url` of the connection's tenant. Another tenant must not decide where a link leads.
async fn fetch_desk_url(cluster: &mut ClusterConnection) -> Option<String> {
    let tenant = cluster.tenant();
    let request = GetDocumentsRequest { kind: "Centre".to_owned(), name: String::new() };
    let centres = cluster.send("doctor", request, AdminClient::get_documents).await.ok()?.documents;
    centres
        .into_iter()
        .filter(|it| TenantName::new(&it.tenant) == TenantName::new(&tenant))
        .find_map(|it| match it.kind? {
            Kind::Centre(centre) => Some(centre.public_url).filter(|url| !url.is_empty()),
            _ => None,
        })
}

/// Turns each path of a page in a text into its URL at the desk, which serves the manual.
fn link_to_manual(text: &str, desk_url: Option<&str>) -> String {
    let Some(desk_url) = desk_url else { return text.to_owned() };
    text.replace(" docs/", &format!(" {}/docs/", desk_url.trim_end_matches('/')))
}

fn is_unknown_method(status: &Status) -> bool {
    status.code() == Code::Unimplemented
        || (status.code() == Code::PermissionDenied
            && status.message().ends_with(crate::cli_error::UNKNOWN_WITH_MTLS))
}

/// Reports a dependency whose latest uses have failed, or a mailbox that is not in use. The checks do
/// not contact the tenants' systems, and a small probe can pass where real uses fail, as on a full disk.
fn known_failure(status: &DependencyStatus, now_ms: u64) -> Option<CheckResult> {
    let kind = DependencyKind::from_label(&status.kind)?;
    let check = Check::Dependency(kind);
    let declaration = kind.declaration();
    let is_mail_server = matches!(kind, DependencyKind::InboxImap | DependencyKind::InboxSmtp);

    let result = match status.state() {
        state @ (DependencyState::Down | DependencyState::Degraded) => {
            let message = format!("{} in its latest uses: {}", state_name(state), status.error);
            let is_failing_now = status.failing_since_ms != 0
                && now_ms.saturating_sub(status.used_at_ms) < RECENT_USE_MS;
            match is_failing_now && !declaration.is_per_tenant {
                true => check.failed(message, declaration.remedy),
                false => check.warning(message, declaration.remedy),
            }
        }
        // A worker logs in to these within seconds, even if there is no mail.
        DependencyState::Unknown if is_mail_server => {
            let remedy = "Unless the Inbox is only seconds old, check that a worker with --database \
                          and --recording-store is connected.";
            check.warning("no worker has tried to log in", remedy)
        }
        _ => return None,
    };

    let target = match declaration.is_per_tenant {
        true => format!("{}/{}", status.tenant_name, status.name),
        false => status.name.clone(),
    };
    Some(CheckResult { target, process: status.processes.join(", "), ..result })
}

/// Returns true if a check of the same dependency has a result that is at least as bad.
fn is_reported(failure: &CheckResult, checks: &[CheckResult]) -> bool {
    checks.iter().any(|it| {
        it.check == failure.check
            && (it.target.is_empty() || it.target == failure.target)
            && it.status() >= failure.status()
    })
}

fn draw(page: &mut TextOutputBuffer, checks: &[CheckResult], desk_url: Option<&str>) {
    let rows = checks.iter().map(|it| {
        let status = state_cell(status_name(it.status()));
        [status, text_cell(title(it)), text_cell(&it.process), text_cell(&it.message)]
    });
    page.table(["STATUS", "CHECK", "PROCESS", "RESULT"], rows);

    // One fault often fails a check in many processes, which then share the remedy.
    let mut remedies: BTreeMap<(String, &str), Vec<&str>> = BTreeMap::new();
    for check in checks.iter().filter(|check| !check.remedy.is_empty()) {
        let processes = remedies.entry((title(check), &check.remedy)).or_default();
        processes.extend(Some(check.process.as_str()).filter(|process| !process.is_empty()));
    }
    if remedies.is_empty() {
        return;
    }

    page.line("");
    page.line("What to do:");
    for ((title, remedy), processes) in remedies {
        match processes.is_empty() {
            true => page.line(format_args!("- {title}: {remedy}")),
            false => page.line(format_args!("- {title} ({}): {remedy}", processes.join(", "))),
        }
    }
    page.line(link_to_manual(CHECKS_IN_MANUAL, desk_url));
    if desk_url.is_none() {
        page.line("The web application serves the manual at /docs.");
    }
}

fn title(check: &CheckResult) -> String {
    format!("{} {}", check.check, check.target).trim_end().to_owned()
}

const fn status_name(status: CheckStatus) -> &'static str {
    match status {
        CheckStatus::Unspecified => "unknown",
        CheckStatus::Ok => "ok",
        CheckStatus::Skipped => "skipped",
        CheckStatus::Warning => "warning",
        CheckStatus::Failed => "failed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(kind: &str, state: DependencyState, failing_since_ms: u64) -> Option<CheckResult> {
        failure_at(0, kind, state, failing_since_ms)
    }

    fn failure_at(
        now_ms: u64,
        kind: &str,
        state: DependencyState,
        failing_since_ms: u64,
    ) -> Option<CheckResult> {
        let status = DependencyStatus {
            kind: kind.into(),
            tenant_name: "acme".into(),
            name: "crm".into(),
            state: state.into(),
            error: "the disk is full".into(),
            failing_since_ms,
            ..DependencyStatus::default()
        };
        known_failure(&status, now_ms)
    }

    #[test]
    fn every_failure_in_the_status_is_repeated() {
        for declaration in DependencyKind::ALL.iter().map(|kind| kind.declaration()) {
            let expected = match declaration.is_per_tenant {
                true => (CheckStatus::Warning, "acme/crm"),
                false => (CheckStatus::Failed, "crm"),
            };
            for state in [DependencyState::Down, DependencyState::Degraded] {
                let result = failure(declaration.label, state, 1).expect("it is reported");
                assert_eq!((result.status(), result.target.as_str()), expected);
                assert!(result.message.ends_with("the disk is full"), "{result:?}");
            }

            let intermittent = failure(declaration.label, DependencyState::Degraded, 0);
            assert_eq!(intermittent.map(|it| it.status()), Some(CheckStatus::Warning));
            let old = failure_at(RECENT_USE_MS, declaration.label, DependencyState::Down, 1);
            assert_eq!(old.map(|it| it.status()), Some(CheckStatus::Warning));
            assert_eq!(failure(declaration.label, DependencyState::Up, 0), None);
        }

        assert_eq!(failure("webhook", DependencyState::Unknown, 0), None);
        assert!(failure("inbox_imap", DependencyState::Unknown, 0).is_some());
        assert_eq!(failure("of_a_later_release", DependencyState::Down, 1), None);
    }

    #[test]
    fn only_a_failed_check_of_the_same_dependency_replaces_a_known_failure() {
        let known = failure("trunk", DependencyState::Down, 1).expect("it is reported");
        let check = Check::Dependency(DependencyKind::Trunk);
        let is_replaced_by = |target: &str, result| {
            is_reported(&known, &[CheckResult { target: target.into(), ..result }])
        };

        assert!(is_replaced_by("crm", check.failed("no answer", "Check it.")));
        assert!(!is_replaced_by("other", check.failed("no answer", "Check it.")));
        assert!(!is_replaced_by("crm", check.warning("one host is down", "Check it.")));
        assert!(!is_replaced_by("crm", check.ok("answers")));
    }
}
