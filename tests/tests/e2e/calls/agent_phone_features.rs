//! Tests the features of agents' phones: internal and outbound calls, attended transfer, call
//! pickup, busy lamp field (BLF) and star codes. Each party sends a different audio tone, so that
//! the tests can check who hears whom.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::{
        linphone::LinphoneProcess,
        sip_test_phone::{CallAnswerPolicy, CallEndReason, TestCallState, TestPhoneCall},
        softphone::Softphone,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::DevClusterOptions,
};

/// Starts a cluster with two gateways, a customer and three agents, and registers the SIP phone of
/// the agent `anna`.
fn start_fixture(nodes: u64) -> anyhow::Result<CallFixture> {
    let options = DevClusterOptions { nodes, gateways: 2, ..DevClusterOptions::with_config("") };
    let fixture =
        CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    fixture.anna.phone.register(fixture.sip(), "anna", "anna-secret")?;
    Ok(fixture)
}

fn has_state(agent: &Value, is: &str) -> bool {
    agent["state"] == is
}

#[test]
fn attended_transfer_survives_gateway_crash() -> anyhow::Result<()> {
    let mut fixture = start_fixture(1)?;
    let (call, anna_call) = fixture.connect_to_anna()?;
    let (anna, boris) = (&fixture.anna, &fixture.boris);
    anna.phone.reinvite(&anna_call, "sendonly", anna.rtp.address);
    fixture.customer.wait_for_music(&[anna])?;

    let second = anna.phone.call(fixture.sip(), "boris", "anna");
    let boris_call = boris.wait_for_new_call(0)?;
    ensure!(boris_call.remote_user == "anna", "{boris_call:#?}");
    anna.phone.wait(&second, "boris has answered", |call| call.state == TestCallState::Up)?;
    anna.send_tone(&second)?;
    boris.send_tone(&boris_call.id)?;
    boris.wait_to_hear(&[anna], &[&fixture.customer])?;
    anna.wait_to_hear(&[boris], &[])?;
    fixture.cluster.query_until(&["agent", "show", "anna"], |agent| {
        agent["calls"].as_array().is_some_and(|it| it.len() == 2)
    })?;

    anna.phone.attended_transfer(&anna_call, &second);
    for call in [&anna_call, &second] {
        anna.wait_for_hangup(call)?;
    }
    fixture.check_two_way_audio(&call, boris, &boris_call.id)?;
    boris.wait_to_hear(&[&fixture.customer], &[anna])?;
    fixture.cluster.query_until(&["agent", "show", "anna"], |agent| has_state(agent, "ready"))?;
    let id = fixture.call_id()?;
    let transfers = fixture.transfers(&id, |all| !all.is_empty())?;
    ensure!(transfers[0]["target"] == "boris" && transfers[0]["result"] == "done", "{transfers:?}");

    fixture.cluster.kill("g1")?;
    let (call, boris_call) = (&call, &boris_call.id);
    for (participant, id) in [(&fixture.customer, call), (&fixture.boris, boris_call)] {
        participant
            .phone
            .wait(id, "the call fails over to the other gateway", |call| call.moved_at.is_some())?;
    }
    fixture.check_two_way_audio(call, &fixture.boris, boris_call)?;
    fixture.hang_up(call, &fixture.boris, boris_call)?;
    fixture.cluster.query_until(&["agent", "show", "boris"], |agent| has_state(agent, "ready"))?;
    Ok(())
}

#[test]
fn outbound_calls_need_permission_except_emergency_numbers() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let carrier = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
    let config = format!(
        "---\nkind: Trunk\nname: carrier\nhosts: [{{ host: 127.0.0.1, port: {} }}]\n\
         ---\nkind: Centre\nname: main\nnumber: \"+41440000000\"\nemergency: [\"112\"]\n\
         ---\nkind: Agent\nname: dora\npassword: dora-secret\nextension: \"44\"\ncalls_out: [\"+41\"]\n",
        carrier.port()
    );
    let fixture = CallFixture::start_on(ports, &config)?;
    let phone = &fixture.clara.phone;
    phone.register(fixture.sip(), "dora", "dora-secret")?;
    for (number, status) in [("+49301234567", 403), ("0900123456", 403)] {
        let refused = phone.call(fixture.sip(), number, "dora");
        phone.wait(&refused, "the call is rejected", |call| {
            call.state == TestCallState::Ended(CallEndReason::Refused(status))
        })?;
    }
    for number in ["+41441234567", "112"] {
        let before = carrier.phone.calls().len();
        let call = phone.call(fixture.sip(), number, "dora");
        let answered = carrier.wait_for_new_call(before)?;
        ensure!(
            answered.local_user == number && answered.remote_user == "+41440000000",
            "{answered:#?}"
        );
        let up =
            phone.wait(&call, "the call is answered", |call| call.state == TestCallState::Up)?;
        let was_challenged = up.responses.iter().any(|(_, status)| *status == 401);
        ensure!(was_challenged == (number != "112"), "{:?}", up.responses);
        phone.hang_up(&call);
        carrier.wait_for_hangup(&answered.id)?;
    }
    let records = fixture.cluster.query_until(&["call", "list", "--ended"], |list| {
        list.as_array().is_some_and(|it| it.len() == 4)
    })?;
    ensure!(
        records.as_array().into_iter().flatten().all(|call| call["caller"] == "44"),
        "{records}"
    );
    Ok(())
}

#[test]
fn emergency_number_finds_a_trunk_whatever_the_prefixes() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let pbx = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Reject(404))?;
    let carrier = CallParticipant::new(&ports, 1_500, CallAnswerPolicy::Answer)?;
    let fixture = CallFixture::start_on(ports, "")?;
    let is_warned = |documents: &str| {
        let file = fixture.cluster.dir().join("emergency.yaml");
        std::fs::write(&file, documents)?;
        let reply = fixture.cluster.query(&["apply", "-f", &file.display().to_string()])?;
        anyhow::Ok(reply["warnings"].to_string().contains("no trunk can dial out"))
    };
    ensure!(is_warned("{ kind: Centre, name: main, country: US, emergency: ['911', '112'] }")?);
    ensure!(!is_warned(&format!(
        "--- {{ kind: Trunk, name: pbx, priority: 1, prefixes: ['2'], hosts: [{{ host: 127.0.0.1, port: {} }}] }}
--- {{ kind: Trunk, name: carrier, prefixes: ['+', '112'], hosts: [{{ host: 127.0.0.1, port: {} }}] }}
--- {{ kind: Agent, name: dora, password: dora-secret }}",
        pbx.port(),
        carrier.port()
    ))?);
    let phone = &fixture.clara.phone;
    wait_for("the gateway knows the last document", || {
        phone.register(fixture.sip(), "dora", "dora-secret").ok()
    })?;

    let expect_call = |order: usize, number: &str| {
        let id = carrier.wait_for_new_call(order)?.id;
        let call = carrier.phone.wait(&id, "the call is up", |it| it.state == TestCallState::Up)?;
        ensure!(call.local_user == number, "{call:#?}");
        anyhow::Ok(id)
    };

    // A matching prefix comes before the priority. Without one, a rejection leads to the next trunk.
    for (order, number) in ["112", "911"].into_iter().enumerate() {
        let call = phone.call(fixture.sip(), number, "dora");
        carrier.phone.hang_up(&expect_call(order, number)?);
        fixture.clara.wait_for_hangup(&call)?;
        ensure!(pbx.phone.calls().len() == order, "{:#?}", pbx.phone.calls());
    }

    // An agent can also consult the number, and transfer a customer to it.
    let (_, anna_call) = fixture.connect_to_anna()?;
    let call = fixture.call_id()?;
    fixture.call_command(&["consult", &call, "anna", "number:911"])?;
    carrier.phone.hang_up(&expect_call(2, "911")?);
    fixture.cluster.query_until(&["call", "show", &call], |it| it["state"] != "consulting")?;
    fixture.anna.phone.refer(&anna_call, &format!("sip:911@{}", fixture.sip()));
    expect_call(3, "911").map(drop)
}

#[test]
fn star_code_picks_up_colleagues_call() -> anyhow::Result<()> {
    let fixture = start_fixture(1)?;
    fixture.clara.phone.set_policy(CallAnswerPolicy::Ring);
    let call = fixture.dial("5002");
    let rang = fixture
        .clara
        .phone
        .wait_any("clara's phone rings", |call| call.state == TestCallState::Ringing)?;
    let anna_call = fixture.anna.phone.call(fixture.sip(), "*16clara", "anna");
    fixture.anna.phone.wait(&anna_call, "anna is connected to the customer", |call| {
        call.state == TestCallState::Up
    })?;
    fixture.check_two_way_audio(&call, &fixture.anna, &anna_call)?;
    fixture.clara.phone.wait(&rang.id, "clara's phone stops ringing", |call| {
        call.state == TestCallState::Ended(CallEndReason::Cancelled)
    })?;
    fixture.hang_up(&call, &fixture.anna, &anna_call)
}

#[test]
fn blf_shows_colleague_state_and_allows_pickup() -> anyhow::Result<()> {
    let mut fixture = start_fixture(3)?;
    let phone = &fixture.anna.phone;
    let subscription = phone.subscribe_blf(fixture.sip(), "clara", "anna");
    let shows = |fixture: &CallFixture, expected: &str| {
        let now = |call: &TestPhoneCall| {
            call.notifications.last().is_some_and(|body| body.contains(expected))
        };
        let shown =
            fixture.anna.phone.wait(&subscription, &format!("the BLF state is {expected}"), now)?;
        anyhow::Ok(shown.notifications.last().cloned().unwrap_or_default())
    };
    shows(&fixture, "state=\"full\"")?;
    fixture.clara.phone.set_policy(CallAnswerPolicy::Ring);
    let call = fixture.dial("5002");
    let early = shows(&fixture, "<state>early</state>")?;
    ensure!(
        early.contains("sip:1234@"),
        "the BLF notification does not show the caller ID: {early}"
    );
    let anna_call = phone.pick_up(fixture.sip(), &early, "anna");
    phone.wait(&anna_call, "anna is connected to the customer", |call| {
        call.state == TestCallState::Up
    })?;
    fixture.check_two_way_audio(&call, &fixture.anna, &anna_call)?;
    shows(&fixture, "</dialog-info>")?;
    fixture.hang_up(&call, &fixture.anna, &anna_call)?;

    // The BLF subscription must keep receiving updates after the Raft leader is killed.
    let leader = fixture.cluster.leader(1)?;
    fixture.cluster.kill(&leader)?;
    fixture.clara.phone.set_policy(CallAnswerPolicy::Answer);
    let call = fixture.dial("5002");
    shows(&fixture, "<state>confirmed</state>")?;
    fixture.customer.phone.hang_up(&call);
    let free = |call: &TestPhoneCall| {
        call.notifications.last().is_some_and(|body| !body.contains("<state>"))
    };
    fixture.anna.phone.wait(&subscription, "the BLF state is idle", free)?;
    Ok(())
}

#[test]
fn softphone_calls_colleague_and_starts_break_by_star_code() -> anyhow::Result<()> {
    let fixture = CallFixture::start(
        "---\nkind: Agent\nname: erik\npassword: erik-secret\nqueues: [support]\nstart: ready\n",
    )?;
    let host = fixture.sip();
    let mut phone = Softphone::start(&fixture.ports, host, "erik", "erik-secret")?;
    let is_registered =
        |agent: &Value| agent["contacts"].as_array().is_some_and(|it| it.len() == 1);
    fixture.cluster.query_until(&["agent", "show", "erik"], is_registered)?;

    phone.send_command(&format!("dial sip:boris@{host}"))?;
    let answered = fixture.boris.wait_for_new_call(0)?;
    phone.wait_for("CALL_ESTABLISHED")?;
    fixture.boris.send_tone(&answered.id)?;
    fixture.cluster.query_until(&["agent", "show", "erik"], |agent| has_state(agent, "talking"))?;
    phone.send_command("hangup")?;
    fixture.boris.wait_for_hangup(&answered.id)?;
    fixture.cluster.query_until(&["agent", "show", "erik"], |agent| has_state(agent, "ready"))?;

    phone.send_command(&format!("dial sip:*14@{host}"))?;
    let on_break = |agent: &Value| has_state(agent, "not-ready") && agent["reason"] == "break";
    fixture.cluster.query_until(&["agent", "show", "erik"], on_break)?;
    phone.wait_for("CALL_CLOSED")
}

#[test]
#[ignore = "requires linphone-cli, which `make nightly` installs"]
fn linphone_transfer_survives_gateway_crash() -> anyhow::Result<()> {
    let erik = "---\nkind: Queue\nname: help\n---\nkind: Number\nname: \"5003\"\nroute: { queue: help }\n\
                ---\nkind: Agent\nname: erik\npassword: erik-secret\nqueues: [help]\nstart: ready\n";
    let options = DevClusterOptions { gateways: 2, ..DevClusterOptions::with_config(erik) };
    let mut fixture =
        CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    let mut phone = LinphoneProcess::start(&fixture.ports, fixture.sip(), "erik", "erik-secret")?;
    let is_registered =
        |agent: &Value| agent["contacts"].as_array().is_some_and(|it| it.len() == 1);
    fixture.cluster.query_until(&["agent", "show", "erik"], is_registered)?;

    let call = fixture.dial("5003");
    phone.wait_for("Receiving new incoming call")?;
    phone.send_command("answer")?;
    fixture
        .customer
        .phone
        .wait(&call, "the customer is answered", |call| call.state == TestCallState::Up)?;
    phone.send_command("pause 1")?;
    phone.wait_for("paused")?;
    phone.send_command(&format!("call sip:boris@{}", fixture.sip()))?;
    let boris_call = fixture.boris.wait_for_new_call(0).with_context(|| phone.output())?.id;
    phone.wait_for("Call 2 with")?;
    phone.send_command("transfer 1 --to-call 2")?;
    fixture
        .check_two_way_audio(&call, &fixture.boris, &boris_call)
        .with_context(|| phone.output())?;
    fixture.cluster.query_until(&["agent", "show", "erik"], |agent| has_state(agent, "ready"))?;

    fixture.cluster.kill("g1")?;
    fixture
        .customer
        .phone
        .wait(&call, "the call fails over to the other gateway", |call| call.moved_at.is_some())?;
    fixture.check_two_way_audio(&call, &fixture.boris, &boris_call)?;
    fixture.hang_up(&call, &fixture.boris, &boris_call)
}
