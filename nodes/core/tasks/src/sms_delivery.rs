//! Prepares the polls of the SMS outbox, and acts on their results. Only the leader of shard 0 does so.
//!
//! The outbox in the history database holds all state. Once a second, a worker polls the outbox of
//! each tenant that uses SMS. The poll brings the providers' settings and secrets, and starts a
//! session for each provider that has none. Replies that have waited for the database are stored
//! beside the polls.

mod inbound;
mod opt_out_buffer;
mod sms_tasks;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use api_types::TenantName;
use health::DependencyKind;
use node::{
    directory::Directory, metrics::sms_metrics::SmsMetrics, task_dispatcher::WorkerTaskError,
};
use proto::v1::{
    Country, HttpContext, Inbox, RevokePermits, SmsPoll, SmsProvider, SmsProviderConfig, SmsStatus,
    SmsTask, SmsTemplate, WebhookSubscription, command, sms_operation::Kind as Operation,
};
use tokio::task::JoinSet;

pub use self::sms_tasks::{SmsTasks, SmsTenant};

/// How long a shard has to revoke the dial permits of numbers that have opted out.
const REVOKE_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum number of numbers in one revocation.
const REVOKED_NUMBERS_MAX: usize = 10_000;
/// How often a tenant's spool is delivered. Even an empty one costs a request to the recording store.
const SPOOL_INTERVAL: Duration = Duration::from_secs(2);
/// The same for a tenant without an HTTP provider, whose spool has only what a deleted one has left.
const UNUSED_SPOOL_INTERVAL: Duration = Duration::from_secs(60);

/// The leader's side of the polls.
pub(crate) struct SmsPolls {
    tasks: Arc<SmsTasks>,
    metrics: SmsMetrics,
    tenants: Mutex<BTreeMap<TenantName, TenantState>>,
}

/// What the leader remembers about a tenant between two polls.
#[derive(Default)]
struct TenantState {
    /// The settings and the revision of each provider's session.
    sessions: BTreeMap<String, (SessionSettings, u64)>,
    /// The latest result. It keeps the numbers whose dial permits have yet to be revoked.
    status: SmsStatus,
    /// The delivery of waiting replies, if one is in progress.
    delivery: JoinSet<()>,
    delivery_started_at: Option<Instant>,
}

/// Everything that a session keeps from its start.
#[derive(PartialEq)]
struct SessionSettings {
    provider: SmsProvider,
    /// The egress rules, and only this provider's secrets.
    context: HttpContext,
    country: Option<Country>,
    webhooks: Vec<WebhookSubscription>,
    inbox: Option<Inbox>,
}

impl SmsPolls {
    pub(crate) fn new(tasks: SmsTasks, metrics: SmsMetrics) -> Self {
        Self { tasks: Arc::new(tasks), metrics, tenants: Mutex::default() }
    }

    /// Returns a tenant's next poll, or `None` if this node is not the leader or the tenant is gone.
    pub(crate) async fn next_poll(
        &self,
        name: TenantName<&str>,
    ) -> Result<Option<SmsTask>, WorkerTaskError> {
        let Some(tenant) = self.read_tenant(name).await else { return Ok(None) };
        let tenant = Arc::new(tenant);
        self.start_delivery(&tenant);

        let rules = self.tasks.contexts.request_context(tenant.number, Vec::new()).await?;
        let mut context = rules.clone();
        let mut poll = SmsPoll::default();
        for provider in tenant.providers() {
            let secrets = self.tasks.secrets(&tenant, &provider).await;
            let (secrets, error) = match tenant.check_sender(&provider).and(secrets) {
                Ok(secrets) => (secrets, String::new()),
                Err(error) => (BTreeMap::new(), error),
            };
            context.secrets.extend(secrets.clone());
            let settings = SessionSettings {
                provider: provider.clone(),
                context: HttpContext { secrets, ..rules.clone() },
                country: tenant.country.clone(),
                webhooks: tenant.webhooks.clone(),
                inbox: tenant.inboxes.iter().find(|it| it.provider == provider.name).cloned(),
            };
            let revision = self.update(name, |state| {
                let session = with_revision(state.sessions.remove(&provider.name), settings);
                state.sessions.entry(provider.name.clone()).or_insert(session).1
            });
            poll.providers.push(SmsProviderConfig { document: Some(provider), revision, error });
        }

        let needed = self.update(name, |state| {
            let documents = || poll.providers.iter().flat_map(|it| &it.document);
            state.sessions.retain(|name, _| documents().any(|it| it.name == *name));
            state.status.templates_needed.clone()
        });
        for name in needed {
            let template = tenant.template(&name).cloned().unwrap_or_default();
            poll.templates.push(SmsTemplate { name, ..template });
        }

        let mut task = SmsTask { context: Some(context), ..tenant.context(None) };
        task.operation.get_or_insert_default().kind = Some(Operation::Poll(poll));
        Ok(Some(task))
    }

    /// Starts to deliver the waiting replies, if that is due. The polls continue meanwhile, because the
    /// database itself holds back messages and dial permits while the buffer has replies.
    fn start_delivery(&self, tenant: &Arc<SmsTenant>) {
        let has_http = tenant.providers().iter().any(|provider| provider.http.is_some());
        let interval = if has_http { SPOOL_INTERVAL } else { UNUSED_SPOOL_INTERVAL };
        self.update(tenant.name.as_ref(), |state| {
            state.delivery.try_join_next();
            let is_due = !tenant.buffered.is_empty()
                || state.delivery_started_at.is_none_or(|at| at.elapsed() >= interval);
            if !is_due || !state.delivery.is_empty() {
                return;
            }

            let tasks = Arc::clone(&self.tasks);
            let tenant = Arc::clone(tenant);
            state.delivery_started_at = Some(Instant::now());
            state.delivery.spawn(async move {
                let Err(error) = Box::pin(tasks.deliver_waiting(&tenant)).await else { return };
                let tenant = tenant.name.display_name();
                tasks.contexts.log_throttled(&format!("sms {tenant}"), || {
                    tracing::warn!(tenant, %error, "cannot deliver the waiting SMS; retrying");
                });
            });
        });
    }

    /// Counts a poll's messages, and revokes the dial permits of the numbers that have opted out.
    pub(crate) async fn record(&self, name: TenantName<&str>, mut status: SmsStatus) {
        for (reached, count) in &status.counts {
            self.metrics.count(reached, *count);
        }
        self.update(name, |state| self.record_health(name, state, &status));

        let mut numbers = std::mem::take(&mut status.opted_out);
        numbers.extend(
            self.update(name, |state| std::mem::replace(&mut state.status, status).opted_out),
        );
        if numbers.is_empty() {
            return;
        }

        numbers.truncate(REVOKED_NUMBERS_MAX);
        if let Some(tenant) = self.read_tenant(name).await {
            let revoke = RevokePermits { numbers: numbers.clone(), campaign: String::new() };
            let command = command::Kind::RevokePermits(revoke);
            if self.tasks.shards.submit(tenant.number, command, REVOKE_TIMEOUT).await.is_ok() {
                return;
            }
        }
        self.update(name, |state| state.status.opted_out.extend(numbers));
    }

    /// Records the state of each provider's session in the provider's health.
    fn record_health(&self, tenant: TenantName<&str>, previous: &TenantState, status: &SmsStatus) {
        let health = self.tasks.dispatcher.health();
        for provider in &status.providers {
            // An HTTP session keeps the outcome of its last request, which must be able to expire.
            let Some((settings, _)) = previous.sessions.get(&provider.name) else { continue };
            let is_idle = settings.provider.smpp.is_none() && provider.queued == 0;
            if is_idle && previous.status.providers.contains(provider) {
                continue;
            }

            let dependency =
                DependencyKind::SmsProvider.of_tenant(tenant.display_name(), &provider.name);
            match provider.state.as_str() {
                "ready" => health.record_success(dependency),
                "failing" => health.record_failure(dependency, &provider.error),
                _ => {}
            }
        }
    }

    /// Notes that a poll has failed, so that the providers no longer count as ready.
    pub(crate) fn record_failure(&self, name: TenantName<&str>) {
        self.update(name, |state| {
            state.status.providers.iter_mut().for_each(|it| it.state.clear())
        });
    }

    /// Forgets the tenants that are no longer polled, and sets the gauges of the others.
    pub(crate) fn update_gauges(&self, polled: &BTreeSet<TenantName<&str>>) {
        let mut tenants = self.tenants();
        tenants.retain(|name, _| polled.contains(&name.as_ref()));
        self.metrics.clear_providers();
        for (tenant, state) in &*tenants {
            let providers = state.status.providers.iter();
            for provider in providers.filter(|it| state.sessions.contains_key(&it.name)) {
                self.metrics.set_provider(tenant.as_ref(), provider);
            }
        }
    }

    async fn read_tenant(&self, name: TenantName<&str>) -> Option<SmsTenant> {
        let name = name.into_owned();
        let read = move |directory: &Directory| {
            let row = directory.tenants().find(|row| row.tenant_name() == name.as_ref())?;
            Some(SmsTenant::of(directory, row))
        };
        self.tasks.shards.queries().read_directory_as_leader(read).await.ok()?
    }

    fn update<T>(&self, name: TenantName<&str>, change: impl FnOnce(&mut TenantState) -> T) -> T {
        change(self.tenants().entry(name.into_owned()).or_default())
    }

    fn tenants(&self) -> MutexGuard<'_, BTreeMap<TenantName, TenantState>> {
        self.tenants.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Keeps a session's revision unless its settings have changed. A gateway that has gone away is no
/// reason to reconnect.
fn with_revision(
    previous: Option<(SessionSettings, u64)>,
    mut settings: SessionSettings,
) -> (SessionSettings, u64) {
    if let Some((previous, revision)) = previous {
        let known = &previous.context.gateways;
        if settings.context.gateways.iter().all(|gateway| known.contains(gateway)) {
            settings.context.gateways.clone_from(known);
        }
        if previous == settings {
            return (previous, revision);
        }
    }
    (settings, node::monotonic_clock::now_us())
}
