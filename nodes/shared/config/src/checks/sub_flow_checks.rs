//! Refuses sub-flows that call themselves, or that are nested too deeply.

use std::collections::{BTreeMap, BTreeSet};

use api_types::SUB_FLOW_DEPTH_MAX;
use api_types::v1::{Document, DocumentError, document::Kind};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::model::{
    document_references::{DocumentReference, references},
    document_store::DocumentStore,
    parsed_document::field_error,
};

/// The flows that are one `call` away from each flow.
type Neighbours<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

#[derive(Default)]
struct CallGraph<'a> {
    callees: Neighbours<'a>,
    callers: Neighbours<'a>,
}

pub(crate) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut graphs = BTreeMap::new();
    let errors = change.incoming.iter().filter_map(|parsed| {
        let calls = calls_of(&parsed.document);
        let first = calls.first()?;
        let (tenant, flow) = (parsed.document.tenant.as_str(), parsed.key.name.as_str());
        let graph = graphs.entry(tenant).or_insert_with(|| CallGraph::of(&change.after, tenant));

        let leads_back = |call: &&DocumentReference<'_>| {
            levels(&graph.callees, call.name).iter().any(|level| level.contains(flow))
        };
        if let Some(call) = calls.iter().find(leads_back) {
            let message =
                format!("calling {} leads back to this flow, so it would recurse", call.name);
            let allowed = "sub-flows that do not call their callers; use `jump` to repeat steps";
            return Some(field_error(parsed, &call.field, message, allowed));
        }

        // Both lists begin with the flow itself.
        let depth = levels(&graph.callers, flow).len() + levels(&graph.callees, flow).len() - 2;
        (depth > SUB_FLOW_DEPTH_MAX).then(|| {
            let allowed = format!("up to {SUB_FLOW_DEPTH_MAX} sub-flows inside one another");
            field_error(parsed, &first.field, "the sub-flows are nested too deeply", allowed)
        })
    });
    errors.collect()
}

impl<'a> CallGraph<'a> {
    fn of(store: &'a DocumentStore, tenant: &'a str) -> Self {
        let mut graph = Self::default();
        for document in documents(store, "Flow", tenant) {
            let Some(Kind::Flow(flow)) = &document.kind else { continue };
            for call in calls_of(document) {
                graph.callees.entry(&flow.name).or_default().insert(call.name);
                graph.callers.entry(call.name).or_default().insert(&flow.name);
            }
        }
        graph
    }
}

/// Returns the first call of each sub-flow.
fn calls_of(document: &Document) -> Vec<DocumentReference<'_>> {
    if !matches!(document.kind, Some(Kind::Flow(_))) {
        return Vec::new();
    }
    let mut seen = BTreeSet::new();
    let mut calls = references(document);
    calls.retain(|it| it.is_sub_flow() && seen.insert(it.name));
    calls
}

/// Returns the flows that are zero, one, two and more calls away, until just beyond the limit.
fn levels<'a>(neighbours: &Neighbours<'a>, start: &'a str) -> Vec<BTreeSet<&'a str>> {
    let next = |level: &BTreeSet<&'a str>| {
        let all = level.iter().filter_map(|flow| neighbours.get(flow)).flatten();
        Some(all.copied().collect::<BTreeSet<_>>()).filter(|it| !it.is_empty())
    };
    std::iter::successors(Some(BTreeSet::from([start])), next)
        .take(SUB_FLOW_DEPTH_MAX + 2)
        .collect()
}
