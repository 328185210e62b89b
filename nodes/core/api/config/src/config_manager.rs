//! Holds what a configuration change needs. `config_change` has the steps that all changes share.

use node::{
    audio_store::AudioStore, secret_encryption::SecretEncryption, task_dispatcher::TaskDispatcher,
};
use node_api::cluster_querier::ClusterQuerier;

use crate::config_validation_limiter::ConfigValidationLimiter;

/// Validates and commits configuration changes, and reads their history. All services of a node
/// share one, so that their changes take turns.
#[derive(Clone)]
pub struct ConfigManager {
    /// Reads the directory and the tenants.
    pub querier: ClusterQuerier,
    pub(crate) audio_store: AudioStore,
    pub(crate) validation: ConfigValidationLimiter,
    /// Tells which capabilities the workers have.
    pub dispatcher: TaskDispatcher,
    /// Encrypts and decrypts secrets.
    pub encryption: SecretEncryption,
}

impl ConfigManager {
    pub(crate) fn new(
        audio_store: AudioStore,
        dispatcher: TaskDispatcher,
        encryption: SecretEncryption,
    ) -> Self {
        Self {
            querier: ClusterQuerier { shards: audio_store.shards.clone() },
            audio_store,
            validation: ConfigValidationLimiter::default(),
            dispatcher,
            encryption,
        }
    }
}
