//! Implements `cordctl call trace`, which merges a call's SIP messages from all gateways with its
//! routing decisions and other stored events in chronological order.

mod pcap;
mod sip_ladder_diagram;

use std::{collections::BTreeMap, fs, path::Path};

use proto::v1::{
    CallInfo, GatewaySipTrace, GetCallRequest, Record, SipTraceEntry, admin_client::AdminClient,
    sip_trace_entry,
};
use serde::{Serialize, Serializer};

use super::call_command;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{Json, ToJson as _},
    output_rendering::{OutputRenderer, TextOutputBuffer, non_empty, text_cell, time_of_day},
    record_views::{describe_record, describe_spoken_steps, record_body},
};
use sip_ladder_diagram::LadderDiagram;

#[derive(Serialize)]
struct CallTraceView {
    #[serde(flatten)]
    info: Json,
    traceparent: Option<String>,
    gateways: Vec<SipTraceBufferView>,
    steps: Vec<CallTraceEntry>,
}

/// Describes how far back one gateway's SIP trace goes, or why the gateway returned no trace.
#[derive(Serialize)]
struct SipTraceBufferView {
    gateway: String,
    /// Time of the oldest entry in the gateway's SIP trace buffer, in Unix milliseconds.
    since_ms: Option<u64>,
    /// The reason why the gateway returned no trace.
    fault: Option<String>,
}

#[derive(Serialize)]
struct CallTraceEntry {
    at_us: u64,
    /// The gateway that observed the event, or `None` for an event that the cluster stored, such as
    /// a routing decision.
    gateway: Option<String>,
    #[serde(flatten)]
    what: CallTraceEvent,
}

#[derive(Serialize)]
#[serde(untagged)]
enum CallTraceEvent {
    Seen(GatewayTraceEvent),
    Written(#[serde(serialize_with = "serialize_record")] Box<Record>),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum GatewayTraceEvent {
    Message(SipMessageView),
    Order { leg: u32, want: String },
    Command { leg: u32, command: String, took_ms: u64, rejected: Option<String> },
}

/// A SIP message as it was sent or received, with secrets removed.
#[derive(Serialize)]
struct SipMessageView {
    transport: String,
    /// The gateway's local SIP address.
    near: String,
    far: String,
    sent: bool,
    text: String,
}

pub(super) async fn run(
    id: String,
    full: bool,
    pcap: Option<&Path>,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("call trace {id}");
    let response =
        cluster.send(&what, GetCallRequest { call: id }, AdminClient::trace_call).await?;
    let gateway_names: BTreeMap<String, String> = response
        .gateways
        .iter()
        .map(|trace_buffer| (trace_buffer.sip.clone(), trace_buffer.gateway.clone()))
        .collect();
    let mut steps: Vec<CallTraceEntry> = response
        .records
        .into_iter()
        .map(|record| CallTraceEntry {
            at_us: record.at_ms * 1_000,
            gateway: None,
            what: CallTraceEvent::Written(Box::new(record)),
        })
        .collect();
    let mut gateways = Vec::new();
    for GatewaySipTrace { gateway, sip, since_ms, moments: events, fault, .. } in response.gateways
    {
        steps.extend(
            events
                .into_iter()
                .filter_map(|event| CallTraceEntry::from_gateway_event(event, &gateway, &sip)),
        );
        let since_ms = Some(since_ms).filter(|since| *since > 0);
        gateways.push(SipTraceBufferView { gateway, since_ms, fault: non_empty(fault) });
    }
    steps.sort_by_key(|step| step.at_us);
    if let Some(file) = pcap {
        let write_error = |error| {
            CliError::Local(format!("cannot write the pcap file {}: {error}", file.display()))
        };
        fs::write(file, pcap::encode(steps.iter().filter_map(CallTraceEntry::message)))
            .map_err(write_error)?;
    }
    let info = response.info.unwrap_or_default();
    let trace = CallTraceView {
        info: info.to_json(),
        traceparent: non_empty(response.traceparent),
        gateways,
        steps,
    };
    output.show(&trace, |page| draw(page, &info, &trace, &gateway_names, full))
}

fn draw(
    page: &mut TextOutputBuffer,
    info: &CallInfo,
    trace: &CallTraceView,
    gateway_names: &BTreeMap<String, String>,
    full: bool,
) {
    call_command::draw_summary(page, info);
    page.pairs([("traceparent", text_cell(trace.traceparent.as_deref().unwrap_or_default()))]);
    page.line("");
    let messages = || {
        trace.steps.iter().filter_map(|step| Some((step.gateway.as_deref()?, step.message()?.1)))
    };
    let ladder = LadderDiagram::new(
        messages().map(|(gateway, message)| (gateway, remote_party(message, gateway_names))),
    );
    if messages().next().is_some() {
        page.line(format_args!("              {}", ladder.header()));
    }
    for step in &trace.steps {
        let at = time_of_day(step.at_us / 1_000);
        let gateway = step.gateway.as_deref().unwrap_or_default();
        match &step.what {
            CallTraceEvent::Seen(GatewayTraceEvent::Message(message)) => {
                let (far, label) = (remote_party(message, gateway_names), sip_label(&message.text));
                let (from, to) = if message.sent { (gateway, far) } else { (far, gateway) };
                page.line(format_args!("{at}  {}", ladder.arrow(from, to, &label)));
                if full {
                    message
                        .text
                        .trim_end()
                        .lines()
                        .for_each(|line| page.line(format_args!("                {line}")));
                    page.line("");
                }
            }
            CallTraceEvent::Seen(GatewayTraceEvent::Order { leg, want }) => {
                let want = instruction_label(want);
                page.line(format_args!(
                    "{at}  * {gateway} received an instruction for leg {leg}: {want}"
                ));
            }
            CallTraceEvent::Seen(GatewayTraceEvent::Command {
                leg,
                command,
                took_ms,
                rejected,
            }) => {
                let event = event_label(command);
                let outcome = rejected
                    .as_ref()
                    .map_or("committed".to_owned(), |code| format!("rejected ({code})"));
                page.line(format_args!(
                    "{at}  * {gateway} reported {event} on leg {leg}: {outcome} after {took_ms} ms"
                ));
            }
            CallTraceEvent::Written(record) => {
                page.line(format_args!(
                    "{at}  = {}",
                    describe_record(record).into_iter().next().unwrap_or_default()
                ));
                for step in describe_spoken_steps(record) {
                    page.line(format_args!("{at}    {step}"));
                }
            }
        }
    }
    page.line("");
    for SipTraceBufferView { gateway, since_ms, fault } in &trace.gateways {
        match (fault, since_ms) {
            (Some(fault), _) => page.line(format_args!("{gateway}: {fault}")),
            (None, Some(since)) => page.line(format_args!(
                "{gateway}: the SIP trace buffer goes back to {}",
                time_of_day(*since)
            )),
            (None, None) => page.line(format_args!("{gateway}: the SIP trace buffer is empty")),
        }
    }
}

/// Converts the name of a cluster-to-gateway instruction into a label for the text trace, such as
/// "hang up" for `gone`.
fn instruction_label(want: &str) -> &str {
    match want {
        "alert" => "send ringback (180 Ringing)",
        "ring" => "ring the agent's phone",
        "hear" => "play or bridge audio",
        "listen" => "play a prompt or music",
        "join" => "bridge to another leg",
        "gone" => "hang up",
        "dial" => "dial an external destination",
        "quiet" => "play silence",
        "meet" => "join a conference",
        "yield" => "hand over to another gateway",
        other => other,
    }
}

/// Returns a readable label for a call event that a gateway reported to the cluster. JSON output
/// keeps the original value.
fn event_label(command: &str) -> String {
    let label = match command {
        "offer_call" => "an incoming call",
        "answer_leg" => "an answer (200 OK)",
        "confirm_leg" => "a confirmed or updated SIP dialog",
        "hold_leg" => "a hold or resume",
        "refer_leg" => "a transfer request (REFER)",
        "press_digits" => "DTMF input",
        "report_speech" => "speech from the caller",
        "report_leg_quality" => "the statistics of impaired audio",
        "report_machine_detection" => "a result of answering machine detection",
        "end_leg" => "a disconnect",
        "end_robot" => "the end of a voice bot session",
        other => other,
    };
    label.replace('_', " ")
}

/// Returns the label for the remote end of a SIP message: its name if it is one of the cluster's
/// gateways, or else its network address.
fn remote_party<'a>(
    message: &'a SipMessageView,
    gateway_names: &'a BTreeMap<String, String>,
) -> &'a str {
    gateway_names.get(&message.far).unwrap_or(&message.far)
}

/// Returns a short label for a SIP message, such as `INVITE` or `180 (INVITE)`.
fn sip_label(text: &str) -> String {
    let mut lines = text.lines();
    let mut start = lines.next().unwrap_or_default().split(' ');
    let (first, second) = (start.next().unwrap_or_default(), start.next().unwrap_or_default());
    if !first.starts_with("SIP/") {
        return first.to_owned();
    }
    let cseq = lines.find_map(|line| {
        line.split_once(':').filter(|(name, _)| name.trim().eq_ignore_ascii_case("cseq"))
    });
    let method = cseq.and_then(|(_, value)| value.split_whitespace().nth(1)).unwrap_or_default();
    format!("{second} ({method})")
}

impl CallTraceEntry {
    fn from_gateway_event(
        event: SipTraceEntry,
        gateway: &str,
        local_address: &str,
    ) -> Option<Self> {
        let gateway_event = match event.what? {
            sip_trace_entry::SipTraceEntryKind::Message(message) => {
                GatewayTraceEvent::Message(SipMessageView {
                    transport: message.transport,
                    near: local_address.to_owned(),
                    far: message.far,
                    sent: message.sent,
                    text: String::from_utf8_lossy(&message.text).into_owned(),
                })
            }
            sip_trace_entry::SipTraceEntryKind::Order(order) => {
                GatewayTraceEvent::Order { leg: order.leg, want: order.want }
            }
            sip_trace_entry::SipTraceEntryKind::Command(command) => GatewayTraceEvent::Command {
                leg: command.leg,
                command: command.command,
                took_ms: command.took_ms,
                rejected: non_empty(command.rejected),
            },
        };
        Some(Self {
            at_us: event.at_us,
            gateway: Some(gateway.to_owned()),
            what: CallTraceEvent::Seen(gateway_event),
        })
    }

    fn message(&self) -> Option<(u64, &SipMessageView)> {
        match &self.what {
            CallTraceEvent::Seen(GatewayTraceEvent::Message(message)) => {
                Some((self.at_us, message))
            }
            _ => None,
        }
    }
}

/// Serializes a record without its time, which the trace entry has in microseconds.
fn serialize_record<S: Serializer>(record: &Record, serializer: S) -> Result<S::Ok, S::Error> {
    record_body(record).serialize(serializer)
}
