//! Compares a call recording with what the participants sent. Each participant changes its tone at
//! known times, and the recording must have each tone on the right channel at the right time.

use std::{fs, ops::Range, time::Duration};

use anyhow::{Context as _, bail, ensure};
use serde_json::Value;

use crate::{
    audio::test_tones::{self, G711Law},
    condition_polling::{DEFAULT_TIMEOUT, unix_ms, wait_with_timeout},
    fixtures::call_fixture::CallParticipant,
    processes::dev_cluster::DevCluster,
};

/// How far from the time of sending a tone may begin in the recording.
const TOLERANCE_MS: u64 = 50;
/// The length of the audio in which a tone is measured. Multiples of 50 Hz fit it exactly.
const WINDOW_MS: u64 = 20;
/// Participants send an amplitude of 6000, and compression changes it.
const TONE_PRESENT: f64 = 3_000.0;
const TONE_ABSENT: f64 = 1_000.0;
const SAMPLES_PER_MS: usize = 8;
const WAV_HEADER_BYTES: usize = 44;
const G711_HEADER_BYTES: usize = 58;

/// A channel of a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Channel {
    /// The left channel.
    Customer = 0,
    /// The right channel.
    Agent = 1,
}

/// A tone that a participant has sent.
#[derive(Debug, Clone)]
pub struct SentTone {
    channel: Channel,
    hz: u32,
    /// When the tone began, and until when it was certainly sent, in Unix milliseconds.
    period_ms: Range<u64>,
}

/// A recording that `cordctl` has downloaded as a WAV file.
#[derive(Debug)]
pub struct DownloadedRecording {
    /// The output of `cordctl recording show`.
    pub details: Value,
    /// The periods that are listed as gaps, in Unix milliseconds.
    pub gaps: Vec<Range<u64>>,
    started_at_ms: u64,
    /// The samples of both channels at 8 kHz.
    channels: [Vec<i16>; 2],
}

/// Makes the customer and an agent, each given with their SIP Call-ID, send new tones for at least
/// `duration`. The frequencies must be multiples of 50 Hz, and differ from the previous ones.
pub fn exchange_tones(
    [(customer, customer_call), (agent, agent_call)]: [(&mut CallParticipant, &str); 2],
    hz: [u32; 2],
    duration: Duration,
) -> anyhow::Result<[SentTone; 2]> {
    (customer.hz, agent.hz) = (hz[0], hz[1]);
    let (customer, agent) = (&*customer, &*agent);
    customer.send_tone(customer_call)?;
    agent.send_tone(agent_call)?;
    customer.rtp.clear();
    agent.rtp.clear();
    customer.wait_to_hear(&[agent], &[])?;
    agent.wait_to_hear(&[customer], &[])?;
    let began = [customer, agent].map(|it| it.rtp.playing_since_ms().unwrap_or_default());
    let until_ms = began[0].max(began[1]) + u64::try_from(duration.as_millis())?;
    let is_over = || (unix_ms() >= until_ms).then_some(());
    wait_with_timeout("the tones have been sent", duration + DEFAULT_TIMEOUT, is_over)?;
    Ok([Channel::Customer, Channel::Agent].map(|channel| {
        let index = channel as usize;
        SentTone { channel, hz: hz[index], period_ms: began[index]..until_ms }
    }))
}

impl DownloadedRecording {
    /// Downloads the recording with this ID.
    pub fn get(cluster: &DevCluster, id: &str) -> anyhow::Result<Self> {
        let file = cluster.dir().join("recording.wav");
        cluster.query(&["recording", "get", id, "--to", &file.to_string_lossy()])?;
        let (details, wav) = (cluster.query(&["recording", "show", id])?, fs::read(file)?);
        let channels =
            if details["format"] == "wav" { g711_channels(&wav)? } else { pcm_channels(&wav)? };
        let number = |value: &Value| value.as_u64().with_context(|| format!("invalid: {details}"));
        let length_ms = (channels[0].len() / SAMPLES_PER_MS) as u64;
        ensure!(length_ms.abs_diff(number(&details["duration_ms"])?) <= WINDOW_MS, "{length_ms}");
        let started_at_ms = number(&details["started_at_ms"])?;
        let mut gaps = Vec::new();
        for gap in details["gaps"].as_array().into_iter().flatten() {
            let from_ms = started_at_ms + number(&gap["offset_ms"])?;
            gaps.push(from_ms..from_ms + number(&gap["duration_ms"])?);
        }
        Ok(Self { details, gaps, started_at_ms, channels })
    }

    /// Checks that a tone begins on time, and that it is only on its own channel. Each moment of it
    /// must be either audible or inside a listed gap, but its beginning must be audible.
    pub fn check(&self, tone: &SentTone) -> anyhow::Result<()> {
        let SentTone { channel, hz, period_ms } = tone;
        let (own, other) = (*channel as usize, 1 - *channel as usize);
        // A window has half the amplitude when its middle is at the beginning of the tone.
        let mut nearby = period_ms.start - 4 * TOLERANCE_MS..period_ms.start + 4 * TOLERANCE_MS;
        let onset = nearby.find(|at_ms| self.amplitude(own, *hz, *at_ms) > TONE_PRESENT);
        let onset = onset.with_context(|| format!("{tone:?} is missing: {}", self.details))?;
        let error_ms = onset.abs_diff(period_ms.start);
        ensure!(error_ms <= TOLERANCE_MS, "{tone:?} begins at {onset}, {error_ms} ms off");
        let margin = TOLERANCE_MS + WINDOW_MS;
        for at_ms in (period_ms.start + margin..period_ms.end - margin).step_by(WINDOW_MS as usize)
        {
            if self.gaps.iter().any(|gap| (gap.start - margin..gap.end + margin).contains(&at_ms)) {
                continue;
            }
            let [present, leaked] = [own, other].map(|channel| self.amplitude(channel, *hz, at_ms));
            ensure!(
                present > TONE_PRESENT && leaked < TONE_ABSENT,
                "{tone:?} has the amplitude {present:.0} at {at_ms}, and {leaked:.0} on the other \
                 channel: {}",
                self.details
            );
        }
        Ok(())
    }

    /// Returns true if a frequency is audible on a channel at any moment of a period in Unix
    /// milliseconds.
    #[must_use]
    pub fn has_frequency(&self, channel: Channel, hz: u32, period_ms: Range<u64>) -> bool {
        let mut moments = period_ms.step_by(WINDOW_MS as usize);
        moments.any(|at_ms| self.amplitude(channel as usize, hz, at_ms) > TONE_ABSENT)
    }

    /// Returns the periods of the timeline's entries of this kind and party, in Unix milliseconds.
    #[must_use]
    pub fn spans(&self, kind: &str, party: Option<&str>) -> Vec<Range<u64>> {
        let timeline = self.details["timeline"].as_array().into_iter().flatten();
        let wanted = timeline
            .filter(|it| it["kind"] == kind && party.is_none_or(|party| it["party"] == party));
        let period = |span: &Value| {
            let from_ms = self.started_at_ms + span["offset_ms"].as_u64()?;
            Some(from_ms..from_ms + span["duration_ms"].as_u64()?)
        };
        wanted.filter_map(period).collect()
    }

    /// Measures a frequency in the window around a time. Outside the recording, it is 0.
    fn amplitude(&self, channel: usize, hz: u32, at_ms: u64) -> f64 {
        let from_ms = at_ms.checked_sub(self.started_at_ms + WINDOW_MS / 2);
        let window = from_ms.and_then(|from_ms| {
            let first = usize::try_from(from_ms).ok()? * SAMPLES_PER_MS;
            self.channels[channel].get(first..first + WINDOW_MS as usize * SAMPLES_PER_MS)
        });
        window.map_or(0.0, |samples| test_tones::amplitude(samples, f64::from(hz)))
    }
}

/// Returns the samples of a WAV file that was decoded from Ogg Opus, at 8 kHz.
fn pcm_channels(wav: &[u8]) -> anyhow::Result<[Vec<i16>; 2]> {
    // The format is PCM, with two channels, 16,000 samples per second and 16 bits per sample.
    let format = b"fmt \x10\0\0\0\x01\0\x02\0\x80\x3e\0\0\0\xfa\0\0\x04\0\x10\0data";
    ensure!(wav.starts_with(b"RIFF") && wav.get(12..40) == Some(&format[..]), "not the WAV format");

    // The audio is narrowband, so every second sample is enough.
    let frames = || wav.get(WAV_HEADER_BYTES..).unwrap_or_default().as_chunks::<8>().0.iter();
    Ok([0, 2].map(|at| frames().map(|it| i16::from_le_bytes([it[at], it[at + 1]])).collect()))
}

/// Returns the samples of a recording that kept its codec.
fn g711_channels(wav: &[u8]) -> anyhow::Result<[Vec<i16>; 2]> {
    // After the format tag come two channels and 8,000 samples per second.
    let law = match wav.get(20..28) {
        Some(b"\x06\0\x02\0\x40\x1f\0\0") => G711Law::A,
        Some(b"\x07\0\x02\0\x40\x1f\0\0") => G711Law::Mu,
        other => bail!("not stereo G.711: {other:?}"),
    };

    let frames = || wav.get(G711_HEADER_BYTES..).unwrap_or_default().as_chunks::<2>().0.iter();
    Ok([0, 1].map(|channel| frames().map(|it| law.decode(it[channel])).collect()))
}
