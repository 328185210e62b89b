//! Gives the queues of a flow test their agents and their load.

use std::collections::BTreeMap;

use acd::Document;
use core_types::v1::{
    Agent, Channel, ChannelCapacity, Membership, Number, Queue, SkillLevel, UpdateTextPresence,
    command::Kind,
};

use super::super::{IvrFlowSimulator, IvrTestCall};
use crate::call_party_events::CallPartyAction;
use crate::what_if_analysis::acd_commands::to_command;

/// The most agents or calls of one kind in one queue.
const COUNT_MAX: u32 = 1_000;
/// The IDs of the calls that make up the load follow this one.
const LOAD_CALLS: u64 = 1_000;

/// The agents of a queue, by state, and the calls that wait in it.
#[derive(Debug, Clone, Default)]
pub struct QueueStaffing {
    /// Agents who are ready.
    pub ready: u32,
    /// Agents who are on a call.
    pub talking: u32,
    /// Agents who are logged in but not ready.
    pub not_ready: u32,
    /// Calls that wait.
    pub waiting: u32,
    /// The skills of these agents. `None` means all skills at the highest level.
    pub skills: Option<Vec<SkillLevel>>,
}

impl IvrFlowSimulator {
    /// The load is created while the queues have no rules, which would turn it away.
    pub(super) fn set_up(
        &mut self,
        documents: &[Document],
        staffing: &BTreeMap<String, QueueStaffing>,
        call: &IvrTestCall,
    ) -> Result<(), String> {
        let all_skills = documents.iter().filter_map(|it| match it {
            Document::Skill(it) => Some(SkillLevel { skill: it.name.clone(), level: 100 }),
            _ => None,
        });
        let usual = QueueStaffing {
            ready: 1,
            skills: Some(all_skills.collect()),
            ..QueueStaffing::default()
        };
        let queues = documents
            .iter()
            .filter_map(|it| if let Document::Queue(it) = it { Some(&**it) } else { None });
        let queues: Vec<(&Queue, &QueueStaffing)> =
            queues.map(|it| (it, staffing.get(&it.name).unwrap_or(&usual))).collect();
        queues.iter().try_for_each(|(queue, staff)| check(queue, staff))?;

        let staff = queues.iter().flat_map(|(queue, staff)| documents_of(queue, staff, &usual));
        let documents: Vec<Document> = documents.iter().map(without_queues).chain(staff).collect();
        let plain = documents.iter().map(without_rules).collect();
        self.configure(1, plain, &IvrTestCall::default()).map_err(|it| it.to_string())?;

        let mut calls = LOAD_CALLS..;
        for (queue, staff) in &queues {
            self.load(queue, staff, &mut calls)
                .map_err(|it| format!("staffing.{}: {it}", queue.name))?;
        }
        self.configure(2, documents, call).map_err(|it| it.to_string())
    }

    fn load(
        &mut self,
        queue: &Queue,
        staff: &QueueStaffing,
        calls: &mut impl Iterator<Item = u64>,
    ) -> Result<(), acd::CommandRejection> {
        let connected_agents: Vec<String> = agent_names(queue, staff).collect();
        for agent in connected_agents.iter().take(staff.not_ready as usize).cloned() {
            self.apply(to_command(CallPartyAction::NotReady { agent, reason: String::new() }))?;
        }
        if queue.channel() != Channel::Voice {
            return self.apply(Kind::UpdateTextPresence(UpdateTextPresence {
                connected_agents,
                ..Default::default()
            }));
        }

        for (index, call) in (0..staff.talking + staff.waiting).zip(calls) {
            let number = load_number(queue);
            let caller = format!("+1999{call}");
            self.apply(to_command(CallPartyAction::Dial { call, number, caller }))?;
            if let Some((call, leg)) = self.other_rings.pop().filter(|_| index < staff.talking) {
                self.apply(to_command(CallPartyAction::Answer { call, leg }))?;
            }
        }
        Ok(())
    }
}

fn check(queue: &Queue, staff: &QueueStaffing) -> Result<(), String> {
    let why = match staff {
        _ if [staff.ready, staff.talking, staff.not_ready, staff.waiting]
            .iter()
            .any(|it| *it > COUNT_MAX) =>
        {
            "each count can be up to 1000"
        }
        QueueStaffing { ready: 1.., waiting: 1.., .. } => "no call waits while an agent is ready",
        _ if queue.channel() != Channel::Voice && staff.talking + staff.waiting > 0 => {
            "only a queue for calls has talking and waiting"
        }
        _ => return Ok(()),
    };
    Err(format!("staffing.{}: {why}", queue.name))
}

/// The documents' own agents can be rung, but only the test says who staffs a queue.
fn without_queues(document: &Document) -> Document {
    match document {
        Document::Agent(it) => Document::Agent(Agent { queues: Vec::new(), ..it.clone() }),
        other => other.clone(),
    }
}

fn without_rules(document: &Document) -> Document {
    match document {
        Document::Queue(it) => Document::Queue(
            Queue { name: it.name.clone(), channel: it.channel, ..Queue::default() }.into(),
        ),
        other => other.clone(),
    }
}

/// Returns a queue's agents, and the number that its load dials.
fn documents_of(queue: &Queue, staff: &QueueStaffing, usual: &QueueStaffing) -> Vec<Document> {
    let agent = |name| {
        Document::Agent(Agent {
            name,
            queues: vec![Membership { queue: queue.name.clone(), tier: 1, weight: 1 }],
            skills: staff.skills.as_ref().or(usual.skills.as_ref()).cloned().unwrap_or_default(),
            channels: Some(ChannelCapacity { chat: 1, sms: 1, email: 1 }),
            ..Agent::default()
        })
    };
    let number =
        Number { name: load_number(queue), queue: queue.name.clone(), ..Number::default() };
    let number = (staff.talking + staff.waiting > 0).then_some(Document::Number(number));
    agent_names(queue, staff).map(agent).chain(number).collect()
}

fn agent_names(queue: &Queue, staff: &QueueStaffing) -> impl Iterator<Item = String> {
    (0..staff.not_ready + staff.talking + staff.ready)
        .map(|index| format!("test-{index}-{}", queue.name))
}

fn load_number(queue: &Queue) -> String {
    format!("test-{}", queue.name)
}
