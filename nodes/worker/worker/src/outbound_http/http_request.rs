//! Builds and sends one outbound HTTP request, following its redirects.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http_body_util::Full;
use hyper::{
    Method, Request, Response,
    body::Incoming,
    header::{
        ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, LOCATION,
        USER_AGENT,
    },
};
use proto::v1::{CallVariable, HttpLookupStep, HttpMethod, LookupError, NamedPath};
use serde_json::Value;
use url::{Position, Url, form_urlencoded};

use super::{HttpError, OutboundRequestContext, http_client_pool::HttpClientPool};

const PRODUCT: &str = concat!("cordboard/", env!("CARGO_PKG_VERSION"));
/// Maximum number of redirects for one request.
const REDIRECTS_MAX: usize = 3;

/// An outbound HTTP request with all placeholders filled in.
#[derive(Clone)]
pub(crate) struct OutboundHttpRequest {
    method: Method,
    url: Url,
    headers: HeaderMap,
    /// The content type and the body.
    body: Option<(&'static str, String)>,
}

impl OutboundHttpRequest {
    /// Creates a GET request.
    pub(crate) fn get(url: Url) -> Self {
        Self { method: Method::GET, url, headers: HeaderMap::new(), body: None }
    }

    /// Creates a POST request with a JSON body.
    pub(crate) fn post_json(url: Url, json: String) -> Self {
        Self { method: Method::POST, body: Some(("application/json", json)), ..Self::get(url) }
    }

    /// Creates a POST request with a URL-encoded body.
    pub(crate) fn post_form(url: Url, form: String) -> Self {
        let body = Some(("application/x-www-form-urlencoded", form));
        Self { method: Method::POST, body, ..Self::get(url) }
    }

    /// Adds a header whose name comes from a document.
    pub(crate) fn with_configured_header(
        mut self,
        name: &str,
        value: &str,
    ) -> Result<Self, HttpError> {
        let name = HeaderName::try_from(name)
            .map_err(|_| HttpError::incomplete("a header name is invalid"))?;
        self.headers.insert(name, sensitive_header(value)?);
        Ok(self)
    }

    /// Creates a request to an OAuth 2.0 token endpoint (RFC 6749, section 2.3.1). A public client
    /// has no secret.
    pub(crate) fn token_request(
        url: Url,
        fields: &[(&str, &str)],
        (client, secret): (&str, Option<&str>),
        is_secret_in_body: bool,
    ) -> Result<Self, HttpError> {
        let mut request = Self { method: Method::POST, ..Self::get(url) };
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs(fields);
        if let Some(secret) = secret.filter(|_| !is_secret_in_body) {
            // For HTTP Basic authentication, the client ID and secret are each URL-encoded before
            // they are joined.
            let [client, secret] = [client, secret]
                .map(|text| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>());
            let basic = format!("Basic {}", STANDARD.encode(format!("{client}:{secret}")));
            request.headers.insert(AUTHORIZATION, sensitive_header(&basic)?);
        } else {
            form.append_pair("client_id", client);
            form.extend_pairs(secret.map(|secret| ("client_secret", secret)));
        }
        request.body = Some(("application/x-www-form-urlencoded", form.finish()));
        Ok(request)
    }

    /// Adds an access token (RFC 6750, section 2.1).
    pub(crate) fn with_bearer(mut self, token: &str) -> Result<Self, HttpError> {
        self.headers.insert(AUTHORIZATION, sensitive_header(&format!("Bearer {token}"))?);
        Ok(self)
    }

    /// Adds a header, whose name must be in lower case.
    pub(crate) fn with_header(
        mut self,
        name: &'static str,
        value: &str,
    ) -> Result<Self, HttpError> {
        self.headers.insert(name, sensitive_header(value)?);
        Ok(self)
    }

    pub(super) fn from_lookup(
        look_up: &HttpLookupStep,
        kept: &[CallVariable],
        context: &OutboundRequestContext,
    ) -> Result<Self, HttpError> {
        let value =
            |name: &str| kept.iter().find(|kept| kept.name == name).map(|kept| kept.value.clone());
        let url = config::expand_url(&look_up.url, value)
            .map_err(|problem| HttpError::incomplete(format!("the URL {problem}")))?;
        let mut headers = HeaderMap::new();
        for header in &look_up.headers {
            let name = HeaderName::try_from(header.name.as_str())
                .map_err(|_| HttpError::incomplete("a header name is invalid"))?;
            let text = match header.secret.as_str() {
                "" => header.value.as_str(),
                secret => context.secret(secret)?,
            };
            headers.insert(name, sensitive_header(text)?);
        }
        let method = match look_up.method() {
            HttpMethod::Unspecified | HttpMethod::Get => Method::GET,
            HttpMethod::Post => Method::POST,
            HttpMethod::Put => Method::PUT,
        };
        let json = if look_up.body.is_empty() {
            let field =
                |field: &NamedPath| Some((field.name.clone(), Value::String(value(&field.path)?)));
            Value::Object(look_up.send.iter().filter_map(field).collect()).to_string()
        } else {
            config::expand_json(&look_up.body, value).ok_or_else(|| {
                HttpError::incomplete("the body contains a placeholder that has no value")
            })?
        };
        let body = (method != Method::GET).then_some(("application/json", json));
        Ok(Self { method, url, headers, body })
    }

    /// Sends the request, follows redirects and returns the final response.
    pub(super) async fn fetch(
        mut self,
        pool: &HttpClientPool,
        context: &OutboundRequestContext,
    ) -> Result<Response<Incoming>, HttpError> {
        for _ in 0..=REDIRECTS_MAX {
            // A lookup's own span fails unless the customer is just unknown or the token is renewed.
            let response = self.send_once(pool, context, &[401, 404]).await?;
            if !response.status().is_redirection() || self.follow_redirect(&response).is_none() {
                return Ok(response);
            }
        }
        let detail = format!("the server redirected the request more than {REDIRECTS_MAX} times");
        Err(HttpError::new(LookupError::BadStatus, detail))
    }

    pub(super) async fn send_once(
        &self,
        pool: &HttpClientPool,
        context: &OutboundRequestContext,
        expected_statuses: &[u16],
    ) -> Result<Response<Incoming>, HttpError> {
        // Leave out the credentials and the fragment that a redirect's URL may have.
        let rest = &self.url[Position::BeforeHost..Position::AfterQuery];
        let mut request = Request::builder()
            .method(self.method.clone())
            .uri(format!("{}://{rest}", self.url.scheme()))
            .header(ACCEPT, "application/json")
            .header(USER_AGENT, PRODUCT);
        let mut body = Full::default();
        if let Some((content_type, text)) = &self.body {
            request = request.header(CONTENT_TYPE, *content_type);
            body = Full::from(text.clone());
        }
        let mut request = request
            .body(body)
            .map_err(|error| HttpError::unreachable(format!("the URL is invalid: {error}")))?;
        request.headers_mut().extend(self.headers.clone());
        pool.send(request, context.policy.clone(), expected_statuses).await
    }

    /// Follows a redirect (RFC 9110, section 15.4). Headers may contain secrets, so they are
    /// dropped when the origin changes.
    fn follow_redirect(&mut self, response: &Response<Incoming>) -> Option<()> {
        let next = self.url.join(response.headers().get(LOCATION)?.to_str().ok()?).ok()?;
        if !matches!(next.scheme(), "http" | "https") {
            return None;
        }
        if next.origin() != self.url.origin() {
            self.headers.clear();
        }
        if matches!(response.status().as_u16(), 301..=303) {
            (self.method, self.body) = (Method::GET, None);
        }
        self.url = next;
        Some(())
    }
}

fn sensitive_header(text: &str) -> Result<HeaderValue, HttpError> {
    let mut value = HeaderValue::try_from(text)
        .map_err(|_| HttpError::incomplete("a header value contains a control character"))?;
    value.set_sensitive(true);
    Ok(value)
}
