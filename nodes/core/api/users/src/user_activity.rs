//! Stores in the directory which users this node has seen.

use std::time::Duration;

use auth::Authenticator;
use node::shard_router::{ELECTION_WAIT, ShardRouter};
use proto::v1::{RecordActivity, directory_entry::Kind};
use tokio::time::sleep;

/// The time for which activity is collected, so that a whole shift's logins need few log entries.
const BATCH_TIME: Duration = Duration::from_secs(3);
const USERS_PER_ENTRY_MAX: usize = 2_000;

/// Runs until the node stops.
pub(crate) async fn store(authenticator: Authenticator, shards: ShardRouter) {
    loop {
        authenticator.activity_noted().await;
        sleep(BATCH_TIME).await;
        for users in authenticator.take_activity().chunks(USERS_PER_ENTRY_MAX) {
            // After a failure, each user's next request is noted again.
            let entry = Kind::RecordActivity(RecordActivity { users: users.to_vec() });
            drop(shards.propose(entry, ELECTION_WAIT).await);
        }
    }
}
