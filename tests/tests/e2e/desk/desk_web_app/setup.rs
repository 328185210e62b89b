//! Tests the guided setup: an admin takes an empty centre to an answered call, and creates a tenant.

use std::sync::Arc;

use anyhow::{Context as _, bail};
use tests::{
    audio::{rtp_peer::RtpPeer, test_tones::G711Law},
    phones::sip_test_phone::{CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::stoppable_servers::StoppableServer,
};

use super::run_browser_script;

const CONFIG: &str =
    "{ kind: Agent, name: ada, title: Ada Byron, password: ada-secret, role: admin }";

#[test]
fn admin_takes_an_empty_centre_to_its_first_call() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let policy = CallAnswerPolicy::Reject(603);
    let caller = SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], policy)?;
    let carrier = StoppableServer::sip()?;
    carrier.respond_with(503);

    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(CONFIG))?;
    cluster.query(&["delete", "trunk", "loopback"])?;

    let mut call = None;
    let port = carrier.address.port().to_string();
    run_browser_script(&mut cluster, "setup", &port, |cluster, request| {
        match request.strip_prefix("call ") {
            Some(number) => call = Some(caller.call(cluster.sip(1), number, "+4989777")),
            None if request == "the carrier recovers" => carrier.respond_with(200),
            None if request == "the agent has hung up" => {
                let call = call.as_ref().context("nobody has called")?;
                caller.wait(call, request, |call| {
                    call.state == TestCallState::Ended(CallEndReason::RemoteBye)
                })?;
            }
            None => bail!("unknown request: {request}"),
        }
        Ok(())
    })
}
