//! Interrupts a recording's whole life before and after each request to the store. Transactions
//! are atomic, so these steps cover every state in which a worker can be lost.

use super::*;

/// What happens to the worker at the chosen step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Interruption {
    /// One request fails, although it may have taken effect.
    Error,
    Kill,
    /// The worker is suspended, and continues at the end of this phase or of the next ones.
    Suspend {
        phases: usize,
    },
}

/// One run with its current worker.
struct Run {
    tenant: Tenant,
    faults: Arc<Faults>,
    interruption: Interruption,
    worker: RecordingArchive,
    suspended: Option<RecordingArchive>,
}

impl Run {
    /// Lets time pass, and replaces the worker if it stops.
    async fn phase(&mut self, duration_ms: u64) {
        let until_ms = self.tenant.now_ms + duration_ms;
        let has_stopped = tokio::select! {
            () = Box::pin(self.tenant.wait_until(&self.worker, until_ms)) => false,
            () = self.faults.stopped.notified() => true,
        };
        if has_stopped {
            let stopped = std::mem::replace(&mut self.worker, self.tenant.worker());
            self.suspended = (self.interruption != Interruption::Kill).then_some(stopped);
            self.tenant.wait_until(&self.worker, until_ms).await;
        }
        match &mut self.interruption {
            Interruption::Suspend { phases } if *phases > 0 && self.suspended.is_some() => {
                *phases -= 1
            }
            _ => self.resume().await,
        }
    }

    async fn resume(&mut self) {
        if let Some(suspended) = self.suspended.take() {
            self.faults.resume.notify_one();
            suspended.jobs.finish_running().await;
            // A worker that resumes may queue a job, for example if it finds a deletion marker.
            self.tenant.wait(&self.worker, SECOND_MS).await;
        }
    }
}

/// Assembles a recording with a gap, fills the gap and deletes the recording. Returns false if that
/// has fewer steps than `step`.
async fn interrupt(tenant: Tenant, step: usize, interruption: Interruption) -> bool {
    let fault = if interruption == Interruption::Error { Fault::Fail } else { Fault::Stop };
    let faults = Faults::at_step(step, fault);
    let (worker, reader) = (tenant.worker_with_faults(&faults), tenant.worker());
    let mut run = Run { tenant, faults, interruption, worker, suspended: None };

    let call = run.tenant.ended_call(1, &[0, 2]).await;
    run.tenant.now_ms += 5 * SECOND_MS;
    run.phase(15 * SECOND_MS).await;
    assert_eq!(run.tenant.play(&reader, 1).await, [true, false, true]);
    assert_eq!(run.tenant.objects().0, 2);

    run.tenant.upload(&call, &[1]);
    run.phase(2 * HOUR_MS).await;
    run.tenant.assert_finished(&reader, 1).await;
    assert_eq!(run.tenant.ready_events().await, 2);

    run.tenant.run(&reader, Operation::Delete(1)).await;
    run.phase(2 * HOUR_MS).await;
    run.resume().await;
    run.tenant.assert_empty().await;
    run.faults.steps_taken() > step
}

/// Interrupts one in `stride` steps. The seed chooses the engine and the kind of interruption.
async fn interrupt_steps(seed: u64, stride: usize) {
    let engines = TestDatabase::both();
    let (databases, mut rng) =
        (engines.each_ref().map(TestDatabase::open), fastrand::Rng::with_seed(seed));
    for step in (0..).step_by(stride) {
        let interruption = match rng.u8(..4) {
            0 => Interruption::Error,
            1 => Interruption::Suspend { phases: rng.usize(..3) },
            _ => Interruption::Kill,
        };
        let db = &databases[rng.usize(..databases.len())];
        eprintln!("seed {seed}: {interruption:?} at step {step} with {db:?}");
        if !Box::pin(interrupt(Tenant::new(db, step as u32 + 1), step, interruption)).await {
            assert!(step > 20, "the run has too few steps to be complete");
            return;
        }
    }
}

#[tokio::test]
async fn interruption_at_any_step_loses_nothing_and_leaves_nothing() {
    // An odd stride interrupts some requests before they take effect, and others after.
    interrupt_steps(0, 3).await;
}

#[tokio::test]
#[ignore = "make nightly runs it"]
async fn interruptions_with_more_seeds() {
    for seed in 1..=10 {
        interrupt_steps(seed, 1).await;
    }
}
