//! Tests that inbound SMS survive a history database that is stopped, hung or slow.

use tests::{
    condition_polling::unix_ms, fixtures::conversation_fixture::texts,
    servers::faulty_link::LinkState,
};

use super::{
    inboxes::conversation_of,
    installation::{Installation, time_ms, wait_for_recovery},
    *,
};

const ERASED: &str = "+4915112340021";
const WITHOUT_INBOX: &str = "+12025550121";

#[test]
fn callbacks_wait_for_a_stopped_database() -> anyhow::Result<()> {
    let mut it = Installation::start(one_node())?;
    let outbound = it.centre.send_through("web", ADA)?;
    it.centre.wait(&outbound, "/state", "sent")?;

    it.database.stop();
    let stopped_ms = unix_ms();
    it.write(3)?;
    it.deliver(ADA, "Message 1")?;
    it.centre.callback(CALLBACK_KEY, "Sid=SM1&Status=delivered", 200)?;
    it.centre.twilio_reply(&json!({ "From": WITHOUT_INBOX, "Body": "Thanks" }))?;
    let long = format!("Wrong number {}", "x".repeat(400));
    it.centre.callback(CALLBACK_KEY, &format!("Sid=L&From=%2B4915112340011&Body={long}"), 200)?;
    for text in ["STOP", "Hello", "START"] {
        it.deliver(BOB, text)?;
    }
    it.deliver(ERASED, "Hello")?;
    it.deliver(ERASED, "STOP")?;
    let outage = stopped_ms..=unix_ms();

    it.wait_until_spool_has(12)?;
    let gauge = "cordboard_node_sms_spooled";
    tests::condition_polling::wait_for("the metric counts the spool", || {
        (it.centre.cluster.metric("n1", gauge).ok()? as u64 == 12).then_some(())
    })?;

    it.centre.cluster.cordctl(&["forget", ERASED, "--yes"])?;
    let status = String::from_utf8(it.centre.cluster.cordctl(&["status"])?.stdout)?;
    ensure!(status.contains("10 waiting for the history database"), "{status}");
    for file in fs::read_dir(it.centre.cluster.dir().join("recordings/messages/main/sms-spool"))? {
        ensure!(!String::from_utf8_lossy(&fs::read(file?.path())?).contains("49151"));
    }

    it.database.start();
    it.write(3)?;
    let shown = it.wait_for_written()?;
    for time in [&shown["started_at"], &shown["messages"][2]["sent_at"]] {
        ensure!(outage.contains(&time_ms(time)?), "{shown}");
    }
    it.wait_until_spool_has(0)?;
    it.centre.wait(&outbound, "/state", "delivered")?;
    it.centre.carrier.wait_for_event("sms.received", "number", WITHOUT_INBOX)?;

    let bob = it.api.conversation(&conversation_of(&it.api, BOB).context("no conversation")?)?;
    ensure!(texts(&bob) == [&long, "STOP", "Hello", "START"], "{bob}");
    ensure!(!it.centre.is_listed(BOB)? && it.centre.is_listed(ERASED)?);
    ensure!(conversation_of(&it.api, ERASED).is_none());
    ensure!(it.centre.cluster.query(&["sms", "list", "--number", ERASED])? == json!([]));
    Ok(())
}

#[test]
#[ignore = "waits for timeouts and leases; run by `make nightly`"]
fn callbacks_survive_a_hung_database_kills_and_a_restore() -> anyhow::Result<()> {
    let mut it = Installation::start(DevClusterOptions { nodes: 3, ..one_node() })?;
    let backup = it.database.back_up("backup");
    it.write(1)?;
    it.wait_for_written()?;
    it.wait_until_spool_has(0)?;

    it.database_link.set(LinkState::Hung);
    it.write(20)?;
    it.deliver(BOB, "STOP")?;
    for process in ["w1".to_owned(), it.centre.cluster.leader(0)?] {
        it.centre.cluster.kill(&process)?;
        it.centre.cluster.restart(&process)?;
        it.write(60)?;
    }

    // The delay lets the test kill the worker between its first batch and its last.
    it.database_link.set(LinkState::Slow(Duration::from_millis(50)));
    wait_for_recovery("the delivery has begun", || {
        let count = it.database.psql("postgres", "SELECT COUNT(*) FROM sms_messages").ok()?;
        (count.trim().parse::<u32>().ok()? > 10).then_some(())
    })?;
    it.centre.cluster.kill("w1")?;
    it.database_link.set(LinkState::Working);
    it.centre.cluster.restart("w1")?;
    it.write(5)?;
    it.wait_for_written()?;
    let count = it.database.psql("postgres", "SELECT COUNT(*) FROM sms_messages");
    ensure!(count.as_deref().map(str::trim) == Ok("147"), "{count:?}");

    it.database_link.set(LinkState::Hung);
    it.write(2)?;
    it.database.restore(&backup);
    it.database_link.set(LinkState::Working);
    it.wait_for_written()?;
    ensure!(it.centre.is_listed(BOB)?);
    it.wait_until_spool_has(0)
}

#[test]
#[ignore = "waits for a slow database; run by `make nightly`"]
fn slow_database_refuses_no_message() -> anyhow::Result<()> {
    let mut it = Installation::start(one_node())?;
    wait_for("the session has its inbox", || {
        it.centre.carrier.reply(BOB, &["START"]).ok()?;
        conversation_of(&it.api, BOB)
    })?;

    it.database_link.set(LinkState::Slow(Duration::from_millis(100)));
    let began = std::time::Instant::now();
    it.centre.carrier.reply(BOB, &["Hello"])?;
    eprintln!("the SMSC has waited for {:?}", began.elapsed());
    it.write(10)?;
    it.wait_for_written().map(drop)
}
