//! Checks the Cargo manifests against the dependency rules in ARCHITECTURE.md.

#[path = "architecture/module_cycles.rs"]
mod module_cycles;
#[path = "architecture/readability.rs"]
mod readability;
#[path = "architecture/type_names.rs"]
mod type_names;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, ensure};
use toml::{Table, Value};

/// Every package may use these attributes, which add no behaviour.
const ASYNC_MACROS: &str = "async-macros";

/// The workspace packages that each package may depend on, including in its tests.
const ALLOWED_DEPENDENCIES: &[(&str, &[&str])] = &[
    (ASYNC_MACROS, &[]),
    ("cluster-version", &[]),
    ("core-types", &["cluster-version"]),
    ("api-types", &["core-types"]),
    ("proto", &["api-types"]),
    ("expressions", &["core-types"]),
    ("spoken-values", &[]),
    ("test-loopback", &[]),
    ("router", &[]),
    ("acd", &["cluster-version", "core-types", "expressions", "router", "spoken-values"]),
    ("config", &["cluster-version", "api-types", "expressions", "spoken-values"]),
    ("scim", &["api-types", "cluster-version", "config"]),
    ("mail", &[]),
    ("smpp", &["api-types"]),
    ("speech-text", &["core-types"]),
    ("simulator", &["acd", "core-types", "speech-text"]),
    ("sip", &["cluster-version"]),
    ("media", &["speech"]),
    ("audio", &[]),
    ("object-storage", &["spans"]),
    ("recording", &["api-types", "media"]),
    ("speech", &["audio", "spans", "spoken-values"]),
    ("fair-share", &[]),
    ("health", &["api-types"]),
    ("mtls", &[]),
    ("spans", &[]),
    ("telemetry", &["spans"]),
    ("cluster", &["proto", "mtls"]),
    ("auth", &["cluster-version", "config", "proto", "mtls", "api-types"]),
    ("history", &["api-types", "cluster", "proto"]),
    (
        "history-db",
        &["api-types", "cluster-version", "fair-share", "jobs", "journal", "spans", "speech-text"],
    ),
    ("jobs", &["api-types", "cluster-version", "fair-share"]),
    ("planning", &["acd", "api-types", "config", "history-db", "simulator"]),
    ("journal", &["api-types"]),
    ("live-views", &["api-types"]),
    (
        "node",
        &[
            "acd",
            "api-types",
            "audio",
            "auth",
            "cluster",
            "cluster-version",
            "config",
            "fair-share",
            "health",
            "history",
            "jobs",
            "journal",
            "mtls",
            "proto",
            "telemetry",
        ],
    ),
    (
        "node-tasks",
        &[
            "acd",
            "api-types",
            "audio",
            "auth",
            "cluster",
            "cluster-version",
            "config",
            "fair-share",
            "health",
            "history",
            "jobs",
            "node",
            "proto",
            "telemetry",
        ],
    ),
    (
        "node-api",
        &["api-types", "auth", "cluster-version", "config", "mtls", "node", "proto", "telemetry"],
    ),
    (
        "node-api-config",
        &[
            "acd",
            "api-types",
            "audio",
            "auth",
            "cluster-version",
            "config",
            "mtls",
            "node",
            "node-api",
            "node-tasks",
            "proto",
            "simulator",
        ],
    ),
    (
        "node-api-calls",
        &[
            "acd",
            "api-types",
            "audio",
            "auth",
            "cluster",
            "cluster-version",
            "config",
            "history",
            "mtls",
            "node",
            "node-api",
            "node-api-config",
            "proto",
            "telemetry",
        ],
    ),
    (
        "node-api-users",
        &[
            "api-types",
            "auth",
            "cluster-version",
            "config",
            "live-views",
            "mtls",
            "node",
            "node-api",
            "node-api-config",
            "node-tasks",
            "proto",
            "scim",
            "acd",
        ],
    ),
    (
        "node-api-history",
        &[
            "api-types",
            "auth",
            "cluster-version",
            "config",
            "history",
            "mtls",
            "node",
            "node-api",
            "node-tasks",
            "proto",
            "telemetry",
        ],
    ),
    (
        "node-api-channels",
        &[
            "acd",
            "api-types",
            "auth",
            "cluster-version",
            "config",
            "node",
            "node-api",
            "node-api-history",
            "node-tasks",
            "proto",
        ],
    ),
    (
        "node-api-cluster",
        &[
            "config",
            "acd",
            "api-types",
            "auth",
            "cluster",
            "cluster-version",
            "health",
            "history",
            "mtls",
            "node",
            "node-api",
            "node-tasks",
            "proto",
            "telemetry",
        ],
    ),
    (
        "node-server",
        &[
            "mtls",
            "node",
            "node-api",
            "node-api-calls",
            "node-api-channels",
            "node-api-cluster",
            "node-api-config",
            "node-api-history",
            "node-api-users",
            "node-tasks",
            "proto",
            "acd",
            "api-types",
            "config",
            "test-loopback",
            // This is only for the integration tests, as `node_does_not_link_external_clients` checks.
            "worker",
        ],
    ),
    (
        "worker",
        &[
            "api-types",
            "audio",
            "cluster-version",
            "config",
            "fair-share",
            "health",
            "history-db",
            "jobs",
            "mail",
            "planning",
            "recording",
            "smpp",
            "speech",
            "speech-text",
            "telemetry",
            "proto",
            "mtls",
            "object-storage",
        ],
    ),
    (
        "gateway",
        &[
            "cluster-version",
            "fair-share",
            "health",
            "sip",
            "media",
            "speech",
            "recording",
            "object-storage",
            "telemetry",
            "proto",
            "mtls",
            "test-loopback",
        ],
    ),
    ("spreadsheet-import", &["api-types", "config"]),
    (
        "desk",
        &[
            "telemetry",
            "recording",
            "proto",
            "mtls",
            "api-types",
            "config",
            "live-views",
            "fair-share",
            "scim",
            "spreadsheet-import",
            "test-loopback",
        ],
    ),
    (
        "cordctl",
        &[
            "cluster-version",
            "config",
            "health",
            "simulator",
            "spreadsheet-import",
            "proto",
            "mtls",
            "api-types",
            "object-storage",
            "recording",
            "test-loopback",
        ],
    ),
    (
        "dev-cluster",
        &[
            "sip",
            "media",
            "proto",
            "mtls",
            "history-db",
            // This is only for the voice of the demo's simulated caller.
            "audio",
            // This is only for the demo's generated history.
            "config",
        ],
    ),
    (
        "cordboard",
        &[
            "node",
            "node-server",
            "gateway",
            "desk",
            "manual",
            "worker",
            "dev-cluster",
            "telemetry",
            "mtls",
        ],
    ),
    ("image", &[]),
    ("manual", &[]),
    ("dev-features", &["cordctl", "desk", "gateway", "manual", "media", "node-server", "worker"]),
    ("fuzz", &["api-types", "cluster-version", "mail", "media", "sip", "smpp"]),
    ("load-tests", &["history-db", "mtls", "proto", "tests"]),
    ("reference-centre", &["mtls", "tests"]),
    ("sim", &["node", "cluster", "acd", "journal", "proto", "sip", "api-types"]),
    (
        "tests",
        &[
            "cluster-version",
            "history-db",
            "config",
            "proto",
            "acd",
            "cluster",
            "sip",
            "media",
            "node",
            "gateway",
            "mtls",
            "api-types",
        ],
    ),
];

/// Third-party crates that only one package may use, each paired with that package.
const ENCAPSULATED_CRATES: [(&str, &str); 18] = [
    ("raft", "cluster"),
    ("raft-engine", "cluster"),
    ("protobuf", "cluster"),
    ("sled", "cluster"),
    ("slog", "cluster"),
    ("actix", "node"),
    ("opentelemetry-otlp", "telemetry"),
    ("sipx-sip", "sip"),
    ("sipx-sdp", "sip"),
    ("dimpl", "media"),
    ("symphonia", "speech"),
    ("async-imap", "worker"),
    ("mail-parser", "mail"),
    ("ammonia", "mail"),
    ("jsonwebtoken", "worker"),
    ("rusqlite", "history-db"),
    ("rusmpp", "smpp"),
    ("tokio-postgres", "history-db"),
];

/// Crates for I/O, time, async runtimes and randomness, which the deterministic `acd`, `router` and
/// `sip` packages must not use.
const IMPURE_CRATES: [&str; 8] =
    ["tokio", "tonic", "actix", "mio", "socket2", "getrandom", "fastrand", "nix"];

/// The top-level folders. A package may depend only on its own folder and on earlier ones.
const FOLDER_ORDER: [&str; 6] = ["proto", "cluster", "gateway", "nodes", "k8s", "tests"];

const SECTIONS: [&str; 3] = ["dependencies", "dev-dependencies", "build-dependencies"];

struct CargoPackage {
    name: String,
    folder: String,
    manifest: Table,
}

impl CargoPackage {
    fn dependencies(&self, section: &str) -> BTreeSet<String> {
        self.manifest
            .get(section)
            .and_then(Value::as_table)
            .into_iter()
            .flat_map(|t| t.keys().cloned())
            .collect()
    }

    fn all_dependencies(&self) -> BTreeSet<String> {
        SECTIONS.iter().flat_map(|section| self.dependencies(section)).collect()
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn workspace() -> anyhow::Result<Table> {
    Ok(fs::read_to_string(root().join("Cargo.toml"))?.parse()?)
}

fn packages() -> anyhow::Result<Vec<CargoPackage>> {
    let workspace = workspace()?;
    let members = workspace["workspace"]["members"]
        .as_array()
        .context("workspace.members in Cargo.toml is not a list")?;
    members
        .iter()
        .map(|member| {
            let folder = member.as_str().context("a workspace member is not a string")?;
            let manifest: Table =
                fs::read_to_string(root().join(folder).join("Cargo.toml"))?.parse()?;
            let name = manifest["package"]["name"]
                .as_str()
                .context("a package manifest has no name")?
                .to_owned();
            Ok(CargoPackage { name, folder: folder.to_owned(), manifest })
        })
        .collect()
}

#[test]
fn packages_use_only_allowed_dependencies() -> anyhow::Result<()> {
    let packages = packages()?;
    let local: BTreeSet<&str> = ALLOWED_DEPENDENCIES.iter().map(|(name, _)| *name).collect();
    let found: BTreeSet<&str> = packages.iter().map(|package| package.name.as_str()).collect();
    ensure!(
        local == found,
        "the workspace packages {found:?} differ from ALLOWED_DEPENDENCIES; add a new package there and write a short ADR"
    );
    for package in &packages {
        let (_, allowed) = ALLOWED_DEPENDENCIES
            .iter()
            .find(|(name, _)| *name == package.name)
            .context("the package is missing from ALLOWED_DEPENDENCIES")?;
        for used in package.all_dependencies().iter().filter(|name| local.contains(name.as_str())) {
            ensure!(
                used == ASYNC_MACROS || allowed.contains(&used.as_str()),
                "{} must not depend on {used}; see ALLOWED_DEPENDENCIES",
                package.name
            );
        }
    }
    Ok(())
}

#[test]
fn top_level_folders_depend_only_on_earlier_ones() -> anyhow::Result<()> {
    let packages = packages()?;
    let rank = |package: &CargoPackage| {
        let rank = FOLDER_ORDER.iter().position(|top| Path::new(&package.folder).starts_with(top));
        rank.with_context(|| format!("{} is not in one of {FOLDER_ORDER:?}", package.folder))
    };
    for package in &packages {
        let names = package.all_dependencies();
        for used in packages.iter().filter(|used| names.contains(&used.name)) {
            ensure!(
                rank(used)? <= rank(package)?,
                "{} must not depend on {}; move the shared code to an earlier folder of {FOLDER_ORDER:?}",
                package.folder,
                used.folder
            );
        }
    }
    Ok(())
}

#[test]
fn dependencies_have_no_cycles() -> anyhow::Result<()> {
    let mut remaining: BTreeMap<String, BTreeSet<String>> = packages()?
        .iter()
        .map(|package| (package.name.clone(), package.all_dependencies()))
        .collect();
    while !remaining.is_empty() {
        let local: BTreeSet<String> = remaining.keys().cloned().collect();
        let leaves: Vec<String> = remaining
            .iter()
            .filter(|(_, uses)| uses.is_disjoint(&local))
            .map(|(name, _)| name.clone())
            .collect();
        ensure!(!leaves.is_empty(), "there is a dependency cycle among these packages: {local:?}");
        remaining.retain(|name, _| !leaves.contains(name));
    }
    Ok(())
}

#[test]
fn dependencies_are_declared_once_with_a_reason() -> anyhow::Result<()> {
    let text = fs::read_to_string(root().join("Cargo.toml"))?;
    let workspace = workspace()?;
    let declared = workspace["workspace"]["dependencies"]
        .as_table()
        .context("workspace.dependencies is not a table")?;
    for (name, spec) in declared {
        let local = spec.get("path").is_some();
        let line = text
            .lines()
            .find(|line| line.starts_with(&format!("{name} = ")))
            .context("each workspace dependency must be declared on one line")?;
        let reason = line.rsplit_once("# ").map_or("", |(_, reason)| reason);
        ensure!(
            local || reason.len() > 5,
            "dependency {name} needs a comment that gives its reason"
        );
        let version = spec
            .as_str()
            .or_else(|| spec.get("version").and_then(Value::as_str))
            .unwrap_or_default();
        ensure!(local || !version.contains('-'), "{name} {version} is a pre-release");
    }
    for package in packages()? {
        for section in SECTIONS {
            for (name, spec) in
                package.manifest.get(section).and_then(Value::as_table).into_iter().flatten()
            {
                let inherited = spec.get("workspace").and_then(Value::as_bool) == Some(true);
                ensure!(
                    inherited,
                    "{}: {section}.{name} must set `workspace = true`",
                    package.name
                );
                ensure!(
                    declared.contains_key(name),
                    "{}: {name} is not declared in workspace.dependencies",
                    package.name
                );
            }
        }
    }
    Ok(())
}

#[test]
fn no_workspace_dependency_is_unused() -> anyhow::Result<()> {
    let workspace = workspace()?;
    let used: BTreeSet<String> =
        packages()?.iter().flat_map(CargoPackage::all_dependencies).collect();
    let declared = workspace["workspace"]["dependencies"]
        .as_table()
        .context("workspace.dependencies is not a table")?;
    let unused: Vec<&String> = declared.keys().filter(|name| !used.contains(*name)).collect();
    ensure!(unused.is_empty(), "these workspace dependencies are unused: {unused:?}");
    Ok(())
}

#[test]
fn replaceable_crates_are_used_by_one_package() -> anyhow::Result<()> {
    for package in packages()? {
        let names = package.all_dependencies();
        for (dependency, owner) in ENCAPSULATED_CRATES {
            let allowed = package.name == owner || !names.contains(dependency);
            ensure!(allowed, "{} must not use {dependency}; only {owner} may use it", package.name);
        }
    }
    Ok(())
}

/// Checks that the node role does not depend on client libraries for external services, such as
/// HTTP, SMTP and object storage. Those libraries belong to workers, so that a deployment with
/// separate worker processes keeps their crashes away from the Raft replicas.
#[test]
fn node_does_not_link_external_clients() -> anyhow::Result<()> {
    let forbidden =
        ["worker", "speech", "reqwest", "lettre", "object_store", "object-storage", "jsonwebtoken"];
    let packages = packages()?;
    let (mut unvisited, mut visited) = (vec!["node-server".to_owned()], BTreeSet::new());
    while let Some(name) = unvisited.pop() {
        let Some(package) = packages.iter().find(|package| package.name == name) else { continue };
        for used in package.dependencies("dependencies") {
            ensure!(!forbidden.contains(&used.as_str()), "node depends on {used} through {name}");
            if visited.insert(used.clone()) {
                unvisited.push(used);
            }
        }
    }
    ensure!(visited.contains("raft"), "the search must include indirect dependencies: {visited:?}");
    Ok(())
}

#[test]
fn pure_packages_have_no_io_dependencies() -> anyhow::Result<()> {
    for package in packages()?
        .iter()
        .filter(|package| ["acd", "router", "sip"].contains(&package.name.as_str()))
    {
        let names = package.dependencies("dependencies");
        let impure: Vec<_> = IMPURE_CRATES.iter().filter(|name| names.contains(**name)).collect();
        ensure!(
            impure.is_empty(),
            "{} must be deterministic but depends on {impure:?}",
            package.name
        );
    }
    Ok(())
}

#[test]
fn packages_inherit_workspace_lints() -> anyhow::Result<()> {
    for package in packages()? {
        let inherited = package.manifest.get("lints").and_then(|lints| lints.get("workspace"));
        ensure!(
            inherited.and_then(Value::as_bool) == Some(true),
            "{} has no `lints.workspace = true`",
            package.name
        );
    }
    Ok(())
}

/// Returns each third-party crate, with its features, that Cargo builds for the tests of the
/// selected packages.
fn third_party_features(selection: &str) -> anyhow::Result<BTreeSet<String>> {
    // Without a target, the tree hides a crate's dependencies if a build script uses that crate too.
    let tree =
        ["tree", "--frozen", "--target=host-tuple", "--prefix=none", "--format={p} {f}", selection];
    let output = Command::new(env!("CARGO")).args(tree).current_dir(root()).output()?;
    ensure!(
        output.status.success(),
        "cargo tree failed: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    let lines = String::from_utf8(output.stdout)?;
    // Keep only third-party crates. `cargo tree` prints workspace packages with their path in
    // parentheses, which identifies the lines to skip.
    let third_party = lines.lines().filter(|line| !line.is_empty() && !line.contains(" (/"));
    Ok(third_party.map(|line| line.trim_end_matches("(*)").trim_end().to_owned()).collect())
}

#[test]
fn dev_features_selects_the_same_features_as_the_whole_workspace() -> anyhow::Result<()> {
    let (whole, selected) =
        (third_party_features("--workspace")?, third_party_features("--package=dev-features")?);
    ensure!(
        whole.iter().any(|line| line.starts_with("tokio v")),
        "unexpected output of cargo tree: {whole:?}"
    );
    let different: Vec<&String> = whole.symmetric_difference(&selected).collect();
    ensure!(
        different.is_empty(),
        "update tests/features/Cargo.toml; these crates differ: {different:#?}"
    );
    Ok(())
}
