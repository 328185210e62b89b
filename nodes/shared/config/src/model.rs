//! The kinds of documents, their references and the store that holds them.

pub(crate) mod assignment_index;
pub(crate) mod business_units;
pub(crate) mod document_index;
pub(crate) mod document_kinds;
pub(crate) mod document_references;
pub(crate) mod document_store;
pub(crate) mod effective_config;
pub(crate) mod parsed_document;
pub(crate) mod reached_documents;
pub(crate) mod scim_index;
pub(crate) mod scim_keys;
pub(crate) mod scim_rules;
pub(crate) mod temporary_assignments;
pub(crate) mod unit_fields;
pub(crate) mod user_rights;
pub(crate) mod usernames;
