//! Tests that any gateway can reach a trunk's caller again: by name or address, over UDP, TCP or TLS,
//! with or without Record-Route, and for a registered or an inbound-only trunk.

mod scripted_sbc;

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    thread,
    time::Instant,
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use scripted_sbc::{Route, ScriptedSbc, Tls};
use serde_json::Value;
use tests::processes::dev_cluster::{DevCluster, DevClusterOptions, ExtraGatewayProcess};
use tokio::runtime::Runtime;
use tokio_rustls::rustls::{ClientConfig, RootCertStore, ServerConfig, pki_types::PrivateKeyDer};

const TRANSPORTS: [&str; 3] = ["udp", "tcp", "tls"];
/// The source of the inbound-only trunk. The registered trunks have the next three addresses.
const INBOUND_ONLY: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// Every name below `localhost` resolves to 127.0.0.1. The certificate is not for that address.
const CERTIFICATE_NAMES: [&str; 2] = ["sbc.localhost", "*.carrier.localhost"];
const CONFIG: &str = "\
--- { kind: Queue, name: support }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Trunk, name: inbound, addresses: [127.0.0.2/32], domain: sip.carrier.localhost }
";

struct Installation {
    cluster: DevCluster,
    runtime: Runtime,
    tls: Tls,
}

struct Gateway {
    process: ExtraGatewayProcess,
    tls: SocketAddr,
}

impl Installation {
    /// Starts a cluster whose own gateway is drained, because the tests add gateways with TLS.
    fn start() -> anyhow::Result<Self> {
        let cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
        cluster.query(&["gateway", "drain", "g1"])?;

        let generated = rcgen::generate_simple_self_signed(CERTIFICATE_NAMES.map(str::to_owned))?;
        fs::write(cluster.dir().join("sip.pem"), generated.cert.pem())?;
        fs::write(cluster.dir().join("sip.key"), generated.signing_key.serialize_pem())?;
        let key = PrivateKeyDer::Pkcs8(generated.signing_key.serialize_der().into());
        let mut roots = RootCertStore::empty();
        roots.add(generated.cert.der().clone())?;

        let provider = Arc::new(mtls::crypto_provider());
        let server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(vec![generated.cert.der().clone()], key)?;
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let tls = Tls { acceptor: Arc::new(server).into(), connector: Arc::new(client).into() };
        Ok(Self { cluster, runtime: Runtime::new()?, tls })
    }

    fn start_gateway(&mut self, id: &str) -> anyhow::Result<Gateway> {
        let tls = SocketAddr::from((Ipv4Addr::LOCALHOST, self.cluster.ports.next_port()?));
        let file = |name: &str| self.cluster.dir().join(name).display().to_string();
        let flags = [
            format!("--tls-listen={tls}"),
            format!("--tls-certificate={}", file("sip.pem")),
            format!("--tls-key={}", file("sip.key")),
            format!("--tls-roots={}", file("sip.pem")),
        ];
        Ok(Gateway { process: self.cluster.start_gateway(id, &flags)?, tls })
    }

    /// Adds a registered trunk for each transport. Its registrar is not the SBC that sends its calls.
    fn add_registered_trunks(&self) -> anyhow::Result<()> {
        let _runtime = self.runtime.enter();
        let mut trunks = String::new();
        for transport in TRANSPORTS {
            let source = registered_source(transport);
            let route = Route { transport, host: "127.0.0.1", is_record_routed: false, source };
            let mut registrar = ScriptedSbc::new(route, &self.tls)?;
            let port = match transport {
                "udp" => self.runtime.block_on(registrar.listen_for_udp())?,
                _ => registrar.listen()?,
            };
            trunks += &format!(
                "--- {{ kind: Trunk, name: {transport}, addresses: [{source}/32], \
                 hosts: [{{ host: edge.carrier.localhost, port: {port}, transport: {transport} }}], \
                 login: {{ user: account, realm: carrier, password: secret }}, \
                 registration: {{ aor: 'sip:account@carrier.localhost' }} }}\n"
            );
        }
        self.cluster.apply(&trunks)
    }

    /// Places a call, and waits until it hears the queue's music.
    fn call(&self, route: Route, gateway: &Gateway) -> anyhow::Result<ScriptedSbc> {
        let sbc = ScriptedSbc::new(route, &self.tls)?;
        let address = if route.transport == "tls" { gateway.tls } else { gateway.process.sip };
        self.runtime.block_on(sbc.call(address))?;
        sbc.wait_for_audio(0)?;
        Ok(sbc)
    }

    /// Places a call on every route, causes the fault, and checks that each call continues and ends.
    fn check_every_route(
        &self,
        gateway: &Gateway,
        fault: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let _runtime = self.runtime.enter();
        let mut calls = Vec::new();
        for route in all_routes() {
            let mut sbc = self.call(route, gateway)?;
            sbc.listen()?;
            calls.push((route, sbc));
        }

        let began = Instant::now();
        fault()?;
        thread::scope(|scope| {
            let waiters: Vec<_> =
                calls.iter().map(|(_, sbc)| scope.spawn(|| sbc.wait_for_audio(1))).collect();
            waiters.into_iter().try_for_each(|it| it.join().ok().context("the thread ends")?)
        })?;
        eprintln!(
            "{} routes had audio from the new gateway within {} ms",
            calls.len(),
            began.elapsed().as_millis()
        );

        for (route, sbc) in &calls {
            let log = sbc.log();
            let reconnections = usize::from(route.transport != "udp");
            ensure!(log.reconnections == reconnections && !log.is_hung_up, "{route:?}: {log:?}");
        }

        let queued = self.cluster.query(&["call", "list"])?;
        let queued = queued.as_array().context("the calls are a list")?;
        ensure!(queued.len() == calls.len(), "{} of {} calls are left", queued.len(), calls.len());
        for call in queued {
            self.cluster.query(&[
                "call",
                "hangup",
                call["call"].as_str().context("a call has an ID")?,
            ])?;
        }
        calls.iter().try_for_each(|(_, sbc)| sbc.wait_for_hangup())?;
        self.cluster.query_until(&["gateway", "list"], |list| {
            list.as_array().is_some_and(|list| list.iter().all(|gateway| gateway["legs"] == 0))
        })?;
        Ok(())
    }

    fn doctor(&self) -> anyhow::Result<String> {
        Ok(String::from_utf8(self.cluster.cordctl(&["doctor"])?.stdout)?)
    }
}

impl Gateway {
    fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        Ok(kill(Pid::from_raw(self.process.pid().try_into()?), signal)?)
    }
}

fn registered_source(transport: &str) -> Ipv4Addr {
    let index = TRANSPORTS.iter().position(|it| *it == transport).unwrap_or_default();
    Ipv4Addr::new(127, 0, 0, 3 + index as u8)
}

fn all_routes() -> Vec<Route> {
    let mut routes = Vec::new();
    for transport in TRANSPORTS {
        for host in ["sbc.localhost", "127.0.0.1"] {
            for source in [INBOUND_ONLY, registered_source(transport)] {
                let route = |is_record_routed| Route { transport, host, is_record_routed, source };
                routes.extend([route(true), route(false)]);
            }
        }
    }
    routes
}

#[test]
fn calls_on_every_route_survive_a_drain_sigterm_and_sigkill() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    it.add_registered_trunks()?;
    let first = it.start_gateway("first")?;
    let second = it.start_gateway("second")?;
    it.check_every_route(&first, || it.cluster.query(&["gateway", "drain", "first"]).map(drop))?;

    it.cluster.query(&["gateway", "drain", "first", "--undo"])?;
    it.check_every_route(&second, || second.signal(Signal::SIGTERM))?;

    let _third = it.start_gateway("third")?;
    it.check_every_route(&first, || first.signal(Signal::SIGKILL))
}

#[test]
fn drain_keeps_an_unreachable_call_until_its_deadline() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let first = it.start_gateway("first")?;
    let _second = it.start_gateway("second")?;
    let _runtime = it.runtime.enter();
    let route =
        Route { transport: "tls", host: "127.0.0.1", is_record_routed: true, source: INBOUND_ONLY };
    let mut sbc = it.call(route, &first)?;
    let report = it.doctor()?;
    ensure!(report.contains("calls could not fail over: TLS 127.0.0.2"), "{report}");

    thread::scope(|scope| {
        // The call comes back, and continues on the connection that the SBC had opened.
        let drain =
            |deadline| it.cluster.cordctl(&["gateway", "drain", "first", "--deadline", deadline]);
        let patient = scope.spawn(move || drain("90s"));
        let is_kept = |gateway: &Value| gateway["id"] == "first" && gateway["calls_kept"] == 1;
        it.cluster.query_until(&["gateway", "list"], |list| {
            list.as_array().is_some_and(|list| list.iter().any(is_kept))
        })?;
        sbc.wait_for_audio(1)?;
        ensure!(sbc.log().reconnections == 0 && !sbc.log().is_hung_up, "{:?}", sbc.log());

        ensure!(!patient.is_finished(), "the drain ended before the call had come back");

        sbc.listen()?;
        let report = it.doctor()?;
        ensure!(report.contains("calls can fail over through TLS 127.0.0.1"), "{report}");

        let forced = drain("1s")?;
        let progress = String::from_utf8(forced.stderr)?;
        ensure!(progress.contains("1 call (1 unreachable from another gateway)"), "{progress}");
        ensure!(forced.status.code() == Some(1), "{progress}");
        let patient = patient.join().ok().context("cordctl runs")??;
        ensure!(patient.status.success(), "{patient:?}");
        Ok(())
    })?;
    sbc.wait_for_audio(2)?;
    ensure!(sbc.log().reconnections == 1, "{:?}", sbc.log());
    Ok(())
}
