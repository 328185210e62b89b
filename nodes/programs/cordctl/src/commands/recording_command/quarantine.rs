//! Implements `cordctl recording quarantine`, which decides about audio without a call record.

use clap::{Args, Subcommand};
use proto::v1::{
    CallRecording, DeleteQuarantinedRequest, ListRecordingsRequest, RecordingState,
    ReleaseQuarantinedRequest, recordings_client::RecordingsClient,
};
use serde_json::json;

use super::{fetch_page, hex_id};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    commands::{
        confirmation_prompt::{confirm, is_interactive},
        history_queries::{self, LimitArgs, PeriodArgs},
    },
    json_output::format_id,
    output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

/// The most recordings that a node accepts in one request.
const BATCH_IDS: usize = 100;

/// List, release and delete audio whose call records were lost.
///
/// Nobody can play such audio, because its pauses and the customer's consent are unknown.
#[derive(Debug, Subcommand)]
pub(crate) enum QuarantineCommand {
    /// List the recordings in quarantine, newest first.
    ///
    /// JSON output is an array with the objects of `cordctl recording list`, in the `state`
    /// `quarantined`.
    List {
        #[command(flatten)]
        period: PeriodArgs,
        #[command(flatten)]
        rows: LimitArgs,
    },
    /// Turn audio into recordings that can be played. Their caller, queue and agent may be unknown.
    ///
    /// If some are refused, the others are still released, and the exit code is 1. JSON output is an
    /// object with the recordings' `ids` and the field `done`.
    Release {
        #[command(flatten)]
        selection: Selection,
        /// Also release audio from before the latest `cordctl forget`, which may be that of an erased
        /// person.
        #[arg(long)]
        despite_erasures: bool,
    },
    /// Permanently delete audio, unless a legal hold or a minimum retention period may apply to it.
    ///
    /// If some is refused, the rest is still deleted, and the exit code is 1. JSON output is an object
    /// with the recordings' `ids` and the field `done`.
    Delete(Selection),
}

/// The recordings to release or delete.
#[derive(Debug, Args)]
pub(crate) struct Selection {
    /// Recording IDs, as `cordctl recording quarantine list` shows them.
    #[arg(value_name = "ID", value_parser = hex_id)]
    #[arg(required_unless_present_any = ["all", "from", "until", "date"])]
    #[arg(conflicts_with_all = ["all", "from", "until", "date"])]
    ids: Vec<u64>,
    #[command(flatten)]
    period: PeriodArgs,
    /// Select all of the tenant's recordings in quarantine.
    #[arg(long, conflicts_with_all = ["from", "until", "date"])]
    all: bool,
    /// Do not ask for confirmation in a terminal.
    #[arg(long, short)]
    yes: bool,
}

#[derive(Clone, Copy)]
enum Decision {
    Release { despite_erasures: bool },
    Delete,
}

pub(super) async fn run(
    command: QuarantineCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (selection, decision) = match command {
        QuarantineCommand::List { period, rows } => {
            let what = "recording quarantine list";
            let period = period.into_fields();
            let fetch =
                async |size: u32, token: String| page(what, &period, size, token, cluster).await;
            return history_queries::list(what, rows, output, fetch).await;
        }
        QuarantineCommand::Release { selection, despite_erasures } => {
            (selection, Decision::Release { despite_erasures })
        }
        QuarantineCommand::Delete(selection) => (selection, Decision::Delete),
    };
    decide(selection, decision, cluster, output).await
}

async fn decide(
    selection: Selection,
    decision: Decision,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (what, verb, done) = match decision {
        Decision::Release { .. } => ("recording quarantine release", "Release", "released"),
        Decision::Delete => ("recording quarantine delete", "Delete", "deleted"),
    };
    let Selection { mut ids, period, all, yes } = selection;
    if all || ids.is_empty() {
        ids = ids_in(what, period, cluster).await?;
    }
    let question = format!("{verb} {} of the recordings in quarantine?", ids.len());
    if !yes && !ids.is_empty() && is_interactive() && !confirm(&question) {
        return Err(CliError::Local(format!("{what}: cancelled; nothing was {done}")));
    }

    let mut changed = Vec::new();
    let mut refused = 0;
    for ids in ids.chunks(BATCH_IDS).map(<[u64]>::to_vec) {
        let outcome = match decision {
            Decision::Release { despite_erasures } => {
                let request = ReleaseQuarantinedRequest { ids, despite_erasures };
                cluster.send_change(what, request, RecordingsClient::release_quarantined).await?
            }
            Decision::Delete => {
                let request = DeleteQuarantinedRequest { ids };
                cluster.send_change(what, request, RecordingsClient::delete_quarantined).await?
            }
        };
        for it in &outcome.refused {
            eprintln!("cordctl: {} was not {done}: {}", format_id(it.id), sanitize(&it.reason));
        }
        refused += outcome.refused.len();
        changed.extend(outcome.done.into_iter().map(format_id));
    }

    let summary = format!("{} {done}", changed.len());
    if refused > 0 {
        return Err(CliError::Local(format!("{what}: {summary}, {refused} refused")));
    }
    output.show(&json!({ "ids": changed, "done": done }), |page| {
        page.line(&summary);
    })
}

async fn ids_in(
    what: &str,
    period: PeriodArgs,
    cluster: &mut ClusterConnection,
) -> Result<Vec<u64>, CliError> {
    let period = period.into_fields();
    let mut ids = Vec::new();
    let mut token = String::new();
    loop {
        let (recordings, next_token) = page(what, &period, u32::MAX, token, cluster).await?;
        ids.extend(recordings.iter().map(|recording| recording.id));
        if next_token.is_empty() {
            return Ok(ids);
        }
        token = next_token;
    }
}

/// Returns a page of the recordings in quarantine, and the token of the next one.
async fn page(
    what: &str,
    period: &[String; 3],
    page_size: u32,
    page_token: String,
    cluster: &mut ClusterConnection,
) -> Result<(Vec<CallRecording>, String), CliError> {
    let [from, until, date] = period.clone();
    let request = ListRecordingsRequest {
        quarantined: true,
        from,
        until,
        date,
        page_size,
        page_token,
        ..Default::default()
    };
    let page = fetch_page(what, request, cluster).await?;
    // An earlier release ignores the filter.
    if page.recordings.iter().any(|recording| recording.state() != RecordingState::Quarantined) {
        return Err(CliError::Local(format!(
            "{what}: this requires cluster version 16; upgrade the cluster"
        )));
    }
    Ok((page.recordings, page.next_page_token))
}
