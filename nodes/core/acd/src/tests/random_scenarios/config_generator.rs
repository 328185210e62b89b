//! Generates random, mostly valid configurations that cover every document kind and field.

use cluster_version::Feature;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{
    CallVariable, DocumentKey, Flow, FlowKey, FlowSet, FlowStep, HttpLookupStep, Intent, NamedPath,
    Question, Speech, SpeechPart, VariableCondition, VoiceBotStep,
};
use core_types::{Fields, Form, Value};

use super::RandomScenario;
use crate::config_document::{key, ranks_individual_agents};
use crate::*;

const SKILLS: [&str; 3] = ["s0", "s1", "s2"];
const SCHEDULES: [&str; 2] = ["h0", "h1"];

/// Generates the given number of random tenant configurations, and passes each of their documents
/// (queues, agents and so on) to `take`.
pub(crate) fn documents(configurations: u64, mut take: impl FnMut(Document)) {
    for seed in 0..configurations {
        if let Command::Configure(configure) = RandomScenario::new(seed).configure() {
            configure
                .documents
                .into_iter()
                .filter_map(|document| document.kind)
                .for_each(&mut take);
        }
    }
}

impl RandomScenario {
    pub(super) fn configure(&mut self) -> Command {
        let queues: Vec<String> =
            (0..4).filter(|_| self.rng.u8(..) < 230).map(|queue| format!("q{queue}")).collect();
        let agents: Vec<String> =
            (0..8).filter(|_| self.rng.u8(..) < 236).map(|agent| format!("a{agent}")).collect();
        let mut documents: Vec<Document> =
            SKILLS.iter().map(|name| Document::Skill(Skill { name: (*name).to_owned() })).collect();
        documents.push(Document::Zone(self.zone()));
        for name in SCHEDULES {
            documents.push(Document::Schedule(self.schedule(name)));
        }
        for name in &queues {
            let mut queue = self.queue(name, &queues, &agents);
            if Feature::Flows.is_enabled(self.tenant.cx.cluster_version) {
                queue.while_waiting = self.text(&["", "", "f0", "f1"]);
                queue.after_talk = self.text(&["", "", "f0", "f1"]);
            }
            if self.tenant.cx.cluster_version >= 12 && self.rng.bool() {
                queue.mail_to = vec!["one@x".to_owned(), "two@x".to_owned()];
            }
            documents.push(Document::Queue(Box::new(queue)));
        }
        for number in 0..4 {
            if !queues.is_empty() {
                documents.push(Document::Number(self.number(
                    format!("10{number}"),
                    &queues,
                    &agents,
                )));
            }
        }
        for name in &agents {
            let agent = self.agent(name, &queues);
            documents.push(Document::Agent(agent));
        }
        for number in 1..3 {
            let caller = Caller {
                name: format!("caller{number}"),
                numbers: vec![format!("+49{number}")],
                priority: self.rng.u32(0..10),
                boost_seconds: self.mostly_zero(60),
                agent: self.one_or_none(&agents, 120),
                normals: if self.rng.bool() { vec!["+493*".to_owned()] } else { Vec::new() },
                queue: self.one_or_none(&queues, 60),
                refuse: (self.rng.u8(..) < 40).then(HangUp::default),
                language: if self.rng.u8(..) < 60 && self.tenant.cx.cluster_version >= 10 {
                    "s1".into()
                } else {
                    String::new()
                },
                title: if number == 1 && self.tenant.cx.cluster_version >= 12 {
                    "Ann".into()
                } else {
                    String::new()
                },
            };
            documents.push(Document::Caller(caller));
        }
        for (name, start) in
            [("here", "+493*"), ("near", "+4930*")].into_iter().filter(|_| self.rng.bool())
        {
            documents.push(Document::Region(core_types::v1::Region {
                name: name.into(),
                numbers: vec![start.into()],
            }));
        }
        if self.tenant.cx.cluster_version >= 11 {
            for name in ["f0", "f1"] {
                documents.push(Document::Flow(self.flow(name, &queues, &agents)));
            }
            documents.push(Document::Prompt(core_types::v1::Prompt {
                name: "p0".to_owned(),
                wordings: Vec::new(),
            }));
        }
        for agent in &agents {
            if self.rng.u8(..) < 60 {
                let rules = (0..self.rng.usize(1..3))
                    .map(|_| self.forward_rule(&queues, &agents))
                    .collect();
                let name = format!("forward {agent}");
                documents.push(Document::Forwarding(Forwarding {
                    name,
                    agent: agent.clone(),
                    rules,
                    ..Forwarding::default()
                }));
            }
        }
        if self.rng.u8(..) < 200 {
            documents.push(Document::Centre(Box::new(self.centre(&queues, &agents))));
        }
        if self.has_conversations {
            self.add_text_channels(&mut documents);
        }
        if self.tenant.cx.cluster_version >= 16 {
            self.add_expressions(&mut documents);
        }
        self.maybe_invalidate(&mut documents);
        if self.rng.u8(..) < 230 {
            self.version += 1;
        }
        if !Feature::IncrementalConfig.is_enabled(self.tenant.cx.cluster_version)
            || self.rng.u8(..) < 60
        {
            return configuration(self.version, documents);
        }
        self.partial_change(documents)
    }

    /// Generates an incremental configuration change that moves the tenant fully or partly to the
    /// configuration in `documents`. Occasionally the change names the wrong base version, to test
    /// its rejection.
    fn partial_change(&mut self, documents: Vec<Document>) -> Command {
        let from_version = self.tenant.config_version() + u64::from(self.rng.u8(..) < 12);
        let keys: Vec<_> = documents.iter().filter_map(key).collect();
        let removed = self.tenant.cx.documents.iter().filter(|(known, _)| !keys.contains(known));
        let removals: Vec<DocumentKey> = removed
            .map(|(known, document)| DocumentKey {
                kind: document.name().to_owned(),
                name: known.1.clone(),
                tenant: String::new(),
            })
            .collect();
        let mut removals: Vec<DocumentKey> =
            removals.into_iter().filter(|_| self.rng.u8(..) < 200).collect();
        let mut upserts: Vec<core_types::v1::Document> = documents
            .into_iter()
            .map(|document| core_types::v1::Document {
                kind: Some(document),
                ..core_types::v1::Document::default()
            })
            .collect();
        if self.rng.bool() {
            upserts.retain(|_| self.rng.u8(..) < 60);
            removals.clear();
        }
        let version =
            if self.rng.u8(..) < 60 { from_version } else { self.version.max(from_version) };
        Command::ChangeDocuments(core_types::v1::ChangeDocuments {
            from_version,
            version,
            upserts,
            removals,
        })
    }

    /// Occasionally makes the configuration invalid.
    fn maybe_invalidate(&mut self, documents: &mut Vec<Document>) {
        let number = |name: &str, queue: &str| Number {
            name: name.to_owned(),
            queue: queue.to_owned(),
            ..Number::default()
        };
        match self.rng.u8(..) {
            0..6 => documents
                .push(documents.first().cloned().unwrap_or(Document::Trunk(Box::default()))),
            6..12 => documents.push(Document::Number(number("9", "nowhere"))),
            12..16 => {
                let skills = vec![SkillLevel { skill: "s0".to_owned(), level: 101 }];
                documents.push(Document::Agent(Agent {
                    name: "a8".to_owned(),
                    skills,
                    ..Agent::default()
                }));
            }
            16..20 => documents.push(Document::Queue(Box::new(Queue {
                name: "q4".to_owned(),
                strategy: Strategy::Progressive.into(),
                ..Queue::default()
            }))),
            20..40 => documents.push(Document::Trunk(Box::default())),
            _ => {}
        }
    }

    fn zone(&mut self) -> Zone {
        let changes = (1..self.rng.i64(1..4))
            .map(|change| ZoneChange {
                at_seconds: change * 3_000,
                offset_seconds: self.rng.i32(-7200..7200),
            })
            .collect();
        Zone {
            name: "Z".to_owned(),
            tzdb: "test".to_owned(),
            first_offset_seconds: self.rng.i32(-3600..3600),
            changes,
        }
    }

    fn hours(&mut self) -> Vec<Hours> {
        let open = self.rng.u32(3..20);
        let start = self.rng.u32(0..10);
        let span = |at: u32| Hours {
            weekdays: vec![1, 2, 3, 4, 5, 6, 7],
            from_minute: start + at * 25,
            to_minute: start + at * 25 + open,
        };
        (0..50).map(span).collect()
    }

    fn schedule(&mut self, name: &str) -> Schedule {
        let mut schedule =
            Schedule { name: name.to_owned(), hours: self.hours(), ..Schedule::default() };
        if self.rng.bool() {
            schedule.zone = "Z".to_owned();
        }
        if self.rng.u8(..) < 30 {
            schedule.dates.push(DateHours {
                month: 1,
                day: self.rng.u32(1..4),
                ..DateHours::default()
            });
        }
        if self.rng.u8(..) < 30 {
            let hours = self.hours();
            schedule.seasons.push(Season {
                from_month: 12,
                from_day: 24,
                to_month: 1,
                to_day: 6,
                hours,
            });
        }
        schedule
    }

    /// Fills every scalar field with a random value that is small enough to affect a scenario.
    fn fill_scalars(&mut self, message: &mut dyn Fields) {
        for (at, field) in message.fields().iter().enumerate() {
            match &field.form {
                Form::Bool if field.name == "require_disposition" => {
                    let is_supported = field.since <= self.tenant.cx.cluster_version;
                    message.set(at, Value::Bool(is_supported && self.rng.bool()));
                }
                Form::Number(_) => message.set(at, Value::Number(self.rng.u64(0..5))),
                Form::Bool => message.set(at, Value::Bool(self.rng.bool())),
                // Use only enum values that the cluster version supports, because a real cluster
                // rejects the others before they reach the state machine.
                Form::Enum(enum_values) => {
                    let known: Vec<i32> = enum_values
                        .iter()
                        .filter(|enum_value| enum_value.since <= self.tenant.cx.cluster_version)
                        .map(|enum_value| enum_value.value)
                        .collect();
                    message.set(
                        at,
                        Value::Enum(
                            *self.rng.choice(&known).expect("the enum has a supported value"),
                        ),
                    );
                }
                Form::Text(_) | Form::List { .. } | Form::Custom => {}
            }
        }
    }

    fn queue(&mut self, name: &str, queues: &[String], agents: &[String]) -> Queue {
        let mut queue = Queue { name: name.to_owned(), ..Queue::default() };
        self.fill_scalars(&mut queue);
        if self.tenant.cx.cluster_version >= 14 && self.rng.bool() {
            queue.dispositions = vec!["lost".to_owned()];
        }
        if let Some(strategy) = self.strategy {
            queue.strategy = strategy.into();
        }
        if !ranks_individual_agents(queue.order()) {
            queue.order = 0;
        }
        queue.going = self.tenant.cx.cluster_version >= 10 && self.rng.u8(..) < 8;
        queue.wait_seconds_max = if self.rng.bool() { 0 } else { self.rng.u32(1..40) };
        queue.ageing_permille = if self.rng.bool() { 0 } else { self.rng.u32(1..5000) };
        queue.music = self.text(&["", "music", "waltz"]);
        queue.window = self.rng.i32(1..4);
        queue.window_minutes = self.rng.u32(1..4);
        for key in ["1", "2", "9"] {
            if self.rng.bool() {
                queue
                    .keys
                    .push(KeyAction { key: key.to_owned(), action: self.action(queues, agents) });
            }
        }
        for after in 0..self.rng.u32(0..4) {
            let (when, action) = (Some(self.condition()), self.action(queues, agents));
            queue.overflow.push(OverflowStep {
                after_seconds: after * self.rng.u32(1..9),
                when,
                action,
            });
        }
        if self.rng.u8(..) < 60 {
            queue.join.push(JoinRule {
                when: Some(self.condition()),
                action: self.action(queues, agents),
            });
        }
        for tier in 2..5 {
            if self.rng.u8(..) < 120 {
                queue.tiers.push(Tier { tier, after_seconds: tier * 3 });
            }
        }
        if self.rng.u8(..) < 80 {
            queue.skills = self.skill_requirements();
        }
        for _ in 0..self.rng.u32(1..4) {
            queue
                .steps
                .push(ProgressiveStep { agents: self.rng.u32(0..3), seconds: self.rng.u32(0..5) });
        }
        queue.chooser = Some(ExternalRouterSettings {
            endpoint: "http://chooser".to_owned(),
            deadline_ms: self.rng.u32(0..6_000),
        });
        if self.rng.bool() {
            let (window_seconds, wait_seconds) = (self.rng.u32(0..600), self.rng.u32(0..20));
            queue.sticky = Some(Sticky { on: true, window_seconds, wait_seconds });
        }
        if self.rng.u8(..) < 40 {
            (queue.leave, queue.leave_action) =
                (Some(self.condition()), self.action(queues, agents));
        }
        if self.rng.u8(..) < 60 {
            queue.schedule = self.text(&SCHEDULES);
        }
        if self.rng.bool() {
            queue.closed = self.action(queues, agents);
        }
        queue.announcements = (0..self.rng.u32(0..3)).map(|at| self.announcement(at)).collect();
        if self.rng.u8(..) < 200 {
            queue.callback = Some(Callback {
                on: true,
                attempts_max: self.rng.u32(0..4),
                retry_seconds: self.rng.u32(0..6),
                expiry_seconds: self.rng.u32(0..90),
                ring_seconds: self.rng.u32(0..6),
            });
        }
        queue
    }

    fn announcement(&mut self, at: u32) -> Announcement {
        let kinds =
            [AnnouncementKind::Prompt, AnnouncementKind::Position, AnnouncementKind::Estimate];
        Announcement {
            kind: (*self.rng.choice(&kinds).expect("the list of announcement kinds is not empty"))
                .into(),
            prompt: "hear".to_owned(),
            after_seconds: at * 2,
            every_seconds: self.rng.u32(0..9),
        }
    }

    fn condition(&mut self) -> Condition {
        let empty = Condition::default();
        match self.rng.u8(0..8) {
            0 => Condition { waiting_over: self.rng.u32(1..4), ..empty },
            1 => Condition { some_wait: true, ..empty },
            2 => Condition { estimate_over_seconds: self.rng.u32(1..20), ..empty },
            3 => Condition { waiting_per_agent_over_percent: self.rng.u32(1..300), ..empty },
            4 | 5 => {
                let staff = AgentStateSet {
                    ready: self.rng.bool(),
                    not_ready: self.rng.bool(),
                    wrap_up: self.rng.bool(),
                    ringing: self.rng.bool(),
                    talking: self.rng.bool(),
                    unreachable: self.rng.bool(),
                };
                Condition { nobody: Some(staff), ..empty }
            }
            6 => Condition { closed: self.text(&SCHEDULES), ..empty },
            _ => empty,
        }
    }

    pub(super) fn action(
        &mut self,
        queues: &[String],
        agents: &[String],
    ) -> Option<core_types::v1::Action> {
        let queue = self.rng.choice(queues).cloned().unwrap_or_default();
        let kind = match self.rng.u8(0..13) {
            0 => Action::OpenTier(self.rng.u32(0..12)),
            1 => Action::Relax(self.skill_requirement()),
            2 | 3 => Action::AddQueue(queue),
            4 => Action::MoveTo(queue),
            5 => Action::Priority(self.rng.u32(0..12)),
            6 => Action::BoostSeconds(self.rng.u32(0..100)),
            7 => Action::OfferCallback(true),
            8 => Action::Forward(self.target(queues, agents).into()),
            9 => Action::HangUp(HangUp {
                prompt: self.text(&["", "sorry"]),
                sip_status: self.rng.u32(0..700),
            }),
            10 => Action::Announce("hear".to_owned()),
            _ => Action::TakeCallback(true),
        };
        Some(kind.into())
    }

    pub(super) fn target(&mut self, queues: &[String], agents: &[String]) -> Target {
        match self.rng.u8(0..6) {
            0 | 1 => match self.rng.choice(agents) {
                Some(agent) => Target::Agent(agent.clone()),
                None => Target::Number("+4930".to_owned()),
            },
            2 => match self.rng.choice(queues) {
                Some(queue) => Target::Queue(queue.clone()),
                None => Target::Number("+4930".to_owned()),
            },
            3 => Target::Number(format!("10{}", self.rng.u8(0..4))),
            4 => Target::Number("+4930".to_owned()),
            _ if self.tenant.cx.cluster_version >= 11 && !queues.is_empty() => {
                let queue = self.rng.choice(queues).cloned().unwrap_or_default();
                Target::Message(core_types::v1::Mailbox { queue, ..Default::default() })
            }
            _ => Target::Sip("sip:x@y".to_owned()),
        }
    }

    fn skill_requirement(&mut self) -> RequiredSkill {
        RequiredSkill {
            skill: (*self.rng.choice(&SKILLS).expect("the list of skills is not empty")).to_owned(),
            level: if self.rng.bool() { self.rng.u32(0..4) } else { self.rng.u32(0..101) },
        }
    }

    fn skill_requirements(&mut self) -> Vec<RequiredSkill> {
        (0..self.rng.usize(0..3)).map(|_| self.skill_requirement()).collect()
    }

    fn number(&mut self, name: String, queues: &[String], agents: &[String]) -> Number {
        let queue = self.rng.choice(queues).cloned().unwrap_or_default();
        let route = TimedRoute {
            schedule: (*self.rng.choice(&SCHEDULES).expect("the list of schedules is not empty"))
                .to_owned(),
            queue: self.rng.choice(queues).cloned().unwrap_or_default(),
        };
        Number {
            flow: if self.tenant.cx.cluster_version >= 11 {
                self.text(&["", "", "f0", "f1"])
            } else {
                String::new()
            },
            name,
            queue,
            agent: self.one_or_none(agents, 60),
            direct_seconds: self.mostly_zero(9),
            priority: self.rng.u32(0..10),
            boost_seconds: self.mostly_zero(60),
            skills: if self.rng.u8(..) < 80 { self.skill_requirements() } else { Vec::new() },
            routes: if self.rng.u8(..) < 60 { vec![route] } else { Vec::new() },
            first: if self.rng.u8(..) < 60 { vec![self.number_rule(queues)] } else { Vec::new() },
            recording: String::new(),
        }
    }

    fn number_rule(&mut self, queues: &[String]) -> JoinRule {
        let region = self.text(&["here", ""]);
        let queue = self.rng.choice(queues).cloned().unwrap_or_default();
        let go = match self.rng.u8(0..3) {
            0 => Action::HangUp(HangUp::default()),
            1 => Action::Go(Target::Number("+4999".into()).into()),
            _ => Action::Go(Target::Queue(queue).into()),
        };
        JoinRule {
            when: Some(Condition { region, ..Condition::default() }),
            action: Some(go.into()),
        }
    }

    fn flow(&mut self, name: &str, queues: &[String], agents: &[String]) -> Flow {
        let steps = (0..self.rng.usize(0..6)).map(|_| self.flow_step(queues, agents)).collect();
        Flow { name: name.to_owned(), steps, ..Flow::default() }
    }

    fn flow_step(&mut self, queues: &[String], agents: &[String]) -> FlowStep {
        let kind = match self.rng.u8(0..11) {
            0..3 => ActionKind::Say(self.speech()),
            3 => ActionKind::Act(Action::Jump(self.text(&["a", "b"])).into()),
            4 => ActionKind::Act(
                Action::CallBack(self.rng.choice(queues).cloned().unwrap_or_default()).into(),
            ),
            5 => ActionKind::Act(self.action(queues, agents).unwrap_or_default()),
            6 => ActionKind::WaitSeconds(self.rng.u32(0..9)),
            7 => ActionKind::Set(FlowSet {
                priority: self.rng.u32(0..10),
                boost_seconds: self.rng.u32(0..90),
                language: self.text(&["", "de"]),
                data: vec![CallVariable { name: "k0".into(), value: self.text(&["1", "2"]) }],
                ..FlowSet::default()
            }),
            8 => ActionKind::LookUp(HttpLookupStep {
                url: "http://crm/{caller}".into(),
                within_ms: self.rng.u32(0..3_000),
                keep: ["k0", "caller-name"]
                    .map(|name| NamedPath { name: name.into(), path: "a".into() })
                    .to_vec(),
                otherwise: if self.rng.bool() { self.action(queues, agents) } else { None },
                ..HttpLookupStep::default()
            }),
            9 => ActionKind::Robot(self.bot(queues, agents)),
            _ => ActionKind::Ask(self.question(queues, agents)),
        };
        let when = self.rng.bool().then(|| Condition {
            open: self.text(&["", "h0"]),
            queue: self.text(&["", "q0"]),
            kept: vec![VariableCondition {
                name: "k0".into(),
                values: vec![self.text(&["1", "2*"])],
            }],
            ..Condition::default()
        });
        let has_fallback = matches!(kind, ActionKind::Say(_))
            && cluster_version::Feature::StrictSpokenValues
                .is_enabled(self.tenant.cx.cluster_version);
        FlowStep {
            otherwise: if has_fallback { self.action(queues, agents) } else { None },
            label: self.text(&["", "a", "b"]),
            when,
            kind: Some(kind),
            ring_seconds: self.rng.u32(0..9),
            key: self.rng.bool(),
        }
    }

    fn bot(&mut self, queues: &[String], agents: &[String]) -> VoiceBotStep {
        VoiceBotStep {
            url: "wss://bot".into(),
            send: vec![CallVariable { name: "k".into(), value: "k0".into() }],
            wait_seconds: self.rng.u32(0..4),
            at_most_seconds: self.rng.u32(0..9),
            keep: vec!["k0".into()],
            intents: vec![Intent { name: "a".into(), action: self.action(queues, agents) }],
            otherwise: if self.rng.bool() { self.action(queues, agents) } else { None },
        }
    }

    pub(super) fn question(&mut self, queues: &[String], agents: &[String]) -> Question {
        let act = |random: &mut Self| random.action(queues, agents);
        let keys = vec![
            FlowKey { button: Vec::new(), key: "9".into(), again: false, action: act(self) },
            FlowKey { button: Vec::new(), key: "#".into(), again: true, action: None },
        ];
        Question {
            prompt: Some(self.speech()),
            wait_seconds: self.rng.u32(0..4),
            tries: self.rng.u32(0..3),
            extensions: self.rng.u32(0..3),
            keys,
            otherwise: if self.rng.bool() { act(self) } else { None },
            keep: self.text(&["", "", "k0"]),
            digits_min: self.rng.u32(0..3),
            digits_max: self.rng.u32(0..5),
            secret: self.rng.bool(),
            marks: self.rng.u32(0..if self.tenant.cx.cluster_version < 14 { 6 } else { 11 }),
            csat_from_zero: self.tenant.cx.cluster_version >= 14 && self.rng.bool(),
            // `spoken_answers.rs` adds speech.
            ..Question::default()
        }
    }

    fn speech(&mut self) -> Speech {
        let prompt = |random: &mut Self| SpeechPart {
            prompt: random.text(&["p0", "nothing"]),
            ..SpeechPart::default()
        };
        let value = SpeechPart { value: "k0".into(), spoken: 2, ..SpeechPart::default() };
        let mut parts = vec![prompt(self)];
        parts.extend(self.rng.bool().then_some(value));
        let name = SpeechPart { value: "caller-name".into(), spoken: 7, ..SpeechPart::default() };
        parts.extend((self.tenant.cx.cluster_version >= 12).then_some(name));
        Speech { parts }
    }

    fn agent(&mut self, name: &str, queues: &[String]) -> Agent {
        let mut own = queues.to_vec();
        self.rng.shuffle(&mut own);
        own.truncate(self.rng.usize(0..4));
        let member = |queue: String, random: &mut fastrand::Rng| Membership {
            queue,
            tier: if random.bool() { 0 } else { random.u32(1..5) },
            weight: if random.bool() { 0 } else { random.u32(1..4) },
        };
        let mut skills = Vec::new();
        for skill in SKILLS {
            if self.rng.u8(..) < 180 {
                skills.push(SkillLevel { skill: skill.to_owned(), level: self.rng.u32(0..101) });
            }
        }
        Agent {
            name: name.to_owned(),
            contact: if self.rng.u8(..) < 200 {
                format!("sip:{name}@192.0.2.7")
            } else {
                String::new()
            },
            queues: own.into_iter().map(|queue| member(queue, &mut self.rng)).collect(),
            start: self.rng.i32(1..4),
            wrap_up_seconds: self.rng.u32(0..2),
            capacity: if self.rng.bool() { 0 } else { self.rng.u32(1..4) },
            skills,
            ring_all_contacts: self.rng.bool(),
            number: self.text(&["", "+4977"]),
            phone: if self.tenant.cx.cluster_version < 9 {
                String::new()
            } else {
                self.text(&["", "", "+4966"])
            },
            team: if self.tenant.cx.cluster_version < 10 {
                String::new()
            } else {
                self.text(&["", "day", "night"])
            },
            srtp: if self.tenant.cx.cluster_version < 7 { 0 } else { self.rng.i32(0..5) },
            extension: if self.tenant.cx.cluster_version < 8 {
                String::new()
            } else {
                self.text(&["", "21", "22", "23"])
            },
            calls_out: match self.rng.u8(..3) {
                _ if self.tenant.cx.cluster_version < 8 => Vec::new(),
                0 => vec!["all".to_owned()],
                1 => vec!["+497".to_owned(), "+493".to_owned()],
                _ => Vec::new(),
            },
            test_caller: self.tenant.cx.cluster_version >= 14 && self.rng.u8(..) < 20,
            ..Agent::default()
        }
    }

    fn forward_rule(&mut self, queues: &[String], agents: &[String]) -> ForwardRule {
        let when = [
            ForwardWhen::Always,
            ForwardWhen::Busy,
            ForwardWhen::NoAnswer,
            ForwardWhen::Unreachable,
        ];
        ForwardRule {
            when: (*self
                .rng
                .choice(&when)
                .expect("the list of forwarding conditions is not empty"))
            .into(),
            after_seconds: self.rng.u32(0..4),
            targets: (0..self.rng.usize(0..4))
                .map(|_| ForwardTarget {
                    target: Some(self.target(queues, agents).into()),
                    seconds: self.rng.u32(0..5),
                })
                .collect(),
            group: self.rng.bool(),
        }
    }

    fn centre(&mut self, queues: &[String], agents: &[String]) -> Centre {
        let mut centre = Centre { name: "centre".to_owned(), ..Centre::default() };
        self.fill_scalars(&mut centre);
        centre.zone = if self.rng.bool() { "Z".to_owned() } else { String::new() };
        centre.number = self.text(&["", "+49800"]);
        if self.rng.bool() {
            centre.transfer_failed = Some(self.target(queues, agents).into());
        }
        centre.blind_code = self.text(&["", "*1"]);
        centre.consult_code = self.text(&["", "*2"]);
        centre.transfer_prompt = self.text(&["", "moving"]);
        if self.tenant.cx.cluster_version >= 10 && self.rng.bool() {
            (centre.results, centre.breaks) = (vec!["sold".to_owned()], vec!["lunch".to_owned()]);
        }
        if self.tenant.cx.cluster_version >= 16 {
            centre.external_call_minutes_max = self.rng.u32(0..3);
            centre.emergency = vec!["+499".to_owned()];
        }
        centre
    }

    /// Returns 0 in most cases, and otherwise a random value below `limit`.
    fn mostly_zero(&mut self, limit: u32) -> u32 {
        if self.rng.u8(..) < 90 { self.rng.u32(0..limit) } else { 0 }
    }

    fn one_or_none(&mut self, names: &[String], chance: u8) -> String {
        if self.rng.u8(..) < chance {
            self.rng.choice(names).cloned().unwrap_or_default()
        } else {
            String::new()
        }
    }
}
