//! Stores a voicemail as a conversation, so that a queue offers it to agents like an e-mail.

use acd::tenant_views::id_to_hex;
use api_types::sms::normalise_number;
use node::task_dispatcher::WorkerTaskError;
use proto::v1::{
    ConversationAttachment, ConversationMessage, ConversationMessageKind, Customer, EmailDetails,
    ExternalServiceRequest, InboxType, NewMessage, VoicemailEmailOrder,
};
use tonic::{Code, Status};

use crate::conversation_hub::ConversationHubs;

/// A repetition is recognised by the message's ID.
pub(super) async fn deliver(
    hubs: &ConversationHubs,
    tenant: u32,
    (request, mail): (&ExternalServiceRequest, &VoicemailEmailOrder),
    audio: Vec<u8>,
    transcript: String,
) -> Result<(), WorkerTaskError> {
    let config = hubs.tenant_by_number(tenant).await.map_err(|it| task_error(&it))?;
    let inbox = config.inbox(&mail.inbox).filter(|it| it.r#type() == InboxType::Voicemail);
    let inbox =
        inbox.ok_or_else(|| WorkerTaskError::Permanent("the inbox has been deleted".to_owned()))?;

    let country = config.documents.country_of(config.name.wire_name());
    let has_number = request.caller.bytes().any(|it| it.is_ascii_digit());
    let phone = if has_number {
        normalise_number(&request.caller, country.as_ref())
    } else {
        String::new()
    };
    let address = if has_number { phone.clone() } else { format!("anonymous-{}", mail.message) };
    let customer = Customer {
        address,
        phone,
        name: mail.caller_name.clone(),
        verified: has_number,
        ..Customer::default()
    };

    let file = ConversationAttachment {
        name: "voicemail.wav".to_owned(),
        content_type: "audio/wav".to_owned(),
        data: audio,
        ..ConversationAttachment::default()
    };
    let subject = format!("Voicemail for {}", request.queue);
    let message = ConversationMessage {
        id: format!("voicemail-{}-{}", id_to_hex(request.call), mail.message),
        kind: ConversationMessageKind::Customer.into(),
        text: transcript,
        attachments: vec![file],
        email: Some(EmailDetails { subject, ..EmailDetails::default() }),
        notices: vec![format!("Call: {}", id_to_hex(request.call))],
        ..ConversationMessage::default()
    };

    let new = NewMessage {
        customer: Some(customer),
        message: Some(message),
        received_ms: mail.left_ms,
        ..config.new_message(inbox)
    };
    Box::pin(hubs.append(tenant, new)).await.map(drop).map_err(|it| task_error(&it))
}

fn task_error(status: &Status) -> WorkerTaskError {
    match status.code() {
        Code::InvalidArgument => WorkerTaskError::Permanent(status.message().to_owned()),
        _ => WorkerTaskError::Temporary(status.message().to_owned()),
    }
}
