//! The gRPC services for users: logins, accounts, SCIM, API tokens, preferences and the live updates
//! of their browsers.

mod desk_service;
mod login_audit;
mod preferences_service;
mod scim_service;
mod tokens_service;
mod user_activity;
mod users_service;

use node::{NodeConfig, NodeContext};
use node_api_config::config_manager::ConfigManager;
use node_tasks::{outbound_http_context::OutboundHttpContextBuilder, sso_client::SsoClient};
use proto::v1::{
    live_server::LiveServer, preferences_server::PreferencesServer, scim_server::ScimServer,
    tokens_server::TokensServer, users_server::UsersServer,
};
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use crate::{
    desk_service::DeskService, login_audit::LoginAudit, preferences_service::PreferencesService,
    scim_service::ScimService, tokens_service::TokensService, users_service::UsersService,
};

/// Adds this crate's services and background tasks to a node.
pub fn add_services(
    routes: &mut RoutesBuilder,
    context: &NodeContext,
    config: &NodeConfig,
    manager: &ConfigManager,
    tasks: &mut JoinSet<()>,
) {
    let NodeContext { shards, authenticator, dispatcher, .. } = context;

    let contexts = OutboundHttpContextBuilder::new(config, shards.clone());
    let sso = SsoClient::new(dispatcher.clone(), contexts);
    let audit = LoginAudit::new(shards.clone());
    tasks.spawn(audit.clone().write_failures(dispatcher.clone()));
    tasks.spawn(user_activity::store(authenticator.clone(), shards.clone()));
    let desk = DeskService::new(context, sso, audit);
    routes.add_service(LiveServer::new(desk.live_service()));
    routes.add_service(desk.clone());

    routes.add_service(ScimServer::new(ScimService::new(manager.clone(), authenticator.clone())));
    let users = UsersService::new(manager.clone(), desk, authenticator.clone());
    routes.add_service(UsersServer::new(users));

    let tokens = TokensService { shards: shards.clone(), authenticator: authenticator.clone() };
    routes.add_service(TokensServer::new(tokens));
    routes.add_service(PreferencesServer::new(PreferencesService { shards: shards.clone() }));
}
