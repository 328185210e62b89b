//! The options that say how to read a history file or shift file, and the commands for saved mappings.

use clap::Args;
use proto::v1::{
    ActivityMapping, Channel, ColumnMapping, FileMapping, GetImportMappingsRequest, ImportMappings,
    NameMapping, SetImportMappingsRequest, shifts_client::ShiftsClient,
};
use spreadsheet_import::planning_files::{ChosenColumn, DateOrder, ReadOptions};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{impl_to_json, json_object},
    output_rendering::{OutputRenderer, text_cell},
    terminal_text::sanitize,
};

const DATE_ORDERS: [(DateOrder, &str); 2] = [(DateOrder::Dmy, "dmy"), (DateOrder::Mdy, "mdy")];

/// A saved mapping, and what an import adds to it.
#[derive(Debug, Args)]
pub(super) struct MappingArgs {
    /// Read the file with this saved mapping. The following options add to it.
    #[arg(long, value_name = "NAME")]
    mapping: Option<String>,
    /// Give a column a meaning, such as `Beginn=start` or `Status=ignore`. A column without a header
    /// is named by its letter. Repeat the option for each column.
    #[arg(long, value_name = "HEADER=MEANING", value_parser = parse_pair)]
    column: Vec<(String, String)>,
    /// Say which agent or queue a name in the file stands for, such as `Hotline DE=support`.
    #[arg(long, value_name = "WRITTEN=NAME", value_parser = parse_pair)]
    name: Vec<(String, String)>,
    /// Order of day and month in dates such as 03/02/2027. It is needed only if no date in the file
    /// shows the order.
    #[arg(long, value_enum, value_name = "ORDER", ignore_case = true)]
    date_order: Option<DateOrder>,
    /// Time zone of the file's times, such as Asia/Manila. The default is the tenant's.
    #[arg(long, value_name = "ZONE")]
    file_time_zone: Option<String>,
    /// Count each row of a history file as one call.
    #[arg(long)]
    rows_are_calls: bool,
    /// Skip the rows of unknown agents or queues, and list them.
    #[arg(long)]
    skip_unknown: bool,
    /// After the import, save these options as a mapping for the tenant.
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    save_mapping: Option<String>,
}

/// An activity and its meaning.
#[derive(Debug, Args)]
pub(crate) struct ActivityArgs {
    /// The activity as your files name it.
    activity: String,
    /// What the agent does. Absences are left out of adherence.
    #[arg(value_parser = ["work", "other-work", "break", "absence"])]
    kind: String,
    /// Limit work to this queue. Repeat the option for several.
    #[arg(long)]
    queue: Vec<String>,
    /// Limit work to the queues of this channel. Repeat the option for several.
    #[arg(long, value_parser = ["voice", "chat", "sms", "email"])]
    channel: Vec<String>,
}

impl_to_json! { FileMapping =>
    name, kind, columns, date_order: Nullable, time_zone: Nullable, rows_are_calls, skip_unknown, names,
}
impl_to_json! { ColumnMapping => column, meaning }
impl_to_json! { NameMapping => written, name }
impl_to_json! { ActivityMapping as it => name, kind, queues, channels = channel_names(it) }

impl MappingArgs {
    /// Returns the saved mapping with the other options added. Of two entries, the later applies.
    pub(super) async fn load(
        &self,
        what: &str,
        kind: &str,
        cluster: &mut ClusterConnection,
    ) -> Result<FileMapping, CliError> {
        let mut mapping = FileMapping { kind: kind.to_owned(), ..FileMapping::default() };
        if let Some(name) = &self.mapping {
            let request = GetImportMappingsRequest {};
            let saved = cluster.send(what, request, ShiftsClient::get_import_mappings).await?.files;
            let is_wanted = |it: &FileMapping| it.kind == kind && is_same(&it.name, name);
            mapping = saved.into_iter().find(is_wanted).ok_or_else(|| {
                let name = sanitize(name);
                CliError::Usage(format!(
                    "{what}: no mapping of {kind} is called {name}; see `cordctl shift mappings`"
                ))
            })?;
        }

        for (column, meaning) in self.column.iter().cloned() {
            mapping.columns.retain(|it| !is_same(&it.column, &column));
            mapping.columns.push(ColumnMapping { column, meaning });
        }
        for (written, name) in self.name.iter().cloned() {
            mapping.names.retain(|it| !is_same(&it.written, &written));
            mapping.names.push(NameMapping { written, name });
        }
        if let Some((_, word)) = DATE_ORDERS.iter().find(|(it, _)| Some(*it) == self.date_order) {
            (*word).clone_into(&mut mapping.date_order);
        }
        mapping.time_zone = self.file_time_zone.clone().unwrap_or(mapping.time_zone);
        mapping.rows_are_calls |= self.rows_are_calls;
        mapping.skip_unknown |= self.skip_unknown;
        Ok(mapping)
    }

    pub(super) async fn save(
        &self,
        what: &str,
        mapping: FileMapping,
        is_dry_run: bool,
        cluster: &mut ClusterConnection,
    ) -> Result<(), CliError> {
        let Some(name) = self.save_mapping.clone().filter(|_| !is_dry_run) else { return Ok(()) };
        let files = vec![FileMapping { name, ..mapping }];
        let request = SetImportMappingsRequest { files, ..Default::default() };
        let what = format!("{what}: the file was imported, but its mapping was not saved");
        cluster.send_change(&what, request, ShiftsClient::set_import_mappings).await.map(drop)
    }
}

pub(super) fn read_options(mapping: &FileMapping, queue: &str) -> ReadOptions {
    let columns = mapping.columns.iter().cloned();
    ReadOptions {
        columns: columns
            .map(|it| ChosenColumn { column: it.column, meaning: it.meaning })
            .collect(),
        date_order: DATE_ORDERS.iter().find(|(_, it)| *it == mapping.date_order).map(|it| it.0),
        time_zone: mapping.time_zone.clone(),
        rows_are_calls: mapping.rows_are_calls,
        queue: queue.to_owned(),
        default_queue: String::new(),
    }
}

pub(super) async fn map_activity(
    ActivityArgs { activity, kind, queue, channel }: ActivityArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let channels = channel.iter().filter_map(|it| Channel::from_word(it)).map(Into::into).collect();
    let activities = vec![ActivityMapping { name: activity, kind, queues: queue, channels }];
    let request = SetImportMappingsRequest { activities, ..Default::default() };
    let all = cluster.send_change("shift map-activity", request, ShiftsClient::set_import_mappings);
    show(&all.await?, output)
}

pub(super) async fn list(
    delete_files: Vec<String>,
    delete_activities: Vec<String>,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "shift mappings";
    let all = if delete_files.is_empty() && delete_activities.is_empty() {
        cluster.send(what, GetImportMappingsRequest {}, ShiftsClient::get_import_mappings).await?
    } else {
        let request =
            SetImportMappingsRequest { delete_files, delete_activities, ..Default::default() };
        cluster.send_change(what, request, ShiftsClient::set_import_mappings).await?
    };
    show(&all, output)
}

fn show(all: &ImportMappings, output: OutputRenderer) -> Result<String, CliError> {
    output.show(&json_object! { all => activities, files }, |page| {
        let activities = all.activities.iter().map(|it| {
            let limits = [it.queues.clone(), channel_names(it)].concat().join(", ");
            [&it.name, &it.kind, &limits].map(text_cell).into()
        });
        page.list(&["ACTIVITY", "KIND", "LIMITED TO"], activities);
        let files =
            all.files.iter().map(|it| [&it.name, &it.kind, &it.time_zone].map(text_cell).into());
        page.line("");
        page.list(&["MAPPING", "KIND", "TIME ZONE"], files);
    })
}

fn channel_names(activity: &ActivityMapping) -> Vec<String> {
    activity.channels().map(|channel| channel.word().to_owned()).collect()
}

fn is_same(a: &str, b: &str) -> bool {
    a.trim().to_lowercase() == b.trim().to_lowercase()
}

fn parse_pair(text: &str) -> Result<(String, String), &'static str> {
    let (left, right) = text.rsplit_once('=').ok_or("separate the two parts with =")?;
    Ok((left.trim().to_owned(), right.trim().to_owned()))
}
