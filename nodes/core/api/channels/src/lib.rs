//! The gRPC services for web chat, SMS, e-mail, outbound campaigns and agent assist.

mod assist_service;
mod campaigns_service;
mod chat_service;
mod conversations_service;
mod sms_service;

use node::{NodeConfig, NodeContext, grpc_metadata::MESSAGE_BYTES_MAX};
use node_tasks::{conversation_hub::ConversationHubs, sms_delivery::SmsTasks};
use proto::v1::{
    assist_server::AssistServer, campaigns_server::CampaignsServer, chat_server::ChatServer,
    conversation_hub_server::ConversationHubServer, conversations_server::ConversationsServer,
    sms_server::SmsServer,
};
use tonic::service::RoutesBuilder;

use crate::{
    assist_service::AssistService,
    campaigns_service::CampaignsService,
    chat_service::ChatService,
    conversations_service::{ConversationHubService, ConversationsService},
    sms_service::SmsService,
};

/// Adds this crate's services to a node.
pub fn add_services(
    routes: &mut RoutesBuilder,
    context: &NodeContext,
    config: &NodeConfig,
    hubs: &ConversationHubs,
) {
    let NodeContext { shards, dispatcher, authenticator, .. } = context;

    let campaigns = CampaignsServer::new(CampaignsService::new(shards.clone(), dispatcher.clone()));
    routes.add_service(campaigns.max_decoding_message_size(MESSAGE_BYTES_MAX));
    let sms = SmsTasks::new(config, shards, dispatcher);
    routes.add_service(SmsServer::new(SmsService { tasks: sms }));

    let chat = ChatService::new(config, shards, authenticator.clone(), hubs.clone());
    routes.add_service(ChatServer::new(chat).max_decoding_message_size(MESSAGE_BYTES_MAX));
    let conversations = ConversationsService::new(hubs.clone(), shards, dispatcher.clone());
    let conversations = ConversationsServer::new(conversations);
    routes.add_service(conversations.max_decoding_message_size(MESSAGE_BYTES_MAX));
    routes.add_service(AssistServer::new(AssistService::new(hubs.clone(), shards, dispatcher)));
    let hubs = ConversationHubServer::new(ConversationHubService(hubs.clone()));
    routes.add_service(hubs.max_decoding_message_size(MESSAGE_BYTES_MAX));
}
