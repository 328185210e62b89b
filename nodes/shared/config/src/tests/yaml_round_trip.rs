//! Property tests with random documents: printed YAML parses back unchanged, and no input causes a
//! panic.

mod random_campaigns;
mod random_inboxes;
mod random_ivr_flows;

use std::{ops::RangeInclusive, sync::Arc};

use api_types::v1::*;
use fastrand::Rng;

use api_types::{Fields, Form, TextFormat, Value};

use super::{check, file, format_error, parse, reference_docs, time_zones, to_yaml};
use crate::limits;

/// Generates random valid configuration documents from a seed.
struct RandomConfigGenerator(Rng);

impl RandomConfigGenerator {
    fn name(&mut self) -> String {
        let names = [
            "a", "null", "007", "no", "x-1", "1.5", "~", "true", "on", "anna.b", "+1", "closed",
            "-",
        ];
        let name = names[self.0.usize(0..names.len())];
        if limits::is_name(name) { name.to_owned() } else { "q_".to_owned() }
    }

    fn maybe_name(&mut self) -> String {
        if self.0.bool() { self.name() } else { String::new() }
    }

    fn number(&mut self) -> String {
        ["+4930", "*8", "#1", "5000", "null", "anna"][self.0.usize(0..6)].to_owned()
    }

    fn within(&mut self, range: &RangeInclusive<u32>) -> u32 {
        if self.0.u8(0..4) == 0 {
            *range.end()
        } else {
            self.0.u32(*range.start()..=(*range.end()).min(5_000))
        }
    }

    /// Returns either a random value in `range` or 0, with equal probability. Zero leaves the
    /// protobuf field unset.
    fn maybe(&mut self, range: &RangeInclusive<u32>) -> u32 {
        if self.0.bool() { self.within(range) } else { 0 }
    }

    /// Generates a protobuf message with random values in its simple fields. A field that is always
    /// printed in YAML always gets a value. Each other field gets one about half of the time.
    fn scalar_fields<T: Fields + Default>(&mut self) -> T {
        let mut message = T::default();
        for (at, field) in message.fields().iter().enumerate() {
            if !field.always && self.0.bool() {
                continue;
            }
            match &field.form {
                Form::Number(range) => message.set(at, Value::Number(self.within(range).into())),
                Form::Bool => message.set(at, Value::Bool(true)),
                Form::Enum(enum_values) => message
                    .set(at, Value::Enum(enum_values[self.0.usize(0..enum_values.len())].value)),
                Form::Text(format) => message.set(at, Value::Text(&self.text(*format, at))),
                Form::List { format, max_items, unique } => {
                    let mut items =
                        self.list_of(3.min(*max_items), |random| random.text(*format, at));
                    if *unique {
                        items.sort();
                        items.dedup();
                    }
                    items.iter().for_each(|item| message.set(at, Value::Text(item)));
                }
                Form::Custom => {}
            }
        }
        message
    }

    /// Generates a valid string in the given format. `index` is the field's position in its
    /// message, which keeps generated star codes distinct.
    fn text(&mut self, format: TextFormat, index: usize) -> String {
        let samples: &[&str] = match format {
            TextFormat::Name => return self.name(),
            TextFormat::PhoneNumber => return self.number(),
            // Build the star code from the field's index, so that the star codes in one message do
            // not conflict with each other.
            TextFormat::StarCode => return format!("*0{index}"),
            TextFormat::Free { max_chars } => {
                let text = "Good day!\nAsk for the # of the order: it is \"on\" the bill.\n";
                return text.chars().take(max_chars).collect();
            }
            TextFormat::Label => &["sold", "Wrong number", "Продажа", "No: \"a\", [b] #1", "true"],
            TextFormat::Url => &["https://crm.example.net/{number}?phone={caller}#notes"],
            TextFormat::RecordingPolicy => &["always", "mandatory", "never", "on-demand", "25%"],
            TextFormat::Origin => &["https://crm.example.net", "http://localhost:3000"],
            TextFormat::Email => &["a.b+c@example.com", "no@example.net"],
            TextFormat::Host => &["sip.example.net", "192.0.2.1", "::1"],
            TextFormat::Domain => &["example.net", "192.0.2.1", "true"],
            TextFormat::NetworkOrHost => &["10.0.0.0/8", "::1", "crm.example.net", "*.example.net"],
            TextFormat::Network => &["10.0.0.0/8", "::/0", "192.0.2.1"],
        };
        samples[self.0.usize(0..samples.len())].to_owned()
    }

    fn list_of<T>(&mut self, max_count: usize, mut one: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.0.usize(0..=max_count)).map(|_| one(self)).collect()
    }

    fn skill_requirements(&mut self) -> Vec<RequiredSkill> {
        let mut skills: Vec<_> =
            self.list_of(4, |random| (random.name(), random.within(&limits::SKILL_LEVEL)));
        skills.sort();
        skills.dedup_by(|left, right| left.0 == right.0);
        skills.into_iter().map(|(skill, level)| RequiredSkill { skill, level }).collect()
    }

    fn target(&mut self) -> Target {
        let kind = match self.0.u8(0..6) {
            4 => target::Kind::Flow(self.name()),
            5 => self.mailbox(),
            0 => target::Kind::Agent(self.name()),
            1 => target::Kind::Queue(self.name()),
            2 => target::Kind::Number(self.number()),
            _ => target::Kind::Sip("sip:a@[2001:db8::1]:5060;transport=tcp".to_owned()),
        };
        Target { kind: Some(kind) }
    }

    fn mailbox(&mut self) -> target::Kind {
        let (name, greeting) = (self.name(), self.maybe_name());
        let (queue, agent) =
            if self.0.bool() { (name, String::new()) } else { (String::new(), name) };
        target::Kind::Message(Mailbox { queue, agent, greeting })
    }

    fn exit_action(&mut self) -> Action {
        let kind = match self.0.u8(0..4) {
            0 => action::Kind::MoveTo(self.name()),
            3 => action::Kind::Go(self.target()),
            1 => action::Kind::Forward(self.target()),
            _ => action::Kind::HangUp(HangUp {
                prompt: self.maybe_name(),
                sip_status: self.maybe(&limits::SIP_STATUS),
            }),
        };
        Action { kind: Some(kind) }
    }

    fn action(&mut self, callbacks: bool) -> Action {
        let kind = match self.0.u8(0..8) {
            0 => action::Kind::OpenTier(self.within(&limits::DELAYED_TIER)),
            1 => action::Kind::Relax(RequiredSkill {
                skill: self.name(),
                level: self.within(&limits::RELAXED_LEVEL),
            }),
            2 => action::Kind::AddQueue(self.name()),
            3 => action::Kind::Priority(self.within(&limits::PRIORITY)),
            4 => action::Kind::BoostSeconds(self.within(&limits::POSITIVE_DURATION_SECONDS)),
            5 => action::Kind::Announce(self.name()),
            6 if callbacks => action::Kind::OfferCallback(true),
            _ => return self.exit_action(),
        };
        Action { kind: Some(kind) }
    }

    fn condition(&mut self) -> Condition {
        let nobody = self.0.bool().then(|| AgentStateSet {
            ready: true,
            not_ready: self.0.bool(),
            wrap_up: self.0.bool(),
            ringing: self.0.bool(),
            talking: self.0.bool(),
            unreachable: self.0.bool(),
        });
        Condition {
            waiting_over: self.within(&limits::WAITING_OVER),
            some_wait: self.0.bool(),
            estimate_over_seconds: self.maybe(&limits::POSITIVE_DURATION_SECONDS),
            waiting_per_agent_over_percent: self.maybe(&(1..=999_999)),
            nobody,
            closed: self.maybe_name(),
            open: String::new(),
            holiday: self.maybe_name(),
            switch: self.maybe_name(),
            region: self.maybe_name(),
            caller: self.maybe_name(),
            queue: self.maybe_name(),
            forwarded_from: self.list_of(1, |_| "+4930*".to_owned()),
            kept: self.list_of(1, |random| VariableCondition {
                name: random.name(),
                values: vec!["77*".to_owned(), "null".to_owned()],
            }),
            expr: self.list_of(1, |_| "now.hour >= 17 || queues['a-b'].waiting > 3").concat(),
        }
    }

    fn maybe_when(&mut self) -> Option<Condition> {
        self.0.bool().then(|| self.condition())
    }

    fn queue(&mut self) -> Queue {
        let skills = self.skill_requirements();
        let mut queue = Queue { name: self.name(), skills, channel: 0, ..self.scalar_fields() };
        (queue.customer_idle_seconds, queue.auto_close_seconds) = (0, 0);
        queue.preferred_agent_seconds = 0;
        queue.agent_idle_seconds = 0;
        queue.disable_picking = false;
        if queue.rona() != RonaPolicy::StayReady {
            queue.rona_delay_seconds = 0;
        }
        if queue.schedule.is_empty() {
            queue.closing = 0;
        }
        if self.0.bool() {
            let mut field = ScriptField { name: self.name(), ..self.scalar_fields() };
            let is_choice = field.format() == AnswerFormat::Choice;
            field.choices = is_choice.then(|| "no".to_owned()).into_iter().collect();
            queue.script_fields.push(field);
        }
        self.set_strategy_settings(&mut queue);
        self.set_waiting_rules(&mut queue);
        queue
    }

    /// Clears the settings that the queue's strategy does not use, and adds those that it requires.
    fn set_strategy_settings(&mut self, queue: &mut Queue) {
        let strategy = queue.strategy();
        if strategy != Strategy::RingAll {
            (queue.ring_max, queue.ring_one_tier) = (0, false);
        }
        if strategy != Strategy::Progressive {
            queue.progressive = 0;
        }
        if ![Strategy::RingAll, Strategy::Progressive, Strategy::External].contains(&strategy) {
            queue.order = 0;
        }
        if ![Strategy::LongestIdle, Strategy::MostSkilled].contains(&strategy) {
            queue.idle_since = 0;
        }
        match strategy {
            Strategy::Progressive => {
                queue.steps = self.list_of(4, |random| ProgressiveStep {
                    agents: random.within(&limits::STEP_AGENTS),
                    seconds: random.within(&limits::RING_SECONDS),
                });
                queue.steps.push(ProgressiveStep { agents: 1, seconds: 1 });
            }
            Strategy::External => {
                queue.chooser = Some(ExternalRouterSettings {
                    endpoint: "http://[::1]:50051".to_owned(),
                    ..self.scalar_fields()
                });
            }
            Strategy::FewestCalls | Strategy::LeastTalk | Strategy::LeastOccupied => {
                let windows = [Window::Unspecified, Window::Shift, Window::Day, Window::Minutes];
                queue.window = windows[self.0.usize(0..4)].into();
                if queue.window() == Window::Minutes {
                    queue.window_minutes = self.within(&limits::WINDOW_MINUTES);
                }
            }
            _ => {}
        }
    }

    fn set_waiting_rules(&mut self, queue: &mut Queue) {
        let tiers = self.0.u32(2..=9);
        queue.tiers = (2..tiers).map(|tier| Tier { tier, after_seconds: tier * 7 }).collect();
        queue.sticky = self.0.bool().then(|| Sticky { on: true, ..self.scalar_fields() });
        queue.callback = self.0.bool().then(|| Callback { on: true, ..self.scalar_fields() });
        let callbacks = queue.callback.is_some();
        let mut after_seconds = 0;
        queue.overflow = self.list_of(4, |random| {
            after_seconds += random.0.u32(0..4_000);
            OverflowStep {
                after_seconds,
                when: random.maybe_when(),
                action: Some(random.action(callbacks)),
            }
        });
        queue.join = self.list_of(3, |random| JoinRule {
            when: Some(random.condition()),
            action: Some(random.action(callbacks)),
        });
        if self.0.bool() {
            (queue.leave, queue.leave_action) = (Some(self.condition()), Some(self.exit_action()));
        }
        if !queue.schedule.is_empty() {
            queue.closed = self.0.bool().then(|| self.exit_action());
        }
        let key = |key: &str, action| KeyAction { key: key.to_owned(), action: Some(action) };
        for name in ["#", "*", "0", "7"].into_iter().filter(|_| self.0.bool()).collect::<Vec<_>>() {
            queue.keys.push(key(name, self.exit_action()));
        }
        if callbacks {
            queue.keys.push(key("9", Action { kind: Some(action::Kind::TakeCallback(true)) }));
        }
        queue.announcements = self.list_of(4, |random| Announcement {
            kind: random.0.i32(1..=3),
            prompt: random.name(),
            after_seconds: random.maybe(&limits::DURATION_SECONDS),
            every_seconds: random.maybe(&limits::POSITIVE_DURATION_SECONDS),
        });
    }

    fn star_codes(&mut self) -> Vec<StarCode> {
        let mut code = 10;
        self.list_of(4, |random| {
            code += 1;
            let act = StarCodeAction::WORDS[random.0.usize(0..StarCodeAction::WORDS.len())].value;
            let reason = match act {
                _ if act == i32::from(StarCodeAction::NotReady) => random.maybe_name(),
                _ if (i32::from(StarCodeAction::Close)..=i32::from(StarCodeAction::Result))
                    .contains(&act) =>
                {
                    random.name()
                }
                _ => String::new(),
            };
            StarCode { code: format!("{}{code}", ["*", "#"][random.0.usize(0..2)]), act, reason }
        })
    }

    fn agent(&mut self) -> Agent {
        let mut queues =
            self.list_of(4, |random| Membership { queue: random.name(), ..random.scalar_fields() });
        queues.sort_by(|left, right| left.queue.cmp(&right.queue));
        queues.dedup_by(|left, right| left.queue == right.queue);
        let skills = self
            .skill_requirements()
            .into_iter()
            .map(|requirement| SkillLevel { skill: requirement.skill, level: requirement.level });
        let plain: Agent = self.scalar_fields();
        let leads = if plain.role() == UserRole::Supervisor {
            self.list_of(3, Self::name)
        } else {
            Vec::new()
        };
        Agent {
            name: self.name(),
            contact: ["", "sip:a@192.0.2.1"][self.0.usize(0..2)].to_owned(),
            queues,
            ha1_md5: vec![self.0.u8(..); 16],
            ha1_sha256: vec![self.0.u8(..); 32],
            skills: skills.collect(),
            calls_out: [vec![], vec!["all"], vec!["0"], vec!["+41", "0"]][self.0.usize(0..4)]
                .iter()
                .map(ToString::to_string)
                .collect(),
            leads,
            channels: self.channel_capacity(),
            ..plain
        }
    }

    fn trunk(&mut self) -> Trunk {
        let networks = ["10.0.0.0/8", "192.0.2.7", "2001:db8::/32", "::1"];
        let names = ["192.0.2.1", "2001:db8::7", "sip.example.net", "carrier", "null", "a-1.b_2.x"];
        let mut hosts = self.list_of(4, |random| TrunkHost {
            host: names[random.0.usize(0..names.len())].to_owned(),
            ..random.scalar_fields()
        });
        hosts.sort_by(|left, right| left.host.cmp(&right.host));
        hosts.dedup_by(|left, right| left.host == right.host);
        let mut trunk = Trunk {
            name: self.name(),
            addresses: self
                .list_of(3, |random| networks[random.0.usize(0..networks.len())].to_owned()),
            hosts,
            codecs: [vec![], vec!["pcma"], vec!["pcma", "pcmu"]][self.0.usize(0..3)]
                .iter()
                .map(ToString::to_string)
                .collect(),
            ..self.scalar_fields()
        };
        let header = |name: &str, value: &str| api_types::v1::CallVariable {
            name: name.into(),
            value: value.into(),
        };
        trunk.accept_headers = vec![header("User-to-User", "null"), header("X-Account", "007")];
        trunk.addresses.extend((!trunk.agent_domain.is_empty()).then(|| "192.0.2.8".to_owned()));
        trunk.account_header.clear();

        if trunk.hosts.is_empty() {
            trunk.addresses.push("192.0.2.9".to_owned());
            (trunk.from_user, trunk.transfer) = (0, 0);
            (trunk.preferred_identity, trunk.user_phone) = (false, false);
            (trunk.priority, trunk.weight, trunk.options_seconds, trunk.diversion) =
                (0, 0, 0, false);
            trunk.numbers = 0;
            trunk.domain.clear();
            return trunk;
        }
        trunk.prefixes = ["+49", "0", "*8", "007"]
            .into_iter()
            .filter(|_| self.0.bool())
            .map(str::to_owned)
            .collect();
        trunk.login = self.0.bool().then(|| TrunkLogin {
            user: ["49 30", "null", "a@b"][self.0.usize(0..3)].to_owned(),
            realm: ["sip.example.net", "a: b", "'"][self.0.usize(0..3)].to_owned(),
            ha1_md5: vec![self.0.u8(..); 16],
            ha1_sha256: vec![self.0.u8(..); 32],
        });
        trunk.registration = self.0.bool().then(|| TrunkRegistration {
            aor: "sip:+4930@example.net".to_owned(),
            ..self.scalar_fields()
        });

        trunk.send_headers.clone_from(&trunk.accept_headers);
        trunk
            .registration
            .take_if(|_| trunk.profile == api_types::v1::CarrierProfile::Twilio as i32);
        match trunk.login {
            Some(_) => trunk.account_header = "X-User".to_owned(),
            None => (trunk.profile, trunk.from_user) = (0, 0),
        }
        trunk
    }

    fn hours(&mut self, weekly: bool) -> Hours {
        let weekdays: Vec<u32> = (1..=7).filter(|_| weekly && self.0.bool()).collect();
        let (from_minute, to_minute) = (self.0.u32(0..1_440), self.0.u32(0..=1_440));
        let to_minute = if from_minute == to_minute { 1_440 } else { to_minute };
        let weekdays = if weekly && weekdays.is_empty() { vec![6, 7] } else { weekdays };
        Hours { weekdays, from_minute, to_minute }
    }

    fn dates(&mut self, max_count: usize) -> Vec<DateHours> {
        let mut dates = self.list_of(max_count, |random| {
            let hours = random.list_of(2, |random| random.hours(false));
            let feast = random.0.i32(0..6);
            if feast > 0 && feast < 3 {
                return DateHours {
                    feast,
                    feast_days: random.0.i32(-80..=80),
                    hours,
                    ..DateHours::default()
                };
            }
            if random.0.u8(0..6) == 0 {
                let (weekday, occurrence) = (random.0.u32(1..=7), random.0.u32(1..=5));
                return DateHours {
                    month: random.0.u32(1..=12),
                    weekday,
                    occurrence,
                    hours,
                    ..DateHours::default()
                };
            }
            let several = random.0.u8(0..4) == 0;
            DateHours {
                year: if random.0.bool() { random.0.u32(limits::YEAR) } else { 0 },
                month: random.0.u32(1..=12),
                day: random.0.u32(1..=28),
                // For a date range, use 29 as the end day. The start day is at most 28, so the
                // range can never begin and end on the same date.
                to_month: if several { random.0.u32(1..=12) } else { 0 },
                to_day: if several { 29 } else { 0 },
                hours,
                ..DateHours::default()
            }
        });
        dates.retain(|date| date.to_month != 2);
        dates.sort_by_key(|date| {
            let (from, to) = ((date.month, date.day), (date.to_month, date.to_day));
            (
                date.to_month > 0,
                date.year == 0,
                date.year,
                from,
                to,
                date.feast,
                date.feast_days,
                date.weekday,
                date.occurrence,
            )
        });
        dates.dedup_by_key(|date| DateHours { hours: Vec::new(), ..date.clone() });
        dates
    }

    fn schedule(&mut self) -> Schedule {
        let seasons = (1..=12).step_by(3).filter(|_| self.0.bool()).collect::<Vec<u32>>();
        Schedule {
            name: self.name(),
            zone: ["UTC", "Europe/Berlin", "America/Argentina/Buenos_Aires", ""]
                [self.0.usize(0..4)]
            .to_owned(),
            hours: self.list_of(4, |random| random.hours(true)),
            dates: self.dates(5),
            seasons: seasons
                .into_iter()
                .map(|from_month| Season {
                    from_month,
                    from_day: self.0.u32(1..=28),
                    to_month: from_month + 1,
                    to_day: self.0.u32(1..=28),
                    hours: self.list_of(2, |random| random.hours(true)),
                })
                .collect(),
            ..self.scalar_fields()
        }
    }

    fn forwarding(&mut self) -> Forwarding {
        let mut rules: Vec<ForwardRule> = Vec::new();
        for when in ForwardWhen::WORDS.iter().rev().filter(|_| self.0.bool()).collect::<Vec<_>>() {
            let mut targets = self.list_of(3, |random| ForwardTarget {
                target: Some(random.target()),
                seconds: random.maybe(&limits::RING_SECONDS),
            });
            targets.push(ForwardTarget { target: Some(self.target()), seconds: 0 });
            let no_answer = when.value == i32::from(ForwardWhen::NoAnswer);
            let after_seconds = if no_answer { self.maybe(&limits::RING_SECONDS) } else { 0 };
            rules.push(ForwardRule {
                when: when.value,
                after_seconds,
                targets,
                group: self.0.bool(),
            });
        }
        if rules.is_empty() {
            let targets = vec![ForwardTarget { target: Some(self.target()), seconds: 0 }];
            rules.push(ForwardRule {
                when: ForwardWhen::Always.into(),
                targets,
                ..ForwardRule::default()
            });
        }
        Forwarding { name: self.name(), agent: self.name(), rules, ..self.scalar_fields() }
    }

    fn provider(&mut self) -> Provider {
        Provider {
            issuer: ["https://login.example.com/", "http://localhost:9/a"][self.0.usize(0..2)]
                .to_owned(),
            discovery_url: ["", "https://login.example.com/a?appid=7"][self.0.usize(0..2)]
                .to_owned(),
            client: ["null", "a b", "7"][self.0.usize(0..3)].to_owned(),
            title: ["", "Große Firma", "no"][self.0.usize(0..3)].to_owned(),
            ..self.scalar_fields()
        }
    }

    fn centre(&mut self) -> Centre {
        let codes = self.star_codes();
        Centre {
            name: self.name(),
            zone: ["", "Asia/Kathmandu"][self.0.usize(0..2)].to_owned(),
            country: ["", "DE"][self.0.usize(0..2)].to_owned(),
            number: self.number(),
            transfer_failed: self.0.bool().then(|| self.target()),
            recording: self.0.bool().then(|| api_types::v1::RecordingDefaults {
                inbound: "always".to_owned(),
                ..self.scalar_fields()
            }),
            results: codes
                .iter()
                .filter(|code| code.act() == StarCodeAction::Result)
                .map(|code| code.reason.clone())
                .collect(),
            log_in: self.0.bool().then(|| self.provider()),
            codes,
            interrupted_by: self.interruption_rules(),
            calls_out_deny: ["premium", "+53", "007"].map(str::to_owned)[..self.0.usize(0..4)]
                .to_vec(),
            ..self.scalar_fields()
        }
    }

    fn evaluation_form(&mut self) -> EvaluationForm {
        let options = vec![
            EvaluationOption { name: self.name(), points: 3, ..self.scalar_fields() },
            EvaluationOption { name: "wrong".into(), points: 0, ..self.scalar_fields() },
        ];
        let questions =
            vec![EvaluationQuestion { name: self.name(), options, ..self.scalar_fields() }];
        let section = EvaluationSection { name: self.name(), questions, ..self.scalar_fields() };
        EvaluationForm { name: self.name(), sections: vec![section], ..self.scalar_fields() }
    }

    fn sampling_rule(&mut self) -> SamplingRule {
        let mut rule = SamplingRule {
            name: self.name(),
            form: self.name(),
            evaluators: vec![self.name()],
            ..self.scalar_fields()
        };
        rule.min_talk_seconds = rule.min_talk_seconds.min(rule.max_talk_seconds);
        match rule.percent {
            0 => SamplingRule { calls_per_agent: 2, ..rule },
            _ => SamplingRule { calls_per_agent: 0, period: 0, ..rule },
        }
    }

    fn sms_provider(&mut self) -> api_types::v1::SmsProvider {
        use api_types::v1::{
            SmppSettings, SmsCallbackSettings, SmsHttpField, SmsHttpSettings, SmsProvider,
        };
        let (host, system_id) = ("smsc.example.net".to_owned(), self.name());
        let smpp = SmppSettings { host, system_id, secret: self.name(), ..self.scalar_fields() };
        let smpp = SmppSettings { separate_binds: smpp.receiver_port != 0, ..smpp };
        let secret = SmsHttpField { name: "Key".into(), value: String::new(), secret: self.name() };
        let text = SmsHttpField { name: "Text".into(), value: "{text}".into(), secret: "".into() };
        let http = SmsHttpSettings {
            url: "https://sms.example.com/{to_digits}".to_owned(),
            headers: vec![secret.clone()],
            form: vec![secret, text],
            user: self.name(),
            secret: self.name(),
            error_path: "code".to_owned(),
            callback: Some(SmsCallbackSettings { secret: self.name(), ..self.scalar_fields() }),
            ..self.scalar_fields()
        };
        let (smpp, http) = if self.0.bool() { (Some(smpp), None) } else { (None, Some(http)) };
        let sender = ["+4930555000", "null", "007"][self.0.usize(0..3)].to_owned();
        SmsProvider { name: self.name(), sender, smpp, http, ..self.scalar_fields() }
    }

    fn document(&mut self) -> Document {
        let kind = match self.0.u8(0..35) {
            34 => document::Kind::Switch(api_types::v1::Switch {
                name: self.name(),
                activation: None,
            }),
            33 => document::Kind::Table(self.table()),
            30 => document::Kind::UnitItself(api_types::v1::Unit {
                name: self.name(),
                numbers: vec!["+4930555*".to_owned(), "007".to_owned()],
            }),
            31 => document::Kind::Role(api_types::v1::Role {
                name: self.name(),
                base: api_types::v1::UserRole::Supervisor.into(),
                scopes: vec!["quality".to_owned(), "history:read".to_owned()],
            }),
            32 => {
                let Agent { name, queues, skills, .. } = self.agent();
                document::Kind::RoutingProfile(api_types::v1::RoutingProfile {
                    name,
                    queues,
                    skills,
                })
            }
            28 => document::Kind::Site(Box::new(api_types::v1::Site {
                name: self.name(),
                street: "Straße des 17. Juni: #1".to_owned(),
                city: "no".to_owned(),
                country: "DE".to_owned(),
                callback_number: "+4930555000".to_owned(),
                ..self.scalar_fields()
            })),
            29 => {
                let (number, sip) = [("007", ""), ("", "sip:desk@192.0.2.1")][self.0.usize(0..2)];
                let name = format!("to-{}", self.0.u8(..));
                document::Kind::Destination(api_types::v1::Destination {
                    name,
                    number: number.into(),
                    sip: sip.into(),
                })
            }
            25 => document::Kind::Queue(self.text_queue().into()),
            26 => document::Kind::Inbox(self.inbox().into()),
            27 => document::Kind::SavedReply(self.saved_reply()),
            22 => document::Kind::Campaign(self.campaign().into()),
            23 => document::Kind::SmsProvider(self.sms_provider().into()),
            24 => document::Kind::SmsTemplate(api_types::v1::SmsTemplate {
                name: self.name(),
                text: "Grüße, {name}: #1\nReply \"STOP\".".to_owned(),
                purpose: api_types::v1::ContactPurpose::Service.into(),
            }),
            21 => document::Kind::Category(api_types::v1::Category {
                name: self.name(),
                phrases: vec!["cancel".to_owned(), "zu teuer: \"nein\"".to_owned()],
                exclude: self.list_of(1, |_| "null".to_owned()),
                ..self.scalar_fields()
            }),
            19 => document::Kind::EvaluationForm(self.evaluation_form()),
            20 => document::Kind::SamplingRule(self.sampling_rule()),
            14 => document::Kind::Prompt(self.prompt()),
            15 | 16 => document::Kind::Flow(self.flow()),
            17 => document::Kind::Report(self.report()),
            18 => document::Kind::Webhook(api_types::v1::Webhook {
                name: self.name(),
                url: "https://crm.example.com/hooks?source=cordboard".to_owned(),
                secret: self.name(),
                events: vec!["call.ended".to_owned(), "agent.state_changed".to_owned()],
                ..self.scalar_fields()
            }),
            11 => document::Kind::Region(Region {
                name: self.name(),
                numbers: vec!["030*".into(), self.number()],
            }),
            12 => document::Kind::Team(self.team()),
            0 => document::Kind::Number(Number {
                name: self.name(),
                first: self.conditional_routes(),
                queue: self.name(),
                agent: self.name(),
                direct_seconds: self.maybe(&limits::DURATION_SECONDS),
                skills: self.skill_requirements(),
                routes: self.list_of(3, |random| TimedRoute {
                    schedule: random.name(),
                    queue: random.name(),
                }),
                ..self.scalar_fields()
            }),
            1 | 2 => document::Kind::Queue(self.queue().into()),
            3 => document::Kind::Agent(self.agent()),
            4 => document::Kind::Schedule(self.schedule()),
            10 => document::Kind::Calendar(Calendar { name: self.name(), dates: self.dates(9) }),
            5 => document::Kind::Forwarding(self.forwarding()),
            6 => document::Kind::Caller(Caller {
                name: self.name(),
                numbers: vec![self.number(), "1".to_owned()],
                ..self.scalar_fields()
            }),
            13 => document::Kind::Caller(Caller {
                name: self.name(),
                numbers: vec!["withheld".to_owned()],
                refuse: Some(HangUp {
                    prompt: self.maybe_name(),
                    sip_status: self.maybe(&limits::SIP_STATUS),
                }),
                ..Caller::default()
            }),
            7 => document::Kind::Centre(Box::new(self.centre())),
            8 => document::Kind::Trunk(self.trunk().into()),
            _ => document::Kind::Skill(Skill { name: self.name() }),
        };
        let title = ["", "Büro & Söhne", "Анна O'Neil", "null", "- \"x\": #1"][self.0.usize(0..5)]
            .to_owned();
        let document = Document { kind: Some(kind), title, ..Document::default() };
        let can_join = crate::DocumentKind::of(&document).is_some_and(|it| it.0.can_join_unit());
        Document { unit: if can_join { self.maybe_name() } else { String::new() }, ..document }
    }

    fn report(&mut self) -> Report {
        let mut only = self.list_of(3, Self::name);
        only.sort();
        only.dedup();
        let mut report = Report {
            name: self.name(),
            only,
            at: ["", "00:00", "07:05", "23:59"][self.0.usize(0..4)].to_owned(),
            mail_to: vec!["lead@example.com".to_owned()],
            ..self.scalar_fields()
        };
        if matches!(report.of().word(), "number" | "region") {
            report.channel = 0;
        }
        let columns = api_types::report_columns::COLUMNS.iter();
        let columns = columns.filter(|column| column.is_of(report.of())).take(self.0.usize(0..4));
        report.columns = columns.map(|column| column.name.to_owned()).collect();
        if report.list().word() == "categories" {
            let Report { name, mail_to, list, for_queue, for_agent, .. } = report;
            return Report { name, mail_to, list, for_queue, for_agent, ..Report::default() };
        }
        report.list = 0;
        [&mut report.for_queue, &mut report.for_agent, &mut report.for_team]
            .into_iter()
            .for_each(String::clear);
        report
    }

    fn conditional_routes(&mut self) -> Vec<JoinRule> {
        self.list_of(3, |random| {
            let hang_up = HangUp {
                prompt: random.maybe_name(),
                sip_status: random.maybe(&limits::SIP_STATUS),
            };
            let target = action::Kind::Go(random.target());
            let action = if random.0.bool() { target } else { action::Kind::HangUp(hang_up) };
            JoinRule { when: Some(random.condition()), action: Some(Action { kind: Some(action) }) }
        })
    }

    fn team(&mut self) -> Team {
        let Agent { name, queues, skills, calls_out, channels, .. } = self.agent();
        Team { name, queues, skills, calls_out, channels, ..self.scalar_fields() }
    }
}

#[test]
fn printed_documents_round_trip() {
    for seed in 0..3_000 {
        let document = RandomConfigGenerator(Rng::with_seed(seed)).document();
        let yaml = to_yaml(std::slice::from_ref(&document));
        let read = parse(&[file("f", &yaml)]).unwrap_or_else(|errors| {
            let errors: Vec<_> = errors.iter().map(format_error).collect();
            panic!("seed {seed}: {}\n{yaml}", errors.join("\n"))
        });
        let read: Vec<_> = read.into_iter().map(|sourced| sourced.document).collect();
        assert_eq!(read, [Arc::new(document)], "seed {seed}:\n{yaml}");
    }
}

#[test]
fn printed_documents_with_standard_keys_round_trip() {
    let mut renamed = 0;
    for seed in 0..3_000 {
        let former = RandomConfigGenerator(Rng::with_seed(seed)).document();
        let standard = Document { standard_keys: true, ..former.clone() };
        let yaml = to_yaml(std::slice::from_ref(&standard));
        if yaml != to_yaml(&[former]) {
            let read = parse(&[file("f", &yaml)])
                .unwrap_or_else(|errors| panic!("seed {seed}: {errors:?}\n{yaml}"));
            assert_eq!(*read[0].document, standard, "seed {seed}:\n{yaml}");
            renamed += 1;
        }
    }
    assert!(renamed > 100, "only {renamed} documents had a renamed key");
}

#[test]
fn documents_printed_as_json_round_trip() {
    for seed in 0..1_000 {
        let document = RandomConfigGenerator(Rng::with_seed(seed)).document();
        let json = crate::to_json(&document).expect("the document is not a generated one");
        let read = parse(&[file("f", &json)])
            .unwrap_or_else(|errors| panic!("seed {seed}: {errors:?}\n{json}"));
        let expected = Document { standard_keys: read[0].document.standard_keys, ..document };
        assert_eq!(*read[0].document, expected, "seed {seed}:\n{json}");
    }
}

#[test]
fn another_yaml_parser_accepts_printed_documents() {
    for seed in 0..300 {
        let document = RandomConfigGenerator(Rng::with_seed(seed)).document();
        let yaml = to_yaml(std::slice::from_ref(&document));
        let read: Result<Vec<serde::de::IgnoredAny>, _> = serde_saphyr::from_multiple(&yaml);
        assert!(read.is_ok(), "seed {seed}: {:?}\n{yaml}", read.err());
    }
}

#[test]
fn truncated_or_mangled_examples_never_panic() {
    let text: String = reference_docs::configuration_guide_blocks()
        .into_iter()
        .map(|(_, block)| format!("---\n{block}"))
        .collect();
    let mut random = Rng::with_seed(7);
    for cut in (0..text.len()).step_by(61) {
        let _ = check(&[], &[file("f", &text[..text.floor_char_boundary(cut)])]);
    }
    let lines: Vec<&str> = text.lines().collect();
    for _ in 0..300 {
        let mut mangled = lines.clone();
        for _ in 0..random.usize(1..20) {
            let (at, to) = (random.usize(0..mangled.len()), random.usize(0..mangled.len()));
            match random.u8(0..4) {
                0 => drop(mangled.remove(at)),
                1 => mangled.swap(at, to),
                2 => mangled[at] = mangled[at].split(':').next().unwrap_or_default(),
                _ => mangled.insert(at, lines[to % lines.len()]),
            }
        }
        let mangled = mangled.join("\n");
        match check(&[], &[file("f", &mangled)]) {
            Ok(plan) => drop(to_yaml(&plan.upserts)),
            Err(errors) => assert!(
                errors.iter().all(|error| error.file == "f" && error.line > 0),
                "{errors:?}"
            ),
        }
    }
}

#[test]
fn invalid_stored_documents_are_still_printed() {
    let invalid = [
        document::Kind::Queue(Box::new(Queue {
            window: 99,
            tiers: vec![Tier { tier: 0, after_seconds: u32::MAX }],
            closed: Some(Action { kind: None }),
            join: vec![JoinRule { when: None, action: None }],
            keys: vec![KeyAction { key: "\u{0}".to_owned(), action: None }],
            ..Queue::default()
        })),
        document::Kind::Schedule(Schedule {
            hours: vec![Hours {
                weekdays: vec![0, 9, u32::MAX],
                from_minute: u32::MAX,
                to_minute: 0,
            }],
            zone: "Nowhere/None".to_owned(),
            ..Schedule::default()
        }),
        document::Kind::Forwarding(Forwarding {
            rules: vec![ForwardRule {
                targets: vec![ForwardTarget::default()],
                ..ForwardRule::default()
            }],
            ..Forwarding::default()
        }),
    ];
    let documents: Vec<_> = invalid
        .into_iter()
        .map(|kind| Document { kind: Some(kind), ..Document::default() })
        .collect();
    let yaml = to_yaml(&documents);
    assert!(check(&[], &[file("f", &yaml)]).is_err(), "{yaml}");
    assert_eq!(time_zones(&documents), [], "an unknown time zone is omitted");
    assert!(
        check(&documents, &[file("f", "kind: Skill\nname: k\n")]).is_ok(),
        "invalid stored documents do not block an unrelated change"
    );
}
