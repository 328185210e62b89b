//! Lists the jobs that the configuration calls for.

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash as _, Hasher as _},
};

use api_types::TenantName;
use cluster_version::Feature;
use node::{
    directory::{Directory, document_tenant},
    monotonic_clock::now_us,
};
use prost::Message;
use proto::v1::{JobSchedule, RecordingKey, ScheduledJob, ScheduledJobKind as Kind, document};

use crate::{
    quality_documents::tenants_with_rules, sms_delivery::SmsTenant,
    transcription::tenants_with_live_transcripts,
};

/// Returns all jobs. The tenants in `sampled` get a sampling job even if they have no rules.
pub(super) fn schedule(directory: &Directory, mut sampled: BTreeSet<TenantName>) -> JobSchedule {
    let documents = directory.document_store();
    let cluster_version = directory.cluster_version();
    let mut jobs = Vec::new();
    let mut add = |kind: Kind, tenant: Option<TenantName<&str>>, revision: u64| {
        let tenant = tenant.map_or("", |tenant| tenant.display_name()).to_owned();
        jobs.push(ScheduledJob { kind: kind.into(), tenant, name: String::new(), revision });
    };

    // These jobs cover all tenants, and ask the database where there is work.
    add(Kind::Transcription, None, 0);
    add(Kind::TranscriptExpiry, None, 0);
    add(Kind::WebhookCleanup, None, 0);
    if directory.has_webhooks() {
        add(Kind::WebhookDelivery, None, 0);
    }
    if !tenants_with_live_transcripts(directory).is_empty() {
        add(Kind::LiveTranscription, None, 0);
    }
    if directory.has_recording_keys() {
        add(Kind::RecordingProcessing, None, 0);
    }

    if Feature::Conversations.is_enabled(cluster_version) {
        let mut periods = DefaultHasher::new();
        history_retention_days(directory)
            .for_each(|(tenant, days)| (tenant.display_name(), days).hash(&mut periods));
        add(Kind::MessageCleanup, None, periods.finish());
    }

    // A new revision starts a round, so deletions follow as soon as an admin confirms skipped time.
    // Like a round, this counts a jump that is not in the log yet.
    let jump_bit = u64::from(directory.skipped_ms(now_us() / 1_000) > 0) << 63;
    let mut periods: std::collections::BTreeMap<_, u64> =
        history_retention_days(directory).map(|(tenant, days)| (tenant, days.into())).collect();
    if let Some(days) = audit_retention_days(directory) {
        *periods.entry(TenantName::DEFAULT).or_default() |= u64::from(days) << 32;
    }
    for (tenant, days) in periods {
        add(Kind::HistoryRetention, Some(tenant), days ^ jump_bit);
    }
    // A loss starts a round of retention, which finds the audio whose records are missing.
    let latest_loss_ms = directory.losses().map(|loss| loss.from_ms).max().unwrap_or(0);
    for (tenant, row) in directory.recording_keys() {
        let policy = config::retention_policy(documents, tenant.wire_name());
        add(Kind::RecordingRetention, Some(tenant), hash(&[policy]) ^ latest_loss_ms ^ jump_bit);
        if row.keys.len() > 1 {
            add(Kind::RecordingKeyRotation, Some(tenant), key_revision(&row.keys));
        }
        if Feature::DatabaseJournal.is_enabled(cluster_version) {
            add(Kind::RecordingManifests, Some(tenant), key_revision(&row.keys));
        }
    }
    for tenant in SmsTenant::names(directory) {
        add(Kind::SmsOutbox, Some(tenant), 0);
    }

    let with_rules: BTreeSet<TenantName<&str>> = tenants_with_rules(documents).collect();
    sampled.extend(with_rules.iter().map(|tenant| tenant.into_owned()));
    for tenant in sampled.iter().map(TenantName::as_ref) {
        add(Kind::EvaluationSampling, Some(tenant), with_rules.contains(&tenant).into());
    }
    for (row, _) in directory.deleted_tenants() {
        add(Kind::TenantHistoryDeletion, Some(row.tenant_name()), 0);
        add(Kind::TenantRecordingsDeletion, Some(row.tenant_name()), 0);
    }
    jobs.extend(super::mailboxes::jobs(documents));

    // A suspended tenant no longer writes to customers, or takes their mail.
    let reaches_customers = [Kind::SmsOutbox, Kind::MailboxImport, Kind::MailboxDelivery];
    for row in directory.suspended_tenants() {
        jobs.retain(|job| job.tenant != row.name || !reaches_customers.contains(&job.kind()));
    }

    // A rehearsal only publishes its recordings.
    let is_rehearsal = directory.is_rehearsal();
    jobs.retain(|job| !is_rehearsal || job.kind() == Kind::RecordingProcessing);
    JobSchedule { jobs, cluster_version, is_rehearsal, ..JobSchedule::default() }
}

/// Returns a job's tenant, or `None` if the job covers all tenants.
pub(super) fn tenant_of(job: &ScheduledJob) -> Option<TenantName<&str>> {
    (!job.tenant.is_empty()).then(|| TenantName::new(&job.tenant))
}

/// Returns true for the sampling job of a tenant that has rules.
pub(super) fn has_sampling_rules(job: &ScheduledJob) -> bool {
    job.kind() == Kind::EvaluationSampling && job.revision != 0
}

/// Returns the revision of the jobs that depend on a tenant's recording keys.
pub(super) fn key_revision(keys: &[RecordingKey]) -> u64 {
    hash(keys)
}

/// Returns the tenants whose history expires, each with its retention period.
pub(super) fn history_retention_days(
    directory: &Directory,
) -> impl Iterator<Item = (TenantName<&str>, u32)> {
    let centres = directory.document_store().of_kind_named("Centre");
    centres.filter_map(|centre| match &centre.kind {
        Some(document::Kind::Centre(settings)) if settings.history_retention_days > 0 => {
            Some((document_tenant(centre), settings.history_retention_days))
        }
        _ => None,
    })
}

/// Returns the retention period of the audit log, which the default tenant's job applies.
pub(super) fn audit_retention_days(directory: &Directory) -> Option<u32> {
    match &directory.document_store().centre_of("")?.kind {
        Some(document::Kind::Centre(centre)) => {
            Some(centre.audit_retention_days).filter(|days| *days > 0)
        }
        _ => None,
    }
}

fn hash(messages: &[impl Message]) -> u64 {
    let mut hasher = DefaultHasher::new();
    messages.iter().for_each(|message| hasher.write(&message.encode_to_vec()));
    hasher.finish()
}
