//! Tests that browsers in a large tenant receive only what they show, and search and page on the
//! server. The browser steps are in `tests/browser/large-tenant.mjs`.

use std::fmt::Write as _;

use anyhow::Context as _;
use tests::processes::dev_cluster::{DevCluster, DevClusterOptions};

use super::run_browser_script;

/// More than the web application lists in the directory or searches in the browser.
const COLLEAGUES: usize = 1_200;

const CONFIG: &str = "
--- { kind: Queue, name: support, title: Support }
--- { kind: Team, name: north }
--- { kind: Team, name: south }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: anna-secret, queues: [support] }
--- { kind: Agent, name: petra, title: Petra Voss, password: petra-secret, role: admin }
";

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn browsers_search_and_page_a_large_tenant_on_the_server() -> anyhow::Result<()> {
    let mut config = CONFIG.to_owned();
    for number in 1..=COLLEAGUES {
        let team = if number % 100 == 0 { "north" } else { "south" };
        writeln!(
            config,
            "--- {{ kind: Agent, name: u{number}, title: Colleague {number}, team: {team} }}"
        )?;
    }

    let mut cluster = DevCluster::start(DevClusterOptions::one_node(&config))?;
    run_browser_script(&mut cluster, "large-tenant", "", |cluster, request| {
        let agent = request.strip_suffix(" logs in").context("unknown request")?;
        cluster.query(&["agent", "login", agent]).map(drop)
    })
}
