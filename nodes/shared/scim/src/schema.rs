//! The attributes of users and groups (RFC 7643), and the resolution of their names.

use serde_json::{Map, Value};

/// The attributes of RFC 7643 that are accepted but not stored. Roles come only from groups, and
/// passwords only from their users.
const IGNORED_ATTRIBUTES: [&str; 7] =
    ["password", "roles", "entitlements", "ims", "photos", "profileUrl", "x509Certificates"];

/// The definition of an attribute (RFC 7643 section 7).
#[derive(Debug, Clone, Copy)]
pub(crate) struct Attribute {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    pub(crate) data_type: DataType,
    pub(crate) is_multi_valued: bool,
    /// True for the one attribute of a resource that is required and unique.
    pub(crate) is_unique_name: bool,
    pub(crate) is_case_exact: bool,
    pub(crate) is_read_only: bool,
    pub(crate) canonical_values: &'static [&'static str],
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum DataType {
    String,
    Boolean,
    DateTime,
    /// The URL of a resource of the named type.
    Reference(&'static str),
    Complex(&'static [Attribute]),
}

/// An attribute with the complex attributes that contain it, outermost first.
pub(crate) type AttributePath = Vec<&'static Attribute>;

/// A kind of resource (RFC 7643 section 6).
#[derive(Debug)]
pub(crate) struct ResourceType {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    pub(crate) endpoint: &'static str,
    pub(crate) schema: &'static str,
    pub(crate) attributes: &'static [Attribute],
    /// The schema extension, which a resource holds like a complex attribute named by its URN.
    pub(crate) extension: Option<&'static Attribute>,
    /// The attribute that is required and unique.
    pub(crate) unique_name: &'static str,
}

pub(crate) static USER: ResourceType = ResourceType {
    name: "User",
    description: "An agent or another user of the contact centre.",
    endpoint: "Users",
    schema: "urn:ietf:params:scim:schemas:core:2.0:User",
    attributes: USER_ATTRIBUTES,
    extension: Some(&ENTERPRISE_USER),
    unique_name: "userName",
};

pub(crate) static GROUP: ResourceType = ResourceType {
    name: "Group",
    description: "A group of users, which an admin can map to a team and a role.",
    endpoint: "Groups",
    schema: "urn:ietf:params:scim:schemas:core:2.0:Group",
    attributes: GROUP_ATTRIBUTES,
    extension: None,
    unique_name: "displayName",
};

/// The attributes of every resource (RFC 7643 section 3.1).
const COMMON_ATTRIBUTES: &[Attribute] = &[
    string("id", "The permanent identifier.").case_exact().read_only(),
    string("externalId", "The client's identifier.").case_exact(),
    complex("meta", "The resource's metadata.", META).read_only(),
];

const META: &[Attribute] = &[
    string("resourceType", "The type of the resource."),
    attribute("created", "When the resource was created.", DataType::DateTime),
    attribute("lastModified", "When the client last changed the resource.", DataType::DateTime),
    string("location", "The URL of the resource.").case_exact(),
];

const USER_ATTRIBUTES: &[Attribute] = &[
    string("userName", "The login name, which is unique in the tenant.").unique_name(),
    complex("name", "The parts of the user's name.", NAME),
    string("displayName", "The name that colleagues see."),
    string("nickName", "The user's informal name."),
    string("title", "The user's job title."),
    string("userType", "The user's relation to the company, such as Contractor."),
    string("preferredLanguage", "The user's language."),
    string("locale", "The user's locale."),
    string("timezone", "The user's IANA time zone."),
    attribute("active", "Whether the user can log in and take calls.", DataType::Boolean),
    complex("emails", "E-mail addresses. The primary one receives invitations.", EMAIL).list(),
    complex("phoneNumbers", "Phone numbers. They do not affect calls.", PHONE_NUMBER).list(),
    complex("addresses", "Postal addresses.", ADDRESS).list(),
    complex("groups", "The user's groups.", USER_GROUP).list().read_only(),
];

const NAME: &[Attribute] = &[
    string("formatted", "The full name."),
    string("familyName", "The family name."),
    string("givenName", "The given name."),
    string("middleName", "The middle names."),
    string("honorificPrefix", "A title before the name."),
    string("honorificSuffix", "A title after the name."),
];

const PRIMARY: Attribute =
    attribute("primary", "Whether this is the preferred value.", DataType::Boolean);
const DISPLAY: Attribute = string("display", "The value as people read it.");
const TYPE: Attribute = string("type", "The use of the value.").one_of(&["work", "home", "other"]);

const EMAIL: &[Attribute] = &[string("value", "The e-mail address."), DISPLAY, TYPE, PRIMARY];

const PHONE_NUMBER: &[Attribute] = &[
    string("value", "The phone number."),
    DISPLAY,
    TYPE.one_of(&["work", "home", "mobile", "fax", "pager", "other"]),
    PRIMARY,
];

const ADDRESS: &[Attribute] = &[
    string("formatted", "The full address."),
    string("streetAddress", "The street and the house number."),
    string("locality", "The city."),
    string("region", "The state or region."),
    string("postalCode", "The postal code."),
    string("country", "The country."),
    TYPE,
    PRIMARY,
];

const USER_GROUP: &[Attribute] = &[
    string("value", "The id of the group.").case_exact().read_only(),
    attribute("$ref", "The URL of the group.", DataType::Reference("Group")).read_only(),
    DISPLAY.read_only(),
];

const ENTERPRISE_USER: Attribute = complex(
    "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User",
    "The user's place in the company.",
    ENTERPRISE_ATTRIBUTES,
);

const ENTERPRISE_ATTRIBUTES: &[Attribute] = &[
    string("employeeNumber", "The user's personnel number."),
    string("costCenter", "The user's cost centre."),
    string("organization", "The user's organisation."),
    string("division", "The user's division."),
    string("department", "The user's department."),
    complex("manager", "The user's manager.", MANAGER),
];

const USER_ID: Attribute = string("value", "The id of the user.").case_exact();
const USER_URL: Attribute = attribute("$ref", "The URL of the user.", DataType::Reference("User"));
const MANAGER: &[Attribute] = &[USER_ID, USER_URL];

const GROUP_ATTRIBUTES: &[Attribute] = &[
    string("displayName", "The name, which is unique in the tenant.").unique_name(),
    complex("members", "The users in the group. Groups cannot be nested.", MEMBER).list(),
];

const MEMBER: &[Attribute] = &[
    USER_ID,
    USER_URL,
    string("type", "The type of the member.").one_of(&["User"]),
    DISPLAY.read_only(),
];

const fn attribute(
    name: &'static str,
    description: &'static str,
    data_type: DataType,
) -> Attribute {
    Attribute {
        name,
        description,
        data_type,
        is_multi_valued: false,
        is_unique_name: false,
        is_case_exact: false,
        is_read_only: false,
        canonical_values: &[],
    }
}

const fn string(name: &'static str, description: &'static str) -> Attribute {
    attribute(name, description, DataType::String)
}

const fn complex(
    name: &'static str,
    description: &'static str,
    sub_attributes: &'static [Attribute],
) -> Attribute {
    attribute(name, description, DataType::Complex(sub_attributes))
}

impl Attribute {
    const fn list(self) -> Self {
        Self { is_multi_valued: true, ..self }
    }

    const fn unique_name(self) -> Self {
        Self { is_unique_name: true, ..self }
    }

    const fn case_exact(self) -> Self {
        Self { is_case_exact: true, ..self }
    }

    const fn read_only(self) -> Self {
        Self { is_read_only: true, ..self }
    }

    const fn one_of(self, canonical_values: &'static [&'static str]) -> Self {
        Self { canonical_values, ..self }
    }

    pub(crate) const fn sub_attributes(&self) -> &'static [Self] {
        match self.data_type {
            DataType::Complex(sub_attributes) => sub_attributes,
            _ => &[],
        }
    }

    pub(crate) fn sub_attribute(&self, name: &str) -> Option<&'static Self> {
        self.sub_attributes().iter().find(|it| it.name.eq_ignore_ascii_case(name))
    }
}

impl ResourceType {
    pub(crate) const ALL: [&'static Self; 2] = [&USER, &GROUP];

    pub(crate) fn is(&self, other: &Self) -> bool {
        self.name == other.name
    }

    pub(crate) fn is_endpoint(&self, segment: &str) -> bool {
        self.endpoint.eq_ignore_ascii_case(segment)
    }

    /// Resolves a name such as `name.givenName`, which may begin with the URN of its schema (RFC 7644
    /// section 3.10).
    pub(crate) fn resolve(&self, name: &str) -> Option<AttributePath> {
        let in_extension = |name: &str| {
            let extension = self.extension?;
            Some([vec![extension], descend(extension.sub_attributes(), name)?].concat())
        };
        if let Some(extension) = self.extension
            && let Some(rest) = strip_urn(name, extension.name)
        {
            return if rest.is_empty() { Some(vec![extension]) } else { in_extension(rest) };
        }

        // Microsoft Entra ID writes `manager` without the extension's URN.
        let name = strip_urn(name, self.schema).unwrap_or(name);
        descend(COMMON_ATTRIBUTES, name)
            .or_else(|| descend(self.attributes, name))
            .or_else(|| in_extension(name))
    }

    /// Returns whether a name that does not resolve is valid nevertheless: it is a standard attribute
    /// that is not stored, or belongs to another schema extension.
    pub(crate) fn ignores(&self, name: &str) -> bool {
        let name = strip_urn(name, self.schema).unwrap_or(name);
        let first = name.split('.').next().unwrap_or_default();
        strip_urn(name, "urn").is_some()
            || IGNORED_ATTRIBUTES.iter().any(|ignored| ignored.eq_ignore_ascii_case(first))
    }
}

/// Returns the value of a key in a message. Keys are case-insensitive (RFC 7643 section 2.1).
pub(crate) fn field<'a>(message: &'a Map<String, Value>, key: &str) -> Option<&'a Value> {
    message.iter().find(|(name, _)| name.eq_ignore_ascii_case(key)).map(|(_, value)| value)
}

fn descend(mut attributes: &'static [Attribute], dotted: &str) -> Option<AttributePath> {
    let mut path = Vec::new();
    for name in dotted.split('.') {
        let found = attributes.iter().find(|it| it.name.eq_ignore_ascii_case(name))?;
        attributes = found.sub_attributes();
        path.push(found);
    }
    Some(path)
}

/// Returns what follows a URN and its separator, if `name` begins with that URN.
fn strip_urn<'a>(name: &'a str, urn: &str) -> Option<&'a str> {
    let (head, rest) = name.split_at_checked(urn.len())?;
    let rest = if rest.is_empty() { rest } else { rest.strip_prefix([':', '.'])? };
    head.eq_ignore_ascii_case(urn).then_some(rest)
}
