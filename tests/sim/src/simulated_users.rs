//! Simulated callers who dial, wait, abandon and redial, and agents who log in, answer, miss calls
//! and take breaks. They react only to what their phones do and never see the cluster's state.

mod ivr_responder;
mod simulated_agents;
mod simulated_callers;

use simulated_agents::SimulatedAgent;
use simulated_callers::SimulatedCaller;

use crate::simulation_scenario::{Micros, SimulationScenario};

/// Identifies a leg by call ID and leg number.
pub(crate) type CallLegKey = (u64, u32);

/// An action of a simulated caller or agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SimulatedUserAction {
    /// Places a call. The call ID is the one that a gateway would derive from the INVITE.
    Dial {
        /// The call ID. A caller who redials gets a new one.
        call: u64,
        /// The caller ID, which is unique within the run.
        caller: String,
        /// The dialled number.
        number: String,
    },
    /// The remote party of a leg hangs up or cancels.
    HangUp(CallLegKey),
    /// Retransmits the INVITE because no response has arrived.
    Retransmit(u64),
    /// Answers a ringing leg.
    Answer(CallLegKey),
    /// Sends a DTMF digit.
    SendDigit(CallLegKey, char),
    /// Stops speaking during a voicemail recording.
    StopSpeaking(CallLegKey),
    /// Rejects a ringing leg with this SIP status.
    Reject(CallLegKey, u32),
    /// An agent requests a state change, as they would in the desk web application.
    ChangeState {
        /// The agent's name.
        agent: String,
        /// Sequence number of this agent's request.
        number: u64,
        /// The requested change, such as logging in or becoming ready.
        change: AgentStateChange,
    },
}

/// A state change that an agent requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AgentStateChange {
    /// The agent logs in.
    LogIn,
    /// The agent logs out.
    LogOut,
    /// The agent becomes ready for calls.
    Ready,
    /// The agent becomes not ready, for a break.
    NotReady,
}

/// An event that a simulated caller or agent observes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SimulatedUserEvent {
    /// The caller is waiting and hears ringback or music on hold. The value is the call ID.
    Waiting(u64),
    /// Prompts have started playing to a caller. The values are the call ID and the prompt names.
    PromptStarted(u64, Vec<String>),
    /// Voicemail recording has started for this call.
    RecordingStarted(u64),
    /// This leg is connected to another party.
    Connected(CallLegKey),
    /// This leg has ended.
    Ended(CallLegKey),
    /// This call leg has failed over to another gateway. The caller or agent does not notice the
    /// change.
    Adopted(CallLegKey),
    /// The agent's phone rings.
    Ringing(String, CallLegKey),
    /// The INVITE that rings an agent's phone on this leg requests auto-answer.
    AutoAnswerRequested(CallLegKey),
    /// A campaign call to this number has reached the carrier.
    ContactDialled(String, CallLegKey),
    /// The agent learns the result of a requested state change.
    StateChangeResult {
        /// The agent's name.
        agent: String,
        /// Sequence number of the agent's state change request that this result belongs to.
        number: u64,
        /// Whether the change was accepted.
        accepted: bool,
    },
}

/// All simulated callers and agents of a run.
#[derive(Debug)]
pub(crate) struct SimulatedUsers {
    callers: Vec<SimulatedCaller>,
    agents: Vec<SimulatedAgent>,
}

impl SimulatedUsers {
    /// Creates the callers and agents of a scenario.
    #[must_use]
    pub(crate) fn new(scenario: &SimulationScenario) -> Self {
        Self {
            callers: scenario
                .callers
                .iter()
                .map(|caller| SimulatedCaller::new(caller.clone(), scenario.seed))
                .collect(),
            agents: scenario
                .agents
                .iter()
                .map(|agent| SimulatedAgent::new(agent.clone(), scenario.seed))
                .collect(),
        }
    }

    /// Returns the time of the next user action.
    #[must_use]
    pub(crate) fn next_us(&self) -> Option<Micros> {
        let callers = self.callers.iter().filter_map(SimulatedCaller::next_us);
        callers.chain(self.agents.iter().filter_map(SimulatedAgent::next_us)).min()
    }

    /// Returns the user actions that are due now.
    pub(crate) fn act(&mut self, now_us: Micros) -> Vec<SimulatedUserAction> {
        let mut actions = Vec::new();
        for caller in &mut self.callers {
            caller.act(now_us, &mut actions);
        }
        for agent in &mut self.agents {
            agent.act(now_us, &mut actions);
        }
        actions
    }

    /// Delivers an event to the affected caller or agent.
    pub(crate) fn handle_event(&mut self, now_us: Micros, event: &SimulatedUserEvent) {
        match event {
            SimulatedUserEvent::Waiting(call) => {
                self.with_caller(*call, |caller| caller.on_waiting())
            }
            SimulatedUserEvent::PromptStarted(call, parts) => {
                self.with_caller(*call, |caller| caller.on_prompt(now_us, parts))
            }
            SimulatedUserEvent::RecordingStarted(call) => {
                self.with_caller(*call, |caller| caller.on_recording_started(now_us))
            }
            SimulatedUserEvent::Connected((call, 1)) => {
                self.with_caller(*call, |caller| caller.on_connected(now_us))
            }
            SimulatedUserEvent::Adopted(_) | SimulatedUserEvent::ContactDialled(..) => {}
            SimulatedUserEvent::Ended((call, 1)) => {
                self.with_caller(*call, |caller| caller.on_ended(now_us))
            }
            SimulatedUserEvent::Connected(leg) => {
                self.agents.iter_mut().for_each(|agent| agent.on_connected(now_us, *leg))
            }
            SimulatedUserEvent::Ended(leg) => {
                self.agents.iter_mut().for_each(|agent| agent.on_ended(*leg))
            }
            SimulatedUserEvent::Ringing(name, leg) => {
                self.with_agent(name, |agent| agent.on_ringing(now_us, *leg))
            }
            SimulatedUserEvent::AutoAnswerRequested(leg) => {
                self.agents.iter_mut().for_each(|agent| agent.on_auto_answer(now_us, *leg))
            }
            SimulatedUserEvent::StateChangeResult { agent, number, accepted } => {
                self.with_agent(agent, |agent| agent.on_change_result(now_us, *number, *accepted))
            }
        }
    }

    /// Returns whether every simulated caller has finished, either by completing a call or by
    /// giving up with no further redial.
    #[must_use]
    pub(crate) fn callers_are_done(&self) -> bool {
        self.callers.iter().all(SimulatedCaller::is_done)
    }

    fn with_caller(&mut self, call: u64, notify: impl FnOnce(&mut SimulatedCaller)) {
        if let Some(caller) = self.callers.iter_mut().find(|caller| caller.call() == Some(call)) {
            notify(caller);
        }
    }

    fn with_agent(&mut self, name: &str, notify: impl FnOnce(&mut SimulatedAgent)) {
        if let Some(agent) = self.agents.iter_mut().find(|agent| agent.name() == name) {
            notify(agent);
        }
    }
}
