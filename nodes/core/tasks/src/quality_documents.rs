//! Looks up the evaluation forms, sampling rules and evaluators in the configuration.

use api_types::{TenantName, token_scopes::Scope};
use config::DocumentStore;
use proto::v1::{EvaluationForm, HistoryVisibility, QualityUser, SamplingRule, document};

/// Returns the forms of a tenant with their titles.
pub fn forms<'a>(
    documents: &'a DocumentStore,
    tenant: TenantName<&'a str>,
) -> impl Iterator<Item = (&'a EvaluationForm, &'a str)> {
    documents.of_kind_named("EvaluationForm").filter_map(move |document| match &document.kind {
        Some(document::Kind::EvaluationForm(form)) if document.tenant == tenant.wire_name() => {
            Some((form, document.title.as_str()))
        }
        _ => None,
    })
}

/// Returns a form of a tenant with its defaults filled in.
pub fn form(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    name: &str,
) -> Option<EvaluationForm> {
    let document::Kind::EvaluationForm(form) =
        documents.find("EvaluationForm", tenant.wire_name(), name)?.kind.as_ref()?
    else {
        return None;
    };
    Some(with_defaults(form))
}

/// Returns a copy in which unset fields have their defaults.
pub fn with_defaults<T: api_types::Fields + Clone>(message: &T) -> T {
    let mut message = message.clone();
    api_types::fill_defaults(&mut message);
    message
}

/// Returns the active ones of the named users of a tenant whose role lets them evaluate,
/// each with the teams that they are limited to.
pub fn evaluators<'a>(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    names: impl IntoIterator<Item = &'a str>,
) -> Vec<QualityUser> {
    let tenant = tenant.wire_name();
    let evaluator = |name: &str| {
        let found = documents.find("Agent", tenant, name)?;
        let document::Kind::Agent(user) = found.kind.as_ref()? else { return None };
        if !config::can_evaluate(user) || user.deactivated {
            return None;
        }

        let visibility = documents.limits_for(found, Scope::Quality)?.teams.map(|teams| {
            // Only workers from before cluster version 15 decide by the current members.
            let members = teams.iter().flat_map(|team| documents.agents_of_team(tenant, team));
            let agents = members.filter_map(|member| config::key(member)).map(|key| key.name);
            HistoryVisibility {
                agents: agents.collect(),
                user: user.name.clone(),
                teams,
                ..Default::default()
            }
        });
        Some(QualityUser { name: user.name.clone(), visibility, is_admin: false })
    };
    names.into_iter().filter_map(evaluator).collect()
}

/// Returns the tenant of each sampling rule.
pub(crate) fn tenants_with_rules(
    documents: &DocumentStore,
) -> impl Iterator<Item = TenantName<&str>> {
    documents.of_kind_named("SamplingRule").map(|document| TenantName::new(&document.tenant))
}

/// Returns the rules of a tenant with their defaults filled in.
pub(crate) fn rules_of(documents: &DocumentStore, tenant: TenantName<&str>) -> Vec<SamplingRule> {
    let rules =
        documents.of_kind_named("SamplingRule").filter_map(|document| match &document.kind {
            Some(document::Kind::SamplingRule(rule)) if document.tenant == tenant.wire_name() => {
                Some(rule)
            }
            _ => None,
        });
    rules.map(with_defaults).collect()
}
