//! A leg's UDP socket, with SRTP encryption and decryption of the packets that pass through it.

use std::net::{SocketAddr, UdpSocket};

use crate::leg_table::LegWithSocket;
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::media_leg::{MediaLeg, SrtpRejected};
use crate::rtcp::COMPOUND_BYTES_MAX;
use crate::rtcp_session::MediaClockReading;
use crate::rtp::HEADER_BYTES;

/// The UDP socket and port of a leg.
#[derive(Debug)]
pub(crate) struct LegSocket {
    pub(crate) socket: UdpSocket,
    pub(crate) port: u16,
    pub(crate) last_read_ms: u64,
}

/// Decrypts a datagram in place and returns its new length, or `None` if SRTP rejects it.
pub(super) fn unprotect_in_place(
    leg: &mut MediaLeg,
    now_ms: u64,
    from: SocketAddr,
    buffer: &mut [u8],
    length: usize,
) -> Option<usize> {
    match leg.unprotect(now_ms, from, buffer.get(..length)?) {
        Ok(None) => Some(length),
        Ok(Some(plain)) => {
            buffer.get_mut(..plain.len())?.copy_from_slice(&plain);
            Some(plain.len())
        }
        Err(SrtpRejected) => None,
    }
}

/// Sends an RTP packet, encrypted if the leg uses SRTP.
pub(super) fn send(
    open_leg: &mut LegWithSocket<LegSocket>,
    packet: &[u8],
    destination: SocketAddr,
    counters: &MediaThreadCounters,
) {
    let sent = match open_leg.leg.protect(packet) {
        Ok(None) => open_leg.connection.socket.send_to(packet, destination),
        Ok(Some(protected)) => open_leg.connection.socket.send_to(&protected, destination),
        Err(SrtpRejected) => return counters.add(MediaCounter::PacketsLate, 1),
    };
    // Count the packet as sent in the RTCP statistics even if the send failed. It has used a
    // sequence number, so the remote party will report it as lost.
    open_leg.leg.rtcp.sent(u16::from_be_bytes([packet[2], packet[3]]), packet.len() - HEADER_BYTES);
    match sent {
        Ok(_) => counters.add(MediaCounter::PacketsSent, 1),
        Err(_) => counters.add(MediaCounter::SendErrors, 1),
    }
}

/// Sends an RTCP report from the RTP port, if the remote party accepts RTCP.
pub(super) fn send_report(
    open_leg: &mut LegWithSocket<LegSocket>,
    clock: MediaClockReading,
    bye: bool,
    counters: &MediaThreadCounters,
) {
    let mut buffer = [0; COMPOUND_BYTES_MAX];
    let Some((length, destination)) = open_leg.leg.write_rtcp(clock, bye, &mut buffer) else {
        return;
    };
    let compound = buffer.get(..length).unwrap_or_default();
    let sent = match open_leg.leg.protect_rtcp(compound) {
        Ok(None) => open_leg.connection.socket.send_to(compound, destination),
        Ok(Some(protected)) => open_leg.connection.socket.send_to(&protected, destination),
        Err(SrtpRejected) => return,
    };
    counters.add(if sent.is_ok() { MediaCounter::RtcpSent } else { MediaCounter::SendErrors }, 1);
}
