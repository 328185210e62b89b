//! Lists, filters and pages resources (RFC 7644 sections 3.4.2 and 3.4.3).

use std::collections::BTreeMap;

use api_types::v1::Document;
use serde_json::{Map, Value, json};
use url::form_urlencoded;

use crate::{
    error::{Result, ScimError},
    filter::{Filter, Scope},
    projection::Projection,
    resources::{Context, DocumentKeys, record_of},
    schema::{ResourceType, field},
};

/// The maximum number of resources on a page.
pub(crate) const PAGE_SIZE_MAX: usize = 1_000;
const PAGE_SIZE_DEFAULT: usize = 100;
/// A page of groups ends early once it lists this many members.
const PAGE_MEMBERS_MAX: usize = 50_000;
/// The maximum number of names in `attributes` or `excludedAttributes`.
const ATTRIBUTE_NAMES_MAX: usize = 100;

/// The parameters of a request. Others, such as Microsoft Entra ID's `aadOptscim062020`, are ignored.
#[derive(Debug)]
pub(crate) struct Query {
    pub(crate) filter: Option<String>,
    pub(crate) attributes: Vec<String>,
    excluded_attributes: Vec<String>,
    /// The position of the page's first result, counted from 1.
    start_index: usize,
    count: usize,
}

impl Query {
    pub(crate) fn from_url(query: &str) -> Result<Self> {
        let pairs = form_urlencoded::parse(query.as_bytes()).into_owned();
        Self::from_body(&pairs.map(|(name, value)| (name, Value::String(value))).collect())
    }

    /// Reads the body of a POST request to `.search`.
    pub(crate) fn from_body(body: &Map<String, Value>) -> Result<Self> {
        let filter = match field(body, "filter") {
            None | Some(Value::Null) => None,
            Some(Value::String(filter)) => Some(filter.clone()),
            Some(_) => return Err(ScimError::invalid_filter("`filter` must be a string")),
        };
        Ok(Self {
            filter,
            attributes: read_names(body, "attributes")?,
            excluded_attributes: read_names(body, "excludedAttributes")?,
            start_index: read_number(body, "startIndex")?.unwrap_or_default().max(1),
            count: read_number(body, "count")?.unwrap_or(PAGE_SIZE_DEFAULT).min(PAGE_SIZE_MAX),
        })
    }

    pub(crate) fn projection(&self, of: &ResourceType) -> Projection {
        Projection::new(of, &self.attributes, &self.excluded_attributes)
    }
}

/// Returns one page of the resources that match, in the order of their creation.
pub(crate) fn list(
    context: Context<'_>,
    types: &[&'static ResourceType],
    query: &Query,
) -> Result<Value> {
    let parse = |of: &&'static ResourceType| {
        query.filter.as_deref().map(|text| Filter::parse(text, Scope::Resource(of))).transpose()
    };
    let filters: Vec<Result<Option<Filter>>> = types.iter().map(parse).collect();

    // In a search of users and groups, a filter may name attributes that only one of them has.
    if filters.iter().all(Result::is_err)
        && let Some(Err(error)) = filters.first()
    {
        return Err(error.clone());
    }

    let (mut total, mut page, mut members) = (0, Vec::new(), 0);
    for (of, filter) in types.iter().zip(filters) {
        let Ok(filter) = filter else { continue };
        let projection = query.projection(of);
        for name in matching_names(context, of, filter.as_ref()) {
            total += 1;
            let has_room = page.len() < query.count && members < PAGE_MEMBERS_MAX;
            if total >= query.start_index
                && has_room
                && let Some(document) = context.by_name(of, name)
            {
                let resource = context.represent(of, document, &projection);
                members += resource["members"].as_array().map_or(0, Vec::len);
                page.push(resource);
            }
        }
    }
    Ok(list_response(total, query.start_index, page))
}

pub(crate) fn list_response(total: usize, start_index: usize, page: Vec<Value>) -> Value {
    let mut response = json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total,
        "startIndex": start_index,
        "itemsPerPage": page.len(),
    });
    response["Resources"] = Value::Array(page);
    response
}

/// Returns the names of the documents that match. A filter for an `id`, an `externalId` or a unique
/// name reads only the documents that have it.
fn matching_names<'a>(
    context: Context<'a>,
    of: &'static ResourceType,
    filter: Option<&Filter>,
) -> Vec<&'a str> {
    let (index, keys) = (context.store.scim(), DocumentKeys::of(of));
    let Some(filter) = filter else { return index.all(context.tenant, keys.id) };

    let indexed =
        [("id", keys.id), (of.unique_name, keys.unique_name), ("externalId", keys.external_id)];
    let lookup =
        indexed.into_iter().find_map(|(name, key)| Some((key, filter.required_values(name)?)));
    let candidates: Vec<&str> = match lookup {
        Some((key, values)) => {
            values.into_iter().flat_map(|value| index.find(context.tenant, key, value)).collect()
        }
        None => index.all(context.tenant, keys.id),
    };

    let members = filter.relevant_items("members");
    let is_match = |document: &&Document| {
        filter.matches(&Value::Object(context.resource(of, document, members.as_deref())))
    };
    let with_id = |name: &'a str| {
        let document = context.by_name(of, name).filter(is_match)?;
        Some((record_of(document).id.as_str(), name))
    };
    candidates.into_iter().filter_map(with_id).collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Reads a list of attribute names, which a URL separates with commas.
fn read_names(body: &Map<String, Value>, key: &str) -> Result<Vec<String>> {
    let names: Option<Vec<&str>> = match field(body, key) {
        None | Some(Value::Null) => Some(Vec::new()),
        Some(Value::String(list)) => Some(list.split(',').collect()),
        Some(Value::Array(names)) => names.iter().map(Value::as_str).collect(),
        Some(_) => None,
    };
    let names = names.filter(|names| names.len() <= ATTRIBUTE_NAMES_MAX).ok_or_else(|| {
        ScimError::invalid_value(format!("`{key}` must list at most {ATTRIBUTE_NAMES_MAX} names"))
    })?;
    let names = names.into_iter().map(str::trim).filter(|name| !name.is_empty());
    Ok(names.map(str::to_owned).collect())
}

/// Reads an integer. A negative one counts as 0.
fn read_number(body: &Map<String, Value>, key: &str) -> Result<Option<usize>> {
    let Some(value) = field(body, key).filter(|value| !value.is_null()) else { return Ok(None) };
    let number = value.as_i64().or_else(|| value.as_str()?.trim().parse().ok());
    let number =
        number.ok_or_else(|| ScimError::invalid_value(format!("`{key}` must be an integer")))?;
    Ok(Some(usize::try_from(number).unwrap_or_default()))
}
