//! Tests what agents save for themselves: their forwarding to a mobile, notes and script answers.

use std::{fs, net::SocketAddr, sync::Arc, thread};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::{CallFixture, CallParticipant},
    http_client,
    phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange,
    servers::webhook_receivers::ManualEndpoint,
};

const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, dispositions: [sold] }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Agent, name: dora, password: dora-secret, calls_out: ['+49'] }
--- { kind: Number, name: '5003', route: { agent: dora, queue: sales } }
";
const SCRIPT: &str = "{ kind: Queue, name: support, wrap_up_seconds: 0, script_fields: [
    { name: order, format: number }, { name: solved, format: yes-no }] }";
const MOBILE: &str = "+491715550123";

/// An agent's session at the desk server.
struct Session {
    desk: SocketAddr,
    cookie: String,
}

impl Session {
    fn log_in(desk: SocketAddr, name: &str) -> anyhow::Result<Self> {
        let login = json!({ "name": name, "password": format!("{name}-secret") }).to_string();
        let cookie = wait_for("the login succeeds", || {
            let (head, _) = http_client::post(desk, "/api/Desk/LogIn", "", &login).ok()?;
            let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: "))?;
            cookie.split(';').next().map(str::to_owned)
        })?;
        Ok(Self { desk, cookie })
    }

    fn expect(&self, status: u16, method: &str, request: &Value) -> anyhow::Result<Value> {
        let path = format!("/api/{method}");
        let (head, body) = http_client::post(self.desk, &path, &self.cookie, &request.to_string())?;
        ensure!(head.contains(&format!(" {status} ")), "{method} {request}: {head}\n{body}");
        Ok(serde_json::from_str(&body)?)
    }
}

#[test]
fn agent_forwards_only_own_calls_and_only_to_a_permitted_number() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let carrier = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
    let config = CONFIG.replace("CARRIER", &carrier.port().to_string());
    let mut fixture = CallFixture::start_on(ports, &config)?;
    let dora = Session::log_in(fixture.cluster.desk()?, "dora")?;
    let set = |status: u16, name: &str, number: &str| {
        let request = json!({ "name": name, "number": number });
        dora.expect(status, "Agents/SetMobileForwarding", &request)
    };

    for refused in ["+442079460123", "+499001234567", "112", "sip:dora@127.0.0.1", "anna"] {
        set(400, "dora", refused)?;
    }
    set(403, "anna", MOBILE)?;
    dora.expect(403, "Agents/GetMobileForwarding", &json!({ "name": "anna" }))?;
    let text = "{ kind: Forwarding, name: dora, agent: dora, mobile: '+442079460123' }";
    dora.expect(403, "Admin/Apply", &json!({ "files": [{ "name": "f.yaml", "text": text }] }))?;

    let versions = fixture.cluster.query(&["history"])?;
    set(200, "dora", "+491715550199")?;
    set(200, "dora", "")?;
    set(200, "dora", "+49 171 555-0123")?;
    ensure!(fixture.cluster.query(&["history"])? == versions, "a change has created a version");
    fixture.cluster.query_until(&["audit"], |log| {
        log.as_array().into_iter().flatten().any(|line| {
            let subject = line["subject"].as_str().unwrap_or_default();
            subject.ends_with("agent dora: forward calls to a mobile")
        })
    })?;
    let call = fixture.dial("5003");
    let forwarded = carrier.wait_for_new_call(0)?;
    ensure!(forwarded.text.starts_with(&format!("INVITE sip:{MOBILE}@")), "{}", forwarded.text);
    fixture.check_two_way_audio(&call, &carrier, &forwarded.id)?;
    fixture.hang_up(&call, &carrier, &forwarded.id)?;

    fixture.cluster.apply("{ kind: Agent, name: dora, password: dora-secret }")?;
    let shown = fixture.cluster.query(&["agent", "forward", "dora"])?;
    ensure!(shown["number"] == MOBILE && shown["is_permitted"] == false, "{shown}");
    Ok(())
}

#[test]
fn overlapping_notes_and_answers_reach_the_contact_and_the_webhook() -> anyhow::Result<()> {
    let endpoint = ManualEndpoint::open()?;
    let mut fixture = CallFixture::start(&format!(
        "--- {{ kind: Centre, name: main, dispositions: [sold] }}\n\
         --- {{ kind: Webhook, name: crm, url: '{}', secret: key, events: disposition.set }}\n",
        endpoint.url
    ))?;
    let key = fixture.cluster.dir().join("key");
    fs::write(&key, "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu")?;
    fixture.cluster.query(&["secret", "set", "key", "--from-file", &key.to_string_lossy()])?;
    fixture.cluster.apply(SCRIPT)?;
    let desk = fixture.cluster.desk()?;
    let (anna, boris) = (Session::log_in(desk, "anna")?, Session::log_in(desk, "boris")?);
    let (sip_call, _) = fixture.connect_to_anna()?;
    let call = fixture.call_id()?;
    let update = |session: &Session, status: u16, name: &str, mut request: Value| {
        (request["name"], request["call"]) = (json!(name), json!(call));
        session.expect(status, "Agents/UpdateDisposition", &request)
    };

    // Several tabs save different text over the same empty note at once.
    let words = ["alpha", "bravo", "charlie", "delta"];
    thread::scope(|scope| {
        let save =
            |word: &str| update(&anna, 200, "anna", json!({ "note": word, "base_note": "" }));
        let tabs = words.map(|word| scope.spawn(move || save(word)));
        tabs.into_iter().try_for_each(|tab| tab.join().ok().context("a tab panicked")?.map(drop))
    })?;
    update(&anna, 400, "anna", json!({ "answers": { "order": "many" } }))?;
    update(&boris, 403, "anna", json!({ "note": "not mine" }))?;
    let stored = update(&anna, 200, "anna", json!({ "answers": { "order": "4711" } }))?;
    let note = stored["note"].as_str().unwrap_or_default();
    ensure!(words.iter().all(|word| note.contains(word)), "{stored}");

    // Boris takes the call over, and finds Anna's answer.
    fixture.call_command(&["transfer", &call, "anna", "agent:boris"])?;
    let boris_call = fixture.boris.wait_for_new_call(0)?.id;
    fixture.cluster.wait_for_agent("boris", "talking")?;
    let request = json!({ "disposition": "sold", "answers": { "solved": "yes" } });
    let expected = json!({ "order": "4711", "solved": "yes" });
    let stored = update(&boris, 200, "boris", request)?;
    ensure!(stored["answers"] == expected, "{stored}");
    fixture.hang_up(&sip_call, &fixture.boris, &boris_call)?;

    let event = loop {
        let (_, event) = endpoint.next_request()?.respond(204);
        if event["data"]["disposition"] == "sold" {
            break event;
        }
    };
    ensure!(event["data"]["answers"] == expected, "{event}");
    let contact = fixture.cluster.query_until(&["contact", "get", &call], |contact| {
        contact["script_answers"][1].is_object()
    })?;
    let answers = &contact["script_answers"];
    ensure!(answers[0]["value"] == "4711" && answers[0]["agent"] == "anna", "{contact}");
    ensure!(answers[1]["value"] == "yes" && answers[1]["agent"] == "boris", "{contact}");
    Ok(())
}
