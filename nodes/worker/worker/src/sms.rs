//! Runs the SMS tasks, and the sessions that send a provider's messages.
//!
//! An SMPP connection must outlive a task, so a session runs in the background. A node's poll starts
//! it, and it continues for as long as the database says that some node wants it.

mod handover;
mod http_sender;
mod long_messages;
mod media;
mod pacer;
mod receiver;
mod session;
mod smpp_link;
mod smpp_sender;
mod spool;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, PoisonError};

use api_types::TenantName;
use api_types::worker_tasks::sms::Request;
use history_db::{
    Database,
    conversations::MessageStore,
    sms::{Delivery, SmsScope},
};
use proto::v1::{
    Country, HttpContext, SmsMessage, SmsMessageList, SmsPoll, SmsResult, SmsStatus, SmsTask,
    TaskFailure, sms_result::Kind,
};
use tokio::{sync::watch, task::JoinSet};

use self::{
    handover::Handover,
    receiver::{Receiver, RefusedDeliveries, temporary},
    session::SessionConfig,
    spool::SpoolSizes,
};
use crate::{
    history_tasks::{database_failure, now_ms},
    http_transport::HttpTransport,
    outbound_http::OutboundRequestContext,
};

/// Runs the SMS tasks of all of a worker's streams. Dropping it aborts its sessions.
pub(crate) struct SmsRunner {
    transport: Arc<HttpTransport>,
    media_client: Arc<crate::outbound_http::OutboundHttpClient>,
    /// The port of this process's health server, which connections must not reach.
    own_port: Option<u16>,
    sessions: Mutex<JoinSet<()>>,
    is_stopping: watch::Sender<bool>,
    refused: RefusedDeliveries,
    spool_sizes: SpoolSizes,
    pub(crate) handover: Arc<Handover>,
}

impl SmsRunner {
    pub(crate) fn new(transport: &Arc<HttpTransport>, own_port: Option<u16>) -> Self {
        let (transport, is_stopping) = (Arc::clone(transport), watch::Sender::new(false));
        Self {
            media_client: Arc::new(crate::outbound_http::OutboundHttpClient::new(&transport)),
            transport,
            own_port,
            sessions: Mutex::default(),
            is_stopping,
            refused: Default::default(),
            spool_sizes: SpoolSizes::default(),
            handover: Arc::default(),
        }
    }

    pub(crate) async fn run(
        &self,
        database: &Database,
        store: Option<MessageStore>,
        task: SmsTask,
    ) -> Result<SmsResult, TaskFailure> {
        let operation = task.operation.unwrap_or_default();
        let tenant = TenantName::new(&operation.tenant).into_owned();
        let scope = SmsScope { tenant, webhooks: operation.subscriptions };
        let mut receiver = Receiver {
            database: database.clone(),
            scope: scope.clone(),
            inboxes: operation.inboxes.into_iter().map(|it| (it.provider.clone(), it)).collect(),
            store: store.ok_or_else(|| {
                temporary("an SMS inbox needs --recording-store on every worker with the database")
            }),
            refused: self.refused.clone(),
            media: task.context.clone().map(|context| media::MediaFetcher {
                client: Arc::clone(&self.media_client),
                context: OutboundRequestContext::new(context, self.own_port),
            }),
        };
        let visibility = operation.visibility.as_ref();
        let unsupported = || temporary("upgrade the worker for this SMS task");

        let result = match Request::from(operation.kind.ok_or_else(unsupported)?) {
            Request::Poll(poll, responder) => {
                let polling = self.poll(&receiver, &poll, task.context, task.country);
                Box::pin(polling).await.map(|status| responder.reply(status))
            }
            Request::Enqueue(request, responder) => {
                match database
                    .send_sms(&scope, &request, now_ms())
                    .await
                    .map_err(database_failure)?
                {
                    Ok(message) => Ok(responder.reply(message)),
                    Err(reason) => return Ok(refusal(reason)),
                }
            }
            Request::Review(review, responder) => {
                let reviewed = Box::pin(database.review_sms(&scope, &review, now_ms())).await;
                match reviewed.map_err(database_failure)? {
                    Ok(found) => Ok(responder.reply(list_of(found))),
                    Err(reason) => return Ok(refusal(reason)),
                }
            }

            Request::List(request, responder) => {
                database.list_sms(&scope, &request, visibility).await.map(|it| responder.reply(it))
            }
            Request::Get(id, responder) => {
                let found = database.get_sms(&scope, id, visibility).await;
                found.map(|found| responder.reply(list_of(found)))
            }
            Request::ListProviders(_, responder) => {
                let providers = database.sms_providers(&scope, now_ms()).await;
                providers.map(|providers| {
                    responder.reply(SmsStatus { providers, ..SmsStatus::default() })
                })
            }

            Request::Inbound(message, responder) => {
                if spool::hold_back_inboxes(&mut receiver).await {
                    return Err(temporary(spool::HAS_BACKLOG));
                }
                match Box::pin(receiver.receive(vec![Delivery::Message(message)])).await.pop() {
                    // A refusal keeps the node from buffering it, which would pause all sending.
                    Some(Err(unstored)) if unstored.lacks_only_inbox => {
                        return Ok(refusal("the SMS inbox cannot store messages now".to_owned()));
                    }
                    Some(Err(unstored)) => return Err(unstored.failure),
                    Some(Ok(())) | None => Ok(responder.reply(())),
                }
            }
            Request::Buffered(batch, responder) => {
                spool::hold_back_inboxes(&mut receiver).await;
                let replies = batch.messages.into_iter().map(Delivery::Message).collect();
                receive(&receiver, replies).await?;
                Ok(responder.reply(()))
            }
            Request::Receipt(receipt, responder) => {
                receive(&receiver, vec![Delivery::Receipt(receipt)]).await?;
                Ok(responder.reply(()))
            }

            Request::Spool(callback, responder) => {
                let added = self.spool_sizes.add(receiver.store()?, &scope.tenant, &callback).await;
                added.map(|()| responder.reply(()))
            }
            Request::DeliverSpool(delivery, responder) => {
                Ok(responder.reply(Box::pin(spool::deliver(&receiver, delivery)).await?))
            }
            Request::CountSpool(_, responder) => {
                Ok(responder.reply(self.spool_sizes.count(receiver.store()?, &scope.tenant).await))
            }
            Request::SearchSpool(search, responder) => {
                let found = spool::search(receiver.store()?, &scope.tenant, &search).await;
                found.map(|found| responder.reply(found))
            }
            Request::EraseSpool(found, responder) => {
                let erased = spool::erase(receiver.store()?, &scope.tenant, &found).await;
                erased.map(|()| responder.reply(()))
            }
        };
        Ok(result.map_err(database_failure)?.into_inner())
    }

    /// Polls a tenant's outbox, and starts a session for each provider that has none.
    async fn poll(
        &self,
        receiver: &Receiver,
        poll: &SmsPoll,
        context: Option<HttpContext>,
        country: Option<Country>,
    ) -> Result<SmsStatus, history_db::Error> {
        let Receiver { database, scope, .. } = receiver;
        let (status, sessions) = database.poll_sms(scope, poll, now_ms()).await?;

        let context = OutboundRequestContext::new(context.unwrap_or_default(), self.own_port);
        let mut running = self.sessions.lock().unwrap_or_else(PoisonError::into_inner);
        while running.try_join_next().is_some() {}
        for session in sessions {
            let mut providers = poll.providers.iter().filter_map(|it| it.document.as_ref());
            let provider = providers.find(|provider| provider.name == session.provider);
            let previous = status.providers.iter().find(|it| it.name == session.provider);
            let failing = previous.filter(|it| it.state == "failing" && it.queued > 0);
            let config = SessionConfig {
                receiver: receiver.clone(),
                provider: provider.cloned().unwrap_or_default(),
                country: country.clone(),
                transport: Arc::clone(&self.transport),
                context: context.clone(),
                previous_error: failing.map(|it| it.error.clone()),
                handover: Arc::clone(&self.handover),
                is_unreachable: false.into(),
            };
            let sending = session::run(config, session, self.is_stopping.subscribe());
            running.spawn(fair_share::on_behalf_of(scope.tenant.display_name(), sending));
        }
        Ok(status)
    }

    /// Makes the sessions claim no further messages.
    pub(crate) fn begin_stop(&self) {
        self.is_stopping.send_replace(true);
    }

    /// Ends the sessions after their messages in progress, so that no outcome is lost.
    pub(crate) async fn stop(&self) {
        self.begin_stop();
        let mut sessions =
            std::mem::take(&mut *self.sessions.lock().unwrap_or_else(PoisonError::into_inner));
        while sessions.join_next().await.is_some() {}
    }
}

async fn receive(receiver: &Receiver, deliveries: Vec<Delivery>) -> Result<(), TaskFailure> {
    let results = Box::pin(receiver.receive(deliveries)).await;
    results.into_iter().try_for_each(|result| result.map_err(|unstored| unstored.failure))
}

fn refusal(reason: String) -> SmsResult {
    SmsResult { kind: Some(Kind::Refusal(reason)) }
}

fn list_of(message: Option<SmsMessage>) -> SmsMessageList {
    SmsMessageList { messages: message.into_iter().collect(), ..SmsMessageList::default() }
}
