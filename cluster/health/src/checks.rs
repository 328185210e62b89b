//! What nodes, gateways and workers share for the active checks of `cordctl doctor` (ADR 0116).

use std::{fmt::Display, time::Duration, time::SystemTime};

use api_types::v1::{CheckResult, CheckStatus, DoctorResult, StoreProbe};
use tokio::time::timeout;

use crate::DependencyKind;

/// The time that a process gives each of its dependencies. It tries all of them at once.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for reading or deleting probes in a store that has just taken a write.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The folders of the gateways' and the workers' probes. They lie inside the folders that those
/// processes write anyway, so a bucket policy that is limited to them needs no change.
const GATEWAY_PROBE_FOLDER: &str = "chunks/doctor";
const WORKER_PROBE_FOLDER: &str = "recordings/doctor";

const DAY_S: u64 = 86_400;
/// The remaining validity below which a certificate gives a warning, and a failure. The alert
/// `CordboardCertificateExpiring` has the same two thresholds.
const EXPIRY_WARNING_S: u64 = 14 * DAY_S;
const EXPIRY_FAILURE_S: u64 = 2 * DAY_S;
/// The longest message, because it may quote an external service.
const MESSAGE_CHARS_MAX: usize = 1_000;

/// What a check is about.
#[derive(Debug, Clone, Copy)]
pub enum Check {
    /// The cluster has a quorum, a gateway and a worker.
    Cluster,
    /// A process runs, responds and is connected.
    Process,
    /// A process's system clock agrees with those of the nodes.
    Clock,
    /// A certificate stays valid for some time.
    Certificate,
    /// A gateway has a trunk for emergency calls.
    Emergency,
    /// Logins and stored secrets are protected.
    Security,
    /// A process can use a dependency.
    Dependency(DependencyKind),
}

impl Check {
    /// Returns the value of [`CheckResult::check`].
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Cluster => "cluster",
            Self::Process => "process",
            Self::Clock => "clock",
            Self::Certificate => "certificate",
            Self::Emergency => "emergency",
            Self::Security => "security",
            Self::Dependency(kind) => kind.declaration().label,
        }
    }

    /// Reports a success.
    pub fn ok(self, message: impl Display) -> CheckResult {
        self.result(CheckStatus::Ok, &message, "")
    }

    /// Reports that there was nothing to check.
    pub fn skipped(self, message: impl Display) -> CheckResult {
        self.result(CheckStatus::Skipped, &message, "")
    }

    /// Reports something that needs attention, or that could not be checked.
    pub fn warning(self, message: impl Display, remedy: &str) -> CheckResult {
        self.result(CheckStatus::Warning, &message, remedy)
    }

    /// Reports a failure.
    pub fn failed(self, message: impl Display, remedy: &str) -> CheckResult {
        self.result(CheckStatus::Failed, &message, remedy)
    }

    fn result(self, status: CheckStatus, message: &dyn Display, remedy: &str) -> CheckResult {
        debug_assert_eq!(status >= CheckStatus::Warning, !remedy.is_empty());
        CheckResult {
            check: self.label().to_owned(),
            status: status.into(),
            message: message.to_string().chars().take(MESSAGE_CHARS_MAX).collect(),
            remedy: remedy.to_owned(),
            ..CheckResult::default()
        }
    }
}

/// Reports that a dependency has failed, with the remedy of its declaration.
pub fn dependency_failed(kind: DependencyKind, error: impl Display) -> CheckResult {
    Check::Dependency(kind).failed(error, kind.declaration().remedy)
}

/// Tries a dependency. The attempt returns what it has done, or why it has failed.
pub async fn try_dependency(
    kind: DependencyKind,
    attempt: impl Future<Output = Result<String, String>>,
) -> CheckResult {
    match within(CHECK_TIMEOUT, attempt).await {
        Ok(message) => Check::Dependency(kind).ok(message),
        Err(error) => dependency_failed(kind, error),
    }
}

/// Runs an attempt with a time limit.
///
/// # Errors
/// Returns the attempt's error, or says that it took too long.
pub async fn within<T>(
    limit: Duration,
    attempt: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    let result = timeout(limit, attempt).await;
    result.unwrap_or_else(|_| Err(format!("no answer within {} s", limit.as_secs())))
}

/// Runs a task, and adds the times from which a node computes the offset of this process's clock.
pub async fn with_clock_readings(task: impl Future<Output = DoctorResult>) -> DoctorResult {
    let received_us = system_time_us();
    let result = task.await;
    DoctorResult { received_us, replied_us: system_time_us(), ..result }
}

/// Returns the system time in Unix microseconds, without the smoothing of a process's own clock.
#[must_use]
pub fn system_time_us() -> u64 {
    let elapsed = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX)
}

/// Checks certificates, each of which is given with its name and, if it is in use, its expiry in
/// Unix seconds.
pub fn check_certificates(
    certificates: impl IntoIterator<Item = (&'static str, Option<u64>)>,
) -> Vec<CheckResult> {
    let now_s = system_time_us() / 1_000_000;
    let results = certificates.into_iter().filter_map(|(name, expiry_s)| {
        Some(CheckResult { target: name.to_owned(), ..check_expiry(expiry_s?, now_s) })
    });
    results.collect()
}

fn check_expiry(expiry_s: u64, now_s: u64) -> CheckResult {
    const REMEDY: &str = "Renew the certificate and replace its file, which the process reloads \
                          without a restart. See docs/alerts.md#cordboardcertificateexpiring.";

    let check = Check::Certificate;
    match expiry_s.saturating_sub(now_s) {
        0 => check.failed("the certificate has expired", REMEDY),
        left_s @ ..EXPIRY_FAILURE_S => {
            check.failed(format_args!("expires within {} h", left_s.div_ceil(3_600)), REMEDY)
        }
        left_s @ ..EXPIRY_WARNING_S => {
            check.warning(format_args!("expires in {} days", left_s / DAY_S), REMEDY)
        }
        left_s => check.ok(format_args!("valid for {} more days", left_s / DAY_S)),
    }
}

/// Returns the folder of the gateways' probes, or of the workers'.
#[must_use]
pub const fn probe_folder(is_from_gateway: bool) -> &'static str {
    if is_from_gateway { GATEWAY_PROBE_FOLDER } else { WORKER_PROBE_FOLDER }
}

/// Returns a probe's file name, which is also its contents.
#[must_use]
pub fn probe_name(probe: &StoreProbe) -> String {
    format!("{}-{:016x}", probe.created_s, probe.id)
}

/// Returns a probe's path in the recording store.
#[must_use]
pub fn probe_path(probe: &StoreProbe) -> String {
    format!("{}/{}", probe_folder(probe.is_from_gateway), probe_name(probe))
}

/// Returns the probe that has this path, or `None` for any other object.
#[must_use]
pub fn parse_probe_path(path: &str) -> Option<StoreProbe> {
    let (folder, name) = path.rsplit_once('/')?;
    let (created_s, id) = name.split_once('-')?;
    let probe = StoreProbe {
        created_s: created_s.parse().ok()?,
        id: u64::from_str_radix(id, 16).ok()?,
        is_from_gateway: folder == GATEWAY_PROBE_FOLDER,
    };
    (probe_path(&probe) == path).then_some(probe)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_warns_below_two_weeks_and_fails_below_two_days() {
        let now_s = 1_000 * DAY_S;
        for (expiry_s, status, message) in [
            (now_s - 1, CheckStatus::Failed, "the certificate has expired"),
            (now_s + 1, CheckStatus::Failed, "expires within 1 h"),
            (now_s + 2 * DAY_S - 1, CheckStatus::Failed, "expires within 48 h"),
            (now_s + 2 * DAY_S, CheckStatus::Warning, "expires in 2 days"),
            (now_s + 14 * DAY_S - 1, CheckStatus::Warning, "expires in 13 days"),
            (now_s + 14 * DAY_S, CheckStatus::Ok, "valid for 14 more days"),
        ] {
            let result = check_expiry(expiry_s, now_s);
            assert_eq!((result.status(), result.message.as_str()), (status, message));
        }
        assert_eq!(check_certificates([("sip", None)]), []);
    }

    #[test]
    fn only_a_probe_parses_as_one() {
        for is_from_gateway in [true, false] {
            let probe = StoreProbe { created_s: 17, id: 0xab, is_from_gateway };
            assert_eq!(parse_probe_path(&probe_path(&probe)), Some(probe));
        }
        for path in ["chunks/1/17-00000000000000ab", "chunks/doctor/17-ab", "chunks/doctor/notes"] {
            assert_eq!(parse_probe_path(path), None, "{path}");
        }
    }
}
