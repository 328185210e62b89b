//! A cluster that uses every feature that has a dashboard. Its CRM is slow, its SMTP password is
//! wrong, and nothing listens at the URL of the webhook `archive`.

use std::{
    fs,
    net::{SocketAddr, TcpStream},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tempfile::NamedTempFile;
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{hold_for, wait_for},
    fixtures::{
        call_fixture::{CallFixture, CallParticipant},
        campaign_fixture::contact_number,
        conversation_fixture::ConversationClient,
        database_fixture::{SMPP_PASSWORD, write_list},
        speech_fixture::synthesise,
    },
    http_client,
    phones::{
        sip_test_phone::{CallAnswerPolicy, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::{cli_runner::combined_output, dev_cluster::DevClusterOptions},
    servers::{
        mock_crm::MockCrm,
        sms_carrier::SmsCarrier,
        stt_server::{SttReply, SttServer},
        third_party_servers::SmtpTestServer,
    },
};

/// The words in capitals stand for the addresses and ports of the test's servers. The tenant `acme`
/// has a queue with the same name as one of `main`'s.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, zone: Europe/Berlin, egress_allow: [127.0.0.1] }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Prompt, name: question, file: question.wav }
--- { kind: Flow, name: front, steps: [{ http-lookup: 'http://CRM/', within: 10s, keep: { tier: tier } }, { ask: question, intents: { billing: { phrases: [invoice], queue: support } } }] }
--- { kind: Number, name: '5010', recording: always, route: { flow: front } }
--- { kind: Number, name: '5011', recording: always, route: { queue: support } }
--- { kind: Queue, name: unstaffed, mail_to: [lead@example.com] }
--- { kind: Number, name: '5012', route: { queue: unstaffed } }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: unstaffed } }] }
--- { kind: Number, name: '5013', route: { flow: mailbox } }
--- { kind: Campaign, name: renewals, queue: sales, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00] }
--- { kind: SmsProvider, name: carrier, sender: '+4930555000', smpp: { host: 127.0.0.1, port: SMSC, system_id: acme, secret: smpp-password } }
--- { kind: Webhook, name: crm, url: 'http://RECEIVER/webhook', secret: signing, events: [call.ended] }
--- { kind: Webhook, name: archive, url: 'http://127.0.0.1:CLOSED/', secret: signing, events: [call.ended] }
--- { kind: Queue, name: web-support, channel: chat, service_level_seconds: 600 }
--- { kind: Inbox, name: messenger, type: api, route: { queue: web-support } }
--- { kind: Agent, name: tina, queues: [web-support] }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: support, tenant: acme }
";
const SECRETS: [(&str, &str); 2] =
    [("smpp-password", SMPP_PASSWORD), ("signing", "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu")];
/// How long the CRM takes to respond.
pub(super) const CRM_DELAY: Duration = Duration::from_millis(1_200);
const SENTENCE: &str = "I have a question about my invoice";
const QUESTION_HZ: u32 = 1_500;
const BEEP_HZ: f64 = 1_000.0;
const VOICEMAIL_TIME: Duration = Duration::from_secs(3);
const MOBILE_NUMBER: &str = "+4915112340001";

pub(super) struct ContactCentre {
    pub(super) calls: CallFixture,
    pub(super) crm: MockCrm,
    /// The phones of the campaign's contacts.
    carrier: CallParticipant,
    smsc: SmsCarrier,
    desk: SocketAddr,
    /// The header that authenticates an admin in the REST API.
    admin: String,
    _engine: SttServer,
    _smtp: (SmtpTestServer, NamedTempFile),
}

impl ContactCentre {
    /// Starts a cluster that sends its traces to `otlp`.
    pub(super) fn start(ports: Arc<ReservedPortRange>, otlp: &str) -> anyhow::Result<Self> {
        let engine = SttServer::start()?;
        engine.reply(SttReply::text(SENTENCE));

        let smtp = SmtpTestServer::start()?;
        let expired_password = NamedTempFile::new()?;
        fs::write(&expired_password, "expired\n")?;
        let mut node_flags = smtp.node_flags();
        node_flags.retain(|flag| !flag.starts_with("--mail-password-file"));
        node_flags.push(format!("--mail-password-file={}", expired_password.path().display()));

        let options = DevClusterOptions {
            gateways: 2,
            otlp: Some(otlp.to_owned()),
            dev_flags: vec![format!("--stt-url={}", engine.url())],
            node_flags,
            ..DevClusterOptions::with_config("")
        };
        let carrier = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
        let mut calls = CallFixture::start_with_options(ports, options)?;
        let create = ["token", "create", "test", "--role", "admin", "--rate-limit", "1000000"];
        let token = calls.cluster.query(&create)?;
        let token = token["token"].as_str().context("the reply has no token")?;

        let mut centre = Self {
            desk: calls.cluster.desk()?,
            admin: format!("Authorization: Bearer {token}\r\nContent-Type: application/json"),
            calls,
            crm: MockCrm::start_with_delay(CRM_DELAY)?,
            carrier,
            smsc: SmsCarrier::start()?,
            _engine: engine,
            _smtp: (smtp, expired_password),
        };
        centre.configure()?;
        Ok(centre)
    }

    fn configure(&mut self) -> anyhow::Result<()> {
        let dir = self.calls.cluster.dir().to_owned();
        for (name, value) in SECRETS {
            let file = dir.join(name);
            fs::write(&file, value)?;
            self.cordctl(&["secret", "set", name, "--from-file", &file.to_string_lossy()])?;
        }

        test_tones::write_wav(&dir.join("question.wav"), QUESTION_HZ, 30_000)?;
        let config = CONFIG
            .replace("CARRIER", &self.carrier.port().to_string())
            .replace("CRM", &self.crm.address.to_string())
            .replace("SMSC", &self.smsc.smpp_port.to_string())
            .replace("RECEIVER", &self.smsc.http.to_string())
            .replace("CLOSED", &self.calls.ports.next_port()?.to_string());
        let file = dir.join("centre.yaml");
        fs::write(&file, config)?;
        self.cordctl(&["apply", "--wait", "-f", &file.to_string_lossy()])?;

        let cluster = &mut self.calls.cluster;
        cluster.query_until(&["--tenant", "main", "recording", "key", "list"], |keys| {
            keys[0].is_object()
        })?;
        wait_for("the gateway has the configuration and its prompt", || {
            let version = cluster.metric("g1", "cordboard_gateway_directory_version").ok()?;
            let latest = cluster.metric("n1", "cordboard_node_directory_version").ok()?;
            let missing = cluster.metric("g1", "cordboard_gateway_prompts_missing").ok()?;
            (version == latest && missing == 0.0).then_some(())
        })
    }

    /// Runs `cordctl`, which must succeed.
    pub(super) fn cordctl(&self, arguments: &[&str]) -> anyhow::Result<()> {
        let output = self.calls.cluster.cordctl(arguments)?;
        ensure!(output.status.success(), "{arguments:?}: {}", combined_output(&output));
        Ok(())
    }

    /// Makes a recorded call that passes a lookup and a spoken menu, and talks to an agent until
    /// `talk` returns. Returns the call's ID.
    pub(super) fn call_through_ivr(
        &self,
        talk: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<String> {
        let caller = TestCaller::open(&self.calls.ports)?;
        let (call, _) = caller.call(self.calls.sip(), "5010")?;
        caller.wait_for_tone("the question", QUESTION_HZ.into())?;
        caller.rtp.say(&synthesise(SENTENCE)?);

        let anna = &self.calls.anna;
        let anna_call = anna.wait_for_new_call(0)?.id;
        anna.send_tone(&anna_call)?;
        caller.wait_for_tone("the agent", anna.hz.into())?;
        let id = self.calls.call_id()?;
        talk()?;

        caller.phone.hang_up(&call);
        anna.wait_for_hangup(&anna_call)?;
        Ok(id)
    }

    /// Calls a queue without agents, and hangs up when `wait` returns.
    pub(super) fn abandon_call(
        &self,
        wait: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let caller = TestCaller::open(&self.calls.ports)?;
        let (call, _) = caller.call(self.calls.sip(), "5012")?;
        wait()?;
        caller.phone.hang_up(&call);
        Ok(())
    }

    /// Calls a number that is not configured.
    pub(super) fn call_unknown_number(&self) -> anyhow::Result<()> {
        let call = self.calls.dial("4711");
        let phone = &self.calls.customer.phone;
        phone.wait(&call, "rejected", |it| matches!(it.state, TestCallState::Ended(_))).map(drop)
    }

    /// Leaves a voicemail, which the cluster then tries to e-mail.
    pub(super) fn leave_voicemail(&self) -> anyhow::Result<()> {
        let caller = TestCaller::open(&self.calls.ports)?;
        let (call, media) = caller.call(self.calls.sip(), "5013")?;
        caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
        caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(1_900, 8_000.0, G711Law::Mu));

        let is_up = || caller.phone.get_call(&call).is_some_and(|it| it.state == TestCallState::Up);
        hold_for("the call stays connected", VOICEMAIL_TIME, is_up)?;
        caller.phone.hang_up(&call);
        Ok(())
    }

    /// Runs a campaign with one contact, who talks until `talk` returns.
    pub(super) fn run_campaign(
        &self,
        talk: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let list = self.calls.cluster.dir().join("contacts.csv");
        write_list(&list, std::iter::once(contact_number(0)))?;
        let list = list.to_string_lossy();
        self.cordctl(&["--tenant", "main", "campaign", "import", "renewals", &list, "--yes"])?;
        self.cordctl(&["--tenant", "main", "campaign", "start", "renewals"])?;

        let call = self.carrier.wait_for_new_call(0)?.id;
        self.calls.clara.wait_for_new_call(0)?;
        talk()?;
        self.carrier.phone.hang_up(&call);
        Ok(())
    }

    /// Sends a text message, to which the recipient replies.
    pub(super) fn exchange_sms(&self) -> anyhow::Result<()> {
        let message = json!({ "to": MOBILE_NUMBER, "text": "Your parcel is here." }).to_string();
        let status = self.rest("POST /api/v1/sms/messages", &message)?;
        ensure!((200..300).contains(&status), "the message was refused with status {status}");

        self.smsc.wait_for_submit(MOBILE_NUMBER)?;
        self.smsc.reply(MOBILE_NUMBER, &["Thank you"])
    }

    /// Starts a chat, which an agent accepts when `wait` returns.
    pub(super) fn accept_chat(
        &self,
        wait: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let credentials = self.admin.lines().next().unwrap_or_default().to_owned();
        let api = ConversationClient { desk: self.desk, credentials };
        let conversation = api.post_message("messenger", "customer-7", "m1", "Hello")?;
        wait()?;
        self.cordctl(&["--tenant", "main", "agent", "login", "tina"])?;
        self.cordctl(&["--tenant", "main", "agent", "ready", "tina"])?;
        api.accept(&conversation).map(drop)
    }

    /// Logs an agent in, and returns the WebSocket of a browser tab that receives live updates.
    pub(super) fn open_browser_tab(&self) -> anyhow::Result<TcpStream> {
        let login = json!({ "name": "boris", "password": "boris-secret" }).to_string();
        let (head, body) = http_client::post(self.desk, "/api/Desk/LogIn", "", &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        http_client::open_live_socket(self.desk, cookie.context(body)?)
    }

    /// Requests a path that the REST API does not have.
    pub(super) fn request_unknown_path(&self) -> anyhow::Result<()> {
        let status = self.rest("GET /api/v1/nothing", "")?;
        ensure!(status == 404, "an unknown path has the status {status}");
        Ok(())
    }

    /// Makes every write to the recording store fail, as a full bucket does, and records a call.
    pub(super) fn record_call_without_store(&self) -> anyhow::Result<()> {
        let store = self.calls.cluster.dir().join("recordings");
        fs::rename(&store, store.with_extension("moved"))?;
        fs::write(&store, "")?;

        let anna = &self.calls.anna;
        let earlier_calls = anna.phone.calls().len();
        let call = self.calls.dial("5011");
        let anna_call = anna.wait_for_new_call(earlier_calls)?.id;
        self.calls.check_two_way_audio(&call, anna, &anna_call)?;
        self.calls.hang_up(&call, anna, &anna_call)
    }

    /// Sends a REST request as an admin, and returns the HTTP status.
    fn rest(&self, line: &str, body: &str) -> anyhow::Result<u16> {
        let (head, _) = http_client::send(self.desk, line, &self.admin, body)?;
        Ok(head.split(' ').nth(1).context("the response has no status")?.parse()?)
    }
}
