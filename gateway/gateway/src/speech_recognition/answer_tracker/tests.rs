//! Plays a caller's speech in real time on a paused clock, against a scripted engine.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use media::TappedAudio;
use proto::v1::{
    GrammarIntent,
    RecognitionOutcome::{EngineFailed, Match, NoMatch, NoSpeech, Uncertain},
    SlotType,
};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, timeout},
};

use super::*;

/// The length of one word of the caller.
const WORD_MS: u64 = 300;

/// What the caller does: says this many words, and then pauses for this many milliseconds.
type Phrase = (usize, u64);
/// What the engine does with a request: answers after this many milliseconds, with this result.
type Reply = (u64, RecognitionResult);

/// The course of one answer. Times are milliseconds since the start of the speech, in steps of 100.
struct Course {
    /// Each request's start and the length of its audio, and each cancellation and change of tone.
    events: Vec<String>,
    result: RecognitionResult,
    reported_ms: u64,
}

fn menu() -> SpeechGrammar {
    let intent = GrammarIntent { name: "billing".into(), phrases: vec!["invoice".into()] };
    SpeechGrammar { intents: vec![intent], ..SpeechGrammar::default() }
}

fn result(outcome: RecognitionOutcome, intent: &str) -> RecognitionResult {
    RecognitionResult { outcome: outcome.into(), intent: intent.into(), ..Default::default() }
}

fn billing() -> RecognitionResult {
    result(Match, "billing")
}

fn digits(digits: &str) -> RecognitionResult {
    RecognitionResult { digits: digits.into(), ..result(Match, "") }
}

fn rounded(ms: u64) -> u64 {
    (ms + 50) / 100 * 100
}

/// Sends a packet every 20 ms. Without further phrases, the phone suppresses the silence.
fn speak(phrases: &[Phrase]) -> mpsc::Receiver<TappedAudio> {
    // A sawtooth sounds like a vowel. Without the gap in each word, it would count as steady noise.
    let mut word: Vec<i16> = (0..WORD_MS as i16 * 8).map(|n| (n % 64 - 32) * 200).collect();
    word[1_120..1_280].fill(0);
    let phrase = |&(words, pause_ms): &Phrase| [word.repeat(words), vec![0; pause_ms as usize * 8]];
    let samples = phrases.iter().flat_map(phrase).collect::<Vec<_>>().concat();
    let (sender, audio) = mpsc::channel(10);
    tokio::spawn(async move {
        for packet in samples.chunks(160) {
            sleep(Duration::from_millis(20)).await;
            let _ = sender.send(TappedAudio { samples: packet.to_vec(), prompt_level: 0 }).await;
        }
        sender.closed().await;
    });
    audio
}

async fn answer(grammar: &SpeechGrammar, phrases: &[Phrase], replies: &[Reply]) -> Course {
    let (started, events) = (Instant::now(), Arc::new(Mutex::new(Vec::new())));
    let now_ms = move || rounded(started.elapsed().as_millis() as u64);
    let log = {
        let events = Arc::clone(&events);
        move |event: &str| events.lock().unwrap().push(format!("{}: {event}", now_ms()))
    };
    let mut replies = replies.iter().cloned();
    let send = |samples: &[i16]| {
        log(&format!("request {}", rounded(samples.len() as u64 / 8)));
        let (delay_ms, result) = replies.next().expect("the script has another reply");
        let ((mut sender, receiver), log) = (oneshot::channel(), log.clone());
        tokio::spawn(async move {
            match timeout(Duration::from_millis(delay_ms), sender.closed()).await {
                Ok(()) => log("cancel"),
                Err(_) => drop(sender.send(result)),
            }
        });
        receiver
    };

    let listener =
        UtteranceListener::wait_for_speech(speak(phrases), Pauses::new(grammar).end_ms).await;
    let mut listener = listener.expect("the caller speaks");
    let set_tone = |is_on: bool| log(if is_on { "tone" } else { "no tone" });
    let result =
        AnswerTracker::new(grammar, true, Box::new(send)).run(&mut listener, set_tone).await;
    let events = events.lock().unwrap().clone();
    Course { events, result: result.expect("the leg stays open"), reported_ms: now_ms() }
}

impl Course {
    fn requests(&self) -> usize {
        self.events.iter().filter(|event| event.contains("request")).count()
    }

    /// Returns the events without their times and lengths.
    fn kinds(&self) -> Vec<&str> {
        let is_detail = |letter: char| letter.is_ascii_digit() || letter == ':' || letter == ' ';
        self.events.iter().map(|event| event.trim_matches(is_detail)).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn recognition_runs_during_the_pause_that_ends_the_answer() {
    for silence_ms in [0, 3_000] {
        for (engine_ms, delay_ms) in [(0, 700), (300, 700), (800, 1_100)] {
            let course = answer(&menu(), &[(3, silence_ms)], &[(engine_ms, billing())]).await;
            assert_eq!(course.events, ["1200: request 1200"]);
            assert_eq!((course.result, course.reported_ms), (billing(), 900 + delay_ms));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn more_speech_cancels_an_early_request() {
    let replies = [(2_000, result(Match, "sales")), (0, billing())];
    let course = answer(&menu(), &[(3, 360), (3, 0)], &replies).await;
    assert_eq!(course.kinds(), ["request", "cancel", "request"]);
    assert_eq!(course.result, billing());
}

#[tokio::test(start_paused = true)]
async fn early_requests_are_limited() {
    let course = answer(&menu(), &[(2, 360); 10], &vec![(0, billing()); 10]).await;
    assert_eq!(course.requests(), EARLY_REQUESTS_MAX as usize + 1);
    assert_eq!(course.result, billing());
}

#[tokio::test(start_paused = true)]
async fn noise_or_a_repetition_keeps_the_running_request() {
    for sound in [result(NoSpeech, ""), billing()] {
        let course = answer(&menu(), &[(3, 800), (1, 0)], &[(1_900, billing()), (0, sound)]).await;
        // The second request has only the rest of the pause, the sound and its margin.
        assert_eq!(course.events, ["1200: request 1200", "2300: request 1100"]);
        assert_eq!((course.result, course.reported_ms), (billing(), 3_100));
    }
}

#[tokio::test(start_paused = true)]
async fn correction_after_a_match_is_recognised_with_it() {
    let support = result(Match, "support");
    let replies = [(0, billing()), (0, support.clone()), (0, result(Uncertain, "support"))];
    let course = answer(&menu(), &[(1, 1_000), (2, 0)], &replies).await;
    assert_eq!(course.events.last().unwrap(), "2200: request 2200");
    assert_eq!(course.result, result(Uncertain, "support"));

    // A long continuation needs no noise check.
    let replies = [(900, billing()), (0, support.clone())];
    let course = answer(&menu(), &[(3, 800), (5, 0)], &replies).await;
    assert_eq!(course.events, ["1200: request 1200", "3500: request 3500"]);
    assert_eq!(course.result, support);
}

#[tokio::test(start_paused = true)]
async fn match_is_confirmed_if_the_engine_fails_on_its_continuation() {
    for pause_ms in [360, 560] {
        let replies = [(0, billing()), (0, result(EngineFailed, ""))];
        let course = answer(&menu(), &[(3, pause_ms), (1, 0)], &replies).await;
        assert_eq!(course.result, result(Uncertain, "billing"));
    }
}

#[tokio::test(start_paused = true)]
async fn further_digits_are_never_taken_for_noise() {
    let grammar = SpeechGrammar { digits_min: 4, digits_max: 8, ..SpeechGrammar::default() };
    let replies = [(0, digits("1234")), (0, digits("12345"))];
    let course = answer(&grammar, &[(4, 1_300), (1, 0)], &replies).await;
    assert!(course.events[1].ends_with("request 3100"), "{:?}", course.events);
    assert_eq!((course.result, course.reported_ms), (digits("12345"), 2_800 + 1_500));

    // If the first result is late, only a complete number can make the sound noise.
    for (first, expected) in [("1234", "12345"), ("12345678", "12345678")] {
        let replies = [(3_000, digits(first)), (0, result(NoSpeech, "")), (0, digits("12345"))];
        let course = answer(&grammar, &[(4, 1_300), (1, 0)], &replies).await;
        assert_eq!(course.result, digits(expected));
    }
}

#[tokio::test(start_paused = true)]
async fn pause_that_ends_an_answer_depends_on_the_question_and_the_result() {
    let slot = |slot_type: SlotType| SpeechGrammar {
        slot_type: slot_type.into(),
        ..SpeechGrammar::default()
    };
    let confirmation = |grammar| SpeechGrammar { offered_answer: "x".into(), ..grammar };
    let score = SpeechGrammar { digits_min: 1, digits_max: 1, ..SpeechGrammar::default() };
    for (grammar, words, result, pause_ms) in [
        (menu(), 1, billing(), 1_200),
        (menu(), 3, result(Uncertain, "billing"), 1_200),
        (menu(), 3, result(NoMatch, ""), 2_000),
        (score.clone(), 1, digits("5"), 700),
        (score, 1, result(NoMatch, ""), 700),
        (slot(SlotType::Date), 3, result(Match, ""), 1_200),
        (slot(SlotType::Text), 3, result(Match, ""), 1_500),
        (confirmation(slot(SlotType::Text)), 1, result(Match, "yes"), 700),
        (confirmation(menu()), 2, result(Match, "no"), 1_200),
    ] {
        let course = answer(&grammar, &[(words, 0)], &[(0, result)]).await;
        assert_eq!(course.reported_ms - words as u64 * WORD_MS, pause_ms, "{:?}", course.result);
        assert_eq!(course.kinds(), ["request"]);
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_tone_plays_until_the_result_or_more_speech() {
    let course = answer(&menu(), &[(3, 0)], &[(4_000, billing())]).await;
    assert_eq!(course.events, ["1200: request 1200", "2400: tone", "5200: no tone"]);

    let course =
        answer(&menu(), &[(3, 3_000), (5, 0)], &[(9_000, billing()), (0, billing())]).await;
    assert_eq!(course.events[1..3], ["2400: tone", "4000: no tone"]);
    assert_eq!(course.kinds()[3..], ["cancel", "request"]);
}

#[tokio::test(start_paused = true)]
async fn match_in_endless_speech_is_not_trusted() {
    let date = RecognitionResult { value: "2027-03-02".into(), ..result(Match, "") };
    for (heard, outcome) in [(billing(), Uncertain), (digits("1234"), NoMatch), (date, Uncertain)] {
        let course = answer(&menu(), &[(60, 0)], &[(0, heard)]).await;
        assert_eq!(course.events, ["15000: request 15000"]);
        assert_eq!((course.result.outcome(), course.result.digits.as_str()), (outcome, ""));
    }
}

#[tokio::test(start_paused = true)]
async fn trickle_of_audio_is_cut_off_and_a_closed_leg_has_no_result() {
    let (sender, audio) = mpsc::channel(1);
    let mut word = speak(&[(1, 0)]);
    let trickle = tokio::spawn(async move {
        loop {
            let packet = timeout(Duration::from_millis(80), word.recv()).await.ok().flatten();
            let packet = packet.unwrap_or(TappedAudio { samples: vec![0], prompt_level: 0 });
            sender.send(packet).await.unwrap();
        }
    });
    let listener = UtteranceListener::wait_for_speech(audio, 700).await;
    let (mut listener, started) = (listener.unwrap(), Instant::now());
    while !listener.has_paused(700) {
        listener.receive().await.unwrap();
    }
    assert!(listener.is_truncated());
    assert_eq!(started.elapsed().as_secs(), 15);

    trickle.abort();
    let tracker = AnswerTracker::new(&menu(), true, Box::new(|_| oneshot::channel().1));
    while listener.receive().await.is_some() {}
    assert_eq!(tracker.run(&mut listener, |_| {}).await, None);
}
