//! What-if simulations with chats beside calls.

use acd::{Centre, Document, Membership, Queue, RecordKind};
use core_types::v1::{
    Channel, ChannelCapacity, ConversationState, Inbox, InboxRoute, InterruptionRules,
};
use simulator::what_if_analysis::{
    self, ReplayConversationRecord, ReplaySegment, SimulationReport, from_all_records,
};
use simulator::{CallArrivalProcess, CallArrivalRates, DurationDistribution, InboxTraffic};

use crate::simulation_fixtures::{self, HOUR, MINUTE, START, steady_state_plan};

const AGENTS: usize = 4;

/// Returns a centre whose agents take calls and this many chats at once.
fn documents(chats: u32) -> Vec<Document> {
    let mut documents = simulation_fixtures::documents(AGENTS, Queue::default());
    for document in &mut documents {
        if let Document::Agent(agent) = document {
            agent.queues.push(Membership { queue: "web".into(), ..Membership::default() });
            agent.channels = Some(ChannelCapacity { chat: chats, ..ChannelCapacity::default() });
        }
    }
    let queue = Queue { name: "web".into(), channel: Channel::Chat.into(), ..Queue::default() };
    let route = Some(InboxRoute { queue: "web".into(), flow: String::new() });
    let inbox = Inbox { name: "website".into(), route, ..Inbox::default() };
    documents.extend([Document::Queue(queue.into()), Document::Inbox(inbox.into())]);
    documents
}

/// Runs eight hours with one erlang of calls and five erlangs of chats.
fn run(documents: Vec<Document>) -> SimulationReport {
    let minutes = |count| DurationDistribution::Exponential { mean_ms: count * MINUTE };
    let mut plan = steady_state_plan(AGENTS, 20.0, 8, DurationDistribution::Never, minutes(3));
    let rates = CallArrivalRates { from: START, interval_ms: HOUR, calls: vec![50.0], rounds: 8 };
    plan.inboxes.push(InboxTraffic {
        inbox: "website".into(),
        arrivals: CallArrivalProcess::Poisson(rates),
        patience: minutes(5),
        handle_time: minutes(6),
        follow_ups: Vec::new(),
    });
    what_if_analysis::run(documents, plan, 1, START + 10 * HOUR)
        .expect("the configuration is valid")
}

#[test]
fn concurrent_chats_reduce_abandonment_and_count_each_minute_once() {
    let [one, three] = [1, 3].map(|chats| run(documents(chats)));
    let [before, after] = [&one, &three].map(|report| &report.conversations.counts);
    assert_eq!(before.offered, after.offered);
    assert!(after.abandoned * 3 < before.abandoned, "{before:?} {after:?}");
    assert_eq!(three.total.counts.offered, one.total.counts.offered, "the total counts only calls");

    // The agents have done more minutes of work than they were logged in for.
    let busy_ms: u64 = three.agents.iter().map(|agent| agent.counts.conversation_ms).sum();
    assert!(after.talk_ms > AGENTS as u64 * 8 * HOUR && busy_ms < after.talk_ms, "{three:?}");
    assert!(three.occupancy_permille().is_some_and(|it| (500..=1000).contains(&it)), "{three:?}");
}

#[test]
fn calls_that_may_not_interrupt_chats_wait_longer_but_are_all_answered() {
    let rules = InterruptionRules { chat: vec!["none".into()], ..InterruptionRules::default() };
    let centre = Centre { name: "main".into(), interrupted_by: Some(rules), ..Centre::default() };
    let protected = run([documents(3), vec![Document::Centre(centre.into())]].concat()).total;
    let interrupted = run(documents(3)).total;

    assert_eq!(protected.counts.answered, interrupted.counts.offered);
    assert!(protected.counts.wait_ms > interrupted.counts.wait_ms * 2, "{protected:?}");
    assert!(protected.longest_wait_ms < HOUR / 2, "{protected:?}");
}

#[test]
fn replayed_follow_up_returns_to_its_agent() {
    let handled = |agent: &str| ReplaySegment::Handled { agent: agent.into(), ms: MINUTE };
    let pause = ReplaySegment::WaitedForCustomer { ms: 5 * MINUTE };
    let record = ReplayConversationRecord {
        inbox: "website".into(),
        offered_ms: START,
        ended_ms: START + HOUR,
        waited_ms: 0,
        is_abandoned: false,
        segments: vec![handled("a001"), handled("a002"), pause.clone(), handled("a002"), pause],
    };
    let plan = from_all_records(&[], &[record], &[]).plan;

    let mut agents = Vec::new();
    let report =
        what_if_analysis::run_with_observer(documents(1), plan, 1, START + HOUR, &mut |it| {
            if let Some(RecordKind::ConversationEvent(event)) = &it.kind
                && event.state() == ConversationState::Active
            {
                agents.push(event.agent.clone());
            }
        });
    let counts = report.expect("the configuration is valid").conversations.counts;
    assert_eq!((counts.answered, counts.talk_ms), (1, 3 * MINUTE));
    assert_eq!(agents, ["a001", "a001"], "a002 has been idle for longer");
}
