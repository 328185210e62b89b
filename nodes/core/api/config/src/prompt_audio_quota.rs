//! Rejects a configuration change that takes a tenant's prompt audio beyond the gateways'
//! per-tenant limit.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;
use audio::PROMPT_SECONDS_PER_TENANT_MAX;
use config::ConfigChangePlan;
use proto::v1::{DocumentError, Prompt, PromptRow, document::Kind};
use tonic::Status;

use crate::config_manager::ConfigManager;

/// The maximum total duration of a tenant's prompts.
pub(crate) const BUDGET_MS: u64 = PROMPT_SECONDS_PER_TENANT_MAX * 1_000;

impl ConfigManager {
    /// Checks the total duration of each tenant's prompts against the limit `BUDGET_MS`.
    ///
    /// Exceeding the limit is an error if the change increases the total, and otherwise a warning.
    /// Text-to-speech prompts count once they have been synthesised.
    pub(crate) async fn check_prompt_budgets(
        &self,
        plan: &mut ConfigChangePlan,
    ) -> Result<Vec<DocumentError>, Status> {
        let mut changed: BTreeMap<TenantName<&str>, Vec<&Prompt>> = BTreeMap::new();
        for document in &plan.upserts {
            if let Some(Kind::Prompt(prompt)) = &document.kind {
                changed.entry(TenantName::new(&document.tenant)).or_default().push(prompt);
            }
        }
        let mut errors = Vec::new();
        for (tenant, prompts) in changed {
            let owner = tenant.into_owned();
            let rows = self
                .querier
                .shards
                .queries()
                .read_directory_as_leader(move |directory| directory.prompt_rows(owner.as_ref()))
                .await;
            let rows = rows
                .map_err(|_| Status::unavailable("a leader election is in progress; try again"))?;
            let removed = plan
                .removals
                .iter()
                .filter(|key| key.kind.name == "Prompt" && key.tenant == tenant.wire_name());
            let replaced: BTreeSet<&str> = removed
                .map(|key| key.name.as_str())
                .chain(prompts.iter().map(|prompt| prompt.name.as_str()))
                .collect();
            let kept = rows
                .iter()
                .filter(|row| !replaced.contains(row.name.as_str()))
                .map(|row| row.sound.as_str());
            let added = prompts
                .iter()
                .flat_map(|prompt| &prompt.wordings)
                .map(|wording| wording.sound.as_str());
            let after_ms = self.total_ms(kept.chain(added).collect()).await;
            if after_ms <= BUDGET_MS {
                continue;
            }
            let before_ms = self
                .total_ms(rows.iter().map(|row: &PromptRow| row.sound.as_str()).collect())
                .await;
            let problem = DocumentError {
                document: format!("Tenant {}", tenant.display_name()),
                message: format!(
                    "would have {} minutes of prompt audio",
                    after_ms.div_ceil(60_000)
                ),
                allowed: format!("{} minutes for each tenant", BUDGET_MS / 60_000),
                ..DocumentError::default()
            };
            if after_ms > before_ms { &mut errors } else { &mut plan.warnings }.push(problem);
        }
        Ok(errors)
    }

    /// Returns the total duration of audio files. A missing file counts as empty.
    pub(crate) async fn total_ms(&self, audio_hashes: BTreeSet<&str>) -> u64 {
        let mut total = 0;
        for audio_hash in audio_hashes.into_iter().filter(|audio_hash| !audio_hash.is_empty()) {
            total += self.audio_store.length_ms(audio_hash).await.unwrap_or(0);
        }
        total
    }
}
