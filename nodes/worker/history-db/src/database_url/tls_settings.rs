//! The TLS parameters of a PostgreSQL connection.

use std::path::PathBuf;

use super::{
    invalid,
    parameters::{Environment, Parameters},
};
use crate::Error;

const SSL_MODES: [(&str, SslMode); 6] = [
    ("disable", SslMode::Disable),
    ("allow", SslMode::Allow),
    ("prefer", SslMode::Prefer),
    ("require", SslMode::Require),
    ("verify-ca", SslMode::VerifyCa),
    ("verify-full", SslMode::VerifyFull),
];
/// The names of TLS versions, with their minor numbers.
const TLS_VERSIONS: [(&str, u8); 4] =
    [("TLSv1", 0), ("TLSv1.1", 1), ("TLSv1.2", 2), ("TLSv1.3", 3)];

/// The values of libpq's `sslmode`, from the least to the most secure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SslMode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

#[derive(Clone)]
pub(crate) struct TlsSettings {
    pub(crate) mode: SslMode,
    /// A file of trusted CA certificates, or `system`.
    pub(crate) root_cert: Option<String>,
    pub(crate) client_cert: Option<PathBuf>,
    pub(crate) client_key: Option<PathBuf>,
    /// `~/.postgresql`, which has the files that no parameter names.
    pub(crate) default_folder: Option<PathBuf>,
    pub(crate) sends_client_cert: bool,
    pub(crate) sends_server_name: bool,
    pub(crate) allows_tls12: bool,
    pub(crate) allows_tls13: bool,
    /// True if the handshake starts without an `SSLRequest`, which needs PostgreSQL 17.
    pub(crate) is_direct: bool,
}

impl TlsSettings {
    pub(super) fn new(parameters: &Parameters, environment: &Environment) -> Result<Self, Error> {
        let mode = ssl_mode(parameters)?;

        let oldest = parameters.choice("ssl_min_protocol_version", &TLS_VERSIONS)?;
        let newest = parameters.choice("ssl_max_protocol_version", &TLS_VERSIONS)?;
        let versions = oldest.unwrap_or(2).max(2)..=newest.unwrap_or(3);
        if versions.is_empty() {
            return Err(invalid(&format!(
                "{} must be at least TLSv1.2, and not below the minimum version",
                parameters.source("ssl_max_protocol_version")
            )));
        }

        let negotiations = [("postgres", false), ("direct", true)];
        let is_direct = parameters.choice("sslnegotiation", &negotiations)?.unwrap_or(false);
        if is_direct && mode < SslMode::Require {
            return Err(invalid("sslnegotiation=direct requires sslmode=require or stricter"));
        }

        // `PostgresUrl` refuses `require`, and gives the reason.
        let certificate_modes = [("disable", false), ("allow", true), ("require", true)];
        Ok(Self {
            mode,
            root_cert: parameters.get("sslrootcert").map(str::to_owned),
            client_cert: parameters.get("sslcert").map(PathBuf::from),
            client_key: parameters.get("sslkey").map(PathBuf::from),
            default_folder: environment.in_home(".postgresql"),
            sends_client_cert: parameters
                .choice("sslcertmode", &certificate_modes)?
                .unwrap_or(true),
            sends_server_name: parameters.get("sslsni").is_none_or(|value| value.starts_with('1')),
            allows_tls12: versions.contains(&2),
            allows_tls13: versions.contains(&3),
            is_direct,
        })
    }
}

fn ssl_mode(parameters: &Parameters) -> Result<SslMode, Error> {
    let mode = parameters.choice("sslmode", &SSL_MODES)?;
    if parameters.get("sslrootcert") != Some("system") {
        return Ok(mode.unwrap_or(SslMode::Prefer));
    }

    // Anybody can get a certificate from a public CA, so only the host name proves anything. A
    // weaker mode from the environment is only a default, and is overridden.
    let is_weaker = mode.is_some_and(|mode| mode != SslMode::VerifyFull);
    if is_weaker && parameters.source("sslmode") == "sslmode" {
        return Err(invalid("sslrootcert=system requires sslmode=verify-full"));
    }
    Ok(SslMode::VerifyFull)
}
