//! Stops a logged-in user from reading another tenant's voicemail by naming its audio in a prompt.
//!
//! Other tenants' prompts are not checked, because two tenants that upload the same file get the
//! same hash.

use std::collections::BTreeSet;

use api_types::TenantName;
use config::{ConfigChangePlan, ConfigSubmitter};
use node_api::tenant_scope::TenantScope;
use proto::v1::{DocumentError, document::Kind};
use tonic::Status;

use crate::config_manager::ConfigManager;

impl ConfigManager {
    /// Returns an error for each changed prompt whose audio is a voicemail of another tenant.
    pub(crate) async fn check_prompt_ownership(
        &self,
        author: &ConfigSubmitter,
        plan: &ConfigChangePlan,
    ) -> Result<Vec<DocumentError>, Status> {
        let Some(tenant) = author.tenant() else { return Ok(Vec::new()) };
        let mut recordings = Vec::new();
        for document in &plan.upserts {
            if let Some(Kind::Prompt(prompt)) = &document.kind {
                let hashes = prompt.wordings.iter().map(|wording| &wording.sound);
                recordings
                    .extend(hashes.filter(|hash| !hash.is_empty()).map(|hash| (prompt, hash)));
            }
        }
        if recordings.is_empty() {
            return Ok(Vec::new());
        }
        let foreign = self.foreign_voicemail_audio(TenantName::new(tenant)).await?;
        let refused = recordings.into_iter().filter(|(_, hash)| foreign.contains(*hash));
        let errors = refused.map(|(prompt, _)| DocumentError {
            document: format!("Prompt {}", prompt.name),
            field: "sound".to_owned(),
            message: "is not audio of this tenant".to_owned(),
            allowed: "the hash of a file that you have uploaded".to_owned(),
            ..DocumentError::default()
        });
        Ok(errors.collect())
    }

    /// Returns the audio files of the voicemails of all tenants except this one.
    pub(crate) async fn foreign_voicemail_audio(
        &self,
        tenant: TenantName<&str>,
    ) -> Result<BTreeSet<String>, Status> {
        let voicemails = self.querier.voicemails(&TenantScope::CLUSTER).await?;
        let foreign =
            voicemails.into_iter().filter(|(_, voicemail)| voicemail.tenant != tenant.wire_name());
        Ok(foreign.flat_map(|(_, voicemail)| voicemail.sounds).collect())
    }
}
