//! Tests what an agent and a supervisor see of agent assist during and after a call.

use std::sync::Arc;

use anyhow::bail;
use tests::{
    fixtures::call_fixture::CallParticipant, phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange, processes::dev_cluster::DevCluster,
    servers::stt_server::SttReply,
};

use super::run_browser_script;
use crate::recording::agent_assist::{SETTINGS, hear_tones, keep_talking, start_models};

const CONFIG: &str = "
--- { kind: Queue, name: support, recording: always, answer: on-entry }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32] }
--- { kind: Agent, name: nora, password: nora-secret, queues: [support] }
--- { kind: Agent, name: petra, password: petra-secret, role: supervisor }
";

#[test]
fn agent_reads_along_and_confirms_a_summary() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let customer = CallParticipant::new(&ports, 500, CallAnswerPolicy::Reject(603))?;
    let (models, options) = start_models(&format!("{CONFIG}{SETTINGS}"))?;
    let mut cluster = DevCluster::start_on(ports, options)?;

    let mut call = String::new();
    run_browser_script(&mut cluster, "agent-assist", "", |cluster, request| {
        match request {
            "a customer calls" => call = customer.phone.call(cluster.sip(1), "5000", "+4930123"),
            "the customer talks" => keep_talking(&customer, &call)?,
            "the engine fails" => models.reply(SttReply::Status(500)),
            "the engine recovers" => hear_tones(&models),
            "the customer hangs up" => customer.phone.hang_up(&call),
            other => bail!("unknown request from the browser script: {other}"),
        }
        Ok(())
    })
}
