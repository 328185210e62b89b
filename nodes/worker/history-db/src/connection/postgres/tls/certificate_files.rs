//! Reads the trusted CAs and the client certificate, from the files that libpq would use.

use std::{fmt::Display, fs, path::Path};

use tokio_rustls::rustls::{
    crypto::ring::sign::any_supported_type,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    sign::CertifiedKey,
};

use super::x509;
use crate::{
    Error,
    database_url::{SslMode, TlsSettings},
};

pub(crate) struct CertificateFiles {
    /// If there are none, the connection is encrypted but the server is not authenticated.
    pub(super) trusted: Vec<CertificateDer<'static>>,
    pub(super) client: Option<CertifiedKey>,
    /// The reason for each file that is not used although the operator may expect it.
    pub(crate) ignored: Vec<String>,
}

impl CertificateFiles {
    pub(crate) fn read(settings: &TlsSettings) -> Result<Self, Error> {
        let mut ignored = Vec::new();
        let trusted = read_trusted(settings).map_err(Error::Misconfigured)?;
        let client = read_client(settings, &mut ignored).map_err(Error::Misconfigured)?;

        // Unlike `sslcrl`, this file cannot be refused: released URLs work although it exists.
        let revocations = settings.default_folder.as_ref().map(|folder| folder.join("root.crl"));
        if let Some(path) = revocations.filter(|path| !trusted.is_empty() && path.exists()) {
            ignored.push(format!(
                "{} is ignored, because workers cannot check certificate revocation lists",
                path.display()
            ));
        }
        Ok(Self { trusted, client, ignored })
    }
}

fn read_trusted(settings: &TlsSettings) -> Result<Vec<CertificateDer<'static>>, String> {
    let default_file = settings.default_folder.as_ref().map(|folder| folder.join("root.crt"));
    let trusted = match (settings.root_cert.as_deref(), default_file) {
        (Some("system"), _) => rustls_native_certs::load_native_certs().certs,
        // libpq skips a missing file, so that a typing error turns the verification off.
        (Some(file), _) => read_certificates(Path::new(file))?,
        (None, Some(file)) if file.exists() => read_certificates(&file)?,
        (None, _) => Vec::new(),
    };

    if trusted.is_empty() && settings.mode >= SslMode::VerifyCa {
        return Err(
            "there is no CA certificate to verify the server with; add sslrootcert=FILE to the URL, \
             or sslrootcert=system for the operating system's CAs"
                .into(),
        );
    }
    Ok(trusted)
}

fn read_client(
    settings: &TlsSettings,
    ignored: &mut Vec<String>,
) -> Result<Option<CertifiedKey>, String> {
    let default_file =
        |name: &str| settings.default_folder.as_ref().map(|folder| folder.join(name));
    let certificate = settings.client_cert.clone().or_else(|| default_file("postgresql.crt"));
    let key = settings.client_key.clone().or_else(|| default_file("postgresql.key"));
    let is_named = settings.client_cert.is_some() || settings.client_key.is_some();
    let Some(certificate) = certificate.filter(|_| settings.sends_client_cert) else {
        return Ok(None);
    };

    // As in libpq, the server decides whether a login needs the certificate.
    if !certificate.exists() {
        if is_named {
            ignored.push(format!("the client certificate {} is missing", certificate.display()));
        }
        return Ok(None);
    }

    let key = key.ok_or_else(|| "the client certificate has no key; set sslkey".to_owned());
    match key.and_then(|key| read_certified_key(&certificate, &key)) {
        Ok(client) => Ok(Some(client)),
        Err(reason) if is_named => Err(reason),
        // Released URLs work whatever the default files contain.
        Err(reason) => {
            ignored.push(reason);
            Ok(None)
        }
    }
}

fn read_certified_key(certificate_path: &Path, key_path: &Path) -> Result<CertifiedKey, String> {
    let chain = read_certificates(certificate_path)?;
    let key = any_supported_type(&read_key(key_path)?);
    let key = key.map_err(|error| unreadable(key_path, &error))?;

    // rustls would compare the keys itself, but it cannot parse an X.509 version 1 certificate.
    let certified = chain.first().and_then(|certificate| x509::public_key_der(certificate));
    if let (Some(certified), Some(own)) = (certified, key.public_key())
        && certified[..] != own[..]
    {
        let cause = format!("the key does not belong to {}", certificate_path.display());
        return Err(unreadable(key_path, &cause));
    }
    Ok(CertifiedKey::new(chain, key))
}

/// Reads a private key in PEM or DER format.
fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, String> {
    let contents = fs::read(path).map_err(|error| unreadable(path, &error))?;
    // Both of OpenSSL's PEM formats for encrypted keys have one of these headers.
    let text = String::from_utf8_lossy(&contents);
    if text.contains("BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
        let cause = "the key is encrypted, and workers cannot use sslpassword; decrypt it with `openssl pkey`";
        return Err(unreadable(path, &cause));
    }

    let key = PrivateKeyDer::from_pem_slice(&contents).ok();
    let key = key.or_else(|| PrivateKeyDer::try_from(contents).ok());
    key.ok_or_else(|| unreadable(path, &"it contains no private key"))
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let certificates = CertificateDer::pem_file_iter(path)
        .and_then(|certificates| certificates.collect::<Result<Vec<_>, _>>())
        .map_err(|error| unreadable(path, &error))?;
    if certificates.is_empty() {
        return Err(unreadable(path, &"it contains no PEM certificate"));
    }
    Ok(certificates)
}

fn unreadable(path: &Path, cause: &dyn Display) -> String {
    format!("reading {} failed: {cause}", path.display())
}
