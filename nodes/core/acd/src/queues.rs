//! Queues calls, and rings the agents whom the router chooses for them.
//!
//! A call enters through `call_queueing.rs`, and `routing_actions.rs` applies overflow steps while
//! it waits. `call_distribution.rs` receives the router's assignments, and `call_offers.rs` rings
//! the agents' phones.

mod call_distribution;
pub(crate) mod call_offers;
mod call_queueing;
mod callbacks;
mod expression_facts;
mod manual_closing;
mod opening_hours;
mod queue_announcements;
pub(crate) mod routing_actions;
pub(crate) mod routing_conditions;
mod skilled_staff;
pub(crate) mod wait_estimate;
mod warm_transfers;

pub(crate) use call_distribution::{distribute, take_next};
pub(crate) use call_offers::{
    expire_offer, finish_routing_request, handle_routing_response, pending_routing_requests,
    ring_failed,
};
pub(crate) use call_queueing::{
    REDIRECTS_MAX, apply_call_change, check_call_change, clear_preferred_agent, enter_queue,
    new_queue_entry, open_tiers, priority_and_boost, pull_call, rejects_new_call,
    transfer_to_queue,
};
pub(crate) use callbacks::{
    abort_callback_attempt, begin_callback, callback_answered, callback_missed, cancel_callback,
    check_new_callback, enqueue_new_callback, expire_callback, has_scheduled_callbacks,
    refund_callback_attempt, request_callback, restore_callback, schedule_callback,
};
pub(crate) use expression_facts::evaluate;
pub(crate) use manual_closing::{close_by_code, close_queue, close_schedule};
pub(crate) use opening_hours::{
    defer_callbacks, expire_queue, reapply_opening_hours, resume_callbacks, set_queue_timer,
    update_open_state,
};
pub(crate) use queue_announcements::{play_due_announcements, update_caller_audio};
pub(crate) use routing_actions::{
    RoutingActionContext, execute_action, queue_option, run_overflow_step,
};
pub(crate) use routing_conditions::{
    check_step_condition, condition_holds, first_matching_rule, step_condition_holds,
};
pub(crate) use wait_estimate::{estimate_new_call, estimate_queued_call};
pub(crate) use warm_transfers::consult_queue;
