//! The contact history database, in SQLite or PostgreSQL.
//!
//! [`Database`] is one interface over both engines. Statements are portable SQL with `$1`
//! parameters, and their values and results are [`Value`]s. The SQL files in `migrations` define
//! the schema, which `docs/reference/history-schema.md` documents.
//!
//! [`Database::store`] writes each record exactly once: a batch commits together with its shard's
//! cursor, and every row has a natural key, so a record that arrives again under another cursor
//! changes nothing.
//!
//! A failover or a restore can take the database back in time. `database::journal` notices that,
//! `recovery` repairs it, and `tables` says what a rewind means for each table.
//!
//! # Layers
//!
//! A module imports only modules of the layers before its own, and those that precede it in its
//! layer.
//!
//! 1. Values: `clock`, `error`, `value`, `columns` and `row`.
//! 2. Connections: `database_url`, `connection`, `portable_sql`, `backfill`, `index_builds`,
//!    `migrations` and `connection_pool`.
//! 3. Transactions and statements: `database`, `number_index`, `statement` and `visibility`.
//! 4. Tables that several features use: `contacts`, `erased_calls`, `webhook_outbox`,
//!    `do_not_call` and `message_delivery`.
//! 5. Features: `assist`, `transcript_queries`, `transcripts`, `recordings`, `sms`, `campaigns`, `quality`,
//!    `planning`, `queries`, `text_contacts`, `conversations` and `job_queue`.
//! 6. Operations on all features: `erasure`, `ingest`, `retention`, `deadline_repair`, `recovery`,
//!    `tables`, `tenant_deletion` and `copy`.

// This module comes first, so that its macros are in scope in all others.
#[macro_use]
pub mod row;

pub mod assist;
mod backfill;
mod call_legs;
mod campaigns;
pub mod clock;
mod columns;
mod connection;
mod connection_pool;
mod contacts;
pub mod conversations;
mod copy;
mod database;
mod database_url;
mod deadline_repair;
pub mod do_not_call;
mod erased_calls;
mod erasure;
mod error;
mod index_builds;
mod ingest;
mod job_queue;
mod message_delivery;
mod migrations;
mod number_index;
pub mod planning;
mod portable_sql;
mod quality;
mod queries;
pub mod recordings;
mod recovery;
mod retention;
pub mod sms;
mod statement;
mod tables;
mod tenant_deletion;
pub mod testing;
#[cfg(test)]
mod tests;
mod text_contacts;
mod transcript_queries;
pub mod transcripts;
mod value;
mod visibility;
pub mod webhook_outbox;

pub use connection::Dialect;
pub use database::{Database, journal::JournalService, transaction::Transaction};
pub use database_url::DatabaseUrl;
pub use error::Error;
pub use value::{Row, Value};
