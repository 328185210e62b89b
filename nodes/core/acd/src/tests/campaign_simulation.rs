//! Measures occupancy and abandonment of simulated campaigns on the real state machine, and runs
//! campaigns under random faults.

mod simulated_centre;

use std::time::Instant;

use core_types::v1::{AttemptOutcome, Campaign, CampaignMode, Compliance, MachineDetection};

use simulated_centre::SimulatedCentre;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
/// The days of the benchmark. The constants of pacing were not tuned on these seeds.
const SEEDS: std::ops::Range<u64> = 101..111;

fn campaign(mode: CampaignMode) -> Campaign {
    Campaign { mode: mode.into(), ..Campaign::default() }
}

/// Simulates one day, which starts without any learnt data or abandonment budget. The simulation
/// checks the cap after every command, and that each abandon prompt starts within 2 seconds.
fn simulate(mode: CampaignMode, agents: usize, duration_ms: u64, seed: u64) -> SimulatedCentre {
    let mut centre = SimulatedCentre::new(campaign(mode), agents, seed);
    centre.run(duration_ms);
    assert!(mode == CampaignMode::Predictive || centre.abandon_prompts == 0);
    centre
}

/// Prints the range of the days' results for docs/reference/performance.md, and returns the mean occupancy.
#[allow(clippy::print_stdout, reason = "the benchmark prints its results")]
fn report(title: &str, days: &[SimulatedCentre]) -> f64 {
    let range = |value: fn(&SimulatedCentre) -> f64| {
        let mut values: Vec<f64> = days.iter().map(value).collect();
        values.sort_by(f64::total_cmp);
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        (mean, format!("mean {mean:.2}% of {values:.2?}"))
    };
    let (mean, occupancy) = range(SimulatedCentre::occupancy_percent);
    let (_, abandoned) = range(SimulatedCentre::abandoned_percent);
    let dialled: usize = days.iter().map(SimulatedCentre::dial_count).sum();
    let cancelled: usize = days.iter().map(|day| day.cancelled_early).sum();
    println!("{title}\n  occupancy: {occupancy}\n  abandoned: {abandoned}");
    println!("  cancelled before the minimum ring time: {cancelled} of {dialled} calls");
    assert!(cancelled * 5_000 <= dialled, "too many calls were cancelled");
    mean
}

/// 30% of the contacts answer, and the handling time is 120 seconds.
fn mean_occupancy_over_eight_hours(mode: CampaignMode, agents: usize) -> f64 {
    let days: Vec<_> = SEEDS.map(|seed| simulate(mode, agents, 8 * HOUR_MS, seed)).collect();
    report(&format!("{mode:?} with {agents} agents"), &days)
}

#[test]
fn predictive_mode_keeps_agents_busier_than_progressive_mode() {
    let [progressive, predictive] = [CampaignMode::Progressive, CampaignMode::Predictive]
        .map(|mode| simulate(mode, 20, 90 * MINUTE_MS, 1).occupancy_percent());
    assert!(progressive >= 59.0 && predictive >= 78.0, "{progressive:.1}% and {predictive:.1}%");
}

#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same pacing"]
fn eight_hours_of_progressive_mode_reach_the_target() {
    assert!(mean_occupancy_over_eight_hours(CampaignMode::Progressive, 10) >= 61.0);
}

#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same pacing"]
fn eight_hours_of_predictive_mode_reach_the_target_with_10_agents() {
    assert!(mean_occupancy_over_eight_hours(CampaignMode::Predictive, 10) >= 82.0);
}

#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same pacing"]
fn eight_hours_of_predictive_mode_reach_the_target_with_20_agents() {
    assert!(mean_occupancy_over_eight_hours(CampaignMode::Predictive, 20) >= 87.0);
}

/// So many agents are paced in several groups.
#[test]
#[ignore = "`make nightly` runs it; a unit test checks the groups"]
fn large_predictive_campaign_keeps_its_agents_busy() {
    let settings = Campaign { calls_max: 1_000, ..campaign(CampaignMode::Predictive) };
    let mut centre = SimulatedCentre::new(settings, 200, 9);
    centre.run(3 * HOUR_MS);
    assert!(report("Predictive with 200 agents for three hours", &[centre]) >= 90.0);
}

/// Runs a predictive campaign whose answer rate doubles halfway through.
fn double_answer_rate(agents: usize, duration_ms: u64, seed: u64) -> SimulatedCentre {
    let mut centre = simulate(CampaignMode::Predictive, agents, duration_ms / 2, seed);
    let abandoned_before = centre.abandon_prompts;
    centre.answer_percent = 60;
    centre.run(duration_ms / 2);
    assert!(centre.abandon_prompts > abandoned_before, "the campaign still overdials");
    centre
}

#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same cap"]
fn eight_hours_keep_the_cap_when_the_answer_rate_doubles() {
    let days: Vec<_> = SEEDS.map(|seed| double_answer_rate(10, 8 * HOUR_MS, seed)).collect();
    report("Predictive with 10 agents and a doubled answer rate", &days);
}

#[test]
fn cap_holds_when_the_answer_rate_doubles() {
    assert!(double_answer_rate(20, 90 * MINUTE_MS, 4).abandoned_percent() <= 3.0);
}

#[test]
fn cap_holds_when_everyone_answers_and_the_agents_leave() {
    for is_phone_failure in [false, true] {
        let mut centre = simulate(CampaignMode::Predictive, 40, 20 * MINUTE_MS, 5);
        let abandoned_before = centre.abandon_prompts;
        centre.answer_percent = 100;
        centre.run(10_000);
        if is_phone_failure {
            centre.agents_answer = false;
        } else {
            centre.pause_agents();
        }
        centre.run(2 * MINUTE_MS);
        assert!(centre.abandon_prompts > abandoned_before);
        assert!(centre.count(AttemptOutcome::Cancelled) > 0, "the last calls are cancelled");
    }
}

fn regulated(mode: CampaignMode) -> Campaign {
    Campaign { compliance: Compliance::Us.into(), ..campaign(mode) }
}

#[test]
fn regulated_campaign_keeps_the_cap_without_cancelling_when_the_agents_leave() {
    for is_phone_failure in [false, true] {
        let mut centre = SimulatedCentre::new(regulated(CampaignMode::Predictive), 40, 5);
        centre.run(20 * MINUTE_MS);
        let abandoned_before = centre.abandon_prompts;
        centre.answer_percent = 100;
        centre.run(10_000);
        if is_phone_failure {
            centre.agents_answer = false;
        } else {
            centre.pause_agents();
        }
        centre.run(2 * MINUTE_MS);
        assert!(centre.abandon_prompts > abandoned_before, "the campaign overdials");
        assert_eq!(centre.count(AttemptOutcome::Cancelled), 0);
    }
}

#[test]
fn expected_false_machine_detections_use_up_a_regulated_campaigns_cap() {
    let [without_budget, with_budget] = [12, 2].map(|machine_false_positive_percent| {
        let settings = Campaign {
            machine_detection: MachineDetection::Announce.into(),
            machine_prompt: "goodbye".into(),
            machine_false_positive_percent,
            // This cap is higher than users can set, so that a short day earns enough budget.
            abandon_percent_max: 12,
            ..regulated(CampaignMode::Predictive)
        };
        let mut centre = SimulatedCentre::new(settings, 20, 6);
        centre.talk_ms = 30_000.0;
        centre.run(40 * MINUTE_MS);
        centre
    });
    assert_eq!(without_budget.abandon_prompts, 0);
    assert!(with_budget.abandon_prompts > 0, "the rest of the cap allows overdialling");
    assert!(with_budget.abandoned_percent() <= 10.0);
}

#[test]
#[ignore = "`make nightly` runs it; a shorter simulation checks the same cap"]
fn eight_hours_of_a_regulated_predictive_campaign_cancel_no_call() {
    let simulate_day = |seed| {
        let mut centre = SimulatedCentre::new(regulated(CampaignMode::Predictive), 10, seed);
        centre.run(8 * HOUR_MS);
        assert_eq!(centre.count(AttemptOutcome::Cancelled), 0);
        centre
    };
    let days: Vec<_> = SEEDS.map(simulate_day).collect();
    assert!(report("Predictive with compliance and 10 agents", &days) >= 75.0);
}

#[test]
fn cap_holds_with_inbound_calls_and_machine_detection() {
    for detection in [MachineDetection::Off, MachineDetection::HangUp] {
        let settings = Campaign {
            machine_detection: detection.into(),
            abandon_percent_max: 6,
            ..campaign(CampaignMode::Predictive)
        };
        let mut centre = SimulatedCentre::new(settings, 20, 6);
        for _ in 0..120 {
            centre.offer_inbound_call("g1");
            centre.run(30_000);
        }
        assert!(centre.abandon_prompts > 0, "{detection:?}: the campaign overdials");
        assert!(centre.cancelled_early * 200 < centre.dial_count(), "{}", centre.cancelled_early);
    }
}

#[test]
fn campaigns_with_the_same_queue_share_its_agents() {
    use CampaignMode::{Predictive, Progressive};
    for modes in [[Progressive, Progressive], [Predictive, Progressive], [Predictive, Predictive]] {
        let mut centre = SimulatedCentre::with_campaigns(&modes.map(campaign), 10, 7);
        centre.talk_ms = 30_000.0;
        centre.run(40 * MINUTE_MS);
        let [first, second] = ["c0", "c1"].map(|name| centre.reached[name]);
        // A predictive campaign reaches more contacts with the same number of agents.
        let percent_max = if modes[0] == modes[1] { 130 } else { 300 };
        let is_fair = 100 * first.max(second) < percent_max * first.min(second);
        assert!(is_fair, "{modes:?}: {first} and {second}");
        let refused = centre.count(AttemptOutcome::NotDialled);
        assert!(refused <= 10, "{modes:?}: {refused} permits were refused");
    }
}

#[test]
#[ignore = "`make nightly` runs it, because it measures time"]
#[allow(clippy::print_stdout, reason = "the benchmark prints its results")]
fn cost_of_a_call_does_not_grow_with_the_dialling_rate() {
    let [slow, fast] = [10, 100].map(|per_second: usize| {
        let settings = Campaign {
            calls_max: 10_000,
            calls_per_second_max: per_second as u32,
            ..campaign(CampaignMode::Predictive)
        };
        let mut centre = SimulatedCentre::new(settings, 35 * per_second, 8);
        centre.talk_ms = 20_000.0;
        centre.run(2 * MINUTE_MS);
        let samples = [(); 3].map(|()| {
            let (dialled_before, started) = (centre.dial_count(), Instant::now());
            centre.run(20_000);
            let dialled = centre.dial_count() - dialled_before;
            assert!(dialled >= 19 * per_second, "only {dialled} calls in 20 seconds");
            started.elapsed() / dialled as u32
        });
        samples.into_iter().min().expect("there are three samples")
    });
    println!("time per call: {slow:?} at 10 calls per second, {fast:?} at 100");
    assert!(fast < 2 * slow);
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
