//! Follows the events of conversations in the reference model.

use core_types::v1::command::Kind;
use core_types::v1::control_conversation::Action;
use core_types::v1::{
    ConversationEventRecord, ConversationState, ConversationUpdate, ConversationUpdateKind,
    RonaPolicy,
};

use super::model_state::{Restriction, RoutingReferenceModel};
use crate::tenant_limits::TRANSFER_EXCLUSION_MS;

#[derive(Debug, Default)]
pub(super) struct ModelConversation {
    /// The agent who last had the conversation or its offer.
    agent: String,
    /// The time that the customer has spent in queues.
    waited_ms: u64,
    /// When the contact began.
    started: Option<u64>,
    /// Since when the centre owes a message, and when the customer's last question arrived.
    owed_since: Option<u64>,
    asked_at: Option<u64>,
    /// When the open offer must time out.
    pub(super) offer_until: Option<u64>,
}

impl RoutingReferenceModel {
    /// Follows whose turn it is.
    pub(super) fn message_stored(&mut self, update: &ConversationUpdate) {
        if update.kind() == ConversationUpdateKind::CustomerMessage {
            let conversation = self.conversations.entry(update.conversation).or_default();
            conversation.asked_at = Some(*conversation.owed_since.get_or_insert(self.now));
        } else if let Some(conversation) = self.conversations.get_mut(&update.conversation) {
            conversation.owed_since.take_if(|_| update.kind() == ConversationUpdateKind::Reply);
        }
    }

    pub(super) fn conversation_changed(&mut self, event: &ConversationEventRecord, command: &Kind) {
        let (id, state) = (event.conversation, event.state());
        if state == ConversationState::Offered {
            self.check_decision(id, event.decision.as_ref().expect("an offer is explained"));
        }
        let mut conversation = self.conversations.remove(&id).unwrap_or_default();
        conversation.started.get_or_insert(self.now);
        if matches!(event.reason.as_str(), "transferred" | "follow-up") {
            conversation.owed_since = conversation.owed_since.or(conversation.asked_at);
        }
        self.reassign(event, &conversation.agent);

        let ring_ms = u64::from(self.queues[&event.queue].ring_seconds) * 1000;
        let offer_until = conversation.offer_until.take();
        if event.reason == "no-answer" {
            assert_eq!(offer_until, Some(self.now), "the offer times out on time");
        }
        match state {
            ConversationState::Offered => conversation.offer_until = Some(self.now + ring_ms),
            ConversationState::Queued if offer_until.is_some() => {
                self.offer_failed(event, &conversation.agent);
            }
            ConversationState::Queued => self.queue_conversation(event, command, &conversation),
            _ => {
                let item = self.items.remove(&id);
                conversation.waited_ms += item.map_or(0, |item| self.now - item.joined);
            }
        }

        if !event.agent.is_empty() {
            conversation.agent.clone_from(&event.agent);
        }
        if state != ConversationState::Closed {
            self.conversations.insert(id, conversation);
        }
    }

    /// Moves a conversation between agents. Beginning or ending the work restarts their idle time.
    fn reassign(&mut self, event: &ConversationEventRecord, previous: &str) {
        use ConversationState::{Active, Offered, WrapUp};
        let (id, state, now) = (event.conversation, event.state(), self.now);
        let is_assigned = matches!(state, Offered | Active | WrapUp);

        if !(is_assigned && event.agent == previous)
            && let Some(agent) = self.agents.get_mut(previous)
            && let Some((_, ended)) = agent.conversations.remove(&id)
        {
            agent.update_busy_time(now);
            if ended != Offered {
                self.restart_idle_time(previous);
            }
        }

        if is_assigned {
            let agent = self.agent_mut(&event.agent);
            agent.conversations.insert(id, (event.channel(), state));
            agent.update_busy_time(now);
            if state == Active {
                self.restart_idle_time(&event.agent);
            }
        }
    }

    fn restart_idle_time(&mut self, name: &str) {
        self.counter += 1;
        let (order, now) = (self.counter, self.now);
        let agent = self.agent_mut(name);
        (agent.ready_order, agent.ready_since) = (order, now);
    }

    /// Lets a conversation wait again at its old position, and checks the agent's pause.
    fn offer_failed(&mut self, event: &ConversationEventRecord, name: &str) {
        let mut restriction = None;
        if event.reason != "withdrawn" && self.permits_offers(name, event.channel()) {
            assert!(self.agents[name].is_on_call(), "{name} has missed an offer without a pause");
            self.cover("text offers missed during a call");

            // The pause follows the call. A timed pause is dropped.
            let stays_ready = self.queues[&event.queue].rona() == RonaPolicy::StayReady;
            self.agent_mut(name).is_stopping = event.reason == "no-answer" && !stays_ready;
            restriction = self.is_available(name, event.channel()).then(|| self.exclusion(name));
        }

        let item = self.items.get_mut(&event.conversation).expect("an offered item is queued");
        (item.is_waiting, item.restriction) = (true, restriction);
    }

    /// Gives a conversation a new position. The time that the customer has waited before counts.
    fn queue_conversation(
        &mut self,
        event: &ConversationEventRecord,
        command: &Kind,
        conversation: &ModelConversation,
    ) {
        let (id, previous) = (event.conversation, conversation.agent.as_str());
        let restriction = match (event.reason.as_str(), command) {
            ("reopened", Kind::ApplyConversationUpdates(batch)) => {
                let update = batch.updates.iter().find(|update| update.conversation == id);
                update.and_then(|update| self.preference(&update.agent, event))
            }
            ("customer-replied" | "follow-up", _) => self.preference(previous, event),
            ("transferred", Kind::ControlConversation(control)) => match &control.action {
                Some(Action::Transfer(to)) if to.queue.is_empty() => {
                    self.preference(&to.agent, event)
                }
                _ => {
                    let mut others = self.member_lists[&event.queue].iter().map(|it| &it.name);
                    let is_staffed =
                        others.any(|it| it != previous && self.agents[it].state != "logged-out");
                    is_staffed.then(|| self.exclusion(previous))
                }
            },
            _ => None,
        };

        let inbox = self.inboxes[&event.inbox].clone();
        let credit_ms = match conversation.started {
            Some(started) if event.reason == "agent-left" => self.now - started,
            _ => conversation.waited_ms,
        };
        let credit_ms = credit_ms.max(conversation.owed_since.map_or(0, |at| self.now - at));
        self.join(id, &event.queue, inbox.priority, credit_ms, &inbox.skills);
        self.items.get_mut(&id).expect("the item has joined").restriction = restriction;
    }

    fn preference(&self, name: &str, event: &ConversationEventRecord) -> Option<Restriction> {
        let is_present = self.agents.get(name)?.state != "logged-out";
        let wait_ms = u64::from(self.queues[&event.queue].preferred_agent_seconds) * 1000;
        (is_present && self.capacity(name, event.channel()) > 0).then(|| Restriction {
            agent: name.to_owned(),
            is_preferred: true,
            until: self.now + wait_ms,
        })
    }

    fn exclusion(&self, name: &str) -> Restriction {
        let until = self.now + TRANSFER_EXCLUSION_MS;
        Restriction { agent: name.to_owned(), is_preferred: false, until }
    }
}
