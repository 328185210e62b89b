//! Runs the HTTP requests (lookups) that IVR flows make during a call.
//!
//! The shard's leader sends each lookup to a worker and submits the result to the shard as a
//! command. If the HTTP server does not respond, the IVR step times out.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use api_types::worker_tasks::{HttpLookup, TaskRequest};
use health::DependencyKind;
use node::{
    dependency_health::server_name,
    metrics::http_lookup_metrics::HttpLookupMetrics,
    resource_limits::{self, ResourceLimit},
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    CallVariable, ExternalServiceRequest, HttpLookupOrder, HttpLookupStep, HttpLookupTask,
    LookupError, ReportHttpLookup, command,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{task::JoinSet, time::timeout};

use crate::outbound_http_context::OutboundHttpContextBuilder;

/// Timeout for submitting the result of an HTTP lookup to the tenant's shard.
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum size in bytes of one call variable (name plus value) in the result of an HTTP lookup.
/// Only a faulty worker exceeds it.
const VALUE_BYTES_MAX: usize = 2_048;
/// How a worker's description of a failure starts if the server has refused the values of one request.
const INVALID_INPUT_DETAILS: [&str; 2] =
    ["the server returned HTTP status 400", "the server returned HTTP status 422"];

/// Runs the HTTP lookups of IVR flows as concurrent tasks.
pub(crate) struct HttpLookupRunner {
    client: Arc<HttpLookupClient>,
    /// The running lookups. Dropping the set aborts them, so a stopped node sends no requests.
    tasks: JoinSet<()>,
}

struct HttpLookupClient {
    shards: ShardRouter,
    dispatcher: TaskDispatcher,
    contexts: OutboundHttpContextBuilder,
    metrics: HttpLookupMetrics,
}

impl HttpLookupRunner {
    /// Creates the runner for the HTTP lookups of IVR flows. It sends each lookup to a worker and
    /// submits the result to the tenant's shard.
    pub(crate) fn new(
        shards: ShardRouter,
        dispatcher: TaskDispatcher,
        contexts: OutboundHttpContextBuilder,
        metrics: HttpLookupMetrics,
    ) -> Self {
        Self {
            client: Arc::new(HttpLookupClient { shards, dispatcher, contexts, metrics }),
            tasks: JoinSet::new(),
        }
    }

    /// Starts an HTTP lookup for a tenant. Beyond the tenant's share, it fails at once.
    pub(crate) fn start(
        &mut self,
        tenant: u32,
        ask: ExternalServiceRequest,
        lookup: HttpLookupOrder,
    ) {
        while self.tasks.try_join_next().is_some() {}
        let client = Arc::clone(&self.client);
        let span = Span::of_call(ask.call, "lookup", TraceSpanKind::Internal);
        self.tasks.spawn(span.scope(async move {
            client.run_and_submit(tenant, ask, lookup).await;
        }));
    }
}

impl HttpLookupClient {
    async fn run_and_submit(
        &self,
        tenant: u32,
        request: ExternalServiceRequest,
        lookup: HttpLookupOrder,
    ) {
        let (call, ask, started) = (request.call, request.ask, Instant::now());
        let time_limit = Duration::from_millis(request.deadline_ms.into());
        let (host, port) = lookup.look_up.as_ref().and_then(address_of).unwrap_or_default();
        let server = lookup.look_up.as_ref().map(|it| server_name(&it.url)).unwrap_or_default();
        let span = Span::current();
        span.set("server.address", host.as_str());
        span.set("server.port", u64::from(port));

        let found = timeout(time_limit, self.look_up(tenant, request, lookup, time_limit))
            .await
            .unwrap_or(Err(WorkerTaskError::TimedOut));
        if let Err(error) = &found {
            span.set("cordboard.outcome", outcome_of(error).label());
            error.record_in(&span);
        }

        if matches!(found, Err(WorkerTaskError::OverShare(_))) {
            resource_limits::reached(ResourceLimit::ConcurrentLookups);
        }
        let failure = found.as_ref().err().map(outcome_of);
        self.metrics.count(failure, started.elapsed());
        if let (Err(error), Some(failure)) = (&found, failure)
            && failure != LookupError::Incomplete
        {
            self.contexts.log_throttled(&format!("{host}: {error}"), || {
                let (why, error) = (failure.label(), error.to_string());
                // An unknown customer is normal, but a mistyped URL or path looks the same.
                if failure == LookupError::NotFound {
                    tracing::info!(
                        tenant,
                        host,
                        error,
                        "an HTTP lookup in an IVR flow found nothing"
                    );
                } else {
                    tracing::warn!(
                        tenant,
                        host,
                        why,
                        error,
                        "an HTTP lookup in an IVR flow failed"
                    );
                }
            });
        }
        self.record_health(tenant, &server, found.as_ref().err()).await;
        if failure == Some(LookupError::TimedOut) {
            return;
        }
        let (ok, values) = (found.is_ok(), found.unwrap_or_default());
        let answer = command::Kind::AnswerLookUp(ReportHttpLookup { call, ask, ok, values });
        match self.shards.submit(tenant, answer, SUBMIT_TIMEOUT).await {
            Ok(Ok(())) => {}
            // The shard may reject the lookup's result because the caller has hung up or the IVR
            // step has timed out. Both cases are harmless.
            Ok(Err(rejection)) => tracing::debug!(
                tenant,
                ask,
                detail = rejection.detail,
                "the shard rejected the result of an HTTP lookup"
            ),
            Err(error) => {
                tracing::debug!(
                    %error,
                    "cannot pass the result of an HTTP lookup to the IVR flow: the request to the shard leader failed"
                );
            }
        }
    }

    async fn record_health(&self, tenant: u32, server: &str, error: Option<&WorkerTaskError>) {
        let Some(outcome) = error.map_or(Some(Ok(())), server_outcome) else { return };
        let Some(tenant_name) = self.contexts.tenant_name(tenant).await else { return };

        let dependency = DependencyKind::Lookup.of_tenant(tenant_name.display_name(), server);
        Span::current().set("cordboard.tenant", dependency.tenant_name.as_str());
        match outcome {
            Ok(()) => self.dispatcher.health().record_success(dependency),
            Err(error) => self.dispatcher.health().record_failure(dependency, &error),
        }
    }

    async fn look_up(
        &self,
        tenant: u32,
        request: ExternalServiceRequest,
        lookup: HttpLookupOrder,
        time_limit: Duration,
    ) -> Result<Vec<CallVariable>, WorkerTaskError> {
        let (look_up, mut variables) = (lookup.look_up.unwrap_or_default(), lookup.kept);
        variables.retain(|variables| !["caller", "number"].contains(&variables.name.as_str()));
        variables.push(CallVariable { name: "caller".into(), value: request.caller });
        variables.push(CallVariable { name: "number".into(), value: request.number });
        if variables.iter().all(|variable| variable.name != "call_id") {
            let value = format!("{:016x}", request.call);
            variables.push(CallVariable { name: "call_id".into(), value });
        }
        let secrets = look_up
            .headers
            .iter()
            .map(|header| header.secret.clone())
            .chain(look_up.oauth.iter().map(|oauth| oauth.secret.clone()))
            .filter(|secret| !secret.is_empty());
        let context = self.contexts.request_context(tenant, secrets.collect()).await?;
        let values_max = look_up.keep.len();
        let is_small = |variables: &CallVariable| {
            variables.name.len() + variables.value.len() <= VALUE_BYTES_MAX
        };
        let task =
            HttpLookupTask { look_up: Some(look_up), values: variables, context: Some(context) };
        let request = TaskRequest::from(HttpLookup(task)).with_timeout(time_limit);
        let values = self.dispatcher.run(request).await?.values;

        // The values enter the Raft log, so the node does not rely on the worker's limits.
        let is_within_limits = values.len() <= values_max && values.iter().all(is_small);
        is_within_limits.then_some(values).ok_or(WorkerTaskError::InvalidResult)
    }
}

/// Returns whether a failed lookup shows that its server works or fails, or `None` if it shows neither.
fn server_outcome(error: &WorkerTaskError) -> Option<Result<(), String>> {
    match error {
        // A healthy server does not know every caller, and may refuse what a caller has entered.
        WorkerTaskError::Http(LookupError::NotFound, _) => Some(Ok(())),
        WorkerTaskError::Http(LookupError::BadStatus, detail)
            if INVALID_INPUT_DETAILS.iter().any(|start| detail.starts_with(start)) =>
        {
            None
        }
        // A missing secret fails every lookup, but a missing variable only this call's.
        WorkerTaskError::Http(LookupError::Incomplete, detail)
            if !detail.starts_with("the secret ") =>
        {
            None
        }
        WorkerTaskError::Http(_, detail) => Some(Err(detail.clone())),
        WorkerTaskError::TimedOut => {
            Some(Err("the server did not answer within the lookup's time limit".to_owned()))
        }
        // The request has not reached the server for want of a worker or of a share.
        _ => None,
    }
}

/// Returns the outcome under which the metrics count a failed lookup.
const fn outcome_of(error: &WorkerTaskError) -> LookupError {
    match error {
        WorkerTaskError::Http(outcome, _) => *outcome,
        WorkerTaskError::TimedOut => LookupError::TimedOut,
        WorkerTaskError::InvalidResult => LookupError::Unreadable,
        WorkerTaskError::NoWorker
        | WorkerTaskError::NotConfigured(_)
        | WorkerTaskError::WorkerLost
        | WorkerTaskError::OverShare(_)
        | WorkerTaskError::Temporary(_)
        | WorkerTaskError::Refused(..)
        | WorkerTaskError::Permanent(_) => LookupError::Unreachable,
    }
}

/// Returns the host and port of the configured URL for logs and spans, without any caller data.
fn address_of(look_up: &HttpLookupStep) -> Option<(String, u16)> {
    let url = config::expand_url(&look_up.url, |_| Some("0".to_owned())).ok()?;
    Some((url.host_str()?.to_owned(), url.port_or_known_default()?))
}
