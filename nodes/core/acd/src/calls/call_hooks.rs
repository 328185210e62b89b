//! Declares [`CallHooks`], which `parts.rs` implements.

use core_types::v1::Mailbox;

use crate::agents::AgentHooks;
use crate::call_store::ReleaseReason;
use crate::commands::CommandReply;
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey, QueueKey};

/// What the rules for calls and queues need from the layers above them.
pub(crate) trait CallHooks: AgentHooks {
    /// Completes a transfer to a queue. Returns false if the queue would reject the call.
    fn transfer_to_queue(cx: &mut Context<Self>, key: CallKey, queue: QueueKey) -> bool;

    /// Lets the call's agent wait in a queue for a warm transfer.
    fn consult_queue(
        cx: &mut Context<Self>,
        key: CallKey,
        agent: AgentKey,
        queue: QueueKey,
    ) -> CommandReply;

    /// Starts an IVR flow from its first step.
    fn begin_flow(cx: &mut Context<Self>, key: CallKey, flow: &str);

    /// Starts the `while_waiting` flow of a call that has joined a queue.
    fn begin_waiting_flow(cx: &mut Context<Self>, key: CallKey);

    /// Resumes the IVR flow after a transfer that no target accepted.
    fn return_to_flow(cx: &mut Context<Self>, key: CallKey);

    /// Returns the announcement parts that the IVR flow is playing.
    fn current_flow_prompt(cx: &Context<Self>, key: CallKey) -> Option<Vec<String>>;

    /// Lets the caller leave a voicemail. Returns false if voicemail storage is full.
    fn begin_voicemail(cx: &mut Context<Self>, key: CallKey, mailbox: &Mailbox) -> bool;

    /// Submits what the caller has recorded. It is the first step of ending a call.
    fn close_voicemail(cx: &mut Context<Self>, key: CallKey);

    /// Frees the agent of a campaign call that ends while it is being dialled.
    fn stop_dialling(cx: &mut Context<Self>, key: CallKey, release: ReleaseReason);

    /// Adds the customer to the do-not-call list.
    fn opt_out_in_flow(cx: &mut Context<Self>, key: CallKey);

    /// Resumes a recording that another agent paused, when `agent` answers the call.
    fn end_pause_of_previous_agent(cx: &mut Context<Self>, key: CallKey, agent: AgentKey);

    /// Writes the records that precede a call's CDR. Returns its `recording_missed_reason`.
    fn call_ended(cx: &mut Context<Self>, key: CallKey) -> String;
}
