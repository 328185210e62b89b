//! Evaluates the alerts of the tenants that this node leads, and submits their changes (ADR 0122).

use std::{collections::BTreeMap, time::Duration};

use node::{poll_timer::next_poll, shard_router::ShardRouter};
use proto::v1::{UpdateAlerts, command};
use tokio::task::{AbortHandle, JoinSet};

const INTERVAL: Duration = Duration::from_secs(1);
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs until the node stops. It keeps no state about alerts, so any node can take over.
pub(crate) async fn run(shards: ShardRouter) {
    // Each tenant has at most one command in flight, and a slow shard delays no other.
    let (mut tasks, mut in_flight) = (JoinSet::new(), BTreeMap::<u32, AbortHandle>::new());
    let mut round = 0_u32;
    loop {
        next_poll(INTERVAL).await;
        round = round.wrapping_add(1);
        while tasks.try_join_next().is_some() {}
        in_flight.retain(|_, task| !task.is_finished());
        for (tenant, update) in shards.queries().evaluate_alerts(round).await {
            in_flight
                .entry(tenant)
                .or_insert_with(|| tasks.spawn(submit(shards.clone(), tenant, update)));
        }
    }
}

/// A failure needs no retry, because the next evaluation finds the same differences.
async fn submit(shards: ShardRouter, tenant: u32, update: UpdateAlerts) {
    let error =
        match shards.submit(tenant, command::Kind::UpdateAlerts(update), SUBMIT_TIMEOUT).await {
            Ok(Ok(())) => return,
            Ok(Err(rejection)) => rejection.detail,
            Err(error) => error.to_string(),
        };
    tracing::debug!(tenant, error, "cannot update the tenant's alerts; evaluating them again");
}
