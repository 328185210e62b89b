//! The `Alerts` gRPC service, which lists active alerts and edits their settings.
//!
//! The settings are part of the Queue and Centre documents, which supervisors cannot apply. This
//! service changes only that one field, after checking that the user has access to the queue.

use std::{cmp::Reverse, sync::Arc};

use api_types::TenantName;
use cluster_version::Feature;
use config::DocumentStore;
use node::{
    directory::Directory, grpc_metadata::forwarded_not_leader_status, rbac::requester_name,
    shard_router::ELECTION_WAIT,
};
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::{not_found_status, not_loaded_status},
    tenant_scope::TenantScope,
};
use proto::v1::{
    AlertList, AlertMetric, AlertSettings, AlertSettingsReply, Centre, Channel, Document,
    DocumentError, GetAlertSettingsRequest, ListAlertsRequest, SetAlertSettingsRequest, SourceFile,
    TaskPriority, WorkerCapability, alerts_client::AlertsClient, alerts_server, document::Kind,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, ConfigPlanResult, CurrentConfig},
    config_manager::ConfigManager,
};

const FEATURE: VersionedFeature =
    VersionedFeature("evaluating alerts on the server", Feature::Alerts);
/// The name of the Centre document that is created for a tenant that has none.
const CENTRE_NAME: &str = "main";

/// The implementation of the `Alerts` gRPC service.
pub(crate) struct AlertsService(pub(crate) ConfigManager);

#[async_macros::grpc_service]
impl alerts_server::Alerts for AlertsService {
    async fn list_alerts(
        &self,
        request: Request<ListAlertsRequest>,
    ) -> Result<Response<AlertList>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let querier = &self.0.querier;
        require_cluster_feature(&querier.shards, FEATURE).await?;
        let tenants = querier.tenants(&scope).await?;
        let replies = querier.query_each(&tenants, PeerQuery::Alerts(ListAlertsRequest {})).await?;
        let documents = querier.shards.queries().read_local_directory(documents_of).await;
        let documents = documents.ok_or_else(not_loaded_status)?;

        let mut alerts = Vec::new();
        for (row, reply) in tenants.iter().zip(replies) {
            let PeerQueryResult::Alerts(list) = reply else { continue };
            for mut alert in list.alerts {
                let (is_visible, kind, name) = match alert.metric().is_of_agent() {
                    true => (access.has_agent(&alert.agent), "Agent", &alert.agent),
                    false => {
                        // A team supervisor must learn which other queues need their agents.
                        let may_help = access.may_staff(&alert.queue, false);
                        (may_help || access.has_queue(&alert.queue), "Queue", &alert.queue)
                    }
                };
                let tenant = row.tenant_name().wire_name().to_owned();
                alert.title = documents.title(kind, &tenant, name).to_owned();
                alert.tenant = tenant;
                alerts.extend(is_visible.then_some(alert));
            }
        }
        alerts.sort_by_key(|alert| Reverse(alert.severity));
        Ok(Response::new(AlertList { alerts }))
    }

    async fn get_alert_settings(
        &self,
        request: Request<GetAlertSettingsRequest>,
    ) -> Result<Response<AlertSettingsReply>, Status> {
        if !request.get_ref().queue.is_empty() {
            let access = TenantAccessLevel::of(&request);
            access.require(access.has_callers_of(&request.get_ref().queue), "that queue")?;
        }
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let local = |GetAlertSettingsRequest { queue }| async move {
            self.read_as_leader(tenant.as_ref(), &queue).await.map(Response::new)
        };
        let remote = |channel, request| async move {
            AlertsClient::new(channel).get_alert_settings(request).await
        };
        self.0.querier.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn set_alert_settings(
        &self,
        mut request: Request<SetAlertSettingsRequest>,
    ) -> Result<Response<AlertSettingsReply>, Status> {
        let access = TenantAccessLevel::of(&request);
        match request.get_ref().queue.as_str() {
            "" => access.require_whole_tenant("the tenant-wide alert settings")?,
            queue => access.require_queue_control(queue)?,
        }
        let by = requester_name(&request, &request.get_ref().by);
        request.get_mut().by = by;
        let tenant = self.tenant(TenantScope::of(&request)?).await?;
        let local = |request| async move {
            Box::pin(self.write_as_leader(tenant, request)).await.map(Response::new)
        };
        let remote = |channel, request| async move {
            AlertsClient::new(channel).set_alert_settings(request).await
        };
        self.0.querier.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }
}

impl AlertsService {
    /// Returns the request's tenant, if it exists and the cluster supports alerts.
    async fn tenant(&self, scope: TenantScope) -> Result<TenantName, Status> {
        require_cluster_feature(&self.0.querier.shards, FEATURE).await?;
        self.0.querier.tenants(&scope).await?;
        Ok(scope.tenant_or_default().into_owned())
    }

    async fn read_as_leader(
        &self,
        tenant: TenantName<&str>,
        queue: &str,
    ) -> Result<AlertSettingsReply, Status> {
        let documents =
            self.0.querier.shards.queries().read_directory_as_leader(documents_of).await;
        let documents = documents.map_err(|leader| forwarded_not_leader_status(&leader))?;
        let tenant_wide = documents.centre_of(tenant.wire_name()).and_then(settings_in);
        let (settings, parent, channel) = if queue.is_empty() {
            (tenant_wide, None, Channel::Voice)
        } else {
            let document = documents.find("Queue", tenant.wire_name(), queue);
            let document =
                document.ok_or_else(|| not_found_status("queue", queue, "queue list"))?;
            let channel = match &document.kind {
                Some(Kind::Queue(queue)) => queue.channel(),
                _ => Channel::Voice,
            };
            (settings_in(document), tenant_wide, channel)
        };

        let mut inherited = AlertSettings::from_fn(|metric: AlertMetric| {
            (queue.is_empty() || !metric.is_of_agent())
                .then(|| acd::tenant_views::inherited_threshold(metric, channel, parent))
        });
        inherited.mail_to = parent.map(|parent| parent.mail_to.clone()).unwrap_or_default();
        let smtp = self.0.dispatcher.check(WorkerCapability::Smtp, TaskPriority::Background);
        Ok(AlertSettingsReply {
            settings: Some(settings.cloned().unwrap_or_default()),
            inherited: Some(inherited),
            can_send_mail: smtp.is_ok(),
        })
    }

    async fn write_as_leader(
        &self,
        tenant: TenantName,
        SetAlertSettingsRequest { queue, settings, by }: SetAlertSettingsRequest,
    ) -> Result<AlertSettingsReply, Status> {
        // An unknown queue is reported as `NotFound` instead of as an invalid document.
        self.read_as_leader(tenant.as_ref(), &queue).await?;

        let names = (tenant.clone(), queue.clone());
        let plan =
            move |current: &CurrentConfig| plan(current, names.0.as_ref(), &names.1, settings);
        let options = ConfigChangeOptions { by, ..ConfigChangeOptions::default() };
        let reply = self.0.change_as_leader(options, plan).await?;
        if let Some(error) = reply.errors.into_iter().next() {
            // The line number would refer to YAML that the client has never seen.
            let error = DocumentError { file: String::new(), line: 0, ..error };
            return Err(Status::invalid_argument(config::format_error(&error)));
        }
        self.read_as_leader(tenant.as_ref(), &queue).await
    }
}

/// Plans the change as `cordctl apply` would, so that both accept the same settings.
fn plan(
    current: &CurrentConfig,
    tenant: TenantName<&str>,
    queue: &str,
    settings: Option<AlertSettings>,
) -> ConfigPlanResult {
    let new_centre = || {
        let centre = Centre { name: CENTRE_NAME.to_owned(), ..Centre::default() };
        let kind = Some(Kind::Centre(centre.into()));
        Document { kind, tenant: tenant.wire_name().to_owned(), ..Document::default() }
    };
    let mut document = match queue {
        "" => current.documents.centre_of(tenant.wire_name()).cloned().unwrap_or_else(new_centre),
        queue => {
            current.documents.find("Queue", tenant.wire_name(), queue).cloned().unwrap_or_default()
        }
    };
    match &mut document.kind {
        Some(Kind::Centre(centre)) => centre.alerts = settings,
        Some(Kind::Queue(queue)) => queue.alerts = settings,
        _ => {
            let message = "the queue has been deleted".to_owned();
            return Err(vec![DocumentError { message, ..DocumentError::default() }]);
        }
    }
    let file = SourceFile { name: "alerts".to_owned(), text: config::to_yaml(&[document]) };
    config::check(&current.documents, current.cluster_version, &[file])
}

fn documents_of(directory: &Directory) -> Arc<DocumentStore> {
    Arc::clone(directory.document_store())
}

fn settings_in(document: &Document) -> Option<&AlertSettings> {
    match document.kind.as_ref()? {
        Kind::Centre(centre) => centre.alerts.as_ref(),
        Kind::Queue(queue) => queue.alerts.as_ref(),
        _ => None,
    }
}
