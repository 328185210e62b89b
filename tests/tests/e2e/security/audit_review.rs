//! Tests what an auditor finds in the audit log, and that nobody can change or flood it unnoticed.

use std::{process::Command, thread};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::webhook_receivers::ManualEndpoint,
};

use super::browser::{Browser, cordctl_with_input, ensure_refused};

const CONFIG: &str = "
--- { kind: Agent, name: root, role: admin, password: root-secret }
--- { kind: Agent, name: audrey, role: auditor, password: audrey-secret }
--- { kind: Agent, name: vera, role: viewer, password: vera-secret }
--- { kind: Agent, name: olga, role: operator, password: olga-secret }
--- { kind: Agent, name: tom }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: eve, tenant: acme, role: auditor, password: eve-secret }
";

/// Returns one line for each entry of the user's tenant.
fn audit_log(auditor: &mut Browser) -> anyhow::Result<String> {
    let list = auditor.call("AuditLog/ListAuditEntries", &json!({ "page_size": 1000 }))?;
    let entries = list["entries"].as_array().with_context(|| list.to_string())?;
    let line = |entry: &Value| {
        ["user", "subject", "outcome", "client_address"]
            .map(|it| entry[it].as_str().unwrap_or_default())
            .join("|")
            + "\n"
    };
    Ok(entries.iter().map(line).collect())
}

fn wait_for_entries(auditor: &mut Browser, texts: &[&str]) -> anyhow::Result<String> {
    let mut log = String::new();
    let found = wait_for("the audit log has the entries", || {
        log = audit_log(auditor).ok()?;
        texts.iter().all(|text| log.contains(text)).then_some(())
    });
    found.with_context(|| log.clone()).map(|()| log)
}

#[test]
fn auditor_sees_logins_exports_roles_and_rights_of_their_own_tenant() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    let desk = cluster.desk()?;
    let siem = ManualEndpoint::open()?;
    cordctl_with_input(&cluster, &["secret", "set", "siem"], &format!("whsec_{}", "A".repeat(32)))?;
    cluster.apply(&format!(
        "{{ kind: Webhook, name: siem, url: '{}', secret: siem, events: [audit.recorded] }}",
        siem.url
    ))?;
    let mut eve = Browser::logged_in(desk, "eve@acme", "eve-secret")?;

    let mut root = Browser::logged_in(desk, "root", "root-secret")?;
    for name in ["root", "typed-password-by-mistake"] {
        Browser::new(desk).log_in(name, "wrong")?;
    }
    let vera = Browser::logged_in(desk, "vera", "vera-secret")?;
    let (head, _) = http_client::send(
        desk,
        "GET /api/v1/contacts?format=csv",
        &format!("Cookie: {}", vera.cookie),
        "",
    )?;
    ensure!(head.contains(" 200 "), "{head}");
    let refused = root.call("History/SearchContacts", &json!({ "page_token": "damaged" }))?;
    ensure!(refused["code"] == "InvalidArgument", "{refused}");
    root.call("History/SearchContacts", &json!({}))?;
    root.apply("{ kind: Agent, name: tom, role: admin }")?;
    root.apply("{ kind: Centre, name: main, login_policy: { allow_sip_passwords: true } }")?;
    cluster.cordctl(&["stats", "queue", "-o", "csv"])?;

    let mut audrey = Browser::logged_in(desk, "audrey", "audrey-secret")?;
    let expected = [
        "root|agent root: log in with the SIP password|done|127.0.0.1",
        "root|agent root: log in|refused: wrong password|127.0.0.1",
        "somebody|log in|refused: no such user",
        "vera|export contacts|done",
        "root|search contacts|failed: InvalidArgument",
        "root|search contacts|done",
        "dev|export stats|done",
        "root|login policy: changed from none to (TOTP not required, SIP passwords allowed)",
        "root|agent tom: role changed from agent to admin|done",
    ];
    let log = wait_for_entries(&mut audrey, &expected)?;
    ensure!(!log.contains("typed-password") && !log.contains("agent eve"), "{log}");
    let log = wait_for_entries(&mut eve, &["eve|agent eve: log in"])?;
    ensure!(!log.contains("root") && !log.contains("vera"), "{log}");

    let rights = wait_for("the last activity is stored", || {
        let entries = audrey.call("Users/ListAccess", &json!({})).ok()?["entries"].take();
        let is_active = |name: &str| {
            entries
                .as_array()
                .into_iter()
                .flatten()
                .any(|it| it["name"] == name && it["last_active_at_ms"].to_string().len() > 12)
        };
        (is_active("vera") && !is_active("tom")).then(|| entries.to_string())
    })?;
    ensure!(rights.contains("viewer") && !rights.contains("\"eve\""), "{rights}");

    let mut olga = Browser::logged_in(desk, "olga", "olga-secret")?;
    let deliveries =
        olga.call("Webhooks/ListWebhookDeliveries", &json!({ "name": "siem" }))?.to_string();
    ensure!(
        deliveries.contains("audit.recorded") && !deliveries.contains("log in"),
        "{deliveries}"
    );
    ensure!(
        olga.call("Webhooks/SetWebhookSigningKey", &json!({ "name": "siem" }))?["code"]
            == "PermissionDenied"
    );

    let (errors, _) = olga.apply("{ kind: Webhook, name: own, url: 'https://own.example.com', secret: siem, events: [call.ended] }")?;
    ensure!(errors.contains("is meant for audit-log"), "{errors}");

    for _ in 0..100 {
        let event = siem.next_request()?.respond(204).1.to_string();
        ensure!(event.contains("audit.recorded") && !event.contains("agent eve"), "{event}");
        if event.contains("role changed from agent to admin") {
            return Ok(());
        }
    }
    anyhow::bail!("the webhook did not get the change of role")
}

#[test]
fn reads_of_personal_data_and_of_the_whole_configuration_are_recorded() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    let desk = cluster.desk()?;
    let root = Browser::logged_in(desk, "root", "root-secret")?;
    let cookie = format!("Cookie: {}", root.cookie);
    let history = "conversations/00000000000000aa/customer-contacts";
    for path in ["voicemails", "blocked-senders", history, "config?format=yaml"] {
        http_client::send(desk, &format!("GET /api/v1/{path}"), &cookie, "")?;
    }

    let expected = [
        "root|search voicemails|done",
        "root|search blocked senders|done",
        "root|search customer histories|",
        "root|export documents|done",
    ];
    let mut audrey = Browser::logged_in(desk, "audrey", "audrey-secret")?;
    wait_for_entries(&mut audrey, &expected).map(drop)
}

#[test]
fn verification_finds_changes_in_the_database() -> anyhow::Result<()> {
    let cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    for number in 0..5 {
        cluster.apply(&format!("{{ kind: Queue, name: q{number} }}"))?;
    }
    let verify = ["audit", "--verify"];
    cluster.query_until(&verify, |it| it["database"]["records"] == it["records"])?;
    let run_sql = |sql: &str| {
        let mut command = Command::new("sqlite3");
        let output = command
            .args(["-cmd", ".timeout 10000"])
            .arg(cluster.dir().join("history.db"))
            .arg(sql)
            .output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    };

    run_sql("UPDATE stored_audit_log SET who = 'somebody else' WHERE number = 4")?;
    ensure_refused(cluster.query(&verify), "the hash is wrong for entry 4")?;
    run_sql("DELETE FROM stored_audit_log WHERE number IN (4, 5)")?;
    ensure_refused(cluster.query(&verify), "entries are missing before entry 6")?;
    cluster.query(&["audit", "--verify", "--after", "5"])?;

    run_sql("DELETE FROM stored_audit_log WHERE number < 6")?;
    let warning = String::from_utf8(cluster.cordctl(&verify)?.stderr)?;
    ensure!(warning.contains("begins at entry 6"), "{warning}");
    Ok(())
}

#[test]
fn a_flood_of_failed_logins_writes_few_records() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    let desk = cluster.desk()?;
    let mut audrey = Browser::logged_in(desk, "audrey", "audrey-secret")?;
    thread::scope(|scope| {
        for thread in 0..4 {
            scope.spawn(move || {
                (0..45).try_for_each(|attempt| {
                    Browser::new(desk)
                        .log_in(&format!("guess-{thread}-{attempt}"), "wrong")
                        .map(drop)
                })
            });
        }
    });

    let own = "{ kind: Centre, name: acme, tenant: acme, audit_retention_days: 30 }";
    ensure_refused(cluster.apply(own), "one retention period")?;
    cluster.apply("{ kind: Agent, name: tom, role: viewer }")?;
    let log = wait_for_entries(&mut audrey, &["role changed from agent to viewer"])?;
    let failures = log.matches("refused: ").count();
    ensure!((1..=102).contains(&failures), "{failures} records:\n{log}");
    Ok(())
}

#[test]
fn review_has_the_activity_of_tokens_and_links() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    let desk = cluster.desk()?;
    let mut root = Browser::logged_in(desk, "root", "root-secret")?;
    let token = root.call("Tokens/CreateToken", &json!({ "name": "crm", "role": "viewer" }))?;
    let links = root.call("Desk/SetScreen", &json!({ "name": "lobby" }))?;
    for (name, secret) in [("crm", &token["token"]), ("lobby", &links["screens"][0]["token"])] {
        let cookie = format!("cordboard={}", secret.as_str().context("there is no token")?);
        let mut client = Browser { desk, cookie };
        wait_for(&format!("{name} has a last activity"), || {
            client.has_session().ok()?;
            let list = root.call("Users/ListAccess", &json!({})).ok()?;
            let entry = list["entries"].as_array()?.iter().find(|it| it["name"] == name)?;
            (entry["last_active_at_ms"].to_string().len() > 12).then_some(())
        })?;
    }
    Ok(())
}
