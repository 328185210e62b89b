//! Copies the day's figures into the ledger, from each place where a user can read them. The program in
//! `count` compares them with its own.

use std::{fs::File, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::fixtures::conversation_fixture::ConversationClient;

use crate::{
    installation::{Installation, SUPERVISOR, WEB_PORT, retry},
    ledger::{Event, Ledger, OPERATOR},
    people::LOGIN_PASSWORD,
};

/// The contacts with their customer, whom a message names in its last word.
const CONTACTS: &str = "\
    SELECT c.contact_id, CASE \
        WHEN c.queue IN ('cases', 'kiosk') THEN 'the support team' \
        WHEN c.channel <> 'voice' THEN substring(m.text FROM '\\+\\d+') \
        WHEN c.direction = 'inbound' THEN c.caller ELSE c.number END AS customer \
    FROM all_contacts c LEFT JOIN conversation_messages m \
        ON m.conversation_id = c.conversation_id AND m.number = 1";
const VIEWS: [&str; 3] = ["visits", "agent_work", "agent_states"];
/// Each subject with the channels in which it is read.
const SUBJECTS: [(&str, &str); 3] = [("queue", "voice"), ("agent", "voice"), ("queue", "all")];

pub(crate) fn copy(
    installation: &Installation,
    api: &ConversationClient,
    ledger: &Ledger,
) -> anyhow::Result<()> {
    let write = |source: String, report| ledger.write(OPERATOR, Event::Reported { source, report });
    log_everybody_out(installation, ledger)?;

    write("SQL contacts".to_owned(), select(installation, CONTACTS)?);
    for view in VIEWS {
        write(format!("SQL {view}"), select(installation, &format!("SELECT * FROM {view}"))?);
    }

    // A day can begin before midnight.
    let mut paths = Vec::new();
    let mut commands = Vec::new();
    for (subject, channel) in SUBJECTS {
        for interval in [false, true] {
            let query = format!("from=yesterday&channel={channel}&page_size=1000");
            let flags = format!("--from yesterday --channel {channel}");
            let [parameter, flag] =
                if interval { ["&interval=15m", " --interval 15m"] } else { [""; 2] };
            paths.push(format!("/reports/performance?group_by={subject}&{query}{parameter}"));
            commands.push(format!("contact performance --group-by {subject} {flags}{flag}"));
            commands.push(format!("stats {subject} {flags}{flag}"));
            if channel == "voice" {
                paths.push(format!(
                    "/statistics/{subject}s?from=yesterday&page_size=1000&intervals={interval}"
                ));
            }
        }
    }
    paths.push("/reports/performance?from=yesterday&interval=15m".to_owned());
    for path in paths {
        write(format!("GET {path}"), retry("the report is read", || api.get(&path))?);
    }
    for command in commands {
        let report = retry("the report is printed", || installation.cluster.cordctl(&command))?;
        write(format!("cordctl {command}"), report);
    }

    for subject in ["queue", "agent"] {
        write(format!("page by {subject}"), read_page(installation, subject)?);
    }
    Ok(())
}

/// Stops the agents' clocks, and waits until the database has that, and so everything before it.
fn log_everybody_out(installation: &Installation, ledger: &Ledger) -> anyhow::Result<()> {
    let agents = installation.cluster.cordctl("agent list")?;
    for agent in agents.as_array().into_iter().flatten().filter(|it| it["state"] != "logged-out") {
        let name = agent["name"].as_str().context("the agent has no name")?;
        installation.cluster.cordctl(&format!("agent logout {name}"))?;
        ledger.write(name, Event::LoggedOut);
    }

    retry("the database has the logouts", || {
        let sql = "SELECT agent FROM agent_states WHERE ended_at IS NULL AND state <> 'logged-out'";
        let left = installation.database.query(sql)?;
        ensure!(left.trim().is_empty(), "these are still logged in: {left}");
        Ok(())
    })
}

fn select(installation: &Installation, query: &str) -> anyhow::Result<Value> {
    let sql = format!("SELECT coalesce(json_agg(found), '[]') FROM ({query}) found");
    Ok(serde_json::from_str(&installation.database.query(&sql)?)?)
}

/// Returns the text of each cell of the Reports page's table, row by row.
fn read_page(installation: &Installation, subject: &str) -> anyhow::Result<Value> {
    let site = &installation.site;
    let output = Command::new("node")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../browser/centre/report.mjs"))
        .args([SUPERVISOR, LOGIN_PASSWORD, subject])
        .env("DESK_ADDRESS", site.socket("d1", WEB_PORT).to_string())
        .stderr(File::create(site.output.join(format!("{SUPERVISOR}.log")))?)
        .output()?;
    ensure!(output.status.success(), "cannot read the Reports page; see {SUPERVISOR}.log");
    Ok(serde_json::from_slice(&output.stdout)?)
}
