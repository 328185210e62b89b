//! Decides who may read and write a conversation, and audits those who read along.

use cluster_version::Feature;
use node_api::{access_control::TenantAccessLevel, read_audit::AuditedRead};
use node_api_history::history_service::visibility;
use proto::v1::{
    Channel, ConversationState, HistoryVisibility, Inbox, LiveConversation, SearchContactsRequest,
    document::Kind,
};
use tonic::{Request, Status};

use super::{Client, ConversationsService, header_range};

impl Client {
    pub(super) const fn is_agent(&self) -> bool {
        matches!(self.access, TenantAccessLevel::Own(_))
    }

    /// Returns whether the logged-in user has the conversation or its offer.
    pub(super) fn has(&self, live: &LiveConversation) -> bool {
        self.user.as_ref().is_some_and(|user| user.name == live.agent)
    }

    /// Returns whether the client may read and control an open conversation. As for a call, its agent
    /// decides, and only without one its queue.
    pub(super) fn controls(&self, live: &LiveConversation) -> bool {
        match live.agent.as_str() {
            _ if self.access.owns_queue(&live.queue) => true,
            "" => !self.is_agent() && self.access.controls_queue(&live.queue),
            agent => self.access.has_agent(agent),
        }
    }

    /// Returns the queues whose waiting conversations the logged-in user may read and take.
    pub(super) fn pickable_queues(&self) -> Vec<String> {
        let has_picking = Feature::ConversationTurns.is_enabled(self.tenant.cluster_version);
        let Some(user) = self.user.as_ref().filter(|_| has_picking) else { return Vec::new() };
        let allows_picking = |name: &&str| {
            user.queue(name).is_some_and(|it| it.channel() != Channel::Voice && !it.disable_picking)
        };
        self.served_queues().filter(allows_picking).map(str::to_owned).collect()
    }

    /// Returns the queues that the logged-in user serves as an agent.
    pub(super) fn served_queues(&self) -> impl Iterator<Item = &str> {
        let documents = &self.tenant.documents;
        let tenant = self.tenant.name.wire_name();
        let document = self.user.as_ref().and_then(|it| documents.find("Agent", tenant, &it.name));
        let own = document.and_then(|document| match &document.kind {
            Some(Kind::Agent(agent)) => Some(&agent.queues),
            _ => None,
        });
        let own = own.into_iter().flatten().map(|member| member.queue.as_str());
        let resolved = self.user.iter().filter(|_| self.is_agent()).flat_map(|user| user.queues());
        own.chain(resolved.map(String::as_str))
    }

    pub(super) fn may_pick(&self, live: &LiveConversation) -> bool {
        live.state() == ConversationState::Queued && self.pickable_queues().contains(&live.queue)
    }

    /// Requires that the client looks after an inbox as a whole.
    pub(super) fn require_inbox(&self, inbox: &Inbox) -> Result<(), Status> {
        let queue = inbox.route.as_ref().map_or("", |route| &route.queue);
        let is_own =
            self.access.controls_queue(queue) && self.access.may_read("Inbox", &inbox.name);
        match is_own || self.access.owns("Inbox", &inbox.name) {
            true => Ok(()),
            false => self.access.require_whole_tenant("the queue of that inbox"),
        }
    }

    /// Requires that the client may send a reply or a note. `live` is `None` if the conversation is closed.
    pub(super) fn require_writable(
        &self,
        live: Option<&LiveConversation>,
        is_note: bool,
    ) -> Result<(), Status> {
        let Some(live) = live else {
            return match self.access {
                TenantAccessLevel::All => Ok(()),
                _ => Err(Status::failed_precondition(
                    "the conversation is closed, so the message was not sent",
                )),
            };
        };
        if !self.controls(live) {
            return Err(self.refusal("that conversation"));
        }
        let problem = match live.state() {
            _ if is_note || !self.has(live) => return Ok(()),
            ConversationState::Offered => "accept the conversation before you reply",
            ConversationState::WrapUp => "the conversation has ended, so the reply was not sent",
            _ => return Ok(()),
        };
        Err(Status::failed_precondition(problem))
    }

    pub(super) fn refusal(&self, what: &str) -> Status {
        let permitted = match self.is_agent() {
            true => "the conversations that they have or are offered",
            false => "the conversations of their teams and queues",
        };
        let name = &self.name;
        Status::permission_denied(format!("{name} has access only to {permitted}, not to {what}"))
    }
}

impl ConversationsService {
    /// Like [`Self::last_readable`], but fails if the client may read nothing.
    pub(super) async fn require_readable(
        &self,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
    ) -> Result<u32, Status> {
        let last = Box::pin(self.last_readable(client, id, live)).await?;
        last.ok_or_else(|| client.refusal("that conversation"))
    }

    /// Returns the number up to which the client may read a conversation's messages, if at all.
    pub(super) async fn last_readable(
        &self,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
    ) -> Result<Option<u32>, Status> {
        if matches!(client.access, TenantAccessLevel::All)
            || live.is_some_and(|live| client.controls(live) || client.may_pick(live))
        {
            return Ok(Some(u32::MAX));
        }
        if live.is_none() {
            let visibility = self.visibility(client).await;
            if !self.hubs.read(&client.tenant, visibility, vec![header_range(id)]).await?.is_empty()
            {
                return Ok(Some(u32::MAX));
            }
        }
        if Box::pin(self.is_of_served_customer(client, id)).await? {
            return Ok(Some(u32::MAX));
        }

        // A contact in the history shows its own messages, but none from after it was reopened.
        let planner = self.history.contact_planner(client.scope(), client.access.clone()).await?;
        let conversation_id = format!("{id:016x}");
        let search =
            planner.search(SearchContactsRequest { conversation_id, ..Default::default() });
        let (page, _) = Box::pin(self.history.run(search)).await?;
        Ok(page.contacts.iter().map(|contact| contact.last_message).max())
    }

    /// Returns the limits of the client's access to stored conversations. An agent does not get those
    /// that have ended in their queues without an agent.
    pub(super) async fn visibility(&self, client: &Client) -> Option<HistoryVisibility> {
        let mut visibility = visibility(&self.history.queries, &client.access).await?;
        if client.is_agent() {
            visibility.queues.clear();
        }
        Some(visibility)
    }

    /// Writes an audit record, unless the user reads a conversation that they have.
    pub(super) async fn audit_read<T>(
        &self,
        request: &Request<T>,
        method: &'static str,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
    ) -> Result<(), Status> {
        if live.is_some_and(|live| client.has(live)) {
            return Ok(());
        }
        let tenant = client.tenant.name.display_name();
        let subject = format!("tenant {tenant}, conversation {id:016x}: read");
        let object = subject.clone();
        let read = AuditedRead { method, subject, object, is_always_recorded: false };
        self.reads.record(request, read).await
    }
}
