//! Tests which live updates each user of the desk web application receives, and that identical
//! updates are encoded only once.

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use auth::{
    AuthConfigSnapshot, AuthenticatedUser, Authenticator, NoticesAndWallboards, RevokedSessions,
    SsoBindings, TokenSigningKeys,
};
use config::DocumentStore;
use mtls::AccessRole;
use node_api::access_control::TenantAccessLevel;
use prost::Message as _;
use proto::v1::{
    CallDetail, Channel, DeskAgent, DeskCall, DeskQueue, DeskUpdate, LegInfo, MonitorInfo,
    SourceFile, VoicemailInfo,
};

use super::{live_state_feed::LiveStateFeed, live_update_visibility::LiveUpdateFilter};

const USERS_YAML: &str = "
kind: Queue
name: support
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
team: day
---
kind: Agent
name: ben
queues: [sales]
---
kind: Agent
name: cleo
queues: [sales]
---
kind: Agent
name: kim
role: supervisor
leads: day
---
kind: Agent
name: otto
role: auditor
";

#[test]
fn callback_is_visible_to_queue_agents_until_taken() {
    let feed = LiveStateFeed::new();
    let mut waits = call("c1", &[], "sales");
    waits.callback = true;
    feed.apply(DeskUpdate {
        whole: true,
        at_ms: 1,
        calls: vec![waits.clone()],
        ..DeskUpdate::default()
    });
    let agent = |name: &str| LiveUpdateFilter::new(AccessRole::Agent, Some(logged_in(name)), false);
    let full_state = |name: &str| row_names(&feed.full_state(&agent(name)).1).join(" ");
    assert_eq!([full_state("ben"), full_state("cleo"), full_state("anna")], ["c1", "c1", ""]);
    let mut updates = feed.updates();
    let taken = DeskCall { callback: false, hands: vec!["ben".into()], ..waits };
    feed.apply(DeskUpdate { at_ms: 2, calls: vec![taken], ..DeskUpdate::default() });
    let update = updates.try_recv().expect("an item is available");
    let received = |name: &str| update.encoded(&agent(name)).map(|news| row_names(&news).join(" "));
    assert_eq!(
        [received("ben"), received("cleo"), received("anna")],
        [Some("c1".into()), Some("-c1".into()), None]
    );
}

#[test]
fn agent_sees_supervisors_in_a_call_only_if_the_tenant_shows_them() {
    let agent = TenantAccessLevel::of_user(&logged_in("anna"));
    for shown_to_agent in [false, true] {
        let call = CallDetail {
            legs: vec![LegInfo::default(), LegInfo { monitor: true, ..LegInfo::default() }],
            monitors: vec![MonitorInfo { shown_to_agent, ..MonitorInfo::default() }],
            ..CallDetail::default()
        };
        assert_eq!(TenantAccessLevel::All.filter_monitors(call.clone()), call);
        let seen = agent.filter_monitors(call);
        assert_eq!((seen.legs.len(), seen.monitors.len()), (1, usize::from(shown_to_agent)));
    }
}

/// Logs in one of the users in [`USERS_YAML`].
fn logged_in(name: &str) -> Arc<AuthenticatedUser> {
    let file = SourceFile { name: "people.yaml".into(), text: USERS_YAML.into() };
    let plan = config::check(&DocumentStore::default(), acd::LATEST_VERSION, &[file])
        .expect("the test's YAML configuration must be valid");
    let authenticator = Authenticator::new(|| ());
    authenticator.update(AuthConfigSnapshot {
        documents: Arc::new(plan.upserts.into_iter().collect()),
        revoked_sessions: RevokedSessions::default(),
        desk_displays: NoticesAndWallboards::default(),
        login_passwords: auth::LoginPasswords::default(),
        sso: SsoBindings::default(),
        accounts: Default::default(),
        api_tokens: auth::ApiTokenStore::default(),
        keys: TokenSigningKeys::derive(&[7; 32]),
        cluster_version: acd::LATEST_VERSION,
        suspended_tenants: Default::default(),
        tenants: BTreeMap::new(),
    });
    Arc::new(authenticator.log_in_as(TenantName::DEFAULT, name, 1).expect("the user must exist").0)
}

fn filter_for(name: &str) -> LiveUpdateFilter {
    let user = logged_in(name);
    LiveUpdateFilter::new(user.role, Some(user), true)
}

fn agent(name: &str, state: &str, reason: &str) -> DeskAgent {
    DeskAgent {
        name: name.into(),
        state: state.into(),
        reason: reason.into(),
        ..DeskAgent::default()
    }
}

fn call(call: &str, agents: &[&str], queue: &str) -> DeskCall {
    let agents = agents.iter().map(ToString::to_string).collect();
    DeskCall { call: call.into(), hands: agents, queue: queue.into(), ..DeskCall::default() }
}

/// Decodes a live update into the names of its agents, queues, calls and voicemails. A name is in
/// brackets if only the details visible to colleagues were sent. A minus sign marks a removed item.
fn row_names(news: &[u8]) -> Vec<String> {
    let news = DeskUpdate::decode(news).expect("the update is a valid DeskUpdate message");
    let agents = news
        .agents
        .into_iter()
        .map(|row| if row.reason.is_empty() { format!("({})", row.name) } else { row.name });
    let gone = news
        .agents_gone
        .into_iter()
        .chain(news.queues_gone)
        .chain(news.calls_gone)
        .map(|gone| format!("-{gone}"));
    let queues = news.queues.into_iter().map(|row| row.name);
    let calls = news.calls.into_iter().map(|row| row.call);
    let messages = news.messages.into_iter().map(|row| row.id.to_string());
    agents.chain(queues).chain(calls).chain(messages).chain(gone).collect()
}

fn populated_feed() -> LiveStateFeed {
    let feed = LiveStateFeed::new();
    let queue = |name: &str| DeskQueue { name: name.into(), ..DeskQueue::default() };
    let message = |id, queue: &str, agent: &str| VoicemailInfo {
        id,
        queue: queue.into(),
        agent: agent.into(),
        ..VoicemailInfo::default()
    };
    feed.apply(DeskUpdate {
        whole: true,
        at_ms: 1,
        agents: ["anna", "ben", "cleo", "kim", "otto"]
            .map(|name| agent(name, "not-ready", "lunch"))
            .to_vec(),
        queues: vec![queue("support"), queue("sales")],
        calls: vec![
            call("c1", &["anna"], "support"),
            call("c2", &[], "support"),
            call("c3", &["ben"], "sales"),
        ],
        messages: vec![message(1, "support", ""), message(2, "", "ben")],
        ..DeskUpdate::default()
    });
    feed
}

#[test]
fn each_role_sees_only_its_permitted_rows() {
    let feed = populated_feed();
    let full_state = |name: &str| row_names(&feed.full_state(&filter_for(name)).1).join(" ");
    assert_eq!(full_state("anna"), "anna (ben) (cleo) (kim) (otto) support c1 1");
    assert_eq!(full_state("ben"), "(anna) ben (cleo) (kim) (otto) sales c3 2");
    assert_eq!(full_state("kim"), "anna kim support c1 c2 1");
    assert_eq!(full_state("otto"), "otto");
    let all = LiveUpdateFilter::new(AccessRole::Viewer, None, true);
    assert_eq!(row_names(&feed.full_state(&all).1).len(), 5 + 2 + 3 + 2);
    assert_eq!(
        row_names(&feed.full_state(&LiveUpdateFilter::new(AccessRole::Viewer, None, false)).1)
            .len(),
        5 + 2 + 2,
        "calls are omitted unless the subscriber requests them"
    );
}

#[test]
fn text_queues_are_sent_only_on_request() {
    let feed = LiveStateFeed::new();
    let queue = |name: &str, channel: Channel| DeskQueue {
        name: name.into(),
        channel: channel.into(),
        ..DeskQueue::default()
    };
    let queues = vec![queue("support", Channel::Voice), queue("web", Channel::Chat)];
    feed.apply(DeskUpdate { whole: true, at_ms: 1, queues, ..DeskUpdate::default() });

    let released = LiveUpdateFilter::new(AccessRole::Viewer, None, true);
    assert_eq!(row_names(&feed.full_state(&released).1), ["support"]);
    let all_channels = released.with_text_queues(true);
    assert_eq!(row_names(&feed.full_state(&all_channels).1), ["support", "web"]);
}

#[test]
fn diffs_reach_only_affected_subscribers_and_are_encoded_once() {
    let feed = populated_feed();
    let mut updates = feed.updates();
    let news = |agents, calls| DeskUpdate { at_ms: 2, agents, calls, ..DeskUpdate::default() };
    // Anna goes to lunch while her call stays the same. The update must omit the unchanged call,
    // and her colleagues must not see the reason `lunch`.
    feed.apply(news(
        vec![agent("anna", "not-ready", "lunch")],
        vec![call("c1", &["anna"], "support")],
    ));
    feed.apply(news(vec![agent("anna", "not-ready", "training")], Vec::new()));
    let update = updates.try_recv().expect("an item is available");
    assert!(updates.try_recv().is_err(), "only one update is broadcast");
    let received =
        |name: &str| update.encoded(&filter_for(name)).map(|news| row_names(&news).join(" "));
    assert_eq!(
        (received("anna"), received("kim"), received("ben")),
        (Some("anna".into()), Some("anna".into()), None)
    );

    // A call is transferred from one agent to another.
    feed.apply(news(vec![agent("anna", "ready", "-")], vec![call("c1", &["cleo"], "sales")]));
    let update = updates.try_recv().expect("an item is available");
    let received = |name: &str| update.encoded(&filter_for(name)).expect("a value is present");
    assert_eq!(row_names(&received("anna")), ["anna", "-c1"]);
    assert_eq!(row_names(&received("cleo")), ["(anna)", "c1"]);
    assert_eq!(row_names(&received("ben")), ["(anna)"]);
    let twice = (received("ben"), received("ben"));
    assert_eq!(twice.0.as_ptr(), twice.1.as_ptr(), "identical updates share one encoded buffer");
}

#[test]
fn full_state_from_new_leader_is_sent_as_diff() {
    let feed = populated_feed();
    let mut updates = feed.updates();
    let all_agents = ["anna", "ben", "kim", "otto"].map(|name| agent(name, "not-ready", "lunch"));
    feed.apply(DeskUpdate {
        whole: true,
        at_ms: 9,
        agents: all_agents.to_vec(),
        ..DeskUpdate::default()
    });
    let update = updates.try_recv().expect("an item is available");
    assert_eq!(
        row_names(&update.encoded(&filter_for("cleo")).expect("a value is present")),
        ["-cleo", "-sales"]
    );
}

#[test]
fn own_rows_and_removals_are_never_delayed() {
    let feed = populated_feed();
    let mut updates = feed.updates();
    let mut waits = |news: DeskUpdate| {
        feed.apply(news);
        let update = updates.try_recv().expect("an item is available");
        ["anna", "ben", "kim"].map(|name| update.can_wait(&filter_for(name)))
    };
    let none = DeskUpdate::default;
    assert_eq!(
        waits(DeskUpdate { agents: vec![agent("anna", "ready", "-")], ..none() }),
        [false, true, false]
    );
    assert_eq!(
        waits(DeskUpdate { calls: vec![call("c1", &["cleo"], "sales")], ..none() }),
        [false, true, false]
    );
    assert_eq!(waits(DeskUpdate { agents_gone: vec!["anna".into()], ..none() }), [false; 3]);
}
