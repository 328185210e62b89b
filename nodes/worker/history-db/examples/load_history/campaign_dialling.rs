//! Imports a campaign's contacts, and then leases and ingests attempts as a tenant that dials 100
//! calls a second would. The clock is simulated, so the result is the rate that the database allows.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use api_types::v1::{
    AddDoNotCallRequest, AttemptOutcome, AttemptStage, Campaign, CampaignAttemptRecord,
    CampaignLease, CampaignStateChange, CampaignTask, ContactImportRow, DialPermit,
    DoNotCallImportRow, ExpireHistoryTask, GetCampaignReportRequest, Hours,
    ImportCampaignContactsRequest, ListCampaignAttemptsRequest, ListCampaignContactsRequest,
    PermitDemand, Record, StoreHistoryTask, WebhookSubscription, campaign_result::Reply,
    campaign_state_change::State, campaign_task::Operation, record::Kind,
};
use history_db::Database;
use serde_json::{Map, Value as Json};

use crate::{
    call_generator::LAST_DAY_MS,
    query_timing::{RUNS, Timing},
};

const CAMPAIGN: &str = "renewals";
const BATCH_ROWS: u64 = 5_000;
const HOUR_MS: u64 = 3_600_000;
/// A node leases this often while a campaign is running.
const ROUND_MS: u64 = 100;
const PERMITS_PER_ROUND: u32 = 10;
/// An attempt ends this many rounds after it was dialled.
const RINGING_ROUNDS: usize = 50;
const ROUNDS_MAX: u64 = 3_000;
/// The time zones of the first 95% of the list. The rest is in Berlin.
const AMERICAN_ZONES: [&str; 4] =
    ["America/New_York", "America/Chicago", "America/Denver", "America/Los_Angeles"];

struct Dialler<'a> {
    db: &'a Database,
    task: CampaignTask,
    batch: StoreHistoryTask,
}

/// Adds the import time and the dialling rates to the figures, and returns the timings.
pub(crate) async fn measure(
    db: &Database,
    contacts: u64,
    figures: &mut Map<String, Json>,
) -> Vec<Timing> {
    assert!(contacts >= 1_000, "the benchmark needs at least 1,000 contacts");
    let mut dialler = Dialler::new(db);
    dialler.fill_do_not_call_list(contacts).await;
    let (seconds, peak_mib) =
        (dialler.import(contacts).await.as_secs_f64(), crate::peak_memory_kib() / 1024);
    println!("import: {contacts} contacts in {seconds:.1} s; peak memory: {peak_mib} MiB");
    figures.insert("import seconds".into(), seconds.ceil().into());
    figures.insert("peak MiB".into(), peak_mib.into());

    let start = CampaignStateChange { name: CAMPAIGN.into(), state: State::Running.into() };
    dialler.run(Operation::ChangeState(start)).await;
    let rounds = (contacts / 25 / u64::from(PERMITS_PER_ROUND)).min(ROUNDS_MAX);
    let mut timings = Vec::new();
    for (hour, name, steps) in [
        (9, "5% within hours", ["lease, 5% within hours", "ingest, 5% within hours"]),
        (17, "all within hours", ["lease, all within hours", "ingest, all within hours"]),
    ] {
        dialler.task.now_ms = LAST_DAY_MS + hour * HOUR_MS;
        let times = dialler.dial(rounds).await;
        let spent: Duration = times.iter().flatten().sum();
        let rate = (rounds * u64::from(PERMITS_PER_ROUND)) as f64 / spent.as_secs_f64();
        println!("{name}: {rate:.0} attempts a second");
        figures.insert(format!("attempts per second, {name}"), rate.floor().into());
        let timing = |(step, times)| Timing::new(step, times, PERMITS_PER_ROUND as usize);
        timings.extend(steps.into_iter().zip(times).map(timing));
    }
    timings.extend(dialler.time_queries().await);
    timings
}

/// Returns a different number for each index, in an order that is unrelated to the list's.
fn number(index: u64) -> String {
    format!("+49302{:08}", index * 61_803_399 % 100_000_000)
}

impl<'a> Dialler<'a> {
    fn new(db: &'a Database) -> Self {
        let hours = vec![Hours { weekdays: (1..=7).collect(), from_minute: 540, to_minute: 1_260 }];
        let subscriptions = vec![WebhookSubscription {
            name: "crm".into(),
            events: vec!["campaign.attempt_ended".into()],
            ..WebhookSubscription::default()
        }];
        let task = CampaignTask {
            now_ms: LAST_DAY_MS,
            campaigns: vec![Campaign { name: CAMPAIGN.into(), hours, ..Campaign::default() }],
            subscriptions: subscriptions.clone(),
            ..CampaignTask::default()
        };
        let batch =
            StoreHistoryTask { cluster: "benchmark".into(), subscriptions, ..Default::default() };
        Self { db, task, batch }
    }

    async fn run(&self, operation: Operation) -> (Reply, Duration) {
        let task = Box::new(CampaignTask { operation: Some(operation), ..self.task.clone() });
        let started = Instant::now();
        let reply = Box::pin(self.db.run_campaign_task(&task)).await.unwrap().reply.unwrap();
        assert!(!matches!(reply, Reply::Refusal(_)), "{reply:?}");
        (reply, started.elapsed())
    }

    /// Lists one number for every ten contacts. None of them is a contact's.
    async fn fill_do_not_call_list(&self, contacts: u64) {
        let end = contacts + contacts / 10;
        for first in (contacts..end).step_by(BATCH_ROWS as usize) {
            let entry = |index| DoNotCallImportRow { number: number(index), ..Default::default() };
            let entries = (first..end.min(first + BATCH_ROWS)).map(entry).collect();
            self.run(Operation::AddDoNotCall(AddDoNotCallRequest { entries, dry_run: false }))
                .await;
        }
    }

    async fn import(&self, count: u64) -> Duration {
        let contact = |index: u64| ContactImportRow {
            row: 0,
            numbers: vec![number(index)],
            name: format!("Customer {index}"),
            time_zone: if index < count / 20 * 19 {
                AMERICAN_ZONES[index as usize % AMERICAN_ZONES.len()].into()
            } else {
                "Europe/Berlin".into()
            },
            data: [("contract".into(), format!("C-{index}")), ("plan".into(), "Gold".into())]
                .into(),
        };
        let mut spent = Duration::ZERO;
        for first in (0..count).step_by(BATCH_ROWS as usize) {
            let contacts = (first..count.min(first + BATCH_ROWS)).map(contact).collect();
            let request =
                ImportCampaignContactsRequest { name: CAMPAIGN.into(), contacts, dry_run: false };
            let (reply, time) = self.run(Operation::ImportContacts(request)).await;
            assert!(matches!(&reply, Reply::Imported(it) if it.errors.is_empty()), "{reply:?}");
            spent += time;
        }
        spent
    }

    /// Returns the time of each lease, and the time of each batch of records.
    async fn dial(&mut self, rounds: u64) -> [Vec<Duration>; 2] {
        let (mut leases, mut batches, mut ringing) = (Vec::new(), Vec::new(), VecDeque::new());
        for round in 1..=rounds {
            self.task.now_ms += ROUND_MS;
            let (reply, time) = self.run(self.lease()).await;
            let Reply::Lease(lease) = reply else { unreachable!() };
            assert_eq!(lease.permits.len(), PERMITS_PER_ROUND as usize);
            leases.push(time);

            let mut records = Vec::new();
            for stage in [AttemptStage::Accepted, AttemptStage::Dialled] {
                records.extend(lease.permits.iter().map(|permit| self.record(permit, stage)));
            }
            ringing.push_back(lease.permits);
            let kept = if round == rounds { 0 } else { RINGING_ROUNDS };
            let ended = ringing.drain(..ringing.len().saturating_sub(kept)).flatten();
            records.extend(ended.map(|permit| self.record(&permit, AttemptStage::Ended)));
            batches.push(self.store(records).await);
        }
        [leases, batches]
    }

    fn lease(&self) -> Operation {
        let demand = vec![PermitDemand {
            campaign: CAMPAIGN.into(),
            permits: PERMITS_PER_ROUND,
            free_agents: (0..100).map(|agent| format!("agent{agent}")).collect(),
        }];
        let (cluster, shard) = (self.batch.cluster.clone(), self.batch.shard);
        Operation::Lease(CampaignLease { cluster, shard, demand })
    }

    /// Returns a step of an attempt. Three in ten calls are answered.
    fn record(&self, permit: &DialPermit, stage: AttemptStage) -> Record {
        let outcome = match stage {
            AttemptStage::Ended if permit.contact % 10 < 3 => AttemptOutcome::Answered,
            AttemptStage::Ended => AttemptOutcome::NoAnswer,
            _ => AttemptOutcome::Unspecified,
        };
        let step = CampaignAttemptRecord {
            attempt: permit.attempt,
            campaign: CAMPAIGN.into(),
            contact: permit.contact,
            number: permit.number.clone(),
            stage: stage.into(),
            outcome: outcome.into(),
            ..CampaignAttemptRecord::default()
        };
        let kind = Some(Kind::CampaignAttempt(step));
        Record { at_ms: self.task.now_ms, kind, ..Record::default() }
    }

    async fn store(&mut self, records: Vec<Record>) -> Duration {
        let cursor = self.task.now_ms.to_string();
        self.batch.previous_cursor = std::mem::replace(&mut self.batch.cursor, cursor);
        self.batch.records = records;
        let started = Instant::now();
        assert_eq!(Box::pin(self.db.store(&self.batch)).await.unwrap(), self.batch.cursor);
        started.elapsed()
    }

    async fn time_queries(&mut self) -> Vec<Timing> {
        let name = || CAMPAIGN.to_owned();
        let contacts = |state: &str, number| {
            let (name, state) = (name(), state.into());
            Operation::ListContacts(ListCampaignContactsRequest {
                name,
                state,
                number,
                ..Default::default()
            })
        };
        let attempts = ListCampaignAttemptsRequest { name: name(), ..Default::default() };
        let report = GetCampaignReportRequest { name: name(), ..Default::default() };
        // At 06:00 UTC, no contact is within the calling hours.
        self.task.now_ms = LAST_DAY_MS + 30 * HOUR_MS;
        let mut timings = Vec::new();
        for (name, operation) in [
            ("lease, none within hours", self.lease()),
            ("campaign progress", Operation::ListCampaigns(true)),
            ("contacts by state", contacts("done", String::new())),
            ("contacts by number", contacts("", number(500))),
            ("latest attempts", Operation::ListAttempts(attempts)),
            ("campaign report", Operation::Report(report)),
        ] {
            let (mut times, mut rows) = (Vec::new(), 0);
            for _ in 0..RUNS {
                let (reply, time) = self.run(operation.clone()).await;
                times.push(time);
                rows = match reply {
                    Reply::Lease(lease) => lease.permits.len(),
                    Reply::Contacts(page) => page.contacts.len(),
                    Reply::Attempts(page) => page.attempts.len(),
                    _ => 1,
                };
            }
            timings.push(Timing::new(name, times, rows));
        }
        let task = ExpireHistoryTask {
            before_ms_by_tenant: [("main".into(), LAST_DAY_MS)].into(),
            audit_before_ms: 0,
        };
        let started = Instant::now();
        assert!(!Box::pin(self.db.expire(&task)).await.unwrap());
        timings.push(Timing::new("retention, none expired", vec![started.elapsed()], 0));
        timings
    }
}
