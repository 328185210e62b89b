//! Writes, reads and deletes the probe objects of `cordctl doctor` and of a worker's own checks. The
//! caller sets the time limits.

use futures::{StreamExt as _, TryStreamExt as _};
use health::checks::{parse_probe_path, probe_folder, probe_name, probe_path};
use object_store::{Error, ObjectMeta, ObjectStoreExt as _, path::Path};
use proto::v1::StoreProbe;

use super::{Location, RecordingStore};

/// The most probes that are listed in one folder. The oldest ones come first.
const LISTED_PROBES_MAX: usize = 1_000;

impl RecordingStore {
    pub(in crate::recordings) async fn write_probe(
        &self,
        probe: &StoreProbe,
    ) -> Result<(), String> {
        let path = Path::from(probe_path(probe));
        let written = self.main.objects.put(&path, probe_name(probe).into()).await;
        written.map(drop).map_err(|error| describe("write", &error))
    }

    /// Returns whether the store has a probe, with the contents that its writer gave it.
    pub(in crate::recordings) async fn has_probe(
        &self,
        probe: &StoreProbe,
    ) -> Result<bool, String> {
        let path = Path::from(probe_path(probe));
        for location in self.probe_locations(probe.is_from_gateway) {
            let contents = match location.objects.get(&path).await {
                Err(Error::NotFound { .. }) => continue,
                Err(error) => Err(error),
                Ok(found) => found.bytes().await,
            };
            return Ok(contents.map_err(|error| describe("read", &error))? == probe_name(probe));
        }
        Ok(false)
    }

    /// Deletes a probe with all of its versions. Returns false if S3 Object Lock keeps it.
    pub(in crate::recordings) async fn delete_probe(
        &self,
        probe: &StoreProbe,
    ) -> Result<bool, String> {
        let path = probe_path(probe);
        let mut is_deleted = true;
        for location in self.probe_locations(probe.is_from_gateway) {
            let deletion = location.delete_probe(&path).await.map_err(|error| error.to_string())?;
            is_deleted &= deletion.lock.is_none();
        }
        Ok(is_deleted)
    }

    pub(in crate::recordings) async fn list_probes(&self) -> Result<Vec<StoreProbe>, String> {
        let mut probes = Vec::new();
        for is_from_gateway in [true, false] {
            let folder = Path::from(probe_folder(is_from_gateway));
            for location in self.probe_locations(is_from_gateway) {
                let listing = location.objects.list(Some(&folder)).take(LISTED_PROBES_MAX);
                let objects: Vec<ObjectMeta> =
                    listing.try_collect().await.map_err(|error| describe("list", &error))?;
                let paths = objects.iter().map(|object| object.location.as_ref());
                probes.extend(paths.filter_map(parse_probe_path));
            }
        }
        Ok(probes)
    }

    /// Returns where a probe may be. A gateway's probe is looked for wherever its chunks would be.
    fn probe_locations(&self, is_from_gateway: bool) -> Vec<&Location> {
        if is_from_gateway { self.chunk_locations().collect() } else { vec![&self.main] }
    }
}

fn describe(verb: &str, error: &Error) -> String {
    format!("cannot {verb} a probe object: {}", mtls::describe_transport_error(error))
}
