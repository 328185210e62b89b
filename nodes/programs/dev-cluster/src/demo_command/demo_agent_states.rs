//! Keeps the demo's simulated agents logged in and ready for calls. If the cluster makes one of
//! them not ready, for example after a missed call, this module makes them ready again. A not-ready
//! state that a user has set is left alone. It also watches whether a campaign needs the agents.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use mtls::{ClusterTls, ExpectedServerIdentity};
use proto::v1::{
    AgentChange, AgentInfo, ChangeAgentRequest, ListAgentsRequest, ListCampaignsRequest,
    admin_client::AdminClient, campaigns_client::CampaignsClient,
};
use tokio::time::sleep;
use tonic::transport::{Channel, Endpoint};

use super::AGENTS;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Timeout of a gRPC request to one node, after which the next node is tried.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The not-ready reasons that the cluster sets by itself, as opposed to those that users set.
const AUTOMATIC_REASONS: [&str; 2] = ["rona", "unreachable"];

/// Runs forever, setting the demo's simulated agents back to ready when needed. It sends its
/// requests to whichever of `nodes` responds.
pub(crate) async fn keep_agents_ready(tls: &ClusterTls, nodes: &[String]) {
    // On the first pass, make every agent ready regardless of the state left by an earlier run.
    let mut is_first_pass = true;
    for node in nodes.iter().cycle() {
        while update_agents(tls, node, is_first_pass).await.is_ok() {
            is_first_pass = false;
            sleep(POLL_INTERVAL).await;
        }
        sleep(POLL_INTERVAL / 4).await;
    }
}

/// Runs forever, and keeps `is_running` true while a campaign with agents is running.
pub(crate) async fn watch_campaigns(tls: &ClusterTls, nodes: &[String], is_running: &AtomicBool) {
    for node in nodes.iter().cycle() {
        while let Ok(found) = has_running_campaign(tls, node).await {
            is_running.store(found, Ordering::Relaxed);
            sleep(POLL_INTERVAL).await;
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn has_running_campaign(tls: &ClusterTls, node: &str) -> anyhow::Result<bool> {
    let mut client = CampaignsClient::new(connect(tls, node).await?);
    let campaigns = client.list_campaigns(ListCampaignsRequest {}).await?.into_inner().campaigns;
    Ok(campaigns.iter().any(|campaign| campaign.state == "running" && !campaign.queue.is_empty()))
}

async fn update_agents(tls: &ClusterTls, node: &str, is_first_pass: bool) -> anyhow::Result<()> {
    let mut admin = AdminClient::new(connect(tls, node).await?);
    for agent in demo_agents(&mut admin).await? {
        let wanted = match agent.state.as_str() {
            "logged-out" if is_first_pass => Some(AgentChange::LogIn),
            "not-ready" if is_first_pass || AUTOMATIC_REASONS.contains(&agent.reason.as_str()) => {
                Some(AgentChange::Ready)
            }
            _ => None,
        };
        if let Some(change) = wanted {
            change_agent(&mut admin, &agent.name, change).await?;
        }
        if wanted == Some(AgentChange::LogIn) {
            change_agent(&mut admin, &agent.name, AgentChange::Ready).await?;
        }
    }
    Ok(())
}

/// Logs out the demo agents, so that they are not rung while their phones are not running.
pub(crate) async fn log_out(tls: &ClusterTls, node: &str) -> anyhow::Result<()> {
    let mut admin = AdminClient::new(connect(tls, node).await?);
    for agent in demo_agents(&mut admin).await?.iter().filter(|agent| agent.state != "logged-out") {
        change_agent(&mut admin, &agent.name, AgentChange::LogOut).await?;
    }
    Ok(())
}

async fn connect(tls: &ClusterTls, node: &str) -> anyhow::Result<Channel> {
    connect_with_timeout(tls, node, REQUEST_TIMEOUT).await
}

/// Connects to a node, which must answer each request within `timeout`.
pub(super) async fn connect_with_timeout(
    tls: &ClusterTls,
    node: &str,
    timeout: Duration,
) -> anyhow::Result<Channel> {
    let endpoint = Endpoint::from_shared(format!("http://{node}"))?
        .connect_timeout(REQUEST_TIMEOUT)
        .timeout(timeout);
    Ok(tls.connect(&endpoint, ExpectedServerIdentity::AnyNode).await?)
}

async fn demo_agents(admin: &mut AdminClient<Channel>) -> anyhow::Result<Vec<AgentInfo>> {
    let agents = admin.list_agents(ListAgentsRequest::default()).await?.into_inner().agents;
    Ok(agents.into_iter().filter(|agent| AGENTS.contains(&agent.name.as_str())).collect())
}

async fn change_agent(
    admin: &mut AdminClient<Channel>,
    name: &str,
    change: AgentChange,
) -> anyhow::Result<()> {
    let request = ChangeAgentRequest {
        name: name.to_owned(),
        change: change.into(),
        ..ChangeAgentRequest::default()
    };
    admin.change_agent(request).await?;
    Ok(())
}
