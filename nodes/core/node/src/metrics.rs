//! The node's Prometheus metrics and their text encoding. Labels never contain personal data.

use std::sync::atomic::{AtomicI64, AtomicU64};

use api_types::TenantName;
use prometheus_client::{
    encoding::{
        EncodeLabelSet,
        text::{encode_eof, encode_registry},
    },
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::{Metric, Registry, Unit},
};
use proto::v1::{Channel, Counts, QueueInfo};
use telemetry::{CertificateMetrics, raise_counter};

use crate::resource_limits;

pub mod campaign_metrics;
pub mod cluster_metrics;
pub mod conversation_hub_metrics;
pub mod dependency_metrics;
pub mod email_metrics;
pub mod history_metrics;
pub mod http_lookup_metrics;
mod machine_metrics;
pub mod mailbox_metrics;
pub mod recording_metrics;
pub mod sms_metrics;
mod text_queue_metrics;
pub mod transcript_metrics;
pub mod webhook_metrics;

use campaign_metrics::CampaignMetrics;
use cluster_metrics::ClusterMetrics;
use conversation_hub_metrics::ConversationHubMetrics;
use dependency_metrics::DependencyMetrics;
use email_metrics::EmailMetrics;
use history_metrics::HistoryMetrics;
use http_lookup_metrics::HttpLookupMetrics;
use mailbox_metrics::MailboxMetrics;
use recording_metrics::RecordingMetrics;
use sms_metrics::SmsMetrics;
use text_queue_metrics::TextQueueMetrics;
use transcript_metrics::TranscriptMetrics;
use webhook_metrics::WebhookMetrics;

/// The labels of a per-shard metric.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ShardLabel {
    /// The shard number.
    pub shard: u32,
}

/// The labels of a per-tenant metric.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct TenantLabel {
    /// The shard that hosts the tenant.
    pub shard: u32,
    /// The tenant number.
    pub tenant: u32,
}

/// The labels of `tenant_info`, which maps a tenant's number to its name.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct TenantInfoLabel {
    /// The shard that hosts the tenant.
    pub shard: u32,
    /// The tenant number.
    pub tenant: u32,
    /// The configured name of the tenant.
    pub tenant_name: String,
}

trait RegistryExt {
    /// Creates a metric, and registers it.
    fn add<M: Metric + Default + Clone>(&mut self, name: &str, help: &str) -> M;
}

impl RegistryExt for Registry {
    fn add<M: Metric + Default + Clone>(&mut self, name: &str, help: &str) -> M {
        let metric = M::default();
        self.register(name, help, metric.clone());
        metric
    }
}

/// A counter that earlier releases exported as a gauge. The gauge keeps its name, so that existing
/// queries work.
#[derive(Debug)]
pub struct CounterWithGaugeAlias(Counter, Gauge);

impl CounterWithGaugeAlias {
    fn register(registry: &mut Registry, name: &str, alias: &str, help: &str) -> Self {
        Self(registry.add(name, help), registry.add(alias, &deprecation_help(name)))
    }

    /// Sets the total since the node started.
    pub fn set(&self, total: u64) {
        raise_counter(&self.0, total);
        self.1.set(gauge_value(total));
    }
}

fn deprecation_help(counter: &str) -> String {
    format!(
        "Deprecated: use the counter `cordboard_node_{counter}_total`, which has the same value"
    )
}

/// A family of counters with one label, whose values come from a fixed set.
type LabelledCounters = Family<[(&'static str, &'static str); 1], Counter>;

/// A family of per-tenant gauges.
pub type TenantGauges = Family<TenantLabel, Gauge<i64, AtomicI64>>;

/// The labels of a per-queue metric.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct QueueLabel {
    /// The shard that hosts the queue's tenant.
    pub shard: u32,
    /// The number of the queue's tenant.
    pub tenant: u32,
    /// The configured name of the queue.
    pub queue: String,
}

/// A family of per-queue integer gauges.
type QueueGauges = Family<QueueLabel, Gauge<i64, AtomicI64>>;
/// A family of per-queue floating-point gauges.
type QueueFloatGauges = Family<QueueLabel, Gauge<f64, AtomicU64>>;

/// Maximum number of queues per tenant for which Prometheus gauges are exported. The first queues
/// by name are chosen; use `cordctl` to see the others.
pub const QUEUES_MAX: usize = 200;

/// The per-queue gauges, which are read from this node's replicas.
#[derive(Debug, Clone, Default)]
pub struct QueueMetrics {
    waiting: QueueGauges,
    ready: QueueGauges,
    answered: QueueGauges,
    abandoned: QueueGauges,
    answered_total: Family<QueueLabel, Counter>,
    abandoned_total: Family<QueueLabel, Counter>,
    longest_wait: QueueFloatGauges,
    service_level: QueueFloatGauges,
    speed_of_answer: QueueFloatGauges,
    text_queues: TextQueueMetrics,
}

impl QueueMetrics {
    fn register(&self, registry: &mut Registry) {
        let mut family = |name: &str, help: &str, family: &QueueGauges| {
            registry.register(name, help, family.clone())
        };
        family(
            "queue_calls_waiting",
            "Calls waiting in the queue, including calls that are ringing an agent (reported for at most 200 queues \
             per shard)",
            &self.waiting,
        );
        family(
            "queue_agents_ready",
            "Agents of the queue who are available to take a call (reported for at most 200 queues per shard)",
            &self.ready,
        );
        for (outcome, counter, gauge) in [
            ("answered", &self.answered_total, &self.answered),
            ("abandoned", &self.abandoned_total, &self.abandoned),
        ] {
            let name = format!("queue_{outcome}_calls");
            registry.register(
                format!("queue_calls_{outcome}"),
                deprecation_help(&name),
                gauge.clone(),
            );
            let help = format!(
                "Calls {outcome} since the queue was created (reported for at most 200 queues per shard)"
            );
            registry.register(name, help, counter.clone());
        }
        let help =
            "Wait time of the oldest call in the queue (reported for at most 200 queues per shard)";
        registry.register_with_unit(
            "queue_longest_wait",
            help,
            Unit::Seconds,
            self.longest_wait.clone(),
        );
        let help = "Service level in the current 15-minute interval: the share of calls answered within the queue's \
                    target time (reported for at most 200 queues per shard)";
        registry.register("queue_service_level_ratio", help, self.service_level.clone());
        let help = "Average speed of answer (ASA) in the current 15-minute interval (reported for at most 200 queues \
            per shard)";
        registry.register_with_unit(
            "queue_answer",
            help,
            Unit::Seconds,
            self.speed_of_answer.clone(),
        );
        self.text_queues.register(registry);
    }

    /// Removes the gauges of all queues, so that deleted queues disappear.
    pub fn clear(&self) {
        for family in [&self.waiting, &self.ready, &self.answered, &self.abandoned] {
            family.clear();
        }
        self.text_queues.clear();
        self.answered_total.clear();
        self.abandoned_total.clear();
        for family in [&self.longest_wait, &self.service_level, &self.speed_of_answer] {
            family.clear();
        }
    }

    /// Sets the gauges of one queue.
    pub fn set(&self, shard: u32, tenant: u32, queue: QueueInfo) {
        if queue.channel() != Channel::Voice {
            self.text_queues.set(shard, tenant, queue);
            return;
        }
        let label = QueueLabel { shard, tenant, queue: queue.name };
        let set = |family: &QueueGauges, value: u64| {
            family.get_or_create_owned(&label).set(gauge_value(value));
        };
        set(&self.waiting, u64::from(queue.waiting) + u64::from(queue.offered));
        set(&self.ready, queue.agents_ready.into());
        set(&self.answered, queue.calls_answered);
        set(&self.abandoned, queue.calls_abandoned);
        raise_counter(&self.answered_total.get_or_create_owned(&label), queue.calls_answered);
        raise_counter(&self.abandoned_total.get_or_create_owned(&label), queue.calls_abandoned);
        let set = |family: &QueueFloatGauges, value: f64| {
            family.get_or_create_owned(&label).set(value);
        };
        set(&self.longest_wait, queue.longest_wait_ms as f64 / 1_000.0);
        // Omit the service level and the average speed of answer while the queue has had no calls.
        // A service level of 0 would trigger alerts.
        let now = queue.now.unwrap_or_default();
        now.service_level_permille()
            .into_iter()
            .for_each(|ratio| set(&self.service_level, ratio as f64 / 1_000.0));
        now.asa_ms().into_iter().for_each(|ms| set(&self.speed_of_answer, ms as f64 / 1_000.0));
    }
}

/// The labels of `build_info`: the node ID and the release version.
type BuildLabels = [(&'static str, String); 2];

/// All Prometheus metrics of a node.
#[derive(Debug)]
pub struct NodeMetrics {
    registry: Registry,
    build: Family<BuildLabels, Gauge<i64, AtomicI64>>,
    /// Commands applied by this node's replicas.
    pub commands_applied: Counter,
    /// 1 if this node leads the shard, otherwise 0.
    pub leads: Family<ShardLabel, Gauge<i64, AtomicI64>>,
    /// The last applied log index of each shard.
    pub applied_index: Family<ShardLabel, Gauge<i64, AtomicI64>>,
    /// The Raft term of each shard.
    pub term: Family<ShardLabel, Gauge<i64, AtomicI64>>,
    /// Calls waiting in queues.
    pub calls_waiting: TenantGauges,
    /// Calls connected to an agent.
    pub calls_talking: TenantGauges,
    /// Agents who are ready for a call.
    pub agents_ready: TenantGauges,
    /// How far each tenant's log time is ahead of the node's time.
    pub(crate) log_time_ahead: TenantGauges,
    pub(crate) machine: machine_metrics::MachineMetrics,
    /// The name of each tenant.
    pub tenant_info: Family<TenantInfoLabel, Gauge>,
    /// The tenants that this node has quarantined.
    pub tenant_quarantined: Family<TenantInfoLabel, Gauge>,
    /// When the latest backup was taken, in Unix seconds.
    pub last_backup: Gauge,
    /// When the node's certificates expire.
    pub certificates: CertificateMetrics,
    /// The per-queue gauges.
    pub queues: QueueMetrics,
    /// Flushes of the Raft log to disk.
    pub log_flushes: CounterWithGaugeAlias,
    /// Batches of Raft log entries written to disk.
    pub log_batches: CounterWithGaugeAlias,
    /// CDRs and events that are waiting to be written to disk.
    pub records_buffered: Gauge<i64, AtomicI64>,
    /// The number of gaps in this node's stored CDRs and events that other nodes may be able to
    /// fill.
    pub record_gaps: Gauge<i64, AtomicI64>,
    /// Audio files that this node has yet to copy from other nodes.
    pub audio_missing: Gauge<i64, AtomicI64>,
    /// The number of standalone worker processes (`cordboard worker`) that are connected to this
    /// node.
    pub workers: Gauge<i64, AtomicI64>,
    /// The version of the configuration that this node sends to gateways.
    pub directory_version: Gauge<i64, AtomicI64>,
    /// The total and free bytes of the disk.
    pub disk: [Gauge<i64, AtomicI64>; 2],
    /// The metrics about Raft, snapshots and placement.
    pub cluster: ClusterMetrics,
    /// The metrics about HTTP lookups in IVR flows.
    pub lookups: HttpLookupMetrics,
    /// The metrics about webhook deliveries.
    pub webhooks: WebhookMetrics,
    /// The metrics about text messages.
    pub sms: SmsMetrics,
    /// The metrics about the messages of conversations.
    pub conversation_hubs: ConversationHubMetrics,
    /// The e-mails of inboxes.
    pub mailboxes: MailboxMetrics,
    /// The metrics about stored call recordings.
    pub recordings: RecordingMetrics,
    /// The metrics about outbound campaigns.
    pub campaigns: CampaignMetrics,
    /// The metrics about transcription.
    pub transcripts: TranscriptMetrics,
    /// The metrics about voicemail and report e-mails.
    pub emails: EmailMetrics,
    /// The metrics about the export to the history database.
    pub history: HistoryMetrics,
    /// The health of the external systems.
    pub dependencies: DependencyMetrics,
    /// Connections refused because of an untrusted certificate or a connection limit.
    pub connections_refused: CounterWithGaugeAlias,
}

impl Default for NodeMetrics {
    fn default() -> Self {
        let mut all = Registry::default();
        all.register_collector(Box::new(telemetry::ProcessMetrics::start()));
        let certificates = CertificateMetrics::register(&mut all);
        let registry = all.sub_registry_with_prefix("cordboard_node");
        resource_limits::register(registry);
        fair_share::register_metrics(registry);

        // Each feature registers its own metrics.
        let queues = QueueMetrics::default();
        queues.register(registry);
        let cluster = ClusterMetrics::default();
        cluster.register(registry);
        let lookups = HttpLookupMetrics::default();
        lookups.register(registry);
        let webhooks = WebhookMetrics::default();
        webhooks.register(registry);
        let sms = SmsMetrics::default();
        sms.register(registry);
        let conversation_hubs = ConversationHubMetrics::default();
        conversation_hubs.register(registry);
        let mailboxes = MailboxMetrics::default();
        mailboxes.register(registry);
        let recordings = RecordingMetrics::default();
        recordings.register(registry);
        let campaigns = CampaignMetrics::default();
        campaigns.register(registry);
        let transcripts = TranscriptMetrics::default();
        transcripts.register(registry);
        let emails = EmailMetrics::default();
        emails.register(registry);
        let history = HistoryMetrics::default();
        history.register(registry);
        let dependencies = DependencyMetrics::default();
        dependencies.register(registry);

        Self {
            build: registry.add(
                "build_info",
                "Always 1. The labels give the node's ID and release version",
            ),
            commands_applied: registry.add(
                "commands_applied",
                "Raft log commands (such as call events and agent state changes) applied by all shard replicas on \
                 this node",
            ),

            // The Raft state of each replica.
            leads: registry.add("shard_leads", "1 if this node is the Raft leader of the shard, otherwise 0"),
            applied_index: registry.add(
                "shard_applied_index",
                "Index of the last Raft log entry that this node's replica of the shard has applied",
            ),
            term: registry.add("shard_term", "Current Raft term of this node's replica of the shard"),

            // Tenants are labelled by number. `tenant_info` maps the numbers to names.
            calls_waiting: registry.add(
                "calls_waiting",
                "Number of calls waiting in the tenant's queues, as seen by this node",
            ),
            calls_talking: registry.add(
                "calls_talking",
                "Number of the tenant's calls that are connected to an agent, as seen by this node",
            ),
            agents_ready: registry.add(
                "agents_ready",
                "Number of the tenant's agents who are ready for a call, as seen by this node",
            ),
            log_time_ahead: registry.add(
                "log_time_ahead_seconds",
                "How far the time of the tenant's latest command is in the future. Opening hours and records follow \
                 that time",
            ),
            machine: machine_metrics::MachineMetrics::register(registry),
            tenant_info: registry.add(
                "tenant_info",
                "Always 1. The `tenant_name` label gives the name of the tenant whose number is in the `tenant` label of \
                 other metrics",
            ),
            tenant_quarantined: registry.add(
                "tenant_quarantined",
                "1 while this node has quarantined the tenant because one of its commands panicked, and otherwise absent",
            ),

            // These counters were released as gauges, whose names must keep working.
            log_flushes: CounterWithGaugeAlias::register(
                registry,
                "raft_log_flushes",
                "log_flushes",
                "Flushes of the Raft log to disk",
            ),
            log_batches: CounterWithGaugeAlias::register(
                registry,
                "raft_log_batches",
                "log_batches",
                "Batches of Raft log entries written to disk",
            ),
            connections_refused: CounterWithGaugeAlias::register(
                registry,
                "grpc_connections_refused",
                "connections_refused",
                "gRPC connections refused because of an untrusted certificate, a TLS handshake timeout or a connection \
                 limit",
            ),

            // The node's current state.
            last_backup: registry.add(
                "last_backup_timestamp_seconds",
                "When the latest backup that `cordctl backup save` stored successfully was taken, in seconds since the \
                 Unix epoch, or 0 if none is known. Backups are recorded from cluster version 14",
            ),
            records_buffered: registry.add(
                "records_buffered",
                "Call detail records (CDRs) and events that are waiting to be written to disk",
            ),
            record_gaps: registry.add(
                "record_gaps",
                "Number of gaps in this node's copy of the call detail records (CDRs) and events, caused by downtime, \
                 joining the cluster late or losing a disk. The node copies missing call records from other nodes. If no \
                 node has a copy of the missing call records, this metric counts the gap until their retention period \
                 ends",
            ),
            audio_missing: registry.add(
                "sounds_missing",
                "Prompt and voicemail audio files that this node has yet to copy from other nodes",
            ),
            workers: registry.add(
                "workers",
                "Number of separate workers (`cordboard worker`) that are connected to this node",
            ),
            directory_version: registry.add(
                "directory_version",
                "Version of the data that this node sends to gateways, such as phone numbers, trunks and SIP credentials. \
                 After a configuration change, `cordboard_gateway_directory_version` on each gateway should equal this \
                 metric within a second",
            ),
            disk: [
                registry.add("disk_size_bytes", "Size of the file system that holds `--dir`"),
                registry.add("disk_free_bytes", "Free space on the file system that holds `--dir`"),
            ],

            certificates,
            queues,
            cluster,
            lookups,
            webhooks,
            sms,
            conversation_hubs,
            mailboxes,
            recordings,
            campaigns,
            transcripts,
            emails,
            history,
            dependencies,
            registry: all,
        }
    }
}

impl NodeMetrics {
    /// Sets the `build_info` metric for this node ID.
    pub fn set_build_info(&self, id: &str) {
        let version = telemetry::release().to_owned();
        self.build.get_or_create_owned(&[("id", id.to_owned()), ("version", version)]).set(1);
    }

    /// Encodes all metrics in the OpenMetrics text format.
    #[must_use]
    pub fn text(&self) -> String {
        self.text_with(None)
    }

    /// Encodes all metrics together with those of the embedded worker.
    pub(crate) fn text_with(&self, worker: Option<&Registry>) -> String {
        let mut text = String::new();
        // Writing to a String cannot fail.
        for registry in std::iter::once(&self.registry).chain(worker) {
            let _ = encode_registry(&mut text, registry);
        }
        let _ = encode_eof(&mut text);
        text
    }
}

/// Returns OpenMetrics text with at least one series of every metric. `docs/reference/metrics.md` is
/// generated from it.
#[must_use]
pub fn metrics_sample() -> String {
    let metrics = NodeMetrics::default();
    metrics.set_build_info("n1");
    fair_share::add_sample_metrics();
    for family in [&metrics.leads, &metrics.applied_index, &metrics.term] {
        family.get_or_create_owned(&ShardLabel { shard: 1 }).set(0);
    }
    for family in [
        &metrics.calls_waiting,
        &metrics.calls_talking,
        &metrics.agents_ready,
        &metrics.log_time_ahead,
    ] {
        family.get_or_create_owned(&TenantLabel { shard: 1, tenant: 1 }).set(0);
    }
    let tenant = TenantInfoLabel { shard: 1, tenant: 1, tenant_name: "main".to_owned() };
    metrics.tenant_info.get_or_create_owned(&tenant).set(1);
    metrics.tenant_quarantined.get_or_create_owned(&tenant).set(1);
    metrics.certificates.set([("cluster", Some(0))]);
    let queue = QueueLabel { shard: 1, tenant: 1, queue: "support".to_owned() };
    // `QueueMetrics::set` omits the service level and the speed of answer for a queue without
    // calls. Create both gauges here, so that they appear in the generated documentation.
    for family in [&metrics.queues.service_level, &metrics.queues.speed_of_answer] {
        family.get_or_create_owned(&queue).set(0.0);
    }
    metrics.queues.set(
        queue.shard,
        queue.tenant,
        QueueInfo { name: queue.queue, ..QueueInfo::default() },
    );
    let now = Some(Counts { offered: 1, ..Counts::default() });
    let (name, channel) = ("web-support".to_owned(), Channel::Chat.into());
    metrics.queues.set(1, 1, QueueInfo { name, channel, now, ..QueueInfo::default() });
    let dependencies = health::DependencyKind::ALL.iter().map(|kind| proto::v1::DependencyStatus {
        kind: kind.declaration().label.to_owned(),
        state: proto::v1::DependencyState::Up.into(),
        ..Default::default()
    });
    metrics.dependencies.set(&dependencies.collect::<Vec<_>>());
    let provider = proto::v1::SmsProviderStatus { name: "carrier".into(), ..Default::default() };
    metrics.sms.set_provider(TenantName::DEFAULT, &provider);
    metrics.sms.set_spools(&[(TenantName::DEFAULT.into_owned(), Default::default())]);
    metrics
        .webhooks
        .set(&[proto::v1::WebhookStatus { name: "crm".into(), ..Default::default() }], 0);

    let mut campaigns = metrics.campaigns.tenant_gauges();
    let running = vec!["renewals".to_owned()];
    let lease = proto::v1::CampaignLeaseResult { running, ..Default::default() };
    campaigns.set(TenantName::DEFAULT, &lease, &[]);
    metrics.text()
}

/// Converts a count to a gauge value, saturating at `i64::MAX`.
#[must_use]
pub fn gauge_value(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sample_includes_metrics_that_start_without_series() {
        let sample = metrics_sample();
        let series: Vec<&str> = sample.lines().filter(|line| !line.starts_with('#')).collect();
        for name in [
            "shard_term{",
            "agents_ready{",
            "queue_answer_seconds{",
            "look_ups_total{",
            "mails_total{",
        ] {
            let prefix = format!("cordboard_node_{name}");
            assert!(
                series.iter().any(|line| line.starts_with(&prefix)),
                "{prefix} is missing:\n{sample}"
            );
        }
    }

    #[test]
    fn deleted_queue_disappears_from_metrics() {
        let metrics = NodeMetrics::default();
        let queue = |name: &str| QueueInfo {
            name: name.into(),
            waiting: 2,
            offered: 1,
            ..Default::default()
        };
        metrics.queues.set(1, 1, queue("sales"));
        assert!(metrics.text().contains(
            "cordboard_node_queue_calls_waiting{shard=\"1\",tenant=\"1\",queue=\"sales\"} 3"
        ));
        metrics.queues.clear();
        metrics.queues.set(1, 1, queue("support"));
        let text = metrics.text();
        assert!(text.contains("support") && !text.contains("sales"), "{text}");
    }

    #[test]
    fn totals_are_counters_and_keep_their_old_gauges() {
        let metrics = NodeMetrics::default();
        for total in [3, 5] {
            metrics.log_flushes.set(total);
            metrics.log_batches.set(total);
            metrics.connections_refused.set(total);
            let queue =
                QueueInfo { calls_answered: total, calls_abandoned: total, ..Default::default() };
            metrics.queues.set(1, 1, queue);
        }
        let text = metrics.text();
        let queue = r#"{shard="1",tenant="1",queue=""}"#;
        for (counter, gauge, labels) in [
            ("raft_log_flushes", "log_flushes", ""),
            ("raft_log_batches", "log_batches", ""),
            ("grpc_connections_refused", "connections_refused", ""),
            ("queue_answered_calls", "queue_calls_answered", queue),
            ("queue_abandoned_calls", "queue_calls_abandoned", queue),
        ] {
            for line in [
                format!("# TYPE cordboard_node_{counter} counter"),
                format!("cordboard_node_{counter}_total{labels} 5"),
                format!("cordboard_node_{gauge}{labels} 5"),
            ] {
                assert!(text.lines().any(|other| other == line), "{line} is missing from {text}");
            }
        }
    }
}
