//! Lists a customer's earlier calls and an agent's own calls. Both come from the calls that the
//! tenant's leader has in memory, so they need no history database.

use std::sync::Arc;

use api_types::number_spellings;
use auth::AuthenticatedUser;
use futures::future::join_all;
use node_api::{
    access_control::TenantAccessLevel,
    call_summaries::{customer_number, latest_disposition},
    tenant_scope::TenantScope,
};
use proto::v1::{
    CallInfo, Contact, HiddenContacts, ListCallsRequest, ListRecentCallsRequest, RecentCallList,
    Record, peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery, record::Kind,
};
use tonic::{Request, Response, Status};

use super::{DeskService, logged_in};

/// Maximum number of earlier calls shown for a customer.
const EARLIER_CALLS_MAX: usize = 5;
/// Maximum number of an agent's own calls.
const RECENT_CALLS_MAX: usize = 20;
/// Maximum number of calls from which those lists are selected.
const CANDIDATES_MAX: u32 = 100;

impl DeskService {
    pub(super) async fn list_recent_calls(
        self,
        request: Request<ListRecentCallsRequest>,
    ) -> Result<Response<RecentCallList>, Status> {
        let (scope, user) = (TenantScope::of(&request)?, logged_in(&request)?);
        let (tenant, _) = self.querier.agent(&scope, user.name.clone()).await?;
        let filter = ListCallsRequest { agent: user.name.clone(), ..ListCallsRequest::default() };
        let calls = self.ended_calls(tenant, filter).await?.into_iter();
        let is_star_code =
            |call: &CallInfo| call.direction == "internal" && call.number.starts_with(['*', '#']);
        let calls = calls.filter(|call| !is_star_code(call)).take(RECENT_CALLS_MAX);
        let contacts = calls.map(|call| self.contact(tenant, call, &user, None, Some(&user.name)));
        Ok(Response::new(RecentCallList {
            contacts: join_all(contacts).await.into_iter().flatten().collect(),
        }))
    }

    /// Returns the latest inbound and outbound calls with the customer of the call `of`.
    pub(super) async fn earlier_calls(
        &self,
        tenant: u32,
        of: &CallInfo,
        user: &Arc<AuthenticatedUser>,
    ) -> Result<Vec<Contact>, Status> {
        let Some(number) = customer_number(of) else { return Ok(Vec::new()) };
        let country = user.country();
        let spellings = number_spellings(number, country.as_ref());
        // The search finds numbers that contain the text, and every spelling contains the digits of
        // the shortest one. It also finds longer numbers, which are removed below.
        let caller = spellings.iter().min_by_key(|it| it.len()).cloned().unwrap_or_default();
        let filter = ListCallsRequest { caller, ..ListCallsRequest::default() };
        let is_same = |other: &str| {
            number_spellings(other, country.as_ref()).iter().any(|it| spellings.contains(it))
        };
        let mut calls = self.ended_calls(tenant, filter).await?;
        calls.retain(|call| customer_number(call).is_some_and(is_same));

        let hidden = TenantAccessLevel::of_user(user).hidden_contacts();
        let mut contacts = Vec::new();
        for batch in calls.chunks(EARLIER_CALLS_MAX) {
            let found = batch
                .iter()
                .map(|call| self.contact(tenant, call.clone(), user, hidden.as_ref(), None));
            contacts.extend(join_all(found).await.into_iter().flatten());
            if contacts.len() >= EARLIER_CALLS_MAX {
                break;
            }
        }
        contacts.truncate(EARLIER_CALLS_MAX);
        Ok(contacts)
    }

    async fn ended_calls(
        &self,
        tenant: u32,
        filter: ListCallsRequest,
    ) -> Result<Vec<CallInfo>, Status> {
        let request = ListCallsRequest { ended: true, limit: CANDIDATES_MAX, ..filter };
        Ok(match self.querier.query(tenant, PeerQuery::Calls(request)).await? {
            PeerQueryResult::Calls(list) => list.calls,
            _ => Vec::new(),
        })
    }

    /// Describes an ended call, with the disposition that `author` set, or else the latest one. Returns
    /// `None` for another agent's call that is `hidden`.
    async fn contact(
        &self,
        tenant: u32,
        call: CallInfo,
        user: &AuthenticatedUser,
        hidden: Option<&HiddenContacts>,
        author: Option<&str>,
    ) -> Option<Contact> {
        // If the records cannot be read, the call is shown without its disposition.
        let records = self.querier.call_records(tenant, &call.call).await.unwrap_or_default();
        if call.agent != user.name
            && hidden.is_some_and(|hidden| is_hidden(hidden, &call, &records))
        {
            return None;
        }
        let (result, note) = latest_disposition(&records, author);
        let is_placed_by_user = records.iter().any(
            |record| matches!(&record.kind, Some(Kind::Call(cdr)) if cdr.made_by == user.name),
        );
        let is_dialled = call.direction == "outbound" || is_placed_by_user;
        Some(Contact {
            agent_title: user.title_of("Agent", &call.agent).to_owned(),
            party: if is_dialled { call.number } else { call.caller },
            call: call.call,
            ended_ms: call.ended_ms,
            agent: call.agent,
            queue: call.queue,
            outcome: call.outcome,
            result,
            note,
            direction: call.direction,
            duration_ms: call.age_ms,
        })
    }
}

/// Returns whether a call was in a hidden queue, or had no queue and an agent of a hidden team.
fn is_hidden(hidden: &HiddenContacts, call: &CallInfo, records: &[Record]) -> bool {
    let cdr = records.iter().find_map(|record| match &record.kind {
        Some(Kind::Call(cdr)) => Some(cdr),
        _ => None,
    });
    // Without the CDR, the call's earlier queues are unknown.
    let Some(cdr) = cdr else { return true };
    let mut queues = cdr.parts.iter().map(|part| &part.queue).chain([&call.queue]);
    let mut teams = cdr.parts.iter().map(|part| &part.team).chain([&cdr.team]).chain(&call.team);
    queues.any(|queue| hidden.queues.contains(queue))
        || call.queue.is_empty() && teams.any(|team| hidden.teams.contains(team))
}
