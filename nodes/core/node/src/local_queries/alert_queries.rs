//! Evaluates the alerts of the tenants that this node leads.
//!
//! These reads need no read index. A deposed leader can only see an older revision of the alerts,
//! and the shard refuses an update that names one.

use proto::v1::UpdateAlerts;

use super::LocalReplicaQueries;
use crate::{core::ShardCore, monotonic_clock::now_us};

/// The number of tenants that are evaluated before the shard actor handles its other messages.
const TENANTS_PER_READ: usize = 16;

impl LocalReplicaQueries {
    /// Returns the command for each tenant whose stored alerts are out of date.
    pub async fn evaluate_alerts(&self, round: u32) -> Vec<(u32, UpdateAlerts)> {
        let led = self.read_all_cores(|core| {
            let shards = core.host().shards().filter(|shard| core.leads(*shard));
            let hosts = shards.filter_map(|shard| Some((shard, core.tenants(shard)?)));
            let tenants = hosts
                .flat_map(|(shard, host)| host.active_tenants().map(move |tenant| (shard, tenant)));
            tenants.collect::<Vec<_>>()
        });

        let mut updates = Vec::new();
        for of_actor in led.await.unwrap_or_default() {
            for tenants in of_actor.chunks(TENANTS_PER_READ) {
                let (actor_shard, tenants) = (tenants[0].0, tenants.to_vec());
                let evaluate = move |core: &ShardCore| {
                    let updates = tenants.into_iter().filter_map(|(shard, tenant)| {
                        let state = core.tenants(shard)?.active(tenant)?;
                        Some((tenant, state.view_at(now_us() / 1_000).evaluate_alerts(round)?))
                    });
                    updates.collect::<Vec<_>>()
                };
                updates.extend(self.read_local(actor_shard, evaluate).await.unwrap_or_default());
            }
        }
        updates
    }
}
