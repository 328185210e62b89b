//! Tests that an alert reaches a webhook and an e-mail address once per event, without an open
//! browser tab and across a leader failover.

use std::{fs, sync::Arc};

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::{third_party_servers::SmtpTestServer, webhook_receivers::DocumentedReceiver},
};

const KEY: &str = "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu";
/// `PAGER` and `CRM` stand for the URLs of two receivers.
const CONFIG: &str = "\
--- { kind: Centre, name: main, alert_resolve_seconds: 1, alert_mail_interval_seconds: 1 }
--- { kind: Queue, name: billing, title: Invoices, alerts: { waiting_calls: { warning: 1, critical: 2 }, longest_wait_seconds: {}, mail_to: kim@example.com } }
--- { kind: Number, name: '5000', route: { queue: billing } }
--- { kind: Webhook, name: pager, url: 'PAGER', secret: signing, events: [alert.raised, alert.escalated, alert.resolved] }
--- { kind: Webhook, name: crm, url: 'CRM', secret: signing, events: [call.ended] }
";

/// Returns the events that a receiver got. Delivery is at least once, so an ID counts once.
fn distinct_events(receiver: &DocumentedReceiver) -> Vec<Value> {
    let mut events = receiver.events();
    events.dedup_by(|later, earlier| later.0 == earlier.0);
    events.into_iter().map(|(_, event)| event).collect()
}

#[test]
fn alert_is_announced_once_across_a_leader_failover() -> anyhow::Result<()> {
    let (folder, ports) = (tempfile::tempdir()?, Arc::new(ReservedPortRange::reserve()?));
    let pager = DocumentedReceiver::start(folder.path(), KEY, ports.next_port()?)?;
    let crm = DocumentedReceiver::start(folder.path(), KEY, ports.next_port()?)?;
    let (smtp, caller) = (SmtpTestServer::start()?, TestCaller::open(&ports)?);
    let config = CONFIG.replace("PAGER", &pager.url).replace("CRM", &crm.url);
    let options = DevClusterOptions {
        node_flags: smtp.node_flags(),
        ..DevClusterOptions::with_config(&config)
    };
    let mut cluster = DevCluster::start_on(ports, options)?;
    let key = folder.path().join("signing");
    fs::write(&key, KEY)?;
    cluster.query(&["secret", "set", "signing", "--from-file", &key.to_string_lossy()])?;
    let wait_for_events = |count: usize| {
        wait_for(&format!("{count} events reach the webhook and the mailbox"), || {
            (distinct_events(&pager).len() >= count && smtp.received().len() >= count).then_some(())
        })
    };

    let (first, _) = caller.call(cluster.sip(1), "5000")?;
    wait_for_events(1)?;
    let raised = cluster.query(&["alert", "list"])?;
    ensure!(raised[0]["title"] == "Invoices" && raised[0]["severity"] == "warning", "{raised}");

    let leader = cluster.leader(1)?;
    cluster.kill(&leader)?;
    cluster.query_until(&["alert", "list"], |alerts| *alerts == raised)?;
    let (second, _) = caller.call(cluster.sip(1), "5000")?;
    wait_for_events(2)?;
    caller.phone.hang_up(&first);
    caller.phone.hang_up(&second);
    wait_for_events(3)?;
    ensure!(cluster.query(&["alert", "list"])? == json!([]));

    let events = distinct_events(&pager);
    let types: Vec<_> = events.iter().filter_map(|event| event["type"].as_str()).collect();
    ensure!(types == ["alert.raised", "alert.escalated", "alert.resolved"], "{events:?}");
    let expected = json!({
        "tenant": "main", "call_id": null, "queue": "billing", "agent": null,
        "metric": "waiting-calls", "severity": "critical", "value": 2, "threshold": 2,
        "raised_at": events[0]["data"]["raised_at"],
        "emergency_number": null, "location": null, "callback_number": null, "categories": null,
    });
    ensure!(events[1]["data"] == expected, "{events:?}");

    let emails = smtp.received();
    let subjects: Vec<_> = emails.iter().filter_map(|email| email["subject"].as_str()).collect();
    let expected = [
        "Warning: Invoices, waiting calls 1 (threshold 1)",
        "Critical: Invoices, waiting calls 2 (threshold 2)",
        "Resolved: Invoices, waiting calls",
    ];
    ensure!(subjects == expected, "{subjects:?}");

    // A webhook receives only the events that it lists.
    wait_for("the CRM learns of both calls", || (distinct_events(&crm).len() >= 2).then_some(()))?;
    ensure!(distinct_events(&crm).iter().all(|event| event["type"] == "call.ended"));
    Ok(())
}
