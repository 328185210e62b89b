//! The values by which a SCIM request finds a document.

use api_types::v1::{Document, ScimRecord, document::Kind};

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
    /// What SCIM was last refused for a user, such as `deactivate`.
    RefusedAction,
}

impl ScimKey {
    /// Returns the form in which the key's values are compared.
    pub(super) fn normalise(self, value: &str) -> String {
        match self {
            Self::UserId
            | Self::UserExternalId
            | Self::MemberOf
            | Self::RefusedAction
            | Self::GroupId
            | Self::GroupExternalId => value.to_owned(),
            Self::UserName | Self::GroupName | Self::UnlinkedUserEmail => fold_login_name(value),
            Self::UnlinkedGroupTitle | Self::TeamTitle => comparable(value),
        }
    }
}

/// Returns the SCIM resource that a document represents. A user whom the identity provider has
/// deleted represents none.
#[must_use]
pub fn scim_record(document: &Document) -> Option<&ScimRecord> {
    let record = match document.kind.as_ref()? {
        Kind::Agent(agent) => agent.scim.as_deref(),
        Kind::Group(group) => group.scim.as_deref(),
        _ => None,
    };
    record.filter(|record| !record.id.is_empty())
}

/// Returns the keys and normalised values under which SCIM finds a document.
pub(super) fn indexed_values(document: &Document) -> Vec<(ScimKey, String)> {
    let title = &document.title;
    let values = match (&document.kind, scim_record(document)) {
        (Some(Kind::Agent(_)), Some(record)) => {
            let mut values = vec![
                (ScimKey::UserId, &record.id),
                (ScimKey::UserName, &record.unique_name),
                (ScimKey::UserExternalId, &record.external_id),
                (ScimKey::RefusedAction, &record.refused_action),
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
    values.map(|(key, value)| (key, key.normalise(value))).collect()
}
