//! Creates the components of the gateway, connects them and starts their threads and tasks.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    thread::JoinHandle,
};

use anyhow::Context as _;
use media::{MediaConfig, MediaEvent, MediaEventReceiver, MediaPlane};
use mtls::{AccessRole, GrpcChannelPool};
use proto::v1::{ReportGatewayOverload, command::Kind};
use tokio::{
    net::TcpListener,
    runtime::{Builder, Handle, Runtime},
    sync::{Notify, mpsc, watch},
    task::JoinSet,
};

use super::Gateway;
use crate::{
    advertised_addresses::AdvertisedAddresses,
    blf::BlfWatcher,
    call_recording::{CallRecorder, RecordingClock, SpoolReporter},
    caller_name_tts::CallerNameTts,
    cluster_config::SharedDirectory,
    cluster_config_sync::sync_directory,
    dependency_reports::DependencyReporter,
    dns::{DnsResolver, SipHost, refresh_hosts},
    doctor_checks::DoctorChecks,
    egress_policy::ClusterOwnAddresses,
    failover_check::FailoverCheck,
    fault_checks, grpc_channels, health_endpoints,
    listening_sockets::{ListeningAddresses, ListeningSockets, probe_targets},
    monotonic_clock::{ClusterTimeOffset, MonotonicClock},
    observability::{
        call_tracing::{CallTraceSampler, RefusalSpan, start_exporter},
        metrics::GatewayMetrics,
    },
    prompt_loader::PromptLoader,
    prompt_resolver::PromptResolver,
    readiness::GatewayStatus,
    reconciler::ReconcilerConfig,
    refused_calls::{RefusedCallLog, report_refused_calls},
    registered_phones::RegisteredPhones,
    shard_connection::OverloadCheck,
    shard_connector::ShardConnector,
    shard_messages::GatewayIdentity,
    sip_listener_probe::{ListenerProbeSettings, SipListenerProbe},
    sip_tls::SipTls,
    sip_trace::{HepExportQueue, SipTraceBuffer, export_hep, hep_channel, serve_trace_queries},
    sip_worker::{SipWorker, SipWorkerConfig},
    speech_recognition::SpeechRecognizer,
    startup_config::GatewayConfig,
    tcp_transport::{self, SipListener, SipTcpSender, TcpTransportConfig},
    trunks::lock_trunks,
    udp_transport::UdpTransport,
    voice_bots::{VoiceBotManager, VoiceBotManagerConfig},
    voicemail::VoicemailRecorder,
    worker_router::{SipWorkerInbox, SipWorkerMessage, SipWorkerRouter},
};

/// The settings and shared state from which the components are built.
struct GatewayStartupContext {
    config: GatewayConfig,
    advertised: AdvertisedAddresses,
    bound: ListeningAddresses,
    /// The address at which other gateways and voice bots reach this gateway directly.
    internal_ip: IpAddr,
    identity: GatewayIdentity,
    status: Arc<GatewayStatus>,
    router: SipWorkerRouter,
    sip_trace: Arc<SipTraceBuffer>,
    refused_calls: Arc<RefusedCallLog>,
    call_recorder: Arc<CallRecorder>,
    resolver: Option<DnsResolver>,
    /// The gRPC channels to the nodes for everything but the shards' streams. They are shared,
    /// because each connection costs keepalive pings.
    directory_channels: GrpcChannelPool,
    tasks: JoinSet<()>,
}

/// The services that all SIP workers share.
struct SipWorkerServices {
    udp: Arc<UdpTransport>,
    tcp: SipTcpSender,
    own_addresses: Arc<ClusterOwnAddresses>,
    phones: Arc<RegisteredPhones>,
    blf: Arc<BlfWatcher>,
    prompts: PromptResolver,
    recorder: VoicemailRecorder,
    bots: Arc<VoiceBotManager>,
    recognizer: Arc<SpeechRecognizer>,
}

/// Starts the gateway. It binds all sockets first, then starts the SIP worker threads, and finally
/// starts the background tasks that send messages to those workers.
pub(super) async fn start(config: GatewayConfig) -> anyhow::Result<Gateway> {
    // Check the configuration before anything starts, so that a mistake fails at once.
    let advertised = AdvertisedAddresses::from_config(&config)?;
    check_certificate(&config)?;
    check_prompts_directory(&config)?;

    let mut tasks = JoinSet::new();
    let (traces, refusal_spans) = start_trace_export(&config, &mut tasks);
    let listeners = ListeningSockets::bind(&config).await?;
    let bound = listeners.addresses()?;
    let (media, media_events) = start_media(&config, advertised.rtp_listen)?;
    let status = new_status(&config, &bound, listeners.tls.as_ref(), media);
    let (call_recorder, recording) = CallRecorder::start(
        &config,
        status.media.clone(),
        Arc::clone(&status.directory),
        RecordingClock::new(status.clock, Arc::clone(&status.shards)),
        Arc::clone(&status.metrics),
    )?;

    // The incarnation tells the cluster that this process has none of an earlier one's calls.
    let internal_ip = advertised.internal_ip(&config).await;
    let identity = GatewayIdentity {
        gateway: config.id.clone(),
        incarnation: getrandom::u64()?,
        sip: SocketAddr::new(internal_ip, bound.sip.port()).to_string(),
    };

    // Each SIP worker has its own runtime. The inboxes exist before the workers, so that the
    // listeners can be given the router.
    let runtimes = (0..config.worker_count())
        .map(|_| Builder::new_current_thread().enable_all().build())
        .collect::<Result<Vec<_>, _>>()?;
    let handles: Vec<Handle> = runtimes.iter().map(|runtime| runtime.handle().clone()).collect();
    let (router, inboxes) =
        SipWorkerRouter::new(runtimes.len(), config.limits.datagrams_queued_max);
    let mut startup = GatewayStartupContext {
        sip_trace: start_sip_trace(&config, &identity, &status, &mut tasks),
        refused_calls: Arc::new(RefusedCallLog::new(
            status.metrics.calls_rejected.clone(),
            status.clock,
            refusal_spans,
        )),
        call_recorder,
        resolver: start_resolver(bound.sip.ip()),
        directory_channels: grpc_channels::node_channels(config.trust.clone()),
        config,
        advertised,
        bound,
        internal_ip,
        identity,
        status,
        router,
        tasks,
    };

    let udp = {
        // Register the UDP socket with the tokio runtime of the first SIP worker, because that
        // worker reads from it.
        let _runtime = handles[0].enter();
        UdpTransport::new(listeners.udp)?
    };
    let tcp = startup.serve_tcp(listeners.streams, listeners.tls.clone());
    let services = startup.worker_services(udp, tcp);
    let own_addresses = Arc::clone(&services.own_addresses);
    let workers = runtimes
        .into_iter()
        .zip(inboxes)
        .enumerate()
        .map(|(index, (runtime, inbox))| {
            start_worker(startup.worker_config(index, &services), inbox, runtime)
        })
        .collect::<Result<Vec<_>, _>>()?;

    let dns_names = startup.spawn_trunk_dns();
    let connector = startup.shard_connector(handles, dns_names, traces);
    startup.spawn_directory_sync(connector, services.prompts);
    startup.spawn_certificate_reload(listeners.tls);
    startup.spawn_diagnostics();
    startup.spawn_doctor_checks(own_addresses);
    startup.spawn_health_checks(listeners.http, listeners.grpc, &services.bots);
    startup.spawn_dependency_reports();
    let spool_reporter = startup.spawn_spool_reports();

    let GatewayStartupContext { config, bound, identity, status, router, mut tasks, .. } = startup;
    tasks.spawn(dispatch_media_events(media_events, router.clone(), Arc::clone(&status.metrics)));
    let media_threads = config.media_thread_count();
    tracing::info!(sip = %bound.sip, grpc = %bound.grpc, media_threads, "gateway started");
    let drain_ms = config.drain_ms;
    Ok(Gateway {
        bound,
        drain_ms,
        identity,
        status,
        router,
        workers,
        recording,
        spool_reporter,
        tasks,
    })
}

impl GatewayStartupContext {
    fn directory(&self) -> SharedDirectory {
        Arc::clone(&self.status.directory)
    }

    fn metrics(&self) -> Arc<GatewayMetrics> {
        Arc::clone(&self.status.metrics)
    }

    fn serve_tcp(&self, listeners: Vec<SipListener>, tls: Option<SipTls>) -> SipTcpSender {
        let config = TcpTransportConfig {
            limits: self.config.limits.clone(),
            tls,
            dscp: self.config.sip_dscp,
            ws_origins: self.config.ws_origins.clone().into(),
            trunks: Arc::clone(&self.status.trunks),
            directory: self.directory(),
            router: self.router.clone(),
            metrics: self.metrics(),
        };
        tcp_transport::serve(listeners, config)
    }

    fn worker_services(&self, udp: UdpTransport, tcp: SipTcpSender) -> SipWorkerServices {
        let Self { config, bound, status, router, .. } = self;
        let own_addresses = Arc::new(ClusterOwnAddresses {
            sip: Some(self.internal_ip),
            listeners: [Some(bound.grpc), bound.http].into_iter().flatten().collect(),
            nodes: config.nodes.clone(),
        });
        let channels = self.directory_channels.clone();
        let names = CallerNameTts::new(
            status.media.clone(),
            &config.nodes,
            self.directory(),
            channels.clone(),
        );
        let prompts = PromptResolver::new(
            status.media.clone(),
            names,
            Arc::clone(&status.metrics.faults.has_prompts),
        );
        let recognizer = SpeechRecognizer::new(
            &config.nodes,
            self.directory(),
            channels.clone(),
            router.clone(),
            self.metrics(),
        );
        let recorder = VoicemailRecorder::new(
            &config.nodes,
            self.directory(),
            channels,
            router.clone(),
            prompts.clone(),
        );
        let reachable = |http: SocketAddr| {
            if http.ip().is_unspecified() {
                SocketAddr::new(self.internal_ip, http.port())
            } else {
                http
            }
        };
        let bots = VoiceBotManager::new(VoiceBotManagerConfig {
            router: router.clone(),
            metrics: self.metrics(),
            directory: self.directory(),
            own_addresses: Arc::clone(&own_addresses),
            resolver: self.resolver.clone(),
            roots: config.tls_roots.clone(),
            http: bound.http.map(reachable),
        });
        let blf = Arc::new(BlfWatcher::new(Arc::clone(&status.shards), router.clone()));
        let (udp, phones) = (Arc::new(udp), Arc::default());
        SipWorkerServices {
            udp,
            tcp,
            own_addresses,
            phones,
            blf,
            prompts,
            recorder,
            bots,
            recognizer,
        }
    }

    fn worker_config(&self, worker: usize, services: &SipWorkerServices) -> SipWorkerConfig {
        let Self { config, advertised, bound, status, .. } = self;
        SipWorkerConfig {
            gateway: config.clone(),
            advertised: (
                advertised.sip.host.clone(),
                advertised.sip.port.unwrap_or(bound.sip.port()),
            ),
            tls_port: bound.transport(sip::Transport::Tls).map(|address| address.port()),
            reconciler: ReconcilerConfig {
                worker,
                gateway: config.id.clone(),
                incarnation: self.identity.incarnation,
                rtp_ip: advertised.rtp,
                srtp: !config.no_srtp,
                legs_max: config.limits.legs_max,
                nat_keepalive_ms: config.nat_keepalive_ms,
                first_order_timeout_ms: config.limits.first_order_timeout_ms,
                setup_wait_ms: config.setup_wait_ms,
                metrics: self.metrics(),
                sip_trace: Arc::clone(&self.sip_trace),
                trunks: Arc::clone(&status.trunks),
                own_addresses: Arc::clone(&services.own_addresses),
                legs_held: Arc::clone(&status.active_legs),
                refused_calls: Arc::clone(&self.refused_calls),
                phones: Arc::clone(&services.phones),
                prompts: services.prompts.clone(),
                call_recorder: Arc::clone(&self.call_recorder),
                time_offset: status.time_offset.clone(),
            },
            directory: self.directory(),
            router: self.router.clone(),
            shards: Arc::clone(&status.shards),
            media: status.media.clone(),
            fingerprint: (!config.no_srtp).then(|| status.media.fingerprint()),
            udp: Arc::clone(&services.udp),
            tcp: services.tcp.clone(),
            clock: status.clock,
            resolver: self.resolver.clone(),
            blf: Arc::clone(&services.blf),
            recorder: services.recorder.clone(),
            bots: Arc::clone(&services.bots),
            recognizer: Arc::clone(&services.recognizer),
        }
    }

    /// Starts the task that periodically resolves the host names of SIP trunks. Returns the sender
    /// through which the task is told which hosts to resolve.
    fn spawn_trunk_dns(&mut self) -> watch::Sender<Vec<SipHost>> {
        let (names, names_in) = watch::channel(Vec::new());
        if let Some(resolver) = self.resolver.clone() {
            let (trunks, clock) = (Arc::clone(&self.status.trunks), self.status.clock);
            let router = self.router.clone();
            self.tasks.spawn(refresh_hosts(resolver, names_in, move |name, hops| {
                lock_trunks(&trunks).set_resolved(clock.now_ms(), name, hops);
                // Wake SIP worker 0, which runs the trunks' registration and health check timers,
                // now that the addresses have changed.
                router.send(0, SipWorkerMessage::DirectoryChanged);
            }));
        }
        names
    }

    fn shard_connector(
        &self,
        workers: Vec<Handle>,
        dns_names: watch::Sender<Vec<SipHost>>,
        traces: CallTraceSampler,
    ) -> ShardConnector {
        let own_channels = || grpc_channels::shard_channels(self.config.trust.clone());
        ShardConnector {
            trunks: Arc::clone(&self.status.trunks),
            dns_names,
            pending_max: self.config.limits.commands_pending_max,
            identity: self.identity.clone(),
            clock: self.status.clock,
            threads: workers.into_iter().map(|handle| (handle, own_channels())).collect(),
            shards: Arc::clone(&self.status.shards),
            metrics: self.metrics(),
            sip_trace: Arc::clone(&self.sip_trace),
            traces,
            router: self.router.clone(),
            is_overloaded: overload_check(self.status.media.clone(), self.directory()),
        }
    }

    /// Starts the tasks that receive configuration updates from the cluster. After each update,
    /// they adjust the connections to the tenants' shards and load any new prompt audio.
    fn spawn_directory_sync(&mut self, connector: ShardConnector, prompts: PromptResolver) {
        let changed = Arc::new(Notify::new());
        let prompt_loader = PromptLoader {
            prompts,
            directory: self.directory(),
            nodes: self.config.nodes.clone(),
            channels: self.directory_channels.clone(),
            changed: Arc::clone(&changed),
            router: self.router.clone(),
        };
        self.tasks.spawn(prompt_loader.run());
        self.tasks.spawn(sync_directory(
            (self.config.id.clone(), self.directory_channels.clone()),
            self.config.nodes.clone(),
            self.directory(),
            move |view, before| {
                connector.on_config_changed(view, before);
                changed.notify_one();
            },
        ));
    }

    /// Reloads the SIP TLS and mTLS certificates when their files change.
    fn spawn_certificate_reload(&mut self, tls: Option<SipTls>) {
        if let Some(tls) = tls {
            self.tasks.spawn(tls.watch(self.config.limits.certificate_poll_ms, self.metrics()));
        }
        self.tasks.spawn(self.config.trust.clone().watch());
    }

    /// Starts two diagnostic tasks. One answers queries from nodes for a call's SIP messages, and
    /// the other reports the calls that this gateway refused.
    fn spawn_diagnostics(&mut self) {
        self.tasks.spawn(serve_trace_queries(
            self.identity.clone(),
            self.directory_channels.clone(),
            self.config.nodes.clone(),
            Arc::clone(&self.sip_trace),
            self.directory(),
        ));
        self.tasks.spawn(report_refused_calls(
            (self.config.id.clone(), self.identity.incarnation),
            (self.config.nodes.clone(), self.directory_channels.clone()),
            Arc::clone(&self.refused_calls),
            self.directory(),
            self.status.clock,
            self.status.time_offset.clone(),
        ));
    }

    /// Starts the task that runs the checks of `cordctl doctor`.
    fn spawn_doctor_checks(&mut self, own_addresses: Arc<ClusterOwnAddresses>) {
        let resolver = self.resolver.clone();
        let failover =
            FailoverCheck { resolver, own_addresses, limits: self.config.limits.clone() };
        let checks = DoctorChecks {
            gateway: self.config.id.clone(),
            channels: self.directory_channels.clone(),
            nodes: self.config.nodes.clone(),
            status: Arc::clone(&self.status),
            router: self.router.clone(),
            failover,
            chunk_store: self.config.chunk_store().cloned(),
        };
        self.tasks.spawn(checks.serve());
    }

    /// Starts reporting the health of the trunks and the recording store.
    fn spawn_dependency_reports(&mut self) {
        let reporter = DependencyReporter {
            gateway: self.config.id.clone(),
            channels: self.directory_channels.clone(),
            nodes: self.config.nodes.clone(),
            status: Arc::clone(&self.status),
        };
        self.tasks.spawn(reporter.run());
    }

    /// Starts reporting the size of the recording spool, if the gateway has one.
    fn spawn_spool_reports(&mut self) -> SpoolReporter {
        let reporter = SpoolReporter {
            gateway: self.config.id.clone(),
            channels: self.directory_channels.clone(),
            nodes: self.config.nodes.clone(),
            directory: self.directory(),
            clock: self.status.clock,
            time_offset: self.status.time_offset.clone(),
            metrics: self.metrics(),
        };
        if self.config.recording_store.is_some() {
            let reporter = reporter.clone();
            self.tasks.spawn(async move { match reporter.run().await {} });
        }
        reporter
    }

    /// Starts the task that checks whether the SIP listeners respond, and the HTTP and gRPC health
    /// servers. The HTTP server also hosts the endpoint to which voice bots post their results.
    fn spawn_health_checks(
        &mut self,
        http: Option<TcpListener>,
        grpc: TcpListener,
        bots: &Arc<VoiceBotManager>,
    ) {
        self.tasks.spawn(Arc::clone(&self.status.probe).run());
        self.tasks.spawn(fault_checks::run(Arc::clone(&self.status), self.bound.sip.ip()));
        if let Some(http) = http {
            self.tasks.spawn(telemetry::serve_health(
                http,
                Arc::clone(&self.status),
                bots.routes(),
            ));
        }
        let served =
            health_endpoints::serve_grpc(grpc, self.config.trust.clone(), Arc::clone(&self.status));
        self.tasks.spawn(async move {
            if let Err(error) = served.await {
                tracing::error!(%error, "the gRPC health server stopped");
            }
        });
    }
}

/// Creates the shared state of a gateway that has not loaded its configuration yet.
fn new_status(
    config: &GatewayConfig,
    bound: &ListeningAddresses,
    tls: Option<&SipTls>,
    media: MediaPlane,
) -> Arc<GatewayStatus> {
    let metrics = Arc::new(GatewayMetrics::new());
    metrics.set_build_info(&config.id);
    let probe_settings = ListenerProbeSettings {
        interval_ms: config.limits.probe_ms,
        misses_max: config.limits.probe_misses_max,
    };
    Arc::new(GatewayStatus {
        metrics,
        directory: Arc::default(),
        shards: Arc::default(),
        active_legs: Arc::default(),
        media,
        probe: SipListenerProbe::new(probe_settings, probe_targets(config, bound, tls)),
        trunks: Arc::default(),
        clock: MonotonicClock::start(),
        time_offset: ClusterTimeOffset::default(),
        cluster_tls: config.trust.clone(),
        sip_tls: tls.cloned(),
    })
}

/// Returns a function that tells whether to report an overload to the shards. That requires a
/// cluster version that knows the command.
fn overload_check(media: MediaPlane, directory: SharedDirectory) -> OverloadCheck {
    let version_min = Kind::ReportGatewayOverload(ReportGatewayOverload::default()).since();
    Arc::new(move || {
        media.is_overloaded()
            && directory.load().as_ref().is_some_and(|view| view.cluster_version >= version_min)
    })
}

fn start_resolver(own_ip: IpAddr) -> Option<DnsResolver> {
    let resolver = DnsResolver::system(own_ip);
    if let Err(error) = &resolver {
        tracing::error!(%error, "cannot start the DNS resolver; only IP addresses can be called");
    }
    resolver.ok()
}

/// Checks at startup that the mTLS certificate belongs to this gateway. Otherwise the nodes would
/// reject every request.
fn check_certificate(config: &GatewayConfig) -> anyhow::Result<()> {
    let Some(own) = config.trust.identity() else {
        tracing::warn!(
            "traffic to the nodes is unencrypted and unauthenticated; set --cluster-ca, --cluster-certificate and \
             --cluster-key to enable mTLS"
        );
        return Ok(());
    };
    let (id, cluster) = (&config.id, &own.cluster);
    let ours = own.role == AccessRole::Gateway && own.name == *id;
    anyhow::ensure!(
        ours,
        "the certificate is for {own}, but this gateway needs cordboard://{cluster}/gateway/{id}"
    );
    Ok(())
}

fn check_prompts_directory(config: &GatewayConfig) -> anyhow::Result<()> {
    if let Some(folder) = &config.prompts {
        std::fs::read_dir(folder)
            .with_context(|| format!("cannot read the --prompts directory {}", folder.display()))?;
    }
    Ok(())
}

/// Starts the OpenTelemetry exporter if tracing is enabled. Returns the sampler and the queue for
/// the spans of refused calls.
fn start_trace_export(
    config: &GatewayConfig,
    tasks: &mut JoinSet<()>,
) -> (CallTraceSampler, Option<mpsc::Sender<RefusalSpan>>) {
    let Some((sampler, refusals, export)) = start_exporter(&config.id, config.otlp.as_deref())
    else {
        return (CallTraceSampler::default(), None);
    };
    tasks.spawn(export);
    (CallTraceSampler(Some(sampler)), Some(refusals))
}

/// Creates the SIP trace buffer, and starts its export if a HEP server is configured.
fn start_sip_trace(
    config: &GatewayConfig,
    identity: &GatewayIdentity,
    status: &GatewayStatus,
    tasks: &mut JoinSet<()>,
) -> Arc<SipTraceBuffer> {
    let hep_queue = config.hep.clone().map(|server| {
        let (sender, receiver) = hep_channel();
        tasks.spawn(export_hep(server, identity.clone(), Arc::clone(&status.directory), receiver));
        HepExportQueue { sender, lost: status.metrics.hep_packets_dropped.clone() }
    });
    Arc::new(SipTraceBuffer::new(status.clock, config.remember_mib, hep_queue))
}

fn start_worker(
    config: SipWorkerConfig,
    inbox: SipWorkerInbox,
    runtime: Runtime,
) -> std::io::Result<JoinHandle<()>> {
    let name = format!("lane-{}", config.reconciler.worker);
    std::thread::Builder::new().name(name).spawn(move || {
        runtime.block_on(SipWorker::new(config, inbox).run());
        runtime.shutdown_background();
    })
}

fn start_media(
    config: &GatewayConfig,
    ip: IpAddr,
) -> anyhow::Result<(MediaPlane, MediaEventReceiver)> {
    let (media, events) = MediaPlane::start(MediaConfig {
        ip,
        ports: config.rtp_first..=config.rtp_last,
        threads: config.media_thread_count(),
        load_percent_max: config.media_load_max,
        prompts: config.prompts.clone(),
        rtp_timeout_ms: config.limits.rtp_timeout_ms,
        dscp: config.rtp_dscp,
        // Disable the media plane's limit on cached prompt audio, because `PromptLoader` enforces a
        // limit per tenant.
        prompts_seconds_max: u32::MAX,
        ..MediaConfig::default()
    })?;
    media.warnings().iter().for_each(|warning| tracing::warn!("{warning}"));
    Ok((media, events))
}

async fn dispatch_media_events(
    mut events: MediaEventReceiver,
    router: SipWorkerRouter,
    metrics: Arc<GatewayMetrics>,
) {
    while let Some(event) = events.recv().await {
        if let MediaEvent::QualityReport { quality, .. } = event {
            metrics.record_media_quality(&quality);
        }
        if !router
            .try_send_network(router.worker_of(event.key().call), SipWorkerMessage::Media(event))
        {
            metrics.datagrams_dropped.inc();
        }
    }
}
