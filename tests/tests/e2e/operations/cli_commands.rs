//! Runs every `cordctl` command against one cluster and checks its result. The test fails if a
//! command of the CLI has not succeeded by the end, so a new command needs a line in one of the modules.

mod calls;
mod channels;
mod cluster;
mod configuration;
mod history;
mod kubectl_habits;
mod planning;

use std::{
    cell::RefCell,
    collections::BTreeSet,
    fs,
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{hold_for, wait_for},
    fixtures::call_fixture::CallParticipant,
    phones::{
        sip_test_phone::{CallAnswerPolicy, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        fake_clock::FakeClock,
        standalone_node::StandaloneNode,
    },
    servers::{
        mock_crm::MockCrm,
        stt_server::{SttReply, SttServer},
        third_party_servers::SmtpTestServer,
        webhook_receivers::ManualEndpoint,
    },
};

use crate::ivr::flow_drafts::save_draft;

/// The test's SMTP server refuses the recipient `gone`. `ANNA`, `BORIS` and `CALLER` stand for the
/// ports of the phones.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, dispositions: [sold] }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CALLER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 300, callback: true, mail_to: gone@example.com, recording: always, script_fields: [{ name: order }] }
--- { kind: Queue, name: sales, wrap_up_seconds: 0 }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:ANNA', queues: [support, sales], calls_out: ['+49'] }
--- { kind: Agent, name: boris, contact: 'sip:boris@127.0.0.1:BORIS', start: ready }
--- { kind: Agent, name: sam, role: supervisor, contact: 'sip:sam@127.0.0.1:ANNA' }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Number, name: '5001', route: { flow: mailbox } }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: support } }] }
--- { kind: Schedule, name: office, hours: [Mon-Sun 0:00-24:00] }
--- { kind: Report, name: daily, mail_to: gone@example.com }
--- { kind: Tenant, name: acme }
";

const BEEP_HZ: f64 = 1_000.0;

/// Runs `cordctl` in the cluster's directory, and tracks which commands have succeeded.
struct Cli {
    cluster: DevCluster,
    /// Every command that can be run, such as `agent ready`.
    commands: BTreeSet<String>,
    succeeded: RefCell<BTreeSet<String>>,
}

/// The phones of a caller and of the two agents.
struct Phones {
    caller: TestCaller,
    anna: CallParticipant,
    boris: CallParticipant,
}

#[test]
fn every_command_succeeds_against_a_cluster() -> anyhow::Result<()> {
    let (smtp, folder) = (SmtpTestServer::start()?, tempfile::tempdir()?);
    let clock = FakeClock::new(folder.path().join("clock"))?;
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let agent = |hz| CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer);
    let phones =
        Phones { caller: TestCaller::open(&ports)?, anna: agent(700)?, boris: agent(900)? };
    let config = CONFIG
        .replace("ANNA", &phones.anna.port().to_string())
        .replace("BORIS", &phones.boris.port().to_string())
        .replace("CALLER", &phones.caller.phone.address.port().to_string());
    let stt = SttServer::start()?;
    stt.reply(SttReply::text("Please cancel my order."));
    let options = DevClusterOptions {
        dev_flags: vec!["--stt-url".to_owned(), stt.url()],
        environment: clock.environment().to_vec(),
        node_flags: smtp.node_flags(),
        ..DevClusterOptions::one_node(&config)
    };
    let mut cli = Cli::new(DevCluster::start_on(ports, options)?)?;

    configuration::use_contexts(&cli)?;
    cli.wait("doctor", json!({ "ok": true }))?;
    configuration::change_configuration(&cli)?;
    kubectl_habits::check(&cli)?;
    configuration::manage_prompts_and_secrets(&cli)?;
    configuration::manage_tokens(&cli)?;
    configuration::test_speech_menu(&cli)?;
    configuration::manage_flow_drafts(&mut cli)?;
    configuration::manage_flow_data(&cli)?;
    configuration::open_and_close(&cli)?;
    configuration::change_assignments(&cli)?;
    history::sample_calls(&cli)?;
    let call = calls::handle_waiting_calls(&cli, &phones)?;
    calls::control_calls(&cli, &phones, &call)?;
    calls::handle_voicemail(&cli, &phones.caller)?;
    channels::operate_webhook(&cli)?;
    channels::send_sms(&mut cli)?;
    channels::handle_conversation(&cli)?;
    channels::run_campaign(&cli)?;
    history::manage_recordings(&cli, &call)?;
    history::evaluate_call(&cli, &call)?;
    history::read_history(&cli, &call)?;
    history::search_contacts(&cli, &call)?;
    planning::plan_staffing(&cli)?;
    history::print_plain_lists(&cli)?;
    planning::upload_planning_files(&mut cli)?;
    cluster::manage_cluster(&cli)?;
    history::resend_report(&mut cli, &clock)?;
    cli.wait("database resume", json!({ "resumed": [] }))?;
    let postgres = history_db::testing::TestDatabase::postgres();
    cli.wait(&format!("database copy --to {}", postgres.url()), json!({}))?;
    cli.cluster.kill("w1")?;
    cli.wait("database detach", json!({ "detached": true }))?;

    let succeeded = cli.succeeded.borrow();
    let missing: Vec<_> = cli.commands.difference(&succeeded).collect();
    ensure!(missing.is_empty(), "this test must also run these commands: {missing:?}");
    Ok(())
}

impl Cli {
    /// Reads the commands from the man pages, which cordctl generates from its clap definitions.
    fn new(cluster: DevCluster) -> anyhow::Result<Self> {
        let mut cli = Self { cluster, commands: BTreeSet::new(), succeeded: RefCell::default() };
        let pages = tempfile::tempdir()?;
        cli.text(&format!("man {}", pages.path().display()))?;
        for page in fs::read_dir(pages.path())? {
            let page = fs::read_to_string(page?.path())?;
            let synopsis = page.lines().skip_while(|line| *line != ".SH SYNOPSIS").nth(1);
            let synopsis = synopsis.context("a man page has no synopsis")?;
            let (name, arguments) =
                synopsis.split_once("\\fR").context("a synopsis has no name")?;
            if !arguments.contains("<\\fIsubcommands\\fR>") {
                cli.commands.insert(name.trim_start_matches("\\fBcordctl ").replace("\\-", "-"));
            }
        }
        for known in ["status", "history", "history diff", "agent not-ready"] {
            ensure!(cli.commands.contains(known), "{known} is not in {:?}", cli.commands);
        }
        Ok(cli)
    }

    /// Runs a command that must succeed, and returns its output.
    fn text(&self, line: &str) -> anyhow::Result<String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let mut command = Command::new(binary("cordctl")?);
        command.args(&words).args(["--timeout", "60"]).current_dir(self.cluster.dir());
        for variable in ["ENDPOINT", "CLUSTER_CA", "CLUSTER_CERTIFICATE", "CLUSTER_KEY"] {
            command.env_remove(format!("CORDCTL_{variable}"));
        }
        let output =
            command.env("CORDCTL_CONFIG", "contexts.yaml").stdin(Stdio::null()).output()?;
        ensure!(output.status.success(), "cordctl {line}: {}", combined_output(&output));
        let mut names = (1..=words.len()).rev().map(|count| words[..count].join(" "));
        self.succeeded.borrow_mut().extend(names.find(|name| self.commands.contains(name)));
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Runs a command that must succeed, and returns its JSON output.
    fn run(&self, line: &str) -> anyhow::Result<Value> {
        let text = self.text(&format!("{line} -o json"))?;
        serde_json::from_str(&text).with_context(|| format!("cordctl {line} printed {text:?}"))
    }

    /// Runs a command whose JSON output must include `expected`.
    fn expect(&self, line: &str, expected: impl Into<Value>) -> anyhow::Result<Value> {
        let (output, expected) = (self.run(line)?, expected.into());
        ensure!(includes(&output, &expected), "cordctl {line}: {output} lacks {expected}");
        Ok(output)
    }

    /// Repeats a command until its JSON output includes `expected`.
    fn wait(&self, line: &str, expected: impl Into<Value>) -> anyhow::Result<Value> {
        let (expected, mut last) = (expected.into(), String::new());
        let output = wait_for(&format!("cordctl {line}"), || {
            self.expect(line, expected.clone()).map_err(|error| last = format!("{error:#}")).ok()
        });
        output.context(last)
    }

    /// Calls the queue `support`, and returns the SIP Call-ID and the ID of the waiting call.
    fn queue_call(&self, caller: &TestCaller) -> anyhow::Result<(String, String)> {
        let (sip_call, _) = caller.call(self.cluster.sip(1), "5000")?;
        let queue = self.wait("queue show support", json!({ "calls_waiting": 1 }))?;
        let call = queue["waiting"][0]["call"].as_str().context("the waiting call has no ID")?;
        Ok((sip_call, call.to_owned()))
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        Ok(fs::write(self.cluster.dir().join(name), text)?)
    }

    /// Checks that a file is a WAV file with at least half a second of audio.
    fn check_wav(&self, name: &str) -> anyhow::Result<()> {
        let bytes = fs::read(self.cluster.dir().join(name))?;
        ensure!(bytes.starts_with(b"RIFF") && bytes.len() > 8_000, "{name}: {} bytes", bytes.len());
        Ok(())
    }
}

/// Returns true if `actual` has every field of `expected`, and a match for every item of its arrays.
fn includes(actual: &Value, expected: &Value) -> bool {
    match (actual, expected) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(name, expected)| includes(&actual[name], expected))
        }
        (Value::Array(items), Value::Array(expected)) => {
            expected.iter().all(|expected| items.iter().any(|item| includes(item, expected)))
        }
        _ => actual == expected,
    }
}
