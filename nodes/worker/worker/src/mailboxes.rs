//! Imports the mail of the e-mail inboxes and sends their replies (ADR 0144).
//!
//! Each of a mailbox's two servers has a job that runs one short task after another, so the leader
//! authorizes every step. The IMAP connection and the backoff outlive a task.

mod imap_connection;
mod import;
mod import_cursor;
mod inbound_message;
mod mail_servers;
mod reply_delivery;
mod smtp_session;

use std::{
    collections::BTreeMap,
    mem::take,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::TenantName;
use fair_share::{FairSemaphore, Limits};
use history_db::conversations::MessageStore;
use proto::v1::{
    EmailSettings, HttpContext, MailProtocol, MailboxOperation, MailboxResult, MailboxTask,
    TaskFailure,
};
use tokio::time::{Instant, sleep, sleep_until};

use self::{import::Importer, reply_delivery::ReplySender};
use crate::{
    history_tasks::database_failure,
    http_transport::HttpTransport,
    outbound_http::{AccessTokenCache, OutboundRequestContext},
};

/// How long a task starts new work or waits for some. Changed settings apply within this time.
const STEP_TIME: Duration = Duration::from_secs(2);
/// How long a session outlives its last task.
const SESSION_LIFETIME: Duration = Duration::from_secs(10);
/// The pause after a first failure. It doubles, so that a wrong password does not lock the account.
const BACKOFF_MIN: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_secs(120);
/// How many large e-mails a worker downloads at once.
const LARGE_EMAILS: Limits = Limits::new(2, 2);

/// The tenant, the inbox and the server of a session.
type SessionKey = (TenantName, String, MailProtocol);

/// Runs the mailbox tasks of one worker.
pub(crate) struct Mailboxes {
    transport: Arc<HttpTransport>,
    tokens: AccessTokenCache,
    large_emails: FairSemaphore,
    /// The port of this process's health server, which connections must not reach.
    own_port: Option<u16>,
    /// The sessions between two tasks, each with the time at which it expires.
    sessions: Arc<Mutex<BTreeMap<SessionKey, (Session, Instant)>>>,
}

/// What a worker remembers about one server of a mailbox.
struct Session {
    settings: SessionSettings,
    client: Client,
    /// The number of failed attempts in a row.
    failures: u32,
    /// The last attempt's error, and the time of the next attempt.
    backoff: Option<(String, Instant)>,
}

/// The settings whose change ends a session, and with it the backoff.
#[derive(PartialEq)]
struct SessionSettings {
    email: EmailSettings,
    created_ms: u64,
    /// The secrets and the egress rules, without the cluster's addresses.
    context: HttpContext,
}

enum Client {
    Imap(Box<Importer>),
    Smtp(Box<ReplySender>),
}

/// What one task works with.
struct Mailbox<'a> {
    shared: &'a Mailboxes,
    store: &'a MessageStore,
    tenant: TenantName<&'a str>,
    operation: MailboxOperation,
    settings: EmailSettings,
    context: OutboundRequestContext,
    /// When the task stops starting new work.
    deadline: Instant,
    result: MailboxResult,
}

/// Why a task has ended early.
enum MailboxError {
    /// The mail server cannot be used. The text contains no customer's data.
    Server(String),
    Database(history_db::Error),
}

impl Mailboxes {
    pub(crate) fn new(transport: &Arc<HttpTransport>, own_port: Option<u16>) -> Self {
        Self {
            transport: Arc::clone(transport),
            tokens: AccessTokenCache::default(),
            large_emails: FairSemaphore::new("large_emails", LARGE_EMAILS),
            own_port,
            sessions: Arc::default(),
        }
    }

    /// Runs one task. A mail server's failure is a result, because the job keeps its lease meanwhile.
    pub(crate) async fn run(
        &self,
        store: &MessageStore,
        task: MailboxTask,
    ) -> Result<MailboxResult, TaskFailure> {
        let (mut operation, context) =
            (task.operation.unwrap_or_default(), task.context.unwrap_or_default());
        let tenant = TenantName::new(&operation.tenant).into_owned();
        let key = (tenant.clone(), operation.inbox.clone(), operation.protocol());
        let settings = SessionSettings {
            email: operation.settings.take().unwrap_or_default(),
            created_ms: operation.created_ms,
            context: HttpContext {
                nodes: Vec::new(),
                gateways: Vec::new(),
                ports: Vec::new(),
                ..context.clone()
            },
        };
        let mut mailbox = Mailbox {
            shared: self,
            store,
            tenant: tenant.as_ref(),
            result: MailboxResult { protocol: operation.protocol, ..MailboxResult::default() },
            operation,
            settings: settings.email.clone(),
            context: OutboundRequestContext::new(context, self.own_port),
            deadline: Instant::now() + STEP_TIME,
        };

        let kept = lock(&self.sessions).remove(&key).map(|(session, _)| session);
        let kept = kept.filter(|session| session.settings == settings);
        let mut session = kept.unwrap_or_else(|| Session::new(key.2, settings));
        let outcome = session.step(&mut mailbox).await;
        self.keep(key, session);
        outcome.map(|()| mailbox.result).map_err(database_failure)
    }

    /// Keeps a session for the next task. If the job has ended or moved, none comes.
    fn keep(&self, key: SessionKey, session: Session) {
        let expiry = Instant::now() + SESSION_LIFETIME;
        lock(&self.sessions).insert(key.clone(), (session, expiry));

        let sessions = Arc::clone(&self.sessions);
        tokio::spawn(async move {
            sleep(SESSION_LIFETIME).await;
            let mut sessions = lock(&sessions);
            if sessions.get(&key).is_some_and(|(_, latest)| *latest == expiry) {
                sessions.remove(&key);
            }
        });
    }
}

impl Session {
    fn new(protocol: MailProtocol, settings: SessionSettings) -> Self {
        let client = match protocol {
            MailProtocol::Imap => Client::Imap(Box::default()),
            MailProtocol::Smtp => Client::Smtp(Box::default()),
        };
        Self { settings, client, failures: 0, backoff: None }
    }

    async fn step(&mut self, mailbox: &mut Mailbox<'_>) -> Result<(), history_db::Error> {
        if let Some((error, retry_at)) = take(&mut self.backoff) {
            sleep_until(retry_at.min(mailbox.deadline)).await;
            if retry_at > mailbox.deadline {
                mailbox.result.error.clone_from(&error);
                self.backoff = Some((error, retry_at));
                return Ok(());
            }
        }

        let outcome = match &mut self.client {
            Client::Imap(importer) => Box::pin(importer.step(mailbox)).await,
            Client::Smtp(sender) => Box::pin(sender.step(mailbox)).await,
        };
        match outcome {
            Ok(()) => self.failures = 0,
            Err(MailboxError::Database(error)) => return Err(error),
            Err(MailboxError::Server(error)) => {
                let pause = BACKOFF_MIN.saturating_mul(1 << self.failures.min(16)).min(BACKOFF_MAX);
                self.failures += 1;
                mailbox.result.error.clone_from(&error);
                self.backoff = Some((error, Instant::now() + pause));
            }
        }
        Ok(())
    }
}

impl Mailbox<'_> {
    /// Counts an e-mail for the metrics.
    fn count(&mut self, outcome: &str) {
        *self.result.counts.entry(outcome.to_owned()).or_default() += 1;
    }
}

impl From<String> for MailboxError {
    fn from(error: String) -> Self {
        Self::Server(error)
    }
}

impl From<history_db::Error> for MailboxError {
    fn from(error: history_db::Error) -> Self {
        Self::Database(error)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
