//! Simulates the customers of inboxes, and the agents' work on their conversations.
//!
//! An agent accepts every offer, and keeps the conversation for its handle time, however many others
//! they have. They then close it, or leave it waiting if the customer will write again.

use std::collections::{BTreeMap, VecDeque};

use core_types::v1::control_conversation::Action;
use core_types::v1::{
    AcceptConversation, ApplyConversationUpdates, CloseConversation, ControlConversation,
    ConversationEventRecord, ConversationState, ConversationUpdate, ConversationUpdateKind,
    WaitForCustomer, command::Kind,
};
use fastrand::Rng;

use crate::call_arrivals::CallArrivalGenerator;
use crate::call_party_simulator::{derive_rng, derive_seed};
use crate::{AgentBehaviour, DurationDistribution, FollowUp, SimulationPlan, Timestamp};

/// The kinds of random number generator, which must differ from those of callers and agents.
const ARRIVAL_RNG: u64 = 20;
const CUSTOMER_RNG: u64 = 21;

#[derive(Clone, Copy, Debug)]
enum Step {
    Write,
    Leave,
    Accept,
    EndHandling,
}

#[derive(Debug)]
struct SimulatedCustomer {
    inbox: String,
    rng: Rng,
    last_message: u32,
    /// The agent who last had the conversation or its offer.
    agent: String,
    /// The handle time that the customer's last message still needs.
    handle_ms: u64,
    follow_ups: VecDeque<FollowUp>,
    /// The key of the agent's next step, which any change of the conversation's state cancels.
    agent_step: Option<StepKey>,
    /// The key of the step in which the customer gives up waiting for their first agent.
    leave_step: Option<StepKey>,
}

/// A step's time, and a sequence number.
type StepKey = (Timestamp, u64);

#[derive(Debug, Default)]
pub(crate) struct SimulatedCustomers {
    /// The customers. The ID of a conversation is its index plus one.
    customers: Vec<SimulatedCustomer>,
    steps: BTreeMap<StepKey, (usize, Step)>,
    sequence: u64,
    /// How long each agent takes to accept an offer.
    answer_times: BTreeMap<String, DurationDistribution>,
    /// The position in the simulated message journal.
    position: u64,
}

impl SimulatedCustomers {
    /// Draws all customers in advance, so that they do not depend on the routing configuration.
    pub(crate) fn new(plan: &SimulationPlan, seed: u64, start: Timestamp) -> Self {
        let answer_times =
            plan.agents.iter().map(|it| (it.name.clone(), it.behaviour.answer.clone()));
        let mut all = Self { answer_times: answer_times.collect(), ..Self::default() };

        for (inbox, traffic) in (0..).zip(&plan.inboxes) {
            let mut generator = CallArrivalGenerator::new(derive_seed(seed, ARRIVAL_RNG, inbox));
            let mut follow_ups = traffic.follow_ups.iter();
            while let Some(arrival) = generator.next(&traffic.arrivals, start) {
                let index = all.customers.len();
                let mut rng = derive_rng(seed, CUSTOMER_RNG, index as u64);
                let patience_ms = arrival
                    .patience_ms
                    .or_else(|| traffic.patience.sample_above(arrival.patience_above_ms, &mut rng));
                let handle_ms = arrival.talk_ms.or_else(|| traffic.handle_time.sample(&mut rng));

                all.schedule(arrival.at, index, Step::Write);
                let leave_at = patience_ms.map(|ms| arrival.at.saturating_add(ms));
                let leave_step = leave_at.map(|at| all.schedule(at, index, Step::Leave));
                all.customers.push(SimulatedCustomer {
                    inbox: traffic.inbox.clone(),
                    rng,
                    last_message: 0,
                    agent: String::new(),
                    handle_ms: handle_ms.unwrap_or(u64::MAX),
                    follow_ups: follow_ups.next().into_iter().flatten().copied().collect(),
                    agent_step: None,
                    leave_step,
                });
            }
        }
        all
    }

    pub(crate) fn next_deadline(&self) -> Option<Timestamp> {
        self.steps.first_key_value().map(|((at, _), _)| *at)
    }

    /// Returns the command of the next step that is due.
    pub(crate) fn poll_command(&mut self, now: Timestamp) -> Option<Kind> {
        let (index, step) = self.steps.first_entry().filter(|it| it.key().0 <= now)?.remove();
        let customer = &self.customers[index];
        let last_message = customer.last_message;
        let action = match step {
            Step::Write => {
                return Some(self.message(index, ConversationUpdateKind::CustomerMessage));
            }
            Step::Leave => return Some(self.message(index, ConversationUpdateKind::CustomerLeft)),
            Step::Accept => Action::Accept(AcceptConversation {}),
            Step::EndHandling if customer.follow_ups.is_empty() => {
                Action::Close(CloseConversation { last_message })
            }
            Step::EndHandling => {
                Action::WaitForCustomer(WaitForCustomer { last_message, follow_up_ms: 0 })
            }
        };
        Some(Kind::ControlConversation(ControlConversation {
            conversation: index as u64 + 1,
            agent: customer.agent.clone(),
            by: String::new(),
            action: Some(action),
        }))
    }

    /// Plans the step that follows a change of a conversation's state.
    pub(crate) fn on_event(&mut self, now: Timestamp, event: &ConversationEventRecord) {
        let index = event.conversation as usize - 1;
        let customer = &mut self.customers[index];
        if let Some(key) = customer.agent_step.take()
            && let Some((_, Step::EndHandling)) = self.steps.remove(&key)
        {
            // The agent has logged out, and the next one continues the work.
            customer.handle_ms = key.0.saturating_sub(now);
        }
        if !event.agent.is_empty() {
            customer.agent.clone_from(&event.agent);
        }
        if !matches!(event.state(), ConversationState::Queued | ConversationState::Offered)
            && let Some(key) = customer.leave_step.take()
        {
            self.steps.remove(&key);
        }

        let next = match event.state() {
            ConversationState::Offered => {
                let usual = AgentBehaviour::default().answer;
                let answer = self.answer_times.get(&event.agent).unwrap_or(&usual);
                answer.sample(&mut customer.rng).map(|ms| (ms, Step::Accept))
            }
            ConversationState::Active => Some((customer.handle_ms, Step::EndHandling)),
            ConversationState::WaitingForCustomer => {
                // The customer writes even if the conversation has been closed meanwhile.
                if let Some(FollowUp { after_ms, handle_ms }) = customer.follow_ups.pop_front() {
                    customer.handle_ms = handle_ms;
                    self.schedule(now.saturating_add(after_ms), index, Step::Write);
                }
                None
            }
            ConversationState::Unspecified
            | ConversationState::Queued
            | ConversationState::WrapUp
            | ConversationState::Closed => None,
        };
        let key = next.map(|(ms, step)| self.schedule(now.saturating_add(ms), index, step));
        self.customers[index].agent_step = key;
    }

    fn schedule(&mut self, at: Timestamp, index: usize, step: Step) -> StepKey {
        self.sequence += 1;
        self.steps.insert((at, self.sequence), (index, step));
        (at, self.sequence)
    }

    fn message(&mut self, index: usize, kind: ConversationUpdateKind) -> Kind {
        let customer = &mut self.customers[index];
        customer.last_message += 1;
        let updates = vec![ConversationUpdate {
            conversation: index as u64 + 1,
            inbox: customer.inbox.clone(),
            number: customer.last_message,
            kind: kind.into(),
            agent: customer.agent.clone(),
            ..ConversationUpdate::default()
        }];

        self.position += 1;
        let (after, position) = (self.position - 1, self.position);
        Kind::ApplyConversationUpdates(ApplyConversationUpdates { after, position, updates })
    }
}
