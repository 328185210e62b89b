//! Lists every table, and what a rewind of the database does to it (ADR 0083).
//!
//! A test compares this list with the schema and with the ADR, so a new table needs a class.

use api_types::v1::DatabaseContents;

use self::TableClass::{Rebuilt, Recomputed, WrittenByUsers};
use crate::{Database, Error};

/// Where a table's rows come from again after a rewind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TableClass {
    /// The nodes export their records again.
    Rebuilt,
    /// Workers derive the rows from other tables, the recording store or the journal.
    Recomputed,
    /// The journal has the changes, or counts them so that their loss is reported.
    WrittenByUsers,
}

/// The tables that describe one database rather than its contents. A copy has its own.
pub(crate) const OWN_TABLES: [&str; 6] = [
    "cordboard_migrations",
    "database_identity",
    "database_successor",
    "pending_backfills",
    "pending_indexes",
    "store_folders",
];

/// All tables.
pub(crate) const TABLES: &[(&str, TableClass)] = &[
    ("call_leg_totals", Rebuilt),
    ("contact_participants", Rebuilt),
    ("contact_totals", Rebuilt),
    ("conversation_participants", Rebuilt),
    ("conversation_states", Rebuilt),
    ("export_cursors", Rebuilt),
    ("last_calls", Rebuilt),
    ("recording_participants", Rebuilt),
    ("recording_timelines", Rebuilt),
    ("stored_agent_states", Rebuilt),
    ("stored_audit_log", Rebuilt),
    ("stored_call_legs", Rebuilt),
    ("stored_campaign_attempts", Rebuilt),
    ("stored_contact_series", Rebuilt),
    ("stored_contacts", Rebuilt),
    ("stored_dispositions", Rebuilt),
    ("stored_script_answers", Rebuilt),
    ("stored_segments", Rebuilt),
    ("stored_surveys", Rebuilt),
    ("stored_work", Rebuilt),
    ("stored_unmatched_utterances", Rebuilt),
    ("team_members", Rebuilt),
    ("webhook_deliveries", Rebuilt),
    ("blocked_senders", Recomputed),
    ("conversation_writers", Recomputed),
    ("contact_categories", Recomputed),
    ("contact_changes", Recomputed),
    ("conversation_text_index", Recomputed),
    ("cordboard_migrations", Recomputed),
    ("database_identity", Recomputed),
    ("database_successor", Recomputed),
    ("deferred_erasures", Recomputed),
    ("do_not_call_hashes", Recomputed),
    ("email_outbox", Recomputed),
    ("erased_conversations", Recomputed),
    ("job_leases", Recomputed),
    ("journal_positions", Recomputed),
    ("journal_totals", Recomputed),
    ("live_transcripts", Recomputed),
    ("mailbox_cursors", Recomputed),
    ("message_fingerprints", Recomputed),
    ("message_journal_entries", Recomputed),
    ("message_positions", Recomputed),
    ("pending_backfills", Recomputed),
    ("pending_indexes", Recomputed),
    ("recording_files", Recomputed),
    ("recording_jobs", Recomputed),
    ("recording_manifest_refreshes", Recomputed),
    ("sampled_calls", Recomputed),
    ("sampling_cursors", Recomputed),
    ("sms_counts", Recomputed),
    ("sms_sessions", Recomputed),
    ("store_folders", Recomputed),
    ("stored_conversation_messages", Recomputed),
    ("stored_conversations", Recomputed),
    ("stored_transcript_categories", Recomputed),
    ("stored_transcript_segments", Recomputed),
    ("stored_transcripts", Recomputed),
    ("submitted_sms", Recomputed),
    ("tenant_locks", Recomputed),
    ("transcript_index", Recomputed),
    ("transcript_jobs", Recomputed),
    ("unused_attachments", Recomputed),
    ("campaign_numbers", WrittenByUsers),
    ("campaign_zones", WrittenByUsers),
    ("deleted_recordings", WrittenByUsers),
    ("deleted_voicemails", WrittenByUsers),
    ("erased_calls", WrittenByUsers),
    ("evaluation_form_versions", WrittenByUsers),
    ("forecast_overrides", WrittenByUsers),
    ("import_mappings", WrittenByUsers),
    ("imported_intervals", WrittenByUsers),
    ("published_forecasts", WrittenByUsers),
    ("recording_holds", WrittenByUsers),
    ("scoped_legal_hold_numbers", WrittenByUsers),
    ("scoped_legal_holds", WrittenByUsers),
    ("sms_early_receipts", WrittenByUsers),
    ("sms_inbound_parts", WrittenByUsers),
    ("sms_messages", WrittenByUsers),
    ("sms_segments", WrittenByUsers),
    ("stored_campaign_contacts", WrittenByUsers),
    ("stored_campaigns", WrittenByUsers),
    ("stored_do_not_call", WrittenByUsers),
    ("stored_evaluation_answers", WrittenByUsers),
    ("stored_evaluation_notes", WrittenByUsers),
    ("stored_evaluations", WrittenByUsers),
    ("stored_recordings", WrittenByUsers),
    ("stored_shifts", WrittenByUsers),
    ("stored_summaries", WrittenByUsers),
    ("webhooks", WrittenByUsers),
];

/// What detaching the database would leave behind, and the rows that show that it has some.
const CONTENTS: [(&str, &str); 11] = [
    ("the do-not-call list", "stored_do_not_call"),
    ("the index of call recordings", "recording_files"),
    ("legal holds", "stored_recordings WHERE legal_hold IS NOT NULL"),
    ("campaign contacts and their attempts", "stored_campaign_contacts"),
    ("quality evaluations", "stored_evaluations"),
    ("text messages", "sms_messages"),
    ("conversations", "stored_conversations"),
    ("shifts", "stored_shifts"),
    ("imported history for forecasts", "imported_intervals"),
    ("undelivered webhook events", "webhooks WHERE backlog > 0"),
    ("the contact history", "stored_contacts"),
];

/// The tables of [`CONTENTS`] that schema version 1 lacks.
const SCHEMA_2_CONTENTS: [&str; 3] =
    ["stored_conversations", "stored_shifts", "imported_intervals"];

impl Database {
    /// Returns the kinds of data that the database holds.
    #[async_macros::boxed]
    pub async fn contents(&self) -> Result<DatabaseContents, Error> {
        let is_migrated = self.has_journal_tables().await?;
        let tests: Vec<String> = CONTENTS
            .iter()
            .filter(|(_, rows)| is_migrated || !SCHEMA_2_CONTENTS.contains(rows))
            .map(|(kind, rows)| format!("SELECT '{kind}' WHERE EXISTS (SELECT 1 FROM {rows})"))
            .collect();
        let mut kinds: Vec<String> = self.fetch_status(&tests.join(" UNION ALL "), &[]).await?;
        kinds.sort_by_key(|found| CONTENTS.iter().position(|(kind, _)| kind == found));
        Ok(DatabaseContents { kinds, is_known: true })
    }
}
