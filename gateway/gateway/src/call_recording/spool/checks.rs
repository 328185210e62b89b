//! Checks that the spool's disk takes writes, and estimates how long the spool's room would last.

use std::{fs, io, path::Path, pin::pin, time::Duration};

use health::BufferForecast;
use nix::sys::statvfs::statvfs;
use proto::v1::GatewayFault;
use tokio::time::{Instant, sleep, timeout};

use super::{RESERVE_DIVISOR, Spool, TEMPORARY_SUFFIX};

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The time after which a write counts as hung.
const STALLED_WRITE: Duration = Duration::from_secs(3);
/// The spool is nearly full when it holds this many times its remaining room.
const NEARLY_FULL_RATIO: u64 = 9;

impl Spool {
    /// Keeps the spool's fault and its forecast up to date, and never returns.
    pub(in crate::call_recording) async fn run_checks(&self) {
        let set_fault = |cause: Option<String>| {
            let cause = cause.map(|cause| format!("the recording spool {cause}"));
            self.metrics.faults.set(GatewayFault::Spool, cause);
        };
        let mut forecast = BufferForecast::default();
        loop {
            let folder = self.folder.clone();
            let mut probing = pin!(self.run(move || probe_disk(&folder)));
            let Ok(free_bytes) = timeout(STALLED_WRITE, &mut probing).await else {
                set_fault(Some("does not finish its writes; check its disk".to_owned()));
                let _ = probing.await;
                continue;
            };

            let (used_bytes, recorded_bytes) = {
                let state = self.lock();
                (state.used_bytes, state.recorded_bytes)
            };
            let usable_bytes = self.limit_bytes - self.limit_bytes / RESERVE_DIVISOR;
            let room =
                usable_bytes.saturating_sub(used_bytes).min(*free_bytes.as_ref().unwrap_or(&0));
            let left = forecast.time_left(Instant::now(), room, recorded_bytes);
            self.metrics
                .recording
                .spool_left_seconds
                .set(left.map_or(f64::INFINITY, |it| it.as_secs_f64()));

            set_fault(match free_bytes {
                Err(error) => Some(format!("cannot be written: {error}")),
                Ok(_) => {
                    (room < used_bytes / NEARLY_FULL_RATIO).then(|| "is nearly full".to_owned())
                }
            });
            sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Writes and deletes a file, and returns the disk's free space in bytes.
fn probe_disk(folder: &Path) -> io::Result<u64> {
    let probe = folder.join(format!("probe{TEMPORARY_SUFFIX}"));
    fs::write(&probe, [0]).and(fs::remove_file(&probe))?;
    let disk = statvfs(folder)?;
    Ok(disk.blocks_available().saturating_mul(disk.fragment_size()))
}
