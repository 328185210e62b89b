//! The part of the configuration that lists each tenant's prompts and default language.

use std::{collections::BTreeMap, sync::Arc};

use proto::language_tags;
use proto::v1::{PromptAudioFiles, PromptTranslation};

/// The audio of one prompt per language. An empty language means the tenant's default language.
pub(crate) type PromptVariants = Arc<[PromptTranslation]>;

/// The prompts of all tenants, by tenant and name.
#[derive(Clone, Default)]
pub(crate) struct PromptCatalog(imbl::HashMap<(u32, String), PromptVariants>);

impl PromptCatalog {
    pub(crate) fn update(&mut self, update: PromptAudioFiles) {
        let key = (update.shard, update.name);
        match update.wordings.is_empty() {
            true => drop(self.0.remove(&key)),
            false => drop(self.0.insert(key, update.wordings.into())),
        }
    }

    /// Returns the tenant and audio file ID of every prompt in each of its languages.
    pub(crate) fn audio_ids(&self) -> impl Iterator<Item = (u32, &str)> {
        self.0.iter().flat_map(|((tenant, _), variants)| {
            variants.iter().map(|variant| (*tenant, variant.sound.as_str()))
        })
    }

    /// Returns the ID of a prompt's audio file in the best available language. `languages` holds
    /// the caller's language and then the tenant's default language. If the prompt has neither, its
    /// first audio file is used.
    pub(crate) fn audio_id(&self, tenant: u32, name: &str, languages: [&str; 2]) -> Option<&str> {
        let variants = self.0.get(&(tenant, name.to_owned()))?;
        Some(&language_tags::choose(variants, |it| &it.language, languages)?.sound)
    }
}

/// The default language of each tenant.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct TenantLanguages(BTreeMap<u32, String>);

impl TenantLanguages {
    pub(crate) fn from_placements(placements: &[proto::v1::TenantLocation]) -> Self {
        let input = placements.iter().filter(|placement| !placement.language.is_empty());
        Self(input.map(|placement| (placement.shard, placement.language.clone())).collect())
    }

    pub(crate) fn of_tenant(&self, tenant: u32) -> &str {
        self.0.get(&tenant).map_or("en", String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prompt_language_falls_back_from_caller_to_centre() {
        let variant = |language: &str| PromptTranslation {
            language: language.into(),
            sound: format!("s{language}"),
            ..PromptTranslation::default()
        };
        let mut catalog = PromptCatalog::default();
        catalog.update(PromptAudioFiles {
            shard: 1,
            name: "p".into(),
            wordings: vec![variant("de"), variant("fr")],
        });
        for (languages, audio_id) in [
            (["fr-CA", "de"], "sfr"),
            (["", "de"], "sde"),
            (["ru", "de"], "sde"),
            (["", "en"], "sde"),
        ] {
            assert_eq!(catalog.audio_id(1, "p", languages), Some(audio_id), "{languages:?}");
        }
        catalog.update(PromptAudioFiles { shard: 1, name: "p".into(), wordings: Vec::new() });
        assert_eq!(catalog.audio_id(1, "p", ["", "de"]), None);
    }
}
