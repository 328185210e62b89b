//! What keeps this gateway from doing its job. The shards compare the gateways' worst faults, so a
//! fault that all of them have turns no call away (ADR 0115).

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicBool},
};

use proto::v1::GatewayFault;
use tokio::sync::{Notify, watch};

/// The Request-URI with which a gateway asks another whether it has the nodes.
pub(crate) const PEER_CHECK_URI: &str = "sip:has-nodes@cordboard.invalid";

/// The results of the gateway's checks of itself.
#[derive(Default)]
pub(crate) struct OwnFaults {
    causes: Mutex<BTreeMap<GatewayFault, String>>,
    /// True if the gateway reaches no shard, although another gateway does.
    pub(crate) is_cut_off: AtomicBool,
    /// True if the gateway has never written to the recording store, and no outage explains that.
    pub(crate) is_store_unproven: AtomicBool,
    /// False until the first attempt to load the prompts has ended.
    pub(crate) has_prompts: Arc<AtomicBool>,
    /// Asks the uploader to try the recording store.
    pub(crate) store_probe: Notify,
    /// The markers of the workers' stores. Each report to the nodes renews them.
    pub(crate) store_markers: watch::Sender<Vec<String>>,
}

impl OwnFaults {
    /// Sets the cause of a fault, or ends the fault.
    pub(crate) fn set(&self, fault: GatewayFault, cause: Option<String>) {
        let mut causes = self.causes();
        match (causes.remove(&fault), &cause) {
            (None, Some(cause)) => tracing::error!(
                cause,
                "the gateway is faulty; new calls go to healthier gateways, if any"
            ),
            (Some(cause), None) => tracing::info!(cause, "a fault of the gateway has ended"),
            (None, None) | (Some(_), Some(_)) => {}
        }
        causes.extend(cause.map(|cause| (fault, cause)));
    }

    pub(crate) fn has(&self, fault: GatewayFault) -> bool {
        self.causes().contains_key(&fault)
    }

    pub(crate) fn worst(&self) -> GatewayFault {
        self.causes().keys().next_back().copied().unwrap_or_default()
    }

    /// Returns the cause of each fault, worst first.
    pub(crate) fn describe(&self) -> Vec<String> {
        self.causes().values().rev().cloned().collect()
    }

    fn causes(&self) -> MutexGuard<'_, BTreeMap<GatewayFault, String>> {
        self.causes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
