//! The `Webhooks` gRPC service: the status of webhooks, their delivery logs, replay and tests.

mod secrets;

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    token_scopes::Scope,
    worker_tasks::{WorkerTask, webhooks},
};
use node::{
    directory::{ConfiguredWebhook, Directory, SecretAccess},
    monotonic_clock::now_us,
    rbac,
    task_dispatcher::WorkerTaskError,
};
use node_api::{
    access_control::TenantAccessLevel,
    grpc_errors::{database_status, not_found_status, not_loaded_status},
    request_times::RequestTimes,
    tenant_scope::TenantScope,
};
use node_tasks::webhook_delivery::{WebhookTasks, secret_error, signing_key_error};
use proto::v1::{
    DeleteWebhookAuthorizationRequest, EnableWebhookReply, EnableWebhookRequest,
    ListWebhookDeliveriesRequest, ListWebhooksRequest, ReplayWebhookReply, ReplayWebhookRequest,
    SetWebhookAuthorizationRequest, SetWebhookSigningKeyRequest, TestWebhookRequest,
    WebhookAuthorization, WebhookDeliveryList, WebhookDeliveryState, WebhookList,
    WebhookReplayBatch, WebhookSigningKey, WebhookState, WebhookStatus, WebhookTask,
    WebhookTestResult, webhooks_server,
};
use tonic::{Request, Response, Status};

const PAGE_SIZE_DEFAULT: u32 = 100;
const PAGE_SIZE_MAX: u32 = 1_000;

/// The implementation of the `Webhooks` gRPC service.
pub(crate) struct WebhooksService {
    pub(crate) tasks: WebhookTasks,
    pub(crate) encryption: node::secret_encryption::SecretEncryption,
}

#[async_macros::grpc_service]
impl webhooks_server::Webhooks for WebhooksService {
    async fn list_webhooks(
        &self,
        request: Request<ListWebhooksRequest>,
    ) -> Result<Response<WebhookList>, Status> {
        let configured = self.in_scope(&request, None).await?;
        let statuses = webhooks::ListStatus(true).with_context(WebhookTask::default());
        let stored = self.tasks.dispatcher.run(statuses).await.map_err(database_status)?.webhooks;
        let mut stored: BTreeMap<_, _> = stored
            .into_iter()
            .map(|it| ((it.tenant.clone(), it.name.clone(), it.created_ms), it))
            .collect();

        let mut webhooks = Vec::new();
        for (webhook, access) in configured {
            let (tenant, name) = (&webhook.subscription.tenant, &webhook.subscription.name);
            let created_ms = webhook.subscription.created_ms;
            // The database knows a webhook only from its first event on.
            let mut status =
                stored.remove(&(tenant.clone(), name.clone(), created_ms)).unwrap_or_else(|| {
                    WebhookStatus { state: WebhookState::Active.into(), ..WebhookStatus::default() }
                });

            let secret = self.tasks.contexts.secret(
                TenantName::new(tenant),
                &webhook.document.secret,
                access,
            );
            let secret = secret.await;
            if let Some(error) = secret_error(&webhook, secret.as_deref()) {
                (status.state, status.error) = (WebhookState::Misconfigured.into(), error);
            }
            webhooks.push(WebhookStatus {
                has_signing_key: signing_key_error(&webhook, secret.as_deref()).is_none(),
                authorization_origin: webhook.authorization.map(|it| it.origin).unwrap_or_default(),
                queues: webhook.document.queues,
                tenant: webhook.subscription.tenant,
                name: webhook.subscription.name,
                url: webhook.document.url,
                events: webhook.document.events,
                created_ms,
                ..status
            });
        }
        Ok(Response::new(WebhookList { webhooks }))
    }

    async fn list_webhook_deliveries(
        &self,
        request: Request<ListWebhookDeliveriesRequest>,
    ) -> Result<Response<WebhookDeliveryList>, Status> {
        let webhook = self.find(&request, &request.get_ref().name).await?;
        let scopes = rbac::scopes_of(&request).to_vec();
        let reads_audit_log = rbac::may_read_audit_log(&request);
        let filter = validate_filter(request.into_inner())?;
        let mut list = self.run(&webhook, webhooks::ListDeliveries(filter)).await?;
        for delivery in &mut list.deliveries {
            let scope = Scope::of_event(&delivery.event);
            let has_scope = scopes.is_empty() || scope.is_some_and(|it| it.is_granted(&scopes));
            if !has_scope || (scope == Some(Scope::Audit) && !reads_audit_log) {
                delivery.body.clear();
            }
        }
        Ok(Response::new(list))
    }

    async fn replay_webhook(
        &self,
        request: Request<ReplayWebhookRequest>,
    ) -> Result<Response<ReplayWebhookReply>, Status> {
        let webhook = self.find(&request, &request.get_ref().name).await?;
        require_event_scopes(&request, &webhook)?;
        let mut request = request.into_inner();
        let times =
            RequestTimes::new(&self.tasks.shards, TenantName::new(&webhook.subscription.tenant));
        request.from_ms = times.past("from", &request.from, request.from_ms).await?;
        let has_id = !request.id.is_empty();
        if has_id == (request.failed || request.from_ms > 0) {
            return Err(Status::invalid_argument(
                "select the events to replay either with `id`, or with `failed` or `from_ms`",
            ));
        }
        let started_ms = now_us() / 1_000;
        let mut batch = WebhookReplayBatch { request: Some(request), cursor: 0, started_ms };
        let mut replayed = 0;
        loop {
            let result = self.run(&webhook, webhooks::Replay(batch.clone())).await?;
            replayed += result.count;
            if !result.has_more {
                break;
            }
            batch.cursor = result.cursor;
        }
        if has_id && replayed == 0 {
            let name = &webhook.subscription.name;
            return Err(Status::not_found(format!(
                "no delivered or failed event has this ID; run `cordctl webhook deliveries {name}`"
            )));
        }
        Ok(Response::new(ReplayWebhookReply { replayed }))
    }

    async fn set_webhook_signing_key(
        &self,
        request: Request<SetWebhookSigningKeyRequest>,
    ) -> Result<Response<WebhookSigningKey>, Status> {
        self.set_signing_key(&request).await.map(Response::new)
    }

    async fn set_webhook_authorization(
        &self,
        request: Request<SetWebhookAuthorizationRequest>,
    ) -> Result<Response<WebhookAuthorization>, Status> {
        let SetWebhookAuthorizationRequest { name, value, by } = request.get_ref();
        if value.trim().is_empty() {
            let why = "value: the header is empty; give its whole value, such as `Bearer TOKEN`";
            return Err(Status::invalid_argument(why));
        }
        let origin = self.set_authorization(&request, name, by, value.trim()).await?;
        Ok(Response::new(WebhookAuthorization { origin }))
    }

    async fn delete_webhook_authorization(
        &self,
        request: Request<DeleteWebhookAuthorizationRequest>,
    ) -> Result<Response<WebhookAuthorization>, Status> {
        let DeleteWebhookAuthorizationRequest { name, by } = request.get_ref();
        self.set_authorization(&request, name, by, "").await?;
        Ok(Response::new(WebhookAuthorization::default()))
    }

    async fn test_webhook(
        &self,
        request: Request<TestWebhookRequest>,
    ) -> Result<Response<WebhookTestResult>, Status> {
        let webhook = self.find(&request, &request.get_ref().name).await?;
        let endpoint = self.tasks.endpoint(&webhook, 0).await.map_err(|error| match error {
            WorkerTaskError::Permanent(why) => Status::failed_precondition(why),
            other => Status::unavailable(other.to_string()),
        })?;
        let result = self.run(&webhook, webhooks::Test(endpoint)).await?;

        let subscription = &webhook.subscription;
        self.tasks.record_attempt(
            TenantName::new(&subscription.tenant),
            &subscription.name,
            &result.error,
        );
        Ok(Response::new(result))
    }

    async fn enable_webhook(
        &self,
        request: Request<EnableWebhookRequest>,
    ) -> Result<Response<EnableWebhookReply>, Status> {
        let webhook = self.find(&request, &request.get_ref().name).await?;
        self.run(&webhook, webhooks::Enable(true)).await?;
        Ok(Response::new(EnableWebhookReply {}))
    }
}

impl WebhooksService {
    async fn run<T: WorkerTask<Context = WebhookTask>>(
        &self,
        webhook: &ConfiguredWebhook,
        operation: T,
    ) -> Result<T::Output, Status> {
        let context = WebhookTask { webhook: Some(webhook.subscription.clone()), operation: None };
        self.tasks.dispatcher.run(operation.with_context(context)).await.map_err(database_status)
    }

    /// Returns the one webhook with this name that the client may see.
    async fn find<T>(&self, request: &Request<T>, name: &str) -> Result<ConfiguredWebhook, Status> {
        let mut found = self.in_scope(request, Some(name.to_owned())).await?.into_iter();
        match (found.next(), found.next()) {
            (Some((webhook, _)), None) => Ok(webhook),
            (Some(_), Some(_)) => Err(Status::invalid_argument(format!(
                "several tenants have a webhook {name:?}; select one with --tenant"
            ))),
            (None, _) => Err(not_found_status("webhook", name, "webhook list")),
        }
    }

    /// Returns the webhooks that the client may see, with their secrets. `name` selects among them.
    async fn in_scope<T>(
        &self,
        request: &Request<T>,
        name: Option<String>,
    ) -> Result<Vec<(ConfiguredWebhook, SecretAccess)>, Status> {
        TenantAccessLevel::of(request).require_whole_tenant("the tenant's webhooks")?;
        let scope = TenantScope::of(request)?;
        let read = move |directory: &Directory| -> Result<_, Status> {
            scope.filter(directory.tenants().cloned().collect())?;
            let mut webhooks = directory.webhooks(scope.tenant());
            webhooks.retain(|it| name.as_ref().is_none_or(|name| it.subscription.name == *name));
            let with_secret = |webhook: ConfiguredWebhook| {
                let secret = directory.secret(
                    TenantName::new(&webhook.subscription.tenant),
                    &webhook.document.secret,
                );
                (webhook, secret)
            };
            Ok(webhooks.into_iter().map(with_secret).collect())
        };
        self.tasks
            .shards
            .queries()
            .read_local_directory(read)
            .await
            .ok_or_else(not_loaded_status)?
    }
}

/// Requires that the client may read every event that a webhook sends.
fn require_event_scopes<T>(
    request: &Request<T>,
    webhook: &ConfiguredWebhook,
) -> Result<(), Status> {
    let events = webhook.document.events.iter();
    let needed: Vec<Scope> = events.filter_map(|event| Scope::of_event(event)).collect();
    if needed.contains(&Scope::Audit) && !rbac::may_read_audit_log(request) {
        return Err(Status::permission_denied(
            "only an admin may act on a webhook that receives the audit log",
        ));
    }
    rbac::require_scopes(rbac::scopes_of(request), &needed, "act on the events of this webhook")
}

/// Checks a request for deliveries, and gives its fields the form that the database expects.
fn validate_filter(
    mut filter: ListWebhookDeliveriesRequest,
) -> Result<ListWebhookDeliveriesRequest, Status> {
    if WebhookDeliveryState::try_from(filter.state).is_err() {
        return Err(Status::invalid_argument("`state` is not a known delivery state"));
    }
    if !filter.call_id.is_empty() {
        let call = u64::from_str_radix(&filter.call_id, 16)
            .map_err(|_| Status::invalid_argument("a call ID must be up to 16 hex digits"))?;
        filter.call_id = format!("{call:016x}");
    }
    if !filter.page_token.is_empty() && filter.page_token.parse::<i64>().is_err() {
        return Err(Status::invalid_argument(
            "`page_token` is invalid; use the `next_page_token` of the previous page",
        ));
    }
    filter.page_size = match filter.page_size {
        0 => PAGE_SIZE_DEFAULT,
        size => size.min(PAGE_SIZE_MAX),
    };
    Ok(filter)
}
