//! Routes chat, SMS and e-mail conversations, as the router's second client.
//!
//! ```text
//! message ──> queued <──> offered ──> active ──> wrap-up ──> closed
//!               ^                     │   │                    ^
//!               ├───── transfer ──────┘   v                    │
//!               └──── message ──── waiting for the customer ───┘
//! ```
//!
//! `message_updates.rs` applies the stored messages, `user_actions.rs` the commands of agents and
//! supervisors, `presence.rs` what is known about their browsers, and `timeouts.rs` the deadlines. All
//! of them change a state through `transitions.rs`, and `contact_history.rs` counts the period that
//! ends. `flows.rs` keeps a new conversation out of the queues while its flow runs, and `queue_rules.rs`
//! applies entry and overflow rules. `docs/guides/channels/conversations.md` has the rules.

mod contact_history;
mod conversation_checks;
mod flows;
mod message_updates;
mod opening;
mod presence;
mod queue_rules;
mod queueing;
mod reassignment;
mod text_conditions;
mod timeouts;
mod transitions;
mod user_actions;

pub(crate) use conversation_checks::check_conversations;
pub(crate) use flows::advance_flows;
pub(crate) use message_updates::{apply_updates, close_unrouted, inbox_route, route_unrouted};
pub(crate) use presence::{forget_text_client, update_presence};
pub(crate) use queueing::{destination_queue, offer, reconcile_queue};
pub(crate) use reassignment::{evacuate_queue, release_agent, review_agents};
pub(crate) use text_conditions::TextSubject;
pub(crate) use timeouts::{expire_conversation, extend_offer_timeouts, rebuild_conversations};
pub(crate) use transitions::requires_disposition;
pub(crate) use user_actions::control_conversation;

/// Returns true if conversations know who owes the next message (ADR 0175).
fn has_turns(cx: &crate::context::Context) -> bool {
    cluster_version::Feature::ConversationTurns.is_enabled(cx.cluster_version)
}
