//! Claims a provider's messages from the outbox, submits them and records their outcomes.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use history_db::sms::{ClaimedSms, Session, SessionState, SessionUpdate, SubmitOutcome};
use proto::v1::{Country, SmsProvider};
use smpp::BindType;
use telemetry::{Span, TraceSpanKind};
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use super::{
    handover::Handover, http_sender, now_ms, pacer::Pacer, receiver::Receiver, smpp_link,
    smpp_sender,
};
use crate::{
    http_transport::HttpTransport,
    outbound_http::{OutboundHttpClient, OutboundRequestContext},
};

/// Minimum time between two transactions, so that each covers several messages.
const BUSY_INTERVAL: Duration = Duration::from_millis(20);
/// How often an idle session looks for messages. It claims only those that can start within this time.
const IDLE_INTERVAL: Duration = Duration::from_millis(200);
/// A claimed message that would wait longer returns to the outbox, so that the do-not-call list and its
/// expiry are checked again.
const CLAIM_WAIT_MAX: Duration = Duration::from_secs(2);
/// How often an idle session renews its lease, and learns whether it is still wanted.
const RENEW_INTERVAL: Duration = Duration::from_secs(2);
/// How many failed transactions in a row make a session drop its outcomes, which become unknown.
const DATABASE_FAILURES_MAX: u32 = 120;
/// How often an inbox's session looks for long messages whose missing parts are overdue.
const FLUSH_INTERVAL: Duration = Duration::from_secs(60);
/// The age from which a session that cannot connect to its provider lets another worker try.
const HANDOVER_AGE: Duration = Duration::from_secs(30);
/// The time in which a worker gets its next job schedule.
const SCHEDULE_WAIT: Duration = Duration::from_secs(1);

/// What the parts of a session share. Its settings never change; the session is replaced instead.
pub(super) struct SessionConfig {
    /// Has the database and the tenant, and stores what the provider delivers.
    pub(super) receiver: Receiver,
    /// The provider's document with its defaults filled in.
    pub(super) provider: SmsProvider,
    pub(super) country: Option<Country>,
    pub(super) transport: Arc<HttpTransport>,
    pub(super) context: OutboundRequestContext,
    /// Why the previous session left messages unsent. A new session is no sign of a recovery.
    pub(super) previous_error: Option<String>,
    pub(super) handover: Arc<Handover>,
    /// True if the last attempt to connect to the provider has failed.
    pub(super) is_unreachable: AtomicBool,
}

impl SessionConfig {
    /// Returns the provider's sender, or its other number to which the customer has written.
    pub(super) fn sender_of<'a>(&'a self, message: &'a ClaimedSms) -> &'a str {
        let is_own = self.provider.other_senders.contains(&message.local_number);
        if is_own { &message.local_number } else { &self.provider.sender }
    }

    pub(super) fn set_unreachable(&self, is_unreachable: bool) {
        self.is_unreachable.store(is_unreachable, Relaxed);
    }

    /// Returns true if another worker may be able to do what this one cannot.
    fn should_hand_over(&self, age: Duration) -> bool {
        self.handover.is_replaced() || age >= HANDOVER_AGE && self.is_unreachable.load(Relaxed)
    }

    /// Returns how long the provider has to respond.
    pub(super) fn timeout(&self) -> Duration {
        Duration::from_secs(self.provider.timeout_seconds.into())
    }

    pub(super) fn secret(&self, name: &str) -> &str {
        self.context.secrets.get(name).map_or("", String::as_str)
    }
}

/// Submits messages with the provider's protocol.
struct Sender {
    config: Arc<SessionConfig>,
    pacer: Pacer,
    protocol: Protocol,
}

enum Protocol {
    /// The first bind submits the messages. A second one is the receiver.
    Smpp(Vec<Bind>),
    Http(OutboundHttpClient, watch::Sender<SessionState>),
}

/// The handle of an SMPP link, which unbinds when the handle is dropped.
struct Bind {
    submissions: mpsc::Sender<smpp_link::Submission>,
    state: watch::Receiver<SessionState>,
}

/// Runs a session until it is no longer wanted or the worker stops.
pub(super) async fn run(config: SessionConfig, session: Session, stop: watch::Receiver<bool>) {
    let config = Arc::new(config);
    let mut links = JoinSet::new();
    let mut bind = |bind_type| {
        let (submissions, queue) = mpsc::channel(config.provider.concurrency_max.max(1) as usize);
        let (reporter, state) = watch::channel(SessionState::Connecting);
        links.spawn(smpp_link::run(Arc::clone(&config), bind_type, queue, reporter));
        Bind { submissions, state }
    };
    let protocol = match &config.provider.smpp {
        Some(smpp) if smpp.separate_binds => {
            Protocol::Smpp(vec![bind(BindType::Transmitter), bind(BindType::Receiver)])
        }
        Some(_) => Protocol::Smpp(vec![bind(BindType::Transceiver)]),
        None => Protocol::Http(
            OutboundHttpClient::new(&config.transport),
            watch::Sender::new(
                config.previous_error.clone().map_or(SessionState::Ready, SessionState::Failing),
            ),
        ),
    };

    let started = Instant::now();
    let pacer = Pacer::new(config.provider.segments_per_second_max);
    let sender = Arc::new(Sender { config: Arc::clone(&config), pacer, protocol });
    tokio::select! {
        () = Box::pin(send_until_stopped(&sender, &session, &stop)) => {}
        () = Box::pin(flush_long_messages(&config)) => {}
    }

    drop(sender);
    let unbound = async { while links.join_next().await.is_some() {} };
    let _ = timeout(smpp_link::CLOSE_TIMEOUT, unbound).await;
    if config.should_hand_over(started.elapsed()) {
        config.handover.pause_polls(&config.receiver.scope.tenant);
        sleep(SCHEDULE_WAIT).await;
    }

    // If this fails, the lease expires.
    let _ = config.receiver.database.end_sms_session(&config.receiver.scope, &session).await;
}

/// Stores overdue long messages regularly, or once if the provider has no inbox. It never returns.
async fn flush_long_messages(SessionConfig { receiver, provider, .. }: &SessionConfig) {
    let mut is_due = provider.smpp.is_some();
    while is_due {
        let has_failed = receiver.flush_long_messages(provider).await.is_err();
        is_due = has_failed || receiver.inboxes.contains_key(&provider.name);
        sleep(FLUSH_INTERVAL).await;
    }
    std::future::pending().await
}

async fn send_until_stopped(sender: &Arc<Sender>, session: &Session, stop: &watch::Receiver<bool>) {
    let SessionConfig { receiver: Receiver { database, scope, .. }, provider, .. } =
        &*sender.config;
    let (mut running, mut outcomes) = (JoinSet::new(), Vec::<(i64, SubmitOutcome)>::new());
    let (mut is_ending, mut failures) = (false, 0);
    let (mut reported, mut renew_at) = (SessionState::Connecting, Instant::now());
    let started = Instant::now();

    loop {
        is_ending |= *stop.borrow() || sender.config.should_hand_over(started.elapsed());
        if is_ending && running.is_empty() && outcomes.is_empty() {
            return;
        }
        let state = sender.state();
        let mut claim_max = if is_ending { 0 } else { sender.capacity(&state, running.len()) };
        if claim_max > 0 && outcomes.is_empty() {
            let has_due = database.has_due_sms(scope, &provider.name, now_ms()).await;
            claim_max *= usize::from(has_due.unwrap_or(false));
        }
        let has_news = !outcomes.is_empty() || state != reported;
        if claim_max > 0 || has_news || Instant::now() >= renew_at {
            let update = SessionUpdate { state: &state, outcomes: &outcomes, claim_max };
            match database.update_sms_session(scope, session, update, now_ms()).await {
                Ok(claimed) => {
                    is_ending |= claimed.is_none();
                    for message in claimed.unwrap_or_default() {
                        let sender = Arc::clone(sender);
                        running.spawn(async move {
                            (message.position, Box::pin(sender.send_traced(&message)).await)
                        });
                    }
                    outcomes.clear();
                    (failures, reported, renew_at) = (0, state, Instant::now() + RENEW_INTERVAL);
                }
                // The transaction may have claimed messages that this session does not know. Ending
                // the session gets them reported as unknown.
                Err(error) => {
                    if failures == 0 {
                        let tenant = scope.tenant.display_name();
                        let provider = &provider.name;
                        tracing::warn!(tenant, provider, %error, "stopped sending SMS: database error");
                    }
                    (is_ending, failures) = (true, failures + 1);
                    if failures >= DATABASE_FAILURES_MAX {
                        return;
                    }
                    sleep(Duration::from_secs(1)).await;
                }
            }
        }
        sleep(BUSY_INTERVAL).await;
        if running.is_empty() {
            sleep(IDLE_INTERVAL).await;
        } else if let Ok(Some(finished)) = timeout(IDLE_INTERVAL, running.join_next()).await {
            let rest = std::iter::from_fn(|| running.try_join_next());
            for result in std::iter::once(finished).chain(rest) {
                match result {
                    Ok(outcome) => outcomes.push(outcome),
                    Err(_) => is_ending = true,
                }
            }
        }
    }
}

impl Sender {
    /// Returns the worst state of the connections. Nothing is sent while opt-outs cannot be received.
    fn state(&self) -> SessionState {
        match &self.protocol {
            Protocol::Http(_, state) => state.borrow().clone(),
            Protocol::Smpp(binds) => {
                let states = binds.iter().map(|bind| bind.state.borrow().clone());
                let best_last = |state: &SessionState| match state {
                    SessionState::Failing(_) => 0,
                    SessionState::Connecting => 1,
                    SessionState::Ready => 2,
                };
                states.min_by_key(best_last).unwrap_or(SessionState::Connecting)
            }
        }
    }

    /// Returns the number of messages that can be submitted shortly.
    fn capacity(&self, state: &SessionState, running: usize) -> usize {
        // Only a request can show that an HTTP provider has recovered.
        let limit = match (&self.protocol, state) {
            (_, SessionState::Ready) => self.config.provider.concurrency_max as usize,
            (Protocol::Http(..), _) => 1,
            (Protocol::Smpp(_), _) => 0,
        };
        limit.saturating_sub(running).min(self.pacer.capacity(IDLE_INTERVAL))
    }

    /// Sends a message within the trace of its call, or else in a trace of its own.
    async fn send_traced(&self, message: &ClaimedSms) -> SubmitOutcome {
        let span = Span::of_call(message.call_id, "sms", TraceSpanKind::Internal);
        span.set("cordboard.provider", self.config.provider.name.as_str());
        span.set("cordboard.message", message.id.as_str());
        span.set("cordboard.campaign", message.campaign.as_str());

        let outcome = span.scope(self.send(message)).await;
        let (name, error) = match &outcome {
            SubmitOutcome::Sent(_) => ("sent", None),
            SubmitOutcome::Retry(error) => ("retry", Some(error)),
            SubmitOutcome::Unknown(error) => ("unknown", Some(error)),
            SubmitOutcome::Failed(error) => ("failed", Some(error)),
        };
        span.set("cordboard.outcome", name);
        if let Some(error) = error {
            span.fail(name, error);
        }
        outcome
    }

    async fn send(&self, message: &ClaimedSms) -> SubmitOutcome {
        if self.pacer.backlog() > CLAIM_WAIT_MAX {
            return SubmitOutcome::Retry("the provider's rate limit was reached".to_owned());
        }
        match &self.protocol {
            Protocol::Smpp(binds) => {
                smpp_sender::send(&self.config, &binds[0].submissions, &self.pacer, message).await
            }
            Protocol::Http(client, state) => {
                let outcome = http_sender::send(&self.config, client, &self.pacer, message).await;
                state.send_replace(match &outcome {
                    SubmitOutcome::Sent(_) | SubmitOutcome::Failed(_) => SessionState::Ready,
                    SubmitOutcome::Retry(error) | SubmitOutcome::Unknown(error) => {
                        SessionState::Failing(error.clone())
                    }
                });
                outcome
            }
        }
    }
}
