//! The format of the test files of `cordctl flow check`, which docs/guides/ivr/flow-tests.md describes.

use std::collections::BTreeMap;

use config::{DocumentStore, TenantCalendar};
use proto::v1::{CallVariable, SkillLevel, SwitchActivation, document::Kind};
use serde::Deserialize;
use simulator::what_if_analysis::{
    Document, FlowTest, IvrTestCall, MessageFacts, QueueStaffing, TestInput, TestStart,
    add_test_number,
};

use crate::local_time_parsing::now_ms;

/// The time of a test that gives none, so that it has the same result on every day.
const USUAL_TIME: &str = "2030-03-06 11:00";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TestFile {
    pub(super) tests: Vec<WrittenTest>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WrittenTest {
    pub(super) name: String,
    pub(super) tenant: Option<String>,
    number: Option<String>,
    flow: Option<String>,
    inbox: Option<String>,
    message: Option<Message>,
    at: Option<String>,
    caller: Option<String>,
    forwarded_from: Option<String>,
    #[serde(default)]
    switches: Vec<String>,
    #[serde(default)]
    closed: Vec<String>,
    #[serde(default)]
    staffing: BTreeMap<String, Staffing>,
    #[serde(default)]
    inputs: Vec<Input>,
    pub(super) expect: Expectation,
}

#[derive(Deserialize, Default, Clone)]
#[serde(default, deny_unknown_fields)]
struct Message {
    from: String,
    to: String,
    subject: String,
    text: String,
    verified: bool,
    form: BTreeMap<String, String>,
}

#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct Staffing {
    ready: u32,
    talking: u32,
    not_ready: u32,
    waiting: u32,
    skills: Option<BTreeMap<String, u32>>,
}

#[derive(Deserialize, Clone)]
#[serde(rename_all = "kebab-case")]
enum Input {
    Dtmf(String),
    #[serde(alias = "reply")]
    Say(String),
    Silence,
    Lookup(BTreeMap<String, String>),
    Bot(String),
    NoAnswer,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Expectation {
    pub(super) destination: String,
    pub(super) prompts: Option<Vec<String>>,
    #[serde(default)]
    pub(super) variables: BTreeMap<String, String>,
    /// Whether a step may fail.
    #[serde(default)]
    pub(super) failed_steps: bool,
}

impl WrittenTest {
    /// Returns the test for the simulator, and adapts the tenant's `documents` to it.
    pub(super) fn prepare(
        &self,
        store: &DocumentStore,
        tenant: &str,
        documents: &mut Vec<Document>,
    ) -> Result<FlowTest, String> {
        let exists = |kind: &str, name: &str| {
            store.find(kind, tenant, name).is_some_and(|it| it.tenant == tenant)
        };
        let require = |kind: &str, name: &str| {
            exists(kind, name)
                .then_some(())
                .ok_or_else(|| format!("there is no {kind} named {name:?}"))
        };
        self.switches.iter().try_for_each(|name| require("Switch", name))?;
        self.staffing.keys().try_for_each(|name| require("Queue", name))?;
        self.staffing
            .values()
            .flat_map(|it| &it.skills)
            .flatten()
            .try_for_each(|(name, _)| require("Skill", name))?;
        self.closed
            .iter()
            .try_for_each(|name| require("Queue", name).or_else(|_| require("Schedule", name)))?;
        for document in documents.iter_mut() {
            if let Kind::Switch(switch) = document {
                switch.activation =
                    self.switches.contains(&switch.name).then(SwitchActivation::default);
            }
        }

        let (number, start) = match (&self.number, &self.flow, &self.inbox, &self.message) {
            (Some(number), None, None, None) => {
                let written = api_types::strip_formatting(number);
                let e164 = config::e164_number(store, tenant, number)
                    .filter(|_| !exists("Number", &written));
                let number = e164.filter(|it| exists("Number", it)).unwrap_or(written);
                require("Number", &number).map(|()| (number, TestStart::Call))?
            }
            (None, Some(flow), None, None) => require("Flow", flow).map(|()| {
                (add_test_number(documents, flow, "").unwrap_or_default(), TestStart::Call)
            })?,
            (None, None, Some(inbox), message) => {
                require("Inbox", inbox)?;
                (
                    String::new(),
                    TestStart::Message(inbox.clone(), message.clone().unwrap_or_default().into()),
                )
            }
            _ => {
                return Err(
                    "give one of `number`, `flow` and `inbox`; only `inbox` has a `message`"
                        .to_owned(),
                );
            }
        };

        let calendar = TenantCalendar::new(config::tenant_zone(store, tenant), now_ms());
        let caller = self.caller.as_deref().unwrap_or("anonymous");
        let forwarded_from = self.forwarded_from.clone().unwrap_or_default();
        let closed =
            |kind: &str| self.closed.iter().filter(|it| exists(kind, it)).cloned().collect();
        let call = IvrTestCall {
            number,
            caller: caller.to_owned(),
            caller_normal: config::e164_number(store, tenant, caller).unwrap_or_default(),
            forwarded_from: config::e164_number(store, tenant, &forwarded_from)
                .unwrap_or(forwarded_from),
            at: calendar
                .parse_future_time(self.at.as_deref().unwrap_or(USUAL_TIME))
                .map_err(|why| format!("at: {why}"))?,
            closed_schedules: closed("Schedule"),
            closed_queues: closed("Queue"),
            matches: Vec::new(),
        };
        let staffing = self.staffing.iter().map(|(queue, it)| (queue.clone(), it.into())).collect();
        Ok(FlowTest {
            call,
            start,
            staffing,
            inputs: self.inputs.iter().cloned().map(Into::into).collect(),
        })
    }
}

impl From<Message> for MessageFacts {
    fn from(Message { from, to, subject, text, verified, form }: Message) -> Self {
        Self {
            from: from.to_lowercase(),
            to: to.to_lowercase(),
            subject,
            text,
            verified,
            form: form.into_iter().collect(),
        }
    }
}

impl From<&Staffing> for QueueStaffing {
    fn from(&Staffing { ready, talking, not_ready, waiting, ref skills }: &Staffing) -> Self {
        let level =
            |(skill, level): (&String, &u32)| SkillLevel { skill: skill.clone(), level: *level };
        Self {
            ready,
            talking,
            not_ready,
            waiting,
            skills: skills.as_ref().map(|it| it.iter().map(level).collect()),
        }
    }
}

impl From<Input> for TestInput {
    fn from(input: Input) -> Self {
        match input {
            Input::Dtmf(keys) => Self::Keys(keys),
            Input::Silence => Self::Keys(String::new()),
            Input::Say(words) => Self::Words(words),
            Input::Lookup(values) => Self::Lookup(
                values.into_iter().map(|(name, value)| CallVariable { name, value }).collect(),
            ),
            Input::Bot(intent) => Self::Bot(intent),
            Input::NoAnswer => Self::NoAnswer,
        }
    }
}
