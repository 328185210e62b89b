//! Checks recordings against a gateway with a wrong clock, one-way audio, key presses, and S3 buckets
//! with versioning and Object Lock.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::recording_comparison::{Channel, exchange_tones},
    condition_polling::{DEFAULT_TIMEOUT, unix_ms, wait_for},
    fixtures::call_fixture::CallFixture,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output, dev_cluster::DevClusterOptions, fake_clock::FakeClock,
    },
    servers::s3_server::{BUCKET, S3Server},
};

use crate::recording::recording_audio::{LONGER_THAN_A_CHUNK, RECORD_ALL, SHORT, download};

const VERSIONING: &str =
    "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
const LOCK_FOR_A_DAY: &str = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>\
    <Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>\
    </ObjectLockConfiguration>";

#[test]
fn gateway_with_a_wrong_clock_loses_no_audio_and_marks_missing_rtp() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut it = CallFixture::start_with_gateways(ports, 1, RECORD_ALL)?;
    let dir = it.cluster.dir().to_owned();
    let clock = FakeClock::new(dir.join("clock"))?;
    // With a clock that is ahead, the kernel's timestamps on SIP messages would look like overload.
    clock.set_offset(-3)?;
    let flags = [
        format!("--recording-store={}", dir.join("recordings").display()),
        format!("--recording-spool={}", dir.join("g7-spool").display()),
    ];
    let gateway = it.cluster.start_gateway_with_environment("g7", &flags, &clock.environment())?;
    let call = it.customer.phone.call(gateway.sip, "5000", "1234");
    let anna_call = it.anna.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&call, &it.anna, &anna_call)?;
    let id = it.call_id()?;

    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    let mut sent = exchange_tones(parties, [300, 1_300], SHORT)?.to_vec();
    it.call_command(&["record", &id, "pause"])?;
    it.call_command(&["record", &id, "resume"])?;

    // The customer's RTP stops, while the agent presses a key and her audio continues.
    it.customer.rtp.stop_playing();
    let stopped_ms = unix_ms();
    wait_for("the pause is over", || (unix_ms() > stopped_ms + 1_000).then_some(()))?;
    let pressed_ms = unix_ms();
    it.anna.rtp.send_dtmf(5);
    wait_for("the key is released", || it.anna.rtp.is_dtmf_sent().then_some(()))?;
    wait_for("the RTP counts as missing", || (unix_ms() > stopped_ms + 3_000).then_some(()))?;
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    sent.extend(exchange_tones(parties, [600, 1_600], SHORT)?);
    it.hang_up(&call, &it.anna, &anna_call)?;

    let recording = download(&it.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    let details = &recording.details;
    sent.iter().try_for_each(|tone| recording.check(tone))?;
    ensure!(recording.gaps.is_empty(), "{details}");
    let is_marked = |span: &std::ops::Range<u64>| span.contains(&(stopped_ms + 2_000));
    ensure!(recording.spans("no-audio", None).iter().any(is_marked), "{details}");
    let before_key = |ms: u64| pressed_ms - ms..pressed_ms - ms + 1;
    ensure!(recording.has_frequency(Channel::Agent, 1_300, before_key(400)), "{details}");
    ensure!(!recording.has_frequency(Channel::Agent, 1_300, before_key(10)), "{details}");
    Ok(())
}

#[test]
#[ignore = "installs SeaweedFS; `make nightly` runs it"]
fn erasure_leaves_no_version_in_a_versioned_bucket() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let s3 = S3Server::start(&ports)?;
    s3.put(&format!("{BUCKET}?versioning="), &[], VERSIONING)?;
    let it = record_call(ports, &s3, vec![format!("--recording-store=s3://{BUCKET}/cordboard")])?;
    let count = |element: &str, part: &str| {
        let xml = s3.list_versions(BUCKET).ok()?;
        let entries = xml.split(element).skip(1).filter_map(|rest| rest.split_once("</Key>"));
        Some(entries.filter(|(key, _)| key.contains(part)).count())
    };
    wait_for("one file is left", || (count("<Version>", ".ogg.enc")? == 1).then_some(()))?;

    it.cluster.query(&["forget", "1234", "--yes"])?;
    wait_for("no version is left", || {
        let counts = ["/chunks/", ".ogg.enc", ".manifest"].map(|part| count("<Version>", part));
        (counts == [Some(0); 3]).then_some(())
    })
    .with_context(|| it.cluster.logs())?;

    // The markers take the deletion to a replica, which has no chunks.
    ensure!(count("<DeleteMarker>", ".ogg.enc") > Some(0));
    ensure!(count("<DeleteMarker>", "/chunks/") == Some(0));
    Ok(())
}

#[test]
#[ignore = "installs SeaweedFS; `make nightly` runs it"]
fn bucket_with_object_lock_keeps_files_but_no_chunks() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let s3 = S3Server::start(&ports)?;
    s3.put("locked", &["x-amz-bucket-object-lock-enabled: true"], "")?;
    s3.put("locked?object-lock=", &[], LOCK_FOR_A_DAY)?;
    let flags = vec![
        "--recording-store=s3://locked/cordboard".to_owned(),
        format!("--recording-chunk-store=s3://{BUCKET}/cordboard"),
    ];
    let it = record_call(ports, &s3, flags)?;
    // The store's marker stays in `chunks/markers`.
    wait_for("the tenant's chunks are deleted", || {
        s3.list_versions(BUCKET).ok().filter(|xml| !xml.contains("/chunks/1/"))
    })
    .with_context(|| format!("{:?}", s3.list_versions(BUCKET)))?;

    let erasure = it.cluster.cordctl(&["forget", "1234", "--yes"])?;
    let output = combined_output(&erasure);
    ensure!(!erasure.status.success() && output.contains("S3 Object Lock until"), "{output}");
    ensure!(it.cluster.query(&["recording", "list"])? == json!([]));
    let is_reported =
        |it: &Value| it[0]["locked_recordings"] == 1 && it[0]["failing_manifests"] == 0;
    it.cluster.query_until(&["recording", "status"], is_reported)?;
    let versions = s3.list_versions("locked")?;
    ensure!(versions.contains(".ogg.enc</Key>") && !versions.contains("/chunks/"), "{versions}");
    Ok(())
}

/// Starts a cluster that records to a bucket, makes a call and checks its recording.
fn record_call(
    ports: Arc<ReservedPortRange>,
    s3: &S3Server,
    dev_flags: Vec<String>,
) -> anyhow::Result<CallFixture> {
    let options = DevClusterOptions {
        environment: s3.environment(),
        dev_flags,
        ..DevClusterOptions::with_config(RECORD_ALL)
    };
    let mut it = CallFixture::start_with_options(ports, options)?;
    let (call, anna_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    let began_ms = unix_ms();
    exchange_tones(parties, [300, 1_300], LONGER_THAN_A_CHUNK)?;
    it.hang_up(&call, &it.anna, &anna_call)?;

    let has_no_gap = |row: &Value| row["gaps"] == json!([]);
    let recording = download(&it.cluster, &id, 2 * DEFAULT_TIMEOUT, has_no_gap)?;
    ensure!(
        recording.has_frequency(Channel::Customer, 300, began_ms..unix_ms()),
        "{}",
        recording.details
    );
    Ok(it)
}
