//! The `Campaigns` gRPC service, which manages outbound campaigns and the do-not-call list.
//!
//! The node decides which campaigns a user may see, and a worker validates the data and runs the
//! SQL. A change that forbids calls is acknowledged only after the tenant's shard has also revoked
//! the permits that were issued before it, and its dial orders have expired (ADR 0082).

mod campaign_request;

use api_types::worker_tasks::campaigns;
use cluster_version::Feature;
use node::{monotonic_clock::now_us, shard_router::ShardRouter, task_dispatcher::TaskDispatcher};
use node_api::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    feature_gates::{VersionedFeature, require_feature},
    grpc_errors::not_found_status,
    request_times::RequestTimes,
};
use proto::v1::{
    AddDoNotCallRequest, CampaignAttemptList, CampaignCallback, CampaignComplianceReport,
    CampaignContactInfo, CampaignContactList, CampaignInfo, CampaignList, CampaignReport,
    CampaignStateChange, ChangeCampaignStateRequest, DecideCampaignPreviewReply,
    DecideCampaignPreviewRequest, DecidePreview, DoNotCallList, GetCampaignComplianceReportRequest,
    GetCampaignReportRequest, GetCampaignRequest, GetNumberRecordRequest,
    ImportCampaignContactsRequest, ListCampaignAttemptsRequest, ListCampaignContactsRequest,
    ListCampaignsRequest, ListDoNotCallRequest, ListImportResult, NumberRecord, PreviewDecision,
    RemoveCampaignContactReply, RemoveCampaignContactRequest, RemoveDoNotCallReply,
    RemoveDoNotCallRequest, RemoveRegistryNumbersReply, RemoveRegistryNumbersRequest,
    RevokePermits, ScheduleCampaignCallbackRequest, UpdateCampaignContactRequest,
    campaign_state_change::State, campaigns_server, command,
};
use tonic::{Request, Response, Status};

use campaign_request::CampaignRequest;

pub(crate) use campaign_request::revoke_permits;

/// The implementation of the `Campaigns` gRPC service.
#[derive(Clone)]
pub(crate) struct CampaignsService {
    querier: ClusterQuerier,
    dispatcher: TaskDispatcher,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[async_macros::grpc_service]
impl campaigns_server::Campaigns for CampaignsService {
    async fn list_campaigns(
        &self,
        request: Request<ListCampaignsRequest>,
    ) -> RpcResult<CampaignList> {
        let (context, _) = CampaignRequest::open(self, request).await?;
        Ok(Response::new(CampaignList { campaigns: context.list().await? }))
    }

    async fn get_campaign(&self, request: Request<GetCampaignRequest>) -> RpcResult<CampaignInfo> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.select(&request.name)?;
        let campaign = context.list().await?.pop().map(Response::new);
        campaign.ok_or_else(|| not_found_status("campaign", &request.name, "campaign list"))
    }

    async fn start_campaign(
        &self,
        request: Request<ChangeCampaignStateRequest>,
    ) -> RpcResult<CampaignInfo> {
        self.change_state(request, State::Running).await
    }

    async fn pause_campaign(
        &self,
        request: Request<ChangeCampaignStateRequest>,
    ) -> RpcResult<CampaignInfo> {
        self.change_state(request, State::Paused).await
    }

    async fn stop_campaign(
        &self,
        request: Request<ChangeCampaignStateRequest>,
    ) -> RpcResult<CampaignInfo> {
        self.change_state(request, State::Stopped).await
    }

    async fn import_campaign_contacts(
        &self,
        request: Request<ImportCampaignContactsRequest>,
    ) -> RpcResult<ListImportResult> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.select(&request.name)?;
        context.run(campaigns::ImportContacts(request)).await.map(Response::new)
    }

    async fn list_campaign_contacts(
        &self,
        request: Request<ListCampaignContactsRequest>,
    ) -> RpcResult<CampaignContactList> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.select(&request.name)?;
        context.run(campaigns::ListContacts(request)).await.map(Response::new)
    }

    async fn update_campaign_contact(
        &self,
        request: Request<UpdateCampaignContactRequest>,
    ) -> RpcResult<CampaignContactInfo> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.select(&request.name)?;
        let revocation = revocation_in(request.name.clone());
        context
            .run_and_revoke(campaigns::UpdateContact(request), revocation)
            .await
            .map(Response::new)
    }

    async fn remove_campaign_contact(
        &self,
        request: Request<RemoveCampaignContactRequest>,
    ) -> RpcResult<RemoveCampaignContactReply> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.select(&request.name)?;
        let revocation = revocation_in(request.name.clone());
        context
            .run_and_revoke(campaigns::RemoveContact(request), revocation)
            .await
            .map(Response::new)
    }

    async fn list_campaign_attempts(
        &self,
        request: Request<ListCampaignAttemptsRequest>,
    ) -> RpcResult<CampaignAttemptList> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.set_period(&request.from, &request.until, &request.date)?;
        let name = request.name.clone();
        context.read_attempts(&name, campaigns::ListAttempts(request)).await.map(Response::new)
    }

    async fn get_campaign_report(
        &self,
        request: Request<GetCampaignReportRequest>,
    ) -> RpcResult<CampaignReport> {
        let (mut context, request) = CampaignRequest::open(self, request).await?;
        context.set_period(&request.from, &request.until, &request.date)?;
        let name = request.name.clone();
        context.read_attempts(&name, campaigns::Report(request)).await.map(Response::new)
    }

    async fn get_campaign_compliance_report(
        &self,
        request: Request<GetCampaignComplianceReportRequest>,
    ) -> RpcResult<CampaignComplianceReport> {
        let (mut context, mut request) = CampaignRequest::open(self, request).await?;
        context.set_period(&request.from, &request.until, &request.date)?;
        if !request.first_day.is_empty() {
            let calendar = context.calendar();
            let (from_ms, until_ms) = calendar
                .parse_day(&request.first_day)
                .map_err(|error| Status::invalid_argument(format!("first_day: {error}")))?;
            request.first_day = calendar.days(from_ms, until_ms).next().unwrap_or_default().0;
        }
        let name = request.name.clone();
        context.read_attempts(&name, campaigns::ComplianceReport(request)).await.map(Response::new)
    }

    async fn schedule_campaign_callback(
        &self,
        request: Request<ScheduleCampaignCallbackRequest>,
    ) -> RpcResult<CampaignContactInfo> {
        let (mut context, mut request) = CampaignRequest::open(self, request).await?;
        context.select(&request.name)?;
        let now_ms = now_us() / 1_000;
        let times = RequestTimes::new(&self.querier.shards, context.config.name.as_ref());
        request.due_at_ms = times.future("due_at", &request.due_at, request.due_at_ms).await?;
        if !request.due_at.is_empty() && request.due_at_ms < now_ms {
            return Err(Status::invalid_argument(
                "due_at: the time is in the past; use now, a delay such as +2h, or a future time",
            ));
        }
        if !request.agent.is_empty() {
            context.access.require_agent(&request.agent)?;
            if !context.config.has_agent(&request.agent) {
                return Err(not_found_status("agent", &request.agent, "agent list"));
            }
        }
        let only_agent = match &context.access {
            TenantAccessLevel::Own(user) => user.name.clone(),
            TenantAccessLevel::All | TenantAccessLevel::Teams(_) => String::new(),
        };
        let callback = CampaignCallback { request: Some(request), only_agent };
        context.run(campaigns::ScheduleCallback(callback)).await.map(Response::new)
    }

    async fn decide_campaign_preview(
        &self,
        request: Request<DecideCampaignPreviewRequest>,
    ) -> RpcResult<DecideCampaignPreviewReply> {
        let (context, request) = CampaignRequest::open(self, request).await?;
        let agent = if request.agent.is_empty() { context.user.clone() } else { request.agent };
        context.access.require_agent(&agent)?;
        if !context.config.has_agent(&agent) {
            return Err(not_found_status("agent", &agent, "agent list"));
        }
        let decision = if request.skip { PreviewDecision::Skip } else { PreviewDecision::Dial };
        let decide = DecidePreview { call: request.call_id, agent, decision: decision.into() };
        self.querier.submit(context.config.number, command::Kind::DecidePreview(decide)).await?;
        Ok(Response::new(DecideCampaignPreviewReply {}))
    }

    async fn add_do_not_call(
        &self,
        request: Request<AddDoNotCallRequest>,
    ) -> RpcResult<ListImportResult> {
        let (context, request) = CampaignRequest::open(self, request).await?;
        if request.entries.iter().any(|entry| entry.marketing_only) {
            let feature = VersionedFeature("`marketing_only`", Feature::ContactPurposes);
            require_feature(context.config.cluster_version, feature)?;
        }
        // A revocation without numbers would end the attempts of all contacts.
        let revocation = |numbers: Vec<String>| {
            (!numbers.is_empty()).then_some(RevokePermits { campaign: String::new(), numbers })
        };
        context
            .run_and_revoke(campaigns::AddDoNotCall(request), revocation)
            .await
            .map(Response::new)
    }

    async fn remove_registry_numbers(
        &self,
        request: Request<RemoveRegistryNumbersRequest>,
    ) -> RpcResult<RemoveRegistryNumbersReply> {
        let (context, request) = CampaignRequest::open(self, request).await?;
        context.access.require_whole_tenant("the do-not-call list")?;
        context.run(campaigns::RemoveRegistryNumbers(request)).await.map(Response::new)
    }

    async fn list_do_not_call(
        &self,
        request: Request<ListDoNotCallRequest>,
    ) -> RpcResult<DoNotCallList> {
        let (context, request) = CampaignRequest::open(self, request).await?;
        context.access.require_whole_tenant("the do-not-call list")?;
        context.run(campaigns::ListDoNotCall(request)).await.map(Response::new)
    }

    async fn get_number_record(
        &self,
        request: Request<GetNumberRecordRequest>,
    ) -> RpcResult<NumberRecord> {
        let (context, request) = CampaignRequest::open(self, request).await?;
        context.access.require_whole_tenant("a phone number's record")?;
        context.run(campaigns::GetNumberRecord(request)).await.map(Response::new)
    }

    async fn remove_do_not_call(
        &self,
        request: Request<RemoveDoNotCallRequest>,
    ) -> RpcResult<RemoveDoNotCallReply> {
        let (context, request) = CampaignRequest::open(self, request).await?;
        context.access.require_whole_tenant("the do-not-call list")?;
        context.run(campaigns::RemoveDoNotCall(request)).await.map(Response::new)
    }
}

impl CampaignsService {
    pub(crate) fn new(shards: ShardRouter, dispatcher: TaskDispatcher) -> Self {
        Self { querier: ClusterQuerier { shards }, dispatcher }
    }

    async fn change_state(
        &self,
        request: Request<ChangeCampaignStateRequest>,
        state: State,
    ) -> RpcResult<CampaignInfo> {
        let (mut context, ChangeCampaignStateRequest { name }) =
            CampaignRequest::open(self, request).await?;
        context.select(&name)?;
        let revocation = (state != State::Running)
            .then(|| RevokePermits { campaign: name.clone(), numbers: Vec::new() });
        context.trunk_coverage = Some(context.config.trunk_coverage());
        let change = campaigns::ChangeState(CampaignStateChange { name, state: state.into() });
        let mut campaign = context.run_and_revoke(change, |_| revocation).await?;
        context.add_activity(std::slice::from_mut(&mut campaign)).await;
        Ok(Response::new(campaign))
    }
}

/// Returns the function that revokes the permits of some numbers in one campaign. A revocation
/// without numbers would end the attempts of all its contacts.
fn revocation_in(campaign: String) -> impl FnOnce(Vec<String>) -> Option<RevokePermits> {
    |numbers| (!numbers.is_empty()).then_some(RevokePermits { campaign, numbers })
}
