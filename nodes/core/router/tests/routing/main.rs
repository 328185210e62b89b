//! Tests the router through its public API, with a client that has no channel behind it.

mod agent_states;
mod channels;
mod fake_client;
mod item_order;
mod offers;
mod random_operations;
mod snapshots;
mod strategies;
