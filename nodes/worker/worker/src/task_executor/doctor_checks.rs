//! Tries this worker's dependencies for `cordctl doctor` (ADR 0116).

use health::{
    DependencyKind,
    checks::{
        Check, check_certificates, dependency_failed, probe_name, try_dependency,
        with_clock_readings,
    },
};
use history_db::Dialect;
use proto::v1::{CheckResult, DoctorResult, DoctorTask, LocalChecks, doctor_task::Step};

use super::TaskExecutor;

/// The text that the text-to-speech engine is given. Digits can be spoken in every language.
pub(super) const TTS_TEXT: &str = "1 2 3";
/// The voicemail store's folder for probes, in the place of a cluster's ID.
pub(super) const VOICEMAIL_PROBE_FOLDER: &str = "doctor";

impl TaskExecutor {
    pub(super) async fn run_doctor_task(&self, task: DoctorTask) -> DoctorResult {
        let running = async {
            match (&task.step, &self.recordings) {
                (Some(Step::Check(checks)), _) => Box::pin(self.check_dependencies(checks)).await,
                (Some(Step::ReadProbes(list)), Some(archive)) => archive.read_probes(list).await,
                (Some(Step::DeleteProbes(list)), Some(archive)) => {
                    archive.delete_probes(list).await
                }
                (None, _) | (_, None) => DoctorResult::default(),
            }
        };
        with_clock_readings(Box::pin(running)).await
    }

    /// Tries all configured dependencies at once, so that one that hangs delays no other.
    async fn check_dependencies(&self, checks: &LocalChecks) -> DoctorResult {
        let recordings = async {
            match &self.recordings {
                Some(archive) => Box::pin(archive.check(checks)).await,
                None => DoctorResult::default(),
            }
        };
        let stt = async {
            match &self.stt {
                Some(engine) => Box::pin(engine.check()).await,
                None => Vec::new(),
            }
        };
        let (mut result, stt, database, voicemail_store, tts, smtp, embeddings, model) = tokio::join!(
            recordings,
            stt,
            Box::pin(self.check_database(checks)),
            Box::pin(self.check_voicemail_store(checks)),
            Box::pin(self.check_tts(checks)),
            Box::pin(self.check_smtp()),
            Box::pin(self.check_embeddings()),
            Box::pin(self.check_language_model()),
        );

        result.checks.extend(stt);
        result.checks.extend(
            [embeddings, model, database, voicemail_store, tts, smtp].into_iter().flatten(),
        );
        result.checks.extend(check_certificates(self.trust.expiry_times()));
        result
    }

    async fn check_database(&self, checks: &LocalChecks) -> Option<CheckResult> {
        let database = self.history.as_ref()?.database();
        let attempt = async {
            let id = database.id().await.map_err(|error| error.to_string())?;
            let expected = &checks.database_id;
            if !expected.is_empty() && id != *expected {
                return Err(format!(
                    "--database is the database {id}, but the cluster's history is in {expected}"
                ));
            }

            database.check_sessions().await.map_err(|error| error.to_string())?;
            database.check_write().await.map_err(|error| error.to_string())?;
            Ok(match database.dialect() {
                Dialect::Sqlite => "committed a transaction in SQLite".to_owned(),
                Dialect::Postgres => "committed a transaction in PostgreSQL".to_owned(),
            })
        };
        Some(try_dependency(DependencyKind::Database, attempt).await)
    }

    async fn check_voicemail_store(&self, checks: &LocalChecks) -> Option<CheckResult> {
        let store = self.store.as_ref()?;
        let name = probe_name(checks.probe.as_ref()?);
        let failed = |verb: &'static str| {
            move |error: object_store::Error| {
                format!("cannot {verb} a probe object: {}", mtls::describe_transport_error(&error))
            }
        };

        let attempt = async {
            let folder = VOICEMAIL_PROBE_FOLDER;
            store.write(folder, &name, name.clone().into()).await.map_err(failed("write"))?;
            let read = store.read(folder, &name).await;
            let removed = store.remove(folder, &name).await;

            if read.map_err(failed("read"))?.as_deref() != Some(name.as_bytes()) {
                return Err("the store did not return the probe object that it took".to_owned());
            }
            removed.map_err(failed("delete"))?;
            Ok("wrote, read and deleted a probe object".to_owned())
        };
        Some(try_dependency(DependencyKind::VoicemailStore, attempt).await)
    }

    async fn check_tts(&self, checks: &LocalChecks) -> Option<CheckResult> {
        let kind = DependencyKind::TextToSpeech;
        let Some(engine) = &self.tts else {
            let error = "the configured engine is disabled, usually because --tts-key-file is \
                         unreadable; see the first lines of the log";
            return self.has_tts_flags.then(|| dependency_failed(kind, error));
        };

        let language = &checks.language;
        let attempt = async {
            let clip = engine.synthesize(TTS_TEXT, language).await;
            let length_ms = clip.map_err(|error| error.to_string())?.length_ms();
            Ok(format!("synthesised {length_ms} ms of speech in the language {language}"))
        };
        let result = try_dependency(kind, Box::pin(attempt)).await;

        // Nobody has asked for espeak-ng, so the installation may not need it.
        Some(match self.has_tts_flags || result.remedy.is_empty() {
            true => result,
            false => Check::Dependency(kind).warning(&result.message, &result.remedy),
        })
    }

    async fn check_embeddings(&self) -> Option<CheckResult> {
        Some(self.assistant.embeddings.as_ref()?.check().await)
    }

    async fn check_language_model(&self) -> Option<CheckResult> {
        let model = self.assistant.model.as_ref()?;
        let attempt =
            async { model.probe().await.map(|()| "accepted a request for a summary".to_owned()) };
        Some(try_dependency(DependencyKind::LanguageModel, attempt).await)
    }

    async fn check_smtp(&self) -> Option<CheckResult> {
        if !self.mailer.is_configured() {
            return None;
        }
        Some(try_dependency(DependencyKind::Smtp, self.mailer.check()).await)
    }
}
