//! How answered legs ended and how they sounded, by trunk. Agents' phones have an empty `trunk` label.

use prometheus_client::{
    metrics::{counter::Counter, family::Family, histogram::Histogram},
    registry::{Registry, Unit},
};
use proto::v1::LegMediaQuality;

/// The limits of the categories of user satisfaction in ITU-T G.107, annex B.
const MOS_BUCKETS: [f64; 5] = [2.6, 3.1, 3.6, 4.0, 4.3];

type TrunkLabels = Vec<(&'static str, String)>;

pub(crate) struct CallLegMetrics {
    ended: Family<TrunkLabels, Counter>,
    dropped: Family<TrunkLabels, Counter>,
    poor: Family<TrunkLabels, Counter>,
    no_audio: Family<TrunkLabels, Counter>,
    mos: Family<TrunkLabels, Histogram>,
}

impl CallLegMetrics {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let metrics = Self {
            ended: Family::default(),
            dropped: Family::default(),
            poor: Family::default(),
            no_audio: Family::default(),
            mos: Family::new_with_constructor(|| Histogram::new(MOS_BUCKETS)),
        };
        let help = "Answered call legs that have ended. `trunk` is empty for agents' phones";
        registry.register("answered_legs", help, metrics.ended.clone());
        let help = "Answered call legs that ended because of a fault";
        registry.register("dropped_legs", help, metrics.dropped.clone());
        let help = "Answered call legs that had poor audio";
        registry.register("poor_audio_legs", help, metrics.poor.clone());
        let help = "Time in which the audio of ended call legs was missing, by direction";
        registry.register_with_unit("no_audio", help, Unit::Seconds, metrics.no_audio.clone());
        let help = "Estimated mean opinion score (MOS) of each ended call leg, by direction";
        registry.register("leg_mos", help, metrics.mos.clone());
        metrics
    }

    pub(crate) fn count_end(&self, trunk: &str, is_dropped: bool) {
        let labels = vec![("trunk", trunk.to_owned())];
        self.ended.get_or_create(&labels).inc();
        self.dropped.get_or_create(&labels).inc_by(is_dropped.into());
    }

    pub(crate) fn record_quality(&self, trunk: &str, quality: &LegMediaQuality) {
        let trunk = ("trunk", trunk.to_owned());
        self.poor.get_or_create(&vec![trunk.clone()]).inc_by(quality.is_poor().into());
        for (way, audio) in ["received", "sent"].into_iter().zip(quality.directions()) {
            let labels = vec![trunk.clone(), ("way", way.to_owned())];
            self.no_audio.get_or_create(&labels).inc_by(audio.no_audio_ms / 1_000);
            if audio.mos_x100 > 0 {
                self.mos.get_or_create(&labels).observe(f64::from(audio.mos_x100) / 100.0);
            }
        }
    }
}
