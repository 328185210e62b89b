//! Validates values with their own syntax: SIP URIs, networks, host names, email addresses and
//! credentials. Nothing here uses DNS.

use std::net::IpAddr;

use md5::{Digest as _, Md5};
use sha2::Sha256;

use crate::limits::{
    CONTACT_CHARS_MAX, DOMAIN_CHARS_MAX, ENDPOINT_CHARS_MAX, LABEL_CHARS_MAX, LOGIN_CHARS_MAX,
    MAIL_CHARS_MAX, MAIL_LOCAL_PART_CHARS_MAX, STAR_CODE_DIGITS_MAX,
};

/// The SIP digest authentication realm with which agents' passwords are hashed.
pub const REALM: &str = "cordboard";

/// The description of a valid SIP contact URI that validation errors show to the user.
pub(crate) const CONTACT_ALLOWED: &str =
    "sip:USER@IP or sip:USER@IP:PORT, optionally with ;transport=udp or ;transport=tcp";

/// Validates the SIP URI (RFC 3261 section 19.1) that is configured as an agent's static contact.
/// Only a subset of the syntax is accepted: for example, `sips:` and URI headers are rejected.
pub(crate) fn check_contact(text: &str) -> Result<(), &'static str> {
    match check_sip_target(text)? {
        // Gateways resolve only the names of trunks' hosts.
        Some(_) => Err("is not a supported SIP URI: the host must be an IP address"),
        None => Ok(()),
    }
}

/// The description of a valid SIP URI to call that validation errors show to the user.
pub(crate) const SIP_TARGET_ALLOWED: &str = "sip:USER@HOST or sip:USER@HOST:PORT, where HOST is an \
    IP address or the name of a trunk's host, optionally with ;transport=udp or ;transport=tcp";

/// Validates a SIP URI to which calls are sent. Returns its host, unless that is an IP address.
pub(crate) fn check_sip_target(text: &str) -> Result<Option<&str>, &'static str> {
    if text.len() > CONTACT_CHARS_MAX {
        return Err("is too long: a SIP URI can have at most 255 characters");
    }
    let (scheme, rest) =
        text.split_once(':').ok_or("is not a SIP URI: the address must start with sip:")?;
    if scheme.eq_ignore_ascii_case("sips") {
        return Err("is not a supported SIP URI: use the sip: scheme instead of sips:");
    }
    if !scheme.eq_ignore_ascii_case("sip") {
        return Err("is not a SIP URI: the address must start with sip:");
    }
    if rest.bytes().any(|byte| !byte.is_ascii_graphic() || b"<>\"{}|\\^`".contains(&byte)) {
        return Err("is not a valid SIP URI: remove spaces, quotes and other forbidden characters");
    }
    if rest.contains('?') {
        return Err("is not a supported SIP URI: remove the ? and the URI headers that follow it");
    }
    let host_part = match rest.rsplit_once('@') {
        Some((user, host_part)) => {
            check_user(user)?;
            host_part
        }
        None => rest,
    };
    let mut parts = host_part.split(';');
    let name = check_host_port(parts.next().unwrap_or_default())?;
    parts.try_for_each(check_parameter).map(|()| name)
}

fn check_user(user: &str) -> Result<(), &'static str> {
    // Accept the characters that RFC 3261 section 25.1 allows in the user part. That excludes the
    // colon, so a URI with a password is rejected.
    let mut bytes = user.bytes();
    while let Some(byte) = bytes.next() {
        let is_valid = match byte {
            b'%' => (0..2).all(|_| bytes.next().is_some_and(|digit| digit.is_ascii_hexdigit())),
            other => other.is_ascii_alphanumeric() || b"-_.!~*'()&=+$,;/".contains(&other),
        };
        if !is_valid {
            return Err(
                "is not a valid SIP URI: percent-encode the special characters in the user part",
            );
        }
    }
    if user.is_empty() {
        Err("is not a valid SIP URI: the user name before the @ is missing")
    } else {
        Ok(())
    }
}

fn check_host_port(text: &str) -> Result<Option<&str>, &'static str> {
    let (host, port) = if let Some(rest) = text.strip_prefix('[') {
        let (host, after) = rest.split_once(']').ok_or("has a [ without a closing ]")?;
        host.parse::<std::net::Ipv6Addr>().map_err(|_| "has an invalid IPv6 address")?;
        let port = match after {
            "" => None,
            _ => Some(
                after.strip_prefix(':').ok_or("has something other than a port after the host")?,
            ),
        };
        (None, port)
    } else {
        match text.split_once(':') {
            Some((host, port)) => (Some(host), Some(port)),
            None => (Some(text), None),
        }
    };
    match (host, port) {
        (Some(""), _) => Err("has no host"),
        (Some(host), _) if !is_domain(host) => {
            Err("is not a valid SIP URI: the host is neither an IP address nor a host name")
        }
        (_, Some(port)) if !is_port(port) => {
            Err("is not a valid SIP URI: the port must be between 1 and 65535")
        }
        _ => Ok(host.filter(|host| host.parse::<IpAddr>().is_err())),
    }
}

fn is_port(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit()) && text.parse::<u16>().is_ok_and(|port| port > 0)
}

fn check_parameter(text: &str) -> Result<(), &'static str> {
    let (name, value) = text.split_once('=').unwrap_or((text, ""));
    if name.is_empty() {
        return Err("is not a valid SIP URI: a parameter name is missing after a semicolon");
    }
    let known = ["udp", "tcp"].iter().any(|transport| value.eq_ignore_ascii_case(transport));
    if name.eq_ignore_ascii_case("transport") && !known {
        return Err("is not a supported SIP URI: the transport must be udp or tcp");
    }
    Ok(())
}

/// The description of a valid source address for a SIP trunk that validation errors show to the
/// user.
pub(crate) const NETWORK_ALLOWED: &str =
    "an IP address or a CIDR block, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32";

/// Validates an IP address or a CIDR block without host bits, and returns its canonical text.
pub(crate) fn check_network(text: &str) -> Result<String, String> {
    let (address, prefix) = match text.split_once('/') {
        Some((address, prefix)) => (address, Some(prefix)),
        None => (text, None),
    };
    let address: IpAddr = address.parse().map_err(|_| "is not an IP address".to_owned())?;
    let Some(prefix) = prefix else { return Ok(address.to_string()) };
    let (bits, width) = match address {
        IpAddr::V4(v4) => (u128::from(v4.to_bits()) << 96, 32),
        IpAddr::V6(v6) => (v6.to_bits(), 128),
    };
    let digits = !prefix.is_empty() && prefix.bytes().all(|byte| byte.is_ascii_digit());
    let prefix = prefix.parse::<u32>().ok().filter(|prefix| digits && *prefix <= width);
    let prefix =
        prefix.ok_or_else(|| format!("has a prefix length that is not between 0 and {width}"))?;
    let masked = bits & u128::MAX.checked_shl(128 - prefix).unwrap_or(0);
    if masked != bits {
        let network = match address {
            IpAddr::V4(_) => IpAddr::from(u32::try_from(masked >> 96).unwrap_or(0).to_be_bytes()),
            IpAddr::V6(_) => IpAddr::from(masked.to_be_bytes()),
        };
        return Err(format!(
            "is not a valid CIDR block because host bits are set; use {network}/{prefix}"
        ));
    }
    Ok(format!("{address}/{prefix}"))
}

/// The syntax of an `egress_allow` entry, as shown in error messages.
pub(crate) const NETWORK_OR_HOST_ALLOWED: &str = "an IP address, a CIDR block or a host name, such as \
    192.0.2.7, 192.0.2.0/24, crm.example.net or \"*.example.net\"";

/// Validates an IP address, a CIDR block or a host name pattern, and returns its canonical text.
pub(crate) fn check_network_or_host(text: &str) -> Result<String, String> {
    if is_host_pattern(text) {
        Ok(text.to_ascii_lowercase())
    } else if text.split('/').next().is_some_and(|address| address.parse::<IpAddr>().is_ok()) {
        check_network(text)
    } else {
        Err("is not an IP address or a host name".to_owned())
    }
}

/// Returns whether `text` is a DNS name, optionally preceded by the wildcard `*.`.
#[must_use]
pub fn is_host_pattern(text: &str) -> bool {
    let name = text.strip_prefix("*.").unwrap_or(text);
    is_domain(name) && name.parse::<IpAddr>().is_err()
}

/// The syntax of a web origin, as shown in error messages.
pub(crate) const ORIGIN_ALLOWED: &str = "https:// with a host and an optional port, such as \
    https://crm.example.com, or http:// with localhost or 127.0.0.1";

/// Validates a web origin (RFC 6454), and returns it as browsers write it.
pub(crate) fn check_origin(text: &str) -> Result<String, String> {
    let url = url::Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or("is not a web origin")?;
    let host = url.host_str().unwrap_or_default();
    // The origin becomes part of a Content-Security-Policy header, which cannot name an IPv6 address.
    if !is_domain(host) {
        return Err("needs a domain name without wildcards, or an IPv4 address".to_owned());
    }

    let origin = url.origin().ascii_serialization();
    if url.as_str().strip_suffix('/') != Some(origin.as_str()) {
        return Err(format!("has more than a scheme, a host and a port; use {origin}"));
    }

    let is_loopback = host.rsplit('.').next() == Some("localhost")
        || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    if url.scheme() == "http" && !is_loopback {
        return Err(
            "must use HTTPS, because browsers deny the microphone to other pages".to_owned()
        );
    }
    Ok(origin)
}

/// The syntax of a SIP server's host name or IP address, as shown in error messages.
pub(crate) const HOST_ALLOWED: &str =
    "an IP address or a host name, such as 192.0.2.7, 2001:db8::7 or sip.example.net";

/// Returns whether `text` is an IP address or a valid DNS name.
pub(crate) fn is_host(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok() || is_domain(text)
}

/// The format of a domain, as shown in errors.
pub(crate) const DOMAIN_ALLOWED: &str = "a domain name or an IPv4 address, such as sip.example.net";

/// Returns whether `text` is a `hostname` or `IPv4address` (RFC 3261 section 25.1). A name's last
/// label must start with a letter, so a malformed address is rejected.
pub(crate) fn is_domain(text: &str) -> bool {
    let label = |label: &str| {
        (1..=LABEL_CHARS_MAX).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let last = text.rsplit('.').next().unwrap_or_default();
    let named =
        last.starts_with(|first: char| first.is_ascii_alphabetic()) && text.split('.').all(label);
    text.len() <= DOMAIN_CHARS_MAX && (named || text.parse::<std::net::Ipv4Addr>().is_ok())
}

/// The format of an email address, as shown in errors.
pub(crate) const MAIL_ALLOWED: &str = "an email address, such as support@example.com";

/// Returns whether `text` is a plain e-mail address such as `anna@example.com`. The local part must
/// be an RFC 5321 `Dot-string`. Quoted and non-ASCII addresses are rejected, because few mail
/// servers accept them.
pub fn is_mail_address(text: &str) -> bool {
    let Some((name, domain)) = text.rsplit_once('@') else { return false };
    let is_part = |part: &str| {
        !part.is_empty()
            && part
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"!#$%&'*+-/=?^_`{|}~".contains(&byte))
    };
    text.len() <= MAIL_CHARS_MAX
        && name.len() <= MAIL_LOCAL_PART_CHARS_MAX
        && name.split('.').all(is_part)
        && !domain.contains('_')
        && is_domain(domain)
        && domain.parse::<std::net::Ipv4Addr>().is_err()
}

/// Returns whether `text` is a SIP address of record of the form `sip:user@domain` (RFC 3261
/// section 10.1).
pub(crate) fn is_aor(text: &str) -> bool {
    let parts = text.strip_prefix("sip:").and_then(|rest| rest.rsplit_once('@'));
    text.len() <= CONTACT_CHARS_MAX
        && parts.is_some_and(|(user, domain)| {
            check_user(user).is_ok() && !user.contains(';') && is_domain(domain)
        })
}

/// Returns whether `text` can appear unescaped in a quoted digest parameter (RFC 3261 section
/// 25.1).
pub(crate) fn is_quotable(text: &str) -> bool {
    (1..=LOGIN_CHARS_MAX).contains(&text.len())
        && text
            .bytes()
            .all(|byte| (byte == b' ' || byte.is_ascii_graphic()) && !b"\"\\".contains(&byte))
}

/// The format of a star code, as shown in errors.
pub(crate) const STAR_CODE_ALLOWED: &str = "* or # followed by 1 to 4 keys, such as *8 or \"#1\"";

/// Returns whether `text` is a valid star code (phone feature code): `*` or `#`, followed by one to
/// four DTMF keys.
pub(crate) fn is_star_code(text: &str) -> bool {
    let keys = text.strip_prefix(['*', '#']).unwrap_or_default();
    (1..=STAR_CODE_DIGITS_MAX).contains(&keys.len())
        && keys.bytes().all(|key| key.is_ascii_digit() || matches!(key, b'*' | b'#'))
}

/// The URL format that validation errors show for an external routing service. This is the gRPC
/// service that chooses agents for a queue with `strategy: external`.
pub(crate) const ENDPOINT_ALLOWED: &str = "http://HOST:PORT or https://HOST:PORT";

/// Returns whether `text` is a gRPC endpoint: a scheme, a host and a port, without a path.
pub(crate) fn is_endpoint(text: &str) -> bool {
    let authority = text.strip_prefix("http://").or_else(|| text.strip_prefix("https://"));
    let Some((host, port)) = authority.and_then(|rest| rest.rsplit_once(':')) else {
        return false;
    };
    let named = !host.is_empty()
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let addressed = bracketed.is_some_and(|host| host.parse::<std::net::Ipv6Addr>().is_ok());
    text.len() <= ENDPOINT_CHARS_MAX && (named || addressed) && is_port(port)
}

/// Returns the MD5 and SHA-256 HA1 digests of user, realm and password (RFC 7616 section 3.4.2).
#[must_use]
pub fn hash_password(user: &str, realm: &str, password: &str) -> (Vec<u8>, Vec<u8>) {
    let text = format!("{user}:{realm}:{password}");
    (Md5::digest(text.as_bytes()).to_vec(), Sha256::digest(text.as_bytes()).to_vec())
}

/// Decodes hex digits. Returns `None` unless they encode exactly `bytes` bytes.
pub(crate) fn from_hex(text: &str, bytes: usize) -> Option<Vec<u8>> {
    if text.len() != bytes * 2 || !text.is_ascii() {
        return None;
    }
    let digit = |byte: u8| char::from(byte).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
    text.as_bytes()
        .as_chunks::<2>()
        .0
        .iter()
        .map(|pair| Some(digit(pair[0])? << 4 | digit(pair[1])?))
        .collect()
}

/// Encodes bytes as hex digits.
pub(crate) fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_is_normalised_and_has_no_path_or_wildcard() {
        for (text, origin) in [
            ("HTTPS://CRM.Example.com:443/", "https://crm.example.com"),
            ("https://b\u{fc}ro.example:8443", "https://xn--bro-hoa.example:8443"),
            ("http://localhost:3000", "http://localhost:3000"),
            ("http://127.0.0.1", "http://127.0.0.1"),
        ] {
            assert_eq!(check_origin(text).as_deref(), Ok(origin));
        }
        for text in [
            "*",
            "null",
            "crm.example.com",
            "http://crm.example.com",
            "https://*.example.com",
            "https://crm.example.com/phone",
            "https://crm.example.com?a",
            "https://anna@crm.example.com",
            "https://a.example;script-src",
            "https://[::1]",
        ] {
            assert!(check_origin(text).is_err(), "{text}");
        }
    }
}
