//! Adds text queues, inboxes, interruption rules and conversations to a scenario with calls.

use core_types::v1::command::Kind;
use core_types::v1::control_conversation::Action;
use core_types::v1::{
    AcceptConversation, ApplyConversationUpdates, Channel, ChannelCapacity, CloseConversation,
    ControlConversation, ConversationState, ConversationUpdate, ConversationUpdateKind,
    DeclineConversation, EndConversationWrapUp, Inbox, InboxRoute, InboxType, InterruptionRules,
    LiveConversation, LiveConversationQuery, TransferConversation, WaitForCustomer,
};
use fastrand::Rng;

use super::call_scenarios::random_skill;
use crate::*;

/// The channel of each text queue. Queue `tN` has the inbox `iN`.
const QUEUES: [Channel; 4] = [Channel::Chat, Channel::Chat, Channel::Sms, Channel::Email];
const OPEN_MAX: usize = 16;
/// Conversation IDs begin here, so that they differ from call IDs.
const FIRST_ID: u64 = 1_000_000;

pub(super) fn add_documents(rng: &mut Rng, documents: &mut Vec<Document>) {
    for document in documents.iter_mut() {
        if let Document::Agent(agent) = document {
            add_channels(rng, agent);
        }
    }

    for (index, channel) in QUEUES.into_iter().enumerate() {
        let queue = text_queue(rng, format!("t{index}"), channel);
        documents.push(Document::Inbox(Box::new(Inbox {
            name: format!("i{index}"),
            r#type: InboxType::Api.into(),
            route: Some(InboxRoute { queue: queue.name.clone(), flow: String::new() }),
            priority: if rng.bool() { 0 } else { rng.u32(3..7) },
            skills: if rng.u8(..4) == 0 { vec![random_skill(rng)] } else { Vec::new() },
            ..Inbox::default()
        })));
        documents.push(Document::Queue(Box::new(queue)));
    }

    // A third of the scenarios have the default rules.
    let interrupted_by = (rng.u8(..3) > 0).then(|| InterruptionRules {
        voice: rule(rng, Channel::Voice),
        chat: rule(rng, Channel::Chat),
        sms: rule(rng, Channel::Sms),
        email: rule(rng, Channel::Email),
    });
    let centre = Centre { name: "main".to_owned(), interrupted_by, ..Centre::default() };
    documents.push(Document::Centre(Box::new(centre)));
}

fn rule(rng: &mut Rng, channel: Channel) -> Vec<String> {
    if rng.u8(..4) == 0 {
        return vec![core_types::NO_INTERRUPTIONS.to_owned()];
    }
    let others = Channel::ALL.iter().filter(|other| **other != channel && rng.bool());
    others.map(|other| other.word().to_owned()).collect()
}

fn add_channels(rng: &mut Rng, agent: &mut Agent) {
    let mut capacity = ChannelCapacity::default();
    for (index, channel) in QUEUES.into_iter().enumerate() {
        if rng.u8(..5) < 2 {
            continue;
        }
        let (tier, weight) = (rng.u32(0..3), if rng.bool() { 0 } else { rng.u32(1..4) });
        agent.queues.push(Membership { queue: format!("t{index}"), tier, weight });
        let limit = match channel {
            Channel::Sms => &mut capacity.sms,
            Channel::Email => &mut capacity.email,
            Channel::Voice | Channel::Chat => &mut capacity.chat,
        };
        *limit = rng.u32(0..4);
    }
    agent.channels = Some(capacity);
    if rng.u8(..6) == 0 {
        agent.contact.clear();
    }
}

fn text_queue(rng: &mut Rng, name: String, channel: Channel) -> Queue {
    use Strategy::*;
    let strategies =
        [LongestIdle, LongestIdle, RoundRobin, Linear, LeastOccupied, MostSkilled, Random];
    Queue {
        name,
        channel: channel.into(),
        strategy: strategies[rng.usize(..strategies.len())].into(),
        ring_seconds: rng.u32(2..12),
        wrap_up_seconds: rng.u32(0..4),
        busy_delay_seconds: rng.u32(1..4),
        window: rng.i32(1..3),
        rona: rng.i32(1..3),
        ageing_permille: if rng.bool() { 0 } else { rng.u32(1..4000) },
        tiers: if rng.bool() { vec![Tier { tier: 2, after_seconds: 6 }] } else { Vec::new() },
        skills: if rng.u8(..4) == 0 { vec![random_skill(rng)] } else { Vec::new() },
        customer_idle_seconds: rng.u32(1..20),
        auto_close_seconds: rng.u32(5..60),
        preferred_agent_seconds: rng.u32(1..15),
        // The model's agents are never idle for this long.
        agent_idle_seconds: 2_592_000,
        ..Queue::default()
    }
}

pub(super) fn command(rng: &mut Rng, tenant: &Tenant) -> Command {
    let query = LiveConversationQuery { limit: 100, ..LiveConversationQuery::default() };
    let open = tenant.view_at(0).conversations(&query).conversations;
    let has_agent = |it: &&LiveConversation| it.state() != ConversationState::Queued;
    let assigned: Vec<&LiveConversation> = open.iter().filter(has_agent).collect();

    let starts_one = open.len() < OPEN_MAX && rng.u8(..4) == 0;
    match rng.choice(&assigned) {
        Some(conversation) if !starts_one => act(rng, tenant, conversation),
        _ if open.len() < OPEN_MAX => start(rng, tenant),
        _ => {
            let conversation = &open[rng.usize(..open.len())];
            message(tenant, conversation, ConversationUpdateKind::CustomerLeft)
        }
    }
}

/// Returns a batch of one or two first messages. Some of them reopen an earlier conversation.
fn start(rng: &mut Rng, tenant: &Tenant) -> Command {
    let after = tenant.conversation_position();
    let position = after + rng.u64(1..3);
    let update = |at: u64| {
        let is_reopened = rng.u8(..5) == 0;
        ConversationUpdate {
            conversation: FIRST_ID + at,
            inbox: format!("i{}", rng.usize(..QUEUES.len())),
            number: if is_reopened { 5 } else { 1 },
            kind: ConversationUpdateKind::CustomerMessage.into(),
            agent: if is_reopened { format!("a{}", rng.u8(0..7)) } else { String::new() },
            ..ConversationUpdate::default()
        }
    };
    let updates = (after..position).map(update).collect();
    Kind::ApplyConversationUpdates(ApplyConversationUpdates { after, position, updates })
}

fn message(tenant: &Tenant, to: &LiveConversation, kind: ConversationUpdateKind) -> Command {
    let after = tenant.conversation_position();
    let updates = vec![ConversationUpdate {
        conversation: to.id,
        inbox: to.inbox.clone(),
        number: to.last_message + 1,
        kind: kind.into(),
        agent: to.agent.clone(),
        ..ConversationUpdate::default()
    }];
    Kind::ApplyConversationUpdates(ApplyConversationUpdates { after, position: after + 1, updates })
}

fn act(rng: &mut Rng, tenant: &Tenant, conversation: &LiveConversation) -> Command {
    use ConversationState::{Active, Offered, WrapUp};
    let last_message = conversation.last_message;
    let transfer = |queue, agent| Action::Transfer(TransferConversation { queue, agent });
    let action = match (conversation.state(), rng.u8(..20)) {
        (_, 0) => return message(tenant, conversation, ConversationUpdateKind::CustomerLeft),
        (Offered, 1..3) => Action::Decline(DeclineConversation {}),
        (Offered, _) => Action::Accept(AcceptConversation {}),
        (Active, 1..6) => return message(tenant, conversation, ConversationUpdateKind::Reply),
        (Active, 6..9) => {
            Action::WaitForCustomer(WaitForCustomer { last_message, follow_up_ms: 0 })
        }
        (Active, 9..11) => transfer(format!("t{}", rng.usize(..QUEUES.len())), String::new()),
        (Active, 11..13) => transfer(String::new(), format!("a{}", rng.u8(0..7))),
        (Active, 13..18) => Action::Close(CloseConversation { last_message }),
        (WrapUp, 1..14) => Action::EndWrapUp(EndConversationWrapUp {}),
        // The agent resumes a conversation that waits for the customer.
        (_, 1..3) => Action::Accept(AcceptConversation {}),
        _ => return message(tenant, conversation, ConversationUpdateKind::CustomerMessage),
    };
    Kind::ControlConversation(ControlConversation {
        conversation: conversation.id,
        agent: conversation.agent.clone(),
        by: String::new(),
        action: Some(action),
    })
}
