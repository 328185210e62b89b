//! Limits a response to the attributes that the client asks for (RFC 7644 section 3.9).

use serde_json::{Map, Value};

use crate::schema::{Attribute, AttributePath, ResourceType};

/// The attributes that a response has in any case.
const ALWAYS_RETURNED: [&str; 2] = ["id", "schemas"];

/// The `attributes` and `excludedAttributes` of a request. Unknown names are ignored.
#[derive(Debug, Default)]
pub(crate) struct Projection {
    /// The only attributes to return, or `None` for all.
    included: Option<Vec<AttributePath>>,
    excluded: Vec<AttributePath>,
}

impl Projection {
    pub(crate) fn new(of: &ResourceType, included: &[String], excluded: &[String]) -> Self {
        let resolve = |names: &[String]| -> Vec<AttributePath> {
            names.iter().filter_map(|name| of.resolve(name)).collect()
        };
        Self {
            included: (!included.is_empty()).then(|| resolve(included)),
            excluded: resolve(excluded),
        }
    }

    /// Returns whether the response may contain any part of a top-level attribute.
    pub(crate) fn needs(&self, name: &str) -> bool {
        let is_inside = |path: &AttributePath| path.first().is_some_and(|it| it.name == name);
        self.included.as_ref().is_none_or(|included| included.iter().any(is_inside))
            && !self.excluded.iter().any(|path| path.len() == 1 && is_inside(path))
    }

    pub(crate) fn apply(&self, mut resource: Map<String, Value>) -> Value {
        let always = ALWAYS_RETURNED.map(|name| resource.remove_entry(name));
        if let Some(included) = &self.included {
            select(&mut resource, &included.iter().map(Vec::as_slice).collect::<Vec<_>>(), true);
        }
        select(&mut resource, &self.excluded.iter().map(Vec::as_slice).collect::<Vec<_>>(), false);
        resource.extend(always.into_iter().flatten());
        Value::Object(resource)
    }
}

/// Keeps only the attributes at `paths` if `is_included` is true, and all others if it is false.
fn select(object: &mut Map<String, Value>, paths: &[&[&Attribute]], is_included: bool) {
    object.retain(|name, value| {
        let inner = paths.iter().filter_map(|path| path.split_first());
        let inner = inner.filter(|(first, _)| first.name == name.as_str());
        let inner: Vec<&[&Attribute]> = inner.map(|(_, rest)| rest).collect();
        if inner.is_empty() {
            return !is_included;
        }
        if inner.iter().any(|rest| rest.is_empty()) {
            return is_included;
        }

        let select_parts = |value: &mut Value| {
            value.as_object_mut().is_some_and(|parts| {
                select(parts, &inner, is_included);
                !parts.is_empty()
            })
        };
        match value {
            Value::Array(items) => {
                items.retain_mut(select_parts);
                !items.is_empty()
            }
            single => select_parts(single),
        }
    });
}
