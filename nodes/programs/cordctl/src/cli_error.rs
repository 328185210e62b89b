//! Defines cordctl's errors, their messages and their exit codes. The exit codes are stable,
//! because scripts depend on them.

use thiserror::Error;
use tonic::{Code, Status};

use crate::terminal_text::{sanitize, sanitize_lines};

/// The exit codes, as `cordctl --help` and `docs/reference/cordctl.md` list them.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  Success.
  1  The request was rejected or failed, for example because a document is invalid.
  2  The command line is invalid, or an input file cannot be read.
  3  No endpoint responded, or the cluster is temporarily unavailable.
  4  The named queue, agent, call or document does not exist.

Environment:
  CORDCTL_ENDPOINT  Default for --endpoint, unless you specify --dev or --context.
  CORDCTL_CLUSTER_CA, CORDCTL_CLUSTER_CERTIFICATE, CORDCTL_CLUSTER_KEY
                    Defaults for --cluster-ca, --cluster-certificate and --cluster-key.
  CORDCTL_CONFIG    Path of the contexts file. The default is cordctl/contexts.yaml in XDG_CONFIG_HOME or ~/.config.
  TZ                Time zone for displaying and parsing times. The default is the system time zone.
  NO_COLOR          If set, disables coloured output in the terminal.";

/// The reason why a cordctl command failed.
#[derive(Debug, Error)]
pub enum CliError {
    /// The arguments are invalid, or an input file cannot be read.
    #[error("cordctl: {0}")]
    Usage(String),
    /// A local operation failed, or the user cancelled the command.
    #[error("cordctl: {0}")]
    Local(String),
    /// The server rejected the request or failed to process it.
    #[error("cordctl: {what}: {endpoint} refused: {why}")]
    Refused {
        /// The command that failed.
        what: String,
        /// Address of the node that rejected the request.
        endpoint: String,
        /// The server's error message.
        why: String,
    },
    /// The YAML configuration is invalid, so nothing was applied.
    #[error("{}\ncordctl: apply: nothing was applied ({}); fix the errors above and try again",
            .lines.join("\n"), pluralize(.lines.len(), "error"))]
    Invalid {
        /// One line per error.
        lines: Vec<String>,
        /// The server's reply in the requested output format, to be printed on stdout. It is empty
        /// for table output.
        data: String,
    },
    /// `cordctl delete` deleted nothing, because other configuration still refers to a resource
    /// that was to be deleted.
    #[error("{}\ncordctl: delete: nothing was removed ({}); fix the errors above and try again",
            .0.join("\n"), pluralize(.0.len(), "error"))]
    StillReferenced(Vec<String>),
    /// The configuration for a simulation is invalid, so nothing was simulated.
    #[error("{}\ncordctl: {what}: nothing was simulated ({}); fix the errors above and try again",
            .errors.join("\n"), pluralize(.errors.len(), "error"))]
    InvalidSimulation {
        /// The command that failed.
        what: &'static str,
        /// One line per error in the configuration.
        errors: Vec<String>,
    },
    /// The requested object does not exist.
    #[error("cordctl: {what}: not found: {why}")]
    NotFound {
        /// The command that failed.
        what: String,
        /// The server's error message.
        why: String,
    },
    /// The request was accepted but did not complete, for example because a drain outlasted its
    /// deadline.
    #[error("cordctl: {what}: {left}")]
    Incomplete {
        /// The command that did not complete.
        what: String,
        /// Description of what remains unfinished.
        left: String,
    },
    /// A check of `cordctl doctor` has failed.
    #[error("cordctl: doctor: {summary}")]
    ChecksFailed {
        /// The numbers of checks, failures and warnings.
        summary: String,
        /// The results in the requested output format, to be printed on stdout.
        data: String,
    },
    /// A measurement has missed the target that the user set.
    #[error("cordctl: {what}: {why}")]
    BelowTarget {
        /// The command that measured.
        what: &'static str,
        /// The target that was missed.
        why: String,
        /// The results in the requested output format, to be printed on stdout.
        data: String,
    },
    /// `cordctl diff --exit-code` has found differences.
    #[error("cordctl: diff: the files differ from the cluster's configuration")]
    Differs {
        /// The differences in the requested output format, to be printed on stdout.
        data: String,
    },
    /// `cordctl diff --exit-code` has failed, which must not look like a difference.
    #[error(transparent)]
    NotCompared(Box<Self>),
    /// No node responded, or the cluster is temporarily unavailable.
    #[error("cordctl: {what}: {}\n{}\n{}", heading(*.answered), .tried.join("\n"), advice(*.answered))]
    Unreachable {
        /// The command that failed.
        what: String,
        /// One line per endpoint that was tried.
        tried: Vec<String>,
        /// True if at least one node responded with an error.
        answered: bool,
    },
    /// The cluster did not become ready to take calls in time.
    #[error("cordctl: status: the cluster is not ready for calls after {seconds} s: {why}")]
    NotReady {
        /// Time waited, in seconds.
        seconds: f64,
        /// The reason why the cluster is not ready.
        why: String,
    },
    /// No local `cordboard dev` cluster exists in the directory given with `--dev`.
    #[error("cordctl: {0}")]
    NoDevCluster(String),
}

/// With mTLS, a node denies a method that it does not know, and allows it to no role.
pub(crate) const UNKNOWN_WITH_MTLS: &str = "(allowed roles: none)";
const UNSUPPORTED: &str =
    "the node does not support this command and may be running an older release.";

impl CliError {
    /// Returns whether the node does not know the gRPC method.
    pub(crate) fn is_unimplemented(&self) -> bool {
        matches!(self, Self::Refused { why, .. } if why.starts_with(UNSUPPORTED) || why.contains(UNKNOWN_WITH_MTLS))
    }

    /// Returns the process exit code for this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Refused { .. }
            | Self::Incomplete { .. }
            | Self::ChecksFailed { .. }
            | Self::BelowTarget { .. }
            | Self::Differs { .. }
            | Self::Invalid { .. }
            | Self::StillReferenced(_)
            | Self::InvalidSimulation { .. }
            | Self::Local(_) => 1,
            Self::Usage(_) => 2,
            Self::NotCompared(cause) => cause.exit_code().max(2),
            Self::Unreachable { .. } | Self::NotReady { .. } | Self::NoDevCluster(_) => 3,
            Self::NotFound { .. } => 4,
        }
    }

    /// Returns what still goes to stdout, so that scripts using `-o json` can read the errors or results.
    pub(crate) fn output(&self) -> &str {
        match self {
            Self::Invalid { data, .. }
            | Self::ChecksFailed { data, .. }
            | Self::BelowTarget { data, .. }
            | Self::Differs { data } => data,
            Self::NotCompared(cause) => cause.output(),
            _ => "",
        }
    }

    /// Converts a non-retryable gRPC status into an error.
    pub(crate) fn from_status(what: &str, endpoint: &str, status: &Status) -> Self {
        let what = what.to_owned();
        let why = sanitize_lines(status.message());
        match status.code() {
            Code::NotFound => Self::NotFound { what, why },
            Code::Unimplemented => Self::Refused {
                what,
                endpoint: endpoint.to_owned(),
                why: format!("{UNSUPPORTED} {why}"),
            },
            code => {
                let why = if why.is_empty() { sanitize(code.description()) } else { why };
                Self::Refused { what, endpoint: endpoint.to_owned(), why }
            }
        }
    }
}

const fn heading(answered: bool) -> &'static str {
    if answered { "the cluster is temporarily unavailable" } else { "no endpoint responded" }
}

const fn advice(answered: bool) -> &'static str {
    if answered {
        "Try again, or check the cluster's health with `cordctl status`."
    } else {
        "Check that the cluster is running and that its address is correct (--endpoint, CORDCTL_ENDPOINT, --dev or \
         `cordctl context list`), or increase --timeout."
    }
}

/// Formats a count with its noun, such as `1 error` or `2 errors`.
pub(crate) fn pluralize(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
