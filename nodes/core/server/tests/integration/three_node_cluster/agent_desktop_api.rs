//! Tests of the gRPC API behind the desk web application: users log in at any node and receive live
//! updates within their permissions, even across a leader failover.

use std::collections::BTreeMap;

use mtls::SESSION_HEADER;
use proto::v1::{
    ChangeAgentRequest, Command, DeskAgent, DeskCall, DeskQueue, DeskUpdate, EndSessionRequest,
    GetCallCardRequest, GetSessionRequest, ListPromptsRequest, LogInRequest, Session,
    SetAgentDisposition, SetNoticeRequest, SetWallboardRequest, VoicemailInfo, WallboardLink,
    WatchDeskRequest, desk_client::DeskClient, sounds_client::SoundsClient,
};
use tonic::{Code, Request, Streaming};

use super::*;

const CONFIG_YAML: &str = "
kind: Centre
name: centre
zone: Europe/Berlin
breaks: [lunch]
results: [sold]
---
kind: Number
name: '5000'
title: Hotline
route: { queue: support }
---
kind: Queue
name: support
title: Help
answer: on-entry
---
kind: Queue
name: sales
---
kind: Team
name: day
queues: [support]
---
kind: Caller
name: ada
title: Ada Lovelace
numbers: caller1
---
kind: Agent
name: anna
password: anna-secret
contact: sip:anna@127.0.0.1:15080
team: day
start: ready
---
kind: Agent
name: ben
password: ben-secret
queues: [sales]
---
kind: Agent
name: kim
password: kim-secret
role: supervisor
leads: [day]
";

/// Applies YAML configuration and waits until every node has it, so that users can log in at any
/// node. To detect this, it adds a prompt with the name `marker` and polls each node for it.
pub(super) async fn apply_and_sync(cluster: &ThreeNodeCluster, text: &str, marker: &str) {
    apply(cluster, &format!("{text}---\nkind: Prompt\nname: {marker}\ntext: hello\n")).await;
    for node in &cluster.nodes[..3] {
        wait_until("the node has the new configuration", async || {
            let channel = Channel::from_shared(format!("http://{}", node.endpoint)).ok()?;
            let mut prompt_client = SoundsClient::new(channel.connect().await.ok()?);
            let known =
                prompt_client.list_prompts(ListPromptsRequest::default()).await.ok()?.into_inner();
            known.prompts.iter().any(|prompt| prompt.name == marker).then_some(())
        })
        .await;
    }
}

pub(super) async fn desk(cluster: &ThreeNodeCluster, index: usize) -> DeskClient<Channel> {
    DeskClient::connect(format!("http://{}", cluster.nodes[index].endpoint))
        .await
        .expect("the node accepts connections")
}

pub(super) fn with_session<T>(session: &Session, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert(
        SESSION_HEADER,
        session.token.parse().expect("the session token is a valid header value"),
    );
    request
}

async fn log_in(cluster: &ThreeNodeCluster, index: usize, name: &str) -> Session {
    let message = LogInRequest {
        name: name.into(),
        password: format!("{name}-secret"),
        ..LogInRequest::default()
    };
    desk(cluster, index).await.log_in(message).await.expect("the login succeeds").into_inner()
}

/// The state that the desk web application would display, built from the stream of live updates.
pub(super) struct MockAgentDesktop {
    updates: Streaming<DeskUpdate>,
    pub(super) agents: BTreeMap<String, DeskAgent>,
    queues: BTreeMap<String, DeskQueue>,
    pub(super) calls: BTreeMap<String, DeskCall>,
    voicemails: BTreeMap<u64, VoicemailInfo>,
    notices: Vec<String>,
    at_ms: u64,
}

impl MockAgentDesktop {
    pub(super) async fn open(
        cluster: &ThreeNodeCluster,
        index: usize,
        session: &Session,
        calls: bool,
    ) -> Self {
        let message = with_session(session, WatchDeskRequest { calls, all_channels: false });
        let update = desk(cluster, index)
            .await
            .watch_desk(message)
            .await
            .expect("the update stream opens")
            .into_inner();
        let mut page = Self {
            updates: update,
            agents: BTreeMap::new(),
            queues: BTreeMap::new(),
            calls: BTreeMap::new(),
            voicemails: BTreeMap::new(),
            notices: Vec::new(),
            at_ms: 0,
        };
        page.wait_until("all of it", |page| page.at_ms > 0).await;
        page
    }

    pub(super) async fn wait_until(&mut self, what: &str, condition: impl Fn(&Self) -> bool) {
        let seen = timeout(TEST_TIMEOUT, async {
            while !condition(self) {
                let update = self
                    .updates
                    .message()
                    .await
                    .expect("the update stream returns no error")
                    .expect("the update stream stays open");
                self.apply_update(update);
            }
        });
        seen.await.unwrap_or_else(|_| panic!("timed out waiting for: {what}"));
    }

    fn apply_update(&mut self, update: DeskUpdate) {
        assert_eq!(update.whole, self.at_ms == 0, "only the first update contains the full state");
        self.at_ms = update.at_ms;
        update
            .agents_gone
            .iter()
            .for_each(|name| drop(self.agents.remove(name).expect("the removed agent was known")));
        update
            .queues_gone
            .iter()
            .for_each(|name| drop(self.queues.remove(name).expect("the removed queue was known")));
        update
            .calls_gone
            .iter()
            .for_each(|call| drop(self.calls.remove(call).expect("the removed call was known")));
        for agent in update.agents {
            assert_ne!(
                self.agents.get(&agent.name),
                Some(&agent),
                "an unchanged agent is not sent again"
            );
            self.agents.insert(agent.name.clone(), agent);
        }
        if let Some(now) = update.notices {
            self.notices = now.notices.into_iter().map(|notice| notice.text).collect();
        }
        self.queues.extend(update.queues.into_iter().map(|queue| (queue.name.clone(), queue)));
        self.calls.extend(update.calls.into_iter().map(|call| (call.call.clone(), call)));
        self.voicemails.extend(update.messages.into_iter().map(|message| (message.id, message)));
    }

    fn names<T>(rows: &BTreeMap<String, T>) -> Vec<&str> {
        rows.keys().map(String::as_str).collect()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_names_of_the_default_tenant_list_its_prompts() {
    let cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, CONFIG_YAML, "known").await;
    let endpoint = format!("http://{}", cluster.nodes[0].endpoint);
    let mut client = SoundsClient::connect(endpoint).await.expect("the node accepts connections");

    for tenant in ["", "main"] {
        let request = ListPromptsRequest { tenant: tenant.into() };
        let reply = client.list_prompts(request).await.expect("the list is returned").into_inner();
        assert!(reply.prompts.iter().any(|prompt| prompt.name == "known"), "tenant {tenant:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn desk_updates_respect_permissions_across_failover() {
    let mut cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, CONFIG_YAML, "known").await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let others: Vec<usize> = (0..3).filter(|index| *index != leader).collect();
    let wrong_login = LogInRequest {
        name: "anna".into(),
        password: "ben-secret".into(),
        ..LogInRequest::default()
    };
    let refused = desk(&cluster, others[0])
        .await
        .log_in(wrong_login)
        .await
        .expect_err("another user's password is rejected");
    assert_eq!(refused.code(), Code::Unauthenticated, "{refused}");
    let anna = log_in(&cluster, others[0], "anna").await;
    let ben = log_in(&cluster, others[1], "ben").await;
    let kim = log_in(&cluster, leader, "kim").await;
    assert_eq!((anna.role.as_str(), anna.team.as_str(), &anna.phone), ("agent", "day", &None));
    let centre = [anna.breaks.as_slice(), &anna.results, std::slice::from_ref(&anna.zone)].concat();
    assert_eq!(centre, ["lunch", "sold", "Europe/Berlin"]);
    let phone =
        ben.phone.clone().expect("an agent without a SIP contact gets browser phone credentials");
    assert!(
        phone.user == format!("ben~{}", ben.until_ms / 1_000) && phone.password.len() == 64,
        "{phone:?}"
    );
    for index in 0..3 {
        let known = desk(&cluster, index)
            .await
            .get_session(with_session(&kim, GetSessionRequest::default()))
            .await;
        let known = known.expect("every node accepts the session").into_inner();
        assert_eq!(
            (known.name.as_str(), known.role.as_str(), known.token.as_str()),
            ("kim", "supervisor", "")
        );
    }

    let mut agent_page = MockAgentDesktop::open(&cluster, others[0], &anna, true).await;
    let mut supervisor_page = MockAgentDesktop::open(&cluster, others[0], &kim, true).await;
    let mut sales_page = MockAgentDesktop::open(&cluster, others[1], &ben, true).await;
    assert_eq!(MockAgentDesktop::names(&agent_page.agents), ["anna", "ben", "kim"]);
    assert_eq!(
        (agent_page.agents["anna"].queues.len(), agent_page.agents["ben"].queues.len()),
        (1, 0),
        "an agent sees her own queues but not those of colleagues"
    );
    assert_eq!(
        (MockAgentDesktop::names(&agent_page.queues), MockAgentDesktop::names(&sales_page.queues)),
        (vec!["support"], vec!["sales"])
    );
    assert_eq!(
        (
            MockAgentDesktop::names(&supervisor_page.agents),
            MockAgentDesktop::names(&supervisor_page.queues)
        ),
        (vec!["anna", "kim"], vec!["support"])
    );
    assert_eq!(supervisor_page.queues["support"].title, "Help");

    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    gateway.submit_accepted(offer(1)).await;
    let id = "0000000000000001";
    for page in [&mut agent_page, &mut supervisor_page] {
        page.wait_until("the call rings", |page| {
            page.calls.get(id).is_some_and(|call| call.state == "offered")
        })
        .await;
        let call = &page.calls[id];
        assert_eq!(
            (call.caller_title.as_str(), call.number_title.as_str()),
            ("Ada Lovelace", "Hotline")
        );
        assert_eq!(
            (call.hands.as_slice(), call.waits_since_ms > 0),
            (["anna".to_owned()].as_slice(), true)
        );
    }
    sales_page
        .wait_until("a colleague is taken", |page| page.agents["anna"].state == "reserved")
        .await;
    assert!(sales_page.calls.is_empty() && sales_page.agents["anna"].calls.is_empty());
    gateway
        .submit_accepted(command::Kind::AnswerLeg(AnswerLeg {
            call: 1,
            leg: 2,
            passport: vec![1],
            ..AnswerLeg::default()
        }))
        .await;
    agent_page
        .wait_until("she talks", |page| {
            page.calls[id].talks_since_ms > 0 && page.agents["anna"].answered == 1
        })
        .await;
    supervisor_page.wait_until("it is counted", |page| page.queues["support"].answered == 1).await;

    drop(gateway);
    cluster.stop(leader).await;
    let leader = cluster.leader(&others).await;
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 100)
        .await
        .expect("the stream is attached");
    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    for page in [&mut agent_page, &mut supervisor_page] {
        page.wait_until("the call is over", |page| page.calls.is_empty()).await;
        assert_eq!(page.queues["support"].came, 1);
    }
    let before = supervisor_page.at_ms;
    supervisor_page
        .wait_until("nothing happens, and that is told", |page| page.at_ms > before)
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ending_session_closes_its_streams_on_all_nodes() {
    let cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, CONFIG_YAML, "known").await;
    let (first, second) = (log_in(&cluster, 0, "ben").await, log_in(&cluster, 1, "ben").await);
    let mut page = MockAgentDesktop::open(&cluster, 2, &first, false).await;
    let ended = desk(&cluster, 0)
        .await
        .end_session(with_session(&first, EndSessionRequest::default()))
        .await;
    ended.expect("the operation ends successfully");
    let state = async |index, session| {
        let known = desk(&cluster, index)
            .await
            .get_session(with_session(session, GetSessionRequest::default()))
            .await;
        known.map_or_else(|status| status.code(), |_| Code::Ok)
    };
    let wait_until_ended = async |session| {
        for index in 0..3 {
            wait_until("the node rejects the ended session", async || {
                (state(index, session).await == Code::Unauthenticated).then_some(())
            })
            .await;
        }
    };
    wait_until_ended(&first).await;
    let last = timeout(TEST_TIMEOUT, async {
        loop {
            if let Err(status) = page.updates.message().await {
                return status.code();
            }
        }
    });
    assert_eq!(
        last.await.expect("the update stream ends before the timeout"),
        Code::Unauthenticated
    );
    assert_eq!(state(0, &second).await, Code::Ok, "the user's other session stays valid");
    apply(&cluster, "kind: Agent\nname: ben\npassword: another\nqueues: [sales]\n").await;
    wait_until_ended(&second).await;
    let empty_session = Session::default();
    assert_eq!(state(0, &empty_session).await, Code::Unauthenticated);
}

const CALL_CARD_CONFIG_YAML: &str = "
kind: Centre
name: centre
results: [sold]
screen_pop: https://crm.example.net/{number}?phone={caller}&by={agent}
---
kind: Number
name: '5000'
route: { queue: support }
---
kind: Queue
name: support
answer: on-entry
wrap_up_seconds: 0
script: |
  Good day!
  What can I do for you?
---
kind: Agent
name: anna
password: anna-secret
contact: sip:anna@127.0.0.1:15080
queues: [support]
start: ready
---
kind: Agent
name: ben
password: ben-secret
queues: [support]
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_card_shows_script_and_previous_disposition() {
    let cluster = ThreeNodeCluster::start().await;
    apply_and_sync(&cluster, CALL_CARD_CONFIG_YAML, "known").await;
    let leader = cluster.leader(&[0, 1, 2]).await;
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    gateway.submit_accepted(offer(1)).await;
    let answer = AnswerLeg { call: 1, leg: 2, passport: vec![1], ..AnswerLeg::default() };
    gateway.submit_accepted(command::Kind::AnswerLeg(answer)).await;
    let result = SetAgentDisposition {
        agent: "anna".into(),
        result: "sold".into(),
        note: "two of them".into(),
    };
    let command = Some(Command { kind: Some(command::Kind::GiveResult(result)) });
    let change =
        ChangeAgentRequest { name: "anna".into(), command, ..ChangeAgentRequest::default() };
    cluster
        .admin(0)
        .await
        .expect("the node is reachable")
        .change_agent(change)
        .await
        .expect("the agent change is accepted");
    gateway.submit_accepted(end(1, 1, EndCause::Hangup)).await;
    gateway.submit_accepted(end(1, 2, EndCause::Hangup)).await;
    let command::Kind::OfferCall(mut again) = offer(2) else {
        panic!("expected an OfferCall command")
    };
    again.caller = "caller1".into();
    gateway.submit_accepted(command::Kind::OfferCall(again)).await;

    let (anna, ben) = (log_in(&cluster, 0, "anna").await, log_in(&cluster, 1, "ben").await);
    let message = GetCallCardRequest { call: "0000000000000002".into() };
    let refused = desk(&cluster, 1)
        .await
        .get_call_card(with_session(&ben, message.clone()))
        .await
        .expect_err("an agent cannot read the call card of another agent's call");
    assert_eq!(refused.code(), Code::PermissionDenied, "{refused}");
    for index in 0..3 {
        let card = desk(&cluster, index)
            .await
            .get_call_card(with_session(&anna, message.clone()))
            .await
            .expect("the agent's own request is accepted")
            .into_inner();
        assert_eq!(card.script, "Good day!\nWhat can I do for you?\n");
        assert_eq!(card.screen_pop, "https://crm.example.net/5000?phone=caller1&by=anna");
        let [contact] = card.contacts.as_slice() else { panic!("{:?}", card.contacts) };
        assert_eq!(
            (contact.agent.as_str(), contact.result.as_str(), contact.note.as_str()),
            ("anna", "sold", "two of them")
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notices_reach_teams_and_wallboard_hides_callers() {
    let cluster = ThreeNodeCluster::start().await;
    let petra = "---\nkind: Agent\nname: petra\npassword: petra-secret\nrole: supervisor\n";
    apply_and_sync(&cluster, &format!("{CONFIG_YAML}{petra}"), "known").await;
    let (anna, ben) = (log_in(&cluster, 0, "anna").await, log_in(&cluster, 1, "ben").await);
    let (kim, petra) = (log_in(&cluster, 2, "kim").await, log_in(&cluster, 0, "petra").await);
    let mut agent_page = MockAgentDesktop::open(&cluster, 0, &anna, false).await;
    let mut other_page = MockAgentDesktop::open(&cluster, 1, &ben, false).await;
    let set_notice = async |by: &Session, text: &str| {
        let message = SetNoticeRequest {
            text: text.into(),
            until_ms: now_ms() + 60_000,
            until: String::new(),
        };
        desk(&cluster, 2).await.set_notice(with_session(by, message)).await
    };
    set_notice(&kim, "The day shift\nstays").await.expect("the notice is set");
    agent_page.wait_until("her team is told", |page| page.notices == ["The day shift stays"]).await;
    set_notice(&petra, "Cake at three").await.expect("the notice is set");
    other_page
        .wait_until("all are told, and he nothing else", |page| page.notices == ["Cake at three"])
        .await;
    set_notice(&kim, "").await.expect("the notice is withdrawn");
    agent_page.wait_until("it is over", |page| page.notices == ["Cake at three"]).await;
    assert_eq!(
        set_notice(&anna, "Hello").await.expect_err("an agent cannot broadcast a notice").code(),
        Code::PermissionDenied
    );

    let screen = |end| SetWallboardRequest { name: "Floor 2".into(), end };
    let refused = desk(&cluster, 0)
        .await
        .set_screen(with_session(&kim, screen(false)))
        .await
        .expect_err("a supervisor who is limited to her teams cannot create a wallboard");
    assert_eq!(refused.code(), Code::PermissionDenied, "{refused}");
    let created = desk(&cluster, 0)
        .await
        .set_screen(with_session(&petra, screen(false)))
        .await
        .expect("the resource is created")
        .into_inner();
    let [WallboardLink { token, .. }] = created.screens.as_slice() else {
        panic!("{:?}", created.screens)
    };
    let leader = cluster.leader(&[0, 1, 2]).await;
    let (mut gateway, _) = MockGateway::attach(&cluster.nodes[leader].endpoint, 0)
        .await
        .expect("the stream is attached");
    gateway.submit_accepted(offer(1)).await;
    let wallboard = Session { token: token.clone(), ..Session::default() };
    let known = wait_until("another node accepts the wallboard token", async || {
        desk(&cluster, 1)
            .await
            .get_session(with_session(&wallboard, GetSessionRequest::default()))
            .await
            .ok()
    });
    assert_eq!(known.await.into_inner().role, "screen");
    let mut wallboard_page = MockAgentDesktop::open(&cluster, 1, &wallboard, true).await;
    wallboard_page
        .wait_until("somebody is called", |page| page.agents["anna"].state == "reserved")
        .await;
    assert_eq!(
        (
            MockAgentDesktop::names(&wallboard_page.queues),
            wallboard_page.calls.len(),
            wallboard_page.voicemails.len()
        ),
        (vec!["sales", "support"], 0, 0)
    );
    let message = GetCallCardRequest { call: "0000000000000001".into() };
    let refused = desk(&cluster, 1)
        .await
        .get_call_card(with_session(&wallboard, message))
        .await
        .expect_err("a wallboard cannot read call cards");
    assert_eq!(refused.code(), Code::PermissionDenied, "{refused}");
    let forged = Session { token: token.replace("tv-", "tv-1"), ..Session::default() };
    let refused = desk(&cluster, 1)
        .await
        .get_session(with_session(&forged, GetSessionRequest::default()))
        .await
        .expect_err("the forged session is rejected");
    assert_eq!(refused.code(), Code::Unauthenticated, "{refused}");
    desk(&cluster, 2)
        .await
        .set_screen(with_session(&petra, screen(true)))
        .await
        .expect("the operation ends successfully");
    let last = timeout(TEST_TIMEOUT, async {
        loop {
            if let Err(status) = wallboard_page.updates.message().await {
                return status.code();
            }
        }
    });
    assert_eq!(
        last.await.expect("the update stream ends before the timeout"),
        Code::Unauthenticated
    );
}

fn now_ms() -> u64 {
    let now = std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .expect("the system clock is after 1970");
    u64::try_from(now.as_millis()).expect("the time in milliseconds fits in a u64")
}
