//! Media plane metrics: the open call legs, and counters of RTP packets and other events.

use std::sync::atomic::AtomicU64;

use media::MediaCounter;
use prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use super::Labels;

#[derive(Default)]
pub(super) struct MediaPlaneMetrics {
    legs: Gauge,
    pub(super) transcoded_legs: Gauge,
    pub(super) load: Gauge<f64, AtomicU64>,
    events: Family<Labels, Counter>,
    /// The same values in the single gauge of earlier releases.
    deprecated: Family<Labels, Gauge>,
}

impl MediaPlaneMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        registry.register("media_legs", "Current call legs with media", metrics.legs.clone());
        let help = "Current call legs whose audio the gateway transcodes to and from Opus, G.722 or G.729. Conversion \
                    between A-law and mu-law is cheap and does not count";
        registry.register("media_transcoded_legs", help, metrics.transcoded_legs.clone());
        let help = "Share of the last second for which the busiest media thread was working, from 0 to 1. Above \
                    `--media-load-max`, new calls are refused";
        registry.register("media_load_ratio", help, metrics.load.clone());
        let help = "RTP packets and other media events, by the `event` label. The event `packets_early` counts RTP \
                    packets for a call leg whose remote address is not known yet, and `packets_unsupported` counts \
                    those of a type that the receiving party does not support";
        registry.register("media_events", help, metrics.events.clone());
        let help = "Deprecated: use `cordboard_gateway_media_legs` for the series with `count=open_legs`, and \
                    `cordboard_gateway_media_events_total` for the others";
        registry.register("media", help, metrics.deprecated.clone());
        metrics
    }

    /// Sets the metrics to the media plane's current values.
    pub(super) fn set(&self, open_legs: usize, total_of: impl Fn(MediaCounter) -> u64) {
        let open_legs = i64::try_from(open_legs).unwrap_or(i64::MAX);
        self.legs.set(open_legs);
        self.deprecated.get_or_create(&[("count", "open_legs")]).set(open_legs);
        for counter in MediaCounter::ALL.iter().copied() {
            let total = total_of(counter);
            let events = self.events.get_or_create_owned(&[("event", event_label(counter))]);
            telemetry::raise_counter(&events, total);
            let gauge = self.deprecated.get_or_create_owned(&[("count", counter.name())]);
            gauge.set(i64::try_from(total).unwrap_or(i64::MAX));
        }
    }
}

/// Returns a counter's `event` label. It differs from the deprecated metric's label where that one
/// is not a standard term.
const fn event_label(counter: MediaCounter) -> &'static str {
    match counter {
        MediaCounter::KeepAlivesSent => "keep_alives_sent",
        MediaCounter::UnknownSources => "packets_from_unknown_source",
        MediaCounter::InvalidPackets => "packets_invalid",
        MediaCounter::PacketsEarly => "packets_early",
        MediaCounter::UnsupportedDropped => "packets_unsupported",
        MediaCounter::MixOverflows => "jitter_buffer_overflows",
        other => other.name(),
    }
}

#[cfg(test)]
mod tests {
    use prometheus_client::encoding::text::encode;

    use super::*;

    #[test]
    fn totals_are_counters_and_keep_their_old_series() {
        let mut registry = Registry::default();
        let metrics = MediaPlaneMetrics::new(&mut registry);
        metrics.set(9, |_| 4);
        metrics.set(2, |_| 7);
        let mut text = String::new();
        encode(&mut text, &registry).expect("writing to a String cannot fail");
        for line in [
            "media_legs 2",
            "# TYPE media_events counter",
            r#"media_events_total{event="packets_invalid"} 7"#,
            r#"media{count="bad"} 7"#,
            r#"media{count="open_legs"} 2"#,
        ] {
            assert!(text.lines().any(|other| other == line), "{line} is missing from {text}");
        }
    }
}
