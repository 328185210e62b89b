//! A cluster with every kind of dependency, each of which a test can stop, use and repair.

use std::{fs, path::Path, sync::Arc, time::Duration};

use anyhow::{Context as _, bail, ensure};
use history_db::testing::TestDatabase;
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{hold_for, wait_for},
    fixtures::{conversation_fixture::ConversationFixture, speech_fixture::synthesise},
    http_client,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions},
    },
    servers::{
        mail_servers::{self, MailServers},
        stoppable_servers::StoppableServer,
        third_party_servers::SmtpTestServer,
    },
};

/// The words in capitals stand for the addresses of the test's servers.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, summaries: true, egress_allow: [127.0.0.1], sso: { issuer: 'http://IDP', client: cordboard } }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], options_seconds: 5, hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Prompt, name: question, file: question.wav }
--- { kind: Queue, name: support, mail_to: [lead@example.com] }
--- { kind: Flow, name: lookup, steps: [{ http-lookup: 'http://CRM/', within: 10s, keep: { tier: tier } }, { queue: support }] }
--- { kind: Flow, name: speech, steps: [{ ask: question, intents: { billing: { phrases: [invoice], queue: support } } }] }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: support } }] }
--- { kind: Number, name: '5010', route: { flow: lookup } }
--- { kind: Number, name: '5011', route: { flow: speech } }
--- { kind: Number, name: '5012', route: { flow: mailbox } }
--- { kind: Number, name: '5013', recording: always, route: { flow: speech } }
--- { kind: Queue, name: tickets, channel: chat }
--- { kind: Inbox, name: tickets, type: api, route: { queue: tickets } }
--- { kind: SmsProvider, name: carrier, sender: '+4930555000', http: { url: 'http://SMSC/send?to={to}&text={text}' } }
--- { kind: Webhook, name: archive, url: 'http://RECEIVER/', secret: signing, events: [call.ended] }
";
const SIGNING_SECRET: &str = "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu";
pub(super) const OTHER_MASTER_KEY: &str = "b3RoZXJvdGhlcm90aGVyb3RoZXJvdGhlcm90aGVyMDA=";
const QUESTION_HZ: u32 = 1_500;
const BEEP_HZ: f64 = 1_000.0;
/// How long a caller speaks or is recorded.
const TALK_TIME: Duration = Duration::from_secs(3);

pub(super) struct Installation {
    pub(super) cluster: DevCluster,
    pub(super) crm: StoppableServer,
    /// The flags that give another worker the dependencies of `w1`.
    pub(super) worker_flags: Vec<String>,
    carrier: StoppableServer,
    database: TestDatabase,
    identity_provider: StoppableServer,
    receiver: StoppableServer,
    sms_provider: StoppableServer,
    stt: StoppableServer,
    tts: StoppableServer,
    language_model: StoppableServer,
    _smtp: SmtpTestServer,
    /// The servers of an e-mail inbox, once a test has needed them.
    mail: Option<MailServers>,
    /// Holds the SMTP password and the voicemail store.
    files: TempDir,
    prompts_created: usize,
}

impl Installation {
    pub(super) fn start(nodes: u64, database: TestDatabase) -> anyhow::Result<Self> {
        let files = TempDir::new()?;
        let question = files.path().join("question.wav");
        test_tones::write_wav(&question, QUESTION_HZ, 20_000)?;
        let speech = files.path().join("speech.wav");
        test_tones::write_wav(&speech, QUESTION_HZ, 500)?;
        let speech = fs::read(speech)?;

        let json_server = |body: Value| StoppableServer::http(|_| body.to_string().into_bytes());
        let stt = json_server(json!({ "text": "my invoice" }))?;
        let tts = StoppableServer::http(|_| speech)?;
        let language_model =
            json_server(json!({ "choices": [{ "message": { "content": "{}" } }] }))?;

        let smtp = SmtpTestServer::start()?;
        let mut node_flags = smtp.node_flags();
        let password = files.path().join("smtp-password");
        for flag in &mut node_flags {
            if let Some(file) = flag.strip_prefix("--mail-password-file=") {
                fs::copy(file, &password)?;
                *flag = format!("--mail-password-file={}", password.display());
            }
        }
        let voicemail = files.path().join("voicemail");
        fs::create_dir(&voicemail)?;
        node_flags.push(format!("--voicemail-store=file://{}", voicemail.display()));
        node_flags.push(format!("--tts-url=http://{}", tts.address));
        node_flags.push(format!("--llm-url=http://{}", language_model.address));

        let dev_flags = vec![
            format!("--stt-url=http://{}", stt.address),
            format!("--database={}", database.url()),
        ];
        let worker_flags = [node_flags.as_slice(), &dev_flags].concat();
        let options = DevClusterOptions {
            nodes,
            node_flags,
            dev_flags,
            ..DevClusterOptions::with_config("")
        };
        let mut installation = Self {
            cluster: DevCluster::start_on(Arc::new(ReservedPortRange::reserve()?), options)?,
            crm: json_server(json!({ "tier": "gold" }))?,
            carrier: StoppableServer::sip()?,
            identity_provider: StoppableServer::http(|address| {
                let issuer = format!("http://{address}");
                let metadata = json!({
                    "issuer": issuer, "authorization_endpoint": issuer, "token_endpoint": issuer,
                    "jwks_uri": issuer, "keys": [],
                });
                metadata.to_string().into_bytes()
            })?,
            receiver: json_server(json!({}))?,
            sms_provider: json_server(json!({}))?,
            worker_flags,
            database,
            stt,
            tts,
            language_model,
            _smtp: smtp,
            mail: None,
            files,
            prompts_created: 0,
        };
        let dir = installation.cluster.dir().display().to_string();
        installation.worker_flags.extend([
            format!("--recording-store={dir}/recordings"),
            format!("--recording-master-key={dir}/recording-master.key"),
        ]);
        installation.configure()?;
        Ok(installation)
    }

    fn configure(&mut self) -> anyhow::Result<()> {
        let secret = self.files.path().join("signing");
        fs::write(&secret, SIGNING_SECRET)?;
        self.cordctl(&["secret", "set", "signing", "--from-file", &secret.to_string_lossy()])?;

        let config = CONFIG
            .replace("CARRIER", &self.carrier.address.port().to_string())
            .replace("CRM", &self.crm.address.to_string())
            .replace("IDP", &self.identity_provider.address.to_string())
            .replace("SMSC", &self.sms_provider.address.to_string())
            .replace("RECEIVER", &self.receiver.address.to_string());
        let file = self.files.path().join("centre.yaml");
        fs::write(&file, config)?;
        self.cordctl(&["apply", "--wait", "-f", &file.to_string_lossy()])?;

        let cluster = &mut self.cluster;
        cluster.query_until(&["recording", "key", "list"], |keys| keys[0].is_object())?;
        wait_for("the gateway has the configuration and its prompt", || {
            let version = cluster.metric("g1", "cordboard_gateway_directory_version").ok()?;
            let latest = cluster.metric("n1", "cordboard_node_directory_version").ok()?;
            let missing = cluster.metric("g1", "cordboard_gateway_prompts_missing").ok()?;
            (version == latest && missing == 0.0).then_some(())
        })
    }

    /// Runs `cordctl`, which must succeed, and returns its output.
    pub(super) fn cordctl(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let output = self.cluster.cordctl(arguments)?;
        ensure!(output.status.success(), "{arguments:?}: {}", combined_output(&output));
        Ok(combined_output(&output))
    }

    /// Stops or repairs the dependency of this kind.
    pub(super) fn set_working(&mut self, kind: &str, is_working: bool) -> anyhow::Result<()> {
        let status = if is_working { 200 } else { StoppableServer::STOPPED };
        match kind {
            "database" if is_working => self.database.start(),
            "database" => self.database.kill(),
            "recording_store" => swap(&self.cluster.dir().join("recordings"), "", is_working)?,
            "master_key" => {
                self.cluster.kill("w1")?;
                swap(
                    &self.cluster.dir().join("recording-master.key"),
                    OTHER_MASTER_KEY,
                    is_working,
                )?;
                self.cluster.restart("w1")?;
            }
            "voicemail_store" => swap(&self.files.path().join("voicemail"), "", is_working)?,
            "smtp" => swap(&self.files.path().join("smtp-password"), "expired", is_working)?,
            "speech_to_text" => self.stt.respond_with(status),
            "text_to_speech" => self.tts.respond_with(status),
            "language_model" => self.language_model.respond_with(status),
            // A SIP request to a silent host fails only after 32 seconds.
            "trunk" => self.carrier.respond_with(if is_working { 200 } else { 503 }),
            "sms_provider" => self.sms_provider.respond_with(status),
            "inbox_imap" | "inbox_smtp" => {
                self.set_mailbox_password(if is_working {
                    mail_servers::SECRET
                } else {
                    "expired"
                })?;
            }
            "lookup" => self.crm.respond_with(status),
            "webhook" => self.receiver.respond_with(status),
            "identity_provider" => self.identity_provider.respond_with(status),
            _ => bail!("the test cannot stop a dependency of the kind {kind}"),
        }
        Ok(())
    }

    fn set_mailbox_password(&mut self, password: &str) -> anyhow::Result<()> {
        mail_servers::set_secret(&self.cluster, password)?;
        if self.mail.is_none() {
            let servers = MailServers::start(&self.cluster.ports)?;
            self.cluster.apply(&servers.inbox(&servers.password_logins(), ""))?;
            self.mail = Some(servers);
        }
        Ok(())
    }

    /// Does what makes the cluster use the dependency of this kind. The use itself may fail.
    pub(super) fn use_once(&mut self, kind: &str) -> anyhow::Result<()> {
        match kind {
            "database" | "trunk" | "inbox_imap" | "inbox_smtp" => {}
            "recording_store" => self.call("5013", Self::stay_connected)?,
            "master_key" => _ = self.cluster.cordctl(&["recording", "list"])?,
            "voicemail_store" | "smtp" => self.call("5012", |caller, call| {
                caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
                caller.rtp.say(&test_tones::sine_second(1_900, 8_000.0, G711Law::Mu).repeat(3));
                Self::stay_connected(caller, call)
            })?,
            "speech_to_text" => self.call("5011", |caller, _| {
                caller.wait_for_tone("the question", QUESTION_HZ.into())?;
                let before = self.stt.requests();
                caller.rtp.say(&synthesise("I have a question about my invoice")?);
                wait_for("the engine is asked", || (self.stt.requests() > before).then_some(()))
            })?,
            "text_to_speech" => {
                self.prompts_created += 1;
                let number = self.prompts_created;
                self.cluster
                    .apply(&format!("{{ kind: Prompt, name: p{number}, text: Text {number} }}"))?;
            }
            "language_model" => {
                let api = ConversationFixture::connect(&*self.cluster)?.api;
                let id = api.post_message("tickets", "kim", "m1", "Where is my parcel?")?;
                self.cluster.query_until(&["conversation", "list"], |open| open[0]["id"] == id)?;
                api.post("/summaries", &json!({ "conversation_id": id, "is_handover": true }))?;
                self.cluster.query(&["token", "revoke", "test"])?;
            }
            "sms_provider" => _ = self.cordctl(&["sms", "send", "+4915112340001", "Hello"])?,
            "lookup" | "webhook" => self.call("5010", |_, _| {
                self.cluster
                    .query_until(&["queue", "list"], |it| it[0]["calls_waiting"] == 1)
                    .map(drop)
            })?,
            "identity_provider" => {
                http_client::post(self.cluster.desk()?, "/api/Desk/BeginLogIn", "", "{}")?;
            }
            _ => bail!("the test cannot use a dependency of the kind {kind}"),
        }
        Ok(())
    }

    /// Calls a number, and hangs up when `during` returns.
    fn call(
        &self,
        number: &str,
        during: impl FnOnce(&TestCaller, &str) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let caller = TestCaller::open(&self.cluster.ports)?;
        let (call, _) = caller.call(self.cluster.sip(1), number)?;
        during(&caller, &call)?;
        caller.phone.hang_up(&call);
        self.cluster.query_until(&["call", "list"], |calls| calls[0].is_null()).map(drop)
    }

    fn stay_connected(caller: &TestCaller, call: &str) -> anyhow::Result<()> {
        let is_up = || caller.phone.get_call(call).is_some_and(|it| it.state == TestCallState::Up);
        hold_for("the call stays connected", TALK_TIME, is_up)
    }
}

/// Moves a file or a folder away and puts a file with these contents in its place, or undoes that.
fn swap(path: &Path, contents: &str, is_undo: bool) -> anyhow::Result<()> {
    let original = path.with_extension("original");
    if is_undo {
        fs::remove_file(path)?;
        return fs::rename(original, path).context("cannot put the original back");
    }
    fs::rename(path, original)?;
    Ok(fs::write(path, contents)?)
}
