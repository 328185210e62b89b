//! Measures occupancy and abandonment of simulated campaigns on the real state machine, and runs
//! campaigns under random faults.

mod simulated_centre;

use api_types::v1::{AttemptOutcome, Campaign, CampaignMode, MachineDetection};

use simulated_centre::SimulatedCentre;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;

fn campaign(mode: CampaignMode) -> Campaign {
    Campaign { mode: mode.into(), ..Campaign::default() }
}

/// Returns the occupancy in percent. The simulation checks the cap after every command.
fn occupancy(mode: CampaignMode, agents: usize, duration_ms: u64, seed: u64) -> f64 {
    let mut centre = SimulatedCentre::new(campaign(mode), agents, seed);
    centre.run(duration_ms);
    assert_eq!(centre.count(AttemptOutcome::Cancelled), 0, "every call rings for its full time");
    assert!(mode == CampaignMode::Predictive || centre.count(AttemptOutcome::Abandoned) == 0);
    centre.occupancy_percent()
}

#[test]
fn predictive_mode_keeps_agents_busier_than_progressive_mode() {
    let [progressive, predictive] = [CampaignMode::Progressive, CampaignMode::Predictive]
        .map(|mode| occupancy(mode, 20, 90 * MINUTE_MS, 1));
    assert!(progressive >= 59.0 && predictive >= 74.0, "{progressive:.1}% and {predictive:.1}%");
}

/// 30% of the contacts answer, and the handling time is 120 seconds. The figure is the mean of
/// three days, each of which starts without any learnt data or budget.
#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same pacing"]
fn occupancy_over_eight_hours_reaches_the_targets() {
    for (mode, agents, target) in [
        (CampaignMode::Progressive, 10, 61.0),
        (CampaignMode::Predictive, 10, 82.0),
        (CampaignMode::Predictive, 20, 87.0),
    ] {
        let days = [1, 2, 3].map(|seed| occupancy(mode, agents, 8 * HOUR_MS, seed));
        let mean = days.iter().sum::<f64>() / 3.0;
        assert!(mean >= target, "{mode:?} with {agents} agents: {days:.1?}");
    }
}

#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same cap"]
fn cap_holds_when_the_answer_rate_doubles() {
    for agents in [10, 20] {
        let mut centre = SimulatedCentre::new(campaign(CampaignMode::Predictive), agents, 4);
        centre.run(4 * HOUR_MS);
        let abandoned_before = centre.count(AttemptOutcome::Abandoned);
        centre.answer_percent = 60;
        centre.run(4 * HOUR_MS);
        assert!(centre.count(AttemptOutcome::Abandoned) > abandoned_before, "it still overdials");
        assert_eq!(centre.count(AttemptOutcome::Cancelled), 0, "pacing alone keeps the cap");
    }
}

#[test]
fn cap_holds_when_everyone_answers_and_no_agent_does() {
    let mut centre = SimulatedCentre::new(campaign(CampaignMode::Predictive), 20, 5);
    centre.run(30 * MINUTE_MS);
    let abandoned_before = centre.count(AttemptOutcome::Abandoned);
    (centre.answer_percent, centre.agents_answer) = (100, false);
    centre.run(5 * MINUTE_MS);
    assert!(centre.count(AttemptOutcome::Abandoned) > abandoned_before);
    assert!(centre.count(AttemptOutcome::Cancelled) > 0, "the last ringing calls are cancelled");
    assert!(centre.abandon_prompts > 0);
}

#[test]
fn faults_never_dial_a_contact_twice_or_lose_an_attempt() {
    let detections = [MachineDetection::Off, MachineDetection::Message];
    let modes = [CampaignMode::Preview, CampaignMode::Progressive, CampaignMode::Predictive];
    let mut unknown = 0;
    for (seed, mode) in (1..).zip(modes) {
        for detection in detections {
            let settings = Campaign {
                machine_detection: detection.into(),
                machine_prompt: "goodbye".into(),
                abandon_percent_max: 10,
                preview_seconds: 5,
                ..campaign(mode)
            };
            let mut centre = SimulatedCentre::new(settings, 6, seed);
            (centre.answer_percent, centre.talk_ms) = (60, 15_000.0);
            centre.run_with_faults(20 * MINUTE_MS);
            centre.finish();
            assert!(centre.count(AttemptOutcome::Answered) > 20, "{mode:?} reaches contacts");
            unknown += centre.count(AttemptOutcome::Unknown);
        }
    }
    assert!(unknown > 0, "some gateways fail while a contact's phone rings");
}
