//! Listens for a caller's utterance and has a cluster node transcribe it and match it with the
//! grammar. The start of speech and the result go to the SIP worker that owns the call leg.
//!
//! Sessions run on the main Tokio runtime, so that they cannot delay SIP or media threads. The audio
//! is kept in memory only. Answering machine detection runs in the same way, but needs no node.

mod answer_tracker;
mod machine_detection_session;
mod pauses;
mod utterance_listener;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use fair_share::{FairSemaphore, Limits};
use media::{MediaLegId, TappedAudio};
use mtls::GrpcChannelPool;
use proto::v1::{
    RecognitionOutcome, RecognitionResult, RecognizeRequest, RecognizeSpeech,
    speech_recognition_client::SpeechRecognitionClient,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{
    runtime::Handle,
    sync::{mpsc, oneshot},
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response};

pub(crate) use self::machine_detection_session::MachineDetectionSession;
use self::{
    answer_tracker::{AnswerTracker, engine_failure},
    pauses::Pauses,
    utterance_listener::UtteranceListener,
};
use crate::{
    cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints,
    node_requests::NodeRotation,
    observability::metrics::GatewayMetrics,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Maximum number of packets (5 seconds) that wait for voice activity detection.
pub(crate) const TAPPED_PACKETS_MAX: usize = 250;
/// After a request that took this long, answers get no early requests. These would save little, and
/// add to the load of an engine that is probably overloaded.
const SLOW_REQUEST: Duration = Duration::from_secs(3);
/// Time limit for recognising an utterance, on all nodes together.
const RECOGNITION_TIMEOUT: Duration = Duration::from_secs(7);
/// The name of the RPC in traces.
const METHOD: &str = "cordboard.v1.SpeechRecognition/Recognize";
/// The concurrent requests to nodes. Utterances beyond their tenant's share fail at once.
const REQUESTS: Limits = Limits { tenant_max: 256, reserve: 64, waiting_max: 0 };

/// A request to recognise one utterance on a call leg.
#[derive(Debug)]
pub(crate) struct RecognitionSession {
    pub(crate) key: MediaLegId,
    pub(crate) tenant: u32,
    pub(crate) order: RecognizeSpeech,
    pub(crate) audio: mpsc::Receiver<TappedAudio>,
    /// Ends the session, including its request to a node.
    pub(crate) cancellation: CancellationToken,
}

/// Runs the speech recognition sessions of the gateway.
pub(crate) struct SpeechRecognizer {
    nodes: Vec<String>,
    directory: SharedDirectory,
    channels: GrpcChannelPool,
    router: SipWorkerRouter,
    metrics: Arc<GatewayMetrics>,
    runtime: Handle,
    permits: FairSemaphore,
    rotation: NodeRotation,
    /// True if the latest request took longer than [`SLOW_REQUEST`].
    is_engine_slow: AtomicBool,
}

impl SpeechRecognizer {
    /// Creates a recognizer that runs its sessions on the current runtime.
    pub(crate) fn new(
        nodes: &[String],
        directory: SharedDirectory,
        channels: GrpcChannelPool,
        router: SipWorkerRouter,
        metrics: Arc<GatewayMetrics>,
    ) -> Arc<Self> {
        Arc::new(Self {
            nodes: nodes.to_vec(),
            directory,
            channels,
            router,
            metrics,
            runtime: Handle::current(),
            permits: FairSemaphore::new("recognitions", REQUESTS),
            rotation: NodeRotation::default(),
            is_engine_slow: AtomicBool::new(false),
        })
    }

    /// Starts a session in the background.
    pub(crate) fn start(self: &Arc<Self>, session: RecognitionSession) {
        let recognizer = Arc::clone(self);
        let RecognitionSession { key, tenant, order, audio, cancellation } = session;
        self.runtime.spawn(async move {
            cancellation.run_until_cancelled(recognizer.run(key, tenant, order, audio)).await;
        });
    }

    /// Recognises one answer. Returns `None` if the leg closes first.
    async fn run(
        self: &Arc<Self>,
        key: MediaLegId,
        tenant_number: u32,
        order: RecognizeSpeech,
        audio: mpsc::Receiver<TappedAudio>,
    ) -> Option<()> {
        let (number, grammar) = (order.number, order.grammar.unwrap_or_default());
        let tell_worker = |message| self.router.send(self.router.worker_of(key.call), message);
        let report = |result| tell_worker(SipWorkerMessage::SpeechReported { key, number, result });
        let end_pause_ms = Pauses::new(&grammar).end_ms;
        let mut listener = UtteranceListener::wait_for_speech(audio, end_pause_ms).await?;
        report(None);

        let send = |samples: &[i16]| {
            let samples: Vec<u8> = samples.iter().flat_map(|it| it.to_le_bytes()).collect();
            let grammar = Some(grammar.clone());
            let request = RecognizeRequest { samples: samples.into(), grammar, tenant_number };
            self.start_request(key.call, request)
        };
        let set_waiting_tone = |is_on| {
            tell_worker(SipWorkerMessage::SetWaitingTone { key, number, is_on });
        };
        let starts_early = !self.is_engine_slow.load(Ordering::Relaxed);
        let tracker = AnswerTracker::new(&grammar, starts_early, Box::new(send));
        let result = tracker.run(&mut listener, set_waiting_tone).await?;

        self.metrics.speech.record(result.outcome(), Duration::from_millis(listener.pause_ms()));
        report(Some(Box::new(result)));
        Some(())
    }

    /// Recognises audio in the background, until the returned receiver is dropped.
    fn start_request(
        self: &Arc<Self>,
        call: u64,
        request: RecognizeRequest,
    ) -> oneshot::Receiver<RecognitionResult> {
        let (recognizer, (mut sender, receiver)) = (Arc::clone(self), oneshot::channel());
        self.runtime.spawn(async move {
            let started = Instant::now();
            let result = tokio::select! {
                result = recognizer.recognize(call, &request) => result,
                () = sender.closed() => return,
            };
            recognizer.is_engine_slow.store(started.elapsed() > SLOW_REQUEST, Ordering::Relaxed);

            let _ = sender.send(result.unwrap_or_else(|why| {
                tracing::warn!(
                    call = format!("{call:016x}"),
                    why,
                    "speech recognition failed, so the IVR step falls back to its keys or `otherwise`"
                );
                engine_failure()
            }));
        });
        receiver
    }

    /// Returns the result for an utterance, or the reason why there is none.
    async fn recognize(
        &self,
        call: u64,
        request: &RecognizeRequest,
    ) -> Result<RecognitionResult, String> {
        let span = Span::of_call(call, "speech recognition", TraceSpanKind::Internal);
        let tenant = request.tenant_number.to_string();
        let result = match self.permits.acquire(&tenant).await {
            Ok(_permit) => timeout(RECOGNITION_TIMEOUT, span.scope(self.ask_nodes(request)))
                .await
                .unwrap_or_else(|_| Err("no node returned a result in time".to_owned())),
            Err(error) => Err(error.to_string()),
        };

        match result.as_ref().map(RecognitionResult::outcome) {
            Ok(RecognitionOutcome::EngineFailed) => span.fail("engine-failed", ""),
            Ok(outcome) => span.set("cordboard.outcome", outcome.word()),
            Err(why) => span.fail("unavailable", why),
        }
        result
    }

    /// Sends the request to each node in turn and returns the first result. A node reports the
    /// failure of an engine as a result, so the engines are not asked twice.
    async fn ask_nodes(&self, request: &RecognizeRequest) -> Result<RecognitionResult, String> {
        let endpoints = known_endpoints(&self.nodes, &self.directory);
        let response = self.rotation.ask(&endpoints, |endpoint| async move {
            let mut node = SpeechRecognitionClient::new(self.channels.channel(endpoint));
            let mut request = Request::new(request.clone());
            let span = telemetry::start_rpc_client(METHOD, endpoint, request.metadata_mut());
            let response = node.recognize(request).await;
            telemetry::set_rpc_result(&span, &response);
            response
        });
        response.await.map(Response::into_inner)
    }
}
