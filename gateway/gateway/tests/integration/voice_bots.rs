//! Tests voice bot sessions: audio in both directions, barge-in, decisions and failures.

use std::{
    io::{BufRead as _, BufReader},
    net::SocketAddr,
    process::{Command, Stdio},
    time::Duration,
};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::{SinkExt as _, StreamExt as _};
use gateway::Gateway;
use media::{Codec, g711};
use proto::v1::{
    CallVariable, EndVoiceBot, HearAudio, YieldLeg, command::Kind, hear_audio::VoiceBotStream,
    order::LegInstruction,
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    time::timeout,
};
use tokio_tungstenite::{
    WebSocketStream, accept_async,
    tungstenite::{
        Message,
        protocol::{CloseFrame, frame::coding::CloseCode},
    },
};

use crate::{
    TIMEOUT,
    basic_calls::{play_music, rtp},
    failover::{accept_reinvite, dialog_state, start_second_gateway, wait_for_confirmation},
    gateway,
    mock_cluster::MockCluster,
    monitoring_and_lifecycle::{http_get, wait_for_metric},
    ready_gateway,
    sip_transports::{TestCertificate, tls_config},
    test_sip_peer::SipPeer,
};

/// A mock voice bot on the server side of a WebSocket.
struct MockVoiceBot(WebSocketStream<TcpStream>);

impl MockVoiceBot {
    async fn accept(listener: &TcpListener) -> Self {
        let (stream, _) = timeout(TIMEOUT, listener.accept())
            .await
            .expect("the gateway connects to the bot")
            .unwrap();
        Self(accept_async(stream).await.unwrap())
    }

    async fn send_json(&mut self, message: Value) {
        self.0.send(Message::text(message.to_string())).await.unwrap();
    }

    async fn send_audio(&mut self, audio: &[u8]) {
        self.send_json(
            json!({ "event": "media", "media": { "payload": BASE64_STANDARD.encode(audio) } }),
        )
        .await;
    }

    async fn next(&mut self) -> Option<Value> {
        loop {
            match timeout(TIMEOUT, self.0.next())
                .await
                .expect("the gateway sends a message to the bot")?
            {
                Ok(Message::Text(text)) => return Some(serde_json::from_str(&text).unwrap()),
                Ok(_) => {}
                Err(_) => return None,
            }
        }
    }

    /// Returns the gateway's next JSON message whose `event` field equals `event`.
    async fn expect(&mut self, event: &str) -> Value {
        loop {
            let message = self
                .next()
                .await
                .unwrap_or_else(|| panic!("the connection closed before the {event} event"));
            if message["event"] == event {
                return message;
            }
        }
    }
}

/// A gateway with an answered call, and a listener for the voice bot's connection.
struct VoiceBotCallFixture {
    cluster: MockCluster,
    gateway: Gateway,
    caller: SipPeer,
    call: u64,
    listener: TcpListener,
    rtp_address: SocketAddr,
}

impl VoiceBotCallFixture {
    async fn start() -> Self {
        let cluster = MockCluster::start(1).await;
        let gateway = gateway(&cluster).await;
        Self::with_gateway(cluster, gateway).await
    }

    async fn with_gateway(cluster: MockCluster, gateway: Gateway) -> Self {
        let mut caller = SipPeer::udp(gateway.sip()).await;
        caller.send(&caller.invite("robot", "5000")).await;
        let call = cluster.wait_for_offer().await.call;
        cluster.order(call, 1, LegInstruction::Hear(HearAudio::default()));
        let ok = caller.expect("SIP/2.0 200").await;
        caller.send(&caller.in_dialog("ACK", 1, "robot", &ok)).await;
        let rtp_address = SocketAddr::new(gateway.sip().ip(), ok.audio_port());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        Self { cluster, gateway, caller, call, listener, rtp_address }
    }

    fn bot_settings(&self, number: u32) -> VoiceBotStream {
        VoiceBotStream {
            number,
            url: format!("ws://{}/voice?key=1", self.listener.local_addr().unwrap()),
            parameters: vec![CallVariable { name: "account".into(), value: "77 \"a\"".into() }],
            wait_seconds: 10,
            at_most_seconds: 60,
            keep: vec!["order".into()],
            resumed: false,
        }
    }

    fn connect_bot(&self, settings: VoiceBotStream) {
        self.cluster.order(
            self.call,
            1,
            LegInstruction::Hear(HearAudio { robot: Some(settings), ..HearAudio::default() }),
        );
    }

    async fn start_session(&self, number: u32) -> MockVoiceBot {
        self.connect_bot(self.bot_settings(number));
        MockVoiceBot::accept(&self.listener).await
    }

    async fn wait_for_end(&self, number: u32) -> EndVoiceBot {
        let as_bot_end = |kind: &Kind| match kind {
            Kind::EndRobot(end) if end.number == number => Some(end.clone()),
            _ => None,
        };
        self.cluster.wait_for_command("the voice bot result", as_bot_end).await
    }

    /// Receives the next 20 ms RTP frame at the caller. Returns its mu-law sample value if all of
    /// its samples are equal.
    async fn next_frame_level(&self) -> Option<u8> {
        let mut packet = [0; 400];
        let length = timeout(TIMEOUT, self.caller.rtp.recv(&mut packet))
            .await
            .expect("the caller receives audio")
            .unwrap();
        let flat = length == 172 && packet[12..length].iter().all(|octet| *octet == packet[12]);
        let codec = Codec::from_payload_type(packet[1] & 0x7F).unwrap();
        flat.then(|| g711::encode(Codec::Pcmu, g711::decode(codec, packet[12])))
    }

    async fn wait_for_level(&self, level: u8) {
        while self.next_frame_level().await != Some(level) {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn audio_flows_both_ways_until_the_bot_decides() {
    let mut fixture = VoiceBotCallFixture::start().await;
    let mut bot = fixture.start_session(3).await;
    assert_eq!(bot.next().await.unwrap()["event"], "connected");
    let start = bot.next().await.unwrap();
    let call = format!("{:016x}", fixture.call);
    assert_eq!((&start["event"], &start["start"]["callSid"]), (&json!("start"), &json!(call)));
    assert_eq!(start["start"]["streamSid"], start["streamSid"]);
    let format = json!({ "encoding": "audio/x-mulaw", "sampleRate": 8000, "channels": 1 });
    assert_eq!(start["start"]["mediaFormat"], format);
    let parameters = &start["start"]["customParameters"];
    assert_eq!(
        (&parameters["account"], &parameters["resumed"]),
        (&json!("77 \"a\""), &Value::Null)
    );

    for sequence in 0.. {
        fixture.caller.rtp.send_to(&rtp(sequence, 0x2a), fixture.rtp_address).await.unwrap();
        let media = bot.expect("media").await;
        let audio = BASE64_STANDARD.decode(media["media"]["payload"].as_str().unwrap()).unwrap();
        let chunk: u64 = media["media"]["chunk"].as_str().unwrap().parse().unwrap();
        assert_eq!(
            (audio.len(), &media["media"]["timestamp"]),
            (160, &json!(((chunk - 1) * 20).to_string()))
        );
        if audio == [0x2a; 160] {
            break;
        }
    }
    // The bot may send audio chunks of any length, and they are played in order.
    let levels: Vec<u8> = (0x10..0x30).collect();
    let audio: Vec<u8> = levels.iter().flat_map(|level| [*level; 160]).collect();
    for piece in audio.chunks(700) {
        bot.send_audio(piece).await;
    }
    let mut received = Vec::new();
    while received.last() != levels.last() {
        received.extend(fixture.next_frame_level().await.filter(|level| *level < 0x80));
    }
    // Allow each received sample to differ by one from the sent sample, because the audio is
    // transcoded between the bot's mu-law and the caller's A-law.
    let close = |(received, sent): (&u8, &u8)| received.abs_diff(*sent) <= 1;
    assert!(
        received.len() == levels.len() && received.iter().zip(&levels).all(close),
        "{received:x?}"
    );

    fixture.caller.send(&dtmf_info(&fixture.caller, "5")).await;
    assert_eq!(bot.expect("dtmf").await["dtmf"]["digit"], "5");
    bot.send_json(json!({ "event": "decision", "intent": "billing", "values": { "order": 4711, "card": "1234" } })).await;
    let EndVoiceBot { call, leg, intent, values, fault, .. } = fixture.wait_for_end(3).await;
    assert_eq!((call, leg, intent.as_str(), fault.as_str()), (fixture.call, 1, "billing", ""));
    assert_eq!(
        values,
        [CallVariable { name: "order".into(), value: "4711".into() }],
        "only the configured values are reported"
    );
    bot.expect("stop").await;
    assert!(
        fixture
            .cluster
            .find_commands(|kind| matches!(kind, Kind::PressDigits(_)).then_some(()))
            .is_empty()
    );
    fixture.gateway.stop().await;
}

/// Builds a SIP INFO request that carries a DTMF digit.
pub fn dtmf_info(caller: &SipPeer, digit: &str) -> String {
    let (ok, body) =
        (caller.last_ok.clone().unwrap(), format!("Signal={digit}\r\nDuration=160\r\n"));
    let content = format!(
        "Content-Type: application/dtmf-relay\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    caller.in_dialog("INFO", 2, "robot", &ok).replace("Content-Length: 0\r\n\r\n", &content)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clear_message_discards_queued_bot_audio() {
    let fixture = VoiceBotCallFixture::start().await;
    let mut bot = fixture.start_session(1).await;
    let mark = |name: &str| json!({ "event": "mark", "mark": { "name": name } });
    bot.send_json(mark("nothing before it")).await;
    assert_eq!(bot.expect("mark").await["mark"]["name"], "nothing before it");
    for _ in 0..20 {
        bot.send_audio(&[0x10; 8_000]).await;
    }
    bot.send_json(mark("long")).await;
    fixture.wait_for_level(0x10).await;
    bot.send_json(json!({ "event": "clear" })).await;
    assert_eq!(
        bot.expect("mark").await["mark"]["name"],
        "long",
        "the mark is returned without playing the 20 seconds of cleared audio"
    );
    bot.send_audio(&[0x20; 1_600]).await;
    bot.send_json(json!({ "event": "decision", "intent": "sales" })).await;
    fixture.wait_for_level(0x20).await;
    assert_eq!(fixture.wait_for_end(1).await.intent, "sales");
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_audio_message_and_burst_of_marks_are_accepted() {
    let fixture = VoiceBotCallFixture::start().await;
    let mut bot = fixture.start_session(1).await;
    // The level changes after the five seconds that the media thread receives at first.
    bot.send_audio(&[vec![0x10; 41_000], vec![0x20; 90 * 8_000]].concat()).await;
    for number in 0..1_000 {
        bot.send_audio(&[0x30; 160]).await;
        bot.send_json(json!({ "event": "mark", "mark": { "name": number.to_string() } })).await;
    }
    fixture.wait_for_level(0x10).await;
    fixture.wait_for_level(0x20).await;
    bot.send_json(json!({ "event": "clear" })).await;
    for number in 0..1_000 {
        assert_eq!(bot.expect("mark").await["mark"]["name"], number.to_string());
    }
    bot.send_json(json!({ "event": "decision", "intent": "sales" })).await;
    assert_eq!(fixture.wait_for_end(1).await.intent, "sales");
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bot_that_answers_pings_may_listen_in_silence() {
    let fixture = VoiceBotCallFixture::start().await;
    fixture.connect_bot(VoiceBotStream { wait_seconds: 3, ..fixture.bot_settings(1) });
    let mut bot = MockVoiceBot::accept(&fixture.listener).await;
    // Reading makes the WebSocket library answer pings. 250 frames last five seconds.
    for _ in 0..250 {
        bot.expect("media").await;
    }
    bot.send_json(json!({ "event": "decision", "intent": "sales" })).await;
    assert_eq!(fixture.wait_for_end(1).await.intent, "sales");
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bot_failure_returns_the_caller_to_the_flow() {
    let fixture = VoiceBotCallFixture::start().await;
    let mut bot = fixture.start_session(1).await;
    bot.send_audio(&[0x10; 1_600]).await;
    bot.0.close(None).await.unwrap();
    fixture.wait_for_level(0x10).await;
    let closed = fixture.wait_for_end(1).await;
    assert_eq!((closed.fault.as_str(), closed.intent.as_str()), ("closed", "stream-closed"));

    fixture.connect_bot(VoiceBotStream { wait_seconds: 1, ..fixture.bot_settings(2) });
    // This bot never reads from its WebSocket, so it answers no ping.
    let _frozen = MockVoiceBot::accept(&fixture.listener).await;
    assert_eq!(fixture.wait_for_end(2).await.fault, "silent");

    fixture.connect_bot(VoiceBotStream { at_most_seconds: 1, ..fixture.bot_settings(3) });
    let mut endless = MockVoiceBot::accept(&fixture.listener).await;
    endless.send_audio(&[0x10; 40_000]).await;
    assert_eq!(fixture.wait_for_end(3).await.fault, "late");

    // Send errors are ignored, because the gateway closes the connection at each limit.
    let mut busy = fixture.start_session(4).await;
    let noise = Message::binary(vec![0; 1 << 20]);
    for _ in 0..200 {
        if busy.0.send(noise.clone()).await.is_err() {
            break;
        }
    }
    assert_eq!(fixture.wait_for_end(4).await.fault, "too-much");

    let mut loud = fixture.start_session(5).await;
    let minute =
        format!(r#"{{"event":"media","media":{{"payload":"{}"}}}}"#, "EBAQ".repeat(160_000));
    for _ in 0..11 {
        let _ = loud.0.send(Message::text(minute.clone())).await;
    }
    assert_eq!(fixture.wait_for_end(5).await.fault, "too-much");

    let mut long = fixture.start_session(6).await;
    let _ = long.0.send(Message::text("x".repeat(9 << 20))).await;
    assert_eq!(fixture.wait_for_end(6).await.fault, "too-much");

    let mut crashed = fixture.start_session(7).await;
    crashed.0.close(Some(CloseFrame { code: CloseCode::Error, reason: "".into() })).await.unwrap();
    let failed = fixture.wait_for_end(7).await;
    assert_eq!((failed.fault.as_str(), failed.intent.as_str()), ("closed", ""));

    fixture.start_session(8).await.expect("start").await;
    let dropped = fixture.wait_for_end(8).await;
    assert_eq!((dropped.fault.as_str(), dropped.intent.as_str()), ("closed", ""));

    let metrics = http_get(fixture.gateway.http().unwrap(), "/metrics").await;
    assert!(
        metrics.contains("cordboard_gateway_robots_ended_total{reason=\"too-much\"} 3"),
        "{metrics}"
    );
    wait_for_metric(fixture.gateway.http().unwrap(), "cordboard_gateway_robots ", |sessions| {
        sessions == 0
    })
    .await;
    assert!(
        fixture
            .cluster
            .find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(()))
            .is_empty(),
        "a bot failure does not end the call"
    );
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forbidden_and_unreachable_bot_urls_are_reported() {
    let fixture = VoiceBotCallFixture::start().await;
    let closed_port = test_loopback::unused_address();
    let own = [fixture.cluster.endpoints()[0].clone(), fixture.gateway.http().unwrap().to_string()];
    let refused = own.map(|own| (format!("ws://{own}/"), "refused"));
    let others = [
        (format!("ws://{closed_port}/"), "unreachable"),
        ("http://127.0.0.1:1/".to_owned(), "refused"),
    ];
    for (number, (url, reason)) in (1..).zip(refused.into_iter().chain(others)) {
        fixture.connect_bot(VoiceBotStream { url: url.clone(), ..fixture.bot_settings(number) });
        assert_eq!(fixture.wait_for_end(number).await.fault, reason, "{url}");
    }
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bot_can_post_its_decision_to_the_callback_url() {
    let fixture = VoiceBotCallFixture::start().await;
    let mut bot = fixture.start_session(1).await;
    let start = bot.expect("start").await;
    let url = start["start"]["customParameters"]["decisionUrl"].as_str().unwrap();
    let (address, path) = url.strip_prefix("http://").unwrap().split_once('/').unwrap();
    assert_eq!(address, fixture.gateway.http().unwrap().to_string());
    let decision = json!({ "event": "decision", "intent": "support" }).to_string();
    assert!(post(address, "robots/0", &decision).await.starts_with("HTTP/1.1 404"));
    assert!(post(address, path, "support").await.starts_with("HTTP/1.1 400"));
    assert!(post(address, path, &decision).await.starts_with("HTTP/1.1 204"));
    assert_eq!(fixture.wait_for_end(1).await.intent, "support");
    bot.expect("stop").await;
    while bot.next().await.is_some() {}
    wait_for_metric(fixture.gateway.http().unwrap(), "cordboard_gateway_robots ", |sessions| {
        sessions == 0
    })
    .await;
    assert!(
        post(address, path, &decision).await.starts_with("HTTP/1.1 404"),
        "the decision URL is valid for one session only"
    );
    fixture.gateway.stop().await;
}

async fn post(address: &str, path: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let length = body.len();
    let request = format!(
        "POST /{path} HTTP/1.1\r\nHost: g\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_order_keeps_the_session_and_a_new_one_ends_it() {
    let fixture = VoiceBotCallFixture::start().await;
    let mut first = fixture.start_session(1).await;
    fixture.cluster.resend_orders();
    fixture.connect_bot(fixture.bot_settings(1));
    fixture.connect_bot(VoiceBotStream { resumed: true, ..fixture.bot_settings(2) });
    first.expect("stop").await;
    let mut second = MockVoiceBot::accept(&fixture.listener).await;
    assert_eq!(second.expect("start").await["start"]["customParameters"]["resumed"], "true");
    second.send_audio(&[0x10; 40_000]).await;
    fixture.wait_for_level(0x10).await;
    fixture.cluster.order(fixture.call, 1, play_music());
    second.expect("stop").await;
    while fixture.next_frame_level().await.is_some() {}
    let ends =
        fixture.cluster.find_commands(|kind| matches!(kind, Kind::EndRobot(_)).then_some(()));
    assert!(ends.is_empty(), "sessions that the cluster ended are not reported back to it");
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bot_session_restarts_after_gateway_failover() {
    let mut fixture = VoiceBotCallFixture::start().await;
    let mut old_bot = fixture.start_session(1).await;
    wait_for_confirmation(&fixture.cluster, fixture.call, 1, 1).await;
    let other = start_second_gateway(&fixture.cluster).await;
    let first = fixture.gateway.sip().to_string();
    fixture.cluster.fail_over(
        fixture.call,
        "g2",
        &first,
        &[(1, dialog_state(&fixture.cluster, fixture.call, 1))],
    );
    fixture.connect_bot(VoiceBotStream { resumed: true, ..fixture.bot_settings(2) });
    accept_reinvite(&mut fixture.caller, other.sip()).await;
    let mut bot = loop {
        let mut bot = MockVoiceBot::accept(&fixture.listener).await;
        if bot.expect("start").await["start"]["customParameters"]["resumed"] == "true" {
            break bot;
        }
    };
    fixture.cluster.order_on_gateway(
        "g1",
        fixture.call,
        1,
        LegInstruction::Yield(YieldLeg::default()),
    );
    old_bot.expect("stop").await;
    bot.send_audio(&[0x10; 1_600]).await;
    bot.send_json(json!({ "event": "decision", "intent": "sales" })).await;
    let end = fixture.wait_for_end(2).await;
    assert_eq!((end.intent.as_str(), end.tenure), ("sales", 2));
    fixture.gateway.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bot_over_tls_needs_a_trusted_certificate() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let gateway = ready_gateway(tls_config(&cluster, &files)).await;
    let fixture = VoiceBotCallFixture::with_gateway(cluster, gateway).await;
    let url = format!("wss://{}/voice", fixture.listener.local_addr().unwrap());
    fixture.connect_bot(VoiceBotStream { url: url.clone(), ..fixture.bot_settings(1) });
    let (stream, _) = timeout(TIMEOUT, fixture.listener.accept())
        .await
        .expect("the gateway connects to the bot")
        .unwrap();
    let mut bot = accept_async(files.acceptor().accept(stream).await.unwrap()).await.unwrap();
    bot.send(Message::text(json!({ "event": "decision", "intent": "sales" }).to_string()))
        .await
        .unwrap();
    assert_eq!(fixture.wait_for_end(1).await.intent, "sales");
    fixture.connect_bot(VoiceBotStream { url, ..fixture.bot_settings(2) });
    let (stream, _) = timeout(TIMEOUT, fixture.listener.accept())
        .await
        .expect("the gateway connects to the bot")
        .unwrap();
    assert!(TestCertificate::new().acceptor().accept(stream).await.is_err());
    assert_eq!(fixture.wait_for_end(2).await.fault, "unreachable");
    fixture.gateway.stop().await;
}

/// The running example bot from `tests/robot`, which is killed on drop.
struct ExampleBotProcess {
    child: std::process::Child,
    url: String,
}

impl ExampleBotProcess {
    /// Starts the bot. Its first start installs its Python dependencies.
    fn start() -> Self {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/robot/robot.sh");
        let mut child =
            Command::new(path).args(["--port", "0"]).stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        let url = line
            .trim()
            .strip_prefix("listens ")
            .expect("the example bot prints its URL")
            .to_owned();
        Self { child, url }
    }
}

impl Drop for ExampleBotProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn example_bot_recognises_a_word_and_decides() {
    let example_bot = tokio::task::spawn_blocking(ExampleBotProcess::start).await.unwrap();
    let fixture = VoiceBotCallFixture::start().await;
    fixture.connect_bot(VoiceBotStream {
        url: example_bot.url.clone(),
        keep: vec!["heard".into()],
        ..fixture.bot_settings(1)
    });
    let spoken_word = include_bytes!("../../../../tests/robot/billing.ulaw");
    let silence = [0xFF; 8_000];
    let mut every = tokio::time::interval(Duration::from_millis(20));
    for (sequence, audio) in
        (0..).zip([&silence[..], spoken_word, &silence[..]].concat().as_chunks::<160>().0)
    {
        every.tick().await;
        let mut packet = rtp(sequence, 0);
        packet[12..].copy_from_slice(audio);
        fixture.caller.rtp.send_to(&packet, fixture.rtp_address).await.unwrap();
    }
    let end = fixture.wait_for_end(1).await;
    assert_eq!(
        (end.intent.as_str(), end.values[0].value.as_str()),
        ("billing", "billing"),
        "{end:?}"
    );
    fixture.gateway.stop().await;
}
