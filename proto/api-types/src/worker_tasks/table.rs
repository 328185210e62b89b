//! The table of all worker tasks. `macros` explains the syntax of a row.
//!
//! Unless its row says otherwise, a task is repeatable, uses the background budget and has 15
//! seconds. A rehearsal refuses the tasks that are marked as `outside`.

use std::{marker::PhantomData, time::Duration};

use bytes::Bytes;

use super::{
    Budget, Envelope, Responder, TaskProperties, WorkerTask,
    macros::{declare_tasks, task_output},
};
use crate::v1::{task::Kind as Operation, task_result::Output as Reply, *};

/// The last row of a page, if another page follows.
pub type NextPage = Option<HistoryPagePosition>;

/// The time for one step of an SSO login. The desk waits slightly longer for a node's reply.
pub const SSO_TIMEOUT: Duration = Duration::from_secs(3);

const fn basic(label: &'static str) -> TaskProperties {
    TaskProperties::new(label, WorkerCapability::Basic)
}

const fn sql(label: &'static str, budget: Budget) -> TaskProperties {
    TaskProperties::new(label, WorkerCapability::Database).budget(budget)
}

/// The replicated state counts the attempts, sets their deadlines and schedules the retries.
const EMAIL: TaskProperties =
    TaskProperties::new("email", WorkerCapability::Smtp).at_most_once().outside();
/// The timeout allows for the retries of the object store's client.
const OBJECT_STORE: TaskProperties =
    TaskProperties::new("object_store", WorkerCapability::ObjectStore).timeout_s(300);
const SSO: TaskProperties =
    TaskProperties { timeout: SSO_TIMEOUT, ..basic("sso").budget(Budget::Sso) };

declare_tasks! {
    Envelope(Task.kind) -> TaskResult => basic("unknown");

    // The services behind these two must be idempotent, because a failover also repeats requests.
    ExternalRouting(ExternalServiceRequest as request) -> (output.Choice: AgentChoice)
        => basic("external_routing").outside().budget(Budget::Routing).timeout_ms(request.deadline_ms.into());
    HttpLookup(HttpLookupTask) -> (output.Values: LookupValues) => basic("http_lookup").outside().budget(Budget::Lookup);

    // The timeout exceeds the TTS engine's own, so that the engine's more specific error is reported.
    SynthesizeSpeech(SpeechTask) -> (output.Audio: Vec<u8>)
        => TaskProperties::new("tts", WorkerCapability::Tts).timeout_s(35);
    // A worker gives its STT engines 6 seconds, and a gateway waits for 7.
    Recognize(RecognizeRequest) -> (output.Recognition: RecognitionResult)
        => TaskProperties::new("speech_recognition", WorkerCapability::Stt).budget(Budget::Recognition).timeout_ms(6_500);
    MatchSentences(Box<MatchSentencesTask>) -> (output.SentenceMatches: MatchSentencesResponse)
        => TaskProperties::new("sentence_matching", WorkerCapability::Embeddings).timeout_s(30);
    DecodeAudio(Bytes) -> (output.Audio: Vec<u8>) => basic("audio_decoding").timeout_s(300);

    VoicemailEmail(VoicemailEmailTask) -> () => EMAIL;
    ReportEmail(ReportEmailTask) -> () => EMAIL;
    AlertEmail(AlertEmailTask) -> () => EMAIL;
    // A user is waiting for the result, and nothing repeats the attempt.
    PasswordEmail(PasswordEmailTask) -> () => EMAIL.timeout_s(20);

    // The timeout allows for a large e-mail on a slow connection. Only the mailbox's job runs this task.
    Mailbox(Box<MailboxTask>) -> (output.MailboxResult: MailboxResult)
        => TaskProperties::new("mailbox", WorkerCapability::Recordings).outside().at_most_once().timeout_s(900);

    // A user is waiting to hear the voicemail.
    GetObject(ObjectTask) -> (output.Audio: Option<Vec<u8>>) => OBJECT_STORE.timeout_s(10);
    PutObject(ObjectTask) -> () => OBJECT_STORE;
    ListObjects(ObjectTask) -> (output.Objects: ObjectList) => OBJECT_STORE;
    DeleteObject(ObjectTask) -> () => OBJECT_STORE;

    BeginSso(SsoTask) -> (output.LoginUrl: String) => SSO;
    // An authorization code must be used only once (RFC 6749, section 4.1.2).
    FinishSso(SsoTask) -> (output.Account: OidcAccount) => SSO.at_most_once();

    // The stored cursor makes a repeated write harmless.
    StoreHistory(StoreHistoryTask) -> (output.HistoryCursor: HistoryCursor)
        => sql("history_export", Budget::Export).timeout_s(60);
    // The output is false if more rows have expired.
    ExpireHistory(ExpireHistoryTask) -> (output.Done: bool) => sql("history_retention", Budget::Export).timeout_s(120);
    RepairDeadlines(u64) -> (output.Done: bool) => sql("history_retention", Budget::Export).timeout_s(120);

    // The node sends this task to a chosen worker, outside the budgets.
    Doctor(DoctorTask) -> (output.DoctorResult: DoctorResult)
        => TaskProperties::new("doctor", WorkerCapability::Doctor).at_most_once();

    // These tasks contain one of the operations that the modules below declare.
    Assist(Box<AssistTask> as task) -> (output.AssistResult: Box<AssistResult>)
        => assist::properties(task.operation.as_ref());
    Campaign(Box<CampaignTask> as task) -> (output.CampaignResult: Box<CampaignResult>)
        => campaigns::properties(task.operation.as_ref());
    Conversations(Box<ConversationTask> as task) -> (output.ConversationResult: Box<ConversationResult>)
        => conversations::properties(task.operation.as_ref());
    Database(DatabaseTask as task) -> (output.DatabaseResult: DatabaseResult)
        => database::properties(task.operation.as_ref());
    EraseHistory(EraseHistoryTask as task) -> (output.ErasedHistory: ErasedHistory)
        => erasure::properties(task.step.as_ref());
    QueryHistory(Box<HistoryQueryTask> as task) -> (output.HistoryResult: Box<HistoryQueryResult>)
        => history::properties(task.query.as_ref());
    Planning(Box<PlanningTask> as task) -> (output.PlanningResult: Box<PlanningResult>)
        => planning::properties(task.operation.as_ref());
    Quality(Box<QualityTask> as task) -> (output.QualityResult: Box<QualityResult>)
        => quality::properties(task.operation.as_ref());
    Recording(RecordingTask as task) -> (output.RecordingResult: RecordingResult)
        => recordings::properties(task.operation.as_ref());
    Sms(Box<SmsTask> as task) -> (output.SmsResult: Box<SmsResult>)
        => sms::properties(task.operation.as_ref().and_then(|operation| operation.kind.as_ref()));
    Transcription(TranscriptionTask as task) -> (output.TranscriptionResult: TranscriptionResult)
        => transcription::properties(task.operation.as_ref());
    QueryTranscripts(Box<TranscriptQueryTask> as task) -> (output.TranscriptQueryResult: Box<TranscriptQueryResult>)
        => transcripts::properties(task.query.as_ref());
    Webhook(WebhookTask as task) -> (output.WebhookResult: WebhookResult)
        => webhooks::properties(task.operation.as_ref());
}

/// The operations of agent assist.
pub mod assist {
    use super::{assist_task::Operation, *};

    const QUERY: TaskProperties = sql("assist_query", Budget::AssistReads);
    const MEANING: TaskProperties =
        TaskProperties::new("assist_matching", WorkerCapability::Embeddings)
            .budget(Budget::Suggestions)
            .timeout_s(10);

    declare_tasks! {
        Assist(AssistTask.operation) -> AssistResult => QUERY;

        ReadLive(u64) -> (live: Option<StoredLiveTranscript>) => QUERY;
        ReadRevisions(LiveRevisionQuery) -> (revisions: Vec<LiveRevision>) => QUERY.timeout_s(2);
        FindReplies(ReplySearch) -> (names: Vec<String>) => MEANING;
        FindDisposition(DispositionSearch) -> (names: Vec<String>) => MEANING;
        // A worker gives its language model 80 seconds.
        Summarise(SummaryPrompt) -> (summary: Option<ContactSummary>)
            => TaskProperties::new("summary", WorkerCapability::LanguageModel).outside().budget(Budget::Summaries).timeout_s(85);
        ReadSummary(SummaryKey) -> (summary: Option<ContactSummary>) => QUERY;
        StoreSummary(NewSummary) -> (summary: Option<ContactSummary>) => QUERY;
        ReviewSummary(SummaryReview) -> (summary: Option<ContactSummary>) => QUERY;
        ListSummaries(AssistSource) -> (summaries: Vec<ContactSummary>) => QUERY;
    }
}

/// The operations on campaigns and the do-not-call list.
pub mod campaigns {
    use super::{campaign_result::Reply, campaign_task::Operation, *};

    /// A repeated import would report its own rows as duplicates, and a lease is soon outdated.
    const REQUEST: TaskProperties = sql("campaign", Budget::Query).at_most_once();

    declare_tasks! {
        Campaign(CampaignTask.operation) -> CampaignResult => REQUEST;

        // The timeout leaves time to offer the permits before they expire.
        Lease(CampaignLease) -> (reply.Lease: CampaignLeaseResult) => REQUEST.outside().budget(Budget::Lease).timeout_s(4);
        ListCampaigns(bool) -> (reply.Campaigns: CampaignList) => REQUEST;
        ChangeState(CampaignStateChange) -> (reply.Campaign: CampaignInfo, listed_numbers: Vec<String>) => REQUEST;
        ImportContacts(ImportCampaignContactsRequest) -> (reply.Imported: ListImportResult) => REQUEST;
        ListContacts(ListCampaignContactsRequest) -> (reply.Contacts: CampaignContactList) => REQUEST;
        UpdateContact(UpdateCampaignContactRequest)
            -> (reply.Contact: CampaignContactInfo, listed_numbers: Vec<String>) => REQUEST;
        RemoveContact(RemoveCampaignContactRequest)
            -> (reply.ContactRemoved: RemoveCampaignContactReply, listed_numbers: Vec<String>) => REQUEST;
        RemoveRegistryNumbers(RemoveRegistryNumbersRequest)
            -> (reply.RegistryNumbersRemoved: RemoveRegistryNumbersReply) => REQUEST;
        ListAttempts(ListCampaignAttemptsRequest) -> (reply.Attempts: CampaignAttemptList) => REQUEST;
        Report(GetCampaignReportRequest) -> (reply.Report: CampaignReport) => REQUEST.budget(Budget::Report);
        ComplianceReport(GetCampaignComplianceReportRequest)
            -> (reply.ComplianceReport: CampaignComplianceReport) => REQUEST.budget(Budget::Report);
        ScheduleCallback(CampaignCallback) -> (reply.Contact: CampaignContactInfo) => REQUEST;
        AddDoNotCall(AddDoNotCallRequest) -> (reply.Imported: ListImportResult, listed_numbers: Vec<String>) => REQUEST;
        ListDoNotCall(ListDoNotCallRequest) -> (reply.DoNotCall: DoNotCallList) => REQUEST;
        GetNumberRecord(GetNumberRecordRequest) -> (reply.NumberRecord: NumberRecord) => REQUEST;
        RemoveDoNotCall(RemoveDoNotCallRequest) -> (reply.Removed: RemoveDoNotCallReply) => REQUEST;
    }
}

/// The operations on stored conversations and their messages.
pub mod conversations {
    use super::{conversation_task::Operation, *};

    /// Every message has an ID, so a repeated task stores nothing twice.
    const REQUEST: TaskProperties =
        TaskProperties::new("conversation", WorkerCapability::Recordings).budget(Budget::Query);
    const TRANSFER: TaskProperties = REQUEST.budget(Budget::Attachments).timeout_s(60);

    declare_tasks! {
        Conversations(ConversationTask.operation) -> ConversationResult => REQUEST;

        Sync(SyncConversations) -> (synced: SyncConversationsResult)
            => REQUEST.outside().budget(Budget::MessageBatches).timeout_s(10);
        Append(NewMessages) -> (stored: Vec<StoredMessage>) => TRANSFER.outside();
        Read(ReadConversations) -> (conversations: Vec<Conversation>) => REQUEST.budget(Budget::MessageReads);
        Search(ConversationSearch) -> (conversations: Vec<Conversation>, next: NextPage) => REQUEST;
        ReadAttachment(AttachmentAddress) -> (attachment: Option<ConversationAttachment>) => TRANSFER;
        Erase(EraseConversations as request) -> (erased: ErasedConversations)
            => if request.dry_run { REQUEST } else { REQUEST.outside() }.timeout_s(600);
        CleanUp(MessageCleanup) -> (has_more: bool) => REQUEST.budget(Budget::RecordingJobs).timeout_s(300);
        ReportDelivery(DeliveryChange) -> () => REQUEST.outside();
        ListBlocked(BlockedSenderSearch) -> (blocked: Vec<BlockedSender>) => REQUEST;
        Unblock(BlockedSender) -> () => REQUEST.outside();
    }
}

/// The operations that concern the whole history database.
pub mod database {
    use super::{database_task::Operation, *};

    /// A migration or a recovery continues after the timeout.
    const MAINTENANCE: TaskProperties = sql("history_maintenance", Budget::Export).timeout_s(60);

    declare_tasks! {
        Database(DatabaseTask.operation) -> DatabaseResult => MAINTENANCE;

        Check(DatabaseCheck) -> (contents: DatabaseContents) => MAINTENANCE;
        StartCopy(CopyDatabaseRequest) -> (copy: DatabaseCopy) => MAINTENANCE;
        GetCopy(bool) -> (copy: Option<DatabaseCopy>) => MAINTENANCE;
        GetMigration(u32) -> (migration: DatabaseMigration) => MAINTENANCE;
        DescribeTenant(TenantHistoryQuery) -> (tenant_history: TenantHistory) => MAINTENANCE.budget(Budget::Report);
        DeleteTenant(String) -> (has_more: bool) => MAINTENANCE;
    }
}

/// The steps that erase personal data from the history database.
pub mod erasure {
    use super::{erase_history_task::Step as Operation, *};

    /// A step may read or rebuild the whole database, or wait for a step that does.
    const STEP: TaskProperties = sql("history_erasure", Budget::Query).timeout_s(3_600);

    declare_tasks! {
        EraseHistory(EraseHistoryTask.step) -> ErasedHistory => STEP;

        Find(NumberSearch) -> ErasedHistory => STEP;
        Erase(Tombstone) -> () => STEP;
        Vacuum(bool) -> () => STEP;
        EraseCampaignContacts(NumberSearch) -> () => STEP;
        CountPendingRecordings(String) -> (pending_recordings: u64) => STEP;
    }
}

/// The searches and reports of the call history.
pub mod history {
    use super::{history_query_result::Reply, history_query_task::Query as Operation, *};

    const QUERY: TaskProperties = sql("history_query", Budget::Query);
    const REPORT: TaskProperties = QUERY.budget(Budget::Report);

    fn of_plain_query(query: &PlainQuery) -> TaskProperties {
        let Some(declared) = crate::queries::find(&query.method) else { return QUERY };
        let properties = if declared.is_report { REPORT } else { QUERY };

        // Release 0.1.0 counted these queries with their features, and users' dashboards may rely on that.
        let label = match declared.command {
            "category-totals" | "unmatched-speech" => "transcript_query",
            "forecast-overrides" => "planning",
            _ => properties.label,
        };
        TaskProperties { label, ..properties }.timeout_s(declared.timeout_seconds.into())
    }

    declare_tasks! {
        QueryHistory(HistoryQueryTask.query) -> HistoryQueryResult => QUERY;

        Search(ContactSearchQuery) -> (reply.Contacts: SearchContactsResponse, next: NextPage) => QUERY;
        Contact(GetContactRequest) -> (reply.Contact: Option<ContactRecord>) => QUERY;
        Changes(ListContactChangesRequest)
            -> (reply.Changes: Option<ListContactChangesResponse>, next: NextPage) => QUERY;
        AuditEntries(ListAuditEntriesRequest) -> (reply.AuditEntries: AuditEntryList, next: NextPage) => QUERY;
        StoredAuditRecords(ListStoredAuditRecordsRequest)
            -> (reply.StoredAuditRecords: StoredAuditRecordList, next: NextPage) => REPORT;
        Report(ContactReportQuery) -> (reply.Report: ContactReport, next: NextPage) => REPORT;
        Performance(PerformanceQuery) -> (reply.Performance: PerformanceReport, next: NextPage) => REPORT;
        Plain(PlainQuery as query) -> (reply.Plain: Vec<u8>, next: NextPage) => of_plain_query(query);

        // Release 0.1.0 has these instead of plain queries.
        Activity(ListAgentActivityRequest) -> (reply.Activity: ListAgentActivityResponse, next: NextPage) => QUERY;
        MissedRecordings(ListMissedRecordingsRequest)
            -> (reply.MissedRecordings: ListMissedRecordingsResponse, next: NextPage) => QUERY;
        AgentReport(GetAgentReportRequest) -> (reply.AgentReport: crate::v1::AgentReport, next: NextPage) => REPORT;
    }
}

/// The operations on forecasts and shifts.
pub mod planning {
    use super::{planning_result::Reply, planning_task::Operation, *};

    /// Every change replaces what was stored, so it can be repeated.
    const QUERY: TaskProperties = sql("planning", Budget::Query);
    const REPORT: TaskProperties = QUERY.budget(Budget::Report).timeout_s(60);
    const LONG: TaskProperties = QUERY.budget(Budget::Planning).timeout_s(120);

    declare_tasks! {
        Planning(PlanningTask.operation) -> PlanningResult => QUERY;

        GetForecast(GetForecastRequest) -> (reply.Forecast: Forecast) => LONG;
        ListForecasts(ListForecastsRequest) -> (reply.Forecasts: ForecastList) => LONG;
        Simulate(SimulateStaffingRequest) -> (reply.Simulation: StaffingSimulation) => LONG.timeout_s(300);
        PublishForecast(PublishForecastRequest) -> (reply.Publication: ForecastPublication) => LONG;
        ImportHistory(Vec<u8>) -> (reply.HistoryImport: ForecastHistoryImport) => LONG;
        DeleteHistory(DeleteForecastHistoryRequest) -> (reply.Deleted: u32) => LONG;
        SetOverride(SetForecastOverrideRequest) -> (reply.DayOverride: ForecastOverride) => QUERY;
        // Release 0.1.0 has this instead of a plain query.
        ListOverrides(ListForecastOverridesRequest) -> (reply.Overrides: ForecastOverrideList) => QUERY;

        ImportShifts(Vec<u8>) -> (reply.ShiftImport: ShiftImport) => LONG;
        DeleteShifts(DeleteShiftsRequest) -> (reply.Deleted: u32) => LONG;
        ListShifts(AgentDaysRequest) -> (reply.Shifts: ShiftList, next: NextPage) => QUERY;
        Adherence(AgentDaysRequest) -> (reply.Adherence: AdherenceReport, next: NextPage) => REPORT;
        Deviations(ListAdherenceDeviationsRequest) -> (reply.Deviations: AdherenceDeviationList) => QUERY;
        AgentStates(AgentDaysRequest) -> (reply.AgentStates: AgentStatePeriodList, next: NextPage) => REPORT;
        GetMappings(GetImportMappingsRequest) -> (reply.Mappings: ImportMappings) => QUERY;
        SetMappings(SetImportMappingsRequest) -> (reply.Mappings: ImportMappings) => QUERY;
    }
}

/// The operations on quality evaluations.
pub mod quality {
    use super::{quality_result::Reply, quality_task::Operation, *};

    /// A repeated change to an evaluation would be refused as a conflict with itself.
    const REQUEST: TaskProperties = sql("quality", Budget::Query).at_most_once();

    declare_tasks! {
        Quality(QualityTask.operation) -> QualityResult => REQUEST;

        Search(EvaluationSearch) -> (reply.List: EvaluationList, next: NextPage) => REQUEST;
        Get(u64) -> (reply.Evaluation: Evaluation) => REQUEST;
        Start(EvaluationStart) -> (reply.Evaluation: Evaluation) => REQUEST;
        Change(EvaluationChange) -> (reply.Evaluation: Evaluation) => REQUEST;
        Report(EvaluationReportQuery) -> (reply.Report: EvaluationReport, next: NextPage) => REQUEST.budget(Budget::Report);
        Sample(SamplingRound) -> (reply.HasMore: bool) => REQUEST.timeout_s(120);
    }
}

/// The operations on call recordings, their keys and their legal holds.
pub mod recordings {
    use super::{recording_task::Operation, *};

    const KEYS: TaskProperties = TaskProperties::new("recording", WorkerCapability::Recordings);
    const REQUEST: TaskProperties = KEYS.budget(Budget::Query);
    const BATCH: TaskProperties = KEYS.budget(Budget::RecordingJobs).timeout_s(120);

    declare_tasks! {
        Recording(RecordingTask.operation) -> RecordingResult => REQUEST;

        Search(RecordingSearch) -> (page: RecordingPage) => REQUEST;
        Get(u64) -> (page: RecordingPage) => REQUEST;
        GetConverted(u64) -> (page: RecordingPage) => REQUEST.budget(Budget::Playback);
        Read(RecordingRange) -> (audio: Vec<u8>) => REQUEST.budget(Budget::Playback);
        Delete(u64) -> (page: RecordingPage) => REQUEST.outside();
        ResolveQuarantine(QuarantineDecision) -> (quarantine: QuarantineOutcome) => REQUEST.outside().at_most_once();
        GetStatus(bool) -> (status: TenantRecordingStatus) => REQUEST;
        DeleteTenant(bool) -> (progress: RecordingProgress) => BATCH;
        CompareRetention(RetentionComparison) -> (impact: RetentionImpact) => REQUEST;

        // Releasing a hold carries out the erasures that it has deferred.
        SetLegalHold(LegalHoldChange as change) -> (page: RecordingPage, released_reason: String)
            => if change.reason.is_empty() { REQUEST.outside() } else { REQUEST };
        ReleaseLegalHold(LegalHoldChange) -> (page: RecordingPage, released_reason: String) => REQUEST.outside();
        ListScopedHolds(bool) -> (legal_holds: Vec<ScopedLegalHold>) => REQUEST;
        CreateScopedHold(ScopedLegalHold) -> (created_hold: CreateLegalHoldResponse) => REQUEST;
        ReleaseScopedHold(u64) -> (legal_holds: Vec<ScopedLegalHold>) => REQUEST.outside();

        CreateKey(u32) -> (key: RecordingKey) => KEYS;
        RewrapPrivateKeys(bool) -> (keys: Vec<RecordingKey>) => KEYS.outside();
        SyncKeys(bool) -> (keys: Vec<RecordingKey>) => KEYS;

        // No work starts while a stalled worker holds this query.
        ListDue(bool) -> (due_tenants: Vec<String>, backlog: u64, backlog_since_ms: u64, quarantined_audio: Vec<QuarantinedAudio>) => BATCH.timeout_s(5);
        // The worker continues the jobs in the background.
        Process(bool) -> (progress: RecordingProgress) => BATCH.timeout_s(30);
        RefreshManifests(bool) -> (progress: RecordingProgress) => BATCH.timeout_s(15);
        RewrapDataKeys(bool) -> (progress: RecordingProgress) => BATCH;
        SyncScopedHolds(bool) -> (progress: RecordingProgress) => BATCH;
        ResumeErasures(String) -> (progress: RecordingProgress) => BATCH.outside();
        SyncErasures(bool) -> (progress: RecordingProgress) => BATCH.outside();
        Expire(RecordingExpiry) -> (progress: RecordingProgress) => BATCH.outside();
        Reindex(String) -> (reindexed: ReindexedRecordings, next_cursor: String) => BATCH;
        ReindexPeriod(RecordingPeriod) -> (reindexed: ReindexedRecordings, next_cursor: String) => BATCH;
    }
}

/// The operations on text messages.
pub mod sms {
    use super::{sms_operation::Kind as Operation, sms_result::Kind as Reply, *};

    /// A repeated callback without an ID would store a reply twice. The budget keeps slow reports
    /// from holding back messages or opt-outs.
    const REQUEST: TaskProperties = sql("sms", Budget::Delivery).at_most_once();
    /// These operations need no database, and the names of the objects make a repetition harmless.
    const SPOOL: TaskProperties =
        TaskProperties::new("sms", WorkerCapability::SmsSpool).budget(Budget::Delivery);

    declare_tasks! {
        Sms(SmsTask.operation.get_or_insert_default().kind) -> SmsResult => REQUEST;

        // The timeout is shorter than the time for which a session continues without a poll.
        Poll(SmsPoll) -> (kind.Status: SmsStatus) => REQUEST.outside().timeout_s(5);
        Enqueue(SmsEnqueue) -> (kind.Message: SmsMessage) => REQUEST.outside();
        List(ListSmsRequest) -> (kind.Messages: SmsMessageList) => REQUEST;
        Get(u64) -> (kind.Messages: SmsMessageList) => REQUEST;
        ListProviders(bool) -> (kind.Status: SmsStatus) => REQUEST;
        Inbound(SmsInbound) -> () => REQUEST;
        Receipt(SmsReceipt) -> () => REQUEST;
        Buffered(SmsInboundBatch) -> () => REQUEST;
        Review(SmsReview) -> (kind.Messages: SmsMessageList) => REQUEST;

        // A provider is waiting for the acknowledgement.
        Spool(SpooledSms) -> () => SPOOL.timeout_s(5);
        DeliverSpool(SmsSpoolDelivery) -> (kind.HasMore: bool)
            => REQUEST.outside().capability(WorkerCapability::Recordings).timeout_s(120);
        // `cordctl status` must not wait long for a worker that hangs.
        CountSpool(bool) -> (kind.Spooled: SmsSpoolSize) => SPOOL.timeout_s(1);
        SearchSpool(NumberSearch) -> (kind.Found: FoundCalls) => SPOOL.timeout_s(600);
        EraseSpool(FoundCalls) -> () => SPOOL.outside().timeout_s(600);
    }
}

/// The operations that transcribe recordings and voicemail.
pub mod transcription {
    use super::{transcription_task::Operation, *};

    /// A worker starts no request to its engine after 20 seconds, but the last one may have to wait
    /// for others on a slow engine.
    const JOBS: TaskProperties =
        TaskProperties::new("transcription", WorkerCapability::Transcription)
            .budget(Budget::Transcription)
            .timeout_s(600);
    const LIVE: TaskProperties =
        TaskProperties { label: "live_transcription", ..JOBS }.timeout_s(60);

    declare_tasks! {
        Transcription(TranscriptionTask.operation) -> TranscriptionResult => JOBS;

        // Old jobs must expire even if no worker has an engine.
        ListDue(bool) -> TranscriptionResult => JOBS.capability(WorkerCapability::Database).timeout_s(5);
        TranscribeRecordings(bool) -> TranscriptionResult => JOBS;
        TranscribeVoicemail(VoicemailAudio) -> TranscriptionResult => JOBS;
        VoicemailText(VoicemailAudio) -> (text: String) => JOBS.capability(WorkerCapability::Stt);
        ListLiveJobs(LiveTranscriptJobs) -> (live_jobs: Vec<LiveTranscriptJob>) => LIVE;
        FollowCalls(LiveRecordingList) -> TranscriptionResult => LIVE;
    }
}

/// The searches and reports of transcripts.
pub mod transcripts {
    use super::{transcript_query_result::Reply, transcript_query_task::Query as Operation, *};

    const QUERY: TaskProperties = sql("transcript_query", Budget::Query);
    const REPORT: TaskProperties = QUERY.budget(Budget::Report);

    declare_tasks! {
        QueryTranscripts(TranscriptQueryTask.query) -> TranscriptQueryResult => QUERY;

        Search(SearchTranscriptsRequest) -> (reply.Transcripts: SearchTranscriptsResponse, next: NextPage) => QUERY;
        Recording(GetRecordingTranscriptRequest) -> (reply.Transcript: Option<Transcript>) => QUERY;
        Voicemail(GetVoicemailTranscriptRequest) -> (reply.Transcript: Option<Transcript>) => QUERY;

        // Release 0.1.0 has these instead of plain queries.
        CategoryReport(GetCategoryReportRequest) -> (reply.CategoryReport: crate::v1::CategoryReport) => REPORT;
        UnmatchedSpeech(GetUnmatchedSpeechReportRequest) -> (reply.UnmatchedSpeech: UnmatchedSpeechReport) => REPORT;
    }
}

/// The operations on the webhook outbox.
pub mod webhooks {
    use super::{webhook_result::Kind as Reply, webhook_task::Operation, *};

    /// The outbox schedules the retries of deliveries.
    const OUTBOX: TaskProperties = sql("webhook", Budget::Delivery).at_most_once().timeout_s(30);
    /// The timeout exceeds the largest `timeout_seconds` of a webhook.
    const SENDING: TaskProperties = OUTBOX.outside().timeout_s(60);

    declare_tasks! {
        Webhook(WebhookTask.operation) -> WebhookResult => OUTBOX;

        // No delivery starts while a stalled worker holds this query.
        ListDue(bool) -> (kind.Webhooks: WebhookList) => OUTBOX.timeout_s(3);
        ListStatus(bool) -> (kind.Webhooks: WebhookList) => OUTBOX;
        Deliver(WebhookEndpoint) -> (kind.Attempts: WebhookAttemptCounts) => SENDING;
        Enable(bool) -> () => OUTBOX;
        CleanUp(WebhookCleanup) -> (kind.Batch: WebhookBatchResult) => OUTBOX;

        // Users' requests must not take the place of deliveries.
        Test(WebhookEndpoint) -> (kind.Test: WebhookTestResult) => SENDING.budget(Budget::Background);
        ListDeliveries(ListWebhookDeliveriesRequest)
            -> (kind.Deliveries: WebhookDeliveryList) => OUTBOX.budget(Budget::Query);
        Replay(WebhookReplayBatch) -> (kind.Batch: WebhookBatchResult) => OUTBOX.budget(Budget::Query);
    }
}
