//! Checks that a CRM's token controls calls, but reaches no recording, transcript or voicemail.

use anyhow::ensure;
use tests::{condition_polling::wait_for, http_client};

use super::{Centre, text};

pub(super) fn check(centre: &Centre, recording: &str) -> anyhow::Result<()> {
    let api = &centre.api;
    api.log_in("root", "root-secret")?;
    let create = |name: &str, scopes: &str| {
        format!(r#"POST /tokens {{"name": "{name}", "role": "admin", "scopes": [{scopes}]}}"#)
    };
    api.expect(400, &create("typo", r#""call""#))?;
    api.expect(409, &format!("POST /recordings/{recording}/links"))?;
    let scopes = r#""users", "calls", "webhooks", "config:read""#;
    let created = api.check(&create("scoped", scopes), "/scopes/0", "calls")?;
    let token = text(&created["token"])?;

    api.use_token(token);
    api.expect(200, "GET /calls")?;
    api.expect(200, r#"PUT /config/agents/newcomer?dry_run=true {"title": "Newcomer"}"#)?;
    let hook = r#"{"url": "http://127.0.0.1:1/", "events": ["voicemail.created"]}"#;
    for (request, missing) in [
        (format!("GET /recordings/{recording}/audio"), "the scope recordings:read"),
        (format!("POST /recordings/{recording}/links"), "the scope recordings:read"),
        (format!("GET /recordings/{recording}/transcript"), "the scope transcripts"),
        ("GET /voicemails/1/audio".to_owned(), "the scope voicemail:read"),
        ("GET /contacts".to_owned(), "the scope history:read"),
        ("PUT /config/queues/new?dry_run=true {}".to_owned(), "the scope config"),
        (format!("PUT /config/webhooks/new?dry_run=true {hook}"), "the scope voicemail:read"),
        (r#"PATCH /config/agents/anna {"mail_to": "a@example.com"}"#.to_owned(), "voicemail:read"),
        (r#"PATCH /config/agents/anna {"password": "long-enough"}"#.to_owned(), "voicemail"),
        (r#"PATCH /config/agents/root {"password": "long-enough"}"#.to_owned(), "without scopes"),
        (create("wider", ""), "returns a credential"),
    ] {
        let refusal = api.expect(403, &request)?;
        ensure!(text(&refusal["message"])?.contains(missing), "{request}: {refusal}");
    }

    // The live stream and gRPC as JSON follow the same scopes.
    let post = |token: &str, method: &str, body: &str| {
        let (path, cookie) = (format!("/api/{method}"), format!("cordboard={token}"));
        http_client::post(api.desk, &path, &cookie, body)
    };
    let has_voicemail = |token: &str| {
        let (head, updates) = post(token, "Desk/WatchDesk", "{}")?;
        ensure!(head.contains(" 200 "), "{head}");
        anyhow::Ok(updates.contains(r#""messages":[{"#))
    };
    ensure!(has_voicemail(&centre.token)? && !has_voicemail(token)?);
    let (_, list) = post(&centre.token, "Messages/ListMessages", "{}")?;
    let list: serde_json::Value = serde_json::from_str(&list)?;
    let fetch = format!(r#"{{"sound": "{}"}}"#, text(&list["messages"][0]["sounds"][0])?);
    let change = r#"{"name": "anna", "command": {"change_message": {"message": 1}}}"#;
    for (method, body) in [
        ("Sounds/Fetch", fetch.as_str()),
        ("Admin/ChangeAgent", change),
        ("Admin/StreamRecords", "{}"),
    ] {
        let (head, refusal) = post(token, method, body)?;
        ensure!(head.contains(" 403 ") && refusal.contains("scope"), "{method}: {head} {refusal}");
    }

    api.use_token(&centre.token);
    api.expect(200, "DELETE /tokens/scoped")?;
    change_voicemail_of_another_queue(centre)
}

/// `ChangeAgent` can carry a voicemail command, which needs the same access as `Messages/Change`.
fn change_voicemail_of_another_queue(Centre { api, .. }: &Centre) -> anyhow::Result<()> {
    let nora = "--- { kind: Agent, name: nora, password: nora-secret, queues: [sales] }";
    api.expect(200, &format!("POST /config {nora}"))?;
    let cookie = wait_for("the new agent logs in", || {
        let login = r#"{"name": "nora", "password": "nora-secret"}"#;
        let (head, _) = http_client::post(api.desk, "/api/Desk/LogIn", "", login).ok()?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        cookie.map(str::to_owned)
    })?;

    let change = r#"{"name": "nora", "command": {"change_message": {"message": 1, "state": 1}}}"#;
    let (head, refusal) = http_client::post(api.desk, "/api/Admin/ChangeAgent", &cookie, change)?;
    ensure!(head.contains(" 403 ") && refusal.contains("that voicemail"), "{head} {refusal}");
    api.check("GET /voicemails/1", "/state", "taken")?;
    api.expect(200, "DELETE /config/agents/nora").map(drop)
}
