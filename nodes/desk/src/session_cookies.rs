//! Handles HttpOnly session cookies and checks the Origin header of requests. Only nodes validate
//! session tokens.

use anyhow::{Context as _, ensure};
use axum::http::{HeaderMap, HeaderValue, header};
use url::Url;

use crate::cli_options::DeskConfig;

const SESSION_COOKIE: &str = "cordboard";
/// Name of the cookie that holds the OIDC `state` parameter while a single sign-on (SSO) login is
/// in progress. The browser sends it only with the request that completes the login.
const SSO_STATE_COOKIE: &str = "cordboard-log-in";
const SSO_STATE_PATH: &str = "/api/Desk/EndLogIn";
/// Lifetime of the cookie that holds the OIDC `state` parameter. It equals the time that the nodes
/// allow for completing an SSO login.
const SSO_STATE_SECONDS: u32 = 600;
/// Path of the OIDC redirect URI, which must be registered with the provider.
pub(crate) const REDIRECT_PATH: &str = "/log-in";
/// Lifetime of the session cookie. It is longer than any login session, because the cluster nodes
/// decide when a session expires.
const COOKIE_SECONDS: u32 = 86_400;

/// The origin at which browsers reach this web server, which determines Origin header checks and
/// cookie attributes.
pub(crate) struct OriginPolicy {
    /// The public origin from `--origin`, if the web server is behind a reverse proxy.
    public_origin: Option<String>,
    /// True if cookies have the `Secure` attribute.
    pub(crate) secure: bool,
}

impl OriginPolicy {
    /// Derives the policy from `--origin` and the TLS settings.
    pub(crate) fn from_config(config: &DeskConfig, tls: bool) -> anyhow::Result<Self> {
        let Some(origin) = &config.origin else {
            return Ok(Self { public_origin: None, secure: tls });
        };
        let url = Url::parse(origin)
            .with_context(|| format!("--origin {origin:?} is not a valid URL"))?;
        ensure!(
            matches!(url.scheme(), "http" | "https"),
            "--origin {origin:?} must start with http:// or https://"
        );
        Ok(Self {
            secure: url.scheme() == "https",
            public_origin: Some(url.origin().ascii_serialization()),
        })
    }

    /// Returns true if the Origin header matches this web server's origin. Browsers send the header
    /// with every request except plain page loads.
    pub(crate) fn is_same_origin(&self, headers: &HeaderMap) -> bool {
        let Some(origin) = header_text(headers, header::ORIGIN) else { return false };
        self.own_origin(headers).is_some_and(|own| own == origin)
    }

    /// Returns the origin at which the client of a request reaches this web server.
    pub(crate) fn own_origin(&self, headers: &HeaderMap) -> Option<String> {
        self.public_origin.clone().or_else(|| {
            let scheme = if self.secure { "https" } else { "http" };
            Some(format!("{scheme}://{}", header_text(headers, header::HOST)?))
        })
    }

    /// Returns true if another site cannot have forged the request (CSRF). Browsers add cookies to
    /// such requests, but never a bearer token.
    pub(crate) fn is_safe_from_forgery(&self, headers: &HeaderMap) -> bool {
        bearer_token(headers).is_some() || self.is_same_origin(headers)
    }

    /// Returns true if the web server is behind a reverse proxy, which reports the client's address
    /// in `X-Forwarded-For`.
    pub(crate) const fn is_proxied(&self) -> bool {
        self.public_origin.is_some()
    }

    /// Returns the `Set-Cookie` value that stores a session token, or deletes the cookie if the
    /// token is empty.
    pub(crate) fn session_cookie(&self, token: &str) -> Option<HeaderValue> {
        self.cookie(SESSION_COOKIE, token, "/", COOKIE_SECONDS)
    }

    /// Returns the `Set-Cookie` value that stores the OIDC `state` parameter during an SSO login.
    /// An empty `state` deletes the cookie.
    pub(crate) fn sso_state_cookie(&self, state: &str) -> Option<HeaderValue> {
        self.cookie(SSO_STATE_COOKIE, state, SSO_STATE_PATH, SSO_STATE_SECONDS)
    }

    fn cookie(&self, name: &str, value: &str, path: &str, seconds: u32) -> Option<HeaderValue> {
        let age = if value.is_empty() { 0 } else { seconds };
        let secure = if self.secure { "; Secure" } else { "" };
        let cookie = format!(
            "{name}={value}; Path={path}; Max-Age={age}; HttpOnly; SameSite=Strict{secure}"
        );
        HeaderValue::from_str(&cookie).ok().filter(|_| !value.contains([';', ',', ' ']))
    }
}

/// The WebSocket subprotocol name that a browser offers together with its session token (RFC 6455
/// section 1.9).
pub(crate) const PROTOCOL: &str = "cordboard";

/// Returns the request's session token or API token. Programs send a bearer token, wallboards and
/// embedded phones a bearer token or a WebSocket subprotocol, and all other pages the session cookie.
pub(crate) fn token(headers: &HeaderMap) -> Option<&str> {
    let protocols = header_text(headers, header::SEC_WEBSOCKET_PROTOCOL)
        .and_then(|value| value.split_once(','));
    let subprotocol_token =
        protocols.filter(|(name, _)| *name == PROTOCOL).map(|(_, token)| token.trim());
    bearer_token(headers)
        .or(subprotocol_token)
        .filter(|token| !token.is_empty())
        .or_else(|| cookie_value(headers, SESSION_COOKIE))
}

/// Returns the token in the Authorization header (RFC 6750 section 2.1).
pub(crate) fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = header_text(headers, header::AUTHORIZATION)?.split_once(' ')?;
    Some(token.trim()).filter(|token| scheme.eq_ignore_ascii_case("bearer") && !token.is_empty())
}

/// Builds the OIDC redirect URI from the request's Origin header. The caller must already have
/// verified that header.
pub(crate) fn redirect_uri(headers: &HeaderMap) -> String {
    format!("{}{REDIRECT_PATH}", header_text(headers, header::ORIGIN).unwrap_or_default())
}

/// Returns the OIDC `state` parameter that was stored in a cookie when this browser started an SSO
/// login.
pub(crate) fn sso_state(headers: &HeaderMap) -> Option<&str> {
    cookie_value(headers, SSO_STATE_COOKIE)
}

/// Returns the value of the named cookie.
fn cookie_value<'a>(headers: &'a HeaderMap, cookie_name: &str) -> Option<&'a str> {
    let cookies = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs = cookies
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(name, value)| *name == cookie_name && !value.is_empty()).map(|(_, value)| value)
}

fn header_text(headers: &HeaderMap, name: header::HeaderName) -> Option<&str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header_map(pairs: &[(header::HeaderName, &'static str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.clone(), HeaderValue::from_static(value))).collect()
    }

    #[test]
    fn only_same_origin_requests_are_accepted() {
        let direct = OriginPolicy { public_origin: None, secure: false };
        let from =
            |origin| header_map(&[(header::HOST, "desk.example:8080"), (header::ORIGIN, origin)]);
        assert!(direct.is_same_origin(&from("http://desk.example:8080")));
        for other in
            ["http://desk.example", "https://desk.example:8080", "http://evil.example", "null"]
        {
            assert!(!direct.is_same_origin(&from(other)), "{other}");
        }
        assert!(
            !direct.is_same_origin(&header_map(&[(header::HOST, "desk.example")])),
            "a request without an Origin header is rejected"
        );
        let proxied =
            OriginPolicy { public_origin: Some("https://desk.example".into()), secure: true };
        assert!(
            proxied.is_same_origin(&from("https://desk.example"))
                && !proxied.is_same_origin(&from("https://other.example"))
        );
    }

    #[test]
    fn session_cookie_is_http_only() {
        let origins = OriginPolicy { public_origin: None, secure: true };
        let cookie = origins.session_cookie("abc.def").expect("the token is a valid cookie value");
        let cookie = cookie.to_str().expect("the value is valid text");
        for attribute in ["cordboard=abc.def;", "HttpOnly", "SameSite=Strict", "Secure"] {
            assert!(cookie.contains(attribute), "{cookie}");
        }
        assert!(origins.session_cookie("a; Domain=example").is_none());
        assert_eq!(
            token(&header_map(&[(header::COOKIE, "x=1; cordboard=abc.def")])),
            Some("abc.def")
        );
        assert_eq!(token(&header_map(&[(header::COOKIE, "cordboard=")])), None);
    }

    #[test]
    fn wallboard_token_overrides_the_session_cookie() {
        let cookie = (header::COOKIE, "cordboard=abc.def");
        assert_eq!(
            token(&header_map(&[cookie.clone(), (header::AUTHORIZATION, "Bearer tv-1-2")])),
            Some("tv-1-2")
        );
        let socket = (header::SEC_WEBSOCKET_PROTOCOL, "cordboard, tv-1-2");
        assert_eq!(token(&header_map(&[cookie.clone(), socket])), Some("tv-1-2"));
        for other in
            [(header::AUTHORIZATION, "Basic abc"), (header::SEC_WEBSOCKET_PROTOCOL, "chat, tv-1-2")]
        {
            assert_eq!(token(&header_map(&[cookie.clone(), other])), Some("abc.def"));
        }
    }
}
