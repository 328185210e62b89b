//! The methods of the `Shifts` service.

use api_types::worker_tasks::planning;
use node_api::page_tokens;
use prost::Message;
use proto::v1::{
    AdherenceDeviationList, AdherenceReport, AgentDaysRequest, AgentStatePeriodList,
    DeleteShiftsRequest, DeleteShiftsResponse, ImportShiftsRequest, ListAdherenceDeviationsRequest,
    ShiftImport, ShiftList, shifts_server,
};
use tonic::{Request, Response, Status};

use super::{PlanningService, Requester, RpcResult};

// The names by which page tokens identify their lists.
const SHIFTS: &str = "shifts";
const ADHERENCE: &str = "adherence";
const STATES: &str = "agent states";

#[async_macros::grpc_service]
impl shifts_server::Shifts for PlanningService {
    async fn import_shifts(&self, request: Request<ImportShiftsRequest>) -> RpcResult<ShiftImport> {
        let (requester, request) = self.open(request).await?;
        let requester = requester.with_agents("", "")?;
        self.run(requester, planning::ImportShifts(request.encode_to_vec()))
            .await
            .map(Response::new)
    }

    async fn delete_shifts(
        &self,
        request: Request<DeleteShiftsRequest>,
    ) -> RpcResult<DeleteShiftsResponse> {
        let (requester, request) = self.open(request).await?;
        let requester = requester.with_agents(&request.agent, "")?;
        let deleted = self.run(requester, planning::DeleteShifts(request)).await?;
        Ok(Response::new(DeleteShiftsResponse { deleted }))
    }

    async fn list_shifts(&self, request: Request<AgentDaysRequest>) -> RpcResult<ShiftList> {
        let (requester, request) = self.open_page(SHIFTS, request).await?;
        let (page, next) = self.run(requester, planning::ListShifts(request)).await?;
        Ok(Response::new(ShiftList { next_page_token: page_tokens::next(SHIFTS, next), ..page }))
    }

    async fn get_adherence_report(
        &self,
        request: Request<AgentDaysRequest>,
    ) -> RpcResult<AdherenceReport> {
        let (requester, request) = self.open_page(ADHERENCE, request).await?;
        let (page, next) = self.run(requester, planning::Adherence(request)).await?;
        let next_page_token = page_tokens::next(ADHERENCE, next);
        Ok(Response::new(AdherenceReport { next_page_token, ..page }))
    }

    async fn list_adherence_deviations(
        &self,
        request: Request<ListAdherenceDeviationsRequest>,
    ) -> RpcResult<AdherenceDeviationList> {
        let (requester, request) = self.open(request).await?;
        let requester = requester.with_agents("", &request.team)?;
        self.run(requester, planning::Deviations(request)).await.map(Response::new)
    }

    async fn list_agent_states(
        &self,
        request: Request<AgentDaysRequest>,
    ) -> RpcResult<AgentStatePeriodList> {
        let (requester, request) = self.open_page(STATES, request).await?;
        let (page, next) = self.run(requester, planning::AgentStates(request)).await?;
        let next_page_token = page_tokens::next(STATES, next);
        Ok(Response::new(AgentStatePeriodList { next_page_token, ..page }))
    }
}

impl PlanningService {
    async fn open_page(
        &self,
        list: &str,
        request: Request<AgentDaysRequest>,
    ) -> Result<(Requester, AgentDaysRequest), Status> {
        let (mut requester, request) = self.open(request).await?;
        let after = page_tokens::decode(list, &request.page_token);
        requester.task.after = after.map_err(Status::invalid_argument)?;
        Ok((requester.with_agents(&request.agent, &request.team)?, request))
    }
}
