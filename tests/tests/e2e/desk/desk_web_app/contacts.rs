//! Tests the Contacts and Quality pages. The tenant `main` is the demo with its generated history,
//! and `acme` has one real, recorded call. The browser steps are in `tests/browser/contacts.mjs`.

use std::{path::Path, sync::Arc};

use anyhow::{Context as _, ensure};
use calamine::Reader as _;
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::wait_for,
    fixtures::call_fixture::CallParticipant,
    phones::{sip_test_phone::CallAnswerPolicy, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::{UNSAFE_TITLE, run_browser_script};

/// `PORT` stands for the port of Nora's phone.
const CONFIG: &str = "\
--- { kind: Tenant, name: acme }
--- { kind: Centre, name: main, tenant: acme, country: DE, zone: Europe/Berlin, dispositions: [solved, complaint] }
--- { kind: Queue, name: sales, tenant: acme, title: 'TITLE', recording: always, wrap_up_seconds: 300 }
--- { kind: Number, name: '6000', tenant: acme, route: { queue: sales } }
--- { kind: Team, name: east, tenant: acme, queues: [sales] }
--- { kind: Team, name: west, tenant: acme }
--- { kind: Agent, name: nora, tenant: acme, title: Nora Berg, password: a-secret, team: east, start: ready, contact: 'sip:nora@127.0.0.1:PORT' }
--- { kind: Agent, name: maria, tenant: acme, password: a-secret, role: supervisor, leads: [east] }
--- { kind: Agent, name: omar, tenant: acme, password: a-secret, role: supervisor, leads: [west] }
--- { kind: Agent, name: ada, tenant: acme, password: a-secret, role: admin }
--- { kind: Agent, name: aldo, tenant: acme, password: a-secret, role: auditor }
--- { kind: Agent, name: otto, tenant: acme, password: a-secret, role: operator }
--- { kind: Agent, name: vera, tenant: acme, password: a-secret, role: viewer }
--- { kind: EvaluationForm, name: basics, tenant: acme, pass_percent: 70, sections: [{ name: all, questions: [{ name: polite, weight: 3 }, { name: quick }] }] }
";

#[test]
fn recorded_call_is_found_played_and_evaluated() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let nora = CallParticipant::new(&ports, 700, CallAnswerPolicy::Answer)?;
    let options = DevClusterOptions { demo: true, ..DevClusterOptions::one_node("") };
    let mut cluster = DevCluster::start_on(ports, options)?;
    cluster
        .apply(&CONFIG.replace("PORT", &nora.port().to_string()).replace("TITLE", UNSAFE_TITLE))?;
    record_call(&cluster, &caller)?;

    let downloads = cluster.dir().to_owned();
    run_browser_script(&mut cluster, "contacts", &downloads.to_string_lossy(), |_, _| Ok(()))?;
    let list = ["--tenant", "main", "contact", "list", "--disposition", "Solved", "--all"];
    check_exports(&downloads, cluster.query(&list)?.as_array().map_or(0, Vec::len))
}

/// Records a call in which only the customer makes a sound, with a pause in the middle.
fn record_call(cluster: &DevCluster, caller: &TestCaller) -> anyhow::Result<()> {
    let acme = |arguments: &[&str]| cluster.query(&[&["--tenant", "acme"], arguments].concat());
    cluster
        .query_until(&["--tenant", "acme", "agent", "show", "nora"], |it| it["state"] == "ready")?;
    let (call, media) = caller.call(cluster.sip(1), "6000")?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(440, 8_000.0, G711Law::Mu));
    let calls = cluster.query_until(&["--tenant", "acme", "call", "list"], |calls| {
        calls[0]["state"] == "talking"
    })?;
    let id = calls[0]["call"].as_str().context("the call has no ID")?;
    // The recording's length is what the test needs, so it waits for the call to reach an age.
    let talk_for = |ms: u64| {
        let age_ms = || acme(&["call", "list"]).ok()?[0]["age_ms"].as_u64();
        let until_ms = age_ms().context("the call has ended")? + ms;
        wait_for("the call has lasted long enough", || age_ms().filter(|age| *age >= until_ms))
    };
    for action in ["pause", "resume"] {
        talk_for(1_000)?;
        acme(&["call", "record", id, action])?;
    }
    talk_for(1_000)?;
    acme(&["agent", "disposition", "nora", "complaint", "--note", "<img src=x> is late"])?;
    caller.phone.hang_up(&call);
    cluster
        .query_until(&["--tenant", "acme", "contact", "list"], |all| {
            all[0]["disposition"] == "complaint"
        })
        .map(drop)
}

/// Checks the exported files with third-party parsers.
fn check_exports(downloads: &Path, solved: usize) -> anyhow::Result<()> {
    let rows = csv::Reader::from_path(downloads.join("acme.csv"))?.into_records();
    let rows = rows.collect::<Result<Vec<_>, _>>()?;
    let expected = ["Inbound", "'+493012345", "6000", &format!("'{UNSAFE_TITLE}"), "Nora Berg"];
    ensure!(rows.len() == 1 && rows[0].iter().skip(1).take(5).eq(expected), "{rows:?}");
    let last_cells: Vec<&str> = rows[0].iter().rev().take(2).collect();
    ensure!(last_cells == ["<img src=x> is late", "Answered"], "{rows:?}");
    // These contacts need more than one request.
    let mut workbook = calamine::open_workbook_auto(downloads.join("solved.xlsx"))?;
    let sheet = workbook.worksheet_range("Cordboard")?;
    let is_date = |row: &[calamine::Data]| matches!(row[0], calamine::Data::DateTime(_));
    ensure!(sheet.rows().skip(1).all(is_date), "{:?}", sheet.rows().nth(1));
    let exported = sheet.height() - 1;
    ensure!(exported == solved && solved > 1_000, "{exported} of {solved} contacts were exported");
    Ok(())
}
