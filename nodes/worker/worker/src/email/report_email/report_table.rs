//! Builds the table of a scheduled report from its task: the columns, the rows and their total.

use api_types::report_columns::{ColumnFormat, ReportColumn};
use proto::v1::{
    Channel, Counts, Report, ReportEmailList, ReportEmailRow, ReportEmailTask, ReportFigures,
    ReportGrouping, ReportInterval, ReportSubject, StatsReply,
};

use super::report_translations::ReportTranslations;

/// The columns of a report that chooses none, and whether the e-mail's text shows them.
const CALL_COLUMNS: &[(&str, bool)] = &[
    ("offered", true),
    ("answered", true),
    ("abandoned", false),
    ("abandonment", true),
    ("service_level", true),
    ("asa", true),
    ("aht", false),
    ("first_reply", true),
    ("messages_received", false),
    ("messages_sent", false),
];
/// The same for agents and teams.
const AGENT_COLUMNS: &[(&str, bool)] = &[
    ("answered", true),
    ("aht", true),
    ("talk", false),
    ("hold", false),
    ("wrap_up", false),
    ("signed_in", false),
    ("occupancy", true),
    ("missed", true),
    ("made", false),
    ("first_reply", true),
    ("messages_received", false),
    ("messages_sent", false),
];
/// The usual columns that only a report with calls has.
const VOICE_ONLY: [&str; 2] = ["hold", "made"];
/// The usual columns that only a report with chat, SMS or e-mail has.
const TEXT_ONLY: [&str; 3] = ["first_reply", "messages_received", "messages_sent"];

/// The table of a scheduled report.
#[derive(Debug)]
pub(super) struct ReportTable {
    /// The headings of the rows' labels.
    pub(super) headings: Vec<String>,
    pub(super) columns: Vec<TableColumn>,
    pub(super) rows: Vec<TableRow>,
    /// The total, if there are several rows.
    pub(super) total: Option<TableRow>,
    /// Whether the first label of each row is its interval.
    pub(super) has_interval: bool,
    /// Whether the rows have the figures of an earlier period too.
    pub(super) is_compared: bool,
    /// Whether the statistics of the period are complete.
    pub(super) is_complete: bool,
}

/// One column of a [`ReportTable`].
#[derive(Debug)]
pub(super) struct TableColumn {
    pub(super) title: String,
    pub(super) format: ColumnFormat,
    /// Whether the e-mail's text shows the column. The CSV file has all of them.
    pub(super) is_shown: bool,
}

/// One row of a [`ReportTable`].
#[derive(Debug)]
pub(super) struct TableRow {
    /// The interval, the display name, or both.
    pub(super) labels: Vec<String>,
    /// One value for each column.
    pub(super) current: Vec<Option<u64>>,
    /// The values of the period with which the report is compared.
    pub(super) earlier: Vec<Option<u64>>,
}

impl ReportTable {
    /// Builds the table of a task.
    pub(super) fn of(task: &ReportEmailTask, texts: ReportTranslations) -> Self {
        if let Some(list) = &task.list {
            return Self::of_list(list, texts);
        }
        let report = task.report.clone().unwrap_or_default();
        let stats = task.stats.clone().unwrap_or_default();
        let is_complete = stats.complete;
        let columns = columns(&report);
        let mut rows = task.rows.clone();
        if rows.is_empty() {
            rows = rows_by_name(&report, stats);
        }

        let has_interval = report.interval() > ReportInterval::Period;
        let name_heading = match report.group_by() {
            ReportGrouping::None if has_interval => None,
            ReportGrouping::Channel => Some(texts.email("channel")),
            _ => Some(texts.subject(report.of())),
        };
        let headings =
            has_interval.then(|| texts.email("interval")).into_iter().chain(name_heading);
        let headings: Vec<String> = headings.map(str::to_owned).collect();
        let title = |name: &str| match report.group_by() {
            ReportGrouping::None => texts.all().to_owned(),
            ReportGrouping::Channel => texts.email(name).to_owned(),
            _ => title_of(task, name).to_owned(),
        };
        let values = |figures: Option<ReportFigures>| {
            let figures = figures.unwrap_or_default();
            columns.iter().map(|(column, _)| column.value_in(report.of(), &figures)).collect()
        };
        let labelled = |row: ReportEmailRow, labels| TableRow {
            labels,
            current: values(row.current),
            earlier: values(row.earlier),
        };

        let total = rows.pop().filter(|_| rows.len() > 1).map(|total| {
            let mut labels = vec![texts.all().to_owned()];
            labels.resize(headings.len(), String::new());
            labelled(total, labels)
        });
        rows.sort_by_cached_key(|row| (row.interval.clone(), title(&row.name).to_lowercase()));
        let rows = rows.into_iter().map(|row| {
            let interval = has_interval.then(|| texts.interval(&row.interval));
            let labels =
                interval.into_iter().chain(name_heading.map(|_| title(&row.name))).collect();
            labelled(row, labels)
        });
        let rows = rows.collect();
        let columns = columns.iter().map(|&(column, is_shown)| TableColumn {
            title: texts.column(column.name).to_owned(),
            format: column.format,
            is_shown,
        });
        let is_compared = !task.compared_days.is_empty();
        Self {
            headings,
            columns: columns.collect(),
            rows,
            total,
            has_interval,
            is_compared,
            is_complete,
        }
    }

    fn of_list(list: &ReportEmailList, texts: ReportTranslations) -> Self {
        let columns = list.columns.iter().map(|column| TableColumn {
            title: match column.name.as_str() {
                "" => texts.list(&column.key).to_owned(),
                reason if column.key == "break" => {
                    format!("{}: {}", texts.list("break"), texts.break_reason(reason))
                }
                name => format!("{}: {name}", texts.list(&column.key)),
            },
            format: match column.key.as_str() {
                "total_time" | "signed_in" | "break_time" | "break" | "no_audio" => {
                    ColumnFormat::Time
                }
                "share" | "talk_share" | "silence" => ColumnFormat::Ratio,
                "agent_interruptions"
                | "customer_interruptions"
                | "mos"
                | "lost_in"
                | "late_in"
                | "lost_out" => ColumnFormat::Score,
                _ => ColumnFormat::Count,
            },
            is_shown: column.name.is_empty(),
        });
        let mut rows = Vec::new();
        let mut total = None;
        for line in &list.lines {
            let mut labels = if line.labels.is_empty() {
                vec![texts.all().to_owned()]
            } else {
                line.labels.clone()
            };
            labels.resize(list.headings.len(), String::new());
            if let ([heading], [reason]) = (&list.headings[..], &mut labels[..])
                && heading == "reason"
            {
                *reason = texts.break_reason(reason).to_owned();
            }
            let mut current: Vec<_> =
                line.values.iter().map(|value| u64::try_from(*value).ok()).collect();
            current.resize(list.columns.len(), None);
            let row = TableRow { labels, earlier: vec![None; current.len()], current };
            if line.labels.is_empty() { total = Some(row) } else { rows.push(row) }
        }

        let headings = list.headings.iter().map(|key| texts.list(key).to_owned()).collect();
        let columns = columns.collect();
        Self {
            headings,
            columns,
            rows,
            total,
            has_interval: false,
            is_compared: false,
            is_complete: true,
        }
    }
}

/// Returns the display name of a queue, an agent or another subject.
pub(super) fn title_of<'a>(task: &'a ReportEmailTask, name: &'a str) -> &'a str {
    task.row_titles.get(name).map_or(name, String::as_str)
}

fn columns(report: &Report) -> Vec<(ReportColumn, bool)> {
    let channel = report.channel();
    let is_of_channel = |(name, _): &(&str, bool)| {
        (channel.selects(Channel::Voice) || !VOICE_ONLY.contains(name))
            && !(channel.is_calls_only() && TEXT_ONLY.contains(name))
    };
    let usual = match report.of() {
        ReportSubject::Agent | ReportSubject::Team => AGENT_COLUMNS,
        _ => CALL_COLUMNS,
    };
    let names: Vec<(&str, bool)> = match report.columns.is_empty() {
        true => usual.iter().copied().filter(is_of_channel).collect(),
        false => report.columns.iter().map(|name| (name.as_str(), true)).collect(),
    };
    let columns = names
        .into_iter()
        .filter_map(|(name, is_shown)| Some((ReportColumn::named(name)?, is_shown)));
    columns.filter(|(column, _)| column.is_of(report.of())).collect()
}

/// Returns a row for each name in the statistics, followed by their total. If `report.only` is not
/// empty, there is a row for exactly those names, even if they have no statistics.
fn rows_by_name(report: &Report, reply: StatsReply) -> Vec<ReportEmailRow> {
    let counted = reply.rows.into_iter().map(|row| (row.name, row.counts.unwrap_or_default()));
    let mut counted: Vec<(String, Counts)> =
        counted.filter(|(name, _)| report.only.is_empty() || report.only.contains(name)).collect();
    for name in &report.only {
        if !counted.iter().any(|(known, _)| known == name) {
            counted.push((name.clone(), Counts::default()));
        }
    }

    let mut total = Counts::default();
    counted.iter().for_each(|(_, counts)| total.add(counts));
    total.make_total();
    let rows = counted.into_iter().chain([(String::new(), total)]).map(|(name, counts)| {
        let current = ReportFigures { counts: Some(counts), ..ReportFigures::default() };
        ReportEmailRow { name, current: Some(current), ..ReportEmailRow::default() }
    });
    rows.collect()
}

#[cfg(test)]
mod tests {
    use api_types::report_columns::{COLUMNS, HISTORY_COLUMNS};
    use proto::v1::{ChannelFilter, IntervalRecord, VisitCounts};

    use super::*;

    fn table(report: Report, task: ReportEmailTask) -> ReportTable {
        ReportTable::of(
            &ReportEmailTask { report: Some(report), ..task },
            ReportTranslations::of("en"),
        )
    }

    /// Returns each row's labels and first value.
    fn shown(table: &ReportTable) -> Vec<String> {
        let rows = table.rows.iter().chain(&table.total);
        let rows = rows
            .map(|row| format!("{} {}", row.labels.join("/"), row.current[0].unwrap_or_default()));
        rows.collect()
    }

    #[test]
    fn columns_match_the_desk() {
        let page = include_str!("../../../../../desk/pages/reports/metrics.ts");
        let (_, metrics) = page.split_once("METRICS = {").expect("metrics.ts defines METRICS");
        let (metrics, _) = metrics.split_once("\n}").expect("METRICS has a closing brace");
        let lines: Vec<&str> = metrics.lines().filter(|it| it.contains(": { format: '")).collect();
        assert_eq!(lines.len(), COLUMNS.len());
        for (line, column) in lines.into_iter().zip(COLUMNS) {
            let group = match format!("{:?}", column.subjects).as_str() {
                "[Queue]" => "QUEUES",
                "[Number, Region]" => "NUMBER_SUBJECTS",
                "[Queue, Number, Region]" => "CALL_SUBJECTS",
                "[Agent, Team]" => "AGENT_SUBJECTS",
                "[Queue, Agent, Team]" => "WORK_SUBJECTS",
                _ => "SUBJECTS",
            };
            let format = format!("{:?}", column.format).to_lowercase();
            let start = format!("{}: {{ format: '{format}', subjects: {group},", column.name);
            assert!(line.trim().starts_with(&start), "{line}");
            assert_eq!(
                line.contains("'history'"),
                HISTORY_COLUMNS.contains(&column.name),
                "{line}"
            );
        }
    }

    #[test]
    fn the_channel_selects_the_columns() {
        let last_columns = |channel: ChannelFilter| {
            let of = ReportSubject::Agent.into();
            let report = Report { of, channel: channel.into(), ..Report::default() };
            let names = columns(&report).into_iter().map(|(column, _)| column.name);
            names.skip_while(|name| *name != "missed").skip(1).collect::<Vec<_>>().join(" ")
        };
        let text = "first_reply messages_received messages_sent";
        assert_eq!(last_columns(ChannelFilter::Unspecified), "made");
        assert_eq!(last_columns(ChannelFilter::Chat), text);
        assert_eq!(last_columns(ChannelFilter::All), format!("made {text}"));
    }

    #[test]
    fn only_filter_selects_exactly_the_named_rows() {
        // The e-mail has the visits, as the page does, whatever the event counter is.
        let visits = |offered| Some(Box::new(VisitCounts { offered, ..VisitCounts::default() }));
        let row = |name: &str, offered| IntervalRecord {
            name: name.into(),
            counts: Some(Counts { offered: 99, visits: visits(offered), ..Counts::default() }),
            ..IntervalRecord::default()
        };
        let task = ReportEmailTask {
            stats: Some(StatsReply {
                rows: vec![row("b", 1), row("a", 2)],
                ..StatsReply::default()
            }),
            row_titles: [("a".to_owned(), "Queue Z".to_owned())].into(),
            ..ReportEmailTask::default()
        };
        let rows = |only: &[&str]| {
            let only = only.iter().map(ToString::to_string).collect();
            shown(&table(Report { only, ..Report::default() }, task.clone()))
        };
        assert_eq!(rows(&[]), ["b 1", "Queue Z 2", "All 3"]);
        assert_eq!(rows(&["a", "c"]), ["c 0", "Queue Z 2", "All 2"]);
        assert_eq!(rows(&["b"]), ["b 1"]);
    }

    #[test]
    fn chosen_columns_count_visits_in_each_interval_and_group() {
        let row = |interval: &str, name: &str, offered| {
            let visits = Some(Box::new(VisitCounts { offered, ..VisitCounts::default() }));
            let counts = Some(Counts { offered: 99, visits, ..Counts::default() });
            let current = Some(ReportFigures { counts, ..ReportFigures::default() });
            ReportEmailRow { interval: interval.into(), name: name.into(), current, earlier: None }
        };
        let report = Report {
            columns: vec!["offered".into()],
            group_by: ReportGrouping::Channel.into(),
            interval: ReportInterval::HourOfWeek.into(),
            ..Report::default()
        };
        let rows = vec![row("1 09:00", "chat", 1), row("7 10:00", "voice", 2), row("", "", 3)];
        let table = table(report, ReportEmailTask { rows, ..ReportEmailTask::default() });
        assert_eq!(table.headings, ["Interval", "Channel"]);
        assert_eq!(shown(&table), ["Mon 09:00/Chat 1", "Sun 10:00/Calls 2", "All/ 3"]);
    }
}
