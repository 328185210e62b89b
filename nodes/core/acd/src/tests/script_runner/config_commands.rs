//! The golden script lines that edit documents. `configure` applies the edits.
//!
//! - `queue NAME key=value..`, extended by `step`, `join`, `leave`, `closed`, `key` and `say QUEUE
//!   ..`
//! - `number N QUEUE ..` and `agent NAME QUEUE[:TIER[:WEIGHT]].. ..`
//! - `skill NAME..`, `schedule NAME HOURS..`, `zone NAME ..` and `caller NAME NUMBER.. ..`
//! - `forward AGENT WHEN TARGET[@TIME].. ..`, `centre ..` and `remove NAME`
//! - `field QUEUE NAME [CHOICE..] ..`, which adds a script field
//! - `document calendar berlin dates=month:12,day:24`, which builds any document from its protobuf
//!   fields
//! - `then FLOW field=value..`, which adds a step to a flow in the same way

use std::collections::BTreeMap;

use core_types::v1::{ChannelCapacity, Inbox, InboxRoute, Mailbox, ScriptField};
use core_types::{Fields, Form, Value};

use super::{GoldenScriptRunner, milliseconds};
use crate::*;

type ScriptLineSettings<'a> = BTreeMap<&'a str, &'a str>;

impl GoldenScriptRunner {
    /// Executes a script line that edits the tenant's configuration. Returns false for any other
    /// line.
    pub(super) fn edit(&mut self, words: &[&str], settings: &ScriptLineSettings<'_>) -> bool {
        match words {
            ["queue", name] => self.put(name, Document::Queue(Box::new(queue(name, settings)))),
            ["step", name] => {
                let after_seconds = seconds_setting(settings, "after");
                let step = OverflowStep {
                    after_seconds,
                    when: Some(condition(settings)),
                    action: action(settings),
                };
                self.edit_queue(name, |queue| queue.overflow.push(step));
            }
            ["join", name] => {
                let rule = JoinRule { when: Some(condition(settings)), action: action(settings) };
                self.edit_queue(name, |queue| queue.join.push(rule));
            }
            ["leave", name] if settings.contains_key("do") => {
                self.edit_queue(name, |queue| {
                    (queue.leave, queue.leave_action) =
                        (Some(condition(settings)), action(settings));
                });
            }
            ["closed", name] => self.edit_queue(name, |queue| queue.closed = action(settings)),
            ["key", name, key] => {
                let key = KeyAction { key: (*key).to_owned(), action: action(settings) };
                self.edit_queue(name, |queue| queue.keys.push(key));
            }
            ["say", name, kind] => {
                let parsed = Announcement {
                    kind: match *kind {
                        "prompt" => AnnouncementKind::Prompt,
                        "position" => AnnouncementKind::Position,
                        "estimate" => AnnouncementKind::Estimate,
                        other => panic!("unknown announcement kind: {other}"),
                    }
                    .into(),
                    prompt: text_setting(settings, "prompt"),
                    after_seconds: seconds_setting(settings, "after"),
                    every_seconds: seconds_setting(settings, "every"),
                };
                self.edit_queue(name, |queue| queue.announcements.push(parsed));
            }
            ["field", queue, name, choices @ ..] => {
                let choices = choices.iter().map(|choice| (*choice).to_owned()).collect();
                let mut field =
                    ScriptField { name: (*name).to_owned(), choices, ..Default::default() };
                set_scalars(&mut field, settings);
                self.edit_queue(queue, |queue| queue.script_fields.push(field));
            }
            ["number", name, queue] => {
                self.put(name, Document::Number(number(name, queue, settings)))
            }
            ["inbox", name, queue] => {
                let inbox = Inbox {
                    name: (*name).to_owned(),
                    route: Some(InboxRoute {
                        queue: (*queue).to_owned(),
                        flow: text_setting(settings, "flow"),
                    }),
                    priority: integer_setting(settings, "priority"),
                    skills: parse_skills(settings.get("skills").copied().unwrap_or_default()),
                    ..Inbox::default()
                };
                self.put(name, Document::Inbox(Box::new(inbox)));
            }
            ["agent", name, queues @ ..] => {
                self.put(name, Document::Agent(agent(name, queues, settings)))
            }
            ["skill", names @ ..] => {
                for name in names {
                    self.put(name, Document::Skill(Skill { name: (*name).to_owned() }));
                }
            }
            ["schedule", name, hours @ ..] => {
                self.put(name, Document::Schedule(schedule(name, hours, settings)))
            }
            ["zone", name] => {
                let zone = Zone {
                    name: (*name).to_owned(),
                    tzdb: "test".to_owned(),
                    first_offset_seconds: settings.get("offset").map_or(0, |offset| {
                        offset.parse().expect("the duration is a number of seconds")
                    }),
                    changes: Vec::new(),
                };
                self.put(name, Document::Zone(zone));
            }
            ["caller", name, numbers @ ..] => {
                let mut caller = Caller {
                    name: (*name).to_owned(),
                    numbers: numbers.iter().map(|number| (*number).to_owned()).collect(),
                    ..Caller::default()
                };
                set_scalars(&mut caller, settings);
                self.put(name, Document::Caller(caller));
            }
            ["forward", agent, when, targets @ ..] => self.forward(agent, when, targets, settings),
            ["centre"] => self.put("centre", Document::Centre(Box::new(centre(settings)))),
            ["document", kind, name] => self.put(name, super::build_document(kind, name, settings)),
            ["then", name] => match self.documents.get_mut(*name) {
                Some(Document::Flow(flow)) => {
                    flow.steps.push(super::script_syntax::build_step(settings))
                }
                other => panic!("{name} is not a flow: {other:?}"),
            },
            ["remove", name] => {
                self.documents.remove(*name).expect("the document to remove exists");
            }
            _ => return false,
        }
        true
    }

    fn put(&mut self, name: &str, document: Document) {
        self.documents.insert(name.to_owned(), document);
    }

    fn edit_queue(&mut self, name: &str, edit: impl FnOnce(&mut Queue)) {
        match self.documents.get_mut(name) {
            Some(Document::Queue(queue)) => edit(queue),
            other => panic!("{name} is not a queue: {other:?}"),
        }
    }

    fn forward(
        &mut self,
        agent: &str,
        when: &str,
        targets: &[&str],
        settings: &ScriptLineSettings<'_>,
    ) {
        let name = format!("forwarding of {agent}");
        let rule = ForwardRule {
            when: match when {
                "always" => ForwardWhen::Always,
                "busy" => ForwardWhen::Busy,
                "no-answer" => ForwardWhen::NoAnswer,
                "unreachable" => ForwardWhen::Unreachable,
                other => panic!("no such rule: {other}"),
            }
            .into(),
            after_seconds: seconds_setting(settings, "after"),
            targets: targets
                .iter()
                .map(|word| match word.split_once('@') {
                    Some((to, time)) if !to.starts_with("sip:") => {
                        (to, (milliseconds(time) / 1000) as u32)
                    }
                    Some(_) | None => (*word, 0),
                })
                .map(|(to, seconds)| ForwardTarget { target: Some(target(to).into()), seconds })
                .collect(),
            group: settings.contains_key("group"),
        };
        let entry = self.documents.entry(name.clone()).or_insert_with(|| {
            Document::Forwarding(Forwarding {
                name,
                agent: agent.to_owned(),
                ..Forwarding::default()
            })
        });
        if let Document::Forwarding(forwarding) = entry {
            forwarding.rules.push(rule);
        }
    }
}

/// Parses a target such as `agent:a1`, `queue:q`, `number:5` or `sip:x@host`.
pub(super) fn target(word: &str) -> Target {
    match word.split_once(':') {
        Some(("agent", name)) => Target::Agent(name.to_owned()),
        Some(("queue", name)) => Target::Queue(name.to_owned()),
        Some(("number", name)) => Target::Number(name.to_owned()),
        Some(("sip", _)) => Target::Sip(word.to_owned()),
        Some(("flow", name)) => Target::Flow(name.to_owned()),
        Some(("message", mailbox)) => match target(mailbox) {
            Target::Agent(agent) => Target::Message(Mailbox { agent, ..Mailbox::default() }),
            Target::Queue(queue) => Target::Message(Mailbox { queue, ..Mailbox::default() }),
            other => panic!("{other:?} cannot have a voicemail box"),
        },
        Some(_) | None => panic!("no such target: {word}"),
    }
}

/// Sets scalar fields from their short names: `wrap-up=5s` sets `wrap_up_seconds`, and `reorder=`
/// sets a flag.
fn set_scalars(message: &mut dyn Fields, settings: &ScriptLineSettings<'_>) {
    for (at, field) in message.fields().iter().enumerate() {
        let short = field.name.replace("_seconds", "").replace("_permille", "").replace('_', "-");
        let Some(parsed) = settings.get(short.as_str()) else { continue };
        match &field.form {
            Form::Number(_) if field.name.contains("seconds") => {
                message.set(at, Value::Number(milliseconds(parsed) / 1000));
            }
            Form::Number(_) => {
                message.set(at, Value::Number(parsed.parse().expect("the setting is a number")))
            }
            Form::Bool => message.set(at, Value::Bool(true)),
            Form::Enum(words) => {
                let word = words.iter().find(|word| word.word == *parsed);
                message.set(
                    at,
                    Value::Enum(
                        word.unwrap_or_else(|| panic!("{parsed} is not a valid value for {short}"))
                            .value,
                    ),
                );
            }
            Form::Text(_) => message.set(at, Value::Text(parsed)),
            Form::List { .. } | Form::Custom => {}
        }
    }
}

fn integer_setting(settings: &ScriptLineSettings<'_>, name: &str) -> u32 {
    settings.get(name).map_or(0, |value| value.parse().expect("the setting is a number"))
}

fn seconds_setting(settings: &ScriptLineSettings<'_>, name: &str) -> u32 {
    settings.get(name).map_or(0, |value| (milliseconds(value) / 1000) as u32)
}

fn text_setting(settings: &ScriptLineSettings<'_>, name: &str) -> String {
    settings.get(name).copied().unwrap_or_default().to_owned()
}

fn parse_skills(word: &str) -> Vec<RequiredSkill> {
    word.split(',').filter(|requirement| !requirement.is_empty()).map(parse_skill).collect()
}

fn parse_skill(word: &str) -> RequiredSkill {
    let (skill, level) = word.split_once(':').unwrap_or((word, "1"));
    RequiredSkill {
        skill: skill.to_owned(),
        level: level.parse().expect("the skill level is a number"),
    }
}

fn condition(settings: &ScriptLineSettings<'_>) -> Condition {
    let staff = |words: &&str| {
        let has = |state: &str| words.split(',').any(|word| word == state);
        AgentStateSet {
            ready: has("ready"),
            not_ready: has("not-ready"),
            wrap_up: has("wrap-up"),
            ringing: has("ringing"),
            talking: has("talking"),
            unreachable: has("unreachable"),
        }
    };
    Condition {
        waiting_over: integer_setting(settings, "waiting-over"),
        some_wait: settings.contains_key("some-wait"),
        estimate_over_seconds: seconds_setting(settings, "estimate-over"),
        waiting_per_agent_over_percent: integer_setting(settings, "waiting-per-agent-over"),
        nobody: settings.get("nobody").map(staff),
        closed: text_setting(settings, "when-closed"),
        open: text_setting(settings, "when-open"),
        region: text_setting(settings, "region"),
        switch: text_setting(settings, "switch"),
        expr: text_setting(settings, "expr"),
        forwarded_from: settings
            .get("forwarded-from")
            .map_or_else(Vec::new, |numbers| numbers.split(',').map(str::to_owned).collect()),
        ..Condition::default()
    }
}

/// Parses an action such as `do=open-tier:2`, `do=relax:english:20`, `do=forward:number:123` or
/// `do=hang-up:sorry`.
fn action(settings: &ScriptLineSettings<'_>) -> Option<core_types::v1::Action> {
    let word = settings.get("do").expect("the line has a `do` setting");
    let (kind, rest) = word.split_once(':').unwrap_or((word, ""));
    let number = || rest.parse().expect("the action's argument is a number");
    let kind = match kind {
        "open-tier" => Action::OpenTier(number()),
        "relax" => Action::Relax(parse_skill(rest)),
        "add-queue" => Action::AddQueue(rest.to_owned()),
        "move-to" => Action::MoveTo(rest.to_owned()),
        "priority" => Action::Priority(number()),
        "boost" => Action::BoostSeconds((milliseconds(rest) / 1000) as u32),
        "offer-callback" => Action::OfferCallback(true),
        "take-callback" => Action::TakeCallback(true),
        "forward" => Action::Forward(target(rest).into()),
        "message" => Action::Forward(target(word).into()),
        "hang-up" => Action::HangUp(HangUp {
            prompt: rest.to_owned(),
            sip_status: integer_setting(settings, "status"),
        }),
        "announce" => Action::Announce(rest.to_owned()),
        other => panic!("no such action: {other}"),
    };
    Some(kind.into())
}

fn queue(name: &str, settings: &ScriptLineSettings<'_>) -> Queue {
    let pairs = |name: &str| -> Vec<(String, String)> {
        let words = settings.get(name).copied().unwrap_or_default();
        let pair = |word: &str| {
            word.split_once('@').map(|(one, other)| (one.to_owned(), other.to_owned()))
        };
        words.split(',').filter_map(pair).collect()
    };
    let in_seconds = |word: &str| (milliseconds(word) / 1000) as u32;
    let (window, window_minutes) = match settings.get("window") {
        None | Some(&"shift") => (Window::Shift, 0),
        Some(&"day") => (Window::Day, 0),
        Some(time) => (Window::Minutes, (milliseconds(time) / 60_000) as u32),
    };
    let mut queue = Queue {
        name: name.to_owned(),
        window: window.into(),
        window_minutes,
        tiers: pairs("tiers")
            .into_iter()
            .map(|(tier, after)| Tier {
                tier: tier.parse().expect("the tier is a number"),
                after_seconds: in_seconds(&after),
            })
            .collect(),
        skills: parse_skills(settings.get("skills").copied().unwrap_or_default()),
        ring_one_tier: settings.contains_key("one-tier"),
        steps: pairs("steps")
            .into_iter()
            .map(|(agents, time)| ProgressiveStep {
                agents: agents.parse().expect("the agent count is a number"),
                seconds: in_seconds(&time),
            })
            .collect(),
        progressive: i32::from(settings.get("mode") == Some(&"replace")) + 1,
        chooser: settings.get("chooser").map(|endpoint| ExternalRouterSettings {
            endpoint: (*endpoint).to_owned(),
            deadline_ms: integer_setting(settings, "deadline-ms"),
        }),
        sticky: settings.get("sticky").map(|wait| Sticky {
            on: true,
            window_seconds: seconds_setting(settings, "sticky-window"),
            wait_seconds: in_seconds(wait),
        }),
        callback: settings.contains_key("callback").then(|| Callback {
            on: true,
            attempts_max: integer_setting(settings, "attempts"),
            retry_seconds: seconds_setting(settings, "retry"),
            expiry_seconds: seconds_setting(settings, "expiry"),
            ring_seconds: seconds_setting(settings, "callback-ring"),
        }),
        ..Queue::default()
    };
    set_scalars(&mut queue, settings);
    queue
}

fn number(name: &str, queue: &str, settings: &ScriptLineSettings<'_>) -> Number {
    let routes = settings.get("routes").copied().unwrap_or_default();
    let routes =
        routes.split(',').filter_map(|route| route.split_once('>')).map(|(schedule, queue)| {
            TimedRoute { schedule: schedule.to_owned(), queue: queue.to_owned() }
        });
    let mut number = Number {
        name: name.to_owned(),
        queue: queue.to_owned(),
        agent: text_setting(settings, "agent"),
        direct_seconds: seconds_setting(settings, "for"),
        skills: parse_skills(settings.get("skills").copied().unwrap_or_default()),
        routes: routes.collect(),
        ..Number::default()
    };
    set_scalars(&mut number, settings);
    number
}

fn agent(name: &str, queues: &[&str], settings: &ScriptLineSettings<'_>) -> Agent {
    let member = |word: &&str| {
        let mut parts = word.split(':');
        let queue = parts.next().expect("the membership names a queue").to_owned();
        let mut next = || {
            parts.next().map_or(0, |part| part.parse().expect("the tier and weight are numbers"))
        };
        Membership { queue, tier: next(), weight: next() }
    };
    let skills = settings.get("skills").copied().unwrap_or_default();
    let mut agent = Agent {
        name: name.to_owned(),
        contact: match settings.get("contact") {
            Some(&"none") => String::new(),
            Some(contact) => (*contact).to_owned(),
            None => format!("sip:{name}"),
        },
        queues: queues.iter().map(member).collect(),
        start: StartState::Ready.into(),
        skills: parse_skills(skills)
            .into_iter()
            .map(|has| SkillLevel { skill: has.skill, level: has.level })
            .collect(),
        leads: settings
            .get("leads")
            .iter()
            .flat_map(|it| it.split(','))
            .map(str::to_owned)
            .collect(),
        calls_out: text_setting(settings, "calls-out")
            .split(',')
            .filter(|out| !out.is_empty())
            .map(str::to_owned)
            .collect(),
        ..Agent::default()
    };
    let capacity = ChannelCapacity {
        chat: integer_setting(settings, "chats"),
        sms: 0,
        email: integer_setting(settings, "emails"),
    };
    agent.channels = (capacity != ChannelCapacity::default()).then_some(capacity);
    set_scalars(&mut agent, settings);
    agent
}

/// Parses hours such as `mon-fri@9:00-17:00` or `*@..`. `holiday=YYYY-MM-DD` closes a date, and the
/// default zone is UTC.
fn schedule(name: &str, hours: &[&str], settings: &ScriptLineSettings<'_>) -> Schedule {
    let day = |word: &str| {
        ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].iter().position(|day| *day == word)
    };
    let minute = |word: &str| {
        let (hour, minute) = word.split_once(':').expect("the time has the form 9:00");
        hour.parse::<u32>().expect("the hour is a number") * 60
            + minute.parse::<u32>().expect("the minute is a number")
    };
    let span = |word: &&str| {
        let (days, times) = word.split_once('@').expect("the hours have the form days@times");
        let (first, last) = days.split_once('-').unwrap_or((days, days));
        let (from, to) = times.split_once('-').expect("the time range has the form 9:00-17:00");
        let days = if days == "*" {
            0..=6
        } else {
            day(first).expect("the first weekday is valid")
                ..=day(last).expect("the last weekday is valid")
        };
        Hours {
            weekdays: days.map(|day| day as u32 + 1).collect(),
            from_minute: minute(from),
            to_minute: minute(to),
        }
    };
    let holiday = |word: &&str| {
        let mut parts =
            word.split('-').map(|part| part.parse().expect("the date consists of numbers"));
        let mut next = || parts.next().expect("the date has the form 2001-09-10");
        DateHours { year: next(), month: next(), day: next(), ..DateHours::default() }
    };
    Schedule {
        name: name.to_owned(),
        zone: text_setting(settings, "zone"),
        hours: hours.iter().map(span).collect(),
        dates: settings.get("holiday").iter().map(|word| holiday(word)).collect(),
        ..Schedule::default()
    }
}

fn centre(settings: &ScriptLineSettings<'_>) -> Centre {
    let mut centre = Centre {
        name: "centre".to_owned(),
        zone: text_setting(settings, "zone"),
        transfer_failed: settings.get("transfer-failed").map(|word| target(word).into()),
        ..Centre::default()
    };
    set_scalars(&mut centre, settings);
    centre
}
