//! Encrypts secrets and TOTP seeds with `--secrets-key` before they are proposed, and has the
//! directory's leader encrypt those that were stored without it or with an older key (ADR 0166).

use std::{collections::BTreeSet, time::Duration};

use auth::{SecretSlot, SecretsKeys};
use cluster_version::Feature;
use futures::future::join_all;
use proto::v1::{
    EncryptSecrets, EncryptedSecret, ListSecretsKeysRequest, SecretValue, directory_entry::Kind,
    secrets_client::SecretsClient,
};
use tonic::Status;

use crate::{
    directory::{Directory, secret_text_error},
    grpc_metadata::call_with_timeout,
    node_config::NodeConfig,
    poll_timer::next_poll,
    shard_router::{ELECTION_WAIT, ShardRouter},
};

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const PEER_TIMEOUT: Duration = Duration::from_secs(1);
/// The most values in one log entry, which then has at most 2 MiB.
const VALUES_PER_ENTRY_MAX: usize = 250;

/// A node's keys, and the way to those of the other nodes.
#[derive(Clone)]
pub struct SecretEncryption {
    /// This node's keys.
    pub keys: SecretsKeys,
    shards: ShardRouter,
}

/// The fingerprints of one node's keys.
pub struct NodeKeys {
    /// The node's ID.
    pub node: String,
    /// The fingerprints, or `None` if the node did not answer.
    pub key_ids: Option<Vec<String>>,
}

impl SecretEncryption {
    pub(crate) fn new(config: &NodeConfig, shards: ShardRouter) -> Self {
        Self { keys: SecretsKeys::new(&config.secrets_keys), shards }
    }

    /// Checks a text, and returns the value to propose. It is encrypted with the first key that all nodes
    /// have, if any node has keys and the upgrade to cluster version 16 is finished.
    pub async fn protect(&self, slot: SecretSlot<'_>, text: String) -> Result<SecretValue, Status> {
        if let Some(why) = secret_text_error(&text) {
            return Err(Status::invalid_argument(why));
        }
        let nodes = if self.is_supported().await { self.keys_of_nodes().await } else { Vec::new() };
        if !self.is_active().await
            && nodes.iter().all(|node| node.key_ids.iter().all(Vec::is_empty))
        {
            return Ok(SecretValue { text, ..SecretValue::default() });
        }

        // A node that is down is taken to come back with the same keys as the others.
        let is_shared = |id: &String| {
            nodes.iter().filter_map(|node| node.key_ids.as_ref()).all(|ids| ids.contains(id))
        };
        let key_id = self.keys.ids().into_iter().find(is_shared).ok_or_else(|| {
            Status::failed_precondition(
                "nothing was stored, because the nodes have no --secrets-key in common; finish \
                 restarting them, or run `cordctl doctor`",
            )
        })?;
        self.keys.encrypt(&key_id, slot, &text)
    }

    /// Returns whether [`Self::protect`] encrypts.
    pub async fn is_active(&self) -> bool {
        !self.keys.ids().is_empty() && self.is_supported().await
    }

    async fn is_supported(&self) -> bool {
        let is_enabled =
            |it: &Directory| Feature::SecretProtection.is_enabled(it.cluster_version());
        self.shards.queries().read_local_directory(is_enabled).await != Some(false)
    }

    /// Asks every node for its keys.
    pub async fn keys_of_nodes(&self) -> Vec<NodeKeys> {
        let replies = self.shards.members().all().into_iter().map(|(_, member)| {
            let mut client = SecretsClient::new(self.shards.channels().channel(&member.endpoint));
            async move {
                let reply =
                    call_with_timeout(PEER_TIMEOUT, client.list_keys(ListSecretsKeysRequest {}));
                NodeKeys { node: member.id, key_ids: reply.await.ok().map(|it| it.key_ids) }
            }
        });
        join_all(replies).await
    }

    /// Keeps all stored values encrypted with the first key, while this node leads the directory.
    pub(crate) async fn run(self) {
        let Some(key_id) = self.keys.ids().into_iter().next() else { return };
        let mut has_warned = BTreeSet::new();
        loop {
            next_poll(CHECK_INTERVAL).await;
            // After a failure, the next round tries again.
            while self.encrypt_some(&key_id, &mut has_warned).await == Some(true) {}
        }
    }

    /// Commits one entry if that is due, and returns whether it had values.
    async fn encrypt_some(&self, key_id: &str, has_warned: &mut BTreeSet<String>) -> Option<bool> {
        let known = self.keys.ids();
        let current = key_id.to_owned();
        let read = move |directory: &Directory| {
            let is_stale = |it: &EncryptedSecret| {
                let key_id = it.value.as_ref().map_or("", |value| &value.key_id);
                key_id != current && (key_id.is_empty() || known.iter().any(|id| id == key_id))
            };
            let stale: Vec<_> =
                directory.stored_values().filter(is_stale).take(VALUES_PER_ENTRY_MAX).collect();
            let is_uniform = || {
                directory.stored_values().all(|it| it.value.is_some_and(|it| it.key_id == current))
            };
            let is_due = !stale.is_empty() || (directory.needs_purge() && is_uniform());
            (is_due && Feature::SecretProtection.is_enabled(directory.cluster_version()))
                .then_some(stale)
        };
        let stale = self.shards.queries().read_directory_as_leader(read).await.ok()??;

        // During a rolling restart, the nodes do not agree yet.
        let nodes = self.keys_of_nodes().await;
        let agrees =
            |node: &NodeKeys| node.key_ids.iter().flatten().next().is_some_and(|id| id == key_id);
        if !nodes.iter().all(agrees) {
            return None;
        }

        let count = stale.len();
        let mut secrets = Vec::new();
        for stored in stale {
            match self.reencrypt(key_id, &stored) {
                Ok(value) => secrets.push(EncryptedSecret { value: Some(value), ..stored }),
                Err(status) if has_warned.insert(format!("{}/{}", stored.tenant, stored.name)) => {
                    tracing::warn!(
                        why = status.message(),
                        "cannot encrypt a secret with the new key"
                    );
                }
                Err(_) => {}
            }
        }
        if secrets.is_empty() && count > 0 {
            return None;
        }
        let count = secrets.len();
        let entry = Kind::EncryptSecrets(EncryptSecrets { secrets });
        self.shards.propose(entry, ELECTION_WAIT).await.ok()?.ok()?;
        tracing::info!(count, key_id, "encrypted the stored secrets");
        Some(count > 0)
    }

    fn reencrypt(&self, key_id: &str, stored: &EncryptedSecret) -> Result<SecretValue, Status> {
        let slot = match stored.is_totp_seed {
            true => SecretSlot::TotpSeed(&stored.name),
            false => SecretSlot::Secret { tenant: &stored.tenant, name: &stored.name },
        };
        let text = self.keys.decrypt(slot, &stored.value.clone().unwrap_or_default())?;
        self.keys.encrypt(key_id, slot, &text)
    }
}
