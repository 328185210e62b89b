// Generated from proto/cordboard/v1 by `make bundle`. Do not edit.

/** The request and the response of each method. */
export interface Methods {
  'Admin/GetStatus': [GetStatusRequest, Status];
  'Admin/ListNodes': [ListNodesRequest, NodeList];
  'Admin/ListShards': [ListShardsRequest, ShardList];
  'Admin/ListGateways': [ListGatewaysRequest, GatewayList];
  'Admin/ListQueues': [ListQueuesRequest, QueueList];
  'Admin/GetQueue': [GetQueueRequest, QueueDetail];
  'Admin/ListAgents': [ListAgentsRequest, AgentList];
  'Admin/GetAgent': [GetAgentRequest, AgentInfo];
  'Admin/ChangeAgent': [ChangeAgentRequest, AgentInfo];
  'Admin/ListCalls': [ListCallsRequest, CallList];
  'Admin/ListRejectedCalls': [ListRejectedCallsRequest, RejectedCallList];
  'Admin/GetCall': [GetCallRequest, CallDetail];
  'Admin/ExplainCall': [GetCallRequest, CallExplanation];
  'Admin/TraceCall': [GetCallRequest, CallTrace];
  'Admin/HangUpCall': [HangUpCallRequest, CallDetail];
  'Admin/MonitorCall': [MonitorCallRequest, CallDetail];
  'Admin/FollowAgent': [FollowAgentRequest, AgentInfo];
  'Admin/StopMonitoring': [StopMonitoringRequest, AgentInfo];
  'Admin/Apply': [ApplyRequest, ApplyReply];
  'Admin/Delete': [DeleteRequest, ApplyReply];
  'Admin/GetDocuments': [GetDocumentsRequest, DocumentList];
  'Admin/ListSchedules': [ListSchedulesRequest, ScheduleList];
  'Admin/SwitchSchedule': [SwitchScheduleRequest, ScheduleInfo];
  'Admin/SwitchQueue': [SwitchQueueRequest, QueueInfo];
  'Admin/ListVersions': [ListVersionsRequest, VersionList];
  'Admin/GetVersionChanges': [GetVersionChangesRequest, ApplyReply];
  'Admin/RestoreVersion': [RestoreVersionRequest, ApplyReply];
  'Admin/ActOnCall': [ActOnCallRequest, CallDetail];
  'Admin/GetStats': [StatsRequest, StatsReply];
  'Admin/AddStatistics': [AddStatisticsRequest, AddStatisticsReply];
  'Admin/GetTallies': [CountsRequest, CountList];
  'Admin/ListReports': [ListReportsRequest, ReportList];
  'Admin/ResendReport': [ResendReportRequest, ReportList];
  'Admin/DrainGateway': [DrainGatewayRequest, GatewayInfo];
  'Agents/UpdateDisposition': [UpdateDispositionRequest, UpdatedDisposition];
  'Agents/GetMobileForwarding': [GetMobileForwardingRequest, MobileForwarding];
  'Agents/SetMobileForwarding': [SetMobileForwardingRequest, MobileForwarding];
  'Alerts/ListAlerts': [ListAlertsRequest, AlertList];
  'Alerts/GetAlertSettings': [GetAlertSettingsRequest, AlertSettingsReply];
  'Alerts/SetAlertSettings': [SetAlertSettingsRequest, AlertSettingsReply];
  'Assist/GetLiveTranscript': [GetLiveTranscriptRequest, LiveTranscript];
  'Assist/ListSuggestedReplies': [AssistSource, SuggestedReplies];
  'Assist/SuggestSummary': [SuggestSummaryRequest, SuggestedSummary];
  'Assist/ReviewSummary': [ReviewSummaryRequest, ContactSummary];
  'Assist/ListSummaries': [AssistSource, SummaryList];
  'AssistReports/GetSuggestionReport': [GetSuggestionReportRequest, SuggestionReport];
  'Switches/ListSwitches': [ListSwitchesRequest, SwitchList];
  'Switches/SetSwitch': [SetSwitchRequest, SwitchInfo];
  'AuditLog/ListAuditEntries': [ListAuditEntriesRequest, AuditEntryList];
  'AuditLog/ListStoredAuditRecords': [ListStoredAuditRecordsRequest, StoredAuditRecordList];
  'Calls/PlaceCall': [PlaceCallRequest, PlacedCall];
  'Campaigns/ListCampaigns': [ListCampaignsRequest, CampaignList];
  'Campaigns/GetCampaign': [GetCampaignRequest, CampaignInfo];
  'Campaigns/StartCampaign': [ChangeCampaignStateRequest, CampaignInfo];
  'Campaigns/PauseCampaign': [ChangeCampaignStateRequest, CampaignInfo];
  'Campaigns/StopCampaign': [ChangeCampaignStateRequest, CampaignInfo];
  'Campaigns/ImportCampaignContacts': [ImportCampaignContactsRequest, ListImportResult];
  'Campaigns/ListCampaignContacts': [ListCampaignContactsRequest, CampaignContactList];
  'Campaigns/UpdateCampaignContact': [UpdateCampaignContactRequest, CampaignContactInfo];
  'Campaigns/RemoveCampaignContact': [RemoveCampaignContactRequest, RemoveCampaignContactReply];
  'Campaigns/ListCampaignAttempts': [ListCampaignAttemptsRequest, CampaignAttemptList];
  'Campaigns/GetCampaignReport': [GetCampaignReportRequest, CampaignReport];
  'Campaigns/GetCampaignComplianceReport': [GetCampaignComplianceReportRequest, CampaignComplianceReport];
  'Campaigns/ScheduleCampaignCallback': [ScheduleCampaignCallbackRequest, CampaignContactInfo];
  'Campaigns/DecideCampaignPreview': [DecideCampaignPreviewRequest, DecideCampaignPreviewReply];
  'Campaigns/AddDoNotCall': [AddDoNotCallRequest, ListImportResult];
  'Campaigns/RemoveRegistryNumbers': [RemoveRegistryNumbersRequest, RemoveRegistryNumbersReply];
  'Campaigns/ListDoNotCall': [ListDoNotCallRequest, DoNotCallList];
  'Campaigns/GetNumberRecord': [GetNumberRecordRequest, NumberRecord];
  'Campaigns/RemoveDoNotCall': [RemoveDoNotCallRequest, RemoveDoNotCallReply];
  'Conversations/PostInboxMessage': [PostInboxMessageRequest, MessageReceipt];
  'Conversations/ReportMessageDelivery': [ReportMessageDeliveryRequest, MessageReceipt];
  'Conversations/StartConversation': [StartConversationRequest, MessageReceipt];
  'Conversations/ListOutboundInboxes': [ListOutboundInboxesRequest, ListOutboundInboxesResponse];
  'Conversations/SearchConversations': [SearchConversationsRequest, SearchConversationsResponse];
  'Conversations/ListOpenConversations': [ListOpenConversationsRequest, ListOpenConversationsResponse];
  'Conversations/GetConversation': [GetConversationRequest, Conversation];
  'Conversations/WaitForMessages': [WaitForMessagesRequest, WaitForMessagesResponse];
  'Conversations/SendConversationMessage': [SendConversationMessageRequest, MessageReceipt];
  'Conversations/SetTyping': [SetTypingRequest, SetTypingResponse];
  'Conversations/ActOnConversation': [ActOnConversationRequest, Conversation];
  'Conversations/ActOnConversations': [ActOnConversationsRequest, ActOnConversationsResponse];
  'Conversations/RemoveMessageContent': [RemoveMessageContentRequest, MessageReceipt];
  'Conversations/ListBlockedSenders': [ListBlockedSendersRequest, ListBlockedSendersResponse];
  'Conversations/UnblockSender': [UnblockSenderRequest, UnblockSenderResponse];
  'Conversations/KeepTextClientAlive': [KeepTextClientAliveRequest, KeepTextClientAliveResponse];
  'Conversations/GetConversationAttachment': [GetConversationAttachmentRequest, ConversationAttachment];
  'Conversations/ListCustomerContacts': [ListCustomerContactsRequest, ListCustomerContactsResponse];
  'Conversations/ListSavedReplies': [ListSavedRepliesRequest, ListSavedRepliesResponse];
  'Desk/LogIn': [LogInRequest, Session];
  'Desk/ListLogIns': [ListLogInsRequest, LogInList];
  'Desk/BeginLogIn': [BeginLogInRequest, BeginLogInReply];
  'Desk/EndLogIn': [EndLogInRequest, Session];
  'Desk/GetSession': [GetSessionRequest, Session];
  'Desk/CreateEmbedSession': [CreateEmbedSessionRequest, Session];
  'Desk/EndSession': [EndSessionRequest, SessionsEnded];
  'Desk/ResetSso': [ResetSsoRequest, ResetSsoReply];
  'Desk/ChangePassword': [ChangePasswordRequest, Session];
  'Desk/SetPassword': [SetPasswordRequest, SetPasswordReply];
  'Desk/GetPasswordStatus': [GetPasswordStatusRequest, PasswordStatus];
  'Desk/AwaitPassword': [AwaitPasswordRequest, AwaitPasswordReply];
  'Desk/GetDisplayNames': [GetDisplayNamesRequest, DisplayNameList];
  'Desk/GetCallCard': [GetCallCardRequest, CallCard];
  'Desk/GetDisposition': [GetDispositionRequest, Disposition];
  'Desk/ListRecentCalls': [ListRecentCallsRequest, RecentCallList];
  'Desk/SetNotice': [SetNoticeRequest, SetNoticeReply];
  'Desk/ListScreens': [ListWallboardsRequest, WallboardList];
  'Desk/SetScreen': [SetWallboardRequest, WallboardList];
  'Erasure/Forget': [ErasureRequest, ErasureReply];
  'Erasure/EraseConversation': [EraseConversationRequest, ErasureReply];
  'FlowDrafts/ListFlowDrafts': [ListFlowDraftsRequest, FlowDraftList];
  'FlowDrafts/GetFlowDraft': [GetFlowDraftRequest, FlowDraftDetail];
  'FlowDrafts/SaveFlowDraft': [SaveFlowDraftRequest, FlowDraftInfo];
  'FlowDrafts/PublishFlowDraft': [PublishFlowDraftRequest, ApplyReply];
  'FlowDrafts/DiscardFlowDraft': [DiscardFlowDraftRequest, DiscardFlowDraftReply];
  'Flows/TestFlow': [TestFlowRequest, TestFlowReply];
  'Flows/MatchSentences': [MatchSentencesRequest, MatchSentencesResponse];
  'Forecasts/GetForecast': [GetForecastRequest, Forecast];
  'Forecasts/ListForecasts': [ListForecastsRequest, ForecastList];
  'Forecasts/SimulateStaffing': [SimulateStaffingRequest, StaffingSimulation];
  'Forecasts/ImportForecastHistory': [ImportForecastHistoryRequest, ForecastHistoryImport];
  'Forecasts/DeleteForecastHistory': [DeleteForecastHistoryRequest, DeleteForecastHistoryResponse];
  'Forecasts/SetForecastOverride': [SetForecastOverrideRequest, ForecastOverride];
  'Forecasts/PublishForecast': [PublishForecastRequest, ForecastPublication];
  'Forecasts/ListForecastOverrides': [ListForecastOverridesRequest, ForecastOverrideList];
  'History/SearchContacts': [SearchContactsRequest, SearchContactsResponse];
  'History/GetContact': [GetContactRequest, ContactRecord];
  'History/ListContactChanges': [ListContactChangesRequest, ListContactChangesResponse];
  'History/ListAgentActivity': [ListAgentActivityRequest, ListAgentActivityResponse];
  'History/GetContactReport': [GetContactReportRequest, ContactReport];
  'History/GetPerformanceReport': [GetPerformanceReportRequest, PerformanceReport];
  'History/ListMissedRecordings': [ListMissedRecordingsRequest, ListMissedRecordingsResponse];
  'History/GetCallQualityReport': [GetCallQualityReportRequest, CallQualityReport];
  'History/ListProblemCalls': [ListProblemCallsRequest, ListProblemCallsResponse];
  'History/GetAgentReport': [GetAgentReportRequest, AgentReport];
  'Messages/ListMessages': [ListVoicemailsRequest, VoicemailList];
  'Messages/Change': [ChangeVoicemailRequest, VoicemailInfo];
  'Messages/ResendEmail': [ResendEmailRequest, VoicemailList];
  'Messages/Record': [VoicemailAudioChunk, StoredAudioFile];
  'Preferences/ListSavedReports': [ListSavedReportsRequest, SavedReportList];
  'Preferences/SaveReport': [SaveReportRequest, SaveReportReply];
  'Preferences/DeleteSavedReport': [DeleteSavedReportRequest, DeleteSavedReportReply];
  'Preferences/GetWallboardSettings': [GetWallboardSettingsRequest, WallboardSettingsReply];
  'Preferences/SetWallboardSettings': [WallboardSettings, WallboardSettingsReply];
  'Quality/ListEvaluationForms': [ListEvaluationFormsRequest, EvaluationFormList];
  'Quality/ListEvaluations': [ListEvaluationsRequest, EvaluationList];
  'Quality/GetEvaluation': [GetEvaluationRequest, Evaluation];
  'Quality/StartEvaluation': [StartEvaluationRequest, Evaluation];
  'Quality/AnswerEvaluation': [AnswerEvaluationRequest, Evaluation];
  'Quality/AddEvaluationNote': [AddEvaluationNoteRequest, Evaluation];
  'Quality/DeleteEvaluationNote': [DeleteEvaluationNoteRequest, Evaluation];
  'Quality/SubmitEvaluation': [SubmitEvaluationRequest, Evaluation];
  'Quality/ReopenEvaluation': [ReopenEvaluationRequest, Evaluation];
  'Quality/ReassignEvaluation': [ReassignEvaluationRequest, Evaluation];
  'Quality/DeleteEvaluation': [DeleteEvaluationRequest, Evaluation];
  'Quality/GetEvaluationReport': [GetEvaluationReportRequest, EvaluationReport];
  'Recordings/ListRecordings': [ListRecordingsRequest, ListRecordingsResponse];
  'Recordings/GetRecording': [GetRecordingRequest, CallRecording];
  'Recordings/GetRecordingAudio': [GetRecordingAudioRequest, RecordingAudioBlock];
  'Recordings/CreateRecordingLink': [CreateRecordingLinkRequest, RecordingLink];
  'Recordings/DeleteRecording': [DeleteRecordingRequest, CallRecording];
  'Recordings/SetLegalHold': [SetLegalHoldRequest, CallRecording];
  'Recordings/ReleaseLegalHold': [ReleaseLegalHoldRequest, CallRecording];
  'Recordings/ReleaseQuarantined': [ReleaseQuarantinedRequest, QuarantineOutcome];
  'Recordings/DeleteQuarantined': [DeleteQuarantinedRequest, QuarantineOutcome];
  'Recordings/ListRecordingKeys': [ListRecordingKeysRequest, RecordingKeyList];
  'Recordings/RotateRecordingKey': [RotateRecordingKeyRequest, RecordingKeyInfo];
  'Recordings/ReencryptRecordingKeys': [ReencryptRecordingKeysRequest, RecordingKeyList];
  'Recordings/GetRecordingStatus': [GetRecordingStatusRequest, RecordingStatus];
  'Recordings/ReindexRecordings': [ReindexRecordingsRequest, ReindexRecordingsResponse];
  'Retention/GetRecordingRetention': [GetRecordingRetentionRequest, RecordingRetention];
  'Retention/ListLegalHolds': [ListLegalHoldsRequest, LegalHoldList];
  'Retention/CreateLegalHold': [CreateLegalHoldRequest, CreateLegalHoldResponse];
  'Retention/DeleteLegalHold': [DeleteLegalHoldRequest, ScopedLegalHold];
  'Shifts/ImportShifts': [ImportShiftsRequest, ShiftImport];
  'Shifts/DeleteShifts': [DeleteShiftsRequest, DeleteShiftsResponse];
  'Shifts/ListShifts': [AgentDaysRequest, ShiftList];
  'Shifts/GetAdherenceReport': [AgentDaysRequest, AdherenceReport];
  'Shifts/ListAdherenceDeviations': [ListAdherenceDeviationsRequest, AdherenceDeviationList];
  'Shifts/ListAgentStates': [AgentDaysRequest, AgentStatePeriodList];
  'Shifts/GetImportMappings': [GetImportMappingsRequest, ImportMappings];
  'Shifts/SetImportMappings': [SetImportMappingsRequest, ImportMappings];
  'Sms/SendSms': [SendSmsRequest, SmsMessage];
  'Sms/ListSms': [ListSmsRequest, SmsMessageList];
  'Sms/GetSms': [GetSmsRequest, SmsMessage];
  'Sms/ReviewSms': [ReviewSmsRequest, SmsMessage];
  'Sms/ListSmsTemplates': [ListSmsTemplatesRequest, SmsTemplateList];
  'Sms/ListSmsProviders': [ListSmsProvidersRequest, SmsProviderList];
  'Sms/ReceiveSmsCallback': [SmsCallbackRequest, SmsCallbackReply];
  'Sounds/Keep': [AudioFileChunk, StoredAudioFile];
  'Sounds/Store': [AudioFileChunk, StoredAudioFile];
  'Sounds/ListPrompts': [ListPromptsRequest, ListPromptsReply];
  'Staffing/ListAssignments': [ListAssignmentsRequest, AssignmentList];
  'Staffing/ChangeAssignments': [ChangeAssignmentsRequest, ChangedAssignments];
  'Staffing/EndTemporaryAssignments': [EndTemporaryAssignmentsRequest, ChangedAssignments];
  'Staffing/GetStaffingOptions': [GetStaffingOptionsRequest, StaffingOptions];
  'Tokens/CreateToken': [CreateTokenRequest, CreatedToken];
  'Tokens/CreateScopedToken': [CreateTokenRequest, CreatedToken];
  'Tokens/ListTokens': [ListTokensRequest, TokenList];
  'Tokens/RevokeToken': [RevokeTokenRequest, RevokedToken];
  'Tokens/AwaitToken': [AwaitTokenRequest, AwaitTokenReply];
  'Transcripts/SearchTranscripts': [SearchTranscriptsRequest, SearchTranscriptsResponse];
  'Transcripts/GetRecordingTranscript': [GetRecordingTranscriptRequest, Transcript];
  'Transcripts/GetVoicemailTranscript': [GetVoicemailTranscriptRequest, Transcript];
  'Transcripts/GetCategoryReport': [GetCategoryReportRequest, CategoryReport];
  'Transcripts/GetUnmatchedSpeechReport': [GetUnmatchedSpeechReportRequest, UnmatchedSpeechReport];
  'Users/InviteUser': [InviteUserRequest, Invitation];
  'Users/DeactivateUser': [UserStatusRequest, ApplyReply];
  'Users/ReactivateUser': [UserStatusRequest, ApplyReply];
  'Users/ListAccess': [ListAccessRequest, AccessList];
  'Users/ResetTotp': [ResetTotpRequest, ResetTotpReply];
  'Users/SetSsoSecret': [SetSsoSecretRequest, SsoSecretSet];
  'Users/TestSso': [TestSsoRequest, SsoTestResult];
  'Users/UnlinkSso': [UnlinkSsoRequest, UnlinkSsoReply];
  'Users/RequestPasswordReset': [PasswordResetRequest, PasswordResetReply];
  'Users/GetPasswordLink': [GetPasswordLinkRequest, PasswordLinkUser];
  'Users/UsePasswordLink': [UsePasswordLinkRequest, PasswordLinkUser];
  'Webhooks/ListWebhooks': [ListWebhooksRequest, WebhookList];
  'Webhooks/ListWebhookDeliveries': [ListWebhookDeliveriesRequest, WebhookDeliveryList];
  'Webhooks/ReplayWebhook': [ReplayWebhookRequest, ReplayWebhookReply];
  'Webhooks/SetWebhookSigningKey': [SetWebhookSigningKeyRequest, WebhookSigningKey];
  'Webhooks/SetWebhookAuthorization': [SetWebhookAuthorizationRequest, WebhookAuthorization];
  'Webhooks/DeleteWebhookAuthorization': [DeleteWebhookAuthorizationRequest, WebhookAuthorization];
  'Webhooks/TestWebhook': [TestWebhookRequest, WebhookTestResult];
  'Webhooks/EnableWebhook': [EnableWebhookRequest, EnableWebhookReply];
}

/** The request and the streamed message of each server-streaming method. */
export interface StreamingMethods {
  'Admin/StreamRecords': [StreamRecordsRequest, RecordBatch];
  'Admin/WatchStatus': [WatchStatusRequest, StatusFrame];
  'Desk/WatchDesk': [WatchDeskRequest, DeskUpdate];
  'Flows/PreviewSpeech': [PreviewSpeechRequest, AudioFileChunk];
  'Messages/ListenTo': [GetVoicemailAudioRequest, AudioFileChunk];
  'Sounds/Fetch': [FetchAudioRequest, AudioFileChunk];
  'Sounds/SpeakName': [SpeakNameRequest, AudioFileChunk];
}

export type AcceptConversation = { [key: string]: never };

export interface AccessEntry {
  kind: AccessKind;
  name: string;
  title: string;
  status: AccessStatus;
  role: string;
  supervised_teams: string[];
  scopes: string[];
  login_methods: string[];
  is_provisioned: boolean;
  is_emergency_account: boolean;
  last_active_at_ms: number;
  created_by: string;
  creator_has_left: boolean;
  expires_at_ms: number;
  refused_action: string;
  role_units: string[];
  custom_role: string;
}

export type AccessKind = 'ACCESS_KIND_UNSPECIFIED' | 'ACCESS_KIND_USER' | 'ACCESS_KIND_API_TOKEN' | 'ACCESS_KIND_WALLBOARD_LINK';

export interface AccessList {
  entries: AccessEntry[];
}

export type AccessStatus = 'ACCESS_STATUS_UNSPECIFIED' | 'ACCESS_STATUS_ACTIVE' | 'ACCESS_STATUS_DEACTIVATED' | 'ACCESS_STATUS_DELETED' | 'ACCESS_STATUS_EXPIRED';

export interface ActOnCallRequest {
  pull?: PullCall;
  change?: ChangeCall;
  transfer?: TransferCall;
  consult?: ConsultCall;
  control?: ControlCall;
  participant?: ControlParticipant;
  recording?: ControlRecording;
  callback?: RequestCallback;
  cancel_callback?: CancelCallback;
  command?: Command;
}

export interface ActOnConversationRequest {
  conversation_id: number | string;
  action: ConversationAction;
  agent: string;
  to_queue: string;
  to_agent: string;
  note: string;
  last_message: number;
  disposition: string;
  priority: number;
  follow_up_at: string;
  customer_email: string;
  customer_name: string;
}

export interface ActOnConversationsRequest {
  conversation_ids: (number | string)[];
  action: ConversationAction;
  to_queue: string;
}

export interface ActOnConversationsResponse {
  changed: number;
  skipped: SkippedConversation[];
}

export interface Action {
  open_tier?: number;
  relax?: RequiredSkill;
  add_queue?: string;
  move_to?: string;
  priority?: number;
  boost_seconds?: number;
  offer_callback?: boolean;
  forward?: Target;
  hang_up?: HangUp;
  announce?: string;
  take_callback?: boolean;
  go?: Target;
  jump?: string;
  call_back?: string;
  recording?: RecordingAction;
  do_not_call?: boolean;
  call?: string;
  return_to_flow?: boolean;
  computed?: ComputedTarget;
  scheduled_callback?: ScheduledCallback;
}

export interface ActiveAlert {
  tenant: string;
  queue: string;
  agent: string;
  title: string;
  metric: AlertMetric;
  severity: AlertSeverity;
  value: number;
  threshold: number;
  raised_at_ms: number;
  emergency_call?: EmergencyCall;
  category_match?: CategoryMatch;
}

export interface ActivityMapping {
  name: string;
  kind: string;
  queues: string[];
  channels: Channel[];
}

export interface AddDoNotCallRequest {
  entries: DoNotCallImportRow[];
  dry_run: boolean;
}

export interface AddEvaluationNoteRequest {
  id: number;
  text: string;
  offset_ms?: number;
  question: string;
  by: string;
}

export type AddStatisticsReply = { [key: string]: never };

export interface AddStatisticsRequest {
  import_id: number;
  chunk: number;
  intervals: IntervalRecord[];
}

export interface AdherenceDeviation {
  agent: string;
  kind: string;
  activity: string;
  state: string;
  reason: string;
  since_ms: number;
}

export interface AdherenceDeviationList {
  deviations: AdherenceDeviation[];
  total: number;
  scheduled_agents: number;
}

export interface AdherenceReport {
  rows: AdherenceRow[];
  next_page_token: string;
  states: AgentStatePeriod[];
}

export interface AdherenceRow {
  agent: string;
  date: string;
  scheduled_ms: number;
  adherent_ms: number;
  adherence: number;
  logged_out_ms: number;
  not_ready_ms: number;
  worked_in_break_ms: number;
  unscheduled_ms: number;
  conformance?: number;
  scheduled_work_ms: number;
}

export type AdvanceClock = { [key: string]: never };

export interface AdvanceTextFlows {
  flows: TextFlowAdvance[];
}

export interface Agent {
  name: string;
  contact: string;
  queues: Membership[];
  start: StartState;
  wrap_up_seconds: number;
  ha1_md5: string;
  ha1_sha256: string;
  capacity: number;
  channels?: ChannelCapacity;
  skills: SkillLevel[];
  ring_all_contacts: boolean;
  number: string;
  srtp: Srtp;
  extension: string;
  calls_out: string[];
  calls_out_max: number;
  minutes_out_max: number;
  team: string;
  routing_profile: string;
  site: string;
  ignore_groups: boolean;
  scim?: ScimRecord;
  ended_credentials?: EndedCredentials;
  excluded_queues: string[];
  excluded_skills: string[];
  temporary_assignments: TemporaryAssignment[];
  phone: string;
  keep_connected_seconds: number;
  auto_answer: boolean;
  recording: string;
  mail_to: string[];
  role: UserRole;
  leads: string[];
  role_units: string[];
  custom_role: string;
  login_name: string;
  sso_name: string;
  email: string;
  deactivated: boolean;
  test_caller: boolean;
}

export interface AgentActivity {
  tenant: string;
  agent: string;
  team: string;
  kind: string;
  reason: string;
  started_at_ms: number;
  ended_at_ms: number;
  duration_ms: number;
  break_ms: number;
}

export interface AgentAssignments {
  name: string;
  title: string;
  team: string;
  queues: Membership[];
  skills: SkillLevel[];
  temporary_assignments: TemporaryAssignment[];
}

export interface AgentBreakTotal {
  reason: string;
  count: number;
  duration_ms: number;
}

export type AgentChange = 'AGENT_CHANGE_UNSPECIFIED' | 'AGENT_CHANGE_LOG_IN' | 'AGENT_CHANGE_LOG_OUT' | 'AGENT_CHANGE_READY' | 'AGENT_CHANGE_NOT_READY' | 'AGENT_CHANGE_EXTEND_WRAP_UP';

export interface AgentDaysRequest {
  date: string;
  days: number;
  agent: string;
  team: string;
  page_size: number;
  page_token: string;
  agents: string[];
  with_states: boolean;
}

export interface AgentDispositionTotal {
  disposition: string;
  count: number;
}

export interface AgentInfo {
  name: string;
  state: string;
  reason: string;
  in_state_ms: number;
  call: string;
  queues: string[];
  contacts: string[];
  calls_answered: number;
  skills: SkillLevel[];
  state_ms: number[];
  capacity: number;
  calls: string[];
  monitoring?: MonitorInfo;
  tenant: string;
  title: string;
  disposition_calls: string[];
  deactivated: boolean;
  disposition_queues: string[];
  disposition_revision: number;
}

export interface AgentList {
  agents: AgentInfo[];
}

export interface AgentRecord {
  agent: string;
  from: string;
  to: string;
  reason: string;
  call: number | string;
  spent_ms: number;
  team: string;
  wrap_up_queue: string;
  wrap_up?: Work;
}

export interface AgentReport {
  rows: AgentReportRow[];
  next_page_token: string;
}

export interface AgentReportRow {
  agent: string;
  sessions: number;
  logged_in_ms: number;
  break_ms: number;
  breaks: AgentBreakTotal[];
  dispositions: AgentDispositionTotal[];
}

export interface AgentStatePeriod {
  agent: string;
  start: string;
  end: string;
  duration_ms: number;
  state: string;
  reason: string;
  team: string;
}

export interface AgentStatePeriodList {
  states: AgentStatePeriod[];
  next_page_token: string;
}

export interface AgentStateSet {
  ready: boolean;
  not_ready: boolean;
  wrap_up: boolean;
  ringing: boolean;
  talking: boolean;
  unreachable: boolean;
}

export type AlertEvent = 'ALERT_EVENT_UNSPECIFIED' | 'ALERT_EVENT_RAISED' | 'ALERT_EVENT_ESCALATED' | 'ALERT_EVENT_RESOLVED';

export interface AlertList {
  alerts: ActiveAlert[];
}

export interface AlertMeasurement {
  metric: AlertMetric;
  subject: string;
  severity: AlertSeverity;
  value: number;
  threshold: number;
  emergency_call?: EmergencyCall;
  category_match?: CategoryMatch;
}

export type AlertMetric = 'ALERT_METRIC_UNSPECIFIED' | 'ALERT_METRIC_WAITING_CALLS' | 'ALERT_METRIC_LONGEST_WAIT' | 'ALERT_METRIC_SERVICE_LEVEL' | 'ALERT_METRIC_READY_AGENTS' | 'ALERT_METRIC_TALK_TIME' | 'ALERT_METRIC_WRAP_UP_TIME' | 'ALERT_METRIC_NOT_READY_TIME' | 'ALERT_METRIC_EMERGENCY_CALL' | 'ALERT_METRIC_CATEGORY';

export interface AlertRecord {
  event: AlertEvent;
  metric: AlertMetric;
  severity: AlertSeverity;
  queue: string;
  agent: string;
  value: number;
  threshold: number;
  raised_at_ms: number;
  emergency_call?: EmergencyCall;
  category_match?: CategoryMatch;
}

export interface AlertSettings {
  waiting_calls?: AlertThreshold;
  longest_wait_seconds?: AlertThreshold;
  service_level_percent?: AlertThreshold;
  ready_agents?: AlertThreshold;
  talk_seconds?: AlertThreshold;
  wrap_up_seconds?: AlertThreshold;
  not_ready_seconds?: AlertThreshold;
  mail_to: string[];
}

export interface AlertSettingsReply {
  settings?: AlertSettings;
  inherited?: AlertSettings;
  can_send_mail: boolean;
}

export type AlertSeverity = 'ALERT_SEVERITY_UNSPECIFIED' | 'ALERT_SEVERITY_WARNING' | 'ALERT_SEVERITY_CRITICAL';

export interface AlertThreshold {
  warning: number;
  critical: number;
}

export interface AlertTimes {
  warning_at_ms: number;
  critical_at_ms: number;
}

export interface Announcement {
  kind: AnnouncementKind;
  prompt: string;
  after_seconds: number;
  every_seconds: number;
}

export type AnnouncementKind = 'ANNOUNCEMENT_KIND_UNSPECIFIED' | 'ANNOUNCEMENT_KIND_PROMPT' | 'ANNOUNCEMENT_KIND_POSITION' | 'ANNOUNCEMENT_KIND_ESTIMATE';

export interface AnswerEvaluationRequest {
  id: number;
  base_version: number;
  answers: EvaluationAnswer[];
  by: string;
}

export type AnswerFormat = 'ANSWER_FORMAT_UNSPECIFIED' | 'ANSWER_FORMAT_TEXT' | 'ANSWER_FORMAT_NUMBER' | 'ANSWER_FORMAT_CHOICE' | 'ANSWER_FORMAT_YES_NO';

export interface AnswerLeg {
  call: number | string;
  leg: number;
  passport: string;
  tenure: number;
  connected_ms: number;
}

export type AnswerMode = 'ANSWER_MODE_UNSPECIFIED' | 'ANSWER_MODE_ON_ENTRY' | 'ANSWER_MODE_ON_AGENT' | 'ANSWER_MODE_EARLY_MUSIC';

export interface ApplyConversationUpdates {
  after: number;
  position: number;
  updates: ConversationUpdate[];
}

export interface ApplyReply {
  version: number;
  changes: DocumentChange[];
  errors: DocumentError[];
  warnings: DocumentError[];
  etag: string;
}

export interface ApplyRequest {
  files: SourceFile[];
  dry_run: boolean;
  by: string;
  note: string;
  prune: boolean;
  remove: number;
  base: number;
  unit: string;
}

export interface AssignmentList {
  agents: AgentAssignments[];
  next_page_token: string;
}

export interface AssistSource {
  call_id: number | string;
  conversation_id: number | string;
}

export interface AttachGateway {
  gateway: string;
  incarnation: number;
  sip: string;
}

export type AttemptOutcome = 'ATTEMPT_OUTCOME_UNSPECIFIED' | 'ATTEMPT_OUTCOME_ANSWERED' | 'ATTEMPT_OUTCOME_ABANDONED' | 'ATTEMPT_OUTCOME_NO_ANSWER' | 'ATTEMPT_OUTCOME_BUSY' | 'ATTEMPT_OUTCOME_MACHINE' | 'ATTEMPT_OUTCOME_SKIPPED' | 'ATTEMPT_OUTCOME_INVALID_NUMBER' | 'ATTEMPT_OUTCOME_CARRIER_FAILURE' | 'ATTEMPT_OUTCOME_NOT_DIALLED' | 'ATTEMPT_OUTCOME_UNKNOWN' | 'ATTEMPT_OUTCOME_SENT' | 'ATTEMPT_OUTCOME_CANCELLED';

export type AttemptStage = 'ATTEMPT_STAGE_UNSPECIFIED' | 'ATTEMPT_STAGE_ACCEPTED' | 'ATTEMPT_STAGE_DIALLED' | 'ATTEMPT_STAGE_ENDED';

export interface AudioFileChunk {
  data: string;
  extension: string;
  is_exported: boolean;
}

export interface Audit {
  who: string;
  role: string;
  method: string;
  subject: string;
  outcome: string;
  of: number;
  from: string;
  name: number;
  of_name: number;
}

export interface AuditEntry {
  number: number;
  at_ms: number;
  user: string;
  user_title: string;
  role: string;
  method: string;
  subject: string;
  outcome: string;
  client_address: string;
}

export interface AuditEntryList {
  entries: AuditEntry[];
  next_page_token: string;
  searched_since_ms: number;
}

export interface AuditLine {
  number: number;
  at_ms: number;
  who: string;
  role: string;
  method: string;
  subject: string;
  outcome: string;
  of: number;
  from: string;
  before: string;
  hash: string;
}

export interface AuditRecord {
  number: number;
  at_ms: number;
  what?: Audit;
  before: string;
  hash: string;
}

export type AwaitPasswordReply = { [key: string]: never };

export interface AwaitPasswordRequest {
  name: string;
  fingerprint: string;
}

export type AwaitTokenReply = { [key: string]: never };

export interface AwaitTokenRequest {
  tenant: string;
  name: string;
  exists: boolean;
}

export interface BeginLogInReply {
  url: string;
  state: string;
}

export interface BeginLogInRequest {
  tenant: string;
  back: string;
}

export type Blending = 'BLENDING_UNSPECIFIED' | 'BLENDING_INBOUND_FIRST' | 'BLENDING_OUTBOUND_FIRST';

export interface BlockedSender {
  inbox: string;
  address: string;
  blocked_by: string;
  blocked_ms: number;
}

export interface Calendar {
  name: string;
  dates: DateHours[];
}

export interface CallCard {
  script: string;
  screen_pop: string;
  contacts: Contact[];
  ivr_path: IvrPathFlow[];
}

export type CallControl = 'CALL_CONTROL_UNSPECIFIED' | 'CALL_CONTROL_HOLD' | 'CALL_CONTROL_RESUME' | 'CALL_CONTROL_COMPLETE' | 'CALL_CONTROL_SWAP' | 'CALL_CONTROL_CONFERENCE' | 'CALL_CONTROL_TAKE_BACK' | 'CALL_CONTROL_LEAVE';

export interface CallDetail {
  info?: CallInfo;
  legs: LegInfo[];
  traceparent: string;
  record?: CallRecord;
  hands: string[];
  monitors: MonitorInfo[];
  callback: boolean;
  recording_state: string;
  recording_id: string;
  kept: CallVariable[];
  steps: StepRecord[];
}

export type CallDirection = 'CALL_DIRECTION_UNSPECIFIED' | 'CALL_DIRECTION_INBOUND' | 'CALL_DIRECTION_OUTBOUND' | 'CALL_DIRECTION_INTERNAL';

export type CallEventKind = 'CALL_EVENT_KIND_UNSPECIFIED' | 'CALL_EVENT_KIND_OFFERED' | 'CALL_EVENT_KIND_RINGING' | 'CALL_EVENT_KIND_ANSWERED';

export interface CallEventRecord {
  call: number | string;
  kind: CallEventKind;
  caller: string;
  caller_normal: string;
  number: string;
  queue: string;
  agent: string;
  direction: CallDirection;
  sip_call_id: string;
  variables: CallVariable[];
}

export interface CallExplanation {
  info?: CallInfo;
  records: Record[];
  conversation?: LiveConversation;
  waiting_reason: string;
}

export interface CallInfo {
  call: string;
  state: string;
  number: string;
  caller: string;
  queue: string;
  agent: string;
  team?: string;
  age_ms: number;
  waited_ms: number;
  gateway: string;
  outcome: string;
  tenant: string;
  caller_normal: string;
  ended_ms: number;
  direction: string;
}

export interface CallLegRecord {
  number: number;
  call_started_at_ms: number;
  role: LegRole;
  agent: string;
  team: string;
  trunk: string;
  codec: string;
  answered: boolean;
  end_cause: EndCause;
  sip_status: number;
  q850_cause: number;
  drop_cause: DropCause;
  failovers: number;
  sip_messages: SipLadderStep[];
  ended_at_ms: number;
}

export interface CallList {
  calls: CallInfo[];
  refused: RefusedCall[];
  since_ms: number;
  rest?: SearchCursor;
}

export type CallOutcome = 'CALL_OUTCOME_UNSPECIFIED' | 'CALL_OUTCOME_COMPLETED' | 'CALL_OUTCOME_ABANDONED' | 'CALL_OUTCOME_REFUSED' | 'CALL_OUTCOME_FAILED';

export interface CallPart {
  agent: string;
  queue: string;
  from_ms: number;
  until_ms: number;
  hold_ms: number;
  ring_ms: number;
  team: string;
}

export interface CallQualityReport {
  rows: CallQualityRow[];
  next_page_token: string;
}

export interface CallQualityRow {
  name: string;
  legs: number | string;
  mos?: number;
  poor: number;
  dropped: number;
  failed: number;
  received_loss?: number;
  received_late?: number;
  sent_loss?: number;
  no_audio_ms: number;
  round_trip_ms: number;
}

export interface CallRecord {
  call: number | string;
  number: string;
  caller: string;
  queue: string;
  agent: string;
  offered_ms: number;
  answered_ms: number;
  ended_ms: number;
  outcome: CallOutcome;
  ended_by: string;
  offers: number;
  gateway: string;
  parts: CallPart[];
  priority: number;
  callback: boolean;
  skills: string;
  waited_ms: number;
  made_by: string;
  requested_by: string;
  caller_normal: string;
  closed_by: string;
  team: string;
  region: string;
  steps: StepRecord[];
  kept: CallVariable[];
  language: string;
  sip_call_id: string;
  segments: CallSegment[];
  direction: CallDirection;
  surveys: SurveyAnswer[];
  segments_omitted: number;
  recording_missed_reason: string;
  notices: string[];
  drop_cause: DropCause;
  work: Work[];
}

export interface CallRecording {
  id: number;
  call_id: number | string;
  tenant: string;
  state: RecordingState;
  started_at_ms: number;
  duration_ms: number;
  direction: string;
  caller: string;
  number: string;
  queues: string[];
  agents: string[];
  size_bytes: number;
  sha256: string;
  format: string;
  gaps: RecordingGap[];
  stopped_ms?: number;
  paused_ms?: number;
  one_way_ms?: number;
  timeline: RecordingSpan[];
  legal_hold: string;
  legal_holds: RecordingLegalHold[];
  error: string;
}

export interface CallSegment {
  kind: SegmentKind;
  from_ms: number;
  until_ms: number;
  queue: string;
  agent: string;
  target: string;
  result: string;
  within_threshold: boolean;
  short_abandon: boolean;
  requeued: boolean;
  wait_ms: number;
  announced_wait_ms: number;
  announced_after_ms: number;
  visit?: Visit;
  offer_team?: string;
}

export interface CallSpan {
  call: number | string;
  what: string;
  kind: CallSpanKind;
  from_us: number;
  until_us: number;
  id: number;
  parent: number;
  fault: string;
  leg: number;
  command: string;
  sip_status: number;
  candidates: number;
  sip_call_id: string;
  is_parent_exported: boolean;
  is_failover: boolean;
}

export type CallSpanKind = 'DEED_KIND_OWN' | 'DEED_KIND_ASKED' | 'DEED_KIND_ASKING';

export interface CallTrace {
  info?: CallInfo;
  traceparent: string;
  records: Record[];
  gateways: GatewaySipTrace[];
}

export interface CallVariable {
  name: string;
  value: string;
}

export interface Callback {
  on: boolean;
  attempts_max: number;
  retry_seconds: number;
  expiry_seconds: number;
  ring_seconds: number;
}

export interface Caller {
  name: string;
  numbers: string[];
  priority: number;
  boost_seconds: number;
  agent: string;
  queue: string;
  refuse?: HangUp;
  normals: string[];
  language: string;
  title: string;
}

export interface CallerCounts {
  calls: number | string;
  answered: number;
  response_ms: number;
  identified: number;
  first_contacts: number;
  resolved: number;
  repeat_callers: number;
  repeat_calls: number | string;
}

export interface Campaign {
  name: string;
  mode: CampaignMode;
  compliance: Compliance;
  queue: string;
  flow: string;
  caller_id: string;
  hours: Hours[];
  zone: string;
  holidays: string[];
  ring_seconds: number;
  calls_max: number;
  calls_per_second_max: number;
  blending: Blending;
  inbound_reserve_agents: number;
  abandon_percent_max: number;
  abandon_prompt: string;
  opt_out_key: number;
  attempts_max: number;
  retries: RetryRule[];
  machine_detection: MachineDetection;
  machine_greeting_seconds: number;
  machine_prompt: string;
  machine_false_positive_percent: number;
  preview_seconds: number;
  return_abandoned: string[];
  sms_template: string;
  sms_provider: string;
  purpose: ContactPurpose;
}

export interface CampaignActivity {
  calls_preparing: number;
  calls_ringing: number;
  calls_connected: number;
  agents_available: number;
  limited_by: string;
  answered_today: number;
  abandoned_today: number;
}

export interface CampaignAttemptInfo {
  call_id: number | string;
  campaign: string;
  contact_id: number;
  contact_name: string;
  number: string;
  outcome: string;
  disposition: string;
  agent: string;
  started_at_ms: number;
  dialled_at_ms: number;
  answered_at_ms: number;
  ended_at_ms: number;
  sip_status: number;
  reason: string;
  answers: { [key: string]: string };
  caller_id: string;
}

export interface CampaignAttemptList {
  attempts: CampaignAttemptInfo[];
  next_page_token: string;
}

export interface CampaignAttemptRecord {
  attempt: number;
  campaign: string;
  contact: number;
  number: string;
  stage: AttemptStage;
  outcome: AttemptOutcome;
  agent: string;
  accepted_ms: number;
  dialled_ms: number;
  answered_ms: number;
  connected_ms: number;
  ended_ms: number;
  sip_status: number;
  answers: CallVariable[];
  reason: string;
  caller_id: string;
}

export interface CampaignCard {
  campaign: string;
  contact: number;
  number: string;
  name: string;
  data: CallVariable[];
  stage: string;
  preview_until_ms: number;
}

export interface CampaignCompliancePeriod {
  starts_at_ms: number;
  ends_at_ms: number;
  dialled: number;
  live_answers: number;
  abandoned: number;
  abandonment_rate?: number;
  silent_calls: number | string;
  machines: number;
  messages_left: number;
  estimated_false_machines: number;
  estimated_abandonment_rate?: number;
  exceeds_limit: boolean;
  short_rings: number;
  blocked: number;
  opt_outs: number;
}

export interface CampaignComplianceReport {
  name: string;
  compliance: string;
  period_days: number;
  abandon_percent_max: number;
  machine_false_positive_percent: number;
  periods: CampaignCompliancePeriod[];
}

export interface CampaignContactInfo {
  id: number;
  name: string;
  numbers: string[];
  time_zone: string;
  state: string;
  attempts: number;
  outcome: string;
  disposition: string;
  agent: string;
  last_attempt_at_ms: number;
  next_attempt_at_ms: number;
  callback_agent: string;
  data: { [key: string]: string };
  answers: { [key: string]: string };
}

export interface CampaignContactList {
  contacts: CampaignContactInfo[];
  next_page_token: string;
}

export interface CampaignInfo {
  name: string;
  mode: string;
  queue: string;
  state: string;
  pause_reason: string;
  state_changed_at_ms: number;
  contacts: number;
  contacts_pending: number;
  contacts_in_progress: number;
  contacts_done: number;
  activity?: CampaignActivity;
  start_warning: string;
}

export interface CampaignList {
  campaigns: CampaignInfo[];
}

export type CampaignMode = 'CAMPAIGN_MODE_UNSPECIFIED' | 'CAMPAIGN_MODE_PROGRESSIVE' | 'CAMPAIGN_MODE_PREVIEW' | 'CAMPAIGN_MODE_PREDICTIVE' | 'CAMPAIGN_MODE_AGENTLESS' | 'CAMPAIGN_MODE_SMS';

export interface CampaignReport {
  name: string;
  attempts: number;
  answered: number;
  abandoned: number;
  contact_rate?: number;
  abandonment_rate?: number;
  talk_ms: number;
  outcomes: CampaignReportCount[];
  dispositions: CampaignReportCount[];
}

export interface CampaignReportCount {
  name: string;
  count: number;
}

export interface CancelCallback {
  call: number | string;
  by: string;
}

export interface Candidate {
  agent: string;
  figure: number;
}

export type CarrierProfile = 'CARRIER_PROFILE_UNSPECIFIED' | 'CARRIER_PROFILE_TWILIO' | 'CARRIER_PROFILE_TELNYX' | 'CARRIER_PROFILE_SIPGATE';

export interface Category {
  name: string;
  phrases: string[];
  exclude: string[];
  speaker: Speaker;
  queues: string[];
  alert: boolean;
}

export interface CategoryMatch {
  call: number | string;
  categories: string[];
}

export interface CategoryReport {
  rows: CategoryReportRow[];
  total?: CategoryReportRow;
}

export interface CategoryReportRow {
  category: string;
  calls: number | string;
  share?: number;
  metrics?: ConversationMetrics;
}

export interface Centre {
  name: string;
  zone: string;
  number: string;
  outside: Presentation;
  transfer_failed?: Target;
  restrict_transfers: boolean;
  calls_out_deny: string[];
  external_call_minutes_max: number;
  external_parties_max: number;
  media_timeout_seconds: number;
  site: string;
  hops_max: number;
  target_ring_seconds: number;
  blind_code: string;
  consult_code: string;
  recording_code: string;
  recording?: RecordingDefaults;
  recording_auto_resume_seconds: number;
  recording_dtmf_masking: boolean;
  recording_after_external_transfer: boolean;
  recording_announcement: string;
  transfer_prompt: string;
  callback_digits_min: number;
  egress_deny: string[];
  egress_allow: string[];
  emergency: string[];
  names: string[];
  codes: StarCode[];
  interrupted_by?: InterruptionRules;
  show_monitoring: boolean;
  alerts?: AlertSettings;
  alert_resolve_seconds: number;
  alert_mail_interval_seconds: number;
  country: string;
  breaks: string[];
  results: string[];
  require_disposition: boolean;
  opt_out_dispositions: string[];
  attempts_per_number_max: number;
  attempts_per_number_days: number;
  attempt_interval_minutes: number;
  answered_interval_days: number;
  language: string;
  messages_days: number;
  log_in?: Provider;
  login_policy?: LoginPolicy;
  audit_retention_days: number;
  scim_access: ScimAccess;
  public_url: string;
  embed_origins: string[];
  screen_pop: string;
  callback_allow: string[];
  callback_allow_premium: string[];
  offline_logout_seconds: number;
  recording_retention_days: number;
  recording_minimum_retention_days: number;
  recording_retention_grace_days: number;
  recording_format: RecordingFormat;
  history_retention_days: number;
  transcription: TranscriptionPolicy;
  transcripts_keep_phone_numbers: boolean;
  transcripts_keep_order_numbers: boolean;
  live_transcripts: boolean;
  summaries: boolean;
  service_level_short_abandons: ShortAbandonRule;
  service_level_overflow: LeftQueueRule;
  service_level_voicemail: LeftQueueRule;
  service_level_callbacks: LeftQueueRule;
}

export interface ChangeAgentRequest {
  name: string;
  change: AgentChange;
  reason: string;
  seconds: number;
  command?: Command;
}

export interface ChangeAssignmentsRequest {
  agents: string[];
  add_queues: Membership[];
  remove_queues: string[];
  set_skills: SkillLevel[];
  remove_skills: string[];
  grant_required_skills: boolean;
  minutes: number;
  by: string;
}

export interface ChangeCall {
  call: number | string;
  priority: number;
  boost_seconds: number;
  move_to: string;
  by: string;
  variables: CallVariable[];
}

export interface ChangeCampaignStateRequest {
  name: string;
}

export interface ChangeConversationPriority {
  priority: number;
}

export interface ChangeDocuments {
  from_version: number;
  version: number;
  upserts: Document[];
  removals: DocumentKey[];
}

export interface ChangePasswordRequest {
  current_password: string;
  new_password: string;
}

export interface ChangeVoicemail {
  message: number;
  state: VoicemailState;
  agent: string;
  by: string;
}

export interface ChangeVoicemailRequest {
  change?: ChangeVoicemail;
}

export interface ChangedAssignments {
  agents: AgentAssignments[];
}

export type Channel = 'CHANNEL_VOICE' | 'CHANNEL_CHAT' | 'CHANNEL_SMS' | 'CHANNEL_EMAIL';

export interface ChannelCapacity {
  chat: number;
  sms: number;
  email: number;
}

export type ChannelFilter = 'CHANNEL_FILTER_UNSPECIFIED' | 'CHANNEL_FILTER_VOICE' | 'CHANNEL_FILTER_CHAT' | 'CHANNEL_FILTER_SMS' | 'CHANNEL_FILTER_EMAIL' | 'CHANNEL_FILTER_ALL';

export interface ChatAttachment {
  name: string;
  content_type: string;
  size: number;
  data: string;
}

export interface ChatMessage {
  number: number;
  kind: string;
  id: string;
  agent: string;
  sent_ms: number;
  text: string;
  attachments: ChatAttachment[];
  buttons: string[];
}

export interface ChatReceipt {
  number: number;
  token: string;
  conversation: number | string;
}

export interface ChatSession {
  token: string;
  conversation: number | string;
  after_hours: boolean;
  name: string;
  email: string;
  unstaffed: boolean;
}

export interface ChatSettings {
  title: string;
  greeting: string;
  colour: string;
  after_hours_text: string;
  after_hours_inbox: string;
  identity_secret: string;
  identity_required: boolean;
  disable_attachments: boolean;
  survey: string;
  ask_name: boolean;
  ask_email: boolean;
  questions: string[];
  abandon_seconds: number;
}

export interface ChatStatus {
  state: string;
  position: number;
  agent: string;
  typing: boolean;
  after_hours: boolean;
  agent_busy: boolean;
}

export interface ChatUpdate {
  messages: ChatMessage[];
  after: number;
  status?: ChatStatus;
  revision: string;
}

export interface ChatWidgetSettings {
  title: string;
  greeting: string;
  colour: string;
  after_hours_text: string;
  survey: string;
  attachments: boolean;
  identity_required: boolean;
  ask_name: boolean;
  ask_email: boolean;
  questions: string[];
  offers_email: boolean;
}

export interface ChooseAgents {
  call: number | string;
  ask: number;
  agents: string[];
}

export interface ClearCall {
  call: number | string;
  by: string;
}

export type ClientAuthMethod = 'CLIENT_AUTH_METHOD_UNSPECIFIED' | 'CLIENT_AUTH_METHOD_BASIC' | 'CLIENT_AUTH_METHOD_POST';

export interface CloseConversation {
  last_message: number;
}

export interface CloseQueue {
  queue: string;
  until_ms: number;
  by: string;
}

export interface CloseSchedule {
  schedule: string;
  until_ms: number;
  by: string;
}

export type ClosingPolicy = 'CLOSING_POLICY_UNSPECIFIED' | 'CLOSING_POLICY_STAY' | 'CLOSING_POLICY_GO';

export interface ColumnMapping {
  column: string;
  meaning: string;
}

export type ColumnType = 'COLUMN_TYPE_UNSPECIFIED' | 'COLUMN_TYPE_TEXT' | 'COLUMN_TYPE_INTEGER' | 'COLUMN_TYPE_DECIMAL' | 'COLUMN_TYPE_BOOLEAN';

export interface Command {
  configure?: Configure;
  attach_gateway?: AttachGateway;
  lose_gateway?: LoseGateway;
  offer_call?: OfferCall;
  answer_leg?: AnswerLeg;
  confirm_leg?: ConfirmLeg;
  end_leg?: EndLeg;
  press_digits?: PressDigits;
  clear_call?: ClearCall;
  register_contact?: RegisterContact;
  log_in_agent?: LogInAgent;
  log_out_agent?: LogOutAgent;
  make_agent_ready?: MakeAgentReady;
  make_agent_not_ready?: MakeAgentNotReady;
  advance_clock?: AdvanceClock;
  take_lead?: StartLeadership;
  set_rules?: SetClusterVersion;
  extend_wrap_up?: ExtendWrapUp;
  pull_call?: PullCall;
  choose_agents?: ChooseAgents;
  change_call?: ChangeCall;
  transfer_call?: TransferCall;
  consult_call?: ConsultCall;
  control_call?: ControlCall;
  control_participant?: ControlParticipant;
  control_recording?: ControlRecording;
  report_recording_code?: ReportRecordingCode;
  request_callback?: RequestCallback;
  cancel_callback?: CancelCallback;
  originate_call?: OriginateCall;
  monitor_call?: MonitorCallRequest;
  follow_agent?: FollowAgentRequest;
  stop_monitoring?: StopMonitoringRequest;
  confirm_audit?: ConfirmAudit;
  apply_conversation_updates?: ApplyConversationUpdates;
  control_conversation?: ControlConversation;
  drain_gateway?: DrainGateway;
  refer_leg?: ReferLeg;
  hold_leg?: HoldLeg;
  change_documents?: ChangeDocuments;
  take_next?: TakeNext;
  close_schedule?: CloseSchedule;
  give_result?: SetAgentDisposition;
  end_speech?: EndAnnouncement;
  answer_look_up?: ReportHttpLookup;
  end_recording?: EndRecording;
  change_message?: ChangeVoicemail;
  end_robot?: EndVoiceBot;
  end_mail?: ReportEmailResult;
  resend_mail?: ResendMail;
  close_queue?: CloseQueue;
  update_alerts?: UpdateAlerts;
  report_alert_email?: ReportAlertEmail;
  resolve_digits?: ResolveDigits;
  set_disposition?: SetDisposition;
  import_statistics?: ImportStatistics;
  forget_caller?: EraseCaller;
  report_speech?: ReportSpeech;
  offer_permits?: OfferPermits;
  revoke_permits?: RevokePermits;
  decide_preview?: DecidePreview;
  report_machine_detection?: ReportMachineDetection;
  report_gateway_overload?: ReportGatewayOverload;
  report_gateway_crash?: ReportGatewayCrash;
  return_call?: ReturnCall;
  confirm_time?: ConfirmTime;
  repair_time?: RepairTime;
  report_emergency_call?: ReportEmergencyCall;
  report_dropped_headers?: ReportDroppedHeaders;
  report_leg_quality?: ReportLegQuality;
  update_text_presence?: UpdateTextPresence;
  advance_text_flows?: AdvanceTextFlows;
  report_category_match?: CategoryMatch;
}

export interface CommandCompleted {
  leg: number;
  command: string;
  took_ms: number;
  rejected: string;
}

export type Compliance = 'COMPLIANCE_UNSPECIFIED' | 'COMPLIANCE_US' | 'COMPLIANCE_UK';

export interface ComputedTarget {
  kind: ComputedTargetKind;
  expr: string;
  allow: string[];
}

export type ComputedTargetKind = 'COMPUTED_TARGET_KIND_UNSPECIFIED' | 'COMPUTED_TARGET_KIND_QUEUE' | 'COMPUTED_TARGET_KIND_AGENT' | 'COMPUTED_TARGET_KIND_NUMBER' | 'COMPUTED_TARGET_KIND_FLOW';

export interface Condition {
  waiting_over: number;
  some_wait: boolean;
  estimate_over_seconds: number;
  waiting_per_agent_over_percent: number;
  nobody?: AgentStateSet;
  closed: string;
  open: string;
  region: string;
  caller: string;
  queue: string;
  kept: VariableCondition[];
  forwarded_from: string[];
  expr: string;
  switch: string;
  holiday: string;
}

export interface ConfigVersion {
  number: number;
  at_ms: number;
  by: string;
  note: string;
  documents: number;
  changes: VersionChange[];
}

export interface Configure {
  version: number;
  documents: Document[];
}

export interface ConfirmAudit {
  ask: number;
}

export interface ConfirmLeg {
  call: number | string;
  leg: number;
  passport: string;
  tenure: number;
}

export type ConfirmTime = { [key: string]: never };

export interface ConsultCall {
  call: number | string;
  agent: string;
  target?: Target;
}

export interface Contact {
  call: string;
  ended_ms: number;
  agent: string;
  agent_title: string;
  queue: string;
  outcome: string;
  result: string;
  note: string;
  direction: string;
  party: string;
  duration_ms: number;
}

export interface ContactChange {
  changed_at_ms: number;
  erased: boolean;
  contact?: ContactRecord;
}

export interface ContactDisposition {
  agent: string;
  disposition: string;
  note: string;
  set_at_ms: number;
}

export interface ContactImportRow {
  row: number;
  numbers: string[];
  name: string;
  time_zone: string;
  data: { [key: string]: string };
}

export interface ContactLeg {
  leg: number;
  role: string;
  agent: string;
  trunk: string;
  codec: string;
  answered: boolean;
  ended_at_ms: number;
  ended_by: string;
  end_cause: string;
  sip_status: number;
  q850_cause: number;
  drop_cause: string;
  failovers: number;
  problem: string;
  measured_ms: number;
  round_trip_ms: number;
  received?: LegAudio;
  sent?: LegAudio;
  sip_messages: LegSipMessage[];
}

export type ContactPurpose = 'CONTACT_PURPOSE_UNSPECIFIED' | 'CONTACT_PURPOSE_MARKETING' | 'CONTACT_PURPOSE_SERVICE';

export interface ContactRecord {
  contact_id: number;
  call_id: string;
  tenant: string;
  direction: string;
  caller: string;
  caller_e164: string;
  number: string;
  queue: string;
  agent: string;
  team: string;
  outcome: string;
  result: string;
  ended_by: string;
  drop_cause: string;
  started_at_ms: number;
  answered_at_ms: number;
  ended_at_ms: number;
  duration_ms: number;
  wait_ms: number;
  talk_ms: number;
  hold_ms: number;
  transfers: number;
  callback: boolean;
  language: string;
  sip_call_id: string;
  disposition: string;
  notes: string;
  segments: ContactSegment[];
  legs: ContactLeg[];
  dispositions: ContactDisposition[];
  script_answers: ScriptAnswer[];
  surveys: ContactSurvey[];
  variables: { [key: string]: string };
  categories: string[];
  conversation?: ConversationMetrics;
  trace_id: string;
  sms_messages: SmsMessage[];
  channel: string;
  conversation_id: string;
  inbox: string;
  first_message: number;
  last_message: number;
  messages_received: number;
  messages_sent: number;
  first_reply_at_ms: number;
}

export interface ContactReport {
  tenant: string;
  group_by: string;
  from_ms: number;
  until_ms: number;
  time_zone: string;
  rows: ContactReportRow[];
  total?: ContactReportRow;
  next_page_token: string;
}

export interface ContactReportRow {
  name: string;
  contacts: number;
  answered: number;
  identified: number;
  first_contacts: number;
  resolved: number;
  first_contact_resolution?: number;
  first_response_ms?: number;
  repeat_callers: number;
  repeat_calls: number | string;
  repeat_call_rate?: number;
  csat_responses: number;
  csat?: number;
  abandoned: number;
  mean_wait_ms?: number;
}

export interface ContactSegment {
  kind: string;
  started_at_ms: number;
  ended_at_ms: number;
  duration_ms: number;
  queue: string;
  agent: string;
  target: string;
  result: string;
  announced_wait_ms: number;
  announced_after_ms: number;
}

export interface ContactSummary {
  id: number;
  agent: string;
  state: SummaryState;
  reason?: SummaryStatement;
  outcome?: SummaryStatement;
  follow_up?: SummaryStatement;
  suggested_disposition: string;
  created_at_ms: number;
}

export interface ContactSurvey {
  queue: string;
  agent: string;
  score: number;
  answered_at_ms: number;
}

export interface ControlCall {
  call: number | string;
  agent: string;
  control: CallControl;
}

export interface ControlConversation {
  conversation: number | string;
  agent: string;
  by: string;
  accept?: AcceptConversation;
  decline?: DeclineConversation;
  transfer?: TransferConversation;
  close?: CloseConversation;
  wait_for_customer?: WaitForCustomer;
  set_disposition?: SetConversationDisposition;
  end_wrap_up?: EndConversationWrapUp;
  take_over?: TakeOverConversation;
  change_priority?: ChangeConversationPriority;
  pick?: PickConversation;
}

export interface ControlParticipant {
  call: number | string;
  agent: string;
  participant: Participant;
  control: ParticipantControl;
  party: string;
}

export interface ControlRecording {
  call: number | string;
  agent: string;
  control: RecordingControl;
  by: string;
}

export interface Conversation {
  id: number | string;
  inbox: string;
  channel: Channel;
  state: ConversationState;
  queue: string;
  agent: string;
  customer?: Customer;
  subject: string;
  started_ms: number;
  updated_ms: number;
  last_message: number;
  messages: ConversationMessage[];
}

export type ConversationAction = 'CONVERSATION_ACTION_UNSPECIFIED' | 'CONVERSATION_ACTION_ACCEPT' | 'CONVERSATION_ACTION_DECLINE' | 'CONVERSATION_ACTION_TRANSFER' | 'CONVERSATION_ACTION_CLOSE' | 'CONVERSATION_ACTION_WAIT' | 'CONVERSATION_ACTION_SET_DISPOSITION' | 'CONVERSATION_ACTION_END_WRAP_UP' | 'CONVERSATION_ACTION_TAKE_OVER' | 'CONVERSATION_ACTION_SET_PRIORITY' | 'CONVERSATION_ACTION_FOLLOW_UP' | 'CONVERSATION_ACTION_PICK' | 'CONVERSATION_ACTION_REOPEN' | 'CONVERSATION_ACTION_CHANGE_CUSTOMER' | 'CONVERSATION_ACTION_BLOCK_SENDER';

export interface ConversationAttachment {
  name: string;
  content_type: string;
  size: number;
  data: string;
  content_id: string;
  removed: boolean;
}

export interface ConversationChange {
  cursor?: ConversationCursor;
  gone: boolean;
  conversation?: Conversation;
  live?: LiveConversation;
  deliveries: MessageDelivery[];
  customer_typing: boolean;
  agent_typing: boolean;
  queue_position: number;
  queue_closed: boolean;
}

export interface ConversationContactRecord {
  contact?: CallRecord;
  conversation: number | string;
  inbox: string;
  channel: Channel;
  first_message: number;
  last_message: number;
  customer_messages: number;
  replies: number;
  first_reply_ms: number;
  dispositions: DispositionRecord[];
  wrap_ups: CallPart[];
}

export interface ConversationCursor {
  conversation_id: number | string;
  after: number;
  revision: string;
}

export interface ConversationEventRecord {
  conversation: number | string;
  contact: number;
  inbox: string;
  channel: Channel;
  previous_state: ConversationState;
  state: ConversationState;
  reason: string;
  queue: string;
  agent: string;
  team: string;
  by: string;
  last_message: number;
  decision?: DecisionRecord;
}

export interface ConversationMessage {
  number: number;
  id: string;
  kind: ConversationMessageKind;
  author: string;
  author_title: string;
  sent_ms: number;
  text: string;
  attachments: ConversationAttachment[];
  email?: EmailDetails;
  notices: string[];
  delivery: MessageDeliveryState;
  delivery_error: string;
  rating: number;
  event: ConversationNoteEvent;
  refers_to: number;
  removed: boolean;
  buttons: string[];
}

export type ConversationMessageKind = 'CONVERSATION_MESSAGE_KIND_UNSPECIFIED' | 'CONVERSATION_MESSAGE_KIND_CUSTOMER' | 'CONVERSATION_MESSAGE_KIND_REPLY' | 'CONVERSATION_MESSAGE_KIND_NOTE' | 'CONVERSATION_MESSAGE_KIND_AUTO_REPLY' | 'CONVERSATION_MESSAGE_KIND_AUTOMATIC' | 'CONVERSATION_MESSAGE_KIND_CUSTOMER_LEFT' | 'CONVERSATION_MESSAGE_KIND_RATING' | 'CONVERSATION_MESSAGE_KIND_FORWARD';

export interface ConversationMetrics {
  conversation_ms: number;
  customer_talk_ms: number;
  agent_talk_ms: number;
  agent_talk_share?: number;
  silence_ms: number;
  customer_interruptions: number;
  agent_interruptions: number;
}

export type ConversationNoteEvent = 'CONVERSATION_NOTE_EVENT_UNSPECIFIED' | 'CONVERSATION_NOTE_EVENT_REPLY_FAILED' | 'CONVERSATION_NOTE_EVENT_REOPENED' | 'CONVERSATION_NOTE_EVENT_CUSTOMER_CHANGED' | 'CONVERSATION_NOTE_EVENT_CONTENT_REMOVED' | 'CONVERSATION_NOTE_EVENT_SENDER_BLOCKED';

export type ConversationState = 'CONVERSATION_STATE_UNSPECIFIED' | 'CONVERSATION_STATE_QUEUED' | 'CONVERSATION_STATE_OFFERED' | 'CONVERSATION_STATE_ACTIVE' | 'CONVERSATION_STATE_WAITING_FOR_CUSTOMER' | 'CONVERSATION_STATE_WRAP_UP' | 'CONVERSATION_STATE_CLOSED';

export interface ConversationUpdate {
  conversation: number | string;
  inbox: string;
  number: number;
  kind: ConversationUpdateKind;
  at_ms: number;
  agent: string;
  queue: string;
  started_ms: number;
}

export type ConversationUpdateKind = 'CONVERSATION_UPDATE_KIND_UNSPECIFIED' | 'CONVERSATION_UPDATE_KIND_CUSTOMER_MESSAGE' | 'CONVERSATION_UPDATE_KIND_REPLY' | 'CONVERSATION_UPDATE_KIND_CUSTOMER_LEFT' | 'CONVERSATION_UPDATE_KIND_ERASED' | 'CONVERSATION_UPDATE_KIND_OTHER' | 'CONVERSATION_UPDATE_KIND_REPLY_FAILED' | 'CONVERSATION_UPDATE_KIND_STARTED' | 'CONVERSATION_UPDATE_KIND_REOPENED';

export interface CountList {
  tallies: CountRow[];
}

export interface CountRow {
  name: string;
  step: number;
  count: number;
  ms: number;
  gave_up: number;
  keys: DtmfCount[];
}

export interface Country {
  name: string;
  code: number;
  international: string[];
  national: string;
  digits_min: number;
  digits_max: number;
}

export interface Counts {
  offered: number;
  answered: number;
  abandoned: number;
  abandoned_short: number;
  within_threshold: number;
  overflowed: number;
  refused: number;
  transferred_in: number;
  transferred_out: number;
  callbacks_asked: number;
  callbacks_done: number;
  rona: number;
  wait_ms: number;
  abandon_ms: number;
  talk_ms: number;
  hold_ms: number;
  wrap_up_ms: number;
  ring_ms: number;
  repeated_callers: number;
  waits?: Histogram;
  handles?: Histogram;
  state_ms: number[];
  abandoned_within_threshold: number;
  out_of_hours: number;
  calls_made: number;
  made_ms: number;
  calls_out_refused: number;
  marks: number;
  marks_sum: number;
  declined: number;
  undecided: number;
  ended_in_ivr: number;
  messages_received: number;
  messages_sent: number;
  first_replies: number;
  first_reply_ms: number;
  conversation_ms: number;
  conversation_break_ms: number;
  visits?: VisitCounts;
  work?: WorkCounts;
}

export interface CountsRequest {
  of: string;
  from_ms: number;
  until_ms: number;
  from: string;
  until: string;
  date: string;
}

export interface CreateEmbedSessionRequest {
  tenant: string;
  origin: string;
}

export interface CreateLegalHoldRequest {
  reason: string;
  customer: string;
  agent: string;
  from: string;
  until: string;
  date: string;
}

export interface CreateLegalHoldResponse {
  hold?: ScopedLegalHold;
  recordings: number;
  is_counted: boolean;
}

export interface CreateRecordingLinkRequest {
  id: number;
  format: RecordingAudioFormat;
  expires_at_ms: number;
  expires_at: string;
}

export interface CreateTokenRequest {
  name: string;
  role: string;
  scopes: string[];
  expires_at_ms: number;
  expires_at: string;
  requests_per_minute: number;
  by: string;
  units: string[];
}

export interface CreatedToken {
  token: string;
  info?: TokenInfo;
}

export interface Customer {
  address: string;
  name: string;
  email: string;
  phone: string;
  external_id: string;
  verified: boolean;
}

export interface CustomerContact {
  channel: Channel;
  conversation_id: number | string;
  call_id: number | string;
  at_ms: number;
  queue: string;
  agent: string;
  disposition: string;
  note: string;
  subject: string;
}

export type CustomerHistoryAudience = 'CUSTOMER_HISTORY_AUDIENCE_UNSPECIFIED' | 'CUSTOMER_HISTORY_AUDIENCE_TENANT' | 'CUSTOMER_HISTORY_AUDIENCE_UNIT' | 'CUSTOMER_HISTORY_AUDIENCE_QUEUE';

export interface DataLoss {
  tenant: string;
  source: string;
  what: string;
  amount: number;
  from_ms: number;
  until_ms: number;
  is_acknowledged: boolean;
}

export interface DatabaseRewind {
  tenant: string;
  at_ms: number;
  last_change_ms: number;
  recovered: string[];
  lost: string[];
  suspension_reasons: string[];
}

export interface DatabaseSuspension {
  tenant: string;
  since_ms: number;
  reasons: string[];
}

export interface DateHours {
  year: number;
  month: number;
  day: number;
  hours: Hours[];
  to_month: number;
  to_day: number;
  feast: MovableHoliday;
  feast_days: number;
  weekday: number;
  occurrence: number;
}

export type DateRange = 'DATE_RANGE_UNSPECIFIED' | 'DATE_RANGE_FUTURE' | 'DATE_RANGE_PAST';

export type DecideCampaignPreviewReply = { [key: string]: never };

export interface DecideCampaignPreviewRequest {
  call_id: number | string;
  agent: string;
  skip: boolean;
}

export interface DecidePreview {
  call: number | string;
  agent: string;
  decision: PreviewDecision;
}

export interface DecisionRecord {
  call: number | string;
  queue: string;
  strategy: string;
  chosen: string;
  candidates: Candidate[];
  candidates_total: number;
  exclusions: Exclusion[];
  waited_ms: number;
  position: number;
  tie_break: string;
  also: string[];
  rules: number;
  tier: number;
  skills: string;
  cause: string;
}

export type DeclineConversation = { [key: string]: never };

export interface DeleteEvaluationNoteRequest {
  id: number;
  note_id: number;
  by: string;
}

export interface DeleteEvaluationRequest {
  id: number;
  base_version: number;
  by: string;
}

export interface DeleteForecastHistoryRequest {
  queue: string;
}

export interface DeleteForecastHistoryResponse {
  deleted: number;
}

export interface DeleteLegalHoldRequest {
  id: number;
}

export interface DeleteQuarantinedRequest {
  ids: number[];
}

export interface DeleteRecordingRequest {
  id: number;
}

export interface DeleteRequest {
  kind: string;
  names: string[];
  dry_run: boolean;
  by: string;
  tenant: string;
  move_to: string;
  note: string;
}

export type DeleteSavedReportReply = { [key: string]: never };

export interface DeleteSavedReportRequest {
  name: string;
  owner: string;
}

export interface DeleteShiftsRequest {
  date: string;
  days: number;
  agent: string;
}

export interface DeleteShiftsResponse {
  deleted: number;
}

export interface DeleteWebhookAuthorizationRequest {
  name: string;
  by: string;
}

export type DependencyState = 'DEPENDENCY_STATE_UNSPECIFIED' | 'DEPENDENCY_STATE_UNKNOWN' | 'DEPENDENCY_STATE_UP' | 'DEPENDENCY_STATE_DEGRADED' | 'DEPENDENCY_STATE_DOWN';

export interface DependencyStatus {
  kind: string;
  tenant_name: string;
  name: string;
  state: DependencyState;
  error: string;
  processes: string[];
  failing_since_ms: number;
  used_at_ms: number;
}

export interface DeskAgent {
  name: string;
  title: string;
  team: string;
  state: string;
  reason: string;
  since_ms: number;
  until_ms: number;
  calls: string[];
  monitoring?: MonitorInfo;
  queues: string[];
  answered: number;
  reachable: boolean;
  active_browser_phone: string;
  deactivated: boolean;
  alerts: ActiveAlert[];
  disposition_due: string;
  disposition_revision: number;
  conversations: LiveConversation[];
  channels: Channel[];
}

export interface DeskCall {
  call: string;
  state: string;
  number: string;
  number_title: string;
  caller: string;
  caller_title: string;
  caller_name: string;
  region: string;
  queue: string;
  agent: string;
  since_ms: number;
  waits_since_ms: number;
  talks_since_ms: number;
  alert_times?: AlertTimes;
  priority: number;
  kept: string[];
  steps: string[];
  held: string;
  recording_state: string;
  hands: string[];
  monitors: MonitorInfo[];
  callback: boolean;
  calling: string;
  direction: string;
  placed_by: string;
  waiting_agent: string;
  parties: DeskParty[];
  notes: DeskNote[];
  can_record: boolean;
  campaign?: CampaignCard;
  callback_number: string;
  callback_due_ms: number;
}

export interface DeskNote {
  agent: string;
  title: string;
  text: string;
}

export interface DeskNotice {
  by: string;
  title: string;
  text: string;
  at_ms: number;
  until_ms: number;
}

export interface DeskNotices {
  notices: DeskNotice[];
}

export interface DeskParty {
  role: string;
  agent: string;
  number: string;
  title: string;
  state: string;
}

export interface DeskQueue {
  name: string;
  title: string;
  channel: Channel;
  waiting: number;
  offered: number;
  talking: number;
  longest_since_ms: number;
  agents_ready: number;
  agents_logged_in: number;
  open: boolean;
  callbacks: number;
  came: number;
  answered: number;
  abandoned: number;
  service_level: number;
  estimate_ms: number;
  wait_accuracy?: WaitAccuracy;
  closed_until_ms: number;
  alerts: ActiveAlert[];
  answered_in_time: number;
  service_level_calls: number;
  overdue_at_ms: number[];
  visits?: VisitCounts;
  service_level_goal_percent: number;
}

export interface DeskUpdate {
  whole: boolean;
  at_ms: number;
  agents: DeskAgent[];
  agents_gone: string[];
  queues: DeskQueue[];
  queues_gone: string[];
  calls: DeskCall[];
  calls_gone: string[];
  messages: VoicemailInfo[];
  messages_gone: number[];
  notices?: DeskNotices;
}

export interface Destination {
  name: string;
  number: string;
  sip: string;
}

export interface DialPermit {
  attempt: number;
  campaign: string;
  contact: number;
  number: string;
  name: string;
  data: CallVariable[];
  agent: string;
  offer_by_ms: number;
  dial_by_ms: number;
  agent_guaranteed: boolean;
}

export type DiscardFlowDraftReply = { [key: string]: never };

export interface DiscardFlowDraftRequest {
  flow: string;
  etag: string;
  by: string;
}

export interface DisplayName {
  kind: string;
  name: string;
  title: string;
}

export interface DisplayNameList {
  documents: DisplayName[];
}

export interface Disposition {
  call: string;
  result: string;
  note: string;
  choices: string[];
  required: boolean;
  fields: ScriptField[];
  answers: { [key: string]: string };
}

export interface DispositionExamples {
  disposition: string;
  examples: string[];
}

export interface DispositionRecord {
  call: number | string;
  agent: string;
  result: string;
  team: string;
  note: string;
  answers: ScriptAnswer[];
  answers_only: boolean;
  queue: string;
}

export interface DoNotCallEntry {
  number: string;
  source: string;
  reason: string;
  added_by: string;
  added_at_ms: number;
}

export interface DoNotCallImportRow {
  row: number;
  number: string;
  reason: string;
  from_registry: boolean;
  marketing_only: boolean;
}

export interface DoNotCallList {
  entries: DoNotCallEntry[];
  next_page_token: string;
}

export interface DoNotCallRecord {
  number: string;
  source: string;
  call: number | string;
  campaign: string;
  agent: string;
}

export interface Document {
  number?: Number;
  queue?: Queue;
  agent?: Agent;
  trunk?: Trunk;
  skill?: Skill;
  schedule?: Schedule;
  zone?: Zone;
  caller?: Caller;
  forwarding?: Forwarding;
  centre?: Centre;
  tenant_itself?: Tenant;
  calendar?: Calendar;
  region?: Region;
  team?: Team;
  country?: Country;
  prompt?: Prompt;
  flow?: Flow;
  report?: Report;
  webhook?: Webhook;
  evaluation_form?: EvaluationForm;
  sampling_rule?: SamplingRule;
  category?: Category;
  sms_provider?: SmsProvider;
  sms_template?: SmsTemplate;
  campaign?: Campaign;
  group?: Group;
  inbox?: Inbox;
  saved_reply?: SavedReply;
  site?: Site;
  destination?: Destination;
  unit_itself?: Unit;
  role?: Role;
  routing_profile?: RoutingProfile;
  retired_name?: RetiredName;
  table?: Table;
  switch?: Switch;
  tenant: string;
  title: string;
  standard_keys: boolean;
  unit: string;
}

export interface DocumentChange {
  action: string;
  kind: string;
  name: string;
  fields: FieldChange[];
  tenant: string;
  title: string;
}

export interface DocumentError {
  file: string;
  line: number;
  field: string;
  message: string;
  allowed: string;
  document: string;
}

export interface DocumentKey {
  kind: string;
  name: string;
  tenant: string;
}

export interface DocumentList {
  version: number;
  yaml: string;
  documents: Document[];
  deleted_agents: string[];
}

export interface DraftDocument {
  json: string;
  base_json: string;
}

export interface DrainGateway {
  gateway: string;
  incarnation: number;
  undo: boolean;
  by: string;
  force: boolean;
}

export interface DrainGatewayRequest {
  id: string;
  undo: boolean;
  by: string;
  force: boolean;
}

export type DropCause = 'DROP_CAUSE_UNSPECIFIED' | 'DROP_CAUSE_MEDIA_TIMEOUT' | 'DROP_CAUSE_MEDIA_FAILED' | 'DROP_CAUSE_NO_RESPONSE' | 'DROP_CAUSE_NETWORK_ERROR' | 'DROP_CAUSE_FAILOVER_FAILED' | 'DROP_CAUSE_GATEWAY_FAILED';

export interface DtmfCount {
  key: string;
  count: number;
}

export type DtmfMode = 'DTMF_MODE_UNSPECIFIED' | 'DTMF_MODE_AUTO' | 'DTMF_MODE_RFC4733' | 'DTMF_MODE_INBAND' | 'DTMF_MODE_INFO' | 'DTMF_MODE_AUTO_INFO';

export interface EmailDetails {
  message_id: string;
  references: string[];
  subject: string;
  from: string;
  reply_to: string;
  to: string[];
  cc: string[];
  html: string;
  quoted_text: string;
  awaits_acknowledgement: boolean;
}

export interface EmailSettings {
  address: string;
  sender_name: string;
  imap?: MailServer;
  smtp?: MailServer;
  oauth?: MailOAuthClient;
  folder: string;
  import_days: number;
  signature: string;
  acknowledgement: string;
  aliases: string[];
}

export interface EmergencyCall {
  call: string;
  number: string;
  location: string;
  callback_number: string;
  dialled_at_ms: number;
}

export type EnableWebhookReply = { [key: string]: never };

export interface EnableWebhookRequest {
  name: string;
}

export interface EndAnnouncement {
  call: number | string;
  leg: number;
  tenure: number;
  number: number;
  is_incomplete: boolean;
  is_recording_notice: boolean;
}

export type EndCause = 'END_CAUSE_UNSPECIFIED' | 'END_CAUSE_HANGUP' | 'END_CAUSE_CANCELLED' | 'END_CAUSE_BUSY' | 'END_CAUSE_REJECTED' | 'END_CAUSE_NO_ANSWER' | 'END_CAUSE_UNREACHABLE' | 'END_CAUSE_MEDIA' | 'END_CAUSE_ORDERED' | 'END_CAUSE_FAILED' | 'END_CAUSE_LOST' | 'END_CAUSE_MOVED' | 'END_CAUSE_NO_MEDIA';

export type EndConversationWrapUp = { [key: string]: never };

export interface EndLeg {
  call: number | string;
  leg: number;
  cause: EndCause;
  sip_status: number;
  tenure: number;
  moved_to: string[];
  sound?: LegMediaQuality;
  not_dialled: boolean;
  q850_cause: number;
  trunk_refusal: TrunkRefusal;
  is_handed_back: boolean;
  report?: LegReport;
}

export interface EndLogInRequest {
  state: string;
  code: string;
  issuer: string;
}

export interface EndRecording {
  call: number | string;
  leg: number;
  tenure: number;
  number: number;
  sound: string;
  length_ms: number;
  why: RecordingEnd;
}

export interface EndSessionRequest {
  name: string;
}

export interface EndTemporaryAssignmentsRequest {
  agents: string[];
  queue: string;
  skill: string;
  by: string;
}

export interface EndVoiceBot {
  call: number | string;
  leg: number;
  tenure: number;
  number: number;
  intent: string;
  values: CallVariable[];
  fault: string;
}

export interface EndedCredentials {
  at_ms: number;
  sip_passwords: number[];
}

export interface EraseCaller {
  voicemails: number[];
  sticky_entries: StickyEntry[];
}

export interface EraseConversationRequest {
  conversation_id: number | string;
}

export interface ErasureReply {
  tenant: string;
  number: string;
  linked_numbers: string[];
  stores: StoreErasure[];
  complete: boolean;
  documents: string[];
  remaining: string[];
  warning: string;
  deleted_recordings: number;
  kept_recordings: RetainedRecording[];
}

export interface ErasureRequest {
  number: string;
  dry_run: boolean;
  email: string;
  customer_id: string;
  conversation: number | string;
}

export type ErasureState = 'ERASURE_STATE_UNSPECIFIED' | 'ERASURE_STATE_SEARCHED' | 'ERASURE_STATE_ERASED' | 'ERASURE_STATE_INCOMPLETE' | 'ERASURE_STATE_NOT_CONFIGURED';

export interface Evaluation {
  id: number;
  tenant: string;
  version: number;
  state: string;
  call_id: string;
  contact_id: number;
  call_started_at_ms: number;
  call_duration_ms: number;
  agent: string;
  team: string;
  queue: string;
  form: string;
  form_version: string;
  evaluator: string;
  rule: string;
  created_at_ms: number;
  due_at_ms: number;
  overdue: boolean;
  submitted_at_ms: number;
  submitted_by: string;
  score?: number;
  critical_failure: boolean;
  passed?: boolean;
  details?: EvaluationDetails;
  channel: string;
}

export interface EvaluationAnswer {
  question: string;
  answer: string;
}

export interface EvaluationDetails {
  form?: EvaluationForm;
  answers: ScoredAnswer[];
  sections: SectionScore[];
  notes: EvaluationNote[];
  recording_id: string;
  recording_offset_ms: number;
  conversation_id: string;
  first_message: number;
  last_message: number;
}

export interface EvaluationForm {
  name: string;
  sections: EvaluationSection[];
  pass_percent: number;
}

export interface EvaluationFormInfo {
  form?: EvaluationForm;
  title: string;
}

export interface EvaluationFormList {
  forms: EvaluationFormInfo[];
}

export interface EvaluationList {
  evaluations: Evaluation[];
  next_page_token: string;
}

export interface EvaluationNote {
  id: number;
  offset_ms?: number;
  question: string;
  text: string;
  author: string;
  created_at_ms: number;
}

export interface EvaluationOption {
  name: string;
  text: string;
  points: number;
}

export interface EvaluationQuestion {
  name: string;
  text: string;
  weight: number;
  critical: boolean;
  allow_not_applicable: boolean;
  options: EvaluationOption[];
}

export interface EvaluationReport {
  tenant: string;
  group_by: string;
  interval: string;
  from_ms: number;
  until_ms: number;
  time_zone: string;
  rows: EvaluationReportRow[];
  total?: EvaluationReportRow;
  next_page_token: string;
}

export interface EvaluationReportRow {
  date: string;
  name: string;
  evaluations: number;
  mean_score?: number;
  passed: number;
  pass_rate?: number;
  critical_failures: number;
  not_applicable: number;
}

export interface EvaluationSection {
  name: string;
  text: string;
  weight: number;
  questions: EvaluationQuestion[];
}

export interface Exclusion {
  reason: string;
  agents: number;
}

export interface ExtendWrapUp {
  agent: string;
  seconds: number;
}

export interface ExternalRouterSettings {
  endpoint: string;
  deadline_ms: number;
}

export interface FetchAudioRequest {
  sound: string;
}

export interface FieldChange {
  field: string;
  before: string;
  after: string;
}

export interface FileMapping {
  name: string;
  kind: string;
  columns: ColumnMapping[];
  date_order: string;
  time_zone: string;
  rows_are_calls: boolean;
  skip_unknown: boolean;
  names: NameMapping[];
}

export interface Flow {
  name: string;
  steps: FlowStep[];
  agent_request?: Action;
}

export interface FlowDraftDetail {
  info?: FlowDraftInfo;
  documents: DraftDocument[];
}

export interface FlowDraftInfo {
  flow: string;
  tenant: string;
  title: string;
  etag: string;
  saved_by: string;
  saved_by_title: string;
  saved_at_ms: number;
  is_new: boolean;
}

export interface FlowDraftList {
  drafts: FlowDraftInfo[];
}

export interface FlowKey {
  key: string;
  again: boolean;
  action?: Action;
  button: PromptTranslation[];
}

export interface FlowSet {
  priority: number;
  boost_seconds: number;
  skills: RequiredSkill[];
  language: string;
  data: CallVariable[];
  computed_data: CallVariable[];
  priority_expr: string;
  language_expr: string;
}

export interface FlowStep {
  label: string;
  when?: Condition;
  say?: Speech;
  ask?: Question;
  act?: Action;
  wait_seconds?: number;
  set?: FlowSet;
  look_up?: HttpLookupStep;
  robot?: VoiceBotStep;
  sms?: SmsStep;
  split?: Split;
  ring_seconds: number;
  key: boolean;
  otherwise?: Action;
}

export interface FlowTestEvent {
  after_ms: number;
  kind: string;
  detail: string;
  prompts: string[];
  language: string;
  recognition?: RecognitionResult;
  explanation?: IntentExplanation;
}

export interface FlowTestInput {
  dtmf: string;
  variables: CallVariable[];
  intent: string;
  say: string;
}

export interface FollowAgentRequest {
  agent: string;
  supervisor: string;
  mode: MonitorMode;
  by: string;
}

export interface Forecast {
  queue: string;
  channel: string;
  time_zone: string;
  interval_minutes: number;
  intervals: ForecastInterval[];
  days: ForecastDay[];
  accuracy: ForecastAccuracy[];
  published_accuracy: ForecastAccuracy[];
  assumptions?: StaffingAssumptions;
  warnings: ForecastWarning[];
  planned_with: string[];
  planned_with_count: number;
}

export interface ForecastAccuracy {
  days_ahead: number;
  days: number;
  error: number;
  last_week_error: number;
}

export interface ForecastDay {
  date: string;
  calls: number;
  actual_calls?: number;
  hours_needed: number;
  hours_planned?: number;
  hours_understaffed?: number;
  holiday: boolean;
  day_override?: ForecastOverride;
  intraday_correction_percent?: number;
  published_calls?: number;
  published_at?: string;
  error?: number;
}

export interface ForecastHistoryImport {
  intervals: number;
  interval_minutes: number;
  calls: number;
  days: number;
  first_date: string;
  last_date: string;
  time_zone: string;
  warnings: string[];
  queues: string[];
  unknown_names: string[];
}

export interface ForecastInterval {
  start: string;
  calls: number;
  calls_low: number;
  calls_high: number;
  actual_calls?: number;
  published_calls?: number;
  aht_seconds: number;
  agents_needed: number;
  agents_needed_exact?: number;
  agents_planned?: number;
  service_level?: number;
}

export interface ForecastList {
  forecasts: ForecastSummary[];
}

export interface ForecastOverride {
  date: string;
  excluded: boolean;
  calls_percent: number;
  aht_percent: number;
  note: string;
}

export interface ForecastOverrideList {
  overrides: ForecastOverride[];
}

export interface ForecastPublication {
  queues: string[];
  first_date: string;
  last_date: string;
  problems: string[];
  unchanged_today: string[];
}

export interface ForecastSummary {
  queue: string;
  channel: string;
  calls?: number;
  hours_needed?: number;
  hours_planned?: number;
  hours_understaffed?: number;
  error?: number;
  last_week_error?: number;
  problem: string;
  planned_with: string[];
  planned_with_count: number;
  interval_calls: number[];
}

export interface ForecastWarning {
  code: string;
  message: string;
  subjects: string[];
}

export interface ForwardRule {
  when: ForwardWhen;
  after_seconds: number;
  targets: ForwardTarget[];
  group: boolean;
}

export interface ForwardTarget {
  target?: Target;
  seconds: number;
}

export type ForwardWhen = 'FORWARD_WHEN_UNSPECIFIED' | 'FORWARD_WHEN_ALWAYS' | 'FORWARD_WHEN_BUSY' | 'FORWARD_WHEN_NO_ANSWER' | 'FORWARD_WHEN_UNREACHABLE';

export interface Forwarding {
  name: string;
  agent: string;
  rules: ForwardRule[];
  mobile: string;
  mobile_when: MobileWhen;
  mobile_after_seconds: number;
}

export type FromUser = 'FROM_USER_UNSPECIFIED' | 'FROM_USER_CALLER_ID' | 'FROM_USER_ACCOUNT';

export type GatewayFault = 'GATEWAY_FAULT_UNSPECIFIED' | 'GATEWAY_FAULT_SPOOL' | 'GATEWAY_FAULT_STORE' | 'GATEWAY_FAULT_TRUNKS' | 'GATEWAY_FAULT_SOCKETS';

export interface GatewayInfo {
  id: string;
  sip: string;
  up: boolean;
  legs: number;
  since_ms: number;
  calls: number;
  draining: boolean;
  overloaded: boolean;
  spool_bytes?: number;
  calls_kept: number;
  fault: GatewayFault;
}

export interface GatewayList {
  gateways: GatewayInfo[];
}

export interface GatewaySipTrace {
  question: number;
  gateway: string;
  sip: string;
  since_ms: number;
  moments: SipTraceEntry[];
  fault: string;
  deeds: CallSpan[];
  version: string;
}

export interface GetAgentReportRequest {
  agent: string;
  team: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  channel: ChannelFilter;
}

export interface GetAgentRequest {
  name: string;
}

export interface GetAlertSettingsRequest {
  queue: string;
}

export interface GetCallCardRequest {
  call: string;
}

export interface GetCallQualityReportRequest {
  group_by: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  agent: string;
  team: string;
}

export interface GetCallRequest {
  call: string;
}

export interface GetCampaignComplianceReportRequest {
  name: string;
  from: string;
  until: string;
  date: string;
  first_day: string;
}

export interface GetCampaignReportRequest {
  name: string;
  from: string;
  until: string;
  date: string;
}

export interface GetCampaignRequest {
  name: string;
}

export interface GetCategoryReportRequest {
  queue: string;
  agent: string;
  from: string;
  until: string;
  date: string;
}

export interface GetContactReportRequest {
  group_by: string;
  queue: string;
  agent: string;
  team: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  channel: ChannelFilter;
}

export interface GetContactRequest {
  call_id: string;
  contact_id: number;
}

export interface GetConversationAttachmentRequest {
  conversation_id: number | string;
  number: number;
  index: number;
}

export interface GetConversationRequest {
  conversation_id: number | string;
  after: number;
}

export interface GetDisplayNamesRequest {
  documents: DisplayName[];
}

export interface GetDispositionRequest {
  call: string;
}

export interface GetDocumentsRequest {
  kind: string;
  name: string;
}

export interface GetEvaluationReportRequest {
  group_by: string;
  interval: string;
  agent: string;
  team: string;
  queue: string;
  form: string;
  evaluator: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  channel: ChannelFilter;
}

export interface GetEvaluationRequest {
  id: number;
}

export interface GetFlowDraftRequest {
  flow: string;
}

export interface GetForecastRequest {
  queue: string;
  date: string;
  days: number;
  interval: string;
  service_level_goal_percent?: number;
  service_level_seconds?: number;
  shrinkage_percent?: number;
  occupancy_max_percent?: number;
  patience_seconds?: number;
  aht_seconds?: number;
  concurrency?: number;
}

export type GetImportMappingsRequest = { [key: string]: never };

export interface GetLiveTranscriptRequest {
  call_id: number | string;
  revision: string;
  wait_seconds: number;
}

export interface GetMobileForwardingRequest {
  name: string;
}

export interface GetNumberRecordRequest {
  number: string;
}

export interface GetPasswordLinkRequest {
  token: string;
}

export interface GetPasswordStatusRequest {
  name: string;
}

export interface GetPerformanceReportRequest {
  group_by: string;
  interval: string;
  queue: string;
  agent: string;
  team: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  channel: ChannelFilter;
  queues: string[];
  agents: string[];
  teams: string[];
  include_callers: boolean;
}

export interface GetQueueRequest {
  name: string;
  limit: number;
}

export interface GetRecordingAudioRequest {
  id: number;
  offset: number;
  length: number;
  sha256: string;
  starts_download: boolean;
  original: boolean;
  format: RecordingAudioFormat;
  link: string;
}

export interface GetRecordingRequest {
  id: number;
  original: boolean;
}

export type GetRecordingRetentionRequest = { [key: string]: never };

export type GetRecordingStatusRequest = { [key: string]: never };

export interface GetRecordingTranscriptRequest {
  id: number;
}

export interface GetSessionRequest {
  idle_seconds: number;
}

export interface GetSmsRequest {
  id: number;
}

export type GetStaffingOptionsRequest = { [key: string]: never };

export type GetStatusRequest = { [key: string]: never };

export interface GetSuggestionReportRequest {
  from: string;
  until: string;
  date: string;
}

export interface GetUnmatchedSpeechReportRequest {
  flow: string;
  from: string;
  until: string;
  date: string;
  limit: number;
}

export interface GetVersionChangesRequest {
  from: number;
  to: number;
}

export interface GetVoicemailAudioRequest {
  message: number;
}

export interface GetVoicemailTranscriptRequest {
  id: number;
}

export type GetWallboardSettingsRequest = { [key: string]: never };

export interface GrammarIntent {
  name: string;
  phrases: string[];
}

export interface Group {
  name: string;
  team: string;
  priority: number;
  role: UserRole;
  leads: string[];
  role_units: string[];
  custom_role: string;
  scim?: ScimRecord;
}

export interface HangUp {
  prompt: string;
  sip_status: number;
}

export interface HangUpCallRequest {
  call: string;
}

export interface Histogram {
  buckets: number[];
}

export interface HistoryExportStatus {
  error: string;
  lag_ms: number;
  buffer_percent: number;
  refused_workers: number;
  rewinds: DatabaseRewind[];
  suspensions: DatabaseSuspension[];
  buffer_left_ms?: number;
  journal?: JournalReach;
  quarantined_audio: QuarantinedAudio[];
}

export interface HistoryInterval {
  start: string;
  calls: number;
  aht_seconds: number;
  row: number;
  queue: string;
  media_type: string;
}

export interface HoldLeg {
  call: number | string;
  leg: number;
  tenure: number;
  held: boolean;
}

export interface Hours {
  weekdays: number[];
  from_minute: number;
  to_minute: number;
}

export interface HttpHeader {
  name: string;
  value: string;
  secret: string;
}

export interface HttpLookupStep {
  url: string;
  method: HttpMethod;
  headers: HttpHeader[];
  send: NamedPath[];
  within_ms: number;
  keep: NamedPath[];
  otherwise?: Action;
  body: string;
  oauth?: OAuthClient;
}

export type HttpMethod = 'HTTP_METHOD_UNSPECIFIED' | 'HTTP_METHOD_GET' | 'HTTP_METHOD_POST' | 'HTTP_METHOD_PUT';

export interface IceServer {
  urls: string[];
  username: string;
  credential: string;
}

export type IdleSince = 'IDLE_SINCE_UNSPECIFIED' | 'IDLE_SINCE_READY' | 'IDLE_SINCE_LAST_CALL';

export interface ImportCampaignContactsRequest {
  name: string;
  contacts: ContactImportRow[];
  dry_run: boolean;
}

export interface ImportForecastHistoryRequest {
  queue: string;
  intervals: HistoryInterval[];
  interval_minutes: number;
  dry_run: boolean;
  skip_unknown: boolean;
  names: NameMapping[];
}

export interface ImportMappings {
  files: FileMapping[];
  activities: ActivityMapping[];
  built_in_activities: ActivityMapping[];
}

export interface ImportShiftsRequest {
  shifts: ShiftRow[];
  dry_run: boolean;
  skip_unknown: boolean;
  names: NameMapping[];
  trial_activities: ActivityMapping[];
  agent: string;
  date: string;
}

export interface ImportStatistics {
  backup_ms: number;
  chunk: number;
  records: string;
  until_ms: number;
  recent: ImportedVisits[];
}

export interface ImportedVisits {
  queue: string;
  from_ms: number;
  visits?: VisitCounts;
}

export interface Inbox {
  name: string;
  type: InboxType;
  route?: InboxRoute;
  origins: string[];
  provider: string;
  chat?: ChatSettings;
  email?: EmailSettings;
  priority: number;
  skills: RequiredSkill[];
  mask_card_data: boolean;
  outbound_queues: string[];
}

export interface InboxRoute {
  queue: string;
  flow: string;
}

export type InboxType = 'INBOX_TYPE_UNSPECIFIED' | 'INBOX_TYPE_CHAT' | 'INBOX_TYPE_SMS' | 'INBOX_TYPE_EMAIL' | 'INBOX_TYPE_API' | 'INBOX_TYPE_VOICEMAIL';

export interface Intent {
  name: string;
  action?: Action;
}

export interface IntentExplanation {
  meaning: MeaningStatus;
  meaning_error: string;
  reason: MatchReason;
  scores: IntentScore[];
  out_of_scope?: IntentScore;
  confirm_threshold: number;
  route_threshold: number;
  route_margin: number;
}

export interface IntentScore {
  intent: string;
  score: number;
  closest_phrase: string;
}

export interface InterruptionRules {
  voice: string[];
  chat: string[];
  sms: string[];
  email: string[];
}

export interface IntervalRecord {
  subject: string;
  name: string;
  from_ms: number;
  until_ms: number;
  counts?: Counts;
  tenant: string;
  team: string;
  channel: Channel;
  late: boolean;
}

export interface Invitation {
  name: string;
  email: string;
  delivery: InvitationDelivery;
  link: string;
  expires_at_ms: number;
  error: string;
}

export type InvitationDelivery = 'INVITATION_DELIVERY_UNSPECIFIED' | 'INVITATION_DELIVERY_SENT' | 'INVITATION_DELIVERY_LINK_ONLY' | 'INVITATION_DELIVERY_NO_ADDRESS' | 'INVITATION_DELIVERY_NO_MAIL_SERVER' | 'INVITATION_DELIVERY_NO_PUBLIC_URL' | 'INVITATION_DELIVERY_FAILED';

export interface InviteUserRequest {
  name: string;
  link_only: boolean;
}

export interface IvrPathChoice {
  input: string;
  destination: string;
}

export interface IvrPathFlow {
  title: string;
  choices: IvrPathChoice[];
}

export interface JoinRule {
  when?: Condition;
  action?: Action;
}

export interface JournalReach {
  current_ms: number;
  forecast_ms: number;
}

export type KeepTextClientAliveRequest = { [key: string]: never };

export type KeepTextClientAliveResponse = { [key: string]: never };

export interface KeyAction {
  key: string;
  action?: Action;
}

export type LeftQueueRule = 'LEFT_QUEUE_RULE_UNSPECIFIED' | 'LEFT_QUEUE_RULE_EXCLUDED' | 'LEFT_QUEUE_RULE_MISSED' | 'LEFT_QUEUE_RULE_MISSED_IF_LATE';

export interface LegAudio {
  packets: number;
  lost?: number;
  late: number;
  jitter_ms?: number;
  mos?: number;
  worst_mos?: number;
  worst_at_ms: number;
  no_audio_ms: number;
  poor: boolean;
}

export interface LegInfo {
  leg: number;
  party: string;
  state: string;
  monitor: boolean;
  wanted: string;
  revision: number;
}

export interface LegMediaQuality {
  received?: RtpStatistics;
  sent?: RtpStatistics;
  round_trip_ms: number;
  unreached: boolean;
  measured_ms: number;
}

export interface LegReport {
  trunk: string;
  codec: string;
  drop_cause: DropCause;
  sip_messages: SipLadderStep[];
  delay_ms: number;
}

export type LegRole = 'LEG_ROLE_UNSPECIFIED' | 'LEG_ROLE_CUSTOMER' | 'LEG_ROLE_AGENT' | 'LEG_ROLE_SUPERVISOR' | 'LEG_ROLE_EXTERNAL';

export interface LegSipMessage {
  at_ms: number;
  sent: boolean;
  method: string;
  status: number;
  times: number;
}

export interface LegalHoldList {
  holds: ScopedLegalHold[];
}

export type ListAccessRequest = { [key: string]: never };

export interface ListAdherenceDeviationsRequest {
  team: string;
  grace_seconds?: number;
}

export interface ListAgentActivityRequest {
  agent: string;
  team: string;
  kind: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface ListAgentActivityResponse {
  activities: AgentActivity[];
  next_page_token: string;
}

export interface ListAgentsRequest {
  queue: string;
}

export type ListAlertsRequest = { [key: string]: never };

export interface ListAssignmentsRequest {
  agents: string[];
  queue: string;
  temporary: boolean;
  page_size: number;
  page_token: string;
}

export interface ListAuditEntriesRequest {
  user: string;
  methods: string[];
  search: string;
  failed_only: boolean;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface ListBlockedSendersRequest {
  page_token: string;
  page_size: number;
}

export interface ListBlockedSendersResponse {
  senders: BlockedSender[];
  next_page_token: string;
}

export interface ListCallsRequest {
  queue: string;
  ended: boolean;
  limit: number;
  refused: boolean;
  caller: string;
  agent: string;
  from_ms: number;
  until_ms: number;
  from: string;
  until: string;
  date: string;
  search?: SearchCursor;
}

export interface ListCampaignAttemptsRequest {
  name: string;
  contact_id: number;
  outcome: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface ListCampaignContactsRequest {
  name: string;
  state: string;
  number: string;
  page_size: number;
  page_token: string;
}

export type ListCampaignsRequest = { [key: string]: never };

export interface ListContactChangesRequest {
  cursor: string;
  from: string;
  page_size: number;
  channel: ChannelFilter;
}

export interface ListContactChangesResponse {
  changes: ContactChange[];
  next_cursor: string;
  has_more: boolean;
}

export interface ListCustomerContactsRequest {
  conversation_id: number | string;
  call_id: number | string;
}

export interface ListCustomerContactsResponse {
  contacts: CustomerContact[];
}

export interface ListDoNotCallRequest {
  number: string;
  page_size: number;
  page_token: string;
}

export type ListEvaluationFormsRequest = { [key: string]: never };

export interface ListEvaluationsRequest {
  agent: string;
  team: string;
  queue: string;
  form: string;
  evaluator: string;
  call_id: string;
  state: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  channel: ChannelFilter;
}

export type ListFlowDraftsRequest = { [key: string]: never };

export interface ListForecastOverridesRequest {
  queue: string;
}

export interface ListForecastsRequest {
  date: string;
  days: number;
  interval: string;
  interval_calls_of: string[];
}

export type ListGatewaysRequest = { [key: string]: never };

export interface ListImportError {
  row: number;
  code: string;
  message: string;
}

export interface ListImportResult {
  added: number;
  duplicates: number;
  errors: ListImportError[];
  warnings: ListImportError[];
}

export type ListLegalHoldsRequest = { [key: string]: never };

export interface ListLogInsRequest {
  tenant: string;
}

export interface ListMissedRecordingsRequest {
  reason: string;
  agent: string;
  queue: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface ListMissedRecordingsResponse {
  calls: MissedRecording[];
  next_page_token: string;
}

export type ListNodesRequest = { [key: string]: never };

export interface ListOpenConversationsRequest {
  queues: string[];
  agent: string;
  states: ConversationState[];
  page_size: number;
  page_token: string;
  pickable: boolean;
}

export interface ListOpenConversationsResponse {
  conversations: OpenConversation[];
  next_page_token: string;
  total: number;
}

export type ListOutboundInboxesRequest = { [key: string]: never };

export interface ListOutboundInboxesResponse {
  inboxes: OutboundInbox[];
}

export interface ListProblemCallsRequest {
  problem: string;
  agent: string;
  trunk: string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface ListProblemCallsResponse {
  calls: ProblemCall[];
  next_page_token: string;
}

export interface ListPromptsReply {
  prompts: PromptRow[];
}

export interface ListPromptsRequest {
  tenant: string;
}

export interface ListQueuesRequest {
  channel: ChannelFilter;
}

export type ListRecentCallsRequest = { [key: string]: never };

export type ListRecordingKeysRequest = { [key: string]: never };

export interface ListRecordingsRequest {
  call_id: number | string;
  caller: string;
  number: string;
  agent: string;
  queue: string;
  direction: string;
  from: string;
  until: string;
  date: string;
  with_gaps: boolean;
  with_stops: boolean;
  with_pauses: boolean;
  with_one_way_audio: boolean;
  with_legal_hold: boolean;
  quarantined: boolean;
  page_size: number;
  page_token: string;
  original: boolean;
}

export interface ListRecordingsResponse {
  recordings: CallRecording[];
  next_page_token: string;
}

export interface ListRejectedCallsRequest {
  cause: string;
}

export type ListReportsRequest = { [key: string]: never };

export type ListSavedRepliesRequest = { [key: string]: never };

export interface ListSavedRepliesResponse {
  replies: SavedReplyInfo[];
}

export type ListSavedReportsRequest = { [key: string]: never };

export interface ListSchedulesRequest {
  name: string;
  at_ms: number;
  at: string;
}

export type ListShardsRequest = { [key: string]: never };

export type ListSmsProvidersRequest = { [key: string]: never };

export interface ListSmsRequest {
  number: string;
  direction: string;
  state: string;
  campaign: string;
  call_id: number | string;
  page_size: number;
  page_token: string;
  review: string;
}

export type ListSmsTemplatesRequest = { [key: string]: never };

export interface ListStoredAuditRecordsRequest {
  page_token: string;
}

export type ListSwitchesRequest = { [key: string]: never };

export type ListTokensRequest = { [key: string]: never };

export interface ListVersionsRequest {
  kind: string;
  name: string;
  search: string;
}

export interface ListVoicemailsRequest {
  message: number;
}

export type ListWallboardsRequest = { [key: string]: never };

export interface ListWebhookDeliveriesRequest {
  name: string;
  state: WebhookDeliveryState;
  call_id: string;
  page_size: number;
  page_token: string;
}

export type ListWebhooksRequest = { [key: string]: never };

export interface LiveConversation {
  id: number | string;
  inbox: string;
  channel: Channel;
  state: ConversationState;
  since_ms: number;
  until_ms: number;
  queue: string;
  agent: string;
  last_message: number;
  last_customer_message: number;
  unanswered_since_ms: number;
  contact: number;
  started_ms: number;
  priority: number;
  preferred_agent: string;
  transferred_by: string;
  disposition: string;
  disposition_note: string;
  disposition_required: boolean;
  customer_left: boolean;
  position: number;
  queue_open: boolean;
  follow_up_ms: number;
  customer_away: boolean;
  agent_on_call: boolean;
  flow: string;
}

export interface LiveTranscript {
  state: LiveTranscriptState;
  problem: string;
  revision: string;
  recording_id: number;
  started_at_ms: number;
  segments: TranscriptSegment[];
  categories: string[];
  has_gaps: boolean;
}

export type LiveTranscriptState = 'LIVE_TRANSCRIPT_STATE_UNSPECIFIED' | 'LIVE_TRANSCRIPT_STATE_OFF' | 'LIVE_TRANSCRIPT_STATE_LIVE' | 'LIVE_TRANSCRIPT_STATE_DELAYED' | 'LIVE_TRANSCRIPT_STATE_FINISHING' | 'LIVE_TRANSCRIPT_STATE_COMPLETE';

export interface LogInAgent {
  agent: string;
}

export interface LogInList {
  providers: ProviderInfo[];
  embed_origins: string[];
  requires_sso: boolean;
}

export interface LogInRequest {
  name: string;
  password: string;
  tenant: string;
  totp_code: string;
  new_totp_seed: string;
}

export interface LogOutAgent {
  agent: string;
}

export interface LoginPolicy {
  require_sso: boolean;
  emergency_accounts: string[];
  require_totp: boolean;
  allow_sip_passwords: boolean;
  allow_common_passwords: boolean;
  idle_timeout_minutes: number;
  session_hours_max: number;
}

export interface LoseGateway {
  gateway: string;
  incarnation: number;
  are_all_cut_off: boolean;
}

export type MachineDetection = 'MACHINE_DETECTION_UNSPECIFIED' | 'MACHINE_DETECTION_OFF' | 'MACHINE_DETECTION_HANG_UP' | 'MACHINE_DETECTION_MESSAGE' | 'MACHINE_DETECTION_ANNOUNCE';

export type MachineDetectionResult = 'MACHINE_DETECTION_RESULT_UNSPECIFIED' | 'MACHINE_DETECTION_RESULT_PERSON' | 'MACHINE_DETECTION_RESULT_MACHINE' | 'MACHINE_DETECTION_RESULT_BEEP' | 'MACHINE_DETECTION_RESULT_NO_BEEP';

export interface MailOAuthClient {
  token_url: string;
  client: string;
  secret: string;
  refresh_token_secret: string;
  scope: string;
}

export interface MailRecord {
  message: number;
  call: number | string;
  to: string;
  state: MailState;
  tries: number;
  why: string;
}

export interface MailServer {
  host: string;
  port: number;
  tls: MailTlsMode;
  user: string;
  secret: string;
}

export type MailState = 'MAIL_STATE_UNSPECIFIED' | 'MAIL_STATE_WAITING' | 'MAIL_STATE_SENT' | 'MAIL_STATE_REFUSED' | 'MAIL_STATE_GIVEN_UP';

export type MailTlsMode = 'MAIL_TLS_MODE_UNSPECIFIED' | 'MAIL_TLS_MODE_TLS' | 'MAIL_TLS_MODE_STARTTLS' | 'MAIL_TLS_MODE_NONE';

export interface Mailbox {
  queue: string;
  agent: string;
  greeting: string;
}

export interface MakeAgentNotReady {
  agent: string;
  reason: string;
}

export interface MakeAgentReady {
  agent: string;
}

export type MatchReason = 'MATCH_REASON_UNSPECIFIED' | 'MATCH_REASON_HIGH_SCORE' | 'MATCH_REASON_PHRASE' | 'MATCH_REASON_LOW_SCORE' | 'MATCH_REASON_AMBIGUOUS' | 'MATCH_REASON_NEGATED' | 'MATCH_REASON_OUT_OF_SCOPE' | 'MATCH_REASON_NO_INTENT';

export interface MatchSentencesRequest {
  grammar?: SpeechGrammar;
  sentences: string[];
}

export interface MatchSentencesResponse {
  matches: SentenceMatch[];
}

export type MeaningStatus = 'MEANING_STATUS_UNSPECIFIED' | 'MEANING_STATUS_USED' | 'MEANING_STATUS_NOT_CONFIGURED' | 'MEANING_STATUS_FAILED' | 'MEANING_STATUS_LOADING' | 'MEANING_STATUS_UNSUPPORTED_LANGUAGE';

export interface MediaQualityRecord {
  call: number | string;
  party: string;
  sound?: LegMediaQuality;
  leg?: CallLegRecord;
}

export interface Membership {
  queue: string;
  tier: number;
  weight: number;
}

export interface MessageDelivery {
  number: number;
  delivery: MessageDeliveryState;
  delivery_error: string;
}

export type MessageDeliveryState = 'MESSAGE_DELIVERY_STATE_UNSPECIFIED' | 'MESSAGE_DELIVERY_STATE_QUEUED' | 'MESSAGE_DELIVERY_STATE_SENDING' | 'MESSAGE_DELIVERY_STATE_SENT' | 'MESSAGE_DELIVERY_STATE_DELIVERED' | 'MESSAGE_DELIVERY_STATE_FAILED' | 'MESSAGE_DELIVERY_STATE_UNKNOWN' | 'MESSAGE_DELIVERY_STATE_READ';

export interface MessageReceipt {
  conversation_id: number | string;
  number: number;
}

export interface MissedRecording {
  call_id: string;
  contact_id: number;
  tenant: string;
  started_at_ms: number;
  direction: string;
  caller: string;
  number: string;
  queue: string;
  agent: string;
  reasons: string[];
  recording_ids: string[];
  recording_ms: number;
  stopped_ms: number;
  paused_ms: number;
  one_way_ms: number;
  gap_ms: number;
}

export interface MobileForwarding {
  name: string;
  number: string;
  when: MobileWhen;
  after_seconds: number;
  is_permitted: boolean;
}

export type MobileWhen = 'MOBILE_WHEN_UNSPECIFIED' | 'MOBILE_WHEN_ALWAYS' | 'MOBILE_WHEN_UNANSWERED' | 'MOBILE_WHEN_UNREACHABLE';

export interface MonitorCallRequest {
  call: number | string;
  supervisor: string;
  mode: MonitorMode;
  by: string;
}

export interface MonitorInfo {
  supervisor: string;
  mode: MonitorMode;
  state: string;
  call: string;
  agent: string;
  following: boolean;
  muted: boolean;
  shown_to_agent: boolean;
}

export type MonitorMode = 'MONITOR_MODE_UNSPECIFIED' | 'MONITOR_MODE_LISTEN' | 'MONITOR_MODE_WHISPER' | 'MONITOR_MODE_BARGE' | 'MONITOR_MODE_TAKE_OVER';

export type MovableHoliday = 'FEAST_UNSPECIFIED' | 'FEAST_EASTER' | 'FEAST_ORTHODOX_EASTER';

export interface NameMapping {
  written: string;
  name: string;
}

export interface NamedPath {
  name: string;
  path: string;
}

export interface NodeInfo {
  id: string;
  grpc: string;
  up: boolean;
  leads: number;
  replicas: number;
  version: string;
  uptime_ms: number;
}

export interface NodeList {
  nodes: NodeInfo[];
}

export interface Number {
  name: string;
  queue: string;
  agent: string;
  direct_seconds: number;
  priority: number;
  boost_seconds: number;
  skills: RequiredSkill[];
  routes: TimedRoute[];
  flow: string;
  recording: string;
  first: JoinRule[];
}

export interface NumberRecord {
  number: string;
  do_not_call?: DoNotCallEntry;
  time_zones: string[];
  attempts: number;
  attempts_max: number;
  attempts_days: number;
  last_attempt_at_ms: number;
  last_campaign: string;
  last_outcome: string;
  last_contact_at_ms: number;
  limited_by: string;
  next_attempt_at_ms: number;
  agent_guarantee_ends_at_ms: number;
}

export interface OAuthClient {
  token_url: string;
  client: string;
  secret: string;
  scope: string;
  audience: string;
  resource: string;
  auth_method: ClientAuthMethod;
}

export interface OfferCall {
  call: number | string;
  gateway: string;
  incarnation: number;
  number: string;
  caller: string;
  caller_name: string;
  passport: string;
  agent: string;
  emergency: boolean;
  instead_call: number | string;
  instead_leg: number;
  caller_normal: string;
  dialled_normal: string;
  source_address: string;
  sip_call_id: string;
  forwarded_from: string;
  forwarded_from_withheld: boolean;
  variables: CallVariable[];
  is_emergency_callback: boolean;
}

export interface OfferPermits {
  epoch: number;
  permits: DialPermit[];
  confirm: boolean;
}

export interface OpenConversation {
  live?: LiveConversation;
  customer?: Customer;
  subject: string;
}

export interface OrderReceived {
  leg: number;
  want: string;
}

export interface OriginateCall {
  call: number | string;
  agent: string;
  queue: string;
  to: string;
  variables: CallVariable[];
  auto_answer: boolean;
  prefer_browser: boolean;
  request_key: number;
  request_digest: number;
  by: string;
  country?: Country;
  at_ms: number;
}

export interface OutboundInbox {
  name: string;
  title: string;
  type: InboxType;
  addresses: string[];
}

export interface OverflowStep {
  after_seconds: number;
  when?: Condition;
  action?: Action;
}

export type Participant = 'PARTICIPANT_UNSPECIFIED' | 'PARTICIPANT_CUSTOMER' | 'PARTICIPANT_CONSULTED';

export type ParticipantControl = 'PARTICIPANT_CONTROL_UNSPECIFIED' | 'PARTICIPANT_CONTROL_HOLD' | 'PARTICIPANT_CONTROL_RESUME' | 'PARTICIPANT_CONTROL_DROP';

export interface PasswordLinkUser {
  login: string;
  title: string;
}

export type PasswordResetReply = { [key: string]: never };

export interface PasswordResetRequest {
  account: string;
  tenant: string;
}

export interface PasswordStatus {
  login_password_set_at_ms: number;
  has_sip_password: boolean;
  link_expires_at_ms: number;
  totp_enrolled_at_ms: number;
  has_sso_account: boolean;
}

export interface PerformanceReport {
  tenant: string;
  group_by: string;
  interval: string;
  from_ms: number;
  until_ms: number;
  time_zone: string;
  rows: PerformanceRow[];
  total?: PerformanceRow;
  next_page_token: string;
  names: string[];
}

export interface PerformanceRow {
  name: string;
  from_ms: number;
  until_ms: number;
  offered: number;
  answered: number;
  abandoned: number;
  abandoned_short: number;
  within_threshold: number;
  service_level?: number;
  abandonment_rate?: number;
  asa_ms?: number;
  aht_ms?: number;
  wait_ms: number;
  talk_ms: number;
  hold_ms: number;
  wrap_up_ms: number;
  first_contacts: number;
  resolved: number;
  first_contact_resolution?: number;
  csat_responses: number;
  csat?: number;
  messages_received: number;
  messages_sent: number;
  first_reply_ms?: number;
  visits?: VisitCounts;
  work?: WorkCounts;
  callers?: CallerCounts;
}

export interface PermitWatermarkRecord {
  at_ms: number;
}

export interface PhoneLogin {
  user: string;
  password: string;
  ice_servers: IceServer[];
}

export type PickConversation = { [key: string]: never };

export interface PlaceCallRequest {
  agent: string;
  queue: string;
  to: string;
  variables: { [key: string]: string };
  auto_answer: boolean;
  request_id: string;
  by: string;
  at_ms: number;
  at: string;
}

export interface PlacedCall {
  call: string;
}

export interface PostInboxMessageRequest {
  inbox: string;
  from: string;
  id: string;
  text: string;
  attachments: ConversationAttachment[];
  name: string;
  email: string;
  phone: string;
  subject: string;
  notices: string[];
}

export type Presentation = 'PRESENTATION_UNSPECIFIED' | 'PRESENTATION_CALLER' | 'PRESENTATION_COMPANY' | 'PRESENTATION_HIDDEN';

export interface PressDigits {
  call: number | string;
  leg: number;
  digits: string;
  tenure: number;
}

export type PreviewDecision = 'PREVIEW_DECISION_UNSPECIFIED' | 'PREVIEW_DECISION_DIAL' | 'PREVIEW_DECISION_SKIP';

export interface PreviewSpeechRequest {
  text: string;
  language: string;
}

export interface ProblemCall {
  ended_at_ms: number;
  call_id: string;
  problem: string;
  role: string;
  agent: string;
  trunk: string;
  drop_cause: string;
  sip_status: number;
  q850_cause: number;
  mos?: number;
  no_audio_ms: number;
  caller: string;
  number: string;
  contact_id: number;
  leg: number;
  end_cause: string;
}

export type ProgressiveMode = 'PROGRESSIVE_MODE_UNSPECIFIED' | 'PROGRESSIVE_MODE_CUMULATIVE' | 'PROGRESSIVE_MODE_REPLACE';

export interface ProgressiveStep {
  agents: number;
  seconds: number;
}

export interface Prompt {
  name: string;
  wordings: PromptTranslation[];
}

export interface PromptRow {
  name: string;
  language: string;
  text: string;
  sound: string;
  length_ms: number;
  is_made: boolean;
  fault: string;
}

export interface PromptTranslation {
  language: string;
  text: string;
  sound: string;
}

export interface Provider {
  issuer: string;
  client: string;
  secret: string;
  claim: string;
  domain: string;
  title: string;
  trust_email: boolean;
  discovery_url: string;
}

export interface ProviderInfo {
  title: string;
}

export interface PublishFlowDraftRequest {
  flow: string;
  etag: string;
  dry_run: boolean;
  note: string;
  by: string;
}

export interface PublishForecastRequest {
  queue: string;
  date: string;
  days: number;
}

export interface PullCall {
  call: number | string;
  agent: string;
  by: string;
}

export interface QuarantineOutcome {
  done: number[];
  refused: RefusedRecording[];
}

export interface QuarantinedAudio {
  tenant: string;
  recordings: number;
}

export interface QuarantinedTenant {
  tenant: string;
  nodes: string[];
  command: string;
}

export interface Question {
  prompt?: Speech;
  wait_seconds: number;
  tries: number;
  extensions: number;
  keys: FlowKey[];
  otherwise?: Action;
  keep: string;
  digits_min: number;
  digits_max: number;
  secret: boolean;
  marks: number;
  csat_from_zero: boolean;
  intents: SpeechIntent[];
  out_of_scope: string[];
  confirm_threshold: number;
  route_threshold: number;
  route_margin: number;
  speech: boolean;
  slot_type: SlotType;
  dates: DateRange;
  earliest: string;
  latest: string;
  require_year: boolean;
  day: string;
  choices: SlotChoice[];
  keypad_prompt: string;
  always_confirm: boolean;
}

export interface Queue {
  name: string;
  channel: Channel;
  customer_idle_seconds: number;
  auto_close_seconds: number;
  preferred_agent_seconds: number;
  agent_idle_seconds: number;
  strategy: Strategy;
  answer: AnswerMode;
  ring_seconds: number;
  wrap_up_seconds: number;
  waiting_max: number;
  wait_seconds_max: number;
  busy_delay_seconds: number;
  unreachable_delay_seconds: number;
  music: string;
  idle_since: IdleSince;
  window: Window;
  window_minutes: number;
  rona: RonaPolicy;
  rona_delay_seconds: number;
  rona_max: number;
  ageing_permille: number;
  tiers: Tier[];
  skills: RequiredSkill[];
  staffing_teams: string[];
  customer_history: CustomerHistoryAudience;
  ring_max: number;
  ring_one_tier: boolean;
  steps: ProgressiveStep[];
  progressive: ProgressiveMode;
  order: Strategy;
  chooser?: ExternalRouterSettings;
  sticky?: Sticky;
  overflow: OverflowStep[];
  join: JoinRule[];
  leave?: Condition;
  leave_action?: Action;
  schedule: string;
  closed?: Action;
  closing: ClosingPolicy;
  keys: KeyAction[];
  announcements: Announcement[];
  callback?: Callback;
  short_abandon_seconds: number;
  service_level_seconds: number;
  service_level_goal_percent: number;
  shrinkage_percent: number;
  occupancy_max_percent: number;
  patience_seconds: number;
  alerts?: AlertSettings;
  wrap_up_max_seconds: number;
  reorder: boolean;
  short_talk_seconds: number;
  going: boolean;
  while_waiting: string;
  after_talk: string;
  recording: string;
  greeting: string;
  whisper: string;
  recording_retention_days: number;
  recording_minimum_retention_days: number;
  mail_to: string[];
  script: string;
  script_fields: ScriptField[];
  screen_pop: string;
  dispositions: string[];
  require_disposition: boolean;
  disposition_examples: DispositionExamples[];
  live_transcripts: boolean;
  disable_picking: boolean;
  caller_id: string;
  voicemail_inbox: string;
}

export interface QueueDetail {
  info?: QueueInfo;
  waiting: WaitingCall[];
  agents: AgentInfo[];
}

export interface QueueDispositions {
  queue: string;
  dispositions: string[];
}

export interface QueueInfo {
  name: string;
  waiting: number;
  offered: number;
  talking: number;
  agents_ready: number;
  agents_logged_in: number;
  agents_total: number;
  longest_wait_ms: number;
  calls_offered: number;
  calls_answered: number;
  calls_abandoned: number;
  strategy: string;
  estimate_low_ms: number;
  estimate_high_ms: number;
  wait_accuracy?: WaitAccuracy;
  callbacks: number;
  open: boolean;
  now?: Counts;
  tenant: string;
  title: string;
  closed_until_ms: number;
  channel: Channel;
}

export interface QueueList {
  queues: QueueInfo[];
}

export interface ReassignEvaluationRequest {
  id: number;
  base_version: number;
  evaluator: string;
  due_days: number;
  by: string;
}

export interface RecentCallList {
  contacts: Contact[];
}

export type RecognitionOutcome = 'RECOGNITION_OUTCOME_UNSPECIFIED' | 'RECOGNITION_OUTCOME_MATCH' | 'RECOGNITION_OUTCOME_UNCERTAIN' | 'RECOGNITION_OUTCOME_NO_MATCH' | 'RECOGNITION_OUTCOME_NO_SPEECH' | 'RECOGNITION_OUTCOME_ENGINE_FAILED';

export interface RecognitionResult {
  outcome: RecognitionOutcome;
  text: string;
  intent: string;
  alternative: string;
  digits: string;
  value: string;
  command: SpeechCommand;
  times: string[];
}

export interface Record {
  at_ms: number;
  call?: CallRecord;
  agent?: AgentRecord;
  decision?: DecisionRecord;
  interval?: IntervalRecord;
  transfer?: TransferRecord;
  audit?: AuditRecord;
  sound?: MediaQualityRecord;
  result?: DispositionRecord;
  message?: VoicemailRecord;
  mail?: MailRecord;
  call_event?: CallEventRecord;
  recording?: RecordingRecord;
  sms_request?: SmsRequestRecord;
  campaign_attempt?: CampaignAttemptRecord;
  permit_watermark?: PermitWatermarkRecord;
  do_not_call?: DoNotCallRecord;
  alert?: AlertRecord;
  conversation_event?: ConversationEventRecord;
  conversation_contact?: ConversationContactRecord;
  tenant: string;
  imported: boolean;
}

export interface RecordBatch {
  records: Record[];
  cursor: string;
  pruned: boolean;
}

export type RecordingAction = 'RECORDING_ACTION_UNSPECIFIED' | 'RECORDING_ACTION_START' | 'RECORDING_ACTION_STOP' | 'RECORDING_ACTION_REFUSE';

export interface RecordingAudioBlock {
  size_bytes: number;
  sha256: string;
  data: string;
  format: string;
  duration_ms?: number;
}

export type RecordingAudioFormat = 'RECORDING_AUDIO_FORMAT_UNSPECIFIED' | 'RECORDING_AUDIO_FORMAT_OGG' | 'RECORDING_AUDIO_FORMAT_WAV';

export type RecordingChannel = 'RECORDING_CHANNEL_UNSPECIFIED' | 'RECORDING_CHANNEL_CUSTOMER' | 'RECORDING_CHANNEL_AGENT';

export type RecordingControl = 'RECORDING_CONTROL_UNSPECIFIED' | 'RECORDING_CONTROL_START' | 'RECORDING_CONTROL_STOP' | 'RECORDING_CONTROL_PAUSE' | 'RECORDING_CONTROL_RESUME';

export interface RecordingDefaults {
  inbound: string;
  outbound: string;
  internal: string;
}

export type RecordingEnd = 'RECORDING_END_UNSPECIFIED' | 'RECORDING_END_ORDERED' | 'RECORDING_END_SILENCE' | 'RECORDING_END_FULL' | 'RECORDING_END_LOST' | 'RECORDING_END_FAILED';

export type RecordingFormat = 'RECORDING_FORMAT_UNSPECIFIED' | 'RECORDING_FORMAT_OPUS' | 'RECORDING_FORMAT_ORIGINAL';

export interface RecordingGap {
  from_ms: number;
  until_ms: number;
  cause: RecordingGapCause;
}

export type RecordingGapCause = 'RECORDING_GAP_CAUSE_UNSPECIFIED' | 'RECORDING_GAP_CAUSE_NOT_RECEIVED' | 'RECORDING_GAP_CAUSE_SPOOL_FULL' | 'RECORDING_GAP_CAUSE_DAMAGED' | 'RECORDING_GAP_CAUSE_NO_KEY' | 'RECORDING_GAP_CAUSE_UNSUPPORTED_CODEC' | 'RECORDING_GAP_CAUSE_NOT_CAPTURED';

export interface RecordingKeyInfo {
  tenant: string;
  version: number;
  state: RecordingKeyState;
  master_key_id: string;
  created_at_ms: number;
}

export interface RecordingKeyList {
  keys: RecordingKeyInfo[];
}

export type RecordingKeyState = 'RECORDING_KEY_STATE_UNSPECIFIED' | 'RECORDING_KEY_STATE_ACTIVE' | 'RECORDING_KEY_STATE_RETIRING' | 'RECORDING_KEY_STATE_RETIRED';

export interface RecordingLegalHold {
  reason: string;
  hold_id: number;
}

export interface RecordingLink {
  url: string;
  link_id: string;
  expires_at_ms: number;
}

export interface RecordingRecord {
  recording: number;
  call: number | string;
  call_started_at_ms: number;
  started_at_ms: number;
  ended_at_ms: number;
  trigger: string;
  direction: string;
  caller: string;
  caller_normal: string;
  number: string;
  queues: string[];
  agents: string[];
  timeline: RecordingSpan[];
  discard: boolean;
  spans_omitted: number;
  language: string;
}

export interface RecordingRetention {
  rules: RetentionRule[];
  grace_days: number;
  impact?: RetentionImpact;
}

export interface RecordingSpan {
  kind: RecordingSpanKind;
  from_ms: number;
  until_ms: number;
  party: string;
  channel: RecordingChannel;
  leg: number;
  detail: string;
}

export type RecordingSpanKind = 'RECORDING_SPAN_KIND_UNSPECIFIED' | 'RECORDING_SPAN_KIND_PARTY' | 'RECORDING_SPAN_KIND_HOLD' | 'RECORDING_SPAN_KIND_PAUSE' | 'RECORDING_SPAN_KIND_MONITOR' | 'RECORDING_SPAN_KIND_SPEECH' | 'RECORDING_SPAN_KIND_NO_AUDIO';

export type RecordingState = 'RECORDING_STATE_UNSPECIFIED' | 'RECORDING_STATE_RECORDING' | 'RECORDING_STATE_PROCESSING' | 'RECORDING_STATE_READY' | 'RECORDING_STATE_QUARANTINED';

export interface RecordingStatus {
  tenants: TenantRecordingStatus[];
}

export type ReencryptRecordingKeysRequest = { [key: string]: never };

export interface ReferLeg {
  call: number | string;
  leg: number;
  tenure: number;
  target?: Target;
  replaces: string;
  with_call: number | string;
  with_leg: number;
  variables: CallVariable[];
  trunk_target: string;
}

export interface RefusedCall {
  number: string;
  source: string;
  trunk: string;
  reason: string;
  sip_status: number;
  times: number;
  first_ms: number;
  last_ms: number;
  gateway: string;
  cause: string;
  tenant: string;
  tenant_number: number;
  has_cdr: boolean;
}

export interface RefusedRecording {
  id: number;
  reason: string;
}

export interface Region {
  name: string;
  numbers: string[];
}

export interface RegisterContact {
  agent: string;
  contact: string;
  expires_seconds: number;
  gateway: string;
  path: string;
  flow: boolean;
  formerly: string;
  reg_id: number;
  is_restored: boolean;
}

export interface ReindexRecordingsRequest {
  page_token: string;
  from_ms: number;
  until_ms: number;
  from: string;
  until: string;
  date: string;
}

export interface ReindexRecordingsResponse {
  page?: ReindexedRecordings;
  next_page_token: string;
}

export interface ReindexedRecordings {
  tenant: string;
  day: string;
  added: number;
  updated: number;
  removed: number;
  unchanged: number;
  failed: number;
  error: string;
}

export interface RejectedCallList {
  rejected_calls: RefusedCall[];
}

export interface ReleaseLegalHoldRequest {
  id: number;
  reason: string;
}

export interface ReleaseQuarantinedRequest {
  ids: number[];
  despite_erasures: boolean;
}

export type RemoveCampaignContactReply = { [key: string]: never };

export interface RemoveCampaignContactRequest {
  name: string;
  contact_id: number;
}

export type RemoveDoNotCallReply = { [key: string]: never };

export interface RemoveDoNotCallRequest {
  number: string;
}

export interface RemoveMessageContentRequest {
  conversation_id: number | string;
  number: number;
  attachment?: number;
}

export interface RemoveRegistryNumbersReply {
  removed: number;
  kept: number;
}

export interface RemoveRegistryNumbersRequest {
  numbers: string[];
  dry_run: boolean;
}

export interface ReopenEvaluationRequest {
  id: number;
  base_version: number;
  by: string;
}

export type RepairTime = { [key: string]: never };

export interface ReplayWebhookReply {
  replayed: number;
}

export interface ReplayWebhookRequest {
  name: string;
  id: string;
  failed: boolean;
  from_ms: number;
  from: string;
}

export interface Report {
  name: string;
  of: ReportSubject;
  only: string[];
  every: ReportFrequency;
  at: string;
  mail_to: string[];
  channel: ChannelFilter;
  columns: string[];
  group_by: ReportGrouping;
  interval: ReportInterval;
  compare_with: ReportComparison;
  list: ReportListKind;
  for_queue: string;
  for_agent: string;
  for_team: string;
}

export interface ReportAlertEmail {
  to: string;
  ask: number;
  retry: boolean;
}

export type ReportComparison = 'REPORT_COMPARISON_UNSPECIFIED' | 'REPORT_COMPARISON_NONE' | 'REPORT_COMPARISON_PREVIOUS' | 'REPORT_COMPARISON_WEEK' | 'REPORT_COMPARISON_FOUR_WEEKS' | 'REPORT_COMPARISON_YEAR';

export interface ReportDroppedHeaders {
  call: number | string;
  reasons: string[];
}

export interface ReportEmailResult {
  message: number;
  ask: number;
  to: string;
  state: MailState;
  why: string;
}

export interface ReportEmergencyCall {
  call: number | string;
  agent: string;
  number: string;
  site: string;
  callback_number: string;
  dialled_at_ms: number;
  is_standalone: boolean;
}

export type ReportFrequency = 'REPORT_EVERY_UNSPECIFIED' | 'REPORT_EVERY_DAY' | 'REPORT_EVERY_WEEK' | 'REPORT_EVERY_MONTH';

export interface ReportGatewayCrash {
  gateway: string;
  incarnation: number;
  call: number | string;
  leg: number;
}

export interface ReportGatewayOverload {
  gateway: string;
  incarnation: number;
  overloaded: boolean;
  fault: GatewayFault;
}

export type ReportGrouping = 'REPORT_GROUPING_UNSPECIFIED' | 'REPORT_GROUPING_NAME' | 'REPORT_GROUPING_NONE' | 'REPORT_GROUPING_CHANNEL';

export interface ReportHttpLookup {
  call: number | string;
  ask: number;
  ok: boolean;
  values: CallVariable[];
}

export type ReportInterval = 'REPORT_INTERVAL_UNSPECIFIED' | 'REPORT_INTERVAL_PERIOD' | 'REPORT_INTERVAL_QUARTER_HOUR' | 'REPORT_INTERVAL_HALF_HOUR' | 'REPORT_INTERVAL_HOUR' | 'REPORT_INTERVAL_DAY' | 'REPORT_INTERVAL_WEEK' | 'REPORT_INTERVAL_MONTH' | 'REPORT_INTERVAL_HOUR_OF_WEEK';

export interface ReportLegQuality {
  call: number | string;
  leg: number;
  owner_epoch: number;
  quality?: LegMediaQuality;
  silence_suppression: SilenceSuppression;
}

export interface ReportList {
  mails: ReportMail[];
}

export type ReportListKind = 'REPORT_LIST_KIND_UNSPECIFIED' | 'REPORT_LIST_KIND_NONE' | 'REPORT_LIST_KIND_AGENT_ACTIVITY' | 'REPORT_LIST_KIND_DISPOSITIONS' | 'REPORT_LIST_KIND_BREAKS' | 'REPORT_LIST_KIND_IVR_STEPS' | 'REPORT_LIST_KIND_CATEGORIES' | 'REPORT_LIST_KIND_UNMATCHED_SPEECH' | 'REPORT_LIST_KIND_CALL_QUALITY';

export interface ReportMachineDetection {
  call: number | string;
  leg: number;
  owner_epoch: number;
  result: MachineDetectionResult;
  silence_ms: number;
}

export interface ReportMail {
  tenant: string;
  report: string;
  to: string;
  since_ms: number;
  day: number;
  state: MailState;
  tries: number;
  due_ms: number;
  begun_ms: number;
  why: string;
}

export interface ReportMessageDeliveryRequest {
  conversation_id: number | string;
  number: number;
  delivery: MessageDeliveryState;
  error: string;
}

export interface ReportRecordingCode {
  call: number | string;
  leg: number;
  tenure: number;
  control: RecordingControl;
  number: number;
  delay_ms: number;
  has_resumed: boolean;
}

export interface ReportSpeech {
  call: number | string;
  leg: number;
  owner_epoch: number;
  number: number;
  result?: RecognitionResult;
}

export type ReportSubject = 'REPORT_OF_UNSPECIFIED' | 'REPORT_OF_QUEUE' | 'REPORT_OF_NUMBER' | 'REPORT_OF_AGENT' | 'REPORT_OF_TEAM' | 'REPORT_OF_REGION';

export interface RequestCallback {
  call: number | string;
  number: string;
}

export interface RequiredSkill {
  skill: string;
  level: number;
}

export interface ResendEmailRequest {
  message: number;
  all: boolean;
}

export interface ResendMail {
  message: number;
}

export interface ResendReportRequest {
  name: string;
}

export type ResetSsoReply = { [key: string]: never };

export interface ResetSsoRequest {
  name: string;
}

export type ResetTotpReply = { [key: string]: never };

export interface ResetTotpRequest {
  name: string;
}

export interface ResolveDigits {
  call: number | string;
  digit?: RevealedDigit;
  matches?: SecretMatches;
  lost?: boolean;
}

export interface RestoreVersionRequest {
  number: number;
  dry_run: boolean;
  by: string;
  note: string;
}

export interface RetainedRecording {
  id: number;
  legal_holds: RecordingLegalHold[];
  retained_until_ms: number;
}

export interface RetentionImpact {
  affected_recordings: number;
  expiring_recordings: number;
}

export interface RetentionPeriod {
  days: number;
  minimum_days: number;
}

export interface RetentionRule {
  queue: string;
  current?: RetentionPeriod;
  pending?: RetentionPeriod;
  effective_at_ms: number;
  changed_in_version: number;
}

export interface RetiredName {
  name: string;
  customer_history: CustomerHistoryAudience;
}

export type RetryAction = 'RETRY_ACTION_UNSPECIFIED' | 'RETRY_ACTION_RETRY' | 'RETRY_ACTION_DONE' | 'RETRY_ACTION_DO_NOT_CALL';

export interface RetryRule {
  outcome: AttemptOutcome;
  disposition: string;
  action: RetryAction;
  delay_minutes: number;
  attempts_max: number;
}

export interface ReturnCall {
  call: number | string;
  leg: number;
  tenure: number;
}

export interface RevealedDigit {
  reference: string;
  digit: string;
}

export interface ReviewSmsRequest {
  id: number;
  decision: string;
}

export interface ReviewSummaryRequest {
  id: number;
  reason: string;
  outcome: string;
  follow_up: string;
}

export interface RevokePermits {
  campaign: string;
  numbers: string[];
}

export interface RevokeTokenRequest {
  name: string;
  by: string;
}

export interface RevokedToken {
  unconfirmed_nodes: string[];
}

export interface Role {
  name: string;
  base: UserRole;
  scopes: string[];
}

export type RonaPolicy = 'RONA_POLICY_UNSPECIFIED' | 'RONA_POLICY_NOT_READY' | 'RONA_POLICY_STAY_READY';

export interface RotateRecordingKeyRequest {
  force: boolean;
}

export interface RoutingProfile {
  name: string;
  queues: Membership[];
  skills: SkillLevel[];
}

export interface RtpStatistics {
  packets: number;
  told: boolean;
  lost: number;
  jitter_ms: number;
  late: number;
  mos_x100: number;
  worst_mos_x100: number;
  worst_at_ms: number;
  no_audio_ms: number;
}

export type SamplingDirection = 'SAMPLING_DIRECTION_UNSPECIFIED' | 'SAMPLING_DIRECTION_INBOUND' | 'SAMPLING_DIRECTION_OUTBOUND' | 'SAMPLING_DIRECTION_INTERNAL';

export type SamplingPeriod = 'SAMPLING_PERIOD_UNSPECIFIED' | 'SAMPLING_PERIOD_DAY' | 'SAMPLING_PERIOD_WEEK' | 'SAMPLING_PERIOD_MONTH';

export type SamplingRecording = 'SAMPLING_RECORDING_UNSPECIFIED' | 'SAMPLING_RECORDING_PRESENT' | 'SAMPLING_RECORDING_ABSENT';

export interface SamplingRule {
  name: string;
  form: string;
  evaluators: string[];
  percent: number;
  calls_per_agent: number;
  period: SamplingPeriod;
  due_days: number;
  queues: string[];
  teams: string[];
  agents: string[];
  direction: SamplingDirection;
  dispositions: string[];
  min_talk_seconds: number;
  max_talk_seconds: number;
  recording: SamplingRecording;
  categories: string[];
  channel: ChannelFilter;
}

export interface SaveFlowDraftRequest {
  flow: string;
  documents: DraftDocument[];
  etag: string;
  by: string;
}

export type SaveReportReply = { [key: string]: never };

export interface SaveReportRequest {
  name: string;
  report: string;
  query: string;
  shared: boolean;
}

export interface SavedReply {
  name: string;
  text: string;
  shortcut: string;
  queues: string[];
  questions: string[];
  link: string;
}

export interface SavedReplyInfo {
  name: string;
  title: string;
  text: string;
  queues: string[];
  shortcut: string;
  link: string;
}

export interface SavedReport {
  name: string;
  report: string;
  query: string;
  shared: boolean;
  saved_at_ms: number;
  owner: string;
  owner_title: string;
}

export interface SavedReportList {
  reports: SavedReport[];
}

export interface Schedule {
  name: string;
  zone: string;
  hours: Hours[];
  dates: DateHours[];
  seasons: Season[];
  calendars: string[];
}

export interface ScheduleCampaignCallbackRequest {
  name: string;
  call_id: number | string;
  contact_id: number;
  due_at_ms: number;
  due_at: string;
  agent: string;
}

export interface ScheduleInfo {
  name: string;
  title: string;
  open: boolean;
  because: string;
  until_ms: number;
  closed_until_ms: number;
  ways: ScheduleRoute[];
  at_ms: number;
  tenant: string;
  is_shared: boolean;
}

export interface ScheduleList {
  schedules: ScheduleInfo[];
}

export interface ScheduleRoute {
  number: string;
  goes: string;
}

export interface ScheduledCallback {
  queue: string;
  number?: ComputedTarget;
  at: string;
  at_expr: string;
}

export type ScimAccess = 'SCIM_ACCESS_UNSPECIFIED' | 'SCIM_ACCESS_EXCEPT_ADMINS' | 'SCIM_ACCESS_ALL_USERS' | 'SCIM_ACCESS_DISABLED';

export interface ScimRecord {
  id: string;
  unique_name: string;
  external_id: string;
  attributes: string;
  created_at_ms: number;
  modified_at_ms: number;
  groups: string[];
  team_from_groups: boolean;
  role_from_groups: boolean;
  refused_action: string;
}

export interface ScopedLegalHold {
  id: number;
  reason: string;
  customer: string;
  agent: string;
  from_ms: number;
  until_ms: number;
  created_at_ms: number;
  customer_spellings: string[];
}

export interface ScoredAnswer {
  question: string;
  answer: string;
  score?: number;
  critical_failure: boolean;
}

export interface ScriptAnswer {
  field: string;
  value: string;
  label: string;
  format: AnswerFormat;
  agent: string;
  set_at_ms: number;
}

export interface ScriptField {
  name: string;
  label: string;
  format: AnswerFormat;
  choices: string[];
  required: boolean;
}

export interface SearchContactsRequest {
  caller: string;
  number: string;
  agent: string;
  queue: string;
  disposition: string;
  direction: string;
  outcome: string;
  min_duration_ms: number;
  max_duration_ms: number;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
  category: string;
  result: string;
  figure: string;
  visit_outcome: string;
  team: string;
  include_notes: boolean;
  include_variables: boolean;
  channel: ChannelFilter;
  conversation_id: string;
}

export interface SearchContactsResponse {
  contacts: ContactRecord[];
  next_page_token: string;
}

export interface SearchConversationsRequest {
  text: string;
  customer: string;
  inbox: string;
  channel?: Channel;
  queue: string;
  agent: string;
  state: ConversationState;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface SearchConversationsResponse {
  conversations: Conversation[];
  next_page_token: string;
}

export interface SearchCursor {
  shard: number;
  index: number;
}

export interface SearchTranscriptsRequest {
  query: string;
  speaker: string;
  source: string;
  category: string;
  agent: string;
  queue: string;
  call_id: number | string;
  from: string;
  until: string;
  date: string;
  page_size: number;
  page_token: string;
}

export interface SearchTranscriptsResponse {
  transcripts: Transcript[];
  next_page_token: string;
}

export interface Season {
  from_month: number;
  from_day: number;
  to_month: number;
  to_day: number;
  hours: Hours[];
}

export interface SecretMatches {
  references: string;
  patterns: string[];
}

export interface SectionScore {
  name: string;
  score?: number;
}

export type SegmentKind = 'SEGMENT_KIND_UNSPECIFIED' | 'SEGMENT_KIND_IVR' | 'SEGMENT_KIND_QUEUE' | 'SEGMENT_KIND_RING' | 'SEGMENT_KIND_TALK' | 'SEGMENT_KIND_HOLD' | 'SEGMENT_KIND_CONSULT' | 'SEGMENT_KIND_TRANSFER' | 'SEGMENT_KIND_CONFERENCE';

export interface SendConversationMessageRequest {
  conversation_id: number | string;
  id: string;
  text: string;
  note: boolean;
  attachments: ConversationAttachment[];
  to: string[];
  cc: string[];
  forward: number;
}

export interface SendSmsRequest {
  to: string;
  text: string;
  template: string;
  variables: CallVariable[];
  provider: string;
  call_id: number | string;
  idempotency_key: string;
  dry_run: boolean;
  purpose: ContactPurpose;
}

export interface SentenceMatch {
  recognition?: RecognitionResult;
  explanation?: IntentExplanation;
}

export type ServiceLevelResult = 'SERVICE_LEVEL_RESULT_UNSPECIFIED' | 'SERVICE_LEVEL_RESULT_MET' | 'SERVICE_LEVEL_RESULT_MISSED' | 'SERVICE_LEVEL_RESULT_EXCLUDED';

export interface Session {
  token: string;
  name: string;
  tenant: string;
  embed_origin: string;
  title: string;
  login_name: string;
  role: string;
  team: string;
  supervised_teams: string[];
  until_ms: number;
  phone?: PhoneLogin;
  breaks: string[];
  results: string[];
  zone: string;
  cluster_version: number;
  queues: { [key: string]: string };
  destinations: { [key: string]: string };
  text_queues: TextQueue[];
  queue_dispositions: QueueDispositions[];
  has_sms_provider: boolean;
  needs_setup: boolean;
  at_ms: number;
  idle_timeout_minutes: number;
  ends_at_ms: number;
  challenge?: TotpChallenge;
  role_units: string[];
  scopes: string[];
}

export type SessionsEnded = { [key: string]: never };

export interface SetAgentDisposition {
  agent: string;
  result: string;
  note: string;
}

export interface SetAlertSettingsRequest {
  queue: string;
  settings?: AlertSettings;
  by: string;
}

export interface SetClusterVersion {
  version: number;
}

export interface SetConversationDisposition {
  disposition: string;
  note: string;
}

export interface SetDisposition {
  agent: string;
  call_id: number | string;
  result: string;
  note: string;
  answers: ScriptAnswer[];
  answers_only: boolean;
  revision: number;
}

export interface SetForecastOverrideRequest {
  queue: string;
  date: string;
  excluded: boolean;
  calls_percent: number;
  aht_percent: number;
  note: string;
}

export interface SetImportMappingsRequest {
  files: FileMapping[];
  activities: ActivityMapping[];
  delete_files: string[];
  delete_activities: string[];
}

export interface SetLegalHoldRequest {
  id: number;
  reason: string;
}

export interface SetMobileForwardingRequest {
  name: string;
  number: string;
  when: MobileWhen;
  after_seconds: number;
  by: string;
}

export type SetNoticeReply = { [key: string]: never };

export interface SetNoticeRequest {
  text: string;
  until_ms: number;
  until: string;
}

export interface SetPasswordReply {
  unconfirmed_nodes: string[];
}

export interface SetPasswordRequest {
  name: string;
  password: string;
  clear: boolean;
}

export interface SetSsoSecretRequest {
  secret: string;
}

export interface SetSwitchRequest {
  name: string;
  on: boolean;
  by: string;
}

export interface SetTypingRequest {
  conversation_id: number | string;
}

export type SetTypingResponse = { [key: string]: never };

export interface SetWallboardRequest {
  name: string;
  end: boolean;
}

export interface SetWebhookAuthorizationRequest {
  name: string;
  value: string;
  by: string;
}

export interface SetWebhookSigningKeyRequest {
  name: string;
  key: string;
  keep_current: boolean;
  by: string;
}

export interface ShardInfo {
  id: number;
  leader: string;
  replicas: string[];
  term: number;
  committed: number;
  applied: number;
  role: string;
  config_version: number;
}

export interface ShardList {
  shards: ShardInfo[];
}

export interface ShiftActivity {
  agent: string;
  date: string;
  start: string;
  end: string;
  activity: string;
  queues: string[];
  channels: Channel[];
  kind: string;
}

export interface ShiftImport {
  shifts: number;
  agents: number;
  replaced: number;
  first_date: string;
  last_date: string;
  time_zone: string;
  work_hours: number;
  other_activities: string[];
  warnings: string[];
  unknown_names: string[];
}

export interface ShiftList {
  shifts: ShiftActivity[];
  next_page_token: string;
}

export interface ShiftRow {
  agent: string;
  start: string;
  end: string;
  activity: string;
  row: number;
  agent_alternative: string;
}

export type ShortAbandonRule = 'SHORT_ABANDON_RULE_UNSPECIFIED' | 'SHORT_ABANDON_RULE_EXCLUDED' | 'SHORT_ABANDON_RULE_MISSED' | 'SHORT_ABANDON_RULE_MET';

export type SilenceSuppression = 'SILENCE_SUPPRESSION_UNSPECIFIED' | 'SILENCE_SUPPRESSION_WITHOUT_RTCP' | 'SILENCE_SUPPRESSION_WITH_RTCP';

export interface SimulateStaffingRequest {
  queue: string;
  date: string;
  interval: string;
}

export interface SimulatedInterval {
  start: string;
  calls: number;
  service_level?: number;
  abandonment_rate?: number;
  asa_seconds?: number;
}

export interface SipLadderStep {
  at_ms: number;
  sent: boolean;
  method: string;
  status: number;
  times: number;
}

export interface SipMessage {
  transport: string;
  far: string;
  sent: boolean;
  text: string;
}

export interface SipTraceEntry {
  at_us: number;
  message?: SipMessage;
  order?: OrderReceived;
  command?: CommandCompleted;
}

export type SipTransport = 'SIP_TRANSPORT_UNSPECIFIED' | 'SIP_TRANSPORT_UDP' | 'SIP_TRANSPORT_TCP' | 'SIP_TRANSPORT_TLS';

export interface Site {
  name: string;
  street: string;
  house_number: string;
  floor: string;
  room: string;
  city: string;
  state: string;
  postal_code: string;
  country: string;
  callback_number: string;
  notify: string[];
}

export interface Skill {
  name: string;
}

export interface SkillLevel {
  skill: string;
  level: number;
}

export interface SkippedConversation {
  conversation_id: number | string;
  reason: string;
}

export interface SlotChoice {
  value: string;
  synonyms: string[];
  confirm_prompt: string;
}

export type SlotType = 'SLOT_TYPE_UNSPECIFIED' | 'SLOT_TYPE_DATE' | 'SLOT_TYPE_TIME' | 'SLOT_TYPE_AMOUNT' | 'SLOT_TYPE_CHOICE' | 'SLOT_TYPE_TEXT';

export interface SmppSettings {
  host: string;
  port: number;
  tls: boolean;
  system_id: string;
  secret: string;
  system_type: string;
  separate_binds: boolean;
  receiver_port: number;
  default_alphabet: SmscAlphabet;
}

export type SmsCallbackReply = { [key: string]: never };

export interface SmsCallbackRequest {
  tenant: string;
  provider: string;
  key: string;
  fields: { [key: string]: string };
  signature: string;
  signed_body: string;
}

export interface SmsCallbackSettings {
  secret: string;
  id_field: string;
  from_field: string;
  to_field: string;
  text_field: string;
  status_field: string;
  delivered: string[];
  undelivered: string[];
  error_field: string;
  keyword_field: string;
  twilio_signature_url: string;
  media_field: string;
}

export interface SmsHttpField {
  name: string;
  value: string;
  secret: string;
}

export interface SmsHttpSettings {
  url: string;
  headers: SmsHttpField[];
  form: SmsHttpField[];
  body: string;
  user: string;
  secret: string;
  id_path: string;
  callback?: SmsCallbackSettings;
  error_path: string;
  opt_out_errors: string[];
  invalid_number_errors: string[];
}

export interface SmsMessage {
  id: number;
  direction: string;
  number: string;
  local_number: string;
  text: string;
  state: string;
  error: string;
  segments: number;
  provider: string;
  template: string;
  sent_by: string;
  call_id: number | string;
  campaign: string;
  created_at_ms: number;
  updated_at_ms: number;
  intent: string;
  review: string;
  reviewed_by: string;
}

export interface SmsMessageList {
  messages: SmsMessage[];
  next_page_token: string;
}

export interface SmsProvider {
  name: string;
  sender: string;
  smpp?: SmppSettings;
  http?: SmsHttpSettings;
  default: boolean;
  segments_per_second_max: number;
  concurrency_max: number;
  timeout_seconds: number;
  opt_out_keywords: string[];
  opt_in_keywords: string[];
  help_keywords: string[];
  opt_out_reply: string;
  opt_in_reply: string;
  help_reply: string;
  provider_keywords: string[];
  other_senders: string[];
}

export interface SmsProviderList {
  providers: SmsProviderStatus[];
}

export interface SmsProviderStatus {
  name: string;
  protocol: string;
  state: string;
  error: string;
  queued: number;
}

export interface SmsRequestRecord {
  call: number | string;
  to: string;
  template: string;
  provider: string;
  variables: CallVariable[];
  campaign: string;
}

export interface SmsStep {
  template: string;
  to: string;
  provider: string;
}

export interface SmsTemplate {
  name: string;
  text: string;
  purpose: ContactPurpose;
}

export interface SmsTemplateInfo {
  name: string;
  title: string;
  text: string;
  placeholders: string[];
}

export interface SmsTemplateList {
  templates: SmsTemplateInfo[];
}

export type SmscAlphabet = 'SMSC_ALPHABET_UNSPECIFIED' | 'SMSC_ALPHABET_GSM' | 'SMSC_ALPHABET_LATIN1';

export interface SourceFile {
  name: string;
  text: string;
}

export interface SpeakNameRequest {
  name: string;
  language: string;
  tenant_number: number;
  is_sentence: boolean;
}

export type Speaker = 'SPEAKER_UNSPECIFIED' | 'SPEAKER_CUSTOMER' | 'SPEAKER_AGENT';

export interface Speech {
  parts: SpeechPart[];
}

export type SpeechCommand = 'SPEECH_COMMAND_UNSPECIFIED' | 'SPEECH_COMMAND_AGENT' | 'SPEECH_COMMAND_REPEAT' | 'SPEECH_COMMAND_WAIT';

export interface SpeechGrammar {
  language: string;
  intents: GrammarIntent[];
  out_of_scope: string[];
  confirm_threshold: number;
  route_threshold: number;
  route_margin: number;
  digits_min: number;
  digits_max: number;
  slot_type: SlotType;
  today: string;
  prefers_past: boolean;
  country: string;
  accepts_commands: boolean;
  offered_answer: string;
  accepts_wait: boolean;
  requires_year: boolean;
}

export interface SpeechIntent {
  name: string;
  phrases: string[];
  action?: Action;
  confirm_prompt: string;
  always_confirm: boolean;
}

export interface SpeechPart {
  prompt: string;
  spoken: SpokenAs;
  value: string;
  text: PromptTranslation[];
}

export interface Split {
  branches: SplitBranch[];
}

export interface SplitBranch {
  percent: number;
  action?: Action;
}

export type SpokenAs = 'SPOKEN_AS_UNSPECIFIED' | 'SPOKEN_AS_NUMBER' | 'SPOKEN_AS_DIGITS' | 'SPOKEN_AS_MONEY' | 'SPOKEN_AS_TIME' | 'SPOKEN_AS_DATE' | 'SPOKEN_AS_MINUTES' | 'SPOKEN_AS_NAME';

export type Srtp = 'SRTP_UNSPECIFIED' | 'SRTP_WITH_TLS' | 'SRTP_NO' | 'SRTP_OFFERED' | 'SRTP_REQUIRED';

export interface SsoSecretSet {
  name: string;
}

export interface SsoTestResult {
  authorization_endpoint: string;
}

export interface StaffingAssumptions {
  service_level_goal_percent: number;
  service_level_seconds: number;
  shrinkage_percent: number;
  occupancy_max_percent: number;
  patience_seconds: number;
  concurrency: number;
}

export interface StaffingOptions {
  can_change: boolean;
  queues: StaffingQueue[];
  skills: { [key: string]: string };
}

export interface StaffingQueue {
  name: string;
  title: string;
  required_skills: SkillLevel[];
  may_add_temporarily: boolean;
  may_add_permanently: boolean;
  is_borrowed: boolean;
}

export interface StaffingSimulation {
  intervals: SimulatedInterval[];
  service_level?: number;
  queues: number;
  agents: number;
  runs: number;
  warnings: ForecastWarning[];
}

export interface StarCode {
  code: string;
  act: StarCodeAction;
  reason: string;
}

export type StarCodeAction = 'CODE_ACT_UNSPECIFIED' | 'CODE_ACT_LOG_IN' | 'CODE_ACT_LOG_OUT' | 'CODE_ACT_READY' | 'CODE_ACT_NOT_READY' | 'CODE_ACT_END_WRAP_UP' | 'CODE_ACT_PICK_UP' | 'CODE_ACT_LISTEN' | 'CODE_ACT_WHISPER' | 'CODE_ACT_BARGE' | 'CODE_ACT_TAKE_OVER' | 'CODE_ACT_FOLLOW' | 'CODE_ACT_STOP_MONITORING' | 'CODE_ACT_CLOSE' | 'CODE_ACT_OPEN' | 'CODE_ACT_RESULT' | 'CODE_ACT_MESSAGES';

export interface StartConversationRequest {
  inbox: string;
  to: string;
  id: string;
  text: string;
  attachments: ConversationAttachment[];
  name: string;
  subject: string;
  cc: string[];
}

export interface StartEvaluationRequest {
  call_id: string;
  contact_id: number;
  form: string;
  agent: string;
  evaluator: string;
  due_days: number;
  by: string;
}

export type StartLeadership = { [key: string]: never };

export type StartState = 'START_STATE_UNSPECIFIED' | 'START_STATE_READY' | 'START_STATE_NOT_READY' | 'START_STATE_LOGGED_OUT';

export interface StatsReply {
  rows: IntervalRecord[];
  at_ms: number;
  complete: boolean;
}

export interface StatsRequest {
  subject: string;
  name: string;
  from_ms: number;
  until_ms: number;
  from: string;
  until: string;
  date: string;
  intervals: boolean;
  interval_minutes: number;
  together: boolean;
  channel: ChannelFilter;
}

export interface Status {
  cluster: string;
  config_version: number;
  nodes_up: number;
  nodes_total: number;
  shards_led: number;
  shards_total: number;
  gateways_up: number;
  gateways_total: number;
  calls_waiting: number;
  calls_talking: number;
  agents_ready: number;
  agents_total: number;
  at_ms: number;
  answered_by: string;
  has_no_worker: boolean;
  history?: HistoryExportStatus;
  quarantined_tenants: QuarantinedTenant[];
  dependencies: DependencyStatus[];
  time_zone: string;
  faults: string[];
  sms_waiting: number;
  sms_spool_left_ms?: number;
  spool_left_ms?: number;
  losses: DataLoss[];
  is_rehearsal: boolean;
}

export interface StatusFrame {
  status?: Status;
  nodes: NodeInfo[];
  shards: ShardInfo[];
  gateways: GatewayInfo[];
  queues: QueueInfo[];
  queues_first: number;
  queues_total: number;
  fault: string;
}

export interface StepRecord {
  flow: string;
  step: number;
  from_ms: number;
  pressed: string;
  speech_error: string;
  utterances: Utterance[];
}

export interface Sticky {
  window_seconds: number;
  wait_seconds: number;
  on: boolean;
}

export interface StickyEntry {
  agent: string;
  at_ms: number;
}

export interface StopMonitoringRequest {
  supervisor: string;
  by: string;
}

export interface StoreErasure {
  store: string;
  state: ErasureState;
  found: number;
  detail: string;
}

export interface StoredAudioFile {
  sound: string;
  length_ms: number;
}

export interface StoredAuditRecord {
  line?: AuditLine;
  has_predecessor: boolean;
}

export interface StoredAuditRecordList {
  records: StoredAuditRecord[];
  next_page_token: string;
  expired_before_ms: number;
  is_available: boolean;
}

export type Strategy = 'STRATEGY_UNSPECIFIED' | 'STRATEGY_LONGEST_IDLE' | 'STRATEGY_ROUND_ROBIN' | 'STRATEGY_LINEAR' | 'STRATEGY_FEWEST_CALLS' | 'STRATEGY_LEAST_TALK' | 'STRATEGY_LEAST_OCCUPIED' | 'STRATEGY_MOST_SKILLED' | 'STRATEGY_RANDOM' | 'STRATEGY_WEIGHTED_RANDOM' | 'STRATEGY_RING_ALL' | 'STRATEGY_PROGRESSIVE' | 'STRATEGY_EXTERNAL';

export interface StreamRecordsRequest {
  cursor: string;
  kinds: string[];
  follow: boolean;
  batch_max: number;
  shards: number[];
  from_ms: number;
  from: string;
}

export interface SubmitEvaluationRequest {
  id: number;
  base_version: number;
  by: string;
}

export interface SuggestSummaryRequest {
  call_id: number | string;
  conversation_id: number | string;
  is_handover: boolean;
  queue: string;
}

export interface SuggestedReplies {
  replies: SavedReplyInfo[];
  problem: string;
  is_configured: boolean;
}

export interface SuggestedSummary {
  summary?: ContactSummary;
  problem: string;
}

export interface SuggestionReport {
  rows: SuggestionReportRow[];
}

export interface SuggestionReportRow {
  queue: string;
  summaries: number;
  accepted: number;
  edited: number;
  dismissed: number;
  dispositions: number;
  dispositions_chosen: number;
}

export interface SummaryList {
  summaries: ContactSummary[];
}

export type SummaryState = 'SUMMARY_STATE_UNSPECIFIED' | 'SUMMARY_STATE_SUGGESTED' | 'SUMMARY_STATE_ACCEPTED' | 'SUMMARY_STATE_EDITED' | 'SUMMARY_STATE_DISMISSED';

export interface SummaryStatement {
  text: string;
  citations: number[];
}

export interface SurveyAnswer {
  queue: string;
  agent: string;
  score: number;
  at_ms: number;
}

export interface Switch {
  name: string;
  activation?: SwitchActivation;
}

export interface SwitchActivation {
  by: string;
  at_ms: number;
}

export interface SwitchInfo {
  name: string;
  title: string;
  on: boolean;
  by: string;
  since_ms: number;
  is_own: boolean;
}

export interface SwitchList {
  switches: SwitchInfo[];
}

export interface SwitchQueueRequest {
  name: string;
  until: string;
  until_ms: number;
}

export interface SwitchScheduleRequest {
  name: string;
  until: string;
  until_ms: number;
}

export interface Table {
  name: string;
  columns: TableColumn[];
  rows: TableRow[];
}

export interface TableColumn {
  name: string;
  type: ColumnType;
}

export interface TableRow {
  key: string;
  cells: string[];
}

export interface TakeNext {
  agent: string;
  by: string;
}

export type TakeOverConversation = { [key: string]: never };

export interface Target {
  agent?: string;
  queue?: string;
  number?: string;
  sip?: string;
  flow?: string;
  message?: Mailbox;
}

export interface Team {
  name: string;
  queues: Membership[];
  skills: SkillLevel[];
  wrap_up_seconds: number;
  capacity: number;
  channels?: ChannelCapacity;
  calls_out: string[];
}

export interface TemporaryAssignment {
  queue: string;
  skill: string;
  removed: boolean;
  tier: number;
  weight: number;
  level: number;
  since_ms: number;
  until_ms: number;
  by: string;
}

export interface Tenant {
  name: string;
  placement: string;
}

export interface TenantRecordingStatus {
  tenant: string;
  pending_manifests: number;
  failing_manifests: number;
  locked_recordings: number;
  pending_reindexes: number;
}

export interface TestFlowReply {
  errors: DocumentError[];
  events: FlowTestEvent[];
  steps: StepRecord[];
  awaits: string;
  current_step?: StepRecord;
  variables: CallVariable[];
  accepts_speech: boolean;
  notices: string[];
}

export interface TestFlowRequest {
  flow: string;
  files: SourceFile[];
  caller: string;
  at: string;
  inputs: FlowTestInput[];
  forwarded_from: string;
  number: string;
}

export type TestSsoRequest = { [key: string]: never };

export interface TestWebhookRequest {
  name: string;
}

export interface TextFlowAdvance {
  conversation: number | string;
  state?: TextFlowState;
  notices: string[];
  wait_ms?: number;
  queue?: string;
  closed_after?: number;
  agent: string;
}

export interface TextFlowPosition {
  flow: string;
  step: number;
}

export interface TextFlowState {
  turn: number;
  stack: TextFlowPosition[];
  asked_after: number;
  tries: number;
  variables: CallVariable[];
  skills: RequiredSkill[];
  language: string;
  priority: number;
  boost_seconds: number;
}

export interface TextQueue {
  name: string;
  title: string;
  channel: Channel;
  script: string;
}

export interface Tier {
  tier: number;
  after_seconds: number;
}

export interface TimedRoute {
  schedule: string;
  queue: string;
}

export interface TokenInfo {
  name: string;
  tenant: string;
  role: string;
  scopes: string[];
  created_at_ms: number;
  created_by: string;
  expires_at_ms: number;
  requests_per_minute: number;
  units: string[];
}

export interface TokenList {
  tokens: TokenInfo[];
}

export interface TotpChallenge {
  new_seed: string;
  new_seed_uri: string;
}

export interface Transcript {
  tenant: string;
  source: string;
  recording_id: number;
  voicemail_id: number;
  call_id: number | string;
  state: string;
  error: string;
  started_at_ms: number;
  duration_ms: number;
  language: string;
  caller: string;
  queue: string;
  agent: string;
  segments: TranscriptSegment[];
  categories: string[];
  metrics?: ConversationMetrics;
}

export interface TranscriptSegment {
  offset_ms: number;
  duration_ms: number;
  speaker: string;
  party: string;
  text: string;
  highlights: string[];
}

export type TranscriptionPolicy = 'TRANSCRIPTION_POLICY_UNSPECIFIED' | 'TRANSCRIPTION_POLICY_ALL' | 'TRANSCRIPTION_POLICY_RECORDINGS' | 'TRANSCRIPTION_POLICY_VOICEMAIL' | 'TRANSCRIPTION_POLICY_NEVER';

export interface TransferCall {
  call: number | string;
  agent: string;
  target?: Target;
}

export interface TransferConversation {
  queue: string;
  agent: string;
}

export interface TransferRecord {
  call: number | string;
  agent: string;
  kind: string;
  target: string;
  result: string;
}

export interface Trunk {
  name: string;
  addresses: string[];
  hosts: TrunkHost[];
  prefixes: string[];
  priority: number;
  weight: number;
  calls_max: number;
  calls_per_second_max: number;
  options_seconds: number;
  login?: TrunkLogin;
  registration?: TrunkRegistration;
  assert_identity: boolean;
  diversion: boolean;
  domain: string;
  codecs: string[];
  srtp: Srtp;
  country: string;
  numbers: TrunkNumberFormat;
  dtmf_mode: DtmfMode;
  inbound_e164: boolean;
  campaign_percent: number;
  profile: CarrierProfile;
  from_user: FromUser;
  preferred_identity: boolean;
  user_phone: boolean;
  account_header: string;
  agent_domain: string;
  accept_headers: CallVariable[];
  send_headers: CallVariable[];
  transfer: TrunkTransfer;
  accept_refer: boolean;
}

export interface TrunkHost {
  host: string;
  port: number;
  transport: SipTransport;
  priority: number;
  weight: number;
}

export interface TrunkLogin {
  user: string;
  realm: string;
  ha1_md5: string;
  ha1_sha256: string;
}

export type TrunkNumberFormat = 'NUMBER_FORM_UNSPECIFIED' | 'NUMBER_FORM_AS_DIALLED' | 'NUMBER_FORM_INTERNATIONAL' | 'NUMBER_FORM_NATIONAL' | 'NUMBER_FORM_INTERNATIONAL_DIGITS';

export type TrunkRefusal = 'TRUNK_REFUSAL_UNSPECIFIED' | 'TRUNK_REFUSAL_LIMIT' | 'TRUNK_REFUSAL_NO_ROUTE';

export interface TrunkRegistration {
  aor: string;
  expires_seconds: number;
}

export type TrunkTransfer = 'TRUNK_TRANSFER_UNSPECIFIED' | 'TRUNK_TRANSFER_BRIDGE' | 'TRUNK_TRANSFER_REFER';

export interface UnblockSenderRequest {
  inbox: string;
  address: string;
}

export type UnblockSenderResponse = { [key: string]: never };

export interface Unit {
  name: string;
  numbers: string[];
}

export type UnlinkSsoReply = { [key: string]: never };

export interface UnlinkSsoRequest {
  name: string;
  all: boolean;
}

export interface UnmatchedSpeechReport {
  rows: UnmatchedSpeechRow[];
}

export interface UnmatchedSpeechRow {
  flow: string;
  step: number;
  text: string;
  count: number;
  last_at_ms: number;
  declined_intent: string;
}

export interface UpdateAlerts {
  revision: number;
  measurements: AlertMeasurement[];
}

export interface UpdateCampaignContactRequest {
  name: string;
  contact_id: number;
  numbers: string[];
  contact_name?: string;
  time_zone?: string;
  data: { [key: string]: string };
}

export interface UpdateDispositionRequest {
  name: string;
  call: string;
  disposition?: string;
  note?: string;
  base_note?: string;
  answers: { [key: string]: string };
}

export interface UpdateTextPresence {
  connected_agents: string[];
  disconnected_agents: string[];
  visitors: VisitorChange[];
}

export interface UpdatedDisposition {
  call: string;
  disposition: string;
  note: string;
  answers: { [key: string]: string };
}

export interface UsePasswordLinkRequest {
  token: string;
  password: string;
}

export type UserRole = 'PERSON_ROLE_UNSPECIFIED' | 'PERSON_ROLE_AGENT' | 'PERSON_ROLE_VIEWER' | 'PERSON_ROLE_SUPERVISOR' | 'PERSON_ROLE_OPERATOR' | 'PERSON_ROLE_ADMIN' | 'PERSON_ROLE_AUDITOR';

export interface UserStatusRequest {
  name: string;
  note: string;
  by: string;
}

export interface Utterance {
  text: string;
  outcome: RecognitionOutcome;
  intent: string;
  is_confirmation: boolean;
}

export interface VariableCondition {
  name: string;
  values: string[];
}

export interface VersionChange {
  action: string;
  kind: string;
  name: string;
  title: string;
  tenant: string;
}

export interface VersionList {
  versions: ConfigVersion[];
}

export type ViewColumn = 'VIEW_COLUMN_UNSPECIFIED' | 'VIEW_COLUMN_TITLE' | 'VIEW_COLUMN_STATE' | 'VIEW_COLUMN_DURATION' | 'VIEW_COLUMN_TEAM' | 'VIEW_COLUMN_ANSWERED' | 'VIEW_COLUMN_QUEUE' | 'VIEW_COLUMN_AGENT' | 'VIEW_COLUMN_PRIORITY' | 'VIEW_COLUMN_LENGTH';

export interface ViewList {
  views: ViewQuery[];
}

export interface ViewOrder {
  column: ViewColumn;
  descending: boolean;
}

export interface ViewQuery {
  id: string;
  table: ViewTable;
  keys: string[];
  queues: string[];
  not_in_queue: string;
  logged_in: boolean;
  search: ViewSearchTerm[];
  thresholds?: ViewThresholds;
  alert_severity: AlertSeverity;
  order_by: ViewOrder[];
  offset: number;
  limit: number;
  with_teams: boolean;
}

export interface ViewSearchTerm {
  text: string;
  states: string[];
}

export interface ViewStateCount {
  state: string;
  count: number;
}

export type ViewTable = 'VIEW_TABLE_UNSPECIFIED' | 'VIEW_TABLE_AGENTS' | 'VIEW_TABLE_CALLS' | 'VIEW_TABLE_QUEUES' | 'VIEW_TABLE_VOICEMAILS';

export interface ViewThresholds {
  talking_ms?: number;
  wrap_up_ms?: number;
  not_ready_ms?: number;
  waiting_ms?: number;
}

export interface ViewTitle {
  name: string;
  title: string;
}

export interface ViewUpdate {
  id: string;
  query?: ViewQuery;
  keys: string[];
  total: number;
  unfiltered_total: number;
  state_counts: ViewStateCount[];
  agents: DeskAgent[];
  calls: DeskCall[];
  queues: DeskQueue[];
  messages: VoicemailInfo[];
  agent_titles: ViewTitle[];
  teams: string[];
}

export interface Visit {
  outcome: VisitOutcome;
  wait_ms: number;
  service_level: ServiceLevelResult;
  short_abandon: boolean;
  callback_wait_ms?: number;
}

export interface VisitCounts {
  offered: number;
  answered: number;
  abandoned: number;
  moved: number;
  overflowed: number;
  voicemail: number;
  callbacks: number;
  forwarded: number;
  consulted: number;
  cancelled: number;
  refused: number;
  failed: number;
  waiting: number;
  closed: number;
  abandoned_short: number;
  service_level_met: number;
  service_level_excluded: number;
  moved_missed: number;
  wait_ms: number;
  callbacks_answered: number;
  callback_wait_ms: number;
}

export type VisitOutcome = 'VISIT_OUTCOME_UNSPECIFIED' | 'VISIT_OUTCOME_ANSWERED' | 'VISIT_OUTCOME_ABANDONED' | 'VISIT_OUTCOME_MOVED' | 'VISIT_OUTCOME_OVERFLOWED' | 'VISIT_OUTCOME_VOICEMAIL' | 'VISIT_OUTCOME_CALLBACK' | 'VISIT_OUTCOME_FORWARDED' | 'VISIT_OUTCOME_CONSULTED' | 'VISIT_OUTCOME_CANCELLED' | 'VISIT_OUTCOME_REFUSED' | 'VISIT_OUTCOME_FAILED' | 'VISIT_OUTCOME_CLOSED' | 'VISIT_OUTCOME_CONTINUED';

export interface VisitorChange {
  conversation: number | string;
  away: boolean;
  gone: boolean;
}

export interface VoiceBotStep {
  url: string;
  send: CallVariable[];
  wait_seconds: number;
  at_most_seconds: number;
  keep: string[];
  intents: Intent[];
  otherwise?: Action;
}

export interface VoicemailAudioChunk {
  shard: number;
  of?: EndRecording;
  samples: string;
  last: boolean;
  kept: number;
  skipped: number;
}

export interface VoicemailEmailStatus {
  to: string;
  state: MailState;
  tries: number;
  due_ms: number;
  ask: number;
  why: string;
  resent_ms: number;
}

export interface VoicemailInfo {
  id: number;
  tenant: string;
  queue: string;
  agent: string;
  caller: string;
  left_ms: number;
  length_ms: number;
  state: VoicemailState;
  by: string;
  sounds: string[];
  call: number | string;
  mails: VoicemailEmailStatus[];
  caller_name: string;
}

export interface VoicemailList {
  messages: VoicemailInfo[];
}

export interface VoicemailRecord {
  message: number;
  call: number | string;
  queue: string;
  agent: string;
  caller: string;
  left_ms: number;
  length_ms: number;
  state: VoicemailState;
  taken_by: string;
  by: string;
  language: string;
}

export type VoicemailState = 'MESSAGE_STATE_UNSPECIFIED' | 'MESSAGE_STATE_NEW' | 'MESSAGE_STATE_TAKEN' | 'MESSAGE_STATE_CALLED_BACK' | 'MESSAGE_STATE_DONE' | 'MESSAGE_STATE_DELETED';

export interface WaitAccuracy {
  estimated: number;
  within_estimate: number;
  error_ms: number;
  announced: number;
  within_announcement: number;
  abandoned_overdue: number;
}

export interface WaitForCustomer {
  last_message: number;
  follow_up_ms: number;
}

export interface WaitForMessagesRequest {
  conversations: ConversationCursor[];
  wait_seconds: number;
}

export interface WaitForMessagesResponse {
  changes: ConversationChange[];
}

export interface WaitingCall {
  call: string;
  caller: string;
  waited_ms: number;
  position: number;
  offered: boolean;
  priority: number;
  skills: string;
  tier: number;
  waits_for: string;
  callback: boolean;
  estimate_low_ms: number;
  estimate_high_ms: number;
}

export interface WallboardLink {
  name: string;
  token: string;
  by: string;
  at_ms: number;
}

export interface WallboardList {
  screens: WallboardLink[];
}

export interface WallboardSettings {
  queues: string[];
  thresholds?: WallboardThresholds;
}

export interface WallboardSettingsReply {
  settings?: WallboardSettings;
}

export interface WallboardThresholds {
  waiting_calls?: AlertThreshold;
  longest_wait_seconds?: AlertThreshold;
  service_level_percent?: AlertThreshold;
}

export interface WatchDeskRequest {
  calls: boolean;
  all_channels: boolean;
}

export interface WatchStatusRequest {
  queues_first: number;
  queues_max: number;
}

export interface Webhook {
  name: string;
  url: string;
  secret: string;
  events: string[];
  queues: string[];
  timeout_seconds: number;
  concurrency_max: number;
}

export interface WebhookAuthorization {
  origin: string;
}

export interface WebhookDelivery {
  id: string;
  event: string;
  call_id: string;
  occurred_ms: number;
  state: WebhookDeliveryState;
  attempts: number;
  last_attempt_ms: number;
  http_status: number;
  error: string;
  next_attempt_ms: number;
  body: string;
}

export interface WebhookDeliveryList {
  deliveries: WebhookDelivery[];
  next_page_token: string;
}

export type WebhookDeliveryState = 'WEBHOOK_DELIVERY_STATE_UNSPECIFIED' | 'WEBHOOK_DELIVERY_STATE_BLOCKED' | 'WEBHOOK_DELIVERY_STATE_PENDING' | 'WEBHOOK_DELIVERY_STATE_SENDING' | 'WEBHOOK_DELIVERY_STATE_RETRYING' | 'WEBHOOK_DELIVERY_STATE_DELIVERED' | 'WEBHOOK_DELIVERY_STATE_FAILED';

export interface WebhookList {
  webhooks: WebhookStatus[];
}

export interface WebhookSigningKey {
  key: string;
}

export type WebhookState = 'WEBHOOK_STATE_UNSPECIFIED' | 'WEBHOOK_STATE_ACTIVE' | 'WEBHOOK_STATE_FAILING' | 'WEBHOOK_STATE_DISABLED' | 'WEBHOOK_STATE_MISCONFIGURED';

export interface WebhookStatus {
  tenant: string;
  name: string;
  url: string;
  events: string[];
  queues: string[];
  has_signing_key: boolean;
  authorization_origin: string;
  state: WebhookState;
  error: string;
  backlog: number;
  oldest_queued_ms: number;
  last_success_ms: number;
  created_ms: number;
}

export interface WebhookTestResult {
  id: string;
  http_status: number;
  error: string;
  duration_ms: number;
}

export type Window = 'WINDOW_UNSPECIFIED' | 'WINDOW_SHIFT' | 'WINDOW_DAY' | 'WINDOW_MINUTES';

export interface Work {
  kind: WorkKind;
  agent: string;
  team: string;
  queue: string;
  until_ms: number;
  talk_ms: number;
  hold_ms: number;
  consult_ms: number;
  wrap_up_ms: number;
}

export interface WorkCounts {
  handled: number;
  consultations: number;
  talk_ms: number;
  hold_ms: number;
  consult_ms: number;
  wrap_up_ms: number;
  outbound: number;
  outbound_ms: number;
  outbound_wrap_up_ms: number;
  internal: number;
  internal_ms: number;
}

export type WorkKind = 'WORK_KIND_UNSPECIFIED' | 'WORK_KIND_CUSTOMER' | 'WORK_KIND_CONSULTATION' | 'WORK_KIND_OUTBOUND' | 'WORK_KIND_INTERNAL';

export interface Zone {
  name: string;
  tzdb: string;
  first_offset_seconds: number;
  changes: ZoneChange[];
}

export interface ZoneChange {
  at_seconds: number;
  offset_seconds: number;
}
