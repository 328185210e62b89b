//! Answers queries from this node's own replicas, without contacting other nodes. Reads are
//! linearizable if this node is the shard's leader.
//!
//! Despite its name, the `shard` field of a query holds a tenant number. The value 0 selects the
//! cluster directory.

mod alert_queries;
mod audio_sync_status;
mod campaign_queries;
mod conversation_queries;
mod ended_calls;
mod erasure_queries;
mod explain_query;
mod live_update_stream;
mod stats_query;

use api_types::TenantName;
use api_types::erasure::PersonNumber;
use audio_sync_status::AudioSyncStatus;
pub use campaign_queries::TenantDialDemand;
use ended_calls::ended_call_info;
use history::{RecordChunk, RecordStore, source_shard, statistics_shard};
pub(crate) use live_update_stream::DeskUpdateStream;
pub use stats_query::StatsQueryError;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Instant,
};

use config::{ConfigKey, DocumentKind, DocumentScope};
use proto::v1::{
    AgentList, CallDetail, CallList, CallRecord, CampaignStatusList, ChannelFilter,
    DirectoryDocuments, Document, DocumentKeys, GatewayList, GetDocumentsRequest,
    HistoryExportStatus, NodeDescription, NodeInfo, NotLeader, NothingFound, PeerQueryReply,
    PeerQueryRequest, Progress, QueueInfo, QueueList, Record, ReplicaInfo, ReplicaQuarantine,
    ScheduleList, ShardInfo, Totals, VoicemailList, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery, record,
};
use tokio::sync::{oneshot, watch};

use crate::{
    acd_proto_conversion,
    actor::{LinearizableRead, ReadLocalReplicas},
    cluster_members::{ClusterMembers, node_id},
    core::ShardCore,
    directory::Directory,
    monotonic_clock::now_us,
    node_vitals::NodeVitals,
    resource_limits::{self, ResourceLimit},
    shard_actor_map::ShardActorMap,
    state_machine::ShardStateMachine,
};

/// Identifies one start of a node process, so that other nodes can distinguish it from earlier
/// starts.
#[derive(Debug, Clone, Default)]
pub struct NodeBootInfo {
    /// The ID of the node's disk.
    pub disk_id: u64,
    /// The number of times that a node has started with this disk.
    pub boot_count: u64,
    /// A random ID of this process.
    pub process: u64,
    /// The state of the machine's disk and clock.
    pub vitals: NodeVitals,
}

/// Runs queries against this node's replicas and its stored CDRs and events. Cloning is cheap.
#[derive(Clone)]
pub struct LocalReplicaQueries {
    owners: ShardActorMap,
    records: RecordStore,
    agent_totals: Arc<history::AgentTotalsCache>,
    page_queries: Arc<fair_share::FairSemaphore>,
    members: ClusterMembers,
    own_node: u64,
    boot: NodeBootInfo,
    started: Instant,
    audio: AudioSyncStatus,
    history_status: watch::Sender<Option<HistoryExportStatus>>,
    /// The release version of this binary.
    version: Arc<str>,
}

/// A read whose result has no static type, so that all reads share the code that passes them to an
/// actor and back.
type UntypedRead = Box<dyn FnOnce(&ShardCore) -> UntypedResult + Send>;
type UntypedResult = Box<dyn std::any::Any + Send>;

fn restore_type<T: 'static>(result: UntypedResult) -> T {
    *result.downcast().expect("the result is that of the caller's own read")
}

impl LocalReplicaQueries {
    /// Creates the object that answers queries from this node's shard replicas and stored CDRs.
    /// `own_node` is this node's number.
    #[must_use]
    pub fn new(
        owners: ShardActorMap,
        records: RecordStore,
        members: ClusterMembers,
        own_node: u64,
        boot: NodeBootInfo,
    ) -> Self {
        let version = telemetry::release().into();
        Self {
            owners,
            agent_totals: Arc::default(),
            page_queries: Arc::new(fair_share::FairSemaphore::new(
                "page_statistics",
                stats_query::PAGE_QUERIES,
            )),
            records,
            members,
            own_node,
            boot,
            started: Instant::now(),
            audio: AudioSyncStatus::default(),
            history_status: watch::Sender::default(),
            version,
        }
    }

    /// Returns the state of this node's disk and clock.
    pub(crate) const fn vitals(&self) -> &NodeVitals {
        &self.boot.vitals
    }

    /// Returns the record of which shard replicas on this node have all of their audio files.
    pub(crate) const fn audio(&self) -> &AudioSyncStatus {
        &self.audio
    }

    /// Performs a linearizable read of the cluster directory (shard 0), if this node is its leader.
    ///
    /// # Errors
    /// Returns a leader hint if this node is not the leader.
    pub async fn read_directory_as_leader<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Directory) -> T + Send + 'static,
    ) -> Result<T, NotLeader> {
        let result = self.read_as_leader(0, move |core| Some(read(core.machine(0)?.directory()?)));
        result.await?.ok_or_else(NotLeader::default)
    }

    /// Reads this node's replica of the cluster directory (shard 0), which may be stale.
    pub async fn read_local_directory<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Directory) -> T + Send + 'static,
    ) -> Option<T> {
        self.read_local(0, move |core| Some(read(core.machine(0)?.directory()?))).await.flatten()
    }

    /// Returns the configuration in this node's replica of the directory, which may be stale.
    pub async fn document_store(&self) -> Option<Arc<config::DocumentStore>> {
        self.read_local_directory(|directory| Arc::clone(directory.document_store())).await
    }

    /// Sets the state of the export to the history database, which `describe` reports.
    pub fn set_history_status(&self, status: Option<HistoryExportStatus>) {
        self.history_status.send_replace(status);
    }

    /// Returns why records cannot be written to the history database, or an empty string.
    pub(crate) fn history_export_error(&self) -> String {
        self.history_status.borrow().as_ref().map(|it| it.error.clone()).unwrap_or_default()
    }

    /// Returns the Raft status of each local replica by shard, or `None` if the node is overloaded.
    pub async fn replica_statuses(&self) -> Option<BTreeMap<u32, cluster::RaftGroupStatus>> {
        let statuses = self.read_all_cores(|core| {
            let shards = core.host().shards();
            shards.filter_map(|shard| Some((shard, core.host().status(shard)?))).collect::<Vec<_>>()
        });
        Some(statuses.await?.into_iter().flatten().collect())
    }

    /// Returns a shard's Raft term as known to this node.
    pub async fn term_of(&self, shard: u32) -> u64 {
        let term =
            self.read_local(shard, move |core| core.host().status(shard).map(|status| status.term));
        term.await.flatten().unwrap_or_default()
    }

    /// Reads the state of the shard's actor on this node, which may be stale.
    pub async fn read_local<T: Send + 'static>(
        &self,
        shard: u32,
        read: impl FnOnce(&ShardCore) -> T + Send + 'static,
    ) -> Option<T> {
        let read: UntypedRead = Box::new(move |core| Box::new(read(core)));
        self.read_local_untyped(shard, read).await.map(restore_type)
    }

    async fn read_local_untyped(&self, shard: u32, read: UntypedRead) -> Option<UntypedResult> {
        let (answer, receiver) = oneshot::channel();
        // Send the read to the shard actor with `try_send`, so that frequent reads cannot overfill
        // its mailbox. If the requester has stopped waiting, the result is dropped.
        let read = ReadLocalReplicas { at: Box::new(move |core| drop(answer.send(read(core)))) };
        if self.owners.of(shard)?.try_send(read).is_err() {
            resource_limits::reached(ResourceLimit::Mailbox);
            return None;
        }
        receiver.await.ok()
    }

    /// Returns this node's ID, such as `n1`.
    #[must_use]
    pub fn own_id(&self) -> String {
        node_id(self.own_node)
    }

    /// Returns the number of cluster members, including nodes that are down.
    pub(crate) fn member_count(&self) -> usize {
        self.members.numbers().len()
    }

    /// Answers a query with a linearizable read.
    ///
    /// # Errors
    ///
    /// Returns a leader hint if this node is not the leader.
    pub async fn answer(&self, request: PeerQueryRequest) -> Result<PeerQueryReply, NotLeader> {
        let tenant = request.shard;
        let Some(about) = request.about else { return Ok(reply(not_found())) };
        let now_ms = now_us() / 1_000;
        if tenant == 0 {
            let answer = self.read_as_leader(0, move |core| {
                core.machine(0)
                    .and_then(ShardStateMachine::directory)
                    .map(|directory| query_directory(directory, &about))
            });
            return answer.await?.map(reply).ok_or_else(NotLeader::default);
        }
        match &about {
            PeerQuery::Explain(explain) => {
                let Some(call) = acd_proto_conversion::id_from_hex(&explain.call) else {
                    return Ok(reply(not_found()));
                };
                Ok(reply(Box::pin(self.explain(tenant, call, now_ms)).await?))
            }
            PeerQuery::Call(params) => {
                let Some(call) = acd_proto_conversion::id_from_hex(&params.call) else {
                    return Ok(reply(not_found()));
                };
                match self.live_call(tenant, call, now_ms).await? {
                    (Some(detail), _) => Ok(reply(PeerQueryResult::Call(detail))),
                    (None, name) => {
                        Ok(reply(ended_call(&self.call_records(tenant, name, call).await?)))
                    }
                }
            }
            PeerQuery::Calls(list) if list.ended => Ok(reply(PeerQueryResult::Calls(
                self.list_ended_calls(tenant, list.clone()).await?,
            ))),
            _ => {
                self.read_tenant_as_leader(tenant, move |shard, _| {
                    reply(query_tenant(shard, about, now_ms))
                })
                .await
            }
        }
    }

    /// Returns the details of a call, or `None` if it is not in progress. Also returns the tenant's
    /// name, which is needed to find the call's CDRs and events.
    async fn live_call(
        &self,
        tenant: u32,
        call: u64,
        now_ms: u64,
    ) -> Result<(Option<CallDetail>, TenantName), NotLeader> {
        self.read_tenant_as_leader(tenant, move |shard, name| {
            (shard.view_at(now_ms).call(call), name.into_owned())
        })
        .await
    }

    /// Runs `read` on a tenant's state and name, as a linearizable read. Fails if this node does
    /// not lead the tenant's shard.
    async fn read_tenant_as_leader<T: Send + 'static>(
        &self,
        tenant: u32,
        read: impl FnOnce(&acd::Tenant, TenantName<&str>) -> T + Send + 'static,
    ) -> Result<T, NotLeader> {
        let hosting_shard =
            self.owners.placement().shard_of(tenant).ok_or_else(NotLeader::default)?;
        let result = self.read_as_leader(hosting_shard, move |core| {
            let tenants = core.tenants(hosting_shard)?;
            Some(read(tenants.active(tenant)?, tenants.name(tenant)))
        });
        // If the tenant is not active on this shard, it may have just moved to another one. Return
        // `NotLeader`, so that the requester looks for the tenant's leader again.
        result.await?.ok_or_else(NotLeader::default)
    }

    /// Runs `read` on the state of every shard actor of this node. Returns `None` unless all actors
    /// answer, so that a partial result is never mistaken for a complete one.
    async fn read_all_cores<T: Send + 'static>(
        &self,
        read: impl Fn(&ShardCore) -> T + Clone + Send + 'static,
    ) -> Option<Vec<T>> {
        let mut result = Vec::new();
        for owner in self.owners.all() {
            let (answer, receiver) = oneshot::channel();
            let read = read.clone();
            if owner
                .try_send(ReadLocalReplicas {
                    at: Box::new(move |core| drop(answer.send(read(core)))),
                })
                .is_err()
            {
                resource_limits::reached(ResourceLimit::Mailbox);
                return None;
            }
            result.push(receiver.await.ok()?);
        }
        Some(result)
    }

    /// Returns the local shards that host or once hosted the tenant.
    async fn shards_of(&self, tenant: u32) -> Result<Vec<u32>, NotLeader> {
        let shards = self.read_all_cores(move |core| {
            let knows =
                |&shard: &u32| core.tenants(shard).is_some_and(|tenants| tenants.knows(tenant));
            core.host().shards().filter(knows).collect::<Vec<_>>()
        });
        Ok(shards.await.ok_or_else(NotLeader::default)?.concat())
    }

    /// Performs a linearizable read of the state of the shard's actor, if this node leads the
    /// shard.
    ///
    /// # Errors
    /// Returns a leader hint if this node is not the leader.
    pub async fn read_as_leader<T: Send + 'static>(
        &self,
        shard: u32,
        read: impl FnOnce(&ShardCore) -> T + Send + 'static,
    ) -> Result<T, NotLeader> {
        let read: UntypedRead = Box::new(move |core| Box::new(read(core)));
        self.read_as_leader_untyped(shard, read).await.map(restore_type)
    }

    async fn read_as_leader_untyped(
        &self,
        shard: u32,
        read: UntypedRead,
    ) -> Result<UntypedResult, NotLeader> {
        let owner = self.owners.of(shard).ok_or_else(NotLeader::default)?;
        let (answer, receiver) = oneshot::channel();
        let callback =
            Box::new(move |core: Result<&ShardCore, NotLeader>| drop(answer.send(core.map(read))));
        owner.try_send(LinearizableRead { shard, callback }).map_err(|_| NotLeader::default())?;
        receiver.await.unwrap_or_else(|_| Err(NotLeader::default()))
    }

    /// Reads a chunk of a shard's CDRs and events, so that another node can copy them. Only records
    /// from Raft entries that this node has applied are included.
    ///
    /// Returns `None` if this node has no records of the shard or cannot read them.
    pub(crate) async fn read_record_chunk(
        &self,
        shard: u32,
        after: u64,
        until: u64,
    ) -> Option<RecordChunk> {
        let of = source_shard(shard);
        let applied = self
            .read_local(of, move |core| core.host().status(of).map(|status| status.applied))
            .await;
        let records = self.records.clone();
        // Disk reads must not block an async thread.
        let read = tokio::task::spawn_blocking(move || match applied.flatten() {
            Some(applied) => records.read_chunk(shard, after, until.min(applied)).map(Some),
            None => records.read_chunk_of_removed_shard(shard, after, until),
        });
        match read.await.ok()? {
            Ok(chunk) => chunk,
            Err(error) => {
                tracing::error!(%error, "cannot read call records from disk");
                None
            }
        }
    }

    /// Returns the number of gaps in this node's stored CDRs and events that other nodes may be
    /// able to fill.
    pub(crate) fn record_gaps(&self) -> usize {
        let shards = self.owners.shards();
        let of = shards.iter().flat_map(|shard| [*shard, statistics_shard(*shard)]);
        of.flat_map(|records| self.records.gaps(records)).filter(|gap| !gap.pruned).count()
    }

    async fn call_records(
        &self,
        tenant: u32,
        name: TenantName,
        call: u64,
    ) -> Result<Vec<Record>, NotLeader> {
        let records = self.records.clone();
        let shards = self.shards_of(tenant).await?;
        // Disk reads must not block an async thread.
        let read = tokio::task::spawn_blocking(move || {
            let mut found = Vec::new();
            for shard in shards {
                found.extend(records.call_records(shard, name.wire_name(), call)?);
            }
            // Sort by time, because a call's records are spread over two shards if its tenant moved
            // during the call.
            found.sort_by_key(|record| record.at_ms);
            Ok::<_, cluster::RaftStoreError>(found)
        });
        match read.await {
            Ok(Ok(records)) => Ok(records),
            Ok(Err(error)) => {
                tracing::error!(%error, "cannot read call records from disk");
                Ok(Vec::new())
            }
            Err(_) => Ok(Vec::new()),
        }
    }

    /// Returns the status of this node and its shard replicas. If the node is overloaded or
    /// stopping, it returns `None` instead of a partial list, because an omitted replica would be
    /// treated as lost.
    pub async fn describe(&self) -> Option<NodeDescription> {
        let members = self.members.clone();
        let local = self.read_all_cores(move |core| {
            let local = core.host().shards().filter_map(|shard| {
                let status = core.host().status(shard)?;
                let info = shard_info(&members, shard, &status, core.machine(shard)?);
                Some((info, replica_info(shard, status)))
            });
            (local.collect::<Vec<_>>(), quarantines(core))
        });
        let (local, quarantines): (Vec<_>, Vec<_>) = local.await?.into_iter().unzip();
        let (mut shards, mut replicas): (Vec<_>, Vec<_>) = local.into_iter().flatten().unzip();
        replicas.iter_mut().for_each(|replica| {
            replica.audio_pending = self.audio.is_pending(self.own_node, replica)
        });
        shards.sort_by_key(|shard| shard.id);
        let own_id = self.own_id();
        let info = NodeInfo {
            grpc: self.members.get(self.own_node).map(|member| member.endpoint).unwrap_or_default(),
            up: true,
            leads: u32::try_from(shards.iter().filter(|shard| shard.leader == own_id).count())
                .unwrap_or(u32::MAX),
            replicas: u32::try_from(shards.len()).unwrap_or(u32::MAX),
            version: self.version.to_string(),
            uptime_ms: u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX),
            id: own_id,
        };
        let NodeBootInfo { disk_id, boot_count, process, vitals } = &self.boot;
        Some(NodeDescription {
            info: Some(info),
            shards,
            replicas,
            flush_us: vitals.mean_flush_us(),
            disk_stalled_ms: vitals.disk_stall().map_or(0, |stall| stall.as_millis() as u64),
            clock: Some(vitals.clock()),
            lacks_file_descriptors: vitals.lacks_file_descriptors(),
            seal: *disk_id,
            rules_max: acd::LATEST_VERSION,
            life: *boot_count,
            process: *process,
            refusals: Vec::new(),
            spools: Vec::new(),
            history: self.history_status.borrow().clone(),
            quarantines: quarantines.concat(),
        })
    }

    /// Returns the audio file names of all voicemails of the tenants on this node, or `None` if the
    /// node is overloaded.
    pub async fn voicemail_audio_names(&self) -> Option<BTreeSet<String>> {
        let file_names = self.read_all_cores(|core| {
            let tenants: Vec<_> =
                core.host().shards().filter_map(|shard| core.tenants(shard)).collect();
            let active = tenants
                .iter()
                .flat_map(|local| local.active_tenants().filter_map(|tenant| local.active(tenant)));
            active
                .flat_map(|tenant| tenant.voicemail_audio_files().map(str::to_owned))
                .collect::<Vec<_>>()
        });
        Some(file_names.await?.into_iter().flatten().collect())
    }

    /// Returns the SIP addresses of the gateways that serve a tenant, or `None` if this node does
    /// not host the tenant.
    pub async fn gateways_of(&self, tenant: u32) -> Option<Vec<String>> {
        let local = self.read_all_cores(move |core| {
            let mut hosts = core.host().shards().filter_map(|shard| core.tenants(shard));
            hosts.find_map(|tenants| tenants.active(tenant).map(acd::Tenant::gateway_addresses))
        });
        local.await?.into_iter().flatten().next()
    }

    /// Returns a summary of each tenant on this node's replicas, or `None` if the node is
    /// overloaded. The data may be stale.
    ///
    /// Each summary lists at most `queues_max` queues for calls and as many others, each in name order.
    pub async fn local_tenants(&self, queues_max: usize) -> Option<Vec<TenantSummary>> {
        let now_ms = now_us() / 1_000;
        let tenants = self.read_all_cores(move |core| {
            let local =
                core.host().shards().filter_map(|shard| Some((shard, core.tenants(shard)?)));
            let all = local.flat_map(|(shard, tenants)| {
                tenants.active_tenants().filter_map(move |tenant| {
                    let state = tenants.active(tenant)?;
                    let queues = state.view_at(now_ms).queues().into_iter();
                    let (calls, text): (Vec<_>, Vec<_>) =
                        queues.partition(|queue| ChannelFilter::Voice.selects(queue.channel()));
                    let limited = |queues: Vec<QueueInfo>| queues.into_iter().take(queues_max);
                    Some(TenantSummary {
                        shard,
                        tenant,
                        name: tenants.name(tenant).into_owned(),
                        totals: state.totals(),
                        queues: limited(calls).chain(limited(text)).collect(),
                    })
                })
            });
            all.collect::<Vec<_>>()
        });
        Some(tenants.await?.into_iter().flatten().collect())
    }
}

/// A summary of a tenant, taken from a replica on this node.
#[derive(Debug, Clone)]
pub struct TenantSummary {
    /// The shard that hosts the tenant.
    pub shard: u32,
    /// The tenant number.
    pub tenant: u32,
    /// The tenant's name.
    pub name: TenantName,
    /// The tenant's call and agent totals.
    pub totals: Totals,
    /// The tenant's queues.
    pub queues: Vec<QueueInfo>,
}

/// Returns the tenants that one actor's replicas have quarantined.
fn quarantines(core: &ShardCore) -> Vec<ReplicaQuarantine> {
    let shards = core.host().shards().filter_map(|shard| Some((shard, core.tenants(shard)?)));
    let quarantined = shards.flat_map(|(shard, tenants)| {
        tenants.active_tenants().filter_map(move |tenant| {
            let quarantine = Some(tenants.quarantine(tenant)?.clone());
            let name = tenants.name(tenant).display_name().to_owned();
            Some(ReplicaQuarantine { shard, tenant, name, quarantine })
        })
    });
    quarantined.collect()
}

fn replica_info(shard: u32, status: cluster::RaftGroupStatus) -> ReplicaInfo {
    let progress = |peer: cluster::FollowerProgress| Progress {
        node: peer.node,
        matched: peer.matched,
        active: peer.active && !peer.snapshot,
    };
    ReplicaInfo {
        shard,
        leads: status.established,
        term: status.term,
        voters: status.voters,
        voters_outgoing: status.voters_outgoing,
        learners: status.learners,
        last: status.last,
        progress: status.progress.into_iter().map(progress).collect(),
        asleep: status.quiesced,
        audio_pending: false,
    }
}

fn shard_info(
    members: &ClusterMembers,
    shard: u32,
    status: &cluster::RaftGroupStatus,
    machine: &ShardStateMachine,
) -> ShardInfo {
    ShardInfo {
        id: shard,
        leader: status
            .leader
            .and_then(|leader| members.get(leader))
            .map(|member| member.id)
            .unwrap_or_default(),
        replicas: status.voters.iter().map(|&number| node_id(number)).collect(),
        term: status.term,
        committed: status.committed,
        applied: status.applied,
        role: if machine.directory().is_some() { "directory" } else { "tenant" }.into(),
        config_version: match machine {
            ShardStateMachine::Directory(directory) => directory.state().version(),
            ShardStateMachine::Tenants(tenants) => {
                let active = tenants.active_tenants().filter_map(|tenant| tenants.active(tenant));
                active.map(acd::Tenant::config_version).max().unwrap_or(0)
            }
        },
    }
}

/// Returns whether a configuration document matches the request's kind and name filters.
pub fn matches_filter(document: &Document, params: &GetDocumentsRequest) -> bool {
    let GetDocumentsRequest { kind, name } = params;
    (kind.is_empty() && name.is_empty())
        || DocumentKind::of(document).is_some_and(|(known, document_name)| {
            (kind.is_empty() || kind.eq_ignore_ascii_case(known.name))
                && (name.is_empty() || name == document_name)
        })
}

/// Returns the documents that match the request's filters. It scans only the kind that is asked for,
/// and looks a single agent or number up directly.
fn find_documents(directory: &Directory, params: &GetDocumentsRequest) -> Vec<Document> {
    let is_match = |document: &&Document| matches_filter(document, params);
    let store = directory.document_store();
    match DocumentKind::from_name(&params.kind) {
        Some(kind) if kind.scope != DocumentScope::Tenant && !params.name.is_empty() => {
            let found = store.get(&ConfigKey::new(kind, "", params.name.clone()));
            found.into_iter().map(|document| Document::clone(document)).collect()
        }
        Some(kind) => store.of_kind(kind).map(|it| &**it).filter(is_match).cloned().collect(),
        None => directory.documents().filter(is_match).cloned().collect(),
    }
}

fn query_directory(directory: &Directory, about: &PeerQuery) -> PeerQueryResult {
    let documents = match about {
        PeerQuery::Documents(params) => find_documents(directory, params),
        PeerQuery::Rows(_) => Vec::new(),
        PeerQuery::Audit(params) => return PeerQueryResult::Audit(directory.audit_list(params)),
        PeerQuery::Journal(read) => return PeerQueryResult::Journal(directory.read_journal(read)),
        _ => return not_found(),
    };
    let identity = directory.identity();
    PeerQueryResult::Documents(DirectoryDocuments {
        version: directory.version(),
        cluster: identity.map(|identity| identity.cluster.clone()).unwrap_or_default(),
        shards: identity.map(|identity| identity.shards.clone()).unwrap_or_default(),
        documents,
        rules: directory.cluster_version(),
        nodes: directory.nodes().cloned().collect(),
        shard_rows: directory.shard_rows().cloned().collect(),
        tenants: directory.tenants().cloned().collect(),
        changes: directory.view_version() - directory.version(),
    })
}

fn query_tenant(tenant: &acd::Tenant, about: PeerQuery, now_ms: u64) -> PeerQueryResult {
    let result = tenant.view_at(now_ms);
    match about {
        PeerQuery::Queues(params) => {
            let mut queues = result.queues();
            queues.retain(|queue| params.channel().selects(queue.channel()));
            PeerQueryResult::Queues(QueueList { queues })
        }
        PeerQuery::SomeQueues(params) => {
            let number = |number: u32| usize::try_from(number).unwrap_or(usize::MAX);
            PeerQueryResult::Queues(QueueList {
                queues: result.queue_page(number(params.first), number(params.count)),
            })
        }
        PeerQuery::Queue(params) => {
            result.queue(&params.name, params.limit).map_or_else(not_found, PeerQueryResult::Queue)
        }
        PeerQuery::Agents(params) => {
            PeerQueryResult::Agents(AgentList { agents: result.agents(&params.queue) })
        }
        PeerQuery::Agent(params) => {
            result.agent(&params.name).map_or_else(not_found, PeerQueryResult::Agent)
        }
        PeerQuery::Calls(params) => {
            PeerQueryResult::Calls(CallList { calls: result.calls(&params), ..CallList::default() })
        }
        PeerQuery::Gateways(_) => {
            PeerQueryResult::Gateways(GatewayList { gateways: result.gateways() })
        }
        PeerQuery::Schedules(params) => PeerQueryResult::Schedules(ScheduleList {
            schedules: result.schedules(&params.name, params.at_ms),
        }),
        PeerQuery::Alerts(_) => {
            PeerQueryResult::Alerts(proto::v1::AlertList { alerts: result.alerts() })
        }
        PeerQuery::LiveRecordings(query) => {
            PeerQueryResult::LiveRecordings(result.live_recordings(&query))
        }
        PeerQuery::Conversations(query) => {
            PeerQueryResult::Conversations(result.conversations(&query))
        }
        PeerQuery::InboxStatus(inbox) => {
            result.inbox_status(&inbox).map_or_else(not_found, PeerQueryResult::InboxStatus)
        }
        PeerQuery::Messages(params) => PeerQueryResult::Messages(VoicemailList {
            messages: tenant.list_voicemails(params.message),
        }),
        PeerQuery::CallerData(search) => {
            PeerQueryResult::CallerData(tenant.caller_data(&PersonNumber::new(&search)))
        }
        PeerQuery::Campaigns(_) => PeerQueryResult::Campaigns(CampaignStatusList {
            campaigns: tenant.campaign_status(now_ms),
        }),
        PeerQuery::DialOrders(revocation) => {
            PeerQueryResult::DialOrdersValidMs(tenant.dial_orders_valid_ms(&revocation, now_ms))
        }
        PeerQuery::Keys(_) => PeerQueryResult::Keys(DocumentKeys { keys: tenant.document_keys() }),
        PeerQuery::Totals(params) if params.versions_only => {
            PeerQueryResult::Totals(tenant.versions())
        }
        PeerQuery::Totals(_) => PeerQueryResult::Totals(tenant.totals()),
        PeerQuery::Call(_)
        | PeerQuery::Explain(_)
        | PeerQuery::Documents(_)
        | PeerQuery::Rows(_)
        | PeerQuery::Audit(_)
        | PeerQuery::Journal(_) => not_found(),
    }
}

fn ended_call(records: &[Record]) -> PeerQueryResult {
    call_record(records).map_or_else(not_found, |call| {
        PeerQueryResult::Call(CallDetail {
            info: Some(ended_call_info(call)),
            record: Some(call.clone()),
            ..CallDetail::default()
        })
    })
}

fn call_record(records: &[Record]) -> Option<&CallRecord> {
    records.iter().rev().find_map(|record| match &record.kind {
        Some(record::Kind::Call(call)) => Some(call),
        _ => None,
    })
}

const fn not_found() -> PeerQueryResult {
    PeerQueryResult::Nothing(NothingFound {})
}

const fn reply(about: PeerQueryResult) -> PeerQueryReply {
    PeerQueryReply { about: Some(about) }
}
