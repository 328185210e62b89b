//! The cluster with the tenants `quiet` and `busy`, and the quiet tenant's requests.

use std::{
    fs,
    net::{SocketAddr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::{Database, testing::TestDatabase};
use mtls::{AccessRole, CertificateFiles, ClusterTls, ExpectedServerIdentity};
use proto::v1::{
    RecognitionOutcome, RecognizeRequest, SpeechGrammar,
    speech_recognition_client::SpeechRecognitionClient,
};
use tests::{
    audio::test_tones::{G711Law, sine_second},
    condition_polling::wait_for_command,
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};
use tokio::{runtime::Runtime, time::sleep};
use tonic::transport::{Channel, Endpoint};

use super::{Resource, mock_services::MockServices};
use crate::LoadTestOptions;

/// `MOCK` stands for the address of the mock services.
const CONFIG: &str = "\
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32] }
--- { kind: Queue, name: recorded, tenant: quiet, wrap_up_seconds: 0, answer: on-agent, recording: always }
--- { kind: Number, name: '5001', tenant: quiet, route: { flow: lookup } }
--- { kind: Number, name: '5002', tenant: quiet, route: { queue: recorded } }
--- { kind: Flow, name: lookup, tenant: quiet, steps: [
      { http-lookup: 'http://MOCK/crm', keep: { tier: tier }, within: 10s },
      { http-lookup: 'http://MOCK/done/{caller}/{tier}', keep: { tier: tier } }] }
--- { kind: Queue, name: recorded, tenant: busy, recording: always }
--- { kind: Number, name: '6001', tenant: busy, route: { flow: lookup } }
--- { kind: Flow, name: lookup, tenant: busy, steps: [
      { http-lookup: 'http://MOCK/hang', keep: { tier: tier }, within: 10s }] }
--- { kind: Queue, name: unstaffed, tenant: quiet }
--- { kind: Number, name: '5003', tenant: quiet, route: { queue: unstaffed } }
--- { kind: Queue, name: unstaffed, tenant: busy }
--- { kind: Number, name: '6003', tenant: busy, route: { queue: unstaffed } }
";
const QUIET_WEBHOOK: &str = "\
--- { kind: Webhook, name: crm, tenant: quiet, url: 'http://MOCK/done', secret: signing, events: [call.offered] }
";
const TENANTS: &str = "--- { kind: Tenant, name: quiet }\n--- { kind: Tenant, name: busy }\n";
const SIGNING_KEY: &str = "whsec_bG9hZGxvYWRsb2FkbG9hZGxvYWRsb2Fk";
const AGENTS: usize = 20;
/// The most webhooks that a tenant can have.
const BUSY_WEBHOOKS: usize = 20;
/// Four weeks of 2,000 agents, who log in, take a break and log out every day.
const AGENT_HISTORY: &str = "
    INSERT INTO stored_agent_states (tenant, agent, state, started_at, ended_at, duration_ms)
    SELECT 'busy', 'agent' || agent, (ARRAY['ready', 'not-ready', 'ready', 'logged-out'])[step + 1],
        start, start + interval '6 hours', 21600000
    FROM generate_series(1, 2000) agent, generate_series(0, 27) day, generate_series(0, 3) step,
        LATERAL (SELECT timestamptz '2026-02-01' + (day * 4 + step) * interval '6 hours') s(start)";
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The length of a recorded call in packets of 20 ms.
const RECORDED_PACKETS: u16 = 15;

/// The cluster and its database, which stop in this order when they are dropped.
pub(super) struct Processes {
    pub(super) cluster: DevCluster,
    _postgres: TestDatabase,
}

/// The clients of both tenants.
pub(super) struct TwoTenants {
    pub(super) services: Arc<MockServices>,
    pub(super) database: Database,
    pub(super) busy: TenantClient,
    quiet: TenantClient,
    callers: SipTestPhone,
    _agents: SipTestPhone,
    rtp: UdpSocket,
    gateway: SocketAddr,
    last_caller: AtomicU64,
}

/// Sends one tenant's requests to the desk, and to a node as a gateway would.
pub(super) struct TenantClient {
    number: u32,
    token: String,
    desk: SocketAddr,
    http: reqwest::Client,
    node: Channel,
}

/// A call, which ends when it is dropped.
pub(super) struct Call<'a> {
    phone: &'a SipTestPhone,
    id: String,
}

impl TwoTenants {
    /// Starts and configures the cluster.
    pub(super) fn start(
        options: &LoadTestOptions,
        runtime: &Runtime,
    ) -> anyhow::Result<(Processes, Self)> {
        // This fails harmlessly if a crypto provider is already installed.
        let _ = mtls::crypto_provider().install_default();
        let _context = runtime.enter();
        let services = runtime.block_on(MockServices::start())?;
        let postgres = TestDatabase::postgres();
        let mut cluster = DevCluster::start(DevClusterOptions {
            program: Some(options.cordboard.clone()),
            rtp_ports: 2_000,
            dev_flags: vec![format!("--database={}", postgres.url())],
            environment: vec![
                ("CORDBOARD_STT_URL", format!("http://{}", services.address)),
                ("CORDBOARD_STT_CONCURRENCY", "8".to_owned()),
            ],
            ..DevClusterOptions::with_config(TENANTS)
        })?
        .without_logs();

        let rtp = cluster.ports.socket()?;
        let phone = |policy| {
            SipTestPhone::new(cluster.ports.socket()?, rtp.local_addr()?, &[G711Law::Mu], policy)
        };
        let callers = phone(CallAnswerPolicy::Reject(603))?;
        let agents = phone(CallAnswerPolicy::Answer)?;
        let quiet = TenantClient::create(&mut cluster, "quiet")?;
        let busy = TenantClient::create(&mut cluster, "busy")?;

        // The cluster refuses recording until the worker has connected.
        let documents = documents(services.address, agents.address);
        wait_for_command("the worker", || cluster.apply(&documents).ok())
            .or_else(|_| cluster.apply(&documents))?;
        cluster.wait_for_agent("agent1", "ready")?;

        let tenants = Self {
            services,
            database: postgres.open(),
            busy,
            quiet,
            callers,
            _agents: agents,
            rtp,
            gateway: cluster.sip(1),
            last_caller: AtomicU64::new(7_700_000_000),
        };
        runtime.block_on(tenants.execute(AGENT_HISTORY))?;
        runtime.block_on(tenants.execute("ANALYZE stored_agent_states"))?;
        Ok((Processes { cluster, _postgres: postgres }, tenants))
    }

    /// Makes one request of the quiet tenant, and returns its latency.
    pub(super) async fn probe(&self, resource: Resource) -> anyhow::Result<Duration> {
        let mut started = Instant::now();
        match resource {
            // The flow's second lookup is sent only if the first has stored its value.
            Resource::Lookups => self.call_until_done("5001").await?,
            Resource::Webhooks => self.call_until_done("5003").await?,
            Resource::Connections => self.quiet.get("/contacts?page_size=50").await?,
            Resource::Speech => self.quiet.recognize().await?,
            Resource::RecordingJobs => {
                let caller = self.recorded_call().await?;
                started = Instant::now();
                let sql = format!(
                    "SELECT COUNT(*) FROM recordings WHERE caller = '{caller}' AND state = 'ready'"
                );
                while self.count(&sql).await? == 0 {
                    sleep(2 * POLL_INTERVAL).await;
                }
            }
        }
        Ok(started.elapsed())
    }

    pub(super) fn call(&self, number: &str, caller: &str) -> Call<'_> {
        Call { phone: &self.callers, id: self.callers.call(self.gateway, number, caller) }
    }

    pub(super) fn next_caller(&self) -> String {
        self.last_caller.fetch_add(1, Ordering::Relaxed).to_string()
    }

    pub(super) async fn count(&self, sql: &str) -> anyhow::Result<i64> {
        Ok(self.database.fetch_one(sql, &[]).await?)
    }

    /// Commits one statement, and returns the number of rows that it has changed.
    pub(super) async fn execute(&self, sql: &str) -> anyhow::Result<u64> {
        let mut transaction = self.database.begin().await?;
        let changed = transaction.execute(sql, &[]).await?;
        transaction.commit().await?;
        Ok(changed)
    }

    async fn call_until_done(&self, number: &str) -> anyhow::Result<()> {
        let caller = self.next_caller();
        let done = self.services.expect(&caller);
        let _call = self.call(number, &caller);
        Ok(done.await?)
    }

    /// Talks to an agent briefly, hangs up, and returns the caller ID.
    async fn recorded_call(&self) -> anyhow::Result<String> {
        let caller = self.next_caller();
        let call = self.call("5002", &caller);
        let media = loop {
            let answered =
                self.callers.get_call(&call.id).filter(|it| it.state == TestCallState::Up);
            match answered.and_then(|call| call.media) {
                Some(media) => break media,
                None => sleep(POLL_INTERVAL).await,
            }
        };

        let tone = sine_second(440, 8_000.0, G711Law::Mu);
        for (sequence, payload) in (0..RECORDED_PACKETS).zip(tone.chunks(160)) {
            let mut packet = vec![0x80, G711Law::Mu.payload_type()];
            packet.extend(sequence.to_be_bytes());
            packet.extend((u32::from(sequence) * 160).to_be_bytes());
            packet.extend(u32::from(media.port()).to_be_bytes());
            packet.extend(payload);
            self.rtp.send_to(&packet, media)?;
            sleep(Duration::from_millis(20)).await;
        }
        Ok(caller)
    }
}

impl TenantClient {
    /// Creates the tenant's API token and its webhooks' signing key.
    fn create(cluster: &mut DevCluster, name: &str) -> anyhow::Result<Self> {
        let key = cluster.dir().join("signing.key");
        fs::write(&key, SIGNING_KEY)?;
        let key = key.to_string_lossy();
        cluster.query(&["--tenant", name, "secret", "set", "signing", "--from-file", &key])?;

        let create = ["token", "create", "load", "--role", "admin", "--rate-limit", "1000000"];
        let created = cluster.query(&[&["--tenant", name], &create[..]].concat())?;
        let tenants = cluster.query(&["tenant", "list"])?;
        let row = tenants.as_array().and_then(|rows| rows.iter().find(|row| row["name"] == name));
        let number = row.and_then(|row| row["number"].as_u64()).context("the tenant is missing")?;

        let files =
            CertificateFiles::in_folder(&cluster.dir().join("tls"), "g1", AccessRole::Gateway);
        let node = Endpoint::from_shared(format!("http://{}", cluster.process("n1")?.grpc))?;
        Ok(Self {
            number: number.try_into()?,
            token: created["token"].as_str().context("no token was created")?.to_owned(),
            desk: cluster.desk()?,
            http: reqwest::Client::builder().no_proxy().build()?,
            node: ClusterTls::load(files)?.connect_lazily(&node, ExpectedServerIdentity::AnyNode),
        })
    }

    pub(super) async fn get(&self, path: &str) -> anyhow::Result<()> {
        let request = self.http.get(format!("http://{}/api/v1{path}", self.desk));
        let response = request.bearer_auth(&self.token).send().await?;
        let (status, body) = (response.status(), response.text().await?);
        ensure!(status.is_success(), "{status}: {body}");
        Ok(())
    }

    /// Has a second of audio recognised.
    pub(super) async fn recognize(&self) -> anyhow::Result<()> {
        let request = RecognizeRequest {
            samples: vec![0x41; 16_000].into(),
            grammar: Some(SpeechGrammar::default()),
            tenant_number: self.number,
        };
        let result = SpeechRecognitionClient::new(self.node.clone()).recognize(request).await?;
        ensure!(
            result.get_ref().outcome() != RecognitionOutcome::EngineFailed,
            "the engine failed"
        );
        Ok(())
    }
}

impl Call<'_> {
    /// Returns true once the cluster has answered the call.
    pub(super) fn is_answered(&self) -> bool {
        self.phone.get_call(&self.id).is_some_and(|call| call.state == TestCallState::Up)
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        match self.phone.get_call(&self.id).map(|call| call.state) {
            Some(TestCallState::Up) => self.phone.hang_up(&self.id),
            Some(TestCallState::Calling) => self.phone.cancel(&self.id),
            _ => {}
        }
    }
}

fn documents(services: SocketAddr, agents: SocketAddr) -> String {
    let mut text = CONFIG.to_owned();
    for agent in 1..=AGENTS {
        text += &format!(
            "--- {{ kind: Agent, name: agent{agent}, tenant: quiet, queues: [recorded], start: ready, \
             contact: 'sip:agent{agent}@{agents}' }}\n"
        );
    }
    text.replace("MOCK", &services.to_string())
}

/// Returns the webhooks of both tenants, which would disturb the other resources' measurements.
pub(super) fn webhook_documents(services: SocketAddr) -> String {
    let mut text = QUIET_WEBHOOK.to_owned();
    // Half of the endpoints hang, and the others keep the database busy.
    for webhook in 0..BUSY_WEBHOOKS {
        let path = if webhook % 2 == 0 { "hang" } else { "busy" };
        text += &format!(
            "--- {{ kind: Webhook, name: hook{webhook}, tenant: busy, url: 'http://MOCK/{path}', \
             secret: signing, events: [call.offered], concurrency_max: 1000 }}\n"
        );
    }
    text.replace("MOCK", &services.to_string())
}
