//! The `Scim` gRPC service, which answers an identity provider's requests on the directory's leader.
//! The `scim` crate implements the protocol.

mod user_checks;

use std::{collections::BTreeSet, sync::Arc};

use api_types::TenantName;
use auth::Authenticator;
use cluster_version::Feature;
use config::{ConfigChangePlan, DocumentStore};
use node::{
    directory::Directory, monotonic_clock::now_ms, rbac::requester_name,
    shard_router::ELECTION_WAIT,
};
use node_api::{
    audit_layer::AuditOutcome,
    feature_gates::{VersionedFeature, require_cluster_feature},
    tenant_scope::TenantScope,
};
use node_api_config::{
    config_change::{ConfigChangeOptions, CurrentConfig},
    config_edit_permissions::ConfigEditPermissions,
    config_manager::ConfigManager,
};
use proto::v1::{ScimRequest, ScimResponse, scim_client::ScimClient, scim_server};
use tokio::sync::{Semaphore, oneshot};
use tonic::{Request, Response, Status, transport::Channel};

use self::user_checks::{CheckedUsers, UserCheck};

const FEATURE: VersionedFeature = VersionedFeature("SCIM", Feature::Scim);
/// The maximum number of reads that a node computes at once. A filter without an index reads all users.
const CONCURRENT_READS_MAX: usize = 2;
/// How often a change is planned at most. Each plan but the last is followed by a [`UserCheck`].
const PLANS_MAX: usize = 16;

/// The implementation of the `Scim` gRPC service.
pub(crate) struct ScimService {
    config: ConfigManager,
    authenticator: Authenticator,
    reads: Arc<Semaphore>,
}

#[async_macros::grpc_service]
impl scim_server::Scim for ScimService {
    async fn read_scim(
        &self,
        request: Request<ScimRequest>,
    ) -> Result<Response<ScimResponse>, Status> {
        if !scim::is_read(request.get_ref()) {
            return Err(Status::invalid_argument("this request makes a change; call WriteScim"));
        }
        Box::pin(self.run_at_leader(request)).await
    }

    async fn write_scim(
        &self,
        request: Request<ScimRequest>,
    ) -> Result<Response<ScimResponse>, Status> {
        let mut response = Box::pin(self.run_at_leader(request)).await?;
        let outcome = AuditOutcome(response.get_ref().audit_outcome.clone());
        response.extensions_mut().insert(outcome);
        Ok(response)
    }
}

impl ScimService {
    pub(crate) fn new(config: ConfigManager, authenticator: Authenticator) -> Self {
        Self { config, authenticator, reads: Arc::new(Semaphore::new(CONCURRENT_READS_MAX)) }
    }

    /// Reads go to the leader too, because a client looks a user up right after it has created them.
    async fn run_at_leader(
        &self,
        mut request: Request<ScimRequest>,
    ) -> Result<Response<ScimResponse>, Status> {
        let shards = &self.config.querier.shards;
        // A leader of the previous release would not know the service.
        require_cluster_feature(shards, FEATURE).await?;
        let tenant = TenantScope::tenant_of(&request)?;
        let by = requester_name(&request, &request.get_ref().by);
        request.get_mut().by = by;

        let local = |request: ScimRequest| async move {
            let response = if scim::is_read(&request) {
                self.read(tenant, request).await
            } else {
                Box::pin(self.write(tenant, request)).await
            };
            response.map(Response::new)
        };
        let remote = |channel: Channel, request: Request<ScimRequest>| async move {
            let mut leader = ScimClient::new(channel).max_decoding_message_size(usize::MAX);
            if scim::is_read(request.get_ref()) {
                leader.read_scim(request).await
            } else {
                leader.write_scim(request).await
            }
        };
        shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn read(&self, tenant: TenantName, request: ScimRequest) -> Result<ScimResponse, Status> {
        let permit = Arc::clone(&self.reads).acquire_owned().await;
        let documents = |directory: &Directory| Arc::clone(directory.document_store());
        let store = self.config.querier.shards.queries().read_directory_as_leader(documents).await;
        let store = store
            .map_err(|_| Status::unavailable("a leader election is in progress; try again"))?;
        let work = tokio::task::spawn_blocking(move || {
            let (response, _) =
                respond(&store, tenant.as_ref(), &request, 0, &BTreeSet::new(), false);
            drop(permit);
            response
        });
        work.await.map_err(|_| unexpected_failure())
    }

    async fn write(
        &self,
        tenant: TenantName,
        request: ScimRequest,
    ) -> Result<ScimResponse, Status> {
        // Every plan gets the same random bits, so that it chooses the name that has been checked.
        let mut random = [0; 16];
        getrandom::fill(&mut random)
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        let random = u128::from_be_bytes(random);

        let request = Arc::new(request);
        let mut checked = CheckedUsers::default();
        for _ in 0..PLANS_MAX {
            match self
                .try_write(tenant.clone(), Arc::clone(&request), random, checked.clone())
                .await?
            {
                Ok(response) => return Ok(response),
                Err(check) => self.check_user(&tenant, check, &mut checked).await?,
            }
        }
        Err(Status::unavailable("other requests keep changing the same users; try again"))
    }

    /// Plans and commits a change, or returns the check that must come first.
    async fn try_write(
        &self,
        tenant: TenantName,
        request: Arc<ScimRequest>,
        random: u128,
        checked: CheckedUsers,
    ) -> Result<Result<ScimResponse, UserCheck>, Status> {
        let options = ConfigChangeOptions {
            by: request.by.clone(),
            editor: ConfigEditPermissions::of_identity_provider(tenant.as_ref()),
            is_provisioning: true,
            ..ConfigChangeOptions::default()
        };

        let (sender, response) = oneshot::channel();
        let plan = move |current: &CurrentConfig| {
            let (response, plan) = respond(
                &current.documents,
                tenant.as_ref(),
                &request,
                random,
                &checked.former_agents,
                Feature::UserIdentities.is_enabled(current.cluster_version),
            );
            if let Some(check) = checked.missing_check(&current.documents, &plan) {
                drop(sender.send(Err(check)));
                return Ok(ConfigChangePlan::default());
            }
            drop(sender.send(Ok(response)));
            Ok(plan)
        };
        let reply = Box::pin(self.config.change_as_leader(options, plan)).await?;
        match reply.errors.first() {
            Some(error) => Err(Status::failed_precondition(config::format_error(error))),
            None => response.await.map_err(|_| unexpected_failure()),
        }
    }
}

fn respond(
    store: &DocumentStore,
    tenant: TenantName<&str>,
    request: &ScimRequest,
    random: u128,
    former_agents: &BTreeSet<String>,
    stores_refusals: bool,
) -> (ScimResponse, ConfigChangePlan) {
    // A client with a certificate can name any tenant.
    if !tenant.is_default() && store.find("Tenant", "", tenant.display_name()).is_none() {
        let response = scim::error_response(404, "there is no such tenant");
        return (response, ConfigChangePlan::default());
    }
    scim::respond(
        scim::Environment {
            store,
            tenant: tenant.wire_name(),
            now_ms: now_ms(),
            random,
            former_agents,
            stores_refusals,
        },
        request,
    )
}

fn unexpected_failure() -> Status {
    Status::internal("the request failed unexpectedly; see the node's log for the cause")
}
