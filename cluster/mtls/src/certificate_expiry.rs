//! Reads when X.509 certificates expire, for the metrics.

use tokio_rustls::rustls::pki_types::CertificateDer;
use x509_cert::{Certificate, der::Decode as _};

/// Returns when the first certificate of a chain expires, in Unix seconds. Returns `None` if no
/// certificate can be parsed.
#[must_use]
pub fn chain_expiry(chain: &[CertificateDer<'_>]) -> Option<u64> {
    chain.iter().filter_map(not_after).min()
}

/// Returns when the last of the trusted CAs expires, in Unix seconds. The old CA that stays in the
/// bundle during a rotation therefore raises no alert.
pub(crate) fn bundle_expiry(bundle: &[CertificateDer<'_>]) -> Option<u64> {
    bundle.iter().filter_map(not_after).max()
}

fn not_after(certificate: &CertificateDer<'_>) -> Option<u64> {
    let certificate = Certificate::from_der(certificate.as_ref()).ok()?;
    Some(certificate.tbs_certificate().validity().not_after.to_unix_duration().as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn valid_until(year: i32) -> CertificateDer<'static> {
        let mut params = rcgen::CertificateParams::default();
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        let key = rcgen::KeyPair::generate().expect("a key pair is generated");
        params.self_signed(&key).expect("the certificate is signed").der().clone()
    }

    #[test]
    fn chain_expires_with_its_first_certificate_and_bundle_with_its_last() {
        // X.509 encodes times from 2050 on in another format (RFC 5280, section 4.1.2.5).
        let certificates = [valid_until(2060), valid_until(2030), vec![1, 2, 3].into()];
        assert_eq!(chain_expiry(&certificates), Some(1_893_456_000));
        assert_eq!(bundle_expiry(&certificates), Some(2_840_140_800));
        assert_eq!(chain_expiry(&certificates[2..]), None);
    }
}
