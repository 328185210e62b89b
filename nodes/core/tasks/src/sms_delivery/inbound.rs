//! Finds a durable place for each callback of an HTTP provider, which may never repeat it (ADR 0154).
//!
//! ```text
//! callback ──> database ── fails or is slow ──> spool in the recording store
//!                 ^                             and, for a possible opt-out, the directory's buffer
//!                 └────────── deliver_waiting ─────────┘
//! ```

use std::time::Duration;

use api_types::{
    card_data,
    worker_tasks::{WorkerTask, sms},
};
use cluster_version::Feature;
use node::{monotonic_clock::now_ms, task_dispatcher::WorkerTaskError};
use proto::v1::{
    SmsInbound, SmsIntent, SmsReceipt, SmsSpoolDelivery, SmsTask, SpooledSms, spooled_sms::Kind,
};
use telemetry::Span;
use tokio::time::timeout;

use super::{SmsTasks, SmsTenant};

/// How long a callback waits for the database. Twilio waits 15 seconds for the whole request.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);

impl SmsTasks {
    /// Stores a reply that has its ID, time and intent. After an error, the provider must repeat it.
    pub async fn receive(
        &self,
        tenant: &SmsTenant,
        mut reply: SmsInbound,
    ) -> Result<(), WorkerTaskError> {
        let provider = reply.provider.as_ref().map_or("", |provider| &provider.name);
        let is_masked =
            tenant.inboxes.iter().any(|it| it.provider == provider && it.mask_card_data);
        let context = self.context(tenant, !reply.media_urls.is_empty()).await?;
        let needs_buffer = Feature::SmsOptOuts.is_enabled(tenant.cluster_version)
            && !matches!(reply.intent(), SmsIntent::Unspecified | SmsIntent::Help);
        let has_fallback = needs_buffer || self.has_spool(tenant);

        // START must not overtake a STOP in the buffer. The other replies may, because the database
        // compares their times, and because sending resumes only when the buffer is empty.
        let stored = match reply.intent() {
            SmsIntent::OptIn if !tenant.buffered.is_empty() => {
                Err(WorkerTaskError::Temporary("earlier opt-outs are waiting".to_owned()))
            }
            _ => self.store(context, sms::Inbound(reply.clone()), has_fallback).await,
        };
        let error = match stored {
            Ok(()) | Err(WorkerTaskError::NotConfigured(_)) => return stored,
            Err(error) => error,
        };

        if is_masked {
            card_data::mask_text(&mut reply.text);
        }
        let kind = Some(Kind::Message(reply.clone()));
        let spooled = SpooledSms { id: reply.id, received_at_ms: reply.received_at_ms, kind };
        let is_spooled = self.spool(tenant, spooled).await;
        match error {
            // A worker refuses a message that only its inbox lacks. Sending need not pause for that.
            WorkerTaskError::Refused(..) if is_spooled => Ok(()),
            WorkerTaskError::Refused(_, why) => Err(WorkerTaskError::Temporary(why)),
            _ if needs_buffer => self.buffer(tenant, &reply).await,
            _ if is_spooled => Ok(()),
            error => Err(error),
        }
    }

    /// Stores a delivery receipt. `id` is random, and names it in the spool.
    pub async fn receive_receipt(
        &self,
        tenant: &SmsTenant,
        id: u64,
        receipt: SmsReceipt,
    ) -> Result<(), WorkerTaskError> {
        let kind = Some(Kind::Receipt(receipt.clone()));
        let spooled = SpooledSms { id, received_at_ms: now_ms(), kind };
        let stored =
            self.store(tenant.context(None), sms::Receipt(receipt), self.has_spool(tenant)).await;
        if stored.is_err() && self.spool(tenant, spooled).await { Ok(()) } else { stored }
    }

    /// Moves the oldest contents of the spool and of the buffer to the database.
    pub(super) async fn deliver_waiting(&self, tenant: &SmsTenant) -> Result<(), WorkerTaskError> {
        if !self.has_spool(tenant) {
            return self.store_buffered(tenant).await;
        }
        let delivery = SmsSpoolDelivery { buffered: tenant.buffered_replies(), until_ms: now_ms() };
        let task = sms::DeliverSpool(delivery).with_context(self.context(tenant, true).await?);
        match self.dispatcher.run(task).await {
            Ok(has_more) if has_more => Ok(()),
            Ok(_) => self.release_buffered(tenant).await,
            // Opt-outs do not wait for the recording store.
            Err(error) => self.store_buffered(tenant).await.and(Err(error)),
        }
    }

    /// Returns the context of a task, which needs the providers' secrets if it may fetch media.
    async fn context(
        &self,
        tenant: &SmsTenant,
        has_media: bool,
    ) -> Result<SmsTask, WorkerTaskError> {
        if !has_media || tenant.inboxes.is_empty() {
            return Ok(tenant.context(None));
        }
        let mut context = self.contexts.request_context(tenant.number, Vec::new()).await?;
        for provider in tenant.providers().iter().filter(|provider| provider.http.is_some()) {
            context.secrets.extend(self.secrets(tenant, provider).await.unwrap_or_default());
        }
        Ok(SmsTask { context: Some(context), ..tenant.context(None) })
    }

    /// Runs a task, and waits only briefly for it if there is a fallback. The task then continues,
    /// because cancelling a transaction closes its connection, which makes a slow database slower.
    async fn store<T: WorkerTask<Context = SmsTask, Output = ()>>(
        &self,
        context: SmsTask,
        operation: T,
        has_fallback: bool,
    ) -> Result<(), WorkerTaskError> {
        let dispatcher = self.dispatcher.clone();
        let request = operation.with_context(context);
        let storing = Box::pin(async move { dispatcher.run::<T>(request).await });
        if !has_fallback {
            return storing.await;
        }
        match timeout(STORE_TIMEOUT, tokio::spawn(Span::current().scope(storing))).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) | Err(_) => Err(WorkerTaskError::TimedOut),
        }
    }

    /// Returns true if the spool has taken the callback.
    async fn spool(&self, tenant: &SmsTenant, callback: SpooledSms) -> bool {
        if !self.has_spool(tenant) {
            return false;
        }
        let spooled = Box::pin(self.run(tenant, sms::Spool(callback), None)).await;
        if let Err(error) = &spooled {
            let tenant = tenant.name.display_name();
            self.contexts.log_throttled(&format!("sms spool {tenant}"), || {
                tracing::error!(tenant, %error, "cannot spool an SMS; check the provider's log");
            });
        }
        spooled.is_ok()
    }

    fn has_spool(&self, tenant: &SmsTenant) -> bool {
        Feature::SmsSpool.is_enabled(tenant.cluster_version)
            && self.dispatcher.has_recording_worker()
    }
}
