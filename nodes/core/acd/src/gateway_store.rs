//! [`GatewayStore`] holds a tenant's SIP gateways, indexed by ID. It also tracks the calls that are
//! about to be moved off draining gateways.

pub(crate) mod gateway_snapshot_format;
mod gateway_state;

pub(crate) use gateway_state::Gateway;

use std::collections::BTreeMap;

use crate::Name;
use crate::call_store::CallStore;
use crate::commands::{CommandRejection, RejectionCode, stale};
use crate::invariants::ensure;
use crate::slab_table::{CallKey, GatewayKey, SlabTable, row_access};
use crate::state_machine_output::Order;

/// The gateways that are or were connected to a tenant.
#[derive(Clone, Debug, Default)]
pub(crate) struct GatewayStore {
    rows: SlabTable<GatewayKey, Gateway>,
    by_id: BTreeMap<Name, GatewayKey>,
    /// The calls on draining gateways that may be ready to move to another gateway. It is empty
    /// between commands.
    handover_candidates: Vec<CallKey>,
    /// Messages that tell a gateway to drop legs that another gateway has taken over, as (gateway
    /// ID, message). They are collected while a command is applied and sent when it finishes.
    yield_orders: Vec<(Name, Order)>,
}

row_access!(GatewayStore, GatewayKey, Gateway);

impl GatewayStore {
    /// Creates the store from the gateways in a snapshot, and rebuilds the index by gateway ID.
    pub(crate) fn restore(rows: SlabTable<GatewayKey, Gateway>) -> Self {
        let mut restored = GatewayStore { rows, ..GatewayStore::default() };
        restored.rows.keys().into_iter().for_each(|key| restored.index_row(key));
        restored
    }

    pub(crate) fn insert(&mut self, row: Gateway) -> GatewayKey {
        debug_assert!(self.find(&row.id).is_none(), "gateway IDs must be unique");
        let key = self.rows.insert(row);
        self.index_row(key);
        key
    }

    fn index_row(&mut self, key: GatewayKey) {
        self.by_id.insert(self.rows[key].id.clone(), key);
    }

    pub(crate) fn make_room(
        &mut self,
        gateways_max: usize,
        calls: &CallStore,
    ) -> Result<(), CommandRejection> {
        if self.rows.len() < gateways_max {
            return Ok(());
        }
        let lost = self
            .rows
            .iter()
            .find(|(key, gateway)| !gateway.up && calls.calls_on(*key).is_empty())
            .map(|(key, _)| key);
        let lost = lost.ok_or_else(|| {
            CommandRejection::new(
                RejectionCode::LimitReached,
                "the maximum number of gateways is already connected to the cluster; stop an unused gateway first",
            )
        })?;
        let gateway = self.rows.remove(lost);
        let indexed = self.by_id.remove(&gateway.id);
        debug_assert_eq!(indexed, Some(lost));
        Ok(())
    }

    /// Returns the key of the gateway with this ID, even if the gateway is down.
    pub(crate) fn find(&self, id: &str) -> Option<GatewayKey> {
        self.by_id.get(id).copied()
    }

    /// Returns all gateways sorted by ID.
    pub(crate) fn in_id_order(&self) -> impl Iterator<Item = (GatewayKey, &Gateway)> {
        self.by_id.values().map(|key| (*key, &self.rows[*key]))
    }

    /// Returns the key of the gateway with this ID, if it is connected and `incarnation` identifies
    /// its current process.
    pub(crate) fn connected_gateway(
        &self,
        id: &str,
        incarnation: u64,
    ) -> Result<GatewayKey, CommandRejection> {
        let key = self.gateway_key(id, incarnation)?;
        if !self.rows[key].up {
            return Err(CommandRejection::new(
                RejectionCode::UnknownGateway,
                "the gateway's lease expired; the gateway must reconnect to the cluster",
            ));
        }
        Ok(key)
    }

    pub(crate) fn gateway_key(
        &self,
        id: &str,
        incarnation: u64,
    ) -> Result<GatewayKey, CommandRejection> {
        let unknown = || {
            CommandRejection::new(
                RejectionCode::UnknownGateway,
                "no gateway with this ID is connected to the cluster",
            )
        };
        let key = self.find(id).ok_or_else(unknown)?;
        if self.rows[key].incarnation != incarnation {
            return stale(
                "another process with the same gateway ID is already connected to the cluster",
            );
        }
        Ok(key)
    }

    /// Returns the connected, non-draining gateway with the fewest calls. Ties go to the lowest ID.
    /// A faulty or overloaded gateway is chosen only if there is no better one.
    pub(crate) fn least_loaded(&self, calls: &CallStore) -> Option<GatewayKey> {
        let connected = self.in_id_order().filter(|(_, gateway)| gateway.up && !gateway.draining);
        let load =
            |(key, gateway): &(GatewayKey, &Gateway)| (gateway.rank(), calls.calls_on(*key).len());
        connected.min_by_key(load).map(|(key, _)| key)
    }

    /// Returns the gateway with this SIP address if it is draining, and would take back a call that
    /// another gateway cannot reach.
    pub(crate) fn taking_calls_back(&self, sip: &str) -> Option<GatewayKey> {
        let mut draining =
            self.in_id_order().filter(|(_, it)| it.up && it.draining && !it.is_drain_forced);
        draining.find(|(_, gateway)| gateway.sip == sip).map(|(key, _)| key)
    }

    /// Marks all calls on draining gateways as candidates for a move to another gateway once the
    /// current command has been applied.
    pub(crate) fn mark_draining_calls(&mut self, calls: &CallStore) {
        let draining = self.rows.iter().filter(|(_, gateway)| gateway.up && gateway.draining);
        self.handover_candidates
            .extend(draining.flat_map(|(key, _)| calls.calls_on(key).iter().copied()));
    }

    /// If the call's gateway is draining, marks the call as a candidate for a move to another
    /// gateway. It is called after a leg was confirmed or has ended.
    pub(crate) fn mark_for_handover(&mut self, key: CallKey, calls: &CallStore) {
        if self.rows[calls[key].gateway()].draining {
            self.handover_candidates.push(key);
        }
    }

    pub(crate) fn take_handover_candidates(&mut self) -> Vec<CallKey> {
        std::mem::take(&mut self.handover_candidates)
    }

    /// Queues instructions that tell a gateway to give up call legs that have moved to another
    /// gateway. They are sent once the current command has been applied.
    pub(crate) fn add_yield_orders(
        &mut self,
        key: GatewayKey,
        orders: impl Iterator<Item = Order>,
    ) {
        let id = &self.rows[key].id;
        self.yield_orders.extend(orders.map(|order| (id.clone(), order)));
    }

    pub(crate) fn take_yield_orders(&mut self) -> Vec<(Name, Order)> {
        std::mem::take(&mut self.yield_orders)
    }

    /// Verifies the gateway ID index, and that the last command left no call handover unprocessed.
    pub(crate) fn check_indexes(&self) -> Result<(), String> {
        ensure!(
            self.handover_candidates.is_empty() && self.yield_orders.is_empty(),
            "the scratch buffer is not empty"
        );
        ensure!(self.by_id.len() == self.rows.len(), "the gateway ID index has the wrong size");
        Ok(())
    }
}
