//! Completes the URL of an OpenAI-compatible service.

use reqwest::Url;

/// Returns the URL of a resource such as `/audio/speech`, or `None` if `text` is not an HTTP URL.
///
/// The text may be a base URL, end in `/v1`, or be the resource's full URL. A query, such as Azure's
/// `api-version`, is kept.
pub fn endpoint(text: &str, resource: &str) -> Option<Url> {
    let url = Url::parse(text.trim()).ok();
    let mut url = url.filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let path = url.path().trim_end_matches('/');
    let path = if path.ends_with(resource) {
        path.to_owned()
    } else {
        format!("{}/v1{resource}", path.strip_suffix("/v1").unwrap_or(path))
    };
    url.set_path(&path);
    Some(url)
}
