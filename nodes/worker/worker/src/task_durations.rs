//! The worker's Prometheus histogram of task durations.

use prometheus_client::{
    metrics::{family::Family, histogram::Histogram},
    registry::{Registry, Unit},
};
use tokio::time::Instant;

/// Histogram bucket bounds in seconds, from one SQL statement to the transcription of a call.
const BUCKETS: [f64; 11] = [0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 15.0, 60.0, 300.0];

/// The durations of tasks by kind. Clones share the histograms.
#[derive(Clone)]
pub(crate) struct TaskDurations(Family<[(&'static str, &'static str); 1], Histogram>);

/// Records a task's duration when it is dropped, so that a task which times out is measured too.
pub(crate) struct TaskTimer {
    histogram: Histogram,
    started: Instant,
}

impl TaskDurations {
    /// Registers the histogram. The series of `kinds` start at zero, so that a query sees the first
    /// task of a rare kind.
    pub(crate) fn register(worker: &mut Registry, kinds: &[&'static str]) -> Self {
        let durations = Self(Family::new_with_constructor(|| Histogram::new(BUCKETS)));
        for kind in kinds {
            durations.0.get_or_create_owned(&[("kind", *kind)]);
        }

        let help = "Duration of tasks, including those that failed, timed out or were cancelled";
        worker.register_with_unit("task", help, Unit::Seconds, durations.0.clone());
        durations
    }

    pub(crate) fn start(&self, kind: &'static str) -> TaskTimer {
        let histogram = self.0.get_or_create_owned(&[("kind", kind)]);
        TaskTimer { histogram, started: Instant::now() }
    }
}

impl Drop for TaskTimer {
    fn drop(&mut self) {
        self.histogram.observe(self.started.elapsed().as_secs_f64());
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prometheus_client::encoding::text::encode;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn task_that_times_out_is_measured() {
        let mut registry = Registry::default();
        let durations = TaskDurations::register(&mut registry, &[]);
        let hung_task = async {
            let _timer = durations.start("email");
            std::future::pending::<()>().await;
        };
        assert!(tokio::time::timeout(Duration::from_secs(3), hung_task).await.is_err());

        let mut text = String::new();
        encode(&mut text, &registry).expect("a String accepts any text");
        assert!(text.contains("task_seconds_bucket{le=\"2.5\",kind=\"email\"} 0"), "{text}");
        assert!(text.contains("task_seconds_bucket{le=\"5.0\",kind=\"email\"} 1"), "{text}");
    }
}
