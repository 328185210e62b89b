//! The parser and the printer of each kind of document. They see one document at a time.

pub(crate) mod agent_parser;
pub(crate) mod alert_settings;
pub(crate) mod audio_prompt_yaml;
pub(crate) mod business_hours;
pub(crate) mod campaigns;
pub(crate) mod categories;
pub(crate) mod document_parser;
pub(crate) mod evaluation_forms;
pub(crate) mod http_requests;
pub(crate) mod ivr_flow_parser;
mod number_patterns;
pub(crate) mod oauth_client;
pub(crate) mod phone_number_parser;
pub(crate) mod queue_parser;
pub(crate) mod recording_settings;
pub(crate) mod routing_rules;
pub(crate) mod routing_yaml;
pub(crate) mod sampling_rules;
pub(crate) mod scheduled_report_yaml;
pub(crate) mod sip_credentials;
pub(crate) mod sms;
pub(crate) mod sso;
pub(crate) mod tenant_settings_parser;
pub(crate) mod trunks;
pub(crate) mod voicemail;
pub(crate) mod webhooks;
pub(crate) mod yaml_printer;
