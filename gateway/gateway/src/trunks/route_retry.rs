//! Decides whether a failed outbound call is retried on the next trunk route.

use sip::LegEndCause;

/// Returns true if a failed outbound call should be retried on the next route, because the trunk
/// was at fault and not the called party.
///
/// `ringing` is true if a provisional response above 100 was received. A timeout after that means
/// that nobody answered, so the call is not retried.
pub(crate) fn should_retry(cause: LegEndCause, status: u16, ringing: bool) -> bool {
    match (cause, status) {
        // Do not try another trunk if the call was cancelled, answered or redirected.
        (
            LegEndCause::Hangup
            | LegEndCause::Cancelled
            | LegEndCause::Ordered
            | LegEndCause::Moved
            | LegEndCause::Failed,
            _,
        ) => false,
        // The trunk rejected the credentials, so it cannot carry any call.
        (_, 401 | 407) => true,
        // The carrier's server is overloaded or cannot reach its upstream server, so another route
        // may work (RFC 3263 section 4.3).
        (_, 502..=504) => true,
        // After a 500 response, try the next route only if the called phone has not rung yet, so
        // that it does not ring twice.
        (_, 500) => !ringing,
        // The carrier's server was unreachable, the connection failed or no final response arrived.
        // Retry only if no phone has rung yet.
        (_, 0 | 408) => {
            !ringing && matches!(cause, LegEndCause::Unreachable | LegEndCause::NoAnswer)
        }
        // Any other response concerns the called party or the request, so every trunk would give
        // the same one.
        (_, _) => false,
    }
}

/// Returns true if the carrier's `response` says that it did not place the call, so that trying
/// another route cannot ring the phone twice. A timeout, which includes 408 and 504, does not.
pub(crate) fn is_definite_rejection(response: Option<u16>, ringing: bool) -> bool {
    !ringing && matches!(response, Some(401 | 407 | 500 | 502 | 503))
}

/// Returns true if the call ended with a failure response, whatever its reason.
pub(crate) fn is_rejection(cause: LegEndCause, status: u16) -> bool {
    use LegEndCause::{Busy, Media, NoAnswer, Rejected, Unreachable};
    status >= 400 && matches!(cause, Busy | Media | NoAnswer | Rejected | Unreachable)
}

/// Returns true if a Q.850 cause concerns the called number, so that every route would report it:
/// the number does not exist, is busy or does not answer.
pub(crate) fn is_called_party_cause(q850_cause: u8) -> bool {
    matches!(q850_cause, 1 | 17..=20 | 22 | 28)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn route_failures_are_retried() {
        for status in [500, 502, 503, 504, 408, 0, 401, 407] {
            assert!(should_retry(LegEndCause::Unreachable, status, false), "{status}");
        }
        assert!(should_retry(LegEndCause::NoAnswer, 408, false));
    }

    #[test]
    fn called_party_responses_are_not_retried() {
        for status in [
            302, 403, 404, 410, 480, 481, 482, 483, 484, 486, 487, 488, 501, 505, 513, 580, 600,
            603, 604, 606,
        ] {
            for cause in [
                LegEndCause::Busy,
                LegEndCause::Rejected,
                LegEndCause::NoAnswer,
                LegEndCause::Unreachable,
                LegEndCause::Media,
            ] {
                assert!(!should_retry(cause, status, false), "{status} {cause:?}");
            }
        }
        assert!(!should_retry(LegEndCause::Busy, 600, false));
    }

    #[test]
    fn timeout_after_ringing_is_not_retried() {
        assert!(!should_retry(LegEndCause::NoAnswer, 408, true));
        assert!(!should_retry(LegEndCause::Unreachable, 0, true));
        assert!(!should_retry(LegEndCause::Unreachable, 500, true));
        assert!(
            should_retry(LegEndCause::Unreachable, 503, true),
            "a 503 after a carrier's early media is retried"
        );
    }

    #[test]
    fn timeouts_and_failures_after_ringing_are_not_definite_rejections() {
        assert!(is_definite_rejection(Some(503), false));
        assert!(!is_definite_rejection(Some(503), true));
        for response in [None, Some(408), Some(504)] {
            assert!(!is_definite_rejection(response, false), "{response:?}");
        }
    }

    #[test]
    fn cancelled_or_answered_calls_are_not_retried() {
        for cause in
            [LegEndCause::Ordered, LegEndCause::Cancelled, LegEndCause::Hangup, LegEndCause::Failed]
        {
            assert!(!should_retry(cause, 503, false), "{cause:?}");
            assert!(!should_retry(cause, 0, false), "{cause:?}");
        }
    }
}
