//! Sets up a webhook by REST as `docs/guides/integrators/webhooks.md` describes, and tests its `Authorization` header
//! and its queue filter.

use std::{fs, net::SocketAddr, path::Path, sync::Arc, thread};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::CallFixture,
    http_client,
    port_reservation::ReservedPortRange,
    processes::{
        dev_cluster::binary,
        doc_command_runner::{DocCommandShell, steps},
    },
    servers::webhook_receivers::{DocumentedReceiver, ManualEndpoint},
};

/// The header in the manual's example.
const HEADER: &str = "Bearer 4f9a27c1";

struct Client {
    desk: SocketAddr,
    token: String,
}

impl Client {
    /// Sends a request such as `GET /webhooks`, which must have this status, and returns the JSON.
    fn expect(&self, status: u16, request: &str, body: &Value) -> anyhow::Result<Value> {
        let headers =
            format!("Authorization: Bearer {}\r\nContent-Type: application/json", self.token);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let line = request.replacen(' ', " /api/v1", 1);
        let (head, reply) = http_client::send(self.desk, &line, &headers, &body)?;
        let reply: Value = serde_json::from_slice(&reply)?;
        ensure!(head.contains(&format!(" {status} ")), "{request}: {head} {reply}");
        Ok(reply)
    }

    fn move_webhook(&self, url: &str) -> anyhow::Result<()> {
        let events = ["call.answered", "call.ended", "disposition.set", "recording.ready"];
        let document = json!({ "url": url, "events": events, "queues": ["support"] });
        self.expect(200, "PUT /config/webhooks/crm", &document).map(drop)
    }

    fn send_test_event(&self, status: u16) -> anyhow::Result<Value> {
        self.expect(status, "POST /webhooks/crm/test", &json!({}))
    }
}

#[test]
fn webhook_is_set_up_by_rest_and_sends_its_header_only_to_its_host() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let centre =
        "--- { kind: Centre, name: main, dispositions: [sold], recording: { inbound: always } }\n";
    let mut it = CallFixture::start_on(Arc::clone(&ports), centre)?;
    let scopes = "webhooks,calls:read,recordings:read";
    let token = it.cluster.query(&["token", "create", "crm", "--role=admin", "--scope", scopes])?;
    let token = token["token"].as_str().context("there is no token")?.to_owned();
    let api = Client { desk: it.cluster.desk()?, token };

    let (endpoint, elsewhere) = (ManualEndpoint::open()?, ManualEndpoint::open()?);
    let key = follow_manual(&api, &endpoint)?;
    keep_header_from_other_hosts(&api, &endpoint, &elsewhere)?;

    // The receiver verifies the generated key with the reference library.
    let receiver = DocumentedReceiver::start(it.cluster.dir(), &key, ports.next_port()?)?;
    api.move_webhook(&receiver.url)?;
    api.expect(200, "DELETE /webhooks/crm/authorization", &Value::Null)?;
    filter_by_queue(&it, &receiver)?;

    let audit = it.cluster.query(&["audit"])?.to_string();
    ensure!(audit.contains("webhook crm: set Authorization header"), "{audit}");
    let shown = [
        audit,
        it.cluster.logs(),
        it.cluster.query(&["secret", "list"])?.to_string(),
        api.expect(200, "GET /config/webhooks/crm", &Value::Null)?.to_string(),
        api.expect(200, "GET /webhooks/crm/deliveries", &Value::Null)?.to_string(),
    ];
    ensure!(!shown.iter().any(|text| text.contains(HEADER) || text.contains(&key)));
    Ok(())
}

/// Runs the manual's commands, and returns the signing key that they generate.
fn follow_manual(api: &Client, endpoint: &ManualEndpoint) -> anyhow::Result<String> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/integrators/webhooks.md");
    let page = fs::read_to_string(page)?.replace("https://crm.example.com/", &endpoint.url);
    let page = page.replace("https://crm.example.com", endpoint.url.trim_end_matches('/'));
    let programs = binary("cordboard")?;
    let mut shell = DocCommandShell::open_on_loopback(programs.parent().context("no folder")?)?;
    shell
        .run(&format!("export no_proxy=127.0.0.1 DESK=http://{} TOKEN={}", api.desk, api.token))?;

    let authorization = thread::scope(|scope| {
        let receiver = scope.spawn(|| {
            let mut request = endpoint.next_request()?;
            let authorization = request.authorization.take();
            request.respond(204);
            anyhow::Ok(authorization)
        });
        steps(&page)?.iter().try_for_each(|step| shell.run_step(step))?;
        receiver.join().ok().context("the receiver panicked")?
    })?;
    ensure!(authorization.as_deref() == Some(HEADER), "{authorization:?}");
    Ok(fs::read_to_string(shell.dir().join("crm.key"))?.trim().to_owned())
}

fn keep_header_from_other_hosts(
    api: &Client,
    endpoint: &ManualEndpoint,
    elsewhere: &ManualEndpoint,
) -> anyhow::Result<()> {
    // Another path of the same host gets the header, but the target of a redirect gets nothing.
    api.move_webhook(&format!("{}moved", endpoint.url))?;
    thread::scope(|scope| {
        let test = scope.spawn(|| api.send_test_event(200));
        let request = endpoint.next_request()?;
        ensure!(request.authorization.as_deref() == Some(HEADER));
        request.redirect(&elsewhere.url);
        let result = test.join().ok().context("the request panicked")??;
        ensure!(result["http_status"] == 307, "{result}");
        anyhow::Ok(())
    })?;

    api.move_webhook(&elsewhere.url)?;
    let refusal = api.send_test_event(409)?;
    ensure!(refusal.to_string().contains("enter it again"), "{refusal}");
    let list = api.expect(200, "GET /webhooks", &Value::Null)?;
    ensure!(list["webhooks"][0]["state"] == "misconfigured", "{list}");
    ensure!(!elsewhere.was_contacted());

    for value in ["", "Bearer a\r\nHost: b", "Bearer ä"] {
        api.expect(400, "PUT /webhooks/crm/authorization", &json!({ "value": value }))?;
    }
    api.expect(400, "POST /webhooks/crm/signing-key", &json!({ "key": "short" })).map(drop)
}

/// Makes a call to another queue, and one that is transferred away from the webhook's queue.
fn filter_by_queue(it: &CallFixture, receiver: &DocumentedReceiver) -> anyhow::Result<()> {
    let other = it.dial("5002");
    let other_agent = it.clara.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&other, &it.clara, &other_agent)?;
    it.hang_up(&other, &it.clara, &other_agent)?;

    let (call, _) = it.connect_to_anna()?;
    let id = it.call_id()?;
    it.cluster.query(&["agent", "disposition", "anna", "sold"])?;
    it.call_command(&["transfer", &id, "anna", "queue:back"])?;
    let boris_call = it.boris.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&call, &it.boris, &boris_call)?;
    it.hang_up(&call, &it.boris, &boris_call)?;

    let events = wait_for("the receiver gets recording.ready", || {
        let events: Vec<Value> = receiver.events().into_iter().map(|(_, event)| event).collect();
        let has = |name: &str| events.iter().any(|event| event["type"] == name);
        (has("recording.ready") && has("call.ended")).then(|| events.clone())
    })?;
    ensure!(events.iter().all(|event| event["data"]["call_id"] == id.as_str()), "{events:?}");
    let of_type = |name: &str| events.iter().filter(|event| event["type"] == name).count();
    ensure!([of_type("call.answered"), of_type("disposition.set")] == [1, 1], "{events:?}");
    Ok(())
}
