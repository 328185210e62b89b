//! Gives the development cluster its recording store, master key and spools.

use std::{fs, path::Path};

use anyhow::Context as _;

use super::{Hooks, child_processes::Environment};
use crate::cli_args::DevArgs;

/// Name of the default store in `--dir`.
const STORE_FOLDER: &str = "recordings";
/// Name of the master key in `--dir`.
const MASTER_KEY_FILE: &str = "recording-master.key";

/// Returns whether the cluster can record calls. The worker's list of master keys is separated by
/// commas, so it cannot name a file whose path has one.
pub(super) fn is_enabled(dir: &Path, args: &DevArgs) -> bool {
    !args.no_database && !dir.to_string_lossy().contains(',')
}

/// Creates the default store and the master key, unless an earlier run has done so.
pub(super) fn prepare(dir: &Path, args: &DevArgs, hooks: Hooks) -> anyhow::Result<()> {
    if !is_enabled(dir, args) {
        return Ok(());
    }
    if args.recording_store.is_none() {
        let folder = dir.join(STORE_FOLDER);
        fs::create_dir_all(&folder)
            .with_context(|| format!("cannot create the directory {}", folder.display()))?;
    }
    let key = dir.join(MASTER_KEY_FILE);
    if !key.exists() {
        (hooks.create_master_key_file)(&key)?;
    }
    Ok(())
}

pub(super) fn gateway_environment(dir: &Path, args: &DevArgs, id: &str) -> Environment {
    environment(dir, args, "CORDBOARD_RECORDING_SPOOL", &format!("{id}-spool"))
}

pub(super) fn worker_environment(dir: &Path, args: &DevArgs) -> Environment {
    environment(dir, args, "CORDBOARD_RECORDING_MASTER_KEY", MASTER_KEY_FILE)
}

/// Returns the stores' variables, and the variable `name` with the path of `file` in `dir`.
fn environment(dir: &Path, args: &DevArgs, name: &'static str, file: &str) -> Environment {
    if !is_enabled(dir, args) {
        return Environment::new();
    }
    let path = |file: &str| dir.join(file).display().to_string();
    let store = args.recording_store.clone().unwrap_or_else(|| path(STORE_FOLDER));
    let mut variables = vec![("CORDBOARD_RECORDING_STORE", store), (name, path(file))];
    let chunk_store = args.recording_chunk_store.clone();
    variables.extend(chunk_store.map(|store| ("CORDBOARD_RECORDING_CHUNK_STORE", store)));
    variables
}
