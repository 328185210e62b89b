//! Lists the delivery status of scheduled reports, and sends failed report e-mails again.

use api_types::TenantName;
use cluster_version::Feature;
use node::directory::RESEND_NEEDS_UPGRADE;
use node_api::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    grpc_errors::{not_found_status, not_loaded_status},
    tenant_scope::TenantScope,
};
use proto::v1::{
    ListReportsRequest, MailState, ReportList, ReportMail, ResendReport, ResendReportRequest,
    directory_entry,
};
use tonic::{Request, Status};

pub(crate) async fn list(
    querier: &ClusterQuerier,
    request: &Request<ListReportsRequest>,
) -> Result<ReportList, Status> {
    Ok(ReportList { mails: deliveries(querier, request).await? })
}

/// Queues a report's failed e-mails again, and returns their new delivery status.
pub(crate) async fn resend(
    querier: &ClusterQuerier,
    request: &Request<ResendReportRequest>,
) -> Result<ReportList, Status> {
    let report = &request.get_ref().name;
    let mut mails = deliveries(querier, request).await?;
    mails.retain(|mail| mail.report == *report);
    let first = mails.first().ok_or_else(|| not_found_status("report", report, "report list"))?;
    let tenant = first.tenant.clone();
    if mails.iter().any(|mail| mail.tenant != tenant) {
        return Err(Status::invalid_argument(format!(
            "several tenants have a report {report:?}; select one with --tenant"
        )));
    }
    if !Feature::ResendReports.is_enabled(querier.directory_rows().await?.rules) {
        return Err(Status::failed_precondition(RESEND_NEEDS_UPGRADE));
    }
    let entry =
        directory_entry::Kind::ResendReport(ResendReport { tenant, report: report.clone() });
    querier.commit(entry).await?;
    // This node's replica may not have applied the entry yet, so derive the new status here.
    mails.retain(|mail| mail.state().is_failed());
    for mail in &mut mails {
        (mail.state, mail.tries) = (MailState::Waiting.into(), 0);
    }
    Ok(ReportList { mails })
}

/// Returns the deliveries of the reports that the client may see.
async fn deliveries<T: Sync>(
    querier: &ClusterQuerier,
    request: &Request<T>,
) -> Result<Vec<ReportMail>, Status> {
    let scope = TenantScope::of(request)?;
    let access = TenantAccessLevel::of(request);
    let is_for_tenant = matches!(access, TenantAccessLevel::All);
    access.require(!access.units().is_empty(), "the tenant's scheduled reports")?;

    let deliveries = querier
        .shards
        .queries()
        .read_local_directory(|directory| directory.report_deliveries().clone())
        .await;
    let deliveries = deliveries.ok_or_else(not_loaded_status)?;
    let is_in_scope = |mail: &&ReportMail| {
        scope.includes(TenantName::new(&mail.tenant))
            && (is_for_tenant || access.owns("Report", &mail.report))
    };
    Ok(deliveries.rows().filter(is_in_scope).cloned().collect())
}
