//! Reads the conversations of the tenants that this node leads, for their hubs.
//!
//! These reads need no read index. The shard refuses the updates of a deposed leader's hub, and that
//! hub's readers only learn of a change later.

use proto::v1::NotLeader;
use tokio::sync::mpsc;

use super::LocalReplicaQueries;
use crate::{actor::SubscribeTenantChanges, core::ShardCore, monotonic_clock::now_us};

impl LocalReplicaQueries {
    /// Returns the numbers of the led tenants that have an Inbox document or an open conversation.
    pub async fn led_tenants_with_inboxes(&self) -> Vec<u32> {
        self.led_tenants_with(acd::Tenant::has_inboxes).await
    }

    /// Runs `read` on a tenant's state and the time, if this node leads the tenant.
    pub async fn read_conversations<T: Send + 'static>(
        &self,
        tenant: u32,
        read: impl FnOnce(&acd::Tenant, u64) -> T + Send + 'static,
    ) -> Result<T, NotLeader> {
        let shard = self.owners.placement().shard_of(tenant).ok_or_else(NotLeader::default)?;
        let read = move |core: &ShardCore| {
            let state = core.tenant(tenant).filter(|_| core.leads_tenant(tenant));
            let state = state.ok_or_else(|| core.leader_of_tenant(tenant))?;
            Ok(read(state, state.now().max(now_us() / 1_000)))
        };
        self.read_local(shard, read).await.ok_or_else(NotLeader::default)?
    }

    /// Returns a channel that has a signal whenever the tenant has applied commands.
    pub fn subscribe_to_tenant(&self, tenant: u32) -> Result<mpsc::Receiver<()>, NotLeader> {
        let shard = self.owners.placement().shard_of(tenant).ok_or_else(NotLeader::default)?;
        let (changed, signals) = mpsc::channel(1);
        let subscription = SubscribeTenantChanges { tenant, changed };
        self.owners.actor_for(shard).try_send(subscription).map_err(|_| NotLeader::default())?;
        Ok(signals)
    }
}
