//! Writes logins and failed logins to the audit log, in the background.
//!
//! Anybody can fail to log in, so failures have a budget of records. Beyond it they are counted, and
//! the tenants take turns to get one record with the sums. No record repeats what a client has typed,
//! which may be a password.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::TenantName;
use auth::AuthenticatedUser;
use node::{shard_router::ShardRouter, task_dispatcher::TaskDispatcher};
use node_api::audit_records::{write_record, write_record_later};
use proto::v1::AuditLine;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

/// A node writes this many records of failures at once, and then one for each interval.
const BURST_RECORDS: u64 = 100;
const RECORD_INTERVAL: Duration = Duration::from_secs(120);
/// Without a database, each record displaces the oldest.
const RECORD_INTERVAL_WITHOUT_DATABASE: Duration = Duration::from_secs(3_600);
/// The most pairs of a user and a cause, and the most addresses, that one record names.
const CAUSES_MAX: usize = 20;
const ADDRESSES_MAX: usize = 5;
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// Clones share the budget.
#[derive(Clone)]
pub(crate) struct LoginAudit {
    shards: ShardRouter,
    /// The tenants with failures that have no record yet, in the order in which they get one.
    pending: Arc<Mutex<VecDeque<Failures>>>,
    added: Arc<Notify>,
}

/// A refused login.
pub(crate) struct Failure<'a> {
    /// A tenant that exists.
    pub(crate) tenant: TenantName<&'a str>,
    /// The user's agent name, or empty if there is no such user.
    pub(crate) user: &'a str,
    pub(crate) cause: &'static str,
    pub(crate) from: Option<IpAddr>,
}

#[derive(Default)]
struct Failures {
    tenant: TenantName,
    count: u64,
    by_user_and_cause: BTreeMap<(String, &'static str), u64>,
    addresses: BTreeSet<IpAddr>,
}

impl LoginAudit {
    pub(crate) fn new(shards: ShardRouter) -> Self {
        Self { shards, pending: Arc::default(), added: Arc::default() }
    }

    /// Records a login. `action` says how the user has logged in.
    pub(crate) fn succeed(&self, user: &AuthenticatedUser, action: &str, from: Option<IpAddr>) {
        let record = AuditLine {
            who: user.name.clone(),
            role: user.role.to_string(),
            method: "Desk.LogIn".to_owned(),
            subject: format!(
                "tenant {}, agent {}: {action}",
                user.tenant.display_name(),
                user.name
            ),
            outcome: "done".to_owned(),
            from: from.map(|address| address.to_string()).unwrap_or_default(),
            ..AuditLine::default()
        };
        write_record_later(&self.shards, record, "a login was not recorded");
    }

    pub(crate) fn fail(&self, failure: &Failure<'_>) {
        add(&mut self.pending(), failure);
        self.added.notify_one();
    }

    /// Runs until the node stops.
    pub(crate) async fn write_failures(self, dispatcher: TaskDispatcher) {
        let mut budget = BURST_RECORDS;
        let mut refilled_at = Instant::now();
        loop {
            let interval = if dispatcher.has_database() {
                RECORD_INTERVAL
            } else {
                RECORD_INTERVAL_WITHOUT_DATABASE
            };
            let earned = refilled_at.elapsed().as_secs() / interval.as_secs();
            if earned > 0 {
                budget = BURST_RECORDS.min(budget + earned);
                refilled_at = Instant::now();
            }
            if budget == 0 {
                sleep(RETRY_DELAY).await;
                continue;
            }

            let Some(failures) = self.pending().pop_front() else {
                self.added.notified().await;
                continue;
            };
            budget -= 1;
            while Box::pin(write_record(&self.shards, failures.record(), 0, "")).await.is_err() {
                sleep(RETRY_DELAY).await;
            }
        }
    }

    fn pending(&self) -> MutexGuard<'_, VecDeque<Failures>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn add(pending: &mut VecDeque<Failures>, Failure { tenant, user, cause, from }: &Failure<'_>) {
    if !pending.iter().any(|it| it.tenant.as_ref() == *tenant) {
        pending.push_back(Failures { tenant: tenant.into_owned(), ..Failures::default() });
    }
    let Some(all) = pending.iter_mut().find(|it| it.tenant.as_ref() == *tenant) else { return };
    all.count += 1;
    let key = ((*user).to_owned(), *cause);
    if all.by_user_and_cause.len() < CAUSES_MAX || all.by_user_and_cause.contains_key(&key) {
        *all.by_user_and_cause.entry(key).or_default() += 1;
    }
    all.addresses.extend(from.filter(|_| all.addresses.len() < ADDRESSES_MAX));
}

impl Failures {
    fn record(&self) -> AuditLine {
        let tenant = self.tenant.display_name();
        let count = self.count;
        let only_user = self.by_user_and_cause.keys().next().map(|(user, _)| user.as_str());
        let only_user =
            only_user.filter(|user| !user.is_empty() && self.by_user_and_cause.len() == 1);
        let describe = |((user, cause), times): (&(String, &str), &u64)| {
            let user = if user.is_empty() || only_user.is_some() {
                String::new()
            } else {
                format!("{user}: ")
            };
            if count == 1 { format!("{user}{cause}") } else { format!("{user}{cause} ({times})") }
        };
        let mut causes: Vec<String> = self.by_user_and_cause.iter().map(describe).collect();
        let others = count - self.by_user_and_cause.values().sum::<u64>();
        causes.extend((others > 0).then(|| format!("others ({others})")));

        let action =
            if count == 1 { "log in".to_owned() } else { format!("{count} attempts to log in") };
        let agent = only_user.map(|user| format!(", agent {user}")).unwrap_or_default();
        AuditLine {
            who: only_user.unwrap_or("somebody").to_owned(),
            role: "none".to_owned(),
            method: "Desk.LogIn".to_owned(),
            subject: format!("tenant {tenant}{agent}: {action}"),
            outcome: format!("refused: {}", causes.join("; ")),
            from: self.addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(" "),
            ..AuditLine::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_one_short_record_that_counts_everything_and_delays_no_other_tenant() {
        let mut pending = VecDeque::new();
        let failure = |tenant, user, from| Failure {
            tenant: TenantName::new(tenant),
            user,
            cause: "wrong password",
            from,
        };
        let users: Vec<String> = (0..10_000).map(|number| format!("{number:063}")).collect();
        for (number, user) in (0_u32..).zip(&users) {
            add(&mut pending, &failure("acme", user, Some(IpAddr::from(number.to_be_bytes()))));
        }
        add(&mut pending, &failure("", "anna", None));

        let [flood, single] = [0, 1].map(|index| pending[index].record());
        assert_eq!(flood.subject, "tenant acme: 10000 attempts to log in");
        assert!(flood.outcome.ends_with("others (9980)") && flood.outcome.len() < 2_000);
        assert_eq!(flood.from.split(' ').count(), ADDRESSES_MAX);
        assert_eq!(
            [single.who, single.subject, single.outcome],
            ["anna", "tenant main, agent anna: log in", "refused: wrong password"]
        );
    }
}
