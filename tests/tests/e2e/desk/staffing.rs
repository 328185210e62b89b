//! Tests what a team supervisor may change, and that a temporary assignment ends after a failover.

use std::net::SocketAddr;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    http_client,
    phones::test_caller::TestCaller,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions},
        fake_clock::FakeClock,
    },
};

const CONFIG: &str = "\
--- { kind: Queue, name: sales }
--- { kind: Queue, name: billing }
--- { kind: Queue, name: fraud, staffing_teams: [south] }
--- { kind: Number, name: '5000', route: { queue: billing } }
--- { kind: Centre, name: main, country: DE }
--- { kind: Campaign, name: offers, mode: preview, queue: sales, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }
--- { kind: Campaign, name: dunning, mode: preview, queue: billing, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }
--- { kind: Team, name: north }
--- { kind: Team, name: south }
--- { kind: Agent, name: anna, team: north, queues: [sales] }
--- { kind: Agent, name: zoe, team: south, queues: [billing] }
--- { kind: Agent, name: petra, password: petra-secret, role: supervisor, leads: [north] }
";

/// A supervisor's session at the desk server.
struct Supervisor {
    desk: SocketAddr,
    cookie: String,
}

impl Supervisor {
    fn log_in(desk: SocketAddr) -> anyhow::Result<Self> {
        let login = json!({ "name": "petra", "password": "petra-secret" }).to_string();
        let cookie = wait_for("the login succeeds", || {
            let (head, _) = http_client::post(desk, "/api/Desk/LogIn", "", &login).ok()?;
            let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: "))?;
            cookie.split(';').next().map(str::to_owned)
        })?;
        Ok(Self { desk, cookie })
    }

    fn expect(&self, status: u16, method: &str, request: &Value) -> anyhow::Result<Value> {
        let path = format!("/api/{method}");
        let (head, body) = http_client::post(self.desk, &path, &self.cookie, &request.to_string())?;
        ensure!(head.contains(&format!(" {status} ")), "{method} {request}: {head}\n{body}");
        Ok(serde_json::from_str(&body)?)
    }

    fn add(
        &self,
        status: u16,
        agents: &[&str],
        queue: &str,
        minutes: u32,
    ) -> anyhow::Result<Value> {
        let request =
            json!({ "agents": agents, "add_queues": [{ "queue": queue }], "minutes": minutes });
        self.expect(status, "Staffing/ChangeAssignments", &request)
    }

    fn wait_for_queues(&self, expected: &[&str]) -> anyhow::Result<()> {
        wait_for(&format!("the supervisor sees the queues {expected:?}"), || {
            let list = self.expect(200, "Admin/ListQueues", &json!({})).ok()?;
            let mut names: Vec<&str> =
                list["queues"].as_array()?.iter().filter_map(|it| it["name"].as_str()).collect();
            names.sort_unstable();
            (names == expected).then_some(())
        })
    }

    /// Returns whether the contact search or the list of recent calls shows the call.
    fn finds_past_call(&self, call: &str) -> anyhow::Result<[bool; 2]> {
        let contacts = self.expect(200, "History/SearchContacts", &json!({}))?;
        let recent = self.expect(200, "Admin/ListCalls", &json!({ "ended": true }))?;
        Ok([contacts, recent].map(|list| list.to_string().contains(call)))
    }
}

#[test]
fn team_supervisor_lends_an_agent_who_returns_after_a_failover() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let clock = FakeClock::new(folder.path().join("clock"))?;
    let environment = clock.environment().to_vec();
    let mut cluster = DevCluster::start(DevClusterOptions {
        environment,
        ..DevClusterOptions::with_config(CONFIG)
    })?;
    let petra = Supervisor::log_in(cluster.desk()?)?;
    let abandoned = abandon_call(&cluster)?;

    // Her team has no queues of its own, and she sees the one that her agent serves.
    petra.wait_for_queues(&["sales"])?;
    petra.add(403, &["anna", "zoe"], "sales", 30)?;
    petra.add(403, &["anna"], "fraud", 30)?;
    let refusal = petra.add(403, &["anna"], "billing", 0)?.to_string();
    ensure!(refusal.contains("add them for a limited time"), "{refusal}");
    petra.expect(403, "Staffing/EndTemporaryAssignments", &json!({ "agents": ["zoe"] }))?;
    let listed = petra.expect(200, "Staffing/ListAssignments", &json!({}))?.to_string();
    ensure!(listed.contains("anna") && !listed.contains("zoe"), "{listed}");

    // Lending an agent lets her watch the queue, but neither control it nor see its past calls.
    let history = cluster.query(&["history"])?;
    petra.add(200, &["anna"], "billing", 30)?;
    petra.wait_for_queues(&["billing", "sales"])?;
    ensure!(petra.finds_past_call(&abandoned)? == [false, false]);
    for method in ["History/GetPerformanceReport", "History/GetContactReport"] {
        let report =
            petra.expect(200, method, &json!({ "queue": "billing", "from": "yesterday" }))?;
        ensure!(report["total"]["abandoned"] == 1, "{method} has the queue's figures: {report}");
    }
    check_only_watching(&cluster, &petra)?;
    ensure!(cluster.query(&["history"])? == history, "a temporary change is no version");
    cluster.query_until(&["audit"], |audit| {
        audit.to_string().contains("agent anna: add to queue billing, for 30 min")
    })?;

    // The assignment survives an apply of the original file and the loss of the leader.
    cluster.apply(CONFIG)?;
    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;
    cluster.query_until(&["agent", "assignments", "--temporary"], |agents| {
        agents[0]["temporary_assignments"][0]["by"] == "petra"
    })?;
    cluster.query_until(&["agent", "list", "--queue", "billing"], |list| list[1].is_object())?;
    clock.set_offset(31 * 60)?;
    cluster.query_until(&["agent", "show", "anna"], |it| it["queues"] == json!(["sales"]))?;
    petra.wait_for_queues(&["sales"])?;
    cluster.query_until(&["audit"], |audit| audit.to_string().contains("Staffing.Expire"))?;

    // A permanent member opens the queue's unanswered calls, as a queue of the team does.
    cluster.query_until(&["agent", "assign", "anna", "--add-queue", "billing"], |_| true)?;
    wait_for("the supervisor finds the abandoned call", || {
        (petra.finds_past_call(&abandoned).ok()? == [true, true]).then_some(())
    })
}

/// Checks that the supervisor sees a caller who waits in `billing`, and can change nothing there.
fn check_only_watching(cluster: &DevCluster, petra: &Supervisor) -> anyhow::Result<()> {
    let caller = TestCaller::open(&cluster.ports)?;
    let (dialog, _) = caller.call(cluster.sip(1), "5000")?;
    let listed = petra.expect(200, "Admin/ListCalls", &json!({}))?;
    let call = listed["calls"][0]["call"].as_str().context("she does not see the caller")?;
    let change = json!({ "call": u64::from_str_radix(call, 16)?.to_string(), "move_to": "sales" });
    for (method, request) in [
        ("Admin/HangUpCall", json!({ "call": call })),
        ("Admin/ActOnCall", json!({ "change": change })),
        ("Admin/SwitchQueue", json!({ "name": "billing", "until": "+1h" })),
        ("Alerts/SetAlertSettings", json!({ "queue": "billing", "settings": {} })),
    ] {
        petra.expect(403, method, &request)?;
    }
    let campaigns = petra.expect(200, "Campaigns/ListCampaigns", &json!({}))?.to_string();
    ensure!(campaigns.contains("offers") && !campaigns.contains("dunning"), "{campaigns}");
    caller.phone.hang_up(&dialog);
    Ok(())
}

/// Returns the ID of a call that was abandoned in the queue `billing`.
fn abandon_call(cluster: &DevCluster) -> anyhow::Result<String> {
    let caller = TestCaller::open(&cluster.ports)?;
    let (call, _) = caller.call(cluster.sip(1), "5000")?;
    caller.phone.hang_up(&call);
    cluster.query_until(&["contact", "list"], |list| list[0].is_object())?;
    let ended = cluster.query(&["call", "list", "--ended"])?;
    ended[0]["call"].as_str().map(str::to_owned).context("the call has no ID")
}
