//! Tests that the end of an agent's browser session does not hang up on the customer.

use std::sync::Arc;

use anyhow::{bail, ensure};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::wait_for,
    fixtures::call_fixture::CallParticipant,
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::{passwords::set_password_with_cordctl, run_browser_script};

const CONFIG: &str = "
--- { kind: Queue, name: support }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32] }
--- { kind: Agent, name: nora, password: nora-secret, queues: [support] }
";
/// The tone that the browser's microphone plays.
const AGENT_HZ: f64 = 700.0;

#[test]
fn call_continues_when_the_agents_session_ends() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let customer = CallParticipant::new(&ports, 500, CallAnswerPolicy::Reject(603))?;
    let options = DevClusterOptions::one_node(CONFIG);
    let mut cluster = DevCluster::start_on(ports, options)?;

    let mut call = String::new();
    run_browser_script(&mut cluster, "session-end", "", |cluster, request| match request {
        "a customer calls" => {
            call = customer.phone.call(cluster.sip(1), "5000", "+4930123");
            customer.phone.wait(&call, "the queue answers", |it| it.state == TestCallState::Up)?;
            customer.send_tone(&call)
        }
        "the password is reset" => set_password_with_cordctl(cluster, "nora", "battery horse"),
        "the user is deleted" => cluster.query(&["delete", "agent", "nora", "--yes"]).map(drop),
        "the customer hears the agent" => wait_for_noras_tone(cluster, &customer),
        "the call has ended" => customer.wait_for_hangup(&call).map(drop),
        other => bail!("unknown request from the browser script: {other}"),
    })
}

/// Waits until the customer hears the agent's browser, and checks that the call is still hers.
pub(super) fn wait_for_noras_tone(
    cluster: &DevCluster,
    customer: &CallParticipant,
) -> anyhow::Result<()> {
    customer.rtp.clear();
    wait_for("half a second of the agent's tone", || {
        let samples = customer.rtp.samples(G711Law::Mu, 4_000)?;
        let is_audible = |part| test_tones::amplitude(part, AGENT_HZ) > 200.0;
        samples.chunks(800).all(is_audible).then_some(())
    })?;
    let calls = cluster.query(&["call", "list"])?;
    ensure!(calls[0]["state"] == "talking" && calls[0]["agent"] == "nora", "{calls}");
    Ok(())
}
