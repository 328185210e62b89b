//! End-to-end tests: real processes, real SIP peers and real disks.
//!
//! The tests share one executable, because each additional one has to be compiled and linked.

mod agent_phone_features;
mod backup_restore;
mod browser;
mod call_audio;
mod call_forwarding;
mod call_signalling;
mod call_tracing;
mod call_transfers;
mod cli_commands;
mod cluster_bootstrap;
mod config_changes;
mod desk_web_app;
mod documentation_checks;
mod dtmf_transports;
mod email_reports;
mod failover_by_call_state;
mod faults;
mod first_call_tutorial;
mod gateway_failover;
mod grafana_dashboards;
mod ivr_flows;
mod leader_stability;
mod metrics_and_health;
mod mtls_certificates;
mod nat_traversal;
mod node_failover;
mod node_startup;
mod operator_runbooks;
mod phone_number_formats;
mod power_failure;
mod prack_and_session_timers;
mod prometheus_alerts;
mod rolling_upgrade;
mod secret_dtmf_digits;
mod sip_tcp_and_tls;
mod sip_trunks;
mod slow_network_link;
mod softphone;
mod storage_compatibility;
mod tenant_isolation;
mod voice_bots;
mod voicemail;
mod worker_processes;
