//! Tests the navigation and Quick find, and that an open page survives an upgrade and the end of its session.

use std::sync::Arc;

use tests::{
    audio::{rtp_peer::RtpPeer, test_tones::G711Law},
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

const CONFIG: &str = "
--- { kind: Queue, name: support, title: Customer Service }
--- { kind: Flow, name: front, title: Service menu, steps: [{ queue: support }] }
--- { kind: Number, name: '+493055500', title: Service hotline, route: { queue: support } }
--- { kind: Queue, name: orders, title: Acme Service, tenant: acme }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: a-secret, queues: [support] }
--- { kind: Agent, name: vera, password: a-secret, role: viewer }
--- { kind: Agent, name: otto, password: a-secret, role: operator }
--- { kind: Agent, name: aldo, password: a-secret, role: auditor, tenant: acme }
";

#[test]
fn open_page_survives_an_upgrade_and_keeps_unsaved_work() -> anyhow::Result<()> {
    let options = DevClusterOptions::one_node(CONFIG);
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let policy = CallAnswerPolicy::Reject(603);
    let caller = SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], policy)?;
    let mut cluster = DevCluster::start_on(ports, options)?;

    let call = caller.call(cluster.sip(1), "+493055500", "+4940123456");
    run_browser_script(&mut cluster, "shell", "", |cluster, _hang_up| {
        caller.hang_up(&call);
        let is_stored = |list: &serde_json::Value| list.to_string().contains("+4940123456");
        cluster.query_until(&["contact", "list"], is_stored).map(drop)
    })
}
