//! Generates random prompts and IVR flows that always have an exit.

use api_types::v1::{flow_step::Kind as ActionKind, *};

use super::RandomConfigGenerator;
use crate::limits;

impl RandomConfigGenerator {
    pub(super) fn prompt(&mut self) -> Prompt {
        let texts =
            ["Welcome.", "null", "Press # now", "- a: b", "Ждите", "it's \"us\"", "~", "007"];
        let wording = |random: &mut Self, language: &str| match random.0.bool() {
            true => PromptTranslation {
                text: texts[random.0.usize(0..texts.len())].into(),
                language: language.into(),
                ..PromptTranslation::default()
            },
            false => PromptTranslation {
                sound: "0f".repeat(32),
                language: language.into(),
                ..PromptTranslation::default()
            },
        };
        let mut wordings: Vec<_> =
            ["de", "fr-CA", "no"].into_iter().map(|language| wording(self, language)).collect();
        wordings.retain(|_| self.0.bool());
        if wordings.is_empty() {
            wordings.push(wording(self, ""));
        }
        Prompt { name: self.name(), wordings }
    }

    pub(super) fn table(&mut self) -> Table {
        // Some keys and columns are also renamed YAML keys, which must be printed as they are.
        let columns = [("dispositions", ColumnType::Decimal), ("null", ColumnType::Text)];
        let columns =
            columns.map(|(name, of)| TableColumn { name: name.into(), r#type: of.into() });
        let mut row = |key: &str| {
            let cells =
                [["", "-1.50"][self.0.usize(0..2)], ["", "7", "~", " a: #b"][self.0.usize(0..4)]];
            TableRow { key: key.into(), cells: cells.map(Into::into).into() }
        };
        let rows = ["+4930", "007", "Größe: 1", "null", "voicemail"].map(&mut row).into();
        Table { name: self.name(), columns: columns.into(), rows }
    }

    pub(super) fn flow(&mut self) -> Flow {
        let mut steps = self.list_of(6, Self::flow_step);
        for (index, step) in steps.iter_mut().enumerate().filter(|(index, _)| index % 2 == 0) {
            step.label = format!("s{index}");
        }
        let back = action::Kind::Jump("s0".to_owned()).into();
        if let Some(ActionKind::Ask(ask)) = steps.first_mut().and_then(|step| step.kind.as_mut())
            && ask.keep.is_empty()
        {
            ask.keys.push(FlowKey {
                key: "9".to_owned(),
                action: Some(back),
                ..FlowKey::default()
            });
        }
        steps.push(FlowStep {
            kind: Some(ActionKind::Act(self.exit_step_action())),
            ..FlowStep::default()
        });
        let agent_request = self.0.bool().then(|| self.exit_step_action());
        Flow { name: self.name(), steps, agent_request }
    }

    fn exit_step_action(&mut self) -> Action {
        match self.0.u8(0..4) {
            3 => {
                let (at, at_expr) =
                    [("17:30", ""), ("0900", ""), ("", "vars.time")][self.0.usize(0..3)];
                let kind = ComputedTargetKind::Number.into();
                let number = self.0.bool().then(|| ComputedTarget {
                    kind,
                    expr: "caller".into(),
                    allow: vec!["+1*".into()],
                });
                let callback = ScheduledCallback {
                    queue: self.name(),
                    number,
                    at: at.into(),
                    at_expr: at_expr.into(),
                };
                action::Kind::ScheduledCallback(callback).into()
            }
            0 => action::Kind::CallBack(self.name()).into(),
            1 => action::Kind::HangUp(HangUp { prompt: self.maybe_name(), sip_status: 0 }).into(),
            _ => action::Kind::Go(Target { kind: Some(target::Kind::Queue(self.name())) }).into(),
        }
    }

    fn flow_step(&mut self) -> FlowStep {
        let when = self.0.bool().then(|| Condition { queue: self.name(), ..self.condition() });
        let mut step = FlowStep { when, ..FlowStep::default() };
        step.kind = Some(match self.0.u8(0..14) {
            13 => ActionKind::Act(action::Kind::Call(self.name()).into()),
            12 => {
                let expr = "vars['a: b'] == \"# c\"\n  || now.hour > 1".to_owned();
                step.when = Some(Condition { expr, ..Condition::default() });
                ActionKind::Act(action::Kind::ReturnToFlow(true).into())
            }
            11 => {
                let branch = SplitBranch {
                    percent: self.0.u32(1..50),
                    action: Some(self.exit_step_action()),
                };
                ActionKind::Split(Split { branches: vec![branch; 2] })
            }
            10 => {
                let kind = self.0.i32(1..=4);
                let allow = vec![
                    "+4930*".to_owned();
                    usize::from(kind == ComputedTargetKind::Number as i32)
                ];
                step.otherwise = self.0.bool().then(|| action::Kind::CallBack(self.name()).into());
                ActionKind::Act(
                    action::Kind::Computed(ComputedTarget { kind, expr: "'1'".into(), allow })
                        .into(),
                )
            }
            9 => ActionKind::Act(action::Kind::DoNotCall(true).into()),
            8 => ActionKind::Sms(api_types::v1::SmsStep {
                template: self.name(),
                ..self.scalar_fields()
            }),
            0 => {
                step.otherwise = self.0.bool().then(|| self.exit_step_action());
                ActionKind::Say(self.speech())
            }
            1 => ActionKind::WaitSeconds(self.within(&limits::POSITIVE_DURATION_SECONDS)),
            2 => ActionKind::Set(FlowSet {
                priority: self.within(&limits::PRIORITY),
                boost_seconds: self.maybe(&limits::POSITIVE_DURATION_SECONDS),
                skills: self.skill_requirements(),
                language: ["", "no"][self.0.usize(0..2)].to_owned(),
                data: vec![CallVariable { name: "a b".to_owned(), value: "null".to_owned() }],
                computed_data: vec![CallVariable {
                    name: "a".to_owned(),
                    value: "true".to_owned(),
                }],
                ..FlowSet::default()
            }),
            3 => {
                step.ring_seconds = self.maybe(&limits::RING_SECONDS);
                step.key = self.0.bool();
                ActionKind::Act(
                    action::Kind::Go(Target { kind: Some(target::Kind::Number(self.number())) })
                        .into(),
                )
            }
            4 => ActionKind::LookUp(self.http_lookup()),
            5 => ActionKind::Robot(self.bot_step()),
            6 => ActionKind::Act(action::Kind::Recording(self.0.i32(1..=3)).into()),
            _ => ActionKind::Ask(self.ask_step()),
        });
        step
    }

    fn http_lookup(&mut self) -> HttpLookupStep {
        let urls = ["https://crm/{caller}", "http://[::1]:8080/a?b={a b}&c=#d", "http://10.0.0.1"];
        let named = |name: String, path: &str| vec![NamedPath { name, path: path.to_owned() }];
        let method = self.0.i32(0..=3);
        let bodies = ["", "null", r#"{"a": ["{caller}", 1.50]}"#, "{\n  \"it's\": \"# é\"\n}\n"];
        let body = if method > 1 { bodies[self.0.usize(0..bodies.len())] } else { "" };
        let oauth = self.0.bool().then(|| OAuthClient {
            token_url: "https://login.example.com/token?a=b".to_owned(),
            client: "7".to_owned(),
            secret: self.name(),
            ..self.scalar_fields()
        });
        HttpLookupStep {
            url: urls[self.0.usize(0..urls.len())].to_owned(),
            method,
            headers: vec![
                HttpHeader {
                    name: if oauth.is_some() { "Api-Key" } else { "Authorization" }.to_owned(),
                    secret: self.name(),
                    ..HttpHeader::default()
                },
                HttpHeader {
                    name: "X-1".to_owned(),
                    value: "null".to_owned(),
                    ..HttpHeader::default()
                },
            ],
            send: if method > 1 && body.is_empty() {
                named("a b: {".to_owned(), "null")
            } else {
                Vec::new()
            },
            body: body.to_owned(),
            oauth,
            within_ms: self.maybe(&limits::HTTP_LOOKUP_MS),
            keep: named(self.name(), "orders.0.- #"),
            otherwise: self.0.bool().then(|| self.exit_step_action()),
        }
    }

    fn bot_step(&mut self) -> VoiceBotStep {
        let sent = |name: &str, value: String| CallVariable { name: name.to_owned(), value };
        VoiceBotStep {
            url: ["wss://bot.example.net/voice?key=a%20b", "ws://[2001:db8::1]:8080"]
                [self.0.usize(0..2)]
            .to_owned(),
            send: vec![sent("1", self.name()), sent("a b", "null".to_owned())],
            wait_seconds: self.maybe(&limits::BOT_WAIT_SECONDS),
            at_most_seconds: self.maybe(&limits::BOT_SECONDS),
            keep: vec!["order".to_owned()],
            intents: vec![Intent {
                name: "billing".to_owned(),
                action: Some(self.exit_step_action()),
            }],
            otherwise: self.0.bool().then(|| {
                action::Kind::Go(Target { kind: Some(target::Kind::Number(self.number())) }).into()
            }),
        }
    }

    fn ask_step(&mut self) -> Question {
        let question = Question {
            prompt: Some(self.speech()),
            wait_seconds: self.maybe(&limits::ASK_SECONDS),
            tries: self.maybe(&limits::TRIES),
            ..Question::default()
        };
        let is_spoken = self.0.bool();
        match self.0.u8(0..5) {
            4 => self.slot_step(question),
            3 => Question {
                intents: self.intents(),
                out_of_scope: vec!["A pizza: large, please.".to_owned(); usize::from(is_spoken)],
                confirm_threshold: self.maybe(&(1..=50)),
                route_threshold: self.maybe(&(50..=100)),
                route_margin: self.maybe(&limits::CONFIDENCE_SCORE),
                ..question
            },
            0 => Question {
                keep: self.name(),
                digits_min: 2,
                digits_max: self.0.u32(2..9),
                secret: !is_spoken && self.0.bool(),
                speech: is_spoken,
                ..question
            },
            1 => Question {
                marks: self.within(&limits::CSAT_SCALE),
                csat_from_zero: self.0.bool(),
                speech: is_spoken,
                ..question
            },
            _ => Question {
                extensions: self.maybe(&limits::EXTENSION_DIGITS),
                intents: if is_spoken { self.intents() } else { Vec::new() },
                keys: vec![
                    FlowKey {
                        key: "#".to_owned(),
                        again: true,
                        action: None,
                        button: self.texts(),
                    },
                    FlowKey {
                        key: "1".to_owned(),
                        action: Some(self.exit_step_action()),
                        ..FlowKey::default()
                    },
                ],
                ..question
            },
        }
    }

    fn slot_step(&mut self, question: Question) -> Question {
        let mut question = Question {
            keep: self.name(),
            slot_type: self.0.i32(1..=5),
            keypad_prompt: self.maybe_name(),
            ..question
        };
        if question.slot_type() == SlotType::Date {
            question.dates = self.0.i32(0..=2);
            question.require_year = self.0.bool();
            question.earliest = "today-18y".into();
            question.latest = "2040-01-31".into();
        } else if question.slot_type() == SlotType::Time {
            question.day = self.maybe_name();
            question.earliest = "09:00".into();
        } else if question.slot_type() == SlotType::Choice {
            let choice = |value: &str| SlotChoice { value: value.into(), ..SlotChoice::default() };
            let (synonyms, confirm_prompt) = (vec!["007".to_owned()], self.maybe_name());
            let detailed = SlotChoice { synonyms, confirm_prompt, ..choice("null") };
            question.choices = vec![choice("true"), choice("a: b"), detailed];
        }
        question
    }

    fn intents(&mut self) -> Vec<SpeechIntent> {
        let phrases = ["null", "007", "it's \"broken\", #1", "Счёт"].map(str::to_owned);
        // The intent's name is also a renamed YAML key, which must be printed as it is.
        let named = SpeechIntent {
            name: "voicemail".to_owned(),
            phrases: phrases[..self.0.usize(1..=phrases.len())].to_vec(),
            action: Some(self.exit_step_action()),
            confirm_prompt: self.maybe_name(),
            always_confirm: self.0.bool(),
        };
        let action = Some(self.exit_step_action());
        vec![named, SpeechIntent { name: "yes".to_owned(), action, ..SpeechIntent::default() }]
    }

    fn texts(&mut self) -> Vec<PromptTranslation> {
        let text = |language: &&str| PromptTranslation {
            language: (*language).into(),
            text: "{a}: #1".into(),
            sound: String::new(),
        };
        [&[""][..], &["no"], &["no", "pt-BR"]][self.0.usize(0..3)].iter().map(text).collect()
    }

    fn speech(&mut self) -> Speech {
        let value =
            SpeechPart { spoken: self.0.i32(1..=7), value: self.name(), ..SpeechPart::default() };
        let prompt = SpeechPart { prompt: self.name(), ..SpeechPart::default() };
        let text = SpeechPart { text: self.texts(), ..SpeechPart::default() };
        let mut parts = vec![prompt, text, value];
        parts.rotate_left(self.0.usize(0..3));
        parts.truncate(self.0.usize(1..=3));
        Speech { parts }
    }
}
