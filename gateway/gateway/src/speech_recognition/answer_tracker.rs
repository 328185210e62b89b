//! Decides when a caller's answer goes to the engine, and which result is reported (ADR 0139).
//!
//! - An **early request** starts at the first short pause. Its result is used if the caller says no
//!   more, and it is cancelled if they do.
//! - A short sound after a longer pause does not cancel the request. A **noise check** sends that
//!   sound alone, and only if it has new words is the whole answer recognised again.

#[cfg(test)]
mod tests;

use proto::v1::{RecognitionOutcome, RecognitionResult, SpeechGrammar};
use tokio::sync::oneshot;

use super::{pauses::Pauses, utterance_listener::UtteranceListener};

/// The most early requests for one answer. Further requests wait for the pause that ends an answer.
const EARLY_REQUESTS_MAX: u32 = 3;
/// The most noise checks for one answer.
const NOISE_CHECKS_MAX: u32 = 2;
/// A longer sound is probably speech, for which a noise check would only add a delay.
const NOISE_MS_MAX: u64 = 1_000;

/// Starts a request for these samples. Dropping the receiver cancels the request.
type SendRequest<'a> = dyn FnMut(&[i16]) -> oneshot::Receiver<RecognitionResult> + Send + 'a;

/// Follows one answer from the start of its speech to its result.
pub(super) struct AnswerTracker<'a> {
    send: Box<SendRequest<'a>>,
    pauses: Pauses,
    digits_max: usize,
    early_requests_left: u32,
    noise_checks_left: u32,
    /// The length of the speech and of the pause after it, at the previous step.
    speech_ms: u64,
    pause_ms: u64,
    state: State,
    /// The latest match for a beginning of the answer.
    earlier_match: Option<RecognitionResult>,
}

enum State {
    /// No request covers the speech so far.
    Speaking,
    /// A request covers all the speech.
    Requested(Request),
    /// A sound that may be noise has followed the request's audio.
    Disturbed {
        request: Request,
        /// The length of the speech when the sound began.
        since_ms: u64,
        noise_check: Option<Box<Request>>,
    },
}

/// A request to recognise audio. Dropping it cancels it.
struct Request {
    receiver: oneshot::Receiver<RecognitionResult>,
    result: Option<RecognitionResult>,
    /// The position in the utterance at which the request's audio ends.
    end_sample: usize,
    /// The length of the speech at that position.
    speech_ms: u64,
    is_truncated: bool,
}

impl<'a> AnswerTracker<'a> {
    pub(super) fn new(
        grammar: &SpeechGrammar,
        starts_early: bool,
        send: Box<SendRequest<'a>>,
    ) -> Self {
        Self {
            send,
            pauses: Pauses::new(grammar),
            digits_max: grammar.digits_max as usize,
            early_requests_left: if starts_early { EARLY_REQUESTS_MAX } else { 0 },
            noise_checks_left: NOISE_CHECKS_MAX,
            speech_ms: 0,
            pause_ms: 0,
            state: State::Speaking,
            earlier_match: None,
        }
    }

    /// Listens until the answer has a result, or returns `None` if the leg closes first. It calls
    /// `set_waiting_tone` when the result becomes late, and when it no longer is.
    pub(super) async fn run(
        mut self,
        listener: &mut UtteranceListener,
        mut set_waiting_tone: impl FnMut(bool),
    ) -> Option<RecognitionResult> {
        let mut was_late = false;
        loop {
            listener.receive().await?;
            let result = self.step(listener);

            let is_pending = match &self.state {
                State::Requested(request) => request.result.is_none(),
                State::Speaking | State::Disturbed { .. } => result.is_none(),
            };
            let is_late = result.is_none() && is_pending && self.pause_ms >= self.pauses.late_ms;
            if std::mem::replace(&mut was_late, is_late) != is_late {
                set_waiting_tone(is_late);
            }
            if result.is_some() {
                return result;
            }
        }
    }

    /// Acts on the audio and the results that have arrived, and returns the result to report.
    fn step(&mut self, listener: &UtteranceListener) -> Option<RecognitionResult> {
        let mut state = std::mem::replace(&mut self.state, State::Speaking);
        state.poll_requests();
        if listener.speech_ms() != self.speech_ms {
            state = self.on_sound(state, listener.speech_ms());
        }
        (self.speech_ms, self.pause_ms) = (listener.speech_ms(), listener.pause_ms());
        self.state = self.send_due_request(state, listener);

        let State::Requested(request) = &self.state else { return None };
        let result = request.result.as_ref()?;
        if !listener.has_paused(self.pauses.report_ms(result, request.speech_ms)) {
            return None;
        }
        let has_no_text = matches!(
            result.outcome(),
            RecognitionOutcome::NoSpeech | RecognitionOutcome::EngineFailed
        );
        // The engine has not heard what followed the earlier match, so the caller must confirm it.
        let earlier = self.earlier_match.take().filter(|_| has_no_text).map(distrusted);
        Some(match earlier.filter(|it| it.outcome() == RecognitionOutcome::Uncertain) {
            Some(earlier) => earlier,
            None if request.is_truncated => distrusted(result.clone()),
            None => result.clone(),
        })
    }

    /// Handles a sound that has extended the speech to `speech_ms`.
    fn on_sound(&mut self, state: State, speech_ms: u64) -> State {
        match state {
            State::Speaking => State::Speaking,
            State::Requested(request) if self.is_worth_keeping(&request) => {
                State::Disturbed { request, since_ms: speech_ms, noise_check: None }
            }
            State::Disturbed { request, since_ms, .. }
                if speech_ms <= since_ms + NOISE_MS_MAX && self.noise_checks_left > 0 =>
            {
                State::Disturbed { request, since_ms, noise_check: None }
            }
            State::Requested(request) | State::Disturbed { request, .. } => {
                self.discard(request);
                State::Speaking
            }
        }
    }

    /// Returns true if the request may have the whole answer, although a sound has ended the pause.
    fn is_worth_keeping(&self, request: &Request) -> bool {
        let may_match = request.result.as_ref().is_none_or(|result| {
            matches!(result.outcome(), RecognitionOutcome::Match | RecognitionOutcome::Uncertain)
                && !self.lacks_digits(result)
        });
        // After a shorter pause, the sound is usually the next word of the sentence.
        let was_long_pause = self.pause_ms >= self.pauses.end_ms * 2 / 3;
        may_match && was_long_pause && self.noise_checks_left > 0
    }

    /// Returns true if more digits may follow. An engine often takes a lone digit for noise, so a
    /// noise check could lose the last one.
    fn lacks_digits(&self, result: &RecognitionResult) -> bool {
        self.digits_max > 1 && result.digits.len() < self.digits_max
    }

    fn send_due_request(&mut self, state: State, listener: &UtteranceListener) -> State {
        let has_paused_briefly = listener.has_paused(self.pauses.early_ms);
        match state {
            State::Speaking if listener.has_paused(self.pauses.end_ms) => {
                State::Requested(self.request(listener, 0))
            }
            State::Speaking if has_paused_briefly && self.early_requests_left > 0 => {
                self.early_requests_left -= 1;
                State::Requested(self.request(listener, 0))
            }
            State::Disturbed { request, since_ms, noise_check: None } if has_paused_briefly => {
                self.noise_checks_left = self.noise_checks_left.saturating_sub(1);
                let noise_check = Some(Box::new(self.request(listener, request.end_sample)));
                State::Disturbed { request, since_ms, noise_check }
            }
            State::Disturbed { request, noise_check: Some(check), .. }
                if request.result.is_some() && check.result.is_some() =>
            {
                State::Requested(self.finish_noise_check(request, *check, listener))
            }
            State::Speaking | State::Requested(_) | State::Disturbed { .. } => state,
        }
    }

    /// Returns the request that stands for the whole answer.
    fn finish_noise_check(
        &mut self,
        request: Request,
        check: Request,
        listener: &UtteranceListener,
    ) -> Request {
        let (Some(answer), Some(sound)) = (&request.result, &check.result) else { return request };
        // Callers who hear nothing often repeat themselves.
        let is_repetition = answer.outcome() == RecognitionOutcome::Match
            && sound.outcome() == RecognitionOutcome::Match
            && !answer.intent.is_empty()
            && answer.intent == sound.intent;
        let is_noise =
            sound.outcome() == RecognitionOutcome::NoSpeech && !self.lacks_digits(answer);
        if is_repetition || is_noise {
            return Request { end_sample: check.end_sample, ..request };
        }
        let has_failed = sound.outcome() == RecognitionOutcome::EngineFailed;
        self.discard(request);
        if has_failed { check } else { self.request(listener, 0) }
    }

    /// Starts a request for the utterance from this sample on.
    fn request(&mut self, listener: &UtteranceListener, start_sample: usize) -> Request {
        let samples = listener.samples();
        let part = samples.get(start_sample..).filter(|part| !part.is_empty());
        Request {
            receiver: (self.send)(part.unwrap_or(&samples)),
            result: None,
            end_sample: samples.len(),
            speech_ms: listener.speech_ms(),
            is_truncated: listener.is_truncated(),
        }
    }

    /// Cancels a request that covers only a beginning of the answer.
    fn discard(&mut self, request: Request) {
        if let Some(result) = request.result {
            let is_match = result.outcome() == RecognitionOutcome::Match;
            self.earlier_match = is_match.then_some(result);
        }
    }
}

impl State {
    fn poll_requests(&mut self) {
        match self {
            Self::Speaking => {}
            Self::Requested(request) => request.poll(),
            Self::Disturbed { request, noise_check, .. } => {
                request.poll();
                noise_check.iter_mut().for_each(|check| check.poll());
            }
        }
    }
}

impl Request {
    fn poll(&mut self) {
        if self.result.is_none() {
            self.result = match self.receiver.try_recv() {
                Ok(result) => Some(result),
                Err(oneshot::error::TryRecvError::Empty) => None,
                Err(oneshot::error::TryRecvError::Closed) => Some(engine_failure()),
            };
        }
    }
}

pub(super) fn engine_failure() -> RecognitionResult {
    let outcome = RecognitionOutcome::EngineFailed.into();
    RecognitionResult { outcome, ..RecognitionResult::default() }
}

/// Weakens a match in an answer that was not heard to its end, such as a radio's speech, so that it
/// cannot route the call without the caller's confirmation.
fn distrusted(mut result: RecognitionResult) -> RecognitionResult {
    if result.outcome() == RecognitionOutcome::Match {
        result.digits.clear();
        result.command = 0;
        result.set_outcome(match result.intent.is_empty() && result.value.is_empty() {
            true => RecognitionOutcome::NoMatch,
            false => RecognitionOutcome::Uncertain,
        });
    }
    result
}
