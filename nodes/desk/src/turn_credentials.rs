//! Issues short-lived TURN credentials to browser phones, following the TURN REST API
//! (draft-uberti-behave-turn-rest), which coturn implements as `use-auth-secret`.
//!
//! The user name holds the expiry time, and the password is an HMAC of the user name. The TURN
//! server recomputes the password from the shared secret, so neither side stores anything.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};

use anyhow::{Context as _, bail, ensure};
use arc_swap::ArcSwap;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use proto::v1::{IceServer, Session};
use sha1::Sha1;
use url::Host;

use crate::cli_options::DeskConfig;

/// The lifetime of credentials. A page gets new ones every ten minutes with its session, and the
/// expiry does not affect a call that is already relayed.
const LIFETIME: Duration = Duration::from_secs(3_600);
/// The maximum number of URLs. A browser contacts all of them for every call.
const URLS_MAX: usize = 16;

/// Creates the credentials for the configured TURN servers.
pub(crate) struct TurnCredentialIssuer {
    urls: Vec<String>,
    secret_file: PathBuf,
    /// The HMAC with the last secret that could be read.
    keyed_mac: ArcSwap<Hmac<Sha1>>,
    /// The agent of `--visitor`, whose password is public and who therefore gets no credentials.
    visitor: Option<String>,
}

impl TurnCredentialIssuer {
    /// Checks the TURN flags and reads the secret. Returns `None` if TURN is not configured.
    pub(crate) fn from_config(config: &DeskConfig) -> anyhow::Result<Option<Self>> {
        let Some(secret_file) = config.turn_secret_file.clone() else { return Ok(None) };
        let urls: Vec<String> = config.turn_urls.iter().map(|url| url.trim().to_owned()).collect();
        ensure!(
            urls.len() <= URLS_MAX,
            "--turn-url has {} URLs, but the limit is {URLS_MAX}",
            urls.len()
        );
        for url in &urls {
            check_url(url).with_context(|| {
                format!("--turn-url {url:?} is invalid; use a URL such as turn:turn.example:3478?transport=tcp")
            })?;
        }
        let keyed_mac = ArcSwap::from_pointee(read_secret(&secret_file)?);
        let visitor = config.visitor.as_deref().and_then(|login| login.split([':', '@']).next());
        Ok(Some(Self { urls, secret_file, keyed_mac, visitor: visitor.map(str::to_owned) }))
    }

    /// Adds TURN credentials to a session that a node has returned, if its user has a browser phone.
    pub(crate) fn add_to(&self, session: &mut Session, now: SystemTime) {
        let is_visitor = self.visitor.as_ref() == Some(&session.name);
        let Some(phone) = session.phone.as_mut().filter(|_| !is_visitor) else { return };
        match read_secret(&self.secret_file) {
            Ok(mac) => self.keyed_mac.store(Arc::new(mac)),
            Err(error) => {
                tracing::error!(error = format!("{error:#}"), "keeping the previous TURN secret")
            }
        }
        let expiry = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default() + LIFETIME;
        let username = format!("{}:{}", expiry.as_secs(), session.name);
        let mac = Hmac::clone(&self.keyed_mac.load_full()).chain_update(&username);
        let credential = STANDARD.encode(mac.finalize().into_bytes());
        phone.ice_servers = vec![IceServer { urls: self.urls.clone(), username, credential }];
    }
}

/// Reads the secret, without surrounding white space, and returns an HMAC that has it as its key.
fn read_secret(path: &Path) -> anyhow::Result<Hmac<Sha1>> {
    let file = path.display();
    let secret =
        fs::read(path).with_context(|| format!("cannot read --turn-secret-file {file}"))?;
    let secret = secret.trim_ascii();
    ensure!(
        !secret.is_empty() && !secret.contains(&b'\n'),
        "--turn-secret-file {file} must contain one line, with the TURN server's shared secret"
    );
    Ok(Hmac::new_from_slice(secret).expect("HMAC takes keys of any length"))
}

/// Checks a TURN URL (RFC 7065 3.1). A browser that is given an invalid URL cannot make any call,
/// even without a relay.
fn check_url(url: &str) -> anyhow::Result<()> {
    let (is_tls, rest) = match url.split_once(':') {
        Some(("turn", rest)) => (false, rest),
        Some(("turns", rest)) => (true, rest),
        _ => bail!("it must start with turn: or turns:, and gateways need no STUN server"),
    };
    let address = match rest.split_once('?') {
        None => rest,
        Some((address, "transport=tcp")) => address,
        Some((address, "transport=udp")) if !is_tls => address,
        Some(_) => bail!("the only options are ?transport=tcp and, for turn:, ?transport=udp"),
    };
    ensure!(!address.contains(['/', '@']), "it must contain no slashes, user name or password");
    let host = match address.rsplit_once(':').filter(|_| !address.ends_with(']')) {
        Some((host, port)) => {
            let is_port = !port.starts_with('+') && port.parse::<u16>().is_ok_and(|port| port > 0);
            ensure!(is_port, "the port must be a number from 1 to 65535");
            host
        }
        None => address,
    };
    ensure!(
        host.is_ascii() && Host::parse(host).is_ok(),
        "the host must be an ASCII name, an IPv4 address, or an IPv6 address in brackets"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, Command, FromArgMatches as _};
    use proto::v1::PhoneLogin;
    use tempfile::NamedTempFile;

    use super::*;

    fn issuer(flags: &str) -> anyhow::Result<Option<TurnCredentialIssuer>> {
        let line = format!("desk --id d1 --nodes n1:7000 --web 127.0.0.1:0 {flags}");
        let command = DeskConfig::augment_args(Command::new("desk"));
        let matches = command.try_get_matches_from(line.split_whitespace())?;
        TurnCredentialIssuer::from_config(&DeskConfig::from_arg_matches(&matches)?)
    }

    fn secret_file(secret: &str) -> anyhow::Result<(NamedTempFile, String)> {
        let file = NamedTempFile::new()?;
        fs::write(&file, secret)?;
        let flag = format!("--turn-secret-file {}", file.path().display());
        Ok((file, flag))
    }

    fn servers_for(issuer: &TurnCredentialIssuer, name: &str) -> Vec<IceServer> {
        let phone = Some(PhoneLogin::default());
        let mut session = Session { name: name.into(), phone, ..Session::default() };
        issuer.add_to(&mut session, SystemTime::UNIX_EPOCH + Duration::from_secs(1_766_617_200));
        session.phone.unwrap_or_default().ice_servers
    }

    #[test]
    fn credentials_follow_the_turn_rest_api_and_the_current_secret() -> anyhow::Result<()> {
        let (file, secret) = secret_file("north\n")?;
        let flags =
            format!("--turn-url turn:a,turns:b --turn-url turn:c {secret} --visitor guest:x");
        let issuer = issuer(&flags)?.context("TURN is configured")?;
        // From `printf 1766620800:anna | openssl dgst -sha1 -hmac SECRET -binary | base64`.
        let (north, south) = ("9kowrL/th6EtN/bImkoBD3YkiXM=", "zWYHcBHWRUXLsIhrQOZQASN7fs0=");
        let expected = IceServer {
            urls: ["turn:a", "turns:b", "turn:c"].map(str::to_owned).into(),
            username: "1766620800:anna".into(),
            credential: north.into(),
        };
        assert_eq!(servers_for(&issuer, "anna"), [expected]);
        assert_eq!(servers_for(&issuer, "guest"), []);
        for rewritten in ["south", ""] {
            fs::write(&file, rewritten)?;
            assert_eq!(servers_for(&issuer, "anna")[0].credential, south);
        }
        let mut wallboard = Session::default();
        issuer.add_to(&mut wallboard, SystemTime::now());
        assert_eq!(wallboard, Session::default());
        Ok(())
    }

    #[test]
    fn incomplete_turn_settings_stop_the_start() -> anyhow::Result<()> {
        let ((_valid, secret), (_empty, empty)) = (secret_file("north")?, secret_file("\n")?);
        for (flags, expected) in [
            ("--turn-url turn:a".to_owned(), "--turn-secret-file"),
            (secret.clone(), "--turn-url"),
            (format!("--turn-url turn:a {empty}"), "must contain one line"),
            (format!("--turn-url turn:a {secret}.missing"), "cannot read"),
            (format!("--turn-url stun:a {secret}"), "must start with turn:"),
            (format!("--turn-url {} {secret}", ["turn:a"; 17].join(",")), "the limit is 16"),
        ] {
            let error = issuer(&flags).err().context("the flags are refused")?;
            assert!(format!("{error:#}").contains(expected), "{flags}: {error:#}");
        }
        assert!(issuer("")?.is_none());
        Ok(())
    }

    #[test]
    fn only_urls_that_browsers_accept_are_valid() {
        for valid in [
            "turn:turn.example",
            "turn:192.0.2.1:3478?transport=udp",
            "turn:[2001:db8::1]",
            "turn:[2001:db8::1]:3478?transport=tcp",
            "turns:turn.example:443",
            "turns:turn.example:443?transport=tcp",
        ] {
            assert!(check_url(valid).is_ok(), "{valid}");
        }
        for invalid in [
            "",
            "turn.example:3478",
            "turn:",
            "turn://turn.example",
            "turn:user@turn.example",
            "turn:turn.example:0",
            "turn:turn.example:65536",
            "turn:turn.example:",
            "turn:2001:db8::1",
            "turn:turn example",
            "turn:turn.example?transport=tls",
            "turns:turn.example?transport=udp",
        ] {
            assert!(check_url(invalid).is_err(), "{invalid}");
        }
    }
}
