//! The `Desk` gRPC service, which provides logins and live updates to the desk web application for
//! agents and supervisors. The desk web server forwards each request with its user's session, which
//! `SessionAuthLayer` has verified.
//!
//! The service is written by hand rather than generated, so that an update is encoded once for all
//! subscribers.

mod agent_call_details;
mod agent_call_history;
mod browser_update_streams;
mod display_name_lookup;
mod ivr_path;
mod live_state_feed;
mod live_update_visibility;
pub(crate) mod login_passwords;
mod notices_and_wallboards;
mod password_login;
mod sso_login;
mod stream_limits;
mod tab_streams;
mod tenant_feeds;
mod tenant_tabs;
#[cfg(test)]
mod tests;

use std::{
    convert::Infallible,
    net::IpAddr,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use api_types::TenantName;
use api_types::token_scopes::Scope;
use auth::{AuthenticatedUser, Authenticator};
use config::DocumentAccess;
use mtls::{AccessRole, BROWSER_ADDRESS_HEADER, GrpcCaller};
use node::{
    NodeContext, monotonic_clock::now_ms, rbac::requester_name, secret_encryption::SecretEncryption,
};
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::ClusterQuerier,
    grpc_errors::not_found_status, stream_guard::StreamGuard,
};
use node_tasks::sso_client::SsoClient;
use proto::{
    codec::WireCodec,
    unary,
    v1::{
        CreateEmbedSessionRequest, EndSessionRequest, EndSessions, GetSessionRequest, Session,
        SessionsEnded, WatchDeskRequest, directory_entry::Kind,
    },
};
use tokio::time::{Instant, sleep};
use tonic::{
    Request, Response, Status,
    body::Body,
    codegen::{BoxFuture, http},
    server::{Grpc, NamedService},
};
use tower::{Service, service_fn};

use crate::login_audit::LoginAudit;
use browser_update_streams::BrowserUpdateStreams;
use tab_streams::LiveService;
use tenant_feeds::TenantFeeds;

/// Timeout for committing a change to the replicated cluster directory (shard 0).
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum wait for this node's replica to apply a committed change.
const LOCAL_APPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// The role name that is reported for a wallboard link. No user has this role.
const WALLBOARD_ROLE: &str = "screen";
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The implementation of the `Desk` gRPC service.
#[derive(Clone)]
pub(crate) struct DeskService {
    authenticator: Authenticator,
    querier: ClusterQuerier,
    sso: Arc<SsoClient>,
    audit: LoginAudit,
    encryption: SecretEncryption,
    streams: BrowserUpdateStreams,
    live: Arc<LiveService>,
}

impl DeskService {
    pub(crate) fn new(context: &NodeContext, sso: SsoClient, audit: LoginAudit) -> Self {
        let authenticator = context.authenticator.clone();
        let shards = context.shards.clone();
        let stopping = context.records.stopping();
        let feeds = TenantFeeds::new(shards.clone());
        let live = LiveService::new(authenticator.clone(), feeds.clone(), stopping.clone());
        let streams = BrowserUpdateStreams::new(authenticator.clone(), feeds, stopping);
        Self {
            authenticator,
            querier: ClusterQuerier { shards },
            sso: Arc::new(sso),
            audit,
            encryption: context.encryption.clone(),
            streams,
            live: Arc::new(live),
        }
    }

    /// Returns the `Live` service, which shares this service's subscriptions to shard leaders.
    pub(crate) fn live_service(&self) -> LiveService {
        LiveService::clone(&self.live)
    }

    async fn get_session(
        self,
        request: Request<GetSessionRequest>,
    ) -> Result<Response<Session>, Status> {
        let user = logged_in(&request)?;
        let idle_ms = u64::from(request.get_ref().idle_seconds) * 1_000;
        let (token, until_ms) = match self.authenticator.renew_session(&user, idle_ms, now_ms())? {
            Some((claim, token)) => (token, claim.until_ms),
            None => (String::new(), user.session.until_ms),
        };
        self.session(&user, token, until_ms).map(Response::new)
    }

    async fn create_embed_session(
        self,
        request: Request<CreateEmbedSessionRequest>,
    ) -> Result<Response<Session>, Status> {
        let user = logged_in(&request)?;
        let CreateEmbedSessionRequest { tenant, origin } = request.into_inner();
        let (embedded, token) =
            self.authenticator.begin_embed_session(&user, TenantName::new(&tenant), &origin)?;
        self.session(&embedded, token, embedded.session.until_ms).map(Response::new)
    }

    fn session(
        &self,
        user: &AuthenticatedUser,
        token: String,
        until_ms: u64,
    ) -> Result<Session, Status> {
        let centre = user.tenant_settings();
        let ends_at_ms = user.session_end_ms();
        let policy = centre.and_then(|centre| centre.login_policy.as_ref());
        let role =
            if user.is_wallboard() { WALLBOARD_ROLE.to_owned() } else { user.role.to_string() };
        let (queues, text_queues) = agent_call_details::queues_by_channel(user);
        Ok(Session {
            token,
            name: user.name.clone(),
            tenant: user.tenant.wire_name().to_owned(),
            embed_origin: user.embed_origin().unwrap_or_default().to_owned(),
            title: user.title().to_owned(),
            login_name: user.login_name().to_owned(),
            role,
            team: user.team().to_owned(),
            supervised_teams: user.supervised_teams().to_vec(),
            role_units: user.units().to_vec(),
            scopes: user.scopes().to_vec(),
            until_ms,
            phone: self.authenticator.phone_credentials(user, until_ms)?,
            breaks: centre.map(|centre| centre.breaks.clone()).unwrap_or_default(),
            results: centre.map(|centre| centre.results.clone()).unwrap_or_default(),
            zone: user.zone(),
            cluster_version: self.authenticator.cluster_version()?,
            queues: queues.into_iter().map(|queue| (queue.name, queue.title)).collect(),
            destinations: user.titles_of("Destination").collect(),
            text_queues,
            queue_dispositions: agent_call_details::queue_dispositions(user),
            has_sms_provider: user.has_sms_provider(),
            needs_setup: user.needs_setup(),
            at_ms: now_ms(),
            idle_timeout_minutes: policy
                .filter(|_| ends_at_ms > 0)
                .map_or(0, |it| it.idle_timeout_minutes),
            ends_at_ms,
            challenge: None,
        })
    }

    async fn end_session(
        self,
        request: Request<EndSessionRequest>,
    ) -> Result<Response<SessionsEnded>, Status> {
        let by = requester_name(&request, "");
        let asked = request.get_ref().name.clone();
        let end = match (logged_in(&request), asked.as_str()) {
            (Ok(user), "") if user.is_api_token() => {
                return Err(Status::failed_precondition(
                    "an API token has no session to end; revoke it with `cordctl token revoke`",
                ));
            }
            (Ok(user), "") => EndSessions { name: user.name.clone(), session: user.session.id, by },
            (Err(status), "") => return Err(status),
            (user, name) => {
                authorize_end_sessions(&request, user.ok().as_deref(), name)?;
                EndSessions { name: name.to_owned(), session: 0, by }
            }
        };
        self.querier.commit(Kind::EndSessions(end)).await?;
        // If users end their own sessions, wait briefly until this node's replica has applied that.
        // Their next request to this node is then rejected.
        if let Ok(user) = logged_in(&request) {
            let deadline = Instant::now() + LOCAL_APPLY_TIMEOUT;
            let ends_own_session = asked.is_empty() || asked == user.name;
            while ends_own_session
                && !self.authenticator.is_revoked(&user.session)
                && Instant::now() < deadline
            {
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(Response::new(SessionsEnded {}))
    }

    async fn watch_desk(
        self,
        request: Request<WatchDeskRequest>,
    ) -> Result<Response<browser_update_streams::EncodedUpdateStream>, Status> {
        let updates = self.streams.open(&request)?;
        Ok(Response::new(StreamGuard::of(&request).apply(updates)))
    }

    fn dispatch(self, request: http::Request<Body>) -> BoxFuture<http::Response<Body>, Infallible> {
        let server = unary::Server::new(WireCodec::default());
        macro_rules! unary {
            ($method:ident) => {
                unary::serve(server, Arc::new(self), request, |desk, request| {
                    Box::pin(desk.clone().$method(request))
                })
            };
        }
        match request.uri().path() {
            "/cordboard.v1.Desk/LogIn" => unary!(log_in),
            "/cordboard.v1.Desk/ListLogIns" => unary!(list_log_ins),
            "/cordboard.v1.Desk/BeginLogIn" => unary!(begin_log_in),
            "/cordboard.v1.Desk/EndLogIn" => unary!(end_log_in),
            "/cordboard.v1.Desk/GetSession" => unary!(get_session),
            "/cordboard.v1.Desk/CreateEmbedSession" => unary!(create_embed_session),
            "/cordboard.v1.Desk/EndSession" => unary!(end_session),
            "/cordboard.v1.Desk/ResetSso" => unary!(reset_sso),
            "/cordboard.v1.Desk/ChangePassword" => unary!(change_password),
            "/cordboard.v1.Desk/SetPassword" => unary!(set_password),
            "/cordboard.v1.Desk/GetPasswordStatus" => unary!(get_password_status),
            "/cordboard.v1.Desk/AwaitPassword" => unary!(await_password),
            "/cordboard.v1.Desk/GetDisposition" => unary!(get_disposition),
            "/cordboard.v1.Desk/ListRecentCalls" => unary!(list_recent_calls),
            "/cordboard.v1.Desk/GetDisplayNames" => unary!(get_display_names),
            "/cordboard.v1.Desk/GetCallCard" => unary!(get_call_card),
            "/cordboard.v1.Desk/SetNotice" => unary!(set_notice),
            "/cordboard.v1.Desk/ListScreens" => unary!(list_screens),
            "/cordboard.v1.Desk/SetScreen" => unary!(set_screen),
            // The updates are already encoded, so that one encoding serves many subscribers.
            "/cordboard.v1.Desk/WatchDesk" => Box::pin(async move {
                let watch = service_fn(move |asked| self.clone().watch_desk(asked));
                Ok(Grpc::new(WireCodec::default()).server_streaming(watch, request).await)
            }),
            _ => Box::pin(async { Ok(Status::unimplemented("unknown gRPC method").into_http()) }),
        }
    }
}

impl NamedService for DeskService {
    const NAME: &'static str = "cordboard.v1.Desk";
}

impl Service<http::Request<Body>> for DeskService {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        self.clone().dispatch(request)
    }
}

/// Returns the logged-in user of a request.
pub(crate) fn logged_in<T>(request: &Request<T>) -> Result<Arc<AuthenticatedUser>, Status> {
    let user = request.extensions().get::<Arc<AuthenticatedUser>>().cloned();
    user.ok_or_else(|| {
        Status::unauthenticated("this request requires a login session; log in first")
    })
}

/// Returns the IP address of a login attempt: the browser's address, which the desk web server
/// passes in a header, or else the address of the gRPC connection.
pub(crate) fn browser_address<T>(request: &Request<T>) -> Option<IpAddr> {
    let header = request
        .metadata()
        .get(BROWSER_ADDRESS_HEADER)
        .and_then(|header| header.to_str().ok()?.parse().ok());
    header.or_else(|| request.extensions().get::<GrpcCaller>()?.address.map(|address| address.ip()))
}

/// Checks who may end all sessions of a user: the user, an admin, or an agent's supervisor.
fn authorize_end_sessions<T>(
    request: &Request<T>,
    user: Option<&AuthenticatedUser>,
    name: &str,
) -> Result<(), Status> {
    let Some(user) = user else {
        let caller = request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required);
        let is_allowed = caller.is_none_or(|caller| {
            matches!(caller.role(), AccessRole::Admin | AccessRole::Supervisor)
        });
        return if is_allowed {
            Ok(())
        } else {
            Err(Status::permission_denied(
                "only supervisors and admins may end another user's sessions",
            ))
        };
    };
    let target_role =
        user.role_of(name).ok_or_else(|| not_found_status("agent", name, "agent list"))?;
    let is_allowed = match user.role {
        _ if user.name == name => true,
        _ if !Scope::Users.is_granted(user.scopes()) => false,
        AccessRole::Admin => user.access_to_named("Agent", name) == DocumentAccess::Change,
        AccessRole::Supervisor => {
            target_role == AccessRole::Agent && TenantAccessLevel::of(request).has_agent(name)
        }
        _ => false,
    };
    if is_allowed {
        Ok(())
    } else {
        Err(Status::permission_denied(format!(
            "{} is not allowed to end the sessions of {name}",
            user.name
        )))
    }
}
