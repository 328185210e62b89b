//! Runs the tasks that arrive on one stream from a node, and sends back their results.

mod dependency_health;
mod doctor_checks;
mod job_host;
mod readiness;
mod report_throttle;
mod store_identity;

use std::{
    collections::BTreeMap,
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::Context as _;
use api_types::worker_tasks::{self, Budget, Encoded, Request, TaskProperties, transcription};
use fair_share::on_behalf_of;
use health::DependencyKind;
use history_db::{clock, conversations::MessageStore};
use mtls::ClusterTls;
use proto::v1::{
    HistoryCursor, HttpContext, LookupValues, NodeMessage, Task, TaskFailure, TaskPriority,
    TaskResult, TranscriptionResult, TranscriptionTask, WorkerCapability, WorkerHello,
    WorkerMessage, node_message, task_failure::Reason, task_result::Output, worker_message,
};
use speech::tts::TtsEngine;
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet, spawn_blocking},
    time::timeout,
};
use tokio_stream::{Stream, StreamExt as _};

use self::report_throttle::ReportThrottle;
use crate::{
    assist::Assistant,
    email::Mailer,
    external_routing::ExternalRoutingClient,
    history_tasks::{HistoryDatabase, database_failure, run_database_task},
    http_transport::HttpTransport,
    job_link::JobLink,
    journal_link::JournalLink,
    mailboxes::Mailboxes,
    metrics::TaskMetrics,
    oidc::OidcClient,
    outbound_http::{AccessTokenCache, EgressPolicy, OutboundHttpClient, OutboundRequestContext},
    recordings::RecordingArchive,
    sms::SmsRunner,
    stt::SttEngine,
    task_spans,
    transcription::Transcriber,
    voicemail_store::VoicemailObjectStore,
    webhooks::WebhookSender,
    worker_config::TaskExecutorConfig,
};

/// The task priorities. A worker opens a separate stream to each node for each priority.
pub(crate) const PRIORITIES: [TaskPriority; 2] = [TaskPriority::Live, TaskPriority::Background];
/// Maximum number of running tasks, and of queued messages, per stream. It exceeds the number of
/// tasks that a node sends concurrently.
pub(crate) const STREAM_CAPACITY: usize = 2_048;

/// Runs tasks with the SMTP server, speech engines, object store and history database that all of
/// this worker's streams share.
pub(crate) struct TaskExecutor {
    transport: Arc<HttpTransport>,
    /// The OAuth tokens of HTTP lookups.
    tokens: AccessTokenCache,
    mailer: Mailer,
    mailboxes: Mailboxes,
    tts: Option<TtsEngine>,
    /// True if a flag selects a TTS engine, even if that engine could not be set up.
    has_tts_flags: bool,
    stt: Option<SttEngine>,
    transcriber: Option<Transcriber>,
    assistant: Assistant,
    store: Option<VoicemailObjectStore>,
    /// The hash of the voicemail store's URL. Nodes receive the hash because the URL may contain
    /// credentials.
    store_hash: String,
    history: Option<HistoryDatabase>,
    reports: ReportThrottle,
    journal: Arc<JournalLink>,
    pub(crate) jobs: JobLink,
    recordings: Option<RecordingArchive>,
    messages: Option<MessageStore>,
    pub(crate) sms: SmsRunner,
    /// The port of this process's health server, which outbound requests must not reach.
    own_port: Option<u16>,
    /// The certificates of a separate worker. An embedded worker has none.
    pub(crate) trust: ClusterTls,
    metrics: TaskMetrics,
}

/// The HTTP and gRPC clients that run the tasks of one stream from a node.
///
/// Streams do not share clients, because each node sends its own egress rules, and a client drops
/// its pooled connections whenever the rules change.
struct OutboundClients {
    lookups: OutboundHttpClient,
    oidc: OidcClient,
    routers: ExternalRoutingClient,
    webhooks: WebhookSender,
}

impl TaskExecutor {
    pub(crate) fn new(
        config: &TaskExecutorConfig,
        own_port: Option<u16>,
        metrics: TaskMetrics,
    ) -> anyhow::Result<Self> {
        let transport = Arc::new(HttpTransport::new(&config.outbound_http)?);
        let open = |url| VoicemailObjectStore::open(url, transport.object_storage_settings());
        let store = config.voicemail_store.as_deref().map(open).transpose();
        let store = store.context("invalid --voicemail-store")?;
        let journal = Arc::new(JournalLink::default());
        let open = |url| HistoryDatabase::open(url, Arc::clone(&journal), metrics.health.clone());
        let history = config.database.as_deref().map(open).transpose()?;
        let recordings = RecordingArchive::open(
            &config.recording,
            history.as_ref().map(HistoryDatabase::database),
            transport.object_storage_settings(),
            metrics.recordings.clone(),
        )?;
        let stt = config.stt.engine(&transport, metrics.stt.clone())?;
        let tts = config.speech.engine(&transport);
        let assistant = Assistant {
            embeddings: stt
                .as_ref()
                .map_or_else(|| config.stt.embeddings(&transport), |it| Ok(it.embeddings()))?,
            model: config.language_model.open(&transport, &metrics.health)?,
        };

        if tts.is_some() {
            metrics.health.declare(DependencyKind::TextToSpeech.single());
        }
        if store.is_some() {
            metrics.health.declare(DependencyKind::VoicemailStore.single());
        }

        Ok(Self {
            tokens: AccessTokenCache::default(),
            sms: SmsRunner::new(&transport, own_port),
            mailboxes: Mailboxes::new(&transport, own_port),
            has_tts_flags: config.speech.selects_engine(),
            mailer: Mailer::new(
                config.mail.clone(),
                OutboundHttpClient::new(&transport),
                metrics.health.clone(),
            ),
            tts,
            transcriber: stt.clone().map(Transcriber::new),
            assistant,
            stt,
            transport,
            store,
            store_hash: config
                .voicemail_store
                .as_deref()
                .map(audio::store_hash)
                .unwrap_or_default(),
            history,
            reports: ReportThrottle::default(),
            journal,
            jobs: JobLink::default(),
            messages: recordings.as_ref().map(RecordingArchive::message_store),
            recordings,
            own_port,
            trust: ClusterTls::off(),
            metrics,
        })
    }

    /// Returns the first message of a stream, which announces this worker's capabilities.
    pub(crate) fn hello(&self, id: &str, priority: TaskPriority) -> WorkerHello {
        let capabilities = [
            Some(WorkerCapability::Basic),
            Some(WorkerCapability::Doctor),
            Some(WorkerCapability::PlainQueries),
            self.mailer.is_configured().then_some(WorkerCapability::Smtp),
            self.tts.as_ref().map(|_| WorkerCapability::Tts),
            self.store.as_ref().map(|_| WorkerCapability::ObjectStore),
            self.history.as_ref().map(|_| WorkerCapability::Database),
            self.recordings.as_ref().map(|_| WorkerCapability::Recordings),
            self.messages.as_ref().map(|_| WorkerCapability::SmsSpool),
            self.stt.as_ref().map(|_| WorkerCapability::Stt),
            self.assistant.embeddings.as_ref().map(|_| WorkerCapability::Embeddings),
            self.assistant.model.as_ref().map(|_| WorkerCapability::LanguageModel),
            self.stt.as_ref().and(self.history.as_ref()).map(|_| WorkerCapability::Transcription),
        ];
        let capabilities = capabilities.into_iter().flatten().map(i32::from).collect();
        WorkerHello {
            id: id.to_owned(),
            priority: priority.into(),
            capabilities,
            voicemail_store_hash: self.store_hash.clone(),
            uses_default_tts: matches!(self.tts, Some(TtsEngine::Espeak)),
            tts_languages: match &self.tts {
                Some(TtsEngine::Http { voices, .. }) => voices.keys().cloned().collect(),
                _ => Vec::new(),
            },
            database: self.history.as_ref().map(HistoryDatabase::status),
        }
    }

    /// Returns the history database, for a task that needs it.
    pub(crate) fn database(&self) -> Result<&history_db::Database, TaskFailure> {
        let history = self.history.as_ref().ok_or_else(|| unsupported("a history database"))?;
        Ok(history.database())
    }

    /// Returns the stored conversations, for a task that needs them.
    fn messages(&self) -> Result<&MessageStore, TaskFailure> {
        self.messages.as_ref().ok_or_else(|| unsupported("conversations without --recording-store"))
    }

    /// Returns why the history database cannot work until an operator corrects its setup.
    pub(crate) fn database_misconfiguration(&self) -> Option<String> {
        self.history.as_ref()?.misconfiguration()
    }

    /// Runs tasks concurrently until `messages` ends, and then aborts the unfinished ones.
    pub(crate) async fn serve(
        self: Arc<Self>,
        messages: impl Stream<Item = NodeMessage>,
        results: mpsc::Sender<WorkerMessage>,
    ) {
        let clients = Arc::new(self.outbound_clients());
        let (mut tasks, mut running) = (JoinSet::new(), BTreeMap::<u64, AbortHandle>::new());
        // Dropping the set ends the reports together with the stream.
        let mut status_reports = JoinSet::new();
        if let Some(history) = &self.history {
            status_reports.spawn(history.report_status(results.clone()));
        }
        let health = self.metrics.health.clone();
        status_reports.spawn(dependency_health::send_reports(health, results.clone()));
        let journal = self.journal.add_stream();
        let follow_node = |cluster_version: u32| {
            // Only a node that knows the journal sends its cluster version.
            if let Some(history) = self.history.as_ref().filter(|_| cluster_version != 0) {
                history.database().set_cluster_version(cluster_version);
                journal.prefer(&results);
            }
        };

        let mut messages = pin!(messages);
        while let Some(message) = messages.next().await {
            while let Some(finished) = tasks.try_join_next() {
                // Remove each finished task from `running`. A cancelled task yields an error
                // instead of its ID, but it has already been removed.
                if let Ok(id) = finished {
                    running.remove(&id);
                }
            }
            match message.kind {
                Some(node_message::Kind::Task(task)) if tasks.len() >= STREAM_CAPACITY => {
                    let overloaded = temporary("the worker is overloaded");
                    let _ = results.try_send(result_message(task.id, Err(overloaded)));
                }
                Some(node_message::Kind::Task(task)) => {
                    clock::observe(task.sent_at_ms, clock::Source::AnyNode);
                    self.follow_rehearsal(task.is_rehearsal);
                    follow_node(task.cluster_version);
                    let id = task.id;
                    let run = Arc::clone(&self).run(task, Arc::clone(&clients), results.clone());
                    running.insert(id, tasks.spawn(run));
                }
                Some(node_message::Kind::Cancel(id)) => {
                    if let Some(task) = running.remove(&id) {
                        task.abort();
                    }
                }
                Some(node_message::Kind::Journal(reply)) => journal.receive(reply),
                Some(node_message::Kind::JobSchedule(mut schedule)) => {
                    clock::observe(schedule.sent_at_ms, clock::Source::Leader);
                    self.follow_rehearsal(schedule.is_rehearsal);
                    follow_node(schedule.cluster_version);
                    self.sms.handover.follow(&mut schedule, self.is_store_failing());
                    self.jobs.receive_schedule(schedule, &results);
                }
                Some(node_message::Kind::JobReply(reply)) => self.jobs.receive_reply(reply),
                Some(node_message::Kind::Nodes(_) | node_message::Kind::DatabaseRefusal(_))
                | None => {}
            }
        }
    }

    fn follow_rehearsal(&self, is_rehearsal: bool) {
        if let Some(history) = &self.history {
            history.database().set_rehearsal(is_rehearsal);
        }
        if let Some(archive) = &self.recordings {
            archive.set_rehearsal(is_rehearsal);
        }
    }

    /// Runs one task, sends its result unless the deadline has passed, and returns the task's ID.
    async fn run(
        self: Arc<Self>,
        task: Task,
        clients: Arc<OutboundClients>,
        results: mpsc::Sender<WorkerMessage>,
    ) -> u64 {
        let id = task.id;
        let time_limit = Duration::from_millis(task.timeout_ms);
        let span = task_spans::start(&task);
        let work = span.scope(Box::pin(self.execute_and_log(task, &clients)));
        if let Ok(result) = timeout(time_limit, work).await {
            // Ignore a failure to send the result. It means that the stream has closed, so the node
            // no longer waits for this task.
            let _ = results.send(result_message(id, result)).await;
        }
        id
    }

    fn outbound_clients(&self) -> OutboundClients {
        OutboundClients {
            lookups: OutboundHttpClient::new(&self.transport),
            oidc: OidcClient::new(OutboundHttpClient::new(&self.transport)),
            routers: ExternalRoutingClient::new(&self.transport),
            webhooks: WebhookSender::new(&self.transport, self.own_port),
        }
    }

    async fn execute_and_log(
        &self,
        task: Task,
        clients: &OutboundClients,
    ) -> Result<Encoded<TaskResult>, TaskFailure> {
        let TaskProperties { label, budget, .. } = worker_tasks::properties(task.kind.as_ref());
        let tenant = worker_tasks::tenant_of(&task);
        let result = match task.kind {
            Some(kind) => {
                self.metrics.count(label);
                let _timer = self.metrics.durations.start(label);
                let _turn = self.reports.admit(&tenant, budget, Instant::now()).await;
                let work = self.execute(kind.into(), budget, task.routing_context, clients);
                on_behalf_of(&tenant, work).await
            }
            None => Err(unsupported("this kind of task; upgrade the worker")),
        };

        if let Err(failure) = &result {
            task_spans::record_failure(failure);
        }

        // The reason can quote an e-mail address or a caller's name, so only the node gets it. The
        // node logs failed HTTP requests itself.
        if let Err(failure) = &result
            && !matches!(failure.reason, Some(Reason::Http(_)))
        {
            let error = Some(failure.detail.as_str()).filter(|detail| !detail.is_empty());
            tracing::warn!(task = label, error, "a task failed on this worker");
        }
        result
    }

    async fn execute(
        &self,
        request: Request,
        budget: Budget,
        routing_context: Option<HttpContext>,
        clients: &OutboundClients,
    ) -> Result<Encoded<TaskResult>, TaskFailure> {
        let context = |context: Option<HttpContext>| {
            OutboundRequestContext::new(context.unwrap_or_default(), self.own_port)
        };
        let store = || self.store.as_ref().ok_or_else(|| unsupported("an object store"));
        let database = || {
            self.database().map(|database| match budget {
                Budget::Report | Budget::Planning => database.for_reports(),
                _ => database.clone(),
            })
        };

        Ok(match request {
            // Requests to the customer's services.
            Request::ExternalRouting(request, responder) => {
                let policy = routing_context.map(|rules| EgressPolicy::new(&rules, self.own_port));
                responder.reply(clients.routers.choose(request, policy).await?)
            }
            Request::HttpLookup(task, responder) => {
                let lookup = task.look_up.unwrap_or_default();
                let context = context(task.context);
                let values = clients.lookups.look_up(lookup, &task.values, &context, &self.tokens);
                responder.reply(LookupValues { values: values.await? })
            }
            Request::BeginSso(mut task, responder) => {
                let provider = task.provider.take().unwrap_or_default();
                let context = context(task.context.take());
                let url = clients.oidc.authorization_url(&provider, &task, &context).await?;
                responder.reply(url.into())
            }
            Request::FinishSso(mut task, responder) => {
                let provider = task.provider.take().unwrap_or_default();
                let context = context(task.context.take());
                responder.reply(clients.oidc.redeem_code(&provider, &task, &context).await?)
            }
            Request::VoicemailEmail(task, responder) => {
                self.mailer.send_voicemail(task).await.map(|()| responder.reply(()))?
            }
            Request::PasswordEmail(task, responder) => {
                self.mailer.send_password_link(task).await.map(|()| responder.reply(()))?
            }
            Request::AlertEmail(task, responder) => {
                self.mailer.send_alerts(task).await.map(|()| responder.reply(()))?
            }
            Request::ReportEmail(task, responder) => {
                self.mailer.send_report(task).await.map(|()| responder.reply(()))?
            }
            Request::Mailbox(task, responder) => {
                responder.reply(Box::pin(self.mailboxes.run(self.messages()?, *task)).await?)
            }

            // Speech and audio.
            Request::SynthesizeSpeech(task, responder) => {
                responder.reply(audio::encode_wav(&self.synthesize(&task).await?))
            }
            Request::Recognize(request, responder) => {
                let stt = self.stt.as_ref().ok_or_else(|| unsupported("speech recognition"))?;
                responder.reply(Box::pin(stt.recognize(request)).await?)
            }
            Request::MatchSentences(task, responder) => {
                let service = self
                    .assistant
                    .embeddings
                    .as_ref()
                    .ok_or_else(|| unsupported("matching by meaning"))?;
                let request = task.request.unwrap_or_default();
                responder.reply(Box::pin(service.match_sentences(request)).await?)
            }
            Request::DecodeAudio(file, responder) => {
                let decoded = spawn_blocking(move || speech::audio_file::decode(&file)).await;
                let clip = decoded
                    .map_err(|_| temporary("decoding the audio file failed unexpectedly"))?
                    .map_err(|error| Reason::Permanent(error.to_string()))?;
                responder.reply(audio::encode_wav(&clip))
            }
            Request::Transcription(task, responder) => {
                responder.reply(Box::pin(self.transcribe(task)).await?)
            }
            Request::Assist(task, responder) => {
                responder.reply(Box::pin(self.assistant.run(&task, self.database())).await?.into())
            }
            Request::Recording(task, responder) => {
                let archive = self.recordings.as_ref().ok_or_else(|| unsupported("recordings"))?;
                responder.reply(Box::pin(archive.run(task)).await?)
            }

            // Chat, SMS and e-mail in the queues.
            Request::Conversations(task, responder) => {
                responder.reply(sql(self.messages()?.run(*task)).await?.into())
            }

            // The checks of `cordctl doctor`.
            Request::Doctor(task, responder) => {
                responder.reply(Box::pin(self.run_doctor_task(task)).await)
            }

            // The voicemail store.
            Request::GetObject(task, responder) => {
                let found = store()?.read(&task.cluster, &task.name);
                responder.reply(self.use_voicemail_store(found).await?)
            }
            Request::PutObject(task, responder) => {
                let written = store()?.write(&task.cluster, &task.name, task.data.into());
                self.use_voicemail_store(written).await.map(|()| responder.reply(()))?
            }
            Request::ListObjects(task, responder) => {
                responder.reply(self.use_voicemail_store(store()?.list(&task.cluster)).await?)
            }
            Request::DeleteObject(task, responder) => {
                self.use_voicemail_store(store()?.remove(&task.cluster, &task.name)).await?;
                responder.reply(())
            }

            // The history database.
            Request::StoreHistory(task, responder) => {
                let cursor = sql(task_spans::store_history(self.database()?, &task)).await?;
                responder.reply(HistoryCursor { cursor })
            }
            Request::RepairDeadlines(now_ms, responder) => {
                self.database()?.repair_deadlines(now_ms).await.map_err(database_failure)?;
                responder.reply(true)
            }
            Request::ExpireHistory(task, responder) => {
                let has_more = self.database()?.expire(&task).await.map_err(database_failure)?;
                responder.reply(!has_more)
            }
            Request::Database(task, responder) => {
                responder.reply(sql(run_database_task(self.database()?, task)).await?)
            }
            Request::EraseHistory(task, responder) => {
                responder.reply(sql(self.database()?.erase(&task)).await?)
            }
            Request::QueryHistory(task, responder) => {
                responder.reply(sql(database()?.answer(&task)).await?.into())
            }
            Request::QueryTranscripts(task, responder) => {
                responder.reply(sql(database()?.query_transcripts(&task)).await?.into())
            }
            Request::Planning(task, responder) => {
                responder.reply(sql(planning::run(&database()?, *task)).await?.into())
            }
            Request::Quality(task, responder) => {
                responder.reply(sql(database()?.run_quality_task(&task)).await?.into())
            }
            Request::Campaign(task, responder) => {
                responder.reply(sql(database()?.run_campaign_task(&task)).await?.into())
            }
            Request::Webhook(task, responder) => {
                responder.reply(Box::pin(clients.webhooks.run(self.database()?, task)).await?)
            }
            Request::Sms(task, responder) => responder.reply(
                Box::pin(self.sms.run(self.database()?, self.messages.clone(), *task))
                    .await?
                    .into(),
            ),
        })
    }

    async fn transcribe(
        &self,
        mut task: TranscriptionTask,
    ) -> Result<TranscriptionResult, TaskFailure> {
        let transcriber = || self.transcriber.as_ref().ok_or_else(|| unsupported("transcription"));
        let operation = task.operation.take();
        let operation =
            operation.ok_or_else(|| unsupported("this transcription task; upgrade it"))?;

        let result = match operation.into() {
            transcription::Request::ListLiveJobs(list, responder) => responder.reply(list.jobs),
            transcription::Request::FollowCalls(list, responder) => {
                let archive = self.recordings.as_ref().ok_or_else(|| unsupported("recordings"))?;
                responder.reply(
                    transcriber()?.follow_calls(&task, &list, self.database()?, archive).await?,
                )
            }
            transcription::Request::ListDue(_, responder) => {
                // This poll also runs when the worker has no live job.
                self.transcriber.iter().for_each(Transcriber::forget_idle_calls);
                responder.reply(sql(self.database()?.due_transcripts(task.now_ms)).await?)
            }
            transcription::Request::TranscribeRecordings(_, responder) => {
                let archive = self.recordings.as_ref();
                let jobs = transcriber()?.run_recording_jobs(&task, self.database()?, archive);
                responder.reply(jobs.await?)
            }
            transcription::Request::TranscribeVoicemail(voicemail, responder) => {
                let job = transcriber()?.run_voicemail_job(&task, self.database()?, &voicemail);
                responder.reply(job.await?)
            }
            transcription::Request::VoicemailText(voicemail, responder) => {
                responder.reply(transcriber()?.voicemail_text(&voicemail, &task).await?)
            }
        };
        Ok(result.into_inner())
    }
}

/// Converts the error of a database operation, and moves its large future to the heap.
fn sql<T>(
    operation: impl Future<Output = Result<T, history_db::Error>>,
) -> impl Future<Output = Result<T, TaskFailure>> {
    let operation = Box::pin(operation);
    async { operation.await.map_err(database_failure) }
}

fn result_message(id: u64, result: Result<Encoded<TaskResult>, TaskFailure>) -> WorkerMessage {
    let output = result.map_or_else(Output::Failure, Encoded::into_output);
    let result = TaskResult { id, output: Some(output) };
    WorkerMessage { kind: Some(worker_message::Kind::Result(result)) }
}

fn temporary(error: impl std::fmt::Display) -> TaskFailure {
    Reason::Temporary(error.to_string()).into()
}

fn unsupported(what: &str) -> TaskFailure {
    temporary(format_args!("the worker does not support {what}"))
}
