//! Tests what a CRM does through the REST API: click to call, callbacks and call data.

use std::{fs, net::SocketAddr, sync::Arc, thread, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::{hold_for, wait_for},
    fixtures::call_fixture::{CallFixture, CallParticipant},
    http_client,
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState, TestPhoneCall},
    port_reservation::ReservedPortRange,
    processes::{
        dev_cluster::{DevClusterOptions, binary},
        doc_command_runner::{DocCommandShell, read_page, steps},
    },
    servers::webhook_receivers::ManualEndpoint,
};

/// `CARRIER` and `DORA` stand for the ports of the phones.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, number: '+4930555000', emergency: ['112'], recording: { outbound: always } }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Queue, name: returns, callback: true, wrap_up_seconds: 0 }
--- { kind: Team, name: north }
--- { kind: Agent, name: dora, login_name: d.roth@example.com, password: dora-secret, contact: 'sip:dora@127.0.0.1:DORA', queues: [returns], start: ready, calls_out: ['+49'], number: '+4930555001' }
--- { kind: Agent, name: emil, login_name: e.lang@example.com, contact: 'sip:emil@127.0.0.1:DORA', start: ready, calls_out: ['+49'] }
--- { kind: Agent, name: nora, password: nora-secret, role: supervisor, leads: [north] }
";
const CUSTOMER: &str = "+4930555123";

/// A contact centre whose agent Dora, and whose customers, answer only when the test says so.
struct Centre {
    fixture: CallFixture,
    crm: ApiClient,
    dora: CallParticipant,
    carrier: CallParticipant,
}

impl Centre {
    fn start(options: impl FnOnce(&str) -> DevClusterOptions) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let dora = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Ring)?;
        let carrier = CallParticipant::new(&ports, 1_500, CallAnswerPolicy::Ring)?;
        let config = CONFIG
            .replace("CARRIER", &carrier.port().to_string())
            .replace("DORA", &dora.port().to_string());
        let mut fixture = CallFixture::start_with_options(ports, options(&config))?;

        let created = fixture.cluster.query(&["token", "create", "crm", "--role", "supervisor"])?;
        let credentials = format!("Authorization: Bearer {}", text(&created["token"])?);
        let crm = ApiClient { desk: fixture.cluster.desk()?, credentials };
        Ok(Self { fixture, crm, dora, carrier })
    }

    fn check_two_way_audio(&self, agent_leg: &str, customer_leg: &str) -> anyhow::Result<()> {
        self.dora.rtp.clear();
        self.carrier.rtp.clear();
        self.dora.send_tone(agent_leg)?;
        self.carrier.send_tone(customer_leg)?;
        self.dora.wait_to_hear(&[&self.carrier], &[])?;
        self.carrier.wait_to_hear(&[&self.dora], &[])
    }

    /// Kills the gateway of a call, waits for the failover, and starts that gateway again.
    fn kill_gateway_of(&mut self, call: &str) -> anyhow::Result<()> {
        let shown = self.fixture.call_command(&["show", call])?;
        let (cluster, gateway) = (&mut self.fixture.cluster, text(&shown["gateway"])?);
        cluster.kill(gateway)?;
        cluster.query_until(&["call", "show", call], |it| it["gateway"] != gateway)?;
        cluster.restart(gateway)?;
        cluster.query_until(&["status"], |status| status["gateways_up"] == 2).map(drop)
    }
}

struct ApiClient {
    desk: SocketAddr,
    /// The header lines that authenticate the client.
    credentials: String,
}

impl ApiClient {
    fn log_in(desk: SocketAddr, name: &str) -> anyhow::Result<Self> {
        let login = json!({ "name": name, "password": format!("{name}-secret") }).to_string();
        let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        let cookie = cookie.with_context(|| format!("{name} cannot log in: {body}"))?;
        Ok(Self { desk, credentials: format!("Cookie: {cookie}\r\nOrigin: http://{desk}") })
    }

    /// Sends a request such as `POST /calls`, and returns the status and the JSON.
    fn send(&self, line: &str, headers: &str, body: &Value) -> anyhow::Result<(u16, Value)> {
        let line = line.replacen(" /", " /api/v1/", 1);
        let headers = format!("{headers}Content-Type: application/json\r\n{}", self.credentials);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let (head, body) = http_client::send(self.desk, &line, &headers, &body)?;
        let status = head.split(' ').nth(1).context("the response has no status")?.parse()?;
        Ok((status, serde_json::from_slice(&body)?))
    }

    fn expect(&self, status: u16, line: &str, body: &Value) -> anyhow::Result<Value> {
        let (actual, reply) = self.send(line, "", body)?;
        ensure!(actual == status, "{line} {body}: status {actual}: {reply}");
        Ok(reply)
    }

    fn place(&self, request: &Value) -> anyhow::Result<String> {
        text(&self.expect(200, "POST /calls", request)?["call_id"]).map(str::to_owned)
    }

    /// Repeats a click to call with the same idempotency key until it succeeds, as a CRM does.
    fn place_with_retries(&self, agent: &str, to: &str) -> anyhow::Result<Value> {
        let (header, request) =
            (format!("Idempotency-Key: click-{agent}\r\n"), json!({ "agent": agent, "to": to }));
        wait_for("the click to call is accepted", || {
            let (status, reply) = self.send("POST /calls", &header, &request).ok()?;
            (status == 200).then(|| reply["call_id"].clone())
        })
    }

    fn wait(&self, line: &str, is_done: impl Fn(&Value) -> bool) -> anyhow::Result<Value> {
        wait_for(line, || self.expect(200, line, &Value::Null).ok().filter(&is_done))
    }
}

fn text(value: &Value) -> anyhow::Result<&str> {
    value.as_str().with_context(|| format!("{value} is not a string"))
}

/// Waits until the phone's `order`th call rings.
fn ringing(participant: &CallParticipant, order: u64) -> anyhow::Result<TestPhoneCall> {
    let rings = |call: &TestPhoneCall| call.order == order && call.state == TestCallState::Ringing;
    participant.phone.wait_any("the phone rings", rings)
}

#[test]
fn click_to_call_carries_its_data_to_colleagues_webhooks_and_the_history() -> anyhow::Result<()> {
    let endpoint = ManualEndpoint::open()?;
    let webhook = format!(
        "--- {{ kind: Webhook, name: crm, url: '{}', secret: key,
                events: [call.offered, call.ringing, call.answered, call.ended] }}\n",
        endpoint.url
    );
    let centre =
        Centre::start(|config| DevClusterOptions::one_node(&format!("{config}{webhook}")))?;
    let Centre { fixture, crm, dora, carrier } = &centre;
    let key = fixture.cluster.dir().join("key");
    fs::write(&key, "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu")?;
    fixture.cluster.query(&["secret", "set", "key", "--from-file", &key.to_string_lossy()])?;
    check_refusals(crm)?;

    // The CRM knows Dora by her e-mail address, but events have her name.
    let found = crm.expect(200, "GET /agents/d.roth%40example.com", &Value::Null)?;
    ensure!(found["name"] == "dora", "{found}");

    // Dora's phone shows the customer, who is not called until she has answered and hears ringback.
    let lead = json!({ "leadId": "4711" });
    let (login_name, number) = ("D.Roth@example.com", "+49 (0)30 555-123");
    let call = crm.place(&json!({ "agent": login_name, "to": number, "variables": lead }))?;
    let agent_leg = ringing(dora, 1)?;
    ensure!(agent_leg.remote_user == CUSTOMER, "{}", agent_leg.text);
    let busy = crm.expect(409, "POST /calls", &json!({ "agent": "dora", "to": CUSTOMER }))?;
    ensure!(text(&busy["message"])?.contains("busy") && carrier.phone.calls().is_empty(), "{busy}");
    dora.phone.answer(&agent_leg.id);
    let customer_leg = ringing(carrier, 1)?;
    ensure!(customer_leg.remote_user == "+4930555001", "{}", customer_leg.text);
    dora.wait_for_music(&[])?;
    carrier.phone.answer(&customer_leg.id);
    centre.check_two_way_audio(&agent_leg.id, &customer_leg.id)?;
    let path = format!("/calls/{call}");
    crm.wait(&format!("GET {path}"), |shown| shown["recording_state"] == "recording")?;

    // Boris is only consulted, but gets the new ticket number and is found in the history.
    let patch = json!({ "variables": { "ticket_id": "T-9", "leadId": null } });
    crm.expect(200, &format!("PATCH {path}"), &patch)?;
    fixture.call_command(&["consult", &call, "dora", "agent:boris"])?;
    fixture.cluster.wait_for_agent("boris", "consulting")?;
    carrier.phone.hang_up(&customer_leg.id);
    dora.wait_for_hangup(&agent_leg.id)?;
    crm.expect(409, &format!("PATCH {path}"), &patch)?;

    let ticket = json!({ "ticket_id": "T-9" });
    for (event_type, agent, variables) in [
        ("call.offered", "dora", &lead),
        ("call.ringing", "dora", &lead),
        ("call.answered", "dora", &lead),
        ("call.ringing", "boris", &ticket),
        ("call.answered", "boris", &ticket),
        ("call.ended", "dora", &ticket),
    ] {
        let (_, event) = endpoint.next_request()?.respond(204);
        let data = &event["data"];
        ensure!(event["type"] == event_type && data["agent"] == agent, "{event_type}: {event}");
        ensure!(data["variables"] == *variables && data["direction"] == "outbound", "{event}");
    }
    crm.wait("GET /contacts?agent=boris", |found| found["contacts"][0]["call_id"] == call)?;
    let contact = crm.expect(200, &format!("GET /contacts/{call}"), &Value::Null)?;
    ensure!(contact["variables"] == ticket && contact["number"] == CUSTOMER, "{contact}");
    let explained = fixture.cluster.cordctl(&["call", "explain", &call])?;
    let explained = String::from_utf8(explained.stdout)?;
    ensure!(
        explained.contains("placed by dora, requested through the API by token:crm"),
        "{explained}"
    );

    // A callback dials the customer first, and then rings the agent.
    let callback =
        crm.place(&json!({ "queue": "returns", "to": "030 555124", "variables": lead }))?;
    let customer_leg = ringing(carrier, 2)?;
    ensure!(customer_leg.local_user == "+4930555124", "{}", customer_leg.text);
    ensure!(customer_leg.remote_user == "+4930555000", "{}", customer_leg.text);
    carrier.phone.answer(&customer_leg.id);
    let agent_leg = ringing(dora, 2)?;
    dora.phone.answer(&agent_leg.id);
    centre.check_two_way_audio(&agent_leg.id, &customer_leg.id)?;
    carrier.phone.hang_up(&customer_leg.id);
    let contact = crm.wait(&format!("GET /contacts/{callback}"), |_| true)?;
    ensure!(contact["result"] == "callback-answered" && contact["variables"] == lead, "{contact}");
    Ok(())
}

fn check_refusals(crm: &ApiClient) -> anyhow::Result<()> {
    for (status, request, cause) in [
        (400, json!({ "to": CUSTOMER }), "either agent"),
        (400, json!({ "agent": "dora", "queue": "returns", "to": CUSTOMER }), "either agent"),
        (400, json!({ "agent": "dora", "to": "n/a" }), "not a phone number"),
        (400, json!({ "agent": "dora", "to": "112" }), "emergency number"),
        (400, json!({ "agent": "dora", "to": CUSTOMER, "variables": { "a b": "1" } }), "name"),
        (404, json!({ "agent": "nobody", "to": CUSTOMER }), "nobody"),
        (409, json!({ "agent": "dora", "to": "+44 20 7946 0123" }), "calls_out"),
        (409, json!({ "agent": "nora", "to": CUSTOMER }), "logged out"),
        (409, json!({ "queue": "support", "to": CUSTOMER }), "callbacks are not enabled"),
    ] {
        let refusal = crm.expect(status, "POST /calls", &request)?;
        ensure!(text(&refusal["message"])?.contains(cause), "{request}: {refusal}");
    }

    // Neither an agent nor the supervisor of another team can use Emil's phone or Dora's queue.
    for name in ["dora", "nora"] {
        let user = ApiClient::log_in(crm.desk, name)?;
        for emil in ["emil", "e.lang@example.com"] {
            user.expect(403, "POST /calls", &json!({ "agent": emil, "to": CUSTOMER }))?;
            user.expect(403, &format!("GET /agents/{emil}"), &Value::Null)?;
        }
        user.expect(403, "POST /calls", &json!({ "queue": "returns", "to": CUSTOMER }))?;
    }
    Ok(())
}

#[test]
fn click_to_call_that_is_retried_across_a_leader_failure_dials_once() -> anyhow::Result<()> {
    let mut centre = Centre::start(DevClusterOptions::with_config)?;
    let Centre { fixture, crm, dora: agents, carrier } = &mut centre;
    let crm = &*crm;
    carrier.phone.set_policy(CallAnswerPolicy::Answer);
    let clicks = [("dora", CUSTOMER), ("emil", "+4930555124")];

    // The leader has committed the first click, and dies while the second is on its way.
    let first = crm.place_with_retries(clicks[0].0, clicks[0].1)?;
    let leader = fixture.cluster.leader(1)?;
    fixture.cluster.pause(&leader)?;
    let second = thread::scope(|scope| {
        let click = scope.spawn(|| crm.place_with_retries(clicks[1].0, clicks[1].1));
        hold_for("the second click waits", Duration::from_millis(200), || !click.is_finished())?;
        fixture.cluster.kill(&leader)?;
        click.join().ok().context("the second click panicked")?
    })?;
    let check_retries = || -> anyhow::Result<()> {
        for ((agent, to), call) in clicks.iter().zip([&first, &second]) {
            ensure!(crm.place_with_retries(agent, to)? == *call, "{agent} has a second call");
        }
        Ok(())
    };
    check_retries()?;

    for order in [1, 2] {
        agents.phone.answer(&ringing(agents, order)?.id);
    }
    wait_for("both customers are connected", || {
        (carrier.phone.count(|call| call.state == TestCallState::Up) == 2).then_some(())
    })?;

    // The agents are free again, so only the key keeps a late retry from dialling.
    for call in carrier.phone.calls() {
        carrier.phone.hang_up(&call.id);
    }
    crm.wait("GET /calls", |list| list["calls"] == json!([]))?;
    check_retries()?;
    crm.wait("GET /calls", |list| list["calls"] == json!([]))?;
    let invites = [agents.phone.calls().len(), carrier.phone.calls().len()];
    ensure!(invites == [2, 2], "the agents and the customers received {invites:?} INVITEs");
    Ok(())
}

#[test]
fn click_to_call_survives_a_gateway_failover_in_each_phase() -> anyhow::Result<()> {
    let mut centre = Centre::start(|config| DevClusterOptions {
        gateways: 2,
        ..DevClusterOptions::one_node(config)
    })?;
    let call = centre.crm.place(&json!({ "agent": "dora", "to": CUSTOMER }))?;

    // The new gateway cancels a ringing phone's INVITE, and sends another.
    ringing(&centre.dora, 1)?;
    centre.kill_gateway_of(&call)?;
    let agent_leg = ringing(&centre.dora, 2)?.id;
    centre.dora.phone.answer(&agent_leg);

    ringing(&centre.carrier, 1)?;
    centre.kill_gateway_of(&call)?;
    let customer_leg = ringing(&centre.carrier, 2)?.id;
    centre.carrier.phone.answer(&customer_leg);
    centre.crm.wait(&format!("GET /calls/{call}"), |shown| shown["state"] == "talking")?;

    let legs = [(&centre.dora, &agent_leg), (&centre.carrier, &customer_leg)];
    let media = legs.map(|(party, leg)| party.phone.get_call(leg).and_then(|it| it.media));
    centre.kill_gateway_of(&call)?;
    let legs = [(&centre.dora, &agent_leg), (&centre.carrier, &customer_leg)];
    for ((party, leg), before) in legs.into_iter().zip(media) {
        party.phone.wait(leg, "the audio has moved", |it| it.media != before)?;
    }
    centre.check_two_way_audio(&agent_leg, &customer_leg)?;

    centre.dora.phone.hang_up(&agent_leg);
    centre.carrier.wait_for_hangup(&customer_leg)?;
    for party in [&centre.dora, &centre.carrier] {
        let is_over = |call: &TestPhoneCall| matches!(call.state, TestCallState::Ended(_));
        wait_for("no phone rings any more", || (party.phone.count(is_over) == 2).then_some(()))?;
    }
    Ok(())
}

#[test]
fn examples_in_the_guides_work() -> anyhow::Result<()> {
    // Nothing answers at Anna's address, so her call keeps ringing.
    let mut pages = r#"```console
$ export HOME=$PWD no_proxy=127.0.0.1; unset XDG_CONFIG_HOME CORDCTL_CONFIG CORDCTL_DEV
$ echo '{ kind: Queue, name: support }' > centre.yaml
$ echo "--- { kind: Number, name: '5000', route: { queue: support } }" >> centre.yaml
$ echo "--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:5999', start: not-ready }" >> centre.yaml
$ cordboard dev --dir dev --nodes 1 --gateways 1 --config centre.yaml > dev.log 2>&1 &
$ grep -x ready dev.log
$ cordctl context set dev --dev dev; cordctl context use dev
$ TOKEN=$(cordctl token create crm --role admin)
$ DESK=http://$(jq -r '.[] | select(.role == "desk").web' dev/dev.json)
$ api() { curl -sS -H "Authorization: Bearer $TOKEN" "$DESK/api/v1/$1" "${@:2}"; }
```
"#
    .to_owned();
    pages += &read_page("guides/integrators/click-to-call.md")?;

    let binary = binary("cordboard")?;
    let mut shell =
        DocCommandShell::open(binary.parent().context("the binary has no parent")?, &[])?;
    steps(&pages)?.iter().try_for_each(|step| shell.run_step(step))
}
