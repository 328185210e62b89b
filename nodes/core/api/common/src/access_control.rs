//! Restricts which agents, calls and queues of a tenant a user may access.
//!
//! An agent may access their own state, calls and queues. A team supervisor may access those of
//! their teams, and a role for business units those of the units' teams and queues. Whether the user
//! may call the gRPC method at all is checked earlier, in `rbac.rs`.

use std::sync::Arc;

use api_types::Value;
use auth::AuthenticatedUser;
use config::DocumentAccess;
use mtls::AccessRole;
use proto::v1::{
    AgentInfo, AgentList, CallDetail, CallExplanation, CallInfo, Document, HiddenContacts,
    QueueInfo, VoicemailInfo, command::Kind, record::Kind as RecordKind,
};
use tonic::{Request, Status};

/// The part of a tenant that a client may access.
#[derive(Debug, Clone)]
pub enum TenantAccessLevel {
    /// The whole tenant. This applies to most user roles and to every client with a certificate.
    All,
    /// The agents, calls and queues of the teams that this user supervises, or of their units.
    Teams(Arc<AuthenticatedUser>),
    /// Access is limited to the logged-in agent's own state, calls and queues.
    Own(Arc<AuthenticatedUser>),
}

impl TenantAccessLevel {
    /// Returns the access level of the requesting client.
    pub fn of<T>(request: &Request<T>) -> Self {
        request.extensions().get::<Arc<AuthenticatedUser>>().map_or(Self::All, Self::of_user)
    }

    /// Returns the access level of a logged-in user.
    pub fn of_user(user: &Arc<AuthenticatedUser>) -> Self {
        match user.role {
            AccessRole::Agent => Self::Own(Arc::clone(user)),
            _ if user.is_limited() => Self::Teams(Arc::clone(user)),
            _ => Self::All,
        }
    }

    /// Returns the business units to which the client's role is limited, if any.
    pub fn units(&self) -> &[String] {
        if let Self::Teams(user) = self { user.units() } else { &[] }
    }

    /// Returns whether the client's units let it see a document of its tenant.
    pub fn may_read(&self, kind: &str, name: &str) -> bool {
        let Self::Teams(user) = self else { return true };
        user.access_to_named(kind, name) >= DocumentAccess::Read
    }

    /// Returns whether the client may send a saved reply or a template. Besides their own unit's, users
    /// have those of the units whose queues they serve.
    pub fn may_send(&self, kind: &str, name: &str) -> bool {
        let (Self::Teams(user) | Self::Own(user)) = self else { return true };
        user.works_for_unit_of(kind, name)
    }

    /// Returns whether a document belongs to a unit that the client manages as a whole.
    pub fn owns(&self, kind: &str, name: &str) -> bool {
        matches!(self, Self::Teams(user) if !user.whole_units().is_empty()
            && user.access_to_named(kind, name) == DocumentAccess::Change)
    }

    /// Requires access to the whole tenant, or to the whole unit of a document.
    pub fn require_owner(&self, kind: &str, name: &str) -> Result<(), Status> {
        self.require(self.owns(kind, name), &format!("that {}", config::kind_noun(kind)))
    }

    /// Requires that the client's units let it manage a user's credentials.
    pub fn require_account(&self, user: &Document) -> Result<(), Status> {
        let is_allowed =
            !matches!(self, Self::Teams(it) if it.access_to(user) < DocumentAccess::Change);
        self.require(is_allowed, "that user's account")
    }

    /// Returns whether every call of a queue is the client's, whichever unit's agent handles it.
    pub fn owns_queue(&self, name: &str) -> bool {
        matches!(self, Self::Teams(user) if !user.whole_units().is_empty() && user.permanent_queues().contains(name))
    }

    /// Returns the contacts that serving their customer does not open to the client, if there are any.
    pub fn hidden_contacts(&self) -> Option<HiddenContacts> {
        let (Self::Teams(user) | Self::Own(user)) = self else { return None };
        Some(user.hidden_contacts()).filter(|hidden| *hidden != HiddenContacts::default())
    }

    /// Returns whether the client may see who waits in a queue, and not only its statistics.
    pub fn has_callers_of(&self, queue: &str) -> bool {
        self.has_queue(queue) && !matches!(self, Self::Teams(user) if user.is_borrowed_queue(queue))
    }

    /// Returns whether the client may see and change this agent.
    pub fn has_agent(&self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Teams(user) => user.name == name || user.supervises_agent(name),
            Self::Own(user) => user.name == name,
        }
    }

    /// Returns whether the client may see this queue's live state and statistics.
    pub fn has_queue(&self, name: &str) -> bool {
        match self {
            Self::All => true,
            Self::Teams(user) | Self::Own(user) => user.queues().contains(name),
        }
    }

    /// Returns whether the client may use this queue's voicemails and campaigns, and change it. A
    /// supervisor can lend an agent to almost any queue, so that lets her only watch the queue.
    pub fn controls_queue(&self, name: &str) -> bool {
        self.has_callers_of(name) && (matches!(self, Self::Own(_)) || self.may_staff(name, true))
    }

    /// Returns whether the client may read and change the calls of this queue that have no agent.
    fn controls_unassigned_calls(&self, queue: &str) -> bool {
        !matches!(self, Self::Own(_)) && self.controls_queue(queue)
    }

    /// Returns whether the client may add their agents to a queue (ADR 0119).
    pub fn may_staff(&self, queue: &str, is_permanent: bool) -> bool {
        let Self::Teams(user) = self else { return matches!(self, Self::All) };
        if user.permanent_queues().contains(queue) {
            return true;
        }
        let teams = user.queue(queue).map_or(&[][..], |queue| queue.staffing_teams.as_slice());
        teams.iter().any(|team| user.supervised_teams().contains(team))
            || teams.is_empty() && !is_permanent && !user.is_outside_units(queue)
    }

    /// Requires that the client may add their agents to a queue.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_staffing(&self, queue: &str, is_permanent: bool) -> Result<(), Status> {
        let remedy = match (self.may_staff(queue, is_permanent), self.may_staff(queue, false)) {
            (true, _) => return Ok(()),
            (false, true) => "add them for a limited time, or ask",
            (false, false) => "ask",
        };
        Err(Status::permission_denied(format!(
            "cannot add agents to the queue {queue:?}, because it is not a permanent queue of your \
             teams; {remedy} an admin to add your team to the queue's staffing_teams"
        )))
    }

    /// Returns whether the client may access a call. Access to any of the call's agents
    /// (`handlers`) is sufficient. A call without an agent requires access to its `queue`, and is
    /// hidden from clients who are agents.
    pub fn has_call<'a>(&self, mut handlers: impl Iterator<Item = &'a str>, queue: &str) -> bool {
        let mut has_handler = false;
        let is_accessible = handlers.any(|agent| {
            has_handler = true;
            self.has_agent(agent)
        });
        is_accessible
            || self.owns_queue(queue)
            || !has_handler
                && matches!(self, Self::All | Self::Teams(_))
                && self.has_callers_of(queue)
    }

    /// Returns whether the client may see an ended call whose last agent was in `team` at the time.
    /// If the team is unknown, the agent's current team decides.
    fn has_ended_call(&self, agent: &str, team: Option<&str>) -> bool {
        match (self, team) {
            (Self::Teams(user), Some(team)) => {
                user.name == agent || user.supervised_teams().iter().any(|name| name == team)
            }
            _ => self.has_agent(agent),
        }
    }

    /// Returns whether the call is a waiting callback and the client is an agent of its queue. Any
    /// agent of the queue may take such a callback.
    pub fn has_callback(&self, callback: bool, queue: &str) -> bool {
        callback && matches!(self, Self::Own(_)) && self.has_queue(queue)
    }

    /// Returns whether the client may access the voicemail of this queue or agent.
    pub fn has_voicemail(&self, queue: &str, agent: &str) -> bool {
        if agent.is_empty() { self.controls_queue(queue) } else { self.has_agent(agent) }
    }

    /// Requires access to an agent.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_agent(&self, name: &str) -> Result<(), Status> {
        self.require(self.has_agent(name), "that agent")
    }

    /// Requires that the client may monitor calls through the phone of the user `name`. A supervisor
    /// of teams may use only their own, because another user may have access to more teams.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_to_act_as(&self, name: &str) -> Result<(), Status> {
        let is_self = matches!(self, Self::Teams(user) if user.name == name);
        self.require(is_self, "another user's monitoring; name yourself as the supervisor")
    }

    /// Requires access to a queue.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_queue(&self, name: &str) -> Result<(), Status> {
        self.require(self.has_queue(name), "that queue")
    }

    /// Requires that the client may change a queue.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_queue_control(&self, name: &str) -> Result<(), Status> {
        self.require_queue(name)?;
        let what = match self.has_callers_of(name) {
            true => "a queue that their agents serve only temporarily",
            false => "the queue of another business unit",
        };
        self.require(self.controls_queue(name), what)
    }

    /// Requires that the client may add a callback to a queue. An agent may not, because the callback
    /// would not be subject to their dial permissions.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_callback_request(&self, queue: &str) -> Result<(), Status> {
        self.require(!matches!(self, Self::Own(_)), "requesting callbacks")?;
        self.require_queue_control(queue)
    }

    /// Requires access to the statistics of the queue, agent or team called `name`.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_statistics(&self, subject: &str, name: &str) -> Result<(), Status> {
        self.require(self.has_statistics(subject, name), &format!("that {subject}"))
    }

    /// Requires access to a call.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_call(&self, call: &CallDetail) -> Result<(), Status> {
        let none = CallInfo::default();
        let info = call.info.as_ref().unwrap_or(&none);
        if self.owns_queue(&info.queue) {
            return Ok(());
        }
        // An ended call has no current agents, so access depends on the agent who handled it last.
        if info.state == "ended" && !info.agent.is_empty() {
            let team = call.record.as_ref().map(|record| record.team.as_str());
            let team = team.or(info.team.as_deref());
            let is_allowed = self.has_ended_call(&info.agent, team)
                || call.hands.iter().any(|agent| self.has_agent(agent));
            return self.require(is_allowed, "that call");
        }
        let is_allowed = match call.hands.as_slice() {
            [] => self.controls_unassigned_calls(&info.queue),
            handlers => handlers.iter().any(|agent| self.has_agent(agent)),
        };
        self.require(is_allowed, "that call")
    }

    /// Returns whether the client may see how a conversation was routed, or `None` for a call. The
    /// rules are those of calls.
    pub fn has_explained_conversation(&self, explanation: &CallExplanation) -> Option<bool> {
        let mut events = explanation.records.iter().filter_map(|record| match &record.kind {
            Some(RecordKind::ConversationEvent(event)) => Some(event),
            _ => None,
        });
        Some(match (&explanation.conversation, events.next_back()) {
            (Some(open), _) if self.owns_queue(&open.queue) => true,
            (None, Some(last)) if self.owns_queue(&last.queue) => true,
            (Some(open), _) if open.agent.is_empty() => self.controls_unassigned_calls(&open.queue),
            (Some(open), _) => self.has_agent(&open.agent),
            (None, Some(last)) if last.agent.is_empty() => {
                self.controls_unassigned_calls(&last.queue)
            }
            (None, Some(last)) => self.has_ended_call(&last.agent, Some(&last.team)),
            (None, None) => return None,
        })
    }

    /// Requires access to a voicemail.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` otherwise.
    pub fn require_voicemail(&self, voicemail: &VoicemailInfo) -> Result<(), Status> {
        self.require(self.has_voicemail(&voicemail.queue, &voicemail.agent), "that voicemail")
    }

    /// Requires access to the whole tenant.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` for agents and team supervisors.
    pub fn require_whole_tenant(&self, what: &str) -> Result<(), Status> {
        self.require(matches!(self, Self::All), what)
    }

    /// Returns `PermissionDenied` for `what` unless it is allowed or the client has full access.
    pub fn require(&self, is_allowed: bool, what: &str) -> Result<(), Status> {
        let (user, permitted) = match self {
            _ if is_allowed => return Ok(()),
            Self::All => return Ok(()),
            Self::Teams(user) if !user.whole_units().is_empty() => {
                (user, format!("the business unit {}", user.units().join(", ")))
            }
            Self::Teams(user) => {
                (user, format!("the teams {}", user.supervised_teams().join(", ")))
            }
            Self::Own(user) => (user, "their own state, calls and queues".to_owned()),
        };
        Err(Status::permission_denied(format!(
            "{} has access only to {permitted}, not to {what}",
            user.name
        )))
    }

    /// Checks that the client may access the agent in a command's `agent` field. If the field is
    /// empty and the client is an agent, it is set to the client's name.
    ///
    /// # Errors
    ///
    /// Returns `PermissionDenied` if the client may not access that agent.
    pub fn authorize_command(&self, kind: &mut Kind) -> Result<(), Status> {
        if let Self::Own(user) = self
            && kind.inner().get_by_name("agent").is_unset()
        {
            kind.inner_mut().set_by_name("agent", Value::Text(&user.name));
        }
        match kind.inner().get_by_name("agent") {
            Value::Text(agent) if !agent.is_empty() => self.require_agent(agent),
            _ => Ok(()),
        }
    }

    /// Returns whether the client may see the statistics of the queue, agent or team called `name`.
    /// `subject` says which of these it is.
    pub fn has_statistics(&self, subject: &str, name: &str) -> bool {
        match (self, subject) {
            (Self::All, _) => true,
            (_, "queue") => self.has_queue(name),
            (_, "agent") => self.has_agent(name),
            (_, "number") => self.owns("Number", name),
            (Self::Teams(user), "team") => user.supervised_teams().iter().any(|team| team == name),
            _ => false,
        }
    }

    /// Removes the queues that the client may not see.
    pub fn filter_queues(&self, queues: &mut Vec<QueueInfo>) {
        queues.retain(|queue| self.has_queue(&queue.name));
    }

    /// Filters a list of agents. An agent sees only the name and state of colleagues.
    pub fn filter_agents(&self, list: &mut AgentList) {
        match self {
            Self::All => {}
            Self::Teams(_) => list.agents.retain(|agent| self.has_agent(&agent.name)),
            Self::Own(_) => {
                for agent in list.agents.iter_mut().filter(|agent| !self.has_agent(&agent.name)) {
                    let AgentInfo { name, title, state, tenant, .. } = std::mem::take(agent);
                    *agent = AgentInfo { name, title, state, tenant, ..AgentInfo::default() };
                }
            }
        }
    }

    /// Removes the supervisors from a call that an agent reads, unless the tenant shows them.
    pub fn filter_monitors(&self, mut call: CallDetail) -> CallDetail {
        if matches!(self, Self::Own(_)) {
            call.monitors.retain(|monitor| monitor.shown_to_agent);
            call.legs.retain(|leg| !leg.monitor);
        }
        call
    }

    /// Removes the calls that the client may not see.
    pub fn filter_calls(&self, calls: &mut Vec<CallInfo>) {
        calls.retain(|call| match call.agent.as_str() {
            _ if self.owns_queue(&call.queue) => true,
            "" if call.state == "ended" => self.controls_unassigned_calls(&call.queue),
            "" => self.has_call(std::iter::empty(), &call.queue),
            agent if call.state == "ended" => self.has_ended_call(agent, call.team.as_deref()),
            agent => self.has_agent(agent),
        });
    }
}
