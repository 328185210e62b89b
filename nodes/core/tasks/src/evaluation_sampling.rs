//! Builds the task with which a worker applies a tenant's sampling rules.

use std::collections::BTreeSet;

use api_types::TenantName;
use config::{DocumentStore, TenantCalendar};
use node::monotonic_clock::DAY_MS;
use proto::v1::{
    QualityTask, SamplingPeriod, SamplingRound, SamplingRule, ScheduledSamplingRule,
    quality_task::Operation,
};

use crate::quality_documents::{evaluators, form, rules_of};

/// How long after its end a call can still be sampled, for example after an outage.
const LOOK_BACK_MS: u64 = 35 * DAY_MS;
/// How far a shard's clock can be ahead of this node's without its calls being ignored.
const LOOK_AHEAD_MS: u64 = DAY_MS;

/// Returns the task for a tenant. Without rules, it removes their stored state.
pub(crate) fn task(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    now_ms: u64,
) -> QualityTask {
    let rules = rules_of(documents, tenant);
    let form_names: BTreeSet<&str> = rules.iter().map(|rule| rule.form.as_str()).collect();
    let forms = form_names.into_iter().filter_map(|name| form(documents, tenant, name)).collect();
    let names = rules.iter().flat_map(|rule| &rule.evaluators).map(String::as_str);
    let evaluators = evaluators(documents, tenant, names.collect::<BTreeSet<_>>());
    let calendar = TenantCalendar::new(&documents.zone_of(tenant.wire_name()), now_ms);
    let schedule = |rule: SamplingRule| ScheduledSamplingRule {
        period_starts_ms: period_starts(&calendar, &rule, now_ms),
        rule: Some(rule),
    };
    let round =
        SamplingRound { rules: rules.into_iter().map(schedule).collect(), forms, evaluators };
    let operation = Some(Operation::Sample(round));
    QualityTask { tenant: tenant.display_name().to_owned(), now_ms, user: None, operation }
}

fn period_starts(calendar: &TenantCalendar, rule: &SamplingRule, now_ms: u64) -> Vec<u64> {
    let unit = if rule.percent > 0 { SamplingPeriod::Day } else { rule.period() };
    let mut starts = Vec::new();
    for (_, start_ms) in calendar.intervals(unit, now_ms.saturating_sub(LOOK_BACK_MS), u64::MAX) {
        starts.push(start_ms);
        if start_ms > now_ms + LOOK_AHEAD_MS {
            break;
        }
    }
    starts
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proto::v1::{QualityUser, SourceFile};

    use super::*;

    const CONFIG: &str = "\
--- { kind: Centre, name: main, zone: Europe/Berlin }
--- { kind: Agent, name: anna, team: north }
--- { kind: Agent, name: boris, team: south }
--- { kind: Agent, name: clara, team: north, tenant: acme }
--- { kind: Agent, name: lead, role: supervisor, leads: [north] }
--- { kind: Agent, name: root, role: admin }
--- { kind: Agent, name: stranger, role: admin, tenant: acme }
--- { kind: EvaluationForm, name: basics, sections: [{ name: all, questions: [{ name: polite }] }] }
--- { kind: SamplingRule, name: weekly, form: basics, calls_per_agent: 2, evaluators: [lead, root, boris, stranger] }
";
    /// Midnight in Berlin at the start of Monday, 2026-03-30. The week before was an hour short.
    const MONDAY_MS: u64 = 1_774_821_600_000;

    #[test]
    fn round_has_local_periods_defaults_and_the_tenants_own_evaluators() {
        let parsed = config::parse(&[SourceFile { name: "f".into(), text: CONFIG.into() }]);
        let parsed = parsed.expect("the documents are valid").into_iter();
        let documents: DocumentStore = parsed.map(|it| Arc::unwrap_or_clone(it.document)).collect();
        let task = task(&documents, TenantName::DEFAULT, MONDAY_MS + 1);
        let Some(Operation::Sample(round)) = task.operation else { panic!("it is not a round") };

        assert_eq!(task.tenant, "main");
        assert_eq!(round.forms[0].sections[0].questions[0].weight, 1);
        assert_eq!(round.rules[0].rule.as_ref().map(|rule| rule.due_days), Some(7));
        let week_ms = 7 * DAY_MS;
        let last_starts = [MONDAY_MS - week_ms + 3_600_000, MONDAY_MS, MONDAY_MS + week_ms];
        assert!(round.rules[0].period_starts_ms.ends_with(&last_starts), "{:?}", round.rules);
        let limits = |user: QualityUser| (user.name, user.visibility.map(|it| it.agents));
        assert_eq!(
            round.evaluators.into_iter().map(limits).collect::<Vec<_>>(),
            [("lead".to_owned(), Some(vec!["anna".to_owned()])), ("root".to_owned(), None)]
        );
    }
}
