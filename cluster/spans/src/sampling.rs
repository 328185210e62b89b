//! Trace sampling. It is deterministic, so that all processes reach the same result without
//! communicating, and it applies only to traces without errors.

use crate::SpanContext;

/// The duration in milliseconds above which an operation counts as slow, so that its trace is kept
/// regardless of sampling.
pub const SLOW_MS: u64 = 250;

/// The sampler that `OTEL_TRACES_SAMPLER` and `OTEL_TRACES_SAMPLER_ARG` select.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TraceSampler {
    ratio: f64,
    /// Whether the sampled flag of a received `traceparent` takes precedence over `ratio`.
    is_parent_based: bool,
}

impl TraceSampler {
    /// Reads the sampler from the environment, or returns `None` if it is `always_off`.
    #[must_use]
    pub fn from_env(env: &dyn Fn(&str) -> Option<String>) -> Option<Self> {
        let name = env("OTEL_TRACES_SAMPLER").unwrap_or_default().trim().to_ascii_lowercase();
        let ratio = match name.trim_start_matches("parentbased_") {
            "always_off" => return None,
            "traceidratio" => {
                let ratio: Option<f64> =
                    env("OTEL_TRACES_SAMPLER_ARG").and_then(|ratio| ratio.trim().parse().ok());
                ratio.filter(|ratio| (0.0..=1.0).contains(ratio)).unwrap_or(1.0)
            }
            _ => 1.0,
        };

        let is_parent_based = !matches!(name.as_str(), "always_on" | "traceidratio");
        Some(Self { ratio, is_parent_based })
    }

    /// Returns whether a trace is sampled. `number` is the lower half of its trace ID, which for a
    /// call is the call ID.
    #[must_use]
    pub fn samples(self, number: u64) -> bool {
        // The decision uses the last 63 bits of the trace ID, like OpenTelemetry's
        // `TraceIdRatioBased` sampler.
        self.ratio >= 1.0 || ((number & (u64::MAX >> 1)) as f64) < self.ratio * (1u64 << 63) as f64
    }

    /// Returns whether the child of another process's span is sampled.
    pub(crate) fn samples_child_of(self, parent: SpanContext) -> bool {
        if self.is_parent_based { parent.is_sampled } else { self.samples(parent.trace_id as u64) }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::splitmix64;

    pub(crate) fn sampler_from(sampler: &str, argument: &str) -> Option<TraceSampler> {
        TraceSampler::from_env(&|name| {
            Some(if name.ends_with("ARG") { argument } else { sampler }.to_owned())
        })
    }

    #[test]
    fn standard_variables_configure_sampling() {
        let parent_based = |ratio| Some(TraceSampler { ratio, is_parent_based: true });
        assert_eq!(TraceSampler::from_env(&|_| None), parent_based(1.0));
        for off in ["always_off", "parentbased_always_off"] {
            assert_eq!(sampler_from(off, ""), None);
        }
        for (argument, ratio) in [("0.25", 0.25), (" 0 ", 0.0), ("2", 1.0), ("many", 1.0)] {
            let sampler = sampler_from("parentbased_traceidratio", argument);
            assert_eq!(sampler, parent_based(ratio), "{argument}");
        }

        let sampled = |ratio: &str| {
            let sampler = sampler_from("traceidratio", ratio).expect("the sampler is enabled");
            (0..10_000).filter(|number| sampler.samples(splitmix64(*number))).count()
        };
        assert_eq!((sampled("0"), sampled("1")), (0, 10_000));
        assert!((2_300..2_700).contains(&sampled("0.25")));
    }

    #[test]
    fn only_parent_based_samplers_follow_the_client() {
        for (name, expected) in [
            ("", [false, true]),
            ("parentbased_traceidratio", [false, true]),
            ("always_on", [true, true]),
            ("traceidratio", [false, false]),
        ] {
            let sampler = sampler_from(name, "0").expect("the sampler is enabled");
            let decide = |flag| sampler.samples_child_of(SpanContext::of_call(7, flag));
            assert_eq!([false, true].map(decide), expected, "{name}");
        }
    }
}
