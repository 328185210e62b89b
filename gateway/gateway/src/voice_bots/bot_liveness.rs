//! Tells a voice bot that listens in silence from one that has failed.
//!
//! Twilio Media Streams has no keep-alive message, so the gateway uses WebSocket pings, which every
//! server must answer (RFC 6455, section 5.5.2). A WebSocket library also answers them for a bot
//! whose speech service has failed, so a long silence of both parties counts as a failure too.

use std::time::Duration;

use media::{Codec, g711};
use tokio::time::Instant;

/// How long the bot may send nothing before it gets a ping.
const PING_INTERVAL: Duration = Duration::from_secs(1);
/// How many times longer than the ping timeout both the bot and the caller may be silent.
const DEAD_AIR_FACTOR: u32 = 6;
/// The mean amplitude above which a frame counts as speech, about -44 dBFS.
const SPEECH_AMPLITUDE_MIN: usize = 200;

/// The result of a liveness check.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LivenessVerdict {
    Alive,
    /// The bot must be sent a ping.
    Ping,
    Dead,
}

pub(super) struct BotLiveness {
    /// How long the bot has to answer a ping, which is the IVR step's `wait`.
    timeout: Duration,
    /// When the bot last sent a frame of any type, or its audio last played.
    last_heard: Instant,
    /// When the unanswered ping was sent, if there is one.
    ping_sent: Option<Instant>,
    /// When the bot or the caller last took part in the conversation.
    last_activity: Instant,
}

impl BotLiveness {
    pub(super) const fn new(now: Instant, timeout: Duration) -> Self {
        Self { timeout, last_heard: now, ping_sent: None, last_activity: now }
    }

    /// Records a WebSocket frame of any type from the bot.
    pub(super) const fn on_frame(&mut self, now: Instant) {
        self.last_heard = now;
        self.ping_sent = None;
    }

    /// Records that the bot sent a Media Streams message, or that its audio is playing.
    pub(super) const fn on_bot_activity(&mut self, now: Instant) {
        self.on_frame(now);
        self.last_activity = now;
    }

    /// Records that the caller spoke or pressed a key.
    pub(super) const fn on_caller_activity(&mut self, now: Instant) {
        self.last_activity = now;
    }

    pub(super) fn check(&mut self, now: Instant) -> LivenessVerdict {
        if now - self.last_activity > self.timeout * DEAD_AIR_FACTOR {
            return LivenessVerdict::Dead;
        }
        match self.ping_sent {
            Some(sent) if now - sent > self.timeout => LivenessVerdict::Dead,
            None if now - self.last_heard >= PING_INTERVAL => {
                self.ping_sent = Some(now);
                LivenessVerdict::Ping
            }
            Some(_) | None => LivenessVerdict::Alive,
        }
    }
}

/// Returns whether a frame of mu-law audio is louder than line noise.
pub(super) fn is_speech(audio: &[u8]) -> bool {
    let amplitude = |octet: &u8| usize::from(g711::decode(Codec::Pcmu, *octet).unsigned_abs());
    audio.iter().map(amplitude).sum::<usize>() > SPEECH_AMPLITUDE_MIN * audio.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates five minutes with a timeout of 10 seconds. The bot answers pings and the caller
    /// speaks until the given seconds. Returns the second in which the bot is declared dead.
    fn second_of_failure(pongs_until: u64, speech_until: u64) -> Option<u64> {
        let start = Instant::now();
        let mut liveness = BotLiveness::new(start, Duration::from_secs(10));
        (0..300).find(|second| {
            let now = start + Duration::from_secs(*second);
            if *second <= speech_until {
                liveness.on_caller_activity(now);
            }
            let verdict = liveness.check(now);
            if verdict == LivenessVerdict::Ping && *second <= pongs_until {
                liveness.on_frame(now);
            }
            verdict == LivenessVerdict::Dead
        })
    }

    #[test]
    fn bot_may_listen_for_as_long_as_the_caller_speaks() {
        assert_eq!(second_of_failure(300, 300), None);
    }

    #[test]
    fn unanswered_ping_is_a_failure_even_while_the_caller_speaks() {
        assert_eq!(second_of_failure(0, 300), Some(12));
        assert_eq!(second_of_failure(100, 300), Some(112));
    }

    #[test]
    fn minute_of_dead_air_is_a_failure_despite_pongs() {
        assert_eq!(second_of_failure(300, 20), Some(81));
    }

    #[test]
    fn line_noise_is_not_speech() {
        let square_wave =
            |level: i16| [level, -level].map(|sample| g711::encode(Codec::Pcmu, sample)).repeat(80);
        assert!(!is_speech(&square_wave(0)) && !is_speech(&square_wave(100)));
        assert!(is_speech(&square_wave(500)));
    }
}
