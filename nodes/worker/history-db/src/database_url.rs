//! Parses the value of `--database`: a SQLite file, or a PostgreSQL connection string as in libpq.
//!
//! `docs/guides/storage/history.md` lists the parameters, and where they differ from libpq. An error
//! never quotes the input, because a mistyped URL can have its password in any part.

mod connection_string;
mod parameters;
mod password_file;
mod postgres_url;
mod service_file;
mod tls_settings;

use std::{
    fmt,
    path::{Path, PathBuf},
    str::FromStr,
};

pub(crate) use self::{
    parameters::Environment,
    postgres_url::{PostgresUrl, Server, TcpSettings},
    tls_settings::{SslMode, TlsSettings},
};
use crate::Error;

const ENCODING_HINT: &str = "percent-encode special characters in the user name and password";

/// The location of a history database. `Display` and `Debug` omit the password.
#[derive(Clone)]
pub struct DatabaseUrl(pub(crate) Location);

#[derive(Clone)]
pub(crate) enum Location {
    Sqlite(PathBuf),
    Postgres(Box<PostgresUrl>),
}

impl DatabaseUrl {
    /// Returns the path of a SQLite database, or `None` for PostgreSQL.
    #[must_use]
    pub fn sqlite_path(&self) -> Option<&Path> {
        match &self.0 {
            Location::Sqlite(path) => Some(path),
            Location::Postgres(_) => None,
        }
    }

    /// Parses a URL whose missing parameters come from `environment`.
    pub(crate) fn parse(text: &str, environment: &Environment) -> Result<Self, Error> {
        // A URL from a Kubernetes Secret often ends with a newline.
        let text = text.trim();
        if let Some(parameters) = connection_string::parse(text) {
            let url = PostgresUrl::new(parameters?, environment)?;
            return Ok(Self(Location::Postgres(Box::new(url))));
        }

        let explicit = text.strip_prefix("sqlite://").or_else(|| text.strip_prefix("sqlite:"));
        let path = explicit.unwrap_or(text);
        // Anything that resembles another kind of connection string must not become a file name.
        let is_connection_string =
            explicit.is_none() && !path.starts_with(['/', '.']) && path.contains([':', '=', '@']);
        if is_connection_string || path.is_empty() || path == ":memory:" || path.contains('?') {
            return Err(invalid(
                "expected the path of a SQLite file, or postgres://USER:PASSWORD@HOST:PORT/DATABASE",
            ));
        }
        Ok(Self(Location::Sqlite(path.into())))
    }
}

impl FromStr for DatabaseUrl {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Self::parse(text, &Environment::of_process())
    }
}

impl fmt::Display for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Location::Sqlite(path) => write!(f, "{}", path.display()),
            Location::Postgres(url) => {
                let user = url.login.get_user().map(|user| format!("{user}@")).unwrap_or_default();
                let servers: Vec<_> = url.servers.iter().map(Server::to_string).collect();
                let database = url.login.get_dbname().unwrap_or_default();
                write!(f, "postgres://{user}{}/{database}", servers.join(","))
            }
        }
    }
}

impl fmt::Debug for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

fn invalid(reason: &str) -> Error {
    Error::InvalidUrl(reason.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<DatabaseUrl, Error> {
        DatabaseUrl::parse(text, &Environment::default())
    }

    fn servers(url: &PostgresUrl) -> Vec<String> {
        url.servers.iter().map(Server::to_string).collect()
    }

    fn postgres(text: &str) -> Box<PostgresUrl> {
        match parse(text).expect("the URL is valid").0 {
            Location::Postgres(url) => url,
            Location::Sqlite(_) => panic!("{text} was taken for a file"),
        }
    }

    #[test]
    fn paths_are_sqlite_files() {
        for (text, path) in [
            ("history.db", "history.db"),
            ("/data/a=b/history.db\n", "/data/a=b/history.db"),
            ("sqlite:history.db", "history.db"),
            ("sqlite:///data/history.db", "/data/history.db"),
        ] {
            let url: DatabaseUrl = text.parse().expect("the path is valid");
            assert_eq!(url.sqlite_path(), Some(Path::new(path)));
        }
    }

    #[test]
    fn postgres_urls_follow_libpq() {
        let url = postgres("postgresql://a%20b:p%2Fw@d?@one:6432,[::1]/calls?connect_timeout=9");
        assert_eq!(servers(&url), ["one:6432", "[::1]:5432"]);
        assert_eq!(url.login.get_user(), Some("a b"));
        assert_eq!(url.login.get_password(), Some(&b"p/w@d?"[..]));
        assert_eq!(url.login.get_dbname(), Some("calls"));
        assert_eq!((url.tls.mode, url.connect_timeout.as_secs()), (SslMode::Prefer, 9));

        let socket = postgres("postgres:///calls?port=1&host=/run/db");
        assert_eq!(servers(&socket), ["/run/db:1"]);
        assert_eq!(postgres("postgres://db?sslrootcert=system").tls.mode, SslMode::VerifyFull);
        assert_eq!(servers(&postgres("postgres://")), ["/var/run/postgresql:5432"]);
    }

    /// The comparison with `psql` cannot cover these, because Debian's libpq is older.
    #[test]
    fn parameters_of_newer_libpq_versions_are_accepted() {
        let url = postgres(
            "host=db sslmode=require sslnegotiation=direct sslcertmode=disable gssdelegation=0 \
             load_balance_hosts=random min_protocol_version=3.0 max_protocol_version=latest",
        );
        assert!(url.tls.is_direct && !url.tls.sends_client_cert);
    }

    #[test]
    fn system_cas_override_a_weaker_mode_from_the_environment() {
        let variables = [("PGSSLMODE".to_owned(), "require".to_owned())].into();
        let environment = Environment { variables, home: None };
        let url = DatabaseUrl::parse("postgres://db?sslrootcert=system", &environment);
        let Location::Postgres(url) = url.expect("the URL is valid").0 else {
            panic!("the URL was taken for a file");
        };
        assert_eq!(url.tls.mode, SslMode::VerifyFull);
    }

    #[test]
    fn passwords_are_not_printed() {
        for text in [
            "postgres://u:secret@db/calls",
            "postgres://u@db/calls?password=secret",
            "host=db user=u password='a secret' dbname=calls",
        ] {
            let url = parse(text).expect("the URL is valid");
            assert_eq!(format!("{url:?}"), "postgres://u@db:5432/calls");
        }
    }

    #[test]
    fn invalid_urls_are_explained_without_quoting_them() {
        for (text, reason) in [
            ("", "expected the path"),
            (":memory:", "expected the path"),
            ("mysql://u:secret@db/calls", "expected the path"),
            ("postgres:/u:secret@db/calls", "expected the path"),
            ("Server=db;Password=secret", "expected the path"),
            ("host=db password=a secret", "NAME=VALUE"),
            ("host=db user= password=secret", "has no value"),
            ("postgres://u:secret/calls", "the port must be"),
            ("postgres://u:12/secret@db/calls", "misplaced @"),
            ("postgres://db?password=secret@secret", "misplaced @"),
            ("postgres://db/calls?password=a&secret", "NAME=VALUE"),
            ("postgres://db/calls?password=a&secret=b", "unknown parameter"),
            ("postgres://u:secret%ff@db/calls", "%25"),
            ("postgres://[::1/calls", "] is missing"),
            ("postgres://db/calls?sslmode=secret", "sslmode must be"),
            ("postgres://db/calls?sslmode=require&sslrootcert=system", "requires sslmode"),
            ("postgres://db/calls?sslnegotiation=direct", "requires sslmode"),
            ("postgres://db/calls?require_auth=secret", "channel_binding=require"),
            ("postgres://db/calls?sslcertmode=require", "sslcertmode cannot be honoured"),
            ("postgres://db/calls?sslcrldir=secret", "revocation"),
            ("postgres://db/calls?scram_client_key=secret", "SCRAM keys"),
            ("postgres://db/calls?replication=database", "ordinary session"),
            ("postgres://db/calls?hostaddr=secret", "must be an IP address"),
        ] {
            let error = parse(text).expect_err(text).to_string();
            assert!(error.contains(reason) && !error.contains("secret"), "{text}: {error}");
        }
    }
}
