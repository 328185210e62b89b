//! Prometheus metrics of the desk web server. Labels never contain user names or IP addresses.

use std::{sync::atomic::AtomicI64, time::Instant};

use axum::http::StatusCode;
use prometheus_client::{
    encoding::text::encode,
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};
use telemetry::CertificateMetrics;

use crate::client_limits::ClientLimitKind;

/// The `operation` label of the REST requests that match no operation.
pub(crate) const UNKNOWN_OPERATION: &str = "unknown";

/// Histogram bucket bounds for the duration of API requests, in seconds.
const REQUEST_SECONDS: [f64; 10] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 15.0];

type CounterLabels = [(&'static str, &'static str); 1];
type RestLabels = [(&'static str, String); 2];
type BuildLabels = [(&'static str, String); 2];

/// The outcome of an API request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ApiRequestOutcome {
    Done,
    /// A cluster node or the web server itself rejected the request.
    Refused,
    /// No node could process the request.
    Failed,
}

impl ApiRequestOutcome {
    const ALL: [Self; 3] = [Self::Done, Self::Refused, Self::Failed];

    const fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Refused => "refused",
            Self::Failed => "failed",
        }
    }
}

/// All Prometheus metrics of the desk web server.
pub(crate) struct DeskMetrics {
    registry: Registry,
    pub(crate) open_tabs: Gauge<i64, AtomicI64>,
    pub(crate) updates: Counter,
    pub(crate) update_bytes: Counter,
    pub(crate) streams_lost: Counter,
    pub(crate) waiting_tabs: Gauge<i64, AtomicI64>,
    pub(crate) unshared_tabs: Gauge<i64, AtomicI64>,
    pub(crate) tab_resyncs: Counter,
    pub(crate) chat_polls: Gauge<i64, AtomicI64>,
    pub(crate) certificates: CertificateMetrics,
    /// The duration of the web application's own requests.
    pub(crate) web_latency: RequestLatency,
    pub(crate) rest_latency: RequestLatency,
    requests: Family<CounterLabels, Counter>,
    log_ins: Family<CounterLabels, Counter>,
    limits: Family<CounterLabels, Counter>,
    rest_requests: Family<RestLabels, Counter>,
}

impl DeskMetrics {
    /// Registers all metrics and initialises every label value to zero.
    pub(crate) fn new(id: &str) -> Self {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(telemetry::ProcessMetrics::start()));
        let certificates = CertificateMetrics::register(&mut registry);
        let desk_registry = registry.sub_registry_with_prefix("cordboard_desk");
        fair_share::register_metrics(desk_registry);

        let build: Family<BuildLabels, Gauge> = Family::default();
        build
            .get_or_create_owned(&[
                ("id", id.to_owned()),
                ("version", telemetry::release().to_owned()),
            ])
            .set(1);
        desk_registry.register(
            "build_info",
            "Always 1. The labels id and version identify the web application process and its release",
            build,
        );

        // Live updates over WebSocket.
        let pages = Gauge::default();
        desk_registry.register(
            "pages",
            "Browser tabs that are connected to this web application process by WebSocket",
            pages.clone(),
        );
        let updates = Counter::default();
        desk_registry.register(
            "news",
            "Live call, queue and agent updates sent to browser tabs over WebSocket",
            updates.clone(),
        );
        let watches_lost = Counter::default();
        desk_registry.register(
            "watches_lost",
            "Number of times that the web application lost its stream of live call and agent updates from a node and \
             retried on another node",
            watches_lost.clone(),
        );
        let update_bytes = Counter::default();
        desk_registry.register(
            "live_sent_bytes",
            "Bytes of live data sent to browser tabs over WebSocket",
            update_bytes.clone(),
        );
        let waiting_tabs = Gauge::default();
        desk_registry.register(
            "tabs_waiting",
            "Browser tabs that wait for their first live data from a node, as they do after a failover",
            waiting_tabs.clone(),
        );
        let unshared_tabs = Gauge::default();
        desk_registry.register(
            "tabs_unshared",
            "Browser tabs that need a stream of their own with a whole tenant's data, because the page or the nodes \
             belong to an earlier release",
            unshared_tabs.clone(),
        );
        let tab_resyncs = Counter::default();
        desk_registry.register(
            "tab_resyncs",
            "Number of times that a browser tab read too slowly, and received the current state instead of its backlog",
            tab_resyncs.clone(),
        );

        // HTTP requests.
        let chat_polls = Gauge::default();
        desk_registry.register(
            "chat_polls",
            "Long polls of web chat visitors, which is about the number of browser tabs with a chat",
            chat_polls.clone(),
        );
        let rest_requests = Family::<RestLabels, Counter>::default();
        desk_registry.register(
            "rest_requests",
            "REST API requests, by OpenAPI operation ID and HTTP status code",
            rest_requests.clone(),
        );
        let latency = Family::<CounterLabels, Histogram>::new_with_constructor(|| {
            Histogram::new(REQUEST_SECONDS)
        });
        desk_registry.register_with_unit(
            "request",
            "Time until the response to an API request begins. The `api` label is `rest` for the REST API, and \
             `web` for the requests of the web application",
            Unit::Seconds,
            latency.clone(),
        );
        let mut family = |name: &str, help: &str| {
            let family = Family::<CounterLabels, Counter>::default();
            desk_registry.register(name, help, family.clone());
            family
        };
        let requests = family(
            "requests",
            "HTTP API requests, by outcome: done, refused (rejected) or failed (no node could answer)",
        );
        let log_ins = family(
            "log_ins",
            "Login attempts, by outcome: done, refused (rejected) or failed (no node could answer)",
        );
        let limits = family(
            "limit_reached",
            "Requests and connections rejected by a rate or concurrency limit. The `limit` label says which limit \
             was reached",
        );

        let metrics = Self {
            registry,
            open_tabs: pages,
            updates,
            update_bytes,
            streams_lost: watches_lost,
            waiting_tabs,
            unshared_tabs,
            tab_resyncs,
            chat_polls,
            certificates,
            web_latency: RequestLatency(latency.get_or_create_owned(&[("api", "web")])),
            rest_latency: RequestLatency(latency.get_or_create_owned(&[("api", "rest")])),
            requests,
            log_ins,
            limits,
            rest_requests,
        };

        // Create each series at 0, so that its first increase is visible.
        metrics.rest_counter(UNKNOWN_OPERATION, StatusCode::NOT_FOUND);
        for outcome in ApiRequestOutcome::ALL {
            increment(&metrics.requests, "outcome", outcome.name(), 0);
            increment(&metrics.log_ins, "outcome", outcome.name(), 0);
        }
        for limit in ClientLimitKind::ALL {
            increment(&metrics.limits, "limit", limit.name(), 0);
        }
        metrics
    }

    pub(crate) fn record_request(&self, outcome: ApiRequestOutcome, was_log_in: bool) {
        increment(&self.requests, "outcome", outcome.name(), 1);
        if was_log_in {
            increment(&self.log_ins, "outcome", outcome.name(), 1);
        }
    }

    /// Counts a REST request, also among all API requests.
    pub(crate) fn record_rest_request(&self, operation: &'static str, status: StatusCode) {
        self.rest_counter(operation, status).inc();
        let outcome = match status.as_u16() {
            500.. => ApiRequestOutcome::Failed,
            400..500 => ApiRequestOutcome::Refused,
            _ => ApiRequestOutcome::Done,
        };
        self.record_request(outcome, false);
    }

    fn rest_counter(&self, operation: &'static str, status: StatusCode) -> Counter {
        let labels = [("operation", operation.to_owned()), ("code", status.as_str().to_owned())];
        self.rest_requests.get_or_create_owned(&labels)
    }

    pub(crate) fn record_limit_reached(&self, limit: ClientLimitKind) {
        increment(&self.limits, "limit", limit.name(), 1);
    }

    /// Returns the metrics in `OpenMetrics` text format.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        // Writing to a `String` cannot fail.
        let _ = encode(&mut text, &self.registry);
        text
    }
}

/// The histogram of one API's request durations.
pub(crate) struct RequestLatency(Histogram);

impl RequestLatency {
    /// Runs a request handler, and records how long it took.
    pub(crate) async fn measure<T>(&self, handler: impl Future<Output = T>) -> T {
        let started = Instant::now();
        let response = handler.await;
        self.0.observe(started.elapsed().as_secs_f64());
        response
    }
}

/// Adds one to a gauge until it is dropped.
pub(crate) struct GaugeGuard(Gauge<i64, AtomicI64>);

impl GaugeGuard {
    pub(crate) fn new(gauge: &Gauge<i64, AtomicI64>) -> Self {
        gauge.inc();
        Self(gauge.clone())
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

fn increment(
    family: &Family<CounterLabels, Counter>,
    label: &'static str,
    value: &'static str,
    times: u64,
) {
    family.get_or_create_owned(&[(label, value)]).inc_by(times);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_limit_is_in_the_manual() {
        let text = DeskMetrics::new("d1").text();
        let limits = include_str!("../../../docs/reference/limits.md");
        let (_, limits) = limits.split_once("## Desk").expect("limits.md has a Desk section");
        for limit in ClientLimitKind::ALL {
            let label = format!("limit=\"{}\"", limit.name());
            assert!(
                text.contains(&format!("cordboard_desk_limit_reached_total{{{label}}} 0")),
                "{text}"
            );
            assert!(
                limits.contains(&format!("| `{}` |", limit.name())),
                "{label} is not in limits.md"
            );
        }
    }
}
