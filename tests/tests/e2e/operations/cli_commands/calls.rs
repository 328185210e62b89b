//! The commands for live calls and voicemail.

use super::*;

/// Returns the ID of a call that Anna has answered.
pub(super) fn handle_waiting_calls(cli: &Cli, phones: &Phones) -> anyhow::Result<String> {
    cli.run("agent login anna")?;
    cli.expect(
        "agent not-ready anna --reason lunch",
        json!({ "state": "not-ready", "reason": "lunch" }),
    )?;
    let (sip_call, call) = cli.queue_call(&phones.caller)?;
    cli.run(&format!("call callback {call}"))?;
    phones.caller.phone.wait(&sip_call, "the caller is disconnected", |call| {
        matches!(call.state, TestCallState::Ended(_))
    })?;
    cli.wait("queue show support", json!({ "callbacks": 1 }))?;
    cli.run(&format!("call cancel-callback {call}"))?;
    cli.wait("queue show support", json!({ "callbacks": 0 }))?;
    let placed = cli.run("call place +49305551234 --queue support --set lead=4711")?;
    let call = placed["call"].as_str().context("the callback has no ID")?;
    let changed = cli.text(&format!("call change {call} --set lead= --set ticket=T-9"))?;
    ensure!(changed.contains("T-9") && !changed.contains("lead"), "{changed}");
    cli.run(&format!("call cancel-callback {call}"))?;

    let (_, call) = cli.queue_call(&phones.caller)?;
    cli.run(&format!("call change {call} --priority 1"))?;
    cli.expect("queue show support", json!({ "waiting": [{ "call": call, "priority": 1 }] }))?;
    cli.run("agent next anna")?;
    cli.wait(&format!("call show {call}"), json!({ "state": "talking", "agent": "anna" }))?;
    Ok(call)
}

pub(super) fn control_calls(cli: &Cli, phones: &Phones, call: &str) -> anyhow::Result<()> {
    let Phones { caller, anna, boris } = phones;
    let act = |action: &str, rest: &str| cli.run(&format!("call {action} {call} {rest}"));
    let anna_call = anna.wait_for_new_call(0)?.id;
    anna.send_tone(&anna_call)?;
    caller.wait_for_tone("Anna's tone", anna.hz.into())?;
    act("hold", "anna")?;
    caller.wait_for_tone_end("Anna's tone", anna.hz.into())?;
    act("resume", "anna")?;
    caller.wait_for_tone("Anna's tone", anna.hz.into())?;
    cli.expect(&format!("call record {call} pause"), json!({ "recording_state": "paused" }))?;
    let resumed = act("record", "resume")?;
    ensure!(resumed["recording_state"] != "paused", "the pause has not ended: {resumed}");

    // Returns the SIP Call-ID of Boris's call once Anna hears him.
    let consult = || {
        let before = boris.phone.calls().len();
        act("consult", "anna agent:boris")?;
        let boris_call = boris.wait_for_new_call(before)?.id;
        boris.send_tone(&boris_call)?;
        anna.rtp.clear();
        anna.wait_to_hear(&[boris], &[]).map(|()| boris_call)
    };
    let boris_call = consult()?;
    act("swap", "anna")?;
    anna.wait_to_hear(&[], &[boris])?;
    act("take-back", "anna")?;
    boris.wait_for_hangup(&boris_call)?;
    cli.wait("agent list", json!([{ "name": "boris", "state": "ready" }]))?;
    consult()?;
    act("conference", "anna")?;
    caller.wait_for_tone("Boris's tone", boris.hz.into())?;
    act("participant", "anna hold consulted")?;
    caller.wait_for_tone_end("Boris's tone", boris.hz.into())?;
    act("participant", "anna resume consulted")?;
    act("leave", "anna")?;
    anna.wait_for_hangup(&anna_call)?;

    cli.wait("agent show anna", json!({ "state": "wrap-up" }))?;
    cli.expect("agent extend-wrap-up anna 8m", json!({ "state": "wrap-up" }))?;
    cli.run("agent disposition anna sold")?;
    cli.expect("agent answer anna order=4711", json!({ "answers": { "order": "4711" } }))?;
    cli.expect("agent forward anna +491715550123", json!({ "when": "always" }))?;
    cli.expect("agent forward anna --off", json!({ "number": null }))?;
    cli.expect("agent ready anna", json!({ "state": "ready" }))?;
    let is_with = |agent: &str| {
        cli.wait(&format!("call show {call}"), json!({ "state": "talking", "agent": agent }))
    };
    let before = anna.phone.calls().len();
    act("consult", "boris agent:anna")?;
    anna.send_tone(&anna.wait_for_new_call(before)?.id)?;
    boris.rtp.clear();
    boris.wait_to_hear(&[anna], &[])?;
    act("complete", "boris")?;
    is_with("anna")?;

    cli.run("agent not-ready anna")?;
    act("transfer", "anna queue:sales")?;
    cli.wait("queue show sales", json!({ "waiting": [{ "call": call }] }))?;
    cli.run("agent ready boris")?;
    act("pull", "boris")?;
    is_with("boris")?;
    ensure!(cli.text("top --once")?.contains("support"));
    monitor_call(cli, call)?;
    act("hangup", "")?;
    cli.wait("call list --ended", json!([{ "call": call }]))?;
    cli.expect("agent logout anna", json!({ "state": "logged-out" }))?;
    cli.run("agent reset-sso anna")?;
    cli.run("agent reset-totp anna")?;
    cli.run("agent access")?;
    cli.expect("agent set-password anna --clear", json!({ "name": "anna", "done": "cleared" }))?;
    cli.expect("agent invite anna --link-only", json!([{ "name": "anna", "sent": false }]))?;
    cli.expect("agent deactivate anna", json!({ "changes": [{ "action": "changed" }] }))?;
    cli.expect("agent show anna", json!({ "deactivated": true }))?;
    cli.expect("agent reactivate anna", json!({ "changes": [{ "action": "changed" }] }))?;
    cli.wait(
        "audit search --method Users.Deact",
        json!([{ "subject": "agent anna: deactivate" }]),
    )?;
    Ok(())
}

/// Sam monitors the call that Boris is handling, and then takes it over.
fn monitor_call(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let show = format!("call show {call}");
    cli.expect("call follow boris --as sam", json!({ "monitoring": { "following": true } }))?;
    cli.wait(&show, json!({ "monitors": [{ "mode": "listen", "state": "connected" }] }))?;
    ensure!(cli.run("call stop-monitoring --as sam")?["monitoring"].is_null());
    cli.run(&format!("call monitor {call} --as sam --mode barge"))?;
    cli.wait(&show, json!({ "monitors": [{ "mode": "barge", "state": "connected" }] }))?;
    cli.expect(&format!("call take-over {call} --as sam"), json!({ "agent": "sam" })).map(drop)
}

pub(super) fn handle_voicemail(cli: &Cli, caller: &TestCaller) -> anyhow::Result<()> {
    let (call, media) = caller.call(cli.cluster.sip(1), "5001")?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(500, 8_000.0, G711Law::Mu));
    hold_for("the call stays connected", Duration::from_secs(3), || {
        caller.phone.get_call(&call).is_some_and(|call| call.state == TestCallState::Up)
    })?;
    caller.phone.hang_up(&call);
    cli.wait("voicemail list", json!([{ "id": 1, "mails": [{ "state": "refused" }] }]))?;
    cli.expect("voicemail resend 1", json!([{ "id": 1 }]))?;
    cli.text("voicemail save 1 voicemail.wav")?;
    cli.check_wav("voicemail.wav")?;
    cli.wait("transcript get --voicemail 1", json!({ "voicemail_id": 1, "state": "ready" }))?;
    cli.expect("voicemail take 1 anna", json!([{ "state": "taken", "taken_by": "anna" }]))?;
    cli.expect("voicemail called-back 1 anna", json!([{ "state": "called-back" }]))?;
    cli.expect("voicemail reopen 1", json!([{ "state": "new" }]))?;
    cli.expect("voicemail done 1", json!([{ "state": "done" }]))?;
    cli.expect("voicemail delete 1", json!([{ "state": "deleted" }]))?;

    ensure!(cli.text("flow show mailbox")?.contains("support"));
    ensure!(cli.text("flow try mailbox")?.contains("beep"));
    cli.wait("flow stats mailbox --from=-1h", json!([{ "came": 1 }]))?;
    Ok(())
}
