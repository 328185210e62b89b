//! The DNS names and IP addresses in a node's certificate. Cordboard's own processes ignore them,
//! but other gRPC clients check that the certificate covers the host that they connect to.

use std::{collections::BTreeSet, fmt, net::IpAddr, str::FromStr};

use rcgen::SanType;
use tokio_rustls::rustls::pki_types::{CertificateDer, DnsName, pem::PemObject as _};
use x509_cert::{
    Certificate,
    der::Decode as _,
    ext::pkix::{SubjectAltName, name::GeneralName},
};

/// A DNS name, which may start with the wildcard `*.`, or an IP address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostName(Host);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Host {
    /// A valid name in lower case, without a trailing dot.
    Dns(String),
    Ip(IpAddr),
}

/// The error for text that is neither a DNS name nor an IP address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} is not a DNS name or an IP address; write it without a scheme or port, such as n1.example.com or 10.0.0.1"
)]
pub struct InvalidHostName(String);

impl HostName {
    /// Returns `None` if `text` is not a DNS name.
    pub(crate) fn dns(text: &str) -> Option<Self> {
        let is_valid = DnsName::try_from(text.strip_prefix("*.").unwrap_or(text)).is_ok();
        is_valid.then(|| Self(Host::Dns(text.trim_end_matches('.').to_ascii_lowercase())))
    }

    pub(crate) fn to_san(&self) -> Result<SanType, rcgen::Error> {
        Ok(match &self.0 {
            Host::Dns(name) => SanType::DnsName(name.as_str().try_into()?),
            Host::Ip(address) => SanType::IpAddress(*address),
        })
    }

    fn from_san(name: &GeneralName) -> Option<Self> {
        match name {
            GeneralName::DnsName(name) => Self::dns(name.as_str()),
            GeneralName::IpAddress(octets) => {
                let octets = octets.as_bytes();
                let address = <[u8; 4]>::try_from(octets)
                    .map(IpAddr::from)
                    .or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from));
                Some(Self(Host::Ip(address.ok()?)))
            }
            _ => None,
        }
    }
}

impl FromStr for HostName {
    type Err = InvalidHostName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.parse() {
            Ok(address) => Ok(Self(Host::Ip(address))),
            Err(_) => Self::dns(text).ok_or_else(|| InvalidHostName(text.to_owned())),
        }
    }
}

impl fmt::Display for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Host::Dns(name) => f.write_str(name),
            Host::Ip(address) => write!(f, "{address}"),
        }
    }
}

/// Returns the host names in a PEM certificate, or `None` if it has no readable subject alternative
/// names.
#[must_use]
pub fn host_names_in(certificate: &str) -> Option<BTreeSet<HostName>> {
    let der = CertificateDer::from_pem_slice(certificate.as_bytes()).ok()?;
    let certificate = Certificate::from_der(&der).ok()?;
    let (_, names) = certificate.tbs_certificate().get_extension::<SubjectAltName>().ok()??;
    Some(names.0.iter().filter_map(HostName::from_san).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_names_are_normalised_or_rejected() {
        for (text, normal) in [
            ("N1.Example.com.", "n1.example.com"),
            ("*.nodes.example.com", "*.nodes.example.com"),
            ("10.0.0.1", "10.0.0.1"),
            ("2001:DB8:0::1", "2001:db8::1"),
        ] {
            assert_eq!(text.parse::<HostName>().expect(text).to_string(), normal);
        }
        for text in ["", "*", "*.", "a.*.b", "a..b", "n1:7000", "https://n1", "10.0.0.256", "ü.de"]
        {
            assert!(text.parse::<HostName>().is_err(), "{text}");
        }
    }
}
