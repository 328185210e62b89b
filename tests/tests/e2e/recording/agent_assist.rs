//! Tests live transcripts, suggestions and summaries through the API, with stand-in models.

mod failures;

use std::{
    process::{Child, Command},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{wait_for, wait_with_timeout},
    fixtures::{
        call_fixture::{CallFixture, CallParticipant},
        conversation_fixture::{ConversationClient, ConversationFixture},
    },
    http_client,
    phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::DevClusterOptions,
    servers::stt_server::{SttReply, SttServer},
};

/// The tones of two customers and of the agents `anna` and `boris`, with their sentences.
const SENTENCES: [(u32, &str); 4] = [
    (500, "I want to cancel, and a refund to my card 4111 1111 1111 1111."),
    (1_500, "Where is my parcel?"),
    (700, "I will check that."),
    (900, "I will take over."),
];
pub(crate) const SETTINGS: &str = "
--- { kind: Centre, name: main, live_transcripts: true, summaries: true, dispositions: [Refund, Delivery] }
--- { kind: Category, name: churn, phrases: [cancel], speaker: customer, alert: true }
--- { kind: SavedReply, name: refunds, text: Refunds take five days., questions: [I want a refund], link: 'https://example.com/refunds' }
--- { kind: SavedReply, name: parcels, text: Here is the tracking link., questions: [Where is my parcel] }
";
const CONFIG: &str = "
--- { kind: Number, name: '5010', recording: always, route: { queue: support } }
--- { kind: Number, name: '5011', recording: always, route: { queue: sales } }
--- { kind: Agent, name: petra, password: a-secret, role: supervisor }
--- { kind: Tenant, name: acme }
";
const TEXT_CONFIG: &str = "
--- { kind: Inbox, name: app, type: api, route: { queue: chat } }
--- { kind: Agent, name: anna, password: a-secret, queues: [chat], start: ready }
--- { kind: Agent, name: boris, password: a-secret }
---
kind: Queue
name: chat
channel: chat
wrap_up_seconds: 600
disposition_examples:
  - { disposition: Refund, examples: [I want a refund, Please refund my card] }
  - { disposition: Delivery, examples: [Where is my parcel, The parcel is late] }
";

/// Starts an engine that hears tones as sentences, compares texts by their words and always writes
/// the same summary. Returns it with the options of a cluster that uses it.
pub(crate) fn start_models(config: &str) -> anyhow::Result<(SttServer, DevClusterOptions)> {
    let models = SttServer::start()?;
    hear_tones(&models);
    models.embed_with(Some(|text| {
        let topics = ["refund", "parcel"].map(|topic| f32::from(text.contains(topic)));
        [&topics[..], &[f32::from(topics == [0.0; 2]), text.len() as f32 / 400.0]].concat()
    }));
    models.reply_to_chat(summary_reply());

    let url = models.embeddings_url();
    let options = DevClusterOptions {
        dev_flags: vec![format!("--stt-url={}", models.url())],
        node_flags: vec![format!("--stt-embeddings-url={url}"), format!("--llm-url={url}")],
        ..DevClusterOptions::one_node(config)
    };
    Ok((models, options))
}

pub(crate) fn hear_tones(models: &SttServer) {
    models.reply_with(|request| {
        let is_heard = |hz: u32| {
            request
                .samples
                .as_chunks::<800>()
                .0
                .iter()
                .any(|it| test_tones::amplitude(it, hz.into()) > 1_500.0)
        };
        SttReply::text(SENTENCES.iter().find(|(hz, _)| is_heard(*hz)).map_or("", |(_, text)| text))
    });
}

fn summary_reply() -> SttReply {
    let answer = json!({
        "reason": {"text": "Wants a <b>refund</b>.", "turns": [1]},
        "outcome": {"text": "Refunded 250.", "turns": [1]},
        "follow_up": {"text": "The PIN is 529.", "turns": [1]},
        "disposition": "Delivery",
    });
    SttReply::Json(json!({"choices": [{"message": {"content": answer.to_string()}}]}))
}

/// Makes a participant say their sentence every three seconds.
pub(crate) fn keep_talking(participant: &CallParticipant, call: &str) -> anyhow::Result<()> {
    let to = wait_for("the call has media", || participant.phone.get_call(call)?.media)?;
    let tone = test_tones::sine_second(participant.hz, 6_000.0, G711Law::Mu);
    participant.rtp.play(to, G711Law::Mu, [&tone[..], &[0xff; 16_000]].concat());
    Ok(())
}

fn count(transcript: &Value, part: &str) -> usize {
    let segments = transcript["segments"].as_array().into_iter().flatten();
    segments.filter(|it| it["text"].as_str().is_some_and(|text| text.contains(part))).count()
}

/// Follows a transcript with long polls until it has a sentence so many times.
fn follow(api: &ConversationClient, call: &str, part: &str, times: usize) -> anyhow::Result<Value> {
    let mut last = json!({});
    let found = wait_for(&format!("{part:?} is said {times} times"), || {
        let revision = last["revision"].as_str().filter(|it| !it.is_empty()).unwrap_or("none");
        last = api
            .get(&format!("/calls/{call}/live-transcript?wait_seconds=5&revision={revision}"))
            .ok()?;
        (count(&last, part) >= times).then(|| last.clone())
    });
    found.with_context(|| last.to_string())
}

fn call_of(it: &CallFixture, agent: &str) -> anyhow::Result<String> {
    wait_for("the agent talks", || {
        let calls = it.cluster.query(&["--tenant", "main", "call", "list"]).ok()?;
        let call = calls.as_array()?.iter().find(|call| call["agent"] == agent)?;
        Some(call["call"].as_str()?.to_owned())
    })
}

#[test]
fn calls_are_transcribed_live_through_failures_and_a_transfer() -> anyhow::Result<()> {
    let (models, options) = start_models(CONFIG)?;
    let mut it = CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    it.cluster.apply(SETTINGS)?;
    let fixture = ConversationFixture::connect(&*it.cluster)?;
    let stranger = fixture.token("other", &["--role", "admin", "--tenant", "acme"])?;
    let (api, petra) = (fixture.api.clone(), fixture.log_in("petra")?);
    let anna = fixture.log_in_with("anna", "anna-secret")?;
    let boris = fixture.log_in_with("boris", "boris-secret")?;
    let clara = fixture.log_in_with("clara", "clara-secret")?;

    let second = CallParticipant::new(&it.ports, 1_500, CallAnswerPolicy::Reject(603))?;
    let first_call = it.customer.phone.call(it.sip(), "5010", "+493012345");
    let second_call = second.phone.call(it.sip(), "5011", "+493067890");
    keep_talking(&it.anna, &it.anna.wait_for_new_call(0)?.id)?;
    keep_talking(&it.customer, &first_call)?;
    keep_talking(&second, &second_call)?;
    let (call, other_call) = (call_of(&it, "anna")?, call_of(&it, "clara")?);

    let shown = follow(&petra, &call, "to my card [redacted]", 1)?;
    ensure!(shown["state"] == "live" && shown["categories"] == json!(["churn"]), "{shown}");
    ensure!(count(&follow(&api, &other_call, "parcel", 1)?, "refund") == 0);
    ensure!(stranger.get(&format!("/calls/{call}/live-transcript"))?["state"] == "off");
    let alerts = it.cluster.query_until(&["alert", "list"], |it| it[0]["metric"] == "category")?;
    ensure!(
        alerts[0]["agent"] == "anna"
            && alerts[0]["category_match"]["call"] == call
            && alerts[1].is_null(),
        "{alerts}"
    );
    let replies = api.get(&format!("/suggested-replies?call_id={call}"))?;
    ensure!(
        replies["replies"][0]["link"] == "https://example.com/refunds"
            && replies["replies"][1].is_null(),
        "{replies}"
    );

    it.cluster.kill("w1")?;
    it.cluster.restart("w1")?;
    let transferred =
        it.cluster.query(&["--tenant", "main", "call", "transfer", &call, "anna", "queue:back"]);
    transferred.context("the transfer failed")?;
    keep_talking(&it.boris, &it.boris.wait_for_new_call(0)?.id)?;
    let shown = follow(&petra, &call, "take over", 1)?;
    ensure!(count(&shown, "check that") > 0 && shown["has_gaps"] == false, "{shown}");
    ensure!(
        count(&it.cluster.query(&["--tenant", "main", "transcript", "live", &call])?, "take over")
            > 0
    );

    let former = anna.get(&format!("/calls/{call}/live-transcript"))?;
    ensure!(count(&former, "check that") > 0 && count(&former, "take over") == 0, "{former}");

    // The second customer has never paused, so a lost or doubled turn would show in the intervals.
    let shown = follow(&api, &other_call, "parcel", 4)?;
    let offsets: Vec<_> = shown["segments"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|it| it["offset_ms"].as_u64())
        .collect();
    ensure!(
        offsets.windows(2).all(|pair| (2_000..4_500).contains(&(pair[1] - pair[0]))),
        "{offsets:?}"
    );

    let handover = petra.post("/summaries", &json!({ "call_id": call, "is_handover": true }))?;
    ensure!(handover["summary"]["reason"]["text"] == "Wants a <b>refund</b>.", "{handover}");
    ensure!(petra.request("POST /api/v1/summaries", &json!({ "call_id": call }))?.0 == 403);
    ensure!(!json!(models.chat_requests()).to_string().contains("4111"));

    it.customer.phone.hang_up(&first_call);
    wait_for("the final transcript replaces the live one", || {
        api.get(&format!("/calls/{call}/live-transcript"))
            .ok()
            .filter(|it| it["state"] == "complete")
    })?;
    let suggested = boris.post("/summaries", &json!({ "call_id": call }))?;
    let review =
        format!("PUT /api/v1/summaries/{}", suggested["summary"]["id"].as_str().unwrap_or("none"));
    let confirmed = boris
        .request(&review, &json!({ "outcome": "The security code is", "follow_up": "737" }))?
        .1;
    ensure!(confirmed["follow_up"]["text"] == "[redacted]", "{suggested} {confirmed}");
    for (reader, is_shown) in [(&boris, true), (&petra, true), (&anna, false)] {
        let listed = reader.get(&format!("/summaries?call_id={call}"))?;
        ensure!(listed["summaries"][0].is_object() == is_shown, "{listed}");
    }

    let erased = it.cluster.cordctl(&["--tenant", "main", "forget", "+493012345", "--yes"])?;
    ensure!(
        erased.status.success()
            && api.get(&format!("/calls/{call}/live-transcript"))?["state"] == "off"
    );

    // A fragment is not summarised.
    models.reply_with(|_| SttReply::Status(500));
    wait_for("the transcript is delayed", || {
        let path = format!("/calls/{other_call}/live-transcript");
        api.get(&path).ok().filter(|it| it["state"] == "delayed")
    })?;
    second.phone.hang_up(&second_call);
    let refused = clara.post("/summaries", &json!({ "call_id": other_call }))?;
    ensure!(refused["summary"].is_null() && refused["problem"].to_string().contains("transcribed"));
    Ok(())
}

#[test]
fn conversation_gets_suggestions_from_redacted_text_and_its_agent_confirms_them()
-> anyhow::Result<()> {
    let (models, options) = start_models("")?;
    let fixture = ConversationFixture::start(options, &format!("{SETTINGS}{TEXT_CONFIG}"))?;
    let (api, anna, boris) = (&fixture.api, fixture.log_in("anna")?, fixture.log_in("boris")?);
    let id = api.post_message("app", "kim", "m1", SENTENCES[0].1)?;
    anna.accept(&id)?;
    let replies = anna.get(&format!("/suggested-replies?conversation_id={id}"))?;
    ensure!(replies["replies"][0]["name"] == "refunds", "{replies}");
    let reply = "I am sorry to hear that, and I will look into it for you at once. \
                 House 529, as it was last time. What is the security code?";
    anna.reply(&id, "r1", reply)?;
    api.post_message("app", "kim", "m2", "737")?;
    api.wait_until(&id, "the answer arrives", |it| it["messages"][2].is_object())?;
    anna.act(&id, "close", &json!({}))?;

    // Without the model, the agent still gets the disposition, and learns what is missing.
    let source = json!({ "conversation_id": id });
    models.reply_to_chat(SttReply::Status(401));
    let partial = anna.post("/summaries", &source)?;
    ensure!(
        partial["summary"]["suggested_disposition"] == "Refund"
            && partial["problem"].to_string().contains("401"),
        "{partial}"
    );
    models.reply_to_chat(summary_reply());
    let summary = anna.post("/summaries", &source)?["summary"].clone();
    ensure!(
        summary["reason"]["citations"] == json!([1]) && summary["outcome"].is_null(),
        "{summary}"
    );
    ensure!(summary["follow_up"]["text"] == "The PIN is [redacted].", "{summary}");
    ensure!(
        anna.post("/summaries", &source)?["summary"] == summary
            && summary["suggested_disposition"] == "Refund"
    );
    let prompts = models.chat_requests();
    ensure!(prompts.len() == 2 && prompts[1]["tools"].is_null(), "{prompts:?}");
    ensure!(
        !["4111", "737"].iter().any(|secret| prompts[1].to_string().contains(secret)),
        "{}",
        prompts[1]
    );

    let narrow = fixture.token("narrow", &["--role", "admin", "--scope", "transcripts"])?;
    for path in ["summaries", "suggested-replies"] {
        let request = format!("GET /api/v1/{path}?conversation_id={id}");
        ensure!(narrow.request(&request, &Value::Null)?.0 == 403, "{path}");
    }

    let list = format!("/summaries?conversation_id={id}");
    let review = format!(
        "PUT /api/v1/summaries/{}",
        summary["id"].as_str().context("the summary has no ID")?
    );
    ensure!(api.get(&list)?["summaries"] == json!([]));
    ensure!(
        boris.request(&review, &json!({ "reason": "Mine" }))?.0 == 404
            && boris.request("POST /api/v1/summaries", &source)?.0 == 403
    );
    ensure!(anna.request(&review, &json!({ "reason": "x".repeat(501) }))?.0 == 400);
    ensure!(
        anna.request(
            &review,
            &json!({ "reason": "Wants a refund.", "outcome": "Paid 250 euros to card 4111 1111 1111 1111." })
        )?
        .1["state"]
            == "edited"
    );
    anna.act(&id, "disposition", &json!({ "disposition": "Refund" }))?;
    anna.act(&id, "end-wrap-up", &json!({}))?;
    let outcome = &api.get(&list)?["summaries"][0]["outcome"];
    ensure!(outcome["text"] == "Paid 250 euros to card [redacted].", "{outcome}");
    let expected = json!([{ "queue": "chat", "summaries": 1, "accepted": 0, "edited": 1, "dismissed": 0, "dispositions": 1, "dispositions_chosen": 1 }]);
    wait_for("the report counts both", || {
        api.get("/reports/suggestions").ok().filter(|it| it["rows"] == expected)
    })
    .with_context(|| format!("{:?}", api.get("/reports/suggestions")))?;

    fixture.cluster.query(&["forget", "--customer-id", "kim", "--yes"])?;
    ensure!(api.get("/reports/suggestions")?["rows"] == json!([]));
    Ok(())
}

/// A model of this size shows that the protocol works, and nothing about the quality of summaries.
#[test]
#[ignore = "downloads llama.cpp and a language model"]
fn llama_cpp_writes_a_summary_that_cites_its_turns() -> anyhow::Result<()> {
    let ports = ReservedPortRange::reserve()?;
    let port = ports.next_port()?;
    let mut server = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/llama/server.sh"));
    server.args(["--host", "127.0.0.1", "--api-key", "llama-key", "--port", &port.to_string()]);
    let _server = LlamaServer(server.spawn()?);
    wait_with_timeout("the model is loaded", Duration::from_secs(600), || {
        let (head, _) =
            http_client::send(([127, 0, 0, 1], port).into(), "GET /health", "", "").ok()?;
        head.contains(" 200 ").then_some(())
    })?;

    let key = tempfile::NamedTempFile::new()?;
    std::fs::write(&key, "llama-key\n")?;
    let (models, mut options) = start_models("")?;
    options.node_flags = vec![
        format!("--stt-embeddings-url={}", models.embeddings_url()),
        format!("--llm-url=http://127.0.0.1:{}", port),
        format!("--llm-key-file={}", key.path().display()),
    ];
    let fixture = ConversationFixture::start(options, &format!("{SETTINGS}{TEXT_CONFIG}"))?;
    let anna = fixture.log_in("anna")?;
    let id = fixture.api.post_message(
        "app",
        "kim",
        "m1",
        "My lamp arrived broken. Can you replace it?",
    )?;
    anna.accept(&id)?;
    anna.reply(&id, "r1", "I am sorry. I will send you a new lamp tomorrow.")?;
    anna.act(&id, "close", &json!({}))?;

    // Without vector instructions, the model writes about six tokens a second.
    let headers = format!("{}\r\nContent-Type: application/json", anna.credentials);
    let source = json!({ "conversation_id": id }).to_string();
    let (_, body) = http_client::send_with_timeout(
        anna.desk,
        "POST /api/v1/summaries",
        &headers,
        &source,
        Duration::from_secs(120),
    )?;
    let suggested: Value = serde_json::from_slice(&body)?;
    eprintln!("{suggested}");
    let summary = &suggested["summary"];
    let citations =
        ["reason", "outcome", "follow_up"].map(|it| summary[it]["citations"].as_array());
    let citations = Vec::from_iter(citations.into_iter().flatten().flatten());
    ensure!(summary["state"] == "suggested" && !citations.is_empty(), "{suggested}");
    ensure!(citations.iter().all(|it| **it == 1 || **it == 2), "{suggested}");
    Ok(())
}

/// Stops the server on drop.
struct LlamaServer(Child);

impl Drop for LlamaServer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
