//! The checked settings of a PostgreSQL connection.

use std::{
    fmt,
    net::IpAddr,
    path::PathBuf,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use tokio_postgres::config::ChannelBinding;

use super::{
    ENCODING_HINT, invalid,
    parameters::{Environment, Parameters},
    password_file, service_file,
    tls_settings::{SslMode, TlsSettings},
};
use crate::Error;

const DEFAULT_PORT: u16 = 5432;
/// The folder of the server's Unix socket in Debian and in the official container image.
const DEFAULT_HOST: &str = "/var/run/postgresql";
const DEFAULT_CONNECT_TIMEOUT_S: u32 = 5;
const CONNECT_TIMEOUT_MAX_S: u32 = 3600;
/// Keepalive probes detect a dead server while a connection is idle or waits for a migration.
const DEFAULT_KEEPALIVE_S: u32 = 10;
/// The largest values that Linux accepts.
const KEEPALIVE_MAX_S: u32 = 32_767;
const KEEPALIVE_COUNT_MAX: u32 = 127;

/// Parameters that must not be ignored: the keyword, the values that ask for nothing unsupported,
/// and the reason for refusing the others.
const RESTRICTED: [(&str, &[&str], &str); 8] = [
    ("gssencmode", &["disable", "prefer"], "workers have no GSSAPI; use sslmode=verify-full"),
    ("min_protocol_version", &["3.0"], "workers use protocol version 3.0; remove it"),
    ("replication", &["false", "off", "no", "0"], "workers need an ordinary session; remove it"),
    (
        "require_auth",
        &[],
        "workers cannot restrict the authentication method; use channel_binding=require, which allows only SCRAM",
    ),
    ("scram_client_key", &[], "workers cannot log in with SCRAM keys; give the password"),
    ("scram_server_key", &[], "workers cannot log in with SCRAM keys; give the password"),
    (
        "sslcertmode",
        &["disable", "allow"],
        "workers cannot require a request for their certificate; use disable or allow",
    ),
    (
        "target_session_attrs",
        &["any", "read-write", "primary", "prefer-standby"],
        "workers need a server that accepts writes; use read-write",
    ),
];

#[derive(Clone)]
pub(crate) struct PostgresUrl {
    /// The servers to try in order.
    pub(crate) servers: Vec<Server>,
    /// The user, password, database name and session options.
    pub(crate) login: tokio_postgres::Config,
    /// The time limit for each address of each server.
    pub(crate) connect_timeout: Duration,
    pub(crate) tcp: TcpSettings,
    pub(crate) tls: TlsSettings,
    /// The file to search, unless the login has a password.
    password_file: Option<PathBuf>,
}

/// One server of a URL. It is displayed as `HOST:PORT`.
#[derive(Clone)]
pub(crate) struct Server {
    /// A name or an IP address. After `/` or `@`, it is the folder of a Unix socket.
    pub(crate) host: String,
    /// The value of `hostaddr`, which replaces the lookup of the host.
    pub(crate) address: Option<IpAddr>,
    pub(crate) port: u16,
    /// True from the warning about an unencrypted connection until one is encrypted again, so that
    /// a pool's connections share one warning.
    pub(crate) is_reported_unencrypted: Arc<AtomicBool>,
}

/// The options of a TCP socket. `None` leaves the operating system's default.
#[derive(Clone, Copy)]
pub(crate) struct TcpSettings {
    pub(crate) uses_keepalives: bool,
    pub(crate) keepalive_idle: Option<Duration>,
    pub(crate) keepalive_interval: Option<Duration>,
    pub(crate) keepalive_count: Option<u32>,
    pub(crate) user_timeout: Option<Duration>,
}

impl PostgresUrl {
    /// Completes a connection string's parameters from its service and then from the environment.
    pub(super) fn new(
        mut parameters: Parameters,
        environment: &Environment,
    ) -> Result<Self, Error> {
        let variables = Parameters::from_environment(environment);
        if let Some(service) = parameters.get("service").or(variables.get("service")) {
            let service = service_file::look_up(service, environment)?;
            parameters.add_defaults(service);
        }
        parameters.add_defaults(variables);

        let timeout_s = match parameters.number("connect_timeout", 0..=CONNECT_TIMEOUT_MAX_S)? {
            None => DEFAULT_CONNECT_TIMEOUT_S,
            // libpq waits for ever.
            Some(0) => CONNECT_TIMEOUT_MAX_S,
            Some(seconds) => seconds,
        };
        let tls = TlsSettings::new(&parameters, environment)?;
        let password_file = parameters.get("passfile").map(PathBuf::from);
        let url = Self {
            servers: servers(&parameters, tls.mode)?,
            login: login(&parameters)?,
            connect_timeout: Duration::from_secs(timeout_s.into()),
            tcp: TcpSettings::new(&parameters)?,
            tls,
            password_file: password_file.or_else(|| environment.in_home(".pgpass")),
        };

        url.refuse_unsupported(&parameters)?;
        Ok(url)
    }

    /// Returns true if any connection may use TLS. Those to a Unix socket never do.
    pub(crate) fn may_use_tls(&self) -> bool {
        self.tls.mode != SslMode::Disable && !self.servers.iter().all(Server::is_unix_socket)
    }

    /// Reads a server's password from the password file, unless the login has one already. The
    /// error says why the file is ignored.
    pub(crate) fn password_from_file(&self, server: &Server) -> Result<Option<String>, String> {
        let (None, Some(path)) = (self.login.get_password(), &self.password_file) else {
            return Ok(None);
        };

        let host = if server.host == DEFAULT_HOST { "localhost" } else { server.host.as_str() };
        let port = server.port.to_string();
        let user = self.login.get_user().map(str::to_owned);
        let user = user.or_else(|| whoami::username().ok()).unwrap_or_default();
        let database = self.login.get_dbname().unwrap_or(&user);
        password_file::look_up(path, [host, port.as_str(), database, user.as_str()])
            .map_err(|reason| format!("the password file {} is ignored: {reason}", path.display()))
    }

    fn refuse_unsupported(&self, parameters: &Parameters) -> Result<(), Error> {
        let mut restricted = RESTRICTED.to_vec();
        if self.may_use_tls() {
            let reason = "workers cannot check certificate revocation lists; remove it, and replace the CA to revoke a certificate";
            restricted.push(("sslcrl", &[], reason));
            restricted.push(("sslcrldir", &[], reason));
        }
        if self.servers.iter().any(Server::is_unix_socket) {
            let reason = "workers cannot check the server's user; remove it, and keep the socket in a folder that only the server can write to";
            restricted.push(("requirepeer", &[], reason));
        }

        for (keyword, accepted, reason) in restricted {
            if let Some(value) = parameters.get(keyword)
                && !accepted.iter().any(|accepted| accepted.eq_ignore_ascii_case(value))
            {
                let source = parameters.source(keyword);
                return Err(invalid(&format!("{source} cannot be honoured, because {reason}")));
            }
        }
        Ok(())
    }
}

impl Server {
    pub(crate) fn is_unix_socket(&self) -> bool {
        self.address.is_none() && self.host.starts_with(['/', '@'])
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, .. } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

impl TcpSettings {
    fn new(parameters: &Parameters) -> Result<Self, Error> {
        let keepalive_time = |keyword: &'static str| -> Result<Option<Duration>, Error> {
            let seconds = parameters.number(keyword, 0..=KEEPALIVE_MAX_S)?;
            let seconds = seconds.unwrap_or(DEFAULT_KEEPALIVE_S);
            Ok((seconds > 0).then(|| Duration::from_secs(seconds.into())))
        };
        let count = parameters.number("keepalives_count", 0..=KEEPALIVE_COUNT_MAX)?;
        let timeout_ms = parameters.number("tcp_user_timeout", 0..=u32::MAX)?.filter(|ms| *ms > 0);

        Ok(Self {
            uses_keepalives: parameters.number("keepalives", 0..=1)? != Some(0),
            keepalive_idle: keepalive_time("keepalives_idle")?,
            keepalive_interval: keepalive_time("keepalives_interval")?,
            keepalive_count: count.filter(|count| *count > 0),
            user_timeout: timeout_ms.map(|ms| Duration::from_millis(ms.into())),
        })
    }
}

/// Combines the lists `host`, `hostaddr` and `port`. An empty item has the default value.
fn servers(parameters: &Parameters, ssl_mode: SslMode) -> Result<Vec<Server>, Error> {
    let [hosts, addresses, ports] = ["host", "hostaddr", "port"].map(|name| parameters.list(name));
    let count = hosts.len().max(addresses.len()).max(1);
    if !hosts.is_empty() && !addresses.is_empty() && hosts.len() != addresses.len() {
        return Err(invalid("host and hostaddr must list the same number of servers"));
    }
    if ports.len() > 1 && ports.len() != count {
        return Err(invalid("give one port for all hosts, or one port for each host"));
    }

    let mut servers = Vec::with_capacity(count);
    for index in 0..count {
        let address = match addresses.get(index).copied().unwrap_or_default() {
            "" => None,
            text => Some(text.parse::<IpAddr>().map_err(|_| {
                invalid(&format!("{} must be an IP address", parameters.source("hostaddr")))
            })?),
        };

        let host = match (hosts.get(index).copied().unwrap_or_default(), address) {
            ("", None) => DEFAULT_HOST.to_owned(),
            ("", Some(_)) if ssl_mode == SslMode::VerifyFull => {
                return Err(invalid("sslmode=verify-full needs host as well as hostaddr"));
            }
            ("", Some(address)) => address.to_string(),
            (host, _) => host.to_owned(),
        };

        let port = parse_port(ports.get(index).or(ports.first()).copied().unwrap_or_default())?;
        servers.push(Server { host, address, port, is_reported_unencrypted: Arc::default() });
    }
    Ok(servers)
}

fn parse_port(text: &str) -> Result<u16, Error> {
    if text.is_empty() {
        return Ok(DEFAULT_PORT);
    }
    let port = text.trim().parse().ok().filter(|port| *port != 0);
    port.ok_or_else(|| invalid(&format!("the port must be from 1 to 65535; {ENCODING_HINT}")))
}

fn login(parameters: &Parameters) -> Result<tokio_postgres::Config, Error> {
    let mut login = tokio_postgres::Config::new();
    if let Some(user) = parameters.get("user") {
        login.user(user);
    }
    if let Some(password) = parameters.get("password") {
        login.password(password);
    }
    if let Some(database) = parameters.get("dbname") {
        login.dbname(database);
    }
    if let Some(options) = parameters.get("options") {
        login.options(options);
    }

    let name = parameters.get("application_name").or(parameters.get("fallback_application_name"));
    login.application_name(name.unwrap_or("cordboard"));

    let bindings = [
        ("disable", ChannelBinding::Disable),
        ("prefer", ChannelBinding::Prefer),
        ("require", ChannelBinding::Require),
    ];
    let binding = parameters.choice("channel_binding", &bindings)?;
    login.channel_binding(binding.unwrap_or(ChannelBinding::Prefer));
    Ok(login)
}
