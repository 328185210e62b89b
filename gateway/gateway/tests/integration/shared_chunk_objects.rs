//! Tests the shared objects that a gateway writes when it records several calls of a tenant.

use std::{fs, path::Path};

use cluster_version::Feature;
use proto::v1::{DirectoryView, RecordLeg, RecordingChannel, RecordingSlice};
use recording::{
    CHUNK_MS, ChunkDecryptor, ChunkName, SharedObjectName, SliceKey, SliceKeyName,
    parse_slice_table,
};

use crate::{
    call_recording::{PCMU, RECORDING, RecordingCluster, TENANT, TestCall, audio},
    ready_gateway, wait_until,
};

/// Returns the names of the objects in a folder of the store and in its subfolders.
fn list(store: &Path, folder: &str) -> Vec<String> {
    let entries = fs::read_dir(store.join(folder)).into_iter().flatten().flatten();
    let names = entries.map(|entry| format!("{folder}/{}", entry.file_name().display()));
    names
        .flat_map(|it| if store.join(&it).is_dir() { list(store, &it) } else { vec![it] })
        .collect()
}

/// Returns each slice with the contents of its object, in the order of the objects.
fn slices(store: &Path) -> Vec<(RecordingSlice, Vec<u8>)> {
    let names = list(store, &SharedObjectName::tenant_prefix(TENANT));
    let mut names: Vec<_> = names.iter().filter_map(|it| SharedObjectName::parse(it)).collect();
    names.sort();
    let read = |name: SharedObjectName| {
        let object = fs::read(store.join(name.to_string())).unwrap();
        let table = parse_slice_table(&name, &object).unwrap();
        table.into_iter().map(move |slice| (slice, object.clone()))
    };
    names.into_iter().flat_map(read).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_share_objects_only_after_the_upgrade_and_lose_no_chunk() {
    let setup = RecordingCluster::start().await;
    let (store, mut update) = (setup.store(), DirectoryView::default());
    setup.cluster.edit_config(|view| {
        view.rules = Feature::SharedChunkObjects.since() - 1;
        update = view.clone();
    });
    let gateway = ready_gateway(setup.config("g1")).await;
    let mut call = TestCall::connect(&setup.cluster, &gateway).await;
    // With a recording for each leg, the gateway has two captures.
    for (leg, recording) in [(1, RECORDING), (2, RECORDING + 1)] {
        let order =
            RecordLeg { recording, channel: RecordingChannel::Customer.into(), paused: false };
        setup.cluster.order_recording(call.id, leg, Some(order));
    }
    call.wait_until_orders_apply().await;
    call.speak(PCMU, 1).await;
    wait_until("two chunks", || (setup.chunks(RECORDING).len() >= 2).then_some(())).await;
    assert!(list(&store, "chunks").iter().all(|it| !it.contains("shared") && !it.contains("key")));

    (update.version, update.rules) = (update.version + 1, update.rules + 1);
    setup.cluster.send_config_update(&update);
    let wait_for_shared_object = async |skipped: usize| {
        wait_until("an object with both captures", || {
            let slices = slices(&store);
            let is_shared = |it: &[(RecordingSlice, _)]| it[0].0.object == it[1].0.object;
            slices.get(skipped..)?.windows(2).any(is_shared).then_some(slices.len())
        })
        .await
    };
    let count = wait_for_shared_object(0).await;
    call.speak(PCMU, 2).await;
    wait_for_shared_object(count).await;
    call.speak(PCMU, 3).await;
    gateway.stop().await;

    let folder = list(&store, &ChunkName::recording_prefix(TENANT, RECORDING));
    let key_name = folder.iter().find_map(|name| SliceKeyName::parse(name)).unwrap();
    let key = SliceKey::from_bytes(&fs::read(store.join(key_name.to_string())).unwrap()).unwrap();
    let (mut chunks, mut found) = (setup.chunks(RECORDING), slices(&store));
    found.retain(|(slice, _)| slice.recording == RECORDING);
    assert!(chunks.last().unwrap().slices.iter().eq(found.iter().map(|(slice, _)| slice)));

    for (slice, object) in found {
        assert!(key_name.object_numbers().contains(&slice.object));
        let RecordingSlice { recording, from_ms, capture, sequence, offset, length, .. } = slice;
        let name = ChunkName { tenant: TENANT, recording, from_ms, capture, sequence };
        let stored = key.decrypt(&name, &object[offset as usize..][..length as usize]).unwrap();
        chunks.push(ChunkDecryptor::new(&setup.keys).decrypt(&name, &stored).unwrap());
    }
    chunks.sort_by_key(|chunk| chunk.from_ms);
    assert!(chunks.windows(2).all(|pair| pair[0].until_ms == pair[1].from_ms), "{chunks:?}");
    assert!(chunks.iter().all(|chunk| chunk.until_ms - chunk.from_ms <= CHUNK_MS), "{chunks:?}");
    assert_eq!(audio(&chunks), [("PCMU", 1), ("PCMU", 2), ("PCMU", 3)]);
}
