//! Tests emergency switches, tables for managers, sentences, and voicemail as work.

use std::{fs, time::Duration};

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::hold_for,
    fixtures::conversation_fixture::ConversationFixture,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    processes::dev_cluster::DevClusterOptions,
};

const SENTENCE_HZ: u32 = 700;
const BEEP_HZ: f64 = 1_000.0;

const CONFIG: &str = "
--- { kind: Centre, name: main, country: DE }
--- { kind: Switch, name: evacuation }
--- { kind: Schedule, name: office, hours: mon-sun 00:00-24:00 }
--- { kind: Table, name: branches, rows: { '5002': { city: Berlin } } }
--- { kind: Queue, name: support, schedule: office, callback: true, voicemail_inbox: messages }
--- { kind: Queue, name: return-calls, channel: email }
--- { kind: Inbox, name: messages, type: voicemail, route: { queue: return-calls } }
--- { kind: Agent, name: anna, password: a-secret, queues: [return-calls], start: ready }
--- { kind: Number, name: '5002', route: { flow: front } }
---
kind: Flow
name: front
steps:
  - when: { switch: evacuation }
    jump: evacuated
  - { when: { closed: office }, hang-up: closed }
  - queue: support
  - label: evacuated
    set: { data: { city: { expr: 'tables.branches[number].city' } } }
  - say: { text: 'Our office in {city} is closed.' }
    otherwise: hang-up
  - voicemail: { queue: support }
";

#[test]
fn switch_sends_a_caller_to_a_sentence_and_a_voicemail_that_an_agent_is_offered()
-> anyhow::Result<()> {
    // The engine is slower than a caller's name may be, and speaks only the expected sentence.
    let folder = tempfile::tempdir()?;
    let [sound, engine, table] =
        ["sound.wav", "engine.sh", "table.csv"].map(|it| folder.path().join(it));
    test_tones::write_wav(&sound, SENTENCE_HZ, 2_000)?;
    fs::write(&engine, format!("grep -q 'in Köln is' && sleep 2 && cat {}", sound.display()))?;
    let node_flags = vec![format!("--tts-command=sh {}", engine.display())];
    let options = DevClusterOptions { gateways: 1, node_flags, ..DevClusterOptions::one_node("") };
    let fixture = ConversationFixture::start(options, CONFIG)?;
    let (cluster, api) = (&fixture.cluster, &fixture.api);

    let manager = fixture.token("manager", &["--role", "operator", "--scope", "tables"])?;
    ensure!(manager.post("/switches/evacuation/on", &json!({}))?["on"] == true);
    ensure!(
        manager.get("/config/tables/branches").is_ok()
            && manager.get("/config/flows/front").is_err()
    );
    cluster.apply(CONFIG)?;
    ensure!(
        cluster.query(&["switch", "list"])?[0]["on"] == true,
        "applying a switch must not turn it off"
    );

    let caller = TestCaller::open(&cluster.ports)?;
    let (call, _) = caller.call(cluster.sip(1), "5002")?;
    caller.phone.wait(&call, "the failed sentence hangs up", |it| {
        matches!(it.state, TestCallState::Ended(_))
    })?;

    fs::write(&table, b"Number;city\r\n5002;K\xf6ln\r\n")?;
    cluster.query(&["table", "import", "branches", &table.to_string_lossy()])?;
    let (call, media) = caller.call(cluster.sip(1), "5002")?;
    caller.wait_for_tone("the sentence", SENTENCE_HZ.into())?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(500, 8_000.0, G711Law::Mu));
    let is_up = || caller.phone.get_call(&call).is_some_and(|it| it.state == TestCallState::Up);
    hold_for("the caller speaks", Duration::from_secs(3), is_up)?;
    caller.phone.hang_up(&call);

    let work = api.wait_for_open_conversation()?;
    api.accept(&work)?;
    let conversation = api.conversation(&work)?;
    let size = conversation["messages"][0]["attachments"][0]["size"].as_u64();
    ensure!(
        size > Some(16_000) && conversation["customer"]["phone"].is_string(),
        "{conversation:#}"
    );
    ensure!(
        api.reply(&work, "1", "Hello")
            .is_err_and(|it| it.to_string().contains("call the customer"))
    );
    cluster.query_until(&["voicemail", "list"], |it| it[0]["state"] == "done")?;

    cluster.query(&["switch", "off", "evacuation"])?;
    cluster.query(&["schedule", "close", "office", "--until", "+1h"])?;
    let trace = cluster.query(&["flow", "try", "5002"])?;
    ensure!(
        trace[0]["what"] == "closed",
        "the simulation must respect a manual closure: {trace:#}"
    );
    let test = api.rpc("Flows/TestFlow", &json!({ "flow": "front" }))?;
    ensure!(test["events"][0]["prompts"] == json!(["closed"]), "so must the editor: {test:#}");

    let callback =
        cluster.query(&["call", "place", "+4930555124", "--queue", "support", "--at", "+2h"])?;
    ensure!(
        callback["state"] == "waiting" && api.get("/queues/support")?["callbacks"] == 1,
        "{callback:#}"
    );
    let explained =
        cluster.query(&["call", "explain", callback["call"].as_str().unwrap_or_default()])?;
    ensure!(
        explained["waiting_reason"] == "the callback to +4930555124 is due in 120 min",
        "{explained:#}"
    );

    let id = callback["call"].as_str().unwrap_or_default();
    ensure!(api.request(&format!("DELETE /api/v1/calls/{id}/callback"), &Value::Null)?.0 == 200);
    let ended = api.get(&format!("/calls/{id}"))?;
    ensure!(ended["record"]["waited_ms"] == 0, "its wait has not begun: {ended:#}");
    Ok(())
}
