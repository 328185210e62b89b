//! Tests what happens when the browser of a visitor or an agent goes away.

use std::time::Duration;

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_with_timeout, fixtures::conversation_fixture::ConversationFixture,
    processes::dev_cluster::DevClusterOptions,
};

use super::{BEHIND_PROXY, Proxy};

const CONFIG: &str = "
--- { kind: Queue, name: web-support, channel: chat }
--- { kind: Queue, name: tickets, channel: email }
--- { kind: Inbox, name: website, type: chat, origins: ['https://shop.example'], route: { queue: web-support }, chat: { abandon_seconds: 50 } }
--- { kind: Inbox, name: messenger, type: api, route: { queue: tickets } }
--- { kind: Agent, name: anna, password: a-secret, queues: [tickets], start: ready }
";

#[test]
#[ignore = "waits for the timeouts of both browsers; `make nightly` runs it"]
fn visitor_abandons_and_agent_loses_their_conversations() -> anyhow::Result<()> {
    let desk_flags = vec![BEHIND_PROXY.to_owned()];
    let options = DevClusterOptions { desk_flags, ..DevClusterOptions::one_node("") };
    let fixture = ConversationFixture::start(options, CONFIG)?;
    let (api, proxy) = (&fixture.api, Proxy::new(fixture.api.desk)?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let chat = format!("{:016x}", runtime.block_on(proxy.client(1).start_chat())?);
    runtime.block_on(proxy.log_in("anna")?.rpc("KeepTextClientAlive", &json!({})))?;
    let ticket = api.post_message("messenger", "ada", "1", "Hello")?;
    api.accept(&ticket)?;

    let wait = |what: &str, id: &str, condition: &dyn Fn(Option<&Value>) -> bool| {
        wait_with_timeout(what, Duration::from_secs(120), || {
            let open = api.get("/open-conversations").ok()?;
            condition(super::items(&open["conversations"]).iter().find(|it| it["id"] == id))
                .then_some(())
        })
    };
    wait("the visitor is away", &chat, &|row| row.is_some_and(|it| it["customer_away"] == true))?;
    wait("the chat is abandoned", &chat, &|row| row.is_none())?;
    let list = ["contact", "list", "--channel", "chat"];
    fixture.cluster.query_until(&list, |it| it.to_string().contains("abandoned"))?;

    ensure!(api.conversation(&ticket)?["state"] == "active");
    wait("the ticket is queued", &ticket, &|row| row.is_some_and(|it| it["state"] == "queued"))?;
    runtime.block_on(proxy.log_in("anna")?.rpc("KeepTextClientAlive", &json!({})))?;
    api.wait_for_state(&ticket, "offered").map(drop)
}
