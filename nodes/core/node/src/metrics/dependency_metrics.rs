//! Metrics about the health of the cluster's dependencies.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::v1::{DependencyState, DependencyStatus};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct DependencyLabel {
    kind: String,
    name: String,
    tenant_name: String,
}

/// The state of each dependency whose state is known. The gauges are refreshed on each scrape.
#[derive(Debug, Clone, Default)]
pub struct DependencyMetrics {
    up: Family<DependencyLabel, Gauge>,
    degraded: Family<DependencyLabel, Gauge>,
}

impl DependencyMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "1 if the dependency is up, 0 if it is down or degraded, and absent while its state is unknown. \
                    Every node reports all dependencies. `tenant_name` is empty for one that all tenants share";
        registry.register("dependency_up", help, self.up.clone());
        let help = "1 if the dependency fails only for some processes or for some requests";
        registry.register("dependency_degraded", help, self.degraded.clone());
    }

    /// Replaces all series.
    pub(crate) fn set(&self, statuses: &[DependencyStatus]) {
        self.up.clear();
        self.degraded.clear();
        for status in statuses.iter().filter(|it| it.state() > DependencyState::Unknown) {
            let label = DependencyLabel {
                kind: label_value(&status.kind),
                name: label_value(&status.name),
                tenant_name: label_value(&status.tenant_name),
            };
            let is_in = |state: DependencyState| i64::from(status.state() == state);
            self.up.get_or_create_owned(&label).set(is_in(DependencyState::Up));
            self.degraded.get_or_create_owned(&label).set(is_in(DependencyState::Degraded));
        }
    }
}

/// Replaces the characters that would make the whole scrape invalid. The encoder escapes nothing, and
/// a tenant chooses the hosts of its lookups.
fn label_value(text: &str) -> String {
    text.replace(['"', '\\', '\n'], "_")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::NodeMetrics;

    #[test]
    fn only_known_states_are_exported_and_names_cannot_break_the_format() {
        let status = |name: &str, state: DependencyState| DependencyStatus {
            kind: "lookup".to_owned(),
            name: name.to_owned(),
            state: state.into(),
            ..DependencyStatus::default()
        };
        let metrics = NodeMetrics::default();
        metrics.dependencies.set(&[status("deleted", DependencyState::Down)]);
        metrics.dependencies.set(&[
            status("a\"b", DependencyState::Degraded),
            status("unused", DependencyState::Unknown),
        ]);

        let text = metrics.text();
        let series: Vec<_> =
            text.lines().filter_map(|it| it.strip_prefix("cordboard_node_dependency_")).collect();
        let labels = r#"{kind="lookup",name="a_b",tenant_name=""}"#;
        assert_eq!(series, [format!("up{labels} 0"), format!("degraded{labels} 1")]);
    }
}
