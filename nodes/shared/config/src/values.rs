//! Value types with their own syntax, such as addresses, dates, durations and time zones.

pub(crate) mod address_syntax;
pub(crate) mod country_dial_plans;
pub(crate) mod date_parser;
pub(crate) mod generated_names;
pub(crate) mod json_templates;
pub(crate) mod login_names;
pub(crate) mod report_schedule;
pub(crate) mod speech_phrases;
pub(crate) mod tenant_calendar;
pub(crate) mod time_parser;
pub(crate) mod time_syntax;
pub(crate) mod time_zone_offsets;
pub(crate) mod time_zones;
pub(crate) mod url_templates;
