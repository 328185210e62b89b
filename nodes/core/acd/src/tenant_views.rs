//! Read-only views of a tenant, in the form of the messages in `admin.proto`.

mod admin_queries;
mod alert_evaluation;
mod blf_presence;
mod call_parties;
mod conversation_queries;
mod desk_live_updates;
pub(crate) mod flow_progress;
mod interval_queries;
mod live_recordings;
mod part_queries;
mod schedule_status;
pub mod text_flows;
mod waiting_reasons;
mod waiting_visits;

pub use crate::state_machine_output::id_to_hex;
pub use alert_evaluation::inherited_threshold;
pub use conversation_queries::{TextPresence, VisitorPresence};
pub use desk_live_updates::{LiveUpdateChanges, LiveUpdateCursor};

use core_types::v1::order::LegInstruction;
use core_types::v1::{
    AlertCaller, CallDirection, HearAudio, LegRecordingControl, Order, PauseEffect,
    RecordingChannel, ReleaseLeg, SourceLeg,
};

use crate::config_document::Srtp;
use crate::context::Context;
use crate::dtmf_rules::is_placeholder;
use crate::parts::Parts;
use crate::tenant_state_machine::Tenant;
use crate::{CallId, Timestamp};

/// Returns the value of `CallInfo.direction`.
#[must_use]
pub fn direction_name(direction: CallDirection) -> &'static str {
    match direction {
        CallDirection::Unspecified => "",
        CallDirection::Inbound => "inbound",
        CallDirection::Outbound => "outbound",
        CallDirection::Internal => "internal",
    }
}

/// A read-only view of a tenant at a given time. The view has its own clock, so that reported wait
/// times keep growing even though the tenant's clock advances only when a command is applied.
#[derive(Clone, Copy, Debug)]
pub struct TenantView<'a> {
    cx: &'a Context<Parts>,
    now: Timestamp,
}

impl Tenant {
    /// Returns a read-only view of the tenant at `now`, or at the time of its last applied command
    /// if that is later.
    pub fn view_at(&self, now: Timestamp) -> TenantView<'_> {
        TenantView { cx: &self.cx, now: now.max(self.cx.now) }
    }
}

/// A gateway's call load and drain status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GatewayLoad {
    /// The ID of the gateway's current or most recent process, which changes when the gateway
    /// restarts.
    pub incarnation: u64,
    /// The number of calls on the gateway, including those that are ending.
    pub calls: u32,
    /// True while the gateway is being drained.
    pub draining: bool,
    /// The number of other connected gateways that are not draining.
    pub failover_targets: u32,
    /// Whether one of those has room for calls and a lesser fault. `None` before cluster version 16.
    pub has_healthier_peer: Option<bool>,
    /// When the gateway last came up or was lost. `None` before cluster version 16.
    pub since_ms: Option<u64>,
}

/// Parses a call ID from 16 hexadecimal digits.
pub fn id_from_hex(text: &str) -> Option<CallId> {
    (text.len() == 16).then(|| CallId::from_str_radix(text, 16).ok()).flatten()
}

/// Describes an `Order`, which tells a gateway the desired state of a call leg, in human-readable
/// form. A leg that belongs to a call other than `call` is printed with its call ID.
pub fn describe_order(call: CallId, order: &Order) -> String {
    let control = order.recording_control.as_deref().map(describe_recording_control);
    let desired = describe_desired_state(call, order) + &control.unwrap_or_default();
    let Some(recording) = &order.call_recording else { return desired };
    let paused = if recording.paused { " (paused)" } else { "" };
    let side = if recording.channel() == RecordingChannel::Customer { "left" } else { "right" };
    format!("{desired}, recorded {side}{paused}")
}

fn describe_recording_control(control: &LegRecordingControl) -> String {
    let mut description = String::new();
    if control.pause() == PauseEffect::MaskedCustomer {
        description += ", DTMF masked";
    }
    if let Some(played) = &control.announcement {
        description += &format!(", recording prompt {}: {}", played.number, played.parts.join(" "));
    }
    description
}

fn describe_desired_state(call: CallId, order: &Order) -> String {
    let replacing = |replaces: &str| match replaces {
        "" => String::new(),
        replaces => format!(" in place of {replaces}"),
    };
    let Some(want) = &order.want else { return String::new() };
    if let Some(hear) = want.audio_sources() {
        return describe_audio(call, order, hear);
    }

    match want {
        LegInstruction::Alert(AlertCaller { prompt }) if prompt.is_empty() => "alert".to_owned(),
        LegInstruction::Alert(AlertCaller { prompt }) => format!("alert with {prompt}"),
        LegInstruction::Ring(ring) => {
            let path =
                if ring.path.is_empty() { String::new() } else { format!(" by {}", ring.path) };
            let srtp = match ring.srtp() {
                Srtp::Unspecified | Srtp::WithTls => "",
                Srtp::No => ", SRTP: no",
                Srtp::Offered => ", SRTP: offered",
                Srtp::Required => ", SRTP: required",
            };
            let auto_answer = if ring.auto_answer { ", auto-answer" } else { "" };
            let channel = if ring.reserve_trunk_channel { ", reserve trunk channel" } else { "" };
            format!(
                "ring {} at {}{path}{}{srtp}{auto_answer}{channel}",
                ring.agent,
                ring.contact,
                replacing(&ring.replaces)
            )
        }
        LegInstruction::Dial(dial) => {
            let shown = if dial.hidden { "hidden" } else { &dial.caller };
            let unverified = if dial.is_caller_unverified { ", unverified" } else { "" };
            format!("dial {} showing {shown}{unverified}{}", dial.target, replacing(&dial.replaces))
        }
        LegInstruction::Gone(ReleaseLeg { sip_status, reason }) => {
            format!("gone ({sip_status} {reason})")
        }
        LegInstruction::Yield(it) if it.is_reached => "stop playing".to_owned(),
        _ => "yield".to_owned(),
    }
}

fn describe_audio(call: CallId, order: &Order, hear: HearAudio) -> String {
    // Format the name of a leg whose audio this leg receives. A call ID of 0 means that both
    // legs belong to the same call.
    let name = |source: &SourceLeg| match if source.call == 0 { order.call } else { source.call } {
        call_id if call_id == call => source.leg.to_string(),
        call_id => format!("{} of {}", source.leg, id_to_hex(call_id)),
    };
    let leg_names = hear.legs.iter().map(name).collect::<Vec<_>>().join(" ");
    let mut description = match (hear.prompt.as_str(), hear.legs.len()) {
        ("", 0) => "hear nothing".to_owned(),
        ("", 1) => format!("join leg {leg_names}"),
        ("", _) => format!("meet legs {leg_names}"),
        (prompt, 0) => format!("listen to {prompt}"),
        (prompt, _) => format!("listen to {prompt} and legs {leg_names}"),
    };

    let keys: Vec<String> = hear.legs.iter().filter(|it| it.passes_keys).map(name).collect();
    if !keys.is_empty() {
        description += &format!(" with the keys of {}", keys.join(" "));
    }

    // A masked digit may be part of a secret, so even its position is hidden.
    if let Some(spoken) = hear.announcement {
        description += &format!(
            ", announcement {}: {}",
            spoken.number,
            spoken.parts.join(" ").replace(is_placeholder, "•")
        );
    }

    // The rest is what the gateway does with the audio that it receives on this leg.
    if let Some(record) = hear.record {
        description += &format!(", recording {}", record.number);
    }
    if let Some(bot) = hear.robot {
        let again = if bot.resumed { " again" } else { "" };
        description += &format!(", robot {}: {}{again}", bot.number, bot.url);
    }
    if let Some(recognize) = hear.recognize {
        let grammar = recognize.grammar.unwrap_or_default();
        let names: Vec<&str> = grammar.intents.iter().map(|it| it.name.as_str()).collect();
        // The offered answer is left out, because it may be personal data.
        let expected = match grammar.digits_max {
            _ if !grammar.offered_answer.is_empty() => "yes, no or a correction".to_owned(),
            _ if grammar.slot_type != 0 => grammar.slot_type().word().to_owned(),
            0 => names.join(" "),
            max => format!("{}-{max} digits", grammar.digits_min),
        };
        description +=
            &format!(", recognition {} in {}: {expected}", recognize.number, grammar.language);
    }
    if hear.detect_machine {
        description += ", detect answering machine";
    }
    if hear.machine_greeting_ms > 0 {
        description += &format!(" after {}s", hear.machine_greeting_ms / 1_000);
    }
    description
}
