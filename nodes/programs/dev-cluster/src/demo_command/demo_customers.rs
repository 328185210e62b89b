//! The simulated customers who chat with the demo's shop and send it e-mails.
//!
//! They write only while an agent is logged in to their queue, so an unattended demo collects no
//! backlog. Each inbox has one customer at a time, who answers the agent's replies from a script.

use std::time::Duration;

use anyhow::Context as _;
use mtls::ClusterTls;
use proto::v1::{
    GetQueueRequest, ListOpenConversationsRequest, MessageReceipt, PostInboxMessageRequest,
    admin_client::AdminClient, conversations_client::ConversationsClient,
};
use tokio::time::{Instant, sleep};
use tonic::transport::Channel;

use super::demo_agent_states::connect_with_timeout;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The time between the end of one customer's conversation and the next customer's first message.
const CUSTOMER_INTERVAL: Duration = Duration::from_secs(60);

struct Script {
    name: &'static str,
    email: &'static str,
    subject: &'static str,
    /// The first message, followed by the answer to each reply.
    messages: &'static [&'static str],
}

const EMAILS: &[Script] = &[
    Script {
        name: "Maria Garcia",
        email: "maria.garcia@example.com",
        subject: "Order 10482 arrived damaged",
        messages: &[
            "Hello,\n\nThe teapot from order 10482 arrived with a cracked lid. Could you send a new one?\n\nMaria Garcia",
            "Thank you, that is very kind.\n\nMaria",
        ],
    },
    Script {
        name: "John Miller",
        email: "john.miller@example.com",
        subject: "Invoice with our VAT number",
        messages: &[
            "Hello,\n\nPlease add our VAT number to the invoice for order 10377.\n\nJohn Miller",
        ],
    },
];

const CHATS: &[Script] = &[
    Script {
        name: "Sarah Brown",
        email: "sarah.brown@example.com",
        subject: "",
        messages: &["Hi! Where is my parcel?", "It is order 10513.", "Great, thank you!"],
    },
    Script {
        name: "Maria Garcia",
        email: "maria.garcia@example.com",
        subject: "",
        messages: &["Hello, can I still return a kettle that I bought three weeks ago?", "Thanks!"],
    },
];

/// The customers of one API inbox in `demo_shop.yaml`.
struct Customers {
    inbox: &'static str,
    queue: &'static str,
    scripts: &'static [Script],
    /// Makes this run's message IDs differ from those of earlier runs.
    run: u64,
    /// The number of conversations that have ended.
    ended: usize,
    /// The number of messages that the current customer has sent, and the receipt of the last.
    sent: Option<(usize, MessageReceipt)>,
    /// The time for which the next customer waits once an agent is logged in.
    delay: Duration,
    due: Option<Instant>,
}

/// Runs forever, and sends its requests to whichever of `nodes` responds.
pub(super) async fn write_to_shop(tls: &ClusterTls, nodes: &[String]) {
    // A chat keeps e-mails from being offered, so the first e-mail has a head start.
    let mut inboxes = [
        Customers::new("shop-mailbox", "shop-email", EMAILS, Duration::ZERO),
        Customers::new("shop-messenger", "web-support", CHATS, CUSTOMER_INTERVAL),
    ];
    for node in nodes.iter().cycle() {
        sleep(POLL_INTERVAL).await;
        let Ok(channel) = connect_with_timeout(tls, node, REQUEST_TIMEOUT).await else { continue };
        for customers in &mut inboxes {
            // The user may have deleted the shop, and a cluster without a database has none.
            if let Err(error) = customers.advance(&channel).await {
                tracing::debug!(%error, inbox = customers.inbox, "a simulated customer cannot write");
            }
        }
    }
}

impl Customers {
    fn new(
        inbox: &'static str,
        queue: &'static str,
        scripts: &'static [Script],
        delay: Duration,
    ) -> Self {
        let run = fastrand::u64(..);
        Self { inbox, queue, scripts, run, ended: 0, sent: None, delay, due: None }
    }

    /// Sends the next message, if it is a customer's turn.
    async fn advance(&mut self, channel: &Channel) -> anyhow::Result<()> {
        let Some((count, receipt)) = &self.sent else {
            let is_due = self.has_agent(channel).await? && {
                let due = *self.due.get_or_insert(Instant::now() + self.delay);
                due <= Instant::now()
            };
            return if is_due { self.send(channel, 0).await } else { Ok(()) };
        };
        let (count, id, number) = (*count, receipt.conversation_id, receipt.number);

        let request = ListOpenConversationsRequest {
            queues: vec![self.queue.to_owned()],
            ..ListOpenConversationsRequest::default()
        };
        let mut client = ConversationsClient::new(channel.clone());
        let open = client.list_open_conversations(request).await?.into_inner().conversations;
        match open.into_iter().filter_map(|it| it.live).find(|live| live.id == id) {
            Some(live) if live.last_message > number && live.unanswered_since_ms == 0 => {
                self.send(channel, count).await
            }
            Some(_) => Ok(()),
            None => {
                self.ended += 1;
                (self.sent, self.due, self.delay) = (None, None, CUSTOMER_INTERVAL);
                Ok(())
            }
        }
    }

    async fn has_agent(&self, channel: &Channel) -> anyhow::Result<bool> {
        let request = GetQueueRequest { name: self.queue.to_owned(), limit: 1 };
        let queue = AdminClient::new(channel.clone()).get_queue(request).await?.into_inner();
        Ok(queue.info.is_some_and(|info| info.agents_logged_in > 0))
    }

    /// Sends a message of the current customer's script, unless the script has ended.
    async fn send(&mut self, channel: &Channel, index: usize) -> anyhow::Result<()> {
        let script = self.scripts.iter().cycle().nth(self.ended).context("there is no script")?;
        let Some(text) = script.messages.get(index) else { return Ok(()) };

        let request = PostInboxMessageRequest {
            inbox: self.inbox.to_owned(),
            from: script.email.to_owned(),
            id: format!("{}-{}-{index}", self.run, self.ended),
            text: (*text).to_owned(),
            name: script.name.to_owned(),
            email: script.email.to_owned(),
            subject: script.subject.to_owned(),
            ..PostInboxMessageRequest::default()
        };
        let mut client = ConversationsClient::new(channel.clone());
        self.sent = Some((index + 1, client.post_inbox_message(request).await?.into_inner()));
        Ok(())
    }
}
