//! The `Doctor` gRPC service, which checks an installation actively (ADR 0116).
//!
//! The node that a client asks coordinates the run (`check_run`). It reaches each worker and gateway
//! through a node to which that process is connected (`processes`), and judges what no process can
//! judge alone (`comparisons`, `cluster_checks`).

mod check_run;
mod cluster_checks;
mod comparisons;
mod data_checks;
mod processes;
mod security_checks;
#[cfg(test)]
mod tests;

use std::{pin::Pin, sync::Arc, time::Duration};

use futures::{Stream, StreamExt as _, future::ready, stream};
use health::checks::{Check, check_certificates, with_clock_readings};
use mtls::{AccessRole, ClusterTls, GrpcCaller};
use node::{
    NodeConfig, NodeContext, gateway_relay::GatewayRelay, rbac::require_caller_name,
    secret_encryption::SecretEncryption, task_dispatcher::TaskDispatcher,
};
use node_api::{cluster_querier::ClusterQuerier, grpc_errors::not_loaded_status};
use node_tasks::outbound_http_context::OutboundHttpContextBuilder;
use proto::v1::{
    CheckProcessRequest, CheckResult, ConnectedProcess, DoctorResult, GatewayCheckRequest,
    GatewayCheckResponse, ListProcessesRequest, ProcessList, ProcessRole, RunChecksRequest,
    doctor_server,
};
use tokio::{sync::Semaphore, time::timeout};
use tonic::{Request, Response, Status, Streaming};

/// The most runs that one node coordinates at once.
const RUNS_MAX: usize = 2;
/// Timeout for a gateway to identify itself.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

const NO_MTLS_REMEDY: &str = "Give every process --cluster-ca, --cluster-certificate and \
                              --cluster-key. See docs/guides/security/security.md.";

type ReplyStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// The implementation of the `Doctor` gRPC service.
#[derive(Clone)]
pub(crate) struct DoctorService {
    querier: ClusterQuerier,
    dispatcher: TaskDispatcher,
    trust: ClusterTls,
    encryption: SecretEncryption,
    contexts: Arc<OutboundHttpContextBuilder>,
    gateways: GatewayRelay<GatewayCheckRequest>,
    runs: Arc<Semaphore>,
}

#[async_macros::grpc_service]
impl doctor_server::Doctor for DoctorService {
    type RunChecksStream = ReplyStream<CheckResult>;
    type ServeChecksStream = ReplyStream<GatewayCheckRequest>;

    async fn run_checks(
        &self,
        _: Request<RunChecksRequest>,
    ) -> Result<Response<Self::RunChecksStream>, Status> {
        let permit = Arc::clone(&self.runs).try_acquire_owned().map_err(|_| {
            Status::unavailable(format!(
                "this node is running {RUNS_MAX} checks already; try again"
            ))
        })?;
        let reading = self.querier.shards.queries().read_local_directory(check_run::worker_checks);
        let checks = reading.await.ok_or_else(not_loaded_status)?;

        // The run is a task of its own, so that it deletes its probes even if the client leaves.
        let service = self.clone();
        let run = tokio::spawn(async move {
            let _permit = permit;
            Box::pin(service.run(checks)).await
        });
        let results = stream::once(run).flat_map(|ended| {
            let results: Vec<_> = match ended {
                Ok(results) => results.into_iter().map(Ok).collect(),
                Err(_) => vec![Err(Status::unavailable("this node is shutting down; try again"))],
            };
            stream::iter(results)
        });
        Ok(Response::new(Box::pin(results)))
    }

    async fn list_processes(
        &self,
        _: Request<ListProcessesRequest>,
    ) -> Result<Response<ProcessList>, Status> {
        let process = |role: ProcessRole, id: String| ConnectedProcess {
            role: role.into(),
            id,
            supports_checks: true,
            ..ConnectedProcess::default()
        };
        let own_id = self.querier.shards.queries().own_id();
        let gateways = self.gateways.gateways().into_iter().filter(|(_, is_open)| *is_open);

        let mut processes = self.dispatcher.connected_workers(&own_id);
        processes.extend(gateways.map(|(id, _)| process(ProcessRole::Gateway, id)));
        processes.push(process(ProcessRole::Node, own_id));
        Ok(Response::new(ProcessList { processes }))
    }

    async fn check_process(
        &self,
        request: Request<CheckProcessRequest>,
    ) -> Result<Response<DoctorResult>, Status> {
        let CheckProcessRequest { process, task } = request.into_inner();
        let process = process.unwrap_or_default();

        let result = match process.role() {
            ProcessRole::Node => with_clock_readings(ready(self.check_own_certificates())).await,
            ProcessRole::Worker | ProcessRole::EmbeddedWorker => {
                let running =
                    self.dispatcher.run_doctor_task(process.stream, task.unwrap_or_default());
                running.await.map_err(|error| Status::unavailable(error.to_string()))?
            }
            ProcessRole::Gateway => {
                let request = GatewayCheckRequest { id: 0, task };
                let response = self.gateways.ask(&process.id, request).await;
                let result = response.and_then(|response| response.result);
                result.ok_or_else(|| Status::unavailable("the gateway has disconnected"))?
            }
            ProcessRole::Unspecified => {
                return Err(Status::invalid_argument("this node does not know the process's role"));
            }
        };
        Ok(Response::new(result))
    }

    async fn serve_checks(
        &self,
        request: Request<Streaming<GatewayCheckResponse>>,
    ) -> Result<Response<Self::ServeChecksStream>, Status> {
        let caller = request.extensions().get::<GrpcCaller>().cloned();
        let mut incoming = request.into_inner();
        let hello = timeout(HELLO_TIMEOUT, incoming.message()).await.unwrap_or(Ok(None))?;
        let hello = hello
            .ok_or_else(|| Status::invalid_argument("a gateway's first message must be its ID"))?;
        require_caller_name(caller.as_ref(), AccessRole::Gateway, &hello.gateway)?;

        let responses = tokio_stream::StreamExt::map_while(incoming, Result::ok);
        Ok(Response::new(Box::pin(self.gateways.register(hello.gateway, responses)?)))
    }
}

impl DoctorService {
    pub(crate) fn new(context: &NodeContext, config: &NodeConfig) -> Self {
        Self {
            querier: ClusterQuerier { shards: context.shards.clone() },
            dispatcher: context.dispatcher.clone(),
            encryption: context.encryption.clone(),
            contexts: Arc::new(OutboundHttpContextBuilder::new(config, context.shards.clone())),
            trust: config.trust.clone(),
            gateways: GatewayRelay::default(),
            runs: Arc::new(Semaphore::new(RUNS_MAX)),
        }
    }

    fn check_own_certificates(&self) -> DoctorResult {
        let mut checks = check_certificates(self.trust.expiry_times());
        if self.trust.identity().is_none() {
            let message = "traffic in the cluster is unencrypted and unauthenticated";
            checks.push(Check::Certificate.warning(message, NO_MTLS_REMEDY));
        }
        DoctorResult { checks, ..DoctorResult::default() }
    }
}
