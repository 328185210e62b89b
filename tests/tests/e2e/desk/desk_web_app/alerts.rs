//! Tests alerts, saved reports and wallboard settings before and after an upgrade is finished. The
//! browser's steps are in `tests/browser/alerts.mjs`.

use std::path::Path;

use anyhow::bail;
use tests::{
    phones::test_caller::TestCaller,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

const CONFIG: &str = "\
--- { kind: Queue, name: q1, title: Billing }
--- { kind: Queue, name: q2, title: Sales }
--- { kind: Number, name: '7100', route: { queue: q1 } }
--- { kind: Team, name: north, queues: [q1] }
--- { kind: Team, name: south, queues: [q2] }
--- { kind: Agent, name: abel, title: Abel Tesfaye, team: south, start: not-ready, contact: 'sip:abel@127.0.0.1:9' }
--- { kind: Agent, name: petra, title: Petra Voss, password: petra-secret, role: supervisor, leads: [north] }
--- { kind: Agent, name: root, title: Ruth Oakes, password: root-secret, role: admin }
";

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn alerts_and_preferences_move_to_the_server_with_the_upgrade() -> anyhow::Result<()> {
    let disks = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/version-14/disks.tar.gz");
    let mut cluster = DevCluster::start_with_disks(&disks, DevClusterOptions::with_config(CONFIG))?;
    cluster.apply(CONFIG)?;
    let caller = TestCaller::open(&cluster.ports)?;
    caller.call(cluster.sip(1), "7100")?;

    run_browser_script(&mut cluster, "alerts", "", |cluster, request| match request {
        "finish the upgrade" => cluster.query_until(&["upgrade", "finish"], |_| true).map(drop),
        other => bail!("unknown request from the browser script: {other}"),
    })
}
