//! Benchmarks a whole contact centre: agents, supervisors and wallboards with open tabs, calls in a
//! steady state, recordings, PostgreSQL and webhooks. At the end, one of two desk servers is killed.

pub(super) mod business_units;
mod call_traffic;
mod centre_config;
mod event_latency;
mod second_desk;
mod simulated_tabs;

use std::{
    fs,
    net::SocketAddr,
    sync::{Arc, atomic::Ordering::Relaxed},
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Map, Value, json};
use tests::{benchmark_statistics::round, condition_polling::wait_with_timeout};
use tokio::runtime::Runtime;

use self::{
    call_traffic::CallTraffic,
    centre_config::{BROWSER_AGENTS, CentreSize, PASSWORD, WEBHOOK_SECRET},
    second_desk::SecondDesk,
    simulated_tabs::{Crowd, Page, Tab},
};
use super::{
    LoadTestOptions,
    centre_phones::CentrePhones,
    conversation_audio::{Conversation, ConversationSender},
    desk_client::{Credentials, DeskClient, with_retries},
    load_test_cluster::{CallAnswerTiming, ClusterLayout, LoadTestCluster},
    load_test_phones::lock,
    measurements::{Progress, Samples, at_most, ensure_sampled},
    postgres_server::PostgresServer,
    process_usage::{raise_open_files_limit, resident_bytes},
    real_browsers::RealBrowsers,
    role_usage::{ROLES, RoleMeter},
};

const GATEWAYS: u16 = 2;
/// Every leg needs a port. The ports of other tests lie below this range.
const RTP_PORTS: std::ops::Range<u16> = 34_000..62_000;
/// Open files for other purposes than tabs, such as the connections for requests.
const SPARE_FILES: u64 = 3_000;
const LOGINS_AT_ONCE: usize = 16;
/// Tabs are opened only while few others wait for their first data, and few of their requests are open.
const LOADING_MAX: usize = 64;
const LIVE_TIMEOUT: Duration = Duration::from_secs(120);
const WARM_UP: Duration = Duration::from_secs(15);
/// The target for recovery. The cluster is watched at least this long after a desk server is killed.
const RECOVERY_TARGET: Duration = Duration::from_secs(30);

/// The centre and its load. The fields are dropped in this order, so the load ends first.
struct WholeCentre {
    browsers: RealBrowsers,
    /// The tabs have a thread of their own, so that they do not delay the phones.
    tab_runtime: Runtime,
    phone_runtime: Runtime,
    crowd: Arc<Crowd>,
    traffic: Arc<CallTraffic>,
    second_desk: SecondDesk,
    cluster: LoadTestCluster,
    postgres: PostgresServer,
    size: CentreSize,
    meter: RoleMeter,
    webhook_latency: Arc<Samples>,
    history_lag: Arc<Samples>,
    /// The memory of the first and the second desk server before any tab was open.
    empty_desk_bytes: [u64; 2],
    progress: Progress,
}

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    ensure!((100..=14_000).contains(&options.seats), "--seats must be from 100 to 14000");
    let mut size = CentreSize::with_seats(options.seats as usize);
    if let Some(rate) = options.centre_rate.map(f64::from) {
        let rate_max = size.calls_per_s;
        ensure!((1.0..=rate_max).contains(&rate), "--centre-rate must be from 1 to {rate_max:.0}");
        size.calls_per_s = rate;
    }

    let audio_calls = options.audio_calls.unwrap_or(options.seats / 100) as usize;
    ensure!(audio_calls <= size.talking(), "--audio-calls must be at most {}", size.talking());
    raise_open_files_limit(size.tabs() as u64 + SPARE_FILES)?;

    let mut centre = WholeCentre::start(options, size, audio_calls)?;
    centre.fill()?;

    let mut report = centre.measure(Duration::from_secs(options.seconds.into()))?;
    centre.progress.log(&format!("steady state: {}", json!(report)));
    report.extend(centre.kill_first_desk()?);
    report.insert("recordings".into(), centre.recordings(audio_calls)?);
    ensure_sampled(report.into())
}

impl WholeCentre {
    fn start(options: &LoadTestOptions, size: CentreSize, audio: usize) -> anyhow::Result<Self> {
        let progress = Progress::start();
        let conversation = Conversation::load(options.is_double_talk)?;
        let postgres = PostgresServer::start()?;
        let layout = ClusterLayout {
            gateways: GATEWAYS,
            database: Some(postgres.url()),
            rtp_ports: RTP_PORTS,
            ..ClusterLayout::default()
        };
        let (cluster, phones_port) =
            LoadTestCluster::with_layout(options, CallAnswerTiming::OnAgent, 0, &layout)?;
        let second_desk = SecondDesk::start(options, &cluster)?;

        let (tab_runtime, phone_runtime) = (runtime("tabs")?, runtime("phones")?);
        let webhook_latency = Arc::<Samples>::default();
        let receiver = event_latency::receive_webhooks(Arc::clone(&webhook_latency));
        let webhook = phone_runtime.block_on(receiver)?;
        let sender = ConversationSender::start(conversation, &cluster.ports)?;
        let phones = phone_runtime.block_on(CentrePhones::start(phones_port, sender))?;
        let gateways = (cluster.sip.port()..).take(GATEWAYS.into());
        let gateways = gateways.map(|port| SocketAddr::new(cluster.sip.ip(), port)).collect();

        let key_file = cluster.directory().join("webhook.key");
        fs::write(&key_file, format!("whsec_{}", BASE64_STANDARD.encode([7; 32])))?;
        let key_file = key_file.display().to_string();
        cluster.cordctl(&["secret", "set", WEBHOOK_SECRET, "--from-file", &key_file])?;
        cluster.apply_documents(&size.yaml(phones_port, webhook)?)?;
        progress.log("the centre is configured");

        let first_desk = cluster.desk.context("dev.json lists no desk server")?;
        let desks = vec![DeskClient::new(first_desk)?, DeskClient::new(second_desk.web)?];
        let empty_desk_bytes =
            [resident_bytes(cluster.pid("d1")?)?, resident_bytes(second_desk.pid())?];
        let browsers = RealBrowsers::watch_offers(second_desk.web, BROWSER_AGENTS)?;
        progress.log("the real browsers have logged in");

        let mut meter = RoleMeter::of_cluster(&cluster);
        meter.add("desks", second_desk.pid());
        meter.add_tree("postgres", postgres.pid);
        meter.add_tree("browsers", browsers.pid());
        meter.add("generators", std::process::id());
        Ok(Self {
            browsers,
            tab_runtime,
            phone_runtime,
            crowd: Arc::new(Crowd { desks: desks.into(), ..Crowd::default() }),
            traffic: CallTraffic::new(phones, gateways, size, audio),
            second_desk,
            cluster,
            postgres,
            size,
            meter,
            webhook_latency,
            history_lag: Arc::default(),
            empty_desk_bytes,
            progress,
        })
    }

    /// Connects the calls and opens the tabs.
    fn fill(&self) -> anyhow::Result<()> {
        self.phone_runtime.block_on(Arc::clone(&self.traffic).start())?;
        self.progress.log(&format!("{} calls are connected", self.traffic.talking.load(Relaxed)));

        self.tab_runtime.block_on(self.open_tabs())?;
        self.wait_until_all_live().with_context(|| format!("{:?}", self.crowd.errors.take()))?;
        self.progress.log(&format!("{} tabs are live", self.size.tabs()));

        sleep(WARM_UP);
        Ok(())
    }

    async fn open_tabs(&self) -> anyhow::Result<()> {
        let (crowd, size) = (&self.crowd, self.size);
        let desk = crowd.desk(0);
        let manager = with_retries(async || desk.log_in("manager", PASSWORD).await).await?;
        for number in 0..size.wallboards {
            let name = format!("wall{number}");
            let request = json!({ "name": name });
            let create = async || desk.rpc(&manager, "Desk/SetScreen", &request).await;
            let links = with_retries(create).await?;
            let link =
                links["screens"].as_array().into_iter().flatten().find(|it| it["name"] == name);
            let token =
                link.and_then(|link| link["token"].as_str()).context("no wallboard link")?;
            let page = Page::Wallboard { queues: size.wallboard_queues(number) };
            Tab::open(crowd, number, page, Credentials::Bearer(token.to_owned()));
        }

        let supervisors =
            (0..size.supervisors).map(|number| (format!("supervisor{number}"), Page::Supervisor));
        let agents = (0..size.agents).map(|number| format!("agent{number}"));
        let agents = agents.map(|name| (name.clone(), Page::Agent { name }));
        let logins = stream::iter((size.wallboards..).zip(supervisors.chain(agents)));
        let logins = logins.map(async |(number, (name, page))| {
            let began = Instant::now();
            while number > crowd.live.load(Relaxed) + LOADING_MAX
                || crowd.loading_requests.load(Relaxed) > LOADING_MAX
            {
                ensure!(
                    began.elapsed() < LIVE_TIMEOUT,
                    "tabs get no data: {:?}",
                    crowd.errors.take()
                );
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            let desk = crowd.desk(number);
            let credentials = with_retries(async || desk.log_in(&name, PASSWORD).await).await?;
            Tab::open(crowd, number, page, credentials);
            Ok(())
        });
        logins.buffer_unordered(LOGINS_AT_ONCE).try_collect().await
    }

    fn measure(&mut self, duration: Duration) -> anyhow::Result<Map<String, Value>> {
        let database = self.phone_runtime.block_on(async { self.postgres.connect() })?;
        let polling = event_latency::poll_contacts(database, Arc::clone(&self.history_lag));
        let polling = self.phone_runtime.spawn(polling);

        let first_message = self.crowd.first_message.take();
        let setup_errors =
            json!({ "tabs": self.crowd.errors.take(), "calls": self.traffic.lost.take() });
        let terms = self.cluster.total_terms()?;
        self.take_latencies()?;
        self.crowd.disconnects.store(0, Relaxed);
        self.crowd.bytes.iter().for_each(|bytes| bytes.store(0, Relaxed));
        let (before, calls_before) = (self.meter.sample()?, self.traffic.connected.load(Relaxed));

        sleep(duration);

        let usage = self.meter.since(&before)?;
        let calls = self.traffic.connected.load(Relaxed) - calls_before;
        let bytes = self.crowd.bytes.each_ref().map(|bytes| bytes.load(Relaxed) as f64);
        let mut report = self.take_latencies()?;
        ensure!(!polling.is_finished(), "{:?}", self.phone_runtime.block_on(polling)?);
        polling.abort();

        for role in ROLES.into_iter().chain(["generators", "browsers"]) {
            let cores = round(usage.of(role) / usage.elapsed_s);
            let memory_mib = self.meter.memory_bytes(role)? >> 20;
            report.insert(
                format!("role_{role}"),
                json!({ "cores": cores, "memory_mib": memory_mib }),
            );
        }

        let CentreSize { agents, supervisors, wallboards, queues, .. } = self.size;
        let cores = usage.of_product() / usage.elapsed_s;
        let memory: u64 =
            ROLES.iter().map(|role| self.meter.memory_bytes(role)).sum::<Result<_, _>>()?;
        let desk_growth =
            self.meter.memory_bytes("desks")?.saturating_sub(self.empty_desk_bytes.iter().sum());
        let per_second = |bytes: f64, tabs: usize| (bytes / usage.elapsed_s / tabs as f64).round();
        report.extend(rows(json!({
            "size": { "agents": agents, "supervisors": supervisors, "wallboards": wallboards, "queues": queues },
            "calls": {
                "per_s": round(calls as f64 / usage.elapsed_s),
                "talking": self.traffic.talking.load(Relaxed),
                "with_audio": self.traffic.talking_with_audio.load(Relaxed),
            },
            "product": { "cores": round(cores), "memory_mib": memory >> 20 },
            "product_per_agent": {
                "millicores": round(cores * 1e3 / agents as f64),
                "memory_kib": (memory >> 10) / agents as u64,
            },
            "tab_bytes_per_s": {
                "agent": per_second(bytes[0], agents),
                "supervisor": per_second(bytes[1], supervisors),
                "wallboard": per_second(bytes[2], wallboards),
            },
            "errors_during_setup": setup_errors,
            "errors": {
                "tabs": self.crowd.errors.take(),
                "calls": self.traffic.lost.take(),
                "disconnects": self.crowd.disconnects.load(Relaxed),
                "elections": self.cluster.total_terms()?.saturating_sub(terms),
            },
            "target_kb_per_tab": at_most(desk_growth as f64 / 1e3 / agents as f64, 50.0),
            "target_first_message_kb": at_most(first_message["max"].as_f64(), 20.0),
            "target_offer_to_tab_ms": at_most(report["offer_to_tab_ms"]["p99"].as_f64(), 250.0),
            "target_offer_to_screen_ms": at_most(report["offer_to_screen_ms"]["p99"].as_f64(), 250.0),
            "first_message_kb": first_message,
        })));
        Ok(report)
    }

    fn take_latencies(&mut self) -> anyhow::Result<Map<String, Value>> {
        let drawn = Samples::default();
        for ms in self.browsers.take_offer_latencies()? {
            drawn.record(Duration::from_millis(ms));
        }
        Ok(rows(json!({
            "offer_to_screen_ms": drawn.take(),
            "offer_to_tab_ms": self.crowd.offer_to_tab.take(),
            "view_age_ms": self.crowd.view_age.take(),
            "api_request_ms": self.crowd.requests.take(),
            "invite_to_ring_ms": self.traffic.phones.invite_to_ring.take(),
            "answer_to_connect_ms": self.traffic.phones.answer_to_connect.take(),
            "history_lag_ms": self.history_lag.take(),
            "webhook_ms": self.webhook_latency.take(),
        })))
    }

    /// Kills the desk server that has every second tab, while the calls go on.
    fn kill_first_desk(&mut self) -> anyhow::Result<Map<String, Value>> {
        let (pid, tabs) = (self.cluster.pid("d1")?, self.size.tabs().div_ceil(2) as u64);
        let terms = self.cluster.total_terms()?;
        let disconnects = self.crowd.disconnects.load(Relaxed);
        self.meter.remove(pid);

        let (before, killed_at) = (self.meter.sample()?, Instant::now());
        kill(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL)?;
        lock(&self.crowd.desks).remove(0);
        let has_noticed =
            || (self.crowd.disconnects.load(Relaxed) >= disconnects + tabs).then_some(());
        // Fewer notice it if some were not live at the time, which the next wait reveals.
        let _ = wait_with_timeout("the tabs notice the failure", RECOVERY_TARGET / 3, has_noticed);
        let recovery_s =
            self.wait_until_all_live().ok().map(|()| killed_at.elapsed().as_secs_f64());
        let usage = self.meter.since(&before)?;
        sleep(RECOVERY_TARGET.saturating_sub(killed_at.elapsed()));

        let moved = self.crowd.disconnects.load(Relaxed) - disconnects;
        ensure!(moved > 0, "no tab was connected to the desk server that was killed");
        let lost = self.traffic.lost.take();
        let elections = self.cluster.total_terms()?.saturating_sub(terms);
        let growth =
            resident_bytes(self.second_desk.pid())?.saturating_sub(self.empty_desk_bytes[1]);
        Ok(rows(json!({
            "kill": {
                "disconnects": moved,
                "tabs_not_live": self.size.tabs() - self.crowd.live.load(Relaxed),
                "product_cores": round(usage.of_product() / usage.elapsed_s),
            },
            "kill_errors": { "tabs": self.crowd.errors.take(), "calls": lost },
            "kill_invite_to_ring_ms": self.traffic.phones.invite_to_ring.take(),
            "target_kill_recovery_s": at_most(recovery_s, RECOVERY_TARGET.as_secs_f64()),
            "target_kill_elections": at_most(elections as f64, 0.0),
            "target_kill_lost_calls": at_most(lost.values().sum::<u64>() as f64, 0.0),
            "target_kill_logged_out": at_most(self.crowd.logged_out.load(Relaxed) as f64, 0.0),
            "target_kb_per_tab_on_one_desk": at_most(growth as f64 / 1e3 / self.size.agents as f64, 50.0),
        })))
    }

    /// Shows whether the worker has kept up, and whether the machine has carried the audio.
    fn recordings(&self, audio_calls: usize) -> anyhow::Result<Value> {
        let sql = "SELECT count(*) FILTER (WHERE state = 'ready'), count(*) FILTER (WHERE state = 'processing'), \
                   CAST(coalesce(sum(gap_ms), 0) AS BIGINT), CAST(coalesce(sum(one_way_ms), 0) AS BIGINT) \
                   FROM recordings";
        let query = async { self.postgres.connect()?.numbers(sql).await };
        let [ready, processing, gap_ms, one_way_ms] = self.phone_runtime.block_on(query)?;
        Ok(json!({
            "ready": ready,
            "processing": processing,
            "gap_ms": gap_ms,
            "one_way_ms": one_way_ms,
            "samples": (audio_calls > 0).then_some(ready),
        }))
    }

    fn wait_until_all_live(&self) -> anyhow::Result<()> {
        let is_live = || (self.crowd.live.load(Relaxed) == self.size.tabs()).then_some(());
        wait_with_timeout("all tabs are live", LIVE_TIMEOUT, is_live)
    }
}

fn runtime(name: &str) -> std::io::Result<Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name(name)
        .enable_all()
        .build()
}

fn rows(object: Value) -> Map<String, Value> {
    match object {
        Value::Object(rows) => rows,
        _ => Map::new(),
    }
}
