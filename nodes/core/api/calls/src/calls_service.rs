//! Implements the `Calls` gRPC service, with which a CRM places calls (ADR 0128).

use std::sync::Arc;

use api_types::TenantName;
use auth::AuthenticatedUser;
use node::{acd_proto_conversion::id_to_hex, random_u64, rbac::requester_name};
use node_api::{
    access_control::TenantAccessLevel, request_times::RequestTimes, tenant_scope::TenantScope,
};
use prost::Message as _;
use proto::v1::{
    CallVariable, OriginateCall, PlaceCallRequest, PlacedCall, calls_server::Calls, command::Kind,
};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Request, Response, Status};

use crate::{admin_service::AdminService, user_commands::check_variables};

/// The maximum size of `to`, `request_id` and the names in a request.
const TEXT_BYTES_MAX: usize = 255;

/// The implementation of the `Calls` gRPC service.
pub(crate) struct CallsService(pub(crate) AdminService);

#[async_macros::grpc_service]
impl Calls for CallsService {
    async fn place_call(
        &self,
        request: Request<PlaceCallRequest>,
    ) -> Result<Response<PlacedCall>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let by = requester_name(&request, &request.get_ref().by);
        let user = request.extensions().get::<Arc<AuthenticatedUser>>().cloned();
        let own_name = user.filter(|user| !user.is_api_token()).map(|user| user.name.clone());
        let querier = &self.0.querier;
        let mut request = request.into_inner();
        request.agent = querier.resolve_login_name(&scope, request.agent).await;
        let times = RequestTimes::new(&querier.shards, scope.tenant_or_default());
        request.at_ms = times.future("at", &request.at, request.at_ms).await?;
        let mut command = originate_command(request, by, own_name)?;

        if command.queue.is_empty() {
            access.require_agent(&command.agent)?;
        } else {
            access.require_callback_request(&command.queue)?;
        }

        let (shard, tenant) = self.tenant_of(&scope, &command.agent).await?;
        let documents = querier.shards.queries().document_store().await;
        command.country = documents.and_then(|documents| documents.country_of(tenant.wire_name()));

        let id = random_u64().map_err(|_| Status::internal("cannot generate a call ID"))?;
        command.call = id;
        let call = match querier.submit(shard, Kind::OriginateCall(command)).await {
            Ok(()) => id_to_hex(id),
            // The shard has recognised a repetition, and names the call of the first request.
            Err(status) if status.code() == Code::AlreadyExists => status.message().to_owned(),
            Err(status) => return Err(status),
        };
        Ok(Response::new(PlacedCall { call }))
    }
}

impl CallsService {
    /// Returns the number and the name of the agent's tenant. A callback belongs to the tenant that
    /// the request selects.
    async fn tenant_of(
        &self,
        scope: &TenantScope,
        agent: &str,
    ) -> Result<(u32, TenantName), Status> {
        let querier = &self.0.querier;
        if !agent.is_empty() {
            let (shard, agent) = querier.agent(scope, agent.to_owned()).await?;
            return Ok((shard, TenantName::new(&agent.tenant).into_owned()));
        }

        let scope = TenantScope::for_tenant(scope.tenant_or_default());
        let row = querier.tenants(&scope).await?.pop();
        let row = row.ok_or_else(|| Status::not_found("there is no such tenant"))?;
        Ok((row.number, row.tenant_name().into_owned()))
    }
}

/// Checks a request and converts it to a command, which still lacks its call ID and country.
/// `own_name` is the logged-in user, whose call it is unless the request names an agent or a queue.
fn originate_command(
    request: PlaceCallRequest,
    by: String,
    own_name: Option<String>,
) -> Result<OriginateCall, Status> {
    let PlaceCallRequest {
        mut agent, queue, to, variables, auto_answer, request_id, at_ms, ..
    } = request;
    if agent.is_empty() && queue.is_empty() {
        agent = own_name.clone().unwrap_or_default();
    }
    if agent.is_empty() == queue.is_empty() {
        return Err(Status::invalid_argument(
            "set either agent, to place a call, or queue, to request a callback",
        ));
    }
    if at_ms != 0 && queue.is_empty() {
        return Err(Status::invalid_argument(
            "at is the time of a callback; set queue instead of agent",
        ));
    }
    if to.trim().is_empty() {
        return Err(Status::invalid_argument("to is empty; set it to the phone number to call"));
    }
    let texts = [("agent", &agent), ("queue", &queue), ("to", &to), ("request_id", &request_id)];
    if let Some((field, _)) = texts.iter().find(|(_, text)| text.len() > TEXT_BYTES_MAX) {
        return Err(Status::invalid_argument(format!(
            "{field} is too long; it can have up to {TEXT_BYTES_MAX} bytes"
        )));
    }

    // A map has no order, but a repetition must have the same digest.
    let mut variables: Vec<CallVariable> =
        variables.into_iter().map(|(name, value)| CallVariable { name, value }).collect();
    variables.sort_by(|one, other| one.name.cmp(&other.name));
    check_variables(&variables)?;

    let prefer_browser = own_name.is_some_and(|name| name == agent);
    let mut command = OriginateCall {
        agent,
        queue,
        to,
        variables,
        auto_answer,
        prefer_browser,
        by,
        ..OriginateCall::default()
    };
    if !request_id.is_empty() {
        // The key, which is not stored, keeps the digest from revealing the phone number.
        command.request_digest = digest(&request_id, &command.encode_to_vec());
        command.request_key = digest(&request_id, command.by.as_bytes());
    }
    // A time such as `+2h` differs in a repeated request, so it is not part of the digest.
    Ok(OriginateCall { at_ms, ..command })
}

/// Hashes an idempotency key with other data. The result is never 0, which means "no key".
fn digest(key: &str, data: &[u8]) -> u64 {
    let hash = Sha256::new().chain_update(Sha256::digest(key)).chain_update(data).finalize();
    hash.iter().take(8).fold(0, |number, byte| (number << 8) | u64::from(*byte)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request() -> PlaceCallRequest {
        let variables = (0..10).map(|index| (format!("v{index}"), "1".to_owned())).collect();
        let (agent, to, request_id) = ("anna".into(), "+4930555123".into(), "key".into());
        PlaceCallRequest { agent, to, request_id, variables, ..PlaceCallRequest::default() }
    }

    fn hashes(request: PlaceCallRequest, by: &str) -> (u64, u64) {
        let command =
            originate_command(request, by.to_owned(), None).expect("the request is valid");
        (command.request_key, command.request_digest)
    }

    #[test]
    fn idempotency_key_belongs_to_one_client_and_one_request() {
        let (key, digest) = hashes(request(), "crm");
        assert_eq!(hashes(request(), "crm"), (key, digest));
        assert_ne!(hashes(request(), "shop").0, key);

        let other_number =
            hashes(PlaceCallRequest { to: "+4930555124".into(), ..request() }, "crm");
        assert!(other_number.0 == key && other_number.1 != digest);
        let without_key = PlaceCallRequest { request_id: String::new(), ..request() };
        assert_eq!(hashes(without_key, "crm"), (0, 0));
    }

    #[test]
    fn only_a_logged_in_user_may_omit_the_agent() {
        let anonymous = || PlaceCallRequest { agent: String::new(), ..request() };
        let own = originate_command(anonymous(), "ben".into(), Some("ben".into()));
        let own = own.expect("the request is valid");
        assert_eq!((own.agent.as_str(), own.prefer_browser), ("ben", true));

        let refusal = originate_command(anonymous(), "crm".into(), None).map(drop);
        assert_eq!(refusal.map_err(|status| status.code()), Err(Code::InvalidArgument));
    }
}
