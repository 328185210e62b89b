//! Tests that the draft of an IVR flow reaches no caller until it is published, and is never lost.

use std::{fs, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones,
    condition_polling::wait_for_command,
    http_client,
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions},
        standalone_node::StandaloneNode,
    },
};

const CONFIG: &str = "\
--- { kind: Queue, name: sales }
--- { kind: Queue, name: support }
--- { kind: Flow, name: front, steps: [{ queue: support }] }
--- { kind: Number, name: '5000', route: { flow: front } }
";

/// Saves the first draft of a flow of the tenant `main` through the REST API, as the editor would.
/// The first document is the flow, and `base` is the live flow on which it is based, or null.
pub(crate) fn save_draft(
    cluster: &mut DevCluster,
    documents: &[Value],
    base: &Value,
) -> anyhow::Result<()> {
    let main = ["--tenant", "main", "token"];
    let created =
        cluster.query(&[&main[..], &["create", "editor", "--role", "operator"]].concat())?;
    let token = created["token"].as_str().context("cordctl printed no token")?;
    let flow = documents[0]["name"].as_str().context("the flow has no name")?;
    let mut documents: Vec<Value> =
        documents.iter().map(|document| json!({ "json": document.to_string() })).collect();
    if !base.is_null() {
        documents[0]["base_json"] = base.to_string().into();
    }

    let line = format!("PUT /api/v1/flow-drafts/{flow}");
    let headers = format!("Authorization: Bearer {token}\r\nContent-Type: application/json");
    let body = json!({ "documents": documents }).to_string();
    let (head, reply) = http_client::send(cluster.desk()?, &line, &headers, &body)?;
    ensure!(head.contains(" 200 "), "{head} {}", String::from_utf8_lossy(&reply));
    cluster.query(&[&main[..], &["revoke", "editor"]].concat()).map(drop)
}

fn front(steps: &Value) -> Value {
    json!({ "kind": "Flow", "name": "front", "steps": steps })
}

/// Calls the flow, and waits until the call is in this queue.
fn call(cluster: &DevCluster, caller: &TestCaller, queue: &str) -> anyhow::Result<()> {
    caller.call(cluster.sip(1), "5000")?;
    wait_for_command(&format!("the caller waits in {queue}"), || {
        (cluster.queued_callers(queue).ok()?.len() == 1).then_some(())
    })
}

/// Uploads a recording that no live prompt uses, and returns its hash.
fn upload_recording(cluster: &DevCluster) -> anyhow::Result<Value> {
    test_tones::write_wav(&cluster.dir().join("notice.wav"), 700, 300)?;
    let file = cluster.dir().join("notice.yaml");
    fs::write(&file, "kind: Prompt\nname: upload\nfile: notice.wav\n")?;
    cluster.query(&["apply", "-f", &file.to_string_lossy()])?;
    let listed = cluster.query_until(&["prompt", "list"], |all| all[0]["sound"].is_string())?;
    cluster.query(&["delete", "prompt", "upload"])?;
    Ok(listed[0]["sound"].clone())
}

#[test]
fn draft_survives_a_killed_leader_and_a_restore_and_goes_live_only_when_published()
-> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::with_config(CONFIG))?;
    let notice =
        json!({ "kind": "Prompt", "name": "notice", "sound": upload_recording(&cluster)? });
    let draft = [front(&json!([{ "say": "notice" }, { "queue": "sales" }])), notice];
    save_draft(&mut cluster, &draft, &front(&json!([{ "queue": "support" }])))?;
    let backup = cluster.dir().join("backup.cordboard");
    cluster.query(&["backup", "save", &backup.to_string_lossy()])?;
    call(&cluster, &caller, "support")?;

    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;
    let shown = cluster.query_until(&["flow", "draft", "show", "front"], |_| true)?;
    ensure!(shown["documents"] == json!(draft) && shown["saved_by"] == "token:editor", "{shown}");
    cluster.query_until(&["queue", "list"], |_| true)?;
    cluster.query(&["flow", "draft", "publish", "front"])?;
    ensure!(cluster.query(&["flow", "draft", "list"])? == json!([]));
    call(&cluster, &caller, "sales")?;

    // The restored cluster has the draft with its recording, and refuses to overwrite a newer flow.
    let node = StandaloneNode::start()?;
    node.restore(&backup)?;
    let file = cluster.dir().join("change.yaml");
    let apply = |steps: &Value| {
        fs::write(&file, front(steps).to_string())?;
        node.query_with_retry(&["apply", "-f", &file.to_string_lossy()])
    };
    apply(&json!(["hang-up"]))?;
    let refused = node.cordctl(&["flow", "draft", "publish", "front"])?;
    let why = combined_output(&refused);
    ensure!(!refused.status.success() && why.contains("has changed since the draft"), "{why}");
    apply(&json!([{ "queue": "support" }]))?;
    node.query_with_retry(&["flow", "draft", "publish", "front"])?;
    let saved = cluster.dir().join("restored.wav");
    node.query_with_retry(&["prompt", "save", "notice", &saved.to_string_lossy()])?;
    ensure!(fs::metadata(&saved)?.len() > 4_000, "the recording was not restored");
    Ok(())
}
