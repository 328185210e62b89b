//! Follows the shard leader of each tenant whose live data is being watched through this node. One
//! stream per tenant serves all its browsers.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError, Weak},
    time::Duration,
};

use futures::StreamExt as _;
use node::shard_router::ShardRouter;
use tokio::time::{sleep, timeout};

use super::live_state_feed::LiveStateFeed;

/// Time without an update from the tenant's shard leader after which this node reconnects to it.
pub(super) const LEADER_SILENCE_MAX: Duration = Duration::from_secs(3);
/// Timeout for one attempt to find the tenant's shard leader. The attempt is repeated while any
/// browser is subscribed.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The live state of each watched tenant. Clones share it.
#[derive(Clone)]
pub(super) struct TenantFeeds {
    shards: ShardRouter,
    feeds: Arc<Mutex<BTreeMap<u32, Weak<LiveStateFeed>>>>,
}

impl TenantFeeds {
    pub(super) fn new(shards: ShardRouter) -> Self {
        Self { shards, feeds: Arc::default() }
    }

    /// Returns a tenant's live state. For the first browser, it also subscribes to updates from the
    /// shard leader.
    pub(super) fn feed(&self, tenant: u32) -> Arc<LiveStateFeed> {
        let mut feeds = self.feeds.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(feed) = feeds.get(&tenant).and_then(Weak::upgrade) {
            return feed;
        }

        feeds.retain(|_, feed| feed.strong_count() > 0);
        let feed = Arc::new(LiveStateFeed::new());
        feeds.insert(tenant, Arc::downgrade(&feed));
        tokio::spawn(follow_leader(Arc::downgrade(&feed), self.shards.clone(), tenant));
        feed
    }
}

/// Applies updates from the tenant's current leader to a feed, for as long as the feed has
/// subscribers.
async fn follow_leader(feed: Weak<LiveStateFeed>, shards: ShardRouter, tenant: u32) {
    while feed.strong_count() > 0 {
        match shards.watch_tenant(tenant, LEADER_TIMEOUT).await {
            Ok(mut updates) => {
                while let Ok(Some(Ok(update))) = timeout(LEADER_SILENCE_MAX, updates.next()).await {
                    let Some(feed) = feed.upgrade() else { return };
                    feed.apply(update);
                }
            }
            Err(error) => {
                tracing::debug!(
                    %error,
                    "cannot get live call and agent updates for the web application from the shard leader"
                );
            }
        }
        sleep(RETRY_INTERVAL).await;
    }
}
