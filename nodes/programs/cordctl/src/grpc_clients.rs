//! The generated gRPC clients that cordctl uses, with the largest response that each accepts.

use proto::v1;
use tonic::transport::Channel;

const MIB: usize = 1024 * 1024;

/// A client of one of a node's gRPC services.
pub trait GrpcClient {
    /// Creates the client on the channel to a node.
    fn connect(channel: Channel) -> Self;
}

/// A request with its own client settings, such as a backup, receives the channel itself.
impl GrpcClient for Channel {
    fn connect(channel: Channel) -> Self {
        channel
    }
}

/// Implements [`GrpcClient`] for generated clients, which share no trait.
macro_rules! impl_grpc_client {
    ($($client:ty => $response_bytes_max:expr,)+) => {$(
        impl GrpcClient for $client {
            fn connect(channel: Channel) -> Self {
                Self::new(channel).max_decoding_message_size($response_bytes_max)
            }
        }
    )+};
}

impl_grpc_client! {
    v1::admin_client::AdminClient<Channel> => 256 * MIB,
    v1::agents_client::AgentsClient<Channel> => 4 * MIB,
    v1::switches_client::SwitchesClient<Channel> => 64 * MIB,
    v1::alerts_client::AlertsClient<Channel> => 64 * MIB,
    v1::assist_client::AssistClient<Channel> => 64 * MIB,
    v1::audit_log_client::AuditLogClient<Channel> => 16 * MIB,
    v1::audit_trail_client::AuditTrailClient<Channel> => 64 * MIB,
    v1::calls_client::CallsClient<Channel> => 4 * MIB,
    v1::campaigns_client::CampaignsClient<Channel> => usize::MAX,
    v1::cluster_client::ClusterClient<Channel> => 4 * MIB,
    v1::conversations_client::ConversationsClient<Channel> => 64 * MIB,
    v1::desk_client::DeskClient<Channel> => 4 * MIB,
    v1::doctor_client::DoctorClient<Channel> => 4 * MIB,
    v1::document_changes_client::DocumentChangesClient<Channel> => 64 * MIB,
    v1::erasure_client::ErasureClient<Channel> => 4 * MIB,
    v1::flow_drafts_client::FlowDraftsClient<Channel> => usize::MAX,
    v1::flows_client::FlowsClient<Channel> => 4 * MIB,
    v1::forecasts_client::ForecastsClient<Channel> => 16 * MIB,
    v1::history_client::HistoryClient<Channel> => 4 * MIB,
    v1::history_database_client::HistoryDatabaseClient<Channel> => 4 * MIB,
    v1::messages_client::MessagesClient<Channel> => 4 * MIB,
    v1::quality_client::QualityClient<Channel> => 4 * MIB,
    v1::recordings_client::RecordingsClient<Channel> => usize::MAX,
    v1::retention_client::RetentionClient<Channel> => 4 * MIB,
    v1::secrets_client::SecretsClient<Channel> => 4 * MIB,
    v1::shifts_client::ShiftsClient<Channel> => 16 * MIB,
    v1::sms_client::SmsClient<Channel> => usize::MAX,
    v1::sounds_client::SoundsClient<Channel> => 4 * MIB,
    v1::staffing_client::StaffingClient<Channel> => 16 * MIB,
    v1::tenants_client::TenantsClient<Channel> => 4 * MIB,
    v1::tokens_client::TokensClient<Channel> => 4 * MIB,
    v1::transcripts_client::TranscriptsClient<Channel> => usize::MAX,
    v1::users_client::UsersClient<Channel> => 4 * MIB,
    v1::webhooks_client::WebhooksClient<Channel> => usize::MAX,
}
