//! Implements `cordctl recording reindex` and `cordctl recording status`.

use proto::v1::{
    GetRecordingStatusRequest, ReindexRecordingsRequest, TenantRecordingStatus,
    recordings_client::RecordingsClient,
};
use serde::Serialize;

use super::PeriodArgs;
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, json_output::impl_to_json,
    list_rendering::TableRow, output_rendering::OutputRenderer, table_columns::TableColumn,
    write_stdout,
};

const WHAT: &str = "recording reindex";

#[derive(Default, Serialize)]
struct ReindexSummary {
    added: u64,
    updated: u64,
    removed: u64,
    unchanged: u64,
    failed: u64,
}

impl_to_json! { TenantRecordingStatus =>
    tenant, pending_manifests, failing_manifests, locked_recordings, pending_reindexes,
}

pub(super) async fn run(
    period: PeriodArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let mut summary = ReindexSummary::default();
    let [from, until, date] = period.into_fields();
    let mut request = ReindexRecordingsRequest { from, until, date, ..Default::default() };
    loop {
        let response = cluster
            .send_long_running(WHAT, request.clone(), RecordingsClient::reindex_recordings)
            .await?;
        let page = response.page.unwrap_or_default();
        summary.added += page.added;
        summary.updated += page.updated;
        summary.removed += page.removed;
        summary.unchanged += page.unchanged;
        summary.failed += page.failed;
        if page.failed > 0 {
            eprintln!("tenant {}: {}", page.tenant, page.error);
        }
        if response.next_page_token.is_empty() {
            break;
        }
        if !page.day.is_empty() {
            eprintln!(
                "tenant {} has reached {}; so far {}",
                page.tenant,
                page.day,
                summary.counts()
            );
        }
        request.page_token = response.next_page_token;
    }

    let report = output.show(&summary, |page| {
        page.line(format!("reindexed the recordings: {}", summary.counts()));
    })?;
    if summary.failed == 0 {
        return Ok(report);
    }
    write_stdout(&report)?;
    let left = format!(
        "{} failed, and the workers' logs name each; fix the errors above and run the command again",
        summary.failed
    );
    Err(CliError::Incomplete { what: WHAT.to_owned(), left })
}

pub(super) async fn status(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let request = GetRecordingStatusRequest {};
    let status = cluster
        .send_long_running("recording status", request, RecordingsClient::get_recording_status)
        .await?;
    output.list(cluster.tenant_scope(), status.tenants)
}

impl ReindexSummary {
    fn counts(&self) -> String {
        let Self { added, updated, removed, unchanged, .. } = self;
        format!("{added} added, {updated} updated, {removed} removed, {unchanged} unchanged")
    }
}

impl TableRow for TenantRecordingStatus {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("TENANT", |it| it.tenant.clone()),
        TableColumn::count("PENDING MANIFESTS", |it| Some(it.pending_manifests)),
        TableColumn::count("FAILING", |it| Some(it.failing_manifests)),
        TableColumn::count("LOCKED", |it| Some(it.locked_recordings)),
        TableColumn::count("PENDING REINDEXES", |it| Some(it.pending_reindexes)),
    ];
}
