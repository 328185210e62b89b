//! Adds text queues and inboxes to the scenario of a seed.

use fastrand::Rng;
use proto::v1::{
    Centre, Channel, ChannelCapacity, Document, Inbox, InboxRoute, InterruptionRules, Membership,
    Queue, RonaPolicy, document::Kind,
};

use super::{FaultKind, OUTBOUND_AGENT, SimulationScenario};

/// The channels of the text queues. Each queue and its inbox are named after their channel.
pub(crate) const TEXT_CHANNELS: [Channel; 3] = [Channel::Chat, Channel::Sms, Channel::Email];

pub(super) fn add_conversations(scenario: &mut SimulationScenario) {
    let mut rng = Rng::with_seed(scenario.seed ^ 0xc4a7);
    for document in &mut scenario.documents {
        if let Some(Kind::Agent(agent)) = &mut document.kind
            && agent.name != OUTBOUND_AGENT
        {
            let member = |it: Channel| Membership { queue: it.word().into(), tier: 1, weight: 1 };
            agent.queues.extend(TEXT_CHANNELS.map(member));
            agent.channels = Some(ChannelCapacity { chat: rng.u32(1..4), sms: 1, email: 2 });
        }
    }

    let mut kinds = Vec::new();
    for channel in TEXT_CHANNELS {
        let name = channel.word().to_owned();
        let route = Some(InboxRoute { queue: name.clone(), flow: String::new() });
        kinds.push(Kind::Inbox(Inbox { name: name.clone(), route, ..Inbox::default() }.into()));
        kinds.push(Kind::Queue(Box::new(Queue {
            name,
            channel: channel.into(),
            ring_seconds: rng.u32(2..8),
            wrap_up_seconds: rng.u32(0..3),
            rona: RonaPolicy::StayReady.into(),
            busy_delay_seconds: 1,
            customer_idle_seconds: rng.u32(1..5),
            auto_close_seconds: rng.u32(2..10),
            preferred_agent_seconds: rng.u32(1..5),
            agent_idle_seconds: 86_400,
            ..Queue::default()
        })));
    }

    // In every second scenario, calls may not interrupt chats.
    if scenario.seed.is_multiple_of(2) {
        let rules = InterruptionRules { chat: vec!["sms".into()], ..InterruptionRules::default() };
        let centre =
            Centre { name: "main".into(), interrupted_by: Some(rules), ..Centre::default() };
        kinds.push(Kind::Centre(centre.into()));
    }
    let documents = kinds.into_iter().map(|it| Document { kind: Some(it), ..Document::default() });
    scenario.documents.extend(documents);

    // Fewer callers leave the agents time for text. The random configuration changes would treat the
    // text queues as voice queues.
    scenario.callers.truncate(scenario.callers.len() / 3);
    scenario.faults.retain(|fault| !matches!(fault.kind, FaultKind::Configure(_)));
}
