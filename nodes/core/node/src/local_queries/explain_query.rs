//! Collects the records with which `cordctl call explain` shows how a call or a conversation was routed.

use api_types::TenantName;
use proto::v1::{
    CallExplanation, ConversationState, NotLeader, Record, peer_query_reply::PeerQueryResult,
    record::Kind,
};

use super::{LocalReplicaQueries, call_record, ended_calls::ended_call_info, not_found};

/// The number of a reopened conversation's latest contacts whose final records are included.
const CONTACTS_MAX: usize = 20;

impl LocalReplicaQueries {
    /// Explains the call, the conversation or the conversation's contact with this ID.
    pub(super) async fn explain(
        &self,
        tenant: u32,
        id: u64,
        now_ms: u64,
    ) -> Result<PeerQueryResult, NotLeader> {
        let (call, name) = self.live_call(tenant, id, now_ms).await?;
        let mut records = self.call_records(tenant, name.clone(), id).await?;
        // Call events would only repeat the routing decisions and agent state changes.
        records.retain(|record| !matches!(record.kind, Some(Kind::CallEvent(_))));
        let info =
            call.and_then(|it| it.info).or_else(|| call_record(&records).map(ended_call_info));
        if info.is_some() {
            let read = move |state: &acd::Tenant, _: TenantName<&str>| {
                state.view_at(now_ms).waiting_reason(id)
            };
            let waiting_reason =
                self.read_tenant_as_leader(tenant, read).await?.unwrap_or_default();
            let explanation = CallExplanation { info, records, conversation: None, waiting_reason };
            return Ok(PeerQueryResult::Explain(explanation));
        }

        // Events are stored under the conversation's ID, and each final record under its contact's.
        let conversation_id = records.iter().find_map(conversation_of_contact).unwrap_or(id);
        if conversation_id != id {
            records = self.call_records(tenant, name.clone(), conversation_id).await?;
        }
        let contacts: Vec<u64> = records.iter().rev().filter_map(later_contact).collect();
        for contact in contacts.into_iter().take(CONTACTS_MAX) {
            records.extend(self.call_records(tenant, name.clone(), contact).await?);
        }
        records.sort_by_key(|record| record.at_ms);

        let read = move |state: &acd::Tenant, _: TenantName<&str>| {
            state.view_at(now_ms).conversation(conversation_id)
        };
        let conversation = self.read_tenant_as_leader(tenant, read).await?;
        if conversation.is_none() && records.is_empty() {
            return Ok(not_found());
        }
        Ok(PeerQueryResult::Explain(CallExplanation {
            records,
            conversation,
            ..Default::default()
        }))
    }
}

fn conversation_of_contact(record: &Record) -> Option<u64> {
    match &record.kind {
        Some(Kind::ConversationContact(contact)) => Some(contact.conversation),
        _ => None,
    }
}

/// Returns the ID of the contact that an event closes, unless it is the conversation's own ID.
fn later_contact(record: &Record) -> Option<u64> {
    let Some(Kind::ConversationEvent(event)) = &record.kind else { return None };
    let is_later = ![0, event.conversation].contains(&event.contact);
    (is_later && event.state() == ConversationState::Closed).then_some(event.contact)
}
