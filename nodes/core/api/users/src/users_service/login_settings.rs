//! Implements the access review, and the methods with which an admin sets up SSO or repairs a login.

use api_types::TenantName;
use auth::SecretSlot;
use cluster_version::Feature;
use mtls::AccessRole;
use node::{monotonic_clock::now_ms, rbac::requester_name, shard_router::ELECTION_WAIT};
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::{VersionedFeature, require_cluster_feature},
    tenant_scope::TenantScope,
};
use proto::v1::{
    AccessEntry, AccessKind, AccessList, GetDocumentsRequest, ListAccessRequest, Provider,
    ResetTotpRequest, SetSecret, SetSsoSecretRequest, SetTotpSeed, SsoBinding, SsoSecretSet,
    SsoTestResult, UnlinkSsoRequest, directory_entry::Kind, document,
};
use tokio::task::spawn_blocking;
use tonic::{Request, Status};

use super::UsersService;
use crate::desk_service::login_passwords::{caller_role, password_rejection_status};

impl UsersService {
    pub(super) async fn review_access(
        &self,
        request: Request<ListAccessRequest>,
    ) -> Result<AccessList, Status> {
        self.require_identities("the access review").await?;
        let tenant = TenantScope::tenant_of(&request)?;
        let users = self.authenticator.current()?;
        let entries =
            spawn_blocking(move || users.access_review(tenant.wire_name(), now_ms())).await;
        let mut entries =
            entries.map_err(|_| Status::unavailable("the node is stopping; try another node"))?;

        let access = TenantAccessLevel::of(&request);
        if !access.units().is_empty() {
            let has_rights_here =
                |it: &AccessEntry| it.role_units.iter().any(|unit| access.units().contains(unit));
            entries.retain(|it| {
                has_rights_here(it)
                    || it.kind() == AccessKind::User && access.may_read("Agent", &it.name)
            });
        }
        Ok(AccessList { entries })
    }

    pub(super) async fn remove_totp_seed(
        &self,
        request: Request<ResetTotpRequest>,
    ) -> Result<(), Status> {
        self.require_identities("an authenticator app").await?;
        let by_operator = caller_role(&request) == AccessRole::Operator;
        let agent = request.get_ref().name.clone();
        let tenant = self.desk.managed_user(&request, &agent).await?.tenant;
        let reset = SetTotpSeed { tenant, agent, by_operator, ..SetTotpSeed::default() };
        let outcome = self.shards().propose(Kind::SetTotpSeed(reset), ELECTION_WAIT).await?;
        outcome.map_err(|rejection| password_rejection_status(&rejection))
    }

    pub(super) async fn store_sso_secret(
        &self,
        request: Request<SetSsoSecretRequest>,
    ) -> Result<SsoSecretSet, Status> {
        let feature = VersionedFeature("a per-tenant secret", Feature::TenantSecrets);
        require_cluster_feature(self.shards(), feature).await?;
        let tenant = TenantScope::tenant_of(&request)?;
        let by = requester_name(&request, "");
        let name = self.current_provider(&tenant).await?.secret;
        if name.is_empty() {
            return Err(Status::failed_precondition(
                "first give the secret a name in the SSO settings, in `sso.secret`",
            ));
        }

        let tenant = tenant.wire_name().to_owned();
        let slot = SecretSlot::Secret { tenant: &tenant, name: &name };
        let text = request.into_inner().secret.trim().to_owned();
        let value = Some(self.config.encryption.protect(slot, text).await?);
        self.config
            .querier
            .commit(Kind::SetSecret(SetSecret {
                name: name.clone(),
                value,
                by,
                tenant,
                by_admin: true,
            }))
            .await?;
        Ok(SsoSecretSet { name })
    }

    pub(super) async fn try_provider(&self, tenant: TenantName) -> Result<SsoTestResult, Status> {
        let provider = self.current_provider(&tenant).await?;
        // No browser follows the link, so its return address does not matter.
        let begun = self.desk.begin_sso(tenant.as_ref(), &provider, "https://localhost/").await?;
        let url = begun
            .map_err(|error| {
                Status::failed_precondition(format!("cannot use the SSO provider: {error}"))
            })?
            .url;
        Ok(SsoTestResult {
            authorization_endpoint: url.split('?').next().unwrap_or_default().to_owned(),
        })
    }

    pub(super) async fn remove_sso_bindings(
        &self,
        request: Request<UnlinkSsoRequest>,
    ) -> Result<(), Status> {
        let UnlinkSsoRequest { name, all } = request.get_ref().clone();
        match (all, name.is_empty()) {
            (false, false) => self.desk.unlink_sso(&TenantScope::of(&request)?, name).await,
            (true, true) => {
                self.require_identities("unlinking all SSO accounts").await?;
                let tenant = TenantScope::tenant_of(&request)?.wire_name().to_owned();
                self.config
                    .querier
                    .commit(Kind::BindSso(SsoBinding { tenant, ..SsoBinding::default() }))
                    .await
            }
            _ => Err(Status::invalid_argument("set either name or all")),
        }
    }

    /// Asks the leader, because the client may have saved the settings a moment ago.
    async fn current_provider(&self, tenant: &TenantName) -> Result<Provider, Status> {
        let filter = GetDocumentsRequest { kind: "Centre".into(), name: String::new() };
        let mut documents = self.config.querier.documents(filter).await?.documents.into_iter();
        let provider = documents.find_map(|document| match document.kind {
            Some(document::Kind::Centre(centre)) if document.tenant == tenant.wire_name() => {
                centre.log_in
            }
            _ => None,
        });
        provider.ok_or_else(|| {
            Status::failed_precondition("SSO is not configured; save its settings first")
        })
    }

    async fn require_identities(&self, what: &'static str) -> Result<(), Status> {
        require_cluster_feature(self.shards(), VersionedFeature(what, Feature::UserIdentities))
            .await
    }
}
