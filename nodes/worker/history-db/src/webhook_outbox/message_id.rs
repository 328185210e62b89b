//! Derives the value of the `webhook-id` header from an event's content, so that an event keeps its
//! ID even if its record is exported again, for example after the database was restored.

use api_types::v1::WebhookSubscription;
use ring::digest::{SHA256, digest};

const PREFIX: &str = "msg_";
/// The length of an event's subject, and of a hash, in hex digits.
const DIGITS: usize = 16;

/// Returns the ID of an event. `repeats` counts the identical events before it in the same
/// millisecond.
pub(super) fn new(
    webhook: &WebhookSubscription,
    subject: &str,
    identity: &str,
    repeats: u32,
) -> String {
    let WebhookSubscription { tenant, name, .. } = webhook;
    format!("{PREFIX}{subject}{}", short_hash(&format!("{tenant}/{name}/{repeats}/{identity}")))
}

/// Returns the subject that an ID begins with, through which its delivery can be found.
pub(super) fn subject_of(id: &str) -> &str {
    id.get(PREFIX.len()..PREFIX.len() + DIGITS).unwrap_or_default()
}

/// Returns the first 64 bits of the text's SHA-256 in hex.
pub(crate) fn short_hash(text: &str) -> String {
    let hash = digest(&SHA256, text.as_bytes());
    let bytes = hash.as_ref().iter().take(DIGITS / 2);
    format!("{:016x}", bytes.fold(0_u64, |bits, byte| (bits << 8) | u64::from(*byte)))
}
