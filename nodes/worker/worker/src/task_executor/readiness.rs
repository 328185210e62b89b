//! Tells whether this worker can use what the other workers can, and probes what it has not shown
//! to work. The nodes send it no such tasks meanwhile, so no real use would reveal a recovery.

use std::time::Duration;

use futures::future::join_all;
use health::{
    Dependency, DependencyKind, Usability,
    checks::{CHECK_TIMEOUT, probe_name, system_time_us, within},
};
use proto::v1::{
    ClusterNodes, DependencyObservation, StoreProbe, WorkerCapability, WorkingDependency,
};
use tokio::time::sleep;

use super::{
    TaskExecutor,
    dependency_health::engine_failure,
    doctor_checks::{TTS_TEXT, VOICEMAIL_PROBE_FOLDER},
};

/// The time between two probes. It doubles after each failure.
const PROBE_INTERVAL_MIN: Duration = Duration::from_secs(1);
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(30);

impl TaskExecutor {
    /// Returns why this worker cannot use a dependency that another one can. A dependency for which
    /// it is not configured is no fault.
    pub(crate) fn own_fault(&self, working: &WorkingDependency) -> Option<String> {
        let kind = DependencyKind::from_label(&working.kind)?;
        let cause = match kind {
            DependencyKind::Database => match self.history.as_ref()?.status() {
                status if !status.error.is_empty() => status.error,
                status if status.id != working.name => "--database is another database".to_owned(),
                _ => return None,
            },
            DependencyKind::MasterKey
                if !self.recordings.as_ref()?.has_master_key(&working.name) =>
            {
                format!("--recording-master-key lacks the key {}", working.name)
            }
            DependencyKind::MasterKey => return None,
            DependencyKind::TextToSpeech if self.has_tts_flags && self.tts.is_none() => {
                "the engine is disabled; see the first lines of the log".to_owned()
            }
            _ => match self.observation(kind, &working.name)? {
                (_, Usability::Working) => return None,
                (_, Usability::Untried) => "it is still being tried".to_owned(),
                (observation, Usability::Failing) => observation.error,
            },
        };
        let title = kind.declaration().title;
        Some(format!("another worker can use the {title}, but this one cannot: {cause}"))
    }

    /// Returns true if this worker cannot use the recording store, or lacks a master key.
    pub(super) fn is_store_failing(&self) -> bool {
        let report = self.metrics.health.report();
        Usability::for_capability(WorkerCapability::Recordings, &report, report.at_ms)
            == Usability::Failing
    }

    /// Probes the dependencies until the future is dropped. `announced` returns what the nodes have
    /// last said about the other workers.
    pub(crate) async fn run_probes(&self, announced: &(dyn Fn() -> ClusterNodes + Sync)) {
        let declared = self.metrics.health.report().observations.into_iter().filter_map(|it| {
            let kind = DependencyKind::from_label(&it.kind)?;
            let is_checked_elsewhere =
                matches!(kind, DependencyKind::Database | DependencyKind::MasterKey);
            (!is_checked_elsewhere).then(|| kind.named(&it.name))
        });
        let probing = join_all(declared.map(|it| self.probe_until_working(it, announced)));
        tokio::join!(
            probing,
            self.check_needed_master_keys(announced),
            self.follow_store_markers(announced)
        );
    }

    async fn probe_until_working(
        &self,
        dependency: Dependency,
        announced: &(dyn Fn() -> ClusterNodes + Sync),
    ) {
        let Dependency { kind, name, .. } = &dependency;
        let mut interval = PROBE_INTERVAL_MIN;
        while let Some((observation, usability)) = self.observation(*kind, name) {
            // A request to an engine may be billed, and failed logins may lock a mail account. Only
            // the stores are therefore probed without another worker to compare with.
            let nodes = announced();
            let is_same = |it: &WorkingDependency| it.kind == observation.kind && it.name == *name;
            let is_wanted = match kind {
                DependencyKind::VoicemailStore => true,
                // Only a node can say which store is the right one.
                DependencyKind::RecordingStore => !nodes.sender.is_empty(),
                _ => nodes.working_dependencies.iter().any(is_same),
            };
            if usability == Usability::Working || !is_wanted {
                interval = PROBE_INTERVAL_MIN;
                sleep(interval).await;
                continue;
            }

            let has_failed = observation.failing_since_ms != 0;
            let probing = Box::pin(self.probe(&dependency, has_failed, &nodes));
            match within(CHECK_TIMEOUT, probing).await {
                Ok(()) => self.metrics.health.record_success(dependency.clone()),
                Err(error) => self.metrics.health.record_failure(dependency.clone(), &error),
            }
            sleep(interval).await;
            interval = (interval * 2).min(PROBE_INTERVAL_MAX);
        }
    }

    /// Tries a dependency. A store that has failed must also take a write, because a full one still
    /// answers reads.
    async fn probe(
        &self,
        dependency: &Dependency,
        has_failed: bool,
        nodes: &ClusterNodes,
    ) -> Result<(), String> {
        let now_us = system_time_us();
        let object =
            StoreProbe { created_s: now_us / 1_000_000, id: now_us, is_from_gateway: false };
        let object = has_failed.then_some(&object);

        match (dependency.kind, &self.recordings, &self.stt, &self.tts) {
            (DependencyKind::RecordingStore, Some(archive), ..) => {
                archive.probe_store(object).await?;
                self.compare_store(&nodes.store_markers).await
            }
            (DependencyKind::VoicemailStore, ..) => {
                let probed = self.probe_voicemail_store(object).await;
                probed.map_err(|error| mtls::describe_transport_error(&error))
            }
            (DependencyKind::LanguageModel, ..) => match &self.assistant.model {
                Some(model) => model.probe().await,
                None => Ok(()),
            },
            (DependencyKind::Smtp, ..) => self.mailer.check().await.map(drop),
            (DependencyKind::SpeechToText, _, Some(engine), _) => {
                engine.probe(&dependency.name).await
            }
            (DependencyKind::TextToSpeech, .., Some(engine)) => {
                let error = engine.synthesize(TTS_TEXT, &nodes.language).await.err();
                error.and_then(|error| engine_failure(engine, &error)).map_or(Ok(()), Err)
            }
            _ => Ok(()),
        }
    }

    async fn probe_voicemail_store(
        &self,
        object: Option<&StoreProbe>,
    ) -> Result<(), object_store::Error> {
        let Some(store) = &self.store else { return Ok(()) };
        store.list(VOICEMAIL_PROBE_FOLDER).await?;
        let Some(name) = object.map(probe_name) else { return Ok(()) };
        store.write(VOICEMAIL_PROBE_FOLDER, &name, name.clone().into()).await?;
        store.remove(VOICEMAIL_PROBE_FOLDER, &name).await
    }

    /// Notices a missing master key before a task fails for it.
    async fn check_needed_master_keys(&self, announced: &(dyn Fn() -> ClusterNodes + Sync)) {
        let Some(archive) = &self.recordings else { return };
        let kind = DependencyKind::MasterKey;
        loop {
            let working = announced().working_dependencies;
            for key in working.iter().filter(|it| it.kind == kind.declaration().label) {
                if self.observation(kind, &key.name).is_none_or(|it| it.1 == Usability::Untried) {
                    archive.check_master_key(&key.name);
                }
            }
            sleep(PROBE_INTERVAL_MIN).await;
        }
    }

    fn observation(
        &self,
        kind: DependencyKind,
        name: &str,
    ) -> Option<(DependencyObservation, Usability)> {
        let report = self.metrics.health.report();
        let mut observations = report.observations.into_iter();
        let found =
            observations.find(|it| it.kind == kind.declaration().label && it.name == name)?;
        let usability = Usability::of(&found, report.at_ms);
        Some((found, usability))
    }
}
