//! Digest authentication of incoming REGISTER, INVITE and SUBSCRIBE requests. Wrong credentials get
//! the same response as missing ones.

use super::Endpoint;
use super::request_validation::RequestRejection;
use crate::digest_auth::{self, DigestCredentials, DigestVerdict};
use crate::endpoint_config::EndpointConfig;
use crate::message_parser::{Method, Request, SipHeaderName};
use crate::public_types::{DidAndAuthLookup, RegisteredAgent, TimestampMs, TransportFlow};
use crate::uri::Uri;

impl Endpoint {
    /// Returns the authenticated agent, or the response to send: a challenge, or 403 after too many
    /// failed logins.
    pub(super) fn authenticate(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> Result<RegisteredAgent, RequestRejection> {
        let Some(credentials) = find_credentials(&self.core.config, request) else {
            return Err(self.challenge(now, false));
        };
        let config = &self.core.config;
        let (source, agent) = (flow.remote.ip(), credentials.username.as_str());
        let user = self.core.keys.keyed_hash(b'U', &[agent.as_bytes()]);
        if self.login_throttle.is_blocked(now, source, user, &config.limits) {
            return Err(403.into());
        }
        let temporary = access.temporary_login(agent);
        let ha1 = temporary
            .as_ref()
            .map(|temporary| temporary.ha1.clone())
            .or_else(|| access.credential(agent));
        let method = request.method.name();
        // RFC 7616 3.4.6: the digest URI must name the dialled number, so that intercepted
        // credentials cannot be used to dial another one.
        let dialled =
            Uri::parse(credentials.uri.as_bytes()).map(|uri| uri.user).unwrap_or_default();
        if request.method == Method::Invite && !dialled.is_empty() && dialled != request.uri.user {
            return Err(self.challenge(now, false));
        }
        let verdict = credentials.verify(
            &config.secret,
            &config.realm,
            method,
            ha1.as_ref(),
            now,
            config.nonce_lifetime_ms,
        );
        match (verdict, ha1) {
            (DigestVerdict::Valid, Some(_))
                if temporary.as_ref().is_some_and(|temporary| temporary.expires_at <= now) =>
            {
                return Err(RequestRejection::with_header(
                    403,
                    "Reason",
                    "SIP;cause=403;text=\"the login has expired\"".to_owned(),
                ));
            }
            (DigestVerdict::Valid, Some(ha1)) => {
                let agent = temporary.map_or(credentials.username, |temporary| temporary.agent);
                return Ok(RegisteredAgent { agent, tenant: ha1.tenant });
            }
            (DigestVerdict::Stale, _) => {}
            (DigestVerdict::Valid | DigestVerdict::Invalid, _) => {
                self.login_throttle.record_failure(now, source, user, &config.limits)
            }
        }
        Err(self.challenge(now, verdict == DigestVerdict::Stale))
    }

    /// Returns whether a request has the credentials of a browser phone.
    pub(super) fn has_temporary_login(
        &self,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> bool {
        let credentials = find_credentials(&self.core.config, request);
        credentials.is_some_and(|it| access.temporary_login(&it.username).is_some())
    }

    fn challenge(&self, now: TimestampMs, stale: bool) -> RequestRejection {
        let config = &self.core.config;
        let [sha256, md5] = digest_auth::challenges(&config.secret, &config.realm, now, stale);
        let challenges = if config.challenge_sha256 { vec![sha256, md5] } else { vec![md5] };
        RequestRejection {
            status: 401,
            fields: challenges.into_iter().map(|value| ("WWW-Authenticate", value)).collect(),
        }
    }
}

/// Returns the credentials for the local realm. A phone behind proxies sends one set per realm, and
/// some phones use Proxy-Authorization (RFC 3261 22.3).
fn find_credentials(config: &EndpointConfig, request: &Request) -> Option<DigestCredentials> {
    if !config.supports_agent_dialling() {
        return DigestCredentials::parse(
            &request.fields.list(SipHeaderName::Authorization).join(", "),
        );
    }
    let fields = [SipHeaderName::Authorization, SipHeaderName::ProxyAuthorization];
    let lines = fields.into_iter().flat_map(|field| request.fields.lines(field));
    lines
        .filter_map(|line| DigestCredentials::parse(&line))
        .find(|credentials| credentials.realm == config.realm)
}
