//! Defines the cluster version, which gates new features during a rolling upgrade.
//!
//! Two releases run side by side during an upgrade, but all replicas must make the same decisions.
//! New state machine behaviour therefore stays off until an operator raises the cluster version
//! with `cordctl upgrade finish`.
//!
//! A [`Feature`] variant is never removed, because old Raft log entries must be replayed with the
//! behaviour of their time. A new protobuf field or command needs no variant, because its `since`
//! option already gives its minimum version.

/// The highest cluster version that this release supports.
pub const LATEST_VERSION: u32 = 16;

/// The cluster version of the first release. A new tenant's shard starts at this version, and is
/// raised once every node supports a later one.
pub const BASE_VERSION: u32 = 4;

macro_rules! features {
    ($($(#[$doc:meta])* $feature:ident = $version:literal,)*) => {
        /// A change in the behaviour of the replicated state machines. Each takes effect only from
        /// a certain cluster version, so that all replicas switch at the same time.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($(#[$doc])* $feature,)*
        }

        impl Feature {
            /// Returns the first cluster version that has this feature.
            pub const fn since(self) -> u32 {
                match self {
                    $(Self::$feature => $version,)*
                }
            }
        }

        $(const _: () = assert!($version <= LATEST_VERSION);)*
    };
}

features! {
    /// Calls survive the loss of their gateway.
    GatewayFailover = 3,
    /// The directory shard (shard 0) stores the cluster's nodes, shards and tenants.
    NodeRegistry = 4,
    /// When a configuration change adds an agent to a queue, the agent's workload counters start at
    /// those of the least busy agent in that queue. Other agents whom the same change adds or
    /// removes are left out of that comparison.
    StableBaselines = 4,
    /// When ring timeouts are extended to make up for a period without a Raft leader, the queue
    /// overflow timers of those calls are extended too. Otherwise a call could overflow while an
    /// agent's phone is still ringing.
    DelayedOverflow = 4,
    /// Configuration changes are sent incrementally, and snapshots store configuration resources as
    /// protobuf instead of JSON.
    IncrementalConfig = 5,
    /// Calls outside opening hours are counted.
    OutOfHoursCounter = 5,
    /// The Contact of a SIP registration is stored as the phone sent it, so the registration
    /// survives a new connection or NAT port.
    VerbatimContacts = 6,
    /// The call ID is derived from the INVITE's CSeq as well as its Call-ID and From tag. A new
    /// INVITE that reuses those two therefore starts a separate call.
    CseqInCallId = 6,
    /// Trunks and saved SIP dialogs support codecs other than G.711, as well as RTCP, comfort noise
    /// and the SRTP master key identifier (MKI).
    ExtendedMedia = 7,
    /// The media quality of each leg is recorded.
    MediaQuality = 7,
    /// A phone that lost its gateway resumes its call after registering at another one.
    PhoneRecovery = 7,
    /// A caller returns to the front of the queue if the agent's phone is lost.
    RequeueOnPhoneLoss = 7,
    /// A pending callback request is not lost if the caller calls again and then hangs up while
    /// waiting in the queue.
    DurableCallbacks = 7,
    /// Callers can hear music before the call is answered.
    EarlyMedia = 7,
    /// The reason why an incoming call was forwarded (its SIP diversion reason) is stored.
    DiversionReasons = 7,
    /// Agents can place calls from their own phones, and can pick up or transfer calls with the SIP
    /// Replaces header (RFC 3891).
    AgentCalls = 8,
    /// A node's instruction to a gateway lists all audio sources that a call leg should hear in one
    /// message.
    AudioSources = 8,
    /// Configuration resources can be deleted by name.
    DeleteByName = 8,
    /// Caller IDs match in any phone number format, and an opening-hours schedule can be closed
    /// manually.
    CallerIdNormalisation = 9,
    /// The statistics for a dialled number count each call once. If a call has several outcomes,
    /// such as being answered and later abandoned after a transfer, only the first is counted.
    SingleCountPerNumber = 9,
    /// An opening-hours schedule may inherit its time zone from the tenant's general settings (the
    /// `Centre` resource).
    InheritedTimeZone = 9,
    /// The directory shard (shard 0) stores the configuration history and tracks the progress of
    /// `cordctl apply --prune`.
    ConfigHistory = 9,
    /// Calls are counted by region, and call detail records include the region and the team.
    GroupStatistics = 10,
    /// Whenever the cluster version is raised, the whole configuration is sent again to every
    /// tenant's shard. This supplies the fields that the previous release did not send.
    ResendOnUpgrade = 10,
    /// A queue is deleted only when no callers are waiting.
    DeferredQueueDeletion = 10,
    /// IVR flows and voicemail.
    Flows = 11,
    /// Text-to-speech for prompts. Shard 0, which holds the cluster configuration, records the
    /// synthesized audio and which audio files every node must store.
    PromptAudio = 11,
    /// The directory shard (shard 0) stores secrets.
    Secrets = 11,
    /// Users can log in to the desk web application, and a configuration change can name the
    /// configuration version that it is based on.
    Desk = 12,
    /// Gateways support WebRTC.
    WebRtc = 12,
    /// The `title` of a `Caller` configuration resource, which describes a known caller, is shown
    /// as the display name for that person's calls.
    CallerTitles = 12,
    /// IVR flows recover from interruptions. A flow continues if a queue rejects the caller, and a
    /// prompt is replayed after an announcement or a move to another gateway. Also, a DTMF digit
    /// always interrupts a prompt.
    ResumableFlows = 12,
    /// Queues keep statistics for the current day.
    DailyStatistics = 12,
    /// Voicemail is sent by e-mail.
    VoicemailEmail = 12,
    /// Reports are sent by e-mail on a schedule.
    ScheduledReports = 12,
    /// Gateways are notified as soon as new audio for an IVR prompt is available, instead of with
    /// the next configuration change.
    ImmediatePromptAudio = 12,
    /// Agent states are enforced more strictly. A break starts only after wrap-up has ended,
    /// declined calls are counted, and an agent whose browser has disconnected is logged out.
    StrictAgentStates = 14,
    /// Callbacks dial only permitted numbers.
    CallbackDialPolicy = 14,
    /// An agent can set the disposition code of a specific recent call, including an outbound call.
    CallDispositions = 14,
    /// Dispositions and break reasons may be free text instead of names.
    FreeTextLabels = 14,
    /// An answered outbound call is followed by wrap-up.
    OutboundWrapUp = 14,
    /// A call keeps its agents' notes, and an outbound call the E.164 form of the dialled number.
    DeskCallDetails = 14,
    /// If a failover interrupts DTMF input, the IVR asks the caller to enter it again.
    InputRestart = 14,
    /// Every IVR step and star code follows the same rules for type-ahead, the `#` terminator and
    /// the inter-digit timeout. Star codes may start with `#`, and CSAT scores may go up to 10.
    DtmfRules = 14,
    /// An IVR menu runs its `otherwise` action only once, even if the destination does not answer.
    SingleMenuFallback = 14,
    /// An agent who dials their own name or extension reaches their voicemail.
    VoicemailByOwnAddress = 14,
    /// An agent is busy while their static SIP contact makes a call that arrives over a trunk.
    StaticContactCalls = 14,
    /// A caller ID that has no E.164 form matches a configured number that differs from it only by
    /// separators or a leading plus sign.
    LooseCallerIdMatching = 14,
    /// Sensitive DTMF input, such as a PIN, is replaced with placeholders before it is written to
    /// the Raft log.
    SecretDigits = 14,
    /// An IVR step takes its fallback if it would read aloud a value that is invalid or ambiguous.
    StrictSpokenValues = 14,
    /// A call keeps using the version of the IVR flow that it entered, even if the flow is changed.
    PinnedFlowVersions = 14,
    /// The caller is told that their voicemail was saved only if at least part of the recording has
    /// been stored.
    VoicemailConfirmation = 14,
    /// Each stored configuration resource has a flag that says whether its YAML used the current or
    /// the former names of renamed keys.
    StandardKeys = 14,
    /// Each tenant has its own secrets instead of sharing those of the default tenant, `main`.
    TenantSecrets = 14,
    /// Single sign-on identifies a user by the issuer and subject of the ID token, instead of by
    /// another of its claims.
    SsoBindings = 14,
    /// The directory stores login passwords. Logged-in users and API tokens no longer receive SIP
    /// password digests, and a document that they apply without a password keeps the stored one.
    LoginPasswords = 14,
    /// Restoring a backup also restores statistics, the audit log, the configuration history,
    /// wallboard links and SSO user bindings.
    FullRestore = 14,
    /// A voicemail stores the name of a known caller for its e-mail.
    VoicemailCallerName = 14,
    /// A scheduled report whose e-mail failed can be sent again.
    ResendReports = 14,
    /// The `egress_allow` list can contain host names.
    EgressHostNames = 14,
    /// External routing services can be reached over TLS.
    ExternalRoutingTls = 14,
    /// The directory stores the time of the latest backup.
    BackupStatus = 14,
    /// The directory stores API tokens.
    ApiTokens = 14,
    /// The directory stores the tombstones with which `cordctl forget` erases personal data.
    Erasure = 14,
    /// The directory stores the ID of the history database, and shard leaders export their records
    /// to it.
    HistoryDatabase = 14,
    /// Each cluster writes to a folder of its own in the voicemail store.
    VoicemailStoreFolder = 14,
    /// A phone whose ringing call is picked up by a colleague is told that the call was answered
    /// elsewhere, so that it lists no missed call.
    PickupReason = 14,
    /// A WebRTC phone has answered only when its media has connected. An agent whose media fails
    /// becomes not ready, and the call returns to its queue.
    MediaConnectCheck = 14,
    /// A CDR lists the call's segments, direction, SIP Call-ID and CSAT scores, and calls write
    /// events when they arrive, ring and are answered.
    CallTimelines = 14,
    /// Calls can be recorded and monitored, and the directory stores the recording keys.
    CallRecording = 14,
    /// A rejected transfer or hold does not swap the caller and the callee of a call between agents.
    RejectedTransferKeepsSides = 14,
    /// A voicemail stores the language of its call, so that it can be transcribed.
    VoicemailLanguage = 14,
    /// The directory stores the journal of the history database, whose schema version becomes 2.
    DatabaseJournal = 15,
    /// The directory stores the drafts of IVR flows.
    FlowDrafts = 15,
    /// The directory stores the idempotency keys of REST requests.
    IdempotencyKeys = 15,
    /// API tokens can have scopes, and can create links to recordings.
    TokenScopes = 15,
    /// The directory stores the `Authorization` headers of webhooks, and sets their signing keys.
    WebhookSecrets = 15,
    /// A disposition's record names the call's queue, so that webhooks can filter by it.
    DispositionQueue = 15,
    /// A call stores the number that forwarded it in the variable `forwarded-from`.
    ForwardedFrom = 15,
    /// Answering machine detection waits for the end of a long greeting.
    LongGreetings = 15,
    /// The directory stores the retention policies that are in their grace period, and audits the
    /// expiry of recordings. Legal holds can cover a customer, an agent or a period.
    RetentionSafeguards = 15,
    /// A supervisor's access to a call follows the teams that its agents were in at the time.
    CallTeamAccess = 15,
    /// Users can be invited and deactivated, and can reset their passwords. The audit log is searched
    /// in the history database, and a new tenant stores when it was created.
    UserAccounts = 15,
    /// Supervisors change their agents' queues and skills, permanently or for a limited time.
    Staffing = 15,
    /// A caller who hangs up in a queue after a transfer has abandoned it, and one who hangs up in
    /// the IVR has not. The history database has each contact's result and the performance totals.
    QueueVisits = 15,
    /// The history database has the stopped, paused and one-way time of recordings, and the reason
    /// for a missed recording.
    MissedRecordings = 15,
    /// Every tenant's shard knows the emergency numbers, and always allows transfers to them. Other
    /// transfers are checked in E.164 form too.
    TransferPermissions = 15,
    /// An agent can consult a queue (a warm transfer), and hold or drop each conference participant.
    WarmTransfers = 15,
    /// The history database has the change feed of contacts, and searches can return variables.
    ContactChanges = 15,
    /// A call stores the answers to its queue's script fields, and concurrent changes of a
    /// disposition are detected.
    ScriptAnswers = 15,
    /// An identity provider can provision users and groups by SCIM.
    Scim = 15,
    /// Callers can correct a spoken answer, ask for an agent, and have a question repeated.
    SpeechDialogue = 15,
    /// Agents can forward their own calls to a mobile.
    MobileForwarding = 15,
    /// One of an agent's browser phones is active. The others cannot replace it by refreshing their
    /// registration, and an embedded phone never rings together with another browser phone.
    ActiveBrowserPhone = 15,
    /// The API can place calls, request callbacks and set call variables. Call events carry the
    /// variables, and a consulted agent's `answered` event follows their answer.
    CallData = 15,
    /// A call stores whether a test caller placed it, so that its caller ID is checked.
    TestCallMarker = 15,
    /// A campaign call with a guaranteed agent runs no answering machine detection.
    GuaranteedAgentSkipsDetection = 15,
    /// The directory buffers SMS opt-outs while the history database is unavailable, and users
    /// review possible opt-outs.
    SmsOptOuts = 15,
    /// A speech menu can have more and longer phrases, and the history database has the intents that
    /// callers declined.
    ExampleSentences = 15,
    /// Queues route chat, SMS and e-mail conversations, which arrive in inboxes.
    Conversations = 15,
    /// Shards store the alerts about queues and agents.
    Alerts = 15,
    /// The directory stores saved reports and wallboard settings.
    Preferences = 15,
    /// Gateways pause recordings by themselves, and agents hear confirmation tones. A recording can
    /// be mandatory or announced, and ends when the customer is transferred to an external party.
    RecordingSafeguards = 15,
    /// Gateways combine the chunks of a tenant's recorded calls into shared objects.
    SharedChunkObjects = 15,
    /// A command that panics quarantines its tenant instead of stopping the node.
    TenantQuarantine = 15,
    /// A campaign reserves a trunk channel before it rings an agent, reads Q.850 causes, counts an
    /// answer that crosses the CANCEL as abandoned, leaves a message on a machine without a beep, and
    /// records what each contact heard.
    CampaignCallProgress = 15,
    /// Deleting a campaign ends its attempts that have not been dialled yet.
    CampaignDeletionRevokes = 15,
    /// Workers schedule the background jobs from a queue in the history database.
    JobQueue = 15,
    /// Queues calibrate their wait estimates, and a CDR has the wait that was announced.
    CalibratedWaits = 15,
    /// The history database has forecasts and shifts, from which adherence is computed.
    Planning = 15,
    /// After a gateway failover, an in-queue flow does not wait for the end of a queue announcement.
    InQueueFlowFailover = 15,
    /// A draining gateway gets a call back if the next gateway cannot reach one of its parties.
    DrainKeepsCalls = 16,
    /// The callbacks of HTTP SMS providers wait in the recording store while the database is away.
    SmsSpool = 16,
    /// Retention does not count a jump of log time until an admin confirms it, and an admin can set
    /// log time back.
    TimeRepair = 16,
    /// A faulty gateway gets no new calls, and one that was lost restores its phones' registrations.
    GatewayHealth = 16,
    /// The directory stores the reports of lost data.
    DataLosses = 16,
    /// Audio without a record is a recording in quarantine.
    RecordingQuarantine = 16,
    /// A callback attempt that rings during a gateway failover does not count.
    CallbackFailover = 16,
    /// Gateways encrypt the SRTP keys in the SIP messages that they relay to each other.
    WrappedSrtpKeys = 16,
    /// A campaign attempt stores the numbers from which it was dialled.
    CampaignCallerIds = 16,
    /// A reindex takes a period and starts with the newest day, and workers reindex a lost period.
    ReindexPeriods = 16,
    /// A backup can be restored as a rehearsal, which sends and deletes nothing.
    Rehearsals = 16,
    /// A conference has up to six parties, and passes key presses to those who are not agents.
    LargeConferences = 16,
    /// An emergency call has a site and no ring timeout, raises an alert, and can be called back.
    EmergencyCalls = 16,
    /// SIP headers become call variables and back, and a trunk can take a call back or return one.
    TrunkCallData = 16,
    /// A call counts against the agent who placed it until it ends, also after a transfer.
    PlacedCallLimits = 16,
    /// Each leg's end and audio quality are stored, a dropped call has a cause, an agent's phone gets
    /// the carrier's reason for a failed call, and a media timeout returns a caller to the queue.
    LegRecords = 16,
    /// Mappings of planning files and activities are saved, and one import has several queues.
    ImportMappings = 16,
    /// A deleted user's name is reserved, a tenant has a login policy, and the directory stores TOTP
    /// seeds and when each user was last active.
    UserIdentities = 16,
    /// Secrets can be encrypted, and the directory remembers where each is sent.
    SecretProtection = 16,
    /// The audit log has changes of access rights, a retention period and a webhook event.
    AuditReview = 16,
    /// An agent who has answered a call from their own static contact leaves it in both roles at once.
    StaticContactRelease = 16,
    /// Documents and roles can belong to business units, and there are custom roles and routing profiles.
    BusinessUnits = 16,
    /// Forecasts can be published.
    PublishedForecasts = 16,
    /// A tenant can be suspended and deleted.
    TenantDeletion = 16,
    /// Each visit to a queue has an outcome and each piece of an agent's work is recorded, and the
    /// figures are computed from those.
    VisitsAndWork = 16,
    /// Gateways that are cut off from the nodes together keep their calls if they return together.
    GatewayPartitions = 16,
    /// A conversation knows who owes the next message. Agents write first, follow up, reopen and pick,
    /// and supervisors block senders and remove messages.
    ConversationTurns = 16,
    /// Shards know whether the browsers of agents and chat visitors are connected.
    TextPresence = 16,
    /// Campaigns and text messages have a purpose, and do-not-call entries can cover only marketing.
    ContactPurposes = 16,
    /// A staffing condition counts only the agents who have the skills that the call needs.
    SkilledStaffing = 16,
    /// Every IVR step that can fail can have an `otherwise` action.
    StepFallbacks = 16,
    /// A callback waits for its time or for its queue to open, and replaces only a callback to the same number.
    ScheduledCallbacks = 16,
    /// A yearly date with opening hours does not open a day that is otherwise closed.
    YearlyHalfDays = 16,
    /// Inboxes run flows, and text queues have entry and overflow rules.
    TextRouting = 16,
    /// A language can have a region, or three letters.
    LanguageTags = 16,
    /// Gateways report the prompts that they could not play.
    MissingAudioReports = 16,
    /// There are emergency switches.
    Switches = 16,
    /// A flow ends when its step has dialled one of the tenant's own numbers, and the call has reached that queue.
    FlowEndsAtOwnNumber = 16,
    /// A caller can ask a question to wait, gives a day and its time together, and is heard again after
    /// one failure of the engine.
    PatientSpeech = 16,
    /// Calls have live transcripts, categories raise alerts, and agents are suggested replies and summaries.
    AgentAssist = 16,
}

impl Feature {
    /// Returns whether a cluster at `version` has this feature.
    #[inline]
    pub const fn is_enabled(self, version: u32) -> bool {
        version >= self.since()
    }
}
