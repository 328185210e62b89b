//! Tells the workers which calls have a live transcript, and raises the alerts of their categories.

use std::{collections::BTreeSet, time::Duration};

use api_types::TenantName;
use cluster_version::Feature;
use futures::future::join_all;
use node::directory::{Directory, document_tenant};
use proto::v1::{
    CategoryMatch, LiveRecordingList, LiveRecordingQuery, LiveTranscriptJob, command,
    document::Kind, peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};

use super::TranscriptionTasks;

/// A shard without a leader delays the other tenants' new jobs for no longer than this.
const SHARD_TIMEOUT: Duration = Duration::from_secs(1);

impl TranscriptionTasks {
    /// Returns a job for each tenant and gateway with such calls.
    pub(super) async fn live_jobs(&self) -> Vec<LiveTranscriptJob> {
        let list = |directory: &Directory| {
            let names = tenants_with_live_transcripts(directory);
            let rows = directory.tenants().filter(|row| names.contains(&row.tenant_name()));
            rows.map(|row| (row.number, row.tenant_name().display_name().to_owned()))
                .collect::<Vec<_>>()
        };
        let tenants =
            self.audio_store.shards.queries().read_local_directory(list).await.unwrap_or_default();

        let queries: Vec<_> =
            tenants.iter().map(|(number, _)| self.live_recordings(*number, "")).collect();
        let jobs = tenants.iter().zip(join_all(queries).await).flat_map(|((_, tenant), list)| {
            let gateways = list.unwrap_or_default().gateways.into_iter();
            gateways.map(|gateway| LiveTranscriptJob { tenant: tenant.clone(), gateway })
        });
        jobs.collect()
    }

    /// Returns a gateway's recordings, or without one the gateways. Returns `None` if the shard has
    /// no leader, because nothing may be transcribed without the current pauses.
    pub(super) async fn live_recordings(
        &self,
        tenant: u32,
        gateway: &str,
    ) -> Option<LiveRecordingList> {
        let query =
            PeerQuery::LiveRecordings(LiveRecordingQuery { gateway: gateway.to_owned(), call: 0 });
        match Box::pin(self.audio_store.shards.query(tenant, query, SHARD_TIMEOUT)).await {
            Ok(Some(PeerQueryResult::LiveRecordings(list))) => Some(list),
            _ => None,
        }
    }

    /// Submits the matches. A worker reports each one again until the shard has its alert.
    pub(crate) async fn raise_alerts(&self, tenant: TenantName<&str>, matches: Vec<CategoryMatch>) {
        let shards = &self.audio_store.shards;
        let name = tenant.into_owned();
        let find = move |it: &Directory| {
            Some(it.tenants().find(|row| row.tenant_name() == name.as_ref())?.number)
        };
        let Some(shard) = shards.queries().read_local_directory(find).await.flatten() else {
            return;
        };

        let commands = matches.into_iter().map(command::Kind::ReportCategoryMatch);
        let submissions: Vec<_> =
            commands.map(|it| Box::pin(shards.submit(shard, it, SHARD_TIMEOUT))).collect();
        join_all(submissions).await;
    }
}

/// Returns the tenants whose Centre, or one of whose queues, has live transcripts.
pub(crate) fn tenants_with_live_transcripts(directory: &Directory) -> BTreeSet<TenantName<&str>> {
    if !Feature::AgentAssist.is_enabled(directory.cluster_version()) {
        return BTreeSet::new();
    }
    let documents = directory.document_store();
    let candidates = documents.of_kind_named("Centre").chain(documents.of_kind_named("Queue"));
    let enabling = candidates.filter(|document| match &document.kind {
        Some(Kind::Centre(centre)) => centre.live_transcripts,
        Some(Kind::Queue(queue)) => queue.live_transcripts,
        _ => false,
    });
    enabling.map(|document| document_tenant(document)).collect()
}
