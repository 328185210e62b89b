//! Reports this process's resource usage under the standard Prometheus metric names, and the
//! log lines that it has dropped.

use std::{
    fmt, fs,
    time::{SystemTime, UNIX_EPOCH},
};

use nix::{
    errno::Errno,
    sys::resource::{Resource, getrlimit},
};
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric},
    metrics::{counter::ConstCounter, gauge::ConstGauge},
    registry::Unit,
};

/// The number of clock ticks per second in the CPU times of `/proc/self/stat` (`USER_HZ`), which is
/// the same on every Linux machine.
const TICKS_PER_SECOND: f64 = 100.0;

/// A Prometheus collector that reads the process's resource usage on each scrape.
#[derive(Debug)]
pub struct ProcessMetrics {
    /// Process start time in Unix seconds.
    start_time: f64,
}

impl ProcessMetrics {
    /// Creates a collector that records the current time as the process start time.
    #[must_use]
    pub fn start() -> Self {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Self { start_time: since.as_secs_f64() }
    }
}

impl Collector for ProcessMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut encode_metric =
            |name: &str, help: &str, unit: Option<&Unit>, metric: &dyn EncodeMetric| {
                metric.encode(encoder.encode_descriptor(name, help, unit, metric.metric_type())?)
            };
        let seconds = Some(&Unit::Seconds);
        let help = "Start time of the process, in seconds since the Unix epoch.";
        encode_metric("process_start_time", help, seconds, &ConstGauge::new(self.start_time))?;
        if let Some(cpu_time) =
            fs::read_to_string("/proc/self/stat").ok().as_deref().and_then(cpu_seconds)
        {
            encode_metric(
                "process_cpu",
                "User and system CPU time used by the process.",
                seconds,
                &ConstCounter::new(cpu_time),
            )?;
        }
        if let Some(resident) =
            fs::read_to_string("/proc/self/status").ok().as_deref().and_then(resident_bytes)
        {
            let help = "Resident memory (RSS) of the process.";
            encode_metric(
                "process_resident_memory",
                help,
                Some(&Unit::Bytes),
                &ConstGauge::new(resident),
            )?;
        }
        if let Some(open) = open_files() {
            encode_metric(
                "process_open_fds",
                "Number of open file descriptors.",
                None,
                &ConstGauge::new(open),
            )?;
        }
        if let Some(max_files) = files_max() {
            encode_metric(
                "process_max_fds",
                "Maximum number of open file descriptors.",
                None,
                &ConstGauge::new(max_files),
            )?;
        }

        let help = "Log lines that were dropped because standard error was blocked or closed.";
        let dropped = ConstCounter::new(crate::log::dropped_lines());
        encode_metric("cordboard_log_lines_dropped", help, None, &dropped)
    }
}

/// Returns the user and system CPU time in seconds.
fn cpu_seconds(stat: &str) -> Option<f64> {
    // In `/proc/self/stat`, the process name may contain spaces and parentheses, so count fields
    // from the last closing parenthesis.
    let (_, rest) = stat.rsplit_once(')')?;
    let ticks = rest.split_ascii_whitespace().skip(11).take(2).map(str::parse::<u32>);
    Some(f64::from(ticks.sum::<Result<u32, _>>().ok()?) / TICKS_PER_SECOND)
}

/// Returns the resident memory in bytes.
fn resident_bytes(status: &str) -> Option<i64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_ascii_whitespace().next()?.parse::<i64>().ok()?.checked_mul(1_024)
}

fn open_files() -> Option<i64> {
    match fs::read_dir("/proc/self/fd") {
        // Exclude the file descriptor that is used for the listing.
        Ok(files) => Some(i64::try_from(files.count()).ok()? - 1),
        // The metric must not vanish just when every descriptor is in use.
        Err(error) if error.raw_os_error() == Some(Errno::EMFILE as i32) => files_max(),
        Err(_) => None,
    }
}

fn files_max() -> Option<i64> {
    getrlimit(Resource::RLIMIT_NOFILE).ok()?.0.try_into().ok()
}

#[cfg(test)]
mod tests {
    use prometheus_client::{encoding::text::encode, registry::Registry};

    use super::*;

    #[test]
    fn metrics_use_standard_names() {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(ProcessMetrics::start()));
        let mut text = String::new();
        encode(&mut text, &registry).expect("writing to a String cannot fail");
        let metric = |name: &str| -> f64 {
            let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            line.unwrap_or_else(|| panic!("the metric {name} is missing from {text}"))
                .parse()
                .expect("the metric's value is a number")
        };
        assert!(
            metric("process_start_time_seconds") > 1.7e9
                && metric("process_cpu_seconds_total") >= 0.0
        );
        assert!((1e5..1e11).contains(&metric("process_resident_memory_bytes")), "{text}");
        assert!(
            metric("process_open_fds") >= 3.0
                && metric("process_max_fds") >= metric("process_open_fds"),
            "{text}"
        );
    }

    #[test]
    fn process_name_does_not_confuse_stat_parser() {
        let stat = "7 (a) R 1 (b) S 1 7 7 0 -1 4194560 100 0 0 0 250 50 0 0 20 0 9 0 5 1 2";
        assert_eq!(cpu_seconds(stat), Some(3.0));
        assert_eq!(cpu_seconds("nothing"), None);
    }
}
