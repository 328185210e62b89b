//! Lists the dependencies that the configuration documents name.

use std::collections::BTreeSet;

use config::DocumentStore;
use health::{Dependency, DependencyKind};
use proto::v1::{document::Kind, flow_step};

/// The kinds of document that can name a dependency.
const DOCUMENT_KINDS: [&str; 6] = ["Trunk", "SmsProvider", "Inbox", "Webhook", "Centre", "Flow"];

/// Returns the trunks, and the dependencies of all tenants.
pub(super) fn scan(documents: &DocumentStore) -> BTreeSet<Dependency> {
    let mut found = BTreeSet::new();
    for document in DOCUMENT_KINDS.into_iter().flat_map(|kind| documents.of_kind_named(kind)) {
        let own = |kind: DependencyKind, name: &str| kind.of_tenant(&document.tenant, name);
        match &document.kind {
            Some(Kind::Trunk(trunk)) => found.extend([DependencyKind::Trunk.named(&trunk.name)]),
            Some(Kind::SmsProvider(provider)) => {
                found.extend([own(DependencyKind::SmsProvider, &provider.name)]);
            }
            Some(Kind::Inbox(inbox)) if inbox.email.is_some() => {
                let kinds = [DependencyKind::InboxImap, DependencyKind::InboxSmtp];
                found.extend(kinds.map(|kind| own(kind, &inbox.name)));
            }
            Some(Kind::Webhook(webhook)) => {
                found.extend([own(DependencyKind::Webhook, &webhook.name)]);
            }
            Some(Kind::Centre(centre)) => {
                let issuers = centre.log_in.iter().map(|provider| server_name(&provider.issuer));
                found.extend(issuers.map(|name| own(DependencyKind::IdentityProvider, &name)));
            }
            Some(Kind::Flow(flow)) => {
                for step in &flow.steps {
                    if let Some(flow_step::Kind::LookUp(lookup)) = &step.kind {
                        found.insert(own(DependencyKind::Lookup, &server_name(&lookup.url)));
                    }
                }
            }
            _ => {}
        }
    }
    found
}

/// Returns false for a dependency whose document has been deleted. The others come from the flags of
/// the processes that report them.
pub(super) fn exists(dependency: &Dependency, configured: &BTreeSet<Dependency>) -> bool {
    let kind = dependency.kind;
    let has_document = kind == DependencyKind::Trunk || kind.declaration().is_per_tenant;
    !has_document || configured.contains(dependency)
}

/// Returns the host of a configured URL, with its port unless that is the default. Neither can
/// contain a placeholder, so the name holds no caller data.
pub fn server_name(url: &str) -> String {
    let Ok(url) = config::expand_url(url, |_| Some("0".to_owned())) else { return String::new() };
    let host = url.host_str().unwrap_or_default();
    url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
}
