//! Applies the centre's configuration with `cordctl`, as its administrator would.

use std::fs;

use serde_json::json;
use tests::{
    audio::test_tones::write_wav, condition_polling::unix_ms,
    fixtures::database_fixture::SMPP_PASSWORD, servers::mail_servers,
};

use super::{Cluster, Installation, Services, retry, services::SERVICES_HOST, units};
use crate::{
    ledger::Phone,
    options::Options,
    people::{
        ADVISER, ADVISER_NUMBER, FIELD_TEAM, FORWARDING_AGENT, FORWARDING_MOBILE, LOGIN_PASSWORD,
        PASSWORD, PROMPTS, VANISHING_AGENT,
    },
    sandbox::SCRATCH,
};

const DAY_MINUTES: u64 = 24 * 60;
/// The days of the week, from that of the Unix epoch.
const WEEKDAYS: [&str; 7] = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"];
/// The user who reads the reports after the day.
pub(crate) const SUPERVISOR: &str = "sofia";
/// The key in the callbacks of the HTTP SMS provider.
pub(crate) const SMS_CALLBACK_KEY: &str = "0123456789abcdef";

/// Applies everything except the day's business hours.
pub(crate) fn configure(
    installation: &Installation,
    services: &Services,
    options: &Options,
) -> anyhow::Result<()> {
    let cluster = &installation.cluster;
    for (name, value) in [
        ("smpp", SMPP_PASSWORD),
        ("mailbox", mail_servers::SECRET),
        ("sms-callback", SMS_CALLBACK_KEY),
    ] {
        fs::write(format!("{SCRATCH}/secret"), value)?;
        cluster.cordctl(&format!("secret set {name} --from-file {SCRATCH}/secret"))?;
    }
    set_retention(cluster, 0)?;

    let fixed = include_str!("../../config/centre.yaml")
        .replace("$SBC", &installation.site.ip("sbc").to_string())
        .replace("$TRANSPORT", &options.transport)
        .replace("$SMS_HTTP_PORT", &services.sms.http.port().to_string())
        .replace("$SMPP_PORT", &services.sms.smpp_port.to_string());
    let fixed = if cluster.is_current { units::divide(fixed) } else { fixed };
    let logins = services.mail.password_logins().replace("127.0.0.1", SERVICES_HOST);
    let logins = logins.replace("tls: none", "tls: starttls");
    let mut documents = vec![fixed, services.mail.inbox(&logins, ""), schedule("day", 0, 1)];
    let distant_minute = unix_ms() / 60_000 + 3 * DAY_MINUTES;
    documents.push(schedule("night", distant_minute, distant_minute + 1));
    documents
        .push(json!({ "kind": "Agent", "name": SUPERVISOR, "role": "supervisor" }).to_string());
    for (name, _, hz, length_ms) in PROMPTS {
        write_wav(format!("{SCRATCH}/{name}.wav").as_ref(), hz, length_ms)?;
        documents.push(format!("{{ kind: Prompt, name: {name}, file: {name}.wav }}"));
    }
    for agent in options.agents() {
        let mut document = json!({
            "kind": "Agent", "name": agent.name, "password": PASSWORD, "queues": agent.queues,
        });
        for skill in agent.skills {
            document["skills"][*skill] = json!(80);
        }
        if let Some(unit) = units::unit_of(agent.queues).filter(|_| cluster.is_current) {
            document["unit"] = json!(unit);
        }
        if agent.calls_out() {
            document["calls_out"] = json!("all");
        }
        if agent.phone == Phone::Baresip {
            document["start"] = json!("ready");
        }
        if agent.queues == ["accounts"] && options.has_old_system() {
            document["auto_answer"] = json!(true);
        }
        documents.push(document.to_string());
    }
    apply(cluster, &documents.join("\n---\n"))?;
    fs::write(format!("{SCRATCH}/secret"), LOGIN_PASSWORD)?;
    for name in options.agents().map(|agent| agent.name).chain([SUPERVISOR]) {
        let password = fs::File::open(format!("{SCRATCH}/secret"))?.into();
        cluster.cordctl_with_input(&format!("agent set-password {name}"), password)?;
    }

    if !options.has_old_system() {
        return Ok(());
    }
    let adviser = json!({
        "kind": "Agent", "name": ADVISER.name, "queues": ADVISER.queues, "start": "ready",
        "phone": ADVISER_NUMBER, "keep_connected_seconds": 600,
    });
    apply(cluster, &adviser.to_string())?;
    let forwarding = include_str!("../../config/forwarding.yaml")
        .replace("$AGENT", FORWARDING_AGENT)
        .replace("$MOBILE", FORWARDING_MOBILE);
    apply(cluster, &forwarding)?;

    apply(cluster, include_str!("../../config/computed-routing.yaml"))?;
    apply(cluster, include_str!("../../config/support-team.yaml"))?;
    let password = fs::File::open(format!("{SCRATCH}/secret"))?.into();
    cluster.cordctl_with_input(&format!("agent set-password {VANISHING_AGENT}"), password)?;

    apply(cluster, &field_team(installation))?;
    let address = installation.site.old_system().to_string();
    apply(cluster, &include_str!("../../config/old-system.yaml").replace("$OLD_SYSTEM", &address))
}

fn field_team(installation: &Installation) -> String {
    let carrier = installation.site.budget_carrier().to_string();
    let mut documents =
        vec![include_str!("../../config/field-team.yaml").replace("$BUDGET", &carrier)];
    for agent in &FIELD_TEAM {
        let (name, queue) = (agent.name, format!("field-{}", agent.name));
        documents.extend([
            json!({ "kind": "Queue", "name": queue, "music": "hold", "wrap_up_seconds": 3 }),
            json!({ "kind": "Number", "name": agent.number, "route": { "queue": queue } }),
            json!({ "kind": "Agent", "name": name, "password": PASSWORD, "queues": [queue], "start": "ready" }),
        ].map(|document| document.to_string()));
    }
    documents.join("\n---\n")
}

/// Opens the centre between two whole minutes, and only on that day of the week.
pub(crate) fn open_between(cluster: &Cluster, opens_ms: u64, closes_ms: u64) -> anyhow::Result<()> {
    apply(cluster, &schedule("day", opens_ms / 60_000, closes_ms / 60_000))
}

/// Applies the Centre with retention periods that are longer by some days. Each change of a period
/// starts a round of deletions, which would otherwise come only once an hour.
pub(crate) fn set_retention(cluster: &Cluster, extra_days: u32) -> anyhow::Result<()> {
    let mut centre = json!({
        "kind": "Centre", "name": "main", "country": "DE", "zone": "UTC", "recording": "always",
        "emergency": ["112"],
        "history_retention_days": 180 + extra_days,
        "recording_retention_days": 90 + extra_days,
        "recording_minimum_retention_days": 90,
    });
    if cluster.is_current {
        centre["media_timeout_seconds"] = json!(15);
        centre["live_transcripts"] = json!(true);
        centre["login_policy"] = json!({ "idle_timeout_minutes": 5 });
        centre["audit_retention_days"] = json!(30 + extra_days);
    }
    // Recording is refused until a worker has connected.
    retry("the Centre is applied", || apply(cluster, &centre.to_string()))
}

fn schedule(name: &str, opens_minute: u64, closes_minute: u64) -> String {
    let time = |minute: u64| format!("{:02}:{:02}", minute % DAY_MINUTES / 60, minute % 60);
    let weekday = WEEKDAYS[(opens_minute / DAY_MINUTES % 7) as usize];
    let hours = format!("{weekday} {}-{}", time(opens_minute), time(closes_minute));
    json!({ "kind": "Schedule", "name": name, "hours": [hours] }).to_string()
}

fn apply(cluster: &Cluster, documents: &str) -> anyhow::Result<()> {
    fs::write(format!("{SCRATCH}/documents.yaml"), documents)?;
    cluster.cordctl(&format!("apply --wait -f {SCRATCH}/documents.yaml")).map(drop)
}
