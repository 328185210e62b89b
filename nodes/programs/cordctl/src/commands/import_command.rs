//! Implements `cordctl import`, which reads agents, callers, numbers, regions and holidays from
//! spreadsheets or calendars. It previews the changes and asks for confirmation on a terminal.

use std::path::PathBuf;

use clap::Args;
use encoding_rs::Encoding;
use proto::v1::{ApplyReply, GetDocumentsRequest, admin_client::AdminClient};
use spreadsheet_import::{
    ExistingDocuments, ImportDrafts, ImportFile, ImportKind, UserImportOptions,
    text_encoding::parse_encoding,
};

use super::{apply_command, config_files, confirmation_prompt};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    local_time_parsing::this_year,
    output_rendering::{DisplayOptions, OutputFormat, OutputRenderer},
    terminal_text::{sanitize, sanitize_lines},
};

/// Import agents, known callers, phone numbers, regions or holidays from a spreadsheet or
/// calendar file.
///
/// Before importing, cordctl shows the resulting configuration changes and asks for
/// confirmation. An empty spreadsheet cell leaves the existing value of that configuration
/// field unchanged. A non-empty spreadsheet cell replaces the entire value of that
/// configuration field. If the imported file has errors, cordctl lists them all by row and
/// column and imports nothing. cordctl warns about phone numbers that cannot match a caller. A cell
/// can refer to a queue, skill, team or agent by its name or title, in any case. JSON output is the same as for `cordctl apply`.
#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// Type of data to import from the file, such as `agents` or `numbers`.
    #[arg(value_enum, value_name = "KIND", ignore_case = true)]
    listed: ImportKind,
    /// Spreadsheet (.xlsx, .xls, .ods, .csv or .tsv) with a header row, iCalendar file (.ics), or -
    /// for stdin.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Name to give the imported holiday calendar. Without --name, cordctl uses the calendar name
    /// stored in the file, or the file name if the file stores no name.
    #[arg(long)]
    name: Option<String>,
    /// For agents, read the Role column, which is otherwise ignored. Only an admin can grant the
    /// roles supervisor, auditor and admin.
    #[arg(long)]
    roles: bool,
    /// For agents, let a row without a login or a known e-mail address update the user who has the
    /// same full name. Use it only if no new employee can have the name of an existing one.
    #[arg(long)]
    match_names: bool,
    /// For agents, read the Email column, which is otherwise ignored. The address receives
    /// invitations and password reset links.
    #[arg(long)]
    emails: bool,
    /// For agents, create the teams and skills that the file names and that do not exist.
    #[arg(long)]
    create_missing: bool,
    /// Apply the changes without asking for confirmation. You must pass --yes in scripts and when
    /// importing from stdin.
    #[arg(short, long)]
    yes: bool,
    /// Show what would change, without applying it. With `-o yaml`, --dry-run prints the imported
    /// data as configuration documents that you can pass to `cordctl apply`.
    #[arg(long)]
    dry_run: bool,
    /// Character encoding, such as windows-1252, of input files that have no byte-order mark.
    /// Without --encoding, cordctl detects the encoding automatically.
    #[arg(long, value_name = "ENCODING", value_parser = parse_encoding)]
    encoding: Option<&'static Encoding>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl import agents staff.xlsx
cordctl import agents staff.xlsx --roles --emails --create-missing
cordctl import callers customers.csv --dry-run
";

pub(crate) async fn run(
    args: ImportArgs,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    if args.name.is_some() && args.listed != ImportKind::Calendars {
        return Err(CliError::Usage(
            "import: --name applies only to `import calendars`; remove --name and put the names in the spreadsheet"
                .to_owned(),
        ));
    }
    if (args.roles || args.emails || args.create_missing) && args.listed != ImportKind::Agents {
        let why = "import: --roles, --emails and --create-missing apply only to `import agents`; remove them";
        return Err(CliError::Usage(why.to_owned()));
    }
    let can_ask = confirmation_prompt::is_interactive() && !config_files::is_stdin(&args.file);
    if !args.yes && !args.dry_run && !can_ask {
        let why = "import: cannot ask for confirmation without a terminal; use --yes to apply the changes or \
            --dry-run to preview them";
        return Err(CliError::Usage(why.to_owned()));
    }
    let file = read_file(&args)?;
    let cluster = &mut cluster()?;
    let drafts = create_drafts(&args, file, cluster).await?;
    let changes_now = args.yes && !args.dry_run && drafts.is_valid();
    let mut reply = apply_command::send_files(drafts.files(), !changes_now, cluster).await?;
    reply.warnings = drafts.warnings(reply.warnings);
    if !drafts.is_valid() || !reply.errors.is_empty() {
        reply.errors = drafts.errors(reply.errors);
        return apply_command::show(&reply, !changes_now, output);
    }
    if changes_now {
        print_calendar_hints(&reply);
        return apply_command::show(&reply, false, output);
    }
    if args.dry_run {
        let shown = apply_command::show(&reply, true, output)?;
        return if output.format == OutputFormat::Yaml { yaml(&drafts) } else { Ok(shown) };
    }
    confirm_changes(&reply)?;
    let mut reply = apply_command::send_files(drafts.files(), false, cluster).await?;
    // The warnings and the table of changes were printed before the confirmation prompt, so they
    // are repeated only as structured output.
    let is_table = output.format == OutputFormat::Table;
    reply.warnings = if is_table { Vec::new() } else { drafts.warnings(reply.warnings) };
    reply.errors = drafts.errors(reply.errors);
    print_calendar_hints(&reply);
    let shown = apply_command::show(&reply, false, output)?;
    Ok(if is_table { String::new() } else { shown })
}

/// Prints a reminder that a newly imported holiday calendar has no effect until a business-hours
/// schedule refers to it.
fn print_calendar_hints(reply: &ApplyReply) {
    for new in reply
        .changes
        .iter()
        .filter(|change| change.kind == "Calendar" && change.action == "created")
    {
        eprintln!(
            "to close on these holidays, add `calendars: {}` to a Schedule document",
            sanitize(&new.name)
        );
    }
}

fn read_file(args: &ImportArgs) -> Result<ImportFile, CliError> {
    let (name, bytes) =
        config_files::read_bytes("import", &args.file, spreadsheet_import::BYTES_MAX)?;
    let file = ImportFile::read(&name, &bytes, args.encoding).map_err(|why| usage_error(&[why]))?;
    config_files::report_code_page(&name, file.code_page);
    Ok(file)
}

/// Converts the file into configuration resources, and prints the notices about the whole file.
async fn create_drafts(
    args: &ImportArgs,
    file: ImportFile,
    cluster: &mut ClusterConnection,
) -> Result<ImportDrafts, CliError> {
    let (mut documents, mut deleted_agents) = (Vec::new(), Vec::new());
    for kind in [args.listed.document_kind()].iter().chain(args.listed.related_kinds()) {
        let request = GetDocumentsRequest { kind: (*kind).to_owned(), name: String::new() };
        let list = cluster.send("import", request, AdminClient::get_documents).await?;
        documents.extend(list.documents);
        if *kind == args.listed.document_kind() {
            deleted_agents = list.deleted_agents;
        }
    }
    let file_stem = args.file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let existing = ExistingDocuments::new(args.listed, documents, cluster.tenant())
        .with_names(args.name.clone(), file_stem)
        .with_deleted_agents(deleted_agents)
        .with_options(UserImportOptions {
            matches_names: args.match_names,
            reads_roles: args.roles,
            reads_emails: args.emails,
            creates_missing: args.create_missing,
        });
    let read = file.into_tables(existing.zone(), this_year()).map_err(|why| usage_error(&[why]))?;
    read.summary.iter().for_each(|line| eprintln!("{}", sanitize(line)));
    read.warnings.iter().for_each(|warning| eprintln!("warning: {}", sanitize(warning)));
    let drafts = spreadsheet_import::drafts(args.listed, &read.tables, &existing)
        .map_err(|lines| usage_error(&lines))?;
    drafts.notes.iter().for_each(|note| eprintln!("warning: {}", sanitize(note)));
    Ok(drafts)
}

fn usage_error(lines: &[String]) -> CliError {
    let lines: Vec<String> = lines.iter().map(|line| sanitize(line)).collect();
    CliError::Usage(format!("import: {}", lines.join("\n")))
}

/// Shows the pending changes and fails unless the user confirms them.
fn confirm_changes(reply: &ApplyReply) -> Result<(), CliError> {
    eprint!(
        "{}",
        apply_command::show(
            reply,
            true,
            OutputRenderer::new(OutputFormat::Table, DisplayOptions::default())
        )?
    );
    if confirmation_prompt::confirm("Apply these changes?") {
        return Ok(());
    }
    Err(CliError::Local("import: cancelled; nothing was applied".to_owned()))
}

fn yaml(drafts: &ImportDrafts) -> Result<String, CliError> {
    let documents: Vec<_> = drafts.documents().collect();
    let written = serde_saphyr::to_string_multiple(&documents);
    written
        .map(|yaml| sanitize_lines(&yaml))
        .map_err(|error| CliError::Local(format!("cannot format the output: {error}")))
}
