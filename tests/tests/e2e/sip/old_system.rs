//! Tests how calls and their data pass between Cordboard and another SIP system, with the trunk of the
//! migration guide. The fixture's customer is that system.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::{
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::sip_test_phone::{CallAnswerPolicy, CallEndReason, TestCallState, TestPhoneCall},
    port_reservation::ReservedPortRange,
};

const GUIDE: &str = include_str!("../../../../docs/guides/telephony/migration.md");
const ACCOUNT: &str = "User-to-User: 04414343542d34373131;encoding=hex\r\nX-Unlisted: 7\r\n";
const OVERFLOW: &str = "
--- { kind: Number, name: '5008', route: { queue: shut } }
--- { kind: Queue, name: shut, answer: on-agent, join: [{ when: { nobody: [ready] }, do: { number: '7001' } }] }
";
const PASSING_ON: &str = "
--- { kind: Number, name: '5009', route: { flow: pass-on } }
--- { kind: Flow, name: pass-on, steps: [{ number: '7001' }] }
";

/// Returns the fixture, and the old system's side of the calls that Cordboard places.
fn start(gateways: u16, extra: &str) -> anyhow::Result<(CallFixture, CallParticipant)> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let old = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
    let example = GUIDE.split("```yaml\n").nth(1).and_then(|it| it.split("```").next());
    let trunk = example.context("the guide has an example")?.replace("192.0.2.40", "127.0.0.1");
    let config = format!("---\n{}{extra}", trunk.replace("5060", &old.port().to_string()));
    Ok((CallFixture::start_with_gateways(ports, gateways, &config)?, old))
}

/// Hands a call over to Anna, and returns the old system's Call-ID and Cordboard's ID.
fn hand_over(fixture: &CallFixture, headers: &str) -> anyhow::Result<(String, String)> {
    fixture.cluster.query_until(&["call", "list"], |calls| *calls == json!([]))?;
    let before = fixture.anna.phone.calls().len();
    let call =
        fixture.customer.phone.call_with_headers(fixture.sip(), "5000", "+4917012345", headers);
    let answered = fixture.anna.wait_for_new_call(before)?.id;
    fixture.check_two_way_audio(&call, &fixture.anna, &answered)?;
    Ok((call, fixture.call_id()?))
}

fn wait_for_refer(fixture: &CallFixture, call: &str) -> anyhow::Result<TestPhoneCall> {
    fixture.customer.phone.wait(call, "a REFER arrives", |it| !it.referrals.is_empty())
}

fn wait_for_explanation(fixture: &CallFixture, id: &str, text: &str) -> anyhow::Result<String> {
    let has_text = |shown: &serde_json::Value| shown.to_string().contains(text);
    Ok(fixture.cluster.query_until(&["call", "explain", id], has_text)?.to_string())
}

#[test]
fn call_arrives_with_an_account_and_goes_back_with_a_result_across_a_gateway_kill()
-> anyhow::Result<()> {
    let (mut fixture, old) = start(2, "")?;
    let (call, id) = hand_over(&fixture, ACCOUNT)?;
    fixture.call_command(&["change", &id, "--set", "result=paid in full"])?;
    fixture.cluster.kill("g1")?;
    fixture.customer.phone.wait_reinvited(1)?;

    fixture.call_command(&["transfer", &id, "anna", "number:old-ivr"])?;
    let expected = format!(
        "<sip:7001@127.0.0.1:{}?User-to-User=04414343542d34373131%3Bencoding%3Dhex&X-Result=paid%20in%20full>",
        old.port()
    );
    let referred = wait_for_refer(&fixture, &call)?;
    ensure!(referred.referrals == [expected], "{referred:#?}");
    fixture.customer.phone.notify_refer(&call, 200);
    fixture.customer.wait_for_hangup(&call)?;
    ensure!(old.phone.calls().is_empty(), "no second channel is used");

    wait_for_explanation(&fixture, &id, "handed the call back")?;
    let contact =
        fixture.cluster.query_until(&["contact", "get", &id], |it| it["outcome"] == "completed")?;
    ensure!(
        contact["variables"] == json!({ "account": "ACCT-4711", "result": "paid in full" }),
        "{contact}"
    );
    Ok(())
}

#[test]
fn flow_hands_a_call_back_at_once_and_a_failover_does_not_dial_the_target_too() -> anyhow::Result<()>
{
    let (mut fixture, old) = start(2, PASSING_ON)?;
    let call = fixture.customer.phone.call(fixture.sip(), "5009", "+4917012345");
    wait_for_refer(&fixture, &call)?;
    let id = fixture.call_id()?;

    fixture.customer.phone.set_refer_status(491);
    fixture.cluster.kill("g1")?;
    fixture.customer.phone.wait(&call, "a second REFER", |it| it.referrals.len() == 2)?;
    fixture.customer.phone.notify_refer(&call, 200);
    fixture.customer.wait_for_hangup(&call)?;
    wait_for_explanation(&fixture, &id, "handed the call back")?;
    ensure!(old.phone.calls().is_empty(), "no second channel is used");
    Ok(())
}

#[test]
fn refused_or_failed_hand_back_loses_no_call() -> anyhow::Result<()> {
    let (fixture, old) = start(1, "")?;

    // The target is busy, so the call returns to its queue. The next time, the trunk just hangs up.
    let (call, id) = hand_over(&fixture, "")?;
    fixture.call_command(&["transfer", &id, "anna", "number:old-ivr"])?;
    wait_for_refer(&fixture, &call)?;
    fixture.customer.phone.notify_refer(&call, 486);
    let again = fixture.anna.wait_for_new_call(1)?.id;
    fixture.check_two_way_audio(&call, &fixture.anna, &again)?;
    fixture.anna.phone.refer(&again, &format!("sip:old-ivr@{}?X-Result=late", fixture.sip()));
    fixture.customer.phone.wait(&call, "a second REFER", |it| it.referrals.len() == 2)?;
    fixture.customer.phone.hang_up(&call);
    ensure!(wait_for_explanation(&fixture, &id, "handed the call back")?.contains("late"));

    // Without REFER the call is bridged, and the old system can return it, but only to the centre.
    fixture.customer.phone.set_refer_status(405);
    let (call, id) = hand_over(&fixture, ACCOUNT)?;
    fixture.call_command(&["transfer", &id, "anna", "number:old-ivr"])?;
    let bridged = old.wait_for_new_call(0)?;
    ensure!(bridged.header("User-to-User") == Some("04414343542d34373131;encoding=hex"));
    ensure!(bridged.header("X-Unlisted").is_none(), "{}", bridged.text);
    fixture.check_two_way_audio(&call, &old, &bridged.id)?;

    old.phone.refer(&bridged.id, "tel:+19005550101");
    old.phone.wait(&bridged.id, "refused", |it| it.response_to("REFER") == Some(603))?;
    old.phone.refer(&bridged.id, &format!("sip:5002@{}?X-Result=verified", fixture.sip()));
    let clara = fixture.clara.wait_for_new_call(0)?.id;
    old.wait_for_hangup(&bridged.id)?;
    fixture.check_two_way_audio(&call, &fixture.clara, &clara)?;
    fixture.hang_up(&call, &fixture.clara, &clara)?;
    ensure!(wait_for_explanation(&fixture, &id, "verified")?.contains("did not accept the REFER"));
    Ok(())
}

#[test]
fn unanswered_call_is_redirected_and_replaces_is_refused() -> anyhow::Result<()> {
    let (fixture, old) = start(1, OVERFLOW)?;
    let phone = &fixture.customer.phone;
    let refusal = |number: &str, headers: &str| {
        let call = phone.call_with_headers(fixture.sip(), number, "+4917012345", headers);
        phone.wait(&call, "the call ends", |it| matches!(it.state, TestCallState::Ended(_)))
    };

    let moved = refusal("5008", ACCOUNT)?;
    let target = format!("<sip:7001@127.0.0.1:{}?User-to-User=0441", old.port());
    ensure!(moved.state == TestCallState::Ended(CallEndReason::Refused(302)), "{moved:#?}");
    ensure!(moved.header("Contact").is_some_and(|it| it.starts_with(&target)), "{}", moved.text);
    fixture.cluster.query_until(&["call", "list"], |calls| *calls == json!([]))?;

    let refused = refusal("5000", "Replaces: a@b;to-tag=1;from-tag=2\r\n")?;
    ensure!(refused.state == TestCallState::Ended(CallEndReason::Refused(481)), "{refused:#?}");
    Ok(())
}

#[test]
fn bad_headers_are_explained_and_a_failed_caller_id_is_not_asserted() -> anyhow::Result<()> {
    let (fixture, old) = start(1, "")?;
    fixture.customer.phone.set_refer_status(405);
    let long = "x".repeat(257);
    for (verstat, shown, is_asserted) in [("Passed-A", "passed", true), ("Failed", "failed", false)]
    {
        let headers = format!(
            "User-to-User: 04zz;encoding=hex\r\nX-Result: {long}\r\nX-Twilio-VerStat: TN-Validation-{verstat}\r\n"
        );
        let (call, id) = hand_over(&fixture, &headers)?;
        let before = old.phone.calls().len();
        fixture.call_command(&["transfer", &id, "anna", "number:old-ivr"])?;
        let bridged = old.wait_for_new_call(before)?;
        ensure!(bridged.header("P-Asserted-Identity").is_some() == is_asserted, "{}", bridged.text);
        fixture.hang_up(&call, &old, &bridged.id)?;

        let shown_all =
            wait_for_explanation(&fixture, &id, "User-to-User: it is not in hexadecimal")?;
        ensure!(shown_all.contains("X-Result: it is longer than 256 bytes"), "{shown_all}");
        ensure!(shown_all.contains(&format!("\"caller-verification\":\"{shown}\"")), "{shown_all}");
    }
    Ok(())
}

#[test]
fn destination_can_name_a_host_of_a_trunk() -> anyhow::Result<()> {
    let (fixture, old) = start(1, "")?;
    fixture.cluster.apply(&format!(
        "--- {{ kind: Trunk, name: sbc, addresses: [192.0.2.9], hosts: [{{ host: localhost, port: {} }}], \
         send_headers: {{ X-Account: account }} }}
--- {{ kind: Destination, name: outsourcer, sip: 'sip:desk@localhost' }}",
        old.port()
    ))?;
    let (call, id) = hand_over(&fixture, ACCOUNT)?;
    fixture.call_command(&["consult", &id, "anna", "number:outsourcer"])?;
    let bridged = old.wait_for_new_call(0)?;
    ensure!(bridged.header("X-Account") == Some("ACCT-4711"), "{}", bridged.text);
    fixture.call_command(&["complete", &id, "anna"])?;
    fixture.check_two_way_audio(&call, &old, &bridged.id)
}
