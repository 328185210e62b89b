//! Measures how quickly a freed agent is offered work while 100,000 e-mails wait.

use std::time::{Duration, Instant};

use core_types::v1::command::Kind;
use core_types::v1::control_conversation::Action;
use core_types::v1::{
    AcceptConversation, ApplyConversationUpdates, Channel, CloseConversation, ControlConversation,
    ConversationState, ConversationUpdate, ConversationUpdateKind, Inbox, InboxRoute, LogInAgent,
    LogOutAgent, MakeAgentReady, SetClusterVersion,
};

use crate::*;

const EMAILS: u64 = 100_000;
const AGENTS: u64 = 2_000;
/// Each inbox requires its own skill, and each agent has two of them.
const INBOXES: u64 = 20;
/// One e-mail in this many is a reply that waits for one agent.
const REPLY_EVERY: u64 = 47;
const SAMPLES: usize = 4_000;
const TARGET: Duration = Duration::from_millis(10);

struct Backlog {
    tenant: Tenant,
    commands: u64,
}

/// An agent's name, and the conversation that they have been offered.
type Offer = (String, u64);

impl Backlog {
    /// Applies a command, and returns the time that it took and the offers that it made.
    fn apply(&mut self, command: Command) -> (Duration, Vec<Offer>) {
        self.commands += 1;
        let id = CommandId { sender: 1, number: self.commands };
        let at = 86_400_000 + self.commands;
        let entry = CommandEntry { at, id, acknowledged_below: id.number, trace: None, command };

        let mut out = StateMachineOutput::default();
        let started = Instant::now();
        self.tenant.apply(entry, &mut out).expect("the command is accepted");
        let spent = started.elapsed();

        let offers = out.records.into_iter().filter_map(|record| match record.kind {
            Some(RecordKind::ConversationEvent(it)) if it.state() == ConversationState::Offered => {
                Some((it.agent, it.conversation))
            }
            _ => None,
        });
        (spent, offers.collect())
    }

    fn act(&mut self, (agent, conversation): Offer, action: Action) -> (Duration, Vec<Offer>) {
        let (by, action) = (String::new(), Some(action));
        self.apply(Kind::ControlConversation(ControlConversation {
            conversation,
            agent,
            by,
            action,
        }))
    }

    /// Stores e-mails until `EMAILS` will wait even after the measurement. Returns the first offers.
    fn fill(&mut self) -> Vec<Offer> {
        let email = |id: u64| ConversationUpdate {
            conversation: id + 1,
            inbox: format!("inbox-{}", id % INBOXES),
            number: 2,
            kind: ConversationUpdateKind::CustomerMessage.into(),
            agent: match id % REPLY_EVERY {
                0 => format!("agent-{}", id / REPLY_EVERY % AGENTS),
                _ => String::new(),
            },
            ..ConversationUpdate::default()
        };

        let mut offers = Vec::new();
        for after in (0..EMAILS + AGENTS + SAMPLES as u64).step_by(1_000) {
            let position = after + 1_000;
            let updates = (after..position).map(email).collect();
            let batch = ApplyConversationUpdates { after, position, updates };
            offers.extend(self.apply(Kind::ApplyConversationUpdates(batch)).1);
        }
        offers
    }
}

fn documents() -> Vec<Document> {
    let skill = |index: u64| format!("skill-{}", index % INBOXES);
    let mut documents = vec![Document::Queue(Box::new(Queue {
        name: "mail".to_owned(),
        channel: Channel::Email.into(),
        ring_seconds: 300,
        ..Queue::default()
    }))];
    for index in 0..INBOXES {
        documents.push(Document::Skill(Skill { name: skill(index) }));
        documents.push(Document::Inbox(Box::new(Inbox {
            name: format!("inbox-{index}"),
            route: Some(InboxRoute { queue: "mail".to_owned(), flow: String::new() }),
            skills: vec![RequiredSkill { skill: skill(index), level: 50 }],
            ..Inbox::default()
        })));
    }
    documents.extend((0..AGENTS).map(|index| {
        Document::Agent(Agent {
            name: format!("agent-{index}"),
            queues: vec![Membership { queue: "mail".to_owned(), ..Membership::default() }],
            skills: [index, index + 7]
                .map(|it| SkillLevel { skill: skill(it), level: 80 })
                .to_vec(),
            start: StartState::Ready.into(),
            ..Agent::default()
        })
    }));
    documents
}

fn check_p99(what: &str, mut times: Vec<Duration>) {
    times.sort_unstable();
    let [p50, p99] = [50, 99].map(|percent| times[times.len() * percent / 100]);
    eprintln!("{what}: p50 {p50:?}, p99 {p99:?} in {} samples", times.len());
    assert!(p99 <= TARGET, "{what} takes {p99:?} at p99");
}

#[test]
#[ignore = "`make nightly` runs it, because it measures time"]
fn freed_agent_is_offered_one_of_100_000_emails_within_10_ms() {
    let mut backlog = Backlog { tenant: Tenant::new(), commands: 0 };
    backlog.apply(Kind::SetRules(SetClusterVersion { version: LATEST_VERSION }));
    backlog.apply(configuration(1, documents()));
    let mut offers = backlog.fill();
    assert_eq!(offers.len() as u64, AGENTS);

    let mut times = Vec::new();
    for sample in 0..SAMPLES {
        let offer = &mut offers[sample % AGENTS as usize];
        backlog.act(offer.clone(), Action::Accept(AcceptConversation {}));
        let close = Action::Close(CloseConversation { last_message: 2 });
        let (spent, next) = backlog.act(offer.clone(), close);
        assert!(matches!(&next[..], [(agent, _)] if *agent == offer.0), "{next:?}");
        offer.clone_from(&next[0]);
        times.push(spent);
    }
    check_p99("closing an e-mail and offering the next", times);

    // A logout makes the router review the queue, because a tier may have become empty.
    let mut times = Vec::new();
    for (agent, _) in offers.into_iter().take(500) {
        times.push(backlog.apply(Kind::LogOutAgent(LogOutAgent { agent: agent.clone() })).0);
        backlog.apply(Kind::LogInAgent(LogInAgent { agent: agent.clone() }));
        assert_eq!(backlog.apply(Kind::MakeAgentReady(MakeAgentReady { agent })).1.len(), 1);
    }
    check_p99("logging out", times);

    let waiting = backlog.tenant.view_at(0).inbox_status("inbox-0").map(|status| status.waiting);
    assert!(waiting.is_some_and(|waiting| u64::from(waiting) >= EMAILS), "{waiting:?}");
}
