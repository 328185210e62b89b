//! The size of the benchmark's contact centre, and its configuration.

use std::{fmt::Write as _, net::SocketAddr, time::Duration};

use crate::centre_phones::TRUNK_YAML;

pub(super) const RING_TIME: Duration = Duration::from_secs(3);
/// With the ring and wrap-up times, this keeps 87% of the agents busy.
pub(super) const MEAN_TALK_TIME: Duration = Duration::from_secs(145);
const WRAP_UP_SECONDS: u32 = 8;
/// The password in each document. It logs in without the cost of an Argon2id hash.
pub(super) const PASSWORD: &str = "secret";
pub(super) const WEBHOOK_SECRET: &str = "load-signing";
/// The agents in real browsers have a queue and a number of their own, and take many short calls.
pub(super) const BROWSER_AGENTS: usize = 3;
pub(super) const BROWSER_NUMBER: &str = "6000";

/// For each this many seats, the centre has one of a kind.
const SEATS_PER_TEAM: usize = 50;
const SEATS_PER_WALLBOARD: usize = 200;
const QUEUES_PER_10_000_SEATS: usize = 300;
const CALLS_PER_S_AND_SEAT: f64 = 0.0056;
const QUEUES_PER_AGENT: usize = 3;
const QUEUES_PER_WALLBOARD: usize = 12;

/// A centre whose parts are all proportional to its number of agents.
#[derive(Clone, Copy)]
pub(super) struct CentreSize {
    pub(super) agents: usize,
    /// There are as many teams.
    pub(super) supervisors: usize,
    pub(super) wallboards: usize,
    pub(super) queues: usize,
    pub(super) calls_per_s: f64,
}

impl CentreSize {
    pub(super) fn with_seats(agents: usize) -> Self {
        Self {
            agents,
            supervisors: agents.div_ceil(SEATS_PER_TEAM),
            wallboards: agents.div_ceil(SEATS_PER_WALLBOARD),
            queues: (agents * QUEUES_PER_10_000_SEATS).div_ceil(10_000),
            calls_per_s: agents as f64 * CALLS_PER_S_AND_SEAT,
        }
    }

    pub(super) fn tabs(&self) -> usize {
        self.agents + self.supervisors + self.wallboards
    }

    /// Returns the mean number of connected calls, by Little's law.
    pub(super) fn talking(&self) -> usize {
        (self.calls_per_s * MEAN_TALK_TIME.as_secs_f64()) as usize
    }

    pub(super) fn wallboard_queues(&self, wallboard: usize) -> Vec<String> {
        let first = wallboard * self.queues / self.wallboards;
        let numbers = (first..).take(QUEUES_PER_WALLBOARD.min(self.queues));
        numbers.map(|number| format!("q{}", number % self.queues)).collect()
    }

    pub(super) fn yaml(&self, phones_port: u16, webhook: SocketAddr) -> anyhow::Result<String> {
        let mut text = format!(
            "{TRUNK_YAML}---\nkind: Webhook\nname: crm\nurl: http://{webhook}/\nsecret: {WEBHOOK_SECRET}\n\
             events: [call.offered, call.answered, call.ended, recording.ready]\n\
             ---\nkind: Queue\nname: browsers\nanswer: on-agent\nwrap_up_seconds: 1\n\
             ---\nkind: Number\nname: \"{BROWSER_NUMBER}\"\nroute: {{ queue: browsers }}\n\
             ---\nkind: Agent\nname: manager\nrole: supervisor\npassword: {PASSWORD}\n"
        );
        for queue in 0..self.queues {
            let (plain, recorded) = (number(queue, false), number(queue, true));
            write!(
                text,
                "---\nkind: Queue\nname: q{queue}\ntitle: Customer service {queue}\nanswer: on-agent\n\
                 wrap_up_seconds: {WRAP_UP_SECONDS}\n\
                 ---\nkind: Number\nname: \"{plain}\"\nroute: {{ queue: q{queue} }}\n\
                 ---\nkind: Number\nname: \"{recorded}\"\nroute: {{ queue: q{queue} }}\nrecording: always\n"
            )?;
        }

        // Nine in ten supervisors lead one team, and the others see the whole centre.
        for team in 0..self.supervisors {
            let leads = if team % 10 == 0 { String::new() } else { format!("leads: [t{team}]\n") };
            write!(
                text,
                "---\nkind: Team\nname: t{team}\nqueues: [q{}]\n\
                 ---\nkind: Agent\nname: supervisor{team}\nrole: supervisor\npassword: {PASSWORD}\n{leads}",
                self.team_queue(team)
            )?;
        }

        let mut add_agent = |name: &str, fields: &str| {
            write!(
                text,
                "---\nkind: Agent\nname: {name}\ntitle: Service {name}\npassword: {PASSWORD}\nstart: ready\n\
                 contact: sip:{name}@127.0.0.1:{phones_port}\n{fields}"
            )
        };
        let mut random = fastrand::Rng::with_seed(1);
        for agent in 0..self.agents {
            // The team supplies one queue. The random ones pool the agents, as shared skills do.
            let team = agent / SEATS_PER_TEAM;
            let others = (0..self.queues).filter(|queue| *queue != self.team_queue(team));
            let queues = random.choose_multiple(others, QUEUES_PER_AGENT - 1);
            let queues: Vec<_> = queues.iter().map(|queue| format!("q{queue}")).collect();
            let fields = format!("team: t{team}\nqueues: [{}]\n", queues.join(", "));
            add_agent(&format!("agent{agent}"), &fields)?;
        }
        for agent in 0..BROWSER_AGENTS {
            add_agent(&format!("browser{agent}"), "queues: [browsers]\n")?;
        }
        Ok(text)
    }

    fn team_queue(&self, team: usize) -> usize {
        team * self.queues / self.supervisors
    }
}

/// Returns the phone number of a queue. Each has a second number whose calls are recorded.
pub(super) fn number(queue: usize, is_recorded: bool) -> String {
    format!("{}{queue:04}", if is_recorded { 8 } else { 7 })
}
