//! Finds the configuration changes that shorten the retention of call recordings, and describes them.
//!
//! It compares the resulting policies instead of the submitted fields, so it does not matter whether
//! a field was lowered or left out, a document deleted, or a version rolled back.

use std::{collections::BTreeSet, sync::Arc};

use api_types::TenantName;
use api_types::v1::{DocumentError, RetentionImpact, RetentionPolicy};

use super::ConfigChangePlan;
use crate::checks::recording_retention::{
    FIELD, MINIMUM_FIELD, retention_grace_days, retention_policy, retention_settings,
};
use crate::model::document_kinds;
use crate::model::document_store::{DocumentStore, tenant_settings};
use crate::values::tenant_calendar::format_local_minute;

const DAY_MS: u64 = 24 * 3_600_000;
/// The most periods that a warning names.
const PERIODS_SHOWN_MAX: usize = 5;

/// A change that shortens one tenant's retention.
#[derive(Debug, Clone, PartialEq)]
pub struct ShortenedRetention {
    /// The tenant's name. The default tenant is `main`.
    pub tenant: String,
    /// The policy before the change.
    pub before: RetentionPolicy,
    /// The policy after the change.
    pub after: RetentionPolicy,
    grace_days: u32,
    centre_name: String,
}

impl ShortenedRetention {
    /// Compares two configurations. Returns `None` if none of the tenant's periods gets shorter.
    #[must_use]
    pub fn between(old: &DocumentStore, new: &DocumentStore, tenant: &str) -> Option<Self> {
        let before = retention_policy(old, tenant);
        let after = retention_policy(new, tenant);
        if after.shortened_queues(&before).is_empty() {
            return None;
        }

        // A change cannot shorten its own grace period.
        let grace_days = retention_grace_days(old, tenant).max(retention_grace_days(new, tenant));
        let centre = [new, old]
            .into_iter()
            .find_map(|it| tenant_settings(it, TenantName::new(tenant).wire_name()));
        let centre_name = centre.map(|centre| centre.name.clone()).unwrap_or_default();
        Some(Self {
            tenant: TenantName::new(tenant).display_name().to_owned(),
            before,
            after,
            grace_days,
            centre_name,
        })
    }

    /// Returns what a plan would shorten, for each tenant.
    #[must_use]
    pub fn by_plan(stored: &DocumentStore, plan: &ConfigChangePlan) -> Vec<Self> {
        let (mut planned, mut tenants) = (stored.clone(), BTreeSet::new());
        for key in &plan.removals {
            let removed = stored.get(key).map(|document| &**document);
            if retention_settings(removed) != retention_settings(None) {
                tenants.extend(removed.map(|document| document.tenant.as_str()));
                planned.remove(key);
            }
        }
        for document in &plan.upserts {
            let previous = document_kinds::key(document).and_then(|key| stored.get(&key));
            if retention_settings(previous.map(|it| &**it)) != retention_settings(Some(document)) {
                tenants.insert(document.tenant.as_str());
                planned.put(&Arc::new(document.clone()));
            }
        }
        tenants.into_iter().filter_map(|tenant| Self::between(stored, &planned, tenant)).collect()
    }

    /// Returns when a change that is made at this time takes effect.
    #[must_use]
    pub fn effective_at_ms(&self, changed_at_ms: u64) -> u64 {
        changed_at_ms.saturating_add(u64::from(self.grace_days) * DAY_MS)
    }

    /// Returns the warning for the user. `impact` has the reason if the count has failed.
    #[must_use]
    pub fn warning(&self, impact: Result<RetentionImpact, String>, now_ms: u64) -> DocumentError {
        let queues = self.after.shortened_queues(&self.before);
        let first = queues.first().copied().unwrap_or_default();
        let is_minimum = self.after.of_queue(first).days == self.before.of_queue(first).days;
        let mut periods: Vec<String> =
            queues.iter().take(PERIODS_SHOWN_MAX).map(|queue| self.describe(queue)).collect();
        if queues.len() > PERIODS_SHOWN_MAX {
            periods.push(format!("{} more queues", queues.len() - PERIODS_SHOWN_MAX));
        }

        let at = format_local_minute(self.effective_at_ms(now_ms), 0);
        let (recordings, consequence) = match impact {
            Ok(RetentionImpact { affected_recordings, expiring_recordings }) => (
                count(affected_recordings, "recording"),
                format!("and then deletes {}", count(expiring_recordings, "recording")),
            ),
            Err(cause) => {
                ("recordings".to_owned(), format!("but they could not be counted ({cause})"))
            }
        };
        DocumentError {
            document: match first {
                "" => format!("Centre {}", self.centre_name),
                queue => format!("Queue {queue}"),
            },
            field: if is_minimum { MINIMUM_FIELD } else { FIELD }.to_owned(),
            message: format!(
                "this change shortens the retention of {recordings} in tenant {} ({}); it takes \
                 effect after a grace period of {}, on {at} UTC, {consequence}; to undo it, \
                 restore the longer period before then",
                self.tenant,
                periods.join("; "),
                count(self.grace_days.into(), "day"),
            ),
            ..DocumentError::default()
        }
    }

    fn describe(&self, queue: &str) -> String {
        let (before, after) = (self.before.of_queue(queue), self.after.of_queue(queue));
        let mut changes = Vec::new();
        if before.longest(after).days != after.days {
            let old =
                if before.days == 0 { "unlimited".to_owned() } else { before.days.to_string() };
            changes.push(format!("from {old} to {}", count(after.days.into(), "day")));
        }
        if after.minimum_days < before.minimum_days {
            let new = count(after.minimum_days.into(), "day");
            changes.push(format!("minimum from {} to {new}", before.minimum_days));
        }
        match queue {
            "" => format!("Centre: {}", changes.join(", ")),
            queue => format!("queue {queue}: {}", changes.join(", ")),
        }
    }
}

fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
