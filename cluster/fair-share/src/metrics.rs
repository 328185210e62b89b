//! Counts the waits and refusals of all semaphores. The metrics are global, so that a node also
//! exports those of its embedded worker.

use std::{sync::LazyLock, time::Duration};

use prometheus_client::{
    metrics::{counter::Counter, family::Family, histogram::Histogram},
    registry::{Registry, Unit},
};

type Labels = [(&'static str, &'static str); 1];

/// The bounds of the histogram's buckets in seconds.
const BUCKETS: [f64; 6] = [0.01, 0.05, 0.25, 1.0, 5.0, 15.0];

static WAITS: LazyLock<Family<Labels, Histogram>> =
    LazyLock::new(|| Family::new_with_constructor(|| Histogram::new(BUCKETS)));
static REFUSALS: LazyLock<Family<Labels, Counter>> = LazyLock::new(Family::default);

/// Adds the metrics to a process's registry.
pub fn register_metrics(registry: &mut Registry) {
    let help = "How long requests waited for their tenant's share of the resource in the `resource` label, including \
                those that gave up. Requests that did not wait are not counted";
    registry.register_with_unit("fair_share_wait", help, Unit::Seconds, WAITS.clone());

    let help = "Requests that were refused because their tenant had used up its share of the resource in the \
                `resource` label. The log names the tenant";
    registry.register("fair_share_refusals", help, REFUSALS.clone());
}

/// Creates the series of an example resource, for generating the documentation.
pub fn add_sample_metrics() {
    create("lookups");
}

/// Creates a resource's series, so that its first refusal shows as an increase.
pub(crate) fn create(resource: &'static str) {
    WAITS.get_or_create_owned(&[("resource", resource)]);
    REFUSALS.get_or_create_owned(&[("resource", resource)]);
}

pub(crate) fn count_wait(resource: &'static str, wait: Duration) {
    WAITS.get_or_create_owned(&[("resource", resource)]).observe(wait.as_secs_f64());
}

pub(crate) fn count_refusal(resource: &'static str) {
    REFUSALS.get_or_create_owned(&[("resource", resource)]).inc();
}
