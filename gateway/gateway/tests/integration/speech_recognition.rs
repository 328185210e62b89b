//! Tests speech recognition: endpointing during a prompt, the request to a node, and cancellation.

use std::{net::SocketAddr, time::Duration};

use gateway::Gateway;
use media::{Codec, WAITING_TONE_HZ, g711, tone_detection::amplitude};
use proto::v1::{
    GrammarIntent, HearAudio, RecognitionOutcome, RecognitionResult, RecognizeSpeech, ReportSpeech,
    SpeechGrammar, command::Kind, order::LegInstruction, play_audio::Announcement,
};
use speech::{Language, builtin_voice};
use tokio::time::{sleep, timeout};
use tonic::Status;

use crate::{
    basic_calls::rtp,
    gateway,
    mock_cluster::{MockCluster, PendingRecognition},
    monitoring_and_lifecycle::wait_for_metric,
    test_sip_peer::SipPeer,
    voice_bots::dtmf_info,
    wait_until,
};

/// An answered call whose caller uses silence suppression.
struct SpeechFixture {
    cluster: MockCluster,
    gateway: Gateway,
    caller: SipPeer,
    call: u64,
    rtp_address: SocketAddr,
    next_sequence: u16,
}

impl SpeechFixture {
    /// Answers a call with a long prompt, and with the recognition order 1.
    async fn start(nodes: usize) -> Self {
        let cluster = MockCluster::start(nodes).await;
        let gateway = gateway(&cluster).await;
        let mut caller = SipPeer::udp(gateway.sip()).await;
        caller.send(&caller.invite("robot", "5000")).await;
        let call = cluster.wait_for_offer().await.call;
        cluster.order(call, 1, hear(1, 1, &["beep"; 100]));
        let ok = caller.expect("SIP/2.0 200").await;
        caller.send(&caller.in_dialog("ACK", 1, "robot", &ok)).await;
        let rtp_address = SocketAddr::new(gateway.sip().ip(), ok.audio_port());
        // The first packet of the prompt shows that the gateway listens.
        caller.rtp.recv(&mut [0; 400]).await.unwrap();
        Self { cluster, gateway, caller, call, rtp_address, next_sequence: 0 }
    }

    /// Sends mu-law audio. After the first packet, each two packets swap their places.
    async fn say(&mut self, audio: &[u8]) {
        let mut packets = Vec::new();
        for payload in audio.chunks(160) {
            packets.push([&rtp(self.next_sequence, 0)[..12], payload].concat());
            self.next_sequence += 1;
        }
        packets[1..].as_chunks_mut::<2>().0.iter_mut().for_each(|pair| pair.reverse());
        for packet in packets {
            self.caller.rtp.send_to(&packet, self.rtp_address).await.unwrap();
            // A long burst would overflow the buffer of the gateway's socket.
            sleep(Duration::from_millis(2)).await;
        }
    }

    /// Returns the first request with at least this many samples. A shorter one is an early request,
    /// which a busy machine can cause by delaying the caller's packets.
    async fn request_with(&mut self, samples: usize) -> PendingRecognition {
        loop {
            let pending = self.cluster.next_recognition().await;
            if pending.request.samples.len() >= 2 * samples {
                return pending;
            }
            wait_until("it is cancelled", || pending.reply.is_closed().then_some(())).await;
        }
    }

    /// Returns the A-law audio of the next RTP packet, or `None` if the gateway has stopped sending.
    async fn next_audio(&self) -> Option<Vec<i16>> {
        let mut packet = [0; 400];
        let received = timeout(Duration::from_millis(500), self.caller.rtp.recv(&mut packet)).await;
        let length = received.ok()?.unwrap();
        Some(packet[12..length].iter().map(|octet| g711::decode(Codec::Pcma, *octet)).collect())
    }

    fn reports(&self) -> Vec<ReportSpeech> {
        self.cluster.find_commands(|kind| match kind {
            Kind::ReportSpeech(report) => Some(report.clone()),
            _ => None,
        })
    }

    /// Waits for `count` reports, and returns the order number and the outcome of each.
    async fn wait_for_reports(&self, count: usize) -> Vec<(u32, Option<RecognitionOutcome>)> {
        let reports = || Some(self.reports()).filter(|reports| reports.len() >= count);
        let summary =
            |report: ReportSpeech| (report.number, report.result.map(|result| result.outcome()));
        wait_until("speech reports", reports).await.into_iter().map(summary).collect()
    }
}

fn grammar() -> SpeechGrammar {
    let intent = GrammarIntent { name: "billing".into(), phrases: vec!["invoice".into()] };
    SpeechGrammar { language: "en".into(), intents: vec![intent], ..SpeechGrammar::default() }
}

fn hear(recognition: u32, announcement: u32, parts: &[&str]) -> LegInstruction {
    let parts = parts.iter().map(ToString::to_string).collect();
    let recognize = RecognizeSpeech { number: recognition, grammar: Some(grammar()) };
    LegInstruction::Hear(HearAudio {
        announcement: Some(Announcement { number: announcement, parts, ..Default::default() }),
        recognize: Some(Box::new(recognize)),
        ..HearAudio::default()
    })
}

/// Returns a sentence in whole packets of mu-law, without the pause at its end.
fn sentence() -> Vec<u8> {
    let clip = builtin_voice::find(Language::ALL[0], "please-hold").unwrap();
    let end = clip.samples().iter().rposition(|sample| sample.unsigned_abs() > 500).unwrap();
    let samples = &clip.samples()[..end - end % 160];
    samples.iter().map(|sample| g711::encode(Codec::Pcmu, *sample)).collect()
}

fn billing() -> RecognitionResult {
    RecognitionResult {
        outcome: RecognitionOutcome::Match.into(),
        text: "my invoice".into(),
        intent: "billing".into(),
        ..RecognitionResult::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn speech_interrupts_the_prompt_and_reaches_a_node_whole() {
    let (mut fixture, sentence) = (SpeechFixture::start(1).await, sentence());
    let (beginning, rest) = sentence.split_at(25 * 160);
    fixture.say(beginning).await;
    assert_eq!(fixture.wait_for_reports(1).await, [(1, None)]);
    // Neither the end of the prompt nor a key press restarts the recognition.
    fixture.cluster.order(fixture.call, 1, hear(1, 2, &[]));
    fixture.caller.send(&dtmf_info(&fixture.caller, "5")).await;
    let digits = |kind: &Kind| match kind {
        Kind::PressDigits(press) => Some(press.digits.clone()),
        _ => None,
    };
    assert_eq!(fixture.cluster.wait_for_command("the key press", digits).await, "5");
    fixture.say(rest).await;

    let PendingRecognition { request, reply, .. } = fixture.request_with(sentence.len()).await;
    let decoded = sentence.iter().flat_map(|octet| g711::decode(Codec::Pcmu, *octet).to_le_bytes());
    assert!(request.samples.starts_with(&decoded.collect::<Vec<_>>()), "the audio differs");
    assert_eq!(request.grammar, Some(grammar()));
    reply.send(Ok(billing())).unwrap();
    fixture.wait_for_reports(2).await;
    let (call, result) = (fixture.call, Some(billing()));
    assert_eq!(
        fixture.reports()[1..],
        [ReportSpeech { call, leg: 1, owner_epoch: 1, number: 1, result }]
    );
    let http = fixture.gateway.http().unwrap();
    let matches = "cordboard_gateway_speech_recognitions_total{outcome=\"match\"}";
    wait_for_metric(http, matches, |count| count == 1).await;
    wait_for_metric(http, "cordboard_gateway_speech_recognition_seconds_count", |n| n == 1).await;
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn speech_after_a_pause_continues_the_answer() {
    let (mut fixture, sentence) = (SpeechFixture::start(1).await, sentence());
    // Each part is too long to be noise.
    let with_pause = [sentence.repeat(2), vec![0xFF; 40 * 160]].concat();
    let mut requests = Vec::<PendingRecognition>::new();
    for earlier_parts in 0..3 {
        fixture.say(&with_pause).await;
        // The prompt is still playing, so the sentence's quiet end counts as its echo.
        let samples = earlier_parts * with_pause.len() + sentence.len() * 3 / 2;
        let pending = fixture.request_with(samples).await;
        let earlier = requests.last().map_or(&[][..], |it| &it.request.samples);
        assert!(pending.request.samples.starts_with(earlier), "the beginning is missing");
        requests.push(pending);
    }
    let last = requests.pop().unwrap();
    let are_cancelled = || requests.iter().all(|it| it.reply.is_closed()).then_some(());
    wait_until("the earlier requests are cancelled", are_cancelled).await;
    last.reply.send(Ok(billing())).unwrap();
    let matched = Some(RecognitionOutcome::Match);
    assert_eq!(fixture.wait_for_reports(2).await, [(1, None), (1, matched)]);
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answer_that_matches_nothing_can_be_continued() {
    let mut fixture = SpeechFixture::start(1).await;
    let outcome = RecognitionOutcome::NoMatch;
    let (sentence, mut earlier_samples) = (sentence(), 0);
    for _ in 0..2 {
        fixture.say(&[sentence.repeat(2), vec![0xFF; 40 * 160]].concat()).await;
        let pending = fixture.request_with(earlier_samples + sentence.len() * 3 / 2).await;
        earlier_samples = pending.request.samples.len() / 2;
        let result = RecognitionResult { outcome: outcome.into(), ..RecognitionResult::default() };
        pending.reply.send(Ok(result)).unwrap();
    }
    assert_eq!(fixture.wait_for_reports(2).await, [(1, None), (1, Some(outcome))]);
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_tone_plays_until_a_late_result_arrives() {
    let mut fixture = SpeechFixture::start(1).await;
    fixture.say(&sentence()).await;
    let pending = fixture.cluster.next_recognition().await;
    fixture.cluster.order(fixture.call, 1, hear(1, 2, &[]));
    let tone = async {
        let is_tone = |audio: Vec<i16>| amplitude(&audio, WAITING_TONE_HZ[0]) > 800.0;
        while !fixture.next_audio().await.is_some_and(is_tone) {}
    };
    timeout(Duration::from_secs(6), tone).await.expect("the caller hears the waiting tone");

    pending.reply.send(Ok(billing())).unwrap();
    let matched = Some(RecognitionOutcome::Match);
    assert_eq!(fixture.wait_for_reports(2).await, [(1, None), (1, matched)]);
    // The order still asks for recognition, so the gateway itself has stopped the tone.
    let silence = async { while fixture.next_audio().await.is_some() {} };
    timeout(Duration::from_secs(6), silence).await.expect("the waiting tone stops");
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_node_is_tried_before_recognition_fails() {
    let mut fixture = SpeechFixture::start(3).await;
    fixture.say(&sentence()).await;
    for node in 0..3 {
        let pending = fixture.cluster.next_recognition().await;
        assert_eq!(pending.node, node);
        pending.reply.send(Err(Status::unavailable("the node is stopping"))).unwrap();
    }
    let failed = Some(RecognitionOutcome::EngineFailed);
    assert_eq!(fixture.wait_for_reports(2).await, [(1, None), (1, failed)]);
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_never_answers_fails_the_recognition() {
    let mut fixture = SpeechFixture::start(1).await;
    fixture.say(&sentence()).await;
    let _unanswered = fixture.cluster.next_recognition().await;
    let failed = Some(RecognitionOutcome::EngineFailed);
    assert_eq!(fixture.wait_for_reports(2).await, [(1, None), (1, failed)]);
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changed_or_removed_order_cancels_the_request() {
    let mut fixture = SpeechFixture::start(1).await;
    for next_order in [hear(2, 2, &[]), LegInstruction::Hear(HearAudio::default())] {
        fixture.say(&sentence()).await;
        let pending = fixture.cluster.next_recognition().await;
        fixture.cluster.order(fixture.call, 1, next_order);
        wait_until("the request is cancelled", || pending.reply.is_closed().then_some(())).await;
    }
    assert_eq!(fixture.wait_for_reports(2).await, [(1, None), (2, None)]);
    fixture.gateway.stop().await;
}
