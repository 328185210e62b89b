//! The build script of both programs, which adds the Git commit to their version.
#![allow(clippy::print_stdout, reason = "a build script gives Cargo its instructions on stdout")]

use std::{path::Path, process::Command};

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn main() {
    println!("cargo:rerun-if-changed=../build.rs");
    let (release, text) = match commit() {
        // Scripts take the second word of `--version` as an image tag, which cannot contain a plus.
        Some(commit) => (format!("{VERSION}+{commit}"), format!("{VERSION} ({commit})")),
        None => (VERSION.to_owned(), VERSION.to_owned()),
    };
    println!("cargo:rustc-env=BUILD_RELEASE={release}");
    println!("cargo:rustc-env=BUILD_VERSION_TEXT={text}");
}

/// Returns the commit that is checked out, and has Cargo watch it. A source archive has none, even if
/// it is unpacked inside another repository.
fn commit() -> Option<String> {
    if !Path::new("../../../.git").exists() {
        return None;
    }
    for name in ["HEAD", "refs/heads", "reftable"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        // Cargo would rebuild every time for a missing file.
        if Path::new(&path).exists() {
            println!("cargo:rerun-if-changed={path}");
        }
    }
    Some(git(&["rev-parse", "HEAD"])?.get(..8)?.to_owned())
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
