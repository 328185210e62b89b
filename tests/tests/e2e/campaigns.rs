//! Runs outbound campaigns against a real cluster, with a test phone as the carrier.

use std::{collections::BTreeSet, fs, net::SocketAddr, ops::Range, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    call_fixture::CallParticipant,
    cli_runner::combined_output,
    condition_polling::{DEFAULT_TIMEOUT, hold_for, unix_ms, wait_for, wait_with_timeout},
    dev_cluster::{DevCluster, DevClusterOptions},
    fake_clock::FakeClock,
    http_client,
    port_reservation::ReservedPortRange,
    sip_test_phone::{CallAnswerPolicy, TestCallState},
};

/// `CARRIER` and `AGENTS` stand for the ports of the phones.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, zone: Europe/Berlin }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 0, rona: stay-ready }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:AGENTS', queues: [support], start: ready }
";
const MORE_AGENTS: &str = "\
--- { kind: Agent, name: boris, contact: 'sip:boris@127.0.0.1:AGENTS', queues: [support], start: ready }
--- { kind: Agent, name: clara, contact: 'sip:clara@127.0.0.1:AGENTS', queues: [support], start: ready }
";
const OFFICE_HOURS: &str = "Mon-Fri 9:00-18:00";
const CAMPAIGN: &str = r#"kind: Campaign
name: renewals
mode: progressive
queue: support
caller_id: "+4930555000"
hours: [Mon-Fri 9:00-18:00]
"#;
/// The dialler asks the database every second, so it would have dialled within this time.
const QUIET_TIME: Duration = Duration::from_secs(3);

struct Centre {
    cluster: DevCluster,
    carrier: CallParticipant,
    agents: CallParticipant,
    desk: SocketAddr,
    token: String,
}

impl Centre {
    fn start(options: DevClusterOptions, campaign: &str) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let carrier = CallParticipant::new(&ports, 500, CallAnswerPolicy::Answer)?;
        let agents = CallParticipant::new(&ports, 700, CallAnswerPolicy::Answer)?;
        let config = options.config.replace("CARRIER", &carrier.port().to_string());
        let config = config.replace("AGENTS", &agents.port().to_string());
        let mut cluster = DevCluster::start_on(ports, DevClusterOptions { config, ..options })?;
        cluster.apply(campaign)?;
        let create = ["token", "create", "test", "--role", "admin", "--rate-limit", "1000000"];
        let token = cluster.query(&create)?["token"].as_str().context("no token")?.to_owned();
        let centre = Self { desk: cluster.desk()?, cluster, carrier, agents, token };
        centre.wait_for_state("stopped")?;
        Ok(centre)
    }

    /// Starts a centre whose campaign may dial at any time.
    fn start_always_open(options: DevClusterOptions) -> anyhow::Result<Self> {
        Self::start(options, &CAMPAIGN.replace(OFFICE_HOURS, "Mon-Sun 0:00-24:00"))
    }

    fn rest(&self, method: &str, path: &str, body: &str) -> anyhow::Result<Value> {
        let headers =
            format!("Authorization: Bearer {}\r\nContent-Type: application/json", self.token);
        let line = format!("{method} /api/v1{path}");
        let (head, body) = http_client::send(self.desk, &line, &headers, body)?;
        ensure!(head.contains(" 200 "), "{line}: {head} {}", String::from_utf8_lossy(&body));
        Ok(serde_json::from_slice(&body)?)
    }

    /// Reads the campaign, or one of its lists such as `/contacts`.
    fn get(&self, list: &str) -> anyhow::Result<Value> {
        self.rest("GET", &format!("/campaigns/renewals{list}"), "")
    }

    fn cordctl(&self, arguments: &[&str]) -> anyhow::Result<()> {
        let output = self.cluster.cordctl(arguments)?;
        ensure!(output.status.success(), "{arguments:?}: {}", combined_output(&output));
        Ok(())
    }

    fn import(&self, contacts: Range<usize>) -> anyhow::Result<()> {
        let rows = contacts.map(|index| format!("{},Contact {index}\n", number(index)));
        let file = self.cluster.dir().join("list.csv");
        fs::write(&file, format!("phone,name\n{}", rows.collect::<Vec<_>>().concat()))?;
        self.cordctl(&["campaign", "import", "renewals", &file.to_string_lossy(), "--yes"])
    }

    fn wait_for_state(&self, state: &str) -> anyhow::Result<Value> {
        wait_for(state, || self.get("").ok().filter(|campaign| campaign["state"] == state))
            .with_context(|| format!("{:?}", self.get("")))
    }

    /// Returns the number of each INVITE that the carrier has received, in order.
    fn dialled(&self) -> Vec<String> {
        let calls = self.carrier.phone.calls().into_iter();
        calls.filter(|call| !call.outgoing).map(|call| call.local_user).collect()
    }

    fn expect_no_new_call(&self, why: &str) -> anyhow::Result<()> {
        let before = self.dialled();
        hold_for(why, QUIET_TIME, || self.dialled() == before)
    }

    /// Lets the contacts answer and soon hang up, until the condition holds.
    fn take_calls_until(&self, what: &str, condition: impl Fn() -> bool) -> anyhow::Result<()> {
        let (phone, mut answered) = (&self.carrier.phone, BTreeSet::new());
        let finished = wait_with_timeout(what, DEFAULT_TIMEOUT * 2, || {
            for call in phone.calls() {
                if call.state == TestCallState::Ringing {
                    phone.answer(&call.id);
                } else if call.state == TestCallState::Up && !answered.insert(call.id.clone()) {
                    phone.hang_up(&call.id);
                }
            }
            condition().then_some(())
        });
        finished.with_context(|| format!("{:?}\n{:?}", self.get(""), self.get("/attempts")))
    }

    fn take_calls_until_finished(&self) -> anyhow::Result<()> {
        self.take_calls_until("the campaign finishes", || {
            self.get("").is_ok_and(|campaign| campaign["state"] == "finished")
        })
    }
}

fn number(index: usize) -> String {
    format!("+49305551{index:03}")
}

fn one_node() -> DevClusterOptions {
    DevClusterOptions { nodes: 1, ..DevClusterOptions::with_config(CONFIG) }
}

fn column<'a>(rows: &'a Value, name: &str) -> Vec<&'a str> {
    rows.as_array().into_iter().flatten().filter_map(|row| row[name].as_str()).collect()
}

/// Returns the clock offset to the latest Thursday at 11:00 UTC. That is during office hours in
/// Berlin, and at night in Auckland.
fn seconds_to_thursday_morning() -> anyhow::Result<i64> {
    // The Unix epoch was a Thursday.
    Ok(-((i64::try_from(unix_ms() / 1_000)? - 11 * 3_600) % (7 * 24 * 3_600)))
}

#[test]
fn progressive_campaign_dials_only_the_contacts_that_it_may() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let clock = FakeClock::new(folder.path().join("clock"))?;
    clock.set_offset(seconds_to_thursday_morning()?)?;
    let options = DevClusterOptions { environment: clock.environment().to_vec(), ..one_node() };
    let centre = Centre::start(options, CAMPAIGN)?;
    let Centre { carrier, agents, .. } = &centre;
    centre.import(0..4)?;
    let contacts = json!({ "contacts": [
        { "numbers": [number(4)], "time_zone": "Pacific/Auckland" },
        { "numbers": ["030 5551000"] },
        { "numbers": ["none"] },
        { "numbers": ["+499001234567"] },
    ] });
    let imported = centre.rest("POST", "/campaigns/renewals/contacts", &contacts.to_string())?;
    let codes = column(&imported["errors"], "code");
    ensure!(codes == ["duplicate", "invalid", "premium-rate"], "{imported}");
    centre.cordctl(&["do-not-call", "add", &number(1)])?;
    centre.cordctl(&["campaign", "start", "renewals"])?;

    let (contact_leg, agent_leg) = (carrier.wait_for_new_call(0)?, agents.wait_for_new_call(0)?);
    ensure!(contact_leg.remote_user == "+4930555000", "{contact_leg:?}");
    carrier.send_tone(&contact_leg.id)?;
    agents.send_tone(&agent_leg.id)?;
    carrier.wait_to_hear(&[agents], &[])?;
    agents.wait_to_hear(&[carrier], &[])?;
    // An entry also counts for a campaign that is already running.
    centre.cordctl(&["do-not-call", "add", &number(2)])?;
    centre.take_calls_until("two calls are reported", || {
        centre.get("/report").is_ok_and(|report| report["answered"] == 2)
    })?;
    centre.expect_no_new_call("nobody is called at night or against the do-not-call list")?;
    ensure!(centre.dialled() == [number(0), number(3)], "{:?}", centre.dialled());
    let contacts = centre.get("/contacts")?;
    let states = column(&contacts["contacts"], "state");
    ensure!(states == ["done", "do-not-call", "do-not-call", "done", "pending"], "{contacts}");
    Ok(())
}

#[test]
fn every_contact_is_dialled_once_although_a_node_and_a_gateway_are_killed() -> anyhow::Result<()> {
    const CONTACTS: usize = 36;
    let options = DevClusterOptions::with_config(&format!("{CONFIG}{MORE_AGENTS}"));
    let mut centre = Centre::start_always_open(DevClusterOptions { gateways: 2, ..options })?;
    centre.import(0..CONTACTS)?;
    let leader = centre.cluster.leader(1)?;
    centre.cordctl(&["campaign", "start", "renewals"])?;
    centre.take_calls_until("six calls", || centre.dialled().len() >= 6)?;
    centre.cluster.kill(&leader)?;
    centre.take_calls_until("calls under the new leader", || centre.dialled().len() >= 15)?;

    let phone = &centre.carrier.phone;
    phone.set_policy(CallAnswerPolicy::Ring);
    let ringing = wait_for("a contact's phone rings", || {
        let calls = phone.calls();
        calls
            .iter()
            .filter(|it| it.state == TestCallState::Up)
            .for_each(|it| phone.hang_up(&it.id));
        calls.into_iter().find(|call| call.state == TestCallState::Ringing)
    })?;
    centre.cluster.kill(if ringing.target == centre.cluster.sip(1) { "g1" } else { "g2" })?;
    centre.carrier.phone.set_policy(CallAnswerPolicy::Answer);
    centre.take_calls_until_finished()?;

    let mut dialled = centre.dialled();
    dialled.sort();
    ensure!(dialled.windows(2).all(|pair| pair[0] != pair[1]), "dialled twice: {dialled:?}");
    let mut attempts = centre.get("/attempts?page_size=1000")?["attempts"].take();
    let attempts = attempts.as_array_mut().context("there are no attempts")?;
    attempts.retain(|attempt| attempt["outcome"] != "not-dialled");
    ensure!(attempts.len() == CONTACTS, "{attempts:#?}");
    for number in (0..CONTACTS).map(number) {
        let attempt = attempts.iter().find(|attempt| attempt["number"] == number);
        let outcome = &attempt.with_context(|| format!("{number} has no attempt"))?["outcome"];
        let is_answered = outcome == "answered" && dialled.contains(&number);
        let is_expected = outcome == "unknown" || is_answered && number != ringing.local_user;
        ensure!(is_expected, "{number}: {attempt:?}");
    }
    Ok(())
}

#[test]
fn dialling_stops_without_the_database_and_pauses_if_the_carrier_refuses() -> anyhow::Result<()> {
    let mut centre = Centre::start_always_open(one_node())?;
    centre.import(0..3)?;
    centre.cordctl(&["campaign", "start", "renewals"])?;
    let first = centre.carrier.wait_for_new_call(0)?;
    centre.cluster.kill("w1")?;
    centre.carrier.phone.hang_up(&first.id);
    centre.cluster.wait_for_agent("anna", "ready")?;
    centre.expect_no_new_call("nobody is dialled while the database is unavailable")?;
    ensure!(!centre.cluster.cordctl(&["do-not-call", "add", &number(9)])?.status.success());
    ensure!(centre.cluster.metric("n1", "cordboard_node_campaign_lease_failures_total")? > 0.0);
    let inbound = centre.carrier.phone.call(centre.cluster.sip(1), "5000", "+493012345");
    centre.cluster.wait_for_agent("anna", "talking")?;
    centre.carrier.phone.wait(&inbound, "answered", |call| call.state == TestCallState::Up)?;
    centre.carrier.phone.hang_up(&inbound);
    centre.cluster.restart("w1")?;
    centre.take_calls_until_finished()?;
    ensure!(centre.dialled() == [0, 1, 2].map(number), "{:?}", centre.dialled());

    centre.carrier.phone.set_policy(CallAnswerPolicy::Reject(403));
    centre.import(3..53)?;
    centre.cordctl(&["campaign", "start", "renewals"])?;
    let paused = centre.wait_for_state("paused")?;
    ensure!(paused["pause_reason"].as_str().is_some_and(|it| it.contains("carrier")), "{paused}");
    wait_for("the refused contacts wait for another attempt", || {
        centre.get("").ok().filter(|campaign| campaign["contacts_pending"] == 50)
    })?;
    centre.expect_no_new_call("a paused campaign dials nobody")?;
    let contacts = centre.get("/contacts?state=pending")?;
    let mut pending = contacts["contacts"].as_array().into_iter().flatten();
    ensure!(pending.all(|contact| contact["attempts"] == 0), "{contacts}");
    Ok(())
}
