//! Measures how a one-digit question understands recordings of human speakers, over G.711 calls
//! with the local speech engine.
//!
//! `DIGIT_RECORDINGS` names a folder of 16-bit WAV files at 8 kHz. Their names are
//! `DIGIT_SPEAKER_TAKE.wav`, as in the Free Spoken Digit Dataset. Each recording is the only attempt
//! of one call. A caller whose attempt fails says the digit once more, and the result of that second
//! attempt is the one of the speaker's next take.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    thread,
};

use anyhow::{Context as _, anyhow, ensure};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::wait_for,
    fixtures::speech_fixture::{TonePrompt, encode_mu_law, start_cluster},
    phones::test_caller::TestCaller,
    servers::stt_server::{SttReply, SttServer, parse_wav},
};

use super::speech_accuracy::Whisper;

const QUESTION: &str = "say-a-digit";
const CONFIRMATION: &str = "did-you-mean";
/// The queue of the callers who are not understood. Each digit has a queue too, such as `digit-7`.
const OPERATOR: &str = "operator";
const CONCURRENT_CALLS: usize = 2;

/// The recordings of one speaker who says one digit.
struct Takes {
    digit: u8,
    files: Vec<PathBuf>,
}

/// The result of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attempt {
    RightAtOnce,
    RightAfterConfirmation,
    /// The digit was not understood, or a wrong one was offered for confirmation.
    Failed,
    WrongWithoutConfirmation,
}

#[test]
#[ignore = "downloads the local speech engine, and needs recordings in DIGIT_RECORDINGS"]
fn recorded_digits_end_right() -> anyhow::Result<()> {
    let folder = std::env::var_os("DIGIT_RECORDINGS");
    let folder =
        folder.context("set DIGIT_RECORDINGS to a folder with files such as 7_ann_0.wav")?;
    let recordings = list_recordings(Path::new(&folder))?;

    let (_whisper, engine) = Whisper::start()?;
    let proxy = SttServer::start()?;
    proxy.reply_with(move |request| {
        request.forward(engine).map_or(SttReply::Status(500), SttReply::Json)
    });
    let prompts = prompts();
    let cluster = start_cluster(&proxy, Vec::new(), 1, &prompts, &documents())?;
    let (ports, gateway, prompts) = (&cluster.ports, cluster.sip(1), prompts.as_slice());

    let call_all = |share: &[Takes]| -> anyhow::Result<Vec<Vec<Attempt>>> {
        let caller = TestCaller::open(ports)?;
        let mut results = Vec::new();
        for Takes { digit, files } in share {
            let attempts = files.iter().map(|file| call(&caller, gateway, prompts, file, *digit));
            results.push(attempts.collect::<anyhow::Result<Vec<_>>>()?);
        }
        Ok(results)
    };
    let results = thread::scope(|scope| -> anyhow::Result<Vec<Vec<Attempt>>> {
        let shares = recordings.chunks(recordings.len().div_ceil(CONCURRENT_CALLS));
        let callers: Vec<_> = shares.map(|share| scope.spawn(move || call_all(share))).collect();
        let mut results = Vec::new();
        for caller in callers {
            results.extend(caller.join().map_err(|_| anyhow!("a caller has panicked"))??);
        }
        Ok(results)
    })?;
    check(&results)
}

/// Prints the results and compares them with the targets.
fn check(results: &[Vec<Attempt>]) -> anyhow::Result<()> {
    // Each take is a first attempt, and the next take is the second.
    let pairs: Vec<(&Attempt, &Attempt)> =
        results.iter().flat_map(|takes| takes.iter().zip(takes.iter().cycle().skip(1))).collect();
    let first = |result: Attempt| pairs.iter().filter(|pair| *pair.0 == result).count();
    let second =
        |result: Attempt| pairs.iter().filter(|pair| **pair == (&Attempt::Failed, &result)).count();

    let (at_once, confirmed) =
        (first(Attempt::RightAtOnce), first(Attempt::RightAfterConfirmation));
    let repeated = second(Attempt::RightAtOnce) + second(Attempt::RightAfterConfirmation);
    let wrong =
        first(Attempt::WrongWithoutConfirmation) + second(Attempt::WrongWithoutConfirmation);
    let (right, callers) = (at_once + confirmed + repeated, pairs.len());
    eprintln!(
        "Of {callers} callers, {right} ended with the right digit: {at_once} at once, {confirmed} \
         after a confirmation and {repeated} at the second attempt. {wrong} got a wrong digit \
         without confirmation."
    );
    ensure!(right * 100 >= callers * 90, "fewer than 90% ended with the right digit");
    ensure!(at_once * 100 >= callers * 70, "fewer than 70% were right without a confirmation");
    ensure!(wrong * 100 <= callers * 2, "more than 2% got a wrong digit without confirmation");
    Ok(())
}

fn list_recordings(folder: &Path) -> anyhow::Result<Vec<Takes>> {
    let mut recordings: BTreeMap<(u8, String), Vec<PathBuf>> = BTreeMap::new();
    let entries = fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()));
    for entry in entries? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if let [digit, speaker, _take] = name.split('_').collect::<Vec<_>>()[..] {
            recordings.entry((digit.parse()?, speaker.to_owned())).or_default().push(entry.path());
        }
    }
    ensure!(!recordings.is_empty(), "{} has no files such as 7_ann_0.wav", folder.display());
    let takes = |((digit, _), mut files): ((u8, String), Vec<PathBuf>)| {
        files.sort();
        Takes { digit, files }
    };
    Ok(recordings.into_iter().map(takes).collect())
}

/// Makes a call and says a recording after the question. It answers a confirmation with yes, to
/// learn which digit was offered. An offer of a wrong digit counts as declined.
fn call(
    caller: &TestCaller,
    gateway: SocketAddr,
    prompts: &[TonePrompt],
    file: &Path,
    digit: u8,
) -> anyhow::Result<Attempt> {
    let (rate_hz, samples) = parse_wav(&fs::read(file)?)?;
    ensure!(rate_hz == 8_000, "{} must be sampled at 8 kHz", file.display());
    let (id, _) = caller.call(gateway, "5000")?;
    caller.wait_for_tone("the question", prompts[0].hz.into())?;
    caller.wait_for_tone_end("the question", prompts[0].hz.into())?;
    caller.rtp.say(&encode_mu_law(&samples));

    let mut heard = next_tone(caller, prompts)?;
    let is_confirmed = heard.name == CONFIRMATION;
    if is_confirmed {
        caller.wait_for_tone_end("the request for confirmation", heard.hz.into())?;
        caller.send_dtmf(&id, "1")?;
        heard = next_tone(caller, prompts)?;
    }
    caller.phone.hang_up(&id);

    let is_right = heard.name.strip_prefix("digit-").map(|kept| kept == digit.to_string());
    let attempt = match (is_right, is_confirmed) {
        (Some(true), false) => Attempt::RightAtOnce,
        (Some(true), true) => Attempt::RightAfterConfirmation,
        (Some(false), false) => Attempt::WrongWithoutConfirmation,
        (Some(false), true) | (None, _) => Attempt::Failed,
    };
    eprintln!("{}: {attempt:?} ({})", file.display(), heard.name);
    Ok(attempt)
}

/// Waits for one of the prompts. Built-in prompts are speech, which is never a pure tone.
fn next_tone<'a>(caller: &TestCaller, prompts: &'a [TonePrompt]) -> anyhow::Result<&'a TonePrompt> {
    caller.rtp.clear();
    wait_for("the caller hears the next prompt", || {
        let samples = caller.rtp.samples(G711Law::Mu, 800)?;
        let peak = f64::from(samples.iter().map(|sample| sample.unsigned_abs()).max()?);
        let level = |prompt: &TonePrompt| test_tones::amplitude(&samples, prompt.hz.into());
        prompts.iter().find(|prompt| level(prompt) > (0.9 * peak).max(600.0))
    })
}

/// Returns the names of the queues, which are also the names of their music.
fn queues() -> impl Iterator<Item = String> {
    (0..10).map(|digit| format!("digit-{digit}")).chain([OPERATOR.to_owned()])
}

fn prompts() -> Vec<TonePrompt> {
    let names = [QUESTION, CONFIRMATION].map(str::to_owned).into_iter().chain(queues());
    names.zip((700..).step_by(200)).map(|(name, hz)| TonePrompt { name, hz, ms: 700 }).collect()
}

fn documents() -> String {
    let queues = queues().map(|queue| format!("kind: Queue\nname: {queue}\nmusic: {queue}\n---\n"));
    let routes = (0..10).map(|digit| {
        format!("  - {{ when: {{ kept: {{ digit: '{digit}' }} }}, queue: digit-{digit} }}\n")
    });
    format!(
        "{}kind: Number\nname: \"5000\"\nroute: {{ flow: front }}\n---\nkind: Flow\nname: front\nsteps:
  - ask: {QUESTION}
    keep: digit
    digits: 1
    speech: true
    wait: 5s
    tries: 1
    otherwise: {{ queue: {OPERATOR} }}\n{}  - queue: {OPERATOR}\n",
        queues.collect::<String>(),
        routes.collect::<String>()
    )
}
