//! Keeps the opt-outs that the history database cannot store in the directory, and moves them to the
//! database when it is back (ADR 0094).

use std::time::Duration;

use api_types::{sms::is_answered_by_provider, worker_tasks::sms};
use cluster_version::Feature;
use node::{directory::Directory, task_dispatcher::WorkerTaskError};
use proto::v1::{
    BufferedSms, JournalWrite, ReleaseBufferedSms, RevokePermits, SmsInbound, SmsInboundBatch,
    SmsIntent, SmsProvider, command, directory_entry, journal_write,
};
use tokio::time::timeout;

use super::{REVOKE_TIMEOUT, SmsTasks, SmsTenant};

/// How long the database has to store an opt-out. Twilio waits 15 seconds for the whole request.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// The most replies that one transaction moves to the database.
pub(super) const BATCH_REPLIES_MAX: usize = 200;
const TEXT_CHARS_MAX: usize = 320;
/// The longest address or provider's message ID that is buffered.
const FIELD_CHARS_MAX: usize = 64;

impl SmsTasks {
    /// Stores a reply that has its ID, time and intent. If the database is unavailable, a reply that
    /// may change the do-not-call list goes to the buffer instead.
    pub async fn receive(
        &self,
        tenant: &SmsTenant,
        reply: SmsInbound,
    ) -> Result<(), WorkerTaskError> {
        let is_buffered = Feature::SmsOptOuts.is_enabled(tenant.cluster_version)
            && !matches!(reply.intent(), SmsIntent::Unspecified | SmsIntent::Help);
        let buffered = to_buffered(&reply);
        let storing = Box::pin(self.run(tenant, sms::Inbound(reply), None));
        // A worker refuses a message that only its inbox could not store. The provider must repeat it.
        let retry = |error| match error {
            WorkerTaskError::Refused(_, why) => WorkerTaskError::Temporary(why),
            error => error,
        };
        if !is_buffered {
            return storing.await.map_err(retry);
        }

        // START must not overtake a STOP in the buffer. The other replies may, because the database
        // compares their times, and because sending resumes only when the buffer is empty.
        if tenant.buffered.is_empty() || buffered.intent() != SmsIntent::OptIn {
            match timeout(STORE_TIMEOUT, storing).await {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(error @ WorkerTaskError::NotConfigured(_))) => return Err(error),
                Ok(Err(error @ WorkerTaskError::Refused(..))) => return Err(retry(error)),
                Ok(Err(_)) | Err(_) => {}
            }
        }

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
        let providers = tenant.providers();
        let messages = tenant.buffered.iter().map(|reply| to_inbound(reply.clone(), &providers));
        let batch = SmsInboundBatch { messages: messages.collect() };
        self.run(tenant, sms::Buffered(batch), None).await?;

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
    }
}
