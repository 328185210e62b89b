//! Checks for the certificates that libpq accepts and rustls does not: those of X.509 version 1,
//! and those that name their host only in the common name. The commands in PostgreSQL's own manual
//! create both.

use std::{io, net::IpAddr, sync::Arc};

use tokio_rustls::rustls::{
    self, CertificateError, OtherError,
    pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime},
};
use x509_cert::{
    AlgorithmIdentifier, Certificate, TbsCertificate, Version,
    der::{
        Any, AnyRef, Decode as _, Encode as _, Reader as _, SliceReader,
        oid::{AssociatedOid as _, ObjectIdentifier},
    },
    ext::pkix::{
        BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints, SubjectAltName,
        name::GeneralName,
    },
};

/// The same limit as in rustls.
const INTERMEDIATES_MAX: u8 = 6;
const SERVER_AUTHENTICATION: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.5.5.7.3.1");
/// A CA with any other critical extension is rejected (RFC 5280, section 4.2).
const CHECKED_EXTENSIONS: [ObjectIdentifier; 4] =
    [BasicConstraints::OID, KeyUsage::OID, ExtendedKeyUsage::OID, NameConstraints::OID];

pub(super) type Algorithm = &'static dyn SignatureVerificationAlgorithm;

/// A parsed certificate of any version.
pub(super) struct X509<'a> {
    certificate: Certificate,
    /// The part of the original encoding that the issuer has signed.
    signed_bytes: &'a [u8],
}

/// Returns the encoded `SubjectPublicKeyInfo` of a certificate.
pub(super) fn public_key_der(der: &[u8]) -> Option<Vec<u8>> {
    X509::parse(der)?.fields().subject_public_key_info().to_der().ok()
}

/// Returns true if a certificate's name covers `host`. A wildcard stands for exactly one label.
pub(super) fn name_matches(name: &str, host: &str) -> bool {
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((label, rest))) => {
            !label.is_empty() && domain.eq_ignore_ascii_case(rest)
        }
        _ => name.eq_ignore_ascii_case(host),
    }
}

impl<'a> X509<'a> {
    pub(super) fn parse(der: &'a [u8]) -> Option<Self> {
        let certificate = Certificate::from_der(der).ok()?;
        let contents = AnyRef::from_der(der).ok()?.value();
        let signed_bytes = SliceReader::new(contents).ok()?.tlv_bytes().ok()?;
        Some(Self { certificate, signed_bytes })
    }

    /// Returns true for version 1, which has no extensions that could restrict its use.
    pub(super) fn is_version_1(&self) -> bool {
        self.fields().version() == Version::V1 && self.fields().extensions().is_none()
    }

    /// Returns the names that libpq compares with `host` as text: the DNS names, and the common
    /// name unless an alternative name is of the host's kind.
    pub(super) fn names_for(&self, host: &str) -> Vec<String> {
        let Ok(extension) = self.fields().get_extension::<SubjectAltName>() else {
            return Vec::new();
        };

        let mut names = Vec::new();
        let mut has_address = false;
        for name in extension.into_iter().flat_map(|(_, alternatives)| alternatives.0) {
            match name {
                GeneralName::DnsName(name) => names.push(name.as_str().to_owned()),
                GeneralName::IpAddress(_) => has_address = true,
                _ => {}
            }
        }

        let has_kind = if host.parse::<IpAddr>().is_ok() { has_address } else { !names.is_empty() };
        if !has_kind && let Ok(Some(common_name)) = self.fields().subject().common_name() {
            names.push(common_name.value().into_owned());
        }
        names
    }

    /// Returns true if this certificate's key has signed `message` with one of the algorithms.
    pub(super) fn has_signed(
        &self,
        message: &[u8],
        signature: &[u8],
        mut algorithms: impl Iterator<Item = Algorithm>,
    ) -> bool {
        let key = self.fields().subject_public_key_info();
        let Some(key_bytes) = key.subject_public_key.as_bytes() else { return false };
        algorithms.any(|algorithm| {
            is_identifier(&key.algorithm, &algorithm.public_key_alg_id())
                && algorithm.verify_signature(key_bytes, message, signature).is_ok()
        })
    }

    /// Checks that this certificate is current, and that a chain of CAs leads to a trusted one. It
    /// does not look at this certificate's own extensions.
    pub(super) fn verify_chain(
        &self,
        intermediates: &[CertificateDer<'_>],
        trusted: &[CertificateDer<'_>],
        now: UnixTime,
        algorithms: &[Algorithm],
    ) -> Result<(), rustls::Error> {
        self.check_validity(now)?;

        // Trusted CAs come first, so the search ends as early as it can.
        let candidates = trusted.iter().map(|der| (&der[..], true));
        let candidates = candidates.chain(intermediates.iter().map(|der| (&der[..], false)));
        let candidates: Vec<(X509<'_>, bool)> = candidates
            .filter_map(|(der, is_trusted)| Some((X509::parse(der)?, is_trusted)))
            .collect();

        let mut subject: &X509<'_> = self;
        for depth in 0..=INTERMEDIATES_MAX {
            let found = candidates.iter().find(|(issuer, is_trusted)| {
                issuer.has_issued(subject, algorithms)
                    && issuer.check_validity(now).is_ok()
                    && issuer.may_issue(depth, *is_trusted) == Some(true)
            });
            let Some((issuer, is_trusted)) = found else { break };

            if !matches!(issuer.fields().get_extension::<NameConstraints>(), Ok(None)) {
                let reason = io::Error::other(
                    "a CA has name constraints, so the server needs an X.509 version 3 certificate \
                     with its host as a subject alternative name",
                );
                return Err(rustls::Error::Other(OtherError(Arc::new(reason))));
            }
            if *is_trusted {
                return Ok(());
            }
            subject = issuer;
        }
        Err(CertificateError::UnknownIssuer.into())
    }

    fn fields(&self) -> &TbsCertificate {
        self.certificate.tbs_certificate()
    }

    fn check_validity(&self, now: UnixTime) -> Result<(), CertificateError> {
        let validity = self.fields().validity();
        if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
            return Err(CertificateError::Expired);
        }
        if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
            return Err(CertificateError::NotValidYet);
        }
        Ok(())
    }

    fn has_issued(&self, subject: &X509<'_>, algorithms: &[Algorithm]) -> bool {
        let Some(signature) = subject.certificate.signature().as_bytes() else { return false };
        let algorithms = algorithms.iter().copied().filter(|algorithm| {
            is_identifier(subject.fields().signature(), &algorithm.signature_alg_id())
        });
        self.fields().subject() == subject.fields().issuer()
            && self.has_signed(subject.signed_bytes, signature, algorithms)
    }

    /// Returns whether this is a CA for servers that may have `depth` intermediate CAs below it, or
    /// `None` if an extension is damaged.
    fn may_issue(&self, depth: u8, is_trusted: bool) -> Option<bool> {
        let fields = self.fields();
        let is_ca = match fields.get_extension::<BasicConstraints>().ok()? {
            Some((_, basic)) => {
                basic.ca && basic.path_len_constraint.is_none_or(|max| depth <= max)
            }
            // A root of version 1 cannot say that it is a CA, but the operator has.
            None => is_trusted,
        };

        let usage = fields.get_extension::<KeyUsage>().ok()?;
        let purposes = fields.get_extension::<ExtendedKeyUsage>().ok()?;
        let mut extensions = fields.extensions().into_iter().flatten();
        Some(
            is_ca
                && usage.is_none_or(|(_, usage)| usage.key_cert_sign())
                && purposes.is_none_or(|(_, purposes)| purposes.0.contains(&SERVER_AUTHENTICATION))
                && extensions.all(|it| !it.critical || CHECKED_EXTENSIONS.contains(&it.extn_id)),
        )
    }
}

/// Compares an identifier with one of rustls, which is encoded without its outer `SEQUENCE`.
fn is_identifier(identifier: &AlgorithmIdentifier, contents: &[u8]) -> bool {
    Any::encode_from(identifier).is_ok_and(|encoded| encoded.value() == contents)
}
