//! Performs the requests that tenants' state machines make to external services: routing decisions,
//! HTTP lookups and e-mails. Their audit records take the same route.
//!
//! The shard's leader hands each request to a worker. A request may safely be lost, because the
//! state machine has a timeout and a fallback for it.

use std::{sync::Arc, time::Duration};

use api_types::worker_tasks::{ExternalRouting, WorkerTask as _};
use node::{
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    AlertDigest, AuditTask, ChooseAgents, ExternalServiceRequest, HttpLookupOrder, Task,
    VoicemailEmailOrder, command,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{sync::mpsc, task::JoinSet};

use crate::{
    email_delivery::{AlertMailer, VoicemailMailer},
    ivr_http_lookups::HttpLookupRunner,
    outbound_http_context::OutboundHttpContextBuilder,
    tenant_audit_tasks,
};

/// Maximum length of an agent's name in a response, in bytes.
const AGENT_NAME_BYTES_MAX: usize = 1_024;
/// Maximum number of agents read from an external routing service's response. A valid response
/// never reaches this limit, because the service is given fewer agents to choose from.
const AGENTS_MAX: usize = 100;
/// Timeout for submitting an external routing service's choice of agent to the shard, which rejects
/// a choice that arrives late.
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);

/// The kind of external service that a tenant's state machine wants to contact. It is derived from
/// which optional fields of the request ([`ExternalServiceRequest`]) are set.
enum ExternalRequestKind {
    HttpLookup(Box<HttpLookupOrder>),
    VoicemailEmail(VoicemailEmailOrder),
    AlertEmail(Box<AlertDigest>),
    Audit(AuditTask),
    ExternalRouting,
}

impl ExternalRequestKind {
    /// Determines whether `ask` is an HTTP lookup, an e-mail, an audit record or a routing
    /// request. Its details are moved out of `ask` into the result.
    fn take_from(ask: &mut ExternalServiceRequest) -> Self {
        if let Some(digest) = ask.alert_email.take() {
            return Self::AlertEmail(digest);
        }
        match (ask.look_up.take(), ask.mail.take()) {
            (Some(lookup), _) => Self::HttpLookup(Box::new(lookup)),
            (None, Some(mail)) => Self::VoicemailEmail(mail),
            (None, None) => ask.audit.take().map_or(Self::ExternalRouting, Self::Audit),
        }
    }
}

/// The background task that dispatches external routing requests, HTTP lookups and voicemail
/// e-mails.
pub(crate) struct ExternalRequestDispatcher {
    shards: ShardRouter,
    requests: mpsc::Receiver<(u32, ExternalServiceRequest)>,
    workers: TaskDispatcher,
    contexts: Arc<OutboundHttpContextBuilder>,
    lookups: HttpLookupRunner,
    mailer: VoicemailMailer,
    alerts: AlertMailer,
}

impl ExternalRequestDispatcher {
    /// Creates a dispatcher that reads from `requests` and submits the results through `shards`.
    #[must_use]
    pub(crate) fn new(
        shards: ShardRouter,
        requests: mpsc::Receiver<(u32, ExternalServiceRequest)>,
        workers: TaskDispatcher,
        contexts: OutboundHttpContextBuilder,
        lookups: HttpLookupRunner,
        mailer: VoicemailMailer,
        alerts: AlertMailer,
    ) -> Self {
        Self { shards, requests, workers, contexts: Arc::new(contexts), lookups, mailer, alerts }
    }

    /// Dispatches requests until the node stops.
    pub(crate) async fn run(mut self) {
        // Dropping the set aborts its tasks, so a stopped node sends no requests.
        let mut tasks = JoinSet::new();
        while let Some((shard, mut ask)) = self.requests.recv().await {
            while tasks.try_join_next().is_some() {}
            match ExternalRequestKind::take_from(&mut ask) {
                ExternalRequestKind::HttpLookup(lookup) => self.lookups.start(shard, ask, *lookup),
                ExternalRequestKind::VoicemailEmail(mail) => self.mailer.send(shard, ask, mail),
                ExternalRequestKind::AlertEmail(digest) => {
                    tasks.spawn(Box::pin(self.alerts.clone().send(shard, ask, *digest)));
                }
                ExternalRequestKind::Audit(task) => {
                    let shards = self.shards.clone();
                    tasks.spawn(async move {
                        tenant_audit_tasks::write_and_confirm(&shards, shard, ask.ask, task).await;
                    });
                }
                ExternalRequestKind::ExternalRouting => {
                    let (shards, workers) = (self.shards.clone(), self.workers.clone());
                    let contexts = Arc::clone(&self.contexts);
                    let span = Span::of_call(ask.call, "external routing", TraceSpanKind::Internal);
                    tasks.spawn(span.scope(async move {
                        call_external_router(&shards, &workers, &contexts, shard, ask).await;
                    }));
                }
            }
        }
    }
}

async fn call_external_router(
    shards: &ShardRouter,
    workers: &TaskDispatcher,
    contexts: &OutboundHttpContextBuilder,
    shard: u32,
    request: ExternalServiceRequest,
) {
    let (call, ask) = (request.call, request.ask);
    let endpoint = request.endpoint.clone();
    // The worker applies these egress rules if it uses an HTTP proxy.
    let routing_context = contexts.request_context(shard, Vec::new()).await.ok();
    let task = ExternalRouting(request).with_context(Task { routing_context, ..Task::default() });
    let choice = workers.run(task).await.inspect_err(|error| error.record_in(&Span::current()));
    let agents = match choice {
        Ok(choice) => choice.agents,
        // No worker supplied a routing decision. Submit an empty list of agents, so that the queue
        // uses its fallback strategy at once instead of waiting for the timeout.
        Err(
            WorkerTaskError::NoWorker | WorkerTaskError::WorkerLost | WorkerTaskError::OverShare(_),
        ) => Vec::new(),
        Err(error) => {
            contexts.log_throttled(&format!("{endpoint}: {error}"), || {
                let error = error.to_string();
                tracing::warn!(endpoint, error, "an external routing request failed");
            });
            return;
        }
    };
    let agents = agents.into_iter().take(AGENTS_MAX);
    let agents = agents.filter(|name| name.len() <= AGENT_NAME_BYTES_MAX).collect();
    let answer = command::Kind::ChooseAgents(ChooseAgents { call, ask, agents });
    match shards.submit(shard, answer, SUBMIT_TIMEOUT).await {
        Ok(Ok(())) => {}
        // A rejection is harmless: the caller has hung up, or the routing request has already timed
        // out.
        Ok(Err(rejection)) => {
            tracing::debug!(
                shard,
                ask,
                detail = rejection.detail,
                "the shard leader rejected the external routing service's choice of agent for a call"
            )
        }
        Err(error) => {
            tracing::debug!(
                %error,
                "cannot apply the external routing service's choice of agent: the request to the shard leader failed"
            );
        }
    }
}
