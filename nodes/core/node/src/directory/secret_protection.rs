//! Remembers where each secret has been sent, and applies the log entries that encrypt stored values.
//! The directory has no keys, and never decrypts (ADR 0166).

use std::collections::{BTreeMap, BTreeSet};

use cluster_version::Feature;
use proto::v1::{
    DirectorySnapshot, Document, EncryptSecrets, EncryptedSecret, Rejection, SecretDestinations,
    SecretValue,
};

use super::Directory;

/// The most destinations that are remembered for one secret, besides those in current documents.
const DESTINATIONS_MAX: usize = 32;

/// The destinations of secrets, by their tenant's wire name and their own name.
pub type DestinationsBySecret = BTreeMap<(String, String), BTreeSet<String>>;

#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct SecretProtection {
    /// Where the documents that were replaced or deleted sent each secret.
    former_destinations: DestinationsBySecret,
    purge_epoch: u64,
    is_purged: bool,
}

impl SecretProtection {
    pub(super) fn save(&self) -> DirectorySnapshot {
        let rows = self.former_destinations.clone().into_iter().map(|((tenant, name), all)| {
            SecretDestinations { tenant, name, destinations: all.into_iter().collect() }
        });
        DirectorySnapshot {
            secret_destinations: rows.collect(),
            purge_epoch: self.purge_epoch,
            is_purged: self.is_purged,
            ..DirectorySnapshot::default()
        }
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.secret_destinations).into_iter();
        let rows = rows.map(|row| ((row.tenant, row.name), row.destinations.into_iter().collect()));
        Self {
            former_destinations: rows.collect(),
            purge_epoch: snapshot.purge_epoch,
            is_purged: snapshot.is_purged,
        }
    }

    /// Forgets where a secret was sent that has been replaced or removed.
    pub(super) fn forget(&mut self, tenant_and_name: &(String, String)) {
        self.former_destinations.remove(tenant_and_name);
    }

    /// Forgets a deleted tenant, and has the replicas purge the log entries with its data.
    pub(super) fn remove_tenant(&mut self, tenant: &str) {
        self.former_destinations.retain(|key, _| key.0 != tenant);
        self.purge_epoch += 1;
    }
}

/// Adds where a document sends its secrets.
pub fn add_destinations(all: &mut DestinationsBySecret, document: &Document) {
    for used in config::secret_destinations(document) {
        let key = (document.tenant.clone(), used.secret.to_owned());
        all.entry(key).or_default().insert(used.destination);
    }
}

impl Directory {
    /// Returns where earlier versions of the documents sent each secret.
    pub const fn former_secret_destinations(&self) -> &DestinationsBySecret {
        &self.secret_protection.former_destinations
    }

    /// Returns how often the replicas were told to purge their logs.
    pub const fn purge_epoch(&self) -> u64 {
        self.secret_protection.purge_epoch
    }

    /// Returns true if the Raft log may hold a value that is not encrypted.
    pub const fn needs_purge(&self) -> bool {
        !self.secret_protection.is_purged
    }

    /// Returns every stored secret and TOTP seed, in the form that replaces it.
    pub fn stored_values(&self) -> impl Iterator<Item = EncryptedSecret> {
        let secrets = self.secrets(None).map(|row| EncryptedSecret {
            tenant: row.tenant.clone(),
            name: row.name.clone(),
            is_totp_seed: false,
            set_at_ms: row.at_ms,
            value: row.value.clone(),
        });
        let seeds = self.accounts.totp_seeds.iter().map(|row| EncryptedSecret {
            tenant: String::new(),
            name: row.agent.clone(),
            is_totp_seed: true,
            set_at_ms: row.enrolled_at_ms,
            value: row.value.clone(),
        });
        secrets.chain(seeds).filter(|stored| stored.value.is_some())
    }

    pub(super) fn remember_destinations(&mut self, replaced: DestinationsBySecret) {
        if Feature::SecretProtection.is_enabled(self.cluster_version) {
            for (secret, destinations) in replaced {
                let known = self.secret_protection.former_destinations.entry(secret).or_default();
                let room = DESTINATIONS_MAX.saturating_sub(known.len());
                known.extend(destinations.into_iter().take(room));
            }
        }
    }

    pub(super) const fn note_stored_value(&mut self, value: &SecretValue) {
        self.secret_protection.is_purged &= !value.key_id.is_empty();
    }

    pub(super) fn encrypt_secrets(&mut self, encrypt: EncryptSecrets) -> Result<(), Rejection> {
        self.require(Feature::SecretProtection, "encryption requires cluster version 16")?;
        for EncryptedSecret { tenant, name, is_totp_seed, set_at_ms, value } in encrypt.secrets {
            let stored = match is_totp_seed {
                true => self
                    .accounts
                    .totp_seeds
                    .get_mut(&name)
                    .map(|it| (it.enrolled_at_ms, &mut it.value)),
                false => self.secrets.get_mut(tenant, name).map(|it| (it.at_ms, &mut it.value)),
            };
            if let Some((_, stored)) = stored.filter(|(at_ms, _)| *at_ms == set_at_ms) {
                *stored = value;
            }
        }

        // The last of several entries starts the purge, also after a change of keys.
        let keys: BTreeSet<_> =
            self.stored_values().filter_map(|it| Some(it.value?.key_id)).collect();
        if keys.len() <= 1 && !keys.contains("") {
            self.secret_protection.purge_epoch += 1;
            self.secret_protection.is_purged = true;
        }
        Ok(())
    }
}
