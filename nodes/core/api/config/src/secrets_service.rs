//! The `Secrets` gRPC service, which stores credentials for HTTP lookups and SSO. No response ever
//! contains a secret's value.

use std::time::Duration;

use auth::SecretSlot;
use cluster_version::Feature;
use node::{
    directory::{Directory, add_destinations},
    grpc_metadata::forwarded_not_leader_status,
    rbac::{is_admin, requester_name},
    secret_encryption::SecretEncryption,
    shard_router::{ELECTION_WAIT, ShardRouter},
};
use node_api::{
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::rejection_status,
    tenant_scope::TenantScope,
};
use proto::v1::{
    ListSecretsKeysRequest, ListSecretsRequest, RemoveSecretRequest, SecretInfo, SecretList,
    SecretRemoved, SecretSet, SecretsKeyList, SetSecret, SetSecretRequest, directory_entry::Kind,
    secrets_client::SecretsClient, secrets_server,
};
use tonic::{Request, Response, Status};

/// Timeout for committing a secret to the replicated cluster directory (shard 0).
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The implementation of the `Secrets` gRPC service.
#[derive(Clone)]
pub(crate) struct SecretsService {
    pub(crate) shards: ShardRouter,
    pub(crate) encryption: SecretEncryption,
}

#[async_macros::grpc_service]
impl secrets_server::Secrets for SecretsService {
    async fn set(&self, request: Request<SetSecretRequest>) -> Result<Response<SecretSet>, Status> {
        let by = requester_name(&request, &request.get_ref().by);
        let by_admin = is_admin(&request);
        let tenant = TenantScope::tenant_of(&request)?.wire_name().to_owned();
        let SetSecretRequest { name, value, .. } = request.into_inner();
        let value =
            value.ok_or_else(|| Status::invalid_argument("the secret's value is missing"))?;
        let slot = SecretSlot::Secret { tenant: &tenant, name: &name };
        let value = Some(self.encryption.protect(slot, value.text).await?);
        self.change(SetSecret { name, value, by, tenant, by_admin }).await?;
        Ok(Response::new(SecretSet {}))
    }

    async fn remove(
        &self,
        request: Request<RemoveSecretRequest>,
    ) -> Result<Response<SecretRemoved>, Status> {
        let by = requester_name(&request, &request.get_ref().by);
        let by_admin = is_admin(&request);
        let tenant = TenantScope::tenant_of(&request)?.wire_name().to_owned();
        let name = request.into_inner().name;
        self.change(SetSecret { name, value: None, by, tenant, by_admin }).await?;
        Ok(Response::new(SecretRemoved {}))
    }

    async fn list_keys(
        &self,
        _: Request<ListSecretsKeysRequest>,
    ) -> Result<Response<SecretsKeyList>, Status> {
        Ok(Response::new(SecretsKeyList { key_ids: self.encryption.keys.ids() }))
    }

    async fn list(
        &self,
        request: Request<ListSecretsRequest>,
    ) -> Result<Response<SecretList>, Status> {
        let scope = TenantScope::of(&request)?;
        let local = |_| async {
            let listed = self
                .shards
                .queries()
                .read_directory_as_leader(move |directory| list_secrets(directory, &scope))
                .await;
            listed.map(Response::new).map_err(|leader| forwarded_not_leader_status(&leader))
        };
        let remote =
            |channel, request| async move { SecretsClient::new(channel).list(request).await };
        self.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }
}

impl SecretsService {
    async fn change(&self, set: SetSecret) -> Result<(), Status> {
        if !set.tenant.is_empty() {
            // Reject a secret for a specific tenant unless the cluster version supports per-tenant
            // secrets. At older versions, it would overwrite a secret that all tenants share.
            let feature = VersionedFeature("a per-tenant secret", Feature::TenantSecrets);
            require_cluster_feature(&self.shards, feature).await?;
        }
        let outcome = self.shards.propose(Kind::SetSecret(set), COMMIT_TIMEOUT).await?;
        outcome.map_err(|rejection| rejection_status(&rejection))
    }
}

fn list_secrets(directory: &Directory, scope: &TenantScope) -> SecretList {
    let mut destinations = directory.former_secret_destinations().clone();
    config::documents_with_secrets(directory.document_store())
        .for_each(|document| add_destinations(&mut destinations, document));
    let info = directory.secrets(scope.tenant()).map(|row| SecretInfo {
        name: row.name.clone(),
        at_ms: row.at_ms,
        by: row.by.clone(),
        tenant: row.tenant.clone(),
        inherited: row.inherited,
        key_id: row.value.as_ref().map(|value| value.key_id.clone()).unwrap_or_default(),
        destinations: destinations
            .remove(&(row.tenant.clone(), row.name.clone()))
            .into_iter()
            .flatten()
            .collect(),
    });
    SecretList { secrets: info.collect() }
}
