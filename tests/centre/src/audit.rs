//! Copies what Cordboard has stored about the day into the ledger, where the verdicts compare it with
//! what the callers noted.

use std::{
    collections::{BTreeMap, BTreeSet},
    process::Command,
};

use anyhow::{Context as _, bail, ensure};
use tests::{fixtures::conversation_fixture::ConversationClient, http_client};

use crate::{
    installation::{Installation, SMS_CALLBACK_KEY, UNITS, WEB_PORT, retry, unit_of},
    ledger::{Entry, Event, Ledger, OPERATOR},
    options::Options,
    sandbox::SCRATCH,
    verdicts,
};

const CONTACTS: &str = "\
    SELECT c.sip_call_id, (extract(epoch FROM c.started_at) * 1000)::bigint, c.duration_ms, \
           r.recording_id, coalesce(r.gap_ms, 0) \
    FROM contacts c LEFT JOIN recordings r ON r.contact_id = c.contact_id AND r.state = 'ready'";
/// Ogg Opus counts samples at 48 kHz.
const SAMPLES_PER_MS: u64 = 48;

/// Waits until the history has every call of the ledger, or has had enough time, and then copies it.
pub(crate) fn copy_history(
    installation: &Installation,
    token: &str,
    ledger: &Ledger,
) -> anyhow::Result<()> {
    let mut lengths_ms = BTreeMap::new();
    let mut stored = None;
    let agreed = retry("the history is complete", || {
        let events = stored.insert(read_contacts(installation, token, &mut lengths_ms)?);
        let entry = |event| Entry { at_ms: 0, who: OPERATOR.to_owned(), event };
        let mut entries = ledger.entries();
        entries.extend(events.iter().cloned().map(entry));
        ensure!(verdicts::is_history_complete(&entries), "calls are missing");
        Ok(())
    });

    let Some(stored) = stored else { return agreed };
    stored.into_iter().for_each(|event| ledger.write(OPERATOR, event));
    Ok(())
}

/// Copies the reports behind the web application's page on call quality.
pub(crate) fn copy_quality_reports(
    api: &ConversationClient,
    ledger: &Ledger,
) -> anyhow::Result<()> {
    let text = |value: &serde_json::Value| value.as_str().unwrap_or_default().to_owned();
    for kind in ["agent", "trunk"] {
        let report = api.get(&format!("/reports/call-quality?group_by={kind}&from=yesterday"))?;
        for row in report["rows"].as_array().into_iter().flatten() {
            let Some(mos) = row["mos"].as_f64() else { continue };
            let mos_x100 = (mos * 100.0).round() as u64;
            let name = text(&row["name"]);
            ledger.write(OPERATOR, Event::Ranked { kind: kind.to_owned(), name, mos_x100 });
        }
    }

    let dropped = api.get("/reports/problem-calls?problem=dropped&page_size=1000")?;
    for call in dropped["calls"].as_array().into_iter().flatten() {
        let (caller, cause) = (text(&call["caller"]), text(&call["drop_cause"]));
        ledger.write(OPERATOR, Event::ReportedDrop { caller, cause });
    }
    Ok(())
}

/// Checks the audit log and the nodes' disks, as a security officer would after the day's faults.
pub(crate) fn review_security(installation: &Installation, ledger: &Ledger) {
    let cluster = &installation.cluster;
    let audit_log = retry("the database has the whole audit log", || {
        let verified = cluster.cordctl("audit --verify")?;
        ensure!(verified["database"]["records"] == verified["last"], "{verified}");
        Ok(())
    });
    let disks = retry("no disk has a readable secret", || {
        let mut search = Command::new("grep");
        let found = search
            .args(["-rlF", "-D", "skip", SMS_CALLBACK_KEY])
            .arg(format!("{SCRATCH}/disks"))
            .output()?;
        ensure!(found.stdout.is_empty(), "{}", String::from_utf8_lossy(&found.stdout));
        Ok(())
    });
    for result in [audit_log, disks] {
        let problem = result.err().map(|error| format!("{error:#}")).unwrap_or_default();
        ledger.write(OPERATOR, Event::Reviewed { problem });
    }
}

/// Checks that each unit's supervisor finds the calls of the unit's queues and agents, and no others.
pub(crate) fn review_units(
    installation: &Installation,
    options: &Options,
    api: &ConversationClient,
    ledger: &Ledger,
) {
    for (unit, queues) in UNITS {
        let agents = options.agents().filter(|agent| unit_of(agent.queues) == Some(unit));
        let agents = agents.map(|agent| agent.name).collect::<Vec<_>>().join("','");
        let calls = |condition: &str| {
            let sql = format!(
                "SELECT call_id FROM (SELECT call_id, kind, queue, agent FROM contact_segments \
                 UNION ALL SELECT call_id, 'contact', queue, agent FROM contacts) parts \
                 WHERE {condition} AND (queue IN ('{}') OR agent IN ('{agents}'))",
                queues.join("','")
            );
            anyhow::Ok(
                installation
                    .database
                    .query(&sql)?
                    .lines()
                    .map(str::to_owned)
                    .collect::<BTreeSet<_>>(),
            )
        };

        let review = || {
            let seen = calls_of_unit(installation, api, unit)?;
            // A call that has only rung at one of the unit's phones may or may not be the unit's.
            let (required, allowed) =
                (calls("kind IN ('contact', 'queue', 'talk')")?, calls("TRUE")?);
            let (missed, foreign) = (&required - &seen, &seen - &allowed);
            ensure!(!seen.is_empty() && missed.is_empty(), "the unit {unit} misses {missed:?}");
            ensure!(foreign.is_empty(), "the unit {unit} sees {foreign:?}");
            Ok(())
        };
        let problem = review().err().map(|error| format!("{error:#}")).unwrap_or_default();
        ledger.write(OPERATOR, Event::Reviewed { problem });
    }
}

fn calls_of_unit(
    installation: &Installation,
    api: &ConversationClient,
    unit: &str,
) -> anyhow::Result<BTreeSet<String>> {
    let create = format!("token create {unit} --role supervisor --unit {unit}");
    let created = installation.cluster.cordctl(&create)?;
    let credentials =
        format!("Authorization: Bearer {}", created["token"].as_str().unwrap_or_default());
    let supervisor = ConversationClient { credentials, ..api.clone() };

    let (mut calls, mut token) = (BTreeSet::new(), String::new());
    for _ in 0..100 {
        let path = format!("/contacts?page_size=1000&page_token={token}");
        let page = retry("the unit's contacts are listed", || supervisor.get(&path))?;
        let contacts = page["contacts"].as_array().into_iter().flatten();
        calls.extend(contacts.filter_map(|it| Some(it["call_id"].as_str()?.to_owned())));
        page["next_page_token"].as_str().unwrap_or_default().clone_into(&mut token);
        if token.is_empty() {
            break;
        }
    }
    Ok(calls)
}

/// `lengths_ms` has the recordings that were downloaded already.
fn read_contacts(
    installation: &Installation,
    token: &str,
    lengths_ms: &mut BTreeMap<String, u64>,
) -> anyhow::Result<Vec<Event>> {
    let mut events = Vec::new();
    for row in installation.database.query(CONTACTS)?.lines() {
        let columns: Vec<&str> = row.split('|').collect();
        let [call, started_ms, duration_ms, recording, gap_ms] = columns[..] else {
            bail!("unexpected row {row}");
        };
        if !recording.is_empty() && !lengths_ms.contains_key(recording) {
            lengths_ms.insert(recording.to_owned(), download(installation, token, recording)?);
        }

        let length_ms = lengths_ms.get(recording).copied().unwrap_or_default();
        events.push(Event::Stored {
            call: call.to_owned(),
            started_ms: started_ms.parse()?,
            duration_ms: duration_ms.parse()?,
            recorded_ms: length_ms.saturating_sub(gap_ms.parse()?),
        });
    }
    Ok(events)
}

/// Downloads a recording, and returns the length that its last Ogg page states (RFC 7845).
fn download(installation: &Installation, token: &str, recording: &str) -> anyhow::Result<u64> {
    let line = format!("GET /api/v1/recordings/{recording}/audio");
    let desk = installation.site.socket("d1", WEB_PORT);
    let (head, file) =
        http_client::send(desk, &line, &format!("Authorization: Bearer {token}"), "")?;
    let page = file.windows(5).rposition(|bytes| bytes == b"OggS\0");
    let position = page.and_then(|page| file.get(page + 6..)?.first_chunk());
    let position = position.with_context(|| format!("{line} returned no Ogg file: {head}"))?;
    Ok(u64::from_le_bytes(*position) / SAMPLES_PER_MS)
}
