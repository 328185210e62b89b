//! Real and mock servers that a cluster or a phone talks to.

pub mod dns_server;
pub mod faulty_link;
pub mod mail_servers;
pub mod mock_crm;
pub mod nat_router;
pub mod otlp_receiver;
pub mod pgbouncer;
pub mod prometheus_server;
pub mod s3_server;
pub mod sms_carrier;
pub mod stoppable_servers;
pub mod stt_server;
pub mod third_party_servers;
pub mod turn_server;
pub mod webhook_receivers;
