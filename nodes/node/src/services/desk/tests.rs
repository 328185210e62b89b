//! What each who watches is told of a tenant, and that it is made once for all who are told the same.

use prost::Message as _;
use proto::v1::{DeskAgent, DeskCall, DeskNews, DeskQueue, MessageInfo};
use trust::Role;

use super::{feed::Feed, sight::Sight};
use crate::people::Person;

const PEOPLE: &str = "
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
fn whoever_waits_to_be_called_back_is_seen_by_all_agents_of_the_queue_until_somebody_has_them() {
    let feed = Feed::new();
    let mut waits = call("c1", &[], "sales");
    waits.callback = true;
    feed.take(DeskNews { whole: true, at_ms: 1, calls: vec![waits.clone()], ..DeskNews::default() });
    let agent = |name: &str| Sight::new(Role::Agent, Some(Person::among(PEOPLE, name)), false);
    let whole = |name: &str| seen(&feed.whole(&agent(name)).1).join(" ");
    assert_eq!([whole("ben"), whole("cleo"), whole("anna")], ["c1", "c1", ""]);
    let mut editions = feed.editions();
    let taken = DeskCall { callback: false, hands: vec!["ben".into()], ..waits };
    feed.take(DeskNews { at_ms: 2, calls: vec![taken], ..DeskNews::default() });
    let edition = editions.try_recv().expect("one");
    let told = |name: &str| edition.told(&agent(name)).map(|news| seen(&news).join(" "));
    assert_eq!([told("ben"), told("cleo"), told("anna")], [Some("c1".into()), Some("-c1".into()), None]);
}

fn sight(name: &str) -> Sight {
    let person = Person::among(PEOPLE, name);
    Sight::new(person.role, Some(person), true)
}

fn agent(name: &str, state: &str, reason: &str) -> DeskAgent {
    DeskAgent { name: name.into(), state: state.into(), reason: reason.into(), ..DeskAgent::default() }
}

fn call(call: &str, hands: &[&str], queue: &str) -> DeskCall {
    let hands = hands.iter().map(ToString::to_string).collect();
    DeskCall { call: call.into(), hands, queue: queue.into(), ..DeskCall::default() }
}

/// Names of rows in the order of their kinds; of a colleague in brackets, of what has gone behind a minus.
fn seen(news: &[u8]) -> Vec<String> {
    let news = DeskNews::decode(news).expect("a message");
    let agents =
        news.agents.into_iter().map(|row| if row.reason.is_empty() { format!("({})", row.name) } else { row.name });
    let gone =
        news.agents_gone.into_iter().chain(news.queues_gone).chain(news.calls_gone).map(|gone| format!("-{gone}"));
    let queues = news.queues.into_iter().map(|row| row.name);
    let calls = news.calls.into_iter().map(|row| row.call);
    let messages = news.messages.into_iter().map(|row| row.id.to_string());
    agents.chain(queues).chain(calls).chain(messages).chain(gone).collect()
}

fn begun() -> Feed {
    let feed = Feed::new();
    let queue = |name: &str| DeskQueue { name: name.into(), ..DeskQueue::default() };
    let message = |id, queue: &str, agent: &str| MessageInfo {
        id,
        queue: queue.into(),
        agent: agent.into(),
        ..MessageInfo::default()
    };
    feed.take(DeskNews {
        whole: true,
        at_ms: 1,
        agents: ["anna", "ben", "cleo", "kim", "otto"].map(|name| agent(name, "not-ready", "lunch")).to_vec(),
        queues: vec![queue("support"), queue("sales")],
        calls: vec![call("c1", &["anna"], "support"), call("c2", &[], "support"), call("c3", &["ben"], "sales")],
        messages: vec![message(1, "support", ""), message(2, "", "ben")],
        ..DeskNews::default()
    });
    feed
}

#[test]
fn each_sees_what_is_theirs() {
    let feed = begun();
    let whole = |name: &str| seen(&feed.whole(&sight(name)).1).join(" ");
    assert_eq!(whole("anna"), "anna (ben) (cleo) (kim) (otto) support c1 1");
    assert_eq!(whole("ben"), "(anna) ben (cleo) (kim) (otto) sales c3 2");
    assert_eq!(whole("kim"), "anna kim support c1 c2 1");
    assert_eq!(whole("otto"), "otto");
    let all = Sight::new(Role::Viewer, None, true);
    assert_eq!(seen(&feed.whole(&all).1).len(), 5 + 2 + 3 + 2);
    assert_eq!(seen(&feed.whole(&Sight::new(Role::Viewer, None, false)).1).len(), 5 + 2 + 2, "no calls were asked for");
}

#[test]
fn what_is_another_is_told_to_whom_it_is_another_and_made_once() {
    let feed = begun();
    let mut editions = feed.editions();
    let news = |agents, calls| DeskNews { at_ms: 2, agents, calls, ..DeskNews::default() };
    // The same again is nothing, and a reason is nothing to colleagues.
    feed.take(news(vec![agent("anna", "not-ready", "lunch")], vec![call("c1", &["anna"], "support")]));
    feed.take(news(vec![agent("anna", "not-ready", "training")], Vec::new()));
    let edition = editions.try_recv().expect("one");
    assert!(editions.try_recv().is_err(), "and no other one");
    let told = |name: &str| edition.told(&sight(name)).map(|news| seen(&news).join(" "));
    assert_eq!((told("anna"), told("kim"), told("ben")), (Some("anna".into()), Some("anna".into()), None));

    // A call goes from hand to hand.
    feed.take(news(vec![agent("anna", "ready", "-")], vec![call("c1", &["cleo"], "sales")]));
    let edition = editions.try_recv().expect("one");
    let told = |name: &str| edition.told(&sight(name)).expect("something");
    assert_eq!(seen(&told("anna")), ["anna", "-c1"]);
    assert_eq!(seen(&told("cleo")), ["(anna)", "c1"]);
    assert_eq!(seen(&told("ben")), ["(anna)"]);
    let twice = (told("ben"), told("ben"));
    assert_eq!(twice.0.as_ptr(), twice.1.as_ptr(), "encoded once");
}

#[test]
fn the_next_leader_says_all_and_only_what_is_another_is_told() {
    let feed = begun();
    let mut editions = feed.editions();
    let everybody = ["anna", "ben", "kim", "otto"].map(|name| agent(name, "not-ready", "lunch"));
    feed.take(DeskNews { whole: true, at_ms: 9, agents: everybody.to_vec(), ..DeskNews::default() });
    let edition = editions.try_recv().expect("one");
    assert_eq!(seen(&edition.told(&sight("cleo")).expect("something")), ["-cleo", "-sales"]);
}

#[test]
fn an_agents_own_state_and_calls_never_wait_nor_does_what_is_gone() {
    let feed = begun();
    let mut editions = feed.editions();
    let mut waits = |news: DeskNews| {
        feed.take(news);
        let edition = editions.try_recv().expect("one");
        ["anna", "ben", "kim"].map(|name| edition.can_wait(&sight(name)))
    };
    let none = DeskNews::default;
    assert_eq!(waits(DeskNews { agents: vec![agent("anna", "ready", "-")], ..none() }), [false, true, false]);
    assert_eq!(waits(DeskNews { calls: vec![call("c1", &["cleo"], "sales")], ..none() }), [false, true, false]);
    assert_eq!(waits(DeskNews { agents_gone: vec!["anna".into()], ..none() }), [false; 3]);
}
