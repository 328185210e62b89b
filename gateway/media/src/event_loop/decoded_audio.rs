//! Delivers the audio that leaves a leg's receiving stage: to its voicemail recorder, speech tap and
//! voice bot, and to the legs that hear it mixed, transcoded or repacketized.

use super::repacketization::packetize_and_send;
use super::{MediaEventLoop, SAMPLES_PER_MS};
use crate::g711;
use crate::media_counters::MediaCounter;
use crate::media_leg::MediaLeg;
use crate::mixer::AudioOutputMode;
use crate::packetizer::PacketizerInput;
use crate::receiver::{JitterInsertResult, OrderedAudio};
use crate::recording_pause::PauseEffect;
use crate::transcoding::{SAMPLES_MAX, SampleRate};

/// Caches audio as linear PCM, so that it is decoded at most once per sample rate however many legs
/// receive it.
pub(super) struct DecodedAudioCache {
    samples: [[i16; SAMPLES_MAX]; 2],
    lengths: [Option<usize>; 2],
}

impl DecodedAudioCache {
    pub(super) const EMPTY: DecodedAudioCache =
        DecodedAudioCache { samples: [[0; SAMPLES_MAX]; 2], lengths: [None; 2] };

    /// Returns the audio decoded at `rate`, or `None` if this build cannot decode the codec (G.729
    /// without the `g729` feature).
    fn get_or_decode(
        &mut self,
        rate: SampleRate,
        speaker: &mut MediaLeg,
        audio: &OrderedAudio,
    ) -> Option<&[i16]> {
        let (samples, length) =
            (&mut self.samples[rate as usize], &mut self.lengths[rate as usize]);
        if length.is_none() {
            *length = Some(speaker.receiver.as_mut()?.decode(audio, rate, samples)?.len());
        }
        samples.get(..(*length)?)
    }
}

impl MediaEventLoop {
    /// Delivers all audio that is ready in the receiving stage of the leg at table index `index`.
    pub(super) fn deliver_ordered_audio(&mut self, now_ms: u64, index: u32) {
        while let Some(audio) = self.next_ordered_audio(now_ms, index) {
            self.decoded.lengths = [None; 2];
            self.context
                .counters
                .add(MediaCounter::PacketsConcealed, audio.lost_ms.is_some().into());
            self.deliver_to_own_consumers(now_ms, index, &audio);

            let mut number = 0;
            while let Some(subscriber) = self.leg_table.subscriber(index, number) {
                number += 1;
                match self.output_mode_of_listener(subscriber) {
                    AudioOutputMode::Relay(_) => self.convert(now_ms, (index, subscriber), &audio),
                    AudioOutputMode::Generated => {
                        self.buffer_for_mixing((index, subscriber), &audio)
                    }
                    AudioOutputMode::Silence => {}
                }
            }
        }
    }

    /// Returns how the leg at table index `subscriber` hears its sources.
    pub(super) fn output_mode_of_listener(&mut self, subscriber: u32) -> AudioOutputMode {
        let listener = self.leg_table.get_mut(subscriber).map(|open_leg| &open_leg.leg);
        let listener = listener.filter(|it| it.pause.effect() != Some(PauseEffect::Supervisor));
        listener.map_or(AudioOutputMode::Silence, |leg| leg.sources.mode)
    }

    fn next_ordered_audio(&mut self, now_ms: u64, index: u32) -> Option<OrderedAudio> {
        self.leg_table.get_mut(index)?.leg.receiver.as_mut()?.packets.pop(now_ms)
    }

    fn deliver_to_own_consumers(&mut self, now_ms: u64, index: u32, audio: &OrderedAudio) {
        let leg = self.leg_table.get_mut(index).map(|open_leg| &mut open_leg.leg);
        let Some(leg) = leg.filter(|leg| leg.consumes_own_audio()) else { return };
        let Some(samples) = self.decoded.get_or_decode(SampleRate::Narrow, leg, audio) else {
            return self.count(MediaCounter::NotTranscoded);
        };

        let header = audio.packet.header;
        if leg.announcement.is_none() {
            leg.recorder.take_if(|recorder| !recorder.record_packet(now_ms, header, samples));
        }
        leg.speech_tap.take_if(|tap| !tap.push(now_ms, header, samples));
        let result = leg.sources.bot.as_mut().map(|bot| bot.insert(header, samples));
        self.count_insertion(result);
    }

    /// Adds audio to a jitter buffer for mixing. `index` is the table index of the leg that spoke, and
    /// `subscriber` is that of the leg that will hear the mix.
    fn buffer_for_mixing(&mut self, (index, subscriber): (u32, u32), audio: &OrderedAudio) {
        let Some(speaker) = self.leg_table.get_mut(index) else { return };
        let Some(samples) = self.decoded.get_or_decode(SampleRate::Narrow, &mut speaker.leg, audio)
        else {
            return self.count(MediaCounter::NotTranscoded);
        };
        let listener = self.leg_table.get_mut(subscriber);
        let result =
            listener.and_then(|it| it.leg.sources.insert(index, audio.packet.header, samples));
        self.count_insertion(result);
    }

    fn count_insertion(&self, result: Option<JitterInsertResult>) {
        match result {
            Some(JitterInsertResult::Buffered) | None => {}
            Some(JitterInsertResult::Overflowed) => self.count(MediaCounter::MixOverflows),
            Some(JitterInsertResult::Late) => self.count(MediaCounter::MixLate),
        }
    }

    /// Sends audio to a leg that hears only its speaker, if that leg has another codec or packet time.
    fn convert(&mut self, now_ms: u64, (index, subscriber): (u32, u32), audio: &OrderedAudio) {
        let OrderedAudio { packet, lost_ms } = audio;
        let (header, codec, payload) = (packet.header, packet.codec, &packet.payload[..]);
        let Some(listener) = self.leg_table.get_mut(subscriber).map(|it| &it.leg) else { return };
        let Some(target) = listener.relay_destination().filter(|target| {
            listener.needs_conversion(target, header, codec, payload)
                && !listener.replaces_comfort_noise()
                && !target.removes(packet.tone)
        }) else {
            return;
        };

        let is_same = codec == target.codec || (codec.is_g711() && target.codec.is_g711());
        let input = if is_same && codec.octets_per_ms().is_some() {
            // The listener's phone has the decoder, and conceals the loss.
            if lost_ms.is_some() {
                return;
            }
            let octets = &mut self.outgoing[..payload.len()];
            octets.copy_from_slice(payload);
            g711::convert_in_place(codec, target.codec, octets);
            PacketizerInput::Encoded(octets)
        } else {
            // Use the highest sample rate that both codecs support.
            let is_wide = |codec| SampleRate::of(codec) == Some(SampleRate::Wide);
            let is_wide = is_wide(codec) && is_wide(target.codec);
            let rate = if is_wide { SampleRate::Wide } else { SampleRate::Narrow };
            let Some(speaker) = self.leg_table.get_mut(index) else { return };
            match self.decoded.get_or_decode(rate, &mut speaker.leg, audio) {
                Some(samples) => PacketizerInput::Linear(rate, samples),
                None => return self.count(MediaCounter::NotTranscoded),
            }
        };

        let Some(open_leg) = self.leg_table.get_mut(subscriber) else { return };
        let time = (now_ms * SAMPLES_PER_MS, Some(header));
        packetize_and_send(open_leg, target, time, input, &self.context.counters);
    }
}
