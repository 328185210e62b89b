//! Makes SIP passwords write-only for logged-in users and API tokens. They read documents without
//! the digests, so a document that they apply without a password keeps the stored one.

use std::sync::Arc;

use api_types::v1::{Agent, Document, DocumentError, document::Kind};

use crate::model::{
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};

/// Removes the password digests of an agent or a trunk, and what is left of an agent's ended ones.
pub fn remove_password_digests(document: &mut Document) {
    if let Some(Kind::Agent(Agent { ended_credentials: Some(ended), .. })) = &mut document.kind {
        ended.sip_passwords.clear();
    }
    if let Some((md5, sha256)) = digests_mut(document) {
        md5.clear();
        sha256.clear();
    }
}

/// Copies the stored digests into a document that does not mention its password. Returns an
/// error if that leaves a trunk's login without one.
pub(crate) fn keep(stored: &DocumentStore, parsed: &mut ParsedDocument) -> Option<DocumentError> {
    let has = |path: &str| parsed.source.field_lines.iter().any(|(written, _)| written == path);
    let omits = |prefix: &str| {
        !["password", "ha1_md5", "ha1_sha256"].iter().any(|field| has(&format!("{prefix}{field}")))
    };
    let before = stored.get(&parsed.key).and_then(|document| document.kind.as_ref());
    let kept = match (&parsed.document.kind, before) {
        (Some(Kind::Agent(_)), Some(Kind::Agent(before))) if omits("") => {
            (before.ha1_md5.clone(), before.ha1_sha256.clone())
        }
        (Some(Kind::Trunk(trunk)), _) => {
            let lacking = trunk.login.as_ref().filter(|it| it.ha1_md5.is_empty());
            let login = lacking.filter(|_| omits("login.") || has("login.password"))?;
            let before = if let Some(Kind::Trunk(it)) = before { it.login.as_ref() } else { None };
            // A digest is computed from the user and the realm, so it is useless if either changes.
            let before = before
                .filter(|it| omits("login.") && it.user == login.user && it.realm == login.realm);
            let Some(before) = before else {
                let message =
                    "the password is required for a new user or realm, and cannot be empty";
                let error = field_error(parsed, "login.password", message, "");
                return Some(DocumentError { field: "login.password".into(), ..error });
            };
            (before.ha1_md5.clone(), before.ha1_sha256.clone())
        }
        _ => return None,
    };
    if let Some((md5, sha256)) = digests_mut(Arc::make_mut(&mut parsed.document)) {
        (*md5, *sha256) = kept;
    }
    None
}

fn digests_mut(document: &mut Document) -> Option<(&mut Vec<u8>, &mut Vec<u8>)> {
    match document.kind.as_mut()? {
        Kind::Agent(agent) => Some((&mut agent.ha1_md5, &mut agent.ha1_sha256)),
        Kind::Trunk(trunk) => trunk.login.as_mut().map(|it| (&mut it.ha1_md5, &mut it.ha1_sha256)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use api_types::v1::SourceFile;
    use cluster_version::Feature;

    use super::*;
    use crate::{ConfigSubmitter, check_as, to_yaml};

    const VERSION: u32 = Feature::LoginPasswords.since();
    const STORED: &str = "{kind: Agent, name: anna, password: secret}\n---\n\
        {kind: Trunk, name: carrier, hosts: [{host: sip.example}], login: {user: u, realm: r, password: secret}}";

    fn files(text: &str) -> [SourceFile; 1] {
        [SourceFile { name: "test".into(), text: text.into() }]
    }

    fn stored() -> Vec<Document> {
        let plan = crate::check(&DocumentStore::default(), VERSION, &files(STORED));
        plan.expect("the documents are valid").upserts
    }

    /// Returns the changed fields with their new values, or the fields that have errors.
    fn apply(
        author: &ConfigSubmitter,
        version: u32,
        text: &str,
    ) -> Result<Vec<String>, Vec<String>> {
        let plan = check_as(author, &stored().into_iter().collect(), version, &files(text))
            .map_err(|errors| errors.into_iter().map(|error| error.field).collect::<Vec<_>>())?;
        let fields = plan.changes.into_iter().flat_map(|change| change.fields);
        Ok(fields.map(|field| format!("{}={}", field.field, field.after)).collect())
    }

    #[test]
    fn documents_read_without_digests_apply_unchanged_only_for_a_logged_in_user() {
        let mut documents = stored();
        documents.iter_mut().for_each(remove_password_digests);
        let (yaml, user) = (to_yaml(&documents), ConfigSubmitter::Tenant(String::new()));
        assert!(!yaml.contains("ha1_"), "{yaml}");
        assert_eq!(apply(&user, VERSION, &yaml), Ok(Vec::new()));
        for (author, version) in [(&ConfigSubmitter::Cluster, VERSION), (&user, VERSION - 1)] {
            assert_eq!(apply(author, version, &yaml), Err(vec!["login.password".into()]));
            let removed = apply(author, version, "{kind: Agent, name: anna}");
            assert_eq!(removed, Ok(vec!["password=".into()]));
        }
    }

    #[test]
    fn user_replaces_or_removes_a_password_and_repeats_it_for_a_new_trunk_user() {
        let apply = |text: &str| apply(&ConfigSubmitter::Tenant(String::new()), VERSION, text);
        let agent = |password| apply(&format!("{{kind: Agent, name: anna, password: {password}}}"));
        assert_eq!(agent("new"), Ok(vec!["password=(changed)".into()]));
        assert_eq!(agent("''"), Ok(vec!["password=".into()]));
        for login in
            ["user: other, realm: r", "user: u, realm: other", "user: u, realm: r, password: ''"]
        {
            let trunk = format!(
                "{{kind: Trunk, name: carrier, hosts: [{{host: sip.example}}], login: {{{login}}}}}"
            );
            assert_eq!(apply(&trunk), Err(vec!["login.password".into()]), "{login}");
        }
    }
}
