//! Runs the real job table on a paused clock, with a fake leader and fake tasks.

use std::sync::{
    Mutex,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use api_types::v1::{
    JobReply, JobRequest, RecordingProgress, RecordingResult, ScheduledJobKind as Id, SmsResult,
    SmsStatus, Task, TaskFailure, TaskResult, TranscriptionResult, VoicemailAudio,
    WebhookAttemptCounts, WebhookList, WebhookResult, WebhookState, WebhookStatus, job_request,
    recording_task, sms_result, task::Kind, task_result::Output, transcription_task,
    webhook_result, webhook_task,
};
use futures::future::BoxFuture;
use tokio::{task::JoinHandle, time::sleep};

use super::*;
use crate::JobQueue;

const HEARTBEAT: Duration = Duration::from_millis(500);

/// The leader, the database and the log of started tasks, which all workers share.
struct Cluster {
    origin: Instant,
    has_leader: AtomicBool,
    /// The wall clock at `origin`.
    origin_ms: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    schedule: JobSchedule,
    leases: BTreeMap<Slot, Lease>,
    /// How often the workers have read the leases.
    queue_reads: usize,
    /// How long an update of a lease takes, and how many have begun but not ended.
    update_ms: u64,
    open_updates: usize,
    /// How long each tenant's tasks take, in milliseconds. The default is 10.
    task_ms: BTreeMap<&'static str, u64>,
    /// True if the expiry of history always has another batch.
    has_endless_history: bool,
    due_transcripts: TranscriptionResult,
    due_webhooks: Vec<WebhookStatus>,
    /// The job of each authorized task, by the task's ID.
    authorized: Vec<ScheduledJob>,
    started: Vec<Started>,
}

#[derive(Debug, Clone)]
struct Started {
    worker: usize,
    job: ScheduledJob,
    task: Option<Kind>,
    at_ms: u64,
    has_ended: bool,
}

struct Host {
    cluster: Arc<Cluster>,
    worker: usize,
    has_queue: bool,
}

struct Worker {
    scheduler: Arc<Scheduler>,
    process: JoinHandle<()>,
}

impl Cluster {
    fn new(jobs: &[(Id, &str)]) -> Arc<Self> {
        let job = |&(kind, tenant): &(Id, &str)| ScheduledJob {
            kind: kind.into(),
            tenant: tenant.into(),
            ..Default::default()
        };
        let jobs = jobs.iter().map(job).collect();
        let schedule =
            JobSchedule { jobs, cluster_version: 15, checked_at_us: 1, ..JobSchedule::default() };
        let state = Mutex::new(State { schedule, ..State::default() });
        Arc::new(Self {
            origin: Instant::now(),
            has_leader: AtomicBool::new(true),
            origin_ms: AtomicU64::new(3_600_000),
            state,
        })
    }

    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().expect("no test panics with the lock")
    }

    fn now_ms(&self) -> u64 {
        self.origin_ms.load(Ordering::Relaxed) + self.origin.elapsed().as_millis() as u64
    }

    /// Starts a worker, to which the leader sends its schedule for as long as there is one.
    fn start(self: &Arc<Self>, worker: usize, has_queue: bool) -> Worker {
        let scheduler = Arc::new(Scheduler::default());
        let cluster = Arc::clone(self);
        let running = Arc::clone(&scheduler);
        let process = tokio::spawn(async move {
            let heartbeats = async {
                loop {
                    if cluster.has_leader.load(Ordering::Relaxed) {
                        running.set_schedule(cluster.state().schedule.clone());
                    }
                    sleep(HEARTBEAT).await;
                }
            };
            let host = Host { cluster: Arc::clone(&cluster), worker, has_queue };
            tokio::join!(running.run(Arc::new(host)), heartbeats);
        });
        Worker { scheduler, process }
    }

    fn started(&self, kind: Id, tenant: &str) -> Vec<Started> {
        let mut started = self.state().started.clone();
        started.retain(|it| it.job.kind() == kind && it.job.tenant == tenant);
        started
    }

    fn output(&self, task: Option<Kind>) -> Output {
        let state = self.state();
        match task {
            Some(Kind::ExpireHistory(_)) => Output::Done(!state.has_endless_history),
            Some(Kind::Recording(_)) => Output::RecordingResult(RecordingResult {
                progress: Some(RecordingProgress::default()),
                ..Default::default()
            }),
            Some(Kind::Transcription(_)) => {
                Output::TranscriptionResult(state.due_transcripts.clone())
            }
            Some(Kind::Sms(_)) => {
                let kind = Some(sms_result::Kind::Status(SmsStatus::default()));
                Output::SmsResult(Box::new(SmsResult { kind }))
            }
            Some(Kind::Webhook(task)) => {
                let kind = match task.operation {
                    Some(webhook_task::Operation::Deliver(_)) => {
                        webhook_result::Kind::Attempts(WebhookAttemptCounts::default())
                    }
                    _ => webhook_result::Kind::Webhooks(WebhookList {
                        webhooks: state.due_webhooks.clone(),
                    }),
                };
                Output::WebhookResult(WebhookResult { kind: Some(kind) })
            }
            other => panic!("unexpected task {other:?}"),
        }
    }
}

impl JobHost for Host {
    fn now_ms(&self) -> u64 {
        self.cluster.now_ms()
    }

    fn queue(&self) -> Option<&dyn JobQueue> {
        self.has_queue.then_some(&*self.cluster)
    }

    fn ask_leader(&self, request: JobRequest) -> BoxFuture<'_, Option<JobReply>> {
        Box::pin(async move {
            self.cluster.has_leader.load(Ordering::Relaxed).then_some(())?;
            let mut reply = JobReply { is_accepted: true, ..Default::default() };
            if let Some(job_request::Kind::Authorize(task)) = request.kind {
                let mut state = self.cluster.state();
                state.authorized.extend(request.job);
                reply.task = Some(Task { id: state.authorized.len() as u64, ..task });
            }
            Some(reply)
        })
    }

    fn execute(&self, task: Task) -> BoxFuture<'_, Result<TaskResult, TaskFailure>> {
        Box::pin(async move {
            // A poll has not been authorized, so it has no ID.
            if let Some(index) = (task.id as usize).checked_sub(1) {
                let (position, task_ms) = {
                    let mut state = self.cluster.state();
                    let job = state.authorized[index].clone();
                    let task_ms = state.task_ms.get(job.tenant.as_str()).copied().unwrap_or(10);
                    state.started.push(Started {
                        worker: self.worker,
                        job,
                        task: task.kind.clone(),
                        at_ms: self.now_ms(),
                        has_ended: false,
                    });
                    (state.started.len() - 1, task_ms)
                };
                sleep(Duration::from_millis(task_ms)).await;
                self.cluster.state().started[position].has_ended = true;
            }
            Ok(TaskResult { id: 0, output: Some(self.cluster.output(task.kind)) })
        })
    }
}

impl JobQueue for Cluster {
    fn leases(
        &self,
        kind: &'static str,
        _: u64,
    ) -> BoxFuture<'_, Result<Vec<(Slot, Lease)>, String>> {
        self.state().queue_reads += 1;
        let leases = self.state().leases.clone().into_iter();
        Box::pin(async move { Ok(leases.filter(|(slot, _)| slot.kind == kind).collect()) })
    }

    fn claim<'a>(&'a self, slot: &'a Slot, lease: Lease) -> BoxFuture<'a, Result<bool, String>> {
        Box::pin(async move {
            // The delay lets every worker find the slot free before the first claim succeeds.
            sleep(Duration::from_millis(1)).await;
            let mut state = self.state();
            let stored = state.leases.get(slot);
            let is_free = stored.is_none_or(|it| !it.blocks(lease.revision, lease.started_ms));
            if is_free {
                state.leases.insert(slot.clone(), lease);
            }
            Ok(is_free)
        })
    }

    fn update<'a>(&'a self, slot: &'a Slot, lease: Lease) -> BoxFuture<'a, Result<bool, String>> {
        let mut state = self.state();
        let stored = state.leases.get_mut(slot).filter(|it| it.started_ms == lease.started_ms);
        let is_updated = stored.map(|stored| *stored = lease).is_some();
        state.open_updates += 1;
        let duration = Duration::from_millis(state.update_ms);
        Box::pin(async move {
            sleep(duration).await;
            self.state().open_updates -= 1;
            Ok(is_updated)
        })
    }
}

async fn advance(seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
}

fn due_transcripts(recordings: &[&str], voicemails: &[(&str, u64)]) -> TranscriptionResult {
    let voicemail = |&(tenant, id): &(&str, u64)| VoicemailAudio {
        tenant: tenant.into(),
        id,
        ..Default::default()
    };
    TranscriptionResult {
        due_tenants: recordings.iter().map(|tenant| (*tenant).to_owned()).collect(),
        due_voicemails: voicemails.iter().map(voicemail).collect(),
        ..Default::default()
    }
}

#[test]
fn every_kind_is_declared_once() {
    let mut ids: Vec<i32> = KINDS.iter().map(|kind| kind.id.into()).collect();
    ids.sort_unstable();
    assert_eq!(ids, (1..).take_while(|id| Id::try_from(*id).is_ok()).collect::<Vec<_>>());
    for kind in &KINDS {
        assert_eq!(
            format!("SCHEDULED_JOB_KIND_{}", kind.name.to_uppercase()),
            kind.id.as_str_name()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn two_workers_never_hold_one_job() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
    cluster.state().task_ms.insert("main", 10 * LEASE_MS);
    let _workers = [cluster.start(0, true), cluster.start(1, true)];

    advance(600).await;
    let started = cluster.started(Id::HistoryRetention, "main");
    assert!(matches!(started[..], [Started { has_ended: true, .. }]), "{started:?}");
}

#[tokio::test(start_paused = true)]
async fn no_renewal_is_abandoned_whenever_its_round_ends() {
    for task_ms in (0..2 * LEASE_MS).step_by(150) {
        let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
        cluster.state().task_ms.insert("main", task_ms);
        cluster.state().update_ms = 200;
        let _worker = cluster.start(0, true);

        advance(20).await;
        let state = cluster.state();
        assert_eq!(state.open_updates, 0, "{task_ms} ms");
        assert!(state.leases.len() == 1 && state.leases.values().all(|lease| !lease.is_running));
    }
}

#[tokio::test(start_paused = true)]
async fn idle_worker_does_not_read_the_queue_until_another_workers_job_is_due() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
    let first = cluster.start(0, true);
    advance(5).await;
    let _second = cluster.start(1, true);
    advance(5).await;
    first.process.abort();

    let reads = cluster.state().queue_reads;
    advance(3_500).await;
    assert_eq!(cluster.state().queue_reads, reads);

    advance(100).await;
    let started = cluster.started(Id::HistoryRetention, "main");
    assert_eq!(started.iter().map(|it| it.worker).collect::<Vec<_>>(), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn dead_workers_job_is_taken_over_when_its_lease_expires() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
    cluster.state().task_ms.insert("main", 60_000);
    let first = cluster.start(0, true);
    advance(1).await;
    let _second = cluster.start(1, true);

    advance(20).await;
    first.process.abort();
    let died_ms = cluster.now_ms();
    advance(20).await;
    let started = cluster.started(Id::HistoryRetention, "main");
    assert_eq!(started.iter().map(|it| it.worker).collect::<Vec<_>>(), [0, 1]);
    assert!((died_ms..=died_ms + LEASE_MS + 1_000).contains(&started[1].at_ms), "{started:?}");
}

#[tokio::test(start_paused = true)]
async fn round_whose_lease_a_rewind_has_removed_stops_and_starts_again() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
    cluster.state().task_ms.insert("main", 30_000);
    let _worker = cluster.start(0, true);

    advance(5).await;
    cluster.state().leases.clear();
    advance(60).await;
    let started = cluster.started(Id::HistoryRetention, "main");
    assert_eq!(started.iter().map(|it| it.has_ended).collect::<Vec<_>>(), [false, true]);
}

#[tokio::test(start_paused = true)]
async fn job_runs_again_after_its_interval_new_settings_or_a_new_rewind_check() {
    for has_queue in [true, false] {
        let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
        let worker = cluster.start(0, has_queue);
        let rounds = || cluster.started(Id::HistoryRetention, "main").len();
        advance(10).await;
        assert_eq!(rounds(), 1);

        cluster.state().schedule.jobs[0].revision = 30;
        advance(10).await;
        assert_eq!(rounds(), 2);

        cluster.state().schedule.checked_at_us = 2;
        advance(3_590).await;
        assert_eq!(rounds(), 3);
        advance(20).await;
        assert_eq!(rounds(), 4);
        worker.process.abort();
    }
}

#[tokio::test(start_paused = true)]
async fn job_runs_again_when_its_earlier_settings_return() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
    let _worker = cluster.start(0, true);
    for revision in [30, 90, 30] {
        cluster.state().schedule.jobs[0].revision = revision;
        advance(10).await;
    }

    let started = cluster.started(Id::HistoryRetention, "main");
    assert_eq!(started.iter().map(|it| it.job.revision).collect::<Vec<_>>(), [30, 90, 30]);
}

#[tokio::test(start_paused = true)]
async fn nothing_runs_without_a_schedule_and_nothing_is_deleted_without_a_leader() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main"), (Id::SmsOutbox, "main")]);
    cluster.state().has_endless_history = true;
    cluster.has_leader.store(false, Ordering::Relaxed);
    let _worker = cluster.start(0, true);
    advance(30).await;
    assert!(cluster.state().started.is_empty() && cluster.state().leases.is_empty());

    cluster.has_leader.store(true, Ordering::Relaxed);
    advance(3).await;
    assert!(cluster.started(Id::HistoryRetention, "main").len() > 1);

    // The round in progress runs no further batch, although the schedule is still valid.
    cluster.has_leader.store(false, Ordering::Relaxed);
    let tasks = cluster.state().started.len();
    advance(5).await;
    let leases = cluster.state().leases.clone();
    advance(300).await;
    assert_eq!(cluster.state().started.len(), tasks);
    assert_eq!(cluster.state().leases, leases, "an expired schedule starts no round");
}

#[tokio::test(start_paused = true)]
async fn slow_tenant_or_kind_starves_no_other() {
    let mut jobs = vec![(Id::RecordingRetention, "slow"), (Id::RecordingRetention, "stuck")];
    jobs.extend(["slow", "a", "b", "c", "d", "e", "f"].map(|tenant| (Id::SmsOutbox, tenant)));
    let cluster = Cluster::new(&jobs);
    cluster.state().task_ms.extend([("slow", 100_000), ("stuck", 100_000)]);
    let _worker = cluster.start(0, true);

    advance(20).await;
    assert_eq!(cluster.started(Id::RecordingRetention, "stuck").len(), 1);
    for tenant in ["a", "b", "c", "d", "e", "f"] {
        assert!(
            cluster.started(Id::SmsOutbox, tenant).len() >= 20,
            "{tenant} has a round per second"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_backlog_leaves_room_for_another_tenant_and_uses_every_worker() {
    let cluster = Cluster::new(&[(Id::Transcription, "")]);
    cluster.state().task_ms.extend([("big", 100_000), ("small", 100_000)]);
    cluster.state().due_transcripts = due_transcripts(&["big"], &[]);
    let _first = cluster.start(0, true);
    advance(10).await;
    assert_eq!(cluster.started(Id::Transcription, "big").len(), 3);

    cluster.state().due_transcripts = due_transcripts(&["big", "small"], &[("big", 1)]);
    advance(10).await;
    assert_eq!(cluster.started(Id::Transcription, "big").len(), 3);
    assert_eq!(cluster.started(Id::Transcription, "small").len(), 2);

    cluster.state().due_transcripts = due_transcripts(&["big"], &[]);
    let _second = cluster.start(1, true);
    advance(10).await;
    assert_eq!(cluster.started(Id::Transcription, "big").len(), 6);
}

#[tokio::test(start_paused = true)]
async fn three_backlogs_leave_a_place_for_a_fourth_tenant() {
    let tenants = ["a", "b", "c", "quiet"];
    let cluster = Cluster::new(&[(Id::Transcription, "")]);
    cluster.state().task_ms.extend(tenants.map(|tenant| (tenant, 100_000)));
    // This is the scheduler of a node, which has no queue in the database.
    let _scheduler = cluster.start(0, false);
    for count in 1..=tenants.len() {
        cluster.state().due_transcripts = due_transcripts(&tenants[..count], &[]);
        advance(5).await;
    }

    let rounds = tenants.map(|tenant| cluster.started(Id::Transcription, tenant).len());
    assert_eq!(rounds, [3, 2, 1, 1]);
}

#[tokio::test(start_paused = true)]
async fn tenants_take_turns_and_a_voicemail_has_one_task_at_a_time() {
    let tenants = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n"];
    let cluster = Cluster::new(&[(Id::Transcription, "")]);
    cluster.state().task_ms.extend(tenants.map(|tenant| (tenant, 10_000)));
    cluster.state().due_transcripts = due_transcripts(&tenants[1..], &[("a", 1)]);
    let _first = cluster.start(0, true);
    advance(25).await;
    let order: String = cluster.state().started.iter().map(|it| it.job.tenant.clone()).collect();
    assert_eq!(order, "abcdefghijklmnabcdefg");

    cluster.state().due_transcripts = due_transcripts(&[], &[("a", 1)]);
    let _second = cluster.start(1, true);
    advance(60).await;
    let started = cluster.started(Id::Transcription, "a");
    assert!(started.windows(2).all(|pair| pair[1].at_ms >= pair[0].at_ms + 10_000), "{started:?}");
    let Some(Kind::Transcription(task)) = &started[0].task else { panic!("{started:?}") };
    let voicemail = VoicemailAudio { id: 1, ..Default::default() };
    assert_eq!(task.operation, Some(transcription_task::Operation::TranscribeVoicemail(voicemail)));
}

#[tokio::test(start_paused = true)]
async fn slow_responses_delay_a_webhooks_next_round_by_two_seconds_at_most() {
    let cluster = Cluster::new(&[(Id::WebhookDelivery, "")]);
    cluster.state().task_ms.insert("main", 30_000);
    cluster.state().due_webhooks = vec![WebhookStatus { name: "crm".into(), ..Default::default() }];
    let _first = cluster.start(0, true);
    sleep(Duration::from_millis(100)).await;
    let _second = cluster.start(1, true);

    advance(20).await;
    let started = cluster.started(Id::WebhookDelivery, "main");
    assert!(started.len() >= 9, "{started:?}");
    let gaps = || started.windows(2).map(|pair| pair[1].at_ms - pair[0].at_ms);
    assert!(gaps().all(|gap_ms| (2_000..=2_250).contains(&gap_ms)), "{started:?}");
}

#[tokio::test(start_paused = true)]
async fn failing_webhooks_leave_half_of_the_rounds_to_the_others() {
    let webhook = |tenant: &str, name: usize, state: WebhookState| WebhookStatus {
        tenant: tenant.into(),
        name: name.to_string(),
        state: state.into(),
        ..Default::default()
    };
    let cluster = Cluster::new(&[(Id::WebhookDelivery, "")]);
    cluster.state().task_ms.insert("down", 30_000);
    let mut due: Vec<_> =
        (0..510).map(|name| webhook("down", name, WebhookState::Failing)).collect();
    due.push(webhook("up", 0, WebhookState::default()));
    cluster.state().due_webhooks = due;
    let _worker = cluster.start(0, false);

    sleep(Duration::from_millis(100)).await;
    assert_eq!(cluster.started(Id::WebhookDelivery, "down").len(), 500);
    assert_eq!(cluster.started(Id::WebhookDelivery, "up").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn retention_restores_the_legal_holds_before_it_deletes() {
    use recording_task::Operation::{Expire, ResumeErasures, SyncScopedHolds};

    let expire = || Expire(Default::default());
    let with_safeguards = vec![SyncScopedHolds(true), ResumeErasures(String::new()), expire()];
    for (cluster_version, expected) in [(15, with_safeguards), (14, vec![expire()])] {
        let cluster = Cluster::new(&[(Id::RecordingRetention, "main")]);
        cluster.state().schedule.cluster_version = cluster_version;
        let _worker = cluster.start(0, cluster_version == 15);
        advance(5).await;

        let started = cluster.started(Id::RecordingRetention, "main").into_iter();
        let operations = started.filter_map(|started| match started.task {
            Some(Kind::Recording(task)) => task.operation,
            _ => None,
        });
        assert_eq!(operations.collect::<Vec<_>>(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn stopping_worker_finishes_its_task_and_leaves_the_job_to_another() {
    let cluster = Cluster::new(&[(Id::HistoryRetention, "main")]);
    cluster.state().has_endless_history = true;
    cluster.state().task_ms.insert("main", 2_000);
    let first = cluster.start(0, true);
    advance(1).await;
    let _second = cluster.start(1, true);

    first.scheduler.stop().await;
    let started = cluster.started(Id::HistoryRetention, "main");
    assert!(matches!(started[..], [Started { has_ended: true, .. }]), "{started:?}");
    advance(4).await;
    let started = cluster.started(Id::HistoryRetention, "main");
    assert_eq!(started.iter().map(|it| it.worker).collect::<Vec<_>>(), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn clock_that_is_set_back_stops_no_job() {
    let cluster = Cluster::new(&[(Id::SmsOutbox, "main")]);
    let _worker = cluster.start(0, true);
    advance(5).await;
    let before = cluster.started(Id::SmsOutbox, "main").len();

    cluster.origin_ms.store(0, Ordering::Relaxed);
    advance(5).await;
    assert!(cluster.started(Id::SmsOutbox, "main").len() >= before + 4);
}
