//! Marks the packets of a socket with a DSCP value (RFC 2474), by which routers prioritise them.

use std::{io, str::FromStr};

use socket2::SockRef;

/// A differentiated services code point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dscp(u8);

impl Dscp {
    /// Expedited forwarding, which RFC 4594 recommends for telephony.
    pub const EF: Dscp = Dscp(46);

    /// Marks everything that the socket sends from now on. Accepted connections inherit the mark.
    pub fn mark(self, socket: &SockRef<'_>) -> io::Result<()> {
        let traffic_class = u32::from(self.0) << 2;
        if socket.local_addr()?.is_ipv6() {
            socket.set_tclass_v6(traffic_class)?;
        }
        // An IPv6 socket needs this too, for its IPv4 peers.
        socket.set_tos_v4(traffic_class)
    }
}

impl FromStr for Dscp {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let value = match text.to_ascii_lowercase().as_bytes() {
            b"ef" => Some(Dscp::EF.0),
            [b'c', b's', class @ b'0'..=b'7'] => Some((class - b'0') * 8),
            [b'a', b'f', class @ b'1'..=b'4', drop @ b'1'..=b'3'] => {
                Some((class - b'0') * 8 + (drop - b'0') * 2)
            }
            _ => text.parse().ok().filter(|value| *value < 64),
        };
        value.map(Dscp).ok_or("use a name such as ef, cs3 or af41, or a number from 0 to 63")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_are_accepted() {
        let parsed = ["EF", "cs3", "af41", "0", "63"].map(|text| text.parse().map(|it: Dscp| it.0));
        assert_eq!(parsed, [Ok(46), Ok(24), Ok(34), Ok(0), Ok(63)]);
        assert!(["184", "cs8", "af44", ""].iter().all(|text| text.parse::<Dscp>().is_err()));
    }
}
