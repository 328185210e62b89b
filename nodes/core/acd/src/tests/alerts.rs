//! Tests that alerts are announced exactly once under random failovers, and their limits and cost in
//! a large tenant.

use std::time::Instant;

use core_types::v1::command::Kind;
use core_types::v1::{AlertSettings, AlertThreshold, SetClusterVersion};

use super::script_runner::GoldenScriptRunner;
use crate::tenant_limits::{AGENT_ALERTS_MAX, ALERT_EMAIL_LINES_MAX, ALERT_MEASUREMENTS_MAX};
use crate::*;

const SETUP: &str = "rules 15
centre alert-resolve=10s alert-mail-interval=30s
alerts centre not-ready-time=5:20 mail=kim@example.com
queue sales
agent a1 sales start=ready
agent a2 sales start=ready
configure";
const START_MS: u64 = 1_000_000_000;
const HOUR_MS: u64 = 3_600_000;

/// What one random history has announced.
#[derive(Default)]
struct Announcements {
    /// The events in the records, such as `a1 raised`.
    recorded: Vec<String>,
    /// The events in the e-mails that were delivered, and the second of each delivery.
    delivered: Vec<String>,
    delivery_times: Vec<u32>,
}

fn play_random_history(seed: u64) -> Announcements {
    let (mut rng, mut script) = (fastrand::Rng::with_seed(seed), GoldenScriptRunner::new());
    for line in SETUP.lines() {
        script.run_line(line);
    }

    let mut seen = Announcements::default();
    for step in 0..500 {
        // The last steps are calm, so that every alert and e-mail ends.
        let is_calm = step >= 300;
        let agent = rng.u8(1..=2);
        let line = match rng.u8(0..12) {
            _ if is_calm => format!("ready a{agent}"),
            0 | 1 => format!("do make_agent_not_ready agent=a{agent} reason=break"),
            2 => format!("ready a{agent}"),
            3 => "restart".to_owned(),
            4 => "evaluate late".to_owned(),
            5 => "outage 5s".to_owned(),
            _ => "show alerts".to_owned(),
        };
        let output = [line.as_str(), "wait 3s", "evaluate"].map(|line| script.run_line(line));

        for line in output.concat() {
            if let Some(email) = line.strip_prefix("alert e-mail ") {
                let (ask, events) = email.split_once(" to kim@example.com: ").expect("a recipient");
                let retry = !is_calm && rng.u8(0..5) == 0;
                let report = format!("do report_alert_email to=kim@example.com ask={ask}");
                script.run_line(&if retry { format!("{report} retry=true") } else { report });
                if !retry {
                    seen.delivered.extend(events.split(", ").map(str::to_owned));
                    seen.delivery_times
                        .push(u32::try_from(script.tenant.now() / 1_000).unwrap_or(0));
                }
            } else if let Some((_, record)) = line.split_once(": alert ") {
                let (event, rest) = record.split_once(": ").expect("the record has an event");
                seen.recorded.push(format!("{} {event}", &rest[..2]));
            }
        }
    }
    seen
}

#[test]
fn each_alert_is_announced_once_despite_failovers_and_retries() {
    let mut escalations = 0;
    for seed in 0..8 {
        let Announcements { recorded, delivered, delivery_times } = play_random_history(seed);
        for agent in ["a1 ", "a2 "] {
            let mut previous = "resolved";
            for event in recorded.iter().filter_map(|event| event.strip_prefix(agent)) {
                let is_allowed = matches!(
                    (previous, event),
                    ("resolved", "raised")
                        | ("raised", "escalated" | "resolved")
                        | ("escalated", "resolved")
                );
                assert!(is_allowed, "seed {seed}: {event} follows {previous}");
                escalations += usize::from(event == "escalated");
                previous = event;
            }
            assert_eq!(previous, "resolved", "seed {seed}");
        }
        assert_eq!(delivered, recorded, "seed {seed}");
        assert!(delivery_times.windows(2).all(|pair| pair[1] - pair[0] >= 30), "seed {seed}");
    }
    assert!(escalations > 0, "no history has escalated an alert");
}

fn apply(tenant: &mut Tenant, at: u64, command: Kind) -> StateMachineOutput {
    let id = CommandId { sender: 1, number: at };
    let entry = CommandEntry { at, id, acknowledged_below: at, trace: None, command };
    let mut out = StateMachineOutput::default();
    tenant.apply(entry, &mut out).expect("the command is accepted");
    out
}

/// Returns a tenant whose agents have all been on a break since `START_MS`.
fn large_tenant(queues: usize, agents: usize) -> Tenant {
    let alerts = AlertSettings {
        not_ready_seconds: Some(AlertThreshold { warning: 3_600, critical: 0 }),
        mail_to: vec!["kim@example.com".to_owned()],
        ..AlertSettings::default()
    };
    let centre = Centre { name: "main".to_owned(), alerts: Some(alerts), ..Centre::default() };
    let mut documents = vec![Document::Centre(Box::new(centre))];
    documents.extend((0..queues).map(|number| {
        Document::Queue(Box::new(Queue { name: format!("q{number}"), ..Queue::default() }))
    }));
    documents.extend((0..agents).map(|number| {
        let queue = format!("q{}", number % queues);
        Document::Agent(Agent {
            name: format!("agent{number:05}"),
            contact: format!("sip:agent{number:05}@127.0.0.1:15080"),
            queues: vec![Membership { queue, ..Membership::default() }],
            start: StartState::NotReady.into(),
            ..Agent::default()
        })
    }));

    let mut tenant = Tenant::new();
    apply(&mut tenant, START_MS - 1, Kind::SetRules(SetClusterVersion { version: LATEST_VERSION }));
    apply(&mut tenant, START_MS, configuration(1, documents));
    tenant
}

/// Evaluates `rounds` times an hour after the start, and returns the outputs of the commands.
fn raise_agent_alerts(tenant: &mut Tenant, rounds: u32) -> Vec<StateMachineOutput> {
    let mut outputs = Vec::new();
    for round in 0..rounds {
        let now = START_MS + HOUR_MS + u64::from(round);
        let update = tenant.view_at(now).evaluate_alerts(round);
        outputs.extend(update.map(|update| apply(tenant, now, Kind::UpdateAlerts(update))));
    }
    outputs
}

#[test]
fn a_flood_of_agent_alerts_is_limited_and_sends_one_email() {
    let mut tenant = large_tenant(3, AGENT_ALERTS_MAX + 500);
    let outputs = raise_agent_alerts(&mut tenant, 40);
    let is_useful = |out: &StateMachineOutput| {
        let alerts = out.records.iter().filter(|it| matches!(it.kind, Some(RecordKind::Alert(_))));
        (1..=ALERT_MEASUREMENTS_MAX).contains(&alerts.count())
    };
    assert!(outputs.iter().all(is_useful), "agents beyond the limit must cause no commands");
    assert_eq!(tenant.view_at(0).alerts().len(), AGENT_ALERTS_MAX);
    assert!(tenant.view_at(0).alerts().iter().any(|alert| alert.agent == "agent02001"));

    let requests = outputs.iter().flat_map(|out| &out.requests);
    let emails: Vec<_> = requests.filter_map(|request| request.alert_email.as_deref()).collect();
    let sizes: Vec<_> = emails.iter().map(|it| (it.lines.len(), it.omitted as usize)).collect();
    assert_eq!(sizes, [(ALERT_EMAIL_LINES_MAX, ALERT_MEASUREMENTS_MAX - ALERT_EMAIL_LINES_MAX)]);
}

#[test]
#[ignore = "it measures time; run it in an optimised build with --no-capture"]
fn time_of_one_evaluation_with_300_queues_and_10000_agents() {
    const ROUNDS: u32 = 1_000;
    let measure = |tenant: &Tenant, now: u64, what: &str| {
        let started = Instant::now();
        for round in 0..ROUNDS {
            assert_eq!(tenant.view_at(now).evaluate_alerts(round), None);
        }
        eprintln!("{what}: {:?} per evaluation, once a second", started.elapsed() / ROUNDS);
    };

    let mut tenant = large_tenant(300, 10_000);
    measure(&tenant, START_MS, "no alerts");
    raise_agent_alerts(&mut tenant, 40);
    measure(&tenant, START_MS + HOUR_MS, "the maximum of 2,000 agent alerts");
}
