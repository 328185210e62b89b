//! The rejection of inconsistent snapshots.

use router::slab_table::{SlabKey as _, SlabTable};
use router::*;

/// Restores a router that has no queues and these agents, and returns the error.
fn restore_error(agents: &[(&str, AgentStatus)]) -> Option<&'static str> {
    let mut table = SlabTable::default();
    for (name, status) in agents {
        table.insert(Agent::restore(Name::from(*name), status.clone(), ()));
    }
    Router::<(), ()>::restore(Counters::default(), Skills::default(), table, SlabTable::default())
        .err()
}

#[test]
fn membership_in_an_unknown_queue_is_rejected() {
    let memberships = vec![Membership::new(QueueKey::from_slot(0), 1, 1)];
    let status = AgentStatus { memberships, ..AgentStatus::default() };
    assert_eq!(restore_error(&[("anna", status)]), Some("invalid queue key"));
}

#[test]
fn duplicate_agent_name_is_rejected() {
    let agent = |name| (name, AgentStatus::default());
    assert_eq!(restore_error(&[agent("anna"), agent("ben")]), None);
    assert_eq!(restore_error(&[agent("anna"), agent("anna")]), Some("duplicate agent name"));
}
