//! The `cordboard` binary, which parses the command line and runs a cluster node, a SIP gateway,
//! the web application or an administrative command.

mod certs_command;
mod cli_args;
#[cfg(test)]
mod cli_flags_manual;
#[cfg(test)]
mod debian_package_tests;
#[cfg(test)]
mod dev_cluster_tests;
mod kubernetes_client;
mod man_pages;
#[cfg(test)]
mod metrics_page_generator;
mod quorum_recovery;
mod recording_key_command;
mod renamed_flags;
mod volume_expansion;

use std::{
    backtrace::{Backtrace, BacktraceStatus},
    panic::PanicHookInfo,
    process::ExitCode,
    time::Duration,
};

use clap::error::ErrorKind;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use telemetry::{ServiceInstance, SpanExport, flush_log, print_error};
use tokio::{
    runtime::{Builder, Handle},
    task::LocalSet,
};

use crate::cli_args::{CordboardCommand, NodeArgs};

/// Number of Tokio threads in a `cordboard worker` process. The second thread lets the worker
/// answer pings from the cluster nodes while a busy task occupies the first.
const WORKER_THREADS: usize = 2;
/// Maximum time that a runtime waits for its blocking tasks when the process ends.
const RUNTIME_SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum memory of the process that parses a spreadsheet for the desk, in bytes.
const IMPORT_PARSER_BYTES_MAX: u64 = 320 << 20;

fn main() -> ExitCode {
    if std::env::var_os(dev_cluster::EXIT_WITH_PARENT_ENV).is_some() {
        // Ask the kernel for SIGTERM when the parent exits. An error is ignored, because it only
        // means that this process can outlive a killed parent.
        let _ = nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGTERM);
    }
    exit_on_panic();
    telemetry::set_release(env!("BUILD_RELEASE"));
    let args = match renamed_flags::parse_from(std::env::args_os()) {
        Ok(args) => args,
        // An I/O error means that a file named by a flag cannot be loaded. That is not a usage
        // error, so exit with status 1 instead of 2.
        Err(error) if error.kind() == ErrorKind::Io => {
            let _ = error.print();
            return ExitCode::FAILURE;
        }
        Err(error) => error.exit(),
    };
    let outcome = match args.role {
        CordboardCommand::Node(args) => {
            telemetry::init_log(args.config.log_format);
            raise_open_files_limit();
            match args.config.threads {
                0 | 1 => run_node_with_io_thread(*args),
                threads => run_async(threads, || run_node(*args, stop_signal())),
            }
        }
        CordboardCommand::Gateway(config) => {
            telemetry::init_log(config.log_format);
            raise_open_files_limit();
            run_async(config.threads, || {
                let stop = stop_signal();
                let process = ServiceInstance::gateway(&config.id);
                then_finish(SpanExport::start(process, config.otlp.as_deref()), async move {
                    gateway::run(kubernetes_client::with_external_address(*config).await?, stop)
                        .await
                })
            })
        }
        CordboardCommand::Desk(config) => {
            telemetry::init_log(config.log_format);
            raise_open_files_limit();
            run_async(config.threads, || {
                let spans =
                    SpanExport::start(ServiceInstance::desk(&config.id), config.otlp.as_deref());
                then_finish(spans, desk::run(*config, manual::serve, stop_signal()))
            })
        }
        CordboardCommand::Worker(config) => {
            telemetry::init_log(config.log_format);
            raise_open_files_limit();
            run_async(WORKER_THREADS, || {
                let spans =
                    SpanExport::start(ServiceInstance::worker(&config.id), config.otlp.as_deref());
                then_finish(spans, worker::run(*config, Box::pin(stop_signal())))
            })
        }
        CordboardCommand::ParseImport => run_import_parser(),
        CordboardCommand::Recover(args) => quorum_recovery::run(&args),
        CordboardCommand::Completion { shell } => {
            man_pages::print_completion(shell);
            Ok(())
        }
        CordboardCommand::Man { dir } => man_pages::write_man_pages(&dir),
        CordboardCommand::Certs(command) => run_async(1, || certs_command::run(&command)),
        CordboardCommand::RecordingKey(command) => {
            run_async(1, || recording_key_command::run(&command))
        }
        CordboardCommand::ExpandVolumes(args) => run_async(1, || volume_expansion::run(&args)),
        CordboardCommand::Demo(args) => {
            run_async(1, || dev_cluster::run_demo(args, Box::pin(stop_signal())))
        }
        CordboardCommand::Dev(args) => {
            let hooks = dev_cluster::Hooks {
                stop_signal: || Box::pin(stop_signal()),
                create_master_key_file: worker::create_master_key_file,
            };
            run_async(1, || dev_cluster::run_dev(args, hooks))
        }
    };

    if let Err(error) = &outcome {
        print_error(format_args!("cordboard: {error:#}"));
    }
    flush_log();
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if node::is_refusal(&error) => ExitCode::from(node::EXIT_REFUSED),
        Err(error) if node::is_disk_failure(&error) => ExitCode::from(node::EXIT_DISK_FAILED as u8),
        Err(_) => ExitCode::FAILURE,
    }
}

/// Runs a node that routes calls on this thread, and does its other network I/O on a second one.
fn run_node_with_io_thread(mut args: NodeArgs) -> anyhow::Result<()> {
    let routing = Builder::new_current_thread().enable_all().build()?;
    let io =
        Builder::new_multi_thread().worker_threads(1).thread_name("io").enable_all().build()?;
    args.config.io_runtime = Some(io.handle().clone());

    let outcome = LocalSet::new().block_on(&routing, async { run_node(args, stop_signal()).await });

    // The I/O thread stops first, because its connections use the routing thread's timers.
    io.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
    routing.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
    outcome
}

/// Runs a node, together with its embedded worker unless that is disabled.
async fn run_node(args: NodeArgs, stop: impl Future<Output = ()>) -> anyhow::Result<()> {
    let voicemail_store = args.executor.voicemail_store.clone();
    let mut config = node::NodeConfig { voicemail_store, ..args.config };
    let spans = {
        let _entered = config.io_runtime.as_ref().map(Handle::enter);
        SpanExport::start(ServiceInstance::node(&config.id), config.otlp.as_deref())
    };
    let embedded = args.embedded_worker.then(|| {
        let _entered = config.io_runtime.as_ref().map(Handle::enter);
        worker::embed(&args.executor)
    });
    let (worker, streams) = embedded.transpose()?.unzip();
    config.worker_metrics = worker.as_ref().map(worker::EmbeddedWorker::metrics);

    let outcome = node_server::run(config, streams.unwrap_or_default(), Box::pin(stop)).await;
    if let Some(worker) = worker {
        worker.stop().await;
    }
    spans.finish().await;
    outcome
}

/// Runs a role, and then exports its last spans.
async fn then_finish<T>(spans: SpanExport, role: impl Future<Output = T>) -> T {
    let outcome = role.await;
    spans.finish().await;
    outcome
}

/// Runs the desk's spreadsheet parser with limited memory, and without core dumps, which would
/// contain the file's personal data.
fn run_import_parser() -> anyhow::Result<()> {
    for (resource, limit) in
        [(Resource::RLIMIT_DATA, IMPORT_PARSER_BYTES_MAX), (Resource::RLIMIT_CORE, 0)]
    {
        let limit = limit.min(getrlimit(resource)?.0);
        setrlimit(resource, limit, limit)?;
    }
    desk::run_import_parser()
}

/// Installs a panic hook that ends the process when any thread panics, so that the cluster fails
/// over. Without the hook, the process would keep running with a dead thread. The exceptions are a
/// panic in a tenant's state machine, which the node catches in order to quarantine that tenant, and
/// one in the parser of e-mails, which would recur after every restart.
///
/// If a disk failure caused the panic, the process says so and exits with `EXIT_DISK_FAILED`.
fn exit_on_panic() {
    std::panic::set_hook(Box::new(|panic| {
        print_panic(panic);
        if node::is_tenant_panic() || worker::is_parser_panic() {
            return;
        }
        if node::is_disk_panic(panic) {
            print_error(format_args!(
                "cordboard: the disk failed, so this node is stopping; check the disk before you restart the node"
            ));
            flush_log();
            std::process::exit(node::EXIT_DISK_FAILED);
        }
        flush_log();
        std::process::abort();
    }));
}

/// Prints what the default hook does, which would block on a full pipe.
fn print_panic(panic: &PanicHookInfo<'_>) {
    let thread = std::thread::current();
    print_error(format_args!("thread '{}' {panic}", thread.name().unwrap_or("<unnamed>")));

    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        print_error(format_args!("stack backtrace:\n{backtrace}"));
    }
}

/// Runs `work` on the main thread, and the tasks that it spawns on `threads` other threads.
/// `work` is a closure, so that it can register signal handlers, which requires a running runtime.
fn run_async<F: Future<Output = anyhow::Result<()>>>(
    threads: usize,
    work: impl FnOnce() -> F,
) -> anyhow::Result<()> {
    let runtime =
        Builder::new_multi_thread().worker_threads(threads.max(1)).enable_all().build()?;
    let outcome = LocalSet::new().block_on(&runtime, async { work().await });
    runtime.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
    outcome
}

/// Raises the open files limit to its hard limit, because thousands of calls need more than the
/// default.
fn raise_open_files_limit() {
    let raised = getrlimit(Resource::RLIMIT_NOFILE).and_then(|(soft, hard)| {
        if soft < hard { setrlimit(Resource::RLIMIT_NOFILE, hard, hard) } else { Ok(()) }
    });
    if let Err(error) = raised {
        tracing::warn!(%error, "cannot raise the open files limit");
    }
}

/// Returns a future that completes when the process receives SIGTERM or SIGINT.
///
/// The signal handlers are registered immediately, not on the first poll, because PID 1 in a
/// container ignores signals that have no handler.
fn stop_signal() -> impl Future<Output = ()> {
    use tokio::signal::unix::{SignalKind, signal};
    let signals = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()));
    async {
        let (Ok(mut term), Ok(mut int)) = signals else { return std::future::pending().await };
        tokio::select! {
            _ = term.recv() => {}
            _ = int.recv() => {}
        }
    }
}
