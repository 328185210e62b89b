//! [`IvrStore`] holds the IVR state that is shared between calls. It keeps old versions of edited
//! flows for the calls that still run them, and tracks which calls are waiting for the Raft leader
//! to reveal masked DTMF digits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::CallId;
use crate::call_store::{Call, CallStore};
use crate::config_document::{self, Document};

/// The tenant-wide IVR state. A call's own position in a flow is in its `FlowExecution`.
#[derive(Clone, Debug, Default)]
pub(crate) struct IvrStore {
    /// Old versions of IVR flows that were edited or deleted while calls were running them. Those
    /// calls finish on the old version, because their step numbers would be wrong in the new one.
    retired_flows: BTreeMap<u64, Arc<Document>>,
    /// The calls that wait for the Raft leader to unmask DTMF digits or to compare a secret value
    /// (see `dtmf_masking.rs`).
    awaiting_leader: BTreeSet<CallId>,
    /// How many `while_waiting` IVR flows are currently being started inside one another. The depth
    /// is limited to prevent endless recursion, and is zero between commands.
    nested_waiting_flows: u16,
}

impl IvrStore {
    /// Creates the IVR state from the old flow versions in a snapshot, and rebuilds the index of
    /// calls that wait for the Raft leader to unmask DTMF digits.
    pub(crate) fn restore(retired_flows: BTreeMap<u64, Arc<Document>>, calls: &CallStore) -> Self {
        let mut ivr = IvrStore { retired_flows, ..IvrStore::default() };
        let waiting = calls.iter().filter(|(_, call)| call.needs_leader());
        waiting.for_each(|(_, call)| ivr.await_leader(call));
        ivr
    }

    pub(crate) fn retired_flows(&self) -> &BTreeMap<u64, Arc<Document>> {
        &self.retired_flows
    }

    /// Keeps the old version of each replaced IVR flow that calls are still executing, and drops
    /// the old versions that no call uses any more.
    pub(crate) fn retire_flows(&mut self, replaced: &[Arc<Document>], calls: &mut CallStore) {
        let last = self.retired_flows.keys().next_back().copied().unwrap_or(0);
        let mut keys = BTreeMap::new();
        let flows = replaced
            .iter()
            .filter_map(|replaced| Some((config_document::flow(replaced)?, replaced)));
        for (key, (flow, replaced)) in (last + 1..).zip(flows) {
            debug_assert!(
                !self.retired_flows.contains_key(&key),
                "a flow version must not be overwritten"
            );
            keys.insert(flow.name.as_str(), key);
            self.retired_flows.insert(key, Arc::clone(replaced));
        }
        if self.retired_flows.is_empty() {
            return;
        }
        let mut used = BTreeSet::new();
        for call in calls.keys() {
            if calls[call].execution.is_none() {
                continue;
            }
            let execution = calls.execution_mut(call);
            let callers = execution.callers.iter_mut().map(|it| (&it.flow, &mut it.retired_flow));
            for (flow, retired) in callers.chain([(&execution.flow, &mut execution.retired_flow)]) {
                if *retired == 0 {
                    *retired = keys.get(&**flow).copied().unwrap_or(0);
                }
                used.insert(*retired);
            }
        }
        self.retired_flows.retain(|key, _| used.contains(key));
    }

    pub(crate) fn awaiting_leader(&self) -> &BTreeSet<CallId> {
        &self.awaiting_leader
    }

    /// Records that a call has masked DTMF input that the Raft leader may have to reveal or
    /// compare.
    pub(crate) fn await_leader(&mut self, call: &Call) {
        debug_assert!(
            call.attributes.is_some(),
            "pending input is stored in the call's attributes"
        );
        self.awaiting_leader.insert(call.id());
    }

    /// Empties and returns the set of calls that have unprocessed DTMF input. After processing, use
    /// `await_leader` to re-add each call that still needs the Raft leader to reveal a digit.
    pub(crate) fn take_awaiting_leader(&mut self) -> BTreeSet<CallId> {
        debug_assert_eq!(self.nested_waiting_flows, 0, "input is drained only while no flow runs");
        std::mem::take(&mut self.awaiting_leader)
    }

    pub(super) fn nested_waiting_flows(&self) -> u16 {
        self.nested_waiting_flows
    }

    pub(super) fn enter_waiting_flow(&mut self) {
        self.nested_waiting_flows += 1;
    }

    pub(super) fn leave_waiting_flow(&mut self) {
        debug_assert!(self.nested_waiting_flows > 0, "a `while_waiting` flow must be running");
        self.nested_waiting_flows -= 1;
    }
}
