//! Reports the languages that the workers' text-to-speech (TTS) engines can speak.

use std::collections::BTreeSet;

use proto::v1::{TaskPriority, WorkerCapability};

use super::TaskDispatcher;

/// What the workers that would synthesise a prompt can speak.
#[derive(Debug, PartialEq, Eq)]
pub enum TtsLanguages {
    /// No worker is attached, or an engine does not list its languages.
    Unknown,
    /// Workers are attached, but none has an engine.
    NoEngine,
    /// The engines have voices for only these languages.
    Only(BTreeSet<String>),
}

impl TaskDispatcher {
    /// Returns the languages in which this node's workers can synthesise prompts.
    pub fn tts_languages(&self) -> TtsLanguages {
        let state = self.state();
        let workers = || state.streams.values().filter(|it| it.accepts(TaskPriority::Background));
        let engines = || workers().filter(|it| it.capabilities.contains(&WorkerCapability::Tts));
        if engines().next().is_none() && workers().next().is_some() {
            return TtsLanguages::NoEngine;
        }

        // A worker that falls back to espeak-ng gets no task while another has a configured engine.
        let configured: Vec<_> = engines().filter(|it| !it.uses_default_tts).collect();
        if configured.is_empty() || configured.iter().any(|it| it.tts_languages.is_empty()) {
            return TtsLanguages::Unknown;
        }
        TtsLanguages::Only(configured.iter().flat_map(|it| &it.tts_languages).cloned().collect())
    }
}
