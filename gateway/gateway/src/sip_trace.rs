//! Records recent SIP messages and the gateway's exchanges with the cluster in memory, so that an
//! operator can view the trace of a call.
//!
//! The events are kept in a ring buffer of blocks. When the buffer is full, the oldest block is
//! dropped.

mod hep_export;
mod otel_spans;
mod trace_queries;

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use bytes::Bytes;
use prometheus_client::metrics::counter::Counter;
use proto::v1::{
    CommandCompleted, GatewaySipTrace, OrderReceived, RejectionCode, SipMessage, SipTraceEntry,
    order::LegInstruction, sip_trace_entry,
};
use sip::{Transport, TransportFlow, WorkerThreadRoute, leg_tag::ClusterSecretKeys};
use tokio::sync::mpsc;

use crate::{
    monotonic_clock::MonotonicClock,
    shard_messages::{CommandOutcome, ShardCommand},
};

pub(crate) use hep_export::{CapturedSipMessage, export_hep, hep_channel};
pub(crate) use trace_queries::serve_trace_queries;

/// Capacity in bytes for the SIP text in one block of the ring buffer. No SIP message is longer.
const BLOCK_BYTES: usize = 256 << 10;
const BLOCK_EVENTS: usize = 1_024;
/// Maximum number of events returned for one call. The newest are kept.
const CALL_EVENTS_MAX: usize = 5_000;

/// The ring buffer of recent SIP messages and call events, which all SIP worker threads share.
#[derive(Debug)]
pub(crate) struct SipTraceBuffer {
    clock: MonotonicClock,
    blocks_max: usize,
    blocks: Mutex<TraceRingBuffer>,
    /// Optional export of the SIP messages to a HEP server.
    hep: Option<HepExportQueue>,
}

/// The queue to the HEP exporter, and a counter of the messages dropped because it was full.
#[derive(Debug)]
pub(crate) struct HepExportQueue {
    pub(crate) sender: mpsc::Sender<CapturedSipMessage>,
    pub(crate) lost: Counter,
}

#[derive(Debug, Default)]
struct TraceRingBuffer {
    latest: TraceBufferBlock,
    full: VecDeque<Arc<TraceBufferBlock>>,
}

#[derive(Clone, Debug, Default)]
struct TraceBufferBlock {
    events: Vec<(u64, SipTraceEvent)>,
    text: Vec<u8>,
    /// Index of this block's trace events, sorted by call ID. It is built when a call's trace is
    /// first requested.
    index: OnceLock<Vec<TraceEventPosition>>,
}

/// The position of a trace event within a block of the SIP trace buffer. The sort order groups
/// events by call, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TraceEventPosition {
    call: u64,
    event: u32,
    /// The byte offset at which the event's SIP message starts in `TraceBufferBlock::text`.
    text: u32,
}

#[derive(Clone, Copy, Debug)]
enum SipTraceEvent {
    /// A sent or received SIP message. The messages are stored back to back in
    /// `TraceBufferBlock::text`, and `end` is the offset at which this one ends.
    Message {
        flow: TransportFlow,
        sent: bool,
        end: usize,
    },
    Order {
        call: u64,
        leg: u32,
        desired_state: &'static str,
    },
    Command {
        call: u64,
        leg: u32,
        name: &'static str,
        /// The OpenTelemetry span ID of the command. The node that applies the command uses the
        /// same ID.
        id: u64,
        took_ms: u64,
        rejected: Option<RejectionCode>,
    },
}

impl SipTraceBuffer {
    /// Creates a trace buffer that holds `mib` MiB of SIP messages, where 0 disables the buffer. If
    /// `hep` is set, the messages are also exported to a HEP server.
    pub(crate) fn new(clock: MonotonicClock, mib: usize, hep: Option<HepExportQueue>) -> Self {
        Self {
            clock,
            blocks_max: mib.saturating_mul((1 << 20) / BLOCK_BYTES),
            blocks: Mutex::default(),
            hep,
        }
    }

    /// Records a sent or received SIP message.
    pub(crate) fn record_message(&self, flow: TransportFlow, sent: bool, text: &[u8]) {
        if !sip::is_call_related(text) {
            return;
        }
        self.append(text, |end| SipTraceEvent::Message { flow, sent, end });
        if let Some(hep) = &self.hep {
            let capture = CapturedSipMessage {
                at_us: self.clock.unix_us(),
                flow,
                sent,
                text: Bytes::copy_from_slice(text),
            };
            // Drop the message if the queue is full, because the HEP export must never block a SIP
            // worker.
            if hep.sender.try_send(capture).is_err() {
                hep.lost.inc();
            }
        }
    }

    /// Records an instruction from the cluster for a call leg.
    pub(crate) fn record_order(&self, order: &proto::v1::Order) {
        let (call, leg, desired_state) =
            (order.call, order.leg, order.want.as_ref().map_or("nothing", order_name));
        self.append(b"", |_| SipTraceEvent::Order { call, leg, desired_state });
    }

    /// Records a command that the gateway submitted, with the cluster's reply and its latency.
    pub(crate) fn record_command(
        &self,
        id: u64,
        request: &ShardCommand,
        outcome: &CommandOutcome,
        took_ms: u64,
    ) {
        let Some(kind) = &request.command.kind else { return };
        let Some((call, leg)) = call_and_leg(kind) else { return };
        let rejected = match outcome {
            CommandOutcome::Accepted(_) => None,
            CommandOutcome::Rejected(code) => Some(*code),
        };
        self.append(b"", |_| SipTraceEvent::Command {
            call,
            leg,
            name: kind.field(),
            id,
            took_ms,
            rejected,
        });
    }

    fn append(&self, text: &[u8], event: impl FnOnce(usize) -> SipTraceEvent) {
        if self.blocks_max == 0 || text.len() > BLOCK_BYTES {
            return;
        }
        let at_us = self.clock.unix_us();
        let mut blocks = self.blocks.lock().unwrap_or_else(PoisonError::into_inner);
        if blocks.latest.events.len() == BLOCK_EVENTS
            || blocks.latest.text.len() + text.len() > BLOCK_BYTES
        {
            // Reuse the memory of the ring buffer's oldest block, unless a trace query is still
            // reading that block.
            let is_full = blocks.full.len() + 1 >= self.blocks_max;
            let oldest =
                if is_full { blocks.full.pop_front().and_then(Arc::into_inner) } else { None };
            let next = oldest.map_or_else(TraceBufferBlock::default, TraceBufferBlock::emptied);
            let full = std::mem::replace(&mut blocks.latest, next);
            blocks.full.push_back(Arc::new(full));
        }
        let latest = &mut blocks.latest;
        latest.text.extend_from_slice(text);
        latest.events.push((at_us, event(latest.text.len())));
    }

    /// Returns a call's events, oldest first, without secrets. If `masked` is set, phone numbers
    /// are hidden too. Takes a few milliseconds but does not block writers.
    pub(crate) fn call_trace(
        &self,
        call: u64,
        keys: &ClusterSecretKeys,
        masked: bool,
    ) -> GatewaySipTrace {
        let blocks = self.blocks();
        let mut events = VecDeque::new();
        for (at_us, event) in blocks.iter().flat_map(|block| block.call_trace(call, keys, masked)) {
            if events.len() == CALL_EVENTS_MAX {
                events.pop_front();
            }
            events.push_back(SipTraceEntry { at_us, what: Some(event) });
        }
        GatewaySipTrace {
            since_ms: since_ms(&blocks),
            moments: events.into(),
            ..GatewaySipTrace::default()
        }
    }

    /// Returns a snapshot of all blocks of the ring buffer, oldest first, that can be read without
    /// the lock.
    fn blocks(&self) -> Vec<Arc<TraceBufferBlock>> {
        let blocks = self.blocks.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = Arc::new(blocks.latest.clone());
        blocks.full.iter().cloned().chain([latest]).collect()
    }
}

fn since_ms(blocks: &[Arc<TraceBufferBlock>]) -> u64 {
    blocks.iter().flat_map(|block| &block.events).next().map_or(0, |(at_us, _)| at_us / 1_000)
}

impl TraceBufferBlock {
    fn emptied(mut self) -> Self {
        self.events.clear();
        self.text.clear();
        self.index.take();
        self
    }

    /// Returns a call's events in this block with their SIP text, oldest first.
    fn events_of(
        &self,
        call: u64,
        keys: &ClusterSecretKeys,
    ) -> impl Iterator<Item = (u64, SipTraceEvent, &[u8])> {
        let positions = self.index.get_or_init(|| {
            let mut from = 0;
            let position = |(event_index, (_, event)): (u32, &(u64, SipTraceEvent))| {
                let (text, call) = match *event {
                    SipTraceEvent::Message { end, .. } => {
                        let text = std::mem::replace(&mut from, end);
                        match sip::peek(keys, &self.text[text..end]) {
                            WorkerThreadRoute::Call(call) => (text, call),
                            WorkerThreadRoute::Unroutable => (text, 0),
                        }
                    }
                    SipTraceEvent::Order { call, .. } | SipTraceEvent::Command { call, .. } => {
                        (from, call)
                    }
                };
                TraceEventPosition {
                    call,
                    event: event_index,
                    text: u32::try_from(text).unwrap_or(u32::MAX),
                }
            };
            let mut positions: Vec<_> = (0..).zip(&self.events).map(position).collect();
            positions.sort_unstable();
            positions
        });
        let first = positions.partition_point(|position| position.call < call);
        positions[first..].iter().take_while(move |position| position.call == call).map(
            |position| {
                let (at_us, event) = self.events[position.event as usize];
                let text = match event {
                    SipTraceEvent::Message { end, .. } => &self.text[position.text as usize..end],
                    SipTraceEvent::Order { .. } | SipTraceEvent::Command { .. } => &[],
                };
                (at_us, event, text)
            },
        )
    }

    fn call_trace(
        &self,
        wanted: u64,
        keys: &ClusterSecretKeys,
        masked: bool,
    ) -> impl Iterator<Item = (u64, sip_trace_entry::SipTraceEntryKind)> {
        self.events_of(wanted, keys).map(move |(at_us, event, text)| {
            let event = match event {
                SipTraceEvent::Message { flow, sent, .. } => {
                    sip_trace_entry::SipTraceEntryKind::Message(SipMessage {
                        transport: transport_name(flow.transport).to_owned(),
                        far: flow.remote.to_string(),
                        sent,
                        text: sip::redact(text, masked),
                    })
                }
                SipTraceEvent::Order { leg, desired_state, .. } => {
                    sip_trace_entry::SipTraceEntryKind::Order(OrderReceived {
                        leg,
                        want: desired_state.to_owned(),
                    })
                }
                SipTraceEvent::Command { leg, name, took_ms, rejected, .. } => {
                    let rejected =
                        rejected.map(|code| code.as_str_name().to_owned()).unwrap_or_default();
                    sip_trace_entry::SipTraceEntryKind::Command(CommandCompleted {
                        leg,
                        command: name.to_owned(),
                        took_ms,
                        rejected,
                    })
                }
            };
            (at_us, event)
        })
    }
}

const fn transport_name(transport: Transport) -> &'static str {
    match transport {
        Transport::Udp => "udp",
        Transport::Tcp => "tcp",
        Transport::Tls => "tls",
        Transport::Ws => "ws",
        Transport::Wss => "wss",
    }
}

const fn order_name(desired_state: &LegInstruction) -> &'static str {
    match desired_state {
        LegInstruction::Alert(_) => "alert",
        LegInstruction::Ring(_) => "ring",
        LegInstruction::Hear(_) => "hear",
        LegInstruction::Listen(_) => "listen",
        LegInstruction::Join(_) => "join",
        LegInstruction::Gone(_) => "gone",
        LegInstruction::Dial(_) => "dial",
        LegInstruction::Quiet(_) => "quiet",
        LegInstruction::Meet(_) => "meet",
        LegInstruction::Yield(_) => "yield",
    }
}

/// Returns the call and leg that a gateway command refers to.
const fn call_and_leg(kind: &proto::v1::command::Kind) -> Option<(u64, u32)> {
    use proto::v1::command::Kind;
    match kind {
        Kind::OfferCall(offer) => Some((offer.call, 1)),
        Kind::AnswerLeg(answer) => Some((answer.call, answer.leg)),
        Kind::ConfirmLeg(confirm) => Some((confirm.call, confirm.leg)),
        Kind::HoldLeg(hold) => Some((hold.call, hold.leg)),
        Kind::ReferLeg(refer) => Some((refer.call, refer.leg)),
        Kind::PressDigits(press) => Some((press.call, press.leg)),
        Kind::EndLeg(end) => Some((end.call, end.leg)),
        Kind::EndSpeech(end) => Some((end.call, end.leg)),
        Kind::ReportRecordingCode(report) => Some((report.call, report.leg)),
        Kind::EndRobot(end) => Some((end.call, end.leg)),
        Kind::ReportLegQuality(report) => Some((report.call, report.leg)),
        Kind::ReportSpeech(report) => Some((report.call, report.leg)),
        Kind::ReportMachineDetection(report) => Some((report.call, report.leg)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLOW: TransportFlow = TransportFlow {
        transport: Transport::Udp,
        remote: std::net::SocketAddr::new(
            std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST),
            5060,
        ),
        connection: 0,
    };

    fn invite(call: &str, body_bytes: usize) -> String {
        let body = "v".repeat(body_bytes);
        format!(
            "INVITE sip:5000@a SIP/2.0\r\nCall-ID: {call}\r\nFrom: <sip:b@c>;tag=1\r\nCSeq: 1 INVITE\r\n\r\n{body}"
        )
    }

    #[tokio::test]
    async fn oldest_events_are_evicted_when_the_buffer_is_full() {
        let (buffer, keys) = (
            SipTraceBuffer::new(MonotonicClock::start(), 1, None),
            ClusterSecretKeys::new(&[1; 32]),
        );
        let call = |name: &str| match sip::peek(&keys, invite(name, 0).as_bytes()) {
            WorkerThreadRoute::Call(call) => call,
            WorkerThreadRoute::Unroutable => unreachable!("an INVITE with a Call-ID is routable"),
        };
        for number in 0..3_000 {
            buffer.record_message(
                FLOW,
                number % 2 == 1,
                invite(&format!("c{number}"), 1_000).as_bytes(),
            );
        }
        assert!(
            buffer.call_trace(call("c0"), &keys, false).moments.is_empty(),
            "the oldest events are evicted after three times the buffer's capacity"
        );
        let last = buffer.call_trace(call("c2999"), &keys, false);
        assert!(last.since_ms > 0);
        let Some(sip_trace_entry::SipTraceEntryKind::Message(message)) = &last.moments[0].what
        else {
            panic!("{last:?}")
        };
        assert_eq!((message.sent, message.text.len()), (true, invite("c2999", 1_000).len()));
        let blocks = buffer.blocks.lock().expect("the lock is not poisoned");
        assert!(blocks.full.iter().map(|block| block.text.len()).sum::<usize>() <= 1 << 20);
        drop(blocks);

        let disabled = SipTraceBuffer::new(MonotonicClock::start(), 0, None);
        disabled.record_message(FLOW, false, invite("c0", 0).as_bytes());
        assert!(disabled.call_trace(call("c0"), &keys, false).moments.is_empty());
    }
}
