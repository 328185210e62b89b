//! Test harness for end-to-end, fault and load tests, with real processes, SIP and RTP peers and an
//! OTLP receiver. It exercises the binaries through their public interfaces.

pub mod audio_gap_monitor;
pub mod browser_phone;
pub mod call_fixture;
pub mod campaign_fixture;
pub mod cli_runner;
pub mod condition_polling;
pub mod dev_cluster;
pub mod doc_command_runner;
pub mod fake_clock;
pub mod fault_injection;
pub mod history_sql;
pub mod http_client;
pub mod linphone;
pub mod load_tests;
pub mod mock_crm;
pub mod nat_router;
pub mod otlp_receiver;
pub mod port_reservation;
pub mod prometheus_server;
pub mod recording_comparison;
pub mod rtp_peer;
pub mod s3_server;
pub mod sip_test_phone;
pub mod sipp_runner;
pub mod softphone;
pub mod speech_fixture;
pub mod speech_recognition;
pub mod standalone_node;
pub mod stt_server;
pub mod test_caller;
pub mod test_tones;
pub mod third_party_servers;
pub mod turn_server;
pub mod webhook_receivers;
