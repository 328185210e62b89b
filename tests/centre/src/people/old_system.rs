//! The system that the centre is replacing, and the agents who send its calls back with a result.

use std::{
    net::{SocketAddr, UdpSocket},
    thread,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::{
    condition_polling::{unix_ms, wait_for_command},
    fixtures::conversation_fixture::ConversationClient,
    http_client,
};

use super::{
    LOGIN_PASSWORD, Stage,
    call::{Call, Handset},
    customer::{FAULT_MS_MAX, MAIN_NUMBER, QUEUE_PATIENCE_MS, choose},
};
use crate::ledger::{EndReason, Event, Purpose};

/// How long the agent may take to send a customer back, also across a failover.
const HAND_BACK_PATIENCE_MS: u64 = 45_000;

/// Hands a customer over, to the gateway `first` if that is in service. The customer asks to go back once
/// `is_done` is true for the time talked.
pub(crate) fn hand_over(
    stage: &Stage<'_>,
    number: &str,
    first: usize,
    is_done: impl Fn(u64) -> bool,
) -> anyhow::Result<()> {
    let phone = stage.old_system.as_ref().context("the day has no old system")?;
    let handset = Handset::new(stage, phone, number)?;
    let index = if is_in_service(phone.address, stage.gateways[first]) { first } else { 1 - first };
    let header = format!("User-to-User: ACCT-{}\r\n", number.trim_start_matches('+'));
    let gateway = stage.gateways[index];
    let mut call = handset.dial_with_headers(gateway, MAIN_NUMBER, Purpose::HandOver, &header)?;
    if let Err(reason) = choose(&mut call, Purpose::HandOver) {
        call.hang_up(reason);
        return Ok(());
    }

    if call.wait_until(QUEUE_PATIENCE_MS, |call| call.speaker().is_some()) {
        let began_ms = unix_ms();
        call.wait_until(FAULT_MS_MAX, |_| is_done(unix_ms() - began_ms));
        handset.write(Event::AskedToGoBack { call: call.id.clone() });
        let referral = |call: &Call<'_>| phone.get_call(&call.id)?.referrals.pop();
        call.wait_until(HAND_BACK_PATIENCE_MS, |call| referral(call).is_some());
        if let Some(address) = referral(&call) {
            handset.write(Event::HandedBack { call: call.id.clone(), address });
            phone.notify_refer(&call.id, 200);
            call.stay(HAND_BACK_PATIENCE_MS);
        }
    }
    call.hang_up(EndReason::GaveUp);
    Ok(())
}

/// Sends the health check of a PBX.
fn is_in_service(own: SocketAddr, gateway: SocketAddr) -> bool {
    let ask = || {
        let socket = UdpSocket::bind((own.ip(), 0))?;
        socket.set_read_timeout(Some(Duration::from_millis(500)))?;
        socket.connect(gateway)?;
        let (from, id) = (socket.local_addr()?, fastrand::u64(..));
        let request = format!(
            "OPTIONS sip:{gateway} SIP/2.0\r\nVia: SIP/2.0/UDP {from};branch=z9hG4bK{id}\r\n\
             Max-Forwards: 70\r\nFrom: <sip:{from}>;tag=1\r\nTo: <sip:{gateway}>\r\nCall-ID: {id}\r\n\
             CSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n"
        );
        socket.send(request.as_bytes())?;
        let mut response = [0; 11];
        socket.recv(&mut response).map(|_| response)
    };
    ask().is_ok_and(|it| it.ends_with(b"200"))
}

/// Reads the customer's account, notes a result, and transfers the call back when the customer asks.
pub(super) fn send_back(stage: &Stage<'_>, agent: &str, call: &mut Call<'_>) -> anyhow::Result<()> {
    let customer = call.speaker().context("nobody speaks")?.to_owned();
    let began_ms = unix_ms();

    // The agent keeps talking while the page loads.
    thread::scope(|scope| {
        let noting = scope.spawn(|| {
            wait_for_command("the result is noted", || note_result(stage, agent, &customer).ok())
        });
        call.wait_until(FAULT_MS_MAX, |_| noting.is_finished());
        noting.join().ok().context("the thread has panicked")?
    })?;

    let has_asked = |_: &Call<'_>| {
        stage.ledger.any_since(began_ms - 1_000, |entry| {
            entry.who == customer && matches!(entry.event, Event::AskedToGoBack { .. })
        })
    };
    // A transfer that a failing gateway has swallowed is made again.
    for _ in 0..3 {
        if call.wait_until(FAULT_MS_MAX, |call| has_asked(call) && call.speaker().is_some()) {
            call.transfer(&format!("sip:old-ivr@{}", stage.gateways[0]));
            call.stay(10_000);
        }
    }
    Ok(())
}

/// Uses the agent's own login, so that the account is one that the agent can see.
fn note_result(stage: &Stage<'_>, agent: &str, customer: &str) -> anyhow::Result<()> {
    let desk = stage.api.desk;
    let login = json!({ "name": agent, "password": LOGIN_PASSWORD }).to_string();
    let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", &login)?;
    let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
    let credentials = format!("Cookie: {}\r\nOrigin: http://{desk}", cookie.context(body)?);
    let page = ConversationClient { desk, credentials };

    let listed = stage.api.get("/calls")?;
    let mut calls = listed["calls"].as_array().into_iter().flatten();
    let id = calls.find(|it| it["caller"] == customer).and_then(|it| it["call_id"].as_str());
    let line = format!("PATCH /api/v1/calls/{}", id.context("the call is not listed")?);
    let (status, card) = page.request(&line, &json!({ "variables": { "result": agent } }))?;
    ensure!(status == 200, "{card}");

    let account = card["variables_by_name"]["account"].as_str().unwrap_or_default().to_owned();
    stage.ledger.write(agent, Event::Saw { customer: customer.to_owned(), account });
    Ok(())
}
