//! Routes a request to a tenant's conversation hub, which runs on the leader of its shard.

use std::{error::Error as _, time::Duration};

use proto::v1::{HubRequest, HubResponse, conversation_hub_client::ConversationHubClient};
use tonic::{Code, Response, Status};

use super::{LeaderAttemptError, ShardRouter};
use crate::grpc_metadata::{MESSAGE_BYTES_MAX, leader_hint};

impl ShardRouter {
    /// Sends a request until a hub has answered it. `local` answers for this node.
    ///
    /// An attempt may use all the time, because the channels' pings reveal a leader that hangs.
    pub async fn at_conversation_hub<F>(
        &self,
        tenant: u32,
        wait: Duration,
        request: impl Fn() -> HubRequest + Sync,
        local: impl Fn(HubRequest) -> F + Sync,
    ) -> Result<HubResponse, Status>
    where
        F: Future<Output = Result<HubResponse, Status>> + Send,
    {
        let (request, local) = (&request, &local);
        let attempt = |endpoint: Option<String>| async move {
            let result = match endpoint {
                None => local(request()).await,
                Some(endpoint) => {
                    let mut client = ConversationHubClient::new(self.channels.channel(&endpoint))
                        .max_decoding_message_size(MESSAGE_BYTES_MAX);
                    Box::pin(client.forward(request())).await.map(Response::into_inner)
                }
            };
            match result {
                Err(status) if !is_answer(&status) => Err(LeaderAttemptError::from(status)),
                answer => Ok(answer),
            }
        };
        self.retry_at_leader(tenant, wait, wait, attempt).await?
    }
}

/// Returns whether an error is a hub's answer, and not a leader hint or a broken connection.
fn is_answer(status: &Status) -> bool {
    let is_broken =
        status.source().is_some() || matches!(status.code(), Code::Cancelled | Code::Unknown);
    !is_broken && leader_hint(status).is_none()
}
