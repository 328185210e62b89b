//! Reads and applies the operations of a PATCH request (RFC 7644 section 3.5.2).
//!
//! The body of a POST or PUT request is read as operations too, which are applied to an empty
//! resource. All three methods therefore accept the same spellings and check the same limits.

use serde_json::{Map, Value, json};

use crate::{
    error::{Result, ScimError, quoted},
    filter::{Filter, Scope, parse_boolean},
    schema::{Attribute, AttributePath, DataType, ResourceType, field},
};

/// The maximum length of a string attribute.
const STRING_CHARS_MAX: usize = 512;
/// The maximum number of values of a multi-valued attribute, other than a group's members.
const VALUES_MAX: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Add,
    Replace,
    Remove,
}

/// A change of one attribute.
#[derive(Debug, Clone)]
pub(crate) struct Operation {
    pub(crate) action: Action,
    /// The attribute. The path ends at the first attribute that is multi-valued.
    pub(crate) path: AttributePath,
    /// Selects values of a multi-valued attribute.
    pub(crate) filter: Option<Filter>,
    /// The part of the selected values that changes.
    pub(crate) sub_attribute: Option<&'static Attribute>,
    /// The value as the client sent it, or null if there is none.
    pub(crate) value: Value,
}

impl Operation {
    /// Reads the body of a POST or PUT request.
    pub(crate) fn from_resource(
        of: &'static ResourceType,
        body: &Map<String, Value>,
    ) -> Result<Vec<Self>> {
        Self::for_each_key(of, Action::Replace, body)
    }

    /// Reads the body of a PATCH request.
    pub(crate) fn from_patch(
        of: &'static ResourceType,
        body: &Map<String, Value>,
    ) -> Result<Vec<Self>> {
        let Some(Value::Array(listed)) = field(body, "Operations") else {
            return Err(ScimError::invalid_syntax("the body needs the list `Operations`"));
        };
        let mut operations = Vec::new();
        for operation in listed {
            operations.extend(Self::read(of, operation)?);
        }
        Ok(operations)
    }

    fn read(of: &'static ResourceType, operation: &Value) -> Result<Vec<Self>> {
        let get = |key: &str| field(operation.as_object()?, key);
        let action = get("op").and_then(Value::as_str).map(str::to_ascii_lowercase);
        let action = match action.as_deref() {
            Some("add") => Action::Add,
            Some("replace") => Action::Replace,
            Some("remove") => Action::Remove,
            _ => return Err(ScimError::invalid_syntax("`op` must be add, replace or remove")),
        };
        let path = match get("path") {
            None | Some(Value::Null) => "",
            Some(Value::String(path)) => path.trim(),
            Some(_) => return Err(ScimError::invalid_syntax("`path` must be a string")),
        };

        let value = match (action, path, get("value")) {
            (Action::Remove, "", _) => {
                return Err(ScimError::new(400, "noTarget", "`remove` needs a `path`"));
            }
            (_, "", Some(Value::Object(values))) => return Self::for_each_key(of, action, values),
            (_, "", _) => {
                let detail = "an operation without a `path` needs an object as its `value`";
                return Err(ScimError::invalid_value(detail));
            }
            (_, _, Some(value)) => value,
            (Action::Remove, _, None) => &Value::Null,
            (_, _, None) => {
                return Err(ScimError::invalid_value("`add` and `replace` need a `value`"));
            }
        };

        let Some(operation) = Self::at_path(of, action, path, value)? else {
            let name = path.split('[').next().unwrap_or_default();
            return if of.ignores(name) { Ok(Vec::new()) } else { Err(invalid_path(path)) };
        };
        let is_required = operation.path.iter().any(|attribute| attribute.is_unique_name);
        if operation.is_read_only() || is_required && action == Action::Remove {
            let problem = if is_required { "is required" } else { "is read-only" };
            return Err(ScimError::new(400, "mutability", format!("{} {problem}", quoted(path))));
        }
        Ok(vec![operation])
    }

    /// Reads an object whose keys are paths. Okta repeats read-only attributes such as `id`, and
    /// Microsoft Entra ID uses keys such as `name.givenName`.
    fn for_each_key(
        of: &'static ResourceType,
        action: Action,
        values: &Map<String, Value>,
    ) -> Result<Vec<Self>> {
        let mut operations = Vec::new();
        for (path, value) in values {
            let operation = Self::at_path(of, action, path, value)?;
            operations.extend(operation.filter(|operation| !operation.is_read_only()));
        }
        Ok(operations)
    }

    /// Returns the operation at a path such as `emails[type eq "work"].value`, or `None` if the path
    /// begins with an unknown attribute.
    fn at_path(
        of: &'static ResourceType,
        action: Action,
        text: &str,
        value: &Value,
    ) -> Result<Option<Self>> {
        let (name, selector) = text.split_once('[').map_or((text, None), |it| (it.0, Some(it.1)));
        let Some(mut path) = of.resolve(name.trim_end()) else { return Ok(None) };
        let has_list_inside = path.iter().rev().skip(1).any(|it| it.is_multi_valued);
        let mut sub_attribute = if has_list_inside { path.pop() } else { None };

        let mut filter = None;
        if let Some(selector) = selector {
            let list = path.last().filter(|last| last.is_multi_valued && !has_list_inside);
            let (Some(list), Some((condition, rest))) = (list, selector.rsplit_once(']')) else {
                return Err(invalid_path(text));
            };
            filter = Some(Filter::parse(condition, Scope::ValueOf(list))?);
            if !rest.is_empty() {
                let found = rest.strip_prefix('.').and_then(|name| list.sub_attribute(name));
                sub_attribute = Some(found.ok_or_else(|| invalid_path(text))?);
            }
        }
        Ok(Some(Self { action, path, filter, sub_attribute, value: value.clone() }))
    }

    fn is_read_only(&self) -> bool {
        self.path.iter().chain(&self.sub_attribute).any(|attribute| attribute.is_read_only)
    }

    /// Returns whether the operation changes the top-level attribute with this name.
    pub(crate) fn changes(&self, name: &str) -> bool {
        self.path.first().is_some_and(|first| first.name == name)
    }

    /// Returns the values that the operation names for a multi-valued attribute.
    pub(crate) fn items(&self, attribute: &Attribute) -> Result<Vec<Value>> {
        let sent = match &self.value {
            Value::Null => &[][..],
            Value::Array(items) => items.as_slice(),
            single => std::slice::from_ref(single),
        };
        sent.iter().map(|item| merge(attribute, Value::Null, item)).collect()
    }

    /// Applies the operation to the attributes of a resource, whose keys are spelled as in the schema.
    pub(crate) fn apply(&self, attributes: &mut Map<String, Value>) -> Result<()> {
        self.apply_at(attributes, &self.path)
    }

    fn apply_at(&self, parent: &mut Map<String, Value>, path: &[&Attribute]) -> Result<()> {
        let Some((attribute, rest)) = path.split_first() else { return Ok(()) };
        let current = parent.remove(attribute.name).unwrap_or_default();
        let changed = if !rest.is_empty() {
            let mut child = into_object(current);
            self.apply_at(&mut child, rest)?;
            Value::Object(child)
        } else if attribute.is_multi_valued {
            let items = if let Value::Array(items) = current { items } else { Vec::new() };
            Value::Array(self.apply_to_list(attribute, items)?)
        } else if self.action == Action::Remove {
            Value::Null
        } else {
            merge(attribute, current, &self.value)?
        };
        assign(parent, attribute.name, changed);
        Ok(())
    }

    fn apply_to_list(&self, attribute: &Attribute, mut items: Vec<Value>) -> Result<Vec<Value>> {
        let is_whole_list = self.filter.is_none() && self.sub_attribute.is_none();
        let written = match self.action {
            Action::Remove => return self.remove_from_list(attribute, items),
            Action::Add if is_whole_list => self.add_items(attribute, &mut items)?,
            Action::Replace if is_whole_list => {
                items.clear();
                self.add_items(attribute, &mut items)?
            }
            Action::Add | Action::Replace => self.change_selected(attribute, &mut items)?,
        };
        if items.len() > VALUES_MAX {
            return Err(too_many_values(attribute));
        }

        // Only one value may be primary, and the one that the operation has written wins.
        if let Some(primary) = written.into_iter().find(|at| items[*at]["primary"] == true) {
            for (at, item) in items.iter_mut().enumerate() {
                if at != primary && item["primary"] == true {
                    item["primary"] = false.into();
                }
            }
        }
        items.retain(is_assigned);
        Ok(items)
    }

    /// Adds the operation's values, or updates those that exist. Returns their positions.
    fn add_items(&self, attribute: &Attribute, items: &mut Vec<Value>) -> Result<Vec<usize>> {
        let added = self.items(attribute)?;
        if added.len() > VALUES_MAX {
            return Err(too_many_values(attribute));
        }
        let mut written = Vec::new();
        for item in added {
            let is_same =
                |known: &Value| is_same_item(known, &item) && known["type"] == item["type"];
            let position = items.iter().position(is_same);
            written.push(position.unwrap_or(items.len()));
            match position {
                Some(at) => items[at] = item,
                None => items.push(item),
            }
        }
        Ok(written)
    }

    /// Changes the values that the filter selects, and returns their positions.
    fn change_selected(&self, attribute: &Attribute, items: &mut Vec<Value>) -> Result<Vec<usize>> {
        let mut selected: Vec<usize> =
            (0..items.len()).filter(|at| self.selects(&items[*at])).collect();

        // The RFC demands the error `noTarget`, but Microsoft Entra ID sets a user's first e-mail
        // address with the path `emails[type eq "work"].value`.
        if selected.is_empty() {
            let template = self.filter.as_ref().map_or_else(|| Some(Map::new()), Filter::template);
            let template = template.ok_or_else(|| {
                let detail = format!("no value of `{}` matches the filter", attribute.name);
                ScimError::new(400, "noTarget", detail)
            })?;
            selected.push(items.len());
            items.push(merge(attribute, Value::Null, &Value::Object(template))?);
        }

        let value = match self.sub_attribute {
            Some(sub_attribute) => json!({ sub_attribute.name: self.value }),
            None => self.value.clone(),
        };
        for at in &selected {
            items[*at] = merge(attribute, items[*at].take(), &value)?;
        }
        Ok(selected)
    }

    fn remove_from_list(&self, attribute: &Attribute, mut items: Vec<Value>) -> Result<Vec<Value>> {
        if let Some(sub_attribute) = self.sub_attribute {
            let selected = items.iter_mut().filter(|item| self.selects(item));
            for item in selected.filter_map(Value::as_object_mut) {
                item.remove(sub_attribute.name);
            }
            // A type alone is no e-mail address or phone number.
            let has_content = |key: &String| key != "type" && key != "primary";
            items.retain(|item| item.as_object().is_some_and(|it| it.keys().any(has_content)));
        } else if self.filter.is_some() || self.value.is_null() {
            items.retain(|item| !self.selects(item));
        } else {
            let removed = self.items(attribute)?;
            items.retain(|item| !removed.iter().any(|it| is_same_item(item, it)));
        }
        Ok(items)
    }

    fn selects(&self, item: &Value) -> bool {
        self.filter.as_ref().is_none_or(|filter| filter.matches(item))
    }
}

/// Checks one value that the client has sent, and returns it in the schema's spelling. The
/// sub-attributes that it omits keep their `current` values. Null means unassigned.
fn merge(attribute: &Attribute, current: Value, sent: &Value) -> Result<Value> {
    let wrong_type = |expected: &str| {
        Err(ScimError::invalid_value(format!("`{}` must be {expected}", attribute.name)))
    };
    match (attribute.data_type, sent) {
        (_, Value::Null) => Ok(Value::Null),
        // Microsoft Entra ID has sent a single value, such as the manager, in a list.
        (_, Value::Array(items)) => match items.as_slice() {
            [] => Ok(Value::Null),
            [only] => merge(attribute, current, only),
            _ => wrong_type("a single value"),
        },
        (DataType::Complex(_), Value::Object(sent)) => {
            // A reference's URL must not outlive the ID that it belongs to.
            let is_new_reference =
                attribute.sub_attribute("$ref").is_some() && field(sent, "value").is_some();
            let mut merged = if is_new_reference { Map::new() } else { into_object(current) };
            for (name, value) in sent {
                if let Some(part) = attribute.sub_attribute(name).filter(|it| !it.is_read_only) {
                    let current = merged.remove(part.name).unwrap_or_default();
                    assign(&mut merged, part.name, merge(part, current, value)?);
                }
            }
            Ok(Value::Object(merged))
        }
        // Microsoft Entra ID sends the manager as a bare ID.
        (DataType::Complex(_), Value::String(_)) if attribute.sub_attribute("value").is_some() => {
            merge(attribute, current, &json!({ "value": sent }))
        }
        (DataType::Complex(_), _) => wrong_type("an object"),
        (DataType::Boolean, _) => {
            let flag = sent.as_bool().or_else(|| parse_boolean(sent.as_str()?));
            flag.map_or_else(|| wrong_type("true or false"), |flag| Ok(flag.into()))
        }
        (_, Value::String(text)) if text.chars().count() <= STRING_CHARS_MAX => Ok(sent.clone()),
        (_, Value::Number(number)) => Ok(number.to_string().into()),
        _ => wrong_type(&format!("a string of at most {STRING_CHARS_MAX} characters")),
    }
}

/// Returns whether two items of a multi-valued attribute denote the same address or number.
fn is_same_item(one: &Value, other: &Value) -> bool {
    match (one["value"].as_str(), other["value"].as_str()) {
        (Some(one), Some(other)) => one.eq_ignore_ascii_case(other),
        _ => one == other,
    }
}

/// Stores a value, unless it is empty, which is the same as unassigned (RFC 7643 section 2.5).
pub(crate) fn assign(parent: &mut Map<String, Value>, name: &str, value: Value) {
    if is_assigned(&value) {
        parent.insert(name.to_owned(), value);
    }
}

fn is_assigned(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => !entries.is_empty(),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

fn into_object(value: Value) -> Map<String, Value> {
    if let Value::Object(entries) = value { entries } else { Map::new() }
}

fn invalid_path(path: &str) -> ScimError {
    let detail = format!("the path {} names no attribute; /Schemas lists them all", quoted(path));
    ScimError::new(400, "invalidPath", detail)
}

fn too_many_values(attribute: &Attribute) -> ScimError {
    ScimError::invalid_value(format!("`{}` can have at most {VALUES_MAX} values", attribute.name))
}
