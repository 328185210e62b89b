//! Tests metrics, health checks, traces, dashboards and alerts.

mod blocked_log;
mod call_tracing;
mod critical_alerts;
mod dependency_health;
mod grafana_dashboards;
mod metrics_and_health;
mod prometheus_alerts;
mod traces_across_roles;
