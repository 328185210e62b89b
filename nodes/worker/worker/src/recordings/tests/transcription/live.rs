//! Tests of live transcripts, from the chunks in the store to the stored row.

use std::time::Duration;

use proto::v1::{
    AssistTask, LiveRecording, LiveRecordingList, LiveTranscript, LiveTranscriptState, assist_task,
};
use recording::{SharedObjectBuilder, SharedObjectName, SliceKey, SliceKeyName};

use super::*;

/// The most steps that a test waits for the engine.
const STEPS_MAX: usize = 3_000;

impl Tenant {
    async fn step(
        &self,
        transcriber: &Transcriber,
        worker: &RecordingArchive,
        records: &[RecordingRecord],
    ) -> TranscriptionResult {
        let recording = |it: &RecordingRecord| LiveRecording {
            record: Some(it.clone()),
            has_agent: true,
            ..Default::default()
        };
        let list = LiveRecordingList {
            recordings: records.iter().map(recording).collect(),
            known_until_ms: self.now_ms,
            gateways: Vec::new(),
        };
        let mut task = self.transcription_task();
        task.categories[0].alert = true;

        tokio::time::sleep(Duration::from_millis(5)).await;
        Box::pin(transcriber.follow_calls(&task, &list, &self.db, worker))
            .await
            .expect("the task succeeds")
    }

    /// Steps until each call's transcript satisfies a condition, and returns the last result.
    async fn step_until(
        &self,
        (transcriber, worker): (&Transcriber, &RecordingArchive),
        records: &[RecordingRecord],
        condition: impl Fn(&LiveTranscript) -> bool,
    ) -> TranscriptionResult {
        let mut found = Vec::new();
        for _ in 0..STEPS_MAX {
            let result = self.step(transcriber, worker, records).await;
            found.clear();
            for record in records {
                found.push(self.live(record.call).await);
            }
            if found.iter().all(|it| it.as_ref().is_some_and(&condition)) {
                return result;
            }
        }
        panic!("the condition never held: {found:?}");
    }

    async fn live(&self, call: u64) -> Option<LiveTranscript> {
        let operation = Some(assist_task::Operation::ReadLive(call));
        let task =
            AssistTask { tenant: self.name(), now_ms: self.now_ms, operation, visibility: None };
        self.db.run_assist_task(&task).await.expect("the query succeeds").live?.transcript
    }

    async fn execute(&self, sql: &str) {
        let mut tx = self.db.begin().await.expect("a transaction begins");
        tx.execute(sql, &[]).await.expect("the statement is valid");
        tx.commit().await.expect("the transaction commits");
    }

    fn write_object(&self, name: &dyn std::fmt::Display, bytes: &[u8]) {
        let path = self.folder.path().join(name.to_string());
        fs::create_dir_all(path.parent().expect("it has a folder")).expect("it is writable");
        fs::write(path, bytes).expect("the folder is writable");
    }
}

fn texts(transcript: &LiveTranscript) -> Vec<&str> {
    transcript.segments.iter().map(|segment| segment.text.as_str()).collect()
}

#[tokio::test]
async fn live_turns_skip_holds_and_pauses_and_the_final_transcript_reuses_them() {
    on_both_engines(async |new_tenant| {
        let (mut tenant, engine) = (new_tenant(), ToneEngine::start().await);
        let (worker, transcriber) = (tenant.worker(), engine.transcriber().without_time());
        let call = tenant.conversation_call(1);
        tenant.report(call.start()).await;

        let is_heard =
            |it: &LiveTranscript| it.segments.len() == 4 && engine.state().requests.len() == 5;
        let result = tenant.step_until((&transcriber, &worker), &[call.start()], is_heard).await;
        let live = tenant.live(1).await.expect("the row exists");
        assert_eq!(
            texts(&live),
            TRANSCRIPT.map(|(_, row)| row.rsplit('|').next().unwrap_or_default())
        );
        assert_eq!((live.state(), live.has_gaps), (LiveTranscriptState::Live, false));
        assert_eq!(result.matches[0].categories, ["churn"]);
        assert!(!take_requests(&engine).0.concat().contains(&FORBIDDEN.1));

        tenant.publish(&worker, call).await;
        assert_eq!(tenant.transcribe(&engine.transcriber(), &worker).await.done, 1);
        tenant.assert_transcript().await;
        let heard_again = take_requests(&engine).0.concat();
        assert_eq!(heard_again[..2], [CARD_START.1, CARD_END.1]);
        assert!(
            !heard_again.contains(&REQUEST.1) && !heard_again.contains(&GREETING.1),
            "{heard_again:?}"
        );
        assert_eq!(tenant.live(1).await.map(|it| it.state()), Some(LiveTranscriptState::Complete));
    })
    .await;
}

#[tokio::test]
async fn late_pause_and_refused_consent_remove_what_was_shown() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant::new(&database.open(), 1);
    let (worker, transcriber) = (tenant.worker(), engine.transcriber().without_time());
    let call = tenant.tone_call(1, &[(REQUEST, 2_000..2_800), (NAME, 9_000..9_800)], &[]);
    let mut record = call.start();
    tenant.report(call.start()).await;
    tenant
        .step_until((&transcriber, &worker), &[call.start()], |it| texts(it) == [REQUEST.1, NAME.1])
        .await;

    let from_ms = record.started_at_ms + 9_500;
    record.timeline.push(RecordingSpan {
        kind: RecordingSpanKind::Pause.into(),
        from_ms,
        ..Default::default()
    });
    tenant.step_until((&transcriber, &worker), &[record], |it| texts(it) == [REQUEST.1]).await;

    tenant.report(RecordingRecord { discard: true, ..call.end.clone() }).await;
    tenant.step(&engine.transcriber().without_time(), &worker, &[call.start()]).await;
    assert_eq!(tenant.count("live_transcripts").await, 0);
}

#[tokio::test]
async fn failing_engine_is_reported_and_loses_no_turn() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant::new(&database.open(), 1);
    let (worker, transcriber) = (tenant.worker(), engine.transcriber().without_time());
    let records = [tenant.tone_call(1, &[(REQUEST, 2_000..2_800)], &[]).start()];
    tenant.report(records[0].clone()).await;

    engine.state().failure = Some(StatusCode::INTERNAL_SERVER_ERROR);
    tenant.step_until((&transcriber, &worker), &records, |it| it.problem.contains("failing")).await;
    engine.state().failure = None;
    tenant
        .step_until((&transcriber, &worker), &records, |it| {
            texts(it) == [REQUEST.1] && it.problem.is_empty()
        })
        .await;
}

/// Two calls share their objects. After every second of audio, the worker is replaced, or the database
/// goes back to an earlier state, or both.
#[tokio::test]
async fn kills_and_rewinds_neither_lose_nor_double_a_turn() {
    const SECONDS: u32 = 52;
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant::new(&database.open(), 1);
    let (worker, started_at_ms) = (tenant.worker(), tenant.now_ms);
    let turns: Vec<_> = (0..16)
        .map(|turn| {
            ([REQUEST, GREETING, NAME][turn as usize % 3], turn * 3_100 + 500..turn * 3_100 + 1_700)
        })
        .collect();

    let party = RecordingSpan {
        kind: RecordingSpanKind::Party.into(),
        from_ms: started_at_ms,
        channel: channel_of(1).into(),
        leg: 1,
        ..Default::default()
    };
    let record = |id| RecordingRecord {
        recording: id,
        call: id,
        call_started_at_ms: started_at_ms,
        started_at_ms,
        timeline: vec![party.clone()],
        ..Default::default()
    };
    let records = [record(1), record(2)];
    tenant.report_all(records.to_vec(), false).await;
    let first_object = SharedObjectName { tenant: tenant.number, group: 7, number: 0 };
    let mut captures = [1, 2].map(|recording| {
        let encryptor =
            ChunkEncryptor::new(tenant.keys[0].public.as_ref().expect("it exists"), recording)
                .expect("the key is valid");
        let key = SliceKey::generate().expect("random bytes are available");
        tenant.write_object(
            &SliceKeyName { recording, capture: encryptor.capture(), first_object },
            key.as_bytes(),
        );
        (encryptor, key)
    });

    let mut transcriber = engine.transcriber().without_time();
    for second in 0..SECONDS {
        let mut object =
            SharedObjectBuilder::new(SharedObjectName { number: second.into(), ..first_object });
        let tracks = vec![track(1, &turns, second * 1_000)];
        let chunk = RecordingChunk {
            from_ms: tenant.now_ms,
            until_ms: tenant.now_ms + 1_000,
            tracks,
            ..Default::default()
        };
        for (encryptor, key) in &mut captures {
            let (name, stored) = encryptor.encrypt(&chunk).expect("the chunk is small");
            object.push(key, &name, &stored);
        }
        tenant.write_object(&object.name(), &object.finish());
        tenant.now_ms += 1_000;

        for _ in 0..=second % 3 {
            tenant.step(&transcriber, &worker, &records).await;
        }
        tenant
            .execute(&format!("CREATE TABLE backup{second} AS SELECT * FROM live_transcripts"))
            .await;
        if second % 4 != 1 {
            transcriber = engine.transcriber().without_time();
        }
        if second % 4 != 0 && second % 5 != 0 {
            let backup = second.saturating_sub(1 + second * 7 % 9);
            tenant.execute("DELETE FROM live_transcripts").await;
            tenant
                .execute(&format!("INSERT INTO live_transcripts SELECT * FROM backup{backup}"))
                .await;
        }
    }

    let expected: Vec<_> = turns.iter().map(|((_, text), _)| *text).collect();
    let last = engine.transcriber().without_time();
    tenant.step_until((&last, &worker), &records, |it| texts(it) == expected && !it.has_gaps).await;
}
