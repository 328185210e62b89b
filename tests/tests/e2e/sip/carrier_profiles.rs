//! Tests each carrier profile against a mock that rejects what its carrier says that it rejects.

use std::sync::Arc;

use anyhow::ensure;
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::sip_test_phone::{CallAnswerPolicy, CallEndReason, TestCallState},
    port_reservation::ReservedPortRange,
};

/// Every call to the DID is forwarded to an external number, with the customer's caller ID.
const FORWARDING: &str = "
--- { kind: Centre, name: main, country: DE }
--- { kind: Trunk, name: inside, addresses: [127.0.0.1] }
--- { kind: Flow, name: away, steps: [{ number: '040555111' }] }
--- { kind: Number, name: '+4930555000', route: { flow: away } }
";
const LOGIN: &str = "login: { user: account7, realm: example.net, password: secret-of-the-line }";
const REGISTRATION: &str = "registration: { aor: 'sip:account7@example.net' }";

fn has_line(invite: &str, start: &str) -> bool {
    invite.lines().any(|line| line.starts_with(start))
}

/// Numbers are in E.164 form, and another party's caller ID needs the account's number in Diversion.
fn twilio_accepts(invite: &str) -> bool {
    ["INVITE sip:+4940555111@", "From: <sip:+491701234567@", "Diversion: <sip:+4930555000@"]
        .iter()
        .all(|start| has_line(invite, start))
}

fn telnyx_accepts(invite: &str) -> bool {
    twilio_accepts(invite) && has_line(invite, "X-Telnyx-Username: account7")
}

/// From names the account, and numbers have no plus sign.
fn sipgate_accepts(invite: &str) -> bool {
    [
        "INVITE sip:4940555111@sipconnect.sipgate.de ",
        "From: <sip:account7@sipconnect.sipgate.de>",
        "P-Preferred-Identity: <sip:491701234567@sipconnect.sipgate.de>",
    ]
    .iter()
    .all(|start| has_line(invite, start))
}

fn trunk(settings: &str, servers: &[&CallParticipant]) -> String {
    let hosts = servers.iter().map(|it| format!("{{ host: 127.0.0.1, port: {} }}", it.port()));
    let hosts = hosts.collect::<Vec<_>>().join(", ");
    format!("--- {{ kind: Trunk, name: carrier, hosts: [{hosts}], {settings} }}\n")
}

/// Places a call, and returns whether the carrier has accepted it.
fn is_accepted(fixture: &CallFixture) -> anyhow::Result<bool> {
    let phone = &fixture.customer.phone;
    let call = phone.call(fixture.sip(), "+4930555000", "01701234567");
    let state =
        phone.wait(&call, "the call is decided", |it| it.state != TestCallState::Calling)?.state;
    phone.hang_up(&call);
    Ok(state == TestCallState::Up)
}

#[test]
fn each_profile_satisfies_a_carrier_that_rejects_a_plain_trunk() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let carrier = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
    carrier.phone.require_auth("example.net", "account7", "secret-of-the-line");
    let fixture =
        CallFixture::start_on(ports, &(FORWARDING.to_owned() + &trunk(LOGIN, &[&carrier])))?;

    let carriers = [
        ("twilio", twilio_accepts as fn(&str) -> bool),
        ("telnyx", telnyx_accepts),
        ("sipgate", sipgate_accepts),
    ];
    for (profile, accepts) in carriers {
        // The previous profile, or at first none, must not be enough.
        carrier.phone.accept_only(accepts);
        let before = carrier.phone.calls().len();
        is_accepted(&fixture)?;
        ensure!(carrier.phone.calls().len() == before, "{profile} accepts other settings");

        fixture.cluster.apply(&trunk(&format!("{LOGIN}, profile: {profile}"), &[&carrier]))?;
        wait_for(profile, || {
            is_accepted(&fixture).ok().filter(|_| carrier.phone.calls().len() > before)
        })?;
    }
    Ok(())
}

#[test]
fn calls_follow_the_registration_and_a_wrong_realm_is_named() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let server = |hz| {
        let server = CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer)?;
        server.phone.require_auth("asterisk", "account7", "secret-of-the-line");
        server.phone.set_registration_headers("Service-Route: <sip:orig@core.example.net;lr>\r\n");
        anyhow::Ok(server)
    };
    let servers = [&server(1_300)?, &server(1_500)?];
    let settings = format!("{LOGIN}, {REGISTRATION}");
    let fixture = CallFixture::start_on(
        ports.clone(),
        &(FORWARDING.to_owned() + &trunk(&settings, &servers)),
    )?;
    let doctor = String::from_utf8(fixture.cluster.cordctl(&["doctor"])?.stdout)?;
    ensure!(doctor.contains("`asterisk`"), "{doctor}");

    fixture
        .cluster
        .apply(&trunk(&settings.replace("realm: example.net", "realm: asterisk"), &servers))?;
    let has_registration = |it: &&&CallParticipant| !it.phone.registrar_state().0.is_empty();
    let registrar = wait_for("the trunk registers", || servers.iter().find(has_registration))?;
    for _ in 0..12 {
        let before = registrar.phone.calls().len();
        let call = fixture.dial("+4930555000");
        let invite = registrar.wait_for_new_call(before)?;
        ensure!(
            invite.header("Route") == Some("<sip:orig@core.example.net;lr>"),
            "{}",
            invite.text
        );
        registrar.phone.hang_up(&invite.id);
        fixture.customer.wait_for_hangup(&call)?;
    }
    Ok(())
}

#[test]
fn one_address_carries_a_trunk_and_agents() -> anyhow::Result<()> {
    let sbc =
        "--- { kind: Trunk, name: sbc, addresses: [127.0.0.1], agent_domain: agents.example.com }
--- { kind: Agent, name: dora, password: dora-secret }";
    let fixture = CallFixture::start(sbc)?;
    let phone = &fixture.customer.phone;
    let status_of = |from: &str| {
        let call = phone.call_from(fixture.sip(), "*14", from);
        let ended =
            phone.wait(&call, "refused", |it| matches!(it.state, TestCallState::Ended(_)))?;
        anyhow::Ok(ended.state)
    };
    let refused = |status| TestCallState::Ended(CallEndReason::Refused(status));
    ensure!(status_of("sip:anna@carrier.example.com")? == refused(404));
    ensure!(status_of("sip:anna@agents.example.com")? == refused(401));

    // An SBC without Path registers its phones from the port that also carries the customers' calls.
    phone.register(fixture.sip(), "dora", "dora-secret")?;
    fixture.connect_to_anna()?;
    let calls = fixture.cluster.query(&["call", "list"])?.to_string();
    ensure!(!calls.contains("dora"), "{calls}");
    Ok(())
}
