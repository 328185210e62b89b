//! Tests emergency calls against a mock carrier, with the configuration of the manual.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState, TestPhoneCall},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::DevClusterOptions,
    servers::third_party_servers::SmtpTestServer,
};

const MANUAL: &str = include_str!("../../../../docs/guides/telephony/emergency-calls.md");
const CALLBACK_NUMBER: &str = "+13125550199";

struct Centre {
    fixture: CallFixture,
    carrier: CallParticipant,
    dora: CallParticipant,
    smtp: SmtpTestServer,
}

impl Centre {
    fn start(nodes: u64) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let carrier = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
        let dora = CallParticipant::new(&ports, 1_500, CallAnswerPolicy::Answer)?;
        let smtp = SmtpTestServer::start()?;

        let example = MANUAL.split("```yaml\n").nth(1).and_then(|it| it.split("```").next());
        let config = format!(
            "---\n{}
--- {{ kind: Trunk, name: carrier, addresses: [127.0.0.1], prefixes: ['+'], numbers: international, hosts: [{{ host: 127.0.0.1, port: {} }}] }}
--- {{ kind: Agent, name: dora, password: dora-secret }}",
            example.context("the manual has an example")?,
            carrier.port()
        );
        let options = DevClusterOptions {
            nodes,
            node_flags: smtp.node_flags(),
            ..DevClusterOptions::one_node(&config)
        };
        let fixture = CallFixture::start_with_options(ports, options)?;
        dora.phone.register(fixture.sip(), "dora", "dora-secret")?;
        Ok(Self { fixture, carrier, dora, smtp })
    }

    /// Dials 911 as Dora, and returns her call and the carrier's after checking the audio.
    fn call_for_help(&self) -> anyhow::Result<(String, TestPhoneCall)> {
        let before = self.carrier.phone.calls().len();
        let call = self.dora.phone.call(self.fixture.sip(), "911", "dora");
        let answered = self.carrier.wait_for_new_call(before)?;
        self.dora.phone.wait(&call, "Dora is answered", |it| it.state == TestCallState::Up)?;
        self.dora.send_tone(&call)?;
        self.carrier.send_tone(&answered.id)?;
        self.check_audio()?;
        Ok((call, answered))
    }

    fn check_audio(&self) -> anyhow::Result<()> {
        self.dora.rtp.clear();
        self.carrier.rtp.clear();
        self.dora.wait_to_hear(&[&self.carrier], &[])?;
        self.carrier.wait_to_hear(&[&self.dora], &[])
    }

    fn wait_for_emails(&self, count: usize) -> anyhow::Result<Vec<Value>> {
        wait_for("the front desk is told", || {
            Some(self.smtp.received()).filter(|it| it.len() >= count)
        })
    }
}

fn check_identity(invite: &TestPhoneCall) -> anyhow::Result<()> {
    ensure!(invite.local_user == "911" && invite.remote_user == CALLBACK_NUMBER, "{}", invite.text);
    ensure!(invite.header("Priority") == Some("emergency") && invite.header("Privacy").is_none());
    let id = invite.header("Geolocation").context("the INVITE names its location")?;
    let part = format!("Content-ID: {}", id.replace("cid:", ""));
    let address = "<ca:RD>S Wacker Dr</ca:RD><ca:HNO>233</ca:HNO><ca:FLR>40</ca:FLR>";
    ensure!(invite.text.contains(&part) && invite.text.contains(address), "{}", invite.text);
    Ok(())
}

#[test]
fn emergency_call_has_a_location_tells_people_and_is_called_back() -> anyhow::Result<()> {
    let centre = Centre::start(1)?;
    let Centre { fixture, carrier, dora, .. } = &centre;
    let doctor = String::from_utf8(fixture.cluster.cordctl(&["doctor"])?.stdout)?;
    ensure!(doctor.contains("calls can leave by the trunk carrier"), "{doctor}");
    ensure!(carrier.phone.calls().is_empty(), "the check must place no call");

    let (call, invite) = centre.call_for_help()?;
    check_identity(&invite)?;
    let subject = centre.wait_for_emails(1)?[0]["subject"].to_string();
    ensure!(subject.contains("Emergency call 911") && subject.contains("floor 40"), "{subject}");
    let alerts = fixture.cluster.query(&["alert", "list"])?;
    ensure!(alerts[0]["emergency_call"]["callback_number"] == CALLBACK_NUMBER, "{alerts}");
    dora.phone.hang_up(&call);
    carrier.wait_for_hangup(&invite.id)?;

    // Dora has never logged in, and the number leads to Anna's queue at other times.
    let before = dora.phone.calls().len();
    let back = fixture.dial(CALLBACK_NUMBER);
    let answered = dora.wait_for_new_call(before)?.id;
    fixture.check_two_way_audio(&back, dora, &answered)?;
    fixture.hang_up(&back, dora, &answered)?;

    // A consultation presents the agent's site, and not the customer.
    fixture.connect_to_anna()?;
    fixture.call_command(&["consult", &fixture.call_id()?, "anna", "number:911"])?;
    check_identity(&carrier.wait_for_new_call(1)?)?;
    centre.wait_for_emails(2).map(drop)
}

#[test]
fn carrier_that_rejects_the_location_still_gets_the_call() -> anyhow::Result<()> {
    let centre = Centre::start(1)?;
    centre.carrier.phone.accept_only(|invite| !invite.contains("multipart"));
    let (_, invite) = centre.call_for_help()?;
    ensure!(invite.remote_user == CALLBACK_NUMBER && invite.header("Geolocation").is_none());
    Ok(())
}

#[test]
fn emergency_calls_need_no_quorum_and_outlast_its_return() -> anyhow::Result<()> {
    let mut centre = Centre::start(3)?;
    for node in ["n1", "n2"] {
        centre.fixture.cluster.pause(node)?;
    }

    // One call is over before the cluster is back, and one is not.
    let (first, invite) = centre.call_for_help()?;
    check_identity(&invite)?;
    centre.carrier.phone.hang_up(&invite.id);
    centre.dora.wait_for_hangup(&first)?;
    let (second, invite) = centre.call_for_help()?;
    ensure!(centre.fixture.cluster.logs().contains("dialling an emergency number"));

    for node in ["n1", "n2"] {
        centre.fixture.cluster.resume(node)?;
    }
    centre.wait_for_emails(2)?;
    let cluster = &centre.fixture.cluster;
    cluster.query_until(&["call", "list"], |it| it[0]["state"] == "talking" && it[1].is_null())?;
    centre.check_audio()?;

    centre.dora.phone.hang_up(&second);
    centre.carrier.wait_for_hangup(&invite.id)?;
    cluster.query_until(&["call", "list"], |calls| *calls == json!([]))?;
    cluster.query_until(&["contact", "list"], |contacts| {
        let all = contacts.as_array().into_iter().flatten();
        all.filter(|contact| contact["outcome"] == "completed").count() == 2
    })?;
    ensure!(centre.carrier.phone.calls().len() == 2, "{:#?}", centre.carrier.phone.calls());
    Ok(())
}
