//! Plays a day in two business units, which transfer a call and share an agent.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::{
        call_fixture::CallParticipant,
        conversation_fixture::{ConversationClient, ConversationFixture, PASSWORD, decimal_id},
    },
    phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use crate::desk::scim::ScimClient;

const CONFIG: &str = "
--- { kind: Unit, name: sales, numbers: ['50*'] }
--- { kind: Unit, name: claims }
--- { kind: Role, name: coach, base: supervisor, scopes: ['history:read'] }
--- { kind: Queue, name: orders, unit: sales, wrap_up_seconds: 0, recording: always }
--- { kind: Queue, name: injuries, unit: claims, wrap_up_seconds: 0, recording: always }
--- { kind: Number, name: '5000', unit: sales, route: { queue: orders } }
--- { kind: Number, name: '6000', unit: claims, route: { queue: injuries } }
--- { kind: SmsProvider, name: texts, sender: Acme, http: { url: 'http://127.0.0.1:9/?to={to}&text={text}' } }
--- { kind: Team, name: north, unit: sales, queues: [orders] }
--- { kind: Agent, name: anna, team: north, password: PASSWORD, contact: 'sip:anna@127.0.0.1:ANNA', start: ready }
--- { kind: Agent, name: boris, unit: claims, queues: [injuries], contact: 'sip:boris@127.0.0.1:BORIS', start: ready }
--- { kind: Agent, name: sam, unit: sales, role: admin, password: PASSWORD }
--- { kind: Agent, name: cleo, unit: claims, role: admin, password: PASSWORD }
--- { kind: Agent, name: coach, unit: sales, custom_role: coach, password: PASSWORD }
";

struct Centre {
    fixture: ConversationFixture<DevCluster>,
    customer: CallParticipant,
    anna: CallParticipant,
    boris: CallParticipant,
}

impl Centre {
    fn start() -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let phone = |hz| CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer);
        let (customer, anna, boris) = (phone(500)?, phone(700)?, phone(900)?);
        let config = CONFIG
            .replace("PASSWORD", PASSWORD)
            .replace("ANNA", &anna.port().to_string())
            .replace("BORIS", &boris.port().to_string());
        let cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;
        Ok(Self { fixture: ConversationFixture::connect(cluster)?, customer, anna, boris })
    }

    /// Connects the customer to an agent, and returns the SIP Call-ID and the call's ID.
    fn connect(&self, number: &str, agent: &CallParticipant) -> anyhow::Result<(String, String)> {
        let before = agent.phone.calls().len();
        let sip_call = self.customer.phone.call(self.fixture.cluster.sip(1), number, "+4930111");
        agent.wait_for_new_call(before)?;
        let calls = self
            .fixture
            .cluster
            .query_until(&["call", "list"], |it| it[0]["state"] == "talking")?;
        Ok((sip_call, calls[0]["call"].as_str().context("the call has no ID")?.to_owned()))
    }

    /// Hangs up, and waits until the call is in the history with its recording.
    fn hang_up(&self, sip_call: &str, call: &str) -> anyhow::Result<()> {
        self.customer.phone.hang_up(sip_call);
        let cluster = &self.fixture.cluster;
        cluster.query_until(&["contact", "list"], |it| it[0]["call_id"] == call)?;
        cluster
            .query_until(&["recording", "list", "--call", call], |it| it[0]["state"] == "ready")
            .map(drop)
    }
}

/// Returns one field of each item of a REST list, sorted.
fn listed(client: &ConversationClient, list: &str, field: &str) -> anyhow::Result<Vec<String>> {
    let reply = client.get(&format!("/{list}"))?;
    let items = reply[list].as_array().with_context(|| format!("{reply}"))?;
    let mut values: Vec<String> =
        items.iter().filter_map(|it| Some(it[field].as_str()?.to_owned())).collect();
    values.sort();
    values.dedup();
    Ok(values)
}

fn status(client: &ConversationClient, line: &str, body: &Value) -> anyhow::Result<u16> {
    Ok(client.request(&line.replacen(' ', " /api/v1", 1), body)?.0)
}

#[test]
fn units_transfer_a_call_and_share_an_agent_but_keep_the_rest_apart() -> anyhow::Result<()> {
    let centre = Centre::start()?;
    let log_in = |name| centre.fixture.log_in(name);
    let (anna, sam, cleo) = (log_in("anna")?, log_in("sam")?, log_in("cleo")?);
    ensure!(listed(&sam, "queues", "name")? == ["orders"]);
    ensure!(listed(&cleo, "agents", "name")? == ["boris", "cleo"]);

    let (sip_call, private) = centre.connect("6000", &centre.boris)?;
    ensure!(
        listed(&sam, "calls", "call_id")?.is_empty()
            && listed(&cleo, "calls", "call_id")? == [&*private]
    );
    ensure!(status(&sam, &format!("POST /calls/{private}/hangup"), &json!({}))? >= 403);
    let text = |call: &str| {
        let message = json!({ "to": "+4915112340001", "text": "a", "dry_run": true, "call_id": decimal_id(call)? });
        anyhow::Ok(anna.request("POST /api/Sms/SendSms", &message)?.0)
    };
    ensure!(text(&private)? == 403);
    centre.hang_up(&sip_call, &private)?;

    check_foreign_flow(&centre, &sam)?;

    // The customer's history leaves out the other unit, and a transfer reaches it.
    let (sip_call, transferred) = centre.connect("5000", &centre.anna)?;
    let history = |call: &str| {
        let request = json!({ "call_id": decimal_id(call)? });
        anyhow::Ok(anna.rpc("Conversations/ListCustomerContacts", &request)?.to_string())
    };
    ensure!(!history(&transferred)?.contains("injuries"));
    ensure!(text(&transferred)? == 200);
    let transfer = json!({ "agent": "anna", "target": { "queue": "injuries" } });
    anna.post(&format!("/calls/{transferred}/transfer"), &transfer)?;
    centre.boris.wait_for_new_call(1)?;
    centre.hang_up(&sip_call, &transferred)?;
    for list in ["contacts", "recordings"] {
        ensure!(listed(&sam, list, "call_id")? == [&*transferred], "{list}");
        ensure!(listed(&cleo, list, "call_id")?.len() == 2, "{list}");
    }

    // An agent is lent once the queue's own unit has agreed.
    let team = json!({ "queues": ["orders", "injuries"] });
    ensure!(status(&sam, "PUT /config/teams/north", &team)? == 422);
    let invitation =
        json!({ "staffing_teams": ["north"], "recording": "always", "wrap_up_seconds": 0 });
    ensure!(status(&cleo, "PUT /config/queues/injuries", &invitation)? == 200);
    ensure!(status(&sam, "PUT /config/teams/north", &team)? == 200);
    let close = json!({ "name": "injuries", "until": "tomorrow 9:00" });
    ensure!(status(&sam, "GET /queues/injuries", &Value::Null)? == 200);
    ensure!(sam.request("POST /api/Admin/SwitchQueue", &close)?.0 == 403);
    cleo.post("/agents/boris/logout", &json!({}))?;
    let (sip_call, shared) = centre.connect("6000", &centre.anna)?;
    ensure!(history(&shared)?.contains("injuries"), "the queue's agents see its history");
    centre.hang_up(&sip_call, &shared)?;
    ensure!(listed(&cleo, "contacts", "call_id")?.contains(&shared));
    ensure!(!listed(&sam, "contacts", "call_id")?.contains(&private));

    ensure!(status(&sam, "POST /tenants/acme/delete", &json!({}))? == 403);
    for method in ["Users/SetSsoSecret", "AuditLog/ListAuditEntries", "Webhooks/ListWebhooks"] {
        ensure!(sam.request(&format!("POST /api/{method}"), &json!({}))?.0 == 403, "{method}");
    }
    check_custom_role(&centre, &sam)?;
    check_token(&sam)?;
    check_shared_reports(&sam, &cleo)?;
    check_promotion(centre)
}

/// The test mode does not show a flow of another unit, although calls can go there.
fn check_foreign_flow(centre: &Centre, sam: &ConversationClient) -> anyhow::Result<()> {
    centre.fixture.cluster.apply(
        "
--- { kind: Flow, name: theirs, unit: claims, steps: [hang-up] }
--- { kind: Flow, name: ours, unit: sales, steps: [hang-up] }
--- { kind: Flow, name: detour, unit: sales, steps: [{ flow: theirs }] }
",
    )?;
    let test =
        |flow| anyhow::Ok(sam.request("POST /api/Flows/TestFlow", &json!({ "flow": flow }))?.0);
    ensure!([test("ours")?, test("detour")?, test("theirs")?] == [200, 403, 404]);
    Ok(())
}

/// A custom role has only its scopes, and follows a change without a new login.
fn check_custom_role(centre: &Centre, sam: &ConversationClient) -> anyhow::Result<()> {
    let coach = centre.fixture.log_in("coach")?;
    ensure!(listed(&coach, "contacts", "call_id")?.len() == 2);
    ensure!(status(&coach, "GET /recordings", &Value::Null)? == 403);
    ensure!(status(&coach, "POST /agents/anna/logout", &json!({}))? == 403);

    let role = json!({ "base": "supervisor", "scopes": ["recordings:read"] });
    ensure!(status(sam, "PUT /config/roles/coach", &role)? == 422);
    ensure!(status(&centre.fixture.api, "PUT /config/roles/coach", &role)? == 200);
    wait_for("the session follows the role", || {
        listed(&coach, "recordings", "call_id").ok().filter(|calls| calls.len() == 2)
    })?;
    ensure!(status(&coach, "GET /contacts", &Value::Null)? == 403);
    Ok(())
}

/// The token of a unit's admin stays within the unit.
fn check_token(sam: &ConversationClient) -> anyhow::Result<()> {
    let foreign = json!({ "name": "crm", "role": "admin", "units": ["claims"] });
    ensure!(status(sam, "POST /tokens", &foreign)? == 403);
    let created = sam.post("/tokens", &json!({ "name": "crm", "role": "admin" }))?;
    let token = created["token"].as_str().context("there is no token")?;
    let crm =
        ConversationClient { credentials: format!("Authorization: Bearer {token}"), ..sam.clone() };
    ensure!(listed(&crm, "agents", "name")? == ["anna", "coach", "sam"]);
    ensure!(listed(sam, "tokens", "name")? == ["crm"]);
    Ok(())
}

fn check_shared_reports(sam: &ConversationClient, cleo: &ConversationClient) -> anyhow::Result<()> {
    cleo.rpc(
        "Preferences/SaveReport",
        &json!({ "name": "fraud", "report": "overview", "shared": true }),
    )?;
    let sees = |user: &ConversationClient| {
        anyhow::Ok(
            user.rpc("Preferences/ListSavedReports", &json!({}))?.to_string().contains("fraud"),
        )
    };
    ensure!(sees(cleo)? && !sees(sam)?);
    Ok(())
}

/// Nothing that a unit's admin may know of a user outlasts a new role, or a move out of the unit.
fn check_promotion(mut centre: Centre) -> anyhow::Result<()> {
    let user =
        |name| format!("--- {{ kind: Agent, name: {name}, team: north, password: {PASSWORD} }}\n");
    let groups = "--- { kind: Group, name: it, role: admin }
--- { kind: Group, name: late }
--- { kind: Group, name: leads, role: supervisor, role_units: sales }
--- { kind: Group, name: movers, team: south, priority: 1 }
--- { kind: Group, name: plain }
--- { kind: Group, name: owners, role: admin }
--- { kind: Group, name: west, team: west, priority: 1 }
--- { kind: Team, name: south, unit: claims }
--- { kind: Team, name: west, unit: sales }
";
    let cases = [
        ("paul", "plain"),
        ("lea", "leads"),
        ("ida", "it"),
        ("lars", "late"),
        ("max", "movers"),
        ("olga", "owners"),
        ("wim", "west"),
    ];
    centre.fixture.cluster.apply(&(cases.map(|it| user(it.0)).concat() + groups))?;
    for password in ["an-earlier-one-4711", PASSWORD] {
        centre.fixture.cluster.apply(&user("max").replace(PASSWORD, password))?;
    }
    // Olga leaves her unit before SCIM manages her.
    centre.fixture.cluster.apply(&user("olga").replace("team: north,", ""))?;
    let provider = ScimClient::connect(&mut centre.fixture.cluster, "main")?;

    let gateway = centre.fixture.cluster.sip(1);
    let registers = |name: &str, password: &str| {
        let id = centre.customer.phone.send_register(gateway, name, password);
        centre.customer.phone.status_with_credentials(&id).is_ok_and(|status| status == 200)
    };
    let browser_registers = |session: &Value| {
        let [user, password] = ["user", "password"].map(|it| session["phone"][it].as_str());
        registers(user.unwrap_or_default(), password.unwrap_or_default())
    };
    let max = wait_for("the user logs in", || centre.fixture.log_in("max").ok())?;
    let (_, browser) = max.request("POST /api/Desk/GetSession", &json!({}))?;
    ensure!(registers("max", PASSWORD) && browser_registers(&browser), "{browser}");

    let mut sessions = Vec::new();
    for (name, group) in cases {
        let user = provider.request("POST /Users", &json!({ "userName": name }))?;
        sessions.push(wait_for("the user logs in", || centre.fixture.log_in(name).ok())?);
        provider.request(
            "POST /Groups",
            &json!({ "displayName": group, "members": [{ "value": user["id"] }] }),
        )?;
    }
    centre.fixture.cluster.apply("{ kind: Group, name: late, role: admin }")?;
    sessions[6].get("/queues")?;
    centre.fixture.cluster.apply("{ kind: Team, name: west, unit: claims }")?;

    for ((name, _), session) in cases.iter().zip(&sessions).skip(1) {
        wait_for(&format!("the session of {name} ends"), || {
            (status(session, "GET /queues", &Value::Null).ok()? == 401).then_some(())
        })?;
        ensure!(centre.fixture.log_in(name).is_err(), "{name} still has a password");
        wait_for(&format!("the phone of {name} is refused"), || {
            (!registers(name, PASSWORD)).then_some(())
        })?;
    }
    ensure!(registers("paul", PASSWORD));
    let audit = centre.fixture.cluster.query(&["audit"])?.to_string();
    let record = "max: SIP password and sessions ended, because the user left the unit sales";
    ensure!(audit.contains(record), "{audit}");

    ensure!(!browser_registers(&browser));
    centre.fixture.cluster.query_until(&["agent", "show", "max"], |shown| {
        shown["contacts"].as_array().is_some_and(Vec::is_empty)
    })?;
    for password in ["an-earlier-one-4711", PASSWORD] {
        centre.fixture.cluster.apply(&user("max").replace(PASSWORD, password))?;
        let stored = centre.fixture.cluster.query(&["get", "agent", "max"])?.to_string();
        ensure!(!stored.contains("ha1_md5"), "an old file has brought {password} back: {stored}");
    }

    // A move keeps the SIP password that comes with it.
    let back = "{ kind: Team, name: west, unit: sales }
--- { kind: Agent, name: wim, password: the-new-phone-4711 }";
    centre.fixture.cluster.apply(back)?;
    wait_for("the new phone registers", || registers("wim", "the-new-phone-4711").then_some(()))?;
    sessions[0].get("/queues")?;
    check_reactivation(&centre, &provider)
}

/// No file brings back a SIP password that a user had before they left.
fn check_reactivation(centre: &Centre, provider: &ScimClient) -> anyhow::Result<()> {
    let cluster = &centre.fixture.cluster;
    let files = ["the-first-one-4711", "the-second-one-4711"]
        .map(|password| format!("{{ kind: Agent, name: rita, password: {password} }}"));
    files.iter().try_for_each(|file| cluster.apply(file))?;
    let id = provider.request("POST /Users", &json!({ "userName": "rita" }))?["id"].take();
    for active in [false, true] {
        let operation = json!({ "op": "replace", "path": "active", "value": active });
        let line = format!("PATCH /Users/{}", id.as_str().unwrap_or_default());
        provider.request(&line, &json!({ "Operations": [operation] }))?;
    }

    for file in files {
        cluster.apply(&file)?;
        let stored = cluster.query(&["get", "agent", "rita"])?.to_string();
        ensure!(!stored.contains("ha1_md5"), "{file} has brought its password back");
    }
    Ok(())
}
