//! Plays seeded histories of e-mail threads, and checks that no customer's question is lost.
//!
//! The model knows only the messages, the transfers and the recorded events. It never reads whose turn
//! the tenant takes it to be.

use std::collections::{BTreeMap, BTreeSet};

use core_types::v1::ConversationState;
use fastrand::Rng;

use super::script_runner::GoldenScriptRunner;

const STEPS: usize = 60;
const SETUP: &str = "rules 16
queue mail channel=email ring=20s customer-idle=30s auto-close=200s preferred-agent=40s
queue billing channel=email ring=20s customer-idle=30s auto-close=100s preferred-agent=40s
inbox web mail
agent a1 mail billing
agent a2 mail
agent a3 billing
configure";

struct History {
    runner: GoldenScriptRunner,
    rng: Rng,
    /// The conversations that have a message.
    known: BTreeSet<u64>,
    /// Those in which the centre owes a message.
    owed: BTreeSet<u64>,
    transcript: String,
    /// How often each reason has closed a conversation, or returned it to a queue.
    reasons: BTreeMap<String, usize>,
}

impl History {
    /// Runs a line, and returns false if it was refused.
    fn run(&mut self, line: &str) -> bool {
        let output = self.runner.run_line(line);
        self.transcript += &format!("{line}\n  {}\n", output.join("\n  "));
        for event in output.iter().filter_map(|it| it.split_once("s: t")).map(|(_, event)| event) {
            let mut words = event.split(' ');
            let id: u64 = words.next().and_then(|id| id.parse().ok()).expect("the event has an ID");
            let cause = event.split(['(', ')']).nth(1).expect("the event has a cause");
            *self.reasons.entry(cause.split(' ').next().unwrap_or_default().into()).or_default() +=
                1;

            if matches!(words.next(), Some("closed" | "wrap-up")) && cause != "customer-replied" {
                let is_named = cause.starts_with("closed by ");
                assert!(!self.owed.remove(&id) || is_named, "t{id} is lost:\n{}", self.transcript);
            }
        }
        !output.iter().any(|it| it.starts_with("refused"))
    }

    fn step(&mut self) {
        let (id, other) = (self.rng.u64(1..=4), format!("a{}", self.rng.u8(1..=3)));
        let live = self.runner.tenant.view_at(0).conversation(id);
        let agent = live.as_ref().map(|it| it.agent.clone()).filter(|it| !it.is_empty());
        let agent = agent.unwrap_or_else(|| other.clone());
        let (seconds, queue) = (self.rng.u32(1..300), ["mail", "billing"][self.rng.usize(..2)]);
        let act = |action: &str, settings: &str| {
            format!("conversation t{id} {action} {agent} {settings}")
        };

        let (line, owes) = match self.rng.u8(..26) {
            0 if !self.known.contains(&id) => (format!("start t{id} {other}"), None),
            choice if choice < 4 || !self.known.contains(&id) => {
                (format!("write t{id}"), Some(true))
            }
            _ if live.as_ref().is_some_and(|it| it.state() == ConversationState::Offered)
                && self.rng.bool() =>
            {
                (act("accept", ""), None)
            }
            4..8 if live.is_some() => (format!("reply t{id} {agent}"), Some(false)),
            4..6 => (format!("reopen t{id} {other}"), Some(true)),
            6..9 => (format!("bounce t{id} agent={agent}"), Some(true)),
            9 => (act("transfer", &format!("queue={queue}")), Some(true)),
            10 => (act("transfer", &format!("agent={other}")), Some(true)),
            11 => (act("wait", ""), None),
            12 => (act("wait", &format!("follow-up={seconds}s")), None),
            13 => (act("close", ""), None),
            14 => (format!("conversation t{id} pick {other}"), None),
            15 => (format!("logout {other}"), None),
            16 => (format!("browser {other} goes"), None),
            17..20 => {
                self.run(&format!("login {other}"));
                self.run(&format!("browser {other} connects"));
                (format!("ready {other}"), None)
            }
            20 => ("restart".to_owned(), None),
            21 => (format!("outage {seconds}s"), None),
            _ => (format!("wait {seconds}s"), None),
        };

        self.known.insert(id);
        match (self.run(&line), owes) {
            (true, Some(true)) => drop(self.owed.insert(id)),
            (true, Some(false)) => drop(self.owed.remove(&id)),
            _ => {}
        }
    }

    /// Lets every timeout pass. Each open question must then be before an agent, or on its way to one.
    fn finish(&mut self) {
        self.run("wait 900s");
        for id in &self.owed {
            let state = self.runner.tenant.view_at(0).conversation(*id).map(|it| it.state());
            let is_routed = state.is_some_and(|it| it != ConversationState::WaitingForCustomer);
            assert!(is_routed, "t{id} is {state:?}:\n{}", self.transcript);
        }
    }
}

fn play(seeds: u64) {
    let mut reasons = BTreeMap::new();
    for seed in 0..seeds {
        let (runner, rng) = (GoldenScriptRunner::new(), Rng::with_seed(seed));
        let (known, owed, transcript) = Default::default();
        let mut history = History { runner, rng, known, owed, transcript, reasons };
        SETUP.lines().for_each(|line| assert!(history.run(line), "{}", history.transcript));
        (0..STEPS).for_each(|_| history.step());
        history.finish();
        reasons = history.reasons;
    }

    eprintln!("{reasons:?}");
    for reason in
        ["auto-closed", "closed", "follow-up", "reply-failed", "transferred", "agent-left"]
    {
        assert!(reasons.contains_key(reason), "no event had the reason {reason}");
    }
}

#[test]
fn every_question_is_answered_open_or_closed_by_a_person() {
    play(30);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same"]
fn no_question_is_lost_in_ten_thousand_histories() {
    play(10_000);
}
