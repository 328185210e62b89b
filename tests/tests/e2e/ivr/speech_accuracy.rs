//! Measures routing by speech with the local Whisper engine. The sentences of
//! `tests/speech/utterances.txt` are spoken by Piper voices over G.711 calls, so the speech is
//! synthetic, and the expected queues are model-labelled.
//!
//! A recording proxy stands between the cluster and Whisper. The prompts and each queue's music are
//! tones, so the caller hears where the call is. Each caller has one attempt.

mod delay;
mod payments;

use std::{
    fs,
    io::{BufRead as _, BufReader},
    net::SocketAddr,
    process::{Child, Command, Stdio},
    sync::mpsc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    audio::test_tones,
    condition_polling::DEFAULT_TIMEOUT,
    fixtures::speech_fixture::{TonePrompt, decode_mu_law, encode_mu_law, start_cluster},
    phones::test_caller::TestCaller,
    servers::stt_server::{SttReply, SttServer, parse_wav},
};

/// The menu of an online electronics shop: each queue with the phrases of its intent. The phrases were
/// tuned with other sentences than those of the test.
const MENU: [(&str, &str); 5] = [
    (
        "billing",
        "billing, bill, invoice, payment, pay, charge, overcharged, fee, receipt, balance, \
         credit card, direct debit, bank, statement, owe, instalment, installment, finance, \
         tax, VAT, overdue, transaction, debited, accounts department, subscription, autopay",
    ),
    (
        "support",
        "support, technical, technician, broken, does not work, stopped working, error, repair, \
         fix, faulty, crash, password, log in, install, set up, connect, does not turn on, \
         does not start, does not charge, freeze, frozen, no sound, no picture, screen, battery, \
         wifi, bluetooth, software, firmware, reset, restart, overheating, flickering, \
         troubleshoot, disconnect, noise, tech, pairing, does not respond, dead",
    ),
    (
        "delivery",
        "delivery, deliver, shipping, shipment, package, parcel, tracking, courier, arrive, \
         where is my order, order status, driver, dispatch, address, never received, \
         never came, delayed, show up, turn up, depot, transit",
    ),
    (
        "returns",
        "return, refund, exchange, money back, send back, send it back, wrong item, swap, \
         changed my mind, take it back, give it back, bring it back, replacement, wrong size, \
         wrong model, wrong colour, wrong color, store credit, by mistake",
    ),
    (
        "sales",
        "sales, buy, purchase, price, cost, quote, discount, offer, upgrade, in stock, \
         place an order, new customer, sell, looking for, available, recommend, deal, \
         how much is, interested in, pre-order, shopping, cheapest",
    ),
];
const QUESTION: &str = "how-can-we-help";
/// The queue of the callers who are not understood.
const OPERATOR: &str = "operator";
/// A prompt is audible in this many packets in a row, and a note of the waiting tone in fewer.
const PROMPT_PACKETS_MIN: usize = 5;
/// The mean amplitude above which a packet is not silent.
const AUDIBLE_LEVEL: u32 = 50;

/// The local Whisper server, which stops on drop.
pub(super) struct Whisper(Child);

/// What happened to one caller.
struct CallResult {
    /// The queue's name, or the question's if it was repeated.
    destination: String,
    confirmations: usize,
}

#[derive(Default)]
struct Totals {
    right: usize,
    right_after_confirmation: usize,
    wrong_without_confirmation: usize,
    words: usize,
    word_errors_in_calls: usize,
    word_errors_in_files: usize,
}

#[test]
#[ignore = "downloads Whisper and Piper voices, and takes a quarter of an hour"]
fn varied_utterances_reach_the_right_queue() -> anyhow::Result<()> {
    let utterances = synthesise("utterances.txt")?;
    let (_whisper, whisper_address) = Whisper::start()?;
    let (proxy, (exchanges, exchanged)) = (SttServer::start()?, mpsc::channel());
    proxy.reply_with(move |request| {
        let (finished, exchange) = mpsc::channel();
        let _ = exchanges.send((request.samples.clone(), exchange));
        let response = request.forward(whisper_address);
        let text = response.as_ref().map(transcript).unwrap_or_default();
        let _ = finished.send(text);
        response.map_or(SttReply::Status(500), SttReply::Json)
    });
    let prompts = prompts();
    let flags = vec![format!("--stt-embeddings-url=http://{whisper_address}")];
    let cluster = start_cluster(&proxy, flags, 1, &prompts, &documents())?;
    let caller = TestCaller::open(&cluster.ports)?;
    let mut totals = Totals::default();
    for line in utterances.lines() {
        let [expected, file, sentence] = line.split('\t').collect::<Vec<_>>()[..] else {
            anyhow::bail!("synthesise.py printed an unexpected line: {line}");
        };
        let wav = fs::read(file)?;
        let CallResult { destination, confirmations } =
            call(&caller, cluster.sip(1), &prompts, &parse_wav(&wav)?.1, expected)?;
        let in_call = &heard_text(&Vec::from_iter(exchanged.try_iter()));
        // The file goes to the engine with the same language and hints as the calls' audio.
        let template = proxy.find_request(|_| true).context("no call has reached the engine")?;
        let in_file = transcript(&template.with_audio(&wav)?.forward(whisper_address)?);
        eprintln!(
            "{expected} -> {destination} ({confirmations} confirmations): {sentence:?}, \
             in the call {in_call:?}, in the file {in_file:?}"
        );
        let is_routed = MENU.iter().any(|(queue, _)| *queue == destination);
        totals.right += usize::from(destination == expected);
        totals.right_after_confirmation +=
            usize::from(destination == expected && confirmations > 0);
        totals.wrong_without_confirmation += usize::from(is_routed && destination != expected);
        totals.words += words(sentence).len();
        totals.word_errors_in_calls += word_errors(sentence, in_call);
        totals.word_errors_in_files += word_errors(sentence, &in_file);
    }
    totals.check(utterances.lines().count())
}

#[test]
fn word_errors_count_substitutions_insertions_and_deletions() {
    assert_eq!(word_errors("Where is my order?", " where is my order"), 0);
    assert_eq!(word_errors("Where is my order?", "Wear my order now"), 3);
    assert_eq!(word_errors("Where is my order?", ""), 4);
}

impl Totals {
    /// Prints the results and compares them with the targets.
    fn check(self, calls: usize) -> anyhow::Result<()> {
        let rate = |errors: usize| 100.0 * errors as f64 / self.words as f64;
        let (in_calls, in_files) =
            (rate(self.word_errors_in_calls), rate(self.word_errors_in_files));
        eprintln!(
            "Of {calls} calls, {} reached the right queue ({} after a confirmation), and {} a wrong \
             one without confirmation.\nWord error rate in {} words: {in_calls:.1}% in calls, \
             {in_files:.1}% in files.",
            self.right, self.right_after_confirmation, self.wrong_without_confirmation, self.words,
        );
        ensure!(self.right * 100 >= calls * 90, "fewer than 90% reached the right queue");
        ensure!(self.wrong_without_confirmation * 100 <= calls * 2, "more than 2% were misrouted");
        ensure!(in_calls <= in_files + 1.0, "the audio path adds more than a point of word error");
        Ok(())
    }
}

impl Whisper {
    pub(super) fn start() -> anyhow::Result<(Self, SocketAddr)> {
        let mut run = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../nodes/whisper/run.sh"));
        let mut whisper = Self(run.args(["--port", "0"]).stdout(Stdio::piped()).spawn()?);
        let output = BufReader::new(whisper.0.stdout.as_mut().context("the output is not piped")?);
        let address = output.lines().map_while(Result::ok).find_map(|line| {
            line.strip_prefix("Whisper listens on http://")?.parse::<SocketAddr>().ok()
        });
        Ok((whisper, address.context("Whisper did not start")?))
    }
}

impl Drop for Whisper {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Makes a call, says the sentence, and answers each confirmation truthfully by key.
fn call(
    caller: &TestCaller,
    gateway: SocketAddr,
    prompts: &[TonePrompt],
    samples: &[i16],
    expected: &str,
) -> anyhow::Result<CallResult> {
    let audio = encode_mu_law(samples);
    let (id, _) = caller.call(gateway, "5000")?;
    caller.wait_for_tone("the question", prompts[0].hz.into())?;
    caller.rtp.say(&audio);
    poll(|| (!caller.rtp.is_speaking()).then_some(()))?;
    caller.rtp.clear();
    let mut prompt = next_prompt(caller, prompts)?;
    let mut confirmations = 0;
    while let Some(offered) = prompt.name.strip_prefix("confirm-") {
        confirmations += 1;
        caller.wait_for_tone_end("the request for confirmation", prompt.hz.into())?;
        caller.rtp.clear();
        caller.send_dtmf(&id, if offered == expected { "1" } else { "2" })?;
        prompt = next_prompt(caller, prompts)?;
    }
    caller.phone.hang_up(&id);
    Ok(CallResult { destination: prompt.name.clone(), confirmations })
}

/// Returns the next prompt that the caller hears.
fn next_prompt<'a>(
    caller: &TestCaller,
    prompts: &'a [TonePrompt],
) -> anyhow::Result<&'a TonePrompt> {
    let samples = poll(|| prompt_packets(caller))?.0[..PROMPT_PACKETS_MIN].concat();
    let level = |prompt: &TonePrompt| test_tones::amplitude(&samples, prompt.hz.into());
    let prompt = prompts.iter().max_by(|a, b| level(a).total_cmp(&level(b)));
    prompt.filter(|prompt| level(prompt) > 600.0).context("the caller hears no tone")
}

/// Returns the audio of each received packet from the beginning of a prompt on, if one has begun.
fn prompt_packets(caller: &TestCaller) -> Option<Vec<Vec<i16>>> {
    let packets = caller.rtp.received().into_iter().map(|it| decode_mu_law(&it.payload));
    let mut packets: Vec<_> = packets.filter(|packet| packet.len() == 160).collect();
    let mut runs = packets.windows(PROMPT_PACKETS_MIN);
    let start = runs.position(|run| run.iter().all(|packet| is_audible(packet)))?;
    Some(packets.split_off(start))
}

/// Polls more often than `wait_for`, and also returns the time of the successful attempt.
fn poll<T>(mut attempt: impl FnMut() -> Option<T>) -> anyhow::Result<(T, Instant)> {
    let deadline = Instant::now() + DEFAULT_TIMEOUT;
    loop {
        let now = Instant::now();
        if let Some(value) = attempt() {
            return Ok((value, now));
        }
        ensure!(now < deadline, "the call does not proceed");
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn is_audible(packet: &[i16]) -> bool {
    let sum: u32 = packet.iter().map(|sample| u32::from(sample.unsigned_abs())).sum();
    sum > AUDIBLE_LEVEL * packet.len() as u32
}

/// Returns the question, each queue's music under the queue's name, and each confirmation.
fn prompts() -> Vec<TonePrompt> {
    let queues = MENU.map(|(queue, _)| queue.to_owned());
    let confirmations = MENU.map(|(queue, _)| format!("confirm-{queue}"));
    let names =
        [QUESTION, OPERATOR].map(str::to_owned).into_iter().chain(queues).chain(confirmations);
    names.zip((500..).step_by(200)).map(|(name, hz)| TonePrompt { name, hz, ms: 700 }).collect()
}

fn documents() -> String {
    let queues = MENU.map(|(queue, _)| queue).into_iter().chain([OPERATOR]);
    let queues = queues.map(|queue| format!("kind: Queue\nname: {queue}\nmusic: {queue}\n---\n"));
    let intents = MENU.map(|(queue, phrases)| {
        format!("      {queue}: {{ phrases: [{phrases}], confirm-prompt: confirm-{queue}, queue: {queue} }}\n")
    });
    format!(
        "{}kind: Number\nname: \"5000\"\nroute: {{ flow: front }}\n---\nkind: Flow\nname: front\nsteps:
  - ask: {QUESTION}
    wait: 10s
    tries: 1
    otherwise: {{ queue: {OPERATOR} }}
    intents:\n{}",
        queues.collect::<String>(),
        intents.concat()
    )
}

/// Returns the output of `synthesise.py`, which caches the audio in the target folder.
fn synthesise(file: &str) -> anyhow::Result<String> {
    let mut python = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/python.sh"));
    let cache = concat!(env!("CARGO_TARGET_TMPDIR"), "/../speech-utterances");
    let output = python.args(["speech", "synthesise.py", cache, file]).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

/// Returns what the engine has heard in one answer's requests. A request has the answer from its
/// beginning, unless it is a noise check, which has only the sound after a pause.
fn heard_text(requests: &[(Vec<i16>, mpsc::Receiver<String>)]) -> String {
    let beginning = requests.first().map_or(&[][..], |(audio, _)| &audio[..audio.len() / 2]);
    let last_whole = requests.iter().rposition(|(audio, _)| audio.starts_with(beginning));

    // A slow engine may still be working on them.
    let texts = requests[last_whole.unwrap_or(0)..].iter().filter_map(|(_, text)| text.recv().ok());
    Vec::from_iter(texts).join(" ")
}

fn transcript(response: &Value) -> String {
    response["text"].as_str().unwrap_or_default().trim().to_owned()
}

fn words(text: &str) -> Vec<String> {
    let text = text.to_lowercase().replace(['\'', '’'], "");
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Returns the edit distance in words between a sentence and its transcript.
fn word_errors(sentence: &str, transcript: &str) -> usize {
    let heard = words(transcript);
    let mut distances: Vec<usize> = (0..=heard.len()).collect();
    for said in words(sentence) {
        let mut diagonal = distances[0];
        distances[0] += 1;
        for (index, word) in heard.iter().enumerate() {
            let substituted = diagonal + usize::from(*word != said);
            diagonal = distances[index + 1];
            distances[index + 1] = substituted.min(diagonal + 1).min(distances[index] + 1);
        }
    }
    distances[heard.len()]
}
