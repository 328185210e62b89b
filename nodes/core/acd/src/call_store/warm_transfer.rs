//! What a call keeps during a warm transfer to a queue.
//!
//! While the agent waits, the call is in the target queue like any other, and its conversation is
//! set aside. Once a member has answered, the call is `Talking` again, with a consultation. Its queue
//! entry always belongs to its state, so the other entry is set aside too.

use super::call_snapshot_format::SavedQueueEntry;
use super::call_snapshot_format::call_state_snapshot::SavedConversation;
use super::{Call, CallState, CallStore, Conversation, QueueEntry};
use crate::router_state::Router;
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::snapshot_encoding::{Result, SnapshotValue};

#[derive(Clone, Debug, Default)]
pub(crate) struct WarmTransfer {
    /// The conversation of the agent who waits. It is `None` once a member has answered.
    conversation: Option<Box<Conversation>>,
    /// The entry of the conversation's own queue while the agent waits, and afterwards that of the
    /// target queue. A conversation need not have a queue.
    pub(super) other_entry: Option<Box<QueueEntry>>,
}

impl Call {
    /// Returns the conversation of the agent who waits in the call's queue.
    pub(crate) fn waiting_conversation(&self) -> Option<&Conversation> {
        self.warm_transfer.as_ref()?.conversation.as_deref()
    }

    /// Returns the agent who waits in the call's queue.
    pub(crate) fn waiting_agent(&self) -> Option<AgentKey> {
        self.waiting_conversation()?.party.agent()
    }

    /// Returns the queue whose entry a warm transfer has set aside.
    pub(crate) fn other_queue(&self) -> Option<QueueKey> {
        Some(self.warm_transfer.as_ref()?.other_entry.as_ref()?.queue)
    }

    /// Returns the call's queue, which the target of a warm transfer becomes only on completion.
    pub(crate) fn own_queue(&self) -> Option<QueueKey> {
        if self.waiting_conversation().is_some() { self.other_queue() } else { self.queue() }
    }

    /// Returns true if the caller has had a conversation other than the one in the call's state.
    pub(crate) fn was_answered(&self) -> bool {
        !self.parts.is_empty() || self.waiting_conversation().is_some()
    }
}

impl CallStore {
    /// Sets the call's conversation and queue entry aside. The call is then `Waiting`, and needs an
    /// entry for the target queue.
    pub(crate) fn suspend_conversation(&mut self, key: CallKey, router: &mut Router) {
        debug_assert!(self[key].warm_transfer.is_none(), "a call has one warm transfer at a time");
        let state = std::mem::replace(&mut self[key].state, CallState::Waiting);
        let CallState::Talking(conversation) = state else {
            unreachable!("only a connected agent can start a warm transfer")
        };
        if let Some(queue) = self[key].queue() {
            router[queue].talking -= 1;
        }
        let transfer = WarmTransfer { conversation: Some(conversation), other_entry: None };
        self[key].warm_transfer = Some(Box::new(transfer));
        self.set_entry_aside(key);
    }

    /// Makes the waiting agent's conversation the state of a dequeued call again. Returns the state
    /// and the entry that the call had in the target queue.
    pub(crate) fn restore_conversation(
        &mut self,
        key: CallKey,
        router: &mut Router,
    ) -> (CallState, QueueEntry) {
        debug_assert!(router.queued_item(key).is_none(), "the call must be dequeued first");
        let entry = self.queue_entry(key).clone();
        let conversation = self[key].warm_transfer.as_mut().and_then(|it| it.conversation.take());
        let talking = CallState::Talking(conversation.expect("an agent waits in the queue"));
        let state = std::mem::replace(&mut self[key].state, talking);
        self.set_entry_aside(key);
        if let Some(queue) = self[key].queue() {
            router[queue].talking += 1;
        }
        (state, entry)
    }

    /// Exchanges the call's queue entry with the one that its warm transfer, if any, has set aside.
    pub(crate) fn set_entry_aside(&mut self, key: CallKey) {
        let call = &mut self[key];
        let Some(transfer) = &mut call.warm_transfer else { return };
        std::mem::swap(&mut call.queue_entry, &mut transfer.other_entry);

        // Deleting an agent or a queue does not update this entry, so it refers only to its queue.
        if let Some(entry) = &mut transfer.other_entry {
            debug_assert!(entry.callback.is_none(), "a connected caller awaits no callback");
            entry.extra_queues.clear();
            entry.preferred_agent = None;
            entry.exclude_agent(None, None);
        }
    }
}

stored! {
    WarmTransfer as SavedWarmTransfer {
        conversation: optional message<SavedConversation> = 1,
        other_entry: optional message<SavedQueueEntry> = 2,
    }
}
