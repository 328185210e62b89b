//! Tests of `Live.WatchTabs`, the stream on which a desk server carries the tabs of many users.

use std::collections::BTreeMap;

use prost::Message as _;
use proto::v1::{
    DeleteRequest, DeskUpdate, EndSessionRequest, GetClusterRequest, LogInRequest,
    MoveTenantRequest, Session, TabBatch, TabRequest, ViewList, ViewQuery, ViewTable, ViewUpdate,
    cluster_client::ClusterClient, live_client::LiveClient, tab_request::Action,
};
use tonic::{Code, Streaming};

use super::{
    agent_desktop_api::{apply_and_sync, desk, with_session},
    *,
};

/// Both tenants have a queue `support`.
const TENANTS_YAML: &str = "
kind: Number
name: '5000'
route: { queue: support }
---
kind: Queue
name: support
answer: on-entry
---
kind: Queue
name: sales
---
kind: Team
name: day
queues: [support]
---
kind: Agent
name: anna
password: a-secret
contact: sip:anna@127.0.0.1:15080
team: day
start: ready
---
kind: Agent
name: ben
password: a-secret
queues: [sales]
---
kind: Agent
name: kim
password: a-secret
role: supervisor
leads: [day]
---
kind: Agent
name: otto
password: a-secret
role: auditor
---
kind: Agent
name: vera
password: a-secret
role: viewer
---
kind: Tenant
name: acme
---
kind: Queue
name: support
tenant: acme
---
kind: Agent
name: zoe
tenant: acme
password: a-secret
role: admin
queues: [support]
";

/// What one tab has received.
#[derive(Debug, Default)]
struct Tab {
    /// The state of each agent and call, and the waiting calls of each queue.
    own: BTreeMap<String, String>,
    snapshots: usize,
    /// The keys of the views `agents` and `calls`.
    views: BTreeMap<String, Vec<String>>,
    /// Every agent and call that was ever sent with its details.
    detailed: Vec<String>,
    closed: Option<Code>,
}

impl Tab {
    fn receive(&mut self, update: DeskUpdate, view: ViewUpdate) {
        if update.whole {
            self.own.clear();
            self.snapshots += 1;
        }
        let agents = update.agents.iter().chain(&view.agents).filter(|agent| agent.since_ms > 0);
        self.detailed.extend(agents.map(|agent| agent.name.clone()));
        self.detailed.extend(update.calls.iter().chain(&view.calls).map(|call| call.call.clone()));

        self.own.extend(update.agents.into_iter().map(|it| (it.name, it.state)));
        self.own.extend(update.calls.into_iter().map(|it| (it.call, it.state)));
        self.own.extend(update.queues.into_iter().map(|it| (it.name, it.came.to_string())));
        for key in [update.agents_gone, update.calls_gone, update.queues_gone].concat() {
            self.own.remove(&key);
        }
        if !view.id.is_empty() {
            self.views.insert(view.id, view.keys);
        }
    }

    /// Returns the keys of the own rows, of the view of agents and of the view of calls.
    fn shown(&self) -> String {
        let own: Vec<&str> = self.own.keys().map(String::as_str).collect();
        let view = |id| self.views.get(id).map_or_else(|| "?".to_owned(), |keys| keys.join(" "));
        format!("{} | {} | {}", own.join(" "), view("agents"), view("calls")).replace(CALL, "call")
    }
}

const CALL: &str = "0000000000000001";

struct MockDeskServer {
    requests: mpsc::Sender<TabRequest>,
    batches: Streaming<TabBatch>,
    tabs: Vec<Tab>,
}

impl MockDeskServer {
    async fn connect(cluster: &ThreeNodeCluster, index: usize) -> Self {
        let endpoint = format!("http://{}", cluster.nodes[index].endpoint);
        let mut client = LiveClient::connect(endpoint).await.expect("the node is reachable");
        let (requests, queued) = mpsc::channel(100);
        let batches = client.watch_tabs(ReceiverStream::new(queued)).await;
        Self {
            requests,
            batches: batches.expect("the stream opens").into_inner(),
            tabs: Vec::new(),
        }
    }

    /// Opens a tab with a view of agents and a view of calls, and returns its number.
    async fn open(&mut self, token: &str) -> usize {
        let tab = self.tabs.len();
        self.tabs.push(Tab::default());
        self.send(tab, Action::Open(token.to_owned())).await;

        let views =
            [("agents", ViewTable::Agents), ("calls", ViewTable::Calls)].map(|(id, table)| {
                ViewQuery { id: id.into(), table: table.into(), limit: 25, ..ViewQuery::default() }
            });
        self.send(tab, Action::SetViews(ViewList { views: views.into() })).await;
        tab
    }

    async fn send(&self, tab: usize, action: Action) {
        let request = TabRequest { tab: tab as u64, action: Some(action) };
        self.requests.send(request).await.expect("the stream is open");
    }

    async fn wait_until(&mut self, tab: usize, what: &str, condition: impl Fn(&Tab) -> bool) {
        let seen = timeout(TEST_TIMEOUT, async {
            while !condition(&self.tabs[tab]) {
                let batch = self.batches.message().await.expect("the stream returns no error");
                self.receive(batch.expect("the stream stays open"));
            }
        });
        let is_seen = seen.await.is_ok();
        assert!(is_seen, "timed out waiting for {what:?}: {:?}", self.tabs[tab]);
    }

    async fn wait_until_shown(&mut self, tab: usize, expected: &str) {
        self.wait_until(tab, expected, |tab| tab.shown().trim() == expected).await;
    }

    fn receive(&mut self, batch: TabBatch) {
        for delivery in batch.deliveries {
            for tab in delivery.tabs {
                let tab = &mut self.tabs[tab as usize];
                assert_eq!(tab.closed, None, "a closed tab receives nothing");
                let update = DeskUpdate::decode(&delivery.update[..]).expect("a valid update");
                tab.receive(update, ViewUpdate::decode(&delivery.view[..]).expect("a valid view"));
            }
        }
        for closed in batch.closed {
            self.tabs[closed.tab as usize].closed = Some(closed.code.into());
        }
    }
}

async fn log_in(cluster: &ThreeNodeCluster, name: &str) -> Session {
    let request =
        LogInRequest { name: name.into(), password: "a-secret".into(), ..LogInRequest::default() };
    desk(cluster, 0).await.log_in(request).await.expect("the login succeeds").into_inner()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tabs_on_one_stream_see_only_their_own_tenant_and_teams() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, TENANTS_YAML, "known").await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let others: Vec<usize> = (0..3).filter(|index| *index != leader).collect();

    let mut server = MockDeskServer::connect(&cluster, others[0]).await;
    for name in ["anna", "ben", "kim", "otto", "vera", "zoe@acme"] {
        server.open(&log_in(&cluster, name).await.token).await;
    }
    for token in ["", "not-a-session"] {
        let tab = server.open(token).await;
        server.wait_until(tab, "a refusal", |tab| tab.closed == Some(Code::Unauthenticated)).await;
        assert_eq!(server.tabs[tab].snapshots, 0);
    }

    let attached = MockGateway::attach(&cluster.nodes[leader].endpoint, 0).await;
    let (mut gateway, _) = attached.expect("the stream is attached");
    gateway.submit_accepted(offer(1)).await;
    let expected = [
        "call anna support | anna ben kim otto vera | call",
        "ben sales | anna ben kim otto vera |",
        "kim support | anna kim | call",
        "otto | otto |",
        "vera | anna ben kim otto vera | call",
        "support zoe | zoe |",
    ];
    for (tab, expected) in expected.into_iter().enumerate() {
        server.wait_until_shown(tab, expected).await;
    }

    // The tabs follow the next leader without starting again.
    drop(gateway);
    cluster.stop(leader).await;
    let leader = cluster.leader(&others).await;
    let attached = MockGateway::attach(&cluster.nodes[leader].endpoint, 100).await;
    let (mut gateway, _) = attached.expect("the stream is attached");
    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    server.wait_until_shown(0, "anna support | anna ben kim otto vera |").await;
    server.wait_until_shown(2, "kim support | anna kim |").await;

    let tabs = &server.tabs;
    assert_eq!(
        (tabs[0].snapshots, &*tabs[0].own["support"], &*tabs[5].own["support"]),
        (1, "1", "0")
    );
    for (tab, name) in [(1, "ben"), (3, "otto"), (5, "zoe")] {
        assert!(tabs[tab].detailed.iter().all(|row| row == name), "{:?}", tabs[tab]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_tabs_follow_changes_to_roles_teams_and_sessions() {
    let cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, TENANTS_YAML, "known").await;
    let mut server = MockDeskServer::connect(&cluster, 2).await;
    let kim = server.open(&log_in(&cluster, "kim").await.token).await;
    let vera = server.open(&log_in(&cluster, "vera").await.token).await;
    let otto = server.open(&log_in(&cluster, "otto").await.token).await;
    let session = log_in(&cluster, "anna").await;
    let anna = server.open(&session.token).await;
    server.wait_until_shown(kim, "kim support | anna kim |").await;
    server.wait_until_shown(vera, "vera | anna ben kim otto vera |").await;

    let changed = TENANTS_YAML
        .replace("team: day\n", "")
        .replace("queues: [sales]", "team: day")
        .replace("role: viewer", "role: auditor");
    apply(&cluster, &changed).await;
    server.wait_until_shown(kim, "kim support | ben kim |").await;
    server.wait_until_shown(vera, "vera | vera |").await;

    let request = with_session(&session, EndSessionRequest::default());
    desk(&cluster, 0).await.end_session(request).await.expect("the session ends");
    let request = DeleteRequest {
        kind: "Agent".into(),
        names: vec!["otto".into()],
        ..DeleteRequest::default()
    };
    let mut admin = cluster.admin(0).await.expect("the node is reachable");
    admin.delete(request).await.expect("the agent is deleted");
    for tab in [anna, otto] {
        server.wait_until(tab, "the end", |tab| tab.closed == Some(Code::Unauthenticated)).await;
    }

    server.send(vera, Action::SetViews(ViewList { views: vec![ViewQuery::default()] })).await;
    server.wait_until(vera, "a refusal", |tab| tab.closed == Some(Code::InvalidArgument)).await;
    assert_eq!(server.tabs[kim].closed, None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tabs_follow_a_tenant_that_moves_to_another_shard() {
    let config = NodeConfig { tenant_shards: 3, ..NodeConfig::default() };
    let cluster = ThreeNodeCluster::start_with(config).await;
    apply_and_sync(&cluster, TENANTS_YAML, "known").await;
    let mut server = MockDeskServer::connect(&cluster, 1).await;
    let ben = server.open(&log_in(&cluster, "ben").await.token).await;
    server.wait_until(ben, "the first rows", |tab| tab.own.contains_key("ben")).await;

    let endpoint = format!("http://{}", cluster.nodes[0].endpoint);
    let client = ClusterClient::connect(endpoint).await.expect("the node is reachable");
    let request =
        MoveTenantRequest { tenant: "main".into(), to: 3, ..MoveTenantRequest::default() };
    wait_until("the move begins", async || client.clone().move_tenant(request.clone()).await.ok())
        .await;
    wait_until("the tenant has moved", async || {
        let view = client.clone().get_cluster(GetClusterRequest {}).await.ok()?.into_inner();
        let row = view.tenants.into_iter().find(|row| row.name == "main")?;
        (row.shard == 3 && row.moving_to == 0 && row.moving_from == 0).then_some(())
    })
    .await;

    apply(&cluster, &TENANTS_YAML.replace("name: ben\n", "name: bert\n")).await;
    server.wait_until_shown(ben, "ben sales | anna ben bert kim otto vera |").await;
}
