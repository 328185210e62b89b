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
    Ok(ReportList { mails: deliveries(querier, &scope_of(request)?).await? })
}

/// Queues a report's failed e-mails again, and returns their new delivery status.
pub(crate) async fn resend(
    querier: &ClusterQuerier,
    request: &Request<ResendReportRequest>,
) -> Result<ReportList, Status> {
    let report = &request.get_ref().name;
    let mut mails = deliveries(querier, &scope_of(request)?).await?;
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

fn scope_of<T>(request: &Request<T>) -> Result<TenantScope, Status> {
    TenantAccessLevel::of(request).require_whole_tenant("the tenant's scheduled reports")?;
    TenantScope::of(request)
}

async fn deliveries(
    querier: &ClusterQuerier,
    scope: &TenantScope,
) -> Result<Vec<ReportMail>, Status> {
    let deliveries = querier
        .shards
        .queries()
        .read_local_directory(|directory| directory.report_deliveries().clone())
        .await;
    let deliveries = deliveries.ok_or_else(not_loaded_status)?;
    let is_in_scope = |mail: &&ReportMail| scope.includes(TenantName::new(&mail.tenant));
    Ok(deliveries.rows().filter(is_in_scope).cloned().collect())
}
