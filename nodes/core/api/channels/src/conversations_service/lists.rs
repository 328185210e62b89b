//! Lists the open conversations, searches the stored ones, and lists the saved replies.

use api_types::{sms::normalise_number, worker_tasks::conversations};
use node_api::{access_control::TenantAccessLevel, page_tokens, read_audit::AuditedRead};
use node_api_history::history_service::query_planning::check_texts;
use node_tasks::conversation_hub::set_live_state;
use proto::v1::{
    ConversationSearch, ConversationState, CustomerAddresses, Document,
    ListOpenConversationsRequest, ListOpenConversationsResponse, LiveConversationQuery,
    OpenConversation, SavedReplyInfo, SearchConversationsRequest, SearchConversationsResponse,
    document::Kind,
};
use tonic::{Request, Status};

use super::{Client, ConversationsService};

/// The name by which page tokens identify a search.
const SEARCH: &str = "conversations";
const PAGE_SIZE_DEFAULT: u32 = 50;
const PAGE_SIZE_MAX: u32 = 200;
/// The shard skips no more open conversations than this. A search finds all of them.
const OFFSET_MAX: u32 = 10_000;

impl ConversationsService {
    pub(super) async fn search(
        &self,
        client: &Client,
        request: &Request<SearchConversationsRequest>,
    ) -> Result<SearchConversationsResponse, Status> {
        let search = self.plan_search(client, request.get_ref()).await?;
        // The results show which conversations contain the words, so this counts as reading. An agent's
        // search by customer is not recorded, as in the lists of calls.
        let has_words = !search.text.is_empty();
        let is_agent = matches!(TenantAccessLevel::of(request), TenantAccessLevel::Own(_));
        if has_words || !is_agent && !request.get_ref().customer.is_empty() {
            let tenant = client.tenant.name.display_name();
            let what = if has_words { "the messages" } else { "by customer" };
            let subject = format!("tenant {tenant}, conversations: search {what}");
            let (method, object) = ("Conversations.SearchConversations", subject.clone());
            let read = AuditedRead { method, subject, object, is_always_recorded: has_words };
            self.reads.record(request, read).await?;
        }
        let mut visibility = self.visibility(client).await;
        if let Some(visibility) = &mut visibility {
            visibility.pickable_queues = client.pickable_queues();
        }
        let (mut conversations, next) =
            self.hubs.run_task(&client.tenant, visibility, conversations::Search(search)).await?;

        if !conversations.is_empty() {
            let open = self.live_states(client, &conversations).await?;
            // After a transfer, the previous agent finds the conversation only when it is closed.
            conversations.retain_mut(|conversation| {
                let live = open.iter().find(|live| live.id == conversation.id);
                // The stored state lags, and its being queued may be why the agent has found it.
                let was_queued = conversation.state() == ConversationState::Queued;
                set_live_state(conversation, live);
                match live {
                    Some(live) => client.controls(live) || client.may_pick(live),
                    None => !(was_queued && client.is_agent()),
                }
            });
        }
        let next_page_token = page_tokens::next(SEARCH, next);
        Ok(SearchConversationsResponse { conversations, next_page_token })
    }

    async fn plan_search(
        &self,
        client: &Client,
        filter: &SearchConversationsRequest,
    ) -> Result<ConversationSearch, Status> {
        let SearchConversationsRequest { text, customer, inbox, queue, agent, .. } = filter;
        let texts: [(&str, &str); 5] = [
            ("text", text),
            ("customer", customer),
            ("inbox", inbox),
            ("queue", queue),
            ("agent", agent),
        ];
        check_texts(&texts).map_err(Status::invalid_argument)?;
        let planner = self.history.planner(client.scope(), TenantAccessLevel::All).await?;
        let period = planner.period(&filter.from, &filter.until, &filter.date);
        let (from_ms, until_ms) = period.map_err(Status::invalid_argument)?;
        let after = page_tokens::decode(SEARCH, &filter.page_token);

        // The digits in an e-mail address or an ID are no phone number.
        let customer = customer.trim();
        let is_number = !customer.contains(char::is_alphabetic);
        let phone = is_number.then(|| normalise_number(customer, planner.country.as_ref()));
        let addresses = (!customer.is_empty()).then(|| CustomerAddresses {
            emails: vec![customer.to_owned()],
            phones: phone.into_iter().filter(|phone| !phone.is_empty()).collect(),
            external_ids: vec![customer.to_owned()],
        });
        Ok(ConversationSearch {
            text: text.clone(),
            customer: addresses,
            inbox: inbox.clone(),
            channel: filter.channel,
            queue: queue.clone(),
            agent: agent.clone(),
            state: filter.state,
            from_ms,
            until_ms,
            page_size: page_size(filter.page_size),
            after: after.map_err(Status::invalid_argument)?,
            ..ConversationSearch::default()
        })
    }

    pub(super) async fn list_open(
        &self,
        client: &Client,
        request: ListOpenConversationsRequest,
    ) -> Result<ListOpenConversationsResponse, Status> {
        let query = open_query(client, request)?;
        let end = query.offset + query.limit;
        let list = self.query_shard(client, query).await?;
        let has_more = end < list.total && end <= OFFSET_MAX;

        let ids: Vec<u64> = list.conversations.iter().map(|live| live.id).collect();
        let stored = self.headers_if_available(client, &ids).await;
        let rows = list.conversations.into_iter().map(|live| {
            let stored = stored.iter().find(|stored| stored.id == live.id);
            OpenConversation {
                customer: stored.and_then(|stored| stored.customer.clone()),
                subject: stored.map(|stored| stored.subject.clone()).unwrap_or_default(),
                live: Some(live),
            }
        });
        Ok(ListOpenConversationsResponse {
            conversations: rows.collect(),
            next_page_token: if has_more { end.to_string() } else { String::new() },
            total: list.total,
        })
    }
}

/// Selects the open conversations that match a request and that the client may see.
fn open_query(
    client: &Client,
    request: ListOpenConversationsRequest,
) -> Result<LiveConversationQuery, Status> {
    let ListOpenConversationsRequest {
        queues,
        agent,
        states,
        page_size: size,
        page_token,
        pickable,
    } = request;
    let offset = if page_token.is_empty() { Some(0) } else { page_token.parse::<u32>().ok() };
    let offset = offset.filter(|offset| *offset <= OFFSET_MAX).ok_or_else(|| {
        Status::invalid_argument(
            "page_token: pass the next_page_token of the previous page unchanged",
        )
    })?;
    let limit = page_size(size);
    let mut query = LiveConversationQuery { queues, states, offset, limit, ..Default::default() };

    match &client.access {
        _ if pickable => {
            // With `agents_or_queued`, a user without such queues gets nothing rather than everything.
            query.only_queues = std::mem::replace(&mut query.queues, client.pickable_queues());
            (query.agents_or_queued, query.states) = (true, Vec::new());
        }
        _ if !agent.is_empty() => {
            client.access.require_agent(&agent)?;
            query.agents.push(agent);
        }
        TenantAccessLevel::All => {}
        TenantAccessLevel::Own(user) => query.agents.push(user.name.clone()),
        TenantAccessLevel::Teams(user) => {
            let agents = user.supervised_agents().chain([user.name.as_str()]);
            let queues = user.queues().iter().filter(|queue| client.access.controls_queue(queue));
            query.agents = agents.map(str::to_owned).collect();
            query.only_queues = std::mem::replace(&mut query.queues, queues.cloned().collect());
            query.agents_or_queued = true;
            query.all_of_queues = !user.whole_units().is_empty();
        }
    }
    Ok(query)
}

impl Client {
    /// Returns the saved replies. A transfer can bring an agent a conversation of any queue, so the list
    /// depends only on the user's business units.
    pub(crate) fn saved_replies(&self) -> Vec<SavedReplyInfo> {
        let info = |document: &Document| match &document.kind {
            Some(Kind::SavedReply(reply)) if document.tenant == self.tenant.name.wire_name() => {
                Some(SavedReplyInfo {
                    name: reply.name.clone(),
                    title: document.title.clone(),
                    text: reply.text.clone(),
                    queues: reply.queues.clone(),
                    shortcut: reply.shortcut.clone(),
                    link: reply.link.clone(),
                })
            }
            _ => None,
        };
        let replies = self.tenant.documents.of_kind_named("SavedReply").filter_map(|it| info(it));
        replies.filter(|reply| self.access.may_send("SavedReply", &reply.name)).collect()
    }
}

fn page_size(requested: u32) -> u32 {
    if requested == 0 { PAGE_SIZE_DEFAULT } else { requested.min(PAGE_SIZE_MAX) }
}
