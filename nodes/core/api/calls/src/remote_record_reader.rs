//! Reads CDRs and events that this node lacks from other nodes.
//!
//! This node lacks them if it has no replica of their shard, or if it caught up from a Raft
//! snapshot. A stream cursor is valid on every node.

use std::{collections::BTreeMap, time::Duration};

use futures::future::join_all;
use node::{
    cluster_members::{ClusterMember, ClusterMembers},
    grpc_metadata::{FROM_NODE_HEADER, MESSAGE_BYTES_MAX, call_with_timeout, set_flag},
};
use node_api::tenant_scope::TenantScope;
use proto::v1::{
    DescribeRequest, RecordBatch, StreamRecordsRequest, admin_client::AdminClient,
    query_client::QueryClient,
};
use tokio::{sync::mpsc, time::timeout};
use tonic::{Request, Status, Streaming};

/// Timeout for receiving one batch of CDRs and events from another node.
const BATCH_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for a node to list its replicas.
const DESCRIBE_TIMEOUT: Duration = Duration::from_millis(500);

/// Reads CDRs and events that this node does not have from other nodes.
#[derive(Clone)]
pub(crate) struct RemoteRecordReader {
    channels: mtls::GrpcChannelPool,
    members: ClusterMembers,
    own_node: u64,
}

impl RemoteRecordReader {
    /// Creates a reader that fetches CDRs and events from all cluster nodes except `own_node`.
    pub(crate) fn new(
        channels: mtls::GrpcChannelPool,
        members: &ClusterMembers,
        own_node: u64,
    ) -> Self {
        Self { channels, members: members.clone(), own_node }
    }

    fn other_nodes(&self) -> impl Iterator<Item = ClusterMember> + use<> {
        let own_node = self.own_node;
        self.members
            .all()
            .into_iter()
            .filter(move |(number, _)| *number != own_node)
            .map(|(_, member)| member)
    }

    /// Chooses a node to stream each shard's records from, using as few nodes as practical. Returns
    /// each node's endpoint with its shards.
    ///
    /// # Errors
    ///
    /// Returns the shards for which no responding node has a replica.
    pub(crate) async fn assign_shards(
        &self,
        mut shards: Vec<u32>,
    ) -> Result<Vec<(String, Vec<u32>)>, Vec<u32>> {
        let described = self.other_nodes().map(|member| async move {
            let mut query = QueryClient::new(self.channels.channel(&member.endpoint))
                .max_decoding_message_size(MESSAGE_BYTES_MAX);
            let described =
                call_with_timeout(DESCRIBE_TIMEOUT, query.describe(DescribeRequest::default()))
                    .await
                    .ok()?;
            let hosted_shards: Vec<u32> =
                described.replicas.iter().map(|replica| replica.shard).collect();
            Some((member.endpoint, hosted_shards))
        });
        let hosted_shards: BTreeMap<String, Vec<u32>> =
            join_all(described).await.into_iter().flatten().collect();
        let mut assignments = Vec::new();
        while !shards.is_empty() {
            let useful = |hosted_shards: &[u32]| {
                hosted_shards.iter().filter(|shard| shards.contains(shard)).count()
            };
            let best = hosted_shards
                .iter()
                .max_by_key(|(_, hosted_shards)| useful(hosted_shards))
                .filter(|(_, hosted_shards)| useful(hosted_shards) > 0);
            let Some((endpoint, hosted_shards)) = best else { return Err(shards) };
            let (remote, rest) =
                shards.into_iter().partition(|shard| hosted_shards.contains(shard));
            assignments.push((endpoint.clone(), remote));
            shards = rest;
        }
        Ok(assignments)
    }

    /// Opens a stream of CDRs and events at a node that has replicas of the requested shards. If
    /// that node is missing any records, it fetches them from others itself.
    pub(crate) async fn open(
        &self,
        endpoint: &str,
        request: StreamRecordsRequest,
        scope: &TenantScope,
    ) -> Result<Streaming<RecordBatch>, Status> {
        let mut request = Request::new(request);
        scope.add_to(&mut request);
        let mut admin =
            AdminClient::new(self.channels.channel(endpoint)).max_decoding_message_size(usize::MAX);
        call_with_timeout(BATCH_TIMEOUT, admin.stream_records(request)).await
    }

    /// Fetches the CDRs and events after the request's cursor from another node that has them all,
    /// and sends them to `batches`. Returns the new cursor, or `None` if no node has further
    /// records.
    pub(crate) async fn forward_missing(
        &self,
        request: &StreamRecordsRequest,
        scope: &TenantScope,
        batches: &mpsc::Sender<Result<RecordBatch, Status>>,
    ) -> Option<String> {
        for ClusterMember { endpoint, .. } in self.other_nodes() {
            let mut request =
                Request::new(StreamRecordsRequest { follow: false, ..request.clone() });
            set_flag(&mut request, FROM_NODE_HEADER);
            scope.add_to(&mut request);
            let mut admin = AdminClient::new(self.channels.channel(&endpoint))
                .max_decoding_message_size(usize::MAX);
            let Ok(Ok(reply)) = timeout(BATCH_TIMEOUT, admin.stream_records(request)).await else {
                continue;
            };
            let (mut remote, mut cursor) = (reply.into_inner(), None);
            while let Ok(Ok(Some(batch))) = timeout(BATCH_TIMEOUT, remote.message()).await {
                if batch.pruned {
                    break;
                }
                cursor = Some(batch.cursor.clone());
                batches.send(Ok(batch)).await.ok()?;
            }
            if cursor.is_some() {
                return cursor;
            }
        }
        None
    }
}
