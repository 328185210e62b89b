//! Keeps the opt-outs that the history database cannot store in the directory, and moves them to the
//! database when it is back (ADR 0094).

use std::time::Duration;

use api_types::{sms::is_answered_by_provider, worker_tasks::sms};
use node::{directory::Directory, task_dispatcher::WorkerTaskError};
use proto::v1::{
    BufferedSms, JournalWrite, ReleaseBufferedSms, RevokePermits, SmsInbound, SmsInboundBatch,
    SmsIntent, SmsProvider, command, directory_entry, journal_write,
};

use super::{REVOKE_TIMEOUT, SmsTasks, SmsTenant};

const LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// The most replies that one transaction moves to the database.
pub(super) const BATCH_REPLIES_MAX: usize = 200;
const TEXT_CHARS_MAX: usize = 320;
/// The longest address or provider's message ID that is buffered.
const FIELD_CHARS_MAX: usize = 64;

impl SmsTasks {
    /// Adds a reply that may change the do-not-call list to the buffer.
    pub(super) async fn buffer(
        &self,
        tenant: &SmsTenant,
        reply: &SmsInbound,
    ) -> Result<(), WorkerTaskError> {
        let buffered = to_buffered(reply);
        let opted_out = (buffered.intent() == SmsIntent::OptOut).then(|| buffered.from.clone());
        let written = self.write_buffer(tenant, journal_write::Kind::BufferSms(buffered)).await;
        if let Err(error) = &written {
            let tenant = tenant.name.display_name();
            self.contexts.log_throttled(&format!("sms buffer {tenant}"), || {
                tracing::error!(tenant, %error, "refused an SMS reply that may be an opt-out");
            });
        }

        // The shard may still hold a permit from before the outage. If this revocation fails, the
        // poll that follows the reply's storage repeats it.
        if let Some(number) = opted_out {
            let revoke = RevokePermits { numbers: vec![number], campaign: String::new() };
            let command = command::Kind::RevokePermits(revoke);
            let _ = self.shards.submit(tenant.number, command, REVOKE_TIMEOUT).await;
        }
        written
    }

    /// Stores the tenant's oldest buffered replies, and then drops them from the buffer. The database
    /// recognises a reply that it already has by its ID.
    pub(super) async fn store_buffered(&self, tenant: &SmsTenant) -> Result<(), WorkerTaskError> {
        if tenant.buffered.is_empty() {
            return Ok(());
        }
        let batch = SmsInboundBatch { messages: tenant.buffered_replies() };
        self.run(tenant, sms::Buffered(batch), None).await?;
        self.release_buffered(tenant).await
    }

    /// Drops the tenant's oldest buffered replies, which the database has stored.
    pub(super) async fn release_buffered(&self, tenant: &SmsTenant) -> Result<(), WorkerTaskError> {
        if tenant.buffered.is_empty() {
            return Ok(());
        }
        let ids = tenant.buffered.iter().map(|reply| reply.id).collect();
        self.write_buffer(tenant, journal_write::Kind::ReleaseSms(ReleaseBufferedSms { ids })).await
    }

    async fn write_buffer(
        &self,
        tenant: &SmsTenant,
        change: journal_write::Kind,
    ) -> Result<(), WorkerTaskError> {
        let read = |directory: &Directory| directory.history_database().map(str::to_owned);
        let database = self.shards.queries().read_local_directory(read).await.flatten();
        let write = JournalWrite {
            database: database.unwrap_or_default(),
            tenant: tenant.name.display_name().to_owned(),
            kind: Some(change),
        };
        let entry = directory_entry::Kind::WriteJournal(write);
        match self.shards.propose(entry, LEADER_TIMEOUT).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(rejection)) => Err(WorkerTaskError::Temporary(rejection.detail)),
            Err(error) => Err(WorkerTaskError::Temporary(error.to_string())),
        }
    }
}

impl SmsTenant {
    pub(super) fn buffered_replies(&self) -> Vec<SmsInbound> {
        let providers = self.providers();
        self.buffered.iter().map(|reply| to_inbound(reply.clone(), &providers)).collect()
    }
}

fn to_buffered(reply: &SmsInbound) -> BufferedSms {
    let cut = |text: &str, chars_max: usize| text.chars().take(chars_max).collect::<String>();
    let provider = reply.provider.clone().unwrap_or_default();
    BufferedSms {
        id: reply.id,
        provider_message_id: cut(&reply.provider_message_id, FIELD_CHARS_MAX),
        from: cut(&reply.from, FIELD_CHARS_MAX),
        to: cut(&reply.to, FIELD_CHARS_MAX),
        text: cut(&reply.text, TEXT_CHARS_MAX),
        received_at_ms: reply.received_at_ms,
        intent: reply.intent,
        is_answered: reply.is_answered || is_answered_by_provider(&reply.text, &provider),
        provider: provider.name,
    }
}

fn to_inbound(reply: BufferedSms, providers: &[SmsProvider]) -> SmsInbound {
    // The provider's document may have been deleted meanwhile.
    let provider = providers.iter().find(|provider| provider.name == reply.provider).cloned();
    let deleted = SmsProvider { name: reply.provider, ..SmsProvider::default() };
    SmsInbound {
        provider: Some(provider.unwrap_or(deleted)),
        provider_message_id: reply.provider_message_id,
        from: reply.from,
        to: reply.to,
        text: reply.text,
        id: reply.id,
        received_at_ms: reply.received_at_ms,
        intent: reply.intent,
        is_answered: reply.is_answered,
        media_urls: Vec::new(),
        is_in_conversation: false,
    }
}
