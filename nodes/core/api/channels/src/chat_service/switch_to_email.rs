//! Takes the files of a waiting chat along when its visitor asks for an answer by e-mail instead.

use std::time::Duration;

use api_types::message_limits::{ATTACHMENT_BYTES_MAX, ATTACHMENTS_MAX};
use auth::ChatInbox;
use proto::v1::{ConversationCursor, ConversationMessage, ConversationMessageKind};
use tonic::Status;

use super::{ChatService, for_visitor};

impl ChatService {
    /// Adds the visitor's files to `email`, and a notice that names the chat, unless that has ended.
    pub(super) async fn take_along_files(
        &self,
        inbox: &ChatInbox,
        chat: u64,
        email: &mut ConversationMessage,
    ) -> Result<(), Status> {
        let cursor = ConversationCursor { conversation_id: chat, ..Default::default() };
        let reading = self.hubs.wait_as_customer(inbox.tenant_number, cursor, Duration::ZERO);
        let change = Box::pin(reading).await.map_err(for_visitor)?;
        let Some(stored) = change.filter(|it| it.live.is_some()).and_then(|it| it.conversation)
        else {
            return Ok(());
        };
        email.notices.push(format!("The visitor has waited in the chat {chat:016x} before."));

        let tenant = self.hubs.tenant(inbox.tenant.as_ref()).await.map_err(for_visitor)?;
        let mut free_bytes = ATTACHMENT_BYTES_MAX as u64;
        let mut is_complete = true;
        let own =
            stored.messages.iter().filter(|it| it.kind() == ConversationMessageKind::Customer);
        for message in own {
            for (index, file) in (0..).zip(&message.attachments).filter(|(_, it)| !it.removed) {
                if file.size > free_bytes || email.attachments.len() == ATTACHMENTS_MAX {
                    is_complete = false;
                    continue;
                }
                free_bytes -= file.size;
                let reading =
                    self.hubs.attachment_for_customer(&tenant, chat, message.number, index);
                email.attachments.push(Box::pin(reading).await.map_err(for_visitor)?);
            }
        }
        if !is_complete {
            email.notices.push("That chat has further files, which did not fit.".to_owned());
        }
        Ok(())
    }
}
