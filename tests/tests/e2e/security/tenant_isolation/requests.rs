//! The requests with which an outsider tries every method of the API.

use serde_json::{Value, json};
use tests::fixtures::conversation_fixture::decimal_id;

/// Returns API requests that try to reach the resources of the tenant `main`, each paired with its
/// method name. `calls` holds the IDs of an ended and an active call in that tenant, and
/// `recording` the ID of one of its recordings in decimal.
pub(super) fn cases(calls: &[String], recording: &str) -> Vec<(&'static str, Value)> {
    let apply = |text: &str| json!({ "files": [{ "name": "f.yaml", "text": text }] });
    let lend = |agent: &str, queue: &str| {
        let queues = json!([{ "queue": queue }]);
        json!({ "agents": [agent], "add_queues": queues, "minutes": 30 })
    };
    let mut cases = vec![
        ("Admin/GetQueue", json!({ "name": "zebra-queue" })),
        ("Admin/ListAgents", json!({ "queue": "zebra-queue" })),
        ("Admin/GetAgent", json!({ "name": "zebra-agent" })),
        ("Admin/ChangeAgent", json!({ "name": "zebra-agent", "change": "AGENT_CHANGE_LOG_IN" })),
        ("Admin/FollowAgent", json!({ "agent": "zebra-agent", "supervisor": "supervisor" })),
        ("Admin/FollowAgent", json!({ "agent": "zebra-agent", "supervisor": "zebra-colleague" })),
        ("Admin/StopMonitoring", json!({ "supervisor": "zebra-colleague" })),
        ("Admin/ListCalls", json!({ "ended": true, "refused": true })),
        ("Admin/ListCalls", json!({ "ended": true, "search": {} })),
        ("Admin/Apply", apply("kind: Number\nname: '7'\nroute: { queue: nowhere, agent: nobody }")),
        (
            "Admin/Apply",
            apply(
                "kind: Number\nname: '7'\ntenant: main\nroute: { queue: nowhere, agent: nobody }",
            ),
        ),
        ("Admin/Apply", apply("kind: Number\nname: '5000'\nroute: { queue: own }")),
        ("Admin/Apply", apply("kind: Agent\nname: zebra-agent")),
        ("Admin/Apply", apply("kind: Trunk\nname: zebra-trunk\naddresses: [192.0.2.1]")),
        ("Admin/Delete", json!({ "kind": "Queue", "names": ["nowhere"], "tenant": "main" })),
        ("Admin/Delete", json!({ "kind": "Agent", "names": ["zebra-agent"] })),
        ("Admin/Delete", json!({ "kind": "Trunk", "names": ["nowhere", "zebra-trunk"] })),
        ("Admin/GetDocuments", json!({ "kind": "Agent", "name": "zebra-agent" })),
        ("Admin/SwitchSchedule", json!({ "name": "zebra-hours", "until": "tomorrow 9:00" })),
        ("Admin/SwitchQueue", json!({ "name": "zebra-queue", "until": "tomorrow 9:00" })),
        ("Admin/GetVersionChanges", json!({ "from": 1 })),
        ("Admin/RestoreVersion", json!({ "number": 1 })),
        ("Admin/GetStats", json!({ "subject": "queue" })),
        ("Admin/GetStats", json!({ "subject": "agent", "name": "zebra-agent" })),
        ("Admin/AddStatistics", json!({})),
        ("Admin/GetTallies", json!({ "of": "results" })),
        ("Agents/GetMobileForwarding", json!({ "name": "zebra-agent" })),
        ("Agents/SetMobileForwarding", json!({ "name": "zebra-agent", "number": "+491715550123" })),
        ("Agents/UpdateDisposition", json!({ "name": "zebra-agent", "note": "mine" })),
        ("Calls/PlaceCall", json!({ "agent": "zebra-agent", "to": "+491715550123" })),
        ("Calls/PlaceCall", json!({ "queue": "zebra-queue", "to": "+491715550123" })),
        ("Switches/ListSwitches", json!({})),
        ("Switches/SetSwitch", json!({ "name": "zebra-other", "on": true })),
        ("Alerts/ListAlerts", json!({})),
        ("Alerts/GetAlertSettings", json!({})),
        ("Alerts/GetAlertSettings", json!({ "queue": "zebra-other" })),
        ("Alerts/SetAlertSettings", json!({ "queue": "zebra-other", "settings": {} })),
        ("Preferences/ListSavedReports", json!({})),
        ("Preferences/SaveReport", json!({ "name": "own", "report": "overview" })),
        ("Preferences/DeleteSavedReport", json!({ "name": "zebra", "owner": "zebra-colleague" })),
        ("Preferences/GetWallboardSettings", json!({})),
        ("Preferences/SetWallboardSettings", json!({ "queues": ["own"] })),
        ("Campaigns/ListCampaigns", json!({})),
        ("Campaigns/AddDoNotCall", json!({ "entries": [{ "number": "+49305551001" }] })),
        ("Campaigns/RemoveRegistryNumbers", json!({ "numbers": ["+49305551001"] })),
        ("Campaigns/ListDoNotCall", json!({})),
        ("Campaigns/GetNumberRecord", json!({ "number": "+49305551000" })),
        ("Campaigns/RemoveDoNotCall", json!({ "number": "+49305551000" })),
        ("Sms/SendSms", json!({ "to": "+4915112340001", "template": "zebra-text" })),
        ("Sms/SendSms", json!({ "to": "+4915112340001", "text": "a", "provider": "zebra-sms" })),
        ("Sms/ListSms", json!({ "number": "+4915112340001" })),
        ("Sms/ListSmsTemplates", json!({})),
        ("Sms/ListSmsProviders", json!({})),
        ("Desk/ListRecentCalls", json!({})),
        (
            "Desk/GetDisplayNames",
            json!({ "documents": [{ "kind": "Agent", "name": "zebra-agent" }] }),
        ),
        (
            "Desk/GetDisplayNames",
            json!({ "documents": [{ "kind": "Queue", "name": "zebra-queue" }] }),
        ),
        ("History/SearchContacts", json!({})),
        ("History/SearchContacts", json!({ "queue": "zebra-queue" })),
        ("History/ListContactChanges", json!({})),
        ("History/ListAgentActivity", json!({})),
        ("History/ListMissedRecordings", json!({})),
        ("History/GetCallQualityReport", json!({ "from": "yesterday" })),
        ("History/ListProblemCalls", json!({})),
        ("History/GetAgentReport", json!({ "from": "yesterday" })),
        ("History/GetContactReport", json!({ "from": "yesterday" })),
        ("History/GetPerformanceReport", json!({ "from": "yesterday", "group_by": "queue" })),
        ("Quality/ListEvaluationForms", json!({})),
        ("Quality/ListEvaluations", json!({})),
        ("Quality/GetEvaluation", json!({ "id": 1 })),
        ("Quality/AnswerEvaluation", json!({ "id": 1, "answers": [{ "question": "a" }] })),
        ("Quality/AddEvaluationNote", json!({ "id": 1, "text": "mine" })),
        ("Quality/DeleteEvaluationNote", json!({ "id": 1, "note_id": 1 })),
        ("Quality/SubmitEvaluation", json!({ "id": 1 })),
        ("Quality/ReopenEvaluation", json!({ "id": 1 })),
        ("Quality/ReassignEvaluation", json!({ "id": 1, "evaluator": "admin" })),
        ("Quality/DeleteEvaluation", json!({ "id": 1, "base_version": 1 })),
        ("Quality/GetEvaluationReport", json!({ "group_by": "form" })),
        ("Admin/StreamRecords", json!({ "shards": [1] })),
        ("Admin/DrainGateway", json!({ "id": "g1" })),
        ("Desk/LogIn", json!({ "name": "zebra-agent", "password": "wrong" })),
        ("Desk/ListLogIns", json!({ "tenant": "main" })),
        ("Desk/BeginLogIn", json!({ "tenant": "main" })),
        ("Desk/CreateEmbedSession", json!({ "tenant": "main", "origin": "https://crm.example" })),
        ("Desk/EndSession", json!({ "name": "zebra-agent" })),
        ("Desk/ResetSso", json!({ "name": "zebra-agent" })),
        ("Desk/SetPassword", json!({ "name": "zebra-agent", "password": "taken-over" })),
        ("Desk/SetPassword", json!({ "name": "zebra-agent", "clear": true })),
        ("Desk/GetPasswordStatus", json!({ "name": "zebra-agent" })),
        ("Desk/AwaitPassword", json!({ "name": "zebra-agent" })),
        ("Desk/ChangePassword", json!({})),
        ("Users/InviteUser", json!({ "name": "zebra-agent", "link_only": true })),
        ("Users/DeactivateUser", json!({ "name": "zebra-agent" })),
        ("Users/ReactivateUser", json!({ "name": "zebra-agent" })),
        ("Users/ListAccess", json!({})),
        ("Users/ResetTotp", json!({ "name": "zebra-agent" })),
        ("Users/SetSsoSecret", json!({ "secret": "mine" })),
        ("Users/TestSso", json!({})),
        ("Users/UnlinkSso", json!({ "name": "zebra-agent" })),
        ("Users/UnlinkSso", json!({ "all": true })),
        ("AuditLog/ListStoredAuditRecords", json!({})),
        ("Users/RequestPasswordReset", json!({ "account": "zebra-agent" })),
        ("Users/GetPasswordLink", json!({ "token": "a.61" })),
        ("Users/UsePasswordLink", json!({ "token": "a.61", "password": "taken-over" })),
        // The tenant's own entries repeat the names in these requests, so this asks for other methods.
        ("AuditLog/ListAuditEntries", json!({ "methods": ["Tokens.CreateToken", "Admin.Apply"] })),
        ("Admin/ListVersions", json!({ "search": "zebra" })),
        ("Desk/SetNotice", json!({ "text": "hello" })),
        ("Desk/SetScreen", json!({ "name": "zebra-screen", "end": true })),
        ("Erasure/Forget", json!({ "number": "+49 30 12 34 9" })),
        ("Messages/Change", json!({ "change": { "message": 1, "state": 2 } })),
        ("Messages/ResendEmail", json!({ "message": 1 })),
        ("Messages/ResendEmail", json!({ "all": true })),
        ("Admin/ResendReport", json!({ "name": "zebra-report" })),
        ("Webhooks/ListWebhooks", json!({})),
        ("Webhooks/ListWebhookDeliveries", json!({ "name": "zebra-hook" })),
        ("Webhooks/ReplayWebhook", json!({ "name": "zebra-hook", "failed": true })),
        ("Webhooks/TestWebhook", json!({ "name": "zebra-hook" })),
        ("Webhooks/EnableWebhook", json!({ "name": "zebra-hook" })),
        ("Webhooks/SetWebhookSigningKey", json!({ "name": "zebra-hook" })),
        ("Webhooks/SetWebhookAuthorization", json!({ "name": "zebra-hook", "value": "Bearer a" })),
        ("Webhooks/DeleteWebhookAuthorization", json!({ "name": "zebra-hook" })),
        ("Messages/ListenTo", json!({ "message": 1 })),
        ("Recordings/ListRecordings", json!({})),
        ("Recordings/GetRecording", json!({ "id": recording })),
        ("Recordings/GetRecordingAudio", json!({ "id": recording, "length": 1_000 })),
        ("Recordings/CreateRecordingLink", json!({ "id": recording })),
        ("Recordings/DeleteRecording", json!({ "id": recording })),
        ("Recordings/SetLegalHold", json!({ "id": recording, "reason": "mine" })),
        ("Recordings/ReleaseLegalHold", json!({ "id": recording })),
        ("Recordings/ReleaseQuarantined", json!({ "ids": [recording] })),
        ("Recordings/DeleteQuarantined", json!({ "ids": [recording] })),
        ("Recordings/ListRecordingKeys", json!({})),
        ("Recordings/RotateRecordingKey", json!({})),
        ("Recordings/ReencryptRecordingKeys", json!({})),
        ("Recordings/GetRecordingStatus", json!({})),
        ("Recordings/ReindexRecordings", json!({})),
        ("Retention/GetRecordingRetention", json!({})),
        ("Retention/ListLegalHolds", json!({})),
        ("Retention/CreateLegalHold", json!({ "reason": "mine", "agent": "own" })),
        ("Retention/DeleteLegalHold", json!({ "id": recording })),
        ("Transcripts/SearchTranscripts", json!({})),
        ("Transcripts/GetRecordingTranscript", json!({ "id": recording })),
        ("Transcripts/GetVoicemailTranscript", json!({ "id": 1 })),
        ("Transcripts/GetCategoryReport", json!({})),
        ("Transcripts/GetUnmatchedSpeechReport", json!({})),
        ("Flows/TestFlow", json!({ "flow": "zebra-flow" })),
        ("Flows/TestFlow", apply("kind: Flow\nname: own\nsteps: [{ queue: nowhere }]")),
        ("Flows/TestFlow", apply("kind: Flow\nname: own\ntenant: main\nsteps: [{ flow: no }]")),
        ("Flows/MatchSentences", json!({})),
        ("Flows/PreviewSpeech", json!({})),
        ("FlowDrafts/ListFlowDrafts", json!({})),
        ("FlowDrafts/GetFlowDraft", json!({ "flow": "zebra-flow" })),
        ("FlowDrafts/PublishFlowDraft", json!({ "flow": "zebra-flow" })),
        ("FlowDrafts/PublishFlowDraft", json!({ "flow": "mine" })),
        ("FlowDrafts/DiscardFlowDraft", json!({ "flow": "zebra-flow" })),
        (
            "FlowDrafts/SaveFlowDraft",
            json!({ "flow": "mine", "documents": [
                { "json": r#"{"kind":"Flow","name":"mine","steps":["hang-up"]}"# },
                { "json": r#"{"kind":"Number","name":"5000","route":{"flow":"mine"}}"# },
            ] }),
        ),
        ("Sounds/ListPrompts", json!({ "tenant": "main" })),
        ("Staffing/GetStaffingOptions", json!({})),
        ("Staffing/ListAssignments", json!({})),
        ("Staffing/ListAssignments", json!({ "agents": ["zebra-agent"] })),
        ("Staffing/ListAssignments", json!({ "queue": "zebra-queue" })),
        ("Staffing/ChangeAssignments", lend("zebra-agent", "own")),
        ("Staffing/ChangeAssignments", lend("zebra-agent", "zebra-other")),
        ("Staffing/ChangeAssignments", lend("agent", "zebra-queue")),
        ("Staffing/EndTemporaryAssignments", json!({ "agents": ["zebra-colleague"] })),
        ("Tokens/CreateToken", json!({ "name": "own", "role": "viewer" })),
        (
            "Tokens/CreateScopedToken",
            json!({ "name": "scoped", "role": "viewer", "scopes": ["calls"] }),
        ),
        ("Tokens/ListTokens", json!({})),
        ("Tokens/RevokeToken", json!({ "name": "zebra-token" })),
        ("Tokens/AwaitToken", json!({ "name": "zebra-token", "exists": true })),
    ];
    let by_campaign = [
        "Campaigns/GetCampaign",
        "Campaigns/StartCampaign",
        "Campaigns/PauseCampaign",
        "Campaigns/StopCampaign",
        "Campaigns/ImportCampaignContacts",
        "Campaigns/ListCampaignContacts",
        "Campaigns/UpdateCampaignContact",
        "Campaigns/RemoveCampaignContact",
        "Campaigns/ListCampaignAttempts",
        "Campaigns/GetCampaignReport",
        "Campaigns/GetCampaignComplianceReport",
        "Campaigns/ScheduleCampaignCallback",
    ];
    cases.extend(by_campaign.map(|method| (method, json!({ "name": "zebra-campaign" }))));
    for call in calls {
        let by_id = [
            "Admin/GetCall",
            "Admin/ExplainCall",
            "Admin/TraceCall",
            "Admin/HangUpCall",
            "Desk/GetCallCard",
            "Desk/GetDisposition",
        ];
        cases.extend(by_id.map(|method| (method, json!({ "call": call }))));
        cases.push(("Agents/UpdateDisposition", json!({ "name": "agent", "call": call })));
        cases.push(("History/GetContact", json!({ "call_id": call })));
        cases.push(("Quality/StartEvaluation", json!({ "call_id": call, "form": "zebra-form" })));
        let number = u64::from_str_radix(call, 16).unwrap_or_default().to_string();
        for supervisor in ["supervisor", "zebra-colleague"] {
            cases.push(("Admin/MonitorCall", json!({ "call": number, "supervisor": supervisor })));
        }
        let preview = json!({ "call_id": number, "agent": "zebra-agent" });
        cases.push(("Campaigns/DecideCampaignPreview", preview));
        let set = json!({ "set_disposition": { "call_id": number, "note": "mine" } });
        cases.push(("Admin/ChangeAgent", json!({ "name": "agent", "command": set })));
        cases.push((
            "Admin/ActOnCall",
            json!({ "change": { "call": number, "move_to": "zebra-other" } }),
        ));
    }
    let without_arguments = [
        "Admin/GetStatus",
        "Admin/ListNodes",
        "Admin/ListShards",
        "Admin/ListGateways",
        "Admin/ListQueues",
        "Admin/ListAgents",
        "Admin/ListCalls",
        "Admin/GetDocuments",
        "Admin/ListRejectedCalls",
        "Admin/ListSchedules",
        "Admin/ListVersions",
        "Admin/ListReports",
        "Admin/StreamRecords",
        "Desk/EndLogIn",
        "Desk/GetSession",
        "Desk/ListScreens",
        "Desk/WatchDesk",
        "Messages/ListMessages",
        "Sounds/Fetch",
        "Sounds/SpeakName",
    ];
    cases.extend(without_arguments.map(|method| (method, json!({}))));
    cases
}

/// Returns the requests that try to reach a conversation of the tenant `main`, or its call's customer.
pub(super) fn conversation_cases(
    conversation: &str,
    call: &str,
) -> anyhow::Result<Vec<(&'static str, Value)>> {
    let (id, call) = (decimal_id(conversation)?, decimal_id(call)?);
    let message = json!({ "inbox": "zebra-inbox", "from": "zebra", "id": "2", "text": "mine" });
    let act = |action: &str| json!({ "conversation_id": id, "action": format!("CONVERSATION_ACTION_{action}") });
    Ok(vec![
        ("Conversations/PostInboxMessage", message),
        ("Conversations/SearchConversations", json!({})),
        ("Conversations/SearchConversations", json!({ "text": "zebra", "customer": "zebra" })),
        ("Conversations/ListOpenConversations", json!({})),
        ("Conversations/GetConversation", json!({ "conversation_id": id })),
        ("Conversations/WaitForMessages", json!({ "conversations": [{ "conversation_id": id }] })),
        (
            "Conversations/SendConversationMessage",
            json!({ "conversation_id": id, "id": "1", "text": "a" }),
        ),
        ("Conversations/SetTyping", json!({ "conversation_id": id })),
        ("Conversations/ActOnConversation", act("CLOSE")),
        ("Conversations/GetConversationAttachment", json!({ "conversation_id": id, "number": 1 })),
        ("Conversations/ListCustomerContacts", json!({ "conversation_id": id })),
        ("Conversations/ListCustomerContacts", json!({ "call_id": call })),
        ("Conversations/ListSavedReplies", json!({})),
        ("Assist/GetLiveTranscript", json!({ "call_id": call })),
        ("Assist/ListSuggestedReplies", json!({ "conversation_id": id })),
        ("Assist/SuggestSummary", json!({ "conversation_id": id, "is_handover": true })),
        ("Assist/ReviewSummary", json!({ "id": id, "reason": "mine" })),
        ("Assist/ListSummaries", json!({ "conversation_id": id })),
        ("Assist/ListSummaries", json!({ "call_id": call })),
        ("AssistReports/GetSuggestionReport", json!({})),
        (
            "Conversations/StartConversation",
            json!({ "inbox": "zebra-inbox", "to": "zebra2", "id": "3", "text": "a" }),
        ),
        ("Conversations/ListOutboundInboxes", json!({})),
        ("Conversations/ListOpenConversations", json!({ "pickable": true })),
        ("Conversations/ActOnConversation", act("PICK")),
        ("Conversations/ActOnConversation", act("REOPEN")),
        ("Conversations/ActOnConversation", act("BLOCK_SENDER")),
        (
            "Conversations/ActOnConversations",
            json!({ "conversation_ids": [id], "action": "CONVERSATION_ACTION_CLOSE" }),
        ),
        (
            "Conversations/ReportMessageDelivery",
            json!({ "conversation_id": id, "number": 1, "delivery": "MESSAGE_DELIVERY_STATE_FAILED" }),
        ),
        ("Conversations/RemoveMessageContent", json!({ "conversation_id": id, "number": 1 })),
        ("Conversations/ListBlockedSenders", json!({})),
        ("Conversations/UnblockSender", json!({ "inbox": "zebra-inbox", "address": "zebra" })),
        ("Conversations/KeepTextClientAlive", json!({})),
        ("Erasure/EraseConversation", json!({ "conversation_id": id })),
    ])
}

/// Returns the requests that try to reach the forecasts and shifts of the tenant `main`.
pub(super) fn planning_cases() -> Vec<(&'static str, Value)> {
    let (queue, agent) = (json!({ "queue": "zebra-queue" }), json!({ "agent": "zebra-agent" }));
    vec![
        ("Forecasts/GetForecast", queue.clone()),
        ("Forecasts/ListForecasts", json!({})),
        ("Forecasts/SimulateStaffing", queue.clone()),
        ("Forecasts/PublishForecast", queue.clone()),
        ("Forecasts/ImportForecastHistory", queue.clone()),
        ("Forecasts/DeleteForecastHistory", queue.clone()),
        ("Forecasts/SetForecastOverride", json!({ "queue": "zebra-queue", "date": "today" })),
        ("Forecasts/ListForecastOverrides", queue),
        ("Shifts/ImportShifts", json!({ "shifts": [agent] })),
        ("Shifts/DeleteShifts", json!({ "agent": "zebra-agent", "date": "today" })),
        ("Shifts/ListShifts", json!({})),
        ("Shifts/GetAdherenceReport", agent),
        ("Shifts/ListAdherenceDeviations", json!({})),
        ("Shifts/ListAgentStates", json!({})),
        ("Shifts/GetImportMappings", json!({})),
        (
            "Shifts/SetImportMappings",
            json!({ "activities": [{ "name": "a", "kind": "work", "queues": ["zebra-queue"] }] }),
        ),
    ]
}
