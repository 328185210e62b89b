//! Measures how soon a deactivated or deleted user loses each way in, and tests that their current
//! customer is not cut off.
//!
//! Each way in has its own user, and is in use when they all leave. `--no-capture` shows the delays.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{unix_ms, wait_for},
    fixtures::{
        call_fixture::CallParticipant,
        campaign_fixture::{CampaignFixture, Carrier, always_open_campaign},
    },
    http_client,
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState, TestPhoneCall},
    port_reservation::ReservedPortRange,
    processes::{
        cluster_client::ClusterClient,
        dev_cluster::{DevCluster, DevClusterOptions},
    },
};

use super::run_script_with_fixture;

/// `AGENTS` stands for the port of the agents' phones, and `PROVIDER` for that of the SSO provider.
const CONFIG: &str = "
--- { kind: Queue, name: browser }
--- { kind: Queue, name: inbound }
--- { kind: Queue, name: outbound }
--- { kind: Queue, name: callbacks, callback: true }
--- { kind: Number, name: '5001', route: { queue: browser } }
--- { kind: Number, name: '5002', route: { queue: inbound } }
--- { kind: Number, name: '5003', route: { queue: callbacks } }
--- { kind: Agent, name: colleague, password: secret }
--- { kind: Agent, name: nora, login_name: nora@example.com, password: nora-secret, queues: [browser] }
--- { kind: Agent, name: sso, login_name: sam@example.com }
--- { kind: Agent, name: invited }
--- { kind: Agent, name: dialler, password: secret, calls_out: all, calls_out_max: 10 }
--- { kind: Agent, name: queued, contact: 'sip:queued@127.0.0.1:AGENTS', queues: [inbound], start: ready }
--- { kind: Agent, name: direct, contact: 'sip:direct@127.0.0.1:AGENTS', extension: '21', start: ready }
--- { kind: Agent, name: target, contact: 'sip:target@127.0.0.1:AGENTS', start: ready }
--- { kind: Agent, name: clicker, contact: 'sip:clicker@127.0.0.1:AGENTS', calls_out: all, start: ready }
--- { kind: Agent, name: previewer, contact: 'sip:previewer@127.0.0.1:AGENTS', queues: [outbound], start: ready }
--- { kind: Agent, name: returner, contact: 'sip:returner@127.0.0.1:AGENTS', queues: [callbacks], start: ready }
--- { kind: Agent, name: mobile, extension: '22', calls_out: all }
--- { kind: Forwarding, name: mobile, agent: mobile, mobile: '+491715550122' }
";
const CENTRE: &str = "{ kind: Centre, name: main, country: DE, zone: Europe/Berlin,
  sso: { issuer: 'http://localhost:PROVIDER', client: cordboard, secret: desk, title: Acme } }";
const LEAVERS: [&str; 11] = [
    "nora",
    "sso",
    "invited",
    "dialler",
    "queued",
    "direct",
    "target",
    "clicker",
    "previewer",
    "returner",
    "mobile",
];
const MOBILE: &str = "+491715550122";
const CALLBACK_NUMBER: &str = "+493055501234";
const CLICK_TO_CALL: &str = r#"{"agent": "clicker", "to": "+493055509999"}"#;
/// The tone that the browser's microphone plays.
const AGENT_HZ: f64 = 700.0;
const DELAY_MAX: Duration = Duration::from_secs(5);

/// The name of a way in, and a check of whether it is open.
type WayIn<'a> = (&'static str, &'a dyn Fn() -> anyhow::Result<bool>);

/// The phones and clients with which the test tries the ways in.
struct Clients {
    customer: CallParticipant,
    colleague: CallParticipant,
    dialler: CallParticipant,
    /// The gateway that later fails.
    gateway: SocketAddr,
    desk: SocketAddr,
}

#[test]
fn deactivated_user_loses_every_way_in_but_not_the_current_call() -> anyhow::Result<()> {
    users_leave(&["agent", "deactivate"])
}

#[test]
#[ignore = "slow; `make test` covers deactivation, and the deletion of a user who is on a call"]
fn deleted_user_loses_every_way_in_but_not_the_current_call() -> anyhow::Result<()> {
    users_leave(&["delete", "agent", "--yes"])
}

/// Runs the scenario, in which `cordctl` removes each user with these arguments and their name.
fn users_leave(arguments: &[&str]) -> anyhow::Result<()> {
    let options = DevClusterOptions { gateways: 2, ..DevClusterOptions::one_node(CONFIG) };
    let campaign = always_open_campaign("mode: preview, queue: outbound");
    let mut fixture = CampaignFixture::start(options, Carrier::TestPhone, &campaign)?;
    let ports = ReservedPortRange::reserve()?;
    let provider = ports.next_port()?.to_string();
    let secret = fixture.cluster.dir().join("client.secret");
    fs::write(&secret, "hush")?;
    fixture.cordctl(&["secret", "set", "desk", "--from-file", &secret.to_string_lossy()])?;
    fixture.cluster.apply(&CENTRE.replace("PROVIDER", &provider))?;

    // The browser must connect to the gateway that later fails, so it starts with no other.
    fixture.cluster.kill("g2")?;
    let phone = || CallParticipant::new(&ports, 500, CallAnswerPolicy::Reject(603));
    let (gateway, desk) = (fixture.cluster.sip(1), fixture.cluster.desk()?);
    let clients =
        Clients { customer: phone()?, colleague: phone()?, dialler: phone()?, gateway, desk };
    let (customer, mut delays) = (phone()?, BTreeMap::new());

    let (mut call, mut left_at) = (String::new(), 0);
    let on_request = |fixture: &mut CampaignFixture, request: &str| match request {
        "a customer calls" => {
            call = customer.phone.call(gateway, "5001", "+4930123");
            customer.phone.wait(&call, "the queue answers", |it| it.state == TestCallState::Up)?;
            customer.send_tone(&call)
        }
        "the other users are busy" => {
            fixture.cluster.restart("g2")?;
            clients.occupy_users(fixture)
        }
        "the users leave" => {
            (left_at, delays) = clients.measure_delays(fixture, arguments)?;
            Ok(())
        }
        "new calls reach nobody" => clients.check_new_calls(fixture),
        "the gateway fails" => {
            wait_for("g2 is ready", || fixture.cluster.is_ready("g2").ok()?.then_some(()))?;
            fixture.cluster.kill("g1")
        }
        "the phone is not registered" => {
            let nora = fixture.cluster.query(&["agent", "show", "nora"])?;
            ensure!(nora["contacts"] == json!([]), "{nora}");
            Ok(())
        }
        "the customer hears the agent" => hear_agent(&customer, &fixture.cluster),
        "the call has ended" => customer.wait_for_hangup(&call).map(drop),
        other => {
            let Some((way, at_ms)) = other.split_once(" stopped at ") else {
                bail!("unknown request from the browser script: {other}")
            };
            let delay_ms = at_ms.parse::<u64>()?.saturating_sub(left_at);
            delays.insert(way.to_owned(), Duration::from_millis(delay_ms));
            Ok(())
        }
    };
    run_script_with_fixture(
        &mut fixture,
        |it| &mut it.cluster,
        "deactivation",
        &provider,
        on_request,
    )?;

    eprintln!("{delays:#.2?}");
    ensure!(delays.len() == 14 && delays.values().all(|it| *it < DELAY_MAX), "{delays:#.2?}");
    Ok(())
}

impl Clients {
    /// Starts a call of each kind, and leaves it ringing.
    fn occupy_users(&self, fixture: &CampaignFixture) -> anyhow::Result<()> {
        let Self { customer, colleague, dialler, gateway, .. } = self;
        customer.phone.call(*gateway, "5000", "+4930124");
        let anna = fixture.cluster.wait_for_agent("anna", "talking")?;
        fixture.agents.phone.set_policy(CallAnswerPolicy::Ring);
        fixture.carrier.phone.set_policy(CallAnswerPolicy::Ring);
        let call = anna["calls"][0].as_str().context("anna has no call")?;
        fixture.cordctl(&["call", "transfer", call, "anna", "agent:target"])?;

        colleague.phone.register(*gateway, "colleague", "secret")?;
        dialler.phone.register(*gateway, "dialler", "secret")?;
        self.place_calls(fixture)?;
        fixture.rest("POST", "/calls", CLICK_TO_CALL)?;
        fixture.import(0..2)?;
        fixture.start_campaign()
    }

    /// Calls the queue and the two extensions, and requests a callback.
    fn place_calls(&self, fixture: &CampaignFixture) -> anyhow::Result<[String; 2]> {
        self.customer.phone.call(self.gateway, "5002", "+4930125");
        let callback = json!({ "queue": "callbacks", "to": CALLBACK_NUMBER }).to_string();
        fixture.rest("POST", "/calls", &callback)?;
        Ok(["21", "22"].map(|number| self.colleague.phone.call(self.gateway, number, "colleague")))
    }

    /// Removes the users once every way in is open. Returns when that began, in Unix milliseconds, and
    /// how long each way stayed open.
    fn measure_delays(
        &self,
        fixture: &CampaignFixture,
        arguments: &[&str],
    ) -> anyhow::Result<(u64, BTreeMap<String, Duration>)> {
        let invitation = fixture.cluster.query(&["agent", "invite", "invited"])?;
        let token = invitation[0]["link"].as_str().and_then(|it| it.strip_prefix("#password="));
        let link = json!({ "token": token.context("no link was printed")? });
        let login = json!({ "name": "nora@example.com", "password": "nora-secret" });
        let session = self.rpc("Desk/LogIn", "", &login)?.context("nora cannot log in")?;

        let (agents, carrier) = (&fixture.agents.phone, &fixture.carrier.phone);
        let is_previewing = || {
            let agent = fixture.rest("GET", "/agents/previewer", "");
            Ok(agent.is_ok_and(|agent| agent["state"] == "reserved"))
        };
        let ways: [WayIn<'_>; 12] = [
            ("queue call", &|| Ok(rings(agents, "queued"))),
            ("direct call", &|| Ok(rings(agents, "direct"))),
            ("transfer", &|| Ok(rings(agents, "target"))),
            ("click to call", &|| Ok(rings(agents, "clicker"))),
            ("callback", &|| Ok(rings(carrier, CALLBACK_NUMBER))),
            ("forwarding to a mobile", &|| Ok(rings(carrier, MOBILE))),
            ("campaign", &is_previewing),
            ("session", &|| Ok(self.rpc("Desk/GetSession", &session, &json!({}))?.is_some())),
            ("password login", &|| Ok(self.rpc("Desk/LogIn", "", &login)?.is_some())),
            ("invitation link", &|| Ok(self.rpc("Users/GetPasswordLink", "", &link)?.is_some())),
            ("SIP REGISTER", &|| self.can_register()),
            ("dialling out", &|| self.can_dial_out()),
        ];
        for (way, is_open) in ways {
            wait_for(&format!("{way} works"), || is_open().ok()?.then_some(()))?;
        }

        // The delays include the start of `cordctl` and the earlier checks, so they are upper bounds.
        let (started, started_ms, mut delays) = (Instant::now(), unix_ms(), BTreeMap::new());
        remove_users(&fixture.cluster, arguments)?;
        for (way, is_open) in ways {
            wait_for(&format!("{way} stops"), || (!is_open().ok()?).then_some(()))?;
            delays.insert(way.to_owned(), started.elapsed());
        }
        Ok((started_ms, delays))
    }

    /// Tries each kind of call again, and checks that no phone rings.
    fn check_new_calls(&self, fixture: &CampaignFixture) -> anyhow::Result<()> {
        let rung = || [&fixture.agents, &fixture.carrier].map(|it| it.phone.count(is_for_leaver));
        let before = rung();
        ensure!(fixture.rest("POST", "/calls", CLICK_TO_CALL).is_err(), "click to call works");
        for call in self.place_calls(fixture)? {
            let is_refused = |it: &TestPhoneCall| matches!(it.state, TestCallState::Ended(_));
            self.colleague.phone.wait(&call, "the colleague's call is refused", is_refused)?;
        }
        fixture.cluster.query_until(&["queue", "show", "inbound"], |queue| {
            queue["waiting"].as_array().is_some_and(|callers| callers.len() == 2)
        })?;
        ensure!(rung() == before, "a phone has rung");
        Ok(())
    }

    /// Calls a method through the desk. Returns the session cookie, if any, or `None` for a refusal.
    fn rpc(&self, method: &str, cookie: &str, request: &Value) -> anyhow::Result<Option<String>> {
        let path = format!("/api/{method}");
        let (head, _) = http_client::post(self.desk, &path, cookie, &request.to_string())?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        Ok(head.contains(" 200 ").then(|| cookie.unwrap_or_default().to_owned()))
    }

    fn can_register(&self) -> anyhow::Result<bool> {
        let phone = &self.dialler.phone;
        let id = phone.send_register(self.gateway, "dialler", "secret");
        Ok(phone.status_with_credentials(&id)? == 200)
    }

    fn can_dial_out(&self) -> anyhow::Result<bool> {
        let phone = &self.dialler.phone;
        let id = phone.call(self.gateway, "+493055508888", "dialler");
        let is_accepted = phone.status_with_credentials(&id)? < 300;
        if is_accepted {
            phone.cancel(&id);
        }
        Ok(is_accepted)
    }
}

/// Removes all users at once, each with a configuration change of their own.
fn remove_users(cluster: &ClusterClient, arguments: &[&str]) -> anyhow::Result<()> {
    thread::scope(|scope| {
        let remove = |name| scope.spawn(move || cluster.query(&[arguments, &[name]].concat()));
        let mut commands = LEAVERS.map(remove).into_iter();
        commands.try_for_each(|it| it.join().ok().context("a thread panicked")?.map(drop))
    })
}

fn rings(phone: &SipTestPhone, user: &str) -> bool {
    phone.count(|call| call.local_user == user && call.state == TestCallState::Ringing) > 0
}

fn is_for_leaver(call: &TestPhoneCall) -> bool {
    call.local_user != "anna"
}

fn hear_agent(customer: &CallParticipant, cluster: &DevCluster) -> anyhow::Result<()> {
    customer.rtp.clear();
    wait_for("half a second of the agent's tone", || {
        let samples = customer.rtp.samples(G711Law::Mu, 4_000)?;
        samples.chunks(800).all(|part| test_tones::amplitude(part, AGENT_HZ) > 200.0).then_some(())
    })?;
    let nora = cluster.query(&["agent", "show", "nora"])?;
    ensure!(nora["state"] == "talking", "{nora}");
    Ok(())
}
