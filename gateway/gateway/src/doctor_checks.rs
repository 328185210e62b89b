//! Runs this gateway's part of `cordctl doctor` (ADR 0116). The gateway keeps a stream open to one
//! node, and answers the tasks that arrive on it.

use std::{sync::Arc, time::Duration};

use futures::{TryStreamExt as _, future::OptionFuture};
use health::{
    DependencyKind,
    checks::{
        CHECK_TIMEOUT, Check, check_certificates, dependency_failed, probe_name, probe_path,
        with_clock_readings, within,
    },
};
use mtls::GrpcChannelPool;
use object_storage::{NetworkSettings, open_url_or_folder, process_environment};
use object_store::{ObjectStoreExt as _, path::Path};
use proto::v1::{
    CheckResult, DoctorResult, GatewayCheckRequest, GatewayCheckResponse, StoreProbe,
    StoreProbeList, doctor_client::DoctorClient, doctor_task::Step,
};
use tokio::{
    sync::mpsc,
    task::spawn_blocking,
    time::{Instant, sleep},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status};

use crate::{
    cluster_config_sync::known_endpoints,
    failover_check::FailoverCheck,
    readiness::GatewayStatus,
    sip_tls::SipTls,
    trunks::lock_trunks,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// The delay after the stream has failed on every node.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The delay if every node runs an earlier release, which logs a warning for each attempt.
const UNSUPPORTED_RETRY_DELAY: Duration = Duration::from_secs(30);
/// The most tasks that run at once.
const TASKS_MAX: usize = 8;
/// The time for the trunks' responses. It exceeds the timeout of an OPTIONS request.
const TRUNK_TIMEOUT: Duration = Duration::from_secs(6);
const TRUNK_POLL_INTERVAL: Duration = Duration::from_millis(50);

const NOT_READY_REMEDY: &str = "See the gateway's log. If it is drained, run `cordctl gateway drain \
                                ID --undo`; if it has just started, run the checks again.";

/// What the checks of a gateway need.
pub(crate) struct DoctorChecks {
    pub(crate) gateway: String,
    pub(crate) channels: GrpcChannelPool,
    pub(crate) nodes: Vec<String>,
    pub(crate) status: Arc<GatewayStatus>,
    pub(crate) router: SipWorkerRouter,
    pub(crate) failover: FailoverCheck,
    /// The store to which this gateway writes the chunks of calls.
    pub(crate) chunk_store: Option<String>,
}

impl DoctorChecks {
    /// Serves the checks through the first node that takes the stream, and never returns.
    pub(crate) async fn serve(self) {
        loop {
            let mut is_supported = false;
            for endpoint in known_endpoints(&self.nodes, &self.status.directory) {
                let ended = Box::pin(self.serve_via_node(&endpoint)).await.err();
                tracing::debug!(endpoint, ?ended, "the stream of checks has ended");

                // With mTLS, a node denies the methods that it does not know.
                let code = ended.map(|status| status.code());
                is_supported |= !matches!(code, Some(Code::Unimplemented | Code::PermissionDenied));
            }
            sleep(if is_supported { RETRY_DELAY } else { UNSUPPORTED_RETRY_DELAY }).await;
        }
    }

    async fn serve_via_node(&self, endpoint: &str) -> Result<(), Status> {
        let (responses, outgoing) = mpsc::channel(TASKS_MAX);
        let hello = GatewayCheckResponse { gateway: self.gateway.clone(), ..Default::default() };
        let _ = responses.try_send(hello);

        let mut node = DoctorClient::new(self.channels.channel(endpoint));
        let requests = node.serve_checks(ReceiverStream::new(outgoing)).await?.into_inner();
        requests
            .try_for_each_concurrent(TASKS_MAX, |request| self.answer(request, &responses))
            .await
    }

    async fn answer(
        &self,
        request: GatewayCheckRequest,
        responses: &mpsc::Sender<GatewayCheckResponse>,
    ) -> Result<(), Status> {
        let result = match request.task.and_then(|task| task.step) {
            Some(Step::Check(checks)) => {
                with_clock_readings(Box::pin(self.check(checks.probe))).await
            }
            Some(Step::ReadProbes(_) | Step::DeleteProbes(_)) | None => DoctorResult::default(),
        };

        let response =
            GatewayCheckResponse { id: request.id, result: Some(result), ..Default::default() };
        responses.send(response).await.map_err(|_| Status::cancelled("the stream has ended"))
    }

    async fn check(&self, probe: Option<StoreProbe>) -> DoctorResult {
        let writing = probe.map(|probe| within(CHECK_TIMEOUT, self.write_probe(probe)));
        let failover = self.failover.run(&self.status, TRUNK_TIMEOUT);
        let (written, mut checks, failover) =
            tokio::join!(OptionFuture::from(writing), self.check_trunks(), failover);
        checks.extend(failover);

        let mut result = DoctorResult { checks, ..DoctorResult::default() };
        match written {
            Some(Ok(probe)) => result.probes = Some(StoreProbeList { probes: vec![probe] }),
            Some(Err(error)) => {
                result.checks.push(dependency_failed(DependencyKind::RecordingStore, error));
            }
            None => {}
        }

        let problems = self.status.not_ready_reasons();
        if !problems.is_empty() {
            let message = format!("takes no new calls: {}", problems.join("; "));
            result.checks.push(Check::Process.warning(message, NOT_READY_REMEDY));
        }

        let sip = ("sip", self.status.sip_tls.as_ref().and_then(SipTls::expiry));
        let certificates = self.status.cluster_tls.expiry_times().into_iter().chain([sip]);
        result.checks.extend(check_certificates(certificates));
        result
    }

    /// Writes a probe with a client of its own, so that the recording thread is not involved.
    async fn write_probe(&self, probe: StoreProbe) -> Result<StoreProbe, String> {
        let location = self.chunk_store.clone().ok_or(
            "the gateway cannot record calls, because it has no --recording-store although the \
             workers have one",
        )?;
        let open = move || {
            open_url_or_folder(&location, process_environment(), NetworkSettings::default())
        };
        let store = spawn_blocking(open).await.map_err(|error| error.to_string())?;
        let store = store.map_err(|error| format!("cannot open the store: {error:#}"))?;

        let relative = Path::from(probe_path(&probe));
        let path: Path = store.root.parts().chain(relative.parts()).collect();
        store.objects.put(&path, probe_name(&probe).into()).await.map_err(|error| {
            format!("cannot write a probe object: {}", mtls::describe_transport_error(&error))
        })?;
        Ok(probe)
    }

    async fn check_trunks(&self) -> Vec<CheckResult> {
        let since_ms = self.status.clock.now_ms();
        lock_trunks(&self.status.trunks).probe_now(since_ms);
        // Wake SIP worker 0, which sends the trunks' requests.
        self.router.send(0, SipWorkerMessage::DirectoryChanged);

        let deadline = Instant::now() + TRUNK_TIMEOUT;
        loop {
            let (results, is_complete) = lock_trunks(&self.status.trunks).probe_results(since_ms);
            if is_complete || Instant::now() >= deadline {
                return results;
            }
            sleep(TRUNK_POLL_INTERVAL).await;
        }
    }
}
