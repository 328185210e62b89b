//! Handles the ICE connectivity checks and DTLS handshakes of WebRTC call legs.
//!
//! ICE checks are answered immediately. DTLS datagrams are queued and processed one per event loop
//! iteration, because each can cost as much CPU time as a hundred RTP packets.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use super::MediaEventLoop;
use super::leg_socket::LegSocket;
use crate::leg_table::LegWithSocket;
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::media_interface::{MediaEvent, MediaLegId};
use crate::packet_scope::PacketScope;
use crate::webrtc::DtlsHandshakeOutput;

/// The maximum number of DTLS datagrams that wait to be processed. Further ones are dropped, and
/// browsers retransmit them (RFC 6347 4.2.4).
const DTLS_QUEUE_CAPACITY: usize = 1_024;

/// A DTLS datagram that is waiting to be processed.
pub(super) struct QueuedDtlsDatagram {
    key: MediaLegId,
    from: SocketAddr,
    datagram: Box<[u8]>,
}

impl MediaEventLoop {
    /// Handles a datagram if it is STUN or DTLS (RFC 7983 7), and returns whether it was.
    pub(super) fn handle_stun_or_dtls(
        &mut self,
        now_ms: u64,
        index: u32,
        length: usize,
        from: SocketAddr,
    ) -> bool {
        let Some(open_leg) = self.leg_table.get_mut(index) else { return false };
        let Some(browser) = &mut open_leg.leg.webrtc else { return false };
        let datagram = self.incoming.get(..length).unwrap_or_default();
        match datagram.first() {
            Some(0..=3) => match browser.handle_ice_check(now_ms, from, datagram) {
                Some(check_result) => {
                    if check_result.selects_address
                        && let Some(party) = &mut open_leg.leg.remote_party
                    {
                        party.latch.select_by_ice(from);
                    }
                    if open_leg.connection.socket.send_to(&check_result.response, from).is_err() {
                        self.count(MediaCounter::SendErrors);
                    }
                }
                None => self.count(MediaCounter::ChecksRefused),
            },
            Some(20..=63)
                if browser.is_verified_address(from)
                    && self.dtls_queue.len() < DTLS_QUEUE_CAPACITY =>
            {
                self.dtls_queue.push_back(QueuedDtlsDatagram {
                    key: open_leg.leg.key,
                    from,
                    datagram: datagram.into(),
                });
            }
            Some(20..=63) => self.count(MediaCounter::ChecksRefused),
            _ => return false,
        }
        true
    }

    /// Processes the next queued DTLS datagram.
    pub(super) fn process_next_dtls(&mut self, now_ms: u64) {
        let Some(QueuedDtlsDatagram { key, from, datagram }) = self.dtls_queue.pop_front() else {
            return;
        };
        let _scope = PacketScope::enter(key, &datagram);
        let now = self.instant(now_ms);
        let Ok((index, open_leg)) = self.leg_table.find_open_mut(key) else { return };
        let Some(browser) = &mut open_leg.leg.webrtc else { return };
        match browser.handle_dtls((now_ms, now), from, &datagram, &self.context.identity) {
            Some(output) => apply_handshake_output(open_leg, from, output, &self.context.counters),
            None => self.count(MediaCounter::ChecksRefused),
        }
        self.report_connection(index);
    }

    /// Runs the ICE consent and DTLS timers of a browser leg, and sends any DTLS retransmissions
    /// that are due.
    pub(super) fn handle_browser_timeout(&mut self, now_ms: u64, index: u32) {
        let now = self.instant(now_ms);
        let Some(open_leg) = self.leg_table.get_mut(index) else { return };
        let Some(browser) = &mut open_leg.leg.webrtc else { return };
        // The DTLS library may continue with records that it has buffered.
        let _scope = PacketScope::enter(open_leg.leg.key, &[]);
        let output = browser.handle_timeout((now_ms, now), &self.context.identity);
        if let Some(address) =
            open_leg.leg.remote_party.as_ref().and_then(|party| party.latch.destination())
        {
            apply_handshake_output(open_leg, address, output, &self.context.counters);
        }
        self.report_connection(index);
    }

    /// Emits an event if a browser's connection state has changed. If the event channel is full,
    /// the next periodic check tries again, because the call depends on this event.
    fn report_connection(&mut self, index: u32) {
        let Some(LegWithSocket { leg, .. }) = self.leg_table.get_mut(index) else { return };
        let (key, connected) = (leg.key, leg.may_send());
        if connected != leg.reported_connected
            && self.context.events.try_send(MediaEvent::WebrtcConnection { key, connected }).is_ok()
        {
            leg.reported_connected = connected;
        }
    }

    fn instant(&self, now_ms: u64) -> Instant {
        self.context.start + Duration::from_millis(now_ms)
    }
}

fn apply_handshake_output(
    open_leg: &mut LegWithSocket<LegSocket>,
    to: SocketAddr,
    output: DtlsHandshakeOutput,
    counters: &MediaThreadCounters,
) {
    for datagram in output.datagrams {
        if open_leg.connection.socket.send_to(&datagram, to).is_err() {
            counters.add(MediaCounter::SendErrors, 1);
        }
    }
    if let Some(keys) = output.keys {
        open_leg.leg.set_srtp_keys(keys);
        counters.add(MediaCounter::Handshakes, 1);
    }
    if output.has_failed {
        counters.add(MediaCounter::HandshakesFailed, 1);
    }
}
