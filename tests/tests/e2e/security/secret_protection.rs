//! Tests where a secret may be sent, and that `--secrets-key` leaves none readable on a node's disk.

use std::{fs, path::Path};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    processes::{
        cluster_process::ClusterProcess,
        dev_cluster::{DevCluster, DevClusterOptions},
        standalone_node::StandaloneNode,
    },
    servers::webhook_receivers::ManualEndpoint,
};

use super::browser::{Browser, cordctl_with_input, enrol, totp_code};

const CONFIG: &str = "
--- { kind: Centre, name: main, sso: { issuer: 'https://127.0.0.1:1', client: desk, secret: desk } }
--- { kind: Agent, name: root, role: admin, password: root-secret }
--- { kind: Agent, name: olga, role: operator, password: olga-secret }
";
const PASSWORD: &str = "lantern gravel oboe";
const SECRETS: [&str; 3] =
    ["Zq7vK2xWm9TfB4nHs8Lc", "Jd5Rg1YpE6uNa3XbV0ko", "Bearer Ht4wQ8zMi2CeS7yFl9Pr"];
const NODES: [&str; 3] = ["n1", "n2", "n3"];

fn flow(name: &str, host: &str, secret: &str) -> String {
    format!(
        "{{ kind: Flow, name: {name}, steps: [{{ http-lookup: 'https://{host}/{name}', headers: {{ X-Key: {{ secret: {secret} }} }}, keep: {{ tier: tier }} }}, hang-up] }}"
    )
}

#[test]
fn only_an_admin_sends_a_secret_somewhere_new() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    for name in ["desk", "crm"] {
        cordctl_with_input(&cluster, &["secret", "set", name], SECRETS[0])?;
    }
    let mut olga = Browser::logged_in(cluster.desk()?, "olga", "olga-secret")?;
    let mut root = Browser::logged_in(cluster.desk()?, "root", "root-secret")?;
    for name in ["first", "second"] {
        let (errors, _) = olga.apply(&flow(name, "crm.example.com", "crm"))?;
        ensure!(errors.is_empty(), "{errors}");
    }

    // Deleting the documents that use a secret does not free it.
    cluster.query(&["delete", "flow", "first", "--yes"])?;
    cluster.query(&["delete", "flow", "second", "--yes"])?;
    let webhook = "{ kind: Webhook, name: own, url: 'https://own.example.com', secret: desk, events: [call.ended] }";
    for theft in
        [&flow("theft", "own.example.com", "crm"), &flow("theft", "127.0.0.1:1", "desk"), webhook]
    {
        let (errors, _) = olga.apply(theft)?;
        ensure!(errors.contains("is meant for"), "{theft}: {errors}");
    }
    let (errors, _) =
        olga.apply(&webhook.replace("desk", "own").replace("call.ended", "audit.recorded"))?;
    ensure!(errors.contains("receives the audit log"), "{errors}");

    let (errors, warnings) = root.apply(&flow("moved", "new.example.com", "crm"))?;
    ensure!(
        errors.is_empty() && warnings.contains("is meant for lookup https://crm.example.com"),
        "{errors} {warnings}"
    );
    cordctl_with_input(&cluster, &["secret", "set", "crm"], SECRETS[1])?;
    let listed = cluster.query(&["secret", "list"])?;
    ensure!(listed[0]["destinations"] == json!(["lookup https://new.example.com"]), "{listed}");
    Ok(())
}

/// Returns a file below a path that contains one of the texts.
fn find_in_files(path: &Path, texts: &[&str]) -> Option<String> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().find_map(|entry| find_in_files(&entry.path(), texts));
    }
    let bytes = path.is_file().then(|| fs::read(path).ok()).flatten()?;
    let text = texts.iter().find(|text| memchr::memmem::find(&bytes, text.as_bytes()).is_some())?;
    Some(format!("{} has {text}", path.display()))
}

/// Restarts the nodes in turn with these keys, and returns the key that then encrypts every secret.
fn restart_with_keys(
    cluster: &mut DevCluster,
    nodes: &mut [ClusterProcess],
    keys: &[&Path],
) -> anyhow::Result<Value> {
    let files: Vec<_> = keys.iter().map(|key| key.display().to_string()).collect();
    for (node, id) in nodes.iter_mut().zip(NODES) {
        node.environment.insert("CORDBOARD_SECRETS_KEY".into(), files.join(","));
        node.stop(Signal::SIGKILL)?;
        node.start()?;
        wait_for(&format!("{id} is ready"), || cluster.is_ready(id).ok().filter(|it| *it))?;
    }
    let mut report = String::new();
    let encrypted = wait_for("doctor finds everything encrypted", || {
        report = String::from_utf8(cluster.cordctl(&["doctor", "-o", "json"]).ok()?.stdout).ok()?;
        report.contains("\"all secrets are encrypted with").then_some(())
    });
    encrypted.context(report)?;
    Ok(cluster.query(&["secret", "list"])?[0]["key_id"].take())
}

#[test]
fn a_key_clears_the_disks_rotates_and_a_restore_bypasses_no_totp() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::with_config(CONFIG))?;
    let endpoint = ManualEndpoint::open()?;
    cluster.apply(&format!(
        "--- {{ kind: Centre, name: main, login_policy: {{ require_totp: true }} }}
--- {{ kind: Webhook, name: crm, url: '{}', secret: crm, events: [call.ended] }}",
        endpoint.url
    ))?;
    cordctl_with_input(&cluster, &["agent", "set-password", "root"], PASSWORD)?;
    let mut root = Browser::new(cluster.desk()?);
    let seed = enrol(&mut root, "root", PASSWORD)?;
    for value in &SECRETS[..2] {
        cordctl_with_input(&cluster, &["secret", "set", "desk"], value)?;
    }
    let readable = [SECRETS[0], SECRETS[1], SECRETS[2], &seed];
    ensure!(
        find_in_files(cluster.dir(), &readable[..1]).is_some(),
        "the search cannot see a secret"
    );
    let files = tempfile::tempdir()?;
    let backup = files.path().join("backup");
    cluster.query(&["backup", "save", &backup.to_string_lossy()])?;
    ensure!(find_in_files(&backup, &readable).is_none());

    let [old, new] = [("old", "01"), ("new", "02")].map(|(name, byte)| {
        let file = files.path().join(name);
        fs::write(&file, byte.repeat(32)).map(|()| file)
    });
    let (old, new) = (old?, new?);
    let nodes = NODES.map(|id| ClusterProcess::take_over(&mut cluster, id));
    let mut nodes = nodes.into_iter().collect::<anyhow::Result<Vec<_>>>()?;
    let old_id = restart_with_keys(&mut cluster, &mut nodes, &[&old])?;
    let header = json!({ "name": "crm", "value": SECRETS[2] });
    for (method, request) in [
        ("SetWebhookSigningKey", json!({ "name": "crm" })),
        ("SetWebhookSigningKey", json!({ "name": "crm", "keep_current": true })),
        ("SetWebhookAuthorization", header),
    ] {
        let reply = root.call(&format!("Webhooks/{method}"), &request)?;
        ensure!(reply["code"].is_null(), "{reply}");
    }
    let mut found = None;
    let purged = wait_for("the disks are purged", || {
        found = find_in_files(cluster.dir(), &readable);
        found.is_none().then_some(())
    });
    purged.with_context(|| format!("{found:?}"))?;

    // After a rotation, the old key is not needed.
    let new_id = restart_with_keys(&mut cluster, &mut nodes, &[&new, &old])?;
    ensure!(new_id.is_string() && new_id != old_id);
    ensure!(restart_with_keys(&mut cluster, &mut nodes, &[&new])? == new_id);
    let login = json!({ "name": "root", "password": PASSWORD, "totp_code": totp_code(&seed, 1)? });
    ensure!(root.call("Desk/LogIn", &login)?["name"] == "root");
    std::thread::scope(|scope| {
        scope.spawn(|| cluster.cordctl(&["webhook", "test", "crm"]));
        let request = endpoint.next_request()?;
        ensure!(request.authorization.as_deref() == Some(SECRETS[2]));
        request.respond(204);
        anyhow::Ok(())
    })?;

    let restored = StandaloneNode::start()?;
    restored.restore(&backup)?;
    ensure!(restored.query_with_retry(&["secret", "list"])? == json!([]));
    let refusal = tokio::runtime::Runtime::new()?.block_on(async {
        let mut desk =
            proto::v1::desk_client::DeskClient::connect(format!("http://{}", restored.endpoint()))
                .await?;
        let login = proto::v1::LogInRequest {
            name: "root".into(),
            password: PASSWORD.into(),
            ..Default::default()
        };
        desk.log_in(login).await.err().context("the password alone is accepted after a restore")
    })?;
    ensure!(refusal.message().contains("ask an admin to reset it"), "{refusal}");
    Ok(())
}
