//! Tests the ETags of documents, and `PATCH`.

use std::thread;

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::servers::mock_crm::MockCrm;

use super::{Client, Reply, start};

const QUEUE: &str = "/config/queues/support";
const WRITERS: u64 = 6;

/// Returns a header such as `If-Match` with the ETag of a response.
fn condition(name: &str, reply: &Reply) -> anyhow::Result<String> {
    Ok(format!("{name}: {}", reply.header("etag").context("there is no ETag")?))
}

#[test]
fn conditions_and_patches_lose_no_change() -> anyhow::Result<()> {
    let (mut cluster, api) = start(1, &MockCrm::start()?)?;
    let acme = Client::with_token(&mut cluster, "acme", "crm")?;
    check_conditions(&api, &acme)?;
    patch_agent(&api, &acme)?;
    write_concurrently(&api)
}

fn check_conditions(api: &Client, acme: &Client) -> anyhow::Result<()> {
    let get = format!("GET {QUEUE}");
    let read = api.expect(200, &get, &[])?;
    let (if_match, if_none_match) =
        (condition("If-Match", &read)?, condition("If-None-Match", &read)?);
    acme.expect(200, &format!(r#"PUT {QUEUE} {{"ring_seconds": 9}}"#), &[])?;
    api.expect(201, "PUT /config/queues/sales {}", &["If-None-Match: *"])?;
    api.expect(412, "PUT /config/queues/sales {}", &["If-None-Match: *"])?;
    ensure!(api.expect(304, &get, &[&if_none_match])?.header("etag") == read.header("etag"));

    let put = format!(r#"PUT {QUEUE} {{"ring_seconds": 30}}"#);
    api.expect(200, &put.replace(" {", "?dry_run=true {"), &[&if_match])?;
    let changed = api.expect(200, &put, &[&if_match.replace(": ", r#": "other", W/"#)])?;
    ensure!(api.expect(200, &get, &[&if_none_match])?.header("etag") == changed.header("etag"));
    for request in [&get, &put, &format!("PATCH {QUEUE} {{}}"), &format!("DELETE {QUEUE}")] {
        ensure!(api.expect(412, request, &[&if_match])?.json["code"] == "precondition_failed");
        api.expect(400, request, &["If-Match: "])?;
    }
    api.expect(409, &format!("PATCH {QUEUE}?base_version=1 {{}}"), &[])?;

    let yaml = api.expect(200, &format!("{get}?format=yaml"), &[])?;
    api.expect(200, &format!("DELETE {QUEUE}"), &[&condition("If-Match", &yaml)?])?;
    api.expect(404, &format!("DELETE {QUEUE}"), &["If-Match: *"])?;
    api.expect(404, &format!("PATCH {QUEUE} {{}}"), &[])?;
    api.expect(412, &put, &["If-Match: *"])?;
    api.expect(201, &put, &[]).map(drop)
}

/// A patch keeps what `GET` does not show, and reaches no other document or tenant.
fn patch_agent(api: &Client, acme: &Client) -> anyhow::Result<()> {
    let patch = |body: &str| format!("PATCH /config/agents/anna {body}");
    let lend = r#"{"agents": ["anna"], "add_queues": [{"queue": "sales"}], "minutes": 30}"#;
    api.expect(200, &format!("POST /assignments {lend}"), &[])?;
    let media_type = "Content-Type: application/merge-patch+json";
    api.expect(200, &patch(r#"{"title": "Anna \ud83d\ude00", "start": null}"#), &[media_type])?;
    let anna = api.expect(200, "GET /config/agents/anna", &[])?;
    let expected = json!({ "kind": "Agent", "name": "anna", "title": "Anna \u{1f600}", "team": "north", "start": "logged-out" });
    ensure!(anna.json == expected, "{anna:?}");
    Client::log_in(api.desk, "anna")?;
    let lent = api.expect(200, "GET /assignments?agents=anna", &[])?.json;
    ensure!(lent["agents"][0]["temporary_assignments"][0]["queue"] == "sales", "{lent}");

    api.expect(415, &patch("[]"), &["Content-Type: application/json-patch+json"])?;
    api.expect(400, &patch("[]"), &[])?;
    for invalid in [r#"{"team": "west"}"#, r#"{"name": "eve"}"#, r#"{"tenant": "acme"}"#] {
        api.expect(422, &patch(invalid), &[])?;
    }
    acme.expect(404, &patch(r#"{"title": "Eve"}"#), &[&condition("If-Match", &anna)?])?;
    acme.expect(404, "DELETE /config/agents/anna", &["If-Match: *"])?;
    acme.expect(412, "PUT /config/agents/anna {}", &["If-Match: *"])?;
    api.expect(304, "GET /config/agents/anna", &[&condition("If-None-Match", &anna)?]).map(drop)
}

/// Each writer adds a skill with `PATCH`, and increments a setting with `If-Match`.
fn write_concurrently(api: &Client) -> anyhow::Result<()> {
    let write = |writer: u64| {
        api.expect(201, &format!("PUT /config/skills/s{writer} {{}}"), &[])?;
        let skills = json!({ "skills": { format!("s{writer}"): 3 } });
        api.expect(200, &format!("PATCH /config/agents/anna {skills}"), &[])?;
        loop {
            let read = api.expect(200, &format!("GET {QUEUE}"), &[])?;
            let seconds = read.json["ring_seconds"].as_u64().context("ring_seconds is missing")?;
            let put = format!("PUT {QUEUE} {}", json!({ "ring_seconds": seconds + 1 }));
            let reply = api.send(&put, &[&condition("If-Match", &read)?])?;
            if reply.status != 412 {
                ensure!(reply.status == 200, "{reply:?}");
                return Ok(());
            }
        }
    };
    thread::scope(|scope| {
        let writers: Vec<_> = (0..WRITERS).map(|it| scope.spawn(move || write(it))).collect();
        writers.into_iter().try_for_each(|writer| writer.join().expect("no writer panics"))
    })?;

    let anna = api.expect(200, "GET /config/agents/anna", &[])?.json;
    ensure!((0..WRITERS).all(|writer| anna["skills"][format!("s{writer}")] == 3), "{anna}");
    let queue = api.expect(200, &format!("GET {QUEUE}"), &[])?.json;
    ensure!(queue["ring_seconds"] == 30 + WRITERS, "{queue}");
    Ok(())
}
