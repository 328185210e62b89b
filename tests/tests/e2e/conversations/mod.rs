//! Tests chat, SMS, e-mail and API inboxes. `tests::fixtures::conversation_fixture` has their fixture.

mod access_control;
mod api_inbox;
mod backlog_load;
mod customer_history;
mod email_inbox;
mod failures;
mod message_storage;
mod overview_guide;
mod released_outputs;
mod support_day;
mod web_chat;
