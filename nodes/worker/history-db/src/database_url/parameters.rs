//! libpq's connection parameters as text, and the environment that supplies their defaults.

use std::{collections::BTreeMap, ops::RangeInclusive, path::PathBuf};

use super::invalid;
use crate::Error;

/// The keywords of libpq 18, each with its environment variable if it has one.
const KEYWORDS: &[(&str, Option<&str>)] = &[
    ("application_name", Some("PGAPPNAME")),
    ("channel_binding", Some("PGCHANNELBINDING")),
    ("connect_timeout", Some("PGCONNECT_TIMEOUT")),
    ("dbname", Some("PGDATABASE")),
    ("fallback_application_name", None),
    ("gssencmode", Some("PGGSSENCMODE")),
    ("host", Some("PGHOST")),
    ("hostaddr", Some("PGHOSTADDR")),
    ("keepalives", None),
    ("keepalives_count", None),
    ("keepalives_idle", None),
    ("keepalives_interval", None),
    ("min_protocol_version", Some("PGMINPROTOCOLVERSION")),
    ("options", Some("PGOPTIONS")),
    ("passfile", Some("PGPASSFILE")),
    ("password", Some("PGPASSWORD")),
    ("port", Some("PGPORT")),
    ("replication", None),
    ("require_auth", Some("PGREQUIREAUTH")),
    ("requirepeer", Some("PGREQUIREPEER")),
    ("scram_client_key", None),
    ("scram_server_key", None),
    ("service", Some("PGSERVICE")),
    ("ssl_max_protocol_version", Some("PGSSLMAXPROTOCOLVERSION")),
    ("ssl_min_protocol_version", Some("PGSSLMINPROTOCOLVERSION")),
    ("sslcert", Some("PGSSLCERT")),
    ("sslcertmode", Some("PGSSLCERTMODE")),
    ("sslcrl", Some("PGSSLCRL")),
    ("sslcrldir", Some("PGSSLCRLDIR")),
    ("sslkey", Some("PGSSLKEY")),
    ("sslmode", Some("PGSSLMODE")),
    ("sslnegotiation", Some("PGSSLNEGOTIATION")),
    ("sslrootcert", Some("PGSSLROOTCERT")),
    ("sslsni", Some("PGSSLSNI")),
    ("target_session_attrs", Some("PGTARGETSESSIONATTRS")),
    ("tcp_user_timeout", None),
    ("user", Some("PGUSER")),
];

/// The other keywords of libpq 18. Ignoring them makes no connection less secure.
const IGNORED_KEYWORDS: &[&str] = &[
    "client_encoding",
    "gssdelegation",
    "gsslib",
    "krbsrvname",
    "load_balance_hosts",
    "max_protocol_version",
    "oauth_client_id",
    "oauth_client_secret",
    "oauth_issuer",
    "oauth_scope",
    "sslcompression",
    "sslkeylogfile",
    "sslpassword",
];

/// The parts of a process's environment that libpq reads.
#[derive(Default)]
pub(crate) struct Environment {
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) home: Option<PathBuf>,
}

/// The parameters that have a value, by keyword. An empty value counts as none.
#[derive(Default)]
pub(super) struct Parameters(BTreeMap<&'static str, Parameter>);

struct Parameter {
    value: String,
    /// The keyword or the environment variable that gave the value.
    source: &'static str,
}

impl Environment {
    pub(super) fn of_process() -> Self {
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .filter(|(name, _)| name.starts_with("PG"));
        Self { variables: variables.collect(), home: std::env::home_dir() }
    }

    pub(super) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    pub(super) fn in_home(&self, name: &str) -> Option<PathBuf> {
        self.home.as_ref().map(|home| home.join(name))
    }
}

/// Returns true if libpq has this keyword.
pub(super) fn is_keyword(name: &str) -> bool {
    name == "requiressl"
        || IGNORED_KEYWORDS.contains(&name)
        || KEYWORDS.iter().any(|(keyword, _)| *keyword == name)
}

impl Parameters {
    /// Sets a parameter, replacing its earlier value. Returns false if the name is unknown.
    pub(super) fn set(&mut self, name: &str, value: &str) -> bool {
        let (name, value) = match (name, value) {
            (_, "") => return true,
            // `ssl` is JDBC's spelling, and `requiressl` is the predecessor of `sslmode`.
            ("ssl", "true") => ("sslmode", "require"),
            ("requiressl", _) if value.starts_with('1') => ("sslmode", "require"),
            ("requiressl", _) => ("sslmode", "prefer"),
            other => other,
        };

        let Some(&(keyword, _)) = KEYWORDS.iter().find(|(keyword, _)| *keyword == name) else {
            return IGNORED_KEYWORDS.contains(&name);
        };
        self.0.insert(keyword, Parameter { value: value.to_owned(), source: keyword });
        true
    }

    /// Returns the parameters that environment variables set.
    pub(super) fn from_environment(environment: &Environment) -> Self {
        let mut parameters = Self::default();
        if environment.variable("PGREQUIRESSL").is_some_and(|value| value.starts_with('1')) {
            let parameter = Parameter { value: "require".to_owned(), source: "PGREQUIRESSL" };
            parameters.0.insert("sslmode", parameter);
        }

        for &(keyword, variable) in KEYWORDS {
            if let Some(source) = variable
                && let Some(value) = environment.variable(source)
            {
                parameters.0.insert(keyword, Parameter { value: value.to_owned(), source });
            }
        }
        parameters
    }

    /// Takes the parameters that are not set yet from `defaults`.
    pub(super) fn add_defaults(&mut self, defaults: Self) {
        for (keyword, parameter) in defaults.0 {
            self.0.entry(keyword).or_insert(parameter);
        }
    }

    pub(super) fn get(&self, keyword: &str) -> Option<&str> {
        debug_assert!(KEYWORDS.iter().any(|(known, _)| *known == keyword), "{keyword}");
        self.0.get(keyword).map(|parameter| parameter.value.as_str())
    }

    /// Returns the name under which the user has set a parameter, for error messages.
    pub(super) fn source(&self, keyword: &'static str) -> &'static str {
        self.0.get(keyword).map_or(keyword, |parameter| parameter.source)
    }

    /// Returns the items of a comma-separated list, which may be empty strings.
    pub(super) fn list(&self, keyword: &str) -> Vec<&str> {
        self.get(keyword).map(|list| list.split(',').collect()).unwrap_or_default()
    }

    /// Returns an integer, moved into `range` if it lies outside.
    pub(super) fn number(
        &self,
        keyword: &'static str,
        range: RangeInclusive<u32>,
    ) -> Result<Option<u32>, Error> {
        let Some(text) = self.get(keyword) else { return Ok(None) };
        let Ok(number) = text.trim().parse::<i32>() else {
            return Err(invalid(&format!("{} must be a whole number", self.source(keyword))));
        };
        Ok(Some(u32::try_from(number).unwrap_or(0).clamp(*range.start(), *range.end())))
    }

    /// Returns the meaning of a parameter that has a fixed set of values.
    pub(super) fn choice<T: Copy>(
        &self,
        keyword: &'static str,
        choices: &[(&str, T)],
    ) -> Result<Option<T>, Error> {
        let Some(text) = self.get(keyword) else { return Ok(None) };
        if let Some((_, meaning)) = choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(text))
        {
            return Ok(Some(*meaning));
        }

        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        Err(invalid(&format!("{} must be one of {}", self.source(keyword), names.join(", "))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_keyword_and_variable() {
        let page = include_str!("../../../../../docs/guides/storage/history.md");
        let names = KEYWORDS.iter().flat_map(|(keyword, variable)| [Some(*keyword), *variable]);
        for name in names.flatten().chain(IGNORED_KEYWORDS.iter().copied()) {
            let is_listed = ['`', '='].iter().any(|end| page.contains(&format!("`{name}{end}")));
            assert!(is_listed, "the page does not mention {name}");
        }
    }
}
