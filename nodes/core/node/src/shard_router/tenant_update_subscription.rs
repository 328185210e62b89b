//! Subscribes this node to a tenant's live call and agent updates at the tenant's shard leader, on
//! behalf of the desk web application.

use std::time::Duration;

use proto::v1::{WatchTenantRequest, query_client::QueryClient};

use super::{ATTEMPT_TIMEOUT, LeaderAttemptError, ShardRouter, ShardUnavailable};
use crate::{grpc_metadata::MESSAGE_BYTES_MAX, local_queries::DeskUpdateStream};

impl ShardRouter {
    /// Opens the stream of a tenant's live call and agent updates at its shard leader. The stream
    /// ends when the leader changes.
    ///
    /// # Errors
    ///
    /// Fails if no leader responds in time.
    pub async fn watch_tenant(
        &self,
        tenant: u32,
        wait: Duration,
    ) -> Result<DeskUpdateStream, ShardUnavailable> {
        let attempt = |endpoint: Option<String>| async move {
            match endpoint {
                None => {
                    self.queries.watch_tenant(tenant).await.map_err(LeaderAttemptError::NotLeader)
                }
                Some(endpoint) => {
                    let query = QueryClient::new(self.channels.channel(&endpoint));
                    let mut query = query.max_decoding_message_size(MESSAGE_BYTES_MAX);
                    let updates = query.watch_tenant(WatchTenantRequest { tenant }).await;
                    let updates: DeskUpdateStream =
                        Box::pin(updates.map_err(LeaderAttemptError::from)?.into_inner());
                    Ok(updates)
                }
            }
        };
        self.retry_at_leader(tenant, wait, ATTEMPT_TIMEOUT, attempt).await
    }
}
