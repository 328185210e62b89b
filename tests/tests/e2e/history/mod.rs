//! Tests the history database, and the reports and webhooks that come from call records.

pub(crate) mod database_faults;
mod database_outage;
mod database_upgrade;
mod email_reports;
mod erasure;
mod fair_shares;
mod figure_agreement;
mod history_export;
mod online_migration;
pub(crate) mod planning;
mod planning_load;
mod time_syntax;
mod webhook_setup;
mod webhooks;
