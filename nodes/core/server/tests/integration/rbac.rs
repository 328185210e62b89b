//! RBAC tests that call every gRPC method with every role over mTLS on a real node.

use std::{collections::BTreeSet, path::Path, time::Duration};

use crate::in_process_node::{InProcessNode, TEST_TIMEOUT, free_addresses};
use mtls::{
    AccessRole, ClusterTls, ExpectedServerIdentity, SESSION_HEADER,
    certificate_authority::CertificateAuthority,
};
use node::{NodeConfig, rbac};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use proto::v1::{
    FollowRequest, GetStatusRequest, PeerBatch, WatchRequest, admin_client::AdminClient,
    peer_client::PeerClient, shard_client::ShardClient,
};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};
use tonic::{
    Code, Status,
    body::Body,
    codegen::http::{HeaderValue, Request, header::CONTENT_TYPE},
    transport::{Channel, Endpoint},
};
use tower::Service as _;

mod audit_log;
mod session_permissions;
mod token_scopes;

/// The time after which an unanswered gRPC call counts as authorized. Denials are immediate, but an
/// authorized call may block.
const DENIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// Limits the concurrent calls, so that a denial does not queue behind a thousand others for longer
/// than [`DENIAL_TIMEOUT`].
static CALLS_IN_FLIGHT: tokio::sync::Semaphore = tokio::sync::Semaphore::const_new(48);

struct MtlsTestNode {
    endpoint: Endpoint,
    running: InProcessNode,
    ca: CertificateAuthority,
    dir: tempfile::TempDir,
}

impl MtlsTestNode {
    /// Starts a single-node cluster and waits until it is bootstrapped.
    async fn start() -> Self {
        Self::start_at_version(acd::LATEST_VERSION).await
    }

    /// Starts a single-node cluster at the given cluster version.
    async fn start_at_version(cluster_version: u32) -> Self {
        let node = Self::start_first_of(1, cluster_version).await;
        let admin = node.certificate("root", AccessRole::Admin);
        let up = async {
            loop {
                let status = async {
                    AdminClient::new(node.connect(&admin).await?)
                        .get_status(GetStatusRequest {})
                        .await
                };
                if status.await.is_ok_and(|status| !status.get_ref().cluster.is_empty()) {
                    return;
                }
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(TEST_TIMEOUT, up).await.expect("the node bootstraps before the timeout");
        node
    }

    /// Starts only the first node of a cluster of `nodes`, and waits until it accepts connections.
    async fn start_first_of(nodes: u64, cluster_version: u32) -> Self {
        let dir = tempfile::tempdir().expect("the temporary directory is created");
        let ca = CertificateAuthority::create(&dir.path().join("tls"), "cordboard")
            .expect("the CA is created");
        let tls = ClusterTls::load(
            ca.issue("n1", AccessRole::Node, 2).expect("the certificate is issued"),
        )
        .expect("the TLS configuration loads");
        let address = free_addresses(1).remove(0);
        let mut config =
            NodeConfig { trust: tls, rules: cluster_version, ..config(dir.path(), &address) };
        config.peers.extend((2..=nodes).map(|number| format!("n{number}=127.0.0.1:{number}")));
        let running = InProcessNode::start(config);
        let endpoint =
            Endpoint::from_shared(format!("http://{address}")).expect("the address is a valid URI");
        let node = Self { endpoint, running, ca, dir };
        let admin = node.certificate("root", AccessRole::Admin);
        let up = async {
            while node.connect(&admin).await.is_err() {
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(TEST_TIMEOUT, up).await.expect("the node accepts connections before the timeout");
        node
    }

    fn certificate(&self, name: &str, role: AccessRole) -> ClusterTls {
        if role == AccessRole::Anonymous {
            return ClusterTls::off();
        }
        ClusterTls::load(self.ca.issue(name, role, 2).expect("the certificate is issued"))
            .expect("the TLS configuration loads")
    }

    async fn connect(&self, tls: &ClusterTls) -> Result<Channel, Status> {
        tls.connect(&self.endpoint, ExpectedServerIdentity::AnyNode)
            .await
            .map_err(|error| Status::unavailable(error.to_string()))
    }

    async fn stop(self) {
        self.running.stop().await;
        drop(self.dir);
    }
}

fn config(dir: &Path, address: &str) -> NodeConfig {
    NodeConfig {
        dir: dir.join("n1"),
        id: "n1".into(),
        peers: vec![format!("n1={address}")],
        ..NodeConfig::default()
    }
}

/// Returns the path of every gRPC method of the Cordboard, health and reflection services.
fn methods() -> Vec<String> {
    let ours = FileDescriptorSet::decode(proto::DESCRIPTORS)
        .expect("Cordboard's protobuf descriptors are valid");
    let health = FileDescriptorSet::decode(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .expect("the protobuf descriptors decode");
    let reflection = [
        tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
    ]
    .into_iter()
    .flat_map(|set| FileDescriptorSet::decode(set).expect("the protobuf descriptors decode").file);
    let mut methods = Vec::new();
    for file in ours.file.into_iter().chain(health.file).chain(reflection) {
        for service in &file.service {
            let paths =
                service.method.iter().map(|method| (file.package(), service.name(), method.name()));
            methods.extend(
                paths.map(|(package, service, method)| format!("/{package}.{service}/{method}")),
            );
        }
    }
    methods
}

#[test]
fn permission_table_matches_grpc_methods() {
    let methods = methods();
    assert!(methods.len() > 40, "{}", methods.len());
    let without: Vec<_> =
        methods.iter().filter(|method| rbac::allowed_roles(method).is_none()).collect();
    assert!(without.is_empty(), "these methods have no roles: {without:?}");
    let known: BTreeSet<&str> =
        methods.iter().map(|path| path.strip_prefix("/cordboard.v1.").unwrap_or(path)).collect();
    let unknown: Vec<_> =
        rbac::method_roles().filter(|(method, _)| !known.contains(method)).collect();
    assert!(unknown.is_empty(), "the permission table lists unknown methods: {unknown:?}");
}

/// The user roles, in the order of the columns in docs/guides/security/security.md.
const USER_ROLES: [AccessRole; 6] = [
    AccessRole::Agent,
    AccessRole::Viewer,
    AccessRole::Supervisor,
    AccessRole::Operator,
    AccessRole::Admin,
    AccessRole::Auditor,
];

/// Maps each row of the permission table in docs/guides/security/security.md to the gRPC methods that it covers. A
/// row is identified by its first words.
const DOCUMENTED_PERMISSIONS: &[(&str, &[&str])] = &[
    (
        "Use their own desk session",
        &["Desk/GetSession", "Desk/GetDisplayNames", "Desk/EndSession", "Desk/WatchDesk"],
    ),
    ("[Delete a tenant]", &["Tenants/DeleteTenant", "Tenants/CancelTenantDeletion"]),
    ("List the deletions of tenants", &["Tenants/ListTenantDeletions"]),
    (
        "View cluster status",
        &[
            "Admin/GetStatus",
            "Admin/ListNodes",
            "Admin/ListShards",
            "Admin/ListGateways",
            "Cluster/GetCluster",
        ],
    ),
    (
        "View queues, agents",
        &[
            "Admin/ListQueues",
            "Admin/ListAgents",
            "Admin/GetAgent",
            "Admin/GetCall",
            "Admin/GetStats",
            "History/GetContactReport",
            "History/GetPerformanceReport",
            "Messages/ListMessages",
            "Desk/GetCallCard",
        ],
    ),
    (
        "List all calls",
        &[
            "Admin/GetQueue",
            "Admin/ListCalls",
            "Admin/ExplainCall",
            "Admin/ListRejectedCalls",
            "Admin/ListSchedules",
            "Sounds/ListPrompts",
            "Admin/WatchStatus",
            "Admin/GetTallies",
        ],
    ),
    ("Search and export the history", &["History/SearchContacts", "History/GetContact"]),
    ("Read the [change feed]", &["History/ListContactChanges"]),
    (
        "View the activity and reports of all agents",
        &["History/ListAgentActivity", "History/GetAgentReport"],
    ),
    (
        "View [quality evaluations]",
        &["Quality/ListEvaluations", "Quality/GetEvaluation", "Quality/GetEvaluationReport"],
    ),
    (
        "Evaluate calls",
        &[
            "Quality/StartEvaluation",
            "Quality/AnswerEvaluation",
            "Quality/AddEvaluationNote",
            "Quality/DeleteEvaluationNote",
            "Quality/SubmitEvaluation",
            "Quality/ReopenEvaluation",
            "Quality/ReassignEvaluation",
            "Quality/DeleteEvaluation",
            "Quality/ListEvaluationForms",
        ],
    ),
    ("View [shifts and adherence]", &["Shifts/ListShifts", "Shifts/GetAdherenceReport"]),
    (
        "View [forecasts]",
        &[
            "Forecasts/GetForecast",
            "Forecasts/ListForecasts",
            "Forecasts/SimulateStaffing",
            "Forecasts/ListForecastOverrides",
            "Shifts/ListAdherenceDeviations",
            "Shifts/ListAgentStates",
            "Shifts/GetImportMappings",
        ],
    ),
    (
        "Import shifts and history",
        &[
            "Forecasts/ImportForecastHistory",
            "Forecasts/DeleteForecastHistory",
            "Forecasts/SetForecastOverride",
            "Forecasts/PublishForecast",
            "Shifts/ImportShifts",
            "Shifts/DeleteShifts",
            "Shifts/SetImportMappings",
        ],
    ),
    ("View SIP traces", &["Admin/TraceCall"]),
    (
        "Control agents and calls",
        &[
            "Admin/ChangeAgent",
            "Admin/HangUpCall",
            "Admin/ActOnCall",
            "Agents/UpdateDisposition",
            "Messages/Change",
            "Messages/ListenTo",
            "Desk/GetDisposition",
            "Desk/ListRecentCalls",
        ],
    ),
    ("View and change an agent's", &["Agents/GetMobileForwarding", "Agents/SetMobileForwarding"]),
    ("[Place calls]", &["Calls/PlaceCall"]),
    ("[Monitor calls]", &["Admin/MonitorCall", "Admin/FollowAgent", "Admin/StopMonitoring"]),
    ("Open and close schedules", &["Admin/SwitchSchedule", "Admin/SwitchQueue"]),
    ("View [alerts]", &["Alerts/ListAlerts", "Alerts/GetAlertSettings"]),
    ("View [switches]", &["Switches/ListSwitches"]),
    ("Turn switches on and off", &["Switches/SetSwitch"]),
    ("Change alert thresholds", &["Alerts/SetAlertSettings"]),
    (
        "Keep their own saved reports",
        &[
            "Preferences/ListSavedReports",
            "Preferences/SaveReport",
            "Preferences/DeleteSavedReport",
            "Preferences/GetWallboardSettings",
            "Preferences/SetWallboardSettings",
        ],
    ),
    ("Broadcast notices", &["Desk/SetNotice", "Desk/ListScreens", "Desk/SetScreen"]),
    (
        "View the delivery status",
        &["Admin/ListReports", "Admin/ResendReport", "Messages/ResendEmail"],
    ),
    ("Stream raw call detail records", &["Admin/StreamRecords"]),
    (
        "Read and change configuration",
        &[
            "Admin/Apply",
            "Admin/Delete",
            "DocumentChanges/ChangeDocument",
            "Admin/GetDocuments",
            "Admin/ListVersions",
            "Admin/GetVersionChanges",
            "Admin/RestoreVersion",
            "Admin/DrainGateway",
            "Cluster/ChangeNode",
            "Cluster/AddShards",
            "Cluster/MoveLead",
            "Cluster/RaiseRules",
            "Cluster/MoveTenant",
            "Sounds/Keep",
            "Flows/TestFlow",
            "Flows/MatchSentences",
            "Flows/PreviewSpeech",
            "FlowDrafts/ListFlowDrafts",
            "FlowDrafts/GetFlowDraft",
            "FlowDrafts/SaveFlowDraft",
            "FlowDrafts/PublishFlowDraft",
            "FlowDrafts/DiscardFlowDraft",
        ],
    ),
    (
        "Inspect, test and replay webhooks, and set their secrets",
        &[
            "Webhooks/ListWebhooks",
            "Webhooks/ListWebhookDeliveries",
            "Webhooks/ReplayWebhook",
            "Webhooks/TestWebhook",
            "Webhooks/EnableWebhook",
            "Webhooks/SetWebhookSigningKey",
            "Webhooks/SetWebhookAuthorization",
            "Webhooks/DeleteWebhookAuthorization",
        ],
    ),
    (
        "View agents' [queues and skills]",
        &["Staffing/ListAssignments", "Staffing/GetStaffingOptions"],
    ),
    (
        "Change agents' queues and skills",
        &["Staffing/ChangeAssignments", "Staffing/EndTemporaryAssignments"],
    ),
    ("Send [text messages]", &["Sms/SendSms", "Sms/ListSmsTemplates"]),
    ("Read text messages", &["Sms/ListSms", "Sms/GetSms"]),
    ("Review [possible opt-outs]", &["Sms/ReviewSms"]),
    ("View the state of SMS providers", &["Sms/ListSmsProviders"]),
    (
        "Read [conversations]",
        &[
            "Conversations/SearchConversations",
            "Conversations/ListOpenConversations",
            "Conversations/GetConversation",
            "Conversations/WaitForMessages",
            "Conversations/GetConversationAttachment",
            "Conversations/ListCustomerContacts",
        ],
    ),
    (
        "Reply to conversations",
        &[
            "Conversations/SendConversationMessage",
            "Conversations/SetTyping",
            "Conversations/ListSavedReplies",
            "Conversations/StartConversation",
            "Conversations/ListOutboundInboxes",
            "Conversations/KeepTextClientAlive",
        ],
    ),
    ("Accept, transfer and close conversations", &["Conversations/ActOnConversation"]),
    (
        "Post to an [API inbox]",
        &["Conversations/PostInboxMessage", "Conversations/ReportMessageDelivery"],
    ),
    ("View blocked senders", &["Conversations/ListBlockedSenders"]),
    (
        "Clear a backlog",
        &[
            "Conversations/ActOnConversations",
            "Conversations/UnblockSender",
            "Conversations/RemoveMessageContent",
            "Erasure/EraseConversation",
        ],
    ),
    ("Download prompt", &["Sounds/Fetch"]),
    ("Search [call recordings]", &["Recordings/ListRecordings", "Recordings/GetRecording"]),
    ("Report [call quality]", &["History/GetCallQualityReport", "History/ListProblemCalls"]),
    ("Report [missed recordings]", &["History/ListMissedRecordings"]),
    (
        "Play and export call recordings",
        &["Recordings/GetRecordingAudio", "Recordings/CreateRecordingLink"],
    ),
    (
        "Search and read the [transcripts]",
        &["Transcripts/SearchTranscripts", "Transcripts/GetRecordingTranscript"],
    ),
    ("Read the transcripts of voicemail", &["Transcripts/GetVoicemailTranscript"]),
    ("Read [live transcripts]", &["Assist/GetLiveTranscript", "Assist/ListSummaries"]),
    (
        "Get suggested replies",
        &["Assist/ListSuggestedReplies", "Assist/SuggestSummary", "Assist/ReviewSummary"],
    ),
    ("Report accepted suggestions", &["AssistReports/GetSuggestionReport"]),
    ("Report calls by category", &["Transcripts/GetCategoryReport"]),
    ("Report unmatched IVR speech", &["Transcripts/GetUnmatchedSpeechReport"]),
    (
        "View campaigns and",
        &[
            "Campaigns/ListCampaigns",
            "Campaigns/GetCampaign",
            "Campaigns/GetCampaignReport",
            "Campaigns/GetCampaignComplianceReport",
        ],
    ),
    (
        "View campaign contacts,",
        &[
            "Campaigns/ListCampaignContacts",
            "Campaigns/ListCampaignAttempts",
            "Campaigns/ListDoNotCall",
            "Campaigns/GetNumberRecord",
        ],
    ),
    (
        "Import, start, pause",
        &[
            "Campaigns/StartCampaign",
            "Campaigns/PauseCampaign",
            "Campaigns/StopCampaign",
            "Campaigns/ImportCampaignContacts",
            "Campaigns/UpdateCampaignContact",
            "Campaigns/RemoveCampaignContact",
            "Campaigns/AddDoNotCall",
        ],
    ),
    ("Dial or skip", &["Campaigns/DecideCampaignPreview", "Campaigns/ScheduleCampaignCallback"]),
    (
        "Remove do-not-call entries",
        &["Campaigns/RemoveDoNotCall", "Campaigns/RemoveRegistryNumbers"],
    ),
    (
        "List recording keys",
        &[
            "Recordings/ListRecordingKeys",
            "Recordings/GetRecordingStatus",
            "Retention/GetRecordingRetention",
        ],
    ),
    ("List legal holds", &["Retention/ListLegalHolds"]),
    (
        "Delete call recordings",
        &[
            "Recordings/DeleteRecording",
            "Recordings/SetLegalHold",
            "Recordings/ReleaseLegalHold",
            "Retention/CreateLegalHold",
            "Retention/DeleteLegalHold",
            "Recordings/RotateRecordingKey",
            "Recordings/ReencryptRecordingKeys",
            "Recordings/ReindexRecordings",
            "Recordings/ReleaseQuarantined",
            "Recordings/DeleteQuarantined",
        ],
    ),
    ("Set, list and remove secrets", &["Secrets/Set", "Secrets/List", "Secrets/Remove"]),
    (
        "Create, list and revoke [API tokens]",
        &[
            "Tokens/CreateToken",
            "Tokens/CreateScopedToken",
            "Tokens/ListTokens",
            "Tokens/RevokeToken",
        ],
    ),
    (
        "Back up and restore",
        &["Backup/Save", "Backup/Confirm", "Backup/Restore", "Admin/AddStatistics"],
    ),
    (
        "Copy, detach or resume the history database",
        &[
            "Cluster/DetachDatabase",
            "HistoryDatabase/Resume",
            "HistoryDatabase/StartCopy",
            "HistoryDatabase/GetCopy",
            "HistoryDatabase/GetContents",
            "HistoryDatabase/GetMigration",
        ],
    ),
    ("[Check the installation]", &["Doctor/RunChecks"]),
    ("Recover a quarantined tenant", &["Cluster/RecoverTenant"]),
    ("Confirm or repair the cluster's time", &["Cluster/ConfirmClock", "Cluster/RepairClock"]),
    ("Log in to the [embedded phone]", &["Desk/CreateEmbedSession"]),
    ("Change their own [password]", &["Desk/ChangePassword", "Desk/GetPasswordStatus"]),
    ("Reset a user's password", &["Desk/SetPassword", "Users/ResetTotp"]),
    (
        "[Invite, deactivate and reactivate]",
        &["Users/InviteUser", "Users/DeactivateUser", "Users/ReactivateUser"],
    ),
    ("Provision users by [SCIM]", &["Scim/ReadScim", "Scim/WriteScim"]),
    ("Reset a user's SSO binding", &["Desk/ResetSso", "Users/UnlinkSso"]),
    ("Store the SSO client secret", &["Users/SetSsoSecret", "Users/TestSso"]),
    ("[Review who has access]", &["Users/ListAccess"]),
    ("Erase a person's data", &["Erasure/Forget"]),
    (
        "Read the [audit log]",
        &["AuditTrail/List", "AuditLog/ListAuditEntries", "AuditLog/ListStoredAuditRecords"],
    ),
];

#[test]
fn permission_table_matches_security_doc() {
    let document =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/guides/security/security.md");
    let document =
        std::fs::read_to_string(document).expect("docs/guides/security/security.md is readable");
    let user_roles = USER_ROLES;
    assert!(
        document.contains("| | agent | viewer | supervisor | operator | admin | auditor |"),
        "the permission table in docs/guides/security/security.md has the expected columns"
    );
    let mut mismatches = Vec::new();
    for &(what, methods) in DOCUMENTED_PERMISSIONS {
        let row = document.lines().find(|line| line.starts_with(&format!("| {what}"))).expect(what);
        let allowed: Vec<bool> = row
            .split('|')
            .skip(2)
            .take(user_roles.len())
            .map(|cell| cell.trim() == "yes")
            .collect();
        for method in methods {
            let roles = rbac::allowed_roles(&format!("/cordboard.v1.{method}")).expect(method);
            mismatches.extend(
                user_roles
                    .iter()
                    .zip(&allowed)
                    .filter(|(role, allowed)| roles.contains(**role) != **allowed)
                    .map(|(r, _)| (*r, *method)),
            );
            mismatches.extend(
                [AccessRole::Gateway, AccessRole::Anonymous, AccessRole::Desk, AccessRole::Worker]
                    .into_iter()
                    .filter(|role| {
                        roles.contains(*role)
                            && (*role, *method) != (AccessRole::Gateway, "Sounds/Fetch")
                    })
                    .map(|r| (r, *method)),
            );
        }
    }
    let documented: BTreeSet<&str> =
        DOCUMENTED_PERMISSIONS.iter().flat_map(|(_, methods)| methods.iter().copied()).collect();
    for (method, roles) in rbac::method_roles()
        .filter(|(method, _)| !method.starts_with('/') && !documented.contains(method))
    {
        let gateways = method.starts_with("Shard/")
            || method == "DependencyReports/ReportDependencies"
            || method == "Doctor/ServeChecks"
            || ["Messages/Record", "Sounds/SpeakName", "SpeechRecognition/Recognize"]
                .contains(&method);
        let others = user_roles
            .into_iter()
            .chain([AccessRole::Anonymous])
            .chain((method != "Workers/Work").then_some(AccessRole::Worker))
            .chain((!gateways).then_some(AccessRole::Gateway));
        mismatches.extend(others.filter(|role| roles.contains(*role)).map(|role| (role, method)));
    }
    assert!(
        mismatches.is_empty(),
        "the RPC policies and docs/guides/security/security.md disagree about {mismatches:?}"
    );
}

/// Calls a gRPC method with an empty request and returns the authorization error, if there is one.
async fn denial(channel: Channel, path: &str) -> Option<Status> {
    denial_with_session(channel, path, None).await
}

/// Calls a method with an optional session token and returns the authorization error, if there is
/// one.
async fn denial_with_session(
    mut channel: Channel,
    path: &str,
    session: Option<&str>,
) -> Option<Status> {
    // The body is one empty, uncompressed gRPC message.
    let empty = axum::body::Body::from(vec![0_u8; 5]);
    let mut request =
        Request::post(path).body(Body::new(empty)).expect("the HTTP request is valid");
    request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    if let Some(session) = session {
        request.headers_mut().insert(
            SESSION_HEADER,
            session.parse().expect("the session token is a valid header value"),
        );
    }
    let _permit = CALLS_IN_FLIGHT.acquire().await.expect("the semaphore is never closed");
    std::future::poll_fn(|context| channel.poll_ready(context)).await.expect("the client connects");
    let answer =
        timeout(DENIAL_TIMEOUT, channel.call(request)).await.ok()?.expect("the node responds");
    let status = Status::from_header_map(answer.headers())?;
    let denial_messages = [
        "requires a client certificate issued by its CA",
        "the certificate has the role",
        "the session has the role",
        "requires a client certificate; use cordctl",
        "the API token or custom role needs the scope",
        "an API token may not call",
        "an API token with scopes may not call",
    ];
    denial_messages.into_iter().any(|text| status.message().contains(text)).then_some(status)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificate_roles_match_permission_table() {
    let node = MtlsTestNode::start().await;
    let mut calls = JoinSet::new();
    for role in AccessRole::ALL.into_iter().filter(|role| *role != AccessRole::Agent) {
        let channel =
            node.connect(&node.certificate("x1", role)).await.expect("the client connects");
        for path in methods() {
            let channel = channel.clone();
            calls.spawn(async move { (role, denial(channel, &path).await, path) });
        }
    }
    let mut mismatches = Vec::new();
    while let Some(answer) = calls.join_next().await {
        let (role, refused, path) = answer.expect("the request task does not panic");
        let allowed = rbac::allowed_roles(&path).is_some_and(|roles| roles.contains(role));
        let expected = match role {
            AccessRole::Anonymous => Code::Unauthenticated,
            _ => Code::PermissionDenied,
        };
        if refused.as_ref().map(Status::code) != (!allowed).then_some(expected) {
            mismatches.push(format!("{role} {path}: {refused:?}"));
        }
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");
    // Unknown methods are denied even to an admin.
    let admin = node
        .connect(&node.certificate("root", AccessRole::Admin))
        .await
        .expect("the client connects");
    for path in ["/cordboard.v1.Admin/DropEverything", "/cordboard.v1.Nobody/Knows", "/"] {
        assert_eq!(
            denial(admin.clone(), path).await.map(|status| status.code()),
            Some(Code::PermissionDenied),
            "{path}"
        );
    }
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateways_and_nodes_cannot_impersonate_others() {
    let node = MtlsTestNode::start().await;
    let g1 = node
        .connect(&node.certificate("g1", AccessRole::Gateway))
        .await
        .expect("the client connects");
    let mut shard = ShardClient::new(g1);
    let watch = |gateway: &str| WatchRequest {
        shard: 1,
        gateway: gateway.into(),
        incarnation: 1,
        sip: "127.0.0.1:1".into(),
    };
    let error = shard.watch(watch("g2")).await.expect_err("g1 cannot watch as g2");
    assert_eq!(error.code(), Code::PermissionDenied, "{error:?}");
    let error = shard
        .follow(FollowRequest { gateway: "g2".into(), ..FollowRequest::default() })
        .await
        .expect_err("g1 cannot follow as g2");
    assert_eq!(error.code(), Code::PermissionDenied, "{error:?}");
    shard.watch(watch("g1")).await.expect("g1 can watch under its own ID");

    let n2 =
        node.connect(&node.certificate("n2", AccessRole::Node)).await.expect("the client connects");
    let batch =
        |from| PeerBatch { cluster: "cordboard".into(), from, to: 1, ..PeerBatch::default() };
    let error = PeerClient::new(n2.clone())
        .exchange(tokio_stream::once(batch(3)))
        .await
        .expect_err("n2 cannot send Raft messages as n3");
    assert!(error.code() == Code::PermissionDenied && error.message().contains("n2"), "{error:?}");
    PeerClient::new(n2)
        .exchange(tokio_stream::once(batch(2)))
        .await
        .expect("n2 can send Raft messages under its own ID");
    node.stop().await;
}

#[tokio::test]
async fn node_rejects_mismatched_certificate_at_startup() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let ca = CertificateAuthority::create(&dir.path().join("tls"), "elsewhere")
        .expect("the CA is created");
    for (name, role) in
        [("n1", AccessRole::Node), ("n2", AccessRole::Node), ("n1", AccessRole::Gateway)]
    {
        let tls = ClusterTls::load(ca.issue(name, role, 2).expect("the certificate is issued"))
            .expect("the TLS configuration loads");
        let config = NodeConfig { trust: tls, ..config(dir.path(), "127.0.0.1:1") };
        let error = node_server::run(config, Vec::new(), Box::pin(async {}))
            .await
            .expect_err("the node rejects a certificate that is not its own")
            .to_string();
        assert!(
            error.contains("elsewhere") && error.contains("cordboard://cordboard/node/n1"),
            "{error}"
        );
    }
}
