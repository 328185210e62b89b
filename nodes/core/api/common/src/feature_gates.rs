//! Refuses a request that needs a later cluster version than the current one.

use cluster_version::Feature;
use node::{
    config_distributor, directory::Directory, local_queries::LocalReplicaQueries,
    shard_router::ShardRouter,
};
use proto::v1::{ChannelFilter, GetDocumentsRequest};
use tonic::Status;

use crate::cluster_querier::LEADER_TIMEOUT;

/// An operation that needs a minimum cluster version. The string names the operation in error
/// messages, for example `apply --prune`.
#[derive(Debug, Clone, Copy)]
pub struct VersionedFeature(pub &'static str, pub Feature);

/// Rejects a feature that needs a newer cluster version, with upgrade instructions.
pub fn require_feature(
    cluster_version: u32,
    VersionedFeature(what, feature): VersionedFeature,
) -> Result<(), Status> {
    require_version(cluster_version, what, feature.since())
}

/// Rejects an operation that needs the cluster version `since`, with upgrade instructions.
pub fn require_version(cluster_version: u32, what: &str, since: u32) -> Result<(), Status> {
    if cluster_version >= since {
        return Ok(());
    }
    Err(Status::failed_precondition(format!(
        "{what} requires cluster version {since}; upgrade every node, then run `cordctl upgrade finish`"
    )))
}

/// Rejects a feature that the cluster's current version lacks. It works on any node.
///
/// The version never decreases, so this node's replica can allow a feature. Only the leader can
/// refuse one, because the replica lags just after a join or an upgrade.
pub async fn require_cluster_feature(
    shards: &ShardRouter,
    feature: VersionedFeature,
) -> Result<(), Status> {
    let local = shards.queries().read_local_directory(Directory::cluster_version).await;
    if local.is_some_and(|version| feature.1.is_enabled(version)) {
        return Ok(());
    }
    let filter = GetDocumentsRequest::default();
    let directory = config_distributor::fetch_directory(shards, filter, LEADER_TIMEOUT)
        .await?
        .filter(|directory| !directory.cluster.is_empty())
        .ok_or_else(|| Status::unavailable("the cluster is not bootstrapped yet; try again"))?;
    require_feature(directory.rules, feature)
}

/// Refuses a request for chat, SMS or e-mail that the previous release would answer with calls.
pub async fn require_channels(
    queries: &LocalReplicaQueries,
    filter: ChannelFilter,
) -> Result<(), Status> {
    if filter.is_calls_only() {
        return Ok(());
    }
    let version = queries.read_local_directory(Directory::cluster_version).await;
    let feature = VersionedFeature("a channel other than voice", Feature::Conversations);
    require_feature(version.unwrap_or(0), feature)
}
