//! Names the empty objects that tell the cluster's recording store from another one (ADR 0115).
//!
//! A worker leaves a marker in each store that has none for its database. The store that the cluster has
//! used longest therefore has the oldest marker.

const RECORDING_STORE_FOLDER: &str = "recordings/markers";
const CHUNK_STORE_FOLDER: &str = "chunks/markers";

/// Returns the folder of a database's markers in the recording store, or in the separate chunk store.
#[must_use]
pub fn folder(is_chunk_store: bool, database_id: &str) -> String {
    let parent = if is_chunk_store { CHUNK_STORE_FOLDER } else { RECORDING_STORE_FOLDER };
    format!("{parent}/{database_id}")
}

/// Returns the path of a new marker. The paths in a folder sort by their age.
#[must_use]
pub fn new_path(folder: &str, now_ms: u64, random: u32) -> String {
    format!("{folder}/{now_ms:015}-{random:08x}")
}

/// Returns the ID of the database that a marker belongs to.
#[must_use]
pub fn database_id(marker: &str) -> Option<&str> {
    marker.rsplit('/').nth(1)
}

/// Returns true if a marker belongs to the separate chunk store.
#[must_use]
pub fn is_in_chunk_store(marker: &str) -> bool {
    marker.starts_with(CHUNK_STORE_FOLDER)
}

/// Returns the oldest marker of a recording store, and that of a chunk store.
pub fn oldest<'a>(markers: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut markers: Vec<&String> = markers.collect();
    markers.sort_unstable();
    markers.dedup_by_key(|marker| is_in_chunk_store(marker));
    markers.into_iter().cloned().collect()
}

/// Describes a store that lacks a marker.
#[must_use]
pub fn describe_missing(marker: &str) -> String {
    let flag =
        if is_in_chunk_store(marker) { "--recording-chunk-store" } else { "--recording-store" };
    format!("{flag} is not the cluster's store, which has the object {marker}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_store_has_its_own_oldest_marker() {
        let markers = [(false, 1_000), (true, 2_000), (false, 999), (true, 3_000)]
            .map(|(is_chunk_store, ms)| new_path(&folder(is_chunk_store, "db"), ms, 7));
        assert_eq!(oldest(markers.iter()), markers[1..3]);
    }
}
