//! A test caller with audio: it sends DTMF and RTP, and detects tones and speech.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use anyhow::Context as _;

use crate::{
    audio::{
        rtp_peer::RtpPeer,
        test_tones::{self, G711Law},
    },
    condition_polling::{DEFAULT_TIMEOUT, wait_for, wait_with_timeout},
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
    port_reservation::ReservedPortRange,
};

/// Number of samples (125 ms) analysed to detect a tone, which is about the length of the shortest
/// tone that tests listen for.
const TONE_SAMPLES: usize = 1_000;
/// Amplitude above which a tone counts as present.
const TONE_MIN: f64 = 600.0;
/// Mean sample amplitude above which a packet counts as speech.
const SPEECH_MIN: u32 = 100;
/// Silence of this length marks the end of a sentence.
const SENTENCE_PAUSE: Duration = Duration::from_millis(1_300);

/// A SIP phone together with its RTP peer.
#[derive(Debug)]
pub struct TestCaller {
    /// The caller's SIP user agent.
    pub phone: SipTestPhone,
    /// The caller's RTP endpoint.
    pub rtp: RtpPeer,
}

impl TestCaller {
    /// Creates a caller on loopback ports.
    pub fn open(ports: &ReservedPortRange) -> anyhow::Result<Self> {
        let rtp = RtpPeer::new(ports.socket()?)?;
        Ok(Self {
            phone: SipTestPhone::new(
                ports.socket()?,
                rtp.address,
                &[G711Law::Mu],
                CallAnswerPolicy::Reject(603),
            )?,
            rtp,
        })
    }

    /// Calls a number, waits for the answer and sends silence so that the gateway learns the RTP
    /// address. Returns the Call-ID and the gateway's RTP address.
    pub fn call(&self, gateway: SocketAddr, number: &str) -> anyhow::Result<(String, SocketAddr)> {
        let call = self.phone.call(gateway, number, "+493012345");
        let up = self.phone.wait(&call, "answered", |call| call.state == TestCallState::Up)?;
        let media = up.media.context("the call has no RTP address")?;
        self.rtp.play(media, G711Law::Mu, vec![0xFF; 8_000]);
        Ok((call, media))
    }

    /// Sends DTMF digits by SIP INFO, each after the previous one has been acknowledged.
    pub fn send_dtmf(&self, call: &str, digits: &str) -> anyhow::Result<()> {
        digits.chars().try_for_each(|digit| {
            let sent = self
                .phone
                .get_call(call)
                .context("the phone has no call with this Call-ID")?
                .acknowledged_infos
                + 1;
            self.phone.send_request(
                call,
                "INFO",
                &format!("Signal={digit}\r\nDuration=100\r\n"),
                "application/dtmf-relay",
            );
            self.phone
                .wait(call, "the DTMF digit is acknowledged", |call| {
                    call.acknowledged_infos == sent
                })
                .map(drop)
        })
    }

    /// Waits until the caller receives a tone of this frequency.
    pub fn wait_for_tone(&self, description: &str, hz: f64) -> anyhow::Result<()> {
        self.rtp.clear();
        let mut last = 0.0;
        wait_for(description, || {
            last = test_tones::amplitude(&self.rtp.samples(G711Law::Mu, TONE_SAMPLES)?, hz);
            (last > TONE_MIN).then_some(())
        })
        .with_context(|| {
            format!(
                "the amplitude at {hz} Hz is {last} after {} RTP packets",
                self.rtp.received().len()
            )
        })
    }

    /// Waits until the caller receives one of these tones, and returns its index.
    pub fn wait_for_any_tone(&self, description: &str, tones: &[f64]) -> anyhow::Result<usize> {
        self.rtp.clear();
        wait_for(description, || {
            let samples = self.rtp.samples(G711Law::Mu, TONE_SAMPLES)?;
            tones.iter().position(|hz| test_tones::amplitude(&samples, *hz) > TONE_MIN)
        })
    }

    /// Waits until this tone has been absent for half a second.
    pub fn wait_for_tone_end(&self, description: &str, hz: f64) -> anyhow::Result<()> {
        let mut heard = Instant::now();
        wait_for(&format!("the end of {description}"), || {
            if let Some(samples) = self.rtp.samples(G711Law::Mu, TONE_SAMPLES) {
                self.rtp.clear();
                if test_tones::amplitude(&samples, hz) > TONE_MIN {
                    heard = Instant::now();
                }
            }
            (heard.elapsed() > Duration::from_millis(500)).then_some(())
        })
    }

    /// Records the next spoken sentence and returns its samples without the surrounding silence.
    pub fn record_sentence(&self, description: &str) -> anyhow::Result<Vec<i16>> {
        self.rtp.clear();
        let (mut spoken, mut since) = (0, Instant::now());
        wait_with_timeout(description, DEFAULT_TIMEOUT, || {
            let packets = self.rtp.received();
            let audio: Vec<Vec<i16>> = packets
                .iter()
                .map(|packet| {
                    packet.payload.iter().map(|octet| G711Law::Mu.decode(*octet)).collect()
                })
                .collect();
            let is_spoken = |samples: &Vec<i16>| {
                samples.iter().map(|sample| u32::from(sample.unsigned_abs())).sum::<u32>()
                    > SPEECH_MIN * samples.len() as u32
            };
            let end = audio.iter().rposition(is_spoken).map_or(0, |last| last + 1);
            if end > spoken {
                (spoken, since) = (end, Instant::now());
            }
            let begin = audio.iter().position(is_spoken)?;
            (since.elapsed() > SENTENCE_PAUSE).then(|| audio[begin..end].concat())
        })
    }
}
