//! Protects a SIP worker thread from overload by deciding, before a message is parsed, whether to
//! process it.
//!
//! In-dialog messages and emergency calls always pass. Any other request is refused if its source
//! or the worker is over its rate limit, or if the worker or the cluster has a backlog. A new
//! call is also refused while the media threads are nearly full.
//!
//! Callers pass in the current time, so the module reads no clock.

mod admission_rate_controller;
mod recent_call_ids;
mod source_rate_limiter;
#[cfg(test)]
mod tests;

use std::{net::IpAddr, sync::Arc};

use sip::{DidAndAuthLookup as _, MessageHead, StartLine};

use crate::{cluster_config::ClusterConfigView, token_bucket::TokenBucket};

use admission_rate_controller::AdmissionRateController;
use recent_call_ids::{PriorAdmissionDecision, RecentCallIds};
use source_rate_limiter::{SourceRateLimiter, TrafficSourceKey};

/// Admission control limits of one SIP worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionLimits {
    /// Maximum rate of new requests per second.
    pub rate_max: u32,
    /// The minimum number of new requests per second that are admitted. Overload never reduces the
    /// adaptive rate limit below this value.
    pub rate_min: u32,
    /// The longest time in microseconds that a new request may wait in the worker's queue before it
    /// is refused. The admission rate is adjusted to keep the wait at about half of this.
    pub delay_us_max: u64,
    /// Number of commands awaiting a reply from the cluster above which new SIP requests are always
    /// refused.
    pub pending_max: usize,
    /// The number of commands awaiting a reply from the cluster that is always tolerated. The
    /// actual limit, above which new SIP requests are refused, adapts to the throughput but never
    /// falls below this value.
    pub pending_min: usize,
    /// New requests per second allowed from one source that is not a trunk.
    pub source_rate: u32,
    /// Burst size for one source that is not a trunk.
    pub source_burst: u32,
    /// Maximum 503 responses per second to one source. Further requests are dropped silently.
    pub source_refusals: u32,
    /// Maximum number of source addresses whose request rates are tracked.
    pub sources_max: usize,
    /// Emergency calls per second that bypass the other limits.
    pub emergency_rate: u32,
    /// Maximum number of admitted Call-IDs that are remembered in order to recognise
    /// retransmissions.
    pub recent_max: usize,
    /// Number of SIP workers, which share a trunk's rate limit equally.
    pub(crate) workers: u32,
}

impl Default for AdmissionLimits {
    fn default() -> Self {
        Self {
            rate_max: 20_000,
            rate_min: 10,
            delay_us_max: 100_000,
            pending_max: 2_048,
            pending_min: 256,
            source_rate: 100,
            source_burst: 400,
            source_refusals: 500,
            sources_max: 16_384,
            emergency_rate: 50,
            recent_max: 65_536,
            workers: 1,
        }
    }
}

/// The admission decision for one SIP message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AdmissionVerdict {
    Pass,
    /// Reject the request with a stateless 503 and a Retry-After header.
    Refuse {
        retry_after_seconds: u32,
        /// True if the cause is the configured rate limit of a trunk, and not an overload.
        is_trunk_limit: bool,
    },
    /// Drop the message without a response.
    Drop,
}

/// Monotonic counters of admission decisions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdmissionStats {
    /// Responses, ACKs, CANCELs and in-dialog requests, which are always admitted.
    pub(crate) passed_in_dialog: u64,
    pub(crate) passed_new: u64,
    pub(crate) passed_retransmitted: u64,
    pub(crate) passed_emergency: u64,
    /// Requests refused by the rate limit of their source or trunk.
    pub(crate) refused_source: u64,
    /// Requests refused by the worker's overall rate limit.
    pub(crate) refused_rate: u64,
    /// Requests refused because their queueing delay was too long.
    pub(crate) refused_delay: u64,
    /// Requests refused because too many commands were awaiting a reply from the cluster.
    pub(crate) refused_pending: u64,
    /// Calls refused because the media threads were nearly full.
    pub(crate) refused_media: u64,
    /// Retransmissions of a recently refused request.
    pub(crate) refused_retransmitted: u64,
    /// Packets that were not SIP or whose source exceeded its limit of 503 responses.
    pub(crate) dropped: u64,
}

impl AdmissionStats {
    /// The metric label for each admission counter, in the order in which `values` returns the
    /// counters.
    pub(crate) const NAMES: [&str; 11] = [
        "passed_standing",
        "passed_new",
        "passed_again",
        "passed_emergency",
        "refused_source",
        "refused_rate",
        "refused_delay",
        "refused_pending",
        "refused_media",
        "refused_again",
        "dropped",
    ];

    /// Returns the counters in the order of `NAMES`.
    pub(crate) fn values(&self) -> [u64; Self::NAMES.len()] {
        [
            self.passed_in_dialog,
            self.passed_new,
            self.passed_retransmitted,
            self.passed_emergency,
            self.refused_source,
            self.refused_rate,
            self.refused_delay,
            self.refused_pending,
            self.refused_media,
            self.refused_retransmitted,
            self.dropped,
        ]
    }
}

/// Admission control state of one SIP worker.
pub(crate) struct AdmissionControl {
    limits: AdmissionLimits,
    view: Option<Arc<ClusterConfigView>>,
    rate_controller: AdmissionRateController,
    global: TokenBucket,
    emergency: TokenBucket,
    sources: SourceRateLimiter,
    recent: RecentCallIds,
    stats: AdmissionStats,
    is_media_overloaded: bool,
}

/// The reason why a new request is refused.
enum AdmissionRefusalReason {
    Source,
    Trunk,
    Rate,
    Delay,
    Pending,
}

impl AdmissionControl {
    /// Creates the admission state. `seed` keys the Call-ID hashes, so that an attacker cannot
    /// construct collisions.
    pub(crate) fn new(limits: AdmissionLimits, seed: u64, now_us: u64) -> Self {
        Self {
            view: None,
            rate_controller: AdmissionRateController::new(&limits, now_us),
            global: TokenBucket::full(now_us, burst(limits.rate_max)),
            emergency: TokenBucket::full(now_us, limits.emergency_rate),
            sources: SourceRateLimiter::new(limits.sources_max),
            recent: RecentCallIds::new(seed, limits.recent_max),
            stats: AdmissionStats::default(),
            is_media_overloaded: false,
            limits,
        }
    }

    /// Sets the configuration that defines trunk addresses and emergency numbers.
    pub(crate) fn set_view(&mut self, view: &Arc<ClusterConfigView>) {
        self.view = Some(Arc::clone(view));
    }

    /// Sets whether the media threads are too busy for new calls.
    pub(crate) const fn set_media_overloaded(&mut self, is_overloaded: bool) {
        self.is_media_overloaded = is_overloaded;
    }

    /// Decides whether to admit a SIP message from `source`. `delay_us` is the time that the
    /// message spent in the worker's queue, and `pending` is the number of commands that the
    /// cluster has not answered yet.
    pub(crate) fn decide(
        &mut self,
        now_us: u64,
        source: IpAddr,
        head: &MessageHead<'_>,
        pending: usize,
        delay_us: u64,
    ) -> AdmissionVerdict {
        self.rate_controller.record_load(delay_us, pending);
        self.tick(now_us);
        if head.start == StartLine::NotSip {
            self.stats.dropped += 1;
            return AdmissionVerdict::Drop;
        }
        let Some((method, uri)) = head.initial_request() else {
            self.stats.passed_in_dialog += 1;
            return AdmissionVerdict::Pass;
        };
        let call = self.recent.hash(head.call_id);
        match self.recent.prior_decision(now_us, call) {
            PriorAdmissionDecision::Admitted => {
                self.stats.passed_retransmitted += 1;
                return AdmissionVerdict::Pass;
            }
            // A retransmission of a refused request is refused again (RFC 3261 section 17.2.3).
            PriorAdmissionDecision::Refused => {
                self.stats.refused_retransmitted += 1;
                return self.refuse(now_us, source, call, false);
            }
            PriorAdmissionDecision::Unknown => {}
        }
        if method == b"INVITE"
            && self.is_emergency(uri)
            && self.emergency.take(now_us, self.limits.emergency_rate, self.limits.emergency_rate)
        {
            self.stats.passed_emergency += 1;
            self.recent.admit(now_us, call);
            return AdmissionVerdict::Pass;
        }
        if method == b"INVITE" && self.is_media_overloaded {
            self.stats.refused_media += 1;
            self.recent.refuse(now_us, call);
            return self.refuse(now_us, source, call, false);
        }
        let reason = match self.admit(now_us, source, method, pending, delay_us) {
            Ok(()) => {
                self.stats.passed_new += 1;
                self.rate_controller.admitted();
                self.recent.admit(now_us, call);
                return AdmissionVerdict::Pass;
            }
            Err(reason) => reason,
        };
        match reason {
            AdmissionRefusalReason::Source | AdmissionRefusalReason::Trunk => {
                self.stats.refused_source += 1
            }
            AdmissionRefusalReason::Rate => self.stats.refused_rate += 1,
            AdmissionRefusalReason::Delay => self.stats.refused_delay += 1,
            AdmissionRefusalReason::Pending => self.stats.refused_pending += 1,
        }
        self.rate_controller.refused();
        self.recent.refuse(now_us, call);
        self.refuse(now_us, source, call, matches!(reason, AdmissionRefusalReason::Trunk))
    }

    /// Adjusts the admission rate to the observed load. Calling it is optional, because `decide`
    /// does so for each message.
    pub(crate) fn tick(&mut self, now_us: u64) {
        self.rate_controller.tick(&self.limits, now_us);
    }

    /// Returns the current limit of new requests per second.
    pub(crate) fn rate(&self) -> u32 {
        self.rate_controller.rate()
    }

    pub(crate) fn stats(&self) -> AdmissionStats {
        self.stats
    }

    /// Decides whether a new SIP request may be processed, and returns the reason if not. It checks
    /// the source's rate limit, the queueing delay, the backlog of cluster commands and the
    /// worker's rate limit, in that order.
    fn admit(
        &mut self,
        now_us: u64,
        source: IpAddr,
        method: &[u8],
        pending: usize,
        delay_us: u64,
    ) -> Result<(), AdmissionRefusalReason> {
        let (key, limit) = self.source_limit(source);
        let is_trunk = matches!(key, TrafficSourceKey::Trunk(_));
        let limits = &self.limits;
        // Count SUBSCRIBE requests separately from a source's other requests. An office sends all
        // of its BLF subscriptions at once, and that burst must not block its calls.
        let bucket =
            if method == b"SUBSCRIBE" { TrafficSourceKey::for_subscriptions(source) } else { key };
        if let Some((rate, burst)) = limit
            && !self.sources.allow_request(now_us, bucket, rate, burst)
        {
            return Err(if is_trunk {
                AdmissionRefusalReason::Trunk
            } else {
                AdmissionRefusalReason::Source
            });
        }
        if delay_us >= limits.delay_us_max {
            return Err(AdmissionRefusalReason::Delay);
        }
        if pending >= self.rate_controller.pending_max(limits) {
            return Err(AdmissionRefusalReason::Pending);
        }
        let rate = self.rate_controller.rate();
        // Half of the worker's burst capacity is reserved for trunks, so that other sources cannot
        // starve them.
        let reserved = if is_trunk { 0 } else { burst(rate) / 2 };
        if self.global.take_above(now_us, rate, burst(rate), reserved) {
            Ok(())
        } else {
            Err(AdmissionRefusalReason::Rate)
        }
    }

    /// Returns the token bucket key for requests from `source`, and the bucket's limit as (rate per
    /// second, burst size).
    ///
    /// For a trunk, the limit is this SIP worker's share of the trunk's configured rate, or `None`
    /// if the trunk is unlimited. Any other source gets the default limit.
    fn source_limit(&self, source: IpAddr) -> (TrafficSourceKey, Option<(u32, u32)>) {
        match self.view.as_ref().and_then(|view| view.trunk_of(source)) {
            Some(trunk) => {
                let share = trunk
                    .calls_per_second_max
                    .map(|max_rate| max_rate.div_ceil(self.limits.workers.max(1)));
                // Allow twice the trunk's call rate, because REGISTER and OPTIONS also count and
                // calls are not spread evenly over the workers.
                (
                    TrafficSourceKey::Trunk(self.recent.hash(trunk.name.as_bytes())),
                    share.map(|rate| (rate.saturating_mul(2), rate.saturating_mul(2))),
                )
            }
            None => (
                TrafficSourceKey::of(source),
                Some((self.limits.source_rate, self.limits.source_burst)),
            ),
        }
    }

    fn refuse(
        &mut self,
        now_us: u64,
        source: IpAddr,
        call: u64,
        is_trunk_limit: bool,
    ) -> AdmissionVerdict {
        if !self.sources.allow_refusal(
            now_us,
            TrafficSourceKey::of(source),
            self.limits.source_refusals,
        ) {
            self.stats.dropped += 1;
            return AdmissionVerdict::Drop;
        }
        AdmissionVerdict::Refuse {
            retry_after_seconds: 1 + u32::try_from(call % RETRY_AFTER_SECONDS_MAX).unwrap_or(0),
            is_trunk_limit,
        }
    }

    pub(crate) fn is_emergency(&self, uri: &[u8]) -> bool {
        // RFC 5031 identifies emergency services by a URN instead of a number.
        uri.get(..SOS.len()).is_some_and(|prefix| prefix.eq_ignore_ascii_case(SOS))
            || sip::user_of(uri)
                .is_some_and(|user| self.view.as_ref().is_some_and(|view| view.is_emergency(user)))
    }
}

/// The largest `Retry-After` value, in seconds, in a 503 response. Different requests get different
/// values up to this one, so that refused clients do not all retry at once.
const RETRY_AFTER_SECONDS_MAX: u64 = 5;
const SOS: &[u8] = b"urn:service:sos";

/// Returns the burst size for a rate: a tenth of a second's worth of requests.
fn burst(rate: u32) -> u32 {
    (rate / 10).max(2)
}
