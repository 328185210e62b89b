//! Prepares configuration documents for a tenant's ACD state machine, which knows nothing about
//! teams or dialling rules. It fills in inherited settings, such as those from an agent's team, and
//! adds the E.164 form of each phone number.

use std::sync::Arc;

use api_types::TenantName;
use api_types::token_scopes::Scope;
use api_types::v1::{
    Agent, Centre, Condition, Country, Document, Membership, SkillLevel, Team, UserRole,
    document::Kind as Of,
};

use super::{
    document_index::IndexTerm,
    document_kinds::ConfigKey,
    document_store::{DocumentStore, tenant_settings},
    temporary_assignments,
    unit_fields::recorded_team,
};

/// The value of `calls_out` (an agent's outbound dialling permission) that allows all numbers in
/// the tenant's country.
const NATIONAL: &str = "national";
/// The value of `calls_out` that forbids outbound calls, even if the agent's team allows them.
pub(crate) const NO_CALLS_OUT: &str = "no";

/// Returns a document with inherited settings and E.164 numbers filled in. Most documents are
/// returned without a copy.
#[must_use]
pub fn effective_document(store: &DocumentStore, document: &Arc<Document>) -> Arc<Document> {
    let tenant = document.tenant.as_str();
    let of = match &document.kind {
        Some(Of::Schedule(schedule)) if schedule.zone.is_empty() => {
            let zone = tenant_zone(store, tenant).to_owned();
            Of::Schedule(api_types::v1::Schedule { zone, ..schedule.clone() })
        }
        // A deactivated user has no queues, phones or permissions. The rest applies to a call in progress.
        Some(Of::Agent(agent)) if agent.deactivated => Of::Agent(Agent {
            name: agent.name.clone(),
            team: recorded_team(document, agent).into_owned(),
            extension: agent.extension.clone(),
            recording: agent.recording.clone(),
            srtp: agent.srtp,
            deactivated: true,
            ..Agent::default()
        }),
        Some(Of::Agent(agent))
            if !agent.team.is_empty()
                || agent.calls_out == [NATIONAL]
                || !agent.temporary_assignments.is_empty()
                || agent.scim.is_some()
                || !agent.routing_profile.is_empty()
                || !document.unit.is_empty()
                || !agent.role_units.is_empty()
                || !agent.custom_role.is_empty() =>
        {
            Of::Agent(agent_for_shard(store, document, agent))
        }
        // Only the default tenant lists the emergency numbers, but they apply to every tenant.
        Some(Of::Centre(centre)) if !tenant.is_empty() => {
            let mut centre = centre.clone();
            centre.emergency = emergency_numbers(tenant_settings(store, "")).to_vec();
            Of::Centre(centre)
        }
        Some(Of::Caller(caller)) => {
            let mut caller = caller.clone();
            caller.title.clone_from(&document.title);
            caller.normals = normal_forms(tenant_country(store, tenant), &caller.numbers);
            Of::Caller(caller)
        }
        Some(Of::Region(region)) => {
            let mut region = region.clone();
            region.numbers.extend(normal_forms(tenant_country(store, tenant), &region.numbers));
            Of::Region(region)
        }
        Some(kind) if tests_forwarding_number(kind) => {
            let (mut kind, country) = (kind.clone(), tenant_country(store, tenant));
            for when in conditions_mut(&mut kind) {
                when.forwarded_from.extend(normal_forms(country, &when.forwarded_from));
            }
            kind
        }
        _ => return Arc::clone(document),
    };
    Arc::new(Document {
        kind: Some(of),
        tenant: document.tenant.clone(),
        title: document.title.clone(),
        standard_keys: document.standard_keys,
        unit: document.unit.clone(),
    })
}

/// Expresses a user's units and custom role in the teams by which a shard permits monitoring.
fn agent_for_shard(store: &DocumentStore, user: &Document, agent: &Agent) -> Agent {
    let mut effective = effective_agent(store, &user.tenant, agent);
    effective.scim = None;
    effective.team = recorded_team(user, agent).into_owned();
    if agent.role().may_monitor() {
        match store.limits_for(user, Scope::Monitoring) {
            Some(limits) => effective.leads = limits.teams.unwrap_or_default(),
            None => effective.set_role(UserRole::Agent),
        }
    }
    effective
}

/// Returns the [effective](effective_document) documents with which a simulation routes a tenant's
/// calls: the tenant's own, and the time zones and trunks that all tenants share.
#[must_use]
pub fn effective_documents(store: &DocumentStore, tenant: &str) -> Vec<Document> {
    let applies = |document: &&Arc<Document>| match &document.kind {
        Some(Of::Zone(_) | Of::Trunk(_)) => true,
        Some(Of::TenantItself(itself)) => itself.name == TenantName::new(tenant).display_name(),
        _ => document.tenant == tenant,
    };
    let documents = store.documents().filter(applies);
    documents.map(|document| Arc::unwrap_or_clone(effective_document(store, document))).collect()
}

/// Returns the name of a tenant's time zone, which is empty if it has none.
#[must_use]
pub fn tenant_zone<'a>(store: &'a DocumentStore, tenant: &'a str) -> &'a str {
    tenant_settings(store, tenant).map_or("", |centre| &centre.zone)
}

/// Returns a phone number in E.164 format, if it is international or the dialling rules of the
/// tenant's country recognise it.
#[must_use]
pub fn e164_number(store: &DocumentStore, tenant: &str, number: &str) -> Option<String> {
    let by_country = tenant_country(store, tenant).and_then(|country| country.to_e164(number));
    by_country.or_else(|| number.starts_with('+').then(|| number.to_owned()))
}

/// Returns the documents whose inherited settings or E.164 numbers must be recomputed because one
/// document changed from `before` to `after`. Only a team, a routing profile, a custom role, a
/// tenant's general settings or a country's dialling rules affect other documents in this way.
#[must_use]
pub fn dependent_documents<'a>(
    store: &'a DocumentStore,
    before: Option<&'a Document>,
    after: Option<&'a Document>,
) -> Vec<(&'a ConfigKey, &'a Document)> {
    let mut dependents = inheriting_documents(store, before, after);
    let emergency = |document: Option<&'a Document>| match document.and_then(|it| it.kind.as_ref())
    {
        Some(Of::Centre(centre)) => emergency_numbers(Some(centre)),
        _ => &[],
    };
    if emergency(before) != emergency(after) {
        let centres = store.after(None).filter(|(key, _)| key.kind.name == "Centre");
        dependents.extend(centres.map(|(key, document)| (key, &**document)));
    }
    dependents
}

fn emergency_numbers(centre: Option<&Centre>) -> &[String] {
    centre.map_or(&[], |centre| &centre.emergency)
}

fn inheriting_documents<'a>(
    store: &'a DocumentStore,
    before: Option<&'a Document>,
    after: Option<&'a Document>,
) -> Vec<(&'a ConfigKey, &'a Document)> {
    let all = || store.after(None).map(|(key, document)| (key, &**document));
    let of = |document: Option<&'a Document>| document.and_then(|document| document.kind.as_ref());
    let tenant = after.or(before).map(|document| document.tenant.as_str()).unwrap_or_default();
    let referrers = |kind: &'static str, name: &str| {
        let term = IndexTerm::Reference { tenant: tenant.to_owned(), kind, name: name.to_owned() };
        store.indexed(term).map(|(key, document)| (key, &**document))
    };

    let (zone, country) = match (of(before), of(after)) {
        (Some(Of::Country(_)), _) | (_, Some(Of::Country(_))) => {
            // A country's dialling rules have changed, so scan the documents of all tenants. The
            // full scan is acceptable, because these rules change only with a new software release.
            return all().filter(|(_, document)| depends_on(document, false, true)).collect();
        }
        (Some(Of::Team(team)), _) | (_, Some(Of::Team(team))) => {
            let term = IndexTerm::TeamMember { tenant: tenant.to_owned(), team: team.name.clone() };
            let mut users: Vec<_> = store.indexed(term).map(|(key, it)| (key, &**it)).collect();

            // A team that joins or leaves a unit changes whom the unit's supervisors may monitor.
            let [old, new] = [before, after].map(|team| team.map_or("", |it| it.unit.as_str()));
            if old != new {
                users.extend(referrers("Unit", old).chain(referrers("Unit", new)));
                users.extend(referrers("Team", &team.name).filter(|it| it.0.kind.name == "Agent"));
            }
            return users;
        }
        (_, Some(Of::RoutingProfile(it))) => {
            return referrers("RoutingProfile", &it.name).collect();
        }
        (_, Some(Of::Role(role))) => return referrers("Role", &role.name).collect(),
        (before @ Some(Of::Centre(_)), after) | (before, after @ Some(Of::Centre(_))) => {
            let zone_and_country = |kind: Option<&'a Of>| match kind {
                Some(Of::Centre(centre)) => (centre.zone.as_str(), centre.country.as_str()),
                _ => Default::default(),
            };
            let (before, after) = (zone_and_country(before), zone_and_country(after));
            (before.0 != after.0, before.1 != after.1)
        }
        _ => return Vec::new(),
    };
    if !zone && !country {
        return Vec::new();
    }
    all().filter(|(_, it)| it.tenant == tenant && depends_on(it, zone, country)).collect()
}

fn depends_on(document: &Document, zone: bool, country: bool) -> bool {
    match &document.kind {
        Some(Of::Schedule(schedule)) => zone && schedule.zone.is_empty(),
        Some(Of::Caller(_) | Of::Region(_) | Of::Agent(_)) => country,
        Some(kind) => country && tests_forwarding_number(kind),
        None => false,
    }
}

/// Returns whether a document has a `forwarded-from` condition.
fn tests_forwarding_number(kind: &Of) -> bool {
    let tests = |when: &Condition| !when.forwarded_from.is_empty();
    match kind {
        Of::Number(number) => number.first.iter().flat_map(|rule| &rule.when).any(tests),
        Of::Flow(flow) => flow.steps.iter().flat_map(|step| &step.when).any(tests),
        Of::Queue(queue) => {
            let overflow = queue.overflow.iter().flat_map(|step| &step.when);
            queue.join.iter().flat_map(|rule| &rule.when).chain(overflow).any(tests)
        }
        _ => false,
    }
}

/// Returns the conditions that a document checks against a call.
fn conditions_mut(kind: &mut Of) -> Vec<&mut Condition> {
    match kind {
        Of::Number(number) => number.first.iter_mut().flat_map(|rule| &mut rule.when).collect(),
        Of::Flow(flow) => flow.steps.iter_mut().flat_map(|step| &mut step.when).collect(),
        Of::Queue(queue) => {
            let overflow = queue.overflow.iter_mut().flat_map(|step| &mut step.when);
            queue.join.iter_mut().flat_map(|rule| &mut rule.when).chain(overflow).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the country whose dialling rules apply to a tenant's numbers.
pub(crate) fn tenant_country<'a>(store: &'a DocumentStore, tenant: &'a str) -> Option<&'a Country> {
    let name = tenant_settings(store, tenant)
        .map(|centre| centre.country.as_str())
        .filter(|name| !name.is_empty())?;
    match &store.find("Country", "", name)?.kind {
        Some(Of::Country(country)) => Some(country),
        _ => None,
    }
}

/// Returns an agent with the team's settings and with the temporary assignments in effect.
#[must_use]
pub fn effective_agent(store: &DocumentStore, tenant: &str, agent: &Agent) -> Agent {
    temporary_assignments::merge(permanent_agent(store, tenant, agent))
}

/// Returns the queues and skills of an agent's routing profile, or else of their team.
pub(crate) fn inherited_routing<'a>(
    store: &'a DocumentStore,
    tenant: &str,
    agent: &Agent,
) -> (&'a [Membership], &'a [SkillLevel]) {
    let source = match agent.routing_profile.as_str() {
        "" => store.find("Team", tenant, &agent.team),
        profile => store.find("RoutingProfile", tenant, profile),
    };
    match source.and_then(|document| document.kind.as_ref()) {
        Some(Of::Team(team)) => (&team.queues, &team.skills),
        Some(Of::RoutingProfile(profile)) => (&profile.queues, &profile.skills),
        _ => (&[], &[]),
    }
}

/// Fills an agent's unset fields from the team, and adds the inherited queues and skills that the
/// agent does not exclude.
#[must_use]
pub fn permanent_agent(store: &DocumentStore, tenant: &str, agent: &Agent) -> Agent {
    let mut agent = agent.clone();
    if !agent.team.is_empty() || !agent.routing_profile.is_empty() {
        let (queues, skills) = inherited_routing(store, tenant, &agent);
        let mut skipped = std::mem::take(&mut agent.excluded_queues);
        skipped.extend(agent.queues.iter().map(|member| member.queue.clone()));
        agent.queues.extend(queues.iter().filter(|it| !skipped.contains(&it.queue)).cloned());

        let mut skipped = std::mem::take(&mut agent.excluded_skills);
        skipped.extend(agent.skills.iter().map(|level| level.skill.clone()));
        agent.skills.extend(skills.iter().filter(|it| !skipped.contains(&it.skill)).cloned());
    }

    let team = store.find("Team", tenant, &agent.team);
    if let Some(Of::Team(team)) = team.and_then(|team| team.kind.as_ref()) {
        let Team { wrap_up_seconds, capacity, channels, calls_out, .. } = team;
        let fill = |own: &mut u32, team: u32| *own = if *own == 0 { team } else { *own };
        fill(&mut agent.wrap_up_seconds, *wrap_up_seconds);
        fill(&mut agent.capacity, *capacity);
        if let Some(channels) = channels {
            let own = agent.channels.get_or_insert_default();
            fill(&mut own.chat, channels.chat);
            fill(&mut own.sms, channels.sms);
            fill(&mut own.email, channels.email);
        }
        if agent.calls_out.is_empty() {
            agent.calls_out.clone_from(calls_out);
        }
    }
    if agent.calls_out == [NATIONAL] {
        agent.calls_out =
            tenant_country(store, tenant).map(Country::domestic_prefixes).unwrap_or_default();
    }
    if agent.calls_out == [NO_CALLS_OUT] {
        agent.calls_out.clear();
    }
    agent
}

/// Returns the other forms in which each phone number can arrive: its E.164 form or, if it has
/// none, its digits without separators. A prefix pattern such as `030*` yields patterns such as
/// `+4930*`.
fn normal_forms(country: Option<&Country>, numbers: &[String]) -> Vec<String> {
    let mut all = Vec::new();
    for number in numbers {
        let (digits, wildcard) = number.strip_suffix('*').map_or((&**number, ""), |it| (it, "*"));
        let mut forms = match country {
            Some(country) if wildcard.is_empty() => country.to_e164(digits).into_iter().collect(),
            Some(country) => country.e164_prefixes(digits),
            None => Vec::new(),
        };
        if forms.is_empty() {
            forms.extend(api_types::without_separators(digits));
        }
        all.extend(forms.into_iter().filter(|form| form != digits).map(|form| form + wildcard));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_are_removed_without_a_country() {
        let numbers = ["+49-30-5550101", "030-555*", "+4940*", "withheld"].map(str::to_owned);
        assert_eq!(normal_forms(None, &numbers), ["+49305550101", "030555*"]);
    }
}
