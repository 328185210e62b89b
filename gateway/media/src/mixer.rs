//! Decides what one call leg hears: silence, a prompt, the relayed audio of one other leg, or a mix
//! of several sources. Mixing is done in 20 ms frames. This module performs no I/O.
//!
//! When a third party joins or leaves, the audio of the second party changes between being relayed
//! and being mixed. Its samples stay contiguous: the mixer starts with the first sample that was not
//! relayed, and is flushed before relaying resumes. The third party fades in and out.

use crate::g711;
use crate::media_interface::{Codec, MediaLegId};
use crate::outgoing_stream::FRAME_SAMPLES;
use crate::prompt_loop::PromptLoop;
use crate::receiver::{AudioFrame, JitterBuffer, JitterInsertResult};
use crate::rtp::RtpHeader;
use crate::voice_bot::BotMediaPort;

/// The maximum number of source legs that one leg can receive at once.
pub const LEGS_MAX: usize = 10;
/// The number of frames for which a new mix waits for the next packet of the source that was being
/// relayed. That covers the longest packet time.
const RELAYED_SOURCE_WAIT_FRAMES: u8 = 4;
/// The duration of a fade-in or fade-out: 5 ms.
const FADE_SAMPLES: usize = 40;

const FRAME: usize = FRAME_SAMPLES as usize;

/// Holds the audio sources that one call leg hears, and records whether they are relayed or mixed.
#[derive(Debug, Default)]
pub(crate) struct LegMixer {
    pub(crate) prompt_loop: PromptLoop,
    /// The other legs whose audio this leg receives, without duplicates. The list includes legs
    /// that are not open.
    pub(crate) source_legs: Vec<MixerSourceLeg>,
    /// The sources whose key presses are sent on although their audio is mixed.
    pub(crate) key_sources: Box<[MediaLegId]>,
    /// The voice bot that is connected to this leg, if any. Its speech is mixed into the leg's
    /// audio, and it hears the leg's remote party.
    pub(crate) bot: Option<Box<BotMediaPort>>,
    pub(crate) mode: AudioOutputMode,
    /// The fade-out of the sources that were just removed, which is added to the next frame.
    fade_out: Option<Box<[i16; FADE_SAMPLES]>>,
}

/// A call leg that is an input to another leg's mixer. It contributes audio only while it is open.
#[derive(Debug)]
pub(crate) struct MixerSourceLeg {
    pub(crate) key: MediaLegId,
    /// The source leg's slot index in the leg table.
    pub(crate) slot: u32,
    pub(crate) is_open: bool,
    /// The number of frames for which the mix still waits for this source, which was being relayed.
    wait_frames: u8,
    /// The source leg's jitter buffer, which exists only while the source is mixed, and afterwards
    /// until [`LegMixer::flush`].
    jitter: Option<JitterBuffer>,
}

/// The way in which a leg's outgoing audio is produced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum AudioOutputMode {
    /// No audio is sent.
    #[default]
    Silence,
    /// The packets of the given leg are relayed.
    Relay(MediaLegId),
    /// A prompt or mix is generated every 20 ms.
    Generated,
}

impl MixerSourceLeg {
    pub(crate) fn new(key: MediaLegId, slot: u32) -> MixerSourceLeg {
        MixerSourceLeg { key, slot, is_open: false, wait_frames: 0, jitter: None }
    }
}

impl LegMixer {
    /// Chooses between silence, relaying and mixing according to the sources that are open, and
    /// returns whether the choice changed.
    pub(crate) fn select_mode(&mut self) -> bool {
        let mut open = self.source_legs.iter().filter(|source_leg| source_leg.is_open);
        let mode = match (self.prompt_loop.is_playing(), open.next(), open.next()) {
            _ if self.bot.is_some() => AudioOutputMode::Generated,
            (false, None, _) => AudioOutputMode::Silence,
            (false, Some(only), None) => AudioOutputMode::Relay(only.key),
            (true, ..) | (false, Some(_), Some(_)) => AudioOutputMode::Generated,
        };
        let before = std::mem::replace(&mut self.mode, mode);
        let mixes_only_legs = mode == AudioOutputMode::Generated
            && self.bot.is_none()
            && !self.prompt_loop.is_playing();
        for source_leg in &mut self.source_legs {
            if !source_leg.is_open {
                add_fade_out(&mut self.fade_out, source_leg.jitter.take());
            }
            if !source_leg.is_open || !mixes_only_legs {
                source_leg.wait_frames = 0;
            } else if before == AudioOutputMode::Relay(source_leg.key) {
                source_leg.wait_frames = RELAYED_SOURCE_WAIT_FRAMES;
            }
        }
        if !self.needs_flush() && !mixes_only_legs {
            self.fade_out = None;
        }
        before != mode
    }

    /// Fades out a source that has been removed from `source_legs`.
    pub(crate) fn fade_out(&mut self, source_leg: MixerSourceLeg) {
        add_fade_out(&mut self.fade_out, source_leg.jitter);
    }

    /// Returns true while a new mix waits for the source that was being relayed.
    pub(crate) fn is_waiting(&self) -> bool {
        self.source_legs.iter().any(|source_leg| source_leg.wait_frames > 0)
    }

    /// Returns true if the frame that is due must be skipped, because the mix is still waiting.
    pub(crate) fn skip_frame(&mut self) -> bool {
        let waiting = self.source_legs.iter_mut().find(|source_leg| source_leg.wait_frames > 0);
        waiting.map(|source_leg| source_leg.wait_frames -= 1).is_some()
    }

    /// Returns true if mixing has ended, and the source that is now relayed still has a jitter buffer.
    pub(crate) fn needs_flush(&self) -> bool {
        matches!(self.mode, AudioOutputMode::Relay(_))
            && self.source_legs.iter().any(|source_leg| source_leg.jitter.is_some())
    }

    /// Removes and returns the buffered audio that must be sent before relaying resumes.
    pub(crate) fn flush(&mut self) -> Vec<AudioFrame> {
        let jitter = self.source_legs.iter_mut().find_map(|source_leg| source_leg.jitter.take());
        let samples = jitter.map(JitterBuffer::into_samples).unwrap_or_default();
        let mut frames = samples.as_chunks::<FRAME>().0.to_vec();
        // Samples that do not fill a frame cannot be sent. The last frame therefore crossfades to
        // the end of the audio, where the next relayed packet continues.
        if let (Some(last), Some(end)) = (frames.last_mut(), samples.last_chunk::<FRAME>()) {
            for (n, (sample, end)) in last.iter_mut().zip(end).enumerate() {
                let difference = i32::from(*end) - i32::from(*sample);
                *sample = (i32::from(*sample) + difference * n as i32 / FRAME as i32) as i16;
            }
        }
        if let (Some(fade_out), Some(first)) = (self.fade_out.take(), frames.first_mut()) {
            for (sample, faded) in first.iter_mut().zip(*fade_out) {
                *sample = sample.saturating_add(faded);
            }
        }
        frames
    }

    /// Adds audio from another leg to that leg's jitter buffer in this mixer. `slot` is the other
    /// leg's index in the leg table. Returns `None` if it is not one of the mixer's sources.
    pub(crate) fn insert(
        &mut self,
        slot: u32,
        header: RtpHeader,
        samples: &[i16],
    ) -> Option<JitterInsertResult> {
        let is_waiting = self.is_waiting();
        let source_leg = self.source_legs.iter_mut().find(|source_leg| source_leg.slot == slot)?;
        if let Some(jitter) = &mut source_leg.jitter {
            return Some(jitter.insert(header, samples));
        }
        if source_leg.wait_frames > 0 {
            // Skipping one more frame gives the same jitter tolerance as the usual playout delay.
            source_leg.wait_frames = 1;
            let jitter = source_leg.jitter.insert(JitterBuffer::starting_at(header));
            return Some(jitter.insert(header, samples));
        }
        if is_waiting {
            // The new source joins when the mix starts, or its jitter buffer would overflow.
            return Some(JitterInsertResult::Buffered);
        }
        let faded_in = samples.iter().enumerate().map(|(n, sample)| fade(*sample, n));
        let jitter = source_leg.jitter.insert(JitterBuffer::default());
        Some(jitter.insert(header, &faded_in.collect::<Vec<_>>()))
    }

    /// Mixes the next 20 ms of all audio sources and clips the sum to 16 bits. Returns `None` if
    /// nothing needs mixing.
    ///
    /// Pass false for `is_audible` if the result will be discarded. The looping prompt then pauses,
    /// while the other sources still advance. `clock` is the Unix time in frames (see
    /// [`PromptLoop::frame`]).
    pub(crate) fn mix(&mut self, clock: u64, is_audible: bool) -> Option<AudioFrame> {
        let bot = self.bot.as_mut().map(|bot| bot.exchange_frame());
        if self.mode != AudioOutputMode::Generated
            || (bot.is_none() && !self.source_legs.iter().any(|source_leg| source_leg.is_open))
        {
            return None;
        }
        let leg_frames = self
            .source_legs
            .iter_mut()
            .filter_map(|source_leg| source_leg.jitter.as_mut().map(JitterBuffer::next_frame));
        let prompt_frame = if is_audible {
            self.prompt_loop.frame(Codec::Pcma, clock).map(decode_a_law)
        } else {
            None
        };
        let mut sum = [0i32; FRAME_SAMPLES as usize];
        if let Some(fade_out) = self.fade_out.take() {
            sum.iter_mut().zip(*fade_out).for_each(|(total, sample)| *total = sample.into());
        }
        for frame in leg_frames.chain(bot).chain(prompt_frame) {
            sum.iter_mut().zip(frame).for_each(|(total, sample)| *total += i32::from(sample));
        }
        Some(sum.map(|total| total.clamp(i16::MIN.into(), i16::MAX.into()) as i16))
    }
}

/// Returns `legs` without duplicates and without the leg `key` itself.
pub(crate) fn distinct_other_legs(key: MediaLegId, legs: &[MediaLegId]) -> Vec<MediaLegId> {
    let mut others = Vec::new();
    for leg in legs {
        if *leg != key && !others.contains(leg) {
            others.push(*leg);
        }
    }
    others
}

/// Adds the next few milliseconds of a jitter buffer to `sum`, with a falling volume.
fn add_fade_out(sum: &mut Option<Box<[i16; FADE_SAMPLES]>>, jitter: Option<JitterBuffer>) {
    let Some(frame) = jitter.map(|mut jitter| jitter.next_frame()) else { return };
    let sum = sum.get_or_insert_with(|| Box::new([0; FADE_SAMPLES]));
    for (n, (total, sample)) in sum.iter_mut().zip(frame).enumerate() {
        *total = total.saturating_add(fade(sample, FADE_SAMPLES - n));
    }
}

/// Scales a sample to a volume from 0 for silence to [`FADE_SAMPLES`] or more for the full volume.
fn fade(sample: i16, volume: usize) -> i16 {
    (i32::from(sample) * volume.min(FADE_SAMPLES) as i32 / FADE_SAMPLES as i32) as i16
}

fn decode_a_law(octets: &[u8]) -> AudioFrame {
    std::array::from_fn(|n| octets.get(n).map_or(0, |octet| g711::decode(Codec::Pcma, *octet)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::prompt_store::PromptStore;

    fn sources(legs: u32) -> LegMixer {
        let source_leg = |leg| MixerSourceLeg {
            is_open: true,
            ..MixerSourceLeg::new(MediaLegId { call: 1, leg }, leg)
        };
        let mut sources =
            LegMixer { source_legs: (0..legs).map(source_leg).collect(), ..LegMixer::default() };
        assert!(sources.select_mode() && !sources.select_mode());
        sources
    }

    #[test]
    fn sources_and_prompt_are_mixed_with_saturation() {
        let mut sources = sources(3);
        let header =
            RtpHeader { marker: true, payload_type: 0, sequence: 0, timestamp: 0, ssrc: 1 };
        for (leg, level) in [(0, 20_000), (1, -5_000)] {
            assert_eq!(
                sources.insert(leg, header, &[level; 480]),
                Some(JitterInsertResult::Buffered)
            );
        }
        assert_eq!(sources.insert(9, header, &[0; 160]), None);
        (0..2).for_each(|number| assert!(sources.mix(number, true).is_some()));
        assert_eq!(sources.mix(2, true), Some([15_000; 160]));
        for leg in 0..2 {
            sources.insert(leg, RtpHeader { timestamp: 80_000, ..header }, &[20_000; 480]);
        }
        (0..2).for_each(|number| assert!(sources.mix(number, true).is_some()));
        assert_eq!(sources.mix(2, true), Some([i16::MAX; 160]));
        let music = Arc::clone(PromptStore::load(None).0.music());
        let expected = decode_a_law(music.frame(Codec::Pcma, 90));
        sources.prompt_loop.play(Some(music));
        // Simulate an announcement by mixing frames with `is_audible` set to false. The music on
        // hold must not start during these frames.
        (0..9).for_each(|number| assert!(sources.mix(number, false).is_some()));
        assert_eq!(sources.mix(90, true), Some(expected));
    }

    /// Simulates a barge in which both sources send one packet per frame, and returns the audio.
    fn barge(agent_sample: impl Fn(u32) -> i16, supervisor_sample: i16) -> Vec<i16> {
        let mut mixer = sources(1);
        let supervisor = MixerSourceLeg::new(MediaLegId { call: 1, leg: 1 }, 1);
        mixer.source_legs.push(MixerSourceLeg { is_open: true, ..supervisor });
        assert!(mixer.select_mode() && mixer.skip_frame());
        let mut heard = Vec::new();
        for timestamp in (0..1_600).step_by(FRAME) {
            let header =
                RtpHeader { marker: false, payload_type: 0, sequence: 0, timestamp, ssrc: 1 };
            let agent: AudioFrame = std::array::from_fn(|n| agent_sample(timestamp + n as u32));
            mixer.insert(1, header, &[supervisor_sample; FRAME]);
            mixer.insert(0, header, &agent);
            if !mixer.skip_frame() {
                heard.extend(mixer.mix(0, true).expect("two sources are mixed"));
            }
        }
        mixer.source_legs[1].is_open = false;
        assert!(mixer.select_mode() && mixer.needs_flush());
        heard.extend(mixer.flush().concat());
        assert!(!mixer.needs_flush());
        heard
    }

    #[test]
    fn relayed_source_loses_no_sample_while_it_is_mixed() {
        assert_eq!(barge(|n| n as i16, 0), (0..1_600).collect::<Vec<i16>>());
    }

    #[test]
    fn added_source_fades_in_and_out() {
        let heard = barge(|_| 0, 8_000);
        assert_eq!((heard[0], heard[800], heard[1_599]), (0, 8_000, 0));
        assert!(heard.windows(2).all(|pair| pair[0].abs_diff(pair[1]) <= 200));
    }

    #[test]
    fn mix_starts_without_a_relayed_source_that_is_silent() {
        let mut mixer = sources(2);
        mixer.mode = AudioOutputMode::Relay(mixer.source_legs[0].key);
        assert!(mixer.select_mode());
        let skipped = (0..10).filter(|_| mixer.skip_frame()).count();
        assert_eq!(skipped, usize::from(RELAYED_SOURCE_WAIT_FRAMES));
    }

    #[test]
    fn flush_crossfades_to_the_last_buffered_sample() {
        let mut mixer = sources(2);
        let header =
            RtpHeader { marker: true, payload_type: 0, sequence: 0, timestamp: 0, ssrc: 1 };
        mixer.insert(0, header, &(0..560).collect::<Vec<i16>>());
        (0..2).for_each(|number| assert!(mixer.mix(number, true).is_some()));
        mixer.source_legs[1].is_open = false;
        mixer.select_mode();
        let heard = mixer.flush().concat();
        assert_eq!((heard.len(), heard[0], heard[319]), (320, 160, 558));
        assert!(heard.windows(2).all(|pair| (1..=2).contains(&(pair[1] - pair[0]))));
    }

    #[test]
    fn single_source_is_relayed_without_mixing() {
        let mut sources = sources(1);
        assert_eq!(
            (sources.mode, sources.mix(0, true)),
            (AudioOutputMode::Relay(MediaLegId { call: 1, leg: 0 }), None)
        );
        sources.source_legs[0].is_open = false;
        assert!(sources.select_mode());
        assert_eq!(sources.mode, AudioOutputMode::Silence);
    }
}
