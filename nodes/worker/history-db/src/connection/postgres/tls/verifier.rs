//! Verifies the server's certificate as libpq does.
//!
//! The chain is verified whenever CAs are configured, and the host name only with
//! `sslmode=verify-full`. rustls does the work for every certificate that it can handle.

use tokio_rustls::rustls::{
    self, CertificateError, DigitallySignedStruct, RootCertStore, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    crypto::WebPkiSupportedAlgorithms,
    pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime},
    server::ParsedCertificate,
};

use super::x509::{self, X509};

#[derive(Debug)]
pub(super) struct Verifier {
    /// If there are none, the server is not authenticated.
    pub(super) trusted: Vec<CertificateDer<'static>>,
    /// The name that the certificate must have, if any.
    pub(super) host: Option<String>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if self.trusted.is_empty() && self.host.is_none() {
            return Ok(ServerCertVerified::assertion());
        }

        // A self-signed certificate is often its own root, which rustls would reject as a CA.
        let is_pinned = self.trusted.iter().any(|trusted| trusted[..] == end_entity[..]);
        let certificate = X509::parse(end_entity);
        let is_version_1 = certificate.as_ref().is_some_and(X509::is_version_1);
        if !is_pinned && !is_version_1 {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(self.trusted.iter().cloned());
            rustls::client::verify_server_cert_signed_by_trust_anchor(
                &ParsedCertificate::try_from(end_entity)?,
                &roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;
        }

        let unmatched_host =
            self.host.as_deref().filter(|host| !has_standard_name(end_entity, host));
        if let Some(host) = unmatched_host {
            let presented = certificate.as_ref().map(|it| it.names_for(host)).unwrap_or_default();
            if !presented.iter().any(|name| x509::name_matches(name, host)) {
                let expected = server_name.to_owned();
                return Err(CertificateError::NotValidForNameContext { expected, presented }.into());
            }
        }

        // rustls has not applied the CAs' name constraints to a name that only libpq's rules match.
        if !is_pinned && (is_version_1 || unmatched_host.is_some()) {
            let certificate = certificate.ok_or(CertificateError::BadEncoding)?;
            certificate.verify_chain(intermediates, &self.trusted, now, self.algorithms.all)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.algorithms;
        if ParsedCertificate::try_from(certificate).is_ok() {
            return rustls::crypto::verify_tls12_signature(
                message,
                certificate,
                signature,
                algorithms,
            );
        }

        // rustls can verify a signature with a bare key only for TLS 1.3.
        let certificate = X509::parse(certificate).ok_or(CertificateError::BadEncoding)?;
        let of_scheme = algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        let candidates = of_scheme.flat_map(|(_, candidates)| candidates.iter().copied());
        if !certificate.has_signed(message, signature.signature(), candidates) {
            return Err(CertificateError::BadSignature.into());
        }
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let key = match ParsedCertificate::try_from(certificate) {
            Ok(certificate) => certificate.subject_public_key_info(),
            Err(error) => {
                SubjectPublicKeyInfoDer::from(x509::public_key_der(certificate).ok_or(error)?)
            }
        };
        rustls::crypto::verify_tls13_signature_with_raw_key(
            message,
            &key,
            signature,
            &self.algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Returns true if a subject alternative name matches `host` by the rules of RFC 6125.
fn has_standard_name(certificate: &CertificateDer<'_>, host: &str) -> bool {
    match (ParsedCertificate::try_from(certificate), ServerName::try_from(host)) {
        (Ok(certificate), Ok(name)) => {
            rustls::client::verify_server_name(&certificate, &name).is_ok()
        }
        _ => false,
    }
}
