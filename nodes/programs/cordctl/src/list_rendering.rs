//! Sorts lists and renders them as tables, JSON, YAML, CSV or names.

use api_types::TenantName;
use api_types::csv;
use serde::Serialize;

use crate::{
    cli_error::CliError,
    json_output::ToJson,
    object_names::{NamedObjectKind, UnknownNameError},
    output_rendering::{OutputFormat, OutputRenderer, TenantScope, TextOutputBuffer, text_cell},
    selectors,
    table_columns::{RowSortKey, TableColumn},
    terminal_text::sanitize,
    time_zone,
};

/// An object, such as a queue or an agent, that cordctl can print as a table row. JSON output uses
/// the [`ToJson`] implementation instead, so changing the columns does not affect it.
pub trait TableRow: ToJson + Sized + 'static {
    /// All columns, in order.
    const COLUMNS: &'static [TableColumn<Self>];
    /// True if each row belongs to a tenant instead of the whole cluster.
    const HAS_TENANT: bool = false;

    /// Returns whether to include the column named `header` when printing `rows`. By default, every
    /// column is included.
    fn has_column(_header: &str, _rows: &[Self]) -> bool {
        true
    }

    /// Returns the name by which commands refer to the object. By default, it is the first column.
    fn name(&self) -> String {
        Self::COLUMNS.first().map(|column| column.csv_cell(self)).unwrap_or_default()
    }

    /// Returns the tenant that the object belongs to.
    fn tenant(&self) -> &str {
        TenantName::DEFAULT.display_name()
    }
}

impl OutputRenderer {
    /// Filters, sorts and renders a list in the selected output format.
    pub fn list<T: TableRow>(self, scope: TenantScope, rows: Vec<T>) -> Result<String, CliError> {
        let rows = self.sorted(self.selected(rows)?)?;
        self.warn_of_ambiguous_names(scope, &rows);
        self.show_rows(&rows as &dyn ToJson, &rows, |page| page.row_table(scope, &rows))
    }

    /// `-o name` leaves out the tenant, and a command that gets such a name looks for it in `main`.
    pub(crate) fn warn_of_ambiguous_names<T: TableRow>(self, scope: TenantScope, rows: &[T]) {
        let is_ambiguous =
            T::HAS_TENANT && self.format == OutputFormat::Name && matches!(scope, TenantScope::All);
        let other = rows.iter().map(T::tenant).find(|tenant| !["", "main"].contains(tenant));
        if let Some(tenant) = other.filter(|_| is_ambiguous) {
            eprintln!(
                "warning: the list has names from the tenant {}, but a command without --tenant takes them for those in main",
                sanitize(tenant)
            );
        }
    }

    /// Renders a command's result in the selected output format. JSON and YAML serialize `value`,
    /// `-o csv` and `-o name` print `rows`, and table output is written by `draw`.
    pub fn show_rows<T: TableRow>(
        self,
        value: &(impl Serialize + ?Sized),
        rows: &[T],
        draw: impl FnOnce(&mut TextOutputBuffer),
    ) -> Result<String, CliError> {
        match self.format {
            OutputFormat::Name => self.with_fingerprint(
                value,
                rows.iter().map(|row| sanitize(&row.name()) + "\n").collect(),
            ),
            OutputFormat::Csv => {
                self.with_fingerprint(value, to_csv(rows, !self.options.no_headers))
            }
            OutputFormat::Table | OutputFormat::Wide | OutputFormat::Json | OutputFormat::Yaml => {
                self.show(value, draw)
            }
        }
    }

    /// Returns the rows that match `--selector`.
    pub(crate) fn selected<T: TableRow>(self, mut rows: Vec<T>) -> Result<Vec<T>, CliError> {
        let Some(selector) = self.options.selector.as_ref().filter(|_| !rows.is_empty()) else {
            return Ok(rows);
        };
        let json = |row: &T| serde_json::to_value(row.to_json()).unwrap_or_default();
        let mut objects = Vec::from_iter(rows.iter().map(json));
        for field in selector.fields() {
            if objects.iter().any(|it| it.get(field).is_some()) {
                continue;
            }
            let known =
                || objects[0].as_object().into_iter().flat_map(|it| it.keys().cloned()).collect();
            let column =
                column_named::<T>(field).ok_or_else(|| selectors::unknown_field(field, known()))?;
            objects
                .iter_mut()
                .zip(&rows)
                .for_each(|(it, row)| it[field] = column.csv_cell(row).into());
        }

        let mut is_selected = objects.iter().map(|it| selector.matches(it));
        rows.retain(|_| is_selected.next().unwrap_or_default());
        Ok(rows)
    }

    /// Sorts rows according to `--sort-by`, which names a column or a JSON field.
    pub fn sorted<T: TableRow>(self, mut rows: Vec<T>) -> Result<Vec<T>, CliError> {
        let Some(field) = &self.options.sort_by else { return Ok(rows) };
        let (field, descending) =
            field.strip_prefix('-').map_or((field.as_str(), false), |field| (field, true));
        let column = column_named::<T>(field);
        let key = |row: &T| {
            column.map_or_else(|| json_key(row, field), |column| Some(column.sort_key(row)))
        };
        if !rows.is_empty() && rows.iter().all(|row| key(row).is_none()) {
            return Err(unknown_column::<T>(field));
        }
        rows.sort_by_cached_key(|row| {
            DirectedSortKey(key(row).unwrap_or(RowSortKey::Empty), descending)
        });
        Ok(rows)
    }
}

/// A sort key and whether the order is descending.
#[derive(PartialEq, Eq)]
struct DirectedSortKey(RowSortKey, bool);

impl Ord for DirectedSortKey {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.compare(&other.0, self.1)
    }
}

impl PartialOrd for DirectedSortKey {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

fn column_named<T: TableRow>(field: &str) -> Option<&'static TableColumn<T>> {
    T::COLUMNS.iter().find(|it| names_column(it.header, field) || names_column(it.title, field))
}

/// Returns true if the user's `field` matches the column heading `head`. Case is ignored, and
/// spaces, hyphens and underscores are equivalent, so `logged_in` matches `LOGGED IN`.
fn names_column(head: &str, field: &str) -> bool {
    let plain = |text: &str| text.to_lowercase().replace([' ', '_'], "-");
    plain(head) == plain(field)
}

/// Returns the sort key for a JSON field, such as `metrics.silence_ms`, or `None` if the field does not exist.
fn json_key<T: TableRow>(row: &T, field: &str) -> Option<RowSortKey> {
    let value = serde_json::to_value(row.to_json()).ok()?;
    Some(match field.split('.').try_fold(&value, |object, name| object.get(name))? {
        serde_json::Value::Null => RowSortKey::Empty,
        serde_json::Value::Bool(flag) => RowSortKey::Number((*flag).into()),
        serde_json::Value::String(text) => RowSortKey::text(text),
        other => {
            let number = other.as_number().and_then(serde_json::Number::as_i128);
            number.map_or_else(|| RowSortKey::text(&other.to_string()), RowSortKey::Number)
        }
    })
}

fn unknown_column<T: TableRow>(field: &str) -> CliError {
    let headers =
        T::COLUMNS.iter().map(|column| column.title.to_lowercase().replace(' ', "-")).collect();
    CliError::Usage(
        UnknownNameError {
            kind: NamedObjectKind::Column,
            name: field.to_owned(),
            existing: headers,
        }
        .to_string(),
    )
}

/// Renders rows as CSV. For objects that belong to a tenant, the first column is always `TENANT`,
/// so that scripts see the same columns however many tenants there are.
fn to_csv<T: TableRow>(rows: &[T], has_headers: bool) -> String {
    let columns: Vec<&TableColumn<T>> =
        T::COLUMNS.iter().filter(|column| T::has_column(column.header, rows)).collect();
    let tenant_cell = |cell: &str| T::HAS_TENANT.then(|| cell.to_owned());
    let mut text = csv::line(
        tenant_cell("TENANT").into_iter().chain(columns.iter().map(|column| column.csv_header())),
    );
    if !has_headers {
        text.clear();
    }
    for row in rows {
        let cells = columns.iter().map(|column| column.escaped_csv_cell(row));
        let tenant = tenant_cell(row.tenant()).map(csv::Cell::from);
        text.push_str(&csv::join(tenant.into_iter().chain(cells)));
    }
    text
}

impl TextOutputBuffer {
    /// Draws rows as a table. `-o wide` includes all columns.
    pub fn row_table<T: TableRow>(&mut self, scope: TenantScope, rows: &[T]) {
        let is_visible = |column: &&TableColumn<T>| {
            (self.is_wide || !column.is_wide) && T::has_column(column.header, rows)
        };
        let columns: Vec<&TableColumn<T>> = T::COLUMNS.iter().filter(is_visible).collect();
        let mut headers: Vec<String> =
            columns.iter().map(|column| column.title.to_owned()).collect();
        // Only the first timestamp column names the time zone in its heading, which keeps the table
        // narrow.
        if let Some(at) = columns.iter().position(|column| column.is_timestamp()) {
            headers[at] = format!("{} ({})", headers[at], time_zone::name());
        }
        let headers: Vec<&str> = headers.iter().map(String::as_str).collect();
        let shows_tenant = scope == TenantScope::All
            && rows.iter().any(|row| row.tenant() != TenantName::DEFAULT.display_name());
        let headers =
            shows_tenant.then_some("TENANT").into_iter().chain(headers).collect::<Vec<_>>();
        self.list(
            &headers,
            rows.iter().map(|row| {
                let tenant_cell = shows_tenant.then(|| text_cell(row.tenant()));
                tenant_cell
                    .into_iter()
                    .chain(columns.iter().map(|column| column.cell(row)))
                    .collect()
            }),
        );
    }
}

/// Returns true if the value is one of the requested values, or if the filter is empty.
pub(crate) fn matches_any(wanted: &[String], value: &str) -> bool {
    wanted.is_empty() || wanted.iter().any(|wanted| wanted.eq_ignore_ascii_case(value))
}
