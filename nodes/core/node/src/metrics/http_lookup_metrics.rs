//! Metrics about the HTTP lookups of IVR flows. Labels give the outcome and never identify a
//! caller.

use std::time::Duration;

use prometheus_client::{
    metrics::{counter::Counter, histogram::Histogram},
    registry::{Registry, Unit},
};
use proto::v1::LookupError;

use super::LabelledCounters;

/// Histogram bucket bounds in seconds. A lookup takes at most ten seconds.
const BUCKETS: [f64; 9] = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0];

/// The outcome counts and durations of HTTP lookups.
#[derive(Debug, Clone)]
pub struct HttpLookupMetrics {
    outcomes: LabelledCounters,
    duration: Histogram,
}

impl Default for HttpLookupMetrics {
    fn default() -> Self {
        Self { outcomes: LabelledCounters::default(), duration: Histogram::new(BUCKETS) }
    }
}

impl HttpLookupMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "HTTP lookups made by IVR flows. The outcome `found` means that the lookup stored a value from the \
                    HTTP response. The outcome `unknown` means HTTP status 204 or 404, or a response with none of the \
                    requested JSON paths. The outcome `late` means that the HTTP server did not respond within the \
                    lookup's timeout (`within`). The outcome `refused` means an HTTP status other than 2xx or 404, a \
                    rejected OAuth token request, or more than 3 redirects. The outcome `unreadable` means that the \
                    HTTP response was not JSON or was larger than 1 MiB. The outcome `unreachable` means a DNS, \
                    connection, proxy or certificate error, that no worker was available, or that the tenant had too many \
                    lookups in progress. The outcome `forbidden` means that the HTTP server's address is blocked for lookups. The outcome \
                    `incomplete` means that the request needed a missing secret or variable, such as a withheld \
                    caller ID";
        registry.register("look_ups", help, self.outcomes.clone());
        let help = "Duration of HTTP lookups made by IVR flows, for all outcomes";
        registry.register_with_unit("look_up", help, Unit::Seconds, self.duration.clone());

        // A series that starts at zero lets a query see its first increase.
        self.lookups_with(None);
        for failure in LookupError::ALL {
            self.lookups_with(Some(failure));
        }
    }

    /// Records a finished lookup.
    pub fn count(&self, failure: Option<LookupError>, elapsed: Duration) {
        self.lookups_with(failure).inc();
        self.duration.observe(elapsed.as_secs_f64());
    }

    fn lookups_with(&self, failure: Option<LookupError>) -> Counter {
        let outcome = failure.map_or("found", LookupError::label);
        self.outcomes.get_or_create_owned(&[("outcome", outcome)])
    }
}
