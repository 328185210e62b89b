//! The subset of STUN (RFC 8489) that ICE-lite needs: authenticated binding requests and their
//! responses.

use std::net::{IpAddr, SocketAddr};

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;

const HEADER_BYTES: usize = 20;
/// The size of an attribute's type and length fields.
const ATTRIBUTE_BYTES: usize = 4;
const MAC_BYTES: usize = 20;
const COOKIE: [u8; 4] = [0x21, 0x12, 0xA4, 0x42];

const BINDING_REQUEST: u16 = 0x0001;
const BINDING_SUCCESS: u16 = 0x0101;

const USERNAME: u16 = 0x0006;
const MESSAGE_INTEGRITY: u16 = 0x0008;
const XOR_MAPPED_ADDRESS: u16 = 0x0020;
/// The attribute that nominates a candidate pair (RFC 8445 16.1).
const USE_CANDIDATE: u16 = 0x0025;
const FINGERPRINT: u16 = 0x8028;
/// The constant that is XORed with a STUN message's CRC-32 to form its FINGERPRINT attribute (RFC
/// 8489 14.7).
const FINGERPRINT_MASK: u32 = 0x5354_554E;

/// A parsed STUN binding request. `is_authenticated_by` verifies its sender.
#[derive(Debug)]
pub(super) struct StunBindingRequest<'a> {
    datagram: &'a [u8],
    /// The USERNAME attribute: the gateway's and the browser's ICE username fragments, separated by
    /// a colon (RFC 8445 7.2.2).
    user: &'a [u8],
    /// The offset of the MESSAGE-INTEGRITY attribute.
    integrity_offset: usize,
    /// Whether the request nominates its source address as the RTP destination.
    pub(super) nominates: bool,
}

impl<'a> StunBindingRequest<'a> {
    /// Parses an ICE binding request. Returns `None` for other or malformed messages.
    pub(super) fn parse(datagram: &'a [u8]) -> Option<Self> {
        let [k1, k0, l1, l0, c3, c2, c1, c0, ..] = *datagram.first_chunk::<HEADER_BYTES>()?;
        let is_request =
            u16::from_be_bytes([k1, k0]) == BINDING_REQUEST && [c3, c2, c1, c0] == COOKIE;
        if !is_request || HEADER_BYTES + usize::from(u16::from_be_bytes([l1, l0])) != datagram.len()
        {
            return None;
        }
        let (mut user, mut integrity_value, mut nominates, mut at) =
            (None, None, false, HEADER_BYTES);
        while at < datagram.len() {
            let [k1, k0, l1, l0] = *datagram.get(at..)?.first_chunk::<ATTRIBUTE_BYTES>()?;
            let (begin, length) = (at + ATTRIBUTE_BYTES, usize::from(u16::from_be_bytes([l1, l0])));
            let value = datagram.get(begin..begin + length)?;
            let next = begin + length.next_multiple_of(4);
            match u16::from_be_bytes([k1, k0]) {
                FINGERPRINT
                    if value != fingerprint(datagram.get(..at)?) || next != datagram.len() =>
                {
                    return None;
                }
                // Attributes after MESSAGE-INTEGRITY are not authenticated (RFC 8489 14.5).
                _ if integrity_value.is_some() => {}
                MESSAGE_INTEGRITY if length != MAC_BYTES => return None,
                MESSAGE_INTEGRITY => integrity_value = Some(at),
                USERNAME => user = Some(value),
                USE_CANDIDATE => nominates = true,
                _ => {}
            }
            at = next;
        }
        (at == datagram.len()).then_some(())?;
        Some(Self { datagram, user: user?, integrity_offset: integrity_value?, nominates })
    }

    /// Returns whether the request is addressed to the ICE username fragment (ufrag) `name`.
    pub(super) fn is_for(&self, name: &[u8]) -> bool {
        self.user.strip_prefix(name).is_some_and(|rest| rest.first() == Some(&b':'))
    }

    /// Returns whether the request's MESSAGE-INTEGRITY matches this password.
    pub(super) fn is_authenticated_by(&self, password: &[u8]) -> bool {
        let (message, rest) = self.datagram.split_at(self.integrity_offset);
        let integrity_value =
            rest.get(ATTRIBUTE_BYTES..ATTRIBUTE_BYTES + MAC_BYTES).unwrap_or_default();
        integrity(password, message).verify_slice(integrity_value).is_ok()
    }

    /// Builds the success response, which reports the request's source address.
    pub(super) fn success_response(&self, from: SocketAddr, password: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(80);
        out.extend_from_slice(&BINDING_SUCCESS.to_be_bytes());
        out.extend_from_slice(&[0, 0]);
        // Copy the request's magic cookie and transaction ID into the response. The same bytes are
        // the mask for the XOR-MAPPED-ADDRESS attribute.
        let mask = self.datagram.get(4..HEADER_BYTES).unwrap_or_default();
        out.extend_from_slice(mask);
        let (family, address) = match from.ip().to_canonical() {
            IpAddr::V4(ip) => (1, ip.octets().to_vec()),
            IpAddr::V6(ip) => (2, ip.octets().to_vec()),
        };
        let masked = |octets: &[u8]| {
            octets.iter().zip(mask).map(|(octet, mask)| octet ^ mask).collect::<Vec<u8>>()
        };
        let value =
            [&[0, family][..], &masked(&from.port().to_be_bytes()), &masked(&address)].concat();
        append(&mut out, XOR_MAPPED_ADDRESS, &value);
        let integrity_value = integrity(password, &out).finalize().into_bytes();
        append(&mut out, MESSAGE_INTEGRITY, &integrity_value);
        // Add the size of the FINGERPRINT attribute to the message length before computing the
        // fingerprint, as RFC 8489 14.7 requires.
        set_length(&mut out, ATTRIBUTE_BYTES + 4);
        let fingerprint = fingerprint(&out);
        append(&mut out, FINGERPRINT, &fingerprint);
        out
    }
}

fn append(out: &mut Vec<u8>, kind: u16, value: &[u8]) {
    out.extend_from_slice(&kind.to_be_bytes());
    out.extend_from_slice(&(value.len() as u16).to_be_bytes());
    out.extend_from_slice(value);
    set_length(out, 0);
}

/// Sets the length field of the STUN message in `out`, counting `more` extra bytes for an attribute
/// that is about to be appended.
fn set_length(out: &mut [u8], more: usize) {
    let length = (out.len() - HEADER_BYTES + more) as u16;
    out[2..4].copy_from_slice(&length.to_be_bytes());
}

/// Computes the HMAC for a STUN MESSAGE-INTEGRITY attribute from the bytes that precede it. The
/// header's length field is hashed as if the message ended with that attribute (RFC 8489 14.5).
fn integrity(password: &[u8], message: &[u8]) -> Hmac<Sha1> {
    let mut mac = Hmac::<Sha1>::new_from_slice(password).expect("HMAC takes keys of any length");
    let length = (message.len() - HEADER_BYTES + ATTRIBUTE_BYTES + MAC_BYTES) as u16;
    mac.update(&message[..2]);
    mac.update(&length.to_be_bytes());
    mac.update(&message[4..]);
    mac
}

fn fingerprint(message: &[u8]) -> [u8; 4] {
    (crc32fast::hash(message) ^ FINGERPRINT_MASK).to_be_bytes()
}

/// Builds the binding request that a browser sends for this ufrag and password.
#[cfg(any(test, feature = "fuzzing"))]
pub(super) fn binding_request(name: &[u8], password: &[u8], nominates: bool) -> Vec<u8> {
    let mut out = [&BINDING_REQUEST.to_be_bytes()[..], &[0, 0], &COOKIE, &[7; 12]].concat();
    let mut user = [name, b":them"].concat();
    let length = user.len();
    user.resize(length.next_multiple_of(4), 0);
    append(&mut out, USERNAME, &user);
    // Correct the USERNAME attribute's length field, which must not include the padding.
    let at = HEADER_BYTES + 2;
    out[at..at + 2].copy_from_slice(&(length as u16).to_be_bytes());
    if nominates {
        append(&mut out, USE_CANDIDATE, &[]);
    }
    let integrity_value = integrity(password, &out).finalize().into_bytes();
    append(&mut out, MESSAGE_INTEGRITY, &integrity_value);
    set_length(&mut out, 8);
    let fingerprint = fingerprint(&out);
    append(&mut out, FINGERPRINT, &fingerprint);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sample request from RFC 5769 2.1, which is signed with `PASSWORD`.
    const VECTOR: &[u8] = b"\x00\x01\x00\x58\x21\x12\xa4\x42\xb7\xe7\xa7\x01\xbc\x34\xd6\x86\xfa\x87\xdf\xae\
        \x80\x22\x00\x10STUN test client\x00\x24\x00\x04\x6e\x00\x01\xff\x80\x29\x00\x08\x93\x2f\xf9\xb1\x51\x26\x3b\x36\
        \x00\x06\x00\x09\x65\x76\x74\x6a\x3a\x68\x36\x76\x59\x20\x20\x20\
        \x00\x08\x00\x14\x9a\xea\xa7\x0c\xbf\xd8\xcb\x56\x78\x1e\xf2\xb5\xb2\xd3\xf2\x49\xc1\xb5\x71\xa2\
        \x80\x28\x00\x04\xe5\x7a\x3b\xcf";
    const PASSWORD: &[u8] = b"VOkJxbRl1RmTxUk/WvJxBt";

    #[test]
    fn rfc_5769_sample_request_is_parsed() {
        let request = StunBindingRequest::parse(VECTOR).expect("the binding request is valid");
        assert!(request.is_for(b"evtj") && !request.is_for(b"evt") && !request.is_for(b"h6vY"));
        assert!(request.is_authenticated_by(PASSWORD) && !request.is_authenticated_by(b"guessed"));
        assert!(!request.nominates);
    }

    #[test]
    fn response_has_mapped_address_and_valid_integrity() {
        let binding = binding_request(b"ours", b"secret", true);
        let binding = StunBindingRequest::parse(&binding).expect("the binding request is valid");
        assert!(
            binding.nominates && binding.is_for(b"ours") && binding.is_authenticated_by(b"secret")
        );
        for from in ["192.0.2.7:4711", "[2001:db8::7]:4711"] {
            let from: SocketAddr = from.parse().expect("the address is valid");
            let mut response = binding.success_response(from, b"secret");
            let (family, length) = if from.is_ipv4() { (1, 4) } else { (2, 16) };
            assert_eq!(response[24..26], [0, family]);
            let port = [response[26] ^ COOKIE[0], response[27] ^ COOKIE[1]];
            assert_eq!(u16::from_be_bytes(port), 4711);
            let address: Vec<u8> = response[28..28 + length]
                .iter()
                .zip(&response[4..20])
                .map(|(a, b)| a ^ b)
                .collect();
            let expected = match from.ip() {
                IpAddr::V4(ip) => ip.octets().to_vec(),
                IpAddr::V6(ip) => ip.octets().to_vec(),
            };
            assert_eq!(address, expected);
            // Verify the response's FINGERPRINT and MESSAGE-INTEGRITY attributes by hand, because
            // the STUN parser only accepts requests.
            let integrity_value = 28 + length;
            assert_eq!(
                fingerprint(&response[..response.len() - 8]),
                response[response.len() - 4..]
            );
            let message = response.split_off(integrity_value);
            assert!(integrity(b"secret", &response).verify_slice(&message[4..24]).is_ok());
        }
    }

    #[test]
    fn malformed_requests_are_rejected_without_panic() {
        let good = binding_request(b"ours", b"secret", true);
        for length in 0..good.len() {
            assert!(
                StunBindingRequest::parse(&good[..length]).is_none(),
                "a request truncated to {length} octets is rejected"
            );
        }
        let mut rng = fastrand::Rng::with_seed(7);
        for _ in 0..100_000 {
            let mut bad = good.clone();
            for _ in 0..rng.usize(1..4) {
                let at = rng.usize(..bad.len());
                bad[at] = rng.u8(..);
            }
            // Any corruption must make authentication fail, except in the last eight bytes. Those
            // are the FINGERPRINT attribute, which MESSAGE-INTEGRITY does not cover.
            let is_modified = bad[..bad.len() - 8] != good[..good.len() - 8];
            if let Some(request) = StunBindingRequest::parse(&bad).filter(|_| is_modified) {
                assert!(!request.is_authenticated_by(b"secret"));
            }
        }
        let zero = [&good[..20], &[0, 6, 0xFF, 0xFF]].concat();
        assert!(StunBindingRequest::parse(&zero).is_none());
    }
}
