//! Tests speech recognition in IVR flows with real calls, synthetic speech and a stand-in engine.
//! The prompts and each queue's music are tones, so a caller hears where the call is.
//!
//! The cases share a cluster and run at the same time. Each has its own flow, in which the case's
//! name is a phrase. That phrase reaches the engine as a hint and selects the engine's reply.

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use anyhow::{Context as _, anyhow, ensure};
use tests::{
    audio::test_tones::G711Law,
    condition_polling::{DEFAULT_TIMEOUT, wait_for},
    fixtures::speech_fixture::{
        TonePrompt, decode_mu_law, encode_mu_law, start_cluster, synthesise,
    },
    http_client,
    phones::test_caller::TestCaller,
    processes::dev_cluster::DevCluster,
    servers::stt_server::{SttReply, SttRequest, SttServer},
};

const QUESTION_HZ: u32 = 700;
const CONFIRMATION_HZ: u32 = 1_100;
const BILLING_HZ: u32 = 1_500;
const SUPPORT_HZ: u32 = 1_900;
const SENTENCE: &str = "I have a question about my invoice";

/// The step that the manual shows.
const DOCUMENTED_STEP: &str = r#"
  - ask: how-can-we-help
    intents:
      billing: { phrases: [billing, invoice, "question about my bill"], queue: billing }
      support: { phrases: [support, broken, "does not work"], queue: support }
    keys: { 1: { queue: billing }, 2: { queue: support } }
    otherwise: { queue: support }
"#;
/// The name of the case whose flow has the unchanged `DOCUMENTED_STEP`.
const DOCUMENTED: &str = "documented";

type Case = fn(&SpeechCall<'_>) -> anyhow::Result<()>;

const CASES: [(&str, Case); 11] = [
    (DOCUMENTED, speech_interrupts_the_prompt_and_routes_the_call),
    ("keypad", key_works_while_the_caller_speaks),
    ("negated", negated_match_is_confirmed_by_speech),
    ("dead", failed_engine_leads_to_otherwise_without_keys),
    ("flaky", one_failure_of_the_engine_goes_unnoticed),
    ("slow", question_is_repeated_and_keys_work),
    ("limited", question_is_repeated_and_keys_work),
    ("oversized", question_is_repeated_and_keys_work),
    ("invented", question_is_repeated_and_keys_work),
    ("noise", noise_and_tones_do_not_interrupt_the_prompt),
    ("endless", endless_speech_is_cut_off_and_must_be_confirmed),
];

/// The cases whose delayed reply the engine may send now.
#[derive(Clone, Default)]
struct ReleasedReplies(Arc<Mutex<BTreeSet<&'static str>>>);

/// A call that hears the question of its case's flow.
struct SpeechCall<'a> {
    case: &'static str,
    caller: TestCaller,
    id: String,
    engine: &'a SttServer,
    released: &'a ReleasedReplies,
}

#[test]
fn callers_are_routed_by_speech_despite_faults() -> anyhow::Result<()> {
    let (engine, released) = (SttServer::start()?, ReleasedReplies::default());
    let script_released = released.clone();
    engine.reply_with(move |request| reply(request, &script_released));
    let prompts = [
        ("how-can-we-help", QUESTION_HZ, 30_000),
        ("did-you-mean-billing", CONFIRMATION_HZ, 30_000),
        ("billing-music", BILLING_HZ, 1_000),
        ("support-music", SUPPORT_HZ, 1_000),
    ];
    let prompts = prompts.map(|(name, hz, ms)| TonePrompt { name: name.to_owned(), hz, ms });
    let mut cluster = start_cluster(&engine, Vec::new(), 2, &prompts, &documents())?;
    let (ports, gateway) = (Arc::clone(&cluster.ports), cluster.sip(1));
    let call =
        |index| SpeechCall::start(index, TestCaller::open(&ports)?, gateway, &engine, &released);
    let calls = (0..CASES.len()).map(call).collect::<anyhow::Result<Vec<_>>>()?;
    let failures: Vec<String> = std::thread::scope(|scope| {
        let threads = calls.iter().zip(CASES).map(|(call, (name, case))| {
            scope.spawn(move || case(call).with_context(|| format!("case {name}")))
        });
        let threads: Vec<_> = threads.collect();
        let results = threads.into_iter().map(|thread| thread.join());
        let errors =
            results.filter_map(|result| result.unwrap_or_else(|_| Err(anyhow!("panic"))).err());
        errors.map(|error| format!("{error:#}")).collect()
    });
    ensure!(failures.is_empty(), "{failures:#?}");
    let queued =
        ["billing", "support"].map(|queue| cluster.queued_callers(queue).ok().map(|all| all.len()));
    ensure!(queued == [Some(9), Some(2)], "{queued:?}");
    let (_, metrics) = http_client::get(cluster.http_address("g1")?, "/metrics", DEFAULT_TIMEOUT)?;
    for (outcome, count) in [("match", 3), ("uncertain", 2), ("no-speech", 1), ("engine-failed", 5)]
    {
        let line =
            format!("cordboard_gateway_speech_recognitions_total{{outcome=\"{outcome}\"}} {count}");
        let found: Vec<_> =
            metrics.lines().filter(|line| line.contains("speech_recognitions_total")).collect();
        ensure!(found.contains(&line.as_str()), "{line} is not in {found:#?}");
    }
    drop(calls);
    question_is_asked_again_after_gateway_failover(&call(0)?, &mut cluster)
}

/// A process that is silent for about a second loses its connections, with the requests on them.
#[test]
fn utterance_survives_a_stall_of_the_worker_or_the_nodes() -> anyhow::Result<()> {
    const STALL: Duration = Duration::from_millis(1_500);

    let engine = SttServer::start()?;
    let prompts = [("how-can-we-help", QUESTION_HZ), ("billing-music", BILLING_HZ)];
    let prompts = prompts.map(|(name, hz)| TonePrompt { name: name.to_owned(), hz, ms: 5_000 });
    let documents = format!(
        "kind: Queue\nname: support\n---\nkind: Queue\nname: billing\nmusic: billing-music\n---\n\
         kind: Number\nname: '{}'\nroute: {{ flow: menu }}\n---\n\
         kind: Flow\nname: menu\nsteps:{DOCUMENTED_STEP}",
        number(0)
    );
    let mut cluster = start_cluster(&engine, Vec::new(), 1, &prompts, &documents)?;

    for stalled in [&["w1"][..], &["n1", "n2", "n3"]] {
        let events = ReleasedReplies::default();
        let engine_events = events.clone();
        engine.reply_with(move |_| {
            engine_events.release("asked");
            let resumed = engine_events.wait("resumed");
            resumed.map_or(SttReply::Disconnect, |()| SttReply::text(SENTENCE))
        });
        let caller = TestCaller::open(&cluster.ports)?;
        let call = SpeechCall::start(0, caller, cluster.sip(1), &engine, &events)?;
        call.caller.rtp.say(&synthesise("Invoice")?);
        events.wait("asked")?;

        stalled.iter().try_for_each(|id| cluster.pause(id))?;
        std::thread::sleep(STALL);
        stalled.iter().try_for_each(|id| cluster.resume(id))?;
        events.release("resumed");

        call.hears("the billing queue", BILLING_HZ).with_context(|| format!("{stalled:?}"))?;
    }
    Ok(())
}

fn speech_interrupts_the_prompt_and_routes_the_call(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    let sentence = call.interrupt(SENTENCE)?;
    let request = call.wait_for_request()?;
    call.released.release(call.case);
    call.hears("the billing queue", BILLING_HZ)?;
    let audible = |sample: &i16| sample.unsigned_abs() > 100;
    let first = sentence.iter().position(audible).context("the sentence is silent")?;
    let last = sentence.iter().rposition(audible).context("the sentence is silent")?;
    let speech = &sentence[first..=last];
    ensure!(
        request.rate_hz == 8_000
            && request.samples.windows(speech.len()).any(|part| part == speech),
        "the engine did not receive the whole utterance unchanged"
    );
    ensure!(request.samples.len() < speech.len() + 8_000, "{:?} has silence", request.duration());
    ensure!(request.field("language") == "en", "{:?}", request.fields);
    ensure!(request.field("prompt").contains("question about my bill"), "{:?}", request.fields);
    Ok(())
}

fn key_works_while_the_caller_speaks(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    call.interrupt(&[SENTENCE; 8].join(" and "))?;
    call.caller.rtp.send_dtmf(2);
    call.hears("the support queue", SUPPORT_HZ)?;
    ensure!(call.request().is_none(), "the abandoned utterance reached the engine");
    Ok(())
}

fn negated_match_is_confirmed_by_speech(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    call.caller.rtp.say(&synthesise("It is not about my invoice")?);
    call.hears("the request for confirmation", CONFIRMATION_HZ)?;
    call.caller.rtp.say(&synthesise("Yes")?);
    call.hears("the billing queue", BILLING_HZ)
}

fn failed_engine_leads_to_otherwise_without_keys(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    call.interrupt(SENTENCE)?;
    call.wait_for_request()?;
    call.hears("the repeated question", QUESTION_HZ)?;
    call.caller.rtp.say(&synthesise(SENTENCE)?);
    call.hears("the support queue", SUPPORT_HZ)
}

fn one_failure_of_the_engine_goes_unnoticed(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    call.caller.rtp.say(&synthesise(SENTENCE)?);
    call.hears("the billing queue", BILLING_HZ)
}

fn question_is_repeated_and_keys_work(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    call.interrupt(SENTENCE)?;
    call.wait_for_request()?;
    call.hears("the repeated question", QUESTION_HZ)?;
    call.caller.rtp.send_dtmf(1);
    call.hears("the billing queue", BILLING_HZ)
}

fn noise_and_tones_do_not_interrupt_the_prompt(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    let mut rng = fastrand::Rng::with_seed(1);
    let hiss: Vec<i16> = (0..16_000).map(|_| rng.i16(-4_000..4_000)).collect();
    let fax_tone = tests::audio::test_tones::sine_second(1_100, 8_000.0, G711Law::Mu);
    call.caller
        .rtp
        .say(&[encode_mu_law(&hiss), vec![0xFF; 800], fax_tone, vec![0xFF; 12_000]].concat());
    wait_for("the noise has been sent", || (!call.caller.rtp.is_speaking()).then_some(()))?;
    call.hears("the question", QUESTION_HZ)?;
    ensure!(call.request().is_none(), "noise reached the engine");
    call.caller.rtp.send_dtmf(1);
    call.hears("the billing queue", BILLING_HZ)
}

fn endless_speech_is_cut_off_and_must_be_confirmed(call: &SpeechCall<'_>) -> anyhow::Result<()> {
    call.caller.rtp.say(&synthesise(&[SENTENCE; 15].join(" and "))?);
    let length = call.wait_for_request()?.duration();
    ensure!(length == Duration::from_secs(15) && call.caller.rtp.is_speaking(), "{length:?}");
    call.caller.rtp.say(&[]);
    call.released.release(call.case);
    call.hears("the request for confirmation", CONFIRMATION_HZ)?;
    // The digit 2 rejects the match once the caller can have heard the request.
    call.caller.rtp.clear();
    wait_for("a second of the request", || call.caller.rtp.samples(G711Law::Mu, 8_000))?;
    call.caller.rtp.send_dtmf(2);
    call.hears("the repeated question", QUESTION_HZ)?;
    call.caller.rtp.send_dtmf(1);
    call.hears("the billing queue", BILLING_HZ)
}

fn question_is_asked_again_after_gateway_failover(
    call: &SpeechCall<'_>,
    cluster: &mut DevCluster,
) -> anyhow::Result<()> {
    call.interrupt(&[SENTENCE; 8].join(" and "))?;
    cluster.kill("g1")?;
    call.caller.rtp.say(&[]);
    let moved =
        call.caller.phone.wait(&call.id, "the failover", |it| it.target == cluster.sip(2))?;
    call.hears("the question from the other gateway", QUESTION_HZ)?;
    let media = moved.media.context("the call has no RTP address after the failover")?;
    call.caller.rtp.play(media, G711Law::Mu, vec![0xFF; 8_000]);
    call.caller.rtp.say(&synthesise(SENTENCE)?);
    call.hears("the billing queue", BILLING_HZ)
}

/// Returns the queues, and a number and a flow for each case.
fn documents() -> String {
    let queues = ["billing", "support"]
        .map(|queue| format!("kind: Queue\nname: {queue}\nmusic: {queue}-music\n"));
    let flows = CASES.iter().enumerate().map(|(index, (case, _))| {
        let marked = DOCUMENTED_STEP.replace("broken", case).replacen(
            "queue: billing",
            "confirm-prompt: did-you-mean-billing, queue: billing",
            1,
        );
        let step = match *case {
            DOCUMENTED => DOCUMENTED_STEP.to_owned(),
            "dead" => marked.replace("    keys: { 1: { queue: billing }, 2: { queue: support } }\n", ""),
            _ => marked,
        };
        format!(
            "kind: Number\nname: \"{}\"\nroute: {{ flow: {case} }}\n---\nkind: Flow\nname: {case}\nsteps:{step}",
            number(index)
        )
    });
    queues.into_iter().chain(flows).collect::<Vec<_>>().join("---\n")
}

fn number(index: usize) -> String {
    (5_100 + index).to_string()
}

/// Returns the case that a request belongs to, or `None` for the answer to a confirmation.
fn case_of(request: &SttRequest) -> Option<&'static str> {
    let hints = request.field("prompt");
    let marked = CASES.iter().map(|(case, _)| *case).find(|case| hints.contains(case));
    marked.or_else(|| hints.contains("invoice").then_some(DOCUMENTED))
}

fn reply(request: &SttRequest, released: &ReleasedReplies) -> SttReply {
    match case_of(request) {
        None => SttReply::text("Yes."),
        Some("negated") => SttReply::text("It is not about my invoice."),
        Some("dead") => SttReply::Disconnect,
        Some("flaky") if released.release("flaky") => SttReply::Status(500),
        Some("slow") => SttReply::Hang,
        Some("limited") => SttReply::Status(429),
        Some("oversized") => SttReply::Oversized("support ".to_owned()),
        Some("invented") => SttReply::text("Thanks for watching!"),
        Some(case) => match released.wait(case) {
            Ok(()) => SttReply::text(SENTENCE),
            Err(_) => SttReply::Disconnect,
        },
    }
}

impl ReleasedReplies {
    /// Returns true if the reply had not been released yet.
    fn release(&self, case: &'static str) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(case)
    }

    fn wait(&self, case: &str) -> anyhow::Result<()> {
        wait_for("the reply is released", || self.0.lock().ok()?.contains(case).then_some(()))
    }
}

impl<'a> SpeechCall<'a> {
    fn start(
        index: usize,
        caller: TestCaller,
        gateway: SocketAddr,
        engine: &'a SttServer,
        released: &'a ReleasedReplies,
    ) -> anyhow::Result<Self> {
        let (id, _) = caller.call(gateway, &number(index))?;
        let call = Self { case: CASES[index].0, caller, id, engine, released };
        call.hears("the question", QUESTION_HZ)?;
        Ok(call)
    }

    fn hears(&self, description: &str, hz: u32) -> anyhow::Result<()> {
        self.caller.wait_for_tone(description, hz.into())
    }

    /// Starts to speak and waits until the prompt has stopped. Returns the samples of the speech.
    fn interrupt(&self, text: &str) -> anyhow::Result<Vec<i16>> {
        let speech = synthesise(text)?;
        self.caller.rtp.say(&speech);
        self.caller.wait_for_tone_end("the question", QUESTION_HZ.into())?;
        Ok(decode_mu_law(&speech))
    }

    fn request(&self) -> Option<SttRequest> {
        self.engine.find_request(|request| case_of(request) == Some(self.case))
    }

    fn wait_for_request(&self) -> anyhow::Result<SttRequest> {
        wait_for("the engine receives the utterance", || self.request())
    }
}
