//! Decides which agents, queues, calls and voicemails a user may see in the live updates of the
//! desk web application. The rules match those for queries (`access_control.rs`).

use std::sync::Arc;

use api_types::token_scopes;
use auth::AuthenticatedUser;
use live_views::{Access, Row, RowData, Scope, Viewer, Visibility};
use mtls::AccessRole;
use node_api::access_control::TenantAccessLevel;
use proto::v1::Channel;

/// Decides which agents, queues, calls and voicemails one subscriber to live updates may see.
#[derive(Debug, Clone)]
pub(super) struct LiveUpdateFilter {
    access: TenantAccessLevel,
    /// Whether the subscriber sees only their own state and calls, as an auditor does, or a custom role
    /// without the scope `calls:read`.
    is_own_only: bool,
    /// Whether the subscriber also receives updates about waiting calls and other agents' calls.
    calls: bool,
    /// Whether the subscriber also receives the queues for chat, SMS and e-mail.
    text_queues: bool,
    user: Option<Arc<AuthenticatedUser>>,
}

impl LiveUpdateFilter {
    /// Creates the filter for a role. `user` is the logged-in user, if there is one.
    pub(super) fn new(role: AccessRole, user: Option<Arc<AuthenticatedUser>>, calls: bool) -> Self {
        let access = user.as_ref().map_or(TenantAccessLevel::All, TenantAccessLevel::of_user);
        let scopes = user.as_ref().map_or(&[][..], |user| user.scopes());
        let is_own_only =
            role == AccessRole::Auditor || !token_scopes::Scope::CallsRead.is_granted(scopes);
        Self { access, is_own_only, calls, text_queues: false, user }
    }

    /// Adds the queues for chat, SMS and e-mail, which released clients would take for call queues.
    pub(super) fn with_text_queues(self, text_queues: bool) -> Self {
        Self { text_queues, ..self }
    }

    /// Returns whether updates to an item have low priority and may be delayed under load. This is
    /// true only if the subscriber is an agent and the item is a queue or another agent.
    pub(super) fn is_secondary(&self, row: &Row) -> bool {
        let TenantAccessLevel::Own(user) = &self.access else { return false };
        match row.data() {
            RowData::Agent(agent) => agent.name != user.name,
            RowData::Queue(_) => true,
            RowData::Call(_) | RowData::Voicemail(_) => false,
        }
    }

    pub(super) fn visibility(&self, row: &Row) -> Visibility {
        let is_wallboard = || self.user.as_ref().is_some_and(|user| user.is_wallboard());
        let is_own = |agent: &str| self.user.as_ref().is_some_and(|user| user.name == agent);
        let is_visible = match row.data() {
            RowData::Call(_) | RowData::Voicemail(_) if is_wallboard() => false,
            RowData::Agent(agent) if is_own(&agent.name) => true,
            RowData::Call(call) if call.hands.iter().any(|agent| is_own(agent)) => true,
            _ if self.is_own_only => false,
            RowData::Agent(_) if matches!(self.access, TenantAccessLevel::Own(_)) => {
                return Visibility::Colleague;
            }
            RowData::Agent(agent) => self.access.has_agent(&agent.name),
            RowData::Queue(queue) => {
                (self.text_queues || queue.channel() == Channel::Voice)
                    && self.access.has_queue(&queue.name)
            }
            RowData::Call(call) => {
                let agents = call.hands.iter().map(String::as_str);
                self.access.has_callback(call.callback, &call.queue)
                    || self.calls && self.access.has_call(agents, &call.queue)
            }
            RowData::Voicemail(voicemail) => {
                let scopes = self.user.as_ref().map_or(&[][..], |user| user.scopes());
                token_scopes::Scope::VoicemailRead.is_granted(scopes)
                    && self.access.has_voicemail(&voicemail.queue, &voicemail.agent)
            }
        };
        if is_visible { Visibility::Full } else { Visibility::Hidden }
    }
}

/// The permissions of a tab on a desk server's stream. They are those of `WatchDesk` with calls and
/// all channels.
pub(super) struct TabAccess {
    filter: LiveUpdateFilter,
    viewer: Viewer,
}

impl TabAccess {
    pub(super) fn new(user: &Arc<AuthenticatedUser>) -> Self {
        let filter =
            LiveUpdateFilter::new(user.role, Some(Arc::clone(user)), true).with_text_queues(true);

        // Tabs with the same scope share views, so a scope must never be wider than the filter.
        let scope = match &filter.access {
            _ if filter.is_own_only => Scope::Teams(Vec::new()),
            TenantAccessLevel::All if user.is_wallboard() => Scope::Wallboard,
            TenantAccessLevel::All => Scope::Tenant,
            TenantAccessLevel::Teams(user) => Scope::Teams(user.supervised_teams().to_vec()),
            TenantAccessLevel::Own(_) => Scope::Agent,
        };
        let queues = user.queues().iter().cloned().collect();
        let owned = user.queues().iter().filter(|queue| filter.access.owns_queue(queue));
        let viewer = Viewer {
            name: user.name.clone(),
            queues,
            owned_queues: owned.cloned().collect(),
            scope,
        };
        Self { filter, viewer }
    }
}

impl Access for TabAccess {
    fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    fn visibility(&self, row: &Row) -> Visibility {
        self.filter.visibility(row)
    }
}
