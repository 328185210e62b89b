//! Finds voicemails by asking the leaders of their tenants.

use proto::v1::{
    ListVoicemailsRequest, TenantRow, VoicemailInfo, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery,
};
use tonic::Status;

use crate::{
    cluster_querier::ClusterQuerier, grpc_errors::not_found_status, tenant_scope::TenantScope,
};

impl ClusterQuerier {
    /// Returns the voicemails of the tenants in a scope.
    pub async fn voicemails(
        &self,
        scope: &TenantScope,
    ) -> Result<Vec<(TenantRow, VoicemailInfo)>, Status> {
        self.find_voicemails(&self.tenants(scope).await?, 0).await
    }

    /// Returns the one voicemail in a scope that has the ID `message`, with its tenant.
    pub async fn voicemail(
        &self,
        scope: &TenantScope,
        message: u64,
    ) -> Result<(TenantRow, VoicemailInfo), Status> {
        if message == 0 {
            return Err(Status::invalid_argument(
                "the field `message` is missing: specify the voicemail ID",
            ));
        }
        let mut found = self.find_voicemails(&self.tenants(scope).await?, message).await?;
        match found.len() {
            0 => Err(not_found_status("voicemail", &message.to_string(), "voicemail list")),
            1 => Ok(found.remove(0)),
            _ => Err(Status::invalid_argument(format!(
                "several tenants have a voicemail {message}; select one with --tenant"
            ))),
        }
    }

    /// Searches the tenants in `rows` for the voicemail with the ID `message`, or for all
    /// voicemails if it is 0. Returns each voicemail with its tenant, newest first.
    pub async fn find_voicemails(
        &self,
        rows: &[TenantRow],
        message: u64,
    ) -> Result<Vec<(TenantRow, VoicemailInfo)>, Status> {
        let about = PeerQuery::Messages(ListVoicemailsRequest { message });
        let mut found = Vec::new();
        for (row, reply) in rows.iter().zip(self.query_each(rows, about).await?) {
            // Skip this tenant if its shard leader runs an earlier release without voicemail.
            let PeerQueryResult::Messages(list) = reply else { continue };
            let tenant = row.tenant_name().wire_name().to_owned();
            let named =
                |message| (row.clone(), VoicemailInfo { tenant: tenant.clone(), ..message });
            found.extend(list.messages.into_iter().map(named));
        }
        found.sort_by_key(|(_, message)| std::cmp::Reverse(message.left_ms));
        Ok(found)
    }
}
