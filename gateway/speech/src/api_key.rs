//! The API key of a speech service, and the HTTP header that carries it.

use std::fmt;

use reqwest::{
    RequestBuilder,
    header::{AUTHORIZATION, HeaderName, HeaderValue},
};

/// An API key. Its `Debug` output shows only the header's name.
#[derive(Clone)]
pub struct ApiKey {
    key: String,
    header: HeaderName,
}

impl ApiKey {
    /// Creates a key that is sent in `header`, such as Azure's `api-key`. The default header is
    /// `Authorization`, where the key is a bearer token.
    pub fn new(key: String, header: Option<HeaderName>) -> Self {
        Self { key, header: header.unwrap_or(AUTHORIZATION) }
    }

    /// Adds the key to a request.
    pub fn authorize(&self, request: RequestBuilder) -> RequestBuilder {
        if self.header == AUTHORIZATION {
            return request.bearer_auth(&self.key);
        }
        match HeaderValue::from_str(&self.key) {
            Ok(mut value) => {
                value.set_sensitive(true);
                request.header(self.header.clone(), value)
            }
            // The builder reports the invalid value when the request is sent.
            Err(_) => request.header(self.header.clone(), self.key.as_str()),
        }
    }
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ApiKey").field("header", &self.header).finish_non_exhaustive()
    }
}
