//! The methods of the `Forecasts` service.

use api_types::worker_tasks::planning;
use cluster_version::Feature;
use node_api::feature_gates::{VersionedFeature, require_feature};
use prost::Message;
use proto::v1::{
    DeleteForecastHistoryRequest, DeleteForecastHistoryResponse, Forecast, ForecastHistoryImport,
    ForecastList, ForecastOverride, ForecastPublication, GetForecastRequest,
    ImportForecastHistoryRequest, ListForecastsRequest, PublishForecastRequest,
    SetForecastOverrideRequest, SimulateStaffingRequest, StaffingSimulation, forecasts_server,
};
use tonic::{Request, Response, Status};

use super::{
    PlanningService, Requester, RpcResult,
    task_documents::{DEMAND_KINDS, FORECAST_KINDS, SIMULATION_KINDS},
};

#[async_macros::grpc_service]
impl forecasts_server::Forecasts for PlanningService {
    async fn get_forecast(&self, request: Request<GetForecastRequest>) -> RpcResult<Forecast> {
        let (requester, request) = self.open(request).await?;
        requester.require_queue(&request.queue)?;
        let requester = requester.with_routing(FORECAST_KINDS).await?;
        self.run(requester, planning::GetForecast(request)).await.map(Response::new)
    }

    async fn list_forecasts(
        &self,
        request: Request<ListForecastsRequest>,
    ) -> RpcResult<ForecastList> {
        let (requester, request) = self.open(request).await?;
        let kinds = if request.interval_calls_of.is_empty() {
            FORECAST_KINDS
        } else {
            let feature = VersionedFeature("interval_calls_of", Feature::PublishedForecasts);
            require_feature(requester.cluster_version, feature)?;
            DEMAND_KINDS
        };
        let requester = requester.with_routing(kinds).await?;
        self.run(requester, planning::ListForecasts(request)).await.map(Response::new)
    }

    async fn simulate_staffing(
        &self,
        request: Request<SimulateStaffingRequest>,
    ) -> RpcResult<StaffingSimulation> {
        let (requester, request) = self.open(request).await?;
        requester.require_queue(&request.queue)?;
        let requester = requester.with_routing(FORECAST_KINDS).await?;
        let requester = requester.with_routing(SIMULATION_KINDS).await?;
        self.run(requester, planning::Simulate(request)).await.map(Response::new)
    }

    async fn publish_forecast(
        &self,
        request: Request<PublishForecastRequest>,
    ) -> RpcResult<ForecastPublication> {
        let (requester, request) = self.open(request).await?;
        let feature = VersionedFeature("publishing a forecast", Feature::PublishedForecasts);
        require_feature(requester.cluster_version, feature)?;
        let mut requester = requester.with_routing(DEMAND_KINDS).await?;

        if request.queue.is_empty() {
            let mut queues = std::mem::take(&mut requester.task.visible_queues);
            queues.retain(|queue| requester.require_change(queue).is_ok());
            requester.access.require(!queues.is_empty(), "the planning of those queues")?;
            requester.task.visible_queues = queues;
        } else {
            requester.require_change(&request.queue)?;
            requester.task.visible_queues = vec![request.queue.clone()];
        }
        self.run(requester, planning::PublishForecast(request)).await.map(Response::new)
    }

    async fn import_forecast_history(
        &self,
        request: Request<ImportForecastHistoryRequest>,
    ) -> RpcResult<ForecastHistoryImport> {
        let (requester, request) = self.open(request).await?;
        if request.queue.is_empty() {
            let access = &requester.access;
            access.require(!access.units().is_empty(), "the planning of queues")?;
            requester.require_mappings("an import of several queues")?;
        } else {
            requester.require_change(&request.queue)?;
        }
        let requester = requester.with_own_queues();
        self.run(requester, planning::ImportHistory(request.encode_to_vec()))
            .await
            .map(Response::new)
    }

    async fn delete_forecast_history(
        &self,
        request: Request<DeleteForecastHistoryRequest>,
    ) -> RpcResult<DeleteForecastHistoryResponse> {
        let (requester, request) = self.open(request).await?;
        requester.require_change(&request.queue)?;
        let deleted = self.run(requester, planning::DeleteHistory(request)).await?;
        Ok(Response::new(DeleteForecastHistoryResponse { deleted }))
    }

    async fn set_forecast_override(
        &self,
        request: Request<SetForecastOverrideRequest>,
    ) -> RpcResult<ForecastOverride> {
        let (requester, request) = self.open(request).await?;
        requester.require_change(&request.queue)?;
        self.run(requester, planning::SetOverride(request)).await.map(Response::new)
    }
}

impl Requester {
    fn require_queue(&self, queue: &str) -> Result<(), Status> {
        self.access.require_queue(queue)?;
        self.require_document("Queue", queue)
    }

    /// Several teams can share a queue, so no team's supervisor changes its forecast. Its unit does.
    fn require_change(&self, queue: &str) -> Result<(), Status> {
        self.access.require(self.access.owns_queue(queue), "the planning of that queue")?;
        self.require_queue(queue)
    }
}
