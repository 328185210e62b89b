//! Starts conversations from the centre's side, checks the recipients of e-mails, and takes the delivery
//! reports of API inboxes.

use api_types::{
    card_data,
    sms::{normalise_number, recipient_problem},
    worker_tasks::conversations,
};
use cluster_version::Feature;
use node::idempotent_attempt::repeatable;
use node_api::grpc_errors::not_found_status;
use proto::v1::{
    ConversationMessageKind, Customer, DeliveryChange, EmailDetails, Inbox, InboxType,
    MessageDeliveryState as State, MessageReceipt, NewMessage, OutboundInbox,
    ReportMessageDeliveryRequest, StartConversationRequest,
};
use tonic::Status;

use super::{
    Client, ConversationsService,
    sending::{check_sms, fill},
};

/// An inbox is not a way to send newsletters.
const RECIPIENTS_MAX: usize = 20;
const ERROR_CHARS_MAX: usize = 400;

impl ConversationsService {
    pub(super) async fn start(
        &self,
        client: &Client,
        request: StartConversationRequest,
    ) -> Result<MessageReceipt, Status> {
        client.require_turns("writing first")?;
        let StartConversationRequest {
            inbox: name, to, id, text, attachments, subject, cc, ..
        } = request;
        let inbox = client.tenant.inbox(&name);
        let inbox = inbox.ok_or_else(|| not_found_status("inbox", &name, "get inboxes"))?;
        if inbox.r#type() == InboxType::Chat {
            return Err(Status::failed_precondition("only a visitor can start a web chat"));
        }
        if !client.may_write_first(inbox) {
            return Err(Status::permission_denied(format!(
                "{} may not write first from that inbox; add one of their queues to its outbound_queues",
                client.name
            )));
        }

        let content = (id, text, attachments);
        let mut message =
            client.sign(fill(Default::default(), ConversationMessageKind::Reply, content)?);
        let mut email = EmailDetails { subject: subject.trim().to_owned(), ..Default::default() };
        let address = match inbox.r#type() {
            InboxType::Email if email.subject.is_empty() => {
                return Err(Status::invalid_argument("subject is empty; an e-mail needs one"));
            }
            InboxType::Email => {
                (email.to, email.cc) = recipients(inbox, &[to], &cc)?;
                email.to.concat()
            }
            InboxType::Voicemail => {
                return Err(Status::failed_precondition(
                    "nothing is sent from an inbox for voicemail",
                ));
            }
            _ if !cc.is_empty() => {
                return Err(Status::invalid_argument("cc: only an e-mail has copies"));
            }
            InboxType::Sms => {
                check_sms(&message)?;
                let country = client.tenant.documents.country_of(client.tenant.name.wire_name());
                let number = normalise_number(&to, country.as_ref());
                recipient_problem(&number)
                    .map_or(Ok(number), |it| Err(Status::invalid_argument(it)))?
            }
            _ if to.trim().is_empty() => {
                return Err(Status::invalid_argument("to is empty; give the customer's ID"));
            }
            _ => to,
        };
        message.email = Some(email).filter(|email| *email != EmailDetails::default());

        let customer =
            Customer { address, name: request.name.trim().to_owned(), ..Default::default() };
        let new = client.tenant.new_message(inbox);
        let new = NewMessage { customer: Some(customer), message: Some(message), ..new };
        self.append(&client.tenant, new).await
    }

    pub(super) async fn report_delivery(
        &self,
        client: &Client,
        request: ReportMessageDeliveryRequest,
    ) -> Result<MessageReceipt, Status> {
        client.require_turns("a delivery report")?;
        let conversation_id = request.conversation_id;
        let number = request.number;
        let name = self.header(client, conversation_id).await?.inbox;
        let inbox = client.tenant.inbox(&name);
        let inbox = inbox.ok_or_else(|| not_found_status("inbox", &name, "get inboxes"))?;
        client.require_inbox(inbox)?;
        if matches!(request.delivery(), State::Unspecified | State::Queued | State::Sending) {
            let problem = "delivery: report sent, delivered, read, failed or unknown";
            return Err(Status::invalid_argument(problem));
        }

        let mut error: String = request.error.chars().take(ERROR_CHARS_MAX).collect();
        if inbox.mask_card_data {
            card_data::mask_text(&mut error);
        }
        let change = conversations::ReportDelivery(DeliveryChange {
            conversation: conversation_id,
            number,
            state: request.delivery,
            error,
            ..DeliveryChange::default()
        });
        repeatable(self.hubs.run_task(&client.tenant, None, change)).await?;
        Ok(MessageReceipt { conversation_id, number })
    }
}

impl Client {
    pub(super) fn outbound_inboxes(&self) -> Vec<OutboundInbox> {
        if !Feature::ConversationTurns.is_enabled(self.tenant.cluster_version) {
            return Vec::new();
        }
        let usable = self
            .inboxes()
            .filter(|(inbox, _)| inbox.r#type() != InboxType::Chat && self.may_write_first(inbox));
        let describe = |(inbox, title): (&Inbox, &str)| OutboundInbox {
            name: inbox.name.clone(),
            title: title.to_owned(),
            r#type: inbox.r#type,
            addresses: own_addresses(inbox),
        };
        usable.map(describe).collect()
    }

    fn may_write_first(&self, inbox: &Inbox) -> bool {
        let own_queue = inbox.route.iter().map(|route| &route.queue);
        let queues: Vec<&String> = own_queue.chain(&inbox.outbound_queues).collect();
        self.served_queues().any(|served| queues.iter().any(|queue| *queue == served))
            || !self.is_agent() && self.require_inbox(inbox).is_ok()
    }
}

/// Returns `to` and `cc` in lower case. A copy to the inbox itself would come back as a new request, so
/// it is left out.
pub(super) fn recipients(
    inbox: &Inbox,
    to: &[String],
    cc: &[String],
) -> Result<(Vec<String>, Vec<String>), Status> {
    if to.len() + cc.len() > RECIPIENTS_MAX {
        let problem =
            format!("an e-mail can have {RECIPIENTS_MAX} recipients in to and cc together");
        return Err(Status::invalid_argument(problem));
    }
    let parse = |field, list: &[String]| -> Result<Vec<String>, Status> {
        list.iter().map(|address| email_address(field, address)).collect()
    };
    let to = parse("to", to)?;
    let mut cc = parse("cc", cc)?;
    let own = own_addresses(inbox);
    if to.iter().any(|address| own.contains(address)) {
        return Err(Status::invalid_argument("to: that is the inbox's own address"));
    }
    cc.retain(|address| !own.contains(address) && !to.contains(address));
    Ok((to, cc))
}

/// Returns an address in lower case. The error does not quote it, because errors are logged.
pub(super) fn email_address(field: &str, address: &str) -> Result<String, Status> {
    match config::is_mail_address(address.trim()) {
        true => Ok(address.trim().to_lowercase()),
        false => Err(Status::invalid_argument(format!(
            "{field}: write each address like name@example.com, without a display name"
        ))),
    }
}

fn own_addresses(inbox: &Inbox) -> Vec<String> {
    let own = inbox.email.iter().flat_map(|it| [&it.address].into_iter().chain(&it.aliases));
    own.map(|address| address.to_lowercase()).collect()
}
