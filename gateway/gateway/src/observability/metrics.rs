//! The gateway's Prometheus metrics. Labelled series are created in advance, so that recording a
//! value does not allocate memory. The exception is the trace ID (exemplar) that is attached for a
//! traced call.

use std::sync::atomic::AtomicI64;

use prometheus_client::{
    encoding::text::encode,
    metrics::{counter::Counter, exemplar::HistogramWithExemplars, family::Family, gauge::Gauge},
    registry::{Registry, Unit},
};

use proto::{RefusalCause, v1::command::Kind};
use sip::StartLine;
use telemetry::CertificateMetrics;

pub(crate) use self::recording_metrics::DroppedAudio;
use crate::{
    admission_control::AdmissionStats, own_faults::OwnFaults, shard_messages::ShardCommand,
    trunks::TrunkStatus,
};

use super::call_tracing::CallTraceSampler;

mod call_leg_metrics;
mod campaign_metrics;
mod media_plane_metrics;
mod media_quality_metrics;
mod recording_metrics;
mod speech_recognition_metrics;
mod trunk_metrics;
mod voice_bot_metrics;

use call_leg_metrics::CallLegMetrics;
use campaign_metrics::CampaignMetrics;
pub(crate) use campaign_metrics::NotDialledReason;
use media_plane_metrics::MediaPlaneMetrics;
use media_quality_metrics::MediaQualityMetrics;
use recording_metrics::RecordingMetrics;
use speech_recognition_metrics::SpeechRecognitionMetrics;
use trunk_metrics::TrunkMetrics;
pub(crate) use voice_bot_metrics::VoiceBotMetrics;

type Labels = [(&'static str, &'static str); 1];

/// The reason why a SIP connection was closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionCloseReason {
    /// The peer closed the connection, the network failed, or the gateway no longer needs it.
    Ended,
    /// The idle timeout expired.
    Idle,
    /// No complete message arrived in time.
    Slow,
    /// A message had invalid framing or was too large.
    Unreadable,
    /// The peer stopped reading.
    Unwritable,
    /// The TLS or WebSocket handshake failed or timed out, or the peer's certificate was invalid.
    Handshake,
    /// The outbound connection could not be established.
    Unconnected,
}

/// The phase of a call leg, as reported by the `legs` gauge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallLegPhase {
    /// An inbound leg that waits for the cluster's routing decision.
    Offered,
    /// An unanswered inbound leg that hears ringing or early media.
    Alerting,
    /// An outbound leg that is ringing.
    Ringing,
    /// An answered leg that has no audio yet.
    Answered,
    /// A leg that hears a prompt or music.
    Listening,
    /// A leg that is bridged with another leg.
    Joined,
    /// An ended leg whose end the cluster has not acknowledged yet.
    Ended,
}

const PHASES: [(CallLegPhase, &str); 7] = [
    (CallLegPhase::Offered, "offered"),
    (CallLegPhase::Alerting, "alerting"),
    (CallLegPhase::Ringing, "ringing"),
    (CallLegPhase::Answered, "answered"),
    (CallLegPhase::Listening, "listening"),
    (CallLegPhase::Joined, "joined"),
    (CallLegPhase::Ended, "ended"),
];

/// The label values by which SIP messages are counted: the method for a request, the status class
/// for a response, and `other` for anything else.
const KINDS: [&str; 15] = [
    "INVITE", "ACK", "BYE", "CANCEL", "OPTIONS", "REGISTER", "INFO", "UPDATE", "1xx", "2xx", "3xx",
    "4xx", "5xx", "6xx", "other",
];
const FIRST_CLASS: usize = 8;

const TRANSPORTS: [(sip::Transport, &str); 4] = [
    (sip::Transport::Tcp, "tcp"),
    (sip::Transport::Tls, "tls"),
    (sip::Transport::Ws, "ws"),
    (sip::Transport::Wss, "wss"),
];

const CLOSE_REASONS: [(ConnectionCloseReason, &str); 7] = [
    (ConnectionCloseReason::Ended, "ended"),
    (ConnectionCloseReason::Idle, "idle"),
    (ConnectionCloseReason::Slow, "slow"),
    (ConnectionCloseReason::Unreadable, "unreadable"),
    (ConnectionCloseReason::Unwritable, "unwritable"),
    (ConnectionCloseReason::Handshake, "handshake"),
    (ConnectionCloseReason::Unconnected, "unconnected"),
];

/// The histogram buckets for call setup latency, in seconds. They range from the latency of an idle
/// local cluster to delays long enough for callers to hang up.
const SETUP_SECONDS: [f64; 11] = [0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0];

/// The labels for the gateway's ID and release.
type BuildLabels = [(&'static str, String); 2];

/// The trace ID label of a histogram exemplar.
type TraceLabel = [(&'static str, String); 1];

const OUTCOMES: [&str; 3] = ["accepted", "rejected", "unavailable"];

/// All metrics of the gateway process.
pub(crate) struct GatewayMetrics {
    registry: Registry,
    pub(crate) calls_offered: Counter,
    pub(crate) calls_refused: Counter,
    /// The rejected calls, in the order of [`RefusalCause::ALL`].
    pub(crate) calls_rejected: [Counter; RefusalCause::ALL.len()],
    pub(crate) calls_out_refused: Counter,
    pub(crate) registrations: Counter,
    pub(crate) flows_lost: Counter,
    pub(crate) egress_refused: Counter,
    pub(crate) orders: Counter,
    pub(crate) legs_lost: Counter,
    pub(crate) failovers: Counter,
    pub(crate) legs_yielded: Counter,
    pub(crate) relayed: Counter,
    pub(crate) media_ports_missing: Counter,
    pub(crate) datagrams_dropped: Counter,
    pub(crate) hep_packets_dropped: Counter,
    pub(crate) shard_sessions: Counter,
    pub(crate) commands_pending: Gauge<i64, AtomicI64>,
    pub(crate) ready: Gauge<i64, AtomicI64>,
    pub(crate) faults: OwnFaults,
    pub(crate) faulty: Gauge<i64, AtomicI64>,
    pub(crate) prompts_missing: Gauge<i64, AtomicI64>,
    pub(crate) admission_rate: Gauge<i64, AtomicI64>,
    pub(crate) directory_version: Gauge<i64, AtomicI64>,
    pub(crate) connections_refused: Counter,
    pub(crate) certificate_reloads: Counter,
    pub(crate) certificate_failures: Counter,
    connections: [Gauge<i64, AtomicI64>; TRANSPORTS.len()],
    connections_closed: [Counter; CLOSE_REASONS.len()],
    legs: [Gauge<i64, AtomicI64>; PHASES.len()],
    outcomes: [Counter; OUTCOMES.len()],
    sip_in: [Counter; KINDS.len()],
    sip_out: [Counter; KINDS.len()],
    build: Family<BuildLabels, Gauge<i64, AtomicI64>>,
    setup: HistogramWithExemplars<TraceLabel>,
    trunks: TrunkMetrics,
    media_quality: MediaQualityMetrics,
    pub(crate) call_legs: CallLegMetrics,
    pub(crate) bots: VoiceBotMetrics,
    pub(crate) speech: SpeechRecognitionMetrics,
    pub(crate) campaigns: CampaignMetrics,
    pub(crate) recording: RecordingMetrics,
    /// The health of the trunks and the recording store. The nodes export it as metrics.
    pub(crate) health: health::HealthTracker,
    admission: [Counter; AdmissionStats::NAMES.len()],
    media: MediaPlaneMetrics,
    pub(crate) certificates: CertificateMetrics,
}

impl GatewayMetrics {
    pub(crate) fn new() -> Self {
        let mut all = Registry::default();
        all.register_collector(Box::new(telemetry::ProcessMetrics::start()));
        let certificates = CertificateMetrics::register(&mut all);
        let registry = all.sub_registry_with_prefix("cordboard_gateway");

        // Calls and registrations. The released metric names differ from some of the field names.
        let mut counter = |name: &str, help: &str| {
            let counter = Counter::default();
            registry.register(name, help, counter.clone());
            counter
        };
        let calls_offered = counter(
            "calls_offered",
            "Incoming calls (INVITEs) submitted to the cluster for routing",
        );
        let calls_refused = counter(
            "calls_refused",
            "Incoming calls that the gateway refused because a capacity limit was reached, the caller's RTP address \
             was not allowed, or the cluster rejected the call or did not answer in time. A trunk's refused \
             connection counts as one call",
        );
        let calls_out_refused = counter(
            "calls_out_refused",
            "Outbound calls refused because the agent reached the limit of outbound calls or minutes",
        );
        let registrations = counter("registrations", "Authenticated SIP REGISTER requests");
        let flows_lost = counter(
            "flows_lost",
            "SIP registrations removed because the phone's connection closed",
        );
        let egress_refused = counter(
            "egress_refused",
            "SIP and RTP destinations that were blocked because the address is not allowed",
        );

        // The legs that the cluster orders, and their failover.
        let orders = counter(
            "orders",
            "Call control instructions, such as to ring or hang up a call leg, that the gateway received from the \
             cluster",
        );
        let legs_lost = counter(
            "legs_lost",
            "Call legs ended because the gateway or the cluster had lost their state",
        );
        let failovers = counter(
            "take_overs",
            "Call legs that failed over from another gateway to this gateway",
        );
        let legs_yielded = counter(
            "legs_yielded",
            "Call legs that failed over from this gateway to another gateway",
        );

        // Sockets and connections.
        let relayed =
            counter("relayed", "SIP messages forwarded to the gateway that owns the call");
        let media_ports_missing =
            counter("media_ports_missing", "Call legs ended because no RTP port was free");
        let datagrams_dropped = counter(
            "datagrams_dropped",
            "SIP datagrams dropped because a worker queue or the socket buffer was full",
        );
        let hep_packets_dropped = counter(
            "sip_copies_lost",
            "SIP capture packets for the HEP server (`--hep`) dropped because the send queue was full",
        );
        let connections_refused = counter(
            "sip_connections_refused",
            "SIP connections refused because of a connection limit",
        );
        let certificate_failures =
            counter("certificate_failures", "Failed reloads of the SIP TLS certificate");
        let certificate_reloads =
            counter("certificate_reloads", "Successful reloads of the SIP TLS certificate");
        let shard_sessions = counter(
            "link_sessions",
            "Number of times that the gateway connected to the leader node of a shard (Raft group) and synchronised \
             its call state",
        );

        // The gateway's current state.
        let mut gauge = |name: &str, help: &str| {
            let gauge = Gauge::default();
            registry.register(name, help, gauge.clone());
            gauge
        };
        let commands_pending = gauge(
            "commands_pending",
            "Commands (such as call events) that the gateway has sent to the cluster and that have no reply yet",
        );
        let ready = gauge("ready", "1 if the gateway passes its `/ready` probe, otherwise 0");
        let faulty =
            gauge("faulty", "1 if the gateway has a fault of its own, which its log names");
        let prompts_missing = gauge(
            "prompts_missing",
            "Prompts whose audio this gateway has not loaded yet. Callers hear two tones in place of a missing prompt",
        );
        let admission_rate = gauge(
            "admission_rate",
            "Number of new SIP requests per second that the gateway's overload protection currently allows, across \
             all SIP worker threads",
        );
        let directory_version = gauge(
            "directory_version",
            "Version of the configuration (phone numbers, agent passwords, trunks, centre settings, tenants and \
             nodes) that this gateway has loaded, or 0 if none. This metric normally reaches the value of \
             `cordboard_node_directory_version` within a second. A gateway that cannot load a newer configuration \
             logs the reason and keeps using its current version",
        );

        let build = Family::default();
        registry.register(
            "build_info",
            "Always 1. The labels give the gateway's ID and release",
            build.clone(),
        );

        let setup = HistogramWithExemplars::new(SETUP_SECONDS.into_iter());
        let help = "Call setup latency: the time from submitting an INVITE to the cluster until the routing \
                    decision, after which the caller hears ringback or audio. The histogram buckets include \
                    exemplars that link to OpenTelemetry traces";
        registry.register_with_unit("call_setup", help, Unit::Seconds, setup.clone());

        // Each feature registers its own metrics.
        let media = MediaPlaneMetrics::new(registry);
        let media_quality = MediaQualityMetrics::new(registry);
        let call_legs = CallLegMetrics::new(registry);
        let bots = VoiceBotMetrics::new(registry);
        let speech = SpeechRecognitionMetrics::new(registry);
        let campaigns = CampaignMetrics::new(registry);
        let recording = RecordingMetrics::new(registry);
        let trunks = TrunkMetrics::new(registry);

        Self {
            calls_offered,
            calls_refused,
            calls_out_refused,
            registrations,
            flows_lost,
            egress_refused,
            orders,
            legs_lost,
            failovers,
            legs_yielded,
            relayed,
            media_ports_missing,
            datagrams_dropped,
            hep_packets_dropped,
            shard_sessions,
            commands_pending,
            ready,
            faults: OwnFaults::default(),
            faulty,
            prompts_missing,
            admission_rate,
            directory_version,
            build,
            setup,
            trunks,
            media_quality,
            call_legs,
            bots,
            speech,
            campaigns,
            recording,
            health: health::HealthTracker::default(),
            connections_refused,
            certificate_reloads,
            certificate_failures,
            // These have a fixed set of label values, so that every series exists from the start.
            calls_rejected: counters(
                registry,
                "calls_rejected",
                "Incoming calls that the gateway or a routing rule turned away, as in `cordctl call list --refused`",
                "cause",
                &RefusalCause::ALL.map(RefusalCause::name),
            ),
            connections: gauges(
                registry,
                "sip_connections",
                "Open SIP connections, inbound and outbound",
                "transport",
                &TRANSPORTS.map(|(_, name)| name),
            ),
            connections_closed: counters(
                registry,
                "sip_connections_closed",
                "Closed SIP connections, by reason: `ended` (normal close or network error), `idle` (idle timeout), \
                 `slow` (no complete message in time), `unreadable` (invalid or oversized message), `unwritable` \
                 (the peer stopped reading), `handshake` (TLS or WebSocket handshake failed), `unconnected` \
                 (outbound connection failed)",
                "reason",
                &CLOSE_REASONS.map(|(_, name)| name),
            ),
            legs: gauges(
                registry,
                "legs",
                "Current call legs, by phase: `offered` (waiting for routing), `alerting` (the caller hears \
                 ringback), `ringing` (outbound, not answered yet), `answered` (no audio yet), `listening` (playing \
                 a prompt or music), `joined` (bridged), `ended` (waiting for the cluster to confirm the hang-up)",
                "phase",
                &PHASES.map(|(_, name)| name),
            ),
            outcomes: counters(
                registry,
                "outcomes",
                "Replies from the cluster to the gateway's commands (such as call events), by result. If the cluster \
                 replies `unavailable`, the gateway sends the same command again",
                "result",
                &OUTCOMES,
            ),
            sip_in: counters(
                registry,
                "sip_in",
                "SIP messages received, by method or response class",
                "kind",
                &KINDS,
            ),
            sip_out: counters(
                registry,
                "sip_out",
                "SIP messages sent, by method or response class",
                "kind",
                &KINDS,
            ),
            admission: counters(
                registry,
                "admission",
                "Incoming SIP messages, by the decision of the gateway's overload protection (the `verdict` label). \
                 The verdicts for accepted SIP messages are `passed_new` (new requests), `passed_standing` (responses \
                 and in-dialog requests), `passed_again` (retransmissions) and `passed_emergency` (emergency calls). \
                 The verdicts `refused_source` and `refused_rate` count requests rejected with SIP 503 by the \
                 per-source (or per-trunk) rate limit and by the overall rate limit. The verdict `refused_delay` \
                 counts requests rejected with SIP 503 because they waited too long to be processed. The verdict \
                 `refused_pending` counts requests rejected with SIP 503 because the cluster had a backlog, \
                 and `refused_media` calls rejected because the media threads were nearly full. The \
                 verdict `refused_again` counts retransmitted requests that were rejected with SIP 503. The verdict \
                 `dropped` counts packets that got no response because they were not SIP or came from a source that \
                 was flooding the gateway",
                "verdict",
                &AdmissionStats::NAMES,
            ),
            media,
            certificates,
            registry: all,
        }
    }

    /// Updates the gauge of call legs per phase when a leg changes phase. `from` is `None` for a
    /// new leg, and `to` is `None` for a leg that is removed.
    pub(crate) fn record_leg_phase(&self, from: Option<CallLegPhase>, to: Option<CallLegPhase>) {
        for (position, (phase, _)) in PHASES.iter().enumerate() {
            let change = i64::from(Some(*phase) == to) - i64::from(Some(*phase) == from);
            if change != 0 {
                self.legs[position].inc_by(change);
            }
        }
    }

    /// Adjusts the gauge of open connections by `change`.
    pub(crate) fn add_connections(&self, transport: sip::Transport, change: i64) {
        if let Some(position) = TRANSPORTS.iter().position(|(other, _)| *other == transport) {
            self.connections[position].inc_by(change);
        }
    }

    pub(crate) fn connection_closed(&self, reason: ConnectionCloseReason) {
        if let Some(position) = CLOSE_REASONS.iter().position(|(other, _)| *other == reason) {
            self.connections_closed[position].inc();
        }
    }

    pub(crate) fn count_outcome(&self, result: &str) {
        if let Some(position) = OUTCOMES.iter().position(|name| *name == result) {
            self.outcomes[position].inc();
        }
    }

    /// Sets the build info metric for this gateway.
    pub(crate) fn set_build_info(&self, id: &str) {
        let version = telemetry::release().to_owned();
        self.build.get_or_create(&[("id", id.to_owned()), ("version", version)]).set(1);
    }

    /// Records `took_ms` as the call setup latency if the command submitted a new call
    /// (`OfferCall`). Other commands are ignored.
    pub(crate) fn record_command_latency(
        &self,
        request: &ShardCommand,
        took_ms: u64,
        traces: CallTraceSampler,
    ) {
        if let Some(Kind::OfferCall(_)) = &request.command.kind {
            let trace = traces.exemplar(&request.command, took_ms);
            self.setup.observe(took_ms as f64 / 1_000.0, trace.map(|id| [("trace_id", id)]), None);
        }
    }

    pub(crate) fn sip_in(&self, start: StartLine<'_>) {
        self.sip_in[kind_index(start)].inc();
    }

    /// Records the media quality of an ended leg.
    pub(crate) fn record_media_quality(&self, quality: &media::QualityReport) {
        self.media_quality.record(quality);
    }

    /// Sets the trunk gauges to the trunks' current status.
    pub(crate) fn trunks(&self, statuses: &[TrunkStatus]) {
        self.trunks.set(statuses);
    }

    /// Updates the admission control metrics from one SIP worker's cumulative counters. Each metric
    /// grows by the difference between `now` and the previous reading, `before`.
    pub(crate) fn admission(&self, before: &AdmissionStats, now: &AdmissionStats) {
        for ((counter, before), now) in self.admission.iter().zip(before.values()).zip(now.values())
        {
            if now > before {
                counter.inc_by(now - before);
            }
        }
    }

    pub(crate) fn sip_out(&self, start: StartLine<'_>) {
        self.sip_out[kind_index(start)].inc();
    }

    /// Sets the media plane metrics to their current values.
    pub(crate) fn media(&self, plane: &media::MediaPlane) {
        self.media.load.set(plane.load().into());
        self.media.set(plane.open_legs(), |counter| plane.count(counter));
        self.media.transcoded_legs.set(i64::try_from(plane.transcoded_legs()).unwrap_or(i64::MAX));
    }

    /// Returns all metrics as OpenMetrics text.
    pub(crate) fn encode_text(&self) -> String {
        let mut text = String::new();
        // Writing to a String cannot fail.
        let _ = encode(&mut text, &self.registry);
        text
    }
}

/// Returns OpenMetrics text with at least one series of every metric. `docs/reference/metrics.md` is
/// generated from it.
#[must_use]
pub fn metrics_sample() -> String {
    let metrics = GatewayMetrics::new();
    // The OpenMetrics output omits a metric that has no series, so each metric that starts empty
    // gets one here.
    metrics.set_build_info("g1");
    metrics.trunks(&[TrunkStatus {
        name: "carrier".to_owned(),
        up: 0,
        down: 0,
        calls: 0,
        registered: Some(false),
    }]);
    metrics.record_media_quality(&media::QualityReport {
        packets_received: 1,
        packets_sent: 1,
        remote_packets_lost: Some(0),
        jitter_ms: Some(0),
        remote_jitter_ms: Some(0),
        ..media::QualityReport::default()
    });
    let audio = Some(proto::v1::RtpStatistics { mos_x100: 440, ..Default::default() });
    let quality = proto::v1::LegMediaQuality { received: audio, sent: audio, ..Default::default() };
    metrics.call_legs.count_end("", false);
    metrics.call_legs.record_quality("", &quality);
    metrics.media.set(0, |_| 0);
    metrics.encode_text()
}

fn counters<const N: usize>(
    registry: &mut Registry,
    name: &str,
    help: &str,
    label: &'static str,
    values: &[&'static str; N],
) -> [Counter; N] {
    let family = Family::<Labels, Counter>::default();
    registry.register(name, help, family.clone());
    values.map(|value| family.get_or_create(&[(label, value)]).clone())
}

fn gauges<const N: usize>(
    registry: &mut Registry,
    name: &str,
    help: &str,
    label: &'static str,
    values: &[&'static str; N],
) -> [Gauge<i64, AtomicI64>; N] {
    let family = Family::<Labels, Gauge<i64, AtomicI64>>::default();
    registry.register(name, help, family.clone());
    values.map(|value| family.get_or_create(&[(label, value)]).clone())
}

/// Returns the index of a SIP message's label in `KINDS`.
fn kind_index(start: StartLine<'_>) -> usize {
    let known = match start {
        StartLine::Response([class @ b'1'..=b'6', ..]) => {
            Some(FIRST_CLASS + usize::from(class - b'1'))
        }
        StartLine::Request { method, .. } => {
            KINDS[..FIRST_CLASS].iter().position(|known| known.as_bytes() == method)
        }
        StartLine::Response(_) | StartLine::Ping | StartLine::NotSip => None,
    };
    known.unwrap_or(KINDS.len() - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_counted_by_method_and_class() {
        let metrics = GatewayMetrics::new();
        metrics.sip_in(StartLine::read(b"INVITE sip:x SIP/2.0\r\n"));
        metrics.sip_in(StartLine::read(b"INVITED sip:x SIP/2.0\r\n"));
        metrics.sip_out(StartLine::read(b"SIP/2.0 180 Ringing\r\n"));
        metrics.sip_out(StartLine::read(b"SIP/2.0 "));
        let text = metrics.encode_text();
        assert!(text.contains(r#"cordboard_gateway_sip_in_total{kind="INVITE"} 1"#), "{text}");
        assert!(text.contains(r#"cordboard_gateway_sip_in_total{kind="other"} 1"#), "{text}");
        assert!(text.contains(r#"cordboard_gateway_sip_out_total{kind="1xx"} 1"#), "{text}");
    }

    #[test]
    fn media_quality_is_recorded_per_direction() {
        let metrics = GatewayMetrics::new();
        let (packets_received, packets_lost) = (95, 5);
        metrics.record_media_quality(&media::QualityReport {
            packets_received,
            packets_lost,
            ..media::QualityReport::default()
        });
        let far_end_packets_lost = Some(10);
        let sent = media::QualityReport {
            packets_sent: 100,
            remote_packets_lost: far_end_packets_lost,
            round_trip_ms: Some(40),
            ..Default::default()
        };
        metrics.record_media_quality(&sent);
        let text = metrics.encode_text();
        for line in [
            r#"sound_loss_ratio_sum{way="received"} 0.05"#,
            r#"sound_loss_ratio_sum{way="sent"} 0.1"#,
            "sound_round_trip_seconds_sum 0.04",
        ] {
            assert!(text.contains(line), "{line} is missing from {text}");
        }
    }

    #[test]
    fn leg_gauge_follows_phase_changes() {
        let metrics = GatewayMetrics::new();
        metrics.record_leg_phase(None, Some(CallLegPhase::Offered));
        metrics.record_leg_phase(Some(CallLegPhase::Offered), Some(CallLegPhase::Listening));
        assert!(metrics.encode_text().contains(r#"{phase="listening"} 1"#));
        metrics.record_leg_phase(Some(CallLegPhase::Listening), None);
        assert!(metrics.encode_text().contains(r#"{phase="listening"} 0"#));
    }

    #[test]
    fn slow_call_setup_has_a_trace_exemplar() {
        let metrics = GatewayMetrics::new();
        metrics.setup.observe(0.3, Some([("trace_id", "4bf92f35".to_owned())]), None);
        let text = metrics.encode_text();
        assert!(
            text.contains(r#"call_setup_seconds_bucket{le="0.5"} 1 # {trace_id="4bf92f35"} 0.3"#),
            "{text}"
        );
    }
}
