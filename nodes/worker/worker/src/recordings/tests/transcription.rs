//! Tests of transcription tasks with assembled recordings and a stand-in engine.

mod live;

use std::ops::Range;

use axum::http::StatusCode;
use proto::v1::{
    Category, RecordingSpan, RecordingSpanKind, TranscriptionPolicy, TranscriptionResult,
    TranscriptionTask, VoicemailAudio, VoicemailRecord, VoicemailState,
};

use super::{tone_engine::*, *};
use crate::transcription::Transcriber;

const CALL_MS: u32 = 14_000;
/// The start, the speaker, the party and the text of each segment of [`Tenant::conversation`].
const TRANSCRIPT: [(i64, &str); 4] = [
    (1_400, "agent|anna|How can I help?"),
    (2_400, "customer||Please cancel my contract."),
    (5_700, "customer||My card is [redacted]"),
    (8_300, "customer||[redacted], I think."),
];

impl Tenant {
    async fn conversation(&mut self, worker: &RecordingArchive, id: u64) {
        let call = self.conversation_call(id);
        self.publish(worker, call).await;
    }

    /// Makes a call with a prompt, a hold with music, a secret answer and a long silence.
    fn conversation_call(&mut self, id: u64) -> Call {
        let customer = [
            (REQUEST, 2_400..3_200),
            (FORBIDDEN, 3_500..5_300),
            (CARD_START, 5_700..6_300),
            (FORBIDDEN, 6_700..7_900),
            (CARD_END, 8_300..8_900),
        ];
        let agent = [(GREETING, 1_400..2_000), (FORBIDDEN, 4_000..5_000), (NOISE, 9_500..10_100)];
        self.tone_call(id, &customer, &agent)
    }

    /// Uploads a call that has a hold from 3.4 to 5.4 s, and a pause from 6.6 to 8 s.
    fn tone_call(
        &mut self,
        id: u64,
        customer: &[(Tone, Range<u32>)],
        agent: &[(Tone, Range<u32>)],
    ) -> Call {
        let prompts =
            [(FORBIDDEN, 0..1_300), (FORBIDDEN, 3_500..5_300), (FORBIDDEN, 11_000..11_500)];
        let start_ms = self.now_ms;
        let public = self.keys[0].public.as_ref().expect("there is a key");
        let mut encryptor = ChunkEncryptor::new(public, id).expect("the key is valid");
        let chunks = (0..CALL_MS).step_by(1_000).map(|ms| {
            let from_ms = start_ms + u64::from(ms);
            let chunk = RecordingChunk {
                from_ms,
                until_ms: from_ms + 1_000,
                is_last: ms + 1_000 == CALL_MS,
                tracks: vec![track(0, &prompts, ms), track(1, customer, ms), track(2, agent, ms)],
                ..RecordingChunk::default()
            };
            encryptor.encrypt(&chunk).expect("the chunk is small")
        });
        let span = |kind: RecordingSpanKind, leg, party: &str, ms: Range<u32>| RecordingSpan {
            kind: kind.into(),
            from_ms: start_ms + u64::from(ms.start),
            until_ms: start_ms + u64::from(ms.end),
            party: party.into(),
            channel: channel_of(leg).into(),
            leg,
            ..RecordingSpan::default()
        };
        let chunks: Vec<_> = chunks.collect();
        self.now_ms += u64::from(CALL_MS);
        let end = RecordingRecord {
            recording: id,
            call: id,
            call_started_at_ms: start_ms,
            started_at_ms: start_ms,
            ended_at_ms: self.now_ms,
            timeline: vec![
                span(RecordingSpanKind::Party, 1, "", 0..CALL_MS),
                span(RecordingSpanKind::Party, 2, "anna", 1_350..CALL_MS),
                span(RecordingSpanKind::Hold, 0, "", 3_400..5_400),
                span(RecordingSpanKind::Pause, 0, "", 6_600..8_000),
            ],
            ..RecordingRecord::default()
        };
        let (indexes, call) = (Vec::from_iter(0..chunks.len()), Call { end, chunks });
        self.upload(&call, &indexes);
        call
    }

    async fn publish(&mut self, worker: &RecordingArchive, call: Call) {
        let id = call.end.recording;
        self.report(call.end).await;
        self.wait(worker, 5 * SECOND_MS).await;
        assert_eq!(self.get(id).await.state(), RecordingState::Ready);
    }

    fn transcription_task(&self) -> TranscriptionTask {
        let phrases = vec!["cancelled".to_owned()];
        TranscriptionTask {
            tenant: self.name(),
            tenant_number: self.number,
            keys: self.keys.clone(),
            now_ms: self.now_ms,
            default_language: "en".into(),
            categories: vec![Category { name: "churn".into(), phrases, ..Category::default() }],
            ..TranscriptionTask::default()
        }
    }

    async fn transcribe(
        &self,
        transcriber: &Transcriber,
        worker: &RecordingArchive,
    ) -> TranscriptionResult {
        let task = self.transcription_task();
        let running = transcriber.run_recording_jobs(&task, &self.db, Some(worker));
        Box::pin(running).await.expect("the task succeeds")
    }

    /// Returns the first column of a table's rows.
    async fn texts(&self, column: &str, table: &str) -> Vec<String> {
        let sql = format!("SELECT {column} FROM {table} WHERE tenant = $1 ORDER BY transcript_id");
        let params = [self.name().into()];
        let texts = self.db.fetch_all::<Option<String>>(&sql, &params).await;
        texts.expect("the query succeeds").into_iter().map(Option::unwrap_or_default).collect()
    }

    async fn assert_transcript(&self) {
        let tenant = [self.name().into()];
        let segments = "stored_transcript_segments WHERE tenant = $1 ORDER BY position";
        let sql =
            format!("SELECT speaker || '|' || COALESCE(party, '') || '|' || text FROM {segments}");
        let texts: Vec<String> = self.db.fetch_all(&sql, &tenant).await.expect("it succeeds");
        assert_eq!(texts, TRANSCRIPT.map(|(_, text)| text));
        let sql = format!("SELECT offset_ms FROM {segments}");
        let offsets: Vec<i64> = self.db.fetch_all(&sql, &tenant).await.expect("it succeeds");
        for (offset_ms, (start_ms, _)) in offsets.iter().zip(TRANSCRIPT) {
            assert!((offset_ms - start_ms).abs() <= 300, "{offsets:?}");
        }
        assert_eq!(self.texts("category", "stored_transcript_categories").await, ["churn"]);
        assert_eq!(self.count("transcript_jobs").await, 0);
    }
}

fn channel_of(leg: u32) -> RecordingChannel {
    if leg == 1 { RecordingChannel::Customer } else { RecordingChannel::Agent }
}

/// Returns one second of a leg's audio in G.711.
fn track(leg: u32, tones: &[(Tone, Range<u32>)], from_ms: u32) -> RecordingTrack {
    let numbers = from_ms / 20..from_ms / 20 + 50;
    let byte =
        |sample| wave(tones, sample).map_or(0xff, |is_high| if is_high { 0xa0 } else { 0x20 });
    RecordingTrack {
        channel: channel_of(leg).into(),
        leg,
        codec: "PCMU".into(),
        ssrc: leg,
        arrivals_ms: (0..50).map(|packet| packet * 20).collect(),
        sequence_numbers: numbers.clone().collect(),
        rtp_timestamps: numbers.map(|number| number * 160).collect(),
        payload_lengths: vec![160; 50],
        payloads: (from_ms * 8..(from_ms + 1_000) * 8).map(byte).collect(),
    }
}

/// Returns the sentences of each request since the last call, and the total duration.
fn take_requests(engine: &ToneEngine) -> (Vec<Vec<&'static str>>, usize) {
    let requests = std::mem::take(&mut engine.state().requests);
    let total_ms = requests.iter().map(|(duration_ms, _)| duration_ms).sum();
    (requests.into_iter().map(|(_, texts)| texts).collect(), total_ms)
}

#[tokio::test]
async fn only_speech_is_sent_with_one_request_for_each_turn() {
    on_both_engines(async |new_tenant| {
        let (mut tenant, engine) = (new_tenant(), ToneEngine::start().await);
        let worker = tenant.worker();
        tenant.conversation(&worker, 1).await;
        assert_eq!(tenant.transcribe(&engine.transcriber(), &worker).await.done, 1);
        let (requests, total_ms) = take_requests(&engine);
        let turns = [REQUEST, CARD_START, CARD_END, GREETING, NOISE];
        assert_eq!(requests, turns.map(|(_, text)| vec![text]));
        // There are 3.2 s of speech, and about 2 s of padding.
        assert!(total_ms < 5_500, "{total_ms}");
        tenant.assert_transcript().await;

        for (column, expected_ms) in [
            ("conversation_ms", 9_250),
            ("customer_talk_ms", 2_500),
            ("agent_talk_ms", 1_200),
            ("silence_ms", 3_900),
        ] {
            let sql = format!("SELECT {column} FROM stored_transcripts");
            let found: Vec<i64> = tenant.db.fetch_all(&sql, &[]).await.expect("it succeeds");
            assert!((found[0] - expected_ms).abs() <= 300, "{column}: {found:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn answer_stays_behind_its_question_and_is_never_stored() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant::new(&database.open(), 1);
    let (worker, transcriber) = (tenant.worker(), engine.transcriber().without_time());
    let customer = [(NAME, 1_600..3_000), (CODE, 10_000..10_600)];
    let call = tenant.tone_call(1, &customer, &[(CODE_QUESTION, 8_400..9_200)]);
    tenant.publish(&worker, call).await;
    engine.state().joins_segments = true;

    // Each task ends after one turn, so every draft passes through the database.
    for _ in 0..2 {
        assert!(tenant.transcribe(&transcriber, &worker).await.has_more);
        let draft = tenant.texts("draft", "transcript_jobs").await.concat();
        assert!(!draft.contains("9:86"), "{draft}");
        tenant.now_ms += MINUTE_MS;
    }
    assert_eq!(tenant.transcribe(&transcriber, &worker).await.done, 1);

    let sql = "SELECT text FROM stored_transcript_segments ORDER BY position";
    let texts: Vec<String> = tenant.db.fetch_all(sql, &[]).await.expect("it succeeds");
    assert_eq!(texts, [NAME.1, CODE_QUESTION.1, "[redacted]."]);
}

#[tokio::test]
async fn recording_that_kept_its_codec_is_transcribed() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant { keeps_codec: true, ..Tenant::new(&database.open(), 1) };
    let worker = tenant.worker();
    tenant.conversation(&worker, 1).await;
    assert_eq!(tenant.get(1).await.format, "wav");

    assert_eq!(tenant.transcribe(&engine.transcriber(), &worker).await.done, 1);
    tenant.assert_transcript().await;
}

#[tokio::test]
async fn a_job_continues_across_tasks_and_outages_without_timestamps() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant::new(&database.open(), 1);
    let (worker, transcriber) = (tenant.worker(), engine.transcriber().without_time());
    tenant.conversation(&worker, 1).await;
    engine.state().omits_segments = true;
    for _ in 0..4 {
        let result = tenant.transcribe(&transcriber, &worker).await;
        assert_eq!((result.done, result.has_more), (0, true));
        tenant.now_ms += MINUTE_MS;

        engine.state().failure = Some(StatusCode::INTERNAL_SERVER_ERROR);
        assert_eq!(tenant.transcribe(&transcriber, &worker).await.failed, 1);
        engine.state().failure = None;
        assert_eq!(tenant.transcribe(&transcriber, &worker).await, TranscriptionResult::default());
        tenant.now_ms += MINUTE_MS;
    }
    let draft = tenant.texts("draft", "transcript_jobs").await.concat();
    assert!(draft.contains("My card is") && !draft.contains("4111 11"), "{draft}");
    assert_eq!(tenant.transcribe(&transcriber, &worker).await.done, 1);
    let single = [REQUEST, CARD_START, CARD_END, GREETING, NOISE].map(|(_, text)| vec![text]);
    assert_eq!(take_requests(&engine).0, single);
    tenant.assert_transcript().await;
}

#[tokio::test]
async fn refused_audio_is_kept_for_a_retry_and_the_policy_discards_jobs() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let mut tenant = Tenant::new(&database.open(), 1);
    let (worker, transcriber) = (tenant.worker(), engine.transcriber());
    tenant.ended_call(1, &[0, 1, 2]).await;
    tenant.wait(&worker, 5 * SECOND_MS).await;
    engine.state().failure = Some(StatusCode::UNSUPPORTED_MEDIA_TYPE);
    let result = tenant.transcribe(&transcriber, &worker).await;
    assert!(result.failed == 1 && result.error.contains("415"), "{result:?}");

    engine.state().failure = None;
    tenant.ended_call(2, &[0, 1, 2]).await;
    tenant.wait(&worker, 5 * SECOND_MS).await;
    assert_eq!(tenant.texts("state", "stored_transcripts").await, ["pending", "pending"]);
    let policy = TranscriptionPolicy::Voicemail.into();
    let task = TranscriptionTask { policy, ..tenant.transcription_task() };
    Box::pin(transcriber.run_recording_jobs(&task, &tenant.db, None))
        .await
        .expect("the task succeeds");
    assert_eq!(tenant.count("stored_transcripts").await, 0);
    assert_eq!((tenant.count("transcript_jobs").await, take_requests(&engine).1), (0, 0));
}

#[tokio::test]
async fn voicemail_is_transcribed_without_its_silence() {
    let (database, engine) = (TestDatabase::sqlite(), ToneEngine::start().await);
    let (mut tenant, transcriber) = (Tenant::new(&database.open(), 1), engine.transcriber());
    let tones = [(CARD_START, 0..1_000), (CARD_END, 9_000..10_000)];
    let sample = |at| wave(&tones, at).map_or(0, |is_high| if is_high { 8_000 } else { -8_000 });
    let wav = audio::encode_wav(&(0..80_000).map(sample).collect::<Vec<i16>>().into());
    let voicemail = VoicemailAudio { id: 1, audio: wav.into(), ..VoicemailAudio::default() };
    let result =
        Box::pin(transcriber.voicemail_text(&voicemail, &TranscriptionTask::default())).await;
    let text = result.expect("the task succeeds");
    assert_eq!(text, "My card is [redacted] [redacted], I think.");
    assert_eq!(take_requests(&engine).1, 2_400);

    let record = |message| {
        let (left_ms, state) = (tenant.now_ms, VoicemailState::New.into());
        let voicemail = VoicemailRecord { message, left_ms, state, ..VoicemailRecord::default() };
        let kind = Some(Kind::Message(voicemail));
        Record { tenant: tenant.name(), at_ms: left_ms, kind, ..Record::default() }
    };
    let records = vec![record(1), record(2)];
    let batch = StoreHistoryTask { cursor: "1".into(), records, ..StoreHistoryTask::default() };
    tenant.db.store(&batch).await.expect("the records are stored");
    let unavailable = VoicemailAudio { id: 1, ..VoicemailAudio::default() };
    let deleted = VoicemailAudio { id: 2, is_deleted: true, ..VoicemailAudio::default() };
    for (audio, states) in [
        (unavailable, &["pending", "pending"][..]),
        (deleted, &["pending"]),
        (voicemail, &["ready"]),
    ] {
        let task = tenant.transcription_task();
        Box::pin(transcriber.run_voicemail_job(&task, &tenant.db, &audio))
            .await
            .expect("the task succeeds");
        assert_eq!(tenant.texts("state", "stored_transcripts").await, states);
        tenant.now_ms += MINUTE_MS;
    }
    assert_eq!(tenant.texts("text", "stored_transcript_segments").await.join(" "), text);
}
