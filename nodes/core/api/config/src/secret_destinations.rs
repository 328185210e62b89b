//! Keeps those who may edit documents from sending a stored secret to a server of their own (ADR 0166).
//!
//! A secret's first use says where it is meant to go, and only an admin may add a destination. Having
//! stored the secret proves nothing, because a file of that name on the nodes takes precedence.

use std::collections::BTreeSet;

use config::{DocumentStore, SecretDestination};
use node::directory::{DestinationsBySecret, add_destinations};
use proto::v1::{Document, DocumentError};

/// Describes each use that sends a secret somewhere new. `former` has the replaced documents' uses.
pub(crate) fn new_destinations(
    stored: &DocumentStore,
    former: &DestinationsBySecret,
    upserts: &[Document],
) -> Vec<DocumentError> {
    let uses_of = |document| {
        config::secret_destinations(document).into_iter().map(move |used| (document, used))
    };
    let uses: Vec<(&Document, SecretDestination<'_>)> = upserts.iter().flat_map(uses_of).collect();
    if uses.is_empty() {
        return Vec::new();
    }
    let mut known = former.clone();
    config::documents_with_secrets(stored).for_each(|it| add_destinations(&mut known, it));

    let new = uses.iter().filter_map(|(document, used)| {
        let known = known.get(&(document.tenant.clone(), used.secret.to_owned()))?;
        (!known.contains(&used.destination)).then(|| describe(document, used, known))
    });
    new.collect()
}

fn describe(
    document: &Document,
    used: &SecretDestination<'_>,
    known: &BTreeSet<String>,
) -> DocumentError {
    let SecretDestination { field, secret, destination } = used;
    let known = known.iter().take(3).map(String::as_str).collect::<Vec<_>>().join(", ");
    DocumentError {
        document: config::key(document)
            .map(|key| format!("{} {}", key.kind.name, key.name))
            .unwrap_or_default(),
        field: field.clone(),
        message: format!(
            "the secret {secret} is meant for {known}, and this uses it for {destination}"
        ),
        ..DocumentError::default()
    }
}
