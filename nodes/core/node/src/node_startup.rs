//! Prepares a node before anything runs: opens its disk, resolves its addresses, finds its peers
//! and checks that it may start.

use std::{net::SocketAddr, path::Path};

use anyhow::Context as _;
use cluster::{
    CdrOutbox, CdrOutboxLimits, NodeIdentity, RaftDiskConfig, RaftDiskStore, RaftStore as _,
};
use history::RecordStore;
use prost::Message as _;
use tokio::task::spawn_blocking;

use crate::{
    cluster_bootstrap::PendingBootstrap,
    cluster_join::{self, InitialReplicaState, JoinClient, JoinOutcome},
    cluster_members::{ClusterMember, ClusterMembers, PeerListError, node_number},
    disk_failure::exit_on_disk_failure,
    local_queries::NodeBootInfo,
    node_config::{BootstrapQuorum, NodeConfig},
    replica_manager::REPLICA_LIST_KEY,
    resource_limits::{self, ResourceLimit},
    shard_router,
};

/// The gRPC listen address of a node and the address that it advertises to peers.
pub(crate) struct NodeAddresses {
    pub(crate) listen: String,
    pub(crate) advertise: String,
}

/// The state that startup produces before any thread or service runs.
pub(crate) struct NodeStartupState {
    pub(crate) own_node: u64,
    pub(crate) members: ClusterMembers,
    pub(crate) addresses: NodeAddresses,
    pub(crate) boot: NodeBootInfo,
    pub(crate) disk: OpenedDataDirectory,
    pub(crate) join_client: JoinClient,
    /// Set if the node must wait for its peers to bootstrap a new cluster.
    pub(crate) bootstrap: Option<PendingBootstrap>,
}

/// The opened data directory and the replicas to start from it.
pub(crate) struct OpenedDataDirectory {
    pub(crate) store: RaftDiskStore,
    pub(crate) records: RecordStore,
    pub(crate) initial: InitialReplicaState,
}

/// Opens the data directory and asks the other nodes to accept this node before it starts. A node
/// whose disk the cluster rejects therefore never takes part in Raft.
pub(crate) async fn prepare_startup(config: &NodeConfig) -> anyhow::Result<NodeStartupState> {
    let own_node = node_number(&config.id).ok_or_else(|| PeerListError::Id(config.id.clone()))?;
    let config = &bootstrap_or_join_config(config, own_node)?;
    let members = ClusterMembers::parse(&config.peers)?;
    let identity = NodeIdentity { cluster: config.cluster.clone(), node: own_node };

    // Reading the disk can take seconds, in which this thread must answer health checks.
    let disk_config = config.clone();
    let disk_members = members.clone();
    let opened = spawn_blocking(move || {
        let (mut store, outbox) = open_disk(&disk_config, &identity)?;
        let initial = InitialReplicaState::read(&mut store, &disk_config, &disk_members)?;
        anyhow::Ok((store, outbox, initial))
    });
    let (mut store, outbox, mut initial) = opened.await??;

    // The stored membership lets a node restart without `--peers` or `--join`.
    members.merge_from_replica(&initial.stored.nodes);
    let addresses = resolve_addresses(config, members.get(own_node))?;
    members.set_own(own_node, &addresses.advertise);
    if initial.replicas.is_empty() && config.join.is_empty() && members.numbers().len() < 2 {
        anyhow::bail!(
            "no other nodes are known; set --join to join an existing cluster, or --peers to bootstrap a new one"
        );
    }

    // The disk ID and the boot count let the cluster detect a replaced or rolled-back disk.
    let boot = NodeBootInfo {
        disk_id: store.disk().disk_id,
        boot_count: store.disk().boot_count,
        process: random_u64()?,
        ..NodeBootInfo::default()
    };
    let request =
        cluster_join::join_request(config, own_node, &addresses.advertise, &initial, &boot);
    let seeds = config.join.clone();
    let join_client = JoinClient {
        join_request: request,
        seeds,
        members: members.clone(),
        channels: shard_router::channels(config.trust.clone())
            .on_runtime(config.io_runtime.clone()),
    };

    // With `--bootstrap-quorum all`, an empty node waits for every peer, so that nodes with wiped
    // disks cannot create a second cluster.
    let others = members.numbers().into_iter().filter(|number| *number != own_node);
    let others: Vec<_> = others.filter_map(|number| members.get(number)).collect();
    let needs_all_peers = config.found_with == BootstrapQuorum::All
        && initial.empty
        && !config.peers.is_empty()
        && !others.is_empty();
    let mut bootstrap = None;
    match join_client.try_join(false).await {
        JoinOutcome::Rejected(reason) => return Err(reason.into()),
        JoinOutcome::Registered(reply) => {
            members.merge_from_leader(&reply.nodes);
            initial.stored.nodes = reply.nodes;
            initial.stored.founded = reply.founded;
            if initial.empty {
                initial.await_assignment();
            }
        }
        // An empty node in an existing cluster must not bootstrap replicas of its own.
        JoinOutcome::Deferred { is_bootstrapped: true, .. } if initial.empty => {
            initial.await_assignment()
        }
        JoinOutcome::RegistrationUnsupported | JoinOutcome::Deferred { .. } if needs_all_peers => {
            bootstrap = Some(PendingBootstrap {
                request: join_client.join_request.clone(),
                others,
                channels: join_client.channels.clone(),
                initial_replicas: std::mem::take(&mut initial.replicas),
            });
        }
        JoinOutcome::RegistrationUnsupported | JoinOutcome::Deferred { .. } => {}
    }

    initial.stored.replicas.clone_from(&initial.replicas);
    // Save the list of replicas only if the node is not waiting to bootstrap a new cluster. A node
    // that restarts during that wait must wait again.
    if bootstrap.is_none() {
        store.put_metadata(REPLICA_LIST_KEY, &initial.stored.encode_to_vec())?;
    }

    // Starting the record store reads the disk too.
    let shards: Vec<u32> = initial.replicas.iter().map(|row| row.shard).collect();
    let store = store.with_outbox(outbox.clone());
    let on_disk_full = || resource_limits::reached(ResourceLimit::Disk);
    let records = move || RecordStore::start(outbox, &shards, exit_on_disk_failure, on_disk_full);
    let records = spawn_blocking(records).await??;
    Ok(NodeStartupState {
        own_node,
        members,
        addresses,
        boot,
        disk: OpenedDataDirectory { store, records, initial },
        join_client,
        bootstrap,
    })
}

/// Returns the configuration to start with. A node that is not listed in `--peers` joins through
/// those peers, as with `--join`, instead of bootstrapping.
///
/// This lets all pods of a Kubernetes StatefulSet use the same flags, including pods that are added
/// later.
fn bootstrap_or_join_config(config: &NodeConfig, own_node: u64) -> anyhow::Result<NodeConfig> {
    let initial_peers = ClusterMembers::parse(&config.peers)?;
    let mut config = config.clone();
    if !config.peers.is_empty() && initial_peers.get(own_node).is_none() {
        config.join = initial_peers.endpoints();
        config.peers.clear();
    }
    Ok(config)
}

fn resolve_addresses(
    config: &NodeConfig,
    known: Option<ClusterMember>,
) -> anyhow::Result<NodeAddresses> {
    let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let known = known.map(|member| member.endpoint);
    let listen = given(&config.grpc).or_else(|| known.clone());
    let listen = listen.context("no gRPC listen address is configured; set --grpc HOST:PORT")?;
    let named = known.filter(|_| !config.peers.is_empty());
    let advertise = given(&config.advertise).or(named).unwrap_or_else(|| listen.clone());
    // A wildcard address is acceptable in a single-node cluster, because no other node needs to
    // connect to it.
    let is_single_node = config.peers.len() == 1;
    anyhow::ensure!(
        is_single_node || !is_wildcard_address(&advertise),
        "other nodes cannot connect to the wildcard address {advertise}; set --advertise HOST:PORT to an address that \
         they can reach"
    );
    Ok(NodeAddresses { listen, advertise })
}

/// Returns whether the host is `0.0.0.0` or `::`, which peers would resolve to their own machine.
fn is_wildcard_address(endpoint: &str) -> bool {
    endpoint.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified())
}

fn open_disk(
    config: &NodeConfig,
    identity: &NodeIdentity,
) -> anyhow::Result<(RaftDiskStore, CdrOutbox)> {
    let dir = &config.dir;
    let opened = |path: &Path| format!("cannot open {}", path.display());
    let limits = CdrOutboxLimits {
        records_per_shard_max: config.record_buffer,
        memory_bytes: crate::memory_limit::memory_limit(),
        ..Default::default()
    };
    let outbox = CdrOutbox::open(&dir.join("outbox"), limits).with_context(|| opened(dir))?;
    // The node has yet to learn whether the cluster has a history database.
    outbox.expect_export(true);
    let store = RaftDiskStore::open(dir, identity, RaftDiskConfig::default())
        .with_context(|| opened(dir))?;
    Ok((store, outbox))
}

/// Returns a random number from the operating system.
pub fn random_u64() -> anyhow::Result<u64> {
    getrandom::u64().context("cannot get random bytes from the operating system")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advertised(config: &NodeConfig, known: Option<&str>) -> Result<String, String> {
        let known = known.map(|endpoint| ClusterMember {
            id: "n4".into(),
            endpoint: endpoint.into(),
            disk_id: 0,
        });
        resolve_addresses(config, known)
            .map(|addresses| addresses.advertise)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn node_missing_from_peers_joins_them() -> anyhow::Result<()> {
        let peers = vec!["n1=a:7000".to_owned(), "n2=b:7000".to_owned()];
        let config = NodeConfig { peers: peers.clone(), ..NodeConfig::default() };
        let second = bootstrap_or_join_config(&config, 2)?;
        assert_eq!((second.peers, second.join), (peers, vec![]));
        let third = bootstrap_or_join_config(&config, 3)?;
        assert_eq!(
            (third.peers, third.join),
            (vec![], vec!["a:7000".to_owned(), "b:7000".to_owned()])
        );
        Ok(())
    }

    #[test]
    fn wildcard_listen_address_requires_an_advertise_address() {
        let joining = |grpc: &str, advertise: &str| NodeConfig {
            join: vec!["10.0.0.1:7000".into()],
            grpc: grpc.into(),
            advertise: advertise.into(),
            ..NodeConfig::default()
        };
        for wildcard in ["0.0.0.0:7000", "[::]:7000"] {
            let refused = advertised(&joining(wildcard, ""), None)
                .expect_err("a wildcard listen address requires --advertise");
            assert!(refused.contains("--advertise") && refused.contains(wildcard), "{refused}");
            advertised(&joining("10.0.0.4:7000", wildcard), None)
                .expect_err("a wildcard --advertise address is rejected");
            assert_eq!(
                advertised(&joining(wildcard, "n4.example:7000"), None),
                Ok("n4.example:7000".into())
            );
        }
        let peers = |peers: &[&str]| NodeConfig {
            grpc: "0.0.0.0:7000".into(),
            peers: peers.iter().map(ToString::to_string).collect(),
            ..NodeConfig::default()
        };
        let bootstrap_peer = peers(&["n4=n4.example:7000", "n5=n5.example:7000"]);
        assert_eq!(
            advertised(&bootstrap_peer, Some("n4.example:7000")),
            Ok("n4.example:7000".into()),
            "the node advertises its address from --peers"
        );
        assert_eq!(
            advertised(&peers(&["n4=0.0.0.0:7000"]), Some("0.0.0.0:7000")),
            Ok("0.0.0.0:7000".into()),
            "alone"
        );
    }
}
