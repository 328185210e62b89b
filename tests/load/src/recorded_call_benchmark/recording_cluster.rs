//! A cluster with PostgreSQL in which every call is recorded, and the phones that call it.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use serde_json::json;
use tokio::time::sleep;

use crate::{
    LoadTestOptions,
    centre_phones::{CallPlan, CentrePhones, TRUNK_YAML},
    conversation_audio::{Conversation, ConversationSender},
    desk_client::{Credentials, DeskClient},
    load_test_cluster::{CallAnswerTiming, ClusterLayout, LoadTestCluster, QUEUE_DID},
    measurements::poll_until,
    postgres_server::{PostgresServer, SqlSession},
    role_usage::RoleMeter,
};

const CALL_INTERVAL: Duration = Duration::from_millis(23);
const ASSEMBLY_TIMEOUT: Duration = Duration::from_secs(1_800);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Each session plays this many recordings, which keeps it below its request rate limit.
const PLAYBACKS_PER_SESSION: usize = 40;

pub(super) struct RecordingCluster {
    phones: Arc<CentrePhones>,
    database: SqlSession,
    pub(super) desk: DeskClient,
    pub(super) meter: RoleMeter,
    cluster: LoadTestCluster,
    postgres: PostgresServer,
    /// The number of recordings that earlier rounds have made.
    recorded: u64,
}

/// A published recording. Its IDs are hexadecimal.
pub(super) struct Recording {
    id: String,
    call: String,
    pub(super) duration_ms: i64,
    pub(super) gap_ms: i64,
    pub(super) size_bytes: i64,
}

impl RecordingCluster {
    /// Starts a cluster with one agent for each of `calls`. `documents` are applied in addition.
    pub(super) async fn start(
        options: &LoadTestOptions,
        calls: u32,
        layout: ClusterLayout<'_>,
        documents: &str,
        conversation: &Arc<Conversation>,
    ) -> anyhow::Result<Self> {
        let postgres = PostgresServer::start()?;
        let layout = ClusterLayout { database: Some(postgres.url()), ..layout };
        let (cluster, phones_port) =
            LoadTestCluster::with_layout(options, CallAnswerTiming::OnAgent, calls, &layout)?;
        cluster.apply_documents(&format!(
            "{TRUNK_YAML}---\nkind: Queue\nname: load\nanswer: on-agent\nwrap_up_seconds: 0\nrecording: always\n\
             ---\nkind: Agent\nname: listener\nrole: admin\npassword: secret\n{documents}"
        ))?;

        let sender = ConversationSender::start(Arc::clone(conversation), &cluster.ports)?;
        let mut meter = RoleMeter::of_cluster(&cluster);
        meter.add_tree("postgres", postgres.pid);
        postgres.database.reset_profile();
        Ok(Self {
            phones: CentrePhones::start(phones_port, sender).await?,
            database: postgres.connect()?,
            desk: DeskClient::new(cluster.desk.context("dev.json lists no desk server")?)?,
            meter,
            cluster,
            postgres,
            recorded: 0,
        })
    }

    /// Makes concurrent calls, and returns when all have ended.
    pub(super) async fn talk(&self, calls: u32, talk_time: Duration) -> anyhow::Result<()> {
        let (gateway, number) = (self.cluster.sip, QUEUE_DID.to_owned());
        let plan = CallPlan { gateway, number, ring_time: Duration::ZERO, has_audio: true };
        let talks = (0..calls).map(async |index| {
            sleep(CALL_INTERVAL * index).await;
            let call = self.phones.connect(&plan).await?;
            call.talk_until(sleep(talk_time)).await
        });
        try_join_all(talks).await.map(drop)
    }

    /// Returns the IDs of the calls that have a recording.
    pub(super) async fn recorded_calls(&self) -> anyhow::Result<Vec<u64>> {
        let rows = self.postgres.connect()?.query("SELECT call_id FROM recordings").await?;
        rows.iter().map(|[id]| Ok(u64::from_str_radix(id, 16)?)).collect()
    }

    /// Makes concurrent calls, and returns their recordings when all are ready.
    pub(super) async fn record(
        &mut self,
        calls: u32,
        talk_time: Duration,
    ) -> anyhow::Result<Vec<Recording>> {
        self.talk(calls, talk_time).await?;

        let expected = self.recorded + u64::from(calls);
        let is_ready = async || {
            let sql = "SELECT count(*) FROM recordings WHERE state = 'ready'";
            let [ready] = self.database.numbers(sql).await?;
            Ok(ready >= expected)
        };
        let is_ready = poll_until(ASSEMBLY_TIMEOUT, POLL_INTERVAL, is_ready).await?;
        ensure!(is_ready, "the recordings were not ready within {ASSEMBLY_TIMEOUT:?}");
        self.recorded = expected;

        let recordings = self.latest(calls).await?;
        let shortest_ms = recordings.iter().map(|it| it.duration_ms - it.gap_ms).min().unwrap_or(0);
        let is_whole = shortest_ms as f64 >= talk_time.as_secs_f64() * 900.0;
        ensure!(is_whole, "a recording has only {shortest_ms} ms of audio; try fewer calls");
        Ok(recordings)
    }

    /// Plays each recording with the requests of the contact's page: the descriptions, and then the
    /// audio once for the player and once for the waveform. `is_original` means that the codec was kept.
    pub(super) async fn play(
        &self,
        recordings: &[Recording],
        is_original: bool,
    ) -> anyhow::Result<()> {
        for batch in recordings.chunks(PLAYBACKS_PER_SESSION) {
            let user = self.desk.log_in("listener", "secret").await?;
            for recording in batch {
                self.play_one(&user, recording, is_original).await?;
            }
        }
        Ok(())
    }

    /// Describes what PostgreSQL has spent the most time on, per recorded call.
    pub(super) fn costliest_statements(&self) -> Vec<String> {
        self.postgres.database.costliest_statements(self.recorded)
    }

    /// Returns the connections that the worker has dropped. Each new one costs as much as several calls.
    pub(super) async fn abandoned_sessions(&mut self) -> anyhow::Result<u64> {
        let sql =
            "SELECT sessions_abandoned FROM pg_stat_database WHERE datname = current_database()";
        Ok(self.database.numbers::<1>(sql).await?[0])
    }

    /// Returns the number of chunk objects in the default store.
    pub(super) fn stored_chunks(&self) -> usize {
        count_files(&self.cluster.directory().join("recordings/chunks"))
    }

    async fn play_one(
        &self,
        user: &Credentials,
        recording: &Recording,
        is_original: bool,
    ) -> anyhow::Result<()> {
        let decimal = |id: &str| u64::from_str_radix(id, 16).map(|id| id.to_string());
        let list = json!({ "call_id": decimal(&recording.call)? });
        let mut get = json!({ "id": decimal(&recording.id)? });
        let mut path = format!("/api/v1/recordings/{}/audio", recording.id);
        if is_original {
            get["original"] = true.into();
            path += "?original=true";
        }

        let listed = self.desk.rpc(user, "Recordings/ListRecordings", &list).await?;
        let format = &listed["recordings"][0]["format"];
        ensure!((format == "wav") == is_original, "a recording has the format {format}");
        self.desk.rpc(user, "Recordings/GetRecording", &get).await?;
        for _ in ["player", "waveform"] {
            let length = self.desk.stream(user, &path).await?;
            ensure!(length > 0, "the audio of recording {} is empty", recording.id);
        }
        Ok(())
    }

    async fn latest(&mut self, count: u32) -> anyhow::Result<Vec<Recording>> {
        let sql = format!(
            "SELECT recording_id, call_id, duration_ms, gap_ms, size_bytes FROM recordings \
             ORDER BY started_at DESC LIMIT {count}"
        );
        let rows = self.database.query(&sql).await?;
        let recordings = rows.into_iter().map(|[id, call, duration_ms, gap_ms, size_bytes]| {
            Ok(Recording {
                id,
                call,
                duration_ms: duration_ms.parse()?,
                gap_ms: gap_ms.parse()?,
                size_bytes: size_bytes.parse()?,
            })
        });
        recordings.collect()
    }
}

fn count_files(folder: &Path) -> usize {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| if entry.path().is_dir() { count_files(&entry.path()) } else { 1 }).sum()
}
