//! Reads a tenant's SMS configuration, and runs SMS tasks on a worker that has the history database.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use api_types::{TenantName, worker_tasks::WorkerTask};
use node::{
    directory::Directory,
    node_config::NodeConfig,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    BufferedSms, Country, Document, HistoryVisibility, Inbox, InboxType, SmsOperation, SmsProvider,
    SmsTask, SmsTemplate, TenantRow, WebhookSubscription, document,
};

use super::opt_out_buffer::BATCH_REPLIES_MAX;
use crate::{outbound_http_context::OutboundHttpContextBuilder, webhook_delivery::subscriptions};

/// Runs SMS tasks for the buffer of opt-outs and for the `Sms` service.
pub struct SmsTasks {
    /// Reaches the directory and the tenants' shards.
    pub shards: ShardRouter,
    pub(crate) contexts: OutboundHttpContextBuilder,
    pub(super) dispatcher: TaskDispatcher,
}

/// A tenant's SMS configuration at one moment.
pub struct SmsTenant {
    /// The tenant's name.
    pub(crate) name: TenantName,
    /// The tenant's number.
    pub number: u32,
    /// The country whose national numbers the tenant uses.
    pub country: Option<Country>,
    pub(crate) webhooks: Vec<WebhookSubscription>,
    /// The cluster version.
    pub cluster_version: u32,
    pub(super) inboxes: Vec<Inbox>,
    /// The oldest replies in the directory's buffer.
    pub(super) buffered: Vec<BufferedSms>,
    /// The providers and the templates, each ordered by name.
    documents: Vec<Arc<Document>>,
    /// The names of the providers whose sender is another tenant's number.
    foreign_senders: BTreeSet<String>,
}

impl SmsTasks {
    /// Creates the builder of SMS tasks.
    pub fn new(config: &NodeConfig, shards: &ShardRouter, dispatcher: &TaskDispatcher) -> Self {
        let contexts = OutboundHttpContextBuilder::new(config, shards.clone());
        Self { shards: shards.clone(), contexts, dispatcher: dispatcher.clone() }
    }

    /// Runs an operation. Only a search needs a `visibility`.
    pub async fn run<T: WorkerTask<Context = SmsTask>>(
        &self,
        tenant: &SmsTenant,
        operation: T,
        visibility: Option<HistoryVisibility>,
    ) -> Result<T::Output, WorkerTaskError> {
        self.dispatcher.run(operation.with_context(tenant.context(visibility))).await
    }

    /// Returns the values of a provider's secrets, or which one is missing and what to do about it.
    pub(crate) async fn secrets(
        &self,
        tenant: &SmsTenant,
        provider: &SmsProvider,
    ) -> Result<BTreeMap<String, String>, String> {
        let mut secrets = BTreeMap::new();
        for (_, name) in config::sms_secrets(provider) {
            let Some(value) = self.secret(tenant, name).await else {
                let flag = match tenant.name.wire_name() {
                    "" => String::new(),
                    tenant => format!("--tenant {tenant} "),
                };
                return Err(format!(
                    "the secret {name} does not exist; set it with `cordctl {flag}secret set {name}`"
                ));
            };
            secrets.insert(name.to_owned(), value);
        }
        Ok(secrets)
    }

    /// Returns the value of one of a tenant's secrets.
    pub async fn secret(&self, tenant: &SmsTenant, name: &str) -> Option<String> {
        let (owner, secret) = (tenant.name.clone(), name.to_owned());
        let read = move |directory: &Directory| directory.secret(owner.as_ref(), &secret);
        let access = self.shards.queries().read_local_directory(read).await?;
        self.contexts.secret(tenant.name.as_ref(), name, access).await
    }
}

impl SmsTenant {
    /// Reads a tenant's SMS configuration.
    pub fn of(directory: &Directory, row: &TenantRow) -> Self {
        let name = row.tenant_name();
        let documents =
            sms_documents(directory).filter(|it| it.tenant == name.wire_name()).cloned().collect();
        let buffered = directory.journal().buffered_sms(&row.name).take(BATCH_REPLIES_MAX);
        Self {
            foreign_senders: foreign_senders(directory, name),
            inboxes: inboxes(directory, name),
            number: row.number,
            cluster_version: directory.cluster_version(),
            buffered: buffered.cloned().collect(),
            country: directory.document_store().country_of(name.wire_name()),
            webhooks: subscriptions(directory, [name]),
            documents,
            name: name.into_owned(),
        }
    }

    /// Returns the context for an operation on the tenant's messages.
    pub(super) fn context(&self, visibility: Option<HistoryVisibility>) -> SmsTask {
        let operation = SmsOperation {
            tenant: self.name.wire_name().to_owned(),
            subscriptions: self.webhooks.clone(),
            kind: None,
            visibility,
            inboxes: self.inboxes.clone(),
        };
        SmsTask { operation: Some(operation), context: None, country: self.country.clone() }
    }

    /// Returns the names of the tenants that have a provider, a template or buffered replies.
    pub(crate) fn names(directory: &Directory) -> impl Iterator<Item = TenantName<&str>> {
        let configured = sms_documents(directory).map(|it| TenantName::new(&it.tenant));
        let buffering = directory.journal().tenants_with_buffered_sms().map(TenantName::new);
        let names: BTreeSet<_> = configured.chain(buffering).collect();
        directory.tenants().map(TenantRow::tenant_name).filter(move |name| names.contains(name))
    }

    /// Returns the providers with their defaults filled in. The default provider comes first.
    pub fn providers(&self) -> Vec<SmsProvider> {
        let mut providers = Vec::new();
        for document in &self.documents {
            if let Some(document::Kind::SmsProvider(provider)) = &document.kind {
                let mut provider = SmsProvider::clone(provider);
                api_types::fill_defaults(&mut provider);
                providers.push(provider);
            }
        }
        providers.sort_by_key(|provider| !provider.default);
        providers
    }

    /// Returns an error if a provider must not be used, because of its sender.
    pub fn check_sender(&self, provider: &SmsProvider) -> Result<(), String> {
        if self.foreign_senders.contains(&provider.name) {
            let name = &provider.name;
            return Err(format!(
                "the sender of SMS provider {name} is another tenant's number; change its sender"
            ));
        }
        Ok(())
    }

    /// Returns each template with its title.
    pub fn templates(&self) -> impl Iterator<Item = (&SmsTemplate, &str)> {
        self.documents.iter().filter_map(|document| match &document.kind {
            Some(document::Kind::SmsTemplate(template)) => {
                Some((template, document.title.as_str()))
            }
            _ => None,
        })
    }

    /// Returns one of the tenant's SMS templates.
    pub fn template(&self, name: &str) -> Option<&SmsTemplate> {
        self.templates().map(|(template, _)| template).find(|template| template.name == name)
    }
}

fn foreign_senders(directory: &Directory, tenant: TenantName<&str>) -> BTreeSet<String> {
    let documents =
        sms_documents(directory).filter(|document| document.tenant == tenant.wire_name());
    let foreign = documents.filter_map(|document| match &document.kind {
        Some(document::Kind::SmsProvider(provider)) => {
            let mut senders = [&provider.sender].into_iter().chain(&provider.other_senders);
            let store = directory.document_store();
            let tenant = tenant.wire_name();
            let is_foreign = senders.any(|it| config::is_another_tenants_number(store, tenant, it));
            is_foreign.then(|| provider.name.clone())
        }
        _ => None,
    });
    foreign.collect()
}

fn inboxes(directory: &Directory, tenant: TenantName<&str>) -> Vec<Inbox> {
    let documents = directory.document_store().of_kind_named("Inbox");
    let own = documents.filter(|document| document.tenant == tenant.wire_name());
    let with_provider = own.filter_map(|document| match &document.kind {
        Some(document::Kind::Inbox(inbox)) if inbox.r#type() == InboxType::Sms => {
            Some(Inbox::clone(inbox))
        }
        _ => None,
    });
    with_provider.collect()
}

fn sms_documents(directory: &Directory) -> impl Iterator<Item = &Arc<Document>> {
    let documents = directory.document_store();
    documents.of_kind_named("SmsProvider").chain(documents.of_kind_named("SmsTemplate"))
}
