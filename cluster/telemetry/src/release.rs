//! The release that this process reports in metrics, traces, backups and the list of nodes.

use std::sync::OnceLock;

static RELEASE: OnceLock<&str> = OnceLock::new();

/// Sets the release when a program starts. Only the programs are compiled with their commit, because
/// every crate would otherwise be rebuilt after each commit.
pub fn set_release(release: &'static str) {
    RELEASE.get_or_init(|| release);
}

/// Returns the version, with the commit as build metadata if it is known: `1.2.3+0a1b2c3d`.
#[must_use]
pub fn release() -> &'static str {
    RELEASE.get().unwrap_or(&env!("CARGO_PKG_VERSION"))
}
