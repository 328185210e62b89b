//! Checks the settings that protect a phone number across campaigns: attempt limits, opt-out
//! dispositions and the dispositions of retry rules.

use api_types::fill_defaults;
use api_types::v1::{Campaign, Centre, DocumentError, Queue, document::Kind};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::model::{
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::yaml::parse_diagnostics::QuotedInput;

const DAY_MINUTES: u32 = 1_440;

/// Reports opt-out dispositions that no agent can choose, and limits that outlast the history.
pub(crate) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut errors = Vec::new();
    for sourced in change.incoming {
        errors.extend(example_errors(change, sourced));
        let Some(Kind::Centre(centre)) = &sourced.document.kind else { continue };
        for (index, disposition) in centre.opt_out_dispositions.iter().enumerate() {
            if !is_offered(&change.after, &sourced.document.tenant, "", disposition) {
                let field = format!("opt_out_dispositions[{index}]");
                let message = format!("agents cannot choose {}", QuotedInput(disposition));
                let allowed = "one of the dispositions of this document or of a queue".to_owned();
                errors.push(field_error(sourced, &field, message, allowed));
            }
        }
        errors.extend(retention_errors(sourced, centre));
    }
    errors
}

/// Reports a queue's examples for a disposition that its agents cannot choose.
fn example_errors(
    change: &PendingConfigChange<'_>,
    sourced: &ParsedDocument,
) -> Vec<DocumentError> {
    let Some(Kind::Queue(queue)) = &sourced.document.kind else { return Vec::new() };
    let entries = queue.disposition_examples.iter().enumerate();
    let unknown = entries.filter(|(_, entry)| {
        !is_offered(&change.after, &sourced.document.tenant, &queue.name, &entry.disposition)
    });
    let errors = unknown.map(|(index, entry)| {
        let field = format!("disposition_examples[{index}].disposition");
        let message = format!("agents cannot choose {}", QuotedInput(&entry.disposition));
        field_error(sourced, &field, message, "one of the queue's dispositions".to_owned())
    });
    errors.collect()
}

/// Warns about dispositions that cannot be chosen, and about campaigns without common limits.
pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut warnings = Vec::new();
    for sourced in change.incoming {
        match &sourced.document.kind {
            Some(Kind::Campaign(campaign)) => {
                warnings.extend(retry_rule_warnings(&change.after, sourced, campaign));
            }
            Some(Kind::Centre(_) | Kind::Queue(_)) => {
                warnings.extend(removal_warnings(change, sourced));
            }
            _ => {}
        }
    }
    warnings.extend(change.incoming.iter().find_map(|sourced| limit_warning(change, sourced)));
    warnings
}

/// The limits count stored attempts, so retention must not delete those first.
fn retention_errors(sourced: &ParsedDocument, centre: &Centre) -> Vec<DocumentError> {
    let mut centre = centre.clone();
    fill_defaults(&mut centre);
    let kept_days = centre.history_retention_days;
    let has_limit = centre.attempts_per_number_max != 0;
    let periods = [
        ("attempts_per_number_days", if has_limit { centre.attempts_per_number_days } else { 0 }),
        ("attempt_interval_minutes", centre.attempt_interval_minutes.div_ceil(DAY_MINUTES)),
        ("answered_interval_days", centre.answered_interval_days),
    ];
    let too_long = periods.into_iter().filter(|(_, days)| kept_days != 0 && *days > kept_days);
    let errors = too_long.map(|(field, days)| {
        let message = format!(
            "the limit needs the attempts of {days} days, but history_retention_days is {kept_days}"
        );
        let allowed = format!("a shorter period, or a history_retention_days of at least {days}");
        field_error(sourced, field, message, allowed)
    });
    errors.collect()
}

fn retry_rule_warnings(
    store: &DocumentStore,
    sourced: &ParsedDocument,
    campaign: &Campaign,
) -> Vec<DocumentError> {
    let tenant = &sourced.document.tenant;
    let unknown = campaign.retries.iter().enumerate().filter(|(_, rule)| {
        !rule.disposition.is_empty()
            && !is_offered(store, tenant, &campaign.queue, &rule.disposition)
    });
    let warnings = unknown.map(|(index, rule)| {
        let message = format!(
            "the campaign's agents cannot choose {}, so this retry rule never applies",
            QuotedInput(&rule.disposition)
        );
        let allowed = "a disposition of the campaign's queue, or else of the Centre document";
        field_error(sourced, &format!("retries[{index}].disposition"), message, allowed.to_owned())
    });
    warnings.collect()
}

/// Warns if a Centre or Queue document takes away a disposition that a stored document relies on.
fn removal_warnings(
    change: &PendingConfigChange<'_>,
    sourced: &ParsedDocument,
) -> Vec<DocumentError> {
    let tenant = sourced.document.tenant.as_str();
    let own_queue = match &sourced.document.kind {
        Some(Kind::Queue(queue)) => Some(queue.name.as_str()),
        _ => None,
    };
    let users = documents(&change.after, "Campaign", tenant).chain(documents(
        &change.after,
        "Centre",
        tenant,
    ));

    let mut warnings = Vec::new();
    for document in users.filter(|document| !change.is_incoming(document)) {
        let (user, queue, dispositions): (String, &str, Vec<&String>) = match &document.kind {
            Some(Kind::Campaign(campaign)) => (
                format!("a retry rule of Campaign {}", campaign.name),
                &campaign.queue,
                campaign.retries.iter().map(|rule| &rule.disposition).collect(),
            ),
            Some(Kind::Centre(centre)) => (
                "opt_out_dispositions in the Centre document".to_owned(),
                "",
                centre.opt_out_dispositions.iter().collect(),
            ),
            _ => continue,
        };
        if !queue.is_empty() && own_queue.is_some_and(|own| own != queue) {
            continue;
        }
        for disposition in dispositions {
            // The queue that used to offer the disposition is the one that has removed it.
            let offering_queue = own_queue.unwrap_or(queue);
            if is_offered(change.before, tenant, offering_queue, disposition)
                && !is_offered(&change.after, tenant, queue, disposition)
            {
                let message = format!(
                    "agents can no longer choose {}, which {user} needs",
                    QuotedInput(disposition)
                );
                let allowed = "a list that includes the disposition".to_owned();
                warnings.push(field_error(sourced, "dispositions", message, allowed));
            }
        }
    }
    warnings
}

/// Warns about a new campaign beside others if nothing spaces their attempts.
fn limit_warning(
    change: &PendingConfigChange<'_>,
    sourced: &ParsedDocument,
) -> Option<DocumentError> {
    let tenant = sourced.document.tenant.as_str();
    let is_new_campaign = matches!(sourced.document.kind, Some(Kind::Campaign(_)))
        && change.before.get(&sourced.key).is_none();
    if !is_new_campaign || documents(&change.after, "Campaign", tenant).nth(1).is_none() {
        return None;
    }
    let has_limit = centre(&change.after, tenant)
        .is_some_and(|it| it.attempts_per_number_max != 0 || it.attempt_interval_minutes != 0);
    let message = "the tenant has several campaigns and no limit across them, so they can call one \
        person in quick succession";
    let allowed = "attempts_per_number_max or attempt_interval_minutes in the Centre document";
    (!has_limit).then(|| field_error(sourced, "name", message.to_owned(), allowed.to_owned()))
}

/// Returns true if the agents of a queue can choose a disposition. An empty name means any queue.
fn is_offered(store: &DocumentStore, tenant: &str, queue: &str, disposition: &String) -> bool {
    let by_centre = centre(store, tenant).is_some_and(|it| it.results.contains(disposition));
    let mut queues =
        documents(store, "Queue", tenant).filter_map(|document| match &document.kind {
            Some(Kind::Queue(queue)) => Some::<&Queue>(queue),
            _ => None,
        });
    if queue.is_empty() {
        return by_centre || queues.any(|it| it.dispositions.contains(disposition));
    }
    let own = queues.find(|it| it.name == queue).filter(|it| !it.dispositions.is_empty());
    own.map_or(by_centre, |it| it.dispositions.contains(disposition))
}

fn centre<'a>(store: &'a DocumentStore, tenant: &'a str) -> Option<&'a Centre> {
    documents(store, "Centre", tenant).find_map(|document| match &document.kind {
        Some(Kind::Centre(centre)) => Some(&**centre),
        _ => None,
    })
}
