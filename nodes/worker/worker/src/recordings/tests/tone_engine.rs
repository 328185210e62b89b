//! A stand-in STT engine that hears each tone as a fixed sentence, and remembers what it was sent.

use std::{
    f64::consts::TAU,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard},
};

use axum::{
    Router,
    body::Bytes,
    http::StatusCode,
    response::{IntoResponse as _, Response},
    routing::post,
};
use serde_json::json;

use crate::{
    stt::SttConfig,
    test_servers::{direct_transport, serve},
    transcription::Transcriber,
};

/// The period of a square wave in samples, and the sentence that it stands for.
pub(super) type Tone = (u32, &'static str);

pub(super) const GREETING: Tone = (20, "How can I help?");
pub(super) const REQUEST: Tone = (16, "Please cancel my contract.");
pub(super) const CARD_START: Tone = (12, "My card is 4111 11");
pub(super) const CARD_END: Tone = (10, "22 3333, I think.");
pub(super) const NOISE: Tone = (8, "Thanks for watching!");
pub(super) const NAME: Tone = (6, "Jo Smith,");
pub(super) const CODE_QUESTION: Tone = (22, "And the security code for this order?");
pub(super) const CODE: Tone = (14, "9:86.");
pub(super) const FORBIDDEN: Tone = (28, "This must never be sent.");

const TONES: [Tone; 9] =
    [GREETING, REQUEST, CARD_START, CARD_END, NOISE, NAME, CODE_QUESTION, CODE, FORBIDDEN];
const BLOCK_MS: usize = 100;

#[derive(Default)]
pub(super) struct EngineState {
    /// The duration in milliseconds and the sentences of each successful request.
    pub(super) requests: Vec<(usize, Vec<&'static str>)>,
    pub(super) omits_segments: bool,
    /// Returns all that a request has as one sentence, as Whisper often does.
    pub(super) joins_segments: bool,
    pub(super) failure: Option<StatusCode>,
}

pub(super) struct ToneEngine {
    url: String,
    state: Arc<Mutex<EngineState>>,
}

impl ToneEngine {
    pub(super) async fn start() -> Self {
        let state = Arc::<Mutex<EngineState>>::default();
        let shared = Arc::clone(&state);
        let handler = move |form: Bytes| async move {
            respond(&mut shared.lock().expect("no thread has panicked"), &form)
        };
        let address = serve(Router::new().route("/v1/audio/transcriptions", post(handler))).await;
        Self { url: format!("http://{address}"), state }
    }

    pub(super) fn transcriber(&self) -> Transcriber {
        let stt_url = Some(self.url.clone());
        let config = SttConfig { stt_url, stt_model: "tones".into(), ..SttConfig::default() };
        let engine = config.engine(&direct_transport(), Default::default());
        Transcriber::new(engine.expect("the flags are valid").expect("they select an engine"))
    }

    pub(super) fn state(&self) -> MutexGuard<'_, EngineState> {
        self.state.lock().expect("no thread has panicked")
    }
}

/// Returns whether a sample is in the high or the low half of a tone's wave, or `None` in silence.
pub(super) fn wave(tones: &[(Tone, Range<u32>)], sample: u32) -> Option<bool> {
    let ((period, _), _) = tones.iter().find(|(_, ms)| ms.contains(&(sample / 8)))?;
    Some(sample % period < period / 2)
}

fn respond(state: &mut EngineState, form: &[u8]) -> Response {
    if let Some(status) = state.failure {
        return status.into_response();
    }
    let start = form.windows(4).position(|bytes| bytes == b"RIFF").expect("the form has a file");
    let size = u32::from_le_bytes(form[start + 4..start + 8].try_into().expect("it is complete"));
    let clip = audio::parse_stored_wav(&form[start..start + 8 + size as usize]);
    let clip = clip.expect("the file is valid");
    let mut heard: Vec<(&str, Range<usize>)> = Vec::new();
    for (index, block) in clip.samples().as_chunks::<{ BLOCK_MS * 8 }>().0.iter().enumerate() {
        let block_ms = index * BLOCK_MS..(index + 1) * BLOCK_MS;
        for (period, text) in TONES {
            match heard.last_mut() {
                _ if amplitude(block, period) < 2_000.0 => {}
                Some((last, ms)) if *last == text => ms.end = block_ms.end,
                _ => heard.push((text, block_ms.clone())),
            }
        }
    }
    let texts: Vec<&str> = heard.iter().map(|(text, _)| *text).collect();
    let mut body = json!({ "text": texts.join(" ") });
    if state.joins_segments {
        let end = clip.length_ms() as f64 / 1e3;
        body["segments"] = json!([{ "text": texts.join(" "), "start": 0.0, "end": end }]);
    } else if !state.omits_segments {
        let segment = |(text, ms): &(&str, Range<usize>)| json!({ "text": text, "start": ms.start as f64 / 1e3, "end": ms.end as f64 / 1e3 });
        body["segments"] = heard.iter().map(segment).collect();
    }
    state.requests.push((clip.length_ms() as usize, texts));
    body.to_string().into_response()
}

/// Returns the amplitude of the sine wave with this period.
fn amplitude(samples: &[i16], period: u32) -> f64 {
    let correlate = |wave: fn(f64) -> f64| {
        let product = |(at, sample): (u32, &i16)| {
            f64::from(*sample) * wave(TAU * f64::from(at) / f64::from(period))
        };
        (0..).zip(samples).map(product).sum::<f64>()
    };
    2.0 * correlate(f64::sin).hypot(correlate(f64::cos)) / samples.len() as f64
}
