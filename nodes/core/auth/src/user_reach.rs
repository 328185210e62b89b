//! Finds how far a logged-in user's role reaches: its scopes, business units, teams and queues.

use std::{collections::BTreeSet, sync::OnceLock};

use config::{DocumentAccess, RoleLimits};
use mtls::AccessRole;
use proto::v1::{Agent, Document, HiddenContacts, Membership, document::Kind};

use super::{AuthenticatedUser, agent_in};

/// What has been derived from the configuration for one user, each part when it is first needed.
#[derive(Default)]
pub(crate) struct UserReach {
    limits: OnceLock<RoleLimits>,
    queues: OnceLock<UserQueues>,
}

/// The queues of a user, of the agents whom they supervise, and of their units.
#[derive(Default)]
struct UserQueues {
    all: BTreeSet<String>,
    /// Those that remain when every temporary assignment has ended, except the `borrowed` ones.
    permanent: BTreeSet<String>,
    /// Those that belong to another unit.
    borrowed: BTreeSet<String>,
}

impl AuthenticatedUser {
    /// Returns the scopes of the API token or of the user's custom role. An empty list means no limit.
    pub fn scopes(&self) -> &[String] {
        match &self.api_token {
            Some(token) => &token.scopes,
            None => self.documents.scopes_of(&self.document),
        }
    }

    pub(crate) fn limits(&self) -> &RoleLimits {
        self.reach.limits.get_or_init(|| match &self.api_token {
            Some(token) => RoleLimits::of_units(&self.documents, &token.tenant, &token.units),
            // The embedded phone has the agent role, whatever the document says.
            None if self.role == AccessRole::Agent => RoleLimits::default(),
            None => RoleLimits::of_user(&self.documents, &self.document),
        })
    }

    /// Returns whether the role covers only some teams or business units.
    pub fn is_limited(&self) -> bool {
        self.limits().teams.is_some()
    }

    /// Returns the business units to which the role is limited, if any.
    pub fn units(&self) -> &[String] {
        &self.limits().units
    }

    /// Returns the units that the user manages as a whole. A supervisor of some teams has none.
    pub fn whole_units(&self) -> &[String] {
        if self.limits().has_whole_units { self.units() } else { &[] }
    }

    /// Returns the teams that a [limited](Self::is_limited) role covers.
    pub fn supervised_teams(&self) -> &[String] {
        self.limits().teams.as_deref().unwrap_or_default()
    }

    /// Decides what the user's units let them do with a document.
    pub fn access_to(&self, document: &Document) -> DocumentAccess {
        self.documents.access_to(self.units(), document)
    }

    /// Like [`Self::access_to`], for a document of the user's tenant that may be missing.
    pub fn access_to_named(&self, kind: &str, name: &str) -> DocumentAccess {
        match self.documents.find(kind, self.tenant.wire_name(), name) {
            Some(document) => self.access_to(document),
            None if self.units().is_empty() => DocumentAccess::Change,
            None => DocumentAccess::Hidden,
        }
    }

    /// Returns the live and the deleted phone numbers of the user's [whole units](Self::whole_units).
    pub fn unit_numbers(&self) -> Vec<String> {
        self.documents.names_in_units("Number", self.tenant.wire_name(), self.whole_units())
    }

    /// Returns whether an agent is in a team that this user supervises.
    pub fn supervises_agent(&self, name: &str) -> bool {
        self.colleague(name).is_some_and(|user| {
            let team = agent_in(user).map(|it| config::recorded_team(user, it)).unwrap_or_default();
            self.supervised_teams().iter().any(|own| *own == team)
        })
    }

    /// Returns the agents in the teams that this user supervises.
    pub fn supervised_agents(&self) -> impl Iterator<Item = &str> {
        let tenant = self.tenant.wire_name();
        let teams = self.supervised_teams().iter();
        let members = teams.flat_map(move |team| self.documents.agents_of_team(tenant, team));
        members.filter_map(|document| agent_in(document)).map(|agent| agent.name.as_str())
    }

    /// Returns the queues of the user, of the agents whom the user supervises, and of the user's units.
    pub fn queues(&self) -> &BTreeSet<String> {
        &self.user_queues().all
    }

    /// Returns those of [`Self::queues`] that are neither served temporarily nor another unit's.
    pub fn permanent_queues(&self) -> &BTreeSet<String> {
        &self.user_queues().permanent
    }

    /// Returns whether one of [`Self::queues`] is another unit's, which shares only its statistics.
    pub fn is_borrowed_queue(&self, name: &str) -> bool {
        self.user_queues().borrowed.contains(name)
    }

    /// Returns whether a queue is beyond the units of a limited role. A supervisor whose teams are not
    /// all in units also has the queues of no unit.
    pub fn is_outside_units(&self, queue: &str) -> bool {
        let unit_of = |kind, name| self.documents.unit_named(kind, self.tenant.wire_name(), name);
        let unit = unit_of("Queue", queue);
        match self.units() {
            [] if unit.is_empty() || !self.is_limited() => false,
            [] => self.supervised_teams().iter().all(|team| unit_of("Team", team) != unit),
            units => units.iter().all(|own| own != unit),
        }
    }

    /// Returns whether another user has their role for the whole tenant, or for one of this user's units.
    pub fn shares_unit_with(&self, name: &str) -> bool {
        let theirs = self.colleague(name).map(|it| RoleLimits::of_user(&self.documents, it).units);
        theirs.is_some_and(|theirs| {
            theirs.is_empty() || theirs.iter().any(|it| self.units().contains(it))
        })
    }

    /// Returns whether a document has no unit, or one in which the user works or has their role.
    pub fn works_for_unit_of(&self, kind: &str, name: &str) -> bool {
        let unit_of = |kind, name| self.documents.unit_named(kind, self.tenant.wire_name(), name);
        let unit = unit_of(kind, name);
        unit.is_empty()
            || unit == self.documents.unit_of(&self.document)
            || self.units().iter().any(|own| own == unit)
            || self.queues().iter().any(|queue| unit_of("Queue", queue) == unit)
    }

    /// Returns the contacts that serving their customer does not open to this user.
    pub fn hidden_contacts(&self) -> HiddenContacts {
        let documents = &*self.documents;
        let tenant = self.tenant.wire_name();
        let home = documents.unit_of(&self.document);
        let is_own = |unit: &str| {
            !unit.is_empty() && (unit == home || self.units().iter().any(|it| it == unit))
        };

        let is_member =
            |queue: &str| self.queues().contains(queue) && !self.is_borrowed_queue(queue);
        let private = documents.queues_with_private_history(tenant);
        let queues = private.filter(|(queue, unit)| !is_own(unit) && !is_member(queue));
        let others: Vec<String> =
            documents.units(tenant).filter(|it| !is_own(it)).map(str::to_owned).collect();
        HiddenContacts {
            queues: queues.map(|(queue, _)| queue.to_owned()).collect(),
            teams: documents.teams_of_units(tenant, &others),
        }
    }

    fn user_queues(&self) -> &UserQueues {
        self.reach.queues.get_or_init(|| {
            let mut queues = self.served_queues();
            if !self.is_limited() {
                return queues;
            }

            queues.all.extend(queues.permanent.iter().cloned());
            queues.borrowed =
                queues.all.iter().filter(|it| self.is_outside_units(it)).cloned().collect();
            queues.permanent.retain(|queue| !queues.borrowed.contains(queue));

            let owned =
                self.documents.names_in_units("Queue", self.tenant.wire_name(), self.whole_units());
            queues.all.extend(owned.iter().cloned());
            queues.permanent.extend(owned);
            queues
        })
    }

    /// Returns the queues of the user and of the agents in the user's teams.
    fn served_queues(&self) -> UserQueues {
        let documents = &*self.documents;
        let tenant = self.tenant.wire_name();
        let mut queues = UserQueues::default();
        if let Some(agent) = self.agent() {
            let names = |agent: Agent| agent.queues.into_iter().map(|member| member.queue);
            queues.all.extend(names(config::effective_agent(documents, tenant, agent)));
            queues.permanent.extend(names(config::permanent_agent(documents, tenant, agent)));
        }

        let memberships = |kind, name| -> &[Membership] {
            match documents.find(kind, tenant, name).and_then(|it| it.kind.as_ref()) {
                Some(Kind::Team(team)) => &team.queues,
                Some(Kind::RoutingProfile(profile)) => &profile.queues,
                _ => &[],
            }
        };
        for team in self.supervised_teams() {
            let profiles = documents.assignments().profiles_of_team(tenant, team);
            let inherited = profiles.flat_map(|profile| memberships("RoutingProfile", profile));
            let inherited =
                inherited.chain(memberships("Team", team)).map(|it| (it.queue.as_str(), false));
            for (queue, is_temporary) in
                inherited.chain(documents.assignments().queues_of_team(tenant, team))
            {
                queues.all.insert(queue.to_owned());
                if !is_temporary {
                    queues.permanent.insert(queue.to_owned());
                }
            }
        }
        queues
    }
}
