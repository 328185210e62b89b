//! Queries the whole cluster: each tenant through its leader, and each node directly. It also
//! submits commands to tenants.

use std::{collections::BTreeMap, time::Duration};

use api_types::TenantName;
use futures::future::join_all;
use node::{
    acd_proto_conversion, config_distributor,
    directory::Directory,
    gateway_spools::set_spool_sizes,
    grpc_metadata::call_with_timeout,
    refused_calls::{REPORTS_BYTES_MAX, merge_reports},
    shard_router::ShardRouter,
    sip_trace_relay::query_all_nodes,
};
use proto::v1::{
    AgentInfo, CallDetail, DescribeRequest, DirectoryDocuments, GatewayInfo, GatewaySipTrace,
    GetAgentRequest, GetCallRequest, GetDocumentsRequest, ListGatewaysRequest, NodeDescription,
    RefusedCall, RowsRequest, ShardInfo, SipTraceRequest, TenantRow, command, directory_entry,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery, query_client::QueryClient,
};
use tonic::Status;

use crate::{
    grpc_errors::{not_found_status, rejection_status},
    tenant_scope::{TenantScope, with_tenant_name},
};

/// Timeout for reaching a shard's leader.
pub const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for another node's answer to a `Describe` (status) request. A node that does not answer
/// in time counts as down.
const DESCRIBE_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum number of tenants that are queried concurrently for one request.
const CONCURRENT_TENANTS_MAX: usize = 32;

/// Sends queries and commands from this node to all tenants and nodes of the cluster.
#[derive(Clone)]
pub struct ClusterQuerier {
    /// Reaches the leader of any shard.
    pub shards: ShardRouter,
}

impl ClusterQuerier {
    /// Returns the tenants in `scope`. It asks the leader of the cluster directory (shard 0), so
    /// that a newly created tenant is not missed.
    pub async fn tenants(&self, scope: &TenantScope) -> Result<Vec<TenantRow>, Status> {
        scope.filter(self.directory_rows().await?.tenants)
    }

    /// Returns the tenants in `scope`. Only their names and numbers can be relied on, because other
    /// fields may be stale.
    ///
    /// If the scope is a single tenant, this node's own replica is tried first. That saves a
    /// request to the leader of shard 0.
    async fn tenant_ids(&self, scope: &TenantScope) -> Result<Vec<TenantRow>, Status> {
        if let Some(name) = scope.tenant().map(TenantName::into_owned) {
            let read = move |directory: &Directory| {
                directory.tenants().find(|row| row.tenant_name() == name.as_ref()).cloned()
            };
            if let Some(row) = self.shards.queries().read_local_directory(read).await.flatten() {
                return Ok(vec![row]);
            }
        }
        self.tenants(scope).await
    }

    /// Reads the cluster directory (the tenant list and version numbers) from the leader of shard
    /// 0, without the configuration documents.
    pub async fn directory_rows(&self) -> Result<DirectoryDocuments, Status> {
        match self.query(0, PeerQuery::Rows(RowsRequest {})).await? {
            PeerQueryResult::Documents(rows) => Ok(rows),
            // The leader runs an older release that cannot return the tenant list on its own, so
            // fetch it together with the configuration documents.
            _ => self.documents(GetDocumentsRequest::default()).await,
        }
    }

    /// Returns the names of a tenant's deleted users, as this node's replica has them.
    pub async fn deleted_agents(&self, tenant: api_types::TenantName<&str>) -> Vec<String> {
        let tenant = tenant.wire_name().to_owned();
        let read = move |directory: &node::directory::Directory| {
            directory.former_users().of_tenant(&tenant).map(|user| user.name.clone()).collect()
        };
        self.shards.queries().read_local_directory(read).await.unwrap_or_default()
    }

    /// Reads the cluster directory and the requested configuration documents from the leader of
    /// shard 0. A leader that runs an earlier release ignores the filter and returns all documents.
    pub async fn documents(
        &self,
        filter: GetDocumentsRequest,
    ) -> Result<DirectoryDocuments, Status> {
        config_distributor::fetch_directory(&self.shards, filter, LEADER_TIMEOUT).await?.ok_or_else(|| {
            Status::internal("internal error: the configuration request received an unexpected type of response")
        })
    }

    /// Sends the same query to every tenant in the scope.
    pub async fn query_all(
        &self,
        scope: &TenantScope,
        query_kind: PeerQuery,
    ) -> Result<Vec<PeerQueryResult>, Status> {
        self.query_each(&self.tenants(scope).await?, query_kind).await
    }

    /// Sends the same query to each of these tenants, and returns the replies in the same order.
    pub async fn query_each(
        &self,
        tenants: &[TenantRow],
        query_kind: PeerQuery,
    ) -> Result<Vec<PeerQueryResult>, Status> {
        let mut all = Vec::new();
        for rows in tenants.chunks(CONCURRENT_TENANTS_MAX) {
            let replies =
                join_all(rows.iter().map(|row| self.query(row.number, query_kind.clone()))).await;
            for (row, reply) in rows.iter().zip(replies) {
                all.push(with_tenant_name(row, reply?));
            }
        }
        self.add_display_names(&mut all).await;
        Ok(all)
    }

    /// Searches the tenants in `scope` for the object that a query names, such as an agent or call.
    /// Returns the number and reply of the lowest-numbered tenant that has it.
    pub async fn find(
        &self,
        scope: &TenantScope,
        query_kind: PeerQuery,
    ) -> Result<Option<(u32, PeerQueryResult)>, Status> {
        for rows in self.tenant_ids(scope).await?.chunks(CONCURRENT_TENANTS_MAX) {
            let replies =
                join_all(rows.iter().map(|row| self.query(row.number, query_kind.clone()))).await;
            for (row, reply) in rows.iter().zip(replies) {
                match reply? {
                    PeerQueryResult::Nothing(_) => {}
                    found => {
                        let mut found = with_tenant_name(row, found);
                        self.add_display_names(std::slice::from_mut(&mut found)).await;
                        return Ok(Some((row.number, found)));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Sends a query to the leader of one tenant.
    pub async fn query(
        &self,
        shard: u32,
        query_kind: PeerQuery,
    ) -> Result<PeerQueryResult, Status> {
        let reply = self.shards.query(shard, query_kind, LEADER_TIMEOUT).await?;
        reply.ok_or_else(|| Status::internal("the shard leader returned an empty response"))
    }

    /// Returns the status that each node reports about itself, or `None` for a node that does not
    /// respond.
    pub async fn describe_all(&self) -> Vec<(u64, Option<NodeDescription>)> {
        self.describe_each(DescribeRequest::default()).await
    }

    /// Returns the rejected calls of all tenants, newest first.
    pub async fn refused_calls(&self) -> Vec<RefusedCall> {
        let descriptions = self
            .describe_each(DescribeRequest { refusals: true, ..DescribeRequest::default() })
            .await;
        merge_reports(
            descriptions.into_iter().filter_map(|(_, node)| node).flat_map(|node| node.refusals),
        )
    }

    pub(crate) async fn describe_each(
        &self,
        request: DescribeRequest,
    ) -> Vec<(u64, Option<NodeDescription>)> {
        let descriptions = self.shards.members().all().into_iter().map(|(number, member)| {
            let mut query = QueryClient::new(self.shards.channels().channel(&member.endpoint))
                .max_decoding_message_size(REPORTS_BYTES_MAX);
            async move {
                (number, call_with_timeout(DESCRIBE_TIMEOUT, query.describe(request)).await.ok())
            }
        });
        join_all(descriptions).await
    }

    /// Collects the SIP traces of a call from all gateways, by asking each node to query the
    /// gateways connected to it.
    pub async fn sip_traces(&self, request: SipTraceRequest) -> Vec<GatewaySipTrace> {
        let replies = query_all_nodes(self.shards.members(), self.shards.channels(), request).await;
        let mut gateways: BTreeMap<String, GatewaySipTrace> = BTreeMap::new();
        for trace in replies.into_iter().flat_map(|(_, reply)| reply.gateways) {
            // Keep one SIP trace per gateway, preferring one without an error. A gateway that has
            // just switched nodes may be reported by both nodes.
            if gateways.get(&trace.gateway).is_none_or(|known| !known.fault.is_empty()) {
                gateways.insert(trace.gateway.clone(), trace);
            }
        }
        gateways.into_values().collect()
    }

    /// Submits a command to a tenant and waits until it is applied. A command that needs a newer
    /// cluster version is rejected.
    pub async fn submit(&self, shard: u32, kind: command::Kind) -> Result<(), Status> {
        let since = kind.since().max(api_types::required_version(kind.inner()).0);
        if since > 0 && self.directory_rows().await?.rules < since {
            let name = kind.field().replace('_', " ");
            return Err(Status::failed_precondition(format!(
                "the command \"{name}\" requires cluster version {since}; upgrade every node, then run `cordctl \
                 upgrade finish`"
            )));
        }
        self.shards
            .submit(shard, kind, LEADER_TIMEOUT)
            .await?
            .map_err(|rejection| rejection_status(&rejection))
    }

    /// Commits an entry to the directory's log.
    pub async fn commit(&self, entry: directory_entry::Kind) -> Result<(), Status> {
        let outcome = self.shards.propose(entry, LEADER_TIMEOUT).await?;
        outcome.map_err(|rejection| rejection_status(&rejection))
    }

    /// Returns an agent and the number of its tenant.
    pub async fn agent(
        &self,
        scope: &TenantScope,
        name: String,
    ) -> Result<(u32, AgentInfo), Status> {
        match self.find(scope, PeerQuery::Agent(GetAgentRequest { name: name.clone() })).await? {
            Some((shard, PeerQueryResult::Agent(agent))) => Ok((shard, agent)),
            _ => Err(not_found_status("agent", &name, "agent list")),
        }
    }

    /// Replaces a login name, such as an e-mail address, with the name of the agent who has it. An
    /// agent's name takes precedence, and an unknown name is returned unchanged.
    pub async fn resolve_login_name(&self, scope: &TenantScope, name: String) -> String {
        let Some(documents) = self.shards.queries().document_store().await else { return name };
        let tenant = scope.tenant_or_default().wire_name();
        if name.is_empty() || documents.find("Agent", tenant, &name).is_some() {
            return name;
        }
        documents.agent_by_login_name(tenant, &name).map_or(name, str::to_owned)
    }

    /// Returns a call and the number of its tenant.
    pub async fn call(
        &self,
        scope: &TenantScope,
        request: GetCallRequest,
    ) -> Result<(u32, CallDetail), Status> {
        let request = validate_call_id(request)?;
        match self.find(scope, PeerQuery::Call(request.clone())).await? {
            Some((shard, PeerQueryResult::Call(call))) => Ok((shard, call)),
            _ => Err(not_found_status("call", &request.call, "call list")),
        }
    }

    /// Returns the records of a call, oldest first.
    pub async fn call_records(
        &self,
        tenant: u32,
        call: &str,
    ) -> Result<Vec<proto::v1::Record>, Status> {
        let query = PeerQuery::Explain(GetCallRequest { call: call.to_owned() });
        Ok(match self.query(tenant, query).await? {
            PeerQueryResult::Explain(explanation) => explanation.records,
            _ => Vec::new(),
        })
    }

    /// Returns the gateways of all tenants.
    pub async fn gateways(&self) -> Result<Vec<GatewayInfo>, Status> {
        self.gateways_of(&self.directory_rows().await?.tenants).await
    }

    /// Returns the gateways of all tenants, with the size of their recording spools.
    pub async fn gateways_with_spools(&self) -> Result<Vec<GatewayInfo>, Status> {
        let request = DescribeRequest { spools: true, ..DescribeRequest::default() };
        let (gateways, descriptions) = tokio::join!(self.gateways(), self.describe_each(request));
        let nodes = descriptions.into_iter().filter_map(|(_, node)| node);
        let reports: Vec<_> = nodes.flat_map(|node| node.spools).collect();

        let mut gateways = gateways?;
        set_spool_sizes(&mut gateways, &reports);
        Ok(gateways)
    }

    /// Returns the gateways of these tenants, with each gateway's legs and calls summed across
    /// them.
    pub(crate) async fn gateways_of(
        &self,
        tenants: &[TenantRow],
    ) -> Result<Vec<GatewayInfo>, Status> {
        let mut gateways: BTreeMap<String, GatewayInfo> = BTreeMap::new();
        for reply in self.query_each(tenants, PeerQuery::Gateways(ListGatewaysRequest {})).await? {
            let PeerQueryResult::Gateways(list) = reply else { continue };
            for reported in list.gateways {
                match gateways.get_mut(&reported.id) {
                    Some(known) => {
                        known.legs += reported.legs;
                        known.up |= reported.up;
                        known.calls += reported.calls;
                        known.calls_kept += reported.calls_kept;
                        known.draining |= reported.draining;
                        known.overloaded |= reported.overloaded;
                        known.fault = known.fault.max(reported.fault);
                    }
                    None => drop(gateways.insert(reported.id.clone(), reported)),
                }
            }
        }
        Ok(gateways.into_values().collect())
    }
}

/// Returns the request if its call ID is well-formed.
pub fn validate_call_id(request: GetCallRequest) -> Result<GetCallRequest, Status> {
    if acd_proto_conversion::id_from_hex(&request.call).is_none() {
        return Err(Status::invalid_argument(
            "invalid call ID: expected 16 hexadecimal digits, as shown by `cordctl call list`",
        ));
    }
    Ok(request)
}

/// Merges the shard states that the nodes report into one status per shard.
pub(crate) fn merge_shard_info(nodes: impl Iterator<Item = NodeDescription>) -> Vec<ShardInfo> {
    let mut shards: BTreeMap<u32, ShardInfo> = BTreeMap::new();
    for reported in nodes.flat_map(|description| description.shards) {
        match shards.get_mut(&reported.id) {
            // If nodes disagree about a shard, prefer the report with the later Raft term and,
            // within a term, one that names a leader.
            Some(known)
                if (known.term, !known.leader.is_empty())
                    >= (reported.term, !reported.leader.is_empty()) =>
            {
                known.committed = known.committed.max(reported.committed);
                known.applied = known.applied.max(reported.applied);
                known.config_version = known.config_version.max(reported.config_version);
            }
            _ => drop(shards.insert(reported.id, reported)),
        }
    }
    shards.into_values().collect()
}
