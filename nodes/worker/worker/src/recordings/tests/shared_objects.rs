//! Assembly from shared objects, and their deletion. The tests write what a gateway would.

use std::collections::BTreeSet;

use history_db::recordings::{JobKind, JobOutcome};
use recording::{SharedObjectBuilder, SharedObjectName, SliceKey, SliceKeyName};

use super::{rewinds::open, s3_mock::S3Mock, *};

/// The name and the contents of an object.
type Object = (String, Vec<u8>);

/// The calls of one upload group. Each has two chunks in consecutive shared objects, and its last.
struct Group {
    calls: Vec<SharedCall>,
    objects: Vec<Object>,
}

struct SharedCall {
    /// The call with each chunk as the spool would upload it.
    own: Call,
    key: Object,
    first_object: usize,
}

impl Tenant {
    /// Makes calls with the IDs 1, 2 and so on, which begin in these objects, and stores their keys.
    fn group(&mut self, first_objects: &[usize]) -> Group {
        // The objects straddle two folders.
        let name = |index: usize| SharedObjectName {
            tenant: self.number,
            group: 7,
            number: 1_199 + index as u64,
        };
        let count = first_objects.iter().max().map_or(0, |first| first + CHUNKS - 1);
        let mut builders: Vec<_> = (0..count).map(name).map(SharedObjectBuilder::new).collect();

        let mut calls = Vec::new();
        for (id, &first_object) in (1..).zip(first_objects) {
            let end = self.call(id).end;
            let public = self.keys[0].public.as_ref().expect("there is a key");
            let mut encryptor = ChunkEncryptor::new(public, id).expect("the key is valid");
            let key = SliceKey::generate().expect("random bytes are available");

            let (mut chunks, mut slices) = (Vec::new(), Vec::new());
            for index in 0..CHUNKS {
                let mut chunk = tone_chunk(end.started_at_ms, index);
                if chunk.is_last {
                    chunk.slices = std::mem::take(&mut slices);
                }
                let (name, object) = encryptor.encrypt(&chunk).expect("the chunk is small");
                if !chunk.is_last {
                    slices.push(builders[first_object + index].push(&key, &name, &object));
                }
                chunks.push((name, object));
            }

            let key_name = SliceKeyName {
                recording: id,
                capture: encryptor.capture(),
                first_object: builders[first_object].name(),
            };
            let key = (key_name.to_string(), key.as_bytes().to_vec());
            self.put(&key);
            calls.push(SharedCall { own: Call { end, chunks }, key, first_object });
        }
        let objects = builders.into_iter().map(|it| (it.name().to_string(), it.finish()));
        Group { calls, objects: objects.collect() }
    }

    fn put(&self, (name, contents): &Object) {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.parent().expect("it has a folder")).expect("it is writable");
        fs::write(path, contents).expect("the folder is writable");
    }

    /// Uploads a call's last chunk and reports its end.
    async fn hang_up(&self, call: &SharedCall) {
        self.upload(&call.own, &[CHUNKS - 1]);
        self.report(call.own.end.clone()).await;
    }

    /// Returns the indexes of the group's objects that the store has.
    fn remaining(&self, group: &Group) -> Vec<usize> {
        let exists = |index: &usize| self.folder.path().join(&group.objects[*index].0).exists();
        (0..group.objects.len()).filter(exists).collect()
    }

    /// Runs a round of retention that deletes no recording, and lets time pass.
    async fn expire_and_wait(&mut self, worker: &RecordingArchive, duration_ms: u64) {
        self.run(worker, Operation::Expire(RecordingExpiry::default())).await;
        self.wait(worker, duration_ms).await;
    }
}

#[tokio::test]
async fn call_costs_the_same_requests_however_many_share_its_objects() {
    let engine = TestDatabase::sqlite();
    let (db, mut costs) = (engine.open(), Vec::new());
    for calls in [2, 100] {
        let (mut tenant, faults) = (Tenant::new(&db, calls), Arc::<Faults>::default());
        let worker = tenant.worker_with_faults(&faults);
        let group = tenant.group(&vec![0; calls as usize]);
        group.objects.iter().for_each(|object| tenant.put(object));
        tenant.hang_up(&group.calls[calls as usize - 1]).await;
        tenant.wait(&worker, 10 * SECOND_MS).await;

        costs.push(faults.steps_taken());
        let call_bytes: usize = group.calls[0].own.chunks.iter().map(|it| it.1.len()).sum();
        assert!(faults.bytes_read() < 3 * call_bytes as u64, "{}", faults.bytes_read());
        assert_eq!(tenant.play(&worker, calls.into()).await, [true; CHUNKS]);
        tenant.wait(&worker, HOUR_MS).await;
        assert_eq!(worker.resources.metrics.objects_written.get(), 2, "the file and its manifest");
    }
    assert_eq!(costs[0], costs[1]);
}

#[tokio::test]
async fn erased_call_loses_its_key_while_a_held_call_keeps_the_object() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let (worker, group) = (tenant.worker(), tenant.group(&[0, 0, 2]));
        group.objects.iter().for_each(|object| tenant.put(object));
        for call in &group.calls[..2] {
            tenant.report(call.own.start()).await;
        }
        tenant.set_hold(&worker, 2, "case 2").await;
        tenant.erase(1, 99).await;
        tenant.erase(2, 99).await;
        tenant.hang_up(&group.calls[2]).await;
        tenant.wait(&worker, 5 * MINUTE_MS).await;

        // The call in progress does not keep the later objects from being deleted.
        assert_eq!(tenant.remaining(&group), [0, 1]);
        let contents: Vec<_> =
            files_in(tenant.folder.path()).into_iter().flat_map(fs::read).collect();
        let has =
            |part: &[u8]| contents.iter().any(|it| it.windows(part.len()).any(|it| it == part));
        assert!(!has(&group.calls[0].key.1) && has(&group.calls[1].key.1));
        assert!(!has(&group.calls[0].own.chunks[0].1[..64]), "no wrapped data key is left");

        tenant.hang_up(&group.calls[1]).await;
        tenant.wait(&worker, 5 * MINUTE_MS).await;
        assert_eq!(tenant.play(&worker, 2).await, [true; CHUNKS]);
        assert_eq!((tenant.objects(), tenant.next_job_ms().await), ((0, 2), None));
    })
    .await;
}

#[tokio::test]
async fn call_that_ends_while_objects_are_being_deleted_leaves_none() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&engine.open(), 1);
    let (worker, group) = (tenant.worker(), tenant.group(&[0, 0]));
    group.objects.iter().for_each(|object| tenant.put(object));
    tenant.hang_up(&group.calls[0]).await;
    tenant.wait(&worker, 5 * MINUTE_MS).await;
    assert_eq!(tenant.remaining(&group), [0, 1]);

    // This run finds that the second call needs both objects, and ends after that call.
    let (db, name, now_ms) = (tenant.db.clone(), tenant.name(), tenant.now_ms);
    let name = TenantName::new(&name);
    assert_eq!(db.queue_shared_object_deletion(name, now_ms).await, Ok(()));
    let claimed = db.claim_recording_jobs(name, &[JobKind::DeleteSharedObjects], 1, now_ms).await;
    let running = claimed.expect("the claim succeeds").remove(0);
    tenant.hang_up(&group.calls[1]).await;
    tenant.wait(&worker, 5 * SECOND_MS).await;
    assert_eq!(db.end_recording_job(&running, &JobOutcome::Done, now_ms).await, Ok(true));

    tenant.wait(&worker, 5 * MINUTE_MS).await;
    assert_eq!((tenant.objects(), tenant.next_job_ms().await), ((0, 2), None));
}

#[tokio::test]
async fn crashed_gateways_slices_are_found_and_a_late_object_fills_the_gap() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&engine.open(), 1);
    let (worker, group) = (tenant.worker(), tenant.group(&[0, 0]));
    tenant.put(&group.objects[0]);
    tenant.report(group.calls[0].own.end.clone()).await;
    tenant.hang_up(&group.calls[1]).await;
    tenant.wait(&worker, MINUTE_MS).await;
    assert_eq!(tenant.play(&worker, 1).await, [true, false, false]);
    assert_eq!(tenant.play(&worker, 2).await, [true, false, true]);
    assert_eq!(gap_causes(&tenant.get(2).await), [RecordingGapCause::NotReceived]);

    // Looking for changes assembles nothing again.
    let written = worker.resources.metrics.objects_written.get();
    tenant.expire_and_wait(&worker, 3 * HOUR_MS).await;
    assert_eq!(worker.resources.metrics.objects_written.get(), written);

    tenant.put(&group.objects[1]);
    tenant.wait(&worker, 2 * HOUR_MS).await;
    assert_eq!(tenant.play(&worker, 1).await, [true, true, false]);
    assert_eq!(tenant.play(&worker, 2).await, [true; CHUNKS]);
    assert_eq!(tenant.remaining(&group), [0, 1]);
}

#[tokio::test]
async fn damaged_object_and_unknown_call_are_kept_and_block_nothing() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&engine.open(), 1);
    let (worker, group) = (tenant.worker(), tenant.group(&[0, 2, 4]));
    group.objects.iter().for_each(|object| tenant.put(object));
    tenant.put(&(group.objects[0].0.clone(), b"damaged".to_vec()));
    // A gateway was killed while it wrote an object.
    tenant.put(&(format!("{}#1", group.objects[5].0), vec![1]));
    for index in [0, 2] {
        tenant.hang_up(&group.calls[index]).await;
    }
    tenant.expire_and_wait(&worker, HOUR_MS).await;
    assert_eq!(gap_causes(&tenant.get(1).await), [RecordingGapCause::Damaged]);
    assert_eq!(tenant.remaining(&group), [0, 1, 2, 3]);

    // The object is restored from a backup, and later damaged again.
    tenant.put(&group.objects[0]);
    tenant.wait(&worker, 2 * HOUR_MS).await;
    assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
    tenant.put(&(group.objects[0].0.clone(), Vec::new()));
    tenant.expire_and_wait(&worker, 8 * DAY_MS).await;
    assert_eq!(tenant.remaining(&group), [2, 3]);

    // The quarantine keeps the unknown call's slices until it is deleted.
    tenant.expire_and_wait(&worker, HOUR_MS).await;
    assert_eq!(tenant.get(2).await.state(), RecordingState::Quarantined);
    assert_eq!(tenant.remaining(&group), [2, 3]);
    tenant.run(&worker, Operation::Delete(2)).await;
    tenant.wait(&worker, HOUR_MS).await;
    assert_eq!((tenant.objects(), tenant.next_job_ms().await), ((0, 2), None));
}

#[tokio::test]
async fn database_alone_cannot_release_a_calls_slices() {
    let engine = TestDatabase::sqlite();
    let (mut tenant, faults) = (Tenant::new(&engine.open(), 1), Arc::<Faults>::default());
    let (worker, group) = (tenant.worker_with_faults(&faults), tenant.group(&[0]));
    group.objects.iter().for_each(|object| tenant.put(object));
    tenant.hang_up(&group.calls[0]).await;
    faults.refuse(Some("delete"));
    tenant.wait(&worker, 10 * SECOND_MS).await;

    let file = tenant.stored(".ogg.enc").remove(0);
    let aside = tenant.folder.path().join("aside");
    fs::rename(&file, &aside).expect("the file exists");
    faults.refuse(None);
    tenant.expire_and_wait(&worker, HOUR_MS).await;
    assert_eq!(tenant.remaining(&group), [0, 1]);
    assert!(tenant.get(1).await.error.contains("its chunks are kept"));

    fs::rename(&aside, &file).expect("the folder is writable");
    tenant.wait(&worker, HOUR_MS).await;
    tenant.assert_finished(&worker, 1).await;
}

#[tokio::test]
async fn slices_are_read_from_either_s3_bucket_and_no_version_is_left() {
    let (engine, s3) = (TestDatabase::sqlite(), S3Mock::start().await);
    let (db, urls) = (engine.open(), ["s3://main/prefix", "s3://short-lived/prefix"]);
    s3.state().bucket("main").is_versioned = true;
    let open = |url, chunk_url| {
        let store = RecordingStore::open(url, chunk_url, &s3.environment, Default::default());
        store.expect("the URLs are valid")
    };

    for (number, url) in (1..).zip(urls) {
        let mut tenant = Tenant::new(&db, number);
        let worker = tenant.start_worker(open(urls[0], Some(urls[1])), &[&tenant.master_key]);
        let group = tenant.group(&[0, 2]);
        let mut objects = group.objects.clone();
        for call in &group.calls {
            let (name, last) = &call.own.chunks[CHUNKS - 1];
            objects.extend([call.key.clone(), (name.to_string(), last.clone())]);
            tenant.report(call.own.end.clone()).await;
        }
        for (name, contents) in objects {
            open(url, None).write_object(&name, contents).await.expect("it is accepted");
        }

        tenant.wait(&worker, HOUR_MS).await;
        for id in [1, 2] {
            assert_eq!(tenant.play(&worker, id).await, [true; CHUNKS]);
        }
        assert_eq!(["main", "short-lived"].map(|bucket| s3.count(bucket, "chunks/")), [0, 0]);
    }
}

/// Lets uploads, reports, deletions, holds, restarts and rewinds happen in a random order.
async fn run_random_events(seed: u64) {
    const CALLS: usize = 4;
    let (engine, mut rng) = (TestDatabase::sqlite(), fastrand::Rng::with_seed(seed));
    let mut tenant = Tenant::new(&open(&engine), 1);
    let group = tenant.group(&[(); CALLS].map(|()| rng.usize(..3)));

    // An object arrives, or its chunks arrive from the spool, or both, or a crash has lost it.
    let (mut uploads, mut expected) = (Vec::<Object>::new(), [[false; CHUNKS]; CALLS]);
    let fates: Vec<u8> = group.objects.iter().map(|_| rng.u8(..12)).collect();
    let arriving = group.objects.iter().zip(&fates).filter(|(_, fate)| **fate > 2);
    uploads.extend(arriving.map(|(object, _)| object.clone()));
    for (call, audible) in group.calls.iter().zip(&mut expected) {
        for (index, (name, object)) in call.own.chunks.iter().enumerate() {
            let is_last = index + 1 == CHUNKS;
            let fate = if is_last { rng.u8(..6).min(1) } else { fates[call.first_object + index] };
            audible[index] = fate > 0;
            uploads.extend((1..=3).contains(&fate).then(|| (name.to_string(), object.clone())));
        }
    }
    rng.shuffle(&mut uploads);

    // This creates the schema, which the first backup must have.
    assert_eq!(tenant.db.has_journal_tables().await, Ok(true));
    let (mut worker, mut backup) = (tenant.worker(), engine.back_up("first"));
    let mut deleted = BTreeSet::new();
    for step in 0..60 {
        let call = &group.calls[rng.usize(..CALLS)].own;
        let id = call.end.recording;
        match rng.u8(..20) {
            0..5 => uploads.pop().iter().for_each(|object| tenant.put(object)),
            5..9 => tenant.report(call.end.clone()).await,
            9..13 => tenant.expire_and_wait(&worker, rng.u64(..3 * MINUTE_MS)).await,
            13 => {
                let page =
                    tenant.run(&worker, Operation::Delete(id)).await.page.unwrap_or_default();
                deleted.extend(
                    page.recordings.iter().filter(|it| it.legal_hold.is_empty()).map(|it| it.id),
                );
            }
            14 => drop(tenant.set_hold(&worker, id, "case").await),
            15 => backup = engine.back_up(&format!("step {step}")),
            16 => worker = tenant.restore(&engine, &backup),
            _ => delete_on_two_workers(&tenant, &worker, rng.usize(..16)).await,
        }
    }

    uploads.iter().for_each(|object| tenant.put(object));
    for call in &group.calls {
        tenant.report(call.own.end.clone()).await;
    }
    tenant.reindex(&worker).await;
    tenant.expire_and_wait(&worker, 8 * DAY_MS).await;
    tenant.expire_and_wait(&worker, HOUR_MS).await;
    for (id, audible) in (1..).zip(expected) {
        match deleted.contains(&id) {
            true => assert_eq!(tenant.find(id).await, None, "seed {seed}"),
            false => assert_eq!(tenant.play(&worker, id).await, audible, "seed {seed}, call {id}"),
        }
    }
    let left = (tenant.objects(), tenant.next_job_ms().await);
    assert_eq!(left, ((0, CALLS - deleted.len()), None), "seed {seed}");
}

/// Deletes shared objects on two workers at once. A request of the second one fails at `step`.
async fn delete_on_two_workers(tenant: &Tenant, first: &RecordingArchive, step: usize) {
    let second = tenant.worker_with_faults(&Faults::at_step(step, Fault::Fail));
    let [first, second] = [first, &second].map(|worker| {
        let now_ms = tenant.now_ms + HOUR_MS;
        let task = RecordingTask { tenant_number: tenant.number, now_ms, ..Default::default() };
        TaskContext::new(Arc::clone(&worker.resources), task)
    });
    let runs = [&first, &second].map(|context| Box::pin(shared_object_deletion::run(context)));
    let results = futures::future::join_all(runs).await;
    assert!(results[0].is_ok(), "{results:?}");
}

#[tokio::test]
async fn random_events_lose_no_audio_and_leave_no_object() {
    for seed in 0..4 {
        Box::pin(run_random_events(seed)).await;
    }
}

#[tokio::test]
#[ignore = "make nightly runs it"]
async fn random_events_with_more_seeds() {
    for seed in 4..60 {
        Box::pin(run_random_events(seed)).await;
    }
}
