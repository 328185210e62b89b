//! The replicated state of a SIP gateway: its address, whether it is connected, and its calls.

use core_types::v1::GatewayFault;

use crate::{Name, Timestamp};

#[derive(Clone, Debug)]
pub(crate) struct Gateway {
    pub(super) id: Name,
    pub(crate) incarnation: u64,
    /// The ID of the gateway's previous process, which is kept after a restart so that its late
    /// commands can be rejected as stale.
    pub(crate) previous_incarnation: u64,
    pub(crate) sip: String,
    pub(crate) up: bool,
    /// True while the gateway is being drained: it hands over its calls and takes over no others.
    pub(crate) draining: bool,
    /// True once the drain has been told to move every call, whether or not it can be reached.
    pub(crate) is_drain_forced: bool,
    /// The IDs of the calls that came back during the drain, in ascending order. They stay here.
    pub(crate) kept_calls: Vec<u64>,
    /// True while the gateway reports that its media threads are nearly full.
    pub(crate) overloaded: bool,
    /// The worst fault that the gateway reports.
    pub(crate) fault: GatewayFault,
    /// The time at which the gateway last connected, disconnected or restarted.
    pub(crate) since: Timestamp,
}

impl Gateway {
    /// Creates a gateway that has just connected.
    pub(crate) fn new(id: Name, incarnation: u64, sip: String, now: Timestamp) -> Self {
        Gateway {
            id,
            incarnation,
            previous_incarnation: 0,
            sip,
            up: true,
            draining: false,
            is_drain_forced: false,
            kept_calls: Vec::new(),
            overloaded: false,
            fault: GatewayFault::Unspecified,
            since: now,
        }
    }

    pub(crate) fn end_drain(&mut self) {
        self.draining = false;
        self.is_drain_forced = false;
        self.kept_calls.clear();
    }

    /// Returns the gateway's place in the order of preference, where the lowest gets the work. An
    /// overload harms calls more than a fault of recording does, and less than the other faults.
    pub(super) fn rank(&self) -> impl Ord + use<> {
        (self.fault.max(GatewayFault::Store), self.overloaded, self.fault)
    }

    pub(crate) fn keeps(&self, call: u64) -> bool {
        self.kept_calls.binary_search(&call).is_ok()
    }

    pub(crate) fn id(&self) -> &Name {
        &self.id
    }
}
