//! The limits of the message store. A channel may accept less. `docs/reference/limits.md` lists them.

/// The longest text of a message, unless it is an e-mail.
pub const TEXT_BYTES_MAX: usize = 64 << 10;
/// The longest text of an e-mail, and the longest quoted text.
pub const EMAIL_TEXT_BYTES_MAX: usize = 256 << 10;
/// The longest HTML of an e-mail.
pub const EMAIL_HTML_BYTES_MAX: usize = 512 << 10;
/// The most attachments of one message.
pub const ATTACHMENTS_MAX: usize = 50;
/// The size of one message's attachments together.
pub const ATTACHMENT_BYTES_MAX: usize = 25 << 20;
/// The size of one conversation's attachments together.
pub const CONVERSATION_ATTACHMENT_BYTES_MAX: u64 = 500 << 20;
/// The number of messages after which the customer continues in a new conversation.
pub const CONVERSATION_MESSAGES_MAX: u32 = 1_000;
/// The most conversations that one task reads or finds.
pub const CONVERSATIONS_PER_TASK_MAX: usize = 200;

/// The ID of the automatic reply that acknowledges an e-mail. Such replies have a rate limit.
pub const ACKNOWLEDGEMENT_ID: &str = "acknowledgement";
