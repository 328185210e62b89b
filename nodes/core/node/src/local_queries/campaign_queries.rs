//! Reads the campaigns of the tenants that this node leads, for the dialler.
//!
//! These reads need no read index. A deposed leader can only see an older permit epoch, and the
//! shard refuses permits with an old epoch.

use std::collections::BTreeSet;

use proto::v1::{CampaignDemand, CampaignLiveStatus};

use super::LocalReplicaQueries;
use crate::{core::ShardCore, monotonic_clock::now_us};

/// What a tenant's state machine wants from the dialler.
pub struct TenantDialDemand {
    /// The shard that hosts the tenant, whose record stream reports the attempts.
    pub shard: u32,
    /// The node's time, or the tenant's time if that is later.
    pub now_ms: u64,
    /// True if the tenant has any campaign.
    pub has_campaigns: bool,
    /// The configuration version that the tenant has.
    pub config_version: u64,
    /// The attempts that the campaigns can start now.
    pub demand: CampaignDemand,
}

impl LocalReplicaQueries {
    /// Returns the numbers of the tenants that this node leads and that have a Campaign document.
    pub async fn led_tenants_with_campaigns(&self) -> Vec<u32> {
        self.led_tenants_with(acd::Tenant::has_campaigns).await
    }

    /// Returns the numbers of the tenants that this node leads and that satisfy a condition.
    pub(super) async fn led_tenants_with(&self, condition: fn(&acd::Tenant) -> bool) -> Vec<u32> {
        let found = self.read_all_cores(move |core| {
            let shards = core.host().shards().filter(|shard| core.leads(*shard));
            let hosts = shards.filter_map(|shard| core.tenants(shard));
            let tenants = hosts.flat_map(|host| {
                let is_wanted = move |tenant: &u32| host.active(*tenant).is_some_and(condition);
                host.active_tenants().filter(is_wanted)
            });
            tenants.collect::<Vec<_>>()
        });
        found.await.unwrap_or_default().concat()
    }

    /// Returns a tenant's demand for dial permits, or `None` if this node does not lead the tenant.
    /// The `active` campaigns take turns with the agents that they share.
    pub async fn dial_demand(
        &self,
        tenant: u32,
        active: BTreeSet<String>,
    ) -> Option<TenantDialDemand> {
        self.read_led_tenant(tenant, move |state, shard, now_ms| TenantDialDemand {
            shard,
            now_ms,
            has_campaigns: state.has_campaigns(),
            config_version: state.config_version(),
            demand: state.shared_campaign_demand(now_ms, &active),
        })
        .await
    }

    /// Returns the status of a tenant's voice campaigns, or `None` if this node does not lead it.
    pub async fn campaign_status(&self, tenant: u32) -> Option<Vec<CampaignLiveStatus>> {
        self.read_led_tenant(tenant, |state, _, now_ms| state.campaign_status(now_ms)).await
    }

    /// Returns the age of the oldest record of this node's shards that the database lacks.
    pub fn history_lag_ms(&self) -> u64 {
        self.history_status.borrow().as_ref().map_or(0, |status| status.lag_ms)
    }

    async fn read_led_tenant<T: Send + 'static>(
        &self,
        tenant: u32,
        read: impl FnOnce(&acd::Tenant, u32, u64) -> T + Send + 'static,
    ) -> Option<T> {
        let shard = self.owners.placement().shard_of(tenant)?;
        let read = move |core: &ShardCore| {
            let state = core.tenants(shard).filter(|_| core.leads(shard))?.active(tenant)?;
            Some(read(state, shard, state.now().max(now_us() / 1_000)))
        };
        self.read_local(shard, read).await.flatten()
    }
}
