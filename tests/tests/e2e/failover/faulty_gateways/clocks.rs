//! A gateway whose clock is wrong when it starts, and jumps during a call.

use std::net::TcpStream;

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use serde_json::Value;
use tests::{
    audio::recording_comparison::{Channel, exchange_tones},
    condition_polling::{DEFAULT_TIMEOUT, unix_ms, wait_for},
    http_client,
};

use super::{Installation, network::register};
use crate::recording::recording_audio::{LONGER_THAN_A_CHUNK, download};

#[test]
#[ignore = "takes a minute; `make nightly` runs it"]
fn wrong_clock_changes_no_recording_and_locks_no_phone_out() -> anyhow::Result<()> {
    let mut it = Installation::start_with_flags(vec!["--open".to_owned()])?;
    let login = r#"{"name": "dora", "password": "dora-secret"}"#;
    let (_, session) = http_client::post(it.calls.cluster.desk()?, "/api/Desk/LogIn", "", login)?;
    let phone = &serde_json::from_str::<Value>(&session)?["phone"];
    let (user, password) =
        phone["user"].as_str().zip(phone["password"].as_str()).context(session)?;

    for hours in [8, -8, 400 * 24, -400 * 24] {
        it.machines.set_clock_offset("g1", hours * 3_600)?;
        it.restart(1, &[])?;
        it.wait_until_both_serve()?;

        it.calls.boris.phone.register(it.calls.sip(), "boris", "boris-secret")?;
        register(&TcpStream::connect(it.calls.sip())?, user, password)?;
        check_refusal_time(&it)?;
        check_recording(&mut it, hours).with_context(|| format!("{hours} hours"))?;
    }
    Ok(())
}

#[test]
fn gateway_whose_clock_is_before_its_certificate_does_not_start() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    it.gateways[0].stop(Signal::SIGKILL)?;
    it.machines.set_clock_offset("g1", -8 * 3_600)?;
    it.gateways[0].start()?;
    wait_for("the log says why", || it.calls.cluster.logs().find("certificate not valid yet"))?;
    ensure!(it.options_status(1).is_none());
    it.check_call(2, "5000")
}

fn check_refusal_time(it: &Installation) -> anyhow::Result<()> {
    let before_ms = unix_ms();
    let _call = it.calls.dial("5999");
    let is_now = |ms: u64| (before_ms - 2_000..unix_ms() + 2_000).contains(&ms);
    it.calls
        .cluster
        .query_until(&["call", "list", "--refused"], |rows| {
            rows[0]["last_ms"].as_u64().is_some_and(is_now)
        })
        .map(drop)
}

fn check_recording(it: &mut Installation, hours: i64) -> anyhow::Result<()> {
    let calls = &mut it.calls;
    let (call, agent_call) = calls.connect_to_anna()?;
    let id = calls.call_id()?;
    it.machines.set_clock_offset("g1", -hours * 3_600)?;
    let parties = [(&mut calls.customer, call.as_str()), (&mut calls.anna, agent_call.as_str())];
    let began_ms = unix_ms();
    exchange_tones(parties, [300, 1_300], LONGER_THAN_A_CHUNK)?;
    calls.hang_up(&call, &calls.anna, &agent_call)?;

    let recording = download(&calls.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    ensure!(recording.gaps.is_empty(), "{}", recording.details);
    ensure!(recording.has_frequency(Channel::Customer, 300, began_ms..began_ms + 1_000));
    ensure!(recording.has_frequency(Channel::Agent, 1_300, began_ms..began_ms + 1_000));
    Ok(())
}
