//! The `Sms` gRPC service: sends and lists text messages, and receives providers' callbacks.

mod provider_callbacks;
mod twilio_signature;

use std::sync::Arc;

use api_types::{
    TenantName,
    sms::{count_segments, normalise_number, placeholders, recipient_problem, render},
    worker_tasks::{WorkerTask, sms},
};
use auth::AuthenticatedUser;
use cluster_version::Feature;
use node::{directory::Directory, idempotent_attempt, monotonic_clock::now_us};
use node_api::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    feature_gates::{VersionedFeature, require_feature},
    grpc_errors::{database_status, not_found_status, not_loaded_status},
    tenant_scope::TenantScope,
};
use node_api_history::history_service::visibility;
use node_tasks::sms_delivery::{SmsTasks, SmsTenant};
use proto::v1::{
    GetCallRequest, GetSmsRequest, ListSmsProvidersRequest, ListSmsRequest,
    ListSmsTemplatesRequest, ReviewSmsRequest, RevokePermits, SendSmsRequest, SmsCallbackReply,
    SmsCallbackRequest, SmsEnqueue, SmsInbound, SmsMessage, SmsMessageList, SmsProviderList,
    SmsProviderStatus, SmsReview, SmsTask, SmsTemplate, SmsTemplateInfo, SmsTemplateList,
    sms_operation::Kind as Operation, sms_server,
};
use tokio::task::spawn_blocking;
use tonic::{Code, Request, Response, Status};

use crate::campaigns_service::revoke_permits;

const STATES: [&str; 10] = [
    "queued",
    "sending",
    "sent",
    "delivered",
    "undelivered",
    "failed",
    "blocked",
    "unknown",
    "received",
    "opt-out",
];

const REVIEW_LIST: VersionedFeature = VersionedFeature("the review list", Feature::SmsOptOuts);

/// The implementation of the `Sms` gRPC service.
pub(crate) struct SmsService {
    pub(crate) tasks: SmsTasks,
}

#[async_macros::grpc_service]
impl sms_server::Sms for SmsService {
    async fn send_sms(
        &self,
        request: Request<SendSmsRequest>,
    ) -> Result<Response<SmsMessage>, Status> {
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let template = &request.get_ref().template;
        let access = TenantAccessLevel::of(&request);
        if !access.may_send("SmsTemplate", template) {
            return Err(not_found_status("SMS template", template, "get sms-templates"));
        }
        // The message would appear in the history of the call's unit.
        if request.get_ref().call_id != 0 && !matches!(access, TenantAccessLevel::All) {
            let call = GetCallRequest { call: format!("{:016x}", request.get_ref().call_id) };
            let querier = ClusterQuerier { shards: self.tasks.shards.clone() };
            if let Ok((_, call)) = Box::pin(querier.call(&TenantScope::of(&request)?, call)).await {
                let queue = call.info.as_ref().map_or("", |info| &info.queue);
                if !access.units().is_empty() || !access.may_send("Queue", queue) {
                    access.require_call(&call)?;
                }
            }
        }

        let sent_by = user_name(&request);
        let request = request.into_inner();
        let message = SmsMessage { sent_by, ..compose(&tenant, &request)? };
        let purpose = match request.purpose {
            0 => tenant.template(&request.template).map_or(0, |template| template.purpose),
            purpose => {
                let feature = VersionedFeature("`purpose`", Feature::ContactPurposes);
                require_feature(tenant.cluster_version, feature).map(|()| purpose)?
            }
        };
        if request.dry_run {
            return Ok(Response::new(message));
        }
        // The outbox and the journal recognise a repeated message by its ID.
        let id = idempotent_attempt::stable_id().map_or_else(random_id, Ok)?;
        let message = Some(SmsMessage { id, ..message });
        let enqueue = SmsEnqueue { message, idempotency_key: request.idempotency_key, purpose };
        let sending = Box::pin(self.run(&tenant, sms::Enqueue(enqueue)));
        idempotent_attempt::repeatable(sending).await.map(Response::new)
    }

    async fn list_sms(
        &self,
        request: Request<ListSmsRequest>,
    ) -> Result<Response<SmsMessageList>, Status> {
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let access = TenantAccessLevel::of(&request);
        let mut filter = request.into_inner();
        filter.number = normalise_number(&filter.number, tenant.country.as_ref());
        // A search for one agent's messages among all others would read the whole table.
        if filter.number.is_empty() && filter.call_id == 0 {
            access.require_whole_tenant("all text messages; give a number or a call ID")?;
        }
        check_choice("direction", &filter.direction, &["outbound", "inbound"])?;
        check_choice("state", &filter.state, &STATES)?;
        check_choice("review", &filter.review, &["pending", "opted-out", "dismissed"])?;
        if !filter.review.is_empty() {
            require_feature(tenant.cluster_version, REVIEW_LIST)?;
        }
        self.messages(&tenant, &access, sms::List(filter)).await.map(Response::new)
    }

    async fn get_sms(
        &self,
        request: Request<GetSmsRequest>,
    ) -> Result<Response<SmsMessage>, Status> {
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let (access, id) = (TenantAccessLevel::of(&request), request.get_ref().id);
        let found = self.messages(&tenant, &access, sms::Get(id)).await?.messages.pop();
        found.map(Response::new).ok_or_else(|| message_not_found(id))
    }

    async fn review_sms(
        &self,
        request: Request<ReviewSmsRequest>,
    ) -> Result<Response<SmsMessage>, Status> {
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        TenantAccessLevel::of(&request).require_whole_tenant("the review list")?;
        require_feature(tenant.cluster_version, REVIEW_LIST)?;
        let user = user_name(&request);
        let ReviewSmsRequest { id, decision } = request.into_inner();
        let is_opt_out = match decision.as_str() {
            "opt-out" => true,
            "dismiss" => false,
            _ => return Err(Status::invalid_argument("`decision` must be opt-out or dismiss")),
        };

        let review = SmsReview { id, is_opt_out, user, providers: tenant.providers() };
        let found = self.run(&tenant, sms::Review(review)).await?.messages.pop();
        let message = found.ok_or_else(|| message_not_found(id))?;

        if is_opt_out {
            let shards = self.tasks.shards.clone();
            let numbers = vec![message.number.clone()];
            let revocation = RevokePermits { numbers, campaign: String::new() };
            revoke_permits(&ClusterQuerier { shards }, tenant.number, revocation).await?;
        }
        Ok(Response::new(message))
    }

    async fn list_sms_templates(
        &self,
        request: Request<ListSmsTemplatesRequest>,
    ) -> Result<Response<SmsTemplateList>, Status> {
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let info = |(template, title): (&SmsTemplate, &str)| SmsTemplateInfo {
            name: template.name.clone(),
            title: title.to_owned(),
            text: template.text.clone(),
            placeholders: placeholders(&template.text).unwrap_or_default(),
        };
        let access = TenantAccessLevel::of(&request);
        let templates =
            tenant.templates().filter(|(it, _)| access.may_send("SmsTemplate", &it.name));
        let templates = templates.map(info).collect();
        Ok(Response::new(SmsTemplateList { templates }))
    }

    async fn list_sms_providers(
        &self,
        request: Request<ListSmsProvidersRequest>,
    ) -> Result<Response<SmsProviderList>, Status> {
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let stored = self.run(&tenant, sms::ListProviders(true)).await?;
        let mut providers = Vec::new();
        for provider in tenant.providers() {
            let known = stored.providers.iter().find(|it| it.name == provider.name).cloned();
            let new = SmsProviderStatus { state: "connecting".into(), ..Default::default() };
            let protocol = if provider.smpp.is_some() { "smpp" } else { "http" }.to_owned();
            providers.push(SmsProviderStatus {
                name: provider.name,
                protocol,
                ..known.unwrap_or(new)
            });
        }
        providers.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(Response::new(SmsProviderList { providers }))
    }

    async fn receive_sms_callback(
        &self,
        request: Request<SmsCallbackRequest>,
    ) -> Result<Response<SmsCallbackReply>, Status> {
        let request = request.into_inner();
        // One error covers every cause, so that it does not reveal which tenants exist.
        let refused = || {
            Status::unauthenticated("the tenant, the provider, the key or the signature is wrong")
        };
        let tenant =
            match self.tenant(TenantScope::for_tenant(TenantName::new(&request.tenant))).await {
                Err(status) if status.code() == Code::NotFound => return Err(refused()),
                result => result?,
            };
        let provider = tenant.providers().into_iter().find(|it| it.name == request.provider);
        let provider = provider.ok_or_else(refused)?;
        let settings = provider.http.as_ref().and_then(|http| http.callback.clone());
        let settings = settings.ok_or_else(refused)?;
        let key = self.tasks.secret(&tenant, &settings.secret).await.ok_or_else(refused)?;
        let fields =
            provider_callbacks::authenticate(request, &settings, &key).ok_or_else(refused)?;

        // Matching the phrases of a long reply must not hold up the shards on this thread.
        let country = tenant.country.clone();
        let operation = spawn_blocking(move || {
            provider_callbacks::interpret(provider, &settings, country.as_ref(), &fields)
        });
        match operation.await.map_err(|_| Status::unavailable("the node is stopping"))?? {
            Some(Operation::Inbound(reply)) => {
                let reply =
                    SmsInbound { id: random_id()?, received_at_ms: now_us() / 1_000, ..reply };
                Box::pin(self.tasks.receive(&tenant, reply)).await.map_err(database_status)?;
            }
            Some(Operation::Receipt(receipt)) => {
                let storing = self.tasks.receive_receipt(&tenant, random_id()?, receipt);
                Box::pin(storing).await.map_err(database_status)?;
            }
            _ => {}
        }
        Ok(Response::new(SmsCallbackReply {}))
    }
}

impl SmsService {
    /// Returns the tenant in scope, or `main` if the client named none.
    async fn tenant(&self, scope: TenantScope) -> Result<SmsTenant, Status> {
        let scope = TenantScope::for_tenant(scope.tenant_or_default());
        let read = move |directory: &Directory| -> Result<_, Status> {
            let rows = scope.filter(directory.tenants().cloned().collect())?;
            Ok(rows.first().map(|row| SmsTenant::of(directory, row)))
        };
        let tenant = self.tasks.shards.queries().read_local_directory(read).await.transpose()?;
        tenant.flatten().ok_or_else(not_loaded_status)
    }

    async fn run<T: WorkerTask<Context = SmsTask>>(
        &self,
        tenant: &SmsTenant,
        operation: T,
    ) -> Result<T::Output, Status> {
        self.tasks.run(tenant, operation, None).await.map_err(database_status)
    }

    /// Runs a search among the messages that the user may see.
    async fn messages(
        &self,
        tenant: &SmsTenant,
        access: &TenantAccessLevel,
        search: impl WorkerTask<Context = SmsTask, Output = SmsMessageList>,
    ) -> Result<SmsMessageList, Status> {
        let visibility = visibility(self.tasks.shards.queries(), access).await;
        self.tasks.run(tenant, search, visibility).await.map_err(database_status)
    }
}

/// Checks a request and builds its message. No error quotes the number or the text, because errors
/// are written to the audit log.
fn compose(tenant: &SmsTenant, request: &SendSmsRequest) -> Result<SmsMessage, Status> {
    let number = match &tenant.country {
        Some(country) => country.to_e164(&request.to).unwrap_or_default(),
        None => api_types::number_key(&request.to),
    };
    if let Some(problem) = recipient_problem(&number) {
        return Err(Status::invalid_argument(problem));
    }
    let text = match (request.text.as_str(), request.template.as_str()) {
        (text, "") => text.to_owned(),
        ("", name) => {
            let missing = || not_found_status("SMS template", name, "get sms-templates");
            let template = tenant.template(name).ok_or_else(missing)?;
            let value = |name: &str| {
                request.variables.iter().find(|it| it.name == name).map(|it| it.value.clone())
            };
            render(&template.text, value).map_err(Status::invalid_argument)?
        }
        _ => return Err(Status::invalid_argument("give either a text or a template, not both")),
    };
    let segments = count_segments(&text).map_err(Status::invalid_argument)?;
    let mut providers = tenant.providers().into_iter();
    let provider = match request.provider.as_str() {
        "" => providers.next().ok_or_else(|| {
            Status::failed_precondition("the tenant has no SMS provider; apply an SmsProvider")
        })?,
        name => providers
            .find(|provider| provider.name == name)
            .ok_or_else(|| not_found_status("SMS provider", name, "sms providers"))?,
    };
    tenant.check_sender(&provider).map_err(Status::failed_precondition)?;
    Ok(SmsMessage {
        direction: "outbound".to_owned(),
        number,
        local_number: provider.sender,
        text,
        segments,
        provider: provider.name,
        template: request.template.clone(),
        call_id: request.call_id,
        ..SmsMessage::default()
    })
}

fn user_name<T>(request: &Request<T>) -> String {
    let user = request.extensions().get::<Arc<AuthenticatedUser>>();
    user.map(|user| user.name.clone()).unwrap_or_default()
}

fn random_id() -> Result<u64, Status> {
    let id = getrandom::u64().map_err(|_| Status::internal("cannot create a random ID"))?;
    Ok(id.max(1))
}

fn message_not_found(id: u64) -> Status {
    not_found_status("text message", &format!("{id:016x}"), "sms list")
}

fn check_choice(field: &str, value: &str, allowed: &[&str]) -> Result<(), Status> {
    if value.is_empty() || allowed.contains(&value) {
        return Ok(());
    }
    Err(Status::invalid_argument(format!("`{field}` must be one of {}", allowed.join(", "))))
}
