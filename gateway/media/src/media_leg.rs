//! The media state of one leg: its remote party, audio sources and outgoing stream. This module
//! classifies packets but does no IO.

mod audio_checks;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;

use crate::announcement_playback::AnnouncementPlayback;
use crate::audio_watch::AudioWatcher;
use crate::call_capture::LegCapture;
use crate::capture_events::RtpActivity;
use crate::dtmf::{DtmfMethod, DtmfReceiver, DtmfSender};
use crate::media_counters::MediaCounter;
use crate::media_interface::{Codec, MediaLegId, RtpEndpoint, SilenceSuppression};
use crate::mixer::{AudioOutputMode, LegMixer};
use crate::outgoing_stream::OutgoingRtpStream;
use crate::packetizer::Packetizer;
use crate::receiver::AudioReceiver;
use crate::recording_pause::LegPause;
use crate::remote_party::{RemoteParty, RtpDestination};
use crate::rtcp::COMPOUND_BYTES_MAX;
use crate::rtcp_session::{MediaClockReading, RtcpSession};
use crate::rtp::{self, RtpHeader};
use crate::rtp_latching::RtpLatchVerdict;
use crate::speech_tap::SpeechTap;
use crate::srtp::{SrtpMasterKeys, SrtpSession};
use crate::transcoding::{LegDecoder, SAMPLES_MAX, SampleRate};
use crate::voicemail_recorder::{LegAudioRecorder, RecordedAudioSender};
use crate::webrtc::WebrtcSession;

/// Call legs that are connected for less than this time and carry no audio report no RTP quality
/// statistics when they close.
pub const SHORT_LEG_MS: u64 = 1_000;
/// The interval between repeated RTP timeout events, as a multiple of the timeout.
const TIMEOUT_REPEAT_FACTOR: u64 = 3;
/// The RTP timeout for WebRTC legs. Browsers send RTP even while muted, so missing RTP means that
/// the browser tab is gone, and the other party should not be kept waiting.
const BROWSER_RTP_TIMEOUT_MS: u64 = 2_000;
/// The payload type of comfort noise (RFC 3389).
pub(crate) const COMFORT_NOISE: u8 = 13;
/// Samples per millisecond of the media plane's internal clock, which runs at 8 kHz for every
/// codec.
pub(crate) const SAMPLES_PER_MS: u64 = 8;
/// The interval between RTP keep-alives on a call leg that has no audio to send. It is well below
/// 30 seconds, because NAT bindings (RFC 6263 section 5) and peers' RTP timeouts can expire at
/// around that time.
const KEEP_ALIVE_MS: u64 = 5_000;

/// The media state of a leg, excluding its socket.
#[derive(Debug)]
pub(crate) struct MediaLeg {
    pub(crate) key: MediaLegId,
    pub(crate) remote_party: Option<RemoteParty>,
    connected_ms: u64,
    /// The audio sources that are sent to the remote party.
    pub(crate) sources: LegMixer,
    /// The announcement that is playing to the remote party in place of the leg's usual audio
    /// sources.
    pub(crate) announcement: Option<AnnouncementPlayback>,
    /// True if the announcement continues when the leg's audio sources change.
    is_announcement_pinned: bool,
    /// The time of the last mixed frame.
    pub(crate) last_mix_ms: u64,
    pub(crate) outgoing: OutgoingRtpStream,
    pub(crate) rtcp: RtcpSession,
    /// Repacketizes and encodes audio that cannot be relayed unchanged.
    pub(crate) packetizer: Option<Box<Packetizer>>,
    /// The receiving stage, which exists unless the remote party's audio is only relayed.
    pub(crate) receiver: Option<Box<AudioReceiver>>,
    /// The decoder for in-band DTMF. Tones are detected on arrival, so that a relay can remove them.
    tone_decoder: Option<Box<LegDecoder>>,
    srtp: Option<Box<SrtpSession>>,
    /// The ICE and DTLS state, if the remote party is a browser.
    pub(crate) webrtc: Option<Box<WebrtcSession>>,
    /// The state in the last `WebrtcConnection` event.
    pub(crate) reported_connected: bool,
    /// The recorder of the remote party's audio.
    pub(crate) recorder: Option<Box<LegAudioRecorder>>,
    /// The tap that copies the remote party's audio for speech recognition.
    pub(crate) speech_tap: Option<Box<SpeechTap>>,
    /// The call recording that receives the leg's audio. It is `None` during a pause.
    pub(crate) capture: Option<Box<LegCapture>>,
    /// Whether the remote party sends audio. It is tracked before and between captures too.
    pub(crate) rtp_activity: RtpActivity,
    pub(crate) watcher: AudioWatcher,
    /// The earliest time for the next `Impaired` event.
    next_impairment_ms: u64,
    reported_suppression: SilenceSuppression,
    pub(crate) pause: LegPause,
    /// The ID of the most recent announcement, and whether to emit `AnnouncementFinished` when it
    /// ends.
    last_announcement: Option<(u32, bool)>,
    /// The detector of the remote party's key presses, which is created when it is first needed.
    dtmf_receiver: Option<Box<DtmfReceiver>>,
    /// The key presses that are being sent to the remote party in place of its audio.
    pub(crate) dtmf_sender: Option<Box<DtmfSender>>,
    /// How many milliseconds RTP had been missing when the last `RtpTimeout` event was emitted. It
    /// is reset to 0 when a packet arrives.
    reported_silence_ms: u64,
    send_activity: RtpSendActivity,
    /// The SSRC and sequence number of the latest comfort noise packet that could not be relayed,
    /// because this leg's remote party does not support comfort noise. While this is set, the leg
    /// sends generated silence instead.
    last_comfort_noise: Option<(u32, u16)>,
}

/// Tracks when a call leg last sent RTP, in order to schedule keep-alives. Sending is detected as a
/// change in the leg's packet count.
#[derive(Clone, Copy, Debug, Default)]
struct RtpSendActivity {
    packets: u32,
    since_ms: u64,
}

/// The classification of a received datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReceivedPacket<'a> {
    /// An audio packet.
    Audio { header: RtpHeader, codec: Codec, payload: &'a [u8] },
    /// A telephone event packet (RFC 4733).
    Dtmf { header: RtpHeader, payload: &'a [u8] },
    /// A comfort noise packet: the sender is suppressing silence.
    ComfortNoise { header: RtpHeader, payload: &'a [u8] },
    /// An audio packet with an empty payload.
    Empty { header: RtpHeader },
    /// A packet from a remote party that declared `recvonly` or `inactive` in its SDP.
    WrongDirection,
    /// An RTCP packet whose source has not been checked.
    Rtcp(&'a [u8]),
    /// A packet that arrived before the remote party's SDP was applied to the leg.
    Early,
    /// A valid packet from a source other than the remote party.
    UnknownSource,
    /// A datagram that is not RTP or has an unknown payload type.
    Invalid,
}

impl ReceivedPacket<'_> {
    /// Returns the counter for this kind of packet.
    pub(crate) fn count(&self) -> MediaCounter {
        match self {
            ReceivedPacket::Rtcp(_) => MediaCounter::Rtcp,
            ReceivedPacket::Early => MediaCounter::PacketsEarly,
            ReceivedPacket::UnknownSource => MediaCounter::UnknownSources,
            ReceivedPacket::Invalid => MediaCounter::InvalidPackets,
            _ => MediaCounter::PacketsReceived,
        }
    }
}

/// The error for a packet that SRTP rejects.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SrtpRejected;

impl MediaLeg {
    pub(crate) fn new(key: MediaLegId, seed: [u8; 12]) -> MediaLeg {
        MediaLeg {
            key,
            remote_party: None,
            connected_ms: 0,
            sources: LegMixer::default(),
            announcement: None,
            is_announcement_pinned: false,
            last_mix_ms: 0,
            outgoing: OutgoingRtpStream::new(seed),
            rtcp: RtcpSession::new(seed),
            packetizer: None,
            receiver: None,
            tone_decoder: None,
            srtp: None,
            webrtc: None,
            reported_connected: false,
            recorder: None,
            speech_tap: None,
            capture: None,
            rtp_activity: RtpActivity::default(),
            watcher: AudioWatcher::default(),
            next_impairment_ms: 0,
            reported_suppression: SilenceSuppression::Unseen,
            pause: LegPause::default(),
            last_announcement: None,
            dtmf_receiver: None,
            dtmf_sender: None,
            reported_silence_ms: 0,
            send_activity: RtpSendActivity::default(),
            last_comfort_noise: None,
        }
    }

    /// Decides whether the leg gets silence, relayed audio or mixed audio, after a change in its
    /// audio sources.
    ///
    /// This also cancels a playing announcement if another leg has just become audible
    /// (`source_added`) or the leg has switched to silence, unless the announcement is pinned.
    pub(crate) fn update_output_mode(&mut self, source_added: bool) {
        let mode_changed = self.sources.select_mode();
        if mode_changed {
            self.last_comfort_noise = None;
            match self.sources.is_waiting() || self.sources.needs_flush() {
                true => self.splice_outgoing(),
                false => self.outgoing.pause(),
            }
        }
        let is_silenced = mode_changed && self.sources.mode == AudioOutputMode::Silence;
        if (source_added || is_silenced) && !self.is_announcement_pinned {
            self.announcement = None;
        }
    }

    /// Makes the next outgoing packet directly follow the last one, when the leg changes between
    /// relaying and mixing.
    pub(crate) fn splice_outgoing(&mut self) {
        match self.rtp_destination() {
            Some(target) => {
                self.outgoing.splice(u32::from(target.packet_ms) * SAMPLES_PER_MS as u32)
            }
            None => self.outgoing.pause(),
        }
    }

    /// Starts an announcement, replacing the current one. Does nothing if `number` equals that of
    /// the previous announcement, so that the command is idempotent.
    pub(crate) fn announce(
        &mut self,
        number: u32,
        announcement: Option<AnnouncementPlayback>,
        notify: bool,
    ) {
        if self.last_announcement.is_none_or(|(last, _)| last != number) {
            self.last_announcement = Some((number, notify));
            self.is_announcement_pinned = false;
            self.announcement = announcement;
        }
    }

    /// Starts an announcement that has no ID, and that a leg which joins later does not cut short. If
    /// it replaces one whose end must be reported, its own end is reported instead.
    pub(crate) fn play(&mut self, announcement: Option<AnnouncementPlayback>) {
        if let Some((_, notify)) = &mut self.last_announcement {
            *notify &= self.announcement.is_some();
        }
        self.is_announcement_pinned = true;
        self.announcement = announcement;
    }

    /// Ends the current announcement. Returns its ID and whether it was incomplete, if an
    /// `AnnouncementFinished` event must be emitted for it.
    pub(crate) fn end_announcement(&mut self) -> Option<(u32, bool)> {
        let is_incomplete = self.announcement.take().is_some_and(|it| it.is_incomplete());
        self.last_announcement
            .filter(|(_, notify)| *notify)
            .map(|(number, _)| (number, is_incomplete))
    }

    /// Starts or stops recording the remote party's audio. Recording begins after the current
    /// announcement.
    pub(crate) fn record(&mut self, to: Option<RecordedAudioSender>) {
        self.recorder = to.map(|to| Box::new(LegAudioRecorder::new(to)));
    }

    /// Returns whether the media thread must generate a frame for this leg every 20 ms: an
    /// announcement, DTMF, the waiting tone, a prompt, a mix or silence.
    pub(crate) fn needs_frames(&self) -> bool {
        self.announcement.is_some()
            || self.dtmf_sender.is_some()
            || self.replaces_comfort_noise()
            || self.sources.mode == AudioOutputMode::Generated
            || (self.sources.mode == AudioOutputMode::Silence
                && self.speech_tap.as_ref().is_some_and(|tap| tap.plays_waiting_tone()))
    }

    /// Applies the remote party's SDP parameters. The call is idempotent.
    pub(crate) fn connect(&mut self, now_ms: u64, remote: RtpEndpoint) {
        self.srtp = match (self.srtp.take(), remote.srtp, remote.webrtc) {
            (protection, _, Some(parameters)) => {
                let keys_unchanged =
                    self.webrtc.as_mut().is_some_and(|browser| browser.renew(parameters));
                let browser =
                    self.webrtc.get_or_insert_with(|| Box::new(WebrtcSession::new(parameters)));
                let fresh = browser.take_verified_keys().and_then(SrtpSession::new).map(Box::new);
                if !keys_unchanged && let Some(party) = &mut self.remote_party {
                    // The browser needs a new DTLS handshake before it can send, so the RTP timeout
                    // starts again from now.
                    party.last_packet_ms = now_ms;
                }
                fresh.or(protection.filter(|_| keys_unchanged))
            }
            (Some(mut protection), Some(keys), None) => {
                protection.rekey(keys);
                Some(protection)
            }
            (None, Some(keys), None) => SrtpSession::new(keys).map(Box::new),
            (_, None, None) => None,
        };
        self.outgoing.set_clock_factor(remote.codec.units_per_ms() / SAMPLES_PER_MS as u32);
        let Some(party) = &mut self.remote_party else {
            self.remote_party = Some(RemoteParty::new(now_ms, remote));
            self.connected_ms = now_ms;
            return;
        };
        if party.remote == remote {
            return;
        }
        party.reconnect(now_ms, remote);
        self.reported_silence_ms = 0;
        if !remote.direction.remote_receives() {
            self.outgoing.pause();
        }
    }

    /// Installs the SRTP keys from a browser's DTLS handshake.
    pub(crate) fn set_srtp_keys(&mut self, keys: SrtpMasterKeys) {
        self.srtp = SrtpSession::new(keys).map(Box::new);
    }

    /// Returns whether sending is allowed. A browser requires SRTP keys and current ICE consent.
    pub(crate) fn may_send(&self) -> bool {
        self.webrtc.as_ref().is_none_or(|browser| self.srtp.is_some() && browser.has_consent())
    }

    /// Decrypts a datagram, or returns `None` if the leg does not use SRTP. Fails for forged and
    /// replayed packets and for unknown sources.
    pub(crate) fn unprotect(
        &mut self,
        now_ms: u64,
        from: SocketAddr,
        datagram: &[u8],
    ) -> Result<Option<Vec<u8>>, SrtpRejected> {
        let Some(protection) = &mut self.srtp else {
            return if self.webrtc.is_some() { Err(SrtpRejected) } else { Ok(None) };
        };
        let party = self.remote_party.as_ref().ok_or(SrtpRejected)?;
        let plain = match (rtp::is_rtcp(datagram), &self.webrtc) {
            (_, Some(browser)) if !browser.is_verified_address(from) => None,
            (true, Some(_)) => protection.unprotect_rtcp(datagram),
            (false, Some(_)) => protection.unprotect(datagram),
            (true, None) if party.is_rtcp_source(from) => protection.unprotect_rtcp(datagram),
            (false, None) if party.latch.could_be_remote(now_ms, from) => {
                protection.unprotect(datagram)
            }
            (true | false, None) => None,
        };
        plain.map(Some).ok_or(SrtpRejected)
    }

    /// Encrypts an RTP packet, or returns `None` if the leg does not use SRTP.
    pub(crate) fn protect(&mut self, packet: &[u8]) -> Result<Option<Vec<u8>>, SrtpRejected> {
        let Some(protection) = &mut self.srtp else { return Ok(None) };
        protection.protect(packet).map(Some).ok_or(SrtpRejected)
    }

    /// Classifies a received datagram and updates the leg's receive state.
    pub(crate) fn receive<'a>(
        &mut self,
        now_ms: u64,
        from: SocketAddr,
        datagram: &'a [u8],
    ) -> ReceivedPacket<'a> {
        if rtp::is_rtcp(datagram) {
            return ReceivedPacket::Rtcp(datagram);
        }
        let Some(party) = &mut self.remote_party else { return ReceivedPacket::Early };
        let Some(packet) = rtp::parse(datagram) else { return ReceivedPacket::Invalid };
        let header = packet.header;
        let is_event = party.is_telephone_event(header.payload_type, packet.payload.len());
        let codec = party.codec_of(header.payload_type);
        if !is_event && codec.is_none() && header.payload_type != COMFORT_NOISE {
            return ReceivedPacket::Invalid;
        }
        match party.latch.check_source(now_ms, from, header, self.srtp.is_some()) {
            RtpLatchVerdict::UnknownSource => return ReceivedPacket::UnknownSource,
            RtpLatchVerdict::Accept => {}
            RtpLatchVerdict::NewlyLatched => {
                party.check_destination();
                tracing::trace!(call = self.key.call, leg = self.key.leg, "RTP source latched")
            }
        }
        party.last_packet_ms = now_ms;
        self.reported_silence_ms = 0;
        // Leave DTMF packets out of the jitter statistics. All packets of one digit have the same
        // RTP timestamp, which would look like jitter.
        let arrival = (now_ms as u32).wrapping_mul(party.remote.codec.units_per_ms());
        self.rtcp.record_received(header, (!is_event).then_some(arrival));
        // Telephone events and comfort noise use the clock of the negotiated codec.
        let clock_codec = codec.filter(|_| !is_event).unwrap_or(party.remote.codec);
        let header = party.normalize_timestamp(header, clock_codec);
        if !party.remote.direction.remote_sends() {
            return ReceivedPacket::WrongDirection;
        }
        match codec {
            _ if is_event => ReceivedPacket::Dtmf { header, payload: packet.payload },
            Some(codec) if !packet.payload.is_empty() => {
                self.rtcp.incoming.receive(now_ms, header);
                ReceivedPacket::Audio { header, codec, payload: packet.payload }
            }
            Some(_) => ReceivedPacket::Empty { header },
            None => ReceivedPacket::ComfortNoise { header, payload: packet.payload },
        }
    }

    /// Decodes a payload for the detection of in-band DTMF. Returns `None` if this build cannot decode
    /// the codec (G.729 without the `g729` feature).
    pub(crate) fn decode_for_tones<'a>(
        &mut self,
        codec: Codec,
        payload: &[u8],
        out: &'a mut [i16; SAMPLES_MAX],
    ) -> Option<&'a [i16]> {
        let decoder = &mut self.tone_decoder;
        let rate = SampleRate::Narrow;
        if !decoder.as_ref().is_some_and(|decoder| decoder.matches(codec, rate)) {
            *decoder = LegDecoder::new(codec, rate).map(Box::new);
        }
        Some(decoder.as_mut()?.decode(payload, out))
    }

    /// Returns true if voicemail, speech recognition or a voice bot needs the remote party's audio.
    pub(crate) fn consumes_own_audio(&self) -> bool {
        self.recorder.is_some() || self.speech_tap.is_some() || self.sources.bot.is_some()
    }

    /// Tells the receiving stage that a packet has no audio for it.
    pub(crate) fn skip_received(&mut self, now_ms: u64, header: RtpHeader) {
        if let Some(receiver) = &mut self.receiver {
            receiver.packets.push_other(now_ms, header);
        }
    }

    /// Returns the milliseconds since the last RTP packet if an `RtpTimeout` event must be emitted
    /// now. The first event is due after `timeout_ms` without RTP. Later events follow at an
    /// interval of `timeout_ms` multiplied by [`TIMEOUT_REPEAT_FACTOR`].
    pub(crate) fn poll_rtp_timeout(&mut self, now_ms: u64, timeout_ms: u64) -> Option<u64> {
        let party = self.remote_party.as_ref()?;
        let for_ms = now_ms.saturating_sub(party.last_packet_ms);
        let timeout_ms =
            if self.webrtc.is_some() { timeout_ms.min(BROWSER_RTP_TIMEOUT_MS) } else { timeout_ms };
        let due_ms = match self.reported_silence_ms {
            0 => timeout_ms,
            reported_ms => reported_ms + timeout_ms * TIMEOUT_REPEAT_FACTOR,
        };
        if timeout_ms == 0 || for_ms < due_ms || !party.remote.direction.remote_sends() {
            return None;
        }
        self.reported_silence_ms = for_ms;
        Some(for_ms)
    }

    /// Returns whether an RTP timeout has been reported and RTP has not resumed.
    pub(crate) fn has_rtp_timeout(&self) -> bool {
        self.reported_silence_ms > 0
    }

    /// Returns the destination for outgoing audio, or `None` if the remote party is unknown or does
    /// not receive.
    pub(crate) fn rtp_destination(&self) -> Option<RtpDestination> {
        let party =
            self.remote_party.as_ref().filter(|party| party.remote.direction.remote_receives())?;
        party.rtp_destination().filter(|_| self.may_send())
    }

    /// Returns the destination for another leg's audio. An announcement or a generated DTMF digit has
    /// the outgoing stream to itself.
    pub(crate) fn relay_destination(&self) -> Option<RtpDestination> {
        self.rtp_destination().filter(|_| self.announcement.is_none() && self.dtmf_sender.is_none())
    }

    /// Returns true if another leg's packet must be transcoded or repacketized for this leg. Once a
    /// source is repacketized, it stays so, because the packetizer may hold its samples.
    pub(crate) fn needs_conversion(
        &self,
        target: &RtpDestination,
        header: RtpHeader,
        codec: Codec,
        payload: &[u8],
    ) -> bool {
        self.packetizes(header) || !target.accepts_unchanged(codec, payload.len())
    }

    fn packetizes(&self, header: RtpHeader) -> bool {
        self.packetizer.as_ref().is_some_and(|packetizer| packetizer.has_source(header.ssrc))
    }

    /// Returns true while the leg sends silence in place of its source's comfort noise.
    pub(crate) const fn replaces_comfort_noise(&self) -> bool {
        self.last_comfort_noise.is_some()
    }

    /// Returns where to send an RTP keep-alive, if one is due because the leg has sent nothing for
    /// `KEEP_ALIVE_MS`. This also applies while the remote party has the call on hold, so that its
    /// NAT binding stays open.
    pub(crate) fn poll_keep_alive(&mut self, now_ms: u64) -> Option<RtpDestination> {
        let packets = self.rtcp.packets_sent();
        if packets != self.send_activity.packets || self.remote_party.is_none() {
            self.send_activity = RtpSendActivity { packets, since_ms: now_ms };
        }
        if now_ms.saturating_sub(self.send_activity.since_ms) < KEEP_ALIVE_MS {
            return None;
        }
        self.send_activity.since_ms = now_ms;
        self.remote_party.as_ref()?.rtp_destination().filter(|_| self.may_send())
    }

    /// Starts or stops sending generated silence in place of comfort noise (RFC 3389) that this
    /// leg's remote party does not support. Call this for every packet that is relayed to the leg.
    ///
    /// Returns `Some(true)` if the silence may have started or stopped, and `Some(false)` if
    /// nothing changed. Returns `None` if the packet is late, meaning that it predates the comfort
    /// noise.
    pub(crate) fn track_comfort_noise(&mut self, received: ReceivedPacket<'_>) -> Option<bool> {
        match (received, self.last_comfort_noise) {
            (ReceivedPacket::ComfortNoise { header, .. }, _)
                if self.rtp_destination().is_some_and(|target| !target.comfort_noise) =>
            {
                self.last_comfort_noise = Some((header.ssrc, header.sequence));
            }
            (
                ReceivedPacket::Audio { header, .. } | ReceivedPacket::Dtmf { header, .. },
                Some((ssrc, sequence)),
            ) => {
                if ssrc == header.ssrc && (header.sequence.wrapping_sub(sequence) as i16) < 0 {
                    return None;
                }
                self.last_comfort_noise = None;
            }
            _ => return Some(false),
        }
        Some(true)
    }

    /// Processes an RTCP packet if it comes from the remote party.
    pub(crate) fn receive_rtcp(
        &mut self,
        now: MediaClockReading,
        from: SocketAddr,
        compound: &[u8],
    ) {
        let Some(party) = self.remote_party.as_mut().filter(|party| party.is_rtcp_source(from))
        else {
            return;
        };
        let stream = (self.outgoing.ssrc_and_timestamp(0).0, party.remote.codec);
        if self.rtcp.read(now, stream, compound) {
            party.set_rtcp_source(from);
        }
    }

    /// Writes an RTCP report and returns its length and destination, or `None` if no report should
    /// be sent.
    pub(crate) fn write_rtcp(
        &mut self,
        now: MediaClockReading,
        bye: bool,
        out: &mut [u8; COMPOUND_BYTES_MAX],
    ) -> Option<(usize, SocketAddr)> {
        let destination =
            self.remote_party.as_ref().filter(|_| self.may_send())?.rtcp_destination()?;
        let stream = self.outgoing.ssrc_and_timestamp(now.now_ms * SAMPLES_PER_MS);
        Some((self.rtcp.write(now, stream, bye, out)?, destination))
    }

    /// Encrypts an RTCP packet, or returns `None` if the leg does not use SRTP.
    pub(crate) fn protect_rtcp(
        &mut self,
        compound: &[u8],
    ) -> Result<Option<Vec<u8>>, SrtpRejected> {
        let Some(protection) = &mut self.srtp else { return Ok(None) };
        protection.protect_rtcp(compound).map(Some).ok_or(SrtpRejected)
    }

    /// Returns the detector of the remote party's key presses.
    pub(crate) fn dtmf_receiver(&mut self) -> &mut DtmfReceiver {
        self.dtmf_receiver.get_or_insert_with(|| Box::new(DtmfReceiver::new(self.connected_ms)))
    }

    /// Returns the clock rate of the remote party's telephone events as a multiple of 8 kHz.
    pub(crate) fn dtmf_clock_factor(&self) -> u16 {
        self.remote_party.as_ref().map_or(1, |party| party.remote.dtmf_clock_factor.max(1))
    }

    /// Returns whether the remote party's audio is searched for in-band DTMF.
    pub(crate) fn detects_tones(&self) -> bool {
        self.remote_party.as_ref().and_then(RemoteParty::dtmf_method) == Some(DtmfMethod::Tones)
    }

    /// Records that a packet from the source leg is not relayed to this leg, so that the outgoing
    /// sequence numbers have no gap. Repacketized audio has sequence numbers of its own.
    pub(crate) fn skip_relayed(&mut self, header: RtpHeader) {
        if !self.packetizes(header) {
            self.outgoing.skip(header);
        }
    }

    /// Makes the next outgoing audio start a new talk spurt, after DTMF has interrupted it.
    pub(crate) fn restart_audio(&mut self) {
        self.outgoing.pause();
        if let Some(packetizer) = &mut self.packetizer {
            packetizer.forget_source();
        }
    }
}
