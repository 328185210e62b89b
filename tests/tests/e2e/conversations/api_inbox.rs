//! Tests the API inbox, its guide, and the long polls of the web application.

use std::{fs, path::Path, thread};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    fixtures::conversation_fixture::{ConversationClient, ConversationFixture, decimal_id, texts},
    http_client,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        doc_command_runner::{DocCommandShell, first_block, steps},
    },
};

const CONFIG: &str = "\
kind: Queue\nname: chats\nchannel: chat\nwrap_up_seconds: 0\n---\n\
kind: Queue\nname: small\nchannel: email\nwaiting_max: 1\n---\n\
kind: Inbox\nname: messenger\ntype: api\nroute: { queue: chats }\n---\n\
kind: Inbox\nname: tickets\ntype: api\nroute: { queue: small }\n---\n\
kind: Inbox\nname: website\ntype: chat\norigins: ['https://shop.example.com']\nroute: { queue: chats }\n---\n\
kind: Agent\nname: anna$\npassword: a-secret\nqueues: [chats]\n";
const POST: &str = "POST /api/v1/inboxes/messenger/messages";

#[test]
fn guide_and_its_connector_work() -> anyhow::Result<()> {
    let page = fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/integrators/api-inbox.md"),
    )?;
    let binary = binary("cordboard")?;
    let mut shell =
        DocCommandShell::open(binary.parent().context("the binary has no parent")?, &[])?;
    fs::write(shell.dir().join("messenger.yaml"), first_block(&page, "yaml")?)?;
    fs::write(shell.dir().join("connector.py"), first_block(&page, "python")?)?;
    let start = "```console
$ export HOME=$PWD no_proxy=127.0.0.1; unset XDG_CONFIG_HOME CORDCTL_CONFIG
$ cordboard dev --dir dev --nodes 1 --gateways 1 > dev.log 2>&1 &
$ grep -x ready dev.log
```\n";
    // A second delivery of the replies, and the note, must not reach the customer.
    let end = "```console
$ grep -c 'Anything else' outgoing.txt
1
$ api conversations/$ID/messages --json '{\"id\": \"r3\", \"text\": \"Goodbye\"}' | jq .number
6
$ grep -c Goodbye outgoing.txt
1
$ cordctl --dev dev webhook replay messenger --from=-1h
$ grep ' 204 ' connector.log | sed -n 4p
... 204 -
$ wc -l < outgoing.txt
3
```\n";
    steps(&format!("{start}{page}{end}"))?.iter().try_for_each(|step| shell.run_step(step))
}

#[test]
fn messages_are_stored_once_and_bad_ones_are_refused() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(CONFIG)?;
    let api = &fixture.api;

    // The state is there at once, and simultaneous repetitions have one effect.
    let post = || api.post_message("messenger", "customer-7", "m1", "Hello");
    let ids: Vec<_> =
        thread::scope(|scope| [(); 4].map(|()| scope.spawn(post)).map(|it| it.join()))
            .into_iter()
            .map(|id| id.ok().context("a thread panicked")?)
            .collect::<anyhow::Result<_>>()?;
    let id = &ids[0];
    ensure!(ids.iter().all(|other| other == id), "{ids:?}");
    ensure!(api.post_message("messenger", "customer-7", "m1", "Another text")? == *id);
    let found = api.conversation(id)?;
    ensure!(
        found["state"] == "queued" && found["agent"] == "" && found["channel"] == "chat",
        "{found}"
    );
    ensure!(texts(&found) == ["Hello"] && found["customer"]["address"] == "customer-7", "{found}");
    ensure!(
        api.post_message("messenger", "customer-8", "m1", "Hi")? != *id,
        "IDs are per customer"
    );

    let odd = "<script>'; DROP TABLE x; -- \u{202e}\u{1f600}\r\n=1+1";
    api.post_message("messenger", "customer-7", "m2", odd)?;
    ensure!(texts(&api.get(&format!("/conversations/{id}?after=1"))?) == [odd]);

    refuse_bad_messages(api)?;
    ensure!(api.conversation(id)?["last_message"] == 2, "a refused message was stored");
    exchange_attachments(api, id)?;

    let ticket =
        json!({ "from": "a", "id": "1", "text": "Broken", "subject": "T-9", "name": "Ada" });
    let ticket = api.post("/inboxes/tickets/messages", &ticket)?["conversation_id"].take();
    let second = json!({ "from": "b", "id": "1", "text": "Me too" });
    let (status, error) = api.request("POST /api/v1/inboxes/tickets/messages", &second)?;
    ensure!(status == 429 && error.to_string().contains("queue is full"), "{status} {error}");
    ensure!(api.post_message("tickets", "a", "2", "Still broken")? == ticket);
    let open = api.get("/open-conversations?queues=small")?;
    let row = &open["conversations"][0];
    ensure!(
        open["total"] == 1 && row["subject"] == "T-9" && row["customer"]["name"] == "Ada",
        "{open}"
    );
    Ok(())
}

fn refuse_bad_messages(api: &ConversationClient) -> anyhow::Result<()> {
    let file = |name: &str, data: &str| json!({ "name": name, "data": data });
    let too_many = vec![file("a", "AAAA"); 11];
    for (field, value, expected) in [
        ("id", Value::Null, "id is required"),
        ("id", json!(""), "id is empty"),
        ("id", json!("x".repeat(201)), "id must have at most 200 bytes"),
        ("from", json!(" "), "from is empty"),
        ("from", json!("a\u{0}b"), "no control character"),
        ("text", json!(" \n"), "the message is empty"),
        ("text", json!("x".repeat(65_537)), "longer than 64 KiB"),
        ("txet", json!("Hello"), "unknown field"),
        ("attachments", json!([file("", "AAAA")]), "needs a name"),
        ("attachments", json!([file("a", "not Base64!")]), "Base64"),
        ("attachments", json!(too_many), "10 files"),
        ("attachments", json!([file("a", &"A".repeat(14 << 20))]), "10 MiB"),
    ] {
        let mut message = json!({ "from": "customer-7", "id": "bad", "text": "Hello" });
        message[field] = value;
        let (status, error) = api.request(POST, &message)?;
        ensure!(status == 400 && error.to_string().contains(expected), "{field}: {status} {error}");
    }

    let message = json!({ "from": "customer-7", "id": "bad", "text": "Hello" });
    for (inbox, expected) in [("nowhere", 404), ("website", 409)] {
        let (status, error) = api.request(&POST.replace("messenger", inbox), &message)?;
        ensure!(status == expected, "{inbox}: {status} {error}");
    }
    ensure!(api.request("GET /api/v1/conversations/0000000000000001", &Value::Null)?.0 == 404);
    Ok(())
}

/// Sends a file that exceeds the usual limit of a request, and that a browser must not run.
fn exchange_attachments(api: &ConversationClient, id: &str) -> anyhow::Result<()> {
    let file =
        json!({ "name": "ü\".html", "content_type": "text/html", "data": "PGI+".repeat(100_000) });
    let message = json!({ "from": "customer-7", "id": "m3", "attachments": [file] });
    ensure!(api.request(POST, &message)?.1["number"] == 3);
    ensure!(api.request(POST, &message)?.1["number"] == 3);
    let listed = api.conversation(id)?["messages"][2]["attachments"][0].take();
    ensure!(listed["size"] == 300_000 && listed["data"] == "", "{listed}");

    let line = format!("GET /api/v1/conversations/{id}/messages/3/attachments/0");
    let (head, body) = http_client::send(api.desk, &line, &api.credentials, "")?;
    ensure!(body == "<b>".repeat(100_000).as_bytes(), "{head}");
    for header in [
        "content-type: application/octet-stream",
        "content-disposition: attachment; filename=\"__.html\"",
        "content-security-policy: sandbox",
        "x-content-type-options: nosniff",
    ] {
        ensure!(head.contains(header), "{head}");
    }
    ensure!(api.request(&line.replace("attachments/0", "attachments/1"), &Value::Null)?.0 == 404);
    Ok(())
}

#[test]
fn long_poll_returns_for_messages_states_and_typing() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(CONFIG)?;
    let (api, anna) = (&fixture.api, fixture.log_in("anna$")?);
    let id = api.post_message("messenger", "customer-7", "m1", "Hello")?;
    let poll = |client: &ConversationClient, cursor: &Value, seconds: u32| {
        let request = json!({ "conversations": [cursor], "wait_seconds": seconds });
        anyhow::Ok(client.rpc("Conversations/WaitForMessages", &request)?["changes"][0].clone())
    };
    let conversation = json!({ "conversation_id": decimal_id(&id)? });
    let mut change = poll(api, &conversation, 25)?;
    ensure!(texts(&change["conversation"]) == ["Hello"], "{change}");
    ensure!(poll(api, &change["cursor"], 0)?.is_null(), "nothing has changed");

    // Each poll would return nothing after 25 seconds if the action did not wake it.
    let mut after = |action: &dyn Fn() -> anyhow::Result<Value>| {
        let cursor = change["cursor"].clone();
        change = thread::scope(|scope| {
            let waiting = scope.spawn(|| poll(api, &cursor, 25));
            api.conversation(&id)?;
            action()?;
            waiting.join().ok().context("the poll panicked")?
        })?;
        anyhow::Ok(change.clone())
    };
    fixture.cluster.query(&["agent", "login", "anna$"])?;
    let offered = after(&|| fixture.cluster.query(&["agent", "ready", "anna$"]))?;
    ensure!(offered["live"]["state"] == "CONVERSATION_STATE_OFFERED", "{offered}");
    let active = after(&|| anna.act(&id, "accept", &json!({})))?;
    ensure!(active["live"]["state"] == "CONVERSATION_STATE_ACTIVE", "{active}");
    let typing = after(&|| anna.rpc("Conversations/SetTyping", &conversation))?;
    ensure!(
        typing["agent_typing"] == true && texts(&typing["conversation"]).is_empty(),
        "{typing}"
    );
    let reply = after(&|| anna.reply(&id, "r1", "Hi"))?;
    ensure!(texts(&reply["conversation"]) == ["Hi"], "{reply}");

    // Closing must not overlook a message.
    api.post_message("messenger", "customer-7", "m2", "One more thing")?;
    let close = format!("POST /api/v1/conversations/{id}/close");
    let (status, error) = anna.request(&close, &json!({ "last_message": 2 }))?;
    ensure!(status == 409 && error.to_string().contains("written again"), "{status} {error}");
    let (_, closed) = anna.request(&close, &json!({ "last_message": 3 }))?;
    ensure!(closed["state"] == "closed", "{closed}");

    // The erasure also removes the messages from the hub's cache.
    fixture.cluster.query(&["forget", "--conversation", &id, "--yes"])?;
    let mut change = poll(api, &conversation, 25)?;
    while change["gone"] == false {
        change = poll(api, &change["cursor"], 25)?;
    }
    ensure!(change["gone"] == true, "the erased conversation can still be read");
    Ok(())
}

#[test]
fn inbox_without_a_database_explains_what_it_lacks() -> anyhow::Result<()> {
    let dev_flags = vec!["--no-database".to_owned()];
    let options =
        DevClusterOptions { dev_flags, ..DevClusterOptions::one_node("kind: Queue\nname: calls") };
    let fixture = ConversationFixture::connect(DevCluster::start(options)?)?;
    let file = fixture.cluster.dir().join("inboxes.yaml");
    fs::write(&file, CONFIG.replace('$', ""))?;
    let missing = "need a worker with --database";

    let applied = fixture.cluster.cordctl(&["apply", "-f", &file.to_string_lossy()])?;
    ensure!(applied.status.success() && combined_output(&applied).contains(missing), "{applied:?}");
    let (status, error) =
        fixture.api.request(POST, &json!({ "from": "a", "id": "1", "text": "Hi" }))?;
    ensure!(status == 409 && error.to_string().contains(missing), "{status} {error}");
    let doctor = fixture.cluster.cordctl(&["doctor", "-o", "json"])?;
    ensure!(!doctor.status.success() && combined_output(&doctor).contains(missing), "{doctor:?}");
    Ok(())
}
