//! Builds the site from `docs/` with mdBook, and generates the list of its files for `src/lib.rs`.
#![allow(clippy::print_stdout, reason = "a build script speaks to Cargo on its standard output")]

use std::{
    collections::BTreeSet,
    env,
    fmt::Write as _,
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use flate2::{Compression, write::GzEncoder};
use mdbook_driver::{
    MDBook,
    book::{Book, BookItem, Chapter},
};
use regex::{Captures, Regex};
use sha2::{Digest as _, Sha256};

const ROOT: &str = "../..";
/// The pages that the repository keeps outside `docs/`, because people look for them there.
const TOP_LEVEL_PAGES: [&str; 2] = ["CHANGELOG.md", "SECURITY.md"];
const DECISIONS_INDEX: &str = "adr/README.md";

fn main() -> anyhow::Result<()> {
    for path in ["book.toml", "theme"] {
        println!("cargo:rerun-if-changed={path}");
    }
    for path in TOP_LEVEL_PAGES.into_iter().chain(["docs"]) {
        println!("cargo:rerun-if-changed={ROOT}/{path}");
    }
    let output = PathBuf::from(env::var("OUT_DIR")?);

    let mut site = MDBook::load(env::current_dir()?)?;
    add_unlisted_pages(&mut site.book)?;
    rewrite_links(&mut site.book)?;
    site.config.build.build_dir = output.join("site");
    site.build()?;

    Ok(fs::write(output.join("site.rs"), embed(&output.join("site"))?)?)
}

/// Adds the pages that `docs/SUMMARY.md` does not list: those at the top level, and each design decision.
fn add_unlisted_pages(book: &mut Book) -> anyhow::Result<()> {
    let docs = Path::new(ROOT).join("docs");
    let mut decisions = files_below(&docs.join("adr"))?;
    decisions.retain(|file| !file.ends_with(DECISIONS_INDEX));

    let mut index = read_page(&docs.join(DECISIONS_INDEX), Path::new(DECISIONS_INDEX))?;
    for file in decisions {
        index.sub_items.push(read_page(&file, file.strip_prefix(&docs)?)?.into());
    }

    book.push_item(BookItem::PartTitle("Project".into()));
    for name in TOP_LEVEL_PAGES {
        book.push_item(read_page(&Path::new(ROOT).join(name), Path::new(name))?);
    }
    book.push_item(index);
    Ok(())
}

fn read_page(file: &Path, path_in_site: &Path) -> anyhow::Result<Chapter> {
    let text =
        fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
    let title = text.lines().find_map(|line| line.strip_prefix("# "));
    let title = title.with_context(|| format!("{} has no title", file.display()))?.to_owned();
    Ok(Chapter::new(&title, text, path_in_site, Vec::new()))
}

/// Corrects the links that enter or leave `docs/`. The site lacks the source code, so a link to it becomes a path.
fn rewrite_links(book: &mut Book) -> anyhow::Result<()> {
    let link = Regex::new(r"\[([^\]]+)\]\(((?:\.\./)*)([^):#]+)(#[^)]*|)\)")?;
    book.for_each_chapter_mut(|page| {
        let path = page.path.as_deref().unwrap_or(Path::new(""));
        let to_top = "../".repeat(path.components().count().saturating_sub(1));
        let is_top_level = TOP_LEVEL_PAGES.iter().any(|name| path == Path::new(name));

        let rewrite = |found: &Captures<'_>| {
            let (whole, [text, upwards, target, anchor]) = found.extract();
            if !is_top_level && upwards.len() <= to_top.len() {
                return whole.to_owned();
            }
            match target
                .strip_prefix("docs/")
                .or(TOP_LEVEL_PAGES.contains(&target).then_some(target))
            {
                Some(page) => format!("[{text}]({to_top}{page}{anchor})"),
                None if text.trim_matches('`') == target => format!("`{target}`"),
                None => format!("{text} (`{target}` in the source code)"),
            }
        };
        page.content = link.replace_all(&page.content, rewrite).into_owned();
    });
    Ok(())
}

/// Compresses the site's files, and returns the Rust code that embeds them in the order of their paths.
fn embed(site: &Path) -> anyhow::Result<String> {
    let inline_script = Regex::new("(?s)<script>(.*?)</script>")?;
    let mut script_hashes = BTreeSet::new();
    let mut entries = BTreeSet::new();
    for file in files_below(site)? {
        let path = file.strip_prefix(site)?.to_str().context("a file's name is not UTF-8")?;
        let content = fs::read(&file)?;
        if file.extension().is_some_and(|it| it == "html") {
            let scripts = inline_script.captures_iter(str::from_utf8(&content)?);
            script_hashes.extend(scripts.map(|it| BASE64_STANDARD.encode(Sha256::digest(&it[1]))));
        }

        // A picture is compressed already.
        let is_picture = file.extension().is_some_and(|it| it == "png");
        let level = if is_picture { Compression::none() } else { Compression::default() };
        let mut encoder = GzEncoder::new(Vec::new(), level);
        encoder.write_all(&content)?;
        let compressed = file.with_added_extension("gz");
        fs::write(&compressed, encoder.finish()?)?;
        entries.insert((path.to_owned(), compressed.display().to_string()));
    }

    let mut code = format!("static FILES: [File; {}] = [\n", entries.len());
    for (path, compressed) in entries {
        writeln!(code, "    File::new({path:?}, include_bytes!({compressed:?})),")?;
    }
    let hashes = Vec::from_iter(script_hashes.iter().map(|hash| format!("'sha256-{hash}'")));
    writeln!(code, "];\nconst INLINE_SCRIPTS: &str = {:?};", hashes.join(" "))?;
    Ok(code)
}

fn files_below(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        files.extend(if path.is_dir() { files_below(&path)? } else { vec![path] });
    }
    files.sort();
    Ok(files)
}
