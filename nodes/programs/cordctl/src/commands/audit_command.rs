//! Implements `cordctl audit`, which lists the audit log. `--verify` recomputes the hash chain
//! locally, so that no node has to be trusted.

use clap::{Args, Subcommand};
use mtls::audit_hash::AuditHashInput;
use proto::v1::{AuditLine, ListAuditRequest, audit_trail_client::AuditTrailClient};
use serde::Serialize;

use super::audit_search;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_empty, non_zero},
    record_views::hex,
    table_columns::TableColumn,
};

/// Show or verify the audit log.
///
/// The audit log has two entries for each change: one written before the change is attempted,
/// and one with the outcome.
///
/// JSON output is an array with one object for each audit log entry, with these fields:
///
/// - `number`, `at_ms`: The sequence number and the time of the audit log entry.
///
/// - `who`, `role`, `from`: The name, access role and network address of the user who made the
///   change.
///
/// - `method`, `subject`: The gRPC method that was called, and the objects that the change
///   affects.
///
/// - `outcome`: The result of the change, or `null` in the audit log entry that is written
///   before the change.
///
/// - `of`: In the entry that logs a change's result, the sequence number of the entry that
///   logged the attempt.
///
/// - `hash`, `before`: The hash of this audit log entry, and the hash of the previous entry.
///
/// The JSON output of `cordctl audit --verify` is an object with these fields:
///
/// - `whole`: Always true. If the audit log's hash chain is broken, the command fails with an
///   error instead of printing this object.
///
/// - `records`: The number of audit log entries that were verified.
///
/// - `first`, `last`: The sequence numbers of the first and last verified audit log entries.
///
/// - `hash`: The hash of the last audit log entry.
///
/// - `wrong`: Always empty. If verification fails, the error message lists up to 10 of the
///   invalid entries.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct AuditArgs {
    /// The subcommand to run. Without one, cordctl lists the latest records of the whole cluster.
    #[command(subcommand)]
    command: Option<AuditCommand>,
    /// Show only audit log entries whose sequence number is greater than N.
    #[arg(long, value_name = "N", default_value_t = 0)]
    after: u64,
    /// Show only the N most recent audit log entries. A --limit of 0 shows all retained entries.
    #[arg(long, value_name = "N", default_value_t = 100)]
    limit: u32,
    /// Check the audit log's hash chain to detect modified, inserted or deleted entries. `cordctl
    /// audit --verify` exits with code 1 if the hash chain is broken.
    #[arg(long, conflicts_with_all = ["after", "limit"])]
    pub(crate) verify: bool,
}

/// The subcommands of `cordctl audit`.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    Search(Box<audit_search::AuditSearchArgs>),
}

pub(crate) const EXAMPLES: &str = "\
cordctl audit --limit 20
cordctl audit --verify
cordctl audit search --user anna --from monday
cordctl audit search --failed --all -o csv > refused.csv
";

impl_to_json! { AuditLine as it =>
    number, at_ms, who, role, method, subject, outcome: Nullable, of: Nullable, from,
    before = hex(&it.before), hash = hex(&it.hash),
}

/// The result of `cordctl audit --verify`.
#[derive(Serialize)]
struct AuditChainVerification {
    whole: bool,
    records: usize,
    first: u64,
    last: u64,
    /// Hash of the last audit log entry. A copy stored elsewhere can later prove that the log has
    /// not been rewritten.
    hash: String,
    /// Sequence numbers of the audit log entries whose hash does not match their content or the
    /// previous entry.
    wrong: Vec<u64>,
}

pub(crate) async fn run(
    args: AuditArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    if let Some(AuditCommand::Search(search)) = args.command {
        return audit_search::run(*search, cluster, output).await;
    }
    let limit = if args.verify || args.limit == 0 { u32::MAX } else { args.limit };
    let wanted = ListAuditRequest { after: args.after, limit };
    let lines = cluster.send("audit", wanted, AuditTrailClient::list).await?.lines;
    if args.verify {
        return verify(&lines, output);
    }
    if !cluster.tenant().is_empty() {
        eprintln!(
            "warning: this list covers all tenants; for one tenant, use `cordctl audit search`"
        );
    }
    output.list(cluster.tenant_scope(), lines)
}

impl TableRow for AuditLine {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::count("NUMBER", |it| Some(it.number)),
        TableColumn::timestamp("AT", |it| Some(it.at_ms)),
        TableColumn::<Self>::text("WHO", |it| it.who.clone()).titled("USER"),
        TableColumn::<Self>::text("ROLE", |it| it.role.clone()).wide(),
        TableColumn::<Self>::text("WHAT", |it| it.method.clone()).titled("METHOD"),
        TableColumn::<Self>::text("OF", |it| it.subject.clone()).titled("SUBJECT"),
        TableColumn::<Self>::text("OUTCOME", |it| outcome_text(it, "of"))
            .shown_as(|it| outcome_text(it, "result of entry")),
        TableColumn::<Self>::text("FROM", |it| it.from.clone()).wide(),
    ];
}

/// Formats the outcome of an audited request. If an earlier audit entry recorded the request
/// itself, the text refers to that entry as `<outcome> (<link> <entry number>)`.
fn outcome_text(entry: &AuditLine, link: &str) -> String {
    match (non_empty(&entry.outcome), non_zero(entry.of)) {
        (Some(outcome), Some(of)) => format!("{outcome} ({link} {of})"),
        _ => entry.outcome.clone(),
    }
}

fn verify(lines: &[AuditLine], output: OutputRenderer) -> Result<String, CliError> {
    let verification = verify_chain(lines);
    let message = match (verification.whole, verification.records) {
        (_, 0) => "the audit log is empty".to_owned(),
        (true, count) => {
            let AuditChainVerification { first, last, hash, .. } = &verification;
            format!(
                "the audit log is intact: {count} entries ({first} to {last}); hash of the last entry: {hash}"
            )
        }
        (false, _) => String::new(),
    };
    if !verification.whole {
        let wrong: Vec<String> =
            verification.wrong.iter().take(10).map(ToString::to_string).collect();
        let why = format!(
            "the audit log has been altered or corrupted: the hash chain is broken at entry {}",
            wrong.join(", ")
        );
        return Err(CliError::Incomplete { what: "audit".to_owned(), left: why });
    }
    output.show(&verification, |page| page.line(&message))
}

fn verify_chain(lines: &[AuditLine]) -> AuditChainVerification {
    let mut wrong = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let is_linked = match index.checked_sub(1).and_then(|before| lines.get(before)) {
            Some(before) => line.before == before.hash && line.number == before.number + 1,
            // The first listed entry has no predecessor whose hash could be compared. Check only
            // that its previous-entry hash is empty if and only if it is entry 1 of the audit log.
            None => line.before.is_empty() == (line.number == 1),
        };
        if !is_linked || line.hash != hash(line) {
            wrong.push(line.number);
        }
    }
    AuditChainVerification {
        whole: wrong.is_empty(),
        records: lines.len(),
        first: lines.first().map_or(0, |line| line.number),
        last: lines.last().map_or(0, |line| line.number),
        hash: lines.last().map(|line| hex(&line.hash)).unwrap_or_default(),
        wrong,
    }
}

fn hash(line: &AuditLine) -> [u8; 32] {
    let AuditLine { number, at_ms, of, before, .. } = line;
    let texts = [&line.who, &line.role, &line.method, &line.subject, &line.outcome, &line.from]
        .map(String::as_str);
    AuditHashInput {
        previous_hash: before,
        number: *number,
        at_ms: *at_ms,
        request_number: *of,
        texts,
    }
    .hash()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chain() -> Vec<AuditLine> {
        let mut lines: Vec<AuditLine> = Vec::new();
        for number in 1..=5 {
            let before = lines.last().map(|line| line.hash.clone()).unwrap_or_default();
            let mut line = AuditLine {
                number,
                at_ms: number,
                who: "anna".into(),
                before,
                ..AuditLine::default()
            };
            line.hash = hash(&line).to_vec();
            lines.push(line);
        }
        lines
    }

    #[test]
    fn intact_chain_and_its_suffix_verify() {
        let lines = chain();
        assert!(
            verify_chain(&lines).whole
                && verify_chain(&lines[2..]).whole
                && verify_chain(&[]).whole
        );
        assert_eq!(verify_chain(&lines[2..]).hash, hex(&lines[4].hash));
    }

    #[test]
    fn modified_added_or_removed_entries_are_detected() {
        let mut changed = chain();
        changed[2].who = "bert".into();
        assert_eq!(verify_chain(&changed).wrong, [3]);
        // Recomputing the hash of the tampered entry does not hide the change, because the next
        // entry still holds the original hash.
        changed[2].hash = hash(&changed[2]).to_vec();
        assert_eq!(verify_chain(&changed).wrong, [4]);
        let mut shorter = chain();
        shorter.remove(2);
        assert_eq!(verify_chain(&shorter).wrong, [4]);
        let mut wrong_start = chain();
        wrong_start[0].before = vec![1; 32];
        assert!(!verify_chain(&wrong_start).whole);
    }
}
