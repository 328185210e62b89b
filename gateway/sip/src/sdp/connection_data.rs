//! Validates the network type and address type of SDP connection data (RFC 8866 5.7), which the
//! `sipx-sdp` parser discards.

use std::net::IpAddr;

/// Returns, for each `m=` section in order, whether the `c=` line that applies to it is supported.
/// A section without its own `c=` line uses the session's.
pub(super) fn supported_by_stream(sdp: &str) -> Vec<bool> {
    let (mut session, mut streams) = (true, Vec::new());
    for line in sdp.lines() {
        if line.starts_with("m=") {
            streams.push(session);
        } else if let Some(connection) = line.strip_prefix("c=") {
            *streams.last_mut().unwrap_or(&mut session) = is_supported(connection);
        }
    }
    streams
}

/// Returns true if connection data is `IN IP4` or `IN IP6`, followed by a host name or by an IP
/// address of that family.
pub(super) fn is_supported(connection: &str) -> bool {
    let mut fields = connection.split_ascii_whitespace();
    let (Some(network), Some(family), Some(address)) =
        (fields.next(), fields.next(), fields.next())
    else {
        return false;
    };
    let is_family = |name: &str| family.eq_ignore_ascii_case(name);
    let address = address.split_once('/').map_or(address, |(address, _ttl)| address);
    network.eq_ignore_ascii_case("IN")
        && match address.parse() {
            Ok(IpAddr::V4(_)) => is_family("IP4"),
            Ok(IpAddr::V6(_)) => is_family("IP6"),
            Err(_) => is_family("IP4") || is_family("IP6"),
        }
}
