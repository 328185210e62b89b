//! Measures the whole delay that a caller hears with the local Whisper engine, from the last sound
//! of the answer to the first packet of the next prompt. eSpeak NG speaks the answers.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use anyhow::ensure;
use tests::{
    fixtures::speech_fixture::{decode_mu_law, start_cluster, synthesise},
    phones::test_caller::TestCaller,
    servers::stt_server::{SttReply, SttServer},
};

use super::{
    OPERATOR, QUESTION, Whisper, documents, is_audible, poll, prompt_packets, prompts, transcript,
};

const PACKET: Duration = Duration::from_millis(20);
/// The most that the median delay of one kind of answer may be, on an idle machine.
const MEDIAN_MAX: Duration = Duration::from_millis(2_500);
/// The most that any delay may be, which is that of an answer that is not understood.
const DELAY_MAX: Duration = Duration::from_millis(3_500);

/// Each kind of answer, with the number whose flow asks for it and the callers' answers.
const ANSWERS: [(&str, &str, &[&str]); 5] = [
    (
        "A sentence",
        "5000",
        &[
            "I have a question about my invoice",
            "My screen is broken",
            "Where is my order",
            "I would like to get a refund",
            "Hello, I forgot my password",
            "Can you tell me the price",
            "The package did not arrive",
        ],
    ),
    ("One word", "5000", &["Support", "Delivery", "Refund", "Payment", "Price"]),
    ("One digit", "5001", &["Two", "Four", "Five", "Seven", "Nine"]),
    ("Six digits", "5002", &["4 8 2 1 9 3", "7 5 1, 6 2 4", "9 1 3 7 2 5"]),
    ("A date", "5003", &["Tomorrow", "The third of March", "On Friday please"]),
];

/// The settings of the `ask` steps behind the numbers 5001 to 5003.
const QUESTIONS: [&str; 3] = ["digits: 1, speech: true", "digits: 6, speech: true", "type: date"];

#[test]
#[ignore = "downloads Whisper, and needs an idle machine for two minutes"]
fn callers_wait_briefly_for_the_local_engine() -> anyhow::Result<()> {
    let (_whisper, whisper_address) = Whisper::start()?;
    let (proxy, engine_times) = (SttServer::start()?, Arc::new(Mutex::new(Vec::new())));
    let recorded_times = Arc::clone(&engine_times);
    proxy.reply_with(move |request| {
        let response = request.forward(whisper_address);
        let time = request.received.elapsed();
        eprintln!("{time:.2?} for {:?}", response.as_ref().map(transcript).unwrap_or_default());
        recorded_times.lock().unwrap_or_else(PoisonError::into_inner).push(time);
        response.map_or(SttReply::Status(500), SttReply::Json)
    });
    let prompts = prompts();
    let flags = vec![format!("--stt-embeddings-url=http://{whisper_address}")];
    let cluster = start_cluster(&proxy, flags, 1, &prompts, &(documents() + &number_flows()))?;
    let caller = TestCaller::open(&cluster.ports)?;
    let measure = |number: &str, answer: &str| {
        let (id, _) = caller.call(cluster.sip(1), number)?;
        caller.wait_for_tone("the question", prompts[0].hz.into())?;
        let delay = delay_after(&caller, answer)?;
        caller.phone.hang_up(&id);
        eprintln!("{delay:.2?} after {answer:?}");
        anyhow::Ok(delay)
    };
    // The first call fetches the embeddings of the menu.
    measure("5000", "It is about my bill")?;

    let mut table = String::from("| Answer | Median | Longest | Engine, median | Requests |\n");
    let mut is_brief = true;
    for (kind, number, answers) in ANSWERS {
        engine_times.lock().unwrap_or_else(PoisonError::into_inner).clear();
        let delays = answers.iter().map(|answer| measure(number, answer));
        let delays = delays.collect::<anyhow::Result<Vec<_>>>()?;
        let times = engine_times.lock().unwrap_or_else(PoisonError::into_inner).clone();

        let (longest, requests) = (delays.iter().max().copied().unwrap_or_default(), times.len());
        let (delay, engine_time) = (median(delays), median(times));
        table += &format!(
            "| {kind} | {delay:.2?} | {longest:.2?} | {engine_time:.2?} | {requests} for {} |\n",
            answers.len()
        );
        // If the engine drops one of six digits, the call waits for the rest, as it should.
        let median_max = if kind == "Six digits" { DELAY_MAX } else { MEDIAN_MAX };
        is_brief &= delay <= median_max && longest <= DELAY_MAX;
    }
    eprintln!("{table}");
    ensure!(is_brief, "a median exceeds {MEDIAN_MAX:?}, or a delay exceeds {DELAY_MAX:?}");
    Ok(())
}

/// Says the answer, and returns the time from its last sound to the next prompt.
fn delay_after(caller: &TestCaller, answer: &str) -> anyhow::Result<Duration> {
    let mut audio = synthesise(answer)?;
    let last_sound = audio.chunks(160).rposition(|packet| is_audible(&decode_mu_law(packet)));
    audio.truncate(last_sound.map_or(0, |packet| (packet + 1) * 160));
    caller.rtp.say(&audio);
    let ((), ended) = poll(|| (!caller.rtp.is_speaking()).then_some(()))?;

    caller.rtp.clear();
    let (packets, noticed) = poll(|| prompt_packets(caller))?;
    let since_first_packet = PACKET * (packets.len() as u32 - 1);
    Ok((noticed - ended).saturating_sub(since_first_packet))
}

fn number_flows() -> String {
    let flow = |(settings, number): (&str, u32)| {
        format!(
            "---\nkind: Number\nname: \"{number}\"\nroute: {{ flow: ask-{number} }}\n---
kind: Flow\nname: ask-{number}\nsteps:
  - {{ ask: {QUESTION}, keep: answer, {settings}, otherwise: {{ queue: {OPERATOR} }} }}
  - queue: billing\n"
        )
    };
    QUESTIONS.into_iter().zip(5_001..).map(flow).collect()
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times.get(times.len() / 2).copied().unwrap_or_default()
}
