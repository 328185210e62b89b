//! Resolves the tenant and the user of a `Campaigns` request, and runs its operation.

use std::{sync::Arc, time::Duration};

use api_types::worker_tasks::{TaskRequest, WorkerTask, campaigns::ListCampaigns};
use auth::AuthenticatedUser;
use config::TenantCalendar;
use node::{directory::Directory, idempotent_attempt, monotonic_clock::now_us, rbac};
use node_api::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    grpc_errors::{database_status, not_found_status, not_loaded_status},
    tenant_scope::TenantScope,
};
use node_tasks::campaign_tasks::TenantCampaignConfig;
use proto::v1::{
    Campaign, CampaignActivity, CampaignInfo, CampaignLiveStatus, CampaignStatusRequest,
    CampaignTask, DeletedCampaignAccess, RevokePermits, TrunkCoverage, command,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tonic::{Code, Request, Status};

use super::CampaignsService;

/// How long a response waits for the shard's live status before it leaves it out.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// One request to the `Campaigns` service.
pub(super) struct CampaignRequest<'a> {
    service: &'a CampaignsService,
    pub(super) config: TenantCampaignConfig,
    pub(super) access: TenantAccessLevel,
    pub(super) user: String,
    /// The numbers that the trunks reach, if the worker must check the contacts against them.
    pub(super) trunk_coverage: Option<TrunkCoverage>,
    /// The campaigns that the request covers. The worker refuses to touch any other.
    campaigns: Vec<Campaign>,
    /// Set if the request reads a campaign that has no document.
    deleted_campaigns: Option<DeletedCampaignAccess>,
    period_ms: (u64, u64),
}

impl<'a> CampaignRequest<'a> {
    /// Identifies the sender and the tenant, and returns the request's message.
    pub(super) async fn open<T: Send>(
        service: &'a CampaignsService,
        request: Request<T>,
    ) -> Result<(Self, T), Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let user = match request.extensions().get::<Arc<AuthenticatedUser>>() {
            Some(user) => user.name.clone(),
            None => rbac::requester_name(&request, ""),
        };
        let message = request.into_inner();
        let tenant = scope.tenant_or_default().into_owned();
        let read = move |directory: &Directory| {
            TenantCampaignConfig::read(directory, |row| row.tenant_name() == tenant.as_ref())
                .ok_or(tenant)
        };
        let config = service.querier.shards.queries().read_local_directory(read).await;
        let config = config.ok_or_else(not_loaded_status)?;
        let config = config
            .map_err(|tenant| not_found_status("tenant", tenant.display_name(), "tenant list"))?;
        let mut campaigns = config.campaigns();
        // An agent can only schedule callbacks, and the worker limits those to their own calls.
        if !matches!(access, TenantAccessLevel::Own(_)) {
            campaigns.retain(|it| {
                access.owns("Campaign", &it.name)
                    || access.controls_queue(&it.queue) && access.may_read("Campaign", &it.name)
            });
        }
        Ok((
            Self {
                service,
                config,
                access,
                user,
                trunk_coverage: None,
                campaigns,
                deleted_campaigns: None,
                period_ms: (0, 0),
            },
            message,
        ))
    }

    /// Limits the request to one of the campaigns that the user may see.
    pub(super) fn select(&mut self, name: &str) -> Result<(), Status> {
        self.campaigns.retain(|campaign| campaign.name == name);
        if self.campaigns.is_empty() {
            return Err(campaign_not_found(name));
        }
        Ok(())
    }

    pub(super) fn calendar(&self) -> TenantCalendar {
        TenantCalendar::new(&self.config.time_zone(), now_us() / 1_000)
    }

    pub(super) fn set_period(&mut self, from: &str, until: &str, date: &str) -> Result<(), Status> {
        let period = self.calendar().parse_period(from, until, date);
        self.period_ms = period.map_err(Status::invalid_argument)?;
        Ok(())
    }

    /// Returns the state and the activity of the campaigns that the request covers.
    pub(super) async fn list(&self) -> Result<Vec<CampaignInfo>, Status> {
        let mut list = self.run(ListCampaigns(true)).await?;
        self.add_activity(&mut list.campaigns).await;
        Ok(list.campaigns)
    }

    pub(super) async fn run<T: WorkerTask<Context = CampaignTask>>(
        &self,
        operation: T,
    ) -> Result<T::Output, Status> {
        self.service.dispatcher.run(self.task(operation)).await.map_err(database_status)
    }

    /// Runs an operation that reads the attempts of one campaign, which outlive its document.
    pub(super) async fn read_attempts<T: WorkerTask<Context = CampaignTask>>(
        &mut self,
        name: &str,
        operation: T,
    ) -> Result<T::Output, Status> {
        if self.config.campaigns().iter().any(|campaign| campaign.name == name) {
            self.select(name)?;
        } else {
            self.campaigns.clear();
            self.deleted_campaigns = Some(deleted_campaign_access(&self.access));
        }

        // A campaign that the user may not see must look like one that never existed.
        self.run(operation).await.map_err(|status| match status.code() {
            Code::NotFound => campaign_not_found(name),
            _ => status,
        })
    }

    /// Runs an operation, and then commits the revocation that `revocation` makes from the numbers
    /// that may no longer be dialled. Both steps run even if the client disconnects.
    pub(super) async fn run_and_revoke<T, R>(
        &self,
        operation: T,
        revocation: impl FnOnce(Vec<String>) -> Option<RevokePermits> + Send + 'static,
    ) -> Result<R, Status>
    where
        T: WorkerTask<Context = CampaignTask, Output = (R, Vec<String>)>,
        R: Send + 'static,
    {
        let CampaignsService { querier, dispatcher } = self.service.clone();
        let task = Box::new(self.task(operation));
        let tenant = self.config.number;
        let change = tokio::spawn(idempotent_attempt::inherit(Box::pin(async move {
            let (reply, numbers) = dispatcher.run(*task).await.map_err(database_status)?;
            if let Some(revoke) = revocation(numbers) {
                revoke_permits(&querier, tenant, revoke).await?;
            }
            Ok::<_, Status>(reply)
        })));
        change
            .await
            .map_err(|_| Status::unavailable("this node is stopping; repeat the request"))?
    }

    /// Adds the calls in progress, unless the tenant's shard has no leader at the moment.
    pub(super) async fn add_activity(&self, campaigns: &mut [CampaignInfo]) {
        if campaigns.is_empty() {
            return;
        }
        let query = PeerQuery::Campaigns(CampaignStatusRequest {});
        let reply =
            self.service.querier.shards.query(self.config.number, query, STATUS_TIMEOUT).await;
        let Ok(Some(PeerQueryResult::Campaigns(live))) = reply else {
            return;
        };
        for campaign in campaigns {
            let status = live.campaigns.iter().find(|status| status.campaign == campaign.name);
            campaign.activity = status.map(activity);
            if self.config.is_suspended {
                "suspended".clone_into(&mut campaign.activity.get_or_insert_default().limited_by);
            }
        }
    }

    fn task<T: WorkerTask<Context = CampaignTask>>(&self, operation: T) -> TaskRequest<T> {
        let (from_ms, until_ms) = self.period_ms;
        operation.with_context(CampaignTask {
            user: self.user.clone(),
            from_ms,
            until_ms,
            trunk_coverage: self.trunk_coverage.clone(),
            deleted_campaigns: self.deleted_campaigns.clone(),
            ..self.config.context(self.campaigns.clone(), now_us() / 1_000)
        })
    }
}

/// Commits a revocation, and waits until no gateway can dial a call that it covers.
pub(crate) async fn revoke_permits(
    querier: &ClusterQuerier,
    tenant: u32,
    revocation: RevokePermits,
) -> Result<(), Status> {
    let revoked = querier.submit(tenant, command::Kind::RevokePermits(revocation.clone())).await;
    revoked.map_err(|status| {
        Status::unavailable(format!(
            "the change is stored, but calls that were already prepared may still be dialled; \
             repeat the request ({})",
            status.message()
        ))
    })?;
    let reply =
        querier.shards.query(tenant, PeerQuery::DialOrders(revocation), STATUS_TIMEOUT).await;
    let valid_ms = match reply {
        Ok(Some(PeerQueryResult::DialOrdersValidMs(valid_ms))) => valid_ms,
        _ => acd::DIAL_ORDER_VALID_MS_MAX,
    };
    tokio::time::sleep(Duration::from_millis(valid_ms.min(acd::DIAL_ORDER_VALID_MS_MAX))).await;
    Ok(())
}

fn campaign_not_found(name: &str) -> Status {
    not_found_status("campaign", name, "campaign list")
}

/// Returns the user's access in a form that the worker can check, because only the database still
/// knows a deleted campaign's queue.
fn deleted_campaign_access(access: &TenantAccessLevel) -> DeletedCampaignAccess {
    match access {
        TenantAccessLevel::All => DeletedCampaignAccess { all: true, queues: Vec::new() },
        TenantAccessLevel::Teams(user) => {
            let queues = user.queues().iter().filter(|queue| access.controls_queue(queue));
            DeletedCampaignAccess { all: false, queues: queues.cloned().collect() }
        }
        TenantAccessLevel::Own(_) => DeletedCampaignAccess::default(),
    }
}

fn activity(status: &CampaignLiveStatus) -> CampaignActivity {
    CampaignActivity {
        calls_preparing: status.previewing + status.connecting,
        calls_ringing: status.ringing,
        calls_connected: status.waiting + status.connected,
        agents_available: status.agents_idle,
        limited_by: status.limited_by.clone(),
        answered_today: status.answered_today,
        abandoned_today: status.abandoned_today,
    }
}
