//! Sends the audio that the gateway generates itself, in 20 ms frames on a timer. This covers music
//! on hold, announcements, DTMF and mixed conference audio.

use super::dtmf_relay::send_dtmf_frame;
use super::leg_socket::{LegSocket, send};
use super::repacketization::packetize_and_send;
use super::{MediaEventLoop, SAMPLES_PER_MS};
use crate::call_capture::CaptureWriter;
use crate::g711;
use crate::leg_table::LegWithSocket;
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::media_interface::{Codec, MediaEvent};
use crate::media_leg::COMFORT_NOISE;
use crate::outgoing_stream::FRAME_SAMPLES;
use crate::packetizer::PacketizerInput;
use crate::receiver::AudioFrame;
use crate::remote_party::RtpDestination;
use crate::rtp::HEADER_BYTES;
use crate::timer_wheel::{CATCH_UP_MS, FRAME_MS};
use crate::transcoding::SampleRate;

impl MediaEventLoop {
    pub(super) fn play_due(&mut self, now_ms: u64) {
        let late = self.leg_table.wheel.skip_overdue(now_ms);
        if late > 0 {
            self.context.counters.add(MediaCounter::FramesLate, late);
        }
        while let Some(tick_ms) = self.leg_table.wheel.take_due(now_ms) {
            let number = (self.context.unix_ms_at_start + tick_ms) / FRAME_MS;
            for leg in self.leg_table.wheel.legs(tick_ms) {
                if let Some(open_leg) = self
                    .leg_table
                    .slots
                    .get_mut(*leg as usize)
                    .and_then(|slot| slot.open_leg.as_mut())
                {
                    if open_leg.leg.dtmf_sender.is_some() {
                        // Discard the mixed audio, so that the jitter buffers do not fill up.
                        open_leg.leg.sources.mix(number, false);
                        let event = send_dtmf_frame(open_leg, tick_ms, &self.context.counters);
                        let finished = open_leg.leg.dtmf_sender.is_none();
                        self.finished_announcements.extend(finished.then_some((*leg, None)));
                        if let Some(event) = event {
                            self.emit_event(event);
                        }
                        continue;
                    }
                    let finished = play_frame(
                        open_leg,
                        tick_ms,
                        number,
                        &mut self.capture,
                        &self.context.counters,
                    );
                    self.finished_announcements
                        .extend(finished.then(|| (*leg, open_leg.leg.end_announcement())));
                }
            }
        }
        while let Some((leg, number)) = self.finished_announcements.pop() {
            self.leg_table.update_schedule(leg);
            let key = self
                .leg_table
                .slots
                .get(leg as usize)
                .and_then(|slot| slot.open_leg.as_ref())
                .map(|open_leg| open_leg.leg.key);
            if let (Some(key), Some((number, is_incomplete))) = (key, number) {
                self.emit_event(MediaEvent::AnnouncementFinished { key, number, is_incomplete });
            }
        }
    }

    /// Sends the audio that is still buffered for the legs that have changed from mixing to relaying.
    pub(super) fn flush_mixers(&mut self, now_ms: u64) {
        while let Some(index) = self.leg_table.unflushed.pop() {
            let Some(open_leg) = self.leg_table.get_mut(index) else { continue };
            let leg = &mut open_leg.leg;
            let frames = leg.sources.flush();
            let is_audible = leg.announcement.is_none() && leg.dtmf_sender.is_none();
            let Some(target) = leg.rtp_destination().filter(|_| is_audible) else { continue };
            // The frames keep the times at which they were due, so that a packetizer sees no gap.
            let due_ms = leg.last_mix_ms + FRAME_MS;
            let first_ms = if due_ms + CATCH_UP_MS >= now_ms { due_ms } else { now_ms };
            for (frame, n) in frames.iter().zip(0..) {
                send_mix(open_leg, target, first_ms + n * FRAME_MS, frame, &self.context.counters);
            }
            open_leg.leg.splice_outgoing();
        }
    }
}

/// Sends the next 20 ms of an announcement, mix, prompt or silence. Returns whether an announcement
/// ended with this frame.
fn play_frame(
    open_leg: &mut LegWithSocket<LegSocket>,
    tick_ms: u64,
    number: u64,
    capture: &mut CaptureWriter,
    counters: &MediaThreadCounters,
) -> bool {
    if open_leg.leg.sources.skip_frame() && open_leg.leg.announcement.is_none() {
        return false;
    }
    let target = open_leg.leg.rtp_destination();
    // Always run the mixer, so that its jitter buffers do not fill up. If an announcement is
    // playing or the leg has no RTP destination, the mixed audio is discarded and music on hold is
    // paused.
    let mix =
        open_leg.leg.sources.mix(number, target.is_some() && open_leg.leg.announcement.is_none());
    let Some(target) = target else { return false };
    if let Some(leg) = &open_leg.leg.capture
        && open_leg.leg.announcement.is_none()
        && let Some(frame) = open_leg.leg.sources.bot.as_ref().and_then(|bot| bot.last_output())
    {
        capture.push_played(leg, tick_ms, Codec::Pcmu, frame);
    }
    let clock = tick_ms * SAMPLES_PER_MS;
    let mut packet = [0; HEADER_BYTES + FRAME_SAMPLES as usize];
    let octets = &mut packet[HEADER_BYTES..];
    let mut finished = false;
    match (&mut open_leg.leg.announcement, mix) {
        (Some(announcement), _) => {
            let (frame, is_last) = announcement.next_frame(target.codec);
            if let (Some(leg), Some(frame)) = (&open_leg.leg.capture, frame) {
                capture.push_played(leg, tick_ms, target.codec, frame);
            }
            if let (Some(tap), Some(frame)) = (&mut open_leg.leg.speech_tap, frame) {
                tap.note_played(tick_ms, target.codec, frame);
            }
            octets.copy_from_slice(frame.unwrap_or_else(|| silence(target.codec)));
            if is_last {
                counters.add(MediaCounter::PromptsMissing, announcement.skipped_prompts());
            }
            finished = is_last;
        }
        (None, Some(mix)) => {
            send_mix(open_leg, target, tick_ms, &mix, counters);
            return false;
        }
        (None, None) => {
            let prompt_frame = open_leg.leg.sources.prompt_loop.frame(target.codec, number);
            let tap = open_leg.leg.speech_tap.as_mut();
            let frame = prompt_frame.or_else(|| tap?.next_waiting_tone_frame(target.codec));
            octets.copy_from_slice(frame.unwrap_or_else(|| silence(target.codec)));
        }
    }
    send_frame(open_leg, target, clock, &mut packet, counters);
    finished
}

/// Encodes and sends a mixed frame.
fn send_mix(
    open_leg: &mut LegWithSocket<LegSocket>,
    target: RtpDestination,
    tick_ms: u64,
    mix: &AudioFrame,
    counters: &MediaThreadCounters,
) {
    open_leg.leg.last_mix_ms = tick_ms;
    let clock = tick_ms * SAMPLES_PER_MS;
    if !target.codec.is_g711() {
        let input = PacketizerInput::Linear(SampleRate::Narrow, mix);
        return packetize_and_send(open_leg, target, (clock, None), input, counters);
    }
    let mut packet = [0; HEADER_BYTES + FRAME_SAMPLES as usize];
    for (octet, sample) in packet[HEADER_BYTES..].iter_mut().zip(mix) {
        *octet = g711::encode(target.codec, *sample);
    }
    send_frame(open_leg, target, clock, &mut packet, counters);
}

/// Sends a 20 ms G.711 frame, transcoding or repacketizing it if the remote party needs that.
/// `packet` holds space for the RTP header, followed by the frame.
pub(super) fn send_frame(
    open_leg: &mut LegWithSocket<LegSocket>,
    target: RtpDestination,
    clock: u64,
    packet: &mut [u8; HEADER_BYTES + FRAME_SAMPLES as usize],
    counters: &MediaThreadCounters,
) {
    if target.is_g711_20ms() {
        let header = open_leg.leg.outgoing.frame(clock, target.payload_type);
        packet[..HEADER_BYTES].copy_from_slice(&header.to_bytes());
        return send(open_leg, packet, target.destination, counters);
    }
    let octets = &packet[HEADER_BYTES..];
    if target.codec.is_g711() {
        return packetize_and_send(
            open_leg,
            target,
            (clock, None),
            PacketizerInput::Encoded(octets),
            counters,
        );
    }
    let frame: [i16; FRAME_SAMPLES as usize] =
        std::array::from_fn(|n| g711::decode(target.codec, octets[n]));
    packetize_and_send(
        open_leg,
        target,
        (clock, None),
        PacketizerInput::Linear(SampleRate::Narrow, &frame),
        counters,
    );
}

/// Returns 20 ms of G.711 silence.
fn silence(codec: Codec) -> &'static [u8] {
    const MU: [u8; FRAME_SAMPLES as usize] = [g711::silence(Codec::Pcmu); FRAME_SAMPLES as usize];
    const A: [u8; FRAME_SAMPLES as usize] = [g711::silence(Codec::Pcma); FRAME_SAMPLES as usize];
    if codec == Codec::Pcma { &A } else { &MU }
}

/// Sends an inaudible keep-alive packet. The next audio packet starts a new talk spurt.
pub(super) fn send_keep_alive(
    open_leg: &mut LegWithSocket<LegSocket>,
    target: RtpDestination,
    now_ms: u64,
    counters: &MediaThreadCounters,
) {
    // Choose the payload of the RTP keep-alive. It is normally comfort noise at the lowest level,
    // 127 (RFC 3389 section 3). A G.711 peer that has not negotiated comfort noise gets a frame of
    // silence instead.
    //
    // Other peers get comfort noise regardless, because they must ignore unknown payload types (RFC
    // 3550 section 5.1).
    let (payload_type, payload): (u8, &[u8]) = match target.comfort_noise || !target.codec.is_g711()
    {
        true => (COMFORT_NOISE, &[127]),
        false => (target.payload_type, silence(target.codec)),
    };
    let header = open_leg.leg.outgoing.frame(now_ms * SAMPLES_PER_MS, payload_type);
    open_leg.leg.outgoing.pause();
    let mut packet = header.to_bytes().to_vec();
    packet.extend_from_slice(payload);
    send(open_leg, &packet, target.destination, counters);
    counters.add(MediaCounter::KeepAlivesSent, 1);
}
