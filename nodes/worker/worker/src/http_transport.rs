//! The HTTP proxy and the trusted CAs, which apply to all of a worker's HTTP requests.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
    time::{Duration, SystemTime},
};

use anyhow::{Context as _, ensure};
use clap::Args;
use hyper::{
    Uri,
    header::{HeaderMap, RETRY_AFTER},
};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use object_storage::NetworkSettings;
use reqwest::{NoProxy, Proxy};
use tokio_rustls::rustls::{
    self, ClientConfig, RootCertStore,
    pki_types::{CertificateDer, pem::PemObject as _},
};
use url::Url;

/// The flags for outbound HTTP requests.
#[derive(Debug, Clone, Default, Args)]
pub struct OutboundHttpConfig {
    /// HTTP proxy for lookups, webhooks, OAuth, SSO, external routing, TTS, STT and object storage, such as
    /// http://USER:PASSWORD@proxy.example.com:3128. The egress rules still apply: the proxy is given
    /// a tenant's host name only if egress_allow lists it, and otherwise the IP address that the
    /// worker has resolved and checked. If unset, only TTS, STT and object storage follow HTTPS_PROXY.
    #[arg(long, env = "CORDBOARD_HTTP_PROXY", value_name = "URL", hide_env_values = true)]
    pub http_proxy: Option<String>,
    /// Comma-separated hosts to reach without --http-proxy, as in NO_PROXY: domains, which include
    /// their subdomains, IP addresses and CIDR blocks.
    #[arg(long, env = "CORDBOARD_HTTP_NO_PROXY", value_name = "HOSTS", value_delimiter = ',')]
    pub http_no_proxy: Vec<String>,
    /// CA certificates (PEM) to trust for outbound HTTPS requests, in addition to the system's trust
    /// store. The file is read at startup.
    #[arg(long, env = "CORDBOARD_HTTP_CA_FILE", value_name = "FILE")]
    pub http_ca_file: Option<PathBuf>,
}

/// The validated proxy and CA settings.
pub(crate) struct HttpTransport {
    proxy: Option<Url>,
    no_proxy: String,
    matcher: Matcher,
    /// The contents of `--http-ca-file`.
    ca_file: Option<Vec<u8>>,
    /// Built on first use, because loading the system's CAs is slow.
    tls: OnceLock<Result<ClientConfig, rustls::Error>>,
}

impl HttpTransport {
    pub(crate) fn new(config: &OutboundHttpConfig) -> anyhow::Result<Self> {
        let proxy = config.http_proxy.as_deref().filter(|url| !url.is_empty());
        let proxy = proxy.map(parse_proxy).transpose()?;
        let no_proxy = config.http_no_proxy.join(",");
        let proxy_text = proxy.as_ref().map_or("", Url::as_str);
        let matcher = Matcher::builder().all(proxy_text).no(&no_proxy).build_strict();
        let matcher = matcher.context("invalid --http-proxy")?;
        let ca_file = config.http_ca_file.as_deref().map(|file| {
            read_ca_file(file).with_context(|| format!("invalid --http-ca-file {}", file.display()))
        });
        Ok(Self { proxy, no_proxy, matcher, ca_file: ca_file.transpose()?, tls: OnceLock::new() })
    }

    /// Returns the proxy for a destination, or `None` if the connection is direct.
    pub(crate) fn proxy_for(&self, destination: &Uri) -> Option<Intercept> {
        self.matcher.intercept(destination)
    }

    /// Returns the contents of `--http-ca-file`.
    pub(crate) fn ca_file(&self) -> Option<&[u8]> {
        self.ca_file.as_deref()
    }

    /// Returns a TLS configuration that trusts the system's CAs and those in `--http-ca-file`.
    pub(crate) fn tls(&self) -> Result<ClientConfig, rustls::Error> {
        let build = || {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            let private =
                CertificateDer::pem_slice_iter(self.ca_file.as_deref().unwrap_or_default());
            roots.add_parsable_certificates(private.flatten());
            let builder = ClientConfig::builder_with_provider(Arc::new(mtls::crypto_provider()));
            let builder = builder.with_safe_default_protocol_versions()?;
            Ok(builder.with_root_certificates(roots).with_no_client_auth())
        };
        self.tls.get_or_init(build).clone()
    }

    /// Returns a client for a service that the operator configured. No egress rules apply to it.
    pub(crate) fn unrestricted_client(&self) -> anyhow::Result<reqwest::Client> {
        let mut client = reqwest::Client::builder().tls_backend_preconfigured(self.tls()?);
        if let Some(proxy) = self.proxy.clone() {
            client =
                client.proxy(Proxy::all(proxy)?.no_proxy(NoProxy::from_string(&self.no_proxy)));
        }
        Ok(client.build()?)
    }

    pub(crate) fn object_storage_settings(&self) -> NetworkSettings<'_> {
        NetworkSettings {
            proxy: self.proxy.as_ref().map(Url::as_str),
            no_proxy: &self.no_proxy,
            ca_certificates: self.ca_file.as_deref(),
        }
    }
}

/// Reads a `Retry-After` header, which holds seconds or a date (RFC 9110, section 10.2.3).
pub(crate) fn retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    let until_date = || httpdate::parse_http_date(text).ok()?.duration_since(now).ok();
    text.parse().ok().map(Duration::from_secs).or_else(until_date)
}

/// Parses the proxy's URL. The error does not quote it, because it may contain a password.
fn parse_proxy(text: &str) -> anyhow::Result<Url> {
    let text = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
    let is_valid = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && url.path() == "/"
            && url.query().or_else(|| url.fragment()).is_none()
            && url.as_str().parse::<Uri>().is_ok()
    };
    Url::parse(&text).ok().filter(is_valid).context(
        "invalid --http-proxy: expected http://HOST:PORT or https://HOST:PORT; percent-encode any \
         special characters in USER:PASSWORD@",
    )
}

fn read_ca_file(file: &Path) -> anyhow::Result<Vec<u8>> {
    let (pem, mut roots) = (fs::read(file)?, RootCertStore::empty());
    for certificate in CertificateDer::pem_slice_iter(&pem) {
        roots.add(certificate?)?;
    }
    ensure!(!roots.is_empty(), "the file contains no PEM certificate");
    Ok(pem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_future_date() {
        let seconds = |text: &'static str| {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, text.parse().ok()?)]);
            retry_after(&headers, SystemTime::UNIX_EPOCH + Duration::from_secs(60))
                .map(|delay| delay.as_secs())
        };
        assert_eq!(seconds("120"), Some(120));
        assert_eq!(seconds("Thu, 01 Jan 1970 00:01:30 GMT"), Some(30));
        assert_eq!(["Thu, 01 Jan 1970 00:00:30 GMT", "-1", "soon"].map(seconds), [None; 3]);
    }

    #[test]
    fn invalid_flags_stop_the_worker_without_showing_the_password() -> anyhow::Result<()> {
        for valid in ["proxy:3128", "http://me:p%40ss@proxy:3128/", "https://[::1]:3128"] {
            parse_proxy(valid)?;
        }
        for invalid in
            ["socks5://me:hush@proxy:1080", "http://me:12#hush@proxy", "http://proxy/a.pac"]
        {
            let error = parse_proxy(invalid).expect_err("the URL is invalid");
            assert!(!format!("{error:#}").contains("hush"), "{error:#}");
        }
        let empty = tempfile::NamedTempFile::new()?;
        let config = OutboundHttpConfig {
            http_ca_file: Some(empty.path().to_owned()),
            ..OutboundHttpConfig::default()
        };
        let error = HttpTransport::new(&config).err().context("the empty file was accepted")?;
        assert!(format!("{error:#}").contains("no PEM certificate"), "{error:#}");
        Ok(())
    }
}
