//! Implements `cordctl explain KIND.FIELD`, which documents a configuration field without
//! contacting a cluster.

use clap::Args;

use crate::{
    cli_error::CliError,
    config_field_docs::{self, ConfigFieldDescription},
    json_output::ToJson as _,
    list_rendering::TableRow,
    object_names::{NamedObjectKind, UnknownNameError, closest},
    output_rendering::{OutputRenderer, TextOutputBuffer, or_dash, text_cell},
    table_columns::TableColumn,
    terminal_text::sanitize,
};

/// Describe a configuration field: its meaning, allowed values and default.
///
/// You can run this command without a connection to a cluster. To see how a call was routed,
/// use `cordctl call explain`.
///
/// JSON output is one object for a single configuration field, or an array of objects if you
/// name a document kind such as `queue`. Each JSON object describes one configuration field as
/// follows:
///
/// - `field`, `meaning`: The configuration field's name and description.
///
/// - `value`, `default`: The configuration field's allowed values and default value.
///
/// - `since_rules`: The lowest cluster version (feature level) that supports the configuration
///   field.
#[derive(Debug, Args)]
pub(crate) struct ExplainArgs {
    /// A document kind, such as `queue`, or one of its fields, such as `queue.ring_seconds`.
    #[arg(value_name = "KIND[.FIELD]")]
    pub(crate) what: String,
}

pub(crate) const EXAMPLES: &str = "\
cordctl explain queue
cordctl explain queue.ring_seconds
";

/// Maximum number of characters shown for a field's allowed values when `cordctl explain` lists
/// several fields. Explaining a single field shows them in full.
const VALUE_CHARS_MAX: usize = 70;

pub(crate) fn run(what: &str, output: OutputRenderer) -> Result<String, CliError> {
    let path: Vec<&str> = what.split('.').filter(|part| !part.is_empty()).collect();
    let missing = || {
        let missing = UnknownNameError {
            kind: NamedObjectKind::Field,
            name: what.to_owned(),
            existing: config_field_docs::all(),
        };
        CliError::Usage(missing.to_string())
    };
    let (kind_name, path) = path.split_first().ok_or_else(missing)?;
    let is_requested_kind = |kind: &config::DocumentKind| {
        kind.name.eq_ignore_ascii_case(kind_name)
            || kind.cli_names.iter().any(|name| name.eq_ignore_ascii_case(kind_name))
    };
    let kind = config::DocumentKind::user_kinds().find(is_requested_kind).ok_or_else(missing)?;
    let children = config_field_docs::child_fields(kind, path);
    let Some((last, before)) = path.split_last() else {
        let rows = output.sorted(children)?;
        return output.show_rows(&rows.to_json(), &rows, |page| {
            page.line(format_args!("{}: {}.", kind.name, kind.description));
            rows.iter().for_each(|field| draw_field_summary(page, field));
        });
    };
    let is_last = |field: &ConfigFieldDescription| {
        field.field.rsplit('.').next().is_some_and(|key| config_field_docs::is_same_key(key, last))
    };
    let siblings = config_field_docs::child_fields(kind, before);
    let field = siblings
        .iter()
        .find(|field| is_last(field))
        .ok_or_else(|| unknown_field(what, last, &siblings))?;
    output.show_rows(&field.to_json(), std::slice::from_ref(field), |page| {
        page.pairs([
            ("field", text_cell(&field.field)),
            ("allowed values", text_cell(or_dash(field.value.as_ref()))),
            ("default", text_cell(or_dash(field.default.as_ref()))),
            ("since cluster version", text_cell(or_dash(field.since_rules))),
            ("description", text_cell(or_dash(field.meaning.as_ref()))),
        ]);
        children.iter().for_each(|field| draw_field_summary(page, field));
    })
}

/// Builds the error for an unknown configuration field, with a "did you mean" suggestion from
/// `siblings`. Only the names after the last dot are compared, because sibling fields share the
/// rest of their path.
fn unknown_field(what: &str, key: &str, siblings: &[ConfigFieldDescription]) -> CliError {
    let keys: Vec<String> = siblings
        .iter()
        .map(|it| it.field.rsplit('.').next().unwrap_or_default().to_owned())
        .collect();
    let similar =
        closest(key, &keys).and_then(|similar| keys.iter().position(|known| known == similar));
    let hint = similar.map_or_else(
        || {
            "docs/reference/configuration-reference.md lists all fields, including flow steps and actions"
                .to_owned()
        },
        |at| format!("did you mean {}?", siblings[at].field),
    );
    CliError::Usage(format!("there is no configuration field {:?}; {hint}", sanitize(what)))
}

/// Appends a configuration field's name, allowed values, default and description to the text
/// output.
fn draw_field_summary(page: &mut TextOutputBuffer, field: &ConfigFieldDescription) {
    let default = field.default.as_ref().map(|default| format!("default {default}"));
    let terms: Vec<String> =
        [field.value.as_deref().map(truncate_values), default].into_iter().flatten().collect();
    page.line("");
    page.line(format_args!("{}  {}", field.field, terms.join("; ")));
    if let Some(meaning) = &field.meaning {
        page.line(format_args!("    {meaning}"));
    }
}

fn truncate_values(value: &str) -> String {
    if value.chars().count() <= VALUE_CHARS_MAX {
        return value.to_owned();
    }
    let short: String = value.chars().take(VALUE_CHARS_MAX).collect();
    let (whole, _) = short.rsplit_once(", ").unwrap_or((&short, ""));
    format!("{whole}, ...")
}

impl TableRow for ConfigFieldDescription {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("FIELD", |it| it.field.clone()),
        TableColumn::text("VALUE", |it| it.value.clone().unwrap_or_default()),
        TableColumn::text("DEFAULT", |it| it.default.clone().unwrap_or_default()),
        TableColumn::count("SINCE RULES", |it| it.since_rules.map(u64::from)),
        TableColumn::text("MEANING", |it| it.meaning.clone().unwrap_or_default()),
    ];
}
