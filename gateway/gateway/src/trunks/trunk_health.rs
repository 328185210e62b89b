//! Tracks the health of a trunk address from OPTIONS responses and call results.

/// Number of consecutive failures after which an address is down.
const FAILURES_MAX: u8 = 2;
/// Maximum interval between OPTIONS health checks while a trunk address is down.
const DOWN_OPTIONS_MS: u64 = 10_000;
/// Upper limit for the Retry-After time that a peer can request.
const RETRY_AFTER_SECONDS_MAX: u32 = 300;
/// If neither a response nor a timeout is reported for an OPTIONS health check within this time,
/// the check is sent again.
const OPTIONS_TIMEOUT_MS: u64 = 40_000;
/// How long campaigns avoid an address that is down and has not responded to a call. The time is
/// limited, because some carriers never answer the OPTIONS request that would end it.
const UNRESPONSIVE_MS: u64 = 60_000;

/// The health state of one trunk address.
#[derive(Clone, Debug)]
pub(super) struct TrunkAddressHealth {
    failures: u8,
    down: bool,
    /// The SIP status of the latest failure, where 0 means a timeout.
    failure_status: u16,
    /// True once the address has answered a health check or a call.
    has_responded: bool,
    /// The time at which the Retry-After period of this address's last 503 response ends. No
    /// requests are sent to the address before then.
    retry_after_until_ms: u64,
    unresponsive_until_ms: u64,
    next_check_ms: u64,
    /// The time and the status of the latest OPTIONS response.
    last_response: Option<(u64, u16)>,
    pub(super) options_ms: u64,
}

impl TrunkAddressHealth {
    /// Creates the state of a new address, which counts as up and is checked at once.
    pub(super) fn new(now_ms: u64, options_ms: u64) -> Self {
        Self {
            failures: 0,
            down: false,
            failure_status: 0,
            has_responded: false,
            retry_after_until_ms: 0,
            unresponsive_until_ms: 0,
            next_check_ms: now_ms,
            last_response: None,
            options_ms,
        }
    }

    pub(super) fn is_up(&self, now_ms: u64) -> bool {
        !self.down && self.retry_after_until_ms <= now_ms
    }

    /// Returns the SIP status of the latest health check or call, if it failed.
    pub(super) fn last_failure(&self) -> Option<u16> {
        (self.failures > 0).then_some(self.failure_status)
    }

    /// Returns the time and the status of the latest OPTIONS response or timeout.
    pub(super) const fn last_check(&self) -> Option<(u64, u16)> {
        self.last_response
    }

    pub(super) const fn has_responded(&self) -> bool {
        self.has_responded
    }

    /// Returns true if the address is down and a recent call got no response from it.
    pub(super) fn is_unresponsive(&self, now_ms: u64) -> bool {
        self.down && now_ms < self.unresponsive_until_ms
    }

    pub(super) fn on_no_response(&mut self, now_ms: u64) {
        self.unresponsive_until_ms = now_ms.saturating_add(UNRESPONSIVE_MS);
    }

    /// Returns true if an OPTIONS request is due, and marks it as sent.
    pub(super) fn poll_check(&mut self, now_ms: u64) -> bool {
        let due = self.next_check_ms <= now_ms;
        if due {
            self.next_check_ms = now_ms.saturating_add(OPTIONS_TIMEOUT_MS.max(self.options_ms));
        }
        due
    }

    pub(super) fn next_check_ms(&self) -> u64 {
        self.next_check_ms
    }

    /// Makes an OPTIONS request due now, or when the Retry-After period ends.
    pub(super) fn check_now(&mut self, now_ms: u64) {
        self.next_check_ms = self.next_check_ms.min(now_ms).max(self.retry_after_until_ms);
    }

    /// Returns the status of an OPTIONS response that has arrived since `since_ms`. A Retry-After
    /// period counts as a 503 response, because no request is sent during it.
    pub(super) fn status_since(&self, since_ms: u64) -> Option<u16> {
        if self.retry_after_until_ms > since_ms {
            return Some(503);
        }
        self.last_response.filter(|(at_ms, _)| *at_ms >= since_ms).map(|(_, status)| status)
    }

    /// Records an OPTIONS response. Status 0 means a timeout.
    pub(super) fn on_options_response(
        &mut self,
        now_ms: u64,
        status: u16,
        retry_after_seconds: u32,
    ) {
        self.last_response = Some((now_ms, status));
        if is_failure(status) {
            self.count_failure(now_ms, status, retry_after_seconds);
            let period_ms =
                if self.down { self.options_ms.min(DOWN_OPTIONS_MS) } else { self.options_ms };
            self.next_check_ms = self.retry_after_until_ms.max(now_ms.saturating_add(period_ms));
        } else {
            self.mark_up();
            self.next_check_ms = now_ms.saturating_add(self.options_ms);
        }
    }

    /// Marks the address as up.
    pub(super) fn mark_up(&mut self) {
        self.failures = 0;
        self.down = false;
        self.has_responded = true;
        self.retry_after_until_ms = 0;
        self.unresponsive_until_ms = 0;
    }

    /// Records a failed call and schedules an immediate health check.
    pub(super) fn on_failure(&mut self, now_ms: u64, status: u16, retry_after_seconds: u32) {
        self.count_failure(now_ms, status, retry_after_seconds);
        self.check_now(now_ms);
    }

    fn count_failure(&mut self, now_ms: u64, status: u16, retry_after_seconds: u32) {
        self.failures = self.failures.saturating_add(1);
        self.failure_status = status;
        self.down |= self.failures >= FAILURES_MAX;
        // Send no requests during the Retry-After period (RFC 3261 section 21.5.4).
        if status == 503 && retry_after_seconds > 0 {
            let retry_after_ms =
                u64::from(retry_after_seconds.min(RETRY_AFTER_SECONDS_MAX)) * 1_000;
            self.retry_after_until_ms = now_ms.saturating_add(retry_after_ms);
        }
    }
}

/// Returns true if this response status to an OPTIONS health check shows that the server is down.
/// Other errors, such as 403 or 405, still prove that it is running.
pub(super) fn is_failure(status: u16) -> bool {
    matches!(status, 0 | 408 | 502 | 503 | 504)
}
