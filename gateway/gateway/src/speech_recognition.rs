//! Listens for a caller's utterance and has a cluster node transcribe it and match it with the
//! grammar. The start of speech and the result go to the SIP worker that owns the call leg.
//!
//! Sessions run on the main Tokio runtime, so that they cannot delay SIP or media threads. The audio
//! is kept in memory only. Answering machine detection runs in the same way, but needs no node.

mod machine_detection_session;
mod utterance_listener;

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use fair_share::{FairSemaphore, Limits};
use media::{
    MediaLegId, TappedAudio,
    endpointing::{Endpointer, UTTERANCE_MS_MAX, Utterance},
};
use mtls::GrpcChannelPool;
use proto::v1::{
    RecognitionOutcome, RecognitionResult, RecognizeRequest, RecognizeSpeech, SpeechGrammar,
    speech_recognition_client::SpeechRecognitionClient,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{
    runtime::Handle,
    sync::mpsc,
    time::{Instant, sleep_until, timeout, timeout_at},
};
use tokio_util::sync::CancellationToken;
use tonic::{Code, Request};

pub(crate) use self::machine_detection_session::MachineDetectionSession;
use self::utterance_listener::{wait_for_end, wait_for_speech};
use crate::{
    cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints,
    observability::metrics::GatewayMetrics,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Maximum number of packets (5 seconds) that wait for voice activity detection.
pub(crate) const TAPPED_PACKETS_MAX: usize = 250;
/// The pause that ends an utterance.
const END_SILENCE_MS: u64 = 700;
/// The pause that may follow an opening word, such as "um", in the answer to an open question.
const OPENING_SILENCE_MS: u64 = 1_200;
/// For this long after the pause that ended it, further speech continues an open answer or a string
/// of digits, unless the first part has already matched. VoiceXML calls this `incompletetimeout`.
const CONTINUATION_MS: u64 = 1_300;
/// The pause that ends a string of digits, which callers read out in groups.
const DIGITS_END_SILENCE_MS: u64 = 1_500;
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
    /// Index of the node that last returned a result. It is tried first, because other nodes may be
    /// down or have no engine.
    preferred_node: AtomicUsize,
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
            preferred_node: AtomicUsize::new(0),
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
        &self,
        key: MediaLegId,
        tenant_number: u32,
        order: RecognizeSpeech,
        mut audio: mpsc::Receiver<TappedAudio>,
    ) -> Option<()> {
        let (number, grammar) = (order.number, order.grammar.unwrap_or_default());
        let report = |result| {
            let message = SipWorkerMessage::SpeechReported { key, number, result };
            self.router.send(self.router.worker_of(key.call), message);
        };
        let mut speech = wait_for_speech(&mut audio, endpointer(&grammar)).await?;
        report(None);
        let cut_off = Instant::now() + Duration::from_millis(UTTERANCE_MS_MAX);
        let end_silence_ms = end_silence_ms(&grammar);
        let pause_max = Duration::from_millis(end_silence_ms + CONTINUATION_MS);
        let mut utterance = Utterance { samples: Vec::new(), is_truncated: false };
        let (result, speech_ended) = loop {
            let (part, speech_ended) = wait_for_end(&mut audio, speech, cut_off).await?;
            utterance.append(part);
            let samples: Vec<u8> =
                utterance.samples.iter().flat_map(|it| it.to_le_bytes()).collect();
            let request = RecognizeRequest {
                samples: samples.into(),
                grammar: Some(grammar.clone()),
                tenant_number,
            };
            let may_continue =
                !utterance.is_truncated && (is_open_question(&grammar) || grammar.digits_max > 1);
            let deadline = cut_off.min(speech_ended + pause_max);
            let more_speech = wait_for_speech(&mut audio, Endpointer::new(end_silence_ms));
            let final_result = async {
                let result = self.recognize(key.call, &request).await;
                // The rest of the sentence must not be matched alone: "I don't want to ... cancel".
                let outcome = result.as_ref().map(RecognitionResult::outcome);
                if may_continue && outcome == Ok(RecognitionOutcome::NoMatch) {
                    sleep_until(deadline).await;
                }
                result
            };
            speech = tokio::select! {
                result = final_result => break (result, speech_ended),
                Ok(Some(speech)) = timeout_at(deadline, more_speech), if may_continue => speech,
            };
        };
        let mut result = result.unwrap_or_else(|why| {
            tracing::warn!(
                call = format!("{:016x}", key.call),
                why,
                "speech recognition failed, so the IVR step falls back to its keys or `otherwise`"
            );
            let outcome = RecognitionOutcome::EngineFailed.into();
            RecognitionResult { outcome, ..RecognitionResult::default() }
        });
        if utterance.is_truncated {
            distrust_match(&mut result);
        }
        self.metrics.speech.record(result.outcome(), speech_ended.elapsed());
        report(Some(Box::new(result)));
        Some(())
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
        let first = self.preferred_node.load(Ordering::Relaxed);
        let mut why = "no node is known".to_owned();
        for slot in (first..first + endpoints.len()).map(|slot| slot % endpoints.len()) {
            let mut node = SpeechRecognitionClient::new(self.channels.channel(&endpoints[slot]));
            let mut request = Request::new(request.clone());
            let span =
                telemetry::start_rpc_client(METHOD, &endpoints[slot], request.metadata_mut());
            let response = node.recognize(request).await;
            telemetry::set_rpc_result(&span, &response);

            match response {
                Ok(result) => {
                    self.preferred_node.store(slot, Ordering::Relaxed);
                    return Ok(result.into_inner());
                }
                Err(status) => {
                    why = format!("{}: {}", endpoints[slot], status.message());
                    if status.code() == Code::InvalidArgument {
                        break;
                    }
                }
            }
        }
        Err(why)
    }
}

/// Returns true if the caller answers in their own words, rather than with digits, yes or no.
fn is_open_question(grammar: &SpeechGrammar) -> bool {
    grammar.digits_max <= 1 && grammar.intents.iter().any(|intent| !intent.phrases.is_empty())
}

const fn end_silence_ms(grammar: &SpeechGrammar) -> u64 {
    if grammar.digits_max > 1 { DIGITS_END_SILENCE_MS } else { END_SILENCE_MS }
}

fn endpointer(grammar: &SpeechGrammar) -> Endpointer {
    let endpointer = Endpointer::new(end_silence_ms(grammar));
    match is_open_question(grammar) {
        true => endpointer.with_opening_silence(OPENING_SILENCE_MS),
        false => endpointer,
    }
}

/// Weakens a match in speech that did not end, such as a radio's, so that it cannot route the call
/// without the caller's confirmation.
fn distrust_match(result: &mut RecognitionResult) {
    if result.outcome() == RecognitionOutcome::Match {
        result.digits.clear();
        result.set_outcome(match result.intent.is_empty() {
            true => RecognitionOutcome::NoMatch,
            false => RecognitionOutcome::Uncertain,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn match_in_endless_speech_is_not_trusted() {
        let distrusted = |intent: &str, digits: &str| {
            let (intent, digits) = (intent.to_owned(), digits.to_owned());
            let outcome = RecognitionOutcome::Match.into();
            let mut result = RecognitionResult { outcome, intent, digits, ..Default::default() };
            distrust_match(&mut result);
            (result.outcome(), result.digits)
        };
        assert_eq!(distrusted("billing", ""), (RecognitionOutcome::Uncertain, String::new()));
        assert_eq!(distrusted("", "1234"), (RecognitionOutcome::NoMatch, String::new()));
    }
}
