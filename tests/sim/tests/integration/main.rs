//! Tests that run the deterministic simulator.
//!
//! The tests share one executable, because each additional one has to be compiled and linked.

mod campaign_runs;
mod conversation_runs;
mod faulty_machine_runs;
mod injected_bug_detection;
mod random_seed_runs;
mod sip_dialog_failover;
