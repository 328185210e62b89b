//! Runs a what-if simulation by acting as the gateway between simulated callers and agents and the
//! ACD.
//!
//! It converts their actions into ACD commands, and the ACD's instructions into events for them.
//! Virtual time then jumps to the next deadline.

use std::collections::VecDeque;

use acd::{
    Command, CommandEntry, CommandId, CommandRejection, Document, EndCause, LegInstruction, Record,
    RecordKind, StartState, StateMachineOutput, Tenant,
};
use core_types::v1::{
    AdvanceClock, AttachGateway, Channel, ChooseAgents, EndAnnouncement, HearAudio,
    ReportHttpLookup, SetClusterVersion, command::Kind,
};

use super::acd_commands::{GATEWAY, INCARNATION, end_leg, to_command};
use super::simulated_customers::SimulatedCustomers;
use super::simulation_report::SimulationReport;
use super::statistics_collector::StatisticsCollector;
use crate::call_party_events::{CallPartyAction, CallPartyEvent};
use crate::simulation_plan::SimulationPlan;
use crate::{CallPartySimulator, Timestamp};

/// Interval at which queue positions are sampled to find callers who have moved back.
const POSITION_SAMPLE_INTERVAL_MS: u64 = 60_000;
/// The sender ID in the commands that the simulation submits. The ACD uses it, together with a
/// sequence number, to detect duplicates.
const SENDER: u64 = 1;
/// Replaces each text queue's `agent_idle_seconds` with 30 days.
const AGENT_IDLE_SECONDS: u32 = 30 * 86_400;

/// Runs a what-if simulation of `plan` until `horizon` (Unix milliseconds), and returns the report.
/// `documents` is the tenant's configuration.
///
/// All agents start logged out and work only the shifts in the plan. Agents without a SIP contact
/// get a placeholder.
///
/// # Errors
///
/// Returns the ACD's rejection if the configuration is invalid.
pub fn run(
    documents: Vec<Document>,
    plan: SimulationPlan,
    seed: u64,
    horizon: Timestamp,
) -> Result<SimulationReport, CommandRejection> {
    run_with_observer(documents, plan, seed, horizon, &mut |_| {})
}

/// Runs like [`run`] and passes every call and agent record that the ACD emits to `watch`.
///
/// # Errors
///
/// Returns the ACD's rejection if the configuration is invalid.
pub fn run_with_observer(
    documents: Vec<Document>,
    plan: SimulationPlan,
    seed: u64,
    horizon: Timestamp,
    watch: &mut dyn FnMut(&Record),
) -> Result<SimulationReport, CommandRejection> {
    let start = plan.start_time().unwrap_or(horizon);
    let mut runner = WhatIfRunner {
        tenant: Tenant::new(),
        customers: SimulatedCustomers::new(&plan, seed, start),
        parties: CallPartySimulator::new(plan, seed, start),
        statistics: StatisticsCollector::new(&documents),
        out: StateMachineOutput::default(),
        last_command_number: 0,
        commands: 0,
        pending_commands: VecDeque::new(),
        watch,
    };
    let attach = Kind::AttachGateway(AttachGateway {
        gateway: GATEWAY.to_owned(),
        incarnation: INCARNATION,
        sip: GATEWAY.to_owned(),
    });
    runner.apply(start, Kind::SetRules(SetClusterVersion { version: acd::LATEST_VERSION }))?;
    runner.apply(start, attach)?;
    let documents = documents.into_iter().map(adapt_to_simulation).collect();
    runner.apply(start, acd::configuration(1, documents))?;
    let last = runner.run(start, horizon);
    let WhatIfRunner { tenant, statistics, commands, .. } = runner;
    Ok(statistics.report(&tenant, start, last, commands))
}

struct WhatIfRunner<'a> {
    tenant: Tenant,
    parties: CallPartySimulator,
    customers: SimulatedCustomers,
    statistics: StatisticsCollector,
    out: StateMachineOutput,
    last_command_number: u64,
    commands: u64,
    /// The queue of commands that are still to be applied to the ACD. They simulate the responses
    /// of a real gateway or node.
    pending_commands: VecDeque<Kind>,
    watch: &'a mut dyn FnMut(&Record),
}

impl WhatIfRunner<'_> {
    fn run(&mut self, start: Timestamp, horizon: Timestamp) -> Timestamp {
        let mut actions = Vec::new();
        let (mut now, mut next_sample) = (start, start);
        loop {
            let people = [self.parties.next_deadline(), self.customers.next_deadline()];
            let next = people.into_iter().flatten().chain(self.tenant.next_deadline()).min();
            let Some(next) = next.filter(|next| *next <= horizon) else { break };
            now = now.max(next);
            if now >= next_sample {
                self.statistics.sample_positions(&self.tenant);
                next_sample = now + POSITION_SAMPLE_INTERVAL_MS;
            }
            if self.tenant.next_deadline().is_some_and(|due| due <= now) {
                // Advancing the clock is never rejected.
                let _ = self.apply(now, Kind::AdvanceClock(AdvanceClock {}));
                self.apply_pending_commands(now);
            }
            self.parties.poll_actions(now, &mut actions);
            for action in actions.drain(..) {
                self.execute(now, action);
            }
            while let Some(command) = self.customers.poll_command(now) {
                self.pending_commands.push_back(command);
                self.apply_pending_commands(now);
            }
        }
        // Advance to the end time of the simulation, unless all calls have already finished.
        if !self.parties.is_idle() || self.customers.next_deadline().is_some() {
            now = now.max(horizon);
        }
        let _ = self.apply(now, Kind::AdvanceClock(AdvanceClock {}));
        self.apply_pending_commands(now);
        now
    }

    fn execute(&mut self, now: Timestamp, action: CallPartyAction) {
        let rejected = self.apply(now, to_command(action.clone())).is_err();
        self.statistics.on_action(&action, rejected);
        if rejected {
            self.parties.handle_event(now, &CallPartyEvent::Refused { action });
        }
        self.apply_pending_commands(now);
    }

    fn apply(
        &mut self,
        at: Timestamp,
        command: impl Into<Command>,
    ) -> Result<(), CommandRejection> {
        let command = command.into();
        let id = if matches!(command, Kind::AdvanceClock(_) | Kind::Configure(_)) {
            CommandId::default()
        } else {
            self.last_command_number += 1;
            CommandId { sender: SENDER, number: self.last_command_number }
        };
        self.commands += 1;
        let entry = CommandEntry { at, id, acknowledged_below: id.number, trace: None, command };
        let reply = self.tenant.apply(entry, &mut self.out);
        for (_, order) in std::mem::take(&mut self.out.orders) {
            if let Some(LegInstruction::Gone(_)) = order.want {
                self.pending_commands.push_back(end_leg(
                    order.call,
                    order.leg,
                    EndCause::Ordered,
                    0,
                ));
            }
            if let Some(HearAudio { announcement: Some(announced), .. }) =
                order.want.as_ref().and_then(|want| want.clone().audio_sources())
                && announced.tell
            {
                // Report at once that the announcement has finished playing, because announcements
                // take no time in this simulation.
                let end = EndAnnouncement {
                    call: order.call,
                    leg: order.leg,
                    tenure: 0,
                    number: announced.number,
                    ..Default::default()
                };
                self.pending_commands.push_back(Kind::EndSpeech(end));
            }
            if let Some(event) =
                order.want.and_then(|want| event_for_order(order.call, order.leg, want))
            {
                self.parties.handle_event(at, &event);
            }
        }
        for request in self.out.requests.drain(..).filter(|request| request.mail.is_none()) {
            // The simulation has no external routing or HTTP lookup service, so send an empty
            // reply. The queue or IVR flow then uses its fallback immediately.
            let (call, number) = (request.call, request.ask);
            self.pending_commands.push_back(match request.look_up {
                Some(_) => Kind::AnswerLookUp(ReportHttpLookup {
                    call,
                    ask: number,
                    ..ReportHttpLookup::default()
                }),
                None => Kind::ChooseAgents(ChooseAgents { call, ask: number, agents: Vec::new() }),
            });
        }
        for record in self.out.records.drain(..) {
            if let Some(RecordKind::ConversationEvent(event)) = &record.kind {
                self.customers.on_event(at, event);
            }
            self.statistics.on_record(&record);
            (self.watch)(&record);
        }
        reply.map(|_| ())
    }

    /// Applies the simulated gateway's and node's pending commands to the ACD, including any new
    /// ones that they cause.
    fn apply_pending_commands(&mut self, now: Timestamp) {
        while let Some(command) = self.pending_commands.pop_front() {
            // Ignore a rejection, because the ACD may already have removed the call.
            let _ = self.apply(now, command);
        }
    }
}

fn event_for_order(call: u64, leg: u32, want: LegInstruction) -> Option<CallPartyEvent> {
    if let Some(HearAudio { prompt, legs, .. }) = want.audio_sources() {
        return Some(match (legs.is_empty(), prompt.is_empty()) {
            (false, _) => CallPartyEvent::Joined {
                call,
                leg,
                with: legs.into_iter().map(|heard| heard.leg).collect(),
            },
            (true, true) => CallPartyEvent::Quiet { call, leg },
            (true, false) => CallPartyEvent::Listening { call, leg },
        });
    }
    match want {
        LegInstruction::Alert(_) => Some(CallPartyEvent::Alerting { call, leg }),
        LegInstruction::Ring(ring) => {
            Some(CallPartyEvent::Ringing { call, leg, agent: ring.agent })
        }
        LegInstruction::Dial(dial) => {
            Some(CallPartyEvent::Called { call, leg, target: dial.target })
        }
        LegInstruction::Gone(gone) => {
            Some(CallPartyEvent::Gone { call, leg, status: gone.sip_status })
        }
        // The remaining instructions for a leg concern gateway failover, which cannot happen with
        // one gateway.
        _ => None,
    }
}

fn adapt_to_simulation(document: Document) -> Document {
    match document {
        Document::Agent(mut agent) => {
            agent.start = StartState::LoggedOut.into();
            if agent.contact.is_empty() {
                agent.contact = format!("sip:{}@whatif.invalid", agent.name);
            }
            Document::Agent(agent)
        }
        // Simulated agents send no replies, but must keep a conversation for its whole handle time.
        Document::Queue(mut queue) if queue.channel() != Channel::Voice => {
            queue.agent_idle_seconds = AGENT_IDLE_SECONDS;
            Document::Queue(queue)
        }
        other => other,
    }
}

impl SimulationPlan {
    /// Returns when the simulation starts: at the first agent work shift or the earliest possible
    /// call or message.
    pub fn start_time(&self) -> Option<Timestamp> {
        let shifts =
            self.agents.iter().flat_map(|agent| agent.shifts.iter().map(|shift| shift.from));
        let calls = self.traffic.iter().filter_map(|traffic| traffic.arrivals.start_time());
        let messages = self.inboxes.iter().filter_map(|traffic| traffic.arrivals.start_time());
        shifts.chain(calls).chain(messages).min()
    }
}
