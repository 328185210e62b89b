//! Generates `docs/reference/configuration-reference.md`, and the schema of the web application's forms, from
//! the comments and options in `document.proto`.
//!
//! A simple field is listed automatically if it declares its range and default with the custom
//! protobuf option `says`. For any other YAML key, add a table row with its name and type to
//! `document_kind_sections` or `routing_sections`.

mod document_kind_sections;
mod form_schema;
mod inbox_sections;
mod reference_table_rows;
mod routing_sections;
mod sms_sections;
mod value_types;

use std::fmt::Write as _;

use super::{definition, list_values, quoted, table_row};
use crate::{DocumentKind, DocumentScope, limits, yaml::yaml_key_aliases::ALIASES};
use reference_table_rows::{ReferenceTableRow, described, lookup, requirement, row, scalar_rows};
use value_types::{ValueType, name, text, words};

const INTRODUCTION: &str = "\
# Configuration reference

This page is generated; regenerate it with `UPDATE_GOLDEN=1 cargo test -p config reference`.

This reference lists every kind of YAML configuration document and all of its fields. The
[Configuration](configuration.md) guide explains how to apply documents and how to write names, phone numbers, durations
and dates. A field whose Default column is blank is optional, and its description says what happens if it is unset.
";

/// The reference page that is being generated.
struct ConfigReferencePage {
    markdown: String,
    /// The rows of each section, by the section's anchor.
    sections: Vec<(String, Vec<ReferenceTableRow>)>,
}

impl ConfigReferencePage {
    fn section(&mut self, heading: &str, introduction: &str, rows: &[ReferenceTableRow]) {
        let _ = write!(self.markdown, "\n{heading}\n\n{introduction}\n");
        if !rows.is_empty() {
            self.markdown
                .push_str("\n| Field | Value | Default | Description |\n|---|---|---|---|\n");
        }
        for row in rows {
            let default = match &row.default {
                _ if row.is_required => "required".to_owned(),
                Some(default) => format!("`{default}`"),
                None => String::new(),
            };
            let description = format!("{}{}", row.description, requirement(row.since));
            let cells = [&format!("`{}`", row.key), &row.value.phrase(), &default, &description];
            self.markdown.push_str(&table_row(&cells.map(String::as_str)));
        }
        self.form_section(
            &heading.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-"),
            rows,
        );
        let mut listed: Vec<&str> = Vec::new();
        for (key, values) in rows.iter().filter_map(|row| Some((&row.key, row.values?))) {
            if !listed.contains(&values.name) {
                listed.push(values.name);
                self.markdown.push_str(&list_values(key, values));
            }
        }
    }

    /// Adds a section to the schema only, for a mapping that the page describes in a sentence.
    fn form_section(&mut self, id: &str, rows: &[ReferenceTableRow]) {
        self.sections.push((id.to_owned(), rows.to_vec()));
    }

    /// Writes the Markdown subsection that documents a nested YAML mapping. Its introduction is the
    /// `.proto` comment of the protobuf message named `message`.
    fn nested(&mut self, title: &str, message: &str, rows: &[ReferenceTableRow]) {
        self.section(&format!("### {title}"), definition(message).comment, rows);
    }

    /// Writes the Markdown section for a document kind, with a table of its top-level fields.
    fn kind(&mut self, kind: DocumentKind, rows: &[ReferenceTableRow]) {
        let max_count = kind.max_count;
        let limit = match kind.scope {
            _ if max_count == 1 => String::new(),
            DocumentScope::Tenant => {
                format!(" A tenant can have up to {max_count} {} documents.", kind.name)
            }
            DocumentScope::TenantWithUniqueName => {
                format!(
                    " A tenant can have up to {max_count} {} documents, with names that no other tenant uses.",
                    kind.name
                )
            }
            DocumentScope::Cluster => {
                format!(" A cluster can have up to {max_count} {} documents.", kind.name)
            }
        };
        let since = requirement(lookup(&format!("Document.{}", kind.proto_field())).1.since);
        self.section(
            &format!("## {}", kind.name),
            &format!("{}{limit}{since}", definition(kind.name).comment),
            rows,
        );
    }
}

pub(super) fn page() -> String {
    generate().markdown
}

pub(super) fn form_schema() -> String {
    form_schema::to_json(&generate().sections)
}

fn generate() -> ConfigReferencePage {
    let mut page = ConfigReferencePage { markdown: INTRODUCTION.to_owned(), sections: Vec::new() };
    let kinds = words(DocumentKind::user_kinds().map(|kind| kind.name));
    let links: Vec<String> = DocumentKind::user_kinds()
        .map(|kind| format!("[{}](#{})", kind.name, kind.name.to_lowercase()))
        .collect();
    let in_units = DocumentKind::user_kinds().filter(|kind| kind.can_join_unit());
    let in_units: Vec<&str> = in_units.map(|kind| kind.name).collect();
    page.section(
        "## Common fields",
        &format!(
            "Every document has the fields below, except that Tenant and Trunk documents have no `tenant` field. Only \
             these kinds have the field `unit`: {}.",
            in_units.join(", ")
        ),
        &[
            described("kind", kinds.worded(&links.join(", ")), "The type of the document.").required(),
            described("name", name(), "The name by which other documents refer to this document.").required(),
            row("title", "Document.title", text(limits::TITLE_CHARS_MAX)),
            row("tenant", "Document.tenant", name()),
            row("unit", "Document.unit", ValueType::Reference("Unit")),
        ],
    );
    for kind in DocumentKind::user_kinds() {
        match kind.name {
            "Number" => document_kind_sections::number(&mut page, kind),
            "Queue" => document_kind_sections::queue(&mut page, kind),
            "Agent" => document_kind_sections::agent(&mut page, kind),
            "Trunk" => document_kind_sections::trunk(&mut page, kind),
            "Forwarding" => document_kind_sections::forwarding(&mut page, kind),
            "Centre" => document_kind_sections::centre(&mut page, kind),
            "Flow" => routing_sections::flow(&mut page, kind),
            "Campaign" => document_kind_sections::campaign(&mut page, kind),
            "SmsProvider" => sms_sections::provider(&mut page, kind),
            "SmsTemplate" | "SavedReply" => page.kind(kind, &scalar_rows(kind.name)),
            "Inbox" => inbox_sections::inbox(&mut page, kind),
            "Prompt" => document_kind_sections::prompt(&mut page, kind),
            "EvaluationForm" => document_kind_sections::evaluation_form(&mut page, kind),
            kind_name => page.kind(
                kind,
                &[document_kind_sections::flat_kind(kind_name), scalar_rows(kind_name)].concat(),
            ),
        }
    }
    routing_sections::conditions(&mut page);
    routing_sections::destinations(&mut page);
    routing_sections::actions(&mut page);
    let renamed: Vec<String> = ALIASES
        .iter()
        .map(|(new, former)| format!("- The YAML key `{new}` was formerly named `{former}`."))
        .collect();
    let introduction = "The former names of the YAML keys below are still accepted. A YAML mapping cannot contain \
                        both the former and the current name of a key.";
    page.section("## Renamed keys", &format!("{introduction}\n\n{}", renamed.join("\n")), &[]);
    page
}
