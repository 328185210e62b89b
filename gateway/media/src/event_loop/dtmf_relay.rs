//! Passes received DTMF to each leg's detector, reports the key presses to the gateway, and sends
//! them on to the bridged leg.

use super::audio_playback::send_frame;
use super::leg_socket::{LegSocket, send};
use super::{MediaEventLoop, SAMPLES_PER_MS};
use crate::capture_events::{CapturedEventKind, info_digit_period};
use crate::dtmf::{Digit, DtmfFrame, DtmfMethod, InbandTone, KeyPress};
use crate::g711;
use crate::leg_table::{LegWithSocket, MediaCommandIgnored};
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::media_interface::{InfoDigit, MediaEvent, MediaLegId};
use crate::media_leg::ReceivedPacket;
use crate::mixer::AudioOutputMode;
use crate::outgoing_stream::FRAME_SAMPLES;
use crate::recording_pause::PauseEffect;
use crate::remote_party::RtpDestination;
use crate::rtp::{HEADER_BYTES, RtpHeader};
use crate::transcoding::SAMPLES_MAX;

impl MediaEventLoop {
    /// Searches a packet from the leg at table index `index` for key presses. Returns the in-band
    /// tone that is audible in the packet.
    pub(super) fn detect_dtmf(
        &mut self,
        now_ms: u64,
        index: u32,
        received: ReceivedPacket<'_>,
    ) -> Option<InbandTone> {
        let leg = &mut self.leg_table.get_mut(index)?.leg;
        let (presses, tone) = match received {
            ReceivedPacket::Dtmf { header, payload } => {
                let payload = with_8khz_durations(payload, leg.dtmf_clock_factor());
                (leg.dtmf_receiver().receive_events(now_ms, header, &payload), None)
            }
            ReceivedPacket::Audio { header, codec, payload } if leg.detects_tones() => {
                let mut buffer = [0; SAMPLES_MAX];
                let samples = leg.decode_for_tones(codec, payload, &mut buffer)?;
                leg.dtmf_receiver().receive_audio(now_ms, header, samples)
            }
            _ => return None,
        };
        let key = leg.key;
        for press in presses {
            self.deliver_key_press(now_ms, (index, key), press, tone.is_some());
        }
        tone
    }

    /// Handles a digit that the leg's remote party has sent by SIP INFO.
    pub(super) fn receive_info_digit(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        info: InfoDigit,
    ) -> Result<(), MediaCommandIgnored> {
        let digit = Digit::from_char(info.digit).ok_or(MediaCommandIgnored)?;
        let (index, open_leg) = self.leg_table.find_open_mut(key)?;
        if let Some(capture) = &mut open_leg.leg.capture {
            let period_ms = info_digit_period(now_ms, info.duration_ms);
            self.capture.push_event(capture, now_ms, CapturedEventKind::InfoDigit, period_ms);
        }
        let samples = u32::from(info.duration_ms) * SAMPLES_PER_MS as u32;
        let receiver = open_leg.leg.dtmf_receiver();
        if let Some(press) = receiver.receive_info(now_ms, digit, samples, info.has_ended) {
            self.deliver_key_press(now_ms, (index, key), press, false);
        }
        Ok(())
    }

    /// Reports a new key press, and queues it for each leg that hears only the leg at `index`, or
    /// has asked for its keys. Prompts and announcements never carry another party's digits.
    fn deliver_key_press(
        &mut self,
        now_ms: u64,
        (index, key): (u32, MediaLegId),
        press: KeyPress,
        is_inband: bool,
    ) {
        let Some(LegWithSocket { leg, .. }) = self.leg_table.get_mut(index) else { return };
        if let Some(masker) = leg.pause.masker() {
            return masker.mask_key_press();
        }
        // The gateway would submit a paused customer's card number to the Raft log.
        let is_reported = leg.pause.effect() != Some(PauseEffect::Customer);
        let is_held = leg.dtmf_receiver().reports_hold(press);
        if is_reported && press.is_new {
            self.emit_event(MediaEvent::Digit { key, digit: press.digit.to_char() });
        }
        if is_reported && is_held {
            self.emit_event(MediaEvent::KeyHeld { key });
        }

        let mut number = 0;
        while let Some(subscriber) = self.leg_table.subscriber(index, number) {
            number += 1;
            let Some(LegWithSocket { leg, .. }) = self.leg_table.get_mut(subscriber) else {
                continue;
            };
            let gets_keys = leg.sources.mode == AudioOutputMode::Relay(key)
                || leg.sources.key_sources.contains(&key);
            if !gets_keys
                || leg.announcement.is_some()
                || leg.pause.effect() == Some(PauseEffect::Supervisor)
            {
                continue;
            }
            match leg.rtp_destination().and_then(|target| target.dtmf_method) {
                // The original tones are relayed with the rest of the audio.
                Some(DtmfMethod::Tones) if is_inband => {
                    leg.dtmf_receiver().expect_echo(now_ms, press.digit);
                }
                Some(_) if press.is_new || leg.dtmf_sender.is_some() => {
                    if !leg.dtmf_sender.get_or_insert_default().push(press) {
                        self.count(MediaCounter::UnsupportedDropped);
                    }
                    self.leg_table.update_schedule(subscriber);
                }
                Some(_) | None => {}
            }
        }
    }
}

/// Converts the durations in a payload of telephone events to the internal 8 kHz clock.
pub(super) fn with_8khz_durations(payload: &[u8], clock_factor: u16) -> Vec<u8> {
    let convert = |&[event, flags, high, low]: &[u8; 4]| {
        let [high, low] = (u16::from_be_bytes([high, low]) / clock_factor).to_be_bytes();
        [event, flags, high, low]
    };
    payload.as_chunks().0.iter().flat_map(convert).collect()
}

/// Sends the next 20 ms of the leg's queued key presses in place of its audio. Returns the event
/// for the gateway if a key press must now be sent by SIP INFO.
pub(super) fn send_dtmf_frame(
    open_leg: &mut LegWithSocket<LegSocket>,
    tick_ms: u64,
    counters: &MediaThreadCounters,
) -> Option<MediaEvent> {
    // The key presses are discarded if the remote party has stopped receiving.
    let mut sender = open_leg.leg.dtmf_sender.take()?;
    let target = open_leg.leg.rtp_destination()?;
    let (method, frame) = (target.dtmf_method?, sender.next_frame()?);
    let clock = tick_ms * SAMPLES_PER_MS;
    match method {
        DtmfMethod::TelephoneEvents(payload_type) => {
            if let Some(mut event) = frame.event() {
                event.duration = event.duration.saturating_mul(open_leg.leg.dtmf_clock_factor());
                let header = open_leg.leg.outgoing.frame(clock, payload_type);
                let marker = frame.starts_key_press();
                if marker {
                    sender.timestamp = header.timestamp;
                }
                let header = RtpHeader { marker, timestamp: sender.timestamp, ..header };
                let packet = [&header.to_bytes()[..], &event.to_bytes()].concat();
                send(open_leg, &packet, target.destination, counters);
            }
        }
        DtmfMethod::Tones => {
            open_leg.leg.dtmf_receiver().expect_echo(tick_ms, frame.digit);
            send_tones(open_leg, target, clock, frame, counters);
        }
        DtmfMethod::Info => {}
    }
    if sender.is_finished() {
        open_leg.leg.restart_audio();
    } else {
        open_leg.leg.dtmf_sender = Some(sender);
    }
    (method == DtmfMethod::Info && frame.ends_key_press()).then(|| MediaEvent::SendInfoDigit {
        key: open_leg.leg.key,
        digit: frame.digit.to_char(),
        duration_ms: (u64::from(frame.samples) / SAMPLES_PER_MS) as u16,
    })
}

fn send_tones(
    open_leg: &mut LegWithSocket<LegSocket>,
    target: RtpDestination,
    clock: u64,
    frame: DtmfFrame,
    counters: &MediaThreadCounters,
) {
    let mut packet = [0; HEADER_BYTES + FRAME_SAMPLES as usize];
    for (octet, sample) in packet[HEADER_BYTES..].iter_mut().zip(frame.audio()) {
        *octet = g711::encode(target.codec, sample);
    }
    send_frame(open_leg, target, clock, &mut packet, counters);
}
