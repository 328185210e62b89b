//! Keeps each conversation's state, queue and agent as the shard's records report them.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    v1::{Conversation, ConversationState, Record, record::Kind},
};

use crate::{
    Error, Transaction,
    columns::{self, call_id, stored_name},
    row,
};

/// Older records, which are exported again after a rewind or a move, change nothing.
const MERGE: &str = "ON CONFLICT (conversation_id) DO UPDATE SET state = excluded.state,
        queue = COALESCE(excluded.queue, conversation_states.queue),
        agent = COALESCE(excluded.agent, conversation_states.agent),
        changed_at = excluded.changed_at,
        closed_message = CASE WHEN excluded.closed_message > conversation_states.closed_message
            THEN excluded.closed_message ELSE conversation_states.closed_message END
    WHERE conversation_states.changed_at <= excluded.changed_at
        AND conversation_states.tenant = excluded.tenant";

sql_row! {
    #[derive(Default)]
    struct StateRow: Encode {
        id: u64 as Hex = "conversation_id",
        tenant: TenantName,
        started_ms: u64 as Time = "started_at",
        changed_ms: u64 as Time = "changed_at",
        closed_message: u32,
        state: String,
        queue: String as OrDefault,
        agent: String as OrDefault,
    }
}

/// Stores the conversation events of a batch of records. The transaction must hold their tenants' locks.
pub(crate) async fn store_events(tx: &mut Transaction, records: &[Record]) -> Result<(), Error> {
    let (mut states, mut participants) = (BTreeMap::<u64, StateRow>::new(), BTreeSet::new());
    for record in records {
        let Some(Kind::ConversationEvent(event)) = &record.kind else { continue };
        let id = event.conversation;
        let row = states.entry(id).or_insert_with(|| StateRow {
            id,
            tenant: columns::tenant(record),
            started_ms: record.at_ms,
            ..StateRow::default()
        });
        row.changed_ms = record.at_ms;
        event.state().word().clone_into(&mut row.state);
        if !event.queue.is_empty() {
            row.queue = stored_name(&event.queue);
        }
        if matches!(event.state(), ConversationState::WrapUp | ConversationState::Closed) {
            row.closed_message = event.last_message;
        }
        participants.insert((id, "contact", call_id(event.contact)));

        // An agent who only had the offer has not handled the conversation.
        if event.state() == ConversationState::Active && !event.agent.is_empty() {
            row.agent = stored_name(&event.agent);
            participants.insert((id, "agent", stored_name(&event.agent)));
            if !event.team.is_empty() {
                participants.insert((id, "team", stored_name(&event.team)));
            }
        }
    }
    if states.is_empty() || !tx.has_journal_tables() {
        return Ok(());
    }

    let rows = states.values().map(|state| row::encode(state, [])).collect();
    tx.insert("conversation_states", rows, MERGE).await?;
    let mut rows = Vec::new();
    for (id, kind, name) in participants {
        let id = call_id(id).into();
        rows.push(vec![("conversation_id", id), ("kind", kind.into()), ("name", name.into())]);
    }
    tx.insert("conversation_participants", rows, "ON CONFLICT DO NOTHING").await
}

/// Gives new conversations a state until their first record arrives. After a rewind, that record
/// may have come first.
pub(super) async fn insert_first(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    conversations: &[&Conversation],
) -> Result<(), Error> {
    let mut rows = Vec::new();
    for conversation in conversations {
        let state = StateRow {
            id: conversation.id,
            tenant: tenant.into_owned(),
            started_ms: conversation.started_ms,
            state: conversation.state().word().to_owned(),
            queue: conversation.queue.clone(),
            agent: conversation.agent.clone(),
            ..StateRow::default()
        };
        rows.push(row::encode(&state, []));
    }
    let keep = "ON CONFLICT (conversation_id) DO UPDATE SET started_at = excluded.started_at";
    tx.insert("conversation_states", rows, keep).await
}
