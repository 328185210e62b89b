//! The Erlang A model (M/M/n+M) of a queue whose callers may hang up. Without that, it is Erlang C.
//!
//! Let V be the time after which a caller would get an agent. With the arrival rate λ, the abandon rate
//! θ, and n agents who each finish calls at the rate μ, V is 0 with a weight of 1 / B, where B is the
//! Erlang B probability for n - 1 agents. Above 0, its density has the weight λ exp(λ H(x) - n μ x),
//! where H(x) = (1 - exp(-θ x)) / θ. A caller is still there after x with the probability exp(-θ x).

use super::Rating;

/// A series ends at the first term below this share of its sum.
const PRECISION: f64 = 1e-10;
/// A sum that exceeds this is rescaled or counts as infinite.
const HUGE: f64 = 1e100;
/// A longer series belongs to a queue that is hopelessly overloaded.
const TERMS_MAX: u32 = 100_000;

/// A queue in a steady state. Rates are per second.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ErlangA {
    pub(crate) arrival_rate: f64,
    pub(crate) handle_seconds: f64,
    /// The reciprocal of the mean patience, or 0 if nobody hangs up.
    pub(crate) abandon_rate: f64,
    pub(crate) ring_seconds: f64,
    pub(crate) threshold_seconds: f64,
    pub(crate) short_abandon_seconds: f64,
    pub(crate) short_abandon: Rating,
}

impl ErlangA {
    /// Returns the fewest servers, but at least `least`, with which the service level reaches the goal.
    /// The result is interpolated between whole numbers.
    pub(crate) fn servers_for(&self, goal: f64, least: f64) -> f64 {
        let mut low = (least as u32, self.service_level(least as u32));
        if low.1 >= goal {
            return least;
        }

        // With eight standard deviations of spare servers, nobody waits.
        let load = self.arrival_rate * self.busy_seconds();
        let mut high = ((load + 8.0 * load.sqrt() + 8.0) as u32, 1.0);
        let mut step = 1 + load.sqrt() as u32 / 2;
        while low.0 + 1 < high.0 {
            let middle = low.0.midpoint(high.0).min(low.0.saturating_add(step));
            let level = self.service_level(middle);
            *(if level >= goal { &mut high } else { &mut low }) = (middle, level);
            step = step.saturating_mul(2);
        }
        // A whole server must not be rounded away.
        let part = ((goal - low.1) / (high.1 - low.1)).max(0.001);
        (f64::from(low.0) + part).max(least)
    }

    /// Returns the service level between two whole numbers of servers.
    pub(crate) fn interpolated_service_level(&self, servers: f64) -> f64 {
        let [fewer, more] =
            [servers.floor(), servers.ceil()].map(|it| self.service_level(it as u32));
        fewer + (more - fewer) * servers.fract()
    }

    /// Returns the service level as the statistics define it.
    pub(crate) fn service_level(&self, servers: u32) -> f64 {
        self.stable_service_level(servers).map_or(0.0, |level| level.clamp(0.0, 1.0))
    }

    /// Returns `None` if the queue grows without bound.
    fn stable_service_level(&self, servers: u32) -> Option<f64> {
        let load = self.arrival_rate * self.busy_seconds();
        let service_rate = f64::from(servers) / self.busy_seconds();
        let log_at_once = inverse_erlang_b(servers.checked_sub(1)?, load).ln();
        let log_waiting = self.log_tail(service_rate, 0.0)?;
        let log_total =
            log_at_once.max(log_waiting) + (-(log_at_once - log_waiting).abs()).exp().ln_1p();
        let tail = |rate, seconds| Some((self.log_tail(rate, seconds)? - log_total).exp());

        let staying_rate = service_rate + self.abandon_rate;
        let reach_agent = (log_at_once - log_total).exp() + tail(staying_rate, 0.0)?;
        let queueing = |seconds: f64| (seconds - self.ring_seconds).max(0.0);
        let answered_within = |seconds: f64| {
            let in_time = reach_agent - tail(staying_rate, queueing(seconds))?;
            Some(in_time * self.stays(self.ring_seconds))
        };

        // A caller is no short abandon if they are answered by then, or are still waiting.
        let short = self.short_abandon_seconds.max(self.ring_seconds);
        let counted =
            answered_within(short)? + self.stays(short) * tail(service_rate, queueing(short))?;
        let Rating { rated, met } = self.short_abandon;
        let in_time = answered_within(self.threshold_seconds)? + met * (1.0 - counted);
        crate::ratio(in_time, counted + rated * (1.0 - counted))
    }

    /// Returns the mean time for which an offer occupies a server. Some callers hang up during the ring.
    fn busy_seconds(&self) -> f64 {
        self.ring_seconds + self.handle_seconds * self.stays(self.ring_seconds)
    }

    /// Returns the probability that a caller's patience exceeds a time.
    fn stays(&self, seconds: f64) -> f64 {
        (-self.abandon_rate * seconds).exp()
    }

    /// Returns the logarithm of the integral of λ exp(λ H(x) - rate x) from `seconds` on, if it is finite.
    fn log_tail(&self, rate: f64, seconds: f64) -> Option<f64> {
        let (arrivals, abandons) = (self.arrival_rate, self.abandon_rate);
        if abandons == 0.0 {
            let spare = rate - arrivals;
            return (spare > 0.0).then(|| (arrivals / spare).ln() - spare * seconds);
        }

        // The integral is an incomplete gamma function, and this is its power series.
        let staying = arrivals * self.stays(seconds);
        if (staying - rate) / abandons > f64::from(TERMS_MAX) {
            return None;
        }
        let mut log_scale =
            (arrivals / rate).ln() + (arrivals - staying) / abandons - rate * seconds;
        let (mut term, mut sum) = (1.0, 1.0);
        for index in 1..=TERMS_MAX {
            term *= staying / (rate + f64::from(index) * abandons);
            sum += term;
            if term < PRECISION * sum {
                return Some(log_scale + sum.ln());
            }
            if sum > HUGE {
                (term, sum, log_scale) = (term / HUGE, sum / HUGE, log_scale + HUGE.ln());
            }
        }
        None
    }
}

/// Returns the reciprocal of the Erlang B probability. Unlike the usual recursion, this series needs a
/// number of steps that grows only with the square root of the load.
fn inverse_erlang_b(servers: u32, load: f64) -> f64 {
    let (mut term, mut sum) = (1.0, 1.0);
    for factor in (1..=servers).rev() {
        term *= f64::from(factor) / load;
        sum += term;
        if term < PRECISION * sum || sum > HUGE {
            break;
        }
    }
    sum
}
