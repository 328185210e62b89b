//! Tests matching by meaning with the menu of its guide, in a real call, `cordctl flow try`,
//! `cordctl flow test` and the IVR editor's test call. A toy model provides the embeddings.

use std::{fs, net::SocketAddr};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::speech_fixture::{TonePrompt, start_cluster, synthesise},
    http_client,
    phones::test_caller::TestCaller,
    processes::{cli_runner::combined_output, dev_cluster::DevCluster},
    servers::stt_server::{SttReply, SttServer},
};

const GUIDE: &str = include_str!("../../../../docs/guides/ivr/speech-intents.md");
const QUESTION_HZ: u32 = 700;
const YES_OR_NO_HZ: u32 = 1_100;
const BILLING_HZ: u32 = 1_500;
/// No phrase of the menu has any of these words.
const REQUEST: &str = "You took too much money";

/// Has one dimension for each subject, and one for all other texts.
fn toy_embedding(text: &str) -> Vec<f32> {
    let subjects = [
        &["bill", "charge", "invoice", "pay", "money"][..],
        &["internet", "router", "connect", "wi-fi", "technical"],
        &["cancel", "close", "leav", "end my", "switching"],
        &["open", "new customer"],
    ];
    let text = text.to_lowercase();
    let has = |words: &[&str]| f32::from(words.iter().any(|word| text.contains(word)));
    subjects.into_iter().map(has).chain([0.1]).collect()
}

#[test]
fn calls_and_test_commands_share_the_matcher() -> anyhow::Result<()> {
    let engine = SttServer::start()?;
    engine.embed_with(Some(toy_embedding));
    let prompts = [
        ("how-can-we-help", QUESTION_HZ, 30_000),
        ("did-you-mean", 2_700, 300),
        ("say-yes-or-no", YES_OR_NO_HZ, 30_000),
        ("billing-music", BILLING_HZ, 1_000),
    ];
    let prompts = prompts.map(|(name, hz, ms)| TonePrompt { name: name.to_owned(), hz, ms });
    let flow = guide_block("yaml")?.split("---\n").last().unwrap_or_default();
    let documents = format!(
        "{flow}--- {{ kind: Queue, name: billing, music: billing-music }}\n\
         --- {{ kind: Queue, name: support }}\n\
         --- {{ kind: Number, name: '5000', route: {{ flow: front-door }} }}\n"
    );
    let flags = vec![format!("--stt-embeddings-url={}", engine.embeddings_url())];
    let mut cluster = start_cluster(&engine, flags, 1, &prompts, &documents)?;
    let sentences = cluster.dir().join("sentences.csv");
    fs::write(&sentences, format!("{}Do you sell phones?,sales\n", guide_block("csv")?))?;
    let sentences = sentences.to_string_lossy();
    let flow_test = ["flow", "test", "front-door", &sentences];
    let created =
        cluster.query(&["--tenant", "main", "token", "create", "editor", "--role", "operator"])?;
    let (desk, token) = (cluster.desk()?, created["token"].as_str().unwrap_or_default());

    let report = cluster.query(&flow_test)?;
    ensure!(report["meaning"] == "used" && report["accuracy"] == 1.0, "{report:#}");
    ensure!(report["unknown_intents"] == json!(["sales"]), "{report:#}");
    let strict = cluster.cordctl(&[&flow_test[..], &["--min-accuracy", "50"]].concat())?;
    ensure!(strict.status.code() == Some(1), "an unknown intent must fail a CI job");
    let explanation = &report["results"][0]["explanation"];
    ensure!(report["results"][0]["text"] == REQUEST && explanation["reason"] == "high-score");

    let trace = cluster.query(&["flow", "try", "front-door", "--say", REQUEST])?;
    ensure!(trace[1]["explanation"] == *explanation, "{trace:#}");
    ensure!(trace[2]["what"] == "in queue billing", "{trace:#}");
    let inputs = json!([{ "say": "I do not want to leave" }, { "say": format!("No. {REQUEST}") }]);
    let reply = editor_test_call(desk, token, &inputs)?;
    let last = reply["events"].as_array().and_then(|events| events.last());
    ensure!(last.is_some_and(|event| event["detail"] == "billing"), "{reply:#}");

    declined_offer_is_corrected_and_reported(&cluster, &engine)?;

    engine.embed_with(None);
    let failed = cluster.cordctl(&flow_test)?;
    let message = combined_output(&failed);
    ensure!(failed.status.code() == Some(1) && message.contains("answered 500"), "{message}");
    let trace =
        combined_output(&cluster.cordctl(&["flow", "try", "front-door", "--say", REQUEST])?);
    ensure!(trace.contains("meaning was not available") && trace.contains("no-match"), "{trace}");
    let reply = editor_test_call(desk, token, &json!([{ "say": REQUEST }]))?;
    ensure!(reply.to_string().contains("answered 500"), "{reply:#}");
    Ok(())
}

fn declined_offer_is_corrected_and_reported(
    cluster: &DevCluster,
    engine: &SttServer,
) -> anyhow::Result<()> {
    let (caller, speech) = (TestCaller::open(&cluster.ports)?, synthesise("Hello")?);
    let says = |text: &str| {
        engine.reply(SttReply::text(text));
        caller.rtp.say(&speech);
    };
    let (call, _) = caller.call(cluster.sip(1), "5000")?;
    caller.wait_for_tone("the question", QUESTION_HZ.into())?;
    says("I do not want to leave");
    caller.wait_for_tone("the request for yes or no", YES_OR_NO_HZ.into())?;
    says(&format!("No. {REQUEST}"));
    caller.wait_for_tone("the billing queue", BILLING_HZ.into())?;
    caller.phone.hang_up(&call);

    let row = wait_for("the report of unmatched speech", || {
        cluster.query(&["transcript", "unmatched", "--from=-1h"]).ok()?.get(0).cloned()
    })?;
    let found = ["flow", "step", "text", "declined_intent"].map(|field| &row[field]);
    ensure!(json!(found) == json!(["front-door", 1, "I do not want to leave", "cancel"]), "{row}");
    Ok(())
}

/// Runs the IVR editor's test call.
fn editor_test_call(desk: SocketAddr, token: &str, inputs: &Value) -> anyhow::Result<Value> {
    let headers = format!("Authorization: Bearer {token}\r\nContent-Type: application/json");
    let body = json!({ "flow": "front-door", "inputs": inputs }).to_string();
    let (head, reply) = http_client::send(desk, "POST /api/Flows/TestFlow", &headers, &body)?;
    ensure!(head.contains(" 200 "), "{head} {}", String::from_utf8_lossy(&reply));
    Ok(serde_json::from_slice(&reply)?)
}

fn guide_block(language: &str) -> anyhow::Result<&'static str> {
    let rest = GUIDE.split_once(&format!("```{language}\n")).map(|(_, rest)| rest);
    rest.and_then(|rest| rest.split("```").next()).context("the guide lacks its example")
}
