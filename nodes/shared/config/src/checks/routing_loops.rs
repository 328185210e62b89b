//! Detects routing loops that pass through queues, phone numbers, IVR flows or call forwarding. A
//! route that the caller must select by DTMF does not count as part of a loop.
//!
//! The depth-first search starts from the submitted documents, because any new loop must include
//! one of them.

use std::collections::{BTreeMap, BTreeSet};

use api_types::v1::{Document, DocumentError, document};

use super::pending_change::PendingConfigChange;
use crate::model::{
    document_kinds::ConfigKey,
    document_references::references,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::{limits::LOOP_SHOWN_MAX, model::document_kinds};

/// A node of the routing graph: its kind, name and tenant.
type RoutingGraphNode<'a> = (&'static str, &'a str, &'a str);

/// An automatic route to another document, and the field that defines it.
struct RoutingGraphEdge<'a> {
    to: RoutingGraphNode<'a>,
    field: String,
}

/// One stack frame of the depth-first search.
struct LoopSearchFrame<'a> {
    at: RoutingGraphNode<'a>,
    /// The submitted document that defines this node's routes, with its position in the submission.
    /// It is `None` if the routes come from a stored document that is not being changed.
    from: Option<(usize, &'a ParsedDocument)>,
    edges: Vec<RoutingGraphEdge<'a>>,
    next: usize,
}

impl<'a> LoopSearchFrame<'a> {
    /// Returns the route that the loop search last followed from this node, together with the
    /// submitted document that defines it. Returns `None` if the route comes from a stored document
    /// that is not being changed.
    fn followed_edge(&self) -> Option<(&RoutingGraphEdge<'a>, (usize, &'a ParsedDocument))> {
        Some((self.edges.get(self.next.checked_sub(1)?)?, self.from?))
    }
}

/// Returns an error for each routing loop that the submitted documents would create. Of the
/// documents in a loop, the error points to the one that comes first in the submitted files.
pub(crate) fn find_loops(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let order: BTreeMap<&ConfigKey, usize> =
        change.incoming.iter().map(|document| &document.key).zip(0..).collect();
    let visit = |at| {
        let document = routing_document(&change.after, at);
        let key = document.and_then(document_kinds::key);
        let from =
            key.and_then(|key| Some((*order.get(&key)?, *change.incoming_by_key.get(&key)?)));
        LoopSearchFrame { at, from, edges: document.map(edges_of).unwrap_or_default(), next: 0 }
    };
    let starts: BTreeSet<RoutingGraphNode<'_>> =
        change.incoming.iter().filter_map(|sourced| route_node(&sourced.document)).collect();
    let mut errors = Vec::new();
    // Track the nodes that the depth-first search has visited. `false` means that the node is still
    // on the stack, so reaching it again is a loop. `true` means that it has been fully explored.
    let mut seen: BTreeMap<RoutingGraphNode<'_>, bool> = BTreeMap::new();
    for start in starts {
        if seen.contains_key(&start) {
            continue;
        }
        seen.insert(start, false);
        let mut stack = vec![visit(start)];
        while let Some(last) = stack.last_mut() {
            let Some(to) = last.edges.get(last.next).map(|edge| edge.to) else {
                seen.insert(last.at, true);
                stack.pop();
                continue;
            };
            last.next += 1;
            match seen.get(&to) {
                None => {
                    seen.insert(to, false);
                    stack.push(visit(to));
                }
                Some(false) => {
                    let from = stack.iter().position(|visit| visit.at == to).unwrap_or_default();
                    errors.extend(loop_error(&stack[from..]));
                }
                Some(true) => {}
            }
        }
    }
    errors
}

/// Returns the node that represents this document in the graph that is searched for routing loops.
/// A `Forwarding` document is represented by its agent. Returns `None` for kinds that do not route
/// calls.
fn route_node(document: &Document) -> Option<RoutingGraphNode<'_>> {
    let tenant = document.tenant.as_str();
    match &document.kind {
        Some(document::Kind::Number(number)) => Some(("Number", &number.name, tenant)),
        Some(document::Kind::Queue(queue)) => Some(("Queue", &queue.name, tenant)),
        Some(document::Kind::Flow(flow)) => Some(("Flow", &flow.name, tenant)),
        Some(document::Kind::Forwarding(forwarding)) => Some(("Agent", &forwarding.agent, tenant)),
        _ => None,
    }
}

/// Returns the document that defines the outgoing routes of a routing graph node. For an agent,
/// that is the agent's call forwarding document.
fn routing_document<'a>(
    store: &'a DocumentStore,
    (kind, name, tenant): RoutingGraphNode<'_>,
) -> Option<&'a Document> {
    if kind != "Agent" {
        return store.find(kind, tenant, name);
    }
    store.forwarding_of(tenant, name)
}

fn edges_of(document: &Document) -> Vec<RoutingGraphEdge<'_>> {
    let automatic =
        references(document).into_iter().filter(|reference| reference.is_automatic_route);
    automatic
        .map(|edge| RoutingGraphEdge {
            to: (edge.kind, edge.name, document.tenant.as_str()),
            field: edge.field,
        })
        .collect()
}

/// Builds the error for a routing loop. Returns `None` if the loop contains no newly submitted
/// document and therefore existed before.
fn loop_error(stack: &[LoopSearchFrame<'_>]) -> Option<DocumentError> {
    let written =
        stack.iter().enumerate().filter_map(|(index, visit)| Some((index, visit.followed_edge()?)));
    let (first, (edge, (_, source))) = written.min_by_key(|(_, (_, (order, _)))| *order)?;
    let frames = stack.iter().cycle().skip(first).take(stack.len() + 1);
    let mut names: Vec<String> =
        frames.map(|visit| format!("{} {}", visit.at.0.to_lowercase(), visit.at.1)).collect();
    if names.len() > LOOP_SHOWN_MAX {
        let hidden = names.len() - LOOP_SHOWN_MAX;
        names.splice(LOOP_SHOWN_MAX - 1..names.len() - 1, [format!("({hidden} more)")]);
    }
    let message = format!("routing loop: {}", names.join(" -> "));
    Some(field_error(source, &edge.field, message, "routes that do not lead back to their start"))
}
