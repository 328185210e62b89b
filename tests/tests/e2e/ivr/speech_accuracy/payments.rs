//! Measures redaction from the audio to the desk, the database and the language model's prompt. Piper
//! voices speak the dialogues of `tests/speech/payments.txt` in calls that Whisper transcribes live.

use std::{
    collections::BTreeSet,
    fs,
    net::SocketAddr,
    process::Command,
    sync::Mutex,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::G711Law,
    condition_polling::{wait_for, wait_for_command, wait_for_command_with_timeout},
    fixtures::{
        call_fixture::CallParticipant,
        conversation_fixture::{ConversationClient, ConversationFixture},
        speech_fixture::encode_mu_law,
    },
    phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::DevClusterOptions,
    servers::stt_server::{SttReply, SttServer, parse_wav},
};

use super::{Whisper, synthesise, words};

/// The number of calls at a time, which two cores can transcribe live.
const LINES: usize = 6;
/// A call lasts this long after its last turn, so that the desk shows the numbers that it has held back.
const LAST_SILENCE: Duration = Duration::from_secs(25);
const FINAL_TRANSCRIPT_TIMEOUT: Duration = Duration::from_secs(300);
const NUMBER_WORDS: &str = "zero one two three four five six seven eight nine ten eleven twelve thirteen \
                            fourteen fifteen sixteen seventeen eighteen nineteen";
const TENS: &str = "twenty thirty forty fifty sixty seventy eighty ninety";

/// One dialogue.
#[derive(Default)]
struct Payment {
    secrets: Vec<String>,
    harmless: Option<String>,
    /// Whether the agent speaks, and the audio.
    turns: Vec<(bool, Vec<u8>)>,
}

/// An agent, a customer, and the number that connects them.
struct Line {
    number: String,
    agent: CallParticipant,
    customer: CallParticipant,
}

#[test]
#[ignore = "downloads Whisper and Piper voices, and takes twenty minutes"]
fn spoken_payments_leave_no_card_data() -> anyhow::Result<()> {
    let payments = load_payments()?;
    let (_whisper, whisper) = Whisper::start()?;
    let model = SttServer::start()?;
    model.reply_to_chat(SttReply::Json(json!({"choices": [{"message": {"content": "{}"}}]})));
    let options = DevClusterOptions {
        dev_flags: vec![format!("--stt-url=http://{whisper}")],
        node_flags: vec![format!("--llm-url={}", model.embeddings_url())],
        ..DevClusterOptions::one_node("kind: Queue\nname: unused\n")
    };
    let ports = ReservedPortRange::reserve()?;
    let lines = (0..LINES).map(|index| Line::new(&ports, index)).collect::<Result<Vec<_>, _>>()?;
    let documents: String = lines.iter().map(Line::documents).collect();
    let centre = "--- { kind: Centre, name: main, recording: always, live_transcripts: true, summaries: true }
--- { kind: Agent, name: petra, password: a-secret, role: supervisor }\n";
    let fixture = ConversationFixture::start(options, &format!("{centre}{documents}"))?;
    let (api, gateway) = (&fixture.api, fixture.cluster.sip(1));
    let supervisor = Mutex::new(fixture.log_in("petra")?);
    let database = fixture.cluster.dir().join("history.db");

    let play = |line: &Line, payment: &Payment| {
        let (call, shown) = line.play(gateway, api, payment)?;
        let prompt = {
            let supervisor = supervisor.lock().ok().context("another call has failed")?;
            supervisor.post("/summaries", &json!({ "call_id": call, "is_handover": true }))?;
            model.chat_requests().pop().context("the model got no prompt")?
        };
        let sql = format!(
            "SELECT text FROM transcript_segments JOIN transcripts USING (transcript_id) \
             WHERE call_id = '{call}' ORDER BY position"
        );
        let rows = Command::new("sqlite3")
            .args(["-cmd", ".timeout 10000"])
            .arg(&database)
            .arg(sql)
            .output()?;
        let stored = String::from_utf8(rows.stdout)?.replace('\n', " ");
        ensure!(!stored.is_empty(), "{}", String::from_utf8_lossy(&rows.stderr));
        anyhow::Ok((stored, shown.into_iter().chain([prompt_text(&prompt)])))
    };
    let judge = |line: &Line, index: usize| {
        let payment = &payments[index];
        let (stored, others) = play(line, payment)?;
        let leak =
            [stored.clone()].into_iter().chain(others).find(|text| payment.is_leaked_by(text));
        eprintln!("{} {:?}: {stored}", index + 1, payment.secrets);
        let is_kept = payment.harmless.as_ref().is_some_and(|it| digits(&stored).contains(it));
        anyhow::Ok((
            leak.map(|text| format!("{} {:?}: {text}", index + 1, payment.secrets)),
            is_kept,
        ))
    };

    let results = thread::scope(|scope| {
        let (count, judge) = (payments.len(), &judge);
        let threads = lines.iter().enumerate().map(|(first, line)| {
            scope.spawn(move || (first..count).step_by(LINES).map(|it| judge(line, it)).collect())
        });
        let results = Vec::from_iter(threads)
            .into_iter()
            .map(|it| it.join().expect("the thread does not panic"));
        results.collect::<anyhow::Result<Vec<Vec<_>>>>()
    })?;
    let results = results.concat();
    let leaks: Vec<_> = results.iter().filter_map(|(leak, _)| leak.as_deref()).collect();
    eprintln!(
        "{} of {} payments leaked. {} of {} harmless numbers are readable.",
        leaks.len(),
        results.len(),
        results.iter().filter(|(_, is_kept)| *is_kept).count(),
        payments.iter().filter(|it| it.harmless.is_some()).count(),
    );
    ensure!(leaks.is_empty(), "{}", leaks.join("\n"));
    Ok(())
}

#[test]
fn leak_is_found_in_words_and_with_one_misheard_digit() {
    let secrets = vec!["4539148803436467".into(), "829".into()];
    let payment = Payment { secrets, harmless: Some("1488".into()), ..Payment::default() };
    for text in ["Eight two nine.", "8, [redacted] 29", "It is 859.", "eight twenty-nine", "64 67"]
    {
        assert!(payment.is_leaked_by(text), "{text}");
    }
    assert!(!payment.is_leaked_by("Order 1488. The three digits? [redacted]"));
}

impl Payment {
    /// Returns whether a text has four successive digits of a card number, or a shorter secret with at
    /// most one wrong digit.
    fn is_leaked_by(&self, text: &str) -> bool {
        let mut found = digits(text);
        if let Some(harmless) = &self.harmless {
            found = found.replace(harmless, "");
        }
        self.secrets.iter().map(String::as_bytes).any(|secret| {
            let (length, errors_max) = if secret.len() > 8 { (4, 0) } else { (secret.len(), 1) };
            let errors = |a: &[u8], b: &[u8]| a.iter().zip(b).filter(|(a, b)| a != b).count();
            let is_found =
                |part| found.as_bytes().windows(length).any(|it| errors(it, part) <= errors_max);
            secret.windows(length).any(is_found)
        })
    }
}

impl Line {
    fn new(ports: &ReservedPortRange, index: usize) -> anyhow::Result<Self> {
        Ok(Self {
            number: format!("600{index}"),
            agent: CallParticipant::new(ports, 0, CallAnswerPolicy::Answer)?,
            customer: CallParticipant::new(ports, 0, CallAnswerPolicy::Reject(603))?,
        })
    }

    fn documents(&self) -> String {
        let (name, port) = (format!("line-{}", self.number), self.agent.port());
        format!(
            "--- {{ kind: Queue, name: {name}, wrap_up_seconds: 0 }}
--- {{ kind: Number, name: '{}', route: {{ queue: {name} }} }}
--- {{ kind: Agent, name: {name}, contact: 'sip:agent@127.0.0.1:{port}', queues: [{name}], start: ready }}\n",
            self.number
        )
    }

    /// Makes the call. Returns its ID, and each version of its transcript that a desk was given.
    fn play(
        &self,
        gateway: SocketAddr,
        api: &ConversationClient,
        payment: &Payment,
    ) -> anyhow::Result<(String, BTreeSet<String>)> {
        let earlier_calls = self.agent.phone.calls().len();
        let dialled = self.customer.phone.call(gateway, &self.number, "+493012345");
        let answered = self.agent.wait_for_new_call(earlier_calls)?.id;
        for (party, call) in [(&self.agent, &answered), (&self.customer, &dialled)] {
            let to = wait_for("the call has media", || party.phone.get_call(call)?.media)?;
            party.rtp.clear();
            party.rtp.play(to, G711Law::Mu, vec![0xff; 8_000]);
        }
        let call = wait_for_command("the call is transcribed", || {
            let calls = api.get(&format!("/calls?queue=line-{}", self.number)).ok()?;
            let call = calls["calls"][0]["call_id"].as_str()?.to_owned();
            let transcript = api.get(&format!("/calls/{call}/live-transcript")).ok()?;
            (transcript["state"] == "live").then_some(call)
        })?;

        let mut shown = BTreeSet::new();
        let mut read = || {
            thread::sleep(Duration::from_millis(250));
            let transcript = api.get(&format!("/calls/{call}/live-transcript")).ok()?;
            let segments = transcript["segments"].as_array().into_iter().flatten();
            shown.insert(Vec::from_iter(segments.filter_map(|it| it["text"].as_str())).join(" "));
            Some(transcript["state"] == "complete")
        };
        for (is_agent, audio) in &payment.turns {
            let speaker = if *is_agent { &self.agent } else { &self.customer };
            speaker.rtp.say(audio);
            wait_for("the turn is spoken", || read().filter(|_| !speaker.rtp.is_speaking()))?;
        }
        let spoken_at = Instant::now();
        wait_for("the silence ends", || read().filter(|_| spoken_at.elapsed() > LAST_SILENCE))?;

        self.customer.phone.hang_up(&dialled);
        let is_complete = || read().filter(|is_complete| *is_complete);
        wait_for_command_with_timeout(
            "the final transcript",
            FINAL_TRANSCRIPT_TIMEOUT,
            is_complete,
        )?;
        Ok((call, shown))
    }
}

/// Returns the dialogue in a prompt, without the numbers of its turns.
fn prompt_text(request: &Value) -> String {
    let lines = request["messages"][1]["content"].as_str().unwrap_or_default().lines();
    Vec::from_iter(lines.map(|line| line.split_once(": ").map_or(line, |(_, text)| text))).join(" ")
}

/// Returns all digits of a text, whether they are numerals or words.
fn digits(text: &str) -> String {
    let words = words(text);
    let value = |list: &str, word: &str| list.split(' ').position(|it| it == word);
    let digits = words.iter().enumerate().map(|(index, word)| {
        let next = words.get(index + 1).and_then(|next| value(NUMBER_WORDS, next));
        match (value(NUMBER_WORDS, word), value(TENS, word)) {
            (Some(number), _) => number.to_string(),
            (_, Some(tens)) if matches!(next, Some(1..=9)) => (tens + 2).to_string(),
            (_, Some(tens)) => format!("{}0", tens + 2),
            _ => word.chars().filter(char::is_ascii_digit).collect(),
        }
    });
    digits.collect()
}

/// Reads the dialogues. `PAYMENTS` in the environment can name another file.
fn load_payments() -> anyhow::Result<Vec<Payment>> {
    let file = std::env::var("PAYMENTS").unwrap_or_else(|_| "payments.txt".into());
    let mut payments: Vec<Payment> = Vec::new();
    for line in synthesise(&file)?.lines() {
        let [label, file, text] = line.split('\t').collect::<Vec<_>>()[..] else {
            anyhow::bail!("synthesise.py printed an unexpected line: {line}");
        };
        if label == "secrets" {
            payments.push(Payment::default());
        }

        let payment = payments.last_mut().context("a dialogue must begin with its secrets")?;
        match label {
            "secrets" => payment.secrets = text.split(' ').map(str::to_owned).collect(),
            "harmless" => payment.harmless = Some(text.to_owned()),
            _ => payment.turns.push((label == "A", encode_mu_law(&parse_wav(&fs::read(file)?)?.1))),
        }
    }
    Ok(payments)
}
