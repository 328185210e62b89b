//! Adds outbound campaigns and their contacts to the scenario of a seed.

use fastrand::Rng;
use proto::v1::{
    Blending, Campaign, CampaignMode, Document, Flow, FlowStep, MachineDetection, document::Kind,
    flow_step::Kind as StepKind,
};

use super::{
    ContactBehaviour, FaultKind, MILLI, Micros, SECOND, SimulationScenario, ivr_flow_generator,
};

const AGENT_CAMPAIGN: &str = "renewals";
const AGENTLESS_CAMPAIGN: &str = "reminders";
const FLOW: &str = "reminder";
const AGENT_MODES: [CampaignMode; 3] =
    [CampaignMode::Progressive, CampaignMode::Preview, CampaignMode::Predictive];
const DETECTIONS: [MachineDetection; 3] =
    [MachineDetection::Off, MachineDetection::HangUp, MachineDetection::Message];
const CONTACTS_PER_SECOND: u64 = 8;

pub(super) fn add_campaigns(scenario: &mut SimulationScenario) {
    let mut rng = Rng::with_seed(scenario.seed ^ 0xca11);
    let with_agents = Campaign {
        mode: AGENT_MODES[(scenario.seed % 3) as usize].into(),
        queue: "q1".into(),
        blending: if rng.bool() { Blending::InboundFirst } else { Blending::OutboundFirst }.into(),
        preview_seconds: rng.u32(1..4),
        abandon_percent_max: 10,
        ..campaign(&mut rng, AGENT_CAMPAIGN)
    };
    let agentless = Campaign {
        mode: CampaignMode::Agentless.into(),
        flow: FLOW.into(),
        calls_max: rng.u32(4..10),
        ..campaign(&mut rng, AGENTLESS_CAMPAIGN)
    };
    let say = StepKind::Say(ivr_flow_generator::speech("appointment"));
    let steps = vec![FlowStep { kind: Some(say), ..FlowStep::default() }];
    let documents = [
        Kind::Flow(Flow { name: FLOW.into(), steps, ..Flow::default() }),
        Kind::Campaign(with_agents.into()),
        Kind::Campaign(agentless.into()),
    ];
    scenario
        .documents
        .extend(documents.map(|kind| Document { kind: Some(kind), ..Document::default() }));
    // Fewer inbound callers leave the agents time for campaign calls.
    scenario.callers.truncate(scenario.callers.len() / 5);
    // No design can keep calling hours if a clock is ahead, so clocks only fall behind.
    for fault in &mut scenario.faults {
        if let FaultKind::SetClock(_, by_ms) = &mut fault.kind {
            *by_ms = -by_ms.abs().min(4_000);
        }
    }
    let (count, heal_us) = (scenario.heal_us / SECOND * CONTACTS_PER_SECOND, scenario.heal_us);
    scenario.contacts = (0..count).map(|index| contact(&mut rng, index, heal_us)).collect();
}

fn campaign(rng: &mut Rng, name: &str) -> Campaign {
    Campaign {
        name: name.into(),
        caller_id: "+4930555000".into(),
        ring_seconds: 15,
        machine_detection: DETECTIONS[rng.usize(0..DETECTIONS.len())].into(),
        machine_prompt: "call-us-back".into(),
        ..Campaign::default()
    }
}

fn contact(rng: &mut Rng, index: u64, heal_us: Micros) -> ContactBehaviour {
    // Half of the contacts may be called only briefly, so that many permits are issued just before
    // the calling hours end.
    let opens_us = rng.u64(0..heal_us);
    let brief = opens_us..opens_us + rng.u64(100 * MILLI..3 * SECOND);
    ContactBehaviour {
        campaign: if rng.bool() { AGENT_CAMPAIGN } else { AGENTLESS_CAMPAIGN }.into(),
        number: format!("+49301{index:06}"),
        calling_hours_us: if rng.bool() { brief } else { 0..Micros::MAX },
    }
}
