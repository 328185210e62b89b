//! Adds the display names of queues, agents and schedules to query replies. The names are stored
//! only in the cluster's configuration (shard 0), not in the tenant state that the replies come
//! from.

use config::DocumentStore;
use proto::v1::{AgentInfo, AgentList, QueueInfo, QueueList, peer_query_reply::PeerQueryResult};

use crate::cluster_querier::ClusterQuerier;

impl ClusterQuerier {
    /// Adds display names to query replies, using this node's copy of the configuration. If it has
    /// none, the replies are left unchanged.
    pub(crate) async fn add_display_names(&self, replies: &mut [PeerQueryResult]) {
        use PeerQueryResult::{Agent, Agents, Queue, Queues, Schedules};
        if !matches!(
            replies.first(),
            Some(Queues(_) | Queue(_) | Agents(_) | Agent(_) | Schedules(_))
        ) {
            return;
        }
        if let Some(documents) = self.shards.queries().document_store().await {
            replies.iter_mut().for_each(|reply| fill(&documents, reply));
        }
    }
}

fn fill(documents: &DocumentStore, reply: &mut PeerQueryResult) {
    let queue = |info: &mut QueueInfo| {
        info.title = documents.title("Queue", &info.tenant, &info.name).to_owned()
    };
    let agent = |info: &mut AgentInfo| {
        info.title = documents.title("Agent", &info.tenant, &info.name).to_owned()
    };
    match reply {
        PeerQueryResult::Queues(QueueList { queues }) => queues.iter_mut().for_each(queue),
        PeerQueryResult::Queue(detail) => detail.info.iter_mut().for_each(queue),
        PeerQueryResult::Agents(AgentList { agents }) => agents.iter_mut().for_each(agent),
        PeerQueryResult::Agent(info) => agent(info),
        PeerQueryResult::Schedules(list) => {
            for info in &mut list.schedules {
                info.title = documents.title("Schedule", &info.tenant, &info.name).to_owned();
            }
        }
        _ => {}
    }
}
