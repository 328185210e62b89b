//! Defines the command line of `cordboard`. The flags of the `node`, `gateway`, `desk`, `worker`,
//! `dev` and `demo` subcommands are defined in their own crates.

use std::path::PathBuf;

use clap::{ArgAction, Args as ClapArgs, Parser, Subcommand};
use clap_complete::Shell;
use desk::DeskConfig;
use dev_cluster::{DemoArgs, DevArgs};
use gateway::GatewayConfig;
use mtls::{AccessRole as CertificateRole, HostName};
use node::NodeConfig;
use worker::{OutboundHttpConfig, TaskExecutorConfig, WorkerConfig};

/// Cordboard is a highly available contact centre server with ACD queues, IVR and voicemail over
/// SIP.
#[derive(Debug, Parser)]
#[command(name = "cordboard", version = env!("BUILD_VERSION_TEXT"))]
pub(crate) struct Args {
    /// The cordboard subcommand to run, such as node, gateway or desk.
    #[command(subcommand)]
    pub(crate) role: CordboardCommand,
}

/// The commands of `cordboard`.
#[derive(Debug, Subcommand)]
pub(crate) enum CordboardCommand {
    /// Run a node, which stores queues, agents and calls and replicates them with Raft.
    Node(Box<NodeArgs>),
    /// Run a gateway, which handles SIP signalling and RTP media.
    Gateway(Box<GatewayConfig>),
    /// Run the desk, the web application for agents, supervisors and wallboards.
    Desk(Box<DeskConfig>),
    /// Run a worker, which performs HTTP lookups, SSO, text-to-speech, e-mail delivery and object
    /// store access for the nodes, writes the history database, sends webhooks and assembles call
    /// recordings.
    Worker(Box<WorkerConfig>),
    /// Run a complete development cluster on this machine.
    Dev(DevArgs),
    /// Recover a cluster after a permanent loss of quorum. Stop all nodes, then run this command on
    /// each surviving node.
    Recover(RecoverArgs),
    /// Create a certificate authority (CA) and issue certificates for cluster mTLS.
    #[command(subcommand)]
    Certs(CertsCommand),
    /// Create a master key for call recordings.
    #[command(subcommand)]
    RecordingKey(RecordingKeyCommand),
    /// Print a shell completion script.
    Completion {
        /// Shell to generate the completion script for.
        shell: Shell,
    },
    /// Generate the man pages.
    #[command(hide = true)]
    Man {
        /// Directory to write the man pages to.
        dir: PathBuf,
    },
    /// Parse an uploaded spreadsheet. The desk runs this command for each import.
    #[command(name = desk::IMPORT_PARSER_COMMAND, hide = true)]
    ParseImport,
    /// Enlarge the nodes' PersistentVolumeClaims. The Helm chart runs this command in a Job.
    #[command(hide = true)]
    ExpandVolumes(ExpandVolumesArgs),
    /// Run the simulated callers and agents of `cordboard dev --demo`.
    #[command(hide = true)]
    Demo(DemoArgs),
}

/// Arguments of the role `node`.
#[derive(Debug, ClapArgs)]
pub(crate) struct NodeArgs {
    /// The node's own settings.
    #[command(flatten)]
    pub(crate) config: NodeConfig,
    /// Whether the node runs a worker in its own process: true or false. The embedded worker takes
    /// the tasks that no separate worker can take, and is configured by the flags for the voicemail
    /// store, the history database, call recordings, TTS, STT, the language model, SMTP and outbound HTTP.
    #[arg(
        long,
        env = "CORDBOARD_EMBEDDED_WORKER",
        value_name = "BOOL",
        action = ArgAction::Set,
        default_value_t = true
    )]
    pub(crate) embedded_worker: bool,
    /// The settings of the embedded worker.
    #[command(flatten)]
    pub(crate) executor: TaskExecutorConfig,
}

/// Arguments of `recover`.
#[derive(Debug, ClapArgs)]
pub(crate) struct RecoverArgs {
    /// ID of the node to recover, such as n1.
    #[arg(long)]
    pub(crate) id: String,
    /// Data directory of the node.
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// Comma-separated IDs of all surviving nodes, which become the only Raft voters. Use the same
    /// list on each node.
    #[arg(long, value_delimiter = ',', required = true, value_name = "IDS")]
    pub(crate) only: Vec<String>,
    /// Name of the cluster to recover. Must match the node's --cluster.
    #[arg(long, default_value = "cordboard", value_name = "NAME")]
    pub(crate) cluster: String,
    /// Rewrite this node's Raft membership to recover from the loss of quorum. Without this flag,
    /// the command only prints the plan.
    #[arg(long)]
    pub(crate) yes: bool,
}

/// The subcommands of `recording-key`.
#[derive(Debug, Subcommand)]
pub(crate) enum RecordingKeyCommand {
    /// Write a random master key to a new file, for the workers' --recording-master-key.
    Generate {
        /// File to create. An existing file is never overwritten.
        file: PathBuf,
    },
    /// Create the first master key as a Kubernetes Secret. The Helm chart runs this command in a
    /// Job.
    #[command(hide = true)]
    Kubernetes(MasterKeySecretArgs),
}

/// Arguments of `recording-key kubernetes`.
#[derive(Debug, ClapArgs)]
pub(crate) struct MasterKeySecretArgs {
    /// Name of the Secret, in the namespace of this pod. An existing Secret is never changed.
    #[arg(long, value_name = "NAME")]
    pub(crate) secret: String,
    /// Name of the Secret's entry that holds the master key.
    #[arg(long, value_name = "NAME")]
    pub(crate) key: String,
    /// The workers' recording store. No key is created if the store needs an earlier one.
    #[arg(long, value_name = "URL")]
    pub(crate) recording_store: String,
    /// The proxy and the CAs for reaching the store.
    #[command(flatten)]
    pub(crate) outbound_http: OutboundHttpConfig,
}

/// The subcommands of `certs`.
#[derive(Debug, Subcommand)]
pub(crate) enum CertsCommand {
    /// Create a CA: the certificate ca.pem, which every process and client needs, and the secret
    /// key ca.key.
    Ca {
        /// Name of the cluster that the CA issues certificates for. Must match the nodes'
        /// --cluster.
        #[arg(long, default_value = "cordboard", value_name = "NAME")]
        cluster: String,
        /// Directory to write the CA to.
        #[arg(long, default_value = "tls")]
        dir: PathBuf,
    },
    /// Create or renew the cluster's CA and certificates as Kubernetes Secrets. The Helm chart runs
    /// this command in a Job.
    Kubernetes(KubernetesSecretsArgs),
    /// Issue a certificate and key for a node (NAME.pem and NAME.key).
    Node {
        /// ID of the node and options for the node's certificate.
        #[command(flatten)]
        certificate: CertArgs,
        /// Comma-separated DNS names and IP addresses at which gRPC clients reach the node. The
        /// certificate is always valid for the node's ID as well. If unset, a renewed certificate
        /// keeps the host names of the old one in --dir.
        #[arg(long, value_delimiter = ',', value_name = "HOSTS")]
        hosts: Vec<HostName>,
    },
    /// Issue a certificate and key for a gateway (NAME.pem and NAME.key).
    Gateway(CertArgs),
    /// Issue a certificate and key for the desk web application (NAME.pem and NAME.key).
    Desk(CertArgs),
    /// Issue a certificate and key for a worker (NAME.pem and NAME.key).
    Worker(CertArgs),
    /// Issue a client certificate and key for a user (user-NAME.pem and user-NAME.key).
    User {
        /// Name of the user and options for the user's client certificate.
        #[command(flatten)]
        certificate: CertArgs,
        /// RBAC role of the user: viewer, supervisor, operator, admin or auditor.
        #[arg(long, value_parser = parse_user_role)]
        role: CertificateRole,
    },
}

/// Arguments of `certs kubernetes`.
#[derive(Debug, ClapArgs)]
pub(crate) struct KubernetesSecretsArgs {
    /// Name of the cluster that the CA issues certificates for. Must match the nodes' --cluster.
    #[arg(long, default_value = "cordboard")]
    pub(crate) cluster: String,
    /// Prefix of the Secret names: NAME-authority, NAME-nodes, NAME-gateways, NAME-desks and
    /// NAME-workers.
    #[arg(long, default_value = "cordboard")]
    pub(crate) name: String,
    /// Number of node certificates to issue (n1, n2, ...).
    #[arg(long, default_value_t = 9, value_name = "N")]
    pub(crate) nodes: u32,
    /// Number of gateway certificates to issue (g1, g2, ...).
    #[arg(long, default_value_t = 20, value_name = "N")]
    pub(crate) gateways: u32,
    /// Number of certificates to issue for the desk web application (d1, d2, ...). Several web
    /// application processes can share one certificate.
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub(crate) desks: u32,
    /// Number of worker certificates to issue (w1, w2, ...). Several workers can share one
    /// certificate. With 0, the workers' Secret is neither read nor written.
    #[arg(long, default_value_t = 0, value_name = "N")]
    pub(crate) workers: u32,
    /// Namespace for the gateways' Secret. Defaults to the namespace of this pod.
    #[arg(long, value_name = "NAMESPACE")]
    pub(crate) gateway_namespace: Option<String>,
    /// Comma-separated DNS names and IP addresses at which gRPC clients reach the nodes. Node
    /// certificates with other host names are reissued.
    #[arg(long, env = "CORDBOARD_NODE_HOSTS", value_delimiter = ',', value_name = "HOSTS")]
    pub(crate) node_hosts: Vec<HostName>,
    /// User to issue a client certificate for, such as reports=supervisor. The certificate is
    /// stored in the Secret NAME-user-USER as tls.crt, tls.key and ca.crt. Can be repeated.
    #[arg(long = "user", value_name = "USER=ROLE", value_parser = parse_user)]
    pub(crate) users: Vec<(String, CertificateRole)>,
    /// Ignored. Earlier releases needed a working directory.
    #[arg(long = "dir", value_name = "DIR")]
    _dir: Option<PathBuf>,
}

/// Arguments of `expand-volumes`.
#[derive(Debug, ClapArgs)]
pub(crate) struct ExpandVolumesArgs {
    /// Size to request, such as 50Gi. Larger claims are left unchanged.
    #[arg(long, value_name = "QUANTITY")]
    pub(crate) size: String,
    /// Names of the PersistentVolumeClaims, in the namespace of this pod.
    #[arg(required = true, value_name = "CLAIM")]
    pub(crate) claims: Vec<String>,
}

/// Arguments for issuing one certificate.
#[derive(Debug, ClapArgs)]
pub(crate) struct CertArgs {
    /// Name to issue the certificate for: a user name, or the ID of a node (n1), gateway (g1),
    /// worker (w1) or web application process (d1).
    pub(crate) name: String,
    /// Directory that contains the CA. The new certificate and key are written there too.
    #[arg(long, default_value = "tls")]
    pub(crate) dir: PathBuf,
    /// Validity of the certificate in days. Running processes load a renewed certificate without a
    /// restart.
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3_650))]
    pub(crate) days: u32,
}

fn parse_user_role(name: &str) -> Result<CertificateRole, String> {
    let names = CertificateRole::USER_ROLES.map(CertificateRole::as_str).join(", ");
    CertificateRole::parse_user_role(name).ok_or_else(|| format!("expected one of {names}"))
}

fn parse_user(text: &str) -> Result<(String, CertificateRole), String> {
    let (name, role) = text.split_once('=').ok_or("expected USER=ROLE, such as reports=viewer")?;
    Ok((name.to_owned(), parse_user_role(role)?))
}
