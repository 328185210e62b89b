//! The event loop of a media thread, which owns its sockets, timer wheel and legs. The loop never
//! blocks on another thread and never exits because of an error.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::Sender;

use self::decoded_audio::DecodedAudioCache;
use self::ice_dtls::QueuedDtlsDatagram;
pub(crate) use self::leg_socket::LegSocket;
use self::leg_socket::{send_report, unprotect_in_place};
pub(crate) use self::socket_poller::{PollerWaker, SocketPoller};
use crate::announcement_playback::AnnouncementPlayback;
use crate::audio_watch::AudioWatcher;
use crate::call_capture::{CaptureOutbox, CaptureTarget, CaptureWriter, LegCapture};
use crate::leg_table::{LegTable, LegWithSocket, MediaCommandIgnored};
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::media_interface::{
    AudioWatch, EgressFilter, InfoDigit, MediaEvent, MediaLegId, RtpEndpoint, SilenceSuppression,
};
use crate::media_leg::{ReceivedPacket, SAMPLES_PER_MS};
use crate::packet_scope::PacketScope;
use crate::prompt_store::EncodedPrompt;
use crate::recording_pause::{PauseCause, PauseEffect};
use crate::rtp_ports::RtpPortPool;
use crate::speech_tap::{SpeechTap, TappedAudioSender};
use crate::thread_load::LoadMeter;
use crate::voice_bot::BotMediaPort;
use crate::voicemail_recorder::RecordedAudioSender;
use crate::webrtc::DtlsIdentity;

mod audio_playback;
mod decoded_audio;
mod dtmf_masking;
mod dtmf_relay;
mod event_capture;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod ice_dtls;
mod leg_socket;
mod periodic_leg_checks;
mod repacketization;
mod rtp_relay;
mod socket_poller;

/// The size of the receive buffer. A 20 ms RTP packet has 172 octets, and an Ethernet frame has
/// 1,500.
const DATAGRAM_BYTES_MAX: usize = 2_048;
/// The maximum number of datagrams read from one socket before other sockets are served.
const READS_MAX: usize = 16;
/// A socket that is readable again within this time may hold a burst, so it is read until it is
/// empty. Any other socket almost always holds one datagram.
const BURST_INTERVAL_MS: u64 = 7;
/// A thread with many legs starts at most one iteration in this time, because waking up costs more
/// than relaying a packet. This is also the longest delay that it adds.
const ITERATION_INTERVAL: Duration = Duration::from_millis(4);
/// With fewer legs, an iteration would rarely collect more than one packet.
const BATCHING_LEGS_MIN: usize = 20;
/// The maximum number of gateway commands handled per event loop iteration, so that a burst of
/// commands cannot delay audio.
const COMMANDS_MAX: usize = 1_024;

/// A command from `MediaPlane` to a media thread.
///
/// To move a call between threads, `MediaPlane` takes its legs from one thread with `RemoveCall`
/// and gives them to the other with `AddLegs`.
#[derive(Debug)]
pub(crate) enum MediaCommand {
    AddLegs {
        legs: Vec<LegWithSocket<LegSocket>>,
    },
    RemoveCall {
        call: u64,
        legs: SyncSender<Vec<LegWithSocket<LegSocket>>>,
    },
    Connect {
        key: MediaLegId,
        remote: RtpEndpoint,
        egress: Option<Arc<dyn EgressFilter>>,
    },
    SetSources {
        key: MediaLegId,
        prompt: Option<Arc<EncodedPrompt>>,
        legs: Vec<MediaLegId>,
        key_sources: Box<[MediaLegId]>,
    },
    Announce {
        key: MediaLegId,
        number: u32,
        announcement: Option<AnnouncementPlayback>,
        missing: u64,
        notify: bool,
    },
    Record {
        key: MediaLegId,
        to: Option<RecordedAudioSender>,
    },
    SetWaitingTone {
        key: MediaLegId,
        is_on: bool,
    },
    TapSpeech {
        key: MediaLegId,
        to: Option<TappedAudioSender>,
    },
    Capture {
        key: MediaLegId,
        target: Option<CaptureTarget>,
    },
    Pause {
        key: MediaLegId,
        cause: PauseCause,
        effect: Option<PauseEffect>,
    },
    Watch {
        key: MediaLegId,
        watch: AudioWatch,
    },
    Resume {
        key: MediaLegId,
        suppression: SilenceSuppression,
    },
    Play {
        key: MediaLegId,
        announcement: Option<AnnouncementPlayback>,
        missing: u64,
    },
    SetBot {
        key: MediaLegId,
        bot: Option<Box<BotMediaPort>>,
    },
    InfoDigit {
        key: MediaLegId,
        info: InfoDigit,
    },
    Close {
        key: MediaLegId,
    },
}

/// The resources and settings with which a media thread starts.
pub(crate) struct MediaThreadContext {
    pub(crate) poller: SocketPoller,
    pub(crate) load: LoadMeter,
    pub(crate) commands: Receiver<MediaCommand>,
    /// True if the media thread has been woken and has not yet read its command queue. Senders skip
    /// the wake-up system call while this is set.
    pub(crate) wake_pending: Arc<AtomicBool>,
    pub(crate) stop: Arc<AtomicBool>,
    pub(crate) events: Sender<MediaEvent>,
    pub(crate) ports: Arc<RtpPortPool>,
    pub(crate) counters: Arc<MediaThreadCounters>,
    pub(crate) captured: Arc<CaptureOutbox>,
    /// The DTLS certificate presented to browsers.
    pub(crate) identity: Arc<DtlsIdentity>,
    pub(crate) rtp_timeout_ms: u32,
    /// The Unix time in milliseconds that corresponds to `start`. The position in looping music on
    /// hold is derived from Unix time, so that it is the same on all gateways.
    pub(crate) unix_ms_at_start: u64,
    pub(crate) start: Instant,
}

pub(crate) struct MediaEventLoop {
    context: MediaThreadContext,
    leg_table: LegTable<LegSocket>,
    /// True if a socket still had datagrams after [`READS_MAX`] reads in this iteration.
    datagrams_left: bool,
    /// The legs whose announcement or DTMF has just ended. Each entry holds the leg's index in the
    /// leg table and, if the gateway asked to be notified, the announcement's ID.
    finished_announcements: Vec<(u32, Option<(u32, bool)>)>,
    next_housekeeping_ms: u64,
    /// DTLS datagrams from browsers that are waiting to be processed.
    dtls_queue: VecDeque<QueuedDtlsDatagram>,
    commands_left: bool,
    incoming: Box<[u8]>,
    outgoing: [u8; DATAGRAM_BYTES_MAX],
    decoded: DecodedAudioCache,
    capture: CaptureWriter,
}

impl MediaEventLoop {
    pub(crate) fn new(context: MediaThreadContext) -> MediaEventLoop {
        MediaEventLoop {
            capture: CaptureWriter::new(Arc::clone(&context.captured), context.unix_ms_at_start),
            context,
            leg_table: LegTable::new(),
            datagrams_left: false,
            finished_announcements: Vec::new(),
            next_housekeeping_ms: 0,
            dtls_queue: VecDeque::new(),
            commands_left: false,
            incoming: Box::new([0; DATAGRAM_BYTES_MAX]),
            outgoing: [0; DATAGRAM_BYTES_MAX],
            decoded: DecodedAudioCache::EMPTY,
        }
    }

    /// Runs the media thread's event loop until the last `MediaPlane` handle is dropped.
    pub(crate) fn run(mut self) {
        let (mut readable, mut finished) = (Vec::new(), self.context.start.elapsed());
        while !self.context.stop.load(Ordering::Acquire) {
            let timeout = self.poll_timeout();
            if timeout.is_none() {
                self.context.load.reset();
            }
            if let Err(error) = self.context.poller.wait(timeout, &mut readable) {
                tracing::error!(%error, "polling RTP sockets failed");
                std::thread::sleep(Duration::from_millis(10));
            }
            let began = self.context.start.elapsed();
            self.run_iteration(began.as_millis() as u64, &readable);
            let waited = began.saturating_sub(finished);
            finished = self.context.start.elapsed();
            let worked = finished.saturating_sub(began);
            self.context.load.record(waited, worked);
            if self.leg_table.len() >= BATCHING_LEGS_MIN && !self.has_work_left() {
                std::thread::sleep(ITERATION_INTERVAL.saturating_sub(worked));
            }
        }
    }

    fn run_iteration(&mut self, now_ms: u64, readable: &[u32]) {
        // Commands are handled before sockets are read, so that a command applies to every
        // packet that arrived after it was sent.
        self.drain_commands(now_ms);
        self.play_due(now_ms);
        self.datagrams_left = false;
        for index in readable {
            self.read(now_ms, *index);
        }
        self.process_next_dtls(now_ms);
        self.run_housekeeping(now_ms);
    }

    fn has_work_left(&self) -> bool {
        self.datagrams_left || !self.dtls_queue.is_empty() || self.commands_left
    }

    fn count(&self, count: MediaCounter) {
        self.context.counters.add(count, 1);
    }

    /// Returns how long the poll may block. `None` means until the next event.
    fn poll_timeout(&self) -> Option<Duration> {
        if self.has_work_left() {
            return Some(Duration::ZERO);
        }
        let housekeeping = self.needs_housekeeping().then_some(self.next_housekeeping_ms);
        let next_ms =
            [self.leg_table.wheel.next_due_ms(), housekeeping].into_iter().flatten().min()?;
        Some(Duration::from_millis(next_ms).saturating_sub(self.context.start.elapsed()))
    }

    fn read(&mut self, now_ms: u64, index: u32) {
        let Some(open_leg) = self.leg_table.get_mut(index) else { return };
        let last_read_ms = std::mem::replace(&mut open_leg.connection.last_read_ms, now_ms);
        let is_burst = now_ms <= last_read_ms + BURST_INTERVAL_MS;
        for _ in 0..if is_burst { READS_MAX } else { 1 } {
            let Some(open_leg) = self.leg_table.get_mut(index) else { return };
            match open_leg.connection.socket.recv_from(&mut self.incoming) {
                Ok((length, from)) => {
                    let packet = self.incoming.get(..length).unwrap_or_default();
                    let _scope = PacketScope::enter(open_leg.leg.key, packet);
                    self.receive(now_ms, index, length, from);
                }
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => return,
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                // Count any other read error and keep reading. It is caused by an ICMP error for an
                // earlier packet or by a lack of memory, so the next read may succeed.
                Err(_) => self.count(MediaCounter::ReceiveErrors),
            }
        }
        self.datagrams_left |= is_burst;
    }

    fn receive(&mut self, now_ms: u64, index: u32, length: usize, from: SocketAddr) {
        if self.handle_stun_or_dtls(now_ms, index, length, from) {
            return;
        }
        // Move the receive buffer out of `self` temporarily, so that the packet can be passed to
        // `&mut self` methods without being copied.
        let mut incoming = std::mem::take(&mut self.incoming);
        match self.classify(now_ms, index, &mut incoming, length, from) {
            Some(received) => self.mask_and_distribute(now_ms, index, received),
            None => self.count(MediaCounter::SrtpRefused),
        }
        self.incoming = incoming;
    }

    /// Decrypts and classifies a datagram, and handles RTCP. Returns `None` if SRTP
    /// rejects the datagram.
    fn classify<'a>(
        &mut self,
        now_ms: u64,
        index: u32,
        incoming: &'a mut [u8],
        length: usize,
        from: SocketAddr,
    ) -> Option<ReceivedPacket<'a>> {
        let clock = self.clock_reading(now_ms);
        let leg = &mut self.leg_table.get_mut(index)?.leg;
        let had_rtp_timeout = leg.has_rtp_timeout();
        let length = unprotect_in_place(leg, now_ms, from, incoming, length)?;
        let received = match incoming.get(..length) {
            // A datagram that fills the whole receive buffer was probably truncated, so only
            // shorter ones are parsed.
            Some(datagram) if length < DATAGRAM_BYTES_MAX => leg.receive(now_ms, from, datagram),
            Some(_) | None => ReceivedPacket::Invalid,
        };
        if let ReceivedPacket::Rtcp(compound) = received {
            leg.receive_rtcp(clock, from, compound);
        }
        let (key, has_resumed) = (leg.key, had_rtp_timeout && !leg.has_rtp_timeout());
        if has_resumed {
            self.emit_event(MediaEvent::RtpResumed { key });
        }
        self.count(received.count());
        Some(received)
    }

    fn drain_commands(&mut self, now_ms: u64) {
        // `wake_pending` is cleared before the command queue is read, so that a command sent
        // concurrently wakes the thread again.
        self.context.wake_pending.store(false, Ordering::SeqCst);
        for _ in 0..COMMANDS_MAX {
            match self.context.commands.try_recv() {
                Ok(command) => self.handle_command(now_ms, command),
                Err(TryRecvError::Empty | TryRecvError::Disconnected) => {
                    self.commands_left = false;
                    return;
                }
            }
        }
        self.commands_left = true;
    }

    fn handle_command(&mut self, now_ms: u64, command: MediaCommand) {
        let result = match command {
            MediaCommand::AddLegs { legs } => {
                self.add_legs(legs);
                Ok(())
            }
            MediaCommand::RemoveCall { call, legs } => {
                let open_legs = self.leg_table.remove_call(call);
                for open_leg in &open_legs {
                    if self.context.poller.deregister(&open_leg.connection.socket).is_err() {
                        self.count(MediaCounter::RegisterErrors);
                    }
                }
                legs.send(open_legs).map_err(|_| MediaCommandIgnored)
            }
            MediaCommand::Connect { key, remote, egress } => {
                self.leg_table.find_open_mut(key).map(|(_, open_leg)| {
                    open_leg.leg.connect(now_ms, remote);
                    if let Some(party) = &mut open_leg.leg.remote_party {
                        party.set_egress_filter(egress);
                    }
                })
            }
            MediaCommand::SetSources { key, prompt, legs, key_sources } => {
                let result = self.leg_table.set_sources(key, prompt, &legs);
                result
                    .and(self.leg_table.update_leg(key, |it| it.sources.key_sources = key_sources))
            }
            MediaCommand::Announce { key, number, announcement, missing, notify } => {
                self.context.counters.add(MediaCounter::PromptsMissing, missing);
                self.leg_table.announce(key, number, announcement, notify)
            }
            MediaCommand::Record { key, to } => {
                self.leg_table.find_open_mut(key).map(|(_, open_leg)| open_leg.leg.record(to))
            }
            MediaCommand::TapSpeech { key, to } => {
                let tap = to.map(|to| Box::new(SpeechTap::new(to)));
                self.leg_table.update_leg(key, |leg| leg.speech_tap = tap)
            }
            MediaCommand::SetWaitingTone { key, is_on } => self.leg_table.update_leg(key, |leg| {
                leg.speech_tap.iter_mut().for_each(|tap| tap.set_waiting_tone(is_on));
            }),
            MediaCommand::Capture { key, target } => {
                self.leg_table.find_open_mut(key).map(|(_, open_leg)| {
                    open_leg.leg.capture =
                        target.map(|target| Box::new(LegCapture::new(target, key.leg)));
                })
            }
            MediaCommand::Pause { key, cause, effect } => {
                let open_leg = self.leg_table.find_open_mut(key);
                open_leg.map(|(_, open_leg)| open_leg.leg.pause.set(cause, effect))
            }
            MediaCommand::Watch { key, watch } => {
                let open_leg = self.leg_table.find_open_mut(key);
                open_leg.map(|(_, it)| it.leg.watcher = AudioWatcher::new(now_ms, watch))
            }
            MediaCommand::Resume { key, suppression } => {
                let open_leg = self.leg_table.find_open_mut(key);
                open_leg.map(|(_, it)| it.leg.resume(now_ms, suppression))
            }
            MediaCommand::Play { key, announcement, missing } => {
                self.context.counters.add(MediaCounter::PromptsMissing, missing);
                self.leg_table.play(key, announcement)
            }
            MediaCommand::SetBot { key, bot } => self.leg_table.set_bot(key, bot),
            MediaCommand::InfoDigit { key, info } => self.receive_info_digit(now_ms, key, info),
            MediaCommand::Close { key } => {
                self.leg_table.close(key).map(|open_leg| self.close_leg(now_ms, open_leg))
            }
        };
        self.flush_mixers(now_ms);
        if result == Err(MediaCommandIgnored) {
            self.count(MediaCounter::CommandsIgnored);
        }
    }

    fn add_legs(&mut self, legs: Vec<LegWithSocket<LegSocket>>) {
        for LegWithSocket { leg, connection } in &legs {
            let index = self.leg_table.slot_of(leg.key);
            if let Err(error) = self.context.poller.register(&connection.socket, index) {
                // The socket could not be registered with the poller, which only happens when the
                // kernel is out of memory. The leg can still send audio but will receive none.
                tracing::error!(%error, "cannot poll an RTP socket");
                self.count(MediaCounter::RegisterErrors);
            }
        }
        self.leg_table.add_legs(legs);
    }

    fn close_leg(&mut self, now_ms: u64, mut open_leg: LegWithSocket<LegSocket>) {
        send_report(&mut open_leg, self.clock_reading(now_ms), true, &self.context.counters);
        if let Some(quality) = open_leg.leg.quality(self.clock_reading(now_ms)) {
            self.emit_event(MediaEvent::QualityReport { key: open_leg.leg.key, quality });
        }
        // Closing the socket also deregisters it from the poll.
        drop(open_leg.connection.socket);
        self.context.ports.release(open_leg.connection.port);
    }
}
