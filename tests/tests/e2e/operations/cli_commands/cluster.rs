//! The commands for nodes, shards, upgrades and backups.

use super::*;

pub(super) fn manage_cluster(cli: &Cli) -> anyhow::Result<()> {
    let version = cli.expect("upgrade status", json!({ "can_finish": false }))?["rules"].clone();
    cli.expect("upgrade finish", json!({ "rules": version }))?;
    cli.expect("clock confirm", json!([]))?;
    cli.expect("clock repair", json!([]))?;
    cli.run("gateway drain g1")?;
    cli.wait("gateway list", json!([{ "id": "g1", "draining": true }]))?;
    cli.run("shard add --wait")?;
    cli.run("shard lead 2 --to n1 --wait")?;
    cli.wait("shard list", json!([{ "id": 2, "leader": "n1" }]))?;
    cli.run("tenant move acme --to 2 --wait")?;
    cli.expect("tenant list", json!([{ "name": "acme", "shard": 2 }]))?;
    cli.expect("tenant recover acme", json!({ "tenant": "acme", "source": null }))?;
    cli.expect("tenant delete acme --at +90d --yes", json!({ "state": "suspended" }))?;
    cli.expect("tenant deletions", json!([{ "name": "acme" }]))?;
    cli.expect("tenant cancel-deletion acme", json!({ "name": "acme" }))?;

    let saved = cli.run("backup save all.backup")?;
    cli.expect(
        "backup inspect all.backup",
        json!({ "cluster": saved["cluster"], "at_ms": saved["at_ms"] }),
    )?;
    let empty = StandaloneNode::start()?;
    empty.query_with_retry(&["get"])?;
    cli.run(&format!("backup restore all.backup --endpoint {}", empty.endpoint()))?;
    ensure!(empty.query_with_retry(&["get", "flow", "mailbox"])?["name"] == "mailbox");
    drop(empty);

    // These nodes never start. Other tests move replicas between running nodes.
    for (node, action) in [("n2", "drain"), ("n3", "replace")] {
        cli.run(&format!("node add {node} --zone west"))?;
        cli.expect("node list", json!([{ "id": node, "zone": "west", "up": false }]))?;
        cli.expect(&format!("node {action} {node} --force --wait"), json!({ "state": "drained" }))?;
        cli.run(&format!("node remove {node} --wait"))?;
    }
    ensure!(cli.run("node list")?[1].is_null());
    Ok(())
}
