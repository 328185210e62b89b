//! Imports a folder's new e-mails into the message store, in the order of their UIDs.

use std::{collections::VecDeque, time::Duration};

use mail::{EMAIL_BYTES_MAX, Email, EmailKind, imap_syntax::search_date};
use proto::v1::MailboxCursor;
use tokio::{task::spawn_blocking, time::Instant};

use super::{
    Mailbox, MailboxError,
    imap_connection::{FetchedEmail, ImapConnection},
    import_cursor::{DAY_MS, Folder, is_fresh, is_too_old, resume},
    inbound_message::Arrival,
};
use crate::history_tasks::now_ms;

/// An e-mail of this size or more is downloaded again, once there is room for it in memory.
const SMALL_EMAIL_BYTES: usize = 1 << 20;
/// After this many strikes, a placeholder takes an e-mail's place, and the import continues.
const STRIKES_MAX: u32 = 2;
/// How often the cursor of a quiet folder records that the import is complete.
const COMPLETE_INTERVAL_MS: u64 = 600_000;
/// A connection that ends after this time is reopened without reporting a failure. Servers close
/// connections routinely, for example when an access token expires.
const ESTABLISHED_AFTER: Duration = Duration::from_secs(30);

/// The import of one mailbox.
#[derive(Default)]
pub(super) struct Importer {
    /// The connection, and when it was opened.
    connection: Option<(ImapConnection, Instant)>,
    /// The UIDs of the last search that have not been handled yet.
    pending: VecDeque<u32>,
    /// The cursor to which `pending` belongs.
    cursor: MailboxCursor,
    failed_download: FailedDownload,
}

/// The e-mail whose download has begun, but has not succeeded.
#[derive(Default)]
struct FailedDownload {
    uid: u32,
    is_retry: bool,
    /// How often it has failed just after the server had delivered another e-mail.
    strikes: u32,
}

impl Importer {
    /// Imports mail or waits for it, until the task's deadline.
    pub(super) async fn step(&mut self, mailbox: &mut Mailbox<'_>) -> Result<(), MailboxError> {
        let (mut connection, opened_at) = match self.connection.take() {
            Some(open) => open,
            None => {
                self.pending.clear();
                (Box::pin(ImapConnection::open(mailbox)).await?, Instant::now())
            }
        };
        match Box::pin(self.import_or_wait(mailbox, &mut connection)).await {
            Ok(()) => {
                mailbox.result.is_working = true;
                self.connection = Some((connection, opened_at));
                Ok(())
            }
            Err(MailboxError::Server(_)) if opened_at + ESTABLISHED_AFTER < mailbox.deadline => {
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    async fn import_or_wait(
        &mut self,
        mailbox: &mut Mailbox<'_>,
        connection: &mut ImapConnection,
    ) -> Result<(), MailboxError> {
        if self.pending.is_empty() && !connection.wait_for_mail(mailbox.deadline).await? {
            return Ok(());
        }
        let tenant = mailbox.tenant;
        let inbox = mailbox.operation.inbox.clone();
        let stored = Box::pin(mailbox.store.mailbox_cursor(tenant, &inbox)).await?;
        let folder =
            Folder { uid_validity: connection.uid_validity, highest_uid: connection.highest_uid };
        let cursor = resume(stored, &mailbox.settings, mailbox.operation.created_ms, &folder);
        if self.pending.is_empty() || cursor != self.cursor {
            self.cursor = cursor;
            self.search(connection).await?;
        }

        let outcome = self.import_pending(mailbox, connection).await;
        if stored != Some(self.cursor) {
            Box::pin(mailbox.store.set_mailbox_cursor(tenant, &inbox, &self.cursor)).await?;
        }
        outcome
    }

    async fn search(&mut self, connection: &mut ImapConnection) -> Result<(), String> {
        let MailboxCursor { last_uid, existing_uid, existing_since_ms, complete_ms, .. } =
            self.cursor;
        let started_ms = now_ms();
        let mut found = Vec::new();
        if last_uid < existing_uid {
            // The server compares days in its own time zone.
            let day = search_date(existing_since_ms.saturating_sub(DAY_MS));
            found = connection
                .search(&format!("UID {}:{existing_uid} SINCE {day}", last_uid + 1))
                .await?;
        }
        let newest = last_uid.max(existing_uid);
        let new = connection.search(&format!("UID {}:*", newest.saturating_add(1))).await?;
        // A range that ends with an asterisk always contains the last e-mail.
        found.extend(new.into_iter().filter(|uid| *uid > newest));

        self.pending = found.into();
        if self.pending.is_empty()
            && (last_uid < newest || started_ms.abs_diff(complete_ms) > COMPLETE_INTERVAL_MS)
        {
            (self.cursor.last_uid, self.cursor.complete_ms) = (newest, started_ms);
        }
        Ok(())
    }

    async fn import_pending(
        &mut self,
        mailbox: &mut Mailbox<'_>,
        connection: &mut ImapConnection,
    ) -> Result<(), MailboxError> {
        while let Some(&uid) = self.pending.front() {
            Box::pin(self.import(mailbox, connection, uid)).await?;
            self.cursor.last_uid = uid;
            self.pending.pop_front();
            // Only a search without results proves that the import is complete.
            connection.search_soon();
            if Instant::now() >= mailbox.deadline {
                break;
            }
        }
        Ok(())
    }

    async fn import(
        &mut self,
        mailbox: &mut Mailbox<'_>,
        connection: &mut ImapConnection,
        uid: u32,
    ) -> Result<(), MailboxError> {
        if self.failed_download.uid != uid {
            self.failed_download = FailedDownload { uid, ..FailedDownload::default() };
        }
        if self.failed_download.strikes >= STRIKES_MAX {
            let identity = format!("{} {} {uid}", self.cursor.folder, self.cursor.uid_validity);
            return mailbox
                .store_email(Email::unreadable(identity.as_bytes()), Arrival::default())
                .await;
        }
        // A failure counts only if the server delivers a later e-mail, so that an outage skips none.
        if let Some(&later) = self.pending.back().filter(|later| **later != uid)
            && self.failed_download.is_retry
            && connection.fetch(later, 1).await?.is_some()
        {
            self.failed_download.strikes += 1;
        }

        self.failed_download.is_retry = true;
        let mut fetched = connection.fetch(uid, SMALL_EMAIL_BYTES).await?;
        let mut permit = None;
        if fetched.as_ref().is_some_and(|it| it.bytes.len() >= SMALL_EMAIL_BYTES) {
            permit = mailbox.shared.large_emails.acquire(&fair_share::current_tenant()).await.ok();
            fetched = connection.fetch(uid, EMAIL_BYTES_MAX + 1).await?;
        }
        self.failed_download = FailedDownload::default();
        let Some(FetchedEmail { bytes, arrived_ms, is_answered }) = fetched else { return Ok(()) };

        let address = mailbox.settings.address.clone();
        let email = spawn_blocking(move || mail::parse(&bytes, &address)).await;
        let email = email.map_err(|_| "the worker is stopping".to_owned())?;
        let arrived_ms = arrived_ms.or(email.received_ms).unwrap_or_else(now_ms);
        let received_ms = email.received_ms.unwrap_or(arrived_ms);
        if is_too_old(&self.cursor, uid, arrived_ms, received_ms) || email.kind == EmailKind::Own {
            return Ok(());
        }

        let created_ms = mailbox.operation.created_ms;
        let arrival = Arrival {
            at_ms: arrived_ms,
            is_fresh: is_fresh(arrived_ms.min(received_ms), created_ms, now_ms()),
            // A later flag may come from anybody who looks into the mailbox.
            was_answered: is_answered && arrived_ms < created_ms,
        };
        let stored = mailbox.store_email(email, arrival).await;
        drop(permit);
        stored
    }
}
