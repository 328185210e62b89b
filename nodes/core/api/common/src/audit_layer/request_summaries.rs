//! Builds the request summaries that are written to the audit log. They never include a caller ID.
//!
//! Requests are summarised before validation, so a summary may name something that does not exist.
//! Most RPCs declare their summary in their `policy` option. Only those with `audit: CUSTOM` have
//! code here.

use crate::audit_records::sanitise;
use api_types::{Value, rpc_policies::AuditedRequest};
use mtls::AccessRole;
use proto::v1::{
    ActOnCallRequest, AgentChange, ApplyRequest, ChangeAgentRequest, ChangeNodeRequest,
    ChangeVoicemailRequest, Command, DeleteRequest, HangUpCallRequest, MonitorMode,
    NodeDesiredState, act_on_call_request::Action, command::Kind,
};

/// The summary of a request for the audit log.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct AuditRequestSummary {
    pub(super) subject: String,
    /// The user name that the client claims. It is used only without authentication.
    pub(super) by: String,
}

/// Summarises a request, or returns `None` if it would change nothing or continues a recorded one.
pub(super) fn summarise(request: &AuditedRequest) -> Option<AuditRequestSummary> {
    Some(match request {
        AuditedRequest::DryRun => return None,
        AuditedRequest::Summary { text, by } => summary(text, by),
        AuditedRequest::AdminChangeAgent(request) => change_agent(request),
        AuditedRequest::AdminHangUpCall(request) => hang_up_call(request),
        AuditedRequest::AdminActOnCall(request) => act_on_call(request),
        AuditedRequest::AdminMonitorCall(request) => {
            let call = format!("call {:016x}", request.call);
            monitor(&call, &request.supervisor, request.mode(), &request.by)
        }
        AuditedRequest::AdminFollowAgent(request) => {
            let agent = format!("agent {}", request.agent);
            monitor(&agent, &request.supervisor, request.mode(), &request.by)
        }
        AuditedRequest::AdminApply(request) => apply(request),
        AuditedRequest::AdminDelete(request) => delete(request),
        // Like the restore of a backup, an import is one entry. A shard accepts no chunk before the first.
        AuditedRequest::AdminAddStatistics(request) if request.chunk > 0 => return None,
        AuditedRequest::AdminAddStatistics(_) => summary("import past statistics", ""),
        AuditedRequest::StaffingChangeAssignments(request) => change_assignments(request),
        AuditedRequest::StaffingEndTemporaryAssignments(request) => {
            let subject = [&request.queue[..], &request.skill[..]].concat();
            let action = format!("end temporary assignments {subject}");
            change_agents(&request.agents, action.trim_end(), &request.by)
        }
        AuditedRequest::ConversationsActOnConversation(request) => act_on_conversation(request),
        AuditedRequest::ConversationsActOnConversations(request) => act_on_conversations(request),
        AuditedRequest::ConversationsRemoveMessageContent(request) => {
            let part = request.attachment.map(|index| format!("attachment {index} of "));
            let id = request.conversation_id;
            let part = part.unwrap_or_default();
            let number = request.number;
            summary(format!("conversation {id:016x}: remove {part}message {number}"), "")
        }
        AuditedRequest::ErasureEraseConversation(request) => {
            summary(format!("conversation {:016x}: erase", request.conversation_id), "")
        }
        AuditedRequest::MessagesChange(request) => change_voicemail(request),
        AuditedRequest::ClusterChangeNode(request) => change_node(request),

        AuditedRequest::TokensCreateToken(request)
        | AuditedRequest::TokensCreateScopedToken(request) => {
            let role = AccessRole::parse_user_role(&request.role).map_or("?", AccessRole::as_str);
            let mut scopes = api_types::token_scopes::names();
            scopes.retain(|name| request.scopes.iter().any(|scope| scope == name));
            let action = match scopes.is_empty() {
                true => format!("create with role {role}"),
                false => format!("create with role {role} and scopes {}", scopes.join(", ")),
            };
            let units = request.units.iter().filter(|unit| config::limits::is_name(unit));
            let action =
                units.fold(action, |action, unit| format!("{action}, for the unit {unit}"));
            change_token(&request.name, &action, &request.by)
        }
        AuditedRequest::TokensRevokeToken(request) => {
            change_token(&request.name, "revoke", &request.by)
        }
    })
}

fn summary(subject: impl Into<String>, by: &str) -> AuditRequestSummary {
    AuditRequestSummary { subject: sanitise(&subject.into()), by: sanitise(by) }
}

fn change_agent(change: &ChangeAgentRequest) -> AuditRequestSummary {
    let kind = change.command.as_ref().and_then(|command| command.kind.as_ref());
    let action = match (change.change(), kind) {
        (_, Some(kind)) => command_name(kind),
        (AgentChange::LogIn, None) => "log in".to_owned(),
        (AgentChange::LogOut, None) => "log out".to_owned(),
        (AgentChange::Ready, None) => "ready".to_owned(),
        (AgentChange::NotReady, None) => "not ready".to_owned(),
        (AgentChange::ExtendWrapUp, None) => "extend wrap-up".to_owned(),
        (AgentChange::Unspecified, None) => "nothing".to_owned(),
    };
    summary(format!("agent {}: {action}", sanitise(&change.name)), "")
}

fn change_assignments(request: &proto::v1::ChangeAssignmentsRequest) -> AuditRequestSummary {
    let added = request.add_queues.iter().map(|it| format!("add to queue {}", it.queue));
    let removed = request.remove_queues.iter().map(|queue| format!("remove from queue {queue}"));
    let set = request.set_skills.iter().map(|it| format!("set skill {} to {}", it.skill, it.level));
    let unset = request.remove_skills.iter().map(|skill| format!("remove skill {skill}"));
    let granted = request.grant_required_skills.then(|| "grant required skills".to_owned());
    let actions: Vec<String> =
        added.chain(granted).chain(removed).chain(set).chain(unset).collect();
    let duration = match request.minutes {
        0 => "permanently".to_owned(),
        minutes => format!("for {minutes} min"),
    };
    change_agents(&request.agents, &format!("{}, {duration}", actions.join(", ")), &request.by)
}

/// Summarises a change to several agents. Many agents are only counted, so that the action is not
/// cut off. The outcome in the audit record names them.
fn change_agents(agents: &[String], action: &str, by: &str) -> AuditRequestSummary {
    match agents {
        [agent] => summary(format!("agent {}: {action}", sanitise(agent)), by),
        _ => summary(format!("{} agents: {action}", agents.len()), by),
    }
}

fn hang_up_call(request: &HangUpCallRequest) -> AuditRequestSummary {
    // The field is user input, so record it only if it is a valid call ID.
    let call = node::acd_proto_conversion::id_from_hex(&request.call).unwrap_or_default();
    summary(format!("call {call:016x}"), "")
}

/// Returns a command's name with spaces instead of underscores.
fn command_name(kind: &Kind) -> String {
    kind.field().replace('_', " ")
}

/// Each conversation's own history names the user, so the record only counts them.
fn act_on_conversations(request: &proto::v1::ActOnConversationsRequest) -> AuditRequestSummary {
    let count = request.conversation_ids.len();
    match request.to_queue.as_str() {
        "" => summary(format!("close {count} conversations"), ""),
        queue => summary(format!("transfer {count} conversations to queue {queue}"), ""),
    }
}

/// Summarises an action on a conversation, without its note.
fn act_on_conversation(request: &proto::v1::ActOnConversationRequest) -> AuditRequestSummary {
    let action = request.action().as_str_name().trim_start_matches("CONVERSATION_ACTION_");
    let action = action.to_lowercase().replace('_', " ");
    let names =
        [("for", &request.agent), ("to queue", &request.to_queue), ("to agent", &request.to_agent)];
    let names = names.into_iter().filter(|(_, name)| !name.is_empty());
    let names: Vec<String> = names.map(|(role, name)| format!(" {role} {name}")).collect();
    summary(
        format!("conversation {:016x}: {action}{}", request.conversation_id, names.concat()),
        "",
    )
}

/// Summarises a call action. A transfer target is omitted, because it may be a private phone
/// number.
fn act_on_call(request: &ActOnCallRequest) -> AuditRequestSummary {
    let on = |call: u64, agent: &str, action: &str| match agent {
        "" => format!("call {call:016x}: {action}"),
        agent => format!("call {call:016x}, agent {}: {action}", sanitise(agent)),
    };
    let control_recording = |request: &proto::v1::ControlRecording| {
        let action = format!("{} recording", request.control().word());
        summary(on(request.call, &request.agent, &action), &request.by)
    };
    match &request.action {
        Some(Action::Pull(pull)) => summary(on(pull.call, &pull.agent, "pull"), &pull.by),
        Some(Action::Change(change)) => summary(on(change.call, "", "change"), &change.by),
        Some(Action::Transfer(transfer)) => {
            summary(on(transfer.call, &transfer.agent, "transfer"), "")
        }
        Some(Action::Consult(consult)) => summary(on(consult.call, &consult.agent, "consult"), ""),
        Some(Action::Control(control)) => {
            let action =
                control.control().as_str_name().trim_start_matches("CALL_CONTROL_").to_lowercase();
            summary(on(control.call, &control.agent, &action), "")
        }
        Some(Action::Participant(control)) => {
            let action = format!("{} {}", control.control().word(), control.participant().word());
            summary(on(control.call, &control.agent, &action), "")
        }
        Some(Action::Recording(recording)) => control_recording(recording),
        Some(Action::Command(Command { kind: Some(Kind::ControlRecording(recording)) })) => {
            control_recording(recording)
        }
        Some(Action::Callback(request)) => summary(on(request.call, "", "request callback"), ""),
        Some(Action::CancelCallback(cancel)) => {
            summary(on(cancel.call, "", "cancel callback"), &cancel.by)
        }
        Some(Action::Command(Command { kind: Some(kind) })) => {
            let text = |name| {
                if let Value::Text(text) = kind.inner().get_by_name(name) { text } else { "" }
            };
            let call =
                if let Value::Number(call) = kind.inner().get_by_name("call") { call } else { 0 };
            summary(on(call, text("agent"), &command_name(kind)), text("by"))
        }
        Some(Action::Command(_)) | None => summary("nothing", ""),
    }
}

/// Summarises a request to monitor `subject`, which is a call or an agent.
fn monitor(subject: &str, supervisor: &str, mode: MonitorMode, by: &str) -> AuditRequestSummary {
    let mode = if mode == MonitorMode::Unspecified { MonitorMode::Listen } else { mode };
    summary(format!("{subject}, supervisor {supervisor}: {}", mode.word()), by)
}

fn apply(request: &ApplyRequest) -> AuditRequestSummary {
    let names: Vec<&str> = request.files.iter().map(|file| file.name.as_str()).collect();
    summary(format!("documents of {}", names.join(", ")), &request.by)
}

/// Summarises a request to delete configuration documents. `Caller` documents are counted but not
/// named, because their names may be phone numbers.
fn delete(request: &DeleteRequest) -> AuditRequestSummary {
    let names = if request.kind == "Caller" {
        request.names.len().to_string()
    } else {
        request.names.join(", ")
    };
    summary(format!("remove {} {names}", request.kind), &request.by)
}

fn change_voicemail(request: &ChangeVoicemailRequest) -> AuditRequestSummary {
    let change = request.change.clone().unwrap_or_default();
    let action = change
        .state()
        .as_str_name()
        .trim_start_matches("MESSAGE_STATE_")
        .to_lowercase()
        .replace('_', " ");
    summary(
        format!("message {}: {action} {}", change.message, sanitise(&change.agent)).trim_end(),
        &change.by,
    )
}

fn change_node(request: &ChangeNodeRequest) -> AuditRequestSummary {
    let action = match request.wish() {
        NodeDesiredState::Unspecified => "undo drain",
        NodeDesiredState::Added => "add",
        NodeDesiredState::Drained => "drain",
        NodeDesiredState::Replaced => "replace",
        NodeDesiredState::Removed if request.force => "remove by force",
        NodeDesiredState::Removed => "remove",
    };
    summary(format!("node {}: {action}", sanitise(&request.id)), &request.by)
}

/// Summarises a change to an API token. An invalid name is omitted, because it may be the token's
/// value.
fn change_token(name: &str, action: &str, by: &str) -> AuditRequestSummary {
    let name = if auth::is_api_token_name(name) { name } else { "(invalid name)" };
    summary(format!("API token {name}: {action}"), by)
}

#[cfg(test)]
mod tests {
    use api_types::rpc_policies::{self, Audit};
    use prost::{DecodeError, Message};
    use proto::v1::{
        ApplyRequest, PullCall, RaiseClusterVersionRequest, SourceFile, Target, TransferCall,
        target,
    };

    use super::*;

    fn audited_method(path: &str) -> Option<&'static api_types::rpc_policies::Method> {
        api_types::rpc_policies::find(path)
            .filter(|method| !matches!(method.audit, api_types::rpc_policies::Audit::None))
    }
    use node::rbac;

    fn decode(method: &str, bytes: &[u8]) -> Result<AuditedRequest, DecodeError> {
        match rpc_policies::find(&format!("/cordboard.v1.{method}")).map(|method| method.audit) {
            Some(Audit::Request(decode)) => decode(bytes),
            other => panic!("the request of {method} is not audited: {other:?}"),
        }
    }

    fn summary_of(method: &str, message: &impl Message) -> Option<AuditRequestSummary> {
        summarise(&decode(method, &message.encode_to_vec()).expect("the request is valid"))
    }

    #[test]
    fn an_import_of_statistics_is_recorded_once() {
        let subjects = [0, 1].map(|chunk| {
            let request = proto::v1::AddStatisticsRequest { chunk, ..Default::default() };
            summary_of("Admin/AddStatistics", &request).map(|summary| summary.subject)
        });
        assert_eq!(subjects, [Some("import past statistics".to_owned()), None]);
    }

    #[test]
    fn every_mutating_user_method_is_audited() {
        // Methods whose names start with these prefixes need no audit record. The list includes
        // `Keep`, the audio upload, because an uploaded file has no effect until the configuration
        // uses it.
        let read_only_prefixes = [
            "Get",
            "List",
            "Search",
            "Explain",
            "Trace",
            "StreamRecords",
            "Check",
            "RunChecks",
            "Watch",
            "Wait",
            "Fetch",
            "Keep",
            "ReadScim",
            "TestFlow",
            "SimulateStaffing",
            "MatchSentences",
            "PreviewSpeech",
            "ServerReflectionInfo",
        ];
        // A conversation stores each message with its author and its time, as a summary does.
        // Presence is not stored.
        let messages = [
            "PostInboxMessage",
            "SendConversationMessage",
            "StartConversation",
            "ReportMessageDelivery",
            "SuggestSummary",
            "ReviewSummary",
            "SetTyping",
            "KeepTextClientAlive",
        ];
        for (method, roles) in rbac::method_roles() {
            let is_user_method =
                mtls::AccessRole::USER_ROLES.into_iter().any(|role| roles.contains(role));
            let name = method.rsplit('/').next().unwrap_or_default();
            let is_read_only = read_only_prefixes.iter().any(|prefix| name.starts_with(prefix));
            let path = if method.starts_with('/') {
                method.to_owned()
            } else {
                format!("/cordboard.v1.{method}")
            };
            assert_eq!(
                audited_method(&path).is_some(),
                is_user_method && !is_read_only && !messages.contains(&name),
                "{method}"
            );
        }
    }

    #[test]
    fn summaries_contain_no_phone_numbers() {
        let target = Some(Target { kind: Some(target::Kind::Number("015112345".into())) });
        let transfer = TransferCall { call: 0xa1, agent: "anna".into(), target };
        let request = ActOnCallRequest { action: Some(Action::Transfer(transfer)) };
        let recorded =
            summary_of("Admin/ActOnCall", &request).expect("the request has an audit summary");
        assert_eq!(recorded.subject, "call 00000000000000a1, agent anna: transfer");
        let pull = PullCall { call: 0xa1, agent: "anna".into(), by: "kim".into() };
        let command = Command { kind: Some(Kind::PullCall(pull)) };
        let recorded = summary_of(
            "Admin/ActOnCall",
            &ActOnCallRequest { action: Some(Action::Command(command)) },
        );
        let recorded = recorded.map(|recorded| (recorded.subject, recorded.by));
        assert_eq!(
            recorded,
            Some(("call 00000000000000a1, agent anna: pull call".to_owned(), "kim".to_owned()))
        );
        let typed = HangUpCallRequest { call: "015112345".into() };
        assert_eq!(
            summary_of("Admin/HangUpCall", &typed).map(|recorded| recorded.subject),
            Some(format!("call {:016x}", 0))
        );
    }

    #[test]
    fn recording_control_is_audited_with_its_action() {
        let control = proto::v1::RecordingControl::Pause.into();
        let pause = proto::v1::ControlRecording { call: 0xa1, control, ..Default::default() };
        let command = Command { kind: Some(Kind::ControlRecording(pause.clone())) };
        for action in [Action::Recording(pause), Action::Command(command)] {
            let request = ActOnCallRequest { action: Some(action) };
            let subject = summary_of("Admin/ActOnCall", &request).map(|it| it.subject);
            assert_eq!(subject.as_deref(), Some("call 00000000000000a1: pause recording"));
        }
    }

    #[test]
    fn dry_runs_are_skipped_and_long_names_truncated() {
        let file = SourceFile { name: "x\n".repeat(10_000), text: String::new() };
        let apply =
            ApplyRequest { files: vec![file], by: "anna".into(), ..ApplyRequest::default() };
        let recorded = summary_of("Admin/Apply", &apply).expect("the request has an audit summary");
        assert!(
            recorded.by == "anna"
                && recorded.subject.len() <= crate::audit_records::TEXT_CHARS_MAX
                && !recorded.subject.contains('\n'),
            "{recorded:?}"
        );
        assert_eq!(summary_of("Admin/Apply", &ApplyRequest { dry_run: true, ..apply }), None);
        assert_eq!(
            summary_of(
                "Cluster/RaiseRules",
                &RaiseClusterVersionRequest { dry_run: true, ..Default::default() }
            ),
            None
        );
        assert!(decode("Admin/Apply", &[0xff, 0xff]).is_err());
    }
}
