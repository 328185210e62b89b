//! Reads `If-Match` and `If-None-Match`, and writes `ETag` (RFC 9110, section 13).

use axum::{
    http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header},
    response::Response,
};

use super::errors::ApiError;

/// The conditions of a request for one document. Each is a list of ETags without quotes, or `*`.
pub(super) struct Preconditions {
    pub(super) if_match: Vec<String>,
    pub(super) if_none_match: Vec<String>,
}

impl Preconditions {
    pub(super) fn read(headers: &HeaderMap) -> Result<Self, ApiError> {
        Ok(Self {
            if_match: parse(headers, &header::IF_MATCH)?,
            if_none_match: parse(headers, &header::IF_NONE_MATCH)?,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.if_match.is_empty() && self.if_none_match.is_empty()
    }

    /// Evaluates the conditions of a `GET`, and returns whether the client's copy is current.
    pub(super) fn is_not_modified(&self, etag: &str) -> Result<bool, ApiError> {
        let matches = |tags: &[String]| tags.iter().any(|tag| tag == "*" || tag == etag);
        if !self.if_match.is_empty() && !matches(&self.if_match) {
            let message = "the document has changed; omit If-Match to read it";
            return Err(ApiError::new(StatusCode::PRECONDITION_FAILED, message));
        }
        Ok(matches(&self.if_none_match))
    }
}

/// Sets the `ETag` header. The ETag of YAML has a suffix, because each representation needs its own.
pub(super) fn set_etag(response: &mut Response, etag: &str, is_yaml: bool) {
    let suffix = if is_yaml { "-yaml" } else { "" };
    if let Ok(value) = HeaderValue::try_from(format!("\"{etag}{suffix}\"")) {
        response.headers_mut().insert(header::ETAG, value);
    }
}

/// Parses a list of ETags. A proxy that compresses a response marks its ETag as weak (nginx) or adds
/// a suffix (Apache). Both are removed, because the ETag still identifies the document's content.
fn parse(headers: &HeaderMap, name: &HeaderName) -> Result<Vec<String>, ApiError> {
    let mut tags = Vec::new();
    for value in headers.get_all(name) {
        let items = String::from_utf8_lossy(value.as_bytes());
        for item in items.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let tag = item.strip_prefix("W/").unwrap_or(item).trim_matches('"');
            tags.push(tag.split_once('-').map_or(tag, |(hash, _)| hash).to_owned());
        }
    }
    // An empty header usually comes from an unset variable, and must not disable the check.
    if tags.is_empty() && headers.contains_key(name) {
        return Err(ApiError::invalid(format!("{name} is empty; send an ETag or *, or omit it")));
    }
    Ok(tags)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_the_changes_of_proxies_are_understood() {
        let read = |values: &[&'static str]| {
            let header = |value: &&'static str| (header::IF_MATCH, HeaderValue::from_static(value));
            let headers: HeaderMap = values.iter().map(header).collect();
            Preconditions::read(&headers).map(|it| it.if_match.join(" ")).ok()
        };
        assert_eq!(read(&[]).as_deref(), Some(""));
        assert_eq!(read(&["*"]).as_deref(), Some("*"));
        assert_eq!(read(&[r#""a", W/"b",, c"#, r#""d-yaml-gzip""#]).as_deref(), Some("a b c d"));
        assert_eq!(read(&[" , "]), None);
    }
}
