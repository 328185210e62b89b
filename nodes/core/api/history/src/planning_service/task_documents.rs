//! Chooses the configuration that a planning task carries. It has only the fields that planning reads,
//! so no credentials reach a worker this way.

use std::collections::HashSet;

use node_api::access_control::TenantAccessLevel;
use proto::v1::{Agent, Centre, Document, Inbox, Number, Queue, document::Kind};
use tonic::Status;

use super::Requester;

/// The kinds of document that the forecast calls depend on.
pub(super) const DEMAND_KINDS: &[&str] = &["Queue", "Schedule", "Calendar", "Zone"];
/// The kinds of document that a plan with its agents reads, and those that a simulation reads as well.
pub(super) const FORECAST_KINDS: &[&str] =
    &["Queue", "Agent", "Schedule", "Calendar", "Zone", "Centre", "Number", "Inbox"];
pub(super) const SIMULATION_KINDS: &[&str] = &["Skill"];

impl Requester {
    /// Adds the tenant's routing documents of some kinds. With 10,000 agents, that is too slow for the
    /// thread that serves requests.
    pub(super) async fn with_routing(mut self, kinds: &'static [&str]) -> Result<Self, Status> {
        let add = move || {
            for stored in kinds.iter().flat_map(|kind| self.documents.of_kind_named(kind)) {
                let Some(kind) = &stored.kind else { continue };
                // All tenants share the rules of time zones.
                if stored.tenant != self.tenant.wire_name() && !matches!(kind, Kind::Zone(_)) {
                    continue;
                }
                if let Kind::Queue(queue) = kind
                    && self.access.has_queue(&queue.name)
                {
                    self.task.visible_queues.push(queue.name.clone());
                }
                let kind = self.routing_fields(kind);
                self.task.documents.push(Document { kind, ..Document::default() });
            }
            self
        };
        let added = tokio::task::spawn_blocking(add).await;
        added.map_err(|_| Status::unavailable("the node is stopping"))
    }

    /// Adds the agents whom the user may see, or only one of them, or only one team's.
    pub(super) fn with_agents(mut self, agent: &str, team: &str) -> Result<Self, Status> {
        if !team.is_empty() {
            self.require_document("Team", team)?;
        }
        let find = |name: &str| self.documents.find("Agent", self.tenant.wire_name(), name);
        let candidates: Vec<&Document> = match &self.access {
            _ if !agent.is_empty() => {
                self.access.require_agent(agent)?;
                self.require_document("Agent", agent)?;
                find(agent).into_iter().collect()
            }
            TenantAccessLevel::Teams(user) | TenantAccessLevel::Own(user) => {
                let others = user.supervised_agents().filter(|name| *name != user.name);
                others.chain([user.name.as_str()]).filter_map(find).collect()
            }
            TenantAccessLevel::All => {
                let all = self.documents.of_kind_named("Agent").map(|document| &**document);
                all.filter(|document| document.tenant == self.tenant.wire_name()).collect()
            }
        };

        let selected = candidates.into_iter().filter_map(|document| match &document.kind {
            Some(Kind::Agent(it)) if self.access.has_agent(&it.name) => {
                (team.is_empty() || it.team == team).then(|| names_only(it, &document.title))
            }
            _ => None,
        });
        self.task.documents = selected.collect();
        Ok(self)
    }

    /// Keeps only these of the task's agents, unless the list is empty.
    pub(super) fn only_agents(mut self, names: &[String]) -> Self {
        let names: HashSet<&String> = names.iter().collect();
        let is_named =
            |it: &Document| matches!(&it.kind, Some(Kind::Agent(it)) if names.contains(&it.name));
        self.task.documents.retain(|document| names.is_empty() || is_named(document));
        self
    }

    /// Adds the names and channels of the queues whose forecasts the user may change.
    pub(super) fn with_own_queues(mut self) -> Self {
        let has_all = matches!(self.access, TenantAccessLevel::All);
        for stored in self.documents.of_kind_named("Queue") {
            if let Some(Kind::Queue(queue)) = &stored.kind
                && stored.tenant == self.tenant.wire_name()
                && (has_all || self.access.owns_queue(&queue.name))
            {
                let names =
                    Queue { name: queue.name.clone(), channel: queue.channel, ..Queue::default() };
                let kind = Some(Kind::Queue(Box::new(names)));
                self.task.documents.push(Document {
                    kind,
                    title: stored.title.clone(),
                    ..Document::default()
                });
            }
        }
        self
    }

    fn routing_fields(&self, kind: &Kind) -> Option<Kind> {
        Some(match kind {
            Kind::Agent(agent) if agent.deactivated => return None,
            // A plan is about other days, so it ignores today's temporary assignments.
            Kind::Agent(agent) => {
                let Agent { name, queues, skills, capacity, channels, .. } =
                    config::permanent_agent(&self.documents, self.tenant.wire_name(), agent);
                Kind::Agent(Agent { name, queues, skills, capacity, channels, ..Agent::default() })
            }
            Kind::Schedule(schedule) if schedule.zone.is_empty() => {
                let zone = self.task.time_zone.clone();
                Kind::Schedule(proto::v1::Schedule { zone, ..schedule.clone() })
            }
            Kind::Centre(centre) => Kind::Centre(Box::new(Centre {
                name: centre.name.clone(),
                interrupted_by: centre.interrupted_by.clone(),
                service_level_short_abandons: centre.service_level_short_abandons,
                ..Centre::default()
            })),
            Kind::Number(Number { queue, priority, .. }) => Kind::Number(Number {
                queue: queue.clone(),
                priority: *priority,
                ..Number::default()
            }),
            Kind::Inbox(inbox) => Kind::Inbox(Box::new(Inbox {
                route: inbox
                    .route
                    .clone()
                    .map(|it| proto::v1::InboxRoute { flow: String::new(), ..it }),
                priority: inbox.priority,
                ..Inbox::default()
            })),
            other => other.clone(),
        })
    }
}

/// Returns the names by which a scheduling tool may know an agent.
fn names_only(agent: &Agent, title: &str) -> Document {
    let names = Agent {
        name: agent.name.clone(),
        login_name: agent.login_name.clone(),
        email: agent.email.clone(),
        ..Agent::default()
    };
    Document { kind: Some(Kind::Agent(names)), title: title.to_owned(), ..Document::default() }
}
