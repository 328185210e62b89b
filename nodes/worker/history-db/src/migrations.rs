//! Creates and upgrades the schema.
//!
//! Scripts are written for PostgreSQL, and a few phrases are translated for SQLite. A released
//! migration must always lead to the same schema; add another one instead.
//!
//! A migration is one short transaction. It leaves whatever grows with the history to `backfill` and
//! `index_builds`, which run in the background (ADR 0160).
//!
//! A worker refuses a schema that is newer than its release. A connection therefore creates only
//! version 1, and each later version waits for its cluster version, that is, for `cordctl upgrade
//! finish`. Until then, all code must work on the previous schema too.

use std::time::Duration;

use cluster_version::Feature;
use futures::future::BoxFuture;

use crate::{Dialect, Error, backfill, connection::Connection, index_builds, portable_sql, row};

/// One SQL file of a migration.
pub(crate) enum Script {
    Portable(&'static str),
    Postgres(&'static str),
    Sqlite(&'static str),
    /// Creates or drops indexes of tables that may be large.
    Indexes(&'static str),
    /// Does the same in PostgreSQL only.
    PostgresIndexes(&'static str),
    /// Begins the backfill of schema version 2.
    Backfill,
}

/// The scripts that lead to one schema version.
#[derive(Clone, Copy)]
pub(crate) struct Migration(pub(crate) &'static [Script]);

pub(crate) const NUMBER_INDEXES: &str = include_str!("../migrations/0003_number_indexes.sql");
const PENDING_WORK: &str = include_str!("../migrations/pending_work.sql");

/// The migrations in order, starting with the one to version 1.
pub(crate) const MIGRATIONS: &[Migration] = &[
    Migration(&[
        Script::Portable(include_str!("../migrations/0001_tables.sql")),
        Script::Portable(include_str!("../migrations/0001_recordings.sql")),
        Script::Portable(include_str!("../migrations/0001_transcripts.sql")),
        Script::Portable(include_str!("../migrations/0001_quality.sql")),
        Script::Portable(include_str!("../migrations/0001_views.sql")),
        Script::Portable(include_str!("../migrations/0001_queries.sql")),
        Script::Portable(include_str!("../migrations/0001_transcript_search.sql")),
        Script::Postgres(include_str!("../migrations/0001_transcript_search_postgres.sql")),
        Script::Sqlite(include_str!("../migrations/0001_transcript_search_sqlite.sql")),
        Script::Portable(include_str!("../migrations/0001_transcript_views.sql")),
        // Free space lets PostgreSQL update a row of totals without touching the indexes.
        Script::Postgres("ALTER TABLE contact_totals SET (fillfactor = 80)"),
        Script::Portable(include_str!("../migrations/0001_webhooks.sql")),
        Script::Portable(include_str!("../migrations/0001_sms.sql")),
        Script::Portable(include_str!("../migrations/0001_campaigns.sql")),
        Script::Portable(include_str!("../migrations/0001_campaign_views.sql")),
        Script::Portable(include_str!("../migrations/0001_erasure.sql")),
        Script::Postgres(include_str!("../migrations/0001_reader_access.sql")),
        Script::Postgres(
            "INSERT INTO database_identity VALUES (replace(gen_random_uuid()::text, '-', ''))",
        ),
        Script::Sqlite("INSERT INTO database_identity VALUES (lower(hex(randomblob(16))))"),
    ]),
    Migration(&[
        Script::Portable(include_str!("../migrations/0002_journal.sql")),
        Script::Portable(include_str!("../migrations/0002_conversations.sql")),
        Script::Postgres(include_str!("../migrations/0002_conversations_postgres.sql")),
        Script::Sqlite(include_str!("../migrations/0002_conversations_sqlite.sql")),
        Script::Portable(include_str!("../migrations/0002_do_not_call.sql")),
        Script::Portable(include_str!("../migrations/0002_number_records.sql")),
        Script::Portable(include_str!("../migrations/0002_recordings.sql")),
        Script::Portable(include_str!("../migrations/0002_retention.sql")),
        Script::Portable(include_str!("../migrations/0002_missed_recordings.sql")),
        Script::Portable(include_str!("../migrations/0002_queue_visits.sql")),
        Script::Portable(include_str!("../migrations/0002_script_answers.sql")),
        Script::Portable(include_str!("../migrations/0002_contact_changes.sql")),
        Script::Portable(include_str!("../migrations/0002_declined_intents.sql")),
        Script::Portable(include_str!("../migrations/0002_text_contacts.sql")),
        Script::Sqlite("DROP VIEW agent_states"),
        Script::Sqlite("DROP VIEW unmatched_utterances"),
        Script::Sqlite("DROP VIEW contacts; DROP VIEW recordings"),
        Script::Portable(include_str!("../migrations/0002_views.sql")),
        Script::Sqlite(
            "DROP VIEW contact_segments; DROP VIEW dispositions; DROP VIEW surveys;
             DROP VIEW evaluations; DROP VIEW evaluation_answers; DROP VIEW evaluation_notes",
        ),
        Script::Portable(include_str!("../migrations/0002_calls_only_views.sql")),
        Script::Portable(include_str!("../migrations/0002_channel_views.sql")),
        Script::Postgres(include_str!("../migrations/0002_channel_views_postgres.sql")),
        Script::Postgres(include_str!("../migrations/0002_queue_visits_postgres.sql")),
        Script::Postgres(include_str!("../migrations/0002_script_answers_postgres.sql")),
        Script::Portable(include_str!("../migrations/0002_sms_opt_outs.sql")),
        Script::Portable(include_str!("../migrations/0002_sms_conversations.sql")),
        Script::Portable(include_str!("../migrations/0002_jobs.sql")),
        Script::Portable(include_str!("../migrations/0002_agent_report.sql")),
        Script::Portable(include_str!("../migrations/0002_planning.sql")),
        // An index answers without the table only for rows that a vacuum has seen. By default, the
        // newest fifth of the contacts, which reports ask for most, could be waiting for one.
        Script::Postgres(
            "ALTER TABLE stored_contacts SET (autovacuum_vacuum_insert_scale_factor = 0.01,
                autovacuum_vacuum_insert_threshold = 100000)",
        ),
        Script::Portable(PENDING_WORK),
        Script::Indexes(include_str!("../migrations/0002_indexes.sql")),
        Script::Backfill,
    ]),
    Migration(&[
        Script::Portable(PENDING_WORK),
        Script::Indexes(include_str!("../migrations/0003_indexes.sql")),
        Script::Portable(include_str!("../migrations/0003_store_folders.sql")),
        Script::Portable(include_str!("../migrations/0003_import_mappings.sql")),
        Script::Portable(include_str!("../migrations/0003_live_server.sql")),
        Script::Portable(include_str!("../migrations/0003_published_forecasts.sql")),
        Script::Sqlite("DROP VIEW campaign_attempts"),
        Script::Portable(include_str!("../migrations/0003_caller_ids.sql")),
        Script::Postgres(include_str!("../migrations/0003_number_endings.sql")),
        Script::PostgresIndexes(NUMBER_INDEXES),
        Script::Sqlite("DROP VIEW contacts"),
        Script::Portable(include_str!("../migrations/0003_call_legs.sql")),
        Script::Portable(include_str!("../migrations/0003_call_leg_views.sql")),
        Script::Postgres(include_str!("../migrations/0003_call_legs_postgres.sql")),
        Script::Portable(include_str!("../migrations/0003_figures.sql")),
        Script::Portable(include_str!("../migrations/0003_figure_views.sql")),
        Script::Postgres(include_str!("../migrations/0003_figures_postgres.sql")),
        Script::Portable(include_str!("../migrations/0003_conversations.sql")),
        Script::Portable(include_str!("../migrations/0003_assist.sql")),
    ]),
];

/// The schema version that every release supports.
pub(crate) const BASE_SCHEMA: i64 = 1;
/// The first schema version that has the tables of the journal.
pub(crate) const JOURNAL_SCHEMA: i64 = 2;
/// The first schema version that has the index of the audio in quarantine.
const QUARANTINE_SCHEMA: i64 = 3;
/// The first schema version that has [`NUMBER_INDEXES`].
pub(crate) const NUMBER_INDEX_SCHEMA: i64 = 3;
/// The first schema version that notes the server on which a real cluster stores its calls.
pub(crate) const LIVE_SERVER_SCHEMA: i64 = 3;
/// The schema version that has `published_forecasts`.
pub(crate) const PUBLISHED_FORECAST_SCHEMA: i64 = schema_for(Feature::PublishedForecasts.since());
/// The first schema version that has the legs of calls, and the cause of a dropped call.
pub(crate) const CALL_LEG_SCHEMA: i64 = schema_for(Feature::LegRecords.since());
/// The first schema version that has the outcomes of visits, and agents' work.
pub(crate) const FIGURE_SCHEMA: i64 = schema_for(Feature::VisitsAndWork.since());
/// The first schema version that has the caller IDs of campaign attempts.
pub(crate) const CALLER_ID_SCHEMA: i64 = schema_for(Feature::CampaignCallerIds.since());
/// The first schema version that has the mappings of planning files.
pub(crate) const IMPORT_MAPPING_SCHEMA: i64 = schema_for(Feature::ImportMappings.since());
/// The schema version with blocked senders and the purposes of text messages.
pub(crate) const CONVERSATION_TURN_SCHEMA: i64 = schema_for(Feature::ConversationTurns.since());
/// The schema version with live transcripts and summaries.
pub(crate) const ASSIST_SCHEMA: i64 = schema_for(Feature::AgentAssist.since());

/// The key of the PostgreSQL advisory lock that a migrating worker holds: "cordbord" in ASCII.
const ADVISORY_LOCK: i64 = 0x636f_7264_626f_7264;
/// How long a migration waits for a table. Every other statement waits behind it meanwhile.
const LOCK_TIMEOUT: &str = "3s";
/// SQLite can only build an index in the migration itself.
const MIGRATION_TIMEOUT: Duration = Duration::from_secs(6 * 3600);

/// Returns the schema version that belongs to a cluster version.
pub(crate) const fn schema_for(cluster_version: u32) -> i64 {
    if Feature::RecordingQuarantine.is_enabled(cluster_version) {
        QUARANTINE_SCHEMA
    } else if Feature::DatabaseJournal.is_enabled(cluster_version) {
        JOURNAL_SCHEMA
    } else {
        BASE_SCHEMA
    }
}

/// Gives an empty database the first schema, and fails if a later release has migrated it.
pub(crate) fn create_schema(connection: &mut Connection) -> BoxFuture<'_, Result<(), Error>> {
    Box::pin(migrate(connection, MIGRATIONS, BASE_SCHEMA))
}

/// Applies the missing migrations up to the version `wanted` in one transaction. Several workers may
/// call it at once.
pub(crate) async fn migrate(
    connection: &mut Connection,
    migrations: &[Migration],
    wanted: i64,
) -> Result<(), Error> {
    let (dialect, latest) = (connection.dialect(), migrations.len() as i64);
    let has_schema = connection.has_table("cordboard_migrations").await?;
    if has_schema && supported_version(connection, latest).await? >= wanted {
        return Ok(());
    }

    let statement_timeout = std::mem::replace(&mut connection.timeout, MIGRATION_TIMEOUT);
    connection.begin();
    let create_table =
        "CREATE TABLE IF NOT EXISTS cordboard_migrations (version BIGINT PRIMARY KEY)";
    let prepare = match dialect {
        Dialect::Sqlite => create_table.to_owned(),
        // Every write transaction reads the version, so the table lock waits for those that are
        // running and holds back new ones.
        Dialect::Postgres => format!(
            "SET LOCAL statement_timeout = 0; SELECT pg_advisory_xact_lock({ADVISORY_LOCK});
             {create_table}; SET LOCAL lock_timeout = '{LOCK_TIMEOUT}';
             LOCK TABLE cordboard_migrations"
        ),
    };
    connection.script(&prepare).await.map_err(|error| match error {
        Error::Unavailable(cause) if cause.contains("lock timeout") => Error::Unavailable(
            "its schema cannot be migrated while pg_dump or another long transaction is running"
                .into(),
        ),
        other => other,
    })?;
    // Another worker may have migrated the database while this one waited for the lock.
    let found = supported_version(connection, latest).await?;
    for version in found.max(0) + 1..=wanted {
        for script in migrations[version as usize - 1].0 {
            script.run(connection).await.map_err(|error| match error {
                Error::Statement(cause) => Error::Misconfigured(format!(
                    "migrating to schema version {version} failed: {cause}; Cordboard needs a database of its own, either empty or restored completely"
                )),
                other => other,
            })?;
        }
        connection.script(&format!("INSERT INTO cordboard_migrations VALUES ({version})")).await?;
    }
    connection.script("COMMIT").await?;
    connection.timeout = statement_timeout;
    if found < wanted {
        tracing::info!(from = found, to = wanted, "migrated the schema of the history database");
    }
    Ok(())
}

/// Returns the schema version. Fails if a later release has migrated the database, or if a copy has
/// replaced it.
pub(crate) async fn check_version(connection: &mut Connection) -> Result<i64, Error> {
    let version = supported_version(connection, MIGRATIONS.len() as i64).await?;
    // Only a SQLite database can be the source of a copy.
    if version >= JOURNAL_SCHEMA
        && connection.dialect() == Dialect::Sqlite
        && !connection.query("SELECT 1 FROM database_successor", &[]).await?.is_empty()
    {
        return Err(Error::Misconfigured(
            "`cordctl database copy` has moved it to PostgreSQL; restart this worker with the \
             PostgreSQL URL as --database"
                .into(),
        ));
    }
    Ok(version)
}

/// Returns the schema version, or an error if it exceeds `supported`.
async fn supported_version(connection: &mut Connection, supported: i64) -> Result<i64, Error> {
    let sql = "SELECT COALESCE(MAX(version), 0) FROM cordboard_migrations";
    let found = row::only(connection.fetch_by_key(sql, &[]).await?)?;
    if found > supported { Err(Error::NewerSchema { found, supported }) } else { Ok(found) }
}

/// Returns the index statements that the migrations after `found` and up to `wanted` have.
pub(crate) fn index_statements(dialect: Dialect, found: i64, wanted: i64) -> Vec<String> {
    let missing = MIGRATIONS.iter().take(wanted as usize).skip(found as usize);
    let indexes = |script: &Script| match script {
        Script::Indexes(sql) => Some(*sql),
        Script::PostgresIndexes(sql) if dialect == Dialect::Postgres => Some(*sql),
        _ => None,
    };
    let scripts = missing.flat_map(|migration| migration.0).filter_map(indexes);
    scripts.flat_map(portable_sql::statements).collect()
}

impl Script {
    async fn run(&self, connection: &mut Connection) -> Result<(), Error> {
        match (self, connection.dialect()) {
            (Self::Portable(sql), dialect) => {
                connection.script(&portable_sql::translate(sql, dialect)).await
            }
            (Self::Postgres(sql), Dialect::Postgres) | (Self::Sqlite(sql), Dialect::Sqlite) => {
                connection.script(sql).await
            }
            (Self::Postgres(_) | Self::PostgresIndexes(_), Dialect::Sqlite)
            | (Self::Sqlite(_), Dialect::Postgres) => Ok(()),
            (Self::Indexes(sql) | Self::PostgresIndexes(sql), _) => {
                index_builds::begin(connection, sql).await
            }
            (Self::Backfill, _) => backfill::begin(connection).await,
        }
    }
}
