//! Reads and changes an agent's call forwarding to a mobile. A change is a configuration change, so
//! it runs on the leader of the directory (shard 0).

use std::sync::Arc;

use acd::tenant_limits::NO_ANSWER_SECONDS_DEFAULT;
use api_types::TenantName;
use cluster_version::Feature;
use config::{DocumentStore, limits::RING_SECONDS};
use node::{rbac::requester_name, shard_router::ELECTION_WAIT};
use node_api::{
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::{not_found_status, not_loaded_status},
    tenant_scope::TenantScope,
};
use node_api_config::config_change::{ConfigChangeOptions, CurrentConfig};
use proto::v1::{
    Centre, Forwarding, GetMobileForwardingRequest, MobileForwarding, MobileWhen,
    SetMobileForwardingRequest, agents_client::AgentsClient, document::Kind,
};
use tonic::{Code, Request, Response, Status, transport::Channel};

use crate::admin_service::AdminService;

const MOBILE_FORWARDING: VersionedFeature =
    VersionedFeature("forwarding calls to a mobile", Feature::MobileForwarding);
/// How often a change is planned again because another one was committed first.
const RETRIES_MAX: usize = 20;

pub(super) async fn get(
    admin: &AdminService,
    request: Request<GetMobileForwardingRequest>,
) -> Result<Response<MobileForwarding>, Status> {
    let (tenant, shards) = (TenantScope::tenant_of(&request)?, &admin.querier.shards);
    require_cluster_feature(shards, MOBILE_FORWARDING).await?;
    let local = |request: GetMobileForwardingRequest| async move {
        describe(&*local_documents(admin).await?, tenant.as_ref(), &request.name).map(Response::new)
    };
    let remote = |channel: Channel, request| async move {
        AgentsClient::new(channel).get_mobile_forwarding(request).await
    };
    shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
}

pub(super) async fn set(
    admin: &AdminService,
    mut request: Request<SetMobileForwardingRequest>,
) -> Result<Response<MobileForwarding>, Status> {
    request.get_mut().by = requester_name(&request, &request.get_ref().by);
    let number = api_types::strip_formatting(request.get_ref().number.trim());
    request.get_mut().number = number.replace(['-', '.'], "");
    let (tenant, shards) = (TenantScope::tenant_of(&request)?, &admin.querier.shards);
    require_cluster_feature(shards, MOBILE_FORWARDING).await?;
    let local = |request: SetMobileForwardingRequest| async move {
        check(&*local_documents(admin).await?, tenant.as_ref(), &request)?;
        commit(admin, tenant.as_ref(), &request).await?;
        describe(&*local_documents(admin).await?, tenant.as_ref(), &request.name).map(Response::new)
    };
    let remote = |channel: Channel, request| async move {
        AgentsClient::new(channel).set_mobile_forwarding(request).await
    };
    shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
}

fn check(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    request: &SetMobileForwardingRequest,
) -> Result<(), Status> {
    let is_permitted = is_permitted(documents, tenant, &request.name, &request.number)?;
    if MobileWhen::try_from(request.when).is_err() {
        return Err(Status::invalid_argument("when must be always, unanswered or unreachable"));
    }
    if request.after_seconds > *RING_SECONDS.end() {
        let max = RING_SECONDS.end();
        return Err(Status::invalid_argument(format!("after_seconds must be at most {max}")));
    }
    if !request.number.is_empty() && !is_permitted {
        return Err(Status::invalid_argument(format!(
            "{} may not forward calls to this number; enter a complete phone number that the \
             agent's calls_out permission allows, and that is not a premium-rate number",
            request.name
        )));
    }
    Ok(())
}

async fn commit(
    admin: &AdminService,
    tenant: TenantName<&str>,
    request: &SetMobileForwardingRequest,
) -> Result<(), Status> {
    let mut retries = 0;
    let reply = loop {
        let (by, note) = (request.by.clone(), "changed forwarding to a mobile".to_owned());
        let options = ConfigChangeOptions { by, note, ..ConfigChangeOptions::default() };
        let (tenant, request) = (tenant.into_owned(), request.clone());
        let plan = move |current: &CurrentConfig| {
            config::plan_mobile_forwarding(
                &current.documents,
                current.cluster_version,
                tenant.wire_name(),
                &request,
            )
        };
        match Box::pin(admin.config.change_as_leader(options, plan)).await {
            Err(status) if status.code() == Code::Aborted && retries < RETRIES_MAX => retries += 1,
            outcome => break outcome?,
        }
    };
    match reply.errors.first() {
        Some(error) => Err(Status::invalid_argument(format!("{}: {}", error.field, error.message))),
        None => Ok(()),
    }
}

fn describe(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    agent: &str,
) -> Result<MobileForwarding, Status> {
    let none = Forwarding::default();
    let forwarding =
        match documents.forwarding_of(tenant.wire_name(), agent).and_then(|it| it.kind.as_ref()) {
            Some(Kind::Forwarding(forwarding)) => forwarding,
            _ => &none,
        };
    Ok(MobileForwarding {
        name: agent.to_owned(),
        number: forwarding.mobile.clone(),
        when: forwarding.mobile_when().max(MobileWhen::Always).into(),
        after_seconds: match forwarding.mobile_after_seconds {
            0 => NO_ANSWER_SECONDS_DEFAULT,
            seconds => seconds,
        },
        is_permitted: is_permitted(documents, tenant, agent, &forwarding.mobile)?,
    })
}

/// Returns true if the agent may forward calls to `number`, or to some number if it is empty.
fn is_permitted(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    agent: &str,
    number: &str,
) -> Result<bool, Status> {
    let stored = documents.find("Agent", tenant.wire_name(), agent);
    let stored = stored.ok_or_else(|| not_found_status("agent", agent, "agent list"))?;
    let effective = config::effective_document(documents, &Arc::new(stored.clone()));
    let Some(Kind::Agent(agent)) = &effective.kind else { return Ok(false) };
    if number.is_empty() {
        return Ok(!agent.calls_out.is_empty());
    }
    Ok(match documents.centre_of(tenant.wire_name()).and_then(|it| it.kind.as_ref()) {
        Some(Kind::Centre(centre)) => acd::may_forward_to(centre, &agent.calls_out, number),
        _ => acd::may_forward_to(&Centre::default(), &agent.calls_out, number),
    })
}

async fn local_documents(admin: &AdminService) -> Result<Arc<DocumentStore>, Status> {
    admin.querier.shards.queries().document_store().await.ok_or_else(not_loaded_status)
}
