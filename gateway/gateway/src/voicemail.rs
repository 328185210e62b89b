//! Streams voicemail recordings to the nodes while the caller speaks, and fetches voicemails for
//! playback. It never blocks a SIP worker or a media thread.

mod speech_detector;

use std::{
    ops::Range,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::{Stream, StreamExt as _, stream, stream::FuturesUnordered};
use media::MediaLegId;
use mtls::GrpcChannelPool;
use proto::v1::{
    EndRecording, RecordingEnd, StoredAudioFile, VoicemailAudioChunk,
    messages_client::MessagesClient,
};
use tokio::{
    runtime::Handle,
    sync::{Semaphore, mpsc, watch},
    time::{Instant, sleep, timeout_at},
};

use self::speech_detector::SpeechDetector;
use crate::{
    audio_download::download_audio,
    cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints,
    node_requests::NodeRotation,
    prompt_resolver::PromptResolver,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Maximum number of concurrent recordings. Each can buffer three minutes of audio until a node has
/// stored it.
const RECORDINGS_MAX: usize = 500;
/// Capacity of a recording's audio queue in packets (two seconds).
pub(crate) const AUDIO_QUEUE_MAX: usize = 100;
/// Bytes per millisecond of 16-bit linear audio at 8 kHz.
const BYTES_PER_MS: usize = 16;
/// Milliseconds of voicemail audio per uploaded chunk. If the gateway crashes during a recording,
/// at most this much audio is lost.
const UPLOAD_CHUNK_MS: usize = 500;
/// Audio that is retained before the first and after the last speech, in samples (400 ms). It holds a
/// last syllable that is too quiet to count as speech.
const MARGIN_SAMPLES: usize = 400 * BYTES_PER_MS / 2;
/// Time that the nodes have to store a recording after it has ended.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(20);
/// Delay before an upload is retried on the next node.
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// Timeout for fetching a voicemail from one node.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);

/// A request to record a voicemail.
pub(crate) struct VoicemailRecordingRequest {
    pub(crate) tenant: u32,
    /// The `EndRecording` command to submit to the cluster when the recording ends. The recorder
    /// fills in the result fields.
    pub(crate) end_template: EndRecording,
    pub(crate) seconds_max: u32,
    pub(crate) silence_seconds: u32,
    /// The caller's audio. An empty chunk signals that the greeting has ended.
    pub(crate) chunks: mpsc::Receiver<Vec<i16>>,
}

/// Records, uploads and fetches voicemails. It is cheap to clone.
#[derive(Clone)]
pub(crate) struct VoicemailRecorder {
    nodes: Arc<[String]>,
    directory: SharedDirectory,
    channels: GrpcChannelPool,
    router: SipWorkerRouter,
    prompts: PromptResolver,
    permits: Arc<Semaphore>,
    runtime: Handle,
}

impl VoicemailRecorder {
    /// Creates a recorder that runs its tasks on the current Tokio runtime.
    pub(crate) fn new(
        nodes: &[String],
        directory: SharedDirectory,
        channels: GrpcChannelPool,
        router: SipWorkerRouter,
        prompts: PromptResolver,
    ) -> Self {
        let permits = Arc::new(Semaphore::new(RECORDINGS_MAX));
        Self {
            nodes: nodes.into(),
            directory,
            channels,
            router,
            prompts,
            permits,
            runtime: Handle::current(),
        }
    }

    /// Records a voicemail in a background task and sends the result to the SIP worker with index
    /// `worker`.
    pub(crate) fn record(&self, worker: usize, request: VoicemailRecordingRequest) {
        let (recorder, permit) = (self.clone(), Arc::clone(&self.permits).try_acquire_owned());
        self.runtime.spawn(async move {
            let tenant = request.tenant;
            let end = match permit {
                Ok(_held_until_stored) => recorder.record_and_upload(request).await,
                Err(_) => refuse_recording(request).await,
            };
            recorder.router.send(worker, SipWorkerMessage::RecordingEnded { tenant, end });
        });
    }

    /// Downloads a voicemail from the nodes into the audio cache, and then notifies the SIP worker
    /// with index `worker`, even on failure.
    pub(crate) fn fetch(&self, worker: usize, key: MediaLegId, audio_id: String) {
        let recorder = self.clone();
        self.runtime.spawn(async move {
            let endpoints = known_endpoints(&recorder.nodes, &recorder.directory);
            let download =
                |endpoint| download_audio(&recorder.channels, endpoint, &audio_id, FETCH_TIMEOUT);
            match NodeRotation::default().ask(&endpoints, download).await {
                Ok(audio) => recorder.prompts.cache_voicemail(&audio_id, audio.samples()),
                Err(why) => {
                    tracing::warn!(why, "cannot play a voicemail: no node returned its audio");
                }
            }
            recorder.router.send(worker, SipWorkerMessage::VoicemailFetched(key));
        });
    }

    async fn record_and_upload(&self, request: VoicemailRecordingRequest) -> EndRecording {
        let VoicemailRecordingRequest {
            tenant,
            end_template,
            seconds_max,
            silence_seconds,
            chunks,
        } = request;
        let (buffer, audio_added) = (SharedVoicemailAudio::default(), watch::channel(()).0);
        let listen = capture(chunks, &buffer, &audio_added, (seconds_max, silence_seconds));
        let input = VoicemailAudioChunk {
            shard: tenant,
            of: Some(end_template.clone()),
            ..VoicemailAudioChunk::default()
        };
        let (reason, stored) =
            tokio::join!(listen, self.upload_two_copies(&input, &buffer, &audio_added));
        let buffer = buffer.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(stored) = stored else {
            let reason = if buffer.retained().is_empty() { reason } else { RecordingEnd::Failed };
            return EndRecording { why: reason.into(), ..end_template };
        };
        let length_ms = buffer.length_ms();
        let retained = &buffer.bytes.as_chunks::<2>().0[buffer.retained()];
        let samples: Vec<i16> = retained.iter().map(|octets| i16::from_le_bytes(*octets)).collect();
        self.prompts.cache_voicemail(&stored.sound, &samples);
        EndRecording { sound: stored.sound, length_ms, why: reason.into(), ..end_template }
    }

    /// Uploads the voicemail to two nodes in parallel, so that it survives the failure of both this
    /// gateway and one node.
    ///
    /// Returns as soon as one node has stored the voicemail. The other upload continues in the
    /// background.
    async fn upload_two_copies(
        &self,
        input: &VoicemailAudioChunk,
        buffer: &SharedVoicemailAudio,
        audio_added: &watch::Sender<()>,
    ) -> Option<StoredAudioFile> {
        let in_use = Arc::new(Mutex::new([String::new(), String::new()]));
        let streams = [0, 1].map(|copy| {
            let (recorder, input, buffer, audio_added) =
                (self.clone(), input.clone(), Arc::clone(buffer), audio_added.clone());
            let in_use = Arc::clone(&in_use);
            self.runtime.spawn(async move {
                recorder.upload(&input, &buffer, &audio_added, (copy, &in_use)).await
            })
        });
        let mut streams: FuturesUnordered<_> = streams.into_iter().collect();
        while let Some(stored) = streams.next().await {
            if let Ok(Some(stored)) = stored {
                return Some(stored);
            }
        }
        None
    }

    /// Chooses the next node to try for one of a voicemail's two parallel uploads, skipping the
    /// node that the other upload uses. `position` is the round-robin cursor into the list of
    /// nodes.
    fn next_endpoint(
        &self,
        position: &mut usize,
        (copy, in_use): VoicemailUploadSlot<'_>,
    ) -> Option<String> {
        // The two copies of a voicemail must go to different nodes, so prefer the addresses in the
        // cluster configuration. An address from `--nodes` may be a load balancer or a second
        // address of the same node.
        let members = self
            .directory
            .load()
            .as_ref()
            .map(|view| view.endpoints.to_vec())
            .filter(|all| all.len() > 1);
        let endpoints = members.unwrap_or_else(|| known_endpoints(&self.nodes, &self.directory));
        let mut in_use = in_use.lock().unwrap_or_else(PoisonError::into_inner);
        let mut candidates = (0..endpoints.len()).map(|_| {
            *position = position.wrapping_add(1);
            &endpoints[*position % endpoints.len()]
        });
        let endpoint = candidates.find(|endpoint| **endpoint != in_use[1 - copy])?.clone();
        in_use[copy].clone_from(&endpoint);
        Some(endpoint)
    }

    /// Uploads one copy of the voicemail, trying each node in turn until one has stored it. Returns
    /// `None` on timeout or if the recording is empty.
    async fn upload(
        &self,
        input: &VoicemailAudioChunk,
        buffer: &SharedVoicemailAudio,
        audio_added: &watch::Sender<()>,
        stream: VoicemailUploadSlot<'_>,
    ) -> Option<StoredAudioFile> {
        let mut position = input.of.as_ref().map_or(0, |end_template| end_template.call as usize);
        loop {
            let endpoint = &self.next_endpoint(&mut position, stream)?;
            let mut client = MessagesClient::new(self.channels.channel(endpoint));
            let chunks = upload_stream(input.clone(), Arc::clone(buffer), audio_added.subscribe());
            let deadline = upload_deadline(buffer, audio_added.subscribe());
            let response = tokio::select! {
                response = client.record(chunks) => response,
                () = deadline => return None,
            };
            match response {
                Ok(stored) => {
                    return Some(stored.into_inner()).filter(|stored| !stored.sound.is_empty());
                }
                Err(status) => {
                    tracing::warn!(
                        endpoint,
                        why = status.message(),
                        "cannot upload a voicemail to the node"
                    )
                }
            }
            sleep(RETRY_DELAY).await;
        }
    }
}

type SharedVoicemailAudio = Arc<Mutex<VoicemailAudioBuffer>>;
/// Lets the two parallel uploads of a voicemail choose different nodes. The first element is this
/// upload's index (0 or 1). The second is a shared array with each upload's current node address.
type VoicemailUploadSlot<'a> = (usize, &'a Mutex<[String; 2]>);

/// The audio recorded so far.
#[derive(Default)]
struct VoicemailAudioBuffer {
    bytes: Vec<u8>,
    detector: SpeechDetector,
    ended: Option<Instant>,
}

impl VoicemailAudioBuffer {
    /// Appends audio samples to the recording. Returns whether those samples contain speech, and
    /// the recording's total length in bytes.
    fn append(&mut self, samples: &[i16]) -> (bool, usize) {
        self.bytes.extend(samples.iter().flat_map(|sample| sample.to_le_bytes()));
        (self.detector.push(samples), self.bytes.len())
    }

    /// Returns the range of samples to store, which is empty if the caller has not spoken.
    fn retained(&self) -> Range<usize> {
        self.detector.speech().map_or(0..0, |speech| {
            let end = (speech.end + MARGIN_SAMPLES).min(self.bytes.len() / 2);
            speech.start.saturating_sub(MARGIN_SAMPLES)..end
        })
    }

    /// Returns the duration from the start of the stored audio to the end of the last speech.
    fn length_ms(&self) -> u64 {
        let end = self.detector.speech().map_or(0, |speech| speech.end);
        ((end - self.retained().start) * 2 / BYTES_PER_MS) as u64
    }
}

/// Fails a recording once its greeting has ended. The shard would reject an earlier report, and the
/// caller would speak without being recorded.
async fn refuse_recording(mut request: VoicemailRecordingRequest) -> EndRecording {
    tracing::warn!(limit = RECORDINGS_MAX, "cannot record a voicemail: too many are in progress");
    while request.chunks.recv().await.is_some_and(|chunk| !chunk.is_empty()) {}
    EndRecording { why: RecordingEnd::Failed.into(), ..request.end_template }
}

/// Buffers audio until the recording ends, and returns the reason for the end.
async fn capture(
    mut chunks: mpsc::Receiver<Vec<i16>>,
    buffer: &SharedVoicemailAudio,
    audio_added: &watch::Sender<()>,
    (seconds_max, silence_seconds): (u32, u32),
) -> RecordingEnd {
    let silence = Duration::from_secs(silence_seconds.into());
    let bytes_max = seconds_max as usize * 1_000 * BYTES_PER_MS;
    // The deadline at which silence ends the recording. It is unset until the first audio chunk
    // arrives, so that the time spent playing the greeting does not count as silence.
    let mut quiet_until = None;
    let reason = loop {
        let next = match quiet_until {
            Some(until) => timeout_at(until, chunks.recv()).await,
            None => Ok(chunks.recv().await),
        };
        let Ok(next) = next else { break RecordingEnd::Silence };
        let Some(chunk) = next else { break RecordingEnd::Ordered };
        let (has_speech, length) =
            buffer.lock().unwrap_or_else(PoisonError::into_inner).append(&chunk);
        if quiet_until.is_none() || has_speech {
            quiet_until = Some(Instant::now() + silence);
        }
        if length >= bytes_max {
            break RecordingEnd::Full;
        }
        audio_added.send_replace(());
    };
    buffer.lock().unwrap_or_else(PoisonError::into_inner).ended = Some(Instant::now());
    audio_added.send_replace(());
    reason
}

/// Completes once `UPLOAD_TIMEOUT` has passed since the recording ended.
async fn upload_deadline(buffer: &SharedVoicemailAudio, mut audio_added: watch::Receiver<()>) {
    loop {
        let ended = buffer.lock().unwrap_or_else(PoisonError::into_inner).ended;
        match ended {
            Some(ended) => return tokio::time::sleep_until(ended + UPLOAD_TIMEOUT).await,
            None => drop(audio_added.changed().await),
        }
    }
}

/// Returns the gRPC request stream that uploads a voicemail while it is being recorded. It sends a
/// header, then the audio chunks, and finally the range of the audio that contains speech.
fn upload_stream(
    first: VoicemailAudioChunk,
    buffer: SharedVoicemailAudio,
    audio_added: watch::Receiver<()>,
) -> impl Stream<Item = VoicemailAudioChunk> + Send {
    let begin = (Some(first), buffer, audio_added, Some(0));
    stream::unfold(begin, |(first, buffer, mut audio_added, sent)| async move {
        if let Some(first) = first {
            return Some((first, (None, buffer, audio_added, sent)));
        }
        let sent: usize = sent?;
        loop {
            let (chunk, next) = {
                let buffer = buffer.lock().unwrap_or_else(PoisonError::into_inner);
                let left = &buffer.bytes[sent..];
                match buffer.ended {
                    Some(_) if left.len() <= UPLOAD_CHUNK_MS * BYTES_PER_MS => {
                        let retained = buffer.retained();
                        let last = VoicemailAudioChunk {
                            samples: left.to_vec(),
                            last: true,
                            kept: retained.end as u64,
                            skipped: retained.start as u64,
                            ..Default::default()
                        };
                        (Some(last), None)
                    }
                    _ if left.len() >= UPLOAD_CHUNK_MS * BYTES_PER_MS => {
                        let samples = left[..UPLOAD_CHUNK_MS * BYTES_PER_MS].to_vec();
                        (
                            Some(VoicemailAudioChunk { samples, ..Default::default() }),
                            Some(sent + UPLOAD_CHUNK_MS * BYTES_PER_MS),
                        )
                    }
                    _ => (None, None),
                }
            };
            match chunk {
                Some(chunk) => return Some((chunk, (None, buffer, audio_added, next))),
                // Wait for more recorded audio. The channel stays open for as long as the recording
                // exists.
                None => audio_added.changed().await.ok()?,
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::caller_name_tts::CallerNameTts;

    /// Runs a voicemail recording with `input` as the caller's audio. Returns why the recording
    /// ended, the uploaded bytes, and the number of samples left after trimming silence.
    async fn record_chunks(input: Vec<Vec<i16>>, hangs_up: bool) -> (RecordingEnd, Vec<u8>, u64) {
        let (to, from) = mpsc::channel(1_000);
        let (buffer, audio_added) = (SharedVoicemailAudio::default(), watch::channel(()).0);
        input
            .into_iter()
            .for_each(|chunk| to.try_send(chunk).expect("the channel should have capacity"));
        let keep = (!hangs_up).then_some(to);
        let sent = upload_stream(
            VoicemailAudioChunk::default(),
            Arc::clone(&buffer),
            audio_added.subscribe(),
        )
        .collect::<Vec<_>>();
        let (reason, sent) = tokio::join!(capture(from, &buffer, &audio_added, (3, 1)), sent);
        drop(keep);
        let last = sent.last().expect("the upload stream has a last chunk");
        assert!(last.last && sent[0].samples.is_empty());
        (
            reason,
            sent.iter().flat_map(|chunk| chunk.samples.clone()).collect(),
            last.kept - last.skipped,
        )
    }

    #[tokio::test(start_paused = true)]
    async fn no_recording_ends_during_its_greeting_even_above_the_limit() {
        let (media, _events) = media::MediaPlane::start(media::MediaConfig::default())
            .expect("the media plane starts");
        let nodes = crate::grpc_channels::node_channels(mtls::ClusterTls::off());
        let names = CallerNameTts::new(media.clone(), &[], Arc::default(), nodes.clone());
        let (router, mut inboxes) = SipWorkerRouter::new(1, 1);
        let prompts = PromptResolver::new(media, names, Arc::default());
        let recorder = VoicemailRecorder::new(&[], Arc::default(), nodes, router, prompts);
        let start = |_| {
            let (caller, chunks) = mpsc::channel(AUDIO_QUEUE_MAX);
            let request = VoicemailRecordingRequest {
                tenant: 1,
                end_template: EndRecording::default(),
                seconds_max: 180,
                silence_seconds: 5,
                chunks,
            };
            recorder.record(0, request);
            caller
        };
        let callers: Vec<_> = (0..=RECORDINGS_MAX).map(start).collect();
        let mut next_end = async || match tokio::time::timeout(
            Duration::from_secs(60),
            inboxes[0].internal.recv(),
        )
        .await
        {
            Ok(Some(SipWorkerMessage::RecordingEnded { end, .. })) => Some(end.why()),
            _ => None,
        };
        assert_eq!(next_end().await, None);

        // The first audio can arrive before the SIP worker has reported the end of the greeting.
        callers[RECORDINGS_MAX].try_send(vec![2_000; 160]).expect("the recorder listens");
        assert_eq!(next_end().await, None);

        for (caller, reason) in [(RECORDINGS_MAX, RecordingEnd::Failed), (0, RecordingEnd::Silence)]
        {
            callers[caller].try_send(Vec::new()).expect("the recorder listens");
            assert_eq!(next_end().await, Some(reason));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn recording_ends_on_silence_length_limit_or_hangup() {
        let (loud, quiet) = (vec![2_000; 160], vec![3; 160]);
        let (reason, sent, stored) =
            record_chunks([vec![loud.clone(); 50], vec![quiet.clone(); 40]].concat(), false).await;
        assert_eq!(
            (reason, sent.len(), stored),
            (RecordingEnd::Silence, 90 * 320, (50 + 20) * 160),
            "a short trailing silence is retained"
        );
        let (reason, sent, stored) = record_chunks(vec![loud.clone(); 200], false).await;
        assert_eq!((reason, sent.len(), stored), (RecordingEnd::Full, 150 * 320, 150 * 160));
        let (reason, _, stored) = record_chunks(vec![loud.clone(); 60], true).await;
        assert_eq!((reason, stored), (RecordingEnd::Ordered, 60 * 160));
        let (_, _, stored) =
            record_chunks([vec![quiet.clone(); 45], vec![loud; 60]].concat(), true).await;
        assert_eq!(stored, (20 + 60) * 160, "a long leading silence is removed");
        let (reason, _, stored) = record_chunks(vec![Vec::new(), quiet], false).await;
        assert_eq!(
            (reason, stored),
            (RecordingEnd::Silence, 0),
            "a recording without speech retains no audio"
        );
    }
}
