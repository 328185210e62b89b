//! SDES key exchange for SRTP (RFC 4568), with the AES_CM_128_HMAC_SHA1_80 suite and one inline
//! key. Local keys have no MKI.

use crate::message_writer::number;
use crate::public_types::SrtpKey;

/// The only supported crypto suite, which every SRTP device implements.
const SUITE: &str = "AES_CM_128_HMAC_SHA1_80";
/// Length of a 30-byte key in unpadded base64.
const KEY_CHARS: usize = 40;
const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// A supported SDP `crypto` attribute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CryptoAttribute {
    pub(crate) tag: u32,
    pub(crate) key: SrtpKey,
    /// Length in bytes of the master key identifier (MKI) in each SRTP packet, or 0 if there is
    /// none.
    pub(crate) mki_bytes: u8,
}

/// Parses the value of a `crypto` attribute. Returns `None` if it is unsupported.
pub(crate) fn read(value: &str) -> Option<CryptoAttribute> {
    let mut words = value.split_ascii_whitespace();
    let tag = words.next().filter(|tag| tag.len() <= 9)?.parse().ok()?;
    if !words.next()?.eq_ignore_ascii_case(SUITE) {
        return None;
    }
    let inline = words.next()?;
    let (method, key_info) = inline.split_once(':')?;
    // RFC 4568 6.1: the key is followed by the optional `|lifetime|MKI:length`. Multiple keys are
    // not supported.
    let (key, rest) = key_info.split_once('|').unwrap_or((key_info, ""));
    if !method.eq_ignore_ascii_case("inline") || rest.contains(';') {
        return None;
    }
    let mki_bytes = match rest.split('|').find_map(|part| part.split_once(':')) {
        Some((_, length)) => length.parse().ok().filter(|length| (1..=128).contains(length))?,
        None => 0,
    };
    // Reject the `crypto` attribute if it has a session parameter that cannot safely be ignored.
    // Only the window size hint (`WSH`) and parameters that start with a dash are optional (RFC
    // 4568 6.3).
    let harmless = |word: &str| word.starts_with('-') || word.starts_with("WSH=");
    words.all(harmless).then_some(())?;
    Some(CryptoAttribute { tag, key: SrtpKey(decode(key)?), mki_bytes })
}

/// Writes a complete `a=crypto` line.
pub(crate) fn write(out: &mut Vec<u8>, tag: u32, key: &[u8; 30]) {
    out.extend_from_slice(b"a=crypto:");
    number(out, u64::from(tag));
    out.push(b' ');
    out.extend_from_slice(SUITE.as_bytes());
    out.extend_from_slice(b" inline:");
    for three in key.as_chunks::<3>().0 {
        let bits = three.iter().fold(0usize, |bits, octet| bits << 8 | usize::from(*octet));
        out.extend([18, 12, 6, 0].map(|shift| ALPHABET[bits >> shift & 63]));
    }
    out.extend_from_slice(b"\r\n");
}

fn decode(text: &str) -> Option<[u8; 30]> {
    let mut key = [0; 30];
    if text.len() != KEY_CHARS {
        return None;
    }
    let (quartets, _) = text.as_bytes().as_chunks::<4>();
    for (three, four) in key.as_chunks_mut::<3>().0.iter_mut().zip(quartets) {
        let mut bits = 0u32;
        for char in four {
            bits = bits << 6 | ALPHABET.iter().position(|other| other == char)? as u32;
        }
        three.copy_from_slice(&bits.to_be_bytes()[1..]);
    }
    Some(key)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn crypto_attribute_round_trips() {
        let key: [u8; 30] = std::array::from_fn(|n| (n * 37) as u8);
        let mut line = Vec::new();
        write(&mut line, 3, &key);
        let line = String::from_utf8(line).expect("the crypto line should be ASCII");
        let value =
            line.trim_end().strip_prefix("a=crypto:").expect("the line starts with a=crypto:");
        assert_eq!(read(value), Some(CryptoAttribute { tag: 3, key: SrtpKey(key), mki_bytes: 0 }));
        assert!(!format!("{:?}", read(value)).contains("37"));
    }

    #[test]
    fn unsupported_crypto_attribute_is_ignored() {
        // The key comes from the example in RFC 4568 6.1.
        let key = "d0RmdmcmVCspeEc3QGZiNWpVLFJhQX1cfHAwJSoj";
        let usable = |value: &str| read(value).is_some();
        assert!(usable(&format!("1 AES_CM_128_HMAC_SHA1_80 inline:{key}|2^20")));
        assert!(usable(&format!("1 aes_cm_128_hmac_sha1_80 INLINE:{key} WSH=64 -x=1")));
        let mki = |rest: &str| {
            read(&format!("1 AES_CM_128_HMAC_SHA1_80 inline:{key}{rest}")).map(|it| it.mki_bytes)
        };
        assert_eq!([mki("|2^20|1:4"), mki("|1:1"), mki("|2^20")], [Some(4), Some(1), Some(0)]);
        assert_eq!([mki("|2^20|1:0"), mki("|1:129"), mki("|1:x")], [None; 3]);
        assert!(!usable(&format!("1 AES_CM_128_HMAC_SHA1_80 inline:{key}|1:4;inline:{key}|2:4")));
        assert!(!usable(&format!("1 AES_CM_128_HMAC_SHA1_32 inline:{key}")));
        assert!(!usable(&format!("1 AES_CM_128_HMAC_SHA1_80 inline:{key} UNENCRYPTED_SRTP")));
        assert!(!usable(&format!("x AES_CM_128_HMAC_SHA1_80 inline:{key}")));
        assert!(!usable("1 AES_CM_128_HMAC_SHA1_80 inline:short"));
        assert!(!usable(&format!("1 AES_CM_128_HMAC_SHA1_80 inline:{}é", &key[..38])));
        assert!(!usable("") && !usable("1") && !usable("1 AES_CM_128_HMAC_SHA1_80 inline"));
    }
}
