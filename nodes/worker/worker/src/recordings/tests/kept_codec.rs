//! Recordings that keep the call's codec, and their conversion to Ogg Opus.

use sha2::{Digest as _, Sha256};

use super::*;

const WAV_BYTES: usize = 58 + CHUNKS * CHUNK_MS as usize * 16;

fn sha256(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

fn converted_range(sha256: String) -> Operation {
    Operation::Read(RecordingRange { id: 1, offset: 0, length: 1 << 20, sha256, converted: true })
}

#[tokio::test]
async fn kept_file_survives_late_chunks_and_a_lost_database_and_is_deleted() {
    on_both_engines(async |new_tenant| {
        let mut tenant = Tenant { keeps_codec: true, ..new_tenant() };
        let (worker, call) = (tenant.worker(), tenant.ended_call(1, &[0]).await);
        tenant.wait(&worker, 6 * SECOND_MS).await;
        tenant.keeps_codec = false;
        tenant.upload(&call, &[1, 2]);
        tenant.wait(&worker, HOUR_MS).await;

        let recording = tenant.get(1).await;
        let wav = tenant.read(&worker, 1).await.expect("it is readable");
        assert_eq!((&*recording.format, recording.gaps.len(), wav.len()), ("wav", 0, WAV_BYTES));
        assert_eq!(recording.sha256, sha256(&wav));
        let customer: Vec<u8> = wav[58..].iter().step_by(2).copied().collect();
        assert!(customer == tone_chunk(0, 0).tracks[0].payloads.repeat(CHUNKS));
        assert_eq!((tenant.objects(), tenant.stored(".wav.enc").len()), ((0, 0), 1));

        let empty = TestDatabase::sqlite();
        tenant.db = empty.open();
        let worker = tenant.worker();
        assert_eq!(tenant.reindex(&worker).await, [1, 0, 0, 0]);
        assert_eq!(tenant.get(1).await.format, "wav");
        assert_eq!(tenant.read(&worker, 1).await, Ok(wav));

        tenant.run(&worker, Operation::Delete(1)).await;
        tenant.wait(&worker, HOUR_MS).await;
        assert_eq!((tenant.stored(".wav.enc").len(), tenant.stored(".manifest").len()), (0, 0));
    })
    .await;
}

#[tokio::test]
async fn any_worker_serves_the_conversion_until_the_recording_is_deleted() {
    let database = TestDatabase::sqlite();
    let mut tenant = Tenant { keeps_codec: true, ..Tenant::new(&database.open(), 1) };
    let (first, second) = (tenant.worker(), tenant.worker());
    tenant.ended_call(1, &[0, 1, 2]).await;
    tenant.wait(&first, MINUTE_MS).await;

    let page = tenant.run(&first, Operation::GetConverted(1)).await.page;
    let described = page.expect("there is a page").recordings.remove(0);
    let ogg = tenant.run(&second, converted_range(described.sha256.clone())).await.audio;
    assert_eq!((&*described.format, described.size_bytes), ("ogg", ogg.len() as u64));
    assert_eq!(described.sha256, sha256(&ogg));
    let (mut decoder, mut pcm) = (WavDecoder::new(described.duration_ms), Vec::new());
    decoder.push(&ogg, &mut pcm).and_then(|()| decoder.finish(&mut pcm)).expect("it is valid");

    let stored_hash = tenant.get(1).await.sha256;
    assert!(tenant.try_run(&second, converted_range(stored_hash)).await.is_err());

    // The copy in memory is not served once the stored file is gone, although the row remains.
    fs::remove_file(tenant.stored(".wav.enc").remove(0)).expect("the file exists");
    assert!(tenant.try_run(&second, converted_range(described.sha256)).await.is_err());
}

#[tokio::test]
async fn call_with_another_codec_is_encoded_and_leaves_no_wav_file() {
    let database = TestDatabase::sqlite();
    let mut tenant = Tenant { keeps_codec: true, ..Tenant::new(&database.open(), 1) };
    let (worker, mut call) = (tenant.worker(), tenant.call(1));
    let public = tenant.keys[0].public.as_ref().expect("there is a key");
    let mut encryptor = ChunkEncryptor::new(public, 1).expect("the key is valid");
    for (index, stored) in call.chunks.iter_mut().enumerate() {
        let mut chunk = tone_chunk(call.end.started_at_ms, index);
        let channel = RecordingChannel::Agent.into();
        let agent =
            RecordingTrack { channel, leg: 2, codec: "G722".into(), ..chunk.tracks[0].clone() };
        chunk.tracks.extend(chunk.is_last.then_some(agent));
        *stored = encryptor.encrypt(&chunk).expect("the chunk is small");
    }
    tenant.upload(&call, &[0, 1, 2]);
    tenant.report(call.end).await;

    tenant.wait(&worker, 2 * HOUR_MS).await;
    tenant.assert_finished(&worker, 1).await;
    assert_eq!((&*tenant.get(1).await.format, tenant.stored(".wav").len()), ("ogg", 0));
}
