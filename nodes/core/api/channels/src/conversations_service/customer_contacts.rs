//! Finds a customer's other calls and conversations.
//!
//! Only verified addresses link contacts. Otherwise a visitor could type another person's e-mail
//! address, and the agent would see that person's messages as theirs.

use std::cmp::Reverse;

use api_types::{sms::normalise_number, token_scopes::Scope, worker_tasks::conversations};
use futures::future::try_join_all;
use node::{
    acd_proto_conversion::{id_from_hex, id_to_hex},
    rbac,
};
use node_api::call_summaries::{customer_number, opens_customer_history};
use node_api_history::history_service::query_planning::QueryPlanner;
use proto::v1::{
    CallDetail, ContactRecord, Conversation, ConversationSearch, CustomerAddresses,
    CustomerContact, GetCallRequest, HistoryVisibility, ListCustomerContactsRequest,
    LiveConversationQuery, SearchContactsRequest,
};
use tonic::{Code, Request, Status};

use super::{Client, ConversationsService};

const CONTACTS_MAX: u32 = 20;
/// The most conversations of an agent whose customers are compared.
const SERVED_CONVERSATIONS_MAX: u32 = 50;

/// How a customer is identified.
enum CustomerKey {
    Conversation(u64),
    Phone(String),
}

impl ConversationsService {
    pub(super) async fn customer_contacts(
        &self,
        client: &Client,
        request: &Request<ListCustomerContactsRequest>,
    ) -> Result<Vec<CustomerContact>, Status> {
        let &ListCustomerContactsRequest { conversation_id, call_id } = request.get_ref();
        let (key, phone, is_served) = match (conversation_id, call_id) {
            (id @ 1.., 0) => {
                let customer = self.header(client, id).await?.customer.unwrap_or_default();
                let live = self.live(client, id).await?;
                Box::pin(self.require_readable(client, id, live.as_ref())).await?;
                let phone = if customer.verified { customer.phone } else { String::new() };
                (CustomerKey::Conversation(id), phone, live.is_some_and(|live| client.has(&live)))
            }
            (0, id @ 1..) => {
                let call = self.call(client, id_to_hex(id)).await?;
                client.access.require_call(&call)?;
                let Some(phone) = phone_of(client, &call) else { return Ok(Vec::new()) };
                let is_served = call.hands.contains(&client.name) && opens_customer_history(&call);
                (CustomerKey::Phone(phone.clone()), phone, is_served)
            }
            _ => return Err(Status::invalid_argument("set either conversation_id or call_id")),
        };

        // The customer's current agent sees all contacts that are not private. Other users see only
        // their teams' contacts.
        let scope = client.scope();
        let access = client.access.clone();
        let planner = match is_served {
            true => self.history.customer_planner(scope, access).await?,
            false => self.history.contact_planner(scope, access).await?,
        };
        let visibility = planner.visibility.clone();
        let found = self.conversations_of(client, key, visibility).await?;
        let described = found.into_iter().map(|it| Box::pin(self.describe(&planner, it)));
        let mut contacts = try_join_all(described).await?;

        if !phone.is_empty() && Scope::HistoryRead.is_granted(rbac::scopes_of(request)) {
            let calls = Box::pin(self.calls_of(&planner, phone)).await?;
            contacts.extend(calls.into_iter().filter(|call| call.call_id != call_id));
        }
        contacts.sort_by_key(|contact| Reverse(contact.at_ms));
        contacts.truncate(CONTACTS_MAX as usize);
        Ok(contacts)
    }

    /// Returns whether a conversation is among the contacts of a customer whom the user serves now.
    pub(super) async fn is_of_served_customer(
        &self,
        client: &Client,
        id: u64,
    ) -> Result<bool, Status> {
        let Some(user) = &client.user else { return Ok(false) };
        let (agents, limit) = (vec![user.name.clone()], SERVED_CONVERSATIONS_MAX);
        let query = LiveConversationQuery { agents, limit, ..Default::default() };
        let open = self.query_shard(client, query).await?.conversations;
        let mut keys: Vec<_> = open.iter().map(|live| CustomerKey::Conversation(live.id)).collect();

        let (_, agent) = Box::pin(self.querier.agent(&client.scope(), user.name.clone())).await?;
        // In wrap-up, the agent still serves the customer of the last call.
        let in_wrap_up = agent.disposition_calls.last().filter(|_| agent.state == "wrap-up");
        for id in in_wrap_up.into_iter().chain(&agent.calls) {
            match self.call(client, id.clone()).await {
                Ok(call) if opens_customer_history(&call) => {
                    keys.extend(phone_of(client, &call).map(CustomerKey::Phone));
                }
                Ok(_) => {}
                Err(status) if status.code() == Code::NotFound => {}
                Err(status) => return Err(status),
            }
        }

        let planner = self.history.customer_planner(client.scope(), client.access.clone()).await?;
        for key in keys {
            if self
                .conversations_of(client, key, planner.visibility.clone())
                .await?
                .iter()
                .any(|it| it.id == id)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn call(&self, client: &Client, call: String) -> Result<CallDetail, Status> {
        let scope = client.scope();
        Ok(Box::pin(self.querier.call(&scope, GetCallRequest { call })).await?.1)
    }

    /// Returns the customer's latest conversations, without the one that identifies the customer.
    async fn conversations_of(
        &self,
        client: &Client,
        key: CustomerKey,
        visibility: Option<HistoryVisibility>,
    ) -> Result<Vec<Conversation>, Status> {
        let mut search = ConversationSearch { page_size: CONTACTS_MAX, ..Default::default() };
        match key {
            CustomerKey::Conversation(id) => search.same_customer_as = id,
            CustomerKey::Phone(phone) => {
                search.customer =
                    Some(CustomerAddresses { phones: vec![phone], ..Default::default() });
                search.verified_only = true;
            }
        }
        Ok(self.hubs.run_task(&client.tenant, visibility, conversations::Search(search)).await?.0)
    }

    /// Describes a conversation with the disposition of its latest contact.
    async fn describe(
        &self,
        planner: &QueryPlanner,
        conversation: Conversation,
    ) -> Result<CustomerContact, Status> {
        let conversation_id = id_to_hex(conversation.id);
        let filter = SearchContactsRequest { conversation_id, page_size: 1, ..Default::default() };
        let latest = self.search_history(planner, filter).await?.pop().unwrap_or_default();
        Ok(CustomerContact {
            channel: conversation.channel,
            conversation_id: conversation.id,
            call_id: 0,
            at_ms: conversation.updated_ms,
            queue: conversation.queue,
            agent: conversation.agent,
            disposition: latest.disposition,
            note: latest.notes,
            subject: conversation.subject,
        })
    }

    /// Returns the latest calls from and to a phone number.
    async fn calls_of(
        &self,
        planner: &QueryPlanner,
        phone: String,
    ) -> Result<Vec<CustomerContact>, Status> {
        let filter = |direction: &str| SearchContactsRequest {
            direction: direction.to_owned(),
            page_size: CONTACTS_MAX,
            ..SearchContactsRequest::default()
        };
        let inbound = SearchContactsRequest { caller: phone.clone(), ..filter("inbound") };
        let outbound = SearchContactsRequest { number: phone, ..filter("outbound") };
        let mut calls = self.search_history(planner, inbound).await?;
        calls.extend(self.search_history(planner, outbound).await?);

        let describe = |call: ContactRecord| CustomerContact {
            call_id: id_from_hex(&call.call_id).unwrap_or_default(),
            at_ms: call.started_at_ms,
            queue: call.queue,
            agent: call.agent,
            disposition: call.disposition,
            note: call.notes,
            ..CustomerContact::default()
        };
        Ok(calls.into_iter().map(describe).collect())
    }

    async fn search_history(
        &self,
        planner: &QueryPlanner,
        filter: SearchContactsRequest,
    ) -> Result<Vec<ContactRecord>, Status> {
        let search = planner.search(SearchContactsRequest { include_notes: true, ..filter });
        Ok(Box::pin(self.history.run(search)).await?.0.contacts)
    }
}

/// Returns the number of a call's customer in E.164 format.
fn phone_of(client: &Client, call: &CallDetail) -> Option<String> {
    let country = client.tenant.documents.country_of(client.tenant.name.wire_name());
    Some(normalise_number(customer_number(call.info.as_ref()?)?, country.as_ref()))
}
