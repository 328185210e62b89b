//! The commands for contexts, documents, prompts, flows and tokens.

use super::*;

/// Saves the context that all later commands use.
pub(super) fn use_contexts(cli: &Cli) -> anyhow::Result<()> {
    cli.expect("context set spare --dev elsewhere", json!([{ "name": "spare" }]))?;
    cli.run("context set test --dev .")?;
    cli.expect("context use test", json!([{ "name": "test", "current": true }]))?;
    cli.run("context delete spare")?;
    ensure!(cli.expect("context list", json!([{ "name": "test" }]))?[1].is_null());
    cli.expect("status --wait", json!({ "nodes_up": 1, "gateways_up": 1 }))?;
    ensure!(cli.text("completion bash")?.contains("cancel-callback"));
    Ok(())
}

pub(super) fn change_configuration(cli: &Cli) -> anyhow::Result<()> {
    let change =
        |name: &str, action: &str| json!({ "changes": [{ "name": name, "action": action }] });
    cli.write("spare.yaml", "{ kind: Queue, name: spare, ring_seconds: 7 }")?;
    cli.expect("diff -f spare.yaml", change("spare", "created"))?;
    let version = cli.expect("apply -f spare.yaml", change("spare", "created"))?["version"].clone();
    cli.expect("get queue spare", json!({ "ring_seconds": 7 }))?;
    cli.write("numbers.csv", "Number;Queue\n5002;SPARE\n")?;
    cli.expect("import numbers numbers.csv --yes", change("5002", "created"))?;
    cli.expect("history", json!([{ "version": version }]))?;
    cli.expect(&format!("history diff {version}"), change("5002", "created"))?;
    cli.expect(&format!("history restore {version} --yes"), change("5002", "removed"))?;
    cli.expect("delete queue spare --yes", change("spare", "removed"))?;
    cli.expect("explain queue.ring_seconds", json!({ "field": "queue.ring_seconds" }))?;
    Ok(())
}

pub(super) fn manage_prompts_and_secrets(cli: &Cli) -> anyhow::Result<()> {
    test_tones::write_wav(&cli.cluster.dir().join("tone.wav"), 440, 500)?;
    cli.text("prompt add hello tone.wav")?;
    cli.expect("prompt list", json!([{ "name": "hello", "state": "recorded", "length_ms": 500 }]))?;
    cli.text("prompt save hello hello.wav")?;
    cli.check_wav("hello.wav")?;

    cli.write("crm.key", "hush")?;
    cli.expect("secret set crm --from-file crm.key", json!({ "done": "set" }))?;
    cli.expect("secret list", json!([{ "name": "crm" }]))?;
    cli.expect("secret remove crm", json!({ "done": "removed" }))?;
    ensure!(cli.run("secret list")? == json!([]));
    Ok(())
}

pub(super) fn test_speech_menu(cli: &Cli) -> anyhow::Result<()> {
    let step = "{ ask: welcome, intents: { billing: { phrases: invoice, queue: sales } } }";
    let flow = format!("{{ kind: Flow, name: spoken, steps: [{step}] }}");
    fs::write(cli.cluster.dir().join("spoken.yaml"), flow)?;
    let sentences =
        "text,intent\nMy invoice,billing\nMy money,billing\nAn invoice for pizza,\nPizza,\n";
    fs::write(cli.cluster.dir().join("spoken.csv"), sentences)?;

    let command = "flow test spoken spoken.csv -f spoken.yaml";
    let expected = json!({
        "meaning": "not-configured",
        "accuracy": 0.5,
        "covered": { "sentences": 2, "routed_correctly": 1, "rejected": 1 },
        "confusions": [{ "expected": null, "intent": "billing", "sentences": 1 }],
    });
    cli.expect(command, expected)?;
    ensure!(cli.text(&format!("{command} --min-accuracy 50"))?.contains("matched by phrases only"));
    ensure!(cli.text(&format!("{command} --min-accuracy 51")).is_err());
    Ok(())
}

pub(super) fn manage_flow_drafts(cli: &mut Cli) -> anyhow::Result<()> {
    let flow =
        |name: &str| json!({ "kind": "Flow", "name": name, "steps": [{ "queue": "support" }] });
    save_draft(&mut cli.cluster, &[flow("first")], &Value::Null)?;
    save_draft(&mut cli.cluster, &[flow("second")], &Value::Null)?;
    cli.expect(
        "flow draft list",
        json!([{ "flow": "first", "is_new": true }, { "flow": "second" }]),
    )?;
    ensure!(cli.text("flow draft show first")?.contains("queue: support"));
    ensure!(cli.text("flow try first --draft")?.contains("in queue support"));
    let created = json!({ "changes": [{ "name": "first", "action": "created" }] });
    cli.expect("flow draft publish first --dry-run", created.clone())?;
    cli.expect("flow draft publish first --note reviewed", created)?;
    cli.expect("flow draft discard second --yes", json!({ "flow": "second" }))?;
    ensure!(cli.run("flow draft list")? == json!([]));
    Ok(())
}

pub(super) fn manage_flow_data(cli: &Cli) -> anyhow::Result<()> {
    cli.write("switch.yaml", "{ kind: Switch, name: flood }")?;
    cli.expect("flow check -f switch.yaml", json!({ "warnings": [] }))?;
    cli.run("apply -f switch.yaml")?;
    cli.expect("switch on flood", json!({ "on": true }))?;
    cli.expect("switch list", json!([{ "name": "flood", "on": true }]))?;
    cli.expect("switch off flood", json!({ "on": false }))?;

    cli.write("cities.csv", "number,city\n5000,Berlin\n")?;
    cli.run("table import cities cities.csv --tenant acme")?;
    ensure!(cli.text("get tables -o yaml")?.contains("tenant: acme"));
    cli.run("delete table cities --tenant acme")?;

    cli.expect("flow export release first --for-tenant acme", json!({ "documents": 1 }))?;
    let exported = std::fs::read_to_string(cli.cluster.dir().join("release/flows.yaml"))?;
    ensure!(exported.contains("tenant: acme"), "{exported}");
    Ok(())
}

pub(super) fn manage_tokens(cli: &Cli) -> anyhow::Result<()> {
    let printed = cli.text("token create crm --role viewer --expires-in 1w --rate-limit 60")?;
    let token = printed.strip_suffix('\n').unwrap_or_default();
    ensure!(token.starts_with("cbt_") && !token.contains(char::is_whitespace), "{printed:?}");
    let expected = json!([{
        "tenant": "main", "name": "crm", "role": "viewer", "state": "active", "requests_per_minute": 60,
    }]);
    let listed = cli.expect("token list", expected)?;
    ensure!(listed[0]["expires_at_ms"].is_u64() && !listed.to_string().contains(token), "{listed}");
    cli.expect("token revoke crm", json!({ "name": "crm" }))?;
    ensure!(cli.run("token list")? == json!([]));
    ensure!(!cli.cluster.logs().contains(token), "a log contains the token");
    Ok(())
}

pub(super) fn change_assignments(cli: &Cli) -> anyhow::Result<()> {
    let lent = json!([{ "name": "boris", "queues": [{ "queue": "sales", "tier": 2 }] }]);
    cli.expect("agent assign boris --add-queue sales --tier 2 --for 30m", lent.clone())?;
    cli.expect("agent assignments --queue sales --temporary", lent)?;
    cli.expect("agent show boris", json!({ "queues": ["sales"] }))?;
    ensure!(cli.run("agent end-assignment boris --queue sales")?[0]["queues"] == json!([]));
    Ok(())
}

pub(super) fn open_and_close(cli: &Cli) -> anyhow::Result<()> {
    cli.expect("schedule close office", json!({ "open": false }))?;
    cli.expect("schedule list", json!([{ "name": "office", "open": false }]))?;
    cli.run("schedule open office")?;
    cli.expect("schedule show office", json!([{ "open": true }]))?;
    cli.run("alert list")?;
    cli.run("queue close sales")?;
    cli.expect("queue list", json!([{ "name": "sales", "open": false }]))?;
    cli.expect("queue open sales", json!({ "open": true }))?;
    Ok(())
}
