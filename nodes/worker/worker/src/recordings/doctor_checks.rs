//! Tries the recording store and the master keys for `cordctl doctor` (ADR 0116). The node compares
//! the results of all processes, so a step that succeeds reports only its probes.

use std::time::Duration;

use futures::future::{join_all, try_join_all};
use health::{
    DependencyKind,
    checks::{CHECK_TIMEOUT, Check, PROBE_TIMEOUT, dependency_failed, within},
};
use proto::v1::{CheckResult, DoctorResult, LocalChecks, RecordingKey, StoreProbe, StoreProbeList};
use recording::{EncryptionError, KeyName};
use tokio::time::timeout;

use super::RecordingArchive;

/// The age at which a probe cannot belong to a run in progress, even if the nodes' clocks differ.
const LEFTOVER_AGE_S: u64 = 3_600;
/// The most probes of earlier runs that one run deletes.
const LEFTOVERS_MAX: usize = 16;
const LEFTOVERS_TIMEOUT: Duration = Duration::from_secs(1);
/// The most keys that are read from the store of a cluster that has no keys yet.
const STORED_KEYS_MAX: usize = 4;

const LOCKED_CHUNKS_REMEDY: &str = "Give the gateways and workers a --recording-chunk-store without \
    Object Lock. See docs/guides/storage/recording-storage.md#s3-object-lock.";
const RETIRED_KEY_REMEDY: &str = "Add the earlier master key to --recording-master-key, or the \
    recordings that need it cannot be played. See docs/guides/storage/recording-storage.md#keys.";

impl RecordingArchive {
    /// Writes this worker's probe, and tries its master keys.
    pub(crate) async fn check(&self, checks: &LocalChecks) -> DoctorResult {
        let writing = async {
            let Some(probe) = checks.probe else { return Ok(Vec::new()) };
            self.resources.store.confirm_mounts(()).await.map_err(|error| error.to_string())?;
            self.resources.store.write_probe(&probe).await.map(|()| vec![probe])
        };
        let (written, master_key) =
            tokio::join!(within(CHECK_TIMEOUT, writing), self.check_master_keys(checks));

        let mut result = probe_result(written);
        result.checks.push(master_key);
        result.master_keys = self.resources.master_keys.fingerprints();
        result
    }

    /// Returns those of the probes that this worker's store has.
    pub(crate) async fn read_probes(&self, list: &StoreProbeList) -> DoctorResult {
        let store = &self.resources.store;
        let reading = try_join_all(list.probes.iter().map(|probe| store.has_probe(probe)));
        let found = within(PROBE_TIMEOUT, reading).await.map(|is_found| {
            let probes = list.probes.iter().zip(is_found);
            probes.filter_map(|(probe, is_found)| is_found.then_some(*probe)).collect()
        });
        probe_result(found)
    }

    /// Deletes the probes, and some of those that interrupted runs have left.
    pub(crate) async fn delete_probes(&self, list: &StoreProbeList) -> DoctorResult {
        let store = &self.resources.store;
        let deleting = async {
            let deletions = list.probes.iter().map(|probe| store.delete_probe(probe));
            let is_deleted = try_join_all(deletions).await?;
            Ok((is_deleted, store.list_probes().await?))
        };
        let (is_deleted, mut leftovers) = match within(PROBE_TIMEOUT, deleting).await {
            Ok(outcome) => outcome,
            Err(error) => return probe_result(Err(error)),
        };

        // Whatever fails here is tried again by the next run.
        let now_s = list.probes.first().map_or(0, |probe| probe.created_s);
        leftovers.retain(|probe| now_s.saturating_sub(probe.created_s) > LEFTOVER_AGE_S);
        leftovers.truncate(LEFTOVERS_MAX);
        let deletions = join_all(leftovers.iter().map(|probe| store.delete_probe(probe)));
        let _ = timeout(LEFTOVERS_TIMEOUT, deletions).await;

        // A lock on finished recordings is intended, and one on chunks is not.
        let mut result = probe_result(Ok(Vec::new()));
        let mut probes = list.probes.iter().zip(is_deleted);
        if probes.any(|(probe, is_deleted)| probe.is_from_gateway && !is_deleted) {
            let message = "S3 Object Lock keeps the chunks of calls, which workers must delete";
            let check = Check::Dependency(DependencyKind::RecordingStore);
            result.checks.push(check.warning(message, LOCKED_CHUNKS_REMEDY));
        }
        result
    }

    async fn check_master_keys(&self, checks: &LocalChecks) -> CheckResult {
        let master_keys = &self.resources.master_keys;
        let first_error = |keys: &[RecordingKey]| {
            keys.iter().find_map(|key| master_keys.rewrap_tenant_key(key).err())
        };
        let error = match checks.active_keys.is_empty() {
            // A store that hangs has its own check.
            true => timeout(CHECK_TIMEOUT, self.stored_key_error()).await.ok().flatten(),
            false => first_error(&checks.active_keys),
        };

        let check = Check::Dependency(DependencyKind::MasterKey);
        let fingerprint = master_keys.current().fingerprint();
        match (error, first_error(&checks.retired_keys)) {
            (Some(error), _) => dependency_failed(DependencyKind::MasterKey, error),
            (None, Some(error)) => check.warning(error, RETIRED_KEY_REMEDY),
            (None, None) if checks.active_keys.is_empty() => {
                check.ok(format_args!("has the key {fingerprint}; no tenant records calls yet"))
            }
            (None, None) => {
                check.ok(format_args!("has the key {fingerprint}, and decrypted the tenants' keys"))
            }
        }
    }

    /// Tries the keys that an earlier installation has left in the store. A new cluster adopts them,
    /// and cannot record without their master key.
    async fn stored_key_error(&self) -> Option<EncryptionError> {
        let (store, master_keys) = (&self.resources.store, &self.resources.master_keys);
        let names = store.list_objects(KeyName::FOLDER).await.ok()?;
        for name in names.iter().take(STORED_KEYS_MAX) {
            let Some(object) = store.read_object(name).await.ok()? else { continue };
            if let Err(error) = master_keys.decrypt_object::<RecordingKey>(name, &object) {
                return Some(error);
            }
        }
        None
    }
}

fn probe_result(outcome: Result<Vec<StoreProbe>, String>) -> DoctorResult {
    let mut result = DoctorResult::default();
    match outcome {
        Ok(probes) => result.probes = Some(StoreProbeList { probes }),
        Err(error) => result.checks.push(dependency_failed(DependencyKind::RecordingStore, error)),
    }
    result
}
