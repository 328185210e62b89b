//! Makes sure that a request for a leg that this gateway does not hold gets a response.
//!
//! Such a request can be lost while the cluster has no leader, while its call fails over, or on its
//! way to another gateway over UDP. A sender on UDP retransmits it, but a sender on TCP, TLS or
//! WebSocket does not (RFC 3261 17.1.2.2), so the gateway retries it until a response has been sent.

use std::collections::BTreeMap;

use bytes::Bytes;
use media::MediaLegId;
use sip::{MessageHead, TransportFlow};

use super::{CallLeg, LegReconciler, StraySipMessage, desired_leg_state::CALLER_LEG};

/// The interval between retries, which is T1 of RFC 3261.
const RETRY_MS: u64 = 500;
/// The number of retries after which a request gets 500. They outlast a leader election followed by
/// a gateway failover, and end well before the sender's timeout of 32 seconds.
const RETRIES_MAX: u32 = 16;
/// The maximum number of requests that one SIP worker retries. Further requests get 500 at once.
const REQUESTS_MAX: usize = 512;

/// A request's connection and the hash that it shares with its responses.
type RequestId = (TransportFlow, u64);

/// The stray requests from reliable transports that have no response yet.
#[derive(Default)]
pub(super) struct UnansweredRequests {
    /// Each request with the number of its retries so far.
    requests: BTreeMap<RequestId, (Bytes, u32)>,
    /// The time of the next retry of all requests.
    retry_at_ms: u64,
}

/// What to do with a request whose retry is due.
#[derive(Debug, PartialEq, Eq)]
enum RetryAction {
    Retry,
    GiveUp,
}

impl UnansweredRequests {
    /// Adds a request unless it is already known. Returns false if there is no room for it.
    fn insert(&mut self, now_ms: u64, id: RequestId, bytes: &Bytes) -> bool {
        if self.requests.is_empty() {
            self.retry_at_ms = now_ms + RETRY_MS;
        }
        let has_room = self.requests.len() < REQUESTS_MAX || self.requests.contains_key(&id);
        if has_room {
            self.requests.entry(id).or_insert_with(|| (bytes.clone(), 0));
        }
        has_room
    }

    pub(super) fn due_ms(&self) -> Option<u64> {
        (!self.requests.is_empty()).then_some(self.retry_at_ms)
    }

    /// Returns the requests that are due, and forgets those that have had their last retry.
    fn poll(&mut self, now_ms: u64) -> Vec<(TransportFlow, Bytes, RetryAction)> {
        let mut due = Vec::new();
        if self.due_ms().is_some_and(|due_ms| due_ms <= now_ms) {
            self.retry_at_ms = now_ms + RETRY_MS;
            self.requests.retain(|(flow, _), (bytes, retries)| {
                *retries += 1;
                let keep = *retries <= RETRIES_MAX;
                let action = if keep { RetryAction::Retry } else { RetryAction::GiveUp };
                due.push((*flow, bytes.clone(), action));
                keep
            });
        }
        due
    }
}

impl LegReconciler {
    /// Asks the cluster which gateway has the call of a stray request.
    pub(super) fn locate_stray(&mut self, stray: StraySipMessage) {
        if stray.flow.transport.is_reliable()
            && let Some(request) = sip::transaction_info(&self.view.keys, &stray.bytes)
            && request.method != "ACK"
        {
            let id = (stray.flow, request.transaction);
            if !self.unanswered.insert(self.now_ms, id, &stray.bytes) {
                return self.endpoint.reject_undeliverable(stray.flow, &stray.bytes);
            }
        }
        self.io.locate(stray);
    }

    /// Handles a stray request whose call belongs to this gateway. It gets 481 if its leg has
    /// ended, as when two BYEs cross. Otherwise the call is still failing over to this gateway, and
    /// the request is handled when it is repeated.
    pub(crate) fn on_stray_for_own_call(&mut self, now_ms: u64, stray: &StraySipMessage) {
        let request = sip::transaction_info(&self.view.keys, &stray.bytes);
        let number = request.and_then(|request| request.leg).unwrap_or(CALLER_LEG);
        let find = |leg| self.legs.get(&MediaLegId { call: stray.call, leg });
        let has_ended = match find(number) {
            // A leg that was only handed over to another gateway still has its RTP port.
            Some(leg) => !leg.is_active() && leg.port.is_none(),
            None => find(CALLER_LEG).is_some_and(CallLeg::is_active),
        };
        if has_ended && !self.failover_queue.contains(stray.call) {
            self.reject_stray(now_ms, stray.flow, &stray.bytes);
        }
    }

    /// Stops retrying the request to which `bytes` is a response, if there is one.
    pub(crate) fn on_message_sent(&mut self, flow: TransportFlow, bytes: &[u8]) {
        if self.unanswered.due_ms().is_some()
            && let Some(message) = sip::transaction_info(&self.view.keys, bytes)
            && message.status.is_some()
        {
            self.unanswered.requests.remove(&(flow, message.transaction));
        }
    }

    pub(super) fn retry_stray_requests(&mut self, now_ms: u64) {
        for (flow, bytes, action) in self.unanswered.poll(now_ms) {
            match action {
                RetryAction::Retry => self.receive(now_ms, flow, &MessageHead::read(&bytes)),
                RetryAction::GiveUp => self.endpoint.reject_undeliverable(flow, &bytes),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(transaction: u64) -> RequestId {
        let remote = "192.0.2.7:40000".parse().unwrap();
        (TransportFlow { transport: sip::Transport::Tcp, remote, connection: 1 }, transaction)
    }

    #[test]
    fn request_is_given_up_after_its_last_retry() {
        let mut unanswered = UnansweredRequests::default();
        assert!(unanswered.insert(0, id(1), &Bytes::new()));
        assert_eq!(unanswered.poll(RETRY_MS - 1), []);
        for retry in 1..=u64::from(RETRIES_MAX) {
            assert_eq!(unanswered.poll(retry * RETRY_MS)[0].2, RetryAction::Retry);
            // A retry is reported as a stray request again, which must not restart the count.
            assert!(unanswered.insert(retry * RETRY_MS, id(1), &Bytes::new()));
        }
        assert_eq!(unanswered.poll(60_000)[0].2, RetryAction::GiveUp);
        assert_eq!(unanswered.due_ms(), None);
    }

    #[test]
    fn number_of_requests_is_limited() {
        let mut unanswered = UnansweredRequests::default();
        let kept = (0..1_000).filter(|n| unanswered.insert(0, id(*n), &Bytes::new())).count();
        assert_eq!(kept, REQUESTS_MAX);
        assert!(unanswered.insert(0, id(0), &Bytes::new()), "a known request needs no room");
    }
}
