//! Makes what workers and desks depend on hung, slow, one-way or wrong. Text messages are the
//! workload, because they need a desk, a node, a worker, the database and the recording store.

use std::{process::Command, time::Instant};

use tests::{
    condition_polling::{DEFAULT_TIMEOUT, unix_ms},
    port_reservation::ReservedPortRange,
    processes::{
        cluster_process::ClusterProcess, dev_cluster::ExtraWorkerProcess,
        faulty_machines::FaultyMachines,
    },
    servers::{
        faulty_link::{FaultyLink, LinkState},
        s3_server::S3Server,
        stoppable_servers::StoppableServer,
    },
};

use super::{
    installation::{Installation, time_ms, wait_for_recovery},
    *,
};

const CLOCK_OFFSETS_SECONDS: [i64; 4] = [8 * 3_600, -8 * 3_600, 400 * 86_400, -400 * 86_400];
const DESK: &str = "d1";

impl Installation {
    /// Starts a worker like `w1` that reaches the database directly.
    fn start_second_worker(
        &mut self,
        overrides: &[(&str, String)],
    ) -> anyhow::Result<ExtraWorkerProcess> {
        let mut all =
            ClusterProcess::take_over(&mut self.centre.cluster, "w1")?.environment.clone();
        all.retain(|name, _| name.starts_with("CORDBOARD_RECORDING_"));
        all.extend(overrides.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
        let environment: Vec<_> = all.iter().map(|(name, value)| (&**name, &**value)).collect();

        let flags = [format!("--database={}", self.database.url())];
        let worker =
            self.centre.cluster.start_worker_with_environment("w2", &flags, &environment)?;
        wait_for("w2 is ready", || http_client::is_ready(worker.http).ok()?.then_some(()))?;
        Ok(worker)
    }

    /// Checks that messages arrive, that a webhook announces them, and that one is sent once.
    fn exchange_messages(&mut self, fault: &str) -> anyhow::Result<()> {
        let began = Instant::now();
        self.write(3).context(fault.to_owned())?;
        self.wait_for_written().context(fault.to_owned())?;

        let Centre { carrier, admin, .. } = &self.centre;
        let text = self.written.last().context("nothing was written")?;
        let request =
            json!({ "to": BOB, "text": text, "provider": "web", "idempotency_key": text });
        wait_for_recovery("a message is queued", || self.centre.send_as(admin, &request).ok())?;
        let sent = wait_for_recovery(&format!("{fault}: the message and the event leave"), || {
            carrier.log("webhooks").ok()?.iter().find(|it| it["data"]["text"] == *text)?;
            let requests = carrier.log("requests").ok()?;
            Some(requests.iter().filter(|it| it["Body"] == *text).count()).filter(|it| *it > 0)
        })?;
        ensure!(sent == 1, "{fault}: the message was sent {sent} times");
        eprintln!("{fault}: exchanged messages in {:?}", began.elapsed());
        Ok(())
    }

    /// Waits until a process is ready or not. It must be alive in either case.
    fn wait_for_readiness(&mut self, id: &str, is_ready: bool) -> anyhow::Result<()> {
        let http = self.centre.cluster.http_address(id)?;
        wait_for_recovery(&format!("the readiness of {id} is {is_ready}"), || {
            (http_client::is_ready(http).ok()? == is_ready).then_some(())
        })?;
        let (head, _) = http_client::get(http, "/health", DEFAULT_TIMEOUT)?;
        ensure!(head.contains(" 200 "), "{head}");
        Ok(())
    }

    /// Waits until the status has the error of a dependency with this text.
    fn wait_for_reported_error(&self, text: &str) -> anyhow::Result<()> {
        let has_text = |status: &Value| status["dependencies"].to_string().contains(text);
        self.centre.cluster.query_until(&["status"], has_text).map(drop)
    }

    /// Restarts the desk so that it tries another address before that of `n1`.
    fn restart_desk(&mut self, desk: &mut ClusterProcess, first: &str) -> anyhow::Result<()> {
        let flag = desk.arguments.iter().position(|it| it == "--nodes").context("no --nodes")?;
        desk.arguments[flag + 1] = format!("{first},{}", self.centre.cluster.process("n1")?.grpc);
        desk.restart()
    }
}

#[test]
#[ignore = "waits for timeouts and leases; run by `make nightly`"]
fn worker_that_loses_the_database_is_replaced_or_reconnects() -> anyhow::Result<()> {
    let mut it = Installation::start(one_node())?;
    it.exchange_messages("no fault")?;
    it.database_link.set(LinkState::Forgotten(Instant::now()));
    it.exchange_messages("silent connections")?;

    let _second = it.start_second_worker(&[])?;
    for fault in [LinkState::Hung, LinkState::OneWay] {
        it.database_link.set(fault);
        it.exchange_messages(&format!("{fault:?}"))?;
        it.wait_for_readiness("w1", false)?;
        it.database_link.set(LinkState::Working);
        it.wait_for_readiness("w1", true)?;
    }
    it.exchange_messages("no fault")
}

#[test]
#[ignore = "starts an S3 server, and waits for timeouts; run by `make nightly`"]
fn worker_that_loses_the_store_is_replaced() -> anyhow::Result<()> {
    let ports = ReservedPortRange::reserve()?;
    let s3 = S3Server::start(&ports)?;
    let mut environment = s3.environment();
    let server = environment.iter().find_map(|(_, value)| value.strip_prefix("http://"));
    let server = server.context("the server has no endpoint")?.to_owned();
    let link = FaultyLink::start(server.parse()?)?;
    for (_, value) in &mut environment {
        *value = value.replace(&server, &link.address.to_string());
    }
    let dev_flags = vec!["--recording-store=s3://recordings/acme".to_owned()];
    let mut it = Installation::start(DevClusterOptions { environment, dev_flags, ..one_node() })?;

    it.exchange_messages("no fault")?;
    link.set(LinkState::Slow(Duration::from_secs(1)));
    it.exchange_messages("slow")?;
    link.set(LinkState::Working);

    let _second = it.start_second_worker(&s3.environment())?;
    for fault in [LinkState::Hung, LinkState::OneWay] {
        link.set(fault);
        it.exchange_messages(&format!("{fault:?}"))?;
        wait_for("the SMPP session has moved", || it.centre.carrier.reply(BOB, &["Hello"]).ok())?;
        it.wait_for_readiness("w1", false)?;
        link.set(LinkState::Working);
        it.wait_for_readiness("w1", true)?;
    }
    it.exchange_messages("no fault")?;

    // Without any store, only the inboxes refuse messages.
    s3.set_suspended(true)?;
    it.centre.callback(CALLBACK_KEY, "Sid=SM0&From=%2B4915112340011&Body=Hello", 503)?;
    it.deliver(BOB, "STOP")?;
    wait_for("the opt-out counts", || it.centre.is_listed(BOB).ok()?.then_some(()))?;
    s3.set_suspended(false)
}

#[test]
#[ignore = "waits for timeouts and leases; run by `make nightly`"]
fn frozen_node_or_worker_is_passed_over() -> anyhow::Result<()> {
    let mut it = Installation::start(DevClusterOptions { nodes: 3, ..one_node() })?;
    it.exchange_messages("no fault")?;
    let _second = it.start_second_worker(&[])?;
    for process in ["w1".to_owned(), it.centre.cluster.leader(0)?] {
        it.centre.cluster.pause(&process)?;
        let exchanged = it.exchange_messages(&format!("{process} is frozen"));
        it.centre.cluster.resume(&process)?;
        exchanged?;
        it.exchange_messages(&format!("{process} has resumed"))?;
    }
    Ok(())
}

#[test]
#[ignore = "waits for timeouts; run by `make nightly`"]
fn desk_passes_over_a_node_that_it_cannot_use() -> anyhow::Result<()> {
    let mut it = Installation::start(one_node())?;
    let link = FaultyLink::start(it.centre.cluster.process("n1")?.grpc)?;
    let mut desk = ClusterProcess::take_over(&mut it.centre.cluster, DESK)?;
    for fault in [LinkState::Hung, LinkState::OneWay, LinkState::Slow(Duration::from_millis(500))] {
        link.set(LinkState::Working);
        it.restart_desk(&mut desk, &link.address.to_string())?;
        let session = it.centre.log_in("anna")?;
        link.set(fault);

        // The desk does not repeat a change, but its client's second attempt succeeds.
        let change = json!({ "to": ADA, "text": "Hi", "idempotency_key": format!("{fault:?}") });
        it.centre.send_as(&session, &change).or_else(|_| it.centre.send_as(&session, &change))?;
        it.exchange_messages(&format!("{fault:?}"))?;
    }

    let not_a_node = StoppableServer::http(|_| Vec::new())?;
    it.restart_desk(&mut desk, &not_a_node.address.to_string())?;
    it.exchange_messages("another server")
}

#[test]
#[ignore = "waits for timeouts and leases; run by `make nightly`"]
fn worker_that_its_node_cannot_hear_is_replaced() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let environment = machines.environment();
    let mut it = Installation::start(DevClusterOptions { environment, ..one_node() })?;
    it.exchange_messages("no fault")?;
    let _second = it.start_second_worker(&[])?;

    machines.lose_traffic_to("w1", it.centre.cluster.process("n1")?.grpc.port())?;
    it.exchange_messages("one-way")?;
    it.wait_for_readiness("w1", false)?;
    machines.lose_traffic_to("w1", 0)?;
    it.wait_for_readiness("w1", true)
}

#[test]
#[ignore = "waits for a slow link; run by `make nightly`"]
fn worker_with_a_slow_link_to_its_node_loses_no_message() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let environment = machines.environment();
    let mut it = Installation::start(DevClusterOptions { environment, ..one_node() })?;
    let node = it.centre.cluster.process("n1")?.grpc;
    let link = FaultyLink::start(node)?;
    link.set(LinkState::Slow(Duration::from_millis(400)));

    let mut worker = ClusterProcess::take_over(&mut it.centre.cluster, "w1")?;
    worker.stop(nix::sys::signal::Signal::SIGTERM)?;
    for argument in &mut worker.arguments {
        *argument = argument.replace(&node.to_string(), &link.address.to_string());
    }
    // The worker also learns the node's own address.
    machines.lose_traffic_to("w1", node.port())?;
    worker.start()?;
    it.wait_for_readiness("w1", true)?;
    it.exchange_messages("slow link")
}

#[test]
#[ignore = "waits for timeouts; run by `make nightly`"]
fn faulty_dns_loses_no_message() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let environment = machines.environment();
    let mut it = Installation::start(DevClusterOptions { environment, ..one_node() })?;
    it.exchange_messages("no fault")?;

    for (seconds, error) in [(-1, "failed to lookup"), (600, "looking up the name")] {
        machines.delay_lookups("w1", seconds)?;
        it.database.stop();
        it.wait_for_reported_error(error)?;
        it.database.start();
        it.write(2)?;
    }
    // A resolver takes this long if its first name server is dead.
    machines.delay_lookups("w1", 6)?;
    it.exchange_messages("slow DNS")?;
    machines.delay_lookups("w1", 0)?;

    let mut desk = ClusterProcess::take_over(&mut it.centre.cluster, DESK)?;
    let name = format!("localhost:{}", it.centre.cluster.process("n1")?.grpc.port());
    for seconds in [-1, 600] {
        machines.delay_lookups(DESK, seconds)?;
        it.restart_desk(&mut desk, &name)?;
        it.exchange_messages(&format!("the desk's lookups take {seconds} s"))?;
    }
    Ok(())
}

#[test]
#[ignore = "waits for a session to give up; run by `make nightly`"]
fn sms_sessions_leave_a_worker_that_cannot_resolve_their_providers() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let environment = machines.environment();
    let dev_flags = |database: &TestDatabase| vec![format!("--database={}", database.url())];
    let database = TestDatabase::postgres();
    let options = DevClusterOptions { environment, dev_flags: dev_flags(&database), ..one_node() };
    let mut centre = Centre::start(options)?;

    machines.delay_lookups("w1", -1)?;
    let providers = examples(&super::provider_guide()?, &centre.carrier, centre.desk)?;
    let providers = providers.replace("127.0.0.1", "localhost").replace("name: web", "name: named");
    centre.cluster.apply(&providers)?;
    let failing =
        |count| move |it: &Value| it.to_string().matches("cannot resolve").count() == count;
    centre.cluster.query_until(&["sms", "providers"], failing(2))?;
    let messages = [centre.send_through("carrier", ADA)?, centre.send_through("named", ADA)?];
    centre.cluster.query_until(&["sms", "providers"], failing(3))?;

    let _second = centre.cluster.start_worker("w2", &dev_flags(&database))?;
    for (path, state) in messages.iter().zip(["delivered", "sent"]) {
        wait_for_recovery(&format!("a message is {state}"), || {
            (centre.request(&centre.admin, "GET", path, "").ok()?.1["state"] == state).then_some(())
        })?;
    }
    Ok(())
}

#[test]
#[ignore = "restarts the worker with each clock; run by `make nightly`"]
fn wrong_clock_of_a_worker_or_desk_changes_nothing() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let secret = tempfile::NamedTempFile::new()?;
    fs::write(&secret, "0123456789abcdef0123456789abcdef")?;
    let desk_flags = vec![
        "--turn-url=turn:127.0.0.1:3478".to_owned(),
        format!("--turn-secret-file={}", secret.path().display()),
    ];
    let environment = machines.environment();
    let mut it = Installation::start(DevClusterOptions { environment, desk_flags, ..one_node() })?;
    let session = it.centre.log_in("anna")?;

    // This message and its webhook's events wait through all jumps, and must not expire.
    let crm = StoppableServer::http(|_| Vec::new())?;
    crm.respond_with(503);
    let address = crm.address;
    it.centre.cluster.apply(&format!(
        "{{ kind: Webhook, name: late, url: 'http://{address}/', secret: signing, events: [sms.received] }}"
    ))?;
    it.centre.wait(&it.centre.send_through("two-binds", BOB)?, "/state", "delivered")?;
    it.centre.carrier.refuse_receiver()?;
    it.centre
        .cluster
        .query_until(&["sms", "providers"], |it| it.to_string().contains("failing"))?;
    let waiting = it.centre.send_through("two-binds", BOB)?;

    let mut worker = ClusterProcess::take_over(&mut it.centre.cluster, "w1")?;
    for (round, seconds) in CLOCK_OFFSETS_SECONDS.into_iter().enumerate() {
        machines.set_clock_offset("w1", seconds)?;
        machines.set_clock_offset(DESK, seconds)?;
        // With the larger errors, no certificate is valid for a new connection.
        if seconds == 8 * 3_600 {
            worker.restart()?;
        }
        it.exchange_messages(&format!("{seconds:+} s"))?;
        check_times(&it.centre, &session)?;
        check_calling_hours(&it.centre, round)?;
    }

    let webhooks = it.centre.cluster.query(&["webhook", "list"])?;
    ensure!(webhooks[1]["backlog"] == it.written.len(), "{webhooks}");
    it.centre.carrier.accept_receiver(BOB, "Thanks")?;
    wait_for_recovery("the waiting message is sent", || {
        (it.api.get(&waiting).ok()?["state"] == "delivered").then_some(())
    })
}

/// Checks an old session, the time of a new message and the expiry of new TURN credentials.
fn check_times(centre: &Centre, session: &str) -> anyhow::Result<()> {
    let sent = centre.send_as(session, &json!({ "to": BOB, "text": "Now" }))?;
    let message = centre.wait(&sent, "/state", "delivered")?;
    ensure!(time_ms(&message["updated_at"])?.abs_diff(unix_ms()) < 60_000, "{message}");

    let login = json!({ "name": "boris", "password": "a-secret" }).to_string();
    let (_, body) = http_client::post(centre.desk, "/api/Desk/LogIn", "", &login)?;
    let expiry = body.split_once(":boris\"").and_then(|(before, _)| before.rsplit('"').next());
    let expiry_seconds: u64 = expiry.with_context(|| body.clone())?.parse()?;
    ensure!(expiry_seconds.abs_diff(unix_ms() / 1_000 + 3_600) < 60, "{body}");
    Ok(())
}

/// Starts one campaign that is closed and one that is open at the real time, and only then.
fn check_calling_hours(centre: &Centre, round: usize) -> anyhow::Result<()> {
    let utc_hour = unix_ms() / 3_600_000;
    let [closed, open] = [1, 2].map(|index| format!("+491511235{round}0{index}1"));
    for (name, number, hours) in [("closed", &closed, 3..22), ("open", &open, 23..26)] {
        let name = format!("{name}-{round}");
        let hours = hours.map(|later| (utc_hour + later) % 24);
        let hours: Vec<_> =
            hours.map(|hour| format!("Mon-Sun {hour}:00-{}:00", hour + 1)).collect();
        let campaign = json!({
            "kind": "Campaign", "name": name, "mode": "sms", "sms_template": "reminder", "hours": hours,
        });
        centre.cluster.apply(&campaign.to_string())?;

        let file = centre.cluster.dir().join("list.csv");
        fs::write(&file, format!("phone,name,time zone\n{number},Ada,Atlantic/Reykjavik\n"))?;
        centre.cluster.query(&["campaign", "import", &name, &file.to_string_lossy(), "--yes"])?;
        centre.cluster.query(&["campaign", "start", &name])?;
    }
    centre.carrier.wait_for_submit(&open)?;
    ensure!(centre.carrier.submits(&closed)?.is_empty(), "a closed campaign has sent a message");
    Ok(())
}

#[test]
#[ignore = "waits for timeouts and leases; run by `make nightly`"]
fn worker_and_desk_outlast_a_lack_of_file_descriptors() -> anyhow::Result<()> {
    let mut it = Installation::start(one_node())?;
    it.exchange_messages("no fault")?;

    let desk = it.centre.cluster.pid(DESK)?;
    limit_files(desk, 0)?;
    ensure!(http_client::get(it.centre.desk, "/", Duration::from_secs(2)).is_err());
    limit_files(desk, 1_024)?;
    it.exchange_messages("the desk has descriptors again")?;

    let mut second = it.start_second_worker(&[])?;
    let worker = it.centre.cluster.pid("w1")?;
    limit_files(worker, 0)?;
    it.exchange_messages("w1 has no descriptors")?;
    it.wait_for_reported_error("Too many open files")?;

    limit_files(worker, 1_024)?;
    second.terminate()?;
    second.wait_for_exit()?;
    it.wait_for_readiness("w1", true)?;
    it.exchange_messages("w1 has descriptors again")
}

/// Sets the soft limit of a process. Its open files stay open.
fn limit_files(pid: i32, count: u32) -> anyhow::Result<()> {
    let arguments = [format!("--pid={pid}"), format!("--nofile={count}:")];
    ensure!(Command::new("prlimit").args(arguments).status()?.success());
    Ok(())
}
