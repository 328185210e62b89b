//! Validates and submits users' commands for calls and agents.
//!
//! Users may send only the commands marked `by_people` in `shard.proto`. The shard then checks
//! whether the state of the call or agent allows the command.

use api_types::{Field, Value, token_scopes::Scope};
use node::{acd_proto_conversion, rbac};
use node_api::{
    access_control::TenantAccessLevel, call_summaries::latest_answers, tenant_scope::TenantScope,
};
use proto::v1::{
    ActOnCallRequest, AgentChange, AgentInfo, CallDetail, CallVariable, ChangeAgentRequest,
    ExtendWrapUp, GetCallRequest, LogInAgent, LogOutAgent, MakeAgentNotReady, MakeAgentReady,
    SetAgentDisposition, SetDisposition, act_on_call_request::Action, command::Kind,
};
use tonic::{Request, Status};

use crate::admin_service::AdminService;

impl AdminService {
    /// Runs a user's command on a call. `user` is the authenticated name, or empty if the client is
    /// unauthenticated.
    pub(crate) async fn run_call_command(
        &self,
        scope: &TenantScope,
        access: &TenantAccessLevel,
        request: ActOnCallRequest,
        user: &str,
    ) -> Result<CallDetail, Status> {
        let (call, kind) = call_command(request, user, access)?;
        let request = GetCallRequest { call: acd_proto_conversion::id_to_hex(call) };
        let (shard, detail) = self.querier.call(scope, request.clone()).await?;
        let queue = detail.info.as_ref().map_or("", |info| info.queue.as_str());
        if !matches!(kind, Kind::PullCall(_)) || !access.has_callback(detail.callback, queue) {
            access.require_call(&detail)?;
        }
        let has_ended = detail.info.as_ref().is_some_and(|info| info.state == "ended");
        if has_ended && matches!(&kind, Kind::ChangeCall(change) if !change.variables.is_empty()) {
            return Err(Status::failed_precondition(
                "the call has ended, so its variables are final; store later data as a script \
                 answer with the call's disposition",
            ));
        }
        self.querier.submit(shard, kind).await?;
        self.querier.call(scope, request).await.map(|(_, call)| access.filter_monitors(call))
    }

    /// Requires access to the request's agent, and to anything else that its command changes.
    pub(crate) async fn authorize_agent_command(
        &self,
        scope: &TenantScope,
        request: &Request<ChangeAgentRequest>,
    ) -> Result<(), Status> {
        let (access, asked) = (TenantAccessLevel::of(request), request.get_ref());
        access.require_agent(&asked.name)?;

        let kind = asked.command.as_ref().and_then(|command| command.kind.as_ref());
        let Some(Kind::ChangeMessage(change)) = kind else { return Ok(()) };
        rbac::require_scopes(rbac::scopes_of(request), &[Scope::Voicemail], "change a voicemail")?;
        if matches!(access, TenantAccessLevel::All) {
            return Ok(());
        }
        let (_, voicemail) = Box::pin(self.querier.voicemail(scope, change.message)).await?;
        access.require_voicemail(&voicemail)
    }

    pub(crate) async fn run_agent_command(
        &self,
        scope: &TenantScope,
        request: ChangeAgentRequest,
        user: &str,
    ) -> Result<AgentInfo, Status> {
        let name = request.name.clone();
        let (shard, agent) = self.querier.agent(scope, name.clone()).await?;
        let mut change = agent_command(request, user)?;
        if let Kind::SetDisposition(set) = &mut change {
            // A client cannot set these fields, and the record repeats the call's answers.
            let call = acd_proto_conversion::id_to_hex(set.call_id);
            set.answers = latest_answers(&self.querier.call_records(shard, &call).await?);
            (set.answers_only, set.revision) = (false, 0);
        }
        let since = change.since();
        // During a rolling upgrade, the cluster may not support `SetDisposition` yet. Fall back to
        // the older `SetAgentDisposition` command, which can set the disposition only of the
        // agent's latest call.
        if let Kind::SetDisposition(set) = &change
            && self.querier.directory_rows().await?.rules < since
        {
            if agent
                .disposition_calls
                .last()
                .is_some_and(|last| *last != acd_proto_conversion::id_to_hex(set.call_id))
            {
                return Err(Status::failed_precondition(
                    "cannot set the disposition of an earlier call at this cluster version; run `cordctl upgrade \
                     finish` first",
                ));
            }
            let SetDisposition { agent, result, note, .. } = set.clone();
            change = Kind::GiveResult(SetAgentDisposition { agent, result, note });
        }
        self.querier.submit(shard, change).await?;
        self.querier.agent(scope, name).await.map(|(_, agent)| agent)
    }
}

/// Returns the call ID and the validated command of a request.
fn call_command(
    request: ActOnCallRequest,
    user: &str,
    access: &TenantAccessLevel,
) -> Result<(u64, Kind), Status> {
    let action = request.action.ok_or_else(|| invalid_field("action", "is missing"))?;
    let (name, mut kind) = match action {
        Action::Pull(pull) => ("pull", Kind::PullCall(pull)),
        Action::Change(change) => {
            let changes_routing =
                change.priority > 0 || change.boost_seconds > 0 || !change.move_to.is_empty();
            if !changes_routing && change.variables.is_empty() {
                return Err(invalid_field(
                    "change",
                    "is empty: set priority, boost_seconds, move_to or variables",
                ));
            }
            ("change", Kind::ChangeCall(change))
        }
        Action::Transfer(transfer) => ("transfer", Kind::TransferCall(transfer)),
        Action::Consult(consult) => ("consult", Kind::ConsultCall(consult)),
        Action::Control(control) => ("control", Kind::ControlCall(control)),
        Action::Participant(control) => ("participant", Kind::ControlParticipant(control)),
        Action::Recording(recording) => ("recording", Kind::ControlRecording(recording)),
        Action::Callback(callback) => ("callback", Kind::RequestCallback(callback)),
        Action::CancelCallback(cancel) => ("cancel_callback", Kind::CancelCallback(cancel)),
        Action::Command(command) => {
            ("command", command.kind.ok_or_else(|| invalid_field("command", "is missing"))?)
        }
    };
    access.authorize_command(&mut kind)?;
    if let Kind::ChangeCall(change) = &kind {
        check_variables(&change.variables)?;
    }
    let kind = validate_command(name, kind, user)?;
    match kind.inner().get_by_name("call") {
        Value::Number(call) => Ok((call, kind)),
        _ => Err(invalid_field(name, "must be a command that acts on a call")),
    }
}

/// Checks call variables as the shard does, so that an oversized value never enters the Raft log.
pub(crate) fn check_variables(variables: &[CallVariable]) -> Result<(), Status> {
    acd::check_variables(variables).map_err(|rejection| Status::invalid_argument(rejection.detail))
}

fn agent_command(request: ChangeAgentRequest, user: &str) -> Result<Kind, Status> {
    let mut kind = match (request.change(), request.command.and_then(|command| command.kind)) {
        (_, Some(kind)) => kind,
        (AgentChange::LogIn, None) => Kind::LogInAgent(LogInAgent::default()),
        (AgentChange::LogOut, None) => Kind::LogOutAgent(LogOutAgent::default()),
        (AgentChange::Ready, None) => Kind::MakeAgentReady(MakeAgentReady::default()),
        (AgentChange::NotReady, None) => Kind::MakeAgentNotReady(MakeAgentNotReady {
            reason: request.reason,
            ..MakeAgentNotReady::default()
        }),
        (AgentChange::ExtendWrapUp, None) if request.seconds == 0 => {
            return Err(invalid_field(
                "seconds",
                "is missing: specify how long to extend the wrap-up time",
            ));
        }
        (AgentChange::ExtendWrapUp, None) => {
            Kind::ExtendWrapUp(ExtendWrapUp { seconds: request.seconds, ..ExtendWrapUp::default() })
        }
        (AgentChange::Unspecified, None) => {
            return Err(Status::invalid_argument(
                "the field `change` is missing: specify the agent's new state or a command",
            ));
        }
    };
    if !matches!(kind.inner().get_by_name("call"), Value::Nothing) {
        return Err(invalid_field("command", "acts on a call; send it with ActOnCall instead"));
    }
    // Make the command apply to the agent in `request.name`, whatever its own `agent` field says.
    // Permissions are checked only for `request.name`.
    kind.inner_mut().set_by_name("agent", Value::Text(&request.name));
    let kind = validate_command("command", kind, user)?;

    // A command that changes more than its agent needs a check in `authorize_agent_command`
    // before it is listed here.
    match kind {
        Kind::LogInAgent(_)
        | Kind::LogOutAgent(_)
        | Kind::MakeAgentReady(_)
        | Kind::MakeAgentNotReady(_)
        | Kind::ExtendWrapUp(_)
        | Kind::TakeNext(_)
        | Kind::GiveResult(_)
        | Kind::SetDisposition(_)
        | Kind::ChangeMessage(_) => Ok(kind),
        _ => Err(invalid_field("command", "does not act on an agent")),
    }
}

/// Checks that users may send the command and that it has all required fields, and sets the
/// requesting user as its author.
fn validate_command(name: &str, mut kind: Kind, user: &str) -> Result<Kind, Status> {
    if !kind.by_people() {
        return Err(invalid_field(name, "is an internal command that clients cannot send"));
    }
    // Supervisors and payment systems control a recording without naming the agent.
    let is_agent_optional = matches!(kind, Kind::ControlRecording(_));
    let asked = kind.inner_mut();
    if !user.is_empty() {
        asked.set_by_name("by", Value::Text(user));
    }
    for (at, field) in asked.fields().iter().enumerate() {
        if is_agent_optional && field.name == "agent" {
            continue;
        }
        if let Some(what) = field_error(field, &asked.get(at)) {
            return Err(invalid_field(&format!("{name}.{}", field.name), &what));
        }
    }
    Ok(kind)
}

/// Returns what is wrong with a required field of a command, if anything.
fn field_error(field: &Field, value: &Value<'_>) -> Option<String> {
    match (field.name, value) {
        ("call" | "agent", value) if value.is_unset() => Some("is missing".to_owned()),
        ("target", Value::One(target))
            if (0..target.fields().len()).any(|at| !target.get(at).is_unset()) =>
        {
            None
        }
        ("target", _) => {
            Some("is empty: specify an agent, a queue, a phone number or a SIP address".to_owned())
        }
        (_, Value::Enum(enum_value))
            if field.words.iter().all(|known| known.value != *enum_value) =>
        {
            let allowed_names: Vec<&str> = field.words.iter().map(|known| known.word).collect();
            Some(format!("must be one of: {}", allowed_names.join(", ")))
        }
        _ => None,
    }
}

fn invalid_field(field: &str, what: &str) -> Status {
    Status::invalid_argument(format!("{field} {what}"))
}

#[cfg(test)]
mod tests {
    use proto::v1::{
        CancelCallback, ChangeCall, Command, ConsultCall, ControlCall, ControlRecording, OfferCall,
        PullCall, RequestCallback, Target, TransferCall, target,
    };
    use tonic::Code;

    use super::*;

    fn rejected_field(action: Option<Action>) -> String {
        let status = call_command(ActOnCallRequest { action }, "", &TenantAccessLevel::All)
            .expect_err("the request is rejected");
        assert_eq!(status.code(), Code::InvalidArgument);
        status.message().split(' ').next().unwrap_or_default().to_owned()
    }

    #[test]
    fn error_names_the_missing_field() {
        let to = |kind| Some(Target { kind: Some(kind) });
        let command = |kind| Some(Action::Command(Command { kind: Some(kind) }));
        let cases = [
            ("action", None),
            (
                "pull.call",
                Some(Action::Pull(PullCall { agent: "a".into(), ..PullCall::default() })),
            ),
            ("pull.agent", Some(Action::Pull(PullCall { call: 1, ..PullCall::default() }))),
            (
                "change",
                Some(Action::Change(ChangeCall {
                    call: 1,
                    by: "b".into(),
                    ..ChangeCall::default()
                })),
            ),
            (
                "change.call",
                Some(Action::Change(ChangeCall { priority: 1, ..ChangeCall::default() })),
            ),
            (
                "transfer.target",
                Some(Action::Transfer(TransferCall { call: 1, agent: "a".into(), target: None })),
            ),
            (
                "transfer.target",
                Some(Action::Transfer(TransferCall {
                    call: 1,
                    agent: "a".into(),
                    target: to(target::Kind::Queue(String::new())),
                })),
            ),
            (
                "consult.agent",
                Some(Action::Consult(ConsultCall {
                    call: 1,
                    agent: String::new(),
                    target: to(target::Kind::Agent("b".into())),
                })),
            ),
            (
                "control.control",
                Some(Action::Control(ControlCall { call: 1, agent: "a".into(), control: 0 })),
            ),
            (
                "control.control",
                Some(Action::Control(ControlCall { call: 1, agent: "a".into(), control: 99 })),
            ),
            (
                "recording.control",
                Some(Action::Recording(ControlRecording { call: 1, ..Default::default() })),
            ),
            ("callback.call", Some(Action::Callback(RequestCallback::default()))),
            ("cancel_callback.call", Some(Action::CancelCallback(CancelCallback::default()))),
            ("command", Some(Action::Command(Command::default()))),
            ("command.agent", command(Kind::PullCall(PullCall { call: 1, ..PullCall::default() }))),
            ("command", command(Kind::LogInAgent(LogInAgent { agent: "a".into() }))),
        ];
        for (expected, action) in cases {
            assert_eq!(rejected_field(action), expected);
        }
    }

    #[test]
    fn authenticated_name_overrides_the_claimed_author() {
        let change =
            ChangeCall { call: 7, priority: 1, by: "boss".into(), ..ChangeCall::default() };
        let request = ActOnCallRequest { action: Some(Action::Change(change.clone())) };
        let accepted = call_command(request.clone(), "", &TenantAccessLevel::All)
            .expect("the request is accepted");
        assert_eq!(accepted, (7, Kind::ChangeCall(change.clone())));
        let authenticated =
            call_command(request, "kim", &TenantAccessLevel::All).expect("the request is accepted");
        assert_eq!(authenticated, (7, Kind::ChangeCall(ChangeCall { by: "kim".into(), ..change })));
    }

    #[test]
    fn user_commands_are_accepted_and_internal_ones_rejected() {
        let asked = |kind| ChangeAgentRequest {
            name: "anna".into(),
            command: Some(Command { kind: Some(kind) }),
            ..ChangeAgentRequest::default()
        };
        let extend =
            |agent: &str| Kind::ExtendWrapUp(ExtendWrapUp { agent: agent.into(), seconds: 5 });
        assert_eq!(
            agent_command(asked(extend("ben")), "").expect("the request is accepted"),
            extend("anna"),
            "the command applies to the agent that the request names"
        );
        for kind in [
            Kind::OfferCall(OfferCall { call: 1, ..OfferCall::default() }),
            Kind::SetRules(Default::default()),
        ] {
            let refused = agent_command(asked(kind.clone()), "")
                .expect_err("an internal agent command is rejected");
            assert_eq!(refused.code(), tonic::Code::InvalidArgument, "{refused}");
            assert!(refused.message().starts_with("command "), "{refused}");
            let action = Some(Action::Command(Command { kind: Some(kind) }));
            let refused = call_command(ActOnCallRequest { action }, "kim", &TenantAccessLevel::All)
                .expect_err("an internal call command is rejected");
            assert!(refused.message().contains("is an internal command"), "{refused}");
        }
    }
}
