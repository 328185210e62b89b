//! Tests that a user cannot open a customer's history by dialling or typing their address.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::{
        call_fixture::CallParticipant,
        conversation_fixture::{ConversationClient, ConversationFixture, decimal_id},
    },
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState, TestPhoneCall},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const CUSTOMER: &str = "+4930777888";
/// Nora supervises `north`. Nobody serves `south`, so only an admin reads its conversations.
const TEXT_CONFIG: &str = "\
kind: Queue\nname: north\nchannel: chat\n---\n\
kind: Queue\nname: south\nchannel: chat\n---\n\
kind: Inbox\nname: north\ntype: api\nroute: { queue: north }\n---\n\
kind: Inbox\nname: south\ntype: api\nroute: { queue: south }\n---\n\
kind: Team\nname: north\nqueues: [north]\n---\n\
kind: Agent\nname: nora$\npassword: a-secret\nrole: supervisor\nleads: [north]\n";
/// `CARRIER` and `PHONE` stand for ports.
const VOICE_CONFIG: &str = "
--- { kind: Centre, name: main, country: DE, number: '+4930555000' }
--- { kind: Trunk, name: carrier, hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Queue, name: returns, callback: true }
--- { kind: Agent, name: dora, password: a-secret, contact: 'sip:dora@127.0.0.1:PHONE', queues: [returns], start: ready, calls_out: all }
";

/// Posts a message with the customer's phone number, and returns the conversation's ID.
fn post(client: &ConversationClient, inbox: &str, from: &str, id: &str) -> anyhow::Result<String> {
    let message = json!({ "from": from, "id": id, "text": "Hello", "phone": CUSTOMER });
    let receipt = client.post(&format!("/inboxes/{inbox}/messages"), &message)?;
    Ok(receipt["conversation_id"].as_str().context("the receipt has no ID")?.to_owned())
}

/// Waits until the phone's `order`th call rings, and returns its ID.
fn ringing(participant: &CallParticipant, order: u64) -> anyhow::Result<String> {
    let rings = |call: &TestPhoneCall| call.order == order && call.state == TestCallState::Ringing;
    Ok(participant.phone.wait_any("the phone rings", rings)?.id)
}

fn may_read(user: &ConversationClient, conversation: &str) -> anyhow::Result<bool> {
    let line = format!("GET /api/v1/conversations/{conversation}");
    let (status, body) = user.request(&line, &Value::Null)?;
    ensure!([200, 403].contains(&status), "{status} {body}");
    Ok(status == 200)
}

#[test]
fn dialled_customers_history_opens_only_when_they_answer() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let phone = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Ring)?;
    let carrier = CallParticipant::new(&ports, 1_500, CallAnswerPolicy::Ring)?;
    let config = [TEXT_CONFIG, VOICE_CONFIG]
        .concat()
        .replace('$', "")
        .replace("CARRIER", &carrier.port().to_string())
        .replace("PHONE", &phone.port().to_string());
    let cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;
    let fixture = ConversationFixture::connect(cluster)?;
    let (api, dora) = (&fixture.api, fixture.log_in("dora")?);
    let secret = wait_for("the inbox takes messages", || post(api, "south", "ada", "1").ok())?;

    let place = |client: &ConversationClient, request: Value| {
        let placed = wait_for("the call is placed", || client.post("/calls", &request).ok())?;
        anyhow::Ok(placed["call_id"].as_str().context("the call has no ID")?.to_owned())
    };
    // Whether Dora reads the conversation, finds it in the list, and has earlier calls on her card.
    let access = |call: &str| {
        let request = json!({ "call_id": decimal_id(call)? });
        let listed = dora.rpc("Conversations/ListCustomerContacts", &request)?.to_string();
        let card = dora.rpc("Desk/GetCallCard", &json!({ "call": call }))?;
        let is_listed = listed.contains(&decimal_id(&secret)?);
        anyhow::Ok([may_read(&dora, &secret)?, is_listed, card["contacts"][0].is_object()])
    };
    let click = json!({ "agent": "dora", "to": CUSTOMER });

    // The customer does not answer the first call, which becomes their earlier call.
    let call = place(&dora, click.clone())?;
    phone.phone.answer(&ringing(&phone, 1)?);
    carrier.phone.reject(&ringing(&carrier, 1)?, 486);
    wait_for("the call has ended", || {
        api.get(&format!("/calls/{call}")).ok().filter(|it| it["state"] == "ended")
    })?;
    ensure!(!may_read(&dora, &secret)?);
    fixture.cluster.query_until(&["call", "list", "--ended"], |calls| calls[0].is_object())?;

    let call = place(&dora, click)?;
    let own_leg = ringing(&phone, 2)?;
    ensure!(access(&call)? == [false; 3], "her own phone rings");
    phone.phone.answer(&own_leg);
    let customer_leg = ringing(&carrier, 2)?;
    ensure!(access(&call)? == [false; 3], "the customer's phone rings");
    carrier.phone.answer(&customer_leg);
    wait_for("the history opens", || access(&call).ok().filter(|it| *it == [true; 3]))?;
    carrier.phone.hang_up(&customer_leg);
    phone.wait_for_hangup(&own_leg)?;

    // A callback reserves the agent before it dials the customer.
    wait_for("Dora is ready", || fixture.cluster.query(&["agent", "ready", "dora"]).ok())?;
    let call = place(api, json!({ "queue": "returns", "to": CUSTOMER }))?;
    let customer_leg = ringing(&carrier, 3)?;
    ensure!(access(&call)? == [false; 3], "the callback rings");
    carrier.phone.answer(&customer_leg);
    wait_for("the history opens", || access(&call).ok().filter(|it| *it == [true; 3]))?;
    Ok(())
}

#[test]
fn address_that_a_user_types_links_nothing() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(TEXT_CONFIG)?;
    let (api, nora) = (&fixture.api, fixture.log_in("nora$")?);
    let by_phone = post(api, "south", "ada", "1")?;
    let by_sender = post(api, "north", "ada", "1")?;
    api.wait_for_state(&by_sender, "queued")?;
    api.act(&by_sender, "transfer", &json!({ "to_queue": "south" }))?;

    let typed = post(&nora, "north", "ada", "2")?;
    ensure!(typed != by_sender && post(&nora, "north", "ada", "3")? == typed);
    api.wait_for_state(&typed, "queued")?;
    fixture.cluster.query(&["agent", "login", "nora$"])?;
    nora.act(&typed, "take-over", &json!({}))?;

    let listed = nora.get(&format!("/conversations/{typed}/customer-contacts"))?;
    ensure!(listed["contacts"] == json!([]), "{listed}");
    ensure!(!may_read(&nora, &by_phone)? && !may_read(&nora, &by_sender)?);
    Ok(())
}
