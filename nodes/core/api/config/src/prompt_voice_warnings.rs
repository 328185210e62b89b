//! Warns about prompts whose audio is missing, and about texts that no text-to-speech (TTS) voice can speak.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use api_types::{TenantName, language_tags};
use node::{
    directory::{DEFAULT_LANGUAGE, Directory},
    task_dispatcher::TtsLanguages,
};
use proto::v1::{Document, DocumentError, PromptTranslation, document::Kind};
use tokio::time::{Instant, timeout_at};

use crate::config_manager::ConfigManager;

/// How long a change waits for other nodes to say whether they have its recordings.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

impl ConfigManager {
    /// Warns about each prompt that names a recording which the cluster lacks.
    pub(crate) async fn missing_audio_warnings(&self, upserts: &[Document]) -> Vec<DocumentError> {
        let deadline = Instant::now() + SEARCH_TIMEOUT;
        let mut warnings = Vec::new();
        for document in upserts {
            let Some(Kind::Prompt(prompt)) = &document.kind else { continue };
            for wording in prompt.wordings.iter().filter(|it| !it.sound.is_empty()) {
                if timeout_at(deadline, self.audio_store.length_ms(&wording.sound)).await
                    == Ok(None)
                {
                    warnings.push(DocumentError {
                        document: format!("Prompt {}", prompt.name),
                        field: "sound".to_owned(),
                        message: "this cluster does not have the recording, so callers will hear two tones".to_owned(),
                        allowed: "`file: NAME.wav`; `cordctl flow export` copies prompts with their audio".to_owned(),
                        ..DocumentError::default()
                    });
                    break;
                }
            }
        }
        warnings
    }

    /// Returns the warnings for the new and changed prompts of a configuration change.
    pub(crate) async fn prompt_voice_warnings(&self, upserts: &[Document]) -> Vec<DocumentError> {
        let tenants: BTreeSet<TenantName> = prompts(upserts).map(|it| it.0.into_owned()).collect();
        if tenants.is_empty() {
            return Vec::new();
        }
        let voices = self.dispatcher.tts_languages();
        if voices == TtsLanguages::Unknown {
            return Vec::new();
        }

        let read = move |directory: &Directory| {
            let with_language = |tenant: TenantName| {
                let language = directory.tenant_language(tenant.as_ref());
                (tenant, language)
            };
            tenants.into_iter().map(with_language).collect::<BTreeMap<_, _>>()
        };
        let stored = self.querier.shards.queries().read_local_directory(read).await;
        stored.map(|stored| warnings(upserts, &voices, stored)).unwrap_or_default()
    }
}

/// Returns one warning for each reason, because a file may have hundreds of prompts.
/// `tenant_languages` has each tenant's default language before the change.
fn warnings(
    upserts: &[Document],
    voices: &TtsLanguages,
    mut tenant_languages: BTreeMap<TenantName, String>,
) -> Vec<DocumentError> {
    for document in upserts {
        if let Some(Kind::Centre(centre)) = &document.kind {
            tenant_languages
                .insert(TenantName::new(&document.tenant).into_owned(), centre.language.clone());
        }
    }

    let mut prompts_by_reason: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (tenant, name, wordings) in prompts(upserts) {
        let tenant_language = tenant_languages.get(&tenant.into_owned()).map_or("", String::as_str);
        let texts = wordings.iter().filter(|wording| wording.sound.is_empty());
        let reasons: BTreeSet<String> = texts
            .filter_map(|wording| {
                let choices = [wording.language.as_str(), tenant_language];
                let language = choices.into_iter().find(|language| !language.is_empty());
                missing_voice(voices, language.unwrap_or(DEFAULT_LANGUAGE))
            })
            .collect();
        for reason in reasons {
            prompts_by_reason.entry(reason).or_default().push(name.clone());
        }
    }

    let warning = |(reason, names): (String, Vec<String>)| {
        let (first, others) = names.split_first()?;
        let texts = match others.len() {
            0 => "this text".to_owned(),
            1 => "this text or that of 1 other prompt".to_owned(),
            count => format!("this text or those of {count} other prompts"),
        };
        Some(DocumentError {
            document: first.clone(),
            field: "text".to_owned(),
            message: format!("callers will not hear {texts}, because {reason}"),
            ..DocumentError::default()
        })
    };
    prompts_by_reason.into_iter().filter_map(warning).collect()
}

/// Returns why a text in this language cannot be spoken, and what to do.
fn missing_voice(voices: &TtsLanguages, language: &str) -> Option<String> {
    match voices {
        TtsLanguages::Unknown => None,
        TtsLanguages::NoEngine => Some(
            "no text-to-speech engine is configured; upload a recording, or install the local \
             speech engine and set --tts-url"
                .to_owned(),
        ),
        TtsLanguages::Only(languages) => (!languages.contains(language)
            && !languages.contains(language_tags::primary(language)))
        .then(|| {
            format!(
                "the text-to-speech engine has no voice for the language {language}; upload a \
                 recording, or add a voice to --tts-voices"
            )
        }),
    }
}

/// Returns the tenant, the kind and name, and the wordings of each prompt, and of each flow that has texts.
fn prompts(
    documents: &[Document],
) -> impl Iterator<Item = (TenantName<&str>, String, Vec<&PromptTranslation>)> {
    documents.iter().filter_map(|document| {
        let (name, wordings): (_, Vec<_>) = match document.kind.as_ref()? {
            Kind::Prompt(it) => (format!("Prompt {}", it.name), it.wordings.iter().collect()),
            Kind::Flow(it) => {
                let parts = it.steps.iter().flat_map(|step| step.speech_parts());
                (format!("Flow {}", it.name), parts.flat_map(|part| &part.text).collect())
            }
            _ => return None,
        };
        (!wordings.is_empty()).then(|| (TenantName::new(&document.tenant), name, wordings))
    })
}

#[cfg(test)]
mod tests {
    use proto::v1::{Centre, Prompt};

    use super::*;

    fn document(kind: Kind) -> Document {
        Document { tenant: "acme".to_owned(), kind: Some(kind), ..Document::default() }
    }

    /// Returns a prompt with a text in each language, or with the recording `sound`.
    fn prompt(name: &str, languages: &[&str], sound: &str) -> Document {
        let wording = |language: &&str| PromptTranslation {
            language: (*language).to_owned(),
            text: if sound.is_empty() { "Hello".to_owned() } else { String::new() },
            sound: sound.to_owned(),
        };
        let wordings = languages.iter().map(wording).collect();
        document(Kind::Prompt(Prompt { name: name.to_owned(), wordings }))
    }

    fn lines(upserts: &[Document], voices: &TtsLanguages, tenant_language: &str) -> Vec<String> {
        let stored =
            BTreeMap::from([(TenantName::new("acme").into_owned(), tenant_language.to_owned())]);
        warnings(upserts, voices, stored).iter().map(config::format_error).collect()
    }

    #[test]
    fn all_texts_share_one_warning_without_an_engine() {
        let upserts = [
            prompt("recorded", &["en"], "abc"),
            prompt("welcome", &["de", "en"], ""),
            prompt("closed", &[""], ""),
        ];
        assert_eq!(
            lines(&upserts, &TtsLanguages::NoEngine, "en"),
            ["Prompt welcome: text: callers will not hear this text or that of 1 other prompt, \
              because no text-to-speech engine is configured; upload a recording, or install the \
              local speech engine and set --tts-url"]
        );
        assert!(lines(&upserts[..1], &TtsLanguages::NoEngine, "en").is_empty());
    }

    #[test]
    fn text_without_a_language_has_the_language_of_the_tenant_after_the_change() {
        let english = TtsLanguages::Only(BTreeSet::from(["en".to_owned()]));
        let with_centre = |language: &str| {
            let centre = Centre { language: language.to_owned(), ..Centre::default() };
            [prompt("welcome", &[""], ""), document(Kind::Centre(centre.into()))]
        };
        let alone = [prompt("welcome", &[""], "")];
        assert!(lines(&alone, &english, "en").is_empty());
        assert!(lines(&alone, &english, "de")[0].contains("no voice for the language de"));
        assert!(lines(&with_centre("ru"), &english, "en")[0].contains("the language ru"));
        assert!(lines(&with_centre(""), &english, "de").is_empty());
    }
}
