//! Implements `make image`, which packs `cordboard`, `cordctl` and their shared libraries into an
//! OCI image archive. The build needs no container daemon and no root, and is reproducible for a
//! given commit and compiler. The image has no shell.
//!
//! Usage: `image [BINARIES [OUTPUT [VERSION]]]`. The defaults are `target/release`, `target/image`
//! and the workspace's version. `image --legal-files OUTPUT VERSION` writes only the licence notices
//! and the SBOM, for the Debian package.

// This tool reports its result on stdout.
#![allow(clippy::print_stdout)]

mod image_contents;
mod notices;
mod oci;
mod sbom;
mod third_party;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, ensure};

use crate::{
    image_contents::ImageContents,
    oci::ImageMetadata,
    third_party::{Component, Source},
};

/// The binaries that `make build` produces.
const PROGRAMS: [&str; 2] = ["cordboard", "cordctl"];

const NOTICES_FILE: &str = "third-party-notices.txt";
const SBOM_FILE: &str = "bom.cdx.json";

fn main() -> anyhow::Result<()> {
    let root = workspace_root()?;
    match Vec::from_iter(env::args().skip(1)).as_slice() {
        [flag, out, version] if flag == "--legal-files" => {
            write_legal_files(&root, Path::new(out), version)
        }
        _ => build_image(&root),
    }
}

fn workspace_root() -> anyhow::Result<PathBuf> {
    Ok(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize()?)
}

fn write_legal_files(root: &Path, out: &Path, version: &str) -> anyhow::Result<()> {
    let components = third_party::components(root, &PROGRAMS)?;
    fs::write(out.join(NOTICES_FILE), notices::generate(root, &components)?)?;
    Ok(fs::write(out.join(SBOM_FILE), sbom::generate(version, &components))?)
}

fn build_image(root: &Path) -> anyhow::Result<()> {
    let target = env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    let mut arguments = env::args().skip(1);
    let binaries = arguments.next().map_or_else(|| target.join("release"), PathBuf::from);
    let out = arguments.next().map_or_else(|| target.join("image"), PathBuf::from);
    let version = arguments.next().unwrap_or_else(|| env!("CARGO_PKG_VERSION").to_owned());
    fs::create_dir_all(&out)?;

    let mut files = ImageContents::default();
    for program in PROGRAMS {
        let built = binaries.join(program);
        ensure!(built.exists(), "{} does not exist: run `make build` first", built.display());
        let stripped = out.join(program);
        // Strip debug information, but keep function names for backtraces.
        run_command(
            Command::new("strip").arg("--strip-debug").arg("-o").arg(&stripped).arg(&built),
        )?;
        files.add_program(program, &stripped)?;
        fs::remove_file(stripped)?;
    }
    files.add_text("etc/passwd", "cordboard:x:65532:65532::/:/none\n");
    files.add_text("etc/group", "cordboard:x:65532:\n");
    files.add_text("etc/nsswitch.conf", "hosts: files dns\n");
    files.copy(
        "etc/ssl/certs/ca-certificates.crt",
        Path::new("/etc/ssl/certs/ca-certificates.crt"),
    )?;
    files.copy("usr/share/doc/cordboard/LICENSE", &root.join("LICENSE"))?;
    // The licence of one built-in TTS voice requires this notice to be distributed with it.
    files
        .copy("usr/share/doc/cordboard/voices.md", &root.join("gateway/speech/voices/NOTICE.md"))?;

    let mut components = third_party::components(root, &PROGRAMS)?;
    files.add_text(
        &format!("usr/share/doc/cordboard/{NOTICES_FILE}"),
        &notices::generate(root, &components)?,
    );
    components.extend(files.packages.iter().cloned().map(|(name, version)| Component {
        source: Source::Debian,
        name,
        version,
        ..Component::default()
    }));
    let sbom_json = sbom::generate(&version, &components);
    files.add_text(&format!("usr/share/doc/cordboard/{SBOM_FILE}"), &sbom_json);
    fs::write(out.join("cordboard.cdx.json"), &sbom_json)?;

    let git =
        |arguments: &[&str]| run_command(Command::new("git").arg("-C").arg(root).args(arguments));
    let image = ImageMetadata {
        version: version.clone(),
        revision: git(&["rev-parse", "HEAD"])?.trim().to_owned(),
        created_seconds: git(&["log", "-1", "--format=%ct"])?.trim().parse()?,
        created_rfc3339: git(&["log", "-1", "--format=%cI"])?.trim().to_owned(),
    };
    let archive = out.join("cordboard.tar");
    let compressed_bytes = oci::write(&archive, &image, &files)?;
    println!(
        "{}: cordboard:{version}, {:.1} MB compressed",
        archive.display(),
        compressed_bytes as f64 / 1e6
    );
    Ok(())
}

/// Runs a command and returns its stdout. Fails if the command fails.
fn run_command(command: &mut Command) -> anyhow::Result<String> {
    let name = command.get_program().to_string_lossy().into_owned();
    let output = command.output().with_context(|| format!("cannot run {name}"))?;
    ensure!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8(output.stdout)?)
}
