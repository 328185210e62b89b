//! Uses every REST operation on conversations, and the documents that they need.

use serde_json::json;

use super::{CALLER_ID, CheckedClient, text};

/// Handles one conversation from its first message to the end of its wrap-up, and returns its ID. The
/// customer has called before.
pub(super) fn handle(api: &CheckedClient) -> anyhow::Result<String> {
    let documents = json!([
        { "kind": "Queue", "name": "chats", "channel": "chat", "wrap_up_seconds": 300 },
        { "kind": "Agent", "name": "dora", "queues": ["chats"] },
        { "kind": "Agent", "name": "emil", "role": "supervisor" },
    ]);
    api.expect(200, &format!("POST /config {documents}"))?;
    api.expect(
        201,
        r#"PUT /config/inboxes/messenger {"type": "api", "route": {"queue": "chats"}}"#,
    )?;
    api.expect(201, r#"PUT /config/saved-replies/thanks {"text": "Thank you!"}"#)?;
    api.check("GET /config/inboxes/messenger", "/type", "api")?;
    api.check("GET /saved-replies", "/replies/0/text", "Thank you!")?;

    let file = json!({ "name": "a.txt", "content_type": "text/plain", "data": "SGVsbG8=" });
    let message = json!({
        "from": "customer-7", "id": "m1", "text": "My invoice", "phone": CALLER_ID, "attachments": [file],
    });
    let receipt =
        api.check(&format!("POST /inboxes/messenger/messages {message}"), "/number", 1)?;
    let id = text(&receipt["conversation_id"])?;
    let path = format!("/conversations/{id}");
    api.check(&format!("GET {path}"), "/state", "queued")?;
    api.expect(200, &format!("GET {path}/messages/1/attachments/0"))?;
    api.check(&format!("GET {path}/customer-contacts"), "/contacts/0/channel", "voice")?;
    api.check(
        "GET /conversations?text=invoice&channel=chat&date=today",
        "/conversations/0/id",
        id,
    )?;
    api.expect(200, &format!(r#"POST {path}/priority {{"priority": 2}}"#))?;
    api.check("GET /open-conversations?states=queued", "/conversations/0/priority", 2)?;

    for request in ["dora/login", "dora/ready", "emil/login"] {
        api.expect(200, &format!("POST /agents/{request}"))?;
    }
    api.wait(&format!("GET {path}"), "/state", "offered")?;
    api.check(&format!("POST {path}/decline"), "/state", "queued")?;
    api.expect(200, "POST /agents/dora/ready")?;
    api.wait(&format!("GET {path}"), "/state", "offered")?;
    api.check(&format!("POST {path}/accept"), "/state", "active")?;
    api.check(
        &format!(r#"POST {path}/messages {{"id": "r1", "text": "One moment"}}"#),
        "/number",
        2,
    )?;
    api.check(&format!("POST {path}/wait"), "/state", "waiting-for-customer")?;
    api.expect(200, "POST /agents/dora/logout")?;
    let transfer = format!(r#"POST {path}/transfer {{"to_queue": "chats", "note": "Yours"}}"#);
    api.check(&transfer, "/state", "queued")?;
    api.check(&format!(r#"POST {path}/take-over {{"agent": "emil"}}"#), "/agent", "emil")?;
    api.check(&format!("POST {path}/close"), "/state", "wrap-up")?;
    api.expect(200, &format!(r#"POST {path}/disposition {{"disposition": "sold"}}"#))?;
    api.check(&format!("POST {path}/end-wrap-up"), "/state", "closed")?;
    api.expect(409, &format!("POST {path}/close"))?;
    Ok(id.to_owned())
}

/// Starts a conversation, moves it about, and erases it.
pub(super) fn work_backlog(api: &CheckedClient) -> anyhow::Result<()> {
    let first = json!({ "inbox": "messenger", "to": "customer-8", "id": "s1", "text": "Hello" });
    let receipt = api.check(&format!("POST /conversations {first}"), "/number", 1)?;
    let id = text(&receipt["conversation_id"])?;
    let path = format!("/conversations/{id}");
    api.wait(&format!("GET {path}"), "/state", "waiting-for-customer")?;
    api.expect(200, &format!(r#"POST {path}/messages/1/delivery {{"delivery": "read"}}"#))?;
    api.expect(200, &format!(r#"POST {path}/follow-up {{"follow_up_at": "+1h"}}"#))?;

    let transfer = json!({ "conversation_ids": [id], "to_queue": "chats" });
    api.check(&format!("POST /open-conversations/transfer {transfer}"), "/changed", 1)?;
    let close = json!({ "conversation_ids": [id] });
    api.check(&format!("POST /open-conversations/close {close}"), "/changed", 1)?;
    api.check(&format!("POST {path}/reopen"), "/state", "queued")?;
    api.expect(200, "POST /agents/dora/login")?;
    api.check(&format!(r#"POST {path}/pick {{"agent": "dora"}}"#), "/agent", "dora")?;

    api.expect(200, &format!("POST {path}/block"))?;
    api.check("GET /blocked-senders", "/senders/0/address", "customer-8")?;
    api.expect(
        200,
        r#"POST /blocked-senders/remove {"inbox": "messenger", "address": "customer-8"}"#,
    )?;
    api.expect(200, &format!("POST {path}/messages/1/remove {{}}"))?;
    api.check(&format!("POST {path}/erase"), "/complete", true).map(drop)
}
