//! Serves the web assets that are embedded in the binary. Asset URLs contain a hash of all files,
//! so that browsers can cache them until the next release.

use std::{collections::HashMap, fmt::Write as _, io::Write as _, sync::OnceLock};

use anyhow::Context as _;
use axum::{
    body::Body,
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use bytes::Bytes;
use flate2::{Compression, write::GzEncoder};
use sha2::{Digest as _, Sha256};

use crate::session_cookies::REDIRECT_PATH;

/// Name and contents of every embedded file.
static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/pages.rs"));

const INDEX_PAGE: &str = "index.html";
/// The browsable reference of the REST API.
const API_REFERENCE_PAGE: &str = "api-docs.html";
/// The public click-to-call web page, from which website visitors call the contact centre. `/call`
/// serves it only if `--visitor` is set.
const VISITOR_PAGE: &str = "call.html";
/// The directive with which the Content-Security-Policy forbids framing.
const NO_FRAMING: &str = "frame-ancestors 'none'";
/// The asset path prefix in the HTML sources, which is replaced with the hashed prefix.
const SOURCE_PREFIX: &str = "/pages/";
/// The end of the names of the scripts that other scripts import. They are served with the hash of
/// all assets in its place, so that a page never loads a section of another release.
const CHUNK_SUFFIX: &str = "-HASH.js";
/// Marks the place in an HTML page where the browser softphone's SIP WebSocket URLs are inserted.
/// Embedding the URLs in the page avoids a separate request, which could fail.
const SIP_URLS_MARKER: &str = r#"name="phones" content=""#;
/// Environment variable that names a directory to serve assets from during development. Only debug
/// builds read it.
#[cfg(debug_assertions)]
const DEV_DIRECTORY_VARIABLE: &str = "DESK_PAGES";

/// The embedded web assets, prepared for serving.
pub(crate) struct StaticAssets {
    files: HashMap<String, EmbeddedAsset>,
    /// The URL prefix of all assets, such as `/1a2b3c4d5e6f7a8b/`. It is a hash of their contents,
    /// so it changes whenever an asset does.
    prefix: String,
    has_visitor_page: bool,
    /// The replacement of [`CHUNK_SUFFIX`].
    chunk_suffix: String,
    /// The HTML attribute that gives the browser softphone its SIP WebSocket URLs.
    sip_urls_attribute: String,
    /// The Content-Security-Policy header.
    policy: HeaderValue,
}

struct EmbeddedAsset {
    source: &'static [u8],
    /// An asset is prepared at its first request, because compressing them all would delay the start.
    prepared: OnceLock<PreparedAsset>,
}

struct PreparedAsset {
    uncompressed: Bytes,
    gzipped: Bytes,
}

impl StaticAssets {
    /// Names the assets and builds a Content-Security-Policy that lets scripts connect only to
    /// this web server and to `sip_urls`.
    pub(crate) fn new(sip_urls: &[String], has_visitor_page: bool) -> anyhow::Result<Self> {
        let mut hash = Sha256::new();
        for (name, text) in FILES {
            hash.update(name);
            hash.update(text);
        }
        let folder = hash.finalize().iter().take(8).fold("/".to_owned(), |mut text, byte| {
            // Writing to a `String` cannot fail.
            let _ = write!(text, "{byte:02x}");
            text
        }) + "/";
        let sip_urls_attribute = format!(
            "{SIP_URLS_MARKER}{}",
            sip_urls.join(" ").replace('&', "&amp;").replace('"', "&quot;")
        );
        let chunk_suffix = format!("-{}.js", folder.trim_matches('/'));
        let all = FILES.iter().map(|(name, source)| {
            let asset = EmbeddedAsset { source, prepared: OnceLock::new() };
            (name.replace(CHUNK_SUFFIX, &chunk_suffix), asset)
        });
        let all = all.collect();
        let policy = format!(
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; media-src 'self' blob:; \
             worker-src 'self'; connect-src 'self' {}; form-action 'self'; base-uri 'none'; {NO_FRAMING}; \
             require-trusted-types-for 'script'; trusted-types phone email",
            sip_urls.join(" ")
        );
        let policy = HeaderValue::from_str(&policy)
            .ok()
            .filter(|_| sip_urls.iter().all(|url| !url.contains([';', ' '])));
        let policy =
            policy.context("--sip-ws-urls contains an invalid URL; separate URLs with commas")?;
        Ok(Self {
            files: all,
            prefix: folder,
            has_visitor_page,
            chunk_suffix,
            sip_urls_attribute,
            policy,
        })
    }

    /// Returns the response for an asset path.
    pub(crate) fn get(&self, path: &str, headers: &HeaderMap) -> Response {
        let hashed_name = path.strip_prefix(&self.prefix);
        // Find the requested asset's name. Any hash is accepted as the URL prefix, because during a
        // rolling upgrade a browser may have loaded its page from a different release. The
        // files that `app.js` imports have the hash in their names, so they are never mixed.
        let name = hashed_name.or_else(|| match path {
            "/" | "/index.html" | REDIRECT_PATH => Some(INDEX_PAGE),
            "/api-docs" => Some(API_REFERENCE_PAGE),
            "/call" if self.has_visitor_page => Some(VISITOR_PAGE),
            _ => path.get(1..)?.split_once('/').map(|(_, name)| name),
        });
        let Some(name) = name else { return StatusCode::NOT_FOUND.into_response() };
        let cache_control =
            if hashed_name.is_some() { "public, max-age=31536000, immutable" } else { "no-cache" };
        self.file(name, cache_control, headers)
    }

    /// Returns the Content-Security-Policy of a page that `origins` may frame.
    pub(crate) fn policy_for_frame(&self, origins: &[String]) -> Option<HeaderValue> {
        let directive = format!("frame-ancestors {}", origins.join(" "));
        HeaderValue::from_str(&self.policy.to_str().ok()?.replace(NO_FRAMING, &directive)).ok()
    }

    /// Returns the response for the embedded file with this name.
    pub(crate) fn file(
        &self,
        name: &str,
        cache_control: &'static str,
        headers: &HeaderMap,
    ) -> Response {
        #[cfg(debug_assertions)]
        if let Some(page) = self.read_from_disk(name) {
            return page;
        }
        let Some(page) = self.files.get(name) else { return StatusCode::NOT_FOUND.into_response() };
        let page = page.prepared.get_or_init(|| self.prepare(name, page.source));
        let accepted = headers.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok());
        let use_gzip = accepted.is_some_and(|accepted| accepted.contains("gzip"));
        let body = if use_gzip { &page.gzipped } else { &page.uncompressed };
        let mut response = self.response(content_type_of(name), cache_control, body.clone());
        response.headers_mut().insert(header::VARY, HeaderValue::from_static("accept-encoding"));
        if use_gzip {
            response
                .headers_mut()
                .insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        response
    }

    /// Fills in an asset's placeholders, and compresses it.
    fn prepare(&self, name: &str, source: &'static [u8]) -> PreparedAsset {
        let uncompressed = match std::str::from_utf8(source) {
            Ok(page) if name.ends_with(".html") => page
                .replace(SOURCE_PREFIX, &self.prefix)
                .replace(SIP_URLS_MARKER, &self.sip_urls_attribute)
                .into(),
            Ok(script) if script.contains(CHUNK_SUFFIX) => {
                script.replace(CHUNK_SUFFIX, &self.chunk_suffix).into()
            }
            _ => Bytes::from_static(source),
        };
        let gzipped = gzip(&uncompressed).expect("writing to a Vec cannot fail");
        PreparedAsset { uncompressed, gzipped }
    }

    fn response(
        &self,
        content_type: &'static str,
        cache_control: &'static str,
        body: Bytes,
    ) -> Response {
        let mut response = Response::new(Body::from(body));
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(cache_control));
        headers.insert(header::CONTENT_SECURITY_POLICY, self.policy.clone());
        response
    }

    #[cfg(debug_assertions)]
    fn read_from_disk(&self, name: &str) -> Option<Response> {
        let folder = std::path::PathBuf::from(std::env::var_os(DEV_DIRECTORY_VARIABLE)?)
            .canonicalize()
            .ok()?;
        let path =
            folder.join(name).canonicalize().ok().filter(|path| path.starts_with(&folder))?;
        Some(
            self.response(
                content_type_of(name),
                "no-store",
                std::fs::read_to_string(path)
                    .ok()?
                    .replace(SIP_URLS_MARKER, &self.sip_urls_attribute)
                    .into(),
            ),
        )
    }
}

fn content_type_of(name: &str) -> &'static str {
    match name.rsplit_once('.').map_or("", |(_, end)| end) {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "txt" => "text/plain; charset=utf-8",
        "svg" => "image/svg+xml",
        "webmanifest" => "application/manifest+json",
        _ => "application/octet-stream",
    }
}

fn gzip(text: &[u8]) -> std::io::Result<Bytes> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(text)?;
    Ok(encoder.finish()?.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text_of(assets: &StaticAssets, name: &str) -> String {
        let prepared = assets.prepare(name, assets.files[name].source);
        String::from_utf8_lossy(&prepared.uncompressed).into_owned()
    }

    #[test]
    fn scripts_import_only_the_chunks_of_their_own_release() {
        let assets = StaticAssets::new(&[], false).expect("the pages are available");
        let status = |name: &str| assets.get(&format!("/any/{name}"), &HeaderMap::new()).status();

        let mut imports = 0;
        for script in assets.files.keys().map(|name| text_of(&assets, name)) {
            let paths = script.split('"').filter(|text| text.ends_with(".js"));
            for name in paths.filter_map(|path| path.strip_prefix("./")) {
                assert_eq!(status(name), StatusCode::OK, "{name}");
                if let Some(stem) = name.strip_suffix(&assets.chunk_suffix) {
                    assert_eq!(
                        status(&format!("{stem}-0123456789abcdef.js")),
                        StatusCode::NOT_FOUND
                    );
                    assert_eq!(status(&format!("{stem}{CHUNK_SUFFIX}")), StatusCode::NOT_FOUND);
                    imports += 1;
                }
            }
        }
        assert!(imports > 100, "{imports}");
    }

    #[test]
    fn assets_are_compressed_and_cacheable() {
        let pages = StaticAssets::new(&["wss://g1.example".into()], false)
            .expect("the pages are available");
        let headers =
            HeaderMap::from_iter([(header::ACCEPT_ENCODING, HeaderValue::from_static("br, gzip"))]);
        let first = pages.get("/", &headers);
        let header_text = |response: &Response, name| {
            response.headers()[name].to_str().expect("the value is valid text").to_owned()
        };
        assert_eq!(
            (first.status(), header_text(&first, header::CACHE_CONTROL).as_str()),
            (StatusCode::OK, "no-cache")
        );
        assert!(
            header_text(&first, header::CONTENT_SECURITY_POLICY)
                .contains("connect-src 'self' wss://g1.example;")
        );
        assert!(text_of(&pages, INDEX_PAGE).contains(r#"content="wss://g1.example">"#));
        let script = pages.get(&format!("{}app.js", pages.prefix), &headers);
        assert!(header_text(&script, header::CACHE_CONTROL).contains("immutable"));
        assert_eq!(header_text(&script, header::CONTENT_ENCODING), "gzip");
        let other_release = pages.get("/0123456789abcdef/app.js", &headers);
        assert_eq!(
            header_text(&other_release, header::CACHE_CONTROL),
            "no-cache",
            "assets under another release's prefix are not cached"
        );
        assert_eq!(pages.get(REDIRECT_PATH, &headers).status(), StatusCode::OK);
        for path in ["/nothing", "/call"] {
            assert_eq!(pages.get(path, &headers).status(), StatusCode::NOT_FOUND, "{path}");
        }
        assert_eq!(pages.get("/x/../Cargo.toml", &headers).status(), StatusCode::NOT_FOUND);
    }

    #[test]
    fn pages_have_no_inline_scripts_or_styles() {
        for (name, text) in FILES.iter().filter(|(name, _)| name.ends_with(".html")) {
            let text = std::str::from_utf8(text).expect("the text is valid UTF-8");
            assert!(
                !text.contains("<script>") && !text.contains("<style") && !text.contains(" style="),
                "{name}"
            );
        }
    }
}
