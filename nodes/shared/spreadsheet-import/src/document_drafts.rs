//! A configuration resource that is being put together from one or more spreadsheet rows.

use std::collections::HashMap;

use config::limits::{CALLER_NUMBERS_MAX, DATES_MAX, REGION_NUMBERS_MAX};
use serde_json::{Map, Value};

use super::{CellError, ImportKind, column_headers::ImportColumnKind};

/// The value that marks a date as a holiday in a calendar's YAML configuration.
const CLOSED: &str = "closed";

/// The values that the rows give to one resource.
pub(super) struct DocumentDraft {
    /// The first row that describes the resource.
    pub(super) row: u32,
    pub(super) name: String,
    title: Option<String>,
    fields: Vec<DraftField>,
}

struct DraftField {
    /// The field's path, which may be nested one level deep, as in `route.queue`.
    path: &'static str,
    column: ImportColumnKind,
    content: FieldContent,
}

enum FieldContent {
    /// A single value, with the row that first gave it.
    Single(u32, Value),
    /// The queues, skills or e-mail addresses of an agent.
    List(Vec<Value>),
    /// Phone numbers or dates without duplicates, each with its position in the list.
    Set(HashMap<String, usize>),
}

impl DocumentDraft {
    pub(super) fn new(row: u32, name: String, title: Option<String>) -> Self {
        Self { row, name, title, fields: Vec::new() }
    }

    /// Adds a value to a list field or sets a single field. Fails if an earlier row gave the field
    /// another value.
    pub(super) fn add(
        &mut self,
        row: u32,
        column: ImportColumnKind,
        path: &'static str,
        value: Value,
    ) -> Result<(), CellError> {
        let index = self.fields.iter().position(|field| field.path == path).unwrap_or_else(|| {
            let content = match column {
                _ if column.holds_caller_ids() => FieldContent::Set(HashMap::new()),
                ImportColumnKind::Dates => FieldContent::Set(HashMap::new()),
                _ if column.is_list() => FieldContent::List(Vec::new()),
                _ => FieldContent::Single(row, value.clone()),
            };
            self.fields.push(DraftField { path, column, content });
            self.fields.len() - 1
        });
        match &mut self.fields[index].content {
            FieldContent::Single(first_row, first) if *first != value => {
                let (value, first) = (into_text(value), into_text(first.clone()));
                return Err(CellError::new(
                    format!(
                        "conflicting values: {value} in this row and {first} in row {first_row}"
                    ),
                    "the same value, or an empty cell, in all rows with this name",
                ));
            }
            FieldContent::Single(..) => {}
            FieldContent::List(values) => values.push(value),
            FieldContent::Set(entries) => {
                let position = entries.len();
                entries.entry(into_text(value)).or_insert(position);
            }
        }
        Ok(())
    }

    /// Returns an error if the resource has more phone numbers or dates than its kind allows.
    pub(super) fn check_size(&self, import_kind: ImportKind) -> Result<(), String> {
        let max = match import_kind {
            ImportKind::Regions => REGION_NUMBERS_MAX,
            ImportKind::Calendars => DATES_MAX,
            _ => CALLER_NUMBERS_MAX,
        };
        let too_long = self.fields.iter().find(
            |field| matches!(&field.content, FieldContent::Set(entries) if entries.len() > max),
        );
        too_long.map_or(Ok(()), |DraftField { path, .. }| {
            let (kind, name) = (import_kind.document_kind(), &self.name);
            Err(format!(
                "{kind} {name} has more than {max} {path}; divide them among several names"
            ))
        })
    }

    /// Writes the values into `document`, which holds the fields that the resource has so far.
    pub(super) fn write_into(self, document: &mut Map<String, Value>) {
        document.extend(self.title.map(|title| ("title".to_owned(), title.into())));
        for DraftField { path, column, content } in self.fields {
            let value = match (content, column) {
                (FieldContent::Single(_, value), _) => value,
                (FieldContent::List(values), ImportColumnKind::Queues) => {
                    memberships(document.get(path), values)
                }
                (FieldContent::List(values), ImportColumnKind::Skills) => {
                    Value::Object(values.into_iter().flat_map(into_object).collect())
                }
                (FieldContent::List(values), _) => Value::Array(values),
                (FieldContent::Set(dates), ImportColumnKind::Dates) => {
                    Value::Object(in_order(dates).map(|date| (date, CLOSED.into())).collect())
                }
                (FieldContent::Set(numbers), _) => in_order(numbers).collect(),
            };
            if column == ImportColumnKind::Password {
                // The agent's existing `ha1_*` digest hashes belong to the old password and cannot
                // be combined with a new one, so they are removed.
                document.retain(|field, _| !field.starts_with("ha1_"));
            }
            if column == ImportColumnKind::Role && value != "supervisor" {
                // Only a supervisor can be limited to teams.
                document.remove("leads");
            }
            let Some((outer, inner)) = path.split_once('.') else {
                document.insert(path.to_owned(), value);
                continue;
            };
            let outer = document.entry(outer).or_insert_with(|| Value::Object(Map::new()));
            if let Some(outer) = outer.as_object_mut() {
                outer.insert(inner.to_owned(), value);
            }
        }
    }
}

/// Returns an agent's queue memberships as listed in a spreadsheet cell. If the agent is already in
/// one of those queues, settings that the cell omits, such as the tier, keep their values.
fn memberships(existing: Option<&Value>, values: Vec<Value>) -> Value {
    let existing = existing.and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
    let joined = values.into_iter().map(|value| {
        let known = existing.iter().find(|known| known.get("name") == value.get("name"));
        let Some(mut membership) = known.and_then(Value::as_object).cloned() else { return value };
        membership.extend(into_object(value));
        Value::Object(membership)
    });
    joined.collect()
}

fn in_order(entries: HashMap<String, usize>) -> impl Iterator<Item = String> {
    let mut entries: Vec<_> = entries.into_iter().collect();
    entries.sort_unstable_by_key(|(_, position)| *position);
    entries.into_iter().map(|(entry, _)| entry)
}

fn into_text(value: Value) -> String {
    match value {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

fn into_object(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(object) => object,
        _ => Map::new(),
    }
}
