//! Tells the shard whose browsers have come or gone (ADR 0178).
//!
//! An agent's page reports at intervals, and a visitor's widget polls. Only a change enters Raft. A new
//! leader has heard from nobody, so it gives everybody the whole timeout.

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use acd::tenant_views::{TextPresence, VisitorPresence};
use proto::v1::{UpdateTextPresence, VisitorChange, command};
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{lock, tenant_hub::TenantHub};

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// A hidden tab may run its timers only once a minute.
const AGENT_TIMEOUT: Duration = Duration::from_secs(90);
/// A visitor's poll lasts up to 25 seconds, and the next may have to wait for the network.
const VISITOR_TIMEOUT: Duration = Duration::from_secs(35);
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Whom the hub has heard from.
#[derive(Default)]
pub(super) struct Sightings {
    /// Those since the last check.
    new_agents: HashSet<String>,
    new_visitors: HashSet<u64>,
    /// When each of those whom the shard knows was last heard from, or was first missed.
    agents: HashMap<String, Instant>,
    visitors: HashMap<u64, Instant>,
}

impl Sightings {
    pub(super) fn see_agent(&mut self, name: String) {
        self.new_agents.insert(name);
    }

    pub(super) fn see_visitor(&mut self, conversation: u64) {
        self.new_visitors.insert(conversation);
    }

    /// Returns what the shard does not know yet.
    fn compare(&mut self, known: &TextPresence, now: Instant) -> UpdateTextPresence {
        let before = std::mem::take(self);
        let mut update = UpdateTextPresence::default();
        let mut new_agents = before.new_agents;
        for name in &known.agents {
            let is_seen = new_agents.remove(&**name);
            let seen_at = before.agents.get(&**name).filter(|_| !is_seen).copied().unwrap_or(now);
            if now - seen_at >= AGENT_TIMEOUT {
                update.disconnected_agents.push(name.to_string());
            }
            self.agents.insert(name.to_string(), seen_at);
        }
        update.connected_agents.extend(new_agents);

        for &VisitorPresence { conversation: id, is_away, abandon_ms } in &known.visitors {
            let is_seen = before.new_visitors.contains(&id);
            let seen_at = before.visitors.get(&id).filter(|_| !is_seen).copied().unwrap_or(now);
            self.visitors.insert(id, seen_at);
            let gone = abandon_ms.is_some_and(|ms| now - seen_at >= Duration::from_millis(ms));
            let away = gone || (is_away && !is_seen) || now - seen_at >= VISITOR_TIMEOUT;
            if gone || away != is_away {
                update.visitors.push(VisitorChange { conversation: id, away, gone });
            }
        }
        update
    }
}

impl TenantHub {
    /// Runs until this node stops leading the tenant.
    pub(super) async fn follow_presence(&self) -> Result<(), Status> {
        loop {
            sleep(CHECK_INTERVAL).await;
            let known = self.read_shard(|tenant, _| tenant.text_presence()).await?;
            let update = lock(&self.sightings)
                .compare(known.as_ref().unwrap_or(&Default::default()), Instant::now());
            if known.is_some() && update != UpdateTextPresence::default() {
                // After a failure, the next report or the next check finds the same difference.
                let command = command::Kind::UpdateTextPresence(update);
                drop(Box::pin(self.node.shards.submit(self.tenant, command, SUBMIT_TIMEOUT)).await);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_is_disconnected_only_after_a_whole_timeout_of_silence() {
        let mut sightings = Sightings::default();
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        sightings.see_agent("anna".into());
        assert_eq!(sightings.compare(&TextPresence::default(), at(0)).connected_agents, ["anna"]);

        // This leader has never heard from Ben.
        let known = TextPresence { agents: vec!["anna".into(), "ben".into()], visitors: vec![] };
        assert_eq!(sightings.compare(&known, at(2)), UpdateTextPresence::default());
        sightings.see_agent("anna".into());
        assert_eq!(sightings.compare(&known, at(91)), UpdateTextPresence::default());
        assert_eq!(sightings.compare(&known, at(92)).disconnected_agents, ["ben"]);
    }

    #[test]
    fn visitor_goes_away_comes_back_and_abandons() {
        let mut sightings = Sightings::default();
        let start = Instant::now();
        let mut check = |seconds, is_seen: bool, is_away, abandon_ms| {
            if is_seen {
                sightings.see_visitor(7);
            }
            let visitors = vec![VisitorPresence { conversation: 7, is_away, abandon_ms }];
            let known = TextPresence { agents: vec![], visitors };
            let it = sightings.compare(&known, start + Duration::from_secs(seconds));
            it.visitors.first().map(|change| (change.away, change.gone))
        };
        assert_eq!(check(0, false, false, Some(60_000)), None);
        assert_eq!(check(35, false, false, Some(60_000)), Some((true, false)));
        assert_eq!(check(40, true, true, Some(60_000)), Some((false, false)));
        assert_eq!(check(100, false, true, None), None);
        assert_eq!(check(102, false, true, Some(60_000)), Some((true, true)));
    }
}
