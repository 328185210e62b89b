//! Repeats what the status knows about lost data, quarantined audio and suspended tenants.

use health::checks::Check;
use node::{
    directory::{Directory, describe_loss},
    monotonic_clock::now_ms,
};
use proto::v1::{CheckResult, QuarantinedAudio};

use super::DoctorService;

const LOSS_REMEDY: &str = "Remove the cause, and acknowledge the loss with `cordctl database \
                           resume`. See docs/alerts.md#cordboarddatalost.";
const QUARANTINE_REMEDY: &str = "Release or delete them with `cordctl recording quarantine`. See \
                                 docs/guides/compliance/recording-retention.md.";
const SUSPENSION_REMEDY: &str = "`cordctl tenant deletions` shows what it waits for, and `cordctl \
                                 tenant cancel-deletion` keeps the tenant. See docs/guides/security/tenants.md.";

impl DoctorService {
    pub(super) async fn check_data(&self) -> Vec<CheckResult> {
        let losses = self.querier.shards.queries().read_local_directory(check_losses).await;
        let mut results = losses.unwrap_or_default();
        let suspensions = self.querier.shards.queries().read_local_directory(check_suspensions);
        results.extend(suspensions.await.unwrap_or_default());
        for QuarantinedAudio { tenant, recordings } in
            self.querier.node_overview().await.quarantined_audio
        {
            let message = format!("tenant {tenant} has recordings in quarantine: {recordings}");
            results.push(Check::Cluster.warning(message, QUARANTINE_REMEDY));
        }
        results
    }
}

fn check_losses(directory: &Directory) -> Vec<CheckResult> {
    let rewinds = directory.journal().rewinds(now_ms()).filter(|rewind| !rewind.lost.is_empty());
    let rewinds = rewinds.map(|rewind| {
        format!("the history database went back in time, and lost {}", rewind.lost.join(", "))
    });
    let messages = directory.losses().map(describe_loss).chain(rewinds);
    messages.map(|message| Check::Cluster.failed(message, LOSS_REMEDY)).collect()
}

fn check_suspensions(directory: &Directory) -> Vec<CheckResult> {
    let warnings = directory.suspended_tenants().map(|row| {
        let at = config::format_local_minute(row.delete_at_ms, 0);
        let message =
            format!("tenant {} is suspended, and its deletion is due at {at} UTC", row.name);
        Check::Cluster.warning(message, SUSPENSION_REMEDY)
    });
    warnings.collect()
}
