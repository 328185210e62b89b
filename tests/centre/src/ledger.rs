//! The ledger: what the people in and around the centre did, heard and saw, as JSON lines. The
//! README describes the format, which programs outside this package read too.

use std::{
    fs::{self, File},
    io::Write as _,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

use anyhow::Context as _;
use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tests::condition_polling::unix_ms;

/// The writer of the entries about faults, alerts and stored contacts.
pub(crate) const OPERATOR: &str = "operator";

/// One line. Times are Unix milliseconds of the real clock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) at_ms: u64,
    /// An agent's name, a customer's number or [`OPERATOR`].
    pub(crate) who: String,
    #[serde(flatten)]
    pub(crate) event: Event,
}

/// What happened. A `call` is the SIP Call-ID at the writer's own phone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub(crate) enum Event {
    Day { seed: u64, opens_ms: u64, closes_ms: u64 },
    LoggedIn { phone: Phone, queues: Vec<String>, skills: Vec<String> },
    Ready,
    Break,
    LoggedOut,
    Listed { campaign: String },
    Dialled { call: String, number: String, purpose: Purpose },
    Rang { call: String, from: String },
    RefusedOffer { status: u16 },
    Connected { call: String },
    Pressed { call: String, key: u8 },
    Heard { call: String, sound: Sound, since_ms: u64, until_ms: u64 },
    Transferred { call: String, to: String },
    Clicked { customer: String, action: String, since_ms: u64, is_confirmed: bool },
    AskedToGoBack { call: String },
    Saw { customer: String, account: String },
    HandedBack { call: String, address: String },
    Ended { call: String, reason: EndReason },
    Sent { channel: Channel, text: String },
    Delivered { since_ms: u64 },
    Received { channel: Channel, text: String },
    Stalled { since_ms: u64 },
    FaultBegan { fault: Fault },
    FaultEnded { fault: Fault, evidence: String },
    Alert { name: String, severity: String },
    Election { shard: u32, term: u64 },
    Stored { call: String, started_ms: u64, duration_ms: u64, recorded_ms: u64 },
    BadNetwork { kind: String },
    CutOff { cause: String },
    Ranked { kind: String, name: String, mos_x100: u64 },
    ReportedDrop { caller: String, cause: String },
    Reported { source: String, report: Value },
    Reviewed { problem: String },
    Case { name: String, problem: String },
    Failed { error: String },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Phone {
    Scripted,
    Baresip,
    Chromium,
    /// A mobile behind the SBC, whose line stays open between calls.
    Mobile,
}

/// Why somebody dials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Purpose {
    Support,
    Billing,
    /// Waits in a queue without agents until it overflows.
    Overflow,
    Callback,
    /// Reaches the reception, which transfers the call to billing.
    Transfer,
    /// Waits in a queue without agents, and hangs up.
    Abandon,
    /// Comes from the old system with an account number, and is sent back there.
    HandOver,
    /// Reaches the adviser on a mobile, who adds two outside experts to the call.
    Conference,
    /// Reaches the reception, which briefs an agent of billing and completes the transfer.
    WarmTransfer,
    /// Reaches the reception, which waits in the queue without agents and gives up.
    CancelledTransfer,
    /// Reaches the reception, which asks an agent of billing and keeps the customer.
    Consultation,
    /// Hangs up after two seconds in the queue without agents.
    ShortAbandon,
    /// Chooses a queue that is closed.
    ClosedQueue,
    /// Calls the direct number of an agent who forwards all calls to a mobile.
    Forward,
    /// Calls the field team over a bad network.
    Field,
    /// An agent calls a customer.
    Outbound,
    /// An agent calls the emergency services.
    Emergency,
    /// Hangs up as soon as the centre has answered.
    Probe,
    StarCode,
}

/// What comes out of a phone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Sound {
    Menu,
    Music,
    Closed,
    Whisper,
    /// The outside expert with this number, alone.
    Expert(String),
    /// Both experts and a third voice at once.
    Conference,
    /// Audio that is nobody's tone, such as ringback or a built-in prompt.
    Other,
    /// The voice of the agent or customer with this name.
    Voice(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum EndReason {
    /// The writer hung up as planned.
    Done,
    /// The writer hung up, because what they waited for did not come.
    GaveUp,
    /// The writer hung up after a long silence.
    Silence,
    /// The other side sent BYE or CANCEL.
    Remote,
    /// The INVITE got this status.
    Refused(u16),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Channel {
    Chat,
    Sms,
    Email,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fault {
    GatewayDrain,
    GatewaySigterm,
    GatewaySigkill,
    RollingRestart,
    DiskHang,
    DatabaseAway,
    DatabaseRestore,
    GatewaysCutOff,
    ClockHoursBehind,
    ClockDaysBehind,
    ClockHoursAhead,
    ClockDaysAhead,
    /// `--former` selects this one.
    #[value(skip)]
    RollingUpgrade,
}

/// The ledger of the day in progress, which all threads write.
pub(crate) struct Ledger(Mutex<(File, Vec<Entry>)>);

impl Ledger {
    pub(crate) fn create(path: &Path) -> anyhow::Result<Self> {
        Ok(Self(Mutex::new((File::create(path)?, Vec::new()))))
    }

    /// Appends an entry. It panics if the file cannot be written, because no verdict would be valid.
    pub(crate) fn write(&self, who: &str, event: Event) {
        let entry = Entry { at_ms: unix_ms(), who: who.to_owned(), event };
        let line = serde_json::to_string(&entry).expect("an entry is valid JSON") + "\n";
        let (file, entries) = &mut *self.lock();
        file.write_all(line.as_bytes()).expect("the ledger can be written");
        entries.push(entry);
    }

    /// Records the error of somebody who could not play their part.
    pub(crate) fn write_failure(&self, who: &str, result: anyhow::Result<()>) {
        if let Err(error) = result {
            self.write(who, Event::Failed { error: format!("{error:#}") });
        }
    }

    /// Makes an agent's request about a customer, and records when it was made and answered.
    pub(crate) fn click(
        &self,
        (agent, customer): (&str, &str),
        action: &str,
        request: impl FnOnce() -> anyhow::Result<Value>,
    ) -> anyhow::Result<()> {
        let since_ms = unix_ms();
        let result = request();
        let click = Event::Clicked {
            customer: customer.to_owned(),
            action: action.to_owned(),
            since_ms,
            is_confirmed: result.is_ok(),
        };
        self.write(agent, click);
        result.map(drop)
    }

    /// Returns whether an entry that was written since this time satisfies the predicate.
    pub(crate) fn any_since(&self, since_ms: u64, predicate: impl Fn(&Entry) -> bool) -> bool {
        self.lock().1.iter().rev().take_while(|entry| entry.at_ms >= since_ms).any(predicate)
    }

    pub(crate) fn entries(&self) -> Vec<Entry> {
        self.lock().1.clone()
    }

    fn lock(&self) -> MutexGuard<'_, (File, Vec<Entry>)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) fn read(path: &Path) -> anyhow::Result<Vec<Entry>> {
    let text =
        fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    let entry = |line| serde_json::from_str(line).with_context(|| format!("invalid entry: {line}"));
    text.lines().map(entry).collect()
}
