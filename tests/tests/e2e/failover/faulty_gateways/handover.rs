//! Calls that begin or are answered while their gateway is draining.

use std::net::SocketAddr;

use anyhow::ensure;
use nix::sys::signal::Signal;
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState},
};

use super::Installation;

#[test]
fn caller_who_is_answered_at_the_handover_gets_no_more_music() -> anyhow::Result<()> {
    let it = Installation::start()?;
    let calls = &it.calls;
    calls.anna.phone.set_policy(CallAnswerPolicy::Ring);
    let call = calls.dial("5000");
    let ringing = calls.anna.phone.wait_any("the phone rings", |_| true)?.id;
    calls.customer.wait_for_music(&[])?;
    it.gateways[0].signal(Signal::SIGTERM)?;
    calls.cluster.query_until(&["gateway", "list"], |list| list[0]["draining"] == true)?;

    calls.anna.phone.answer(&ringing);
    let moved = calls.customer.phone.wait(&call, "the call moves", |it| it.moved_at.is_some())?;
    calls.customer.rtp.clear();
    calls.anna.phone.wait_reinvited(1)?;
    calls.check_two_way_audio(&call, &calls.anna, &ringing)?;

    check_single_stream(calls, moved.media)
}

#[test]
fn conference_that_moves_is_mixed_by_one_gateway() -> anyhow::Result<()> {
    let it = Installation::start()?;
    let calls = &it.calls;
    let (call, _) = calls.connect_to_anna()?;
    let id = calls.call_id()?;
    calls.call_command(&["consult", &id, "anna", "agent:boris"])?;
    calls.boris.send_tone(&calls.boris.wait_for_new_call(0)?.id)?;
    calls.anna.wait_to_hear(&[&calls.boris], &[&calls.customer])?;
    calls.call_command(&["conference", &id, "anna"])?;
    calls.customer.wait_to_hear(&[&calls.anna, &calls.boris], &[])?;

    it.gateways[0].signal(Signal::SIGTERM)?;
    let moved = calls.customer.phone.wait(&call, "the call moves", |it| it.moved_at.is_some())?;
    calls.customer.rtp.clear();
    check_single_stream(calls, moved.media)
}

/// An SBC that gets two streams may pass on either, and answer to the wrong one.
fn check_single_stream(calls: &CallFixture, source: Option<SocketAddr>) -> anyhow::Result<()> {
    calls.cluster.query_until(&["gateway", "list"], |list| list[0]["up"] == false)?;
    let packets = calls.customer.rtp.received();
    let overlap_ms = 20 * packets.iter().filter(|it| Some(it.from) != source).count();
    eprintln!("the previous gateway sent {overlap_ms} ms of audio after the move");
    ensure!(overlap_ms < 1_000, "{overlap_ms} ms");
    Ok(())
}

#[test]
fn draining_gateway_takes_an_emergency_call_and_tries_the_next_trunk() -> anyhow::Result<()> {
    let it = Installation::start()?;
    let calls = &it.calls;
    let failing = CallParticipant::new(&calls.ports, 300, CallAnswerPolicy::Reject(503))?;
    let working = CallParticipant::new(&calls.ports, 400, CallAnswerPolicy::Answer)?;
    for (priority, port) in [(1, failing.port()), (2, working.port())] {
        calls.cluster.apply(&format!(
            "{{ kind: Trunk, name: t{priority}, priority: {priority}, addresses: [127.0.0.{priority}/32], \
             hosts: [{{ host: 127.0.0.1, port: {port} }}] }}"))?;
    }
    calls.cluster.apply("{ kind: Centre, name: main, emergency: ['911'] }")?;
    calls.boris.phone.register(calls.sip(), "boris", "boris-secret")?;
    calls.cluster.query(&["gateway", "drain", "g1"])?;
    wait_for("g1 is draining", || (it.options_status(1)? == 503).then_some(()))?;

    let call = calls.boris.phone.call(calls.sip(), "911", "boris");
    calls.boris.phone.wait(&call, "the call is answered", |it| it.state == TestCallState::Up)?;
    working.wait_for_new_call(0)?;
    ensure!(failing.phone.calls().len() == 1);
    Ok(())
}
