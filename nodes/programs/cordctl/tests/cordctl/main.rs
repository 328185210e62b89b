//! Runs the cordctl binary against an in-process fake node and checks its output and exit codes.

mod call_and_agent_commands;
mod cluster_commands;
mod config_file_formats;
mod config_history;
mod connection_contexts;
mod fake_node;
mod legacy_aliases;
mod list_output;
mod long_running_commands;
mod name_suggestions;
mod records_command;
mod released_output;
mod sample_node;
mod secret_commands;
mod simulate_command;
mod spreadsheet_import;
mod time_zones;

use std::{
    fs,
    io::Write as _,
    process::{Command, Output, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use clap::CommandFactory as _;
use fake_node::{FakeNode, ReceivedRequests};
use proto::v1::AgentChange;
use serde_json::Value;
use tokio::{runtime::Runtime, sync::Mutex};

/// A running fake node, with helpers that run cordctl against it.
struct TestCluster {
    runtime: Runtime,
    endpoint: String,
    received: Arc<Mutex<ReceivedRequests>>,
}

fn start_cluster() -> TestCluster {
    start_cluster_with(FakeNode::default())
}

fn start_cluster_with(fake: FakeNode) -> TestCluster {
    let runtime = Runtime::new().expect("the Tokio runtime starts");
    let received = fake.received.clone();
    let endpoint = runtime.block_on(fake.serve()).to_string();
    TestCluster { runtime, endpoint, received }
}

fn cordctl() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cordctl"));
    command.env_remove("CORDCTL_ENDPOINT").stdin(Stdio::null());
    // These variables isolate the test from the developer's saved cordctl connection settings and
    // time zone.
    command.env("CORDCTL_CONFIG", "/nowhere/contexts.yaml").env("TZ", "UTC");
    command
}

impl TestCluster {
    fn run(&self, line: &str) -> Output {
        cordctl()
            .args(["--endpoint", &self.endpoint])
            .args(line.split(' '))
            .output()
            .expect("cordctl runs")
    }

    /// Runs a command that must succeed and returns its stdout.
    #[track_caller]
    fn text(&self, line: &str) -> String {
        let output = self.run(line);
        assert_eq!(output.status.code(), Some(0), "{line}: {}", stderr(&output));
        stdout(&output)
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.text(&format!("{line} -o json")))
            .expect("the output is one JSON document")
    }
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).expect("the value is valid text")
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).expect("the value is valid text")
}

/// Returns a loopback address on which nothing listens.
fn unused_endpoint() -> String {
    test_loopback::unused_address().to_string()
}

const READ_COMMANDS: [&str; 19] = [
    "status",
    "node list",
    "shard list",
    "gateway list",
    "queue list",
    "queue show support",
    "agent list",
    "agent list --queue support",
    "agent show anna",
    "call list",
    "call list --queue support --ended --limit 5",
    "call show deadbeef",
    "call explain 00000000DEADBEEF",
    "call trace deadbeef --full",
    "get",
    "history",
    "stats queue",
    "stats agent anna --from -2h",
    "stats number --intervals --from 2023-11-14T00:00:00Z --until 2023-11-15T00:00:00Z",
];

#[test]
fn read_commands_print_table_json_and_equivalent_yaml() {
    let cluster = start_cluster();
    for command in READ_COMMANDS {
        let table = cluster.text(command);
        assert!(
            !table.is_empty() && !table.contains('\u{1b}') && !table.contains('\u{9b}'),
            "{command}: {table:?}"
        );
        let json = cluster.json(command);
        let yaml = cluster.text(&format!("{command} -o yaml"));
        assert!(!yaml.contains('\u{1b}') && !yaml.contains('\u{9b}'), "{command}: {yaml:?}");
        if command != "get" {
            let yaml: Value =
                serde_saphyr::from_str(&yaml).expect("the output is one YAML document");
            let keys = |value: &Value| match value {
                Value::Array(items) => {
                    items.iter().map(|item| item.as_object().map(|item| item.len())).collect()
                }
                other => vec![other.as_object().map(serde_json::Map::len)],
            };
            assert_eq!(keys(&yaml), keys(&json), "{command}");
        }
    }
}

#[test]
fn json_output_has_the_documented_structure() {
    let cluster = start_cluster();
    let queue = cluster.json("queue show support");
    assert_eq!(queue["name"], "support");
    let calls: Vec<_> = queue["waiting"]
        .as_array()
        .expect("the waiting calls are a JSON array")
        .iter()
        .map(|w| w["call"].clone())
        .collect();
    assert_eq!(calls, ["00000000deadbeef", "00000000deadbef0"]);
    let first = &queue["waiting"][0];
    assert_eq!(
        (&first["waited_ms"], &first["position"], &first["offered"]),
        (&65_000.into(), &1.into(), &true.into())
    );
    assert_eq!(
        first["caller"], "\u{1b}]0;owned\u{7}bob",
        "JSON output preserves control characters in the caller ID"
    );
    let shards = cluster.json("shard list");
    assert_eq!((&shards[0]["id"], &shards[0]["leader"]), (&0.into(), &"n1".into()));
    assert_eq!(first["estimate"], Value::Null, "an unknown estimate is null instead of 0");
    assert_eq!(
        queue["waiting"][1]["estimate"],
        serde_json::json!({"low_ms": 5_000, "high_ms": 9_000})
    );
    assert_eq!(
        (&queue["waiting"][1]["waits_for"], &queue["waiting"][1]["callback"]),
        (&"ben".into(), &true.into())
    );
    assert_eq!(
        (&queue["now"]["service_level_permille"], &queue["now"]["asa_ms"]),
        (&750.into(), &10_000.into())
    );
    let agent = cluster.json("agent show anna");
    assert_eq!(
        (&agent["skills"]["english"], &agent["state_ms"]["talking"]),
        (&50.into(), &600_000.into())
    );
    assert_eq!(shards[1]["leader"], Value::Null);
    assert_eq!(shards[0]["replicas"], serde_json::json!(["n1", "n2", "n3"]));
    assert_eq!(cluster.json("node list")[1]["up"], false);
    assert_eq!(cluster.json("agent list")[1]["name"], "ben");
    assert_eq!(cluster.json("call list")[0]["call"], "00000000deadbeef");
    assert_eq!(cluster.json("get number 5000")["route"]["queue"], "support");
    assert_eq!(cluster.json("get")[0]["name"], "5000");
}

#[test]
fn get_accepts_singular_and_plural_kinds() {
    let cluster = start_cluster();
    for received in config::DocumentKind::user_kinds()
        .flat_map(|kind| [kind.cli_names[0], kind.cli_names[1], kind.name])
    {
        assert!(cluster.text(&format!("get {received}")).contains("KIND"), "{received}");
    }
}

#[test]
fn table_columns_are_aligned() {
    let cluster = start_cluster();
    assert_eq!(
        cluster.text("shard list"),
        "ID  ROLE       LEADER  REPLICAS  TERM  COMMITTED  APPLIED  CONFIG\n\
         \u{20}0  directory  n1      n1,n2,n3     2          0        0       0\n\
         \u{20}1  tenant     none    n1,n2,n3     2          0        0       0\n"
    );
}

#[test]
fn call_explain_describes_routing_decisions() {
    let text = start_cluster().text("call explain deadbeef");
    let details = text.split("\n\n").nth(1).expect("the output has a second paragraph");
    assert_eq!(
        details,
        "22:13:20.000  offered to anna by sticky routing (position 1 in support, waited 0.0s)\n\
         22:13:21.200  offered to anna by longest-idle (position 1 in support, waited 1.2s)\n\
         \u{20}             also rang: ben\n\
         \u{20}             required skills english:50, tier 2, cluster version 1\n\
         \u{20}             candidates, best first: anna (idle 12s), ben (idle 4.0s), and 3 more\n\
         \u{20}             tie broken by: name\n\
         \u{20}             excluded agents: 2 not-ready, 1 talking\n\
         22:13:23.200  anna: reserved -> talking, after 2.0s\n\
         22:13:26.200  anna: blind transfer to ben: done\n\
         22:13:28.200  ended by caller: completed, offered once, talked to 2 agents, last to anna\n\
         \u{20}             waited 3.2s in queue, priority 5, required skills english:50\n\
         \u{20}             anna (queue support): 22:13:23.200 to 22:13:26.200, 3.0s, rang 2.0s, on hold 1.0s\n\
         \u{20}             ben: 22:13:26.200 to 22:13:28.200, 2.0s\n\
         22:13:28.300  media quality for ben, round-trip time 38 ms\n\
         \u{20}             RTP from ben: 400 packets, 1.0 % lost, jitter 3 ms, MOS 4.3\n\
         \u{20}             RTP to ben: 410 packets\n"
    );
}

#[test]
fn call_trace_prints_a_ladder_and_writes_pcap() {
    let (cluster, folder) =
        (start_cluster(), tempfile::tempdir().expect("a temporary directory is created"));
    let file = folder.path().join("call.pcap");
    let text = cluster.text(&format!("call trace deadbeef --pcap {}", file.display()));
    let details = text.split("\n\n").nth(1).expect("the output has a second paragraph");
    assert_eq!(
        details,
        "\u{20}             192.0.2.7:5060          g1                      g2\n\
         22:13:20.001  |--------INVITE-------->|                       |\n\
         22:13:20.004  * g1 reported an incoming call on leg 1: committed after 3 ms\n\
         22:13:20.005  * g1 received an instruction for leg 1: play a prompt or music\n\
         22:13:20.006  |<----200 (INVITE)------|                       |\n\
         22:13:21.200  = offered to anna by longest-idle (position 1 in support, waited 1.2s)\n\
         22:13:22.000  |                       |----------BYE--------->|"
    );
    assert!(
        text.ends_with("g1: the SIP trace buffer goes back to 22:13:00.000\ng2: it is gone\n"),
        "{text}"
    );
    assert!(
        fs::read(&file).expect("the write succeeds").windows(6).any(|bytes| bytes == b"INVITE")
    );
    let steps = cluster.json("call trace deadbeef");
    let types: Vec<_> = steps["steps"]
        .as_array()
        .expect("the trace steps are a JSON array")
        .iter()
        .map(|step| step["type"].clone())
        .collect();
    assert_eq!(types, ["message", "command", "order", "message", "decision", "message"]);
}

#[test]
fn agents_are_changed_and_the_new_state_is_printed() {
    let cluster = start_cluster();
    assert_eq!(cluster.json("agent not-ready anna --reason lunch")["reason"], "lunch");
    assert_eq!(cluster.json("agent ready anna")["state"], "ready");
    assert_eq!(cluster.json("agent logout anna")["state"], "logged-out");
    assert!(cluster.text("agent login anna").contains("anna"));
    let changes = &cluster.received.blocking_lock().changes;
    let received: Vec<_> =
        changes.iter().map(|change| (change.change(), change.reason.as_str())).collect();
    assert_eq!(
        received,
        [
            (AgentChange::NotReady, "lunch"),
            (AgentChange::Ready, ""),
            (AgentChange::LogOut, ""),
            (AgentChange::LogIn, "")
        ]
    );
    assert!(cluster.text("call hangup deadbeef").contains("ended"));
}

#[test]
fn each_error_has_its_exit_code_and_advice() {
    let cluster = start_cluster();
    let assert_fails = |line: &str, code: i32, expected: &str| {
        let output = cluster.run(line);
        assert_eq!(output.status.code(), Some(code), "{line}: {}", stderr(&output));
        assert_eq!(stdout(&output), "", "{line}");
        assert!(stderr(&output).contains(expected), "{line}: {}", stderr(&output));
    };
    assert_fails("agent ready ben", 1, "agent ready ben: ");
    assert_fails("agent ready ben", 1, "refused: ben is logged out; log in first");
    assert_fails("queue show sales", 4, "queue show sales: not found: there is no sales");
    assert_fails("call show 1", 4, "not found");
    assert_fails("get queue nowhere", 4, "there is no such document");
    assert_fails("call show nonsense", 2, "16 hex digits");
    assert_fails("queue dance", 2, "Usage");
    assert_fails("apply -f /nowhere/at/all.yaml", 2, "cannot read /nowhere/at/all.yaml");
    assert_fails("status --timeout 0", 2, "more than 0");
    assert_fails("top", 2, "use `cordctl top --once`");
    assert_fails("status --dev /nowhere", 2, "specify only one of them");
}

#[test]
fn unreachable_cluster_exits_with_3_and_lists_endpoints() {
    let (one, two) = (unused_endpoint(), unused_endpoint());
    let output = cordctl()
        .args(["status", "--endpoint", &format!("{one},{two}")])
        .output()
        .expect("cordctl runs");
    let message = stderr(&output);
    assert_eq!(output.status.code(), Some(3), "{message}");
    assert!(
        message.contains(&one) && message.contains(&two) && message.contains("refused"),
        "{message}"
    );
    let output = cordctl().args(["status", "--dev", "/nowhere"]).output().expect("cordctl runs");
    assert_eq!(output.status.code(), Some(3));
    assert!(stderr(&output).contains("cordboard dev --dir /nowhere"), "{}", stderr(&output));
    let output = cordctl().arg("status").output().expect("cordctl runs");
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains("CORDCTL_ENDPOINT"), "{}", stderr(&output));
}

#[test]
fn dead_endpoint_is_skipped_quickly() {
    let cluster = start_cluster();
    let started = Instant::now();
    let list = format!("{},{}", unused_endpoint(), cluster.endpoint);
    let output = cordctl()
        .args(["node", "list"])
        .env("CORDCTL_ENDPOINT", list)
        .output()
        .expect("cordctl runs");
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert!(started.elapsed() < Duration::from_secs(2), "{:?}", started.elapsed());
}

#[test]
fn a_node_that_hangs_leaves_time_for_the_next() {
    let cluster = start_cluster();
    let hangs = cluster.runtime.block_on(FakeNode { hangs: true, ..FakeNode::default() }.serve());
    let list = format!("{hangs},{}", cluster.endpoint);
    let output = cordctl()
        .args(["status", "--timeout", "2", "--endpoint", &list])
        .output()
        .expect("cordctl runs");
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let output = cordctl()
        .args(["status", "--timeout", "0.3", "--endpoint", &hangs.to_string()])
        .output()
        .expect("cordctl runs");
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    assert!(stderr(&output).contains("--timeout"), "{}", stderr(&output));
}

#[test]
fn the_development_cluster_is_found_by_its_directory() {
    let cluster = start_cluster();
    let dir = tempfile::tempdir().expect("a temporary directory is created");
    let dev = serde_json::json!([
        {"role": "gateway", "id": "g1", "pid": 2, "grpc": unused_endpoint(), "sip": "127.0.0.1:5060"},
        {"role": "node", "id": "n1", "pid": 1, "grpc": cluster.endpoint, "sip": null},
    ]);
    fs::write(dir.path().join("dev.json"), dev.to_string()).expect("the write succeeds");
    let output = cordctl()
        .args(["status", "-o", "json", "--dev"])
        .arg(dir.path())
        .env("CORDCTL_ENDPOINT", unused_endpoint())
        .output()
        .expect("cordctl runs");
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
}

#[test]
fn apply_prints_the_errors_of_the_server_line_by_line() {
    let cluster = start_cluster();
    let dir = tempfile::tempdir().expect("a temporary directory is created");
    let path = dir.path().join("centre.yaml");
    fs::write(&path, "strategy: fastest\n").expect("the write succeeds");
    let line = format!("apply -f {}", path.display());
    let output = cluster.run(&line);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(1), ""));
    let expected = format!(
        "{}:12: Queue support: strategy: unknown value \"fastest\" (allowed: longest-idle)\n\
         cordctl: apply: nothing was applied (1 error); fix the errors above and try again\n",
        path.display()
    );
    assert_eq!(stderr(&output), expected);
    let output = cluster.run(&format!("{line} -o json"));
    let reply: Value =
        serde_json::from_str(&stdout(&output)).expect("the output is one JSON document");
    assert_eq!((output.status.code(), &reply["errors"][0]["line"]), (Some(1), &12.into()));
}

#[test]
fn apply_reads_files_directories_and_stdin() {
    let cluster = start_cluster();
    let dir = tempfile::tempdir().expect("a temporary directory is created");
    for name in ["b.yml", "a.yaml", "notes.txt"] {
        fs::write(dir.path().join(name), "kind: Queue\n").expect("the write succeeds");
    }
    let mut child = cordctl()
        .args(["apply", "--dry-run", "--endpoint", &cluster.endpoint, "-f", "-", "-f"])
        .arg(dir.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("cordctl runs");
    child
        .stdin
        .take()
        .expect("stdin is piped")
        .write_all(b"kind: Number\n")
        .expect("the write succeeds");
    let output = child.wait_with_output().expect("cordctl exits");
    assert_eq!(stdout(&output), "KIND   NAME     CHANGE\nQueue  support  created\n");
    let message = stderr(&output);
    assert!(
        message.contains(
            "skipped: notes.txt\ndry run, nothing was changed: 1 created, 0 changed, 1 unchanged"
        ),
        "{message}"
    );
    let applies = &cluster.received.blocking_lock().applies;
    let names: Vec<_> =
        applies[0].files.iter().map(|file| file.name.rsplit('/').next().unwrap_or("")).collect();
    assert_eq!((names, applies[0].dry_run), (vec!["stdin", "a.yaml", "b.yml"], true));
}

#[test]
fn delete_reports_removals_or_blocking_references() {
    let cluster = start_cluster();
    let output = cluster.run("delete number 5000 5001");
    assert_eq!(
        stdout(&output),
        "KIND    NAME  CHANGE\nNumber  5000  removed\nNumber  5001  removed\n"
    );
    assert!(
        stderr(&output).ends_with(": 0 created, 0 changed, 0 unchanged, 2 removed\n"),
        "{}",
        stderr(&output)
    );
    let output = cluster.run("delete queue sales --yes");
    let expected = "Number 5000: route.queue: needs queue sales\ncordctl: delete: nothing was removed (1 error); fix \
        the errors above and try again\n";
    assert_eq!((output.status.code(), stderr(&output).as_str()), (Some(1), expected));
    assert_eq!(cluster.run("delete agent anna --move-to sales").status.code(), Some(2));
    assert_eq!(cluster.run("delete queue").status.code(), Some(2));
}

#[test]
fn get_prints_the_clusters_yaml_unchanged() {
    assert_eq!(
        start_cluster().text("get -o yaml"),
        "kind: Number\nname: \"5000\"\nroute:\n  queue: support\n"
    );
}

#[test]
fn top_prints_one_frame() {
    let frame = start_cluster().text("top --once");
    for expected in
        ["nodes 2/3", "calls: 2 waiting, 1 talking", "127.0.0.1:7001", "support", "1m05s"]
    {
        assert!(frame.contains(expected), "{expected} is not in\n{frame}");
    }
}

#[test]
fn completion_scripts_are_valid() {
    for shell in ["bash", "zsh", "fish"] {
        let output = cordctl().args(["completion", shell]).output().expect("cordctl runs");
        assert_eq!(output.status.code(), Some(0));
        assert!(stdout(&output).contains("not-ready"), "{shell}");
        if shell == "bash" {
            let mut bash =
                Command::new("bash").arg("-n").stdin(Stdio::piped()).spawn().expect("bash runs");
            bash.stdin
                .take()
                .expect("stdin is piped")
                .write_all(&output.stdout)
                .expect("the write succeeds");
            assert!(bash.wait().expect("bash exits").success());
        }
    }
}

#[test]
fn every_command_has_a_manual_page() {
    fn names(command: &clap::Command, name: &str) -> Vec<String> {
        let subcommands =
            command.get_subcommands().filter(|subcommands| !subcommands.is_hide_set());
        let subcommands = subcommands.flat_map(|subcommands| {
            names(subcommands, &format!("{name}-{}", subcommands.get_name()))
        });
        [format!("{name}.1")].into_iter().chain(subcommands).collect()
    }
    let dir = tempfile::tempdir().expect("a temporary directory is created");
    let output = cordctl().arg("man").arg(dir.path()).output().expect("cordctl runs");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let expected = names(&cordctl::cli_args::Args::command(), "cordctl");
    let missing: Vec<_> = expected.iter().filter(|name| !dir.path().join(name).exists()).collect();
    assert!(missing.is_empty() && expected.len() > 40, "{missing:?}");
    let page = fs::read_to_string(dir.path().join("cordctl-queue-list.1"))
        .expect("the man page is readable");
    assert!(
        page.contains("queues with waiting calls but no ready agent"),
        "the man page contains the examples: {page}"
    );
}

#[test]
fn the_exit_codes_are_in_the_help() {
    let output = cordctl().arg("--help").output().expect("cordctl runs");
    assert!(stdout(&output).contains("No endpoint responded"), "{}", stdout(&output));
}
