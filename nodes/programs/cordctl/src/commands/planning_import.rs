//! Implements `cordctl forecast import` and `cordctl shift import`.

use std::{path::PathBuf, time::Duration};

use clap::Args;
use encoding_rs::Encoding;
use proto::v1::{
    ForecastHistoryImport, HistoryInterval, ImportForecastHistoryRequest, ImportShiftsRequest,
    ShiftImport, ShiftRow, forecasts_client::ForecastsClient, shifts_client::ShiftsClient,
};
use spreadsheet_import::{
    ImportFile,
    planning_files::{self, DateOrder, HistoryFileRow, PlanningFileError, ShiftFileRow},
    text_encoding::parse_encoding,
};

use super::{config_files, confirmation_prompt};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    json_output::{ToJson, impl_to_json, json_object},
    output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

/// The time that a node may take for forecasts and shifts, in addition to the usual timeout.
pub(super) const PLANNING_TIMEOUT: Duration = Duration::from_secs(130);

/// The file and the options of an import.
#[derive(Debug, Args)]
pub(crate) struct PlanningFileArgs {
    /// Spreadsheet (.xlsx, .xls, .ods, .csv or .tsv) with a header row, or - for stdin.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Order of day and month in dates such as 03/02/2027. It is needed only if no date in the file
    /// shows the order.
    #[arg(long, value_enum, value_name = "ORDER", ignore_case = true)]
    date_order: Option<DateOrder>,
    /// Character encoding, such as windows-1252, of a file that has no byte-order mark. Without
    /// --encoding, cordctl detects the encoding.
    #[arg(long, value_name = "ENCODING", value_parser = parse_encoding)]
    encoding: Option<&'static Encoding>,
    /// Import without asking for confirmation. You must pass --yes in scripts and when importing
    /// from stdin.
    #[arg(short, long)]
    yes: bool,
    /// Check the file and show what would be imported, without storing it.
    #[arg(long)]
    dry_run: bool,
}

/// The server's reply to an import.
trait ImportReply: ToJson {
    /// Describes what is imported, as the object of a sentence.
    fn summary(&self) -> String;
    fn warnings(&self) -> &[String];
}

impl_to_json! { ForecastHistoryImport =>
    intervals, interval_minutes, calls, days, first_date, last_date, time_zone,
}

impl_to_json! { ShiftImport =>
    shifts, agents, replaced, first_date, last_date, time_zone, work_hours, other_activities,
}

pub(super) async fn import_history(
    queue: String,
    interval_minutes: u32,
    args: &PlanningFileArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "forecast import";
    let file = args.read(what, planning_files::read_history)?;
    let intervals =
        file.intervals.into_iter().map(|HistoryFileRow { start, calls, aht_seconds, row }| {
            HistoryInterval { start, calls, aht_seconds, row }
        });
    let intervals = intervals.collect();
    let request =
        ImportForecastHistoryRequest { queue, intervals, interval_minutes, dry_run: true };
    let send = async |dry_run| {
        let request = ImportForecastHistoryRequest { dry_run, ..request.clone() };
        cluster.send(what, request, ForecastsClient::import_forecast_history).await
    };
    args.import(what, file.warnings, output, send).await
}

pub(super) async fn import_shifts(
    args: &PlanningFileArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "shift import";
    let file = args.read(what, planning_files::read_shifts)?;
    let shifts =
        file.shifts.into_iter().map(|ShiftFileRow { agent, start, end, activity, row }| ShiftRow {
            agent,
            start,
            end,
            activity,
            row,
        });
    let shifts: Vec<_> = shifts.collect();
    let send = async |dry_run| {
        let request = ImportShiftsRequest { shifts: shifts.clone(), dry_run };
        cluster.send_change(what, request, ShiftsClient::import_shifts).await
    };
    args.import(what, file.warnings, output, send).await
}

pub(super) fn print_warnings<'a>(warnings: impl IntoIterator<Item = &'a String>) {
    warnings.into_iter().for_each(|warning| eprintln!("warning: {}", sanitize(warning)));
}

impl PlanningFileArgs {
    fn read<T>(
        &self,
        what: &str,
        parse: fn(&ImportFile, Option<DateOrder>) -> Result<T, PlanningFileError>,
    ) -> Result<T, CliError> {
        let usage = |why: &str| CliError::Usage(format!("{what}: {}", sanitize(why)));
        let can_ask = confirmation_prompt::is_interactive() && !config_files::is_stdin(&self.file);
        if !self.yes && !self.dry_run && !can_ask {
            return Err(usage(
                "cannot ask for confirmation without a terminal; use --yes to import the file or \
                 --dry-run to preview it",
            ));
        }

        let (name, bytes) =
            config_files::read_bytes(what, &self.file, spreadsheet_import::BYTES_MAX)?;
        let file = ImportFile::read(&name, &bytes, self.encoding).map_err(|why| usage(&why))?;
        config_files::report_code_page(&name, file.code_page);
        parse(&file, self.date_order).map_err(|error| match error.needs_date_order {
            true => usage(&format!("{} with --date-order dmy or --date-order mdy", error.message)),
            false => usage(&error.message),
        })
    }

    /// Previews, confirms and stores an import. `send` takes the request's `dry_run`.
    async fn import<R: ImportReply>(
        &self,
        what: &str,
        mut warnings: Vec<String>,
        output: OutputRenderer,
        mut send: impl AsyncFnMut(bool) -> Result<R, CliError>,
    ) -> Result<String, CliError> {
        print_warnings(&warnings);
        let mut reply = send(self.dry_run || !self.yes).await?;
        print_warnings(reply.warnings());
        if !self.dry_run && !self.yes {
            eprintln!("would import {}", sanitize(&reply.summary()));
            confirmation_prompt::require(what, "Import this file?")?;
            reply = send(false).await?;
        }

        warnings.extend_from_slice(reply.warnings());
        let json = json_object! { self => reply: Flatten = reply, dry_run, warnings = warnings };
        let verb = if self.dry_run { "would import" } else { "imported" };
        output.show(&json, |page| page.line(format!("{verb} {}", reply.summary())))
    }
}

impl ImportReply for ForecastHistoryImport {
    fn summary(&self) -> String {
        let Self { interval_minutes, calls, first_date, last_date, time_zone, .. } = self;
        format!(
            "{} of {interval_minutes} minutes with {calls:.0} calls, on {} from {first_date} to \
             {last_date} ({time_zone})",
            pluralize(self.intervals as usize, "interval"),
            pluralize(self.days as usize, "day"),
        )
    }

    fn warnings(&self) -> &[String] {
        &self.warnings
    }
}

impl ImportReply for ShiftImport {
    fn summary(&self) -> String {
        let Self { work_hours, first_date, last_date, time_zone, .. } = self;
        let mut summary = format!(
            "{} of {} with {work_hours:.1} hours of work, from {first_date} to {last_date} \
             ({time_zone}), replacing {}",
            pluralize(self.shifts as usize, "shift"),
            pluralize(self.agents as usize, "agent"),
            pluralize(self.replaced as usize, "stored shift"),
        );
        if !self.other_activities.is_empty() {
            summary +=
                &format!("; time away from the queues: {}", self.other_activities.join(", "));
        }
        summary
    }

    fn warnings(&self) -> &[String] {
        &self.warnings
    }
}
