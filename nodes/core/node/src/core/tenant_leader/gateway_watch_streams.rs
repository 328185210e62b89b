//! Tracks the gRPC Watch streams on which gateways receive the desired state of their call legs.
//!
//! A disconnected gateway has a limited time (its lease) to reconnect. If the lease expires, the
//! leader proposes a command that marks the gateway as failed.

use std::{collections::BTreeMap, sync::Arc};

use cluster_version::Feature;
use proto::v1::{
    AttachGateway, InSync, KeepAlive, LoseGateway, NotLeader, Order, WatchRequest,
    watch_reply::Kind,
};

use super::TenantLeaderLimits;
use crate::{
    core::{
        ShardIoEffects, WatchStreamKey,
        stream_replies::{not_leader_reply, order_messages, watch_reply},
    },
    state_machine::{attached_gateways, leg_orders},
};

/// Maximum combined length of a gateway's name and address in bytes. A longer request is refused
/// before it enters the log.
const GATEWAY_BYTES_MAX: usize = 1_024;

#[derive(Debug)]
struct GatewayWatchStream {
    gateway: String,
    incarnation: u64,
    /// Whether the `AttachGateway` command has been applied. The gateway receives the desired state
    /// of its call legs only after that.
    attached: bool,
    /// When the stream was opened, got in sync or had its latest keep-alive.
    last_sent_us: u64,
    /// The list of all gateway addresses as last sent on this stream.
    gateways: Arc<[String]>,
}

#[derive(Debug)]
pub(super) struct GatewayWatchStreams {
    limits: TenantLeaderLimits,
    watchers: BTreeMap<WatchStreamKey, GatewayWatchStream>,
    /// The lease expiry time of each disconnected gateway, by its name and incarnation (the ID of
    /// its process).
    lease_expiries: BTreeMap<(String, u64), u64>,
}

impl GatewayWatchStreams {
    pub(super) const fn new(limits: TenantLeaderLimits) -> Self {
        Self { limits, watchers: BTreeMap::new(), lease_expiries: BTreeMap::new() }
    }

    /// Starts a lease for each of the tenant's gateways after a Raft leader change. A gateway that
    /// does not reconnect before its lease expires is considered failed.
    pub(super) fn start_all_leases(&mut self, now_us: u64, tenant: &acd::Tenant) {
        let expiry_us = now_us.saturating_add(self.limits.find_leader_us.max(self.limits.lease_us));
        self.lease_expiries =
            attached_gateways(tenant).into_iter().map(|gateway| (gateway, expiry_us)).collect();
    }

    /// Registers a Watch stream and returns the command that attaches its gateway. Returns `None`
    /// if the stream must be closed.
    pub(super) fn open(
        &mut self,
        now_us: u64,
        key: WatchStreamKey,
        request: WatchRequest,
    ) -> Option<AttachGateway> {
        let WatchRequest { gateway, incarnation, sip, .. } = request;
        let is_within_limit = gateway.len() + sip.len() <= GATEWAY_BYTES_MAX;
        if !is_within_limit || self.watchers.len() >= self.limits.watchers_max {
            return None;
        }
        self.watchers.insert(
            key,
            GatewayWatchStream {
                gateway: gateway.clone(),
                incarnation,
                attached: false,
                last_sent_us: now_us,
                gateways: Arc::default(),
            },
        );
        Some(AttachGateway { gateway, incarnation, sip })
    }

    /// Removes a Watch stream that has ended. Its gateway must reconnect within `lease_us`, or it
    /// is considered failed.
    pub(super) fn end(&mut self, now_us: u64, key: WatchStreamKey) {
        if let Some(watcher) = self.watchers.remove(&key) {
            self.lease_expiries.insert(
                (watcher.gateway, watcher.incarnation),
                now_us.saturating_add(self.limits.lease_us),
            );
        }
    }

    /// Extends every running lease by the length of a clock jump.
    pub(super) fn extend_leases(&mut self, by_us: u64) {
        self.lease_expiries.values_mut().for_each(|at_us| *at_us = at_us.saturating_add(by_us));
    }

    /// Closes all streams with a leader hint after this node has lost leadership.
    pub(super) fn close_all(&mut self, next: &NotLeader, effects: &mut ShardIoEffects) {
        for key in std::mem::take(&mut self.watchers).into_keys() {
            effects.watch.push((key, not_leader_reply(next.clone())));
            effects.unwatch.push(key);
        }
    }

    /// Sends the keep-alives that are due. A stream with orders gets them too, for their `log_time_ms`.
    pub(super) fn keep_alive(
        &mut self,
        now_us: u64,
        log_time_ms: u64,
        tenant: &acd::Tenant,
        effects: &mut ShardIoEffects,
    ) {
        let mut current: Option<Arc<[String]>> = None;
        for (&key, watcher) in &mut self.watchers {
            if watcher.last_sent_us.saturating_add(self.limits.keep_alive_us) <= now_us {
                let current = current.get_or_insert_with(|| tenant.gateway_addresses().into());
                let changed = watcher.gateways != *current;
                watcher.gateways = Arc::clone(current);
                let gateways = if changed { current.to_vec() } else { Vec::new() };
                watcher.last_sent_us = now_us;
                let load = tenant.gateway_load(&watcher.gateway);
                let calls = load.map_or(0, |load| load.calls);
                let draining = load.is_some_and(|load| load.draining);
                let failover_targets = load.map_or(0, |load| load.failover_targets);
                effects.watch.push((
                    key,
                    watch_reply(Kind::KeepAlive(KeepAlive {
                        draining,
                        calls,
                        takers: failover_targets,
                        gateways,
                        log_time_ms,
                        has_healthier_peer: load.and_then(|load| load.has_healthier_peer),
                    })),
                ));
            }
        }
    }

    /// Returns true if a disconnected gateway's lease is running.
    pub(super) fn has_leases(&self) -> bool {
        !self.lease_expiries.is_empty()
    }

    /// Returns a `LoseGateway` command for each gateway that did not reconnect in time.
    ///
    /// Raft may refuse the proposal. The command is therefore returned again periodically, until
    /// the gateway is marked as failed or reconnects.
    pub(super) fn expired_leases(&mut self, now_us: u64, tenant: &acd::Tenant) -> Vec<LoseGateway> {
        let mut lost = Vec::new();
        let due: Vec<_> = self
            .lease_expiries
            .iter()
            .filter(|(_, at)| **at <= now_us)
            .map(|(gateway_key, _)| gateway_key.clone())
            .collect();
        if due.is_empty() {
            return lost;
        }
        let attached = attached_gateways(tenant);
        let are_all_cut_off = self.watchers.is_empty()
            && Feature::GatewayPartitions.is_enabled(tenant.cluster_version());
        for gateway_key in due {
            let same = |watcher: &&GatewayWatchStream| {
                watcher.gateway == gateway_key.0 && watcher.incarnation == gateway_key.1
            };
            let watcher =
                self.watchers.values().filter(same).max_by_key(|watcher| watcher.attached);
            if !attached.contains(&gateway_key) || watcher.is_some_and(|watcher| watcher.attached) {
                self.lease_expiries.remove(&gateway_key);
                continue;
            }
            self.lease_expiries
                .insert(gateway_key.clone(), now_us.saturating_add(self.limits.keep_alive_us));
            // Report the gateway as lost only if it has no stream. If its `AttachGateway` command
            // is still pending, it has reconnected in time.
            if watcher.is_none() {
                let (gateway, incarnation) = gateway_key;
                lost.push(LoseGateway { gateway, incarnation, are_all_cut_off });
            }
        }
        lost
    }

    /// Sends each gateway the desired states of its call legs that a log entry has changed.
    pub(super) fn send_changed_orders(
        &self,
        orders: Vec<(String, Order)>,
        tenant: &acd::Tenant,
        effects: &mut ShardIoEffects,
    ) {
        if orders.is_empty() {
            return;
        }
        let mut by_gateway: BTreeMap<String, Vec<Order>> = BTreeMap::new();
        for (gateway, order) in orders {
            by_gateway.entry(gateway).or_default().push(order);
        }
        for (&key, watcher) in self.watchers.iter().filter(|(_, watcher)| watcher.attached) {
            // If a gateway has restarted, its old process may still have an open stream. Skip that
            // stream, because these call leg instructions are meant for the new process.
            let current = tenant
                .gateway_load(&watcher.gateway)
                .is_some_and(|load| load.incarnation == watcher.incarnation);
            if !current {
                continue;
            }
            if let Some(orders) = by_gateway.remove(&watcher.gateway) {
                effects.watch.extend(order_messages(orders).map(|message| (key, message)));
            }
        }
    }

    /// Sends a gateway the desired state of all its call legs, once its `AttachGateway` command is
    /// applied. `tenant` is `None` if that command was rejected.
    pub(super) fn attached(
        &mut self,
        now_us: u64,
        key: WatchStreamKey,
        tenant: Option<&acd::Tenant>,
        vault: &acd::SecretDtmfStore,
        effects: &mut ShardIoEffects,
    ) {
        let Some(mut watcher) = self.watchers.remove(&key) else { return };
        let Some(tenant) = tenant else {
            // `AttachGateway` was rejected, for example because a newer process of this gateway is
            // connected, so close the stream.
            effects.unwatch.push(key);
            return;
        };

        // This stream replaces any older stream of the same gateway.
        let older: Vec<_> = self
            .watchers
            .iter()
            .filter(|(_, other)| other.gateway == watcher.gateway)
            .map(|(key, _)| *key)
            .collect();
        for key in older {
            self.watchers.remove(&key);
            effects.unwatch.push(key);
        }
        self.lease_expiries.retain(|(gateway, _), _| *gateway != watcher.gateway);
        let mut orders = leg_orders(tenant, &watcher.gateway, watcher.incarnation);
        orders.iter_mut().for_each(|order| vault.unmask_order(tenant, order));
        effects.watch.extend(order_messages(orders).map(|message| (key, message)));

        let load = tenant.gateway_load(&watcher.gateway);
        let draining = load.is_some_and(|load| load.draining);
        let up_since_ms = load.and_then(|load| load.since_ms).unwrap_or_default();
        let lease_ms = u32::try_from(self.limits.lease_us / 1_000).unwrap_or(u32::MAX);
        effects
            .watch
            .push((key, watch_reply(Kind::InSync(InSync { draining, lease_ms, up_since_ms }))));
        watcher.attached = true;
        watcher.last_sent_us = now_us;
        self.watchers.insert(key, watcher);
    }
}
