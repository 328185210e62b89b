//! Maps prompts to audio files. It stores the results of text-to-speech (TTS) synthesis and lists
//! the texts that still need it.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;
use cluster_version::Feature;
use proto::v1::{
    Document, Prompt, PromptAudioFiles, PromptRow, PromptTranslation, Rejection, StoreTtsResults,
    SynthesisedAudio, document,
};
use sha2::{Digest as _, Sha256};

use super::{Directory, gateway_config_view::GatewayConfigPart};

/// The language of the prompts and transcripts of a tenant that configures none.
pub const DEFAULT_LANGUAGE: &str = "en";

/// Identifies a prompt's text in one language, as (tenant, prompt name, language).
type PromptTextKey = (String, String, String);

/// The results of TTS synthesis, by prompt and language.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct TtsResults(BTreeMap<PromptTextKey, SynthesisedAudio>);

/// A prompt text that has no synthesised audio yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingTtsSynthesis {
    /// The tenant that owns the prompt.
    pub tenant: TenantName,
    /// The name of the prompt.
    pub prompt: String,
    /// The language as configured in the prompt, which may be empty.
    pub language: String,
    /// The language in which the text is synthesised.
    pub tts_language: String,
    /// The text to synthesise.
    pub text: String,
    /// A hash of the text and its language. The synthesis result carries this hash, so that it can
    /// be discarded if the text has changed in the meantime.
    pub text_hash: String,
    /// When synthesis last failed, in Unix milliseconds, or 0 if it never has.
    pub failed_ms: u64,
}

/// The prompt audio that a node must store or synthesise.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RequiredPromptAudio {
    /// The audio file names of all prompts, including those in the drafts of IVR flows.
    pub files: BTreeSet<String>,
    /// The texts that still need TTS synthesis.
    pub pending: Vec<PendingTtsSynthesis>,
}

impl TtsResults {
    pub(super) fn save(&self) -> Vec<SynthesisedAudio> {
        self.0.values().cloned().collect()
    }

    pub(super) fn restore(saved: Vec<SynthesisedAudio>) -> Self {
        Self(saved.into_iter().map(|result| (prompt_key(&result), result)).collect())
    }

    fn get(&self, tenant_key: &str, prompt: &str, language: &str) -> Option<&SynthesisedAudio> {
        self.0.get(&(tenant_key.to_owned(), prompt.to_owned(), language.to_owned()))
    }
}

fn prompt_key(result: &SynthesisedAudio) -> PromptTextKey {
    (result.tenant.clone(), result.prompt.clone(), result.language.clone())
}

/// Hashes a prompt's text and language, to detect when its text-to-speech (TTS) audio is outdated.
/// The TTS engine is not hashed, so changing the engine does not regenerate existing audio.
fn text_hash(text: &str, language: &str) -> String {
    Sha256::digest(format!("{language}\n{text}"))[..8]
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

impl Directory {
    /// Records the results of TTS synthesis, ignoring those for outdated texts.
    pub(super) fn record_tts_results(
        &mut self,
        results: StoreTtsResults,
    ) -> Result<Vec<GatewayConfigPart>, Rejection> {
        let why = "this operation requires a newer cluster version; run `cordctl upgrade finish`";
        self.require(Feature::PromptAudio, why)?;
        let mut parts = Vec::new();
        for result in results.sounds {
            let Some(wording) = self.wording(&result) else { continue };
            let tts_language = self.tts_language(&result.tenant, &wording.language);
            if text_hash(&wording.text, &tts_language) != result.source {
                continue;
            }
            parts.extend(
                (!result.sound.is_empty()).then(|| {
                    GatewayConfigPart::Prompt(result.tenant.clone(), result.prompt.clone())
                }),
            );
            let previous = self.prompt_audio.0.remove(&prompt_key(&result));
            let result = match (previous, result.sound.is_empty()) {
                // Synthesis failed, so the previous audio stays in use.
                (Some(previous), true) => SynthesisedAudio {
                    sound: previous.sound,
                    length_ms: previous.length_ms,
                    ..result
                },
                _ => result,
            };
            self.prompt_audio.0.insert(prompt_key(&result), result);
        }
        self.changes += u64::from(
            !parts.is_empty() && Feature::ImmediatePromptAudio.is_enabled(self.cluster_version),
        );
        Ok(parts)
    }

    fn wording(&self, result: &SynthesisedAudio) -> Option<&PromptTranslation> {
        let document = self.documents.find("Prompt", &result.tenant, &result.prompt)?;
        let Some(document::Kind::Prompt(prompt)) = &document.kind else { return None };
        prompt
            .wordings
            .iter()
            .find(|wording| wording.language == result.language && !wording.text.is_empty())
    }

    /// Restores the TTS results from a backup.
    pub(super) fn restore_tts_results(&mut self, saved: Vec<SynthesisedAudio>) {
        if Feature::PromptAudio.is_enabled(self.cluster_version) {
            self.prompt_audio = TtsResults::restore(saved);
        }
    }

    /// Removes the TTS results of deleted prompts.
    pub(super) fn prune_tts_results(&mut self) {
        let documents = &self.documents;
        self.prompt_audio
            .0
            .retain(|(tenant, prompt, _), _| documents.find("Prompt", tenant, prompt).is_some());
    }

    /// Returns the language for text-to-speech: the given one, or else the tenant's default.
    fn tts_language(&self, tenant_key: &str, language: &str) -> String {
        let own = || self.stored_language(tenant_key);
        Some(language).filter(|language| !language.is_empty()).map_or_else(own, str::to_owned)
    }

    /// Returns a tenant's default language.
    pub fn tenant_language(&self, tenant: TenantName<&str>) -> String {
        self.stored_language(tenant.wire_name())
    }

    fn stored_language(&self, tenant_key: &str) -> String {
        let centres = self.documents.of_kind_named("Centre");
        let language =
            centres.filter(|document| document.tenant == tenant_key).find_map(|document| {
                match &document.kind {
                    Some(document::Kind::Centre(centre)) => {
                        Some(centre.language.clone()).filter(|language| !language.is_empty())
                    }
                    _ => None,
                }
            });
        language.unwrap_or_else(|| DEFAULT_LANGUAGE.to_owned())
    }

    fn prompts(&self) -> impl Iterator<Item = (&Document, &Prompt)> {
        let all = self.documents.of_kind_named("Prompt");
        all.filter_map(|document| match &document.kind {
            Some(document::Kind::Prompt(prompt)) => Some((&**document, prompt)),
            _ => None,
        })
    }

    /// Returns the audio files that every node must store and the texts that still need synthesis.
    #[must_use]
    pub fn required_audio(&self) -> RequiredPromptAudio {
        let mut required = RequiredPromptAudio::default();
        if !Feature::PromptAudio.is_enabled(self.cluster_version) {
            return required;
        }
        required.files.extend(self.flow_drafts.all().flat_map(|draft| &draft.audio_files).cloned());
        for (document, prompt) in self.prompts() {
            for row in self.rows_of(document, prompt) {
                required.files.extend(Some(row.sound.clone()).filter(|sound| !sound.is_empty()));
                if row.is_made {
                    continue;
                }
                let tts_language = self.tts_language(&document.tenant, &row.language);
                let result = self.prompt_audio.get(&document.tenant, &prompt.name, &row.language);
                required.pending.push(PendingTtsSynthesis {
                    tenant: TenantName::new(&document.tenant).into_owned(),
                    prompt: row.name,
                    text_hash: text_hash(&row.text, &tts_language),
                    language: row.language,
                    tts_language,
                    text: row.text,
                    failed_ms: result
                        .filter(|_| !row.fault.is_empty())
                        .map_or(0, |result| result.at_ms),
                });
            }
        }
        required
    }

    /// Returns the audio file names of all prompts, each with a readable description of its prompt.
    #[must_use]
    pub fn describe_prompt_audio(&self) -> BTreeMap<String, String> {
        let rows = self.prompts().flat_map(|(document, prompt)| self.rows_of(document, prompt));
        let live = rows
            .filter(|row| !row.sound.is_empty())
            .map(|row| (row.sound, format!("prompt {}", row.name)));
        let drafted = self.flow_drafts.all().flat_map(|draft| {
            let description = format!("a prompt in the draft of flow {}", draft.flow);
            draft.audio_files.iter().map(move |hash| (hash.clone(), description.clone()))
        });
        drafted.chain(live).collect()
    }

    /// Returns a tenant's prompts with their synthesis status.
    #[must_use]
    pub fn prompt_rows(&self, tenant: TenantName<&str>) -> Vec<PromptRow> {
        let own = self.prompts().filter(|(document, _)| document.tenant == tenant.wire_name());
        own.flat_map(|(document, prompt)| self.rows_of(document, prompt)).collect()
    }

    fn rows_of(&self, document: &Document, prompt: &Prompt) -> Vec<PromptRow> {
        let row = |wording: &PromptTranslation| {
            let PromptTranslation { language, text, sound } = wording.clone();
            let row = PromptRow {
                name: prompt.name.clone(),
                language,
                text,
                sound,
                ..PromptRow::default()
            };
            if !row.sound.is_empty() {
                return PromptRow { is_made: true, ..row };
            }
            let Some(result) = self.prompt_audio.get(&document.tenant, &prompt.name, &row.language)
            else {
                return row;
            };
            let is_current = result.source
                == text_hash(&row.text, &self.tts_language(&document.tenant, &row.language));
            let fault = if is_current { result.fault.clone() } else { String::new() };
            PromptRow {
                sound: result.sound.clone(),
                length_ms: result.length_ms,
                is_made: is_current && fault.is_empty(),
                fault,
                ..row
            }
        };
        prompt.wordings.iter().map(row).collect()
    }

    /// Returns a prompt's audio files in the form that gateways receive.
    pub(super) fn prompt_audio_files(
        &self,
        shard: u32,
        document: &Document,
        prompt: &Prompt,
    ) -> PromptAudioFiles {
        let rows = self.rows_of(document, prompt).into_iter().filter(|row| !row.sound.is_empty());
        let wording = |row: PromptRow| PromptTranslation {
            language: row.language,
            sound: row.sound,
            text: String::new(),
        };
        PromptAudioFiles { shard, name: prompt.name.clone(), wordings: rows.map(wording).collect() }
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::directory_entry::Kind as EntryKind;

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    fn prompt(text: &str) -> Document {
        let wordings =
            vec![PromptTranslation { text: text.into(), ..PromptTranslation::default() }];
        let prompt = Prompt { name: "hello".into(), wordings };
        Document { kind: Some(document::Kind::Prompt(prompt)), ..Document::default() }
    }

    fn record_result(
        directory: &mut Directory,
        pending: &PendingTtsSynthesis,
        sound: &str,
        fault: &str,
    ) {
        let result = SynthesisedAudio {
            tenant: pending.tenant.wire_name().to_owned(),
            prompt: pending.prompt.clone(),
            language: pending.language.clone(),
            source: pending.text_hash.clone(),
            sound: sound.into(),
            fault: fault.into(),
            length_ms: 900,
            at_ms: 5,
        };
        let kind = Some(EntryKind::NoteSounds(StoreTtsResults { sounds: vec![result] }));
        directory
            .apply(proto::v1::DirectoryEntry { kind, ..Default::default() })
            .expect("the entry is applied");
    }

    #[test]
    fn old_audio_plays_until_new_text_is_synthesised() {
        let mut directory = at_cluster_version(Feature::ImmediatePromptAudio.since());
        let version = directory.version();
        directory.apply(put(version, vec![prompt("Welcome.")])).expect("the write is accepted");
        let first = directory.required_audio().pending.remove(0);
        assert_eq!((first.text.as_str(), first.tts_language.as_str()), ("Welcome.", "en"));
        let before = directory.revision();
        record_result(&mut directory, &first, "aa", "");
        let diff = directory.view_since(before, &[]).expect("the cluster is bootstrapped");
        assert!(
            diff.version > before.version && diff.names_only,
            "gateways receive a diff with only the new prompt audio"
        );
        assert_eq!(diff.prompts[0].wordings[0].sound, "aa");
        assert_eq!(
            directory.required_audio(),
            RequiredPromptAudio { files: ["aa".to_owned()].into(), pending: Vec::new() }
        );
        directory
            .apply(put(version + 1, vec![prompt("Good morning.")]))
            .expect("the write is accepted");
        let second = directory.required_audio().pending.remove(0);
        let row = |directory: &Directory| directory.prompt_rows(TenantName::DEFAULT).remove(0);
        assert_eq!((row(&directory).sound.as_str(), row(&directory).is_made), ("aa", false));
        // The audio for the previous text arrives too late and is ignored.
        record_result(&mut directory, &first, "bb", "");
        assert_eq!(row(&directory).sound, "aa");
        record_result(&mut directory, &second, "", "no voice");
        assert_eq!(
            (row(&directory).sound.as_str(), row(&directory).fault.as_str()),
            ("aa", "no voice")
        );
        assert_eq!(directory.required_audio().pending.remove(0).failed_ms, 5);
        record_result(&mut directory, &second, "cc", "");
        let restored = Directory::restore(&directory.save()).expect("the snapshot is restored");
        assert_eq!((row(&restored).sound.as_str(), row(&restored).is_made), ("cc", true));
        let sent = restored.view(&[]).expect("the cluster is bootstrapped").prompts;
        assert_eq!(sent[0].wordings[0].sound, "cc");
    }
}
