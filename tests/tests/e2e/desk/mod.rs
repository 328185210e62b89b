//! Tests the web application and the REST API.

mod agent_self_service;
mod alerts;
mod api_retries;
mod desk_web_app;
mod generated_clients;
mod office_logins;
mod rest_api;
pub(crate) mod scim;
mod staffing;
mod user_accounts;
