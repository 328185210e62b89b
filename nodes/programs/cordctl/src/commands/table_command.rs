//! Implements `cordctl table`, which fills a Table document from a spreadsheet.

use std::path::PathBuf;

use api_types::TenantName;
use clap::Subcommand;
use encoding_rs::Encoding;
use proto::v1::{GetDocumentsRequest, SourceFile, admin_client::AdminClient, document::Kind};
use serde_json::{Map, Value, json};
use spreadsheet_import::{ImportFile, text_encoding::parse_encoding};

use super::{apply_command, config_files};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

const COMMAND: &str = "table import";

/// Import the tables that flows look values up in. `cordctl get tables` shows them.
#[derive(Debug, Subcommand)]
pub(crate) enum TableCommand {
    /// Create a table from a spreadsheet, or replace all of its rows.
    ///
    /// The first row names the columns, and the first column has the keys. Columns that exist keep
    /// their types. JSON output is the same as for `cordctl apply`.
    Import {
        /// Table name.
        name: String,
        /// Spreadsheet (.xlsx, .xls, .ods, .csv or .tsv), or - for stdin.
        file: PathBuf,
        /// Show what would change, without applying it.
        #[arg(long)]
        dry_run: bool,
        /// Character encoding, such as windows-1252, of a file that has no byte-order mark.
        #[arg(long, value_name = "ENCODING", value_parser = parse_encoding)]
        encoding: Option<&'static Encoding>,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl table import branches branches.xlsx
";

pub(crate) async fn run(
    TableCommand::Import { name, file, dry_run, encoding }: TableCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let usage = |why: String| CliError::Usage(format!("{COMMAND}: {}", sanitize(&why)));
    let (file_name, bytes) =
        config_files::read_bytes(COMMAND, &file, spreadsheet_import::BYTES_MAX)?;
    let file = ImportFile::read(&file_name, &bytes, encoding).map_err(usage)?;
    config_files::report_code_page(&file_name, file.code_page);
    let table = file.into_lookup_table().map_err(usage)?;
    table.warnings.iter().for_each(|warning| eprintln!("warning: {}", sanitize(warning)));

    let request = GetDocumentsRequest { kind: "Table".to_owned(), name: String::new() };
    let tenant = cluster.tenant();
    let mut document = json!({ "kind": "Table", "name": name, "rows": table.rows });
    if !tenant.is_empty() {
        document["tenant"] = tenant.as_str().into();
    }
    for stored in cluster.send(COMMAND, request, AdminClient::get_documents).await?.documents {
        let Some(Kind::Table(old)) = &stored.kind else { continue };
        if old.name != name || TenantName::new(&stored.tenant) != TenantName::new(&tenant) {
            continue;
        }
        let kept = old.columns.iter().filter(|it| table.columns.contains(&it.name));
        let types: Map<String, Value> =
            kept.map(|it| (it.name.clone(), it.r#type().word().into())).collect();
        document["columns"] = types.into();
        for (field, text) in [("title", &stored.title), ("unit", &stored.unit)] {
            if !text.is_empty() {
                document[field] = text.as_str().into();
            }
        }
    }

    let files = vec![SourceFile { name: file_name, text: document.to_string() }];
    let mut reply = apply_command::send_files(files, dry_run, cluster).await?;
    // The lines are those of the generated text.
    reply.errors.iter_mut().chain(&mut reply.warnings).for_each(|it| it.line = 0);
    apply_command::show(&reply, dry_run, output)
}
