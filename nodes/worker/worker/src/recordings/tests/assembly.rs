//! Assembly with late, missing and damaged chunks, lost records and a refusing store.

use std::time::Duration;

use recording::FileName;
use tokio::time::sleep;

use super::*;
use crate::recordings::recording_store::PART_BYTES;

#[tokio::test]
async fn recording_is_ready_soon_after_the_call_and_late_chunks_fill_its_gaps() {
    on_both_engines(async |new_tenant| {
        // The first assembly waits for a last chunk that is still being uploaded.
        let mut tenant = new_tenant();
        let (worker, call) = (tenant.worker(), tenant.ended_call(1, &[0, 1]).await);
        tenant.wait(&worker, SECOND_MS).await;
        assert_eq!(tenant.get(1).await.state(), RecordingState::Processing);
        assert!(matches!(tenant.read(&worker, 1).await, Err(RecordingError::Permanent(_))));
        tenant.upload(&call, &[2]);
        tenant.wait(&worker, 2 * MINUTE_MS).await;
        tenant.assert_finished(&worker, 1).await;
        assert_eq!(tenant.ready_events().await, 1);
        assert_eq!(worker.resources.metrics.ready.get(), 1);

        let mut tenant = new_tenant();
        let (worker, call) = (tenant.worker(), tenant.ended_call(1, &[0]).await);
        tenant.wait(&worker, 6 * SECOND_MS).await;
        let first = tenant.get(1).await;
        assert_eq!(gap_causes(&first), [RecordingGapCause::NotReceived]);
        assert_eq!(tenant.play(&worker, 1).await, [true, false, false]);
        tenant.wait(&worker, 3 * HOUR_MS).await;
        assert_eq!((tenant.objects(), tenant.ready_events().await), ((1, 1), 1));
        tenant.upload(&call, &[1, 2]);
        tenant.wait(&worker, 2 * HOUR_MS).await;
        tenant.assert_finished(&worker, 1).await;
        assert_eq!(tenant.ready_events().await, 2);

        let whole = tenant.read(&worker, 1).await.expect("it is readable");
        let range = |sha256| {
            Operation::Read(RecordingRange {
                id: 1,
                offset: 5,
                length: 9,
                sha256,
                converted: false,
            })
        };
        let current = range(tenant.get(1).await.sha256);
        assert_eq!(tenant.run(&worker, current).await.audio, whole[5..14]);
        let error = tenant.try_run(&worker, range(first.sha256)).await.expect_err("it has changed");
        assert!(error.to_string().contains("download it again"), "{error}");
    })
    .await;
}

#[tokio::test]
async fn chunks_wait_seven_days_without_outages_and_a_file_never_gets_worse() {
    let engine = TestDatabase::sqlite();
    let (mut tenant, faults) = (Tenant::new(&engine.open(), 1), Arc::default());
    let (worker, call) = (tenant.worker_with_faults(&faults), tenant.ended_call(1, &[0, 2]).await);
    tenant.wait(&worker, MINUTE_MS).await;
    // No worker runs for a month.
    tenant.now_ms += 30 * DAY_MS;
    fs::remove_file(tenant.chunk_path(&call, 0)).expect("the chunk has been kept");
    tenant.wait(&worker, 6 * DAY_MS).await;
    assert_eq!(tenant.objects(), (1, 1));
    tenant.wait(&worker, DAY_MS + 2 * HOUR_MS).await;
    assert_eq!((tenant.objects(), tenant.next_job_ms().await), ((0, 1), None));

    tenant.upload(&call, &[1]);
    tenant.run(&worker, Operation::Expire(RecordingExpiry::default())).await;
    tenant.wait(&worker, HOUR_MS).await;
    assert_eq!(tenant.objects(), (0, 1));
    assert_eq!(tenant.play(&worker, 1).await, [true, false, true]);
    assert_eq!(tenant.ready_events().await, 1);
}

#[tokio::test]
async fn refusing_store_is_retried_and_damage_is_reported() {
    on_both_engines(async |new_tenant| {
        let (mut tenant, faults) = (new_tenant(), Arc::<Faults>::default());
        let worker = tenant.worker_with_faults(&faults);
        tenant.ended_call(1, &[0, 1, 2]).await;
        for (kind, state) in [
            ("list", RecordingState::Processing),
            ("get", RecordingState::Processing),
            ("put", RecordingState::Processing),
            ("delete", RecordingState::Ready),
        ] {
            faults.refuse(Some(kind));
            tenant.wait(&worker, 6 * MINUTE_MS).await;
            let recording = tenant.get(1).await;
            let error = &recording.error;
            assert!(
                error.contains("403") && error.contains("--recording-store"),
                "{kind}: {error}"
            );
            assert_eq!((recording.state(), tenant.objects().0), (state, CHUNKS), "{kind}");
        }
        faults.refuse(None);
        tenant.wait(&worker, 2 * HOUR_MS).await;
        tenant.assert_finished(&worker, 1).await;

        let file = tenant.stored(".ogg.enc").remove(0);
        let stored = fs::read(&file).expect("the file is readable");
        let changed: Vec<u8> = stored.iter().rev().copied().collect();
        for contents in [&changed[..], &stored[..stored.len() - 1], &[]] {
            fs::write(&file, contents).expect("the file is writable");
            let error = tenant.read(&worker, 1).await.expect_err("the file is damaged");
            assert!(
                matches!(&error, RecordingError::Permanent(it) if it.contains("tampered")),
                "{error}"
            );
        }
        fs::remove_file(file).expect("the file exists");
        let error = tenant.read(&worker, 1).await.expect_err("the file is missing");
        assert!(error.to_string().contains("is missing"), "{error}");

        let mut tenant = new_tenant();
        let (worker, call) = (tenant.worker(), tenant.ended_call(1, &[0, 2]).await);
        fs::write(tenant.chunk_path(&call, 1), "not a chunk").expect("the folder is writable");
        tenant.wait(&worker, 6 * SECOND_MS).await;
        let recording = tenant.get(1).await;
        assert_eq!(gap_causes(&recording), [RecordingGapCause::Damaged]);
        assert!(recording.error.starts_with("1 of 3 chunks"), "{recording:?}");
        assert_eq!(tenant.play(&worker, 1).await, [true, false, true]);
        tenant.upload(&call, &[1]);
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_finished(&worker, 1).await;
    })
    .await;
}

#[tokio::test]
async fn recording_without_a_reported_end_stops_at_its_last_chunk() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let (worker, call) = (tenant.worker(), tenant.call(1));
        tenant.report(call.start()).await;
        for index in [0, 1] {
            tenant.upload(&call, &[index]);
            tenant.wait(&worker, 31 * MINUTE_MS).await;
            assert_eq!(tenant.get(1).await.state(), RecordingState::Recording);
        }
        tenant.wait(&worker, 31 * MINUTE_MS).await;
        assert_eq!(tenant.decide(&worker, quarantine::release(1)).await, "");
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!(tenant.play(&worker, 1).await, [true, true]);

        // The record was only late.
        tenant.upload(&call, &[2]);
        tenant.report(call.end.clone()).await;
        assert_eq!(tenant.play(&worker, 1).await, [true, true]);
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_finished(&worker, 1).await;

        let mut tenant = new_tenant();
        let worker = tenant.worker();
        tenant.ended_call(1, &[]).await;
        tenant.wait(&worker, 6 * SECOND_MS).await;
        assert!(tenant.get(1).await.error.contains("same --recording-store"));
        assert_eq!(tenant.play(&worker, 1).await, [false; CHUNKS]);
    })
    .await;
}

#[tokio::test]
async fn slow_job_outlives_its_task_and_keeps_its_lease() {
    let engine = TestDatabase::sqlite();
    let (mut tenant, faults) = (Tenant::new(&engine.open(), 1), Faults::at_step(0, Fault::Stop));
    let worker = tenant.worker_with_faults(&faults);
    tenant.ended_call(1, &[0, 1, 2]).await;
    tenant.now_ms += SECOND_MS;
    let due = tenant.run(&worker, Operation::ListDue(true)).await;
    assert_eq!((due.due_tenants, due.backlog), (vec![tenant.name()], 1));

    let progress = tenant.run(&worker, Operation::Process(true)).await.progress;
    assert_eq!(progress, Some(RecordingProgress::default()));
    let lease_end_ms = tenant.next_job_ms().await;
    while tenant.next_job_ms().await == lease_end_ms {
        sleep(Duration::from_millis(20)).await;
    }
    assert!(tenant.run(&worker, Operation::ListDue(true)).await.due_tenants.is_empty());
    faults.resume.notify_one();
    worker.jobs.finish_running().await;
    assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
}

#[tokio::test]
async fn long_file_is_uploaded_in_parts() -> Result<(), RecordingError> {
    let folder = TempDir::new().expect("a temporary folder can be created");
    let url = format!("file://{}/new folder", folder.path().display());
    let store = RecordingStore::open(&url, None, &Default::default(), NetworkSettings::default())
        .expect("the URL is valid");
    let name = FileName::generate(1, 1, 0)?;
    let contents = (0..251).collect::<Vec<u8>>().repeat(PART_BYTES / 100);
    let mut upload = store.upload(&name);
    for piece in contents.chunks(3 << 20) {
        upload.write(piece).await?;
    }
    assert_eq!(store.read_file(&name, 0..1).await?, None);
    upload.finish().await?;
    assert!(store.read_file(&name, 0..contents.len() as u64).await? == Some(contents));
    assert_eq!(files_in(&folder.path().join("new folder")).len(), 1);

    // A killed worker leaves the parts that it has written.
    let unfinished = FileName::generate(1, 2, 0)?;
    let mut upload = store.upload(&unfinished);
    upload.write(&vec![0; PART_BYTES + 1]).await?;
    std::mem::forget(upload);
    assert_eq!(files_in(folder.path()).len(), 2);
    store.delete_file(&unfinished).await?;
    assert_eq!(files_in(folder.path()).len(), 1);
    Ok(())
}

#[tokio::test]
async fn chunks_that_cannot_be_decoded_are_kept() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&engine.open(), 1);
    let (worker, mut call) = (tenant.worker(), tenant.call(1));
    let public = tenant.keys[0].public.as_ref().expect("there is a key");
    let mut encryptor = ChunkEncryptor::new(public, 1).expect("the key is valid");
    for (index, stored) in call.chunks.iter_mut().enumerate() {
        let mut chunk = tone_chunk(call.end.started_at_ms, index);
        chunk.tracks[0].codec = "AMR".into();
        *stored = encryptor.encrypt(&chunk).expect("the chunk is small");
    }
    tenant.upload(&call, &[0, 1, 2]);
    tenant.report(call.end).await;
    tenant.wait(&worker, DAY_MS).await;
    assert_eq!(gap_causes(&tenant.get(1).await), [RecordingGapCause::UnsupportedCodec]);
    assert_eq!(tenant.objects(), (CHUNKS, 1));
}
