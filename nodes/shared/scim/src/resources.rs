//! Finds a tenant's provisioned documents, and represents them as SCIM resources.

use std::sync::LazyLock;

use api_types::v1::{Document, ScimRecord, document::Kind};
use config::{DocumentKind, DocumentStore, ScimKey};
use jiff::Timestamp;
use serde_json::{Map, Value, json};

use crate::{
    patch::assign,
    projection::Projection,
    schema::{GROUP, ResourceType, USER},
};

/// One tenant's view of a configuration.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) store: &'a DocumentStore,
    pub(crate) tenant: &'a str,
    pub(crate) base_url: &'a str,
}

/// The kind of document that stores a type of resource, and the keys by which it is indexed.
pub(crate) struct DocumentKeys {
    pub(crate) kind: &'static str,
    pub(crate) id: ScimKey,
    pub(crate) unique_name: ScimKey,
    pub(crate) external_id: ScimKey,
}

impl DocumentKeys {
    pub(crate) fn of(resource_type: &ResourceType) -> Self {
        if resource_type.is(&USER) {
            Self {
                kind: "Agent",
                id: ScimKey::UserId,
                unique_name: ScimKey::UserName,
                external_id: ScimKey::UserExternalId,
            }
        } else {
            Self {
                kind: "Group",
                id: ScimKey::GroupId,
                unique_name: ScimKey::GroupName,
                external_id: ScimKey::GroupExternalId,
            }
        }
    }
}

/// Returns a document's SCIM record, which is empty if the document is not provisioned.
pub(crate) fn record_of(document: &Document) -> &ScimRecord {
    static EMPTY: LazyLock<ScimRecord> = LazyLock::new(ScimRecord::default);
    config::scim_record(document).unwrap_or(LazyLock::force(&EMPTY))
}

pub(crate) fn name_of(document: &Document) -> &str {
    DocumentKind::of(document).map_or("", |(_, name)| name)
}

/// Returns the attributes that a client can change, without a group's members.
pub(crate) fn attributes(of: &ResourceType, document: &Document) -> Map<String, Value> {
    let record = record_of(document);
    let mut attributes: Map<String, Value> =
        serde_json::from_str(&record.attributes).unwrap_or_default();
    assign(&mut attributes, of.unique_name, record.unique_name.as_str().into());
    assign(&mut attributes, "externalId", record.external_id.as_str().into());

    // An admin can also deactivate or reactivate the user.
    if let Some(active) = attributes.get_mut("active") {
        *active = (!config::is_deactivated(document)).into();
    }
    attributes
}

impl<'a> Context<'a> {
    pub(crate) fn by_name(self, of: &ResourceType, name: &str) -> Option<&'a Document> {
        self.store.find(DocumentKeys::of(of).kind, self.tenant, name)
    }

    pub(crate) fn by_id(self, of: &ResourceType, id: &str) -> Option<&'a Document> {
        self.by_name(of, self.first(DocumentKeys::of(of).id, id)?)
    }

    /// Returns the name of the first document that has this value.
    pub(crate) fn first(self, key: ScimKey, value: &str) -> Option<&'a str> {
        self.store.scim().find(self.tenant, key, value).next()
    }

    /// Returns the Agent documents of all members of a Group document.
    pub(crate) fn members(self, group: &str) -> Vec<&'a Document> {
        let names = self.store.scim().find(self.tenant, ScimKey::MemberOf, group);
        names.filter_map(|name| self.by_name(&USER, name)).collect()
    }

    pub(crate) fn location(self, of: &ResourceType, document: &Document) -> String {
        format!("{}/{}/{}", self.base_url, of.endpoint, record_of(document).id)
    }

    /// Returns a resource as a response shows it.
    pub(crate) fn represent(
        self,
        of: &ResourceType,
        document: &Document,
        projection: &Projection,
    ) -> Value {
        let member_ids = if projection.needs("members") { None } else { Some(&[][..]) };
        projection.apply(self.resource(of, document, member_ids))
    }

    /// Returns a resource with all its attributes. If `member_ids` is set, a group lists only the
    /// members who have one of those IDs.
    pub(crate) fn resource(
        self,
        of: &ResourceType,
        document: &Document,
        member_ids: Option<&[&str]>,
    ) -> Map<String, Value> {
        let record = record_of(document);
        let mut resource = attributes(of, document);
        let extension = of.extension.map(|it| it.name).filter(|urn| resource.contains_key(*urn));
        let schemas: Vec<&str> = [of.schema].into_iter().chain(extension).collect();
        let meta = json!({
            "resourceType": of.name,
            "created": format_time(record.created_at_ms),
            "lastModified": format_time(record.modified_at_ms),
            "location": self.location(of, document),
        });
        assign(&mut resource, "schemas", schemas.into());
        assign(&mut resource, "id", record.id.as_str().into());
        assign(&mut resource, "meta", meta);

        if let Some(Kind::Group(group)) = &document.kind {
            let is_member = |user: &&Document| record_of(user).groups.contains(&group.name);
            let members = match member_ids {
                None => self.members(&group.name),
                Some(ids) => {
                    ids.iter().filter_map(|id| self.by_id(&USER, id)).filter(is_member).collect()
                }
            };
            // Okta expects the list even if it is empty.
            let members = members.into_iter().map(|user| {
                let mut member = self.reference(&USER, user);
                member["type"] = USER.name.into();
                member
            });
            resource.insert("members".to_owned(), members.collect());
        } else {
            let groups = record.groups.iter().filter_map(|name| self.by_name(&GROUP, name));
            assign(&mut resource, "groups", groups.map(|it| self.reference(&GROUP, it)).collect());
        }
        resource
    }

    fn reference(self, of: &ResourceType, document: &Document) -> Value {
        let record = record_of(document);
        json!({
            "value": record.id,
            "$ref": self.location(of, document),
            "display": record.unique_name,
        })
    }
}

fn format_time(at_ms: u64) -> String {
    let time = i64::try_from(at_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    format!("{:.3}", time.unwrap_or_default())
}
