//! Stores new messages: uploads their attachments, and commits one journal entry for each batch.

mod events;
mod planning;
mod targets;

use api_types::{
    TenantName,
    v1::{
        AttachmentObject, ConversationMessageKind, ConversationNoteEvent, InboxType, NewMessage,
        StoredMessage, WebhookSubscription,
    },
};
use futures::future::BoxFuture;
use prost::Message as _;

pub(super) use self::events::plan_deliveries;
use self::planning::Planner;
use super::{
    MessageStore, apply, cleanup,
    journal::{ATTEMPTS_MAX, Freshness, Lock, keeps_rewinding},
    validation,
};
use crate::{
    Error,
    value::{random_id, system_time_ms},
};

/// A batch ends with the message that reaches one of these limits.
const ENTRY_MESSAGES_MAX: usize = 256;
const ENTRY_BYTES_MAX: usize = 2 << 20;
/// How long an upload waits for its message. It exceeds the timeout of every task.
const UPLOAD_LIFETIME_MS: u64 = 3_600_000;

/// A valid message whose attachments are in the recording store.
struct Upload {
    new: NewMessage,
    objects: Vec<AttachmentObject>,
}

impl MessageStore {
    /// Stores messages in their order, and returns the outcome of each. When it returns, they
    /// survive any rewind. After an error, some may have been stored, so repeat all of them.
    pub fn append<'a>(
        &'a self,
        tenant: TenantName<&'a str>,
        subscriptions: &'a [WebhookSubscription],
        messages: Vec<NewMessage>,
    ) -> BoxFuture<'a, Result<Vec<StoredMessage>, Error>> {
        Box::pin(async move {
            self.ensure_current(tenant, 0, Freshness::Recent).await?;
            self.append_checked(tenant, subscriptions, messages).await
        })
    }

    /// Stores messages like [`Self::append`], for a caller that has just checked the position.
    pub(super) async fn append_checked(
        &self,
        tenant: TenantName<&str>,
        subscriptions: &[WebhookSubscription],
        messages: Vec<NewMessage>,
    ) -> Result<Vec<StoredMessage>, Error> {
        let mut outcomes = Vec::with_capacity(messages.len());
        let (mut batch, mut batch_bytes) = (Vec::new(), 0);
        let mut messages = messages.into_iter().peekable();
        while let Some(mut new) = messages.next() {
            batch.push(match validation::normalise(&mut new) {
                Ok(()) => {
                    let objects = Box::pin(self.upload_attachments(tenant, &mut new)).await?;
                    batch_bytes += new.encoded_len();
                    Ok(Upload { new, objects })
                }
                Err(refusal) => Err(refusal),
            });

            let is_full = batch.len() >= ENTRY_MESSAGES_MAX || batch_bytes >= ENTRY_BYTES_MAX;
            if is_full || messages.peek().is_none() {
                outcomes.extend(Box::pin(self.commit_batch(tenant, subscriptions, &batch)).await?);
                (batch, batch_bytes) = (Vec::new(), 0);
            }
        }
        Ok(outcomes)
    }

    /// Moves the contents of a message's attachments to the recording store. They are listed as
    /// unused first, so that they are deleted if their message is never stored.
    async fn upload_attachments(
        &self,
        tenant: TenantName<&str>,
        new: &mut NewMessage,
    ) -> Result<Vec<AttachmentObject>, Error> {
        let files = &mut new.message.get_or_insert_default().attachments;
        if files.is_empty() {
            return Ok(Vec::new());
        }
        let ids = (0..files.len()).map(|_| random_id()).collect::<Result<Vec<_>, _>>()?;
        let mut tx = self.db.begin().await?;
        cleanup::queue_attachments(&mut tx, tenant, &ids, system_time_ms() + UPLOAD_LIFETIME_MS)
            .await?;
        tx.commit().await?;

        let mut objects = Vec::new();
        for (file, id) in files.iter_mut().zip(ids) {
            let data = std::mem::take(&mut file.data);
            objects.push(self.objects.write_attachment(tenant, id, data).await?);
        }
        Ok(objects)
    }

    async fn commit_batch(
        &self,
        tenant: TenantName<&str>,
        subscriptions: &[WebhookSubscription],
        batch: &[Result<Upload, String>],
    ) -> Result<Vec<StoredMessage>, Error> {
        let uploads: Vec<&Upload> = batch.iter().flatten().collect();
        let is_shared = uploads.iter().any(|upload| changes_other_tables(&upload.new));
        let lock = if is_shared { Lock::Tenant } else { Lock::Messages };

        for _ in 0..ATTEMPTS_MAX {
            let mut journal = self.begin(tenant, lock).await?;
            let mut planner = Planner::new(&mut journal);
            planner.preload(&uploads).await?;
            let mut outcomes = Vec::with_capacity(batch.len());
            for upload in batch {
                outcomes.push(match upload {
                    Ok(upload) => Box::pin(planner.add(upload)).await?,
                    Err(refusal) => refused(refusal),
                });
            }

            Box::pin(planner.report_failures()).await?;
            let mut entry = planner.into_entry();
            if !entry.messages.is_empty() {
                entry.subscriptions = apply::message_subscriptions(subscriptions);
            }
            let has_removals = !entry.removals.is_empty();
            if self.commit(journal, entry).await? {
                // The background job repeats this, so the messages need not fail with it.
                if has_removals
                    && let Err(error) = Box::pin(self.delete_erased_copies(tenant)).await
                {
                    tracing::warn!(%error, "the recording store still has a removed message");
                }
                return Ok(outcomes);
            }
        }
        Err(keeps_rewinding())
    }
}

/// Returns true for a reply that joins the SMS outbox, for a rating, which joins the surveys, and for
/// a removal.
fn changes_other_tables(new: &NewMessage) -> bool {
    let kind = new.message.as_ref().map(|message| message.kind()).unwrap_or_default();
    let is_sms = new.inbox_type() == InboxType::Sms || !new.sms_provider.is_empty();
    let is_removal =
        new.message.as_ref().is_some_and(|it| it.event() == ConversationNoteEvent::ContentRemoved);
    is_removal || kind == ConversationMessageKind::Rating || is_sms && validation::is_outbound(kind)
}

fn refused(reason: &str) -> StoredMessage {
    StoredMessage { refusal: reason.to_owned(), ..StoredMessage::default() }
}
