//! The manual as a web site, which `build.rs` generates from `docs/`.
//!
//! The desk gets [`serve`] as an argument, so that a change to the manual does not compile the desk again.

use std::{
    io::Read as _,
    sync::{LazyLock, OnceLock},
};

use bytes::Bytes;
use flate2::read::GzDecoder;
use http::{HeaderMap, HeaderValue, Response, StatusCode, header};

include!(concat!(env!("OUT_DIR"), "/site.rs"));

const PREFIX: &str = "/docs/";
/// Each line has the name of a page that released programs may link to, and that of the page that replaced it.
const MERGED_PAGES: &str = include_str!("merged-pages.txt");

/// The site shares its origin with the application, so only its own scripts may run, and they can send no request.
static POLICY: LazyLock<HeaderValue> = LazyLock::new(|| {
    let policy = format!(
        "default-src 'none'; script-src 'self' {INLINE_SCRIPTS}; style-src 'self' 'unsafe-inline'; \
         img-src 'self' data:; form-action 'none'; base-uri 'self'; frame-ancestors 'none'"
    );
    HeaderValue::try_from(policy).expect("hashes in Base64 are valid in a header")
});

struct File {
    /// The path below [`PREFIX`].
    path: &'static str,
    gzipped: &'static [u8],
    /// Filled at the first request of a client that does not accept gzip.
    uncompressed: OnceLock<Bytes>,
}

/// Returns the response to a GET request for `/docs` or a path below it.
#[must_use]
pub fn serve(path: &str, headers: &HeaderMap) -> Response<Bytes> {
    let Some(path) = path.strip_prefix(PREFIX) else { return redirect("") };
    if let Some(file) = find(if path.is_empty() { "index.html" } else { path }) {
        return file.response(headers);
    }
    if let Some(page) = find_by_name(path) {
        return redirect(page.path);
    }

    let page = find("404.html").map(|page| page.response(&HeaderMap::new()));
    let mut response = page.unwrap_or_default();
    *response.status_mut() = StatusCode::NOT_FOUND;
    response
}

fn find(path: &str) -> Option<&'static File> {
    FILES.binary_search_by_key(&path, |file| file.path).ok().map(|index| &FILES[index])
}

/// Finds a page by its path in the repository, or by its name alone. Released alerts and messages
/// name pages without their folders.
fn find_by_name(path: &str) -> Option<&'static File> {
    let path = path.strip_suffix(".md").or(path.strip_suffix(".html")).unwrap_or(path);
    let name = path.rsplit('/').next()?;
    let mut merged = MERGED_PAGES.lines().filter_map(|line| line.split_once(' '));
    let name = merged.find(|(former, _)| *former == name).map_or(name, |(_, current)| current);

    let suffix = format!("/{name}.html");
    find(&format!("{path}.html")).or_else(|| FILES.iter().find(|it| it.path.ends_with(&suffix)))
}

/// A browser keeps the fragment of its link. The redirect is temporary, because the page may move again.
fn redirect(path: &str) -> Response<Bytes> {
    let response = Response::builder()
        .status(StatusCode::FOUND)
        .header(header::LOCATION, format!("{PREFIX}{path}"));
    response.body(Bytes::new()).unwrap_or_default()
}

impl File {
    const fn new(path: &'static str, gzipped: &'static [u8]) -> Self {
        Self { path, gzipped, uncompressed: OnceLock::new() }
    }

    fn response(&self, request: &HeaderMap) -> Response<Bytes> {
        // The last eight bytes of a gzip file are the checksum and the length of its content.
        let trailer = self.gzipped.last_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes));
        let version = format!("W/\"{trailer:016x}\"");
        let request_has = |name, part: &str| {
            request.get(name).and_then(|it| it.to_str().ok()).is_some_and(|it| it.contains(part))
        };

        let response = Response::builder()
            .header(header::CONTENT_TYPE, self.content_type())
            .header(header::CONTENT_SECURITY_POLICY, &*POLICY)
            .header(header::CACHE_CONTROL, "no-cache")
            .header(header::ETAG, &version)
            .header(header::VARY, "accept-encoding");
        let response = if request_has(header::IF_NONE_MATCH, &version) {
            response.status(StatusCode::NOT_MODIFIED).body(Bytes::new())
        } else if request_has(header::ACCEPT_ENCODING, "gzip") {
            response.header(header::CONTENT_ENCODING, "gzip").body(Bytes::from_static(self.gzipped))
        } else {
            response.body(self.uncompressed().clone())
        };
        response.expect("the headers are ASCII")
    }

    fn uncompressed(&self) -> &Bytes {
        self.uncompressed.get_or_init(|| {
            let mut content = Vec::new();
            GzDecoder::new(self.gzipped).read_to_end(&mut content).expect("build.rs wrote gzip");
            content.into()
        })
    }

    fn content_type(&self) -> &'static str {
        match self.path.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("png") => "image/png",
            Some("svg") => "image/svg+xml",
            _ => "text/plain; charset=utf-8",
        }
    }
}

#[cfg(test)]
mod tests;
