use std::{fs, path::Path};

use regex::Regex;

use super::*;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// The folders whose files are not our source code.
const GENERATED_FOLDERS: [&str; 4] = ["bundle", "node_modules", "target", "__pycache__"];

fn get(path: &str) -> Response<Bytes> {
    serve(path, &HeaderMap::new())
}

/// Follows a link as a browser would, and returns whether it finds the page and the anchor.
fn resolves(link: &str) -> bool {
    let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
    let mut response = get(path);
    if let Some(location) = response.headers().get(header::LOCATION) {
        response = get(location.to_str().expect("the location is text"));
    }
    let has_anchor = || {
        str::from_utf8(response.body()).is_ok_and(|it| it.contains(&format!(" id=\"{anchor}\"")))
    };
    response.status() == StatusCode::OK && (anchor.is_empty() || has_anchor())
}

/// Resolves a relative link in the page with this path.
fn absolute(page: &str, link: &str) -> String {
    if link.starts_with('#') {
        return format!("{PREFIX}{page}{link}");
    }
    let target = link.trim_start_matches("../");
    let folders = Vec::from_iter(page.split_inclusive('/').filter(|it| it.ends_with('/')));
    match folders.len().checked_sub((link.len() - target.len()) / 3) {
        Some(depth) => format!("{PREFIX}{}{target}", folders[..depth].concat()),
        None => format!("/outside/{target}"),
    }
}

#[test]
fn every_link_in_the_site_resolves_and_nothing_is_loaded_from_elsewhere() {
    let link =
        Regex::new(r#"<(a|link|img|script)\s[^>]*?(?:href|src)="([^"]+)""#).expect("it is valid");
    let mut links = std::collections::BTreeSet::new();
    for page in FILES.iter().filter(|file| file.content_type().starts_with("text/html")) {
        let text = str::from_utf8(page.uncompressed()).expect("a page is text");
        let is_web_link = |it: &regex::Captures<'_>| &it[1] == "a" && it[2].contains("://");
        let found = link.captures_iter(text).filter(|it| !is_web_link(it));
        // The heading of each section links to itself.
        let found = found.filter(|it| !it[0].contains(r#"class="header""#));
        links.extend(found.map(|it| absolute(page.path, &it[2])));
    }

    assert!(links.len() > 500, "{}", links.len());
    links.retain(|link| link.starts_with("/outside") || !resolves(link));
    assert!(links.is_empty(), "{links:#?}");
}

#[test]
fn every_page_and_section_that_the_source_code_names_exists() {
    fn mentions(folder: &Path, pattern: &Regex, found: &mut Vec<(String, String)>) {
        for entry in fs::read_dir(folder).expect("the folder is readable").flatten() {
            let path = entry.path();
            if !path.is_dir() {
                let text = fs::read_to_string(&path).unwrap_or_default();
                let lines = text.lines().filter(|line| line.contains("docs/"));
                let links = lines.flat_map(|line| pattern.captures_iter(line));
                found.extend(links.map(|it| (path.display().to_string(), it[1].to_owned())));
            } else if !GENERATED_FOLDERS.iter().any(|name| entry.file_name() == *name) {
                mentions(&path, pattern, found);
            }
        }
    }

    let pattern =
        Regex::new(r"(?:^|[^\w$-])(docs/[a-z0-9/-]+\.md(?:#[\w-]+)?)").expect("it is valid");
    let mut found = Vec::new();
    for folder in ["cluster", "gateway", "k8s", "nodes", "proto"] {
        mentions(&Path::new(ROOT).join(folder), &pattern, &mut found);
    }

    assert!(found.len() > 100, "{}", found.len());
    found.retain(|(_, link)| {
        let file = link.split('#').next().unwrap_or_default();
        !Path::new(ROOT).join(file).exists() || !resolves(&format!("/{link}"))
    });
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn links_of_released_programs_keep_working() {
    let merged = MERGED_PAGES.lines().filter_map(|line| Some(line.split_once(' ')?.0));
    for name in merged.chain(["alerts", "security", "limits"]) {
        assert!(resolves(&format!("{PREFIX}{name}.md")), "{name}");
    }

    // Otherwise a name alone could lead to another page than it did.
    let pages = FILES.iter().filter(|it| it.path.contains('/') && !it.path.starts_with("adr/"));
    let mut names = Vec::from_iter(pages.filter_map(|it| it.path.rsplit('/').next()));
    names.retain(|name| *name != "README.html");
    names.sort_unstable();
    assert_eq!(names.array_windows().find(|[a, b]| a == b), None);
}

#[test]
fn page_is_compressed_and_revalidated() {
    let plain = get(PREFIX);
    let with =
        |name, value: &HeaderValue| serve(PREFIX, &HeaderMap::from_iter([(name, value.clone())]));

    let compressed = with(header::ACCEPT_ENCODING, &HeaderValue::from_static("br, gzip"));
    assert_eq!(compressed.headers()[header::CONTENT_ENCODING], "gzip");
    assert!(compressed.body().len() < plain.body().len() / 2);

    let unchanged = with(header::IF_NONE_MATCH, &plain.headers()[header::ETAG]);
    assert_eq!((unchanged.status(), unchanged.body().len()), (StatusCode::NOT_MODIFIED, 0));
    let changed = with(header::IF_NONE_MATCH, &get("/docs/alerts.html").headers()[header::ETAG]);
    assert_eq!(changed.body(), plain.body());
}

#[test]
fn other_paths_are_not_found() {
    for path in ["nothing.html", "../Cargo.toml", "guides/", "/", "%00", ".md", "é"] {
        let response = get(&format!("{PREFIX}{path}"));
        assert_eq!(response.status(), StatusCode::NOT_FOUND, "{path}");
    }
    assert_eq!(get("/docs").headers()[header::LOCATION], PREFIX);
}
