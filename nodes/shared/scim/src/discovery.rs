//! The endpoints that describe the server to its clients (RFC 7644 section 4).

use serde_json::{Value, json};

use crate::{
    error::{Result, ScimError},
    schema::{Attribute, DataType, ResourceType},
    search::{PAGE_SIZE_MAX, Query, list_response},
};

/// Returns the body of a discovery endpoint. `rest` has the segments of the path after it.
pub(crate) fn get(base_url: &str, endpoint: &str, rest: &[&str], query: &Query) -> Result<Value> {
    let all = match (endpoint.to_ascii_lowercase().as_str(), rest) {
        ("serviceproviderconfig", []) => return Ok(service_provider_config(base_url)),
        ("resourcetypes", _) => ResourceType::ALL.map(|of| resource_type(base_url, of)).to_vec(),
        ("schemas", _) => schemas(base_url),
        ("bulk" | "me", _) => {
            return Err(ScimError::new(501, "", "/Bulk and /Me are not supported; use /Users"));
        }
        _ => return Err(ScimError::no_such_path()),
    };
    match rest {
        // The client must not assume that all results match its filter.
        [] if query.filter.is_some() => {
            Err(ScimError::forbidden("this endpoint cannot be filtered; remove the filter"))
        }
        [] => Ok(list_response(all.len(), 1, all)),
        [id] => all.into_iter().find(|it| it["id"] == *id).ok_or_else(ScimError::no_such_path),
        _ => Err(ScimError::no_such_path()),
    }
}

fn service_provider_config(base_url: &str) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ServiceProviderConfig"],
        "patch": { "supported": true },
        "bulk": { "supported": false, "maxOperations": 0, "maxPayloadSize": 0 },
        "filter": { "supported": true, "maxResults": PAGE_SIZE_MAX },
        "changePassword": { "supported": false },
        "sort": { "supported": false },
        "etag": { "supported": false },
        "authenticationSchemes": [{
            "type": "oauthbearertoken",
            "name": "API token",
            "description": "An API token with the role admin and the scope scim.",
            "primary": true,
        }],
        "meta": {
            "resourceType": "ServiceProviderConfig",
            "location": format!("{base_url}/ServiceProviderConfig"),
        },
    })
}

fn resource_type(base_url: &str, of: &ResourceType) -> Value {
    let extensions = of.extension.map(|it| json!({ "schema": it.name, "required": false }));
    json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ResourceType"],
        "id": of.name,
        "name": of.name,
        "description": of.description,
        "endpoint": format!("/{}", of.endpoint),
        "schema": of.schema,
        "schemaExtensions": Vec::from_iter(extensions),
        "meta": {
            "resourceType": "ResourceType",
            "location": format!("{base_url}/ResourceTypes/{}", of.name),
        },
    })
}

fn schemas(base_url: &str) -> Vec<Value> {
    let schema = |id: &str, name: &str, description: &str, attributes: &[Attribute]| {
        json!({
            "schemas": ["urn:ietf:params:scim:schemas:core:2.0:Schema"],
            "id": id,
            "name": name,
            "description": description,
            "attributes": attributes.iter().map(definition).collect::<Vec<_>>(),
            "meta": { "resourceType": "Schema", "location": format!("{base_url}/Schemas/{id}") },
        })
    };
    let mut all = Vec::new();
    for of in ResourceType::ALL {
        all.push(schema(of.schema, of.name, of.description, of.attributes));
        if let Some(it) = of.extension {
            all.push(schema(it.name, "EnterpriseUser", it.description, it.sub_attributes()));
        }
    }
    all
}

fn definition(attribute: &Attribute) -> Value {
    let mut definition = json!({
        "name": attribute.name,
        "description": attribute.description,
        "multiValued": attribute.is_multi_valued,
        "required": attribute.is_unique_name,
        "caseExact": attribute.is_case_exact,
        "mutability": if attribute.is_read_only { "readOnly" } else { "readWrite" },
        "returned": "default",
        "uniqueness": if attribute.is_unique_name { "server" } else { "none" },
    });
    let data_type = match attribute.data_type {
        DataType::String => "string",
        DataType::Boolean => "boolean",
        DataType::DateTime => "dateTime",
        DataType::Reference(resource_type) => {
            definition["referenceTypes"] = json!([resource_type]);
            "reference"
        }
        DataType::Complex(sub_attributes) => {
            definition["subAttributes"] = sub_attributes.iter().map(self::definition).collect();
            "complex"
        }
    };
    definition["type"] = data_type.into();
    if !attribute.canonical_values.is_empty() {
        definition["canonicalValues"] = attribute.canonical_values.into();
    }
    definition
}
