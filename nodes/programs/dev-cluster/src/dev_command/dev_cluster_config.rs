//! Configures a development cluster: applies the user's file at every start, or the demo
//! configuration at the first start.

use std::{fs, net::SocketAddr, path::Path, time::Duration};

use anyhow::{Context as _, bail};
use mtls::{ClusterTls, ExpectedServerIdentity};
use proto::v1::{
    ApplyReply, ApplyRequest, DocumentList, GetDocumentsRequest, SourceFile,
    admin_client::AdminClient,
};
use tokio::time::{Instant, sleep};
use tonic::{
    Code,
    transport::{Channel, Endpoint},
};

use super::demo_config;
use crate::{
    cli_args::DevArgs,
    demo_command::{self, DemoPorts, demo_appointments},
};

type AdminChannel = AdminClient<Channel>;

/// The YAML of a default SIP trunk, which is added if the user's configuration defines no trunk. It
/// accepts calls from any address. That is safe because a development cluster's gateways listen
/// only on loopback.
const LOOPBACK_TRUNK: &str = "kind: Trunk\nname: loopback\naddresses: [0.0.0.0/0, \"::/0\"]\n";

/// Maximum size of a configuration file in bytes.
const FILE_BYTES_MAX: u64 = 32 << 20;

/// Time for which a failed request is retried.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(200);
const WORKER_RETRY_DELAY: Duration = Duration::from_millis(20);
/// The configuration version of a cluster that has just been bootstrapped.
const BOOTSTRAP_VERSION: u64 = 1;

/// The parts of the demo that a cluster has.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DemoContent {
    pub(crate) has_users: bool,
    /// Whether the booking line exists and its calendar runs.
    pub(crate) has_booking_line: bool,
    pub(crate) has_shop: bool,
}

/// Reads the `--config` file, if one is set.
pub(crate) fn load(args: &DevArgs) -> anyhow::Result<Option<SourceFile>> {
    args.config.as_deref().map(read).transpose()
}

/// Logs out the agents that an earlier `--demo` run left behind, because their phones are not
/// running.
pub(crate) async fn log_out_demo_agents(tls: &ClusterTls, nodes: &[String]) {
    let Some(node) = nodes.first() else { return };
    if let Err(error) = demo_command::log_out(tls, node).await {
        eprintln!("cannot log out the simulated agents of an earlier --demo run: {error:#}");
    }
}

fn read(path: &Path) -> anyhow::Result<SourceFile> {
    let size = fs::metadata(path).with_context(|| format!("cannot read {}", path.display()))?.len();
    if size > FILE_BYTES_MAX {
        bail!("the file {} has {size} bytes; the limit is {FILE_BYTES_MAX} bytes", path.display());
    }
    let text =
        fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(SourceFile { name: path.display().to_string(), text })
}

fn is_transient(code: Code) -> bool {
    matches!(code, Code::Unavailable | Code::Aborted)
}

/// Returns whether documents that record or evaluate calls were refused because the worker is still
/// starting.
fn lacks_worker(reply: &ApplyReply) -> bool {
    let flags = ["--recording-store", "a worker with --database"];
    reply.errors.iter().any(|error| flags.iter().any(|flag| error.message.contains(flag)))
}

/// Applies the configuration of the development cluster, and returns which parts of the demo exist.
///
/// - If the user gave a file, that file is applied. A default trunk is added if the cluster then
///   has none.
/// - Otherwise, a new cluster gets the full demo configuration.
/// - An existing cluster gets only what the simulation needs. `demo` has its ports, if it runs.
pub(crate) async fn apply(
    tls: &ClusterTls,
    endpoints: &[String],
    file: Option<SourceFile>,
    demo: Option<DemoPorts>,
    desk: Option<SocketAddr>,
    can_record: bool,
    has_stt: bool,
) -> anyhow::Result<DemoContent> {
    let endpoint = endpoints
        .first()
        .context("cannot apply the configuration: the development cluster has no nodes")?;
    let endpoint = Endpoint::from_shared(format!("http://{endpoint}"))?;
    let channel = tls.connect(&endpoint, ExpectedServerIdentity::AnyNode).await?;
    let mut admin = AdminClient::new(channel).max_decoding_message_size(usize::MAX);
    if let Some(file) = file {
        apply_files(&mut admin, vec![file], can_record).await?;
        if get_documents(&mut admin, "Trunk").await?.documents.is_empty() {
            let file = SourceFile { name: "loopback.yaml".into(), text: LOOPBACK_TRUNK.into() };
            apply_files(&mut admin, vec![file], can_record).await?;
        }
        return Ok(DemoContent::default());
    }

    // Fetch the current configuration. If no simulated phones run, only its version number is
    // needed, so ask for just the `Centre` documents to keep the response small.
    let current = get_documents(&mut admin, if demo.is_some() { "" } else { "Centre" }).await?;
    let files = match demo {
        _ if current.version <= BOOTSTRAP_VERSION => {
            let mut files = demo_config::for_new_cluster(demo, can_record);
            if can_record && has_stt {
                demo_config::enable_live_transcripts(&mut files);
            }
            if let Some(desk) = desk {
                demo_config::allow_example_crm(&mut files, desk);
                files.extend(can_record.then(|| demo_config::shop(desk)));
            }
            files
        }
        Some(ports) => demo_config::for_existing_cluster(&current.yaml, ports),
        None => Vec::new(),
    };
    if !files.is_empty() {
        apply_files(&mut admin, files, can_record).await?;
    }
    Ok(DemoContent {
        has_users: has_document(&mut admin, "Agent", "anna").await,
        has_booking_line: demo.is_some()
            && has_document(&mut admin, "Number", demo_appointments::NUMBER).await,
        has_shop: has_document(&mut admin, "Agent", "maya").await,
    })
}

async fn has_document(admin: &mut AdminChannel, kind: &str, name: &str) -> bool {
    admin.get_documents(GetDocumentsRequest { kind: kind.into(), name: name.into() }).await.is_ok()
}

async fn get_documents(admin: &mut AdminChannel, kind: &str) -> anyhow::Result<DocumentList> {
    let request = GetDocumentsRequest { kind: kind.into(), name: String::new() };
    let deadline = Instant::now() + RETRY_TIMEOUT;
    loop {
        match admin.get_documents(request.clone()).await {
            Ok(reply) => return Ok(reply.into_inner()),
            Err(status) if is_transient(status.code()) && Instant::now() < deadline => {
                sleep(RETRY_DELAY).await
            }
            Err(status) => return Err(status).context("cannot read the cluster's configuration"),
        }
    }
}

async fn apply_files(
    admin: &mut AdminChannel,
    files: Vec<SourceFile>,
    can_record: bool,
) -> anyhow::Result<()> {
    let request = ApplyRequest { files, by: "cordboard dev".into(), ..ApplyRequest::default() };
    let deadline = Instant::now() + RETRY_TIMEOUT;
    let reply = loop {
        match admin.apply(request.clone()).await {
            Ok(reply)
                if can_record && lacks_worker(reply.get_ref()) && Instant::now() < deadline =>
            {
                sleep(WORKER_RETRY_DELAY).await
            }
            Ok(reply) => break reply.into_inner(),
            // Retry, because the Raft leader may change during startup. Applying the same
            // configuration twice is harmless.
            Err(status) if is_transient(status.code()) && Instant::now() < deadline => {
                sleep(RETRY_DELAY).await
            }
            Err(status) => return Err(status).context("cannot apply the configuration"),
        }
    };
    if reply.errors.is_empty() {
        return Ok(());
    }
    let errors: Vec<_> = reply
        .errors
        .iter()
        .map(|error| {
            let allowed = if error.allowed.is_empty() {
                String::new()
            } else {
                format!(" (allowed: {})", error.allowed)
            };
            format!("{}:{}: {}: {}{allowed}", error.file, error.line, error.field, error.message)
        })
        .collect();
    bail!("the configuration is invalid, so nothing was applied:\n{}", errors.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli_args::parse_dev_args;

    #[test]
    fn config_file_replaces_the_demo_configuration() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file is created");
        fs::write(file.path(), "kind: Queue\nname: q\n").expect("the write succeeds");
        let path = file.path().display();
        let file = load(&parse_dev_args(&format!("--config {path}")).expect("the arguments parse"))
            .expect("the configuration loads");
        assert_eq!(file.map(|file| file.text).as_deref(), Some("kind: Queue\nname: q\n"));
        let both = parse_dev_args(&format!("--config {path} --demo"))
            .expect_err("--config conflicts with --demo");
        assert_eq!(both.kind(), clap::error::ErrorKind::ArgumentConflict);
    }

    #[test]
    fn missing_or_oversized_config_file_is_reported() {
        let missing = load(&parse_dev_args("--config no/such.yaml").expect("the arguments parse"))
            .expect_err("a missing file is rejected");
        assert!(format!("{missing:#}").contains("no/such.yaml"), "{missing:#}");
        let file = tempfile::NamedTempFile::new().expect("a temporary file is created");
        file.as_file().set_len(FILE_BYTES_MAX + 1).expect("the file is extended");
        let path = file.path().display();
        let huge = load(&parse_dev_args(&format!("--config {path}")).expect("the arguments parse"))
            .expect_err("an oversized file is rejected");
        assert!(format!("{huge:#}").contains("the limit is"), "{huge:#}");
    }

    #[test]
    fn out_of_range_node_and_gateway_counts_are_rejected() {
        for line in ["--nodes 0", "--nodes 10", "--gateways 0", "--gateways 5"] {
            assert!(parse_dev_args(line).is_err(), "{line}");
        }
    }
}
