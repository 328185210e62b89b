//! Tests DTMF input that an IVR flow marks as secret, such as a card number. The digits must be
//! available to the flow's HTTP requests but never be written to disk.

use std::{fs, path::Path, sync::Arc};

use anyhow::{Context as _, ensure};
use memchr::memmem;
use tests::{
    condition_polling::wait_for_command,
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::mock_crm::MockCrm,
};

const ACCOUNT: &str = "1212112";
/// The secret card number that the caller enters. It shares no digit with the non-secret number
/// `ACCOUNT`, so the test can detect even one of its digits in the Raft log.
const CARD: &str = "4875963059874";

fn config_yaml(crm: &MockCrm) -> String {
    format!(
        "kind: Centre\nname: main\negress_allow: [127.0.0.1]\n---\nkind: Queue\nname: visa\n---\nkind: Queue\nname: other\n---\n\
         kind: Number\nname: '5002'\nroute: {{ flow: pay }}\n---\nkind: Flow\nname: pay\nsteps:\n\
         - {{ ask: press-a-key, keep: card, digits: 1-16, secret: true, wait: 60s }}\n\
         - {{ ask: one-moment, keep: account, digits: 7, wait: 60s }}\n\
         - {{ look-up: 'http://{}/{{account}}/{{card}}', within: 5s, keep: {{ tier: tier }} }}\n\
         - {{ when: {{ kept: {{ card: '4*' }} }}, queue: visa }}\n- queue: other\n",
        crm.address
    )
}

/// Returns the concatenated contents of all files under a directory.
fn contents(folder: &Path) -> anyhow::Result<Vec<u8>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        match entry.file_type()? {
            kind if kind.is_dir() => all.extend(contents(&entry.path())?),
            kind if kind.is_file() => all.extend(fs::read(entry.path()).unwrap_or_default()),
            _ => {}
        }
    }
    Ok(all)
}

fn contains(bytes: &[u8], wanted: &[u8]) -> bool {
    memmem::find(bytes, wanted).is_some()
}

#[test]
fn card_number_is_never_stored_and_reentered_after_failover() -> anyhow::Result<()> {
    let (crm, ports) = (MockCrm::start()?, Arc::new(ReservedPortRange::reserve()?));
    let caller = TestCaller::open(&ports)?;
    let mut cluster =
        DevCluster::start_on(ports, DevClusterOptions::with_config(&config_yaml(&crm)))?;
    let (call, _) = caller.call(cluster.sip(1), "5002")?;
    let id =
        cluster.query_until(&["call", "list"], |calls| calls[0]["call"].is_string())?[0]["call"]
            .clone();
    let show = ["call", "show", id.as_str().context("the call has no ID")?];
    let shows =
        |text: &'static str| move |call: &serde_json::Value| call.to_string().contains(text);
    caller.send_dtmf(&call, &format!("{CARD}#"))?;
    cluster.query_until(&show, shows("one-moment"))?;

    let leader = cluster.leader(1)?;
    cluster.kill(&leader)?;
    cluster.query_until(&show, shows("one-moment"))?;
    caller.send_dtmf(&call, ACCOUNT)?;
    cluster.query_until(&show, shows("press-a-key"))?;
    ensure!(
        crm.requests().is_empty(),
        "the HTTP lookup must wait until the card number is entered again: {:?}",
        crm.requests()
    );
    caller.send_dtmf(&call, &format!("{CARD}#"))?;
    wait_for_command("the card number routes the caller to the visa queue", || {
        cluster.queued_callers("visa").ok().filter(|queued| queued.len() == 1)
    })?;
    ensure!(
        crm.requests()
            .iter()
            .all(|request| request.starts_with(&format!("GET /{ACCOUNT}/{CARD} ")))
    );
    ensure!(!crm.requests().is_empty());

    cluster.query(&["backup", "save", &cluster.dir().join("all.backup").to_string_lossy()])?;
    let disks = contents(cluster.dir())?;
    ensure!(contains(&disks, ACCOUNT.as_bytes()) && !contains(&disks, CARD.as_bytes()));
    // Returns whether this DTMF digit appears on disk. The Raft log can store a digit in either a
    // `PressDigits` or a `RevealedDigit` protobuf message, so search for both encodings.
    let is_logged = |digit: u8| {
        let is_revealed = |at: usize| disks.get(at + 6..at + 9) == Some(&[0x12, 1, digit]);
        contains(&disks, &[0x10, 1, 0x1a, 1, digit])
            || memmem::find_iter(&disks, &[0x0a, 4, 0xf4]).any(is_revealed)
    };
    ensure!(
        ACCOUNT.bytes().all(is_logged),
        "the search must find the non-secret digits in the Raft log"
    );
    ensure!(!CARD.bytes().any(is_logged), "a digit of the card number is in the Raft log");
    Ok(())
}
