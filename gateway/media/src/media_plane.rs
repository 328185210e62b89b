//! Defines `MediaPlane`, through which the gateway controls the media threads. Its methods open RTP
//! sockets and send commands to those threads, which do all packet processing.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use crate::announcement_playback::AnnouncementPlayback;
use crate::call_capture::{CaptureBatch, CaptureOutbox, CaptureTarget};
use crate::event_loop::{
    LegSocket, MediaCommand, MediaEventLoop, MediaThreadContext, PollerWaker, SocketPoller,
};
use crate::leg_table::LegWithSocket;
use crate::media_config::MediaConfig;
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::media_error::MediaError;
use crate::media_interface::{
    AudioSources, AudioWatch, EgressFilter, InfoDigit, MediaBackend, MediaEventReceiver,
    MediaLegId, RtpEndpoint, SilenceSuppression,
};
use crate::media_leg::MediaLeg;
use crate::mixer::{LEGS_MAX, distinct_other_legs};
use crate::prompt_store::PromptStore;
use crate::recording_pause::{PauseCause, PauseEffect};
use crate::rtp_ports::{self, RtpPortAllocation, RtpPortPool};
use crate::speech_tap::TappedAudioSender;
use crate::thread_assignment::MediaThreadAssignment;
use crate::thread_load::{LoadMeter, ThreadLoad};
use crate::voice_bot::BotMediaPort;
use crate::voicemail_recorder::RecordedAudioSender;
use crate::webrtc::DtlsIdentity;

/// The capacity of a media thread's command queue. Senders block while the queue is full.
const COMMAND_QUEUE_CAPACITY: usize = 4_096;

/// The position, within an outgoing RTP stream's random seed, of the high byte of the initial
/// sequence number.
const SEQUENCE_SEED_INDEX: usize = 8;

/// The maximum number of media threads.
pub const THREADS_MAX: usize = 64;

/// A cheaply cloned handle to the running media plane. The threads stop when the last handle is
/// dropped.
///
/// Commands that one thread sends for a leg take effect in order. Commands for legs that are not
/// open are counted and ignored. Network errors never make a command fail.
#[derive(Clone)]
pub struct MediaPlane {
    shared: Arc<MediaPlaneState>,
}

struct MediaPlaneState {
    workers: Vec<MediaThreadHandle>,
    /// Records which media thread handles each call. The lock is held while a command is sent, so
    /// that the call cannot move to another thread in the meantime. Media threads never take this
    /// lock.
    assignment: Mutex<MediaThreadAssignment>,
    threads: Vec<JoinHandle<()>>,
    stop: Arc<AtomicBool>,
    ports: Arc<RtpPortPool>,
    identity: Arc<DtlsIdentity>,
    prompts: PromptStore,
    warnings: Vec<String>,
}

/// The command channel, waker, counters and captured audio of one media thread.
struct MediaThreadHandle {
    commands: SyncSender<MediaCommand>,
    waker: PollerWaker,
    load: Arc<ThreadLoad>,
    wake_pending: Arc<AtomicBool>,
    counters: Arc<MediaThreadCounters>,
    captured: Arc<CaptureOutbox>,
}

impl MediaPlane {
    /// Loads the prompts and starts the media threads without binding any port.
    ///
    /// # Errors
    ///
    /// Fails if the configuration is invalid or a thread or poller cannot be created. Unusable
    /// prompts and badly chosen ports only cause [`MediaPlane::warnings`].
    pub fn start(config: MediaConfig) -> Result<(MediaPlane, MediaEventReceiver), MediaError> {
        let MediaConfig {
            ip,
            ports: range,
            threads,
            packed_calls_max,
            load_percent_max,
            prompts: folder,
            prompts_seconds_max,
            rtp_timeout_ms,
            events_max,
            receive_buffer_bytes,
            dscp,
        } = config;
        if threads == 0 || threads > THREADS_MAX {
            return Err(MediaError::Config("the number of media threads must be from 1 to 64"));
        }
        if range.is_empty() || *range.start() == 0 {
            return Err(MediaError::Config("the RTP port range must not be empty or start at 0"));
        }
        let (mut prompts, errors) = PromptStore::load(folder.as_deref());
        prompts.seconds_max = prompts_seconds_max;
        let mut warnings = rtp_ports::warnings(&range);
        warnings.extend(errors.iter().map(ToString::to_string));
        let ports = Arc::new(RtpPortPool::new(ip, range, receive_buffer_bytes, dscp));
        let (events, receiver) = tokio::sync::mpsc::channel(events_max.max(1));
        let assignment = Mutex::new(MediaThreadAssignment::new(threads, packed_calls_max));
        let (workers, stop, identity) =
            (Vec::new(), Arc::default(), Arc::new(DtlsIdentity::new()?));
        let mut shared = MediaPlaneState {
            workers,
            assignment,
            threads: Vec::new(),
            stop,
            ports,
            identity,
            prompts,
            warnings,
        };
        let start = Instant::now();
        let unix_ms_at_start =
            SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis() as u64);
        for number in 0..threads {
            let poller = SocketPoller::new().map_err(MediaError::Start)?;
            let (commands, command_receiver) = sync_channel(COMMAND_QUEUE_CAPACITY);
            let worker = MediaThreadHandle {
                commands,
                waker: poller.waker(),
                load: Arc::default(),
                wake_pending: Arc::default(),
                counters: Arc::default(),
                captured: Arc::default(),
            };
            let context = MediaThreadContext {
                poller,
                load: LoadMeter::new(Arc::clone(&worker.load), load_percent_max),
                commands: command_receiver,
                wake_pending: Arc::clone(&worker.wake_pending),
                stop: Arc::clone(&shared.stop),
                events: events.clone(),
                ports: Arc::clone(&shared.ports),
                counters: Arc::clone(&worker.counters),
                captured: Arc::clone(&worker.captured),
                identity: Arc::clone(&shared.identity),
                rtp_timeout_ms,
                unix_ms_at_start,
                start,
            };
            shared.workers.push(worker);
            let thread = std::thread::Builder::new().name(format!("media-{number}"));
            shared.threads.push(
                thread
                    .spawn(move || MediaEventLoop::new(context).run())
                    .map_err(MediaError::Start)?,
            );
        }
        Ok((MediaPlane { shared: Arc::new(shared) }, receiver))
    }

    /// Returns startup warnings for the operator: overlap with ephemeral ports, a low open files
    /// limit and skipped prompts.
    pub fn warnings(&self) -> &[String] {
        &self.shared.warnings
    }

    /// Returns a counter's total over all threads since startup.
    pub fn count(&self, count: MediaCounter) -> u64 {
        self.shared.workers.iter().map(|worker| worker.counters.get(count)).sum()
    }

    /// Returns the share of the last second for which the busiest thread was working, from 0 to 1.
    pub fn load(&self) -> f32 {
        self.shared.workers.iter().map(|worker| worker.load.ratio()).fold(0.0, f32::max)
    }

    /// Returns true if any thread is too busy for new calls (see [`MediaConfig::load_percent_max`]).
    pub fn is_overloaded(&self) -> bool {
        self.shared.workers.iter().any(|worker| worker.load.is_overloaded())
    }

    /// Returns the SHA-256 fingerprint of the DTLS certificate, which is regenerated whenever the
    /// process starts.
    pub fn fingerprint(&self) -> [u8; 32] {
        self.shared.identity.fingerprint
    }

    /// Checks that a few more legs could be opened, with file descriptors to spare.
    ///
    /// # Errors
    ///
    /// Fails as [`MediaPlane::open`] soon would.
    pub fn check_headroom(&self) -> Result<(), MediaError> {
        self.shared.ports.check_headroom()
    }

    /// Returns the number of open legs.
    pub fn open_legs(&self) -> usize {
        self.shared.ports.open_legs()
    }

    /// Returns the number of legs whose audio is encoded in a codec other than G.711.
    pub fn transcoded_legs(&self) -> usize {
        let counters = self.shared.workers.iter().map(|worker| &worker.counters);
        counters.map(|counters| counters.transcoded_legs.load(Ordering::Relaxed)).sum()
    }

    /// Returns true if an audio prompt with this name exists. If it does not,
    /// [`MediaPlane::set_sources`] substitutes music on hold.
    pub fn has_prompt(&self, name: &str) -> bool {
        self.shared.prompts.find(name).is_some()
    }

    /// Reserves and binds an RTP port for a leg. For a leg that is already open, returns the same
    /// port.
    ///
    /// # Errors
    ///
    /// Fails with [`MediaError::NoPort`], [`MediaError::OpenFiles`] or another system error.
    pub fn open(&self, key: MediaLegId) -> Result<u16, MediaError> {
        let mut seed = [0; 12];
        getrandom::fill(&mut seed)
            .map_err(|error| MediaError::Start(std::io::Error::other(error.to_string())))?;
        // Keep the initial RTP sequence number below 32,768, as RFC 3711 recommends. An SRTP
        // receiver could otherwise miss a wraparound if the first packets are lost.
        seed[SEQUENCE_SEED_INDEX] &= 0x7F;
        match self.shared.ports.open(key)? {
            RtpPortAllocation::Existing(port) => Ok(port),
            RtpPortAllocation::New(port, socket) => {
                let connection = LegSocket { socket, port, last_read_ms: 0 };
                let open_leg = LegWithSocket { leg: MediaLeg::new(key, seed), connection };
                let load_of = |thread: usize| self.shared.workers[thread].load.ratio();
                self.shared.assignment().add_leg(key.call, load_of);
                if self.shared.send(key, MediaCommand::AddLegs { legs: vec![open_leg] }) {
                    return Ok(port);
                }
                self.shared.assignment().remove_leg(key.call);
                self.shared.ports.remove_leg(key);
                self.shared.ports.release(port);
                Err(MediaError::Stopped)
            }
        }
    }

    /// Sets or updates the RTP parameters of the leg's remote party. Repeating the same parameters
    /// has no effect. After a change, the leg relearns the address from which the remote party
    /// sends (RTP latching).
    pub fn connect(&self, key: MediaLegId, remote: RtpEndpoint) {
        self.shared.send(key, MediaCommand::Connect { key, remote, egress: None });
    }

    /// Sets what a call leg hears: an optional looping prompt and the audio of other legs. Sources
    /// that the leg already hears continue without a gap, and other legs are not affected.
    ///
    /// Only the first [`LEGS_MAX`] source legs are used, not counting the leg itself. A single
    /// source leg is relayed unchanged, and its key presses are sent on in the leg's own DTMF mode.
    /// Multiple sources are mixed every 20 ms, and only the key presses of `key_sources` are sent on. A
    /// closed source leg is silent.
    ///
    /// A new prompt starts at a position derived from Unix time, so that it resumes near the same
    /// point after a failover. A prompt that the leg heard before continues where it stopped. An
    /// unknown prompt name plays music on hold.
    ///
    /// Source legs may belong to other calls. Adding or removing such a leg can move calls between
    /// media threads, and this method then blocks until the move is complete.
    pub fn set_sources(&self, key: MediaLegId, sources: &AudioSources) {
        let prompts = &self.shared.prompts;
        let prompt = sources.prompt.as_deref().map(|name| {
            prompts.find(name).unwrap_or_else(|| {
                tracing::warn!(prompt = name, "prompt not found; playing music on hold instead");
                Arc::clone(prompts.music())
            })
        });
        let legs = distinct_other_legs(key, &sources.legs);
        let calls = legs
            .iter()
            .take(LEGS_MAX)
            .map(|leg| leg.call)
            .filter(|call| *call != key.call)
            .collect();
        let key_sources = sources.key_sources.clone();
        let command = MediaCommand::SetSources { key, prompt, legs, key_sources };
        self.shared.send_linked(key, calls, command);
    }

    /// Plays an announcement once to a call leg, *instead of* its usual audio. Meanwhile, the leg's
    /// looping prompt is paused and the audio from other legs is dropped. Other legs still hear
    /// this leg.
    ///
    /// Each entry of `parts` is a prompt name or a number to speak, such as `#12`. That example
    /// uses the prompt `number-12` if it exists, and otherwise `digit-1` and `digit-2`. Missing
    /// prompts are counted and skipped, and a chime plays if all are missing. An empty `parts`
    /// stops the current announcement.
    ///
    /// `number` is the announcement's ID. A new ID replaces the current announcement, and a
    /// repeated ID is ignored. If `notify` is set,
    /// [`MediaEvent::AnnouncementFinished`](crate::MediaEvent::AnnouncementFinished) is emitted
    /// when the announcement has played in full.
    ///
    /// Playback starts once the remote party is connected and receiving. It waits up to
    /// [`LATE_MS_MAX`](crate::LATE_MS_MAX) in total for prompts that are still being synthesized.
    /// It ends early if a source leg is added or the leg's sources change to silence.
    pub fn announce(&self, key: MediaLegId, number: u32, parts: &[String], notify: bool) {
        let (announcement, missing) = AnnouncementPlayback::of_parts(&self.shared.prompts, parts);
        self.shared
            .send(key, MediaCommand::Announce { key, number, announcement, missing, notify });
    }

    /// Sends the remote party's audio to `to` as linear PCM, except during announcements. `None`
    /// stops recording. Media threads never block on the channel.
    pub fn record(&self, key: MediaLegId, to: Option<RecordedAudioSender>) {
        self.shared.send(key, MediaCommand::Record { key, to });
    }

    /// Sends the remote party's audio to `to` for speech recognition: decoded, in order, and also
    /// during announcements. `None` removes the tap. Media threads never block on the channel.
    pub fn tap_speech(&self, key: MediaLegId, to: Option<TappedAudioSender>) {
        self.shared.send(key, MediaCommand::TapSpeech { key, to });
    }

    /// Copies the leg's audio to a call recording, or stops doing so if `target` is `None`.
    ///
    /// The payloads that the remote party sends are captured, except telephone events and comfort
    /// noise. For the customer, announcements and the voice bot are captured too, but looping
    /// prompts and other legs are not. [`MediaPlane::collect_captured`] returns the audio.
    pub fn capture(&self, key: MediaLegId, target: Option<CaptureTarget>) {
        self.shared.send(key, MediaCommand::Capture { key, target });
    }

    /// Passes the audio that each media thread has captured since the last call to `consume`. The
    /// threads hand their audio over every 100 ms. `buffer` is only there to reuse memory.
    ///
    /// While any leg is being captured, returns the Unix time in milliseconds up to which the audio
    /// is complete.
    pub fn collect_captured(
        &self,
        buffer: &mut CaptureBatch,
        mut consume: impl FnMut(&CaptureBatch),
    ) -> Option<u64> {
        let complete_until = self.shared.workers.iter().filter_map(|worker| {
            let complete_until_ms = worker.captured.collect(buffer);
            consume(buffer);
            complete_until_ms
        });
        complete_until.min()
    }

    /// Adds or replaces a prompt at run time, without affecting playback in progress. Returns false
    /// if the total length of the added prompts would exceed [`MediaConfig::prompts_seconds_max`].
    pub fn put_prompt(&self, name: &str, samples: &[i16]) -> bool {
        self.shared.prompts.put(name, samples)
    }

    /// Reserves a prompt name, so that announcements can refer to the prompt before
    /// [`MediaPlane::put_prompt`] supplies its audio. Returns false if the name already exists or
    /// is reserved.
    pub fn reserve_prompt(&self, name: &str) -> bool {
        self.shared.prompts.reserve(name)
    }

    /// Removes the prompts that were added or reserved at run time and for which `is_wanted`
    /// returns false.
    pub fn retain_prompts(&self, is_wanted: &dyn Fn(&str) -> bool) {
        self.shared.prompts.retain(is_wanted);
    }

    /// Connects a voice bot to the leg. The bot's audio is mixed with the leg's sources, and the
    /// bot receives the remote party's audio in any codec. Announcements take precedence over the
    /// bot. `None` disconnects the bot.
    pub fn set_bot(&self, key: MediaLegId, bot: Option<BotMediaPort>) {
        self.shared.send(key, MediaCommand::SetBot { key, bot: bot.map(Box::new) });
    }

    /// Passes a digit from the remote party's SIP INFO request to the leg's DTMF detector.
    pub fn receive_info_digit(&self, key: MediaLegId, info: InfoDigit) {
        self.shared.send(key, MediaCommand::InfoDigit { key, info });
    }

    /// Closes the leg, if it is open. Its port is released shortly afterwards.
    pub fn close(&self, key: MediaLegId) {
        if self.shared.ports.remove_leg(key) {
            self.shared.send_linked(key, Vec::new(), MediaCommand::Close { key });
            self.shared.assignment().remove_leg(key.call);
        }
    }
}

impl MediaBackend for MediaPlane {
    fn open(&self, key: MediaLegId) -> Result<u16, MediaError> {
        self.open(key)
    }

    fn connect(&self, key: MediaLegId, remote: RtpEndpoint, egress: Arc<dyn EgressFilter>) {
        self.shared.send(key, MediaCommand::Connect { key, remote, egress: Some(egress) });
    }

    fn set_sources(&self, key: MediaLegId, sources: &AudioSources) {
        self.set_sources(key, sources);
    }

    fn announce(&self, key: MediaLegId, number: u32, parts: &[String], notify: bool) {
        self.announce(key, number, parts, notify);
    }

    fn record(&self, key: MediaLegId, to: Option<RecordedAudioSender>) {
        self.record(key, to);
    }

    fn tap_speech(&self, key: MediaLegId, to: Option<TappedAudioSender>) {
        self.tap_speech(key, to);
    }

    fn set_waiting_tone(&self, key: MediaLegId, is_on: bool) {
        self.shared.send(key, MediaCommand::SetWaitingTone { key, is_on });
    }

    fn capture(&self, key: MediaLegId, target: Option<CaptureTarget>) {
        self.capture(key, target);
    }

    fn watch(&self, key: MediaLegId, watch: AudioWatch) {
        self.shared.send(key, MediaCommand::Watch { key, watch });
    }

    fn resume(&self, key: MediaLegId, suppression: SilenceSuppression) {
        self.shared.send(key, MediaCommand::Resume { key, suppression });
    }

    fn pause(&self, key: MediaLegId, cause: PauseCause, effect: Option<PauseEffect>) {
        self.shared.send(key, MediaCommand::Pause { key, cause, effect });
    }

    fn play(&self, key: MediaLegId, parts: &[String]) {
        let (announcement, missing) = AnnouncementPlayback::of_parts(&self.shared.prompts, parts);
        self.shared.send(key, MediaCommand::Play { key, announcement, missing });
    }

    fn set_bot(&self, key: MediaLegId, bot: Option<BotMediaPort>) {
        self.set_bot(key, bot);
    }

    fn receive_info_digit(&self, key: MediaLegId, info: InfoDigit) {
        self.receive_info_digit(key, info);
    }

    fn close(&self, key: MediaLegId) {
        self.close(key);
    }
}

impl MediaPlaneState {
    fn assignment(&self) -> MutexGuard<'_, MediaThreadAssignment> {
        self.assignment.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a command to the call's thread. Returns false if that thread has stopped.
    fn send(&self, key: MediaLegId, command: MediaCommand) -> bool {
        let assignment = self.assignment();
        self.workers[assignment.thread_of(key.call)].send(command)
    }

    /// Sends a command that changes the audio sources of leg `key`. `calls` lists the other calls
    /// that the leg will hear from now on.
    ///
    /// Calls that exchange audio must share a media thread. They are therefore moved together
    /// before the command is sent, and calls that no longer exchange audio are moved apart
    /// afterwards.
    fn send_linked(&self, key: MediaLegId, mut calls: Vec<u64>, command: MediaCommand) {
        let mut assignment = self.assignment();
        if !self.ports.is_open(key) {
            calls.clear();
        }
        let both = [assignment.source_calls(key), &calls].concat();
        self.move_calls(assignment.link(key, both));
        self.workers[assignment.thread_of(key.call)].send(command);
        self.move_calls(assignment.link(key, calls));
    }

    /// Moves calls, with their sockets and state, between media threads. Each tuple holds a call
    /// ID, the index of its current thread and the index of its new thread.
    fn move_calls(&self, moves: Vec<(u64, usize, usize)>) {
        for (call, from, to) in moves {
            let (legs, taken) = sync_channel(1);
            self.workers[from].send(MediaCommand::RemoveCall { call, legs });
            // If the receive fails, the call's previous media thread has stopped and there are no
            // legs left to move.
            if let Ok(legs) = taken.recv() {
                self.workers[to].send(MediaCommand::AddLegs { legs });
            }
        }
    }
}

impl MediaThreadHandle {
    /// Queues a command and wakes the thread. Returns false if the thread has stopped.
    fn send(&self, command: MediaCommand) -> bool {
        if self.commands.send(command).is_err() {
            return false;
        }
        if !self.wake_pending.swap(true, Ordering::SeqCst)
            && let Err(error) = self.waker.wake()
        {
            tracing::error!(%error, "cannot notify an RTP media thread of new work");
        }
        true
    }
}

impl Drop for MediaPlaneState {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Release);
        for worker in &self.workers {
            // Wake each media thread so that it sees the stop flag. If that fails, return without
            // joining the threads, which stop at their next packet or timer.
            if let Err(error) = worker.waker.wake() {
                tracing::error!(%error, "cannot notify an RTP media thread of new work");
                return;
            }
        }
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a media thread has panicked");
            }
        }
    }
}
