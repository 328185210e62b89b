//! The simulated caller who books an appointment by voice. The cluster's text-to-speech (TTS) engine
//! speaks the caller's answers, and the caller gives the next one whenever a prompt has ended.

use std::{collections::VecDeque, sync::mpsc::Sender, time::Duration};

use anyhow::Context as _;
use audio::AudioClip;
use mtls::ClusterTls;
use proto::v1::{PreviewSpeechRequest, flows_client::FlowsClient};
use tokio::time::sleep;

use super::{demo_agent_states::connect_with_timeout, rtp_tone_stream::FRAME_MS};

/// The time before the first call, in which the cluster synthesises the prompts, and before a retry.
const START_DELAY: Duration = Duration::from_secs(10);
const CALL_INTERVAL: Duration = Duration::from_secs(120);
const TTS_TIMEOUT: Duration = Duration::from_secs(30);
/// The mean amplitude, out of 32,767, above which a frame belongs to a prompt.
const PROMPT_LEVEL: usize = 200;
/// A shorter sound is no prompt.
const PROMPT_MS_MIN: u64 = 600;
/// The silence that ends a prompt. It is longer than the pause between two sentences.
const PROMPT_END_MS: u64 = 1_300;

const NAMES: [&str; 4] = ["Maria Garcia", "John Miller", "Sarah Brown", "Peter Wilson"];
const MONTHS: [&str; 6] = ["January", "March", "April", "September", "October", "November"];
const DAYS: [&str; 6] = ["third", "fifth", "tenth", "twelfth", "twenty first", "twenty sixth"];
const TIMES: [&str; 5] = [
    "Nine in the morning",
    "Ten thirty in the morning",
    "Two in the afternoon",
    "Three thirty in the afternoon",
    "Four in the afternoon",
];
const YES: &str = "Yes, that is right.";

/// A caller's remaining answers, and what the caller has heard since the last one.
#[derive(Debug)]
pub(crate) struct SpeakingCaller {
    answers: VecDeque<AudioClip>,
    /// The rest of the answer that the caller is giving.
    speech: VecDeque<i16>,
    prompt_ms: u64,
    silence_ms: u64,
}

impl SpeakingCaller {
    fn new(answers: VecDeque<AudioClip>) -> Self {
        Self { answers, speech: VecDeque::new(), prompt_ms: 0, silence_ms: 0 }
    }

    /// Listens to one received frame.
    pub(super) fn hear(&mut self, samples: impl ExactSizeIterator<Item = i16>) {
        let threshold = PROMPT_LEVEL * samples.len();
        let level: usize = samples.map(|sample| usize::from(sample.unsigned_abs())).sum();
        if self.speech.is_empty() && level > threshold {
            self.prompt_ms += FRAME_MS;
            self.silence_ms = 0;
        }
    }

    /// Returns the next frame to send, which is silent between the answers.
    pub(super) fn next_frame<const SAMPLES: usize>(&mut self) -> [i16; SAMPLES] {
        self.silence_ms += FRAME_MS;
        if self.silence_ms >= PROMPT_END_MS
            && std::mem::take(&mut self.prompt_ms) >= PROMPT_MS_MIN
            && let Some(answer) = self.answers.pop_front()
        {
            self.speech.extend(answer.samples());
        }
        std::array::from_fn(|_| self.speech.pop_front().unwrap_or(0))
    }
}

/// Runs forever, and sends a new caller to the phones every two minutes.
pub(super) async fn send_callers(
    tls: &ClusterTls,
    nodes: &[String],
    phones: Sender<SpeakingCaller>,
) {
    for node in nodes.iter().cycle() {
        sleep(START_DELAY).await;
        match synthesise(tls, node, &booking_answers()).await {
            Ok(answers) => {
                // Sending fails only if the phones have stopped, which ends the process.
                let _ = phones.send(SpeakingCaller::new(answers));
                sleep(CALL_INTERVAL - START_DELAY).await;
            }
            Err(error) => eprintln!("the caller who books an appointment has no voice: {error:#}"),
        }
    }
}

/// Returns the answers to the booking line's questions. The caller has a second choice in case the
/// first time is taken, and finally asks for an agent.
fn booking_answers() -> Vec<String> {
    let pick = |words: &[&'static str]| fastrand::choice(words).copied().unwrap_or_default();
    let day = || format!("The {} of {}, please.", pick(&DAYS), pick(&MONTHS));
    let time = || format!("{}.", pick(&TIMES));
    let values = [format!("My name is {}.", pick(&NAMES)), day(), time(), day(), time()];
    let confirmed = values.into_iter().flat_map(|value| [value, YES.to_owned()]);
    confirmed.chain(["An agent, please.".to_owned()]).collect()
}

async fn synthesise(
    tls: &ClusterTls,
    node: &str,
    texts: &[String],
) -> anyhow::Result<VecDeque<AudioClip>> {
    let mut flows = FlowsClient::new(connect_with_timeout(tls, node, TTS_TIMEOUT).await?);
    let mut clips = VecDeque::new();
    for text in texts {
        let request = PreviewSpeechRequest { text: text.clone(), language: "en".to_owned() };
        let mut chunks = flows.preview_speech(request).await?.into_inner();
        let mut wav: Vec<u8> = Vec::new();
        while let Some(chunk) = chunks.message().await? {
            wav.extend_from_slice(&chunk.data);
        }
        clips.push_back(audio::parse_stored_wav(&wav).context("the node returned no WAV file")?);
    }
    Ok(clips)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets the caller hear a sound of this level, and returns the samples that the caller sends.
    fn listen(caller: &mut SpeakingCaller, level: i16, duration_ms: u64) -> Vec<i16> {
        let mut sent = Vec::new();
        for _ in 0..duration_ms / FRAME_MS {
            caller.hear([level; 160].into_iter());
            sent.extend(caller.next_frame::<160>().into_iter().filter(|sample| *sample != 0));
        }
        sent
    }

    #[test]
    fn caller_gives_one_answer_after_each_prompt() {
        let answers = [1_i16, 2].map(|sample| AudioClip::from(vec![sample; 400]));
        let caller = &mut SpeakingCaller::new(answers.into());
        // Neither a beep nor the pause between two sentences asks for an answer.
        for (level, duration_ms) in [(3_000, 200), (0, 5_000), (3_000, 900), (0, 700), (3_000, 900)]
        {
            assert!(listen(caller, level, duration_ms).is_empty());
        }
        assert_eq!(listen(caller, 50, 10_000), [1; 400]);
        assert!(listen(caller, 3_000, 900).is_empty());
        assert_eq!(listen(caller, 0, 10_000), [2; 400]);
    }
}
