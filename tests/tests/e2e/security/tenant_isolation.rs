//! Tests that a tenant is a security boundary: neither its users nor its YAML configuration can
//! access another tenant.

mod scim_routes;

use std::{
    collections::BTreeSet,
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use anyhow::{Context as _, ensure};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use serde_json::{Value, json};
use tests::{
    condition_polling::{wait_for, wait_for_command},
    fixtures::conversation_fixture::decimal_id,
    http_client,
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::mock_crm::MockCrm,
};

const ROLES: [&str; 6] = ["agent", "viewer", "supervisor", "auditor", "operator", "admin"];
/// Marker strings for detecting data leaks between tenants. They occur only in the tenant `main`,
/// so they must never appear in a response to another tenant. "zebra" is part of each resource
/// name, and the digits are part of a caller's phone number.
const MARKERS: [&str; 2] = ["zebra", "3012345"];
const MAIN: &str = "\
kind: Queue\nname: zebra-queue\n---\nkind: Queue\nname: zebra-other\n\
alerts: { ready_agents: { warning: 1 }, mail_to: zebra@example.com }\n---\n\
kind: Agent\nname: zebra-agent\ntitle: zebra title\nqueues: [zebra-queue]\n---\n\
kind: Agent\nname: zebra-colleague\nrole: supervisor\n---\nkind: Skill\nname: zebra-skill\n---\n\
kind: Schedule\nname: zebra-hours\nzone: UTC\nhours: [Mon-Fri 9:00-18:00]\n---\n\
kind: Report\nname: zebra-report\nmail_to: zebra@example.com\n---\n\
kind: Webhook\nname: zebra-hook\nurl: http://127.0.0.1:1/zebra\nsecret: zebra-key\nevents: call.offered\n---\n\
kind: EvaluationForm\nname: zebra-form\nsections: [{ name: zebra, questions: [{ name: zebra }] }]\n---\n\
kind: Campaign\nname: zebra-campaign\nqueue: zebra-queue\ncaller_id: '+4930555000'\nhours: [Mon 9:00-18:00]\n---\n\
kind: Prompt\nname: zebra-prompt\ntext: zebra\n---\n\
kind: Trunk\nname: zebra-trunk\naddresses: [127.0.0.0/8]\n---\n\
kind: Flow\nname: zebra-flow\nsteps: [{ recording: start }, { queue: zebra-queue }]\n---\n\
kind: Number\nname: '5000'\nroute: { flow: zebra-flow }\n---\n\
kind: Tenant\nname: acme\n---\nkind: Queue\nname: own\ntenant: acme\n";

/// More documents of the tenant `main`. `PROVIDER` stands for the address of an HTTP server.
const SMS: &str = "\
--- { kind: SmsProvider, name: zebra-sms, sender: zebra, http: { url: 'http://PROVIDER/{to}/{text}' } }
--- { kind: SmsTemplate, name: zebra-text, text: zebra }
--- { kind: Queue, name: zebra-chats, channel: chat }
--- { kind: Inbox, name: zebra-inbox, type: api, route: { queue: zebra-chats } }
--- { kind: SavedReply, name: zebra-reply, text: zebra }
";

/// The gRPC services that the desk web server exposes as an HTTP API. It must refuse all others.
const SERVICES: &[&str] = &[
    "Admin",
    "Agents",
    "Alerts",
    "AuditLog",
    "Calls",
    "Campaigns",
    "Conversations",
    "Desk",
    "Erasure",
    "FlowDrafts",
    "Flows",
    "Forecasts",
    "History",
    "Messages",
    "Preferences",
    "Quality",
    "Recordings",
    "Retention",
    "Shifts",
    "Sms",
    "Sounds",
    "Staffing",
    "Tokens",
    "Transcripts",
    "Users",
    "Webhooks",
];
/// The gRPC methods that the desk web server does not expose in its JSON API, because they take a
/// stream of requests.
const STREAMS: [&str; 4] = ["Admin/WatchStatus", "Messages/Record", "Sounds/Keep", "Sounds/Store"];

/// Returns API requests that try to reach the resources of the tenant `main`, each paired with its
/// method name. `calls` holds the IDs of an ended and an active call in that tenant, and
/// `recording` the ID of one of its recordings in decimal.
fn cases(calls: &[String], recording: &str) -> Vec<(&'static str, Value)> {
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
fn conversation_cases(
    conversation: &str,
    call: &str,
) -> anyhow::Result<Vec<(&'static str, Value)>> {
    let (id, call) = (decimal_id(conversation)?, decimal_id(call)?);
    let message = json!({ "inbox": "zebra-inbox", "from": "zebra", "id": "2", "text": "mine" });
    let close = json!({ "conversation_id": id, "action": "CONVERSATION_ACTION_CLOSE" });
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
        ("Conversations/ActOnConversation", close),
        ("Conversations/GetConversationAttachment", json!({ "conversation_id": id, "number": 1 })),
        ("Conversations/ListCustomerContacts", json!({ "conversation_id": id })),
        ("Conversations/ListCustomerContacts", json!({ "call_id": call })),
        ("Conversations/ListSavedReplies", json!({})),
    ])
}

/// Returns the requests that try to reach the forecasts and shifts of the tenant `main`.
fn planning_cases() -> Vec<(&'static str, Value)> {
    let (queue, agent) = (json!({ "queue": "zebra-queue" }), json!({ "agent": "zebra-agent" }));
    vec![
        ("Forecasts/GetForecast", queue.clone()),
        ("Forecasts/ListForecasts", json!({})),
        ("Forecasts/SimulateStaffing", queue.clone()),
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
    ]
}

/// Returns `Service/Method` for every RPC in the protobuf descriptors.
fn methods() -> anyhow::Result<BTreeSet<String>> {
    let files = FileDescriptorSet::decode(proto::DESCRIPTORS)?.file;
    let services =
        files.iter().filter(|file| file.package() == "cordboard.v1").flat_map(|file| &file.service);
    let names = services.flat_map(|service| {
        service.method.iter().map(|it| format!("{}/{}", service.name(), it.name()))
    });
    Ok(names.collect())
}

/// Logs in to the tenant `acme` and returns the session cookie.
pub(crate) fn log_in(desk: SocketAddr, name: &str) -> anyhow::Result<String> {
    let request = json!({ "name": format!("{name}@acme"), "password": "a-secret" }).to_string();
    let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", &request)?;
    let cookie = head.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    cookie.map(str::to_owned).with_context(|| format!("{name} cannot log in: {head} {body}"))
}

/// Creates an admin token in a tenant, and returns it as a session cookie. The desk passes the
/// cookie's value to the nodes exactly as it passes a bearer token.
fn create_token(cluster: &DevCluster, tenant: &str, name: &str) -> anyhow::Result<String> {
    let created =
        cluster.query(&["--tenant", tenant, "token", "create", name, "--role", "admin"])?;
    Ok(format!("cordboard={}", created["token"].as_str().context("cordctl printed no token")?))
}

#[test]
fn no_role_reads_or_changes_another_tenant_by_any_method() -> anyhow::Result<()> {
    let user = |role: &str| {
        format!("---\nkind: Agent\nname: {role}\ntenant: acme\npassword: a-secret\nrole: {role}\n")
    };
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let mut cluster = DevCluster::start_on(
        ports,
        DevClusterOptions::one_node(&format!("{MAIN}{}", ROLES.map(user).concat())),
    )?;
    caller.phone.hang_up(&caller.call(cluster.sip(1), "5000")?.0);
    let ended =
        cluster.query_until(&["call", "list", "--ended"], |calls| calls[0]["call"].is_string())?;
    cluster.query_until(&["contact", "list"], |contacts| contacts[0]["queue"] == "zebra-queue")?;
    caller.call(cluster.sip(1), "5000")?;
    let live = cluster.query_until(&["call", "list"], |calls| calls[0]["state"] == "waiting")?;
    let calls =
        [&ended, &live].map(|calls| calls[0]["call"].as_str().unwrap_or_default().to_owned());
    let list_recordings = ["recording", "list", "--call", &calls[0]];
    let recordings = cluster.query_until(&list_recordings, |all| all[0]["state"] == "ready")?;
    let recording = u64::from_str_radix(recordings[0]["id"].as_str().unwrap_or_default(), 16)?;
    let recording = recording.to_string();
    let mut cases = cases(&calls, &recording);
    let provider = MockCrm::start()?;
    cluster.apply(&SMS.replace("PROVIDER", &provider.address.to_string()))?;
    let sms = cluster.query(&["sms", "send", "+4915112340001", "--template", "zebra-text"])?;
    let sms = u64::from_str_radix(sms["id"].as_str().unwrap_or_default(), 16)?;
    cases.push(("Sms/GetSms", json!({ "id": sms.to_string() })));
    cases.push(("Sms/ReviewSms", json!({ "id": sms.to_string(), "decision": "opt-out" })));
    let post = ["conversation", "post", "zebra-inbox", "--customer", "zebra", "zebra"];
    let conversation = cluster.query(&post)?["conversation_id"].take();
    let conversation = conversation.as_str().context("the receipt has no ID")?;
    cases.extend(conversation_cases(conversation, &calls[1])?);
    cases.extend(planning_cases());
    let draft = json!({ "kind": "Flow", "name": "zebra-flow", "title": "zebra", "steps": [] });
    crate::ivr::flow_drafts::save_draft(&mut cluster, &[draft], &Value::Null)?;
    let assign =
        ["agent", "assign", "zebra-colleague", "--add-queue", "zebra-queue", "--for", "1h"];
    cluster.query(&assign)?;
    create_token(&cluster, "main", "zebra-token")?;
    let token = create_token(&cluster, "acme", "crm")?;
    scim_routes::check(&mut cluster)?;
    let (desk, main_token) = (cluster.desk()?, create_token(&cluster, "main", "zebra-campaigns")?);
    let ask_as_main = |method: &str, request: Value| {
        let path = format!("/api/Campaigns/{method}");
        let (head, body) = http_client::post(desk, &path, &main_token, &request.to_string())?;
        ensure!(head.contains(" 200 "), "{method}: {head} {body}");
        anyhow::Ok(body)
    };
    let entry = json!({ "number": "+49305551000", "reason": "zebra" });
    ask_as_main("AddDoNotCall", json!({ "entries": [entry] }))?;
    let state_of_main = |cluster: &DevCluster| {
        let config = cluster.cordctl(&["--tenant", "main", "get"])?;
        ensure!(config.status.success(), "{config:?}");
        let agent = cluster.query(&["agent", "show", "zebra-agent"])?["state"].clone();
        let tokens = cluster.query(&["--tenant", "main", "token", "list"])?;
        let keys = cluster.query(&["--tenant", "main", "recording", "key", "list"])?;
        let recordings = (cluster.query(&list_recordings)?, keys);
        anyhow::Ok((
            config.stdout,
            agent,
            tokens,
            cluster.query(&["--tenant", "main", "flow", "draft", "list"])?,
            cluster.query(&["--tenant", "main", "agent", "assignments"])?,
            recordings,
            ask_as_main("ListDoNotCall", json!({}))?,
            cluster.queued_callers("zebra-queue")?,
            cluster.query(&["conversation", "show", conversation])?,
        ))
    };
    let before = state_of_main(&cluster)?;

    let prompts =
        cluster.query_until(&["prompt", "list"], |prompts| prompts[0]["sound"].is_string())?;
    let fetch = json!({ "sound": prompts[0]["sound"] }).to_string();

    let sessions = ROLES.into_iter().map(|role| (role, log_in(desk, role)));
    for (role, cookie) in sessions.chain([("admin with an API token", Ok(token))]) {
        let mut cookie = cookie?;
        let (_, body) = http_client::post(desk, "/api/Sounds/Fetch", &cookie, &fetch)?;
        ensure!(
            !body.contains("\"data\""),
            "the role {role} can fetch another tenant's prompt audio"
        );
        for (index, method) in methods()?.into_iter().enumerate() {
            // A session's rate limit would answer the later requests before any access check.
            if index % 80 == 79 && ROLES.contains(&role) {
                cookie = log_in(desk, role)?;
            }
            let path = format!("/api/{method}");
            let requests: Vec<&Value> =
                cases.iter().filter(|(name, _)| *name == method).map(|(_, it)| it).collect();
            if !SERVICES.iter().any(|service| method.starts_with(&format!("{service}/")))
                || STREAMS.contains(&&*method)
                || method == "Sms/ReceiveSmsCallback"
            {
                let (head, _) = http_client::post(desk, &path, &cookie, "{}")?;
                ensure!(
                    head.contains(" 404 ") || head.contains(" 400 "),
                    "{method} is exposed to the role {role}: {head}"
                );
                continue;
            }
            ensure!(!requests.is_empty(), "add a case for {method} to this test");
            for request in requests.iter().map(ToString::to_string) {
                let (head, body) = http_client::post(desk, &path, &cookie, &request)?;
                let response = format!("{head}\n{body}");
                ensure!(
                    !(request.contains("zebra-hook") && is_success(&response)),
                    "the role {role} can use another tenant's webhook through {method}"
                );
                ensure!(
                    !(request.contains("zebra-campaign") && is_success(&response)),
                    "the role {role} can use another tenant's campaign through {method}"
                );
                // A request for several recordings succeeds, and names those that it refuses.
                let is_refused = !is_success(&response) || body.contains("has no such recording");
                ensure!(
                    !request.contains(&recording) || is_refused,
                    "the role {role} can use another tenant's recording through {method}"
                );
                ensure!(
                    !(method.contains("Monitor") || method.contains("Follow"))
                        || head.contains(" 403 ")
                        || head.contains(" 404 "),
                    "the role {role} reaches another tenant through {method}: {response}"
                );
                ensure!(
                    !response.contains(" 401 ") || method.contains("LogIn"),
                    "{role} was logged out: {response}"
                );
                // An error message may echo a name from the request, which is not a leak, so such
                // names are removed before the response is searched.
                let sent =
                    request.split(|letter: char| !letter.is_ascii_alphabetic() && letter != '-');
                let sent = sent.filter(|word| word.contains(MARKERS[0]) && !is_success(&response));
                let redacted =
                    sent.fold(response.clone(), |redacted, name| redacted.replace(name, ""));
                let is_leak = MARKERS.iter().any(|marker| redacted.contains(marker));
                ensure!(
                    !is_leak,
                    "the role {role} can read another tenant's data through {method} {request}:\n{response}"
                );
            }
        }
    }
    ensure!(
        state_of_main(&cluster)? == before,
        "another tenant changed the state of the tenant main"
    );
    let own = cluster.query(&["--tenant", "acme", "token", "list"])?;
    ensure!(own[1]["name"] == "own" && own[1]["created_by"] == "operator", "{own}");
    Ok(())
}

#[test]
fn team_supervisor_sees_only_that_teams_history() -> anyhow::Result<()> {
    let config = "\
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
--- { kind: Queue, name: zebra-queue, tenant: acme }
--- { kind: Team, name: north, tenant: acme, queues: [sales] }
--- { kind: Agent, name: anna, tenant: acme, team: north, start: ready }
--- { kind: Agent, name: zebra-agent, tenant: acme, start: ready }
--- { kind: Agent, name: lead, tenant: acme, password: a-secret, role: supervisor, leads: [north] }
--- { kind: Number, name: '6000', tenant: acme, route: { queue: sales } }
--- { kind: Number, name: '6001', tenant: acme, route: { queue: zebra-queue } }
";
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let options = DevClusterOptions::one_node(config);
    let mut cluster = DevCluster::start_on(ports, options)?;
    for number in ["6000", "6001"] {
        caller.phone.hang_up(&caller.call(cluster.sip(1), number)?.0);
    }
    let all =
        cluster.query_until(&["--tenant", "acme", "contact", "list"], |all| all[1].is_object())?;
    ensure!(all[0]["queue"] == "zebra-queue", "{all}");
    let desk = cluster.desk()?;
    let cookie = log_in(desk, "lead")?;
    for (method, request, expected) in [
        ("SearchContacts", json!({}), "\"sales\""),
        ("GetContact", json!({ "call_id": all[1]["call_id"] }), "\"sales\""),
        ("GetContact", json!({ "call_id": all[0]["call_id"] }), " 404 "),
        ("ListAgentActivity", json!({}), "\"anna\""),
        ("ListAgentActivity", json!({ "agent": "zebra-agent" }), " 403 "),
        ("GetContactReport", json!({ "from": "yesterday" }), "\"sales\""),
        ("GetContactReport", json!({ "queue": "zebra-queue" }), " 403 "),
        ("GetContactReport", json!({ "group_by": "day" }), " 200 "),
        ("GetPerformanceReport", json!({ "from": "yesterday", "group_by": "queue" }), "\"sales\""),
        ("GetPerformanceReport", json!({ "queue": "zebra-queue" }), " 403 "),
        ("GetAgentReport", json!({ "from": "yesterday" }), "\"anna\""),
        ("GetAgentReport", json!({ "agent": "zebra-agent" }), " 403 "),
    ] {
        let path = format!("/api/History/{method}");
        let (head, body) = http_client::post(desk, &path, &cookie, &request.to_string())?;
        let response = format!("{head}\n{body}");
        ensure!(
            response.contains(expected) && !response.contains(MARKERS[0]),
            "{method} {request}: {response}"
        );
    }
    // The same limit applies to call monitoring. Status 409 means that the supervisor has no phone.
    for (method, request, expected) in [
        ("FollowAgent", json!({ "agent": "anna", "supervisor": "lead" }), " 409 "),
        ("FollowAgent", json!({ "agent": "zebra-agent", "supervisor": "lead" }), " 403 "),
        ("FollowAgent", json!({ "agent": "anna", "supervisor": "zebra-agent" }), " 403 "),
        ("StopMonitoring", json!({ "supervisor": "lead" }), " 200 "),
        ("StopMonitoring", json!({ "supervisor": "anna" }), " 403 "),
    ] {
        let path = format!("/api/Admin/{method}");
        let (head, body) = http_client::post(desk, &path, &cookie, &request.to_string())?;
        ensure!(head.contains(expected), "{method} {request}: {head} {body}");
    }
    Ok(())
}

/// Returns whether an HTTP API response is successful. The `Apply` and `Delete` methods report
/// errors in the body of a 200 response.
fn is_success(response: &str) -> bool {
    response.lines().next().is_some_and(|status| status.contains(" 200 "))
        && !response.contains("\"errors\":[{")
}

/// Accepts the next HTTP request that an IVR flow sends to the mock CRM, answers it with 404 and
/// returns its Authorization header.
fn next_authorization(crm: &TcpListener) -> anyhow::Result<String> {
    let (mut stream, _) = wait_for("the mock CRM receives an HTTP lookup", || crm.accept().ok())?;
    stream.set_nonblocking(false)?;
    let head: Vec<String> = BufReader::new(&stream)
        .lines()
        .map_while(Result::ok)
        .take_while(|it| !it.is_empty())
        .collect();
    stream
        .write_all(b"HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")?;
    head.iter()
        .find_map(|line| line.strip_prefix("authorization: "))
        .map(str::to_owned)
        .context("the HTTP lookup has no Authorization header")
}

#[test]
fn lookup_sends_only_its_own_tenants_secret() -> anyhow::Result<()> {
    let crm = TcpListener::bind("127.0.0.1:0")?;
    crm.set_nonblocking(true)?;
    let tenant = |tenant: &str, number: u32| {
        format!(
            "kind: Queue\nname: {tenant}\ntenant: {tenant}\n---\n\
             kind: Number\nname: '{number}'\ntenant: {tenant}\nroute: {{ flow: front }}\n---\n\
             kind: Flow\nname: front\ntenant: {tenant}\nsteps:\n\
             - {{ look-up: 'http://{}/', within: 5s, keep: {{ a: b }}, headers: {{ Authorization: {{ secret: crm }} }} }}\n\
             - queue: {tenant}\n---\n",
            crm.local_addr().map(|address| address.to_string()).unwrap_or_default()
        )
    };
    let rest =
        "kind: Tenant\nname: acme\n---\nkind: Centre\nname: main\negress_allow: [127.0.0.1]\n";
    let mounted = tempfile::tempdir()?;
    let node_flags = vec![format!("--secrets={}", mounted.path().display())];
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let config = format!("{}{}{rest}", tenant("main", 5000), tenant("acme", 6000));
    let cluster = DevCluster::start_on(
        ports,
        DevClusterOptions { node_flags, ..DevClusterOptions::one_node(&config) },
    )?;
    let set_secret = |tenant: &str, value: &str| {
        let file = cluster.dir().join("secret");
        fs::write(&file, value)?;
        cluster.query(&[
            "--tenant",
            tenant,
            "secret",
            "set",
            "crm",
            "--from-file",
            &file.to_string_lossy(),
        ])
    };
    let sent_for =
        |number: &str| caller.call(cluster.sip(1), number).and_then(|_| next_authorization(&crm));

    set_secret("main", "stored for main")?;
    ensure!(sent_for("5000")? == "stored for main");
    fs::write(mounted.path().join("crm"), "mounted for main")?;
    ensure!(sent_for("5000")? == "mounted for main");
    caller.call(cluster.sip(1), "6000")?;
    wait_for_command("the IVR flow continues and queues the caller", || {
        cluster.queued_callers("acme").ok().filter(|line| line.len() == 1)
    })?;
    ensure!(crm.accept().is_err(), "the tenant acme sent an HTTP lookup although it has no secret");
    set_secret("acme", "stored for acme")?;
    ensure!(sent_for("6000")? == "stored for acme");
    fs::create_dir_all(mounted.path().join("tenants/acme"))?;
    fs::write(mounted.path().join("tenants/acme/crm"), "mounted for acme")?;
    ensure!(sent_for("6000")? == "mounted for acme");

    // An OAuth client secret comes from the same place. The mock CRM acts as the token endpoint.
    let oauth = format!(
        "oauth: {{ token_url: 'http://{}/', client: ivr, secret: crm }}",
        crm.local_addr()?
    );
    let flow = tenant("acme", 6000).replace("headers: { Authorization: { secret: crm } }", &oauth);
    cluster.apply(&flow)?;
    // The header encodes `ivr:mounted+for+acme`.
    ensure!(sent_for("6000")? == "Basic aXZyOm1vdW50ZWQrZm9yK2FjbWU=");
    wait_for("the node logs why it has no token", || {
        cluster.logs().contains("cannot get an OAuth token from 127.0.0.1").then_some(())
    })?;
    Ok(())
}

#[test]
fn flow_try_simulates_only_the_tenant_of_the_flow() -> anyhow::Result<()> {
    let centre = |tenant: &str, flow: &str| {
        format!(
            "---\nkind: Centre\nname: centre\ntenant: {tenant}\n---\nkind: Queue\nname: {tenant}-queue\ntenant: {tenant}\n\
             ---\nkind: Flow\nname: {flow}\ntenant: {tenant}\nsteps: [queue: {tenant}-queue]\n"
        )
    };
    let config =
        format!("kind: Tenant\nname: acme\n{}{}", centre("main", "front"), centre("acme", "back"));
    let cluster = DevCluster::start(DevClusterOptions::one_node(&config))?;
    for (flow, queue) in [("front", "main-queue"), ("back", "acme-queue")] {
        let events = cluster.query(&["flow", "try", flow])?.to_string();
        ensure!(events.contains(queue), "{events}");
    }
    Ok(())
}

#[test]
fn prompt_audio_quota_is_per_tenant() -> anyhow::Result<()> {
    let cluster = DevCluster::start(DevClusterOptions::one_node("kind: Tenant\nname: acme\n"))?;
    // Fill a tenant's quota for prompt audio cheaply. The quota is based on file sizes, so each
    // prompt is a sparse file with the size of one hour of audio.
    let prompts = |tenant: &str, hours: std::ops::Range<u32>| {
        let prompt = |hour| {
            let audio_id = format!("{hour:064x}");
            fs::File::create(cluster.dir().join("n1/sounds").join(&audio_id))?
                .set_len(44 + 3_600 * 16_000)?;
            anyhow::Ok(format!(
                "kind: Prompt\nname: p{hour}\ntenant: {tenant}\nsound: '{audio_id}'\n---\n"
            ))
        };
        hours.map(prompt).collect::<anyhow::Result<String>>()
    };
    let error = cluster
        .apply(&prompts("acme", 0..5)?)
        .err()
        .context("five hours of prompt audio must exceed the quota")?
        .to_string();
    ensure!(error.contains("300 minutes") && error.contains("240 minutes"), "{error}");
    cluster.apply(&format!("{}{}", prompts("acme", 5..9)?, prompts("main", 9..13)?))
}
