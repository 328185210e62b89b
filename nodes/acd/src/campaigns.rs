//! Outbound campaigns. The public queries are being added here:
//! `Tenant::campaign_demand(&self, now: Timestamp) -> api_types::v1::CampaignDemand`,
//! `Tenant::campaign_status(&self, now: Timestamp) -> Vec<api_types::v1::CampaignLiveStatus>` and
//! `Tenant::has_campaigns(&self) -> bool` (true if there is a Campaign document of any mode).
