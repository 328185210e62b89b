//! A minimal certificate authority (CA) in a directory, which holds `ca.pem`, `ca.key`, and a
//! certificate and key for each process and user. Organizations with their own CA only need to
//! issue the same identity URIs.

use std::{
    fs, io,
    io::Write as _,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use crate::{
    certificate_files::CertificateFiles,
    certificate_identity::{AccessRole, CertificateIdentityError},
    certificate_signer::{CertificateSigner, CertificateSubject, PemKeyPair, SigningError},
    host_names::{HostName, host_names_in},
};

/// An error from creating a CA or issuing a certificate.
#[derive(Debug, thiserror::Error)]
pub enum CaError {
    /// A file or directory could not be read or written.
    #[error("{path}: {why}")]
    File {
        /// The file or directory.
        path: PathBuf,
        /// The underlying error.
        why: io::Error,
    },
    /// A CA already exists, and replacing it would invalidate all of its certificates.
    #[error(
        "{0} already exists; to replace the CA and invalidate its certificates, remove ca.pem and ca.key first"
    )]
    Exists(PathBuf),
    /// The certificate would overwrite the CA's own files.
    #[error("the name ca is reserved for the CA's own files; choose another name")]
    ReservedName,
    /// The name is not valid in a certificate identity.
    #[error(transparent)]
    Name(#[from] CertificateIdentityError),
    /// The certificate could not be signed. No file was changed.
    #[error("{folder}: {why}")]
    Signing {
        /// The CA's directory.
        folder: PathBuf,
        /// The underlying error.
        why: SigningError,
    },
}

/// A certificate authority whose files are in one directory.
#[derive(Debug)]
pub struct CertificateAuthority {
    folder: PathBuf,
    signer: CertificateSigner,
}

impl CertificateAuthority {
    /// Creates a CA for a cluster.
    ///
    /// # Errors
    /// Fails if a CA already exists or its files cannot be written.
    pub fn create(folder: &Path, cluster: &str) -> Result<Self, CaError> {
        let (certificate, key) = (folder.join("ca.pem"), folder.join("ca.key"));
        if let Some(existing) = [&certificate, &key].into_iter().find(|path| path.exists()) {
            return Err(CaError::Exists(existing.clone()));
        }
        let ca = CertificateSigner::generate_ca(cluster).map_err(signing_error(folder))?;
        fs::create_dir_all(folder).map_err(file_error(folder))?;
        write_pair(&ca, &certificate, &key)?;
        Self::open(folder)
    }

    /// Opens an existing CA.
    ///
    /// # Errors
    ///
    /// Fails if the CA is missing or was not created by `cordboard certs ca`.
    pub fn open(folder: &Path) -> Result<Self, CaError> {
        let read = |name: &str| {
            let path = folder.join(name);
            fs::read_to_string(&path).map_err(file_error(&path))
        };
        let ca = PemKeyPair { certificate: read("ca.pem")?, key: read("ca.key")? };
        let signer = CertificateSigner::new(&ca).map_err(signing_error(folder))?;
        Ok(Self { folder: folder.to_owned(), signer })
    }

    /// Returns the name of the CA's cluster.
    #[must_use]
    pub fn cluster(&self) -> &str {
        self.signer.cluster()
    }

    /// Returns the host names in the certificate that was last issued for `name`, if there is one.
    #[must_use]
    pub fn issued_hosts(&self, name: &str, role: AccessRole) -> Vec<HostName> {
        let files = CertificateFiles::in_folder(&self.folder, name, role);
        let certificate = fs::read_to_string(files.certificate).unwrap_or_default();
        host_names_in(&certificate).into_iter().flatten().collect()
    }

    /// Issues a key and a certificate that is valid for `days` days. A renewed certificate keeps
    /// the host names of the one that it replaces.
    ///
    /// # Errors
    /// See [`Self::issue_for_hosts`].
    pub fn issue(
        &self,
        name: &str,
        role: AccessRole,
        days: u32,
    ) -> Result<CertificateFiles, CaError> {
        self.issue_for_hosts(name, role, days, &self.issued_hosts(name, role))
    }

    /// Issues a key and a certificate for `hosts` that is valid for `days` days. Existing files are
    /// replaced only by a verified certificate, and running processes reload them.
    ///
    /// # Errors
    /// Fails if the certificate cannot be created or written.
    pub fn issue_for_hosts(
        &self,
        name: &str,
        role: AccessRole,
        days: u32,
        hosts: &[HostName],
    ) -> Result<CertificateFiles, CaError> {
        let subject = CertificateSubject::new(self.cluster(), name, role, hosts)?;
        let files = CertificateFiles::in_folder(&self.folder, name, role);
        if files.certificate == files.ca {
            return Err(CaError::ReservedName);
        }
        let issued = self.signer.sign(&subject, days).map_err(signing_error(&self.folder))?;
        write_pair(&issued, &files.certificate, &files.key)?;
        Ok(files)
    }
}

/// Writes both files under temporary names before it renames either. A reader therefore never sees
/// part of a file, and a full disk cannot leave a new key beside an old certificate.
fn write_pair(pair: &PemKeyPair, certificate: &Path, key: &Path) -> Result<(), CaError> {
    let new_certificate = write_temporary(certificate, &pair.certificate, 0o644)?;
    let new_key = write_temporary(key, &pair.key, 0o600)?;
    fs::rename(new_key, key).map_err(file_error(key))?;
    fs::rename(new_certificate, certificate).map_err(file_error(certificate))
}

/// Writes `PATH.new` and returns that path.
fn write_temporary(path: &Path, text: &str, mode: u32) -> Result<PathBuf, CaError> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(".new");
    let temporary = PathBuf::from(temporary);
    let write = || -> io::Result<()> {
        let _ = fs::remove_file(&temporary);
        let mut out =
            fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(&temporary)?;
        out.write_all(text.as_bytes())?;
        out.sync_all()
    };
    write().map_err(file_error(&temporary))?;
    Ok(temporary)
}

fn file_error(path: &Path) -> impl FnOnce(io::Error) -> CaError + use<> {
    let path = path.to_owned();
    move |why| CaError::File { path, why }
}

fn signing_error(folder: &Path) -> impl FnOnce(SigningError) -> CaError + use<> {
    let folder = folder.to_owned();
    move |why| CaError::Signing { folder, why }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio_rustls::rustls::{
        RootCertStore,
        client::{WebPkiServerVerifier, danger::ServerCertVerifier as _},
        pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject as _},
    };

    use super::*;

    /// Returns whether a standard TLS client that connects to `host` accepts the certificate.
    fn is_valid_for(files: &CertificateFiles, host: &str) -> bool {
        let read = |path| CertificateDer::from_pem_file(path).expect("the certificate is readable");
        let mut roots = RootCertStore::empty();
        roots.add(read(&files.ca)).expect("the CA is valid");
        let provider = Arc::new(crate::crypto_provider());
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
            .build()
            .expect("the verifier is built");
        let host = ServerName::try_from(host).expect("the host name is valid");
        verifier
            .verify_server_cert(&read(&files.certificate), &[], &host, &[], UnixTime::now())
            .is_ok()
    }

    #[test]
    fn standard_clients_accept_a_node_under_its_host_names_also_after_renewal() {
        let folder = tempfile::tempdir().expect("a temporary directory is created");
        let ca = CertificateAuthority::create(folder.path(), "east").expect("the CA is created");
        let hosts: [HostName; 4] = ["n1.example.com", "*.nodes.example.com", "10.0.0.1", "::1"]
            .map(|host| host.parse().expect("the host name is valid"));
        ca.issue_for_hosts("n1", AccessRole::Node, 1, &hosts).expect("the certificate is issued");
        let files = ca.issue("n1", AccessRole::Node, 2).expect("the certificate is renewed");
        for host in ["n1", "n1.example.com", "a.nodes.example.com", "10.0.0.1", "::1"] {
            assert!(is_valid_for(&files, host), "{host}");
        }
        for host in ["n2", "n2.example.com", "10.0.0.2"] {
            assert!(!is_valid_for(&files, host), "{host}");
        }

        ca.issue_for_hosts("n1", AccessRole::Node, 1, &hosts[..1]).expect("it is issued again");
        assert!(is_valid_for(&files, "n1.example.com") && !is_valid_for(&files, "10.0.0.1"));
        let gateway = ca.issue("n3", AccessRole::Gateway, 1).expect("the certificate is issued");
        assert!(!is_valid_for(&gateway, "n3"), "only nodes serve the gRPC API");
        ca.issue("n@4", AccessRole::Node, 1).expect("a node ID need not be a DNS name");
    }

    #[test]
    fn failed_renewal_keeps_the_working_certificate_and_key() {
        let folder = tempfile::tempdir().expect("a temporary directory is created");
        let ca = CertificateAuthority::create(folder.path(), "east").expect("the CA is created");
        let files = ca.issue("n1", AccessRole::Node, 1).expect("the certificate is issued");
        let read =
            || [&files.certificate, &files.key].map(|path| fs::read(path).expect("it exists"));
        let before = read();

        for blocked in ["n1.pem.new", "n1.key.new"].map(|name| folder.path().join(name)) {
            let _ = fs::remove_file(&blocked);
            fs::create_dir(&blocked).expect("a directory takes the temporary file's place");
            ca.issue("n1", AccessRole::Node, 1).expect_err("the file cannot be written");
            assert_eq!(read(), before);
            fs::remove_dir(&blocked).expect("the directory is removed");
        }

        let other = CertificateSigner::generate_ca("east").expect("the CA is generated");
        fs::write(folder.path().join("ca.key"), other.key).expect("the write succeeds");
        let error = CertificateAuthority::open(folder.path())
            .and_then(|ca| ca.issue("n1", AccessRole::Node, 1))
            .expect_err("the key belongs to another CA");
        assert!(error.to_string().contains("cannot issue certificates"), "{error}");
        assert_eq!(read(), before);
    }
}
