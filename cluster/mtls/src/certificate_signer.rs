//! Generates a CA and signs certificates with it, in memory. Callers store the results in files or
//! in Kubernetes Secrets.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, SystemTime},
};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, SanType,
};
use tokio_rustls::rustls::{
    RootCertStore,
    pki_types::{CertificateDer, UnixTime, pem::PemObject as _},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
};

use crate::{
    certificate_identity::{AccessRole, CertificateIdentity, CertificateIdentityError},
    host_names::{HostName, host_names_in},
};

/// The user name in the certificate authority's own certificate. It is a placeholder, and no client
/// is meant to connect under this name.
const CA_NAME: &str = "authority";
/// Validity of the CA certificate in days.
const CA_VALIDITY_DAYS: u32 = 3_650;
/// How far certificates are backdated to tolerate clock skew.
const BACKDATE: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);

/// An error from loading a CA or signing a certificate.
#[derive(Debug, thiserror::Error)]
pub enum SigningError {
    /// The name is not valid in a certificate identity.
    #[error(transparent)]
    Name(#[from] CertificateIdentityError),
    /// The certificate library failed.
    #[error("cannot create the certificate: {0}")]
    Generation(#[from] rcgen::Error),
    /// The CA is damaged, its key belongs to another CA, or another tool created it.
    #[error(
        "this CA cannot issue certificates ({0}); use a ca.pem and ca.key that `cordboard certs ca` created together"
    )]
    UnusableCa(String),
}

/// A certificate and its private key, in PEM format.
pub struct PemKeyPair {
    /// The certificate. For a CA, further trusted CA certificates may follow it.
    pub certificate: String,
    /// The private key.
    pub key: String,
}

/// What a certificate says about its owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateSubject {
    identity: CertificateIdentity,
    hosts: BTreeSet<HostName>,
}

impl CertificateSubject {
    /// Describes a certificate that is valid for `hosts`. A node's certificate is also valid for the
    /// node's ID, because gRPC clients stop matching the common name once there is any DNS name.
    ///
    /// # Errors
    /// Fails if a name is invalid or a certificate cannot have the role.
    pub fn new(
        cluster: &str,
        name: &str,
        role: AccessRole,
        hosts: &[HostName],
    ) -> Result<Self, CertificateIdentityError> {
        let identity = CertificateIdentity::new(cluster, name, role)?;
        let node_id = HostName::dns(name).filter(|_| role == AccessRole::Node);
        Ok(Self { identity, hosts: hosts.iter().cloned().chain(node_id).collect() })
    }

    /// Reads the subject of a PEM certificate. Returns `None` if it is not a Cordboard certificate.
    #[must_use]
    pub fn of(certificate: &str) -> Option<Self> {
        let der = CertificateDer::from_pem_slice(certificate.as_bytes()).ok()?;
        let identity = CertificateIdentity::from_certificate(&der).ok()?;
        Some(Self { identity, hosts: host_names_in(certificate)? })
    }

    fn params(&self, days: u32) -> Result<CertificateParams, rcgen::Error> {
        let Self { identity, hosts } = self;
        let mut params = CertificateParams::new(Vec::<String>::new())?;
        params.distinguished_name = DistinguishedName::new();
        params
            .distinguished_name
            .push(DnType::OrganizationName, format!("Cordboard cluster {}", identity.cluster));
        params.distinguished_name.push(DnType::CommonName, identity.name.clone());
        params.subject_alt_names = vec![SanType::URI(identity.to_string().try_into()?)];
        for host in hosts {
            params.subject_alt_names.push(host.to_san()?);
        }
        let now = SystemTime::now();
        params.not_before = (now - BACKDATE).into();
        params.not_after = (now + DAY * days).into();
        Ok(params)
    }
}

/// A CA with its private key.
#[derive(Debug)]
pub struct CertificateSigner {
    cluster: String,
    issuer: Issuer<'static, KeyPair>,
    /// Checks a certificate against the CA's certificate, as the cluster's processes will.
    verifier: Arc<dyn ClientCertVerifier>,
}

impl CertificateSigner {
    /// Generates the certificate and key of a new CA.
    ///
    /// # Errors
    /// Fails if the cluster's name is invalid.
    pub fn generate_ca(cluster: &str) -> Result<PemKeyPair, SigningError> {
        let key = KeyPair::generate()?;
        let certificate = ca_params(cluster)?.self_signed(&key)?;
        Ok(PemKeyPair { certificate: certificate.pem(), key: key.serialize_pem() })
    }

    /// Loads a CA that [`Self::generate_ca`] created.
    ///
    /// # Errors
    /// Fails if the certificate or the key cannot be parsed.
    pub fn new(ca: &PemKeyPair) -> Result<Self, SigningError> {
        let first = CertificateDer::from_pem_slice(ca.certificate.as_bytes()).map_err(unusable)?;
        let cluster = CertificateIdentity::from_certificate(&first).map_err(unusable)?.cluster;
        let mut roots = RootCertStore::empty();
        for root in CertificateDer::pem_slice_iter(ca.certificate.as_bytes()) {
            roots.add(root.map_err(unusable)?).map_err(unusable)?;
        }
        let provider = Arc::new(crate::crypto_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider)
            .build()
            .map_err(unusable)?;
        let key = KeyPair::from_pem(&ca.key).map_err(unusable)?;
        Ok(Self { issuer: Issuer::new(ca_params(&cluster)?, key), cluster, verifier })
    }

    /// Returns the name of the CA's cluster.
    #[must_use]
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Generates a key and a certificate that is valid for `days` days.
    ///
    /// # Errors
    /// Fails if the cluster would reject the certificate, for example because the CA's key does not
    /// belong to the CA's certificate.
    pub fn sign(
        &self,
        subject: &CertificateSubject,
        days: u32,
    ) -> Result<PemKeyPair, SigningError> {
        let mut params = subject.params(days)?;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if matches!(subject.identity.role, AccessRole::Node | AccessRole::Gateway) {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &self.issuer)?;
        self.verifier
            .verify_client_cert(certificate.der(), &[], UnixTime::now())
            .map_err(unusable)?;
        Ok(PemKeyPair { certificate: certificate.pem(), key: key.serialize_pem() })
    }
}

fn ca_params(cluster: &str) -> Result<CertificateParams, SigningError> {
    // Give the CA's certificate a user identity with the read-only role, so that it can never be
    // mistaken for a node or gateway.
    let subject = CertificateSubject::new(cluster, CA_NAME, AccessRole::Viewer, &[])?;
    let mut params = subject.params(CA_VALIDITY_DAYS)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn unusable(why: impl Into<Box<dyn std::error::Error>>) -> SigningError {
    SigningError::UnusableCa(why.into().to_string())
}
