//! Tests `cordctl`, backups and the procedures in the manual.

mod backup_restore;
mod cli_commands;
mod dev_cluster_startup;
mod disaster_recovery;
mod doctor;
mod documentation_checks;
mod first_call_tutorial;
mod operator_runbooks;
pub(crate) mod release_version;
mod repeated_changes;
mod slow_network_link;
mod tenant_flag;
