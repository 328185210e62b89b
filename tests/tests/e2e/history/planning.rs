//! Tests the manual's pages on planning, and what each user may see and change.

use std::process::Command;

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::{
    http_client,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        doc_command_runner::{DocCommandShell, read_page, steps},
    },
};

use crate::security::tenant_isolation::log_in;

const CONFIG: &str = "\
--- { kind: Queue, name: sales }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
--- { kind: Queue, name: billing, tenant: acme }
--- { kind: Team, name: north, tenant: acme, queues: [sales] }
--- { kind: Team, name: south, tenant: acme, queues: [billing] }
--- { kind: Agent, name: anna, tenant: acme, password: a-secret, team: north, contact: 'sip:anna@127.0.0.1:9' }
--- { kind: Agent, name: boris, tenant: acme, team: south }
--- { kind: Agent, name: maria, tenant: acme, password: a-secret, role: supervisor, leads: [north] }
--- { kind: Agent, name: omar, tenant: acme, password: a-secret, role: supervisor }
";

/// Returns the UTC date some days from today.
pub(crate) fn date(days: i32) -> anyhow::Result<String> {
    let output =
        Command::new("date").args(["-u", "+%F", "-d", &format!("{days} days")]).output()?;
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

#[test]
fn examples_in_the_manual_work() -> anyhow::Result<()> {
    let mut pages = "```console
$ export HOME=$PWD TZ=Europe/London no_proxy=127.0.0.1; unset XDG_CONFIG_HOME CORDCTL_CONFIG
$ cordboard dev --dir dev --nodes 1 --gateways 1 > dev.log 2>&1 &
$ grep -x ready dev.log
$ cordctl() { command cordctl --dev dev \"$@\"; }
```\n"
        .to_owned();
    for page in ["forecasts", "planning", "staffing-plans"] {
        pages += &read_page(&format!("guides/analysts/{page}.md"))?;
    }
    let binary = binary("cordboard")?;
    let mut shell =
        DocCommandShell::open(binary.parent().context("the binary has no parent")?, &[])?;
    steps(&pages)?.iter().try_for_each(|step| shell.run_step(step))
}

#[test]
fn users_see_and_change_only_their_own_part_of_the_plan() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    let desk = cluster.desk()?;
    let (anna, maria, omar) =
        (log_in(desk, "anna")?, log_in(desk, "maria")?, log_in(desk, "omar")?);
    cluster.query_until(&["--tenant", "acme", "shift", "list"], |shifts| *shifts == json!([]))?;

    let days = [date(0)?, date(1)?, date(2)?];
    let shifts_of = |agent: &str| {
        let rows =
            days.windows(2).map(|it| json!({ "agent": agent, "start": it[0], "end": it[1] }));
        json!({ "shifts": Vec::from_iter(rows) })
    };
    let exclude = json!({ "queue": "sales", "date": "yesterday", "excluded": true });
    let (all, at_once) = (json!({}), json!({ "grace_seconds": 0 }));
    for (cookie, method, request, status, names) in [
        (&anna, "Shifts/ImportShifts", &shifts_of("anna"), 403, ""),
        (&maria, "Shifts/ImportShifts", &shifts_of("boris"), 400, ""),
        (&maria, "Shifts/ImportShifts", &shifts_of("anna"), 200, ""),
        (&omar, "Shifts/ImportShifts", &shifts_of("boris"), 200, ""),
        (&maria, "Shifts/SetImportMappings", &json!({}), 403, ""),
        (&maria, "Forecasts/ImportForecastHistory", &json!({}), 403, ""),
        (&anna, "Shifts/ListShifts", &json!({ "agents": ["boris"] }), 200, ""),
        (&anna, "Shifts/ListShifts", &all, 200, "anna"),
        (&anna, "Shifts/ListShifts", &json!({ "agent": "boris" }), 403, ""),
        (&anna, "Shifts/ListShifts", &json!({ "team": "south" }), 200, ""),
        (&anna, "Shifts/GetAdherenceReport", &all, 200, "anna"),
        (&anna, "Shifts/ListAdherenceDeviations", &at_once, 403, ""),
        (&maria, "Shifts/ListAdherenceDeviations", &at_once, 200, "anna"),
        (&omar, "Shifts/ListAdherenceDeviations", &at_once, 200, "anna boris"),
        (&omar, "Shifts/ListShifts", &json!({ "team": "south" }), 200, "boris"),
        (&maria, "Shifts/ListAgentStates", &json!({ "agent": "boris" }), 403, ""),
        (&maria, "Shifts/DeleteShifts", &json!({ "date": days[0], "days": 2 }), 200, ""),
        (&omar, "Shifts/ListShifts", &all, 200, "boris"),
        (&maria, "Shifts/ImportShifts", &shifts_of("anna"), 200, ""),
        (&maria, "Forecasts/ListForecasts", &all, 200, "sales"),
        (&omar, "Forecasts/ListForecasts", &all, 200, "billing sales"),
        (&maria, "Forecasts/GetForecast", &json!({ "queue": "billing" }), 403, ""),
        (&maria, "Forecasts/SetForecastOverride", &exclude, 403, ""),
        (&omar, "Forecasts/SetForecastOverride", &exclude, 200, ""),
        (&maria, "Forecasts/PublishForecast", &json!({ "queue": "sales" }), 403, ""),
        (&maria, "Forecasts/PublishForecast", &all, 403, ""),
        (&omar, "Forecasts/PublishForecast", &all, 200, ""),
    ] {
        let (head, body) =
            http_client::post(desk, &format!("/api/{method}"), cookie, &request.to_string())?;
        let mut shown = vec!["anna", "boris", "billing", "sales"];
        shown.retain(|name| status == 200 && body.contains(&format!("\"{name}\"")));
        let is_expected = head.contains(&format!(" {status} ")) && shown.join(" ") == names;
        ensure!(is_expected, "{method} {request}: {head}\n{body}");
    }
    ensure!(cluster.query(&["forecast", "overrides", "sales"])? == json!([]));
    ensure!(cluster.query(&["shift", "list"])? == json!([]));

    // An agent who starts to work is no longer listed.
    cluster.query(&["--tenant", "acme", "agent", "login", "anna"])?;
    cluster.query(&["--tenant", "acme", "agent", "ready", "anna"])?;
    cluster.query_until(&["--tenant", "acme", "shift", "deviations", "--grace", "0"], |all| {
        all[0]["agent"] == "boris" && all[1].is_null()
    })?;
    Ok(())
}
