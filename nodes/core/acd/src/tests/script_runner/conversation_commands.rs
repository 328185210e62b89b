//! The golden script lines for conversations, which are named `t1`, `t2` and so on.
//!
//! - `inbox NAME QUEUE priority=2 skills=english:50` edits a document. `configure` applies it.
//! - `write t1 inbox=web agent=a1 ago=5s` stores a customer's message. `agent` replied last.
//! - `reply t1 a1`, `note t1`, `customer-leaves t1` and `erase t1` store the other kinds of update.
//! - So do `bounce t1 agent=a1`, `start t1 a1` and `reopen t1 a1`. `queue=q age=60s` describe a closed one.
//! - `browser a1 connects|goes` and `visitor t1 back|away|gone` report presence.
//! - `conversation t1 ACTION AGENT ..` sends `ControlConversation`. The agent `-` is an API client.
//! - `show conversation t1`, `show conversations queues=.. agents=.. states=..`, `show inbox NAME`,
//!   `show channel-counts SUBJECT NAME`, `show contact t1` and `show live NAME` print views.

use std::collections::BTreeMap;

use core_types::v1::command::Kind;
use core_types::v1::control_conversation::Action;
use core_types::v1::{
    AcceptConversation, ApplyConversationUpdates, ChangeConversationPriority, Channel,
    CloseConversation, ControlConversation, ConversationContactRecord, ConversationEventRecord,
    ConversationState, ConversationUpdate, ConversationUpdateKind, DeclineConversation,
    EndConversationWrapUp, LiveConversation, LiveConversationQuery, PickConversation,
    SetConversationDisposition, TakeOverConversation, TransferConversation, UpdateTextPresence,
    VisitorChange, WaitForCustomer,
};
use core_types::{Fields as _, Value};

use super::{GoldenScriptRunner, START, milliseconds, seconds};
use crate::CallOutcome;

type Settings<'a> = BTreeMap<&'a str, &'a str>;

/// What the message store knows about a conversation, and the record of its last contact.
#[derive(Default)]
pub(super) struct StoredConversation {
    inbox: String,
    last_message: u32,
    pub(super) contact: Option<ConversationContactRecord>,
}

impl GoldenScriptRunner {
    /// Executes a script line about conversations. Returns false for any other line.
    pub(super) fn run_conversation_line(
        &mut self,
        words: &[&str],
        settings: &Settings<'_>,
    ) -> bool {
        use ConversationUpdateKind::{
            CustomerLeft, CustomerMessage, Erased, Other, Reopened, Reply, ReplyFailed, Started,
        };

        let agent = settings.get("agent").copied().unwrap_or_default();
        match words {
            ["write", id] => self.store_message(id, CustomerMessage, agent, settings),
            ["reply", id, author] => self.store_message(id, Reply, author, settings),
            ["note", id] => self.store_message(id, Other, "", settings),
            ["customer-leaves", id] => self.store_message(id, CustomerLeft, "", settings),
            ["erase", id] => self.store_message(id, Erased, "", settings),
            ["bounce", id] => self.store_message(id, ReplyFailed, agent, settings),
            ["start", id, author] => self.store_message(id, Started, author, settings),
            ["reopen", id, author] => self.store_message(id, Reopened, author, settings),
            ["browser", name, event] => {
                let mut update = UpdateTextPresence::default();
                match *event {
                    "connects" => update.connected_agents.push((*name).to_owned()),
                    _ => update.disconnected_agents.push((*name).to_owned()),
                }
                self.send(Kind::UpdateTextPresence(update));
            }
            ["visitor", id, place] => {
                let (conversation, away) = (parse_conversation(id), *place != "back");
                let visitors = vec![VisitorChange { conversation, away, gone: *place == "gone" }];
                self.send(Kind::UpdateTextPresence(UpdateTextPresence {
                    visitors,
                    ..Default::default()
                }));
            }
            ["conversation", id, action, agent] => {
                let conversation = parse_conversation(id);
                self.send(Kind::ControlConversation(ControlConversation {
                    conversation,
                    agent: agent.trim_start_matches('-').to_owned(),
                    by: settings.get("by").copied().unwrap_or_default().to_owned(),
                    action: Some(self.parse_action(conversation, action, settings)),
                }));
            }
            ["show", "conversation", id] => {
                let found = self.tenant.view_at(0).conversation(parse_conversation(id));
                self.lines.push(found.as_ref().map_or_else(|| "closed".to_owned(), format_live));
            }
            ["show", "conversations"] => self.show_conversations(settings),
            ["show", "inbox", name] => self.show_inbox(name),
            ["show", "channel-counts", subject, name] => self.show_channel_counts(subject, name),
            ["show", "contact", id] => self.show_contact(parse_conversation(id)),
            ["show", "live", name] => self.show_live_agent(name),
            _ => return false,
        }
        true
    }

    fn store_message(
        &mut self,
        id: &str,
        kind: ConversationUpdateKind,
        agent: &str,
        settings: &Settings<'_>,
    ) {
        let conversation = parse_conversation(id);
        let stored = self.conversations.entry(conversation).or_default();
        if stored.inbox.is_empty() {
            settings.get("inbox").copied().unwrap_or("web").clone_into(&mut stored.inbox);
        }
        let number = number_setting(settings, "number").unwrap_or(stored.last_message + 1);
        stored.last_message = stored.last_message.max(number);

        let update = ConversationUpdate {
            conversation,
            inbox: stored.inbox.clone(),
            number,
            kind: kind.into(),
            at_ms: self.clock - settings.get("ago").map_or(0, |time| milliseconds(time)),
            agent: agent.trim_start_matches('-').to_owned(),
            queue: settings.get("queue").copied().unwrap_or_default().to_owned(),
            started_ms: settings.get("age").map_or(0, |time| self.clock - milliseconds(time)),
        };
        let position = self.tenant.conversation_position();
        let after = number_setting(settings, "after").map_or(position, u64::from);
        let batch = ApplyConversationUpdates { after, position: after + 1, updates: vec![update] };
        self.send(Kind::ApplyConversationUpdates(batch));
    }

    fn parse_action(&self, conversation: u64, action: &str, settings: &Settings<'_>) -> Action {
        let text = |name: &str| settings.get(name).copied().unwrap_or_default().to_owned();
        let stored = self.conversations.get(&conversation).map_or(0, |it| it.last_message);
        let last_message = number_setting(settings, "seen").unwrap_or(stored);
        match action {
            "accept" => Action::Accept(AcceptConversation {}),
            "decline" => Action::Decline(DeclineConversation {}),
            "transfer" => Action::Transfer(TransferConversation {
                queue: text("queue"),
                agent: text("agent"),
            }),
            "close" => Action::Close(CloseConversation { last_message }),
            "wait" => Action::WaitForCustomer(WaitForCustomer {
                last_message,
                follow_up_ms: settings
                    .get("follow-up")
                    .map_or(0, |it| self.clock + milliseconds(it)),
            }),
            "pick" => Action::Pick(PickConversation {}),
            "disposition" => Action::SetDisposition(SetConversationDisposition {
                disposition: text("result"),
                note: text("note"),
            }),
            "end-wrap-up" => Action::EndWrapUp(EndConversationWrapUp {}),
            "take-over" => Action::TakeOver(TakeOverConversation {}),
            "priority" => Action::ChangePriority(ChangeConversationPriority {
                priority: number_setting(settings, "to").unwrap_or(0),
            }),
            other => panic!("no such action: {other}"),
        }
    }

    fn show_conversations(&mut self, settings: &Settings<'_>) {
        let list = |name: &str| -> Vec<String> {
            settings.get(name).iter().flat_map(|it| it.split(',')).map(str::to_owned).collect()
        };
        let state = |word: &String| {
            let known = ConversationState::WORDS.iter().find(|it| it.word == word);
            known.expect("the state is known").value
        };
        let channel =
            |word: &String| Channel::from_word(word).expect("the channel is known") as i32;
        let query = LiveConversationQuery {
            ids: list("ids").iter().map(|id| parse_conversation(id)).collect(),
            queues: list("queues"),
            only_queues: list("only-queues"),
            all_of_queues: settings.contains_key("all-of-queues"),
            agents: list("agents"),
            agents_or_queued: settings.contains_key("or-queued"),
            states: list("states").iter().map(state).collect(),
            channels: list("channels").iter().map(channel).collect(),
            offset: number_setting(settings, "offset").unwrap_or(0),
            limit: number_setting(settings, "limit").unwrap_or(10),
        };
        let page = self.tenant.view_at(0).conversations(&query);
        self.lines.push(format!("{} in total", page.total));
        self.lines.extend(page.conversations.iter().map(format_live));
    }

    fn show_inbox(&mut self, name: &str) {
        let Some(status) = self.tenant.view_at(0).inbox_status(name) else {
            return self.lines.push("no such inbox".to_owned());
        };
        self.lines.push(format!(
            "{} queue {}, {}{}, {} waiting, {} logged in",
            status.channel().word(),
            status.queue,
            if status.open { "open" } else { "closed" },
            if status.full { ", full" } else { "" },
            status.waiting,
            status.agents_logged_in
        ));
    }

    fn show_channel_counts(&mut self, subject: &str, name: &str) {
        for row in self
            .tenant
            .view_at(0)
            .counts(subject)
            .iter()
            .filter(|row| row.name == name && !row.late)
        {
            let counts = row.counts.clone().unwrap_or_default();
            let sums = counts.fields().iter().enumerate().filter_map(|(at, field)| {
                let Value::Number(sum @ 1..) = counts.get(at) else { return None };
                Some(format!("{} {sum}", field.name))
            });
            let sums: Vec<String> = sums.collect();
            let sums = if sums.is_empty() { "nothing".to_owned() } else { sums.join(", ") };
            self.lines.push(format!("{}: {sums}", row.channel().word()));
        }
    }

    fn show_contact(&mut self, id: u64) {
        let record = self.conversations[&id].contact.clone().expect("a contact has ended");
        let time = |at: u64| seconds(at - START);
        for it in record.contact.unwrap_or_default().segments {
            let flags = [(it.requeued, ", requeued"), (it.within_threshold, ", in time")];
            let flags: String = flags.into_iter().filter(|it| it.0).map(|it| it.1).collect();
            let (kind, place) = (it.kind().word(), format!("{} {}", it.queue, it.agent));
            let period = format!("{}-{}", time(it.from_ms), time(it.until_ms));
            self.lines.push(format!("{period} {kind} {}: {}{flags}", place.trim_end(), it.result));
        }
        for it in record.wrap_ups {
            self.lines.push(format!(
                "{}-{} wrap-up {}",
                time(it.from_ms),
                time(it.until_ms),
                it.agent
            ));
        }
    }

    /// Prints the conversations in the live row that the desk has received for an agent.
    fn show_live_agent(&mut self, name: &str) {
        let row = self.desk.agent(name).expect("the agent exists");
        let channels: Vec<&str> = row.channels().map(Channel::word).collect();
        self.lines.push(format!("{}; channels [{}]", row.state, channels.join(" ")));
        self.lines.extend(row.conversations.iter().map(format_live));
    }
}

pub(super) fn format_event(at_ms: u64, event: &ConversationEventRecord) -> String {
    let place = match event.agent.as_str() {
        "" => format!("in {}", event.queue),
        agent => format!("with {agent}"),
    };
    let by = if event.by.is_empty() { String::new() } else { format!(" by {}", event.by) };
    let decision = event.decision.as_ref().map(|it| {
        let exclusions =
            it.exclusions.iter().map(|it| format!("; not {} {}", it.agents, it.reason));
        let cause = if it.cause.is_empty() { &it.strategy } else { &it.cause };
        format!(
            ": {cause}, waited {}{}",
            seconds(it.waited_ms),
            exclusions.collect::<Vec<_>>().concat()
        )
    });
    let (time, state) = (seconds(at_ms - START), event.state().word());
    let (id, reason) = (event.conversation, &event.reason);
    format!("{time}: t{id} {state} {place} ({reason}{by}){}", decision.unwrap_or_default())
}

pub(super) fn format_contact(record: &ConversationContactRecord) -> String {
    let contact = record.contact.clone().unwrap_or_default();
    let outcome = CallOutcome::from_number(contact.outcome).expect("the outcome is known").name();
    let reopened = if contact.call == record.conversation { "" } else { " (a later contact)" };
    let mut parts = vec![
        format!("t{}{reopened} {outcome} by {}", record.conversation, contact.ended_by),
        format!("messages {}-{}", record.first_message, record.last_message),
        format!("{} in, {} out", record.customer_messages, record.replies),
        format!("waited {}, offers {}", seconds(contact.waited_ms), contact.offers),
    ];
    let handled = contact.parts.iter().map(|it| (&it.agent, seconds(it.until_ms - it.from_ms)));
    parts.extend(handled.map(|(agent, time)| format!("{agent} {time}")));
    let dispositions = record.dispositions.iter();
    parts.extend(dispositions.map(|it| format!("{} says {:?} {:?}", it.agent, it.result, it.note)));
    parts.join("; ")
}

fn format_live(row: &LiveConversation) -> String {
    let time = |at: u64| seconds(at - START);
    let details = [
        (!row.agent.is_empty(), format!("with {}", row.agent)),
        (!row.preferred_agent.is_empty(), format!("for {}", row.preferred_agent)),
        (row.position > 0, format!("position {}", row.position)),
        (row.priority != 5, format!("priority {}", row.priority)),
        (row.until_ms > 0, format!("until {}", time(row.until_ms.max(START)))),
        (row.unanswered_since_ms > 0, "unanswered".to_owned()),
        (!row.transferred_by.is_empty(), format!("transferred by {}", row.transferred_by)),
        (!row.disposition.is_empty(), format!("disposition {}", row.disposition)),
        (row.disposition_required, "disposition required".to_owned()),
        (row.follow_up_ms > 0, format!("returns at {}", time(row.follow_up_ms.max(START)))),
        (row.customer_away, "visitor away".to_owned()),
        (row.customer_left, "customer left".to_owned()),
        (!row.queue_open, "queue closed".to_owned()),
    ];
    let head =
        format!("t{} {} in {} since {}", row.id, row.state().word(), row.queue, time(row.since_ms));
    let details = details.into_iter().filter(|(is_set, _)| *is_set).map(|(_, text)| text);
    std::iter::once(head).chain(details).collect::<Vec<_>>().join(", ")
}

fn parse_conversation(word: &str) -> u64 {
    word.trim_start_matches('t').parse().expect("the conversation has the form t1")
}

fn number_setting(settings: &Settings<'_>, name: &str) -> Option<u32> {
    settings.get(name).map(|value| value.parse().expect("the setting is a number"))
}
