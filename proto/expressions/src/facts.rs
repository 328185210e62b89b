//! Declares everything that an expression can read. The type check takes the names and types of the
//! fields from the same tables as the evaluation.

use core_types::v1::Table;

use crate::Value;

/// The state of one call and its tenant.
pub trait Facts: Sync {
    /// Returns a built-in field of the call, or `None` if there is no call.
    fn call(&self, field: CallField) -> Option<Value>;
    /// Returns a call variable that is not secret.
    fn variable(&self, name: &str) -> Option<&str>;
    /// Returns a table, whose rows are sorted by key.
    fn table(&self, name: &str) -> Option<&Table>;
    /// Returns the live state of a queue.
    fn queue(&self, name: &str) -> Option<QueueFacts>;
    /// Returns the state of a schedule.
    fn schedule(&self, name: &str) -> Option<ScheduleFacts>;
    /// Returns whether a switch is on.
    fn switch(&self, name: &str) -> Option<bool>;
    /// Returns the time in the tenant's time zone.
    fn now(&self) -> LocalTime;
    /// Returns the first message of a conversation. The state machine never has it.
    fn message(&self) -> Option<&MessageFacts>;
}

/// A value that every call has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallField {
    /// The caller ID, in E.164 form if that is known.
    Caller,
    /// The dialled number.
    Number,
    /// The call's ID.
    CallId,
    /// `voice`, `chat`, `sms` or `email`.
    Channel,
    /// The language of the prompts.
    Language,
    /// The queue in which the call waits, or an empty text.
    Queue,
    /// How long the call has waited there. Unlike the others, this is an integer.
    WaitedSeconds,
}

/// The state of a queue. Its agents count only if they have the skills that the call needs there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueFacts {
    /// Whether the queue is open.
    pub open: bool,
    /// The number of waiting calls.
    pub waiting: i64,
    /// The wait of the call that has waited longest.
    pub longest_wait_seconds: i64,
    /// The agents who can take a call now.
    pub ready: i64,
    /// The agents who are ready, ringing, talking or in wrap-up.
    pub staffed: i64,
    /// The agents who are logged in, also those on a break.
    pub logged_in: i64,
}

/// The state of a schedule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScheduleFacts {
    /// Whether the schedule is open.
    pub open: bool,
    /// Whether today is one of the schedule's holidays or other special dates.
    pub holiday: bool,
}

/// The message with which a customer has begun a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageFacts {
    /// The customer's e-mail address, or else their phone number.
    pub from: String,
    /// The first recipient of an e-mail.
    pub to: String,
    /// The subject of an e-mail.
    pub subject: String,
    /// The text, without quotations.
    pub text: String,
    /// Whether the transport or a website's signature vouches for `from`.
    pub verified: bool,
    /// The questions of a chat's form with their answers.
    pub form: Vec<(String, String)>,
}

/// A date and a time of day.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LocalTime {
    /// The year, the month and the day of the month.
    pub date: (i64, u32, u32),
    /// The day of the week, from 1 for Monday to 7 for Sunday.
    pub weekday: i64,
    /// The minutes since midnight.
    pub minutes: i64,
}

/// The name of each field of a record, with the function that reads it.
pub(crate) type Fields<T> = &'static [(&'static str, fn(&T) -> Value)];

pub(crate) const CALL_FIELDS: [(&str, CallField); 7] = [
    ("caller", CallField::Caller),
    ("number", CallField::Number),
    ("call_id", CallField::CallId),
    ("channel", CallField::Channel),
    ("language", CallField::Language),
    ("queue", CallField::Queue),
    ("waited_seconds", CallField::WaitedSeconds),
];

pub(crate) const QUEUE_FIELDS: Fields<QueueFacts> = &[
    ("open", |it| Value::Boolean(it.open)),
    ("waiting", |it| Value::Integer(it.waiting)),
    ("longest_wait_seconds", |it| Value::Integer(it.longest_wait_seconds)),
    ("ready", |it| Value::Integer(it.ready)),
    ("staffed", |it| Value::Integer(it.staffed)),
    ("logged_in", |it| Value::Integer(it.logged_in)),
];

pub(crate) const SCHEDULE_FIELDS: Fields<ScheduleFacts> =
    &[("open", |it| Value::Boolean(it.open)), ("holiday", |it| Value::Boolean(it.holiday))];

pub(crate) const MESSAGE_FIELDS: Fields<MessageFacts> = &[
    ("from", |it| Value::Text(it.from.clone())),
    ("to", |it| Value::Text(it.to.clone())),
    ("subject", |it| Value::Text(it.subject.clone())),
    ("text", |it| Value::Text(it.text.clone())),
    ("verified", |it| Value::Boolean(it.verified)),
];

pub(crate) const TIME_FIELDS: Fields<LocalTime> = &[
    ("date", |it| Value::Text(format!("{:04}-{:02}-{:02}", it.date.0, it.date.1, it.date.2))),
    ("time", |it| Value::Text(format!("{:02}:{:02}", it.minutes / 60, it.minutes % 60))),
    ("year", |it| Value::Integer(it.date.0)),
    ("month", |it| Value::Integer(it.date.1.into())),
    ("day", |it| Value::Integer(it.date.2.into())),
    ("weekday", |it| Value::Integer(it.weekday)),
    ("hour", |it| Value::Integer(it.minutes / 60)),
    ("minute", |it| Value::Integer(it.minutes % 60)),
];

pub(crate) fn call_field(name: &str) -> Option<CallField> {
    CALL_FIELDS.iter().find(|(known, _)| *known == name).map(|(_, field)| *field)
}

pub(crate) fn read_field<T>(fields: Fields<T>, record: &T, name: &str) -> Option<Value> {
    fields.iter().find(|(known, _)| *known == name).map(|(_, read)| read(record))
}
