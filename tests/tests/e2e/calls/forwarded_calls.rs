//! Tests routing by the number that forwarded a call, from a carrier's INVITE to the erasure of the
//! call record.

use std::sync::Arc;

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for_command,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE }
--- { kind: Queue, name: support }
--- { kind: Queue, name: shop }
--- { kind: Queue, name: hamburg }
--- { kind: Flow, name: front, steps: [{ when: { forwarded-from: '040*' }, queue: hamburg }, { queue: support }] }
--- { kind: Number, name: '5000', route: { flow: front, first: [{ forwarded-from: 030 555 123, queue: shop }] } }
";

/// The forwarding headers of each call, the queue that it must reach, and the number in its record.
const CALLS: [(&str, &str, &str); 7] = [
    ("Diversion: <sip:+4930555123@carrier>;reason=no-answer", "shop", "+4930555123"),
    ("Diversion: <sip:030555123@carrier>, <sip:040777888@carrier>", "shop", "+4930555123"),
    ("Diversion: <tel:555123;phone-context=+4930>;privacy=full", "shop", "•••••••••••"),
    (
        "History-Info: <sip:004940777888@carrier>;index=1, <sip:5000@carrier>;index=1.1;mp=1",
        "hamburg",
        "+4940777888",
    ),
    ("Diversion: <sip:089111222@carrier>", "support", "+4989111222"),
    ("History-Info: <sip:5000@carrier>;index=1", "support", ""),
    ("Diversion: <<not an address", "support", ""),
];

/// Returns the forwarding numbers in the contact history, sorted.
fn recorded_numbers(cluster: &DevCluster) -> anyhow::Result<Vec<String>> {
    let has_all = |all: &Value| all.as_array().is_some_and(|all| all.len() == CALLS.len());
    let contacts = cluster.query_until(&["contact", "list"], has_all)?;
    let mut numbers = Vec::new();
    for contact in contacts.as_array().into_iter().flatten() {
        let id = contact["call_id"].as_str().unwrap_or_default();
        let contact = cluster.query(&["contact", "get", id])?;
        numbers
            .push(contact["variables"]["forwarded-from"].as_str().unwrap_or_default().to_owned());
    }
    numbers.sort();
    Ok(numbers)
}

#[test]
fn forwarding_number_chooses_the_route_and_can_be_erased() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(CONFIG))?;
    for (headers, queue, _) in CALLS {
        let lines = format!("{headers}\r\n");
        let call = caller.phone.call_with_headers(cluster.sip(1), "5000", "+491701234567", &lines);
        caller.phone.wait(&call, "answered", |call| call.state == TestCallState::Up)?;
        wait_for_command(&format!("{headers} leads to {queue}"), || {
            (cluster.queued_callers(queue).ok()?.len() == 1).then_some(())
        })?;
        caller.phone.hang_up(&call);
        cluster.query_until(&["call", "list"], |calls| *calls == json!([]))?;
    }
    let tried = cluster.query(&["flow", "try", "5000", "--forwarded-from", "0049 30 555123"])?;
    ensure!(tried.to_string().contains("in queue shop"), "{tried}");

    let mut expected = CALLS.map(|(.., number)| number);
    expected.sort_unstable();
    let recorded = recorded_numbers(&cluster)?;
    ensure!(recorded == expected, "{recorded:?}");

    cluster.query(&["forget", "030 555123", "--yes"])?;
    let mut expected = expected.map(|number| if number == "+4930555123" { "" } else { number });
    expected.sort_unstable();
    let recorded = recorded_numbers(&cluster)?;
    ensure!(recorded == expected, "{recorded:?}");
    let records = cluster.cordctl(&["records", "-o", "json"])?;
    let records = String::from_utf8_lossy(&records.stdout);
    ensure!(records.contains("40777888") && !records.contains("555123"), "{records}");
    Ok(())
}
