//! Measures the CPU time of provisioning users one by one, as Okta does.

use std::{env, fs, path::PathBuf, time::Instant};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::processes::dev_cluster::{DevCluster, DevClusterOptions};

use super::ScimClient;

const CONFIG: &str = "
--- { kind: Queue, name: support }
--- { kind: Team, name: support, title: Support, queues: [support] }
";
/// The users are measured in this many equal batches.
const BATCHES: usize = 10;
/// The most that a user of the last three batches may cost, relative to one of the first three.
const GROWTH_MAX: f64 = 1.5;
/// The length of the clock tick in which Linux reports CPU time.
const TICK_MS: f64 = 10.0;

/// `USERS` sets the number of users, and `CORDBOARD` the path of another build, such as a release.
#[test]
#[ignore = "takes minutes"]
fn cost_per_user_stays_flat() -> anyhow::Result<()> {
    let users: usize = env::var("USERS").map_or(Ok(10_000), |users| users.parse())?;
    let program = env::var_os("CORDBOARD").map(PathBuf::from);
    let options = DevClusterOptions { program, ..DevClusterOptions::one_node(CONFIG) };
    let mut cluster = DevCluster::start(options)?;
    let client = ScimClient::connect(&mut cluster, "main")?;
    let group = client.create("/Groups", &json!({ "displayName": "Support" }))?;
    let history = cluster.query(&["history"])?;

    let (size, mut costs) = (users / BATCHES, Vec::new());
    eprintln!("users  CPU ms per user: total, then each process");
    for batch in 0..BATCHES {
        let (before, started) = (cpu_ms(&cluster)?, Instant::now());
        for number in batch * size..(batch + 1) * size {
            provision(&client, &group, number)?;
        }
        let after = cpu_ms(&cluster)?;

        let (mut total, mut parts) = (0.0, String::new());
        for ((process, after), (_, before)) in after.iter().zip(&before) {
            let cost = (after - before) / size as f64;
            total += cost;
            parts += &format!("  {process} {cost:.2}");
        }
        let seconds = started.elapsed().as_secs_f64();
        eprintln!("{:>5}  {total:.2}{parts}  ({seconds:.1} s)", (batch + 1) * size);
        costs.push(total);
    }

    let last = format!("agent-{}", BATCHES * size - 1);
    cluster
        .query_until(&["agent", "show", &last], |agent| agent.to_string().contains("support"))?;
    ensure!(client.request("GET /Users?count=0", &Value::Null)?["totalResults"] == BATCHES * size);
    ensure!(cluster.query(&["history"])? == history, "provisioning changed the history");
    let growth = costs[BATCHES - 3..].iter().sum::<f64>() / costs[..3].iter().sum::<f64>();
    ensure!(growth <= GROWTH_MAX, "the last users cost {growth:.2} times as much as the first");
    Ok(())
}

/// Looks a user up, creates them and adds them to the group.
fn provision(client: &ScimClient, group: &str, number: usize) -> anyhow::Result<()> {
    let address = format!("user{number}@example.com");
    let lookup =
        format!("GET /Users?filter=userName%20eq%20%22{address}%22&startIndex=1&count=100");
    ensure!(client.request(&lookup, &Value::Null)?["totalResults"] == 0);
    let user = json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:User"],
        "userName": address,
        "name": { "givenName": "Agent", "familyName": number.to_string() },
        "emails": [{ "primary": true, "value": address, "type": "work" }],
        "externalId": format!("00u{number}"),
        "active": true,
    });
    client.add_member(group, &client.create("/Users", &user)?)
}

/// Returns the ID of each of the cluster's processes, and the CPU time that it has used.
fn cpu_ms(cluster: &DevCluster) -> anyhow::Result<Vec<(String, f64)>> {
    let processes: Vec<Value> = serde_json::from_slice(&fs::read(cluster.dir().join("dev.json"))?)?;
    let mut times = Vec::new();
    for process in processes.iter().filter(|process| process["pid"].is_u64()) {
        // The fields `utime` and `stime` follow the program's name, which may contain spaces.
        let stat = fs::read_to_string(format!("/proc/{}/stat", process["pid"]))?;
        let (_, fields) = stat.rsplit_once(") ").context("the process has no status")?;
        let ticks = fields.split(' ').skip(11).take(2).map(str::parse::<f64>);
        let id = process["id"].as_str().unwrap_or_default().to_owned();
        times.push((id, ticks.sum::<Result<f64, _>>()? * TICK_MS));
    }
    Ok(times)
}
