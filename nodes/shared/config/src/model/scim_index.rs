//! Finds the documents that a SCIM request names, without scanning all agents.

use api_types::v1::{Document, document::Kind};

use super::{
    document_index::{DocumentIndex, IndexTerm},
    scim_rules::scim_record,
};
use crate::values::{generated_names::comparable, login_names::fold_login_name};

/// The value by which documents are looked up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScimKey {
    /// The `id` of a provisioned user.
    UserId,
    /// The `userName` of a provisioned user.
    UserName,
    /// The `externalId` of a provisioned user.
    UserExternalId,
    /// The name of a Group document, which finds its members.
    MemberOf,
    /// The `id` of a provisioned group.
    GroupId,
    /// The `displayName` of a provisioned group.
    GroupName,
    /// The `externalId` of a provisioned group.
    GroupExternalId,
    /// The e-mail address of an active user who is not provisioned.
    UnlinkedUserEmail,
    /// The title of a Group document that is not provisioned, or its name if it has no title.
    UnlinkedGroupTitle,
    /// The title or the name of a team.
    TeamTitle,
}

/// The part of the documents' index that [`ScimKey`] looks up.
#[derive(Debug, Clone, Copy)]
pub struct ScimIndex<'a>(pub(super) &'a DocumentIndex);

impl<'a> ScimIndex<'a> {
    /// Returns the names of a tenant's documents that have this value.
    pub fn find(
        self,
        tenant: &str,
        key: ScimKey,
        value: &str,
    ) -> impl Iterator<Item = &'a str> + use<'a> {
        self.0.find(term(tenant, key, value)).map(|key| key.name.as_str())
    }

    /// Returns the names of all of a tenant's documents that have this key, ordered by its value.
    pub fn all(self, tenant: &str, key: ScimKey) -> Vec<&'a str> {
        let is_wanted = |term: &IndexTerm| matches!(term, IndexTerm::Scim { tenant: owner, key: found, .. } if owner == tenant && *found == key);
        let entries =
            self.0.entries_from(term(tenant, key, "")).take_while(|(term, _)| is_wanted(term));
        entries.filter_map(|(_, key)| Some(key.as_ref()?.name.as_str())).collect()
    }
}

fn term(tenant: &str, key: ScimKey, value: &str) -> IndexTerm {
    let value = match key {
        ScimKey::UserId
        | ScimKey::UserExternalId
        | ScimKey::MemberOf
        | ScimKey::GroupId
        | ScimKey::GroupExternalId => value.to_owned(),
        ScimKey::UserName | ScimKey::GroupName | ScimKey::UnlinkedUserEmail => {
            fold_login_name(value)
        }
        ScimKey::UnlinkedGroupTitle | ScimKey::TeamTitle => comparable(value),
    };
    IndexTerm::Scim { tenant: tenant.to_owned(), key, value }
}

/// Returns the terms under which SCIM finds a document.
pub(super) fn terms(document: &Document) -> Vec<IndexTerm> {
    let title = &document.title;
    let values = match (&document.kind, scim_record(document)) {
        (Some(Kind::Agent(_)), Some(record)) => {
            let mut values = vec![
                (ScimKey::UserId, &record.id),
                (ScimKey::UserName, &record.unique_name),
                (ScimKey::UserExternalId, &record.external_id),
            ];
            values.extend(record.groups.iter().map(|group| (ScimKey::MemberOf, group)));
            values
        }
        (Some(Kind::Agent(agent)), None) if !agent.deactivated => {
            vec![(ScimKey::UnlinkedUserEmail, &agent.email)]
        }
        (Some(Kind::Group(_)), Some(record)) => vec![
            (ScimKey::GroupId, &record.id),
            (ScimKey::GroupName, &record.unique_name),
            (ScimKey::GroupExternalId, &record.external_id),
        ],
        (Some(Kind::Group(group)), None) => {
            vec![(ScimKey::UnlinkedGroupTitle, if title.is_empty() { &group.name } else { title })]
        }
        (Some(Kind::Team(team)), _) => {
            vec![(ScimKey::TeamTitle, title), (ScimKey::TeamTitle, &team.name)]
        }
        _ => Vec::new(),
    };
    let values = values.into_iter().filter(|(_, value)| !value.is_empty());
    values.map(|(key, value)| term(&document.tenant, key, value)).collect()
}
