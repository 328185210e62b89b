//! Tests that no `cordctl` command with `--tenant` silently changes another tenant.

use std::fs;

use anyhow::ensure;
use serde_json::Value;
use tests::{
    audio::test_tones,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions},
    },
};

#[test]
fn changes_stay_in_the_selected_tenant() -> anyhow::Result<()> {
    let cluster = DevCluster::start(DevClusterOptions::one_node("{ kind: Tenant, name: acme }"))?;
    let path = |name: &str| cluster.dir().join(name).display().to_string();
    let add_prompt = |tenant: &str, name: &str, ms: usize| {
        test_tones::write_wav(&cluster.dir().join("tone.wav"), 440, ms)?;
        cluster.query(&["prompt", "add", name, &path("tone.wav"), "--tenant", tenant])
    };
    let lengths = |tenant: &str| -> anyhow::Result<Vec<Value>> {
        let prompts = cluster.query(&["prompt", "list", "--tenant", tenant])?;
        Ok(prompts.as_array().into_iter().flatten().map(|it| it["length_ms"].clone()).collect())
    };

    add_prompt("", "hello", 100)?;
    add_prompt("acme", "hello", 200)?;
    let version = add_prompt("", "hello", 300)?["version"].to_string();
    ensure!(lengths("main")? == [300] && lengths("acme")? == [200]);
    for tenant in ["nobody", "äcme", &"x".repeat(20_000)] {
        ensure!(add_prompt(tenant, "hello", 400).is_err());
        let refusal = cluster.cordctl(&["history", "restore", &version, "--tenant", tenant])?;
        ensure!(combined_output(&refusal).contains("`cordctl tenant list`"), "{refusal:?}");
    }

    // A version is restored for one tenant only if the others have not changed since.
    let restore = ["history", "restore", &version, "--yes", "--tenant", "acme"];
    add_prompt("acme", "hello", 500)?;
    cluster.query(&restore)?;
    ensure!(lengths("acme")? == [200]);
    add_prompt("main", "hello", 600)?;
    let refusal = combined_output(&cluster.cordctl(&restore)?);
    ensure!(refusal.contains("outside the tenant acme: Prompt hello of main"), "{refusal}");
    ensure!(refusal.contains("restoring it would change"), "the node did not refuse: {refusal}");
    ensure!(lengths("main")? == [600]);

    // The history shows only the selected tenant, and the audit log says that it does not.
    for command in [&["history"][..], &["history", "diff", &version]] {
        let shown = |tenant: &str| cluster.query(&[command, &["--tenant", tenant]].concat());
        let of_main = r#""tenant":"main""#;
        ensure!(shown("")?.to_string().contains(of_main));
        ensure!(shown("main")?.to_string().contains(of_main));
        ensure!(!shown("acme")?.to_string().contains(of_main));
        ensure!(shown("nobody").is_err());
    }
    let audit = combined_output(&cluster.cordctl(&["audit", "--tenant", "acme"])?);
    ensure!(audit.contains("warning: this list covers all tenants"), "{audit}");

    for (document, warnings) in [("name: a, tenant: acme", 0), ("name: b", 1)] {
        fs::write(path("queue.yaml"), format!("{{ kind: Queue, {document} }}"))?;
        let reply = cluster.query(&["apply", "-f", &path("queue.yaml"), "--tenant", "acme"])?;
        let found = reply["warnings"].to_string().matches("outside the tenant acme").count();
        ensure!(found == warnings, "{reply}");
    }

    // The error must fit into a gRPC status, however long the name is.
    let output =
        cluster.cordctl(&["list", "forecast-overrides", "--queue", &"x".repeat(20_000)])?;
    ensure!(combined_output(&output).contains("there is no queue"));
    Ok(())
}
