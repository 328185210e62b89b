//! Random scenarios in which agents handle conversations beside calls. The queues keep their voice
//! settings, and calls are still sent to them, so that the shard's own safeguards are tested too.

use std::collections::{BTreeMap, BTreeSet};

use core_types::v1::command::Kind;
use core_types::v1::control_conversation::Action;
use core_types::v1::{
    AcceptConversation, AdvanceTextFlows, ApplyConversationUpdates, ChangeConversationPriority,
    Channel, ChannelCapacity, CloseConversation, ControlConversation, ConversationContactRecord,
    ConversationState, ConversationUpdate, DeclineConversation, EndConversationWrapUp, Flow,
    FlowKey, FlowStep, Inbox, InboxRoute, InboxType, InterruptionRules, LiveConversationQuery,
    LogInAgent, MakeAgentReady, PickConversation, Question, SegmentKind,
    SetConversationDisposition, TakeOverConversation, TransferConversation, UpdateTextPresence,
    UserRole, VisitorChange, WaitForCustomer, flow_step,
};

use super::{RandomScenario, STEPS};
use crate::conversation_store::OPEN_STATES;
use crate::tests::live_update_checker::TestUpdateSubscriber;
use crate::{Command, Document, LATEST_VERSION, Record, RecordKind, Tenant};

const QUICK_SEEDS: u64 = 10;
const NIGHTLY_SEEDS: u64 = 300;
const CONVERSATIONS: u64 = 16;

/// Follows the records of conversations, and compares them with the tenant.
#[derive(Default)]
pub(super) struct ContactChecker {
    /// The state of each open conversation according to its events.
    states: BTreeMap<u64, ConversationState>,
    reasons: BTreeSet<String>,
}

impl ContactChecker {
    pub(super) fn check(&mut self, tenant: &Tenant, records: &[Record]) {
        let mut closed = None;
        for kind in records.iter().filter_map(|record| record.kind.as_ref()) {
            match kind {
                RecordKind::ConversationEvent(event) => {
                    let previous = self.states.remove(&event.conversation).unwrap_or_default();
                    assert_eq!(event.previous_state(), previous, "no change of state is missing");
                    if event.state() != ConversationState::Closed {
                        self.states.insert(event.conversation, event.state());
                    } else if previous != ConversationState::Unspecified {
                        assert_eq!(closed.replace(event.contact), None, "each contact is recorded");
                    }
                    self.reasons.insert(event.reason.clone());
                }
                RecordKind::ConversationContact(record) => {
                    assert_eq!(closed.take(), record.contact.as_ref().map(|it| it.call));
                    check_contact(record);
                }
                _ => {}
            }
        }
        assert_eq!(closed, None, "each contact is recorded");

        let open = tenant.cx.conversations.iter().map(|(_, row)| (row.id, row.state.public()));
        let open: BTreeMap<_, _> = open.collect();
        assert_eq!(self.states, open, "no conversation is lost without an event");
    }
}

/// Checks that a contact's queue visits, handling periods, waits and wrap-ups leave no gap.
fn check_contact(record: &ConversationContactRecord) {
    let contact = record.contact.as_ref().expect("the record has a CDR");
    let segments = contact.segments.iter().filter(|it| it.kind() != SegmentKind::Ring);
    let segments = segments.map(|it| (it.from_ms, it.until_ms));
    let wrap_ups = record.wrap_ups.iter().map(|it| (it.from_ms, it.until_ms));
    let mut periods: Vec<_> = segments.chain(wrap_ups).collect();
    periods.sort_unstable();
    if contact.segments_omitted > 0 {
        return;
    }

    assert_eq!(periods[0].0, contact.offered_ms, "{record:?}");
    assert!(periods.windows(2).all(|pair| pair[0].1 == pair[1].0), "{record:?}");
    let visits = contact.segments.iter().filter(|it| it.kind() == SegmentKind::Queue);
    let waits = visits.map(|it| {
        // Without an agent, the first reply ends the wait.
        let is_answered_in_queue = it.result == "answered" && it.agent.is_empty();
        let until_ms = if is_answered_in_queue { record.first_reply_ms } else { it.until_ms };
        until_ms.saturating_sub(it.from_ms)
    });
    assert_eq!(contact.waited_ms, waits.sum::<u64>(), "{record:?}");
    let offers = contact.segments.iter().filter(|it| it.kind() == SegmentKind::Ring);
    assert_eq!(contact.offers as usize, offers.count(), "{record:?}");
}

impl RandomScenario {
    /// Turns some queues into text queues, and adds their inboxes. Now and then a queue changes its
    /// channel, or an inbox its queue.
    pub(super) fn add_text_channels(&mut self, documents: &mut Vec<Document>) {
        for document in documents.iter_mut() {
            match document {
                Document::Queue(queue) => {
                    let channel = match queue.name.as_str() {
                        _ if self.rng.u8(..) < 12 => self.rng.i32(0..4),
                        "q1" | "q2" => Channel::Chat as i32,
                        "q3" => Channel::Email as i32,
                        _ => Channel::Voice as i32,
                    };
                    queue.channel = channel;
                    queue.customer_idle_seconds = self.rng.u32(1..20);
                    queue.auto_close_seconds = self.rng.u32(1..60);
                    queue.preferred_agent_seconds = self.rng.u32(1..15);
                    queue.agent_idle_seconds = self.rng.u32(0..60);
                    queue.dispositions = vec!["solved".to_owned()];
                    queue.require_disposition = self.rng.u8(..) < 60;
                }
                Document::Agent(agent) => {
                    let (chat, email) = (self.rng.u32(0..4), self.rng.u32(0..3));
                    agent.channels = Some(ChannelCapacity { chat, sms: 0, email });
                    if agent.name.as_str() >= "a5" {
                        agent.set_role(UserRole::Supervisor);
                    }
                }
                Document::Centre(centre) if self.rng.bool() => {
                    let mut channels = || vec![self.text(&["voice", "chat", "email"])];
                    let (voice, chat, email) = (channels(), channels(), channels());
                    centre.interrupted_by =
                        Some(InterruptionRules { voice, chat, email, ..Default::default() });
                }
                _ => {}
            }
        }

        let key = |key: &str, action: crate::Action| FlowKey {
            key: key.into(),
            action: Some(action.into()),
            ..FlowKey::default()
        };
        let keys = vec![
            key("1", crate::Action::MoveTo("q2".into())),
            key("2", crate::Action::HangUp(Default::default())),
        ];
        let kind = Some(flow_step::Kind::Ask(Question { keys, tries: 2, ..Question::default() }));
        let steps = vec![FlowStep { kind, ..FlowStep::default() }];
        documents.push(Document::Flow(Flow { name: "menu".into(), steps, agent_request: None }));

        for number in 1..4 {
            let queue = if self.rng.u8(..) < 50 { self.rng.u8(0..4) } else { number };
            let inbox = Inbox {
                name: format!("i{number}"),
                route: Some(InboxRoute {
                    queue: format!("q{queue}"),
                    flow: self.text(&["", "", "", "f0", "menu", "menu"]),
                }),
                r#type: InboxType::Chat.into(),
                priority: self.rng.u32(0..10),
                ..Inbox::default()
            };
            documents.extend((self.rng.u8(..) < 240).then(|| Document::Inbox(Box::new(inbox))));
        }
    }

    /// Replaces about half of the usual commands with messages and actions on conversations.
    pub(super) fn add_conversations(&mut self, command: Command) -> Command {
        let agent = format!("a{}", self.rng.u8(0..8));
        match (&command, self.rng.u8(..)) {
            (Kind::Configure(_) | Kind::ChangeDocuments(_) | Kind::AttachGateway(_), _) => command,
            (_, 0..45) => self.message_batch(),
            (_, 45..115) => self.conversation_action().unwrap_or(command),
            (_, 115..120) => Kind::LogInAgent(LogInAgent { agent }),
            (_, 120..135) => Kind::MakeAgentReady(MakeAgentReady { agent }),
            (_, 135..140) => self.presence_update(agent),
            (_, 140..220) => self.run_due_flows().unwrap_or(command),
            _ => command,
        }
    }

    /// Runs flows as the leader's hub does.
    fn run_due_flows(&mut self) -> Option<Command> {
        let last_text = self.text(&["1", "2", "what?"]);
        let input = |due| crate::TextFlowInput {
            due,
            first: Default::default(),
            last_text: last_text.clone(),
        };
        let runs = self
            .tenant
            .due_text_flows(3)
            .into_iter()
            .filter_map(|due| self.tenant.run_text_flow(&input(due)));
        let flows: Vec<_> = runs.map(|run| run.advance).collect();
        (!flows.is_empty()).then_some(Kind::AdvanceTextFlows(AdvanceTextFlows { flows }))
    }

    fn presence_update(&mut self, agent: String) -> Command {
        let mut update = UpdateTextPresence::default();
        let is_connected = self.rng.u8(..) < 190;
        if is_connected { &mut update.connected_agents } else { &mut update.disconnected_agents }
            .push(agent);
        let (conversation, away) = (self.rng.u64(1..=CONVERSATIONS), self.rng.bool());
        update.visitors.push(VisitorChange { conversation, away, gone: away && self.rng.bool() });
        Kind::UpdateTextPresence(update)
    }

    fn message_batch(&mut self) -> Command {
        let position = self.tenant.conversation_position();
        let updates = (0..self.rng.u32(1..4)).map(|index| {
            let conversation = self.rng.u64(1..=CONVERSATIONS);
            let open = self.tenant.view_at(0).conversation_without_position(conversation);
            let last = open.map_or_else(|| self.rng.u32(0..2), |it| it.last_message);
            ConversationUpdate {
                conversation,
                inbox: format!("i{}", conversation % 3 + 1),
                number: last + index + u32::from(self.rng.u8(..) < 240),
                kind: self
                    .rng
                    .choice([1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 4, 5, 6, 7, 8])
                    .unwrap_or_default(),
                at_ms: (self.clock + 500).saturating_sub(self.rng.u64(..3_000)),
                agent: format!("a{}", self.rng.u8(0..12)),
                queue: self.text(&["", "", "q0", "q1", "q3"]),
                started_ms: self.clock.saturating_sub(self.rng.u64(..100_000)),
            }
        });
        let updates = updates.collect();
        let after = position + u64::from(self.rng.u8(..) < 8);
        Kind::ApplyConversationUpdates(ApplyConversationUpdates {
            after,
            position: after + 1,
            updates,
        })
    }

    fn conversation_action(&mut self) -> Option<Command> {
        let state = self.rng.choice(OPEN_STATES)?;
        let states = vec![state as i32, ConversationState::Offered as i32];
        let query = LiveConversationQuery { states, limit: 100, ..Default::default() };
        let row = self.rng.choice(self.tenant.view_at(0).conversations(&query).conversations)?;

        let other_agent = format!("a{}", self.rng.u8(0..9));
        let last_message = row.last_message.saturating_sub(u32::from(self.rng.u8(..) < 40));
        let mut agent = match self.rng.u8(..) {
            0..20 => other_agent.clone(),
            20..40 => String::new(),
            _ => row.agent.clone(),
        };
        let action = match self.rng.u8(0..20) {
            _ if row.state() == ConversationState::Offered && self.rng.u8(..) < 170 => {
                Action::Accept(AcceptConversation {})
            }
            _ if row.state() == ConversationState::Queued && self.rng.u8(..) < 80 => {
                agent = other_agent;
                Action::Pick(PickConversation {})
            }
            0..2 => Action::Accept(AcceptConversation {}),
            2..5 => Action::Decline(DeclineConversation {}),
            5..7 => {
                let queue = format!("q{}", self.rng.u8(0..4));
                Action::Transfer(TransferConversation { queue, agent: String::new() })
            }
            7..9 => {
                Action::Transfer(TransferConversation { queue: String::new(), agent: other_agent })
            }
            9..12 => Action::Close(CloseConversation { last_message }),
            12..15 => {
                let follow_up_ms =
                    if self.rng.bool() { 0 } else { self.clock + self.rng.u64(..30_000) };
                Action::WaitForCustomer(WaitForCustomer { last_message, follow_up_ms })
            }
            15..17 => Action::SetDisposition(SetConversationDisposition {
                disposition: self.text(&["solved", "solved", "", "unknown"]),
                note: self.text(&["", "a note"]),
            }),
            17 => Action::EndWrapUp(EndConversationWrapUp {}),
            18 => {
                Action::ChangePriority(ChangeConversationPriority { priority: self.rng.u32(0..11) })
            }
            _ => {
                agent = format!("a{}", self.rng.u8(4..8));
                Action::TakeOver(TakeOverConversation {})
            }
        };
        Some(Kind::ControlConversation(ControlConversation {
            conversation: row.id,
            agent,
            by: String::new(),
            action: Some(action),
        }))
    }

    /// Compares a random page of the open conversations with a scan of all of them.
    fn check_conversation_list(&mut self) {
        let mut some = |prefix: &str, count: u8| -> Vec<String> {
            let share = self.rng.choice([0, 128]).unwrap_or_default();
            (0..count)
                .filter(|_| self.rng.u8(..) < share)
                .map(|it| format!("{prefix}{it}"))
                .collect()
        };
        let (queues, only_queues, agents) = (some("q", 4), some("q", 4), some("a", 8));
        let states = (1..=5).filter(|_| self.rng.u8(..) < 60).collect();
        let query = LiveConversationQuery {
            queues,
            only_queues,
            agents,
            states,
            agents_or_queued: self.rng.bool(),
            offset: self.rng.u32(0..3),
            limit: self.rng.u32(0..6),
            ..Default::default()
        };

        let view = self.tenant.view_at(0);
        let all =
            self.tenant.cx.conversations.iter().filter_map(|(_, it)| view.conversation(it.id));
        let selected = all.filter(|it| {
            let (has_queue, has_agent) =
                (query.queues.contains(&it.queue), query.agents.contains(&it.agent));
            let has_owner = match query.agents_or_queued {
                true => has_agent || has_queue && it.state() == ConversationState::Queued,
                false => {
                    (has_queue || query.queues.is_empty()) && (has_agent || query.agents.is_empty())
                }
            };
            has_owner
                && (query.states.is_empty() || query.states.contains(&it.state))
                && (query.only_queues.is_empty() || query.only_queues.contains(&it.queue))
        });
        let mut expected: Vec<_> = selected.collect();
        expected.sort_by_key(|it| it.since_ms);

        let page = view.conversations(&query);
        assert_eq!(page.total as usize, expected.len(), "{query:?}");
        let expected = expected.into_iter().skip(query.offset as usize).take(query.limit as usize);
        assert_eq!(page.conversations, expected.collect::<Vec<_>>(), "{query:?}");
    }
}

/// Runs the seeds, and returns the reasons of the events that they have caused.
fn run_seeds(seeds: u64) -> BTreeSet<String> {
    let mut reasons = BTreeSet::new();
    for seed in 0..seeds {
        eprintln!("seed {seed}");
        let mut scenario = RandomScenario { has_conversations: true, ..RandomScenario::new(seed) };
        for tenant in [&mut scenario.tenant, &mut scenario.replica] {
            tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        }

        let mut desk = TestUpdateSubscriber::default();
        for step in 0..STEPS {
            scenario.step();
            scenario.check_conversation_list();
            if step % 10 == 0 {
                desk.poll(&scenario.tenant);
                desk.compare_conversations(&scenario.tenant);
            }
        }
        reasons.append(&mut scenario.contacts.reasons);
    }
    reasons
}

#[test]
fn invariants_hold_while_agents_handle_conversations() {
    let seeds = std::env::var("ACD_SEEDS").ok().and_then(|seeds| seeds.parse().ok());
    let reasons = run_seeds(seeds.unwrap_or(QUICK_SEEDS));

    // The scenarios must have caused these changes, or the test proves little.
    let expected = "new reopened offered accepted resumed declined no-answer withdrawn transferred \
        taken-over agent-left agent-idle requested customer-idle customer-replied customer-left closed \
        auto-closed wrap-up-over queue-deleted erased reply-failed started picked follow-up \
        routed-by-flow closed-by-flow overflow";
    let missing: Vec<_> = expected.split_whitespace().filter(|it| !reasons.contains(*it)).collect();
    assert!(missing.is_empty(), "no event had the reasons {missing:?}");
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn conversation_invariants_hold_for_more_seeds() {
    assert!(run_seeds(NIGHTLY_SEEDS).contains("inbox-deleted"));
}
